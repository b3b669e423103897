/*
 * The peers connected to this host: each one's link, and its "parked" reads, which wait for memory for their replies.
 * Used only by the network thread, or by the writer while it has borrowed the server.
 *
 * ZeroMQ does not report closed connections. So a peer is forgotten when sending to it fails, or when it has long been
 * silent and others need its resources. A peer that is still alive notices this and resends its requests.
 */
#ifndef SERVER_DAEMON_PEERS_H
#define SERVER_DAEMON_PEERS_H

#include "net/link/link.h"
#include "net/server/tcp_server.h"
#include "server/replica/config_snapshot.h"

struct peers;
struct peer;

/**
 * Create an empty table; NULL if out of memory. `memory_bytes` is the whole host's limit: incoming values use at most
 * half of it, and queued replies three sixteenths.
 */
struct peers *peers_create(struct tcp_server *server, uint64_t memory_bytes, uint64_t random_seed);
/** Call it after tcp_server_close(), when no job refers to a peer any more. NULL is allowed. */
void peers_destroy(struct peers *peers);

/** Find or add the peer that has just sent a packet. NULL if out of memory. */
struct peer *peers_hear(struct peers *peers, const struct peer_id *id, uint64_t now_ns);
/** The peer has asked for a tag: the first round of a write. */
void peers_note_get_tag(struct peers *peers, struct peer *peer, uint64_t now_ns);
/**
 * Group commit. Count a packet of the peer's with writes, and return how long they may wait to share a commit: a
 * quarter of the time that the peer's first round took, if many other writes were queued during that round. Then more
 * are likely to follow, and the wait is small beside the write's latency. With a few clients it is 0.
 */
uint64_t peers_note_write(struct peers *peers, struct peer *peer, uint64_t bytes, uint64_t now_ns);
/**
 * How long the network thread should let packets gather before its next turn. While many clients with small writes wait
 * in queues anyway, fewer wake-ups serve them all sooner. Otherwise 0, also for clients that are only far away.
 */
uint64_t peers_pause_ns(const struct peers *peers, uint64_t now_ns);
/** NULL if it was forgotten. */
struct peer_link *peer_link_of(const struct peer *peer);
/** Mark the peer for the next peers_send(), after posting to its link or receiving from it. */
void peers_note_due(struct peers *peers, struct peer *peer);
void peers_send(struct peers *peers, uint64_t now_ns);

/** Remember the shard of the peer's last request for a register. */
void peer_note_shard(struct peer *peer, uint32_t shard);
/** Send a HINT to each peer whose shard has another finalized configuration than `before`. */
void peers_hint(struct peers *peers, uint64_t now_ns, const struct config_snapshot *before,
                const struct config_snapshot *configs);

/** Reference counting for jobs: a held peer stays allocated, even if it is forgotten. */
void peer_hold(struct peer *peer);
void peer_release(struct peer *peer);

/* ---------------------------------------------------------------- replies with fragments */

/** Whether there is memory for another reply with a fragment to this peer. */
bool peers_have_room(const struct peers *peers, const struct peer *peer);
/** Count a payload until its last reference is dropped; takes over the reference. */
void peers_count_reply(struct peers *peers, struct slice *payload);

/** A request that waits for room, and the header that it was read from. */
struct parked_read {
    struct parked_read *next;
    unsigned turn;       /* of the link */
    struct slice header; /* counted */
    struct request request;
};
/** Park a request of the last packet. False: too many are parked, or there is no memory. */
bool peers_park(struct peers *peers, struct peer *peer, struct slice header, const struct request *request);
/** The next parked read that has room now, round robin over the peers. Answer it, then call parked_read_end(). */
struct parked_read *peers_next_parked(struct peers *peers, struct peer **peer);
void parked_read_end(struct peer *peer, struct parked_read *read);

/** Whether any reads are parked. New reads must then queue behind them. */
bool peers_have_parked(const struct peers *peers);
/** Whether a peer waits for room. The caller must then poll, since no packet signals that room is free. */
bool peers_are_waiting(const struct peers *peers);

#endif
