/*
 * The guard: which requests a key may send (docs/operate/secure.md). A driver asks it about every request, before
 * anything else sees that request. A denied request has no effect, and gets REPLY_DENIED; a CONFIRM gets no reply.
 */
#ifndef SERVER_REPLICA_GUARD_H
#define SERVER_REPLICA_GUARD_H

#include "core/message.h"

/** DENIAL_NONE, DENIAL_ROLE or DENIAL_PREFIX. */
enum denial guard_judge(const struct grant *grant, const struct request *request) MUST_USE;

#endif
