/* The judgement of health over all selected shards, and for each host. */
#ifndef RECONFIG_HEALTH_FINDINGS_H
#define RECONFIG_HEALTH_FINDINGS_H

#include "reconfig/health/health.h"
#include "reconfig/health/lack.h"
#include "reconfig/health/view.h"

/** Whether a forced rescue has changed the shard, but not raised the numbers of the `map`. */
bool shard_awaits_leap(const struct shard *shard, const struct map *map);
/** The same for any of the shards, selected or not. */
bool shards_await_leap(const struct shards *shards);
/** Whether a rescue is pending, or has not written the founded `map`, which is its last step. `map` may be NULL. */
bool shard_has_unfinished_rescue(const struct shard *shard, const struct map *map);
/** The same for any selected shard. */
bool shards_have_unfinished_rescue(const struct shards *shards);
/** The failures that its code tolerates. During a change, that is the weaker of its two codes. */
unsigned shard_code_tolerance(const struct shard *shard);
/** A pool whose code tolerates more failures than that of the map's shard, if that is selected; otherwise NULL. */
const struct pool *shards_find_stronger_than_map(const struct shards *shards);
/**
 * The worst health of the selected shards. An unfinished rescue holds up the rebalancer, so it counts as degraded. So
 * does a map that is weaker than a pool.
 */
enum health findings_worst_health(const struct cluster_view *view);
/** Whether some selected shards are stopped, and all of these only because they are full. */
bool findings_is_only_full(const struct cluster_view *view);

/** What the selected shards have found out about one host. */
struct host_findings {
    bool is_member;          /* of a selected shard */
    enum member_state state; /* the worst in any configuration */
    uint64_t needed_bytes;   /* with less free space, the host is full */
    bool is_full;
};
struct host_findings findings_of_host(const struct cluster_view *view, const struct host_asked *host);
enum { STATE_TEXT_BYTES = 192 };
/** "up", "down", "not serving: ...". The result may be `text`. */
const char *findings_state_text(enum member_state state, const struct host_asked *host, char text[STATE_TEXT_BYTES]);
/** Whether the host's report on a shard counts: the shard is selected, and the host serves it. Takes SHARD_OTHERS. */
bool findings_counts(const struct cluster_view *view, const struct host_asked *host, uint32_t shard);
/** What the host lacks in the shards for which its report counts. */
struct lack findings_lack(const struct cluster_view *view, const struct host_asked *host);
/** Whether `from` does not reach `to`, though they serve a selected shard together. */
bool findings_is_cut(const struct cluster_view *view, const struct host_asked *from, const struct host_asked *to);

/** Whether the hosts have given our key a role below admin. */
bool view_has_limited_key(const struct cluster_view *view);

enum { STUCK_TEXT_BYTES = 512 };
/** What the first host that knows of a key that stays locked says about it. */
bool find_stuck_intent(const struct cluster_view *view, char text[STUCK_TEXT_BYTES]);

#endif
