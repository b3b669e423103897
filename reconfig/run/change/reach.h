/*
 * Checks from the hosts' status that they can reach each other. The admin may reach all hosts while a firewall or a
 * wrong address keeps them apart.
 */
#ifndef RECONFIG_RUN_CHANGE_REACH_H
#define RECONFIG_RUN_CHANGE_REACH_H

#include "reconfig/health/shards.h"

/**
 * Check that each of `members` of the pending configuration has, within the last `age_ms_max`, heard from a quorum of
 * the pending and of the current configuration, and been heard by a quorum of the pending one. Hosts whose release does
 * not report this pass.
 *
 * @why  On failure "s1 cannot reach s5 at tcp://..."; otherwise empty.
 */
bool reach_is_proven(const struct shard *shard, struct voters members, const struct host_asked *hosts,
                     unsigned host_count, uint64_t age_ms_max, char *why, size_t why_bytes);

#endif
