/*
 * The listings of a bucket. A page continues after the last key or prefix of the former one, so on any gateway.
 */
#include "client/s3/bucket.h"
#include "client/s3/operations/operations.h"
#include "core/minmax.h"

enum { ID_TEXT_BYTES = 2 * sizeof(struct areg_id) + 1 };

struct page {
    struct request *request;
    enum { PAGE_V1, PAGE_V2, PAGE_VERSIONS, PAGE_UPLOADS } kind;
    const char *marker;
    const char *id_marker;
    bool hides_owner;
    bool encodes;
    FILE *to;
    struct draft prefixes; /* Some parsers need the elements of one name side by side. */
    uint64_t count_max;
    uint64_t count;
    bool is_truncated;
    char last[AREG_NAME_BYTES_MAX + 1];
    char last_id[ID_TEXT_BYTES];
};

static const char *parameter(const struct request *request, const char *name)
{
    const char *value = head_parameter(&request->head, name);
    return value ? value : "";
}

/* It prints nothing for NULL. */
static void print_key(const struct page *page, FILE *to, const char *name, const char *key)
{
    if (!page->encodes || !key) {
        xml_print(to, name, key);
        return;
    }
    fprintf(to, "<%s>", name);
    uri_print(to, slice_of_text(key), "/");
    fprintf(to, "</%s>", name);
}

static void print_entry(const struct page *page, const struct areg_object_info *info)
{
    const char *name = page->kind == PAGE_UPLOADS ? "Upload" : page->kind == PAGE_VERSIONS ? "Version" : "Contents";
    const struct s3_label label = label_of(info);
    char etag[ETAG_TEXT_BYTES];
    FILE *to = page->to;
    fprintf(to, "<%s>", name);
    print_key(page, to, "Key", page->last);
    if (page->kind == PAGE_VERSIONS)
        fputs("<VersionId>null</VersionId><IsLatest>true</IsLatest>", to);
    if (page->kind == PAGE_UPLOADS) {
        xml_print(to, "UploadId", page->last_id);
        xml_print_time(to, "Initiated", info->time_ms);
        xml_print_user(to, "Initiator", page->request->bucket.owner);
    } else {
        xml_print_time(to, "LastModified", info->time_ms);
        xml_print(to, "ETag", label_etag(&label, etag));
        xml_print_number(to, "Size", info->bytes);
    }
    if (!page->hides_owner)
        xml_print_user(to, "Owner", page->request->bucket.owner);
    fprintf(to, "<StorageClass>STANDARD</StorageClass></%s>", name);
}

static struct slice key_of(const struct page *page, const struct areg_object_info *info)
{
    const size_t skipped_bytes = strlen(page->request->name);
    return slice_borrow((const char *)info->name + skipped_bytes, info->name_bytes - skipped_bytes);
}

static bool take_entry(const struct areg_object_info *info, void *arg)
{
    struct page *page = arg;
    page->is_truncated = page->count == page->count_max;
    if (page->is_truncated)
        return false;
    page->count++;
    text_copy(page->last, sizeof page->last, key_of(page, info));
    hex_print(info->id.bytes, info->is_prefix ? 0 : sizeof info->id, page->last_id);
    if (info->is_prefix) {
        fputs("<CommonPrefixes>", page->prefixes.file);
        print_key(page, page->prefixes.file, "Prefix", page->last);
        fputs("</CommonPrefixes>", page->prefixes.file);
    } else {
        print_entry(page, info);
    }
    return true;
}

/* The uploads of one key are in the order of their ids. */
static bool take_upload(const struct areg_object_info *info, void *arg)
{
    const struct page *page = arg;
    char id[ID_TEXT_BYTES];
    const bool was_listed = slice_equal(key_of(page, info), slice_of_text(page->marker)) &&
                            (info->is_prefix || !page->id_marker[0] ||
                             strcmp(hex_print(info->id.bytes, sizeof info->id, id), page->id_marker) <= 0);
    const bool is_stray = !info->is_prefix && label_of(info).bucket_id != page->request->bucket.id;
    return was_listed || is_stray || take_entry(info, arg);
}

static enum s3_error print_entries(struct page *page)
{
    struct request *request = page->request;
    const char *delimiter = parameter(request, "delimiter");
    char prefix[AREG_NAME_BYTES_MAX + 1];
    char start[AREG_NAME_BYTES_MAX + 1];
    if (strlen(delimiter) > AREG_DELIMITER_BYTES_MAX)
        return request_fail(request, S3_BAD_ARGUMENT, "a delimiter can have at most 32 bytes");
    if (name_join(prefix, request->bucket.name, parameter(request, "prefix")) || page->count_max == 0)
        return S3_OK;
    name_join(start, request->bucket.name, page->marker); /* No name lies between a cut marker and the whole one. */
    struct areg_object_query query = {.prefix = prefix,
                                      .prefix_bytes = strlen(prefix),
                                      .start = start,
                                      .start_bytes = page->marker[0] ? strlen(start) : 0,
                                      .delimiter = delimiter,
                                      .delimiter_bytes = strlen(delimiter)};
    if (page->kind == PAGE_UPLOADS)
        return request_outcome(request, areg_upload_list(request->client, &query, take_upload, page));
    query.limit = page->count_max + 1;
    return bucket_list(request, query, take_entry, page);
}

/* In version 1, some clients decode the prefix and others do not. So it stays plain if that suits both. */
static void print_prefix(const struct page *page, const char *prefix)
{
    if (page->kind == PAGE_V1 && !strpbrk(prefix, "%+") && xml_can_hold(prefix))
        xml_print(page->to, "Prefix", prefix);
    else
        print_key(page, page->to, "Prefix", prefix);
}

/* Print what all kinds of page have. */
static enum s3_error print_page(struct page *page, const char *root)
{
    struct request *request = page->request;
    const bool has_uploads = page->kind == PAGE_UPLOADS;
    const char *delimiter = parameter(request, "delimiter");
    FILE *to = page->to = reply_xml(request, root);
    page->encodes = parameter(request, "encoding-type")[0];
    page->count_max = PAGE_COUNT_MAX;
    enum s3_error error = request_parameter(request, has_uploads ? "max-uploads" : "max-keys", &page->count_max);
    page->count_max = u64_min(page->count_max, PAGE_COUNT_MAX);
    xml_print(to, "EncodingType", page->encodes ? "url" : NULL);
    xml_print(to, has_uploads ? "Bucket" : "Name", request->bucket.name);
    print_prefix(page, parameter(request, "prefix"));
    print_key(page, to, "Delimiter", delimiter[0] ? delimiter : NULL);
    xml_print_number(to, has_uploads ? "MaxUploads" : "MaxKeys", page->count_max);
    if (!error && draft_open(&page->prefixes))
        error = print_entries(page);
    if (!error && !draft_flush(&page->prefixes))
        error = S3_NO_MEMORY;
    if (page->prefixes.bytes > 0)
        fwrite(page->prefixes.at, 1, page->prefixes.bytes, to);
    draft_close(&page->prefixes);
    xml_print(to, "IsTruncated", page->is_truncated ? "true" : "false");
    /* Prefixes have no label that would show a later bucket of this name. */
    return error ? error : bucket_confirm(request, &request->bucket);
}

enum s3_error list_objects(struct request *request)
{
    struct page page = {request, PAGE_V1, .marker = parameter(request, "marker")};
    const enum s3_error error = print_page(&page, XML_ROOT("ListBucketResult"));
    print_key(&page, page.to, "Marker", page.marker);
    print_key(&page, page.to, "NextMarker", page.is_truncated ? page.last : NULL);
    fputs("</ListBucketResult>", page.to);
    return error;
}

enum s3_error list_objects_v2(struct request *request)
{
    const struct slice token = slice_of_text(parameter(request, "continuation-token"));
    char text[2 * AREG_NAME_BYTES_MAX + 1] = "";
    if (!text_is(parameter(request, "list-type"), "2"))
        return request_fail(request, S3_BAD_ARGUMENT, "list-type must be 2");
    if (token.bytes >= sizeof text || !hex_decode(token, text, token.bytes / 2))
        return request_fail(request, S3_BAD_ARGUMENT, "the continuation token is not from a listing");
    struct page page = {request, PAGE_V2, text[0] ? text : parameter(request, "start-after"),
                        .hides_owner = strcasecmp(parameter(request, "fetch-owner"), "true") != 0};
    const enum s3_error error = print_page(&page, XML_ROOT("ListBucketResult"));
    xml_print_number(page.to, "KeyCount", page.count);
    print_key(&page, page.to, "StartAfter", head_parameter(&request->head, "start-after"));
    xml_print(page.to, "ContinuationToken", head_parameter(&request->head, "continuation-token"));
    if (page.is_truncated)
        xml_print(page.to, "NextContinuationToken", hex_print((uint8_t *)page.last, strlen(page.last), text));
    fputs("</ListBucketResult>", page.to);
    return error;
}

enum s3_error list_object_versions(struct request *request)
{
    struct page page = {request, PAGE_VERSIONS, .marker = parameter(request, "key-marker")};
    const enum s3_error error = print_page(&page, XML_ROOT("ListVersionsResult"));
    print_key(&page, page.to, "KeyMarker", page.marker);
    xml_print(page.to, "VersionIdMarker", parameter(request, "version-id-marker"));
    print_key(&page, page.to, "NextKeyMarker", page.is_truncated ? page.last : NULL);
    xml_print(page.to, "NextVersionIdMarker", page.is_truncated ? "null" : NULL);
    fputs("</ListVersionsResult>", page.to);
    return error;
}

enum s3_error list_uploads(struct request *request)
{
    struct page page = {request, PAGE_UPLOADS, parameter(request, "key-marker"),
                        .id_marker = parameter(request, "upload-id-marker")};
    const enum s3_error error = print_page(&page, XML_ROOT("ListMultipartUploadsResult"));
    print_key(&page, page.to, "KeyMarker", page.marker);
    xml_print(page.to, "UploadIdMarker", page.id_marker);
    print_key(&page, page.to, "NextKeyMarker", page.last);
    xml_print(page.to, "NextUploadIdMarker", page.last_id);
    fputs("</ListMultipartUploadsResult>", page.to);
    return error;
}
