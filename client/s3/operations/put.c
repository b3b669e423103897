/*
 * Writes an object or a part, from the body or as a copy. A copy passes through the gateway: objects share no pieces.
 */
#include "client/s3/operations/operations.h"
#include "client/s3/source.h"
#include "client/s3/transfer.h"
#include "client/s3/writer.h"
#include "core/minmax.h"
#include "core/os/clock.h"
#include "core/text/utf8.h"

/* A longer copy sends its status early, and then a space after each such time, so that the client keeps waiting. */
#define SILENCE_NS_MAX UINT64_C(5000000000)

enum { S3_KEY_BYTES_MAX = AREG_NAME_BYTES_MAX - BUCKET_NAME_BYTES_MAX - 1 };

enum s3_error describe_object(struct request *request, const struct head *head)
{
    const char *key = request->head.key;
    const char *tagging = head_header(head, "x-amz-tagging");
    if (strlen(key) > S3_KEY_BYTES_MAX)
        return S3_KEY_TOO_LONG;
    if (!utf8_is_valid(key, strlen(key)))
        return request_fail(request, S3_BAD_URI, "a key must be UTF-8");
    request->acl = head_header(head, "x-amz-acl");
    enum s3_error error = metadata_from_head(&request->metadata, head);
    if (!error && tagging) {
        struct tags tags = {0};
        error = tags_parse_header(&tags, tagging);
        error = error ? error : metadata_set_tags(&request->metadata, slice_of_text(tags.text));
    }
    return error ? error : digests_expect_checksum(&request->digests, head);
}

enum s3_error check_put(struct request *request)
{
    const struct head *head = &request->head;
    uint32_t number;
    if (request->operation->body == BODY_DATA && !payload_is_sent(head) && !head_header(head, "content-length"))
        return S3_NO_LENGTH;
    const enum s3_error error = request_part_number(request, &number);
    return error ? error : describe_object(request, head);
}

enum s3_error put_object(struct request *request)
{
    const struct checksum *checksum = &request->digests.checksum;
    char etag[ETAG_TEXT_BYTES];
    char text[CHECKSUM_TEXT_BYTES];
    enum s3_error error = request->writer.call ? S3_OK : writer_open(request, request->body.bytes);
    if (!error && request->body.bytes > 0)
        error = writer_add(request, slice_borrow(request->body.at, request->body.bytes));
    error = error ? error : writer_commit(request, etag);
    if (error)
        return error;
    reply_header(request, "ETag", "%s", etag);
    if (checksum->algorithm)
        reply_header(request, algorithm_row(checksum->algorithm)->header, "%s", checksum_print(checksum, text));
    if (checksum->algorithm && !request->operation->selector)
        reply_header(request, "x-amz-checksum-type", "FULL_OBJECT");
    if (!request->operation->selector)
        add_expiry_header(request, request->writer.call->object, metadata_tags(&request->metadata));
    return S3_OK;
}

/* ---------------------------------------------------------------- copies */

static enum s3_error open_source(struct request *request)
{
    const char *given = head_header(&request->head, "x-amz-copy-source");
    char path[3 * AREG_KEY_BYTES_MAX];
    char bucket[BUCKET_NAME_BYTES_MAX + 1];
    const char *key;
    if (!text_copy(path, sizeof path, slice_of_text(given)))
        return S3_KEY_TOO_LONG;
    char *version = strstr(path, "?versionId=");
    if (version && !text_is(version, "?versionId=null"))
        return request_fail(request, S3_NOT_IMPLEMENTED, "versions of objects");
    if (version)
        *version = 0;
    if (!uri_decode(path) || path_split(path + (path[0] == '/'), bucket, &key) || !key[0])
        return request_fail(request, S3_BAD_ARGUMENT, "x-amz-copy-source must be BUCKET/KEY, encoded as in a URL");
    const struct source *source = &request->source;
    const struct conditions conditions = conditions_of(&request->head, "x-amz-copy-source-");
    int64_t since_s;
    if ((conditions.modified_since && !time_parse(conditions.modified_since, &since_s)) ||
        (conditions.unmodified_since && !time_parse(conditions.unmodified_since, &since_s)))
        return request_fail(request, S3_BAD_ARGUMENT, "a date must be like Thu, 01 Jan 2026 00:00:00 GMT");
    const enum s3_error error = source_open(request, bucket, key, ACTION_GET);
    if (error)
        return error;
    return conditions_judge(&conditions, source->etag, source->info->time_ms) == VERDICT_HOLDS ? S3_OK
                                                                                               : S3_PRECONDITION;
}

static enum s3_error prepare_part(struct request *request)
{
    struct source *source = &request->source;
    const char *text = head_header(&request->head, "x-amz-copy-source-range");
    if (!text)
        return S3_OK;
    const enum s3_error error = range_parse(text, source->info->bytes, &source->left);
    if ((error && error != S3_BAD_RANGE) || strstr(text, "=-") || text[strlen(text) - 1] == '-')
        return request_fail(request, S3_BAD_ARGUMENT, "x-amz-copy-source-range must be bytes=FIRST-LAST");
    return source->left.end > source->info->bytes ? S3_BAD_RANGE : error;
}

static bool replaces(const struct request *request, const char *directive)
{
    const char *value = head_header(&request->head, directive);
    return value && strcasecmp(value, "REPLACE") == 0;
}

static enum s3_error prepare_object(struct request *request)
{
    const struct areg_object_info *info = request->source.info;
    const char *tagging = head_header(&request->head, "x-amz-tagging");
    const bool replaces_tags = replaces(request, "x-amz-tagging-directive");
    const bool replaces_metadata = replaces(request, "x-amz-metadata-directive");
    struct tags tags = {0};
    if (!request->digests.algorithm)
        request->digests.algorithm = request->source.label.algorithm;
    if (!replaces_metadata)
        metadata_from_object(&request->metadata, info);
    if (!replaces_metadata && !replaces_tags &&
        slice_equal(slice_borrow(info->name, info->name_bytes), slice_of_text(request->name)) &&
        !head_header(&request->head, "x-amz-checksum-algorithm"))
        return request_fail(request, S3_BAD_REQUEST, "a copy to itself needs x-amz-metadata-directive: REPLACE");
    const enum s3_error error = tagging ? tags_parse_header(&tags, tagging) : S3_OK;
    return error ? error
                 : metadata_set_tags(&request->metadata,
                                     replaces_tags ? slice_of_text(tags.text) : request->source.shown_tags);
}

static enum s3_error finish_copy(struct request *request)
{
    const struct checksum *checksum = &request->digests.checksum;
    const bool is_part = request->operation->selector;
    char etag[ETAG_TEXT_BYTES];
    char text[CHECKSUM_TEXT_BYTES];
    FILE *to = request->reply.body.file;
    source_close(request);
    const enum s3_error error = writer_commit(request, etag);
    if (error)
        return error;
    const struct areg_object_info *info = request->writer.call->object;
    fputs(is_part ? XML_ROOT("CopyPartResult") : XML_ROOT("CopyObjectResult"), to);
    xml_print_time(to, "LastModified", is_part ? info->parts->time_ms : info->time_ms);
    xml_print(to, "ETag", etag);
    if (checksum->algorithm)
        xml_print(to, algorithm_row(checksum->algorithm)->element, checksum_print(checksum, text));
    fputs(is_part ? "</CopyPartResult>" : "</CopyObjectResult>", to);
    return S3_OK;
}

/* Add a space to the reply; or its result, and then the source is closed. */
static enum s3_error copy_some(struct request *request)
{
    const uint64_t until_ns = clock_now_ns() + SILENCE_NS_MAX;
    while (clock_now_ns() < until_ns || request->source.info->bytes <= SMALL_BYTES_MAX) {
        struct slice data;
        enum s3_error error = source_take(request, SMALL_BYTES_MAX, &data);
        if (!error && data.bytes == 0)
            return finish_copy(request);
        error = error ? error : writer_add(request, data);
        if (error)
            return error;
    }
    fputc(' ', request->reply.body.file);
    return S3_OK;
}

static enum s3_error produce_result(struct request *request, char *to, size_t *bytes)
{
    struct reply *reply = &request->reply;
    if (reply->sent_bytes == reply->body.bytes && request->source.call && (request->error = copy_some(request))) {
        source_close(request);
        reply_print_failure(request);
    }
    if (!draft_flush(&reply->body))
        return S3_NO_MEMORY;
    *bytes = u64_min(reply->body.bytes - reply->sent_bytes, *bytes);
    memcpy(to, reply->body.at + reply->sent_bytes, *bytes);
    return S3_OK;
}

enum s3_error copy_object(struct request *request)
{
    const struct source *source = &request->source;
    enum s3_error error = open_source(request);
    error = error ? error : request->operation->selector ? prepare_part(request) : prepare_object(request);
    if (error)
        return error;
    const uint64_t bytes = source->left.end - source->left.first;
    if (bytes > PUT_BYTES_MAX)
        return S3_TOO_LARGE;
    if (source->info->bytes > SMALL_BYTES_MAX)
        error = request_reserve(
            request, (struct reservation){SHARE_STREAM, transfer_bytes(source->info->bytes) + transfer_bytes(bytes)});
    reply_xml(request, "");
    error = error ? error : writer_open(request, bytes);
    error = error ? error : copy_some(request);
    request->reply.produce = source->call ? produce_result : NULL;
    request->reply.bytes = LENGTH_UNKNOWN;
    return error;
}
