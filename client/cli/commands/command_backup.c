/*
 * areg backup: one night's work on a folder of exports (client/cli/backup_folder.h).
 *
 *     check the folder --> export to next.areg --> check and judge that file --> name it --> delete old chains
 *
 * So a file with a number is always intact at first, and a chain is deleted only when enough later ones exist. The
 * decisions are in backup_chains.c and backup_guard.c.
 */
#include "client/cli/commands/cli.h"

#include "client/cli/backup_folder.h"
#include "client/cli/backup_metrics.h"
#include "client/cli/commands/export.h"
#include "core/os/replacement.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define DRAFT_NAME "next.areg"
#define REFUSED_NAME "refused.export" /* "*.areg" must not match it */
#define LOCK_NAME ".lock"

enum { KEEP_COUNT_DEFAULT = 4, CHAIN_LENGTH_DEFAULT = 7, FOLDER_BYTES_MAX = PATH_MAX - 128 };

struct job {
    struct backup_display display; /* first: the job is the `arg` of its callbacks */
    struct call *call;
    const char *folder;
    const char *metrics_path; /* or NULL */
    uint64_t keep_count;
    uint64_t chain_length;
    bool is_consistent;
    bool is_forced;

    int lock_fd;
    struct backup_files files;
    struct chains chains; /* of `files`, with room for one more */
    struct guard guard;
    struct backup_metrics metrics;
    struct checked_export checked; /* by the last check */
    bool is_interrupted;

    struct areg_client *client;
    char draft[PATH_MAX];
    enum areg_error error; /* of the last export */
    struct areg_backup_report report;
    enum guard_verdict verdict;
    char objection[WHY_TEXT_BYTES];
    char why_full[sizeof((struct areg_backup_report *)0)->detail]; /* "" unless an incremental export was impossible */
    bool is_added;
};

static enum exit_code fail_io(const struct job *job, const char *doing, const char *path)
{
    char why[WHY_TEXT_BYTES];
    return call_fail_error(job->call, why_fail_io(why, doing, path), "%s", why);
}

static const char *path_in_folder(const struct job *job, const char *name, char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s/%s", job->folder, name);
    return path;
}

/* ---------------------------------------------------------------- checking files */

static void note_key(const struct areg_export_entry *entry, void *arg)
{
    struct job *job = arg;
    guard_note_key(&job->guard, &job->checked, entry);
}

static enum areg_error check_path(struct job *job, const char *path)
{
    const struct areg_import_options options = {
        .struct_bytes = sizeof options, .progress = backup_display_progress, .arg = job, .each = note_key};
    job->checked = (struct checked_export){.report.struct_bytes = sizeof job->checked.report};
    if (job->is_interrupted)
        return AREG_ECANCELED;
    job->display = backup_display_begin(job->call, NULL, path);
    const enum areg_error error = areg_import_check(path, &options, &job->checked.report);
    backup_display_end(&job->display, &job->checked.report, error);
    job->is_interrupted = error == AREG_ECANCELED;
    return error;
}

static void check_file(size_t position, void *arg)
{
    struct job *job = arg;
    struct chain_file *file = &job->chains.files[position];
    const struct areg_backup_report *report = &job->checked.report;
    const enum areg_error error = check_path(job, job->files.paths[position]);
    file->state = error ? CHAIN_FILE_DAMAGED : backup_is_partial(report) ? CHAIN_FILE_PARTIAL : CHAIN_FILE_COMPLETE;
    file->id = report->id;
    file->since_id = report->since_id;
    file->lacks_sizes = report->since_id && !report->cluster_id;
    if (error && !job->is_interrupted)
        call_warn(job->call, "warning: %s", report->detail);
}

/* Without an index, the peaks are those back to the newest complete file that shows the sizes of its keys. */
static void prepare_guard(struct job *job)
{
    struct guard *guard = &job->guard;
    const bool has_peaks = guard->peaks.count > 0;
    bool has_intact = false;
    for (size_t i = job->chains.count; i-- > 0;) {
        check_file(i, job);
        const enum chain_file_state state = job->chains.files[i].state;
        const bool is_intact = state != CHAIN_FILE_DAMAGED;
        if (!has_intact && (is_intact || (job->checked.report.id && !guard->last.report.begin_ms)))
            guard->last = job->checked;
        if (is_intact)
            peaks_raise(&guard->peaks, &job->checked.report);
        has_intact |= is_intact;
        if ((state == CHAIN_FILE_COMPLETE && !job->chains.files[i].lacks_sizes) || (has_intact && has_peaks))
            return;
    }
    peaks_raise(&guard->peaks, &guard->last.report);
}

/* ---------------------------------------------------------------- the export */

static bool is_refused(const struct job *job)
{
    return job->is_forced ? job->verdict == GUARD_HALF_RESTORED : guard_is_refusal(job->verdict);
}

/* The wrong cluster may be far larger than the folder's disk. */
static bool goes_on(const struct areg_backup_report *report, void *arg)
{
    struct job *job = arg;
    job->verdict = guard_judge_early(&job->guard, report, job->objection);
    return !is_refused(job) && backup_display_progress(report, arg);
}

static void note_problem(const struct areg_problem *problem, void *arg)
{
    struct job *job = arg;
    backup_metrics_note_problem(&job->metrics, problem);
    backup_display_problem(problem, arg);
}

/* Returns false if it was refused. */
static bool export_draft(struct job *job, const char *earlier, uint64_t flags)
{
    const struct areg_export_options options = {.struct_bytes = sizeof options,
                                                .since = earlier,
                                                .progress = goes_on,
                                                .problem = note_problem,
                                                .arg = job,
                                                .flags = flags | (job->is_consistent ? AREG_EXPORT_CONSISTENT : 0)};
    unlink(job->draft);
    job->metrics.pool_count = 0;
    job->display = backup_display_begin(job->call, job->client, job->folder);
    job->report = (struct areg_backup_report){.struct_bytes = sizeof job->report};
    job->error = areg_export(job->client, job->draft, &options, &job->report);
    backup_display_end(&job->display, &job->report, job->error);
    job->verdict = guard_judge_early(&job->guard, &job->report, job->objection);
    job->is_interrupted = job->error == AREG_ECANCELED && !is_refused(job);
    return !is_refused(job);
}

/* In the newest chain, a partial export is worth more: the files before it have older values of what it lacks. */
static void export_step(struct job *job, enum chain_step step)
{
    if (step == CHAIN_RENEW) {
        const bool is_accepted = export_draft(job, NULL, 0);
        /* If only a pool by name is half restored, a partial export can leave that out. */
        if (is_accepted ? !job->error || job->is_interrupted : job->verdict != GUARD_HALF_RESTORED)
            return;
        if (is_accepted)
            call_warn(job->call, "warning: no new chain begins, because the full export has failed: %s",
                      job->report.detail);
    }
    if (step != CHAIN_BEGIN) {
        if (!export_draft(job, job->files.paths[job->files.count - 1], AREG_EXPORT_PARTIAL) ||
            job->error != AREG_EINVAL)
            return;
        /* For example, a pool has been created anew, with another kind. */
        memcpy(job->why_full, job->report.detail, sizeof job->why_full);
    }
    export_draft(job, NULL, AREG_EXPORT_PARTIAL);
}

static enum exit_code export_and_judge(struct job *job, struct chain_plan plan)
{
    const struct areg_backup_report *report = &job->report;
    export_step(job, plan.step);
    if (is_refused(job))
        return EXIT_CODE_OK;
    if (job->error && job->error != AREG_ECORRUPT)
        return call_fail_error(job->call, job->error, "%s; no export was added%s", report->detail,
                               backup_how_to_continue(job->error));
    if (report->missing_shard_count > 0 && report->value_count + report->unchanged_count + report->deleted_count == 0)
        return call_fail_error(job->call, AREG_EUNAVAIL,
                               "all shards with data are missing, so no export was added; see: areg-reconfig status");
    const enum areg_error error = check_path(job, job->draft);
    if (error)
        return call_fail_error(job->call, error, "%s; no export was added", job->checked.report.detail);
    job->checked.is_in_complete_chain = report->since_id && plan.has_complete_start;
    job->verdict = guard_judge(&job->guard, &job->checked, job->objection);
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- changing the folder */

/* After a loss in one pool, the export still has the only copy of the other pools' last day. */
static enum exit_code refuse(struct job *job)
{
    static const char *const remedies[] = {
        [GUARD_HALF_RESTORED] =
            "Repeat that command; or, to keep the data as it is, run: areg-reconfig restore --abandon",
        [GUARD_FOREIGN] = ("To fill a new cluster from this folder, use \"areg-reconfig restore\". To let its backups "
                           "replace the folder's, run once with --force"),
        [GUARD_LOSS] = "If that is intended, run once with --force",
    };
    char path[PATH_MAX];
    unlink(path_in_folder(job, DRAFT_NAME ".partial", path));
    if (job->verdict == GUARD_LOSS && rename(job->draft, path_in_folder(job, REFUSED_NAME, path)) == 0)
        call_say(job->call, "%s keeps this export until the next one", path);
    return call_fail(job->call, EXIT_CODE_REFUSED, "the export was not added, because %s. %s", job->objection,
                     remedies[job->verdict]);
}

static enum exit_code publish(struct job *job)
{
    char why[WHY_TEXT_BYTES];
    char line[BACKUP_SUMMARY_BYTES];
    char refused[PATH_MAX];
    struct file_target target;
    const enum areg_error error = backup_files_add_next(&job->files, job->folder, &job->report, why);
    if (error)
        return call_fail_error(job->call, error, "%s", why);
    const char *path = job->files.paths[job->files.count - 1];
    if (!replacement_find(path, &target) || rename(job->draft, path) != 0 || !replacement_flush_name(&target))
        return fail_io(job, "cannot create", path);
    job->is_added = true;
    job->chains.files[job->chains.count++] = (struct chain_file){
        .is_full = !job->report.since_id, .state = job->error ? CHAIN_FILE_PARTIAL : CHAIN_FILE_COMPLETE};
    call_say(job->call, "%s: %s", path, backup_summary(&job->report, line));
    if (guard_is_refusal(job->verdict))
        call_warn(job->call, "warning: --force has added the export, although %s", job->objection);
    if (!job->error)
        unlink(path_in_folder(job, REFUSED_NAME, refused));
    guard_admit(&job->guard, &job->checked.report, job->verdict);
    if (backup_index_write(job->folder, &job->files, &job->guard.peaks, why) != AREG_OK)
        call_warn(job->call, "warning: %s", why);
    return EXIT_CODE_OK;
}

/* The newest file goes first, so that what is left of a chain can still be imported. */
static enum exit_code delete_old_chains(struct job *job)
{
    for (size_t i = chains_count_obsolete(&job->chains, job->keep_count); i-- > 0;) {
        if (unlink(job->files.paths[i]) != 0)
            return fail_io(job, "the export is complete, but cannot delete", job->files.paths[i]);
        call_say(job->call, "deleted %s", job->files.paths[i]);
    }
    return EXIT_CODE_OK;
}

static enum exit_code add_export(struct job *job)
{
    prepare_guard(job);
    const struct chain_plan plan = chains_plan(&job->chains, job->chain_length);
    if (job->is_interrupted)
        return call_fail_error(job->call, AREG_ECANCELED, "interrupted");
    if (plan.broken != SIZE_MAX)
        call_warn(job->call, "warning: %s %s, so a new chain begins", job->files.paths[plan.broken],
                  job->chains.files[plan.broken].state == CHAIN_FILE_DAMAGED ? "is damaged or unreadable"
                                                                             : "does not follow the file before it");
    enum exit_code code = export_and_judge(job, plan);
    const bool is_new_cluster = job->verdict == GUARD_FOREIGN || job->verdict == GUARD_SUCCESSOR;
    if (!code && !is_refused(job) && is_new_cluster && job->report.since_id)
        code = export_and_judge(job, (struct chain_plan){.step = CHAIN_BEGIN});
    if (job->why_full[0] && !is_refused(job) && !is_new_cluster)
        call_warn(job->call, "warning: the export cannot be incremental: %s", job->why_full);
    if (!code)
        code = is_refused(job) ? refuse(job) : publish(job);
    unlink(job->draft);
    if (!code)
        code = delete_old_chains(job);
    return code || !job->error ? code : cli_fail_export(job->call, &job->report, job->error, job->draft);
}

/* After a failure, the file stays as it is. If there is none, the time 0 raises the alert. */
static void write_metrics(struct job *job, enum exit_code code)
{
    char why[WHY_TEXT_BYTES];
    if (!job->metrics_path || (!job->is_added && access(job->metrics_path, F_OK) == 0))
        return;
    if (job->is_added)
        backup_metrics_note_folder(&job->metrics, job->folder);
    if (code == EXIT_CODE_OK)
        job->metrics.success_s = job->report.begin_ms / 1000;
    if (backup_metrics_write(&job->metrics, job->metrics_path, why) != AREG_OK)
        call_warn(job->call, "warning: %s; without it, no alert watches this backup", why);
}

/* ---------------------------------------------------------------- the command */

static enum exit_code lock_folder(struct job *job)
{
    char path[PATH_MAX];
    if (access(job->folder, F_OK) != 0 && mkdir(job->folder, S_IRWXU) != 0 && errno != EEXIST)
        return fail_io(job, "cannot create", job->folder);
    job->lock_fd = open(job->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (job->lock_fd < 0 && errno == EACCES)
        job->lock_fd = open(path_in_folder(job, LOCK_NAME, path), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (job->lock_fd < 0)
        return fail_io(job, "cannot open", job->folder);
    if (flock(job->lock_fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return call_fail(job->call, EXIT_CODE_CONFLICT, "another backup or a restore uses %s; wait until it has ended",
                         job->folder);
    return EXIT_CODE_OK;
}

static enum exit_code fail_unmounted(const struct job *job)
{
    return call_fail(job->call, EXIT_CODE_REFUSED,
                     "%s is not the folder that had the last backup, so no export was added. Mount its disk; or, if "
                     "the change is intended, run once with --force",
                     job->folder);
}

static enum exit_code open_folder(struct job *job)
{
    char why[WHY_TEXT_BYTES];
    char point[PATH_MAX];
    if (job->metrics_path)
        backup_metrics_read(&job->metrics, job->metrics_path);
    if (!job->is_forced && backup_folder_lacks_mount(job->folder, point))
        return call_fail(job->call, EXIT_CODE_REFUSED,
                         "%s is not mounted, so no export was added. Mount it, or remove it from /etc/fstab", point);
    const bool expects_files = !job->is_forced && backup_metrics_are_of(&job->metrics, job->folder);
    if (expects_files && (access(job->folder, F_OK) != 0 || backup_metrics_miss_mount(&job->metrics, job->folder)))
        return fail_unmounted(job);
    const enum exit_code code = lock_folder(job);
    if (code)
        return code;
    const enum areg_error error = backup_files_of_folder(&job->files, job->folder, why);
    if (error)
        return call_fail_error(job->call, error, "%s", why);
    const size_t count = job->files.count;
    if (!backup_index_read(job->folder, &job->guard.peaks) && count == 0 && expects_files)
        return fail_unmounted(job);
    if (count == 0)
        job->guard.peaks.count = 0;
    job->chains = (struct chains){calloc(count + 1, sizeof *job->chains.files), count, check_file, job};
    if (!job->chains.files)
        return call_fail_error(job->call, AREG_ENOMEM, "out of memory");
    for (size_t i = 0; i < count; i++)
        job->chains.files[i].is_full = backup_files_is_full(&job->files, i);
    return EXIT_CODE_OK;
}

static enum exit_code run_backup(struct call *call)
{
    struct job job = {
        .call = call, .keep_count = KEEP_COUNT_DEFAULT, .chain_length = CHAIN_LENGTH_DEFAULT, .lock_fd = -1};
    struct flag_texts exempt = {0};
    const struct flag flags[] = {
        {"consistent", 0, FLAG_SWITCH, &job.is_consistent, NULL, "export each transactional pool as of one instant", 0,
         0},
        {"keep", 0, FLAG_COUNT, &job.keep_count, "COUNT", "keep the newest COUNT chains (default: 4)", 1, 0},
        {"chain", 0, FLAG_COUNT, &job.chain_length, "COUNT",
         "begin a new chain after COUNT complete files (default: 7)", 1, BACKUP_CHAIN_COUNT_MAX},
        {"force", 0, FLAG_SWITCH, &job.is_forced, NULL, "accept another cluster, another disk, or a loss of data", 0,
         0},
        {"may-shrink", 0, FLAG_TEXTS, &exempt, "POOL", "accept any loss in this pool; up to 32 times", 0,
         FLAG_TEXT_ROOM},
        {"metrics", 0, FLAG_TEXT, &job.metrics_path, "FILE", "write the outcome there, for Prometheus", 0, 0},
        HUBS_FLAG(call),
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    job.folder = call->words[0];
    job.guard.exempt_pools = exempt.at;
    job.guard.exempt_count = exempt.count;
    if (strlen(job.folder) > FOLDER_BYTES_MAX)
        return call_fail_usage(call, "the path is too long");
    path_in_folder(&job, DRAFT_NAME, job.draft);
    code = open_folder(&job);
    if (!code && call_open(call, &job.client, &code))
        code = add_export(&job);
    write_metrics(&job, code);
    free(job.chains.files);
    backup_files_fini(&job.files);
    if (job.lock_fd >= 0)
        close(job.lock_fd);
    return cli_leave_backup(call, job.client, job.is_interrupted ? AREG_ECANCELED : AREG_OK, code);
}

const struct command command_backup = {
    .name = "backup",
    .synopsis = "backup [FLAG...] FOLDER",
    .summary = "add an export to a folder of backups, and delete old ones",
    .text =
        "Add one export to FOLDER, and check it. A chain is a full export and the incremental ones that follow it.\n"
        "A new chain begins when the newest one is long enough, or has a damaged or missing file. After a complete\n"
        "export, the oldest chains are deleted. The timer areg-backup runs this command every night.\n\n"
        "An export is refused if it is of another cluster or of a half-restored one, lacks the last one's set-up,\n"
        "or if a pool has vanished or lost most of its data. An unmounted folder is refused, too, if /etc/fstab or\n"
        "the file of --metrics shows its disk.\n\n"
        "To restore the newest chain, give FOLDER to \"areg import\" or \"areg-reconfig restore\".\n\n"
        "Exit code: 0 done, 5 the folder is in use, 9 the export was refused, 12 it was added, but lacks shards,\n"
        "registers or an instant, so no chain was deleted. After any other exit code, the chains are as before.",
    .examples = "  areg backup /srv/backups --consistent\n"
                "  areg backup /srv/backups --keep 8 --metrics /var/lib/prometheus/node-exporter/areg-backup.prom\n",
    .word_count_min = 1,
    .word_count_max = 1,
    .lacks_json = true,
    .run = run_backup,
};
