/*
 * Makes an object visible, under the request's conditions and only in the bucket that the request has found
 * (docs/internals/s3.md, "Writes").
 */
#ifndef CLIENT_S3_COMMIT_H
#define CLIENT_S3_COMMIT_H

#include "client/s3/request.h"

/** The present object of a name. */
struct target {
    enum { TARGET_ABSENT, TARGET_STRAY, TARGET_PRESENT, TARGET_LOST } state;
    struct areg_id id;
    char etag[ETAG_TEXT_BYTES];
};

/** An upload with its chosen parts. */
struct completion {
    struct areg_upload upload;
    const struct areg_part *parts;
    size_t part_count;
};

enum s3_error target_read(struct request *request, const char *name, struct target *target);
/** Judge If-Match and If-None-Match. */
enum s3_error target_check(const struct target *target, const struct conditions *conditions);

/** Commit the upload, or with NULL the request's writer. The object gets the request's metadata. */
enum s3_error commit_object(struct request *request, const struct s3_label *label, const struct completion *completion);
/** The last step of that: keep the bucket from being deleted, or else take the object back. */
enum s3_error commit_confirm(struct request *request, struct areg_id id);

#endif
