/*
 * Counts who has stored a tag in one configuration. This is the simulator's own arithmetic, to check that of the
 * engines.
 */
#ifndef SIM_ACCEPTANCES_H
#define SIM_ACCEPTANCES_H

#include "core/cluster/code.h"
#include "core/message.h"

/** What one member has stored of a tag. */
struct accepted_tag {
    struct tag tag;
    struct voters handoffs;
};

/** All zero: there are none. */
struct acceptances {
    struct voters fragments[MEMBER_COUNT_MAX]; /* for each member, the positions that it has stored */
};

/** An empty value has all positions. */
struct accepted_tag accepted_tag_of(const struct entry *entry, struct voters handoffs);
void acceptances_add(struct acceptances *all, unsigned member_index, struct voters handoffs);
/** Whether they complete a put-data in a decided configuration, or in any that has handoffs. */
bool acceptances_complete(const struct acceptances *all, struct code code);
/** F1: whether any k members have k different fragments. */
bool acceptances_survive(const struct acceptances *all, struct code code);

#endif
