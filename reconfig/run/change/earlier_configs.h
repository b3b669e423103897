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

struct shard_past {
    unsigned count;
    struct slice chain[HISTORY_COUNT_MAX]; /* descriptors: the current one, its parent, and so on; without c0 */
    struct history_trail trail;            /* the parent of the last of these */
    unsigned cached_count;
    struct history_entry *cached; /* all that this machine has recorded, in no order */
};

struct past {
    const struct shards *shards;
    struct shard_past *at; /* for each shard; empty unless it is selected */
};

/** Begin with what this machine knows. `shards` is borrowed until past_fini(). False: out of memory. */
bool past_init(struct past *past, const struct admin *admin, const struct shards *shards) MUST_USE;
void past_fini(struct past *past);
/** past_init(), and add what the members know that answer. Call past_fini() in any case. */
enum exit_code past_gather(struct past *past, const struct admin *admin, const struct shards *shards) MUST_USE;

/**
 * The shard's last change by an admin: the configuration that it has made, and the one before. Compactions by hosts are
 * passed over. False: `before` is unknown, or there was no change.
 */
bool past_last_change(const struct past *past, const struct admin *admin, const struct shard *shard,
                      struct config *made, struct config *before);
/**
 * The configuration that has given the shard its present code. False: the history shows no change of the code, and
 * `*made` is the oldest configuration that it reaches.
 */
bool past_last_recode(const struct past *past, const struct admin *admin, const struct shard *shard,
                      struct config *made);

/**
 * Give the members of `next`, the successors of some shards' current configurations, what they lack of these shards'
 * history. Call this before the change is finalized: afterwards, nobody may know the old members any more. `hosts` has
 * the status of the old and new members. A failure is only mentioned, since it is no obstacle to the change.
 */
void past_hand_over(const struct admin *admin, const struct shards *shards, const struct config *const *next,
                    unsigned next_count, const struct host_asked *hosts, unsigned host_count);

#endif
