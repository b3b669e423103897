/*
 * An ask normally needs a quorum. It does without the members that cannot give an answer: those whose record of the
 * register is corrupt, and those that a rescue has declared gone (docs/internals/protocol.md, "Lost registers").
 */
#ifndef CLIENT_DAP_EXCUSE_H
#define CLIENT_DAP_EXCUSE_H

#include "client/dap/ask.h"

/** A member has replied REPLY_CORRUPT. */
void excuse_note_corrupt(struct ask *ask, unsigned member_index);
/**
 * Set `is_excusing` by the replies so far. A put-data fails with AREG_ECORRUPT if the intact members are no quorum. A
 * move has no deadline, so it also fails if one of them is late; the worker then tries again.
 */
void excuse_members(struct ask *ask, uint64_t now_ns);
/** Whether the replies so far are enough to go on. */
bool excuse_has_quorum(const struct ask *ask);
/** Whether every write quorum includes a member that has replied. Otherwise any tag may have completed unseen. */
bool excuse_meets_all_writes(const struct ask *ask);
/** The members whose reply is still worth waiting for. */
struct voters excuse_hopes(const struct ask *ask);

#endif
