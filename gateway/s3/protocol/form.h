/*
 * Decodes the body of a form upload (multipart/form-data, RFC 7578), from input that may be cut at any byte. It keeps
 * the fields before the one named "file", passes the file on, and ignores the rest.
 */
#ifndef GATEWAY_S3_PROTOCOL_FORM_H
#define GATEWAY_S3_PROTOCOL_FORM_H

#include "gateway/s3/protocol/head.h"

enum {
    FORM_FIELD_COUNT_MAX = 64,
    FORM_BYTES_MAX = 24 << 10, /* before the file */
    BOUNDARY_BYTES_MAX = 70,
};

/** It must not move. */
struct form {
    enum { FORM_PREAMBLE, FORM_HEADERS, FORM_VALUE, FORM_FILE, FORM_FILE_END, FORM_DONE } state;
    unsigned field_count;
    struct field fields[FORM_FIELD_COUNT_MAX];
    const char *file_name; /* from FORM_FILE on; it may be empty */
    uint64_t file_bytes;

    char delimiter[sizeof "\r\n--" + BOUNDARY_BYTES_MAX];
    size_t matched_bytes; /* of the delimiter, at the end of the last input */
    size_t begin;         /* in `text`, of the headers or the value that it reads */
    size_t used_bytes;
    char text[FORM_BYTES_MAX + 1];
};

/** `form` is zeroed. `content_type` may be NULL. */
enum s3_error form_init(struct form *form, const char *content_type);
/** Take some of `input`. `*data` is a part of the file, lent by both; empty in the call that reaches FORM_FILE. */
enum s3_error form_take(struct form *form, struct slice *input, struct slice *data);
/** It ignores case. NULL: there is none. */
const char *form_field(const struct form *form, const char *name);

#endif
