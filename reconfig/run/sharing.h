/* Hosts count the requests of all pools together. This finds out whether the counts of one pool's hosts are its own. */
#ifndef RECONFIG_RUN_SHARING_H
#define RECONFIG_RUN_SHARING_H

#include "client/health/shards.h"

/**
 * Whether another pool may have values on the hosts of the selected shards. A shard counts as empty only if a quorum
 * has listed it so within the timeout: any one member may have missed a write.
 */
bool sharing_is_possible(struct inquiry *inquiry, const struct shards *shards);

#endif
