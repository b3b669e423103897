/*
 * areg export: runs the library's call, and prints its progress, problems and outcome.
 */
#include "client/cli/commands/cli.h"

#include "client/cli/commands/export.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

void cli_end_display(struct backup_display *display, const struct areg_backup_report *report, enum areg_error error)
{
    backup_display_end(display, report, error);
    if (!display->call->flags.json)
        return;
    cli_json_outcome(&display->json, display->call, error);
    json_end_document(&display->json);
}

enum exit_code cli_leave_backup(struct call *call, struct areg_client *client, enum areg_error error,
                                enum exit_code code)
{
    if (client)
        cli_close(call, client);
    backup_display_pass_signal(error);
    return code;
}

enum exit_code cli_fail_export(const struct call *call, const struct areg_backup_report *report, enum areg_error error,
                               const char *path)
{
    if (error == AREG_ECORRUPT && report->missing_shard_count > 0)
        return call_fail(call, EXIT_CODE_STOPPED, "%s. For their recovery, see: areg-reconfig status", report->detail);
    if (error == AREG_ECORRUPT && report->unreadable_count == 0)
        return call_fail(call, EXIT_CODE_STOPPED, "%s", report->detail);
    if (error == AREG_ECORRUPT)
        return call_fail(call, EXIT_CODE_STOPPED, "%s. For their repair, as an admin, run: areg-reconfig scrub",
                         report->detail);
    const char *remedy = error == AREG_EACCES ? ". With a limited key, give its prefix and its --pool" : "";
    if (error == AREG_EUNAVAIL)
        remedy = ". If hosts stay down, see \"areg-reconfig status\", or save the other shards with \"areg export "
                 "--partial\"";
    if (error == AREG_ESTALE)
        remedy = ". To save the keys without an instant, add --partial";
    if (!path)
        return call_fail_error(call, error, "%s; the output is incomplete%s", report->detail, remedy);
    return call_fail_error(call, error, "%s; %s was not replaced%s%s", report->detail, path,
                           backup_how_to_continue(error), remedy);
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
    bool is_consistent = false;
    bool is_partial = false;
    const struct flag flags[] = {
        {"output", 'o', FLAG_TEXT, &output, "FILE", "write to FILE (default: -, which is stdout)", 0, 0},
        {"since", 0, FLAG_TEXT, &since, "FILE", "export only what differs from this earlier export", 0, 0},
        {"consistent", 0, FLAG_SWITCH, &is_consistent, NULL, "export each transactional pool as of one instant", 0, 0},
        {"partial", 0, FLAG_SWITCH, &is_partial, NULL, "go on without a quorum or an instant, and exit with 12", 0, 0},
        HUBS_FLAG(call),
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
    struct backup_display display = backup_display_begin(call, client, path ? path : "stdout");
    const struct areg_export_options options = {
        .struct_bytes = sizeof options,
        .fd = STDOUT_FILENO,
        .prefix = prefix,
        .prefix_bytes = strlen(prefix),
        .since = since && strcmp(since, "-") == 0 ? "/dev/stdin" : since,
        .progress = backup_display_progress,
        .problem = backup_display_problem,
        .arg = &display,
        .flags = (is_consistent ? AREG_EXPORT_CONSISTENT : 0) | (is_partial ? AREG_EXPORT_PARTIAL : 0),
    };
    struct areg_backup_report report = {.struct_bytes = sizeof report};
    const enum areg_error error = areg_export(client, path, &options, &report);
    char line[BACKUP_SUMMARY_BYTES];
    cli_end_display(&display, &report, error);
    if (backup_has_reached_end(&report, error))
        call_say(call, "exported %s", backup_summary(&report, line));
    if (!error)
        warn_if_empty(call, &report);
    if (!error && is_consistent && report.instant_count == 0)
        call_warn(call, "warning: no exported pool is transactional, so each key is as of its own moment");
    if (report.pause_ms > 0)
        call_say(call, "writers were paused for at most %" PRIu64 " ms", report.pause_ms);
    return cli_leave_backup(call, client, error, error ? cli_fail_export(call, &report, error, path) : EXIT_CODE_OK);
}

const struct command command_export = {
    .name = "export",
    .synopsis = "export [FLAG...] [PREFIX] [-o FILE]",
    .summary = "write the registers that begin with PREFIX to a file, as a backup",
    .text = "Write the registers that begin with PREFIX (all without it) to a file, while the cluster is in use. Each\n"
            "register, and each log, is as of one moment. Encrypted values stay encrypted, and need no value keys.\n"
            "The export covers all pools, or the one of --pool; the others may then be down. An admin's export of\n"
            "everything also has the pools and the allow-list, for \"areg-reconfig restore\".\n\n"
            "With --consistent, no transaction is cut in half. Writers wait for at most half a second. A reader's key\n"
            "cannot make them wait, so its export needs a moment without writes. The export takes temporary space of\n"
            "the pool's size: beside FILE, or else in $TMPDIR.\n\n"
            "FILE is replaced when the export is complete. Until then the export is in FILE.partial; to continue an\n"
            "interrupted export, repeat the command. --timeout is for each operation.\n\n"
            "An unreadable register, and a log, queue or object that lacks one, is named, does not stop the export,\n"
            "and gives exit code 12. A former FILE that a restore may need is kept as FILE.before-ID.",
    .examples = "  areg export -o sunday.areg\n"
                "  areg export --consistent --since sunday.areg -o monday.areg\n"
                "  areg export users/ | areg import - --seeds tcp://other:7600\n",
    .word_count_max = 1,
    .run = run_export,
};
