#include "reconfig/health/balance.h"

#include "core/base/minmax.h"
#include "core/cluster/domains.h"
#include "core/cluster/map_pools.h"

#include <stdio.h>
#include <string.h>

/* Sums of what hosts report must not overflow. */
#define HOST_BYTES_MAX (UINT64_MAX / DEALER_COUNT_MAX)

/* ---------------------------------------------------------------- rebalancing */

bool host_is_obstacle(const struct map *map, unsigned position, const struct cluster_view *view,
                      char why[OBSTACLE_TEXT_BYTES])
{
    const struct map_host *host = &map->hosts[position];
    const struct host_asked *asked = hosts_find(view->hosts, view->host_count, &host->id);
    const char *id = host->id.text;
    const size_t room = OBSTACLE_TEXT_BYTES;
    struct host_set lost = {0};
    host_set_add(&lost, position);
    switch (map_host_state(map, position, asked)) {
    case MEMBER_UP:
    case MEMBER_WAITING:
        return false;
    case MEMBER_DENIED:
        snprintf(why, room, "%s denies access: %s", id, denial_sentence(asked->denial));
        break;
    case MEMBER_TOO_OLD:
        snprintf(why, room, "%s " LEVEL_TOO_OLD_TEXT, id);
        break;
    case MEMBER_UNASKED:
    case MEMBER_DOWN:
    case MEMBER_STRANGER:
        snprintf(why, room,
                 map_can_spare(map, &lost, view)
                     ? "%s does not answer: start it, or run: areg-reconfig host remove %s"
                     : "%s does not answer: start it, or run: areg-reconfig apply replace %s NEW@ADDRESS",
                 id, id);
        break;
    case MEMBER_STALLED:
    case MEMBER_FENCED:
    case MEMBER_FOREIGN:
        snprintf(why, room, "%s does not serve: see its log, and areg-reconfig status", id);
        break;
    case MEMBER_SILENT:
        snprintf(why, room, "%s has lost its data; to rebuild it, run: areg-reconfig host add %s", id, id);
        break;
    }
    return true;
}

void rebalancing_take(const struct cluster_view *view, struct rebalancing *rebalancing)
{
    const struct map *map = shards_founded_map(&view->shards);
    struct host_set down = {0};
    char why[OBSTACLE_TEXT_BYTES];
    *rebalancing = (struct rebalancing){0};
    if (!map)
        return;
    for (unsigned i = 0; i < map->host_count; i++)
        if (host_is_obstacle(map, i, view, why))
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
        const struct shard *first = shards_find(&view->shards, map->pools[i].pool.shard_first);
        if (first && first->is_selected && first->shard != MAP_SHARD)
            slots.wanted_count += map_pool_slot_count(&map->pools[i], (unsigned)position);
    }
    return slots;
}

static void count_slots(const struct map *map, unsigned counts[HOST_COUNT_MAX])
{
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        if (!pool->shards || pool->pool.shard_first == MAP_SHARD)
            continue;
        for (const struct map_shard *shard = pool->shards; shard < pool->shards + pool->pool.shard_count; shard++)
            for (unsigned i = 0; i < pool->pool.code.n; i++)
                counts[shard->members[i]]++;
    }
}

/*
 * The data of the hosts that leave, or do not answer, is estimated from their slots. Weights would mislead: no weight
 * gives a host more than one slot of a shard.
 */
static bool has_room_without(const struct map *map, const struct host_set *lost, const struct cluster_view *view)
{
    unsigned slot_counts[HOST_COUNT_MAX] = {0};
    count_slots(map, slot_counts);
    double all_slot_count = 0;
    double slot_count = 0;
    double used_bytes = 0;
    double capacity_bytes = 0;
    for (unsigned i = 0; i < map->host_count; i++) {
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, &map->hosts[i].id);
        all_slot_count += slot_counts[i];
        if (!host || host_set_has(lost, i) || host_capacity_bytes(host) == 0 || map->hosts[i].weight == 0)
            continue;
        slot_count += slot_counts[i];
        used_bytes += (double)host->status.used_bytes.value;
        capacity_bytes += (double)host_capacity_bytes(host);
    }
    return slot_count == 0 || used_bytes * all_slot_count <= capacity_bytes * slot_count;
}

/* The map's own pool takes a smaller code by itself. */
bool map_can_spare(const struct map *map, const struct host_set *lost, const struct cluster_view *view)
{
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        /* An edit also places a pool whose creation is not complete. */
        const bool needs_hosts = map_pool_is_chosen(pool, NULL) || pool->state == POOL_CREATING;
        unsigned count = 0;
        for (unsigned i = 0; i < map->host_count; i++)
            count += map_pool_may_use(map, pool, i) && !host_set_has(lost, i);
        if (needs_hosts && count < pool->pool.code.n)
            return false;
    }
    return has_room_without(map, lost, view);
}

/* ---------------------------------------------------------------- capacity */

uint64_t host_capacity_bytes(const struct host_asked *host)
{
    const bool is_known = host && host_is_there(host) && host->status.free_bytes.is_known;
    return is_known ? u64_min(host->status.used_bytes.value, HOST_BYTES_MAX) +
                          u64_min(host->status.free_bytes.value, HOST_BYTES_MAX)
                    : 0;
}

double host_fullness(const struct host_asked *host)
{
    return host_capacity_bytes(host) > 0 ? (double)host->status.used_bytes.value / (double)host_capacity_bytes(host)
                                         : 0;
}

bool host_is_nearly_full(const struct host_asked *host)
{
    return 100 * host_fullness(host) >= NEARLY_FULL_PERCENT;
}

/* Where the slots of a lost host would go. Hosts are given by their positions in the map. */
struct repair {
    const struct map *map;
    struct domains racks;
    unsigned lost;
    const struct host_asked *up[HOST_COUNT_MAX]; /* NULL: the host has not answered */
    double taken_counts[HOST_COUNT_MAX];
};

/* As placement does on average: by weight, among the hosts whose racks would not get too many members of the shard. */
static void share_slot(struct repair *repair, const struct map_pool *pool, const uint8_t *members)
{
    const struct map *map = repair->map;
    uint8_t others[MEMBER_COUNT_MAX];
    unsigned other_count = 0;
    unsigned rack_count_max = 0;
    for (unsigned i = 0; i < pool->pool.code.n; i++) {
        rack_count_max = (unsigned)u64_max(rack_count_max,
                                           domains_count_with(&repair->racks, members, pool->pool.code.n, members[i]));
        others[other_count] = members[i];
        other_count += members[i] != repair->lost;
    }
    /* If no rack has room, placement allows one more member in each. */
    double weights[HOST_COUNT_MAX] = {0};
    double sum = 0;
    for (; sum == 0 && rack_count_max <= pool->pool.code.n; rack_count_max++)
        for (unsigned i = 0; i < map->host_count; i++) {
            const bool may_take = repair->up[i] && map_pool_may_use(map, pool, i) &&
                                  !memchr(members, (int)i, pool->pool.code.n) &&
                                  domains_count_with(&repair->racks, others, other_count, i) < rack_count_max;
            weights[i] = may_take ? map->hosts[i].weight : 0;
            sum += weights[i];
        }
    for (unsigned i = 0; sum > 0 && i < map->host_count; i++)
        repair->taken_counts[i] += weights[i] / sum;
}

/* All slots count as equally large. Those of a pool with exactly n hosts need a new host anyway, and are left out. */
static void find_shortfall(struct repair *repair, struct capacity *capacity)
{
    const struct map *map = repair->map;
    const struct host_asked *lost = repair->up[repair->lost];
    unsigned slot_count = 0;
    repair->racks = domains_of(map, DOMAIN_RACK);
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        for (unsigned i = 0; map_pool_is_chosen(pool, NULL) && pool->shards && i < pool->pool.shard_count; i++)
            if (memchr(pool->shards[i].members, (int)repair->lost, pool->pool.code.n)) {
                slot_count++;
                share_slot(repair, pool, pool->shards[i].members);
            }
    for (unsigned i = 0; i < map->host_count; i++) {
        if (repair->taken_counts[i] == 0)
            continue;
        const double used_bytes = (double)u64_min(lost->status.used_bytes.value, HOST_BYTES_MAX);
        const uint64_t needed_bytes = (uint64_t)(used_bytes * repair->taken_counts[i] / slot_count);
        capacity->largest = lost;
        capacity->shortfall_bytes += needed_bytes - u64_min(needed_bytes, repair->up[i]->status.free_bytes.value);
    }
}

struct capacity capacity_of(const struct cluster_view *view)
{
    const struct map *map = shards_founded_map(&view->shards);
    const struct host_asked *largest = NULL;
    struct repair repair = {.map = map};
    struct capacity capacity = {0};
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        const int position = map ? map_host_index(map, &host->id) : -1;
        if (!host_is_there(host) || (position < 0 && host->membership_count == 0))
            continue;
        capacity.used_bytes += u64_min(host->status.used_bytes.value, HOST_BYTES_MAX);
        capacity.free_bytes += u64_min(host->status.free_bytes.value, HOST_BYTES_MAX);
        capacity.fullness = host_fullness(host) > capacity.fullness ? host_fullness(host) : capacity.fullness;
        if (position < 0 || map->hosts[position].weight == 0 || host->status.is_fenced)
            continue;
        repair.up[position] = host;
        if (!largest || host->status.used_bytes.value > largest->status.used_bytes.value) {
            largest = host;
            repair.lost = (unsigned)position;
        }
    }
    if (largest)
        find_shortfall(&repair, &capacity);
    return capacity;
}
