#include "client/health/balance.h"

#include "core/minmax.h"

/* Sums of what hosts report must not overflow. */
#define HOST_BYTES_MAX (UINT64_MAX / DEALER_COUNT_MAX)

/* ---------------------------------------------------------------- rebalancing */

static bool can_receive(const struct cluster_view *view, const struct map_host *wanted)
{
    const struct host_asked *host = hosts_find(view->hosts, view->host_count, &wanted->id);
    return host && host_is_there(host) && !host->facts.is_fenced && !host->facts.is_stalled &&
           (wanted->incarnation == 0 || wanted->incarnation == host->hello.incarnation);
}

void rebalancing_take(const struct cluster_view *view, struct rebalancing *rebalancing)
{
    const struct map *map = shards_founded_map(&view->shards);
    struct host_set down = {0};
    *rebalancing = (struct rebalancing){0};
    if (!map)
        return;
    for (unsigned i = 0; i < map->host_count; i++)
        if (!can_receive(view, &map->hosts[i]))
            host_set_add(&down, i);
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++) {
        rebalancing->moving_count += shard->is_selected && shard->has_pending;
        if (!shard->is_selected || !shard->has_current || shard->has_pending ||
            map_is_content_with(map, &shard->current))
            continue;
        const uint8_t *members = map_shard(map, shard->shard)->members;
        bool is_held = false;
        for (unsigned i = 0; i < shard->pool->code.n; i++) {
            rebalancing->held_counts[members[i]] += host_set_has(&down, members[i]);
            is_held |= host_set_has(&down, members[i]);
        }
        rebalancing->waiting_count++;
        rebalancing->held_count += is_held;
    }
}

struct host_slots host_slots_of(const struct cluster_view *view, const struct host_asked *host)
{
    const struct map *map = shards_founded_map(&view->shards);
    const int position = map ? map_host_index(map, &host->id) : -1;
    struct host_slots slots = {0};
    for (const struct shard *shard = NULL; (shard = shards_next_of(&view->shards, shard, host));)
        if (shard->is_selected && shard->shard != MAP_SHARD && config_member_index(&shard->current, &host->id) >= 0) {
            slots.count++;
            slots.wanted_count += !map || !map_shard(map, shard->shard);
        }
    for (unsigned i = 0; position >= 0 && i < map->pool_count; i++) {
        const struct map_pool *pool = &map->pools[i];
        const struct shard *first = shards_find(&view->shards, pool->pool.shard_first);
        if (!first || !first->is_selected || first->shard == MAP_SHARD || !pool->shards)
            continue;
        for (unsigned j = 0; j < pool->pool.shard_count; j++)
            for (unsigned member = 0; member < pool->pool.code.n; member++)
                slots.wanted_count += pool->shards[j].members[member] == position;
    }
    return slots;
}

/* The map's own pool takes a smaller code by itself. */
bool map_can_spare(const struct map *map, const struct host_set *lost)
{
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        unsigned count = 0;
        for (unsigned i = 0; i < map->host_count; i++)
            count +=
                map->hosts[i].weight > 0 && !host_set_has(lost, i) && (pool->is_on_all || host_set_has(&pool->on, i));
        if (pool->state == POOL_READY && pool->pool.shard_first != MAP_SHARD && count < pool->pool.code.n)
            return false;
    }
    return true;
}

/* ---------------------------------------------------------------- capacity */

double host_fullness(const struct host_asked *host)
{
    const double used_bytes = (double)host->facts.used_bytes;
    return host->facts.has_free_bytes && used_bytes > 0 ? used_bytes / (used_bytes + (double)host->facts.free_bytes)
                                                        : 0;
}

bool host_is_nearly_full(const struct host_asked *host)
{
    return 100 * host_fullness(host) >= NEARLY_FULL_PERCENT;
}

/* Placement is left out, so a shortfall is certain, and its absence is not. */
struct capacity capacity_of(const struct cluster_view *view)
{
    const struct map *map = shards_founded_map(&view->shards);
    const struct host_asked *largest = NULL;
    struct capacity capacity = {0};
    struct host_set lost = {0};
    uint64_t room_bytes = 0;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        const int position = map ? map_host_index(map, &host->id) : -1;
        if (!host_is_there(host) || (position < 0 && host->membership_count == 0))
            continue;
        const uint64_t free_bytes = u64_min(host->facts.free_bytes, HOST_BYTES_MAX);
        capacity.used_bytes += u64_min(host->facts.used_bytes, HOST_BYTES_MAX);
        capacity.free_bytes += free_bytes;
        capacity.fullness = host_fullness(host) > capacity.fullness ? host_fullness(host) : capacity.fullness;
        if (position < 0 || map->hosts[position].weight == 0)
            continue;
        room_bytes += free_bytes;
        largest = !largest || host->facts.used_bytes > largest->facts.used_bytes ? host : largest;
    }
    if (!largest)
        return capacity;
    host_set_add(&lost, (unsigned)map_host_index(map, &largest->id));
    if (!map_can_spare(map, &lost))
        return capacity;
    room_bytes -= u64_min(largest->facts.free_bytes, HOST_BYTES_MAX);
    capacity.largest = largest;
    capacity.shortfall_bytes = largest->facts.used_bytes - u64_min(largest->facts.used_bytes, room_bytes);
    return capacity;
}
