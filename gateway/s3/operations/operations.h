/*
 * The operations of S3. One table (routes.c) has the parameters and headers that each takes. Others are refused if they
 * would change the meaning of the request, and else ignored.
 */
#ifndef GATEWAY_S3_OPERATIONS_OPERATIONS_H
#define GATEWAY_S3_OPERATIONS_OPERATIONS_H

#include "gateway/s3/protocol/lifecycle.h"
#include "gateway/s3/protocol/policy.h"
#include "gateway/s3/request.h"

struct operation {
    const char *name;
    const char *method;
    enum { ON_SERVICE, ON_BUCKET, ON_OBJECT } level;
    enum action action;   /* that it needs; ACTION_NONE: `run` reads the record and checks this itself */
    const char *selector; /* the parameter that selects it; NULL: none */
    step_fn *run;         /* after the whole body, with a handle */
    /* Words with spaces between them. A header may be "PREFIX*", or "NAME=VALUE" to take only that value. */
    const char *parameters;
    const char *headers;
    step_fn *check; /* of the head, before the body; may be NULL */
    enum { BODY_NONE, BODY_DOCUMENT, BODY_DATA, BODY_FORM } body;
    enum setting setting; /* only for settings.c */
    bool is_copy;
    bool lists; /* it holds pages of many shards */
};

/** Set the request's operation, and refuse whatever that must not ignore. */
step_fn route;
/** That part for these headers. */
enum s3_error route_check_headers(struct request *request, const struct head *head);

/* buckets.c */
step_fn list_buckets, create_bucket, head_bucket, delete_bucket, get_bucket_location;
/* fixed.c */
step_fn get_fixed, delete_fixed, get_retention;
/* settings.c */
step_fn get_setting, put_setting, delete_setting;
/* acl.c */
step_fn get_bucket_acl, put_bucket_acl, get_object_acl, put_object_acl, get_ownership, put_ownership, delete_ownership;
/* tagging.c */
step_fn get_object_tagging, put_object_tagging, delete_object_tagging;
/* cors.c */
step_fn preflight;
/* post.c */
step_fn check_post, post_end, post_object;
/* list.c */
step_fn list_objects, list_objects_v2, list_object_versions, list_uploads;
/* get.c */
step_fn get_object, get_object_attributes;
/* put.c; these also write parts */
step_fn check_put, put_object;
/* copy.c; likewise */
step_fn check_copy, copy_object;
/* delete.c */
step_fn delete_object, delete_objects;
/* multipart.c */
step_fn create_upload, list_parts, abort_upload;
/* complete.c */
step_fn complete_upload;

/** For every reply, also an error. */
void add_cors_headers(struct request *request);
/** x-amz-expiration, if a rule of the request's bucket covers the request's object. */
void add_expiry_header(struct request *request, const struct areg_object_info *info, struct slice tags);

/** Check the key of a new object, and take its metadata, tags, ACL and checksum from these headers. */
enum s3_error describe_object(struct request *request, const struct head *head);
/** As form_take(). When the file begins, the request gets its user, key and metadata from the form. */
enum s3_error post_take(struct request *request, struct slice *input, struct slice *data, bool *begins_file);
/** NULL is allowed. */
void post_free(struct post *post);

typedef enum s3_error upload_fn(struct request *request, const struct areg_object_info *upload, void *arg);
/** Lend the request's upload, with all attempts at its parts, to `use`, unless that is NULL. */
enum s3_error upload_visit(struct request *request, struct areg_upload *upload, upload_fn *use, void *arg);
/** Print the elements Bucket and Key. */
void upload_print_name(const struct request *request, FILE *to);

#endif
