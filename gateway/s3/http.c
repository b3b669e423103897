#include "gateway/s3/http.h"

#include "core/base/minmax.h"
#include "core/os/clock.h"
#include "gateway/s3/access.h"
#include "gateway/s3/dispatch.h"
#include "gateway/s3/operations/operations.h"

#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>

/* Most clients read no reply while they send. So the rest of a refused body is discarded, for at most this time. */
#define DISCARD_NS UINT64_C(10000000000)

enum {
    HTTP_BUFFER_BYTES = 192 << 10, /* for the heads of request and reply; the body arrives in half of it */
    REPLY_BLOCK_BYTES = 64 << 10,
    SILENCE_MS = 2000,
};

/** A request, with its state in HTTP. */
struct exchange {
    struct MHD_Connection *http;
    bool has_head;
    bool has_unread_body;
    bool has_large_block;
    struct request request;
};

/* The library would count the gateway's work as the client's silence. A new timeout starts its clock again. */
static void leave(const struct exchange *exchange, uint64_t moved_bytes)
{
    if (connection_leave(exchange->request.connection, moved_bytes) < 100 * UINT64_C(1000000))
        return;
    MHD_set_connection_option(exchange->http, MHD_CONNECTION_OPTION_TIMEOUT, 0U);
    MHD_set_connection_option(exchange->http, MHD_CONNECTION_OPTION_TIMEOUT, exchange->request.gateway->idle_s);
}

/* ---------------------------------------------------------------- replies */

/* After an error the connection closes, so the body is shorter than its Content-Length. */
static ssize_t produce(void *arg, uint64_t position, char *to, size_t room_bytes)
{
    struct exchange *exchange = arg;
    struct request *request = &exchange->request;
    size_t bytes = room_bytes;
    connection_enter(request->connection);
    enum s3_error error = access_check_transfer(request);
    error = error ? error : request->reply.produce(request, to, &bytes);
    request->error = error ? error : request->error;
    bytes = error ? 0 : bytes;
    request->reply.sent_bytes = position + bytes;
    request->gateway->metrics.sent_bytes += bytes;
    leave(exchange, bytes);
    if (error)
        return MHD_CONTENT_READER_END_WITH_ERROR;
    return bytes > 0 ? (ssize_t)bytes : MHD_CONTENT_READER_END_OF_STREAM;
}

/* libmicrohttpd 1.0 sends no "100 Continue" for an empty body. botocore then takes the status of this reply for that of
 * its next request on the connection. */
static bool may_lack_continue(const struct head *head)
{
    return head_header(head, "expect") && !payload_is_sent(head);
}

static bool add_headers(struct MHD_Response *response, struct request *request)
{
    struct draft *headers = &request->reply.headers;
    reply_header(request, "x-amz-request-id", "%s", request->id);
    add_cors_headers(request);
    if (request->asks_for_encryption && !request->error)
        reply_header(request, "x-amz-server-side-encryption", "AES256");
    if (request->gateway->is_stopping || may_lack_continue(&request->head))
        reply_header(request, "Connection", "close");
    bool is_added = draft_flush(headers);
    for (const char *name = headers->at; is_added && name < headers->at + headers->bytes;) {
        const char *value = name + strlen(name) + 1;
        is_added = MHD_add_response_header(response, name, value[0] ? value : " "); /* It refuses an empty value. */
        name = value + strlen(value) + 1;
    }
    return is_added;
}

/* Each block costs two system calls. Only a few downloads get a large one, since each keeps it however slow it is. */
static size_t choose_block_bytes(struct exchange *exchange)
{
    struct request *request = &exchange->request;
    if (!request->client) /* HEAD and 304 have only a length. */
        return 1;
    exchange->has_large_block = request->reply.produce && request->transfer.object_bytes > 0 &&
                                admission_take_block(&request->gateway->admission);
    return exchange->has_large_block ? LARGE_BLOCK_BYTES : REPLY_BLOCK_BYTES;
}

static bool send_reply(struct exchange *exchange)
{
    struct request *request = &exchange->request;
    struct reply *reply = &request->reply;
    if (request->error && !dispatch_refuse(request))
        return false;
    const size_t block_bytes = choose_block_bytes(exchange);
    struct MHD_Response *response =
        reply->produce ? MHD_create_response_from_callback(reply->bytes, block_bytes, produce, exchange, NULL)
                       : MHD_create_response_from_buffer(reply->body.bytes, reply->body.at, MHD_RESPMEM_PERSISTENT);
    if (!response)
        return false;
    reply->sent_bytes = reply->produce ? 0 : reply->body.bytes;
    request->gateway->metrics.sent_bytes += reply->sent_bytes;
    const bool is_queued =
        add_headers(response, request) && MHD_queue_response(exchange->http, reply->status, response);
    MHD_destroy_response(response);
    return is_queued;
}

/* ---------------------------------------------------------------- requests */

static void *begin_exchange(void *arg, const char *uri, struct MHD_Connection *http)
{
    struct connection *connection = server_connection_of(http);
    struct exchange *exchange = connection ? calloc(1, sizeof *exchange) : NULL;
    if (!exchange)
        return NULL;
    struct request *request = &exchange->request;
    exchange->http = http;
    request->gateway = arg;
    request->connection = connection;
    request->error = head_init(&request->head, uri ? uri : "");
    return exchange;
}

static enum MHD_Result take_header(void *arg, enum MHD_ValueKind kind, const char *name, const char *value)
{
    (void)kind;
    struct request *request = arg;
    if (!request->error)
        request->error = head_add(&request->head, (struct field){name, value ? value : ""});
    return MHD_YES;
}

/* A reply at this point saves the body, but closes the connection. */
static bool take_head(struct exchange *exchange, const char *method)
{
    struct request *request = &exchange->request;
    exchange->has_head = true;
    connection_begin_request(request->connection);
    request->gateway->request_count++;
    request->begin_ns = clock_now_ns();
    request->head.method = method;
    snprintf(request->id, sizeof request->id, "%016" PRIX64, request->gateway->next_request_id++);
    MHD_get_connection_values(exchange->http, MHD_HEADER_KIND, take_header, request);
    const bool may_have_body = request->error || payload_is_sent(&request->head);
    request->error = request->error ? request->error : dispatch_head(request);
    exchange->has_unread_body = request->error && may_have_body;
    return !exchange->has_unread_body || send_reply(exchange);
}

/* The library takes no reply in the middle of a body. */
static bool take_body(struct request *request, struct slice input)
{
    request->gateway->metrics.received_bytes += input.bytes;
    if (request->error)
        return clock_now_ns() < request->failed_ns + DISCARD_NS;
    request->error = access_check_transfer(request);
    request->error = request->error ? request->error : dispatch_body(request, input);
    if (request->error) {
        dispatch_release(request);
        request->failed_ns = clock_now_ns();
    }
    return true;
}

/* It runs after the head, with each part of the body, and at the end. */
static enum MHD_Result take_input(void *arg, struct MHD_Connection *http, const char *path, const char *method,
                                  const char *version, const char *body, size_t *body_bytes, void **context)
{
    (void)arg, (void)http, (void)path, (void)version;
    struct exchange *exchange = *context;
    if (!exchange)
        return MHD_NO;
    struct request *request = &exchange->request;
    bool goes_on;
    connection_enter(request->connection);
    if (!exchange->has_head) {
        goes_on = take_head(exchange, method);
    } else if (*body_bytes > 0) {
        goes_on = take_body(request, slice_borrow(body, *body_bytes));
    } else {
        request->error = request->error ? request->error : dispatch_run(request);
        goes_on = send_reply(exchange);
    }
    leave(exchange, *body_bytes ? *body_bytes : UINT32_MAX);
    *body_bytes = 0;
    return goes_on ? MHD_YES : MHD_NO;
}

/* A close with unread input resets the connection, and the client could lose the reply. */
static void discard_input(int fd)
{
    const uint64_t until_ns = clock_now_ns() + DISCARD_NS;
    struct pollfd input = {.fd = fd, .events = POLLIN};
    char unused[16 << 10];
    shutdown(fd, SHUT_WR);
    while (clock_now_ns() < until_ns && poll(&input, 1, SILENCE_MS) > 0 && recv(fd, unused, sizeof unused, 0) > 0)
        continue;
}

/* The line has no query, which may hold a signature. Absent keys and failed conditions are ordinary results. */
static void report(const struct exchange *exchange, unsigned status)
{
    const struct request *request = &exchange->request;
    const struct log *log = &request->gateway->log;
    const char *operation = request->operation ? request->operation->name : "Other";
    const bool is_ordinary = !request->error || status == 404 || status == 412;
    const enum log_level level = is_ordinary ? LOG_DEBUG : status < 500 || status == 501 ? LOG_INFO : LOG_WARN;
    metrics_count(&request->gateway->metrics.s3, operation, status, request->begin_ns);
    struct draft path = {0};
    if (level > log->level || !draft_open(&path))
        return;
    uri_print(path.file, slice_of_text(request->head.bucket), "");
    fputc('/', path.file);
    uri_print(path.file, slice_of_text(request->head.key), "/");
    const struct s3_error_row row = s3_error_row(request->error);
    if (draft_flush(&path))
        log_write(log, level, "%s %s %s %s %.*s: %u in %.1f ms, %" PRIu64 " B in, %" PRIu64 " B out%s%s%s%s",
                  request->id, server_peer_of(exchange->http).text, request->user.name[0] ? request->user.name : "-",
                  operation, (int)u64_min(path.bytes, 1200), path.at, status,
                  (double)(clock_now_ns() - request->begin_ns) / 1e6, request->payload.taken_bytes,
                  request->reply.sent_bytes, request->error ? ": " : "", row.message, request->detail[0] ? " " : "",
                  request->detail);
    draft_close(&path);
}

static void end_exchange(void *arg, struct MHD_Connection *http, void **context, enum MHD_RequestTerminationCode code)
{
    struct gateway *gateway = arg;
    struct exchange *exchange = *context;
    if (!exchange)
        return;
    struct request *request = &exchange->request;
    const unsigned status =
        code == MHD_REQUEST_TERMINATED_COMPLETED_OK && request->reply.status ? request->reply.status : STATUS_LOST;
    dispatch_release(request);
    draft_close(&request->reply.body);
    connection_release(request->connection, SHARE_BUFFER);
    if (exchange->has_large_block)
        admission_give_block(&gateway->admission);
    if (exchange->has_head) {
        report(exchange, request->error ? s3_error_row(request->error).status : status);
        gateway->request_count--;
    }
    if (exchange->has_unread_body)
        discard_input(server_fd_of(http));
    draft_close(&request->reply.headers);
    digests_fini(&request->digests);
    payload_fini(&request->payload);
    head_fini(&request->head);
    post_free(request->post);
    bucket_fini(&request->bucket);
    free(exchange);
    *context = NULL;
}

/* ---------------------------------------------------------------- connections */

static void note_connection(void *arg, struct MHD_Connection *http, void **context,
                            enum MHD_ConnectionNotificationCode code)
{
    server_note_connection(arg, CONNECTION_S3, http, context, code);
}

struct MHD_Daemon *s3_open(struct gateway *gateway, int listen_fd)
{
    const struct server_options options = {
        .listen_fd = listen_fd,
        .flags = MHD_USE_THREAD_PER_CONNECTION | MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC,
        .buffer_bytes = HTTP_BUFFER_BYTES,
        .connection_count_max = admission_count_max(&gateway->admission, CONNECTION_S3) + SPARE_CONNECTION_COUNT,
        .note_connection = note_connection,
        .begin = begin_exchange,
        .take_input = take_input,
        .end = end_exchange,
        .arg = gateway,
    };
    return server_open(gateway, &options);
}

/* The library may still poll the socket, so it stays open until the process ends. */
void s3_quiesce(struct MHD_Daemon *server)
{
    shutdown(MHD_quiesce_daemon(server), SHUT_RDWR);
}

void s3_close(struct MHD_Daemon *server, struct gateway *gateway)
{
    admission_evict_all(&gateway->admission);
    MHD_stop_daemon(server);
}
