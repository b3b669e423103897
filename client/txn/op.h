/*
 * The inside of an operation. It runs in rounds: commit.c or clean.c gives some keys an action, op.c carries out these
 * actions in parallel, and then calls the function that chooses the next round.
 */
#ifndef CLIENT_TXN_OP_H
#define CLIENT_TXN_OP_H

#include "client/txn/inside.h"

enum txn_action {
    TXN_NOTHING,
    /* These wait while the key has an intent. */
    TXN_GET,
    TXN_STAT,
    TXN_WRITE, /* an ordinary put or delete */
    /* These do not. The writes are conditional on `version`. */
    TXN_CHECK,   /* a stat */
    TXN_INSPECT, /* get the key's intent */
    TXN_LOCK,
    TXN_MARK, /* as committed in the primary, as doubted in other keys */
    TXN_APPLY,
    TXN_RESTORE,
};

/** What a read has found. */
struct txn_sighting {
    bool exists;
    bool is_intent;
    struct tag tag;
    struct tag version;
    uint64_t ttl_left_ms;
};

/** One key of an operation. */
struct txn_item {
    struct slice name;   /* borrowed */
    struct txn_key *key; /* NULL in a clean-up */
    enum txn_action planned;
    enum txn_action action; /* in the round that runs, or has just ended */
    enum areg_error error;  /* of the last action; an absent key is none */
    struct txn_sighting seen;
    struct slice found; /* counted: the value of the last GET or INSPECT */
    struct slice sent;  /* counted: the value of a LOCK or MARK */

    bool is_known;   /* `known` is the state on which the transaction depends */
    bool is_fetched; /* `found` is its value */
    struct txn_sighting known;

    /* Whether the key has an intent of this try. The rest describes that intent. */
    enum { TXN_UNLOCKED, TXN_MAYBE_LOCKED, TXN_LOCKED } lock;
    struct stored_intent intent;
    struct tag version;
    struct tag old_tag;
    uint32_t timer_ms;
};

/** Sets `planned` of some items and `op->then`, or else ends the operation. */
typedef void txn_then_fn(struct txn_op *op);

struct txn_op {
    struct runner runner;
    struct txn *txn;          /* NULL in a clean-up */
    struct txn_result result; /* the first failure, until the outcome is settled */
    txn_then_fn *then;        /* NULL: the operation has ended */
    txn_then_fn *after_apply;
    bool is_stopped;
    bool is_deciding; /* this round is the one write on which the outcome depends */
    bool is_settled;
    bool needs_no_room; /* the commit makes no key larger, so full hosts accept its locks */

    bool has_id; /* false until a clean-up has read its key */
    uint64_t id;
    struct slice primary_name; /* counted */
    struct slice others;       /* counted: for the primary's intent */
    struct txn_item *primary;
    size_t inspected_bytes;
    uint64_t got_bytes;
    uint64_t got_bytes_max; /* 0: no limit */

    /* clean.c */
    struct slice due_key; /* counted */
    struct tag due_version;
    unsigned restart_count;

    struct txn_item *slots[TXN_SLOT_COUNT];
    unsigned running_count;
    unsigned next_index; /* of the first item whose action is still to be handed out */
    unsigned item_count;
    struct txn_item items[];
};

static inline struct txn_item *txn_items_end(struct txn_op *op)
{
    return op->items + op->item_count;
}

/** NULL without memory. */
struct txn_op *txn_op_create(struct txn *txn, unsigned item_count);
/** Run `first`, and all rounds after it that have no action. Returns `op`. */
struct txn_op *txn_op_begin(struct txn_op *op, txn_then_fn *first);
/** Keep the first failure. */
void txn_op_fail(struct txn_op *op, enum areg_error error, const char *detail);
/** Rule 5 for the locked items, in two rounds; `op->after_apply` follows. */
void txn_op_apply(struct txn_op *op);

#endif
