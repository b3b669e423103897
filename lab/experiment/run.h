/* Runs the trials of an experiment, writes their results to a run directory, and draws the report. */
#ifndef LAB_EXPERIMENT_RUN_H
#define LAB_EXPERIMENT_RUN_H

#include "lab/experiment/run_dir.h"

struct experiment_order {
    struct run_request request;
    const char *dir;      /* the run directory */
    const char *position; /* "3 of 12" in a series of experiments; otherwise "" */
    bool is_quiet;
    bool has_report; /* whether to draw the report */
    int signal_fd;   /* of program_open_signals() */
};

/** The result of a run. */
struct experiment_outcome {
    unsigned trial_count;  /* of the whole experiment */
    unsigned done_count;   /* finished trials, including those before an interruption */
    unsigned failed_count; /* failed checks */
    bool has_report;       /* false if it was not wanted, or Python or matplotlib is missing */
    char dir[PATH_MAX];    /* absolute */
};

/**
 * Run the remaining trials and write the report. Prints its own error messages.
 *
 * Returns AREG_OK even if checks failed, AREG_ECANCELED after a signal (the run can be continued), or the error that
 * stopped the run.
 */
enum areg_error experiment_run(const struct experiment_order *order, struct experiment_outcome *outcome) MUST_USE;

#endif
