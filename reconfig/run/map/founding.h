/* The founding of the map, as a command sees it: which map it would give, what prevents it, and carrying it out. */
#ifndef RECONFIG_RUN_MAP_FOUNDING_H
#define RECONFIG_RUN_MAP_FOUNDING_H

#include "reconfig/health/first_map.h"
#include "reconfig/run/change/proposal.h"

/**
 * Read the map, the configurations and the hosts' status. Until the founding, `*map` is the map that it would give,
 * with the serial number 0. Drop `map` and `view` in any case.
 */
enum exit_code admin_survey(struct admin *admin, struct map **map, struct cluster_view *view) MUST_USE;
/** The same with the latest copy of the map that a host has, which needs no quorum. */
enum exit_code admin_survey_copies(struct admin *admin, struct map **map, struct cluster_view *view) MUST_USE;
/** Add the reasons why the map cannot be founded now. */
void founding_check(const struct cluster_view *view, struct problems *problems);
/** Found the map that admin_survey() has given. */
enum exit_code founding_run(const struct admin *admin, const struct map *forecast) MUST_USE;
/** Complete a founding that another command has begun. */
enum exit_code founding_complete(struct admin *admin) MUST_USE;

#endif
