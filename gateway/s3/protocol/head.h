/*
 * The method, URI and headers of a request. The URI is decoded once, and its path is never normalized.
 */
#ifndef GATEWAY_S3_PROTOCOL_HEAD_H
#define GATEWAY_S3_PROTOCOL_HEAD_H

#include "core/register/bucket_record.h"
#include "gateway/s3/protocol/encoding.h"
#include "gateway/s3/protocol/error.h"

enum {
    URI_BYTES_MAX = 16 << 10,
    PARAMETER_COUNT_MAX = 64,
    HEADER_COUNT_MAX = 256,
    HEADERS_BYTES_MAX = 24 << 10,
};

struct field {
    const char *name;
    const char *value;
};

struct head {
    const char *method;
    const char *authority; /* the host in the target; NULL: the target begins with its path */
    const char *raw_path;
    const char *path;
    char bucket[BUCKET_NAME_BYTES_MAX + 1]; /* may be empty, like the key */
    const char *key;
    bool is_virtual; /* the bucket is from the host name */
    unsigned parameter_count;
    struct field parameters[PARAMETER_COUNT_MAX];
    /* The sent headers come first. The others are parameters that stand for x-amz headers, as in a presigned URL. */
    unsigned sent_count;
    unsigned header_count;
    size_t header_bytes;
    struct field headers[HEADER_COUNT_MAX];
    unsigned copy_count;
    char *copies[4 + HEADER_COUNT_MAX]; /* owned: the parts of the target, and the values that had padding */
};

/** Parse a copy of the URI into a zeroed head. Call head_fini() in any case. */
enum s3_error head_init(struct head *head, const char *uri);
/** Blanks around the value are no part of it. The strings must outlive their use through the head. */
enum s3_error head_add(struct head *head, struct field header);
/** Find bucket and key, after the last header. `domain` may be NULL. */
enum s3_error head_finish(struct head *head, const char *domain);
void head_fini(struct head *head);

/* NULL: it is absent. */
const char *head_header(const struct head *head, const char *name);
const char *head_parameter(const struct head *head, const char *name);

/** Cut "BUCKET/KEY" or "BUCKET" in two. */
enum s3_error path_split(const char *path, char bucket[BUCKET_NAME_BYTES_MAX + 1], const char **key);
/** Whether a reply can have this header. */
bool field_is_printable(struct field field);

#endif
