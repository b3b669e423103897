/* The checks that commands make on a view of the cluster before they act. */
#ifndef RECONFIG_RUN_CHECKS_H
#define RECONFIG_RUN_CHECKS_H

#include "reconfig/health/view.h"
#include "reconfig/run/admin.h"

/** Check that the hosts have not denied access to a selected shard. */
enum exit_code shards_check_access(const struct admin *admin, const struct shards *shards) MUST_USE;
/** Check that our key, if we use one, is an admin's. */
enum exit_code shards_check_admin(const struct admin *admin, const struct shards *shards) MUST_USE;
/** The same, by the role that these hosts have granted to our key. If none has, the check passes. */
enum exit_code hosts_check_admin(const struct admin *admin, const struct host_asked *hosts,
                                 unsigned host_count) MUST_USE;
/** Check that each of the ids is a member's, or that of a host of the map. */
enum exit_code view_check_members(const struct admin *admin, const struct cluster_view *view, const struct host_id *ids,
                                  unsigned id_count) MUST_USE;

/**
 * Check that `view->list` includes every completed change: a majority of every current configuration has sent its list.
 * Our role must be an admin's.
 */
enum exit_code view_check_list(const struct admin *admin, const struct cluster_view *view) MUST_USE;

#endif
