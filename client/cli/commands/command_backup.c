/*
 * areg backup: one night's work on a folder of exports (client/cli/backup_folder.h).
 *
 *     check the newest chain --> export to next.areg --> check that file --> give it its name --> delete old chains
 *
 * So a file with a number is always whole, and a chain is deleted only when enough later ones exist.
 */
#include "client/cli/commands/cli.h"

#include "client/cli/backup_folder.h"
#include "client/cli/commands/export.h"
#include "core/cli/file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define DRAFT_NAME "next.areg"
#define SUCCESS_METRIC "areg_backup_last_success_timestamp_seconds"

enum { KEEP_COUNT_DEFAULT = 4, CHAIN_LENGTH_DEFAULT = 7, SHRINK_FACTOR_MAX = 10, FOLDER_BYTES_MAX = PATH_MAX - 128 };

/* What a check of a file has found. */
struct content {
    struct backup_display display; /* first: it is the `arg` of the callbacks */
    uint64_t id;                   /* 0: there is no such file */
    uint64_t key_count;
    bool has_setup;
    char pool[sizeof((struct areg_backup_report *)0)->pool];
};

struct job {
    struct call *call;
    const char *folder;
    const char *metrics; /* or NULL */
    uint64_t keep_count;
    uint64_t chain_length;
    bool is_consistent;
    bool is_forced;

    int folder_fd; /* locked */
    struct backup_files files;
    struct content last; /* of the newest intact file */
    struct areg_client *client;
    enum areg_error error; /* of the last call */
    struct areg_backup_report report;
};

static enum exit_code fail_io(const struct job *job, const char *doing, const char *path)
{
    char why[WHY_TEXT_BYTES];
    return call_fail_error(job->call, why_fail_io(why, doing, path), "%s", why);
}

/* ---------------------------------------------------------------- the chain */

static void count_key(const struct areg_export_entry *entry, void *arg)
{
    ((struct content *)arg)->key_count += strcmp(entry->state, "deleted") != 0;
}

/* Sets `*found` only for an intact file. */
static bool is_intact(struct job *job, const char *path, struct content *found)
{
    struct content content = {.display = backup_display_begin(job->call, NULL, path)};
    const struct areg_import_options options = {
        .struct_bytes = sizeof options, .progress = backup_display_progress, .arg = &content, .each = count_key};
    job->report = (struct areg_backup_report){.struct_bytes = sizeof job->report};
    job->error = areg_import_check(path, &options, &job->report);
    backup_display_end(&content.display, &job->report, job->error);
    content.id = job->report.id;
    content.has_setup = job->report.flags & AREG_EXPORT_HAS_SETUP;
    memcpy(content.pool, job->report.pool, sizeof content.pool);
    if (!job->error)
        *found = content;
    return !job->error;
}

/* The file that the next export follows; NULL: it begins a new chain. Also sets `last`. */
static const char *choose_earlier(struct job *job)
{
    const struct backup_files *files = &job->files;
    const size_t begin = backup_files_chain_begin(files, 1);
    const bool is_long = files->count - begin >= job->chain_length;
    for (size_t i = is_long ? files->count - 1 : begin; i < files->count; i++) {
        const uint64_t last_id = job->last.id;
        const bool is_read = is_intact(job, files->paths[i], &job->last);
        if (!is_long && (!is_read || job->report.since_id != last_id)) {
            if (job->error != AREG_ECANCELED)
                call_warn(job->call, "warning: %s %s, so a new chain begins", files->paths[i],
                          job->error ? "is damaged or unreadable" : "does not follow the file before it");
            return NULL;
        }
    }
    return is_long || files->count == 0 ? NULL : files->paths[files->count - 1];
}

/* What the new export lacks, so that it must not take the place of the good ones; NULL: nothing. */
static const char *find_loss(const struct content *last, const struct content *next)
{
    if (last->id && strcmp(last->pool, next->pool) != 0)
        return "covers other pools than the last one; see --pool and AREG_POOL";
    if (last->has_setup && !next->has_setup)
        return "lacks the pools and the allow-list, which the last one has; it needs an admin's key";
    if (next->key_count * SHRINK_FACTOR_MAX < last->key_count)
        return "has less than a tenth of the last one's keys; a new cluster must be restored first";
    return NULL;
}

/* The newest file goes first, so that what is left of a chain can still be imported. */
static enum exit_code delete_old_chains(struct job *job)
{
    char why[WHY_TEXT_BYTES];
    backup_files_fini(&job->files);
    const enum areg_error error = backup_files_of_folder(&job->files, job->folder, why);
    if (error)
        return call_fail_error(job->call, error, "%s", why);
    for (size_t i = backup_files_chain_begin(&job->files, job->keep_count); i-- > 0;) {
        if (unlink(job->files.paths[i]) != 0)
            return fail_io(job, "the export is complete, but cannot delete", job->files.paths[i]);
        call_say(job->call, "deleted %s", job->files.paths[i]);
    }
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- the export */

static void export_draft(struct job *job, const char *draft, const char *earlier)
{
    struct backup_display display = backup_display_begin(job->call, job->client, draft);
    const struct areg_export_options options = {.struct_bytes = sizeof options,
                                                .since = earlier,
                                                .progress = backup_display_progress,
                                                .problem = backup_display_problem,
                                                .arg = &display,
                                                .flags = job->is_consistent ? AREG_EXPORT_CONSISTENT : 0};
    job->report = (struct areg_backup_report){.struct_bytes = sizeof job->report};
    job->error = areg_export(job->client, draft, &options, &job->report);
    backup_display_end(&display, &job->report, job->error);
}

static enum exit_code publish(struct job *job, const char *draft)
{
    char path[PATH_MAX];
    char line[BACKUP_SUMMARY_BYTES];
    struct content next;
    if (!is_intact(job, draft, &next))
        return call_fail_error(job->call, job->error, "%s; the new export was not added to the chain",
                               job->report.detail);
    const char *loss = job->is_forced ? NULL : find_loss(&job->last, &next);
    if (loss) {
        unlink(draft);
        return call_fail(job->call, EXIT_CODE_REFUSED,
                         "the export was not added, because it %s. If that is intended, run once with --force", loss);
    }
    backup_files_next_path(&job->files, job->folder, &job->report, path);
    if (rename(draft, path) != 0 || fsync(job->folder_fd) != 0)
        return fail_io(job, "cannot create", path);
    call_say(job->call, "%s: %s", path, backup_summary(&job->report, line));
    return EXIT_CODE_OK;
}

static enum exit_code add_export(struct job *job)
{
    char draft[PATH_MAX];
    snprintf(draft, sizeof draft, "%s/" DRAFT_NAME, job->folder);
    unlink(draft);
    const char *earlier = choose_earlier(job);
    if (job->error == AREG_ECANCELED)
        return call_fail_error(job->call, job->error, "interrupted");
    export_draft(job, draft, earlier);
    if (job->error == AREG_EINVAL && earlier) { /* For example, a pool has been created anew, with another kind. */
        call_warn(job->call, "warning: a new chain begins: %s", job->report.detail);
        export_draft(job, draft, NULL);
    }
    if (job->error && job->error != AREG_ECORRUPT)
        return cli_fail_export(job->call, &job->report, job->error, draft);
    const struct areg_backup_report exported = job->report;
    const enum areg_error error = job->error;
    const enum exit_code code = publish(job, draft);
    if (code || !error)
        return code ? code : delete_old_chains(job);
    /* An old chain may have the last copy of what this export lacks. */
    return cli_fail_export(job->call, &exported, error, draft);
}

/* ---------------------------------------------------------------- the metric */

/* After a failure, the last success stays. If there was none, the time 0 raises the alert. */
static void write_metric(const struct job *job, bool has_succeeded)
{
    char why[WHY_TEXT_BYTES];
    if (!job->metrics || (!has_succeeded && access(job->metrics, F_OK) == 0))
        return;
    FILE *file = file_replace_begin(job->metrics);
    if (file) {
        fprintf(file,
                "# HELP " SUCCESS_METRIC " when the last complete export of areg backup began\n"
                "# TYPE " SUCCESS_METRIC " gauge\n" SUCCESS_METRIC " %" PRIu64 "\n",
                has_succeeded ? job->report.begin_ms / 1000 : 0);
        (void)fchmod(fileno(file), S_IRUSR | S_IWUSR | S_IRGRP | S_IROTH); /* The node exporter is another user. */
    }
    if (file ? file_replace_end(file, job->metrics, why) : why_fail_io(why, "cannot write", job->metrics))
        call_warn(job->call, "warning: %s; without it, no alert watches this backup", why);
}

/* ---------------------------------------------------------------- the command */

static enum exit_code open_folder(struct job *job)
{
    char why[WHY_TEXT_BYTES];
    if (mkdir(job->folder, S_IRWXU) != 0 && errno != EEXIST)
        return fail_io(job, "cannot create", job->folder);
    job->folder_fd = open(job->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (job->folder_fd < 0)
        return fail_io(job, "cannot open", job->folder);
    if (flock(job->folder_fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return call_fail(job->call, EXIT_CODE_CONFLICT, "another backup or a restore uses %s; wait until it has ended",
                         job->folder);
    const enum areg_error error = backup_files_of_folder(&job->files, job->folder, why);
    return error ? call_fail_error(job->call, error, "%s", why) : EXIT_CODE_OK;
}

static enum exit_code run_backup(struct call *call)
{
    struct job job = {
        .call = call, .keep_count = KEEP_COUNT_DEFAULT, .chain_length = CHAIN_LENGTH_DEFAULT, .folder_fd = -1};
    const struct flag flags[] = {
        {"consistent", 0, FLAG_SWITCH, &job.is_consistent, NULL, "export each transactional pool as of one instant", 0,
         0},
        {"keep", 0, FLAG_COUNT, &job.keep_count, "COUNT", "keep the newest COUNT chains (default: 4)", 1, 0},
        {"chain", 0, FLAG_COUNT, &job.chain_length, "COUNT", "begin a new chain after COUNT files (default: 7)", 1,
         BACKUP_CHAIN_COUNT_MAX},
        {"force", 0, FLAG_SWITCH, &job.is_forced, NULL, "add an export that would be refused", 0, 0},
        {"metrics", 0, FLAG_TEXT, &job.metrics, "FILE", "write the time of the last success there, for Prometheus", 0,
         0},
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    job.folder = call->words[0];
    if (strlen(job.folder) > FOLDER_BYTES_MAX)
        return call_fail_usage(call, "the path is too long");
    code = open_folder(&job);
    if (!code && call_open(call, &job.client, &code))
        code = add_export(&job);
    write_metric(&job, code == EXIT_CODE_OK);
    backup_files_fini(&job.files);
    if (job.folder_fd >= 0)
        close(job.folder_fd);
    return cli_leave_backup(call, job.client, job.error, code);
}

const struct command command_backup = {
    .name = "backup",
    .synopsis = "backup [FLAG...] FOLDER",
    .summary = "add an export to a folder of backups, and delete old ones",
    .text =
        "Add one export to FOLDER, and check it. A chain is a full export and the incremental ones that follow it.\n"
        "A new chain begins when the newest one is long enough, or has a damaged or missing file. After a complete\n"
        "export, the oldest chains are deleted. The timer areg-backup runs this command every night.\n\n"
        "An export is refused if it has less than a tenth of the last one's keys, lacks its set-up, or covers other\n"
        "pools.\n\n"
        "To restore the newest chain, give FOLDER to \"areg import\" or \"areg-reconfig restore\".\n\n"
        "Exit code: 0 done, 5 the folder is in use, 9 the export was refused, 12 it was added, but lacks unreadable\n"
        "registers, so no chain was deleted. After any other exit code, the chains are as before.",
    .examples = "  areg backup /srv/backups --consistent\n"
                "  areg backup /srv/backups --keep 8 --metrics /var/lib/prometheus/node-exporter/areg-backup.prom\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .lacks_json = true,
    .run = run_backup,
};
