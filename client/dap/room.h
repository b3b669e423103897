/*
 * What an ask does about members that are full (docs/internals/protocol.md, "Full hosts").
 */
#ifndef CLIENT_DAP_ROOM_H
#define CLIENT_DAP_ROOM_H

#include "client/dap/ask.h"

/** What a put of this value needs on one member: its fragment, and the handoffs for members that are down. */
uint32_t room_needed_bytes(const struct ask_options *options, size_t value_bytes);
/** Whether some members have answered a put's get-tag as full, and the others that have replied are no quorum. */
bool room_is_lacking(const struct ask *ask);
/** Whether such a get-tag has to wait for more members. The full ones are then asked again from time to time. */
bool room_is_awaited(struct ask *ask, uint64_t now_ns);
/** Whether a worker's put or a claim must fail with AREG_EFULL. */
bool room_is_refused(struct ask *ask, uint64_t now_ns);
/**
 * The value of `needed_bytes` in a claim to this member. A promise takes a record, and a full member may have missed
 * any number of registers. So a move lets it refuse, unless the others are no quorum or are late.
 */
uint32_t room_of_claim(const struct ask *ask, unsigned member_index);
/** The value of `may_exceed_quota` in a request to this member. */
bool room_may_exceed_quota(const struct ask *ask, unsigned member_index, enum message_kind kind);

#endif
