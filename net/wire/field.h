/*
 * The fields of a packet's header: msgpack values, written and read one after the other.
 *
 * Writing uses msgpack-c. Reading does not, because its unpacker trusts the counts in the input: five hostile bytes (an
 * array of 2^32 - 1) make it allocate gigabytes. Checking the counts first would need a parser anyway, so this parser
 * does the whole job in one pass. It allocates nothing, copies nothing, and never reads past the end. It returns only
 * the types that messages use (numbers, booleans, bytes, text, nil, arrays), but recognises all others, so that unknown
 * trailing fields can be skipped.
 *
 * After an error the reader stays at the end and keeps the first reason: check it once, after the last field.
 */
#ifndef NET_WIRE_FIELD_H
#define NET_WIRE_FIELD_H

#include "core/base/bytes.h"
#include "core/cluster/config.h"
#include "core/limits.h"
#include "core/register/tag.h"

/* ---------------------------------------------------------------- writing: errors are kept in the bytes_writer */

/** `count` fields follow. */
void field_put_array(struct bytes_writer *writer, uint32_t count);
void field_put_number(struct bytes_writer *writer, uint64_t number);
void field_put_bool(struct bytes_writer *writer, bool is_true);
void field_put_nil(struct bytes_writer *writer);
void field_put_bin(struct bytes_writer *writer, struct slice bin);
/** Nil if it is empty. */
void field_put_bin_or_nil(struct bytes_writer *writer, struct slice bin);
/** Nil for 0. */
void field_put_size_or_nil(struct bytes_writer *writer, size_t bytes);
void field_put_text(struct bytes_writer *writer, const char *text);
/** An array of two numbers. */
void field_put_tag(struct bytes_writer *writer, struct tag tag);

/* ---------------------------------------------------------------- reading */

/** Allocated by the caller. */
struct field_reader {
    const uint8_t *at;
    const uint8_t *end;
    const char *why; /* the first error, a static text; NULL: none */
    unsigned depth;
    uint64_t left_count[MESSAGE_DEPTH_MAX + 1]; /* fields not yet read of each open array; [0]: of the sequence */
};

struct field_reader field_reader_on(struct slice bytes);
/** Fail with the static text `why`. An earlier error is kept. */
void field_fail(struct field_reader *reader, const char *why);

/** Each of these reads one field. For a wrong type or range, it fails with `why` and returns zero. */
uint64_t field_get_number(struct field_reader *reader, uint64_t max, const char *why);
void field_get_nil(struct field_reader *reader, const char *why);
bool field_get_bool(struct field_reader *reader, const char *why);
/** Borrowed from the reader's bytes; of min..max bytes. */
struct slice field_get_bin(struct field_reader *reader, size_t bytes_min, size_t bytes_max, const char *why);
/** An empty slice for nil; else of 1..max bytes. */
struct slice field_get_bin_or_nil(struct field_reader *reader, size_t bytes_max, const char *why);
/** 0 for nil; else 1..UINT32_MAX. */
size_t field_get_size_or_nil(struct field_reader *reader, const char *why);
struct slice field_get_text(struct field_reader *reader, size_t bytes_max, const char *why);
struct tag field_get_tag(struct field_reader *reader, const char *why);
/** Text of up to HOST_ID_BYTES_MAX bytes without NUL. Validate it with host_id_parse(). */
struct host_id field_get_host_id(struct field_reader *reader);
/** Whether the innermost open array has another field. */
bool field_has_more(const struct field_reader *reader);
/** Whether the next field is nil, which is then read. */
bool field_take_nil(struct field_reader *reader);

/** Begin an array and return its number of fields. The number is not limited, and no memory is reserved. */
uint32_t field_open_array(struct field_reader *reader, const char *why);
/** End the innermost open array: skip the fields that were not read. */
void field_close_array(struct field_reader *reader);

#endif
