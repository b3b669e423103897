#include "client/s3/commit.h"

#include "client/s3/bucket.h"

enum s3_error target_read(struct request *request, const char *name, struct target *target)
{
    struct areg_object *object;
    const enum areg_error error = areg_object_open(request->client, name, strlen(name), NULL, &object);
    *target = (struct target){.state = error == AREG_ECORRUPT ? TARGET_LOST : TARGET_ABSENT};
    if (error)
        return error == AREG_ENOTFOUND ? S3_OK : request_outcome(request, error);
    const struct areg_object_info *info = areg_object_info(object);
    const struct s3_label label = label_of(info);
    target->state = bucket_holds(&request->bucket, info) ? TARGET_PRESENT : TARGET_STRAY;
    target->id = info->id;
    label_etag(&label, target->etag);
    areg_object_close(object);
    return S3_OK;
}

enum s3_error target_check(const struct target *target, const struct conditions *conditions)
{
    if (target->state != TARGET_PRESENT)
        return conditions->match ? S3_NO_KEY : S3_OK;
    return conditions_judge(conditions, target->etag, 0) == VERDICT_HOLDS ? S3_OK : S3_PRECONDITION;
}

enum s3_error commit_confirm(struct request *request, struct areg_id id)
{
    struct bucket *bucket = &request->bucket;
    enum s3_error error = bucket_confirm(request, bucket);
    for (uint64_t since_ns = 0; !error && bucket->is_deleting;) {
        bucket->is_deleting = false;
        const enum areg_error outcome = bucket_write(request, bucket, &bucket->record_id);
        error = outcome == AREG_ESTALE ? request_back_off(request, &since_ns) : request_outcome(request, outcome);
        if (outcome && !error)
            error = bucket_confirm(request, bucket);
    }
    if (error != S3_NO_BUCKET)
        return error ? S3_UNKNOWN_OUTCOME : S3_OK;
    const enum areg_error outcome = areg_object_delete(request->client, request->name, strlen(request->name),
                                                       &(struct areg_object_options){.base = &id});
    (void)outcome; /* If the object stays, it is a stray. */
    return error;
}

/* The record is read after the object, so the object does not belong to a later bucket. */
static enum s3_error look(struct request *request, const struct conditions *conditions,
                          const struct completion *completion, struct target *target)
{
    enum s3_error error = target_read(request, request->name, target);
    error = error ? error : bucket_confirm(request, &request->bucket);
    const bool is_repeat = completion && memcmp(&target->id, &completion->upload.id, sizeof target->id) == 0;
    if (error || is_repeat || (error = target_check(target, conditions)))
        return error;
    return request->only_appends && target->state == TARGET_PRESENT && !S3_PLANTED("s3-append-replaces")
               ? S3_ONLY_APPENDS
               : S3_OK;
}

enum s3_error commit_object(struct request *request, const struct s3_label *label, const struct completion *completion)
{
    const struct conditions conditions = conditions_of(&request->head, "");
    uint8_t encoded[AREG_LABEL_BYTES_MAX];
    struct areg_object_options options = {.metadata = request->metadata.text,
                                          .metadata_bytes = request->metadata.bytes,
                                          .label = encoded,
                                          .label_bytes = label_encode(label, encoded)};
    /* Most writes create their key, so the first try assumes that without a read. */
    struct target target = {.state = TARGET_ABSENT};
    const bool is_blind = S3_PLANTED("s3-check-then-put");
    enum s3_error error = conditions.match || is_blind ? look(request, &conditions, completion, &target) : S3_OK;
    for (uint64_t since_ns = 0; !error;) {
        options.flags = target.state == TARGET_ABSENT && !is_blind ? AREG_OBJECT_IF_ABSENT : 0;
        options.base = target.state == TARGET_ABSENT || is_blind ? NULL : &target.id;
        struct areg_call *call = request->writer.call;
        const enum areg_error outcome =
            completion ? areg_upload_complete(request->client, &completion->upload, completion->parts,
                                              completion->part_count, &options)
                       : request_await(request, areg_call_commit(request->client, call, &options), call);
        if (!outcome)
            return commit_confirm(request, completion ? completion->upload.id : call->object->id);
        error = outcome == AREG_ESTALE ? request_back_off(request, &since_ns)
                                       : request_call_outcome(request, outcome, call);
        error = error ? error : look(request, &conditions, completion, &target);
    }
    return error;
}
