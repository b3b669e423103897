/*
 * The tags of objects. They are in the metadata, so a change copies no data, and keeps the ETag and the time.
 */
#include "client/s3/operations/operations.h"
#include "client/s3/source.h"

enum s3_error get_object_tagging(struct request *request)
{
    const enum s3_error error = source_open(request, request->head.bucket, request->head.key, ACTION_GET_TAGS);
    if (error)
        return error;
    FILE *to = reply_xml(request, XML_ROOT("Tagging"));
    tags_print(to, stored_tags(request->source.info));
    fputs("</Tagging>", to);
    return S3_OK;
}

/* The rest of an object's metadata never changes, so its id is a sufficient condition. */
static enum s3_error replace_tags(struct request *request, struct slice tags)
{
    struct metadata *metadata = &request->metadata;
    enum s3_error error = S3_OK;
    for (uint64_t since_ns = 0; !error; error = request_back_off(request, &since_ns)) {
        source_close(request);
        if ((error = source_open(request, request->head.bucket, request->head.key, ACTION_NONE)))
            return error;
        const struct areg_object_info *info = request->source.info;
        if (slice_equal(stored_tags(info), tags))
            return S3_OK;
        if (request->source.label.bucket_id == 0)
            return request_fail(request, S3_BAD_REQUEST,
                                "this object was written without a gateway; copy it to itself, with its tags");
        if (request->source.label.bucket_id != request->bucket.id)
            return S3_NO_BUCKET;
        metadata_from_object(metadata, info);
        if ((error = metadata_set_tags(metadata, tags)))
            return error;
        metadata_copy_checksums(metadata, info);
        const struct areg_object_options options = {
            .metadata = metadata->text, .metadata_bytes = metadata->bytes, .base = &info->id};
        const enum areg_error outcome = areg_object_update(request->client, info->name, info->name_bytes, &options);
        if (outcome != AREG_ESTALE && outcome != AREG_ENOTFOUND)
            return request_outcome(request, outcome);
    }
    return error;
}

enum s3_error put_object_tagging(struct request *request)
{
    struct tags tags = {0};
    const enum s3_error error =
        tags_parse_xml(&tags, slice_borrow(request->body.at, request->body.bytes), OBJECT_TAG_COUNT_MAX);
    return error ? error : replace_tags(request, slice_of_text(tags.text));
}

enum s3_error delete_object_tagging(struct request *request)
{
    request->reply.status = 204;
    return replace_tags(request, (struct slice){0});
}
