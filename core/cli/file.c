#include "core/cli/file.h"

#include "core/os/replacement.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

char *file_read(const char *path, size_t bytes_max, size_t *bytes)
{
    FILE *file = fopen(path, "re");
    if (!file)
        return NULL;
    char *text = NULL;
    int cause = 0;
    *bytes = 0;
    for (size_t room_bytes = BUFSIZ;; room_bytes *= 2) {
        char *larger = realloc(text, room_bytes + 1);
        if (!larger) {
            cause = ENOMEM;
            break;
        }
        text = larger;
        *bytes += fread(text + *bytes, 1, room_bytes - *bytes, file);
        text[*bytes] = 0;
        if (ferror(file) || feof(file) || *bytes > bytes_max) {
            cause = ferror(file) ? errno : *bytes > bytes_max ? EFBIG : 0;
            break;
        }
    }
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

enum { DRAFT_BYTES = PATH_MAX + 32 };

/* The name of the draft is empty if the file is written to directly. */
static bool find_draft(const char *path, struct file_target *target, char draft[DRAFT_BYTES])
{
    draft[0] = 0;
    if (!replacement_find(path, target))
        return false;
    if (target->kind == FILE_ABSENT || target->kind == FILE_REGULAR)
        snprintf(draft, DRAFT_BYTES, "%s.%ld.draft", target->path, (long)getpid());
    return true;
}

FILE *file_replace_begin(const char *path)
{
    struct file_target target;
    char draft[DRAFT_BYTES];
    if (!find_draft(path, &target, draft))
        return NULL;
    if (!draft[0])
        return fopen(path, "ae");
    unlink(draft); /* of a process that had our id, and was killed */
    const mode_t mode = target.kind == FILE_REGULAR ? S_IRUSR | S_IWUSR : DEFFILEMODE;
    const int fd = open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    FILE *file = fd >= 0 ? fdopen(fd, "w") : NULL;
    if (fd >= 0 && !file) {
        close(fd);
        unlink(draft);
    }
    return file;
}

enum areg_error file_replace_end(FILE *file, const char *path, char why[WHY_TEXT_BYTES])
{
    struct file_target target;
    char draft[DRAFT_BYTES];
    if (!file)
        return why_fail_io(why, "cannot write", path);
    errno = EIO; /* of an earlier write */
    if (fflush(file) == 0 && !ferror(file) && find_draft(path, &target, draft) &&
        (!draft[0] || replacement_commit(&target, fileno(file), draft, OWNER_IF_PERMITTED)))
        return fclose(file) == 0 ? AREG_OK : why_fail_io(why, "cannot write", path);
    const enum areg_error error = why_fail_io(why, "cannot write", path);
    file_replace_cancel(file, path);
    return error;
}

void file_replace_cancel(FILE *file, const char *path)
{
    struct file_target target;
    char draft[DRAFT_BYTES];
    fclose(file);
    if (find_draft(path, &target, draft) && draft[0])
        unlink(draft);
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
