#include "server/store/wal_format.h"

#include "codec/checksum.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "server/store/record.h"

#include <string.h>

enum { CHANGE_FIXED_BYTES = 1 + 2 + 4, FLAG_DELETION = 0x80 };

uint64_t wal_commit_bytes(uint64_t body_bytes)
{
    if (body_bytes == 0)
        return WAL_OPENING_BYTES;
    return (WAL_HEAD_BYTES + body_bytes + WAL_BLOCK_BYTES - 1) / WAL_BLOCK_BYTES * WAL_BLOCK_BYTES;
}

/* ---------------------------------------------------------------- changes */

static unsigned copy_count(const struct change *change)
{
    return change->table == TABLE_HOST && !change->is_deletion ? 2 : 1;
}

size_t wal_change_bytes(const struct change *change)
{
    return copy_count(change) * (CHANGE_FIXED_BYTES + change->key.bytes + change->value.bytes);
}

void wal_change_encode(const struct change *change, uint8_t *to)
{
    struct bytes_writer writer = bytes_writer_on(to, wal_change_bytes(change));
    for (unsigned i = 0; i < copy_count(change); i++) {
        bytes_put_u8(&writer, (uint8_t)(change->table | (change->is_deletion ? FLAG_DELETION : 0)));
        bytes_put_u32(&writer, (uint32_t)change->value.bytes);
        bytes_put_text(&writer, change->key.at, change->key.bytes);
        bytes_put_raw(&writer, change->value.at, change->value.bytes);
    }
    CHECK(!writer.failed);
}

static bool copy_decode(struct bytes_reader *body, struct change *change)
{
    *change = (struct change){0};
    if (body->left_bytes == 0)
        return false;
    const uint8_t kind = bytes_get_u8(body);
    const uint32_t value_bytes = bytes_get_u32(body);
    const unsigned table = kind & ~(unsigned)FLAG_DELETION;
    change->is_deletion = kind & FLAG_DELETION;
    change->key = bytes_get_text(body);
    change->value = bytes_get_slice(body, value_bytes);
    body->failed |= table >= TABLE_COUNT || change->key.bytes == 0 || change->key.bytes > TABLE_KEY_BYTES_MAX ||
                    (change->is_deletion && value_bytes > 0);
    change->table = body->failed ? TABLE_HOST : (enum table)table;
    return !body->failed;
}

bool wal_change_decode(struct bytes_reader *body, struct change *change)
{
    struct change second;
    struct slice unsealed;
    if (!copy_decode(body, change) || copy_count(change) == 1)
        return change->key.bytes > 0 && !body->failed;
    if (!copy_decode(body, &second) || second.table != TABLE_HOST || second.is_deletion)
        body->failed = true;
    else if (record_unseal(change->value, &unsealed) != AREG_OK)
        *change = second;
    return !body->failed;
}

/** False if the body is malformed. */
static bool frames_checksum(struct slice body, uint32_t *checksum)
{
    struct bytes_reader reader = bytes_reader_on(body.at, body.bytes);
    struct change change;
    *checksum = 0;
    for (const uint8_t *frame = reader.at; copy_decode(&reader, &change); frame = reader.at) {
        const uint64_t bytes = CHANGE_FIXED_BYTES + change.key.bytes + u64_min(change.value.bytes, RECORD_SEAL_BYTES);
        *checksum = checksum_crc32(*checksum, slice_borrow(frame, (size_t)bytes));
    }
    return !reader.failed;
}

/* ---------------------------------------------------------------- commits */

void wal_commit_seal(struct wal_head head, uint8_t *commit)
{
    const struct slice body = slice_borrow(commit + WAL_HEAD_BYTES, head.body_bytes);
    CHECK(frames_checksum(body, &head.frames_checksum));
    struct bytes_writer writer = bytes_writer_on(commit + RECORD_SEAL_BYTES, WAL_HEAD_BYTES - RECORD_SEAL_BYTES);
    bytes_put_u64(&writer, head.salt);
    bytes_put_u64(&writer, head.generation);
    bytes_put_u64(&writer, head.number);
    bytes_put_u64(&writer, head.file_bytes);
    bytes_put_u32(&writer, head.body_bytes);
    bytes_put_u32(&writer, checksum_fragment(body));
    bytes_put_u32(&writer, head.frames_checksum);
    CHECK(!writer.failed && writer.used_bytes == writer.room_bytes);
    record_seal(commit, writer.used_bytes);
    const size_t used_bytes = WAL_HEAD_BYTES + body.bytes;
    memset(commit + used_bytes, 0, (size_t)wal_commit_bytes(body.bytes) - used_bytes);
    if (body.bytes == 0)
        memcpy(commit + WAL_BLOCK_BYTES, commit, WAL_HEAD_BYTES);
}

bool wal_head_decode(const uint8_t block[WAL_HEAD_BYTES], struct wal_head *head)
{
    struct slice fields;
    if (record_unseal(slice_borrow(block, WAL_HEAD_BYTES), &fields) != AREG_OK)
        return false;
    struct bytes_reader reader = bytes_reader_on(fields.at, fields.bytes);
    head->salt = bytes_get_u64(&reader);
    head->generation = bytes_get_u64(&reader);
    head->number = bytes_get_u64(&reader);
    head->file_bytes = bytes_get_u64(&reader);
    head->body_bytes = bytes_get_u32(&reader);
    head->body_checksum = bytes_get_u32(&reader);
    head->frames_checksum = bytes_get_u32(&reader);
    return head->body_bytes <= WAL_BODY_BYTES_MAX;
}

enum wal_body wal_body_check(const struct wal_head *head, const uint8_t *body)
{
    const struct slice all = slice_borrow(body, head->body_bytes);
    uint32_t checksum;
    if (!frames_checksum(all, &checksum) || checksum != head->frames_checksum)
        return WAL_BODY_BAD_FRAMES;
    return checksum_fragment(all) == head->body_checksum ? WAL_BODY_INTACT : WAL_BODY_BAD_VALUES;
}
