#include "core/cli/file.h"

#include <errno.h>
#include <ftw.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

char *file_read(const char *path, size_t bytes_max, size_t *bytes)
{
    FILE *file = fopen(path, "re");
    if (!file)
        return NULL;
    char *text = NULL;
    int cause = 0;
    *bytes = 0;
    do {
        const size_t room_bytes = 2 * *bytes + BUFSIZ;
        char *larger = realloc(text, room_bytes + 1);
        if (larger) {
            text = larger;
            *bytes += fread(text + *bytes, 1, room_bytes - *bytes, file);
            text[*bytes] = 0;
        }
        cause = !larger || ferror(file) ? errno : *bytes > bytes_max ? EFBIG : 0;
    } while (!cause && !feof(file));
    fclose(file);
    if (!cause)
        return text;
    free(text);
    errno = cause;
    return NULL;
}

bool file_close(FILE *file)
{
    const bool has_failed = ferror(file);
    if (fclose(file) != 0)
        return false;
    if (has_failed)
        errno = EIO;
    return !has_failed;
}

/* A path that is cut off here is too long to be opened. */
static const char *draft_of(const char *path, char draft[PATH_MAX + 1])
{
    snprintf(draft, PATH_MAX + 1, "%s.new", path);
    return draft;
}

FILE *file_replace_begin(const char *path)
{
    char draft[PATH_MAX + 1];
    return fopen(draft_of(path, draft), "we");
}

enum areg_error file_replace_end(FILE *file, const char *path, char why[WHY_TEXT_BYTES])
{
    char draft[PATH_MAX + 1];
    if (file && file_close(file) && rename(draft_of(path, draft), path) == 0)
        return AREG_OK;
    const enum areg_error error = why_fail_io(why, "cannot write", path);
    if (file)
        unlink(draft_of(path, draft));
    return error;
}

static int remove_entry(const char *path, const struct stat *stat, int kind, struct FTW *where)
{
    (void)stat;
    (void)kind;
    (void)where;
    remove(path);
    return 0;
}

void file_remove_tree(const char *path)
{
    enum { OPEN_DIRS_MAX = 16 };
    nftw(path, remove_entry, OPEN_DIRS_MAX, FTW_DEPTH | FTW_PHYS); /* NOLINT(concurrency-mt-unsafe): no FTW_CHDIR */
}
