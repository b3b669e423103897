#include "client/s3/source.h"

#include "client/s3/bucket.h"
#include "core/minmax.h"

enum s3_error source_open(struct request *request, const char *bucket_name, const char *key)
{
    struct source *source = &request->source;
    struct bucket bucket;
    char name[AREG_NAME_BYTES_MAX + 1];
    if (name_join(name, bucket_name, key))
        return S3_KEY_TOO_LONG;
    const struct lookup lookup = lookup_begin(request, name);
    source->call = lookup.call;
    const enum s3_error error = bucket_open(request, bucket_name, ACCESS_READ, &bucket);
    if (error)
        return error;
    const enum areg_error outcome = request_await(request, lookup.error, lookup.call);
    if (outcome)
        return outcome == AREG_ENOTFOUND ? S3_NO_KEY : request_call_outcome(request, outcome, lookup.call);
    source->info = lookup.call->object;
    source->label = label_of(source->info);
    source->left = (struct range){0, source->info->bytes};
    label_etag(&source->label, source->etag);
    /* Both reads ran at once. Only the bucket's id shows that they belong together. */
    if (source->label.bucket_id == 0)
        return bucket_confirm(request, &bucket);
    return bucket_holds(&bucket, source->info) ? S3_OK : S3_NO_KEY;
}

enum s3_error source_fetch(struct request *request)
{
    struct source *source = &request->source;
    struct areg_call *call = source->call;
    const uint64_t left_bytes = source->left.end - source->left.first;
    if (left_bytes == 0 || source->fetched.bytes > 0)
        return S3_OK;
    const enum areg_error error =
        request_await(request, areg_call_read(request->client, call, source->left.first, left_bytes), call);
    if (error)
        return request_call_outcome(request, error, call);
    source->fetched = slice_borrow(call->data, u64_min(call->data_bytes, left_bytes));
    if (left_bytes > PIECE_BYTES) /* Send the requests for the next pieces. */
        areg_run(request->client, AREG_NO_WAIT);
    return S3_OK;
}

enum s3_error source_take(struct request *request, size_t bytes_max, struct slice *data)
{
    struct source *source = &request->source;
    const enum s3_error error = source_fetch(request);
    *data = slice_borrow(source->fetched.at, u64_min(source->fetched.bytes, bytes_max));
    if (data->bytes > 0)
        source->fetched = slice_borrow(data->at + data->bytes, source->fetched.bytes - data->bytes);
    source->left.first += data->bytes;
    return error;
}

void source_close(struct request *request)
{
    lookup_close(request, request->source.call);
    request->source = (struct source){0};
}
