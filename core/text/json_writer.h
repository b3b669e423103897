/*
 * Writes JSON: places commas, quotes and brackets, checks that they match, and escapes all text.
 *
 *     struct json_writer json = json_begin_document(stdout);      {"v":1
 *     json_begin_array(&json, "hosts");                           ,"hosts":[
 *     json_string(&json, NULL, "s1");                             "s1"
 *     json_end_array(&json);                                      ]
 *     json_bool(&json, "ok", true);                               ,"ok":true
 *     json_end_document(&json);                                   } and a newline
 *
 * A value inside an object has a name; for all other values, `name` is NULL. The function that begins a document, an
 * object or an array also ends it. The writer holds nothing back, and allocates nothing.
 */
#ifndef CORE_TEXT_JSON_WRITER_H
#define CORE_TEXT_JSON_WRITER_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

enum { JSON_ESCAPE_BYTES_MAX = 6 }; /* for one byte of text */

struct json_writer {
    FILE *file; /* NULL: the text goes to `memory` */
    char *memory;
    size_t room_bytes;
    size_t used_bytes;
    bool is_cut; /* the memory was too small, and holds only the beginning */
    bool needs_comma;
    bool needs_line_break;
    unsigned depth;      /* of open objects and arrays */
    uint32_t array_bits; /* one for each of them, set for an array; the lowest is the innermost */
};

/** A writer of one value of any kind. If another thread may use or flush the file, hold flockfile() while writing. */
struct json_writer json_writer_on(FILE *file);
/** The same into memory, which always ends with a NUL. */
struct json_writer json_writer_in(char *memory, size_t room_bytes);

/** Begin a command's result: an object whose first member is the version of the format, "v". */
struct json_writer json_begin_document(FILE *file);
/** End the outermost object, and the line. */
void json_end_document(struct json_writer *json);

void json_begin_object(struct json_writer *json, const char *name);
void json_end_object(struct json_writer *json);
void json_begin_array(struct json_writer *json, const char *name);
void json_end_array(struct json_writer *json);
/** Put the next value on a new line, in a file that people read. */
void json_break_line(struct json_writer *json);

void json_null(struct json_writer *json, const char *name);
void json_bool(struct json_writer *json, const char *name, bool value);
void json_uint(struct json_writer *json, const char *name, uint64_t value);
void json_int(struct json_writer *json, const char *name, int64_t value);
/** As "%.*f". NAN and infinities become null. */
void json_fixed(struct json_writer *json, const char *name, double value, int decimal_count);
/** As "%.*g". NAN and infinities become null. */
void json_float(struct json_writer *json, const char *name, double value, int digit_count);
/** A string of 16 hexadecimal digits, because readers may round a number of 64 bits. */
void json_hex(struct json_writer *json, const char *name, uint64_t value);

/** NULL becomes null. Bytes that are not UTF-8 pass unchanged: use json_bytes() if there may be any. */
void json_string(struct json_writer *json, const char *name, const char *text);
/** The same for a text that does not end with a NUL. */
void json_substring(struct json_writer *json, const char *name, const void *text, size_t bytes);
/** Bytes of any content: "name":"text", or "name_base64":"..." if they are not UTF-8. */
void json_bytes(struct json_writer *json, const char *name, const void *data, size_t bytes);
/** Always the second form. */
void json_base64(struct json_writer *json, const char *name, const void *data, size_t bytes);
/** json_bytes() for a text that ends with a NUL, such as a path or a message. */
void json_text(struct json_writer *json, const char *name, const char *text);
/** A value that is JSON already, such as a host's status. NULL becomes null. */
void json_raw(struct json_writer *json, const char *name, const char *value);

#endif
