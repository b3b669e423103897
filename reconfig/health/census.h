/* Sums up, over the selected shards, which values lack fragments or are lost, and when hosts were last scrubbed. */
#ifndef RECONFIG_HEALTH_CENSUS_H
#define RECONFIG_HEALTH_CENSUS_H

#include "reconfig/health/lack.h"
#include "reconfig/health/view.h"

enum { CENSUS_KEY_COUNT_MAX = 64 };

/** A number of registers. Hosts count by themselves, so for several hosts it is only a lower bound. */
struct tally {
    uint64_t count;
    bool is_exact;
};

struct census {
    struct tally lacking; /* have fewer fragments than they should, and are not known to be lost */
    struct tally lost;
    unsigned key_count;
    struct lacking_key keys[CENSUS_KEY_COUNT_MAX]; /* some of these registers, each once; the lost ones first */
};

/** Call it after hosts_take_facts(). The census borrows the hosts' status. */
void census_take(const struct cluster_view *view, struct census *census);
/** The age of the oldest of the members' last scrubs; false while a member has finished none. */
bool census_scrub_age(const struct cluster_view *view, uint64_t *age_s);

/** Kinds of members. A host may be of several. */
enum census_kind {
    CENSUS_CHECKED,   /* it serves, and scrubs its data */
    CENSUS_UNCHECKED, /* it does not serve */
    CENSUS_CATCHING_UP,
    CENSUS_BEHIND, /* it misses fragments that do not count yet */
    CENSUS_SCRUBBING,
    CENSUS_NEVER_SCRUBBED,
    CENSUS_UNSCHEDULED, /* it scrubs only on request */
};
bool census_host_is(const struct cluster_view *view, const struct host_asked *host, enum census_kind kind);
bool census_has_any(const struct cluster_view *view, enum census_kind kind);
/** The checked host whose last scrub is the oldest; NULL if none has finished one. */
const struct host_asked *census_oldest_scrub(const struct cluster_view *view);

#endif
