/*
 * The socket of a host without a key: a ZeroMQ ROUTER. A packet is a multipart message. Sending lends the memory of
 * large parts to ZeroMQ, and releases them once the kernel has them; receiving wraps ZeroMQ's messages.
 */
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "net/server/tcp_server_ops.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zmq.h>

#ifndef ZMQ_ZERO_COPY_RECV
#define ZMQ_ZERO_COPY_RECV 10 /* Since 4.3.0; the header declares it only among the drafts. */
#endif

enum {
    HANDSHAKE_TIMEOUT_MS = 5000,
    LINGER_MS_MIN = 200,
    /* The time that ZeroMQ's thread gets to accept a connection, before we look at the listener again. */
    ACCEPT_NS = 100000,
};

struct zmq_server {
    struct tcp_server base;
    void *context;
    void *socket;
    int socket_fd;       /* edge-triggered */
    int listen_fd;       /* ZeroMQ owns it */
    int spare_fd;        /* given up if there is no connection to make room with; -1: none */
    bool may_have_input; /* input that `socket_fd` will not signal */
    bool is_accepting;   /* a connection was waiting at the end of the last wait */
};

/** ZMQ_POLLIN and ZMQ_POLLOUT. Also lets ZeroMQ process pending connection events. */
static int socket_events(void *socket)
{
    int events = 0;
    size_t events_bytes = sizeof events;
    while (zmq_getsockopt(socket, ZMQ_EVENTS, &events, &events_bytes) != 0 && errno == EINTR)
        continue;
    return events;
}

/* ---------------------------------------------------------------- ledgers */

struct ledger {
    atomic_uint reference_count;
    atomic_uint_least64_t queued_bytes;
};

struct ledger *ledger_create(void)
{
    struct ledger *ledger = malloc(sizeof *ledger);
    if (!ledger)
        return NULL;
    atomic_init(&ledger->reference_count, 1);
    atomic_init(&ledger->queued_bytes, 0);
    return ledger;
}

void ledger_unref(struct ledger *ledger)
{
    if (ledger && atomic_fetch_sub(&ledger->reference_count, 1) == 1) {
        CHECK(atomic_load(&ledger->queued_bytes) == 0);
        free(ledger);
    }
}

static uint64_t server_queued_bytes(const struct tcp_server *base, const struct peer_id *peer,
                                    const struct ledger *ledger)
{
    (void)base;
    (void)peer;
    return atomic_load(&ledger->queued_bytes);
}

/* ---------------------------------------------------------------- sending */

/** Memory that is lent to ZeroMQ. */
struct lent_part {
    struct slice slice;
    struct ledger *ledger;
};

/** Runs on ZeroMQ's thread when the part has left, or never will. */
static void give_back(void *memory, void *arg)
{
    (void)memory;
    struct lent_part *lent = arg;
    atomic_fetch_sub(&lent->ledger->queued_bytes, lent->slice.bytes);
    ledger_unref(lent->ledger);
    slice_unref(&lent->slice);
    free(lent);
}

/** Make a message of a slice, taking one more reference to it if it is lent. False: no memory, and no message. */
static bool part_init(zmq_msg_t *part, struct slice slice, struct ledger *ledger)
{
    if (slice.bytes < FRAME_COPY_BYTES_MAX || !slice.owner) {
        if (zmq_msg_init_size(part, slice.bytes) != 0)
            return false;
        if (slice.bytes)
            memcpy(zmq_msg_data(part), slice.at, slice.bytes);
        return true;
    }
    struct lent_part *lent = malloc(sizeof *lent);
    if (!lent)
        return false;
    *lent = (struct lent_part){.slice = slice, .ledger = ledger};
    /* ZeroMQ needs a non-const pointer, but never writes to what it sends. */
    if (zmq_msg_init_data(part, buffer_at(slice.owner) + (slice.at - buffer_at(slice.owner)), slice.bytes, give_back,
                          lent) != 0) {
        free(lent);
        return false;
    }
    slice_ref(slice);
    atomic_fetch_add(&ledger->reference_count, 1);
    atomic_fetch_add(&ledger->queued_bytes, slice.bytes);
    return true;
}

/** Send one part. Once the first part is accepted, ZeroMQ has room for the whole message. */
static bool send_part(void *socket, zmq_msg_t *part, int more)
{
    int rc;
    do
        rc = zmq_msg_send(part, socket, ZMQ_DONTWAIT | more);
    while (rc < 0 && errno == EINTR);
    return rc >= 0;
}

static bool send_parts(void *socket, zmq_msg_t *parts, unsigned part_count)
{
    bool has_begun = send_part(socket, &parts[0], ZMQ_SNDMORE);
    /* ZeroMQ looks at its mailbox only now and then while it sends, and may not know yet of a connection that came up,
     * or of room in its queue. Asking for the events makes it look. */
    if (!has_begun && errno == EAGAIN && (socket_events(socket) & ZMQ_POLLOUT))
        has_begun = send_part(socket, &parts[0], ZMQ_SNDMORE);
    /* Once the first part is in, there is room for the others. If the connection ends in between, ZeroMQ drops the
     * parts up to the last one, which it must see: otherwise it takes the next message for the rest of this one. */
    bool is_sent = has_begun;
    for (unsigned i = 1; has_begun && i < part_count; i++)
        is_sent = send_part(socket, &parts[i], i + 1 < part_count ? ZMQ_SNDMORE : 0) && is_sent;
    return is_sent;
}

static bool server_send(struct tcp_server *base, const struct peer_id *to, struct packet *packet, struct ledger *ledger)
{
    struct zmq_server *server = (struct zmq_server *)base;
    CHECK(packet->payload_count <= PACKET_MESSAGE_COUNT_MAX);
    zmq_msg_t parts[2 + PACKET_MESSAGE_COUNT_MAX]; /* the routing id, the header, the payloads */
    unsigned part_count = 0;
    bool ok = part_init(&parts[part_count++], slice_borrow(to->at, to->bytes), ledger) &&
              part_init(&parts[part_count++], packet->header, ledger);
    for (unsigned i = 0; ok && i < packet->payload_count; i++)
        ok = part_init(&parts[part_count++], packet->payloads[i], ledger);
    const bool is_sent = ok && send_parts(server->socket, parts, part_count);
    for (unsigned i = 0; i < (ok ? part_count : part_count - 1); i++)
        zmq_msg_close(&parts[i]);
    packet_fini(packet);
    server->may_have_input = true; /* sending may consume the descriptor's signal */
    return is_sent;
}

/* ---------------------------------------------------------------- receiving */

static void free_received(void *memory, void *arg)
{
    (void)memory;
    zmq_msg_close(arg);
    free(arg);
}

/** Keep the memory of a received part as a counted slice; the part is closed or moved. False: no memory. */
static bool part_keep(zmq_msg_t *part, struct slice *slice)
{
    const size_t bytes = zmq_msg_size(part);
    if (bytes < FRAME_COPY_BYTES_MAX) {
        *slice = slice_copy(slice_borrow(zmq_msg_data(part), bytes));
        zmq_msg_close(part);
        return slice->bytes == bytes;
    }
    zmq_msg_t *kept = malloc(sizeof *kept);
    if (kept) {
        zmq_msg_init(kept);
        zmq_msg_move(kept, part);
        struct buffer *buffer = buffer_wrap(zmq_msg_data(kept), bytes, free_received, kept);
        if (buffer) {
            *slice = slice_of(buffer, 0, bytes);
            zmq_msg_close(part);
            return true;
        }
        free_received(NULL, kept);
    }
    zmq_msg_close(part);
    return false;
}

static bool receive_part(void *socket, zmq_msg_t *part, bool *has_more)
{
    zmq_msg_init(part);
    int rc;
    do
        rc = zmq_msg_recv(part, socket, ZMQ_DONTWAIT);
    while (rc < 0 && errno == EINTR);
    if (rc < 0) {
        zmq_msg_close(part);
        return false;
    }
    *has_more = zmq_msg_more(part);
    return true;
}

/** Receive the parts after the routing id. False: the message is malformed, and dropped. */
static bool receive_packet(void *socket, struct packet *packet)
{
    zmq_msg_t part;
    bool has_more;
    if (!receive_part(socket, &part, &has_more))
        return false;
    packet->payload_count = 0;
    packet->validated_bytes = 0;
    packet->header = (struct slice){0};
    uint64_t payload_bytes = 0;
    bool ok = zmq_msg_size(&part) <= PACKET_HEADER_BYTES_MAX;
    if (!part_keep(&part, &packet->header))
        ok = false;
    /* All parts of a message arrive at once; those of a bad one are read to its end, and dropped. */
    while (has_more && receive_part(socket, &part, &has_more)) {
        payload_bytes += zmq_msg_size(&part);
        ok = ok && packet->payload_count < PACKET_MESSAGE_COUNT_MAX && payload_bytes <= PACKET_PAYLOAD_BYTES_MAX;
        if (!ok)
            zmq_msg_close(&part);
        else if (part_keep(&part, &packet->payloads[packet->payload_count]))
            packet->payload_count++;
        else
            ok = false;
    }
    if (!ok)
        packet_fini(packet);
    return ok;
}

static bool server_receive(struct tcp_server *base, struct peer_id *from, struct packet *packet)
{
    struct zmq_server *server = (struct zmq_server *)base;
    for (;;) {
        const int id_bytes = zmq_recv(server->socket, from->at, sizeof from->at, ZMQ_DONTWAIT);
        if (id_bytes < 0 && errno == EINTR)
            continue;
        server->may_have_input = id_bytes >= 0;
        if (id_bytes < 0)
            return false;
        CHECK(id_bytes <= PEER_ID_BYTES_MAX);
        from->bytes = (uint8_t)id_bytes;
        if (receive_packet(server->socket, packet))
            return true;
        base->counters.packets_malformed++;
    }
}

static void close_spare(struct zmq_server *server)
{
    if (server->spare_fd >= 0)
        close(server->spare_fd);
    server->spare_fd = -1;
}

static bool server_has_input(struct tcp_server *base)
{
    struct zmq_server *server = (struct zmq_server *)base;
    server->may_have_input = server->may_have_input && (socket_events(server->socket) & ZMQ_POLLIN);
    return server->may_have_input;
}

/*
 * Without a free descriptor, ZeroMQ's thread calls accept() without a pause for as long as a connection waits. Its
 * listener cannot be paused, and unbinding it would end all connections. So we watch the listener too, and make room.
 */
static bool server_wait(struct tcp_server *base, int wait_ms)
{
    struct zmq_server *server = (struct zmq_server *)base;
    struct pollfd polled[] = {{.fd = base->wake_fd, .events = POLLIN},
                              {.fd = server->socket_fd, .events = POLLIN},
                              {.fd = server->listen_fd, .events = POLLIN}};
    tcp_server_set_asleep(base, true);
    if (server->is_accepting && wait_ms != 0)
        ppoll(polled, 2, &(struct timespec){.tv_nsec = ACCEPT_NS}, NULL);
    else
        poll(polled, 3, wait_ms);
    tcp_server_set_asleep(base, false);
    server->is_accepting = polled[2].revents & POLLIN;
    if (server->is_accepting && !listener_make_room(server->listen_fd))
        close_spare(server);
    else if (!server->is_accepting && server->spare_fd < 0)
        server->spare_fd = fcntl(base->wake_fd, F_DUPFD_CLOEXEC, 0);
    return polled[0].revents & POLLIN;
}

/* ---------------------------------------------------------------- open, close */

static void set_option(void *socket, int name, int value)
{
    CHECK(zmq_setsockopt(socket, name, &value, sizeof value) == 0);
}

/*
 * ZeroMQ's heartbeats stay off, and its receive queues are unlimited. Otherwise ZeroMQ aborts the process if a
 * connection with a full queue breaks while a heartbeat is due, and it mistakes a large frame on a slow link for
 * silence. Higher layers detect dead peers, and stop senders before they fill a queue. Connections inherit their TCP
 * options from the listener.
 */
static bool server_open(struct tcp_server *base, int listen_fd, const struct gate_options *options)
{
    (void)options;
    struct zmq_server *server = (struct zmq_server *)base;
    server->spare_fd = fcntl(base->wake_fd, F_DUPFD_CLOEXEC, 0);
    server->context = zmq_ctx_new();
    /* Otherwise each waiting message, even a ping, holds a receive buffer of 18 KiB. Failure costs only that memory. */
    if (server->context)
        zmq_ctx_set(server->context, ZMQ_ZERO_COPY_RECV, 0);
    server->socket = server->context ? zmq_socket(server->context, ZMQ_ROUTER) : NULL;
    if (!server->socket) {
        close(listen_fd);
        return false;
    }
    const int64_t frame_bytes_max = FRAME_BYTES_MAX;
    size_t fd_bytes = sizeof server->socket_fd;
    CHECK(zmq_setsockopt(server->socket, ZMQ_MAXMSGSIZE, &frame_bytes_max, sizeof frame_bytes_max) == 0);
    CHECK(zmq_getsockopt(server->socket, ZMQ_FD, &server->socket_fd, &fd_bytes) == 0);
    set_option(server->socket, ZMQ_LINGER, 0);
    set_option(server->socket, ZMQ_SNDHWM, 0);
    set_option(server->socket, ZMQ_RCVHWM, 0);
    set_option(server->socket, ZMQ_HANDSHAKE_IVL, HANDSHAKE_TIMEOUT_MS);
    set_option(server->socket, ZMQ_ROUTER_MANDATORY, 1); /* a reply to a vanished peer fails visibly */
    set_option(server->socket, ZMQ_ROUTER_HANDOVER, 1);  /* a peer may reconnect under the same routing id */
    set_option(server->socket, ZMQ_USE_FD, listen_fd);   /* zmq_bind() then reads only "tcp://" of the address */
    server->listen_fd = listen_fd;
    server->may_have_input = true;
    if (zmq_bind(server->socket, base->address) == 0)
        return true;
    close(listen_fd);
    return false;
}

static void server_close(struct tcp_server *base, uint32_t linger_ms)
{
    struct zmq_server *server = (struct zmq_server *)base;
    close_spare(server);
    if (server->socket) {
        /*
         * ZeroMQ aborts if a connection ends while it drops the rest of a half-sent message
         * (https://github.com/zeromq/libzmq/issues/3442). So always allow some time to finish sending.
         */
        set_option(server->socket, ZMQ_LINGER, (int)u64_min(u64_max(linger_ms, LINGER_MS_MIN), INT32_MAX));
        zmq_close(server->socket);
    }
    /* A signal interrupts this call even with SA_RESTART. Without another call the context would leak. */
    while (server->context && zmq_ctx_term(server->context) != 0)
        CHECK(errno == EINTR);
}

const struct tcp_server_ops ZMQ_SERVER_OPS = {
    .struct_bytes = sizeof(struct zmq_server),
    .open = server_open,
    .close = server_close,
    .receive = server_receive,
    .send = server_send,
    .queued_bytes = server_queued_bytes,
    .has_input = server_has_input,
    .wait = server_wait,
};
