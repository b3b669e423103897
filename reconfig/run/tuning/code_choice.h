/* `advise`: measures what its options leave open, and lets reconfig/plan/advise.h rank the codes. */
#ifndef RECONFIG_RUN_TUNING_CODE_CHOICE_H
#define RECONFIG_RUN_TUNING_CODE_CHOICE_H

#include "reconfig/run/tuning/advice_flags.h"

/** The first five are NOT_GIVEN without their flag. */
struct advise_flags {
    uint64_t reads_per_s;
    uint64_t writes_per_s;
    uint64_t value_bytes;
    uint64_t key_count;
    uint64_t host_count;
    uint64_t tolerance;
    uint64_t window_ns;
    struct advice_flags shared;
};

/** The inputs and the result of one run of advise. */
struct code_choice {
    /* Set by the command, which zeroes the rest. */
    struct admin *admin;
    struct advise_flags flags;
    bool has_cluster; /* without one, the flags must give rates, the size of values, and hosts */

    struct config current; /* configuration of the pool's first shard, if `has_cluster` */
    double moved_bytes;    /* total size of the values that a change moves; 0: unknown */
    struct measured measured;
    struct workload workload;
    struct machines machines;
    struct advise_wish wish;
    struct advices advices;
};

/** It is no failure if no code meets the requirements. */
enum exit_code code_choice_run(struct code_choice *it) MUST_USE;

#endif
