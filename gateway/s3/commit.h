/*
 * Makes an object visible, under the request's conditions and only in the bucket that the request has found
 * (docs/internals/s3.md, "Writes").
 */
#ifndef GATEWAY_S3_COMMIT_H
#define GATEWAY_S3_COMMIT_H

#include "gateway/s3/request.h"

/** The present object of a name. */
struct target {
    enum { TARGET_ABSENT, TARGET_STRAY, TARGET_PRESENT, TARGET_LOST } state;
    struct areg_object_info info; /* only its id, size and time */
    struct s3_label label;
    bool has_metadata; /* all that the request gives */
};

/** An upload with its chosen parts. */
struct completion {
    struct areg_upload upload;
    const struct areg_part *parts;
    size_t part_count;
    struct areg_part note; /* if all parts are copied from the upload's own key; else zero */
};

enum s3_error target_read(struct request *request, const char *name, struct target *target);
/** The condition for a write over the target. It fails after any change of the ETag or the headers. */
struct areg_object_options target_condition(const struct target *target);
/** Judge If-Match and If-None-Match. */
enum s3_error target_check(const struct target *target, const struct conditions *conditions);

/** Commit the upload, or with NULL the request's writer. The object gets the request's metadata. */
enum s3_error commit_object(struct request *request, const struct s3_label *label, const struct completion *completion);
/** The last step of that: keep the bucket from being deleted, or else take the object back. */
enum s3_error commit_confirm(struct request *request, struct areg_id id);

/** Changes the ACL in `label`, or the tags in the request's metadata. It runs again after a conflict. */
typedef enum s3_error edit_fn(struct request *request, struct s3_label *label, const void *arg);
/** Edit the request's object atomically. It keeps its data and its time. */
enum s3_error commit_edit(struct request *request, edit_fn *edit, const void *arg);
/**
 * Give the request's source this label, the request's metadata and a new time, and the writer's data if there is one.
 * S3_PRECONDITION: the source has changed in any way since it was opened.
 */
enum s3_error commit_over_source(struct request *request, const struct s3_label *label);

#endif
