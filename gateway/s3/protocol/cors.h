/*
 * The CORS rules of a bucket: which pages of other origins a browser may let use it.
 */
#ifndef GATEWAY_S3_PROTOCOL_CORS_H
#define GATEWAY_S3_PROTOCOL_CORS_H

#include "gateway/s3/protocol/head.h"

enum { CORS_LIST_BYTES_MAX = 2 << 10 };

struct cors_request {
    const char *origin;
    const char *method;
    const char *headers; /* names, with commas between them */
};

/** Of the first rule that allows a request. */
struct cors_grant {
    bool is_allowed; /* false: there is no such rule */
    bool has_any_origin;
    bool has_max_age;
    uint64_t max_age_s;
    char exposed[CORS_LIST_BYTES_MAX + 1]; /* names of headers, with commas between them */
};

/** Check the whole document, and judge the request. After an error, `*why` is static, or NULL. */
enum s3_error cors_judge(struct slice document, const struct cors_request *request, struct cors_grant *grant,
                         const char **why);

#endif
