/*
 * Prints a violation as a timeline: one line for each operation involved, with a bar for its duration.
 *
 *     not linearizable by values alone: register "k1": each of two values must have come before the other one
 *       A  client 1  write  00000000000000a1  |=====|
 *       B  client 1  write  00000000000000a2              |=====|
 *       C  client 2  read   00000000000000a1                          |=====|
 *       A  load.jsonl:1: version 1.5e, 0.000000000 s .. 0.000000010 s, ok
 *       ...
 *
 * Bars are not to scale. Every start or end time gets its own column, so the order is visible even for a gap of one
 * nanosecond. An arrow marks an unknown end. The bars fit into 80 columns; the details below them may be wider.
 */
#ifndef SIM_HISTORY_TIMELINE_H
#define SIM_HISTORY_TIMELINE_H

#include "sim/history/atomicity.h"

/** "by versions", "by values alone". */
const char *checker_name(enum checker checker);

enum { CLOCK_SENTENCE_BYTES = 240 };

/** Why the history is not judged, and what to do. The finding must have a problem. Returns `text`. */
const char *clock_problem_sentence(const struct clock_finding *finding, char text[CLOCK_SENTENCE_BYTES]);

/**
 * Print the violation that a checker has found.
 *
 * @places  File and line of each operation of the violation, in the same order; NULL prints operation numbers.
 */
void timeline_print(FILE *to, const struct atomicity *atomicity, const struct verdict *verdict, enum checker checker,
                    const char *const *places);

/** The operations that timeline_print_serial() names, in the order of its `places`. Returns their number. */
unsigned timeline_serial_ops(const struct serial_finding *finding, uint32_t op_indices[2 * SERIAL_CYCLE_MAX]);
/** Print the violation of a history with transactions. For a cycle, each line gives the reason for one dependency. */
void timeline_print_serial(FILE *to, const struct atomicity *atomicity, const struct serial_finding *finding,
                           const char *const *places);

#endif
