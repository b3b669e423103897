/*
 * While a host is replaced by one with its id and another address, both may run. The old one, the predecessor, serves
 * the shards that have not moved yet.
 */
#ifndef RECONFIG_HEALTH_PREDECESSORS_H
#define RECONFIG_HEALTH_PREDECESSORS_H

#include "reconfig/health/shards.h"

/** Set `predecessor` in the hosts that have one. They have been asked. AREG_ENOMEM, and the errors of hosts_ask(). */
enum areg_error predecessors_ask(struct inquiry *inquiry, const struct shards *shards, struct host_asked *hosts,
                                 unsigned host_count) MUST_USE;

#endif
