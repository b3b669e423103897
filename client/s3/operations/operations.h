/*
 * The operations of S3. One table (routes.c) has all parameters and headers that each takes; all others are refused.
 */
#ifndef CLIENT_S3_OPERATIONS_OPERATIONS_H
#define CLIENT_S3_OPERATIONS_OPERATIONS_H

#include "client/s3/request.h"

struct operation {
    const char *name;
    const char *method;
    enum { ON_SERVICE, ON_BUCKET, ON_OBJECT } level;
    enum access access;   /* to the bucket; ACCESS_NONE: `run` reads the record and checks this itself */
    const char *selector; /* the parameter that selects it; NULL: none */
    step_fn *run;         /* after the whole body, with a handle */
    /* Words with spaces between them. A header may be "PREFIX*", or "NAME=VALUE" to take only that value. */
    const char *parameters;
    const char *headers;
    step_fn *check; /* of the head, before the body; may be NULL */
    enum { BODY_NONE, BODY_XML, BODY_DATA } body;
    bool is_copy;
    bool lists; /* it holds pages of many shards */
};

/** Set the request's operation, and refuse whatever that would ignore. */
step_fn route;

/* buckets.c */
step_fn list_buckets, create_bucket, head_bucket, delete_bucket, get_bucket_location;
/* fixed.c */
step_fn get_bucket_versioning, get_bucket_acl, get_bucket_setting, get_object_acl, get_object_tagging;
/* list.c */
step_fn list_objects, list_objects_v2, list_object_versions, list_uploads;
/* get.c */
step_fn get_object, get_object_attributes;
/* put.c; these also write parts */
step_fn check_put, put_object, copy_object;
/* delete.c */
step_fn delete_object, delete_objects;
/* multipart.c */
step_fn create_upload, list_parts, abort_upload;
/* complete.c */
step_fn complete_upload;

typedef enum s3_error upload_fn(struct request *request, const struct areg_object_info *upload, void *arg);
/** Lend the request's upload, with all attempts at its parts, to `use`, unless that is NULL. */
enum s3_error upload_visit(struct request *request, struct areg_upload *upload, upload_fn *use, void *arg);
/** Print the elements Bucket and Key. */
void upload_print_name(const struct request *request, FILE *to);

#endif
