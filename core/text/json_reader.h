/*
 * A pull parser for JSON objects, such as the lines of histories and of a local cluster's state. It copies nothing.
 *
 * It parses strings, numbers, true, false and null. Nested arrays and objects are returned unparsed, so that later
 * releases can add any fields.
 */
#ifndef CORE_TEXT_JSON_READER_H
#define CORE_TEXT_JSON_READER_H

#include "core/base/error.h"

enum json_kind {
    JSON_STRING,
    JSON_NUMBER,
    JSON_TRUE,
    JSON_FALSE,
    JSON_NULL,
    JSON_NESTED,
};

struct json_field {
    const char *name; /* not unescaped */
    size_t name_bytes;
    enum json_kind kind;
    const char *text; /* a string without its quotes, or the digits of a number */
    size_t text_bytes;
    bool has_escapes; /* the string needs json_unescape() */
};

struct json_reader {
    const char *at;
    const char *end;
    bool has_begun;
    bool failed;
};

struct json_reader json_reader_on(const char *text, size_t text_bytes);
/** Read the next field. False at the end of the object, or with `failed` set if the text is not exactly one object. */
bool json_next(struct json_reader *reader, struct json_field *field);
/** The same for a reader on an array: its next element, which has no name. */
bool json_next_element(struct json_reader *reader, struct json_field *field);
bool json_name_is(const struct json_field *field, const char *name);
/** Find a field by its path, of one or two levels: "sync" or "store.used_bytes". */
bool json_find(const char *text, const char *path, struct json_field *field);
/** A whole number that is not negative, also as 1.0 or 1e3; false for anything else. */
bool json_get_count(const struct json_field *field, uint64_t *number);
/** Copy a string, unescaped and NUL-terminated. False if the field is no string, contains a NUL, or does not fit. */
bool json_get_string(const struct json_field *field, char *to, size_t room_bytes);
/** Unescape a string into `to`, which needs room for `field->text_bytes`. False if an escape is malformed. */
bool json_unescape(const struct json_field *field, char *to, size_t *to_bytes);

#endif
