/*
 * Collects garbage (docs/internals/objects.md, rule 6). A *sweep* lists keys, then reads their name, and deletes those
 * that it does not protect. To collect a name is to end its due uploads, sweep its keys, and drop the due items. To
 * collect a pool is to collect each name that has items, and then to sweep all keys.
 */
#include "client/call/object/object.h"

#include "client/call/object/hold.h"
#include "core/plant.h"
#include "core/register/key.h"

#include <stdlib.h>

enum { BATCH_COUNT = 256 };

struct garbage {
    struct slice key; /* borrowed from the listing */
    uint32_t bytes;
};

struct collector {
    bool is_whole_pool;
    enum areg_error lost; /* the first error that has concerned only one name */
    char lost_name[KEY_TEXT_BYTES];
    /* The names with items. */
    struct slice last_name; /* counted: the key of the last one that was listed; empty: none is left */
    unsigned name_count;
    unsigned next_name;
    struct slice names[BATCH_COUNT]; /* counted */
    /* One name. */
    unsigned due_count;
    struct name_item *due;
    /* A sweep. */
    void (*after_sweep)(struct machine *machine);
    enum areg_error error;
    unsigned key_count;
    unsigned next_key;
    unsigned running_count;
    struct garbage keys[BATCH_COUNT];
    const struct garbage *running[MACHINE_SLOT_COUNT];
};

static void collect_next_name(struct machine *machine);

static void fini(struct machine *machine)
{
    struct collector *collector = machine->object->own;
    while (collector->name_count > 0)
        slice_unref(&collector->names[--collector->name_count]);
    slice_unref(&collector->last_name);
    free(collector->due);
}

/* Whether the collection of a pool goes on with the other names. */
static bool passes_over(struct machine *machine, enum areg_error error)
{
    struct collector *collector = machine->object->own;
    if (!collector->is_whole_pool || (error != AREG_ECORRUPT && error != AREG_EVERSION))
        return false;
    if (!collector->lost)
        key_print(machine->object->name, collector->lost_name);
    collector->lost = collector->lost ? collector->lost : error;
    return true;
}

/* ---------------------------------------------------------------- sweeping */

static void delete_more(struct machine *machine);

static void after_delete(struct machine *machine, const struct machine_outcome *outcome)
{
    struct collector *collector = machine->object->own;
    if (!collector->error)
        collector->error = object_error(machine, outcome);
    if (outcome->done) {
        machine->result.count += !outcome->error;
        machine->result.freed_bytes += outcome->error ? 0 : collector->running[outcome->slot]->bytes;
        collector->running[outcome->slot] = NULL;
        collector->running_count--;
        machine_restart_timeout(machine);
    }
    delete_more(machine);
}

static void after_submit(struct machine *machine)
{
    struct collector *collector = machine->object->own;
    collector->running[machine->step.slot] = &collector->keys[collector->next_key++];
    collector->running_count++;
    delete_more(machine);
}

static void delete_more(struct machine *machine)
{
    struct collector *collector = machine->object->own;
    if (!collector->error && collector->next_key < collector->key_count &&
        collector->running_count < MACHINE_SLOT_COUNT) {
        object_submit(machine, (struct client_op){.kind = CLIENT_DEL, .key = collector->keys[collector->next_key].key},
                      after_delete);
        while (collector->running[machine->step.slot])
            machine->step.slot++;
        machine->submitted = after_submit;
    } else if (collector->running_count > 0) {
        machine->step.kind = MACHINE_AWAIT;
    } else if (collector->error) {
        object_end(machine, collector->error == AREG_EMAYBE ? AREG_EUNAVAIL : collector->error);
    } else {
        key_merge_resume(machine);
    }
}

/* Whether the key belongs to another attempt at the same part. */
static bool is_retry(struct slice key, const struct object_place *place)
{
    struct object_place other;
    return object_key_parse(key, &other) && object_id_equal(other.id, place->id) && other.part == place->part &&
           other.attempt != place->attempt;
}

static void after_hold(struct machine *machine, enum areg_error error)
{
    if (error)
        object_end(machine, error);
    else
        delete_more(machine);
}

static void after_name(struct machine *machine, enum areg_error error)
{
    struct object_call *object = machine->object;
    struct collector *collector = object->own;
    if (error && PLANTED(PLANT_COLLECT_ON_ERROR) && !machine->is_canceled) {
        name_fini(&object->read);
        machine_restart_timeout(machine);
        error = AREG_OK;
    }
    if (error && !passes_over(machine, error)) {
        object_end(machine, error);
        return;
    }
    const unsigned listed_count = error ? 0 : collector->key_count;
    collector->key_count = collector->next_key = 0;
    for (unsigned i = 0; i < listed_count; i++) {
        struct object_place place;
        if (object_key_parse(collector->keys[i].key, &place) &&
            (!name_protects(&object->read, &place) || (PLANTED(PLANT_PART_FREES_OLD_ATTEMPT) && i + 1 < listed_count &&
                                                       is_retry(collector->keys[i + 1].key, &place))))
            collector->keys[collector->key_count++] = collector->keys[i];
    }
    if (collector->key_count > 0)
        hold_check(machine, after_hold);
    else
        delete_more(machine);
}

/* Take the next keys of one name. They stay valid while the listing rests. */
static void take_keys(struct machine *machine)
{
    struct object_call *object = machine->object;
    struct collector *collector = object->own;
    struct slice name = {0};
    collector->key_count = 0;
    for (const struct listed_key *head; collector->key_count < BATCH_COUNT && (head = key_merge_head(machine));
         key_merge_pop(machine)) {
        struct object_place place;
        if (!object_key_parse(head->key, &place)) /* It may belong to a later release. */
            continue;
        if (name.bytes > 0 && !slice_equal(name, place.name))
            break;
        name = place.name;
        collector->keys[collector->key_count++] = (struct garbage){head->key, head->value_bytes};
    }
    if (name.bytes > 0 && collector->is_whole_pool && collector->due_count == 0)
        object->name = name;
    if (name.bytes > 0 && collector->due_count > 0 && PLANTED(PLANT_COLLECT_READ_FIRST))
        after_name(machine, AREG_OK);
    else if (name.bytes > 0)
        name_read(machine, after_name);
    else if (key_merge_has_ended(machine))
        collector->after_sweep(machine);
    else
        key_merge_resume(machine);
}

static void sweep(struct machine *machine, struct slice prefix, void (*then)(struct machine *machine))
{
    ((struct collector *)machine->object->own)->after_sweep = then;
    key_merge_open(machine, &(struct object_listing){.prefix = prefix, .is_for_garbage = true, .deliver = take_keys});
}

/* ---------------------------------------------------------------- one name */

static void after_collection(struct machine *machine, enum areg_error error)
{
    struct collector *collector = machine->object->own;
    collector->due_count = 0;
    machine->object->is_in_doubt = false;
    if (collector->is_whole_pool && (!error || passes_over(machine, error)))
        collect_next_name(machine);
    else
        object_end(machine, error == AREG_EMAYBE ? AREG_EUNAVAIL : error);
}

static enum areg_error edit_drop(struct machine *machine, struct object_name *name, enum name_change *change)
{
    const struct collector *collector = machine->object->own;
    for (unsigned i = 0; i < collector->due_count; i++) {
        struct name_item *item = name_find(name, collector->due[i].id);
        if (!item || item->state != collector->due[i].state || item->left_ms > 0)
            continue;
        name_drop(name, item);
        name->claim_ms = 0;
        *change = NAME_CHANGES;
    }
    return AREG_OK;
}

static void drop_due(struct machine *machine)
{
    name_edit(machine, edit_drop, after_collection);
}

static void sweep_uploads(struct machine *machine)
{
    const struct collector *collector = machine->object->own;
    bool has_upload = false;
    for (unsigned i = 0; i < collector->due_count; i++)
        has_upload |= collector->due[i].is_in_parts;
    if (has_upload)
        sweep(machine, object_key_at(machine, OBJECT_UPLOADS), drop_due);
    else
        drop_due(machine);
}

static bool is_host(const struct machine *machine)
{
    return !tag_is_zero(machine->object->settings.due_version);
}

/* The claim puts off the name's timer, so that the other hosts do not repeat the work. */
static enum areg_error edit_claim(struct machine *machine, struct object_name *name, enum name_change *change)
{
    const struct object_call *object = machine->object;
    struct collector *collector = object->own;
    collector->due_count = 0;
    if (is_host(machine) && name->claim_ms > 0 && !object->is_in_doubt)
        return AREG_OK;
    free(collector->due);
    collector->due = calloc(name->item_count + 1, sizeof *collector->due);
    if (!collector->due)
        return AREG_ENOMEM;
    for (struct name_item *item = name->items; item < name->items + name->item_count; item++) {
        const uint32_t flag = item->state == ITEM_OPEN ? AREG_OBJECT_ABORT_UPLOADS : AREG_OBJECT_NOW;
        const bool has_ended = item->state >= ITEM_ABORTED && !is_host(machine);
        if (item->left_ms > 0 && !(object->flags & flag) && !has_ended)
            continue;
        item->state = item->state == ITEM_OPEN ? ITEM_ABORTED : item->state;
        item->left_ms = 0;
        collector->due[collector->due_count++] = *item;
        name->claim_ms = object->settings.claim_ms;
        *change = NAME_CHANGES;
    }
    return AREG_OK;
}

static void after_claim(struct machine *machine, enum areg_error error)
{
    const struct collector *collector = machine->object->own;
    if (error || (collector->due_count == 0 && (collector->is_whole_pool || is_host(machine))))
        after_collection(machine, error);
    else
        sweep(machine, object_key_at(machine, OBJECT_PIECES), sweep_uploads);
}

/* ---------------------------------------------------------------- a pool */

static void end_pool(struct machine *machine)
{
    const struct collector *collector = machine->object->own;
    if (collector->lost)
        object_fail(machine, collector->lost,
                    "the name \"%s\" cannot be read, so its pieces stay. Start the hosts that are down, or delete it",
                    collector->lost_name);
    object_end(machine, collector->lost);
}

static void sweep_all_uploads(struct machine *machine)
{
    sweep(machine, slice_borrow(&(uint8_t){OBJECT_KEY_UPLOAD}, 1), end_pool);
}

static void sweep_pool(struct machine *machine)
{
    sweep(machine, slice_borrow(&(uint8_t){OBJECT_KEY_PIECE}, 1), sweep_all_uploads);
}

static void take_names(struct machine *machine)
{
    struct collector *collector = machine->object->own;
    for (const struct listed_key *head; collector->name_count < BATCH_COUNT && (head = key_merge_head(machine));
         key_merge_pop(machine)) {
        struct object_place place;
        if (!object_key_parse(head->key, &place) || (!head->is_intent && !summary_decode(head->summary).has_items))
            continue;
        const struct slice key = collector->names[collector->name_count++] = slice_copy(head->key);
        if (!key.owner) {
            object_end(machine, AREG_ENOMEM);
            return;
        }
    }
    if (collector->name_count < BATCH_COUNT && !key_merge_has_ended(machine)) {
        key_merge_resume(machine);
        return;
    }
    slice_unref(&collector->last_name);
    if (collector->name_count == BATCH_COUNT)
        collector->last_name = slice_ref(collector->names[BATCH_COUNT - 1]);
    collect_next_name(machine);
}

static void list_names(struct machine *machine)
{
    struct collector *collector = machine->object->own;
    while (collector->name_count > 0)
        slice_unref(&collector->names[--collector->name_count]);
    collector->next_name = 0;
    key_merge_open(machine, &(struct object_listing){.prefix = slice_borrow(&(uint8_t){OBJECT_KEY_NAME}, 1),
                                                     .after = collector->last_name,
                                                     .is_for_garbage = true,
                                                     .deliver = take_names});
}

static void collect_next_name(struct machine *machine)
{
    struct collector *collector = machine->object->own;
    if (collector->next_name < collector->name_count) {
        const struct slice key = collector->names[collector->next_name++];
        machine->object->name = slice_borrow(key.at + 1, key.bytes - 1);
        name_edit(machine, edit_claim, after_claim);
    } else if (collector->last_name.bytes > 0) {
        list_names(machine);
    } else {
        sweep_pool(machine);
    }
}

void object_collect_begin(struct machine *machine)
{
    struct collector *collector = object_own(machine, sizeof *collector, fini);
    if (!collector)
        return;
    collector->is_whole_pool = machine->key.bytes == 0;
    if (!collector->is_whole_pool)
        name_edit(machine, edit_claim, after_claim);
    else if (machine->object->settings.only_sweeps)
        sweep_pool(machine);
    else
        list_names(machine);
}
