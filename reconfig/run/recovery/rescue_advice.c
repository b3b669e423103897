#include "reconfig/run/recovery/rescue_advice.h"

#include "core/base/minmax.h"
#include "core/cluster/map_pools.h"
#include "core/cluster/rescue.h"
#include "core/plant.h"
#include "reconfig/health/balance.h"
#include "reconfig/health/findings.h"

#include <string.h>

/* ---------------------------------------------------------------- what a rescue has begun */

/* The change of one shard by a rescue that is not finished. */
struct begun {
    struct config before;
    const struct config *after;
};

/* A finalized shard has lost its predecessor. The map stands in for it, or else a shard that has not changed yet. */
static bool find_begun(const struct shards *shards, const struct shard *shard, struct begun *begun)
{
    const struct map *map = shards_founded_map(shards);
    begun->after = shard->has_pending ? &shard->pending : &shard->current;
    if (!shard->has_current || !config_is_of_rescue(begun->after))
        return false;
    if (shard->has_pending) {
        begun->before = shard->current;
        return true;
    }
    if (map)
        return shard_has_unfinished_rescue(shard, map) && map_wanted_config(map, shard->shard, &begun->before);
    for (const struct shard *other = shards->at; other < shards->at + shards->count; other++)
        if (other->pool == shard->pool && other->has_current && other->current.index < shard->current.index) {
            begun->before = other->current;
            return true;
        }
    return false;
}

static bool is_member(const struct config *config, const struct host_id *id)
{
    return config_member_index(config, id) >= 0;
}

static bool is_there(const struct cluster_view *view, const struct host_id *id)
{
    const struct host_asked *host = hosts_find(view->hosts, view->host_count, id);
    return host && host_is_there(host);
}

/* A host that runs with its data is never named: the rescue may have moved its slot for another reason. */
static void add_replaced(const struct cluster_view *view, const struct map *map, const struct begun *begun,
                         struct remedy *rescue)
{
    for (unsigned i = 0; i < begun->before.member_count; i++) {
        const struct host_id *id = &begun->before.members[i].id;
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, id);
        const int listed = map_host_index(map, id);
        if (listed < 0)
            continue;
        const uint64_t incarnation = map->hosts[listed].incarnation;
        const bool is_renewed = is_there(view, id) && incarnation != 0 && incarnation != host->hello.incarnation;
        const bool has_left = !is_member(begun->after, id);
        if (is_renewed || (has_left && (!is_there(view, id) || host->status.is_fenced)))
            remedy_add(rescue, &(struct remedy){.host_count = 1,
                                                .hosts = {{*id, has_left ? SUCCESSOR_OTHER : SUCCESSOR_ITSELF}}});
    }
}

void rescue_advice_add_begun(const struct cluster_view *view, struct remedy *rescue)
{
    const struct shards *shards = &view->shards;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        struct begun begun;
        if (!shard->is_selected || !find_begun(shards, shard, &begun))
            continue;
        rescue->needs_force |= strcmp(begun.after->reason, RESCUE_REASON_FORCED) == 0;
        if (shards_founded_map(shards))
            add_replaced(view, shards->map, &begun, rescue);
    }
}

/* ---------------------------------------------------------------- successors */

static bool has_left_a_shard(const struct shards *shards, const struct host_id *id)
{
    struct begun begun;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (find_begun(shards, shard, &begun) && is_member(&begun.before, id) && !is_member(begun.after, id))
            return true;
    return false;
}

/* Whether the rescue has made the host a member with a new directory, or has kept it in some shard and in the map. */
static bool is_kept(const struct shards *shards, const struct map_host *host)
{
    struct begun begun;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        const int position = find_begun(shards, shard, &begun) ? config_member_index(begun.after, &host->id) : -1;
        if (position >= 0 && host->incarnation != 0 &&
            (begun.after->members[position].incarnation != host->incarnation || !host->is_leaving))
            return true;
    }
    return false;
}

/* With a map, the command is an edit of it: each host that the map still wants needs a successor, or a removal. */
static enum successor successor_of(const struct cluster_view *view, const struct advised_host *host)
{
    const struct shards *shards = &view->shards;
    const struct map *map = shards_founded_map(shards);
    const bool has_left = has_left_a_shard(shards, &host->id);
    if (!map)
        return has_left ? SUCCESSOR_OTHER : host->successor;
    const int listed = map_host_index(map, &host->id);
    const bool stays = !has_left && (host->successor == SUCCESSOR_ITSELF || host->successor == SUCCESSOR_EMPTIED);
    if (listed < 0)
        return SUCCESSOR_NONE;
    if (stays)
        return host->successor;
    /* A smaller code has taken it out of some shards. */
    if (has_left && is_there(view, &host->id) && is_kept(shards, &map->hosts[listed])) {
        const bool is_fenced = hosts_find(view->hosts, view->host_count, &host->id)->status.is_fenced;
        return is_fenced ? SUCCESSOR_EMPTIED : SUCCESSOR_ITSELF;
    }
    return map->hosts[listed].is_leaving ? SUCCESSOR_NONE : SUCCESSOR_OTHER;
}

static bool is_named(const struct advised_command *command, const struct host_id *id)
{
    for (unsigned i = 0; i < command->host_count; i++)
        if (host_id_equal(&command->hosts[i].id, id) ||
            (command->hosts[i].heir && host_id_equal(&command->hosts[i].heir->id, id)))
            return true;
    return false;
}

/*
 * The map counts, because the rescue may already have taken one of them out of the shard. So does a pool whose creation
 * is not complete, although no view has its shards.
 */
static bool share_a_shard(const struct map *map, const struct host_id *a, const struct host_id *b)
{
    const int first = map_host_index(map, a);
    const int second = map_host_index(map, b);
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        for (unsigned i = 0; pool->shards && pool->pool.shard_first != MAP_SHARD && i < pool->pool.shard_count; i++)
            if (first >= 0 && second >= 0 && memchr(pool->shards[i].members, first, pool->pool.code.n) &&
                memchr(pool->shards[i].members, second, pool->pool.code.n))
                return true;
    return false;
}

/* Where a successor is looked for, in this order. */
enum search {
    SEARCH_SAME_SLOT,
    SEARCH_ANY_SLOT, /* a new code may have moved the slots */
    SEARCH_SPARE,    /* the same slot, also if the map has that host already */
};

static const struct member *find_heir(const struct cluster_view *view, const struct advised_command *command,
                                      const struct host_id *lost, enum search search)
{
    const struct shards *shards = &view->shards;
    const struct map *map = shards_founded_map(shards);
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        struct begun begun;
        if (!find_begun(shards, shard, &begun) || !is_member(&begun.before, lost) || is_member(begun.after, lost))
            continue;
        for (unsigned i = 0; i < begun.after->member_count; i++) {
            const struct host_id *id = &begun.after->members[i].id;
            if (is_member(&begun.before, id) || is_named(command, id) || !is_there(view, id) ||
                (search != SEARCH_ANY_SLOT && config_member_index(&begun.before, lost) != (int)i))
                continue;
            if (!map || map_host_index(map, id) < 0 ||
                (search == SEARCH_SPARE && shard->shard != MAP_SHARD && !share_a_shard(map, lost, id)))
                return &begun.after->members[i];
        }
    }
    return NULL;
}

static void find_heirs(const struct cluster_view *view, enum search search, struct advised_command *command)
{
    for (unsigned i = 0; i < command->host_count; i++) {
        struct advised_host *host = &command->hosts[i];
        if (host->successor != SUCCESSOR_OTHER)
            continue;
        host->heir = find_heir(view, command, &host->id, search);
        host->successor = host->heir ? SUCCESSOR_NONE : SUCCESSOR_OTHER;
    }
}

/* ---------------------------------------------------------------- the code */

/* The hosts of the map that still need a successor. */
static struct host_set find_unreplaced(const struct map *map, const struct advised_command *command)
{
    struct host_set hosts = {0};
    for (const struct advised_host *host = command->hosts; host < command->hosts + command->host_count; host++)
        if (host->successor == SUCCESSOR_OTHER)
            host_set_add(&hosts, (unsigned)map_host_index(map, &host->id));
    return hosts;
}

/* Whether names are enough. The rescue needs all new members at once, so a spare host that is down does not count. */
static bool can_do_without(const struct cluster_view *view, const struct advised_command *command)
{
    const struct map *map = view->shards.map;
    struct host_set lost = find_unreplaced(map, command);
    for (unsigned i = 0; i < map->host_count; i++)
        if (!is_named(command, &map->hosts[i].id) && !is_there(view, &map->hosts[i].id))
            host_set_add(&lost, i);
    return map_can_spare(map, &lost, view);
}

static unsigned count_hosts_left(const struct map *map, const struct map_pool *pool,
                                 const struct advised_command *command)
{
    const struct host_set lost = find_unreplaced(map, command);
    unsigned count = 0;
    for (unsigned i = 0; i < map->host_count; i++)
        count += map_pool_may_use(map, pool, i) && !host_set_has(&lost, i);
    return count;
}

static bool would_be_short(const struct map *map, const struct map_pool *pool, const struct advised_command *command)
{
    return count_hosts_left(map, pool, command) < pool->pool.code.n;
}

/*
 * Whether every pool keeps enough hosts if the unreplaced ones are removed. --code without --pool is for all pools with
 * too few hosts. If the recoded pool is none of them, it needs --pool, and the others keep their codes.
 */
static bool code_fits(const struct map *map, const struct map_pool *recoded, const struct advised_command *command)
{
    const bool is_for_short_pools = would_be_short(map, recoded, command);
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        const unsigned needed_count =
            is_for_short_pools ? u64_min(pool->pool.code.n, command->code.n) : pool->pool.code.n;
        if (pool->shards && pool->pool.shard_first != MAP_SHARD && count_hosts_left(map, pool, command) < needed_count)
            return false;
    }
    return true;
}

/* A spare host that is down may be all that keeps a pool from being short. The rescue would then wait for it. */
static void name_needed_spares(const struct cluster_view *view, struct advised_command *command)
{
    const struct map *map = view->shards.map;
    struct advised_command longer = *command;
    for (const struct map_host *host = map->hosts; host < map->hosts + map->host_count; host++)
        if (host->weight > 0 && !is_named(command, &host->id) && !is_there(view, &host->id) &&
            longer.host_count < sizeof longer.hosts / sizeof *longer.hosts)
            longer.hosts[longer.host_count++] = (struct advised_host){.id = host->id, .successor = SUCCESSOR_OTHER};
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (pool->shards && pool->pool.shard_first != MAP_SHARD && !would_be_short(map, pool, command) &&
            would_be_short(map, pool, &longer))
            *command = longer;
}

/* A smaller code may have taken a host out of the first shards, although the rescue was to rebuild it for others. */
static void keep_empty_hosts(const struct cluster_view *view, struct advised_command *command)
{
    for (struct advised_host *host = command->hosts; host < command->hosts + command->host_count; host++)
        if (host->successor == SUCCESSOR_OTHER && is_there(view, &host->id) &&
            !hosts_find(view->hosts, view->host_count, &host->id)->status.is_fenced)
            host->successor = SUCCESSOR_ITSELF;
}

static void keep_members_of(const struct shards *shards, const struct pool *pool, struct advised_command *command)
{
    unsigned count = 0;
    for (unsigned i = 0; i < command->host_count; i++) {
        bool is_member_of_pool = false;
        for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
            is_member_of_pool |= shard->pool == pool && shard_count_memberships(shard, &command->hosts[i].id) > 0;
        command->hosts[count] = command->hosts[i];
        count += is_member_of_pool;
    }
    command->host_count = count;
}

/* Returns the map's pool that gets the code, or NULL. Without a map, --code without --pool is for all pools. */
static const struct map_pool *find_code(const struct shards *shards, struct advised_command *command)
{
    const struct map *map = shards_founded_map(shards);
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        struct begun begun;
        if (shard->shard == MAP_SHARD || !(map || shard->is_selected) || !find_begun(shards, shard, &begun) ||
            code_equal(begun.before.code, begun.after->code) ||
            (map && code_equal(shard->pool->code, begun.after->code)))
            continue;
        /* A later rescue may have left the pool too few hosts for that code. */
        if (map && begun.after->code.n > map_pool_host_count(map, map_pool_of_shard(map, shard->shard)))
            continue;
        command->has_code = true;
        command->code = begun.after->code;
        command->is_forced |= code_tolerance(command->code) == 0;
        if (map)
            return map_pool_of_shard(map, shard->shard);
        if (shards->at[0].pool != shards->at[shards->count - 1].pool) {
            command->pool = shard->pool->name;
            keep_members_of(shards, shard->pool, command);
        }
        break;
    }
    return NULL;
}

/* ---------------------------------------------------------------- the command */

struct advised_command rescue_advice_make(const struct cluster_view *view, const struct remedy *rescue,
                                          const char *pool)
{
    const struct shards *shards = &view->shards;
    const struct map *map = shards_founded_map(shards);
    struct advised_command command = advised_command_for(VERB_RESCUE, rescue);
    command.pool = pool;
    command.is_forced = rescue->needs_force && !PLANTED(PLANT_ADVICE_WITHOUT_FORCE);
    for (struct advised_host *host = command.hosts; host < command.hosts + command.host_count; host++)
        host->successor = successor_of(view, host);
    find_heirs(view, SEARCH_SAME_SLOT, &command);
    find_heirs(view, SEARCH_ANY_SLOT, &command);
    const struct map_pool *recoded = command.host_count > 0 ? find_code(shards, &command) : NULL;
    if (recoded)
        name_needed_spares(view, &command);
    if (recoded && !code_fits(map, recoded, &command))
        keep_empty_hosts(view, &command);
    const bool are_removed = map && (recoded ? code_fits(map, recoded, &command) : can_do_without(view, &command));
    if (recoded)
        command.pool = are_removed && would_be_short(map, recoded, &command) ? NULL : recoded->pool.name;
    if (map && !are_removed)
        find_heirs(view, SEARCH_SPARE, &command);
    /* Without a map, a new host is needed only for the shards that still have the lost one. */
    for (unsigned i = 0; i < command.host_count; i++) {
        struct advised_host *host = &command.hosts[i];
        const bool is_done = !map && has_left_a_shard(shards, &host->id) &&
                             (command.has_code || rescue->hosts[i].successor == SUCCESSOR_NONE);
        if (host->successor == SUCCESSOR_OTHER && (are_removed || is_done))
            host->successor = SUCCESSOR_NONE;
    }
    return command;
}
