/* What areg-reconfig status shows of pools, of their rebalancing, and of capacity. Needs hosts_take_facts(). */
#ifndef RECONFIG_CLI_PRINT_POOL_TEXT_H
#define RECONFIG_CLI_PRINT_POOL_TEXT_H

#include "core/text/json_writer.h"
#include "reconfig/run/status/next_step.h"

#include <stdio.h>

/**
 * A line for each selected pool, and a few of its shards that are not healthy; with `is_verbose`, all shards. Until the
 * founding, a pool's shards mostly read the same, and stand in place of that line.
 */
void pools_print(FILE *to, const struct next_step *next, bool is_verbose);
/** The same for the pool whose first shard this is. The map's own pool also names the pools that are not ready. */
void pool_print(FILE *to, const struct next_step *next, const struct shard *first, bool is_verbose);
/** The lines "rebalancing: ...": the work that is left, what holds it up, and a pause or a rate limit. */
void rebalancing_print(FILE *to, const struct cluster_view *view);
/** A warning if the loss of the largest host could not be repaired. */
void capacity_print_warning(FILE *to, const struct cluster_view *view);

/** `"pools":[...],"rebalancing":{...},"capacity":{...}`. */
void pools_print_json(struct json_writer *json, const struct cluster_view *view);

#endif
