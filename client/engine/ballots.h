/*
 * How an operation in a decided configuration gets along with its rivals: its ballots and its pauses
 * (docs/internals/protocol.md, "Backoff"). Safety needs only that ballots rise.
 */
#ifndef CLIENT_ENGINE_BALLOTS_H
#define CLIENT_ENGINE_BALLOTS_H

#include "client/engine/engine.h"

/** Set the operation's ballot above all tags and promises that it has seen. */
void ballots_raise(struct client *client, struct operation *operation);
/** Until when to let a rival finish: a random number of rounds from now. */
uint64_t ballots_end_of_pause(struct client *client, struct operation *operation, uint64_t now_ns);
/** When to look again, after a step that has found an intent. */
uint64_t ballots_end_of_wait(struct client *client, const struct operation *operation, uint64_t now_ns);

#endif
