/*
 * The listings of a bucket. A page continues after the last key or prefix of the former one, so on any gateway.
 */
#include "core/base/minmax.h"
#include "gateway/s3/listing.h"
#include "gateway/s3/operations/operations.h"

struct page {
    struct request *request;
    enum { PAGE_V1, PAGE_V2, PAGE_VERSIONS, PAGE_UPLOADS } kind;
    const char *marker;
    bool hides_owner;
    bool encodes;
    FILE *to;
    uint64_t count;
    bool is_truncated;
    char last[AREG_NAME_BYTES_MAX + 1];
    char last_id[2 * sizeof(struct areg_id) + 1];
};

static const char *parameter(const struct request *request, const char *name)
{
    const char *value = head_parameter(&request->head, name);
    return value ? value : "";
}

/* It prints nothing for NULL. */
static void print_key(const struct page *page, const char *name, const char *key)
{
    FILE *to = page->to;
    if (!page->encodes || !key) {
        xml_print(to, name, key);
        return;
    }
    fprintf(to, "<%s>", name);
    uri_print(to, slice_of_text(key), "/");
    fprintf(to, "</%s>", name);
}

static void print_entry(const struct page *page, const struct listed *entry)
{
    const char *name = page->kind == PAGE_UPLOADS ? "Upload" : page->kind == PAGE_VERSIONS ? "Version" : "Contents";
    char etag[ETAG_TEXT_BYTES];
    FILE *to = page->to;
    fprintf(to, "<%s>", name);
    print_key(page, "Key", entry->key);
    if (page->kind == PAGE_VERSIONS)
        fputs("<VersionId>null</VersionId><IsLatest>true</IsLatest>", to);
    if (page->kind == PAGE_UPLOADS) {
        xml_print(to, "UploadId", entry->upload_id);
        xml_print_time(to, "Initiated", entry->time_ms);
        xml_print_user(to, "Initiator", page->request->bucket.owner);
    } else {
        xml_print_time(to, "LastModified", entry->time_ms);
        xml_print(to, "ETag", label_etag(&entry->label, etag));
        xml_print_number(to, "Size", entry->bytes);
    }
    if (!page->hides_owner)
        xml_print_user(to, "Owner", page->request->bucket.owner);
    fprintf(to, "<StorageClass>STANDARD</StorageClass></%s>", name);
}

/* Some parsers need the elements of one name side by side. */
static void print_entries(struct page *page, const struct listing *listing)
{
    for (size_t i = 0; i < listing->count; i++)
        if (!listing->entries[i]->is_prefix)
            print_entry(page, listing->entries[i]);
    for (size_t i = 0; i < listing->count; i++) {
        if (!listing->entries[i]->is_prefix)
            continue;
        fputs("<CommonPrefixes>", page->to);
        print_key(page, "Prefix", listing->entries[i]->key);
        fputs("</CommonPrefixes>", page->to);
    }
    page->count = listing->count;
    page->is_truncated = listing->is_truncated;
    if (listing->count == 0)
        return;
    const struct listed *last = listing->entries[listing->count - 1];
    text_copy(page->last, sizeof page->last, slice_of_text(last->key));
    memcpy(page->last_id, last->upload_id, sizeof page->last_id);
}

/* In version 1, some clients decode the prefix and others do not. So it stays plain if that suits both. */
static void print_prefix(const struct page *page, const char *prefix)
{
    if (page->kind == PAGE_V1 && !strpbrk(prefix, "%+") && xml_can_hold(prefix))
        xml_print(page->to, "Prefix", prefix);
    else
        print_key(page, "Prefix", prefix);
}

/* Print what all kinds of page have. */
static enum s3_error print_page(struct page *page, const char *root)
{
    struct request *request = page->request;
    const bool has_uploads = page->kind == PAGE_UPLOADS;
    struct listing listing = {.has_uploads = has_uploads,
                              .prefix = parameter(request, "prefix"),
                              .delimiter = parameter(request, "delimiter"),
                              .marker = page->marker,
                              .upload_id_marker = parameter(request, "upload-id-marker"),
                              .count_max = PAGE_COUNT_MAX};
    enum s3_error error = request_parameter(request, has_uploads ? "max-uploads" : "max-keys", &listing.count_max);
    listing.count_max = u64_min(listing.count_max, PAGE_COUNT_MAX);
    error = error ? error : listing_collect(&listing, request);
    FILE *to = page->to = reply_xml(request, root);
    page->encodes = parameter(request, "encoding-type")[0];
    xml_print(to, "EncodingType", page->encodes ? "url" : NULL);
    xml_print(to, has_uploads ? "Bucket" : "Name", request->bucket.name);
    print_prefix(page, listing.prefix);
    print_key(page, "Delimiter", listing.delimiter[0] ? listing.delimiter : NULL);
    xml_print_number(to, has_uploads ? "MaxUploads" : "MaxKeys", listing.count_max);
    xml_print(to, "IsTruncated", listing.is_truncated ? "true" : "false");
    print_entries(page, &listing);
    listing_fini(&listing);
    return error;
}

enum s3_error list_objects(struct request *request)
{
    struct page page = {request, PAGE_V1, .marker = parameter(request, "marker")};
    const enum s3_error error = print_page(&page, XML_ROOT("ListBucketResult"));
    print_key(&page, "Marker", page.marker);
    print_key(&page, "NextMarker", page.is_truncated ? page.last : NULL);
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
    print_key(&page, "StartAfter", head_parameter(&request->head, "start-after"));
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
    print_key(&page, "KeyMarker", page.marker);
    xml_print(page.to, "VersionIdMarker", parameter(request, "version-id-marker"));
    print_key(&page, "NextKeyMarker", page.is_truncated ? page.last : NULL);
    xml_print(page.to, "NextVersionIdMarker", page.is_truncated ? "null" : NULL);
    fputs("</ListVersionsResult>", page.to);
    return error;
}

enum s3_error list_uploads(struct request *request)
{
    struct page page = {request, PAGE_UPLOADS, .marker = parameter(request, "key-marker")};
    const enum s3_error error = print_page(&page, XML_ROOT("ListMultipartUploadsResult"));
    print_key(&page, "KeyMarker", page.marker);
    xml_print(page.to, "UploadIdMarker", parameter(request, "upload-id-marker"));
    print_key(&page, "NextKeyMarker", page.last);
    xml_print(page.to, "NextUploadIdMarker", page.last_id);
    fputs("</ListMultipartUploadsResult>", page.to);
    return error;
}
