/*
 * What a host keeps on disk: per configuration its descriptor, its `next`, its acceptor and its registers.
 *
 * Everything happens inside transactions: any number of concurrent readers, each on the snapshot that was committed
 * when it began, and one writer. A commit that returns AREG_OK is durable. Transactions are short: none stays open
 * while anybody waits for the network.
 *
 * Configurations are known by slots: small numbers that the store gives out, so that register records need not repeat
 * 16-byte ids. All register functions take a slot.
 */
#ifndef SERVER_STORE_STORE_H
#define SERVER_STORE_STORE_H

#include "core/base/error.h"
#include "core/cluster/config.h"
#include "core/message.h"
#include "core/register/key.h"
#include "core/register/tag.h"

struct store;
struct store_txn;

/* A directory of an earlier format is raised to this one when it is opened. Earlier releases then refuse it. */
enum { STORE_FORMAT = 2 };
/* The same records, in a store that has had a transactional configuration. */
enum { STORE_FORMAT_TRANSACTIONAL = 3 };
/* From the first lock on a value with a TTL, whose record has two due times. Release 0.2.0 would call it corrupt. */
enum { STORE_FORMAT_LOCKED_DUE = 4 };
/* From the first ceiling. Release 0.2.0 would ignore it, and so break promises. */
enum { STORE_FORMAT_CEILING = 4 };
/* From the first configuration with handoffs, whose descriptor and records release 0.2.0 would call corrupt. */
enum { STORE_FORMAT_HANDOFFS = 4, STORE_FORMAT_MAX = STORE_FORMAT_HANDOFFS };

/* ---------------------------------------------------------------- open, close */

struct store_options {
    const char *path;       /* an existing directory; locked against a second process while the store is open */
    uint64_t quota_bytes;   /* limit for store_stats.used_bytes; 0: no limit */
    uint64_t reserve_bytes; /* keep this much of the file system free, and at least 4 MiB */
    uint64_t memory_bytes;  /* limits.memory, of which each memtable takes an eighth at most; 0: no limit */
    bool drops_log;         /* begin a new log without a replay, unless a checkpoint was interrupted */
    bool sync;              /* false: commits are not durable, for experiments */
};

enum { STORE_WHY_BYTES = 256 };
/** In `why`, if the log is damaged and the index is of use without it. */
#define STORE_LOG_DAMAGE "the log is damaged: "

/**
 * Open the LMDB store of a directory, or make one there.
 * Returns AREG_EBUSY (another process has it), AREG_EVERSION (a format that this program does not read), AREG_EIO,
 * AREG_ENOMEM, or AREG_ECORRUPT: the index or the log, which are checked whole, are damaged, and no file was changed.
 * `why` is a sentence with the path.
 */
enum areg_error store_lmdb_open(struct store **store, const struct store_options *options,
                                char why[STORE_WHY_BYTES]) MUST_USE;
/**
 * Start the store's thread, which makes the checkpoints and returns free space. Without it, the writer makes the
 * checkpoints. No transaction may be open. AREG_ENOMEM.
 */
enum areg_error store_lmdb_start(struct store *store) MUST_USE;
/** Open a store in memory, for tests and the simulator. Of the options, `quota_bytes` and `sync` matter. */
enum areg_error store_memory_open(struct store **store, const struct store_options *options) MUST_USE;
/** This makes a last checkpoint. No transaction may be open. */
void store_close(struct store *store);
/** Outside a write transaction: put all commits so far into the index. Errors as for store_commit(). */
enum areg_error store_checkpoint(struct store *store) MUST_USE;
/** Change the limits of an open store (thread-safe). */
void store_set_quota(struct store *store, uint64_t quota_bytes, uint64_t reserve_bytes);
/** Whether the directory had an earlier format when the store was opened. */
bool store_was_upgraded(const struct store *store);
/** False if the file of fragments seemed missing, cut off or replaced when the store was opened. Thread-safe. */
bool store_fragments_match(const struct store *store);
/**
 * Whether files of the open store were deleted or replaced. The store still works, but their data ends when it is
 * closed. The store's thread looks once a second, so this call never waits for the disk. Thread-safe.
 */
bool store_has_lost_files(const struct store *store);

/* ---------------------------------------------------------------- damage of the index */

typedef void store_stop_fn(const char *why);
/**
 * For the whole process: what to do when the index of an open store turns out to be damaged. The store writes a marker,
 * so that store_lmdb_open() returns AREG_ECORRUPT from then on, and calls `stop`: on any thread, perhaps on several,
 * perhaps from a signal handler. `stop` must be async-signal-safe, and must not return.
 *
 * This installs handlers for SIGSEGV and SIGBUS, which no thread that uses a store may block. Other faults go to the
 * handlers that were there before. Without this call, errors are AREG_ECORRUPT, and signals end the process.
 */
void store_on_damage(store_stop_fn *stop);
/**
 * Make a checkpoint, and check the whole index, as store_lmdb_open() does. Any thread may call this, outside a
 * transaction, while others read and write. Damage is reported as store_on_damage() says. AREG_ECORRUPT; AREG_ENOMEM,
 * AREG_EBUSY, AREG_EIO: not checked.
 */
enum areg_error store_index_verify(struct store *store) MUST_USE;

/* ---------------------------------------------------------------- transactions */

enum store_mode { STORE_READ, STORE_WRITE };

/** Any thread may begin a transaction; it then belongs to that thread. A second writer waits. */
enum areg_error store_begin(struct store *store, enum store_mode mode, struct store_txn **txn) MUST_USE;
/**
 * End a write transaction by making it durable, all of it or nothing. Whatever is returned, the transaction is over.
 * Returns AREG_EFULL: no room on the disk, nothing changed, and the store goes on. AREG_EIO: the disk failed; the
 * process must answer nothing from now on and stop.
 */
enum areg_error store_commit(struct store_txn *txn) MUST_USE;
/**
 * Like store_commit(), for changes that nobody relies on, such as dropping superseded entries. They may wait in memory,
 * and then share the write of the next store_commit(); a crash before that takes them back. A transaction that changes
 * large fragments, host-wide values or configurations is durable at once.
 */
enum areg_error store_commit_lazily(struct store_txn *txn) MUST_USE;
/** End a transaction without effect; NULL is allowed. */
void store_abort(struct store_txn *txn);
/** The last commit that a reader sees, or the one that a writer will make. It counts only while the store is open. */
uint64_t store_commit_number(const struct store_txn *txn);

/**
 * Whether `more_bytes` more would stay within quota and reserve; cheap enough for every put. The caller must check
 * this: the writing functions ignore the quota, so that deletes always work.
 */
bool store_has_room(struct store_txn *txn, uint64_t more_bytes);
/** The same without quota and reserve. A part of the headroom still stays free for deletes and replacements. */
bool store_has_disk_room(struct store_txn *txn, uint64_t more_bytes);
/** The same without the quota, and with half of the reserve. */
bool store_has_room_to_compact(struct store_txn *txn, uint64_t more_bytes);
/** Whether the handoffs take more than a sixteenth of what store_has_room() still allows. For a write transaction. */
bool store_is_crowded(struct store_txn *txn);

/*
 * All functions below return AREG_ENOTFOUND when the thing is not there, AREG_EFULL when the transaction has outgrown
 * the room (then it can only be aborted), AREG_ECORRUPT when a record does not decode, AREG_EIO, AREG_ENOMEM.
 */

/* ---------------------------------------------------------------- host-wide values */

/** Values by short names ("incarnation", "genesis"), up to CLUSTER_ENCODED_BYTES_MAX. The slice is lent until the
 * transaction's next change or end; the one that is put must not be lent by this transaction. */
enum areg_error store_meta_get(struct store_txn *txn, const char *name, struct slice *value) MUST_USE;
enum areg_error store_meta_put(struct store_txn *txn, const char *name, struct slice value) MUST_USE;
/** AREG_OK also if there is none. */
enum areg_error store_meta_delete(struct store_txn *txn, const char *name) MUST_USE;
enum { META_NAME_BYTES_MAX = 64 };
/** Replace `name` ("": none yet) by the next name with this prefix, in the order of their bytes. */
enum areg_error store_meta_next(struct store_txn *txn, const char *prefix, char name[META_NAME_BYTES_MAX]) MUST_USE;

/* ---------------------------------------------------------------- configurations */

/** Find the slot of a configuration. Slots count from 1. */
enum areg_error store_config_find(struct store_txn *txn, struct config_id id, uint32_t *slot) MUST_USE;
/** Record a descriptor (a canonical encoding with this id); one that is there already keeps its slot and state. */
enum areg_error store_config_put(struct store_txn *txn, struct config_id id, struct slice descriptor,
                                 uint32_t *slot) MUST_USE;
/** With this commit, releases that do not know this configuration's kind or code refuse the directory. */
void store_raise_format_for(struct store_txn *txn, const struct config *config);
/** Visit slots in ascending order: the first one that is >= `*slot`. The descriptor is lent like a meta value. */
enum areg_error store_config_next(struct store_txn *txn, uint32_t *slot, struct slice *descriptor) MUST_USE;

/** The configuration's `next`; LINK_NONE if there is none. The descriptor is lent like a meta value. */
enum areg_error store_link_get(struct store_txn *txn, uint32_t slot, struct link *link) MUST_USE;
enum areg_error store_link_put(struct store_txn *txn, uint32_t slot, const struct link *link) MUST_USE;
enum areg_error store_link_delete(struct store_txn *txn, uint32_t slot) MUST_USE;

/** Marks a retired configuration whose registers stay. It holds the pending successor from before; empty: none. */
enum areg_error store_kept_get(struct store_txn *txn, uint32_t slot, struct slice *successor) MUST_USE;
enum areg_error store_kept_put(struct store_txn *txn, uint32_t slot, struct slice successor) MUST_USE;
enum areg_error store_kept_delete(struct store_txn *txn, uint32_t slot) MUST_USE;

/** The limit of the promises that need no flush (docs/internals/protocol.md, "Ceilings"). */
enum areg_error store_ceiling_get(struct store_txn *txn, uint32_t slot, uint64_t *ceiling_z) MUST_USE;
enum areg_error store_ceiling_put(struct store_txn *txn, uint32_t slot, uint64_t ceiling_z) MUST_USE;

/** Paxos acceptor of one configuration; all zero before the first promise. */
struct acceptor {
    struct ballot promised;
    struct ballot accepted;
    struct slice descriptor; /* accepted one; lent like a meta value. Empty beside a ballot: the empty vote */
};
enum areg_error store_acceptor_get(struct store_txn *txn, uint32_t slot, struct acceptor *acceptor) MUST_USE;
enum areg_error store_acceptor_put(struct store_txn *txn, uint32_t slot, const struct acceptor *acceptor) MUST_USE;

/** The job and progress of this host's worker for a transfer into one configuration. */
struct stored_transfer {
    struct transfer_progress progress;
    uint32_t parts_at_work; /* the parts that `after` refers to; other assigned parts follow later */
    struct slice after;     /* of these, registers up to this key have been moved; empty: none yet; lent */
    struct slice source;    /* the configuration before, canonical encoding; lent */
};
/** AREG_OK with all zero if there is none. */
enum areg_error store_transfer_get(struct store_txn *txn, uint32_t slot, struct stored_transfer *transfer) MUST_USE;
enum areg_error store_transfer_put(struct store_txn *txn, uint32_t slot,
                                   const struct stored_transfer *transfer) MUST_USE;
/** The first slot >= `*slot` that has one. */
enum areg_error store_transfer_next(struct store_txn *txn, uint32_t *slot, struct stored_transfer *transfer) MUST_USE;

/** The order (core/cluster/rescue.h) of a transfer that is a rescue; empty: none. It is lent like a meta value. */
enum areg_error store_rescue_order_get(struct store_txn *txn, uint32_t slot, struct slice *order) MUST_USE;
enum areg_error store_rescue_order_put(struct store_txn *txn, uint32_t slot, struct slice order) MUST_USE;

/** The incarnation of each member that has registered, by its position; zeroes for the others. */
enum areg_error store_incarnations_get(struct store_txn *txn, uint32_t slot,
                                       uint64_t incarnations[MEMBER_COUNT_MAX]) MUST_USE;
enum areg_error store_incarnations_put(struct store_txn *txn, uint32_t slot,
                                       const uint64_t incarnations[MEMBER_COUNT_MAX]) MUST_USE;

/** Delete a configuration whose registers have been deleted, with all that is kept of it; its slot is never given out
 * again. AREG_OK also if there is none. */
enum areg_error store_config_delete(struct store_txn *txn, struct config_id id, uint32_t slot) MUST_USE;

/* ---------------------------------------------------------------- registers */

/** One entry of a register, and where its fragment is. */
struct stored_entry {
    struct entry entry;
    uint32_t fragment_bytes; /* not stored yet: payload.bytes */
    struct voters handoffs;  /* the other positions that it covers. Those without a row in its register are hollow */
    uint64_t place;          /* private to the store; 0 for an entry that is not stored yet */
    uint64_t shared_place;   /* not stored yet: store_share_of() an entry with the same fragment; 0: store a copy */
    struct slice payload;    /* not stored yet: the fragment, borrowed; else private to the store */
    uint64_t due_ms;         /* the running time at which its TTL ends; 0: it has none. The store sets it */
    uint64_t locked_due_ms;  /* of an intent: the same for the value that it locks; 0: none, or unknown */
};

struct stored_register {
    struct tag trimmed;
    struct tag confirmed;
    struct tag promised;  /* the last claim that was granted; zero: none */
    uint32_t entry_count; /* ascending by tag */
    uint32_t handoff_count;
    struct stored_entry entries[ENTRY_COUNT_MAX];
    /*
     * One row for each handoff that has its bytes, in any order. A row has only its entry's tag, its own checksum,
     * size and place, and its position in `handoffs`. It is removed with its entry, or with its position there.
     */
    struct stored_entry handoffs[HANDOFF_COUNT_MAX];
};

/** A register's fragments are those of its entries, and then its handoffs. */
static inline uint32_t store_fragment_count(const struct stored_register *of)
{
    return of->entry_count + of->handoff_count;
}

static inline const struct stored_entry *store_fragment_at(const struct stored_register *of, uint32_t index)
{
    return index < of->entry_count ? &of->entries[index] : &of->handoffs[index - of->entry_count];
}

/** The row of a handoff, whose position is the only member of `position`; NULL: it is hollow, or not there. */
const struct stored_entry *store_handoff_find(const struct stored_register *in, struct tag tag, struct voters position);

/** The register without fragments. AREG_ENOTFOUND: `*found` is made empty. Only entries below entry_count are written.
 * Their lineages are lent like a meta value. */
enum areg_error store_register_get(struct store_txn *txn, uint32_t slot, struct slice key,
                                   struct stored_register *found) MUST_USE;

/**
 * For `shared_place`, in the transaction that gave this entry, and while the entry is stored. The fragment then stays
 * until no entry of any register names it. 0: the fragment is inside its record, or is marked as damaged.
 */
uint64_t store_share_of(const struct stored_entry *entry);

/** Ascending. Only STORE_ROOM_FREE is within quota and reserve (docs/internals/store.md, "Free space"). */
enum store_room {
    STORE_ROOM_NONE,
    STORE_ROOM_TO_FINISH,  /* the register would grow a little: no write may begin, but one that has begun may end */
    STORE_ROOM_TO_REPLACE, /* the register has a fragment that is at least as large */
    STORE_ROOM_FREE,
};
/** The room for a new fragment of a register that store_register_get() gave. */
enum store_room store_room_for(struct store_txn *txn, const struct stored_register *held, uint64_t fragment_bytes);

/**
 * Replace the register. Entries from store_register_get() in this transaction keep their fragments, lineages and
 * due times. Entries with place 0 are stored with their payload, and the fragments of removed entries are deleted.
 */
enum areg_error store_register_put(struct store_txn *txn, uint32_t slot, struct slice key,
                                   const struct stored_register *now) MUST_USE;
/**
 * Delete a register and its fragments; AREG_OK also if there is none. To delete all of a slot, scan it in transactions
 * of bounded size and delete what is found.
 *
 * A corrupt record is deleted, too, which may read all other records. Its fragments stay, and count in store_stats,
 * until the store's last corrupt record is deleted.
 */
enum areg_error store_register_delete(struct store_txn *txn, uint32_t slot, struct slice key) MUST_USE;
/** In a slot in which a scan finds no register: delete the records that scans skip. */
enum areg_error store_register_delete_hidden(struct store_txn *txn, uint32_t slot) MUST_USE;
/**
 * The fragment of an entry that this transaction has given since its last change, as a counted copy that outlives it
 * (one reference, for the caller to drop; empty for a fragment of no bytes). AREG_ECORRUPT: its checksum does not
 * match. AREG_EBUSY: see store_defer_reads().
 */
enum areg_error store_fragment_get(struct store_txn *txn, const struct stored_entry *entry,
                                   struct slice *fragment) MUST_USE;

enum { FETCH_COUNT_MAX = 3 };

/** A read of one fragment that another thread makes (docs/internals/store.md, "Readers"). All zero at first. */
struct fragment_fetch {
    uint32_t cached_bytes_max; /* a larger fragment is fetched without a look into the page cache */
    unsigned done_count;       /* of the fetches for this request */
    uint64_t place;            /* 0: there is nothing to fetch */
    uint32_t fragment_bytes;
    uint32_t checksum;
    bool is_done;
    enum areg_error error;
    struct slice fragment; /* counted; the owner of the struct releases it */
};
/**
 * Let a read transaction wait for no fragment, until this is called with NULL. If store_fragment_get() would have to
 * wait, it names the fragment in `fetch`, and returns AREG_EBUSY. If `fetch` has the result for its fragment, it
 * returns that. Such a transaction must have begun after store_fragment_fetch() has returned.
 *
 * A busy writer cannot starve a read. If the fetched fragment was replaced, its successor is taken from the cache
 * whatever its size. After FETCH_COUNT_MAX fetches, the transaction does wait for it.
 */
void store_defer_reads(struct store_txn *txn, struct fragment_fetch *fetch);
/** On any thread, outside a transaction: read and check the fragment, which may have been deleted meanwhile. */
void store_fragment_fetch(struct store *store, struct fragment_fetch *fetch);

/**
 * Like store_fragment_get() without a result, for the scrub. AREG_ECORRUPT: the checksum does not match, or the disk
 * cannot read the fragment. Large fragments come from the disk itself, past the page cache, where that is possible.
 */
enum areg_error store_fragment_verify(struct store_txn *txn, const struct stored_entry *entry) MUST_USE;

/** Fields of a struct stored_entry of this transaction. */
struct fragment_probe {
    uint64_t place;
    uint32_t fragment_bytes;
    uint32_t checksum;
    bool is_intact; /* the result; false: not known, so ask store_fragment_verify() */
};
enum { FRAGMENT_PROBE_COUNT_MAX = 128 };
/** Verify fragments together, which is cheaper. It needs memory for all of them. For one thread at a time. */
void store_fragments_probe(struct store_txn *txn, struct fragment_probe *probes, unsigned count);

/**
 * Called for each register in the order of core/register/key.h; returning false stops the scan. `found` is NULL for a
 * corrupt record. In a write transaction the callback may change or delete this register. The arguments are lent until
 * it does so, or returns.
 */
typedef bool store_scan_fn(struct slice key, const struct stored_register *found, void *arg);
/** Visit the registers of a slot whose key has `prefix` and sorts after `after` (empty: from the start). It skips a
 * corrupt record if its key is a long one that is damaged, too. */
enum areg_error store_register_scan(struct store_txn *txn, uint32_t slot, struct slice prefix, struct slice after,
                                    store_scan_fn *each, void *arg) MUST_USE;
/** The same; sets `*has_gap` if it skips a record. */
enum areg_error store_register_list(struct store_txn *txn, uint32_t slot, struct slice prefix, struct slice after,
                                    store_scan_fn *each, void *arg, bool *has_gap) MUST_USE;

/* ---------------------------------------------------------------- timers */

/** The running time (docs/internals/expiry.md). Timers that this transaction does not show are due after it. */
uint64_t store_time_ms(const struct store_txn *txn);
/* The next four need a write transaction. While there are timers, each commit of a register stores the time. */
void store_time_set(struct store_txn *txn, uint64_t time_ms);
uint64_t store_time_stored_ms(const struct store_txn *txn);
/** Make this transaction store the time, durably. */
void store_time_keep(struct store_txn *txn);
bool store_has_timers(const struct store_txn *txn);

enum { STORE_TIMER_ID_BYTES_MAX = 8 + 4 + KEY_SORT_BYTES_MAX };

/** An entry with a TTL has a timer until it is below `confirmed` or dropped, or until store_timer_delete(). */
struct store_timer {
    uint64_t due_ms;
    uint32_t slot;
    size_t id_bytes;
    uint8_t id[STORE_TIMER_ID_BYTES_MAX];
};
static inline struct slice store_timer_id(const struct store_timer *timer)
{
    return slice_borrow(timer->id, timer->id_bytes);
}
/** The position before all timers that are due at this time or later. */
struct store_timer store_timer_before(uint64_t due_ms);
/** Replace a timer or a position by the next timer, in the order of due times. */
enum areg_error store_timer_next(struct store_txn *txn, struct store_timer *timer) MUST_USE;
/** The timer's register. `*key` is lent by the transaction or by the timer. A corrupt record leaves its timers behind.
 */
enum areg_error store_timer_register(struct store_txn *txn, const struct store_timer *timer, struct slice *key,
                                     struct stored_register *found) MUST_USE;
/** The newest entry that has a timer for this time; NULL: none. */
const struct stored_entry *store_timer_entry(const struct stored_register *of, uint64_t due_ms);
/** AREG_OK also if there is none. */
enum areg_error store_timer_delete(struct store_txn *txn, struct slice id) MUST_USE;

/* ---------------------------------------------------------------- figures */

/** What bounds the free space. */
enum store_limit { STORE_LIMIT_DISK, STORE_LIMIT_QUOTA, STORE_LIMIT_FILE_SIZE };

struct store_stats {
    uint64_t register_count;
    uint64_t tombstone_count; /* registers whose newest entry is a tombstone */
    uint64_t timer_count;
    uint64_t entry_count;
    uint64_t fragment_bytes;    /* of all fragments; a shared one counts once */
    uint64_t handoff_bytes;     /* of these, the handoffs */
    uint64_t shared_bytes;      /* that copies of the shared fragments would add */
    uint64_t used_bytes;        /* of the store's files, without what can be reused */
    uint64_t index_bytes;       /* of these, the records with their inline fragments; on disk only */
    uint64_t file_bytes;        /* of the store's files */
    uint64_t checkpoint_count;  /* since the store was opened */
    bool is_checkpoint_stalled; /* the last one has failed, for lack of space or memory */
    uint64_t quota_bytes;
    uint64_t disk_free_bytes; /* of the file system, as far as the store's files may grow */
    uint64_t free_bytes;      /* the most for which store_has_room() is true, and the index's free pages */
    enum store_limit limit;
    bool is_full; /* there is no room for even one more byte */
};
enum areg_error store_stats_get(struct store_txn *txn, struct store_stats *stats) MUST_USE;
/** The part of store_stats.tombstone_count that is in one slot. */
enum areg_error store_tombstones_get(struct store_txn *txn, uint32_t slot, uint64_t *count) MUST_USE;

/**
 * For tests of a store without damage. It reads all records, and asserts that they agree with the counts, that each
 * named fragment is stored and each stored one named, and that each timer has its entry.
 */
void store_check_invariants(struct store_txn *txn);

#endif
