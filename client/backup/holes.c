#include "client/backup/holes.h"

#include "core/base/array.h"
#include "core/base/minmax.h"
#include "core/text/append.h"
#include "core/text/escape.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    /* A head may claim 2^46 parts. Beyond this many that are missing, only the last one gets a row. */
    MISSING_PART_COUNT_MAX = 1 << 16,
    NAME_TEXT_BYTES = 100,
};

/* ---------------------------------------------------------------- what a log needs */

static bool note_references(struct needs *needs, const struct log_part *part)
{
    for (uint64_t position = log_position(part->header.number, 1); position <= log_part_last(part); position++) {
        const struct log_entry entry = log_part_entry(part, position);
        if (!entry.is_large)
            continue;
        if (!array_grow((void **)&needs->references, needs->count, &needs->room, sizeof *needs->references))
            return backup_fail_memory(needs->backup);
        needs->references[needs->count++] = (struct reference){entry.id, part->header.log_id, position};
    }
    return true;
}

bool needs_note(struct needs *needs, struct inner_row *row, const struct slice *pieces, unsigned piece_count)
{
    if (row->inner.number == INNER_RECORD)
        return true;
    __attribute__((cleanup(log_part_fini))) struct log_part part = {0};
    struct key_copy key;
    const enum part_form form =
        part_decode(needs->backup, inner_key(needs->name, row->inner, &key), pieces, piece_count, &part);
    row->is_noted = true;
    row->is_lost =
        form != PART_ENCRYPTED && (part.header.log_id != row->inner.id || part.header.number != row->inner.number);
    return !needs->backup->error && note_references(needs, &part);
}

bool head_needs_others(const struct log_part *head)
{
    for (unsigned place = 1; head->header.number == 0 && place <= head->header.count; place++)
        if (log_part_entry(head, place).is_large)
            return true;
    return head->header.number > 0;
}

/* The part with the last trimmed record stays, and readers begin in it. */
bool head_needs_part(const struct log_part *head, struct inner inner)
{
    const struct log_header *header = &head->header;
    return inner.id == header->log_id && inner.number >= log_part_of(header->trimmed) && inner.number < header->number;
}

static bool take_part(struct needs *needs, const struct read *read)
{
    struct inner_row *row = &needs->table->rows[read->row_index];
    if (read->access.error == AREG_ENOTFOUND)
        row->in_cluster = INNER_DELETED;
    row->is_lost = read->access.error == AREG_ECORRUPT;
    if (read->access.error == AREG_EUNAVAIL)
        return access_fail(needs->backup, &read->access, "read", key_copy_slice(&read->key));
    return read->access.error || needs_note(needs, row, read->access.pieces, read->access.piece_count);
}

bool needs_read(struct needs *needs, const struct log_part *head)
{
    struct reads *reads = needs->reads;
    inner_table_sort(needs->table);
    for (size_t next = 0; backup_tick(needs->backup); reads_drop_first(reads)) {
        for (; next < needs->table->count && reads_have_room(reads); next++) {
            const struct inner_row *row = &needs->table->rows[next];
            struct key_copy key;
            if (row->in_cluster != INNER_VALUE || row->is_noted || !head_needs_part(head, row->inner))
                continue;
            const struct listed_key listed = inner_row_listed(needs->name, row, &key);
            reads_add(reads, &listed, true)->row_index = next;
        }
        const struct read *read = reads_first(reads);
        if (!read || !take_part(needs, read))
            break;
    }
    reads_fini(reads);
    return !needs->backup->error;
}

static bool mark(struct needs *needs, struct inner inner, uint64_t position)
{
    struct inner_row *row = inner_table_get(needs->backup, needs->table, inner);
    if (row) {
        row->is_needed = true;
        row->position = position;
    }
    return row != NULL;
}

bool needs_mark(struct needs *needs, const struct log_part *head)
{
    struct inner_table *table = needs->table;
    const struct log_header *header = &head->header;
    inner_table_sort(table);
    for (size_t i = 0; i < table->count; i++)
        table->rows[i].is_needed = false;
    for (uint64_t number = log_part_of(header->trimmed); number < header->number; number++) {
        if (table->count - table->sorted_count == MISSING_PART_COUNT_MAX)
            number = header->number - 1;
        if (!mark(needs, (struct inner){header->log_id, number}, log_position(number, 1)))
            return false;
    }
    const size_t count_of_parts = needs->count;
    note_references(needs, head);
    for (size_t i = 0; i < needs->count && !needs->backup->error; i++) {
        const struct reference *record = &needs->references[i];
        if (record->log_id == header->log_id && record->position > header->trimmed &&
            record->position <= log_part_last(head))
            mark(needs, (struct inner){record->id, INNER_RECORD}, record->position);
    }
    needs->count = count_of_parts;
    inner_table_sort(table);
    return !needs->backup->error;
}

void needs_fini(struct needs *needs)
{
    free(needs->references);
    needs->references = NULL;
    needs->count = needs->room = 0;
}

/* ---------------------------------------------------------------- the holes of a log */

void holes_add(struct holes *holes, const struct inner_row *row)
{
    const bool is_part = row->inner.number != INNER_RECORD;
    holes->first = holes->count++ == 0 ? row->position : u64_min(holes->first, row->position);
    holes->next = u64_max(holes->next, is_part ? log_position(row->inner.number + 1, 1) : row->position + 1);
}

/* A full head is sealed before the next one is put. */
bool head_is_old(const struct log_part *head, const struct inner_table *table)
{
    for (const struct inner_row *row = table->rows; row < table->rows + table->count; row++)
        if (row->in_cluster == INNER_VALUE && row->inner.number != INNER_RECORD &&
            row->inner.id == head->header.log_id && row->inner.number >= head->header.number + head->header.is_full)
            return true;
    return false;
}

/* Append the name as a word of a command, or else a placeholder. */
static void append_name(char text[HOLES_TEXT_BYTES], struct slice name, const char *placeholder)
{
    char plain[NAME_TEXT_BYTES] = "";
    bool is_plain = name.bytes < sizeof plain && name.at[0] != '-';
    for (size_t i = 0; i < name.bytes && is_plain; i++) {
        plain[i] = (char)name.at[i];
        is_plain = name.at[i] >= ' ' && name.at[i] <= '~' && name.at[i] != '\'';
    }
    text_append(text, HOLES_TEXT_BYTES, "%s", is_plain ? escape_shell_word(plain).text : placeholder);
}

const char *holes_describe(const struct holes *holes, struct slice name, char text[HOLES_TEXT_BYTES])
{
    const char *kind = holes->is_of_queue ? "queue" : "log";
    if (holes->is_head_old) {
        snprintf(text, HOLES_TEXT_BYTES,
                 "the %s has an older head than its parts, so its newest records are missing, and it will stop "
                 "growing. Import a later export without --keep-existing, or see \"Lost records\" in docs/use/log.md",
                 kind);
        return text;
    }
    if (holes->count == 0)
        return NULL;
    snprintf(text, HOLES_TEXT_BYTES,
             "the %s lacks %" PRIu64 " of its registers, from position %" PRIu64
             " on. Take them from an earlier export with " HOLES_IMPORT ", or ",
             kind, holes->count, holes->first);
    if (holes->is_of_queue) {
        text_append(text, HOLES_TEXT_BYTES, "give up their jobs whenever a take fails, with: areg queue drop ");
        append_name(text, name, "QUEUE");
        text_append(text, HOLES_TEXT_BYTES, " 0");
    } else {
        text_append(text, HOLES_TEXT_BYTES, "give up all records up to the last hole with: areg log trim ");
        append_name(text, name, "LOG");
        text_append(text, HOLES_TEXT_BYTES, " --before %" PRIu64, holes->next);
    }
    return text;
}

/* ---------------------------------------------------------------- objects */

void object_add_piece(struct reads *reads, struct slice key, const struct manifest *manifest,
                      const struct piece_walk *walk)
{
    struct object_key room;
    const struct object_place place = {OBJECT_PIECE,      shown_key(key, true), manifest->id,
                                       walk->part.number, walk->part.attempt,   walk->index};
    const struct listed_key listed = {
        .key = object_key(place, &room), .has_size = true, .value_bytes = reads->only_stats ? 0 : walk->bytes};
    reads_add(reads, &listed, true);
}

bool object_find_hole(struct reads *reads, struct slice key, const struct manifest *manifest, enum client_op_kind kind,
                      enum areg_error *found)
{
    struct piece_walk walk = {0};
    bool has_next = table_walk(manifest->table, &walk);
    reads->only_stats = kind == CLIENT_STAT;
    for (*found = AREG_OK; !*found && backup_tick(reads->backup); reads_drop_first(reads)) {
        for (; has_next && reads_have_room(reads); has_next = table_walk(manifest->table, &walk))
            object_add_piece(reads, key, manifest, &walk);
        const struct read *read = reads_first(reads);
        if (!read)
            break;
        *found = read->access.error;
        if (*found == AREG_EUNAVAIL)
            access_fail(reads->backup, &read->access, "read", key);
    }
    reads_fini(reads);
    reads->only_stats = false;
    return !reads->backup->error;
}
