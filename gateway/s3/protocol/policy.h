/*
 * The policy of a bucket. It can only allow, so a gateway that ignores it lets nobody do more.
 */
#ifndef GATEWAY_S3_PROTOCOL_POLICY_H
#define GATEWAY_S3_PROTOCOL_POLICY_H

#include "gateway/s3/protocol/encoding.h"
#include "gateway/s3/protocol/error.h"

enum { POLICY_WHY_BYTES = 160 };

enum action {
    ACTION_NONE,
    /* No policy allows these two. */
    ACTION_GET_SETTING,
    ACTION_MANAGE,
    /* On a bucket. */
    ACTION_LOCATE,
    ACTION_LIST,
    ACTION_LIST_VERSIONS,
    ACTION_LIST_UPLOADS,
    /* On an object. */
    ACTION_GET,
    ACTION_GET_ACL,
    ACTION_GET_TAGS,
    ACTION_PUT,
    ACTION_PUT_ACL,
    ACTION_PUT_TAGS,
    ACTION_DELETE,
    ACTION_DELETE_TAGS,
    ACTION_LIST_PARTS,
    ACTION_ABORT,
    ACTION_COUNT,
};

struct attempt {
    const char *user;
    enum action action;
    const char *bucket;
    const char *key;    /* of an object; "": any one */
    const char *prefix; /* of a listing */
    bool is_by_name;    /* only statements count that name the action and the bucket without wildcards */
    bool ignores_conditions;
};

/** Whether the gateway would enforce all of it, for this bucket. */
enum s3_error policy_check(struct slice document, const char *bucket, char why[POLICY_WHY_BYTES]);
/** False also if the document is empty or not valid. */
bool policy_allows(struct slice document, const struct attempt *attempt);

#endif
