/*
 * Imports a log without ever setting the cluster's log back. The file has the inner registers first, and the head last.
 * So the order of the writes is that of a log's own: create the missing inner registers, then put the head on the tag
 * that was compared, then delete what this head has trimmed.
 *
 * A part that the cluster's head has not reached yet stops that log's appends, unless the file's head follows. So every
 * reason to skip a log that the file continues must show before the first such part is written. A missing large
 * record of an earlier export may show only later. Such a log gets its head anyway, and has a hole.
 *
 * The content of an inner register never changes. So the holes of the cluster's log are filled in any case, also if its
 * head stays. At the end, the log is checked for holes that remain.
 */
#include "client/backup/import.h"

#include "client/log/machine.h"
#include "core/base/minmax.h"
#include "core/cluster/floor.h"
#include "core/plant.h"
#include "core/register/envelope.h"
#include "core/register/key.h"

#include <inttypes.h>
#include <stdio.h>

static const char has_later_parts[] =
    "the cluster has later parts of this log or queue, and an import never sets one back; import it into another "
    "pool, or, in a transactional pool, remove it with \"areg log del\" or \"areg queue del\", and as an admin run "
    "\"areg-reconfig pool compact\" twice";
static const char is_ahead[] = "the cluster has later records or trims of this log" SKIP_REMEDY;
static const char has_encrypted_parts[] =
    "the cluster has other encrypted parts of this log; import with the value keys";
static const char lacks_parts[] = "the cluster lacks parts of this log that an earlier export has; import that first";

/** A head, in the cluster or in the file. */
struct head {
    bool has_value;
    struct slice value; /* borrowed */
    enum part_form form;
    struct log_part decoded;
};

struct log_import {
    struct importer *importer;
    struct backup *backup;
    struct key_copy name_copy;
    struct slice name;
    struct inner_table table;
    struct needs needs;
    bool is_marked;       /* the table shows what the cluster's head needs */
    bool is_forked;       /* the file has other records than the cluster at the same positions */
    struct access access; /* of the cluster's head */
    struct head present;
    struct head wanted;
    struct slice trimmed_head; /* counted; from keep_trim() */
    bool may_lack_record;      /* from note_missing() */
    bool is_continued;         /* the cluster has, or gets, a part of the file that its head has not reached */
    bool is_queue;             /* the cluster's head is that of a long queue */
    bool is_kept;
    bool is_untouched;   /* the cluster has the head of the export before this one */
    bool follows_base;   /* the export before this one has this log, and was imported last */
    const char *refusal; /* why the log is skipped; NULL: it is not */
};

static void log_import_fini(struct log_import *log)
{
    inner_table_fini(&log->table);
    needs_fini(&log->needs);
    access_clear(&log->access);
    slice_unref(&log->trimmed_head);
    log_part_fini(&log->present.decoded);
    log_part_fini(&log->wanted.decoded);
}

static void head_init(struct log_import *log, struct head *head, struct slice value)
{
    head->has_value = true;
    head->value = value;
    head->form = part_decode(log->backup, log->name, &value, 1, &head->decoded);
}

static bool add_write(struct log_import *log, const struct export_record *record, enum write_rule rule, struct tag base)
{
    return writes_add(&log->importer->writes, record, log->importer->reader.record_offset, rule, base);
}

/* Wait for all writes. One that has met a conflict is a reason to skip the log. */
static bool finish_writes(struct log_import *log)
{
    struct writes *writes = &log->importer->writes;
    if (writes_finish(writes, UINT64_MAX) && writes->conflict_count > 0 && !log->refusal)
        log->refusal = SKIP_IN_USE;
    writes->conflict_count = 0;
    return !log->backup->error;
}

/* ---------------------------------------------------------------- inner registers */

/* Whether a part with the same number has all records of the cluster's head. */
static bool continues(const struct log_part *part, const struct log_part *present)
{
    return key_has_prefix(part->entries, present->entries);
}

static bool is_fork(struct log_import *log, const struct export_record *record, struct inner inner)
{
    const struct log_part *present = &log->present.decoded;
    if (inner.id != present->header.log_id || inner.number != present->header.number)
        return false;
    __attribute__((cleanup(log_part_fini))) struct log_part part = {0};
    return part_decode(log->backup, record->key, &record->value, 1, &part) == PART_DECODED &&
           !continues(&part, present);
}

/* Whether two different values of an inner register have the same content, and were only encrypted anew. */
static bool is_encrypted_anew(struct log_import *log, const struct export_record *record, struct inner inner,
                              struct slice found)
{
    if (log->is_untouched || inner.number == INNER_RECORD)
        return true; /* A record's id is random, and never used again. */
    __attribute__((cleanup(log_part_fini))) struct log_part present = {0};
    __attribute__((cleanup(log_part_fini))) struct log_part wanted = {0};
    if (part_decode(log->backup, record->key, &found, 1, &present) == PART_ENCRYPTED ||
        part_decode(log->backup, record->key, &record->value, 1, &wanted) == PART_ENCRYPTED)
        log->refusal = has_encrypted_parts;
    else if (!slice_equal(present.entries, wanted.entries))
        log->is_forked = true;
    log->refusal = log->is_forked ? SKIP_ANOTHER : log->refusal;
    return !log->refusal;
}

static bool write_inner(struct log_import *log, const struct export_record *record, struct inner_row *row,
                        enum write_rule rule, struct tag base)
{
    log->is_marked &= row->inner.number == INNER_RECORD;
    return needs_note(&log->needs, row, &record->value, 1) && add_write(log, record, rule, base);
}

/* The cluster lacks this register, and has a head. If that head needs it, it was not trimmed. */
static bool fill_hole(struct log_import *log, const struct export_record *record, struct inner inner)
{
    const struct log_part *head = &log->present.decoded;
    if (log->present.form != PART_DECODED || PLANTED(PLANT_IMPORT_LEAVES_HOLES))
        return true;
    if (inner.number == INNER_RECORD && !log->is_marked) {
        log->is_marked = true;
        if (!needs_read(&log->needs, head) || !needs_mark(&log->needs, head))
            return false;
    }
    struct inner_row *row = inner_table_get(log->backup, &log->table, inner);
    if (!row || !(inner.number == INNER_RECORD ? row->is_needed : head_needs_part(head, inner) && !log->is_forked))
        return row != NULL;
    row->in_cluster = INNER_VALUE;
    return write_inner(log, record, row, WRITE_UNLESS_READABLE, TAG_ZERO);
}

/* The cluster has listed this register, too. If its value is lost, the file's takes its place. */
static bool compare_inner(struct log_import *log, const struct export_record *record, struct inner_row *row)
{
    __attribute__((cleanup(access_clear))) struct access found = {0};
    if (!read_alone(log->backup, &found, CLIENT_GET, record->key))
        return false;
    if (found.error == AREG_ENOTFOUND && tag_is_floor(found.tag) && !log->is_kept && !log->refusal)
        return write_inner(log, record, row, WRITE_ON_ABSENCE, TAG_ZERO);
    if (found.error == AREG_ENOTFOUND) {
        row->in_cluster = INNER_DELETED;
        return fill_hole(log, record, row->inner);
    }
    if (found.error)
        return write_inner(log, record, row, WRITE_ALWAYS, TAG_ZERO);
    if (!access_join(log->backup, &found) || !needs_note(&log->needs, row, found.pieces, 1))
        return false;
    if (!slice_equal(found.pieces[0], record->value) && is_encrypted_anew(log, record, row->inner, found.pieces[0]) &&
        !log->is_kept && !log->refusal)
        return add_write(log, record, WRITE_ON_BASE, found.tag);
    log->backup->report.kept_count++;
    return !log->backup->error;
}

static bool create_inner(struct log_import *log, const struct export_record *record, struct inner_row *row)
{
    if (log->present.form == PART_ENCRYPTED && !log->is_untouched)
        log->refusal = SKIP_ENCRYPTED;
    else if (is_fork(log, record, row->inner))
        log->refusal = SKIP_ANOTHER;
    if (log->refusal)
        return true;
    row->is_created = true;
    return write_inner(log, record, row, WRITE_ON_ABSENCE, row->in_cluster == INNER_DELETED ? row->tag : TAG_ZERO);
}

/* The cluster lacks a register of an earlier export. It may have trimmed the register, and dropped the tombstone. */
static void note_missing(struct log_import *log, struct inner inner)
{
    const struct log_header *present = &log->present.decoded.header;
    if (inner.number == INNER_RECORD && log->is_continued)
        return;
    if (inner.number == INNER_RECORD && present->trimmed > 0 && !log->is_queue)
        log->may_lack_record = true;
    else if (inner.id != present->log_id || inner.number >= log_part_of(present->trimmed))
        log->refusal = lacks_parts;
}

/* The file still has jobs that were taken here. Its head would need them, since keep_trim() cannot help a queue. */
static bool is_taken_part(const struct log_import *log, const struct inner_row *row)
{
    const struct log_header *present = &log->present.decoded.header;
    return log->is_queue && row->in_cluster != INNER_VALUE && row->inner.id == present->log_id &&
           row->inner.number < log_part_of(present->trimmed);
}

static bool is_later_part(const struct log_import *log, struct inner inner)
{
    const struct log_header *present = &log->present.decoded.header;
    return log->present.form == PART_DECODED && inner.number != INNER_RECORD && inner.id == present->log_id &&
           inner.number >= present->number;
}

static bool import_inner(struct log_import *log, const struct export_record *record, struct inner inner)
{
    struct inner_row *row = inner_table_get(log->backup, &log->table, inner);
    if (!row)
        return false;
    row->in_file = record->kind == EXPORT_DEL ? INNER_DELETED : INNER_VALUE;
    if (record->kind == EXPORT_DEL)
        return true;
    if (!log->refusal && is_taken_part(log, row))
        log->refusal = is_ahead;
    log->is_continued |= is_later_part(log, inner);
    if (record->kind != EXPORT_PUT) {
        import_note(log->importer);
        const bool is_missing =
            row->in_cluster == INNER_ABSENT || (row->in_cluster == INNER_DELETED && !log->present.has_value);
        if (record->kind == EXPORT_SAME && is_missing && !log->importer->is_forced && !log->refusal)
            note_missing(log, inner);
    }
    if (record->kind != EXPORT_PUT)
        return true;
    if (row->in_cluster == INNER_VALUE)
        return compare_inner(log, record, row);
    if (log->is_kept || log->refusal || (row->in_cluster == INNER_DELETED && log->present.has_value))
        return fill_hole(log, record, inner);
    return create_inner(log, record, row);
}

static bool is_trimmed(const struct inner_row *row)
{
    return row->in_file == INNER_DELETED && (row->in_cluster != INNER_DELETED || row->is_created);
}

/* An export of release 0.2.0, or one without the value keys, records a hole as a deletion. `head` may be zeroed. */
static bool protect_needed(struct log_import *log, const struct log_part *head)
{
    bool deletes_value = false;
    for (struct inner_row *row = log->table.rows; row < log->table.rows + log->table.count; row++) {
        deletes_value |= is_trimmed(row) && row->in_cluster == INNER_VALUE;
        row->is_needed = false;
    }
    return !deletes_value || (needs_read(&log->needs, head) && needs_mark(&log->needs, head));
}

/*
 * Delete what the file's head has trimmed. If the log is skipped, delete what this import has brought back, or has
 * added to another log. In the same log, the tombstone of a new part would keep that part from being sealed.
 */
static bool delete_inner(struct log_import *log, uint32_t flags, bool is_imported)
{
    const bool is_another_log = log->present.form == PART_DECODED && log->wanted.form == PART_DECODED &&
                                log->present.decoded.header.log_id != log->wanted.decoded.header.log_id;
    for (size_t i = 0; i < log->table.count; i++) {
        const struct inner_row *row = &log->table.rows[i];
        const bool is_undone = row->is_created && (row->in_cluster == INNER_DELETED || is_another_log);
        if (!(is_imported ? is_trimmed(row) && !row->is_needed : is_undone))
            continue;
        struct key_copy key;
        const struct export_record record = {
            .kind = EXPORT_DEL, .key = inner_key(log->name, row->inner, &key), .flags = flags | EXPORT_IN_LOG};
        if (!add_write(log, &record, WRITE_ALWAYS, TAG_ZERO))
            return false;
    }
    return finish_writes(log);
}

/* ---------------------------------------------------------------- the head */

/* In the sorted table. */
static bool is_last_part(const struct inner_table *table, const struct inner_row *row)
{
    const struct inner_row *next = row + 1;
    return next == table->rows + table->count || next->inner.id != row->inner.id || next->inner.number == INNER_RECORD;
}

/* Whether an interrupted import of this file may have replaced or deleted the head, and left that head's parts. */
static bool is_replaced(const struct log_import *log, bool is_equal)
{
    return log->follows_base && (log->wanted.has_value ? is_equal : log->access.error == AREG_ENOTFOUND);
}

/*
 * Judge the parts that only the cluster has. The file has no record of a deleted part if a compaction of its source has
 * dropped the tombstone. The tombstones of a former log with the same name are no obstacle.
 */
static const char *judge_parts(struct log_import *log, bool is_equal)
{
    const struct log_header *wanted = &log->wanted.decoded.header;
    const char *refusal = NULL;
    for (size_t i = 0; i < log->table.count && log->table.rows[i].inner.number != INNER_RECORD; i++) {
        struct inner_row *row = &log->table.rows[i];
        if (row->in_file != INNER_ABSENT || row->in_cluster == INNER_ABSENT)
            continue;
        if (log->wanted.form == PART_ENCRYPTED) {
            if ((!log->is_untouched && !is_equal) || is_last_part(&log->table, row))
                return has_later_parts;
        } else if (row->inner.id == wanted->log_id) {
            if (row->inner.number >= log_part_of(wanted->trimmed))
                return has_later_parts;
            row->in_file = INNER_DELETED;
        } else if (log->is_untouched || is_replaced(log, is_equal)) {
            row->in_file = INNER_DELETED;
        } else if (row->in_cluster == INNER_VALUE) {
            refusal = SKIP_ANOTHER;
        }
    }
    return refusal;
}

static bool is_same_log(const struct log_import *log)
{
    return log->present.form == PART_DECODED && log->wanted.form == PART_DECODED &&
           log->present.decoded.header.log_id == log->wanted.decoded.header.log_id;
}

static bool lacks_trimmed_register(const struct log_import *log)
{
    for (size_t i = 0; i < log->table.count; i++)
        if (log->table.rows[i].in_file == INNER_VALUE && log->table.rows[i].in_cluster == INNER_DELETED)
            return true;
    return false;
}

/* Whether the file's head needs a large record that neither the file nor the cluster has, nor has trimmed. */
static bool lacks_needed_record(struct log_import *log)
{
    struct log_part head = log->wanted.decoded;
    if (is_same_log(log))
        head.header.trimmed = u64_max(head.header.trimmed, log->present.decoded.header.trimmed);
    if (!needs_read(&log->needs, &head) || !needs_mark(&log->needs, &head))
        return false;
    for (const struct inner_row *row = log->table.rows; row < log->table.rows + log->table.count; row++)
        if (row->is_needed && row->in_file == INNER_VALUE && row->in_cluster == INNER_ABSENT && !row->is_created)
            return true;
    return false;
}

/* The cluster's head has a value, which the file would replace or delete. */
static const char *judge_heads(const struct log_import *log)
{
    const struct log_part *present = &log->present.decoded;
    const struct log_part *wanted = &log->wanted.decoded;
    if (is_same_log(log) && PLANTED(PLANT_IMPORT_SETS_LOG_BACK))
        return NULL;
    if (is_same_log(log)) {
        if (log_part_last(present) > log_part_last(wanted))
            return is_ahead;
        if (present->header.number == wanted->header.number && !continues(wanted, present))
            return SKIP_ANOTHER;
        const bool is_trimmed_further = present->header.trimmed > wanted->header.trimmed;
        return is_trimmed_further && log_part_last(present) == log_part_last(wanted) ? is_ahead : NULL;
    }
    if (log->is_untouched)
        return NULL;
    if (log->present.form == PART_OTHER)
        return log->wanted.form != PART_OTHER && lacks_trimmed_register(log) ? SKIP_ANOTHER : NULL;
    return log->present.form == PART_ENCRYPTED ? SKIP_ENCRYPTED : SKIP_ANOTHER;
}

/*
 * The file has later records, and the cluster had a later trim: give the head that is written this trim. If the trim
 * were a second write, an interruption before it would leave a head that needs deleted registers.
 *
 * A queue trims the jobs that it has moved into its register, and the file's register lacks them. So its head stays
 * as it is. If that needs a trimmed part, the queue was skipped before; missing large jobs are reported as holes.
 */
static bool keep_trim(struct log_import *log, struct slice *value)
{
    const struct log_header *present = &log->present.decoded.header;
    struct log_header header = log->wanted.decoded.header;
    const struct access stored = {.piece_count = 1, .pieces = {*value}};
    if (!is_same_log(log) || present->trimmed <= header.trimmed || head_is_queue(log->backup, log->name, &stored))
        return true;
    header.trimmed = present->trimmed; /* The next trim deletes what this import may have brought back. */
    struct bytes_writer writer;
    *value = log->trimmed_head = log_encode(&header, log->wanted.decoded.entries, 0, &writer);
    if (!value->owner)
        return backup_fail_memory(log->backup);
    struct envelope envelope;
    if (envelope_parse(&log->wanted.value, 1, &envelope) &&
        log->backup->driver->seal(log->backup, backup_new_pool(log->backup), log->name, &log->trimmed_head))
        *value = log->trimmed_head;
    return !log->backup->error;
}

/* A head whose value is lost has no tag to compare. */
static enum write_rule rule_of_head(const struct log_import *log)
{
    if (log->access.error == AREG_ENOTFOUND)
        return WRITE_ON_ABSENCE;
    return log->access.error ? WRITE_ALWAYS : WRITE_ON_BASE;
}

/* For a head whose value is only in an earlier export. The import of that one has compared the two logs. */
static bool has_earlier_head(const struct log_import *log)
{
    return log->is_untouched || log->is_kept || (log->present.has_value && log->importer->pool->follows_chain);
}

static bool import_head(struct log_import *log, const struct export_record *record)
{
    if (record->kind == EXPORT_SAME || record->kind == EXPORT_LOST) {
        import_note(log->importer);
        if (!has_earlier_head(log) && !log->refusal && import_expects_value(log->importer))
            writes_skip_missing(&log->importer->writes, record);
        return true;
    }
    if (record->kind == EXPORT_PUT)
        head_init(log, &log->wanted, record->value);
    const bool is_equal =
        log->present.has_value && log->wanted.has_value && slice_equal(log->present.value, record->value);
    if (is_equal && log->refusal == is_ahead) /* The file has a part that its own head has trimmed, too. */
        log->refusal = NULL;
    if (log->may_lack_record && !log->is_continued && !log->refusal && lacks_needed_record(log))
        log->refusal = lacks_parts;
    const char *refusal = judge_parts(log, is_equal);
    if (refusal || (!log->refusal && log->present.has_value && !is_equal))
        log->refusal = refusal ? refusal : judge_heads(log);
    if (log->is_kept || (is_equal && !log->refusal))
        log->backup->report.kept_count++;
    if (log->is_kept || is_equal || log->refusal)
        return true;
    struct export_record written = *record;
    return keep_trim(log, &written.value) && add_write(log, &written, rule_of_head(log), log->access.tag) &&
           finish_writes(log);
}

/* ---------------------------------------------------------------- holes that remain */

static bool read_head_again(struct log_import *log)
{
    log_part_fini(&log->present.decoded);
    log->present = (struct head){0};
    if (!read_alone(log->backup, &log->access, CLIENT_GET, log->name))
        return false;
    if (!log->access.error && access_join(log->backup, &log->access))
        head_init(log, &log->present, log->access.pieces[0]);
    return !log->backup->error;
}

/* Clients may be at work. A listing has all that an earlier head needs, unless a later head has trimmed it. */
static const char *find_holes(struct log_import *log, char text[HOLES_TEXT_BYTES])
{
    __attribute__((cleanup(log_part_fini))) struct log_part listed = log->present.decoded;
    const struct log_part *later = &log->present.decoded;
    log->present.decoded = (struct log_part){0};
    if (!needs_read(&log->needs, &listed) || !read_head_again(log) || later->header.log_id != listed.header.log_id)
        return NULL;
    listed.header.trimmed = later->header.trimmed;
    struct holes holes = {.is_head_old = head_is_old(later, &log->table),
                          .is_of_queue = head_is_queue(log->backup, log->name, &log->access)};
    if (!needs_mark(&log->needs, &listed))
        return NULL;
    for (const struct inner_row *row = log->table.rows; row < log->table.rows + log->table.count; row++)
        if (row->is_needed && (row->in_cluster != INNER_VALUE || row->is_lost))
            holes_add(&holes, row);
    return holes_describe(&holes, log->name, text);
}

static const char *find_encrypted_holes(const struct log_import *log, char text[HOLES_TEXT_BYTES])
{
    uint64_t count = 0;
    for (const struct inner_row *row = log->table.rows; row < log->table.rows + log->table.count; row++)
        count += row->in_file == INNER_VALUE && row->in_cluster != INNER_VALUE;
    snprintf(text, HOLES_TEXT_BYTES,
             "the cluster lacks %" PRIu64 " of the registers of this encrypted log or queue, and only its head tells "
             "a loss from a trim; import with the value keys",
             count);
    return count > 0 ? text : NULL;
}

static bool check_result(struct log_import *log)
{
    const struct log_part *head = log->is_kept || !log->wanted.has_value ? &log->present.decoded : &log->wanted.decoded;
    if (log->table.count == 0 && !head_needs_others(head))
        return true;
    if (!read_head_again(log) || log->present.form == PART_OTHER ||
        !inner_table_list(log->backup, &log->table, log->name))
        return !log->backup->error;
    char text[HOLES_TEXT_BYTES];
    const char *why = log->present.form == PART_DECODED ? find_holes(log, text) : find_encrypted_holes(log, text);
    if (why && !log->backup->error)
        writes_skip(&log->importer->writes, AREG_ECORRUPT, log->name, why);
    return !log->backup->error;
}

/* ---------------------------------------------------------------- the log */

/* Also false if the log is out of this client's reach, and has been reported as skipped. */
static bool read_present(struct log_import *log, struct export_base base)
{
    struct access *access = &log->access;
    const struct client_op get = {.kind = CLIENT_GET, .key = log->name};
    if (!access_run(log->backup, access, get))
        return false;
    if (access_is_out_of_reach(access)) {
        writes_skip(&log->importer->writes, access->error, log->name, access_why(access));
        return false;
    }
    if (!read_settle(log->backup, access, get))
        return false;
    /* A head that only timed out may be a later one. */
    if (access->error == AREG_EUNAVAIL)
        return access_fail(log->backup, access, "read", log->name);
    if (!access->error && access_join(log->backup, access))
        head_init(log, &log->present, access->pieces[0]);
    log->is_queue = log->present.form == PART_DECODED && head_is_queue(log->backup, log->name, access);
    log->is_kept = log->importer->keeps_existing && log->present.has_value;
    log->is_untouched = log->present.has_value && head_is_base(log->present.value, base);
    log->follows_base = base.is_known && log->importer->pool->follows_chain;
    return inner_table_list(log->backup, &log->table, log->name);
}

/* `head` is NULL if the file lacks its record. */
static bool finish_log(struct log_import *log, const struct export_record *head, uint32_t flags)
{
    inner_table_sort(&log->table);
    if (head)
        import_head(log, head);
    else if (!log->refusal)
        log->refusal = "the head of this log is in the damaged part of the file; import an intact copy";
    const bool is_skipped = log->refusal && !log->is_kept;
    if (is_skipped && !log->backup->error)
        writes_skip(&log->importer->writes, AREG_ESTALE, log->name, log->refusal);
    const bool is_imported = head && !log->refusal && !log->is_kept && head->kind != EXPORT_LOST;
    if (is_imported && !protect_needed(log, head->kind == EXPORT_SAME ? &log->present.decoded : &log->wanted.decoded))
        return false;
    return delete_inner(log, flags, is_imported) &&
           (is_skipped || import_is_superseded(log->importer) || check_result(log));
}

bool import_log(struct importer *importer)
{
    struct reader *reader = &importer->reader;
    const struct export_record *record = &reader->record;
    __attribute__((cleanup(log_import_fini))) struct log_import log = {.importer = importer,
                                                                       .backup = importer->backup};
    key_copy_set(&log.name_copy, unit_key(record));
    log.name = key_copy_slice(&log.name_copy);
    log.needs = (struct needs){.backup = log.backup, .name = log.name, .table = &log.table, .reads = &importer->reads};
    const uint32_t flags = record->flags;
    const bool is_reached = finish_writes(&log) && read_present(&log, record->base);
    struct slice name;
    struct inner inner;
    while (!log.backup->error && reader->has_record && inner_parse(record->key, &name, &inner) &&
           slice_equal(name, log.name))
        if (!is_reached || import_inner(&log, record, inner))
            reader_advance(reader);
    const bool has_head = reader->has_record && slice_equal(record->key, log.name);
    if (is_reached && finish_writes(&log))
        finish_log(&log, has_head ? record : NULL, flags);
    return !log.backup->error && (!has_head || reader_advance(reader));
}
