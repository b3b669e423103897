/* A table by shard number, for numbers with gaps (core/cluster/map.h). Its slots begin as zeroes, and never move. */
#ifndef CORE_CLUSTER_SHARD_TABLE_H
#define CORE_CLUSTER_SHARD_TABLE_H

#include <stddef.h>
#include <stdint.h>

/** Set `slot_bytes`, and zero the rest. */
struct shard_table {
    size_t slot_bytes;
    uint32_t count;
    uint32_t room_count;
    struct shard_entry {
        uint32_t shard;
        void *slot;
    } *entries; /* `count` of them, by ascending shard; adding or removing a shard moves them */
};

/** What the slots own must have been freed. */
void shard_table_fini(struct shard_table *table);
/** NULL: the shard has no slot. */
void *shard_table_find(const struct shard_table *table, uint32_t shard);
/** The shard's slot, which is added if necessary. NULL: out of memory. */
void *shard_table_take(struct shard_table *table, uint32_t shard);
/** Free the shard's slot, if it has one. */
void shard_table_remove(struct shard_table *table, uint32_t shard);

#endif
