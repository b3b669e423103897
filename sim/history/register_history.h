/*
 * The input and the result of checking one register. This is all that its two checkers share
 * (sim/history/version_order.h, sim/history/value_order.h).
 *
 * An operation precedes another one if its end is smaller than the other's start. If the two times are equal, the
 * operations are concurrent and may have taken effect in either order.
 */
#ifndef SIM_HISTORY_REGISTER_HISTORY_H
#define SIM_HISTORY_REGISTER_HISTORY_H

#include "sim/history/history.h"

struct register_history {
    const struct history_op *ops; /* the operations of all registers, in recorded order */
    const uint32_t *op_indices;   /* indices of this register's operations, ascending */
    size_t op_count;              /* at least 1 */
    /* The registers existed before the history began, so reads may return values that it does not write. */
    bool is_partial;
};

enum violation_kind {
    VIOLATION_NONE = 0,
    VIOLATION_VERSION_TWICE,   /* two writes have one version */
    VIOLATION_ZERO_WRITTEN,    /* a write has the version 0.0 */
    VIOLATION_UNKNOWN_VERSION, /* a read returned a version that nobody wrote */
    VIOLATION_UNKNOWN_VALUE,   /* a read returned a value that nobody wrote */
    VIOLATION_FAILED_SEEN,     /* a read returned the value of a failed write */
    VIOLATION_OTHER_VALUE,     /* two operations have one version and different values */
    VIOLATION_FUTURE_READ,     /* a read ended before the write of its value began */
    VIOLATION_STALE_READ,      /* a read returned an older version than an operation that had ended before */
    VIOLATION_STALE_WRITE,     /* a write's version is not newer than that of an earlier operation */
    VIOLATION_FORGOTTEN,       /* a read found the initial state after a value had been written or read */
    VIOLATION_VALUE_RETURNED,  /* each of two values must have come before the other */
    VIOLATION_BASE_MISSED,     /* a compare-and-set took effect, but not directly after its base */
    VIOLATION_BASE_UNKNOWN,    /* a compare-and-set found a version that nobody wrote */
    VIOLATION_BASE_REFUSED,    /* a compare-and-set was refused, but found its base */
    VIOLATION_HALF_FAILED,     /* one write of a transaction took effect, and another one failed */
    VIOLATION_CYCLE,           /* each of several transactions must come before the next one */
};

enum { VIOLATION_OPS_MAX = 4 };

/** Operations that contradict each other, or one that contradicts itself. */
struct violation {
    enum violation_kind kind;
    unsigned op_count;
    uint32_t op_indices[VIOLATION_OPS_MAX]; /* no duplicates */
};

/** One checker's result for one register. */
struct register_finding {
    uint32_t left_out_count; /* operations that could not be checked; all others were checked */
    uint32_t left_out[2];    /* the two operations that caused the first omission; equal if one caused it */
    struct violation violation;
};

/** Record that `count` operations cannot be checked because of the operations `a` and `b`. */
void register_finding_leave_out(struct register_finding *finding, size_t count, uint32_t a, uint32_t b);

/** Record a violation by `a` and `b`, which may be equal. Always returns false, so that callers can stop with it. */
bool register_finding_accuse(struct register_finding *finding, enum violation_kind kind, uint32_t a, uint32_t b);
/** Add an operation to the violation, unless it is already listed. */
void violation_add_op(struct violation *violation, uint32_t op_index);
/** A description of the violation. It also identifies the kind in the output of `check --json`. */
const char *violation_sentence(enum violation_kind kind);

#endif
