/*
 * Begins, shows and aborts multipart uploads. The UploadId is the id of an upload in parts.
 */
#include "core/base/minmax.h"
#include "gateway/s3/access.h"
#include "gateway/s3/operations/operations.h"

struct visit {
    struct request *request;
    upload_fn *use;
    void *arg;
    enum s3_error error;
};

static bool visit_own(const struct areg_object_info *upload, void *arg)
{
    struct visit *visit = arg;
    if (access_has_upload(visit->request, upload))
        visit->error = visit->use ? visit->use(visit->request, upload, visit->arg) : S3_OK;
    return true;
}

enum s3_error upload_visit(struct request *request, struct areg_upload *upload, upload_fn *use, void *arg)
{
    struct visit visit = {request, use, arg, S3_NO_UPLOAD};
    enum s3_error error = request_upload(request, upload);
    if (!error)
        error = request_outcome(request, areg_upload_parts(request->client, upload, NULL, visit_own, &visit));
    return error ? error : visit.error;
}

/* Clients already have the key, and could not parse a reply with a control character. */
void upload_print_name(const struct request *request, FILE *to)
{
    xml_print(to, "Bucket", request->bucket.name);
    xml_print(to, "Key", xml_can_hold(request->head.key) ? request->head.key : NULL);
}

enum s3_error create_upload(struct request *request)
{
    const char *type = head_header(&request->head, "x-amz-checksum-type");
    struct s3_label label = {.bucket_id = request->bucket.id,
                             .algorithm = request->digests.algorithm,
                             .initiator = access_initiator(request),
                             .is_public = request->is_public};
    const struct algorithm_row *row = algorithm_row(label.algorithm);
    label.is_composite = label.algorithm != ALGORITHM_CRC64NVME && !(text_is(type, "FULL_OBJECT") && row->polynomial);
    if (type && (!label.algorithm || !text_is(type, label_checksum_type(&label))))
        return request_fail(request, S3_BAD_REQUEST, "x-amz-checksum-type does not suit x-amz-checksum-algorithm");
    uint8_t encoded[AREG_LABEL_BYTES_MAX];
    const struct areg_object_options options = {.metadata = request->metadata.text,
                                                .metadata_bytes = request->metadata.bytes,
                                                .label = encoded,
                                                .label_bytes = label_encode(&label, encoded)};
    struct areg_upload upload = {.name = request->name, .name_bytes = strlen(request->name)};
    const enum areg_error error = areg_upload_begin(request->client, &upload, &options);
    if (error)
        return request_outcome(request, error);
    if (label.algorithm) {
        reply_header(request, "x-amz-checksum-algorithm", "%s", row->name);
        reply_header(request, "x-amz-checksum-type", "%s", label_checksum_type(&label));
    }
    char id[2 * sizeof upload.id + 1];
    FILE *to = reply_xml(request, XML_ROOT("InitiateMultipartUploadResult"));
    upload_print_name(request, to);
    xml_print(to, "UploadId", hex_print(upload.id.bytes, sizeof upload.id, id));
    fputs("</InitiateMultipartUploadResult>", to);
    return S3_OK;
}

static void print_part(FILE *to, const struct areg_part *part, enum algorithm algorithm)
{
    const struct s3_label label = part_label(part);
    const struct checksum checksum = part_checksum(part, algorithm);
    char etag[ETAG_TEXT_BYTES];
    char text[CHECKSUM_TEXT_BYTES];
    fputs("<Part>", to);
    xml_print_number(to, "PartNumber", part->number);
    xml_print_time(to, "LastModified", part->time_ms);
    xml_print(to, "ETag", label_etag(&label, etag));
    xml_print_number(to, "Size", part->bytes);
    if (checksum.algorithm)
        xml_print(to, algorithm_row(algorithm)->element, checksum_print(&checksum, text));
    fputs("</Part>", to);
}

static bool is_latest(const struct areg_object_info *upload, const struct areg_part *part)
{
    const struct areg_part *const end = upload->parts + upload->part_count;
    for (const struct areg_part *later = part + 1; later < end && later->number == part->number; later++)
        if (!part_is_note(later))
            return false;
    return !part_is_note(part);
}

static enum s3_error print_parts(struct request *request, const struct areg_object_info *upload, void *arg)
{
    const struct s3_label label = label_of(upload);
    FILE *to = arg;
    uint64_t left_count = PAGE_COUNT_MAX;
    uint64_t marker = 0;
    bool is_truncated = false;
    if (request_parameter(request, "max-parts", &left_count) ||
        request_parameter(request, "part-number-marker", &marker))
        return S3_BAD_ARGUMENT;
    left_count = u64_min(left_count, PAGE_COUNT_MAX);
    xml_print_number(to, "MaxParts", left_count);
    xml_print_number(to, "PartNumberMarker", marker);
    for (size_t i = 0; i < upload->part_count && !is_truncated; i++) {
        const struct areg_part *part = &upload->parts[i];
        if (!is_latest(upload, part) || part->number <= marker || (is_truncated = left_count-- == 0))
            continue;
        print_part(to, part, label.algorithm);
        marker = part->number;
    }
    xml_print_number(to, "NextPartNumberMarker", marker);
    xml_print(to, "IsTruncated", is_truncated ? "true" : "false");
    if (label.algorithm) {
        xml_print(to, "ChecksumAlgorithm", algorithm_row(label.algorithm)->name);
        xml_print(to, "ChecksumType", label_checksum_type(&label));
    }
    return S3_OK;
}

enum s3_error list_parts(struct request *request)
{
    struct areg_upload upload;
    FILE *to = reply_xml(request, XML_ROOT("ListPartsResult"));
    upload_print_name(request, to);
    xml_print(to, "UploadId", head_parameter(&request->head, "uploadId"));
    xml_print_user(to, "Initiator", request->bucket.owner);
    xml_print_user(to, "Owner", request->bucket.owner);
    const enum s3_error error = upload_visit(request, &upload, print_parts, to);
    fputs("<StorageClass>STANDARD</StorageClass></ListPartsResult>", to);
    return error;
}

enum s3_error abort_upload(struct request *request)
{
    struct areg_upload upload;
    const enum s3_error error = upload_visit(request, &upload, NULL, NULL);
    request->reply.status = 204;
    if (error && S3_PLANTED("s3-abort-after-complete"))
        return delete_object(request);
    return error ? error : request_outcome(request, areg_upload_abort(request->client, &upload, NULL));
}
