/*
 * Which pool of the cluster gets which pool of an export. An import creates no pool: that is for an admin.
 */
#include "client/lib/backup/import.h"

#include <stdio.h>
#include <string.h>

static const struct pool *find_target(struct backup *backup, const char *name)
{
    const struct map *map = backup_map(backup);
    const struct map_pool *pool = map ? map_pool_named(map, name) : NULL;
    return pool && pool->state == POOL_READY && !shard_is_genesis(pool->pool.shard_first) ? &pool->pool : NULL;
}

static bool is_of_cluster_file(const struct cluster *cluster, const char *name)
{
    for (unsigned i = 0; i < cluster->pool_count; i++)
        if (strcmp(cluster->pools[i].name, name) == 0)
            return true;
    return false;
}

static void report_missing(struct backup *backup, const struct export_pool *pool)
{
    const struct areg_problem problem = {.kind = AREG_PROBLEM_POOL};
    char code[CODE_TEXT_BYTES];
    if (is_of_cluster_file(backup->cluster, pool->name))
        backup_problem(backup, problem, "its pool %s has keys of its own, but is a pool of the cluster file here",
                       pool->name);
    else
        backup_problem(backup, problem,
                       "the cluster has no pool %s; run: areg-reconfig pool create %s --code %s --shards %u %s",
                       pool->name, pool->name, code_print(pool->code, code), pool->shard_count,
                       pool->is_decided ? "--decided" : "--plain");
}

static bool check_all(struct importer *importer)
{
    struct backup *backup = importer->backup;
    const struct reader *reader = &importer->reader;
    const char *missing = NULL;
    for (const struct export_pool *pool = reader->pools; pool < reader->pools + reader->pool_count; pool++) {
        const struct pool *target = find_target(backup, pool->name);
        if (backup->error)
            return false;
        if (!target)
            report_missing(backup, pool);
        else if (reader->header.pool[0])
            backup->pool = *target;
        missing = missing || target ? missing : pool->name;
    }
    return !missing || backup_fail(backup, AREG_EINVAL,
                                   "the cluster lacks the pool %s; nothing was written. Create it with \"areg-reconfig "
                                   "pool create\", or import one pool at a time with --pool",
                                   missing);
}

/* The pool of the file that goes into the handle's pool: the one of the same name, or else the only one. */
static bool choose_source(struct importer *importer)
{
    struct backup *backup = importer->backup;
    const struct reader *reader = &importer->reader;
    const char *name = backup->pool.name;
    const bool is_genesis = !backup_new_pool(backup)[0];
    const bool is_intact = backup->report.damage_count == 0;
    if (is_genesis && backup->cluster->pool_count > 1 && strcmp(reader->header.pool, name) != 0)
        return backup_fail(backup, AREG_EINVAL,
                           "the pools of the cluster file share their keys, and are imported together; nothing was "
                           "written. Leave out --pool");
    for (unsigned i = 0; i < reader->pool_count; i++)
        if (reader->header.pool[0] || strcmp(reader->pools[i].name, name) == 0)
            importer->source = reader->pools[i].name;
    if (!importer->source && (is_genesis || (reader->pool_count == 0 && is_intact)))
        importer->source = "";
    if (!importer->source && !is_intact)
        importer->source = backup->client->pool;
    return importer->source || backup_fail(backup, AREG_EINVAL,
                                           "%s has several pools, and none is named %s; nothing was written. To copy "
                                           "a pool into another, export only that pool, with --pool",
                                           reader->name, name);
}

bool import_choose_pools(struct importer *importer)
{
    if (!importer->backup->client->pool[0])
        return check_all(importer);
    return backup_use_own_pool(importer->backup) && choose_source(importer);
}

bool import_use_pool(struct importer *importer)
{
    struct backup *backup = importer->backup;
    const char *name = importer->reader.pool;
    if (importer->source) {
        importer->writes.changes_pool = strcmp(name, backup_new_pool(backup)) != 0;
        return strcmp(name, importer->source) == 0;
    }
    const struct pool *target = name[0] ? find_target(backup, name) : &(struct pool){0};
    if (!target) /* The record that describes it is damaged. */
        return backup_fail(backup, AREG_EINVAL, "the cluster lacks the pool %s; create it, and repeat the import",
                           name);
    backup->pool = *target;
    importer->writes.warned_pools = 0;
    return true;
}
