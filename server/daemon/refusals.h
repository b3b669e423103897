/*
 * Counts the connections and requests that a host refuses, and logs each kind of refusal once for each caller. A
 * caller is known by its key, or else by its address. Each kind has its own rate limit, so that a flood of one kind
 * does not hide the others. Any thread may call these functions.
 */
#ifndef SERVER_DAEMON_REFUSALS_H
#define SERVER_DAEMON_REFUSALS_H

#include "core/message.h"
#include "net/daemon/log_limit.h"
#include "net/server/gate.h"

struct refusals;

/** The log must outlive it. NULL if out of memory. */
struct refusals *refusals_create(const struct log *log);
/** NULL is allowed. */
void refusals_destroy(struct refusals *refusals);

void refusals_note(struct refusals *refusals, uint64_t now_ns, enum refusal refusal, const struct caller *caller);
/** `denial` is DENIAL_ROLE or DENIAL_PREFIX. */
void refusals_note_denied(struct refusals *refusals, uint64_t now_ns, enum denial denial, const struct caller *caller,
                          enum role role, const struct request *request);

struct refusal_figures {
    uint64_t counts[REFUSAL_COUNT];
    uint64_t denied_count;
};
void refusals_figures(struct refusals *refusals, struct refusal_figures *figures);

#endif
