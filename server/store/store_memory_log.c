#include "server/store/store_memory_log.h"

#include <stdlib.h>
#include <string.h>

enum { SALT = 1, SECTOR_BYTES = 512 };

void memory_log_fini(struct memory_log *log)
{
    free(log->files[0]);
    free(log->files[1]);
    free(log->commit);
}

/** New bytes are zeroes. */
static enum areg_error reserve(uint8_t **at, size_t *room_bytes, uint64_t bytes)
{
    if (bytes <= *room_bytes)
        return AREG_OK;
    uint8_t *const grown = realloc(*at, (size_t)bytes);
    if (!grown)
        return AREG_ENOMEM;
    memset(grown + *room_bytes, 0, (size_t)bytes - *room_bytes);
    *at = grown;
    *room_bytes = (size_t)bytes;
    return AREG_OK;
}

enum areg_error memory_log_add(struct memory_log *log, const struct change *change)
{
    const size_t body_bytes = log->body_bytes + wal_change_bytes(change);
    const enum areg_error error = reserve(&log->commit, &log->commit_room, wal_commit_bytes(body_bytes));
    if (error)
        return error;
    wal_change_encode(change, log->commit + WAL_HEAD_BYTES + log->body_bytes);
    log->body_bytes = body_bytes;
    return AREG_OK;
}

/** Complete the next commit, and make room for it at an offset. Neither file is ever empty. */
static enum areg_error commit_prepare(struct memory_log *log, uint64_t generation, size_t offset)
{
    const uint64_t bytes = wal_commit_bytes(log->body_bytes);
    enum areg_error error = reserve(&log->commit, &log->commit_room, bytes);
    for (unsigned i = 0; i < 2 && error == AREG_OK; i++)
        error = reserve(&log->files[i], &log->file_bytes[i], i == generation % 2 ? offset + bytes : WAL_BLOCK_BYTES);
    const struct wal_head head = {.salt = SALT,
                                  .generation = generation,
                                  .number = log->number + 1,
                                  .file_bytes = log->file_bytes[generation % 2],
                                  .body_bytes = (uint32_t)log->body_bytes};
    if (error == AREG_OK)
        wal_commit_seal(head, log->commit);
    return error;
}

static enum areg_error commit_write(struct memory_log *log, uint64_t generation, size_t offset)
{
    const size_t bytes = (size_t)wal_commit_bytes(log->body_bytes);
    const enum areg_error error = commit_prepare(log, generation, offset);
    if (error)
        return error;
    memcpy(log->files[generation % 2] + offset, log->commit, bytes);
    log->generation = generation;
    log->number++;
    log->end_bytes = offset + bytes;
    log->body_bytes = 0;
    return AREG_OK;
}

enum areg_error memory_log_commit(struct memory_log *log)
{
    return log->body_bytes > 0 ? commit_write(log, log->generation, log->end_bytes) : AREG_OK;
}

enum areg_error memory_log_rotate(struct memory_log *log)
{
    const enum areg_error error = memory_log_commit(log);
    return error ? error : commit_write(log, log->generation + 1, 0);
}

void memory_log_tear(struct memory_log *log, uint64_t random)
{
    if (log->body_bytes == 0 || commit_prepare(log, log->generation, log->end_bytes) != AREG_OK)
        return;
    uint8_t *const to = log->files[log->generation % 2] + log->end_bytes;
    const size_t used_bytes = WAL_HEAD_BYTES + log->body_bytes;
    const size_t wrong_offset = random % used_bytes;
    for (size_t offset = 0; offset < used_bytes; offset += SECTOR_BYTES)
        if (random >> offset / SECTOR_BYTES % 32 * 2 & 3)
            memcpy(to + offset, log->commit + offset, SECTOR_BYTES);
    to[wrong_offset] = (uint8_t)~log->commit[wrong_offset];
}

static enum areg_error file_read(void *files, unsigned index, uint64_t offset, uint8_t *to, size_t bytes)
{
    memcpy(to, ((uint8_t **)files)[index] + offset, bytes);
    return AREG_OK;
}

enum areg_error memory_log_replay(struct memory_log *log, struct wal_replay *replay)
{
    replay->salt = SALT;
    replay->read = file_read;
    replay->files = log->files;
    for (unsigned i = 0; i < 2; i++)
        replay->file_bytes[i] = log->file_bytes[i];
    const enum areg_error error = wal_replay_run(replay);
    log->generation = replay->end.generation;
    log->number = replay->end.number - 1;
    log->end_bytes = (size_t)replay->end.offset;
    log->body_bytes = 0;
    return error;
}
