/* Puts the holds of object pools (client/call/object/hold.h) for a rescue. */
#ifndef RECONFIG_RUN_HOLDS_H
#define RECONFIG_RUN_HOLDS_H

#include "reconfig/run/rescue_checks.h"

/** Whether the rescue may take back names of objects in this pool; NULL: in any. */
bool holds_are_needed(const struct rescue_checks *checks, const struct pool *pool);
/** False: a hold may be missing, because the map's shard has not answered within a few seconds. */
bool holds_put(const struct rescue_checks *checks);

#endif
