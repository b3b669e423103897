#include "gateway/api/http.h"

#include "core/base/minmax.h"
#include "core/register/key.h"
#include "core/text/units.h"
#include "gateway/api/exchange.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    HTTP_BUFFER_BYTES = 16 << 10, /* for the heads of request and reply */
    HEAD_BYTES_MAX = 14 << 10,
    STREAM_BLOCK_BYTES = 256, /* only HTTP/1.0 uses it; chunks are made in the connection's buffer */
};

static void suspend(struct exchange *exchange)
{
    exchange->is_suspended = true;
    MHD_suspend_connection(exchange->http);
}

void http_resume(struct exchange *exchange)
{
    if (!exchange->is_suspended)
        return;
    exchange->is_suspended = false;
    exchange->loop->is_http_due = true;
    connection_leave(exchange->connection, 0);
    MHD_resume_connection(exchange->http);
}

void http_cut(struct exchange *exchange)
{
    exchange->is_cut = true;
    shutdown(server_fd_of(exchange->http), SHUT_RDWR);
    http_resume(exchange);
}

/*
 * After a short read, the library waits for the next edge of epoll. None comes if the client has hung up together with
 * its last bytes, so the request would keep its memory until the idle timeout. A shutdown makes a new edge.
 */
void http_notice_hang_up(const struct exchange *exchange)
{
    const int fd = exchange->hang_up.fd;
    char byte;
    if (!exchange->is_suspended && !exchange->is_queued && recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 0)
        shutdown(fd, SHUT_RD);
}

/* ---------------------------------------------------------------- replies */

static ssize_t produce_events(void *arg, uint64_t position, char *to, size_t room_bytes)
{
    (void)position;
    struct exchange *exchange = arg;
    connection_enter(exchange->connection);
    const size_t bytes = events_read(exchange, to, room_bytes);
    if (bytes == 0 && exchange->state == EXCHANGE_STREAMING && !exchange->is_cut) {
        suspend(exchange);
        return 0;
    }
    connection_leave(exchange->connection, bytes < room_bytes ? UINT32_MAX : bytes);
    exchange->loop->gateway->metrics.sent_bytes += bytes;
    if (exchange->is_cut)
        return MHD_CONTENT_READER_END_WITH_ERROR;
    return bytes > 0 ? (ssize_t)bytes : MHD_CONTENT_READER_END_OF_STREAM;
}

static bool add_value_headers(struct MHD_Response *response, const struct areg_call *call)
{
    char tag[AREG_TAG_TEXT_BYTES];
    char text[AREG_TAG_TEXT_BYTES + 2] = "\"";
    stpcpy(stpcpy(text + 1, areg_tag_print(call->tag, tag)), "\"");
    if (call->tag.z > 0 && !MHD_add_response_header(response, "ETag", text))
        return false;
    if (call->ttl_ms == 0)
        return true;
    snprintf(text, sizeof text, "%" PRIu64, call->ttl_ms);
    return MHD_add_response_header(response, "Areg-TTL-Ms", text);
}

/* They mean something only for a document. */
static bool add_file_headers(struct MHD_Response *response, const struct exchange *exchange)
{
    if (text_begins(exchange->file->type, "text/javascript") || text_begins(exchange->file->type, "text/css"))
        return true;
    const struct console_policy policy = console_policy_of(&exchange->loop->gateway->s3_address, exchange->host);
    return MHD_add_response_header(response, "Content-Security-Policy", policy.text) &&
           MHD_add_response_header(response, "Cross-Origin-Opener-Policy", "same-origin") &&
           MHD_add_response_header(response, "Referrer-Policy", "no-referrer");
}

static bool add_headers(struct MHD_Response *response, const struct exchange *exchange)
{
    static const char *const types[] = {[REPLY_JSON] = "application/json",
                                        [REPLY_VALUE] = "application/octet-stream",
                                        [REPLY_EVENTS] = "text/event-stream"};
    const enum outcome outcome = exchange->reply_kind == REPLY_EVENTS ? OUTCOME_OK : exchange->outcome;
    const struct field headers[] = {
        {"Content-Type", exchange->file ? exchange->file->type : types[exchange->reply_kind]},
        {"Cache-Control", "no-store"},
        {"X-Content-Type-Options", "nosniff"},
        {"Areg-Error", outcome_row(outcome).name},
        {"WWW-Authenticate", outcome == OUTCOME_UNAUTHORIZED ? "Bearer" : NULL},
        {"X-Accel-Buffering", exchange->reply_kind == REPLY_EVENTS ? "no" : NULL}, /* for nginx */
        {"Connection", exchange->loop->gateway->is_stopping ? "close" : NULL},
    };
    for (size_t i = 0; i < sizeof headers / sizeof *headers; i++)
        if (headers[i].value && !MHD_add_response_header(response, headers[i].name, headers[i].value))
            return false;
    if (outcome == OUTCOME_WRONG_METHOD)
        return MHD_add_response_header(response, "Allow", method_names_of(exchange->target.other_methods).text);
    if (exchange->file)
        return add_file_headers(response, exchange);
    return exchange->reply_kind != REPLY_VALUE || add_value_headers(response, exchange->call);
}

static bool send_reply(struct exchange *exchange)
{
    const bool is_stream = exchange->reply_kind == REPLY_EVENTS;
    const struct slice body = is_stream ? (struct slice){0} : exchange_reply_body(exchange);
    struct MHD_Response *response =
        is_stream
            ? MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, STREAM_BLOCK_BYTES, produce_events, exchange, NULL)
            : MHD_create_response_from_iovec(&(struct MHD_IoVec){body.at, body.bytes}, 1, NULL, NULL);
    if (!response)
        return false;
    exchange->loop->gateway->metrics.sent_bytes += body.bytes;
    exchange->is_queued =
        add_headers(response, exchange) &&
        MHD_queue_response(exchange->http, outcome_row(is_stream ? OUTCOME_OK : exchange->outcome).status, response);
    MHD_destroy_response(response);
    return exchange->is_queued;
}

/* ---------------------------------------------------------------- requests */

static void *begin_exchange(void *arg, const char *uri, struct MHD_Connection *http)
{
    struct connection *connection = server_connection_of(http);
    struct exchange *exchange = connection ? exchange_create(arg, uri ? uri : "") : NULL;
    if (exchange) {
        exchange->http = http;
        exchange->connection = connection;
        exchange->hang_up.fd = server_fd_of(http);
    }
    return exchange;
}

struct headers {
    struct request_head head;
    const char *length;
    const char *encoding;
    const char *expect;
};

static enum MHD_Result take_header(void *arg, enum MHD_ValueKind kind, const char *name, const char *value)
{
    (void)kind;
    struct headers *headers = arg;
    const struct {
        const char *name;
        const char **value;
    } known[] = {
        {"authorization", &headers->head.authorization},
        {"host", &headers->head.host},
        {"content-length", &headers->length},
        {"transfer-encoding", &headers->encoding},
        {"expect", &headers->expect},
        {"if-match", &headers->head.text.if_match},
        {"if-none-match", &headers->head.text.if_none_match},
        {"last-event-id", &headers->head.text.last_event_id},
    };
    for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
        if (strcasecmp(name, known[i].name) != 0)
            continue;
        if (*known[i].value)
            fields_fail(&headers->head.fields, AREG_EINVAL, "the header %s is given twice", known[i].name);
        *known[i].value = value ? value : "";
    }
    return MHD_YES;
}

static void take_head(struct exchange *exchange, const char *method)
{
    struct headers headers = {.head.text.method = method};
    struct request_head *head = &headers.head;
    MHD_get_connection_values(exchange->http, MHD_HEADER_KIND, take_header, &headers);
    if (headers.encoding && (headers.length || strcasecmp(headers.encoding, "chunked") != 0))
        fields_fail(&head->fields, AREG_EINVAL, "give either Content-Length, or Transfer-Encoding: chunked");
    if (headers.length && units_parse_count(headers.length, &head->body_bytes) != AREG_OK)
        fields_fail(&head->fields, AREG_EINVAL, "Content-Length must be a number");
    if (MHD_get_connection_info(exchange->http, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE)->header_size > HEAD_BYTES_MAX)
        fields_fail(&head->fields, AREG_ETOOBIG, "the head of a request can have at most 14 KiB");
    exchange->skips_refused_body =
        head->fields.error || headers.encoding || headers.expect || head->body_bytes > CONNECTION_BODY_BYTES;
    connection_begin_request(exchange->connection);
    exchange_take_head(exchange, head);
}

/* A reply before the body closes the connection. So a small body is read, although its request is refused. */
static bool end_head(struct exchange *exchange)
{
    if (exchange->state == EXCHANGE_ADMITTING) {
        suspend(exchange);
        return true;
    }
    exchange->is_past_head = true;
    exchange->has_unread_body = exchange->state == EXCHANGE_ANSWERED && exchange->skips_refused_body;
    return !exchange->has_unread_body || send_reply(exchange);
}

static bool end_request(struct exchange *exchange)
{
    if (exchange->state == EXCHANGE_RECEIVING)
        exchange_end_body(exchange);
    if (exchange->state != EXCHANGE_WORKING)
        return !exchange->is_cut && send_reply(exchange);
    suspend(exchange);
    return true;
}

/* It runs after the head, with each part of the body, and at the end; and again after a suspension. */
static enum MHD_Result take_input(void *arg, struct MHD_Connection *http, const char *path, const char *method,
                                  const char *version, const char *body, size_t *body_bytes, void **context)
{
    (void)arg, (void)http, (void)path, (void)version;
    struct exchange *exchange = *context;
    if (!exchange || exchange->is_cut)
        return MHD_NO;
    bool goes_on;
    connection_enter(exchange->connection);
    if (exchange->state == EXCHANGE_NEW)
        take_head(exchange, method);
    if (!exchange->is_past_head)
        goes_on = end_head(exchange);
    else if (*body_bytes > 0)
        goes_on = exchange_take_body(exchange, slice_borrow(body, *body_bytes));
    else
        goes_on = end_request(exchange);
    if (!exchange->is_suspended)
        connection_leave(exchange->connection, *body_bytes ? *body_bytes : UINT32_MAX);
    *body_bytes = 0;
    return goes_on ? MHD_YES : MHD_NO;
}

/* Results that depend on the data are ordinary. */
static enum log_level level_of(enum outcome outcome)
{
    if (outcome == OUTCOME_OK || outcome == OUTCOME_NOT_FOUND || outcome == OUTCOME_CONFLICT ||
        outcome == OUTCOME_STALE || outcome == OUTCOME_BUSY)
        return LOG_DEBUG;
    return outcome >= OUTCOME_CORRUPT ? LOG_WARN : LOG_INFO;
}

static void report(const struct exchange *exchange, bool is_complete)
{
    struct gateway *gateway = exchange->loop->gateway;
    const struct target *target = &exchange->target;
    const char *operation = target->route ? target->route->name : "other";
    const bool is_lost = exchange->is_cut || (!is_complete && !exchange->outcome);
    const unsigned status = is_lost ? STATUS_LOST : outcome_row(exchange->outcome).status;
    /* The log should show who has changed the users. */
    const enum log_level level = exchange->edit && !exchange->outcome ? LOG_INFO : level_of(exchange->outcome);
    char key[KEY_TEXT_BYTES];
    metrics_count(&gateway->metrics.api, operation, status, exchange->begin_ns);
    if (level <= gateway->log.level)
        log_write(&gateway->log, level, "api %s %s %s \"%s\"%s%.40s: %u in %.1f ms%s%s",
                  server_peer_of(exchange->http).text, exchange->user_name[0] ? exchange->user_name : "-", operation,
                  key_print(target->name ? slice_of_text(target->name) : target->key, key),
                  target->pool[0] ? " in " : "", target->pool, status,
                  (double)(clock_now_ns() - exchange->begin_ns) / 1e6, exchange->outcome ? ": " : "",
                  exchange->outcome ? exchange->message : "");
}

static void end_exchange(void *arg, struct MHD_Connection *http, void **context, enum MHD_RequestTerminationCode code)
{
    struct exchange *exchange = *context;
    if (!exchange)
        return;
    if (exchange->state != EXCHANGE_NEW)
        report(exchange, code == MHD_REQUEST_TERMINATED_COMPLETED_OK);
    if (exchange->has_unread_body)
        loop_linger(arg, server_fd_of(http));
    exchange_destroy(exchange);
    *context = NULL;
}

/* ---------------------------------------------------------------- the server */

static void note_connection(void *arg, struct MHD_Connection *http, void **context,
                            enum MHD_ConnectionNotificationCode code)
{
    struct loop *loop = arg;
    if (code == MHD_CONNECTION_NOTIFY_STARTED)
        loop->connection_count++;
    else
        loop->connection_count--;
    server_note_connection(loop->gateway, CONNECTION_API, http, context, code);
}

bool http_open(struct loop *loop)
{
    const struct server_options options = {
        .listen_fd = -1,
        .flags = MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET | MHD_ALLOW_SUSPEND_RESUME,
        .buffer_bytes = HTTP_BUFFER_BYTES,
        .connection_count_max = admission_count_max(&loop->gateway->admission, CONNECTION_API) + SPARE_CONNECTION_COUNT,
        .note_connection = note_connection,
        .begin = begin_exchange,
        .take_input = take_input,
        .end = end_exchange,
        .arg = loop,
    };
    loop->http = server_open(loop->gateway, &options);
    return loop->http != NULL;
}

int http_fd(const struct loop *loop)
{
    return MHD_get_daemon_info(loop->http, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
}

void http_add(struct loop *loop, int fd)
{
    struct sockaddr_storage peer;
    socklen_t peer_bytes = sizeof peer;
    if (getpeername(fd, (struct sockaddr *)&peer, &peer_bytes) == 0)
        MHD_add_connection(loop->http, fd, (struct sockaddr *)&peer, peer_bytes);
    else
        close(fd);
    loop->is_http_due = true;
}

void http_run(struct loop *loop)
{
    MHD_UNSIGNED_LONG_LONG wait_ms;
    loop->is_http_due = false;
    MHD_run(loop->http);
    loop->is_http_due |= MHD_get_timeout(loop->http, &wait_ms) && wait_ms == 0;
}

/* The library aborts if it is stopped with a suspended connection. */
void http_close(struct loop *loop)
{
    for (struct exchange *at = TAILQ_FIRST(&loop->exchanges); at; at = TAILQ_NEXT(at, in_all))
        http_cut(at);
    if (loop->http)
        MHD_stop_daemon(loop->http);
}
