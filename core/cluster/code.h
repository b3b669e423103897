/*
 * Codes: how a value is spread over the members of a configuration, and which sets of members are quorums.
 *
 * Each kind of code has a file in core/cluster/codes/ and a line in CODE_KINDS. Other modules call these functions
 * instead of testing for a kind.
 */
#ifndef CORE_CLUSTER_CODE_H
#define CORE_CLUSTER_CODE_H

#include "core/base/bytes.h"
#include "core/base/error.h"
#include "core/cluster/quorum.h"
#include "core/limits.h"

#include <stdint.h>

/**
 * The table of all kinds: constant, number in the encoding, descriptor, and text in the list that help and messages
 * show. The file of each descriptor explains its kind.
 */
#define CODE_KINDS(KIND)                                                                                               \
    KIND(DAP_TREAS, 2, code_rs, "rs:N,K")                                                                              \
    KIND(DAP_EC, 5, code_ec, ", ec:K+M")                                                                               \
    KIND(DAP_ABD, 1, code_repl, ", repl:N")                                                                            \
    KIND(DAP_LDR, 3, code_ldr, ", ldr:D,R")                                                                            \
    KIND(DAP_GRID, 4, code_grid, " or grid:RxC")

#define CODE_KIND_CONSTANT(kind, number, rules, form) kind = number,
enum dap_kind { CODE_KINDS(CODE_KIND_CONSTANT) };

#define CODE_KIND_FORM(kind, number, rules, form) form
#define CODE_FORMS CODE_KINDS(CODE_KIND_FORM)

struct code {
    enum dap_kind dap;
    uint8_t n;
    uint8_t k;     /* 1 for whole copies */
    uint8_t shape; /* a parameter of the kind: directories of ldr, columns of a grid; otherwise 0 */
};

/**
 * The kinds of quorums. Every write quorum shares k members with every read quorum; if the code hands off, only one.
 * Every deciding quorum shares a member with every quorum of any kind.
 */
enum quorum {
    QUORUM_READ,   /* get-tag, get-data, list-keys */
    QUORUM_WRITE,  /* put-data; all operations complete while a write quorum is up */
    QUORUM_DECIDE, /* deciding, recording and reading the successor of a configuration */
    QUORUM_COUNT,
};

/** The costs of operations without contention. Sizes are multiples of the value's size. */
struct code_costs {
    unsigned write_rounds; /* a read takes one */
    double sent;           /* by a put-data; also the size stored at rest */
    double received;       /* by a get-data whose members send all that they have, as in the paper */
    double stored_max;     /* during concurrent writes; 0: no bound that is independent of the writers */
};

/** Whether a configuration can have this code. */
bool code_is_possible(struct code code);
bool code_equal(struct code a, struct code b);
/** "rs:5,3", numbers without leading zeros; AREG_EINVAL for anything else, and for an impossible code. */
enum areg_error code_parse(const char *text, struct code *code) MUST_USE;
enum { CODE_TEXT_BYTES = 16 };
const char *code_print(struct code code, char text[CODE_TEXT_BYTES]);
/**
 * Write and read the binary form, which is canonical and the same in all releases. Neither checks code_is_possible().
 */
void code_put(struct bytes_writer *writer, struct code code);
struct code code_get(struct bytes_reader *reader);

/** The primitive whose messages the code uses [client/dap/ask.h]; 0: this build does not know the code. */
enum dap_kind code_speaks(struct code code);
/** Members that hold a fragment or a copy. */
struct voters code_holders(struct code code);
/** The members from which deciding quorums are formed. */
struct voters code_deciders(struct code code);
/**
 * Whether two members of two configurations hold the same bytes of a value: k is equal, and so are their positions
 * unless k is 1.
 */
bool code_same_fragment(struct code a, unsigned a_index, struct code b, unsigned b_index);

bool code_is_quorum(struct code code, enum quorum quorum, struct voters members);
/** Reduce `members` to a minimal quorum, dropping the highest positions first. */
struct voters code_least_quorum(struct code code, enum quorum quorum, struct voters members);
/** Whether a put-data also needs handoffs for the members outside its quorum (core/cluster/handoffs.h). */
bool code_hands_off(struct code code);
/** Whether the k members that make a value readable are a majority (docs/internals/protocol.md, "Direct puts"). */
static inline bool code_takes_direct_puts(struct code code)
{
    return 2 * code.k > code.n;
}
/** The fewest members that a put-data must reach. */
unsigned code_quorum(struct code code);
/** Whether quorums depend only on size: all members hold data, and any code_quorum() of them can read and write. */
bool code_counts(struct code code);
/** Whether a decided pool can have this code. A claim is a get-data that must also reach a write quorum. */
bool code_can_decide(struct code code);
/** How many of `members` may fail, in the worst case, while operations still complete; -1: they are no write quorum. */
int code_spare_count(struct code code, struct voters members);
/** How many failed members the code tolerates in the worst case. */
unsigned code_tolerance(struct code code);

struct code_costs code_costs(struct code code, unsigned delta);
/** The most similar code for n >= 1 members. It tolerates a failure if any similar code does. */
struct code code_like(struct code code, unsigned n);
/** The standard code for 1 <= k <= n <= MEMBER_COUNT_MAX: all n members have the same role, and any k can decode. */
struct code code_plain(unsigned n, unsigned k);
/** ec:k+(n-k), which need not be possible. */
struct code code_handing_off(unsigned n, unsigned k);

/** Sample codes of every kind, for tests and the simulator; NULL after the last one. */
const char *code_sample(unsigned index);

#endif
