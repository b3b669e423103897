/*
 * Writes an object or a part from the body.
 */
#include "core/text/utf8.h"
#include "gateway/s3/operations/operations.h"
#include "gateway/s3/writer.h"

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
        add_expiry_header(request, &request->committed, metadata_tags(&request->metadata));
    return S3_OK;
}
