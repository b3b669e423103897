/*
 * Recommends a code for a workload. Predicts fault tolerance, storage, traffic and latency for the codes that fit the
 * available hosts, and picks the cheapest one that meets the requirements.
 */
#ifndef RECONFIG_PLAN_ADVISE_H
#define RECONFIG_PLAN_ADVISE_H

#include "reconfig/plan/forecast.h"

enum { ADVICE_COUNT_MAX = MEMBER_COUNT_MAX * (MEMBER_COUNT_MAX + 1) / 2 + MEMBER_COUNT_MAX * MEMBER_COUNT_MAX / 4 + 1 };

/** The requirements. */
struct advise_wish {
    unsigned host_count_max; /* 1..MEMBER_COUNT_MAX */
    unsigned tolerance;      /* failed hosts that must be tolerated */
    uint64_t p99_ns;         /* latency limit for reads and writes; 0: none */
    unsigned host_count_min; /* narrower codes are left out */
    bool allows_ec;
};

/** The predictions for one code. */
struct code_advice {
    struct code code;
    unsigned tolerance;
    double stored;     /* bytes of fragments for each byte of a value */
    double disk;       /* likewise, all bytes on the disks; equal to `stored` if the size of values is unknown */
    double read_bytes; /* over the network, for each operation */
    double write_bytes;
    double mean_bytes; /* weighted by the workload's reads and writes */
    double moved;      /* network bytes for each byte of a value when changing to this code; negative: unknown */
    struct forecast forecast;
    double p99_ns; /* the forecast that must meet the limit: the higher one of the operations in the workload */
    bool is_fast_enough;
};

/** The predictions for all candidates, cheapest first. */
struct advices {
    unsigned count;
    int best;    /* index of the recommended code; -1: none is fast enough */
    int nearest; /* index of the code nearest to the requirements; -1: none tolerates enough failures */
    struct code_advice at[ADVICE_COUNT_MAX];
};

/**
 * Evaluate code_plain() for each n up to `wish->host_count_max` and each k, ec if it is allowed, and also the current
 * code unless it has directories. Codes that tolerate too few failures are left out. So are grids that are not in use:
 * they store more than replication with the same tolerance. Codes are ranked by `stored`, then by traffic, then by
 * number of members.
 *
 * @base  The current configuration; NULL if unknown.
 */
void advise(const struct workload *workload, const struct machines *machines, const struct advise_wish *wish,
            const struct config *base, struct advices *advices);

enum { ADVICE_HINT_BYTES = 128 };
/** If an ec code tolerates more failures on as many hosts, and stores no more: true, and a sentence that says so. */
bool advise_more_tolerance(struct code code, char hint[ADVICE_HINT_BYTES]);

#endif
