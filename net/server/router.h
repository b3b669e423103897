/*
 * A host's socket: receives packets from any number of peers, and sends the replies. It is a ZeroMQ ROUTER, or a gate
 * (net/server/gate.h) if the host has a key.
 *
 * All functions except router_wake() belong to one thread. Only router_wait() blocks.
 */
#ifndef NET_SERVER_ROUTER_H
#define NET_SERVER_ROUTER_H

#include "net/server/frames.h"
#include "net/server/gate.h"
#include "net/server/listener.h"

struct router;

/** The id of a packet's sender: opaque, and valid as long as the connection lives. */
enum { PEER_ID_BYTES_MAX = 255 };
struct peer_id {
    uint8_t bytes;
    uint8_t at[PEER_ID_BYTES_MAX];
};

bool peer_id_equal(const struct peer_id *a, const struct peer_id *b);

/**
 * Bind to `address`, "tcp://HOST:PORT"; the port may be "*" for one that is free.
 * Returns AREG_EINVAL (no such address here), AREG_EBUSY (in use), AREG_EIO, AREG_ENOMEM; `why` is a sentence.
 */
enum areg_error router_create(struct router **router, const char *address, char why[NET_WHY_BYTES]) MUST_USE;
/** The same for a host with a key: the socket is a gate, and cipher_load() must have succeeded. */
enum areg_error router_create_gate(struct router **router, const char *address, const struct gate_options *options,
                                   char why[NET_WHY_BYTES]) MUST_USE;
/** NULL after router_create(). */
struct gate *router_gate(const struct router *router);
/** Sends queued packets for up to `linger_ms` (at least 200 ms), then closes. NULL is allowed. */
void router_destroy(struct router *router, uint32_t linger_ms);

/** The address that it is bound to, with the number of its port; lent for the life of the router. */
const char *router_address(const struct router *router);

/** The next packet; the caller owns it (packet_fini). False: there is none at present. Malformed ones are dropped. */
bool router_receive(struct router *router, struct peer_id *from, struct packet *packet);
/**
 * Send a packet, which is taken in any case. False: dropped, because the peer is gone, or too slow
 * (PEER_QUEUE_BYTES_MAX in its ledger). Peers ask again, so a reply that is dropped is a message that is lost.
 */
bool router_send(struct router *router, const struct peer_id *to, struct packet *packet, struct ledger *ledger);

/** Sleep until a packet may be there or router_wake() was called, for up to `wait_ms` (-1: for ever). */
void router_wait(struct router *router, int wait_ms);
/** Let the present or the next router_wait() return. Any thread, and signal handlers, may call it. */
void router_wake(struct router *router);

const struct net_counters *router_counters(const struct router *router);

#endif
