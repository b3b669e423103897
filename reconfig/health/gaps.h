/* A member that has missed writes stores too little. So the size of the data is estimated from the other members. */
#ifndef RECONFIG_HEALTH_GAPS_H
#define RECONFIG_HEALTH_GAPS_H

#include "reconfig/health/shards.h"

/** The later the constant, the more a host may have missed. */
enum gaps {
    GAPS_NONE,
    GAPS_POSSIBLE, /* it is full, and may not have noticed the missed writes yet */
    GAPS_KNOWN,
};

enum gaps gaps_of_host(const struct host_asked *host);
/** The least gaps among the holders of the shard that serve; GAPS_KNOWN if there is none. */
enum gaps gaps_of_shard(const struct shard *shard, const struct host_asked *hosts, unsigned host_count);

#endif
