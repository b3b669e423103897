#include "reconfig/run/status/next_step.h"

#include "core/cluster/domains.h"
#include "core/cluster/map_pools.h"
#include "core/level.h"
#include "core/plant.h"
#include "reconfig/health/balance.h"
#include "reconfig/health/findings.h"
#include "reconfig/health/health.h"
#include "reconfig/health/rebuild.h"
#include "reconfig/run/recovery/rescue_advice.h"
#include "reconfig/run/status/shard_facts.h"

#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- one step for all shards */

/* NULL: the shard is left out. The result may be a copy in `room`. */
static const struct shard *judged_shard(const struct cluster_view *view, unsigned position, struct shard *room)
{
    const struct shard *shard = &view->shards.at[position];
    if (!shard->is_selected || shard->has_current)
        return shard->is_selected ? shard : NULL;
    *room = *shard;
    return shard_guess(room, view->shards.map) ? room : NULL;
}

static void add_to_accept(struct remedy *remedy, const struct host_asked *host)
{
    remedy_add(remedy, &(struct remedy){.host_count = 1, .hosts = {{.id = host->id}}});
}

static bool can_mend(const struct host_asked *host)
{
    return host->status.can_mend;
}

static bool has_index(const struct host_asked *host)
{
    return host->status.has_index;
}

/* The step for the damaged members that pass this test. */
static struct remedy mend_of(const struct cluster_view *view, const struct shard *shard,
                             bool (*passes)(const struct host_asked *))
{
    struct remedy mend = {.step = REMEDY_ACCEPT_DATA};
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (host->status.is_fenced && shard_count_memberships(shard, &host->id) > 0 && passes(host))
            add_to_accept(&mend, host);
    return mend;
}

/* The map wants a shard on other hosts as soon as its members begin to leave. They may still have its only data. */
static struct remedy start_leavers(const struct cluster_view *view)
{
    const struct map *map = shards_founded_map(&view->shards);
    struct remedy leavers = {.step = REMEDY_START_HOSTS};
    for (const struct host_asked *host = view->hosts; map && host < view->hosts + view->host_count; host++) {
        const int position = map_host_index(map, &host->id);
        if (position >= 0 && map->hosts[position].is_leaving && !host_is_there(host))
            remedy_add(&leavers, &(struct remedy){.host_count = 1, .hosts = {{host->id, SUCCESSOR_OTHER}}});
    }
    return leavers;
}

/* Such a host would bring the configuration back, also after --accept-data. */
static bool serves(const struct host_asked *host, const struct config *config)
{
    const int position = config_member_index(config, &host->id);
    return position >= 0 && member_state(config, (unsigned)position, host) == MEMBER_UP;
}

static bool keeps_any_data(const struct cluster_view *view, const struct host_asked *host)
{
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shard->has_current && host_keeps_data(host, &shard->current))
            return true;
    return false;
}

static bool has_kept_data(const struct cluster_view *view)
{
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (keeps_any_data(view, host))
            return true;
    return false;
}

static bool brings_back(const struct cluster_view *view, const struct host_asked *host, const struct config *config)
{
    return host_keeps_data(host, config) || host_is_restored(host, config) ||
           (serves(host, config) && keeps_any_data(view, host));
}

/* Only hosts with kept or restored data run after going back. That must not cost a shard that can be saved now. */
static bool can_go_back(const struct cluster_view *view, enum standing if_down)
{
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++) {
        if (!shard->has_current || shard->shard == MAP_SHARD)
            continue;
        unsigned count = 0;
        for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
            count += brings_back(view, host, &shard->current);
        if (count >= shard->current.code.k)
            continue;
        const struct shard_facts facts = shard_facts_of(view, shard, if_down);
        const struct remedy rescue = remedy_rescue(&facts);
        if (remedy_can_rescue(&facts) && !rescue.loses_values)
            return false;
    }
    return true;
}

/* In its first seconds, a member without a quorum does not show its successor, which may have enough survivors. */
static struct remedy wait_for_started(const struct cluster_view *view, const struct shard *shard)
{
    enum { STARTED_S = 3 };
    struct remedy wait = {.step = REMEDY_WAIT_FOR_HOSTS};
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (host->status.is_waiting && host->status.uptime_s.is_known && host->status.uptime_s.value < STARTED_S &&
            shard_count_memberships(shard, &host->id) > 0)
            remedy_add(&wait, &(struct remedy){.host_count = 1, .hosts = {{.id = host->id}}});
    return wait;
}

/* Before a step gives up values, use the data that hosts have and do not serve. */
static struct remedy remedy_with_all_data(const struct cluster_view *view, const struct shard *shard,
                                          const struct shard_facts *facts, enum standing if_down, bool may_go_back)
{
    struct remedy remedy = remedy_of(facts);
    if (shard->is_guess && remedy.step == REMEDY_NONE && start_leavers(view).host_count > 0)
        remedy = if_down == STANDING_GONE ? (struct remedy){.step = REMEDY_START_OVER} : start_leavers(view);
    const bool gives_up_all = remedy.step == REMEDY_START_OVER || remedy.loses_values;
    const struct remedy mend = mend_of(view, shard, can_mend);
    if (mend.host_count > 0 && (gives_up_all || remedy.needs_rescue || remedy.step == REMEDY_ACCEPT_DATA ||
                                (facts->has_lost && remedy.step != REMEDY_START_HOSTS)))
        return mend;
    /* Without its log, a directory is an old copy. */
    const struct remedy older = mend_of(view, shard, has_index);
    if (older.host_count > 0 && gives_up_all)
        return older;
    if (!gives_up_all || !may_go_back)
        return remedy;
    struct remedy revive = {.step = REMEDY_ACCEPT_DATA};
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (host_keeps_data(host, &shard->current) && !serves(host, &shard->current) &&
            !(shard->has_pending && config_member_index(&shard->pending, &host->id) >= 0))
            add_to_accept(&revive, host);
    if (revive.host_count == 0)
        return remedy;
    const struct remedy wait = wait_for_started(view, shard);
    return wait.host_count > 0 ? wait : revive;
}

/* A host without its files may have the only copy of a value, so it runs until other hosts have taken its slots. */
static struct remedy add_fileless(const struct cluster_view *view, const struct shard *shard, struct remedy remedy)
{
    const struct voters fileless = shard_health(shard, view->hosts, view->host_count, NULL, 0).current.fileless;
    if (!fileless.bits || (remedy.step != REMEDY_NONE && remedy.step != REMEDY_REPLACE_HOSTS))
        return remedy;
    remedy.step = REMEDY_REPLACE_HOSTS;
    for (struct voters left = fileless; left.bits;) {
        const struct host_id id = shard->current.members[voters_take_first(&left)].id;
        remedy_add(&remedy, &(struct remedy){.host_count = 1, .hosts = {{id, SUCCESSOR_OTHER}}});
    }
    return remedy;
}

/* The map has no incarnation of a host that was down at the founding, and so asks for no other one. */
static bool is_wanted(const struct config *wanted, const struct config *last, const struct host_id *id)
{
    const int position = config_member_index(wanted, id);
    const int before = config_member_index(last, id);
    if (position < 0 || before < 0)
        return position >= 0;
    const uint64_t asked = wanted->members[position].incarnation;
    return asked == 0 || last->members[before].incarnation == 0 || asked == last->members[before].incarnation;
}

/* A c0 of the cluster file names no incarnations, so the map asks for a later configuration to rebuild a member. */
static bool is_being_rebuilt(const struct cluster_view *view, const struct config *last, const struct host_id *id)
{
    const struct map *map = view->shards.map;
    const struct host_asked *host = hosts_find(view->hosts, view->host_count, id);
    const int position = config_member_index(last, id);
    const int listed = map_host_index(map, id);
    return position >= 0 && listed >= 0 && member_state(last, (unsigned)position, host) == MEMBER_SILENT &&
           map->hosts[listed].incarnation == host->hello.incarnation &&
           map_shard(map, last->shard)->index_min > last->index;
}

/* While a shard has its quorum, the rebalancer completes its change, and replaces the members that the map drops. */
static struct remedy leave_to_rebalancer(const struct cluster_view *view, const struct shard *shard,
                                         struct remedy remedy)
{
    const struct map *map = shards_founded_map(&view->shards);
    const bool is_about_hosts = remedy.step == REMEDY_START_HOSTS || remedy.step == REMEDY_REPLACE_HOSTS;
    struct config wanted;
    if (!map || (!is_about_hosts && remedy.step != REMEDY_RESUME) || !map_wanted_config(map, shard->shard, &wanted))
        return remedy;
    const struct shard_health health = shard_health(shard, view->hosts, view->host_count, NULL, 0);
    /* A shard with lost values or full hosts counts as stopped, but only one with its quorum gets a replacement. */
    if ((health.health == HEALTH_STOPPED && remedy.step != REMEDY_REPLACE_HOSTS) || health.change == CHANGE_BLOCKED)
        return remedy;
    const struct config *last = shard->has_pending ? &shard->pending : &shard->current;
    unsigned count = 0;
    for (unsigned i = 0; i < remedy.host_count; i++)
        if (is_wanted(&wanted, last, &remedy.hosts[i].id) && !is_being_rebuilt(view, last, &remedy.hosts[i].id))
            remedy.hosts[count++] = remedy.hosts[i];
    remedy.host_count = count;
    if (count == 0)
        remedy.step = map->is_paused || health.change == CHANGE_PAUSED ? REMEDY_RESUME : REMEDY_WAIT_FOR_TRANSFER;
    return remedy;
}

/* The step for the hosts that the map wants as members, and that pass this test. Some may not be members yet. */
static struct remedy name_wanted_hosts(const struct cluster_view *view, enum successor successor,
                                       bool (*passes)(const struct map *, const struct host_asked *))
{
    const struct map *map = shards_founded_map(&view->shards);
    struct remedy named = {.step = REMEDY_START_HOSTS};
    for (unsigned i = 0; map && i < view->shards.count; i++) {
        struct shard guess;
        struct config wanted;
        const struct shard *shard = judged_shard(view, i, &guess);
        if (!shard || !map_wanted_config(map, shard->shard, &wanted))
            continue;
        for (const struct member *member = wanted.members; member < wanted.members + wanted.member_count; member++) {
            const struct host_asked *host = hosts_find(view->hosts, view->host_count, &member->id);
            if (host && passes(map, host))
                remedy_add(&named, &(struct remedy){.host_count = 1, .hosts = {{member->id, successor}}});
        }
    }
    return named;
}

static bool is_away(const struct map *map, const struct host_asked *host)
{
    (void)map;
    return !host_is_there(host);
}

static bool is_denying(const struct map *map, const struct host_asked *host)
{
    (void)map;
    return host->denial;
}

static bool has_new_directory(const struct map *map, const struct host_asked *host)
{
    const uint64_t incarnation = map->hosts[map_host_index(map, &host->id)].incarnation;
    return host_is_there(host) && incarnation != 0 && incarnation != host->hello.incarnation;
}

/* A rescue or a change moves each shard to the hosts that the map wants, and needs them all. */
static struct remedy start_wanted_hosts(const struct cluster_view *view)
{
    return name_wanted_hosts(view, SUCCESSOR_OTHER, is_away);
}

/* A host may be lost right after it was added. No shard misses it, but the rebalancer and `apply` wait for it. */
static struct remedy add_lost_newcomers(const struct cluster_view *view, struct remedy remedy, enum standing if_down)
{
    const bool is_held_up = remedy.step == REMEDY_WAIT_FOR_TRANSFER || remedy.step == REMEDY_REPLACE_HOSTS;
    if ((!is_held_up && remedy.step != REMEDY_START_HOSTS) || shards_have_unfinished_rescue(&view->shards))
        return remedy;
    const struct remedy away = start_wanted_hosts(view);
    if (remedy.step == REMEDY_START_HOSTS) {
        remedy_add(&remedy, &away);
        return remedy;
    }
    const bool may_be_gone =
        if_down == STANDING_GONE && !name_wanted_hosts(view, SUCCESSOR_OTHER, is_denying).host_count;
    if (away.host_count > 0 && !may_be_gone)
        return away;
    const struct remedy emptied = name_wanted_hosts(view, SUCCESSOR_ITSELF, has_new_directory);
    remedy_add(&remedy, &away);
    remedy_add(&remedy, &emptied);
    if (remedy.host_count > 0)
        remedy.step = REMEDY_REPLACE_HOSTS;
    return remedy;
}

/* Commands act on all selected shards, so a step waits while its command would fail in another shard. */
static unsigned rank_of(const struct cluster_view *view, const struct remedy *remedy, bool is_pending)
{
    if (remedy->step == REMEDY_REPLACE_HOSTS && shards_founded_map(&view->shards))
        return 2 * REMEDY_RESUME + 1; /* A map can be edited at any time. */
    if (remedy->step == REMEDY_REPLACE_HOSTS && is_pending)
        return 0;
    if (remedy->step == REMEDY_REPLACE_LOST && remedy->needs_rescue)
        return 2 * REMEDY_RESCUE - 1;
    return 2 * remedy->step;
}

static struct remedy choose(const struct cluster_view *view, bool is_pending, enum standing if_down)
{
    struct remedy chosen = {.step = REMEDY_NONE};
    const bool may_go_back = has_kept_data(view) && can_go_back(view, if_down);
    for (unsigned i = 0; i < view->shards.count; i++) {
        struct shard guess;
        const struct shard *shard = judged_shard(view, i, &guess);
        if (!shard)
            continue;
        struct shard_facts facts = shard_facts_of(view, shard, if_down);
        facts.is_restored &= !PLANTED(PLANT_ADVICE_IGNORES_RESTORE);
        const struct remedy own = remedy_with_all_data(view, shard, &facts, if_down, may_go_back);
        const struct remedy remedy = leave_to_rebalancer(view, shard, add_fileless(view, shard, own));
        if (rank_of(view, &remedy, is_pending) > rank_of(view, &chosen, is_pending))
            chosen = remedy;
        else if (remedy.step == chosen.step && remedy.needs_rescue == chosen.needs_rescue)
            remedy_add(&chosen, &remedy);
    }
    return add_lost_newcomers(view, chosen, if_down);
}

/* The rescue of all selected shards; `needs_rescue` is false if none of them allows one. */
static struct remedy rescue_of_all(const struct cluster_view *view, bool *has_unrescuable)
{
    struct remedy all = {.step = REMEDY_RESCUE};
    for (unsigned i = 0; i < view->shards.count; i++) {
        struct shard guess;
        const struct shard *shard = judged_shard(view, i, &guess);
        if (!shard)
            continue;
        const struct shard_facts facts = shard_facts_of(view, shard, STANDING_GONE);
        const struct remedy rescue = remedy_rescue(&facts);
        remedy_add(&all, &rescue);
        all.needs_rescue |= remedy_can_rescue(&facts);
        *has_unrescuable |= !remedy_can_rescue(&facts);
        if (shard->is_guess || !remedy_can_rescue(&facts)) {
            const struct remedy leavers = start_leavers(view);
            remedy_add(&all, &leavers);
        }
    }
    const struct remedy missing = start_wanted_hosts(view);
    remedy_add(&all, &missing);
    rescue_advice_add_begun(view, &all);
    return all;
}

static struct remedy room_for_all(const struct cluster_view *view)
{
    struct remedy all = {.step = REMEDY_NONE};
    for (unsigned i = 0; i < view->shards.count; i++) {
        struct shard guess;
        const struct shard *shard = judged_shard(view, i, &guess);
        if (!shard)
            continue;
        const struct shard_facts facts = shard_facts_of(view, shard, STANDING_DOWN);
        const struct remedy room = remedy_make_room(&facts);
        remedy_add(&all, &room);
    }
    all.step = all.host_count > 0 ? REMEDY_MAKE_ROOM : REMEDY_NONE;
    return all;
}

static int compare_hosts(const void *a, const void *b)
{
    return strverscmp(((const struct remedy_host *)a)->id.text, ((const struct remedy_host *)b)->id.text);
}

static void sort_hosts(struct remedy *remedy)
{
    qsort(remedy->hosts, remedy->host_count, sizeof remedy->hosts[0], compare_hosts);
}

/* Only a rescue completes a rescue. Neither the rebalancer nor resume does, and other changes are refused. */
static void continue_rescue(const struct cluster_view *view, struct remedy *remedy)
{
    if (remedy->step > REMEDY_RESUME || remedy->needs_rescue || !shards_have_unfinished_rescue(&view->shards))
        return;
    bool is_stuck = false;
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        is_stuck |= shard->is_selected && shard_has_unfinished_rescue(shard, NULL) &&
                    shard_health(shard, view->hosts, view->host_count, NULL, 0).change == CHANGE_STUCK;
    *remedy = (struct remedy){.step = is_stuck ? REMEDY_REPLACE_LOST : REMEDY_RESCUE, .needs_rescue = true};
}

/* ---------------------------------------------------------------- the command of a step */

/** What holds for all selected shards. */
struct situation {
    const struct cluster_view *view;
    const char *pool;
    bool is_pending;      /* some change is pending */
    bool has_unrescuable; /* some shard has no survivor */
    struct remedy rescue; /* names the hosts that any shard has lost */
};

/* Whether the other hosts of the map can take the slots of all hosts that are to be replaced by new ones. */
static bool is_removal(const struct cluster_view *view, const struct remedy *remedy)
{
    const struct map *map = shards_founded_map(&view->shards);
    struct host_set lost = {0};
    if (!map)
        return false;
    for (const struct remedy_host *host = remedy->hosts; host < remedy->hosts + remedy->host_count; host++) {
        const int position = map_host_index(map, &host->id);
        if (host->successor != SUCCESSOR_OTHER || position < 0)
            return false;
        host_set_add(&lost, (unsigned)position);
    }
    return map_can_spare(map, &lost, view);
}

/* With a map, hosts are replaced in all pools. */
static struct advised_command replacement_of(const struct situation *situation, const struct remedy *remedy)
{
    const bool removes = is_removal(situation->view, remedy);
    struct advised_command command = advised_command_for(removes ? VERB_HOST_REMOVE : VERB_REPLACE, remedy);
    for (unsigned i = 0; removes && i < command.host_count; i++)
        command.hosts[i].successor = SUCCESSOR_NONE;
    command.pool = shards_founded_map(&situation->view->shards) ? NULL : situation->pool;
    return command;
}

static struct advised_command command_of(const struct situation *situation, const struct remedy *remedy)
{
    if (remedy->needs_rescue)
        return rescue_advice_make(situation->view, remedy, situation->pool);
    if (remedy->step == REMEDY_REPLACE_HOSTS)
        return replacement_of(situation, remedy);
    if (remedy->step == REMEDY_RESUME || (remedy->step == REMEDY_REPLACE_LOST && situation->is_pending))
        return (struct advised_command){.verb = VERB_RESUME, .pool = situation->pool};
    if (remedy->step != REMEDY_START_OVER || !shards_founded_map(&situation->view->shards))
        return (struct advised_command){.verb = VERB_NONE};
    /* With a map, a rescue creates the shards without a survivor anew. */
    struct advised_command command = rescue_advice_make(situation->view, &situation->rescue, situation->pool);
    command.is_forced = true;
    command.on_lost = "delete";
    return command;
}

/* A shard that is at risk although nothing has failed; NULL: there is none. */
static const struct shard *find_intolerant(const struct cluster_view *view)
{
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shard->is_selected && shard->shard != MAP_SHARD && shard->has_current &&
            code_tolerance(shard->current.code) == 0)
            return shard;
    return NULL;
}

static struct advised_command recoding_of(const struct cluster_view *view)
{
    enum { TOLERANT_COUNT_MIN = 3 };
    const struct shard *shard = find_intolerant(view);
    if (!shard)
        return (struct advised_command){.verb = VERB_NONE};
    const struct map *map = shards_founded_map(&view->shards);
    const struct map_pool *own = map ? map_pool_of_shard(map, MAP_SHARD) : NULL; /* Map 1 lacks it. */
    const unsigned n = shard->current.code.n > TOLERANT_COUNT_MIN ? shard->current.code.n : TOLERANT_COUNT_MIN;
    const struct code like = code_like(shard->current.code, n);
    struct advised_command command = {
        .pool = shard->pool->name, .has_code = true, .code = code_tolerance(like) > 0 ? like : code_plain(n, 1)};
    if (!map) {
        command.verb = VERB_RECODE;
        command.added_count = n - shard->current.code.n;
    } else if ((own ? map_pool_host_count(map, own) : map->host_count) < n) {
        command.verb = VERB_HOST_ADD;
    } else {
        command.verb = VERB_POOL_SET;
        command.is_on_all = map_pool_host_count(map, map_pool_of_shard(map, shard->shard)) < n;
    }
    return command;
}

/* ---------------------------------------------------------------- the advice */

/* The hosts that run empty, if the step may give up data that their old directories have. */
static struct remedy emptied_hosts(const struct situation *situation, const struct remedy *remedy)
{
    const bool gives_up = remedy->step == REMEDY_START_OVER ||
                          (remedy->step == REMEDY_RESCUE && (remedy->needs_force || situation->has_unrescuable) &&
                           !shards_have_unfinished_rescue(&situation->view->shards));
    struct remedy emptied = {0};
    for (unsigned i = 0; gives_up && i < situation->rescue.host_count; i++)
        if (situation->rescue.hosts[i].successor == SUCCESSOR_ITSELF)
            emptied.hosts[emptied.host_count++] = situation->rescue.hosts[i];
    return emptied;
}

static enum acceptance acceptance_of(const struct cluster_view *view, const struct remedy *remedy)
{
    bool mends_all = true;
    bool revives = false;
    for (unsigned i = 0; i < remedy->host_count; i++) {
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, &remedy->hosts[i].id);
        mends_all &= host->status.can_mend;
        revives |= !host->status.is_fenced;
    }
    if (mends_all)
        return ACCEPT_MEND;
    return revives ? ACCEPT_KEPT : ACCEPT_OLD_COPY;
}

/* An admin's removal would keep the host from returning by itself on a new disk. */
static bool is_left_to_rebuild(const struct cluster_view *view, const struct remedy *remedy)
{
    const struct map *map = shards_founded_map(&view->shards);
    if (!map)
        return false;
    for (unsigned i = 0; i < remedy->host_count; i++) {
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, &remedy->hosts[i].id);
        if (!host || !host_has_lost_files(host) || map_host_index(map, &host->id) < 0)
            return false;
    }
    const struct rebuild_outlook outlook = rebuild_outlook_of(view);
    for (unsigned i = 0; i < remedy->host_count; i++)
        if (!host_set_has(&outlook.failed, (unsigned)map_host_index(map, &remedy->hosts[i].id)))
            return false;
    return outlook.failed_count > 0 && !outlook.obstacle[0];
}

/* Name the machine, if it has several hosts, none of them answers, and the step is about no other host. */
static void name_dead_machine(const struct cluster_view *view, struct advice *advice)
{
    const struct map *map = shards_founded_map(&view->shards);
    const struct remedy *remedy = &advice->remedy;
    const int first = map && remedy->host_count > 1 ? map_host_index(map, &remedy->hosts[0].id) : -1;
    if (first < 0)
        return;
    const struct domains machines = domains_of(map, DOMAIN_MACHINE);
    struct host_set lost = {0};
    for (unsigned i = 0; i < map->host_count; i++) {
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, &map->hosts[i].id);
        if (machines.first[i] != machines.first[first] || map->hosts[i].is_leaving)
            continue;
        if (host && host_is_there(host))
            return;
        host_set_add(&lost, i);
    }
    for (const struct remedy_host *host = remedy->hosts; host < remedy->hosts + remedy->host_count; host++) {
        const int position = map_host_index(map, &host->id);
        if (position < 0 || !host_set_has(&lost, (unsigned)position))
            return;
    }
    host_machine(&map->hosts[first], advice->machine);
    for (unsigned i = 0; i < map->host_count; i++)
        if (strcmp(map->hosts[i].id.text, advice->machine) == 0) /* `replace` would take it for that one host. */
            advice->machine[0] = 0;
    advice->can_spare_machine = advice->command.verb == VERB_HOST_REMOVE;
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (map_pool_is_chosen(pool, NULL))
            advice->can_spare_machine &= domains_can_be_tolerated(map, DOMAIN_MACHINE, pool, pool->pool.code, &lost);
}

/* Complete an advice that has only its remedy. */
static void complete(const struct situation *situation, struct advice *advice)
{
    struct remedy *remedy = &advice->remedy;
    if (remedy->needs_rescue)
        remedy_add(remedy, &situation->rescue);
    sort_hosts(remedy);
    advice->old_directories = emptied_hosts(situation, remedy);
    advice->continues_rescue = remedy->needs_rescue && shards_have_unfinished_rescue(&situation->view->shards);
    advice->command = command_of(situation, remedy);
    if (remedy->step == REMEDY_REPLACE_HOSTS && !remedy->needs_rescue) {
        advice->is_automatic = is_left_to_rebuild(situation->view, remedy);
        name_dead_machine(situation->view, advice);
    }
    if (remedy->step == REMEDY_ACCEPT_DATA)
        advice->acceptance = acceptance_of(situation->view, remedy);
    if (remedy->step == REMEDY_REPLACE_LOST && !remedy->needs_rescue && situation->rescue.needs_rescue) {
        advice->keep_older = command_of(situation, &situation->rescue);
        advice->keep_older.on_lost = "older";
    }
}

static bool names(const struct remedy *remedy, const struct host_id *id)
{
    for (unsigned i = 0; i < remedy->host_count; i++)
        if (host_id_equal(&remedy->hosts[i].id, id))
            return true;
    return false;
}

/* Whether a write quorum serves, and each other member is empty and to be rebuilt, or is down and can join late. */
static bool can_rebuild_now(const struct cluster_view *view, const struct shard *shard, const struct remedy *rebuild)
{
    const struct config *config = &shard->current;
    struct voters up = {0};
    if (!shard->has_current || shard->has_pending)
        return false;
    for (unsigned i = 0; i < config->member_count; i++) {
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, &config->members[i].id);
        const enum member_state state = member_state(config, i, host);
        const bool is_expected = names(rebuild, &config->members[i].id) ? state == MEMBER_SILENT
                                                                        : state == MEMBER_UP || state == MEMBER_DOWN;
        if (!is_expected || (state != MEMBER_DOWN && !level_has(host->hello.level, FEATURE_JOINS_LATE)))
            return false;
        if (state == MEMBER_UP)
            voters_add(&up, i);
    }
    /* A member that is down may have the fragments that a lost value lacks. */
    return code_is_quorum(config->code, QUORUM_WRITE, up) && !shard_facts_of(view, shard, STANDING_DOWN).has_lost;
}

/* The part of `if_gone` that need not wait for the hosts that are down (docs/internals/protocol.md, "Joining late"). */
static struct remedy rebuild_meanwhile(const struct cluster_view *view, const struct remedy *if_gone)
{
    struct remedy rebuild = {.step = REMEDY_REPLACE_HOSTS};
    for (unsigned i = 0; if_gone->step == REMEDY_REPLACE_HOSTS && i < if_gone->host_count; i++)
        if (if_gone->hosts[i].successor == SUCCESSOR_ITSELF)
            rebuild.hosts[rebuild.host_count++] = if_gone->hosts[i];
    bool works = rebuild.host_count > 0 && !if_gone->needs_rescue;
    for (const struct shard *shard = view->shards.at; works && shard < view->shards.at + view->shards.count; shard++)
        works = can_rebuild_now(view, shard, &rebuild);
    return works ? rebuild : (struct remedy){.step = REMEDY_NONE};
}

/* Only the hosts that are down could tell such a cluster from one that has lost the disks of all others. */
static bool may_be_new(const struct cluster_view *view)
{
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (host_is_there(host) && (findings_of_host(view, host).state != MEMBER_SILENT || !host->status.is_unready ||
                                    host->status.has_lost_data))
            return false;
    return !shards_founded_map(&view->shards);
}

static bool needs_move(const struct cluster_view *view, enum remedy_step step)
{
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (host->new_address && (!host_is_there(host) || step == REMEDY_NONE))
            return true;
    return false;
}

void next_step_take(const struct cluster_view *view, const char *pool, struct next_step *next)
{
    struct situation situation = {.view = view, .pool = pool};
    for (unsigned i = 0; i < view->shards.count; i++)
        situation.is_pending |= view->shards.at[i].is_selected && view->shards.at[i].has_pending;
    situation.rescue = rescue_of_all(view, &situation.has_unrescuable);
    sort_hosts(&situation.rescue);
    *next = (struct next_step){.view = view};

    struct remedy first = choose(view, situation.is_pending, STANDING_DOWN);
    if (first.step == REMEDY_RESCUE && start_wanted_hosts(view).host_count > 0)
        first = start_wanted_hosts(view);
    continue_rescue(view, &first);
    if (needs_move(view, first.step)) {
        next->first.command.verb = VERB_HOST_MOVE;
        return;
    }

    /* With a map, resume only ends a pause. If hosts are full, they are what holds a change up. */
    const struct map *map = shards_founded_map(&view->shards);
    const struct remedy room = room_for_all(view);
    if (first.step == REMEDY_NONE ||
        (first.step == REMEDY_RESUME && map && !map->is_paused && room.step != REMEDY_NONE))
        first = room;
    if (first.step == REMEDY_NONE) {
        next->first.command = recoding_of(view);
        return;
    }
    next->first.remedy = first;
    complete(&situation, &next->first);
    if (first.step != REMEDY_START_HOSTS)
        return;

    struct remedy if_gone = choose(view, situation.is_pending, STANDING_GONE);
    continue_rescue(view, &if_gone);
    if (if_gone.step == REMEDY_START_HOSTS)
        return;
    next->if_gone.remedy = if_gone;
    complete(&situation, &next->if_gone);
    next->may_be_new =
        if_gone.step == REMEDY_START_OVER && next->if_gone.old_directories.host_count > 0 && may_be_new(view);
    next->meanwhile.remedy = rebuild_meanwhile(view, &if_gone);
    if (next->meanwhile.remedy.step != REMEDY_NONE)
        complete(&situation, &next->meanwhile);
}
