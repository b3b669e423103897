/*
 * The task that counts the keys and bytes of each pool, for `status` and the metrics. The store has only totals, and
 * counters for each shard would cost every write. So this reads the records again whenever the totals have changed, and
 * rests in between.
 */
#include "core/base/time_units.h"
#include "core/register/lineage.h"
#include "core/register/summary.h"
#include "server/tasks/task.h"

#include <string.h>

enum { STEP_REGISTER_COUNT = 1024 };
#define LOOK_NS SECOND
#define STEP_PAUSE_NS MS
/* The rest after a count. A record takes about 0.3 us, so the task needs 1 % of a core. */
#define REGISTER_REST_NS (30 * US)

struct usage {
    struct task task;
    struct config_snapshot *configs; /* one reference */
    bool has_new_configs;
    struct store_stats totals; /* when the last count began */
    uint64_t due_ns;
    struct usage_status shown;

    /* The count that runs. */
    bool is_counting;
    struct usage_status counted;
    uint32_t slot;          /* the next one, or the one that it is in */
    struct pool_usage part; /* of that slot */
    bool has_objects;
    unsigned step_count;
    size_t after_bytes;
    uint8_t after[AREG_KEY_BYTES_MAX];
};

static void fini(struct task *task)
{
    config_snapshot_unref(((struct usage *)task)->configs);
}

static enum areg_error load(struct task *task, const struct task_input *input, struct store_txn *txn)
{
    (void)txn;
    struct usage *self = (struct usage *)task;
    self->has_new_configs |= input->configs != self->configs;
    config_snapshot_ref(input->configs);
    config_snapshot_unref(self->configs);
    self->configs = input->configs;
    task_wake_at(task, self->due_ns);
    return AREG_OK;
}

static void show_status(const struct task *task, struct task_status *status)
{
    status->usage = ((const struct usage *)task)->shown;
}

/* ---------------------------------------------------------------- counting */

static bool is_key(const struct usage *self, struct slice key, const struct entry *newest)
{
    const struct attributes attributes = lineage_attributes(newest->lineage);
    if (self->has_objects)
        return key.at[0] == OBJECT_KEY_NAME && summary_decode(attributes.summary).is_visible;
    return !attributes.intent.was_absent;
}

static bool count_register(struct slice key, const struct stored_register *found, void *arg)
{
    struct usage *self = arg;
    for (uint32_t i = 0; found && i < store_fragment_count(found); i++)
        self->part.fragment_bytes += store_fragment_at(found, i)->fragment_bytes;
    const struct entry *newest = found && found->entry_count > 0 ? &found->entries[found->entry_count - 1].entry : NULL;
    if (newest && !(newest->flags & ENTRY_TOMBSTONE)) {
        self->part.key_count += is_key(self, key, newest);
        self->part.value_bytes += newest->value_bytes;
    }
    self->after_bytes = key.bytes;
    memcpy(self->after, key.at, key.bytes);
    return ++self->step_count < STEP_REGISTER_COUNT;
}

static void add_part(struct usage_status *status, const struct pool_usage *part, uint32_t shard_first)
{
    struct pool_usage *pool = status->pools;
    while (pool < status->pools + status->count && pool->shard_first != shard_first)
        pool++;
    if (pool == status->pools + POOL_COUNT_MAX)
        return;
    status->count += pool == status->pools + status->count;
    pool->shard_first = shard_first;
    pool->slot_count++;
    pool->key_count += part->key_count;
    pool->value_bytes += part->value_bytes;
    pool->fragment_bytes += part->fragment_bytes;
}

static void begin_slot(struct usage *self, uint32_t slot)
{
    self->slot = slot;
    self->part = (struct pool_usage){0};
    self->after_bytes = 0;
}

/* Returns whether the count is complete. Configurations may come and go meanwhile; a successor has a larger slot. */
static bool count_some(struct usage *self, struct store_txn *txn)
{
    const struct config_snapshot *configs = self->configs;
    uint8_t after[AREG_KEY_BYTES_MAX];
    self->step_count = 0;
    for (const struct config_entry *entry = configs->joined; entry < configs->joined + configs->joined_count; entry++) {
        const struct map_pool *pool = entry->slot >= self->slot ? map_pool_of_shard(configs->map, entry->shard) : NULL;
        if (!pool || !entry->is_final || entry->shard == MAP_SHARD)
            continue;
        if (entry->slot > self->slot)
            begin_slot(self, entry->slot);
        self->has_objects = pool->pool.kind == POOL_OBJECTS;
        memcpy(after, self->after, self->after_bytes);
        const enum areg_error error = store_register_scan(txn, entry->slot, (struct slice){0},
                                                          slice_borrow(after, self->after_bytes), count_register, self);
        if (!error && self->step_count >= STEP_REGISTER_COUNT)
            return false;
        if (!error)
            add_part(&self->counted, &self->part, pool->pool.shard_first);
        begin_slot(self, entry->slot + 1);
    }
    return true;
}

static bool has_changed(const struct store_stats *before, const struct store_stats *now)
{
    return now->register_count != before->register_count || now->tombstone_count != before->tombstone_count ||
           now->fragment_bytes != before->fragment_bytes;
}

static void read_store(struct task *task, const struct task_turn *turn, struct store_txn *txn)
{
    struct usage *self = (struct usage *)task;
    struct store_stats totals;
    if (turn->now_ns < self->due_ns) {
        task_wake_at(task, self->due_ns);
        return;
    }
    self->due_ns = turn->now_ns + LOOK_NS;
    if (!self->is_counting && store_stats_get(txn, &totals) == AREG_OK &&
        (self->has_new_configs || has_changed(&self->totals, &totals))) {
        self->totals = totals;
        self->has_new_configs = false;
        self->is_counting = true;
        self->counted = (struct usage_status){0};
        begin_slot(self, 0);
    }
    if (self->is_counting && count_some(self, txn)) {
        self->is_counting = false;
        self->shown = self->counted;
        self->due_ns += self->totals.register_count * REGISTER_REST_NS;
    } else if (self->is_counting) {
        self->due_ns = turn->now_ns + STEP_PAUSE_NS;
    }
    task_wake_at(task, self->due_ns);
}

const struct task_type usage_task = {
    .name = "usage",
    .state_bytes = sizeof(struct usage),
    .needs_serving = true,
    .fini = fini,
    .load = load,
    .read = read_store,
    .status = show_status,
};
