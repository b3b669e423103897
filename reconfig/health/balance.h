/* How far the shards are from what the map wants, and whether the hosts have room. Call hosts_take_facts() first. */
#ifndef RECONFIG_HEALTH_BALANCE_H
#define RECONFIG_HEALTH_BALANCE_H

#include "reconfig/health/view.h"

enum { OBSTACLE_TEXT_BYTES = 256 };
/** Whether the host at this position of the map cannot take part in a change now. `why` then names the next step. */
bool host_is_obstacle(const struct map *map, unsigned position, const struct cluster_view *view,
                      char why[OBSTACLE_TEXT_BYTES]);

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

/** Whether each pool of a founded map has enough hosts without the `lost` ones, and these have room for the data. */
bool map_can_spare(const struct map *map, const struct host_set *lost, const struct cluster_view *view);

/** The used and the free bytes together; 0: unknown. `host` may be NULL. */
uint64_t host_capacity_bytes(const struct host_asked *host);
/** From here on, a host is nearly full. */
enum { NEARLY_FULL_PERCENT = 80 };
/** The used part of the space that areg has on a host, 0..1; 0 if it is unknown. */
double host_fullness(const struct host_asked *host);
bool host_is_nearly_full(const struct host_asked *host);

struct capacity {
    uint64_t used_bytes; /* of the hosts that have answered */
    uint64_t free_bytes;
    double fullness; /* of the fullest host */
    /* The host with the most data. NULL: there is no map, or only a new host could take its slots. */
    const struct host_asked *largest;
    uint64_t shortfall_bytes; /* the space that the hosts which would take its slots lack; an estimate */
};
struct capacity capacity_of(const struct cluster_view *view);

#endif
