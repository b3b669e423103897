/*
 * Compares the clock of a load with those of the hosts, so that histories of several machines can be checked together
 * (sim/history/clocks.h). A host's status shows its clock, which it read between the request and the reply.
 *
 * areg_ping() blocks, so it has a handle and a thread of its own.
 */
#ifndef LAB_LOAD_LOAD_CLOCK_H
#define LAB_LOAD_LOAD_CLOCK_H

#include "lab/load/load.h"
#include "sim/history/history.h"

struct load_clock;

/** Measure once, which takes about a second at most, and then regularly. Hosts that do not answer are no error. */
enum areg_error load_clock_create(struct load_clock **created, const struct load_options *options,
                                  char why[LOAD_WHY_BYTES]) MUST_USE;
/** Write a line of the history, with the clock's id and with the readings that no line has yet. Any thread may call. */
void load_clock_print(struct load_clock *clock, FILE *to, struct history_op op, const char *key);
/** It does not wait for hosts. NULL is allowed. */
void load_clock_destroy(struct load_clock *clock);

#endif
