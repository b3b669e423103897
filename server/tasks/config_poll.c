#include "server/tasks/config_poll.h"

#include "core/base/check.h"
#include "core/plant.h"
#include "server/tasks/places.h"

#include <string.h>

/* The delay of the first poll: soon after the start, but not while the host is busy starting. */
#define FIRST_NS UINT64_C(2000000000)
/* The list of shards follows the configurations at most this often, since each time costs a walk through them. */
#define FOLLOW_NS UINT64_C(1000000000)
/* A time that has passed. */
#define AT_ONCE_NS UINT64_C(1)
/* The timeout of one poll. A failed poll is repeated at the next interval. */
#define PATIENCE_NS UINT64_C(10000000000)

struct shard_poll {
    bool is_polled;        /* otherwise it is removed when no operation runs */
    bool is_refused;       /* the latest configuration names another incarnation of the host */
    uint32_t noted_index;  /* of the finalized configuration in its last note */
    uint32_t missed_index; /* of the last finalized configuration that the host was found not to have joined */
    uint64_t noted_load;   /* `load_count` then. After a load the note is repeated: the writer may have dropped it */
    uint64_t due_ns;       /* 0: not chosen yet */
    uint64_t id;           /* of the running operation; 0: none */
};

struct config_poll {
    struct task task;
    bool is_blank;                   /* the host has no configuration at all */
    struct shard_table shards;       /* of struct shard_poll */
    uint64_t due_ns;                 /* of the earliest */
    struct config_snapshot *configs; /* counted */
    struct place_list running;       /* or a pool that is down could fill the engine, which all tasks share */
    uint64_t load_count;
    unsigned host_count; /* of the map that was followed last */
    bool must_follow;
    uint64_t follow_ns; /* not before */
};

static void fini(struct task *task)
{
    shard_table_fini(&((struct config_poll *)task)->shards);
    config_snapshot_unref(((struct config_poll *)task)->configs);
}

static struct shard_poll *want(struct config_poll *poll, uint32_t number)
{
    struct shard_poll *shard = shard_table_take(&poll->shards, number);
    if (shard)
        shard->is_polled = true;
    if (shard && shard->due_ns == 0)
        poll->due_ns = 0;
    return shard;
}

/*
 * Whether the host lacks the configuration that the map wants. It needs that also if it is no member: clients of 0.1.0
 * ask only their seeds for the shards of the cluster file, and the members of an old configuration stay contacts.
 */
static bool is_stale(const struct config_snapshot *configs, uint32_t shard)
{
    const struct config_entry *final = config_snapshot_final(configs, shard);
    struct config config;
    if (!final)
        return shard_is_genesis(shard);
    config_entry_decode(final, &config);
    return !map_is_content_with(configs->map, &config);
}

/* A host that has lost its disk has not joined the shards that name it. Without a map, any shard may be such a one. */
static bool want_others(struct config_poll *poll, const struct config_snapshot *configs)
{
    const struct map *map = configs->map;
    const int own = map_host_index(map, &poll->task.host->self.host);
    const bool has_host_left = map->host_count < poll->host_count; /* It may be switched off now. */
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        for (uint32_t i = 0; i < pool->pool.shard_count && pool->state == POOL_READY; i++) {
            const uint32_t shard = pool->pool.shard_first + i;
            const bool is_named =
                pool->shards ? own >= 0 && memchr(pool->shards[i].members, own, pool->pool.code.n) : poll->is_blank;
            const bool is_behind = pool->shards && is_stale(configs, shard);
            if (!is_named && !is_behind)
                continue;
            struct shard_poll *wanted = want(poll, shard);
            if (!wanted)
                return false;
            if (is_behind && has_host_left)
                wanted->due_ns = poll->due_ns = AT_ONCE_NS;
        }
    }
    poll->host_count = map->host_count;
    return true;
}

static bool has_joined(const struct config_snapshot *configs, struct config_id id)
{
    for (uint32_t i = 0; i < configs->joined_count; i++)
        if (config_id_equal(configs->joined[i].id, id))
            return true;
    return false;
}

/* The host may join such a shard late. It looks once for each finalization that it learns of, and then as usual. */
static bool want_missed(struct config_poll *poll, const struct config_snapshot *configs)
{
    for (const struct config_entry *final = configs->final; final < configs->final + configs->final_count; final++) {
        if (final->named_incarnation != poll->task.host->self.incarnation ||
            map_has_dropped(configs->map, final->shard) || has_joined(configs, final->id))
            continue;
        struct shard_poll *shard = want(poll, final->shard);
        if (!shard)
            return false;
        if (shard->missed_index != final->index)
            shard->due_ns = poll->due_ns = AT_ONCE_NS;
        shard->missed_index = final->index;
    }
    return true;
}

static enum areg_error load(struct task *task, const struct task_input *input, struct store_txn *txn)
{
    (void)txn;
    struct config_poll *poll = (struct config_poll *)task;
    poll->shards.slot_bytes = sizeof(struct shard_poll);
    config_snapshot_unref(poll->configs);
    poll->configs = config_snapshot_ref(input->configs);
    poll->load_count++;
    poll->must_follow = true;
    return AREG_OK;
}

/* False: out of memory. */
static bool follow(struct config_poll *poll)
{
    const struct config_snapshot *configs = poll->configs;
    struct shard_table *shards = &poll->shards;
    poll->is_blank = configs->joined_count == 0;
    for (uint32_t i = 0; i < shards->count; i++) {
        struct shard_poll *shard = shards->entries[i].slot;
        shard->is_polled = shard->is_refused && !map_has_dropped(configs->map, shards->entries[i].shard);
    }
    bool has_memory = want_others(poll, configs) && want_missed(poll, configs);
    for (uint32_t i = 0; i < configs->joined_count && has_memory; i++)
        has_memory = map_has_dropped(configs->map, configs->joined[i].shard) || want(poll, configs->joined[i].shard);
    for (uint32_t i = shards->count; i-- > 0 && has_memory;) {
        struct shard_poll *shard = shards->entries[i].slot;
        if (!shard->is_polled && shard->id == 0)
            shard_table_remove(shards, shards->entries[i].shard);
    }
    return has_memory;
}

static void poll_shard(struct task *task, struct client *client, uint64_t now_ns, const struct shard_entry *entry)
{
    struct shard_poll *shard = entry->slot;
    const struct client_op op = {.kind = CLIENT_RECONFIGURE,
                                 .change.goal = RECONFIGURE_LOOK,
                                 .shard = entry->shard,
                                 .deadline_ns = now_ns + PATIENCE_NS,
                                 .context = task};
    struct config_poll *poll = (struct config_poll *)task;
    if (!place_list_allows(&poll->running, places_for(poll->configs->map, entry->shard), PLACES_SHARED_COUNT_MAX)) {
        shard->due_ns = now_ns + TASK_RETRY_NS;
        return;
    }
    /* Spread the shards over time, so that the host does not poll all of them at once. */
    shard->due_ns = now_ns + CONFIG_POLL_NS + (entry->shard % 64) * (CONFIG_POLL_NS / 512);
    if (shard->id != 0)
        return;
    if (client_submit(client, now_ns, &op, &shard->id) == AREG_OK)
        place_list_take(&poll->running, entry->shard);
    else
        shard->id = 0;
}

static void step(struct task *task, struct client *client, uint64_t now_ns)
{
    struct config_poll *poll = (struct config_poll *)task;
    if (poll->must_follow && poll->follow_ns <= now_ns) {
        poll->follow_ns = now_ns + FOLLOW_NS;
        poll->must_follow = !follow(poll);
    }
    if (poll->must_follow)
        task_wake_at(task, poll->follow_ns);
    if (poll->is_blank && !client_cluster(client)) {
        task_wake_at(task, now_ns + FIRST_NS);
        return;
    }
    const bool is_due = poll->due_ns <= now_ns;
    poll->due_ns = is_due ? UINT64_MAX : poll->due_ns;
    for (uint32_t i = 0; is_due && i < poll->shards.count; i++) {
        struct shard_poll *shard = poll->shards.entries[i].slot;
        if (shard->due_ns == 0)
            shard->due_ns = now_ns + FIRST_NS;
        if (shard->due_ns <= now_ns)
            poll_shard(task, client, now_ns, &poll->shards.entries[i]);
        poll->due_ns = u64_min(poll->due_ns, shard->due_ns);
    }
    task_wake_at(task, poll->due_ns);
}

/* What is not reported for lack of memory is found again by the next poll. */
static void hear(struct task *task, struct slice descriptor)
{
    struct config_poll *poll = (struct config_poll *)task;
    struct config current;
    struct shard_poll *shard = config_decode(descriptor, &current) == AREG_OK ? want(poll, current.shard) : NULL;
    if (!shard)
        return;

    /* After "replace s3 s3", a host that has lost its disk is a member under its own incarnation again. */
    const int own = config_member_index(&current, &task->host->self.host);
    const uint64_t incarnation = own >= 0 ? current.members[own].incarnation : 0;
    const struct task_effect lost = {.kind = TASK_EFFECT_DATA_LOST, .lost = {current.shard, current.id}};
    shard->is_refused = incarnation != 0 && incarnation != task->host->self.incarnation &&
                        (shard->is_refused || task_emit(task, &lost));

    const struct request note = {
        .kind = MESSAGE_FINALIZE, .shard = current.shard, .config = current.id, .descriptor = descriptor};
    const struct config_entry *final = config_snapshot_final(poll->configs, current.shard);
    const bool is_noted = shard->noted_load == poll->load_count && shard->noted_index >= current.index;
    if ((final && final->index >= current.index) || is_noted || !task_note(task, &note))
        return;
    shard->noted_index = current.index;
    shard->noted_load = poll->load_count;
}

/*
 * If no other member serves the configuration, all may be old copies of directories that have served it. Together they
 * would pass for an empty quorum. Returns whether the host is to join.
 */
static bool join_if_missed(struct task *task, const struct client_done *done, struct slice descriptor)
{
    const struct registration *self = &task->host->self;
    struct config config;
    const int own = config_decode(descriptor, &config) == AREG_OK ? config_member_index(&config, &self->host) : -1;
    if (own < 0 || config.members[own].incarnation != self->incarnation ||
        has_joined(((struct config_poll *)task)->configs, config.id) ||
        (done->members.bits == 0 && !PLANTED(PLANT_JOINS_LATE_ALONE)))
        return false;
    const struct request note = {
        .kind = MESSAGE_JOIN_LATE, .shard = config.shard, .config = config.id, .descriptor = descriptor};
    return task_note(task, &note);
}

void config_poll_hear(struct task *other, const struct client_done *done)
{
    if (done->error == AREG_ESTALE && done->current.bytes > 0)
        hear(other->siblings[TASK_CONFIG_POLL], done->current);
}

static void take_outcome(struct task *task, uint64_t now_ns, const struct client_done *done)
{
    (void)now_ns;
    const struct shard_entry *entry = ((struct config_poll *)task)->shards.entries;
    while (((struct shard_poll *)entry->slot)->id != done->id)
        entry++;
    ((struct shard_poll *)entry->slot)->id = 0;
    place_list_give(&((struct config_poll *)task)->running, entry->shard);
    /*
     * A configuration may lack a quorum until this host has joined it, also for the transfer to a pending one. A look
     * finds a pending one only after a deciding quorum of the current one has answered.
     */
    if (join_if_missed(task, done, done->current) || done->error == AREG_OK)
        hear(task, done->current);
    join_if_missed(task, done, done->pending);
}

static void check(const struct task *task)
{
    const struct config_poll *poll = (const struct config_poll *)task;
    /* A shard stays in the table until its poll has ended, which gives the place back. */
    for (unsigned i = 0; i < poll->running.count; i++) {
        const struct shard_poll *shard = shard_table_find(&poll->shards, poll->running.shards[i]);
        CHECK(shard && shard->id != 0);
    }
}

const struct task_type config_poll_task = {
    .name = "poll of configurations",
    .state_bytes = sizeof(struct config_poll),
    .fini = fini,
    .load = load,
    .step = step,
    .done = take_outcome,
    .check = check,
};
