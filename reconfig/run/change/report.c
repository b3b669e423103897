#include "reconfig/run/change/report.h"

#include "core/register/key.h"
#include "reconfig/run/change/full_members.h"
#include "reconfig/run/change/verdict.h"

#include <stdlib.h>

/* ---------------------------------------------------------------- events */

static void tell_events(const struct admin *admin, struct run *run)
{
    const bool is_decided = run->progress.step >= RECONFIGURE_INSTALLING;
    if (run->is_decided || run->state == RUN_WAITING)
        return;
    if (run->state == RUN_UNDER_WAY && !run->plan && run->shard->has_pending)
        admin->console->show_event(admin, run->shard, "pending", &run->shard->pending);
    else if (run->state == RUN_UNDER_WAY && is_decided && run->progress.is_own)
        admin->console->show_event(admin, run->shard, "decided", &run->progress.target);
    else if (run->state == RUN_ENDED && run->plan && run->error == AREG_OK)
        admin->console->show_event(admin, run->shard, "decided", &run->shard->current);
    else
        return;
    run->is_decided = true;
}

static bool show_turn(struct runs *runs)
{
    const struct admin *admin = runs->admin;
    /* With a map, commands show a line for each pool instead. */
    for (unsigned i = 0; i < runs->count && runs->map_serial == 0; i++) {
        struct run *run = &runs->at[i];
        tell_events(admin, run);
        if (run->state == RUN_ENDED && !run->is_told) {
            run->is_told = true;
            if (run->error == AREG_OK && run->shard->has_current && run->shard->current.index != run->before.index)
                admin->console->show_event(admin, run->shard, "finalized", &run->shard->current);
        }
    }
    return admin->console->show_progress(admin, runs);
}

void runs_carry_out(struct runs *runs, double register_count)
{
    struct admin *admin = runs->admin;
    admin->console->open_progress(admin, register_count);
    runs->watch = show_turn;
    runs_run(runs);
    admin->console->close_progress(admin);
    runs->watch = NULL;
}

/* ---------------------------------------------------------------- lost registers */

/* A forced rescue may be filling the successor of the pending configuration. */
void runs_ask_for_lost(const struct runs *runs, struct lost_keys *lost)
{
    struct shards stuck = {.at = calloc(runs->count, sizeof *stuck.at)};
    for (const struct run *run = runs->at; stuck.at && run < runs->at + runs->count; run++) {
        if (!run_is_stuck(run))
            continue;
        struct shard *shard = &stuck.at[stuck.count++];
        *shard = *run->shard;
        shard->has_current = false;
        if (run->progress.target.index > shard->pending.index)
            shard->pending = run->progress.target;
    }
    struct host_asked *hosts = NULL;
    unsigned host_count = 0;
    enum areg_error error =
        stuck.at && shards_list_hosts(&stuck, &hosts, &host_count)
            ? hosts_ask(runs->admin->inquiry, hosts, host_count, inquiry_answer_ns(runs->admin->inquiry))
            : AREG_ENOMEM;
    for (unsigned i = 0; i < stuck.count && !error; i++)
        error = lost_keys_add(lost, runs->admin->inquiry, &stuck.at[i], hosts, host_count);
    lost->has_more |= error != AREG_OK;
    hosts_free(hosts, host_count);
    shards_fini(&stuck);
}

static const char *remedy_for_lost(const struct run *run)
{
    if (!run->rescue)
        return "write each anew or delete it, and run \"areg-reconfig resume\"; or give up all of them: areg-reconfig "
               "rescue --on-lost older (or delete)";
    if (run->rescue->on_lost == ON_LOST_OLDER)
        return "no older value is readable either; to delete them, repeat the command with --on-lost delete";
    return "if no other host can be brought back (see areg-reconfig status), repeat the command with --on-lost older "
           "(their newest readable values), or with --on-lost delete";
}

static void say_lost(const struct admin *admin, const struct run *stuck, const struct lost_keys *lost)
{
    char first[KEY_TEXT_BYTES];
    if (lost->count == 0) {
        admin_warn(admin, "for the next step, run: areg-reconfig status");
        return;
    }
    const struct slice name = lost_object(lost->at[0].pool, lost->at[0].key);
    admin_warn(admin, "%s%zu register%s lost, the first is %s\"%s\" in pool %s: %s", lost->has_more ? "more than " : "",
               lost->count, lost->count == 1 ? " is" : "s are", name.bytes > 0 ? "of object " : "",
               key_print(name.bytes > 0 ? name : lost->at[0].key, first), lost->at[0].pool->name,
               remedy_for_lost(stuck));
}

/* ---------------------------------------------------------------- the report */

void report_discard(struct report *report, const struct host_id *id)
{
    if (report->discarded_count < sizeof report->discarded / sizeof report->discarded[0])
        report->discarded[report->discarded_count++] = *id;
}

void report_tell(const struct admin *admin, struct report *report)
{
    const struct runs *runs = report->runs;
    const struct run *stuck = NULL;
    for (unsigned i = 0; runs && i < runs->count; i++)
        stuck = run_is_stuck(&runs->at[i]) ? &runs->at[i] : stuck;
    if (stuck)
        runs_ask_for_lost(runs, &report->lost);
    admin->console->show_report(admin, report);
    if (stuck)
        say_lost(admin, stuck, &report->lost);
    if (report->discarded_count > 0 && admin->inquiry->port->is_secure)
        admin_say(admin, "a removed host keeps full access until you remove its key: areg-reconfig allow del HOST");
    lost_keys_fini(&report->lost);
}

void run_warn_of_failure(const struct admin *admin, const struct run *run)
{
    const struct run_verdict verdict = verdict_of(run);
    const bool has_both = verdict.reason[0] && run->detail[0];
    admin_warn(admin, "%s: %s%s%s; %s", shard_name(run->shard).text, verdict.reason, has_both ? ": " : "", run->detail,
               verdict.consequence);
}

/* An unknown outcome takes precedence; otherwise the first error does. */
static enum exit_code worst_code(enum exit_code a, enum exit_code b)
{
    if (a == EXIT_CODE_UNKNOWN_OUTCOME || b == EXIT_CODE_UNKNOWN_OUTCOME)
        return EXIT_CODE_UNKNOWN_OUTCOME;
    return a ? a : b;
}

/* The former members that no longer belong to any shard. */
static void find_discarded(const struct shards *shards, const struct runs *runs, struct report *report)
{
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (shard->error && runs->map_serial == 0 && !shard->is_selected)
            return; /* It may have members that we do not know of. */
    for (unsigned i = 0; i < runs->count; i++) {
        const struct config *config = &runs->at[i].before;
        for (unsigned j = 0; j < config->member_count && runs->at[i].error == AREG_OK; j++) {
            const struct host_id *id = &config->members[j].id;
            bool is_repeated = shards_have_host(shards, id);
            for (unsigned earlier = 0; earlier < i && !is_repeated; earlier++)
                is_repeated = config_member_index(&runs->at[earlier].before, id) >= 0;
            if (!is_repeated)
                report_discard(report, id);
        }
    }
}

enum exit_code runs_report(const struct shards *shards, const struct runs *runs, const struct proposal *proposal)
{
    const struct admin *admin = runs->admin;
    enum exit_code code = EXIT_CODE_OK;
    for (const struct run *run = runs->at; run < runs->at + runs->count; run++) {
        const enum exit_code run_code = verdict_of(run).code;
        code = worst_code(code, run_code);
        const bool is_explained = admin->explains_signal && runs->was_interrupted;
        if (run_code && !is_explained && !(run->rescue && run->error == AREG_ECANCELED)) /* A rescue says that once. */
            run_warn_of_failure(admin, run);
    }
    const enum exit_code overflow = code ? EXIT_CODE_OK : full_members_check(shards, runs);
    struct report report = {.runs = runs, .proposal = proposal};
    if (!overflow)
        find_discarded(shards, runs, &report);
    report_tell(admin, &report);
    for (const struct run *run = runs->at; overflow && run < runs->at + runs->count; run++)
        if (!run->rescue && (run == runs->at || run->shard->pool != run[-1].shard->pool))
            admin_warn(admin, "decommission no host yet; to take the change back, run: areg-reconfig undo --pool %s",
                       run->shard->pool->name);
    admin->console->cache_configs(admin, shards);
    return code ? code : overflow;
}

enum exit_code runs_complete(struct shards *shards, struct runs *runs, const struct proposal *proposal,
                             double register_count)
{
    runs_carry_out(runs, register_count);
    return runs_report(shards, runs, proposal);
}
