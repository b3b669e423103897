#include "reconfig/cli/print/map_print.h"

#include "core/cluster/map_pools.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

void map_print_pool(FILE *to, const struct map *map, const struct map_pool *pool)
{
    char code[CODE_TEXT_BYTES];
    const unsigned count = map_pool_host_count(map, pool);
    fprintf(to, "pool %s: %s on %u host%s%s", pool->pool.name, code_print(pool->pool.code, code), count,
            count == 1 ? "" : "s",
            pool->pool.kind == POOL_OBJECTS         ? " (object pool)"
            : pool->pool.kind >= POOL_TRANSACTIONAL ? " (transactional pool)"
            : pool->pool.kind >= POOL_DECIDED       ? " (decided pool)"
                                                    : "");
}

void map_print_pool_json(struct json_writer *json, const struct map *map, const struct map_pool *pool)
{
    char code[CODE_TEXT_BYTES];
    json_string(json, "name", pool->pool.name);
    json_string(json, "code", code_print(pool->pool.code, code));
    json_uint(json, "tolerance", code_tolerance(pool->pool.code));
    json_uint(json, "delta", pool->pool.delta);
    json_bool(json, "decided", pool->pool.kind >= POOL_DECIDED);
    json_bool(json, "transactional", pool->pool.kind >= POOL_TRANSACTIONAL);
    json_bool(json, "objects", pool->pool.kind == POOL_OBJECTS);
    json_text(json, "prefix", shard_is_genesis(pool->pool.shard_first) ? pool->pool.prefix : NULL);
    json_uint(json, "shards", pool->pool.shard_count);
    json_bool(json, "on_all", pool->is_on_all);
    json_begin_array(json, "hosts");
    for (unsigned i = 0; i < map->host_count; i++)
        if (map_pool_may_use(map, pool, i))
            json_string(json, NULL, map->hosts[i].id.text);
    json_end_array(json);
}

/* ---------------------------------------------------------------- differences */

struct list {
    FILE *to;
    const char *separator;
    unsigned count;
};

__attribute__((format(printf, 2, 3))) static void add(struct list *list, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    fputs(list->count++ > 0 ? list->separator : "", list->to);
    vfprintf(list->to, format, arguments);
    va_end(arguments);
}

/* `old` may be NULL. */
static void compare_hosts(struct list *list, const struct map_host *old, const struct map_host *new)
{
    const char *id = new->id.text;
    if (new->is_leaving) {
        if (old && !old->is_leaving)
            add(list, "removes %s", id);
        return;
    }
    if (!old || old->is_leaving) {
        add(list, "adds %s at %s, weight %" PRIu32 "%s%s%s%s", id, new->address, new->weight,
            new->rack[0] ? ", rack " : "", new->rack, new->machine[0] ? ", machine " : "", new->machine);
        return;
    }
    if (strcmp(old->address, new->address) != 0)
        add(list, "moves %s to %s", id, new->address);
    if (old->incarnation != new->incarnation)
        add(list, "rebuilds %s", id);
    if (strcmp(old->rack, new->rack) != 0)
        add(list, "puts %s in %s%s", id, new->rack[0] ? "rack " : "no rack", new->rack);
    if (strcmp(old->machine, new->machine) != 0)
        add(list, "puts %s on %s%s", id, new->machine[0] ? "machine " : "the machine of its address", new->machine);
    if (old->weight != new->weight)
        add(list, "gives %s the weight %" PRIu32 ", instead of %" PRIu32, id, new->weight, old->weight);
}

static bool is_compacted(const struct map_pool *before, const struct map_pool *after)
{
    return after->pool.kind >= POOL_TRANSACTIONAL && before->shards && after->shards &&
           after->shards[0].index_min > before->shards[0].index_min;
}

static void compare_pools(struct list *list, const struct map *before, const struct map *map,
                          const struct map_pool *new)
{
    const struct map_pool *old = map_pool_of_shard(before, new->pool.shard_first);
    const bool has_same_positions = before->host_count == map->host_count;
    char old_code[CODE_TEXT_BYTES];
    char code[CODE_TEXT_BYTES];
    const char *name = new->pool.name;
    code_print(new->pool.code, code);
    if (!old)
        add(list, "creates pool %s: %s, %u shard%s, %s", name, code, new->pool.shard_count,
            new->pool.shard_count == 1 ? "" : "s", pool_kind_name(new->pool.kind));
    else if (old->state != new->state)
        add(list, new->state == POOL_READY ? "pool %s is ready" : "deletes pool %s, with all its values", name);
    if (!old || new->state != POOL_READY)
        return;
    if (!code_equal(old->pool.code, new->pool.code))
        add(list, "recodes pool %s from %s, which tolerates %u, to %s, which tolerates %u", name,
            code_print(old->pool.code, old_code), code_tolerance(old->pool.code), code, code_tolerance(new->pool.code));
    if (old->pool.delta != new->pool.delta)
        add(list, "gives pool %s delta %u, instead of %u", name, new->pool.delta, old->pool.delta);
    if (old->pool.kind != new->pool.kind)
        add(list, "switches pool %s to a %s pool, which cannot be undone", name, pool_kind_name(new->pool.kind));
    else if (is_compacted(old, new))
        add(list, "drops the tombstones of pool %s", name);
    if (new->is_on_all && !old->is_on_all)
        add(list, "spreads pool %s over all hosts", name);
    else if (!new->is_on_all &&
             (old->is_on_all || (has_same_positions && memcmp(&old->on, &new->on, sizeof new->on) != 0)))
        add(list, "limits pool %s to %u hosts", name, map_pool_host_count(map, new));
}

/* A repeated "pool create" replaces the reservation of the interrupted one. */
static bool is_created_again(const struct map_pool *old, const struct map *new)
{
    return old->state == POOL_CREATING && map_pool_named(new, old->pool.name);
}

unsigned map_print_changes(FILE *to, const struct map *old, const struct map *new, const char *separator)
{
    char rate[UNITS_TEXT_BYTES];
    struct list list = {to, separator, 0};
    for (const struct map_host *host = new->hosts; host < new->hosts + new->host_count; host++) {
        const int position = map_host_index(old, &host->id);
        compare_hosts(&list, position >= 0 ? &old->hosts[position] : NULL, host);
    }
    for (const struct map_host *host = old->hosts; host < old->hosts + old->host_count; host++)
        if (map_host_index(new, &host->id) < 0)
            add(&list, "%s has left", host->id.text);
    for (const struct map_pool *pool = new->pools; pool < new->pools + new->pool_count; pool++)
        if (pool->pool.shard_first != MAP_SHARD)
            compare_pools(&list, old, new, pool);
    for (const struct map_pool *pool = old->pools; pool < old->pools + old->pool_count; pool++)
        if (!map_pool_of_shard(new, pool->pool.shard_first) && !is_created_again(pool, new))
            add(&list, "pool %s is gone", pool->pool.name);
    if (old->is_paused != new->is_paused)
        add(&list, new->is_paused ? "pauses" : "resumes");
    if (new->bytes_per_s > 0 && old->bytes_per_s != new->bytes_per_s)
        add(&list, "limits transfers to %s/s, also later ones", units_print_bytes(new->bytes_per_s, rate));
    else if (old->bytes_per_s != new->bytes_per_s)
        add(&list, "removes the limit of transfers");
    return list.count;
}
