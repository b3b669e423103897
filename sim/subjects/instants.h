/*
 * Consistent exports beside the transactions of sim/subjects/transactions.h (docs/internals/simulator.md, "Backups").
 * Each export counts as a transaction that reads all keys, so X1 checks it. B7 checks its request keys.
 */
#ifndef SIM_SUBJECTS_INSTANTS_H
#define SIM_SUBJECTS_INSTANTS_H

#include "sim/sim.h"

struct sim;

/** Add what such a run needs to options with `has_instants`. */
struct sim_options instants_shape(struct sim_options options);
/** Export again and again, while the clients work. These two do nothing in other runs. */
void instants_run_under_faults(struct sim *sim);
/** Without faults: export once, which must succeed. */
void instants_await(struct sim *sim);

#endif
