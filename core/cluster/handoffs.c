#include "core/cluster/handoffs.h"

void handoffs_add(struct handoffs *handoffs, unsigned member_index, struct voters positions)
{
    if (positions.bits == HANDOFFS_ALL.bits) {
        voters_add(&handoffs->whole, member_index);
        return;
    }
    voters_remove(&positions, member_index);
    handoffs->positions = voters_union(handoffs->positions, positions);
    while (positions.bits)
        voters_add(&handoffs->holders[voters_take_first(&positions)], member_index);
}

unsigned handoffs_holder_count(struct code code)
{
    return code.n - code.k + 1U;
}

struct voters handoffs_uncovered(const struct handoffs *handoffs, struct code code, struct voters listed,
                                 struct voters whole)
{
    struct voters uncovered = {0};
    if (!code_hands_off(code))
        return uncovered;
    whole = voters_union(whole, handoffs->whole);
    for (struct voters left = voters_minus(voters_all(code.n), voters_union(listed, whole)); left.bits;) {
        const unsigned position = voters_take_first(&left);
        if (voters_count(voters_union(handoffs->holders[position], whole)) < handoffs_holder_count(code))
            voters_add(&uncovered, position);
    }
    return uncovered;
}
