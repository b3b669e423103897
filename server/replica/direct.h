/*
 * When a host offers and takes direct puts (docs/internals/protocol.md, "Direct puts"). Their test is in
 * server/dap/claim.c.
 *
 * A claim shows that there is room before the value is sent. For a direct put, the offer in an earlier reply does.
 */
#ifndef SERVER_REPLICA_DIRECT_H
#define SERVER_REPLICA_DIRECT_H

#include "server/replica/engine.h"

/** For a reply of the reading thread. */
bool direct_is_offered(const struct replica *replica, const struct config *config);
/** For the reply to a put that the writer has just stored. */
bool direct_is_offered_after_put(struct replica *replica, const struct seat *seat);
/** Whether a correct client may send this entry in a direct put. */
bool direct_fits(const struct config *config, const struct entry *entry);

#endif
