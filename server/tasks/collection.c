#include "server/tasks/collection.h"

#include "client/call/object/hold.h"
#include "core/key.h"

#include <stdlib.h>

/* Few operations at once, because many collections may run beside the host's other tasks. */
enum { RUNNING_COUNT_MAX = 4, TIMEOUT_MS = 10000 };

struct collection {
    struct machine machine;
    uint32_t shard_first;
    uint32_t shard_count;
    unsigned running_count;
    bool may_write;                   /* no hold was found since the last read of a name */
    uint64_t hold_id;                 /* of the running look for one; 0: none */
    uint64_t ids[MACHINE_SLOT_COUNT]; /* 0: the slot is free */
};

static struct collection *create(const struct pool *pool, struct slice name, struct machine_options options,
                                 uint64_t now_ns)
{
    struct collection *collection = calloc(1, sizeof *collection);
    if (!collection)
        return NULL;
    collection->shard_first = pool->shard_first;
    collection->shard_count = pool->shard_count;
    const struct areg_call_request request = {
        .kind = AREG_CALL_OBJECT_COLLECT, .key = name.at, .key_bytes = name.bytes};
    options.timeout_ms = TIMEOUT_MS;
    options.random_seed = now_ns;
    if (machine_init(&collection->machine, &request, &options, (struct machine_time){.now_ns = now_ns}) == AREG_OK)
        return collection;
    collection_destroy(collection);
    return NULL;
}

struct collection *collection_create(const struct pool *pool, struct slice key, struct tag tag, struct tag version,
                                     uint64_t now_ns)
{
    const struct machine_options options = {
        .listing = {.shard_first = pool->shard_first, .shard_count = pool->shard_count},
        .object = {.due_tag = tag, .due_version = version}};
    const bool is_name = key.bytes > 1 && key.at[0] == OBJECT_KEY_NAME;
    return is_name ? create(pool, slice_borrow(key.at + 1, key.bytes - 1), options, now_ns) : NULL;
}

struct collection *collection_create_sweep(const struct pool *pool, uint32_t shard, uint64_t now_ns)
{
    const struct machine_options options = {.listing = {.shard_first = shard, .shard_count = 1},
                                            .object.only_sweeps = true};
    return create(pool, (struct slice){0}, options, now_ns);
}

const struct areg_call *collection_result(const struct collection *collection)
{
    return &collection->machine.result;
}

void collection_destroy(struct collection *collection)
{
    if (collection)
        machine_fini(&collection->machine);
    free(collection);
}

static void take_hold(struct collection *collection, uint64_t now_ns, enum areg_error error)
{
    collection->hold_id = 0;
    collection->may_write = error == AREG_ENOTFOUND;
    if (!collection->may_write)
        machine_resume(&collection->machine, (struct machine_time){.now_ns = now_ns}, AREG_EBUSY,
                       error ? "the map's shard cannot be read" : "collection is on hold");
}

static void look_for_hold(struct collection *collection, struct task *task, struct client *client, uint64_t now_ns)
{
    char key[HOLD_KEY_BYTES];
    struct client_op op = hold_op(CLIENT_STAT, collection->shard_first, key);
    op.deadline_ns = collection->machine.step.op.deadline_ns;
    op.context = task;
    const enum areg_error error = client_submit(client, now_ns, &op, &collection->hold_id);
    if (error)
        take_hold(collection, now_ns, error);
}

static void submit(struct collection *collection, struct task *task, struct client *client, uint64_t now_ns)
{
    struct machine *machine = &collection->machine;
    struct client_op op = machine->step.op;
    if ((op.kind == CLIENT_PUT || op.kind == CLIENT_DEL) && !collection->may_write) {
        look_for_hold(collection, task, client, now_ns);
        return;
    }
    collection->may_write &= op.kind != CLIENT_GET && op.kind != CLIENT_STAT;
    op.context = task;
    if (op.kind != CLIENT_LIST) { /* The machine of a sweep has only one of the pool's shards. */
        op.is_in_shard = true;
        op.shard = collection->shard_first + (uint32_t)(key_hash(op.key) % collection->shard_count);
    }
    const enum areg_error error = client_submit(client, now_ns, &op, &collection->ids[machine->step.slot]);
    if (error) {
        collection->ids[machine->step.slot] = 0;
        machine_resume(machine, (struct machine_time){.now_ns = now_ns}, error, "");
        return;
    }
    collection->running_count++;
    machine_submitted(machine);
}

bool collection_step(struct collection *collection, struct task *task, struct client *client, uint64_t now_ns,
                     enum areg_error *error)
{
    const struct machine_step *step = &collection->machine.step;
    for (;;) {
        const bool may_submit =
            step->kind == MACHINE_SUBMIT && collection->running_count < RUNNING_COUNT_MAX && collection->hold_id == 0;
        if (step->kind == MACHINE_SLEEP && step->until_ns <= now_ns) {
            machine_resume(&collection->machine, (struct machine_time){.now_ns = now_ns}, AREG_OK, "");
        } else if (may_submit && client_room(client) > 0) {
            submit(collection, task, client, now_ns);
        } else {
            if (may_submit || step->kind == MACHINE_SLEEP)
                task_wake_at(task, may_submit ? now_ns + TASK_RETRY_NS : step->until_ns);
            *error = collection->machine.result.error;
            return step->kind == MACHINE_DONE && collection->running_count == 0;
        }
    }
}

bool collection_take(struct collection *collection, uint64_t now_ns, const struct client_done *done)
{
    if (collection && collection->hold_id == done->id) {
        take_hold(collection, now_ns, done->error);
        return true;
    }
    for (unsigned slot = 0; collection && slot < MACHINE_SLOT_COUNT; slot++) {
        if (collection->ids[slot] != done->id)
            continue;
        collection->ids[slot] = 0;
        collection->running_count--;
        /* The machine may take these references. */
        struct client_done own = *done;
        own.page = slice_ref(done->page);
        own.more_after = slice_ref(done->more_after);
        if (collection->machine.step.kind != MACHINE_DONE)
            machine_take_done(&collection->machine, (struct machine_time){.now_ns = now_ns}, slot, &own);
        slice_unref(&own.page);
        slice_unref(&own.more_after);
        return true;
    }
    return false;
}
