/*
 * Converts between a packet and a multipart ZeroMQ message, without copying large parts.
 *
 * Sending lends the memory of large parts to ZeroMQ, and releases them once the kernel has them; receiving wraps
 * ZeroMQ's buffers. Parts below FRAME_COPY_BYTES_MAX are copied. Nothing here blocks or parses a packet.
 *
 * ZeroMQ limits messages, not bytes. So each peer has a ledger of its queued bytes: a stalled peer must not pin
 * unbounded memory.
 */
#ifndef NET_SERVER_FRAMES_H
#define NET_SERVER_FRAMES_H

#include "core/limits.h"
#include "net/wire/packet.h"

#include <stdbool.h>
#include <stdint.h>

/** Smaller parts are copied: below this, a copy costs less than an allocation for the bookkeeping, and a small part
 * that was received would pin the whole receive buffer that it came in. */
enum { FRAME_COPY_BYTES_MAX = 1024 };

/** Bytes on their way to one peer. Counted: each part under way holds a reference, and so does the sender. */
struct ledger;

struct ledger *ledger_create(void); /* NULL if out of memory */
void ledger_unref(struct ledger *ledger);
/** Bytes lent to ZeroMQ that have not left yet. */
uint64_t ledger_queued_bytes(const struct ledger *ledger);
/** Total bytes that ZeroMQ has sent or dropped. */
uint64_t ledger_left_bytes(const struct ledger *ledger);

/** The traffic of one socket, or a set of them. Bytes are those of headers and payloads, without framing. */
struct net_counters {
    uint64_t packets_sent;
    uint64_t packets_received;
    uint64_t bytes_sent;
    uint64_t bytes_received;
    uint64_t packets_unsent;    /* dropped: the peer was not connected, or its queue was full */
    uint64_t packets_malformed; /* dropped: too many parts, or too large */
};

/** Returns `is_sent`. */
static inline bool net_count_sent(struct net_counters *counters, bool is_sent, uint64_t bytes)
{
    counters->packets_sent += is_sent;
    counters->bytes_sent += is_sent ? bytes : 0;
    counters->packets_unsent += !is_sent;
    return is_sent;
}

/**
 * Send a packet as the (remaining) parts of a message; it is taken, whatever is returned. False: nothing was sent,
 * because the socket would block, the peer is gone, its queue is full, or there is no memory.
 *
 * @socket  A ZeroMQ socket that belongs to this thread.
 * @prefix  A part that goes first (the routing id, for a ROUTER), or an empty slice.
 */
bool frames_send(void *socket, struct slice prefix, struct packet *packet, struct ledger *ledger,
                 struct net_counters *counters);

enum frames_outcome {
    FRAMES_NONE,      /* nothing is there */
    FRAMES_RECEIVED,  /* `*packet` is the caller's, for packet_fini() */
    FRAMES_MALFORMED, /* one message was read and dropped (and counted) */
};

/** Receive the (remaining) parts of the next message as a packet. Does not block. */
enum frames_outcome frames_receive(void *socket, struct packet *packet, struct net_counters *counters);

#endif
