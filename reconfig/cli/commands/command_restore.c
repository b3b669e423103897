/* areg-reconfig restore: fills a new cluster from a chain of exports, with its pools and its allow-list. */
#include "client/cli/backup_display.h"
#include "client/cli/backup_folder.h"
#include "client/lib/backup/export.h"
#include "core/text/escape.h"
#include "core/text/units.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/print/grant_text.h"
#include "reconfig/run/recovery/restore.h"

#include <inttypes.h>
#include <stdlib.h>

struct job {
    struct call *call;
    struct backup_files files;
    struct cluster_setup setup;
    struct restore restore;
    bool is_incomplete;  /* the last file lacks data */
    bool has_whole_file; /* some file of the chain lacks none */
    const char *flaw;    /* what else is wrong with the last file; NULL: nothing */
};

/* ---------------------------------------------------------------- the files */

/* The restore itself creates and compacts the pools. */
static void show_problem(const struct areg_problem *problem, void *arg)
{
    if (problem->kind != AREG_PROBLEM_POOL)
        backup_display_problem(problem, arg);
}

/* With the admin's client, import the file; without, check it. */
static enum areg_error read_file(struct job *job, size_t position, struct areg_client *client,
                                 struct areg_backup_report *report)
{
    const char *path = job->files.paths[position];
    struct backup_display display = backup_display_begin(job->call, client, path);
    const struct areg_import_options options = {
        .flags = client && position + 1 < job->files.count ? AREG_IMPORT_SKIP_POOLS | AREG_IMPORT_MORE_FILES : 0,
        .progress = backup_display_progress,
        .problem = client ? show_problem : NULL,
        .arg = &display};
    *report = (struct areg_backup_report){.struct_bytes = sizeof *report};
    const enum areg_error error =
        client ? areg_import(client, path, &options, report) : areg_import_check(path, &options, report);
    backup_display_end(&display, report, error);
    return error;
}

static enum exit_code check_chain(struct job *job)
{
    struct areg_backup_report report = {0};
    char line[BACKUP_SUMMARY_BYTES];
    for (size_t i = 0; i < job->files.count; i++) {
        const char *path = job->files.paths[i];
        const uint64_t last_id = report.id;
        const enum areg_error error = read_file(job, i, NULL, &report);
        backup_display_pass_signal(error);
        if (error)
            return call_fail_error(job->call, error, "%s; nothing was changed%s", report.detail,
                                   error == AREG_ECORRUPT ? ". Use an intact copy, or the files before it" : "");
        if (report.since_id != last_id)
            return call_fail(job->call, EXIT_CODE_CONFLICT,
                             "%s does not follow %s; nothing was changed. Give the full export, and then each "
                             "incremental one",
                             path, i > 0 ? job->files.paths[i - 1] : "a full export");
        escape_print_message(stdout, path);
        printf(": %s\n", backup_summary(&report, line));
        job->is_incomplete = report.missing_shard_count > 0 || report.unreadable_count > 0;
        job->has_whole_file |= !job->is_incomplete;
    }
    job->restore.export_id = report.id;
    if (report.flags & AREG_EXPORT_HALF_RESTORED)
        job->flaw = "is an export of a half-restored cluster";
    else if (report.missing_instant_count > 0)
        job->flaw = "has no single instant of a busy pool, so it may hold half of a transaction";
    if (job->flaw)
        printf("warning: the last file %s; to avoid that, name the files up to the last complete one\n", job->flaw);
    if (job->is_incomplete)
        printf("warning: the last file lacks %" PRIu64 " shards and %" PRIu64
               " unreadable registers; an earlier export "
               "may have them\n",
               report.missing_shard_count, report.unreadable_count);
    return EXIT_CODE_OK;
}

/* A backup of a release before 0.4.0 may have added the half-restored cluster to the folder. */
static enum exit_code check_open(const struct job *job)
{
    const struct restore *restore = &job->restore;
    if (!job->files.folder || restore->open_id == 0 || restore->open_id == restore->export_id)
        return EXIT_CODE_OK;
    return call_fail(job->call, EXIT_CODE_CONFLICT,
                     "the restore of export %016" PRIx64 " is unfinished, but the folder now ends with another one, "
                     "which may have only half of the data; nothing was changed. Name the files instead of the folder",
                     restore->open_id);
}

static enum exit_code read_setup(struct job *job)
{
    const char *path = job->files.paths[job->files.count - 1];
    struct areg_backup_report report = {.struct_bytes = sizeof report};
    struct slice encoded;
    enum areg_error error = export_read_setup(path, &encoded, &report);
    if (error)
        return call_fail_error(job->call, error, "%s", report.detail);
    if (encoded.bytes == 0)
        return call_fail(job->call, EXIT_CODE_NOT_FOUND,
                         "%s has no set-up: that needs an export of everything, with an admin's key, since release "
                         "0.3.0. Create the pools and keys by hand, and use \"areg import\"",
                         path);
    error = setup_decode(encoded, &job->setup);
    slice_unref(&encoded);
    return error ? call_fail_error(job->call, error == AREG_EINVAL ? AREG_EVERSION : error,
                                   "cannot read the set-up in %s; use a later release of areg", path)
                 : EXIT_CODE_OK;
}

static enum areg_error add_removals(struct allow_list **list, const struct allow_list *later)
{
    struct allow_record *records = calloc(later->record_count + 1, sizeof *records);
    struct allow_list *removals = NULL;
    struct allow_list *merged = NULL;
    unsigned count = 0;
    if (!records)
        return AREG_ENOMEM;
    for (unsigned i = 0; i < later->record_count; i++)
        if (later->records[i].is_removed)
            records[count++] = later->records[i];
    enum areg_error error = allow_create(&removals, records, count, (struct allow_closing){0});
    if (!error)
        error = allow_merge(&merged, *list, removals);
    if (!error) {
        allow_unref(*list);
        *list = merged;
    }
    allow_unref(removals);
    free(records);
    return error;
}

/* A key must stay refused also if only a file that is left out shows its removal. A damaged file shows nothing. */
static enum exit_code read_later_removals(struct job *job)
{
    struct areg_backup_report report = {.struct_bytes = sizeof report};
    struct slice encoded;
    if (!job->files.left_out[0] || !job->setup.list || export_read_setup(job->files.left_out, &encoded, &report))
        return EXIT_CODE_OK;
    struct cluster_setup *later = calloc(1, sizeof *later);
    enum areg_error error = later ? setup_decode(encoded, later) : AREG_ENOMEM;
    if (!error && later->list)
        error = add_removals(&job->setup.list, later->list);
    if (later)
        setup_fini(later);
    free(later);
    slice_unref(&encoded);
    return admin_fail(job->call->own, error == AREG_EINVAL ? AREG_OK : error);
}

/* ---------------------------------------------------------------- the plan */

static void print_pool(const struct restored_pool *pool)
{
    static const char *const verbs[] = {"keep", "create", "change"};
    const struct pool *wanted = &pool->wanted;
    char code[CODE_TEXT_BYTES];
    if (pool->step == POOL_STEP_MERGE) {
        printf("  %-8s %s (%s) is not in this cluster file; its keys go to the pool of their prefix\n",
               "warning:", wanted->name, pool_kind_name(wanted->kind));
        return;
    }
    printf("  %-8s %s: %s, %s, %u shard%s", verbs[pool->step], wanted->name, pool_kind_name(wanted->kind),
           code_print(wanted->code, code), wanted->shard_count, wanted->shard_count == 1 ? "" : "s");
    if (!code_equal(wanted->code, pool->former->code))
        printf("; it was %s, which needs more hosts", code_print(pool->former->code, code));
    puts(code_tolerance(wanted->code) == 0 ? "; it tolerates no failure" : "");
}

static void print_key(const struct allow_record *record, enum key_step step)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    const bool is_refused = step == KEY_STEP_REMOVED || record->is_removed;
    static const char *const verbs[] = {[KEY_STEP_NONE] = "keep",
                                        [KEY_STEP_OVERRIDE] = "admit",
                                        [KEY_STEP_ADMIT] = "admit",
                                        [KEY_STEP_OWN] = "admit",
                                        [KEY_STEP_REPLACED] = "omit"};
    printf("  %-8s %.16s  ", is_refused ? "refuse" : verbs[step], public_key_print(&record->key, key));
    grant_print(stdout, record);
    if (step == KEY_STEP_OWN)
        fputs("; warning: this is your key, so you will need another admin's afterwards", stdout);
    if (!is_refused && (step == KEY_STEP_NONE || step == KEY_STEP_OVERRIDE) && role_is_limited(record->grant.role))
        fputs("; warning: it has access already, so stop its programs until the restore is done", stdout);
    if (step == KEY_STEP_REPLACED)
        fputs("; that host has another key here", stdout);
    puts(step == KEY_STEP_REMOVED ? "; this cluster has removed it" : "");
}

static void print_settings(const struct restore *restore)
{
    struct settings_field field;
    char text[SETTINGS_CHANGE_TEXT_BYTES];
    for (size_t offset = 0; cluster_settings_next(&restore->setup->settings, &offset, &field);) {
        if (!restore_takes_setting(restore, &field))
            continue;
        escape_print_message(stdout, settings_change_print(&field, text));
        putchar('\n');
    }
}

static void print_plan(const struct restore *restore)
{
    const struct cluster_setup *setup = restore->setup;
    char time[UNITS_TEXT_BYTES];
    puts("pools:");
    for (unsigned i = 0; i < setup->pool_count; i++)
        print_pool(&restore->pools[i]);
    if (restore->key_steps)
        puts("keys:");
    for (unsigned i = 0; restore->key_steps && i < setup->list->record_count; i++)
        print_key(&setup->list->records[i], restore->key_steps[i]);
    if (setup->list && !restore->is_secure)
        puts("warning: the export has an allow-list, but this command has no key, so it restores none");
    if (restore->closes)
        puts("security: closes the cluster to clients without a key");
    if (restore->founds_map)
        puts("map: will be founded, which cannot be undone; \"areg import\" restores only the data, without a map");
    print_settings(restore);
    if (setup->rebuild_after_s > 0)
        printf("automatic rebuild: on, after %s\n", units_print_age(setup->rebuild_after_s, time));
    if (restore->has_data)
        puts("warning: this cluster has data; keys that are in the export will be overwritten or deleted");
    fflush(stdout);
}

/* ---------------------------------------------------------------- carrying it out */

/* A key that is skipped must not keep all applications out, so `*skipped` gets that error, and the restore goes on. */
static enum exit_code import_chain(struct job *job, enum exit_code *skipped)
{
    const struct admin *admin = job->call->own;
    struct areg_backup_report report;
    char line[BACKUP_SUMMARY_BYTES];
    for (size_t i = 0; i < job->files.count; i++) {
        const enum areg_error error = read_file(job, i, admin->client, &report);
        if (!backup_has_reached_end(&report, error) || report.damage_count > 0) {
            const enum exit_code code = call_fail_error(job->call, error, "%s; the restore is incomplete%s",
                                                        report.detail, backup_how_to_continue(error));
            backup_display_pass_signal(error);
            return code;
        }
        call_say(job->call, "imported %s", backup_summary(&report, line));
        /* When a restore is repeated, the logs are further than its first files. */
        if (error && (error != AREG_ESTALE || i + 1 == job->files.count))
            *skipped = call_fail_error(job->call, error, "%s", report.detail);
    }
    return EXIT_CODE_OK;
}

/* An import of other files would find no value that the chain's own earlier files have not brought. */
static enum exit_code report_gaps(const struct job *job)
{
    if (job->has_whole_file)
        return call_fail(job->call, EXIT_CODE_STOPPED,
                         "the last export lacks data; these keys have the values of the files before it, and their "
                         "later changes are lost");
    return call_fail(job->call, EXIT_CODE_STOPPED,
                     "the export lacks data. To fill in older values, and also keys that were deleted since, name an "
                     "earlier full export and each of its incremental ones: areg import --keep-existing FILE...");
}

static enum exit_code carry_out(struct job *job)
{
    enum exit_code skipped = EXIT_CODE_OK;
    enum exit_code code = restore_begin(&job->restore);
    if (!code)
        code = import_chain(job, &skipped);
    if (!code)
        code = restore_finish(&job->restore);
    if (!code && job->restore.changes_own_key)
        call_warn(job->call,
                  "warning: the exported cluster had removed or changed your key, and now this one has, too. Use "
                  "another admin's key; if you have none, add a new one to a host's allow file, and send SIGHUP");
    if (!code && job->is_incomplete)
        skipped = report_gaps(job);
    if (!code && job->flaw)
        skipped = call_fail(job->call, EXIT_CODE_STOPPED, "the last file %s", job->flaw);
    if (!code)
        printf("restored: the pools, %s%s\n", job->restore.key_steps ? "the allow-list, and " : "and ",
               skipped ? "the data except for what is named above" : "the data");
    return code ? code : skipped;
}

static enum exit_code plan_and_restore(struct job *job, bool is_confirmed)
{
    struct call *call = job->call;
    char why[WHY_TEXT_BYTES];
    const enum areg_error error = backup_files_of_words(&job->files, call->words, call->word_count, why);
    enum exit_code code = error ? call_fail_error(call, error, "%s", why) : read_setup(job);
    if (!code && job->files.warning[0])
        call_warn(call, "warning: %s", job->files.warning);
    if (!code)
        code = read_later_removals(job);
    if (!code)
        code = restore_plan(&job->restore);
    if (!code)
        code = check_chain(job);
    if (!code)
        code = check_open(job);
    if (code)
        return code;
    print_plan(&job->restore);
    return is_confirmed ? carry_out(job)
                        : call_fail(call, EXIT_CODE_REFUSED, "nothing was changed; to carry out this plan, add --yes");
}

static enum exit_code abandon(struct call *call)
{
    struct admin *admin = call->own;
    struct areg_backup_report report = {.struct_bytes = sizeof report};
    uint64_t open_id = 0;
    const enum exit_code code = restore_abandon(admin, &open_id);
    if (code)
        return code;
    const enum areg_error error = import_abandon(admin->client, &report);
    if (error)
        return call_fail_error(call, error, "%s%s", report.detail, backup_how_to_continue(error));
    puts(open_id || report.id ? "abandoned; the pools, the data and the allow-list stay as they are"
                              : "this cluster has no unfinished restore or import; nothing was changed");
    return EXIT_CODE_OK;
}

static enum exit_code run_restore(struct call *call)
{
    struct admin *admin = call->own;
    bool is_confirmed = false;
    bool abandons = false;
    const char *code_text = NULL;
    struct code small_code = {0};
    const struct flag flags[] = {
        {"yes", 0, FLAG_SWITCH, &is_confirmed, NULL, "carry out the plan, and admit its keys", 0, 0},
        {"code", 0, FLAG_TEXT, &code_text, "CODE",
         "for pools whose code needs more hosts (default: their present code, else a smaller one)", 0, 0},
        {"abandon", 0, FLAG_SWITCH, &abandons, NULL,
         "give up an unfinished restore or import, and keep the data as it is", 0, 0},
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    if (abandons == (call->word_count > 0))
        return call_fail_usage(call, "name the files or the folder to restore, or give only --abandon");
    if (abandons)
        return abandon(call);
    if (code_text && code_parse(code_text, &small_code) != AREG_OK)
        return call_fail_usage(call, "\"%s\" is not a code, like ec:2+1 or repl:3", code_text);
    struct job *job = calloc(1, sizeof *job);
    if (!job)
        return admin_fail(admin, AREG_ENOMEM);
    job->call = call;
    job->restore = (struct restore){.admin = admin, .setup = &job->setup, .small_code = small_code};
    code = plan_and_restore(job, is_confirmed);
    restore_fini(&job->restore);
    setup_fini(&job->setup);
    backup_files_fini(&job->files);
    free(job);
    return code;
}

const struct command command_restore = {
    .name = "restore",
    .synopsis = "restore [FLAG...] FILE...|FOLDER|--abandon",
    .summary = "fill a new cluster from exports: pools, data and keys",
    .text =
        "Give a new cluster the pools, the data and the allow-list of an admin's export. Name the full export and\n"
        "each incremental one, or a FOLDER of \"areg backup\" for its newest chain. The set-up is that of the last "
        "file.\n\n"
        "Without --yes, it only checks the files, and shows the pools and whom it will admit. An export is not\n"
        "signed, so read that list. Keys that were removed before the export stay refused, also the key of this\n"
        "command. A host that runs with such a key must get a new one first. The other keys are admitted last.\n\n"
        "To continue an interrupted restore, repeat the command. Until it is complete or abandoned, status shows it,\n"
        "and \"areg backup\" refuses the cluster.\n\n"
        "Exit code: 0 done, 3 the export has no set-up, 5 the files do not form a chain, 9 --yes is missing, or a "
        "host\n"
        "has a removed key, 12 done, but the export lacks data; else as for \"areg import\".",
    .examples = "  areg-reconfig restore /var/lib/areg-backup\n"
                "  areg-reconfig restore sunday.areg monday.areg --yes\n",
    .word_count_max = BACKUP_CHAIN_COUNT_MAX,
    .lacks_json = true,
    .lacks_pool = true,
    .timeout_ms = TIMEOUT_MS_LONG,
    .run = run_restore,
};
