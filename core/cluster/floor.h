/*
 * The floor of a transactional configuration (docs/internals/protocol.md, "Compaction"). Its ballots are above the
 * floor, and tombstones below it may have been dropped.
 */
#ifndef CORE_CLUSTER_FLOOR_H
#define CORE_CLUSTER_FLOOR_H

#include "core/cluster/config.h"
#include "core/register/tag.h"

/** The floor after the first change. */
#define FLOOR_Z_MIN (UINT64_C(1) << 32)
/**
 * Floors are multiples of this, and each change raises them. A change lasts a second, so tags rise by less than one in
 * a microsecond. Imports rely on that (client/backup/writes.c).
 */
#define FLOOR_STEP_Z (UINT64_C(1) << 18)

/** The tag that an absent key shows; zero in other kinds of configuration. */
static inline struct tag config_floor(const struct config *config)
{
    return (struct tag){config->floor_z, 0};
}

/** Whether the tag is a floor, or zero. No write has such a tag. */
static inline bool tag_is_floor(struct tag tag)
{
    return tag.w == 0;
}

#endif
