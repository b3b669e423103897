/*
 * The policy of a form upload: the signed conditions on its fields and its file.
 */
#ifndef GATEWAY_S3_PROTOCOL_FORM_POLICY_H
#define GATEWAY_S3_PROTOCOL_FORM_POLICY_H

#include "gateway/s3/protocol/form.h"

enum { FORM_WHY_BYTES = 160 };

/** The caller sets the first four fields. */
struct form_judgement {
    const struct form *form;
    const char *bucket;
    const char *key; /* with the file's name in place of ${filename} */
    int64_t now_s;
    /* The sizes that the file may have. */
    uint64_t bytes_min;
    uint64_t bytes_max;
    char why[FORM_WHY_BYTES];
};

/** `policy` is in base64. Each of its conditions must hold, and each field needs one. */
enum s3_error form_policy_judge(struct form_judgement *judgement, const char *policy);

#endif
