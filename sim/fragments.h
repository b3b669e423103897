/* Which fragments of a register a member's disk really has. */
#ifndef SIM_FRAGMENTS_H
#define SIM_FRAGMENTS_H

#include "core/cluster/quorum.h"
#include "core/message.h"

struct sim;

/** Sets of positions, with the handoffs. A tombstone or an empty value counts as all fragments. */
struct held_tag {
    struct tag tag;
    struct tag version;
    bool is_confirmed;
    struct voters intact;
    struct voters rotten;
    struct voters marked; /* the rotten ones that the host has found, also if it has dropped the mark since */
};

struct held_tags {
    unsigned count;
    struct held_tag at[ENTRY_COUNT_MAX];
};

/** Empty if the member has lost its disk, or its record is corrupt. */
struct held_tags fragments_of_member(struct sim *sim, uint32_t number, unsigned member_index, struct slice key);
/** Whether these members have k different intact fragments of the tag. */
bool fragments_suffice(struct sim *sim, uint32_t number, struct voters members, struct slice key, struct tag tag);
/** The members that have a rotten fragment of the register. */
struct voters fragments_find_rot(struct sim *sim, uint32_t number, struct slice key);
/** A fragment of the register has just rotted, so the host has yet to find that. */
void fragments_note_rot(struct sim *sim, uint32_t host_index, uint32_t number, struct slice key);

#endif
