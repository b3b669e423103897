#include "gateway/s3/source.h"

#include "core/base/minmax.h"
#include "gateway/s3/access.h"
#include "gateway/s3/bucket.h"
#include "gateway/transfer.h"

enum s3_error source_open(struct request *request, const char *bucket_name, const char *key, enum action action)
{
    struct source *source = &request->source;
    __attribute__((cleanup(bucket_fini))) struct bucket other = {0};
    struct bucket *bucket = request->bucket.id == 0 ? &request->bucket : &other;
    char name[AREG_NAME_BYTES_MAX + 1];
    if (name_join(name, bucket_name, key))
        return S3_KEY_TOO_LONG;
    const struct lookup lookup = lookup_begin(request, name);
    source->call = lookup.call;
    const enum s3_error error = bucket_read(request, bucket_name, bucket);
    if (error)
        return error;
    /* The request's rights are from the former bucket of this name. */
    if (text_is(bucket->name, request->bucket.name) && bucket->id != request->bucket.id)
        return S3_NO_BUCKET;
    const enum s3_error denial = action == ACTION_NONE ? S3_OK : access_check(request, bucket, action, key);
    if (denial && (action != ACTION_GET || acl_of_bucket(bucket) == ACL_PRIVATE))
        return denial;
    const enum areg_error outcome = request_await(request, lookup.error, lookup.call);
    if (outcome)
        return outcome == AREG_ENOTFOUND ? S3_NO_KEY : request_call_outcome(request, outcome, lookup.call);
    source->info = lookup.call->object;
    source->label = label_of(source->info);
    if (denial && !source->label.is_public)
        return denial;
    source->part_count = source->label.part_count > 0 ? source->info->part_count : 0;
    source->left = (struct range){0, source->info->bytes};
    label_etag(&source->label, source->etag);
    const struct slice tags = stored_tags(source->info);
    if (tags.bytes > 0 && !access_check(request, bucket, ACTION_GET_TAGS, key))
        source->shown_tags = tags;
    /* Both reads ran at once. Only the bucket's id shows that they belong together. */
    if (source->label.bucket_id == 0)
        return bucket_confirm(request, bucket);
    return bucket_holds(bucket, source->info) ? S3_OK : S3_NO_KEY;
}

static enum s3_error fetch(struct request *request)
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
    const enum s3_error error = fetch(request);
    *data = slice_borrow(source->fetched.at, u64_min(source->fetched.bytes, bytes_max));
    if (data->bytes > 0)
        source->fetched = slice_borrow(data->at + data->bytes, source->fetched.bytes - data->bytes);
    source->left.first += data->bytes;
    return error;
}

void source_close(struct request *request)
{
    request_close_call(request, request->source.call);
    request->source = (struct source){0};
}

/* ---------------------------------------------------------------- streams */

struct range source_part_at(const struct source *source, uint64_t offset)
{
    const struct areg_object_info *info = source->info;
    struct range part = {0, info->part_count ? 0 : info->bytes};
    for (size_t i = 0; part.end <= offset && i < info->part_count; i++)
        part = (struct range){part.end, part.end + info->parts[i].bytes};
    return part;
}

/* Each part begins with a new piece. */
static uint64_t end_of_piece(const struct source *source, uint64_t offset)
{
    const struct range part = source_part_at(source, offset);
    return u64_min(offset + PIECE_BYTES - (offset - part.first) % PIECE_BYTES, part.end);
}

/* With a range that ends there, nothing is read ahead. */
static enum s3_error spool_piece(struct request *request)
{
    struct source *source = &request->source;
    const uint64_t end = source->left.end;
    enum s3_error error = S3_OK;
    source->left.end = u64_min(end, end_of_piece(source, source->left.first));
    for (struct slice data; !error && !(error = source_take(request, SIZE_MAX, &data)) && data.bytes > 0;)
        error = spool_write(&request->transfer.spool, data) ? S3_OK : transfer_fail(request);
    source->left.end = end;
    return error ? error : transfer_release(request, source->call);
}

enum s3_error source_prepare(struct request *request)
{
    if (spool_bytes(&request->transfer.spool) > 0 || request->source.left.first == request->source.left.end)
        return S3_OK;
    const bool stays = transfer_stays(request);
    const enum s3_error error = transfer_reserve(request, stays);
    return error ? error : stays ? fetch(request) : spool_piece(request);
}

enum s3_error source_produce(struct request *request, char *to, size_t *bytes)
{
    struct spool *spool = &request->transfer.spool;
    struct slice data = {0};
    enum s3_error error = source_prepare(request);
    if (!error && spool_bytes(spool) > 0) {
        *bytes = u64_min(*bytes, spool_bytes(spool));
        return spool_read(spool, to, *bytes) ? S3_OK : transfer_fail(request);
    }
    error = error ? error : source_take(request, *bytes, &data);
    if ((*bytes = data.bytes) > 0)
        memcpy(to, data.at, data.bytes);
    transfer_note_moved(request, data.bytes);
    return error;
}
