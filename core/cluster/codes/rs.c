/* rs:N,K: the primitive TREAS. Any K of the N fragments are enough to decode the value. */
#include "core/cluster/codes/rules.h"

#include <stddef.h>

/* rs:N,1 is possible, but repl:N is the simpler way to store whole copies. */
static bool is_plain_for(unsigned k)
{
    return k > 1;
}

static struct code make(unsigned first, unsigned second)
{
    return (struct code){.dap = DAP_TREAS, .n = (uint8_t)first, .k = (uint8_t)second};
}

static void numbers(struct code code, unsigned numbers[2])
{
    numbers[0] = code.n;
    numbers[1] = code.k;
}

static bool is_possible(struct code code)
{
    (void)code;
    return true;
}

static int spare_count(struct code code, struct voters members)
{
    return (int)voters_count(members) - (int)quorum_coded(code.n, code.k);
}

static bool is_quorum(struct code code, enum quorum quorum, struct voters members)
{
    if (quorum == QUORUM_DECIDE)
        return voters_count(members) >= quorum_majority(code.n);
    return spare_count(code, members) >= 0;
}

static struct code_costs costs(struct code code, unsigned delta)
{
    const double spread = (double)code.n / code.k;
    const double kept = (delta + 1.0) * spread;
    return (struct code_costs){.write_rounds = 2, .sent = spread, .received = kept, .stored_max = kept};
}

/* Keep k, unless it must be smaller for the code to tolerate a failure. */
static struct code like(struct code code, unsigned n)
{
    const unsigned k_max = n > 2 ? n - 2 : 1;
    code.n = (uint8_t)n;
    code.k = (uint8_t)(code.k < k_max ? code.k : k_max);
    return code;
}

static const char *const samples[] = {"rs:5,3", "rs:6,4", "rs:9,5", "rs:5,1", "rs:6,3", "rs:3,2", NULL};

const struct code_rules code_rs = {
    .speaks = DAP_TREAS,
    .name = "rs",
    .samples = samples,
    .separator = ',',
    .is_plain_for = is_plain_for,
    .make = make,
    .numbers = numbers,
    .is_possible = is_possible,
    .is_quorum = is_quorum,
    .spare_count = spare_count,
    .costs = costs,
    .like = like,
};
