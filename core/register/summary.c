#include "core/register/summary.h"

#include "core/base/bytes.h"
#include "core/base/check.h"

#include <string.h>

enum { FLAG_VISIBLE = 1, FLAG_PIECES = 2, FLAG_ITEMS = 4 };

size_t summary_encode(const struct summary *summary, uint8_t encoded[SUMMARY_BYTES_MAX])
{
    struct bytes_writer writer = bytes_writer_on(encoded, SUMMARY_BYTES_MAX);
    bytes_put_u8(&writer, (uint8_t)((summary->is_visible ? FLAG_VISIBLE : 0) | (summary->has_pieces ? FLAG_PIECES : 0) |
                                    (summary->has_items ? FLAG_ITEMS : 0)));
    bytes_put_raw(&writer, summary->id.bytes, sizeof summary->id.bytes);
    bytes_put_u64(&writer, summary->bytes);
    bytes_put_u64(&writer, summary->time_ms);
    bytes_put_u64(&writer, summary->garbage_bytes);
    bytes_put_u16(&writer, summary->open_count);
    bytes_put_u8(&writer, (uint8_t)summary->label.bytes);
    bytes_put_raw(&writer, summary->label.at, summary->label.bytes);
    if (writer.used_bytes % 2)
        bytes_put_u8(&writer, 0);
    CHECK(!writer.failed);
    return writer.used_bytes;
}

struct summary summary_decode(struct slice encoded)
{
    struct bytes_reader reader = bytes_reader_on(encoded.at, encoded.bytes);
    const uint8_t flags = bytes_get_u8(&reader);
    struct summary summary = {
        .is_visible = flags & FLAG_VISIBLE, .has_pieces = flags & FLAG_PIECES, .has_items = flags & FLAG_ITEMS};
    bytes_get_raw(&reader, summary.id.bytes, sizeof summary.id.bytes);
    summary.bytes = bytes_get_u64(&reader);
    summary.time_ms = bytes_get_u64(&reader);
    summary.garbage_bytes = bytes_get_u64(&reader);
    summary.open_count = bytes_get_u16(&reader);
    summary.label = bytes_get_slice(&reader, bytes_get_u8(&reader));
    return reader.failed || summary.label.bytes > SUMMARY_LABEL_BYTES_MAX ? (struct summary){0} : summary;
}

struct slice directory_of(struct slice key, size_t prefix_bytes, struct slice delimiter)
{
    for (size_t at = prefix_bytes; delimiter.bytes > 0 && at + delimiter.bytes <= key.bytes && key.at[at]; at++)
        if (key.at[at] == delimiter.at[0] && memcmp(key.at + at, delimiter.at, delimiter.bytes) == 0)
            return slice_borrow(key.at, at + delimiter.bytes);
    return (struct slice){0};
}

struct slice directory_end(struct slice directory, uint8_t room[KEY_SORT_RAW_BYTES_MAX])
{
    if (directory.bytes == 0 || directory.bytes > KEY_SORT_PREFIX_BYTES)
        return (struct slice){0};
    memcpy(room, directory.at, directory.bytes);
    memset(room + directory.bytes, 0xff, KEY_SORT_RAW_BYTES_MAX - directory.bytes);
    return slice_borrow(room, KEY_SORT_RAW_BYTES_MAX);
}
