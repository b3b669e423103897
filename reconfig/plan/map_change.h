/*
 * Turns `apply` and `undo` into edits of the map. As in map_edit.h, false is a refusal, explained in `edit->why`.
 *
 * Without a map, reconfig/run/change/proposal.h applies the change to each shard's own configuration instead. A draft
 * of the map cannot do that job: it has one code, delta and kind for each pool and one address for each host, but
 * without a map an interrupted change leaves shards that differ in these. A draft also needs every shard to be
 * readable, and has no earlier map for `undo`. Both planners choose a shard's members with change_apply().
 */
#ifndef RECONFIG_PLAN_MAP_CHANGE_H
#define RECONFIG_PLAN_MAP_CHANGE_H

#include "reconfig/placement/map_edit.h"
#include "reconfig/plan/change.h"

/** Parse HOST@ADDRESS, or HOST, which leaves the address empty. */
bool map_host_parse(const char *word, struct map_host *host, char why[CHANGE_WHY_BYTES]) MUST_USE;

/**
 * Make a change in the chosen pools. A pool with exactly n hosts changes as it does without a map: n follows the number
 * of its hosts. A pool with more hosts keeps n, unless the change has a code. Hosts that no pool needs any more leave.
 *
 * @newcomers  The hosts that the change adds or puts in the place of others, in its order, with addresses and weights.
 */
bool map_change_apply(struct map_edit *edit, const struct change *change, const char *pool_name,
                      const struct map_host *newcomers) MUST_USE;

/** Whether the maps want the same configurations in the chosen pools, and the same racks and weights without a name. */
bool maps_want_alike(const struct map *a, const struct map *b, const char *pool_name);
/** Return to what an earlier map wants, in the same sense. Hosts that come back must have been added before. */
bool map_change_undo(struct map_edit *edit, const struct map *earlier, const char *pool_name) MUST_USE;

#endif
