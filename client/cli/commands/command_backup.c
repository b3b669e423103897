/*
 * areg export and areg import: run the library's calls, and print their progress, problems and outcome.
 */
#include "client/cli/commands/cli.h"

#include "core/key.h"
#include "core/minmax.h"
#include "core/os/clock.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "core/time_units.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { LINE_BYTES = 512, SUMMARY_BYTES = 2 * LINE_BYTES + KEY_TEXT_BYTES, PROGRESS_PAUSE_S_MAX = 30 };

struct display {
    struct call *call;
    const char *file; /* its name in messages */
    bool is_terminal;
    bool has_open_line;      /* of progress, on the terminal */
    struct json_writer json; /* with --json: inside the array of problems */
    uint64_t progress_ns;    /* when the next line of progress is due */
};

/* ---------------------------------------------------------------- signals */

static volatile sig_atomic_t caught_signal;
static struct areg_client *_Atomic open_client;

/* Progress, which also ends the call, is not reported during a wait for the cluster file or for a listing. */
static void note_signal(int number)
{
    struct areg_client *client = open_client;
    caught_signal = number;
    if (client)
        areg_interrupt(client);
}

/* The second signal ends the process at once. A closed pipe and a limit of the file's size are errors of the write. */
static void catch_signals(void)
{
    const struct sigaction once = {.sa_handler = note_signal, .sa_flags = (int)SA_RESETHAND};
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    sigaction(SIGINT, &once, NULL);
    sigaction(SIGTERM, &once, NULL);
    sigaction(SIGPIPE, &ignore, NULL);
    sigaction(SIGXFSZ, &ignore, NULL);
}

/* ---------------------------------------------------------------- progress and problems */

static void add_count(char line[LINE_BYTES], uint64_t count, const char *what)
{
    if (count > 0)
        snprintf(line + strlen(line), LINE_BYTES - strlen(line), ", %" PRIu64 " %s", count, what);
}

static const char *print_counts(const struct areg_backup_report *report, char line[LINE_BYTES])
{
    char size[UNITS_TEXT_BYTES];
    snprintf(line, LINE_BYTES, "%" PRIu64 " value%s (%s)", report->value_count, report->value_count == 1 ? "" : "s",
             units_print_bytes(report->value_bytes, size));
    add_count(line, report->deleted_count, "deleted");
    add_count(line, report->unchanged_count, "unchanged");
    add_count(line, report->kept_count, "kept");
    add_count(line, report->resumed_count, "continued from an interrupted run");
    add_count(line, report->unreadable_count, "unreadable");
    add_count(line, report->skipped_count, "skipped");
    return line;
}

static void close_line(struct display *display)
{
    if (display->has_open_line)
        fputs("\r\033[K", stderr);
    display->has_open_line = false;
}

/* A terminal gets one line that changes. A log gets lines that become rarer. */
static bool show_progress(const struct areg_backup_report *report, void *arg)
{
    struct display *display = arg;
    const struct call *call = display->call;
    const uint64_t now_ns = clock_now_ns();
    if (call->flags.quiet || now_ns < display->progress_ns)
        return !caught_signal;
    const uint64_t elapsed_ns = now_ns - call->begin_ns;
    char line[LINE_BYTES];
    char rate[UNITS_TEXT_BYTES];
    char share[16] = "";
    units_print_bytes((uint64_t)((double)report->file_bytes * SECOND / (double)elapsed_ns), rate);
    if (report->total_bytes > 0)
        snprintf(share, sizeof share, "%.0f %%, ", 100.0 * (double)report->file_bytes / (double)report->total_bytes);
    print_counts(report, line);
    if (display->is_terminal) {
        fprintf(stderr, "\r%s%s/s, %.54s\033[K", share, rate, line);
        display->has_open_line = true;
    } else {
        call_say(call, "%s%s/s, %s so far", share, rate, line);
        display->progress_ns = now_ns + u64_min(elapsed_ns, PROGRESS_PAUSE_S_MAX * SECOND);
    }
    return !caught_signal;
}

static const char *name_of(enum areg_problem_kind kind)
{
    static const char *const names[] = {
        [AREG_PROBLEM_UNREADABLE] = "unreadable", [AREG_PROBLEM_DAMAGED] = "damaged",
        [AREG_PROBLEM_SKIPPED] = "skipped",       [AREG_PROBLEM_PLAIN_POOL] = "plain_pool",
        [AREG_PROBLEM_FILE_KEPT] = "file_kept",   [AREG_PROBLEM_POOL] = "pool",
        [AREG_PROBLEM_DOUBT] = "doubt",
    };
    return (size_t)kind < sizeof names / sizeof names[0] ? names[kind] : "other";
}

static void print_message_json(struct display *display, const char *message)
{
    char *completed = call_complete(display->call, message);
    json_text(&display->json, "message", completed ? completed : message);
    free(completed);
}

static void print_problem_json(struct display *display, const struct areg_problem *problem)
{
    struct json_writer *json = &display->json;
    json_begin_object(json, NULL);
    json_string(json, "kind", name_of(problem->kind));
    if (problem->key)
        json_bytes(json, "key", problem->key, problem->key_bytes);
    if (problem->kind == AREG_PROBLEM_DAMAGED)
        json_uint(json, "offset", problem->offset);
    print_message_json(display, problem->detail);
    json_end_object(json);
}

static void show_problem(const struct areg_problem *problem, void *arg)
{
    struct display *display = arg;
    close_line(display);
    if (display->call->flags.json)
        print_problem_json(display, problem);
    if (!problem->key) {
        call_warn(display->call, "%s: %s", display->file, problem->detail);
        return;
    }
    const bool is_warning = problem->kind == AREG_PROBLEM_PLAIN_POOL || problem->kind == AREG_PROBLEM_DOUBT;
    char *completed = call_complete(display->call, problem->detail);
    fprintf(stderr, "areg: %s: %s: ", display->call->command->name, is_warning ? "warning" : name_of(problem->kind));
    escape_print_bytes(stderr, problem->key, problem->key_bytes);
    fputs(": ", stderr);
    escape_print_message(stderr, completed ? completed : problem->detail);
    fputc('\n', stderr);
    free(completed);
}

/* ---------------------------------------------------------------- beginning and end */

static struct display display_begin(struct call *call, struct areg_client *client, const char *file)
{
    open_client = client;
    catch_signals();
    struct json_writer json = {0};
    if (call->flags.json) {
        json = json_begin_document(stdout);
        json_begin_array(&json, "problems");
    }
    const bool is_terminal = isatty(STDERR_FILENO);
    return (struct display){.call = call,
                            .file = file,
                            .json = json,
                            .is_terminal = is_terminal,
                            .progress_ns = call->begin_ns + (is_terminal ? 0 : SECOND / 2)};
}

static void print_id_json(struct json_writer *json, const char *name, uint64_t id)
{
    if (id)
        json_hex(json, name, id);
    else
        json_null(json, name);
}

static void print_report_json(struct json_writer *json, const struct areg_backup_report *report)
{
    print_id_json(json, "id", report->id);
    print_id_json(json, "since", report->since_id);
    json_uint(json, "begin_ms", report->begin_ms);
    json_uint(json, "file_bytes", report->file_bytes);
    json_uint(json, "values", report->value_count);
    json_uint(json, "value_bytes", report->value_bytes);
    json_uint(json, "deleted", report->deleted_count);
    json_uint(json, "unchanged", report->unchanged_count);
    json_uint(json, "kept", report->kept_count);
    json_uint(json, "resumed", report->resumed_count);
    json_uint(json, "plain", report->plain_count);
    json_uint(json, "unreadable", report->unreadable_count);
    json_uint(json, "damaged", report->damage_count);
    json_uint(json, "skipped", report->skipped_count);
}

static const char *print_summary(const struct areg_backup_report *report, char line[SUMMARY_BYTES])
{
    char text[KEY_TEXT_BYTES];
    char counts[LINE_BYTES];
    char since[32] = "full";
    char time_text[32] = "an unknown time";
    const time_t begin_s = (time_t)(report->begin_ms / 1000);
    struct tm begin;
    if (report->begin_ms > 0 && gmtime_r(&begin_s, &begin))
        strftime(time_text, sizeof time_text, "%F %T UTC", &begin);
    if (report->since_id)
        snprintf(since, sizeof since, "since %016" PRIx64, report->since_id);
    snprintf(line, SUMMARY_BYTES, "%s; export %016" PRIx64 " of %s%s%s", print_counts(report, counts), report->id,
             time_text, report->begin_ms ? ", " : "", report->begin_ms ? since : "");
    if (report->pool[0])
        snprintf(line + strlen(line), SUMMARY_BYTES - strlen(line), ", only the pool %s", report->pool);
    if (report->prefix_bytes > 0)
        snprintf(line + strlen(line), SUMMARY_BYTES - strlen(line), ", prefix \"%s\"",
                 key_print(slice_borrow(report->prefix, report->prefix_bytes), text));
    return line;
}

/* Whether the call has gone through the whole file, with or without problems. */
static bool has_reached_end(const struct areg_backup_report *report, enum areg_error error)
{
    const bool is_skip = error == AREG_ESTALE || error == AREG_EINVAL || error == AREG_EACCES;
    return report->id && (!error || error == AREG_ECORRUPT || (is_skip && report->skipped_count > 0));
}

static void display_end(struct display *display, const struct areg_backup_report *report, enum areg_error error)
{
    open_client = NULL;
    close_line(display);
    if (!display->call->flags.json)
        return;
    json_end_array(&display->json);
    print_report_json(&display->json, report);
    cli_json_outcome(&display->json, display->call, error);
    if (error)
        print_message_json(display, report->detail);
    json_end_document(&display->json);
}

/* End as a shell expects it after Ctrl-C: by the signal. */
static enum exit_code leave(struct call *call, struct areg_client *client, enum areg_error error, enum exit_code code)
{
    if (client)
        cli_close(call, client);
    if (caught_signal && error == AREG_ECANCELED) {
        fflush(stdout);
        raise(caught_signal);
    }
    return code;
}

static bool is_worth_repeating(enum areg_error error)
{
    return error == AREG_EUNAVAIL || error == AREG_ECANCELED || error == AREG_EFULL;
}

/* ---------------------------------------------------------------- export */

static enum exit_code fail_export(const struct call *call, const struct areg_backup_report *report,
                                  enum areg_error error, const char *path)
{
    if (error == AREG_ECORRUPT)
        return call_fail(call, EXIT_CODE_STOPPED, "%s. For their repair, as an admin, run: areg-reconfig scrub",
                         report->detail);
    const char *remedy = error == AREG_EACCES ? ". With a limited key, give its prefix and its --pool" : "";
    if (error == AREG_EUNAVAIL)
        remedy = ". If hosts stay down, see \"areg-reconfig status\", or export other pools with --pool";
    if (!path)
        return call_fail_error(call, error, "%s; the output is incomplete%s", report->detail, remedy);
    return call_fail_error(call, error, "%s; %s was not replaced%s%s", report->detail, path,
                           is_worth_repeating(error) ? ". To continue, repeat the command" : "", remedy);
}

/* A prefix that matches nothing is often the name of the output. */
static void warn_if_empty(const struct call *call, const struct areg_backup_report *report)
{
    char text[KEY_TEXT_BYTES];
    if (report->prefix_bytes > 0 && report->value_count + report->deleted_count + report->unchanged_count == 0)
        call_warn(call, "warning: no key begins with \"%s\", so the export is empty; to name the output, use -o FILE",
                  key_print(slice_borrow(report->prefix, report->prefix_bytes), text));
}

static enum exit_code run_export(struct call *call)
{
    const char *output = "-";
    const char *since = NULL;
    const struct flag flags[] = {
        {"output", 'o', FLAG_TEXT, &output, "FILE", "write to FILE (default: -, which is stdout)", 0, 0},
        {"since", 0, FLAG_TEXT, &since, "FILE", "export only what differs from this earlier export", 0, 0},
        {0}};
    enum exit_code code;
    struct areg_client *client;
    if (!call_parse(call, flags, &code))
        return code;
    const char *path = strcmp(output, "-") == 0 ? NULL : output;
    if (!path && (call->flags.json || isatty(STDOUT_FILENO)))
        return call_fail_usage(call, "%s; give -o FILE%s",
                               call->flags.json ? "--json needs stdout"
                                                : "an export is binary, and stdout is a terminal",
                               call->flags.json ? "" : ", or use a pipe");
    if (!call_open(call, &client, &code))
        return code;
    const char *prefix = call->word_count > 0 ? call->words[0] : "";
    struct display display = display_begin(call, client, path ? path : "stdout");
    const struct areg_export_options options = {
        .struct_bytes = sizeof options,
        .fd = STDOUT_FILENO,
        .prefix = prefix,
        .prefix_bytes = strlen(prefix),
        .since = since && strcmp(since, "-") == 0 ? "/dev/stdin" : since,
        .progress = show_progress,
        .problem = show_problem,
        .arg = &display,
    };
    struct areg_backup_report report = {.struct_bytes = sizeof report};
    const enum areg_error error = areg_export(client, path, &options, &report);
    char line[SUMMARY_BYTES];
    display_end(&display, &report, error);
    if (has_reached_end(&report, error))
        call_say(call, "exported %s", print_summary(&report, line));
    if (!error)
        warn_if_empty(call, &report);
    return leave(call, client, error, error ? fail_export(call, &report, error, path) : EXIT_CODE_OK);
}

const struct command command_export = {
    .name = "export",
    .synopsis = "export [FLAG...] [PREFIX] [-o FILE]",
    .summary = "write the registers that begin with PREFIX to a file, as a backup",
    .text = "Write the registers that begin with PREFIX (all without it) to a file, while the cluster is in use. Each\n"
            "register, and each log, is as of one moment. Encrypted values stay encrypted, and need no value keys.\n"
            "The export covers all pools, or the one of --pool; the others may then be down.\n\n"
            "FILE is replaced when the export is complete. Until then the export is in FILE.partial; to continue an\n"
            "interrupted export, repeat the command. --timeout is for each operation.\n\n"
            "An unreadable register, and a log, queue or object that lacks one, is named, does not stop the export,\n"
            "and gives exit code 12. A former FILE that a restore may need is kept as FILE.before-ID.",
    .examples = "  areg export -o sunday.areg\n"
                "  areg export --since sunday.areg -o monday.areg\n"
                "  areg export users/ | areg import - --seeds tcp://other:7600\n",
    .word_count_max = 1,
    .run = run_export,
};

/* ---------------------------------------------------------------- import */

static enum exit_code fail_import(const struct call *call, const struct areg_backup_report *report,
                                  enum areg_error error, bool is_check)
{
    const char *remedy = error == AREG_EFULL ? "; the import is incomplete. Free some space, then repeat the command"
                                             : "; the import is incomplete. To continue, repeat the command";
    return call_fail_error(call, error, "%s%s", report->detail, is_worth_repeating(error) && !is_check ? remedy : "");
}

static enum exit_code run_import(struct call *call)
{
    bool is_check = false;
    bool keeps_existing = false;
    bool is_forced = false;
    const struct flag flags[] = {
        {"check", 0, FLAG_SWITCH, &is_check, NULL, "only verify the file; needs no cluster", 0, 0},
        {"keep-existing", 0, FLAG_SWITCH, &keeps_existing, NULL,
         "write only registers that have no value, or a lost one", 0, 0},
        {"force", 0, FLAG_SWITCH, &is_forced, NULL,
         "ignore earlier imports: allow any order, and begin at the file's beginning", 0, 0},
        {0}};
    enum exit_code code;
    struct areg_client *client = NULL;
    if (!call_parse(call, flags, &code))
        return code;
    const char *path = strcmp(call->words[0], "-") == 0 ? NULL : call->words[0];
    if (!is_check && !call_open(call, &client, &code))
        return code;
    const bool is_json = call->flags.json;
    struct display display = display_begin(call, client, path ? path : "stdin");
    const struct areg_import_options options = {
        .struct_bytes = sizeof options,
        .fd = STDIN_FILENO,
        .flags = (keeps_existing ? AREG_IMPORT_KEEP_EXISTING : 0) | (is_forced ? AREG_IMPORT_FORCE : 0),
        .progress = show_progress,
        .problem = show_problem,
        .arg = &display,
    };
    struct areg_backup_report report = {.struct_bytes = sizeof report};
    const enum areg_error error =
        is_check ? areg_import_check(path, &options, &report) : areg_import(client, path, &options, &report);
    char line[SUMMARY_BYTES];
    display_end(&display, &report, error);
    if (has_reached_end(&report, error) && is_check && !is_json) {
        printf("%s: %s", error ? "damaged; intact are" : "intact", print_summary(&report, line));
        if (!report.pool[0])
            printf("; pools: those of the cluster file%s%s", report.named_pools[0] ? ", and " : "", report.named_pools);
        putchar('\n');
    } else if (has_reached_end(&report, error) && !is_check) {
        call_say(call, "imported %s", print_summary(&report, line));
        if (keeps_existing && report.unchanged_count > 0)
            call_say(call, "the values of unchanged registers are only in earlier exports; to repair those, too, "
                           "import the earlier ones with --keep-existing --force");
    }
    return leave(call, client, error, error ? fail_import(call, &report, error, is_check) : EXIT_CODE_OK);
}

const struct command command_import = {
    .name = "import",
    .synopsis = "import [FLAG...] FILE|-",
    .summary = "write the registers of an export to the cluster",
    .text =
        "Write the registers of an export to the cluster, which may have any code. They overwrite registers with\n"
        "the same keys; all others stay. To continue an interrupted import, repeat the command. --timeout is for\n"
        "each operation. The cluster needs the pools of the file. --pool imports only that pool. A file of one pool\n"
        "can go into another pool, unless it has encrypted values: those are bound to their pool. The pools of\n"
        "the cluster file count as one; if this cluster has several, merging them into another pool needs --force.\n\n"
        "Import a full export first, then each one that was made --since the last; another order is refused (exit\n"
        "code 5). A log is never set back: if the cluster's is further, the log is named and skipped (exit code 5).\n"
        "Damage in the file is reported with its position, and all intact records are imported (exit code 1).\n"
        "An import fills the holes that a rescue has left in logs, queues and objects, and names those that remain\n"
        "(exit code 1).",
    .examples = "  areg import --check sunday.areg\n"
                "  areg import sunday.areg && areg import monday.areg\n"
                "  zstdcat sunday.areg.zst | areg import - --keep-existing\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .is_write = true,
    .run = run_import,
};
