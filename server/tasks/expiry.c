/*
 * The task that deletes keys whose TTL is over, and cleans up intents (docs/internals/expiry.md, "Timers"). A second
 * one, the *collector*, takes the timers of object pools, because collecting a name may last for hours.
 *
 * Four *walks* follow the index of due times. The first three see each timer once, at growing delays, and each takes
 * the timers for which this host has that turn among the members. So usually one member deletes a key. The last walk
 * begins anew after a pause, and takes whatever is left. A clean-up takes the place of a delete, and runs one operation
 * at a time.
 *
 * These walks never wait. A timer that finds no place is left to the *backlog* of its pool, which has three walks of
 * its own that do wait. A shard whose last operation has timed out is *silent*, and gets one *probe* at a time.
 */
#include "client/txn/txn.h"
#include "core/base/backoff.h"
#include "core/base/check.h"
#include "core/base/time_units.h"
#include "core/cluster/shard_table.h"
#include "core/plant.h"
#include "core/register/key.h"
#include "server/tasks/collection.h"
#include "server/tasks/places.h"
#include "server/tasks/sweeper.h"

#include <ctype.h>
#include <stdio.h>

enum { TURN_COUNT = 3, RETRY_WALK = TURN_COUNT, WALK_COUNT };
enum {
    SHARED_COUNT = 160, /* places: see has_place() */
    SPARED_COUNT = 32,  /* of these, a backlog leaves so many to the timers that are due just now */
    DELETE_COUNT_MAX = SHARED_COUNT + PLACES_OWN_COUNT,
    TRAIT_COUNT = 4,
    VISIT_COUNT_MAX = 512, /* timers in one step */
    TURN_DELAY_MS = 300,
    RETRY_DELAY_MS = 1200, /* By then, a confirmation has ended the timer of a replaced entry. */
    SHORTEST_PAUSE_MS = 1000,
    LONGEST_PAUSE_MS = 10000,
    PAUSE_MS_PER_FAILURE = 10,
    VISITS_PER_PAUSE_MS = 10,
    TIMEOUT_MS_MIN = 2000, /* of each operation */
    TIMEOUT_MS_MAX = 16000,
    CONTENDED_ROUND_COUNT = 24, /* A delete that meets those of other members may last so long, with its pauses. */
};

/* The timeout of a delete: see needs_more_time(). */
static const struct backoff delete_backoff = {.first_ns = TIMEOUT_MS_MIN * MS, .max_ns = TIMEOUT_MS_MAX * MS};

struct cleanup {
    struct txn_op *op; /* NULL: it has not begun */
    bool has_read;     /* the timer's key */
    bool has_noted;    /* why it fails */
    /* The running operation. */
    uint32_t shard;
    struct slice key; /* lent by `op` */
    char pool_name[POOL_NAME_BYTES_MAX + 1];
};

struct deletion {
    enum { DELETION_FREE, DELETION_WAITING, DELETION_RUNNING } state;
    bool is_retry;
    bool is_intent;
    uint64_t id;         /* RUNNING: of the engine's operation */
    unsigned slow_count; /* tries of a delete that needed more time */
    uint32_t shard;
    struct slice key; /* counted */
    struct tag tag;
    struct tag version;
    uint64_t ttl_ms;
    uint64_t stem_hash;
    struct store_timer timer;
    struct cleanup cleanup;        /* of an intent */
    struct collection *collection; /* of an object; NULL: it has not begun */
};

/** One pass of the last walk. */
struct pass {
    uint64_t begin_ms;
    uint64_t visit_count;
    uint64_t failed_count; /* since the pass before */
    uint64_t late_s;       /* of the first timer that it has met */
    bool has_met_intent;
};

struct backlog {
    struct store_timer walks[TURN_COUNT];
};

/** Probes take the timers in turn, because a single register may be what does not answer. */
struct silence {
    struct store_timer probed; /* the last probe of the last walk */
    bool has_more;             /* this pass has met a timer after it */
};

struct expiry {
    struct task task;
    struct config_snapshot *configs;
    bool is_idle; /* a collector without an object pool */
    uint64_t beat_count;
    uint64_t time_ms;                     /* the running time at the last step */
    struct store_timer walks[WALK_COUNT]; /* each goes on after this timer */
    struct pass pass;
    struct shard_table backlogs; /* by the first shards of their pools */
    unsigned backlog_turn;       /* the one that is served first */
    struct shard_table silences;
    unsigned end_index; /* the deletions from here on are free */
    struct deletion deletions[DELETE_COUNT_MAX];
    uint64_t wall_offset_s; /* for a planted bug */
    struct expiry_status status;
};

static void fini(struct task *task)
{
    struct expiry *expiry = (struct expiry *)task;
    config_snapshot_unref(expiry->configs);
    shard_table_fini(&expiry->backlogs);
    shard_table_fini(&expiry->silences);
    for (unsigned i = 0; i < DELETE_COUNT_MAX; i++) {
        slice_unref(&expiry->deletions[i].key);
        txn_op_destroy(expiry->deletions[i].cleanup.op);
        collection_destroy(expiry->deletions[i].collection);
    }
}

static bool is_collector(const struct expiry *expiry)
{
    return expiry->task.type == &collector_task;
}

static enum areg_error load(struct task *task, const struct task_input *input, struct store_txn *txn)
{
    (void)txn;
    struct expiry *expiry = (struct expiry *)task;
    config_snapshot_unref(expiry->configs);
    expiry->configs = config_snapshot_ref(input->configs);
    expiry->backlogs.slot_bytes = sizeof(struct backlog);
    expiry->silences.slot_bytes = sizeof(struct silence);
    expiry->is_idle = is_collector(expiry);
    for (uint32_t i = 0; i < input->configs->joined_count && expiry->is_idle; i++)
        expiry->is_idle = input->configs->joined[i].kind != POOL_OBJECTS;
    return AREG_OK;
}

static bool has_input(const struct task *task)
{
    const struct expiry *expiry = (const struct expiry *)task;
    return !expiry->is_idle && expiry->beat_count != replica_beat_count(task->host->replica);
}

/* If the note is lost, the last walk meets the timer again. */
static void end_timer(struct expiry *expiry, const struct store_timer *timer)
{
    if (!PLANTED(PLANT_TIMER_WAITS_FOR_REPLACE))
        task_note(&expiry->task, &(struct request){.kind = MESSAGE_TIMER_ENDED, .key = store_timer_id(timer)});
}

static uint64_t ago_ms(const struct expiry *expiry, uint64_t delay_ms)
{
    return u64_max(expiry->time_ms, delay_ms) - delay_ms;
}

/* ---------------------------------------------------------------- places */

/* Keys of one kind usually differ only from their first digit on, or after their last slash. */
static uint64_t hash_stem(struct slice key)
{
    size_t bytes = 0;
    size_t directory_bytes = 0;
    for (; bytes < key.bytes && !isdigit(key.at[bytes]); bytes++)
        directory_bytes = key.at[bytes] == '/' ? bytes + 1 : directory_bytes;
    return key_hash(slice_borrow(key.at, directory_bytes ? directory_bytes : bytes));
}

/*
 * A deletion gets a place while more are free than deletions like it have. Its traits are pool, shard, TTL and the stem
 * of its key. So however many keys of one kind are due, or stuck, a key that differs in one trait finds a place.
 */
static bool has_place(const struct expiry *expiry, const struct deletion *wanted, unsigned shared_count)
{
    struct places places = places_for(expiry->configs->map, wanted->shard);
    unsigned trait_count = 0;
    for (const struct deletion *other = expiry->deletions; other < expiry->deletions + expiry->end_index; other++) {
        if (other->state == DELETION_FREE)
            continue;
        places_count(&places, other->shard);
        trait_count += (unsigned)(other->ttl_ms == wanted->ttl_ms) + (other->stem_hash == wanted->stem_hash);
    }
    if (places.pool_count == 0)
        return places.used_count < DELETE_COUNT_MAX;
    return places.used_count + (trait_count + places.pool_count + places.shard_count) / TRAIT_COUNT < shared_count;
}

/* A long collection outlasts its claim, whose timer is then due. */
static bool is_planned(const struct expiry *expiry, const struct deletion *wanted)
{
    for (const struct deletion *other = expiry->deletions; other < expiry->deletions + expiry->end_index; other++)
        if (other->state != DELETION_FREE && other->shard == wanted->shard && slice_equal(other->key, wanted->key) &&
            (other->collection || other->timer.due_ms == wanted->timer.due_ms))
            return true;
    return false;
}

static void plan(struct expiry *expiry, const struct deletion *planned)
{
    struct deletion *deletion = expiry->deletions;
    while (deletion->state != DELETION_FREE)
        deletion++;
    *deletion = *planned;
    deletion->key = slice_copy(planned->key);
    if (!deletion->key.owner)
        return;
    deletion->state = DELETION_WAITING;
    expiry->end_index = (unsigned)u64_max(expiry->end_index, (uint64_t)(deletion - expiry->deletions) + 1);
}

/* ---------------------------------------------------------------- silent shards */

/* The shard for which it waits. */
static uint32_t asked_shard(const struct deletion *deletion)
{
    return deletion->cleanup.op ? deletion->cleanup.shard : deletion->shard;
}

static bool has_probe(const struct expiry *expiry, uint32_t shard, const struct deletion *except)
{
    for (const struct deletion *other = expiry->deletions; other < expiry->deletions + expiry->end_index; other++)
        if (other != except && other->state != DELETION_FREE && asked_shard(other) == shard)
            return true;
    return false;
}

static bool is_timeout(enum areg_error error)
{
    return error == AREG_EUNAVAIL || error == AREG_EMAYBE;
}

/* Without memory, the shard goes on as if it answered. */
static void note_answer(struct expiry *expiry, uint32_t shard, enum areg_error error)
{
    if (is_timeout(error)) {
        shard_table_take(&expiry->silences, shard);
    } else if (shard_table_find(&expiry->silences, shard)) {
        shard_table_remove(&expiry->silences, shard);
        expiry->pass.begin_ms = u64_min(expiry->pass.begin_ms, expiry->time_ms); /* for the timers that were skipped */
    }
}

static bool may_probe(const struct expiry *expiry, struct silence *silence, const struct deletion *wanted,
                      unsigned walk)
{
    if (walk == RETRY_WALK && slice_compare(store_timer_id(&wanted->timer), store_timer_id(&silence->probed)) <= 0)
        return false;
    const bool is_free = !has_probe(expiry, wanted->shard, NULL);
    silence->has_more |= walk == RETRY_WALK && !is_free;
    return is_free;
}

/* At the end of a pass. */
static void turn_probes(struct expiry *expiry)
{
    for (uint32_t i = expiry->silences.count; i-- > 0;) {
        const struct shard_entry entry = expiry->silences.entries[i];
        struct silence *silence = entry.slot;
        if (!silence->has_more)
            silence->probed = store_timer_before(0);
        silence->has_more = false;
        if (map_has_dropped(expiry->configs->map, entry.shard))
            shard_table_remove(&expiry->silences, entry.shard);
    }
}

/* ---------------------------------------------------------------- walking */

static unsigned turn_of(const struct config_entry *joined, struct slice key)
{
    struct config config;
    config_entry_decode(joined, &config);
    return (unsigned)u64_min(((key_hash(key) >> 32) + joined->member_index) % config.member_count, TURN_COUNT - 1);
}

/* Whether this walk has to act on the timer. `wanted->key` is lent by the transaction or by `wanted->timer`. */
static bool inspect(struct expiry *expiry, struct store_txn *txn, unsigned walk, const struct config_entry *joined,
                    struct deletion *wanted)
{
    const struct store_timer *timer = &wanted->timer;
    struct stored_register held;
    const enum areg_error error = store_timer_register(txn, timer, &wanted->key, &held);
    const struct stored_entry *due = error ? NULL : store_timer_entry(&held, timer->due_ms);
    /* The version of a corrupt record is unknown. The other members have timers of their own. */
    if (!due && walk == RETRY_WALK && (error == AREG_OK || error == AREG_ENOTFOUND || error == AREG_ECORRUPT))
        end_timer(expiry, timer);
    if (!due || !joined || joined->next == LINK_FINALIZED ||
        (is_collector(expiry) && sweeper_holds(expiry->task.siblings[TASK_SWEEPER], joined->shard)))
        return false;
    const struct attributes attributes = lineage_attributes(due->entry.lineage);
    wanted->is_retry = timer->due_ms < ago_ms(expiry, RETRY_DELAY_MS);
    wanted->is_intent = attributes.intent.timer_ms > 0;
    wanted->shard = joined->shard;
    wanted->tag = due->entry.tag;
    wanted->version = PLANTED(PLANT_EXPIRY_ON_TAG) ? lineage_visible_tag(due->entry.lineage, due->entry.tag)
                                                   : lineage_version(due->entry.lineage, due->entry.tag);
    wanted->ttl_ms = attributes.ttl_ms;
    wanted->stem_hash = hash_stem(wanted->key);
    if (walk == RETRY_WALK) {
        if (expiry->pass.late_s == 0)
            expiry->status.late_s = expiry->pass.late_s = (expiry->time_ms - timer->due_ms) / 1000;
        expiry->pass.has_met_intent |= wanted->is_intent;
        return true;
    }
    const bool is_replaced = due != &held.entries[held.entry_count - 1]; /* unless that write was abandoned */
    return (wanted->is_retry || !is_replaced) && turn_of(joined, wanted->key) == walk;
}

/* Without memory, the timer waits for the next pass. */
static void leave_to_backlog(struct expiry *expiry, uint32_t pool_first, const struct store_timer *timer)
{
    if (shard_table_find(&expiry->backlogs, pool_first))
        return;
    struct backlog *backlog = shard_table_take(&expiry->backlogs, pool_first);
    for (unsigned walk = 0; backlog && walk < TURN_COUNT; walk++)
        backlog->walks[walk] = store_timer_before(u64_min(timer->due_ms, expiry->walks[walk].due_ms));
}

/* `backlog` is an entry of `backlogs`, or NULL for the walks that never wait. False: it has to wait for a place. */
static bool visit(struct expiry *expiry, struct store_txn *txn, unsigned walk, const struct shard_entry *backlog,
                  const struct store_timer *timer)
{
    const struct config_entry *joined = config_snapshot_find(expiry->configs, timer->slot);
    const uint32_t pool_first = joined ? places_for(expiry->configs->map, joined->shard).pool_first : UINT32_MAX;
    if (is_collector(expiry) != (joined && joined->kind == POOL_OBJECTS) || (backlog && backlog->shard != pool_first))
        return true;
    struct deletion wanted = {.timer = *timer};
    if (!inspect(expiry, txn, walk, joined, &wanted) || is_planned(expiry, &wanted))
        return true;
    struct silence *silence = shard_table_find(&expiry->silences, wanted.shard);
    if (silence && !may_probe(expiry, silence, &wanted, walk))
        return true;
    const bool is_on_time = !backlog && !wanted.is_retry && !silence;
    if (!has_place(expiry, &wanted, is_on_time ? SHARED_COUNT : SHARED_COUNT - SPARED_COUNT)) {
        leave_to_backlog(expiry, pool_first, timer);
        return !backlog;
    }
    plan(expiry, &wanted);
    if (silence && walk == RETRY_WALK)
        silence->probed = *timer;
    return true;
}

/* Visit the timers that are due before `end_ms`. False: some are left. */
static bool walk_until(struct expiry *expiry, struct store_txn *txn, unsigned walk, const struct shard_entry *backlog,
                       uint64_t end_ms)
{
    struct store_timer *position = backlog ? &((struct backlog *)backlog->slot)->walks[walk] : &expiry->walks[walk];
    for (unsigned count = 0; count < VISIT_COUNT_MAX; count++) {
        struct store_timer next = *position;
        const enum areg_error error = store_timer_next(txn, &next);
        if (error || next.due_ms >= end_ms) {
            /* New timers are due after the present. Going there spares the next step all deleted ones. */
            if (position->due_ms < end_ms)
                *position = store_timer_before(end_ms);
            return true;
        }
        if (!visit(expiry, txn, walk, backlog, &next))
            return false;
        *position = next;
        expiry->pass.visit_count += walk == RETRY_WALK;
    }
    task_wake_at(&expiry->task, 0);
    return false;
}

/* A later turn waits for the earlier ones, so each member deletes its own share first. Returns whether it has ended. */
static bool work_off(struct expiry *expiry, struct store_txn *txn, const struct shard_entry *backlog)
{
    for (unsigned walk = 0; walk < TURN_COUNT; walk++)
        if (!walk_until(expiry, txn, walk, backlog, expiry->walks[walk].due_ms))
            return false;
    return true;
}

/* While another walk is under way, it may still leave timers to a backlog that has reached it. */
static void work_off_backlogs(struct expiry *expiry, struct store_txn *txn, bool may_end)
{
    struct shard_table *backlogs = &expiry->backlogs;
    expiry->backlog_turn++;
    for (uint32_t i = 0; i < backlogs->count; i++) {
        const struct shard_entry backlog = backlogs->entries[(expiry->backlog_turn + i) % backlogs->count];
        if (work_off(expiry, txn, &backlog) && may_end)
            shard_table_remove(backlogs, backlog.shard);
    }
}

/* The pause grows with the work of a pass, so that timers that never end cost a bounded share of the time. */
static void retry(struct expiry *expiry, struct store_txn *txn)
{
    struct pass *pass = &expiry->pass;
    const uint64_t end_ms = u64_min(ago_ms(expiry, RETRY_DELAY_MS), expiry->walks[TURN_COUNT - 1].due_ms);
    if (expiry->time_ms < pass->begin_ms || !walk_until(expiry, txn, RETRY_WALK, NULL, end_ms))
        return;
    const uint64_t more_ms = pass->visit_count / VISITS_PER_PAUSE_MS + pass->failed_count * PAUSE_MS_PER_FAILURE;
    expiry->status.late_s = pass->late_s;
    if (!pass->has_met_intent)
        expiry->status.stuck[0] = '\0';
    *pass = (struct pass){.begin_ms = expiry->time_ms + u64_min(SHORTEST_PAUSE_MS + more_ms, LONGEST_PAUSE_MS)};
    expiry->walks[RETRY_WALK] = store_timer_before(0);
    turn_probes(expiry);
}

static uint64_t follow_wall_clock(struct expiry *expiry, const struct task_turn *turn)
{
    const uint64_t offset_s = turn->wall_s - turn->now_ns / (1000 * MS);
    expiry->wall_offset_s = expiry->wall_offset_s ? expiry->wall_offset_s : offset_s;
    return offset_s > expiry->wall_offset_s ? (offset_s - expiry->wall_offset_s) * 1000 : 0;
}

static void read_timers(struct task *task, const struct task_turn *turn, struct store_txn *txn)
{
    struct expiry *expiry = (struct expiry *)task;
    expiry->beat_count = replica_beat_count(task->host->replica);
    expiry->time_ms = store_time_ms(txn) + (PLANTED(PLANT_EXPIRY_WALL_CLOCK) ? follow_wall_clock(expiry, turn) : 0);
    struct store_stats stats;
    if (expiry->is_idle || (store_stats_get(txn, &stats) == AREG_OK && stats.timer_count == 0)) {
        expiry->status.late_s = expiry->pass.late_s = 0;
        expiry->status.stuck[0] = '\0';
        shard_table_fini(&expiry->backlogs);
        shard_table_fini(&expiry->silences);
        return;
    }
    bool is_current = true;
    for (unsigned walk = 0; walk < TURN_COUNT; walk++)
        is_current &= walk_until(expiry, txn, walk, NULL, ago_ms(expiry, (uint64_t)walk * TURN_DELAY_MS));
    work_off_backlogs(expiry, txn, is_current);
    retry(expiry, txn);
    expiry->status.late_s = u64_max(expiry->status.late_s, ago_ms(expiry, expiry->walks[0].due_ms) / 1000);
}

/* ---------------------------------------------------------------- deleting */

static void end_deletion(struct expiry *expiry, struct deletion *deletion, enum areg_error error)
{
    const bool has_failed = error != AREG_OK && (error != AREG_ESTALE || deletion->is_intent);
    if (!has_failed)
        end_timer(expiry, &deletion->timer);
    expiry->status.failed_count += has_failed;
    expiry->pass.failed_count +=
        has_failed && deletion->is_retry && !shard_table_find(&expiry->silences, deletion->shard);
    deletion->state = DELETION_FREE;
    slice_unref(&deletion->key);
    while (expiry->end_index > 0 && expiry->deletions[expiry->end_index - 1].state == DELETION_FREE)
        expiry->end_index--;
    /* Beside a pool that is down, a backlog may have only this place. It must not wait for the next beat. */
    if (expiry->backlogs.count > 0)
        task_wake_at(&expiry->task, 0);
}

static void submit_delete(struct expiry *expiry, struct deletion *deletion, struct client *client, uint64_t now_ns)
{
    const struct client_op op = {.kind = CLIENT_DEL,
                                 .key = deletion->key,
                                 .is_in_shard = true,
                                 .shard = deletion->shard,
                                 .deadline_ns = now_ns + backoff_ns(delete_backoff, deletion->slow_count),
                                 .context = &expiry->task,
                                 .access = {.is_conditional = !PLANTED(PLANT_EXPIRY_WITHOUT_BASE),
                                            .is_expiry = true,
                                            .expected_tag = deletion->version,
                                            .tag_floor = deletion->tag}};
    const enum areg_error error = client_submit(client, now_ns, &op, &deletion->id);
    if (error == AREG_OK)
        deletion->state = DELETION_RUNNING;
    else
        task_wake_at(&expiry->task, now_ns + TASK_RETRY_NS);
    if (error == AREG_EINVAL) /* Its tag is too large. It must not keep the place from other keys. */
        end_deletion(expiry, deletion, error);
}

/* The shard answers, but so slowly that each try of the same length could time out, and hinder the next one. */
static bool needs_more_time(const struct deletion *deletion, const struct client_done *done)
{
    const uint64_t timeout_ns = backoff_ns(delete_backoff, deletion->slow_count);
    return !deletion->is_intent && is_timeout(done->error) && timeout_ns < delete_backoff.max_ns &&
           timeout_ns < CONTENDED_ROUND_COUNT * done->round_ns_min;
}

/* ---------------------------------------------------------------- cleaning up */

/* NULL: the client has no map with this pool yet. */
static const struct pool *pool_of(struct client *client, uint32_t shard, uint64_t now_ns)
{
    const struct map *map = client_map(client);
    const struct map_pool *found = map ? map_pool_of_shard(map, shard) : NULL;
    if (!found)
        client_refresh_map(client, now_ns);
    return found ? &found->pool : NULL;
}

static bool submit_for_cleanup(struct runner *runner, struct client *client, struct submission *submission)
{
    struct expiry *expiry = runner->driver.context;
    struct deletion *deletion = runner->driver.arg;
    struct cleanup *cleanup = &deletion->cleanup;
    struct client_op *op = &submission->op;
    const bool is_placed = op->is_in_shard || slice_equal(op->key, deletion->key);
    if (!op->is_in_shard) { /* Without the pool, only the shard of the timer's key is known. */
        op->is_in_shard = true;
        op->shard = deletion->shard;
    }
    cleanup->key = op->key;
    cleanup->shard = op->shard;
    if (!cleanup->has_read)
        op->access.tag_floor = deletion->tag;
    cleanup->has_read = true;
    /* With large values or slow links, each try of the same length would time out. */
    const uint64_t late_ms = u64_min(ago_ms(expiry, deletion->timer.due_ms), TIMEOUT_MS_MAX);
    op->deadline_ns = submission->now_ns + u64_max(TIMEOUT_MS_MIN, late_ms) * MS;
    const bool must_wait = cleanup->shard != deletion->shard && shard_table_find(&expiry->silences, cleanup->shard) &&
                           has_probe(expiry, cleanup->shard, deletion);
    if (is_placed && !must_wait)
        submission_send(submission, client);
    else
        submission->error = AREG_EUNAVAIL;
    deletion->id = submission->id;
    deletion->state = submission->error ? DELETION_WAITING : DELETION_RUNNING;
    return true;
}

static void run_cleanup(struct expiry *expiry, struct deletion *deletion, struct client *client, uint64_t now_ns)
{
    struct cleanup *cleanup = &deletion->cleanup;
    const struct pool *pool = pool_of(client, deletion->shard, now_ns);
    snprintf(cleanup->pool_name, sizeof cleanup->pool_name, "%s", pool ? pool->name : "");
    struct runner *runner = txn_op_runner(cleanup->op);
    runner->pool = pool ? (struct shard_range){pool->shard_first, pool->shard_count} : (struct shard_range){0};
    runner->driver = (struct runner_driver){.context = &expiry->task,
                                            .arg = deletion,
                                            .submit = submit_for_cleanup,
                                            .running_count_max = 1,
                                            .retry_ns = TASK_RETRY_NS};
    runner_run(runner, client, (struct machine_time){.now_ns = now_ns});
    task_wake_at(&expiry->task, runner_wake_ns(runner));
}

/* `failed` is the key with the error, which may be another key of the transaction. */
static void note_stuck(struct expiry *expiry, struct deletion *deletion, struct slice failed, enum areg_error error)
{
    char *text = expiry->status.stuck;
    char key[KEY_TEXT_BYTES];
    struct cleanup *cleanup = &deletion->cleanup;
    if (!deletion->is_retry || (error != AREG_ECORRUPT && error != AREG_EFULL && !is_timeout(error)))
        return;
    cleanup->has_noted = true;
    if (error == AREG_ECORRUPT)
        snprintf(
            text, sizeof expiry->status.stuck,
            "key \"%s\" of a transaction is lost, so it stays locked, perhaps with other keys. Start the hosts that "
            "are down. If none is, free the keys, which may leave half of the transaction. To do so, run: areg del KEY "
            "--force --pool %s",
            key_print(failed, key), cleanup->pool_name);
    else
        snprintf(text, sizeof expiry->status.stuck,
                 "a transaction has left key \"%s\" locked (pool %s). The hosts free it as soon as shard %u has %s",
                 key_print(deletion->key, key), cleanup->pool_name, cleanup->shard,
                 error == AREG_EFULL ? "free space" : "a quorum");
}

static void end_cleanup(struct expiry *expiry, struct deletion *deletion, const struct txn_result *result)
{
    struct cleanup *cleanup = &deletion->cleanup;
    expiry->status.applied_count += result->has_applied;
    expiry->status.rolled_back_count += result->has_rolled_back;
    if (!cleanup->has_noted) /* The intent may be malformed. */
        note_stuck(expiry, deletion, deletion->key, result->error);
    end_deletion(expiry, deletion, result->error);
    txn_op_destroy(cleanup->op);
    cleanup->op = NULL;
}

static void clean_up(struct expiry *expiry, struct deletion *deletion, struct client *client, uint64_t now_ns)
{
    struct cleanup *cleanup = &deletion->cleanup;
    if (deletion->state != DELETION_WAITING)
        return;
    if (!cleanup->op)
        cleanup->op = txn_op_clean(deletion->key, deletion->version);
    if (!cleanup->op) {
        end_deletion(expiry, deletion, AREG_ENOMEM);
        return;
    }
    if (!txn_op_result(cleanup->op))
        run_cleanup(expiry, deletion, client, now_ns);
    if (txn_op_result(cleanup->op))
        end_cleanup(expiry, deletion, txn_op_result(cleanup->op));
}

/* ---------------------------------------------------------------- collecting */

static void collect(struct expiry *expiry, struct deletion *deletion, struct client *client, uint64_t now_ns)
{
    enum areg_error error = AREG_EUNAVAIL;
    const struct pool *pool = deletion->collection ? NULL : pool_of(client, deletion->shard, now_ns);
    if (pool)
        deletion->collection = collection_create(pool, deletion->key, deletion->tag, deletion->version, now_ns);
    if (deletion->collection && !collection_step(deletion->collection, &expiry->task, client, now_ns, &error))
        return;
    if (deletion->collection)
        note_answer(expiry, deletion->shard, error);
    collection_destroy(deletion->collection);
    deletion->collection = NULL;
    end_deletion(expiry, deletion, error);
}

/* ---------------------------------------------------------------- the task */

static void step(struct task *task, struct client *client, uint64_t now_ns)
{
    struct expiry *expiry = (struct expiry *)task;
    for (unsigned i = 0; i < expiry->end_index; i++) {
        struct deletion *deletion = &expiry->deletions[i];
        if (deletion->is_intent)
            clean_up(expiry, deletion, client, now_ns);
        else if (deletion->state == DELETION_WAITING && is_collector(expiry))
            collect(expiry, deletion, client, now_ns);
        else if (deletion->state == DELETION_WAITING)
            submit_delete(expiry, deletion, client, now_ns);
    }
}

static void take_outcome(struct task *task, uint64_t now_ns, const struct client_done *done)
{
    struct expiry *expiry = (struct expiry *)task;
    for (unsigned i = 0; i < expiry->end_index; i++)
        if (collection_take(expiry->deletions[i].collection, now_ns, done))
            return;
    struct deletion *deletion = expiry->deletions;
    while (deletion->state != DELETION_RUNNING || deletion->id != done->id)
        deletion++;
    if (needs_more_time(deletion, done)) {
        expiry->status.failed_count++;
        deletion->slow_count++;
        deletion->state = DELETION_WAITING;
        return;
    }
    note_answer(expiry, asked_shard(deletion), done->error);
    if (!deletion->is_intent) {
        expiry->status.deleted_count += done->error == AREG_OK;
        end_deletion(expiry, deletion, done->error);
        return;
    }
    note_stuck(expiry, deletion, deletion->cleanup.key, done->error);
    runner_take(txn_op_runner(deletion->cleanup.op), (struct machine_time){.now_ns = now_ns}, done);
    deletion->state = DELETION_WAITING;
}

static void show_status(const struct task *task, struct task_status *status)
{
    status->expiry = ((const struct expiry *)task)->status;
}

static void check(const struct task *task)
{
    const struct expiry *expiry = (const struct expiry *)task;
    CHECK(expiry->end_index <= DELETE_COUNT_MAX);
    CHECK(expiry->end_index == 0 || expiry->deletions[expiry->end_index - 1].state != DELETION_FREE);
    for (unsigned i = 0; i < expiry->end_index; i++) {
        const struct deletion *deletion = &expiry->deletions[i];
        const bool is_used = deletion->state != DELETION_FREE;
        /* A free place holds nothing, because plan() overwrites it. */
        CHECK(is_used == (deletion->key.owner != NULL));
        CHECK(!deletion->cleanup.op || (is_used && deletion->is_intent));
        CHECK(!deletion->collection || (deletion->state == DELETION_WAITING && is_collector(expiry)));
        CHECK(deletion->state != DELETION_RUNNING || !deletion->is_intent || deletion->cleanup.op);
    }
}

const struct task_type expiry_task = {
    .name = "expiry",
    .state_bytes = sizeof(struct expiry),
    .needs_serving = true,
    .fini = fini,
    .load = load,
    .has_input = has_input,
    .read = read_timers,
    .step = step,
    .done = take_outcome,
    .status = show_status,
    .check = check,
};

const struct task_type collector_task = {
    .name = "collector",
    .state_bytes = sizeof(struct expiry),
    .needs_serving = true,
    .fini = fini,
    .load = load,
    .has_input = has_input,
    .read = read_timers,
    .step = step,
    .done = take_outcome,
    .check = check,
};
