/*
 * Imports objects. Each is written by a call of its own, as it was stored, but with a new id; so it becomes visible all
 * at once, and the one that it replaces is collected.
 */
#include "client/backup/import.h"

#include <stdio.h>

bool object_decode_name(struct backup *backup, struct slice value, struct object_name *name)
{
    const enum areg_error error = name_decode(value, name);
    return error == AREG_ENOMEM ? backup_fail_memory(backup) : !error;
}

/* Give the paused call its next stored value. */
static bool give(struct writes *writes, struct write *write, struct slice stored)
{
    struct backup *backup = writes->backup;
    enum areg_error error = machine_copy(write->call, stored);
    if (error && error != AREG_ENOMEM) {
        write->refusal = "its records are malformed, or need a later release";
        error = backup->driver->cancel_call(backup, write->call);
    } else if (!error) {
        error = backup->driver->resume_call(backup, write->call);
    }
    return !error || backup_fail(backup, error, "%s", error_sentence(error));
}

bool object_write_start(struct writes *writes, struct write *write, const struct areg_id *broken)
{
    struct backup *backup = writes->backup;
    const struct slice name = shown_key(write->record.key, true);
    const struct areg_object_options options = {
        .flags = AREG_OBJECT_HAS_SIZE | (write->rule == WRITE_UNLESS_READABLE && !broken ? AREG_OBJECT_IF_ABSENT : 0),
        .base = broken,
        .timeout_ms = backup->timeout_ms};
    const bool is_put = write->record.kind == EXPORT_PUT;
    const struct areg_call_request request = {.kind = is_put ? AREG_CALL_OBJECT_WRITE : AREG_CALL_OBJECT_DELETE,
                                              .key = name.at,
                                              .key_bytes = name.bytes,
                                              .object = &options};
    const struct list_options pool = {.shard_first = backup->pool.shard_first, .shard_count = backup->pool.shard_count};
    const char *detail;
    const enum areg_error error = backup->driver->begin_call(backup, &request, &pool, &write->call, &detail);
    if (error)
        return backup_fail(backup, error, "%s", detail);
    return write->call->result.state != AREG_CALL_PAUSED || give(writes, write, write->record.value);
}

/* A lost name cannot be edited. Its pieces are garbage without it. */
static bool replace_lost_name(struct writes *writes, struct write *write)
{
    struct backup *backup = writes->backup;
    if (!access_run(backup, &write->access, (struct client_op){.kind = CLIENT_DEL, .key = write->record.key}))
        return false;
    if (write->access.error && write->access.error != AREG_EACCES)
        return access_fail(backup, &write->access, "write", write->record.key);
    return object_write_start(writes, write, NULL);
}

/* An import keeps an object's size and time. What is left of a later object may be worth more than the file's. */
static bool replace_broken(struct writes *writes, struct write *write, const struct manifest *broken)
{
    __attribute__((cleanup(name_fini))) struct object_name wanted = {0};
    if (write->record.kind != EXPORT_PUT)
        write->refusal = "the object lacks a piece, and this file does not have its data; import the earlier exports "
                         "with --keep-existing --force";
    else if (!object_decode_name(writes->backup, write->record.value, &wanted) ||
             wanted.manifest.bytes != broken->bytes || wanted.manifest.time_ms != broken->time_ms)
        write->refusal = "the cluster has another object of this name, which lacks a piece; to take the file's, "
                         "remove it first with \"areg del\"";
    return write->refusal || object_write_start(writes, write, &broken->id);
}

bool object_write_unless_readable(struct writes *writes, struct write *write)
{
    struct backup *backup = writes->backup;
    struct access *found = &write->access;
    const struct client_op get = {.kind = CLIENT_GET, .key = write->record.key};
    const bool is_put = write->record.kind == EXPORT_PUT;
    __attribute__((cleanup(name_fini))) struct object_name present = {0};
    if ((found->error == AREG_EUNAVAIL && !read_settle(backup, found, get)) ||
        (!found->error && !access_join(backup, found)))
        return false;
    if (found->error == AREG_ECORRUPT && is_put)
        return replace_lost_name(writes, write);
    if (found->error || !object_decode_name(backup, found->pieces[0], &present) || !present.has_manifest)
        return !is_put || object_write_start(writes, write, NULL);
    enum areg_error hole;
    if (!object_find_hole(writes->reads, get.key, &present.manifest, is_put ? CLIENT_GET : CLIENT_STAT, &hole))
        return false;
    write->is_kept = is_put && !hole;
    return !hole || replace_broken(writes, write, &present.manifest);
}

/* Whether the call wants a piece. */
static bool await(struct backup *backup, const struct machine *call)
{
    return backup_await_call(backup, call) && call->result.state == AREG_CALL_PAUSED;
}

bool object_write_finish(struct writes *writes, struct write *write)
{
    struct backup *backup = writes->backup;
    struct access *outcome = &write->access;
    if (!write->call) {
        backup->report.kept_count += write->is_kept;
        if (write->refusal)
            writes_skip(writes, AREG_ECORRUPT, write->record.key, write->refusal);
        return true;
    }
    const struct areg_call *call = &write->call->result;
    backup_await_call(backup, write->call);
    outcome->error = call->error;
    snprintf(outcome->detail, sizeof outcome->detail, "%s", call->detail);
    if (backup->error || write->has_failed)
        return !backup->error;
    if (write->refusal)
        writes_skip(writes, AREG_ECORRUPT, write->record.key, write->refusal);
    else if (call->error == AREG_ESTALE)
        backup->report.kept_count++;
    else if (call->error == AREG_ECORRUPT || call->error == AREG_EACCES)
        writes_skip(writes, call->error, write->record.key, access_why(outcome));
    else if (call->error && call->error != AREG_ENOTFOUND)
        return access_fail(backup, outcome, "write", write->record.key);
    else
        backup_count(backup, &write->record);
    return true;
}

/* The reader is at the record after the name's. */
static bool give_pieces(struct importer *importer, struct slice table)
{
    struct reader *reader = &importer->reader;
    const struct export_record *record = &reader->record;
    struct writes *writes = &importer->writes;
    struct write *write = writes_at(writes, writes->end - 1);
    if (!writes_begin_all(writes) || !write->call)
        return !importer->backup->error;
    for (struct piece_walk walk = {0}; table_walk(table, &walk);) {
        if (!await(importer->backup, write->call))
            return writes_finish(writes, UINT64_MAX);
        const bool is_of_name = reader->has_record && slice_equal(record->key, write->record.key);
        if (!is_of_name || record->kind != EXPORT_PIECE || !tag_equal(record->tag, write->record.tag) ||
            record->base.checksum != walk.count) {
            write->has_failed = is_of_name && record->kind != EXPORT_PIECE; /* The export has taken it back. */
            write->refusal = "the file lacks some of its pieces";
            return !importer->backup->driver->cancel_call(importer->backup, write->call) ||
                   backup_fail_memory(importer->backup);
        }
        importer->backup->report.value_bytes += record->value.bytes;
        writes->pace.bytes += record->value.bytes;
        if ((record->value.bytes != walk.bytes && !writes_may_move(writes, record->value)) ||
            !give(writes, write, record->value) || !reader_advance(reader))
            return false;
    }
    return !importer->backup->error;
}

bool import_object(struct importer *importer)
{
    struct reader *reader = &importer->reader;
    struct writes *writes = &importer->writes;
    const struct export_record *record = &reader->record;
    __attribute__((cleanup(name_fini))) struct object_name name = {0};
    const bool has_no_value = record->kind == EXPORT_SAME || record->kind == EXPORT_LOST;
    if (has_no_value)
        import_note(importer);
    if (importer->keeps_existing ? record->kind == EXPORT_DEL : has_no_value)
        return reader_advance(reader);
    const bool has_pieces = object_decode_name(importer->backup, record->value, &name) && name.has_pieces;
    return writes_may_move(writes, name.manifest.body) &&
           writes_add(writes, record, reader->record_offset,
                      importer->keeps_existing ? WRITE_UNLESS_READABLE : WRITE_ALWAYS, TAG_ZERO) &&
           reader_advance(reader) && (!has_pieces || give_pieces(importer, name.manifest.table));
}
