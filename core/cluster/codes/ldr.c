/*
 * ldr:D,R: the primitive LDR. R replicas hold the value, and D directories record which replicas have it. A write
 * quorum has a majority of each group; the other quorums are a majority of the directories.
 */
#include "core/cluster/codes/rules.h"

#include <stddef.h>

static struct code make(unsigned first, unsigned second)
{
    return (struct code){.dap = DAP_LDR, .n = (uint8_t)(first + second), .k = 1, .shape = (uint8_t)first};
}

static void numbers(struct code code, unsigned numbers[2])
{
    numbers[0] = code.shape;
    numbers[1] = code.n - code.shape;
}

static bool is_possible(struct code code)
{
    return code.k == 1 && code.shape >= 1 && code.shape < code.n;
}

static struct voters directories(struct code code)
{
    return voters_all(code.shape);
}

static struct voters replicas(struct code code)
{
    return voters_minus(voters_all(code.n), directories(code));
}

/* By how many `members` exceed a majority of the group `kind`; negative if they fall short. */
static int spare_of(struct voters kind, struct voters members)
{
    return (int)voters_count(voters_common(kind, members)) - (int)quorum_majority(voters_count(kind));
}

static int spare_count(struct code code, struct voters members)
{
    const int spare_directories = spare_of(directories(code), members);
    const int spare_replicas = spare_of(replicas(code), members);
    return spare_directories < spare_replicas ? spare_directories : spare_replicas;
}

static bool is_quorum(struct code code, enum quorum quorum, struct voters members)
{
    return (quorum == QUORUM_WRITE ? spare_count(code, members) : spare_of(directories(code), members)) >= 0;
}

static struct code_costs costs(struct code code, unsigned delta)
{
    (void)delta;
    const unsigned replica_count = voters_count(replicas(code));
    return (struct code_costs){.write_rounds = 3, .sent = replica_count, .received = quorum_majority(replica_count)};
}

/* Keep the number of directories, unless it must change for the code to tolerate a failure. */
static struct code like(struct code code, unsigned n)
{
    if (n < 2)
        return (struct code){.dap = DAP_ABD, .n = (uint8_t)n, .k = 1};
    const unsigned least = n >= 6 ? 3 : 1;
    const unsigned most = n - least;
    unsigned directory_count = code.shape < least ? least : code.shape;
    directory_count = directory_count < most ? directory_count : most;
    return make(directory_count, n - directory_count);
}

static const char *const samples[] = {"ldr:3,3", "ldr:5,3", "ldr:1,1", NULL};

const struct code_rules code_ldr = {
    .speaks = DAP_LDR,
    .name = "ldr",
    .samples = samples,
    .separator = ',',
    .has_shape = true,
    .make = make,
    .numbers = numbers,
    .is_possible = is_possible,
    .holders = replicas,
    .deciders = directories,
    .is_quorum = is_quorum,
    .spare_count = spare_count,
    .costs = costs,
    .like = like,
};
