/*
 * The peers connected to this host: each one's link, and its "parked" reads, which wait for memory or for a reader.
 * Used only by the network thread, or by another thread while that has borrowed the server.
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

/**
 * What a parked read waits for: room for its reply, or a reader that warms the index or fetches a fragment. Listings
 * count as large. In each queue, peers take turns. Except for the index, only those with room for a reply get
 * one.
 */
enum park_queue { PARK_MEMORY, PARK_INDEX_READER, PARK_SMALL_READER, PARK_LARGE_READER, PARK_QUEUE_COUNT };

/** A request that is answered later, and the header that it was read from. */
struct parked_read {
    struct parked_read *next;
    struct peer *from;   /* held */
    unsigned turn;       /* of the link */
    struct slice header; /* counted */
    struct request request;
    uint64_t arrived_ns;
    enum park_queue queue; /* the last one, */
    uint64_t queued_ns;    /* and when it entered that */
    struct fragment_fetch fetch;
    bool has_faulted; /* a reader has waited for the index */
};
/** For a request of the last packet. NULL if out of memory. */
struct parked_read *parked_read_create(struct peer *from, struct slice header, const struct request *request,
                                       uint64_t now_ns);
/** After the reply was posted, or without one. */
void parked_read_destroy(struct parked_read *read);
/** Takes the read. If the queue is full, it is dropped, and the client retries. */
void peers_park(struct peers *peers, enum park_queue queue, struct parked_read *read);
/** Take the next read of a queue; NULL: none has room. */
struct parked_read *peers_next_parked(struct peers *peers, enum park_queue queue);
/**
 * A reader gets the read, or has returned it. In between, a large fragment counts like a queued reply, but only for
 * further large fetches. Together these take at most half of the memory for replies, so small gets always go on.
 */
void peers_begin_fetch(struct peers *peers, const struct parked_read *read);
void peers_end_fetch(struct peers *peers, const struct parked_read *read);

/** Whether any reads wait for memory. New reads must then queue behind them. */
bool peers_have_parked(const struct peers *peers);
/** Whether a peer waits for room. The caller must then poll, since no packet signals that room is free. */
bool peers_are_waiting(const struct peers *peers);

#endif
