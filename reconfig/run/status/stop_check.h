/* `ok-to-stop`: whether every shard can do without some hosts for a while. */
#ifndef RECONFIG_RUN_STATUS_STOP_CHECK_H
#define RECONFIG_RUN_STATUS_STOP_CHECK_H

#include "reconfig/health/health.h"
#include "reconfig/plan/change.h"
#include "reconfig/run/admin.h"

struct stop_check {
    struct host_id ids[DEALER_COUNT_MAX + CHANGE_WORD_COUNT_MAX]; /* set by the caller: the hosts to stop */
    unsigned id_count;
    const char *machine; /* set by the caller: also stop all its hosts; NULL: none */

    struct cluster_view view;
    enum shortage shortage;           /* none: the hosts may stop */
    const struct shard *shard;        /* with a shortage: the first shard that cannot spare them */
    struct shard_health shard_health; /* of that shard, without them */
    enum health health;               /* without a shortage: of the cluster while they are stopped */
};

/** A shortage is a result, not a failure. Call view_drop() in any case. */
enum exit_code stop_check_take(struct admin *admin, struct stop_check *check) MUST_USE;

#endif
