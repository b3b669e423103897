/* What an edit of the map would do: the slots and bytes that move, the fullest host afterwards, and the time. */
#ifndef RECONFIG_RUN_MAP_CHANGE_ESTIMATE_H
#define RECONFIG_RUN_MAP_CHANGE_ESTIMATE_H

#include "reconfig/run/change/proposal.h"

struct move_cost {
    unsigned shard_count; /* shards that get another configuration */
    unsigned slot_count;  /* slots whose host lacks their fragments */
    double moved_bytes;   /* the fragments of those slots */
    double sent_bytes;    /* between hosts; more than `moved_bytes` if fragments have to be computed */
};

struct host_estimate {
    unsigned slot_count;             /* afterwards */
    double bytes;                    /* afterwards */
    double received_bytes;           /* of the slots that move to it */
    double capacity_bytes;           /* 0: unknown */
    bool copies[POOL_COUNT_MAX + 1]; /* by position in `after`: it keeps its fragments in a shard that changes */
};

/** The caller sets the first four fields, and zeroes the others. Hosts have the same positions in both maps. */
struct change_estimate {
    const struct map *before; /* borrowed; its serial number is 0 before the founding */
    const struct map *after;  /* borrowed */
    struct host_set down;     /* the hosts that cannot take part in a change */
    bool is_forced;

    struct move_cost all;
    struct move_cost pools[POOL_COUNT_MAX + 1]; /* by position in `after` */
    struct host_estimate hosts[HOST_COUNT_MAX];
    unsigned fullest;
    double register_count;  /* of the shards that change */
    bool replaces_lost;     /* some member that is replaced has no data to give */
    bool is_optional;       /* some shard's change is no upkeep */
    bool has_idle_newcomer; /* it gets no slots; as a spare of the cluster file, it may be in both maps */
    struct problems notes;  /* advice, which prevents nothing */
};

/** Estimate it from the hosts' status, and add the problems that prevent the edit. AREG_ENOMEM. */
enum areg_error change_estimate_make(struct change_estimate *estimate, struct inquiry *inquiry,
                                     const struct cluster_view *view, const struct host_asked *newcomers,
                                     unsigned newcomer_count, struct problems *problems) MUST_USE;

/** Whether this pool of `after` is new, or some of its shards change. */
bool change_estimate_has_pool(const struct change_estimate *estimate, const struct map_pool *pool);
/** The bytes per second of each host: the map's limit, or an assumption. */
uint64_t change_estimate_rate(const struct change_estimate *estimate);
/** The time of the host that receives the most. */
uint64_t change_estimate_seconds(const struct change_estimate *estimate);
/** How full the host is afterwards; 0: unknown. */
double host_estimate_percent(const struct host_estimate *host);

#endif
