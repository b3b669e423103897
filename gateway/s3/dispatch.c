#include "gateway/s3/dispatch.h"

#include "core/base/minmax.h"
#include "core/os/clock.h"
#include "gateway/s3/access.h"
#include "gateway/s3/bucket.h"
#include "gateway/s3/operations/operations.h"
#include "gateway/s3/source.h"
#include "gateway/s3/writer.h"
#include "gateway/transfer.h"

enum { XML_BYTES_MAX = 2 << 20 };

/* ---------------------------------------------------------------- memory and handles */

static enum s3_error take_handle(struct request *request, uint64_t work_bytes)
{
    const bool has_memory = request->transfer.object_bytes > 0 || connection_holds(request->connection, SHARE_STREAM);
    if (!has_memory && request_await_memory(request, (struct reservation){SHARE_WORK, work_bytes}))
        return S3_NO_MEMORY;
    request->client = request->client ? request->client : handles_take(&request->gateway->handles, &request->loan);
    return request->client ? S3_OK : S3_NO_MEMORY;
}

/* Get a handle, and check the user's access to the bucket. After a refusal, a request does not come here again. */
static enum s3_error attach(struct request *request)
{
    const struct operation *operation = request->operation;
    enum s3_error error = take_handle(request, operation->lists ? LISTING_BYTES : WORK_BYTES);
    if (error || operation->action == ACTION_NONE || request->bucket.id != 0)
        return error ? error : access_confirm(request);
    error = bucket_read(request, request->head.bucket, &request->bucket);
    return error ? error : access_authorize(request);
}

void dispatch_release(struct request *request)
{
    source_close(request);
    writer_close(request);
    if (request->error == S3_UNAVAILABLE) /* All hosts that this handle has found may have been replaced. */
        handles_close(&request->gateway->handles, request->client, request->loan);
    else
        handles_give(&request->gateway->handles, request->client, request->loan);
    request->client = NULL;
    draft_close(&request->body);
    transfer_close(request);
    connection_release(request->connection, SHARE_WORK);
}

/* ---------------------------------------------------------------- the head */

static enum s3_error check_length(struct request *request, uint64_t bytes)
{
    if (request->operation->body == BODY_DATA)
        return bytes > PUT_BYTES_MAX ? S3_TOO_LARGE : S3_OK;
    if (request->operation->body == BODY_FORM)
        return bytes > PUT_BYTES_MAX + XML_BYTES_MAX ? S3_TOO_LARGE : S3_OK;
    if (request->operation->body == BODY_DOCUMENT)
        return bytes > XML_BYTES_MAX ? S3_XML_TOO_LARGE : S3_OK;
    return bytes > 0 ? request_fail(request, S3_BAD_REQUEST, "this operation takes no body") : S3_OK;
}

static enum s3_error check_head(struct request *request)
{
    const struct head *head = &request->head;
    enum s3_error error = payload_init(&request->payload, head, &request->signature);
    if (!error && request->payload.bytes != LENGTH_UNKNOWN)
        error = check_length(request, request->payload.bytes);
    if (!error && (request->operation->body == BODY_DATA || request->operation->body == BODY_DOCUMENT))
        error = digests_expect_md5(&request->digests, head);
    error = error ? error : name_join(request->name, head->bucket, head->key);
    return error || !request->operation->check ? error : request->operation->check(request);
}

/* For a form, this runs when its file begins. */
static enum s3_error expect_body(struct request *request)
{
    const uint64_t bytes = request->payload.bytes;
    const bool is_stream = request->operation->body >= BODY_DATA && bytes > SMALL_BYTES_MAX;
    request->loan.is_large = request->client ? request->loan.is_large : is_stream;
    const enum s3_error error = attach(request);
    if (error)
        return error;
    if (is_stream) {
        request->transfer.object_bytes = bytes;
        return writer_open(request, request->post ? LENGTH_UNKNOWN : bytes);
    }
    dispatch_release(request);
    return draft_open(&request->body) ? S3_OK : S3_NO_MEMORY;
}

static bool is_probe(const struct head *head)
{
    return text_is(head->path, "/-/healthz") && !head->is_virtual && list_has("GET HEAD", ' ', head->method) &&
           !payload_is_sent(head);
}

enum s3_error dispatch_head(struct request *request)
{
    static const struct operation probe = {.name = "Health"};
    /* A browser asks with the URL of the request that it wants to send, so its parameters mean nothing yet. */
    static const struct operation asking = {.name = "Preflight", .run = preflight};
    enum s3_error error = head_finish(&request->head, request->gateway->domain);
    if (is_probe(&request->head) || (!error && text_is(request->head.method, "OPTIONS"))) {
        request->operation = is_probe(&request->head) ? &probe : &asking;
        return S3_OK;
    }
    error = error ? error : access_authenticate(request, NULL);
    error = error ? error : route(request);
    error = error ? error : check_head(request);
    return error || !payload_is_sent(&request->head) || request->post ? error : expect_body(request);
}

/* ---------------------------------------------------------------- the body */

/* XML takes its size again when it is parsed, and up to six times in the escapes of its reply. */
static enum s3_error keep(struct request *request, struct slice data)
{
    const uint64_t bytes = u64_min(request->payload.bytes, XML_BYTES_MAX);
    const struct reservation wanted = {SHARE_BUFFER, request->operation->body == BODY_DOCUMENT ? 8 * bytes : bytes};
    if (request->payload.taken_bytes > CONNECTION_BODY_BYTES && request_await_memory(request, wanted))
        return S3_NO_MEMORY;
    fwrite(data.at, 1, data.bytes, request->body.file);
    return S3_OK;
}

static enum s3_error take_data(struct request *request, struct slice data)
{
    return data.bytes == 0 ? S3_OK : (request->transfer.object_bytes > 0 ? writer_add : keep)(request, data);
}

static enum s3_error take_form(struct request *request, struct slice input)
{
    enum s3_error error = S3_OK;
    while (!error && input.bytes > 0) {
        struct slice data;
        bool begins_file;
        error = post_take(request, &input, &data, &begins_file);
        error = error ? error : begins_file ? expect_body(request) : take_data(request, data);
    }
    return error;
}

enum s3_error dispatch_body(struct request *request, struct slice input)
{
    enum s3_error error = S3_OK;
    while (!error && input.bytes > 0) {
        struct slice data;
        error = payload_take(&request->payload, &input, &data);
        error = error ? error : check_length(request, request->payload.taken_bytes);
        error = error ? error : (request->post ? take_form : take_data)(request, data);
    }
    return error;
}

/* The writer checks the digests of data. */
static enum s3_error check_body(struct request *request)
{
    struct digests *digests = &request->digests;
    enum s3_error error = payload_end(&request->payload, digests);
    if (!error && request->body.file && !draft_flush(&request->body))
        error = S3_NO_MEMORY;
    if (!error && request->post)
        return post_end(request);
    if (error || request->operation->body != BODY_DOCUMENT || (error = digests_begin(digests, ALGORITHM_NONE)))
        return error;
    digests_add(digests, slice_borrow(request->body.at, request->body.bytes));
    return digests_end(digests);
}

/* ---------------------------------------------------------------- the reply */

static enum s3_error run_once(struct request *request)
{
    struct reply *reply = &request->reply;
    reply->status = 200;
    reply->produce = NULL;
    if (!draft_open(&reply->headers) || !draft_open(&reply->body))
        return S3_NO_MEMORY;
    enum s3_error error = S3_OK;
    if (request->operation->run) {
        error = attach(request);
        error = error ? error : request->operation->run(request);
    } else {
        const struct http_answer answer = metrics_health(request->gateway);
        reply->status = answer.status;
        fputs(answer.body, reply->body.file);
    }
    if (error || !draft_flush(&reply->body))
        return error ? error : S3_INTERNAL;
    if (reply->body.bytes <= CONNECTION_BODY_BYTES || !text_is(request->head.method, "GET"))
        return S3_OK;
    return request_reserve(request, (struct reservation){SHARE_BUFFER, reply->body.bytes});
}

enum s3_error dispatch_run(struct request *request)
{
    const uint64_t deadline_ns = clock_now_ns() + WAIT_NS_MAX;
    enum s3_error error = check_body(request);
    error = error ? error : run_once(request);
    while (request->lacked.bytes > 0 || request->wants_other_hub) {
        const struct reservation wanted = request->lacked;
        request->lacked.bytes = 0;
        request->wants_other_hub = false;
        dispatch_release(request);
        draft_close(&request->reply.body);
        if (wanted.bytes > 0 && wanted.share != SHARE_WORK)
            connection_release(request->connection, SHARE_BUFFER);
        const bool has_memory = wanted.bytes == 0 || connection_reserve(request->connection, wanted, deadline_ns);
        error = has_memory ? run_once(request) : S3_NO_MEMORY;
    }
    const bool is_large = request->transfer.object_bytes > 0 || connection_holds(request->connection, SHARE_STREAM);
    if (!error && !(request->reply.produce && is_large))
        dispatch_release(request);
    return error;
}

/* Without the bucket's CORS rules, a page could not tell an expired URL from a broken network. */
static void read_bucket_for_browser(struct request *request)
{
    if (request->bucket.id != 0 || !request->head.bucket[0] || !head_header(&request->head, "origin") ||
        request->error == S3_NO_BUCKET || s3_error_row(request->error).status > 501)
        return;
    char detail[sizeof request->detail];
    memcpy(detail, request->detail, sizeof detail);
    if (!take_handle(request, WORK_BYTES))
        bucket_read(request, request->head.bucket, &request->bucket);
    dispatch_release(request);
    memcpy(request->detail, detail, sizeof detail);
}

bool dispatch_refuse(struct request *request)
{
    struct reply *reply = &request->reply;
    const bool keeps_headers = request->error == S3_BAD_RANGE; /* They give the object's size. */
    dispatch_release(request);
    connection_release(request->connection, SHARE_BUFFER);
    read_bucket_for_browser(request);
    reply->status = s3_error_row(request->error).status;
    reply->produce = NULL;
    if (!(keeps_headers || draft_open(&reply->headers)) || !draft_open(&reply->body))
        return false;
    reply_xml(request, "");
    reply_print_failure(request);
    return draft_flush(&reply->body);
}
