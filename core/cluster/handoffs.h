/*
 * A handoff is a member's fragment that another member stores beside its own (docs/internals/protocol.md, "Handoffs").
 * Only codes with code_hands_off() have them. Such a code tolerates f = n - k failures.
 *
 * A position is covered if its own member has the fragment, or if f + 1 others have it as a handoff. A tag is complete
 * when a write quorum has it, and all positions are covered.
 */
#ifndef CORE_CLUSTER_HANDOFFS_H
#define CORE_CLUSTER_HANDOFFS_H

#include "core/cluster/code.h"

/** In place of a member's handoffs: it counts as having every fragment. */
#define HANDOFFS_ALL ((struct voters){UINT32_MAX})

/** The handoffs of one tag, on all members. A zeroed struct has none. */
struct handoffs {
    struct voters whole;                     /* members that count as having every fragment */
    struct voters positions;                 /* those that have a holder */
    struct voters holders[MEMBER_COUNT_MAX]; /* for each position, the members that have its fragment as a handoff */
};

/** A member has the fragments of these positions, or HANDOFFS_ALL. */
void handoffs_add(struct handoffs *handoffs, unsigned member_index, struct voters positions);
/** How many holders cover a position. */
unsigned handoffs_holder_count(struct code code);
/**
 * The positions that are not covered, if the members in `listed` have their own fragments, and those in `whole` have
 * all. Always empty for a code without handoffs.
 */
struct voters handoffs_uncovered(const struct handoffs *handoffs, struct code code, struct voters listed,
                                 struct voters whole);

/** Continue the checksum of a request's handoffs with that of the next fragment. It begins as 0. */
static inline uint32_t handoffs_checksum(uint32_t checksum, uint32_t fragment_checksum)
{
    return checksum * 31 + fragment_checksum;
}

#endif
