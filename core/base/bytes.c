#include "core/base/bytes.h"

#include <string.h>

void bytes_put_raw(struct bytes_writer *writer, const void *at, size_t bytes)
{
    if (writer->failed || bytes > writer->room_bytes - writer->used_bytes) {
        writer->failed = true;
        return;
    }
    if (bytes)
        memcpy(writer->at + writer->used_bytes, at, bytes);
    writer->used_bytes += bytes;
}

void bytes_put_text(struct bytes_writer *writer, const void *at, size_t bytes)
{
    if (bytes > UINT16_MAX) {
        writer->failed = true;
        return;
    }
    bytes_put_u16(writer, (uint16_t)bytes);
    bytes_put_raw(writer, at, bytes);
}

struct slice bytes_get_slice(struct bytes_reader *reader, size_t bytes)
{
    if (reader->failed || bytes > reader->left_bytes) {
        reader->failed = true;
        return (struct slice){0};
    }
    const struct slice slice = slice_borrow(reader->at, bytes);
    if (bytes) /* an empty reader may point to NULL, and NULL + 0 is undefined */
        reader->at += bytes;
    reader->left_bytes -= bytes;
    return slice;
}

void bytes_get_raw(struct bytes_reader *reader, void *to, size_t bytes)
{
    const struct slice slice = bytes_get_slice(reader, bytes);
    if (reader->failed)
        memset(to, 0, bytes);
    else if (bytes)
        memcpy(to, slice.at, bytes);
}

struct slice bytes_get_text(struct bytes_reader *reader)
{
    const uint16_t bytes = bytes_get_u16(reader);
    return bytes_get_slice(reader, bytes);
}

void bytes_get_string(struct bytes_reader *reader, char *to, size_t text_bytes_max)
{
    const struct slice text = bytes_get_text(reader);
    if (text.bytes > text_bytes_max || (text.bytes && memchr(text.at, 0, text.bytes)))
        reader->failed = true;
    to[0] = 0;
    if (reader->failed || text.bytes == 0)
        return;
    memcpy(to, text.at, text.bytes);
    to[text.bytes] = 0;
}

bool bytes_reader_is_done(const struct bytes_reader *reader)
{
    return !reader->failed && reader->left_bytes == 0;
}
