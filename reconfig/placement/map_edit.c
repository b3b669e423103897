#include "reconfig/placement/map_edit.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/cluster/domains.h"
#include "core/cluster/map_pools.h"
#include "core/text/suggest.h"
#include "reconfig/placement/placement.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The map tolerates two failures, also if no pool does: without it, no dead host can be removed. */
enum { OWN_COPY_COUNT_MIN = 5 };

bool map_edit_refuse(struct map_edit *edit, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(edit->why, sizeof edit->why, format, arguments);
    va_end(arguments);
    return false;
}

static bool refuse_memory(struct map_edit *edit)
{
    return map_edit_refuse(edit, "out of memory");
}

static struct pool_edit *edit_of(struct map_edit *edit, const struct map_pool *pool)
{
    return &edit->pools[pool - edit->map->pools];
}

bool map_edit_begin(struct map_edit *edit, const struct map *before)
{
    *edit = (struct map_edit){.map = map_copy(before), .before = before};
    for (unsigned i = 0; i < before->pool_count; i++)
        edit->pools[i].member_count = before->pools[i].pool.code.n;
    return edit->map || refuse_memory(edit);
}

void map_edit_fini(struct map_edit *edit)
{
    map_unref(edit->map);
    edit->map = NULL;
}

/* ---------------------------------------------------------------- hosts */

static struct map_host *find_host(struct map_edit *edit, const struct host_id *id)
{
    const int position = map_host_index(edit->map, id);
    if (position >= 0)
        return &edit->map->hosts[position];
    map_edit_refuse(edit, "the cluster has no host %s; see: areg-reconfig host list", id->text);
    return NULL;
}

static unsigned position_of(const struct map_edit *edit, const struct map_host *host)
{
    return (unsigned)(host - edit->map->hosts);
}

static bool may_use(const struct map_pool *pool, unsigned position)
{
    return pool->is_on_all || host_set_has(&pool->on, position);
}

/* Where a shard has the host; NULL if it is no member. */
static uint8_t *slot_of(struct map_edit *edit, const struct map_pool *pool, unsigned index, unsigned position)
{
    return pool->shards ? memchr(pool->shards[index].members, (int)position, edit_of(edit, pool)->member_count) : NULL;
}

static bool has_slot(struct map_edit *edit, const struct map_pool *pool, unsigned position)
{
    for (unsigned i = 0; i < pool->pool.shard_count; i++)
        if (slot_of(edit, pool, i, position))
            return true;
    return false;
}

/* The host's rack, machine or weight has changed: its pools are to be placed anew. */
static void loosen(struct map_edit *edit, const struct map_host *host)
{
    const unsigned position = position_of(edit, host);
    for (struct map_pool *pool = edit->map->pools; pool < edit->map->pools + edit->map->pool_count; pool++)
        edit_of(edit, pool)->is_loose |= host->weight > 0 ? may_use(pool, position) : has_slot(edit, pool, position);
}

/* A c0 from the cluster file names no incarnations, so a rebuilt member changes nothing in it. Want a later index. */
static void outdate_c0(const struct map_pool *pool, unsigned index)
{
    if (shard_is_genesis(pool->pool.shard_first) && pool->shards[index].index_min == 0)
        pool->shards[index].index_min = 1;
}

static struct map_host *append_host(struct map_edit *edit, const struct host_id *id)
{
    if (edit->map->host_count == HOST_COUNT_MAX) {
        map_edit_refuse(edit, "a cluster can have at most %d hosts, also counting those that leave", HOST_COUNT_MAX);
        return NULL;
    }
    struct map_host *host = &edit->map->hosts[edit->map->host_count++];
    *host = (struct map_host){.id = *id};
    return host;
}

static void take_identity(struct map_host *host, const char *address, uint64_t incarnation)
{
    snprintf(host->address, sizeof host->address, "%s", address);
    host->incarnation = incarnation ? incarnation : host->incarnation;
    host->is_leaving = false;
}

bool map_edit_set_rack(struct map_edit *edit, const struct host_id *id, const char *rack)
{
    struct map_host *host = find_host(edit, id);
    if (!host)
        return false;
    if (strcmp(host->rack, rack) != 0) {
        snprintf(host->rack, sizeof host->rack, "%s", rack);
        loosen(edit, host);
    }
    return true;
}

bool map_edit_set_machine(struct map_edit *edit, const struct host_id *id, const char *machine)
{
    struct map_host *host = find_host(edit, id);
    if (!host)
        return false;
    snprintf(host->machine, sizeof host->machine, "%s", machine);
    host_set_add(&edit->renamed, position_of(edit, host));
    loosen(edit, host);
    return true;
}

void map_edit_note_machine(struct map_edit *edit, const struct map_host *host, const struct cluster_settings *settings)
{
    const int position = map_host_index(edit->map, &host->id);
    struct map_host stored = *host;
    host_name_machine(&stored, settings);
    if (position < 0 || strcmp(stored.machine, host->machine) == 0)
        return;
    memcpy(edit->map->hosts[position].machine, host->machine, sizeof host->machine);
    host_set_add(&edit->renamed, (unsigned)position);
}

enum areg_error map_edit_put_machines(const struct map_edit *edit, struct cluster_settings *settings)
{
    struct settings_field field = settings_field_of(FIELD_MACHINE);
    enum areg_error error = AREG_OK;
    for (unsigned i = 0; i < edit->map->host_count && !error; i++) {
        if (!host_set_has(&edit->renamed, i))
            continue;
        field.owner = settings_owner_of_host(&edit->map->hosts[i].id);
        snprintf(field.value, sizeof field.value, "%s", edit->map->hosts[i].machine);
        error = cluster_settings_put(settings, &field);
    }
    return error;
}

bool map_edit_set_weight(struct map_edit *edit, const struct host_id *id, uint32_t weight)
{
    struct map_host *host = find_host(edit, id);
    if (!host)
        return false;
    if (host->is_leaving && weight > 0)
        return map_edit_refuse(edit, "%s is being removed; to keep it, run: areg-reconfig host add %s@%s", id->text,
                               id->text, host->address);
    if (host->weight != weight) {
        host->weight = weight;
        loosen(edit, host);
    }
    return true;
}

bool map_edit_add_host(struct map_edit *edit, const struct map_host *host)
{
    if (host->weight == 0)
        return map_edit_refuse(edit, "%s needs a weight above 0", host->id.text);
    const int known = map_host_index(edit->map, &host->id);
    struct map_host *added = known >= 0 ? &edit->map->hosts[known] : append_host(edit, &host->id);
    if (!added)
        return false;
    take_identity(added, host->address, host->incarnation);
    if (host->machine[0])
        memcpy(added->machine, host->machine, sizeof added->machine);
    for (struct map_pool *pool = edit->map->pools; pool < edit->map->pools + edit->map->pool_count; pool++)
        for (unsigned i = 0; i < pool->pool.shard_count; i++)
            if (slot_of(edit, pool, i, position_of(edit, added)))
                outdate_c0(pool, i);
    return (!host->rack[0] || map_edit_set_rack(edit, &host->id, host->rack)) &&
           map_edit_set_weight(edit, &host->id, host->weight);
}

void map_edit_rejoin_pools(struct map_edit *edit, const struct removed_host *removed)
{
    const int position = map_host_index(edit->map, &removed->host.id);
    CHECK(position >= 0);
    for (struct map_pool *pool = edit->map->pools; pool < edit->map->pools + edit->map->pool_count; pool++)
        for (unsigned i = 0; i < removed->pool_count; i++)
            if (pool->pool.shard_first == removed->pools[i] && map_pool_is_chosen(pool, NULL) && !pool->is_on_all)
                host_set_add(&pool->on, (unsigned)position);
    loosen(edit, &edit->map->hosts[position]);
}

bool map_edit_remove_host(struct map_edit *edit, const struct host_id *id)
{
    struct map_host *host = find_host(edit, id);
    if (!host)
        return false;
    host->is_leaving = true;
    host->weight = 0;
    host_set_add(&edit->removed, position_of(edit, host));
    loosen(edit, host);
    return true;
}

/* Give the slots of a pool from one host to another. */
static bool hand_on(struct map_edit *edit, struct map_pool *pool, unsigned from, unsigned to)
{
    if (host_set_has(&pool->on, from))
        host_set_add(&pool->on, to);
    for (unsigned i = 0; i < pool->pool.shard_count; i++) {
        uint8_t *slot = slot_of(edit, pool, i, from);
        if (!slot)
            continue;
        const bool is_member = slot_of(edit, pool, i, to) != NULL;
        if (is_member && pool->pool.shard_first != MAP_SHARD)
            return map_edit_refuse(edit, "%s is already a member in pool %s; use: areg-reconfig host remove %s",
                                   edit->map->hosts[to].id.text, pool->pool.name, edit->map->hosts[from].id.text);
        *slot = is_member ? *slot : (uint8_t)to;
        outdate_c0(pool, i);
    }
    return true;
}

static uint32_t mean_weight(const struct map *map)
{
    uint32_t sum = 0;
    unsigned count = 0;
    for (unsigned i = 0; i < map->host_count; i++) {
        sum += map->hosts[i].weight;
        count += map->hosts[i].weight > 0;
    }
    return count > 0 ? sum / count : 1;
}

bool map_edit_replace_host(struct map_edit *edit, const struct host_id *old, const struct map_host *host)
{
    const struct map_host *from = find_host(edit, old);
    if (!from)
        return false;
    if (map_host_index(edit->map, &host->id) < 0) {
        /* With the old host's weight and rack, no pool has to be placed anew. */
        struct map_host *twin = append_host(edit, &host->id);
        if (!twin)
            return false;
        twin->weight = from->weight;
        memcpy(twin->rack, from->rack, sizeof twin->rack);
    }
    const struct map_host *to = find_host(edit, &host->id);
    for (unsigned i = 0; i < edit->map->pool_count && to != from; i++)
        if (!hand_on(edit, &edit->map->pools[i], position_of(edit, from), position_of(edit, to)))
            return false;
    struct map_host added = *host;
    if (added.weight == 0)
        added.weight = to->weight ? to->weight : from->weight ? from->weight : mean_weight(edit->map);
    return map_edit_add_host(edit, &added) && (to == from || map_edit_remove_host(edit, old));
}

bool map_edit_move_host(struct map_edit *edit, const struct host_id *id, const char *address)
{
    struct map_host *host = find_host(edit, id);
    if (host)
        snprintf(host->address, sizeof host->address, "%s", address);
    return host != NULL;
}

/* ---------------------------------------------------------------- pools */

static struct map_pool *pool_named(struct map_edit *edit, const char *name)
{
    const struct map_pool *pool = map_pool_named(edit->map, name);
    return pool ? &edit->map->pools[pool - edit->map->pools] : NULL;
}

static struct map_pool *find_pool(struct map_edit *edit, const char *name)
{
    struct map_pool *pool = strcmp(name, MAP_POOL_NAME) == 0 ? NULL : pool_named(edit, name);
    if (pool && pool->state != POOL_DELETING)
        return pool;
    const char *names[POOL_COUNT_MAX + 2] = {0};
    for (unsigned i = 0; i < edit->map->pool_count; i++)
        names[i] = edit->map->pools[i].pool.name;
    if (pool)
        map_edit_refuse(edit, "pool %s is being deleted", name);
    else
        map_edit_refuse(edit, "the cluster has no pool %s%s; see: areg-reconfig pool list", name,
                        text_hint(name, names).text);
    return NULL;
}

static bool insert_pool(struct map_edit *edit, struct map_pool *pool)
{
    pool->is_on_all = true;
    pool->shards = calloc(pool->pool.shard_count, sizeof *pool->shards);
    if (!pool->shards)
        return refuse_memory(edit);
    const struct map_pool *inserted = map_add_pool(edit->map, pool);
    if (!inserted) {
        free(pool->shards);
        return map_edit_refuse(edit, "a cluster can have at most %d pools", POOL_COUNT_MAX);
    }
    struct pool_edit *place = edit_of(edit, inserted);
    memmove(place + 1, place, (size_t)(edit->pools + POOL_COUNT_MAX - place) * sizeof *place);
    *place = (struct pool_edit){.is_loose = true};
    return true;
}

bool map_edit_create_pool(struct map_edit *edit, const struct pool *pool)
{
    const struct map_pool *same = map_pool_named(edit->map, pool->name);
    if (same && same->state == POOL_READY)
        return map_edit_refuse(edit, "pool %s exists already", pool->name);
    if (same && same->state == POOL_DELETING)
        return map_edit_refuse(edit,
                               "pool %s is being deleted, and its name is free when all hosts have stored that; see: "
                               "areg-reconfig progress",
                               pool->name);
    if (same) {
        struct pool_edit *place = edit_of(edit, same);
        memmove(place, place + 1, (size_t)(edit->pools + POOL_COUNT_MAX - place) * sizeof *place);
        map_remove_pool(edit->map, (unsigned)(same - edit->map->pools));
    }
    struct map_pool created = {.pool = {.code = pool->code,
                                        .delta = pool->delta,
                                        .kind = pool->kind,
                                        .shard_count = pool->shard_count,
                                        .shard_first = edit->map->next_pool_number++ * POOL_SHARD_SPAN},
                               .state = POOL_CREATING};
    memcpy(created.pool.name, pool->name, sizeof pool->name);
    return insert_pool(edit, &created);
}

bool map_edit_delete_pool(struct map_edit *edit, const char *name)
{
    const struct map_pool *known = map_pool_named(edit->map, name);
    if (known && known->state == POOL_DELETING)
        return true;
    struct map_pool *pool = find_pool(edit, name);
    if (!pool)
        return false;
    if (shard_is_genesis(pool->pool.shard_first))
        return map_edit_refuse(edit, "pool %s is in the cluster file, and cannot be deleted; its keys can", name);
    pool->state = POOL_DELETING;
    free(pool->shards);
    pool->shards = NULL;
    return true;
}

bool map_edit_set_code(struct map_edit *edit, const char *name, struct code code)
{
    struct map_pool *pool = find_pool(edit, name);
    if (pool) {
        edit_of(edit, pool)->is_loose |= code.n != pool->pool.code.n;
        pool->pool.code = code;
    }
    return pool != NULL;
}

bool map_edit_set_delta(struct map_edit *edit, const char *name, uint16_t delta)
{
    struct map_pool *pool = find_pool(edit, name);
    if (pool)
        pool->pool.delta = delta;
    return pool != NULL;
}

bool map_edit_set_kind(struct map_edit *edit, const char *name, enum pool_kind kind)
{
    struct map_pool *pool = find_pool(edit, name);
    if (pool)
        pool->pool.kind = pool_kind_max(pool->pool.kind, kind);
    return pool != NULL;
}

bool map_edit_set_hosts(struct map_edit *edit, const char *name, const struct host_id *ids, unsigned id_count)
{
    struct map_pool *pool = find_pool(edit, name);
    if (!pool)
        return false;
    pool->is_on_all = id_count == 0;
    pool->on = (struct host_set){0};
    for (unsigned i = 0; i < id_count; i++) {
        const struct map_host *host = find_host(edit, &ids[i]);
        if (!host)
            return false;
        host_set_add(&pool->on, position_of(edit, host));
    }
    edit_of(edit, pool)->is_loose = true;
    return true;
}

bool map_edit_want(struct map_edit *edit, const struct config *config)
{
    const struct map_pool *known = map_pool_of_shard(edit->map, config->shard);
    if (!known || !known->shards)
        return map_edit_refuse(edit, "the map has no shard %u", config->shard);
    struct map_pool *pool = &edit->map->pools[known - edit->map->pools];
    struct map_shard *shard = &pool->shards[config->shard - pool->pool.shard_first];
    for (unsigned i = 0; i < config->member_count; i++) {
        const struct member *member = &config->members[i];
        const int position = map_host_index(edit->map, &member->id);
        struct map_host *host = position >= 0 ? &edit->map->hosts[position] : append_host(edit, &member->id);
        if (!host)
            return false;
        if (position < 0 || host->is_leaving)
            host->weight = mean_weight(edit->map);
        take_identity(host, member->address, member->incarnation);
        shard->members[i] = (uint8_t)position_of(edit, host);
        if (!pool->is_on_all)
            host_set_add(&pool->on, shard->members[i]);
    }
    pool->pool.code = config->code;
    pool->pool.delta = config->delta;
    pool->pool.kind = pool_kind_max(pool->pool.kind, pool_kind_of_registers(config->kind));
    edit_of(edit, pool)->member_count = config->member_count;
    return true;
}

void map_edit_renew(struct map_edit *edit, const struct config *present)
{
    const struct map_pool *pool = map_pool_of_shard(edit->map, present->shard);
    if (pool && pool->shards)
        pool->shards[present->shard - pool->pool.shard_first].index_min = present->index + 1;
}

void map_edit_leave_in_place(struct map_edit *edit, const struct config *present)
{
    const struct map *map = edit->map;
    const struct map_pool *pool = map_pool_of_shard(map, present->shard);
    if (!pool || !pool->shards)
        return;
    const unsigned index = present->shard - pool->pool.shard_first;
    for (unsigned i = 0; i < present->member_count && i < edit_of(edit, pool)->member_count; i++) {
        uint8_t *wanted = &pool->shards[index].members[i];
        const int holder = map_host_index(map, &present->members[i].id);
        if (edit_of(edit, pool)->is_loose && map->hosts[*wanted].weight == 0 && holder >= 0 &&
            !host_set_has(&edit->down, (unsigned)holder) && !slot_of(edit, pool, index, (unsigned)holder))
            *wanted = (uint8_t)holder;
    }
}

bool map_edit_add_own_pool(struct map_edit *edit, const struct host_set *up)
{
    CHECK(!map_pool_of_shard(edit->map, MAP_SHARD));
    for (unsigned i = 0; i < edit->map->host_count; i++)
        if (!host_set_has(up, i))
            host_set_add(&edit->down, i);
    struct map_pool own = {
        .pool = {.name = MAP_POOL_NAME, .delta = 1, .kind = POOL_DECIDED, .shard_count = 1, .shard_first = MAP_SHARD},
        .state = POOL_READY};
    return insert_pool(edit, &own);
}

/* ---------------------------------------------------------------- placing */

static bool is_other_pool(const struct map_pool *pool)
{
    return pool->pool.shard_first != MAP_SHARD && pool->state != POOL_DELETING;
}

static bool some_pool_can_tolerate(const struct map *map, enum domain_kind kind)
{
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (is_other_pool(pool) && domains_can_be_tolerated(map, kind, pool, pool->pool.code, &(struct host_set){0}))
            return true;
    return false;
}

/*
 * The map tolerates as many failures as any pool, as far as there are hosts. It does without further copies if they
 * would crowd into a rack or machine whose loss a pool tolerates. With DOMAIN_RACK_ALONE, machines do not count.
 */
static struct code own_code(const struct map *map, const struct map_pool *own, const struct host_set *absent,
                            enum domain_kind racks)
{
    unsigned host_count = 0;
    for (unsigned i = 0; i < map->host_count; i++)
        host_count += map->hosts[i].weight > 0 && !host_set_has(absent, i);
    unsigned needed_count = 1;
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (is_other_pool(pool))
            needed_count = (unsigned)u64_max(needed_count, 2 * code_tolerance(pool->pool.code) + 1);
    const unsigned count_max =
        (unsigned)u64_min(u64_max(needed_count, OWN_COPY_COUNT_MIN), u64_min(host_count, MEMBER_COUNT_MAX));
    for (unsigned turn = 0; turn < (racks == DOMAIN_RACK ? 2 : 1); turn++) {
        const enum domain_kind kind = turn == 0 ? racks : DOMAIN_MACHINE;
        const bool is_needed = some_pool_can_tolerate(map, kind);
        for (unsigned count = count_max; is_needed && count >= needed_count; count--)
            if (domains_can_be_tolerated(map, kind, own, code_plain(count, 1), absent))
                return code_plain(count, 1);
    }
    return code_plain(count_max > 0 ? count_max : 1, 1);
}

/* The hosts that cannot get a copy of the map: those that are down, and have none. But some host has to take it. */
static struct host_set absent_hosts(const struct map *map, unsigned member_count, const struct host_set *down)
{
    struct host_set absent = {0};
    bool has_other = false;
    for (unsigned i = 0; i < map->host_count; i++)
        if (host_set_has(down, i) && !memchr(map_shard(map, MAP_SHARD)->members, (int)i, member_count))
            host_set_add(&absent, i);
        else
            has_other |= map->hosts[i].weight > 0;
    return has_other ? absent : (struct host_set){0};
}

static bool can_be_stronger(const struct map *map, const struct host_set *down, enum domain_kind racks)
{
    const struct map_pool *own = map_pool_of_shard(map, MAP_SHARD);
    const struct host_set absent = absent_hosts(map, own->pool.code.n, down);
    const struct code code = own_code(map, own, &absent, racks);
    return code_tolerance(code) > code_tolerance(own->pool.code) ||
           (domains_fatal_rack(map, own) && domains_can_be_tolerated(map, racks, own, code, &absent));
}

/* A map that is as strong as release 0.3.0 would make it waits for an admin's edit. */
bool map_can_be_stronger(const struct map *map, const struct host_set *down)
{
    return can_be_stronger(map, down, DOMAIN_RACK) && can_be_stronger(map, down, DOMAIN_RACK_ALONE);
}

/* Only an edit spreads the map over machines, so that an upgrade alone moves nothing. */
static void choose_own_code(struct map_edit *edit, struct map_pool *own)
{
    const struct map *map = edit->map;
    struct pool_edit *state = edit_of(edit, own);
    const struct host_set absent = absent_hosts(map, state->member_count, &edit->down);
    char machine[ADDRESS_BYTES_MAX + 1];
    own->pool.code = own_code(map, own, &absent, DOMAIN_RACK);
    state->is_loose |= own->pool.code.n != state->member_count || can_be_stronger(map, &edit->down, DOMAIN_RACK) ||
                       (domains_fatal_machine(map, own, machine) &&
                        domains_can_be_tolerated(map, DOMAIN_MACHINE, own, own->pool.code, &absent));
}

/* The members that a shard has, as far as they fit `n` places. Those beyond fill the gaps, since they have data. */
static void keep_members(const struct placement_host *hosts, const uint8_t *old, unsigned old_count, uint16_t *members,
                         unsigned n)
{
    unsigned beyond = n;
    for (unsigned i = 0; i < n; i++) {
        members[i] = i < old_count && hosts[old[i]].weight > 0 ? old[i] : PLACEMENT_NOBODY;
        for (; members[i] == PLACEMENT_NOBODY && beyond < old_count; beyond++)
            if (hosts[old[beyond]].weight > 0)
                members[i] = old[beyond];
    }
}

static bool place(struct map_edit *edit, struct map_pool *pool)
{
    const struct map *map = edit->map;
    const unsigned n = pool->pool.code.n;
    const unsigned old_count = edit_of(edit, pool)->member_count;
    const struct placement_rules rules = {pool->pool.shard_count, n, pool->pool.code.k, pool->pool.shard_first};
    const bool is_own = pool->pool.shard_first == MAP_SHARD;
    const struct host_set absent = is_own ? absent_hosts(map, old_count, &edit->down) : (struct host_set){0};
    const struct domains machines = domains_of(map, DOMAIN_MACHINE);
    struct placement_host hosts[HOST_COUNT_MAX];
    for (unsigned i = 0; i < map->host_count; i++) {
        const struct map_host *host = &map->hosts[i];
        /* The map takes no room, so it need not follow the weights. */
        const uint32_t weight = is_own ? host->weight > 0 && !host_set_has(&absent, i) : host->weight;
        hosts[i] = (struct placement_host){.id = host->id,
                                           .machine = machines.first[i] + 1,
                                           .weight = may_use(pool, i) ? weight : 0,
                                           .is_down = host_set_has(&edit->down, i)};
        memcpy(hosts[i].rack, host->rack, sizeof host->rack);
    }
    uint16_t *members = calloc((size_t)rules.shard_count * n, sizeof *members);
    for (size_t i = 0; members && i < rules.shard_count; i++)
        keep_members(hosts, pool->shards[i].members, old_count, &members[i * n], n);
    const bool is_placed = members && placement_settle(hosts, map->host_count, &rules, members) == AREG_OK;
    for (unsigned i = 0; is_placed && i < rules.shard_count; i++)
        for (unsigned j = 0; j < n; j++) {
            const uint8_t member = (uint8_t)members[i * n + j];
            if (j >= old_count || pool->shards[i].members[j] != member)
                outdate_c0(pool, i);
            pool->shards[i].members[j] = member;
        }
    free(members);
    return is_placed || refuse_memory(edit);
}

static bool check_code(struct map_edit *edit, const struct pool *pool)
{
    char code[CODE_TEXT_BYTES];
    char near[CODE_TEXT_BYTES];
    code_print(pool->code, code);
    if (pool->kind >= POOL_DECIDED && !code_can_decide(pool->code))
        return map_edit_refuse(edit, "a %s pool needs a repl, rs or ec code, not %s: use %s",
                               pool_kind_name(pool_kind_of_registers(pool->kind)), code,
                               code_print(code_plain(pool->code.n, 1), near));
    const struct map_pool *before = map_pool_of_shard(edit->before, pool->shard_first);
    if (edit->is_forced || code_tolerance(pool->code) > 0 || (before && code_equal(before->pool.code, pool->code)))
        return true;
    return map_edit_refuse(edit, "%s tolerates no failure: use %s, or --force", code,
                           code_print(code_like(pool->code, pool->code.n < 3 ? 3 : pool->code.n), near));
}

static bool check_host_count(struct map_edit *edit, const struct map_pool *pool)
{
    char code[CODE_TEXT_BYTES];
    const unsigned count = map_pool_host_count(edit->map, pool);
    const char *name = pool->pool.name;
    if (count >= pool->pool.code.n)
        return true;
    if (count == 0)
        return map_edit_refuse(edit, "pool %s would have no hosts", name);
    edit->short_pool = pool;
    edit->short_count = count;
    const struct code smaller = code_like(pool->pool.code, count);
    char other[CODE_TEXT_BYTES + POOL_NAME_BYTES_MAX + 64] = "";
    const struct map_pool *before = map_pool_of_shard(edit->before, pool->pool.shard_first);
    if (before && before->state == POOL_CREATING) /* `pool set` refuses such a pool. */
        return map_edit_refuse(edit,
                               "%s needs %u hosts, but pool %s would have %u: its creation is not complete, so it "
                               "has no data; first run: areg-reconfig pool delete %s --yes",
                               code_print(pool->pool.code, code), pool->pool.code.n, name, count, name);
    if (code_tolerance(smaller) > 0 && before && code_equal(before->pool.code, pool->pool.code))
        snprintf(other, sizeof other, ", or run: areg-reconfig pool set %.*s --code %s", POOL_NAME_BYTES_MAX, name,
                 code_print(smaller, code));
    else if (code_tolerance(smaller) > 0)
        snprintf(other, sizeof other, ", or use %s", code_print(smaller, code));
    return map_edit_refuse(edit, "%s needs %u hosts, but pool %s would have %u: %s%s",
                           code_print(pool->pool.code, code), pool->pool.code.n, name, count,
                           pool->is_on_all ? "first add a host"
                           : before        ? "first give it more hosts with pool set --on (see pool list)"
                                           : "name more hosts with --on",
                           other);
}

/* A connection proves no id, so an address must not stand for two hosts. A host that leaves may be dead, though. */
static bool check_addresses(struct map_edit *edit)
{
    const struct map *map = edit->map;
    for (const struct map_host *host = map->hosts; host < map->hosts + map->host_count; host++)
        for (const struct map_host *other = map->hosts; other < host; other++)
            if (!host->is_leaving && !other->is_leaving && strcmp(host->address, other->address) == 0)
                return map_edit_refuse(edit, "%s and %s cannot both be at %s", other->id.text, host->id.text,
                                       host->address);
    return true;
}

bool map_edit_finish(struct map_edit *edit)
{
    struct map *map = edit->map;
    struct map_pool *own = pool_named(edit, MAP_POOL_NAME);
    for (struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (pool != own && !check_code(edit, &pool->pool))
            return false;
    if (own && own->shards)
        choose_own_code(edit, own);
    for (struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (pool->shards && edit_of(edit, pool)->is_loose && !(check_host_count(edit, pool) && place(edit, pool)))
            return false;
    static_assert(sizeof edit->why >= CLUSTER_WHY_BYTES, "the sentence must fit");
    return check_addresses(edit) && (map_seal(map, edit->why) == AREG_OK || (!edit->why[0] && refuse_memory(edit)));
}

bool map_edit_has_effect(const struct map_edit *edit)
{
    char why[CLUSTER_WHY_BYTES];
    struct map *copy = map_copy(edit->map);
    if (!copy)
        return true;
    copy->serial = edit->before->serial;
    copy->time_ns = edit->before->time_ns;
    memcpy(copy->author, edit->before->author, sizeof copy->author);
    memcpy(copy->reason, edit->before->reason, sizeof copy->reason);
    const bool is_same = map_seal(copy, why) == AREG_OK && slice_equal(copy->encoded, edit->before->encoded);
    map_unref(copy);
    return !is_same;
}
