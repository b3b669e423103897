/*
 * The floor of a transactional configuration (docs/internals/protocol.md, "Compaction"). Its ballots are above the
 * floor, and tombstones below it may have been dropped.
 */
#ifndef CORE_FLOOR_H
#define CORE_FLOOR_H

#include "core/config.h"
#include "core/tag.h"

/** Each change raises the floor by at least this. Writes to one key take about 10^8 turns to rise as far. */
#define FLOOR_STEP_Z (UINT64_C(1) << 32)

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
