/*
 * The registers of one pool, as a consistent export has read them: keys and tags in memory, values in its spool.
 * instant.c fills it. The export then reads and lists it in place of the cluster, so that logs, deletions and the order
 * of the file need no code of their own.
 */
#ifndef CLIENT_BACKUP_SNAPSHOT_H
#define CLIENT_BACKUP_SNAPSHOT_H

#include "client/backup/backup.h"

enum snapshot_state {
    SNAPSHOT_UNREAD,    /* it counts as absent */
    SNAPSHOT_EARLIER,   /* the same, but the earlier export has it under `tag` */
    SNAPSHOT_UNCHANGED, /* since that export; the spool lacks its value */
    SNAPSHOT_TAGGED,    /* a STAT has shown its tag and size; the spool lacks its value */
    SNAPSHOT_READ,
};

struct snapshot_key {
    struct snapshot_key *next; /* in its bucket */
    /* Its last read. */
    struct tag tag;
    struct tag version; /* at least `tag` */
    uint64_t ttl_ms;
    uint64_t offset; /* in the spool: of the value, or of the text of the error */
    uint32_t value_bytes;
    uint32_t checksum;
    uint8_t error; /* AREG_OK, AREG_ENOTFOUND, or why it is unreadable */
    uint8_t state;
    bool is_decided;
    /* For instant.c. */
    bool is_suspect;
    bool has_value_hint;
    uint16_t key_bytes;
    uint32_t shard;
    uint32_t config_index; /* the latest configuration that is known to have the key */
    struct tag hint;       /* the largest */
    uint8_t key[];
};

/** The caller sets the first two fields, and zeroes the rest. */
struct snapshot {
    struct backup *backup;
    struct spool *spool;
    uint64_t spool_bytes;
    uint64_t stale_bytes;       /* of these: values that were replaced */
    struct snapshot_key **keys; /* in the order of core/register/key.h after snapshot_sort() */
    size_t count;
    size_t room;
    struct snapshot_key **buckets;
    size_t bucket_count; /* a power of two */
};

static inline struct slice snapshot_key_slice(const struct snapshot_key *key)
{
    return slice_borrow(key->key, key->key_bytes);
}

static inline bool snapshot_key_is_known(const struct snapshot_key *key)
{
    return key->state >= SNAPSHOT_UNCHANGED;
}

/** Drop all keys. The snapshot may be filled again. */
void snapshot_clear(struct snapshot *snapshot);
/** NULL: there is none. */
struct snapshot_key *snapshot_find(const struct snapshot *snapshot, struct slice key);
/** The same, but the key is added if necessary. NULL after a failure. */
struct snapshot_key *snapshot_take(struct snapshot *snapshot, struct slice key);
/** Keep the outcome of a GET or STAT. */
bool snapshot_store(struct snapshot *snapshot, struct snapshot_key *key, const struct access *access);
/** If more than a fifth of the spool is stale, close its gaps. This changes the order of `keys`. */
bool snapshot_compact(struct snapshot *snapshot);
void snapshot_sort(struct snapshot *snapshot);

/** Give a cleared access the outcome of a GET or STAT. False: it needs a value that only the cluster has. */
bool snapshot_answer(struct snapshot *snapshot, enum client_op_kind kind, struct slice key, struct access *access);
/** The position at which a listing begins. `after` may be empty. */
size_t snapshot_seek(const struct snapshot *snapshot, struct slice prefix, struct slice after);
/** The next key with this prefix from `*position` on, lent by the snapshot. False: there is none. */
bool snapshot_next(const struct snapshot *snapshot, struct slice prefix, size_t *position, struct listed_key *listed);

#endif
