/*
 * The task that keeps two copies of the map alike: the host's stored one, and that of the engine that all tasks use. So
 * a map that any task reads or writes is stored, and greetings spread it from there (server/replica/map_sync.h).
 */
#include "core/base/check.h"
#include "server/replica/map_sync.h"
#include "server/tasks/task.h"

/* The writer may drop a note, or be busy. */
#define AGAIN_NS UINT64_C(1000000000)

struct map_relay {
    struct task task;
    struct map *stored; /* counted */
    uint64_t noted_serial;
    uint64_t again_ns; /* of the next note with that number */
};

static void fini(struct task *task)
{
    map_unref(((struct map_relay *)task)->stored);
}

static enum areg_error load(struct task *task, const struct task_input *input, struct store_txn *txn)
{
    (void)txn;
    struct map_relay *relay = (struct map_relay *)task;
    map_unref(relay->stored);
    relay->stored = map_ref(input->configs->map);
    return AREG_OK;
}

static void step(struct task *task, struct client *client, uint64_t now_ns)
{
    struct map_relay *relay = (struct map_relay *)task;
    const struct map *known = client_map(client);
    if (!known || known->serial == relay->stored->serial)
        return;
    if (known->serial < relay->stored->serial) {
        client_adopt_map(client, now_ns, relay->stored);
        return;
    }
    if (known->serial != relay->noted_serial || now_ns >= relay->again_ns) {
        const struct request note = map_sync_write_of(known->encoded);
        task_note(task, &note);
        relay->noted_serial = known->serial;
        relay->again_ns = now_ns + AGAIN_NS;
    }
    task_wake_at(task, relay->again_ns);
}

static void check(const struct task *task)
{
    const struct map_relay *relay = (const struct map_relay *)task;
    /* Every note has a time at which it is repeated. */
    CHECK((relay->noted_serial != 0) == (relay->again_ns != 0));
}

const struct task_type map_relay_task = {
    .name = "copy of the map",
    .state_bytes = sizeof(struct map_relay),
    .fini = fini,
    .load = load,
    .step = step,
    .check = check,
};
