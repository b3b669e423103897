/*
 * The conditions and ranges of HTTP (RFC 9110).
 */
#ifndef GATEWAY_S3_PROTOCOL_CONDITIONS_H
#define GATEWAY_S3_PROTOCOL_CONDITIONS_H

#include "gateway/s3/protocol/head.h"

/** The values of the headers; NULL: it is absent. */
struct conditions {
    const char *match;
    const char *none_match;
    const char *modified_since;
    const char *unmodified_since;
};

enum verdict { VERDICT_HOLDS, VERDICT_FAILS, VERDICT_NOT_MODIFIED };

struct range {
    uint64_t first;
    uint64_t end;
};

/** `prefix` comes before "if-match" and the other names. */
struct conditions conditions_of(const struct head *head, const char *prefix);
/** For an object that exists. */
enum verdict conditions_judge(const struct conditions *conditions, const char *etag, uint64_t time_ms);
/** Clients send ETags with and without quotes. */
struct slice etag_unquote(struct slice etag);

/** Whether the header counts in bytes. A server must ignore other units. */
bool range_has_bytes(const char *text);
/** One range in an object of this size. Its end may be beyond that of the object. */
enum s3_error range_parse(const char *text, uint64_t object_bytes, struct range *range);

#endif
