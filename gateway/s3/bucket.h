/*
 * The records of buckets (docs/internals/s3.md, "Buckets"). Every request reads its record; nothing is cached.
 */
#ifndef GATEWAY_S3_BUCKET_H
#define GATEWAY_S3_BUCKET_H

#include "gateway/s3/request.h"

/** A read of an object's manifest, which runs beside others. */
struct lookup {
    enum areg_error error;
    struct areg_call *call;
};

struct lookup lookup_begin(struct request *request, const char *name);

/** Replace `*bucket`, unless it fails. S3_NO_BUCKET: it does not exist. */
enum s3_error bucket_read(struct request *request, const char *name, struct bucket *bucket);
/** Read the record again. S3_NO_BUCKET: it is no longer that of the same bucket. */
enum s3_error bucket_confirm(struct request *request, struct bucket *bucket);
/** Write the record only over `base`, or with NULL only if it is absent. */
enum areg_error bucket_write(struct request *request, struct bucket *bucket, const struct areg_id *base);
/** Mark the record as deleting, if it is still this one. It keeps its id, and full hosts allow that. */
enum areg_error bucket_mark(struct request *request, struct bucket *bucket);
/** Change one setting of the request's bucket. An empty document deletes it. `check` may refuse each state of the
 * record that would be replaced, or is NULL. */
enum s3_error bucket_change(struct request *request, enum setting setting, struct slice document, step_fn *check);
/** Delete the record, if it is still this one. */
enum areg_error bucket_erase(struct request *request, const struct bucket *bucket);

/** False: it is a stray, which a slow request has left for a former bucket of this name. */
bool bucket_holds(const struct bucket *bucket, const struct areg_object_info *info);
/**
 * List the objects of the request's bucket, without strays, until `each` stops. `query.limit` is only a hint: if it
 * is reached first, the listing begins again without it.
 */
enum s3_error bucket_list(struct request *request, struct areg_object_query query, areg_object_fn *each, void *arg);
/** Returns `refusal` if the bucket has a name with this prefix that comes after the request's name. */
enum s3_error bucket_check_empty(struct request *request, const char *prefix, enum s3_error refusal);

#endif
