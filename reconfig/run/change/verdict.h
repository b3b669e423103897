/* Classifies the outcome of a finished or interrupted run, as a JSON value, an exit code and a message. */
#ifndef RECONFIG_RUN_CHANGE_VERDICT_H
#define RECONFIG_RUN_CHANGE_VERDICT_H

#include "reconfig/run/change/runs.h"

struct run_verdict {
    const char *outcome;     /* "finalized", "pending", "unknown", "failed", "not_begun" */
    const char *reason;      /* what went wrong, besides the run's detail; may be empty */
    const char *consequence; /* the state of the change, and what to do next; empty if finalized */
    enum exit_code code;
};

struct run_verdict verdict_of(const struct run *run);
/** Whether the run has ended because registers cannot be moved. */
bool run_is_stuck(const struct run *run);

#endif
