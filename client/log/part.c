#include "client/log/part.h"

#include "client/log/log.h"
#include "core/base/check.h"

#include <stdlib.h>

static const char magic[] = "areglog\1";
enum { MAGIC_BYTES = sizeof magic - 1, ENTRY_BYTES_MIN = 14 };

static_assert((LOG_OVERFILL_FACTOR * LOG_PART_BYTES) / ENTRY_BYTES_MIN + AREG_LOG_BATCH_MAX < LOG_PLACE_END,
              "a place must fit its bits");

static bool get_flag(struct bytes_reader *reader)
{
    const uint8_t flag = bytes_get_u8(reader);
    reader->failed |= flag > 1;
    return flag;
}

/* ---------------------------------------------------------------- entries */

size_t log_entry_bytes(const struct log_entry *entry)
{
    return ENTRY_BYTES_MIN + entry->tag_count * sizeof entry->tags[0] + (entry->is_large ? 0 : entry->data_bytes);
}

void log_entry_put(struct bytes_writer *writer, const struct log_entry *entry)
{
    bytes_put_u64(writer, entry->id);
    bytes_put_u32(writer, entry->data_bytes);
    bytes_put_u8(writer, entry->is_large);
    bytes_put_u8(writer, entry->tag_count);
    for (unsigned i = 0; i < entry->tag_count; i++)
        bytes_put_u64(writer, entry->tags[i]);
    if (!entry->is_large)
        bytes_put_raw(writer, entry->data, entry->data_bytes);
}

static struct log_entry get_entry(struct bytes_reader *reader)
{
    struct log_entry entry = {0};
    entry.id = bytes_get_u64(reader);
    entry.data_bytes = bytes_get_u32(reader);
    entry.is_large = get_flag(reader);
    entry.tag_count = bytes_get_u8(reader);
    reader->failed |= entry.tag_count > AREG_LOG_TAGS_MAX || (entry.is_large && entry.data_bytes == 0);
    for (unsigned i = 0; i < entry.tag_count && !reader->failed; i++)
        entry.tags[i] = bytes_get_u64(reader);
    if (!entry.is_large)
        entry.data = bytes_get_slice(reader, entry.data_bytes).at;
    return entry;
}

bool log_entry_matches(const struct log_entry *entry, uint64_t tag)
{
    for (unsigned i = 0; i < entry->tag_count; i++)
        if (entry->tags[i] == tag)
            return true;
    return tag == 0;
}

/* ---------------------------------------------------------------- parts */

void log_header_put(struct bytes_writer *writer, const struct log_header *header)
{
    bytes_put_raw(writer, magic, MAGIC_BYTES);
    bytes_put_u64(writer, header->log_id);
    bytes_put_u64(writer, header->number);
    bytes_put_u64(writer, header->trimmed);
    bytes_put_u64(writer, header->swept);
    bytes_put_u8(writer, header->is_full);
    bytes_put_u16(writer, header->count);
}

static bool get_header(struct bytes_reader *reader, struct log_header *header)
{
    if (!slice_equal(bytes_get_slice(reader, MAGIC_BYTES), slice_borrow(magic, MAGIC_BYTES)))
        return false;
    header->log_id = bytes_get_u64(reader);
    header->number = bytes_get_u64(reader);
    header->trimmed = bytes_get_u64(reader);
    header->swept = bytes_get_u64(reader);
    header->is_full = get_flag(reader);
    header->count = bytes_get_u16(reader);
    return !reader->failed && header->log_id != 0 && header->number <= LOG_PART_NUMBER_MAX && header->count > 0 &&
           header->count < LOG_PLACE_END && header->swept <= header->trimmed &&
           (header->swept & LOG_PLACE_END) != LOG_PLACE_END && (header->trimmed & LOG_PLACE_END) != LOG_PLACE_END &&
           header->trimmed <= log_position(header->number, header->count) &&
           (header->is_full || reader->left_bytes <= LOG_PART_BYTES);
}

static enum areg_error decode(struct log_part *part, struct slice value)
{
    struct bytes_reader reader = bytes_reader_on(value.at, value.bytes);
    if (!get_header(&reader, &part->header))
        return AREG_EINVAL;
    const struct slice entries = {reader.at, reader.left_bytes, value.owner};
    part->offsets = malloc(part->header.count * sizeof *part->offsets);
    if (!part->offsets)
        return AREG_ENOMEM;
    for (unsigned i = 0; i < part->header.count && !reader.failed; i++) {
        part->offsets[i] = (uint32_t)(entries.bytes - reader.left_bytes);
        get_entry(&reader);
    }
    if (!bytes_reader_is_done(&reader))
        return AREG_EINVAL;
    part->entries = entries.owner ? slice_ref(entries) : slice_copy(entries);
    return part->entries.owner ? AREG_OK : AREG_ENOMEM;
}

bool log_part_has_magic(struct slice value)
{
    return value.bytes >= MAGIC_BYTES &&
           slice_equal(slice_borrow(value.at, MAGIC_BYTES), slice_borrow(magic, MAGIC_BYTES));
}

enum areg_error log_part_init(struct log_part *part, struct slice value)
{
    *part = (struct log_part){0};
    const enum areg_error error = decode(part, value);
    if (error)
        log_part_fini(part);
    return error;
}

void log_part_fini(struct log_part *part)
{
    slice_unref(&part->entries);
    free(part->offsets);
    *part = (struct log_part){0};
}

uint64_t log_part_last(const struct log_part *part)
{
    return log_position(part->header.number, part->header.count);
}

struct log_entry log_part_entry(const struct log_part *part, uint64_t position)
{
    const uint64_t index = position - log_position(part->header.number, 1);
    CHECK(index < part->header.count);
    const uint32_t offset = part->offsets[index];
    struct bytes_reader reader = bytes_reader_on(part->entries.at + offset, part->entries.bytes - offset);
    return get_entry(&reader);
}
