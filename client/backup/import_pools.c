/*
 * Which pool of the cluster gets which pool of an export. An import creates no pool: that is for an admin.
 */
#include "client/backup/import.h"

#include "core/text/append.h"

#include <stdio.h>
#include <string.h>

enum { NAMED_COUNT_MAX = 3 }; /* missing pools in the summary, which must also have room for its advice */

static const struct export_pool genesis_pools;

bool import_fits_pool(struct importer *importer, bool are_objects, const struct pool *target)
{
    return are_objects == (target->kind == POOL_OBJECTS) ||
           backup_fail(
               importer->backup, AREG_EINVAL,
               "%s has %s for the pool %s, which %s object pool; import them with --pool into one of their kind",
               importer->reader.source->name, are_objects ? "objects" : "registers", target->name,
               are_objects ? "is no" : "is an");
}

static void choose(struct importer *importer, const struct export_pool *source, const struct pool *target)
{
    importer->pools[importer->pool_count++] = (struct import_pool){.source = *source, .target = *target};
    if (source->shard_count > 0 || source == &genesis_pools)
        import_fits_pool(importer, source->kind == POOL_OBJECTS, target);
}

static void advise_creation(struct backup *backup, const struct export_pool *source)
{
    char code[CODE_TEXT_BYTES];
    backup_problem(
        backup, (struct areg_problem){.kind = AREG_PROBLEM_POOL},
        "the cluster has no pool %s; as an admin, run: areg-reconfig pool create %s --code %s --shards %u --%s",
        source->name, source->name, code_print(source->code, code), source->shard_count, pool_kind_name(source->kind));
}

/* NULL, after reporting it: the cluster has no pool of this name with keys of its own. */
static const struct pool *find_target(struct backup *backup, const struct export_pool *source)
{
    const struct areg_problem problem = {.kind = AREG_PROBLEM_POOL};
    const struct pool *target = backup_find_pool(backup, source->name);
    if (target && !shard_is_genesis(target->shard_first))
        return target;
    if (target)
        backup_problem(backup, problem, "the export's pool %s has keys of its own, but here it is in the cluster file",
                       source->name);
    else if (!backup->error && source->shard_count > 0)
        advise_creation(backup, source);
    return NULL;
}

/* The cluster need not have a pool of which the file has only the deletion, or which a later file may delete. */
static bool is_needless(const struct importer *importer, const struct export_pool *source)
{
    if (!source || !(source->is_deleted || importer->skips_pools))
        return false;
    const struct pool *target = backup_find_pool(importer->backup, source->name);
    return !target || shard_is_genesis(target->shard_first) ||
           (importer->skips_pools && (target->kind == POOL_OBJECTS) != (source->kind == POOL_OBJECTS));
}

static bool choose_all(struct importer *importer)
{
    const struct reader *reader = &importer->reader;
    unsigned missing_count = 0;
    char missing[(NAMED_COUNT_MAX + 1) * (POOL_NAME_BYTES_MAX + 2)] = "";
    const bool is_of_bucket = importer->selection.bucket_record.from.bytes > 0;
    if (!reader_is_of_one_new_pool(reader) && !is_of_bucket)
        choose(importer, &genesis_pools, &(struct pool){0});
    for (unsigned i = 0; i < reader->pool_count && !importer->backup->error; i++) {
        if (is_needless(importer, &reader->pools[i]) || (is_of_bucket && reader->pools[i].kind != POOL_OBJECTS))
            continue;
        const struct pool *target = find_target(importer->backup, &reader->pools[i]);
        if (target)
            choose(importer, &reader->pools[i], target);
        else if (++missing_count <= NAMED_COUNT_MAX)
            text_append(missing, sizeof missing, "%s%s", missing[0] ? ", " : "", reader->pools[i].name);
    }
    if (missing_count > NAMED_COUNT_MAX)
        text_append(missing, sizeof missing, " and %u more", missing_count - NAMED_COUNT_MAX);
    return (missing_count == 0 && !importer->backup->error) ||
           backup_fail(importer->backup, AREG_EINVAL,
                       "the cluster lacks the pool%s %s; nothing was written. Create %s with \"areg-reconfig "
                       "pool create\", or import one pool at a time with --pool%s",
                       missing_count > 1 ? "s" : "", missing, missing_count > 1 ? "them" : "it",
                       reader->setup.bytes > 0 ? ". To restore a whole cluster, use \"areg-reconfig restore\"" : "");
}

/* The client's own pool gets the file's pool of the same name, or else the file's only pool. */
static bool choose_one(struct importer *importer)
{
    struct backup *backup = importer->backup;
    const struct reader *reader = &importer->reader;
    const char *name = backup->pool.name;
    const bool is_genesis = shard_is_genesis(backup->pool.shard_first);
    if (is_genesis && backup->cluster->pool_count > 1 && strcmp(reader->header.pool, name) != 0)
        return backup_fail(backup, AREG_EINVAL,
                           "the pools of the cluster file share their keys, and are imported together; nothing was "
                           "written. Leave out --pool");
    const struct export_pool *source = reader_is_of_one_new_pool(reader) ? reader->pools : reader_pool(reader, name);
    struct export_pool damaged = {.is_incremental = true};
    snprintf(damaged.name, sizeof damaged.name, "%s", name);
    if (!source && !is_genesis && backup->report.damage_count > 0)
        source = &damaged;
    if (!source && !is_genesis && reader->pool_count > 0)
        return backup_fail(backup, AREG_EINVAL,
                           "%s has several pools, and none is named %s; nothing was written. To copy a pool into "
                           "another, export only that pool, with --pool",
                           reader->source->name, name);
    /* The file does not tell the pools of the cluster file apart. */
    if (!source && !is_genesis && !reader->header.pool[0] && backup->cluster->pool_count > 1 && !importer->is_forced)
        return backup_fail(backup, AREG_EINVAL,
                           "%s has no pool %s, only the pools of the cluster file; nothing was written. Leave out "
                           "--pool, or add --force to merge them all into %s",
                           reader->source->name, name, name);
    choose(importer, source ? source : &genesis_pools, &backup->pool);
    return !backup->error;
}

bool import_choose_pools(struct importer *importer)
{
    struct backup *backup = importer->backup;
    if (!backup->own_pool[0])
        return choose_all(importer);
    if (backup_use_own_pool(backup))
        return choose_one(importer);
    const struct export_pool *source = reader_pool(&importer->reader, backup->own_pool);
    if (source && backup->error == AREG_EINVAL)
        advise_creation(backup, source);
    return false;
}

bool import_has_all_shards(const struct importer *importer)
{
    struct export_end end = importer->reader.end;
    char *rest = end.missing_pools;
    if (importer->pool_count == 0 || !rest[0])
        return false;
    for (const char *name; (name = strsep(&rest, " "));)
        for (unsigned i = 0; i < importer->pool_count; i++)
            if (strcmp(importer->pools[i].source.name, reader_pool(&importer->reader, name) ? name : "") == 0)
                return false;
    return true;
}

struct import_pool *import_find_pool(struct importer *importer, const struct export_pool *source)
{
    for (unsigned i = 0; i < importer->pool_count; i++)
        if (strcmp(importer->pools[i].source.name, source->name) == 0)
            return &importer->pools[i];
    if (importer->backup->own_pool[0] || is_needless(importer, reader_pool(&importer->reader, source->name)))
        return NULL;
    /* The record that describes the pool is damaged. Its registers are imported without a journal. */
    const struct pool *target = find_target(importer->backup, source);
    if (!target) {
        backup_fail(importer->backup, AREG_EINVAL, "the cluster lacks the pool %s; create it, and repeat the import",
                    source->name);
        return NULL;
    }
    importer->pools[importer->pool_count] = (struct import_pool){.source = *source, .target = *target};
    return &importer->pools[importer->pool_count];
}
