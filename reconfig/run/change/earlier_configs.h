/*
 * The earlier configurations of shards, gathered from the hosts and from this machine's cache, and handed to the
 * members of the next configuration. What a host sends counts only if the current configuration descends from it, so a
 * proposal that was never decided cannot appear.
 */
#ifndef RECONFIG_RUN_CHANGE_EARLIER_CONFIGS_H
#define RECONFIG_RUN_CHANGE_EARLIER_CONFIGS_H

#include "core/cluster/history_page.h"
#include "reconfig/health/shards.h"
#include "reconfig/run/admin.h"

struct shard_chain {
    unsigned count;
    struct slice chain[HISTORY_COUNT_MAX]; /* descriptors: the current one, its parent, and so on; without c0 */
    struct history_trail trail;            /* the parent of the last of these */
    unsigned cached_count;
    struct history_entry *cached; /* all that this machine has recorded, in no order */
};

struct earlier_configs {
    const struct shards *shards;
    struct shard_chain *at; /* for each shard; empty unless it is selected */
};

/** Begin with what this machine knows. `shards` is borrowed until earlier_configs_fini(). False: out of memory. */
bool earlier_configs_init(struct earlier_configs *earlier, const struct admin *admin,
                          const struct shards *shards) MUST_USE;
void earlier_configs_fini(struct earlier_configs *earlier);
/** earlier_configs_init(), and add what the members know that answer. Call earlier_configs_fini() in any case. */
enum exit_code earlier_configs_gather(struct earlier_configs *earlier, const struct admin *admin,
                                      const struct shards *shards) MUST_USE;

/**
 * The shard's last change by an admin: the configuration that it has made, and the one before. Compactions by hosts are
 * passed over. False: `before` is unknown, or there was no change.
 */
bool earlier_configs_last_change(const struct earlier_configs *earlier, const struct admin *admin,
                                 const struct shard *shard, struct config *made, struct config *before);
/**
 * The configuration that has given the shard its present code. False: the history shows no change of the code, and
 * `*made` is the oldest configuration that it reaches.
 */
bool earlier_configs_last_recode(const struct earlier_configs *earlier, const struct admin *admin,
                                 const struct shard *shard, struct config *made);

/**
 * Give the members of `next`, the successors of some shards' current configurations, what they lack of these shards'
 * history. Call this before the change is finalized: afterwards, nobody may know the old members any more. `hosts` has
 * the status of the old and new members. A failure is only mentioned, since it is no obstacle to the change.
 */
void earlier_configs_hand_over(const struct admin *admin, const struct shards *shards, const struct config *const *next,
                               unsigned next_count, const struct host_asked *hosts, unsigned host_count);

#endif
