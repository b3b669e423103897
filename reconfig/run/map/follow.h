/* Follows the hosts while they bring the shards to what the map wants. The command itself changes nothing. */
#ifndef RECONFIG_RUN_MAP_FOLLOW_H
#define RECONFIG_RUN_MAP_FOLLOW_H

#include "reconfig/run/change/proposal.h"
#include "reconfig/run/change/runs.h"

/** The caller sets the first ten fields, and zeroes the others. */
struct follow {
    struct admin *admin;
    struct shards *shards; /* their `is_selected` is overwritten */
    struct map *map;       /* the one that is to be carried out; follow_init() references it */
    const char *pool_name; /* only this pool, also until it is deleted; NULL: all that are ready */
    bool awaits_hosts;     /* also wait until the leaving hosts are out of the map */
    bool awaits_deletions; /* of all pools */
    double register_count; /* estimates of the whole work; 0: unknown */
    double sent_bytes;
    const struct proposal *proposal;        /* for the report; may be NULL */
    const struct change_estimate *estimate; /* the same */

    struct runs runs; /* one for each shard that is not as the map wants it */
    struct map *latest;
    struct problems obstacles; /* why follow_wait() has given up */
};

/** Find the shards that have to change, and ask their workers. Call follow_fini() in any case. */
enum exit_code follow_init(struct follow *follow) MUST_USE;
void follow_fini(struct follow *follow);
bool follow_is_done(const struct follow *follow);

/** Show the progress until all is done, a signal arrives, or there is no progress within the timeout. */
void follow_wait(struct follow *follow);
/** Fill in `obstacles`, as the rebalancer and the workers report them. */
void follow_find_obstacles(struct follow *follow);
/**
 * Show the result of each pool, and the report.
 * Work that is left is an error only after follow_wait(). Hosts that have found no room are one in any case.
 */
enum exit_code follow_report(const struct follow *follow);

/** The runs of one pool. */
struct pool_progress {
    unsigned count;
    unsigned ended_count;
    unsigned moving_count;
    uint64_t bytes; /* of the moving ones */
};
struct pool_progress follow_sum_up(const struct follow *follow, const struct map_pool *pool);

#endif
