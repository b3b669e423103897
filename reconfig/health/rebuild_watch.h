/*
 * The timers of the automatic rebuild (rebuild.h): since when hosts need it, as one member of the map's shard has seen
 * it in its rounds.
 */
#ifndef RECONFIG_HEALTH_REBUILD_WATCH_H
#define RECONFIG_HEALTH_REBUILD_WATCH_H

#include "reconfig/health/awaited.h"

enum {
    /* A host *flaps* after this many starts, if it never ran for the steady time in between. */
    FLAPPING_START_COUNT = 4,
    STEADY_S_MAX = 600, /* or the time of the rebuild, if that is shorter */
};

enum watched_state {
    WATCHED_YOUNG, /* it needs no rebuild, but has not run for the steady time yet */
    WATCHED_LOST,  /* down or failed */
    WATCHED_EMPTY,
    WATCHED_NEW, /* an awaited host on a new disk */
};

/** Zeroed at first. Set `count` to 0 after any round without a view. */
struct rebuild_watch {
    unsigned count;
    struct watched_host {
        struct host_id id;
        enum watched_state state;
        uint64_t since_ns;   /* in this state */
        uint64_t first_ns;   /* since when it is not steady */
        unsigned mate_count; /* the lost and empty hosts of its machine that do not flap */
        unsigned start_count;
        bool is_running;
        bool has_started; /* in the last round */
        uint64_t uptime_s;
    } hosts[HOST_COUNT_MAX + REMOVED_COUNT_MAX];
};

/** What one round has found. The sets have positions in the map. */
struct rebuild_round {
    const struct cluster_view *view;
    const struct awaited_hosts *awaited;
    uint64_t now_ns;
    uint32_t after_s;
    uint32_t machine_after_s;
    struct host_set down;
    struct host_set failed;
    struct host_set empty; /* only one that may be rebuilt in place */
};

/** The hosts whose time is over. */
struct rebuild_due {
    struct host_set lost;
    struct host_set flapping; /* of `lost` */
    struct host_set dark;     /* of `lost`: with their whole machine */
    struct host_set empty;
    struct host_set returned; /* by their positions in `awaited` */
};

/** Note the hosts of this round, and forget all others. */
struct rebuild_due rebuild_watch_note(struct rebuild_watch *watch, const struct rebuild_round *round);

/** Of the `missing` hosts, those of machines with several hosts that are all missing. */
struct host_set rebuild_find_dark(const struct map *map, const struct host_set *missing);
/** Whether so many hosts with a weight, or leaving, are missing that a common cause is likelier than lost disks. */
bool rebuild_are_too_many(const struct map *map, const struct host_set *missing);

#endif
