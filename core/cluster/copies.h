/*
 * A member that stays in a changing shard copies its records, which include the small fragments. It may exceed its
 * quota for that, so a full one changes few shards at a time (docs/operate/change.md, "Changes on full hosts").
 */
#ifndef CORE_CLUSTER_COPIES_H
#define CORE_CLUSTER_COPIES_H

#include "core/base/minmax.h"
#include "core/cluster/compaction.h"

enum {
    COPY_BYTES_MAX = 8 << 10,            /* about, of one register at rest */
    COPIES_EXCESS_BYTES_MIN = 256 << 10, /* So much beyond the room is always allowed, */
    COPIES_EXCESS_SHARE = 8,             /* or this share of the space in use. */
    COPIES_REFUSED_SHARE = 3,            /* Beyond this share even at the slowest pace, a change needs --force. */
};

/** An estimate of what a host copies if all its shards change. `register_count` includes the tombstones. */
static inline uint64_t copies_bytes(uint64_t index_bytes, uint64_t register_count, uint64_t tombstone_count)
{
    return u64_min(index_bytes - u64_min(index_bytes, tombstone_count * TOMBSTONE_BYTES),
                   (register_count - u64_min(register_count, tombstone_count)) * COPY_BYTES_MAX);
}

/** How many of a host's shards may change at a time, in percent; 0: all. */
static inline uint8_t copies_moving_percent(uint64_t copy_bytes, uint64_t used_bytes, uint64_t free_bytes)
{
    const uint64_t room_bytes = free_bytes + u64_max(used_bytes / COPIES_EXCESS_SHARE, COPIES_EXCESS_BYTES_MIN);
    return copy_bytes <= room_bytes ? 0 : (uint8_t)u64_max(100 * room_bytes / copy_bytes, 1);
}

/**
 * The limit for a host's `slot_count` shards of one pool. Each pool has its own, since one may have all the data.
 * 0: even one shard may be too much. The shards of all such pools change one after the other.
 */
static inline unsigned copies_moving_count_max(uint8_t percent, unsigned slot_count)
{
    return percent == 0 ? UINT32_MAX : slot_count * percent / 100;
}

#endif
