#include "client/call/object/stored.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/plant.h"

#include <stdlib.h>

enum { ID_BYTES = sizeof(struct areg_id), ITEM_BYTES = ID_BYTES + 14, NAME_FORMAT = 1 };
enum { MARK_DATA = 'd', MARK_RECORD = 'r' };
[[gnu::nonstring]] static const char body_magic[8] = "aregobj\1";

/* ---------------------------------------------------------------- keys */

/* Big-endian, so that keys sort by it. */
static void put_sorted(struct bytes_writer *writer, uint64_t number, unsigned bytes)
{
    while (bytes-- > 0)
        bytes_put_u8(writer, (uint8_t)(number >> (8 * bytes)));
}

static uint64_t get_sorted(struct bytes_reader *reader, unsigned bytes)
{
    uint64_t number = 0;
    while (bytes-- > 0)
        number = number << 8 | bytes_get_u8(reader);
    return number;
}

struct slice object_key(struct object_place place, struct object_key *room)
{
    const enum object_level level = place.level;
    struct bytes_writer writer = bytes_writer_on(room->at, sizeof room->at);
    const uint8_t first = level >= OBJECT_PIECES ? OBJECT_KEY_PIECE : OBJECT_KEY_UPLOAD;
    bytes_put_u8(&writer, level == OBJECT_NAME ? OBJECT_KEY_NAME : first);
    bytes_put_raw(&writer, place.name.at, place.name.bytes);
    if (level != OBJECT_NAME)
        bytes_put_u8(&writer, 0);
    if (level == OBJECT_UPLOAD || level >= OBJECT_PARTS)
        bytes_put_raw(&writer, place.id.bytes, ID_BYTES);
    if (level >= OBJECT_PARTS)
        bytes_put_u8(&writer, level == OBJECT_PIECE ? MARK_DATA : MARK_RECORD);
    if (level >= OBJECT_PART) {
        put_sorted(&writer, place.part, 2);
        put_sorted(&writer, place.attempt, 8);
    }
    if (level == OBJECT_PIECE)
        put_sorted(&writer, place.index, 4);
    CHECK(!writer.failed);
    return slice_borrow(room->at, writer.used_bytes);
}

bool object_key_parse(struct slice key, struct object_place *place)
{
    const uint8_t *end = key.bytes > 1 ? memchr(key.at + 1, 0, key.bytes - 1) : NULL;
    struct bytes_reader reader = bytes_reader_on(key.at, key.bytes);
    const uint8_t first = bytes_get_u8(&reader);
    *place = (struct object_place){0};
    place->name = bytes_get_slice(&reader, end ? (size_t)(end - key.at - 1) : reader.left_bytes);
    if (place->name.bytes == 0 || place->name.bytes > AREG_NAME_BYTES_MAX)
        return false;
    if (first == OBJECT_KEY_NAME)
        return !end;
    bytes_get_u8(&reader);
    bytes_get_raw(&reader, place->id.bytes, ID_BYTES);
    place->level = OBJECT_UPLOAD;
    if (first != OBJECT_KEY_PIECE)
        return first == OBJECT_KEY_UPLOAD && bytes_reader_is_done(&reader);
    const uint8_t mark = bytes_get_u8(&reader);
    place->level = mark == MARK_DATA ? OBJECT_PIECE : OBJECT_PART;
    place->part = (uint32_t)get_sorted(&reader, 2);
    place->attempt = get_sorted(&reader, 8);
    place->index = mark == MARK_DATA ? (uint32_t)get_sorted(&reader, 4) : 0;
    return (mark == MARK_DATA || mark == MARK_RECORD) && bytes_reader_is_done(&reader);
}

/* ---------------------------------------------------------------- manifests */

/* Without memory, the writer fails at its first byte. */
static struct slice make_room(size_t bytes, struct bytes_writer *writer)
{
    struct buffer *buffer = buffer_create(bytes);
    *writer = bytes_writer_on(buffer ? buffer_at(buffer) : NULL, buffer ? bytes : 0);
    return buffer ? slice_of(buffer, 0, bytes) : (struct slice){0};
}

static void put_long(struct bytes_writer *writer, struct slice bytes)
{
    bytes_put_u32(writer, (uint32_t)bytes.bytes);
    bytes_put_raw(writer, bytes.at, bytes.bytes);
}

static struct slice get_long(struct bytes_reader *reader)
{
    return bytes_get_slice(reader, bytes_get_u32(reader));
}

uint32_t table_piece_bytes(struct slice table)
{
    struct bytes_reader reader = bytes_reader_on(table.at, table.bytes);
    return bytes_get_u32(&reader);
}

struct areg_part table_row(struct slice table, size_t index)
{
    struct bytes_reader reader =
        bytes_reader_on(table.at + TABLE_HEAD_BYTES + index * TABLE_ROW_BYTES, TABLE_ROW_BYTES);
    struct areg_part part = {.number = bytes_get_u16(&reader)};
    part.attempt = bytes_get_u64(&reader);
    part.bytes = bytes_get_u64(&reader);
    return part;
}

struct slice table_encode(uint32_t piece_bytes, const struct areg_part *parts, size_t part_count)
{
    struct bytes_writer writer;
    const struct slice table = make_room(TABLE_HEAD_BYTES + part_count * TABLE_ROW_BYTES, &writer);
    bytes_put_u32(&writer, piece_bytes);
    for (size_t i = 0; i < part_count; i++) {
        bytes_put_u16(&writer, (uint16_t)parts[i].number);
        bytes_put_u64(&writer, parts[i].attempt);
        bytes_put_u64(&writer, parts[i].bytes);
    }
    return table;
}

bool table_walk(struct slice table, struct piece_walk *walk)
{
    for (walk->index += walk->count > 0; walk->row < table_row_count(table); walk->row++, walk->index = 0) {
        const uint64_t offset = (uint64_t)walk->index * table_piece_bytes(table);
        walk->part = table_row(table, walk->row);
        if (offset < walk->part.bytes) {
            walk->bytes = (uint32_t)u64_min(table_piece_bytes(table), walk->part.bytes - offset);
            walk->count++;
            return true;
        }
    }
    return false;
}

/* Whether the numbers ascend, the sizes add up to `bytes`, and each piece has an index. */
static bool table_is_valid(struct slice table, uint64_t bytes)
{
    const uint32_t piece_bytes = table_piece_bytes(table);
    if (piece_bytes == 0 || piece_bytes > AREG_VALUE_BYTES_MAX - AREG_ENCRYPTION_BYTES ||
        (table.bytes - TABLE_HEAD_BYTES) % TABLE_ROW_BYTES != 0 || bytes / piece_bytes >= UINT32_MAX)
        return false;
    for (size_t i = 0; i < table_row_count(table); i++) {
        const struct areg_part row = table_row(table, i);
        if (row.bytes > bytes || (i > 0 && row.number <= table_row(table, i - 1).number))
            return false;
        bytes -= row.bytes;
    }
    return bytes == 0;
}

struct slice object_body_encode(const struct object_body *body)
{
    struct bytes_writer writer;
    const struct slice encoded = make_room(sizeof body_magic + ID_BYTES + 8 + 4 + body->table.bytes + 4 +
                                               body->metadata.bytes + body->data.bytes,
                                           &writer);
    bytes_put_raw(&writer, body_magic, sizeof body_magic);
    bytes_put_raw(&writer, body->seal_id.bytes, ID_BYTES);
    bytes_put_u64(&writer, body->bytes);
    put_long(&writer, body->table);
    put_long(&writer, body->metadata);
    bytes_put_raw(&writer, body->data.at, body->data.bytes);
    return encoded;
}

bool object_body_decode(struct slice encoded, struct object_body *body)
{
    struct bytes_reader reader = bytes_reader_on(encoded.at, encoded.bytes);
    const struct slice magic = bytes_get_slice(&reader, sizeof body_magic);
    bytes_get_raw(&reader, body->seal_id.bytes, ID_BYTES);
    body->bytes = bytes_get_u64(&reader);
    body->table = get_long(&reader);
    body->metadata = get_long(&reader);
    body->data = bytes_get_slice(&reader, reader.left_bytes);
    if (reader.failed || !slice_equal(magic, slice_borrow(body_magic, sizeof body_magic)) ||
        body->bytes > AREG_OBJECT_BYTES_MAX || body->metadata.bytes > AREG_METADATA_BYTES_MAX)
        return false;
    return body->table.bytes ? body->data.bytes == 0 && table_is_valid(body->table, body->bytes)
                             : body->data.bytes == body->bytes;
}

/* ---------------------------------------------------------------- names */

static bool get_item(struct bytes_reader *reader, struct name_item *item)
{
    bytes_get_raw(reader, item->id.bytes, ID_BYTES);
    const uint8_t state = bytes_get_u8(reader);
    item->state = state <= ITEM_LEFTOVER ? (enum item_state)state : ITEM_OPEN;
    item->is_in_parts = bytes_get_u8(reader) != 0;
    item->left_ms = bytes_get_u32(reader);
    item->bytes = bytes_get_u64(reader);
    return state <= ITEM_LEFTOVER && item->bytes <= AREG_OBJECT_BYTES_MAX;
}

static bool get_manifest(struct bytes_reader *reader, struct manifest *manifest)
{
    bytes_get_raw(reader, manifest->id.bytes, ID_BYTES);
    manifest->bytes = bytes_get_u64(reader);
    manifest->time_ms = bytes_get_u64(reader);
    manifest->label = get_long(reader);
    manifest->table = get_long(reader);
    manifest->body = bytes_get_slice(reader, reader->left_bytes);
    return manifest->bytes <= AREG_OBJECT_BYTES_MAX && manifest->label.bytes <= SUMMARY_LABEL_BYTES_MAX &&
           (manifest->table.bytes == 0 || table_is_valid(manifest->table, manifest->bytes));
}

enum areg_error name_decode(struct slice encoded, struct object_name *name)
{
    struct bytes_reader reader = bytes_reader_on(encoded.at, encoded.bytes);
    *name = (struct object_name){0};
    if (bytes_get_u8(&reader) > NAME_FORMAT)
        return AREG_EVERSION;
    name->timer_ms = bytes_get_u32(&reader);
    name->claim_ms = bytes_get_u32(&reader);
    const unsigned item_count = bytes_get_u16(&reader);
    if (item_count > NAME_OPEN_COUNT_MAX + NAME_ENDED_COUNT_MAX)
        return AREG_ECORRUPT;
    name->items = calloc(item_count + 2, sizeof *name->items);
    if (!name->items)
        return AREG_ENOMEM;
    while (name->item_count < item_count)
        if (!get_item(&reader, &name->items[name->item_count++]))
            return AREG_ECORRUPT;
    name->has_manifest = !reader.failed && reader.left_bytes > 0;
    if (name->has_manifest && !get_manifest(&reader, &name->manifest))
        return AREG_ECORRUPT;
    name->has_pieces = name->manifest.table.bytes > 0;
    return reader.failed && encoded.bytes > 0 ? AREG_ECORRUPT : AREG_OK;
}

void name_fini(struct object_name *name)
{
    free(name->items);
    *name = (struct object_name){0};
}

struct slice name_encode(struct object_name *name)
{
    const struct manifest *manifest = &name->manifest;
    const size_t manifest_bytes =
        ID_BYTES + 8 + 8 + 4 + manifest->label.bytes + 4 + manifest->table.bytes + manifest->body.bytes;
    uint64_t first_ms = UINT32_MAX;
    for (unsigned i = 0; i < name->item_count; i++)
        first_ms = u64_min(first_ms, name->items[i].left_ms);
    name->timer_ms = name->item_count > 0 ? (uint32_t)u64_max(u64_max(first_ms, name->claim_ms), 1) : 0;
    struct bytes_writer writer;
    const struct slice encoded =
        make_room(11 + (size_t)name->item_count * ITEM_BYTES + (name->has_manifest ? manifest_bytes : 0), &writer);
    bytes_put_u8(&writer, NAME_FORMAT);
    bytes_put_u32(&writer, name->timer_ms);
    bytes_put_u32(&writer, name->item_count > 0 ? name->claim_ms : 0);
    bytes_put_u16(&writer, (uint16_t)name->item_count);
    for (const struct name_item *item = name->items; item < name->items + name->item_count; item++) {
        bytes_put_raw(&writer, item->id.bytes, ID_BYTES);
        bytes_put_u8(&writer, (uint8_t)item->state);
        bytes_put_u8(&writer, item->is_in_parts);
        bytes_put_u32(&writer, item->left_ms);
        bytes_put_u64(&writer, item->bytes);
    }
    if (name->has_manifest) {
        bytes_put_raw(&writer, manifest->id.bytes, ID_BYTES);
        bytes_put_u64(&writer, manifest->bytes);
        bytes_put_u64(&writer, manifest->time_ms);
        put_long(&writer, manifest->label);
        put_long(&writer, manifest->table);
        bytes_put_raw(&writer, manifest->body.at, manifest->body.bytes);
    }
    return encoded;
}

struct summary name_summary(const struct object_name *name)
{
    const struct manifest manifest = name->has_manifest ? name->manifest : (struct manifest){0};
    struct summary summary = {.is_visible = name->has_manifest,
                              .has_pieces = manifest.table.bytes > 0,
                              .id = manifest.id,
                              .bytes = manifest.bytes,
                              .time_ms = manifest.time_ms,
                              .label = manifest.label,
                              .has_items = name->item_count > 0};
    for (unsigned i = 0; i < name->item_count; i++) {
        summary.open_count += name->items[i].state == ITEM_OPEN;
        summary.garbage_bytes += name->items[i].state == ITEM_OPEN ? 0 : name->items[i].bytes;
    }
    return summary;
}

void name_age(struct object_name *name, uint32_t elapsed_ms)
{
    name->claim_ms -= (uint32_t)u64_min(name->claim_ms, elapsed_ms);
    for (unsigned i = 0; i < name->item_count; i++)
        name->items[i].left_ms -= (uint32_t)u64_min(name->items[i].left_ms, elapsed_ms);
}

struct name_item *name_find(const struct object_name *name, struct areg_id id)
{
    for (unsigned i = 0; i < name->item_count; i++)
        if (object_id_equal(name->items[i].id, id))
            return &name->items[i];
    return NULL;
}

bool name_is_current(const struct object_name *name, struct areg_id id)
{
    return name->has_manifest && object_id_equal(name->manifest.id, id);
}

void name_drop(struct object_name *name, struct name_item *item)
{
    memmove(item, item + 1, (size_t)(name->items + --name->item_count - item) * sizeof *item);
}

void name_put(struct object_name *name, struct name_item item)
{
    struct name_item *former = name_find(name, item.id);
    if (former)
        name_drop(name, former);
    name->items[name->item_count++] = item;
    if (name->item_count - name_summary(name).open_count <= NAME_ENDED_COUNT_MAX)
        return;
    struct name_item *oldest = name->items;
    while (oldest->state == ITEM_OPEN)
        oldest++;
    name_drop(name, oldest);
    /* Otherwise no item might ever be due, and the collector would not find the pieces of the dropped ones. */
    for (unsigned count = 0; count < NAME_ENDED_COUNT_MAX / 10; oldest++) {
        oldest->left_ms = oldest->state == ITEM_OPEN ? oldest->left_ms : 0;
        count += oldest->state != ITEM_OPEN;
    }
}

static bool table_has(struct slice table, const struct object_place *place)
{
    size_t low = 0;
    for (size_t high = table_row_count(table); low < high;) {
        const size_t middle = (low + high) / 2;
        const struct areg_part row = table_row(table, middle);
        if (row.number == place->part)
            return row.attempt == place->attempt;
        low = row.number < place->part ? middle + 1 : low;
        high = row.number < place->part ? high : middle;
    }
    return false;
}

bool name_protects(const struct object_name *name, const struct object_place *place)
{
    const struct name_item *item = name_find(name, place->id);
    if (item && item->state == ITEM_OPEN)
        return !PLANTED(PLANT_COLLECT_OPEN_UPLOAD);
    if (place->level != OBJECT_PIECE)
        return false;
    if (name_is_current(name, place->id))
        return table_has(name->manifest.table, place);
    return item && item->state == ITEM_REPLACED && item->left_ms > 0;
}
