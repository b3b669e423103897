/*
 * Sets of members, and quorum sizes. Votes are counted per member, never per message (I11).
 */
#ifndef CORE_CLUSTER_QUORUM_H
#define CORE_CLUSTER_QUORUM_H

#include "core/base/check.h"
#include "core/limits.h"

#include <stdint.h>

/** A set of members of one configuration, by their position. */
struct voters {
    uint32_t bits;
};

static inline void voters_add(struct voters *voters, unsigned member_index)
{
    CHECK(member_index < MEMBER_COUNT_MAX);
    voters->bits |= UINT32_C(1) << member_index;
}

static inline void voters_remove(struct voters *voters, unsigned member_index)
{
    CHECK(member_index < MEMBER_COUNT_MAX);
    voters->bits &= ~(UINT32_C(1) << member_index);
}

static inline bool voters_has(struct voters voters, unsigned member_index)
{
    CHECK(member_index < MEMBER_COUNT_MAX);
    return (voters.bits >> member_index) & 1u;
}

static inline unsigned voters_count(struct voters voters)
{
    return (unsigned)__builtin_popcount(voters.bits);
}

/** Remove the lowest position from a set that is not empty, and return it. */
static inline unsigned voters_take_first(struct voters *voters)
{
    CHECK(voters->bits != 0);
    const unsigned member_index = (unsigned)__builtin_ctz(voters->bits);
    voters->bits &= voters->bits - 1;
    return member_index;
}

static inline struct voters voters_only(unsigned member_index)
{
    struct voters voters = {0};
    voters_add(&voters, member_index);
    return voters;
}

/** The first `count` members. */
static inline struct voters voters_all(unsigned count)
{
    CHECK(count <= MEMBER_COUNT_MAX);
    return (struct voters){count == 32 ? UINT32_MAX : (UINT32_C(1) << count) - 1};
}

static inline struct voters voters_minus(struct voters a, struct voters b)
{
    return (struct voters){a.bits & ~b.bits};
}

static inline struct voters voters_union(struct voters a, struct voters b)
{
    return (struct voters){a.bits | b.bits};
}

static inline struct voters voters_common(struct voters a, struct voters b)
{
    return (struct voters){a.bits & b.bits};
}

/** floor(n/2) + 1: any two share a member. For `next`, consensus and ABD. */
unsigned quorum_majority(unsigned n);
/** ceil((n+k)/2): any two share at least k members. For TREAS. */
unsigned quorum_coded(unsigned n, unsigned k);

#endif
