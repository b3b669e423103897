/*
 * CompleteMultipartUpload. For each part it chooses the attempt with the given ETag, and it copies no data.
 */
#include "core/base/array.h"
#include "core/text/append.h"
#include "core/text/units.h"
#include "gateway/s3/commit.h"
#include "gateway/s3/operations/operations.h"
#include "gateway/s3/source.h"

enum { PART_BYTES_MIN = 5 << 20 };

struct claim {
    uint64_t number;
    bool has_etag;
    bool is_malformed; /* no part can have its ETag or checksum */
    uint8_t md5[MD5_BYTES];
    struct checksum checksum;
};

struct choice {
    struct request *request;
    struct claim next;
    struct claim *claims;
    size_t count;
    size_t room;
    struct areg_part *parts;
    struct areg_part note;
    struct hasher hasher;
    struct s3_label label;
    char checksum[CHECKSUM_TEXT_BYTES];
};

/* ---------------------------------------------------------------- the request */

static enum s3_error add_claim(struct choice *choice)
{
    if (!choice->next.has_etag || choice->next.number == 0)
        return S3_BAD_XML;
    if (choice->next.number > AREG_PARTS_MAX)
        return S3_BAD_PART;
    if (choice->count > 0 && choice->next.number <= choice->claims[choice->count - 1].number)
        return S3_BAD_PART_ORDER;
    if (!array_grow((void **)&choice->claims, choice->count, &choice->room, sizeof *choice->claims))
        return S3_NO_MEMORY;
    choice->claims[choice->count++] = choice->next;
    choice->next = (struct claim){0};
    return S3_OK;
}

static enum s3_error take_element(const char *path, const char *text, void *arg)
{
    struct choice *choice = arg;
    struct claim *claim = &choice->next;
    if (text_is(path, "Part"))
        return add_claim(choice);
    if (text_is(path, "Part/PartNumber"))
        return units_parse_count(text, &claim->number) == AREG_OK ? S3_OK : S3_BAD_XML;
    if (text_is(path, "Part/ETag")) {
        claim->has_etag = true;
        claim->is_malformed |= !hex_decode(etag_unquote(slice_of_text(text)), claim->md5, MD5_BYTES);
        return S3_OK;
    }
    const enum algorithm algorithm =
        text_begins(path, "Part/") ? algorithm_find(path + strlen("Part/")) : ALGORITHM_NONE;
    if (!algorithm)
        return request_fail(choice->request, S3_NOT_IMPLEMENTED, "the element %s", path);
    if (text[0])
        claim->is_malformed |= claim->checksum.algorithm || !checksum_parse(algorithm, text, &claim->checksum);
    return S3_OK;
}

/* The object's ETag follows from the request alone. */
static enum s3_error parse(struct choice *choice)
{
    const struct draft *body = &choice->request->body;
    const enum s3_error error =
        xml_read(slice_borrow(body->at, body->bytes), "CompleteMultipartUpload", take_element, choice);
    if (error || choice->count == 0)
        return error ? error : S3_BAD_XML;
    choice->parts = calloc(choice->count, sizeof *choice->parts);
    if (!choice->parts || !hasher_begin(&choice->hasher, ALGORITHM_MD5))
        return S3_NO_MEMORY;
    for (size_t i = 0; i < choice->count; i++)
        hasher_add(&choice->hasher, slice_borrow(choice->claims[i].md5, MD5_BYTES));
    const struct checksum md5 = hasher_end(&choice->hasher);
    choice->label = (struct s3_label){.bucket_id = choice->request->bucket.id, .part_count = (uint16_t)choice->count};
    memcpy(choice->label.md5, md5.bytes, MD5_BYTES);
    return S3_OK;
}

/* ---------------------------------------------------------------- the parts */

static bool meets(const struct areg_part *part, const struct claim *claim)
{
    const struct checksum checksum = part_checksum(part, claim->checksum.algorithm);
    return part->number == claim->number && !claim->is_malformed && part->label_bytes >= MD5_BYTES &&
           memcmp(part->label, claim->md5, MD5_BYTES) == 0 && checksum_equal(&checksum, &claim->checksum);
}

static enum s3_error choose_parts(struct choice *choice, const struct areg_object_info *upload)
{
    struct request *request = choice->request;
    const struct field size = {"x-amz-mp-object-size", head_header(&request->head, "x-amz-mp-object-size")};
    uint64_t bytes = 0;
    for (size_t i = 0, listed = 0; i < choice->count; i++) {
        const struct claim *claim = &choice->claims[i];
        for (; listed < upload->part_count && upload->parts[listed].number <= claim->number; listed++)
            if (meets(&upload->parts[listed], claim))
                choice->parts[i] = upload->parts[listed];
        if (choice->parts[i].attempt == 0)
            return request_fail(request, S3_BAD_PART, "part %u", (unsigned)claim->number);
        if (i > 0 && choice->parts[i - 1].bytes < PART_BYTES_MIN)
            return request_fail(request, S3_PART_TOO_SMALL, "part %u", choice->parts[i - 1].number);
        bytes += choice->parts[i].bytes;
    }
    uint64_t claimed_bytes = bytes;
    if (request_number(request, size, &claimed_bytes) || claimed_bytes != bytes)
        return request_fail(request, S3_BAD_REQUEST, "%s differs from the size of the parts", size.name);
    return S3_OK;
}

/* Clients copy a large object to itself in parts. Then each part has a note, and all must name the same source. */
static enum s3_error find_note(struct choice *choice, const struct areg_object_info *upload)
{
    const struct areg_part *listed = upload->parts;
    struct areg_part note = {0};
    bool is_mixed = false;
    for (const struct areg_part *part = choice->parts; part < choice->parts + choice->count; part++) {
        const struct areg_part former = note;
        for (; listed->number != part->number || listed->attempt != part->attempt; listed++)
            note = part_is_note(listed) ? *listed : note;
        if (note.number != part->number)
            return S3_OK;
        is_mixed |= memcmp(former.label, note.label, former.label_bytes) != 0;
    }
    choice->note = note;
    return is_mixed ? S3_SOURCE_CHANGED : S3_OK;
}

/* A client may leave out the count of parts after a composite checksum. */
static enum s3_error check_checksum(const struct choice *choice)
{
    const struct head *head = &choice->request->head;
    const char *type = head_header(head, "x-amz-checksum-type");
    const struct slice without_count = slice_borrow(choice->checksum, strcspn(choice->checksum, "-"));
    for (enum algorithm algorithm = ALGORITHM_CRC32; algorithm < ALGORITHM_MD5; algorithm++) {
        const char *claim = head_header(head, algorithm_row(algorithm)->header);
        if (claim && algorithm != choice->label.algorithm)
            return S3_BAD_ALGORITHM;
        if (claim && !text_is(claim, choice->checksum) && !slice_equal(slice_of_text(claim), without_count))
            return S3_WRONG_CHECKSUM;
    }
    if (type && !text_is(type, label_checksum_type(&choice->label)))
        return request_fail(choice->request, S3_BAD_REQUEST, "the upload began with another x-amz-checksum-type");
    return S3_OK;
}

static enum s3_error prepare(struct request *request, const struct areg_object_info *upload, void *arg)
{
    struct choice *choice = arg;
    const enum algorithm algorithm = choice->label.algorithm = label_of(upload).algorithm;
    choice->label.is_composite = label_of(upload).is_composite || !algorithm_row(algorithm)->polynomial;
    choice->label.is_public = label_of(upload).is_public;
    enum s3_error error = choose_parts(choice, upload);
    error = error ? error : find_note(choice, upload);
    if (error || !hasher_begin(&choice->hasher, algorithm))
        return error ? error : S3_NO_MEMORY;
    for (const struct areg_part *part = choice->parts; part < choice->parts + choice->count; part++) {
        const struct checksum checksum = part_checksum(part, algorithm);
        if (choice->label.is_composite)
            hasher_add(&choice->hasher, slice_borrow(checksum.bytes, algorithm_row(algorithm)->bytes));
        else
            hasher_combine(&choice->hasher, &checksum, part->bytes);
    }
    const struct checksum whole = hasher_end(&choice->hasher);
    metadata_from_object(&request->metadata, upload);
    metadata_add_checksums(&request->metadata, &whole, choice->parts, choice->count);
    checksum_print(&whole, choice->checksum);
    if (choice->label.is_composite)
        text_append(choice->checksum, sizeof choice->checksum, "-%zu", choice->count);
    return check_checksum(choice);
}

/* ---------------------------------------------------------------- the commit */

/* S3_NO_KEY: the upload is not the present object. S3_NO_UPLOAD: it was completed with other parts. */
static enum s3_error find_completed(struct choice *choice, const struct areg_id *id)
{
    struct request *request = choice->request;
    const struct source *source = &request->source;
    const enum s3_error error = source_open(request, request->head.bucket, request->head.key, ACTION_NONE);
    if (error || memcmp(&source->info->id, id, sizeof *id) != 0)
        return error ? error : S3_NO_KEY;
    if (memcmp(source->label.md5, choice->label.md5, MD5_BYTES) != 0)
        return S3_NO_UPLOAD;
    choice->label = source->label;
    request->committed =
        (struct areg_object_info){.id = *id, .bytes = source->info->bytes, .time_ms = source->info->time_ms};
    metadata_from_object(&request->metadata, source->info);
    stored_checksum(source->info, 0, choice->checksum);
    return S3_OK;
}

static enum s3_error complete(struct choice *choice)
{
    struct request *request = choice->request;
    struct completion completion = {.parts = choice->parts, .part_count = choice->count};
    enum s3_error error = upload_visit(request, &completion.upload, prepare, choice);
    completion.note = choice->note;
    error = error ? error : commit_object(request, &choice->label, &completion);
    if (error != S3_NO_UPLOAD && error != S3_BAD_PART)
        return error;
    /* This may be a repeated request, whose first try has ended the upload, perhaps with equal attempts. */
    const enum s3_error found = find_completed(choice, &completion.upload.id);
    if (found)
        return found == S3_NO_KEY ? error : found;
    error = check_checksum(choice);
    return error ? error : commit_confirm(request, completion.upload.id);
}

static void print_result(const struct choice *choice)
{
    struct request *request = choice->request;
    char etag[ETAG_TEXT_BYTES];
    add_expiry_header(request, &request->committed, metadata_tags(&request->metadata));
    FILE *to = reply_xml(request, XML_ROOT("CompleteMultipartUploadResult") "<Location>");
    reply_print_url(request, to);
    fputs("</Location>", to);
    upload_print_name(request, to);
    xml_print(to, "ETag", label_etag(&choice->label, etag));
    if (choice->label.algorithm) {
        xml_print(to, algorithm_row(choice->label.algorithm)->element, choice->checksum);
        xml_print(to, "ChecksumType", label_checksum_type(&choice->label));
    }
    fputs("</CompleteMultipartUploadResult>", to);
}

enum s3_error complete_upload(struct request *request)
{
    struct choice choice = {.request = request};
    enum s3_error error = parse(&choice);
    error = error ? error : complete(&choice);
    if (!error)
        print_result(&choice);
    hasher_fini(&choice.hasher);
    free(choice.claims);
    free(choice.parts);
    return error;
}
