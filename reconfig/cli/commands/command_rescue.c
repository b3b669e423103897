/* areg-reconfig rescue: change shards that have lost more members than their code tolerates, or were restored. */
#include "client/health/findings.h"
#include "core/minmax.h"
#include "core/os/clock.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "reconfig/cli/checks.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/holds.h"
#include "reconfig/cli/moves.h"
#include "reconfig/cli/outlook.h"
#include "reconfig/cli/print/map_print.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/cli/rescue_map.h"
#include "reconfig/cli/signals.h"
#include "reconfig/cli/triage.h"
#include "reconfig/cli/verdict.h"
#include "reconfig/cli/watch.h"
#include "reconfig/cli/workers.h"
#include "reconfig/plan/rescue_plan.h"
#include "reconfig/run/shard_facts.h"

#include <stdlib.h>
#include <string.h>

/* A rescue expects to find no quorum. This is time enough for the seeds to name the latest configurations. */
#define LOOK_NS UINT64_C(1500000000)
/* Before a shard is created anew, also the slowest host that counts as running must have had its say. */
#define LAST_LOOK_NS UINT64_C(5000000000)

#define NO_HOLDS                                                                                                       \
    "the map's shard has not put the collection of objects on hold; to complete the rescue, repeat the command"

/* One run of the command. */
struct rescuer {
    struct admin *admin;
    struct change change;
    struct cluster_view view;
    struct triage triage;
    struct rescue_map map;
    struct proposal proposal;
    bool is_unchecked;    /* the proposal must be checked again */
    struct runs finishes; /* complete the changes that are pending or half proposed */
    struct runs changes;
    struct pace pace;
    struct lost_keys deleted;
    bool has_warned_of_force;
    bool lacks_holds; /* so it has stopped */
};

/* ---------------------------------------------------------------- looking and planning */

static enum exit_code ask_hosts(struct rescuer *rescuer)
{
    const enum exit_code code =
        admin_fail(rescuer->admin, view_ask(rescuer->admin->inquiry, VIEW_MEMBERS, &rescuer->view));
    if (!code)
        hosts_take_facts(rescuer->view.hosts, rescuer->view.host_count);
    return code;
}

/* Whether a shard may be created anew. That would retire a configuration that the look has missed. */
static bool may_recreate(const struct rescuer *rescuer)
{
    const struct shards *shards = &rescuer->view.shards;
    const struct shard *own = shards_find(shards, MAP_SHARD);
    return rescuer->triage.may_force && own &&
           (!own->has_current || (rescuer->triage.on_lost == ON_LOST_DELETE && shards->unknown_count > 0));
}

static enum exit_code look_once(struct rescuer *rescuer)
{
    struct admin *admin = rescuer->admin;
    struct shards *shards = &rescuer->view.shards;
    view_drop(&rescuer->view);
    rescuer->view = (struct cluster_view){0};
    enum exit_code code =
        admin_fail(admin, shards_look(admin->inquiry, u64_min(LOOK_NS, admin->inquiry->timeout_ns), shards));
    if (!code && shards_find(shards, MAP_SHARD))
        shards_find(shards, MAP_SHARD)->is_selected = true;
    if (!code)
        code = shards_check_access(admin, shards);
    return code ? code : ask_hosts(rescuer);
}

/* It grows whenever a look finds a later configuration. */
static uint64_t knowledge_of(const struct shards *shards)
{
    uint64_t sum = 0;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        sum += shard->has_current ? UINT64_C(2) * shard->current.index + 1 + shard->has_pending : 0;
    return sum;
}

/* The seed's copy of the map may be old. And hosts that have answered after a look may have missed it. */
static enum exit_code look(struct rescuer *rescuer)
{
    struct admin *admin = rescuer->admin;
    struct shards *shards = &rescuer->view.shards;
    enum exit_code code = admin_open(admin);
    for (bool is_due = !code; is_due; is_due = !code && view_take_newer_map(admin->inquiry, &rescuer->view))
        code = look_once(rescuer);
    while (!code && may_recreate(rescuer)) {
        const uint64_t known = knowledge_of(shards);
        code = admin_fail(admin, shards_look_again(admin->inquiry, LAST_LOOK_NS, shards));
        if (code || knowledge_of(shards) <= known)
            break;
        code = look_once(rescuer);
    }
    for (unsigned i = 0; i < shards->count && !code; i++)
        if (!shard_guess(&shards->at[i], shards->map))
            code = admin_fail(admin, AREG_ENOMEM); /* Without a map, a look finds at least c0. */
    return code ? code : hosts_check_admin(admin, rescuer->view.hosts, rescuer->view.host_count);
}

static bool has_waiting_host(const struct cluster_view *view)
{
    for (unsigned i = 0; i < view->host_count; i++)
        if (view->hosts[i].status.is_waiting)
            return true;
    return false;
}

/* A host that waits for other members stores no new keys, and shows none, until the rescue has released it. */
static enum exit_code check_proposal(struct rescuer *rescuer, const char *consequence)
{
    struct problems problems;
    const enum exit_code code = proposal_check(rescuer->admin, &rescuer->view.shards, &rescuer->proposal, &problems);
    rescuer->is_unchecked = problems.lacks_key && rescuer->finishes.count == 0 && has_waiting_host(&rescuer->view);
    if (code || rescuer->is_unchecked)
        return code;
    if (problems.lacks_key)
        call_warn(rescuer->admin->call, "without a majority, allow add cannot work: list the key in each survivor's "
                                        "allow file (allow add --file FILE), and send SIGHUP");
    return problems_fail(rescuer->admin, &problems, consequence);
}

/* Plan against the last configuration, with the addresses of the setting `moved`. */
static enum change_verdict plan_shard(const struct rescuer *rescuer, const struct shard *shard, struct plan *plan,
                                      char why[CHANGE_WHY_BYTES])
{
    const struct shard_facts facts = shard_facts_of(&rescuer->view, shard, STANDING_GONE);
    struct config_facts last = shard->has_pending ? facts.pending : facts.current;
    const struct config *base = last.config;
    const bool has_named = rescuer->triage.treatments[shard - rescuer->view.shards.at].has_named;
    if (has_named && rescuer->map.draft)
        return rescue_map_plan(&rescuer->map, base, plan);
    struct config moved = *base;
    moves_apply(rescuer->admin, &moved);
    last.config = &moved;
    struct change change = rescuer->change;
    change.has_code &= has_named;
    const enum change_verdict verdict = rescue_plan(&change, &last, rescuer->admin->inquiry->cluster, plan, why);
    plan->base = *base;
    return verdict;
}

/* Plan the chosen shards. `consequence` ends the message of a failure. */
static enum exit_code plan(struct rescuer *rescuer, const char *consequence)
{
    const struct shards *shards = &rescuer->view.shards;
    struct proposal *proposal = &rescuer->proposal;
    proposal_fini(proposal);
    *proposal = (struct proposal){.is_rescue = true,
                                  .is_forced = rescuer->triage.may_force,
                                  .plans = calloc(shards->count, sizeof *proposal->plans)};
    if (!proposal->plans)
        return admin_fail(rescuer->admin, AREG_ENOMEM);
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        const struct treatment *treatment = &rescuer->triage.treatments[shard - rescuer->view.shards.at];
        if (!treatment->is_chosen)
            continue;
        char why[CHANGE_WHY_BYTES];
        const enum change_verdict verdict = plan_shard(rescuer, shard, &proposal->plans[proposal->plan_count], why);
        if (verdict == CHANGE_REFUSED)
            return call_fail(rescuer->admin->call, EXIT_CODE_REFUSED, "%s: %s; %s%s", shard_name(shard).text, why,
                             consequence,
                             rescuer->admin->inquiry->cluster->pool_count > 1 && !rescuer->admin->inquiry->pool
                                 ? "; with --pool, each pool can have its own words"
                                 : "");
        proposal->plan_count += verdict == CHANGE_POSSIBLE || treatment->must_renew;
    }
    if (proposal->plan_count == 0)
        return EXIT_CODE_OK;
    plan_id_print(proposal->plans, proposal->plan_count, proposal->id);
    return check_proposal(rescuer, consequence);
}

/* ---------------------------------------------------------------- warnings */

/* It follows the triage, so that an admin who adds --force for the code has seen what else that allows. */
static enum exit_code check_code(const struct rescuer *rescuer)
{
    char code[CODE_TEXT_BYTES];
    if (!rescuer->change.has_code || code_tolerance(rescuer->change.code) > 0)
        return EXIT_CODE_OK;
    code_print(rescuer->change.code, code);
    if (!rescuer->triage.may_force)
        return call_fail(rescuer->admin->call, EXIT_CODE_REFUSED,
                         "%s tolerates no failure: leave out --code, and give the lost hosts successors "
                         "(OLD=NEW@ADDRESS), or add --force; nothing was changed",
                         code);
    call_warn(rescuer->admin->call, "warning: %s tolerates no failure; afterwards, see: areg-reconfig status", code);
    return EXIT_CODE_OK;
}

static void warn_of_force(struct rescuer *rescuer)
{
    const struct call *call = rescuer->admin->call;
    if (rescuer->has_warned_of_force)
        return;
    rescuer->has_warned_of_force = true;
    call_warn(call, "warning: with --force, acknowledged writes may be missing, and tokens of locks and queues may "
                    "repeat; restart all clients afterwards");
    if (rescuer->admin->inquiry->port->is_secure)
        call_warn(call, "warning: removed keys may be valid again; check: areg-reconfig allow list");
    if (rescuer->change.host_count > 0)
        call_warn(call, "warning: start the named hosts with their old data directories only if status advises it");
}

static void warn(struct rescuer *rescuer)
{
    for (unsigned i = 0; i < rescuer->view.shards.count; i++)
        if (rescuer->triage.treatments[i].is_chosen && rescuer->triage.treatments[i].uses_force)
            warn_of_force(rescuer);
    if (rescuer->triage.recreated_count > 0)
        warn_of_force(rescuer);
    if (rescuer->triage.on_lost != ON_LOST_KEEP)
        call_warn(rescuer->admin->call,
                  "warning: lost registers %s; this can break a lock, a log or a queue that uses one of them",
                  rescuer->triage.on_lost == ON_LOST_DELETE ? "are deleted" : "return to older values");
}

static void warn_if_forced(struct rescuer *rescuer, const struct runs *runs)
{
    for (unsigned i = 0; i < runs->count; i++)
        if (runs->at[i].is_forced)
            warn_of_force(rescuer);
}

/* ---------------------------------------------------------------- running */

/* The map's shard goes first: without it, no other command can change anything. */
static void add_run(const struct rescuer *rescuer, struct runs *runs, struct shard *shard, const struct plan *plan)
{
    runs_add(runs, shard, plan);
    struct run added = runs->at[runs->count - 1];
    const unsigned place = shard->shard == MAP_SHARD ? 0 : runs->count - 1;
    added.rescue = &rescuer->triage.treatments[shard - rescuer->view.shards.at].rescue;
    memmove(&runs->at[place + 1], &runs->at[place], (runs->count - 1 - place) * sizeof added);
    runs->at[place] = added;
}

/* The limit of the workers that have one, which may stem from `throttle`. False: no transfer has begun. */
static bool find_pending_rate(const struct rescuer *rescuer, uint64_t *bytes_per_s)
{
    const struct shards *shards = &rescuer->view.shards;
    bool has_begun = false;
    *bytes_per_s = 0;
    for (unsigned i = 0; i < shards->count && *bytes_per_s == 0; i++) {
        struct workers workers;
        if (!rescuer->triage.treatments[i].is_chosen || !shards->at[i].has_pending ||
            workers_ask(rescuer->admin, &shards->at[i], &workers) != AREG_OK)
            continue;
        has_begun |= workers.sum.parts_given != 0;
        for (unsigned j = 0; j < workers.count; j++)
            *bytes_per_s = u64_max(*bytes_per_s, workers.hosts[j].transfer.bytes_per_s);
    }
    return has_begun || *bytes_per_s > 0;
}

/* One limit holds for all shards, also for those that an earlier run has not begun. */
static uint64_t choose_rate(const struct rescuer *rescuer)
{
    uint64_t bytes_per_s;
    char text[UNITS_TEXT_BYTES];
    if (rescuer->pace.sets_rate)
        return rescuer->pace.bytes_per_s;
    if (!find_pending_rate(rescuer, &bytes_per_s))
        bytes_per_s = rescuer->view.shards.map->bytes_per_s;
    if (bytes_per_s > 0)
        call_say(rescuer->admin->call,
                 "each host transfers at most %s/s, as before; to lift that: areg-reconfig throttle none",
                 units_print_bytes(bytes_per_s, text));
    return bytes_per_s;
}

/* A run can only set a limit. */
static void end_pause_and_limit(const struct rescuer *rescuer, const struct shard *shard)
{
    struct workers workers;
    const struct shard_health health = shard_health(shard, rescuer->view.hosts, rescuer->view.host_count, NULL, 0);
    if (!shard->has_pending || (health.change != CHANGE_PAUSED && !rescuer->pace.sets_rate))
        return;
    const enum areg_error error = workers_set_pace(rescuer->admin, shard, &rescuer->pace, &workers);
    (void)error; /* Workers that stay paused end the run with their own message. */
}

static void set_on_lost(struct rescuer *rescuer, enum on_lost on_lost)
{
    for (unsigned i = 0; i < rescuer->view.shards.count; i++)
        rescuer->triage.treatments[i].rescue.on_lost = on_lost;
}

static void list_deleted(struct rescuer *rescuer, const struct runs *runs)
{
    struct lost_keys *all = &rescuer->deleted;
    const size_t first = all->count;
    watch_ask_for_lost(runs, all);
    const struct lost_keys added = {.count = all->count - first, .at = all->count > first ? &all->at[first] : NULL};
    if (!rescuer->admin->call->flags.json)
        lost_keys_print(stdout, &added, "deleting", rescuer->view.shards.map);
    fflush(stdout);
}

/* No host stores the successor of a pending configuration without a quorum, so only its plan can continue it. */
static struct run repetition_of(const struct run *run)
{
    return (struct run){.shard = run->shard,
                        .plan = run->progress.target.index > run->shard->pending.index ? run->plan : NULL,
                        .rescue = run->rescue,
                        .before = run->before,
                        .is_decided = true};
}

/* Workers list only the lost registers that they keep. So these are found first, and deleted by a second run. */
static void carry_out_together(struct rescuer *rescuer, struct runs *runs, double register_count)
{
    const bool deletes = rescuer->triage.on_lost == ON_LOST_DELETE;
    set_on_lost(rescuer, deletes ? ON_LOST_KEEP : rescuer->triage.on_lost);
    watch_carry_out(runs, register_count);
    set_on_lost(rescuer, rescuer->triage.on_lost);
    struct runs again = *runs;
    again.count = 0;
    again.at = deletes && !runs->was_interrupted ? calloc(runs->count + 1, sizeof *again.at) : NULL;
    for (const struct run *run = runs->at; again.at && run < runs->at + runs->count; run++)
        if (run_is_stuck(run))
            again.at[again.count++] = repetition_of(run);
    if (again.count > 0) {
        list_deleted(rescuer, runs);
        watch_carry_out(&again, 0);
    }
    for (struct run *run = runs->at, *next = again.at; again.count > 0 && next < again.at + again.count; run++)
        if (run->shard == next->shard)
            *run = *next++;
    runs->was_interrupted = again.was_interrupted;
    runs->bytes_per_s = again.bytes_per_s;
    runs_fini(&again);
    warn_if_forced(rescuer, runs);
}

static bool is_recreated(const struct triage *triage, uint32_t shard)
{
    for (unsigned i = 0; i < triage->recreated_count; i++)
        if (triage->recreated[i] == shard)
            return true;
    return false;
}

static bool is_map_down(const struct rescuer *rescuer)
{
    const struct shard *own = shards_find(&rescuer->view.shards, MAP_SHARD);
    return is_recreated(&rescuer->triage, MAP_SHARD) ||
           shard_health(own, rescuer->view.hosts, rescuer->view.host_count, NULL, 0).spare_count < 0;
}

/*
 * Holds must be there before names go back, and they need the map's shard. While that is down, no host collects. It may
 * just have come back, so they are also put after a signal. Returns whether the other shards may be rescued.
 */
static bool secure_objects(struct rescuer *rescuer, struct runs *own)
{
    carry_out_together(rescuer, own, 0);
    const bool must_serve =
        own->count > 0 && (own->at[0].plan || own->at[0].shard->current.index != own->at[0].before.index);
    rescuer->lacks_holds = !holds_put(&rescuer->triage) && (must_serve || !is_map_down(rescuer));
    return !own->was_interrupted && !rescuer->lacks_holds;
}

static void carry_out_runs(struct rescuer *rescuer, struct runs *runs, double register_count)
{
    struct runs part = *runs;
    unsigned done_count = 0;
    if (holds_are_needed(&rescuer->triage, NULL)) {
        part.count = done_count = runs->count > 0 && runs->at[0].shard->shard == MAP_SHARD;
        part.was_interrupted = !secure_objects(rescuer, &part);
    }
    part.at += done_count;
    part.count = runs->count - done_count;
    for (unsigned i = 0; i < part.count && part.was_interrupted; i++)
        run_skip(&part.at[i]);
    if (!part.was_interrupted)
        carry_out_together(rescuer, &part, register_count);
    runs->was_interrupted = part.was_interrupted;
    runs->bytes_per_s = part.bytes_per_s;
}

/* Returns whether the plans are outdated. */
static bool finish_pending(struct rescuer *rescuer)
{
    struct shards *shards = &rescuer->view.shards;
    double register_count = 0;
    bool is_outdated = rescuer->is_unchecked;
    for (struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        if (!rescuer->triage.treatments[shard - rescuer->view.shards.at].is_chosen)
            continue;
        end_pause_and_limit(rescuer, shard);
        add_run(rescuer, &rescuer->finishes, shard, NULL);
        if (shard->has_pending)
            register_count += shard_share(shard, rescuer->view.hosts, rescuer->view.host_count).register_count;
    }
    carry_out_runs(rescuer, &rescuer->finishes, register_count);
    for (const struct run *run = rescuer->finishes.at; run < rescuer->finishes.at + rescuer->finishes.count; run++) {
        const struct shard *shard = run->shard;
        struct treatment *treatment = &rescuer->triage.treatments[shard - rescuer->view.shards.at];
        const bool has_finalized = shard->current.index != run->before.index;
        treatment->is_chosen = run->error == AREG_OK && !rescuer->finishes.was_interrupted;
        /* The transfer of an interrupted rescue was forced from its start, so it has renewed every register. */
        if (has_finalized && run->is_forced && strcmp(shard->current.reason, RESCUE_REASON_FORCED) == 0)
            treatment->must_renew = treatment->rescue.must_force = false;
        is_outdated |= has_finalized || shard->has_pending || !treatment->is_chosen;
    }
    return is_outdated;
}

static void make_changes(struct rescuer *rescuer)
{
    const struct call *call = rescuer->admin->call;
    struct shards *shards = &rescuer->view.shards;
    struct proposal *proposal = &rescuer->proposal;
    char author[HOST_ID_BYTES_MAX + 1];
    admin_name_author(author);
    proposal_sign(proposal, author, RESCUE_REASON, clock_wall_ns());
    for (struct plan *plan = proposal->plans; plan < proposal->plans + proposal->plan_count; plan++) {
        if (rescuer->triage.treatments[shards_position(shards, plan->base.shard)].uses_force)
            memcpy(plan->wanted.reason, RESCUE_REASON_FORCED, sizeof RESCUE_REASON_FORCED);
        add_run(rescuer, &rescuer->changes, shards_find(shards, plan->base.shard), plan);
    }
    if (!call->flags.quiet && !call->flags.json && !rescuer->map.draft)
        proposal_print(shards, proposal, stderr);
    proposal_hand_over_history(rescuer->admin, shards, proposal);
    carry_out_runs(rescuer, &rescuer->changes, proposal->register_count);
}

/* With a map, each pool gets one line in place of several for each shard. */
static void print_pools(const struct rescuer *rescuer)
{
    const struct map *map = rescuer->map.draft;
    const struct runs *results = &rescuer->finishes;
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        unsigned count = 0;
        unsigned finalized_count = 0;
        for (const struct run *run = results->at; run < results->at + results->count; run++) {
            const bool is_finalized = run->error == AREG_OK && run->shard->current.index != run->before.index;
            if (run->shard->pool->shard_first != pool->pool.shard_first)
                continue;
            count += is_finalized || run->error;
            finalized_count += is_finalized;
        }
        if (count == 0)
            continue;
        fputs(finalized_count == count ? "finalized: " : "pending: ", stdout);
        if (pool->pool.shard_first == MAP_SHARD) {
            puts("the map");
            continue;
        }
        map_print_pool(stdout, map, pool);
        printf("; %u of %u shard%s rescued\n", finalized_count, count, count == 1 ? "" : "s");
    }
    fflush(stdout);
}

/* Each shard's result is that of its last run. */
static enum exit_code report(struct rescuer *rescuer)
{
    const struct call *call = rescuer->admin->call;
    struct runs *results = &rescuer->finishes;
    bool has_changed = rescuer->triage.recreated_count > 0;
    results->deleted = rescuer->triage.on_lost == ON_LOST_DELETE ? &rescuer->deleted : NULL;
    results->recreated = rescuer->triage.recreated;
    results->recreated_count = rescuer->triage.recreated_count;
    for (struct run *result = results->at; result < results->at + results->count; result++) {
        const struct config before = result->before;
        for (unsigned i = 0; i < rescuer->changes.count; i++)
            if (rescuer->changes.at[i].shard == result->shard)
                *result = rescuer->changes.at[i];
        result->before = before;
        if (results->was_interrupted && result->error == AREG_OK && result->shard->current.index == before.index)
            run_skip(result);
        has_changed |= result->shard->current.index != before.index;
    }
    if (rescuer->map.draft && !call->flags.json)
        print_pools(rescuer);
    const struct proposal *proposal = rescuer->proposal.plan_count > 0 ? &rescuer->proposal : NULL;
    const enum exit_code code = watch_report(&rescuer->view.shards, results, proposal);
    const bool is_unfinished = results->was_interrupted || rescuer->changes.was_interrupted;
    if (rescuer->lacks_holds)
        call_warn(call, "%s", NO_HOLDS);
    else if (is_unfinished)
        call_warn(call, "interrupted; to complete the rescue, repeat the command");
    if (code)
        return code;
    if (rescuer->deleted.count > 0 && !results->was_interrupted && !call->flags.json)
        printf("lost registers deleted: %s%zu\n", rescuer->deleted.has_more ? "more than " : "",
               rescuer->deleted.count);
    if (!is_unfinished && has_changed && (rescuer->has_warned_of_force || rescuer->triage.on_lost != ON_LOST_KEEP)) {
        call_say(call, "import your last backup before the next export replaces it: docs/operate/backup.md");
        call_say(call, "to find logs, queues and objects that have lost a part, run: areg-reconfig scrub");
    }
    if (rescuer->triage.hopeless_count > 0)
        return EXIT_CODE_UNAVAILABLE;
    if (!is_unfinished && !has_changed && !call->flags.json)
        puts("nothing is left to rescue");
    return is_unfinished ? EXIT_CODE_UNKNOWN_OUTCOME : EXIT_CODE_OK;
}

static bool is_map_rescued(const struct runs *runs)
{
    for (const struct run *run = runs->at; run < runs->at + runs->count; run++)
        if (run->shard->shard == MAP_SHARD && run->error)
            return false;
    return !runs->was_interrupted;
}

static enum exit_code write_map(struct rescuer *rescuer)
{
    const enum exit_code code = rescue_map_write(&rescuer->map, &rescuer->triage);
    for (unsigned i = 0; i < rescuer->triage.recreated_count && !code; i++) {
        struct shard *shard = shards_find(&rescuer->view.shards, rescuer->triage.recreated[i]);
        shard->has_current = shard->has_pending = false; /* The report must not count its former members. */
        if (shard_guess(shard, rescuer->map.draft) && !rescuer->admin->call->flags.json)
            printf("created anew: %s, %s\n", shard_name(shard).text,
                   shard->shard == MAP_SHARD ? "from the newest copy" : "empty");
    }
    return code;
}

/* Once more, because the map's shard may have been created anew. */
static enum exit_code put_holds(const struct rescuer *rescuer)
{
    const struct call *call = rescuer->admin->call;
    if (!holds_are_needed(&rescuer->triage, NULL))
        return EXIT_CODE_OK;
    if (!holds_put(&rescuer->triage))
        return call_fail(call, EXIT_CODE_UNKNOWN_OUTCOME, "%s", NO_HOLDS);
    const struct map *map = rescuer->view.shards.map;
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (holds_are_needed(&rescuer->triage, &pool->pool))
            call_warn(call,
                      "hosts collect no garbage of objects in pool %s; when the recovery is complete, run: "
                      "areg collect --pool %s",
                      pool->pool.name, pool->pool.name);
    return EXIT_CODE_OK;
}

/* A new shard of the map has no holds, so neither a signal nor a failure may keep them from being put. */
static enum exit_code write_map_and_holds(struct rescuer *rescuer)
{
    const bool is_urgent = is_recreated(&rescuer->triage, MAP_SHARD) && holds_are_needed(&rescuer->triage, NULL);
    const int signal_fd = is_urgent ? signals_open() : -1;
    enum exit_code code = write_map(rescuer);
    if (!code)
        code = put_holds(rescuer);
    else if (is_urgent)
        holds_put(&rescuer->triage); /* The error says to repeat the command, which puts them again. */
    if (is_urgent)
        signals_close(signal_fd);
    return code;
}

static enum exit_code prepare(struct rescuer *rescuer)
{
    rescuer->triage.treatments = calloc(rescuer->view.shards.count, sizeof *rescuer->triage.treatments);
    enum exit_code code =
        rescuer->triage.treatments ? triage_run(&rescuer->triage) : admin_fail(rescuer->admin, AREG_ENOMEM);
    if (!code)
        code = rescue_map_draft(&rescuer->map);
    if (!code)
        code = check_code(rescuer);
    return code ? code : plan(rescuer, "nothing was changed");
}

static enum exit_code carry_out(struct rescuer *rescuer)
{
    const unsigned shard_count = rescuer->view.shards.count;
    enum exit_code code = prepare(rescuer);
    if (!code)
        code = runs_init(&rescuer->finishes, rescuer->admin, shard_count);
    if (!code)
        code = runs_init(&rescuer->changes, rescuer->admin, shard_count);
    if (code)
        return code;
    rescuer->finishes.bytes_per_s = choose_rate(rescuer);
    rescuer->finishes.map_serial = rescuer->changes.map_serial = rescuer->map.serial;
    rescuer->finishes.readmit = rescuer->changes.readmit = rescue_map_readmit;
    rescuer->finishes.readmit_arg = rescuer->changes.readmit_arg = &rescuer->map;
    warn(rescuer);
    signals_exit_with("areg-reconfig: rescue: interrupted; to complete the rescue, repeat the command\n");
    if (finish_pending(rescuer)) {
        code = rescuer->finishes.was_interrupted ? EXIT_CODE_OK : ask_hosts(rescuer);
        if (!code)
            code = plan(rescuer, "no data is lost; for the next step, run: areg-reconfig status");
    }
    if (code)
        return code;
    rescuer->changes.bytes_per_s = rescuer->finishes.bytes_per_s;
    if (rescuer->proposal.plan_count > 0)
        make_changes(rescuer);
    if (rescuer->map.draft && is_map_rescued(&rescuer->finishes) && is_map_rescued(&rescuer->changes))
        code = write_map_and_holds(rescuer);
    return code ? code : report(rescuer);
}

/* ---------------------------------------------------------------- plan rescue */

static enum exit_code show_plan(struct rescuer *rescuer)
{
    struct admin *admin = rescuer->admin;
    const struct triage *triage = &rescuer->triage;
    const bool has_force = triage->may_force;
    rescuer->triage.may_force |= rescuer->change.host_count > 0; /* The plan is shown all the same. */
    struct outlook outlook = {.before = rescuer->view.shards.map};
    struct problems ignored = {0}; /* These are the obstacles of an ordinary change. */
    enum exit_code code = prepare(rescuer);
    outlook.after = rescuer->map.draft;
    if (!code && outlook.after)
        code = admin_fail(admin, outlook_make(&outlook, admin->inquiry, &rescuer->view, rescuer->map.successors,
                                              rescuer->change.host_count, &ignored));
    if (code)
        return code;
    const unsigned lost_count = triage->hopeless_count + triage->recreated_count;
    unsigned count = 0;
    unsigned forced_count = 0;
    for (unsigned i = 0; i < rescuer->view.shards.count; i++) {
        count += triage->treatments[i].is_chosen;
        forced_count += triage->treatments[i].is_chosen && triage->treatments[i].uses_force;
    }
    if (admin->call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        if (outlook.after)
            outlook_print_json(&json, &outlook, admin->call);
        else if (rescuer->proposal.plan_count > 0)
            proposal_print_json(&json, &rescuer->proposal);
        json_uint(&json, "rescued_shards", count);
        json_uint(&json, "forced_shards", forced_count);
        json_uint(&json, "lost_shards", lost_count);
        json_end_document(&json);
    } else {
        if (outlook.after)
            outlook_print(&outlook, admin->call, stdout);
        else if (rescuer->proposal.plan_count > 0)
            proposal_print(&rescuer->view.shards, &rescuer->proposal, stdout);
        printf("shards to rescue: %u; of these, only with --force: %u; shards without a survivor: %u\n", count,
               forced_count, lost_count);
    }
    fflush(stdout);
    const bool needs_force = forced_count + triage->recreated_count > 0 ||
                             (rescuer->change.has_code && code_tolerance(rescuer->change.code) == 0);
    if (needs_force && !has_force) {
        call_warn(admin->call, "this rescue needs --force; see: areg-reconfig rescue --help");
        return EXIT_CODE_REFUSED;
    }
    return triage->hopeless_count > 0 ? EXIT_CODE_UNAVAILABLE : EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- the command */

#define NAME_HOSTS "name the lost hosts; for the command, run: areg-reconfig status"

static bool has_no_words(const struct rescuer *rescuer)
{
    return rescuer->admin->call->word_count == 0 && rescuer->triage.on_lost == ON_LOST_KEEP &&
           !rescuer->triage.may_force;
}

static enum exit_code read_words(struct rescuer *rescuer, const char *code, const char *on_lost)
{
    const struct call *call = rescuer->admin->call;
    char why[CHANGE_WHY_BYTES];
    if (on_lost && strcmp(on_lost, "delete") != 0 && strcmp(on_lost, "older") != 0)
        return call_fail_usage(call, "--on-lost takes delete or older, not \"%s\"", on_lost);
    if (on_lost)
        rescuer->triage.on_lost = strcmp(on_lost, "delete") == 0 ? ON_LOST_DELETE : ON_LOST_OLDER;
    if (code && has_no_words(rescuer))
        return call_fail_usage(call, "%s", NAME_HOSTS);
    if (rescue_parse(call->words, call->word_count, code, &rescuer->change, why) != AREG_OK)
        return call_fail_usage(call, "%s", why);
    return EXIT_CODE_OK;
}

static enum exit_code run_with(struct call *call, enum exit_code (*act)(struct rescuer *rescuer))
{
    struct rescuer rescuer = {.admin = call->own};
    const char *code_text = NULL;
    const char *on_lost = NULL;
    const char *rate = NULL;
    rescuer.triage = (struct triage){.admin = rescuer.admin, .view = &rescuer.view, .change = &rescuer.change};
    rescuer.map = (struct rescue_map){.admin = rescuer.admin, .view = &rescuer.view, .change = &rescuer.change};
    const struct flag flags[] = {
        {"code", 0, FLAG_TEXT, &code_text, "CODE",
         "the new code, as in repl:3; with a map, only for pools with too few hosts (default: unchanged)", 0, 0},
        {"force", 0, FLAG_SWITCH, &rescuer.triage.may_force, NULL,
         "allow missing acknowledged writes, and a --code that tolerates no failure", 0, 0},
        {"on-lost", 0, FLAG_TEXT, &on_lost, "ACTION",
         "older: give lost registers their newest readable values; delete: delete them", 0, 0},
        {"rate", 0, FLAG_TEXT, &rate, "RATE",
         "limit each host's transfer rate, as in \"20 MiB/s\", or none (default: as throttled)", 0, 0},
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    rescuer.pace = (struct pace){.sets_paused = true, .sets_rate = rate != NULL};
    code = read_words(&rescuer, code_text, on_lost);
    if (!code)
        code = admin_parse_rate(rescuer.admin, "--rate", rate, &rescuer.pace.bytes_per_s);
    if (!code)
        code = look(&rescuer);
    if (!code && has_no_words(&rescuer) && !shards_have_unfinished_rescue(&rescuer.view.shards))
        code = call_fail_usage(call, "%s", NAME_HOSTS);
    if (!code)
        code = act(&rescuer);
    lost_keys_fini(&rescuer.deleted);
    runs_fini(&rescuer.changes);
    runs_fini(&rescuer.finishes);
    proposal_fini(&rescuer.proposal);
    free(rescuer.triage.treatments);
    rescue_map_fini(&rescuer.map);
    view_drop(&rescuer.view);
    return code;
}

static enum exit_code run_rescue(struct call *call)
{
    return run_with(call, carry_out);
}

enum exit_code rescue_plan_run(struct call *call)
{
    call->command = &command_rescue;
    call->argv++;
    call->argc--;
    return run_with(call, show_plan);
}

const struct command command_rescue = {
    .name = "rescue",
    .synopsis = "rescue [FLAG...] [OLD=NEW@ADDRESS | OLD=OLD | OLD]...",
    .summary = "replace more lost hosts than the code tolerates",
    .text =
        "Replace the named hosts in all shards, with the data of the other members, which must all answer. OLD=OLD\n"
        "rebuilds a host that runs with an empty directory; a bare OLD removes it. That needs --code, unless the\n"
        "cluster has a map and enough other hosts. A shard is unavailable until it is finalized. After an\n"
        "interruption, repeat the command; areg-reconfig status shows it.\n\n"
        "If a majority and at least k members survive, reads never return an outdated value. Otherwise --force is\n"
        "needed. Without names, --force renews the shards after a restore of their directories.\n\n"
        "Registers with fewer than k fragments are lost. They are listed, and the change stays pending until you\n"
        "repeat the command with --on-lost. Without names, --on-lost ends any change that waits for lost registers.\n"
        "With a map, --force --on-lost delete also empties each shard that has no surviving member.\n\n"
        "Exit code: 0 finalized, 3 a host is not a member, 4 a member is neither up nor named, or a shard has no\n"
        "survivor, 6 interrupted, 7 no admin's key, 9 refused as unsafe, 12 some registers are lost, 10 to 12 a\n"
        "host has found no room.",
    .examples = "  areg-reconfig rescue s3=s6@tcp://10.0.0.6:7600 s4=s7@tcp://10.0.0.7:7600\n"
                "  areg-reconfig rescue s3=s3 s4=s4 --on-lost older\n"
                "  areg-reconfig rescue s3 s4 --code repl:3\n",
    .word_count_max = ADMIN_WORD_COUNT_MAX,
    .timeout_ms = TIMEOUT_MS_LONG,
    .run = run_rescue,
};
