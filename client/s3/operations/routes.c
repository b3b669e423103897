/*
 * The table of operations.
 */
#include "client/s3/operations/operations.h"

/* Signatures, and what clients tell about themselves. */
#define COMMON_PARAMETERS "x-id AWSAccessKeyId Expires Signature"
#define COMMON_HEADERS                                                                                                 \
    "x-amz-content-sha256 x-amz-date x-amz-decoded-content-length x-amz-algorithm x-amz-credential x-amz-expires "     \
    "x-amz-signedheaders x-amz-signature x-amz-user-agent x-amz-api-version x-amz-te x-amz-checksum-mode"
/* Only their first line would count. */
#define SINGLE_HEADERS "if-* range content-length content-md5 x-amz-copy-* x-amz-checksum-*"

#define CHECKSUM_VALUES                                                                                                \
    " x-amz-checksum-crc32 x-amz-checksum-crc32c x-amz-checksum-crc64nvme x-amz-checksum-sha1 x-amz-checksum-sha256"
#define ALGORITHM " x-amz-checksum-algorithm x-amz-sdk-checksum-algorithm"
#define CHECKSUM CHECKSUM_VALUES ALGORITHM " x-amz-trailer"
#define PRIVATE " x-amz-acl=private x-amz-acl=bucket-owner-full-control x-amz-acl="
#define NEW_OBJECT PRIVATE " x-amz-meta-* x-amz-storage-class=STANDARD x-amz-tagging="
#define IF_ETAG " if-match if-none-match"
#define IF_ALL IF_ETAG " if-modified-since if-unmodified-since"
#define COPY                                                                                                           \
    " x-amz-copy-source x-amz-copy-source-if-match x-amz-copy-source-if-none-match "                                   \
    "x-amz-copy-source-if-modified-since x-amz-copy-source-if-unmodified-since"
#define DIRECTIVES                                                                                                     \
    " x-amz-metadata-directive=COPY x-amz-metadata-directive=REPLACE x-amz-tagging-directive=COPY "                    \
    "x-amz-tagging-directive=REPLACE x-amz-object-annotation-directive"
#define VERSION " versionId=null"
#define LISTING " prefix delimiter encoding-type=url"
#define NEVER_ARCHIVED " x-amz-optional-object-attributes=RestoreStatus"
#define READ                                                                                                           \
    VERSION " partNumber response-cache-control response-content-disposition response-content-encoding "               \
            "response-content-language response-content-type response-expires"

static enum s3_error check_xml(struct request *request)
{
    return digests_expect_checksum(&request->digests, &request->head);
}

/* The first row that fits is taken. */
static const struct operation operations[] = {
    {"ListBuckets", "GET", ON_SERVICE, ACCESS_NONE, NULL, list_buckets, "prefix max-buckets continuation-token",
     .lists = true},

    {"CreateBucket", "PUT", ON_BUCKET, ACCESS_NONE, NULL, create_bucket, "",
     PRIVATE CHECKSUM " x-amz-bucket-object-lock-enabled=false x-amz-object-ownership=BucketOwnerEnforced", check_xml,
     BODY_XML, .lists = true},
    {"HeadBucket", "HEAD", ON_BUCKET, ACCESS_READ, NULL, .run = head_bucket},
    {"DeleteBucket", "DELETE", ON_BUCKET, ACCESS_OWNER, NULL, delete_bucket, .lists = true},
    {"DeleteObjects", "POST", ON_BUCKET, ACCESS_WRITE, "delete", delete_objects, "",
     CHECKSUM " x-amz-bypass-governance-retention", check_xml, .body = BODY_XML},
    {"GetBucketLocation", "GET", ON_BUCKET, ACCESS_READ, "location", .run = get_bucket_location},
    {"GetBucketVersioning", "GET", ON_BUCKET, ACCESS_READ, "versioning", .run = get_bucket_versioning},
    {"GetBucketAcl", "GET", ON_BUCKET, ACCESS_READ, "acl", .run = get_bucket_acl},
    {"GetBucketPolicy", "GET", ON_BUCKET, ACCESS_READ, "policy", .run = get_bucket_setting},
    {"GetBucketCors", "GET", ON_BUCKET, ACCESS_READ, "cors", .run = get_bucket_setting},
    {"GetBucketLifecycle", "GET", ON_BUCKET, ACCESS_READ, "lifecycle", .run = get_bucket_setting},
    {"GetBucketTagging", "GET", ON_BUCKET, ACCESS_READ, "tagging", .run = get_bucket_setting},
    {"ListMultipartUploads", "GET", ON_BUCKET, ACCESS_WRITE, "uploads", list_uploads,
     LISTING " max-uploads key-marker upload-id-marker", .lists = true},
    {"ListObjectVersions", "GET", ON_BUCKET, ACCESS_READ, "versions", list_object_versions,
     LISTING " max-keys key-marker version-id-marker=null version-id-marker=", NEVER_ARCHIVED, .lists = true},
    {"ListObjectsV2", "GET", ON_BUCKET, ACCESS_READ, "list-type", list_objects_v2,
     LISTING " max-keys continuation-token start-after fetch-owner", NEVER_ARCHIVED, .lists = true},
    {"ListObjects", "GET", ON_BUCKET, ACCESS_READ, NULL, list_objects, LISTING " max-keys marker", NEVER_ARCHIVED,
     .lists = true},

    {"ListParts", "GET", ON_OBJECT, ACCESS_WRITE, "uploadId", list_parts, "max-parts part-number-marker",
     .lists = true},
    {"GetObjectAcl", "GET", ON_OBJECT, ACCESS_READ, "acl", get_object_acl, .parameters = VERSION},
    {"GetObjectTagging", "GET", ON_OBJECT, ACCESS_NONE, "tagging", get_object_tagging, .parameters = VERSION},
    {"GetObjectAttributes", "GET", ON_OBJECT, ACCESS_NONE, "attributes", get_object_attributes, VERSION,
     .headers = "x-amz-object-attributes x-amz-max-parts x-amz-part-number-marker"},
    {"GetObject", "GET", ON_OBJECT, ACCESS_NONE, NULL, get_object, READ, .headers = IF_ALL " range if-range"},
    {"HeadObject", "HEAD", ON_OBJECT, ACCESS_NONE, NULL, get_object, READ, .headers = IF_ALL " range if-range"},
    {"UploadPartCopy", "PUT", ON_OBJECT, ACCESS_WRITE, "uploadId", copy_object, "partNumber",
     COPY " x-amz-copy-source-range", check_put, .is_copy = true},
    {"UploadPart", "PUT", ON_OBJECT, ACCESS_WRITE, "uploadId", put_object, "partNumber", CHECKSUM, check_put,
     .body = BODY_DATA},
    {"CopyObject", "PUT", ON_OBJECT, ACCESS_WRITE, NULL, copy_object, "", COPY DIRECTIVES NEW_OBJECT ALGORITHM IF_ETAG,
     check_put, .is_copy = true},
    {"PutObject", "PUT", ON_OBJECT, ACCESS_WRITE, NULL, put_object, "",
     NEW_OBJECT CHECKSUM IF_ETAG " x-amz-checksum-type=FULL_OBJECT", check_put, .body = BODY_DATA},
    /* Some clients repeat here the headers of their copy, and at the end those of the upload's start. */
    {"CreateMultipartUpload", "POST", ON_OBJECT, ACCESS_WRITE, "uploads", create_upload, "",
     DIRECTIVES NEW_OBJECT ALGORITHM " x-amz-checksum-type", .check = check_put},
    {"CompleteMultipartUpload", "POST", ON_OBJECT, ACCESS_WRITE, "uploadId", complete_upload, "",
     NEW_OBJECT CHECKSUM_VALUES ALGORITHM IF_ETAG " x-amz-checksum-type x-amz-mp-object-size", NULL, BODY_XML,
     .lists = true},
    {"AbortMultipartUpload", "DELETE", ON_OBJECT, ACCESS_WRITE, "uploadId", abort_upload, .lists = true},
    {"DeleteObject", "DELETE", ON_OBJECT, ACCESS_WRITE, NULL, delete_object, VERSION,
     .headers = IF_ETAG " x-amz-bypass-governance-retention"},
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

static bool takes_parameter(const struct request *request, struct field field)
{
    const struct operation *operation = request->operation;
    /* A URL of signature version 2 repeats these headers. */
    const char *repeated = request->signature.version == SIGNATURE_V2 ? "content-type content-md5" : NULL;
    return text_is(operation->selector, field.name) || text_begins(field.name, "x-amz-") ||
           is_listed(operation->parameters, field, strncmp) || is_listed(COMMON_PARAMETERS, field, strncmp) ||
           is_listed(repeated, field, strncmp) || S3_PLANTED("s3-subresource-ignored");
}

static bool takes_header(const struct operation *operation, struct field field)
{
    return !is_listed("x-amz-* if-* range content-range", field, strncasecmp) ||
           is_listed(COMMON_HEADERS, field, strncasecmp) || is_listed(operation->headers, field, strncasecmp);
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
        if (takes_parameter(request, *field))
            continue;
        request->operation = NULL;
        return request_fail(request, S3_NOT_IMPLEMENTED, "the parameter %.60s, or its value", field->name);
    }
    for (const struct field *field = head->headers; field < head->headers + head->header_count; field++) {
        if (!takes_header(request->operation, *field))
            return request_fail(request, S3_NOT_IMPLEMENTED, "the header %.60s, or its value", field->name);
        if (is_listed(SINGLE_HEADERS, *field, strncasecmp) && !text_is(head_header(head, field->name), field->value))
            return request_fail(request, S3_BAD_ARGUMENT, "the header %.60s comes twice", field->name);
    }
    return S3_OK;
}
