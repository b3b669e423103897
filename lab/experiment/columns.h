/*
 * The columns of points.csv: the settings of a point, its measurements, and their theoretical bounds.
 *
 * The bounds are the latency bounds that the simulator checks, and the paper's cost theorems; they hold whatever other
 * clients do. A quantity without a bound has an empty cell.
 */
#ifndef LAB_EXPERIMENT_COLUMNS_H
#define LAB_EXPERIMENT_COLUMNS_H

#include "lab/experiment/experiment.h"

/** One trial of one point; with groups, one group's part of it. */
struct finished_trial {
    unsigned point;
    unsigned repeat;
    unsigned bounds; /* bits of enum experiment_bound */
    const struct trial *trial;
    const struct measurement *measurement; /* NULL with the backend "scale" */
    const struct scale_result *scale;      /* NULL with the other backends */
};

/** The bounds for one kind of operation; that of storage covers both kinds. NAN: no bound exists, or none is wanted. */
struct bounds {
    double rounds;
    double sent_values;
    double received_values;
    double stored_values;
    double latency_us;
};
struct bounds columns_bounds(const struct finished_trial *finished, enum load_kind kind);

/** Whether the trial's clients do operations of this kind: then it has a row. */
bool columns_has(const struct trial *trial, enum load_kind kind);

/** The cell of the column `op`: "read", "write", "update", "request", or with a group "bulk.read". */
struct op_name {
    char text[2 * TRIAL_GROUP_NAME_BYTES];
};
struct op_name columns_op(const struct trial *trial, enum load_kind kind);

/** The header line of points.csv. */
const char *columns_head(void);
/** Print the header line of points.csv. */
void columns_print_head(FILE *to);
void columns_print_row(const struct finished_trial *finished, enum load_kind kind, FILE *to);
/** Print a number as a CSV cell; NAN gives an empty cell. */
void columns_print_number(double number, FILE *to);
/** Print a text as a quoted CSV cell. */
void columns_print_text(const char *text, FILE *to);

#endif
