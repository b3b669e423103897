#include "gateway/s3/commit.h"

#include "gateway/s3/access.h"
#include "gateway/s3/bucket.h"
#include "gateway/s3/source.h"

static struct areg_object_info summary_of(const struct areg_object_info *info)
{
    return (struct areg_object_info){.id = info->id, .bytes = info->bytes, .time_ms = info->time_ms};
}

/* ---------------------------------------------------------------- the present object */

enum s3_error target_read(struct request *request, const char *name, struct target *target)
{
    struct areg_object *object;
    const enum areg_error error = areg_object_open(request->client, name, strlen(name), NULL, &object);
    *target = (struct target){.state = error == AREG_ECORRUPT ? TARGET_LOST : TARGET_ABSENT};
    if (error)
        return error == AREG_ENOTFOUND ? S3_OK : request_outcome(request, error);
    const struct areg_object_info *info = areg_object_info(object);
    target->state = bucket_holds(&request->bucket, info) ? TARGET_PRESENT : TARGET_STRAY;
    target->info = summary_of(info);
    target->label = label_of(info);
    target->has_metadata = metadata_is_in(&request->metadata, info);
    areg_object_close(object);
    return S3_OK;
}

struct areg_object_options target_condition(const struct target *target)
{
    return (struct areg_object_options){
        .struct_bytes = sizeof(struct areg_object_options),
        .flags = target->state == TARGET_ABSENT ? AREG_OBJECT_IF_ABSENT : 0,
        .unchanged = target->state == TARGET_PRESENT || target->state == TARGET_STRAY ? &target->info : NULL};
}

enum s3_error target_check(const struct target *target, const struct conditions *conditions)
{
    char etag[ETAG_TEXT_BYTES];
    if (target->state != TARGET_PRESENT)
        return conditions->match ? S3_NO_KEY : S3_OK;
    return conditions_judge(conditions, label_etag(&target->label, etag), 0) == VERDICT_HOLDS ? S3_OK : S3_PRECONDITION;
}

/* ---------------------------------------------------------------- a new object */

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

/* A client repeats a complete whose reply is lost. */
static bool is_completed(const struct completion *completion, const struct target *target)
{
    return completion && memcmp(&target->info.id, &completion->upload.id, sizeof target->info.id) == 0;
}

static bool is_self_copy(const struct completion *completion)
{
    return completion && part_is_note(&completion->note);
}

/* The record is read after the object, so the object does not belong to a later bucket. */
static enum s3_error look(struct request *request, const struct conditions *conditions,
                          const struct completion *completion, struct target *target)
{
    enum s3_error error = target_read(request, request->name, target);
    error = error ? error : bucket_confirm(request, &request->bucket);
    if (error || is_completed(completion, target))
        return error;
    if (is_self_copy(completion) &&
        !slice_equal(slice_borrow(completion->note.label, completion->note.label_bytes), note_label(&target->info.id)))
        return S3_SOURCE_CHANGED;
    return target_check(target, conditions);
}

/* For a user who may only append: a write succeeds without a change if its result is already there. */
static enum s3_error accept_repeat(struct request *request, const struct s3_label *label,
                                   const struct completion *completion, const struct target *target)
{
    const struct s3_label *found = &target->label;
    if (is_self_copy(completion) || found->part_count != label->part_count ||
        memcmp(found->md5, label->md5, MD5_BYTES) != 0)
        return S3_ONLY_APPENDS;
    /* Release 0.3.0 has accepted public-read for a key that is public anyway, and has not stored it. */
    const bool has_acl = found->is_public == label->is_public ||
                         (label->is_public && acl_of_object(request, ACL_PRIVATE) != ACL_PRIVATE);
    if (!target->has_metadata || !has_acl)
        return request_fail(request, S3_ONLY_APPENDS,
                            "the object has these bytes, but other headers, tags or another ACL");
    if (completion) {
        const enum areg_error outcome = areg_upload_abort(request->client, &completion->upload, NULL);
        (void)outcome; /* If the upload stays, it expires. */
    }
    request->committed = target->info;
    return commit_confirm(request, target->info.id);
}

/* Commit the writer, or without one make this call. S3_PRECONDITION: the condition in `options` has failed. */
static enum s3_error try_commit(struct request *request, struct areg_call_request how,
                                struct areg_object_options options, const struct s3_label *label)
{
    uint8_t encoded[AREG_LABEL_BYTES_MAX];
    options.metadata = request->metadata.text;
    options.metadata_bytes = request->metadata.bytes;
    options.label = encoded;
    options.label_bytes = label_encode(label, encoded);
    how.key = request->name;
    how.key_bytes = strlen(request->name);
    how.object = &options;
    struct areg_call *call = request->writer.call;
    enum areg_error outcome =
        call ? areg_call_commit(request->client, call, &options) : areg_call_begin(request->client, &how, &call);
    outcome = request_await(request, outcome, call);
    if (!outcome)
        request->committed = summary_of(call->object);
    const bool is_conflict = outcome == AREG_ESTALE || (outcome == AREG_ENOTFOUND && !how.upload);
    const enum s3_error error = is_conflict ? S3_PRECONDITION : request_call_outcome(request, outcome, call);
    if (!request->writer.call)
        request_close_call(request, call);
    return error;
}

enum s3_error commit_object(struct request *request, const struct s3_label *label, const struct completion *completion)
{
    const struct conditions conditions = conditions_of(&request->head, "");
    struct areg_call_request how = {0};
    if (completion)
        how = (struct areg_call_request){.kind = AREG_CALL_UPLOAD_COMPLETE,
                                         .upload = &completion->upload.id,
                                         .parts = completion->parts,
                                         .part_count = completion->part_count};
    /* Most writes create their key, so the first try assumes that without a read. */
    struct target target = {.state = TARGET_ABSENT};
    const bool is_blind = S3_PLANTED("s3-check-then-put");
    const bool must_look = conditions.match || is_self_copy(completion) || is_blind;
    enum s3_error error = must_look ? look(request, &conditions, completion, &target) : S3_OK;
    for (uint64_t since_ns = 0; !error;) {
        if (request->only_appends && target.state == TARGET_PRESENT && !is_completed(completion, &target) &&
            !S3_PLANTED("s3-append-replaces"))
            return accept_repeat(request, label, completion, &target);
        error = try_commit(request, how, is_blind ? (struct areg_object_options){0} : target_condition(&target), label);
        if (error != S3_PRECONDITION)
            return error ? error : commit_confirm(request, request->committed.id);
        error = request_back_off(request, &since_ns);
        error = error ? error : look(request, &conditions, completion, &target);
    }
    return error;
}

/* ---------------------------------------------------------------- changes of an object */

enum s3_error commit_over_source(struct request *request, const struct s3_label *label)
{
    const struct areg_object_info *source = request->source.info;
    const struct areg_object_options options = {.struct_bytes = sizeof options,
                                                .flags = request->writer.call ? 0 : AREG_OBJECT_TOUCH,
                                                .unchanged = S3_PLANTED("s3-self-copy-blind") ? NULL : source};
    const enum s3_error error =
        try_commit(request, (struct areg_call_request){.kind = AREG_CALL_OBJECT_UPDATE}, options, label);
    request->committed.bytes = source->bytes;
    if (!request->writer.call)
        request->committed.id = source->id;
    return error ? error : commit_confirm(request, request->committed.id);
}

/*
 * Tags are in the metadata, and the ACL is in the label. All else there changes only with the id or the time. So these
 * two are a sufficient condition, and edits never conflict with each other.
 */
static enum s3_error try_edit(struct request *request, edit_fn *edit, const void *arg)
{
    const struct source *source = &request->source;
    const struct areg_object_info summary = summary_of(source->info);
    struct areg_object_options options = {.struct_bytes = sizeof options, .unchanged = &summary};
    struct metadata *metadata = &request->metadata;
    struct s3_label label = source->label;
    uint8_t encoded[AREG_LABEL_BYTES_MAX];
    metadata_from_object(metadata, source->info);
    const enum s3_error error = edit(request, &label, arg);
    const bool keeps_acl = label.is_public == source->label.is_public;
    if (error || (keeps_acl && slice_equal(metadata_tags(metadata), stored_tags(source->info))))
        return error;
    if (label.bucket_id == 0)
        return request_fail(request, S3_BAD_REQUEST,
                            "this object was written without a gateway; copy it to itself, with its tags and ACL");
    if (keeps_acl) {
        metadata_copy_checksums(metadata, source->info);
        options.metadata = metadata->text;
        options.metadata_bytes = metadata->bytes;
    } else {
        options.label = encoded;
        options.label_bytes = label_encode(&label, encoded);
    }
    const enum areg_error outcome = areg_object_update(request->client, request->name, strlen(request->name), &options);
    return outcome == AREG_ESTALE || outcome == AREG_ENOTFOUND ? S3_PRECONDITION : request_outcome(request, outcome);
}

enum s3_error commit_edit(struct request *request, edit_fn *edit, const void *arg)
{
    enum s3_error error = S3_OK;
    for (uint64_t since_ns = 0; !error; error = request_back_off(request, &since_ns)) {
        source_close(request);
        error = source_open(request, request->head.bucket, request->head.key, ACTION_NONE);
        error = error ? error : try_edit(request, edit, arg);
        if (error != S3_PRECONDITION)
            return error;
    }
    return error;
}
