/*
 * Which work gets a place in a task's bounded table. Work for a shard without a quorum keeps its place until a timeout,
 * or for ever, so it must leave places to other shards, and each pool has one place that no other pool can take.
 */
#ifndef SERVER_TASKS_PLACES_H
#define SERVER_TASKS_PLACES_H

#include "core/base/check.h"
#include "core/cluster/map.h"

/** A table needs this many entries besides its shared places. The map's shard counts as a pool. */
enum { PLACES_OWN_COUNT = POOL_COUNT_MAX + 1 };

/** The places in use, as seen from the shard that wants one more. */
struct places {
    uint32_t shard;
    uint32_t pool_first;
    uint32_t pool_shard_count;
    unsigned used_count;
    unsigned pool_count;
    unsigned shard_count;
};

/** Begin with no place in use. `map` may be NULL. */
static inline struct places places_for(const struct map *map, uint32_t shard)
{
    const struct map_pool *pool = map ? map_pool_of_shard(map, shard) : NULL;
    return (struct places){.shard = shard,
                           .pool_first = pool ? pool->pool.shard_first : shard_pool_number(shard) * POOL_SHARD_SPAN,
                           .pool_shard_count = pool ? pool->pool.shard_count : POOL_SHARD_SPAN};
}

static inline bool places_are_for_pool_of(const struct places *places, uint32_t shard)
{
    return shard - places->pool_first < places->pool_shard_count;
}

/** Count one place that this shard uses. */
static inline void places_count(struct places *places, uint32_t shard)
{
    places->used_count++;
    places->pool_count += places_are_for_pool_of(places, shard);
    places->shard_count += shard == places->shard;
}

/** A shard gets at most half of the shared places that others leave, and a pool two thirds. */
static inline bool places_allow_one(const struct places *places, unsigned shared_count)
{
    if (places->pool_count == 0)
        return places->used_count < shared_count + PLACES_OWN_COUNT;
    return places->used_count + (places->shard_count + places->pool_count) / 2 < shared_count;
}

enum { PLACES_SHARED_COUNT_MAX = 192 };

/** For a task that has no table of its running work: the shard of each place in use. */
struct place_list {
    unsigned count;
    uint32_t shards[PLACES_SHARED_COUNT_MAX + PLACES_OWN_COUNT];
};

/** `wanted` is from places_for(). */
static inline bool place_list_allows(const struct place_list *list, struct places wanted, unsigned shared_count)
{
    CHECK(shared_count <= PLACES_SHARED_COUNT_MAX);
    for (unsigned i = 0; i < list->count; i++)
        places_count(&wanted, list->shards[i]);
    return places_allow_one(&wanted, shared_count);
}

static inline void place_list_take(struct place_list *list, uint32_t shard)
{
    CHECK(list->count < PLACES_SHARED_COUNT_MAX + PLACES_OWN_COUNT);
    list->shards[list->count++] = shard;
}

static inline void place_list_give(struct place_list *list, uint32_t shard)
{
    unsigned at = 0;
    while (list->shards[at] != shard)
        CHECK(++at < list->count);
    list->shards[at] = list->shards[--list->count];
}

#endif
