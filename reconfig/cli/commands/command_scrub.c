/* areg-reconfig scrub and repair: make hosts check and rebuild their fragments now, and wait for the result. */
#include "client/health/findings.h"
#include "client/health/settle.h"
#include "core/cli/table.h"
#include "core/minmax.h"
#include "core/os/clock.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "reconfig/cli/broken.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/print/census_text.h"
#include "reconfig/cli/print/health_text.h"
#include "reconfig/cli/print/next_step_text.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/cli/signals.h"
#include "reconfig/run/checks.h"
#include "reconfig/run/scrubs.h"

#include <inttypes.h>
#include <stdlib.h>

#define LOOK_NS_FIRST UINT64_C(5000000)
#define LOOK_NS_MAX UINT64_C(250000000)

/** One run of either command. */
struct scrubbing {
    struct admin *admin;
    struct scrub request;
    bool is_detached; /* --no-wait */
    bool was_interrupted;
    uint64_t timeout_ns; /* for a host's progress */
    unsigned run_count;
    struct scrub_run *runs;
    struct host_asked *queries; /* room for one for each run */
};

/* ---------------------------------------------------------------- waiting */

static bool is_awaited(const struct scrubbing *scrubbing, const struct scrub_run *run)
{
    return scrubbing->is_detached ? run->state == SCRUB_ASKING : scrub_run_is_active(run);
}

static unsigned count_awaited(const struct scrubbing *scrubbing)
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
            scrub_run_hear(&scrubbing->runs[i], &scrubbing->queries[next++], clock_now_ns(), scrubbing->timeout_ns);
    hosts_fini(scrubbing->queries, count);
    return error;
}

static void show_progress(const struct scrubbing *scrubbing)
{
    struct scrub_run sum = {0};
    uint64_t total_count = 0;
    unsigned host_count = 0;
    char bytes[UNITS_TEXT_BYTES];
    for (const struct scrub_run *run = scrubbing->runs; run < scrubbing->runs + scrubbing->run_count; run++) {
        if (run->state > SCRUB_FINISHED)
            continue;
        host_count++;
        total_count += run->host->status.register_count.value;
        sum.register_count += run->register_count;
        sum.bytes += run->bytes;
        sum.damaged_count += run->damaged_count;
        sum.rebuilt_count += run->rebuilt_count;
    }
    const double share = (double)sum.register_count / ((double)total_count + 1);
    fprintf(stderr, "\r\033[K%u of %u hosts done, ", host_count - count_awaited(scrubbing), host_count);
    if (scrubbing->request.reads_fragments)
        fprintf(stderr, "%.0f %% read (%s), %" PRIu64 " damaged, ", share < 1 ? 100 * share : 100,
                units_print_bytes(sum.bytes, bytes), sum.damaged_count);
    fprintf(stderr, "%" PRIu64 " rebuilt", sum.rebuilt_count);
}

static enum areg_error await_runs(struct scrubbing *scrubbing)
{
    const bool is_shown = stream_is_lively(stderr) && !scrubbing->admin->call->flags.quiet;
    const int signal_fd = signals_open();
    enum areg_error error = take_turn(scrubbing);
    for (uint64_t pause_ns = LOOK_NS_FIRST; !error && count_awaited(scrubbing) > 0;) {
        if (is_shown)
            show_progress(scrubbing);
        inquiry_pause(scrubbing->admin->inquiry, pause_ns);
        scrubbing->was_interrupted = signals_take(signal_fd);
        if (scrubbing->was_interrupted)
            break;
        error = take_turn(scrubbing);
        pause_ns = u64_min(2 * pause_ns, LOOK_NS_MAX);
    }
    if (is_shown)
        fputs("\r\033[K", stderr);
    signals_close(signal_fd);
    return error;
}

/* ---------------------------------------------------------------- results */

/* Say why a host has not finished, if it has not. */
static enum exit_code explain_run(const struct scrubbing *scrubbing, const struct cluster_view *view,
                                  const struct scrub_run *run)
{
    const struct admin *admin = scrubbing->admin;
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
        call_warn(admin->call, "%s has %s for %s; it continues by itself when it can: see areg-reconfig status", id,
                  run->is_away ? "not served" : "made no progress", units_print_duration(scrubbing->timeout_ns, text));
        return EXIT_CODE_UNAVAILABLE;
    case SCRUB_NOT_SERVING:
        call_warn(admin->call, "%s was not checked: %s", id,
                  state == MEMBER_UP ? "it did not take the request; try again"
                                     : findings_state_text(state, host, text));
        return EXIT_CODE_UNAVAILABLE;
    case SCRUB_UNSUPPORTED:
        call_warn(admin->call, "%s was not checked: its release has no scrub and no repair; upgrade it", id);
        return EXIT_CODE_VERSION;
    case SCRUB_DENIED:
        call_warn(admin->call, "%s was not checked: access denied; this command needs an admin's key that it lists",
                  id);
        return EXIT_CODE_DENIED;
    }
    return EXIT_CODE_OK;
}

static struct lack find_remainder(const struct cluster_view *view, const struct scrub_run *run)
{
    const struct host_asked *host = hosts_find(view->hosts, view->host_count, &run->host->id);
    return host ? findings_lack(view, host) : (struct lack){0};
}

static bool has_begun(const struct scrub_run *run)
{
    return run->state != SCRUB_ASKING && run->state <= SCRUB_STALLED;
}

struct run_row {
    char id[HOST_ID_BYTES_MAX + 1];
    char registers[UNITS_TEXT_BYTES];
    char bytes[UNITS_TEXT_BYTES];
    char damaged[UNITS_TEXT_BYTES];
    char rebuilt[UNITS_TEXT_BYTES];
    char remaining[LACK_TEXT_BYTES];
};

static void fill_row(const struct cluster_view *view, const struct scrub_run *run, struct run_row *row)
{
    snprintf(row->id, sizeof row->id, "%s", run->host->id.text);
    snprintf(row->registers, sizeof row->registers, "%" PRIu64, run->register_count);
    units_print_bytes(run->bytes, row->bytes);
    snprintf(row->damaged, sizeof row->damaged, "%" PRIu64, run->damaged_count);
    snprintf(row->rebuilt, sizeof row->rebuilt, "%" PRIu64, run->rebuilt_count);
    lack_print(find_remainder(view, run), row->remaining);
    if (run->state != SCRUB_FINISHED)
        snprintf(row->remaining, sizeof row->remaining, "not finished");
}

static void print_table(const struct scrubbing *scrubbing, const struct cluster_view *view)
{
    struct column scrub_columns[] = {{"host", -4, offsetof(struct run_row, id)},
                                     {"registers", 9, offsetof(struct run_row, registers)},
                                     {"read", 10, offsetof(struct run_row, bytes)},
                                     {"damaged", 7, offsetof(struct run_row, damaged)},
                                     {"rebuilt", 7, offsetof(struct run_row, rebuilt)},
                                     {"remaining", -9, offsetof(struct run_row, remaining)},
                                     {0}};
    struct column repair_columns[] = {scrub_columns[0], scrub_columns[4], scrub_columns[5], {0}};
    struct column *columns = scrubbing->request.reads_fragments ? scrub_columns : repair_columns;
    struct run_row row;
    for (unsigned i = 0; i < scrubbing->run_count; i++) {
        fill_row(view, &scrubbing->runs[i], &row);
        table_fit(columns, &row);
    }
    for (unsigned i = 0, count = 0; i < scrubbing->run_count; i++) {
        if (!has_begun(&scrubbing->runs[i]))
            continue;
        if (count++ == 0)
            table_print(columns, NULL, stdout);
        fill_row(view, &scrubbing->runs[i], &row);
        table_print(columns, &row, stdout);
    }
}

static void print_runs_json(struct json_writer *json, const struct scrubbing *scrubbing,
                            const struct cluster_view *view)
{
    static const char *const outcomes[] = {
        [SCRUB_ASKING] = "not_begun", [SCRUB_RUNNING] = "running",         [SCRUB_FINISHED] = "finished",
        [SCRUB_STALLED] = "stalled",  [SCRUB_NOT_SERVING] = "not_serving", [SCRUB_UNSUPPORTED] = "unsupported",
        [SCRUB_DENIED] = "denied",
    };
    json_begin_array(json, "hosts");
    for (const struct scrub_run *run = scrubbing->runs; run < scrubbing->runs + scrubbing->run_count; run++) {
        json_begin_object(json, NULL);
        json_string(json, "id", run->host->id.text);
        json_string(json, "outcome", outcomes[run->state]);
        json_uint(json, "registers", run->register_count);
        json_uint(json, "bytes", run->bytes);
        json_uint(json, "damaged", run->damaged_count);
        json_uint(json, "rebuilt", run->rebuilt_count);
        if (run->state == SCRUB_FINISHED)
            lack_print_json(json, "lacks", find_remainder(view, run));
        else
            json_null(json, "lacks");
        json_end_object(json);
    }
    json_end_array(json);
}

static enum exit_code explain_runs(const struct scrubbing *scrubbing, const struct cluster_view *view)
{
    enum exit_code code = EXIT_CODE_OK;
    fflush(stdout);
    for (unsigned i = 0; i < scrubbing->run_count; i++) {
        const enum exit_code run_code = explain_run(scrubbing, view, &scrubbing->runs[i]);
        code = code ? code : run_code;
    }
    return code;
}

/* After --no-wait or Ctrl-C, or if no host could begin. */
static enum exit_code report_start(const struct scrubbing *scrubbing, const struct cluster_view *view)
{
    const struct call *call = scrubbing->admin->call;
    unsigned count = 0;
    if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        print_runs_json(&json, scrubbing, view);
        json_end_document(&json);
    }
    for (unsigned i = 0; i < scrubbing->run_count && !call->flags.json; i++)
        if (scrubbing->runs[i].state == SCRUB_RUNNING)
            printf("%s %s", count++ ? "" : "running on:", scrubbing->runs[i].host->id.text);
    if (count > 0)
        putchar('\n');
    const enum exit_code code = explain_runs(scrubbing, view);
    if (!scrubbing->was_interrupted)
        return code;
    call_warn(call, "interrupted; the hosts continue: for the result see areg-reconfig status");
    return exit_code_of(AREG_ECANCELED);
}

/* A scrub of all hosts also covers what spans several registers. */
static enum exit_code check_across_registers(const struct scrubbing *scrubbing, const struct cluster_view *view,
                                             struct json_writer *json, uint64_t *broken_count)
{
    const struct admin *admin = scrubbing->admin;
    if (!scrubbing->request.reads_fragments || admin->call->word_count > 0)
        return EXIT_CODE_OK;
    /* A missing quorum was awaited long enough. */
    const uint64_t timeout_ns = view->shards.unknown_count > 0 ? LOOK_NS_MAX : scrubbing->timeout_ns;
    return broken_print(admin, json, (uint32_t)(timeout_ns / 1000000), broken_count);
}

/* Lacking fragments take precedence over hosts that have not finished. */
static enum exit_code report_end(const struct scrubbing *scrubbing, struct cluster_view *view)
{
    const struct admin *admin = scrubbing->admin;
    bool is_whole = true;
    settle_view(admin->inquiry, view);
    for (const struct scrub_run *run = scrubbing->runs; run < scrubbing->runs + scrubbing->run_count; run++) {
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, &run->host->id);
        if (!host || run->state != SCRUB_FINISHED)
            continue;
        view->hosts[host - view->hosts].facts.has_repaired = true;
        const struct lack lack = findings_lack(view, host);
        is_whole &= !lack_is_open(lack) && lack.lost_count == 0;
    }
    struct census census;
    census_take(view, &census);
    const enum health health = findings_worst_health(view);
    uint64_t broken_count = 0;
    enum exit_code check_code;
    if (admin->call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        print_runs_json(&json, scrubbing, view);
        check_code = check_across_registers(scrubbing, view, &json, &broken_count);
        json_string(&json, "health", health_json_name(broken_count > 0 ? HEALTH_STOPPED : health));
        census_print_json(&json, view, &census);
        json_end_document(&json);
    } else {
        print_table(scrubbing, view);
        putchar('\n');
        findings_print_warnings(stdout, admin->inquiry->cluster, view);
        census_print(stdout, view, &census, admin->call->flags.verbose);
        fflush(stdout);
        check_code = check_across_registers(scrubbing, view, NULL, &broken_count);
        struct next_step next;
        next_step_take(view, admin->pool_name, &next);
        next_step_show(admin->call, &next);
    }
    const enum exit_code code = explain_runs(scrubbing, view);
    if (broken_count > 0)
        return health_exit_code(HEALTH_STOPPED);
    if (!is_whole)
        return health_exit_code(health > HEALTH_DEGRADED ? health : HEALTH_DEGRADED);
    return code ? code : check_code;
}

/* ---------------------------------------------------------------- the commands */

static bool is_chosen(const struct admin *admin, const struct cluster_view *view, const struct host_id *ids,
                      const struct host_asked *host)
{
    for (unsigned i = 0; i < admin->call->word_count; i++)
        if (host_id_equal(&ids[i], &host->id))
            return true;
    return admin->call->word_count == 0 && findings_of_host(view, host).is_member;
}

static enum exit_code scrub_hosts(struct scrubbing *scrubbing, struct cluster_view *view, const struct host_id *ids)
{
    struct admin *admin = scrubbing->admin;
    hosts_take_facts(view->hosts, view->host_count);
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (is_chosen(admin, view, ids, host))
            scrubbing->runs[scrubbing->run_count++] =
                scrub_run_begin(host, findings_of_host(view, host).state, scrubbing->request, clock_now_ns());
    const bool has_work = count_awaited(scrubbing) > 0;
    const enum areg_error error = await_runs(scrubbing);
    if (error)
        return admin_fail(admin, error);
    if (!has_work || scrubbing->is_detached || scrubbing->was_interrupted)
        return report_start(scrubbing, view);
    /* A scrub may take hours, and configurations may change meanwhile. A missing quorum was awaited long enough. */
    struct cluster_view after = {0};
    struct inquiry *inquiry = admin->inquiry;
    const uint64_t patience_ns = view->shards.unknown_count > 0 ? inquiry_polling_ns(inquiry) : inquiry->timeout_ns;
    enum exit_code code = admin_fail(admin, shards_look(inquiry, patience_ns, &after.shards));
    if (!code)
        code = admin_fail(admin, view_ask(inquiry, VIEW_MEMBERS, &after));
    if (!code)
        code = report_end(scrubbing, &after);
    view_drop(&after);
    return code;
}

static enum exit_code check_view(const struct admin *admin, const struct cluster_view *view, const struct host_id *ids)
{
    enum exit_code code = shards_check_access(admin, &view->shards);
    if (!code)
        code = hosts_check_admin(admin, view->hosts, view->host_count);
    for (const struct shard *shard = view->shards.at; !code && shard < view->shards.at + view->shards.count; shard++)
        if (shard->is_selected && !shard->has_current)
            code = call_fail(admin->call, EXIT_CODE_UNAVAILABLE, "%s: its members are unknown: %s",
                             shard_name(shard).text, shard->detail);
    return code ? code : view_check_members(admin, view, ids);
}

static enum exit_code run_either(struct call *call)
{
    struct admin *admin = call->own;
    struct scrubbing scrubbing = {.admin = admin, .request.reads_fragments = call->command == &command_scrub};
    const struct flag flags[] = {
        {"no-wait", 0, FLAG_SWITCH, &scrubbing.is_detached, NULL, "exit as soon as the hosts have begun", 0, 0}, {0}};
    struct host_id ids[ADMIN_WORD_COUNT_MAX];
    struct cluster_view view = {0};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    scrubbing.timeout_ns = call->flags.timeout_ms * UINT64_C(1000000);
    if (!call->flags.is_timeout_given)
        call->flags.timeout_ms = TIMEOUT_MS_QUICK; /* Wait for quorums only as long as status does. */
    code = admin_parse_hosts(admin, ids);
    if (!code)
        code = admin_take_view(admin, VIEW_MEMBERS, &view);
    if (!code)
        code = check_view(admin, &view, ids);
    scrubbing.runs = calloc(view.host_count + 1, sizeof *scrubbing.runs);
    scrubbing.queries = calloc(view.host_count + 1, sizeof *scrubbing.queries);
    if (!code)
        code =
            scrubbing.runs && scrubbing.queries ? scrub_hosts(&scrubbing, &view, ids) : admin_fail(admin, AREG_ENOMEM);
    free(scrubbing.runs);
    free(scrubbing.queries);
    view_drop(&view);
    return code;
}

#define EXIT_CODES_TEXT                                                                                                \
    "Exit code: 0 the hosts have all their fragments; 10, 11 or 12 as for status, if some still lack any; 3 a host\n"  \
    "is not a member, 4 a host does not serve or makes no progress, 7 no admin's key, 8 a host runs release 0.0.1."

const struct command command_scrub = {
    .name = "scrub",
    .synopsis = "scrub [FLAG...] [HOST...]",
    .summary = "make hosts read all their fragments now, and rebuild the bad ones",
    .text = "Make these hosts (default: all members) read all their fragments, at the rate of their setting\n"
            "scrub.rate, and rebuild those that are damaged or missing. A scrub that is running begins again. The\n"
            "hosts continue after Ctrl-C, and after a restart. The command waits for the repairs.\n\n"
            "Without HOST, it then names each log, queue and object that lacks a register, for example after a\n"
            "rescue (exit code 12). For encrypted logs and queues, that needs the value keys.\n\n" EXIT_CODES_TEXT,
    .examples = "  areg-reconfig scrub\n"
                "  areg-reconfig scrub s2 --no-wait\n",
    .word_count_max = ADMIN_WORD_COUNT_MAX,
    .timeout_ms = TIMEOUT_MS_LONG,
    .run = run_either,
};

const struct command command_repair = {
    .name = "repair",
    .synopsis = "repair [FLAG...] [HOST...]",
    .summary = "make hosts rebuild now the fragments that they are known to lack",
    .text = "Make these hosts (default: all members) compare their registers with the other members, and rebuild the\n"
            "fragments that are missing or known to be damaged. Hosts also do this by themselves. Unlike scrub, it\n"
            "does not look for new damage. The hosts continue after Ctrl-C.\n\n" EXIT_CODES_TEXT,
    .examples = "  areg-reconfig repair s3 && areg-reconfig ok-to-stop s4\n",
    .word_count_max = ADMIN_WORD_COUNT_MAX,
    .timeout_ms = TIMEOUT_MS_LONG,
    .run = run_either,
};
