/*
 * Bounded writing and reading of little-endian fields, for the encodings that must be canonical (configuration
 * descriptors, the cluster map) and for records in the store. A reader past its end, or a writer past its room,
 * only sets `failed`: check it once, at the end.
 */
#ifndef CORE_BASE_BYTES_H
#define CORE_BASE_BYTES_H

#include "core/base/buffer.h"

#include <string.h>

struct bytes_writer {
    uint8_t *at;
    size_t used_bytes;
    size_t room_bytes;
    bool failed;
};

struct bytes_reader {
    const uint8_t *at;
    size_t left_bytes;
    bool failed;
};

/** Convert between host byte order and little-endian. */
static inline uint64_t bytes_little_endian(uint64_t value)
{
    return __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ ? value : __builtin_bswap64(value);
}

/* Inline, so that a constant size compiles to a comparison and a move: a store record has hundreds of fields. */

static inline void bytes_put_little_endian(struct bytes_writer *writer, uint64_t value, size_t bytes)
{
    if (writer->failed || bytes > writer->room_bytes - writer->used_bytes) {
        writer->failed = true;
        return;
    }
    value = bytes_little_endian(value);
    memcpy(writer->at + writer->used_bytes, &value, bytes);
    writer->used_bytes += bytes;
}

static inline uint64_t bytes_get_little_endian(struct bytes_reader *reader, size_t bytes)
{
    if (reader->failed || reader->left_bytes < bytes) {
        reader->failed = true;
        return 0;
    }
    uint64_t value = 0;
    memcpy(&value, reader->at, bytes);
    reader->at += bytes;
    reader->left_bytes -= bytes;
    return bytes_little_endian(value);
}

static inline struct bytes_writer bytes_writer_on(void *at, size_t room_bytes)
{
    return (struct bytes_writer){.at = at, .room_bytes = room_bytes};
}

static inline void bytes_put_u8(struct bytes_writer *writer, uint8_t value)
{
    bytes_put_little_endian(writer, value, 1);
}

static inline void bytes_put_u16(struct bytes_writer *writer, uint16_t value)
{
    bytes_put_little_endian(writer, value, 2);
}

static inline void bytes_put_u32(struct bytes_writer *writer, uint32_t value)
{
    bytes_put_little_endian(writer, value, 4);
}

static inline void bytes_put_u64(struct bytes_writer *writer, uint64_t value)
{
    bytes_put_little_endian(writer, value, 8);
}

/** Exactly these bytes, without a length. */
void bytes_put_raw(struct bytes_writer *writer, const void *at, size_t bytes);
/** A 16-bit length and the bytes; more than 65,535 bytes fail. */
void bytes_put_text(struct bytes_writer *writer, const void *at, size_t bytes);

static inline struct bytes_reader bytes_reader_on(const void *at, size_t left_bytes)
{
    return (struct bytes_reader){.at = at, .left_bytes = left_bytes};
}

static inline uint8_t bytes_get_u8(struct bytes_reader *reader)
{
    return (uint8_t)bytes_get_little_endian(reader, 1);
}

static inline uint16_t bytes_get_u16(struct bytes_reader *reader)
{
    return (uint16_t)bytes_get_little_endian(reader, 2);
}

static inline uint32_t bytes_get_u32(struct bytes_reader *reader)
{
    return (uint32_t)bytes_get_little_endian(reader, 4);
}

static inline uint64_t bytes_get_u64(struct bytes_reader *reader)
{
    return bytes_get_little_endian(reader, 8);
}

/** Exactly `bytes` bytes into `to`; zeroes after a failure. */
void bytes_get_raw(struct bytes_reader *reader, void *to, size_t bytes);
/** Borrowed from the reader's memory; empty after a failure. */
struct slice bytes_get_slice(struct bytes_reader *reader, size_t bytes);
struct slice bytes_get_text(struct bytes_reader *reader);
/** A text without NUL bytes into `to`, terminated; longer than `text_bytes_max` fails. */
void bytes_get_string(struct bytes_reader *reader, char *to, size_t text_bytes_max);
/** Whether everything was read, and nothing is left. */
bool bytes_reader_is_done(const struct bytes_reader *reader);

#endif
