#include "reconfig/run/recovery/rescue.h"

#include "core/base/minmax.h"
#include "core/text/units.h"
#include "reconfig/health/findings.h"
#include "reconfig/plan/rescue_plan.h"
#include "reconfig/run/change/report.h"
#include "reconfig/run/change/verdict.h"
#include "reconfig/run/change/workers.h"
#include "reconfig/run/checks.h"
#include "reconfig/run/map/moves.h"
#include "reconfig/run/recovery/holds.h"
#include "reconfig/run/recovery/rescue_checks.h"
#include "reconfig/run/recovery/rescue_map.h"
#include "reconfig/run/status/shard_facts.h"

#include <stdio.h>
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
    struct rescue_checks checks;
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
    return rescuer->checks.may_force && own &&
           (!own->has_current || (rescuer->checks.on_lost == ON_LOST_DELETE && shards->unknown_count > 0));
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
    for (bool is_due = !code; is_due; is_due = !code && view_take_news(admin->inquiry, &rescuer->view))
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
        admin_warn(rescuer->admin, "without a majority, allow add cannot work: list the key in each survivor's "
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
    const bool has_named = rescuer->checks.treatments[shard - rescuer->view.shards.at].has_named;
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
                                  .is_forced = rescuer->checks.may_force,
                                  .plans = calloc(shards->count, sizeof *proposal->plans)};
    if (!proposal->plans)
        return admin_fail(rescuer->admin, AREG_ENOMEM);
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++) {
        const struct treatment *treatment = &rescuer->checks.treatments[shard - rescuer->view.shards.at];
        if (!treatment->is_chosen)
            continue;
        char why[CHANGE_WHY_BYTES];
        const enum change_verdict verdict = plan_shard(rescuer, shard, &proposal->plans[proposal->plan_count], why);
        if (verdict == CHANGE_REFUSED)
            return admin_fail_with(rescuer->admin, EXIT_CODE_REFUSED, "%s: %s; %s%s", shard_name(shard).text, why,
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

/* It follows the checks, so that an admin who adds --force for the code has seen what else that allows. */
static enum exit_code check_code(const struct rescuer *rescuer)
{
    char code[CODE_TEXT_BYTES];
    if (!rescuer->change.has_code || code_tolerance(rescuer->change.code) > 0)
        return EXIT_CODE_OK;
    code_print(rescuer->change.code, code);
    if (!rescuer->checks.may_force)
        return admin_fail_with(rescuer->admin, EXIT_CODE_REFUSED,
                               "%s tolerates no failure: leave out --code, and give the lost hosts successors "
                               "(OLD=NEW@ADDRESS), or add --force; nothing was changed",
                               code);
    admin_warn(rescuer->admin, "warning: %s tolerates no failure; afterwards, see: areg-reconfig status", code);
    return EXIT_CODE_OK;
}

static void warn_of_force(struct rescuer *rescuer)
{
    const struct admin *admin = rescuer->admin;
    if (rescuer->has_warned_of_force)
        return;
    rescuer->has_warned_of_force = true;
    admin_warn(admin, "warning: with --force, acknowledged writes may be missing, and tokens of locks and queues may "
                      "repeat; restart all clients afterwards");
    if (rescuer->admin->inquiry->port->is_secure)
        admin_warn(admin, "warning: removed keys may be valid again; check: areg-reconfig allow list");
    if (rescuer->change.host_count > 0)
        admin_warn(admin, "warning: start the named hosts with their old data directories only if status advises it");
}

static void warn(struct rescuer *rescuer)
{
    for (unsigned i = 0; i < rescuer->view.shards.count; i++)
        if (rescuer->checks.treatments[i].is_chosen && rescuer->checks.treatments[i].uses_force)
            warn_of_force(rescuer);
    if (rescuer->checks.recreated_count > 0)
        warn_of_force(rescuer);
    if (rescuer->checks.on_lost != ON_LOST_KEEP)
        admin_warn(
            rescuer->admin,
            "warning: lost registers %s; this can break a lock, a log, a queue or an object that uses one of them",
            rescuer->checks.on_lost == ON_LOST_DELETE ? "are deleted" : "return to older values");
}

static void warn_if_forced(struct rescuer *rescuer, const struct runs *runs)
{
    for (unsigned i = 0; i < runs->count; i++)
        if (runs->at[i].is_forced)
            warn_of_force(rescuer);
}

/* ---------------------------------------------------------------- running */

/* The map's shard goes first: without it, no other command can change anything. */
static struct run *add_run(const struct rescuer *rescuer, struct runs *runs, struct shard *shard,
                           const struct plan *plan)
{
    runs_add(runs, shard, plan);
    struct run added = runs->at[runs->count - 1];
    const unsigned place = shard->shard == MAP_SHARD ? 0 : runs->count - 1;
    added.rescue = &rescuer->checks.treatments[shard - rescuer->view.shards.at].rescue;
    memmove(&runs->at[place + 1], &runs->at[place], (runs->count - 1 - place) * sizeof added);
    runs->at[place] = added;
    return &runs->at[place];
}

/* The limit of the workers that have one, which may stem from `throttle`. False: no transfer has begun. */
static bool find_pending_rate(const struct rescuer *rescuer, uint64_t *bytes_per_s)
{
    const struct shards *shards = &rescuer->view.shards;
    bool has_begun = false;
    *bytes_per_s = 0;
    for (unsigned i = 0; i < shards->count && *bytes_per_s == 0; i++) {
        struct workers workers;
        if (!rescuer->checks.treatments[i].is_chosen || !shards->at[i].has_pending ||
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
        admin_say(rescuer->admin,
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

/* Whether all workers of the shard have one limit already: from an earlier rescue, or from end_pause_and_limit(). */
static bool has_pace(const struct rescuer *rescuer, const struct shard *shard)
{
    struct workers workers;
    if (!shard->has_pending || !(config_is_of_rescue(&shard->pending) || rescuer->pace.sets_rate) ||
        workers_ask(rescuer->admin, shard, &workers) != AREG_OK)
        return false;
    uint64_t bytes_per_s = workers.hosts[0].transfer.bytes_per_s;
    if (workers.silent_count > 0 || workers.sum.parts_given == 0 || !workers_have_rate(&workers, bytes_per_s))
        return false;
    if (bytes_per_s > 0 || rescuer->pace.sets_rate || rescuer->finishes.bytes_per_s == 0)
        return true;
    /* Either `throttle` has just lifted the limit of all shards, or it had missed this one. */
    return find_pending_rate(rescuer, &bytes_per_s) && bytes_per_s == 0;
}

static void set_on_lost(struct rescuer *rescuer, enum on_lost on_lost)
{
    for (unsigned i = 0; i < rescuer->view.shards.count; i++)
        rescuer->checks.treatments[i].rescue.on_lost = on_lost;
}

static void list_deleted(struct rescuer *rescuer, const struct runs *runs)
{
    struct lost_keys *all = &rescuer->deleted;
    const size_t first = all->count;
    runs_ask_for_lost(runs, all);
    const struct lost_keys added = {.count = all->count - first, .at = all->count > first ? &all->at[first] : NULL};
    rescuer->admin->console->show_deleting(rescuer->admin, &added, rescuer->view.shards.map);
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

/* A finish finds no successor if no deciding member survives to store it. The plan must then be proposed again. */
static void repeat_unfound(const struct runs *runs, struct runs *again)
{
    struct run *next = again->at;
    for (const struct run *run = runs->at; next < again->at + again->count && !again->was_interrupted; run++) {
        if (run->shard != next->shard)
            continue;
        struct runs one = *again;
        one.at = next++;
        one.count = 1;
        if (!run->plan || one.at->error || run->shard->current.index >= run->plan->wanted.index)
            continue;
        *one.at = repetition_of(run);
        one.at->plan = run->plan;
        runs_carry_out(&one, 0);
        again->was_interrupted = one.was_interrupted;
        again->bytes_per_s = one.bytes_per_s;
    }
}

/* Workers list only the lost registers that they keep. So these are found first, and deleted by a second run. */
static void carry_out_together(struct rescuer *rescuer, struct runs *runs, double register_count)
{
    const bool deletes = rescuer->checks.on_lost == ON_LOST_DELETE;
    set_on_lost(rescuer, deletes ? ON_LOST_KEEP : rescuer->checks.on_lost);
    runs_carry_out(runs, register_count);
    set_on_lost(rescuer, rescuer->checks.on_lost);
    struct runs again = *runs;
    again.count = 0;
    again.at = deletes && !runs->was_interrupted ? calloc(runs->count + 1, sizeof *again.at) : NULL;
    for (const struct run *run = runs->at; again.at && run < runs->at + runs->count; run++)
        if (run_is_stuck(run))
            again.at[again.count++] = repetition_of(run);
    if (again.count > 0) {
        list_deleted(rescuer, runs);
        runs_carry_out(&again, 0);
        repeat_unfound(runs, &again);
    }
    for (struct run *run = runs->at, *next = again.at; again.count > 0 && next < again.at + again.count; run++)
        if (run->shard == next->shard)
            *run = *next++;
    runs->was_interrupted = again.was_interrupted;
    runs->bytes_per_s = again.bytes_per_s;
    runs_fini(&again);
    warn_if_forced(rescuer, runs);
}

static bool is_recreated(const struct rescue_checks *checks, uint32_t shard)
{
    for (unsigned i = 0; i < checks->recreated_count; i++)
        if (checks->recreated[i] == shard)
            return true;
    return false;
}

static bool is_map_down(const struct rescuer *rescuer)
{
    const struct shard *own = shards_find(&rescuer->view.shards, MAP_SHARD);
    return is_recreated(&rescuer->checks, MAP_SHARD) ||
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
    rescuer->lacks_holds = !holds_put(&rescuer->checks) && (must_serve || !is_map_down(rescuer));
    return !own->was_interrupted && !rescuer->lacks_holds;
}

static void carry_out_runs(struct rescuer *rescuer, struct runs *runs, double register_count)
{
    struct runs part = *runs;
    unsigned done_count = 0;
    if (holds_are_needed(&rescuer->checks, NULL)) {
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
        if (!rescuer->checks.treatments[shard - rescuer->view.shards.at].is_chosen)
            continue;
        end_pause_and_limit(rescuer, shard);
        struct run *run = add_run(rescuer, &rescuer->finishes, shard, NULL);
        run->keeps_pace = has_pace(rescuer, shard);
        if (shard->has_pending)
            register_count += shard_share(shard, rescuer->view.hosts, rescuer->view.host_count).register_count;
    }
    carry_out_runs(rescuer, &rescuer->finishes, register_count);
    for (const struct run *run = rescuer->finishes.at; run < rescuer->finishes.at + rescuer->finishes.count; run++) {
        const struct shard *shard = run->shard;
        struct treatment *treatment = &rescuer->checks.treatments[shard - rescuer->view.shards.at];
        const bool has_finalized = shard->current.index != run->before.index;
        treatment->is_chosen = run->error == AREG_OK && !rescuer->finishes.was_interrupted;
        is_outdated |= has_finalized || shard->has_pending || !treatment->is_chosen;
    }
    return is_outdated;
}

/*
 * The transfer of an interrupted rescue was forced from its start, so it has renewed every register. But a member that
 * was restored after that start needs another one.
 */
static void skip_renewed(struct rescuer *rescuer)
{
    for (const struct run *run = rescuer->finishes.at; run < rescuer->finishes.at + rescuer->finishes.count; run++) {
        const struct shard *shard = run->shard;
        struct treatment *treatment = &rescuer->checks.treatments[shard - rescuer->view.shards.at];
        if (shard->current.index != run->before.index && run->is_forced &&
            strcmp(shard->current.reason, RESCUE_REASON_FORCED) == 0 &&
            !shard_facts_of(&rescuer->view, shard, STANDING_GONE).is_restored)
            treatment->must_renew = treatment->rescue.must_force = false;
    }
}

static void make_changes(struct rescuer *rescuer)
{
    const struct admin *admin = rescuer->admin;
    struct shards *shards = &rescuer->view.shards;
    struct proposal *proposal = &rescuer->proposal;
    char author[HOST_ID_BYTES_MAX + 1];
    admin->console->name_author(author);
    proposal_sign(proposal, author, RESCUE_REASON, port_wall_ns(admin->inquiry->port));
    for (struct plan *plan = proposal->plans; plan < proposal->plans + proposal->plan_count; plan++) {
        if (rescuer->checks.treatments[shards_position(shards, plan->base.shard)].uses_force)
            memcpy(plan->wanted.reason, RESCUE_REASON_FORCED, sizeof RESCUE_REASON_FORCED);
        add_run(rescuer, &rescuer->changes, shards_find(shards, plan->base.shard), plan);
    }
    if (!rescuer->map.draft)
        admin->console->show_proposal(admin, shards, proposal);
    proposal_hand_over_history(rescuer->admin, shards, proposal);
    carry_out_runs(rescuer, &rescuer->changes, proposal->register_count);
}

/* With a map, each pool gets one line in place of several for each shard. */
static void show_pools(const struct rescuer *rescuer)
{
    const struct map *map = rescuer->map.draft;
    const struct runs *results = &rescuer->finishes;
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        unsigned count = 0;
        unsigned finalized_count = 0;
        for (const struct run *run = results->at; run < results->at + results->count; run++) {
            const bool is_unfinished = run->error || run->shard->has_pending;
            const bool is_finalized = !is_unfinished && run->shard->current.index != run->before.index;
            if (run->shard->pool->shard_first != pool->pool.shard_first)
                continue;
            count += is_finalized || is_unfinished;
            finalized_count += is_finalized;
        }
        const struct pool_result result = {
            .map = map, .pool = pool, .shard_count = count, .finalized_count = finalized_count, .is_rescue = true};
        if (count > 0)
            rescuer->admin->console->show_pool(rescuer->admin, &result);
    }
}

/* Each shard's result is that of its last run. */
static enum exit_code report(struct rescuer *rescuer)
{
    const struct admin *admin = rescuer->admin;
    struct runs *results = &rescuer->finishes;
    bool has_changed = rescuer->checks.recreated_count > 0;
    results->deleted = rescuer->checks.on_lost == ON_LOST_DELETE ? &rescuer->deleted : NULL;
    results->recreated = rescuer->checks.recreated;
    results->recreated_count = rescuer->checks.recreated_count;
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
    if (rescuer->map.draft)
        show_pools(rescuer);
    const struct proposal *proposal = rescuer->proposal.plan_count > 0 ? &rescuer->proposal : NULL;
    const enum exit_code code = runs_report(&rescuer->view.shards, results, proposal);
    const bool was_interrupted = results->was_interrupted || rescuer->changes.was_interrupted;
    if (rescuer->lacks_holds)
        admin_warn(admin, "%s", NO_HOLDS);
    else if (was_interrupted)
        admin_warn(admin, "interrupted; to complete the rescue, repeat the command");
    if (code)
        return code;
    if (rescuer->deleted.count > 0 && !results->was_interrupted)
        admin_show(admin, "lost registers deleted: %s%zu", rescuer->deleted.has_more ? "more than " : "",
                   rescuer->deleted.count);
    if (!was_interrupted && has_changed && (rescuer->has_warned_of_force || rescuer->checks.on_lost != ON_LOST_KEEP)) {
        admin_say(admin, "import your last backup before the next export replaces it: "
                         "areg import --keep-existing BACKUP");
        admin_say(admin, "that keeps newer values, but brings back deleted keys; to limit it, add --pool NAME, or "
                         "--prefix for a pool of the cluster file");
        admin_say(admin, "to find logs, queues and objects that have lost a part, run: areg-reconfig scrub");
    }
    if (rescuer->checks.hopeless_count > 0)
        return EXIT_CODE_UNAVAILABLE;
    if (rescuer->map.late_pool[0])
        return admin_fail_with(
            admin, EXIT_CODE_CONFLICT,
            "another command has created pool %s meanwhile, which the rescue has left out; for the next step, "
            "run: areg-reconfig status",
            rescuer->map.late_pool);
    if (!was_interrupted && !has_changed)
        admin_show(admin, "nothing is left to rescue");
    return was_interrupted ? EXIT_CODE_UNKNOWN_OUTCOME : EXIT_CODE_OK;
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
    const enum exit_code code = rescue_map_write(&rescuer->map, &rescuer->checks);
    for (unsigned i = 0; i < rescuer->checks.recreated_count && !code; i++) {
        struct shard *shard = shards_find(&rescuer->view.shards, rescuer->checks.recreated[i]);
        shard->has_current = shard->has_pending = false; /* The report must not count its former members. */
        if (shard_guess(shard, rescuer->map.draft))
            admin_show(rescuer->admin, "created anew: %s, %s", shard_name(shard).text,
                       shard->shard == MAP_SHARD ? "from the newest copy" : "empty");
    }
    return code;
}

/* Once more, because the map's shard may have been created anew. */
static enum exit_code put_holds(const struct rescuer *rescuer)
{
    const struct admin *admin = rescuer->admin;
    if (!holds_are_needed(&rescuer->checks, NULL))
        return EXIT_CODE_OK;
    if (!holds_put(&rescuer->checks))
        return admin_fail_with(admin, EXIT_CODE_UNKNOWN_OUTCOME, "%s", NO_HOLDS);
    const struct map *map = rescuer->view.shards.map;
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (holds_are_needed(&rescuer->checks, &pool->pool))
            admin_warn(admin,
                       "hosts collect no garbage of objects in pool %s; when the recovery is complete, run: "
                       "areg collect --pool %s",
                       pool->pool.name, pool->pool.name);
    return EXIT_CODE_OK;
}

/* A new shard of the map has no holds, so neither a signal nor a failure may keep them from being put. */
static enum exit_code write_map_and_holds(struct rescuer *rescuer)
{
    const bool is_urgent = is_recreated(&rescuer->checks, MAP_SHARD) && holds_are_needed(&rescuer->checks, NULL);
    if (is_urgent)
        rescuer->admin->console->hold_signals();
    enum exit_code code = write_map(rescuer);
    if (!code)
        code = put_holds(rescuer);
    else if (is_urgent)
        holds_put(&rescuer->checks); /* The error says to repeat the command, which puts them again. */
    if (is_urgent)
        rescuer->admin->console->release_signals();
    return code;
}

static enum exit_code prepare(struct rescuer *rescuer)
{
    rescuer->checks.treatments = calloc(rescuer->view.shards.count, sizeof *rescuer->checks.treatments);
    enum exit_code code =
        rescuer->checks.treatments ? rescue_checks_run(&rescuer->checks) : admin_fail(rescuer->admin, AREG_ENOMEM);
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
    rescuer->admin->console->explain_signals(
        "areg-reconfig: rescue: interrupted; to complete the rescue, repeat the command\n");
    if (finish_pending(rescuer)) {
        code = rescuer->finishes.was_interrupted ? EXIT_CODE_OK : ask_hosts(rescuer);
        if (!code) {
            skip_renewed(rescuer);
            code = plan(rescuer, "no data is lost; for the next step, run: areg-reconfig status");
        }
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

static enum exit_code preview(struct rescuer *rescuer, rescue_preview_fn *show)
{
    struct admin *admin = rescuer->admin;
    const struct rescue_checks *checks = &rescuer->checks;
    const bool has_force = checks->may_force;
    rescuer->checks.may_force |= rescuer->change.host_count > 0; /* The plan is shown all the same. */
    struct change_estimate estimate = {.before = rescuer->view.shards.map};
    struct problems ignored = {0}; /* These are the obstacles of an ordinary change. */
    enum exit_code code = prepare(rescuer);
    estimate.after = rescuer->map.draft;
    if (!code && estimate.after)
        code = admin_fail(admin, change_estimate_make(&estimate, admin->inquiry, &rescuer->view,
                                                      rescuer->map.successors, rescuer->change.host_count, &ignored));
    if (code)
        return code;
    struct rescue_preview shown = {.shards = &rescuer->view.shards,
                                   .estimate = estimate.after ? &estimate : NULL,
                                   .proposal = rescuer->proposal.plan_count > 0 ? &rescuer->proposal : NULL,
                                   .lost_count = checks->hopeless_count + checks->recreated_count};
    for (unsigned i = 0; i < rescuer->view.shards.count; i++) {
        shown.rescued_count += checks->treatments[i].is_chosen;
        shown.forced_count += checks->treatments[i].is_chosen && checks->treatments[i].uses_force;
    }
    show(admin, &shown);
    const bool needs_force = shown.forced_count + checks->recreated_count > 0 ||
                             (rescuer->change.has_code && code_tolerance(rescuer->change.code) == 0);
    if (needs_force && !has_force) {
        admin_warn(admin, "this rescue needs --force; see: areg-reconfig rescue --help");
        return EXIT_CODE_REFUSED;
    }
    return checks->hopeless_count > 0 ? EXIT_CODE_UNAVAILABLE : EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- entry points */

/* Call rescuer_fini() in any case. */
static enum exit_code rescuer_init(struct rescuer *rescuer, struct admin *admin, const struct rescue_request *request)
{
    *rescuer = (struct rescuer){
        .admin = admin,
        .change = request->change,
        .checks = {.admin = admin,
                   .view = &rescuer->view,
                   .change = &rescuer->change,
                   .may_force = request->may_force,
                   .on_lost = request->on_lost},
        .map = {.admin = admin, .view = &rescuer->view, .change = &rescuer->change},
        .pace = {.sets_paused = true, .sets_rate = request->sets_rate, .bytes_per_s = request->bytes_per_s},
    };
    const bool is_empty = request->change.host_count == 0 && request->on_lost == ON_LOST_KEEP && !request->may_force;
    const enum exit_code code = look(rescuer);
    if (!code && is_empty && !shards_have_unfinished_rescue(&rescuer->view.shards))
        return admin_fail_usage(admin, "%s", RESCUE_NAME_HOSTS);
    return code;
}

static void rescuer_fini(struct rescuer *rescuer)
{
    lost_keys_fini(&rescuer->deleted);
    runs_fini(&rescuer->changes);
    runs_fini(&rescuer->finishes);
    proposal_fini(&rescuer->proposal);
    free(rescuer->checks.treatments);
    rescue_map_fini(&rescuer->map);
    view_drop(&rescuer->view);
}

enum exit_code rescue_run(struct admin *admin, const struct rescue_request *request)
{
    struct rescuer rescuer;
    enum exit_code code = rescuer_init(&rescuer, admin, request);
    if (!code)
        code = carry_out(&rescuer);
    rescuer_fini(&rescuer);
    return code;
}

enum exit_code rescue_preview(struct admin *admin, const struct rescue_request *request, rescue_preview_fn *show)
{
    struct rescuer rescuer;
    enum exit_code code = rescuer_init(&rescuer, admin, request);
    if (!code)
        code = preview(&rescuer, show);
    rescuer_fini(&rescuer);
    return code;
}
