#include "gateway/s3/listing.h"

#include "gateway/s3/bucket.h"

#include <stdlib.h>

static int compare(const struct listed *a, const struct listed *b)
{
    const int order = strcmp(a->key, b->key);
    return order ? order : strcmp(a->upload_id, b->upload_id);
}

static bool is_after_marker(const struct listing *listing, const struct listed *entry)
{
    const int order = strcmp(entry->key, listing->marker);
    return order ? order > 0 : listing->upload_id_marker[0] && strcmp(entry->upload_id, listing->upload_id_marker) > 0;
}

static struct listed *make_entry(const struct listing *listing, const struct areg_object_info *info)
{
    const size_t skipped_bytes = strlen(listing->bucket->name) + 1;
    const struct slice key = slice_borrow((const char *)info->name + skipped_bytes, info->name_bytes - skipped_bytes);
    struct listed *entry = malloc(sizeof *entry + key.bytes + 1);
    if (!entry)
        return NULL;
    *entry = (struct listed){.label = label_of(info), .bytes = info->bytes, .time_ms = info->time_ms};
    text_copy(entry->key, key.bytes + 1, key);
    char *delimiter = listing->delimiter[0] ? strstr(entry->key + strlen(listing->prefix), listing->delimiter) : NULL;
    entry->is_prefix = delimiter != NULL;
    if (delimiter)
        delimiter[strlen(listing->delimiter)] = 0;
    else if (listing->has_uploads)
        hex_print(info->id.bytes, sizeof info->id, entry->upload_id);
    return entry;
}

/* Returns the entry that has no place on the page, or NULL. */
static struct listed *insert(struct listing *listing, struct listed *entry)
{
    struct listed **entries = listing->entries;
    size_t at = listing->count;
    while (at > 0 && compare(entries[at - 1], entry) > 0)
        at--;
    if (!is_after_marker(listing, entry) || (at > 0 && compare(entries[at - 1], entry) == 0))
        return entry;
    memmove(&entries[at + 1], &entries[at], (listing->count - at) * sizeof(struct listed *));
    entries[at] = entry;
    listing->is_truncated = listing->count == listing->count_max;
    listing->count += !listing->is_truncated;
    return listing->is_truncated ? entries[listing->count] : NULL;
}

static bool take(const struct areg_object_info *info, void *arg)
{
    struct listing *listing = arg;
    if (listing->has_uploads && label_of(info).bucket_id != listing->bucket->id)
        return true;
    struct listed *entry = make_entry(listing, info);
    if (!entry) {
        listing->error = S3_NO_MEMORY;
        return false;
    }
    struct listed *dropped = insert(listing, entry);
    const struct listed *last = listing->is_truncated ? listing->entries[listing->count - 1] : NULL;
    const bool is_complete = last && strcmp(entry->key, last->key) > 0;
    free(dropped);
    return !is_complete;
}

enum s3_error listing_collect(struct listing *listing, struct request *request)
{
    char prefix[AREG_NAME_BYTES_MAX + 1];
    char start[AREG_NAME_BYTES_MAX + 1];
    listing->bucket = &request->bucket;
    if (strlen(listing->delimiter) > AREG_DELIMITER_BYTES_MAX)
        return request_fail(request, S3_BAD_ARGUMENT, "a delimiter can have at most 32 bytes");
    if (name_join(prefix, request->bucket.name, listing->prefix) || listing->count_max == 0)
        return S3_OK;
    snprintf(start, sizeof start, "%s/%s", request->bucket.name, listing->marker); /* If it is cut, it sorts earlier. */
    struct areg_object_query query = {.prefix = prefix,
                                      .prefix_bytes = strlen(prefix),
                                      .start = start,
                                      .start_bytes = listing->marker[0] ? strlen(start) : 0};
    enum s3_error error;
    if (listing->has_uploads) { /* Uploads outlive their bucket, so the library's prefixes could be a former owner's. */
        error = request_outcome(request, areg_upload_list(request->client, &query, take, listing));
    } else {
        query.delimiter = listing->delimiter;
        query.delimiter_bytes = strlen(listing->delimiter);
        query.limit = listing->count_max + 1;
        error = bucket_list(request, query, take, listing);
    }
    error = error ? error : listing->error;
    /* Prefixes have no label that would show a later bucket of this name. */
    return error ? error : bucket_confirm(request, &request->bucket);
}

void listing_fini(struct listing *listing)
{
    for (size_t i = 0; i < listing->count; i++)
        free(listing->entries[i]);
}
