/* Carries out runs in view of the admin: their events and progress, then their failures and their report. */
#ifndef RECONFIG_RUN_CHANGE_REPORT_H
#define RECONFIG_RUN_CHANGE_REPORT_H

#include "reconfig/run/change/proposal.h"
#include "reconfig/run/change/runs.h"

/**
 * Carry out all runs, cache the new configurations, and return the worst exit code. `proposal` may be NULL.
 *
 * @register_count  The estimated number of registers to move; 0: unknown.
 */
enum exit_code runs_complete(struct shards *shards, struct runs *runs, const struct proposal *proposal,
                             double register_count);
/** The first half of runs_complete(): decisions, progress and finalizations. */
void runs_carry_out(struct runs *runs, double register_count);
/** The second half: failures, the report and the exit code. */
enum exit_code runs_report(const struct shards *shards, const struct runs *runs, const struct proposal *proposal);

/** Add the lost registers that hold up any of the runs. */
void runs_ask_for_lost(const struct runs *runs, struct lost_keys *lost);
/** Tell why a run has failed, and what to do next. */
void run_warn_of_failure(const struct admin *admin, const struct run *run);
/** Add a host that can be decommissioned. */
void report_discard(struct report *report, const struct host_id *id);
/** Show the report with the lost registers of its runs, and tell what to do about these and the discarded hosts. */
void report_tell(const struct admin *admin, struct report *report);

#endif
