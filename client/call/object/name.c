/*
 * Every change of a name is a read and a compare-and-set, repeated after a conflict.
 */
#include "client/call/object/object.h"

#include "core/base/minmax.h"
#include "core/plant.h"

enum { UPLOAD_DAYS = 7, EMPTY_BODY_BYTES_MAX = 256, SKEW_MS_MAX = 15 * 60 * 1000 };

static void read_name(struct machine *machine, enum client_op_kind kind);

/* ---------------------------------------------------------------- reading and writing */

/* Only a change of the name needs its turn. */
static struct hold_use holds_of(struct machine *machine)
{
    return machine->object->edit && machine->starving.hold.id ? starving_use_holds(machine) : (struct hold_use){0};
}

static void fail(struct machine *machine, enum areg_error error)
{
    machine->object->has_met_full = error == AREG_EFULL;
    machine->object->then(machine, machine->object->is_in_doubt ? AREG_EMAYBE : error);
}

static void read_again(struct machine *machine, const struct machine_outcome *outcome)
{
    if (object_error(machine, outcome))
        fail(machine, outcome->error);
    else
        read_name(machine, machine->object->replaces_manifest ? CLIENT_STAT : CLIENT_GET);
}

static enum areg_error edit_open(struct machine *machine, struct object_name *name, enum name_change *change);
static enum areg_error edit_commit(struct machine *machine, struct object_name *name, enum name_change *change);

/* The same call will commit, most likely on this version. */
static bool begins_stream(const struct object_call *object)
{
    return object->edit == edit_open && !object->is_in_parts;
}

static void after_write(struct machine *machine, const struct machine_outcome *outcome)
{
    struct object_call *object = machine->object;
    const enum areg_error error = object_error(machine, outcome);
    slice_unref(&machine->sent);
    object->is_in_doubt = error && (object->is_in_doubt || error == AREG_EMAYBE);
    if (!error && begins_stream(object)) {
        object->read_tag = outcome->done->tag;
        object->written_ns = machine->time.now_ns;
    }
    if (!error) {
        starving_reset(machine);
        object->then(machine, AREG_OK);
    } else if (error != AREG_ESTALE && error != AREG_EMAYBE) {
        fail(machine, error);
    } else if (error == AREG_EMAYBE && machine->time.now_ns >= machine->deadline_ns) {
        object->then(machine, error);
    } else if (!machine_back_off(machine, read_again)) {
        fail(machine, AREG_EUNAVAIL);
    }
}

static void write_name(struct machine *machine, enum name_change change)
{
    struct object_call *object = machine->object;
    struct object_name *name = &object->read;
    struct client_op op = {
        .kind = CLIENT_DEL,
        .key = object_key_at(machine, OBJECT_NAME),
        .access = {.is_conditional = !(PLANTED(PLANT_OBJECT_COMMIT_PLAIN) && object->edit == edit_commit),
                   .is_zero_exact = true,
                   .expected_tag = object->read_tag,
                   .hold = holds_of(machine)}};
    if (name->has_manifest || name->item_count > 0) {
        const struct summary summary = name_summary(name);
        op.kind = CLIENT_PUT;
        op.access.value = machine->sent = name_encode(name);
        op.access.summary = slice_borrow(object->summary, summary_encode(&summary, object->summary));
        op.access.ttl_ms = name->timer_ms;
        op.access.is_unlocking = change != NAME_GROWS;
        op.access.has_follow_up = begins_stream(object);
    }
    if (op.kind == CLIENT_PUT && !op.access.value.owner)
        fail(machine, AREG_ENOMEM);
    else
        object_submit(machine, op, after_write);
}

static enum areg_error take_name(struct machine *machine, const struct client_done *done)
{
    struct object_call *object = machine->object;
    struct object_name *name = &object->read;
    name_fini(name);
    slice_unref(&object->value);
    object->read_tag = done->tag;
    enum areg_error error = AREG_OK;
    if (done->kind == CLIENT_GET && !done->error)
        error = client_join(done->pieces, done->piece_count, done->value_bytes, &object->value);
    error = error ? error : name_decode(object->value, name);
    if (error)
        return machine_detail(machine, error, error_sentence(error));
    if (done->kind == CLIENT_STAT && !done->error) {
        const struct summary summary = summary_decode(slice_borrow(done->summary, done->summary_bytes));
        name->has_manifest = summary.is_visible;
        name->has_pieces = summary.has_pieces;
        name->manifest = (struct manifest){.id = summary.id, .bytes = summary.bytes, .time_ms = summary.time_ms};
    }
    /* Hosts show at least 1 ms, and each has its own timer. */
    const bool is_due = done->ttl_left_ms <= 1 || tag_equal(done->version, object->settings.due_version);
    name_age(name, name->timer_ms - (is_due ? 0 : (uint32_t)u64_min(done->ttl_left_ms, name->timer_ms)));
    return AREG_OK;
}

static bool needs_value(const struct client_done *done)
{
    const struct summary summary = summary_decode(slice_borrow(done->summary, done->summary_bytes));
    return done->kind == CLIENT_STAT && !done->error && (summary.has_items || !summary.is_visible);
}

static void after_read(struct machine *machine, const struct machine_outcome *outcome)
{
    struct object_call *object = machine->object;
    enum name_change change = NAME_STAYS;
    enum areg_error error = outcome->error == AREG_ENOTFOUND ? AREG_OK : object_error(machine, outcome);
    if (!error && needs_value(outcome->done)) {
        read_name(machine, CLIENT_GET);
        return;
    }
    error = error ? error : take_name(machine, outcome->done);
    if (error == AREG_ECORRUPT)
        object_fail(machine, error, "the object's name is lost; start the hosts that are down, or delete the object");
    if (error) {
        fail(machine, error);
        return;
    }
    error = object->edit ? object->edit(machine, &object->read, &change) : AREG_OK;
    if (!error && change != NAME_STAYS) {
        write_name(machine, change);
        return;
    }
    object->is_in_doubt = error == AREG_EMAYBE;
    object->then(machine, error);
}

static void read_name(struct machine *machine, enum client_op_kind kind)
{
    const struct tag due_tag = machine->object->settings.due_tag;
    machine->object->settings.due_tag = TAG_ZERO;
    object_submit(
        machine,
        (struct client_op){
            .kind = kind,
            .key = object_key_at(machine, OBJECT_NAME),
            .access = {.sees_intents = !tag_is_zero(due_tag), .tag_floor = due_tag, .hold = holds_of(machine)}},
        after_read);
}

/* If the name has changed since, the write's condition fails. But only a read may make the commit fail. */
static bool write_unread(struct machine *machine)
{
    struct object_call *object = machine->object;
    const uint64_t written_ns = object->written_ns;
    enum name_change change = NAME_STAYS;
    object->written_ns = 0;
    if (written_ns == 0 || object->edit != edit_commit)
        return false;
    name_age(&object->read, (uint32_t)u64_min((machine->time.now_ns - written_ns) / 1000000, object->read.timer_ms));
    if (edit_commit(machine, &object->read, &change) != AREG_OK || change == NAME_STAYS)
        return false;
    write_name(machine, change);
    return true;
}

static void begin_edit(struct machine *machine, name_edit_fn *edit, object_then_fn *then, bool replaces_manifest)
{
    struct object_call *object = machine->object;
    object->edit = edit;
    object->then = then;
    object->replaces_manifest = replaces_manifest && object->expected.depth != COMPARES_ALL;
    machine->conflict_count = 0;
    machine_restart_timeout(machine);
    if (!write_unread(machine))
        read_name(machine, object->replaces_manifest ? CLIENT_STAT : CLIENT_GET);
}

void name_edit(struct machine *machine, name_edit_fn *edit, object_then_fn *then)
{
    begin_edit(machine, edit, then, false);
}

void name_read(struct machine *machine, object_then_fn *then)
{
    begin_edit(machine, NULL, then, false);
}

/* ---------------------------------------------------------------- open uploads */

static struct name_item open_item(const struct object_call *object)
{
    return (struct name_item){.id = object->id,
                              .state = ITEM_OPEN,
                              .is_in_parts = object->is_in_parts,
                              .left_ms = object->settings.open_ms * (object->is_in_parts ? UPLOAD_DAYS : 1)};
}

static bool is_open(const struct object_name *name, struct areg_id id)
{
    const struct name_item *item = name_find(name, id);
    return item && item->state == ITEM_OPEN;
}

static enum areg_error edit_open(struct machine *machine, struct object_name *name, enum name_change *change)
{
    struct object_call *object = machine->object;
    if (is_open(name, object->id))
        return AREG_OK;
    if (name_summary(name).open_count >= NAME_OPEN_COUNT_MAX)
        return object_fail(machine, AREG_EBUSY,
                           "the name has 1,000 open uploads; to abort them, run: areg collect NAME --abort-uploads");
    if (object->is_in_doubt) /* The id may have been open and aborted meanwhile. */
        object->id = object_new_id(machine);
    name_put(name, open_item(object));
    *change = NAME_GROWS;
    return AREG_OK;
}

void name_open(struct machine *machine, object_then_fn *then)
{
    if (!PLANTED(PLANT_OBJECT_PIECE_FIRST) || machine->object->is_in_parts)
        machine->object->id = object_new_id(machine);
    name_edit(machine, edit_open, then);
}

static enum areg_error refuse_ended(struct machine *machine)
{
    if (machine->object->is_in_parts)
        return upload_refuse(machine);
    return object_fail(machine, AREG_ECANCELED, "the upload was aborted, or has expired; write the object again");
}

static enum areg_error edit_renew(struct machine *machine, struct object_name *name, enum name_change *change)
{
    if (!is_open(name, machine->object->id))
        return refuse_ended(machine);
    name_put(name, open_item(machine->object));
    *change = NAME_CHANGES;
    return AREG_OK;
}

void name_renew(struct machine *machine, object_then_fn *then)
{
    name_edit(machine, edit_renew, then);
}

/* Pieces may have come after the collector, so an id that is not listed any more is listed again. */
static enum areg_error edit_abort(struct machine *machine, struct object_name *name, enum name_change *change)
{
    struct object_call *object = machine->object;
    const struct name_item *item = name_find(name, object->id);
    if (name_is_current(name, object->id) || (item && item->state == ITEM_REPLACED))
        return AREG_ESTALE;
    if (item && (item->state != ITEM_OPEN || machine->request.kind == AREG_CALL_UPLOAD_PART))
        return item->state == ITEM_ABORTED && object->is_in_doubt ? AREG_OK : AREG_ENOTFOUND;
    if (!item && (object->is_in_doubt || object->info.bytes == 0))
        return object->is_in_doubt ? AREG_EMAYBE : AREG_ENOTFOUND;
    name_put(name, (struct name_item){.id = object->id,
                                      .state = item ? ITEM_ABORTED : ITEM_LEFTOVER,
                                      .is_in_parts = object->is_in_parts,
                                      .left_ms = OBJECT_ENDED_MS,
                                      .bytes = object->info.bytes});
    *change = NAME_CHANGES;
    return AREG_OK;
}

void name_abort(struct machine *machine, object_then_fn *then)
{
    name_edit(machine, edit_abort, then);
}

/* ---------------------------------------------------------------- conditions */

static enum areg_error open_present(struct machine *machine, struct slice *plain, struct object_body *body)
{
    const struct object_call *object = machine->object;
    const struct slice stored = {object->read.manifest.body.at, object->read.manifest.body.bytes, object->value.owner};
    return object_open_body(machine, object_key_at(machine, OBJECT_NAME), stored, plain, body);
}

static enum areg_error check_metadata(struct machine *machine, struct slice expected)
{
    __attribute__((cleanup(slice_unref))) struct slice plain = {0};
    struct object_body body;
    const enum areg_error error = open_present(machine, &plain, &body);
    if (error || slice_equal(body.metadata, expected) || PLANTED(PLANT_OBJECT_DELETE_BLIND))
        return error;
    return object_fail(machine, AREG_ESTALE, "the object has other metadata");
}

static enum areg_error check_condition(struct machine *machine, const struct object_name *name)
{
    const struct object_state *expected = &machine->object->expected;
    const enum areg_error error = object_check_condition(machine, name);
    if (error || !machine->object->has_base || expected->depth != COMPARES_ALL)
        return error;
    uint8_t label[AREG_LABEL_BYTES_MAX];
    const uint32_t bytes = object_open_label(machine, object_key_at(machine, OBJECT_NAME), name->manifest.label, label);
    if (!slice_equal(slice_borrow(label, bytes), slice_borrow(expected->label, expected->label_bytes)))
        return object_fail(machine, AREG_ESTALE, "the object has another label");
    return check_metadata(machine, expected->metadata);
}

/* ---------------------------------------------------------------- commits */

enum areg_error name_prepare(struct machine *machine, uint64_t bytes, struct slice table, struct slice data)
{
    struct object_call *object = machine->object;
    struct manifest *manifest = &object->manifest;
    const struct slice key = object_key_at(machine, OBJECT_NAME);
    slice_unref(&manifest->label);
    slice_unref(&manifest->table);
    slice_unref(&manifest->body);
    *manifest = (struct manifest){
        .id = object->id, .bytes = bytes, .time_ms = machine->time.wall_ms, .table = slice_ref(table)};
    struct slice body = object_body_encode(&(struct object_body){object->id, bytes, table, object->metadata, data});
    const enum areg_error error = body.owner ? object_seal(machine, key, body, &manifest->body) : AREG_ENOMEM;
    slice_unref(&body);
    object->info.id = object->id;
    object->info.bytes = bytes;
    object->info.time_ms = manifest->time_ms;
    return error ? error
                 : object_seal(machine, key, slice_borrow(object->info.label, object->info.label_bytes),
                               &manifest->label);
}

/* Readers of the present object may go on for a while. */
static void retire(const struct object_call *object, struct object_name *name)
{
    const struct name_item *leftover = name_find(name, name->manifest.id);
    if (name->has_manifest && name->has_pieces)
        name_put(name, (struct name_item){.id = name->manifest.id,
                                          .state = ITEM_REPLACED,
                                          .is_in_parts = leftover && leftover->is_in_parts,
                                          .left_ms = object->settings.replaced_ms,
                                          .bytes = name->manifest.bytes});
    name->has_manifest = false;
}

/* Full hosts still take an empty object in place of any other one, and a smaller one in place of one without pieces. */
static bool only_shrinks(const struct object_name *name, const struct manifest *wanted)
{
    return name->has_manifest && wanted->body.bytes <= wanted->bytes + EMPTY_BODY_BYTES_MAX &&
           (wanted->bytes == 0 || (!name->has_pieces && wanted->bytes < name->manifest.bytes));
}

static enum areg_error edit_commit(struct machine *machine, struct object_name *name, enum name_change *change)
{
    struct object_call *object = machine->object;
    struct name_item *item = name_find(name, object->id);
    const bool has_pieces = object->manifest.table.bytes > 0;
    const bool is_blind =
        has_pieces && PLANTED(object->is_in_doubt ? PLANT_OBJECT_COMMIT_AGAIN : PLANT_OBJECT_COMMIT_BLIND);
    if (name_is_current(name, object->id))
        return object->is_in_parts ? upload_take_completed(machine) : AREG_OK;
    /* Another complete may have committed this upload, and only its size is left to tell. */
    if (object->is_in_doubt && item && item->state == ITEM_REPLACED && !is_blind)
        return item->bytes == object->manifest.bytes ? AREG_OK : refuse_ended(machine);
    if (object->is_in_doubt && (!item || item->state == ITEM_LEFTOVER) && !is_blind)
        return object_fail(machine, AREG_EMAYBE, "the name does not show whether this commit has taken effect");
    if (has_pieces && !is_open(name, object->id) && !is_blind)
        return refuse_ended(machine);
    const enum areg_error error = check_condition(machine, name);
    if (error)
        return error;
    *change = has_pieces || only_shrinks(name, &object->manifest) ? NAME_CHANGES : NAME_GROWS;
    if (item)
        name_drop(name, item);
    retire(object, name);
    if (object->is_in_parts) /* for its records, and the attempts that were not chosen */
        name_put(name, (struct name_item){object->id, ITEM_LEFTOVER, true, OBJECT_ENDED_MS, 0});
    name->has_manifest = true;
    name->manifest = object->manifest;
    return AREG_OK;
}

void name_commit(struct machine *machine, object_then_fn *then)
{
    begin_edit(machine, edit_commit, then, machine->object->manifest.table.bytes == 0);
}

/* ---------------------------------------------------------------- updates and deletes */

/* Neither leaves a trace of its own, so neither may be repeated after a write of unknown outcome. */
static enum areg_error check_present(struct machine *machine, const struct object_name *name)
{
    if (machine->object->is_in_doubt)
        return AREG_EMAYBE;
    return name->has_manifest ? check_condition(machine, name)
                              : object_fail(machine, AREG_ENOTFOUND, "there is no such object");
}

/* Readers take the pieces of an encrypted body for encrypted, so a plain body stays plain. */
static enum areg_error replace_metadata(struct machine *machine, struct manifest *manifest)
{
    struct object_call *object = machine->object;
    __attribute__((cleanup(slice_unref))) struct slice plain = {0};
    struct object_body body;
    enum areg_error error = open_present(machine, &plain, &body);
    if (error)
        return error;
    body.metadata = object->metadata;
    __attribute__((cleanup(slice_unref))) struct slice encoded = object_body_encode(&body);
    if (!encoded.owner)
        return AREG_ENOMEM;
    slice_unref(&object->manifest.body);
    if (plain.bytes == manifest->body.bytes)
        object->manifest.body = slice_ref(encoded);
    else
        error = object_seal(machine, object_key_at(machine, OBJECT_NAME), encoded, &object->manifest.body);
    manifest->body = object->manifest.body;
    return error;
}

/* Conditions compare the time, so it must not return to a former value. It goes back only from a wrong date. */
static void touch(struct manifest *manifest, uint64_t now_ms)
{
    manifest->time_ms = manifest->time_ms > now_ms + SKEW_MS_MAX ? now_ms : u64_max(now_ms, manifest->time_ms + 1);
}

static enum areg_error edit_update(struct machine *machine, struct object_name *name, enum name_change *change)
{
    struct object_call *object = machine->object;
    const size_t former_bytes = name->manifest.body.bytes;
    enum areg_error error = check_present(machine, name);
    if (!error && object->has_metadata)
        error = replace_metadata(machine, &name->manifest);
    if (!error && object->has_label) {
        slice_unref(&object->manifest.label);
        error = object_seal(machine, object_key_at(machine, OBJECT_NAME),
                            slice_borrow(object->info.label, object->info.label_bytes), &object->manifest.label);
        name->manifest.label = object->manifest.label;
    }
    if (object->flags & AREG_OBJECT_TOUCH)
        touch(&name->manifest, machine->time.wall_ms);
    object->info.time_ms = name->manifest.time_ms;
    *change = name->manifest.body.bytes > former_bytes ? NAME_GROWS : NAME_CHANGES;
    return error;
}

void object_update_begin(struct machine *machine)
{
    machine->object->flags &= ~AREG_OBJECT_IF_ABSENT;
    name_edit(machine, edit_update, object_end);
}

static enum areg_error edit_delete(struct machine *machine, struct object_name *name, enum name_change *change)
{
    enum areg_error error = check_present(machine, name);
    if (!error && machine->object->flags & AREG_OBJECT_IF_METADATA)
        error = check_metadata(machine, machine->object->metadata);
    if (error)
        return error;
    retire(machine->object, name);
    *change = NAME_CHANGES;
    return AREG_OK;
}

static void after_lost_name(struct machine *machine, const struct machine_outcome *outcome)
{
    object_end(machine, object_error(machine, outcome));
}

/* Nobody can edit a lost name. Without it, its pieces are garbage, and its uploads cannot commit. */
static void after_delete(struct machine *machine, enum areg_error error)
{
    if (error == AREG_ECORRUPT && !machine->object->has_base && !(machine->object->flags & AREG_OBJECT_IF_METADATA))
        object_submit(machine, (struct client_op){.kind = CLIENT_DEL, .key = object_key_at(machine, OBJECT_NAME)},
                      after_lost_name);
    else
        object_end(machine, error);
}

void object_delete_begin(struct machine *machine)
{
    machine->object->flags &= ~AREG_OBJECT_IF_ABSENT;
    begin_edit(machine, edit_delete, after_delete, !(machine->object->flags & AREG_OBJECT_IF_METADATA));
}
