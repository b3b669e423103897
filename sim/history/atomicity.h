/*
 * Checks whether every register in a history was atomic. Groups the recorded operations by register and runs two
 * checkers: one by versions (sim/history/version_order.h) and one by values alone (sim/history/value_order.h). The
 * checkers are independent of each other and of the protocol. A history with transactions is also checked as a whole
 * (sim/history/serial_order.h).
 *
 * A history of several clocks is checked once in the time of each (sim/history/clocks.h). The operations of that clock
 * keep their times; all others begin as early and end as late as they may have. This only removes order, so it never
 * causes a false violation.
 */
#ifndef SIM_HISTORY_ATOMICITY_H
#define SIM_HISTORY_ATOMICITY_H

#include "core/base/buffer.h"
#include "sim/history/clocks.h"
#include "sim/history/serial_order.h"

struct atomicity;

/** Returns NULL if out of memory. */
struct atomicity *atomicity_create(void);
void atomicity_destroy(struct atomicity *atomicity);

/**
 * Add one operation; copies it and the key. Operations are numbered from 0 in the order in which they are added.
 * Returns AREG_ENOMEM, or AREG_EBUSY if the numbers no longer fit into 32 bits, or there are too many clocks.
 */
enum areg_error atomicity_add(struct atomicity *atomicity, const struct history_op *op, struct slice key) MUST_USE;
/** Add the readings that the clock `id` has taken. May return AREG_ENOMEM. */
enum areg_error atomicity_add_readings(struct atomicity *atomicity, uint64_t id,
                                       const struct history_readings *readings) MUST_USE;
const struct clocks *atomicity_clocks(const struct atomicity *atomicity);
/** The operation with this number, as it was added. */
struct history_op atomicity_recorded_op(const struct atomicity *atomicity, uint32_t op_index);
/** The same, with the times that the checkers saw last; lent until the next atomicity_add(). */
const struct history_op *atomicity_op(const struct atomicity *atomicity, uint32_t op_index);
/** Its key; lent by the history. */
struct slice atomicity_key(const struct atomicity *atomicity, uint32_t op_index);

struct atomicity_counts {
    uint64_t ops;
    uint64_t txn_ops; /* those of `ops` that belong to transactions */
    uint64_t registers;
    uint64_t by_kind[3];   /* indexed by enum history_kind */
    uint64_t by_status[3]; /* indexed by enum history_status */
    uint64_t start_ns;     /* earliest start of an operation; 0 if the history is empty */
};

const struct atomicity_counts *atomicity_counts(const struct atomicity *atomicity);

enum checker {
    CHECKER_VERSIONS,
    CHECKER_VALUES,
    CHECKER_COUNT,
};

enum {
    ATOMICITY_BY_VERSIONS = 1 << CHECKER_VERSIONS,
    ATOMICITY_BY_VALUES = 1 << CHECKER_VALUES,
    /* The registers existed before the history began, so reads may return values that it does not write. */
    ATOMICITY_PARTIAL = 1 << 8,
};

/** One checker's result for all registers. */
struct opinion {
    uint64_t registers_passed; /* fully checked and linearizable */
    uint64_t registers_violated;
    uint64_t ops_left_out; /* operations that could not be checked, in registers without a violation */
    uint32_t left_out[2];  /* an example from the first such register; see struct register_finding */
    /* The violation in the first register that has one. Its kind is VIOLATION_NONE if there is no violation. */
    struct violation violation;
    struct slice violated_key; /* lent by the history */
};

/** Why operations of different clocks have no order. The history is then not judged, unless it has a violation. */
enum clock_problem {
    CLOCK_PROBLEM_NONE,
    CLOCK_PROBLEM_UNNAMED,      /* some lines name no clock */
    CLOCK_PROBLEM_UNMEASURED,   /* no readings lead from one clock to another */
    CLOCK_PROBLEM_CONTRADICTED, /* the readings cannot all be true */
};

/** All zero unless clocks_are_several(). */
struct clock_finding {
    enum clock_problem problem;
    uint64_t problem_ids[2]; /* of two clocks that have the problem */
    uint64_t bound_ns;       /* the largest uncertainty of one clock's time, while another one has operations */
    uint64_t reference_id;   /* the clock in whose time the violation was found */
};

struct verdict {
    struct clock_finding clocks;            /* with a problem, no register has passed */
    struct opinion opinions[CHECKER_COUNT]; /* all zero for a checker that did not run */
    uint64_t registers_violated;            /* by any checker */
    uint64_t registers_open;                /* no violation was found, but no checker could check them in full */
    struct serial_finding serial;           /* all zero without transactions, or without ATOMICITY_BY_VERSIONS */
};

/** Check all operations, which share a clock. `flags` must select at least one checker. May return AREG_ENOMEM. */
enum areg_error atomicity_check(const struct atomicity *atomicity, unsigned flags, struct verdict *verdict) MUST_USE;
/** The same for operations that may be from several clocks, as those of files are. It converts their times. */
enum areg_error atomicity_check_with_clocks(struct atomicity *atomicity, unsigned flags,
                                            struct verdict *verdict) MUST_USE;

#endif
