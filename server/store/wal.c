#include "server/store/wal.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "server/store/fragment_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *const FILE_NAMES[2] = {"wal.0", "wal.1"};

enum {
    ZEROES_BYTES = 256 << 10,
    /* The buffer of a larger commit is freed after its use. */
    KEPT_BYTES_MAX = 1 << 20,
};

/* Never written to. Not const, so that they take no room in the program's file. */
static alignas(WAL_BLOCK_BYTES) uint8_t zeroes[ZEROES_BYTES];

void wal_init(struct wal *wal, bool sync)
{
    *wal = (struct wal){.sync = sync};
    for (unsigned i = 0; i < 2; i++)
        wal->files[i].descriptor = wal->files[i].direct_descriptor = -1;
}

void wal_fini(struct wal *wal)
{
    for (unsigned i = 0; i < 2; i++) {
        if (wal->files[i].direct_descriptor >= 0)
            close(wal->files[i].direct_descriptor);
        if (wal->files[i].descriptor >= 0)
            close(wal->files[i].descriptor);
    }
    free(wal->commit);
}

/* ---------------------------------------------------------------- files */

/** Returns 0 or an errno. */
static int file_open(struct wal *wal, unsigned index, int directory, int flags)
{
    struct wal_file *const file = &wal->files[index];
    struct stat status;
    file->descriptor = openat(directory, FILE_NAMES[index], O_RDWR | O_CLOEXEC | flags, 0600);
    if (file->descriptor < 0 || fstat(file->descriptor, &status) != 0)
        return errno;
    file->bytes = (uint64_t)status.st_size / WAL_BLOCK_BYTES * WAL_BLOCK_BYTES;
    if (wal->sync)
        file->direct_descriptor = openat(directory, FILE_NAMES[index], O_RDWR | O_DIRECT | O_CLOEXEC);
    return 0;
}

/** Write whole blocks from aligned memory. `*is_begun` is set if any byte was taken. */
static enum areg_error file_write(struct wal_file *file, uint64_t offset, struct slice blocks, bool *is_begun)
{
    for (size_t done_bytes = 0; done_bytes < blocks.bytes;) {
        const bool is_direct = file->direct_descriptor >= 0 && done_bytes % WAL_BLOCK_BYTES == 0;
        const ssize_t written = pwrite(is_direct ? file->direct_descriptor : file->descriptor, blocks.at + done_bytes,
                                       blocks.bytes - done_bytes, (off_t)(offset + done_bytes));
        if (written < 0 && errno == EINVAL && is_direct) { /* the device needs a larger alignment */
            close(file->direct_descriptor);
            file->direct_descriptor = -1;
        } else if (written == 0 || (written < 0 && errno != EINTR)) {
            return written == 0 ? AREG_EIO : disk_error(errno);
        } else if (written > 0) {
            done_bytes += (size_t)written;
            *is_begun = true;
        }
    }
    return AREG_OK;
}

static enum areg_error file_flush(const struct wal *wal, const struct wal_file *file)
{
    return !wal->sync || fdatasync(file->descriptor) == 0 ? AREG_OK : disk_error(errno);
}

static enum areg_error file_grow(const struct wal *wal, struct wal_file *file, uint64_t bytes)
{
    enum areg_error error = AREG_OK;
    bool is_begun = false;
    for (uint64_t offset = file->bytes; offset < bytes && error == AREG_OK; offset += ZEROES_BYTES)
        error = file_write(file, offset, slice_borrow(zeroes, u64_min(ZEROES_BYTES, bytes - offset)), &is_begun);
    if (error == AREG_OK)
        error = file_flush(wal, file);
    if (error == AREG_OK)
        file->bytes = bytes;
    else if (is_begun && ftruncate(file->descriptor, (off_t)file->bytes) != 0)
        return disk_error(errno);
    return error;
}

void wal_trim_spare(struct wal *wal, uint64_t bytes)
{
    struct wal_file *const spare = &wal->files[(wal->generation + 1) % 2];
    bytes = u64_max(bytes / WAL_BLOCK_BYTES * WAL_BLOCK_BYTES, WAL_FILE_BYTES_MIN);
    if (spare->bytes > bytes && ftruncate(spare->descriptor, (off_t)bytes) == 0)
        spare->bytes = bytes;
}

uint64_t wal_extra_bytes(const struct wal *wal)
{
    uint64_t bytes = 0;
    for (unsigned i = 0; i < 2; i++)
        bytes += u64_max(wal->files[i].bytes, WAL_FILE_BYTES_MIN) - WAL_FILE_BYTES_MIN;
    return bytes;
}

/* ---------------------------------------------------------------- writing */

/** Make room for a commit with this body, and keep the changes that were added. */
static enum areg_error commit_reserve(struct wal *wal, uint64_t body_bytes)
{
    if (wal_commit_bytes(body_bytes) <= wal->commit_room)
        return AREG_OK;
    const size_t room = (size_t)u64_max(wal_commit_bytes(body_bytes), 2 * (uint64_t)wal->commit_room);
    uint8_t *const commit = aligned_alloc(WAL_BLOCK_BYTES, room);
    if (!commit)
        return AREG_ENOMEM;
    if (wal->body_bytes > 0)
        memcpy(commit + WAL_HEAD_BYTES, wal->commit + WAL_HEAD_BYTES, wal->body_bytes);
    free(wal->commit);
    wal->commit = commit;
    wal->commit_room = room;
    return AREG_OK;
}

void wal_take_back(struct wal *wal, size_t body_bytes)
{
    wal->body_bytes = body_bytes;
    if (body_bytes > 0 || wal->commit_room <= KEPT_BYTES_MAX)
        return;
    free(wal->commit);
    wal->commit = NULL;
    wal->commit_room = 0;
}

enum areg_error wal_add(struct wal *wal, const struct change *change)
{
    const uint64_t body_bytes = (uint64_t)wal->body_bytes + wal_change_bytes(change);
    const enum areg_error error = body_bytes > WAL_BODY_BYTES_MAX ? AREG_EFULL : commit_reserve(wal, body_bytes);
    if (error)
        return error;
    wal_change_encode(change, wal->commit + WAL_HEAD_BYTES + wal->body_bytes);
    wal->body_bytes = (size_t)body_bytes;
    return AREG_OK;
}

static uint64_t needed_bytes(const struct wal *wal, uint64_t more_bytes)
{
    return wal->end_bytes + wal_commit_bytes(wal->body_bytes + more_bytes);
}

bool wal_has_room(const struct wal *wal, uint64_t more_bytes)
{
    return needed_bytes(wal, more_bytes) <= wal->files[wal->generation % 2].bytes;
}

enum areg_error wal_grow(struct wal *wal, uint64_t more_bytes)
{
    struct wal_file *const file = &wal->files[wal->generation % 2];
    if (wal_has_room(wal, more_bytes))
        return AREG_OK;
    return file_grow(wal, file, u64_max(needed_bytes(wal, more_bytes), file->bytes + WAL_FILE_BYTES_MIN));
}

/** A commit has failed, but may have reached the disk. It must not come back after a crash. */
static bool commit_erase(const struct wal *wal, struct wal_file *file, uint64_t offset)
{
    bool is_begun;
    const size_t bytes = offset == 0 ? WAL_OPENING_BYTES : WAL_BLOCK_BYTES;
    return file_write(file, offset, slice_borrow(zeroes, bytes), &is_begun) == AREG_OK &&
           file_flush(wal, file) == AREG_OK;
}

static enum areg_error commit_write(struct wal *wal, uint64_t generation, uint64_t offset)
{
    struct wal_file *const file = &wal->files[generation % 2];
    const struct wal_head head = {.salt = wal->salt,
                                  .generation = generation,
                                  .number = wal->number,
                                  .file_bytes = file->bytes,
                                  .body_bytes = (uint32_t)wal->body_bytes};
    const size_t bytes = (size_t)wal_commit_bytes(wal->body_bytes);
    bool is_begun = false;
    enum areg_error error = commit_reserve(wal, wal->body_bytes);
    if (error)
        return error;
    CHECK(wal->commit); /* Even an empty commit has a head. */
    wal_commit_seal(head, wal->commit);
    error = file_write(file, offset, slice_borrow(wal->commit, bytes), &is_begun);
    if (error == AREG_OK)
        error = file_flush(wal, file);
    if (error)
        return is_begun && !commit_erase(wal, file, offset) ? AREG_EIO : error;
    wal->number++;
    wal->end_bytes = offset + bytes;
    wal_take_back(wal, 0);
    return AREG_OK;
}

enum areg_error wal_commit(struct wal *wal)
{
    if (wal->body_bytes == 0)
        return AREG_OK;
    const enum areg_error error = wal_grow(wal, 0);
    return error ? error : commit_write(wal, wal->generation, wal->end_bytes);
}

enum areg_error wal_rotate(struct wal *wal)
{
    enum areg_error error = wal_commit(wal);
    if (error == AREG_OK)
        error = commit_write(wal, wal->generation + 1, 0);
    wal->generation += error == AREG_OK;
    return error;
}

enum areg_error wal_create(struct wal *wal, int directory)
{
    if (getrandom(&wal->salt, sizeof wal->salt, 0) != sizeof wal->salt)
        return AREG_EIO;
    for (unsigned i = 0; i < 2; i++) {
        const int code = file_open(wal, i, directory, O_CREAT | O_TRUNC);
        const enum areg_error error = code ? disk_error(code) : file_grow(wal, &wal->files[i], WAL_FILE_BYTES_MIN);
        if (error)
            return error;
    }
    wal->number = 1;
    return wal_rotate(wal);
}

/* ---------------------------------------------------------------- replaying */

static enum areg_error file_read(void *files, unsigned index, uint64_t offset, uint8_t *to, size_t bytes)
{
    const int code = disk_read(((const struct wal_file *)files)[index].descriptor, offset, to, bytes);
    return code == 0 ? AREG_OK : code == ENOMEM ? AREG_ENOMEM : AREG_EIO;
}

enum areg_error wal_open(struct wal *wal, int directory, struct wal_replay *replay)
{
    for (unsigned i = 0; i < 2; i++) {
        const int code = file_open(wal, i, directory, 0);
        if (code == ENOENT || code == EIO)
            return wal_refuse(replay, i, code == ENOENT ? "is missing" : "cannot be read");
        if (code)
            return disk_error(code);
        replay->file_bytes[i] = wal->files[i].bytes;
    }
    replay->read = file_read;
    replay->files = wal->files;
    enum areg_error error = wal_replay_run(replay);
    wal->salt = replay->salt;
    wal->generation = replay->end.generation;
    wal->number = replay->end.number;
    wal->end_bytes = replay->end.offset;
    /* A process that was killed may have left its last commit in a cache. */
    for (unsigned i = 0; i < 2 && error == AREG_OK; i++) {
        error = file_flush(wal, &wal->files[i]);
        if (wal->files[i].direct_descriptor >= 0)
            posix_fadvise(wal->files[i].descriptor, 0, 0, POSIX_FADV_DONTNEED);
    }
    return error;
}
