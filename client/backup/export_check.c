/*
 * Checks that the file has all of a log, once export_log.c has written its inner registers. A hole gets a record of
 * kind LOST, which takes back its deletion: an import of the chain then keeps the value of an earlier export.
 */
#include "client/backup/export_log.h"

#include "codec/checksum.h"
#include "core/register/key.h"

#include <inttypes.h>
#include <stdio.h>

struct inner_row *export_recall(struct log_export *log, const struct export_record *record, struct inner inner)
{
    struct inner_row *row = inner_table_get(log->backup, &log->table, inner);
    if (!row)
        return NULL;
    const enum inner_state state = record->kind == EXPORT_LOST  ? INNER_LOST
                                   : record->kind == EXPORT_DEL ? INNER_DELETED
                                                                : INNER_VALUE;
    row->in_earlier = state > row->in_earlier ? state : row->in_earlier;
    return row;
}

/* Go to the log in the file that will be replaced, and return the checksum of its head. `log` may be NULL. */
static struct export_base recall_former(struct exporter *exporter, struct slice name, struct log_export *log)
{
    struct reader *former = &exporter->former;
    const struct export_record *record = &former->record;
    struct slice same_name;
    struct inner inner;
    reader_enter(former, backup_new_pool(exporter->backup));
    for (; former->has_record && key_compare(unit_key(record), name) <= 0; reader_advance(former)) {
        if (slice_equal(record->key, name) && record->kind == EXPORT_PUT)
            return (struct export_base){true, checksum_crc32(0, record->value)};
        if (slice_equal(record->key, name))
            return record->kind == EXPORT_SAME ? record->base : (struct export_base){0};
        if (log && inner_parse(record->key, &same_name, &inner) && slice_equal(same_name, name))
            export_recall(log, record, inner);
    }
    return (struct export_base){0};
}

static bool has_vanished(const struct inner_row *row)
{
    return (row->in_earlier == INNER_VALUE || row->in_earlier == INNER_LOST) && row->in_file != INNER_VALUE;
}

static bool write_hole(struct log_export *log, const struct inner_row *row)
{
    struct key_copy key;
    const struct export_record record = {.kind = EXPORT_LOST,
                                         .key = inner_key(log->name, row->inner, &key),
                                         .flags = EXPORT_IN_LOG | (log->head.is_decided ? EXPORT_DECIDED : 0),
                                         .base = log->earlier.base};
    return row->in_file == INNER_VALUE || export_record(log->exporter, record);
}

/* ---------------------------------------------------------------- a head that can be decoded */

/* Unchanged parts are read only if one of their records may be missing. */
static bool is_in_doubt(const struct log_export *log)
{
    for (size_t i = 0; i < log->table.count; i++)
        if (log->table.rows[i].inner.number == INNER_RECORD && has_vanished(&log->table.rows[i]))
            return true;
    return !(log->earlier.flags & EXPORT_WHOLE);
}

/* The head was read after the listing. So it shows every trim that had deleted a register by then. */
static bool check_decoded(struct log_export *log)
{
    struct holes holes = {.is_head_old = head_is_old(&log->decoded, &log->table),
                          .is_of_queue = head_is_queue(log->backup, log->name, &log->head)};
    inner_table_sort(&log->table);
    if ((is_in_doubt(log) && !needs_read(&log->needs, &log->decoded)) || !needs_mark(&log->needs, &log->decoded))
        return false;
    for (size_t i = 0; i < log->table.count && backup_tick(log->backup); i++) {
        const struct inner_row *row = &log->table.rows[i];
        if (row->is_needed && (row->in_file != INNER_VALUE || row->is_lost) && write_hole(log, row))
            holes_add(&holes, row);
    }
    char text[HOLES_TEXT_BYTES];
    log->is_whole = !holes_describe(&holes, log->name, text);
    if (!log->is_whole && !log->backup->error)
        backup_problem(log->backup, problem_of_key(AREG_PROBLEM_UNREADABLE, log->name), "%s",
                       log->backup->missing.count > 0 ? "the export lacks some parts of this log or queue" : text);
    return !log->backup->error;
}

/* ---------------------------------------------------------------- an encrypted head */

/* Only the head tells a trim from a loss. But every trim changes the head, so the previous export may tell, too. */
static bool check_encrypted(struct log_export *log)
{
    struct exporter *exporter = log->exporter;
    const struct export_base base = exporter->earlier.id ? log->earlier.base : recall_former(exporter, log->name, log);
    if (!access_join(log->backup, &log->head))
        return false;
    const bool is_untrimmed = head_is_base(log->head.pieces[0], base);
    uint64_t hole_count = 0;
    bool has_deletion = false;
    inner_table_sort(&log->table);
    for (const struct inner_row *row = log->table.rows; row < log->table.rows + log->table.count; row++) {
        has_deletion |= row->in_file == INNER_DELETED || has_vanished(row);
        hole_count += is_untrimmed && has_vanished(row) && write_hole(log, row);
    }
    if (hole_count > 0) {
        backup_problem(log->backup, problem_of_key(AREG_PROBLEM_UNREADABLE, log->name),
                       "the encrypted log or queue has lost %" PRIu64 " of its registers since the last export. Take "
                       "them from there with the value keys and " HOLES_IMPORT,
                       hole_count);
    } else if (has_deletion && !exporter->has_asked_for_keys) {
        exporter->has_asked_for_keys = true;
        backup_problem(log->backup, problem_of_key(AREG_PROBLEM_DOUBT, log->name),
                       "encrypted logs and queues such as this one were not checked for holes, because a loss looks "
                       "like a trim; to check them, give the value keys");
    }
    return !log->backup->error;
}

/* ---------------------------------------------------------------- no head */

/* That is no error, since "areg del" leaves the same behind. */
bool export_note_headless(struct exporter *exporter, struct slice name)
{
    if (slice_equal(name, key_copy_slice(&exporter->headless_name)))
        return true;
    key_copy_set(&exporter->headless_name, name);
    exporter->lacks_former_head |= recall_former(exporter, name, NULL).is_known;
    backup_problem(exporter->backup, problem_of_key(AREG_PROBLEM_DOUBT, name),
                   "this log or queue has parts, but no head, so it reads as empty. Take the head from an earlier "
                   "export with " HOLES_IMPORT ", or remove the parts with \"areg log del\"");
    return !exporter->backup->error;
}

bool export_check_log(struct log_export *log)
{
    if (log->form == PART_DECODED)
        return check_decoded(log);
    if (log->form == PART_ENCRYPTED)
        return check_encrypted(log);
    for (size_t i = 0; log->head.error == AREG_ENOTFOUND && i < log->table.count; i++)
        if (log->table.rows[i].inner.number != INNER_RECORD && log->table.rows[i].in_file == INNER_VALUE)
            return export_note_headless(log->exporter, log->name);
    return true;
}
