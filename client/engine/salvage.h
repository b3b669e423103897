/* What a client has seen of the rescues of a pool. */
#ifndef CLIENT_ENGINE_SALVAGE_H
#define CLIENT_ENGINE_SALVAGE_H

#include "client/engine/client.h"

/**
 * When the latest rescue began, since 1970; 0: none is known. A shard shows its rescue only until its next change. Asks
 * no host, so it is as recent as the last operation in each shard.
 */
uint64_t client_known_rescue_ns(const struct client *client, const struct pool *pool);

#endif
