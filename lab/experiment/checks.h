/* Runs an experiment's checks on one trial. Each check gives one row of checks.csv. */
#ifndef LAB_EXPERIMENT_CHECKS_H
#define LAB_EXPERIMENT_CHECKS_H

#include "lab/experiment/columns.h"

/** Run the `checks` (bits of enum experiment_check). Each prints a row, and a failed one also a message on stderr. */
void checks_print(const struct finished_trial *finished, unsigned checks, FILE *to);

#endif
