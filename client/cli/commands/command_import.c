/*
 * areg import: writes, checks or lists exports, or a part of them.
 */
#include "client/cli/commands/cli.h"

#include "client/cli/backup_folder.h"
#include "client/cli/commands/export.h"
#include "core/text/escape.h"
#include "core/text/units.h"

#include <string.h>
#include <unistd.h>

struct import {
    struct backup_display display; /* first: it is the `arg` of the callbacks */
    struct call *call;
    struct areg_client *client; /* NULL: files are only checked or listed */
    struct areg_import_options options;
    const char *listed_pool; /* NULL: all */
    bool is_check;
    bool is_list;
};

/* ---------------------------------------------------------------- --list */

static void print_entry_json(const struct areg_export_entry *entry)
{
    struct json_writer json = json_begin_document(stdout);
    json_string(&json, "pool", entry->pool);
    json_bytes(&json, "key", entry->key, entry->key_bytes);
    json_string(&json, "state", entry->state);
    json_uint(&json, "bytes", entry->value_bytes);
    json_uint(&json, "ttl_ms", entry->ttl_ms);
    json_end_document(&json);
}

static void print_entry(const struct areg_export_entry *entry, void *arg)
{
    const struct import *import = arg;
    char size[UNITS_TEXT_BYTES];
    if (import->listed_pool && strcmp(entry->pool, import->listed_pool) != 0)
        return;
    if (import->call->flags.json) {
        print_entry_json(entry);
        return;
    }
    const bool has_value = strcmp(entry->state, "value") == 0;
    printf("%-8s  %10s  ", entry->pool[0] ? entry->pool : "-",
           has_value ? units_print_bytes(entry->value_bytes, size) : entry->state);
    escape_print_bytes(stdout, entry->key, entry->key_bytes);
    putchar('\n');
}

static bool goes_on(const struct areg_backup_report *report, void *arg)
{
    const struct import *import = arg;
    return !(import->is_list && ferror(stdout)) && backup_display_progress(report, arg);
}

/* ---------------------------------------------------------------- one file */

static void print_check(const struct areg_backup_report *report, enum areg_error error)
{
    char line[BACKUP_SUMMARY_BYTES];
    printf("%s: %s", error == AREG_ECORRUPT ? "damaged; intact are" : "intact", backup_summary(report, line));
    if (!report->pool[0])
        printf("; pools: those of the cluster file%s%s", report->named_pools[0] ? ", and " : "", report->named_pools);
    puts(report->flags & AREG_EXPORT_HAS_SETUP ? "; with the set-up" : "");
}

static void print_outcome(const struct import *import, const struct areg_backup_report *report, enum areg_error error)
{
    const struct call *call = import->call;
    const struct areg_import_options *options = &import->options;
    const bool is_part = options->prefix_bytes > 0 || options->key_count > 0 || options->bucket;
    char line[BACKUP_SUMMARY_BYTES];
    if (import->is_check && !call->flags.json)
        print_check(report, error);
    else if (!import->is_check)
        call_say(call, "%s %s", import->is_list ? "listed" : "imported", backup_summary(report, line));
    if (!import->client || report->unchanged_count == 0)
        return;
    if (options->flags & AREG_IMPORT_KEEP_EXISTING)
        call_say(call, "the values of unchanged registers are only in earlier exports; to repair those, too, "
                       "import the earlier ones with --keep-existing --force");
    else if (is_part && (options->flags & AREG_IMPORT_FORCE))
        call_warn(call, "warning: the unchanged keys were not written, since their values are only in earlier exports");
}

static enum areg_error import_file(struct import *import, const char *name, struct areg_backup_report *report)
{
    const char *path = strcmp(name, "-") == 0 ? NULL : name;
    struct call listing = *import->call; /* A list has a document for each key, and no progress between its lines. */
    listing.flags.json = false;
    listing.flags.quiet = true;
    import->display =
        backup_display_begin(import->is_list ? &listing : import->call, import->client, path ? path : "stdin");
    *report = (struct areg_backup_report){.struct_bytes = sizeof *report};
    const enum areg_error error = import->client ? areg_import(import->client, path, &import->options, report)
                                                 : areg_import_check(path, &import->options, report);
    cli_end_display(&import->display, report, error);
    import->display.call = NULL;
    if (backup_has_reached_end(report, error))
        print_outcome(import, report, error);
    return error;
}

/* ---------------------------------------------------------------- the command */

static enum exit_code fail_import(const struct import *import, const struct areg_backup_report *report,
                                  enum areg_error error)
{
    const char *remedy = error == AREG_EFULL ? "; the import is incomplete. Free some space, then repeat the command"
                                             : "; the import is incomplete. To continue, repeat the command";
    if (error == AREG_ENOTFOUND)
        remedy = "; to see what it has, use --list";
    else if (!backup_is_worth_repeating(error) || !import->client)
        remedy = "";
    return call_fail_error(import->call, error, "%s%s", report->detail, remedy);
}

/* The last file of a chain has a record of every key, so only that one must have the chosen part. */
static enum exit_code import_files(struct import *import, const struct backup_files *files)
{
    struct areg_backup_report report;
    enum areg_error error = AREG_OK;
    for (size_t i = 0; i < files->count && (!error || error == AREG_ENOTFOUND); i++)
        error = import_file(import, files->paths[i], &report);
    return cli_leave_backup(import->call, import->client, error,
                            error ? fail_import(import, &report, error) : EXIT_CODE_OK);
}

static enum exit_code find_and_import(struct import *import)
{
    struct call *call = import->call;
    struct backup_files files;
    char why[WHY_TEXT_BYTES];
    const enum areg_error error = backup_files_of_words(&files, call->words, call->word_count, why);
    enum exit_code code = error ? call_fail_error(call, error, "%s", why) : EXIT_CODE_OK;
    if (!code && files.count > 1 && call->flags.json && !import->is_list)
        code = call_fail_usage(call, "--json takes one file at a time");
    if (!code && (import->is_check || import->is_list || call_open(call, &import->client, &code)))
        code = import_files(import, &files);
    backup_files_fini(&files);
    return code;
}

static enum exit_code run_import(struct call *call)
{
    struct import import = {.call = call};
    bool keeps_existing = false;
    bool is_forced = false;
    const char *prefix = "";
    const char *bucket = NULL;
    const char *to = NULL;
    struct flag_texts names = {0};
    const struct flag flags[] = {
        {"check", 0, FLAG_SWITCH, &import.is_check, NULL, "only verify the file; needs no cluster", 0, 0},
        {"list", 0, FLAG_SWITCH, &import.is_list, NULL, "only list its pools, sizes and keys; needs no cluster", 0, 0},
        {"prefix", 0, FLAG_TEXT, &prefix, "PREFIX", "take only the keys or objects that begin with PREFIX", 0, 0},
        {"key", 0, FLAG_TEXTS, &names, "KEY", "take only this key, log or object; up to 32 times", 0, FLAG_TEXT_ROOM},
        {"bucket", 0, FLAG_TEXT, &bucket, "NAME", "take only this S3 bucket, with its objects", 0, 0},
        {"to", 0, FLAG_TEXT, &to, "NEW", "write them with NEW in place of PREFIX, or of the bucket's name", 0, 0},
        {"keep-existing", 0, FLAG_SWITCH, &keeps_existing, NULL,
         "write only registers that have no value, or a lost one", 0, 0},
        {"force", 0, FLAG_SWITCH, &is_forced, NULL,
         "ignore earlier imports: allow any order, and begin at the file's beginning", 0, 0},
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    if (import.is_check + import.is_list + (to != NULL) > 1)
        return call_fail_usage(call, "give only one of --check, --list and --to");
    struct areg_key keys[FLAG_TEXT_ROOM];
    for (unsigned i = 0; i < names.count; i++)
        keys[i] = (struct areg_key){.key = names.at[i], .key_bytes = strlen(names.at[i])};
    import.listed_pool = call->flags.pool;
    import.options = (struct areg_import_options){
        .struct_bytes = sizeof import.options,
        .fd = STDIN_FILENO,
        .flags = (keeps_existing ? AREG_IMPORT_KEEP_EXISTING : 0) | (is_forced ? AREG_IMPORT_FORCE : 0),
        .progress = goes_on,
        .problem = backup_display_problem,
        .arg = &import,
        .prefix = prefix,
        .prefix_bytes = strlen(prefix),
        .keys = keys,
        .key_count = names.count,
        .bucket = bucket,
        .to = to,
        .to_bytes = to ? strlen(to) : 0,
        .each = import.is_list ? print_entry : NULL,
    };
    return find_and_import(&import);
}

const struct command command_import = {
    .name = "import",
    .synopsis = "import [FLAG...] FILE...|FOLDER|-",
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
        "(exit code 1).\n\n"
        "Several files are imported in the given order. A FOLDER of \"areg backup\" stands for its newest chain.\n"
        "With --prefix, --key or --bucket, all other keys stay as they are; exit code 3 means that the last file\n"
        "lacks that part. --to needs the value keys of encrypted values. An import never changes pools or the\n"
        "allow-list: \"areg-reconfig restore\" does.",
    .examples = "  areg import --check sunday.areg\n"
                "  areg import sunday.areg monday.areg\n"
                "  areg import sunday.areg --list --prefix users/\n"
                "  areg import sunday.areg --prefix users/ann/ --to restored/ann/\n"
                "  areg import sunday.areg monday.areg --bucket photos\n"
                "  zstdcat sunday.areg.zst | areg import - --keep-existing\n",
    .word_count_min = 1,
    .word_count_max = BACKUP_CHAIN_COUNT_MAX,
    .is_write = true,
    .run = run_import,
};
