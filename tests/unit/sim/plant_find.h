/* Looking for planted bugs with seeds in order. */
#ifndef TESTS_SIM_PLANT_FIND_H
#define TESTS_SIM_PLANT_FIND_H

#include "sim/sim.h"

/* Try ten times the average number of seeds needed. The chance of missing a bug is then about 1 in 20,000. */
enum { PLANT_SAFETY = 10 };

/* What has been found so far. */
struct plant_finding {
    uint64_t seed; /* the seed that is running */
    struct sim_report report;
};

/** A small cluster on machines, with only these bits of enum hardware_fault; 0: the seed chooses them. */
struct sim_options plant_machine_options(uint32_t hardware_faults);
/** Run consecutive seeds, starting with that of the options, until a check fails. */
void plant_run_seeds(struct plant_finding *finding, const struct sim_options *options, uint64_t seed_count);
/** The same, and fail the test if one does. */
void plant_assert_none_found(const struct sim_options *options, uint64_t seed_count);
/** Search for each bug with a nonzero `seeds_needed`, and print the results. Returns the number of bugs not found. */
unsigned plant_find_all(const struct sim_options *options, const unsigned seeds_needed[PLANT_COUNT]);

#endif
