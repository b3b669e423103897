/*
 * Creates, lists and deletes buckets (docs/internals/s3.md, "Buckets").
 */
#include "core/os/clock.h"
#include "gateway/s3/access.h"
#include "gateway/s3/bucket.h"
#include "gateway/s3/operations/operations.h"
#include "net/crypto/secret_file.h"

enum { LISTED_COUNT_MAX = 10000 };

/* ---------------------------------------------------------------- reading */

struct bucket_page {
    const struct user *user;
    FILE *to;
    uint64_t left_count;
    bool is_truncated;
    struct bucket last;
    char unreadable[BUCKET_NAME_BYTES_MAX + 1];
};

static bool print_bucket(const struct areg_object_info *record, void *arg)
{
    struct bucket_page *page = arg;
    struct bucket bucket = {0};
    const bool is_valid = bucket_decode(record, &bucket);
    if (!is_valid)
        text_copy(page->unreadable, sizeof page->unreadable, bucket_name_of(record));
    if (!is_valid || user_access(page->user, bucket.name, bucket.owner) == ACCESS_NONE)
        return true;
    page->is_truncated = page->left_count-- == 0;
    if (page->is_truncated)
        return false;
    page->last = bucket;
    fputs("<Bucket>", page->to);
    xml_print(page->to, "Name", bucket.name);
    xml_print_time(page->to, "CreationDate", bucket.created_s * UINT64_C(1000));
    fputs("</Bucket>", page->to);
    return true;
}

enum s3_error list_buckets(struct request *request)
{
    const char *prefix = head_parameter(&request->head, "prefix");
    const char *token = head_parameter(&request->head, "continuation-token");
    struct bucket_page page = {.user = &request->user, .left_count = LISTED_COUNT_MAX};
    if (!request->user.name[0])
        return S3_UNSIGNED;
    if (request_parameter(request, "max-buckets", &page.left_count) || page.left_count - 1 >= LISTED_COUNT_MAX)
        return request_fail(request, S3_BAD_ARGUMENT, "max-buckets must be 1 to 10000");
    char names[2][2 * BUCKET_NAME_BYTES_MAX];
    snprintf(names[0], sizeof *names, BUCKETS_PREFIX "%s", prefix ? prefix : "");
    snprintf(names[1], sizeof *names, BUCKETS_PREFIX "%s", token ? token : "");
    const struct areg_object_query query = {.flags = AREG_OBJECT_AFTER,
                                            .prefix = names[0],
                                            .prefix_bytes = strlen(names[0]),
                                            .start = names[1],
                                            .start_bytes = strlen(names[1])};
    page.to = reply_xml(request, XML_ROOT("ListAllMyBucketsResult"));
    xml_print_user(page.to, "Owner", request->user.name);
    fputs("<Buckets>", page.to);
    const enum areg_error error = areg_object_list(request->client, &query, print_bucket, &page);
    fputs("</Buckets>", page.to);
    xml_print(page.to, "ContinuationToken", page.is_truncated ? page.last.name : NULL);
    xml_print(page.to, "Prefix", prefix);
    fputs("</ListAllMyBucketsResult>", page.to);
    /* With the wrong value keys, the pool would look empty. */
    if (!error && page.unreadable[0] && bucket_read(request, page.unreadable, &request->bucket) == S3_GATEWAY_DENIED)
        return S3_GATEWAY_DENIED;
    return request_outcome(request, error);
}

static bool is_region(const char *text)
{
    return !text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_")];
}

static const char *region_of(const struct bucket *bucket, const char *fallback)
{
    return bucket->region[0] && is_region(bucket->region) ? bucket->region : fallback;
}

enum s3_error head_bucket(struct request *request)
{
    reply_header(request, "x-amz-bucket-region", "%s", region_of(&request->bucket, "us-east-1"));
    return S3_OK;
}

enum s3_error get_bucket_location(struct request *request)
{
    fprintf(reply_xml(request, XML_ROOT("LocationConstraint")), "%s</LocationConstraint>",
            region_of(&request->bucket, ""));
    return S3_OK;
}

/* ---------------------------------------------------------------- creating and deleting */

static enum s3_error take_region(const char *path, const char *text, void *arg)
{
    struct request *request = arg;
    if (!text_is(path, "LocationConstraint"))
        return request_fail(request, S3_NOT_IMPLEMENTED, "the element %s", path);
    if (!is_region(text) || !text_copy(request->bucket.region, sizeof request->bucket.region, slice_of_text(text)))
        return request_fail(request, S3_BAD_ARGUMENT, "a region has up to 63 letters, digits and dashes");
    return S3_OK;
}

/* Some clients create their bucket before each upload, so that succeeds for all who may write to it. */
static enum s3_error check_existing(struct request *request)
{
    __attribute__((cleanup(bucket_fini))) struct bucket existing = {0};
    const enum acl wanted = acl_of_bucket(&request->bucket);
    const enum s3_error error = bucket_read(request, request->head.bucket, &existing);
    if (error && error != S3_NO_BUCKET)
        return error;
    if (error || user_access(&request->user, existing.name, existing.owner) < ACCESS_APPEND)
        return !request->user.creates_buckets ? S3_DENIED : error ? error : S3_BUCKET_EXISTS;
    if (acls_are_off(&request->bucket) && !acls_are_off(&existing))
        return S3_OTHER_OWNERSHIP;
    return wanted == ACL_PRIVATE || wanted == acl_of_bucket(&existing) ? S3_OK : S3_OTHER_ACL;
}

static enum s3_error take_acl(struct request *request)
{
    const char *ownership = head_header(&request->head, "x-amz-object-ownership");
    const bool is_enforced = text_is(ownership, OWNER_ENFORCED);
    enum acl acl;
    const enum s3_error error = acl_parse(request, head_header(&request->head, "x-amz-acl"), &acl);
    if (error)
        return error;
    if (ownership && ownership[0] && !is_enforced && !list_has("BucketOwnerPreferred ObjectWriter", ' ', ownership))
        return request_fail(request, S3_BAD_ARGUMENT,
                            "the ownership is " OWNER_ENFORCED ", BucketOwnerPreferred or ObjectWriter");
    if (is_enforced && acl != ACL_PRIVATE)
        return S3_ACL_IN_USE;
    const struct slice document = is_enforced ? slice_of_text(OWNER_ENFORCED) : acl_document(acl);
    return bucket_set(&request->bucket, SETTING_ACL, document) ? S3_OK : S3_NO_MEMORY;
}

enum s3_error create_bucket(struct request *request)
{
    struct bucket *bucket = &request->bucket;
    const struct slice body = slice_borrow(request->body.at, request->body.bytes);
    if (!secret_generate(&bucket->id, sizeof bucket->id))
        return S3_INTERNAL;
    bucket->id = S3_PLANTED("s3-bucket-no-id") ? 1 : bucket->id | 1;
    bucket->created_s = (uint32_t)(clock_wall_ns() / 1000000000);
    memcpy(bucket->name, request->head.bucket, sizeof bucket->name);
    memcpy(bucket->owner, request->user.name, sizeof bucket->owner);
    reply_header(request, "Location", "/%s", bucket->name);
    enum s3_error error = take_acl(request);
    if (!error && body.bytes > 0)
        error = xml_read(body, "CreateBucketConfiguration", take_region, request);
    for (uint64_t since_ns = 0; !error; error = request_back_off(request, &since_ns)) {
        if ((error = check_existing(request)) != S3_NO_BUCKET)
            return error;
        /* Objects that were written without a gateway would become this user's. */
        if (user_access(&request->user, bucket->name, "") < ACCESS_WRITE &&
            (error = bucket_check_empty(request, request->name, S3_PREFIX_IN_USE)))
            return error;
        const enum areg_error outcome = bucket_write(request, bucket, NULL);
        if (outcome != AREG_ESTALE)
            return request_outcome(request, outcome);
    }
    return error;
}

enum s3_error delete_bucket(struct request *request)
{
    struct bucket *bucket = &request->bucket;
    /* A mark that stays would make a gateway of 0.2.0 write the record, and drop its settings. */
    enum s3_error error = bucket->setting_mask ? bucket_check_empty(request, request->name, S3_NOT_EMPTY) : S3_OK;
    request->reply.status = 204;
    for (uint64_t since_ns = 0; !error;) {
        enum areg_error outcome = bucket->is_deleting ? AREG_OK : bucket_mark(request, bucket);
        if (!outcome && (error = bucket_check_empty(request, request->name, S3_NOT_EMPTY)))
            return error;
        outcome = outcome ? outcome : bucket_erase(request, bucket);
        if (outcome != AREG_ESTALE && outcome != AREG_ENOTFOUND)
            return request_outcome(request, outcome);
        error = request_back_off(request, &since_ns);
        error = error ? error : bucket_confirm(request, bucket);
    }
    return error;
}
