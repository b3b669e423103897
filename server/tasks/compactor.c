/*
 * The task that drops tombstones when they pile up, by changing a transactional shard to the same members
 * (docs/use/pools.md, "Deleted keys"). Each member judges by its own store. A later member waits longer, so that
 * usually one acts; two at once are safe, like two admins.
 */
#include "client/map/job.h"
#include "core/base/backoff.h"
#include "core/base/check.h"
#include "core/base/error.h"
#include "core/base/time_units.h"
#include "core/cluster/compaction.h"
#include "core/cluster/copies.h"
#include "server/store/record.h"
#include "server/tasks/places.h"
#include "server/tasks/task.h"

#include <inttypes.h>
#include <stdio.h>

/* A look reads one record. A host without a transactional shard never looks. */
#define LOOK_NS (2 * SECOND)
#define LOOK_SOON_NS (SECOND / 5) /* while tombstones press, or their number changes */
#define REST_NS (3600 * SECOND)   /* between two compactions of a shard, unless the host is short of space */
#define TURN_NS (2 * SECOND)      /* for each earlier member */
#define TURN_FULL_NS (SECOND / 4) /* the same while puts wait for room */
#define TAKEOVER_NS (10 * SECOND) /* the same for a compaction that is pending */
#define RECOUNT_NS (60 * SECOND)  /* while the attempts fail */
#define PATIENCE_NS (5 * SECOND)
#define RETRY_NS SECOND

/* The limit is low, because a member that is down costs an attempt only its greetings. */
static const struct backoff retry_backoff = {.first_ns = RETRY_NS, .max_ns = 4 * RETRY_NS};

enum {
    STUCK_FAILURE_COUNT = 2, /* After so many failures, a shard no longer counts as busy. */
    SHARED_RUN_COUNT = 24,
    SHORT_COUNT_MIN = 16,    /* tombstones of a shard that are worth a change on a host that is short of space, */
    SHORT_VALUES_FACTOR = 4, /* unless it has so many values for each */
    STEP_REGISTER_COUNT = 2048,
};

struct watched {
    const struct config_entry *entry; /* in the snapshot; NULL: the host is no member any more */
    struct config_id id;
    bool is_compacted; /* its configuration is the result of this task */
    bool is_stuck;     /* its run cannot move some registers */
    unsigned failure_count;
    uint32_t joined_index; /* of the latest compaction that the host has joined, and that is not finalized */
    uint64_t seen_ns;      /* when the configuration was new */
    uint64_t due_ns;       /* since when it needs a compaction; 0: it does not */
    uint64_t again_ns;     /* after a failure */
    uint64_t run_id;       /* 0: none */
    uint64_t time_s;       /* of the first attempt, so that later ones make the members join no further configuration */
    uint64_t tombstone_count;
    uint64_t former_count; /* of tombstones, in the configuration before */
    uint64_t value_count;  /* at least so many were there at the last count, */
    uint64_t counted_ns;   /* which was then */
};

struct compactor {
    struct task task;
    struct config_snapshot *configs;
    struct shard_table shards;
    bool is_needed; /* some shard is transactional */
    bool has_pending;
    bool is_short;
    bool is_eager;
    struct place_list runs;
    uint64_t tombstone_count; /* of the host, at the last look */
    uint64_t wall_s;

    /* The store does not count the values of a shard, so they are counted here, in steps. */
    struct watched *counting; /* NULL: none */
    struct watched *chosen;   /* for the next step(); NULL: none */
    uint64_t copy_bytes;      /* of the second records of the counted values */
    unsigned step_count;
    size_t after_bytes;
    uint8_t after[AREG_KEY_BYTES_MAX];
};

static void fini(struct task *task)
{
    struct compactor *self = (struct compactor *)task;
    config_snapshot_unref(self->configs);
    shard_table_fini(&self->shards);
}

static struct watched *watched_at(const struct compactor *self, uint32_t position)
{
    return self->shards.entries[position].slot;
}

static bool has_begun(const struct watched *shard)
{
    return shard->entry && shard->joined_index > shard->entry->index;
}

static void follow_entry(struct compactor *self, struct watched *shard, const struct config_entry *entry)
{
    struct config config;
    if (entry->is_final && config_id_equal(entry->id, shard->id)) {
        shard->entry = entry;
        return;
    }
    config_entry_decode(entry, &config);
    if (!entry->is_final) {
        if (config_is_compaction(&config) && entry->index > shard->joined_index)
            shard->joined_index = entry->index;
        return;
    }
    *shard = (struct watched){.entry = entry,
                              .id = entry->id,
                              .is_compacted = config_is_compaction(&config),
                              .joined_index = shard->joined_index,
                              .run_id = shard->run_id,
                              .former_count = shard->tombstone_count};
    self->counting = self->counting == shard ? NULL : self->counting;
}

static enum areg_error load(struct task *task, const struct task_input *input, struct store_txn *txn)
{
    struct compactor *self = (struct compactor *)task;
    (void)txn;
    self->is_eager = input->is_eager;
    self->shards.slot_bytes = sizeof(struct watched);
    for (uint32_t i = 0; i < input->configs->joined_count; i++)
        if (input->configs->joined[i].kind >= POOL_TRANSACTIONAL &&
            !shard_table_take(&self->shards, input->configs->joined[i].shard))
            return AREG_ENOMEM;
    config_snapshot_unref(self->configs);
    self->configs = config_snapshot_ref(input->configs);
    for (uint32_t i = 0; i < self->shards.count; i++) {
        watched_at(self, i)->entry = NULL;
        watched_at(self, i)->joined_index = 0;
    }
    for (uint32_t i = 0; i < self->configs->joined_count; i++) {
        const struct config_entry *entry = &self->configs->joined[i];
        if (entry->kind >= POOL_TRANSACTIONAL && entry->next != LINK_FINALIZED)
            follow_entry(self, shard_table_find(&self->shards, entry->shard), entry);
    }
    self->is_needed = self->has_pending = false;
    for (uint32_t i = 0; i < self->shards.count; i++) {
        self->is_needed |= watched_at(self, i)->entry != NULL;
        self->has_pending |= has_begun(watched_at(self, i));
    }
    self->counting = self->counting && self->counting->entry ? self->counting : NULL;
    self->chosen = NULL;
    task->wake_ns = self->is_needed ? 0 : UINT64_MAX;
    return AREG_OK;
}

/* ---------------------------------------------------------------- judging */

/* With so many values, copying their records costs more than the tombstones do. */
static uint64_t value_count_max(const struct compactor *self, const struct watched *shard)
{
    return shard->tombstone_count * (self->is_short ? SHORT_VALUES_FACTOR : 1);
}

static bool count_register(struct slice key, const struct stored_register *found, void *arg)
{
    struct compactor *self = arg;
    const struct stored_entry *newest =
        found && found->entry_count > 0 ? &found->entries[found->entry_count - 1] : NULL;
    if (newest && !(newest->entry.flags & ENTRY_TOMBSTONE)) {
        self->counting->value_count++;
        self->copy_bytes += TOMBSTONE_BYTES + key.bytes; /* A larger fragment is shared. */
        self->copy_bytes += newest->fragment_bytes <= FRAGMENT_INLINE_BYTES_MAX ? newest->fragment_bytes : 0;
    }
    self->after_bytes = key.bytes;
    memcpy(self->after, key.at, key.bytes);
    return ++self->step_count < STEP_REGISTER_COUNT;
}

/* The count goes on to twice the limit, so that a few more tombstones do not ask for another one. */
static void count_values(struct compactor *self, struct store_txn *txn, uint64_t now_ns)
{
    struct watched *shard = self->counting;
    uint8_t after[AREG_KEY_BYTES_MAX];
    memcpy(after, self->after, self->after_bytes);
    self->step_count = 0;
    const enum areg_error error = store_register_scan(txn, shard->entry->slot, (struct slice){0},
                                                      slice_borrow(after, self->after_bytes), count_register, self);
    if (!error && self->step_count == STEP_REGISTER_COUNT && shard->value_count < 2 * value_count_max(self, shard))
        return;
    shard->counted_ns = now_ns;
    self->counting = NULL;
    /* Without room, the change would stay pending, and hold up the admin's. */
    if (shard->value_count < value_count_max(self, shard) &&
        (self->copy_bytes == 0 || store_has_room_to_compact(txn, self->copy_bytes))) {
        self->chosen = shard;
    } else {
        shard->again_ns = now_ns + (shard->value_count < value_count_max(self, shard) ? TAKEOVER_NS : RETRY_NS);
        shard->failure_count = 0;
    }
}

/* Whether a compaction is installed. Its proposer may have died. */
static bool is_under_way(const struct watched *shard, struct store_txn *txn)
{
    struct link next;
    struct config config;
    return has_begun(shard) && store_link_get(txn, shard->entry->slot, &next) == AREG_OK &&
           next.status == LINK_PENDING && config_decode(next.descriptor, &config) == AREG_OK &&
           config_is_compaction(&config);
}

/* Values become fewer only by deletes, which add tombstones, so an old count does no lasting harm. */
static bool has_pile(const struct compactor *self, const struct watched *shard, uint64_t now_ns)
{
    const bool has_rested = !shard->is_compacted || now_ns >= shard->seen_ns + REST_NS;
    if (self->is_short ? shard->tombstone_count < (self->is_eager ? 1 : SHORT_COUNT_MIN)
                       : shard->tombstone_count < TOMBSTONE_COUNT_MANY || !has_rested)
        return false;
    if (shard->is_compacted && shard->tombstone_count == shard->former_count && !self->is_eager &&
        now_ns < shard->seen_ns + TAKEOVER_NS) /* The last compaction has dropped none. */
        return false;
    return shard->value_count < value_count_max(self, shard) ||
           now_ns >= shard->counted_ns + (self->is_short ? TAKEOVER_NS : REST_NS);
}

/* Shards that keep failing must not use up the runs. */
static bool goes_before(const struct watched *a, const struct watched *b)
{
    return a->again_ns != b->again_ns ? a->again_ns < b->again_ns : a->tombstone_count > b->tombstone_count;
}

/* Several changes could take the host far past its quota, or share the disk so that none of them ends. */
static bool has_room_for_more(const struct compactor *self, struct store_txn *txn, const struct store_stats *stats,
                              const struct watched *next, unsigned busy_count)
{
    const struct places places = places_for(self->configs->map, next->entry->shard);
    const uint64_t copy_bytes = copies_bytes(stats->index_bytes, stats->register_count, stats->tombstone_count);
    /* A host with room is in no hurry, and another member may be full. */
    const uint8_t percent = self->is_short ? copies_moving_percent(copy_bytes, stats->used_bytes, stats->free_bytes)
                                           : 100 / COPIES_EXCESS_SHARE;
    unsigned slot_count = 0;
    for (uint32_t i = 0; i < self->shards.count; i++)
        slot_count += watched_at(self, i)->entry && places_are_for_pool_of(&places, self->shards.entries[i].shard);
    return busy_count < copies_moving_count_max(percent, slot_count) &&
           store_has_room_to_compact(txn, stats->index_bytes);
}

/* Take up one of the shards for which it is this member's turn. */
static void choose(struct compactor *self, struct store_txn *txn, const struct store_stats *stats, uint64_t now_ns)
{
    struct watched *worst = NULL;
    unsigned busy_count = 0; /* A compaction that keeps failing may lack its quorum, so no other waits for it. */
    for (uint32_t i = 0; i < self->shards.count; i++) {
        struct watched *shard = watched_at(self, i);
        busy_count += shard->run_id != 0 && !shard->is_stuck && shard->failure_count < STUCK_FAILURE_COUNT;
        if (!shard->entry || shard->run_id != 0 ||
            store_tombstones_get(txn, shard->entry->slot, &shard->tombstone_count) != AREG_OK)
            continue;
        shard->seen_ns = shard->seen_ns ? shard->seen_ns : now_ns;
        const bool is_installed = is_under_way(shard, txn);
        const bool is_piled = has_pile(self, shard, now_ns);
        /* A quorum may have accepted a proposal that nobody has installed. Its proposer gets the first turn. */
        const bool is_abandoned = !is_installed && !is_piled && has_begun(shard);
        const bool must_finish = is_installed || is_abandoned;
        const unsigned rank = shard->entry->member_index + is_abandoned;
        busy_count += is_installed && shard->failure_count < STUCK_FAILURE_COUNT;
        if (!must_finish && !is_piled) {
            shard->due_ns = 0;
            continue;
        }
        shard->due_ns = shard->due_ns ? shard->due_ns : now_ns;
        const uint64_t turn_ns = must_finish ? TAKEOVER_NS : stats->is_full ? TURN_FULL_NS : TURN_NS;
        if (now_ns < u64_max(shard->again_ns, shard->due_ns + rank * turn_ns) ||
            !place_list_allows(&self->runs, places_for(self->configs->map, shard->entry->shard), SHARED_RUN_COUNT))
            continue;
        if (must_finish)
            self->chosen = shard;
        else if (!worst || goes_before(shard, worst))
            worst = shard;
    }
    if (!worst || self->chosen || (busy_count > 0 && !has_room_for_more(self, txn, stats, worst, busy_count)))
        return;
    if (worst->failure_count > 0 && now_ns < worst->counted_ns + RECOUNT_NS) {
        self->chosen = worst;
        return;
    }
    self->counting = worst;
    self->after_bytes = self->copy_bytes = worst->value_count = 0;
}

static void look(struct task *task, const struct task_turn *turn, struct store_txn *txn)
{
    struct compactor *self = (struct compactor *)task;
    struct store_stats stats;
    if (!self->is_needed)
        return;
    task_wake_at(task, turn->now_ns + LOOK_NS);
    if (store_stats_get(txn, &stats) != AREG_OK)
        return;
    const bool is_filling = stats.tombstone_count != self->tombstone_count;
    self->tombstone_count = stats.tombstone_count;
    self->wall_s = turn->wall_s;
    self->is_short = self->is_eager || tombstones_press(stats.tombstone_count, stats.used_bytes, stats.free_bytes);
    if (!self->counting && (self->is_short || self->has_pending || stats.tombstone_count >= TOMBSTONE_COUNT_MANY))
        choose(self, txn, &stats, turn->now_ns);
    if (self->counting || self->chosen)
        task_wake_at(task, turn->now_ns + SECOND / 100);
    else if (is_filling || (self->is_short && !self->is_eager))
        task_wake_at(task, turn->now_ns + LOOK_SOON_NS);
    if (self->counting)
        count_values(self, txn, turn->now_ns);
}

/* ---------------------------------------------------------------- acting */

static void put_off(struct watched *shard, uint64_t now_ns)
{
    shard->again_ns = now_ns + backoff_ns(retry_backoff, shard->failure_count++);
}

/* False: the map wants something else, and that change will drop the tombstones, too. */
static bool describe(const struct watched *shard, const struct map *map, struct config *wanted)
{
    config_entry_decode(shard->entry, wanted);
    if (map->serial > 0 && !(map_is_founded(map) && !map->is_paused && map_is_content_with(map, wanted) &&
                             map_wanted_config(map, shard->entry->shard, wanted)))
        return false;
    wanted->time_ns = shard->time_s * SECOND;
    snprintf(wanted->author, sizeof wanted->author, COMPACTION_AUTHOR);
    snprintf(wanted->reason, sizeof wanted->reason, COMPACTION_REASON);
    return true;
}

/* A transfer that has met a lost value does not fail: it waits for the admin. */
static void note_stuck_runs(struct compactor *self, const struct client *client)
{
    struct reconfigure_progress progress;
    for (unsigned i = 0; i < self->runs.count; i++) {
        struct watched *shard = shard_table_find(&self->shards, self->runs.shards[i]);
        shard->is_stuck = client_reconfigure_progress(client, shard->run_id, &progress) && progress.stuck_count > 0;
    }
}

static void step(struct task *task, struct client *client, uint64_t now_ns)
{
    struct compactor *self = (struct compactor *)task;
    struct watched *shard = self->chosen;
    const struct map *map = client_map(client);
    struct config wanted;
    note_stuck_runs(self, client);
    if (!shard)
        return;
    self->chosen = NULL;
    shard->time_s = shard->time_s ? shard->time_s : self->wall_s;
    if (!map || !describe(shard, map, &wanted)) {
        put_off(shard, now_ns);
        return;
    }
    const struct client_op op = {.kind = CLIENT_RECONFIGURE,
                                 .shard = shard->entry->shard,
                                 .deadline_ns = now_ns + PATIENCE_NS,
                                 .context = task,
                                 .change = {.goal = RECONFIGURE_CHANGE,
                                            .wanted = &wanted,
                                            .expected = shard->id,
                                            .map_serial = map->serial,
                                            .sets_pace = map->serial > 0, /* A former rebalancer may have paused it. */
                                            .bytes_per_s = map->bytes_per_s}};
    client_adopt_config(client, now_ns, shard->entry->descriptor);
    if (client_submit(client, now_ns, &op, &shard->run_id) == AREG_OK) {
        place_list_take(&self->runs, op.shard);
    } else {
        shard->run_id = 0;
        put_off(shard, now_ns);
    }
}

static void take_outcome(struct task *task, uint64_t now_ns, const struct client_done *done)
{
    struct compactor *self = (struct compactor *)task;
    for (uint32_t i = 0; i < self->shards.count; i++) {
        struct watched *shard = watched_at(self, i);
        if (shard->run_id != done->id)
            continue;
        struct task_effect line = {.kind = done->error ? TASK_EFFECT_WARNING : TASK_EFFECT_INFO};
        snprintf(line.text, sizeof line.text, "shard %" PRIu32 ": %s%s", self->shards.entries[i].shard,
                 done->error ? "cannot drop its tombstones yet: " : "dropped its tombstones",
                 !done->error      ? ""
                 : done->detail[0] ? done->detail
                                   : error_sentence(done->error));
        if (done->error != AREG_ESTALE && shard->failure_count == 0)
            task_emit(task, &line);
        shard->run_id = 0;
        place_list_give(&self->runs, self->shards.entries[i].shard);
        if (done->error)
            put_off(shard, now_ns);
        else /* The host may not have stored the end of the change yet. */
            shard->again_ns = now_ns + RETRY_NS / 2;
    }
}

static void check(const struct task *task)
{
    const struct compactor *self = (const struct compactor *)task;
    const struct watched *next = self->counting ? self->counting : self->chosen;
    /* It prepares one shard at a time: one of which the host is a member, and which it does not compact already. */
    CHECK(!self->counting || !self->chosen);
    CHECK(!next || (next->entry && next->run_id == 0));
    for (unsigned i = 0; i < self->runs.count; i++) {
        const struct watched *shard = shard_table_find(&self->shards, self->runs.shards[i]);
        CHECK(shard && shard->run_id != 0);
    }
}

const struct task_type compactor_task = {
    .name = "compactor",
    .state_bytes = sizeof(struct compactor),
    .needs_serving = true,
    .fini = fini,
    .load = load,
    .read = look,
    .step = step,
    .done = take_outcome,
    .check = check,
};
