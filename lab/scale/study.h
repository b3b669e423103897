/*
 * The studies that scale_run() chooses from. Each fills in the rows and the checks of a result.
 */
#ifndef LAB_SCALE_STUDY_H
#define LAB_SCALE_STUDY_H

#include "lab/scale/field.h"

/** `field` is the modelled cluster, before any change; empty for study_simulator(), whose runs make their own. */
typedef enum areg_error study_fn(const struct scale_options *options, struct field *field, struct scale_result *result);
study_fn study_balance, study_movement, study_recovery, study_slow_hosts, study_simulator;

/** Columns that all studies begin with, and those of the table of limits. */
#define STUDY_COLUMNS "study", "hosts", "racks", "shards", "code", "placement"
extern const char *const study_limit_columns[];
enum { STUDY_RECOVERY_ROWS = 10 };
/** The number of runs, and so of rows, of the study "simulator". */
unsigned study_simulator_rows(const struct scale_options *options);

/** Begin a row, and fill in STUDY_COLUMNS. */
void study_row(const struct scale_options *options, struct scale_result *result);
/** Begin a row of a table, and fill in its cells. */
void scale_row(struct scale_table *table);
void scale_cell_text(struct scale_table *table, const char *column, const char *text);
void scale_cell_count(struct scale_table *table, const char *column, uint64_t count);
void scale_cell_number(struct scale_table *table, const char *column, double number);
/** Add a check: `measured` is at most `bound`. */
void scale_check_most(struct scale_result *result, const char *name, double measured, double bound, const char *detail);
/** Whether the study uses the real placement algorithm. Only its guarantees are checked. */
bool study_is_settled(const struct scale_options *options);

#endif
