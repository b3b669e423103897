/*
 * PostObject: an upload by an HTML form. Its fields stand for the headers of a put, and come before its file.
 */
#include "core/base/minmax.h"
#include "gateway/s3/access.h"
#include "gateway/s3/operations/operations.h"
#include "gateway/s3/protocol/form_policy.h"

#include <stdlib.h>

#define FILE_NAME "${filename}"

struct post {
    struct form form;
    struct head head; /* the fields that are headers */
    char key[AREG_NAME_BYTES_MAX + 1];
    uint64_t bytes_min;
    uint64_t bytes_max;
};

enum s3_error check_post(struct request *request)
{
    request->post = calloc(1, sizeof *request->post);
    return request->post ? form_init(&request->post->form, head_header(&request->head, "content-type")) : S3_NO_MEMORY;
}

void post_free(struct post *post)
{
    if (post)
        head_fini(&post->head);
    free(post);
}

/* ---------------------------------------------------------------- the fields */

/* Old browsers send the file's whole path. */
static enum s3_error take_key(struct request *request)
{
    struct post *post = request->post;
    const char *pattern = form_field(&post->form, "key");
    const char *file_name = post->form.file_name;
    for (const char *slash; (slash = strpbrk(file_name, "/\\"));)
        file_name = slash + 1;
    for (size_t bytes = 0; pattern && *pattern;) {
        const bool is_name = strncmp(pattern, FILE_NAME, strlen(FILE_NAME)) == 0;
        const struct slice more = is_name ? slice_of_text(file_name) : slice_borrow(pattern, 1);
        if (!text_copy(post->key + bytes, sizeof post->key - bytes, more))
            return S3_KEY_TOO_LONG;
        bytes += more.bytes;
        pattern += is_name ? strlen(FILE_NAME) : 1;
    }
    if (!post->key[0])
        return request_fail(request, S3_BAD_ARGUMENT, "the form needs the field \"key\" before its file");
    request->head.key = post->key;
    return name_join(request->name, request->head.bucket, post->key);
}

static enum s3_error judge_policy(struct request *request, const char *policy)
{
    struct post *post = request->post;
    struct form_judgement judgement = {&post->form, request->head.bucket, post->key,
                                       .now_s = (int64_t)(clock_wall_ns() / SECOND)};
    const enum s3_error error = form_policy_judge(&judgement, policy);
    post->bytes_min = judgement.bytes_min;
    post->bytes_max = u64_min(post->bytes_max, judgement.bytes_max);
    return error ? request_fail(request, error, "%s", judgement.why) : S3_OK;
}

static enum s3_error take_headers(struct request *request)
{
    struct post *post = request->post;
    enum s3_error error = S3_OK;
    for (unsigned i = 0; i < post->form.field_count && !error; i++) {
        struct field field = post->form.fields[i];
        field.name = strcasecmp(field.name, "acl") == 0 ? "x-amz-acl" : field.name;
        if (text_begins(field.name, "x-amz-") || list_has(STORED_HEADERS " content-md5", ' ', field.name))
            error = head_add(&post->head, field);
    }
    post->head.sent_count = post->head.header_count;
    error = error ? error : route_check_headers(request, &post->head);
    error = error ? error : digests_expect_md5(&request->digests, &post->head);
    return error ? error : describe_object(request, &post->head);
}

static enum s3_error take_tags(struct request *request)
{
    const char *document = form_field(&request->post->form, "tagging");
    struct tags tags = {0};
    if (!document || !document[0])
        return S3_OK;
    const enum s3_error error = tags_parse_xml(&tags, slice_of_text(document), OBJECT_TAG_COUNT_MAX);
    return error ? error : metadata_set_tags(&request->metadata, slice_of_text(tags.text));
}

/* Only the signature of the form counts. */
static enum s3_error admit(struct request *request)
{
    struct post *post = request->post;
    const char *policy = form_field(&post->form, "policy");
    const char *bucket = form_field(&post->form, "bucket");
    post->bytes_max = PUT_BYTES_MAX;
    enum s3_error error = take_key(request);
    error = error ? error : access_authenticate(request, &post->form);
    if (!error && policy && !S3_PLANTED("s3-form-unchecked"))
        error = judge_policy(request, policy);
    if (!error && bucket && !text_is(bucket, request->head.bucket))
        error = request_fail(request, S3_FORM_DENIED, "the field \"bucket\" differs from the URL");
    error = error ? error : take_headers(request);
    return error ? error : take_tags(request);
}

/* ---------------------------------------------------------------- the file */

enum s3_error post_take(struct request *request, struct slice *input, struct slice *data, bool *begins_file)
{
    struct post *post = request->post;
    const bool had_file = post->form.state >= FORM_FILE;
    const enum s3_error error = form_take(&post->form, input, data);
    *begins_file = !had_file && post->form.state == FORM_FILE;
    if (error || *begins_file)
        return error ? error : admit(request);
    return post->form.file_bytes > post->bytes_max ? S3_FILE_TOO_LARGE : S3_OK;
}

enum s3_error post_end(struct request *request)
{
    const struct post *post = request->post;
    if (post->form.state != FORM_DONE)
        return S3_BAD_FORM;
    return post->form.file_bytes < post->bytes_min ? S3_FILE_TOO_SMALL : S3_OK;
}

/* ---------------------------------------------------------------- the reply */

/* NULL: none. As in S3, a URL that cannot be used is ignored. Only a signed form may send the browser elsewhere. */
static const char *find_redirect(const struct request *request)
{
    const char *url = form_field(&request->post->form, "success_action_redirect");
    url = url ? url : form_field(&request->post->form, "redirect");
    const bool is_usable = url && request->signature.version &&
                           (text_begins(url, "http://") || text_begins(url, "https://")) &&
                           field_is_printable((struct field){"", url});
    return is_usable ? url : NULL;
}

static void print_redirect(const struct request *request, const char *url, const char *etag, FILE *to)
{
    const size_t bytes = strcspn(url, "#");
    fprintf(to, "%.*s%cbucket=%s&key=", (int)bytes, url, memchr(url, '?', bytes) ? '&' : '?', request->head.bucket);
    uri_print(to, slice_of_text(request->head.key), "");
    fputs("&etag=", to);
    uri_print(to, slice_of_text(etag), "");
    fputs(url + bytes, to);
}

enum s3_error post_object(struct request *request)
{
    const char *status = form_field(&request->post->form, "success_action_status");
    const char *url = find_redirect(request);
    struct reply *reply = &request->reply;
    char etag[ETAG_TEXT_BYTES];
    const enum s3_error error = put_object(request);
    if (error)
        return error;
    const struct s3_label label = label_of(request->writer.call->object);
    label_etag(&label, etag);
    reply->status = url ? 303 : text_is(status, "200") ? 200 : text_is(status, "201") ? 201 : 204;
    fwrite("Location", 1, sizeof "Location", reply->headers.file);
    if (url)
        print_redirect(request, url, etag, reply->headers.file);
    else
        reply_print_url(request, reply->headers.file);
    fputc(0, reply->headers.file);
    if (reply->status != 201)
        return S3_OK;
    FILE *to = reply_xml(request, "<PostResponse><Location>");
    reply_print_url(request, to);
    fputs("</Location>", to);
    upload_print_name(request, to);
    xml_print(to, "ETag", etag);
    fputs("</PostResponse>", to);
    return S3_OK;
}
