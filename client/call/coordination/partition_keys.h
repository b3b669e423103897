/*
 * The keys of a queue's partitions: the queue's own key, and a suffix like "#partition.03of16". Since the suffix has
 * the number of partitions, a register of a deleted queue is never taken for that of a later one with another number.
 */
#ifndef CLIENT_CALL_COORDINATION_PARTITION_KEYS_H
#define CLIENT_CALL_COORDINATION_PARTITION_KEYS_H

#include "core/base/buffer.h"

#include <areg.h>
#include <string.h>

#define PARTITION_KEY_MARK "#partition."

enum {
    PARTITION_MARK_BYTES = sizeof PARTITION_KEY_MARK - 1,
    PARTITION_SUFFIX_BYTES = PARTITION_MARK_BYTES + sizeof "03of16" - 1,
    /* The key of a partition is the name of a log. */
    PARTITIONED_NAME_BYTES_MAX = AREG_LOG_NAME_BYTES_MAX - PARTITION_SUFFIX_BYTES,
};

struct partition {
    uint32_t index;
    uint32_t count; /* 0: this is no partition */
};

static inline bool partition_count_is_valid(uint64_t count)
{
    return count >= 2 && count <= AREG_PARTITION_COUNT_MAX && (count & (count - 1)) == 0;
}

static inline bool partitioned_name_is_valid(struct slice name)
{
    return name.at && name.bytes >= 1 && name.bytes <= PARTITIONED_NAME_BYTES_MAX && !memchr(name.at, 0, name.bytes);
}

/** The key is in `room`. `name` must be valid. */
static inline struct slice partition_key(struct slice name, struct partition partition,
                                         char room[AREG_LOG_NAME_BYTES_MAX])
{
    char *at = room + name.bytes + PARTITION_MARK_BYTES;
    memcpy(room, name.at, name.bytes);
    memcpy(room + name.bytes, PARTITION_KEY_MARK "00of00", PARTITION_SUFFIX_BYTES);
    at[0] = (char)('0' + partition.index / 10);
    at[1] = (char)('0' + partition.index % 10);
    at[4] = (char)('0' + partition.count / 10);
    at[5] = (char)('0' + partition.count % 10);
    return slice_borrow(room, name.bytes + PARTITION_SUFFIX_BYTES);
}

/** The partition that has this key; its `count` is 0 if there is none. */
static inline struct partition partition_of_key(struct slice key)
{
    char room[AREG_LOG_NAME_BYTES_MAX];
    if (key.bytes <= PARTITION_SUFFIX_BYTES)
        return (struct partition){0};
    const struct slice name = slice_borrow(key.at, key.bytes - PARTITION_SUFFIX_BYTES);
    const uint8_t *at = key.at + name.bytes + PARTITION_MARK_BYTES;
    const struct partition found = {(at[0] & 15U) * 10 + (at[1] & 15U), (at[4] & 15U) * 10 + (at[5] & 15U)};
    const bool is_valid = partition_count_is_valid(found.count) && found.index < found.count &&
                          partitioned_name_is_valid(name) && slice_equal(key, partition_key(name, found, room));
    return is_valid ? found : (struct partition){0};
}

/** The key of the queue, if `key` is that of a partition; otherwise `key`. It borrows from `key`. */
static inline struct slice partition_queue_key(struct slice key)
{
    return slice_borrow(key.at, key.bytes - (partition_of_key(key).count > 0 ? PARTITION_SUFFIX_BYTES : 0));
}

#endif
