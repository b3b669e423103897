/* Puts the holds of object pools (client/call/object/hold.h) for a rescue. */
#ifndef RECONFIG_CLI_HOLDS_H
#define RECONFIG_CLI_HOLDS_H

#include "reconfig/cli/triage.h"

/** Whether the rescue may take back names of objects in this pool; NULL: in any. */
bool holds_are_needed(const struct triage *triage, const struct pool *pool);
/** False: a hold may be missing, because the map's shard has not answered within a few seconds. */
bool holds_put(const struct triage *triage);

#endif
