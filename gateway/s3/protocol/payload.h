/*
 * The body of a request, with all checks that its headers announce. A payload has the framing, the length and the
 * signed hash. Digests have the MD5 and the checksum, which are also stored, and which a copy computes, too.
 */
#ifndef GATEWAY_S3_PROTOCOL_PAYLOAD_H
#define GATEWAY_S3_PROTOCOL_PAYLOAD_H

#include "gateway/s3/protocol/chunks.h"

#define LENGTH_UNKNOWN UINT64_MAX

struct payload {
    uint64_t bytes; /* as announced, without the framing; or LENGTH_UNKNOWN */
    uint64_t taken_bytes;
    uint64_t content_bytes; /* Content-Length, or LENGTH_UNKNOWN */
    uint64_t input_bytes;   /* so far, with the framing of S3 */
    bool is_chunked;
    struct chunks chunks;
    struct checksum sha256;
    struct hasher hasher;
};

struct digests {
    enum algorithm algorithm; /* that the request names */
    /* As the request claims them, or without an algorithm. After digests_end(): as computed. */
    struct checksum md5;
    struct checksum checksum;
    struct hasher md5_hasher;
    struct hasher hasher;
};

/** Whether HTTP delivers any bytes after the head. */
bool payload_is_sent(const struct head *head);
/** `payload` is zeroed. `signature` is verified, and must outlive it. */
enum s3_error payload_init(struct payload *payload, const struct head *head, struct signature *signature);
/** Like chunks_take(). */
enum s3_error payload_take(struct payload *payload, struct slice *input, struct slice *data);
/** It passes the claim of a trailer on to `digests`. */
enum s3_error payload_end(struct payload *payload, struct digests *digests);
void payload_fini(struct payload *payload);

/* These take the claims of the headers. */
enum s3_error digests_expect_md5(struct digests *digests, const struct head *head);
enum s3_error digests_expect_checksum(struct digests *digests, const struct head *head);
/** `required` is the algorithm of the upload, or none. */
enum s3_error digests_begin(struct digests *digests, enum algorithm required);
void digests_add(struct digests *digests, struct slice data);
enum s3_error digests_end(struct digests *digests);
void digests_fini(struct digests *digests);

#endif
