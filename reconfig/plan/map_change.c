#include "reconfig/plan/map_change.h"

#include "core/cluster/map_pools.h"

#include <string.h>

/* ---------------------------------------------------------------- apply */

/* Keep the parts of the change that concern this shard, and fill in the addresses of the newcomers. */
static void narrow(const struct change *change, const struct map_host *newcomers, const struct config *base,
                   bool is_for_all, struct change *narrowed)
{
    *narrowed = *change;
    narrowed->host_count = 0;
    narrowed->move_count = 0;
    for (const struct host_change *host = change->hosts; host < change->hosts + change->host_count; host++) {
        struct host_change *part = &narrowed->hosts[narrowed->host_count];
        const bool is_member = config_member_index(base, host->kind == HOST_ADD ? &host->in : &host->out) >= 0;
        *part = *host;
        if (host->kind != HOST_REMOVE)
            memcpy(part->in_address, newcomers++->address, sizeof part->in_address);
        narrowed->host_count += !is_for_all || is_member != (host->kind == HOST_ADD);
    }
}

static bool change_members(struct map_edit *edit, const struct map_pool *pool, const struct change *change,
                           const struct map_host *newcomers, bool is_for_all)
{
    for (uint32_t shard = pool->pool.shard_first; shard < pool->pool.shard_first + pool->pool.shard_count; shard++) {
        struct config base;
        struct config wanted;
        struct change narrowed;
        struct voters renewed;
        char why[CHANGE_WHY_BYTES];
        if (!map_wanted_config(edit->before, shard, &base))
            continue;
        narrow(change, newcomers, &base, is_for_all, &narrowed);
        const enum change_verdict verdict = change_apply(&narrowed, &base, NULL, &wanted, &renewed, why);
        if (verdict == CHANGE_REFUSED)
            return map_edit_refuse(edit, "pool %s: %s", pool->pool.name, why);
        if (verdict == CHANGE_POSSIBLE && !map_edit_want(edit, &wanted))
            return false;
    }
    return true;
}

static bool change_pool(struct map_edit *edit, const struct map_pool *pool, const struct change *change,
                        const char *pool_name, const struct map_host *newcomers)
{
    const char *name = pool->pool.name;
    const unsigned host_count = map_pool_host_count(edit->before, pool);
    if (host_count <= pool->pool.code.n)
        return change_members(edit, pool, change, newcomers, !pool_name);
    if (pool_name && change->host_count > 0)
        return map_edit_refuse(
            edit, "pool %s spreads over %u hosts: leave out --pool, or use: areg-reconfig pool set %s --on HOSTS", name,
            host_count, name);
    return (!change->has_code || map_edit_set_code(edit, name, change->code)) &&
           (!change->has_delta || map_edit_set_delta(edit, name, change->delta)) &&
           (change->kind == POOL_PLAIN || map_edit_set_kind(edit, name, change->kind));
}

static bool change_hosts(struct map_edit *edit, const struct change *change, bool is_for_all,
                         const struct map_host *newcomers)
{
    bool is_made = true;
    for (const struct host_change *host = change->hosts; is_made && host < change->hosts + change->host_count; host++) {
        if (host->kind == HOST_REMOVE) {
            is_made = !is_for_all || map_edit_remove_host(edit, &host->out);
            continue;
        }
        struct map_host newcomer = *newcomers++;
        const int known = map_host_index(edit->before, &newcomer.id);
        if (host->kind == HOST_REPLACE && is_for_all) {
            newcomer.weight = known < 0 ? 0 : newcomer.weight;
            is_made = map_edit_replace_host(edit, &host->out, &newcomer);
        } else if (host->kind == HOST_REPLACE || known < 0 || edit->before->hosts[known].weight == 0) {
            is_made = map_edit_add_host(edit, &newcomer);
        }
    }
    return is_made;
}

/* A change of the hosts of one pool must not spread the others, so no pool is on all hosts during it. */
static void pin_pools(struct map *map)
{
    for (struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        if (!map_pool_is_chosen(pool, NULL))
            continue;
        for (unsigned i = 0; i < map->host_count; i++)
            if (map_pool_may_use(map, pool, i))
                host_set_add(&pool->on, i);
        pool->is_on_all = false;
    }
}

static bool is_needed(const struct map *map, unsigned position)
{
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (map_pool_is_chosen(pool, NULL) && host_set_has(&pool->on, position))
            return true;
    return false;
}

/* Afterwards, the pools that still have all hosts are on all hosts again. */
static bool unpin_pools(struct map_edit *edit, const struct change *change, const char *pool_name)
{
    struct map *map = edit->map;
    struct map_pool *changed = &map->pools[map_pool_named(map, pool_name) - map->pools];
    changed->on = (struct host_set){0};
    for (unsigned i = 0; i < map->host_count; i++)
        if (map_pool_slot_count(changed, i) > 0)
            host_set_add(&changed->on, i);
    for (const struct host_change *host = change->hosts; host < change->hosts + change->host_count; host++) {
        const int position = host->kind == HOST_ADD ? -1 : map_host_index(map, &host->out);
        if (position >= 0 && !is_needed(map, (unsigned)position) && !map_edit_remove_host(edit, &host->out))
            return false;
    }
    const unsigned all_count = map_pool_host_count(map, &(struct map_pool){.is_on_all = true});
    for (unsigned i = 0; i < map->pool_count; i++)
        if (edit->before->pools[i].is_on_all && map_pool_host_count(map, &map->pools[i]) == all_count) {
            map->pools[i].is_on_all = true;
            map->pools[i].on = (struct host_set){0};
        }
    return true;
}

static bool move_hosts(struct map_edit *edit, const struct change *change)
{
    for (unsigned i = 0; i < change->move_count; i++) {
        struct map_host host;
        if (!map_host_parse(change->moves[i], &host, edit->why) || !map_edit_move_host(edit, &host.id, host.address))
            return false;
    }
    return true;
}

bool map_change_apply(struct map_edit *edit, const struct change *change, const char *pool_name,
                      const struct map_host *newcomers)
{
    const bool pins = pool_name && change->host_count > 0;
    if (change_repeats_host(change, edit->why))
        return false;
    if (pins)
        pin_pools(edit->map);
    bool is_made = change_hosts(edit, change, !pool_name, newcomers);
    for (unsigned i = 0; i < edit->before->pool_count && is_made; i++)
        if (map_pool_is_chosen(&edit->before->pools[i], pool_name))
            is_made = change_pool(edit, &edit->before->pools[i], change, pool_name, newcomers);
    return is_made && (!pins || unpin_pools(edit, change, pool_name)) && move_hosts(edit, change);
}

bool map_host_parse(const char *word, struct map_host *host, char why[CHANGE_WHY_BYTES])
{
    struct change change;
    if (change_parse((const char *const[]){"add", word}, 2, &change, why) != AREG_OK)
        return false;
    *host = (struct map_host){.id = change.hosts[0].in};
    memcpy(host->address, change.hosts[0].in_address, sizeof host->address);
    return true;
}

/* ---------------------------------------------------------------- undo */

/* Hosts that leave count as absent: the rebalancer takes them out of the map without being asked. */
static const struct map_host *find_staying(const struct map *map, const struct host_id *id)
{
    const int position = map_host_index(map, id);
    return position >= 0 && !map->hosts[position].is_leaving ? &map->hosts[position] : NULL;
}

static bool has_hosts_of(const struct map *a, const struct map *b)
{
    for (const struct map_host *host = b->hosts; host < b->hosts + b->host_count; host++) {
        const struct map_host *same = find_staying(a, &host->id);
        if (!host->is_leaving && (!same || same->weight != host->weight || strcmp(same->rack, host->rack) != 0))
            return false;
    }
    return true;
}

static bool has_pools_of(const struct map *a, const struct map *b, const char *pool_name)
{
    for (const struct map_pool *pool = b->pools; pool < b->pools + b->pool_count; pool++) {
        if (!map_pool_is_chosen(pool, pool_name))
            continue;
        const struct map_pool *same = map_pool_of_shard(a, pool->pool.shard_first);
        if (!same || same->state != POOL_READY || same->is_on_all != pool->is_on_all)
            return false;
        for (unsigned i = 0; i < pool->pool.shard_count; i++) {
            struct config wanted;
            if (!map_wanted_config(b, pool->pool.shard_first + i, &wanted))
                return false;
            wanted.index = UINT32_MAX;
            if (!map_is_content_with(a, &wanted))
                return false;
        }
    }
    return true;
}

bool maps_want_alike(const struct map *a, const struct map *b, const char *pool_name)
{
    return has_pools_of(a, b, pool_name) && has_pools_of(b, a, pool_name) &&
           (pool_name || (has_hosts_of(a, b) && has_hosts_of(b, a)));
}

static bool restore_hosts(struct map_edit *edit, const struct map *earlier)
{
    bool is_made = true;
    for (const struct map_host *host = edit->map->hosts; is_made && host < edit->map->hosts + edit->map->host_count;
         host++) {
        const struct map_host *old = find_staying(earlier, &host->id);
        is_made =
            old ? map_edit_set_rack(edit, &host->id, old->rack) && map_edit_set_weight(edit, &host->id, old->weight)
                : map_edit_remove_host(edit, &host->id);
    }
    return is_made;
}

static bool restore_pool(struct map_edit *edit, const struct map *earlier, struct map_pool *pool)
{
    const char *name = pool->pool.name;
    const struct map_pool *old = map_pool_of_shard(earlier, pool->pool.shard_first);
    if (!old || old->state != POOL_READY)
        return map_edit_refuse(
            edit, "the last change has created pool %s; to delete it, run: areg-reconfig pool delete %s", name, name);
    if (pool->pool.kind != old->pool.kind)
        return map_edit_refuse(edit, "pool %s: the switch to a %s pool cannot be undone", name,
                               pool_kind_name(pool->pool.kind));
    pool->is_on_all = old->is_on_all;
    pool->on = (struct host_set){0};
    for (unsigned i = 0; i < earlier->host_count; i++) {
        const int position = map_host_index(edit->map, &earlier->hosts[i].id);
        if (position >= 0 && host_set_has(&old->on, i))
            host_set_add(&pool->on, (unsigned)position);
    }
    for (unsigned i = 0; i < pool->pool.shard_count; i++) {
        struct config wanted;
        if (!map_wanted_config(earlier, pool->pool.shard_first + i, &wanted))
            continue;
        for (unsigned j = 0; j < wanted.member_count; j++)
            wanted.members[j].incarnation = 0;
        if (!map_edit_want(edit, &wanted))
            return false;
    }
    edit->pools[pool - edit->map->pools].is_loose = false; /* Placement might find another solution. */
    return true;
}

bool map_change_undo(struct map_edit *edit, const struct map *earlier, const char *pool_name)
{
    for (const struct map_pool *old = earlier->pools; old < earlier->pools + earlier->pool_count; old++)
        if (map_pool_is_chosen(old, pool_name) && map_has_dropped(edit->before, old->pool.shard_first))
            return map_edit_refuse(edit, "the last change has deleted pool %s, which cannot be undone", old->pool.name);
    bool is_made = pool_name || restore_hosts(edit, earlier);
    for (struct map_pool *pool = edit->map->pools; is_made && pool < edit->map->pools + edit->map->pool_count; pool++)
        is_made = !map_pool_is_chosen(pool, pool_name) || restore_pool(edit, earlier, pool);
    return is_made;
}
