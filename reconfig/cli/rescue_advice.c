#include "reconfig/cli/rescue_advice.h"

#include "client/health/balance.h"
#include "client/health/findings.h"
#include "core/map_pools.h"
#include "core/rescue.h"
#include "core/text/escape.h"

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

/* With a map, the command is an edit of it: each host that the map still wants needs a successor, or a removal. */
static enum successor successor_of(const struct shards *shards, const struct remedy_host *host)
{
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
    return map->hosts[listed].is_leaving ? SUCCESSOR_NONE : SUCCESSOR_OTHER;
}

static bool is_named(const struct rescue_advice *advice, const struct host_id *id)
{
    for (unsigned i = 0; i < advice->remedy.host_count; i++)
        if (host_id_equal(&advice->remedy.hosts[i].id, id) ||
            (advice->heirs[i] && host_id_equal(&advice->heirs[i]->id, id)))
            return true;
    return false;
}

static bool share_a_shard(const struct shards *shards, const struct host_id *a, const struct host_id *b)
{
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (shard->shard != MAP_SHARD && is_member(&shard->current, a) && is_member(&shard->current, b))
            return true;
    return false;
}

/* Where a successor is looked for, in this order. */
enum search {
    SEARCH_SAME_SLOT,
    SEARCH_ANY_SLOT, /* a new code may have moved the slots */
    SEARCH_SPARE,    /* the same slot, also if the map has that host already */
};

static const struct member *find_heir(const struct cluster_view *view, const struct rescue_advice *advice,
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
            if (is_member(&begun.before, id) || is_named(advice, id) || !is_there(view, id) ||
                (search != SEARCH_ANY_SLOT && config_member_index(&begun.before, lost) != (int)i))
                continue;
            if (!map || map_host_index(map, id) < 0 ||
                (search == SEARCH_SPARE && shard->shard != MAP_SHARD && !share_a_shard(shards, lost, id)))
                return &begun.after->members[i];
        }
    }
    return NULL;
}

static void find_heirs(const struct cluster_view *view, enum search search, struct rescue_advice *advice)
{
    for (unsigned i = 0; i < advice->remedy.host_count; i++) {
        struct remedy_host *host = &advice->remedy.hosts[i];
        if (host->successor != SUCCESSOR_OTHER)
            continue;
        advice->heirs[i] = find_heir(view, advice, &host->id, search);
        host->successor = advice->heirs[i] ? SUCCESSOR_NONE : SUCCESSOR_OTHER;
    }
}

/* ---------------------------------------------------------------- the code */

/* The hosts of the map that still need a successor. */
static struct host_set find_unreplaced(const struct map *map, const struct remedy *remedy)
{
    struct host_set hosts = {0};
    for (const struct remedy_host *host = remedy->hosts; host < remedy->hosts + remedy->host_count; host++)
        if (host->successor == SUCCESSOR_OTHER)
            host_set_add(&hosts, (unsigned)map_host_index(map, &host->id));
    return hosts;
}

static bool would_be_short(const struct map *map, const struct shard *shard, const struct remedy *remedy)
{
    const struct map_pool *pool = map_pool_of_shard(map, shard->shard);
    const struct host_set lost = find_unreplaced(map, remedy);
    unsigned count = 0;
    for (unsigned i = 0; i < map->host_count; i++)
        count += map_pool_may_use(map, pool, i) && !host_set_has(&lost, i);
    return count < pool->pool.code.n;
}

static void keep_members_of(const struct shards *shards, const struct pool *pool, struct rescue_advice *advice)
{
    unsigned count = 0;
    for (unsigned i = 0; i < advice->remedy.host_count; i++) {
        bool is_kept = false;
        for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
            is_kept |= shard->pool == pool && shard_count_memberships(shard, &advice->remedy.hosts[i].id) > 0;
        advice->heirs[count] = advice->heirs[i];
        advice->remedy.hosts[count] = advice->remedy.hosts[i];
        count += is_kept;
    }
    advice->remedy.host_count = count;
}

/* With a map, --code without --pool is for the pools with too few hosts. Without one, it is for all pools. */
static void find_code(const struct shards *shards, struct rescue_advice *advice)
{
    const struct map *map = shards_founded_map(shards);
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        struct begun begun;
        if (shard->shard == MAP_SHARD || !(map || shard->is_selected) || !find_begun(shards, shard, &begun) ||
            code_equal(begun.before.code, begun.after->code) ||
            (map && code_equal(shard->pool->code, begun.after->code)))
            continue;
        advice->has_code = true;
        advice->code = begun.after->code;
        advice->remedy.needs_force |= code_tolerance(advice->code) == 0;
        if (map) {
            advice->pool = would_be_short(map, shard, &advice->remedy) ? NULL : shard->pool->name;
        } else if (shards->at[0].pool != shards->at[shards->count - 1].pool) {
            advice->pool = shard->pool->name;
            keep_members_of(shards, shard->pool, advice);
        }
        return;
    }
}

/* ---------------------------------------------------------------- the command */

void rescue_advice_make(const struct cluster_view *view, const struct remedy *rescue, const char *pool,
                        struct rescue_advice *advice)
{
    const struct shards *shards = &view->shards;
    const struct map *map = shards_founded_map(shards);
    struct remedy *remedy = &advice->remedy;
    *advice = (struct rescue_advice){.remedy = *rescue, .pool = pool};
    for (struct remedy_host *host = remedy->hosts; host < remedy->hosts + remedy->host_count; host++)
        host->successor = successor_of(shards, host);
    find_heirs(view, SEARCH_SAME_SLOT, advice);
    find_heirs(view, SEARCH_ANY_SLOT, advice);
    if (remedy->host_count > 0)
        find_code(shards, advice);
    const struct host_set lost = map ? find_unreplaced(map, remedy) : (struct host_set){0};
    const bool are_removed = map && (advice->has_code || map_can_spare(map, &lost, view));
    if (map && !are_removed)
        find_heirs(view, SEARCH_SPARE, advice);
    /* Without a map, a new host is needed only for the shards that still have the lost one. */
    for (unsigned i = 0; i < remedy->host_count; i++) {
        struct remedy_host *host = &remedy->hosts[i];
        const bool is_done = !map && has_left_a_shard(shards, &host->id) &&
                             (advice->has_code || rescue->hosts[i].successor == SUCCESSOR_NONE);
        if (host->successor == SUCCESSOR_OTHER && (are_removed || is_done))
            host->successor = SUCCESSOR_NONE;
    }
}

void rescue_advice_print(FILE *to, const struct rescue_advice *advice)
{
    char code[CODE_TEXT_BYTES];
    fputs("areg-reconfig rescue", to);
    for (unsigned i = 0; i < advice->remedy.host_count; i++) {
        const struct remedy_host *host = &advice->remedy.hosts[i];
        const struct member *heir = advice->heirs[i];
        fprintf(to, " %s", host->id.text);
        if (heir)
            fprintf(to, "=%s@%s", heir->id.text, escape_shell_word(heir->address).text);
        else if (host->successor != SUCCESSOR_NONE)
            fprintf(to, "=%s", host->successor == SUCCESSOR_OTHER ? "NEW@ADDRESS" : host->id.text);
    }
    if (advice->has_code)
        fprintf(to, " --code %s", code_print(advice->code, code));
    if (advice->pool)
        fprintf(to, " --pool %s", advice->pool);
    if (advice->remedy.needs_force)
        fputs(" --force", to);
}
