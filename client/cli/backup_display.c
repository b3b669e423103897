#include "client/cli/backup_display.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/os/clock.h"
#include "core/text/append.h"
#include "core/text/escape.h"
#include "core/text/units.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { LINE_BYTES = 512, PROGRESS_PAUSE_S_MAX = 30 };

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

static void close_line(struct backup_display *display)
{
    if (display->has_open_line)
        fputs("\r\033[K", stderr);
    display->has_open_line = false;
}

/* A terminal gets one line that changes. A log gets lines that become rarer. */
bool backup_display_progress(const struct areg_backup_report *report, void *arg)
{
    struct backup_display *display = arg;
    const struct call *call = display->call;
    const uint64_t now_ns = clock_now_ns();
    if (call->flags.quiet || now_ns < display->progress_ns)
        return !caught_signal;
    const uint64_t elapsed_ns = now_ns - display->begin_ns;
    char line[LINE_BYTES];
    char rate[UNITS_TEXT_BYTES];
    char share[16] = "";
    units_print_bytes((uint64_t)((double)report->file_bytes * SECOND / (double)elapsed_ns), rate);
    if (report->total_bytes > 0)
        snprintf(share, sizeof share, "%.0f %%, ", 100.0 * (double)report->file_bytes / (double)report->total_bytes);
    print_counts(report, line);
    if (report->file_bytes == 0 && report->staged_count > 0)
        snprintf(line, sizeof line, "%" PRIu64 " registers read", report->staged_count);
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
        [AREG_PROBLEM_DOUBT] = "doubt",           [AREG_PROBLEM_SHARD] = "shard",
        [AREG_PROBLEM_NO_INSTANT] = "no_instant",
    };
    return (size_t)kind < sizeof names / sizeof names[0] ? names[kind] : "other";
}

static void print_message_json(struct backup_display *display, const char *message)
{
    char *completed = call_complete(display->call, message);
    json_text(&display->json, "message", completed ? completed : message);
    free(completed);
}

static void print_problem_json(struct backup_display *display, const struct areg_problem *problem)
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

void backup_display_problem(const struct areg_problem *problem, void *arg)
{
    struct backup_display *display = arg;
    close_line(display);
    if (display->call->flags.json)
        print_problem_json(display, problem);
    if (!problem->key) {
        call_warn(display->call, "%s: %s", display->file, problem->detail);
        return;
    }
    const bool is_warning = problem->kind == AREG_PROBLEM_PLAIN_POOL || problem->kind == AREG_PROBLEM_DOUBT;
    char *completed = call_complete(display->call, problem->detail);
    fprintf(stderr, "%s: %s: %s: ", display->call->program->name, display->call->command->name,
            is_warning ? "warning" : name_of(problem->kind));
    escape_print_bytes(stderr, problem->key, problem->key_bytes);
    fputs(": ", stderr);
    escape_print_message(stderr, completed ? completed : problem->detail);
    fputc('\n', stderr);
    free(completed);
}

/* ---------------------------------------------------------------- beginning and end */

struct backup_display backup_display_begin(struct call *call, struct areg_client *client, const char *file)
{
    open_client = client;
    catch_signals();
    struct json_writer json = {0};
    if (call->flags.json) {
        json = json_begin_document(stdout);
        json_begin_array(&json, "problems");
    }
    const bool is_terminal = isatty(STDERR_FILENO);
    const uint64_t now_ns = clock_now_ns();
    return (struct backup_display){.call = call,
                                   .file = file,
                                   .json = json,
                                   .is_terminal = is_terminal,
                                   .begin_ns = now_ns,
                                   .progress_ns = now_ns + (is_terminal ? 0 : SECOND / 2)};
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
    json_bool(json, "consistent", report->flags & AREG_EXPORT_CONSISTENT);
    json_bool(json, "has_setup", report->flags & AREG_EXPORT_HAS_SETUP);
    json_uint(json, "missing_shards", report->missing_shard_count);
    json_uint(json, "pause_ms", report->pause_ms);
    json_uint(json, "missing_instants", report->missing_instant_count);
    json_bool(json, "half_restored", report->flags & AREG_EXPORT_HALF_RESTORED);
    json_string(json, "cluster", report->cluster);
    print_id_json(json, "cluster_id", report->cluster_id);
}

const char *backup_summary(const struct areg_backup_report *report, char line[BACKUP_SUMMARY_BYTES])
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
    snprintf(line, BACKUP_SUMMARY_BYTES, "%s; export %016" PRIx64 " of %s%s%s", print_counts(report, counts),
             report->id, time_text, report->begin_ms ? ", " : "", report->begin_ms ? since : "");
    text_append(line, BACKUP_SUMMARY_BYTES, "%s%s", report->flags & AREG_EXPORT_CONSISTENT ? ", consistent" : "",
                report->missing_shard_count + report->missing_instant_count > 0 ? ", partial" : "");
    if (report->pool[0])
        snprintf(line + strlen(line), BACKUP_SUMMARY_BYTES - strlen(line), ", only the pool %s", report->pool);
    if (report->prefix_bytes > 0)
        snprintf(line + strlen(line), BACKUP_SUMMARY_BYTES - strlen(line), ", prefix \"%s\"",
                 key_print(slice_borrow(report->prefix, report->prefix_bytes), text));
    if (report->cluster[0])
        text_append(line, BACKUP_SUMMARY_BYTES, ", cluster %s",
                    key_print(slice_borrow(report->cluster, strlen(report->cluster)), text));
    return line;
}

bool backup_has_reached_end(const struct areg_backup_report *report, enum areg_error error)
{
    const bool is_skip = error == AREG_ESTALE || error == AREG_EINVAL || error == AREG_EACCES;
    return report->id &&
           (!error || error == AREG_ECORRUPT || error == AREG_ENOTFOUND || (is_skip && report->skipped_count > 0));
}

void backup_display_end(struct backup_display *display, const struct areg_backup_report *report, enum areg_error error)
{
    open_client = NULL;
    close_line(display);
    if (!display->call->flags.json)
        return;
    json_end_array(&display->json);
    print_report_json(&display->json, report);
    if (error)
        print_message_json(display, report->detail);
}

void backup_display_pass_signal(enum areg_error error)
{
    if (caught_signal && error == AREG_ECANCELED) {
        fflush(stdout);
        raise(caught_signal);
    }
}

const char *backup_how_to_continue(enum areg_error error)
{
    if (error == AREG_EFULL)
        return ". Free some space, then repeat the command";
    return error == AREG_EUNAVAIL || error == AREG_ECANCELED ? ". To continue, repeat the command" : "";
}
