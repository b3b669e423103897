/*
 * The targets of an experiment: comparisons that rows of points.csv should satisfy. Each row that a target selects
 * gives one row of checks.csv.
 *
 *   { where = "op=write hides_due=0"; wants = "ops_per_s>=0.85"; times = "op=write hides_due=1"; }
 *
 * With `times`, the number is a factor of the same column in the rows that `times` selects in the same repeat. The
 * strictest of these rows counts.
 */
#ifndef LAB_EXPERIMENT_TARGETS_H
#define LAB_EXPERIMENT_TARGETS_H

#include "core/cli/conf.h"
#include "lab/experiment/trial.h"

/** The name of these rows in checks.csv. */
#define TARGET_CHECK "target"

struct target_files {
    const char *config;
    const char *points;
    const char *checks;  /* is appended to */
    bool has_all_points; /* then a selection without rows misses its target; otherwise it is left out */
};

/** Validate the list "targets" of a file, if it has one. AREG_EINVAL with a message. */
enum areg_error targets_validate(const config_setting_t *root, char why[WHY_TEXT_BYTES]) MUST_USE;
/** Judge a complete run. Missed targets are also reported on stderr. AREG_EINVAL, AREG_EIO, AREG_ENOMEM. */
enum areg_error targets_judge(const struct target_files *files, char why[WHY_TEXT_BYTES]) MUST_USE;

#endif
