/*
 * The direct put, asking half (docs/internals/protocol.md, "Direct puts"): a put-data whose first requests also stand
 * for the claim. Once k members have taken it, it goes on as an ordinary put-data, also to those that have declined it.
 * If k members do not take it, the ask fails with AREG_ESTALE.
 */
#ifndef CLIENT_DAP_DIRECT_PUT_H
#define CLIENT_DAP_DIRECT_PUT_H

#include "client/dap/ask.h"

/** Whether this reply to a direct put is a refusal that another such request would not change. */
bool direct_put_is_declined(const struct ask *ask, enum reply_status status);
void direct_put_note_declined(struct ask *ask, unsigned member_index, uint64_t now_ns);
/** Call it first after each event. It does nothing in other asks. */
void direct_put_decide(struct ask *ask, uint64_t now_ns);

#endif
