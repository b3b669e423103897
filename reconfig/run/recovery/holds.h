/*
 * Puts the holds of object pools (client/call/object/hold.h) for a rescue.
 *
 * Hosts delete the pieces of an object that its name does not refer to, and a rescue can set a name back. For example,
 * an upload is committed, and then `rescue --force` restores the name as it was before the commit. The pieces now look
 * like those of an abandoned upload, but they may be the only copy of the object. A hold stops their collection.
 *
 * - A rescue needs holds only with --force or --on-lost, and only for the selected object pools.
 * - Holds are registers in the map's shard. If that shard needs force, or any shard is created anew, all object pools
 *   get a hold.
 * - The map's shard is rescued first, then the holds are put, and only then are the other shards rescued. While the
 *   map's shard is down, no host collects, so the rescue goes on, and puts the holds at its end.
 * - The rescue never deletes a hold. The admin does, with `areg collect`, when the recovery is complete.
 */
#ifndef RECONFIG_RUN_RECOVERY_HOLDS_H
#define RECONFIG_RUN_RECOVERY_HOLDS_H

#include "reconfig/run/recovery/rescue_checks.h"

/** Whether the rescue may take back names of objects in this pool; NULL: in any. */
bool holds_are_needed(const struct rescue_checks *checks, const struct pool *pool);
/** False: a hold may be missing, because the map's shard has not answered within a few seconds. */
bool holds_put(const struct rescue_checks *checks);

#endif
