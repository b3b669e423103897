/*
 * Estimates the sizes of pools. Hosts report only their totals, so the first page of keys of some shards is read. That
 * measures a small pool; the large ones share the bytes that remain.
 */
#ifndef RECONFIG_RUN_MAP_SIZES_H
#define RECONFIG_RUN_MAP_SIZES_H

#include "reconfig/health/view.h"

struct pool_size {
    bool is_known; /* some shard was listed; otherwise only the last field is set */
    double register_count;
    double value_bytes; /* of all values */
    double shard_bytes; /* k times what one member stores of one shard */
};

/** Fill in `sizes`, by the positions of the pools in the view's map. Call hosts_take_facts() first. AREG_ENOMEM. */
enum areg_error sizes_estimate(struct inquiry *inquiry, const struct cluster_view *view,
                               struct pool_size sizes[POOL_COUNT_MAX + 1]) MUST_USE;

#endif
