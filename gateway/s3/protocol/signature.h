/*
 * Checks signatures: version 4 in headers, queries, forms and chunks; version 2 in queries and forms.
 */
#ifndef GATEWAY_S3_PROTOCOL_SIGNATURE_H
#define GATEWAY_S3_PROTOCOL_SIGNATURE_H

#include "gateway/s3/protocol/checksum.h"
#include "gateway/s3/protocol/form.h"

enum { ACCESS_KEY_BYTES_MAX = 128, SECRET_KEY_BYTES_MAX = 128, SCOPE_BYTES_MAX = 128 };

struct signature {
    enum { SIGNATURE_NONE, SIGNATURE_V4, SIGNATURE_V2 } version;
    char access_key[ACCESS_KEY_BYTES_MAX + 1];
    char scope[SCOPE_BYTES_MAX + 1];
    char time[TIME_TEXT_BYTES];
    struct slice signed_headers; /* borrowed from the head, like `given` */
    struct slice given;
    uint8_t key[SHA256_BYTES];
    uint8_t last[SHA256_BYTES]; /* the signature that the next chunk follows */
};

enum signed_part { SIGNED_CHUNK, SIGNED_TRAILER };

/** Find the signature, if there is one, and check its time. */
enum s3_error signature_parse(struct signature *signature, const struct head *head, int64_t now_s);
enum s3_error signature_verify(struct signature *signature, const struct head *head, const char *secret_key);
/** The same for a form, whose signature covers only its policy. That has the time. */
enum s3_error signature_parse_form(struct signature *signature, const struct form *form);
enum s3_error signature_verify_form(struct signature *signature, const struct form *form, const char *secret_key);
/** Sign a URL of version 4, whose X-Amz-Signature is a placeholder. */
enum s3_error signature_presign(const struct head *head, const char *secret_key, int64_t now_s,
                                char text[2 * SHA256_BYTES + 1]);
/** Check the signature of the next part of the body. */
enum s3_error signature_verify_next(struct signature *signature, enum signed_part part, const struct checksum *sha256,
                                    const char *given);

#endif
