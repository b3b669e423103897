/* Asks hosts for the latest finalized configuration of a shard (HINT). The engine adopts what they show. */
#ifndef CLIENT_ENGINE_LOCATE_H
#define CLIENT_ENGINE_LOCATE_H

#include "client/engine/client.h"

/** A round of asking lasts this long. */
#define HINT_NS_AGAIN UINT64_C(250000000)

/** Ask all hosts for the shard's latest finalized configuration, unless that was done a moment ago. */
void sequence_want_hint(struct client *client, uint32_t shard, uint64_t now_ns);
/** The latest finalized configuration that the engine knows, or NULL. Lent until the next event. */
const struct config *sequence_known_config(const struct client *client, uint32_t shard);

#endif
