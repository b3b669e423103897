/*
 * The first map of a cluster (docs/internals/map.md, "Founding"): its hosts, weights and pools. A command founds it,
 * or a host does, if its settings ask for that.
 */
#ifndef RECONFIG_HEALTH_FIRST_MAP_H
#define RECONFIG_HEALTH_FIRST_MAP_H

#include "reconfig/health/view.h"
#include "reconfig/placement/map_edit.h"

/** Give each host its capacity in GiB as its weight. This moves no slot. */
void weigh_hosts(struct map *map, const struct cluster_view *view);
/** A capacity in the unit that the weights of the map have. For 0 bytes (unknown), the mean weight. */
uint32_t default_weight(const struct map *map, const struct cluster_view *view, uint64_t capacity_bytes);

/** A host of the cluster file that has never been a member. Other hosts without a shard were removed. */
bool host_is_spare(const struct cluster *cluster, const struct host_asked *host);
/**
 * The map that a founding would give, with the serial number 0. The view has its facts, and the configuration of each
 * shard. AREG_EINVAL with `why`, AREG_ENOMEM.
 */
enum areg_error first_map_forecast(const struct cluster *cluster, const struct cluster_view *view, struct map **map,
                                   char why[MAP_EDIT_WHY_BYTES]) MUST_USE;
/** The part of a forecast that MAP_FOUND takes, to be signed. NULL: out of memory. */
struct map *first_map_draft(const struct map *forecast);

/* ---------------------------------------------------------------- a founding by the hosts */

enum { FIRST_MAP_NEWS_BYTES = MAP_EDIT_WHY_BYTES + 64 };

/** Whether the cluster of this map may be new, and this host is the one to call first_map_step(). */
bool first_map_is_duty_of(const struct map *map, const struct host_id *id);
/**
 * One round. When all hosts of a new cluster serve, found the map, unless a command has done so. Then spread the pools
 * of the cluster file over all hosts, and set the time of the automatic rebuild, unless that is 0.
 *
 * `news` is a line for the log, or "". False: an admin has changed the cluster, so no further round is needed.
 */
bool first_map_step(struct inquiry *inquiry, uint32_t rebuild_after_s, char news[FIRST_MAP_NEWS_BYTES]);

/** What keeps the hosts from making the first map. */
struct first_map_delay {
    bool is_due;              /* the hosts have not made it yet */
    struct host_set missing;  /* by position in the view's map: they do not answer; empty: there is no delay */
    uint64_t rebuild_after_s; /* that is still to be set; 0: none */
    bool can_be_skipped;      /* all shards have a quorum, so an admin can edit the map */
};
/** It asks the hosts that the view lacks, if the first map is due. AREG_ENOMEM, AREG_ECANCELED. */
enum areg_error first_map_find_delay(struct inquiry *inquiry, const struct cluster_view *view,
                                     struct first_map_delay *delay) MUST_USE;
/** Whether the first map is still to spread this pool. */
bool first_map_spreads(const struct map *map, const struct map_pool *pool);

#endif
