/*
 * Who sends a request, and what it may do: all that the file of users, the ACLs or the bucket's policy allow.
 */
#ifndef GATEWAY_S3_ACCESS_H
#define GATEWAY_S3_ACCESS_H

#include "gateway/s3/protocol/policy.h"
#include "gateway/s3/request.h"

#define ACL_PUBLIC_READ "public-read"
#define ACL_PUBLIC_WRITE "public-read-write"
#define OWNER_ENFORCED "BucketOwnerEnforced" /* also the setting of a bucket whose ACLs are off */

/** Each includes the former ones. */
enum acl { ACL_PRIVATE, ACL_READ, ACL_WRITE };

/** Check the signature in the head, or if there is a form, the one in that; and set the request's user. */
enum s3_error access_authenticate(struct request *request, const struct form *form);

/** `key` is empty for an action on the bucket, or to ask whether any key is allowed. */
enum s3_error access_check(const struct request *request, const struct bucket *bucket, enum action action,
                           const char *key);
/** The same for the request's operation, bucket and key, and for the ACL that it asks for. Sets `only_appends`. */
enum s3_error access_authorize(struct request *request);
/** Before a write: if the request has been slow, read its user and its bucket again, and authorize it again. */
enum s3_error access_confirm(struct request *request);
/** While a body moves: end it if the cluster has revoked its key, or its user has lost the bucket. */
enum s3_error access_check_transfer(struct request *request);
/** What opens the request's bucket to strangers besides its policy, with the remedy; static. NULL: nothing. */
const char *access_find_opening(struct request *request);
/** Whether the request may use this upload. */
bool access_has_upload(const struct request *request, const struct areg_object_info *upload);
/** For the label of an upload; never 0. */
uint64_t access_initiator(const struct request *request);

/** A canned ACL; NULL is private. */
enum s3_error acl_parse(struct request *request, const char *text, enum acl *acl);
/** Its document as a setting; static. */
struct slice acl_document(enum acl acl);
enum acl acl_of_bucket(const struct bucket *bucket);
bool acls_are_off(const struct bucket *bucket);
/** What requests without a signature may do with the request's key, for any reason, if its object has the ACL `own`. */
enum acl acl_of_object(struct request *request, enum acl own);

#endif
