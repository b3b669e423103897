#include "server/store/fragment_file.h"

#include "codec/checksum.h"
#include "core/check.h"
#include "core/limits.h"
#include "server/store/backend.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

enum { LIST_ROOM_MIN = 64 };

enum areg_error disk_error(int code)
{
    switch (code) {
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
        return AREG_EFULL;
    case ENOMEM:
        return AREG_ENOMEM;
    default:
        return AREG_EIO;
    }
}

/* ---------------------------------------------------------------- open, close */

enum areg_error fragment_file_open(struct fragment_file *file, int directory)
{
    *file = (struct fragment_file){.descriptor = -1, .direct_descriptor = -1};
    blocks_init(&file->blocks);
    file->descriptor = openat(directory, "fragments", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    struct stat status;
    if (file->descriptor < 0 || fstat(file->descriptor, &status) != 0)
        return disk_error(errno);
    atomic_store(&file->allocated_bytes, (uint64_t)status.st_blocks * S_BLKSIZE);
    return AREG_OK;
}

void fragment_file_allow_direct(struct fragment_file *file, int directory)
{
    file->direct_descriptor = openat(directory, "fragments", O_RDWR | O_DIRECT | O_CLOEXEC);
}

void fragment_file_close(struct fragment_file *file)
{
    disk_batch_fini(&file->batch);
    if (file->direct_descriptor >= 0)
        close(file->direct_descriptor);
    if (file->descriptor >= 0)
        close(file->descriptor);
    blocks_fini(&file->blocks);
    free(file->written);
    free(file->dropped);
}

static void publish(struct fragment_file *file)
{
    atomic_store(&file->used_count, file->blocks.used - file->dropped_blocks);
    atomic_store(&file->end_count, file->blocks.end);
}

enum areg_error fragment_file_claim(struct fragment_file *file, struct extent extent)
{
    const enum areg_error error = blocks_claim(&file->blocks, extent);
    publish(file);
    return error;
}

/* ---------------------------------------------------------------- transactions */

void fragment_file_begin(struct fragment_file *file, uint64_t commit_seen)
{
    CHECK(file->written_count == 0 && file->dropped_committed == file->dropped_count);
    uint64_t freed = 0;
    for (; freed < file->dropped_count && file->dropped[freed].commit <= commit_seen; freed++) {
        blocks_free(&file->blocks, file->dropped[freed].extent);
        file->dropped_blocks -= file->dropped[freed].extent.count;
    }
    if (freed == 0)
        return;
    file->dropped_count -= freed;
    file->dropped_committed = file->dropped_count;
    memmove(file->dropped, file->dropped + freed, file->dropped_count * sizeof *file->dropped);
}

void fragment_file_keep_headroom(struct fragment_file *file)
{
    const uint64_t end_bytes = file->blocks.end * BLOCK_BYTES;
    struct stat status;
    if (atomic_load(&file->allocated_bytes) >= end_bytes + HEADROOM_BYTES * 3 / 4)
        return;
    if (fallocate(file->descriptor, FALLOC_FL_KEEP_SIZE, (off_t)end_bytes, HEADROOM_BYTES) == 0)
        atomic_store(&file->allocated_bytes, end_bytes + HEADROOM_BYTES);
    else if (fstat(file->descriptor, &status) == 0) /* a part may have been allocated */
        atomic_store(&file->allocated_bytes, (uint64_t)status.st_blocks * S_BLKSIZE);
}

enum areg_error fragment_file_drop(struct fragment_file *file, const struct extent *extents, uint32_t extent_count,
                                   uint64_t commit)
{
    if (file->dropped_room - file->dropped_count < extent_count) {
        const uint64_t room = 2 * file->dropped_room + LIST_ROOM_MIN;
        struct dropped_extent *const dropped = realloc(file->dropped, room * sizeof *dropped);
        if (!dropped)
            return AREG_ENOMEM;
        file->dropped = dropped;
        file->dropped_room = room;
    }
    for (uint32_t i = 0; i < extent_count; i++) {
        file->dropped[file->dropped_count++] = (struct dropped_extent){.extent = extents[i], .commit = commit};
        file->dropped_blocks += extents[i].count;
    }
    publish(file);
    return AREG_OK;
}

enum areg_error fragment_file_flush(struct fragment_file *file)
{
    if (file->written_count == 0 || fdatasync(file->descriptor) == 0)
        return AREG_OK;
    return disk_error(errno);
}

void fragment_file_end(struct fragment_file *file, bool is_committed)
{
    if (is_committed) {
        file->dropped_committed = file->dropped_count;
    } else {
        while (file->dropped_count > file->dropped_committed)
            file->dropped_blocks -= file->dropped[--file->dropped_count].extent.count;
        for (uint32_t i = 0; i < file->written_count; i++)
            blocks_free(&file->blocks, file->written[i]);
    }
    file->written_count = 0;
    publish(file);
}

/* ---------------------------------------------------------------- write, read */

/** Write all of two pieces of memory; the kernel may take them in parts. Returns 0 or an errno. */
static int write_fully(int descriptor, uint64_t offset, struct iovec parts[2])
{
    while (parts[0].iov_len + parts[1].iov_len > 0) {
        const ssize_t written = pwritev(descriptor, parts, 2, (off_t)offset);
        if (written < 0 && errno == EINTR)
            continue;
        if (written <= 0)
            return written < 0 ? errno : EIO;
        offset += (uint64_t)written;
        size_t left = (size_t)written;
        for (int i = 0; i < 2; i++) {
            const size_t taken = left < parts[i].iov_len ? left : parts[i].iov_len;
            parts[i].iov_base = (uint8_t *)parts[i].iov_base + taken;
            parts[i].iov_len -= taken;
            left -= taken;
        }
    }
    return 0;
}

/** Zeroes fill the last block, so the kernel need not read its old content. Returns 0 or an errno. */
static int write_cached(const struct fragment_file *file, struct extent extent, struct slice part)
{
    static const uint8_t zeroes[BLOCK_BYTES];
    struct iovec parts[2] = {
        {.iov_base = (void *)(uintptr_t)part.at, .iov_len = part.bytes}, /* struct iovec has no const */
        {.iov_base = (void *)(uintptr_t)zeroes, .iov_len = (size_t)extent.count * BLOCK_BYTES - part.bytes},
    };
    return write_fully(file->descriptor, extent.block * BLOCK_BYTES, parts);
}

/** Each direct write waits for the disk, so smaller writes are faster when one flush takes them all. */
static bool is_large(size_t bytes)
{
    return bytes > PIECE_BYTES_MAX;
}

/** As write_cached(), but without the copy into the page cache where that is possible. */
static int write_streamed(const struct fragment_file *file, struct extent extent, struct slice part)
{
    if (file->direct_descriptor < 0 || !is_large(part.bytes) || (uintptr_t)part.at % DIRECT_ALIGNMENT_BYTES != 0)
        return write_cached(file, extent, part);
    _Alignas(DIRECT_ALIGNMENT_BYTES) uint8_t last[BLOCK_BYTES] = {0};
    const size_t whole_bytes = (size_t)(extent.count - 1) * BLOCK_BYTES;
    memcpy(last, part.at + whole_bytes, part.bytes - whole_bytes);
    struct iovec parts[2] = {
        {.iov_base = (void *)(uintptr_t)part.at, .iov_len = whole_bytes},
        {.iov_base = last, .iov_len = sizeof last},
    };
    const int code = write_fully(file->direct_descriptor, extent.block * BLOCK_BYTES, parts);
    /* EINVAL: the device needs a larger alignment, or a write was cut short in the middle of a block. */
    return code == EINVAL ? write_cached(file, extent, part) : code;
}

/** Room in the list of what the transaction wrote. */
static enum areg_error written_reserve(struct fragment_file *file, uint32_t extent_count)
{
    if (file->written_room - file->written_count >= extent_count)
        return AREG_OK;
    const uint32_t room = 2 * file->written_room + LIST_ROOM_MIN;
    struct extent *const written = realloc(file->written, room * sizeof *written);
    if (!written)
        return AREG_ENOMEM;
    file->written = written;
    file->written_room = room;
    return AREG_OK;
}

enum areg_error fragment_file_write(struct fragment_file *file, struct slice fragment,
                                    struct extent extents[EXTENT_COUNT_MAX], uint32_t *extent_count)
{
    CHECK(fragment.bytes > 0);
    const uint32_t block_count = (uint32_t)((fragment.bytes + BLOCK_BYTES - 1) / BLOCK_BYTES);
    enum areg_error error = written_reserve(file, EXTENT_COUNT_MAX);
    if (error == AREG_OK)
        error = blocks_allocate(&file->blocks, block_count, extents, extent_count);
    if (error)
        return error;
    memcpy(file->written + file->written_count, extents, *extent_count * sizeof *extents);
    file->written_count += *extent_count;
    publish(file);

    const bool is_streamed =
        is_large(fragment.bytes) && atomic_fetch_add(&file->unread_bytes, fragment.bytes) >= STREAM_BYTES_MIN;
    size_t offset = 0;
    for (uint32_t i = 0; i < *extent_count && error == AREG_OK; i++) {
        const size_t extent_bytes = (size_t)extents[i].count * BLOCK_BYTES;
        const size_t left_bytes = fragment.bytes - offset;
        const size_t bytes = extent_bytes < left_bytes ? extent_bytes : left_bytes;
        const struct slice part = slice_borrow(fragment.at + offset, bytes);
        const int code = is_streamed ? write_streamed(file, extents[i], part) : write_cached(file, extents[i], part);
        error = code ? disk_error(code) : AREG_OK;
        offset += bytes;
    }
    return error;
}

int disk_read(int descriptor, uint64_t offset, uint8_t *to, size_t bytes)
{
    while (bytes > 0) {
        const ssize_t count = pread(descriptor, to, bytes, (off_t)offset);
        if (count < 0 && errno == EINTR)
            continue;
        if (count <= 0)
            return count < 0 ? errno : ENODATA;
        offset += (uint64_t)count;
        to += count;
        bytes -= (size_t)count;
    }
    return 0;
}

/** Returns 0 or an errno. */
static int read_extents(int descriptor, const struct extent *extents, uint32_t extent_count, uint8_t *to, size_t bytes)
{
    size_t offset = 0;
    for (uint32_t i = 0; i < extent_count && offset < bytes; i++) {
        const size_t extent_bytes = (size_t)extents[i].count * BLOCK_BYTES;
        const size_t part_bytes = extent_bytes < bytes - offset ? extent_bytes : bytes - offset;
        const int code = disk_read(descriptor, extents[i].block * BLOCK_BYTES, to + offset, part_bytes);
        if (code)
            return code;
        offset += part_bytes;
    }
    return offset == bytes ? 0 : ENODATA;
}

enum areg_error fragment_file_read(struct fragment_file *file, const struct extent *extents, uint32_t extent_count,
                                   uint8_t *to, size_t bytes)
{
    if (is_large(bytes))
        atomic_store(&file->unread_bytes, 0);
    return read_extents(file->descriptor, extents, extent_count, to, bytes) ? AREG_ECORRUPT : AREG_OK;
}

enum areg_error fragment_file_checksum(const struct fragment_file *file, const struct extent *extents,
                                       uint32_t extent_count, size_t bytes, uint32_t *checksum)
{
    const size_t whole_bytes = (bytes + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
    uint8_t *const copy = aligned_alloc(BLOCK_BYTES, whole_bytes);
    if (!copy)
        return AREG_ENOMEM;
    int code = EINVAL;
    if (file->direct_descriptor >= 0)
        code = read_extents(file->direct_descriptor, extents, extent_count, copy, whole_bytes);
    /* EINVAL: the device needs a larger alignment. ENODATA: perhaps only the zeroes of the last block are missing. */
    if (code == EINVAL || code == ENODATA)
        code = read_extents(file->descriptor, extents, extent_count, copy, bytes);
    if (code == 0)
        *checksum = checksum_fragment(slice_borrow(copy, bytes));
    free(copy);
    if (code == ENOMEM)
        return AREG_ENOMEM;
    return code ? AREG_ECORRUPT : AREG_OK;
}

_Static_assert((int)FRAGMENT_PROBE_COUNT_MAX <= DISK_BATCH_COUNT_MAX, "each probe is one read");

void fragment_file_probe(struct fragment_file *file, const struct extent *extents, struct fragment_probe *probes,
                         unsigned count)
{
    struct disk_part parts[FRAGMENT_PROBE_COUNT_MAX];
    struct fragment_probe *probe_of[FRAGMENT_PROBE_COUNT_MAX];
    unsigned part_count = 0;
    size_t all_bytes = 0;
    for (unsigned i = 0; i < count && file->direct_descriptor >= 0; i++) {
        const size_t bytes = (size_t)extents[i].count * BLOCK_BYTES;
        if (bytes == 0 || bytes < probes[i].fragment_bytes || bytes - probes[i].fragment_bytes >= BLOCK_BYTES)
            continue;
        probe_of[part_count] = &probes[i];
        parts[part_count++] = (struct disk_part){.offset = extents[i].block * BLOCK_BYTES, .bytes = bytes};
        all_bytes += bytes;
    }
    uint8_t *const copy = part_count > 1 ? aligned_alloc(BLOCK_BYTES, all_bytes) : NULL;
    if (!copy)
        return;
    for (unsigned i = 0; i < part_count; i++)
        parts[i].to = i == 0 ? copy : parts[i - 1].to + parts[i - 1].bytes;
    disk_batch_read(&file->batch, file->direct_descriptor, parts, part_count);
    for (unsigned i = 0; i < part_count; i++)
        probe_of[i]->is_intact =
            parts[i].is_read &&
            checksum_fragment(slice_borrow(parts[i].to, probe_of[i]->fragment_bytes)) == probe_of[i]->checksum;
    free(copy);
}
