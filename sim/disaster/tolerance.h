/*
 * Runs that check the tolerance which `status` reports (docs/internals/simulator.md, "The reported tolerance"). They
 * have long outages and hosts that stay full, with audits (audit.h) in between.
 */
#ifndef SIM_DISASTER_TOLERANCE_H
#define SIM_DISASTER_TOLERANCE_H

#include "sim/sim.h"

struct sim;

/** Choose what such a run needs, as far as the options leave it open. */
struct sim_options tolerance_shape(struct sim_options options);
/** The phase with faults. Returns false if it has ended the run by destroying hosts. */
bool tolerance_run_under_faults(struct sim *sim);

#endif
