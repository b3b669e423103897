/* Estimates the sizes of shards. Hosts report only their totals, so a few listings tell small pools from large ones. */
#ifndef RECONFIG_CLI_SIZES_H
#define RECONFIG_CLI_SIZES_H

#include "client/health/view.h"
#include "core/shard_table.h"

/** Give each shard of the view a slot of type double: what it takes on the disk of one member. AREG_ENOMEM. */
enum areg_error sizes_estimate(struct inquiry *inquiry, const struct cluster_view *view,
                               struct shard_table *table) MUST_USE;

#endif
