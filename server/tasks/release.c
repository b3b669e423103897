/*
 * Frees the data that a host has kept of a configuration that was retired without it (server/replica/keep.h). The data
 * may be the only copy until a quorum of the shard's latest configuration has answered a listing. With LDR that shows
 * only the directories, so the task also reads one value.
 */
#include "core/base/check.h"
#include "core/register/key_page.h"
#include "server/tasks/config_poll.h"

/* An admin who has forgotten --accept-data gets this long to stop the host. */
#define GRACE_NS UINT64_C(60000000000)
/* The timeout of an operation, and the pause after it. */
#define PATIENCE_NS UINT64_C(10000000000)
/* The list of shards follows the configurations at most this often, since each time costs a walk through them. */
#define FOLLOW_NS UINT64_C(1000000000)
enum { RUNNING_COUNT_MAX = 8 };

struct kept_shard {
    bool is_kept;           /* otherwise it is removed when no operation runs */
    bool has_replicas;      /* `asked` has an LDR code */
    struct config_id asked; /* by the last listing */
    struct slice key;       /* counted: to be read next; empty: none */
    uint64_t due_ns;        /* 0: not chosen yet */
    uint64_t id;            /* of the running operation; 0: none */
};

struct release {
    struct task task;
    struct config_snapshot *configs; /* counted */
    struct shard_table shards;       /* of struct kept_shard */
    uint32_t next;                   /* the place in `shards` whose turn it is */
    unsigned running_count;
    uint64_t due_ns; /* of the earliest */
    bool must_follow;
    uint64_t follow_ns; /* not before */
};

static void fini(struct task *task)
{
    struct release *self = (struct release *)task;
    for (uint32_t i = 0; i < self->shards.count; i++)
        slice_unref(&((struct kept_shard *)self->shards.entries[i].slot)->key);
    shard_table_fini(&self->shards);
    config_snapshot_unref(self->configs);
}

static enum areg_error load(struct task *task, const struct task_input *input, struct store_txn *txn)
{
    (void)txn;
    struct release *self = (struct release *)task;
    self->shards.slot_bytes = sizeof(struct kept_shard);
    config_snapshot_unref(self->configs);
    self->configs = config_snapshot_ref(input->configs);
    self->must_follow = true;
    return AREG_OK;
}

static void announce(struct task *task)
{
    const struct task_effect effect = {
        .kind = TASK_EFFECT_WARNING,
        .text = "a change without this host has retired some of its data. The host keeps that data for a minute, and "
                "until a quorum serves the later configuration. If this directory is a restored copy, stop the host "
                "now, and run: aregd --accept-data DIR"};
    (void)task_emit(task, &effect);
}

/* False: out of memory. */
static bool follow(struct release *self, uint64_t now_ns)
{
    const struct config_snapshot *configs = self->configs;
    bool is_announced = self->shards.count > 0;
    for (uint32_t i = 0; i < self->shards.count; i++)
        ((struct kept_shard *)self->shards.entries[i].slot)->is_kept = false;
    for (const struct config_entry *entry = configs->joined; entry < configs->joined + configs->joined_count; entry++) {
        const struct config_entry *final = entry->awaits_release ? config_snapshot_final(configs, entry->shard) : NULL;
        if (!final || map_has_dropped(configs->map, entry->shard))
            continue;
        struct kept_shard *shard = shard_table_take(&self->shards, entry->shard);
        if (!shard)
            return false;
        shard->is_kept = true;
        /* A member of the later configuration has only missed the end of the change. */
        const bool has_left = final->member_index >= MEMBER_COUNT_MAX;
        if (shard->due_ns == 0)
            shard->due_ns = now_ns + (has_left ? GRACE_NS : 0);
        if (has_left && !is_announced)
            announce(&self->task);
        is_announced |= has_left;
    }
    self->due_ns = 0;
    return true;
}

static void ask(struct release *self, struct client *client, uint64_t now_ns, const struct shard_entry *entry)
{
    struct kept_shard *shard = entry->slot;
    const struct config_entry *final = config_snapshot_final(self->configs, entry->shard);
    struct client_op op = {.shard = entry->shard, .deadline_ns = now_ns + PATIENCE_NS, .context = &self->task};
    shard->due_ns = now_ns + PATIENCE_NS;
    if (!final)
        return;
    if (shard->key.bytes > 0) {
        op.kind = CLIENT_GET;
        op.key = shard->key;
        op.is_in_shard = true;
    } else {
        struct config config;
        config_entry_decode(final, &config);
        shard->asked = final->id;
        shard->has_replicas = config.code.dap == DAP_LDR;
        op.kind = CLIENT_LIST;
        op.move.source = final->descriptor;
        op.list.key_count_max = 1;
    }
    if (client_submit(client, now_ns, &op, &shard->id) != AREG_OK)
        shard->id = 0;
    self->running_count += shard->id != 0;
    slice_unref(&shard->key);
}

static void remove_released(struct shard_table *shards)
{
    for (uint32_t i = shards->count; i-- > 0;) {
        struct kept_shard *shard = shards->entries[i].slot;
        if (shard->is_kept || shard->id != 0)
            continue;
        slice_unref(&shard->key);
        shard_table_remove(shards, shards->entries[i].shard);
    }
}

/* In turn, or shards without a quorum could hold up the others for ever. */
static void ask_due(struct release *self, struct client *client, uint64_t now_ns)
{
    const uint32_t first = self->next;
    self->due_ns = UINT64_MAX;
    for (uint32_t i = 0; i < self->shards.count && self->running_count < RUNNING_COUNT_MAX; i++) {
        const uint32_t at = (first + i) % self->shards.count;
        const struct kept_shard *shard = self->shards.entries[at].slot;
        if (shard->id == 0 && shard->due_ns <= now_ns) {
            ask(self, client, now_ns, &self->shards.entries[at]);
            self->next = at + 1;
        }
        if (shard->id == 0)
            self->due_ns = u64_min(self->due_ns, shard->due_ns);
    }
}

static void step(struct task *task, struct client *client, uint64_t now_ns)
{
    struct release *self = (struct release *)task;
    if (self->must_follow && self->follow_ns <= now_ns) {
        self->follow_ns = now_ns + FOLLOW_NS;
        self->must_follow = !follow(self, now_ns);
    }
    if (self->must_follow)
        task_wake_at(task, self->follow_ns);
    if (self->due_ns <= now_ns) {
        remove_released(&self->shards);
        ask_due(self, client, now_ns);
    }
    task_wake_at(task, self->due_ns);
}

/* A note that the writer drops is sent again after the pause. */
static void take_outcome(struct task *task, uint64_t now_ns, const struct client_done *done)
{
    struct release *self = (struct release *)task;
    const struct shard_entry *entry = self->shards.entries;
    while (((struct kept_shard *)entry->slot)->id != done->id)
        entry++;
    struct kept_shard *shard = entry->slot;
    shard->id = self->due_ns = 0;
    shard->due_ns = now_ns + PATIENCE_NS;
    self->running_count--;
    config_poll_hear(task, done);
    if (done->error != AREG_OK && done->error != AREG_ENOTFOUND)
        return;
    struct listed_key first;
    struct bytes_reader reader = bytes_reader_on(done->page.at, done->page.bytes);
    if (done->kind == CLIENT_LIST && shard->has_replicas && key_page_get(&reader, &first) == AREG_OK) {
        shard->key = slice_copy(first.key);
        shard->due_ns = shard->key.owner ? now_ns : shard->due_ns;
        return;
    }
    (void)task_note(task, &(struct request){.kind = MESSAGE_RELEASE, .shard = entry->shard, .config = shard->asked});
}

static void check(const struct task *task)
{
    const struct release *self = (const struct release *)task;
    unsigned running_count = 0;
    for (uint32_t i = 0; i < self->shards.count; i++) {
        const struct kept_shard *shard = self->shards.entries[i].slot;
        CHECK(shard->id == 0 || !shard->key.owner); /* The outcome may store another key. */
        running_count += shard->id != 0;
    }
    CHECK(running_count == self->running_count && running_count <= RUNNING_COUNT_MAX);
}

const struct task_type release_task = {
    .name = "release of kept data",
    .state_bytes = sizeof(struct release),
    .fini = fini,
    .load = load,
    .step = step,
    .done = take_outcome,
    .check = check,
};
