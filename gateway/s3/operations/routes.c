/*
 * The table of operations.
 */
#include "gateway/s3/operations/operations.h"

/*
 * What changes the meaning of a request, and so is refused unless its operation takes it. All else is ignored. But a
 * write never has an unknown parameter without a value: that would be an operation which S3 has added.
 */
#define OBJECT_PARAMETERS                                                                                              \
    "acl attributes legal-hold partNumber restore retention select tagging torrent uploadId uploads versionId"
#define BUCKET_PARAMETERS                                                                                              \
    "abac accelerate analytics cors delete encoding-type encryption events intelligent-tiering inventory lifecycle "   \
    "location logging metadataConfiguration metadataTable metrics notification object-lock ownershipControls policy "  \
    "policyStatus publicAccessBlock renameObject replication requestPayment session version-id-marker versioning "     \
    "versions website"
#define READ_HEADERS "x-amz-security-token x-amz-server-side-encryption-customer-*"
#define WRITE_HEADERS                                                                                                  \
    "content-range if-* range x-amz-acl x-amz-bucket-* x-amz-checksum-* x-amz-copy-* x-amz-grant-* x-amz-if-* "        \
    "x-amz-metadata-* x-amz-mfa x-amz-mp-* x-amz-object-* x-amz-rename-* x-amz-sdk-checksum-* x-amz-security-token "   \
    "x-amz-server-side-* x-amz-storage-class x-amz-tagging* x-amz-trailer x-amz-website-* x-amz-write-*"
#define COMMON_HEADERS "x-amz-security-token= x-amz-checksum-mode"
/* Only their first line would count. */
#define SINGLE_HEADERS "if-* range content-length content-md5 x-amz-acl x-amz-copy-* x-amz-checksum-* x-amz-tagging"

#define CHECKSUM_VALUES                                                                                                \
    " x-amz-checksum-crc32 x-amz-checksum-crc32c x-amz-checksum-crc64nvme x-amz-checksum-sha1 x-amz-checksum-sha256"
#define ALGORITHM " x-amz-checksum-algorithm x-amz-sdk-checksum-algorithm"
#define CHECKSUM CHECKSUM_VALUES ALGORITHM " x-amz-trailer"
#define ENCRYPTION "x-amz-server-side-encryption"
#define NEW_OBJECT                                                                                                     \
    " x-amz-acl x-amz-tagging x-amz-storage-class= x-amz-storage-class=STANDARD "                                      \
    "x-amz-storage-class=REDUCED_REDUNDANCY " ENCRYPTION "=AES256"
#define IF_ETAG " if-match if-none-match"
#define COPY                                                                                                           \
    " x-amz-copy-source x-amz-copy-source-if-match x-amz-copy-source-if-none-match "                                   \
    "x-amz-copy-source-if-modified-since x-amz-copy-source-if-unmodified-since"
#define DIRECTIVES                                                                                                     \
    " x-amz-metadata-directive=COPY x-amz-metadata-directive=REPLACE x-amz-tagging-directive=COPY "                    \
    "x-amz-tagging-directive=REPLACE x-amz-object-annotation-directive"
#define VERSION " versionId=null"
#define LISTING " encoding-type=url encoding-type="
#define READ VERSION " partNumber"

static enum s3_error check_document(struct request *request)
{
    return digests_expect_checksum(&request->digests, &request->head);
}

#define DOCUMENT(more_headers) .headers = CHECKSUM more_headers, .check = check_document, .body = BODY_DOCUMENT
#define SETTING(name, selector, which)                                                                                 \
    {"GetBucket" name, "GET", ON_BUCKET, ACTION_GET_SETTING, selector, get_setting, .setting = (which)},               \
        {"PutBucket" name, "PUT", ON_BUCKET, ACTION_MANAGE, selector, put_setting, DOCUMENT(""), .setting = (which)},  \
    {                                                                                                                  \
        "DeleteBucket" name, "DELETE", ON_BUCKET, ACTION_MANAGE, selector, delete_setting, .setting = (which)          \
    }
#define GET_FIXED(name, selector) {"GetBucket" name, "GET", ON_BUCKET, ACTION_GET_SETTING, selector, .run = get_fixed}
#define FIXED(name, selector)                                                                                          \
    GET_FIXED(name, selector),                                                                                         \
    {                                                                                                                  \
        "DeleteBucket" name, "DELETE", ON_BUCKET, ACTION_MANAGE, selector, .run = delete_fixed                         \
    }

/* The first row that fits is taken. */
static const struct operation operations[] = {
    {"ListBuckets", "GET", ON_SERVICE, ACTION_NONE, NULL, list_buckets, .lists = true},

    SETTING("Policy", "policy", SETTING_POLICY),
    SETTING("Cors", "cors", SETTING_CORS),
    SETTING("Lifecycle", "lifecycle", SETTING_LIFECYCLE),
    SETTING("Tagging", "tagging", SETTING_TAGS),
    {"GetBucketAcl", "GET", ON_BUCKET, ACTION_GET_SETTING, "acl", .run = get_bucket_acl},
    {"PutBucketAcl", "PUT", ON_BUCKET, ACTION_MANAGE, "acl", put_bucket_acl, DOCUMENT(" x-amz-acl")},
    {"GetBucketOwnershipControls", "GET", ON_BUCKET, ACTION_GET_SETTING, "ownershipControls", .run = get_ownership},
    {"PutBucketOwnershipControls", "PUT", ON_BUCKET, ACTION_MANAGE, "ownershipControls", put_ownership, DOCUMENT("")},
    {"DeleteBucketOwnershipControls", "DELETE", ON_BUCKET, ACTION_MANAGE, "ownershipControls", .run = delete_ownership},
    GET_FIXED("Accelerate", "accelerate"),
    GET_FIXED("Logging", "logging"),
    GET_FIXED("Notification", "notification"),
    GET_FIXED("ObjectLock", "object-lock"),
    GET_FIXED("RequestPayment", "requestPayment"),
    GET_FIXED("Versioning", "versioning"),
    FIXED("Encryption", "encryption"),
    FIXED("PublicAccessBlock", "publicAccessBlock"),
    FIXED("Replication", "replication"),
    FIXED("Website", "website"),

    {"CreateBucket", "PUT", ON_BUCKET, ACTION_NONE, NULL, create_bucket,
     DOCUMENT(" x-amz-acl x-amz-bucket-object-lock-enabled=false x-amz-object-ownership"), .lists = true},
    {"HeadBucket", "HEAD", ON_BUCKET, ACTION_LIST, NULL, .run = head_bucket},
    {"DeleteBucket", "DELETE", ON_BUCKET, ACTION_MANAGE, NULL, delete_bucket, .lists = true},
    {"DeleteObjects", "POST", ON_BUCKET, ACTION_DELETE, "delete", delete_objects, DOCUMENT("")},
    {"PostObject", "POST", ON_BUCKET, ACTION_PUT, NULL, post_object, "", NEW_OBJECT CHECKSUM_VALUES ALGORITHM,
     check_post, .body = BODY_FORM},
    {"GetBucketLocation", "GET", ON_BUCKET, ACTION_LOCATE, "location", .run = get_bucket_location},
    {"ListMultipartUploads", "GET", ON_BUCKET, ACTION_LIST_UPLOADS, "uploads", list_uploads, LISTING, .lists = true},
    {"ListObjectVersions", "GET", ON_BUCKET, ACTION_LIST_VERSIONS, "versions", list_object_versions,
     LISTING " version-id-marker=null version-id-marker=", .lists = true},
    {"ListObjectsV2", "GET", ON_BUCKET, ACTION_LIST, "list-type", list_objects_v2, LISTING, .lists = true},
    {"ListObjects", "GET", ON_BUCKET, ACTION_LIST, NULL, list_objects, LISTING, .lists = true},

    {"GetObjectAcl", "GET", ON_OBJECT, ACTION_NONE, "acl", get_object_acl, .parameters = VERSION},
    {"PutObjectAcl", "PUT", ON_OBJECT, ACTION_PUT_ACL, "acl", put_object_acl, VERSION, DOCUMENT(" x-amz-acl")},
    {"GetObjectTagging", "GET", ON_OBJECT, ACTION_NONE, "tagging", get_object_tagging, .parameters = VERSION},
    {"PutObjectTagging", "PUT", ON_OBJECT, ACTION_PUT_TAGS, "tagging", put_object_tagging, VERSION, DOCUMENT("")},
    {"DeleteObjectTagging", "DELETE", ON_OBJECT, ACTION_DELETE_TAGS, "tagging", delete_object_tagging,
     .parameters = VERSION},
    {"GetObjectRetention", "GET", ON_OBJECT, ACTION_NONE, "retention", get_retention, .parameters = VERSION},
    {"GetObjectLegalHold", "GET", ON_OBJECT, ACTION_NONE, "legal-hold", get_retention, .parameters = VERSION},

    {"ListParts", "GET", ON_OBJECT, ACTION_LIST_PARTS, "uploadId", list_parts, .lists = true},
    {"GetObjectAttributes", "GET", ON_OBJECT, ACTION_NONE, "attributes", get_object_attributes, .parameters = VERSION},
    {"GetObject", "GET", ON_OBJECT, ACTION_NONE, NULL, get_object, .parameters = READ},
    {"HeadObject", "HEAD", ON_OBJECT, ACTION_NONE, NULL, get_object, .parameters = READ},
    {"UploadPartCopy", "PUT", ON_OBJECT, ACTION_PUT, "uploadId", copy_object, "partNumber",
     COPY " x-amz-copy-source-range " ENCRYPTION "=AES256", check_copy, .is_copy = true},
    {"UploadPart", "PUT", ON_OBJECT, ACTION_PUT, "uploadId", put_object, "partNumber",
     CHECKSUM " " ENCRYPTION "=AES256", check_put, .body = BODY_DATA},
    {"CopyObject", "PUT", ON_OBJECT, ACTION_PUT, NULL, copy_object, "", COPY DIRECTIVES NEW_OBJECT ALGORITHM IF_ETAG,
     check_copy, .is_copy = true},
    {"PutObject", "PUT", ON_OBJECT, ACTION_PUT, NULL, put_object, "",
     NEW_OBJECT CHECKSUM IF_ETAG " x-amz-checksum-type=FULL_OBJECT", check_put, .body = BODY_DATA},
    /* Some clients repeat here the headers of their copy, and at the end those of the upload's start. */
    {"CreateMultipartUpload", "POST", ON_OBJECT, ACTION_PUT, "uploads", create_upload, "",
     DIRECTIVES NEW_OBJECT ALGORITHM " x-amz-checksum-type", .check = check_put},
    {"CompleteMultipartUpload", "POST", ON_OBJECT, ACTION_PUT, "uploadId", complete_upload, "",
     NEW_OBJECT CHECKSUM_VALUES ALGORITHM IF_ETAG " x-amz-checksum-type x-amz-mp-object-size", NULL, BODY_DOCUMENT,
     .lists = true},
    {"AbortMultipartUpload", "DELETE", ON_OBJECT, ACTION_ABORT, "uploadId", abort_upload, .lists = true},
    {"DeleteObject", "DELETE", ON_OBJECT, ACTION_DELETE, NULL, delete_object, VERSION, .headers = IF_ETAG},
};

/* `list` may be NULL. Only names of headers ignore case. */
static bool is_listed(const char *list, struct field field, int (*compare)(const char *, const char *, size_t))
{
    for (struct slice item; list && list_next(&list, ' ', &item);) {
        const char *word = (const char *)item.at;
        const size_t bytes = strcspn(word, "=* ");
        if (compare(word, field.name, bytes) != 0 || (field.name[bytes] && word[bytes] != '*'))
            continue;
        if (word[bytes] != '=' ||
            (bytes + 1 + strlen(field.value) == item.bytes && text_begins(word + bytes + 1, field.value)))
            return true;
    }
    return false;
}

static bool is_read(const struct operation *operation)
{
    return text_is(operation->method, "GET") || text_is(operation->method, "HEAD");
}

/* A link to an object may have any parameter that means nothing for objects. */
static bool takes_parameter(const struct operation *operation, struct field field)
{
    if (text_is(operation->selector, field.name) || is_listed(operation->parameters, field, strncmp) ||
        text_begins(field.name, "x-amz-") || S3_PLANTED("s3-subresource-ignored"))
        return true;
    if (is_listed(OBJECT_PARAMETERS, field, strncmp))
        return false;
    if (is_read(operation) && operation->level == ON_OBJECT)
        return true;
    return !is_listed(BUCKET_PARAMETERS, field, strncmp) && (is_read(operation) || field.value[0]);
}

static bool takes_header(const struct operation *operation, struct field field)
{
    return !is_listed(is_read(operation) ? READ_HEADERS : WRITE_HEADERS, field, strncasecmp) ||
           is_listed(COMMON_HEADERS, field, strncasecmp) || is_listed(operation->headers, field, strncasecmp);
}

enum s3_error route_check_headers(struct request *request, const struct head *head)
{
    for (const struct field *field = head->headers; field < head->headers + head->header_count; field++) {
        if (!takes_header(request->operation, *field))
            return request_fail(request, S3_NOT_IMPLEMENTED, "the header %.60s, or its value", field->name);
        if (is_listed(SINGLE_HEADERS, *field, strncasecmp) && !text_is(head_header(head, field->name), field->value))
            return request_fail(request, S3_BAD_ARGUMENT, "the header %.60s comes twice", field->name);
    }
    request->asks_for_encryption = !is_read(request->operation) && head_header(head, ENCRYPTION);
    if (request->asks_for_encryption && !request->gateway->is_encrypted)
        return request_fail(request, S3_NOT_IMPLEMENTED, ENCRYPTION " needs a gateway with value keys");
    return S3_OK;
}

static const struct operation *find(const struct head *head)
{
    const unsigned level = head->key[0] ? ON_OBJECT : head->bucket[0] ? ON_BUCKET : ON_SERVICE;
    for (const struct operation *row = operations; row < operations + sizeof operations / sizeof *row; row++)
        if (row->level == level && text_is(head->method, row->method) &&
            (!row->selector || head_parameter(head, row->selector)) &&
            (!row->is_copy || head_header(head, "x-amz-copy-source")))
            return row;
    return NULL;
}

enum s3_error route(struct request *request)
{
    const struct head *head = &request->head;
    request->operation = find(head);
    if (!request->operation)
        return request_fail(request, S3_NOT_IMPLEMENTED, "this kind of %.20s request", head->method);
    for (const struct field *field = head->parameters; field < head->parameters + head->parameter_count; field++) {
        if (takes_parameter(request->operation, *field))
            continue;
        request->operation = NULL;
        return request_fail(request, S3_NOT_IMPLEMENTED, "the parameter %.60s, or its value", field->name);
    }
    return route_check_headers(request, head);
}
