#include "client/call/object/object.h"

#include "core/base/minmax.h"
#include "core/register/key.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    HOUR_MS = 3600 * 1000,
    CLAIM_MS = 60 * 1000,
    KNOWN_FLAGS = AREG_OBJECT_IF_ABSENT | AREG_OBJECT_HAS_SIZE | AREG_OBJECT_AFTER | AREG_OBJECT_NOW |
                  AREG_OBJECT_ABORT_UPLOADS | AREG_OBJECT_IF_METADATA | AREG_OBJECT_TOUCH,
};

/* ---------------------------------------------------------------- steps */

enum areg_error object_fail(struct machine *machine, enum areg_error error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(machine->detail, sizeof machine->detail, format, arguments);
    va_end(arguments);
    return error;
}

void object_end(struct machine *machine, enum areg_error error)
{
    machine->result.room = NULL;
    machine->result.room_bytes = 0;
    machine_end(machine, error, !error ? "" : error == AREG_ENOMEM ? error_sentence(error) : NULL);
}

enum areg_error object_error(struct machine *machine, const struct machine_outcome *outcome)
{
    if (!outcome->error)
        return AREG_OK;
    if (outcome->error == AREG_EFULL)
        return object_fail(machine, AREG_EFULL,
                           "too many hosts are full; add space, or delete objects and run: areg collect --now");
    return machine_detail(machine, outcome->error,
                          outcome->detail[0] ? outcome->detail : error_sentence(outcome->error));
}

enum areg_error object_error_without_effect(const struct machine *machine)
{
    if (machine->is_canceled)
        return AREG_ECANCELED;
    return machine->object->has_met_full ? AREG_EFULL : AREG_EUNAVAIL;
}

bool object_is_base(const struct object_call *object, const struct object_name *name)
{
    return name_is_current(name, object->base) &&
           (object->expected.depth == COMPARES_ID || name->manifest.time_ms == object->expected.time_ms);
}

enum areg_error object_check_condition(struct machine *machine, const struct object_name *name)
{
    const struct object_call *object = machine->object;
    if (object->flags & AREG_OBJECT_IF_ABSENT && name->has_manifest)
        return object_fail(machine, AREG_ESTALE, "the object exists");
    if (object->has_base && !object_is_base(object, name))
        return object_fail(machine, AREG_ESTALE, "the object was replaced or deleted");
    return AREG_OK;
}

enum areg_error object_check_size(struct machine *machine, uint64_t bytes)
{
    const struct object_call *object = machine->object;
    if (!(object->flags & AREG_OBJECT_HAS_SIZE) || bytes == object->size_bytes)
        return AREG_OK;
    return object_fail(machine, AREG_EINVAL,
                       "the data has ended after %" PRIu64 " of %" PRIu64 " bytes; nothing was changed", bytes,
                       object->size_bytes);
}

struct areg_id object_new_id(struct machine *machine)
{
    struct areg_id id;
    struct bytes_writer writer = bytes_writer_on(id.bytes, sizeof id.bytes);
    bytes_put_u64(&writer, random_next(&machine->random));
    /* The seed has only 64 bits. */
    bytes_put_u64(&writer, random_next(&machine->random) ^ machine->time.now_ns ^ machine->time.wall_ms << 20);
    return id;
}

struct slice object_key_at(struct machine *machine, enum object_level level)
{
    struct object_call *object = machine->object;
    return object_key((struct object_place){.level = level, .name = object->name, .id = object->id}, &object->key);
}

void object_submit(struct machine *machine, struct client_op op, machine_then_fn *then)
{
    op.is_of_object = true;
    machine->step.slot = 0;
    machine_submit(machine, op, then);
}

void object_pause(struct machine *machine, machine_then_fn *then)
{
    machine_pause(machine, then);
    machine->step.until_ns = UINT64_MAX;
}

void object_window_note(const struct machine *machine, const struct client_done *done, unsigned *window)
{
    const uint64_t took_ms = (machine->time.now_ns - u64_min(done->begin_ns, machine->time.now_ns)) / 1000000;
    if (took_ms < machine->request.timeout_ms / 8 && *window < machine->object->window_max)
        ++*window;
    else if (took_ms > machine->request.timeout_ms / 4 && *window > 1)
        --*window;
}

/* ---------------------------------------------------------------- encryption */

enum areg_error object_seal(struct machine *machine, struct slice key, struct slice plain, struct slice *stored)
{
    if (machine->options.cipher.arg && plain.bytes > 0)
        return machine->options.cipher.seal(machine->options.cipher.arg, key, plain, stored, machine->detail);
    *stored = plain.owner ? slice_ref(plain) : slice_copy(plain);
    return stored->bytes == plain.bytes ? AREG_OK : AREG_ENOMEM;
}

static bool looks_sealed(struct slice stored)
{
    static const char marker[] = "aregenc";
    return stored.bytes >= AREG_ENCRYPTION_BYTES && memcmp(stored.at, marker, sizeof marker - 1) == 0;
}

enum areg_error object_open_body(struct machine *machine, struct slice key, struct slice stored, struct slice *plain,
                                 struct object_body *body)
{
    *plain = (struct slice){0};
    if (!machine->options.cipher.arg && looks_sealed(stored))
        return object_fail(machine, AREG_EACCES,
                           "the object is encrypted; give this client the writer's file of value keys");
    enum areg_error error = AREG_OK;
    if (machine->options.cipher.arg && stored.bytes > 0)
        error = machine->options.cipher.reveal(machine->options.cipher.arg, key, stored, plain, machine->detail);
    else
        *plain = slice_ref(stored);
    if (!error && !object_body_decode(*plain, body))
        error = object_fail(machine, AREG_ECORRUPT, "the object's manifest is malformed; write the object again");
    return error;
}

uint32_t object_open_label(struct machine *machine, struct slice key, struct slice stored,
                           uint8_t label[AREG_LABEL_BYTES_MAX])
{
    char detail[sizeof machine->detail];
    struct slice copy = machine->options.cipher.arg ? slice_copy(stored) : (struct slice){0};
    struct slice plain = machine->options.cipher.arg ? (struct slice){0} : slice_borrow(stored.at, stored.bytes);
    const bool is_open =
        !copy.owner || !machine->options.cipher.reveal(machine->options.cipher.arg, key, copy, &plain, detail);
    const uint32_t bytes = is_open && plain.bytes <= AREG_LABEL_BYTES_MAX ? (uint32_t)plain.bytes : 0;
    if (bytes > 0)
        memcpy(label, plain.at, bytes);
    slice_unref(&plain);
    slice_unref(&copy);
    return bytes;
}

enum areg_error object_summarize(struct machine *machine, struct slice key, struct areg_part part,
                                 struct slice *summary)
{
    struct object_call *object = machine->object;
    struct summary made = {.is_visible = true, .id = object->id, .bytes = part.bytes, .time_ms = part.time_ms};
    const enum areg_error error = object_seal(machine, key, slice_borrow(part.label, part.label_bytes), &made.label);
    if (error)
        return error;
    *summary = slice_borrow(object->summary, summary_encode(&made, object->summary));
    slice_unref(&made.label);
    return AREG_OK;
}

/* ---------------------------------------------------------------- beginning and end */

static enum areg_error check_options(struct machine *machine, const struct areg_object_options *options)
{
    const struct areg_object_info *unchanged = options->unchanged;
    if (options->flags & ~(uint32_t)KNOWN_FLAGS)
        return object_fail(machine, AREG_EINVAL, "an option needs a later release of the library");
    if ((!options->metadata && options->metadata_bytes > 0) || (!options->label && options->label_bytes > 0))
        return object_fail(machine, AREG_EINVAL, "the metadata or the label is missing");
    if (options->metadata_bytes > AREG_METADATA_BYTES_MAX || options->label_bytes > AREG_LABEL_BYTES_MAX)
        return object_fail(machine, AREG_ETOOBIG, "metadata can have at most 8 KiB, and a label 48 bytes");
    if (options->base && options->flags & AREG_OBJECT_IF_ABSENT)
        return object_fail(machine, AREG_EINVAL, "give either a base or AREG_OBJECT_IF_ABSENT");
    if (options->flags & AREG_OBJECT_IF_METADATA && machine->request.kind != AREG_CALL_OBJECT_DELETE)
        return object_fail(machine, AREG_EINVAL, "AREG_OBJECT_IF_METADATA is only for a delete");
    if (options->flags & AREG_OBJECT_TOUCH && machine->request.kind != AREG_CALL_OBJECT_UPDATE)
        return object_fail(machine, AREG_EINVAL, "AREG_OBJECT_TOUCH is only for an update");
    if (unchanged && (options->base || options->flags & AREG_OBJECT_IF_ABSENT))
        return object_fail(machine, AREG_EINVAL, "give only one of unchanged, base and AREG_OBJECT_IF_ABSENT");
    if (unchanged &&
        (unchanged->metadata_bytes > AREG_METADATA_BYTES_MAX || unchanged->label_bytes > AREG_LABEL_BYTES_MAX))
        return object_fail(machine, AREG_EINVAL, "the option unchanged must be the info of an object");
    return AREG_OK;
}

/* `info` may be NULL. False: out of memory. */
static bool copy_state(struct object_state *state, const struct areg_object_info *info)
{
    *state = (struct object_state){.depth = info ? COMPARES_TIME : COMPARES_ID, .time_ms = info ? info->time_ms : 0};
    if (!info || !info->metadata)
        return true;
    state->depth = COMPARES_ALL;
    state->label_bytes = info->label_bytes;
    memcpy(state->label, info->label, info->label_bytes);
    state->metadata = slice_copy(slice_borrow(info->metadata, info->metadata_bytes));
    return state->metadata.bytes == info->metadata_bytes;
}

enum areg_error object_take_options(struct machine *machine, const struct areg_object_options *options)
{
    struct object_call *object = machine->object;
    const struct areg_id *base = options->unchanged ? &options->unchanged->id : options->base;
    struct object_state expected;
    const enum areg_error error = check_options(machine, options);
    if (error)
        return error;
    if (!copy_state(&expected, options->unchanged))
        return object_fail(machine, AREG_ENOMEM, "%s", error_sentence(AREG_ENOMEM));
    if (options->metadata) {
        const struct slice copy = slice_copy(slice_borrow(options->metadata, options->metadata_bytes));
        if (copy.bytes != options->metadata_bytes) {
            slice_unref(&expected.metadata);
            return object_fail(machine, AREG_ENOMEM, "%s", error_sentence(AREG_ENOMEM));
        }
        slice_unref(&object->metadata);
        object->metadata = copy;
        object->has_metadata = true;
        object->info.metadata = copy.at;
        object->info.metadata_bytes = copy.bytes;
    }
    if (options->label) {
        memmove(object->info.label, options->label, options->label_bytes);
        object->info.label_bytes = (uint32_t)options->label_bytes;
        object->has_label = true;
    }
    if (base || options->flags & AREG_OBJECT_IF_ABSENT) {
        object->flags = (object->flags & ~AREG_OBJECT_IF_ABSENT) | (options->flags & AREG_OBJECT_IF_ABSENT);
        object->has_base = base != NULL;
        object->base = base ? *base : object->base;
        slice_unref(&object->expected.metadata);
        object->expected = expected;
    }
    return AREG_OK;
}

static struct object_settings with_defaults(struct object_settings settings)
{
    settings.piece_bytes = settings.piece_bytes ? settings.piece_bytes : OBJECT_PIECE_BYTES;
    settings.inline_bytes_max = settings.inline_bytes_max ? settings.inline_bytes_max : OBJECT_INLINE_BYTES_MAX;
    settings.open_ms = settings.open_ms ? settings.open_ms : 24 * HOUR_MS;
    settings.replaced_ms = settings.replaced_ms ? settings.replaced_ms : HOUR_MS;
    settings.claim_ms = settings.claim_ms ? settings.claim_ms : CLAIM_MS;
    return settings;
}

static bool is_listing(enum areg_call_kind kind)
{
    return kind == AREG_CALL_OBJECT_LIST || kind == AREG_CALL_UPLOAD_LIST;
}

enum areg_error object_init(struct machine *machine, const struct areg_call_request *request)
{
    const struct areg_object_options options = request->object ? *request->object : (struct areg_object_options){0};
    const struct areg_object_query query = request->query ? *request->query : (struct areg_object_query){0};
    const uint32_t timeout_ms = is_listing(request->kind) ? query.timeout_ms : options.timeout_ms;
    struct object_call *object = machine->object = calloc(1, sizeof *object);
    if (!object)
        return machine_detail(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
    object->settings = with_defaults(machine->options.object);
    object->name = slice_borrow(machine->key.at, machine->key.bytes);
    object->info = (struct areg_object_info){.name = object->name.at, .name_bytes = object->name.bytes};
    object->flags = options.flags;
    object->size_bytes = options.size_bytes;
    object->window_max =
        (unsigned)u64_min(options.piece_count_max ? options.piece_count_max : UINT64_MAX, OBJECT_WINDOW_MAX);
    machine->result.object = &object->info;
    machine->request.timeout_ms = !request->timeout_ms && timeout_ms ? timeout_ms : machine->request.timeout_ms;
    machine->request.ttl_ms = 0;
    if (is_listing(request->kind))
        return object_list_init(machine, &query);
    const bool is_whole_pool = request->kind == AREG_CALL_OBJECT_COLLECT && request->key_bytes == 0;
    if (!is_whole_pool && (object->name.bytes == 0 || object->name.bytes > AREG_NAME_BYTES_MAX ||
                           memchr(object->name.at, 0, object->name.bytes)))
        return object_fail(machine, AREG_EINVAL, "the name of an object must have 1..960 bytes, none of them zero");
    if (options.flags & AREG_OBJECT_HAS_SIZE && options.size_bytes > AREG_OBJECT_BYTES_MAX &&
        request->kind != AREG_CALL_OBJECT_READ)
        return object_fail(machine, AREG_ETOOBIG, "an object can have at most 5 TiB");
    const enum areg_error error = object_take_options(machine, &options);
    return error || !(machine->kind->traits & CALL_IN_PARTS) ? error : upload_init(machine, request);
}

void *object_own(struct machine *machine, size_t bytes, void (*fini)(struct machine *machine))
{
    struct object_call *object = machine->object;
    object->own = calloc(1, bytes);
    object->fini = fini;
    if (!object->own)
        object_end(machine, AREG_ENOMEM);
    return object->own;
}

static void after_pool(struct machine *machine, const struct machine_outcome *outcome)
{
    if (object_error(machine, outcome)) {
        object_end(machine, outcome->error);
        return;
    }
    machine->options.listing.shard_first = outcome->done->shard_first;
    machine->options.listing.shard_count = outcome->done->shard_count;
    machine->kind->begin(machine);
}

void object_prepare(struct machine *machine)
{
    if (machine->options.listing.shard_count > 0)
        machine->kind->begin(machine);
    else
        object_submit(machine, (struct client_op){.kind = CLIENT_FIND_POOL}, after_pool);
}

enum areg_error machine_release(struct machine *machine)
{
    if (machine->step.kind != MACHINE_PAUSE || !call_is_stream(machine->request.kind))
        return machine_detail(machine, AREG_EINVAL, "this is no open object");
    machine->object->is_released = true;
    return AREG_OK;
}

void object_fini(struct machine *machine)
{
    struct object_call *object = machine->object;
    if (!object)
        return;
    key_merge_fini(machine);
    if (object->own && object->fini)
        object->fini(machine);
    free(object->own);
    free(object->parts);
    name_fini(&object->read);
    slice_unref(&object->value);
    slice_unref(&object->expected.metadata);
    slice_unref(&object->metadata);
    slice_unref(&object->manifest.label);
    slice_unref(&object->manifest.table);
    slice_unref(&object->manifest.body);
    free(object);
}

void object_check_state(const struct machine *machine)
{
    if (machine->step.kind == MACHINE_DONE)
        return;
    key_merge_check_state(machine);
    if (machine->object->check_own)
        machine->object->check_own(machine);
}
