/*
 * How S3 writes bytes, times and lists as text.
 */
#ifndef GATEWAY_S3_PROTOCOL_ENCODING_H
#define GATEWAY_S3_PROTOCOL_ENCODING_H

#include "core/base/buffer.h"
#include "core/base/digest.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define BASE64_TEXT_BYTES(bytes) (((bytes) + 2) / 3 * 4 + 1)
#define TIME_HTTP "%a, %d %b %Y %H:%M:%S GMT"
#define TIME_XML "%Y-%m-%dT%H:%M:%S.000Z"
#define TIME_SIGNED "%Y%m%dT%H%M%SZ"

enum { TIME_TEXT_BYTES = 48 };

static inline struct slice slice_of_text(const char *text)
{
    return slice_borrow(text, strlen(text));
}

/** `text` may be NULL. */
static inline bool text_is(const char *text, const char *other)
{
    return text && strcmp(text, other) == 0;
}

/** It ignores case. */
static inline bool text_begins(const char *text, const char *prefix)
{
    return strncasecmp(text, prefix, strlen(prefix)) == 0;
}

/** Copy it with a NUL. False: it does not fit. */
bool text_copy(char *to, size_t room_bytes, struct slice text);
/** Take the next item that is not empty, without the spaces around it. False: there is none. */
bool list_next(const char **list, char separator, struct slice *item);
/** It ignores case. */
bool list_has(const char *list, char separator, const char *word);

/** Whether the text fits the pattern, in which * stands for any characters, and ? for one byte. */
bool text_matches(struct slice text, struct slice pattern);

/* Printing returns `text`. Parsing accepts exactly `bytes` bytes. */
bool hex_decode(struct slice text, void *to, size_t bytes);
const char *base64_print(const void *data, size_t bytes, char *text);
bool base64_parse(struct slice text, void *to, size_t bytes);

/** Percent-encode all but letters, digits, "-._~" and the characters of `kept`. */
void uri_print(FILE *to, struct slice text, const char *kept);
/** Decode in place. False: an escape is malformed, or stands for the byte 0. */
bool uri_decode(char *text);

const char *time_print(uint64_t time_s, const char *format, char text[TIME_TEXT_BYTES]);
/** A date of HTTP, or TIME_SIGNED. `text` may be NULL. */
bool time_parse(const char *text, int64_t *time_s);
/** Like 2026-01-31T12:00:00Z, perhaps with a fraction of a second, or with +00:00. `text` may be NULL. */
bool time_parse_iso(const char *text, int64_t *time_s);

#endif
