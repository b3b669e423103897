/*
 * What the S3 gateway and an import both know about a bucket (docs/internals/s3.md, "Buckets"): its objects have the
 * names BUCKET/KEY, and its record is the object BUCKETS_PREFIX BUCKET.
 */
#ifndef CORE_REGISTER_BUCKET_RECORD_H
#define CORE_REGISTER_BUCKET_RECORD_H

#include "core/base/buffer.h"

#define BUCKETS_PREFIX ".buckets/"

enum {
    BUCKET_NAME_BYTES_MAX = 63,
    /* The label of a record, and that of an object in the bucket, begin with a mark and the bucket's id. No UTF-8 text
     * begins with such a mark, so no label from the shell does. */
    BUCKET_MARK = 0x01B3,
    BUCKET_OBJECT_MARK = 0x01A3,
    BUCKET_MARK_BYTES = 2,
    BUCKET_IDENTITY_BYTES = BUCKET_MARK_BYTES + 8,
};

/** By the rules of S3: a name of the DNS that is no IP address. */
bool bucket_name_is_valid(struct slice name);

#endif
