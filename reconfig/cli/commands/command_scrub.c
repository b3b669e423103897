/* areg-reconfig scrub and repair: make hosts check and rebuild their fragments now, and wait for the result. */
#include "client/lib/backup/export.h"
#include "core/base/time_units.h"
#include "core/cli/table.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/print/census_text.h"
#include "reconfig/cli/print/health_text.h"
#include "reconfig/cli/print/next_step_text.h"
#include "reconfig/run/recovery/scrubbing.h"

#include <inttypes.h>
#include <stdlib.h>

/* ---------------------------------------------------------------- printing */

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

static void fill_row(const struct scrubbing *scrubbing, const struct scrub_run *run, struct run_row *row)
{
    snprintf(row->id, sizeof row->id, "%s", run->host->id.text);
    snprintf(row->registers, sizeof row->registers, "%" PRIu64, run->register_count);
    units_print_bytes(run->bytes, row->bytes);
    snprintf(row->damaged, sizeof row->damaged, "%" PRIu64, run->damaged_count);
    snprintf(row->rebuilt, sizeof row->rebuilt, "%" PRIu64, run->rebuilt_count);
    lack_print(scrubbing_remainder(scrubbing, run), row->remaining);
    if (run->state != SCRUB_FINISHED)
        snprintf(row->remaining, sizeof row->remaining, "not finished");
}

static void print_table(const struct scrubbing *scrubbing)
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
        fill_row(scrubbing, &scrubbing->runs[i], &row);
        table_fit(columns, &row);
    }
    for (unsigned i = 0, count = 0; i < scrubbing->run_count; i++) {
        if (!has_begun(&scrubbing->runs[i]))
            continue;
        if (count++ == 0)
            table_print(columns, NULL, stdout);
        fill_row(scrubbing, &scrubbing->runs[i], &row);
        table_print(columns, &row, stdout);
    }
}

static void print_runs_json(struct json_writer *json, const struct scrubbing *scrubbing)
{
    static const char *const outcomes[] = {
        [SCRUB_ASKING] = "not_begun", [SCRUB_RUNNING] = "running",         [SCRUB_FINISHED] = "finished",
        [SCRUB_STALLED] = "stalled",  [SCRUB_NOT_SERVING] = "not_serving", [SCRUB_TOO_OLD] = "unsupported",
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
            lack_print_json(json, "lacks", scrubbing_remainder(scrubbing, run));
        else
            json_null(json, "lacks");
        json_end_object(json);
    }
    json_end_array(json);
}

/* After --no-wait or Ctrl-C, or if no host could begin. */
static void print_start(const struct scrubbing *scrubbing)
{
    const struct call *call = scrubbing->admin->call;
    unsigned count = 0;
    if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        print_runs_json(&json, scrubbing);
        json_end_document(&json);
    }
    for (unsigned i = 0; i < scrubbing->run_count && !call->flags.json; i++)
        if (scrubbing->runs[i].state == SCRUB_RUNNING)
            printf("%s %s", count++ ? "" : "running on:", scrubbing->runs[i].host->id.text);
    if (count > 0)
        putchar('\n');
}

struct printer {
    const struct call *call;
    struct json_writer *json; /* NULL without --json */
};

static void print_finding(const struct areg_problem *problem, void *arg)
{
    struct printer *printer = arg;
    const bool is_broken = problem->kind == AREG_PROBLEM_UNREADABLE;
    const void *name = problem->key ? problem->key : "";
    char *completed = call_complete(printer->call, problem->detail);
    const char *message = completed ? completed : problem->detail;
    if (printer->json) {
        json_begin_object(printer->json, NULL);
        json_bool(printer->json, "is_broken", is_broken);
        json_bytes(printer->json, "name", name, problem->key_bytes);
        json_text(printer->json, "message", message);
        json_end_object(printer->json);
    } else {
        fputs(is_broken ? "broken: " : "warning: ", stdout);
        escape_print_bytes(stdout, name, problem->key_bytes);
        fputs(problem->key ? ": " : "", stdout);
        escape_print_message(stdout, message);
        putchar('\n');
        fflush(stdout);
    }
    free(completed);
}

/* ---------------------------------------------------------------- the commands */

static enum areg_error export_on_handle(const struct admin *admin, const struct areg_export_options *options,
                                        struct areg_backup_report *report)
{
    return export_check(admin->client, options, report);
}

static void check_and_print_json(struct scrubbing *scrubbing)
{
    struct json_writer json = json_begin_document(stdout);
    print_runs_json(&json, scrubbing);
    if (scrubbing->check_timeout_ns > 0) {
        json_begin_array(&json, "findings");
        scrubbing_check(scrubbing, export_on_handle, print_finding, &(struct printer){scrubbing->admin->call, &json});
        json_end_array(&json);
    }
    json_string(&json, "health", health_json_name(scrubbing->health));
    json_int(&json, "read_tolerance", scrubbing->read_spare_count);
    census_print_json(&json, &scrubbing->after, &scrubbing->census);
    json_end_document(&json);
}

static void check_and_print(struct scrubbing *scrubbing)
{
    const struct admin *admin = scrubbing->admin;
    const struct cluster_view *view = &scrubbing->after;
    print_table(scrubbing);
    putchar('\n');
    findings_print_warnings(stdout, admin->inquiry->cluster, view);
    census_print(stdout, view, &scrubbing->census, admin->call->flags.verbose);
    if (scrubbing->read_spare_count >= 0)
        printf("the weakest shard tolerates the loss of %d more\n", scrubbing->read_spare_count);
    fflush(stdout);
    scrubbing_check(scrubbing, export_on_handle, print_finding, &(struct printer){.call = admin->call});
    struct next_step next;
    next_step_take(view, admin->pool_name, &next);
    next_step_show(admin->call, &next);
}

static enum exit_code show(struct scrubbing *scrubbing)
{
    if (scrubbing->is_judged)
        (scrubbing->admin->call->flags.json ? check_and_print_json : check_and_print)(scrubbing);
    else
        print_start(scrubbing);
    fflush(stdout);
    return scrubbing_conclude(scrubbing);
}

static enum exit_code run_either(struct call *call)
{
    struct host_id ids[CHANGE_WORD_COUNT_MAX];
    struct scrubbing scrubbing = {
        .admin = call->own, .request.reads_fragments = call->command == &command_scrub, .ids = ids};
    const struct flag flags[] = {
        {"no-wait", 0, FLAG_SWITCH, &scrubbing.is_detached, NULL, "exit as soon as the hosts have begun", 0, 0}, {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    scrubbing.id_count = call->word_count;
    scrubbing.timeout_ns = call->flags.timeout_ms * MS;
    if (!call->flags.is_timeout_given)
        call->flags.timeout_ms = TIMEOUT_MS_QUICK; /* Wait for quorums only as long as status does. */
    code = admin_parse_hosts(scrubbing.admin, ids);
    if (!code)
        code = scrubbing_run(&scrubbing);
    if (!code)
        code = show(&scrubbing);
    scrubbing_fini(&scrubbing);
    return code;
}

#define EXIT_CODES_TEXT                                                                                                \
    "Exit code: 0 the hosts have all their fragments; 10, 11 or 12 as for status, if some still lack any; 3 a host\n"  \
    "is not a member, 4 a host does not serve or makes no progress, 7 no admin's key, 8 a host is too old."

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
    .word_count_max = CHANGE_WORD_COUNT_MAX,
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
    .word_count_max = CHANGE_WORD_COUNT_MAX,
    .timeout_ms = TIMEOUT_MS_LONG,
    .run = run_either,
};
