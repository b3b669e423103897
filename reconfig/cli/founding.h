/* The founding of the map, as a command sees it: what it would give, what prevents it, and carrying it out. */
#ifndef RECONFIG_CLI_FOUNDING_H
#define RECONFIG_CLI_FOUNDING_H

#include "reconfig/cli/proposal.h"

/**
 * The map that the founding would give now, sealed. Its hosts, weighted by capacity, are the members and the spare
 * hosts of the cluster file. A pool that has all of them is on all hosts. It fails if a configuration is unknown.
 */
enum exit_code founding_forecast(const struct admin *admin, const struct cluster_view *view, struct map **map) MUST_USE;
/** Whether a host is in the cluster file, but in no configuration, present or first. */
bool host_is_spare(const struct cluster *cluster, const struct host_asked *host);
/** Add the reasons why the map cannot be founded now. */
void founding_check(const struct cluster_view *view, struct problems *problems);
/** Found the map, or complete its founding. */
enum exit_code founding_run(const struct admin *admin, const struct map *forecast) MUST_USE;

/**
 * A host's default weight is its capacity, in the unit that the weights of the map's hosts have: at first GiB. If
 * `host` is NULL or has reported no capacity, it is their mean weight.
 */
uint32_t default_weight(const struct map *map, const struct cluster_view *view, const struct host_asked *host);
/** The used and the free bytes together; 0: unknown. `host` may be NULL. */
uint64_t capacity_bytes(const struct host_asked *host);

#endif
