#include "core/cluster/shard_table.h"

#include <stdlib.h>
#include <string.h>

void shard_table_fini(struct shard_table *table)
{
    for (uint32_t i = 0; i < table->count; i++)
        free(table->entries[i].slot);
    free(table->entries);
    *table = (struct shard_table){.slot_bytes = table->slot_bytes};
}

/* Of the first entry that is not below `shard`. */
static uint32_t position_of(const struct shard_table *table, uint32_t shard)
{
    uint32_t low = 0;
    for (uint32_t high = table->count; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        if (table->entries[middle].shard < shard)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool is_at(const struct shard_table *table, uint32_t position, uint32_t shard)
{
    return position < table->count && table->entries[position].shard == shard;
}

void *shard_table_find(const struct shard_table *table, uint32_t shard)
{
    const uint32_t position = position_of(table, shard);
    return is_at(table, position, shard) ? table->entries[position].slot : NULL;
}

void *shard_table_take(struct shard_table *table, uint32_t shard)
{
    const uint32_t position = position_of(table, shard);
    if (is_at(table, position, shard))
        return table->entries[position].slot;
    if (table->count == table->room_count) {
        const uint32_t room_count = table->room_count ? 2 * table->room_count : 4;
        struct shard_entry *entries = realloc(table->entries, room_count * sizeof *entries);
        if (!entries)
            return NULL;
        table->entries = entries;
        table->room_count = room_count;
    }
    void *slot = calloc(1, table->slot_bytes);
    if (!slot)
        return NULL;
    struct shard_entry *entry = &table->entries[position];
    memmove(entry + 1, entry, (table->count++ - position) * sizeof *entry);
    *entry = (struct shard_entry){shard, slot};
    return slot;
}

void shard_table_remove(struct shard_table *table, uint32_t shard)
{
    const uint32_t position = position_of(table, shard);
    if (!is_at(table, position, shard))
        return;
    struct shard_entry *entry = &table->entries[position];
    free(entry->slot);
    memmove(entry, entry + 1, (--table->count - position) * sizeof *entry);
}
