/*
 * The store's backend: transactions over two ordered tables and a heap of numbered fragments. store_lmdb.h keeps them
 * on disk, store_memory.c in memory. Registers, entries, counts and quotas are implemented once, above this interface,
 * so the simulator runs the same code as a real host.
 */
#ifndef SERVER_STORE_BACKEND_H
#define SERVER_STORE_BACKEND_H

#include "server/store/store.h"

#include <stdatomic.h>

enum table {
    TABLE_HOST,      /* state of the store, host-wide values, configurations (store.c) */
    TABLE_REGISTERS, /* slot and sorted form of the key -> register record (register.c); timers (timers.c) */
    TABLE_FRAGMENTS, /* fragment number -> its location, private to the backend; and counts of shares (share.h) */
    TABLE_COUNT,
};

/* Keys of TABLE_HOST: a kind, followed by a name, id or slot. */
enum host_key_kind {
    HOST_KEY_STATE = 1,
    HOST_KEY_META = 2,
    HOST_KEY_SLOT = 3, /* by configuration id */
    HOST_KEY_DESCRIPTOR = 4,
    HOST_KEY_LINK = 5,
    HOST_KEY_ACCEPTOR = 6,
    HOST_KEY_TRANSFER = 7,
    HOST_KEY_INCARNATIONS = 8,
    HOST_KEY_SUMS = 9,        /* private to the backend (store_lmdb_index.h) */
    HOST_KEY_TOMBSTONES = 10, /* by slot; there is no record for a count of 0 */
    HOST_KEY_RESCUE_ORDER = 11,
    HOST_KEY_KEPT = 12,
    HOST_KEY_POSITION = 13, /* private to the backend, too */
    HOST_KEY_CEILING = 14,
};

/* LMDB's limit. */
enum { TABLE_KEY_BYTES_MAX = 511 };

/*
 * Disk space preallocated beyond the end of the index, and of the fragment file. A delete or a replacement needs new
 * space before it frees the old one, and must work even if another program has filled the disk.
 */
enum { HEADROOM_BYTES = 4 << 20 };

struct usage {
    uint64_t used_bytes;      /* of the store's files, without what can be reused */
    uint64_t index_bytes;     /* of these, the tables */
    uint64_t file_bytes;      /* of the store's files */
    uint64_t reusable_bytes;  /* free space inside the files */
    uint64_t free_page_bytes; /* of these, the part in the index */
    uint64_t disk_free_bytes; /* of the file system, for this process */
    uint64_t growth_bytes;    /* by which the files may grow, however large the disk is */
    /* What the files can take without any more of the disk. */
    uint64_t spare_page_bytes;     /* free pages of the index, and its headroom */
    uint64_t free_block_bytes;     /* of the fragment file */
    uint64_t scattered_bytes;      /* of these, the part that may be of no use for a larger fragment */
    uint64_t block_headroom_bytes; /* beyond the end of the fragment file */
};

/** Errors are those of store.h. Slices found are lent until the transaction changes their table, or ends. */
struct backend {
    void (*close)(struct store *store);
    enum areg_error (*begin)(struct store *store, enum store_mode mode, struct store_txn **txn);
    enum areg_error (*commit)(struct store_txn *txn);
    void (*abort)(struct store_txn *txn);
    enum areg_error (*get)(struct store_txn *txn, enum table table, struct slice key, struct slice *value);
    /** Insert or replace; `*room` has `value_bytes` bytes, to be filled before the next call. */
    enum areg_error (*put)(struct store_txn *txn, enum table table, struct slice key, size_t value_bytes,
                           uint8_t **room);
    enum areg_error (*del)(struct store_txn *txn, enum table table, struct slice key);
    /** The first key that is >= `from`, if it begins with the first `prefix_bytes` of `from`. */
    enum areg_error (*seek)(struct store_txn *txn, enum table table, struct slice from, size_t prefix_bytes,
                            struct slice *key, struct slice *value);
    /** A new fragment, of 1 byte or more, under a number that was never used. */
    enum areg_error (*fragment_put)(struct store_txn *txn, uint64_t number, struct slice fragment);
    /** AREG_ECORRUPT: the fragment is missing or has another size. The caller verifies the checksum. */
    enum areg_error (*fragment_get)(struct store_txn *txn, uint64_t number, uint8_t *to, size_t fragment_bytes);
    /** The same without waiting for the disk, or else AREG_EBUSY. NULL: there is no cache. */
    enum areg_error (*fragment_get_cached)(struct store_txn *txn, uint64_t number, uint8_t *to, size_t fragment_bytes);
    /** As fragment_get, but it ends `txn` before it waits for the disk. The bytes may then be another fragment's. */
    enum areg_error (*fragment_fetch)(struct store_txn *txn, uint64_t number, uint8_t *to, size_t fragment_bytes);
    /** The checksum of the fragment as the disk has it; errors as for fragment_get. */
    enum areg_error (*fragment_checksum)(struct store_txn *txn, uint64_t number, size_t fragment_bytes,
                                         uint32_t *checksum);
    /** Set `is_intact` where it can. NULL: that would be no cheaper than fragment_checksum. */
    void (*fragments_probe)(struct store_txn *txn, struct fragment_probe *probes, unsigned count);
    /** AREG_OK also if there is none. */
    enum areg_error (*fragment_del)(struct store_txn *txn, uint64_t number);
    enum areg_error (*usage)(struct store_txn *txn, struct usage *usage);
    enum areg_error (*checkpoint)(struct store *store);
    /** NULL if the index cannot be damaged. */
    enum areg_error (*index_verify)(struct store *store);
};

/* Each backend's own structs begin with these. */

struct store {
    const struct backend *backend;
    _Atomic uint64_t quota_bytes;
    _Atomic uint64_t reserve_bytes;
    _Atomic uint64_t time_ms; /* the running time */
    bool was_upgraded;
    bool has_other_fragments; /* see store_fragments_match() */
    _Atomic uint64_t checkpoint_count;
    atomic_bool is_stalled; /* the last checkpoint has failed */
    atomic_bool has_lost_files;
};

/** The store's counters, kept so that no scan is needed. One small record, written by every commit that changes it. */
struct state {
    uint32_t format;
    uint64_t fragment_next; /* fragments are numbered from 1, and a number is never used again */
    uint32_t slot_next;
    uint64_t register_count;
    uint64_t entry_count;
    uint64_t fragment_bytes;  /* of all entries: a shared fragment counts for each */
    uint64_t shared_bytes;    /* of these, the part that is not stored; since format 2 */
    uint64_t tombstone_count; /* of all slots; since format 2 */
    /* The record has these two only if the store has ever had a timer. */
    uint64_t timer_count; /* a part of `register_count` */
    uint64_t time_ms;
    uint64_t handoff_bytes; /* a shared handoff counts once; in the record only if it is not 0 */
};

/** The tombstones that a walk over the registers has found. */
struct tombstone_counts {
    unsigned slot_count;
    uint32_t slots[MEMBERSHIP_COUNT_MAX + 1]; /* 1: a walk that wraps around meets one slot twice */
    uint64_t counts[MEMBERSHIP_COUNT_MAX + 1];
};

struct store_txn {
    struct store *store;
    enum store_mode mode;
    uint64_t commit;        /* the last one that it sees; of a write transaction, its own */
    enum areg_error failed; /* the first error that left a change half-done: the transaction can only be aborted */
    uint64_t time_ms;       /* the running time */
    bool state_changed;
    bool has_host_change;         /* of a record of TABLE_HOST that is more than a count */
    bool is_lazy;                 /* its commit need not be durable yet */
    struct state state;           /* write transactions only */
    struct fragment_fetch *fetch; /* of store_defer_reads() */
};

/** From the body of its record. AREG_ECORRUPT, AREG_EVERSION. */
enum areg_error state_decode(struct slice body, struct state *state) MUST_USE;
/**
 * For the open functions: make a new store, or raise the one that is there to STORE_FORMAT, in one commit. Format 1
 * has no counts of tombstones, so these come from `found`, which may be NULL for a new store.
 */
enum areg_error store_state_settle(struct store *store, const struct tombstone_counts *found) MUST_USE;

/** Count a register that a walk has found under this key of TABLE_REGISTERS, if its newest entry is a tombstone. */
void tombstones_note(struct tombstone_counts *counts, struct slice table_key, const struct stored_register *found);
/** Replace the counts of all slots. */
enum areg_error tombstones_set(struct store_txn *txn, const struct tombstone_counts *found) MUST_USE;
enum areg_error tombstones_add(struct store_txn *txn, uint32_t slot, int64_t more_count) MUST_USE;

/** Keys of TABLE_FRAGMENTS: big-endian, so that they are only ever appended. */
enum { FRAGMENT_KEY_BYTES = 8 };
struct slice fragment_key(uint64_t number, uint8_t at[FRAGMENT_KEY_BYTES]);
uint64_t fragment_number(struct slice key);

/** In a write transaction of the memory store, flip one bit of a fragment: see store_memory_rot(). */
enum areg_error register_rot(struct store_txn *txn, uint32_t slot, struct slice key, struct tag tag,
                             struct voters handoff, uint64_t bit_index) MUST_USE;

#endif
