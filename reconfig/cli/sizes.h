/* Estimates the sizes of shards. Hosts report only their totals, so a few listings tell small pools from large ones. */
#ifndef RECONFIG_CLI_SIZES_H
#define RECONFIG_CLI_SIZES_H

#include "client/health/view.h"

/** The bytes on disk of one copy of a shard's values, by the position of its pool in the view's map. AREG_ENOMEM. */
enum areg_error sizes_estimate(struct inquiry *inquiry, const struct cluster_view *view,
                               double shard_bytes[POOL_COUNT_MAX + 1]) MUST_USE;

#endif
