#include "reconfig/cli/next_step.h"

#include "client/health/balance.h"
#include "client/health/census.h"
#include "client/health/findings.h"
#include "client/health/health.h"
#include "client/health/summary.h"
#include "core/map_pools.h"
#include "core/text/escape.h"
#include "core/text/json.h"
#include "reconfig/cli/print/hinted.h"
#include "reconfig/cli/rescue_advice.h"
#include "reconfig/cli/tombstones.h"

#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- the facts of a shard */

static enum standing standing_of(enum member_state state, const struct host_asked *host, enum standing if_down)
{
    switch (state) {
    case MEMBER_UP:
        return STANDING_SERVES;
    case MEMBER_WAITING:
        return STANDING_STARTING;
    case MEMBER_SILENT:
        return STANDING_EMPTY;
    case MEMBER_FENCED:
        return host->status.is_old_copy ? STANDING_FENCED : STANDING_DAMAGED;
    case MEMBER_DENIED:
    case MEMBER_FOREIGN:
    case MEMBER_STALLED:
        return STANDING_DOWN; /* It runs, so it is not gone: a key, a cluster file or its disk is at fault. */
    case MEMBER_DOWN:
    case MEMBER_STRANGER:
        break;
    }
    return if_down;
}

/* The members of a new cluster serve only after they have recorded each other's incarnations. */
static struct config_facts config_facts_of(const struct cluster_view *view, const struct config *config,
                                           struct config_health health, enum standing if_down)
{
    struct config_facts facts = {.config = config, .corrupt = health.silent, .full = health.full};
    bool is_new_cluster = config->index == 0 && shard_is_genesis(config->shard);
    for (unsigned i = 0; i < config->member_count; i++) {
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, &config->members[i].id);
        facts.standings[i] = standing_of(member_state(config, i, host), host, if_down);
        is_new_cluster &= facts.standings[i] == STANDING_EMPTY && !host->status.has_lost_data;
    }
    for (unsigned i = 0; is_new_cluster && i < config->member_count; i++)
        facts.standings[i] = STANDING_STARTING;
    return facts;
}

static bool has_restored_survivor(const struct cluster_view *view, const struct config_facts *facts)
{
    for (unsigned i = 0; facts->config && i < facts->config->member_count; i++)
        if (voters_has(remedy_survivors(facts), i) &&
            host_is_restored(hosts_find(view->hosts, view->host_count, &facts->config->members[i].id), facts->config))
            return true;
    return false;
}

/* No member links to that successor before it is finalized, so only its workers show that it exists. */
static bool is_successor_stuck(const struct cluster_view *view, const struct config *pending)
{
    struct config successor = *pending;
    successor.index++;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (status_transfer_into(&host->status, &successor) == REPORTED_STUCK)
            return true;
    return false;
}

struct shard_facts shard_facts_of(const struct cluster_view *view, const struct shard *shard, enum standing if_down)
{
    const struct shard_health health = shard_health(shard, view->hosts, view->host_count, NULL, 0);
    struct shard_facts facts = {.current = config_facts_of(view, &shard->current, health.current, if_down),
                                .has_lost = health.has_lost_values};
    if (shard->has_pending)
        facts.pending = config_facts_of(view, &shard->pending, health.pending, if_down);
    if (health.change == CHANGE_MOVING)
        facts.transfer = TRANSFER_FACT_MOVING;
    else if (health.change == CHANGE_STUCK)
        facts.transfer = TRANSFER_FACT_STUCK;
    facts.is_successor_stuck = shard->has_pending && is_successor_stuck(view, &shard->pending);
    facts.is_restored = has_restored_survivor(view, &facts.current) || has_restored_survivor(view, &facts.pending);
    return facts;
}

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

/* Before a step gives up values, use the data that hosts have and do not serve. */
static struct remedy remedy_with_all_data(const struct cluster_view *view, const struct shard *shard,
                                          const struct shard_facts *facts, enum standing if_down)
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
    struct remedy revive = {.step = REMEDY_ACCEPT_DATA};
    for (const struct host_asked *host = view->hosts; gives_up_all && host < view->hosts + view->host_count; host++)
        if (host_keeps_data(host, &shard->current) &&
            !(shard->has_pending && config_member_index(&shard->pending, &host->id) >= 0))
            add_to_accept(&revive, host);
    return revive.host_count > 0 ? revive : remedy;
}

static bool is_wanted(const struct config *wanted, const struct config *last, const struct host_id *id)
{
    const int position = config_member_index(wanted, id);
    const int before = config_member_index(last, id);
    return position >= 0 && (before < 0 || last->members[before].incarnation == 0 ||
                             wanted->members[position].incarnation == last->members[before].incarnation);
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
    if (health.health == HEALTH_STOPPED || health.change == CHANGE_BLOCKED)
        return remedy;
    unsigned count = 0;
    for (unsigned i = 0; i < remedy.host_count; i++)
        if (is_wanted(&wanted, shard->has_pending ? &shard->pending : &shard->current, &remedy.hosts[i].id))
            remedy.hosts[count++] = remedy.hosts[i];
    remedy.host_count = count;
    if (count == 0)
        remedy.step = map->is_paused || health.change == CHANGE_PAUSED ? REMEDY_RESUME : REMEDY_WAIT_FOR_TRANSFER;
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
    for (unsigned i = 0; i < view->shards.count; i++) {
        struct shard guess;
        const struct shard *shard = judged_shard(view, i, &guess);
        if (!shard)
            continue;
        const struct shard_facts facts = shard_facts_of(view, shard, if_down);
        const struct remedy remedy =
            leave_to_rebalancer(view, shard, remedy_with_all_data(view, shard, &facts, if_down));
        if (rank_of(view, &remedy, is_pending) > rank_of(view, &chosen, is_pending))
            chosen = remedy;
        else if (remedy.step == chosen.step && remedy.needs_rescue == chosen.needs_rescue)
            remedy_add(&chosen, &remedy);
    }
    return chosen;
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

void next_step_take(const struct cluster_view *view, const char *pool, struct next_step *next)
{
    *next = (struct next_step){.view = view, .pool = pool};
    for (unsigned i = 0; i < view->shards.count; i++)
        next->is_pending |= view->shards.at[i].is_selected && view->shards.at[i].has_pending;
    next->remedy = choose(view, next->is_pending, STANDING_DOWN);
    continue_rescue(view, &next->remedy);
    if (next->remedy.step == REMEDY_START_HOSTS) {
        next->if_gone = choose(view, next->is_pending, STANDING_GONE);
        continue_rescue(view, &next->if_gone);
    }
    if (next->if_gone.step == REMEDY_START_HOSTS)
        next->if_gone = (struct remedy){.step = REMEDY_NONE};
    next->rescue = rescue_of_all(view, &next->has_unrescuable);
    if (next->remedy.needs_rescue)
        remedy_add(&next->remedy, &next->rescue);
    if (next->if_gone.needs_rescue)
        remedy_add(&next->if_gone, &next->rescue);
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        next->moves_hosts |= host->new_address && (!host_is_there(host) || next->remedy.step == REMEDY_NONE);
    /* With a map, resume only ends a pause. If hosts are full, they are what holds a change up. */
    const struct map *map = shards_founded_map(&view->shards);
    const struct remedy room = room_for_all(view);
    if (next->remedy.step == REMEDY_NONE ||
        (next->remedy.step == REMEDY_RESUME && map && !map->is_paused && room.step != REMEDY_NONE))
        next->remedy = room;
    sort_hosts(&next->remedy);
    sort_hosts(&next->if_gone);
    sort_hosts(&next->rescue);
}

bool view_has_limited_key(const struct cluster_view *view)
{
    const enum role role = hosts_role(view->hosts, view->host_count);
    return role != ROLE_OPEN && role < ROLE_ADMIN;
}

bool next_step_rebuilds(const struct next_step *next, const struct host_id *id)
{
    const struct remedy *remedy = &next->remedy;
    return !next->pool && !next->moves_hosts && remedy->step == REMEDY_REPLACE_HOSTS && remedy->host_count == 1 &&
           host_id_equal(&remedy->hosts[0].id, id);
}

/* ---------------------------------------------------------------- commands */

static bool has_command(const struct next_step *next, const struct remedy *remedy)
{
    return remedy->needs_rescue || remedy->step == REMEDY_REPLACE_HOSTS || remedy->step == REMEDY_RESUME ||
           (remedy->step == REMEDY_REPLACE_LOST && next->is_pending);
}

/* Whether the other hosts of the map can take the slots of all hosts that are to be replaced by new ones. */
static bool is_removal(const struct next_step *next, const struct remedy *remedy)
{
    const struct map *map = shards_founded_map(&next->view->shards);
    struct host_set lost = {0};
    if (!map || remedy->step != REMEDY_REPLACE_HOSTS)
        return false;
    for (const struct remedy_host *host = remedy->hosts; host < remedy->hosts + remedy->host_count; host++) {
        const int position = map_host_index(map, &host->id);
        if (host->successor != SUCCESSOR_OTHER || position < 0)
            return false;
        host_set_add(&lost, (unsigned)position);
    }
    return map_can_spare(map, &lost, next->view);
}

/* For other steps than a rescue, it has only the step itself. */
static struct rescue_advice advice_of(const struct next_step *next, const struct remedy *remedy)
{
    struct rescue_advice advice = {.remedy = *remedy};
    if (remedy->needs_rescue)
        rescue_advice_make(next->view, remedy, next->pool, &advice);
    return advice;
}

/* Ids of hosts and names of pools need no quotes. With a map, hosts are replaced in all pools. */
static void print_command(FILE *to, const struct next_step *next, const struct remedy *remedy)
{
    const bool is_change = remedy->step == REMEDY_REPLACE_HOSTS;
    const bool removes = is_removal(next, remedy);
    if (remedy->needs_rescue) {
        const struct rescue_advice advice = advice_of(next, remedy);
        rescue_advice_print(to, &advice);
        return;
    }
    fputs(removes ? "areg-reconfig host remove" : is_change ? "areg-reconfig apply" : "areg-reconfig resume", to);
    for (const struct remedy_host *host = remedy->hosts; is_change && host < remedy->hosts + remedy->host_count; host++)
        if (removes)
            fprintf(to, " %s", host->id.text);
        else
            fprintf(to, " replace %s %s", host->id.text,
                    host->successor == SUCCESSOR_OTHER ? "NEW@ADDRESS" : host->id.text);
    if (next->pool && !(is_change && shards_founded_map(&next->view->shards)))
        fprintf(to, " --pool %s", next->pool);
}

/* A member that is down, and is no seed, may have moved, too. */
static bool may_have_moved(const struct host_asked *host)
{
    return host->new_address || (host->membership_count > 0 && !host->is_up);
}

static void print_move_command(FILE *to, const struct cluster_view *view)
{
    fputs("areg-reconfig host move", to);
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (may_have_moved(host))
            fprintf(to, " %s@%s", host->id.text,
                    escape_shell_word(host->new_address ? host->new_address : "ADDRESS").text);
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

static void print_recode_command(FILE *to, const struct cluster_view *view, const struct shard *shard)
{
    enum { TOLERANT_COUNT_MIN = 3 };
    const struct map *map = shards_founded_map(&view->shards);
    const unsigned n = shard->current.code.n > TOLERANT_COUNT_MIN ? shard->current.code.n : TOLERANT_COUNT_MIN;
    const struct code like = code_like(shard->current.code, n);
    char code[CODE_TEXT_BYTES];
    code_print(code_tolerance(like) > 0 ? like : code_plain(n, 1), code);
    if (!map) {
        fprintf(to, "areg-reconfig apply --pool %s recode %s", shard->pool->name, code);
        for (unsigned i = shard->current.code.n; i < n; i++)
            fputs(" add NEW@ADDRESS", to);
    } else if (map_pool_host_count(map, map_pool_of_shard(map, MAP_SHARD)) < n) {
        fputs("areg-reconfig host add NEW@ADDRESS", to);
    } else {
        fprintf(to, "areg-reconfig pool set %s --code %s%s", shard->pool->name, code,
                map_pool_host_count(map, map_pool_of_shard(map, shard->shard)) < n ? " --on all" : "");
    }
}

/* ---------------------------------------------------------------- text */

static unsigned count_with(const struct remedy *remedy, enum successor successor)
{
    unsigned count = 0;
    for (unsigned i = 0; i < remedy->host_count; i++)
        count += remedy->hosts[i].successor == successor;
    return count;
}

static void print_hosts(FILE *to, const char *before, const struct remedy *remedy, const char *after)
{
    fputs(before, to);
    for (unsigned i = 0; i < remedy->host_count; i++)
        fprintf(to, " %s", remedy->hosts[i].id.text);
    fputs(after, to);
}

/* The command, after what the admin must do on the hosts. */
static void print_preparation_and_command(FILE *to, const struct next_step *next, const struct remedy *remedy)
{
    const struct rescue_advice advice = advice_of(next, remedy);
    const struct remedy *left = &advice.remedy;
    const unsigned new_count = is_removal(next, remedy) ? 0 : count_with(left, SUCCESSOR_OTHER);
    for (const struct remedy_host *host = left->hosts; host < left->hosts + left->host_count; host++)
        if (host->successor == SUCCESSOR_EMPTIED)
            fprintf(to, "stop %s, move its data directory aside, start it, ", host->id.text);
    if (new_count == 1)
        fputs("start a new host, ", to);
    else if (new_count > 1)
        fprintf(to, "start %u new hosts, ", new_count);
    fputs(new_count + count_with(left, SUCCESSOR_EMPTIED) > 0 ? "and run: " : "run: ", to);
    print_command(to, next, remedy);
    fputc('\n', to);
}

bool find_stuck_intent(const struct cluster_view *view, char text[STUCK_TEXT_BYTES])
{
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (status_copy_text(&host->status.stuck_intent, text, STUCK_TEXT_BYTES))
            return true;
    return false;
}

/* The shard of a lost piece; NULL: there is none. */
static const struct shard *find_lost_object(const struct cluster_view *view)
{
    struct census census;
    census_take(view, &census);
    for (unsigned i = 0; i < census.key_count; i++)
        if (census.keys[i].is_lost && census.keys[i].object.text)
            return shards_find(&view->shards, census.keys[i].shard);
    return NULL;
}

static void print_lost_remedy(FILE *to, const struct next_step *next, const struct remedy *remedy)
{
    if (remedy->needs_rescue) {
        fputs("to list the lost registers, ", to);
        print_preparation_and_command(to, next, remedy);
        fputs("  to give them up, add --on-lost older (their newest readable values), or --on-lost delete\n", to);
        return;
    }
    fputs("write the lost registers anew (areg put, areg import --keep-existing), or delete them (areg del)", to);
    char stuck[STUCK_TEXT_BYTES];
    fputs(find_stuck_intent(next->view, stuck) ? "; a locked one needs areg del --force" : "", to);
    if (next->is_pending) {
        fputs(", then run: ", to);
        print_command(to, next, remedy);
    }
    fputc('\n', to);
    if (shards_founded_map(&next->view->shards))
        fputs("  give these commands the pool of the register, with --pool\n", to);
    const struct shard *shard = find_lost_object(next->view);
    if (shard)
        fprintf(to,
                "  a lost piece of an object stays until it is collected; to do that at once: areg collect NAME --now "
                "--pool %s\n",
                shard->pool->name);
    if (!next->rescue.needs_rescue)
        return;
    fputs("  or, for their newest readable values: ", to);
    print_command(to, next, &next->rescue);
    fputs(" --on-lost older\n", to);
}

/* That command would also end a hold, and delete the pieces that a recovery may still need. */
static void print_collection(FILE *to, const struct cluster_view *view)
{
    const struct shards *shards = &view->shards;
    for (const struct shard *first = shards->at; first < shards->at + shards->count; first++)
        if (first->pool->kind == POOL_OBJECTS && first->shard == first->pool->shard_first &&
            !pool_summarize(view, first).garbage.is_held)
            fprintf(to, "  deleted objects free their space after an hour, or by: areg collect --now --pool %s\n",
                    first->pool->name);
}

static void print_accept(FILE *to, const struct cluster_view *view, const struct remedy *remedy)
{
    bool mends_all = true;
    bool revives = false;
    for (unsigned i = 0; i < remedy->host_count; i++) {
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, &remedy->hosts[i].id);
        mends_all &= host->status.can_mend;
        revives |= !host->status.is_fenced;
    }
    if (mends_all)
        print_hosts(to, "mend the records of", remedy,
                    ": on each, stop aregd, run aregd --accept-data DIR, and start it; this keeps all data\n");
    else if (revives)
        print_hosts(to, "go back to the data that is kept on", remedy,
                    ": stop all hosts, run aregd --accept-data DIR on each restored host, and start only those\n"
                    "  later writes and changes are undone; status shows the next step\n");
    else
        print_hosts(to, "the old copies on", remedy,
                    " may have the missing data: on each, stop aregd, run aregd --accept-data DIR, and start it\n"
                    "  reads may then return older values; status shows the next step\n");
}

static void print_start_over(FILE *to, const struct next_step *next)
{
    struct remedy rescue = next->rescue;
    rescue.needs_rescue = rescue.needs_force = true;
    fputs("some shards cannot be rescued: ", to);
    if (!shards_founded_map(&next->view->shards)) {
        fputs("start a new cluster, and import your backups\n"
              "  first save each pool that still works: areg export --pool NAME -o FILE\n",
              to);
        return;
    }
    fputs("to give up their keys, run: ", to);
    print_command(to, next, &rescue);
    fputs(" --on-lost delete\n", to);
}

/* The hosts that run empty, if the step may give up data that their old directories have. */
static struct remedy emptied_hosts(const struct next_step *next, const struct remedy *remedy)
{
    const bool gives_up = remedy->step == REMEDY_START_OVER ||
                          (remedy->step == REMEDY_RESCUE && (remedy->needs_force || next->has_unrescuable) &&
                           !shards_have_unfinished_rescue(&next->view->shards));
    struct remedy emptied = {0};
    for (unsigned i = 0; gives_up && i < next->rescue.host_count; i++)
        if (next->rescue.hosts[i].successor == SUCCESSOR_ITSELF)
            emptied.hosts[emptied.host_count++] = next->rescue.hosts[i];
    return emptied;
}

static void print_remedy(FILE *to, const struct next_step *next, const struct remedy *remedy)
{
    const struct remedy emptied = emptied_hosts(next, remedy);
    if (emptied.host_count > 0)
        print_hosts(to, "restart", &emptied,
                    " with the old data directories (a volume may not be mounted); this keeps their data\n"
                    "  if that is impossible: ");
    switch (remedy->step) {
    case REMEDY_NONE:
        break;
    case REMEDY_WAIT_FOR_TRANSFER:
        fputs("wait while the hosts move registers; to watch them: areg-reconfig progress\n", to);
        break;
    case REMEDY_REPLACE_LOST:
        print_lost_remedy(to, next, remedy);
        break;
    case REMEDY_REPLACE_HOSTS:
    case REMEDY_RESUME:
    case REMEDY_RESCUE:
        print_preparation_and_command(to, next, remedy);
        if (remedy->needs_rescue && shards_have_unfinished_rescue(&next->view->shards))
            fputs("  this completes the rescue that has begun; if its command still runs, wait for that instead\n", to);
        if (remedy->loses_values)
            fputs("  in some shards, too few members survive to decode any value; first try to bring back another "
                  "member\n",
                  to);
        else if (remedy->needs_force)
            fputs("  this keeps the newest values that are left; acknowledged writes may be missing\n", to);
        if (remedy->may_hide_lost)
            fputs("  if it lists lost registers, repeat it with --on-lost older, or --on-lost delete\n", to);
        break;
    case REMEDY_MAKE_ROOM:
        print_hosts(to, "make room on", remedy,
                    view_has_tombstone_pile(next->view) ? ": drop tombstones (see above)" : ": delete values");
        fputs(", free disk space, or raise storage.quota\n", to);
        print_collection(to, next->view);
        if (shards_founded_map(&next->view->shards))
            fputs("  or start a new host, and run: areg-reconfig host add NEW@ADDRESS\n", to);
        break;
    case REMEDY_START_OVER:
        print_start_over(to, next);
        break;
    case REMEDY_ACCEPT_DATA:
        print_accept(to, next->view, remedy);
        break;
    case REMEDY_WAIT_FOR_HOSTS:
        print_hosts(to, "wait for", remedy, " to start; if that takes long, check that the hosts reach each other\n");
        break;
    case REMEDY_START_HOSTS:
        print_hosts(to, "bring back", remedy, "\n");
        if (remedy->meets_restored)
            fputs("  other members were restored: start a host only with its accepted copy, or empty\n", to);
        break;
    }
}

static void print_move(FILE *to, const struct cluster_view *view)
{
    fputs("next: some hosts run at a new address; run: ", to);
    print_move_command(to, view);
    fputc('\n', to);
    if (view->shards.unknown_count > 0)
        fputs("  every host needs these addresses in the setting moved; first restart those that lack them\n", to);
}

void next_step_print(FILE *to, const struct next_step *next)
{
    if (next->moves_hosts) {
        print_move(to, next->view);
        return;
    }
    const struct shard *intolerant = next->remedy.step == REMEDY_NONE ? find_intolerant(next->view) : NULL;
    if (intolerant) {
        fprintf(to, "next: the code of pool %s tolerates no failure; run: ", intolerant->pool->name);
        print_recode_command(to, next->view, intolerant);
        fputc('\n', to);
    }
    if (next->remedy.step == REMEDY_NONE)
        return;
    fputs("next: ", to);
    print_remedy(to, next, &next->remedy);
    if (next->if_gone.step == REMEDY_NONE)
        return;
    fputs("  if that is impossible: ", to);
    print_remedy(to, next, &next->if_gone);
}

/* The step decides about --pool itself. */
static struct hint_flags hint_of(const struct call *call)
{
    struct hint_flags hint = call && call->hint ? *call->hint : (struct hint_flags){0};
    hint.values[HINT_POOL] = NULL;
    return hint;
}

bool next_step_show(const struct call *call, const struct next_step *next)
{
    struct hint_flags hint = hint_of(call);
    const struct call completing = {.hint = &hint};
    struct hinted hinted;
    next_step_print(hinted_open(&hinted, &completing, stdout), next);
    return hinted_close(&hinted);
}

/* ---------------------------------------------------------------- JSON */

/* A NULL `successor` stands for any. */
static void print_hosts_json(FILE *to, const char *name, const struct remedy *remedy, const enum successor *successor)
{
    fprintf(to, ",\"%s\":[", name);
    for (unsigned i = 0, count = 0; i < remedy->host_count; i++)
        if (!successor || remedy->hosts[i].successor == *successor)
            fprintf(to, "%s\"%s\"", count++ ? "," : "", remedy->hosts[i].id.text);
    fputc(']', to);
}

/* The members "command" and "needs_admin". The command has the seeds and settings of `next->call`. */
static void print_command_json(FILE *to, const struct next_step *next, const struct remedy *remedy)
{
    char *text = NULL;
    size_t bytes;
    FILE *stream = open_memstream(&text, &bytes);
    if (stream && next->moves_hosts)
        print_move_command(stream, next->view);
    else if (stream && remedy->step == REMEDY_NONE)
        print_recode_command(stream, next->view, find_intolerant(next->view));
    else if (stream)
        print_command(stream, next, remedy);
    struct hint_flags hint = hint_of(next->call);
    char *command = stream && fclose(stream) == 0 ? call_complete(&(struct call){.hint = &hint}, text) : NULL;
    fputs(command ? "," : "", to);
    if (command)
        json_print_member(to, "command", command, strlen(command));
    fputs(view_has_limited_key(next->view) ? ",\"needs_admin\":true" : "", to);
    free(command);
    free(text);
}

/* Without the closing brace. */
static void begin_remedy_json(FILE *to, const struct next_step *next, const struct remedy *remedy)
{
    static const enum successor emptied = SUCCESSOR_EMPTIED;
    static const char *const names[] = {
        [REMEDY_WAIT_FOR_TRANSFER] = "wait",
        [REMEDY_REPLACE_LOST] = "replace_lost",
        [REMEDY_REPLACE_HOSTS] = "replace_hosts",
        [REMEDY_RESUME] = "resume",
        [REMEDY_MAKE_ROOM] = "make_room",
        [REMEDY_START_OVER] = "start_over",
        [REMEDY_RESCUE] = "rescue",
        [REMEDY_ACCEPT_DATA] = "accept_data",
        [REMEDY_WAIT_FOR_HOSTS] = "wait",
        [REMEDY_START_HOSTS] = "start_hosts",
    };
    fprintf(to, "{\"step\":\"%s\"", names[remedy->step]);
    print_hosts_json(to, "hosts", remedy, NULL);
    const struct remedy first = emptied_hosts(next, remedy);
    if (first.host_count > 0)
        print_hosts_json(to, "old_directories_first", &first, NULL);
    if (!has_command(next, remedy))
        return;
    const struct rescue_advice advice = advice_of(next, remedy);
    print_hosts_json(to, "empty_first", &advice.remedy, &emptied);
    print_command_json(to, next, remedy);
}

static void print_move_json(FILE *to, const struct next_step *next)
{
    const struct cluster_view *view = next->view;
    fputs("{\"step\":\"move_hosts\",\"hosts\":[", to);
    for (unsigned i = 0, count = 0; i < view->host_count; i++)
        if (may_have_moved(&view->hosts[i]))
            fprintf(to, "%s\"%s\"", count++ ? "," : "", view->hosts[i].id.text);
    fputs("],\"empty_first\":[]", to);
    print_command_json(to, next, &next->remedy);
    fputc('}', to);
}

void next_step_print_json(FILE *to, const struct next_step *next)
{
    fputs("\"next\":", to);
    if (next->moves_hosts) {
        print_move_json(to, next);
        return;
    }
    const struct shard *intolerant = next->remedy.step == REMEDY_NONE ? find_intolerant(next->view) : NULL;
    if (intolerant) {
        fputs("{\"step\":\"recode\",\"hosts\":[],\"empty_first\":[]", to);
        print_command_json(to, next, &next->remedy);
        fputc('}', to);
        return;
    }
    if (next->remedy.step == REMEDY_NONE) {
        fputs("null", to);
        return;
    }
    begin_remedy_json(to, next, &next->remedy);
    if (next->if_gone.step != REMEDY_NONE) {
        fputs(",\"if_gone\":", to);
        begin_remedy_json(to, next, &next->if_gone);
        fputc('}', to);
    }
    fputc('}', to);
}
