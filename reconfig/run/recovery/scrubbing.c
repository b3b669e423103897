#include "reconfig/run/recovery/scrubbing.h"

#include "core/base/backoff.h"
#include "core/base/time_units.h"
#include "core/text/units.h"
#include "reconfig/health/findings.h"
#include "reconfig/health/settle.h"
#include "reconfig/run/checks.h"

#include <stdlib.h>

static const struct backoff look_backoff = {.first_ns = 5 * MS, .max_ns = 250 * MS};

/* ---------------------------------------------------------------- beginning */

static enum exit_code check_view(const struct scrubbing *scrubbing)
{
    const struct admin *admin = scrubbing->admin;
    const struct cluster_view *view = &scrubbing->before;
    enum exit_code code = shards_check_access(admin, &view->shards);
    if (!code)
        code = hosts_check_admin(admin, view->hosts, view->host_count);
    for (const struct shard *shard = view->shards.at; !code && shard < view->shards.at + view->shards.count; shard++)
        if (shard->is_selected && !shard->has_current)
            code = admin_fail_with(admin, EXIT_CODE_UNAVAILABLE, "%s: its members are unknown: %s",
                                   shard_name(shard).text, shard->detail);
    return code ? code : view_check_members(admin, view, scrubbing->ids, scrubbing->id_count);
}

static bool is_chosen(const struct scrubbing *scrubbing, const struct host_asked *host)
{
    for (unsigned i = 0; i < scrubbing->id_count; i++)
        if (host_id_equal(&scrubbing->ids[i], &host->id))
            return true;
    return scrubbing->id_count == 0 && findings_of_host(&scrubbing->before, host).is_member;
}

static enum areg_error begin_runs(struct scrubbing *scrubbing)
{
    const struct cluster_view *view = &scrubbing->before;
    const uint64_t now_ns = port_now_ns(scrubbing->admin->inquiry->port);
    scrubbing->runs = calloc(view->host_count + 1, sizeof *scrubbing->runs);
    scrubbing->queries = calloc(view->host_count + 1, sizeof *scrubbing->queries);
    if (!scrubbing->runs || !scrubbing->queries)
        return AREG_ENOMEM;
    hosts_take_facts(view->hosts, view->host_count);
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (is_chosen(scrubbing, host))
            scrubbing->runs[scrubbing->run_count++] =
                scrub_run_begin(host, findings_of_host(view, host).state, scrubbing->request, now_ns);
    return AREG_OK;
}

/* ---------------------------------------------------------------- waiting */

static bool is_awaited(const struct scrubbing *scrubbing, const struct scrub_run *run)
{
    return scrubbing->is_detached ? run->state == SCRUB_ASKING : scrub_run_is_active(run);
}

unsigned scrubbing_count_awaited(const struct scrubbing *scrubbing)
{
    unsigned count = 0;
    for (unsigned i = 0; i < scrubbing->run_count; i++)
        count += is_awaited(scrubbing, &scrubbing->runs[i]);
    return count;
}

static enum areg_error take_turn(struct scrubbing *scrubbing)
{
    const struct admin *admin = scrubbing->admin;
    unsigned count = 0;
    for (unsigned i = 0; i < scrubbing->run_count; i++)
        if (is_awaited(scrubbing, &scrubbing->runs[i]))
            scrubbing->queries[count++] = scrub_run_query(&scrubbing->runs[i]);
    /* Each host has a timeout of its own, so one that has missed a turn is still awaited. */
    const uint64_t wasted_ns = admin->inquiry->wasted_ns;
    admin->inquiry->wasted_ns = 0;
    const enum areg_error error =
        hosts_ask(admin->inquiry, scrubbing->queries, count, inquiry_answer_ns(admin->inquiry));
    admin->inquiry->wasted_ns += wasted_ns;
    hosts_take_facts(scrubbing->queries, count);
    for (unsigned i = 0, next = 0; i < scrubbing->run_count && !error; i++)
        if (is_awaited(scrubbing, &scrubbing->runs[i]))
            scrub_run_hear(&scrubbing->runs[i], &scrubbing->queries[next++], port_now_ns(admin->inquiry->port),
                           scrubbing->timeout_ns);
    hosts_fini(scrubbing->queries, count);
    return error;
}

static enum areg_error await_runs(struct scrubbing *scrubbing)
{
    const struct admin *admin = scrubbing->admin;
    admin->console->open_progress(admin, 0);
    enum areg_error error = take_turn(scrubbing);
    for (unsigned look_count = 0; !error && scrubbing_count_awaited(scrubbing) > 0; look_count++) {
        inquiry_pause(admin->inquiry, backoff_ns(look_backoff, look_count));
        scrubbing->was_interrupted = !admin->console->show_scrubbing(admin, scrubbing);
        if (scrubbing->was_interrupted)
            break;
        error = take_turn(scrubbing);
    }
    admin->console->close_progress(admin);
    return error;
}

/* ---------------------------------------------------------------- results */

/* A scrub may take hours, and configurations may change meanwhile. A missing quorum was awaited long enough. */
static enum areg_error look_again(struct scrubbing *scrubbing)
{
    struct inquiry *inquiry = scrubbing->admin->inquiry;
    const uint64_t patience_ns =
        scrubbing->before.shards.unknown_count > 0 ? inquiry_polling_ns(inquiry) : inquiry->timeout_ns;
    const enum areg_error error = shards_look(inquiry, patience_ns, &scrubbing->after.shards);
    return error ? error : view_ask(inquiry, VIEW_MEMBERS, &scrubbing->after);
}

static int find_least_spare_count(const struct cluster_view *view)
{
    int least = MEMBER_COUNT_MAX;
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++) {
        const int count = shard_health(shard, view->hosts, view->host_count, NULL, 0).read_spare_count;
        least = shard->is_selected && count < least ? count : least;
    }
    return least < 0 ? -1 : least;
}

static void judge(struct scrubbing *scrubbing)
{
    struct cluster_view *view = &scrubbing->after;
    scrubbing->is_judged = true;
    scrubbing->is_whole = true;
    settle_view(scrubbing->admin->inquiry, view);
    for (const struct scrub_run *run = scrubbing->runs; run < scrubbing->runs + scrubbing->run_count; run++) {
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, &run->host->id);
        if (!host || run->state != SCRUB_FINISHED)
            continue;
        view->hosts[host - view->hosts].facts.has_repaired = true;
        const struct lack lack = findings_lack(view, host);
        scrubbing->is_whole &= !lack_is_open(lack) && lack.lost_count == 0;
    }
    census_take(view, &scrubbing->census);
    scrubbing->health = findings_worst_health(view);
    scrubbing->read_spare_count = find_least_spare_count(view);
    /* A scrub of all hosts also covers what spans several registers. */
    if (scrubbing->request.reads_fragments && scrubbing->id_count == 0)
        scrubbing->check_timeout_ns = view->shards.unknown_count > 0 ? look_backoff.max_ns : scrubbing->timeout_ns;
}

static const struct cluster_view *latest_view(const struct scrubbing *scrubbing)
{
    return scrubbing->is_judged ? &scrubbing->after : &scrubbing->before;
}

struct lack scrubbing_remainder(const struct scrubbing *scrubbing, const struct scrub_run *run)
{
    const struct cluster_view *view = latest_view(scrubbing);
    const struct host_asked *host = hosts_find(view->hosts, view->host_count, &run->host->id);
    return host ? findings_lack(view, host) : (struct lack){0};
}

/* Say why a host has not finished, if it has not. */
static enum exit_code explain_run(const struct scrubbing *scrubbing, const struct scrub_run *run)
{
    const struct admin *admin = scrubbing->admin;
    const struct cluster_view *view = latest_view(scrubbing);
    const char *id = run->host->id.text;
    const struct host_asked *host = hosts_find(view->hosts, view->host_count, &run->host->id);
    const enum member_state state = host ? findings_of_host(view, host).state : MEMBER_UP;
    char text[STATE_TEXT_BYTES];
    switch (run->state) {
    case SCRUB_ASKING:
    case SCRUB_RUNNING:
    case SCRUB_FINISHED:
        break;
    case SCRUB_STALLED:
        admin_warn(admin, "%s has %s for %s; it continues by itself when it can: see areg-reconfig status", id,
                   run->is_away ? "not served" : "made no progress", units_print_duration(scrubbing->timeout_ns, text));
        return EXIT_CODE_UNAVAILABLE;
    case SCRUB_NOT_SERVING:
        admin_warn(admin, "%s was not checked: %s", id,
                   state == MEMBER_UP ? "it did not take the request; try again"
                                      : findings_state_text(state, host, text));
        return EXIT_CODE_UNAVAILABLE;
    case SCRUB_TOO_OLD:
        admin_warn(admin, "%s was not checked: it " LEVEL_TOO_OLD_TEXT, id);
        return EXIT_CODE_VERSION;
    case SCRUB_DENIED:
        admin_warn(admin, "%s was not checked: access denied; this command needs an admin's key that it lists", id);
        return EXIT_CODE_DENIED;
    }
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- the procedure */

enum exit_code scrubbing_run(struct scrubbing *scrubbing)
{
    struct admin *admin = scrubbing->admin;
    enum exit_code code = admin_take_view(admin, VIEW_MEMBERS, &scrubbing->before);
    if (!code)
        code = check_view(scrubbing);
    if (!code)
        code = admin_fail(admin, begin_runs(scrubbing));
    if (code)
        return code;
    const bool has_work = scrubbing_count_awaited(scrubbing) > 0;
    code = admin_fail(admin, await_runs(scrubbing));
    if (code || !has_work || scrubbing->is_detached || scrubbing->was_interrupted)
        return code;
    code = admin_fail(admin, look_again(scrubbing));
    if (!code)
        judge(scrubbing);
    return code;
}

void scrubbing_check(struct scrubbing *scrubbing, scrubbing_export_fn *export, areg_problem_fn *show, void *arg)
{
    if (scrubbing->check_timeout_ns == 0)
        return;
    const struct admin *admin = scrubbing->admin;
    const struct areg_export_options options = {.struct_bytes = sizeof options,
                                                .timeout_ms = (uint32_t)(scrubbing->check_timeout_ns / MS),
                                                .pool = admin->pool_name,
                                                .problem = show,
                                                .arg = arg};
    struct areg_backup_report report = {.struct_bytes = sizeof report};
    const enum areg_error error = export(admin, &options, &report);
    if (error)
        admin_warn(admin, "not all logs, queues and objects were checked: %s", report.detail);
    scrubbing->check_code = exit_code_of(error);
    scrubbing->broken_count = report.unreadable_count;
    if (scrubbing->broken_count > 0)
        scrubbing->health = HEALTH_STOPPED;
}

/* Lacking fragments take precedence over hosts that have not finished. */
enum exit_code scrubbing_conclude(const struct scrubbing *scrubbing)
{
    enum exit_code code = EXIT_CODE_OK;
    for (unsigned i = 0; i < scrubbing->run_count; i++) {
        const enum exit_code run_code = explain_run(scrubbing, &scrubbing->runs[i]);
        code = code ? code : run_code;
    }
    if (scrubbing->was_interrupted) {
        admin_warn(scrubbing->admin, "interrupted; the hosts continue: for the result see areg-reconfig status");
        return exit_code_of(AREG_ECANCELED);
    }
    if (scrubbing->broken_count > 0)
        return health_exit_code(HEALTH_STOPPED);
    if (scrubbing->is_judged && !scrubbing->is_whole)
        return health_exit_code(scrubbing->health > HEALTH_DEGRADED ? scrubbing->health : HEALTH_DEGRADED);
    return code ? code : scrubbing->check_code;
}

void scrubbing_fini(struct scrubbing *scrubbing)
{
    free(scrubbing->runs);
    free(scrubbing->queries);
    view_drop(&scrubbing->after);
    view_drop(&scrubbing->before);
}
