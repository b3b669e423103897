#include "grpc.h"

#include "backend.h"
#include "tcp.h"

#include <string.h>
#include <sys/param.h>
#include <unistd.h>

enum {
    FRAME_DATA = 0,
    FRAME_HEADERS = 1,
    FRAME_RESET = 3,
    FRAME_SETTINGS = 4,
    FRAME_PING = 6,
    FRAME_GOAWAY = 7,
    FRAME_WINDOW = 8
};
enum { FLAG_END_STREAM = 1, FLAG_ACK = 1, FLAG_END_HEADERS = 4 };
enum { SETTING_TABLE = 1, SETTING_PUSH = 2, SETTING_WINDOW = 4, SETTING_FRAME = 5, SETTING_BYTES = 6 };
enum { HEAD_BYTES = 9, DEFAULT_FRAME_BYTES = 16384, DEFAULT_WINDOW_BYTES = 65535, GRANT_BYTES = 1 << 28 };
/* A frame has up to three parts, and writev() takes 1024. */
enum { BATCH_FRAME_COUNT_MAX = 330, HEADERS_BYTES_MAX = 160 };

struct frame {
    uint32_t bytes;
    uint8_t type, flags;
    uint32_t stream;
};

struct connection {
    struct tcp_reader reader;
    uint32_t stream; /* of the current call */
    bool has_stream_ended;
    long window_bytes, stream_window_bytes, initial_window_bytes; /* flow control of requests */
    long frame_bytes_max;
    long received_bytes; /* since the last grant */
    /* The calls of grpc_begin(), oldest first. Those from `unsent` on are still queued. */
    struct grpc_call *calls, *unsent;
};

static void encode_number(uint8_t *to, unsigned bytes, uint32_t number)
{
    for (; bytes > 0; number >>= 8)
        to[--bytes] = number;
}

static uint32_t decode_number(const uint8_t *from, unsigned bytes)
{
    uint32_t number = 0;
    for (unsigned i = 0; i < bytes; i++)
        number = number << 8 | from[i];
    return number;
}

static struct iovec encode_head(uint8_t head[HEAD_BYTES], struct frame frame)
{
    encode_number(head, 3, frame.bytes);
    head[3] = frame.type;
    head[4] = frame.flags;
    encode_number(head + 5, 4, frame.stream);
    return (struct iovec){head, HEAD_BYTES};
}

static bool send_frame(struct connection *connection, struct frame frame, void *body)
{
    uint8_t head[HEAD_BYTES];
    struct iovec parts[] = {encode_head(head, frame), {body, frame.bytes}};
    return tcp_send_parts(connection->reader.fd, parts, 2);
}

/* Allow the server to send this many more bytes. */
static bool grant(struct connection *connection, uint32_t bytes)
{
    uint8_t body[4];
    encode_number(body, sizeof body, bytes);
    connection->received_bytes = 0;
    return send_frame(connection, (struct frame){.bytes = sizeof body, .type = FRAME_WINDOW}, body);
}

void *grpc_open(unsigned port_index)
{
    static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    uint8_t settings[][SETTING_BYTES] = {
        {0, SETTING_TABLE}, {0, SETTING_PUSH}, {0, SETTING_WINDOW, 0x7f, 0xff, 0xff, 0xff}};
    struct connection *connection = allocated(calloc(1, sizeof *connection));
    connection->reader.fd = tcp_connect(port_index);
    connection->window_bytes = connection->initial_window_bytes = DEFAULT_WINDOW_BYTES;
    connection->frame_bytes_max = DEFAULT_FRAME_BYTES;
    if (!tcp_send(connection->reader.fd, preface, strlen(preface)) ||
        !send_frame(connection, (struct frame){.bytes = sizeof settings, .type = FRAME_SETTINGS}, settings) ||
        !grant(connection, 4 * GRANT_BYTES))
        err(2, "cannot start HTTP/2");
    return connection;
}

void grpc_close(void *arg)
{
    struct connection *connection = arg;
    close(connection->reader.fd);
    free(connection);
}

/* ---------------------------------------------------------------- replies */

static bool apply_settings(struct connection *connection, const uint8_t *body, size_t bytes)
{
    for (size_t i = 0; i + SETTING_BYTES <= bytes; i += SETTING_BYTES) {
        const long id = decode_number(body + i, 2), number = decode_number(body + i + 2, 4);
        if (id == SETTING_FRAME)
            connection->frame_bytes_max = number;
        if (id == SETTING_WINDOW) {
            connection->stream_window_bytes += number - connection->initial_window_bytes;
            connection->initial_window_bytes = number;
        }
    }
    return send_frame(connection, (struct frame){.type = FRAME_SETTINGS, .flags = FLAG_ACK}, NULL);
}

static bool read_control(struct connection *connection, struct frame frame)
{
    uint8_t body[DEFAULT_FRAME_BYTES];
    if (frame.bytes > sizeof body || !tcp_read(&connection->reader, body, frame.bytes))
        return false;
    switch (frame.type) {
    case FRAME_SETTINGS:
        return frame.flags & FLAG_ACK || apply_settings(connection, body, frame.bytes);
    case FRAME_PING:
        frame.flags = FLAG_ACK;
        return send_frame(connection, frame, body);
    case FRAME_WINDOW:
        if (frame.stream == 0)
            connection->window_bytes += decode_number(body, frame.bytes);
        else if (frame.stream == connection->stream)
            connection->stream_window_bytes += decode_number(body, frame.bytes);
        return true;
    case FRAME_RESET:
        return frame.stream != connection->stream;
    default:
        return frame.type != FRAME_GOAWAY;
    }
}

static bool read_head(struct connection *connection, struct frame *frame)
{
    uint8_t head[HEAD_BYTES];
    if (!tcp_read(&connection->reader, head, sizeof head))
        return false;
    *frame = (struct frame){decode_number(head, 3), head[3], head[4], decode_number(head + 5, 4)};
    return true;
}

/* `call` is that of the frame's stream, or NULL. */
static bool read_body(struct connection *connection, struct frame frame, struct grpc_call *call)
{
    if (frame.type != FRAME_DATA)
        return read_control(connection, frame);
    if (!call || call->reply_bytes + frame.bytes > call->reply_bytes_max ||
        !tcp_read(&connection->reader, call->reply + call->reply_bytes, frame.bytes))
        return false;
    call->reply_bytes += frame.bytes;
    connection->received_bytes += frame.bytes;
    return connection->received_bytes < GRANT_BYTES || grant(connection, connection->received_bytes);
}

static bool read_frame(struct connection *connection, struct grpc_call *call)
{
    struct frame frame;
    if (!read_head(connection, &frame))
        return false;
    const bool is_of_call = frame.stream == connection->stream;
    connection->has_stream_ended = is_of_call && frame.flags & FLAG_END_STREAM;
    return read_body(connection, frame, is_of_call ? call : NULL);
}

/* ---------------------------------------------------------------- requests */

static uint8_t *encode_text(uint8_t *to, const char *text)
{
    *to = strlen(text);
    return mempcpy(to + 1, text, *to);
}

/* The numbers refer to HPACK's static table. */
static struct iovec encode_headers(uint8_t *frame, uint32_t stream, const char *path)
{
    uint8_t *at = frame + HEAD_BYTES;
    *at++ = 0x83; /* :method POST */
    *at++ = 0x86; /* :scheme http */
    *at++ = 4;    /* :path */
    at = encode_text(at, path);
    *at++ = 1; /* :authority */
    at = encode_text(at, "127.0.0.1");
    *at++ = 15; /* content-type, 15 + 16 */
    *at++ = 16;
    at = encode_text(at, "application/grpc");
    *at++ = 0; /* a name that is not in the table */
    at = encode_text(encode_text(at, "te"), "trailers");
    encode_head(frame, (struct frame){at - frame - HEAD_BYTES, FRAME_HEADERS, FLAG_END_HEADERS, stream});
    return (struct iovec){frame, at - frame};
}

static long unsent_bytes(const struct grpc_call *call)
{
    return call->request[0].iov_len + call->request[1].iov_len;
}

static long next_frame_bytes(const struct connection *connection, const struct grpc_call *call)
{
    return MIN(MIN(connection->window_bytes, connection->stream_window_bytes),
               MIN(connection->frame_bytes_max, unsent_bytes(call)));
}

/* Send `first`, and as much of the request as flow control allows, in one system call. */
static bool send_batch(struct connection *connection, struct grpc_call *call, struct iovec first)
{
    uint8_t heads[BATCH_FRAME_COUNT_MAX][HEAD_BYTES];
    struct iovec parts[1 + 3 * BATCH_FRAME_COUNT_MAX];
    int part_count = 0;
    parts[part_count++] = first;
    for (unsigned i = 0; i < BATCH_FRAME_COUNT_MAX && next_frame_bytes(connection, call) > 0; i++) {
        long bytes = next_frame_bytes(connection, call);
        const uint8_t flags = bytes == unsent_bytes(call) ? FLAG_END_STREAM : 0;
        parts[part_count++] = encode_head(heads[i], (struct frame){bytes, FRAME_DATA, flags, connection->stream});
        connection->window_bytes -= bytes;
        connection->stream_window_bytes -= bytes;
        for (struct iovec *source = call->request; bytes > 0; source++) {
            const size_t taken_bytes = MIN((size_t)bytes, source->iov_len);
            parts[part_count++] = (struct iovec){source->iov_base, taken_bytes};
            *source = (struct iovec){(char *)source->iov_base + taken_bytes, source->iov_len - taken_bytes};
            bytes -= taken_bytes;
        }
    }
    return tcp_send_parts(connection->reader.fd, parts, part_count);
}

static void open_stream(struct connection *connection, struct grpc_call *call)
{
    connection->stream += connection->stream == 0 ? 1 : 2; /* a client's streams are odd */
    call->stream = connection->stream;
    /* The prefix is a zero for "not compressed", and the size in four bytes. */
    encode_number(call->request[0].iov_base, GRPC_PREFIX_BYTES, unsent_bytes(call) - GRPC_PREFIX_BYTES);
}

bool grpc_call(void *arg, struct grpc_call *call)
{
    struct connection *connection = arg;
    open_stream(connection, call);
    connection->stream_window_bytes = connection->initial_window_bytes;
    connection->has_stream_ended = false;
    uint8_t headers[HEADERS_BYTES_MAX];
    bool is_good = send_batch(connection, call, encode_headers(headers, connection->stream, call->path));
    while (is_good && !connection->has_stream_ended)
        is_good = next_frame_bytes(connection, call) > 0 ? send_batch(connection, call, (struct iovec){0})
                                                         : read_frame(connection, call);
    return is_good && call->reply_bytes >= GRPC_PREFIX_BYTES; /* an error has trailers only */
}

/* ---------------------------------------------------------------- many calls at once */

void grpc_begin(void *arg, struct grpc_call *call)
{
    struct connection *connection = arg;
    if (unsent_bytes(call) > GRPC_SMALL_BYTES_MAX)
        errx(2, "values of this size need blocking calls (-a 0)");
    open_stream(connection, call);
    struct grpc_call **link = &connection->calls;
    while (*link)
        link = &(*link)->next;
    *link = call;
    call->next = NULL;
    if (!connection->unsent)
        connection->unsent = call;
}

/* Send as many queued calls as flow control allows, in one system call. */
static bool send_queued(struct connection *connection)
{
    uint8_t output[4 * GRPC_SMALL_BYTES_MAX], *at = output;
    for (const struct grpc_call *call; (call = connection->unsent) != NULL; connection->unsent = call->next) {
        const long bytes = unsent_bytes(call);
        if (bytes > connection->window_bytes || HEADERS_BYTES_MAX + HEAD_BYTES + bytes > output + sizeof output - at)
            break;
        connection->window_bytes -= bytes;
        at += encode_headers(at, call->stream, call->path).iov_len;
        at += encode_head(at, (struct frame){bytes, FRAME_DATA, FLAG_END_STREAM, call->stream}).iov_len;
        for (unsigned i = 0; i < 2 && call->request[i].iov_len > 0; i++)
            at = mempcpy(at, call->request[i].iov_base, call->request[i].iov_len);
    }
    return at == output || tcp_send(connection->reader.fd, output, at - output);
}

struct grpc_call *grpc_await(void *arg)
{
    struct connection *connection = arg;
    for (;;) {
        struct frame frame;
        const bool would_wait = connection->reader.begin == connection->reader.end;
        if ((would_wait && !send_queued(connection)) || !read_head(connection, &frame))
            errx(1, "the connection has failed");
        struct grpc_call **link = &connection->calls;
        while (*link && (*link)->stream != frame.stream)
            link = &(*link)->next;
        struct grpc_call *call = *link;
        if (!read_body(connection, frame, call) || (call && frame.type == FRAME_RESET))
            errx(1, "the server has ended the connection or a call");
        if (call && frame.flags & FLAG_END_STREAM) {
            *link = call->next;
            return call;
        }
    }
}
