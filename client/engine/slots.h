/*
 * The memory of a client's operations. A slot gets it when it is taken, and keeps it for reuse until a sweep.
 */
#ifndef CLIENT_ENGINE_SLOTS_H
#define CLIENT_ENGINE_SLOTS_H

#include "client/engine/engine.h"

enum { SPARE_SLOT_COUNT = 2 }; /* for the lookup of a pool, and for a trailing write */

/** A free operation, whose id names its slot. NULL: out of memory. */
struct operation *slots_take(struct client *client);
/** Release the operation's resources, except the ask's memory. */
void slots_release(struct operation *operation);
/** Free the memory of unused slots, so that a client does not stay as large as in its busiest moment. */
void slots_vacate_unused(struct client *client);
void slots_vacate_all(struct client *client);

#endif
