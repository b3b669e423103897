/*
 * The brute-force reference for the checkers: a search over all orders, and a generator of all small histories.
 */
#ifndef TESTS_SIM_SEARCH_H
#define TESTS_SIM_SEARCH_H

#include "core/base/random.h"
#include "sim/history/register_history.h"

enum {
    SEARCH_OPS_MAX = 10,
    SEARCH_VALUE_UNKNOWN = 999, /* a value that nobody writes */
};

/**
 * Whether the operations are linearizable. Values may be written twice. A read that found no value must see the delete
 * with its version if there is one, or the initial state if its version is 0.0; otherwise it may see any delete or the
 * initial state.
 */
bool search_finds_order(const struct history_op *ops, unsigned op_count);

/* What to generate in addition to reads and writes of distinct values. */
enum search_also {
    SEARCH_NOTHING_ELSE = 0,
    SEARCH_DELETES = 1 << 0, /* with distinct versions */
    SEARCH_EQUAL_VALUES = 1 << 1,
};

typedef void (*search_visit_fn)(void *arg, struct history_op *ops, unsigned op_count);

/**
 * Visit all histories of `op_count` operations on one register with times from 1 to `instant_count`, up to renumbering.
 * They contain completed, unknown and failed writes, the extras in `also`, and reads of any write, of the initial
 * state, or of an unwritten value. Only the order of times matters, so `op_count` instants cover all cases. A read of a
 * value that was written twice is generated once for each write.
 */
void search_visit_all(unsigned op_count, unsigned instant_count, enum search_also also, search_visit_fn visit,
                      void *arg);

/** Run a checker on the operations of one register. */
struct register_finding search_check(enum areg_error (*checker)(const struct register_history *,
                                                                struct register_finding *),
                                     const struct history_op *ops, unsigned op_count, bool is_partial);

/** A compact notation for an operation. */
struct short_op {
    char kind;      /* 'r', 'w', 'd' */
    int z;          /* version; -1: none */
    uint64_t value; /* 0: none */
    uint64_t start_ns;
    uint64_t end_ns; /* 0: unknown */
    char status;     /* 'o', 'f', 'i' */
};

struct history_op search_to_op(struct short_op brief);

enum { SEARCH_CASE_OPS_MAX = 6 };
/** Expand a test case, stopping at the first empty operation. Returns the number of operations. */
unsigned search_to_ops(const struct short_op briefs[SEARCH_CASE_OPS_MAX], struct history_op *ops);
void search_print(const struct history_op *ops, unsigned op_count);

/** AREG_SEED, or 1; printed. */
uint64_t search_seed(void);

/**
 * Generate a linearizable history. Values are unique, versions increase by 1 or 2, and operations overlap by up to
 * `spread_ns`. Some writes fail or have an unknown outcome, with or without a version.
 */
void search_make_history(struct random_source *random, struct history_op *ops, unsigned op_count, unsigned spread_ns);

#endif
