#include "reconfig/run/change/runs.h"

#include "client/dap/config.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/level.h"
#include "core/text/append.h"
#include "reconfig/health/health.h"
#include "reconfig/run/change/reach.h"
#include "reconfig/run/change/workers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A short polling interval: only a few round trips precede the reachability check. */
enum { JOINING_MS = 5 };
/* Time enough for a host to hear from every peer that it can reach. */
#define REACH_NS UINT64_C(2000000000)
/* Time enough to give the parts of a silent worker to others, and for these to report. */
#define STILL_NS_MIN (TRANSFER_SILENCE_NS + UINT64_C(1000000000))

static struct port *port_of(const struct runs *runs)
{
    return runs->admin->inquiry->port;
}

enum exit_code runs_init(struct runs *runs, struct admin *admin, unsigned count_max)
{
    *runs = (struct runs){.admin = admin, .at = calloc(count_max, sizeof *runs->at)};
    return runs->at ? EXIT_CODE_OK : admin_fail(admin, AREG_ENOMEM);
}

void runs_fini(struct runs *runs)
{
    free(runs->at);
}

void runs_add(struct runs *runs, struct shard *shard, const struct plan *plan)
{
    runs->at[runs->count++] = (struct run){.shard = shard, .plan = plan, .before = shard->current};
}

/* `throttle` reaches only the pending shards. Their workers report the new limit, which the later runs then take. */
static void follow_throttle(struct run *run, uint64_t bytes_per_s)
{
    if ((run->plan || run->rescue) && bytes_per_s != run->reported_bytes_per_s)
        run->all->bytes_per_s = bytes_per_s;
    run->reported_bytes_per_s = bytes_per_s;
}

/* Once the last shard is rescued, the rebalancer takes the lost hosts out of the map. Hosts may then refuse the sweep
 * that ends a finish, but the rebalancer sweeps under its new map anyway. */
static bool is_overtaken_after_rescue(const struct run *run)
{
    const bool has_finalized = run->shard->current.index > run->before.index && !run->shard->has_pending;
    return run->rescue && !run->plan && run->all->map_serial > 0 && run->later_serial > 0 && has_finalized;
}

bool run_has_made(const struct run *run, const struct config *config)
{
    return run->plan && config->time_ns == run->plan->wanted.time_ns &&
           strcmp(config->author, run->plan->wanted.author) == 0;
}

/* The engine takes the proposal of an earlier attempt for another admin's. */
static enum areg_error error_after_proposal(const struct run *run)
{
    if (run_has_made(run, &run->shard->current))
        return AREG_OK;
    return !run->shard->has_pending && run->shard->current.index < run->plan->wanted.index ? AREG_EMAYBE : run->error;
}

static void end_run(struct client_done *done, void *arg)
{
    struct run *run = arg;
    run->state = RUN_ENDED;
    /* Even for a canceled run, the engine reports whether the change may have taken effect. */
    const bool is_given_up = run->end != RUN_END_OWN;
    if (!is_given_up || done->error == AREG_OK || done->error == AREG_EMAYBE)
        run->error = done->error;
    if (!is_given_up && done->error == AREG_EUNAVAIL && run->progress.is_held && run->detail[0])
        run->end = RUN_END_UNANSWERED; /* Keep the detail: it names the hosts that cannot reach each other. */
    else if (!is_given_up || done->error == AREG_OK)
        snprintf(run->detail, sizeof run->detail, "%s", done->detail);
    if (done->moved_count >= run->progress.register_count) {
        run->progress.register_count = done->moved_count;
        run->progress.bytes = done->moved_bytes;
    }
    run->later_serial = done->later_serial;
    run->needs_force = done->needs_force;
    run->is_forced |= done->is_forced;
    shard_take(run->shard, done);
    if (is_overtaken_after_rescue(run))
        run->error = AREG_OK;
    else if (run->error && run->was_proposed)
        run->error = error_after_proposal(run);
    /* With a higher limit, the run may have ended before the next poll. */
    if (done->has_reports && (run->error == AREG_OK || run->rescue))
        follow_throttle(run, done->bytes_per_s);
}

static void begin_run(struct runs *runs, struct run *run)
{
    struct client_op op = {
        .kind = CLIENT_RECONFIGURE,
        .shard = run->shard->shard,
        .deadline_ns = port_now_ns(port_of(runs)) + runs->admin->inquiry->timeout_ns,
        .change = {.goal = run->plan ? RECONFIGURE_CHANGE : RECONFIGURE_FINISH,
                   .is_held = run->plan != NULL,
                   .bytes_per_s = run->keeps_pace ? 0 : runs->bytes_per_s,
                   .map_serial = u64_max(runs->map_serial, run->map_serial),
                   .rescue = run->rescue},
    };
    if (run->plan) {
        op.change.wanted = &run->plan->wanted;
        op.change.expected = run->plan->base.id;
        op.change.optional = run->plan->absent;
    }
    run->op = (struct port_op){.outcome = end_run, .arg = run};
    run->changed_ns = port_now_ns(port_of(runs));
    run->all = runs;
    run->reported_bytes_per_s = run->bytes_per_s = runs->bytes_per_s;
    run->error = port_submit(port_of(runs), &op, &run->op);
    run->state = run->error ? RUN_ENDED : RUN_UNDER_WAY;
}

/* This needs no limit: each refusal means that another edit of the map has succeeded. */
static void begin_again_if_readmitted(struct runs *runs, struct run *run)
{
    if (run->state != RUN_ENDED || !run->error || run->end != RUN_END_OWN || run->later_serial <= run->map_serial ||
        !runs->readmit || runs->was_interrupted)
        return;
    const uint64_t serial = runs->readmit(run, runs->readmit_arg);
    run->map_serial = u64_max(serial, run->later_serial); /* It is asked once for each refusal. */
    if (serial == 0)
        return;
    run->was_proposed |= run->plan && run->error == AREG_EMAYBE;
    run->progress = (struct reconfigure_progress){0};
    run->detail[0] = 0;
    begin_run(runs, run);
}

static void give_up(struct runs *runs, struct run *run, enum run_end end, const char *why)
{
    /* Canceling fails if the run has just ended by itself. */
    if (run->end != RUN_END_OWN || !port_cancel(port_of(runs), &run->op))
        return;
    run->end = end;
    run->error = end == RUN_END_INTERRUPTED ? AREG_ECANCELED : AREG_EUNAVAIL;
    snprintf(run->detail, sizeof run->detail, "%s", why);
}

/* Why a run is given up, and the hosts that it was waiting for. */
struct stall {
    enum run_end end;
    bool has_names;
    char text[sizeof((struct run *)0)->detail];
};

static const struct stall UNANSWERED = {.end = RUN_END_UNANSWERED, .text = "no progress within the timeout"};

static void stall_name(struct stall *stall, const struct host_id *id, const char *remark)
{
    text_append(stall->text, sizeof stall->text, "%s%s (%s)", stall->has_names ? ", " : "; no answer from ", id->text,
                remark);
    stall->has_names = true;
}

/* Names of the members that the engine waits for. */
static void list_missing(const struct run *run, struct stall *stall)
{
    const struct reconfigure_progress *progress = &run->progress;
    const struct config *config = progress->asks_target ? &progress->target : &run->shard->current;
    *stall = UNANSWERED;
    for (unsigned i = 0; i < config->member_count; i++)
        if (voters_has(progress->missing, i))
            stall_name(stall, &config->members[i].id, config->members[i].address);
}

static bool progress_is_same(const struct reconfigure_progress *a, const struct reconfigure_progress *b)
{
    return a->step == b->step && a->parts_moved == b->parts_moved && a->register_count == b->register_count &&
           a->is_own == b->is_own && a->is_held == b->is_held;
}

/* A copy of the run's shard, with the target configuration as the pending one. A rescue needs no old quorum. */
static struct shard shard_of(const struct run *run)
{
    return (struct shard){.shard = run->shard->shard,
                          .has_current = true,
                          .has_pending = true,
                          .current = run->rescue ? run->progress.target : run->shard->current,
                          .pending = run->progress.target};
}

/* Check reachability for the runs in `held`, and let those that pass propose their change. */
static void ask_for_proof(struct runs *runs, struct run **held, unsigned held_count, uint64_t until_ns)
{
    struct shards shards = {.count = held_count, .at = calloc(held_count, sizeof *shards.at)};
    struct host_asked *hosts;
    unsigned host_count;
    for (unsigned i = 0; i < held_count && shards.at; i++) {
        shards.at[i] = shard_of(held[i]);
        shards.at[i].has_current = false; /* Leaving hosts do not know the new members yet. */
    }
    if (!shards.at || shards_ask_hosts(runs->admin->inquiry, &shards, until_ns, &hosts, &host_count) != AREG_OK) {
        free(shards.at);
        return;
    }
    const uint64_t now_ns = port_now_ns(port_of(runs));
    for (unsigned i = 0; i < held_count; i++) {
        struct run *run = held[i];
        const uint64_t age_ms = (now_ns - run->changed_ns) / 1000000;
        /* A query that hit the deadline is incomplete: keep the previous explanation. */
        if (now_ns >= until_ns && run->detail[0])
            continue;
        const struct voters present = voters_minus(voters_all(MEMBER_COUNT_MAX), run->plan->absent);
        if (!reach_is_proven(&shards.at[i], present, hosts, host_count, age_ms, run->detail, sizeof run->detail) ||
            run->state != RUN_UNDER_WAY)
            continue;
        if (runs->is_trial)
            give_up(runs, run, RUN_END_INTERRUPTED, "");
        else
            client_reconfigure_propose(port_of(runs)->engine, now_ns, run->op.engine_id);
    }
    hosts_free(hosts, host_count);
    free(shards.at);
}

/* A change is proposed only after its hosts have shown that they reach each other; otherwise it could be decided and
 * never finish. A status query makes a host contact its peers, so the query is repeated until the engine times out.
 * Returns whether any run has yet to pass this check. */
static bool await_proof(struct runs *runs)
{
    bool is_joining = false;
    struct run *held[SMALL_RUNS_AT_ONCE];
    unsigned held_count = 0;
    uint64_t until_ns = inquiry_answer_ns(runs->admin->inquiry);
    for (unsigned i = 0; i < runs->count; i++) {
        struct run *run = &runs->at[i];
        if (run->state != RUN_UNDER_WAY || !run->plan || run->progress.step > RECONFIGURE_JOINING)
            continue;
        is_joining = true;
        if (!run->progress.is_held)
            continue;
        const uint64_t end_ns = run->changed_ns + runs->admin->inquiry->timeout_ns;
        until_ns = u64_min(until_ns, end_ns);
        held[held_count++] = run;
    }
    if (held_count > 0)
        ask_for_proof(runs, held, held_count, until_ns);
    return is_joining;
}

/* Whether the current or the pending configuration lacks a quorum. `stall` lists the hosts that do not serve. */
static bool lacks_quorum(const struct shard *shard, const struct host_asked *hosts, unsigned host_count,
                         struct stall *stall)
{
    *stall = UNANSWERED;
    bool needs_status = false;
    for (const struct host_asked *host = hosts; host < hosts + host_count; host++) {
        if (host->is_too_old) {
            stall_name(stall, &host->id, LEVEL_TOO_OLD_TEXT);
        } else if (!host->is_up) {
            stall_name(stall, &host->id, host->denial ? denial_sentence(host->denial) : host->address);
        } else if (host->status.has_lost_data) {
            stall_name(stall, &host->id, host->status.is_fenced ? "fenced" : "its data is gone");
            needs_status = true;
        }
    }
    if (needs_status)
        text_append(stall->text, sizeof stall->text, "; first see areg-reconfig status");
    return shard_health(shard, hosts, host_count, NULL, 0).spare_count < 0;
}

/* They are the cause if the new members that have room are no quorum. */
static void name_full_members(const struct shard *shard, const struct host_asked *hosts, unsigned host_count,
                              struct stall *stall)
{
    const struct config_health members = shard_health(shard, hosts, host_count, NULL, 0).pending;
    if (code_is_quorum(shard->pending.code, QUORUM_WRITE, voters_minus(members.up, members.full)))
        return;
    snprintf(stall->text, sizeof stall->text, "some registers find no room; full:");
    for (unsigned i = 0; i < shard->pending.member_count; i++)
        if (voters_has(members.full, i))
            text_append(stall->text, sizeof stall->text, " %s", shard->pending.members[i].id.text);
}

/* Whether the workers report that they are paused, or stuck on registers that cannot be moved. */
static bool are_held_up(const struct workers *workers, struct stall *stall)
{
    char stuck[sizeof stall->text];
    workers_list_stuck(workers, stuck, sizeof stuck);
    if (!workers->sum.is_paused && !stuck[0])
        return false;
    stall->end = workers->sum.is_paused ? RUN_END_PAUSED : RUN_END_STUCK;
    snprintf(stall->text, sizeof stall->text, "%s", workers->sum.is_paused ? "the transfer is paused" : stuck);
    return true;
}

/* Whether any of `members` fails to reach a quorum within REACH_NS. */
static bool are_cut_off(const struct runs *runs, struct shard *shard, struct voters members, struct stall *stall)
{
    const struct shards alone = {.count = 1, .at = shard};
    const uint64_t begun_ns = port_now_ns(port_of(runs));
    bool is_proven = false;
    shard->has_current = false; /* Leaving hosts were not asked to contact the new members. */
    while (!is_proven && port_now_ns(port_of(runs)) < begun_ns + REACH_NS) {
        struct host_asked *hosts;
        unsigned host_count;
        if (!port_wait(port_of(runs), port_now_ns(port_of(runs)) + JOINING_MS * MS) ||
            shards_ask_hosts(runs->admin->inquiry, &alone, inquiry_answer_ns(runs->admin->inquiry), &hosts,
                             &host_count) != AREG_OK)
            return false;
        is_proven = reach_is_proven(shard, members, hosts, host_count,
                                    (port_now_ns(port_of(runs)) - begun_ns) / 1000000, stall->text, sizeof stall->text);
        hosts_free(hosts, host_count);
    }
    stall->end = RUN_END_UNANSWERED;
    return !is_proven;
}

/* Find out why a transfer reports no progress. Without a cause, it may only wait for the transfers of other shards. */
static bool is_stalled(const struct runs *runs, struct run *run, uint64_t now_ns, struct stall *stall)
{
    struct shard shard = shard_of(run);
    const struct shards alone = {.count = 1, .at = &shard};
    struct host_asked *hosts;
    unsigned host_count;
    struct workers workers;
    if (workers_ask(runs->admin, &shard, &workers) != AREG_OK ||
        shards_ask_hosts(runs->admin->inquiry, &alone, inquiry_answer_ns(runs->admin->inquiry), &hosts, &host_count) !=
            AREG_OK)
        return false;
    hosts_take_facts(hosts, host_count);
    const bool has_cause = lacks_quorum(&shard, hosts, host_count, stall) || are_held_up(&workers, stall);
    if (stall->end == RUN_END_STUCK)
        name_full_members(&shard, hosts, host_count, stall);
    const bool stands_still = now_ns >= runs->changed_ns + u64_max(runs->admin->inquiry->timeout_ns, STILL_NS_MIN);
    hosts_free(hosts, host_count);
    struct stall cut = {0};
    if (has_cause || !are_cut_off(runs, &shard, workers_busy(&workers), &cut))
        return has_cause || stands_still;
    *stall = cut;
    return true;
}

bool runs_have_met_map(const struct runs *runs)
{
    for (unsigned i = 0; i < runs->count; i++)
        if (runs->at[i].later_serial > 0)
            return true;
    return false;
}

bool runs_find_cause(const struct runs *runs, struct run *run)
{
    struct stall stall;
    const bool has_cause = is_stalled(runs, run, 0, &stall);
    if (has_cause)
        snprintf(run->detail, sizeof run->detail, "%s", stall.text);
    return has_cause;
}

/* Give up a run whose steps are answered but make no progress. The engine itself times out steps that get no answer. */
static void check_patience(struct runs *runs, struct run *run, uint64_t now_ns)
{
    const uint64_t patience_ns = runs->admin->inquiry->timeout_ns;
    if (now_ns < run->changed_ns + patience_ns + patience_ns / 8)
        return;
    run->changed_ns = now_ns;
    runs->admin->inquiry->wasted_ns += patience_ns;
    struct stall stall;
    if (run->progress.step == RECONFIGURE_TRANSFERRING && !is_stalled(runs, run, now_ns, &stall))
        return;
    if (run->progress.step != RECONFIGURE_TRANSFERRING)
        list_missing(run, &stall);
    if (run->state == RUN_UNDER_WAY) /* it may have ended during the queries */
        give_up(runs, run, stall.end, stall.text);
}

/* `throttle` misses a shard that becomes pending after its look. That one still has the limit that it began with. */
static void pass_on_throttle(const struct runs *runs, struct run *run)
{
    if (!run->rescue || !run->plan || run->progress.step != RECONFIGURE_TRANSFERRING ||
        run->progress.bytes_per_s != run->bytes_per_s || run->bytes_per_s == runs->bytes_per_s)
        return;
    const struct shard shard = shard_of(run);
    const struct pace pace = {.sets_rate = true, .bytes_per_s = runs->bytes_per_s};
    struct workers workers;
    run->bytes_per_s = pace.bytes_per_s;
    const enum areg_error error = workers_set_pace(runs->admin, &shard, &pace, &workers);
    (void)error; /* Workers that do not answer end the run with their own message. */
}

static void look_at_run(struct runs *runs, struct run *run)
{
    struct reconfigure_progress progress;
    if (!client_reconfigure_progress(port_of(runs)->engine, run->op.engine_id, &progress))
        return;
    const uint64_t now_ns = port_now_ns(port_of(runs));
    if (!progress_is_same(&progress, &run->progress)) {
        runs->changed_ns = run->changed_ns = now_ns;
        runs->admin->inquiry->wasted_ns = 0;
    }
    /* A worker that waits for its rate limit goes on reporting bytes, even when it has lost its quorum. */
    if (progress.bytes != run->progress.bytes)
        runs->changed_ns = now_ns;
    if ((progress.is_own || run->rescue) && progress.has_reports)
        follow_throttle(run, progress.bytes_per_s);
    run->progress = progress;
    if (runs->is_trial && progress.step > RECONFIGURE_JOINING)
        give_up(runs, run, RUN_END_INTERRUPTED, ""); /* It has met another change, and would complete it. */
    check_patience(runs, run, now_ns);
    pass_on_throttle(runs, run);
}

void run_skip(struct run *run)
{
    run->state = RUN_WAITING;
    run->error = AREG_ECANCELED;
    snprintf(run->detail, sizeof run->detail, "interrupted before it began");
}

static void interrupt(struct runs *runs, unsigned begun_count)
{
    runs->was_interrupted = true;
    for (unsigned i = 0; i < runs->count; i++) {
        struct run *run = &runs->at[i];
        if (run->state == RUN_UNDER_WAY)
            give_up(runs, run, RUN_END_INTERRUPTED, "interrupted");
        if (i >= begun_count)
            run_skip(run);
    }
}

/* The command is dead, so it cannot learn what has become of its runs. */
static void abandon(struct runs *runs, unsigned begun_count)
{
    for (struct run *run = runs->at; run < runs->at + begun_count; run++) {
        if (run->state != RUN_UNDER_WAY)
            continue;
        port_abandon(port_of(runs), &run->op);
        run->state = RUN_ENDED;
        run->end = RUN_END_INTERRUPTED;
        run->error = AREG_EMAYBE;
    }
    interrupt(runs, begun_count);
}

static unsigned count_at_once(const struct runs *runs)
{
    uint64_t ended_count = 0;
    uint64_t bytes = 0;
    for (const struct run *run = runs->at; run < runs->at + runs->count; run++) {
        ended_count += run->state == RUN_ENDED && run->error == AREG_OK;
        bytes += run->progress.bytes;
    }
    return ended_count >= RUNS_AT_ONCE && bytes < ended_count * SMALL_RUN_BYTES_MAX ? SMALL_RUNS_AT_ONCE : RUNS_AT_ONCE;
}

/* Whether a full member has to end the copies of earlier shards first. A run that stands still is given up in time. */
static bool waits_for_room(const struct runs *runs, const struct run *next)
{
    if (!next->plan || !next->plan->is_paced)
        return false;
    unsigned count = 0;
    bool is_over_limit = false;
    for (const struct run *run = runs->at; run < next; run++) {
        if (run->state != RUN_UNDER_WAY)
            continue;
        count += run->shard->pool == next->shard->pool;
        is_over_limit |= run->plan && run->plan->is_paced && run->plan->moving_count_max == 0;
    }
    return count >= next->plan->moving_count_max && (count > 0 || is_over_limit);
}

void runs_run(struct runs *runs)
{
    unsigned begun_count = 0;
    for (;;) {
        unsigned active_count = 0;
        bool is_paused = false;
        for (struct run *run = runs->at; run < runs->at + begun_count; run++) {
            begin_again_if_readmitted(runs, run);
            active_count += run->state == RUN_UNDER_WAY;
            is_paused |= run->state == RUN_UNDER_WAY ? run->progress.is_paused : run->end == RUN_END_PAUSED;
            if (run->state == RUN_UNDER_WAY)
                look_at_run(runs, run);
        }
        if (is_paused && active_count == 0 && begun_count < runs->count)
            interrupt(runs, begun_count);
        const unsigned active_max = count_at_once(runs);
        while (active_count < active_max && begun_count < runs->count && !runs->was_interrupted && !is_paused &&
               !waits_for_room(runs, &runs->at[begun_count])) {
            struct run *run = &runs->at[begun_count++];
            begin_run(runs, run);
            active_count += run->state == RUN_UNDER_WAY;
        }
        if (runs->watch && !runs->watch(runs))
            interrupt(runs, begun_count);
        if (active_count == 0 && (begun_count == runs->count || runs->was_interrupted))
            return;
        const uint64_t pause_ms = await_proof(runs) ? JOINING_MS : WATCH_MS;
        if (!port_wait(port_of(runs), port_now_ns(port_of(runs)) + pause_ms * MS)) {
            abandon(runs, begun_count);
            return;
        }
    }
}
