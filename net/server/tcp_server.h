/*
 * A host's socket: receives packets from any number of peers, and sends the replies. ZeroMQ serves a host without a key
 * (net/server/zmq_server.c), and our own code serves a host with a key (net/server/gate.h).
 *
 * All functions except tcp_server_wake() belong to one thread, or to another that has borrowed the server. Only
 * tcp_server_wait() blocks.
 */
#ifndef NET_SERVER_TCP_SERVER_H
#define NET_SERVER_TCP_SERVER_H

#include "net/server/gate.h"
#include "net/server/listener.h"
#include "net/wire/packet.h"

struct tcp_server;

/**
 * Listen on `address`, in any form of net/server/listener.h.
 * Returns AREG_EINVAL (no such address here), AREG_EBUSY (in use), AREG_EIO, AREG_ENOMEM; `why` is a sentence.
 *
 * @options  For a host with a key, after cipher_load() has succeeded. NULL: the host has no key.
 */
enum areg_error tcp_server_open(struct tcp_server **server, const char *address, const struct gate_options *options,
                                char why[NET_WHY_BYTES]) MUST_USE;
/** Sends queued packets for up to `linger_ms` (ZeroMQ: at least 200 ms), then closes. NULL is allowed. */
void tcp_server_close(struct tcp_server *server, uint32_t linger_ms);

/** The numeric address that it is bound to, with the number of its port; lent for the life of the server. */
const char *tcp_server_address(const struct tcp_server *server);

/** The id of a packet's sender: opaque, and valid as long as the connection lives. */
enum { PEER_ID_BYTES_MAX = 255 };
struct peer_id {
    uint8_t bytes;
    uint8_t at[PEER_ID_BYTES_MAX];
};

bool peer_id_equal(const struct peer_id *a, const struct peer_id *b);

/** The next packet; the caller owns it (packet_fini). False: there is none at present. Malformed ones are dropped. */
bool tcp_server_receive(struct tcp_server *server, struct peer_id *from, struct packet *packet);
/**
 * The sender of the last packet, and its grant; lent until the next tcp_server_receive(). On a host without a key, the
 * sender is NULL and the grant allows everything.
 */
const struct caller *tcp_server_caller(const struct tcp_server *server, const struct grant **grant);

/**
 * Counts the bytes on their way to one peer, so that a stalled peer cannot pin unbounded memory. (ZeroMQ limits
 * messages, not bytes.) Each part under way holds a reference, and so does the sender.
 */
struct ledger;

struct ledger *ledger_create(void); /* NULL if out of memory */
void ledger_unref(struct ledger *ledger);

/** Smaller parts of a packet are copied: below this, a copy costs less than an allocation for the bookkeeping. */
enum { FRAME_COPY_BYTES_MAX = 1024 };

/**
 * Send a packet, which is taken in any case. False: dropped, because the peer is gone, or too slow
 * (PEER_QUEUE_BYTES_MAX are queued). Peers ask again, so a reply that is dropped is a message that is lost.
 */
bool tcp_server_send(struct tcp_server *server, const struct peer_id *to, struct packet *packet, struct ledger *ledger);
/** Bytes queued for one peer. */
uint64_t tcp_server_queued_bytes(const struct tcp_server *server, const struct peer_id *peer,
                                 const struct ledger *ledger);
/** Sealed bytes queued for all peers. Their payloads were released when they were sealed. */
uint64_t tcp_server_sealed_bytes(const struct tcp_server *server);

/** Sleep until a packet may be there or tcp_server_wake() was called, for up to `wait_ms` (-1: for ever). */
void tcp_server_wait(struct tcp_server *server, int wait_ms);
/** Let the present or the next tcp_server_wait() return. Any thread, and signal handlers, may call it. */
void tcp_server_wake(struct tcp_server *server);

/**
 * Any thread: if the server's own thread sleeps in tcp_server_wait(), keep it there until tcp_server_give_back(). The
 * caller may then send, which costs less than waking that thread. False: it is awake.
 */
bool tcp_server_borrow(struct tcp_server *server) MUST_USE;
void tcp_server_give_back(struct tcp_server *server);

/** Bytes are those of headers and payloads, without framing. */
struct net_counters {
    uint64_t packets_sent;
    uint64_t packets_received;
    uint64_t bytes_sent;
    uint64_t bytes_received;
    uint64_t packets_unsent;    /* dropped: the peer was not connected, or its queue was full */
    uint64_t packets_malformed; /* dropped: too many parts, or too large */
};
const struct net_counters *tcp_server_counters(const struct tcp_server *server);

#endif
