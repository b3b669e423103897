/*
 * The tags of objects. They are in the metadata, so a change copies no data, and keeps the ETag and the time.
 */
#include "gateway/s3/commit.h"
#include "gateway/s3/operations/operations.h"
#include "gateway/s3/source.h"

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

static enum s3_error edit_tags(struct request *request, struct s3_label *label, const void *text)
{
    (void)label;
    return metadata_set_tags(&request->metadata, slice_of_text(text));
}

enum s3_error put_object_tagging(struct request *request)
{
    struct tags tags = {0};
    const enum s3_error error =
        tags_parse_xml(&tags, slice_borrow(request->body.at, request->body.bytes), OBJECT_TAG_COUNT_MAX);
    return error ? error : commit_edit(request, edit_tags, tags.text);
}

enum s3_error delete_object_tagging(struct request *request)
{
    request->reply.status = 204;
    return commit_edit(request, edit_tags, "");
}
