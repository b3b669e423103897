/*
 * areg import: writes, checks or lists exports, or a part of them.
 */
#include "client/cli/commands/cli.h"

#include "client/cli/backup_folder.h"
#include "client/cli/commands/export.h"
#include "core/text/escape.h"
#include "core/text/units.h"

#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NAMED_COUNT_MAX = 20 }; /* unreadable keys, unless the output is JSON */

struct import {
    struct backup_display display; /* first: it is the `arg` of the callbacks */
    struct call *call;
    struct areg_client *client; /* NULL: files are only checked or listed */
    struct areg_import_options options;
    const char *listed_pool; /* NULL: all */
    bool is_check;
    bool is_list;
    bool is_json;
    bool is_of_chain;
    bool has_shown_advice; /* about a pool */
    uint64_t unreadable_count;
    size_t first_position;  /* the files of the chain before it are older than `listed_pool` */
    uint64_t found;         /* see note_value(); with --list: 1 if anything was printed */
    uint64_t found_in_pool; /* the same for `listed_pool`, */
    uint64_t found_unnamed; /* and for the pools of the cluster file */
    uint64_t deleted;       /* the same for deletions, in any pool */
};

static bool is_part(const struct areg_import_options *options)
{
    return options->prefix_bytes > 0 || options->key_count > 0 || options->bucket;
}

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
    struct import *import = arg;
    char size[UNITS_TEXT_BYTES];
    if (import->listed_pool && strcmp(entry->pool, import->listed_pool) != 0)
        return;
    import->found = 1;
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
    printf("%s: %s%s", error == AREG_ECORRUPT ? "damaged; intact are" : "intact", backup_summary(report, line),
           report->flags & AREG_EXPORT_HAS_SETUP ? ", with the set-up" : "");
    if (!report->pool[0])
        printf("; pools: those of the cluster file%s%s", report->named_pools[0] ? ", and " : "", report->named_pools);
    putchar('\n');
    for (const struct areg_export_pool *pool = report->pools; pool < report->pools + report->pool_count; pool++)
        if (pool->lost_count > 0)
            printf("  %s%s: the export could not read %" PRIu64 " key%s\n",
                   pool->name[0] ? "pool " : "pools of the cluster file", pool->name, pool->lost_count,
                   pool->lost_count > 1 ? "s" : "");
    if (report->unreadable_count > 0)
        puts("  to see each unreadable register, check this file with --json");
}

static void print_outcome(const struct import *import, const struct areg_backup_report *report, enum areg_error error)
{
    const struct call *call = import->call;
    const struct areg_import_options *options = &import->options;
    char line[BACKUP_SUMMARY_BYTES];
    if (import->is_check && !import->is_json)
        print_check(report, error);
    else if (!import->is_check && !(import->is_list && import->listed_pool))
        call_say(call, "%s %s", import->is_list ? "listed" : "imported", backup_summary(report, line));
    /* The library checks the unchanged keys of all other imports that skip the order. */
    if (import->client && !import->is_of_chain && report->unchanged_count > 0 && !is_part(options) &&
        options->flags == AREG_IMPORT_FORCE)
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

/* ---------------------------------------------------------------- before the first write */

static bool is_regular(const char *path)
{
    struct stat status;
    return strcmp(path, "-") != 0 && stat(path, &status) == 0 && S_ISREG(status.st_mode);
}

static bool lacks_header(const struct areg_backup_report *report, void *arg)
{
    (void)arg;
    return report->id == 0;
}

static bool has_named_pool(const struct areg_backup_report *report, const char *pool)
{
    char names[sizeof report->named_pools + 2];
    char name[sizeof report->pool + 2];
    snprintf(names, sizeof names, " %s ", report->named_pools);
    snprintf(name, sizeof name, " %s ", pool);
    return strstr(names, name);
}

/* A pipe can be read only once, so the import itself judges it. `*is_chain`: each file follows the one before it. */
static enum exit_code check_order(struct import *import, const struct backup_files *files, bool *is_chain)
{
    const struct areg_import_options options = {.progress = lacks_header};
    uint64_t last_id = 0;
    size_t first_with_pool = 0;
    *is_chain = files->count > 1;
    for (size_t i = 0; i < files->count && (files->count > 1 || files->folder); i++) {
        struct areg_backup_report report = {.struct_bytes = sizeof report};
        if (is_regular(files->paths[i]) && areg_import_check(files->paths[i], &options, &report) == AREG_ENOMEM)
            return call_fail_error(import->call, AREG_ENOMEM, "%s", report.detail);
        *is_chain &= report.id && (i == 0 || report.since_id == last_id);
        if (report.since_id && report.since_id != last_id && (last_id || (i == 0 && files->folder)) &&
            !(import->options.flags & AREG_IMPORT_FORCE) && !import->is_list)
            return call_fail(import->call, EXIT_CODE_CONFLICT,
                             "%s does not follow %s, so a file is missing or out of order; nothing was written. Name "
                             "the files before it, or use --force",
                             files->paths[i], i > 0 ? files->paths[i - 1] : "a full export");
        last_id = report.id;
        if (import->listed_pool && !has_named_pool(&report, import->listed_pool))
            first_with_pool = i + 1;
    }
    if (*is_chain && first_with_pool < files->count && !import->is_check)
        import->first_position = first_with_pool;
    return EXIT_CODE_OK;
}

/* `named_pools` also has the pools of which the file has only the deletion. */
static bool has_live_pool(const struct areg_backup_report *report, const char *pool)
{
    for (size_t i = 0; i < report->pool_count; i++)
        if (strcmp(report->pools[i].name, pool) == 0)
            return true;
    return false;
}

static bool read_header(const char *path, struct areg_backup_report *report)
{
    const struct areg_import_options options = {.progress = lacks_header};
    *report = (struct areg_backup_report){.struct_bytes = sizeof *report};
    return is_regular(path) && areg_import_check(path, &options, report) != AREG_ENOMEM && report->id;
}

/* Among the first `count` files. NULL: there is none. */
static const char *last_file_with_pool(const struct backup_files *files, size_t count, const char *pool)
{
    struct areg_backup_report report;
    for (size_t i = count; i-- > 0;)
        if (read_header(files->paths[i], &report) && has_named_pool(&report, pool) && has_live_pool(&report, pool))
            return files->paths[i];
    return NULL;
}

/* The first file after a pool's deletion would empty the pool, and a later one would fill it with the default pool. */
static enum exit_code check_pool(const struct import *import, const struct backup_files *files, bool is_chain)
{
    const char *pool = import->listed_pool;
    const char *path = files->paths[files->count - 1];
    struct areg_backup_report report;
    if (!read_header(path, &report) || report.pool[0] || has_live_pool(&report, pool))
        return EXIT_CODE_OK;
    const bool has_deletion = has_named_pool(&report, pool);
    if (has_deletion && is_chain && (import->options.flags & AREG_IMPORT_KEEP_EXISTING))
        return EXIT_CODE_OK; /* It deletes nothing, and takes the values of the earlier files. */
    __attribute__((cleanup(backup_files_fini))) struct backup_files all = {0};
    char why[WHY_TEXT_BYTES];
    const bool has_all = files->folder && backup_files_of_folder(&all, import->call->words[0], why) == AREG_OK;
    const struct backup_files *known = has_all ? &all : files;
    const char *last = has_all || is_chain ? last_file_with_pool(known, known->count, pool) : NULL;
    if (!has_deletion && (!last || report.damage_count > 0))
        return EXIT_CODE_OK;
    return call_fail(import->call, EXIT_CODE_NOT_FOUND,
                     "%s %s the pool %s; nothing was written. Name the files from the full export up to the last one "
                     "that has the pool: %s",
                     path, has_deletion ? "has only the deletion of" : "lacks", pool,
                     last ? last : "the one before this file");
}

/* False also if the file cannot be checked. */
static bool has_empty_pool(const char *path, const char *name)
{
    struct areg_backup_report report = {.struct_bytes = sizeof report};
    if (areg_import_check(path, NULL, &report) != AREG_OK)
        return false;
    for (const struct areg_export_pool *pool = report.pools; pool < report.pools + report.pool_count; pool++)
        if (strcmp(pool->name, name) == 0)
            return pool->key_count + pool->lost_count + pool->ttl_counts[0] == 0;
    return false;
}

/* An admin creates a deleted pool again in order to fill it. A backup may have run in between. */
static enum exit_code check_recreated_pool(const struct import *import, const struct backup_files *files)
{
    const char *pool = import->listed_pool;
    struct areg_backup_report report;
    size_t deletion = files->count - 1;
    while (deletion > 0 && !(read_header(files->paths[deletion], &report) && has_named_pool(&report, pool) &&
                             !has_live_pool(&report, pool)))
        deletion--;
    const char *last = last_file_with_pool(files, deletion, pool);
    if (!last || !has_empty_pool(files->paths[files->count - 1], pool))
        return EXIT_CODE_OK;
    return call_fail(
        import->call, EXIT_CODE_NOT_FOUND,
        "%s has the deletion of the pool %s, and the last file has no key of it; nothing was written. Name "
        "the files from the full export up to the last one that has the pool: %s",
        files->paths[deletion], pool, last);
}

/* Bit i stands for key i; without keys, bit 0 for any. */
static void note_value(const struct areg_export_entry *entry, void *arg)
{
    struct import *import = arg;
    const struct areg_import_options *options = &import->options;
    uint64_t found = options->key_count == 0;
    for (size_t i = 0; i < options->key_count; i++)
        if (options->keys[i].key_bytes == entry->key_bytes &&
            memcmp(options->keys[i].key, entry->key, entry->key_bytes) == 0)
            found |= UINT64_C(1) << i;
    if (strcmp(entry->state, "deleted") == 0) {
        import->deleted |= found;
        return;
    }
    import->found |= found;
    import->found_in_pool |= import->listed_pool && strcmp(entry->pool, import->listed_pool) == 0 ? found : 0;
    import->found_unnamed |= entry->pool[0] ? 0 : found;
}

/* A pool gets the file's only pool, or the one of its name, or else those of the cluster file. */
static uint64_t found_values(const struct import *import, const struct areg_backup_report *report)
{
    if (!import->listed_pool || report->pool[0])
        return import->found;
    return has_named_pool(report, import->listed_pool) ? import->found_in_pool : import->found_unnamed;
}

/* Nobody restores a part in order to delete it. The last file of a chain has a record of every key. */
static enum exit_code check_part(struct import *import, const char *path)
{
    struct areg_import_options options = import->options;
    struct areg_backup_report report = {0};
    options.progress = NULL;
    options.problem = NULL;
    options.each = note_value;
    const enum areg_error error = areg_import_check(path, &options, &report);
    const uint64_t all = (UINT64_C(1) << (options.key_count ? options.key_count : 1)) - 1;
    if (options.key_count > 0 && !import->listed_pool && (import->found & import->deleted) &&
        !(options.flags & AREG_IMPORT_KEEP_EXISTING))
        return call_fail(import->call, EXIT_CODE_NOT_FOUND,
                         "%s has the deletion of a chosen key in one pool, and a value in another; nothing was "
                         "written. See them with --list, and choose one with --pool",
                         path);
    if (found_values(import, &report) == all || (error && error != AREG_ENOTFOUND))
        return EXIT_CODE_OK;
    return call_fail(import->call, EXIT_CODE_NOT_FOUND,
                     "%s%s; nothing was written. To see what a file has, use --list, and name the files up to one "
                     "that has it",
                     error ? report.detail : path,
                     error ? "" : " has only the deletion of what was chosen, or has it in another pool");
}

/* ---------------------------------------------------------------- the command */

static enum exit_code fail_import(const struct import *import, const struct areg_backup_report *report,
                                  enum areg_error error)
{
    const char *remedy = import->client ? backup_how_to_continue(error) : "";
    if (error == AREG_ENOTFOUND)
        return call_fail_error(import->call, error, "%s; to see what it has, use --list", report->detail);
    return call_fail_error(import->call, error, "%s%s%s", report->detail, remedy[0] ? "; the import is incomplete" : "",
                           remedy);
}

/* Where the file was not named, or only some of it was wanted, to have imported all of it is not enough. */
static enum exit_code check_result(const struct import *import, const struct backup_files *files,
                                   const struct areg_backup_report *report)
{
    const struct areg_import_options *options = &import->options;
    const bool has_gaps = report->unreadable_count > 0 || (report->missing_shard_count > 0 && options->key_count == 0);
    if (has_gaps && (files->folder || is_part(options)) && !(options->flags & AREG_IMPORT_KEEP_EXISTING))
        return call_fail(
            import->call, EXIT_CODE_STOPPED,
            "the last export lacks data, so some keys may be missing, or have the values of an earlier file");
    if (report->missing_instant_count > 0 && files->folder && !is_part(options) && !import->listed_pool)
        return call_fail(import->call, EXIT_CODE_STOPPED,
                         "the last export may hold half of a transaction; to avoid that, name the files up to the "
                         "last complete one");
    if (is_part(options) && !has_gaps &&
        report->value_count + report->kept_count + report->unchanged_count + report->resumed_count == 0)
        return call_fail(
            import->call, EXIT_CODE_NOT_FOUND,
            "the export has only the deletion of what was chosen%s; import an earlier one that has a value",
            options->flags & AREG_IMPORT_KEEP_EXISTING ? "" : ", so that is now deleted here, too");
    return EXIT_CODE_OK;
}

/* To stop after a file with skipped keys would leave the old values of all others. */
static enum exit_code import_forwards(struct import *import, const struct backup_files *files, enum areg_error *error)
{
    const uint64_t flags = import->options.flags;
    struct areg_backup_report report = {0};
    enum exit_code code = EXIT_CODE_OK;
    for (size_t i = import->first_position; i < files->count; i++) {
        const bool is_newest = i == files->count - 1;
        const bool is_superseded = !import->is_check && import->is_of_chain && !is_newest;
        import->options.flags = flags | (is_superseded ? AREG_IMPORT_SKIP_POOLS | AREG_IMPORT_MORE_FILES : 0);
        *error = import_file(import, files->paths[i], &report);
        if (*error && (*error != AREG_ENOTFOUND || is_newest))
            code = fail_import(import, &report, *error);
        if (!backup_has_reached_end(&report, *error) || (report.damage_count > 0 && import->client))
            break;
    }
    return code || !import->client ? code : check_result(import, files, &report);
}

/*
 * With --keep-existing, the first value that is written stays, so a chain goes backwards. The gaps that one file leaves
 * may be filled by the next. So they count only in the last of several passes.
 */
static enum exit_code import_backwards(struct import *import, const struct backup_files *files, enum areg_error *error)
{
    enum { PASS_COUNT_MAX = 3 }; /* for a log's part, for the large records that it names, and for the check */
    const uint64_t flags = import->options.flags | AREG_IMPORT_FORCE;
    enum exit_code code = EXIT_CODE_OK;
    bool has_gaps = true;
    bool is_last = false;
    for (unsigned pass = 1; has_gaps && !code; pass++) {
        uint64_t written_count = 0;
        has_gaps = false;
        if (pass > 1)
            call_say(import->call, "reading the files again, to find the gaps that remain");
        for (size_t i = files->count; i-- > import->first_position;) {
            struct areg_backup_report report;
            const bool is_newest = i == files->count - 1;
            import->options.flags =
                flags | (is_newest ? 0 : AREG_IMPORT_SKIP_POOLS) |
                (i == import->first_position || (is_newest && pass > 1) ? 0 : AREG_IMPORT_MORE_FILES);
            *error = import_file(import, files->paths[i], &report);
            const bool may_be_filled = *error == AREG_ECORRUPT && report.id && report.damage_count == 0 && !is_last;
            has_gaps |=
                may_be_filled || (pass == 1 && is_newest && report.unreadable_count > 0 && is_part(&import->options));
            written_count += report.value_count;
            if (*error && !may_be_filled && (*error != AREG_ENOTFOUND || is_newest))
                code = fail_import(import, &report, *error);
            if (!backup_has_reached_end(&report, *error))
                return code;
        }
        is_last = written_count == 0 || pass + 1 == PASS_COUNT_MAX;
    }
    return code;
}

static enum exit_code import_files(struct import *import, const struct backup_files *files, bool is_chain)
{
    const bool is_backwards = is_chain && import->client && (import->options.flags & AREG_IMPORT_KEEP_EXISTING);
    enum areg_error error = AREG_OK;
    import->is_of_chain = is_chain;
    enum exit_code code = (is_backwards ? import_backwards : import_forwards)(import, files, &error);
    if (!code && import->listed_pool && import->is_list && !import->found)
        code = call_fail(import->call, EXIT_CODE_NOT_FOUND, "there is no such key in a pool of that name");
    return cli_leave_backup(import->call, import->client, error, code);
}

static enum exit_code find_and_import(struct import *import)
{
    struct call *call = import->call;
    struct backup_files files;
    char why[WHY_TEXT_BYTES];
    const enum areg_error error = backup_files_of_words(&files, call->words, call->word_count, why);
    enum exit_code code = error ? call_fail_error(call, error, "%s", why) : EXIT_CODE_OK;
    if (!code && files.warning[0])
        call_warn(call, "warning: %s", files.warning);
    if (!code && files.count > 1 && call->flags.json && !import->is_list)
        code = call_fail_usage(call, "--json takes one file at a time");
    const bool writes = !import->is_check && !import->is_list;
    bool is_chain = false;
    if (!code)
        code = check_order(import, &files, &is_chain);
    if (!code && writes && import->listed_pool)
        code = check_pool(import, &files, is_chain);
    if (!code && writes && import->listed_pool && is_chain && !(import->options.flags & AREG_IMPORT_KEEP_EXISTING))
        code = check_recreated_pool(import, &files);
    if (!code && writes && is_part(&import->options) && is_regular(files.paths[files.count - 1]))
        code = check_part(import, files.paths[files.count - 1]);
    if (!code && (!writes || call_open(call, &import->client, &code)))
        code = import_files(import, &files, is_chain);
    backup_files_fini(&files);
    return code;
}

/* Each file of a chain asks for the same compactions. A pool is missing only where it is not skipped. */
static void show_problem(const struct areg_problem *problem, void *arg)
{
    struct import *import = arg;
    if (problem->kind == AREG_PROBLEM_UNREADABLE && import->is_check && !import->is_json)
        return; /* print_check() sums them up. */
    /* A missing shard may have millions of keys. The summary counts them all. */
    if (problem->kind == AREG_PROBLEM_UNREADABLE && !import->is_json && ++import->unreadable_count > NAMED_COUNT_MAX)
        return;
    if (problem->kind == AREG_PROBLEM_POOL) {
        if (import->listed_pool ? import->has_shown_advice : (import->options.flags & AREG_IMPORT_SKIP_POOLS) != 0)
            return;
        import->has_shown_advice = true;
    }
    backup_display_problem(problem, arg);
}

static enum exit_code run_import(struct call *call)
{
    struct import import = {.call = call};
    bool keeps_existing = false;
    bool is_forced = false;
    const char *prefix = NULL;
    const char *bucket = NULL;
    const char *to = NULL;
    struct flag_texts names = {0};
    const struct flag flags[] = {
        {"check", 0, FLAG_SWITCH, &import.is_check, NULL, "only verify the file; needs no cluster", 0, 0},
        {"list", 0, FLAG_SWITCH, &import.is_list, NULL, "only list its pools, sizes and keys; needs no cluster", 0, 0},
        {"prefix", 0, FLAG_TEXT, &prefix, "PREFIX", "take only the keys or objects that begin with PREFIX", 0, 0},
        {"key", 0, FLAG_TEXTS, &names, "KEY", "take only this key, log or object; up to 32 times", 0, FLAG_TEXT_ROOM},
        {"bucket", 0, FLAG_TEXT, &bucket, "NAME", "take only this S3 bucket, with its objects", 0, 0},
        {"to", 0, FLAG_TEXT, &to, "NEW", "write them with NEW in place of PREFIX, NAME or the one KEY", 0, 0},
        {"keep-existing", 0, FLAG_SWITCH, &keeps_existing, NULL,
         "write only registers that have no value, or a lost one", 0, 0},
        {"force", 0, FLAG_SWITCH, &is_forced, NULL,
         "ignore earlier imports: allow any order, and begin at the file's beginning", 0, 0},
        HUBS_FLAG(call),
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    if (import.is_check + import.is_list + (to != NULL) > 1)
        return call_fail_usage(call, "give only one of --check, --list and --to");
    if (to && !prefix && !bucket && names.count != 1)
        return call_fail_usage(call, "--to replaces the --prefix, the --bucket or one --key; for all keys, give "
                                     "--prefix \"\"");
    if (!prefix)
        prefix = to && !bucket ? names.at[0] : "";
    struct areg_key keys[FLAG_TEXT_ROOM];
    for (unsigned i = 0; i < names.count; i++)
        keys[i] = (struct areg_key){.key = names.at[i], .key_bytes = strlen(names.at[i])};
    import.is_json = call->flags.json;
    import.listed_pool = call->flags.pool;
    import.options = (struct areg_import_options){
        .struct_bytes = sizeof import.options,
        .fd = STDIN_FILENO,
        .flags = (keeps_existing ? AREG_IMPORT_KEEP_EXISTING : 0) | (is_forced ? AREG_IMPORT_FORCE : 0),
        .progress = goes_on,
        .problem = show_problem,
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
        "code 5). A log is never set back: if it has later records in the cluster, it is skipped (exit code 5).\n"
        "Damage in the file is reported with its position, and all intact records are imported (exit code 1).\n"
        "An import fills the holes that a rescue has left in logs, queues and objects, and names those that remain\n"
        "(exit code 1).\n\n"
        "Several files are imported in the given order. A FOLDER of \"areg backup\" stands for its newest chain.\n"
        "With --keep-existing, a chain is imported backwards, so that the newest value counts.\n"
        "With --prefix, --key or --bucket, all other keys stay as they are; exit code 3 means that the last file\n"
        "has no value there. --to needs the value keys of encrypted values. An import never changes pools or\n"
        "the allow-list: \"areg-reconfig restore\" does.\n\n"
        "A part, or --keep-existing, fails if a value is only in an earlier export (exit code 1), or if an object's\n"
        "bucket is missing (5). Without --keep-existing, a part or a FOLDER exits with 12 if the last file lacks\n"
        "data. While an import of whole pools is unfinished, \"areg backup\" leaves them out or refuses the cluster.",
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
