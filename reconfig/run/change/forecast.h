/* What `apply` would find out only while it runs, as far as `plan` can know it without changing anything. */
#ifndef RECONFIG_RUN_CHANGE_FORECAST_H
#define RECONFIG_RUN_CHANGE_FORECAST_H

#include "reconfig/run/admin.h"
#include "reconfig/run/change/proposal.h"

/**
 * Add a problem if the members would fail the check of reach.h. The proposal has passed proposal_check(). A host greets
 * only the members of configurations that it has joined, so a new host is assumed to reach all that are up.
 */
void forecast_reach(const struct admin *admin, const struct shards *shards, const struct proposal *proposal,
                    struct problems *problems);

#endif
