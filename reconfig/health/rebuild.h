/*
 * The automatic rebuild (docs/internals/map.md, "Automatic rebuild"): the members of the map's shard remove a host that
 * has been down or had a failed disk for the map's time, as `host remove` would. The rebalancer then moves its slots.
 * A single host with an empty directory is rebuilt in place instead, as by `host add`.
 */
#ifndef RECONFIG_HEALTH_REBUILD_H
#define RECONFIG_HEALTH_REBUILD_H

#include "reconfig/health/view.h"

/** The authors of such edits of the map. Only a removal needs an admin afterwards. */
#define REBUILD_AUTHOR "auto-rebuild"
#define REBUILD_IN_PLACE_AUTHOR "auto-rebuild-in-place"

enum {
    REBUILD_AFTER_S_MIN = 10, /* two judgements */
    REBUILD_AFTER_S_MAX = 30 * 24 * 3600,
    REBUILD_WHY_BYTES = 512,
};

/** What `status` shows. The sets have hosts with a weight, by their positions in the map. */
struct rebuild_outlook {
    uint32_t after_s;     /* 0: it is off, and the rest is zero */
    struct host_set down; /* nobody reaches them */
    unsigned down_count;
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
/** When hosts have removed a host, since 1970, if that is the map's latest edit; otherwise, or for NULL, 0. */
uint64_t rebuild_last_ns(const struct map *map);

/** Whether the rebuild is on, and this host is one of those that see to it. */
bool rebuild_is_duty_of(const struct map *map, const struct host_id *id);

/** Since when hosts need a rebuild, as one host has seen it. Zeroed at first, and after any round without a view. */
struct rebuild_watch {
    unsigned count;
    struct down_host {
        struct host_id id;
        uint64_t since_ns;
        bool is_empty;
        unsigned mate_count; /* the watched hosts of its machine */
    } hosts[HOST_COUNT_MAX];
};

/** One round: note such hosts, and rebuild those whose time is over. `news` is then a line for the log, or "". */
void rebuild_step(struct rebuild_watch *watch, struct inquiry *inquiry, const struct cluster_view *view,
                  char news[REBUILD_WHY_BYTES]);

#endif
