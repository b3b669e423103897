/*
 * A server and a set of dealers in one thread, on a free port of loopback; for tests.
 */
#ifndef TESTS_NET_PAIR_H
#define TESTS_NET_PAIR_H

#include "net/server/tcp_server.h"
#include "net/socket/dealers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <zmq.h>

#include <cmocka.h>

enum { PATIENCE_MS = 10000 };

static inline uint64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static inline struct tcp_server *server_on_free_port(void)
{
    struct tcp_server *server = NULL;
    char why[NET_WHY_BYTES] = "";
    assert_int_equal(tcp_server_open(&server, "tcp://127.0.0.1:*", NULL, why), AREG_OK);
    return server;
}

/** A counted slice of `bytes` bytes that all depend on `seed`. */
static inline struct slice filled_slice(size_t bytes, uint8_t seed)
{
    struct buffer *buffer = buffer_create(bytes);
    assert_non_null(buffer);
    for (size_t i = 0; i < bytes; i++)
        buffer_at(buffer)[i] = (uint8_t)(seed + i * 131 + (i >> 8));
    return slice_of(buffer, 0, bytes);
}

static inline void assert_filled(struct slice slice, size_t bytes, uint8_t seed)
{
    struct slice expected = filled_slice(bytes, seed);
    assert_int_equal(slice.bytes, bytes);
    assert_true(slice_equal(slice, expected));
    slice_unref(&expected);
}

/** Answer a peer that has taken all that came before. */
static inline bool answer(struct tcp_server *server, const struct peer_id *to, struct packet *packet)
{
    struct ledger *ledger = ledger_create();
    assert_non_null(ledger);
    const bool sent = tcp_server_send(server, to, packet, ledger);
    ledger_unref(ledger);
    return sent;
}

/** A packet of arbitrary bytes: net/ does not look into packets. */
static inline void make_packet(struct packet *packet, size_t header_bytes, unsigned payload_count, size_t payload_bytes)
{
    packet->header = filled_slice(header_bytes, 1);
    packet->payload_count = payload_count;
    for (unsigned i = 0; i < payload_count; i++)
        packet->payloads[i] = filled_slice(payload_bytes, (uint8_t)(2 + i));
}

/** A plain ZeroMQ socket, for peers that are not ours; one that takes in very little while nobody reads from it. */
static inline void *plain_socket(void *context, int type)
{
    const int none = 0;
    const int one = 1;
    void *socket = zmq_socket(context, type);
    assert_non_null(socket);
    assert_int_equal(zmq_setsockopt(socket, ZMQ_LINGER, &none, sizeof none), 0);
    assert_int_equal(zmq_setsockopt(socket, ZMQ_RCVHWM, &one, sizeof one), 0);
    return socket;
}

/** Packets for a peer that reads nothing, and what of them may be accepted: a full queue, and what the kernel and
 * ZeroMQ's other end take in. */
enum {
    STALL_PAYLOAD_BYTES = 8 << 20,
    STALL_OFFERED_COUNT = 100,
    STALL_COUNT_MIN = PEER_QUEUE_BYTES_MAX / (STALL_PAYLOAD_BYTES + 10),
    STALL_COUNT_MAX = STALL_COUNT_MIN + 4,
};

static inline void make_stall_packet(struct packet *packet, struct slice payload)
{
    *packet = (struct packet){.header = filled_slice(10, 1), .payload_count = 1, .payloads = {slice_ref(payload)}};
}

/** Wait for this peer's change of state, ignoring other peers. No packet may be in flight. */
static inline void await_change(struct dealers *dealers, unsigned awaited_index, bool awaited_up)
{
    const uint64_t end_ms = now_ms() + PATIENCE_MS;
    while (now_ms() < end_ms) {
        struct packet packet;
        unsigned peer_index;
        bool is_up;
        assert_false(dealers_receive(dealers, &peer_index, &packet));
        while (dealers_next_change(dealers, &peer_index, &is_up))
            if (peer_index == awaited_index && is_up == awaited_up)
                return;
        dealers_wait(dealers, 100);
    }
    fail_msg("peer %u did not go %s", awaited_index, awaited_up ? "up" : "down");
}

/** What the kernel does not take at once leaves while the sender is at work; NULL: it has ended, or is a socket of
 * ZeroMQ. */
static inline void await_at_server(struct tcp_server *server, struct dealers *sender, struct peer_id *from,
                                   struct packet *packet)
{
    const uint64_t end_ms = now_ms() + PATIENCE_MS;
    while (now_ms() < end_ms) {
        if (tcp_server_receive(server, from, packet))
            return;
        if (sender)
            dealers_wait(sender, 0);
        tcp_server_wait(server, 1);
    }
    fail_msg("no packet at the server");
}

static inline void await_at_dealers(struct dealers *dealers, unsigned *peer_index, struct packet *packet)
{
    const uint64_t end_ms = now_ms() + PATIENCE_MS;
    while (now_ms() < end_ms) {
        if (dealers_receive(dealers, peer_index, packet))
            return;
        dealers_wait(dealers, 100);
    }
    fail_msg("no packet at the dealers");
}

#endif
