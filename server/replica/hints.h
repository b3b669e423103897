/*
 * Hints: what a host has committed lately, for its watchers (docs/internals/watch.md).
 *
 * The writer thread gathers the hints of its transaction in a feed, and publishes them after the commit. One other
 * thread at a time takes them from there, and keeps the latest in a ring.
 */
#ifndef SERVER_REPLICA_HINTS_H
#define SERVER_REPLICA_HINTS_H

#include "core/message.h"

#include <stdatomic.h>

enum hint_kind {
    HINT_VALUE,
    HINT_TOMBSTONE,
    HINT_SUCCESSOR, /* the configuration has a pending one */
    HINT_CONFIG,    /* the host begins to serve it, or it is finalized */
};

struct hint {
    struct tag tag; /* as applications see it */
    struct tag version;
    uint32_t shard;
    uint32_t slot;       /* of the configuration; 0: the host is not a member */
    uint32_t key_offset; /* private to the ring */
    uint16_t key_bytes;
    uint8_t kind;
    bool is_intent;
};

/* ---------------------------------------------------------------- the feed */

struct hint_batch;

/** All zero is an empty feed. */
struct hint_feed {
    struct hint_batch *open; /* these two are the writer's */
    bool has_dropped;
    _Atomic(struct hint_batch *) published; /* the newest first */
    atomic_bool has_lost;                   /* a committed hint, for lack of memory */
    /* Transactions with hints are numbered from 1. Readers see a commit a moment before its hints are published. */
    atomic_uint_least64_t begun_number;
    atomic_uint_least64_t unpublished_number; /* of the last one that has ended without a batch */
    uint64_t taken_number;                    /* hint_feed_take() has passed on the hints up to this one */
};

void hint_feed_fini(struct hint_feed *feed);
void hint_feed_add_entry(struct hint_feed *feed, uint32_t shard, uint32_t slot, struct slice key,
                         const struct entry *entry);
void hint_feed_add_change(struct hint_feed *feed, uint32_t shard, uint32_t slot, enum hint_kind kind);
/** Publish the hints of a transaction if it was committed, else discard them. */
void hint_feed_settle(struct hint_feed *feed, bool is_committed);

/** Any thread. */
bool hint_feed_has_news(const struct hint_feed *feed);
typedef void hint_fn(const struct hint *hint, struct slice key, void *arg);
/** Pass on the published hints, the oldest first; `each` may be NULL. False: some were lost. */
bool hint_feed_take(struct hint_feed *feed, hint_fn *each, void *arg);

/* ---------------------------------------------------------------- the ring */

/** Hints are numbered from 0. The ring has those from `first` to before `end`. */
struct hint_ring {
    struct hint *hints; /* NULL: there is no ring yet */
    uint8_t *keys;
    uint32_t hint_room;
    uint32_t key_room_bytes;
    uint32_t key_end; /* wraps around, like each `key_offset` */
    uint64_t first;
    uint64_t end;
};

/** `hint_room` is a power of two. False if out of memory. */
bool hint_ring_init(struct hint_ring *ring, uint32_t hint_room) MUST_USE;
void hint_ring_fini(struct hint_ring *ring);
/** The oldest hints make room. */
void hint_ring_add(struct hint_ring *ring, const struct hint *hint, struct slice key);
/** The hint and its key are lent until the next hint_ring_add(). */
const struct hint *hint_ring_at(const struct hint_ring *ring, uint64_t number, struct slice *key);

/** Whether a hint shows this entry as a tombstone. An intent shows the state before its transaction. */
bool hint_shows_absence(const struct entry *entry);

#endif
