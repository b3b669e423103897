#include "server/tasks/collection.h"

#include "client/call/object/hold.h"

#include <stdlib.h>

/* Few operations at once, because many collections may run beside the host's other tasks. */
enum { RUNNING_COUNT_MAX = 4, TIMEOUT_MS = 10000 };

struct collection {
    struct machine machine;
    bool may_write;   /* no hold was found since the last read of a name */
    uint64_t hold_id; /* of the running look for one; 0: none */
};

/* ---------------------------------------------------------------- holds */

static const char *hold_detail(enum areg_error error)
{
    return error ? "the map's shard cannot be read" : "collection is on hold";
}

/* A write waits for a look at the hold. */
static bool submit(struct runner *runner, struct client *client, struct submission *submission)
{
    struct collection *collection = runner->driver.arg;
    const enum client_op_kind kind = submission->op.kind;
    if (collection->hold_id)
        return false;
    if (collection->may_write || (kind != CLIENT_PUT && kind != CLIENT_DEL)) {
        collection->may_write &= kind != CLIENT_GET && kind != CLIENT_STAT;
        submission_send(submission, client);
        return true;
    }
    char key[HOLD_KEY_BYTES];
    struct client_op look = hold_op(CLIENT_STAT, runner->pool.first, key);
    look.deadline_ns = submission->op.deadline_ns;
    look.context = submission->op.context;
    const enum areg_error error = client_submit(client, submission->now_ns, &look, &collection->hold_id);
    if (!error)
        return false;
    collection->hold_id = 0;
    submission->error = AREG_EBUSY;
    submission->detail = hold_detail(error);
    return true;
}

static void take_hold(struct collection *collection, struct machine_time time, enum areg_error error)
{
    collection->hold_id = 0;
    collection->may_write = error == AREG_ENOTFOUND;
    if (!collection->may_write)
        machine_resume(&collection->machine, time, AREG_EBUSY, hold_detail(error));
}

/* ---------------------------------------------------------------- life */

static struct collection *create(const struct pool *pool, struct slice name, struct machine_options options,
                                 uint64_t now_ns)
{
    struct collection *collection = calloc(1, sizeof *collection);
    if (!collection)
        return NULL;
    const struct areg_call_request request = {
        .kind = AREG_CALL_OBJECT_COLLECT, .key = name.at, .key_bytes = name.bytes};
    options.timeout_ms = TIMEOUT_MS;
    options.random_seed = now_ns;
    if (machine_init(&collection->machine, &request, &options, (struct machine_time){.now_ns = now_ns}) != AREG_OK) {
        collection_destroy(collection);
        return NULL;
    }
    struct runner *runner = &collection->machine.runner;
    runner->pool = (struct shard_range){pool->shard_first, pool->shard_count};
    runner->driver = (struct runner_driver){
        .arg = collection, .submit = submit, .running_count_max = RUNNING_COUNT_MAX, .retry_ns = TASK_RETRY_NS};
    return collection;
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

bool collection_step(struct collection *collection, struct task *task, struct client *client, uint64_t now_ns,
                     enum areg_error *error)
{
    struct runner *runner = &collection->machine.runner;
    runner->driver.context = task;
    runner_run(runner, client, (struct machine_time){.now_ns = now_ns});
    task_wake_at(task, runner_wake_ns(runner));
    *error = collection->machine.result.error;
    return collection->machine.step.kind == MACHINE_DONE && runner_running_count(runner) == 0;
}

bool collection_take(struct collection *collection, uint64_t now_ns, const struct client_done *done)
{
    const struct machine_time time = {.now_ns = now_ns};
    if (!collection || collection->hold_id != done->id)
        return collection && runner_take(&collection->machine.runner, time, done);
    take_hold(collection, time, done->error);
    return true;
}
