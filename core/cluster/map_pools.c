#include "core/cluster/map_pools.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/*
 * Release 0.2.0 rejects a map with a new field. So this setting is the prefix of the map's own pool, which that release
 * keeps and never uses.
 */
#define REBUILD_SETTING "rebuild_after_s="

bool map_pool_is_chosen(const struct map_pool *pool, const char *name)
{
    return pool->state == POOL_READY && pool->pool.shard_first != MAP_SHARD &&
           (!name || strcmp(pool->pool.name, name) == 0);
}

bool map_pool_may_use(const struct map *map, const struct map_pool *pool, unsigned host)
{
    return map->hosts[host].weight > 0 && (pool->is_on_all || host_set_has(&pool->on, host));
}

unsigned map_pool_host_count(const struct map *map, const struct map_pool *pool)
{
    unsigned count = 0;
    for (unsigned i = 0; i < map->host_count; i++)
        count += map_pool_may_use(map, pool, i);
    return count;
}

unsigned map_pool_slot_count(const struct map_pool *pool, unsigned host)
{
    unsigned count = 0;
    for (unsigned i = 0; pool->shards && i < pool->pool.shard_count; i++)
        count += memchr(pool->shards[i].members, (int)host, pool->pool.code.n) != NULL;
    return count;
}

uint32_t map_rebuild_after_s(const struct map *map)
{
    const struct map_pool *own = map_pool_of_shard(map, MAP_SHARD);
    if (!own || strncmp(own->pool.prefix, REBUILD_SETTING, strlen(REBUILD_SETTING)) != 0)
        return 0;
    const unsigned long long after_s = strtoull(own->pool.prefix + strlen(REBUILD_SETTING), NULL, 10);
    return after_s <= UINT32_MAX ? (uint32_t)after_s : 0;
}

void map_set_rebuild_after(struct map *map, uint32_t after_s)
{
    struct pool *own = &map->pools[map_pool_of_shard(map, MAP_SHARD) - map->pools].pool;
    memset(own->prefix, 0, sizeof own->prefix);
    if (after_s > 0)
        snprintf(own->prefix, sizeof own->prefix, REBUILD_SETTING "%" PRIu32, after_s);
}
