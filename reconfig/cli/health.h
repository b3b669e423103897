/*
 * How many more hosts a shard can lose, given those that are down.
 */
#ifndef RECONFIG_CLI_HEALTH_H
#define RECONFIG_CLI_HEALTH_H

#include "reconfig/cli/shards.h"

enum health {
    HEALTH_GOOD,     /* all members are up, and a failure is tolerated */
    HEALTH_DEGRADED, /* some members are down, but another failure is tolerated */
    HEALTH_AT_RISK,  /* available, but the next failure may end that */
    HEALTH_STOPPED,  /* no quorum, or the configuration cannot be read */
};

struct shard_health {
    enum health health;
    unsigned up_count; /* of the members of the finalized configuration */
    int spare_count;   /* further failures tolerated, also by the pending configuration; negative: no quorum */
};

/** The health of a shard, counting the hosts in `stopped` as down. */
struct shard_health shard_health(const struct shard *shard, const struct host_asked *hosts, unsigned host_count,
                                 const struct host_id *stopped, unsigned stopped_count);

/** "healthy", "degraded", "at risk", "unavailable". */
const char *health_name(enum health health);
/** The name in JSON documents: "at_risk". */
const char *health_json_name(enum health health);
enum exit_code health_exit_code(enum health health);

#endif
