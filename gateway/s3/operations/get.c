/*
 * GetObject, HeadObject and GetObjectAttributes.
 */
#include "core/base/minmax.h"
#include "gateway/s3/operations/operations.h"
#include "gateway/s3/source.h"
#include "gateway/transfer.h"

#include <inttypes.h>

#define OVERRIDE "response-"

/* An open object keeps so much for each of its parts. The memory of a connection covers the first ones. */
enum { PART_BYTES = 128, COVERED_PART_COUNT = 256 };

static void add_time(struct request *request)
{
    char time[TIME_TEXT_BYTES];
    reply_header(request, "Last-Modified", "%s", time_print(request->source.info->time_ms / 1000, TIME_HTTP, time));
}

static bool is_overridden(const struct request *request, const char *header)
{
    char name[64];
    snprintf(name, sizeof name, OVERRIDE "%s", header);
    return head_parameter(&request->head, name) != NULL;
}

static enum s3_error add_metadata(struct request *request)
{
    const struct head *head = &request->head;
    for (const struct field *field = head->parameters; field < head->parameters + head->parameter_count; field++) {
        if (!text_begins(field->name, OVERRIDE) || !list_has(STORED_HEADERS, ' ', field->name + strlen(OVERRIDE)))
            continue;
        /* Otherwise a stranger's link could make a browser run any public object as a page. */
        if (!request->signature.version || !field_is_printable(*field))
            return request_fail(request, S3_BAD_ARGUMENT, "%s needs a signature, and one line of text", field->name);
        reply_header(request, field->name + strlen(OVERRIDE), "%s", field->value);
    }
    bool has_type = is_overridden(request, "content-type");
    struct field header;
    metadata_from_object(&request->metadata, request->source.info);
    for (size_t offset = 0; metadata_next(&request->metadata, &offset, &header);) {
        has_type |= text_is(header.name, "content-type");
        if (!is_overridden(request, header.name))
            reply_header(request, header.name, "%s", header.value);
    }
    if (!has_type)
        reply_header(request, "Content-Type", "application/octet-stream");
    reply_header(request, "ETag", "%s", request->source.etag);
    reply_header(request, "Accept-Ranges", "bytes");
    add_time(request);
    if (request->source.shown_tags.bytes > 0)
        reply_header(request, "x-amz-tagging-count", "%u", tags_count(request->source.shown_tags));
    add_expiry_header(request, request->source.info, stored_tags(request->source.info));
    return S3_OK;
}

static void add_checksum(struct request *request, size_t position)
{
    const struct source *source = &request->source;
    const char *mode = head_header(&request->head, "x-amz-checksum-mode");
    char text[CHECKSUM_TEXT_BYTES];
    if (!mode || strcasecmp(mode, "ENABLED") != 0 || !stored_checksum(source->info, position, text))
        return;
    reply_header(request, algorithm_row(source->label.algorithm)->header, "%s", text);
    reply_header(request, "x-amz-checksum-type", "%s", label_checksum_type(&source->label));
}

static void make_partial(struct request *request, struct range range)
{
    const uint64_t bytes = request->source.info->bytes;
    range.end = u64_min(range.end, bytes);
    request->source.left = range;
    if (range.first == range.end) /* HTTP has no empty range. */
        return;
    request->reply.status = 206;
    reply_header(request, "Content-Range", "bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64, range.first, range.end - 1, bytes);
}

/* Parts count from 1, whatever their numbers in the upload were. */
static enum s3_error select_part(struct request *request, uint32_t position)
{
    const struct areg_object_info *info = request->source.info;
    const size_t count = request->source.part_count;
    struct range range = {0, count ? 0 : info->bytes};
    if (position > u64_max(count, 1))
        return S3_BAD_PART;
    for (size_t i = 0; i < position && i < count; i++)
        range = (struct range){range.end, range.end + info->parts[i].bytes};
    if (count > 0)
        reply_header(request, "x-amz-mp-parts-count", "%zu", count);
    add_checksum(request, count ? position : 0);
    make_partial(request, range);
    return S3_OK;
}

static enum s3_error select_bytes(struct request *request, uint32_t position)
{
    const struct source *source = &request->source;
    const char *text = head_header(&request->head, "range");
    const char *validator = head_header(&request->head, "if-range");
    struct range range;
    if (position > 0)
        return text ? request_fail(request, S3_BAD_REQUEST, "give Range or partNumber")
                    : select_part(request, position);
    /* A date is no proof of the same object, which may have been replaced within one second. */
    if (!text || !range_has_bytes(text) || (validator && !text_is(validator, source->etag))) {
        add_checksum(request, 0);
        return S3_OK;
    }
    const enum s3_error error = range_parse(text, source->info->bytes, &range);
    if (error == S3_BAD_RANGE)
        reply_header(request, "Content-Range", "bytes */%" PRIu64, source->info->bytes);
    else if (error)
        request_fail(request, error, "give one range, like bytes=0-1023");
    else
        make_partial(request, range);
    return error;
}

static enum s3_error send_bytes(struct request *request)
{
    struct reply *reply = &request->reply;
    const uint64_t object_bytes = request->source.info->bytes;
    enum s3_error error = request_choose_hub(request, reply->bytes);
    if (error)
        return error;
    if (reply->bytes > SMALL_BYTES_MAX) {
        const size_t part_count = request->source.info->part_count;
        if (part_count > COVERED_PART_COUNT)
            error = request_reserve(request, (struct reservation){SHARE_BUFFER, part_count * PART_BYTES});
        request->transfer.object_bytes = object_bytes;
        return error ? error : source_prepare(request); /* After the head, an error could only close the connection. */
    }
    if (object_bytes > SMALL_BYTES_MAX)
        error = request_reserve(request,
                                (struct reservation){SHARE_WORK, transfer_bytes(u64_min(object_bytes, PIECE_BYTES))});
    reply->produce = NULL;
    for (struct slice data; !error && !(error = source_take(request, SIZE_MAX, &data)) && data.bytes > 0;)
        fwrite(data.at, 1, data.bytes, reply->body.file);
    return error;
}

enum s3_error get_object(struct request *request)
{
    const struct source *source = &request->source;
    const struct conditions conditions = conditions_of(&request->head, "");
    uint32_t position;
    enum s3_error error = request_part_number(request, &position);
    error = error ? error : source_open(request, request->head.bucket, request->head.key, ACTION_GET);
    if (error)
        return error;
    const enum verdict verdict = conditions_judge(&conditions, source->etag, source->info->time_ms);
    if (verdict == VERDICT_NOT_MODIFIED)
        request->reply.status = 304;
    else
        error = verdict == VERDICT_FAILS ? S3_PRECONDITION : select_bytes(request, position);
    error = error ? error : add_metadata(request);
    request->reply.bytes = source->left.end - source->left.first;
    request->reply.produce = source_produce;
    return error || verdict != VERDICT_HOLDS || text_is(request->head.method, "HEAD") ? error : send_bytes(request);
}

/* ---------------------------------------------------------------- attributes */

static bool wants(const struct head *head, const char *attribute)
{
    for (const struct field *field = head->headers; field < head->headers + head->header_count; field++)
        if (strcasecmp(field->name, "x-amz-object-attributes") == 0 && list_has(field->value, ',', attribute))
            return true;
    return false;
}

static enum s3_error header_number(struct request *request, const char *name, uint64_t *number)
{
    return request_number(request, (struct field){name, head_header(&request->head, name)}, number);
}

static enum s3_error print_parts(struct request *request, FILE *to)
{
    const struct areg_object_info *info = request->source.info;
    char text[CHECKSUM_TEXT_BYTES];
    uint64_t count_max = PAGE_COUNT_MAX;
    uint64_t marker = 0;
    if (header_number(request, "x-amz-max-parts", &count_max) ||
        header_number(request, "x-amz-part-number-marker", &marker))
        return S3_BAD_ARGUMENT;
    count_max = u64_min(count_max, PAGE_COUNT_MAX);
    const uint64_t end = u64_min(u64_min(marker, AREG_PARTS_MAX) + count_max, info->part_count);
    fputs("<ObjectParts>", to);
    xml_print_number(to, "PartsCount", info->part_count);
    xml_print_number(to, "PartNumberMarker", marker);
    xml_print_number(to, "NextPartNumberMarker", end);
    xml_print_number(to, "MaxParts", count_max);
    xml_print(to, "IsTruncated", end < info->part_count ? "true" : "false");
    for (uint64_t i = marker; i < end; i++) {
        fputs("<Part>", to);
        xml_print_number(to, "PartNumber", i + 1);
        xml_print_number(to, "Size", info->parts[i].bytes);
        xml_print(to, algorithm_row(request->source.label.algorithm)->element, stored_checksum(info, i + 1, text));
        fputs("</Part>", to);
    }
    fputs("</ObjectParts>", to);
    return S3_OK;
}

enum s3_error get_object_attributes(struct request *request)
{
    const struct head *head = &request->head;
    const struct source *source = &request->source;
    char text[CHECKSUM_TEXT_BYTES];
    enum s3_error error = source_open(request, head->bucket, head->key, ACTION_GET);
    if (error)
        return error;
    add_time(request);
    FILE *to = reply_xml(request, XML_ROOT("GetObjectAttributesResponse"));
    if (wants(head, "ETag"))
        xml_print_slice(to, "ETag", etag_unquote(slice_of_text(source->etag)));
    if (wants(head, "Checksum") && stored_checksum(source->info, 0, text)) {
        fputs("<Checksum>", to);
        xml_print(to, algorithm_row(source->label.algorithm)->element, text);
        xml_print(to, "ChecksumType", label_checksum_type(&source->label));
        fputs("</Checksum>", to);
    }
    if (wants(head, "ObjectParts") && source->part_count > 0)
        error = print_parts(request, to);
    if (wants(head, "StorageClass"))
        xml_print(to, "StorageClass", "STANDARD");
    if (wants(head, "ObjectSize"))
        xml_print_number(to, "ObjectSize", source->info->bytes);
    fputs("</GetObjectAttributesResponse>", to);
    return error;
}
