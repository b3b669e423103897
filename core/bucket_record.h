/*
 * What the S3 gateway and an import both know about a bucket (docs/internals/s3.md, "Buckets"): its objects have the
 * names BUCKET/KEY, and its record is the object BUCKETS_PREFIX BUCKET.
 */
#ifndef CORE_BUCKET_RECORD_H
#define CORE_BUCKET_RECORD_H

#include "core/buffer.h"

#define BUCKETS_PREFIX ".buckets/"

enum {
    BUCKET_NAME_BYTES_MAX = 63,
    BUCKET_IDENTITY_BYTES = 10, /* the label of a record begins with a mark and the bucket's id */
};

/** By the rules of S3: a name of the DNS that is no IP address. */
bool bucket_name_is_valid(struct slice name);

#endif
