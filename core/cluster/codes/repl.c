/* repl:N, whole copies on N members: ABD. A majority is a quorum for everything. */
#include "core/cluster/codes/rules.h"

#include <stddef.h>

static bool is_plain_for(unsigned k)
{
    return k == 1;
}

static struct code make(unsigned first, unsigned second)
{
    (void)second;
    return (struct code){.dap = DAP_ABD, .n = (uint8_t)first, .k = 1};
}

static void numbers(struct code code, unsigned numbers[2])
{
    numbers[0] = code.n;
}

static bool is_possible(struct code code)
{
    return code.k == 1;
}

static int spare_count(struct code code, struct voters members)
{
    return (int)voters_count(members) - (int)quorum_majority(code.n);
}

static bool is_quorum(struct code code, enum quorum quorum, struct voters members)
{
    (void)quorum;
    return spare_count(code, members) >= 0;
}

static struct code_costs costs(struct code code, unsigned delta)
{
    (void)delta;
    return (struct code_costs){.write_rounds = 2, .sent = code.n, .received = code.n, .stored_max = code.n};
}

static struct code like(struct code code, unsigned n)
{
    code.n = (uint8_t)n;
    return code;
}

static const char *const samples[] = {"repl:3", "repl:4", "repl:5", NULL};

const struct code_rules code_repl = {
    .speaks = DAP_ABD,
    .name = "repl",
    .samples = samples,
    .is_plain_for = is_plain_for,
    .make = make,
    .numbers = numbers,
    .is_possible = is_possible,
    .is_quorum = is_quorum,
    .spare_count = spare_count,
    .costs = costs,
    .like = like,
};
