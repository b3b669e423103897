/*
 * A rescue in a cluster with a map. The words of the command become an edit of a host's copy, and the shards are
 * rescued to what that draft wants. The edit is written last, since the map's own shard may need the rescue, too. Until
 * then the rebalancer waits for the lost hosts, and so keeps out of the way.
 */
#ifndef RECONFIG_RUN_RECOVERY_RESCUE_MAP_H
#define RECONFIG_RUN_RECOVERY_RESCUE_MAP_H

#include "reconfig/health/view.h"
#include "reconfig/plan/change.h"
#include "reconfig/plan/plan.h"
#include "reconfig/run/admin.h"
#include "reconfig/run/change/runs.h"
#include "reconfig/run/recovery/rescue_checks.h"

/** Set the first three, and zero the rest. */
struct rescue_map {
    struct admin *admin;
    const struct cluster_view *view;
    const struct change *change; /* by rescue_parse() */

    struct map *draft;   /* one reference; NULL: no map is founded */
    uint64_t serial;     /* the largest that any host has seen */
    struct map *redraft; /* one reference: the same edit of a later map, with its number; NULL: there is none */
    enum exit_code code; /* of the write */
    char late_pool[POOL_NAME_BYTES_MAX + 1]; /* it became ready during the rescue; "": none */
    struct host_asked successors[CHANGE_HOST_COUNT_MAX];
};

/** Make the draft. Nothing has been changed if this fails. */
enum exit_code rescue_map_draft(struct rescue_map *rescue) MUST_USE;
void rescue_map_fini(struct rescue_map *rescue);

/** Like rescue_plan(), for a shard with a named member. */
enum change_verdict rescue_map_plan(const struct rescue_map *rescue, const struct config *last, struct plan *plan);

/** The `readmit` of runs. A later map stops a run only if the same words now mean something else for its shard. */
uint64_t rescue_map_readmit(const struct run *run, void *arg);

/** Make the same edit in the map's register. With force, the newest copy of any host is written there first. */
enum exit_code rescue_map_write(struct rescue_map *rescue, const struct rescue_checks *checks) MUST_USE;

#endif
