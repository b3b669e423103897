/*
 * The automatic rebuild (docs/internals/map.md, "Automatic rebuild"): the members of the map's shard remove a host that
 * has been down or had a failed disk for the map's time, as `host remove` would. The rebalancer then moves its slots.
 * A single host with an empty directory is rebuilt in place instead, as by `host add`. A host that was removed in this
 * way is added again when it returns on a new disk.
 */
#ifndef RECONFIG_HEALTH_REBUILD_H
#define RECONFIG_HEALTH_REBUILD_H

#include "reconfig/health/rebuild_watch.h"

/** The authors of such edits of the map. Only a removal needs an admin afterwards. */
#define REBUILD_AUTHOR "auto-rebuild"
#define REBUILD_IN_PLACE_AUTHOR "auto-rebuild-in-place"
#define REBUILD_RETURN_AUTHOR "auto-rebuild-return"

enum {
    REBUILD_AFTER_S_MIN = 10, /* two judgements */
    REBUILD_AFTER_S_MAX = 30 * 24 * 3600,
    REBUILD_MACHINE_FACTOR = 4, /* the default: a machine more often comes back than a disk, and has more data */
    REBUILD_WHY_BYTES = 512,
};

/** What `status` shows. The sets have hosts with a weight, by their positions in the map. */
struct rebuild_outlook {
    uint32_t after_s; /* 0: it is off, and the rest is zero */
    uint32_t machine_after_s;
    struct host_set down; /* nobody reaches them */
    unsigned down_count;
    struct host_set dark;   /* of these, those that are down with their whole machine */
    struct host_set failed; /* they run, but hang in a commit, are fenced, or have lost their files */
    unsigned failed_count;
    char obstacle[REBUILD_WHY_BYTES]; /* why the slots of both stay; "": they will move */
    struct host_set empty;            /* they run with another directory than the map has */
    unsigned empty_count;
    char empty_obstacle[REBUILD_WHY_BYTES]; /* why they stay empty; "": the one host will be rebuilt in place */
    struct host_set spared;                 /* they do not serve for another cause, and are never removed */
    char limit[REBUILD_WHY_BYTES];          /* while no host is to be rebuilt: what would prevent a removal; or "" */
};
/** After hosts_take_facts(), of a view of all pools. */
struct rebuild_outlook rebuild_outlook_of(const struct cluster_view *view);
/** Why a host of `spared` is not removed: "it waits for other members". */
const char *rebuild_why_spared(const struct cluster_view *view, unsigned position);
/** What prevents the return of removed hosts that run on new disks; "" if nothing does. */
void rebuild_check_return(const struct cluster_view *view, const struct awaited_hosts *awaited,
                          char obstacle[REBUILD_WHY_BYTES]);
/** The time for a machine whose hosts are all down, if a host has `after_s`. */
uint32_t rebuild_machine_after_s(uint32_t after_s, const struct cluster_settings *settings);

/** When hosts have removed a host, since 1970, if that is the map's latest edit; otherwise, or for NULL, 0. */
uint64_t rebuild_last_ns(const struct map *map);
/** The same, but 0 if that removal has left a record. Hosts of release 0.3.0 leave none. */
uint64_t rebuild_unrecorded_ns(const struct cluster_view *view);
/** The time of the latest automatic removal whose host is neither back nor given up; or 0. */
uint64_t rebuild_alert_ns(const struct cluster_view *view);

/** Whether the rebuild is on, and this host is one of those that see to it. */
bool rebuild_is_duty_of(const struct map *map, const struct host_id *id);

/** One round: note such hosts, and rebuild those whose time is over. `news` is then a line for the log, or "". */
void rebuild_step(struct rebuild_watch *watch, struct inquiry *inquiry, const struct cluster_view *view,
                  char news[REBUILD_WHY_BYTES]);

#endif
