/*
 * Decodes the content encoding aws-chunked, from input that may be cut at any byte:
 *
 *     SIZE[;chunk-signature=HEX] CRLF DATA CRLF ... 0[;chunk-signature=HEX] CRLF
 *     [x-amz-checksum-NAME:BASE64 CRLF [x-amz-trailer-signature:HEX CRLF]] CRLF
 *
 * A chunk's data comes out before its signature is checked, so nothing may take effect before chunks_end().
 */
#ifndef GATEWAY_S3_PROTOCOL_CHUNKS_H
#define GATEWAY_S3_PROTOCOL_CHUNKS_H

#include "gateway/s3/protocol/signature.h"

/** Set the first two fields, and zero the others. */
struct chunks {
    struct signature *signature; /* NULL: the chunks are not signed */
    struct checksum trailer;     /* the announced algorithm, or none; at the end also the value */
    enum { CHUNK_SIZE, CHUNK_DATA, CHUNK_TRAILER, CHUNK_TRAILER_SIGNATURE, CHUNK_LAST_LINE, CHUNK_DONE } state;
    uint64_t left_bytes; /* of the chunk's data */
    unsigned blank_count;
    struct hasher hasher;
    char given[2 * SHA256_BYTES + 1];
    size_t line_bytes;
    char line[128];
};

/** Take some of `input`. `*data` is a part of it, and may be empty. */
enum s3_error chunks_take(struct chunks *chunks, struct slice *input, struct slice *data);
enum s3_error chunks_end(const struct chunks *chunks);
void chunks_fini(struct chunks *chunks);

#endif
