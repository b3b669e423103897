/*
 * The directory of a run: its inputs (manifest.json, experiment.cfg) and its measurements (CSV files).
 * docs/research/experiments.md describes the files.
 *
 * A trial's rows in points.csv are written last, and mark the trial as done. So a run can be continued after any
 * interruption, even kill -9: opening the directory again drops the rows of unfinished trials, and truncated lines.
 */
#ifndef LAB_EXPERIMENT_RUN_DIR_H
#define LAB_EXPERIMENT_RUN_DIR_H

#include "lab/experiment/columns.h"

#include <stdio.h>

enum run_file {
    RUN_LATENCIES,
    RUN_TIMELINE,
    RUN_EVENTS,
    RUN_CHECKS,
    RUN_POINTS, /* must be last: its rows mark a trial as done */
    RUN_FILE_COUNT,
};

/** The description of a run. Everything is borrowed until run_dir_close(). */
struct run_request {
    const struct experiment *experiment;
    const struct experiment_options *options;
    uint64_t seed;
    const char *const *command; /* the command line, ends with a NULL */
};

struct run_dir {
    char path[PATH_MAX]; /* absolute */
    const struct run_request *request;
    int fd;     /* of the directory, locked */
    bool *done; /* [point * repeats + repeat] */
    unsigned done_count;
    bool is_complete; /* nothing is left to do */
    char begun[32];
    double seconds_before; /* time spent before the last interruption */
    uint64_t begun_ns;
};

/**
 * Open a run directory. `path` must be new or empty, or hold a run of the same experiment with the same options.
 *
 * Returns AREG_EINVAL (it holds something else), AREG_EBUSY (another process uses it), AREG_EIO or AREG_ENOMEM, with a
 * message in `why`.
 */
enum areg_error run_dir_open(struct run_dir *dir, const char *path, const struct run_request *request,
                             char why[WHY_TEXT_BYTES]) MUST_USE;
bool run_dir_is_done(const struct run_dir *dir, unsigned point, unsigned repeat);
/** Append the results of a trial, one `finished` for each group. Failed checks are also reported on stderr. AREG_EIO,
 * AREG_ENOMEM. */
enum areg_error run_dir_add(struct run_dir *dir, const struct finished_trial *finished,
                            char why[WHY_TEXT_BYTES]) MUST_USE;
/** Count the failed checks of all finished trials. AREG_EIO. */
enum areg_error run_dir_count_failed(const struct run_dir *dir, unsigned *failed_count,
                                     char why[WHY_TEXT_BYTES]) MUST_USE;
/** Mark the run as complete in its manifest. AREG_EIO. */
enum areg_error run_dir_complete(struct run_dir *dir, char why[WHY_TEXT_BYTES]) MUST_USE;
void run_dir_close(struct run_dir *dir);

/** "2026-11-23T23:28:00Z", or without separators for file names: "20261123T232800Z". */
void run_dir_print_time(bool for_names, char text[32]);

#endif
