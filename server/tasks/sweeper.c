#include "server/tasks/sweeper.h"

#include "client/call/object/hold.h"
#include "core/base/check.h"
#include "core/base/time_units.h"
#include "core/text/units.h"
#include "server/replica/keep.h"
#include "server/tasks/collection.h"
#include "server/tasks/shard_moves.h"

#include <inttypes.h>
#include <stdio.h>

#define TIMEOUT_NS (2 * SECOND)
/* Between two looks at a hold. A rescue also changes configurations, and each change causes a look. */
#define LOOK_NS (30 * SECOND)
#define LOOK_SOON_NS SECOND
/* The pause between two counts grows with the number of timers, so that counting takes a bounded share of the time. */
#define COUNT_NS SECOND
#define COUNT_NS_PER_TIMER (SECOND / 2000)
enum { STEP_TIMER_COUNT = 512 };

/* Each pool has its own, so that one without a quorum delays no other. */
struct sweep {
    bool is_asked;
    uint32_t slot; /* it goes on in the pool's first configuration from this one on; 0: none runs */
    uint32_t shard;
    unsigned silent_count; /* of the first members of that shard */
    struct member greeted;
    uint64_t greeting_id;
    struct collection *collection;
};

struct object_pool {
    bool is_joined;
    bool is_restored; /* the host has served a configuration from before --accept-data */
    bool has_put;     /* the hold, for that reason */
    uint64_t id;      /* of the running operation on the hold; 0: none */
    uint64_t look_ns;
    struct pool_garbage shown;
    struct pool_garbage counted; /* so far */
    struct sweep sweep;
};

struct sweeper {
    struct task task;
    struct config_snapshot *configs;
    struct shard_table pools; /* by their first shards */
    bool has_pools;
    /* The count. */
    struct store_timer timer;
    uint64_t timer_count;
    uint64_t count_ns;
};

static uint32_t first_shard_of(uint32_t shard)
{
    return shard_pool_number(shard) * POOL_SHARD_SPAN;
}

static struct object_pool *pool_at(const struct sweeper *self, uint32_t position)
{
    return self->pools.entries[position].slot;
}

static void fini(struct task *task)
{
    struct sweeper *self = (struct sweeper *)task;
    config_snapshot_unref(self->configs);
    for (uint32_t i = 0; i < self->pools.count; i++)
        collection_destroy(pool_at(self, i)->sweep.collection);
    shard_table_fini(&self->pools);
}

static enum areg_error load(struct task *task, const struct task_input *input, struct store_txn *txn)
{
    struct sweeper *self = (struct sweeper *)task;
    uint32_t restored_slot;
    struct slice record;
    enum areg_error error = keep_last_slot(txn, &restored_slot);
    error = error ? error : store_meta_get(txn, KEEP_OWES_HOLDS_NAME, &record);
    config_snapshot_unref(self->configs);
    self->configs = config_snapshot_ref(input->configs);
    self->pools.slot_bytes = sizeof(struct object_pool);
    self->has_pools = false;
    for (uint32_t i = 0; i < self->pools.count; i++)
        pool_at(self, i)->is_joined = false;
    for (uint32_t i = 0; i < self->configs->joined_count; i++) {
        const struct config_entry *entry = &self->configs->joined[i];
        if (entry->kind != POOL_OBJECTS || entry->next == LINK_FINALIZED)
            continue;
        struct object_pool *pool = shard_table_take(&self->pools, first_shard_of(entry->shard));
        if (!pool)
            return AREG_ENOMEM;
        self->has_pools = pool->is_joined = true;
        pool->is_restored |= error ? error != AREG_ENOTFOUND : entry->slot <= restored_slot;
        pool->look_ns = task->wake_ns = 0;
    }
    return AREG_OK;
}

/* ---------------------------------------------------------------- holds */

static bool must_put(const struct object_pool *pool)
{
    return pool->is_restored && !pool->has_put;
}

bool sweeper_holds(const struct task *task, uint32_t shard)
{
    const struct object_pool *pool = shard_table_find(&((const struct sweeper *)task)->pools, first_shard_of(shard));
    return !pool || pool->shown.is_held || must_put(pool);
}

static void look_at_holds(struct sweeper *self, struct client *client, uint64_t now_ns)
{
    for (uint32_t i = 0; i < self->pools.count; i++) {
        struct object_pool *pool = pool_at(self, i);
        if (!pool->is_joined || pool->id != 0)
            continue;
        if (pool->look_ns <= now_ns) {
            char key[HOLD_KEY_BYTES];
            struct client_op op = hold_op(must_put(pool) ? CLIENT_PUT : CLIENT_STAT, self->pools.entries[i].shard, key);
            op.deadline_ns = now_ns + TIMEOUT_NS;
            op.context = &self->task;
            const bool is_running = client_submit(client, now_ns, &op, &pool->id) == AREG_OK;
            pool->id = is_running ? pool->id : 0;
            pool->look_ns = now_ns + (is_running ? LOOK_NS : TASK_RETRY_NS);
        }
        task_wake_at(&self->task, pool->look_ns);
    }
}

static void take_hold(struct object_pool *pool, uint64_t now_ns, const struct client_done *done)
{
    pool->id = 0;
    pool->has_put |= done->kind == CLIENT_PUT && !done->error;
    if (!done->error || done->error == AREG_ECORRUPT || done->error == AREG_ENOTFOUND)
        pool->shown.is_held = done->error != AREG_ENOTFOUND;
    if (done->error != AREG_ENOTFOUND)
        pool->look_ns = u64_min(pool->look_ns, now_ns + LOOK_SOON_NS);
}

/* Otherwise each later start would put the holds again. */
static void note_holds(struct sweeper *self)
{
    for (uint32_t i = 0; i < self->pools.count; i++)
        if (pool_at(self, i)->is_joined && must_put(pool_at(self, i)))
            return;
    task_note(&self->task, &(struct request){.kind = MESSAGE_HOLDS_PUT});
}

/* ---------------------------------------------------------------- counting */

/* Each name that lists anything has a timer. */
static void count_name(struct sweeper *self, struct store_txn *txn)
{
    const struct config_entry *entry = config_snapshot_find(self->configs, self->timer.slot);
    struct object_pool *pool =
        entry && entry->is_final ? shard_table_find(&self->pools, first_shard_of(entry->shard)) : NULL;
    struct stored_register held;
    struct slice key;
    if (!pool || store_timer_register(txn, &self->timer, &key, &held) != AREG_OK || held.entry_count == 0)
        return;
    const struct stored_entry *newest = &held.entries[held.entry_count - 1];
    if (newest->due_ms != self->timer.due_ms)
        return;
    const struct summary summary = summary_decode(lineage_attributes(newest->entry.lineage).summary);
    pool->counted.bytes += summary.garbage_bytes;
    pool->counted.upload_count += summary.open_count;
}

static void count_garbage(struct task *task, const struct task_turn *turn, struct store_txn *txn)
{
    struct sweeper *self = (struct sweeper *)task;
    if (!self->has_pools)
        return;
    for (unsigned i = 0; i < STEP_TIMER_COUNT && self->count_ns <= turn->now_ns; i++) {
        if (self->timer_count++ == 0)
            self->timer = store_timer_before(0);
        if (store_timer_next(txn, &self->timer) == AREG_OK) {
            count_name(self, txn);
            continue;
        }
        for (uint32_t j = 0; j < self->pools.count; j++) {
            struct object_pool *pool = pool_at(self, j);
            pool->counted.is_held = pool->shown.is_held;
            pool->shown = pool->counted;
            pool->counted = (struct pool_garbage){0};
        }
        self->count_ns = turn->now_ns + COUNT_NS + self->timer_count * COUNT_NS_PER_TIMER;
        self->timer_count = 0;
    }
    task_wake_at(task, self->count_ns);
}

/* ---------------------------------------------------------------- sweeping */

static void leave_shard(struct sweep *sweep)
{
    sweep->slot++;
    sweep->silent_count = 0;
}

/* A shard is left to the first of its members that is up. One that fails waits for the next scrub. */
static void enter_shard(struct sweeper *self, uint32_t position, struct client *client, uint64_t now_ns)
{
    struct sweep *sweep = &pool_at(self, position)->sweep;
    const uint32_t first = self->pools.entries[position].shard;
    const struct config_entry *entry = self->configs->joined;
    const struct config_entry *const end = entry + self->configs->joined_count;
    while (entry < end && (entry->slot < sweep->slot || !entry->is_final || entry->kind != POOL_OBJECTS ||
                           first_shard_of(entry->shard) != first || sweeper_holds(&self->task, entry->shard)))
        entry++;
    sweep->silent_count = entry < end && entry->slot == sweep->slot ? sweep->silent_count : 0;
    sweep->slot = entry < end ? entry->slot : 0;
    if (entry == end)
        return;
    sweep->shard = entry->shard;
    const struct map_pool *pool = map_pool_of_shard(self->configs->map, entry->shard);
    if (sweep->silent_count < entry->member_index) {
        struct config config;
        config_entry_decode(entry, &config);
        sweep->greeted = config.members[sweep->silent_count];
        const struct client_op op = {.kind = CLIENT_VISIT,
                                     .visit.host = &sweep->greeted,
                                     .deadline_ns = now_ns + TIMEOUT_NS,
                                     .context = &self->task};
        if (client_submit(client, now_ns, &op, &sweep->greeting_id) != AREG_OK)
            sweep->greeting_id = 0;
    } else if (pool) {
        sweep->collection = collection_create_sweep(&pool->pool, entry->shard, now_ns);
    }
    if (sweep->greeting_id == 0 && !sweep->collection)
        leave_shard(sweep);
}

static void end_sweep(struct sweeper *self, struct sweep *sweep, enum areg_error error)
{
    const struct areg_call *result = collection_result(sweep->collection);
    struct task_effect line = {.kind = error ? TASK_EFFECT_WARNING : TASK_EFFECT_INFO};
    char bytes[UNITS_TEXT_BYTES];
    snprintf(line.text, sizeof line.text, "shard %" PRIu32 ": collected %s of garbage%s%s", sweep->shard,
             units_print_bytes(result->freed_bytes, bytes), error ? "; the rest waits for the next scrub: " : "",
             error ? result->detail : "");
    if (error || result->count > 0)
        task_emit(&self->task, &line);
    collection_destroy(sweep->collection);
    sweep->collection = NULL;
    leave_shard(sweep);
}

static void step_sweep(struct sweeper *self, uint32_t position, struct client *client, uint64_t now_ns)
{
    struct sweep *sweep = &pool_at(self, position)->sweep;
    while (sweep->greeting_id == 0 && (sweep->slot > 0 || sweep->is_asked)) {
        enum areg_error error;
        if (sweep->slot == 0) {
            sweep->slot = 1;
            sweep->is_asked = false;
        }
        if (!sweep->collection)
            enter_shard(self, position, client, now_ns);
        else if (collection_step(sweep->collection, &self->task, client, now_ns, &error))
            end_sweep(self, sweep, error);
        else
            return;
    }
}

static void take_greeting(struct sweep *sweep, const struct client_done *done)
{
    sweep->greeting_id = 0;
    if (shard_moves_state(&sweep->greeted.id, sweep->greeted.incarnation, done) == MEMBER_UP)
        leave_shard(sweep);
    else
        sweep->silent_count++;
}

/* ---------------------------------------------------------------- the task */

static void step(struct task *task, struct client *client, uint64_t now_ns)
{
    struct sweeper *self = (struct sweeper *)task;
    look_at_holds(self, client, now_ns);
    for (uint32_t i = 0; i < self->pools.count; i++) {
        pool_at(self, i)->sweep.is_asked |= task->is_asked;
        step_sweep(self, i, client, now_ns);
    }
    task->is_asked = false;
}

static void take_outcome(struct task *task, uint64_t now_ns, const struct client_done *done)
{
    struct sweeper *self = (struct sweeper *)task;
    for (uint32_t i = 0; i < self->pools.count; i++) {
        struct object_pool *pool = pool_at(self, i);
        if (collection_take(pool->sweep.collection, now_ns, done))
            return;
        if (pool->id == done->id)
            take_hold(pool, now_ns, done);
        if (pool->sweep.greeting_id == done->id)
            take_greeting(&pool->sweep, done);
    }
    if (done->kind == CLIENT_PUT)
        note_holds(self);
}

static void show_status(const struct task *task, struct task_status *status)
{
    const struct sweeper *self = (const struct sweeper *)task;
    status->garbage.count = 0;
    for (uint32_t i = 0; i < self->pools.count && status->garbage.count < POOL_COUNT_MAX; i++) {
        if (!pool_at(self, i)->is_joined)
            continue;
        struct pool_garbage *garbage = &status->garbage.pools[status->garbage.count++];
        *garbage = pool_at(self, i)->shown;
        garbage->shard_first = self->pools.entries[i].shard;
        garbage->is_held = sweeper_holds(task, garbage->shard_first);
    }
}

static void check(const struct task *task)
{
    const struct sweeper *self = (const struct sweeper *)task;
    for (uint32_t i = 0; i < self->pools.count; i++) {
        const struct object_pool *pool = pool_at(self, i);
        const struct sweep *sweep = &pool->sweep;
        CHECK(!pool->is_joined || self->has_pools);
        CHECK(!pool->has_put || pool->is_restored);
        /* A sweep greets the earlier members of a shard before it collects there. */
        CHECK(sweep->greeting_id == 0 || !sweep->collection);
        CHECK(sweep->slot > 0 || (sweep->greeting_id == 0 && !sweep->collection));
    }
}

const struct task_type sweeper_task = {
    .name = "sweeper",
    .state_bytes = sizeof(struct sweeper),
    .needs_serving = true,
    .fini = fini,
    .load = load,
    .read = count_garbage,
    .step = step,
    .done = take_outcome,
    .status = show_status,
    .check = check,
};
