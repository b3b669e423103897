/* Whether the other members know a host with its present data directory, as far as its own configurations show. */
#ifndef SERVER_REPLICA_RECOGNITION_H
#define SERVER_REPLICA_RECOGNITION_H

#include "server/replica/config_snapshot.h"

/** Whether the other members have yet to accept this incarnation in a configuration that is in use. */
bool recognition_is_awaited(const struct config_snapshot *configs);
/** The same, or a finalized configuration names another incarnation of the host. */
bool recognition_is_lacking(const struct config_snapshot *configs, const struct host_id *id, uint64_t incarnation);

#endif
