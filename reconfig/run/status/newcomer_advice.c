#include "reconfig/run/status/newcomer_advice.h"

#include "core/cluster/map_pools.h"
#include "reconfig/health/balance.h"
#include "reconfig/health/findings.h"
#include "reconfig/run/status/cluster_status.h"
#include "reconfig/run/status/next_step.h"

#include <string.h>

/* ---------------------------------------------------------------- the hosts that a change would wait for */

static bool is_kept(const struct cluster_view *view, const struct host_asked *host)
{
    const struct map *map = shards_founded_map(&view->shards);
    const int position = map ? map_host_index(map, &host->id) : -1;
    for (unsigned i = 0; position >= 0 && i < map->pool_count; i++)
        if (map_pool_slot_count(&map->pools[i], (unsigned)position) > 0)
            return true;
    for (const struct shard *shard = NULL; !map && (shard = shards_next_of(&view->shards, shard, host));)
        if (config_member_index(shard->has_pending ? &shard->pending : &shard->current, &host->id) >= 0)
            return true;
    return false;
}

static bool runs_empty(const struct cluster_view *view, const struct host_asked *host)
{
    const struct map_host *listed = view_find_in_map(view, host);
    if (listed && listed->incarnation != 0)
        return listed->incarnation != host->hello.incarnation;
    return findings_of_host(view, host).state == MEMBER_SILENT &&
           (host->status.has_lost_data || !host->status.is_unready);
}

/* False: some host has a problem that no replacement solves. */
static bool find_lost(const struct cluster_view *view, struct remedy *lost)
{
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        if (!is_kept(view, host))
            continue;
        const enum standing standing = member_state_row(findings_of_host(view, host).state)->standing;
        const bool is_there = host_is_there(host);
        if (standing == STANDING_DOWN || standing == STANDING_FENCED || (host->new_address && !is_there))
            return false;
        if (!is_there || runs_empty(view, host))
            remedy_add(lost, &(struct remedy){.host_count = 1,
                                              .hosts = {{host->id, is_there ? SUCCESSOR_ITSELF : SUCCESSOR_OTHER}}});
    }
    return true;
}

/* ---------------------------------------------------------------- heirs */

/* A new host succeeds the host with its id, else that with its address, else the first one that needs a successor. */
enum match { MATCH_ID, MATCH_ADDRESS, MATCH_ANY };

static const struct host_asked *find_at(const struct cluster_view *view, const char *address)
{
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (strcmp(host->address, address) == 0)
            return host;
    return NULL;
}

static bool name_heir(const struct cluster_view *view, const struct member *heir, enum match match,
                      struct advised_command *command)
{
    const struct host_asked *owner = find_at(view, heir->address);
    for (struct advised_host *host = command->hosts; host < command->hosts + command->host_count; host++) {
        const bool matches = match == MATCH_ID        ? host_id_equal(&host->id, &heir->id)
                             : match == MATCH_ADDRESS ? owner && host_id_equal(&host->id, &owner->id)
                                                      : host->successor == SUCCESSOR_OTHER;
        if (matches && !host->heir) {
            *host = (struct advised_host){host->id, SUCCESSOR_NONE, heir};
            return true;
        }
    }
    return false;
}

static bool collide(const struct member *a, const struct member *b)
{
    return host_id_equal(&a->id, &b->id) || strcmp(a->address, b->address) == 0;
}

/* Whether the host's id and address are free, apart from those of a host that it would succeed by this match. */
static bool is_free(const struct cluster_view *view, const struct member *prepared, enum match match,
                    const struct advised_command *command)
{
    for (const struct advised_host *host = command->hosts; host < command->hosts + command->host_count; host++)
        if (host->heir && collide(host->heir, prepared))
            return false;
    const struct host_asked *owner = find_at(view, prepared->address);
    if (owner && (match == MATCH_ANY || host_is_there(owner)))
        return false;
    return match == MATCH_ID || !hosts_find(view->hosts, view->host_count, &prepared->id);
}

/* The prepared hosts keep the places that their own runs gave them, but leave one. False: the newcomer has none. */
static bool name_heirs(const struct cluster_view *view, const struct member *newcomer,
                       const struct prepared_hosts *prepared, struct advised_command *command, struct remedy *used)
{
    const bool is_heir =
        name_heir(view, newcomer, MATCH_ID, command) || name_heir(view, newcomer, MATCH_ADDRESS, command);
    const unsigned reserved_count = is_heir ? 0 : 1;
    for (enum match match = MATCH_ID; match <= MATCH_ANY; match++)
        for (const struct member *host = prepared->at; host < prepared->at + prepared->count; host++)
            if (advised_command_count(command, SUCCESSOR_OTHER) > reserved_count && !collide(host, newcomer) &&
                is_free(view, host, match, command) && name_heir(view, host, match, command))
                used->hosts[used->host_count++].id = host->id;
    return is_heir || name_heir(view, newcomer, MATCH_ANY, command);
}

/* ---------------------------------------------------------------- several lost hosts */

/* Whether "host add" takes the newcomer as one more host of every pool. */
static bool joins_all_pools(const struct cluster_view *view, const struct member *newcomer)
{
    const struct map *map = view->shards.map;
    if (hosts_find(view->hosts, view->host_count, &newcomer->id) || find_at(view, newcomer->address))
        return false;
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shards_founded_map(&view->shards) ? !map_pool_of_shard(map, shard->shard)->is_on_all
                                              : shard->current.member_count < view->host_count)
            return false;
    return true;
}

/* Whether these pools have enough hosts with the newcomer, and without the lost ones. */
static bool has_enough_hosts(const struct cluster_view *view, unsigned lost_count)
{
    const struct map *map = shards_founded_map(&view->shards);
    for (unsigned i = 0; map && i < map->pool_count; i++)
        if (map_pool_is_chosen(&map->pools[i], NULL) &&
            map_pool_host_count(map, &map->pools[i]) + 1 < map->pools[i].pool.code.n + lost_count)
            return false;
    return map != NULL;
}

/* Whether a host has been added, and waits for its first shard. */
static bool has_added_host(const struct cluster_view *view)
{
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (host_is_there(host) && host->membership_count == host->map_count && is_kept(view, host))
            return true;
    return false;
}

/* ---------------------------------------------------------------- the advice */

static void append(struct newcomer_advice *advice, struct advised_command command)
{
    command.is_detached |= advice->is_paused;
    advice->commands[advice->command_count++] = command;
}

/* An added host cannot be named as an heir. It gets the slots of the hosts that are removed. */
static void append_with_removal(struct newcomer_advice *advice, const struct advised_command *all)
{
    struct advised_command removal = {.verb = VERB_HOST_REMOVE, .is_detached = true};
    struct advised_command replacement = {.verb = VERB_REPLACE};
    for (const struct advised_host *host = all->hosts; host < all->hosts + all->host_count; host++) {
        struct advised_command *command = host->successor == SUCCESSOR_OTHER ? &removal : &replacement;
        command->hosts[command->host_count++] = *host;
    }
    append(advice, removal);
    append(advice, replacement);
}

/* With several hosts down, the map collects their successors, and the last of these completes the change. */
static void advise_change(const struct cluster_view *view, const struct member *newcomer,
                          const struct prepared_hosts *prepared, const struct remedy *lost,
                          struct newcomer_advice *advice)
{
    struct advised_command replacement = advised_command_for(VERB_REPLACE, lost);
    const bool is_heir = name_heirs(view, newcomer, prepared, &replacement, &advice->prepared);
    const unsigned heirless_count = advised_command_count(&replacement, SUCCESSOR_OTHER);
    if (heirless_count == 0) {
        if (lost->host_count > 0)
            append(advice, replacement);
        if (!is_heir)
            append(advice, advice->usual);
    } else if (advice->prepared.host_count == 0 && advice->down.host_count == lost->host_count &&
               joins_all_pools(view, newcomer)) {
        struct advised_command addition = advice->usual;
        addition.is_detached = true;
        append(advice, addition);
        if (has_enough_hosts(view, lost->host_count))
            append(advice, advised_command_for(VERB_HOST_REMOVE, lost));
        else
            advice->kind = NEWCOMER_NEEDS_MORE;
    } else if (has_added_host(view) && has_enough_hosts(view, heirless_count + 1)) {
        append_with_removal(advice, &replacement);
    } else {
        advice->kind = NEWCOMER_NEEDS_MORE;
        advice->later = replacement;
    }
}

static bool has_pending_without_map(const struct shards *shards)
{
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (shard->has_pending)
            return !shards_founded_map(shards);
    return false;
}

void newcomer_advise(const struct cluster_view *view, const struct member *newcomer,
                     const struct prepared_hosts *prepared, struct newcomer_advice *advice)
{
    const struct host_asked *namesake = hosts_find(view->hosts, view->host_count, &newcomer->id);
    const struct host_asked *former = namesake ? namesake : find_at(view, newcomer->address);
    const struct map_host *listed = former ? view_find_in_map(view, former) : NULL;
    const bool is_known = listed ? !listed->is_leaving : former && is_kept(view, former);
    const struct host_id *replaced = former ? &former->id : &newcomer->id;
    *advice = (struct newcomer_advice){
        .is_paused = view->shards.map->is_paused,
        .usual = {is_known ? VERB_REPLACE : VERB_HOST_ADD, 1, {{*replaced, SUCCESSOR_NONE, newcomer}}}};
    struct next_step next;
    next_step_take(view, NULL, &next);
    const struct advice *step = next.first.remedy.step == REMEDY_START_HOSTS ? &next.if_gone : &next.first;
    struct remedy lost = {0};
    /* A rescue may give up data, and only `status` explains that. */
    advice->needs_rescue = step->command.verb == VERB_RESCUE;
    if (advice->needs_rescue || step->remedy.step == REMEDY_START_OVER || step->remedy.step == REMEDY_ACCEPT_DATA ||
        !find_lost(view, &lost)) {
        advice->kind = NEWCOMER_NEEDS_STATUS;
        advice->later = step->command;
        if (!advice->needs_rescue || !name_heirs(view, newcomer, prepared, &advice->later, &advice->prepared))
            advice->later = advice->usual;
        return;
    }
    for (const struct remedy_host *host = lost.hosts; host < lost.hosts + lost.host_count; host++)
        if (host->successor == SUCCESSOR_OTHER && !host_id_equal(&host->id, replaced))
            advice->down.hosts[advice->down.host_count++] = *host;
    if (has_pending_without_map(&view->shards))
        append(advice, (struct advised_command){.verb = VERB_RESUME});
    advise_change(view, newcomer, prepared, &lost, advice);
}

void newcomers_advise(const struct cluster_view *view, const struct member *newcomers, unsigned newcomer_count,
                      struct newcomer_advice *advice)
{
    static const struct prepared_hosts none;
    struct remedy lost = {0};
    newcomer_advise(view, newcomers, &none, advice);
    struct advised_command addition = {VERB_HOST_ADD, newcomer_count, .is_detached = advice->is_paused};
    for (unsigned i = 0; i < newcomer_count; i++)
        addition.hosts[i] = (struct advised_host){newcomers[i].id, SUCCESSOR_NONE, &newcomers[i]};
    if (advice->kind == NEWCOMER_READY && find_lost(view, &lost) && lost.host_count == 0) {
        advice->commands[advice->command_count - 1] = addition;
        return;
    }
    advice->kind = NEWCOMER_NEEDS_STATUS;
    advice->later = addition;
}
