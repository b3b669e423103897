/* Hosts count the requests of all pools together. This finds out whether the counts may include other pools. */
#ifndef RECONFIG_RUN_TUNING_SHARING_H
#define RECONFIG_RUN_TUNING_SHARING_H

#include "reconfig/health/shards.h"

enum sharing {
    SHARING_NONE,
    SHARING_FOUND,
    SHARING_UNKNOWN, /* a shard could not be listed */
};

/**
 * Look for a value of another pool on the hosts of the selected shards. It asks quorums, because any one member may
 * have missed a write. Each page of keys gets the whole timeout.
 */
enum sharing sharing_find(struct inquiry *inquiry, const struct shards *shards);

#endif
