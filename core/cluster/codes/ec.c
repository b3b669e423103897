/*
 * ec:K+M: TREAS with the fragments of rs:K+M,K, and quorums of only K members. It tolerates M failures, because the
 * others store the fragment of a member that misses a write (core/cluster/handoffs.h).
 */
#include "core/cluster/codes/rules.h"

#include <stddef.h>

static struct code make(unsigned first, unsigned second)
{
    return (struct code){.dap = DAP_EC, .n = (uint8_t)(first + second), .k = (uint8_t)first};
}

static void numbers(struct code code, unsigned numbers[2])
{
    numbers[0] = code.k;
    numbers[1] = code.n - code.k;
}

/* Any two quorums must share a member. */
static bool is_possible(struct code code)
{
    return code.k < code.n && code.k >= quorum_majority(code.n);
}

static int spare_count(struct code code, struct voters members)
{
    return (int)voters_count(members) - code.k;
}

static bool is_quorum(struct code code, enum quorum quorum, struct voters members)
{
    return voters_count(members) >= (quorum == QUORUM_DECIDE ? quorum_majority(code.n) : code.k);
}

static struct code_costs costs(struct code code, unsigned delta)
{
    return code_rs.costs(code, delta);
}

/* Keep the tolerance, as far as n members allow it. */
static struct code like(struct code code, unsigned n)
{
    const unsigned parity_max = n - quorum_majority(n);
    const unsigned parity = (unsigned)(code.n - code.k) < parity_max ? (unsigned)(code.n - code.k) : parity_max;
    return parity > 0 ? make(n - parity, parity) : code_repl.make(n, 0);
}

static const char *const samples[] = {"ec:3+2", "ec:2+1", "ec:4+1", "ec:4+2", "ec:4+3", NULL};

const struct code_rules code_ec = {
    .speaks = DAP_TREAS,
    .name = "ec",
    .samples = samples,
    .separator = '+',
    .hands_off = true,
    .make = make,
    .numbers = numbers,
    .is_possible = is_possible,
    .is_quorum = is_quorum,
    .spare_count = spare_count,
    .costs = costs,
    .like = like,
};
