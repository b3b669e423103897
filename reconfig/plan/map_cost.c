#include "reconfig/plan/map_cost.h"

#include <string.h>

struct comparison {
    const struct map *before;
    const struct map *after;
    int positions[HOST_COUNT_MAX]; /* in `before`, by position in `after`; -1: the host is new, or comes back empty */
    struct host_set has_data;      /* in `before`: the host can hand on its fragments */
    struct map_cost *cost;
};

/* One shard in one map. */
struct side {
    const struct pool *pool;
    const uint8_t *members;
};

/* Whether one of these hosts of `before` has the fragment of the position in `after`. */
static bool has_fragment(struct side before, const struct host_set *hosts, struct side after, unsigned position)
{
    const struct voters holders = code_holders(before.pool->code);
    for (unsigned i = 0; i < before.pool->code.n; i++)
        if (host_set_has(hosts, before.members[i]) && voters_has(holders, i) &&
            code_same_fragment(before.pool->code, i, after.pool->code, position))
            return true;
    return false;
}

static bool is_same_config(const struct comparison *comparison, struct side before, struct side after)
{
    bool is_same = code_equal(before.pool->code, after.pool->code) && before.pool->delta == after.pool->delta &&
                   before.pool->is_decided == after.pool->is_decided;
    for (unsigned i = 0; i < after.pool->code.n && is_same; i++)
        is_same = comparison->positions[after.members[i]] == before.members[i] &&
                  strcmp(comparison->before->hosts[before.members[i]].address,
                         comparison->after->hosts[after.members[i]].address) == 0;
    return is_same;
}

/* `before` has no members if the shard is new. */
static void add_shard(const struct comparison *comparison, struct side before, struct side after, double value_bytes,
                      struct pool_cost *cost)
{
    const struct voters holders = code_holders(after.pool->code);
    unsigned computed_count = 0;
    cost->shard_count += before.members && !is_same_config(comparison, before, after);
    for (unsigned i = 0; i < after.pool->code.n; i++) {
        struct host_cost *host = &comparison->cost->hosts[after.members[i]];
        const double bytes = voters_has(holders, i) ? value_bytes / after.pool->code.k : 0;
        struct host_set self = {0};
        if (comparison->positions[after.members[i]] >= 0)
            host_set_add(&self, (unsigned)comparison->positions[after.members[i]]);
        host->slot_count += after.pool->shard_first != MAP_SHARD;
        host->bytes += bytes;
        if (!before.members || !voters_has(holders, i) || has_fragment(before, &self, after, i))
            continue;
        host->received_bytes += bytes;
        cost->slot_count++;
        cost->moved_bytes += bytes;
        cost->sent_bytes += bytes;
        computed_count += !has_fragment(before, &comparison->has_data, after, i);
    }
    /* One of the receivers fetches the value, in place of its own fragment. */
    if (computed_count > 0)
        cost->sent_bytes += value_bytes - value_bytes / after.pool->code.k;
}

static void add_pool(const struct comparison *comparison, const struct map_pool *pool,
                     const struct shard_table *holder_bytes, struct pool_cost *cost)
{
    const struct map_pool *old = map_pool_of_shard(comparison->before, pool->pool.shard_first);
    for (unsigned i = 0; pool->shards && i < pool->pool.shard_count; i++) {
        const double *bytes = holder_bytes ? shard_table_find(holder_bytes, pool->pool.shard_first + i) : NULL;
        const struct side before = {old ? &old->pool : NULL, old && old->shards ? old->shards[i].members : NULL};
        add_shard(comparison, before, (struct side){&pool->pool, pool->shards[i].members},
                  bytes && old ? *bytes * old->pool.code.k : 0, cost);
    }
}

static unsigned find_fullest(const struct map *map, const struct map_cost *cost)
{
    unsigned fullest = 0;
    double bytes_max = 0;
    double slots_max = 0;
    for (unsigned i = 0; i < map->host_count; i++) {
        const double weight = map->hosts[i].weight ? map->hosts[i].weight : 1;
        const double bytes = cost->hosts[i].bytes / weight;
        const double slots = cost->hosts[i].slot_count / weight;
        if (bytes > bytes_max || (bytes == bytes_max && slots > slots_max)) {
            fullest = i;
            bytes_max = bytes;
            slots_max = slots;
        }
    }
    return fullest;
}

void map_cost(const struct map *before, const struct map *after, const struct shard_table *holder_bytes,
              const struct host_set *down, struct map_cost *cost)
{
    struct comparison comparison = {.before = before, .after = after, .cost = cost};
    *cost = (struct map_cost){0};
    for (unsigned i = 0; i < after->host_count; i++) {
        const int position = map_host_index(before, &after->hosts[i].id);
        const uint64_t incarnation = position >= 0 ? before->hosts[position].incarnation : 0;
        const bool is_kept = position >= 0 && (incarnation == 0 || incarnation == after->hosts[i].incarnation);
        comparison.positions[i] = is_kept ? position : -1;
        if (is_kept && !(down && host_set_has(down, (unsigned)position)))
            host_set_add(&comparison.has_data, (unsigned)position);
    }
    for (unsigned i = 0; i < after->pool_count; i++) {
        struct pool_cost *pool = &cost->pools[i];
        add_pool(&comparison, &after->pools[i], holder_bytes, pool);
        if (after->pools[i].pool.shard_first == MAP_SHARD)
            continue;
        cost->all.shard_count += pool->shard_count;
        cost->all.slot_count += pool->slot_count;
        cost->all.moved_bytes += pool->moved_bytes;
        cost->all.sent_bytes += pool->sent_bytes;
    }
    cost->fullest = find_fullest(after, cost);
}
