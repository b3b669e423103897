/*
 * Runs a scenario: a file that scripts the messages between the engines and states the expected results
 * (docs/research/scenarios.md). Invariants are checked after every step, and the history at the end.
 */
#ifndef SIM_SCENARIO_SCENARIO_H
#define SIM_SCENARIO_SCENARIO_H

#include "core/plant.h"

#include <stdint.h>
#include <stdio.h>

enum scenario_verdict {
    SCENARIO_PASSED,
    SCENARIO_FAILED,     /* a step or an expectation failed, or an invariant was violated */
    SCENARIO_UNREADABLE, /* the file cannot be read or parsed */
};

enum { SCENARIO_WHY_BYTES = 900 };

struct scenario_options {
    const char *path;
    FILE *out; /* receives the steps, their results and any failure; may be NULL */
    FILE *log; /* one line for each event of the simulator; may be `out`; NULL: none */
};

struct scenario_report {
    enum scenario_verdict verdict;
    char why[SCENARIO_WHY_BYTES];   /* error message that starts with file and line; "" if the scenario passed */
    bool is_caught_by[PLANT_COUNT]; /* the bugs that must make the scenario fail */
    unsigned step_count;            /* steps that were run */
};

/** Run a file once for each value of its `for`, until the first failure. Aborts if out of memory. */
void scenario_run(const struct scenario_options *options, struct scenario_report *report);

#endif
