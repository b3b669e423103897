#include "server/replica/promises.h"

#include "codec/checksum.h"
#include "core/plant.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

struct promise_bucket {
    atomic_bool is_locked; /* held for a few instructions, and for the copy of a key */
    bool is_queued;
    bool is_stored;  /* the promise is no longer needed after `commit` */
    uint64_t commit; /* of the last transaction that has entered the bucket */
    struct promise promise;
    uint8_t *key_room; /* what the promise's key points to */
    size_t key_room_bytes;
};

bool promises_init(struct promises *promises, uint32_t bucket_count)
{
    *promises = (struct promises){.buckets = calloc(bucket_count, sizeof *promises->buckets)};
    promises->bucket_count = promises->buckets ? bucket_count : 0;
    return promises->buckets != NULL;
}

void promises_fini(struct promises *promises)
{
    for (uint32_t i = 0; i < promises->bucket_count; i++)
        free(promises->buckets[i].key_room);
    free(promises->buckets);
}

/* The slot does not count. So a write in a successor stores the promise that the predecessor has given for its key. */
static struct promise_bucket *bucket_of(const struct promises *promises, struct slice key)
{
    return &promises->buckets[(checksum_value(key) >> 32) * promises->bucket_count >> 32];
}

static struct promise_bucket *lock_bucket(struct promises *promises, struct slice key)
{
    struct promise_bucket *bucket = bucket_of(promises, key);
    while (atomic_exchange_explicit(&bucket->is_locked, true, memory_order_acquire))
        continue;
    return bucket;
}

static void unlock(struct promise_bucket *bucket)
{
    atomic_store_explicit(&bucket->is_locked, false, memory_order_release);
}

static const struct promise *unstored(const struct promise_bucket *bucket)
{
    return bucket->promise.slot != 0 && !bucket->is_stored ? &bucket->promise : NULL;
}

/* ---------------------------------------------------------------- the network thread */

static bool is_for(const struct promise *promise, uint32_t slot, struct slice key)
{
    return promise->slot == slot && slice_equal(promise->key, key);
}

/* Only this thread changes a promise, and one that has been stored still holds. */
struct tag promises_find(const struct promises *promises, uint32_t slot, struct slice key)
{
    const struct promise *promise = &bucket_of(promises, key)->promise;
    return is_for(promise, slot, key) ? promise->ballot : TAG_ZERO;
}

static bool is_busy(const struct promise_bucket *bucket, const struct store_txn *txn)
{
    return bucket->is_queued || (bucket->commit > store_commit_number(txn) && !PLANTED(PLANT_CLAIM_PASSES_A_COMMIT));
}

bool promises_is_busy(struct promises *promises, const struct store_txn *txn, struct slice key)
{
    struct promise_bucket *bucket = lock_bucket(promises, key);
    const bool result = is_busy(bucket, txn);
    unlock(bucket);
    return result;
}

static bool replace(struct promise_bucket *bucket, const struct promise *promise)
{
    if (bucket->key_room_bytes < promise->key.bytes) {
        uint8_t *room = realloc(bucket->key_room, promise->key.bytes);
        if (!room)
            return false;
        bucket->key_room = room;
        bucket->key_room_bytes = promise->key.bytes;
    }
    memcpy(bucket->key_room, promise->key.at, promise->key.bytes);
    bucket->promise = *promise;
    bucket->promise.key = slice_borrow(bucket->key_room, promise->key.bytes);
    bucket->is_stored = false;
    return true;
}

bool promises_add(struct promises *promises, const struct store_txn *txn, const struct promise *promise)
{
    struct promise_bucket *bucket = lock_bucket(promises, promise->key);
    const bool has_room =
        !is_busy(bucket, txn) &&
        (!unstored(bucket) || is_for(&bucket->promise, promise->slot, promise->key) || PLANTED(PLANT_EVICTS_PROMISE));
    const bool is_added = has_room && replace(bucket, promise);
    unlock(bucket);
    return is_added;
}

void promises_note_queued(struct promises *promises, struct slice key)
{
    struct promise_bucket *bucket = lock_bucket(promises, key);
    bucket->is_queued = true;
    unlock(bucket);
}

/* ---------------------------------------------------------------- the writer */

const struct promise *promises_enter(struct promises *promises, const struct store_txn *txn, struct slice key)
{
    struct promise_bucket *bucket = lock_bucket(promises, key);
    bucket->is_queued = false;
    bucket->commit = promises->open_commit = store_commit_number(txn);
    unlock(bucket);
    return unstored(bucket);
}

void promises_note_stored(struct promises *promises, struct slice key)
{
    bucket_of(promises, key)->is_stored = true;
}

/* After an abort, the buckets stay busy until the next commit, which has the same number. */
void promises_settle(struct promises *promises, bool is_committed)
{
    const bool is_taken_back = promises->open_commit > 0 && !is_committed;
    for (uint32_t i = 0; is_taken_back && i < promises->bucket_count; i++)
        if (promises->buckets[i].commit == promises->open_commit)
            promises->buckets[i].is_stored = false;
    promises->open_commit = 0;
}

const struct promise *promises_at(const struct promises *promises, uint32_t index)
{
    return unstored(&promises->buckets[index]);
}
