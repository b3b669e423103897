/* When tombstones are worth a change of configuration. Hosts act on these rules, and `status` advises by them. */
#ifndef CORE_CLUSTER_COMPACTION_H
#define CORE_CLUSTER_COMPACTION_H

#include "core/cluster/config.h"

#include <string.h>

/* Of a change that a host has begun by itself. An admin's changes have an author with '@'. */
#define COMPACTION_AUTHOR "compactor"
#define COMPACTION_REASON "drop tombstones"

enum {
    TOMBSTONE_BYTES = 300,        /* about, on each member */
    TOMBSTONE_COUNT_MANY = 10000, /* in one shard */
};

static inline bool config_is_compaction(const struct config *config)
{
    return config->kind >= POOL_TRANSACTIONAL && strcmp(config->author, COMPACTION_AUTHOR) == 0;
}

/** Whether tombstones take a twentieth of the space that a host uses. */
static inline bool tombstones_weigh(uint64_t tombstone_count, uint64_t used_bytes)
{
    return tombstone_count > used_bytes / 20 / TOMBSTONE_BYTES;
}

/**
 * Whether they do so on a host that is short of space, and so compacts at once: it is 80 % full, or half full and
 * without room for a largest value, which `status` calls full.
 */
static inline bool tombstones_press(uint64_t tombstone_count, uint64_t used_bytes, uint64_t free_bytes)
{
    return free_bytes <= used_bytes / (free_bytes < AREG_VALUE_BYTES_MAX ? 1 : 4) &&
           tombstones_weigh(tombstone_count, used_bytes);
}

#endif
