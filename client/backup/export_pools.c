/*
 * Chooses the pools of an export, and compares them with those of the earlier one.
 */
#include "client/backup/export.h"

#include "client/map/job.h"
#include "core/register/key.h"

#include <stdlib.h>
#include <string.h>

/* The `shard_first` of a pool that only the earlier export has. */
#define SHARD_OF_DELETED_POOL UINT32_MAX

bool export_is_deleted(const struct pool *pool)
{
    return pool->shard_first == SHARD_OF_DELETED_POOL;
}

static bool use_named_pool(struct backup *backup, const char *name)
{
    const struct pool *pool = backup_find_pool(backup, name);
    char text[KEY_TEXT_BYTES];
    if (!pool)
        return backup_fail(backup, AREG_EINVAL, "there is no pool \"%s\"",
                           key_print(slice_borrow(name, strlen(name)), text));
    backup->pool = *pool;
    return true;
}

/* A new pool must not break the backups of a key that is limited to prefixes. */
static bool may_read(struct exporter *exporter, const struct pool *pool)
{
    struct backup *backup = exporter->backup;
    struct key_copy room;
    const struct client_op list = {.kind = CLIENT_LIST,
                                   .key = backup_key_prefix(pool, exporter->prefix, &room),
                                   .shard = pool->shard_first,
                                   .list.key_count_max = 1};
    __attribute__((cleanup(access_clear))) struct access probe = {0};
    if (!backup->port->is_secure || !access_run(backup, &probe, list) || probe.denial != DENIAL_PREFIX)
        return true;
    backup_problem(backup, (struct areg_problem){.kind = AREG_PROBLEM_POOL},
                   "the pool %s is left out, because this client's key may not read it", pool->name);
    return false;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct pool *)a)->name, ((const struct pool *)b)->name);
}

/* Only a founded map shows a deletion: map 0 also stands in for a map that was out of reach. */
static void add_deleted_pools(struct exporter *exporter, const struct map *map)
{
    const struct reader *earlier = &exporter->earlier;
    for (unsigned i = 0; i < earlier->pool_count && exporter->pool_count <= EXPORT_POOL_COUNT_MAX; i++) {
        const struct export_pool *old = &earlier->pools[i];
        if (!map_is_founded(map) || old->is_deleted || backup_find_pool(exporter->backup, old->name))
            continue;
        struct pool *pool = &exporter->pools[exporter->pool_count++];
        *pool = (struct pool){.code = old->code,
                              .shard_first = SHARD_OF_DELETED_POOL,
                              .shard_count = old->shard_count,
                              .kind = old->kind};
        memcpy(pool->name, old->name, sizeof pool->name);
    }
}

bool export_choose_pools(struct exporter *exporter, const struct export_request *request)
{
    struct backup *backup = exporter->backup;
    exporter->pool_count = 1;
    if (request->pool || backup->own_pool[0]) {
        if (!(request->pool ? use_named_pool(backup, request->pool) : backup_use_own_pool(backup)))
            return false;
        exporter->pools[0] = backup->pool;
        return !request->earlier || backup_new_pool(backup)[0] ||
               backup_fail(backup, AREG_EINVAL, "an export of one pool of the cluster file cannot be incremental");
    }
    const struct map *map = backup_map(backup);
    for (unsigned i = 0; map && i < map->pool_count; i++) {
        const struct map_pool *pool = &map->pools[i];
        if (pool->state == POOL_READY && shard_pool_number(pool->pool.shard_first) > 0 &&
            may_read(exporter, &pool->pool))
            exporter->pools[exporter->pool_count++] = pool->pool;
    }
    if (map && !shard_table_find(&backup->missing, MAP_SHARD))
        add_deleted_pools(exporter, map);
    qsort(exporter->pools, exporter->pool_count, sizeof exporter->pools[0], compare_names);
    return !backup->error;
}

static bool is_chosen(const struct exporter *exporter, const char *name)
{
    for (unsigned i = 0; i < exporter->pool_count; i++)
        if (strcmp(exporter->pools[i].name, name) == 0)
            return true;
    return false;
}

static bool fail_left_out(struct exporter *exporter, const char *name)
{
    struct backup *backup = exporter->backup;
    const struct pool *pool = backup_find_pool(backup, name);
    if (!pool && backup->is_map_a_copy)
        return backup_fail(backup, AREG_EUNAVAIL, "the map has no quorum, and no host has shown the pool %s", name);
    const char *advice = "this cluster has no such pool, so make a full export";
    if (pool)
        advice = shard_is_genesis(pool->shard_first) ? "here it is in the cluster file, so make a full export"
                                                     : "use a key that may read the pool, or make a full export";
    return backup_fail(backup, AREG_EINVAL,
                       "%s has the pool %s, and an export without it would miss the pool's deletions; %s",
                       exporter->earlier.source->name, name, advice);
}

/*
 * Deletions are found only by comparison with the earlier export. So a chain must never drop a pool and then go on
 * with it: an export of all pools keeps each earlier pool, and an export of one pool is followed only by that pool.
 */
bool export_fits_earlier(struct exporter *exporter)
{
    const struct reader *earlier = &exporter->earlier;
    if (reader_is_of_one_new_pool(earlier) && strcmp(earlier->header.pool, exporter->pools[0].name) != 0)
        return backup_fail(exporter->backup, AREG_EINVAL, "%s is an export of the pool %s; give the same pool",
                           earlier->source->name, earlier->header.pool);
    for (const struct pool *pool = exporter->pools; pool < exporter->pools + exporter->pool_count; pool++) {
        const struct export_pool *old = reader_pool(earlier, pool->name);
        if (old && (old->kind == POOL_OBJECTS) != (pool->kind == POOL_OBJECTS))
            return backup_fail(exporter->backup, AREG_EINVAL,
                               "in %s, the pool %s is of another kind; make a full export", earlier->source->name,
                               pool->name);
    }
    const bool is_of_all_pools = !exporter->pools[0].name[0];
    for (unsigned i = 0; is_of_all_pools && i < earlier->pool_count; i++)
        if (!earlier->pools[i].is_deleted && !is_chosen(exporter, earlier->pools[i].name))
            return fail_left_out(exporter, earlier->pools[i].name);
    return true;
}

bool export_describe_pools(struct exporter *exporter)
{
    for (const struct pool *pool = exporter->pools; pool < exporter->pools + exporter->pool_count; pool++) {
        const struct export_pool *earlier = reader_pool(&exporter->earlier, pool->name);
        struct export_record record = {.kind = EXPORT_POOL,
                                       .pool = {.code = pool->code,
                                                .shard_count = pool->shard_count,
                                                .kind = pool->kind,
                                                .is_incremental = earlier && !earlier->is_deleted,
                                                .is_deleted = export_is_deleted(pool)}};
        memcpy(record.pool.name, pool->name, sizeof pool->name);
        if (!shard_is_genesis(pool->shard_first) && !writer_put(&exporter->writer, &record, NULL, 0))
            return false;
    }
    return true;
}
