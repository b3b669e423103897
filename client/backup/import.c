/*
 * The import reads a file, and writes its registers in their order. docs/internals/backup.md explains its rules for
 * tokens and logs.
 *
 * An import may fail at any point, and an incremental file is right only on top of the file before it. So each pool has
 * a journal (journal.h), whose last entry shows how far the last import has come:
 *
 *     check the order --> FIRST ENTRY --> write records --> mark the shards --> COMPLETION
 *            |                              ^       |
 *            | the same file again          |       v
 *            +----------------------------> PROGRESS (an offset in the file)
 *
 * For example, the import of Monday's file dies after noting offset 900. Tuesday's file is now refused, because Monday
 * has no completion. A repeated import of Monday leaves out a record before offset 900 only if a listing shows that the
 * register still has the first import's tag: a client may have written it since.
 */
#include "client/backup/import.h"

#include "client/backup/contents.h"
#include "client/backup/procedures.h"
#include "core/base/minmax.h"
#include "core/plant.h"
#include "core/register/key.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Entries of the journal stay for ever. So they become rarer: a new import repeats at most this share of the time. */
#define JOURNAL_NS_MIN UINT64_C(250000000)
enum { JOURNAL_TIME_SHARE = 16 };

bool import_is_superseded(const struct importer *importer)
{
    return importer->has_more_files && !importer->keeps_existing;
}

void import_note(struct importer *importer)
{
    if (importer->reader.record.kind != EXPORT_LOST || !import_is_superseded(importer))
        contents_note_record(&importer->reader);
}

/* The journal vouches for the unchanged keys of a whole chain. But a part is wanted because keys have changed since. */
bool import_expects_value(const struct importer *importer)
{
    const struct export_record *record = &importer->reader.record;
    const bool is_part = !selection_is_whole(&importer->selection);
    if (importer->has_more_files)
        return false;
    return record->kind == EXPORT_SAME ? record->base.is_known && (is_part || importer->keeps_existing)
                                       : record->kind == EXPORT_LOST && is_part;
}

/* ---------------------------------------------------------------- the journal */

/* Imports of different parts of one file may share a journal, and must not count for each other. */
static uint64_t journal_id(const struct importer *importer, uint64_t export_id)
{
    return export_id ^ selection_digest(&importer->selection);
}

/* Whether the import covers all keys of the journal in use. The pools of the cluster file share one. */
static bool covers_journal(const struct importer *importer)
{
    const struct backup *backup = importer->backup;
    const bool is_of_one_pool = importer->reader.header.pool[0] || backup->own_pool[0];
    const bool is_shared = !backup_new_pool(backup)[0] && (!backup->cluster || backup->cluster->pool_count > 1);
    return selection_is_whole(&importer->selection) && importer->reader.prefix.bytes == 0 &&
           !(is_of_one_pool && is_shared);
}

static enum journal_mode mode_at(const struct importer *importer, uint64_t offset)
{
    const struct import_pool *pool = importer->pool;
    /* The files after the one with a pool's deletion do not name that pool. */
    const bool has_more = pool->needs_repetition || (importer->has_more_files && !pool->source.is_deleted);
    if (importer->keeps_existing)
        return JOURNAL_KEEPS_EXISTING;
    if (!covers_journal(importer))
        return JOURNAL_OVERWRITES;
    return offset != JOURNAL_COMPLETE || has_more ? JOURNAL_RESTORES : JOURNAL_RESTORED;
}

static bool add_to_journal(struct importer *importer, uint64_t offset)
{
    const struct journal_entry entry = {journal_id(importer, importer->reader.id), offset, mode_at(importer, offset)};
    const bool is_added = journal_add(importer->backup, &importer->pool->journal, entry);
    const uint64_t now_ns = port_now_ns(importer->backup->port);
    importer->journal_ns = now_ns + JOURNAL_NS_MIN + (now_ns - importer->begin_ns) / JOURNAL_TIME_SHARE;
    return is_added;
}

/* Nothing after a problem is noted as done, so that a new import meets the problem again. */
static bool note_progress(struct importer *importer)
{
    const struct areg_backup_report *report = &importer->backup->report;
    if (port_now_ns(importer->backup->port) < importer->journal_ns ||
        importer->reader.record_offset <= importer->pool->resume_offset || report->damage_count > 0 ||
        report->skipped_count > 0)
        return true;
    return add_to_journal(importer, u64_min(writes_first_offset(&importer->writes), importer->reader.record_offset));
}

static bool check_order(struct importer *importer)
{
    const struct reader *reader = &importer->reader;
    struct import_pool *pool = importer->pool;
    const struct journal_entry *last = &pool->journal.last;
    const uint64_t since_id = reader->header.since_id;
    const bool is_incremental = reader->has_header ? since_id != 0 : reader->record.flags & EXPORT_INCREMENTAL;
    const bool is_new = pool->source.name[0] && !pool->source.is_incremental;
    pool->follows_chain = pool->journal.prefix.bytes == 0 ||
                          last->id == journal_id(importer, last->offset == JOURNAL_COMPLETE ? since_id : reader->id);
    if (!is_incremental || is_new || importer->is_forced || last->id == journal_id(importer, reader->id) ||
        (last->id == journal_id(importer, since_id) && last->offset == JOURNAL_COMPLETE))
        return true;
    if (pool->journal.prefix.bytes == 0)
        return backup_fail(importer->backup, AREG_ESTALE,
                           "this export is incremental, and its order cannot be checked: %s; nothing was written. If "
                           "the export before it was imported last, use --force",
                           reader->has_header ? "this client may not use all of its prefix" : "its header is damaged");
    char state[64] = "none was imported";
    if (last->id)
        snprintf(state, sizeof state, "the last import was %016" PRIx64 "%s", journal_id(importer, last->id),
                 last->offset == JOURNAL_COMPLETE ? "" : ", and is incomplete");
    return backup_fail(importer->backup, AREG_ESTALE,
                       "out of order: this export follows the export %016" PRIx64 ", but %s%s%s; nothing was "
                       "written. Import the files in their order, beginning with the full export, or use --force",
                       since_id, state, pool->target.name[0] ? " in the pool " : "", pool->target.name);
}

/* ---------------------------------------------------------------- continuing an interrupted import */

static bool begin_or_resume(struct importer *importer)
{
    const struct journal_entry last = importer->pool->journal.last;
    if (importer->is_forced || last.id != journal_id(importer, importer->reader.id) || last.offset == 0 ||
        last.offset == JOURNAL_COMPLETE || last.mode != mode_at(importer, 0))
        return add_to_journal(importer, 0);
    importer->pool->resume_offset = last.offset;
    return true;
}

static bool list_imported(struct importer *importer)
{
    struct import_pool *pool = importer->pool;
    if (importer->reader.record_offset >= pool->resume_offset)
        return true;
    if (!backup_list(importer->backup, (struct listing_options){.prefix = importer->finder.prefix}, &importer->listing))
        return false;
    const enum areg_error error = listing_next(&importer->listing, &importer->listed);
    importer->has_listed = !error;
    pool->resume_offset = error ? 0 : pool->resume_offset;
    return listing_is_dispensable(&importer->listing, error, key_copy_slice(&pool->journal.prefix));
}

/* The offset alone is not enough: since the interruption, clients may have written or deleted the register. */
static bool is_imported(struct importer *importer)
{
    const struct export_record *record = &importer->reader.record;
    const struct listed_key *listed = &importer->listed;
    if (importer->reader.record_offset >= importer->pool->resume_offset)
        return false;
    while (importer->has_listed && key_compare(listed->key, record->key) < 0)
        importer->has_listed = backup_next_key(importer->backup, &importer->listing, &importer->listed);
    return importer->has_listed && slice_equal(listed->key, record->key) &&
           listed->is_tombstone == (record->kind == EXPORT_DEL) &&
           (importer->keeps_existing || PLANTED(PLANT_IMPORT_TRUSTS_JOURNAL) ||
            journal_has_written(&importer->pool->journal, listed->tag));
}

/* ---------------------------------------------------------------- records */

/*
 * Whether the record's key is a log in the file, or has inner registers in the cluster. If not, the cluster may still
 * have a head of up to `head_bytes`.
 */
static bool is_log(struct importer *importer, uint32_t *head_bytes)
{
    const struct export_record *record = &importer->reader.record;
    if (record->flags & EXPORT_IN_LOG)
        return is_log_name(unit_key(record));
    if (!is_log_name(record->key) || record->kind == EXPORT_SAME || record->kind == EXPORT_LOST)
        return false;
    __attribute__((cleanup(log_part_fini))) struct log_part head = {0};
    if (part_decode(importer->backup, record->key, &record->value, 1, &head) == PART_DECODED)
        return true;
    if (!(record->flags & EXPORT_DECIDED))
        return false;
    const bool is_found = log_finder_finds(importer->backup, &importer->finder, record->key, 0);
    *head_bytes = importer->finder.head_bytes;
    return is_found;
}

/* An import gives objects new ids, and encrypts renamed values anew, so the file's checksum does not fit those. */
static bool check_value(struct importer *importer)
{
    const struct export_record *record = &importer->reader.record;
    const bool has_checksum = record->base.is_known && !(record->flags & EXPORT_OBJECTS) &&
                              !(importer->selection.is_renamed && importer->backup->driver->reveal);
    if (!importer->keeps_existing && !has_checksum && !(importer->pool->follows_chain && record->base.is_known)) {
        writes_skip_missing(&importer->writes, record);
        return true;
    }
    return writes_add(&importer->writes, record, importer->reader.record_offset,
                      has_checksum && !importer->keeps_existing ? WRITE_CHECK_BASE : WRITE_CHECK_READABLE, TAG_ZERO);
}

static bool import_next(struct importer *importer)
{
    struct reader *reader = &importer->reader;
    uint32_t head_bytes = 0;
    const bool is_object = reader->record.flags & EXPORT_OBJECTS;
    if (!import_fits_pool(importer, is_object, &importer->backup->pool))
        return false;
    if (!import_fits_bucket(importer))
        return !importer->backup->error && reader_advance(reader);
    if (!is_object && is_log(importer, &head_bytes))
        return import_log(importer);
    if (reader->record.kind == EXPORT_PIECE) /* Its object is imported already, or has been reported. */
        return reader_advance(reader);
    if (import_expects_value(importer) && !check_value(importer))
        return false;
    const bool has_no_value = reader->record.kind == EXPORT_SAME || reader->record.kind == EXPORT_LOST;
    if (has_no_value && !is_object)
        import_note(importer);
    else if (!has_no_value && is_imported(importer))
        importer->backup->report.resumed_count++;
    else if (is_object)
        return import_object(importer);
    else if (head_bytes > 0 && !importer->keeps_existing)
        writes_add_unless_log(&importer->writes, &reader->record, reader->record_offset, head_bytes);
    else
        writes_add(&importer->writes, &reader->record, reader->record_offset,
                   importer->keeps_existing ? WRITE_UNLESS_READABLE : WRITE_ALWAYS, TAG_ZERO);
    return !importer->backup->error && reader_advance(reader);
}

/* ---------------------------------------------------------------- pools */

static void use_pool(struct importer *importer, struct import_pool *pool)
{
    importer->pool = pool;
    importer->backup->pool = pool->target;
    importer->writes.changes_pool = strcmp(pool->source.name, backup_new_pool(importer->backup)) != 0;
    importer->writes.warned_pools = 0;
    log_finder_fini(&importer->finder);
    importer->finder.prefix = backup_key_prefix(&pool->target, importer->prefix, &importer->key_prefix_room);
    importer->finder.is_direct = importer->selection.key_count > 0;
}

static bool for_each_pool(struct importer *importer, bool (*step)(struct importer *))
{
    for (unsigned i = 0; i < importer->pool_count && !importer->backup->error; i++) {
        use_pool(importer, &importer->pools[i]);
        step(importer);
    }
    return !importer->backup->error;
}

static bool check_journal(struct importer *importer)
{
    const struct reader *reader = &importer->reader;
    return (!reader->has_header || journal_read(importer->backup, &importer->pool->journal,
                                                journal_id(importer, reader->id), importer->finder.prefix)) &&
           check_order(importer);
}

static bool mark_shards(struct importer *importer)
{
    struct writes *writes = &importer->writes;
    const struct tag tag = importer->reader.decided_tag;
    /* Marks are for the keys that the file lacks. Single keys and new names have none that could repeat a token. */
    return (writes->floor_z == 0 && tag_is_zero(tag)) || importer->pool->target.kind == POOL_OBJECTS ||
           importer->selection.key_count > 0 || importer->selection.is_renamed ||
           journal_mark_shards(writes, &importer->pool->journal, importer->finder.prefix,
                               writes_above_tokens(writes, tag));
}

static bool note_completion(struct importer *importer)
{
    return add_to_journal(importer, JOURNAL_COMPLETE);
}

/* Import the pool of the reader's record. */
static bool import_pool(struct importer *importer)
{
    struct reader *reader = &importer->reader;
    struct import_pool *pool = import_find_pool(importer, &reader->record.pool);
    reader_enter(reader, reader->record.pool.name);
    if (!pool) {
        while (reader->has_record && !importer->backup->error)
            reader_advance(reader);
        return !importer->backup->error;
    }
    use_pool(importer, pool);
    if (!list_imported(importer))
        return false;
    const uint64_t refused_count = importer->writes.refused_count;
    while (reader->has_record && backup_tick(importer->backup) && note_progress(importer) && import_next(importer))
        continue;
    importer->journal_ns = 0; /* A repeated import shall skip the pool. */
    const bool is_finished = writes_finish(&importer->writes, UINT64_MAX);
    pool->needs_repetition |= importer->writes.refused_count > refused_count;
    return is_finished && (!reader->has_more || note_progress(importer));
}

static bool is_selected(struct export_record *record, void *arg)
{
    struct importer *importer = arg;
    const struct backup *backup = importer->backup;
    const bool is_of_other_pool =
        backup->port && backup->own_pool[0] && strcmp(record->pool.name, importer->pools[0].source.name) != 0;
    if (key_has_prefix(shown_key(record->key, record->flags & EXPORT_OBJECTS),
                       slice_borrow(BUCKETS_PREFIX, strlen(BUCKETS_PREFIX))))
        for (struct import_pool *pool = importer->pools; pool < importer->pools + importer->pool_count; pool++)
            pool->has_buckets |= strcmp(pool->source.name, record->pool.name) == 0;
    return !is_of_other_pool && selection_filter(&importer->selection, record);
}

static bool select_records(struct importer *importer)
{
    return selection_is_whole(&importer->selection) || reader_set_filter(&importer->reader, is_selected, importer);
}

static bool import_all(struct importer *importer)
{
    struct backup *backup = importer->backup;
    struct reader *reader = &importer->reader;
    const uint64_t now_ms = port_wall_ns(backup->port) / 1000000;
    importer->writes.age_us = reader->has_header ? 1000 * (now_ms - u64_min(now_ms, reader->header.begin_ms)) : 0;
    importer->writes.floor_z = reader->header.floor_z;
    importer->begin_ns = port_now_ns(backup->port);
    importer->prefix = selection_prefix(&importer->selection, key_copy_slice(&reader->prefix), &importer->prefix_room);
    if (!import_choose_pools(importer) || !for_each_pool(importer, check_journal) ||
        !for_each_pool(importer, begin_or_resume) || !select_records(importer))
        return false;
    while (reader->has_more && import_pool(importer))
        continue;
    return for_each_pool(importer, mark_shards) && backup->report.damage_count == 0 &&
           for_each_pool(importer, note_completion);
}

/* ---------------------------------------------------------------- the call */

static bool run(struct importer *importer, const struct import_request *request)
{
    struct backup *backup = importer->backup;
    struct areg_backup_report *report = &backup->report;
    struct reader *reader = &importer->reader;
    struct source *source = request->source;
    if (!selection_init(&importer->selection, backup, &request->selection) ||
        !reader_open(reader, backup, READER_IMPORT, source))
        return false;
    contents_note_header(reader);
    if (request->setup)
        *request->setup = slice_ref(reader->setup);
    else if (!backup->port && select_records(importer))
        contents_check(reader, request->each);
    else if (backup->port && (reader->has_more || report->damage_count == 0))
        import_all(importer);
    if (!import_is_superseded(importer))
        contents_note_end(reader, import_has_all_shards(importer));
    if (report->id == 0)
        return backup_fail(backup, AREG_ECORRUPT, "%s has no intact record; if it is compressed, unpack it into a pipe",
                           source->name);
    if (report->damage_count > 0)
        return backup_fail(backup, AREG_ECORRUPT, "%s is cut or damaged; %s", source->name,
                           backup->port ? "its intact records were imported" : "its intact records can be imported");
    if (importer->writes.skip_error == AREG_EACCES)
        return backup_fail(backup, AREG_EACCES,
                           "the import is not complete, because access to some keys was denied; repeat it with a key "
                           "that may write them all");
    if (report->skipped_count > 0)
        return backup_fail(backup, importer->writes.skip_error ? importer->writes.skip_error : AREG_EINVAL,
                           "some keys were skipped, or are still broken; all others were imported");
    return selection_check_found(&importer->selection, source->name);
}

static void importer_destroy(struct importer **place)
{
    struct importer *importer = *place;
    if (!importer)
        return;
    writes_fini(&importer->writes);
    reads_fini(&importer->reads);
    listing_close(&importer->listing);
    log_finder_fini(&importer->finder);
    reader_close(&importer->reader);
    selection_fini(&importer->selection);
    free(importer);
}

void backup_import(struct backup *backup, const struct import_request *request)
{
    __attribute__((cleanup(importer_destroy))) struct importer *importer = calloc(1, sizeof *importer);
    if (!importer) {
        backup_fail_memory(backup);
        return;
    }
    importer->backup = importer->writes.backup = importer->reads.backup = backup;
    importer->writes.reads = &importer->reads;
    importer->keeps_existing = request->flags & AREG_IMPORT_KEEP_EXISTING;
    importer->is_forced = request->flags & AREG_IMPORT_FORCE;
    importer->skips_pools = request->flags & AREG_IMPORT_SKIP_POOLS;
    importer->has_more_files = request->flags & AREG_IMPORT_MORE_FILES;
    run(importer, request);
}
