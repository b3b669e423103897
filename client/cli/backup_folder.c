#include "client/cli/backup_folder.h"

#include "core/base/array.h"
#include "core/base/minmax.h"
#include "core/cli/file.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <libgen.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define FULL_SUFFIX "-full.areg"
#define PARTIAL_SUFFIX "-partial.areg" /* a full export that lacks something */
#define INCREMENTAL_SUFFIX "-incremental.areg"
#define NUMBER_AND_TIME "[0-9]*[0-9]-[0-9]*T[0-9]*Z"
#define INDEX_NAME ".index"

enum { LINE_BYTES = NAME_MAX + 2 };

/* ---------------------------------------------------------------- names */

static const char *name_of(const char *path)
{
    return strrchr(path, '/') + 1;
}

static bool is_complete_full(const char *name)
{
    return fnmatch(NUMBER_AND_TIME FULL_SUFFIX, name, FNM_PATHNAME) == 0;
}

static bool is_full(const char *name)
{
    return is_complete_full(name) || fnmatch(NUMBER_AND_TIME PARTIAL_SUFFIX, name, FNM_PATHNAME) == 0;
}

static bool is_export_name(const char *name)
{
    return is_full(name) || fnmatch(NUMBER_AND_TIME INCREMENTAL_SUFFIX, name, FNM_PATHNAME) == 0;
}

static int is_export(const struct dirent *entry)
{
    return is_export_name(entry->d_name);
}

/* Numbers order the files, because a clock may go back. */
static int compare_numbers(const struct dirent **a, const struct dirent **b)
{
    const uint64_t first = strtoull((*a)->d_name, NULL, 10);
    const uint64_t second = strtoull((*b)->d_name, NULL, 10);
    return u64_compare(first, second);
}

/* Takes `path`, which is NULL without memory. */
static enum areg_error add(struct backup_files *files, char *path, char why[WHY_TEXT_BYTES])
{
    if (!path || !array_grow((void **)&files->paths, files->count, &files->room, sizeof path)) {
        free(path);
        return why_fail(why, AREG_ENOMEM, "out of memory");
    }
    files->paths[files->count++] = path;
    return AREG_OK;
}

/* ---------------------------------------------------------------- the index */

/* Each line is the name of a file, or "pool KEYS BYTES NAME". */
static const char *index_path(const char *folder, char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s/" INDEX_NAME, folder);
    return path;
}

/* A line without its end was cut. */
static bool read_line(FILE *file, char line[LINE_BYTES])
{
    char *end = fgets(line, LINE_BYTES, file) ? strchr(line, '\n') : NULL;
    if (end)
        *end = 0;
    return end != NULL;
}

bool backup_index_read(const char *folder, struct pool_peaks *peaks)
{
    char path[PATH_MAX];
    char line[LINE_BYTES];
    FILE *file = fopen(index_path(folder, path), "re");
    if (!file)
        return false;
    while (peaks->count < POOL_COUNT_MAX && read_line(file, line)) {
        struct areg_export_pool *peak = &peaks->pools[peaks->count];
        char *rest = line + strlen("pool ");
        if (strncmp(line, "pool ", strlen("pool ")) != 0)
            continue;
        peak->key_count = strtoull(rest, &rest, 10);
        peak->value_bytes = strtoull(rest, &rest, 10);
        peaks->count += *rest == ' ' && snprintf(peak->name, sizeof peak->name, "%s", rest + 1) <= POOL_NAME_BYTES_MAX;
    }
    fclose(file);
    return true;
}

enum areg_error backup_index_write(const char *folder, const struct backup_files *files, const struct pool_peaks *peaks,
                                   char why[WHY_TEXT_BYTES])
{
    char path[PATH_MAX];
    FILE *file = file_replace_begin(index_path(folder, path));
    for (const struct areg_export_pool *peak = peaks->pools; file && peak < peaks->pools + peaks->count; peak++)
        fprintf(file, "pool %" PRIu64 " %" PRIu64 " %s\n", peak->key_count, peak->value_bytes, peak->name);
    for (size_t i = 0; file && i < files->count; i++)
        fprintf(file, "%s\n", name_of(files->paths[i]));
    return file_replace_end(file, path, why);
}

/* A folder may be writable without being readable. */
static enum areg_error add_indexed(struct backup_files *files, const char *folder, char why[WHY_TEXT_BYTES])
{
    char path[PATH_MAX];
    char line[LINE_BYTES];
    FILE *file = fopen(index_path(folder, path), "re");
    if (!file)
        return errno == ENOENT ? AREG_OK : why_fail_io(why, "cannot read", folder);
    enum areg_error error = AREG_OK;
    while (!error && read_line(file, line))
        if (is_export_name(line) && snprintf(path, sizeof path, "%s/%s", folder, line) < PATH_MAX &&
            access(path, F_OK) == 0)
            error = add(files, strdup(path), why);
    fclose(file);
    return error;
}

/* ---------------------------------------------------------------- the disk */

struct mount_point {
    size_t bytes; /* of its path; 0 for "/". SIZE_MAX: the table is unreadable */
    bool is_bind;
};

/* The table's longest mount point at or above `path`. */
static struct mount_point find_mount_point(const char *table_path, const char path[PATH_MAX])
{
    char line[4 * PATH_MAX];
    struct mntent entry;
    struct mount_point found = {0};
    FILE *table = setmntent(table_path, "re");
    if (!table)
        return (struct mount_point){.bytes = SIZE_MAX};
    while (getmntent_r(table, &entry, line, sizeof line)) {
        size_t bytes = strlen(entry.mnt_dir);
        while (bytes > 0 && entry.mnt_dir[bytes - 1] == '/')
            bytes--;
        if (bytes > found.bytes && strncmp(path, entry.mnt_dir, bytes) == 0 && (path[bytes] == '/' || path[bytes] == 0))
            found = (struct mount_point){bytes, hasmntopt(&entry, "bind") || hasmntopt(&entry, "rbind")};
    }
    endmntent(table);
    return found;
}

/* The sandbox of a service binds its folders to themselves, which mounts no disk. */
static bool is_on_parent_device(const char *point)
{
    char parent[PATH_MAX + sizeof "/.."];
    struct stat own;
    struct stat above;
    snprintf(parent, sizeof parent, "%s/..", point);
    return stat(point, &own) == 0 && stat(parent, &above) == 0 && own.st_dev == above.st_dev;
}

bool backup_folder_lacks_mount(const char *folder, char point[PATH_MAX])
{
    char copy[PATH_MAX];
    snprintf(copy, sizeof copy, "%s", folder);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): it changes only `copy` */
    if (!realpath(folder, point) && !realpath(dirname(copy), point))
        return false;
    const struct mount_point wanted = find_mount_point("/etc/fstab", point);
    if (wanted.bytes == 0 || wanted.bytes == SIZE_MAX)
        return false;
    point[wanted.bytes] = 0;
    return find_mount_point("/proc/self/mounts", point).bytes < wanted.bytes ||
           (!wanted.is_bind && is_on_parent_device(point));
}

/* ---------------------------------------------------------------- the files */

enum areg_error backup_files_of_folder(struct backup_files *files, const char *folder, char why[WHY_TEXT_BYTES])
{
    struct dirent **entries;
    *files = (struct backup_files){0};
    const int count = scandir(folder, &entries, is_export, compare_numbers);
    if (count < 0)
        return errno == EACCES ? add_indexed(files, folder, why) : why_fail_io(why, "cannot read", folder);
    enum areg_error error = AREG_OK;
    for (int i = 0; i < count; i++) {
        char *path;
        if (!error)
            error = add(files, asprintf(&path, "%s/%s", folder, entries[i]->d_name) < 0 ? NULL : path, why);
        free(entries[i]);
    }
    free((void *)entries);
    return error;
}

/* The position of the first file of the chain that has the file at `position`. */
static size_t chain_begin_of(const struct backup_files *files, size_t position)
{
    while (position > 0 && !backup_files_is_full(files, position))
        position--;
    return position;
}

/* A complete incremental export has all that the files before it lack. Only its content shows that it is complete. */
static bool has_complete_file(const struct backup_files *files, size_t begin, size_t end)
{
    if (is_complete_full(name_of(files->paths[begin])))
        return true;
    for (size_t i = end - 1; i > begin; i--) {
        struct areg_backup_report report = {.struct_bytes = sizeof report};
        if (areg_import_check(files->paths[i], NULL, &report) == AREG_OK && !backup_is_partial(&report))
            return true;
    }
    return false;
}

static void keep_newest_chain(struct backup_files *files)
{
    size_t end = files->count;
    while (end > 0 && !has_complete_file(files, chain_begin_of(files, end - 1), end))
        end = chain_begin_of(files, end - 1);
    end = end > 0 ? end : files->count;
    const size_t begin = chain_begin_of(files, end - 1);
    if (end < files->count) {
        snprintf(files->warning, sizeof files->warning,
                 "%s begins a newer chain, which is left out because it is partial; to use it, name its files",
                 files->paths[end]);
        snprintf(files->left_out, sizeof files->left_out, "%s", files->paths[files->count - 1]);
    }
    for (size_t i = 0; i < files->count; i++)
        if (i < begin || i >= end)
            free(files->paths[i]);
    files->count = end - begin;
    memmove((void *)files->paths, (void *)(files->paths + begin), files->count * sizeof *files->paths);
}

enum areg_error backup_files_of_words(struct backup_files *files, const char *const *words, unsigned word_count,
                                      char why[WHY_TEXT_BYTES])
{
    struct stat status;
    enum areg_error error = AREG_OK;
    *files = (struct backup_files){0};
    if (word_count != 1 || stat(words[0], &status) != 0 || !S_ISDIR(status.st_mode)) {
        for (unsigned i = 0; i < word_count && !error; i++)
            error = add(files, strdup(words[i]), why);
        return error;
    }
    error = backup_files_of_folder(files, words[0], why);
    if (error || files->count == 0)
        return error ? error
                     : why_fail(why, AREG_ENOTFOUND, "the folder %s has no export of \"areg backup\"; name the files",
                                words[0]);
    files->folder = fopen(words[0], "re");
    if (files->folder)
        (void)flock(fileno(files->folder), LOCK_SH | LOCK_NB); /* A backup that runs already adds only whole files. */
    keep_newest_chain(files);
    return AREG_OK;
}

void backup_files_fini(struct backup_files *files)
{
    for (size_t i = 0; i < files->count; i++)
        free(files->paths[i]);
    free((void *)files->paths);
    if (files->folder)
        fclose(files->folder);
    *files = (struct backup_files){0};
}

bool backup_files_is_full(const struct backup_files *files, size_t position)
{
    return is_full(name_of(files->paths[position]));
}

bool backup_is_partial(const struct areg_backup_report *report)
{
    return report->missing_shard_count > 0 || report->missing_instant_count > 0 || report->unreadable_count > 0;
}

enum areg_error backup_files_add_next(struct backup_files *files, const char *folder,
                                      const struct areg_backup_report *report, char why[WHY_TEXT_BYTES])
{
    char path[PATH_MAX];
    const char *full_suffix = backup_is_partial(report) ? PARTIAL_SUFFIX : FULL_SUFFIX;
    const uint64_t last = files->count > 0 ? strtoull(name_of(files->paths[files->count - 1]), NULL, 10) : 0;
    const time_t begin_s = (time_t)(report->begin_ms / 1000);
    struct tm begin = {0};
    char time_text[32];
    gmtime_r(&begin_s, &begin);
    strftime(time_text, sizeof time_text, "%Y%m%dT%H%M%SZ", &begin);
    snprintf(path, PATH_MAX, "%s/%06" PRIu64 "-%s%s", folder, last + 1, time_text,
             report->since_id ? INCREMENTAL_SUFFIX : full_suffix);
    return add(files, strdup(path), why);
}
