/* How far the selected shards are from what the map wants, and whether the hosts have room. Needs hosts_take_facts().
 */
#ifndef CLIENT_HEALTH_BALANCE_H
#define CLIENT_HEALTH_BALANCE_H

#include "client/health/view.h"

/** The rebalancer's work, in shards. */
struct rebalancing {
    unsigned moving_count;                /* have a pending change */
    unsigned waiting_count;               /* have none, and differ from the map */
    unsigned held_count;                  /* of these, those with a wanted member that does not serve */
    unsigned held_counts[HOST_COUNT_MAX]; /* the same, by the position of that member in the map */
};
/** All zero until the map is founded. */
void rebalancing_take(const struct cluster_view *view, struct rebalancing *rebalancing);

/** Without those of the map's own shard. */
struct host_slots {
    unsigned count;        /* in current configurations */
    unsigned wanted_count; /* by the map, or `count` where it wants nothing */
};
struct host_slots host_slots_of(const struct cluster_view *view, const struct host_asked *host);

/** Whether each pool of a founded map still has enough hosts for its code without these. */
bool map_can_spare(const struct map *map, const struct host_set *lost);

/** From here on, a host is nearly full. */
enum { NEARLY_FULL_PERCENT = 80 };
/** The used part of the space that areg has on a host, 0..1; 0 if it is unknown. */
double host_fullness(const struct host_asked *host);
bool host_is_nearly_full(const struct host_asked *host);

struct capacity {
    uint64_t used_bytes; /* of the hosts that have answered */
    uint64_t free_bytes;
    double fullness; /* of the fullest host */
    /* The host with the most data. NULL: none has answered, or the code needs it, so only a new host can replace it. */
    const struct host_asked *largest;
    uint64_t shortfall_bytes; /* what the other hosts lack to take the data of `largest` */
};
struct capacity capacity_of(const struct cluster_view *view);

#endif
