/* Checks that the members that stay in a change have room for a second copy of their records (core/cluster/copies.h).
 */
#ifndef RECONFIG_RUN_CHANGE_COPY_ROOM_H
#define RECONFIG_RUN_CHANGE_COPY_ROOM_H

#include "reconfig/run/change/proposal.h"

/** An estimate of what the host copies when one of its shards of this pool changes. */
uint64_t copy_room_shard_bytes(const struct host_asked *host, const struct map *map, const struct pool *pool);
/** Add a problem if the copies go far beyond the host's room. If that `is_allowed`, it has the code EXIT_CODE_OK. */
void copy_room_check(struct problems *problems, const struct host_asked *host, uint64_t copy_bytes, bool is_allowed);
/** For a change without a map: check the host, and lower the pace of the plans to what it has room for. */
void copy_room_plan(const struct admin *admin, const struct shards *shards, struct proposal *proposal,
                    const struct host_asked *host, struct problems *problems);

#endif
