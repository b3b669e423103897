#include "net/server/router.h"

#include "core/check.h"
#include "net/server/socket.h"
#include "net/socket/lookup.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>
#include <zmq.h>

enum { LINGER_MS_MIN = 200 };

struct router {
    struct gate *gate; /* NULL: the next three fields are used */
    void *context;
    void *socket;
    int socket_fd;
    int wake_fd;
    char address[ADDRESS_BYTES_MAX + 1];
    struct net_counters counters;
    bool may_have_input; /* input that the edge-triggered descriptor will not signal */
};

bool peer_id_equal(const struct peer_id *a, const struct peer_id *b)
{
    return a->bytes == b->bytes && memcmp(a->at, b->at, a->bytes) == 0;
}

/* ---------------------------------------------------------------- open, close */

/** Resolve the name ourselves: ZeroMQ binds only to numeric addresses and interfaces. */
static bool bind_to_name(struct router *router, const char *address)
{
    struct numbers numbers;
    numbers_find(address, &numbers);
    for (unsigned i = 0; i < numbers.count; i++) {
        const int is_ipv6 = strchr(numbers.at[i], '[') != NULL;
        CHECK(zmq_setsockopt(router->socket, ZMQ_IPV6, &is_ipv6, sizeof is_ipv6) == 0);
        if (zmq_bind(router->socket, numbers.at[i]) == 0)
            return true;
    }
    return false;
}

static enum areg_error bind_socket(struct router *router, const char *address, char why[NET_WHY_BYTES])
{
    if (zmq_bind(router->socket, address) == 0 || (errno == ENODEV && bind_to_name(router, address))) {
        size_t address_bytes = sizeof router->address;
        CHECK(zmq_getsockopt(router->socket, ZMQ_LAST_ENDPOINT, router->address, &address_bytes) == 0);
        return AREG_OK;
    }
    return listener_error(address, errno, why);
}

static enum areg_error open_gate(struct router *router, const char *address, const struct gate_options *options,
                                 char why[NET_WHY_BYTES])
{
    const int listen_fd = router->wake_fd >= 0 ? listener_open(address, router->address) : -1;
    if (listen_fd < 0)
        return listener_error(address, errno, why);
    snprintf(why, NET_WHY_BYTES, "cannot create a socket: out of memory, threads or descriptors");
    return gate_open(&router->gate, listen_fd, router->wake_fd, options);
}

static enum areg_error open_zmq(struct router *router, const char *address, char why[NET_WHY_BYTES])
{
    router->context = zmq_ctx_new();
    if (router->wake_fd >= 0 && router->context)
        router->socket = socket_open(router->context, ZMQ_ROUTER, address);
    if (!router->socket) {
        snprintf(why, NET_WHY_BYTES, "cannot create a socket: %s", zmq_strerror(errno));
        return AREG_EIO;
    }
    const int on = 1;
    /*
     * MANDATORY makes a reply to a vanished peer fail visibly. HANDOVER lets a peer reconnect under the same routing
     * id.
     */
    CHECK(zmq_setsockopt(router->socket, ZMQ_ROUTER_MANDATORY, &on, sizeof on) == 0);
    CHECK(zmq_setsockopt(router->socket, ZMQ_ROUTER_HANDOVER, &on, sizeof on) == 0);
    router->socket_fd = socket_fd(router->socket);
    return bind_socket(router, address, why);
}

/** As address_is_valid(), but the port may be "*". (ZeroMQ would silently wrap a port above 65535.) */
static bool can_be_address(const char *address)
{
    char numbered[ADDRESS_BYTES_MAX + 1];
    if (strlen(address) > ADDRESS_BYTES_MAX)
        return false;
    strcpy(numbered, address);
    char *port = strrchr(numbered, ':');
    if (port && strcmp(port, ":*") == 0)
        port[1] = '1';
    return address_is_valid(numbered);
}

enum areg_error router_create(struct router **router, const char *address, char why[NET_WHY_BYTES])
{
    return router_create_gate(router, address, NULL, why);
}

enum areg_error router_create_gate(struct router **router, const char *address, const struct gate_options *options,
                                   char why[NET_WHY_BYTES])
{
    if (!can_be_address(address)) {
        snprintf(why, NET_WHY_BYTES, "an address must have the form tcp://HOST:PORT, not \"%.128s\"", address);
        return AREG_EINVAL;
    }
    struct router *made = calloc(1, sizeof *made);
    if (!made) {
        snprintf(why, NET_WHY_BYTES, "out of memory");
        return AREG_ENOMEM;
    }
    made->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    made->may_have_input = true;
    const enum areg_error error = options ? open_gate(made, address, options, why) : open_zmq(made, address, why);
    if (error != AREG_OK) {
        router_destroy(made, 0);
        return error;
    }
    *router = made;
    return AREG_OK;
}

void router_destroy(struct router *router, uint32_t linger_ms)
{
    if (!router)
        return;
    gate_close(router->gate, linger_ms);
    if (router->socket) {
        /*
         * ZeroMQ aborts if a connection ends while it drops the rest of a half-sent message
         * (https://github.com/zeromq/libzmq/issues/3442). So always allow some time to finish sending.
         */
        socket_set_linger(router->socket, linger_ms > LINGER_MS_MIN ? linger_ms : LINGER_MS_MIN);
        zmq_close(router->socket);
    }
    if (router->context)
        socket_end_context(router->context);
    if (router->wake_fd >= 0)
        close(router->wake_fd);
    free(router);
}

struct gate *router_gate(const struct router *router)
{
    return router->gate;
}

const char *router_address(const struct router *router)
{
    return router->address;
}

/* ---------------------------------------------------------------- packets */

bool router_receive(struct router *router, struct peer_id *from, struct packet *packet)
{
    if (router->gate) {
        const bool has_packet = gate_receive(router->gate, from, packet);
        router->counters.packets_received += has_packet;
        router->counters.bytes_received += has_packet ? packet_bytes(packet) : 0;
        return has_packet;
    }
    for (;;) {
        const int id_bytes = zmq_recv(router->socket, from->at, sizeof from->at, ZMQ_DONTWAIT);
        if (id_bytes < 0 && errno == EINTR)
            continue;
        if (id_bytes < 0) {
            router->may_have_input = false;
            return false;
        }
        router->may_have_input = true;
        CHECK(id_bytes <= PEER_ID_BYTES_MAX);
        from->bytes = (uint8_t)id_bytes;
        if (frames_receive(router->socket, packet, &router->counters) == FRAMES_RECEIVED)
            return true;
    }
}

bool router_send(struct router *router, const struct peer_id *to, struct packet *packet, struct ledger *ledger)
{
    if (router->gate) {
        const uint64_t bytes = packet_bytes(packet);
        return net_count_sent(&router->counters, gate_send(router->gate, to, packet), bytes);
    }
    router->may_have_input = true; /* sending may consume the descriptor's signal */
    return frames_send(router->socket, slice_borrow(to->at, to->bytes), packet, ledger, &router->counters);
}

/* ---------------------------------------------------------------- waiting */

void router_wait(struct router *router, int wait_ms)
{
    if (router->gate) {
        gate_wait(router->gate, wait_ms);
        return;
    }
    /* The descriptor is edge-triggered, so first check for input that has already been signalled. */
    if (router->may_have_input && socket_look(router->socket).has_input)
        return;
    router->may_have_input = false;
    struct pollfd polled[] = {{.fd = router->socket_fd, .events = POLLIN}, {.fd = router->wake_fd, .events = POLLIN}};
    poll(polled, 2, wait_ms);
    if (polled[1].revents & POLLIN) {
        uint64_t wake_count;
        ssize_t got = read(router->wake_fd, &wake_count, sizeof wake_count);
        (void)got; /* it was readable a moment ago, and only this thread reads it */
    }
}

void router_wake(struct router *router)
{
    const uint64_t one = 1;
    ssize_t put = write(router->wake_fd, &one, sizeof one);
    (void)put; /* it fails only if the count is full, and then the wait ends anyway */
}

const struct net_counters *router_counters(const struct router *router)
{
    return &router->counters;
}
