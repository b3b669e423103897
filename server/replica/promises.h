/*
 * The promises that a host has only in memory (docs/internals/protocol.md, "Ceilings").
 *
 * Each key belongs to one bucket, which holds one promise. The network thread adds promises, and the writer stores them
 * in their registers. A bucket is *busy* from the arrival of a write to one of its keys until the network thread's
 * snapshot shows the writer's commit. The network thread leaves the claims of a busy bucket to the writer. So no claim
 * passes a put, and the writer can read a bucket without a lock once it has entered it.
 */
#ifndef SERVER_REPLICA_PROMISES_H
#define SERVER_REPLICA_PROMISES_H

#include "server/store/store.h"

struct promise {
    uint32_t slot; /* of the configuration; 0: there is no promise */
    struct slice key;
    struct tag ballot;
};

struct promise_bucket;

struct promises {
    struct promise_bucket *buckets;
    uint32_t bucket_count;
    uint64_t open_commit; /* the number of the writer's transaction, if it has entered a bucket; else 0 */
};

/** False if out of memory. Call promises_fini() either way. */
bool promises_init(struct promises *promises, uint32_t bucket_count);
void promises_fini(struct promises *promises);

/* For the network thread, with its snapshot. */

/** The register's promise; zero: none. */
struct tag promises_find(const struct promises *promises, uint32_t slot, struct slice key);
bool promises_is_busy(struct promises *promises, const struct store_txn *txn, struct slice key);
/** Copies the key. False: the bucket is busy, or has the promise of another register, or there is no memory. */
bool promises_add(struct promises *promises, const struct store_txn *txn, const struct promise *promise);
/** A write to this key waits for the writer. If it is dropped, the next one ends the wait. */
void promises_note_queued(struct promises *promises, struct slice key);

/* For the writer, with its transaction. */

/** Call it before a write to this key. Lends the bucket's promise, which may be of another key; NULL: none. */
const struct promise *promises_enter(struct promises *promises, const struct store_txn *txn, struct slice key);
/** The transaction has stored the promise that promises_enter() gave for this key, or a tag as large. */
void promises_note_stored(struct promises *promises, struct slice key);
void promises_settle(struct promises *promises, bool is_committed);
/** When the network thread has ended: the promise of a bucket; NULL: none. */
const struct promise *promises_at(const struct promises *promises, uint32_t index);

#endif
