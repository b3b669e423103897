#include "client/backup/backup.h"

#include "client/backup/snapshot.h"
#include "client/call/object/stored.h"
#include "client/engine/locate.h"
#include "client/engine/salvage.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/register/journal_key.h"
#include "core/register/key.h"
#include "core/text/append.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TICK_MS = 100, PROBE_TIME_SHARE = 4 };

void key_copy_set(struct key_copy *copy, struct slice key)
{
    CHECK(key.bytes <= sizeof copy->at);
    copy->bytes = key.bytes;
    if (key.bytes > 0)
        memcpy(copy->at, key.at, key.bytes);
}

void backup_fini(struct backup *backup)
{
    map_unref(backup->map);
    shard_table_fini(&backup->missing);
}

/* ---------------------------------------------------------------- failures and problems */

bool backup_fail(struct backup *backup, enum areg_error error, const char *format, ...)
{
    CHECK(error != AREG_OK);
    if (backup->error)
        return false;
    backup->error = error;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(backup->report.detail, sizeof backup->report.detail, format, arguments);
    va_end(arguments);
    return false;
}

bool backup_fail_memory(struct backup *backup)
{
    return backup_fail(backup, AREG_ENOMEM, "%s", error_sentence(AREG_ENOMEM));
}

struct areg_problem problem_of_key(enum areg_problem_kind kind, struct slice key)
{
    return (struct areg_problem){.kind = kind, .key = key.at, .key_bytes = key.bytes};
}

struct slice shown_key(struct slice key, bool is_of_object)
{
    struct object_place place;
    return is_of_object && object_key_parse(key, &place) ? place.name : key;
}

/* A command that changes data must not run in another pool than the problem's. */
static void name_pool_in_commands(char *text, size_t room_bytes, const char *pool)
{
    static const char *const commands[] = {"areg del",       "areg log del",    "areg log trim",
                                           "areg queue del", "areg queue drop", "areg import"};
    char flag[sizeof " --pool " + POOL_NAME_BYTES_MAX];
    const size_t flag_bytes = (size_t)snprintf(flag, sizeof flag, " --pool %s", pool);
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        char *at = strstr(text, commands[i]);
        if (!at || strlen(text) + flag_bytes >= room_bytes)
            continue;
        at += strlen(commands[i]);
        memmove(at + flag_bytes, at, strlen(at) + 1);
        memcpy(at, flag, flag_bytes);
    }
}

static const char *pool_of_key(const struct backup *backup, struct slice key)
{
    const int64_t shard = backup->cluster && !backup->pool.name[0] ? backup_shard_of_key(backup, key) : -1;
    return shard < 0 ? backup->pool.name : cluster_pool_of_shard(backup->cluster, (uint32_t)shard)->name;
}

void backup_problem(struct backup *backup, struct areg_problem problem, const char *format, ...)
{
    backup->report.unreadable_count += problem.kind == AREG_PROBLEM_UNREADABLE;
    backup->report.damage_count += problem.kind == AREG_PROBLEM_DAMAGED;
    backup->report.skipped_count += problem.kind == AREG_PROBLEM_SKIPPED;
    char detail[sizeof backup->report.detail];
    const char *pool = problem.key ? backup_new_pool(backup) : "";
    const size_t used_bytes = pool[0] ? (size_t)snprintf(detail, sizeof detail, "in pool %s: ", pool) : 0;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(detail + used_bytes, sizeof detail - used_bytes, format, arguments);
    va_end(arguments);
    if (pool[0])
        name_pool_in_commands(detail, sizeof detail, pool);
    problem.detail = detail;
    if (!problem.pool)
        problem.pool = problem.key ? pool_of_key(backup, slice_borrow(problem.key, problem.key_bytes)) : "";
    if (backup->problem)
        backup->problem(&problem, backup->arg);
}

void backup_count(struct backup *backup, const struct export_record *record)
{
    struct areg_backup_report *report = &backup->report;
    report->value_count += record->kind == EXPORT_PUT;
    report->value_bytes += record->kind == EXPORT_HEADER ? 0 : record->value.bytes;
    report->unchanged_count += record->kind == EXPORT_SAME;
    /* Every export repeats the tombstones that trims have left, so they are no news. */
    const bool is_inside_log = (record->flags & EXPORT_IN_LOG) && memchr(record->key.at, 0, record->key.bytes);
    report->deleted_count += record->kind == EXPORT_DEL && !is_inside_log && !journal_owns(record->key);
}

/* ---------------------------------------------------------------- waiting */

bool backup_tick(struct backup *backup)
{
    if (!backup->error)
        backup->driver->tick(backup);
    return !backup->error;
}

bool backup_wait(struct backup *backup)
{
    if (backup_tick(backup))
        port_wait(backup->port, port_now_ns(backup->port) + (uint64_t)TICK_MS * MS);
    return backup_tick(backup);
}

static uint64_t deadline_ns(const struct backup *backup)
{
    return backup->timeout_ms == AREG_FOREVER ? UINT64_MAX
                                              : port_now_ns(backup->port) + (uint64_t)backup->timeout_ms * MS;
}

bool backup_await_call(struct backup *backup, const struct machine *call)
{
    while (call->result.state == AREG_CALL_RUNNING && backup_wait(backup))
        continue;
    return !backup->error;
}

/* ---------------------------------------------------------------- pools */

const struct cluster *backup_cluster(struct backup *backup)
{
    if (!backup->cluster)
        backup->cluster = port_await_cluster(backup->port, deadline_ns(backup));
    if (!backup->cluster && backup_tick(backup))
        backup->driver->fail_without_cluster(backup);
    return backup->cluster;
}

static void note_missing_pool(struct backup *backup, const char *name)
{
    const char *last = strrchr(backup->missing_pools, ' ');
    if (!last || strcmp(last + 1, name) != 0)
        text_append(backup->missing_pools, sizeof backup->missing_pools, " %s", name);
}

/* `why` completes the clause "shard 3 of the pool orders ...". */
static bool leave_out_shard(struct backup *backup, uint32_t shard, const char *why)
{
    if (shard_table_find(&backup->missing, shard))
        return true;
    backup->missing.slot_bytes = 1;
    if (!shard_table_take(&backup->missing, shard))
        return backup_fail_memory(backup);
    backup->report.missing_shard_count++;
    const struct pool *first = shard_is_genesis(shard) ? cluster_pool_of_shard(backup->cluster, shard) : NULL;
    const char *pool = shard == MAP_SHARD ? MAP_POOL_NAME : first ? first->name : backup->pool.name;
    const struct areg_problem problem = {.kind = AREG_PROBLEM_SHARD, .pool = pool};
    note_missing_pool(backup, pool);
    if (shard == MAP_SHARD)
        backup_problem(backup, problem, "the map has no quorum, so the pools are those in a host's copy of it");
    else
        backup_problem(backup, problem, "shard %u of the pool %s %s; the export lacks its keys", shard, pool, why);
    return true;
}

static bool give_up_shard(struct backup *backup, uint32_t shard)
{
    return leave_out_shard(backup, shard, "has no quorum");
}

bool backup_leave_out_pool(struct backup *backup, const char *why)
{
    const struct shard_range shards = backup_shards(backup);
    for (uint32_t i = 0; i < shards.count && leave_out_shard(backup, shards.first + i, why); i++)
        continue;
    return !backup->error;
}

static const struct map *take_copy_of_map(struct backup *backup)
{
    backup->map = port_await_map(backup->port, deadline_ns(backup));
    backup->is_map_a_copy = true;
    return !backup->map || backup->map->serial == 0 || give_up_shard(backup, MAP_SHARD) ? backup->map : NULL;
}

/* Without a map, only a shard that has no quorum explains why the read of the map has failed. */
bool backup_check_no_map(struct backup *backup)
{
    if (!backup->is_map_a_copy)
        return true;
    const struct client *engine = port_lock(backup->port);
    const bool has_map = client_map(engine)->serial > 0 || client_map_expected_ns(engine) > 0;
    port_unlock(backup->port);
    return (!has_map && backup->missing.count > 0) || give_up_shard(backup, MAP_SHARD);
}

const struct map *backup_map(struct backup *backup)
{
    __attribute__((cleanup(access_clear))) struct access access = {0};
    if (backup->map || !backup_cluster(backup))
        return backup->map;
    const struct client_op op = {
        .kind = CLIENT_GET, .key = slice_borrow(MAP_KEY, strlen(MAP_KEY)), .is_in_shard = true, .shard = MAP_SHARD};
    if (!access_run(backup, &access, op))
        return NULL;
    if (access.error == AREG_ENOTFOUND)
        return backup->map = port_map(backup->port);
    if (access.error == AREG_EUNAVAIL && backup->is_partial && take_copy_of_map(backup))
        return backup->map;
    if (!access.error && access_join(backup, &access))
        access.error = map_decode(access.pieces[0], &backup->map);
    if (access.error)
        access_fail(backup, &access, "read the map of pools", (struct slice){0});
    else if (backup->map)
        port_adopt_map(backup->port, backup->map);
    return backup->map;
}

const struct pool *backup_find_pool(struct backup *backup, const char *name)
{
    const struct cluster *cluster = backup_cluster(backup);
    for (unsigned i = 0; cluster && i < cluster->pool_count; i++)
        if (strcmp(cluster->pools[i].name, name) == 0)
            return &cluster->pools[i];
    const struct map *map = cluster ? backup_map(backup) : NULL;
    const struct map_pool *pool = map ? map_pool_named(map, name) : NULL;
    return pool && pool->state == POOL_READY && pool->pool.shard_first != MAP_SHARD ? &pool->pool : NULL;
}

bool backup_use_own_pool(struct backup *backup)
{
    __attribute__((cleanup(access_clear))) struct access access = {0};
    if (!backup_cluster(backup) ||
        !access_run(backup, &access, (struct client_op){.kind = CLIENT_FIND_POOL, .takes_any_pool = true}))
        return false;
    if (access.error)
        return backup_fail(backup, access.error, "%s", access_why(&access));
    backup->pool = *client_pool(port_lock(backup->port));
    port_unlock(backup->port);
    return true;
}

const char *backup_new_pool(const struct backup *backup)
{
    return shard_is_genesis(backup->pool.shard_first) ? "" : backup->pool.name;
}

struct slice backup_key_prefix(const struct pool *pool, struct slice prefix, struct key_copy *room)
{
    if (pool->kind != POOL_OBJECTS)
        return prefix;
    room->at[0] = OBJECT_KEY_NAME;
    room->bytes = 1 + u64_min(prefix.bytes, AREG_NAME_BYTES_MAX + 1);
    if (prefix.bytes > 0)
        memcpy(room->at + 1, prefix.at, room->bytes - 1);
    return key_copy_slice(room);
}

const struct pool *backup_pools(const struct backup *backup, unsigned *count)
{
    *count = backup->pool.shard_count > 0 ? 1 : backup->cluster->pool_count;
    return backup->pool.shard_count > 0 ? &backup->pool : backup->cluster->pools;
}

bool backup_known_config(struct backup *backup, uint32_t shard, struct config *config)
{
    const struct config *known = sequence_known_config(port_lock(backup->port), shard);
    if (known)
        *config = *known;
    port_unlock(backup->port);
    return known != NULL;
}

struct known_floor backup_known_floor(struct backup *backup, const struct pool *pool)
{
    const struct known_floor known = client_known_floor(port_lock(backup->port), pool);
    port_unlock(backup->port);
    return known;
}

uint64_t backup_known_rescue_ns(struct backup *backup)
{
    unsigned count;
    const struct pool *pools = backup_pools(backup, &count);
    uint64_t time_ns = 0;
    struct client *engine = port_lock(backup->port);
    while (count-- > 0)
        time_ns = u64_max(time_ns, client_known_rescue_ns(engine, &pools[count]));
    port_unlock(backup->port);
    return time_ns;
}

int64_t backup_shard_of_key(const struct backup *backup, struct slice key)
{
    return client_shard_of_key(backup->cluster, &backup->pool, key);
}

bool backup_probe(struct backup *backup, struct slice key)
{
    const struct cluster *cluster = backup_cluster(backup);
    const int64_t shard = cluster ? backup_shard_of_key(backup, key) : -1;
    if (shard < 0)
        return cluster != NULL; /* The next operation on this key is refused at once. */
    const uint64_t now_ns = port_now_ns(backup->port);
    const struct client_op list = {.kind = CLIENT_LIST,
                                   .key = key,
                                   .shard = (uint32_t)shard,
                                   .list.key_count_max = 1,
                                   .deadline_ns = now_ns + (deadline_ns(backup) - now_ns) / PROBE_TIME_SHARE};
    __attribute__((cleanup(access_clear))) struct access probe = {0};
    return access_run(backup, &probe, list) &&
           (probe.error != AREG_EUNAVAIL || (backup->is_partial && give_up_shard(backup, (uint32_t)shard)));
}

bool backup_misses_key(const struct backup *backup, struct slice key)
{
    return backup->missing.count > 0 && shard_table_find(&backup->missing, (uint32_t)backup_shard_of_key(backup, key));
}

struct shard_range backup_shards(const struct backup *backup)
{
    return backup->pool.shard_count > 0 ? (struct shard_range){backup->pool.shard_first, backup->pool.shard_count}
                                        : (struct shard_range){0, backup->cluster->shard_count};
}

bool backup_needs_shard(const struct backup *backup, uint32_t shard, struct slice prefix)
{
    const struct cluster *cluster = backup->cluster;
    return !shard_table_find(&backup->missing, shard) &&
           (backup->pool.shard_count > 0 ||
            cluster_pool_may_hold(cluster, cluster_pool_of_shard(cluster, shard), prefix));
}

bool backup_probe_shards(struct backup *backup, struct slice prefix)
{
    struct access *probes = calloc(BACKUP_WINDOW_COUNT, sizeof *probes);
    if (!probes)
        return backup_fail_memory(backup);
    const struct shard_range shards = backup_shards(backup);
    const uint32_t end = shards.first + shards.count;
    for (uint32_t first = shards.first; first < end && !backup->error; first += BACKUP_WINDOW_COUNT) {
        const uint32_t count = (uint32_t)u64_min(end - first, BACKUP_WINDOW_COUNT);
        for (uint32_t i = 0; i < count; i++) {
            const struct client_op list = {
                .kind = CLIENT_LIST, .key = prefix, .shard = first + i, .list.key_count_max = 1};
            access_clear(&probes[i]);
            if (backup_needs_shard(backup, first + i, prefix))
                access_begin(backup, &probes[i], list);
        }
        for (uint32_t i = 0; i < count && access_wait(backup, &probes[i]); i++)
            if (probes[i].error == AREG_EUNAVAIL && backup->is_partial)
                give_up_shard(backup, first + i);
    }
    for (unsigned i = 0; i < BACKUP_WINDOW_COUNT; i++)
        access_clear(&probes[i]);
    free(probes);
    return !backup->error;
}

/* ---------------------------------------------------------------- operations */

static void keep_outcome(struct client_done *done, void *arg)
{
    struct access *access = arg;
    access->error = done->error;
    access->denial = done->denial;
    access->end_ns = port_now_ns(access->port);
    access->tag = done->tag;
    access->version = done->version;
    access->config_index = done->configuration;
    access->ttl_ms = done->ttl_left_ms;
    access->is_decided = done->is_decided;
    access->value_bytes = done->value_bytes;
    access->piece_count = done->piece_count;
    memcpy(access->pieces, done->pieces, done->piece_count * sizeof done->pieces[0]);
    done->piece_count = 0;
    if (done->error)
        memcpy(access->detail, done->detail, sizeof access->detail);
}

static void drop_pieces(struct access *access)
{
    while (access->piece_count > 0)
        slice_unref(&access->pieces[--access->piece_count]);
}

void access_clear(struct access *access)
{
    port_abandon(access->port, &access->op);
    drop_pieces(access);
    access->error = AREG_OK;
    access->detail[0] = '\0';
}

/* Whether an export has the outcome of this read without the cluster. */
static bool answer_at_once(struct backup *backup, struct access *access, const struct client_op *op)
{
    if ((op->kind != CLIENT_GET && op->kind != CLIENT_STAT) || op->is_in_shard)
        return false;
    if (!backup_misses_key(backup, op->key))
        return backup->snapshot && snapshot_answer(backup->snapshot, op->kind, op->key, access);
    *access = (struct access){.port = access->port, .error = AREG_ECORRUPT};
    snprintf(access->detail, sizeof access->detail, "it needs shard %u, which the export lacks",
             (uint32_t)backup_shard_of_key(backup, op->key));
    return true;
}

bool access_begin(struct backup *backup, struct access *access, struct client_op op)
{
    access_clear(access);
    access->port = backup->port;
    access->op = (struct port_op){.outcome = keep_outcome, .arg = access};
    if (answer_at_once(backup, access, &op))
        return backup_tick(backup);
    const uint64_t given_ns = op.deadline_ns;
    const bool is_routed = backup->pool.shard_count > 0 && op.kind <= CLIENT_DEL && !op.is_in_shard;
    const int64_t shard = is_routed ? backup_shard_of_key(backup, op.key) : -1;
    if (shard >= 0) {
        op.is_in_shard = true;
        op.shard = (uint32_t)shard;
    }
    access->is_in_shard = op.is_in_shard;
    if (op.kind == CLIENT_GET || op.kind == CLIENT_STAT)
        op.stall_ns = (uint64_t)backup->timeout_ms * MS;
    while (backup_tick(backup)) {
        op.deadline_ns = given_ns ? given_ns : deadline_ns(backup);
        const enum areg_error error = port_submit(backup->port, &op, &access->op);
        if (error != AREG_EBUSY || !backup->driver->is_busy(backup))
            return !error || backup_fail(backup, error, "%s", error_sentence(error));
        backup_wait(backup);
    }
    return false;
}

bool access_wait(struct backup *backup, struct access *access)
{
    while (access->op.id && backup_wait(backup))
        continue;
    return !backup->error;
}

bool access_run(struct backup *backup, struct access *access, struct client_op op)
{
    return access_begin(backup, access, op) && access_wait(backup, access);
}

bool access_join(struct backup *backup, struct access *access)
{
    struct slice whole = {0};
    if (access->value_bytes > 0 && client_join(access->pieces, access->piece_count, access->value_bytes, &whole))
        return backup_fail_memory(backup);
    drop_pieces(access);
    access->pieces[access->piece_count++] = whole;
    return true;
}

bool access_is_out_of_reach(const struct access *access)
{
    return (access->error == AREG_EINVAL && !access->is_in_shard) ||
           (access->error == AREG_EACCES && access->denial == DENIAL_PREFIX);
}

/* The usual sentences of these errors add that nothing was written, which is not true of the whole call. */
static const char *sentence_of(enum areg_error error)
{
    if (error == AREG_EUNAVAIL || error == AREG_EMAYBE)
        return "no quorum of hosts answered in time";
    return error == AREG_EFULL ? "too many hosts are full" : error_sentence(error);
}

const char *access_why(const struct access *access)
{
    return access->detail[0] ? access->detail : sentence_of(access->error);
}

bool access_fail(struct backup *backup, const struct access *access, const char *doing, struct slice key)
{
    char text[KEY_TEXT_BYTES];
    /* The call is safe to repeat after an unknown outcome, and then also replaces a value that was lost meanwhile. */
    const bool is_passing = access->error == AREG_EMAYBE || access->error == AREG_ECORRUPT;
    const enum areg_error error = is_passing ? AREG_EUNAVAIL : access->error;
    return backup_fail(backup, error, "cannot %s%s%s: %s%s%s", doing, key.bytes ? " " : "",
                       key_print(shown_key(key, backup->pool.kind == POOL_OBJECTS), text), sentence_of(access->error),
                       access->detail[0] ? ": " : "", access->detail);
}
