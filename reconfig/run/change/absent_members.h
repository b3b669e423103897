/* The members that a rebuild goes on without (docs/internals/protocol.md, "Joining late"). */
#ifndef RECONFIG_RUN_CHANGE_ABSENT_MEMBERS_H
#define RECONFIG_RUN_CHANGE_ABSENT_MEMBERS_H

#include "reconfig/run/change/proposal.h"

/** Follows the name of such a host. */
#define ABSENT_MEMBER_TEXT "does not serve; the rebuild goes on without it, and it catches up when it is back"

/** Whether the plan replaces a lost member, these `members` keep their fragments, and the others are a quorum. */
bool absent_members_may_be(const struct plan *plan, struct voters members, const struct host_asked *hosts,
                           unsigned host_count);
/** The value for `plan->absent`: the members that are down or stalled, if the plan can do without them. */
struct voters absent_members(const struct plan *plan, const struct host_asked *hosts, unsigned host_count);
/** Name each such host of a checked proposal once. */
void absent_members_tell(const struct admin *admin, const struct proposal *proposal);

#endif
