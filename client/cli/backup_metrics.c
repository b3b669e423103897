#include "client/cli/backup_metrics.h"

#include "core/cli/file.h"
#include "core/register/key.h"

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define SUCCESS_METRIC "areg_backup_last_success_timestamp_seconds"
#define MISSING_METRIC "areg_backup_missing"
#define FOLDER_COMMENT "# folder"

enum { FILE_BYTES_MAX = 64 << 10 };

static const struct {
    enum areg_problem_kind kind;
    const char *label;
} gaps[BACKUP_GAP_COUNT] = {
    [BACKUP_GAP_SHARDS] = {AREG_PROBLEM_SHARD, "shards"},
    [BACKUP_GAP_REGISTERS] = {AREG_PROBLEM_UNREADABLE, "registers"},
    [BACKUP_GAP_INSTANT] = {AREG_PROBLEM_NO_INSTANT, "instant"},
};

/* ---------------------------------------------------------------- the file */

void backup_metrics_read(struct backup_metrics *metrics, const char *path)
{
    size_t bytes;
    struct stat status;
    char *text = stat(path, &status) == 0 && S_ISREG(status.st_mode) ? file_read(path, FILE_BYTES_MAX, &bytes) : NULL;
    char *success = text ? strstr(text, "\n" SUCCESS_METRIC " ") : NULL;
    char *folder = text ? strstr(text, FOLDER_COMMENT " ") : NULL;
    if (success)
        metrics->success_s = strtoull(success + sizeof SUCCESS_METRIC, NULL, 10);
    if (folder) {
        metrics->folder_hash = strtoull(folder + sizeof FOLDER_COMMENT, &folder, 16);
        metrics->mount_depth = strtoull(folder, NULL, 10);
    }
    free(text);
}

static void print_metrics(FILE *file, const struct backup_metrics *metrics)
{
    fprintf(file, FOLDER_COMMENT " %016" PRIx64 " %" PRIu64 "\n", metrics->folder_hash, metrics->mount_depth);
    fputs("# HELP " MISSING_METRIC " what the last export of areg backup lacks\n# TYPE " MISSING_METRIC " gauge\n",
          file);
    for (const struct pool_gaps *pool = metrics->pools; pool < metrics->pools + metrics->pool_count; pool++)
        for (unsigned gap = 0; gap < BACKUP_GAP_COUNT; gap++)
            if (pool->counts[gap] > 0)
                fprintf(file, MISSING_METRIC "{pool=\"%s\",what=\"%s\"} %" PRIu64 "\n", pool->name, gaps[gap].label,
                        pool->counts[gap]);
    fprintf(file,
            "# HELP " SUCCESS_METRIC " when the last complete export of areg backup began\n"
            "# TYPE " SUCCESS_METRIC " gauge\n" SUCCESS_METRIC " %" PRIu64 "\n",
            metrics->success_s);
}

enum areg_error backup_metrics_write(const struct backup_metrics *metrics, const char *path, char why[WHY_TEXT_BYTES])
{
    struct stat status;
    FILE *file = file_replace_begin(path);
    if (file && fstat(fileno(file), &status) == 0 && S_ISREG(status.st_mode))
        (void)fchmod(fileno(file), S_IRUSR | S_IWUSR | S_IRGRP | S_IROTH); /* The node exporter is another user. */
    if (file)
        print_metrics(file, metrics);
    return file_replace_end(file, path, why);
}

void backup_metrics_note_problem(struct backup_metrics *metrics, const struct areg_problem *problem)
{
    size_t position = 0;
    while (position < metrics->pool_count && strcmp(metrics->pools[position].name, problem->pool) != 0)
        position++;
    if (position == sizeof metrics->pools / sizeof metrics->pools[0])
        return;
    struct pool_gaps *pool = &metrics->pools[position];
    if (position == metrics->pool_count)
        metrics->pools[metrics->pool_count++] = (struct pool_gaps){0};
    snprintf(pool->name, sizeof pool->name, "%s", problem->pool);
    for (unsigned gap = 0; gap < BACKUP_GAP_COUNT; gap++)
        pool->counts[gap] += gaps[gap].kind == problem->kind;
}

/* ---------------------------------------------------------------- the folder */

/* A shell's completion adds a slash. */
static uint64_t hash_of(const char *folder)
{
    size_t bytes = strlen(folder);
    while (bytes > 0 && folder[bytes - 1] == '/')
        bytes--;
    return key_hash(slice_borrow(folder, bytes));
}

/* The number of the device itself may change at each mount. */
static uint64_t mount_depth_of(const char *folder)
{
    char path[PATH_MAX];
    struct stat own;
    struct stat above;
    uint64_t depth = 0;
    if (!realpath(folder, path) || stat(path, &own) != 0)
        return 0;
    for (char *slash; (slash = strrchr(path, '/')); *slash = 0) {
        slash[1] = 0;
        depth += depth > 0 || (stat(path, &above) == 0 && above.st_dev != own.st_dev);
    }
    return depth;
}

void backup_metrics_note_folder(struct backup_metrics *metrics, const char *folder)
{
    metrics->folder_hash = hash_of(folder);
    metrics->mount_depth = mount_depth_of(folder);
}

/* Release 0.3.0 has not noted its folder. */
bool backup_metrics_are_of(const struct backup_metrics *metrics, const char *folder)
{
    return metrics->folder_hash ? metrics->folder_hash == hash_of(folder) : metrics->success_s > 0;
}

bool backup_metrics_miss_mount(const struct backup_metrics *metrics, const char *folder)
{
    return mount_depth_of(folder) < metrics->mount_depth;
}
