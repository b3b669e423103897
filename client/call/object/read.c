/*
 * Reads one state of an object. It fetches the pieces of the wanted range, and reads ahead once the reads form a
 * stream.
 */
#include "client/call/object/object.h"

#include "core/base/minmax.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct piece_get {
    enum { GET_FREE, GET_DUE, GET_RUNNING, GET_ENDED } state;
    uint64_t offset;
    uint32_t bytes;
    size_t part; /* its position in `parts` */
    uint32_t index;
    enum areg_error error;
    char detail[sizeof((struct machine *)NULL)->detail];
    unsigned slice_count;
    struct slice slices[MEMBER_COUNT_MAX]; /* counted */
};

struct reader {
    struct slice plain; /* counted; it holds the body */
    struct object_body body;
    bool is_sealed;
    size_t part_count;
    uint64_t *offsets; /* of the parts */
    bool is_reading;
    uint64_t offset;
    uint64_t wanted_end;
    uint64_t stream_begin; /* since here, no read has jumped */
    uint64_t shown_end;
    unsigned window;
    unsigned running_count;
    struct piece_get gets[OBJECT_WINDOW_MAX];
};

static void advance(struct machine *machine);
static void take_event(struct machine *machine, const struct machine_outcome *outcome);

static void free_get(struct piece_get *get)
{
    while (get->slice_count > 0)
        slice_unref(&get->slices[--get->slice_count]);
    get->state = GET_FREE;
}

static void fini(struct machine *machine)
{
    struct reader *reader = machine->object->own;
    for (unsigned i = 0; i < OBJECT_WINDOW_MAX; i++)
        free_get(&reader->gets[i]);
    slice_unref(&reader->plain);
    free(reader->offsets);
}

/* ---------------------------------------------------------------- pieces */

static struct slice key_of(struct object_call *object, const struct piece_get *get, struct areg_id id)
{
    const struct areg_part *part = &object->parts[get->part];
    return object_key((struct object_place){OBJECT_PIECE, object->name, id, part->number, part->attempt, get->index},
                      &object->key);
}

/* The last part that begins at or before the offset is not empty. */
static void locate(const struct object_call *object, uint64_t offset, struct piece_get *get)
{
    const struct reader *reader = object->own;
    const uint32_t piece_bytes = table_piece_bytes(reader->body.table);
    size_t low = 0;
    for (size_t high = reader->part_count; high - low > 1;) {
        const size_t middle = (low + high) / 2;
        *(reader->offsets[middle] <= offset ? &low : &high) = middle;
    }
    get->part = low;
    get->index = (uint32_t)((offset - reader->offsets[low]) / piece_bytes);
    get->offset = reader->offsets[low] + (uint64_t)get->index * piece_bytes;
    get->bytes = (uint32_t)u64_min(piece_bytes, reader->offsets[low] + object->parts[low].bytes - get->offset);
    get->error = AREG_OK;
    get->state = GET_DUE;
}

static struct piece_get *find(struct reader *reader, uint64_t offset)
{
    for (struct piece_get *get = reader->gets; get < reader->gets + OBJECT_WINDOW_MAX; get++)
        if (get->state != GET_FREE && offset - get->offset < get->bytes)
            return get;
    return NULL;
}

/* Keep or plan the pieces that come next, and drop all others. */
static void plan(struct object_call *object)
{
    struct reader *reader = object->own;
    const bool is_stream = reader->offset - reader->stream_begin > table_piece_bytes(reader->body.table) / 4;
    const uint64_t ahead_end = object->flags & AREG_OBJECT_HAS_SIZE ? object->size_bytes : UINT64_MAX;
    const uint64_t end = u64_min(u64_max(reader->wanted_end, is_stream ? ahead_end : 0), reader->body.bytes);
    const uint64_t near_bytes = (uint64_t)OBJECT_WINDOW_MAX * table_piece_bytes(reader->body.table);
    for (struct piece_get *get = reader->gets; get < reader->gets + OBJECT_WINDOW_MAX; get++)
        if (get->state != GET_RUNNING &&
            (get->offset + get->bytes <= reader->offset || get->offset >= reader->offset + near_bytes ||
             (get->offset > reader->offset && !find(reader, reader->offset))))
            free_get(get);
    uint64_t offset = reader->offset;
    for (unsigned count = 0; count < reader->window && offset < end; count++) {
        struct piece_get *get = find(reader, offset);
        for (unsigned i = 0; !get && i < OBJECT_WINDOW_MAX; i++)
            if (reader->gets[i].state == GET_FREE)
                locate(object, offset, get = &reader->gets[i]);
        if (!get)
            return;
        offset = get->offset + get->bytes;
    }
}

static void note_key(struct machine *machine, const struct slice *stored, unsigned slice_count)
{
    const struct value_cipher *cipher = &machine->options.cipher;
    if (cipher->arg && cipher->has_old_key && cipher->has_old_key(cipher->arg, stored, slice_count))
        machine->object->info.has_old_key = true;
}

/* By its size, a piece shows whether it is encrypted; its data may look like anything. */
static void reveal(struct machine *machine, const struct piece_get *get, struct client_done *done)
{
    const struct reader *reader = machine->object->own;
    const bool is_sealed = done->value_bytes == get->bytes + AREG_ENCRYPTION_BYTES;
    note_key(machine, done->pieces, done->piece_count);
    if ((is_sealed || reader->is_sealed) && machine->options.cipher.arg)
        machine->options.cipher.open(machine->options.cipher.arg, key_of(machine->object, get, reader->body.seal_id),
                                     done);
    if (done->error || done->value_bytes == get->bytes)
        return;
    done->error = is_sealed ? AREG_EACCES : AREG_ECORRUPT;
    snprintf(done->detail, sizeof done->detail, "%s",
             is_sealed ? "a part is encrypted; give this client the writer's file of value keys"
                       : "a piece has a wrong size; write the object again");
}

static void take_get(struct machine *machine, struct piece_get *get, struct client_done *done)
{
    struct reader *reader = machine->object->own;
    reader->running_count--;
    if (!done->error)
        reveal(machine, get, done);
    get->state = GET_ENDED;
    get->error = done->error;
    memcpy(get->detail, done->detail, sizeof get->detail);
    for (unsigned i = 0; !done->error && i < done->piece_count; i++)
        get->slices[get->slice_count++] = slice_ref(done->pieces[i]);
    if (done->error)
        return;
    object_window_note(machine, done, &reader->window);
    machine_restart_timeout(machine);
}

static void after_submit(struct machine *machine)
{
    struct reader *reader = machine->object->own;
    reader->gets[machine->step.slot].state = GET_RUNNING;
    reader->running_count++;
    advance(machine);
}

static bool submit_due(struct machine *machine)
{
    struct object_call *object = machine->object;
    const struct reader *reader = object->own;
    const struct piece_get *first = NULL;
    for (const struct piece_get *get = reader->gets; get < reader->gets + OBJECT_WINDOW_MAX; get++)
        if (get->state == GET_DUE && (!first || get->offset < first->offset))
            first = get;
    if (!first)
        return false;
    const struct client_op op = {.kind = CLIENT_GET,
                                 .key = key_of(object, first, object->id),
                                 .offload_bytes = first->bytes,
                                 .access.expected_bytes = first->bytes};
    object_submit(machine, op, take_event);
    machine->step.slot = (unsigned)(first - reader->gets);
    machine->submitted = after_submit;
    return true;
}

/* ---------------------------------------------------------------- showing */

static void show(struct machine *machine, struct slice data)
{
    struct reader *reader = machine->object->own;
    reader->is_reading = false;
    reader->shown_end = reader->offset + data.bytes;
    machine->result.data = data.bytes > 0 ? (const void *)data.at : "";
    machine->result.data_bytes = data.bytes;
    object_pause(machine, take_event);
}

static void show_error(struct machine *machine, enum areg_error error)
{
    machine->result.error = error;
    show(machine, (struct slice){0});
}

static void show_piece(struct machine *machine, const struct piece_get *get)
{
    const struct slice *slice = get->slices;
    uint64_t skipped_bytes = ((struct reader *)machine->object->own)->offset - get->offset;
    for (; skipped_bytes >= slice->bytes; slice++)
        skipped_bytes -= slice->bytes;
    show(machine, slice_borrow(slice->at + skipped_bytes, slice->bytes - skipped_bytes));
}

static void after_missing(struct machine *machine, enum areg_error error)
{
    const struct object_call *object = machine->object;
    if (!error && name_is_current(&object->read, object->id))
        error = object_fail(machine, AREG_ECORRUPT, "the piece at byte %" PRIu64 " is missing; write the object again",
                            ((struct reader *)object->own)->offset);
    else if (!error)
        error = object_fail(machine, AREG_ESTALE, "the object was replaced or deleted; open it again");
    show_error(machine, error);
}

static void await(struct machine *machine)
{
    machine_sleep(machine, UINT64_MAX, take_event);
    machine->step.kind = MACHINE_AWAIT;
}

static void release(struct machine *machine)
{
    struct reader *reader = machine->object->own;
    if (reader->running_count > 0) {
        await(machine);
        return;
    }
    for (unsigned i = 0; i < OBJECT_WINDOW_MAX; i++)
        free_get(&reader->gets[i]);
    show(machine, (struct slice){0});
}

static void advance(struct machine *machine)
{
    struct reader *reader = machine->object->own;
    const struct slice data = reader->body.data;
    if (machine->is_canceled && reader->running_count > 0) {
        await(machine);
    } else if (machine->is_canceled) {
        machine->result.data_bytes = 0;
        machine_end(machine, AREG_ECANCELED, "");
    } else if (machine->object->is_released) {
        release(machine);
    } else if (!reader->is_reading || reader->offset >= reader->body.bytes) {
        show(machine, (struct slice){0});
    } else if (data.bytes > 0) {
        show(machine, slice_borrow(data.at + reader->offset, data.bytes - reader->offset));
    } else {
        plan(machine->object);
        struct piece_get *get = find(reader, reader->offset);
        /* The get may have timed out while the application was away. */
        if (get && get->state == GET_ENDED && get->error == AREG_EUNAVAIL &&
            machine->time.now_ns < machine->deadline_ns)
            get->state = GET_DUE;
        const bool has_ended = get && get->state == GET_ENDED;
        if (!(has_ended && get->error) && submit_due(machine))
            return;
        if (!has_ended || (get->error == AREG_ENOTFOUND && reader->running_count > 0)) {
            await(machine);
        } else if (!get->error) {
            show_piece(machine, get);
        } else {
            free_get(get);
            machine_detail(machine, get->error, get->detail[0] ? get->detail : error_sentence(get->error));
            if (get->error == AREG_ENOTFOUND)
                name_read(machine, after_missing);
            else
                show_error(machine, get->error);
        }
    }
}

static void take_event(struct machine *machine, const struct machine_outcome *outcome)
{
    struct reader *reader = machine->object->own;
    const bool is_paused = machine->step.kind == MACHINE_PAUSE;
    if (outcome->done) {
        take_get(machine, &reader->gets[outcome->slot], outcome->done);
    } else if (!outcome->error) {
        machine->result.error = AREG_OK;
        machine_restart_timeout(machine);
    } else if (!machine->is_canceled) { /* The get was not submitted. */
        struct piece_get *get = &reader->gets[outcome->slot];
        get->state = GET_ENDED;
        get->error = object_error(machine, outcome);
        memcpy(get->detail, machine->detail, sizeof get->detail);
        machine->deadline_ns = u64_min(machine->deadline_ns, machine->time.now_ns);
    }
    if (!outcome->done || !is_paused)
        advance(machine);
}

enum areg_error machine_read(struct machine *machine, uint64_t offset, uint64_t wanted_bytes)
{
    if (machine->step.kind != MACHINE_PAUSE || machine->request.kind != AREG_CALL_OBJECT_READ)
        return machine_detail(machine, AREG_EINVAL, "this is no object that is open for reading");
    struct reader *reader = machine->object->own;
    if (offset < reader->offset || offset > u64_min(reader->wanted_end, reader->shown_end))
        reader->stream_begin = offset;
    machine->object->is_released = false;
    reader->is_reading = true;
    reader->offset = offset;
    reader->wanted_end = offset + u64_min(u64_max(wanted_bytes, 1), UINT64_MAX - offset);
    return AREG_OK;
}

/* ---------------------------------------------------------------- opening */

static enum areg_error take_table(struct object_call *object)
{
    struct reader *reader = object->own;
    reader->part_count = table_row_count(reader->body.table);
    object->parts = calloc(reader->part_count + 1, sizeof *object->parts);
    reader->offsets = calloc(reader->part_count + 1, sizeof *reader->offsets);
    if (!object->parts || !reader->offsets)
        return AREG_ENOMEM;
    for (size_t i = 0; i < reader->part_count; i++) {
        object->parts[i] = table_row(reader->body.table, i);
        reader->offsets[i + 1] = reader->offsets[i] + object->parts[i].bytes;
    }
    object->info.parts = object->parts;
    object->info.part_count = object->parts[0].number > 0 ? reader->part_count : 0;
    return AREG_OK;
}

static enum areg_error take_manifest(struct machine *machine)
{
    struct object_call *object = machine->object;
    struct reader *reader = object->own;
    const struct manifest *manifest = &object->read.manifest;
    if (!object->read.has_manifest)
        return object_fail(machine, AREG_ENOTFOUND, "there is no such object");
    if (object->has_base && !object_is_base(object, &object->read))
        return object_fail(machine, AREG_ESTALE, "the object was replaced");
    const struct slice key = object_key_at(machine, OBJECT_NAME);
    const struct slice stored = {manifest->body.at, manifest->body.bytes, object->value.owner};
    const enum areg_error error = object_open_body(machine, key, stored, &reader->plain, &reader->body);
    if (error)
        return error;
    note_key(machine, &stored, 1);
    reader->is_sealed = reader->plain.bytes != stored.bytes;
    object->id = object->info.id = manifest->id;
    object->info.bytes = reader->body.bytes;
    object->info.time_ms = manifest->time_ms;
    object->info.metadata = reader->body.metadata.at;
    object->info.metadata_bytes = reader->body.metadata.bytes;
    object->info.label_bytes = object_open_label(machine, key, manifest->label, object->info.label);
    return take_table(object);
}

static void after_name(struct machine *machine, enum areg_error error)
{
    error = error ? error : take_manifest(machine);
    if (error)
        object_end(machine, error);
    else
        advance(machine);
}

static void check_reader(const struct machine *machine)
{
    const struct reader *reader = machine->object->own;
    unsigned running_count = 0;
    for (unsigned i = 0; i < OBJECT_WINDOW_MAX; i++) {
        running_count += reader->gets[i].state == GET_RUNNING;
        CHECK(reader->gets[i].state != GET_RUNNING || runner_is_running(&machine->runner, i));
    }
    CHECK(running_count == reader->running_count);
}

void object_read_begin(struct machine *machine)
{
    struct reader *reader = object_own(machine, sizeof *reader, fini);
    if (!reader)
        return;
    machine->object->check_own = check_reader;
    reader->window = (unsigned)u64_min(OBJECT_WINDOW_FIRST, machine->object->window_max);
    name_read(machine, after_name);
}
