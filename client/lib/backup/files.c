#include "client/lib/backup/files.h"

#include "core/base/minmax.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* The disk begins to write after so many bytes, which keeps the final flush short. */
enum { WRITE_BEHIND_BYTES = 8 << 20 };

/* Returns false, and keeps errno. */
static bool fail_io(struct handle_backup *owner, const char *doing, const char *path)
{
    char text[128];
    const int cause = errno;
    backup_fail(&owner->backup, AREG_EIO, "cannot %s %s: %s", doing, path, strerror_r(cause, text, sizeof text));
    errno = cause;
    return false;
}

/* ---------------------------------------------------------------- reading */

static size_t take(struct source *source, uint8_t *to, size_t room_bytes)
{
    const struct file_source *file = (struct file_source *)source;
    ssize_t got_bytes;
    handle_backup_drive(file->owner, 0); /* The import of a part may skip gigabytes. */
    do {
        if (!file->is_regular && !handle_backup_await_fd(file->owner, file->fd, POLLIN))
            return 0;
        got_bytes = read(file->fd, to, room_bytes);
    } while (got_bytes < 0 && (errno == EINTR || errno == EAGAIN) && backup_tick(&file->owner->backup));
    if (got_bytes < 0 && !file->is_optional)
        fail_io(file->owner, "read", source->name);
    return got_bytes > 0 ? (size_t)got_bytes : 0;
}

struct source *file_source_open(struct file_source *file, struct handle_backup *owner, const char *path, int fd)
{
    file->source = (struct source){.name = path ? path : "the input", .take = take};
    file->owner = owner;
    /* Without O_NONBLOCK, no interrupt would end the wait for the writer of a named pipe. */
    file->fd = path ? open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK) : fd;
    file->owns_fd = path && file->fd >= 0;
    struct stat status;
    if ((path && !file->owns_fd) || fstat(file->fd, &status) != 0) {
        if (!file->is_optional)
            fail_io(owner, "open", file->source.name);
        return NULL;
    }
    file->is_regular = S_ISREG(status.st_mode);
    file->source.size_bytes = file->is_regular ? (uint64_t)status.st_size : 0;
    return &file->source;
}

void file_source_close(struct file_source *file)
{
    if (file->owns_fd)
        close(file->fd);
    file->owns_fd = false;
}

/* ---------------------------------------------------------------- writing */

static bool fail_to_write(struct file_sink *file)
{
    file->is_out_of_space = errno == ENOSPC || errno == EDQUOT || errno == EFBIG;
    return fail_io(file->owner, "write", file->name);
}

static bool append(struct sink *sink, struct slice bytes)
{
    struct file_sink *file = (struct file_sink *)sink;
    while (bytes.bytes > 0) {
        if (!file->is_regular && !handle_backup_await_fd(file->owner, file->fd, POLLOUT))
            return false;
        /* A pipe that is ready takes PIPE_BUF bytes without blocking. */
        const ssize_t done_bytes =
            write(file->fd, bytes.at, file->is_regular ? bytes.bytes : u64_min(bytes.bytes, PIPE_BUF));
        if (done_bytes < 0 && (errno == EINTR || errno == EAGAIN))
            continue;
        if (done_bytes < 0)
            return fail_to_write(file);
        bytes = slice_borrow(bytes.at + done_bytes, bytes.bytes - (size_t)done_bytes);
        file->written_bytes += (size_t)done_bytes;
    }
    if (file->is_regular && file->written_bytes >= file->flushing_bytes + WRITE_BEHIND_BYTES) {
        sync_file_range(file->fd, (off_t)file->flushing_bytes, 0, SYNC_FILE_RANGE_WRITE); /* only a hint */
        file->flushing_bytes = file->written_bytes;
    }
    return true;
}

/* ---------------------------------------------------------------- opening */

static bool name_beside(struct file_sink *file, const char *suffix, char name[PATH_MAX])
{
    if (snprintf(name, PATH_MAX, "%s%s", file->target.path, suffix) < PATH_MAX)
        return true;
    errno = ENAMETOOLONG;
    return fail_io(file->owner, "create", file->name);
}

/* Open the partial file, lock it, and check that it still has its name. */
static bool lock_partial(struct file_sink *file, int flags, struct stat *status)
{
    struct stat named;
    file->fd = open(file->partial_path, O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK | flags, 0600);
    file->owns_fd = file->fd >= 0;
    if (!file->owns_fd || fstat(file->fd, status) != 0)
        return fail_io(file->owner, "create", file->partial_path);
    if ((flock(file->fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) || lstat(file->partial_path, &named) != 0 ||
        named.st_ino != status->st_ino)
        return backup_fail(&file->owner->backup, AREG_EBUSY, "another export is writing %s; wait until it has ended",
                           file->partial_path);
    return true;
}

/* Of two interrupted exports, keep the one that has got further. */
static bool put_former_aside(struct file_sink *file)
{
    struct stat former = {0};
    struct stat salvage;
    if (!lock_partial(file, 0, &former))
        return false;
    const bool is_further = lstat(file->salvage_path, &salvage) != 0 || former.st_size > salvage.st_size;
    if ((is_further ? rename(file->partial_path, file->salvage_path) : unlink(file->partial_path)) != 0)
        return fail_io(file->owner, "replace", file->partial_path);
    close(file->fd);
    file->owns_fd = false;
    return true;
}

static bool open_partial(struct file_sink *file)
{
    struct stat status = {0};
    struct stat salvage;
    if (!name_beside(file, ".partial", file->partial_path) || !name_beside(file, ".partial.old", file->salvage_path) ||
        (access(file->partial_path, F_OK) == 0 && !put_former_aside(file)) ||
        !lock_partial(file, O_CREAT | O_EXCL, &status))
        return false;
    file->is_partial = file->is_regular = true;
    file->salvage.is_optional = file->former.is_optional = true;
    if (lstat(file->salvage_path, &salvage) == 0 && S_ISREG(salvage.st_mode) && salvage.st_uid == status.st_uid)
        file->sink.salvage = file_source_open(&file->salvage, file->owner, file->salvage_path, -1);
    file->sink.former = file_source_open(&file->former, file->owner, file->target.path, -1);
    return true;
}

static bool begin(struct sink *sink)
{
    struct file_sink *file = (struct file_sink *)sink;
    const char *path = file->path;
    struct stat status;
    if (path && !replacement_find(path, &file->target))
        return fail_io(file->owner, "open", path);
    if (path && (file->target.kind == FILE_ABSENT || file->target.kind == FILE_REGULAR))
        return open_partial(file);
    file->fd = path ? open(path, O_WRONLY | O_APPEND | O_CLOEXEC | O_NOCTTY) : file->fd;
    file->owns_fd = path && file->fd >= 0;
    if ((path && !file->owns_fd) || fstat(file->fd, &status) != 0)
        return fail_io(file->owner, "open", file->name);
    file->is_regular = S_ISREG(status.st_mode);
    return true;
}

/* ---------------------------------------------------------------- finishing */

static bool keep_former(struct file_sink *file, const char *why)
{
    struct backup *backup = &file->owner->backup;
    char suffix[32];
    char kept[PATH_MAX];
    snprintf(suffix, sizeof suffix, ".before-%016" PRIx64, backup->report.id);
    if (!name_beside(file, suffix, kept))
        return false;
    if (link(file->target.path, kept) != 0 && rename(file->target.path, kept) != 0)
        return fail_io(file->owner, "keep the former", file->name);
    backup_problem(backup, (struct areg_problem){.kind = AREG_PROBLEM_FILE_KEPT},
                   "the former export %s, and is kept as %s", why, kept);
    return true;
}

static bool commit(struct sink *sink, const char *why_kept)
{
    struct file_sink *file = (struct file_sink *)sink;
    const struct file_target *target = &file->target;
    if (file->is_partial && !replacement_inherit(target, file->fd, OWNER_IF_PERMITTED))
        return fail_io(file->owner, "replace", file->name);
    if (file->is_regular && !replacement_flush(file->fd))
        return fail_to_write(file);
    if (!file->is_partial)
        return true;
    struct stat former;
    if (why_kept && stat(target->path, &former) == 0 && former.st_size > 0 && !keep_former(file, why_kept))
        return false;
    if (rename(file->partial_path, target->path) != 0)
        return fail_io(file->owner, "replace", file->name);
    file->is_partial = false;
    unlink(file->salvage_path);
    return replacement_flush_name(target) || fail_to_write(file);
}

void file_sink_init(struct file_sink *file, struct handle_backup *owner, const char *path, int fd)
{
    *file = (struct file_sink){.sink = {.begin = begin, .append = append, .commit = commit},
                               .owner = owner,
                               .path = path,
                               .name = path ? path : "the output",
                               .fd = fd};
}

void file_sink_close(struct file_sink *file)
{
    file_source_close(&file->salvage);
    file_source_close(&file->former);
    if (file->is_partial && (file->is_out_of_space || file->written_bytes == 0))
        unlink(file->partial_path);
    if (file->is_partial && file->is_out_of_space)
        unlink(file->salvage_path);
    if (file->owns_fd)
        close(file->fd);
    file->owns_fd = file->is_partial = false;
}
