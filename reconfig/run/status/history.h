/* `history`: the past and present configurations of each shard, and the kept maps and settings. */
#ifndef RECONFIG_RUN_STATUS_HISTORY_H
#define RECONFIG_RUN_STATUS_HISTORY_H

#include "reconfig/run/change/earlier_configs.h"
#include "reconfig/run/map/map_history.h"
#include "reconfig/run/settings_access.h"

/** The configurations of one shard, oldest first. */
struct shard_history {
    const struct shard *shard;
    unsigned count;
    struct config *at;
};

struct cluster_history {
    struct shards shards;
    bool has_configs;
    struct earlier_configs earlier;
    /* Configurations are large, so only two shards are decoded at a time, by shard_history_list(). */
    struct shard_history lists[2];
    bool has_map;
    struct map_history maps;
    struct settings_history settings;
};

/**
 * Read the configurations; missing ones are no failure. Call cluster_history_fini() in any case.
 *
 * @is_brief  If the cluster has a map, read none.
 */
enum exit_code cluster_history_read(struct admin *admin, bool is_brief, struct cluster_history *history) MUST_USE;
/**
 * Then read the maps. That takes a round for each, so the caller can show the configurations first.
 * Returns the command's exit code: whether the whole history could be read.
 */
enum exit_code cluster_history_read_maps(const struct admin *admin, struct cluster_history *history) MUST_USE;
void cluster_history_fini(struct cluster_history *history);

/** Decode the shard at this position into one of `lists`. */
void shard_history_list(const struct admin *admin, const struct earlier_configs *all, unsigned index,
                        struct shard_history *listing);
/** "pending", "current" or "over". */
const char *shard_history_state(const struct shard_history *listing, unsigned position);
/** The number of unknown configurations just before this one. */
uint32_t shard_history_gap(const struct shard_history *listing, unsigned position);

#endif
