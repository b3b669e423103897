#include "reconfig/run/change/absent_members.h"

#include "core/level.h"

static enum member_state state_in_base(const struct plan *plan, const struct host_asked *host)
{
    return member_state(&plan->base, (unsigned)config_member_index(&plan->base, &host->id), host);
}

static bool replaces_lost(const struct plan *plan, const struct host_asked *hosts, unsigned host_count)
{
    for (unsigned i = 0; i < plan->base.member_count; i++) {
        const struct host_asked *host = hosts_find(hosts, host_count, &plan->base.members[i].id);
        const int position = config_member_index(&plan->wanted, &host->id);
        const bool is_replaced = position < 0 || voters_has(plan->renewed, (unsigned)position);
        if (is_replaced && (state_in_base(plan, host) != MEMBER_UP || host_has_lost_files(host)))
            return true;
    }
    return false;
}

bool absent_members_may_be(const struct plan *plan, struct voters members, const struct host_asked *hosts,
                           unsigned host_count)
{
    const struct voters others = voters_minus(voters_all(plan->wanted.member_count), members);
    return !voters_minus(members, plan->keeping).bits && code_is_quorum(plan->wanted.code, QUORUM_WRITE, others) &&
           replaces_lost(plan, hosts, host_count);
}

struct voters absent_members(const struct plan *plan, const struct host_asked *hosts, unsigned host_count)
{
    const struct voters none = {0};
    struct voters absent = {0};
    for (unsigned i = 0; i < plan->wanted.member_count; i++) {
        const struct host_asked *host = hosts_find(hosts, host_count, &plan->wanted.members[i].id);
        /* While hosts are upgraded, one that is down may be unable to join late. */
        if (host->is_up && !level_has(host->hello.level, FEATURE_JOINS_LATE))
            return none;
        const enum member_state state = voters_has(plan->keeping, i) ? state_in_base(plan, host) : MEMBER_UP;
        if ((state == MEMBER_DOWN || state == MEMBER_STALLED) && !plan_moves(plan, i))
            voters_add(&absent, i);
    }
    return absent_members_may_be(plan, absent, hosts, host_count) ? absent : none;
}

static bool is_absent(const struct proposal *proposal, const struct host_id *id)
{
    for (const struct plan *plan = proposal->plans; plan < proposal->plans + proposal->plan_count; plan++) {
        const int position = plan->absent.bits ? config_member_index(&plan->wanted, id) : -1;
        if (position >= 0 && voters_has(plan->absent, (unsigned)position))
            return true;
    }
    return false;
}

void absent_members_tell(const struct admin *admin, const struct proposal *proposal)
{
    for (const struct host_asked *host = proposal->hosts; host < proposal->hosts + proposal->host_count; host++)
        if (is_absent(proposal, &host->id))
            admin_warn(admin, "note: %s " ABSENT_MEMBER_TEXT, host->id.text);
}
