/*
 * The errors that clients get. Several share one code of S3, and differ in their message.
 */
#ifndef GATEWAY_S3_PROTOCOL_ERROR_H
#define GATEWAY_S3_PROTOCOL_ERROR_H

/* clang-format off */
#define S3_ERRORS(ROW) \
    ROW(BAD_URI, 400, "InvalidURI", "The URI is malformed, repeats a parameter, or has the byte 0.") \
    ROW(HEAD_TOO_LARGE, 400, "RequestHeaderSectionTooLarge", "The limits are 256 headers in 24 KiB, and 16 KiB of URI.") \
    ROW(BAD_BUCKET_NAME, 400, "InvalidBucketName", "A bucket needs a DNS name of 3 to 63 characters, in lower case.") \
    ROW(KEY_TOO_LONG, 400, "KeyTooLongError", "A key can have at most 896 bytes.") \
    ROW(BAD_ARGUMENT, 400, "InvalidArgument", "An argument is not valid.") \
    ROW(BAD_REQUEST, 400, "InvalidRequest", "The request is not valid.") \
    ROW(BAD_XML, 400, "MalformedXML", "The XML is malformed, has a DOCTYPE, or has too few or too many entries.") \
    ROW(XML_TOO_LARGE, 400, "MaxMessageLengthExceeded", "The body of this request can have at most 2 MiB.") \
    ROW(METADATA_TOO_LARGE, 400, "MetadataTooLarge", "Metadata can have 2 KiB, and 7 KiB with headers and tags.") \
    ROW(TOO_LARGE, 400, "EntityTooLarge", "One request can write 5 GiB, and a multipart upload 5 TiB.") \
    ROW(PART_TOO_SMALL, 400, "EntityTooSmall", "Every part except the last needs at least 5 MiB.") \
    ROW(BAD_PART, 400, "InvalidPart", "There is no part with this number, ETag and checksum.") \
    ROW(BAD_PART_ORDER, 400, "InvalidPartOrder", "The numbers of the parts must ascend.") \
    ROW(WRONG_LENGTH, 400, "IncompleteBody", "The body differs from its announced length; nothing was changed.") \
    ROW(BAD_CHUNK, 400, "IncompleteBody", "The chunks of the body are malformed or cut off; nothing was changed.") \
    ROW(BAD_TRAILER, 400, "MalformedTrailerError", "The trailer differs from x-amz-trailer; nothing was changed.") \
    ROW(BAD_MD5, 400, "InvalidDigest", "Content-MD5 must be 16 bytes in base64.") \
    ROW(WRONG_MD5, 400, "BadDigest", "Content-MD5 does not match the body; nothing was changed.") \
    ROW(WRONG_CHECKSUM, 400, "BadDigest", "The checksum does not match the data; nothing was changed.") \
    ROW(WRONG_SHA256, 400, "XAmzContentSHA256Mismatch", "The SHA-256 does not match the body; nothing was changed.") \
    ROW(BAD_SHA256, 400, "InvalidArgument", "x-amz-content-sha256 is missing or not valid; try UNSIGNED-PAYLOAD.") \
    ROW(BAD_ALGORITHM, 400, "InvalidRequest", "Give one checksum, in the algorithm of the request and its upload.") \
    ROW(BAD_AUTHORIZATION, 400, "AuthorizationHeaderMalformed", "The signature or its date is malformed.") \
    ROW(BAD_PRESIGNING, 400, "AuthorizationQueryParametersError", "The URL is malformed, or lasts over 7 days.") \
    ROW(BAD_TAG, 400, "InvalidTag", "Up to 10 distinct tags (bucket: 50), of 128 and 256 characters.") \
    ROW(BAD_POLICY, 400, "MalformedPolicy", "The gateway would not enforce this policy; nothing was changed.") \
    ROW(SETTING_TOO_LARGE, 400, "MaxMessageLengthExceeded", "A setting of a bucket can have at most 20 KiB.") \
    ROW(BAD_FORM, 400, "MalformedPOSTRequest", "The form must be multipart/form-data, with its field \"file\" last.") \
    ROW(FORM_TOO_LARGE, 400, "MaxPostPreDataLengthExceededError", "The limit is 64 fields in 24 KiB.") \
    ROW(BAD_FORM_POLICY, 400, "InvalidPolicyDocument", "The form's policy is not valid.") \
    ROW(FILE_TOO_SMALL, 400, "EntityTooSmall", "The file is smaller than the form's policy allows.") \
    ROW(FILE_TOO_LARGE, 400, "EntityTooLarge", "The file is larger than the form's policy allows, or than 5 GiB.") \
    ROW(NO_ACLS, 400, "AccessControlListNotSupported", "The bucket has BucketOwnerEnforced; use its policy.") \
    ROW(ACL_IN_USE, 400, "InvalidBucketAclWithObjectOwnership", "BucketOwnerEnforced needs the ACL private.") \
    ROW(DENIED, 403, "AccessDenied", "This user has no permission for that; an admin can grant it.") \
    ROW(ONLY_APPENDS, 403, "AccessDenied", "The key exists, and this user may only create new ones.") \
    ROW(FORM_DENIED, 403, "AccessDenied", "The form's policy does not allow this upload.") \
    ROW(CORS_DENIED, 403, "AccessForbidden", "No CORS rule of the bucket allows this origin, method and headers.") \
    ROW(UNSIGNED, 403, "AccessDenied", "The request needs a signature.") \
    ROW(UNSIGNED_HEADER, 403, "AccessDenied", "The signature must cover Host and every x-amz header.") \
    ROW(EXPIRED, 403, "AccessDenied", "The presigned URL has expired.") \
    ROW(GATEWAY_DENIED, 403, "AccessDenied", "The gateway's own keys do not allow this.") \
    ROW(SKEWED, 403, "RequestTimeTooSkewed", "The clocks of client and gateway differ by more than 15 minutes.") \
    ROW(UNKNOWN_KEY, 403, "InvalidAccessKeyId", "No user has this access key. If a file has it, reload the gateway.") \
    ROW(WRONG_SIGNATURE, 403, "SignatureDoesNotMatch", "The request was signed with another secret, URL or header.") \
    ROW(NO_BUCKET, 404, "NoSuchBucket", "The bucket does not exist.") \
    ROW(NO_KEY, 404, "NoSuchKey", "The key does not exist.") \
    ROW(NO_UPLOAD, 404, "NoSuchUpload", "The upload does not exist: it was completed or aborted, or has expired.") \
    ROW(NO_POLICY, 404, "NoSuchBucketPolicy", "The bucket has no policy.") \
    ROW(NO_CORS, 404, "NoSuchCORSConfiguration", "The bucket has no CORS rules.") \
    ROW(NO_LIFECYCLE, 404, "NoSuchLifecycleConfiguration", "The bucket has no lifecycle rules.") \
    ROW(NO_TAGS, 404, "NoSuchTagSet", "The bucket has no tags.") \
    ROW(NO_ENCRYPTION, 404, "ServerSideEncryptionConfigurationNotFoundError", "The gateway has no value keys.") \
    ROW(NO_LOCK, 404, "ObjectLockConfigurationNotFoundError", "Buckets have no object lock.") \
    ROW(NO_RETENTION, 404, "NoSuchObjectLockConfiguration", "Objects have no retention and no legal hold.") \
    ROW(NO_WEBSITE, 404, "NoSuchWebsiteConfiguration", "Buckets have no website.") \
    ROW(NO_REPLICATION, 404, "ReplicationConfigurationNotFoundError", "Buckets have no replication rules.") \
    ROW(NO_ACCESS_BLOCK, 404, "NoSuchPublicAccessBlockConfiguration", "Buckets have no public access block.") \
    ROW(NO_OWNERSHIP, 404, "OwnershipControlsNotFoundError", "The bucket has no ownership controls.") \
    ROW(BUCKET_EXISTS, 409, "BucketAlreadyExists", "Another user has a bucket of this name.") \
    ROW(OTHER_ACL, 409, "BucketAlreadyOwnedByYou", "The bucket exists with another ACL; use PutBucketAcl.") \
    ROW(OTHER_OWNERSHIP, 409, "BucketAlreadyOwnedByYou", "The bucket exists with ACLs; use PutBucketOwnershipControls.") \
    ROW(STAYS_PUBLIC, 409, "InvalidBucketState", "The policy is now as requested, but the bucket is still public.") \
    ROW(PREFIX_IN_USE, 409, "BucketAlreadyExists", "The pool has objects below this name; the user needs --write.") \
    ROW(NOT_EMPTY, 409, "BucketNotEmpty", "The bucket has objects; delete them first.") \
    ROW(NO_LENGTH, 411, "MissingContentLength", "The request needs Content-Length.") \
    ROW(PRECONDITION, 412, "PreconditionFailed", "A condition of the request does not hold.") \
    ROW(SOURCE_CHANGED, 412, "PreconditionFailed", "The object was replaced or deleted during its copy to itself.") \
    ROW(BAD_RANGE, 416, "InvalidRange", "The range is outside the object.") \
    ROW(INTERNAL, 500, "InternalError", "The request has failed.") \
    ROW(UNKNOWN_OUTCOME, 500, "InternalError", "The write may have taken effect; repeat it.") \
    ROW(SETTING_LOST, 500, "InternalError", "A gateway of release 0.2.0 has dropped this setting; put or delete it.") \
    ROW(NO_SPOOL, 503, "SlowDown", "The gateway cannot use its temporary file; see its log.") \
    ROW(NOT_IMPLEMENTED, 501, "NotImplemented", "The gateway does not offer this; nothing was changed.") \
    ROW(OTHER_SIGNATURE, 501, "NotImplemented", "Use signature version 4 (AWS4-HMAC-SHA256).") \
    ROW(UNAVAILABLE, 503, "SlowDown", "The cluster is unavailable or busy; try again.") \
    ROW(NO_MEMORY, 503, "SlowDown", "The gateway has no memory for this request; try again, or raise --memory.") \
    ROW(FULL, 507, "InsufficientStorage", "The cluster is full; nothing was changed.")
/* clang-format on */

enum s3_error {
    S3_OK = 0,
#define ROW(name, status, code, message) S3_##name,
    S3_ERRORS(ROW)
#undef ROW
};

struct s3_error_row {
    unsigned status;
    const char *code;
    const char *message;
};

struct s3_error_row s3_error_row(enum s3_error error);

#endif
