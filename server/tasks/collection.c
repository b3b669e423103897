#include "server/tasks/collection.h"

#include "client/call/machine.h"
#include "core/key.h"

#include <stdlib.h>

/* Few operations at once, because many collections may run beside the host's other tasks. */
enum { RUNNING_COUNT_MAX = 4, TIMEOUT_MS = 10000 };

struct collection {
    struct machine machine;
    uint32_t shard_first;
    uint32_t shard_count;
    unsigned running_count;
    uint64_t ids[MACHINE_SLOT_COUNT]; /* 0: the slot is free */
};

struct collection *collection_create(const struct pool *pool, struct slice key, struct tag tag, struct tag version,
                                     uint64_t now_ns)
{
    const bool is_name = key.bytes > 1 && key.at[0] == OBJECT_KEY_NAME;
    struct collection *collection = is_name ? calloc(1, sizeof *collection) : NULL;
    if (!collection)
        return NULL;
    collection->shard_first = pool->shard_first;
    collection->shard_count = pool->shard_count;
    const struct areg_call_request request = {
        .kind = AREG_CALL_OBJECT_COLLECT, .key = key.at + 1, .key_bytes = key.bytes - 1};
    const struct machine_options options = {
        .timeout_ms = TIMEOUT_MS,
        .random_seed = now_ns,
        .listing = {.shard_first = pool->shard_first, .shard_count = pool->shard_count},
        .object = {.due_tag = tag, .due_version = version}};
    if (machine_init(&collection->machine, &request, &options, (struct machine_time){.now_ns = now_ns}) == AREG_OK)
        return collection;
    collection_destroy(collection);
    return NULL;
}

void collection_destroy(struct collection *collection)
{
    if (collection)
        machine_fini(&collection->machine);
    free(collection);
}

static void submit(struct collection *collection, struct task *task, struct client *client, uint64_t now_ns)
{
    struct machine *machine = &collection->machine;
    struct client_op op = machine->step.op;
    op.context = task;
    if (op.kind != CLIENT_LIST) {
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
        const bool may_submit = step->kind == MACHINE_SUBMIT && collection->running_count < RUNNING_COUNT_MAX;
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
