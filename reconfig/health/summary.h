/* The judgement of a cluster in a fixed size, whatever the number of its shards: by pool, and by member. */
#ifndef RECONFIG_HEALTH_SUMMARY_H
#define RECONFIG_HEALTH_SUMMARY_H

#include "reconfig/health/health.h"
#include "reconfig/health/machines.h"
#include "reconfig/health/view.h"

struct member_summary {
    struct host_id id;
    bool is_up; /* it serves all its configurations */
    bool has_problem[PROBLEM_COUNT];
    enum slow_cause slow_cause; /* not among the problems, because it lowers no tolerance */
    uint64_t hollow_count;      /* its registers with a hollow handoff */
};

/** What the names of an object pool list. Sizes are those of objects, not of their fragments. */
struct garbage {
    bool is_known;
    bool is_held; /* client/call/object/hold.h */
    double bytes;
    double upload_count;
};

/** What a pool holds, by the last counts of its members. */
struct usage {
    bool is_known;
    double key_count;
    double value_bytes;
    double fragment_bytes; /* on all members together */
};
/** `pool` is in the view's map. */
struct usage usage_of(const struct cluster_view *view, const struct pool *pool);

/** The health and the tolerances are those of the pool's worst shard. */
struct pool_summary {
    struct pool pool;
    enum health health;
    bool is_only_full; /* as are all its stopped shards */
    int read_spare_count;
    int write_spare_count;
    struct machine_health machines;
    bool has_enough_machines;                   /* for a layout that tolerates the loss of any one */
    unsigned change_counts[CHANGE_STATE_COUNT]; /* of shards */
    unsigned health_counts[HEALTH_STOPPED + 1];
    struct garbage garbage;
    struct usage usage;
};
/** Sum up the pool whose first shard this is. */
struct pool_summary pool_summarize(const struct cluster_view *view, const struct shard *first);

struct health_summary {
    enum health health;
    bool is_only_full;
    uint64_t lost_count;
    uint64_t lacking_count;
    bool has_scrub_age;
    uint64_t scrub_age_s;
    unsigned waiting_count; /* as in struct rebalancing */
    unsigned held_count;
    double fullness; /* as in struct capacity */
    uint64_t shortfall_bytes;
    uint64_t rebuilt_ns; /* see rebuild_alert_ns() */
    unsigned pool_count;
    struct pool_summary pools[POOL_COUNT_MAX + 1]; /* in the order of their shards, with the map's own pool */
    unsigned member_count;
    struct member_summary members[DEALER_COUNT_MAX];
};

/** Sum up a view of all pools, after hosts_take_facts(). */
void health_summarize(const struct cluster_view *view, struct health_summary *summary);

#endif
