/*
 * Checks a history with transactions for strict serializability, by versions.
 *
 * Operations with the same `clock_id`, `client` and `txn` form a transaction; every other operation is a transaction by
 * itself. A transaction lasts from its first start to its last end, and reads before it writes. Its completed reads
 * always count. Its writes count if one of them has completed or was read.
 *
 * Versions order the writes of each key, so no search is needed. A must come before B if A ended before B began, or if
 * on some key B read A's write, or B overwrote a version that A wrote or read. A serial order exists if and only if
 * these dependencies have no cycle, and each read returned what a write that did
 * not fail wrote under that version.
 *
 * A write without a version gets the version under which its value was read. If nobody read it, it directly follows the
 * version that its transaction read, or its base. A read with a floor tag saw the initial state or a delete below the
 * floor, and real time tells which. Where these rules leave a choice, only the certain dependencies count, and the
 * operation is reported as left out. This never causes a false violation.
 *
 * The rules of compare-and-set are left to sim/history/version_order.h.
 */
#ifndef SIM_HISTORY_SERIAL_ORDER_H
#define SIM_HISTORY_SERIAL_ORDER_H

#include "sim/history/register_history.h"

struct serial_history {
    const struct history_op *ops;
    const uint32_t *key_indices; /* for each operation, a number that identifies its key */
    size_t op_count;
    bool is_partial; /* see struct register_history */
};

/** Why the transaction of one operation must come before the transaction of another one. */
struct dependency {
    uint32_t before_index;
    uint32_t after_index;
    bool is_real_time; /* otherwise both operations have the same key, and their versions give the order */
};

enum { SERIAL_CYCLE_MAX = 16 };

struct serial_finding {
    /* Its violation is VIOLATION_CYCLE, which lists no operations, or a contradiction between the listed ones. */
    struct register_finding found;
    uint32_t cycle_length;                     /* may exceed SERIAL_CYCLE_MAX */
    struct dependency cycle[SERIAL_CYCLE_MAX]; /* each begins in the transaction in which the one before it ends */
};

/** Takes O(n log n) time. May return AREG_ENOMEM. */
enum areg_error serial_order_check(const struct serial_history *history, struct serial_finding *finding) MUST_USE;

#endif
