/* The members that a change need not wait for (docs/internals/protocol.md, "Joining late"). */
#include "client/engine/reconfiguration.h"

uint64_t optional_incarnation(const struct reconfiguration *reconfiguration, unsigned member_index)
{
    const struct config *current = &reconfiguration->current->config;
    const int before = config_member_index(current, &reconfiguration->wanted.members[member_index].id);
    if (before < 0 || !voters_has(reconfiguration->optional, member_index))
        return 0;
    const uint64_t wanted = reconfiguration->named_incarnations[member_index];
    const uint64_t named = current->members[before].incarnation;
    if (named != 0) /* A new directory is no member that stays. */
        return wanted == 0 || wanted == named ? named : 0;
    return wanted != 0 ? wanted : reconfiguration->question.registered[before];
}

struct voters optional_members(const struct reconfiguration *reconfiguration)
{
    struct voters members = {0};
    for (unsigned i = 0; i < reconfiguration->wanted.member_count; i++)
        if (optional_incarnation(reconfiguration, i) != 0)
            voters_add(&members, i);
    return members;
}
