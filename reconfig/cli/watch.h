/* Shows running reconfigurations to the admin: decisions, transfer progress and results. Also handles Ctrl-C. */
#ifndef RECONFIG_CLI_WATCH_H
#define RECONFIG_CLI_WATCH_H

#include "core/text/json_writer.h"
#include "reconfig/cli/program.h"
#include "reconfig/cli/proposal.h"
#include "reconfig/cli/runs.h"
#include "reconfig/cli/time_left.h"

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

/** The progress display, for those who drive the runs themselves. Its fields are private. */
struct watch {
    struct admin *admin;
    double register_count;
    int signal_fd;
    bool has_bar;          /* show a progress bar instead of lines */
    bool is_bar_shown;     /* the bar is on the screen now */
    uint64_t bytes_per_s;  /* the rate limit */
    uint64_t begun_ns;     /* of the command, or of that limit */
    struct work_done base; /* speed is measured from here */
    uint64_t told_ns;      /* when progress was last printed */
};

/** Signals are held back until watch_close(). */
void watch_open(struct watch *watch, struct admin *admin, double register_count);
/** Show the progress, if that is due. Returns false if a signal has arrived. */
bool watch_show(struct watch *watch, const struct runs *runs);
void watch_close(struct watch *watch);
/** Add the lost registers that hold up any of the runs. */
void watch_ask_for_lost(const struct runs *runs, struct lost_keys *lost);
/** Print the lost registers; with `json`, the members from "results" to "more_lost". */
void watch_print_results(const struct runs *runs, struct json_writer *json);
/** The document of a change that has nothing to do. */
void watch_print_no_results_json(void);
/** After hosts have left a cluster with keys, tell the admin to remove theirs. */
void watch_advise_keys(const struct admin *admin);

/** "finalized: pool default, shard 0: c1 rs:5,3 on ..." */
void watch_tell_event(const struct shard *shard, const char *event, const struct config *config);
/** Print why a run has failed, and what to do next. */
void watch_say_failure(const struct admin *admin, const struct run *run);

#endif
