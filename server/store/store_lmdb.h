/*
 * Internals of the store on disk (docs/internals/store.md), shared only by its own files:
 *
 * - store_lmdb.c has the transactions. A commit goes to the log (wal.h) and into the active memtable.
 * - store_lmdb_view.c reads the memtables and the index, which is LMDB, as one.
 * - store_lmdb_checkpoint.c decides when a memtable goes into the index, and store_lmdb_apply.c writes it there.
 * - store_lmdb_fragments.c keeps the large fragments (fragment_file.h), store_lmdb_usage.c counts the space.
 * - store_lmdb_open.c checks, creates, upgrades and replays.
 *
 * Locks are taken in this order: checkpoint_lock, writer_lock, readers_lock.
 */
#ifndef SERVER_STORE_STORE_LMDB_H
#define SERVER_STORE_STORE_LMDB_H

#include "server/store/fragment_file.h"
#include "server/store/store_lmdb_ballast.h"
#include "server/store/store_lmdb_directory.h"
#include "server/store/wal.h"

#include <lmdb.h>
#include <pthread.h>

/** The changes of one generation of the log. */
struct generation {
    struct memtable *memtable;
    _Atomic uint64_t grown_count; /* of its changes that add a record, or make one larger */
    _Atomic uint64_t grown_bytes; /* by which these do so */
    struct generation *next;      /* in the list of applied ones */
};

/* Newest first. The active memtable takes commits; the frozen one, if there is any, is on its way into the index. */
enum layer { LAYER_ACTIVE, LAYER_FROZEN, LAYER_COUNT };

/** Where a scan stands in each layer, so that its next step needs no search. */
struct scan {
    enum table table;
    struct slice last_key; /* empty: the next seek must search */
    const struct memtable_node *nodes[LAYER_COUNT];
    MDB_cursor *cursor;     /* of `table`; NULL: none yet */
    struct slice index_key; /* at the cursor; empty: the end */
    struct slice index_value;
};

struct lmdb_txn {
    struct store_txn base;
    MDB_txn *handle; /* reads the index, also in a write transaction */
    struct generation *layers[LAYER_COUNT];
    struct scan scan;
    uint64_t file_bytes_max; /* RLIMIT_FSIZE; 0: not read yet */
    uint64_t disk_bytes;     /* read at the same time: the free space of the file system, plus the fragment file */
    struct lmdb_txn *next;
    struct lmdb_txn **link; /* in `open_readers`: the pointer to this reader */
};

/** The rest of the write transaction. */
struct lmdb_writes {
    int64_t growth_bytes; /* its share of `pending_bytes` */
    uint64_t grown_count; /* as in struct generation */
    uint64_t grown_bytes;
    bool has_fragments; /* it has changed TABLE_FRAGMENTS */
    /* A register is read several times before it is replaced, so the last one is kept. */
    struct slice found; /* empty: there is no such record */
    size_t found_key_bytes;
    uint8_t found_key[TABLE_KEY_BYTES_MAX];
};

struct lmdb_store {
    struct store base;
    MDB_env *env;
    MDB_dbi tables[TABLE_COUNT];
    struct directory directory;
    struct data_files files;
    struct disk_traits traits;
    uint32_t page_bytes; /* of the index: those of the system that has made it */
    bool sync;
    uint64_t memory_bytes; /* as in struct store_options */
    struct guard guard;

    pthread_mutex_t checkpoint_lock; /* held by whoever writes the index; it guards what follows */
    struct index_sums sums;          /* of the index's last commit */
    /* The last commit that replaced a corrupt record, whose seal the sums may still contain; 0: they are right. */
    uint64_t void_commit;
    const struct memtable_node *unapplied; /* where the checkpoint goes on; NULL: at the start */
    unsigned batch_count;                  /* changes for one commit of the index */
    struct generation *applied;            /* to be freed after their last reader */

    pthread_mutex_t writer_lock; /* held by the open write transaction; it guards what follows */
    struct lmdb_txn writer;
    struct lmdb_writes writes;
    struct fragment_file fragments;
    struct wal wal;
    bool has_log;         /* false until it is replayed or made: commits then go only to the memtable */
    uint64_t limit_bytes; /* of the active memtable */
    uint64_t free_bytes;  /* of the store, at the last commit */
    uint64_t last_commit_ns;
    bool is_checkpoint_due;
    bool has_thread;
    bool is_closing;
    pthread_t thread;
    pthread_cond_t wake;     /* for that thread */
    pthread_cond_t progress; /* of a checkpoint */

    pthread_mutex_t readers_lock; /* the next two change under this lock and writer_lock */
    struct generation *layers[LAYER_COUNT];
    uint64_t commit; /* counts from the opening of the store */
    struct lmdb_txn *open_readers;
    struct lmdb_txn *idle_readers; /* reset, to be renewed */

    /* For any thread. */
    _Atomic enum areg_error failed;   /* of the log or the index, for good: nothing is written any more */
    _Atomic uint64_t applied_count;   /* of the keys of the frozen memtable */
    _Atomic int64_t pending_bytes;    /* by which the memtables will change `pages_bytes`; an estimate */
    _Atomic uint64_t pages_bytes;     /* of the index's pages in use */
    _Atomic uint64_t pages_end_bytes; /* of all its pages */
    _Atomic uint64_t allocated_bytes; /* of its file, with the headroom */
    uint64_t map_bytes;
    _Atomic uint64_t roomy_disk_bytes; /* `disk_bytes` of a disk that is far from full, valid until `roomy_until_ns` */
    _Atomic uint64_t roomy_until_ns;
};

static inline struct lmdb_store *lmdb_store_of(struct store_txn *txn)
{
    return (struct lmdb_store *)txn->store;
}

static inline struct lmdb_txn *lmdb_txn_of(struct store_txn *txn)
{
    return (struct lmdb_txn *)txn;
}

static inline MDB_val value_of(struct slice slice)
{
    /* LMDB's struct has no const, but its functions leave keys and values alone. */
    union {
        const void *from;
        void *to;
    } pointer = {.from = slice.at};
    return (MDB_val){.mv_size = slice.bytes, .mv_data = pointer.to};
}

static inline struct slice slice_of_value(MDB_val value)
{
    return slice_borrow(value.mv_data, value.mv_size);
}

/* store_lmdb.c */

extern const struct backend LMDB_BACKEND;
/** Add a change to the write transaction. Only the size of its value is used; `*room` is for the bytes. */
enum areg_error lmdb_change(struct store_txn *txn, const struct change *change, uint8_t **room) MUST_USE;
/** The oldest commit that an open reader sees. */
uint64_t lmdb_commit_seen(struct lmdb_store *store);

/* store_lmdb_view.c: see struct backend */

enum areg_error lmdb_get(struct store_txn *txn, enum table table, struct slice key, struct slice *value) MUST_USE;
enum areg_error lmdb_seek(struct store_txn *txn, enum table table, struct slice from, size_t prefix_bytes,
                          struct slice *key, struct slice *value) MUST_USE;
/** After guard_enter() and calls of LMDB: leave the guard, and report damage. */
enum areg_error lmdb_guarded_error(struct lmdb_store *store, int code) MUST_USE;

/* store_lmdb_fragments.c: see struct backend */

enum areg_error lmdb_fragment_put(struct store_txn *txn, uint64_t number, struct slice fragment) MUST_USE;
enum areg_error lmdb_fragment_get(struct store_txn *txn, uint64_t number, uint8_t *to, size_t fragment_bytes) MUST_USE;
enum areg_error lmdb_fragment_get_cached(struct store_txn *txn, uint64_t number, uint8_t *to,
                                         size_t fragment_bytes) MUST_USE;
enum areg_error lmdb_fragment_fetch(struct store_txn *txn, uint64_t number, uint8_t *to,
                                    size_t fragment_bytes) MUST_USE;
enum areg_error lmdb_fragment_checksum(struct store_txn *txn, uint64_t number, size_t fragment_bytes,
                                       uint32_t *checksum) MUST_USE;
void lmdb_fragments_probe(struct store_txn *txn, struct fragment_probe *probes, unsigned count);
enum areg_error lmdb_fragment_del(struct store_txn *txn, uint64_t number) MUST_USE;
/** Tell the fragment file which blocks are in use. `*last_place` is the fragment with the last block; 0: none. */
enum areg_error lmdb_fragments_claim(struct store_txn *txn, uint64_t *last_place) MUST_USE;

/* store_lmdb_usage.c */

enum areg_error lmdb_usage(struct store_txn *txn, struct usage *usage) MUST_USE;
/** About the space that a record takes in the index. */
int64_t lmdb_record_bytes(const struct lmdb_store *store, struct slice key, struct slice record);
/** With checkpoint_lock, after the index has changed: count its pages. */
enum areg_error lmdb_pages_count(struct lmdb_store *store) MUST_USE;
/** With checkpoint_lock or writer_lock: the most by which a checkpoint of this layer can make the index grow. */
uint64_t lmdb_growth_bytes_max(const struct lmdb_store *store, enum layer layer);
/** With checkpoint_lock: allocate that space for both layers, and the headroom; and give back any more. */
void lmdb_keep_headroom(struct lmdb_store *store);

/* store_lmdb_apply.c */

/**
 * With checkpoint_lock: write the next part of a memtable into the index. With the last part, the index also says that
 * the log is replayed from `generation` + 1 on, and `unapplied` is NULL again. After an error, nothing has changed.
 */
enum areg_error lmdb_apply(struct lmdb_store *store, const struct memtable *memtable, uint64_t generation) MUST_USE;
enum areg_error lmdb_index_verify(struct store *store) MUST_USE;

/* store_lmdb_checkpoint.c */

/** Freeze the active memtable, if there is one, and begin a new one. For the opening of the store. AREG_ENOMEM. */
enum areg_error checkpoint_freeze(struct lmdb_store *store) MUST_USE;
/** With writer_lock, before a transaction: wait until the checkpoints have caught up. Errors of store_commit(). */
enum areg_error checkpoint_make_room(struct lmdb_store *store) MUST_USE;
/** Before the commit of the write transaction: ask for a checkpoint if one is due. */
enum areg_error checkpoint_note_commit(struct store_txn *txn) MUST_USE;
enum areg_error lmdb_checkpoint(struct store *store) MUST_USE;
/** End the thread, make a last checkpoint, and free the memtables. */
void checkpoint_close(struct lmdb_store *store);

/* store_lmdb_open.c */

void lmdb_close(struct store *store);

#endif
