/*
 * Transactions, and single operations on the same few keys (docs/internals/transactions.md). transactions.c chooses
 * the calls, and transaction_log.c checks what they show: X1 to X5. The registers are in `sim->keys`, so the invariants
 * of decided registers apply to all their versions, including intents.
 */
#ifndef SIM_SUBJECTS_TRANSACTIONS_H
#define SIM_SUBJECTS_TRANSACTIONS_H

#include "sim/subjects/calls.h"

struct sim_op;
struct txn_log;

enum { SIM_TXN_KEY_COUNT = 5, SIM_TXN_READ_COUNT = 2 };

/** What a call does. Sets of keys are bitmaps. */
struct txn_plan {
    enum areg_call_kind kind;           /* AREG_CALL_TRANSACT; or a get, stat, put, delete, renewal or listing */
    unsigned key;                       /* of a single operation */
    bool has_base;                      /* of a single write: the last tag that was seen */
    bool has_ttl;                       /* of a single put; otherwise it has one at random */
    unsigned reads[SIM_TXN_READ_COUNT]; /* one after the other, in each try */
    bool has_condition;                 /* after the first read: `key` has the value that was seen last */
    unsigned puts;
    unsigned deletes;
    uint32_t request; /* 0: none. A get or a delete is then an admin's, of the request key */
    bool is_forced;   /* an admin's delete */
    uint32_t timeout_ms;
};

extern const struct call_subject subject_transactions;

/** Add the keys to `sim->keys`, if this run has transactions. */
void transactions_name_keys(struct sim *sim);
/** NULL: this run has no transactions. */
struct txn_log *transactions_log(const struct sim *sim);
/** Whether the client may use these keys now. */
bool transactions_are_possible(struct sim *sim, uint32_t client_index);
/** Begin a call without random limits, cancellations or crashes. The client must have no other one. */
void transactions_begin(struct sim *sim, uint32_t client_index, const struct txn_plan *plan);
/** The outcome of the client's last call that has ended. */
enum areg_error transactions_outcome(const struct sim *sim, uint32_t client_index);
/** Perhaps aim a fault at the operation of the call's step. Returns a time by which to delay it, or 0. */
uint64_t transactions_strike(struct sim *sim, struct sim_call *call);
/** A call has submitted this operation. */
void transactions_submitted(struct sim *sim, const struct sim_call *call, const struct client_op *op, uint64_t id);
/** Check a value that a watcher has got. */
void transactions_watch_value(struct sim *sim, uint32_t key_index, struct slice value, struct areg_tag tag);
/** Without faults: read one key, which must succeed in time (X4). The result has only the key, error and tag. */
struct sim_op transactions_read(struct sim *sim, uint32_t client_index, uint32_t key_index);
/** Without faults: read and list all keys, and then write them all at once. */
void transactions_await(struct sim *sim);
/** X1, at the end of a run or before a lapse (sim/disaster/losses.h). */
void transactions_check_history(struct sim *sim);
/** Write the operations to `options.history`. */
void transactions_print_history(const struct sim *sim);

/** Before a disaster: perhaps let the first client die in the middle of a commit. */
void transactions_leave_intents(struct sim *sim);
/** `areg del KEY --force` for each key that the first client, which is idle, cannot read. */
void transactions_free_lost(struct sim *sim, uint32_t timeout_ms);
/** At the end of a lapse: put each key. Once the checks apply again, the history begins anew with these puts. */
void transactions_put_all(struct sim *sim);
void transactions_begin_anew(struct sim *sim);

/** Before calls_free(). */
void transactions_fini(struct sim *sim);

#endif
