/*
 * The guard: which requests a key may send (docs/operate/secure.md). A driver asks it about every request, before
 * anything else sees that request. A denied request has no effect, and gets REPLY_DENIED; a CONFIRM gets no reply.
 */
#ifndef SERVER_REPLICA_GUARD_H
#define SERVER_REPLICA_GUARD_H

#include "core/cluster/map.h"
#include "core/message.h"

/** DENIAL_NONE, DENIAL_ROLE or DENIAL_PREFIX. `map` is the host's copy, which has the names of the pools; or NULL. */
enum denial guard_judge(const struct grant *grant, const struct map *map, const struct request *request) MUST_USE;
/** Whether the host needs a later map to know the request's pool. Then the request gets REPLY_BUSY, not a denial. */
bool guard_awaits_map(const struct grant *grant, const struct map *map, const struct request *request);
/** A permitted request as the tasks get it: with the sender's limits that still apply when they act for it. */
struct request guard_for_tasks(const struct grant *grant, const struct request *request);

#endif
