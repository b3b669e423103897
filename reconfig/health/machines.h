/*
 * The health of shards, counted in machines. The present configurations decide, and not the members that the map wants.
 */
#ifndef RECONFIG_HEALTH_MACHINES_H
#define RECONFIG_HEALTH_MACHINES_H

#include "reconfig/health/health.h"

struct machine_health {
    int spare_count; /* further machines that may fail before reads or writes stop; -1: they have stopped */
    bool is_shared;  /* some machine has several members of a shard */
    /* A machine with several members of a shard, more than its code tolerates, whether they are up or not; or "". */
    char fatal[ADDRESS_BYTES_MAX + 1];
};

/** `health` is that of the shard. `map` has the names of machines that are settings, and may be NULL. */
struct machine_health machine_health_of_shard(const struct map *map, const struct shard *shard,
                                              const struct shard_health *health);
/** Lower the figures of `all` to those of one more shard. */
void machine_health_add(struct machine_health *all, const struct map *map, const struct shard *shard,
                        const struct shard_health *health);

#endif
