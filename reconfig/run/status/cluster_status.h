/* `status`: all that it finds out about the cluster. The health of each shard and host is read from the view. */
#ifndef RECONFIG_RUN_STATUS_CLUSTER_STATUS_H
#define RECONFIG_RUN_STATUS_CLUSTER_STATUS_H

#include "reconfig/health/awaited.h"
#include "reconfig/health/census.h"
#include "reconfig/health/first_map.h"
#include "reconfig/health/health.h"
#include "reconfig/run/admin.h"
#include "reconfig/run/security/keyless.h"
#include "reconfig/run/status/next_step.h"

/** It points into itself, so it must stay in place. */
struct cluster_status {
    struct cluster_view view;
    enum health health;
    struct census census;
    struct next_step next;
    struct awaited_hosts awaited;
    struct first_map_delay first_map;

    enum exposure exposure;
    unsigned adrift_count;
    struct host_id adrift[HOST_COUNT_MAX]; /* the hosts whose allow-lists stay different or unconfirmed */
    const struct host_asked *late_host;    /* the one whose expiry is furthest behind; NULL: none is late */
};

/** Call view_drop() in any case. */
enum exit_code cluster_status_take(struct admin *admin, struct cluster_status *status) MUST_USE;

/** The host's entry in the founded map, or NULL. */
const struct map_host *view_find_in_map(const struct cluster_view *view, const struct host_asked *host);
/**
 * Whether this record of the view's list is the first host key with its name, and that host is neither a member nor
 * expected: as an awaited host, or for the first map.
 */
bool cluster_status_is_spare_host(const struct cluster_status *status, unsigned index);

#endif
