#include "server/store/wal_replay.h"

#include "core/base/minmax.h"

#include <stdio.h>
#include <stdlib.h>

/* A power cut may leave the block that was being written unreadable. More such blocks could hide whole commits. */
enum { UNREADABLE_COUNT_MAX = 1 };

enum areg_error wal_refuse(struct wal_replay *replay, uint64_t generation, const char *problem)
{
    snprintf(replay->problem, sizeof replay->problem, "wal.%u %s", (unsigned)(generation % 2), problem);
    return AREG_ECORRUPT;
}

/** The head at an offset. AREG_ENOTFOUND: there is none of this generation. AREG_EIO: the block is unreadable. */
static enum areg_error head_read(struct wal_replay *replay, uint64_t generation, uint64_t offset, struct wal_head *head)
{
    uint8_t block[WAL_HEAD_BYTES];
    const uint64_t file_bytes = replay->file_bytes[generation % 2];
    if (offset >= file_bytes)
        return AREG_ENOTFOUND;
    const enum areg_error error = replay->read(replay->files, generation % 2, offset, block, sizeof block);
    if (error)
        return error;
    if (!wal_head_decode(block, head) || head->salt != replay->salt || head->generation != generation)
        return AREG_ENOTFOUND;
    if (head->file_bytes > file_bytes)
        return wal_refuse(replay, generation, "is cut off");
    return AREG_OK;
}

static bool is_absent(enum areg_error error)
{
    return error == AREG_ENOTFOUND || error == AREG_EIO;
}

/** Either copy of the head of a generation's first commit. */
static enum areg_error opening_read(struct wal_replay *replay, uint64_t generation, struct wal_head *head)
{
    enum areg_error error = head_read(replay, generation, 0, head);
    if (is_absent(error))
        error = head_read(replay, generation, WAL_BLOCK_BYTES, head);
    return is_absent(error) ? wal_refuse(replay, generation, "does not begin with the commit that data.mdb needs")
                            : error;
}

/** The largest number of a head of this generation; 0: there is none. */
static enum areg_error last_number_find(struct wal_replay *replay, uint64_t generation, uint64_t *number)
{
    unsigned unreadable_count = 0;
    *number = 0;
    for (uint64_t offset = 0; offset < replay->file_bytes[generation % 2]; offset += WAL_BLOCK_BYTES) {
        struct wal_head head;
        const enum areg_error error = head_read(replay, generation, offset, &head);
        if (error == AREG_OK)
            *number = u64_max(*number, head.number);
        else if (!is_absent(error))
            return error;
        if (error == AREG_EIO && ++unreadable_count > UNREADABLE_COUNT_MAX)
            return wal_refuse(replay, generation, "cannot be read");
    }
    return AREG_OK;
}

/** AREG_ENOTFOUND: the commit is torn, or too damaged for any use. */
static enum areg_error body_apply(struct wal_replay *replay, const struct wal_head *head, const uint8_t *body,
                                  uint64_t last_number)
{
    const enum wal_body found = wal_body_check(head, body);
    if (found == WAL_BODY_BAD_FRAMES || (found == WAL_BODY_BAD_VALUES && head->number >= last_number))
        return AREG_ENOTFOUND;
    struct bytes_reader reader = bytes_reader_on(body, head->body_bytes);
    struct change change;
    enum areg_error error = AREG_OK;
    while (error == AREG_OK && wal_change_decode(&reader, &change))
        error = replay->apply(&change, replay->arg);
    return error == AREG_OK && reader.failed ? wal_refuse(replay, head->generation, "has a malformed commit") : error;
}

/** Replay the commit at the end. AREG_ENOTFOUND, AREG_EIO: it is missing or damaged. */
static enum areg_error commit_replay(struct wal_replay *replay, uint64_t last_number)
{
    struct wal_head head;
    enum areg_error error = head_read(replay, replay->end.generation, replay->end.offset, &head);
    if (error)
        return error;
    if (head.number != replay->end.number ||
        replay->end.offset + wal_commit_bytes(head.body_bytes) > replay->file_bytes[head.generation % 2])
        return AREG_ENOTFOUND;
    uint8_t *const body = malloc((size_t)head.body_bytes + 1);
    if (!body)
        return AREG_ENOMEM;
    error =
        replay->read(replay->files, head.generation % 2, replay->end.offset + WAL_HEAD_BYTES, body, head.body_bytes);
    if (error == AREG_OK)
        error = body_apply(replay, &head, body, last_number);
    free(body);
    if (error)
        return error;
    replay->end.number = head.number + 1;
    replay->end.offset += wal_commit_bytes(head.body_bytes);
    return AREG_OK;
}

/*
 * A commit is written only after the one before it is durable. So only the commit with `last_number`, the largest of
 * any head, can be torn, and it was not acknowledged then. All earlier ones must be there.
 */
static enum areg_error generation_replay(struct wal_replay *replay, uint64_t generation, uint64_t last_number)
{
    struct wal_head opening;
    enum areg_error error = opening_read(replay, generation, &opening);
    if (error)
        return error;
    replay->end.generation = generation;
    replay->end.number = opening.number + 1;
    replay->end.offset = WAL_OPENING_BYTES;
    while (error == AREG_OK)
        error = commit_replay(replay, last_number);
    if (!is_absent(error))
        return error;
    return replay->end.number < last_number ? wal_refuse(replay, generation, "has a damaged commit") : AREG_OK;
}

enum areg_error wal_replay_run(struct wal_replay *replay)
{
    const uint64_t next = replay->generation + 1;
    uint64_t last_number;
    if (replay->file_bytes[next % 2] == 0)
        return wal_refuse(replay, next, "is empty");
    enum areg_error error = last_number_find(replay, next, &last_number);
    if (error == AREG_OK && last_number == 0 && !replay->has_next) {
        error = last_number_find(replay, replay->generation, &last_number);
        return error ? error : generation_replay(replay, replay->generation, last_number);
    }
    struct wal_head first;
    if (error == AREG_OK)
        error = opening_read(replay, next, &first);
    if (error == AREG_OK)
        error = generation_replay(replay, replay->generation, first.number);
    if (error == AREG_OK && replay->rotate)
        error = replay->rotate(replay->arg);
    return error ? error : generation_replay(replay, next, last_number);
}
