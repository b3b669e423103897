/*
 * Writes an object or a part: the application fills one piece while the earlier ones are under way.
 */
#include "client/call/object/object.h"

#include "core/base/minmax.h"
#include "core/plant.h"

#include <inttypes.h>

enum { ABORT_MS = 2000, RENEWAL_COUNT = 24 };

struct piece_put {
    enum { PUT_FREE, PUT_DUE, PUT_RUNNING } state;
    struct object_place place;
    struct slice stored; /* counted */
};

struct writer {
    struct areg_part part; /* number 0: a whole object */
    struct buffer *buffer;
    size_t filled_bytes;
    uint64_t written_bytes;
    uint32_t next_index;
    bool is_open;
    bool commits;
    bool has_tried_commit;
    uint64_t renewal_ns;
    enum areg_error error;
    char detail[sizeof((struct machine *)NULL)->detail]; /* of that, or of the last failed put */
    unsigned window;
    unsigned used_count;
    unsigned running_count;
    struct piece_put puts[OBJECT_WINDOW_MAX];
    /* machine_copy() */
    bool is_copy;
    struct piece_walk next;
    struct slice given; /* counted: that piece */
};

/* NOLINTBEGIN(misc-no-recursion): advance() runs once more after an error, and then only gives up */
static void advance(struct machine *machine);

static void fini(struct machine *machine)
{
    struct writer *writer = machine->object->own;
    buffer_unref(writer->buffer);
    slice_unref(&writer->given);
    for (unsigned i = 0; i < OBJECT_WINDOW_MAX; i++)
        slice_unref(&writer->puts[i].stored);
}

/* Keep the first error, with the machine's detail. */
static void note_error(struct machine *machine, enum areg_error error)
{
    struct writer *writer = machine->object->own;
    if (!error || writer->error)
        return;
    writer->error = error;
    memcpy(writer->detail, machine->detail, sizeof writer->detail);
}

static void go_on(struct machine *machine, enum areg_error error)
{
    note_error(machine, error);
    advance(machine);
}

static struct object_place place_of(const struct object_call *object, enum object_level level, struct areg_part part,
                                    uint32_t index)
{
    return (struct object_place){level, object->name, object->id, part.number, part.attempt, index};
}

/* ---------------------------------------------------------------- giving up */

/* The abort also settles a commit of unknown outcome. */
static void after_abort(struct machine *machine, enum areg_error error)
{
    const struct writer *writer = machine->object->own;
    enum areg_error outcome = writer->error;
    if (outcome == AREG_EMAYBE && (!error || error == AREG_ESTALE))
        outcome = error ? AREG_OK : object_error_without_effect(machine);
    machine_detail(machine, outcome, writer->detail);
    object_end(machine, outcome);
}

static void give_up(struct machine *machine)
{
    struct object_call *object = machine->object;
    const struct writer *writer = object->own;
    /* The other parts of an upload go on. */
    if (object->is_in_parts ? writer->error != AREG_ENOTFOUND : !writer->is_open) {
        machine_detail(machine, writer->error, writer->detail);
        object_end(machine, writer->error);
        return;
    }
    object->is_in_doubt = writer->error == AREG_EMAYBE;
    object->info.bytes = writer->written_bytes;
    machine->cleans_up = true;
    machine->request.timeout_ms = (uint32_t)u64_min(machine->request.timeout_ms, ABORT_MS);
    name_abort(machine, after_abort);
}

/* ---------------------------------------------------------------- pieces */

static void after_open(struct machine *machine, enum areg_error error)
{
    struct writer *writer = machine->object->own;
    const bool is_first = !error && !writer->is_open && !writer->commits;
    writer->is_open |= !error || error == AREG_EMAYBE;
    if (is_first) /* Do not upload for a commit that would fail. */
        error = object_check_condition(machine, &machine->object->read);
    writer->renewal_ns = ns_after(machine->time.now_ns, machine->object->settings.open_ms / RENEWAL_COUNT);
    go_on(machine, error == AREG_EMAYBE ? object_error_without_effect(machine) : error);
}

static enum areg_error cut_piece(struct machine *machine)
{
    struct object_call *object = machine->object;
    struct writer *writer = object->own;
    struct piece_put *put = writer->puts;
    while (put->state != PUT_FREE)
        put++;
    if (writer->is_copy) {
        put->place = place_of(object, OBJECT_PIECE, writer->next.part, writer->next.index);
        put->stored = writer->given;
        writer->given = (struct slice){0};
        writer->commits = !table_walk(object->manifest.table, &writer->next);
    } else {
        put->place = place_of(object, OBJECT_PIECE, writer->part, writer->next_index++);
        const enum areg_error error = object_seal(machine, object_key(put->place, &object->key),
                                                  slice_of(writer->buffer, 0, writer->filled_bytes), &put->stored);
        if (error)
            return error;
    }
    put->state = PUT_DUE;
    writer->used_count++;
    buffer_unref(writer->buffer);
    writer->buffer = NULL;
    writer->filled_bytes = 0;
    return AREG_OK;
}

/* A piece has only one content, so its put may be repeated. It may have timed out while the application was away. */
static void take_put(struct machine *machine, const struct machine_outcome *outcome)
{
    struct writer *writer = machine->object->own;
    struct piece_put *put = &writer->puts[outcome->slot];
    const enum areg_error error = object_error(machine, outcome);
    writer->running_count--;
    put->state = error ? PUT_DUE : PUT_FREE;
    if (error == AREG_EUNAVAIL || error == AREG_EMAYBE) {
        if (!writer->error)
            memcpy(writer->detail, machine->detail, sizeof writer->detail);
        return;
    }
    note_error(machine, error);
    if (error)
        return;
    slice_unref(&put->stored);
    writer->used_count--;
    if (!writer->error)
        writer->detail[0] = 0;
    object_window_note(machine, outcome->done, &writer->window);
    machine_restart_timeout(machine);
}

static void take_event(struct machine *machine, const struct machine_outcome *outcome)
{
    const struct writer *writer = machine->object->own;
    const bool stays_paused = outcome->done && machine->step.kind == MACHINE_PAUSE;
    if (outcome->done) {
        take_put(machine, outcome);
    } else if (object_error(machine, outcome)) {
        note_error(machine,
                   machine_detail(machine, outcome->error,
                                  outcome->error == AREG_EUNAVAIL && writer->detail[0] ? writer->detail : NULL));
    } else {
        machine->result.error = AREG_OK;
        machine_restart_timeout(machine);
    }
    if (!stays_paused)
        advance(machine);
}

static void after_submit(struct machine *machine)
{
    struct writer *writer = machine->object->own;
    writer->puts[machine->step.slot].state = PUT_RUNNING;
    writer->running_count++;
    advance(machine);
}

static bool submit_due(struct machine *machine)
{
    const struct writer *writer = machine->object->own;
    for (unsigned i = 0; i < OBJECT_WINDOW_MAX; i++) {
        const struct piece_put *put = &writer->puts[i];
        if (put->state != PUT_DUE)
            continue;
        const struct client_op op = {.kind = CLIENT_PUT,
                                     .key = object_key(put->place, &machine->object->key),
                                     .offload_bytes = (uint32_t)put->stored.bytes,
                                     .access.value = put->stored};
        object_submit(machine, op, take_event);
        machine->step.slot = i;
        machine->submitted = after_submit;
        return true;
    }
    return false;
}

/* ---------------------------------------------------------------- the commit */

static void after_commit(struct machine *machine, enum areg_error error)
{
    struct writer *writer = machine->object->own;
    if (error == AREG_ESTALE && !writer->is_copy) {
        writer->commits = false;
        machine->result.error = error;
        machine->result.room = NULL;
        machine->result.room_bytes = 0;
        object_pause(machine, take_event);
    } else if (error) {
        go_on(machine, error);
    } else {
        object_end(machine, AREG_OK);
    }
}

static void commit_object(struct machine *machine)
{
    struct object_call *object = machine->object;
    struct writer *writer = object->own;
    struct slice table = {0};
    struct slice data = {0};
    if (!writer->is_open)
        object->id = object_new_id(machine);
    if (writer->is_copy) {
        object->manifest.id = object->id;
        name_commit(machine, after_commit);
        return;
    }
    if (writer->is_open)
        table = table_encode(object->settings.piece_bytes, &writer->part, 1);
    if (writer->buffer)
        data = slice_borrow(buffer_at(writer->buffer), writer->filled_bytes);
    const enum areg_error error =
        writer->is_open && !table.owner ? AREG_ENOMEM : name_prepare(machine, writer->written_bytes, table, data);
    slice_unref(&table);
    if (error)
        go_on(machine, error);
    else
        name_commit(machine, after_commit);
}

static void after_check(struct machine *machine, const struct machine_outcome *outcome)
{
    struct object_call *object = machine->object;
    if (outcome->error == AREG_ENOTFOUND) {
        go_on(machine, upload_refuse(machine));
        return;
    }
    /* The record is stored, so no other error matters. */
    object->info.parts = &((struct writer *)object->own)->part;
    object->info.part_count = 1;
    object_end(machine, AREG_OK);
}

static void after_record(struct machine *machine, const struct machine_outcome *outcome)
{
    if (object_error(machine, outcome))
        go_on(machine, outcome->error);
    else
        object_submit(machine, (struct client_op){.kind = CLIENT_STAT, .key = object_key_at(machine, OBJECT_UPLOAD)},
                      after_check);
}

static void write_record(struct machine *machine)
{
    struct object_call *object = machine->object;
    struct writer *writer = object->own;
    struct client_op op = {.kind = CLIENT_PUT,
                           .key = object_key(place_of(object, OBJECT_PART, writer->part, 0), &object->key),
                           .access.is_unlocking = true};
    const enum areg_error error = object_summarize(machine, op.key, writer->part, &op.access.summary);
    if (error)
        go_on(machine, error);
    else
        object_submit(machine, op, after_record);
}

/* An attempt gets a later time than those that have finished, whatever the clocks of their writers show. */
static void take_attempts(struct machine *machine)
{
    struct areg_part *part = &((struct writer *)machine->object->own)->part;
    for (const struct listed_key *head; (head = key_merge_head(machine)); key_merge_pop(machine))
        part->time_ms = u64_max(part->time_ms, summary_decode(head->summary).time_ms + 1);
    if (key_merge_has_ended(machine))
        write_record(machine);
    else
        key_merge_resume(machine);
}

static void commit_part(struct machine *machine)
{
    struct object_call *object = machine->object;
    struct writer *writer = object->own;
    struct slice prefix = object_key(place_of(object, OBJECT_PART, writer->part, 0), &object->key);
    prefix.bytes -= sizeof writer->part.attempt;
    writer->part.time_ms = machine->time.wall_ms;
    key_merge_open(machine, &(struct object_listing){.prefix = prefix, .deliver = take_attempts});
}

/* ---------------------------------------------------------------- choosing the next step */

static uint64_t size_limit(const struct object_call *object)
{
    return object->flags & AREG_OBJECT_HAS_SIZE ? object->size_bytes : AREG_OBJECT_BYTES_MAX;
}

static bool has_piece(const struct object_call *object, const struct writer *writer)
{
    if (writer->filled_bytes == object->settings.piece_bytes || writer->given.owner)
        return true;
    const bool is_small = writer->next_index == 0 && writer->filled_bytes <= object->settings.inline_bytes_max;
    return writer->commits && writer->filled_bytes > 0 && (object->is_in_parts || !is_small);
}

static void offer_room(struct machine *machine)
{
    struct object_call *object = machine->object;
    struct writer *writer = object->own;
    if (writer->is_copy || (object->is_released && writer->filled_bytes == 0)) {
        buffer_unref(writer->buffer);
        writer->buffer = NULL;
        machine->result.room = NULL;
        machine->result.room_bytes = 0;
        object_pause(machine, take_event);
        return;
    }
    /* One more byte shows a stream that is too long. */
    const size_t bytes = u64_min(object->settings.piece_bytes, size_limit(object) - writer->written_bytes + 1);
    writer->buffer = writer->buffer ? writer->buffer : buffer_create(bytes);
    if (!writer->buffer) {
        go_on(machine, AREG_ENOMEM);
        return;
    }
    machine->result.room = buffer_at(writer->buffer) + writer->filled_bytes;
    machine->result.room_bytes = buffer_bytes(writer->buffer) - writer->filled_bytes;
    object_pause(machine, take_event);
}

/* Whether the name must be written before any more pieces. */
static bool needs_name(const struct machine *machine, const struct writer *writer)
{
    const struct object_call *object = machine->object;
    if (object->is_in_parts)
        return false;
    if (writer->is_open)
        return machine->time.now_ns >= writer->renewal_ns && (!writer->commits || has_piece(object, writer));
    if (writer->is_copy)
        return object->manifest.table.bytes > 0;
    return PLANTED(PLANT_OBJECT_PIECE_FIRST) ? writer->next_index > 0 : has_piece(object, writer);
}

static void advance(struct machine *machine)
{
    struct object_call *object = machine->object;
    struct writer *writer = object->own;
    if (machine->is_canceled && !writer->error)
        note_error(machine, machine_detail(machine, AREG_ECANCELED, ""));
    const bool must_edit = needs_name(machine, writer);
    if (!writer->error && !must_edit && has_piece(object, writer) && writer->used_count < writer->window)
        note_error(machine, cut_piece(machine));
    if (!writer->error && submit_due(machine))
        return;
    const bool must_wait = writer->error || must_edit || writer->commits || has_piece(object, writer) ||
                           (object->is_released && writer->running_count > 0);
    if (!must_wait) {
        offer_room(machine);
    } else if (writer->running_count > 0) {
        machine_sleep(machine, UINT64_MAX, take_event);
        machine->step.kind = MACHINE_AWAIT;
    } else if (writer->error) {
        give_up(machine);
    } else if (must_edit) {
        (writer->is_open ? name_renew : name_open)(machine, after_open);
    } else {
        writer->part.bytes = writer->written_bytes;
        (object->is_in_parts ? commit_part : commit_object)(machine);
    }
}

/* NOLINTEND(misc-no-recursion) */

/* ---------------------------------------------------------------- the application's side */

static struct writer *paused_writer(struct machine *machine)
{
    const enum areg_call_kind kind = machine->request.kind;
    if (machine->step.kind == MACHINE_PAUSE && (kind == AREG_CALL_OBJECT_WRITE || kind == AREG_CALL_UPLOAD_PART))
        return machine->object->own;
    machine_detail(machine, AREG_EINVAL, "this is no object that is open for writing");
    return NULL;
}

enum areg_error machine_write(struct machine *machine, struct slice data)
{
    struct writer *writer = paused_writer(machine);
    if (!writer)
        return AREG_EINVAL;
    struct object_call *object = machine->object;
    if (writer->has_tried_commit)
        return object_fail(machine, AREG_EINVAL, "after a commit, an object takes no more data");
    if (data.bytes > machine->result.room_bytes || (!data.at && data.bytes > 0))
        return object_fail(machine, AREG_EINVAL, "the data is missing, or larger than the call's room");
    if (writer->written_bytes + data.bytes > size_limit(object)) {
        note_error(machine,
                   object->flags & AREG_OBJECT_HAS_SIZE
                       ? object_fail(machine, AREG_EINVAL,
                                     "the data is longer than its size of %" PRIu64 " bytes; nothing was changed",
                                     object->size_bytes)
                       : object_fail(machine, AREG_ETOOBIG, "an object can have at most 5 TiB"));
        return AREG_OK;
    }
    object->is_released = false;
    if (data.bytes > 0 && data.at != machine->result.room)
        memmove(machine->result.room, data.at, data.bytes);
    writer->filled_bytes += data.bytes;
    writer->written_bytes += data.bytes;
    return AREG_OK;
}

static struct slice held_by(struct slice whole, struct slice part)
{
    return part.bytes > 0 ? slice_ref((struct slice){part.at, part.bytes, whole.owner}) : (struct slice){0};
}

static enum areg_error copy_manifest(struct object_call *object, struct slice stored)
{
    struct writer *writer = object->own;
    struct object_name name;
    const enum areg_error error = name_decode(stored, &name);
    const struct manifest found = name.manifest;
    writer->is_copy = !error && name.has_manifest;
    name_fini(&name);
    if (!writer->is_copy)
        return error ? error : AREG_ECORRUPT;
    object->manifest = (struct manifest){.bytes = found.bytes,
                                         .time_ms = found.time_ms,
                                         .label = held_by(stored, found.label),
                                         .table = held_by(stored, found.table),
                                         .body = held_by(stored, found.body)};
    writer->commits = !table_walk(found.table, &writer->next);
    return AREG_OK;
}

enum areg_error machine_copy(struct machine *machine, struct slice stored)
{
    struct writer *writer = machine->object->own;
    if (!writer->is_copy)
        return copy_manifest(machine->object, stored);
    if (stored.bytes != writer->next.bytes && stored.bytes != writer->next.bytes + AREG_ENCRYPTION_BYTES)
        return AREG_ECORRUPT;
    writer->given = slice_ref(stored);
    writer->written_bytes += writer->next.bytes;
    return AREG_OK;
}

/* The info of a part shows its upload, so the part keeps its own label. */
static enum areg_error take_part_options(struct machine *machine, const struct areg_object_options *options)
{
    struct areg_part *part = &((struct writer *)machine->object->own)->part;
    if (options->label_bytes > (options->label ? AREG_LABEL_BYTES_MAX : 0))
        return object_fail(machine, AREG_ETOOBIG, "a label can have at most 48 bytes");
    if (options->label) {
        memcpy(part->label, options->label, options->label_bytes);
        part->label_bytes = (uint32_t)options->label_bytes;
    }
    return AREG_OK;
}

enum areg_error machine_commit(struct machine *machine, const struct areg_object_options *options)
{
    struct writer *writer = paused_writer(machine);
    if (!writer)
        return AREG_EINVAL;
    struct object_call *object = machine->object;
    if (writer->has_tried_commit) { /* Each further commit has its own condition. */
        object->flags &= ~AREG_OBJECT_IF_ABSENT;
        object->has_base = false;
    }
    const enum areg_error error = (object->is_in_parts ? take_part_options : object_take_options)(machine, options);
    if (error)
        return error;
    note_error(machine, object_check_size(machine, writer->written_bytes));
    object->flags |= options->flags & AREG_OBJECT_HAS_SIZE;
    object->size_bytes = options->flags & AREG_OBJECT_HAS_SIZE ? options->size_bytes : object->size_bytes;
    note_error(machine, object_check_size(machine, writer->written_bytes));
    writer->commits = writer->has_tried_commit = true;
    return AREG_OK;
}

static void after_upload(struct machine *machine, enum areg_error error)
{
    if (error)
        object_end(machine, error);
    else
        advance(machine);
}

static void check_writer(const struct machine *machine)
{
    const struct writer *writer = machine->object->own;
    unsigned running_count = 0;
    for (unsigned i = 0; i < OBJECT_WINDOW_MAX; i++) {
        running_count += writer->puts[i].state == PUT_RUNNING;
        CHECK(writer->puts[i].state != PUT_RUNNING || runner_is_running(&machine->runner, i));
    }
    CHECK(running_count == writer->running_count);
    /* A commit or an abort waits for all pieces. */
    CHECK(machine->step.kind != MACHINE_SUBMIT || machine->submitted == after_submit || running_count == 0);
}

void object_write_begin(struct machine *machine)
{
    struct object_call *object = machine->object;
    struct writer *writer = object_own(machine, sizeof *writer, fini);
    if (!writer)
        return;
    machine->object->check_own = check_writer;
    writer->window = (unsigned)u64_min(OBJECT_WINDOW_FIRST, object->window_max);
    if (PLANTED(PLANT_OBJECT_PIECE_FIRST) && !object->is_in_parts)
        object->id = object_new_id(machine);
    if (!object->is_in_parts) {
        advance(machine);
        return;
    }
    writer->part = (struct areg_part){.number = (uint32_t)machine->request.position,
                                      .label_bytes = object->info.label_bytes,
                                      .attempt = random_next(&machine->random) | 1};
    memcpy(writer->part.label, object->info.label, sizeof writer->part.label);
    upload_read(machine, after_upload);
}
