#include "client/s3/bucket.h"

enum { RECORD_NAME_BYTES = sizeof BUCKETS_PREFIX + BUCKET_NAME_BYTES_MAX };

struct lookup lookup_begin(struct request *request, const char *name)
{
    /* With a size of 0, a read fetches only the bytes that it wants. */
    const struct areg_object_options options = {.flags = AREG_OBJECT_HAS_SIZE, .piece_count_max = WINDOW_COUNT};
    const struct areg_call_request read = {
        .kind = AREG_CALL_OBJECT_READ, .key = name, .key_bytes = strlen(name), .object = &options};
    struct lookup lookup;
    lookup.error = areg_call_begin(request->client, &read, &lookup.call);
    return lookup;
}

void lookup_close(struct request *request, struct areg_call *call)
{
    if (call)
        request_await(request, areg_call_cancel(request->client, call), call);
    areg_call_free(call);
}

/* ---------------------------------------------------------------- the record */

static size_t record_name(const char *bucket, char name[RECORD_NAME_BYTES])
{
    return (size_t)snprintf(name, RECORD_NAME_BYTES, BUCKETS_PREFIX "%s", bucket);
}

enum s3_error bucket_read(struct request *request, const char *name, struct bucket *bucket)
{
    char key[RECORD_NAME_BYTES];
    struct areg_object *record;
    const enum areg_error error = areg_object_open(request->client, key, record_name(name, key), NULL, &record);
    if (error)
        return error == AREG_ENOTFOUND ? S3_NO_BUCKET : request_outcome(request, error);
    const bool is_valid = bucket_decode(areg_object_info(record), bucket);
    areg_object_close(record);
    return is_valid ? S3_OK
                    : request_fail(request, S3_INTERNAL,
                                   "the bucket's record is malformed; run: areg del --pool POOL %s", key);
}

enum s3_error bucket_open(struct request *request, const char *name, enum access access, struct bucket *bucket)
{
    const enum s3_error error = bucket_read(request, name, bucket);
    return error || user_access(&request->user, name, bucket->owner) >= access ? error : S3_DENIED;
}

enum s3_error bucket_confirm(struct request *request, struct bucket *bucket)
{
    struct bucket now = *bucket;
    const enum s3_error error = S3_PLANTED("s3-bucket-no-recheck") ? S3_OK : bucket_read(request, bucket->name, &now);
    if (error || now.id != bucket->id)
        return error ? error : S3_NO_BUCKET;
    *bucket = now;
    return S3_OK;
}

enum areg_error bucket_write(struct request *request, struct bucket *bucket, const struct areg_id *base)
{
    char key[RECORD_NAME_BYTES];
    uint8_t label[AREG_LABEL_BYTES_MAX];
    const struct areg_object_options options = {.flags = AREG_OBJECT_HAS_SIZE | (base ? 0 : AREG_OBJECT_IF_ABSENT),
                                                .metadata = bucket->region,
                                                .metadata_bytes = strlen(bucket->region),
                                                .label = label,
                                                .label_bytes = bucket_encode(bucket, label),
                                                .base = base};
    struct areg_object *record;
    enum areg_error error = areg_object_create(request->client, key, record_name(bucket->name, key), &options, &record);
    error = error ? error : areg_object_commit(record, NULL);
    if (!error)
        bucket->record_id = areg_object_info(record)->id;
    areg_object_close(record);
    return error;
}

enum areg_error bucket_erase(struct request *request, const struct bucket *bucket)
{
    char key[RECORD_NAME_BYTES];
    return areg_object_delete(request->client, key, record_name(bucket->name, key),
                              &(struct areg_object_options){.base = &bucket->record_id});
}

/* ---------------------------------------------------------------- its objects */

bool bucket_holds(const struct bucket *bucket, const struct areg_object_info *info)
{
    const uint64_t bucket_id = label_of(info).bucket_id;
    return bucket_id == 0 || bucket_id == bucket->id;
}

struct filter {
    const struct bucket *bucket;
    areg_object_fn *each;
    void *arg;
    bool goes_on;
    uint64_t count;
};

static bool filter_entry(const struct areg_object_info *info, void *arg)
{
    struct filter *filter = arg;
    const bool has_key = info->name_bytes > strlen(filter->bucket->name) + 1;
    filter->count++;
    return filter->goes_on = !has_key || !bucket_holds(filter->bucket, info) || filter->each(info, filter->arg);
}

enum s3_error bucket_list(struct request *request, struct areg_object_query query, areg_object_fn *each, void *arg)
{
    struct filter filter = {.bucket = &request->bucket, .each = each, .arg = arg};
    for (query.flags = AREG_OBJECT_AFTER;; query.limit = 0) {
        const enum areg_error error = areg_object_list(request->client, &query, filter_entry, &filter);
        if (error || !filter.goes_on || query.limit == 0 || filter.count < query.limit)
            return request_outcome(request, error);
    }
}
