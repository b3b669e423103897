/* A world whose pools are given, as a study needs it. */
#ifndef SIM_STUDY_LAYOUT_H
#define SIM_STUDY_LAYOUT_H

#include "sim/inside.h"

/** All pools are like the first. Each has consecutive keys; the counts add up to the options' `key_count`. */
struct sim_layout {
    unsigned key_counts[SIM_POOL_MAX];
};

/** Like sim_create(). Without a layout, the seed chooses the further pools, and keys go to the pools in turn. */
struct sim *sim_create_laid_out(const struct sim_options *options, const struct sim_layout *layout,
                                struct sim_report *report);

/** Whether this is a study of several pools. Agents learn in such runs for a long time, so they must be cheap. */
static inline bool sim_has_tenants(const struct sim *sim)
{
    return sim->listener && sim->options.pool_count > 1;
}

#endif
