/*
 * CopyObject and UploadPartCopy. A copy passes through the gateway: objects share no pieces. A copy of an object to
 * itself keeps the pieces if it can (docs/internals/s3.md, "Copies to itself").
 */
#include "core/base/minmax.h"
#include "core/os/clock.h"
#include "gateway/s3/access.h"
#include "gateway/s3/commit.h"
#include "gateway/s3/operations/operations.h"
#include "gateway/s3/source.h"
#include "gateway/s3/writer.h"
#include "gateway/transfer.h"

/* A longer copy sends its status early, and then a space after each such time, so that the client keeps waiting. */
#define SILENCE_NS_MAX UINT64_C(5000000000)

static bool is_part(const struct request *request)
{
    return request->operation->selector != NULL;
}

static bool is_to_itself(const struct request *request)
{
    const struct areg_object_info *info = request->source.info;
    return slice_equal(slice_borrow(info->name, info->name_bytes), slice_of_text(request->name));
}

/* ---------------------------------------------------------------- the request */

enum s3_error check_copy(struct request *request)
{
    const enum s3_error error = check_put(request);
    request->copy.algorithm = request->digests.algorithm;
    return error;
}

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

static enum s3_error check_self_copy(struct request *request)
{
    const struct head *head = &request->head;
    const struct conditions conditions = conditions_of(head, "");
    if (!replaces(request, "x-amz-metadata-directive") && !replaces(request, "x-amz-tagging-directive") &&
        !head_header(head, "x-amz-checksum-algorithm") && !head_header(head, "x-amz-storage-class") &&
        !request->asks_for_encryption)
        return request_fail(request, S3_BAD_REQUEST, "a copy to itself needs x-amz-metadata-directive: REPLACE");
    if (conditions_judge(&conditions, request->source.etag, 0) != VERDICT_HOLDS)
        return S3_PRECONDITION;
    return request->only_appends ? S3_ONLY_APPENDS : S3_OK;
}

static enum s3_error prepare_object(struct request *request)
{
    const char *tagging = head_header(&request->head, "x-amz-tagging");
    struct slice text = request->source.shown_tags;
    struct tags tags = {0};
    enum s3_error error = S3_OK;
    if (replaces(request, "x-amz-metadata-directive"))
        error = metadata_from_head(&request->metadata, &request->head);
    else
        metadata_from_object(&request->metadata, request->source.info);
    if (!error && is_to_itself(request)) {
        text = stored_tags(request->source.info);
        error = check_self_copy(request);
    }
    if (!error && replaces(request, "x-amz-tagging-directive")) {
        error = tagging ? tags_parse_header(&tags, tagging) : S3_OK;
        text = slice_of_text(tags.text);
    }
    return error ? error : metadata_set_tags(&request->metadata, text);
}

/* It runs again after a conflict. */
static enum s3_error prepare(struct request *request)
{
    source_close(request);
    const enum s3_error error = open_source(request);
    return error ? error : is_part(request) ? prepare_part(request) : prepare_object(request);
}

/* ---------------------------------------------------------------- the data */

/* It lets the complete check that the source is still the present object. */
static enum s3_error write_note(struct request *request)
{
    const struct slice label = note_label(&request->source.info->id);
    const struct areg_object_options options = {
        .flags = AREG_OBJECT_HAS_SIZE, .label = label.at, .label_bytes = label.bytes};
    struct areg_object *note = NULL;
    struct areg_upload upload;
    uint32_t number;
    enum s3_error error = request_part_number(request, &number);
    error = error ? error : request_upload(request, &upload);
    error =
        error ? error : request_outcome(request, areg_upload_part(request->client, &upload, number, &options, &note));
    if (!error && !access_has_upload(request, areg_object_info(note)))
        error = S3_NO_UPLOAD;
    error = error ? error : request_outcome(request, areg_object_commit(note, NULL));
    areg_object_close(note);
    return error;
}

static enum algorithm wanted_algorithm(const struct request *request)
{
    return request->copy.algorithm || is_part(request) ? request->copy.algorithm : request->source.label.algorithm;
}

/* The data of a small object is in its manifest. So a new id costs nothing, and gateways of 0.3.0 notice that. */
static void choose_mode(struct request *request)
{
    const struct source *source = &request->source;
    const bool has_pieces = source->info->bytes > SMALL_BYTES_MAX;
    if (is_part(request) || !is_to_itself(request) || !has_pieces || source->info->has_old_key)
        request->copy.mode = COPY_WRITES;
    else if (source->label.part_count > 0 || source->label.algorithm != wanted_algorithm(request))
        request->copy.mode = COPY_HASHES;
    else
        request->copy.mode = COPY_SAMPLES;
}

/* A writer's key only gets newer, so the first piece of each part has the oldest one. */
static void sample_at(struct source *source, uint64_t offset)
{
    source->left = (struct range){offset, u64_min(offset + 1, source->info->bytes)};
}

static enum s3_error begin_data(struct request *request)
{
    struct source *source = &request->source;
    struct digests *digests = &request->digests;
    const uint64_t bytes = source->left.end - source->left.first;
    if (bytes > PUT_BYTES_MAX)
        return S3_TOO_LARGE;
    writer_close(request);
    choose_mode(request);
    digests->algorithm = wanted_algorithm(request);
    digests->md5 = digests->checksum = (struct checksum){0};
    if (request->copy.mode == COPY_SAMPLES)
        sample_at(source, request->gateway->is_encrypted ? 0 : bytes);
    enum s3_error error = S3_OK;
    if (source->info->bytes > SMALL_BYTES_MAX && source->left.first < source->left.end) {
        handles_enlarge(&request->gateway->handles, &request->loan);
        error = request_reserve(
            request, (struct reservation){SHARE_STREAM, transfer_bytes(source->info->bytes) + transfer_bytes(bytes)});
    }
    if (!error && is_part(request) && is_to_itself(request))
        error = write_note(request);
    if (error)
        return error;
    return request->copy.mode == COPY_WRITES ? writer_open(request, bytes) : digests_begin(digests, ALGORITHM_NONE);
}

static enum s3_error use_data(struct request *request, struct slice data)
{
    struct source *source = &request->source;
    if (request->copy.mode == COPY_WRITES)
        return writer_add(request, data);
    if (source->info->has_old_key) {
        source->left = (struct range){0, source->info->bytes};
        source->fetched = (struct slice){0};
        return begin_data(request);
    }
    if (request->copy.mode == COPY_HASHES)
        digests_add(&request->digests, data);
    else
        sample_at(source, source_part_at(source, source->left.first - 1).end);
    return S3_OK;
}

/* ---------------------------------------------------------------- the commit */

static void print_result(struct request *request, const char *etag)
{
    const struct checksum *checksum = &request->digests.checksum;
    char text[CHECKSUM_TEXT_BYTES];
    FILE *to = request->reply.body.file;
    fputs(is_part(request) ? XML_ROOT("CopyPartResult") : XML_ROOT("CopyObjectResult"), to);
    xml_print_time(to, "LastModified",
                   is_part(request) ? request->writer.call->object->parts->time_ms : request->committed.time_ms);
    xml_print(to, "ETag", etag);
    if (checksum->algorithm)
        xml_print(to, algorithm_row(checksum->algorithm)->element, checksum_print(checksum, text));
    fputs(is_part(request) ? "</CopyPartResult>" : "</CopyObjectResult>", to);
}

static void take_stored_digests(struct request *request)
{
    const struct source *source = &request->source;
    struct digests *digests = &request->digests;
    char text[CHECKSUM_TEXT_BYTES];
    memcpy(digests->md5.bytes, source->label.md5, MD5_BYTES);
    if (!stored_checksum(source->info, 0, text) || !checksum_parse(digests->algorithm, text, &digests->checksum))
        digests->checksum = (struct checksum){0};
}

/* After a conflict, the copy applies to the present object. If that has other data, the source stays open for it. */
static enum s3_error finish_self_copy(struct request *request)
{
    const struct areg_id id = request->source.info->id;
    char etag[ETAG_TEXT_BYTES];
    enum s3_error error = request->only_appends ? S3_ONLY_APPENDS : writer_end(request);
    if (request->copy.mode == COPY_SAMPLES)
        take_stored_digests(request);
    const struct s3_label label = writer_label(request);
    while (!error) {
        metadata_add_checksums(&request->metadata, &request->digests.checksum, NULL, 0);
        if ((error = commit_over_source(request, &label)) != S3_PRECONDITION)
            break;
        error = request_back_off(request, &request->copy.conflict_ns);
        error = error ? error : prepare(request);
        if (!error &&
            (memcmp(&id, &request->source.info->id, sizeof id) != 0 || label.algorithm != wanted_algorithm(request)))
            return begin_data(request);
    }
    source_close(request);
    if (!error)
        print_result(request, label_etag(&label, etag));
    return error;
}

static enum s3_error finish(struct request *request)
{
    char etag[ETAG_TEXT_BYTES];
    enum s3_error error = access_confirm(request);
    if (!error && !is_part(request) && is_to_itself(request))
        return finish_self_copy(request);
    source_close(request);
    error = error ? error : writer_commit(request, etag);
    if (!error)
        print_result(request, etag);
    return error;
}

/* ---------------------------------------------------------------- the reply */

/* Add a space to the reply; or its result, and then the source is closed. */
static enum s3_error copy_some(struct request *request)
{
    const uint64_t until_ns = clock_now_ns() + SILENCE_NS_MAX;
    while (clock_now_ns() < until_ns || !connection_holds(request->connection, SHARE_STREAM)) {
        struct slice data;
        enum s3_error error = source_take(request, SMALL_BYTES_MAX, &data);
        error = error ? error : data.bytes > 0 ? use_data(request, data) : finish(request);
        if (error || !request->source.call)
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
    enum s3_error error = prepare(request);
    if (error)
        return error;
    reply_xml(request, "");
    error = begin_data(request);
    error = error ? error : copy_some(request);
    if (!error && !request->source.call && !is_part(request))
        add_expiry_header(request, &request->committed, metadata_tags(&request->metadata));
    request->reply.produce = request->source.call ? produce_result : NULL;
    request->reply.bytes = LENGTH_UNKNOWN;
    return error;
}
