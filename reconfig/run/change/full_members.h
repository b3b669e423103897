/* A transfer needs only a quorum of the new members, so a change also ends if some of them have run out of room. */
#ifndef RECONFIG_RUN_CHANGE_FULL_MEMBERS_H
#define RECONFIG_RUN_CHANGE_FULL_MEMBERS_H

#include "reconfig/run/change/runs.h"

/**
 * Ask the hosts that have received fragments or handoffs in the finished runs whether they have stored them. If a host
 * has found no room, warn, and return the exit code of status. No former member may be called removable then.
 */
enum exit_code full_members_check(const struct shards *shards, const struct runs *runs) MUST_USE;

#endif
