/*
 * The queue of confirmed tags that a host has not stored yet.
 *
 * A confirmation is only a hint, and may be lost in a crash. So it waits in memory for the grace time. Then a single
 * update of the register stores it and drops the superseded entries: a confirmation costs no commit of its own. Puts in
 * the meantime look the confirmation up here, and trim by it.
 */
#ifndef SERVER_REPLICA_SWEEP_H
#define SERVER_REPLICA_SWEEP_H

#include "core/base/buffer.h"
#include "core/register/tag.h"

#include <stdatomic.h>

struct sweep_item {
    uint32_t slot;
    uint32_t next;         /* hash chain; private to the queue */
    struct slice key;      /* counted */
    struct tag confirmed;  /* the newest */
    struct tag superseded; /* `confirmed` when the item was queued: entries below it are dropped at `due_ns` */
    uint64_t due_ns;
};

/** Up to SWEEP_PENDING_MAX registers, in the order in which they are due. */
struct sweep_queue {
    struct sweep_item *items; /* a ring */
    uint32_t *heads;          /* hash buckets: the newest item; `next` leads to the others */
    _Atomic uint32_t *marks;  /* for other threads: more bits of the hash of each bucket's newest item; 0: none */
    uint32_t first;           /* the oldest that is not settled */
    uint32_t looked;          /* the oldest that sweep_take() has not given out */
    uint32_t end;
};

/** False if out of memory. Call sweep_fini() either way. */
bool sweep_init(struct sweep_queue *queue);
void sweep_fini(struct sweep_queue *queue);

/** Queue a confirmed tag. The key is copied. False if the queue is full or memory runs out; nothing is queued then. */
bool sweep_add(struct sweep_queue *queue, uint32_t slot, struct slice key, struct tag confirmed, uint64_t due_ns);
/** The register's queued confirmed tag; zero: none. */
struct tag sweep_confirmed(const struct sweep_queue *queue, uint32_t slot, struct slice key);
/** Any thread: whether the register seems to be queued. Only the newest item of each hash bucket is seen. */
bool sweep_may_have(const struct sweep_queue *queue, uint32_t slot, struct slice key);

/** The next item that is due, lent until sweep_settle(); NULL: none. */
const struct sweep_item *sweep_take(struct sweep_queue *queue, uint64_t now_ns);
/** When the next item is due; UINT64_MAX: none is waiting. */
uint64_t sweep_wake_ns(const struct sweep_queue *queue);
/**
 * If `is_stored`, remove the items that were taken; an item that has received a newer confirmation is queued again for
 * `again_ns`. Otherwise the items will be taken again.
 */
void sweep_settle(struct sweep_queue *queue, bool is_stored, uint64_t again_ns);

#endif
