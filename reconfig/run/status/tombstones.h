/* Counts the tombstones of each pool from the hosts' status, and finds out what keeps hosts from dropping them. */
#ifndef RECONFIG_RUN_STATUS_TOMBSTONES_H
#define RECONFIG_RUN_STATUS_TOMBSTONES_H

#include "reconfig/health/view.h"

/** Whether the host is short of space, and tombstones take a good part of it. Call hosts_take_facts() first. */
bool host_has_tombstone_pile(const struct host_asked *host);
/** The same for any host. */
bool view_has_tombstone_pile(const struct cluster_view *view);
/** Whether such a host is already deleting most of them. */
bool host_is_freeing_tombstones(const struct host_asked *host);

struct tombstone_pile {
    bool is_known;
    bool is_pressing; /* on some member */
    uint64_t count;   /* each key once */
};
/** The tombstones of the pool that begins with this shard. */
struct tombstone_pile tombstone_pile_of(const struct cluster_view *view, const struct shard *first);

enum tombstone_fate {
    TOMBSTONES_DROPPED,      /* by the hosts, when they pile up */
    TOMBSTONES_NEED_SWITCH,  /* the pool is not transactional */
    TOMBSTONES_AWAIT_SWITCH, /* its switch is pending */
    TOMBSTONES_AWAIT_HOST,   /* `missing` does not serve */
    TOMBSTONES_PAUSED,
};
struct tombstone_outlook {
    enum tombstone_fate fate;
    const struct host_asked *missing;
};
struct tombstone_outlook tombstone_outlook_of(const struct cluster_view *view, const struct map *map,
                                              const struct shard *first);

#endif
