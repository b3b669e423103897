#include "client/backup/format.h"

#include "codec/checksum.h"
#include "core/base/check.h"
#include "core/cluster/config.h"
#include "core/register/lineage.h"
#include "net/wire/field.h"

#include <string.h>

/* Far above the tags that writes reach, and low enough for an import to write above it. */
#define EXPORT_Z_MAX (TAG_Z_MAX / 4)

enum { MSGPACK_BIN32 = 0xc6, MSGPACK_UINT32 = 0xce, MSGPACK_UINT64 = 0xcf, HEAD_CHECKED_BYTES = 29 };

static const char *const kind_names[] = {
    [EXPORT_HEADER] = "areg-export", [EXPORT_PUT] = "put",   [EXPORT_DEL] = "del", [EXPORT_SAME] = "same",
    [EXPORT_LOST] = "lost",          [EXPORT_POOL] = "pool", [EXPORT_END] = "end", [EXPORT_PIECE] = "piece",
};

/* ---------------------------------------------------------------- heads */

/* Numbers of a fixed width, where msgpack-c would choose the shortest. */
static void put_fixed(struct bytes_writer *writer, uint8_t type, uint64_t number)
{
    bytes_put_u8(writer, type);
    for (unsigned i = type == MSGPACK_UINT64 ? 8 : 4; i-- > 0;)
        bytes_put_u8(writer, (uint8_t)(number >> 8 * i));
}

static uint64_t get_fixed(struct bytes_reader *reader, uint8_t type)
{
    uint64_t number = 0;
    const bool has_type = bytes_get_u8(reader) == type;
    reader->failed |= !has_type;
    for (unsigned i = type == MSGPACK_UINT64 ? 8 : 4; i-- > 0;)
        number = number << 8 | bytes_get_u8(reader);
    return number;
}

void export_head_put(uint8_t to[EXPORT_HEAD_BYTES], const struct export_head *head)
{
    struct bytes_writer writer = bytes_writer_on(to, EXPORT_HEAD_BYTES);
    bytes_put_u8(&writer, EXPORT_HEAD_FIRST_BYTE);
    put_fixed(&writer, MSGPACK_UINT64, head->id);
    put_fixed(&writer, MSGPACK_UINT64, head->offset);
    put_fixed(&writer, MSGPACK_UINT32, head->record_bytes);
    put_fixed(&writer, MSGPACK_UINT32, head->record_checksum);
    put_fixed(&writer, MSGPACK_UINT32, checksum_crc32(0, slice_borrow(to, HEAD_CHECKED_BYTES)));
    CHECK(!writer.failed);
}

bool export_head_get(const uint8_t from[EXPORT_HEAD_BYTES], struct export_head *head)
{
    if (from[0] != EXPORT_HEAD_FIRST_BYTE)
        return false;
    struct bytes_reader reader = bytes_reader_on(from + 1, EXPORT_HEAD_BYTES - 1);
    head->id = get_fixed(&reader, MSGPACK_UINT64);
    head->offset = get_fixed(&reader, MSGPACK_UINT64);
    head->record_bytes = (uint32_t)get_fixed(&reader, MSGPACK_UINT32);
    head->record_checksum = (uint32_t)get_fixed(&reader, MSGPACK_UINT32);
    const uint64_t checksum = get_fixed(&reader, MSGPACK_UINT32);
    return !reader.failed && checksum == checksum_crc32(0, slice_borrow(from, HEAD_CHECKED_BYTES)) && head->id != 0 &&
           head->offset <= INT64_MAX && head->record_bytes <= EXPORT_RECORD_BYTES_MAX;
}

/* ---------------------------------------------------------------- records */

static bool has_tail(const struct export_record *record)
{
    return record->kind >= EXPORT_PUT && record->kind <= EXPORT_LOST && record->pool.name[0];
}

static bool has_value(const struct export_record *record)
{
    return record->kind == EXPORT_PUT || record->kind == EXPORT_PIECE;
}

/* The TTL of a PUT, or the size of a SAME. */
static bool has_last_number(const struct export_record *record)
{
    return record->ttl_ms > 0 || record->size.is_known;
}

static unsigned field_count_of(const struct export_record *record)
{
    if (record->kind == EXPORT_HEADER)
        return 12;
    if (has_last_number(record))
        return 8;
    return record->kind == EXPORT_END || record->kind == EXPORT_POOL ? 5 : has_tail(record) ? 7 : 6;
}

void export_record_put(struct bytes_writer *writer, const struct export_record *record)
{
    char code[CODE_TEXT_BYTES];
    field_put_array(writer, field_count_of(record));
    field_put_text(writer, kind_names[record->kind]);
    if (record->kind == EXPORT_HEADER) {
        field_put_number(writer, record->header.version);
        field_put_bin(writer, record->key);
        field_put_number(writer, record->header.since_id);
        field_put_number(writer, record->header.begin_ms);
        if (record->header.pool[0])
            field_put_text(writer, record->header.pool);
        else
            field_put_nil(writer);
        field_put_number(writer, record->header.floor_z);
        field_put_number(writer, record->header.full_id);
        field_put_number(writer, record->header.full_id ? record->header.depth : 0);
        field_put_number(writer, record->header.flags);
        put_fixed(writer, MSGPACK_BIN32, record->value.bytes);
    } else if (record->kind == EXPORT_END) {
        field_put_number(writer, record->end.missing_shard_count);
        field_put_number(writer, record->end.missing_instant_count);
        field_put_number(writer, record->end.flags);
        field_put_text(writer, record->end.missing_pools);
    } else if (record->kind == EXPORT_POOL) {
        field_put_text(writer, record->pool.name);
        field_put_text(writer, code_print(record->pool.code, code));
        field_put_number(writer, record->pool.shard_count);
        field_put_number(writer, (record->pool.kind >= POOL_DECIDED ? EXPORT_DECIDED : 0) |
                                     (record->pool.kind >= POOL_TRANSACTIONAL ? EXPORT_TRANSACTIONAL : 0) |
                                     (record->pool.kind == POOL_OBJECTS ? EXPORT_OBJECTS : 0) |
                                     (record->pool.is_incremental ? EXPORT_INCREMENTAL : 0) |
                                     (record->pool.is_deleted ? EXPORT_POOL_DELETED : 0));
    } else {
        field_put_bin(writer, record->key);
        field_put_tag(writer, record->tag);
        field_put_number(writer, record->flags);
        if (record->base.is_known)
            field_put_number(writer, record->base.checksum);
        else
            field_put_nil(writer);
        if (has_value(record))
            put_fixed(writer, MSGPACK_BIN32, record->value.bytes);
        else
            field_put_nil(writer);
    }
}

static void put_origin(struct bytes_writer *writer, const struct export_origin *origin)
{
    unsigned count = 0;
    while (count < EXPORT_INCARNATION_COUNT_MAX && origin->incarnations[count])
        count++;
    field_put_array(writer, 4);
    field_put_text(writer, origin->name);
    field_put_number(writer, origin->id);
    field_put_array(writer, count);
    for (unsigned i = 0; i < count; i++)
        field_put_number(writer, origin->incarnations[i]);
    field_put_number(writer, origin->restored_id);
}

void export_record_put_tail(struct bytes_writer *writer, const struct export_record *record)
{
    if (record->kind == EXPORT_HEADER)
        put_origin(writer, &record->header.origin);
    else if (has_tail(record))
        field_put_text(writer, record->pool.name);
    else if (has_last_number(record))
        field_put_nil(writer);
    if (has_last_number(record))
        field_put_number(writer, record->size.is_known ? record->size.bytes : record->ttl_ms);
}

void export_report_origin(struct areg_backup_report *report, const struct export_origin *origin)
{
    static_assert(sizeof report->incarnations == sizeof origin->incarnations, "a report has all of them");
    memcpy(report->cluster, origin->name, sizeof origin->name);
    memcpy(report->incarnations, origin->incarnations, sizeof origin->incarnations);
    report->cluster_id = origin->id;
    report->restored_id = origin->restored_id;
}

uint64_t export_report_flags(const struct export_record *header)
{
    return (header->header.flags & EXPORT_CONSISTENT ? AREG_EXPORT_CONSISTENT : 0) |
           (header->value.bytes > 0 ? AREG_EXPORT_HAS_SETUP : 0);
}

static const char malformed[] = "malformed";

/* `text` must be zeroed. */
static void get_string(struct field_reader *reader, char *text, size_t room_bytes)
{
    const struct slice found = field_get_text(reader, room_bytes - 1, malformed);
    if (found.bytes > 0)
        memcpy(text, found.at, found.bytes);
}

static void get_pool_name(struct field_reader *reader, char name[POOL_NAME_BYTES_MAX + 1])
{
    get_string(reader, name, POOL_NAME_BYTES_MAX + 1);
    if (!name_is_valid(name, POOL_NAME_BYTES_MAX))
        field_fail(reader, malformed);
}

static void get_pool(struct field_reader *reader, struct export_pool *pool)
{
    char code[CODE_TEXT_BYTES] = "";
    get_pool_name(reader, pool->name);
    get_string(reader, code, sizeof code);
    if (code_parse(code, &pool->code) != AREG_OK)
        field_fail(reader, malformed);
    pool->shard_count = (uint16_t)field_get_number(reader, UINT16_MAX, malformed);
    const uint64_t flags = field_get_number(reader, UINT32_MAX, malformed);
    pool->kind = flags & EXPORT_OBJECTS         ? POOL_OBJECTS
                 : flags & EXPORT_TRANSACTIONAL ? POOL_TRANSACTIONAL
                 : flags & EXPORT_DECIDED       ? POOL_DECIDED
                                                : POOL_PLAIN;
    pool->is_incremental = flags & EXPORT_INCREMENTAL;
    pool->is_deleted = flags & EXPORT_POOL_DELETED;
}

static void get_origin(struct field_reader *reader, struct export_origin *origin)
{
    field_open_array(reader, malformed);
    get_string(reader, origin->name, sizeof origin->name);
    origin->id = field_get_number(reader, UINT64_MAX, malformed);
    field_open_array(reader, malformed);
    for (unsigned i = 0; i < EXPORT_INCARNATION_COUNT_MAX && field_has_more(reader); i++)
        origin->incarnations[i] = field_get_number(reader, UINT64_MAX, malformed);
    field_close_array(reader);
    origin->restored_id = field_get_number(reader, UINT64_MAX, malformed);
    field_close_array(reader);
}

static void get_end(struct field_reader *reader, struct export_end *end)
{
    if (field_has_more(reader))
        end->missing_shard_count = field_get_number(reader, UINT64_MAX, malformed);
    if (field_has_more(reader))
        end->missing_instant_count = field_get_number(reader, UINT64_MAX, malformed);
    if (field_has_more(reader))
        end->flags = field_get_number(reader, UINT64_MAX, malformed);
    if (field_has_more(reader))
        get_string(reader, end->missing_pools, sizeof end->missing_pools);
}

/* The version comes first, because a later one may define other fields. */
static void get_header(struct field_reader *reader, struct export_record *record)
{
    record->header.version = field_get_number(reader, UINT64_MAX, malformed);
    if (record->header.version != EXPORT_VERSION)
        return;
    record->key = field_get_bin(reader, 0, AREG_KEY_BYTES_MAX, malformed);
    record->header.since_id = field_get_number(reader, UINT64_MAX, malformed);
    record->header.begin_ms = field_get_number(reader, UINT64_MAX, malformed);
    if (field_has_more(reader) && !field_take_nil(reader))
        get_pool_name(reader, record->header.pool);
    if (field_has_more(reader))
        record->header.floor_z = field_get_number(reader, EXPORT_Z_MAX - 1, malformed);
    if (field_has_more(reader))
        record->header.full_id = field_get_number(reader, UINT64_MAX, malformed);
    if (field_has_more(reader))
        record->header.depth = field_get_number(reader, UINT64_MAX, malformed);
    if (field_has_more(reader))
        record->header.flags = field_get_number(reader, UINT64_MAX, malformed);
    if (field_has_more(reader))
        record->value = field_get_bin(reader, 0, AREG_VALUE_BYTES_MAX, malformed);
    if (field_has_more(reader))
        get_origin(reader, &record->header.origin);
}

static void get_register(struct field_reader *reader, struct export_record *record)
{
    record->key = field_get_bin(reader, 1, AREG_KEY_BYTES_MAX, malformed);
    record->tag = field_get_tag(reader, malformed);
    if (record->tag.z >= EXPORT_Z_MAX)
        field_fail(reader, malformed);
    record->flags = (uint32_t)field_get_number(reader, UINT32_MAX, malformed);
    record->base.is_known = !field_take_nil(reader);
    if (record->base.is_known)
        record->base.checksum = (uint32_t)field_get_number(reader, UINT32_MAX, malformed);
    if (has_value(record))
        record->value = field_get_bin(reader, 0, AREG_VALUE_BYTES_MAX, malformed);
    else
        field_get_nil(reader, malformed);
    if (field_has_more(reader) && !field_take_nil(reader))
        get_pool_name(reader, record->pool.name);
    if (record->kind == EXPORT_PUT && field_has_more(reader) && !field_take_nil(reader))
        record->ttl_ms = field_get_number(reader, TTL_MS_MAX, malformed);
    if (record->kind == EXPORT_SAME && field_has_more(reader) && !field_take_nil(reader))
        record->size = (struct export_size){true, field_get_number(reader, UINT64_MAX, malformed)};
}

bool export_record_get(struct slice bytes, struct export_record *record)
{
    struct field_reader reader = field_reader_on(bytes);
    field_open_array(&reader, malformed);
    const struct slice name = field_get_text(&reader, EXPORT_FIELDS_BYTES_MAX, malformed);
    unsigned kind = EXPORT_HEADER;
    while (kind <= EXPORT_END && !slice_equal(name, slice_borrow(kind_names[kind], strlen(kind_names[kind]))))
        kind++;
    if (kind > EXPORT_END)
        return false;
    *record = (struct export_record){.kind = kind};
    if (kind == EXPORT_HEADER)
        get_header(&reader, record);
    else if (kind == EXPORT_POOL)
        get_pool(&reader, &record->pool);
    else if (kind != EXPORT_END)
        get_register(&reader, record);
    else
        get_end(&reader, &record->end);
    field_close_array(&reader);
    record->key.owner = record->value.owner = bytes.owner;
    return !reader.why && reader.at == reader.end;
}
