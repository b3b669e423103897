/* Which hosts the pools of a map have. A host is given by its position in the map. */
#ifndef CORE_CLUSTER_MAP_POOLS_H
#define CORE_CLUSTER_MAP_POOLS_H

#include "core/cluster/map.h"

/** Whether a pool is ready, is not the map's own, and has this name. NULL matches any name. */
bool map_pool_is_chosen(const struct map_pool *pool, const char *name);
/** Whether the host may get slots of the pool: the pool is on it, and it has a weight. */
bool map_pool_may_use(const struct map *map, const struct map_pool *pool, unsigned host);
/** The number of such hosts. */
unsigned map_pool_host_count(const struct map *map, const struct map_pool *pool);
/** How many of the pool's shards want the host as a member. */
unsigned map_pool_slot_count(const struct map_pool *pool, unsigned host);

/** How long a host may be down before its slots move to the others by themselves; 0: they never do. */
uint32_t map_rebuild_after_s(const struct map *map);
/** For a founded map that is not sealed. */
void map_set_rebuild_after(struct map *map, uint32_t after_s);

#endif
