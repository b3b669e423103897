/*
 * The pools and prefixes to which a key is limited, and whether it gets holds.
 *
 * Hosts of release 0.1.0 must go on exchanging the allow-list, and know only prefixes. So a grant with pools stores
 * all its limits as prefixes, each behind a mark that begins with the byte 255. Such a host then allows the key no
 * register that an application would use. The denial of holds is such a prefix, too, so hosts and programs of 0.3.0
 * keep it in their lists and exports.
 */
#ifndef CORE_CLUSTER_GRANT_LIMITS_H
#define CORE_CLUSTER_GRANT_LIMITS_H

#include "core/cluster/access.h"

struct grant_limits {
    unsigned pool_count;   /* 0: all pools; with prefixes, only those of the cluster file */
    unsigned prefix_count; /* 0: all registers of these pools */
    const char *pools[GRANT_PREFIX_COUNT_MAX];
    const char *prefixes[GRANT_PREFIX_COUNT_MAX];
    bool has_no_holds; /* docs/internals/protocol.md, "Holds" */
};

static inline bool grant_limits_registers(const struct grant_limits *limits)
{
    return limits->pool_count + limits->prefix_count > 0;
}

/** The texts are lent by the grant. */
struct grant_limits grant_limits(const struct grant *grant);
/** The texts are copied, and must not lie in `grant`. Returns NULL, or what is wrong; static. */
const char *grant_set(struct grant *grant, const struct grant_limits *limits) MUST_USE;

#endif
