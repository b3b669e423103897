#include "client/lib/backup/spool.h"

#include "core/base/minmax.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { BUFFER_BYTES = 256 << 10 };

static bool fail(const struct file_spool *file, const char *doing)
{
    char text[128];
    return backup_fail(&file->output->owner->backup, AREG_EIO, "cannot %s a temporary file in %s: %s%s", doing,
                       file->directory, strerror_r(errno, text, sizeof text),
                       file->output->is_partial ? "" : "; to choose another directory, set TMPDIR");
}

static bool open_file(struct file_spool *file)
{
    const char *other = secure_getenv("TMPDIR");
    const char *path = file->output->partial_path;
    const char *slash = strrchr(path, '/');
    char name[PATH_MAX + 32];
    if (!file->output->is_partial)
        snprintf(file->directory, sizeof file->directory, "%s", other && other[0] ? other : "/var/tmp");
    else
        snprintf(file->directory, sizeof file->directory, "%.*s", slash ? (int)(slash - path) + 1 : 1,
                 slash ? path : ".");
    /* Not every file system has O_TMPFILE. */
    snprintf(name, sizeof name, "%s/.areg-spool-XXXXXX", file->directory);
    file->fd = mkostemp(name, O_CLOEXEC);
    return (file->fd >= 0 && unlink(name) == 0) || fail(file, "create");
}

static bool write_at(struct file_spool *file, uint64_t offset, const uint8_t *at, size_t bytes)
{
    for (size_t done_bytes = 0; done_bytes < bytes;) {
        const ssize_t more_bytes = pwrite(file->fd, at + done_bytes, bytes - done_bytes, (off_t)(offset + done_bytes));
        if (more_bytes < 0 && errno != EINTR)
            return fail(file, "write");
        done_bytes += more_bytes > 0 ? (size_t)more_bytes : 0;
    }
    return true;
}

static bool write_all(struct file_spool *file, const uint8_t *at, size_t bytes)
{
    file->written_bytes += bytes;
    return write_at(file, file->written_bytes - bytes, at, bytes);
}

static bool flush(struct file_spool *file)
{
    const size_t bytes = file->used_bytes;
    file->used_bytes = 0;
    return write_all(file, file->buffer, bytes);
}

static bool append(struct spool *spool, struct slice bytes)
{
    struct file_spool *file = (struct file_spool *)spool;
    if (file->used_bytes + bytes.bytes > BUFFER_BYTES && !flush(file))
        return false;
    if (bytes.bytes > BUFFER_BYTES)
        return write_all(file, bytes.at, bytes.bytes);
    if (bytes.bytes > 0)
        memcpy(file->buffer + file->used_bytes, bytes.at, bytes.bytes);
    file->used_bytes += bytes.bytes;
    return true;
}

static bool read_at(struct spool *spool, uint64_t offset, uint8_t *to, size_t bytes)
{
    struct file_spool *file = (struct file_spool *)spool;
    if (!flush(file))
        return false;
    for (size_t done_bytes = 0; done_bytes < bytes;) {
        errno = EIO; /* for a file that ends too soon */
        const ssize_t more_bytes = pread(file->fd, to + done_bytes, bytes - done_bytes, (off_t)(offset + done_bytes));
        if (more_bytes <= 0 && errno != EINTR)
            return fail(file, "read");
        done_bytes += more_bytes > 0 ? (size_t)more_bytes : 0;
    }
    return true;
}

static bool truncate_to(struct spool *spool, uint64_t bytes)
{
    struct file_spool *file = (struct file_spool *)spool;
    file->written_bytes = u64_min(file->written_bytes, bytes);
    file->used_bytes = bytes - file->written_bytes;
    file->buffer = file->buffer ? file->buffer : malloc(BUFFER_BYTES);
    if (!file->buffer)
        return backup_fail_memory(&file->output->owner->backup);
    return file->fd < 0 ? open_file(file) : ftruncate(file->fd, (off_t)file->written_bytes) == 0 || fail(file, "write");
}

/* A read empties the buffer first. */
static bool move(struct spool *spool, struct spool_part part, uint64_t to_offset)
{
    struct file_spool *file = (struct file_spool *)spool;
    for (uint64_t done_bytes = 0; done_bytes < part.bytes; done_bytes += BUFFER_BYTES) {
        const size_t bytes = u64_min(part.bytes - done_bytes, BUFFER_BYTES);
        if (!read_at(spool, part.offset + done_bytes, file->buffer, bytes) ||
            !write_at(file, to_offset + done_bytes, file->buffer, bytes))
            return false;
    }
    return true;
}

static bool check_room(struct spool *spool, uint64_t bytes)
{
    struct file_spool *file = (struct file_spool *)spool;
    struct statvfs disk;
    if (!flush(file))
        return false;
    if (!file->output->is_partial || fstatvfs(file->fd, &disk) != 0 || disk.f_blocks == 0 ||
        (uint64_t)(geteuid() == 0 ? disk.f_bfree : disk.f_bavail) * disk.f_frsize >= bytes)
        return true;
    errno = ENOSPC;
    return fail(file, "fit the export beside");
}

void file_spool_init(struct file_spool *file, const struct file_sink *output)
{
    *file = (struct file_spool){
        .spool = {.truncate = truncate_to, .append = append, .read = read_at, .move = move, .check_room = check_room},
        .output = output,
        .fd = -1};
}

void file_spool_close(struct file_spool *file)
{
    if (file->fd >= 0)
        close(file->fd);
    free(file->buffer);
}
