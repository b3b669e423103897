/*
 * Exports a log as of one moment, while it is appended to and trimmed. That moment is a read of the head. The file must
 * then have all inner registers that this head needs, and no part that was sealed for a later head.
 *
 * The content of an inner register never changes, so they are exported first: "catch up" writes all that a listing
 * shows, tombstones included. That is right for every head that is read afterwards. If the head is still the same, the
 * log is complete. Otherwise "follow" adds the few registers that the new head needs. If a trim deletes one of them
 * first, all is repeated with a later head.
 */
#include "client/backup/export_log.h"

#include "core/base/minmax.h"
#include "core/cluster/floor.h"
#include "core/plant.h"

#include <stdio.h>

enum { ROUND_COUNT_MAX = 32, CHASE_COUNT_MAX = 32 };

/* Whether the head that counts is read after this pass, or was read before it. */
enum pass { PASS_CATCH_UP, PASS_FOLLOW };

static void log_export_fini(struct log_export *log)
{
    reads_fini(&log->exporter->inner_reads);
    inner_table_fini(&log->table);
    needs_fini(&log->needs);
    access_clear(&log->head);
    log_part_fini(&log->decoded);
}

static bool read_head(struct log_export *log)
{
    log_part_fini(&log->decoded);
    if (!read_alone(log->backup, &log->head, CLIENT_GET, log->name))
        return false;
    log->form = part_decode(log->backup, log->name, log->head.pieces, log->head.piece_count, &log->decoded);
    return !log->backup->error;
}

/* ---------------------------------------------------------------- inner registers */

static void note_written(struct log_export *log, struct inner_row *row, enum inner_state state)
{
    row->in_file = state;
    if (row->inner.number != INNER_RECORD &&
        (row->inner.id != log->next_part.id || row->inner.number >= log->next_part.number))
        log->next_part = (struct inner){row->inner.id, row->inner.number + 1};
}

/* Write a row without its value. A tombstone that is newer than the head does not belong into the file. */
static bool write_row(struct log_export *log, struct inner_row *row, enum pass pass)
{
    if (row->in_cluster == INNER_DELETED && pass == PASS_FOLLOW) {
        log->has_missed |= row->in_file == INNER_ABSENT;
        return true;
    }
    struct key_copy key;
    const struct export_record record = {
        .kind = row->in_cluster == INNER_DELETED ? EXPORT_DEL : EXPORT_SAME,
        .key = inner_key(log->name, row->inner, &key),
        .tag = row->tag,
        .flags = EXPORT_IN_LOG | (log->head.is_decided ? EXPORT_DECIDED : 0),
        .base = log->earlier.base,
        .size = {row->in_cluster != INNER_DELETED && row->earlier_bytes > 0, row->earlier_bytes},
    };
    note_written(log, row, row->in_cluster);
    return export_record(log->exporter, record);
}

static bool write_read(struct log_export *log, struct inner_row *row, const struct access *access, enum pass pass)
{
    if (access->error == AREG_ENOTFOUND) {
        /* A floor tag may hide a tombstone. It does if the register was listed, or a head refers to it. */
        const bool is_unknown = pass == PASS_CATCH_UP && row->in_cluster == INNER_ABSENT;
        row->in_cluster =
            tag_is_zero(access->tag) || (tag_is_floor(access->tag) && is_unknown) ? INNER_ABSENT : INNER_DELETED;
        row->tag = access->tag;
        return row->in_cluster <= row->in_file || write_row(log, row, pass);
    }
    if (row->in_file != INNER_ABSENT)
        return true;
    struct key_copy key;
    note_written(log, row, INNER_VALUE);
    if (!access->error && !needs_note(&log->needs, row, access->pieces, access->piece_count))
        return false;
    row->is_noted = true; /* An unreadable one is reported here. */
    return export_outcome(log->exporter, inner_key(log->name, row->inner, &key), access,
                          &(struct earlier){.base = log->earlier.base}, EXPORT_IN_LOG);
}

static void add_row(struct log_export *log, size_t index)
{
    const struct inner_row *row = &log->table.rows[index];
    struct key_copy key;
    const struct listed_key listed = inner_row_listed(log->name, row, &key);
    const bool is_needless = row->is_same || (log->exporter->only_checks && row->inner.number == INNER_RECORD);
    reads_add(&log->exporter->inner_reads, &listed, row->in_cluster == INNER_VALUE && !is_needless)->row_index = index;
}

/* Write the rows that are further in the cluster than in the file, in their order. */
static bool write_rows(struct log_export *log, enum pass pass)
{
    struct reads *reads = &log->exporter->inner_reads;
    for (size_t next = 0; backup_tick(log->backup); reads_drop_first(reads)) {
        for (; next < log->table.count && reads_have_room(reads); next++)
            if (log->table.rows[next].in_cluster > log->table.rows[next].in_file)
                add_row(log, next);
        const struct read *read = reads_first(reads);
        if (!read)
            break;
        struct inner_row *row = &log->table.rows[read->row_index];
        if (!(read->needs_value ? write_read(log, row, &read->access, pass) : write_row(log, row, pass)))
            break;
    }
    return !log->backup->error;
}

/* Read one inner register into `access`, and write it if the file lacks it. */
static bool fetch(struct log_export *log, struct inner inner, struct access *access, enum pass pass)
{
    struct key_copy key;
    if (!read_alone(log->backup, access, CLIENT_GET, inner_key(log->name, inner, &key)))
        return false;
    struct inner_row *row = inner_table_get(log->backup, &log->table, inner);
    return row && write_read(log, row, access, pass);
}

/* ---------------------------------------------------------------- following a head that can be decoded */

static bool follow_records(struct log_export *log, const struct log_part *part, uint64_t after)
{
    __attribute__((cleanup(access_clear))) struct access access = {0};
    const uint64_t first = u64_max(after, log_position(part->header.number, 0)) + 1;
    for (uint64_t position = first; position <= log_part_last(part) && !log->has_missed; position++) {
        const struct log_entry entry = log_part_entry(part, position);
        if (!entry.is_large)
            continue;
        const struct inner inner = {entry.id, INNER_RECORD};
        const struct inner_row *row = inner_table_get(log->backup, &log->table, inner);
        if (!row || (row->in_file == INNER_ABSENT && !fetch(log, inner, &access, PASS_FOLLOW)))
            return false;
    }
    return true;
}

static bool follow_part(struct log_export *log, struct inner inner, uint64_t after)
{
    __attribute__((cleanup(access_clear))) struct access access = {0};
    __attribute__((cleanup(log_part_fini))) struct log_part part = {0};
    struct key_copy key;
    if (!fetch(log, inner, &access, PASS_FOLLOW))
        return false;
    log->has_missed |= access.error == AREG_ENOTFOUND;
    const enum part_form form =
        part_decode(log->backup, inner_key(log->name, inner, &key), access.pieces, access.piece_count, &part);
    return form != PART_DECODED || follow_records(log, &part, after);
}

/* The last listing had the registers of all positions up to `covered`. */
static bool follow_decoded(struct log_export *log, uint64_t covered)
{
    const struct log_header *header = &log->decoded.header;
    const uint64_t after = u64_max(covered, header->trimmed);
    for (uint64_t number = log_part_of(after); number < header->number && !log->has_missed; number++)
        if (!follow_part(log, (struct inner){header->log_id, number}, after))
            return false;
    return follow_records(log, &log->decoded, after);
}

/* ---------------------------------------------------------------- following an encrypted head */

/*
 * Read heads until the file has exactly the parts that existed at that moment: no further part is there after the head
 * was read. Parts are sealed in their order.
 */
static bool chase_parts(struct log_export *log)
{
    __attribute__((cleanup(access_clear))) struct access access = {0};
    for (unsigned i = 0; i < CHASE_COUNT_MAX; i++) {
        const uint64_t first = log->next_part.number;
        while (log->next_part.id != 0) {
            const struct inner wanted = log->next_part;
            if (!fetch(log, wanted, &access, PASS_CATCH_UP))
                return false;
            if (access.error && (access.error != AREG_ENOTFOUND || tag_is_floor(access.tag)))
                break;
            log->next_part.number = wanted.number + 1;
        }
        if (log->next_part.number == first)
            return true;
        if (!read_head(log))
            return false;
    }
    log->has_missed = true;
    return true;
}

/* Any large record may be needed. One that is not only wastes space, like that of an append that has crashed. */
static bool follow_encrypted(struct log_export *log)
{
    if (!chase_parts(log) || !inner_table_list(log->backup, &log->table, log->name))
        return false;
    uint64_t later_number = log->next_part.number; /* A gap is a part that was trimmed, and dropped by a change. */
    for (size_t i = 0; i < log->table.count; i++) {
        struct inner_row *row = &log->table.rows[i];
        if (row->inner.number == INNER_RECORD || row->in_file != INNER_ABSENT || row->in_cluster == INNER_ABSENT)
            continue;
        if (row->inner.id != log->next_part.id || row->inner.number > later_number) {
            log->has_missed = true;
        } else if (row->inner.number >= log->next_part.number) {
            row->in_cluster = INNER_ABSENT;
            later_number++;
        }
    }
    return log->has_missed || write_rows(log, PASS_FOLLOW);
}

/* ---------------------------------------------------------------- the log */

/* Take the log's records from the earlier export; returns that of its head. */
static struct earlier take_earlier_log(struct log_export *log)
{
    struct reader *reader = &log->exporter->earlier;
    const struct export_record *record = &reader->record;
    struct slice name;
    struct inner inner;
    for (; reader->has_record && inner_parse(record->key, &name, &inner) && slice_equal(name, log->name);
         reader_advance(reader)) {
        struct inner_row *row = export_recall(log, record, inner);
        if (row) {
            row->tag = record->tag;
            row->earlier_bytes = (uint32_t)(record->kind == EXPORT_SAME ? record->size.bytes : record->value.bytes);
            row->is_same = row->in_earlier == INNER_VALUE;
        }
    }
    inner_table_sort(&log->table);
    log->exporter->is_paused = false;
    return reader->has_record && slice_equal(record->key, log->name) ? export_take_earlier(log->exporter)
                                                                     : (struct earlier){0};
}

/* Also false if the log has changed too fast. */
static bool write_inner_registers(struct log_export *log)
{
    if (!read_head(log))
        return false;
    for (unsigned round = 0; round < ROUND_COUNT_MAX; round++) {
        const struct tag former_tag = log->head.tag;
        const struct log_header former = log->decoded.header;
        if (!inner_table_list(log->backup, &log->table, log->name) || !write_rows(log, PASS_CATCH_UP) ||
            !read_head(log))
            return false;
        if (tag_equal(log->head.tag, former_tag) || PLANTED(PLANT_EXPORT_IGNORES_APPENDS))
            return true;
        if (round == 0)
            continue; /* It may have been long, and what was trimmed meanwhile would never be freed after an import. */
        log->has_missed = false;
        const bool is_same_log = former.log_id == log->decoded.header.log_id;
        if (log->form == PART_DECODED)
            follow_decoded(log, is_same_log ? log_position(former.number, former.count) : 0);
        else if (log->form == PART_ENCRYPTED)
            follow_encrypted(log);
        if (!log->has_missed || log->backup->error)
            return !log->backup->error;
    }
    return false;
}

bool export_log(struct exporter *exporter, const struct read *read)
{
    __attribute__((cleanup(log_export_fini))) struct log_export log = {
        .exporter = exporter, .backup = exporter->backup, .name = key_copy_slice(&read->key)};
    log.needs =
        (struct needs){.backup = log.backup, .name = log.name, .table = &log.table, .reads = &exporter->inner_reads};
    const bool has_earlier_log = exporter->is_paused && exporter->reads.first + 1 == exporter->reads.end;
    log.earlier = has_earlier_log ? take_earlier_log(&log) : read->earlier;
    if (write_inner_registers(&log)) {
        export_check_log(&log);
    } else {
        log.head.error = AREG_EUNAVAIL;
        snprintf(log.head.detail, sizeof log.head.detail, "the log was trimmed faster than it could be read; %s",
                 log.form == PART_ENCRYPTED ? "export it with its value keys" : "pause its trims, and export again");
    }
    const uint32_t flags = EXPORT_IN_LOG | (log.is_whole ? EXPORT_WHOLE : 0);
    return !log.backup->error && export_outcome(exporter, log.name, &log.head, &log.earlier, flags);
}

bool export_deleted_log(struct exporter *exporter)
{
    const struct export_record *first = &exporter->earlier.record;
    key_copy_set(&exporter->last_key, unit_key(first));
    __attribute__((cleanup(log_export_fini))) struct log_export log = {
        .exporter = exporter,
        .backup = exporter->backup,
        .name = key_copy_slice(&exporter->last_key),
        .head = {.error = AREG_ENOTFOUND, .is_decided = first->flags & EXPORT_DECIDED}};
    log.earlier = take_earlier_log(&log);
    for (size_t i = 0; i < log.table.count; i++) {
        log.table.rows[i].in_cluster = INNER_DELETED;
        if (log.table.rows[i].in_earlier != INNER_DELETED && !write_row(&log, &log.table.rows[i], PASS_CATCH_UP))
            return false;
    }
    return !log.backup->error && export_outcome(exporter, log.name, &log.head, &log.earlier, EXPORT_IN_LOG);
}
