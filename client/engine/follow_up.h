/*
 * Follow-up puts (docs/internals/protocol.md, "Intents"). No ballot lies between (z, w) and (z, w + 1), so one claim
 * covers both. The handle remembers its intents and its puts with `has_follow_up`. Its next write on such a version
 * needs no claim.
 *
 * Such a put is one round, and takes effect even if the handle then rests. So the last write of a commit may *trail*:
 * it answers AREG_EMAYBE at once, and goes on outside `inflight_max`. A handle has one such write at a time.
 */
#ifndef CLIENT_ENGINE_FOLLOW_UP_H
#define CLIENT_ENGINE_FOLLOW_UP_H

#include "client/engine/engine.h"

/** Choose the `w` of the operation's ballots. The put of an intent also reserves those of its follow-up puts. */
void follow_up_choose_w(struct client *client, struct operation *operation);
/** The write has found its own version complete. Remember it, if a put may follow and there is memory. */
void follow_up_remember(struct client *client, const struct operation *operation);
/** If the write can follow a remembered put, make that put its found value, and set its ballot. */
bool follow_up_resume(struct client *client, struct operation *operation);
/** Let a write that has just begun trail, if it needs nothing more of the handle than to be sent. */
void follow_up_trail(struct client *client, struct operation *operation);
void follow_up_fini(struct client *client);

#endif
