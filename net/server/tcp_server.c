#include "net/server/tcp_server.h"

#include "net/server/tcp_server_ops.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum areg_error tcp_server_open(struct tcp_server **server, const char *address, const struct gate_options *options,
                                char why[NET_WHY_BYTES])
{
    static const struct grant everything = {.role = ROLE_OPEN};
    struct tcp_server base = {.ops = options ? &GATE_OPS : &ZMQ_SERVER_OPS, .grant = &everything};
    int listen_fd;
    const enum areg_error error = listener_open(&listen_fd, address, base.address, why);
    if (error != AREG_OK)
        return error;
    snprintf(why, NET_WHY_BYTES, "cannot create a socket: out of memory, threads or descriptors");
    struct tcp_server *made = calloc(1, base.ops->struct_bytes);
    if (!made) {
        close(listen_fd);
        return AREG_ENOMEM;
    }
    *made = base;
    pthread_mutex_init(&made->lock, NULL);
    made->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (!made->ops->open(made, listen_fd, options) || made->wake_fd < 0) {
        tcp_server_close(made, 0);
        return AREG_EIO;
    }
    *server = made;
    return AREG_OK;
}

void tcp_server_close(struct tcp_server *server, uint32_t linger_ms)
{
    if (!server)
        return;
    server->ops->close(server, linger_ms);
    if (server->wake_fd >= 0)
        close(server->wake_fd);
    pthread_mutex_destroy(&server->lock);
    free(server);
}

const char *tcp_server_address(const struct tcp_server *server)
{
    return server->address;
}

bool peer_id_equal(const struct peer_id *a, const struct peer_id *b)
{
    return a->bytes == b->bytes && memcmp(a->at, b->at, a->bytes) == 0;
}

bool tcp_server_receive(struct tcp_server *server, struct peer_id *from, struct packet *packet)
{
    if (!server->ops->receive(server, from, packet))
        return false;
    server->counters.packets_received++;
    server->counters.bytes_received += packet_bytes(packet);
    return true;
}

const struct caller *tcp_server_caller(const struct tcp_server *server, const struct grant **grant)
{
    *grant = server->grant;
    return server->caller;
}

bool tcp_server_send(struct tcp_server *server, const struct peer_id *to, struct packet *packet, struct ledger *ledger)
{
    const uint64_t bytes = packet_bytes(packet);
    const bool fits = tcp_server_queued_bytes(server, to, ledger) + bytes <= PEER_QUEUE_BYTES_MAX;
    if (!fits)
        packet_fini(packet);
    const bool is_sent = fits && server->ops->send(server, to, packet, ledger);
    server->counters.packets_sent += is_sent;
    server->counters.bytes_sent += is_sent ? bytes : 0;
    server->counters.packets_unsent += !is_sent;
    return is_sent;
}

uint64_t tcp_server_queued_bytes(const struct tcp_server *server, const struct peer_id *peer,
                                 const struct ledger *ledger)
{
    return server->ops->queued_bytes(server, peer, ledger);
}

uint64_t tcp_server_sealed_bytes(const struct tcp_server *server)
{
    return server->sealed_bytes;
}

void tcp_server_wait(struct tcp_server *server, int wait_ms)
{
    uint64_t wake_count;
    if (!server->ops->has_input(server) && server->ops->wait(server, wait_ms))
        (void)!read(server->wake_fd, &wake_count, sizeof wake_count); /* only this thread reads it */
}

void tcp_server_wake(struct tcp_server *server)
{
    const uint64_t one = 1;
    (void)!write(server->wake_fd, &one, sizeof one); /* it fails only if it is readable anyway */
}

void tcp_server_set_asleep(struct tcp_server *server, bool is_asleep)
{
    pthread_mutex_lock(&server->lock);
    server->is_asleep = is_asleep;
    pthread_mutex_unlock(&server->lock);
}

bool tcp_server_borrow(struct tcp_server *server)
{
    pthread_mutex_lock(&server->lock);
    if (server->is_asleep)
        return true;
    pthread_mutex_unlock(&server->lock);
    return false;
}

/*
 * Sending may have consumed ZeroMQ's signal for a packet before the sleeping thread saw it. So look for input, as that
 * thread does before it sleeps. If there is none, the next packet is signalled anew.
 */
void tcp_server_give_back(struct tcp_server *server)
{
    const bool has_input = server->ops->has_input(server);
    pthread_mutex_unlock(&server->lock);
    if (has_input)
        tcp_server_wake(server);
}

const struct net_counters *tcp_server_counters(const struct tcp_server *server)
{
    return &server->counters;
}
