#include "client/lib/backup/writer.h"

#include "codec/checksum.h"
#include "core/check.h"
#include "core/minmax.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    /* Larger pieces of values are written from where they are. */
    COPIED_BYTES_MAX = 32 << 10,
    /* The disk begins to write after so many bytes, which keeps the final flush short. */
    WRITE_BEHIND_BYTES = 8 << 20,
};

/* ---------------------------------------------------------------- writing */

static bool fail_to_write(struct writer *writer)
{
    writer->is_out_of_space = errno == ENOSPC || errno == EDQUOT || errno == EFBIG;
    return backup_fail_io(writer->backup, "write", writer->name);
}

static bool write_all(struct writer *writer, struct slice bytes)
{
    while (bytes.bytes > 0) {
        if (!writer->is_regular && !backup_await_fd(writer->backup, writer->fd, POLLOUT))
            return false;
        /* A pipe that is ready takes PIPE_BUF bytes without blocking. */
        const ssize_t done_bytes =
            write(writer->fd, bytes.at, writer->is_regular ? bytes.bytes : u64_min(bytes.bytes, PIPE_BUF));
        if (done_bytes < 0 && (errno == EINTR || errno == EAGAIN))
            continue;
        if (done_bytes < 0)
            return fail_to_write(writer);
        bytes = slice_borrow(bytes.at + done_bytes, bytes.bytes - (size_t)done_bytes);
        writer->written_bytes += (size_t)done_bytes;
    }
    if (writer->is_regular && writer->written_bytes >= writer->flushing_bytes + WRITE_BEHIND_BYTES) {
        sync_file_range(writer->fd, (off_t)writer->flushing_bytes, 0, SYNC_FILE_RANGE_WRITE); /* only a hint */
        writer->flushing_bytes = writer->written_bytes;
    }
    return true;
}

static bool write_buffer(struct writer *writer)
{
    const struct slice bytes = slice_borrow(writer->buffer, writer->used_bytes);
    writer->used_bytes = 0;
    return write_all(writer, bytes);
}

static bool append(struct writer *writer, struct slice bytes)
{
    if (bytes.bytes > COPIED_BYTES_MAX)
        return write_buffer(writer) && write_all(writer, bytes);
    if (writer->used_bytes + bytes.bytes > sizeof writer->buffer && !write_buffer(writer))
        return false;
    if (bytes.bytes > 0)
        memcpy(writer->buffer + writer->used_bytes, bytes.at, bytes.bytes);
    writer->used_bytes += bytes.bytes;
    return true;
}

bool writer_put(struct writer *writer, const struct export_record *record, const struct slice *pieces,
                unsigned piece_count)
{
    struct areg_backup_report *report = &writer->backup->report;
    uint8_t begin[EXPORT_HEAD_BYTES + EXPORT_FIELDS_BYTES_MAX];
    struct bytes_writer fields = bytes_writer_on(begin + EXPORT_HEAD_BYTES, EXPORT_FIELDS_BYTES_MAX);
    export_record_put(&fields, record);
    uint8_t end[2 * POOL_NAME_BYTES_MAX];
    struct bytes_writer tail = bytes_writer_on(end, sizeof end);
    export_record_put_tail(&tail, record);
    CHECK(!fields.failed && !tail.failed);
    struct export_head head = {
        .id = report->id,
        .offset = report->file_bytes,
        .record_bytes = (uint32_t)fields.used_bytes,
        .record_checksum = checksum_crc32(0, slice_borrow(fields.at, fields.used_bytes)),
    };
    for (unsigned i = 0; i < piece_count; i++) {
        head.record_bytes += (uint32_t)pieces[i].bytes;
        head.record_checksum = checksum_crc32(head.record_checksum, pieces[i]);
    }
    CHECK(head.record_bytes == fields.used_bytes + record->value.bytes);
    head.record_bytes += (uint32_t)tail.used_bytes;
    head.record_checksum = checksum_crc32(head.record_checksum, slice_borrow(end, tail.used_bytes));
    export_head_put(begin, &head);
    bool is_ok = !writer->backup->error && append(writer, slice_borrow(begin, EXPORT_HEAD_BYTES + fields.used_bytes));
    for (unsigned i = 0; i < piece_count && is_ok; i++)
        is_ok = append(writer, pieces[i]);
    is_ok = is_ok && append(writer, slice_borrow(end, tail.used_bytes));
    if (is_ok) {
        report->file_bytes += EXPORT_HEAD_BYTES + head.record_bytes;
        backup_count(writer->backup, record);
    }
    return is_ok;
}

/* ---------------------------------------------------------------- opening */

static bool name_beside(struct writer *writer, const char *suffix, char name[PATH_MAX])
{
    if (snprintf(name, PATH_MAX, "%s%s", writer->target.path, suffix) < PATH_MAX)
        return true;
    errno = ENAMETOOLONG;
    return backup_fail_io(writer->backup, "create", writer->name);
}

/* Open the partial file, lock it, and check that it still has its name. */
static bool lock_partial(struct writer *writer, int flags, struct stat *status)
{
    struct stat named;
    writer->fd = open(writer->partial_path, O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK | flags, 0600);
    writer->owns_fd = writer->fd >= 0;
    if (!writer->owns_fd || fstat(writer->fd, status) != 0)
        return backup_fail_io(writer->backup, "create", writer->partial_path);
    if ((flock(writer->fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) ||
        lstat(writer->partial_path, &named) != 0 || named.st_ino != status->st_ino)
        return backup_fail(writer->backup, AREG_EBUSY, "another export is writing %s; wait until it has ended",
                           writer->partial_path);
    return true;
}

/* Of two interrupted exports, keep the one that has got further. */
static bool put_former_aside(struct writer *writer)
{
    struct stat former = {0};
    struct stat salvage;
    if (!lock_partial(writer, 0, &former))
        return false;
    const bool is_further = lstat(writer->salvage_path, &salvage) != 0 || former.st_size > salvage.st_size;
    if ((is_further ? rename(writer->partial_path, writer->salvage_path) : unlink(writer->partial_path)) != 0)
        return backup_fail_io(writer->backup, "replace", writer->partial_path);
    close(writer->fd);
    writer->owns_fd = false;
    return true;
}

static bool open_partial(struct writer *writer)
{
    struct stat status = {0};
    struct stat salvage;
    if (!name_beside(writer, ".partial", writer->partial_path) ||
        !name_beside(writer, ".partial.old", writer->salvage_path) ||
        (access(writer->partial_path, F_OK) == 0 && !put_former_aside(writer)) ||
        !lock_partial(writer, O_CREAT | O_EXCL, &status))
        return false;
    writer->is_partial = writer->is_regular = true;
    writer->has_salvage =
        lstat(writer->salvage_path, &salvage) == 0 && S_ISREG(salvage.st_mode) && salvage.st_uid == status.st_uid;
    return true;
}

bool writer_open(struct writer *writer, struct backup *backup, const char *path, int fd)
{
    struct stat status;
    writer->backup = backup;
    writer->name = path ? path : "the output";
    if (path && !replacement_find(path, &writer->target))
        return backup_fail_io(backup, "open", path);
    if (path && (writer->target.kind == FILE_ABSENT || writer->target.kind == FILE_REGULAR))
        return open_partial(writer);
    writer->fd = path ? open(path, O_WRONLY | O_APPEND | O_CLOEXEC | O_NOCTTY) : fd;
    writer->owns_fd = path && writer->fd >= 0;
    if ((path && !writer->owns_fd) || fstat(writer->fd, &status) != 0)
        return backup_fail_io(backup, "open", writer->name);
    writer->is_regular = S_ISREG(status.st_mode);
    return true;
}

/* ---------------------------------------------------------------- finishing */

static bool keep_former(struct writer *writer, const char *why)
{
    struct backup *backup = writer->backup;
    char suffix[32];
    char kept[PATH_MAX];
    snprintf(suffix, sizeof suffix, ".before-%016" PRIx64, backup->report.id);
    if (!name_beside(writer, suffix, kept))
        return false;
    if (link(writer->target.path, kept) != 0 && rename(writer->target.path, kept) != 0)
        return backup_fail_io(backup, "keep the former", writer->name);
    backup_problem(backup, (struct areg_problem){.kind = AREG_PROBLEM_FILE_KEPT},
                   "the former export %s, and is kept as %s", why, kept);
    return true;
}

bool writer_finish(struct writer *writer, const char *why_kept)
{
    if (!writer_put(writer, &(struct export_record){.kind = EXPORT_END}, NULL, 0) || !write_buffer(writer))
        return false;
    const struct file_target *target = &writer->target;
    if (writer->is_partial && !replacement_inherit(target, writer->fd, OWNER_IF_PERMITTED))
        return backup_fail_io(writer->backup, "replace", writer->name);
    if (writer->is_regular && !replacement_flush(writer->fd))
        return fail_to_write(writer);
    if (!writer->is_partial)
        return true;
    struct stat former;
    if (why_kept && stat(target->path, &former) == 0 && former.st_size > 0 && !keep_former(writer, why_kept))
        return false;
    if (rename(writer->partial_path, target->path) != 0)
        return backup_fail_io(writer->backup, "replace", writer->name);
    writer->is_partial = false;
    unlink(writer->salvage_path);
    return replacement_flush_name(target) || fail_to_write(writer);
}

void writer_close(struct writer *writer)
{
    if (writer->is_partial && (writer->is_out_of_space || writer->written_bytes == 0))
        unlink(writer->partial_path);
    if (writer->is_partial && writer->is_out_of_space)
        unlink(writer->salvage_path);
    if (writer->owns_fd)
        close(writer->fd);
    writer->owns_fd = writer->is_partial = false;
}
