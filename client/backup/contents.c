#include "client/backup/contents.h"

#include "client/backup/logs.h"
#include "client/backup/setup.h"
#include "client/call/coordination/partition_keys.h"
#include "client/call/coordination/stored.h"
#include "client/call/object/stored.h"
#include "core/register/key.h"
#include "core/text/append.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static_assert(sizeof((struct areg_backup_report *)0)->pools == POOL_COUNT_MAX * sizeof(struct areg_export_pool),
              "a report has room for all pools");

void contents_note_header(const struct reader *reader)
{
    struct areg_backup_report *report = &reader->backup->report;
    report->id = reader->id;
    report->flags = reader->report_flags;
    report->since_id = reader->header.since_id;
    report->begin_ms = reader->header.begin_ms;
    report->total_bytes = reader->source->size_bytes;
    report->prefix_bytes = reader->prefix.bytes;
    memcpy(report->prefix, reader->prefix.at, reader->prefix.bytes);
    snprintf(report->pool, sizeof report->pool, "%s", reader->header.pool);
    for (unsigned i = 0; i < reader->pool_count; i++)
        text_append(report->named_pools, sizeof report->named_pools, "%s%s", i > 0 ? " " : "", reader->pools[i].name);
    export_report_origin(report, &reader->header.origin);
}

void contents_note_record(const struct reader *reader)
{
    const struct export_record *record = &reader->record;
    backup_count(reader->backup, record);
    if (record->kind != EXPORT_LOST)
        return;
    struct areg_problem problem =
        problem_of_key(AREG_PROBLEM_UNREADABLE, shown_key(record->key, record->flags & EXPORT_OBJECTS));
    problem.pool = record->pool.name;
    backup_problem(reader->backup, problem, "the export could not read it, so the file has no value for it");
}

void contents_note_end(const struct reader *reader, bool has_all_shards)
{
    struct backup *backup = reader->backup;
    const struct export_end *end = &reader->end;
    backup->report.missing_shard_count = has_all_shards ? 0 : end->missing_shard_count;
    backup->report.missing_instant_count = end->missing_instant_count;
    if (backup->report.missing_shard_count > 0)
        backup_problem(backup, (struct areg_problem){.kind = AREG_PROBLEM_SHARD},
                       "this export is partial: it lacks the keys of %" PRIu64 " shard%s%s%s", end->missing_shard_count,
                       end->missing_shard_count > 1 ? "s" : "", end->missing_pools[0] ? ", in these pools: " : "",
                       end->missing_pools);
    if (end->missing_instant_count > 0) {
        backup->report.flags &= ~(uint64_t)AREG_EXPORT_CONSISTENT;
        backup_problem(backup, (struct areg_problem){.kind = AREG_PROBLEM_NO_INSTANT},
                       "this export has found no instant for %" PRIu64 " pool%s, so it may hold half of a transaction",
                       end->missing_instant_count, end->missing_instant_count > 1 ? "s" : "");
    }
    if (end->flags & EXPORT_HALF_RESTORED) {
        backup->report.flags |= AREG_EXPORT_HALF_RESTORED;
        backup_problem(backup, (struct areg_problem){.kind = AREG_PROBLEM_DOUBT},
                       "this export was made during an unfinished restore or import, so it may lack data");
    }
}

static uint64_t shown_bytes(struct slice value, uint32_t flags)
{
    __attribute__((cleanup(name_fini))) struct object_name name = {0};
    return (flags & EXPORT_OBJECTS) && name_decode(value, &name) == AREG_OK ? name.manifest.bytes : value.bytes;
}

/* A queue that has become empty has lost nothing. */
uint64_t contents_data_bytes(struct slice value, uint32_t flags)
{
    struct stored_queue queue;
    struct stored_root root;
    return stored_queue_decode(value, &queue) || stored_root_decode(value, &root) ? 0 : shown_bytes(value, flags);
}

/* ---------------------------------------------------------------- pools */

/* NULL: the file has more pools than a cluster can have. */
static struct areg_export_pool *take_pool(struct areg_backup_report *report, const char *name)
{
    for (size_t i = 0; i < report->pool_count; i++)
        if (strcmp(report->pools[i].name, name) == 0)
            return &report->pools[i];
    if (report->pool_count == POOL_COUNT_MAX)
        return NULL;
    struct areg_export_pool *pool = &report->pools[report->pool_count++];
    snprintf(pool->name, sizeof pool->name, "%s", name);
    return pool;
}

static void add_pools(const struct reader *reader, const struct cluster_setup *setup)
{
    struct areg_backup_report *report = &reader->backup->report;
    if (setup->pool_count == 0 && !reader_is_of_one_new_pool(reader))
        take_pool(report, "");
    for (unsigned i = 0; i < setup->pool_count; i++)
        if (setup->pools[i].shard_first == 0)
            take_pool(report, setup->pools[i].name);
    for (unsigned i = 0; i < reader->pool_count; i++)
        if (!reader->pools[i].is_deleted)
            take_pool(report, reader->pools[i].name);
}

/* Records do not name the pools of the cluster file. There, the longest prefix decides. */
static const char *pool_of(const struct export_record *record, const struct cluster_setup *setup)
{
    const struct pool *best = NULL;
    for (const struct pool *pool = setup->pools; pool < setup->pools + setup->pool_count; pool++)
        if (!record->pool.name[0] && pool->shard_first == 0 &&
            key_has_prefix(record->key, slice_borrow(pool->prefix, strlen(pool->prefix))) &&
            (!best || strlen(pool->prefix) > strlen(best->prefix)))
            best = pool;
    return best ? best->name : record->pool.name;
}

/* An unknown size is UINT64_MAX, and so is any sum with it. */
static uint64_t add_sizes(uint64_t a, uint64_t b)
{
    return a > UINT64_MAX - b ? UINT64_MAX : a + b;
}

static uint64_t data_bytes_of(const struct export_record *record)
{
    if (record->kind == EXPORT_LOST)
        return UINT64_MAX;
    return record->kind == EXPORT_SAME ? record->size.bytes : contents_data_bytes(record->value, record->flags);
}

static void count_expiring_key(struct areg_export_pool *pool, uint64_t ttl_ms)
{
    enum { DAY_MS = 24 * 3600 * 1000 };
    pool->ttl_counts[0]++;
    for (size_t i = 1; i < AREG_TTL_CLASS_COUNT; i++)
        pool->ttl_counts[i] += ttl_ms >= (uint64_t)DAY_MS << i;
}

/* `inner_bytes`: of the log or queue whose head this is. Sizes that release 0.3.0 has not noted add nothing there. */
static void count_key(struct areg_export_pool *pool, const struct export_record *record, uint64_t inner_bytes)
{
    uint64_t value_bytes = data_bytes_of(record);
    pool->lost_count += record->kind == EXPORT_LOST;
    pool->key_count += record->kind != EXPORT_LOST && partition_of_key(record->key).count == 0;
    if (record->flags & EXPORT_IN_LOG)
        value_bytes = value_bytes > 0 ? add_sizes(value_bytes, inner_bytes) : 0;
    else if (record->kind == EXPORT_SAME && !record->size.is_known)
        value_bytes = UINT64_MAX;
    pool->value_bytes = add_sizes(pool->value_bytes, value_bytes);
}

/* ---------------------------------------------------------------- checking */

static void check_key(const struct reader *reader, const struct cluster_setup *setup, uint64_t inner_bytes,
                      areg_export_entry_fn *each)
{
    static const char *const states[] = {
        [EXPORT_PUT] = "value", [EXPORT_DEL] = "deleted", [EXPORT_SAME] = "unchanged", [EXPORT_LOST] = "lost"};
    const struct export_record *record = &reader->record;
    const struct slice key = shown_key(record->key, record->flags & EXPORT_OBJECTS);
    /* A tombstone can be unchanged, too. It had no value in the earlier export. */
    const enum export_kind kind = record->kind == EXPORT_SAME && !record->base.is_known ? EXPORT_DEL : record->kind;
    const struct areg_export_entry entry = {.pool = record->pool.name,
                                            .key = key.at,
                                            .key_bytes = key.bytes,
                                            .state = states[kind],
                                            .value_bytes = shown_bytes(record->value, record->flags),
                                            .ttl_ms = record->ttl_ms,
                                            .tag = {record->tag.z, record->tag.w}};
    /* A partial export may have the parts of a log without its head. The next complete one would seem to lack keys. */
    struct slice name;
    struct inner inner;
    const bool is_stray = inner_parse(record->key, &name, &inner);
    struct areg_export_pool *pool =
        kind == EXPORT_DEL || is_stray ? NULL : take_pool(&reader->backup->report, pool_of(record, setup));
    if (pool && record->ttl_ms > 0)
        count_expiring_key(pool, record->ttl_ms);
    else if (pool)
        count_key(pool, record, inner_bytes);
    if (each)
        each(&entry, reader->backup->arg);
}

void contents_check(struct reader *reader, areg_export_entry_fn *each)
{
    const struct export_record *record = &reader->record;
    __attribute__((cleanup(setup_fini))) struct cluster_setup setup = {0};
    const enum areg_error error = reader->setup.bytes > 0 ? setup_decode(reader->setup, &setup) : AREG_OK;
    if (error == AREG_ENOMEM)
        backup_fail_memory(reader->backup);
    if (error)
        setup.pool_count = 0;
    uint64_t inner_bytes = 0;
    for (add_pools(reader, &setup); reader->has_more; reader_advance(reader)) {
        contents_note_record(reader);
        /* Pieces and the inner registers of logs are no keys for users. A head follows its inner registers. */
        if (record->kind == EXPORT_PIECE)
            continue;
        const bool is_inner = unit_key(record).bytes != record->key.bytes;
        if (!is_inner)
            check_key(reader, &setup, inner_bytes, each);
        inner_bytes = is_inner ? add_sizes(inner_bytes, data_bytes_of(record)) : 0;
    }
}
