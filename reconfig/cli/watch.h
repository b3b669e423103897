/* Shows running reconfigurations to the admin: decisions, transfer progress and results. Also handles Ctrl-C. */
#ifndef RECONFIG_CLI_WATCH_H
#define RECONFIG_CLI_WATCH_H

#include "reconfig/cli/program.h"
#include "reconfig/cli/proposal.h"
#include "reconfig/cli/runs.h"

/**
 * Carry out all runs, cache the new configurations, and return the worst exit code. Decisions and finalizations go to
 * stdout. Progress goes to stderr, as a bar on a terminal and otherwise as one line a second. With --json, stdout gets
 * one document with "results" and the fields of `proposal`, which may be NULL.
 *
 * @register_count  The estimated number of registers to move; 0: unknown.
 */
enum exit_code watch_runs(struct shards *shards, struct runs *runs, const struct proposal *proposal,
                          double register_count);
/** The first half of watch_runs(): decisions, progress and finalizations. */
void watch_carry_out(struct runs *runs, double register_count);
/** The second half: failures, lost registers, the JSON document and the exit code. */
enum exit_code watch_report(const struct shards *shards, const struct runs *runs, const struct proposal *proposal);

/** "finalized: pool default, shard 0: c1 rs:5,3 on ..." */
void watch_tell_event(const struct shard *shard, const char *event, const struct config *config);
/** Print why a run has failed, and what to do next. */
void watch_say_failure(const struct admin *admin, const struct run *run);

#endif
