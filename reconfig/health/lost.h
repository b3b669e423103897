/* The lost registers that hold up pending changes, as the workers list them. */
#ifndef RECONFIG_HEALTH_LOST_H
#define RECONFIG_HEALTH_LOST_H

#include "core/text/json_writer.h"
#include "reconfig/health/shards.h"

#include <stdio.h>

struct lost_key {
    uint32_t shard;
    const struct pool *pool; /* borrowed from the shard */
    struct slice key;        /* counted */
};

/** Zero it first. */
struct lost_keys {
    size_t count;
    struct lost_key *at; /* by shard and key, each once */
    bool has_more;       /* a worker lists only so many */
};

/**
 * Add the keys of a shard with a pending change, and set its `has_lost`. `hosts` has the status of its members.
 * Only admins get keys. Hosts that do not answer are no error.
 */
enum areg_error lost_keys_add(struct lost_keys *lost, struct inquiry *inquiry, struct shard *shard,
                              const struct host_asked *hosts, unsigned host_count) MUST_USE;
void lost_keys_fini(struct lost_keys *lost);

/** The name of the object that a register belongs to; empty in other pools. `pool` may be NULL. */
struct slice lost_object(const struct pool *pool, struct slice key);
/** The member "key", and "object" if there is one. */
void lost_key_print_json(struct json_writer *json, const struct pool *pool, struct slice key);
/** An array in the form of FIGURE_REPAIR_KEYS, with the pools. */
void lost_keys_print_json(struct json_writer *json, const char *name, const struct lost_keys *lost);

#endif
