/* What it costs to get from one map to another: the slots and bytes that move, and how full the hosts are afterwards.
 */
#ifndef RECONFIG_PLAN_MAP_COST_H
#define RECONFIG_PLAN_MAP_COST_H

#include "core/map.h"
#include "core/shard_table.h"

struct pool_cost {
    uint32_t shard_count; /* shards that get another configuration */
    uint32_t slot_count;  /* slots whose host lacks their fragments; none in a new pool */
    double moved_bytes;   /* the fragments of those slots */
    double sent_bytes;    /* between hosts. Fragments that no host can hand on are computed from k others. */
};

struct host_cost {
    uint32_t slot_count;   /* afterwards */
    double bytes;          /* afterwards */
    double received_bytes; /* of the slots that move to it; the largest of these decides the time */
};

struct map_cost {
    struct pool_cost all;                       /* without the map's own pool */
    struct pool_cost pools[POOL_COUNT_MAX + 1]; /* by position in the later map */
    struct host_cost hosts[HOST_COUNT_MAX];     /* by position in the later map */
    unsigned fullest;                           /* the host with the most bytes for its weight; without bytes, slots */
};

/**
 * @holder_bytes  Slots of type double: what one member stores of a shard, with the code of `before`. NULL, or a missing
 *                shard, counts as no bytes.
 * @down          Positions in `before` of the hosts that cannot hand on their fragments; may be NULL.
 */
void map_cost(const struct map *before, const struct map *after, const struct shard_table *holder_bytes,
              const struct host_set *down, struct map_cost *cost);

#endif
