/*
 * Handoffs, asking half (docs/internals/protocol.md, "Handoffs"). handoff_put.c sends them in a put-data, and
 * handoff_get.c fetches them in a get-data. With a code that has none, these functions do nothing.
 */
#ifndef CLIENT_DAP_HANDOFF_H
#define CLIENT_DAP_HANDOFF_H

#include "client/dap/ask.h"

/*
 * A put-data waits at least this long after its quorum before it hands a member's fragment off. The hedge of a read is
 * too short for that: it would add load whenever disks are slow.
 */
#define HANDOFF_LATE_NS_MIN UINT64_C(20000000)

/* ---------------------------------------------------------------- put-data */

void handoff_begin(struct ask *ask, uint64_t now_ns);
/** The handoffs for a member's next request, without their checksum. */
struct put_handoffs handoff_choose(struct ask *ask, unsigned member_index);
/** Append these to the request's payload, which the ask then keeps until its next request. AREG_ENOMEM only. */
enum areg_error handoff_attach(struct ask *ask, struct request *request) MUST_USE;
/**
 * A quorum has acknowledged: whether the tag is complete. Otherwise this makes handoffs due, or sets `wake_ns`. It
 * fails the ask with AREG_EBUSY if the value has too few fragments for them, or with the reason for which the
 * members refuse them.
 */
bool handoff_complete(struct ask *ask, uint64_t now_ns);
/** Whether the ask is a put-data that has its quorum, and waits for members or their handoffs. */
bool handoff_is_awaited(const struct ask *ask);
/** Whether the put-data can go on without this member, which has promised a larger tag. */
bool handoff_can_replace(const struct ask *ask, unsigned member_index);

/** How promptly the members have answered a write. */
struct handoff_timing {
    struct voters judged; /* all but those that have refused, or were not connected */
    struct voters timely;
    uint64_t begun_ns;
    uint64_t late_ns; /* from then on, the others are late beside the quorum */
};

/** False unless the ask is the complete put-data of a write, which has sent a fragment to every member. */
bool handoff_time(const struct ask *ask, struct handoff_timing *timing);

/* ---------------------------------------------------------------- get-data */

/** Forget which members have handoffs of this tag. */
void handoff_forget(struct candidate *candidate);
/** Take the handoffs of the entry `index` of a reply, and the fragment that was asked for. */
void handoff_note(const struct ask *ask, struct candidate *candidate, unsigned member_index, const struct reply *reply,
                  unsigned index);
/** The positions whose fragments a holder can still deliver in this round. */
struct voters handoff_sources(const struct candidate *candidate);
/** Whether a holder may still deliver the fragment of this position in time. If necessary, this asks one for it. */
bool handoff_expect(struct ask *ask, const struct candidate *target, unsigned position, uint64_t now_ns);

#endif
