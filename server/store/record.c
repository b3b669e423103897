#include "server/store/record.h"

#include "codec/checksum.h"
#include "core/base/bytes.h"
#include "core/base/check.h"

#include <string.h>

/* ---------------------------------------------------------------- seal */

void record_seal(uint8_t *record, size_t body_bytes)
{
    struct bytes_writer writer = bytes_writer_on(record, RECORD_SEAL_BYTES);
    bytes_put_u32(&writer, checksum_fragment(slice_borrow(record + RECORD_SEAL_BYTES, body_bytes)));
}

enum areg_error record_unseal(struct slice record, struct slice *body)
{
    struct bytes_reader reader = bytes_reader_on(record.at, record.bytes);
    const uint32_t checksum = bytes_get_u32(&reader);
    *body = bytes_get_slice(&reader, reader.left_bytes);
    return !reader.failed && checksum_fragment(*body) == checksum ? AREG_OK : AREG_ECORRUPT;
}

/* ---------------------------------------------------------------- the layout of a register */

/*
 *   seal  shape  [key]  [entry count]  entry...  [trimmed]  [confirmed]  [promised]  inline fragment...
 *   entry:  shape  tag  [digest  checksum  value bytes  fragment bytes]  [place]  [lineage]  [times]  [handoffs]
 *   times:  [0  due time of the locked value]  due time
 *   handoffs:  positions  positions that are not hollow  (checksum  place or 0 if it is inline)...
 *
 * A shape is one byte of the flags below, and says which fields follow. The key has a length of 16 bits. Digest,
 * checksum and the `w` of a tag are random, and have their full width. All other numbers are varints (LEB128).
 */
enum register_shape {
    HAS_KEY = 1 << 0,
    HAS_ENTRY_COUNT = 1 << 1, /* otherwise there is one entry */
    HAS_TRIMMED = 1 << 2,
    HAS_CONFIRMED = 1 << 3,
    NEWEST_IS_CONFIRMED = 1 << 4,
    HAS_PROMISED = 1 << 5,
    NEWEST_IS_PROMISED = 1 << 6,
    IS_COMPACT = 1 << 7, /* otherwise the byte is an enum fixed_version */
};

/* The low bits are the flags of the entry. */
enum entry_shape {
    ENTRY_FLAG_BITS = 0x07,
    HAS_HANDOFFS = 1 << 3,
    HAS_VALUE = 1 << 4, /* otherwise the four fields are those of an empty value */
    HAS_PLACE = 1 << 5, /* otherwise the fragment is inline */
    HAS_LINEAGE = 1 << 6,
    HAS_DUE = 1 << 7,
};

static_assert((ENTRY_FLAGS_ALL & ~ENTRY_FLAG_BITS) == 0, "an entry's flags fit its shape");

/* checksum_value() of no bytes. */
#define EMPTY_VALUE_DIGEST UINT64_C(0x2d06800538d394c2)

enum { VARINT_BYTES_MAX = 10, VARINT_MORE = 0x80, TAG_BYTES_MAX = VARINT_BYTES_MAX + 8 };

static_assert(REGISTER_FIXED_BYTES_MAX == RECORD_SEAL_BYTES + 1 + 2 + 1 + 3 * TAG_BYTES_MAX, "see the layout");
static_assert(REGISTER_ENTRY_BYTES_MAX == 1 + TAG_BYTES_MAX + 8 + 4 + 2 * 4 + VARINT_BYTES_MAX + 2 * 2, "likewise");
static_assert(ENTRY_COUNT_MAX < 1 << 7 && AREG_VALUE_BYTES_MAX < 1 << 28, "their varints have 1 and 4 bytes");

static struct tag newest_tag(const struct stored_register *of)
{
    return of->entry_count > 0 ? of->entries[of->entry_count - 1].entry.tag : TAG_ZERO;
}

/* ---------------------------------------------------------------- encoding a register */

static size_t key_kept_bytes(struct slice key)
{
    return key.bytes > KEY_SORT_RAW_BYTES_MAX ? key.bytes : 0;
}

size_t register_head_bytes_max(struct slice key, const struct stored_register *of)
{
    size_t bytes = REGISTER_FIXED_BYTES_MAX + key_kept_bytes(key);
    for (uint32_t i = 0; i < of->entry_count; i++)
        bytes += REGISTER_ENTRY_BYTES_MAX + of->entries[i].entry.lineage.bytes +
                 (of->entries[i].due_ms ? REGISTER_DUE_BYTES_MAX : 0) +
                 (of->entries[i].handoffs.bits ? REGISTER_POSITIONS_BYTES_MAX : 0);
    return bytes + (size_t)of->handoff_count * REGISTER_HANDOFF_BYTES_MAX;
}

static void varint_put(struct bytes_writer *writer, uint64_t value)
{
    for (; value >= VARINT_MORE; value >>= 7)
        bytes_put_u8(writer, (uint8_t)(value | VARINT_MORE));
    bytes_put_u8(writer, (uint8_t)value);
}

static void tag_put(struct bytes_writer *writer, struct tag tag)
{
    varint_put(writer, tag.z);
    bytes_put_u64(writer, tag.w);
}

static void string_put(struct bytes_writer *writer, struct slice string)
{
    varint_put(writer, string.bytes);
    bytes_put_raw(writer, string.at, string.bytes);
}

static unsigned entry_shape(const struct stored_entry *of)
{
    const struct entry *const entry = &of->entry;
    const bool is_empty = entry->value_digest == EMPTY_VALUE_DIGEST && entry->fragment_checksum == 0 &&
                          entry->value_bytes == 0 && of->fragment_bytes == 0;
    return entry->flags | (is_empty ? 0 : HAS_VALUE) | (of->place == PLACE_INLINE ? 0 : HAS_PLACE) |
           (entry->lineage.bytes > 0 ? HAS_LINEAGE : 0) | (of->due_ms > 0 ? HAS_DUE : 0) |
           (of->handoffs.bits ? HAS_HANDOFFS : 0);
}

static void entry_put(struct bytes_writer *writer, const struct stored_entry *from)
{
    CHECK(from->place != 0 && from->entry.flags <= ENTRY_FLAG_BITS);
    const unsigned shape = entry_shape(from);
    bytes_put_u8(writer, (uint8_t)shape);
    tag_put(writer, from->entry.tag);
    if (shape & HAS_VALUE) {
        bytes_put_u64(writer, from->entry.value_digest);
        bytes_put_u32(writer, from->entry.fragment_checksum);
        varint_put(writer, from->entry.value_bytes);
        varint_put(writer, from->fragment_bytes);
    }
    if (shape & HAS_PLACE)
        varint_put(writer, from->place);
    if (shape & HAS_LINEAGE)
        string_put(writer, from->entry.lineage);
    if ((shape & HAS_DUE) && from->locked_due_ms > 0) {
        varint_put(writer, 0);
        varint_put(writer, from->locked_due_ms);
    }
    if (shape & HAS_DUE)
        varint_put(writer, from->due_ms);
}

static void handoffs_put(struct bytes_writer *writer, const struct stored_register *of,
                         const struct stored_entry *entry)
{
    struct voters stored = {0};
    for (const struct stored_entry *row = of->handoffs; row < of->handoffs + of->handoff_count; row++)
        if (tag_equal(row->entry.tag, entry->entry.tag))
            stored = voters_union(stored, row->handoffs);
    varint_put(writer, entry->handoffs.bits);
    varint_put(writer, stored.bits);
    for (const struct stored_entry *row = of->handoffs; row < of->handoffs + of->handoff_count; row++) {
        if (!tag_equal(row->entry.tag, entry->entry.tag))
            continue;
        CHECK(row->place != 0);
        bytes_put_u32(writer, row->entry.fragment_checksum);
        varint_put(writer, row->place == PLACE_INLINE ? 0 : row->place);
    }
}

static unsigned register_shape(struct slice key, const struct stored_register *of)
{
    unsigned shape = IS_COMPACT | (key_kept_bytes(key) > 0 ? HAS_KEY : 0) |
                     (of->entry_count == 1 ? 0 : HAS_ENTRY_COUNT) | (tag_is_zero(of->trimmed) ? 0 : HAS_TRIMMED);
    if (!tag_is_zero(of->confirmed))
        shape |= tag_equal(of->confirmed, newest_tag(of)) ? NEWEST_IS_CONFIRMED : HAS_CONFIRMED;
    if (!tag_is_zero(of->promised))
        shape |= tag_equal(of->promised, newest_tag(of)) ? NEWEST_IS_PROMISED : HAS_PROMISED;
    return shape;
}

size_t register_head_encode(struct slice key, const struct stored_register *from, uint8_t *to, size_t room_bytes)
{
    const unsigned shape = register_shape(key, from);
    struct bytes_writer writer = bytes_writer_on(to, room_bytes);
    bytes_put_u32(&writer, 0);
    bytes_put_u8(&writer, (uint8_t)shape);
    if (shape & HAS_KEY)
        bytes_put_text(&writer, key.at, key.bytes);
    if (shape & HAS_ENTRY_COUNT)
        varint_put(&writer, from->entry_count);
    for (uint32_t i = 0; i < from->entry_count; i++) {
        entry_put(&writer, &from->entries[i]);
        if (from->entries[i].handoffs.bits)
            handoffs_put(&writer, from, &from->entries[i]);
    }
    if (shape & HAS_TRIMMED)
        tag_put(&writer, from->trimmed);
    if (shape & HAS_CONFIRMED)
        tag_put(&writer, from->confirmed);
    if (shape & HAS_PROMISED)
        tag_put(&writer, from->promised);
    CHECK(!writer.failed);
    record_seal(to, writer.used_bytes - RECORD_SEAL_BYTES);
    return writer.used_bytes;
}

/* ---------------------------------------------------------------- decoding a register */

/* A start decodes every record. So these are inline, and do not stop at an earlier failure as core/base/bytes.h does.
 */

static inline struct slice slice_get(struct bytes_reader *reader, uint64_t bytes)
{
    if (bytes > reader->left_bytes) {
        reader->failed = true;
        return (struct slice){0};
    }
    const struct slice slice = {.at = reader->at, .bytes = bytes};
    reader->at += bytes;
    reader->left_bytes -= bytes;
    return slice;
}

static inline uint64_t number_get(struct bytes_reader *reader, size_t bytes)
{
    uint64_t value = 0;
    const struct slice field = slice_get(reader, bytes);
    if (field.bytes > 0)
        memcpy(&value, field.at, bytes);
    return __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ ? value : __builtin_bswap64(value);
}

static inline uint64_t varint_get(struct bytes_reader *reader, uint64_t value_max)
{
    uint64_t value = 0;
    uint64_t byte = VARINT_MORE;
    for (unsigned shift = 0; shift < 64 && byte >= VARINT_MORE; shift += 7) {
        byte = number_get(reader, 1);
        value |= (byte % VARINT_MORE) << shift;
    }
    reader->failed |= byte >= VARINT_MORE || value > value_max;
    return value;
}

static inline struct tag tag_get(struct bytes_reader *reader)
{
    const uint64_t z = varint_get(reader, UINT64_MAX);
    return (struct tag){z, number_get(reader, 8)};
}

static void handoffs_get(struct bytes_reader *reader, struct stored_register *of, struct stored_entry *entry)
{
    entry->handoffs.bits = (uint32_t)varint_get(reader, UINT32_MAX);
    struct voters stored = {(uint32_t)varint_get(reader, UINT32_MAX)};
    reader->failed |= entry->handoffs.bits == 0 || voters_minus(stored, entry->handoffs).bits != 0 ||
                      of->handoff_count + voters_count(stored) > HANDOFF_COUNT_MAX;
    while (stored.bits && !reader->failed) {
        const uint32_t checksum = (uint32_t)number_get(reader, 4);
        const uint64_t place = varint_get(reader, PLACE_INLINE - 1);
        of->handoffs[of->handoff_count++] =
            (struct stored_entry){.entry = {.tag = entry->entry.tag, .fragment_checksum = checksum},
                                  .fragment_bytes = entry->fragment_bytes,
                                  .handoffs = voters_only(voters_take_first(&stored)),
                                  .place = place == 0 ? PLACE_INLINE : place};
    }
}

static inline void entry_get(struct bytes_reader *reader, struct stored_register *of, struct stored_entry *to)
{
    const uint64_t shape = number_get(reader, 1);
    const bool has_value = shape & HAS_VALUE;
    const struct slice none = {0};
    to->entry.flags = shape & ENTRY_FLAG_BITS;
    to->entry.tag = tag_get(reader);
    to->entry.value_digest = has_value ? number_get(reader, 8) : EMPTY_VALUE_DIGEST;
    to->entry.fragment_checksum = has_value ? (uint32_t)number_get(reader, 4) : 0;
    to->entry.value_bytes = has_value ? (uint32_t)varint_get(reader, UINT32_MAX) : 0;
    to->fragment_bytes = has_value ? (uint32_t)varint_get(reader, UINT32_MAX) : 0;
    to->place = shape & HAS_PLACE ? varint_get(reader, PLACE_INLINE - 1) : PLACE_INLINE;
    to->entry.lineage = shape & HAS_LINEAGE ? slice_get(reader, varint_get(reader, LINEAGE_BYTES_MAX)) : none;
    to->due_ms = shape & HAS_DUE ? varint_get(reader, UINT64_MAX) : 0;
    to->locked_due_ms = 0;
    if ((shape & HAS_DUE) && to->due_ms == 0) {
        to->locked_due_ms = varint_get(reader, UINT64_MAX);
        to->due_ms = varint_get(reader, UINT64_MAX);
    }
    to->entry.ttl_left_ms = 0;
    to->payload = none;
    to->shared_place = 0;
    to->handoffs.bits = 0;
    if (shape & HAS_HANDOFFS)
        handoffs_get(reader, of, to);
}

static bool compact_head_get(struct bytes_reader *reader, unsigned shape, struct slice *key_kept,
                             struct stored_register *to)
{
    *key_kept = shape & HAS_KEY ? slice_get(reader, number_get(reader, 2)) : (struct slice){0};
    to->entry_count = shape & HAS_ENTRY_COUNT ? (uint32_t)varint_get(reader, ENTRY_COUNT_MAX) : 1;
    if (reader->failed)
        return false;
    for (uint32_t i = 0; i < to->entry_count; i++)
        entry_get(reader, to, &to->entries[i]);
    const struct tag newest = newest_tag(to);
    to->trimmed = shape & HAS_TRIMMED ? tag_get(reader) : TAG_ZERO;
    to->confirmed = shape & HAS_CONFIRMED ? tag_get(reader) : shape & NEWEST_IS_CONFIRMED ? newest : TAG_ZERO;
    to->promised = shape & HAS_PROMISED ? tag_get(reader) : shape & NEWEST_IS_PROMISED ? newest : TAG_ZERO;
    return !reader->failed;
}

/* Releases before 0.2.0 wrote all fields in their full width. Such a record stays until its register changes. */
enum fixed_version { FIXED_PLAIN = 1, FIXED_DECIDED = 2 };

static inline struct tag fixed_tag_get(struct bytes_reader *reader)
{
    const uint64_t z = number_get(reader, 8);
    return (struct tag){z, number_get(reader, 8)};
}

static bool fixed_head_get(struct bytes_reader *reader, unsigned version, struct slice *key_kept,
                           struct stored_register *to)
{
    *key_kept = slice_get(reader, number_get(reader, 2));
    to->trimmed = fixed_tag_get(reader);
    to->confirmed = fixed_tag_get(reader);
    to->entry_count = (uint32_t)number_get(reader, 2);
    if ((version != FIXED_PLAIN && version != FIXED_DECIDED) || to->entry_count > ENTRY_COUNT_MAX)
        return false;
    for (struct stored_entry *stored = to->entries; stored < to->entries + to->entry_count; stored++) {
        stored->entry.tag = fixed_tag_get(reader);
        stored->entry.value_digest = number_get(reader, 8);
        stored->entry.value_bytes = (uint32_t)number_get(reader, 4);
        stored->entry.fragment_checksum = (uint32_t)number_get(reader, 4);
        stored->entry.flags = (uint32_t)number_get(reader, 1);
        stored->fragment_bytes = (uint32_t)number_get(reader, 4);
        stored->place = number_get(reader, 8);
        stored->entry.lineage = stored->payload = (struct slice){0};
        stored->shared_place = stored->due_ms = stored->locked_due_ms = stored->entry.ttl_left_ms = 0;
        stored->handoffs.bits = 0;
    }
    to->promised = version == FIXED_DECIDED ? fixed_tag_get(reader) : TAG_ZERO;
    for (uint32_t i = 0; i < to->entry_count && version == FIXED_DECIDED; i++)
        to->entries[i].entry.lineage = slice_get(reader, number_get(reader, 2));
    return !reader->failed;
}

static bool head_is_possible(struct slice key_kept, const struct stored_register *of)
{
    for (uint32_t i = 0; i < of->entry_count; i++) {
        const struct stored_entry *const stored = &of->entries[i];
        const struct entry *const entry = &stored->entry;
        if (stored->place == 0 || (entry->flags & ~(uint32_t)ENTRY_FLAGS_ALL) != 0 ||
            entry->value_bytes > AREG_VALUE_BYTES_MAX || stored->fragment_bytes > AREG_VALUE_BYTES_MAX ||
            (entry->lineage.bytes > 0 && !lineage_is_valid(entry->lineage, entry->tag)) ||
            (i > 0 && tag_compare(of->entries[i - 1].entry.tag, entry->tag) >= 0))
            return false;
    }
    return key_kept.bytes == 0 || (key_kept.bytes > KEY_SORT_RAW_BYTES_MAX && key_kept.bytes <= AREG_KEY_BYTES_MAX);
}

static bool head_get(struct bytes_reader *reader, struct slice *key_kept, struct stored_register *to)
{
    const unsigned shape = (unsigned)number_get(reader, 1);
    const bool is_read = shape & IS_COMPACT ? compact_head_get(reader, shape, key_kept, to)
                                            : fixed_head_get(reader, shape, key_kept, to);
    return is_read && head_is_possible(*key_kept, to);
}

static inline void payloads_get(struct bytes_reader *reader, struct stored_entry *fragments, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (fragments[i].place == PLACE_INLINE)
            fragments[i].payload = slice_get(reader, fragments[i].fragment_bytes);
    }
}

enum areg_error register_decode(struct slice record, struct slice *key_kept, struct stored_register *to)
{
    struct bytes_reader reader = {.at = record.at, .left_bytes = record.bytes};
    const uint32_t checksum = (uint32_t)number_get(&reader, RECORD_SEAL_BYTES);
    const uint8_t *const body = reader.at;
    to->handoff_count = 0;
    const bool is_head = !reader.failed && head_get(&reader, key_kept, to);
    if (!is_head || checksum_fragment(slice_borrow(body, (size_t)(reader.at - body))) != checksum) {
        to->entry_count = to->handoff_count = 0;
        return AREG_ECORRUPT;
    }
    payloads_get(&reader, to->entries, to->entry_count);
    payloads_get(&reader, to->handoffs, to->handoff_count);
    if (!reader.failed && reader.left_bytes == 0)
        return AREG_OK;
    to->entry_count = to->handoff_count = 0;
    return AREG_ECORRUPT;
}

/* All versions have the key in the same place, so the byte before it may be the damaged one. */
struct slice register_key_kept(struct slice record)
{
    struct bytes_reader reader = bytes_reader_on(record.at, record.bytes);
    bytes_get_u32(&reader);
    bytes_get_u8(&reader);
    return bytes_get_text(&reader);
}

/* ---------------------------------------------------------------- extents */

size_t extents_encode(const struct extent *extents, uint32_t extent_count, uint8_t to[EXTENTS_RECORD_BYTES_MAX])
{
    struct bytes_writer writer = bytes_writer_on(to, EXTENTS_RECORD_BYTES_MAX);
    bytes_put_u32(&writer, 0);
    for (uint32_t i = 0; i < extent_count; i++) {
        bytes_put_u64(&writer, extents[i].block);
        bytes_put_u32(&writer, extents[i].count);
    }
    CHECK(!writer.failed);
    record_seal(to, writer.used_bytes - RECORD_SEAL_BYTES);
    return writer.used_bytes;
}

enum areg_error extents_decode(struct slice record, struct extent extents[EXTENT_COUNT_MAX], uint32_t *extent_count)
{
    struct slice body;
    *extent_count = 0;
    if (record_unseal(record, &body) != AREG_OK)
        return AREG_ECORRUPT;
    struct bytes_reader reader = bytes_reader_on(body.at, body.bytes);
    while (reader.left_bytes > 0 && !reader.failed && *extent_count < EXTENT_COUNT_MAX) {
        struct extent *const extent = &extents[(*extent_count)++];
        extent->block = bytes_get_u64(&reader);
        extent->count = bytes_get_u32(&reader);
    }
    return bytes_reader_is_done(&reader) && *extent_count > 0 ? AREG_OK : AREG_ECORRUPT;
}
