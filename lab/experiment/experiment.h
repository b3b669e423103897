/*
 * Reads experiment files, which describe a question, a cluster, a load, the settings to sweep, and the checks. Each
 * combination of swept values is a point, and each repeat of a point is a trial. The syntax is libconfig's; see
 * docs/research/experiments.md.
 *
 * The whole file is validated before anything runs. Errors name the file and the line.
 */
#ifndef LAB_EXPERIMENT_EXPERIMENT_H
#define LAB_EXPERIMENT_EXPERIMENT_H

#include "lab/experiment/settings.h"
#include "lab/remote/testbed.h"

#include <linux/limits.h>

enum {
    EXPERIMENT_NAME_BYTES = 64,
    EXPERIMENT_TITLE_BYTES = 160,
    EXPERIMENT_QUESTION_BYTES = 1024,
    EXPERIMENT_SWEEP_MAX = 6,
    EXPERIMENT_VALUE_MAX = 64,    /* values of one sweep */
    EXPERIMENT_POINT_MAX = 10000, /* of the cross product */
    EXPERIMENT_REPEAT_MAX = 1000,
    EXPERIMENT_SET_MAX = 32,
};

const char *experiment_backend_name(enum experiment_backend backend);

/** The checks that each trial must pass, as bits of `checks`. */
enum experiment_check {
    CHECK_LINEARIZABLE = 1 << 0, /* the recorded history, by both checkers */
    CHECK_NO_FAILURES = 1 << 1,
    CHECK_WITHIN_BOUNDS = 1 << 2,    /* every measurement that has a bound */
    CHECK_UNCONTENDED = 1 << 3,      /* operations cost no more than they do without contention */
    CHECK_PARTIAL_READS = 1 << 4,    /* of functions: none with transactions, and some without */
    CHECK_REPEATED_EFFECTS = 1 << 5, /* likewise */
    CHECKS_OF_FUNCTIONS = CHECK_PARTIAL_READS | CHECK_REPEATED_EFFECTS,
};

/** The bounds to print beside the measurements, as bits of `bounds`. */
enum experiment_bound {
    BOUND_ROUNDS = 1 << 0,
    BOUND_SENT = 1 << 1,
    BOUND_RECEIVED = 1 << 2,
    BOUND_STORAGE = 1 << 3,
    BOUND_LATENCY = 1 << 4,
};

struct sweep {
    char setting[SETTING_NAME_BYTES];
    unsigned line; /* in the file */
    unsigned value_count;
    char values[EXPERIMENT_VALUE_MAX][SETTING_VALUE_BYTES];
};

/** One --set, such as "workload.keys=10". It overrides the file, including its sweeps. */
struct experiment_set {
    char setting[SETTING_NAME_BYTES];
    char value[SETTING_VALUE_BYTES];
};

struct experiment_options {
    bool is_full;             /* use the `full` values of sweeps, and `repeats_full` */
    unsigned repeats;         /* 0: as the file says */
    const char *testbed_path; /* replaces the file's testbed; NULL: none */
    bool is_real;             /* real processes instead of the simulator; a testbed implies it */
    bool keeps_models;        /* instead, the simulator and the model stay on this machine */
    bool asks_cluster;        /* a running cluster is asked for its settings */
    unsigned set_count;
    struct experiment_set sets[EXPERIMENT_SET_MAX];
};

struct experiment {
    char name[EXPERIMENT_NAME_BYTES]; /* of the file, without .cfg */
    char path[PATH_MAX];
    char title[EXPERIMENT_TITLE_BYTES];
    char question[EXPERIMENT_QUESTION_BYTES];
    enum experiment_backend backend;
    unsigned repeats;
    unsigned checks;
    unsigned bounds;
    struct trial defaults;  /* before sweeps and settings_settle() are applied */
    struct testbed testbed; /* `defaults` points to it, if there is one */
    unsigned sweep_count;
    struct sweep sweeps[EXPERIMENT_SWEEP_MAX];
    unsigned point_count;
};

/** False if a --set has replaced a sweep. */
bool experiment_has_all_points(const struct experiment *experiment, const struct experiment_options *options);

/** Parse "NAME=VALUE". Returns AREG_EINVAL with a message for an unknown name or an invalid value. */
enum areg_error experiment_set_parse(const char *text, struct experiment_set *set, char why[WHY_TEXT_BYTES]) MUST_USE;

/**
 * Read a file and validate the trial of each of its points.
 *
 * Returns  AREG_EINVAL (`why` is "FILE:LINE: sentence"), AREG_EIO.
 */
enum areg_error experiment_load(const char *path, const struct experiment_options *options,
                                struct experiment *experiment, char why[WHY_TEXT_BYTES]) MUST_USE;

/** Build the trial for `point` < `point_count`. The caller sets its seed, history path and directory. */
void experiment_trial(const struct experiment *experiment, unsigned point, struct trial *trial);
/** The same with the load of `group` < trial_load_count(), instead of the first. */
void experiment_group_trial(const struct experiment *experiment, unsigned point, unsigned group, struct trial *trial);
/** The swept values of a point: "cluster.code = rs:5,3, workload.value = 64KiB"; "" without sweeps. Returns `text`. */
enum { EXPERIMENT_LABEL_BYTES = 512 };
const char *experiment_label(const struct experiment *experiment, unsigned point, char text[EXPERIMENT_LABEL_BYTES]);

#endif
