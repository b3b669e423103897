/* Runs an experiment's checks on one trial. Each check gives one row of checks.csv. */
#ifndef LAB_EXPERIMENT_CHECKS_H
#define LAB_EXPERIMENT_CHECKS_H

#include "lab/experiment/columns.h"

/** Print the header line of checks.csv. */
void checks_print_head(FILE *to);

/**
 * Run the checks selected by `checks` (bits of enum experiment_check), and print a row for each.
 *
 * @failed  Gets one message for each failed check; may be NULL.
 * Returns  The number of failed checks.
 */
unsigned checks_print(const struct finished_trial *finished, unsigned checks, FILE *to, FILE *failed);

#endif
