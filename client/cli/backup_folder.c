#include "client/cli/backup_folder.h"

#include "core/array.h"
#include "core/minmax.h"

#include <dirent.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>

#define FULL_SUFFIX "-full.areg"
#define INCREMENTAL_SUFFIX "-incremental.areg"
#define NUMBER_AND_TIME "[0-9]*[0-9]-[0-9]*T[0-9]*Z"

static const char *name_of(const char *path)
{
    return strrchr(path, '/') + 1;
}

static bool is_full(const char *name)
{
    return fnmatch(NUMBER_AND_TIME FULL_SUFFIX, name, 0) == 0;
}

static int is_export(const struct dirent *entry)
{
    return is_full(entry->d_name) || fnmatch(NUMBER_AND_TIME INCREMENTAL_SUFFIX, entry->d_name, 0) == 0;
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

enum areg_error backup_files_of_folder(struct backup_files *files, const char *folder, char why[WHY_TEXT_BYTES])
{
    struct dirent **entries;
    *files = (struct backup_files){0};
    const int count = scandir(folder, &entries, is_export, compare_numbers);
    if (count < 0)
        return why_fail_io(why, "cannot read", folder);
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
    const size_t begin = backup_files_chain_begin(files, 1);
    for (size_t i = 0; i < begin; i++)
        free(files->paths[i]);
    files->count -= begin;
    memmove((void *)files->paths, (void *)(files->paths + begin), files->count * sizeof *files->paths);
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

size_t backup_files_chain_begin(const struct backup_files *files, uint64_t chain_count)
{
    size_t position = files->count;
    while (position > 0 && chain_count > 0)
        chain_count -= is_full(name_of(files->paths[--position]));
    return position;
}

void backup_files_next_path(const struct backup_files *files, const char *folder,
                            const struct areg_backup_report *report, char path[PATH_MAX])
{
    const uint64_t last = files->count > 0 ? strtoull(name_of(files->paths[files->count - 1]), NULL, 10) : 0;
    const time_t begin_s = (time_t)(report->begin_ms / 1000);
    struct tm begin = {0};
    char time_text[32];
    gmtime_r(&begin_s, &begin);
    strftime(time_text, sizeof time_text, "%Y%m%dT%H%M%SZ", &begin);
    snprintf(path, PATH_MAX, "%s/%06" PRIu64 "-%s%s", folder, last + 1, time_text,
             report->since_id ? INCREMENTAL_SUFFIX : FULL_SUFFIX);
}
