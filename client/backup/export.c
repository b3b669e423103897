/*
 * The export merges the listing of the cluster with the keys of the earlier export, reads each register, and writes
 * its record. A listing only suggests keys: its tag may be that of an abandoned write. So only a read shows a value or
 * a deletion. The one exception is a listed tag that equals the tag of an earlier read: every later complete write
 * would be listed with a larger one.
 */
#include "client/backup/export.h"

#include "client/backup/contents.h"
#include "client/backup/instant.h"
#include "client/backup/journal.h"
#include "client/backup/origin.h"
#include "client/backup/procedures.h"
#include "client/backup/restore_state.h"
#include "client/backup/setup.h"
#include "codec/checksum.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/cluster/floor.h"
#include "core/plant.h"
#include "core/register/key.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- records */

static struct earlier take_record(struct exporter *exporter)
{
    const struct export_record *record = &exporter->earlier.record;
    struct earlier earlier = {.is_listed = true, .kind = record->kind, .tag = record->tag, .flags = record->flags};
    earlier.has_ttl = record->ttl_ms > 0;
    if (record->kind == EXPORT_PUT) {
        earlier.base = (struct export_base){true, checksum_crc32(0, record->value)};
        earlier.size = (struct export_size){true, contents_data_bytes(record->value, record->flags)};
    } else if (record->kind == EXPORT_SAME || record->kind == EXPORT_LOST) {
        earlier.base = record->base;
        earlier.size = record->size;
    }
    reader_advance(&exporter->earlier);
    return earlier;
}

/* Of the records of an object, the last one counts that is no piece. */
struct earlier export_take_earlier(struct exporter *exporter)
{
    struct reader *reader = &exporter->earlier;
    if (!(reader->record.flags & EXPORT_OBJECTS))
        return take_record(exporter);
    struct key_copy key;
    key_copy_set(&key, reader->record.key);
    struct earlier earlier = {0};
    while (reader->has_record && slice_equal(reader->record.key, key_copy_slice(&key))) {
        if (reader->record.kind == EXPORT_PIECE)
            reader_advance(reader);
        else
            earlier = take_record(exporter);
    }
    return earlier;
}

/*
 * The tombstone of a plain pool is exported once, as a deletion, and then left out. A key with a TTL is always
 * exported, because a renewal keeps its tag.
 */
bool export_is_unchanged(const struct earlier *earlier, struct tag tag)
{
    const bool is_dropped = earlier->kind == EXPORT_DEL && !(earlier->flags & EXPORT_DECIDED);
    return earlier->is_listed && earlier->kind != EXPORT_LOST && !is_dropped && !earlier->has_ttl &&
           !tag_is_floor(tag) && (tag_equal(earlier->tag, tag) || PLANTED(PLANT_EXPORT_ALWAYS_SAME));
}

bool export_value(struct exporter *exporter, struct export_record record, const struct slice *pieces,
                  unsigned piece_count)
{
    const struct backup *backup = exporter->backup;
    record.flags |=
        (backup->report.since_id ? EXPORT_INCREMENTAL : 0) | (backup->pool.kind == POOL_OBJECTS ? EXPORT_OBJECTS : 0);
    snprintf(record.pool.name, sizeof record.pool.name, "%s", backup_new_pool(backup));
    return exporter->only_checks || writer_put(&exporter->writer, &record, pieces, piece_count);
}

bool export_record(struct exporter *exporter, struct export_record record)
{
    return export_value(exporter, record, NULL, 0);
}

bool export_outcome(struct exporter *exporter, struct slice key, const struct access *access,
                    const struct earlier *earlier, uint32_t flags)
{
    if (exporter->only_checks) /* Hosts name the unreadable registers. */
        return true;
    struct export_record record = {
        .key = key,
        .tag = access->tag,
        .flags = flags | (access->is_decided ? EXPORT_DECIDED : 0),
        .base = earlier->base,
    };
    if (access->error && access->error != AREG_ENOTFOUND) {
        const struct slice shown = shown_key(key, exporter->backup->pool.kind == POOL_OBJECTS);
        if (backup_misses_key(exporter->backup, key)) /* Its whole shard was reported. */
            exporter->backup->report.unreadable_count++;
        else
            backup_problem(exporter->backup, problem_of_key(AREG_PROBLEM_UNREADABLE, shown), "%s", access_why(access));
        record.kind = EXPORT_LOST;
        record.tag = TAG_ZERO;
    } else if (export_is_unchanged(earlier, access->tag)) {
        record.kind = EXPORT_SAME;
        record.size = earlier->size;
    } else if (!access->error) {
        record.kind = EXPORT_PUT;
        record.value.bytes = access->value_bytes;
        record.ttl_ms = access->ttl_ms;
        return export_value(exporter, record, access->pieces, access->piece_count);
    } else {
        /* The tombstone of a decided pool bounds the tokens that its key has given out. */
        const bool bounds_tokens = access->is_decided && !tag_is_floor(access->tag);
        if (!bounds_tokens && !(flags & EXPORT_IN_LOG) &&
            (!earlier->is_listed || earlier->kind == EXPORT_DEL || PLANTED(PLANT_EXPORT_FORGETS_DELETION)))
            return true;
        record.kind = EXPORT_DEL;
    }
    return export_record(exporter, record);
}

/* ---------------------------------------------------------------- choosing the registers */

static bool is_long_name_exported(struct exporter *exporter, struct slice name)
{
    if (!slice_equal(name, key_copy_slice(&exporter->long_name))) {
        __attribute__((cleanup(access_clear))) struct access head = {0};
        key_copy_set(&exporter->long_name, name);
        exporter->is_long_name_exported = key_has_prefix(name, exporter->prefix) &&
                                          read_alone(exporter->backup, &head, CLIENT_STAT, name) && head.is_decided &&
                                          (head.error != AREG_ENOTFOUND || !tag_is_floor(head.tag));
    }
    return exporter->is_long_name_exported;
}

/* Whether the key is exported with its log. An inner register without a head is exported like any other register. */
static bool is_left_to_log(struct exporter *exporter, struct slice key)
{
    const struct slice open_name = key_copy_slice(&exporter->open_name);
    const bool is_below = open_name.bytes > 0 && is_below_name(key, open_name);
    if (!is_below) {
        key_copy_set(&exporter->open_name, is_log_name(key) && is_short_log_name(key) ? key : (struct slice){0});
        exporter->open_number = exporter->reads.end;
    }
    struct slice name;
    struct inner inner;
    if (!inner_parse(key, &name, &inner))
        return false;
    if (is_below && exporter->open_number >= exporter->reads.first)
        reads_at(&exporter->reads, exporter->open_number)->is_log = true;
    return is_below || (!is_short_log_name(name) && is_long_name_exported(exporter, name));
}

/* Only decided registers have a stored tag. Transactions lock no head. */
static bool may_need_others(const struct pool *pool, const struct listed_key *listed)
{
    if (listed->is_tombstone || tag_is_zero(listed->stored_tag))
        return false;
    if (pool->kind == POOL_OBJECTS)
        return !listed->has_summary || listed->is_intent || summary_decode(listed->summary).has_pieces;
    return !listed->is_intent && (!listed->has_size || is_size_of_part(listed->value_bytes));
}

/* Add the smaller of the next listed key and the next key of the earlier export. */
static void add_next(struct exporter *exporter)
{
    const struct export_record *record = &exporter->earlier.record;
    int order = exporter->has_listed ? -1 : 1;
    if (exporter->has_listed && exporter->earlier.has_record)
        order = key_compare(exporter->listed.key, unit_key(record));
    struct listed_key listed = order <= 0 ? exporter->listed : (struct listed_key){.key = unit_key(record)};
    if (order > 0 && (key_compare(listed.key, key_copy_slice(&exporter->last_key)) <= 0 ||
                      !key_has_prefix(listed.key, exporter->key_prefix))) {
        backup_fail(exporter->backup, AREG_EINVAL, "%s: its keys are out of order; make a full export",
                    exporter->earlier.source->name);
        return;
    }
    key_copy_set(&exporter->last_key, listed.key);
    listed.key = key_copy_slice(&exporter->last_key);
    exporter->is_paused = order >= 0 && (record->flags & EXPORT_IN_LOG) && is_log_name(listed.key);
    const struct earlier earlier =
        order >= 0 && !exporter->is_paused ? export_take_earlier(exporter) : (struct earlier){0};
    const bool is_inner = exporter->backup->pool.kind != POOL_OBJECTS && is_left_to_log(exporter, listed.key);
    if (!is_inner && !(listed.is_tombstone && (journal_owns(listed.key) || PLANTED(PLANT_EXPORT_TRUSTS_LISTING)))) {
        const bool needs_value = exporter->only_checks ? may_need_others(&exporter->backup->pool, &listed)
                                                       : !export_is_unchanged(&earlier, listed.tag);
        struct read *read = reads_add(&exporter->reads, &listed, needs_value);
        read->earlier = earlier;
        read->is_log = exporter->is_paused;
    }
    if (order <= 0)
        exporter->has_listed = backup_next_key(exporter->backup, &exporter->listing, &exporter->listed);
}

static bool fill_window(struct exporter *exporter)
{
    while (reads_have_room(&exporter->reads) && !exporter->is_paused && backup_tick(exporter->backup)) {
        if (!exporter->has_listed && !exporter->earlier.has_record) {
            exporter->open_name.bytes = 0;
            break;
        }
        add_next(exporter);
    }
    return !exporter->backup->error;
}

/* ---------------------------------------------------------------- writing the registers */

/* The listing is older than the read, so it may lack the first inner registers of a log. */
static bool has_inner_registers(struct exporter *exporter, const struct read *read)
{
    const struct slice key = key_copy_slice(&read->key);
    const struct access *access = &read->access;
    if (!access->is_decided || !is_log_name(key))
        return false;
    __attribute__((cleanup(log_part_fini))) struct log_part head = {0};
    const enum part_form form = part_decode(exporter->backup, key, access->pieces, access->piece_count, &head);
    if (form == PART_DECODED && head_needs_others(&head))
        return true;
    return (form == PART_ENCRYPTED || !is_short_log_name(key)) &&
           log_finder_finds(exporter->backup, &exporter->finder, key, access->end_ns);
}

/* A sealed part that was not left to its log has no head, not even a deleted one. */
static bool check_stray_part(struct exporter *exporter, const struct read *read)
{
    const bool is_decided = read->needs_value
                                ? !read->access.error && read->access.is_decided
                                : read->earlier.kind != EXPORT_DEL && (read->earlier.flags & EXPORT_DECIDED);
    struct slice name;
    struct inner inner;
    return !is_decided || !inner_parse(key_copy_slice(&read->key), &name, &inner) || inner.number == INNER_RECORD ||
           !key_has_prefix(name, exporter->prefix) || backup_misses_key(exporter->backup, name) ||
           export_note_headless(exporter, name);
}

static bool write_register(struct exporter *exporter, struct read *read)
{
    const struct slice key = key_copy_slice(&read->key);
    if (exporter->backup->pool.kind == POOL_OBJECTS && read->needs_value)
        return export_object(exporter, read);
    /* If the window holds only keys below this name, inner registers may still follow. */
    const bool is_open = exporter->open_name.bytes > 0 && exporter->open_number == exporter->reads.first;
    if (read->is_log || is_open || (read->needs_value && has_inner_registers(exporter, read))) {
        access_clear(&read->access);
        return export_log(exporter, read);
    }
    if (exporter->backup->pool.kind != POOL_OBJECTS && !check_stray_part(exporter, read))
        return false;
    if (read->needs_value)
        return export_outcome(exporter, key, &read->access, &read->earlier, 0);
    const struct export_record same = {.kind = EXPORT_SAME,
                                       .key = key,
                                       .tag = read->earlier.tag,
                                       .flags = read->earlier.flags & EXPORT_DECIDED,
                                       .base = read->earlier.base,
                                       .size = read->earlier.size};
    return export_record(exporter, same);
}

static bool write_registers(struct exporter *exporter)
{
    struct read *read;
    while (fill_window(exporter) && (read = reads_first(&exporter->reads)) && write_register(exporter, read))
        reads_drop_first(&exporter->reads);
    if (exporter->backup->error)
        return false;
    exporter->rescue_ns = u64_max(exporter->rescue_ns, backup_known_rescue_ns(exporter->backup));
    return true;
}

/* Without these records, an import of the chain would bring back the values of a deleted pool. */
static bool write_deletions(struct exporter *exporter)
{
    const struct export_record *record = &exporter->earlier.record;
    while (exporter->earlier.has_record && backup_tick(exporter->backup)) {
        if ((record->flags & EXPORT_IN_LOG) && is_log_name(unit_key(record))) {
            export_deleted_log(exporter);
            continue;
        }
        key_copy_set(&exporter->last_key, record->key);
        const struct earlier earlier = export_take_earlier(exporter);
        const struct access absent = {.error = AREG_ENOTFOUND, .is_decided = earlier.flags & EXPORT_DECIDED};
        export_outcome(exporter, key_copy_slice(&exporter->last_key), &absent, &earlier, 0);
    }
    return !exporter->backup->error;
}

/* ---------------------------------------------------------------- pools */

/* The floors bound the tokens of keys whose tombstones were dropped. A listing's first key takes a reply of each shard.
 */
static bool find_floor(struct exporter *exporter)
{
    struct backup *backup = exporter->backup;
    const struct listing_options options = {.prefix = exporter->prefix, .key_count_max = BACKUP_WINDOW_COUNT};
    for (unsigned i = 0; i < exporter->pool_count && backup_cluster(backup); i++) {
        backup->pool = exporter->pools[i];
        if (export_is_deleted(&backup->pool))
            continue;
        const struct slice key_prefix = backup_key_prefix(&backup->pool, exporter->prefix, &exporter->key_prefix_room);
        if (backup->is_partial && !backup_probe_shards(backup, key_prefix))
            return false;
        if (backup->pool.kind == POOL_OBJECTS)
            continue;
        if (!backup_list(backup, options, &exporter->listing) ||
            (!backup_next_key(backup, &exporter->listing, &exporter->listed) && backup->error))
            return false;
        unsigned count;
        const struct pool *pools = backup_pools(backup, &count);
        while (count-- > 0)
            exporter->floor_z = u64_max(exporter->floor_z, backup_known_floor(backup, &pools[count]).z);
    }
    return !backup->error;
}

static bool drop_snapshot(struct exporter *exporter)
{
    struct snapshot *snapshot = &exporter->snapshot;
    const bool has_values = snapshot->spool_bytes > 0;
    exporter->backup->snapshot = NULL;
    snapshot_clear(snapshot);
    return !has_values || snapshot->spool->truncate(snapshot->spool, 0);
}

/* Busy keys, hosts that give no hints, and a full temporary file are no obstacles to a usual export. */
static bool give_up_instant(struct exporter *exporter)
{
    struct backup *backup = exporter->backup;
    const enum areg_error error = backup->error;
    if (!backup->is_partial ||
        (error != AREG_ESTALE && error != AREG_EUNAVAIL && error != AREG_EVERSION && error != AREG_EIO))
        return false;
    unsigned count;
    const struct pool *pools = backup_pools(backup, &count);
    const char *name = count == 1 ? pools->name : "";
    backup->error = AREG_OK;
    backup->report.missing_instant_count++;
    backup_problem(backup, (struct areg_problem){.kind = AREG_PROBLEM_NO_INSTANT, .pool = name},
                   "the export may hold half of a transaction of the %s%s: %s",
                   name[0] ? "pool " : "cluster file's pools", name, backup->report.detail);
    backup->report.detail[0] = 0;
    return drop_snapshot(exporter);
}

/* Once the pool's first record is written, it is too late to give up the instant. */
static bool check_room(const struct exporter *exporter)
{
    enum { RECORD_BYTES = 128 }; /* about, without its key and value */
    const struct snapshot *snapshot = &exporter->snapshot;
    if (!exporter->backup->is_partial || !snapshot->spool->check_room || snapshot->spool_bytes == 0)
        return true;
    uint64_t bytes = snapshot->spool_bytes - snapshot->stale_bytes;
    for (size_t i = 0; i < snapshot->count; i++)
        bytes += RECORD_BYTES + snapshot_key_slice(snapshot->keys[i]).bytes;
    return snapshot->spool->check_room(snapshot->spool, bytes);
}

/* Each object is whole already, and an object pool has no transactions. */
static bool take_instant(struct exporter *exporter)
{
    struct backup *backup = exporter->backup;
    if (!exporter->snapshot.spool || backup->pool.kind == POOL_OBJECTS)
        return true;
    const struct instant_request request = {
        .prefix = exporter->prefix, .earlier = &exporter->earlier_ahead, .reads = &exporter->reads};
    exporter->reads.salvage = NULL; /* It is read once, in the order of the file. */
    const bool is_taken =
        reader_enter(&exporter->earlier_ahead, backup_new_pool(backup)) && instant_take(&exporter->snapshot, &request);
    exporter->reads.salvage = &exporter->salvage;
    return (is_taken && check_room(exporter)) || give_up_instant(exporter);
}

static bool begin_pool(struct exporter *exporter, unsigned index)
{
    struct backup *backup = exporter->backup;
    if (!drop_snapshot(exporter))
        return false;
    backup->pool = exporter->pools[index];
    exporter->key_prefix = backup_key_prefix(&backup->pool, exporter->prefix, &exporter->key_prefix_room);
    exporter->last_key.bytes = exporter->open_name.bytes = exporter->long_name.bytes = 0;
    exporter->headless_name.bytes = 0;
    log_finder_fini(&exporter->finder);
    if (!reader_enter(&exporter->earlier, backup_new_pool(backup)) ||
        !reader_enter(&exporter->salvage, backup_new_pool(backup)))
        return false;
    if (export_is_deleted(&backup->pool))
        return true;
    if (!take_instant(exporter) ||
        !backup_list(backup, (struct listing_options){.prefix = exporter->key_prefix}, &exporter->listing))
        return false;
    exporter->has_listed = backup_next_key(backup, &exporter->listing, &exporter->listed);
    return !backup->error;
}

/* ---------------------------------------------------------------- the call */

static bool open_earlier(struct exporter *exporter, struct source *source)
{
    struct backup *backup = exporter->backup;
    if (!reader_open(&exporter->earlier, backup, READER_EARLIER, source))
        return false;
    const struct slice prefix = key_copy_slice(&exporter->earlier.prefix);
    char text[KEY_TEXT_BYTES];
    if (!slice_equal(prefix, exporter->prefix))
        return backup_fail(backup, AREG_EINVAL, "%s is an export of the prefix \"%s\"; give the same prefix",
                           source->name, key_print(prefix, text));
    backup->report.since_id = exporter->earlier.id;
    return true;
}

/* The id of the full export with which the chain of this file begins; 0 if release 0.2.0 has written a link of it. */
static uint64_t full_id_of(const struct reader *reader)
{
    return reader->header.since_id ? reader->header.full_id : reader->id;
}

/* Whether a restore of the export that follows `earlier` may need the file `former`. */
static bool may_be_in_chain(const struct reader *former, const struct reader *earlier)
{
    if (former->id == earlier->id || former->id == earlier->header.since_id)
        return true;
    if (full_id_of(earlier) == 0)
        return former->header.since_id != earlier->id && former->header.since_id != earlier->header.since_id;
    return full_id_of(former) == full_id_of(earlier) && former->header.depth + 1 < earlier->header.depth;
}

static bool write_header(struct exporter *exporter)
{
    struct areg_backup_report *report = &exporter->backup->report;
    report->id = exporter->backup->driver->draw_id(exporter->backup);
    struct export_record record = {
        .kind = EXPORT_HEADER,
        .key = exporter->prefix,
        .value = exporter->setup,
        .header = {.version = EXPORT_VERSION,
                   .since_id = report->since_id,
                   .begin_ms = report->begin_ms,
                   .full_id = full_id_of(&exporter->earlier),
                   .depth = exporter->earlier.header.depth + 1,
                   .floor_z = exporter->floor_z,
                   .flags = exporter->snapshot.spool ? EXPORT_CONSISTENT : 0,
                   .origin = exporter->origin},
    };
    memcpy(record.header.pool, exporter->pools[0].name, sizeof record.header.pool);
    snprintf(report->pool, sizeof report->pool, "%s", record.header.pool);
    report->flags |= export_report_flags(&record);
    return writer_put(&exporter->writer, &record, &exporter->setup, 1);
}

/* Only an export of everything can restore a cluster. */
static bool take_setup(struct exporter *exporter)
{
    return exporter->prefix.bytes > 0 || exporter->pools[0].name[0] || setup_take(exporter->backup, &exporter->setup);
}

static bool is_of_other_cluster(const struct exporter *exporter, const struct reader *reader)
{
    return reader->header.origin.id && reader->header.origin.id != exporter->origin.id;
}

static void forgive(struct backup *backup, enum areg_error error)
{
    if (backup->error == error) {
        backup->error = AREG_OK;
        backup->report.detail[0] = 0;
    }
}

static void note_half_restored(struct backup *backup, const struct restore_state *state)
{
    backup->report.flags |= AREG_EXPORT_HALF_RESTORED;
    backup_problem(backup, (struct areg_problem){.kind = AREG_PROBLEM_DOUBT},
                   "the %s%s has an unfinished %s, so the export may lack data", state->pool[0] ? "pool " : "cluster",
                   state->pool, state->is_import ? "import" : "restore");
}

/* A partial export leaves out a pool by name that is half imported, so that its chain keeps the pool's values. */
static bool note_imports_of_pools(struct exporter *exporter)
{
    struct backup *backup = exporter->backup;
    for (unsigned i = 1; i < exporter->pool_count && !backup->error; i++) {
        struct restore_state state = {0};
        backup->pool = exporter->pools[i];
        if (export_is_deleted(&backup->pool))
            continue;
        if (!restore_state_add_import(backup, &state))
            forgive(backup, AREG_EINVAL); /* The pool has been deleted, perhaps after its export. */
        else if (state.is_open && backup->is_partial)
            backup_leave_out_pool(backup, "is half imported");
        else if (state.is_open)
            note_half_restored(backup, &state);
    }
    backup->pool = exporter->pools[0];
    return !backup->error;
}

/* The export of a prefix must not need any other shards. */
static bool note_restore(struct exporter *exporter)
{
    struct backup *backup = exporter->backup;
    struct restore_state state;
    if (exporter->prefix.bytes > 0 || (backup->report.flags & AREG_EXPORT_HALF_RESTORED))
        return true;
    if (!restore_state_read(backup, &state))
        return false;
    exporter->origin.restored_id = state.restored_id;
    if (!state.is_open)
        return note_imports_of_pools(exporter);
    note_half_restored(backup, &state);
    return true;
}

/* One may have begun during the export. But all keys are read, so an outage now must not spoil the file. */
static bool note_late_restore(struct exporter *exporter)
{
    struct backup *backup = exporter->backup;
    backup->pool = exporter->pools[0];
    backup->is_partial = false;
    if (drop_snapshot(exporter) && !note_restore(exporter))
        forgive(backup, AREG_EUNAVAIL);
    return !backup->error;
}

static bool take_origin(struct exporter *exporter)
{
    struct backup *backup = exporter->backup;
    backup->pool = exporter->pools[0];
    if (!note_restore(exporter) || !origin_take(backup, &exporter->origin))
        return false;
    export_report_origin(&backup->report, &exporter->origin);
    if (is_of_other_cluster(exporter, &exporter->earlier))
        backup_problem(backup, (struct areg_problem){.kind = AREG_PROBLEM_DOUBT},
                       "%s is of another cluster, so this export has a deletion for each key that only that one has",
                       exporter->earlier.source->name);
    return true;
}

static bool has_other_pools(const struct exporter *exporter, const struct reader *former)
{
    unsigned shared_count = 0;
    for (unsigned i = 0; i < former->pool_count; i++)
        shared_count += former->pools[i].is_deleted; /* It has no values that could be lost. */
    for (unsigned i = 0; i < exporter->pool_count; i++) {
        const struct export_pool *pool = reader_pool(former, exporter->pools[i].name);
        shared_count += pool && !pool->is_deleted && !export_is_deleted(&exporter->pools[i]);
    }
    return shared_count < former->pool_count || strcmp(former->header.pool, exporter->pools[0].name) != 0;
}

/* The file that is replaced may hold the last copy of registers that this export lacks. NULL: it does not. */
static const char *why_former_is_kept(const struct exporter *exporter)
{
    const struct reader *former = &exporter->former;
    if (exporter->backup->report.unreadable_count > 0)
        return "may hold the unreadable registers";
    if (exporter->backup->report.missing_shard_count > 0)
        return "may hold the missing shards";
    if (exporter->backup->report.missing_instant_count > 0)
        return "may be as of one instant";
    if (exporter->backup->report.flags & AREG_EXPORT_HALF_RESTORED)
        return "may hold what is not restored yet";
    if (!former->id)
        return NULL;
    if (!former->has_header)
        return "may be of another prefix or pool";
    if (is_of_other_cluster(exporter, former))
        return "is of another cluster";
    if (exporter->earlier.id && may_be_in_chain(former, &exporter->earlier))
        return "is in the chain that a restore of this one needs";
    if (!slice_equal(key_copy_slice(&former->prefix), exporter->prefix))
        return "is of another prefix";
    if (exporter->lacks_former_head)
        return "has the missing head of a log or queue";
    if (exporter->rescue_ns / 1000000 > former->header.begin_ms)
        return "may hold values that a rescue has given up since";
    return has_other_pools(exporter, former) ? "is of other pools" : NULL;
}

static bool open_files(struct exporter *exporter, const struct export_request *request)
{
    struct backup *backup = exporter->backup;
    struct sink *sink = request->sink;
    exporter->writer.backup = backup;
    exporter->writer.sink = sink;
    return (!request->earlier || open_earlier(exporter, request->earlier)) &&
           (!request->earlier_again ||
            reader_open(&exporter->earlier_ahead, backup, READER_EARLIER, request->earlier_again)) &&
           sink->begin(sink) &&
           (!sink->salvage || reader_open(&exporter->salvage, backup, READER_SALVAGE, sink->salvage)) &&
           (!sink->former || reader_open(&exporter->former, backup, READER_SALVAGE, sink->former));
}

static bool check_pools(struct exporter *exporter, const struct export_request *request)
{
    bool is_ok = export_choose_pools(exporter, request);
    for (unsigned i = 0; i < exporter->pool_count && is_ok; i++)
        is_ok = begin_pool(exporter, i) && write_registers(exporter);
    return is_ok;
}

static bool finish(struct exporter *exporter)
{
    struct backup *backup = exporter->backup;
    struct areg_backup_report *report = &backup->report;
    if (!note_late_restore(exporter) || !writer_finish(&exporter->writer, why_former_is_kept(exporter)))
        return false;
    if (report->missing_instant_count > 0)
        report->flags &= ~(uint64_t)AREG_EXPORT_CONSISTENT;
    if (report->missing_shard_count > 0)
        return backup_fail(backup, AREG_ECORRUPT, "some shards are missing; the export has the keys of all others");
    if (report->unreadable_count > 0)
        return backup_fail(backup, AREG_ECORRUPT,
                           "some registers are unreadable or missing; the export has all others");
    return report->missing_instant_count == 0 ||
           backup_fail(backup, AREG_ECORRUPT, "the export has all keys, but some pools are not as of one instant");
}

static bool run(struct exporter *exporter, const struct export_request *request)
{
    struct backup *backup = exporter->backup;
    exporter->finder.prefix = exporter->prefix = request->prefix;
    backup->report.prefix_bytes = request->prefix.bytes;
    if (request->prefix.bytes > 0)
        memcpy(backup->report.prefix, request->prefix.at, request->prefix.bytes);
    exporter->reads.backup = exporter->inner_reads.backup = backup;
    exporter->reads.salvage = exporter->inner_reads.salvage = &exporter->salvage;
    exporter->inner_reads.is_inside_log = true;
    backup->report.begin_ms = port_wall_ns(backup->port) / 1000000;
    if (exporter->only_checks)
        return check_pools(exporter, request);
    if (!open_files(exporter, request) || !export_choose_pools(exporter, request) || !export_fits_earlier(exporter) ||
        !find_floor(exporter) || !backup_check_no_map(backup) || !take_setup(exporter) || !take_origin(exporter) ||
        !begin_pool(exporter, 0))
        return false;
    bool is_ok = write_header(exporter) && export_describe_pools(exporter) && write_registers(exporter);
    for (unsigned i = 1; i < exporter->pool_count && is_ok; i++)
        is_ok = begin_pool(exporter, i) &&
                (export_is_deleted(&backup->pool) ? write_deletions(exporter) : write_registers(exporter));
    return is_ok && finish(exporter);
}

static void exporter_destroy(struct exporter **place)
{
    struct exporter *exporter = *place;
    if (!exporter)
        return;
    reads_fini(&exporter->reads);
    reads_fini(&exporter->inner_reads);
    log_finder_fini(&exporter->finder);
    listing_close(&exporter->listing);
    exporter->backup->snapshot = NULL;
    snapshot_clear(&exporter->snapshot);
    slice_unref(&exporter->setup);
    reader_close(&exporter->earlier_ahead);
    reader_close(&exporter->earlier);
    reader_close(&exporter->salvage);
    reader_close(&exporter->former);
    free(exporter);
}

void backup_export(struct backup *backup, const struct export_request *request)
{
    CHECK(request->prefix.bytes <= AREG_KEY_BYTES_MAX);
    __attribute__((cleanup(exporter_destroy))) struct exporter *exporter = calloc(1, sizeof *exporter);
    if (!exporter) {
        backup_fail_memory(backup);
        return;
    }
    exporter->backup = backup;
    exporter->only_checks = !request->sink;
    exporter->snapshot = (struct snapshot){.backup = backup, .spool = request->spool};
    backup->is_partial = request->is_partial;
    run(exporter, request);
}
