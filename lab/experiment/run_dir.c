#include "lab/experiment/run_dir.h"

#include "core/base/check.h"
#include "core/cli/file.h"
#include "core/os/clock.h"
#include "core/text/saved.h"
#include "lab/cluster/local_cluster.h"
#include "lab/experiment/checks.h"
#include "lab/experiment/manifest.h"
#include "lab/experiment/targets.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

enum { RUN_PATH_BYTES = PATH_MAX + 64 };

static const char *const file_names[] = {
    [RUN_LATENCIES] = "latencies.csv", [RUN_TIMELINE] = "timeline.csv", [RUN_EVENTS] = "events.csv",
    [RUN_CHECKS] = "checks.csv",       [RUN_POINTS] = "points.csv",
};

static void path_in(const struct run_dir *dir, const char *name, char path[RUN_PATH_BYTES])
{
    snprintf(path, RUN_PATH_BYTES, "%s/%s", dir->path, name);
}

void run_dir_print_time(bool for_names, char text[32])
{
    const time_t now = time(NULL);
    struct tm utc;
    gmtime_r(&now, &utc);
    strftime(text, 32, for_names ? "%Y%m%dT%H%M%SZ" : "%Y-%m-%dT%H:%M:%SZ", &utc);
}

/* ---------------------------------------------------------------- whole files */

/* Replace a file atomically. */
static enum areg_error write_whole(const char *path, const char *text, size_t text_bytes, char why[WHY_TEXT_BYTES])
{
    FILE *file = file_replace_begin(path);
    if (file)
        fwrite(text, 1, text_bytes, file);
    return file_replace_end(file, path, why);
}

static enum areg_error append(const struct run_dir *dir, enum run_file which, const char *text, size_t text_bytes,
                              char why[WHY_TEXT_BYTES])
{
    char path[RUN_PATH_BYTES];
    path_in(dir, file_names[which], path);
    const int fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (fd < 0)
        return why_fail_io(why, "cannot open", path);
    errno = ENOSPC;
    const bool is_written = write(fd, text, text_bytes) == (ssize_t)text_bytes;
    const enum areg_error error = is_written ? AREG_OK : why_fail_io(why, "cannot write", path);
    close(fd);
    return error;
}

/* ---------------------------------------------------------------- rows */

/* Print the rows of latencies.csv. Quantiles are counted in parts of 100,000. */
static void print_latencies(const struct finished_trial *finished, FILE *to)
{
    static const uint32_t high[] = {99500, 99900, 99950, 99990, 100000};
    enum { STEP = 2000, LAST = 98000 };
    for (enum load_kind kind = LOAD_READ; kind < LOAD_KIND_COUNT; kind++) {
        const struct histogram *latency_ns = &finished->measurement->kinds[kind].latency_ns;
        for (uint32_t at = 0; latency_ns->count > 0 && at <= 100000;) {
            const double latency_us =
                (double)(at ? histogram_quantile(latency_ns, at) : histogram_min(latency_ns)) / 1e3;
            fprintf(to, "%u,%u,%s,%g,", finished->point, finished->repeat, columns_op(finished->trial, kind).text,
                    at / 1e5);
            columns_print_number(latency_us, to);
            fputc('\n', to);
            unsigned next = 0;
            while (next < 4 && high[next] <= at)
                next++;
            at = at < LAST ? at + STEP : at == LAST ? 99000 : at == 100000 ? 100001 : high[next];
        }
    }
}

/* The window in which the load ends is shorter, or longer if it is the last possible one. */
static double seconds_of_window(const struct finished_trial *finished, unsigned index)
{
    const struct measurement *measured = finished->measurement;
    const double window_s = (double)measured->window_ns / 1e9;
    const double duration_s = (double)finished->trial->duration_ns / 1e9;
    const double left_s = (measured->seconds < duration_s ? measured->seconds : duration_s) - index * window_s;
    const bool is_end = left_s < window_s || index == TRIAL_WINDOW_MAX - 1;
    return is_end && left_s > 1e-6 ? left_s : window_s;
}

static void print_timeline(const struct finished_trial *finished, FILE *to)
{
    const struct measurement *measured = finished->measurement;
    const double window_s = (double)measured->window_ns / 1e9;
    for (unsigned i = 0; i < measured->window_count; i++)
        for (enum load_kind kind = LOAD_READ; kind < LOAD_KIND_COUNT; kind++) {
            const struct trial_window *window = &measured->windows[i];
            if (!columns_has(finished->trial, kind))
                continue;
            fprintf(to, "%u,%u,%.6g,%s,", finished->point, finished->repeat, i * window_s,
                    columns_op(finished->trial, kind).text);
            columns_print_number((double)window->ok_counts[kind] / seconds_of_window(finished, i), to);
            fputc(',', to);
            if (window->op_counts[kind]) {
                columns_print_number((double)window->p50_ns[kind] / 1e3, to);
                fputc(',', to);
                columns_print_number((double)window->p99_ns[kind] / 1e3, to);
            } else {
                fputc(',', to);
            }
            fprintf(to, ",%llu\n", (unsigned long long)window->failed_counts[kind]);
        }
}

static void print_events(const struct finished_trial *finished, FILE *to)
{
    for (unsigned i = 0; i < finished->measurement->note_count; i++) {
        const struct trial_note *note = &finished->measurement->notes[i];
        fprintf(to, "%u,%u,%.6g,%.6g,", finished->point, finished->repeat, (double)note->begin_ns / 1e9,
                (double)note->end_ns / 1e9);
        columns_print_text(note->text, to);
        fputc('\n', to);
    }
}

static void print_points(const struct finished_trial *finished, FILE *to)
{
    for (enum load_kind kind = LOAD_READ; kind < LOAD_KIND_COUNT; kind++)
        if (columns_has(finished->trial, kind))
            columns_print_row(finished, kind, to);
}

/* The backend "scale" has its own columns, and writes rows only to points.csv and checks.csv. */
static void print_scale_head(const struct run_dir *dir, FILE *to)
{
    struct trial trial;
    experiment_trial(dir->request->experiment, 0, &trial);
    fputs("point,repeat,", to);
    scale_print_head(scale_columns(&trial.scale), to);
}

static void print_scale_rows(enum run_file which, const struct finished_trial *finished, FILE *to)
{
    char prefix[32];
    snprintf(prefix, sizeof prefix, "%u,%u,", finished->point, finished->repeat);
    if (which == RUN_POINTS)
        scale_print_rows(&finished->scale->points, prefix, to);
    for (unsigned i = 0; which == RUN_CHECKS && i < finished->scale->check_count; i++) {
        const struct scale_check *check = &finished->scale->checks[i];
        fprintf(to, "%s,%s%d,%.6g,%.6g,\"%s\"\n", check->name, prefix, check->passed, check->measured, check->bound,
                check->detail);
        if (!check->passed)
            fprintf(stderr, "areg-lab: check %s failed: point %u, repeat %u: %s: %.7g, limit %.7g\n", check->name,
                    finished->point, finished->repeat, check->detail, check->measured, check->bound);
    }
}

static void print_head(const struct run_dir *dir, enum run_file which, FILE *to)
{
    static const char *const heads[] = {
        [RUN_LATENCIES] = "point,repeat,op,quantile,latency_us\n",
        [RUN_TIMELINE] = "point,repeat,time_s,op,ops_per_s,p50_us,p99_us,failed\n",
        [RUN_EVENTS] = "point,repeat,begin_s,end_s,event\n",
        [RUN_CHECKS] = "check,point,repeat,passed,measured,bound,detail\n",
    };
    if (which == RUN_POINTS && dir->request->experiment->backend == EXPERIMENT_SCALE)
        print_scale_head(dir, to);
    else if (which == RUN_POINTS)
        columns_print_head(to);
    else
        fputs(heads[which], to);
}

static void print_rows(const struct run_dir *dir, enum run_file which, const struct finished_trial *finished, FILE *to)
{
    typedef void print_fn(const struct finished_trial *of, FILE *out);
    static print_fn *const prints[] = {[RUN_LATENCIES] = print_latencies,
                                       [RUN_TIMELINE] = print_timeline,
                                       [RUN_EVENTS] = print_events,
                                       [RUN_POINTS] = print_points};
    if (finished->scale)
        print_scale_rows(which, finished, to);
    else if (which == RUN_CHECKS)
        checks_print(finished, dir->request->experiment->checks, to);
    else
        prints[which](finished, to);
}

static unsigned trial_count(const struct run_dir *dir)
{
    return dir->request->experiment->point_count * dir->request->experiment->repeats;
}

/* Targets compare points, so they are judged after the last trial, and anew whenever the run is opened. */
static enum areg_error add_targets(const struct run_dir *dir, char why[WHY_TEXT_BYTES])
{
    char config[RUN_PATH_BYTES];
    char points[RUN_PATH_BYTES];
    char checks[RUN_PATH_BYTES];
    if (dir->done_count < trial_count(dir))
        return AREG_OK;
    path_in(dir, "experiment.cfg", config);
    path_in(dir, file_names[RUN_POINTS], points);
    path_in(dir, file_names[RUN_CHECKS], checks);
    const struct target_files files = {config, points, checks,
                                       experiment_has_all_points(dir->request->experiment, dir->request->options)};
    return targets_judge(&files, why);
}

enum areg_error run_dir_add(struct run_dir *dir, const struct finished_trial *finished, char why[WHY_TEXT_BYTES])
{
    for (enum run_file which = 0; which < RUN_FILE_COUNT; which++) {
        char *text = NULL;
        size_t text_bytes = 0;
        FILE *rows = open_memstream(&text, &text_bytes);
        if (!rows)
            return AREG_ENOMEM;
        for (unsigned group = 0; group < trial_load_count(finished->trial); group++)
            print_rows(dir, which, &finished[group], rows);
        const bool has_memory = fclose(rows) == 0;
        const enum areg_error error = has_memory ? append(dir, which, text, text_bytes, why) : AREG_ENOMEM;
        free(text);
        if (error)
            return error;
    }
    dir->done[finished->point * dir->request->experiment->repeats + finished->repeat] = true;
    dir->done_count++;
    return add_targets(dir, why);
}

/* ---------------------------------------------------------------- continuing a run */

/* The index of the trial that a row belongs to; -1 if the row is malformed or out of range. */
static int64_t trial_of_line(const struct run_dir *dir, enum run_file which, const char *line)
{
    unsigned point;
    unsigned repeat;
    if (which == RUN_CHECKS) /* these rows begin with the check's name */
        line += strcspn(line, ",") + 1;
    if (sscanf(line, "%u,%u,", &point, &repeat) != 2 || point >= dir->request->experiment->point_count ||
        repeat >= dir->request->experiment->repeats)
        return -1;
    return (int64_t)point * dir->request->experiment->repeats + repeat;
}

/* The start of the next line; NULL if this line has no newline. */
static const char *line_end(const char *line)
{
    const char *end = strchr(line, '\n');
    return end ? end + 1 : NULL;
}

/* Rows that a trial has in points.csv. */
static unsigned expected_rows(const struct run_dir *dir, unsigned index)
{
    struct trial trial;
    const struct experiment *experiment = dir->request->experiment;
    unsigned count = 0;
    for (unsigned group = 0; group < trial_load_count(&experiment->defaults); group++) {
        experiment_group_trial(experiment, index / experiment->repeats, group, &trial);
        if (experiment->backend == EXPERIMENT_SCALE)
            return scale_row_count(&trial.scale);
        for (enum load_kind kind = LOAD_READ; kind < LOAD_KIND_COUNT; kind++)
            count += columns_has(&trial, kind);
    }
    return count;
}

static enum areg_error find_done(struct run_dir *dir, const char *points)
{
    uint8_t *row_counts = calloc(trial_count(dir), 1);
    if (!row_counts)
        return AREG_ENOMEM;
    const char *line = points ? line_end(points) : NULL;
    for (const char *next; line && (next = line_end(line)); line = next) {
        const int64_t index = trial_of_line(dir, RUN_POINTS, line);
        if (index >= 0 && row_counts[index] < UINT8_MAX)
            row_counts[index]++;
    }
    for (unsigned index = 0; index < trial_count(dir); index++) {
        dir->done[index] = row_counts[index] > 0 && row_counts[index] == expected_rows(dir, index);
        dir->done_count += dir->done[index];
    }
    free(row_counts);
    return AREG_OK;
}

/* Rewrite a CSV file with only the rows of finished trials. `found` is its old content, or NULL; its header must
 * match. */
static enum areg_error recover_file(const struct run_dir *dir, enum run_file which, const char *found,
                                    char why[WHY_TEXT_BYTES])
{
    char path[RUN_PATH_BYTES];
    char *text = NULL;
    size_t text_bytes = 0;
    path_in(dir, file_names[which], path);
    FILE *kept = open_memstream(&text, &text_bytes);
    if (!kept)
        return AREG_ENOMEM;
    print_head(dir, which, kept);
    fflush(kept);
    const bool is_ours = !found || !line_end(found) || strncmp(found, text, text_bytes) == 0;
    const char *line = found ? line_end(found) : NULL;
    for (const char *next; is_ours && line && (next = line_end(line)); line = next) {
        const int64_t index = trial_of_line(dir, which, line);
        const bool is_target = which == RUN_CHECKS && strncmp(line, TARGET_CHECK ",", sizeof TARGET_CHECK) == 0;
        if (index >= 0 && dir->done[index] && !is_target)
            fwrite(line, 1, (size_t)(next - line), kept);
    }
    enum areg_error error = fclose(kept) == 0 ? AREG_OK : AREG_ENOMEM;
    if (!error && !is_ours)
        error = why_fail(why, AREG_EINVAL,
                         "%.400s has other columns: another version of areg wrote it, or a spreadsheet did", path);
    if (!error)
        error = write_whole(path, text, text_bytes, why);
    free(text);
    return error;
}

static enum areg_error recover(struct run_dir *dir, char why[WHY_TEXT_BYTES])
{
    char path[RUN_PATH_BYTES];
    char *found[RUN_FILE_COUNT];
    size_t found_bytes;
    enum areg_error error = AREG_OK;
    for (enum run_file which = 0; which < RUN_FILE_COUNT; which++) {
        path_in(dir, file_names[which], path);
        found[which] = file_read(path, SIZE_MAX, &found_bytes);
        /* A table without a line that can be read counts as empty, and is replaced. */
        if (found[which] && saved_has_utf16_mark(found[which], found_bytes))
            error = why_fail(why, AREG_EINVAL, "%.400s is in UTF-16: save it as UTF-8", path);
        else if (found[which])
            saved_normalize(found[which], &found_bytes);
    }
    error = error ? error : find_done(dir, found[RUN_POINTS]);
    for (enum run_file which = 0; which < RUN_FILE_COUNT; which++) {
        if (!error)
            error = recover_file(dir, which, found[which], why);
        free(found[which]);
    }
    return error;
}

/* ---------------------------------------------------------------- opening */

static bool is_empty(const struct run_dir *dir)
{
    DIR *entries = opendir(dir->path);
    const struct dirent *entry;
    bool is_so = entries != NULL;
    while (is_so && (entry = readdir(entries)))
        is_so = strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0;
    if (entries)
        closedir(entries);
    return is_so;
}

/* Copy the experiment file into the run directory. If a copy exists already, it must be identical. */
static enum areg_error settle_config(const struct run_dir *dir, char why[WHY_TEXT_BYTES])
{
    char path[RUN_PATH_BYTES];
    size_t ours_bytes = 0;
    size_t theirs_bytes = 0;
    const char *from = dir->request->experiment->path;
    path_in(dir, "experiment.cfg", path);
    char *ours = file_read(from, SIZE_MAX, &ours_bytes);
    if (!ours)
        return why_fail_io(why, "cannot read", from);
    char *theirs = file_read(path, SIZE_MAX, &theirs_bytes);
    enum areg_error error = AREG_OK;
    if (theirs) {
        saved_normalize(ours, &ours_bytes);
        saved_normalize(theirs, &theirs_bytes);
    }
    if (!theirs) {
        error = write_whole(path, ours, ours_bytes, why);
    } else if (ours_bytes != theirs_bytes || memcmp(ours, theirs, ours_bytes) != 0)
        error = why_fail(why, AREG_EINVAL,
                         "%.400s has changed since the run in %.400s was begun; its experiment.cfg is the old version",
                         from, dir->path);
    free(ours);
    free(theirs);
    return error;
}

/* Check that the existing run was started with the same options and revision. */
static enum areg_error validate_manifest(struct run_dir *dir, const struct manifest *manifest, char why[WHY_TEXT_BYTES])
{
    const struct run_request *request = dir->request;
    char sets[sizeof manifest->sets];
    manifest_print_sets(request->options, sets, sizeof sets);
    const char *other = NULL;
    if (manifest->seed != request->seed)
        other = "another --seed";
    else if (manifest->is_full != request->options->is_full)
        other = manifest->is_full ? "--full" : "no --full";
    else if (manifest->repeats != request->experiment->repeats)
        other = "other --repeats";
    else if (strcmp(manifest->sets, sets) != 0)
        other = "other --set";
    else if (strcmp(manifest->revision, manifest_revision) != 0)
        other = "another revision of areg";
    if (!other)
        return AREG_OK;
    return why_fail(why, AREG_EINVAL, "the run in %.400s was begun with %s; its manifest.json has the command",
                    dir->path, other);
}

static enum areg_error open_fd(struct run_dir *dir, const char *path, char why[WHY_TEXT_BYTES])
{
    if (!local_make_dirs(path) || !realpath(path, dir->path))
        return why_fail_io(why, "cannot create", path);
    dir->fd = open(dir->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir->fd < 0)
        return why_fail_io(why, "cannot open", path);
    if (flock(dir->fd, LOCK_EX | LOCK_NB) == 0)
        return AREG_OK;
    return why_fail(why, AREG_EBUSY, "another areg-lab is busy in %.400s", dir->path);
}

static enum areg_error settle(struct run_dir *dir, char why[WHY_TEXT_BYTES])
{
    struct manifest manifest;
    enum areg_error error = manifest_read(dir->path, &manifest, why);
    if (error == AREG_ENOTFOUND) {
        if (!is_empty(dir))
            return why_fail(why, AREG_EINVAL, "%.400s is neither empty nor the directory of a run", dir->path);
        run_dir_print_time(false, dir->begun);
        error = manifest_write(dir, false, 0, why);
    } else if (!error) {
        error = validate_manifest(dir, &manifest, why);
        snprintf(dir->begun, sizeof dir->begun, "%s", manifest.begun);
        dir->seconds_before = manifest.seconds;
    }
    if (!error)
        error = settle_config(dir, why);
    if (!error)
        error = recover(dir, why);
    if (!error)
        error = add_targets(dir, why);
    dir->is_complete = !error && manifest.is_complete && dir->done_count == trial_count(dir);
    return error;
}

enum areg_error run_dir_open(struct run_dir *dir, const char *path, const struct run_request *request,
                             char why[WHY_TEXT_BYTES])
{
    *dir = (struct run_dir){.fd = -1, .request = request, .begun_ns = clock_now_ns()};
    snprintf(why, WHY_TEXT_BYTES, "out of memory");
    dir->done = calloc(trial_count(dir), sizeof *dir->done);
    enum areg_error error = dir->done ? open_fd(dir, path, why) : AREG_ENOMEM;
    if (!error)
        error = settle(dir, why);
    if (error) {
        dir->done_count = 0; /* keeps run_dir_close() from rewriting the manifest */
        run_dir_close(dir);
    }
    return error;
}

bool run_dir_is_done(const struct run_dir *dir, unsigned point, unsigned repeat)
{
    CHECK(point < dir->request->experiment->point_count && repeat < dir->request->experiment->repeats);
    return dir->done[point * dir->request->experiment->repeats + repeat];
}

enum areg_error run_dir_count_failed(const struct run_dir *dir, unsigned *failed_count, char why[WHY_TEXT_BYTES])
{
    char path[RUN_PATH_BYTES];
    size_t text_bytes;
    path_in(dir, file_names[RUN_CHECKS], path);
    char *text = file_read(path, SIZE_MAX, &text_bytes);
    if (!text)
        return why_fail_io(why, "cannot read", path);
    *failed_count = 0;
    const char *line = line_end(text);
    for (const char *next; line && (next = line_end(line)); line = next) {
        unsigned passed;
        *failed_count += sscanf(line, "%*[^,],%*u,%*u,%u,", &passed) == 1 && passed == 0;
    }
    free(text);
    return AREG_OK;
}

static double seconds_so_far(const struct run_dir *dir)
{
    return dir->seconds_before + (double)(clock_now_ns() - dir->begun_ns) / 1e9;
}

enum areg_error run_dir_complete(struct run_dir *dir, char why[WHY_TEXT_BYTES])
{
    CHECK(dir->done_count == trial_count(dir));
    const enum areg_error error = manifest_write(dir, true, seconds_so_far(dir), why);
    dir->is_complete = !error;
    return error;
}

void run_dir_close(struct run_dir *dir)
{
    char why[WHY_TEXT_BYTES];
    /* Note the time that the run has taken so far. If that fails, only this time is lost. */
    if (dir->fd >= 0 && !dir->is_complete && dir->done_count > 0 &&
        manifest_write(dir, false, seconds_so_far(dir), why) != AREG_OK)
        why[0] = 0;
    if (dir->fd >= 0)
        close(dir->fd);
    dir->fd = -1;
    free(dir->done);
    dir->done = NULL;
}
