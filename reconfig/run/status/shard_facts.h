/* What the members of a shard report, in the form from which reconfig/plan/remedy.h decides. */
#ifndef RECONFIG_RUN_STATUS_SHARD_FACTS_H
#define RECONFIG_RUN_STATUS_SHARD_FACTS_H

#include "reconfig/health/view.h"
#include "reconfig/plan/remedy.h"

/** The shard must have a current configuration. Members that do not answer get `if_down`. */
struct shard_facts shard_facts_of(const struct cluster_view *view, const struct shard *shard, enum standing if_down);

#endif
