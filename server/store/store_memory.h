/*
 * The store in memory, for tests and the simulator. It is deterministic, and can simulate crashes and disk faults. For
 * one thread: only one write transaction may be open, but read transactions may be open beside it.
 */
#ifndef SERVER_STORE_STORE_MEMORY_H
#define SERVER_STORE_STORE_MEMORY_H

#include "server/store/store.h"

/**
 * Simulate a crash and restart, which replays the log. Lazy commits that still wait are lost; without `sync`, so are
 * all since the last store_checkpoint(). Pending faults are cancelled. No transaction may be open.
 */
void store_memory_crash(struct store *store);
/** End a write transaction by a power cut in the middle of its write. The store fails until the next crash. */
void store_memory_tear(struct store_txn *txn);

/** Open a new store with what has been committed to `from`, like a snapshot of its disk. AREG_ENOMEM only. */
enum areg_error store_memory_copy(struct store **copy, struct store *from) MUST_USE;

struct store_fault {
    uint32_t commits_before;  /* that many commits succeed first */
    enum areg_error error;    /* AREG_EFULL: nothing changed. AREG_EIO: the store fails until the next crash */
    bool is_committed_anyway; /* AREG_EIO: the commit takes effect although it reports an error; or else it is torn */
};
/** Make one commit fail; replaces a pending fault. */
void store_memory_fail_commit(struct store *store, struct store_fault fault);

/**
 * Flip one bit of a stored fragment, durably and for all later readers; `bit_index` is taken modulo the fragment's
 * bits. AREG_ENOTFOUND: the fragment is missing or empty. No write transaction may be open.
 */
enum areg_error store_memory_rot(struct store *store, uint32_t slot, struct slice key, struct tag tag,
                                 uint64_t bit_index) MUST_USE;
/** Likewise in the handoff of this position; without a position, in the host's own fragment. */
enum areg_error store_memory_rot_handoff(struct store *store, uint32_t slot, struct slice key, struct tag tag,
                                         struct voters position, uint64_t bit_index) MUST_USE;
/** Likewise in the head of a register's record. AREG_ENOTFOUND: there is none; AREG_ECORRUPT: it is corrupt already. */
enum areg_error store_memory_rot_record(struct store *store, uint32_t slot, struct slice key,
                                        uint64_t bit_index) MUST_USE;
/** Whether the fragment of an entry of this transaction is stored, intact or not. */
bool store_memory_has_fragment(struct store_txn *txn, const struct stored_entry *entry);

#endif
