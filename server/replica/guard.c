#include "server/replica/guard.h"

#include "core/cluster/grant_limits.h"
#include "core/plant.h"
#include "core/register/key.h"

#include <string.h>

static bool concerns_registers(const struct request *request)
{
    return request->kind == MESSAGE_LIST_KEYS || request->kind == MESSAGE_WATCH || request_has_key(request);
}

static bool covers_key(const struct grant_limits *limits, struct slice key)
{
    for (unsigned i = 0; i < limits->prefix_count; i++)
        if (key_has_prefix(key, slice_borrow(limits->prefixes[i], strlen(limits->prefixes[i]))))
            return true;
    return limits->prefix_count == 0;
}

static bool covers_pool(const struct grant_limits *limits, const struct map *map, uint32_t shard)
{
    if (limits->pool_count == 0)
        return shard_is_genesis(shard) || PLANTED(PLANT_POOL_BY_PREFIX_GRANT);
    const struct map_pool *pool = map ? map_pool_of_shard(map, shard) : NULL;
    for (unsigned i = 0; pool && i < limits->pool_count; i++)
        if (strcmp(limits->pools[i], pool->pool.name) == 0)
            return true;
    /* The name of a deleted pool is gone, and so is its data. The replica then gives the better reason. */
    return map && !pool && map_has_dropped(map, shard);
}

static bool covers(const struct grant_limits *limits, const struct map *map, uint32_t shard, struct slice key)
{
    const struct map_pool *pool = map ? map_pool_of_shard(map, shard) : NULL;
    if (pool && pool->pool.kind == POOL_OBJECTS && key.bytes > 0) /* The object's name follows the first byte. */
        key = slice_borrow(key.at + 1, key.bytes - 1);
    return covers_pool(limits, map, shard) && covers_key(limits, key);
}

/* The pools of the cluster file lie side by side, so the shards of a WATCH may reach into another one. */
static bool covers_watch(const struct grant_limits *limits, const struct map *map, const struct request *request)
{
    for (uint32_t i = 0; i < request->watch.shard_count; i++)
        if (!covers(limits, map, request->shard + i, request->watch.prefix))
            return false;
    return request->watch.shard_count > 0;
}

/* Every key may read the map, and only admins and hosts may write it. */
static enum role role_in(const struct grant *grant, uint32_t shard)
{
    return shard == MAP_SHARD && grant->role == ROLE_WRITE && !PLANTED(PLANT_MAP_BY_WRITER) ? ROLE_READ : grant->role;
}

enum denial guard_judge(const struct grant *grant, const struct map *map, const struct request *request)
{
    const bool is_planted = PLANTED(PLANT_WRITER_INSTALLS) && request->kind == MESSAGE_WRITE_CONFIG;
    const unsigned senders = is_planted ? SENDERS_WRITERS : message_row(request->kind).senders;
    if (!(senders >> role_in(grant, request->shard) & 1))
        return DENIAL_ROLE;
    if (request->kind == MESSAGE_WATCH && request->hold.id && role_in(grant, request->shard) == ROLE_READ)
        return DENIAL_ROLE; /* A reader must not pause the writers of a whole pool. */
    if (grant->prefix_count == 0 || request->shard == MAP_SHARD || !concerns_registers(request))
        return DENIAL_NONE;
    const struct grant_limits limits = grant_limits(grant);
    if (!grant_limits_registers(&limits))
        return DENIAL_NONE;
    if (request->kind == MESSAGE_WATCH)
        return covers_watch(&limits, map, request) ? DENIAL_NONE : DENIAL_PREFIX;
    const struct slice key = request->kind == MESSAGE_LIST_KEYS ? request->list_keys.prefix : request->key;
    return covers(&limits, map, request->shard, key) ? DENIAL_NONE : DENIAL_PREFIX;
}

bool guard_awaits_map(const struct grant *grant, const struct map *map, const struct request *request)
{
    return concerns_registers(request) && request->shard != MAP_SHARD && grant_limits(grant).pool_count > 0 &&
           (!map || shard_pool_number(request->shard) >= map->next_pool_number);
}

struct request guard_for_tasks(const struct grant *grant, const struct request *request)
{
    struct request limited = *request;
    if (request->kind == MESSAGE_SETTLE)
        limited.settle.has_no_holds = grant_limits(grant).has_no_holds;
    return limited;
}
