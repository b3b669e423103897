/* One frame of areg-reconfig top: the judgement of the cluster, and what its hosts have done since the last frame. */
#ifndef RECONFIG_RUN_STATUS_TOP_FRAME_H
#define RECONFIG_RUN_STATUS_TOP_FRAME_H

#include "reconfig/health/summary.h"
#include "reconfig/run/status/cluster_status.h"
#include "reconfig/run/status/host_rates.h"

/** The pending change of a pool. */
struct top_change {
    enum change_state state; /* CHANGE_NONE: there is none */
    struct config from;      /* of its first pending shard */
    struct config to;
    unsigned shard_count; /* of the pool; a change begins only a few of them at a time */
    unsigned pending_count;
    unsigned done_count;
    bool has_progress;       /* workers have reported it; they do so only to admins */
    double share;            /* an estimate, below 1 */
    uint64_t register_count; /* moved in the pending shards; an estimate if there are many */
    uint64_t bytes_per_s;    /* each worker's limit; 0: none */
};

struct top_pool {
    bool is_selected;
    struct code code;
    struct top_change change;
};

struct top_host {
    struct host_reading reading;
    struct host_rates rates;
};

struct top_frame {
    const struct cluster *cluster;
    const char *pool_name; /* NULL: all */
    uint64_t time_ns;      /* since 1970 */
    struct health_summary summary;
    struct top_pool pools[POOL_COUNT_MAX + 1]; /* in the order of the summary's pools */
    struct top_host hosts[DEALER_COUNT_MAX];   /* in the order of the summary's members */
};

/**
 * Ask the hosts. Without `before`, there are no rates, and a key without access is an error. After an interrupt,
 * the frame is incomplete, which is no error.
 */
enum exit_code top_frame_take(struct admin *admin, const struct top_frame *before, struct top_frame *frame) MUST_USE;
/** The same from a look like that of `status`. Call view_drop() in any case. */
enum exit_code top_frame_take_status(struct admin *admin, const struct top_frame *before, struct top_frame *frame,
                                     struct cluster_status *status) MUST_USE;

#endif
