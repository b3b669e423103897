/*
 * Uploads in parts. The name says whether an upload is open; the upload's own key has its metadata, and lists it.
 */
#include "client/call/object/object.h"

#include "core/base/array.h"
#include "core/base/minmax.h"
#include "core/plant.h"

#include <inttypes.h>
#include <stdlib.h>

enum areg_error upload_refuse(struct machine *machine)
{
    return object_fail(machine, AREG_ENOTFOUND, "there is no such upload: it was completed or aborted, or has expired");
}

/* ---------------------------------------------------------------- the upload's key */

static enum areg_error take_upload(struct machine *machine, const struct client_done *done)
{
    struct object_call *object = machine->object;
    struct areg_object_info *info = &object->info;
    const struct slice key = object_key_at(machine, OBJECT_UPLOAD);
    const struct summary summary = summary_decode(slice_borrow(done->summary, done->summary_bytes));
    struct slice stored = {0};
    struct slice plain = {0};
    struct object_body body;
    enum areg_error error = client_join(done->pieces, done->piece_count, done->value_bytes, &stored);
    error = error ? error : object_open_body(machine, key, stored, &plain, &body);
    if (!error && body.table.bytes == 0)
        error = upload_refuse(machine);
    if (!error && (!object->has_metadata || machine->request.kind != AREG_CALL_UPLOAD_COMPLETE))
        error = object_take_options(machine, &(struct areg_object_options){.metadata = body.metadata.at,
                                                                           .metadata_bytes = body.metadata.bytes});
    if (!error) {
        object->settings.piece_bytes = table_piece_bytes(body.table);
        info->id = object->id;
        info->time_ms = summary.time_ms;
    }
    if (!error && machine->request.kind != AREG_CALL_UPLOAD_COMPLETE)
        info->label_bytes = object_open_label(machine, key, summary.label, info->label);
    slice_unref(&stored);
    slice_unref(&plain);
    return error;
}

static void after_upload(struct machine *machine, const struct machine_outcome *outcome)
{
    const enum areg_error error =
        outcome->error == AREG_ENOTFOUND ? upload_refuse(machine) : object_error(machine, outcome);
    machine->object->then(machine, error ? error : take_upload(machine, outcome->done));
}

void upload_read(struct machine *machine, object_then_fn *then)
{
    machine->object->then = then;
    object_submit(machine, (struct client_op){.kind = CLIENT_GET, .key = object_key_at(machine, OBJECT_UPLOAD)},
                  after_upload);
}

static void after_removal(struct machine *machine, const struct machine_outcome *outcome)
{
    (void)outcome; /* The collector removes it otherwise. */
    object_end(machine, AREG_OK);
}

static void after_ending(struct machine *machine, enum areg_error error)
{
    if (error)
        object_end(machine, error);
    else
        object_submit(machine, (struct client_op){.kind = CLIENT_DEL, .key = object_key_at(machine, OBJECT_UPLOAD)},
                      after_removal);
}

/* ---------------------------------------------------------------- begin and abort */

/* Nobody learns the id of an upload that has failed to begin, so it only expires. */
static void fail_begin(struct machine *machine, enum areg_error error)
{
    object_end(machine, error == AREG_EMAYBE ? object_error_without_effect(machine) : error);
}

static void after_put(struct machine *machine, const struct machine_outcome *outcome)
{
    machine->object->info.id = machine->object->id;
    fail_begin(machine, object_error(machine, outcome));
}

static void after_open(struct machine *machine, enum areg_error error)
{
    struct object_call *object = machine->object;
    struct client_op op = {
        .kind = CLIENT_PUT, .key = object_key_at(machine, OBJECT_UPLOAD), .access.is_unlocking = true};
    struct slice table = table_encode(object->settings.piece_bytes, NULL, 0);
    struct slice body =
        object_body_encode(&(struct object_body){.seal_id = object->id, .table = table, .metadata = object->metadata});
    if (!error)
        error = table.owner && body.owner ? object_seal(machine, op.key, body, &machine->sent) : AREG_ENOMEM;
    struct areg_part whole = {.time_ms = machine->time.wall_ms, .label_bytes = object->info.label_bytes};
    memcpy(whole.label, object->info.label, sizeof whole.label);
    error = error ? error : object_summarize(machine, op.key, whole, &op.access.summary);
    slice_unref(&table);
    slice_unref(&body);
    op.access.value = machine->sent;
    object->info.time_ms = machine->time.wall_ms;
    if (error)
        fail_begin(machine, error);
    else
        object_submit(machine, op, after_put);
}

static void after_abort(struct machine *machine, enum areg_error error)
{
    after_ending(machine, error == AREG_ESTALE || error == AREG_ENOTFOUND ? upload_refuse(machine) : error);
}

/* ---------------------------------------------------------------- parts */

/** The parts that a complete has asked for. */
struct choice {
    size_t count;
    struct areg_part parts[];
};

static int compare_parts(const void *left, const void *right)
{
    const struct areg_part *a = left;
    const struct areg_part *b = right;
    if (a->number != b->number)
        return a->number < b->number ? -1 : 1;
    if (a->time_ms != b->time_ms)
        return a->time_ms < b->time_ms ? -1 : 1;
    return u64_compare(a->attempt, b->attempt);
}

/* Keep one attempt of each wanted part. */
static enum areg_error choose(struct machine *machine)
{
    struct object_call *object = machine->object;
    const struct choice *choice = object->own;
    const size_t listed_count = object->info.part_count;
    size_t count = 0;
    for (size_t i = 0; i < listed_count && (choice->count == 0 || count < choice->count); i++) {
        const struct areg_part part = object->parts[i];
        const struct areg_part *wanted = choice->count > 0 ? &choice->parts[count] : NULL;
        const bool is_latest = i + 1 == listed_count || object->parts[i + 1].number != part.number;
        if (wanted ? wanted->number == part.number && (wanted->attempt ? wanted->attempt == part.attempt : is_latest)
                   : is_latest)
            object->parts[count++] = part;
    }
    object->info.part_count = count;
    if (count < choice->count)
        return object_fail(machine, AREG_EINVAL, "the upload lacks part %u, or that attempt; upload it first",
                           choice->parts[count].number);
    return count > 0 ? AREG_OK : object_fail(machine, AREG_EINVAL, "the upload has no part yet");
}

static enum areg_error prepare(struct machine *machine)
{
    struct object_call *object = machine->object;
    uint64_t bytes = 0;
    enum areg_error error = choose(machine);
    for (size_t i = 0; !error && i < object->info.part_count; i++) {
        if (object->parts[i].bytes > AREG_OBJECT_BYTES_MAX - bytes)
            return object_fail(machine, AREG_ETOOBIG, "an object can have at most 5 TiB");
        bytes += object->parts[i].bytes;
    }
    error = error ? error : object_check_size(machine, bytes);
    if (error)
        return error;
    struct slice table = table_encode(object->settings.piece_bytes, object->parts, object->info.part_count);
    error = table.owner ? name_prepare(machine, bytes, table, (struct slice){0}) : AREG_ENOMEM;
    slice_unref(&table);
    return error;
}

/* ---------------------------------------------------------------- a repeated complete */

/* Without a choice, the table must have each part that was listed. The others' records may have been collected. */
static bool has_wanted_parts(const struct object_call *object, struct slice table)
{
    const struct choice *choice = object->own;
    const struct areg_part *wanted = choice->count > 0 ? choice->parts : object->parts;
    const size_t wanted_count = choice->count > 0 ? choice->count : object->info.part_count;
    size_t found_count = 0;
    for (size_t i = 0; i < table_row_count(table) && found_count < wanted_count; i++) {
        const struct areg_part row = table_row(table, i);
        const uint64_t attempt = choice->count > 0 ? wanted[found_count].attempt : 0;
        found_count += row.number == wanted[found_count].number && (!attempt || attempt == row.attempt);
    }
    return found_count == wanted_count && (choice->count == 0 || choice->count == table_row_count(table));
}

/* NULL: the object is what this complete asks for. */
static const char *find_difference(struct machine *machine, const struct object_body *body, struct slice label)
{
    const struct object_call *object = machine->object;
    if (PLANTED(PLANT_OBJECT_COMPLETE_BLIND))
        return NULL;
    if (object->flags & AREG_OBJECT_HAS_SIZE && object->size_bytes != body->bytes)
        return "another size";
    if (!has_wanted_parts(object, body->table))
        return "other parts";
    if (object->info.label_bytes > 0 && !slice_equal(label, slice_borrow(object->info.label, object->info.label_bytes)))
        return "another label";
    return object->has_metadata && !slice_equal(body->metadata, object->metadata) ? "other metadata" : NULL;
}

enum areg_error upload_take_completed(struct machine *machine)
{
    struct object_call *object = machine->object;
    const struct manifest *manifest = &object->read.manifest;
    const struct slice key = object_key_at(machine, OBJECT_NAME);
    uint8_t label[AREG_LABEL_BYTES_MAX];
    const uint32_t label_bytes = object_open_label(machine, key, manifest->label, label);
    struct slice stored = slice_copy(manifest->body); /* It is decrypted in place. */
    struct slice plain = {0};
    struct object_body body;
    enum areg_error error = stored.owner ? object_open_body(machine, key, stored, &plain, &body) : AREG_ENOMEM;
    const char *difference = error ? NULL : find_difference(machine, &body, slice_borrow(label, label_bytes));
    if (difference)
        error = object_fail(machine, AREG_ENOTFOUND,
                            "the upload was already completed, with %s; the object has %" PRIu64
                            " bytes. To replace it, begin another upload",
                            difference, body.bytes);
    if (!error)
        error = object_take_options(machine, &(struct areg_object_options){.metadata = body.metadata.at,
                                                                           .metadata_bytes = body.metadata.bytes,
                                                                           .label = label,
                                                                           .label_bytes = label_bytes});
    object->info.id = object->id;
    object->info.bytes = manifest->bytes;
    object->info.time_ms = manifest->time_ms;
    slice_unref(&stored);
    slice_unref(&plain);
    return error;
}

/* The upload's keys disappear when it ends, perhaps by an earlier try of this complete. */
static void after_second_look(struct machine *machine, enum areg_error error)
{
    struct object_call *object = machine->object;
    const struct name_item *item = error ? NULL : name_find(&object->read, object->id);
    if (!error && name_is_current(&object->read, object->id))
        error = upload_take_completed(machine);
    else if (!error)
        error = item && item->state == ITEM_OPEN ? object->complete_error : upload_refuse(machine);
    object_end(machine, error);
}

/* ---------------------------------------------------------------- listing the parts */

static void fail_complete(struct machine *machine, enum areg_error error)
{
    machine->object->complete_error = error;
    if (machine->request.kind == AREG_CALL_UPLOAD_COMPLETE && (error == AREG_ENOTFOUND || error == AREG_EINVAL))
        name_read(machine, after_second_look);
    else
        object_end(machine, error);
}

static bool takes_latest(const struct machine *machine, uint32_t number)
{
    const struct choice *choice = machine->object->own;
    for (size_t i = 0; choice && i < choice->count; i++)
        if (choice->parts[i].number == number)
            return choice->parts[i].attempt == 0;
    return choice && choice->count == 0;
}

static void take_records(struct machine *machine)
{
    struct object_call *object = machine->object;
    for (const struct listed_key *head; (head = key_merge_head(machine)); key_merge_pop(machine)) {
        const struct summary summary = summary_decode(head->summary);
        struct object_place place;
        if (!object_key_parse(head->key, &place) || place.part - 1 >= AREG_PARTS_MAX)
            continue;
        if (!summary.is_visible && takes_latest(machine, place.part)) {
            object_end(
                machine,
                object_fail(machine, AREG_ECORRUPT,
                            "a record of part %u is lost; start the hosts that are down, or begin another upload",
                            place.part));
            return;
        }
        if (!summary.is_visible)
            continue;
        if (!array_grow((void **)&object->parts, object->info.part_count, &object->part_room, sizeof *object->parts)) {
            object_end(machine, AREG_ENOMEM);
            return;
        }
        struct areg_part *part = &object->parts[object->info.part_count++];
        *part = (struct areg_part){
            .number = place.part, .attempt = place.attempt, .bytes = summary.bytes, .time_ms = summary.time_ms};
        part->label_bytes = object_open_label(machine, head->key, summary.label, part->label);
        object->info.parts = object->parts;
    }
    if (!key_merge_has_ended(machine)) {
        key_merge_resume(machine);
        return;
    }
    if (object->parts)
        qsort(object->parts, object->info.part_count, sizeof *object->parts, compare_parts);
    const bool completes = machine->request.kind == AREG_CALL_UPLOAD_COMPLETE;
    const enum areg_error error = completes ? prepare(machine) : AREG_OK;
    if (completes && !error)
        name_commit(machine, after_ending);
    else
        fail_complete(machine, error);
}

static void list_parts(struct machine *machine, enum areg_error error)
{
    if (error)
        fail_complete(machine, error);
    else
        key_merge_open(
            machine, &(struct object_listing){.prefix = object_key_at(machine, OBJECT_PARTS), .deliver = take_records});
}

/* ---------------------------------------------------------------- beginning */

static enum areg_error take_choice(struct machine *machine, const struct areg_part *parts, size_t count)
{
    if (count > (parts ? AREG_PARTS_MAX : 0))
        return object_fail(machine, AREG_EINVAL, "an object can have at most 10,000 parts");
    for (size_t i = 1; i < count; i++)
        if (parts[i].number <= parts[i - 1].number)
            return object_fail(machine, AREG_EINVAL, "the numbers of the parts must ascend");
    struct choice *choice = machine->object->own = malloc(sizeof *choice + count * sizeof *parts);
    if (!choice)
        return machine_detail(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
    choice->count = count;
    if (count > 0)
        memcpy(choice->parts, parts, count * sizeof *parts);
    return AREG_OK;
}

enum areg_error upload_init(struct machine *machine, const struct areg_call_request *request)
{
    machine->object->is_in_parts = true;
    if (request->kind == AREG_CALL_UPLOAD_BEGIN)
        return AREG_OK;
    if (!request->upload)
        return object_fail(machine, AREG_EINVAL, "the id of the upload is missing");
    machine->object->id = *request->upload;
    if (request->kind == AREG_CALL_UPLOAD_PART && request->position - 1 >= AREG_PARTS_MAX)
        return object_fail(machine, AREG_EINVAL, "parts have the numbers 1 to 10,000");
    return request->kind == AREG_CALL_UPLOAD_COMPLETE ? take_choice(machine, request->parts, request->part_count)
                                                      : AREG_OK;
}

void upload_begin(struct machine *machine)
{
    if (machine->request.kind == AREG_CALL_UPLOAD_BEGIN)
        name_open(machine, after_open);
    else if (machine->request.kind == AREG_CALL_UPLOAD_ABORT)
        name_abort(machine, after_abort);
    else
        upload_read(machine, list_parts);
}
