#include "client/s3/dispatch.h"

#include "client/s3/bucket.h"
#include "client/s3/operations/operations.h"
#include "client/s3/source.h"
#include "client/s3/writer.h"
#include "core/minmax.h"
#include "core/os/clock.h"

enum { XML_BYTES_MAX = 2 << 20, LISTING_BYTES = 8 << 20 };

/* ---------------------------------------------------------------- memory and handles */

static enum s3_error await_memory(struct request *request, struct reservation wanted)
{
    return connection_reserve(request->connection, wanted, clock_now_ns() + WAIT_NS_MAX) ? S3_OK : S3_NO_MEMORY;
}

/* Get a handle, and check the user's access to the bucket. */
static enum s3_error attach(struct request *request)
{
    const struct operation *operation = request->operation;
    if (!connection_holds(request->connection, SHARE_STREAM) &&
        await_memory(request, (struct reservation){SHARE_WORK, operation->lists ? LISTING_BYTES : WORK_BYTES}))
        return S3_NO_MEMORY;
    request->client =
        request->client ? request->client : handles_take(&request->gateway->handles, &request->generation);
    if (!request->client)
        return S3_NO_MEMORY;
    if (operation->access == ACCESS_NONE || request->bucket.id != 0)
        return S3_OK;
    return bucket_open(request, request->head.bucket, operation->access, &request->bucket);
}

void dispatch_release(struct request *request)
{
    source_close(request);
    areg_object_close(request->writer);
    request->writer = NULL;
    if (request->error == S3_UNAVAILABLE) /* All hosts that this handle has found may have been replaced. */
        areg_close(request->client);
    else if (request->client)
        handles_give(&request->gateway->handles, request->client, request->generation);
    request->client = NULL;
    draft_close(&request->body);
    connection_release(request->connection, SHARE_WORK);
    connection_release(request->connection, SHARE_STREAM);
}

/* ---------------------------------------------------------------- the head */

static enum s3_error authenticate(struct request *request)
{
    struct gateway *gateway = request->gateway;
    struct signature *signature = &request->signature;
    const enum s3_error error = signature_parse(signature, &request->head, (int64_t)(clock_wall_ns() / 1000000000));
    if (error)
        return error;
    pthread_mutex_lock(&gateway->users_lock);
    const struct user *user = signature->version ? users_find_key(&gateway->users, signature->access_key)
                                                 : users_find(&gateway->users, USER_ANONYMOUS);
    if (user)
        request->user = *user;
    pthread_mutex_unlock(&gateway->users_lock);
    if (!signature->version)
        return user ? S3_OK : S3_UNSIGNED;
    return user ? signature_verify(signature, &request->head, request->user.secret_key) : S3_UNKNOWN_KEY;
}

static enum s3_error check_length(struct request *request, uint64_t bytes)
{
    if (request->operation->body == BODY_DATA)
        return bytes > PUT_BYTES_MAX ? S3_TOO_LARGE : S3_OK;
    if (request->operation->body == BODY_XML)
        return bytes > XML_BYTES_MAX ? S3_XML_TOO_LARGE : S3_OK;
    return bytes > 0 ? request_fail(request, S3_BAD_REQUEST, "this operation takes no body") : S3_OK;
}

static enum s3_error check_head(struct request *request)
{
    const struct head *head = &request->head;
    enum s3_error error = payload_init(&request->payload, head, &request->signature);
    if (!error && request->payload.bytes != LENGTH_UNKNOWN)
        error = check_length(request, request->payload.bytes);
    if (!error && request->operation->body != BODY_NONE)
        error = digests_expect_md5(&request->digests, head);
    error = error ? error : name_join(request->name, head->bucket, head->key);
    return error || !request->operation->check ? error : request->operation->check(request);
}

static enum s3_error expect_body(struct request *request)
{
    const uint64_t bytes = request->payload.bytes;
    enum s3_error error = attach(request);
    if (error)
        return error;
    dispatch_release(request);
    request->is_streamed = request->operation->body == BODY_DATA && bytes > SMALL_BYTES_MAX;
    if (!request->is_streamed)
        return draft_open(&request->body) ? S3_OK : S3_NO_MEMORY;
    error = await_memory(request, (struct reservation){SHARE_STREAM, stream_bytes(bytes)});
    error = error ? error : attach(request);
    return error ? error : writer_open(request, bytes);
}

static bool is_probe(const struct head *head)
{
    return text_is(head->path, "/-/healthz") && !head->is_virtual && list_has("GET HEAD", ' ', head->method) &&
           !payload_is_sent(head);
}

enum s3_error dispatch_head(struct request *request)
{
    static const struct operation probe = {.name = "Health"};
    enum s3_error error = head_finish(&request->head, request->gateway->domain);
    if (is_probe(&request->head)) {
        request->operation = &probe;
        return S3_OK;
    }
    error = error ? error : authenticate(request);
    error = error ? error : route(request);
    error = error ? error : check_head(request);
    return error || !payload_is_sent(&request->head) ? error : expect_body(request);
}

/* ---------------------------------------------------------------- the body */

/* XML takes its size again when it is parsed, and up to six times in the escapes of its reply. */
static enum s3_error keep(struct request *request, struct slice data)
{
    const uint64_t bytes = u64_min(request->payload.bytes, XML_BYTES_MAX);
    const struct reservation wanted = {SHARE_BUFFER, request->operation->body == BODY_XML ? 8 * bytes : bytes};
    if (request->payload.taken_bytes > CONNECTION_BODY_BYTES && await_memory(request, wanted))
        return S3_NO_MEMORY;
    fwrite(data.at, 1, data.bytes, request->body.file);
    return S3_OK;
}

enum s3_error dispatch_body(struct request *request, struct slice input)
{
    enum s3_error error = S3_OK;
    while (!error && input.bytes > 0) {
        struct slice data;
        error = payload_take(&request->payload, &input, &data);
        error = error ? error : check_length(request, request->payload.taken_bytes);
        if (!error && data.bytes > 0)
            error = (request->is_streamed ? writer_add : keep)(request, data);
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
    if (error || request->operation->body != BODY_XML || (error = digests_begin(digests, ALGORITHM_NONE)))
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
        const struct http_answer answer = s3_metrics_health(request->gateway);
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
    while (request->lacked.bytes > 0) {
        const struct reservation wanted = request->lacked;
        request->lacked.bytes = 0;
        dispatch_release(request);
        draft_close(&request->reply.body);
        if (wanted.share != SHARE_WORK)
            connection_release(request->connection, SHARE_BUFFER);
        error = connection_reserve(request->connection, wanted, deadline_ns) ? run_once(request) : S3_NO_MEMORY;
    }
    if (!error && !(request->reply.produce && connection_holds(request->connection, SHARE_STREAM)))
        dispatch_release(request);
    return error;
}

bool dispatch_refuse(struct request *request)
{
    struct reply *reply = &request->reply;
    const bool keeps_headers = request->error == S3_BAD_RANGE; /* They give the object's size. */
    dispatch_release(request);
    connection_release(request->connection, SHARE_BUFFER);
    reply->status = s3_error_row(request->error).status;
    reply->produce = NULL;
    if (!(keeps_headers || draft_open(&reply->headers)) || !draft_open(&reply->body))
        return false;
    reply_xml(request, "");
    reply_print_failure(request);
    return draft_flush(&reply->body);
}
