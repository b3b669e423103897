/* Checks advice against the simulator: draws a workload, simulates the codes, and assesses the recommendation. */
#ifndef TESTS_LAB_ADVISED_H
#define TESTS_LAB_ADVISED_H

#include "reconfig/plan/advise.h"

/** A workload, machines and requirements, all drawn from a seed. */
struct case_of_advice {
    uint64_t seed;
    struct workload workload;
    struct machines machines;
    struct advise_wish wish;
};
/** Without `wish.p99_ns`. */
struct case_of_advice advised_draw(uint64_t seed);

/** The simulated latencies of a code. */
struct truth {
    double read_p50_ns;
    double read_p99_ns;
    double write_p50_ns;
    double write_p99_ns;
    double p99_ns; /* the longer one; infinite if operations failed */
};
/** Let `op_count` operations come at random in a simulated cluster. */
struct truth advised_simulate(const struct case_of_advice *it, struct code code, uint32_t op_count);

/** Choose a `wish.p99_ns` between what the fastest code and what the cheapest one is predicted to need, and a little
 * beyond, so that often, but not always, another one than the cheapest is right. */
void advised_draw_p99(struct case_of_advice *it, const struct advices *advices);

enum advised_verdict {
    ADVISED_WELL,
    ADVISED_UNSAFE,   /* the code tolerates too few failures */
    ADVISED_TOO_SLOW, /* the code misses the latency limit */
    ADVISED_TOO_DEAR, /* it stores over 10 % more than a code that is clearly fast enough */
    ADVISED_NOTHING,  /* no code was recommended, although one is clearly fast enough */
};
const char *advised_verdict_name(enum advised_verdict verdict);

/* A code whose simulated p99 is within this fraction of the limit may count as fast enough or as too slow. This covers
 * the model's error, and the noise in the p99 of a few thousand operations. */
#define ADVISED_EDGE 0.1

/** Assess the advice against the simulated results of each code, given in the same order. */
enum advised_verdict advised_assess(const struct case_of_advice *it, const struct advices *advices,
                                    const struct truth *truths);

/**
 * Draw, advise, simulate, and assess. Simulates the recommended code, and all codes from the cheapest to the first that
 * is clearly fast enough; costlier ones cannot change the verdict. `advices` and `truths` (ADVICE_COUNT_MAX, infinite
 * where nothing was simulated) are overwritten.
 */
enum advised_verdict advised_check(uint64_t seed, uint32_t op_count, struct case_of_advice *it, struct advices *advices,
                                   struct truth *truths);

#endif
