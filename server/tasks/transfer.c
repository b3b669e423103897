/*
 * The task that moves registers from a configuration to its successor [ARES, update-config]: those in the parts that
 * are assigned to this host. It reads and writes them on the other hosts, with the engine that clients use.
 *
 * The jobs and their progress are on the host's disk, so the transfer continues after a restart. Lost registers are set
 * aside until all others are moved. The stored position stays before the first of them.
 *
 * Small values come with their page of keys, and are moved as a batch: one packet and one commit for each member.
 */
#include "client/map/job.h"
#include "core/base/backoff.h"
#include "core/base/check.h"
#include "core/cluster/rescue.h"
#include "core/register/key.h"
#include "server/tasks/config_poll.h"
#include "server/tasks/listing_limit.h"
#include "server/tasks/move_limit.h"
#include "server/tasks/places.h"
#include "server/tasks/unmoved.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Transfers that one host works on at a time, one for each shard. Further ones begin when others have ended. */
enum { SHARED_JOB_COUNT = 96, JOB_COUNT_MAX = SHARED_JOB_COUNT + PLACES_OWN_COUNT };
/* Each job lists one page at a time, and may have one move outside the limit: see watch_still(). */
enum { RUNNING_COUNT_MAX = 2 * JOB_COUNT_MAX + TRANSFER_BATCH_MAX };
#define STILL_NS UINT64_C(5000000000)
/* A page that fails again waits twice as long each time. */
static const struct backoff retry_backoff = {.first_ns = TASK_RETRY_NS, .max_ns = 64 * TASK_RETRY_NS};
/* The same for lost registers. An admin who has just deleted them should not have to wait. */
static const struct backoff lost_backoff = {.first_ns = TASK_RETRY_NS, .max_ns = 4 * TASK_RETRY_NS};
/* Progress is also reported within a page, so that admins can tell a slow transfer from one that stands still. */
#define NOTE_NS UINT64_C(500000000)
/* A host that has fallen below its rate limit may catch up by this much time. */
#define PACE_SLACK_NS UINT64_C(100000000)
/*
 * A batch keeps the writers of all members busy, and clients wait behind it. So workers take turns: each rests
 * while the others could move as much. The next batch begins after the longest rest even if some move has not ended.
 */
enum { BATCH_COUNT_MIN = 16 };
#define REST_NS_MAX UINT64_C(100000000)
/* A page brings its values at once, so a lower rate limit leaves them to the moves. */
enum { LISTED_BYTES_PER_S_MIN = 1 << 20 };
/* The time that a host gets to restart, and how often a job looks whether it is back: see waits_for_restart(). */
#define RESTART_NS UINT64_C(20000000000)
#define RESTART_LOOK_NS UINT64_C(100000000)

/** The outcome of a listing, until its registers are due. */
struct listed_page {
    bool is_there;
    bool has_more;
    struct slice keys; /* counted */
    struct slice end;  /* counted */
};

/** One transfer. It lists the source's keys of `parts_at_work` page by page, and moves those registers. */
struct job {
    bool is_known; /* the store still has the job; if not, it is dropped when its last operation has ended */
    bool is_superseded;
    bool has_new_order;         /* the running operations follow the former one */
    struct slice source;        /* counted */
    struct config_entry target; /* its descriptor is counted */
    unsigned member_count;      /* of the target */
    struct slice order;         /* counted; empty: it is no rescue */
    struct transfer_progress progress;
    uint32_t parts_at_work;
    uint32_t unrecorded_parts; /* moved, but the store does not show that */
    struct slice after;        /* counted; the current page begins after this key */
    bool has_page;
    bool is_listing;
    uint64_t listing_ns; /* when that began */
    struct listed_page ahead;
    unsigned failure_count; /* of this page, in a row */
    struct stuck stuck;
    struct lost lost;     /* found since the page was last a list of lost registers */
    bool is_page_of_lost; /* it is such a list, */
    bool is_second_try;   /* and all of it was tried under the present order */
    bool has_canceled;    /* moves of this page */
    bool has_more;
    unsigned moving_count;
    uint64_t heard_ns; /* when a move last ended, or the first one began */
    bool is_still;
    struct slice page; /* counted */
    struct slice page_end;
    struct bytes_reader reader;
    struct listed_key key;
    bool has_key;                                      /* read, and not submitted yet */
    unsigned key_count;                                /* read on the page, with `key` */
    uint64_t is_moved[(KEY_PAGE_COUNT_MAX + 63) / 64]; /* or set aside: a bit for each key of the page */
    uint64_t again_ns;                                 /* do not retry before this time */
    uint64_t register_count;                           /* since the last note */
    uint64_t bytes;
    uint64_t note_ns;   /* when the next note is due */
    uint64_t waited_ns; /* for members that were down */
};

/** A running LIST or MOVE. */
struct running {
    uint64_t id; /* 0: free */
    struct job *job;
    struct slice key; /* MOVE: lent by the job's page */
    unsigned key_index;
    uint64_t charged_ns; /* estimate added to `pace_ns`; corrected when the register's size is known */
};

struct transfers {
    struct task task;
    struct map *map; /* counted: the host's copy */
    unsigned job_count;
    struct job *jobs[JOB_COUNT_MAX];
    struct running running[RUNNING_COUNT_MAX];
    unsigned moving_count; /* of all jobs */
    unsigned still_count;  /* jobs that stand still */
    unsigned turn;         /* the job that is served first; jobs take turns */
    uint64_t usual_bytes;  /* moving average of the bytes per move */
    struct move_limit limit;
    struct listing_limit listings;
    unsigned batch_count; /* moves of small values that this step has begun */
    uint64_t batch_ns;    /* when the last batch began */
    uint64_t rested_ns;   /* the next one may begin */
    uint64_t pace_ns;     /* the rate limit, which the jobs share, allows the next move at this time */
};

static void drop_page(struct job *job)
{
    slice_unref(&job->page);
    slice_unref(&job->page_end);
    job->has_page = job->has_key = job->is_page_of_lost = job->is_second_try = false;
}

static void job_destroy(struct job *job)
{
    drop_page(job);
    slice_unref(&job->ahead.keys);
    slice_unref(&job->ahead.end);
    slice_unref(&job->source);
    slice_unref(&job->target.descriptor);
    slice_unref(&job->after);
    slice_unref(&job->order);
    buffer_unref(job->lost.room);
    free(job);
}

static void fini(struct task *task)
{
    struct transfers *all = (struct transfers *)task;
    for (unsigned i = 0; i < all->job_count; i++)
        job_destroy(all->jobs[i]);
    map_unref(all->map);
}

/* ---------------------------------------------------------------- loading jobs */

static bool has_job(const struct transfers *all, uint32_t slot)
{
    for (unsigned i = 0; i < all->job_count; i++)
        if (all->jobs[i]->target.slot == slot)
            return true;
    return false;
}

static enum areg_error add_job(struct transfers *all, const struct config_entry *target,
                               const struct stored_transfer *stored)
{
    struct config config;
    CHECK(config_decode(target->descriptor, &config) == AREG_OK);
    struct job *job = malloc(sizeof *job);
    if (!job)
        return AREG_ENOMEM;
    *job = (struct job){.is_known = true,
                        .source = slice_copy(stored->source),
                        .target = *target,
                        .member_count = config.member_count,
                        .progress = stored->progress,
                        .parts_at_work = stored->parts_at_work,
                        .after = slice_copy(stored->after)};
    slice_ref(target->descriptor);
    if (!job->source.owner || (stored->after.bytes > 0 && !job->after.owner)) {
        job_destroy(job);
        return AREG_ENOMEM;
    }
    if (all->job_count == 0)
        all->pace_ns = 0;
    all->jobs[all->job_count++] = job;
    move_limit_note_transfer(&all->limit, places_for(all->map, target->shard).pool_first);
    return AREG_OK;
}

static bool is_done(const struct stored_transfer *stored)
{
    return (stored->progress.parts_given & ~stored->progress.parts_moved) == 0;
}

/* Reload the assigned parts and the rate limit. Keep the progress, which may be ahead of the stored one. */
static void refresh_job(struct transfers *all, struct job *job, const struct stored_transfer *stored)
{
    job->is_known = !is_done(stored);
    job->progress.parts_given |= stored->progress.parts_given;
    job->progress.is_paused = stored->progress.is_paused;
    /* A note is lost if its commit fails for lack of room. */
    job->unrecorded_parts = job->progress.parts_moved & ~stored->progress.parts_moved;
    if (job->progress.bytes_per_s != stored->progress.bytes_per_s)
        all->pace_ns = 0;
    job->progress.bytes_per_s = stored->progress.bytes_per_s;
}

static enum areg_error load_order(struct job *job, struct store_txn *txn)
{
    struct slice stored;
    const enum areg_error error = store_rescue_order_get(txn, job->target.slot, &stored);
    if (error != AREG_OK || stored.bytes == 0 || slice_equal(stored, job->order))
        return error;
    const struct slice order = slice_copy(stored);
    if (!order.owner)
        return AREG_ENOMEM;
    slice_unref(&job->order);
    job->order = order;
    job->has_new_order = true;
    job->is_second_try = false;
    job->again_ns = job->failure_count = job->progress.stuck_count = 0;
    return AREG_OK;
}

static bool has_job_with_limit(const struct transfers *all, uint64_t bytes_per_s)
{
    for (unsigned i = 0; i < all->job_count; i++)
        if (all->jobs[i]->progress.bytes_per_s == bytes_per_s)
            return true;
    return false;
}

static void drop_ended_jobs(struct transfers *all)
{
    for (unsigned i = all->job_count; i-- > 0;) {
        struct job *job = all->jobs[i];
        if (job->is_known || job->moving_count > 0 || job->is_listing)
            continue;
        all->jobs[i] = all->jobs[--all->job_count];
        /* A new limit reaches the jobs one by one. The wait that the old limit caused ends with its last job. */
        if (job->progress.bytes_per_s > 0 && !has_job_with_limit(all, job->progress.bytes_per_s))
            all->pace_ns = 0;
        job_destroy(job);
    }
}

static bool has_place(const struct transfers *all, uint32_t shard)
{
    struct places places = places_for(all->map, shard);
    for (unsigned i = 0; i < all->job_count; i++)
        places_count(&places, all->jobs[i]->target.shard);
    return places_allow_one(&places, SHARED_JOB_COUNT);
}

static enum areg_error load(struct task *task, const struct task_input *input, struct store_txn *txn)
{
    struct transfers *all = (struct transfers *)task;
    struct stored_transfer stored;
    enum areg_error error = AREG_OK;
    task->wake_ns = 0;
    map_unref(all->map);
    all->map = map_ref(input->configs->map);
    if (!task->is_loaded)
        all->limit = move_limit_begin();
    for (unsigned i = 0; i < all->job_count; i++) {
        error = store_transfer_get(txn, all->jobs[i]->target.slot, &stored);
        if (error != AREG_OK)
            return error;
        refresh_job(all, all->jobs[i], &stored);
    }
    drop_ended_jobs(all);
    /* If the transaction is ahead of the snapshot, another load follows. */
    for (uint32_t i = 0; i < input->configs->joined_count && error == AREG_OK && all->job_count < JOB_COUNT_MAX; i++) {
        const struct config_entry *target = &input->configs->joined[i];
        if (!config_entry_is_pending(target) || has_job(all, target->slot))
            continue;
        error = store_transfer_get(txn, target->slot, &stored);
        if (error == AREG_OK && !is_done(&stored) && has_place(all, target->shard))
            error = add_job(all, target, &stored);
    }
    for (unsigned i = 0; i < all->job_count; i++) {
        const enum areg_error order_error = load_order(all->jobs[i], txn);
        all->jobs[i]->is_known &= order_error == AREG_OK; /* It must not run without its order. */
        error = error ? error : order_error;
    }
    return error;
}

/* ---------------------------------------------------------------- submitting */

/* The time that these bytes take at the job's rate limit. */
static uint64_t paced_ns(const struct job *job, uint64_t bytes)
{
    return job->progress.bytes_per_s ? bytes * UINT64_C(1000000000) / job->progress.bytes_per_s : 0;
}

static struct running *find_running(struct transfers *all, uint64_t id)
{
    unsigned at = 0;
    while (all->running[at].id != id)
        CHECK(++at < RUNNING_COUNT_MAX);
    return &all->running[at];
}

static bool submit(struct transfers *all, struct job *job, struct client *client, uint64_t now_ns, struct client_op op)
{
    uint64_t id;
    struct rescue_order order;
    if (job->order.bytes > 0 && !rescue_order_decode(job->order, &order))
        return false;
    op.move.order = job->order.bytes > 0 ? &order : NULL;
    op.move.source = job->source;
    op.move.target = job->target.descriptor;
    op.shard = job->target.shard;
    op.move.registration = all->task.host->self;
    op.deadline_ns = UINT64_MAX;
    op.context = &all->task;
    if (client_submit(client, now_ns, &op, &id) != AREG_OK) {
        job->again_ns = now_ns + TASK_RETRY_NS; /* The cluster is not known yet, or there is no memory. */
        return false;
    }
    const uint64_t charged_ns = op.kind == CLIENT_MOVE ? paced_ns(job, all->usual_bytes) : 0;
    *find_running(all, 0) = (struct running){id, job, op.key, job->key_count - 1, charged_ns};
    all->pace_ns += charged_ns;
    return true;
}

/* Find the next register on the page that was not moved at an earlier attempt. */
static bool next_key(struct job *job)
{
    while (!job->has_key && key_page_get(&job->reader, &job->key) == AREG_OK) {
        const unsigned index = job->key_count++;
        CHECK(index < KEY_PAGE_COUNT_MAX);
        job->has_key = !(job->is_moved[index / 64] >> index % 64 & 1);
        job->key.content.owner = job->page.owner;
    }
    return job->has_key;
}

/* Whether the rate limit allows another move now. If not, wake the task when it does. */
static bool may_go_on(struct transfers *all, const struct job *job, uint64_t now_ns)
{
    if (job->progress.bytes_per_s == 0)
        return true;
    if (all->pace_ns + PACE_SLACK_NS < now_ns)
        all->pace_ns = now_ns - PACE_SLACK_NS; /* unused allowance does not accumulate */
    if (all->pace_ns > now_ns)
        task_wake_at(&all->task, all->pace_ns);
    return all->pace_ns <= now_ns;
}

/* The job's next move may begin while fewer than this many are running. */
static uint64_t window_of(const struct transfers *all, const struct job *job)
{
    if (!job->key.has_content)
        return u64_min(all->limit.count, u64_max(1, TRANSFER_INFLIGHT_BYTES_MAX / (all->usual_bytes + 1)));
    /* Every member is a worker. Together they leave half of a writer's queue to clients. */
    const uint64_t share = QUEUE_MESSAGE_COUNT_MAX / 2 / job->member_count;
    return u64_min(share, (uint64_t)all->limit.count * TRANSFER_BATCH_MAX / TRANSFER_INFLIGHT_MAX);
}

/* Whether the job's next move need not wait for the rest after a batch. Otherwise, wake the task when that ends. */
static bool has_rested(struct transfers *all, const struct job *job, uint64_t now_ns)
{
    if (!job->key.has_content || all->rested_ns <= now_ns)
        return true;
    task_wake_at(&all->task, all->rested_ns);
    return false;
}

/*
 * A register that moves while a member is down costs k fragments: to compute that member's fragment for its successor,
 * or to repair it later. A new member that is down also costs handoffs, if the code has them. So a job waits a while
 * for a host that stays in the map.
 */
static bool waits_for_restart(const struct transfers *all, struct job *job, struct client *client, uint64_t now_ns)
{
    if (!map_is_founded(all->map) || job->order.bytes > 0 || job->waited_ns >= RESTART_NS)
        return false;
    const uint64_t down_ns = client_member_down_ns(client, now_ns, job->source, job->target.descriptor, all->map);
    if (down_ns == 0 || now_ns >= down_ns + RESTART_NS)
        return false;
    job->again_ns = now_ns + RESTART_LOOK_NS;
    job->waited_ns += RESTART_LOOK_NS;
    return true;
}

static void move_some(struct transfers *all, struct job *job, struct client *client, uint64_t now_ns)
{
    while (next_key(job) && !job->is_still && all->moving_count < window_of(all, job) + all->still_count &&
           has_rested(all, job, now_ns) && may_go_on(all, job, now_ns) &&
           !waits_for_restart(all, job, client, now_ns)) {
        const struct client_op op = {
            .kind = CLIENT_MOVE, .key = job->key.key, .move.listed = job->key.has_content ? &job->key : NULL};
        if (!submit(all, job, client, now_ns, op))
            return;
        job->has_key = false;
        all->batch_count += job->key.has_content;
        if (job->moving_count++ == 0)
            job->heard_ns = now_ns;
        all->moving_count++;
    }
}

/* ---------------------------------------------------------------- pages */

/* Note the progress, with what was moved since the last note. False: out of memory; the job tries again later. */
static bool note_progress(struct task *task, struct job *job, uint64_t now_ns, struct transferred progress)
{
    /* Bytes that have gone ahead of the rate limit are reported as it catches up. */
    const uint64_t pace_ns = ((const struct transfers *)task)->pace_ns;
    const bool is_last = progress.parts != 0 && progress.after.bytes == 0;
    const uint64_t ahead_ns = pace_ns > now_ns && !is_last ? pace_ns - now_ns : 0;
    progress.register_count = job->register_count;
    progress.bytes = job->bytes - u64_min(job->bytes, ahead_ns / 1000000 * job->progress.bytes_per_s / 1000);
    const struct request note = {
        .kind = MESSAGE_TRANSFERRED, .shard = job->target.shard, .config = job->target.id, .transferred = progress};
    if (!task_note(task, &note)) {
        job->again_ns = now_ns + TASK_RETRY_NS;
        return false;
    }
    job->register_count = 0;
    job->bytes -= progress.bytes;
    job->note_ns = now_ns + NOTE_NS;
    return true;
}

/* Read the page from its first key. */
static void begin_page(struct job *job)
{
    job->reader = bytes_reader_on(job->page.at, job->page.bytes);
    job->key_count = job->stuck.count = 0;
    job->has_page = true;
    job->has_key = job->has_canceled = false;
}

static void open_page(struct job *job)
{
    job->page = job->ahead.keys;
    job->page_end = job->ahead.end;
    job->has_more = job->ahead.has_more;
    job->ahead = (struct listed_page){0};
    memset(job->is_moved, 0, sizeof job->is_moved);
    begin_page(job);
}

/* All registers of the page have been moved or set aside: note the progress, and go to the next page. */
static void turn_page(struct task *task, struct job *job, uint64_t now_ns)
{
    const struct slice after = job->has_more ? job->page_end : (struct slice){0};
    const struct transferred position = {.after = after, .parts = job->parts_at_work};
    if (!note_progress(task, job, now_ns, job->lost.first.count > 0 ? (struct transferred){0} : position))
        return;
    slice_unref(&job->after);
    job->after = slice_ref(after);
    job->failure_count = job->progress.stuck_count = 0;
    if (!job->has_more) {
        job->progress.parts_moved |= job->parts_at_work;
        job->parts_at_work = 0;
    }
    drop_page(job);
    task->wake_ns = 0; /* Continue as soon as the driver has taken the note. */
}

/* Report the registers that cannot be moved, if their number has changed. */
static void report_stuck(struct task *task, struct job *job, uint64_t now_ns, const struct stuck *stuck)
{
    if (stuck->count == job->progress.stuck_count ||
        !note_progress(task, job, now_ns, (struct transferred){.stuck_count = stuck->count}))
        return;
    job->progress.stuck_count = stuck->count;
    struct task_effect line = {.kind = TASK_EFFECT_LOG};
    snprintf(line.text, sizeof line.text,
             "%" PRIu32 " register%s of shard %" PRIu32
             " cannot be moved; the first is \"%s\": %s%s%s. The transfer keeps trying; \"areg-reconfig status\" shows "
             "how to go on",
             stuck->count, stuck->count == 1 ? "" : "s", job->target.shard, stuck->key, error_name(stuck->error),
             stuck->detail[0] ? ", " : "", stuck->detail);
    task_emit(task, &line);
}

/* Some registers of the page could not be moved, for example for lack of room: try these again after a while. */
static void repeat_page(struct task *task, struct job *job, uint64_t now_ns)
{
    if (!job->has_canceled) {
        report_stuck(task, job, now_ns, &job->stuck);
        job->again_ns = now_ns + backoff_ns(retry_backoff, job->failure_count++);
    }
    task->wake_ns = 0;
    begin_page(job);
}

/* Make the lost registers the page. They count as stuck when a second try has failed, too. */
static void retry_lost(struct task *task, struct job *job, uint64_t now_ns)
{
    if (job->is_second_try) {
        report_stuck(task, job, now_ns, &job->lost.first);
        job->again_ns = now_ns + backoff_ns(lost_backoff, job->failure_count++);
    }
    task->wake_ns = 0;
    slice_unref(&job->page);
    job->page = slice_of(job->lost.room, 0, job->lost.writer.used_bytes);
    job->lost = (struct lost){0};
    job->is_page_of_lost = job->is_second_try = true;
    memset(job->is_moved, 0, sizeof job->is_moved);
    begin_page(job);
}

static void end_page(struct task *task, struct job *job, uint64_t now_ns)
{
    const struct lost *lost = &job->lost;
    if (job->stuck.count > 0 || job->has_canceled)
        repeat_page(task, job, now_ns);
    else if (lost->first.count > 0 && (!job->has_more || lost_has_enough(lost)))
        retry_lost(task, job, now_ns);
    else
        turn_page(task, job, now_ns);
}

static void cancel_running(struct transfers *all, struct job *job, struct client *client, uint64_t now_ns)
{
    for (const struct running *running = all->running; running < all->running + RUNNING_COUNT_MAX; running++)
        if (running->id != 0 && running->job == job)
            (void)!client_cancel(client, now_ns, running->id); /* It may have ended just now. */
    job->has_new_order = false;
}

static void note_between_pages(struct task *task, struct job *job, uint64_t now_ns)
{
    if (job->register_count == 0 && job->bytes == 0)
        return;
    if (job->note_ns == 0)
        job->note_ns = now_ns + NOTE_NS;
    if (now_ns >= job->note_ns)
        note_progress(task, job, now_ns, (struct transferred){.stuck_count = job->progress.stuck_count});
    if (job->note_ns > now_ns)
        task_wake_at(task, job->note_ns);
}

/*
 * Without a quorum, moves wait for ever, in places that the other jobs need. So a job that stands still keeps only one
 * move, which does not count towards the limit.
 */
static void watch_still(struct transfers *all, struct job *job, struct client *client, uint64_t now_ns)
{
    if (job->moving_count == 0 || job->is_still || all->job_count == 1)
        return;
    if (now_ns < job->heard_ns + STILL_NS) {
        task_wake_at(&all->task, job->heard_ns + STILL_NS);
        return;
    }
    bool has_kept = false;
    for (const struct running *running = all->running; running < all->running + RUNNING_COUNT_MAX; running++) {
        if (running->id == 0 || running->job != job || running->key.bytes == 0)
            continue;
        if (has_kept)
            (void)!client_cancel(client, now_ns, running->id); /* It may have ended just now. */
        has_kept = true;
    }
    job->is_still = true;
    all->still_count++;
    all->task.wake_ns = 0;
}

static bool may_work(const struct job *job, uint64_t now_ns)
{
    return job->is_known && !job->is_superseded && !job->progress.is_paused && job->parts_at_work != 0 &&
           job->again_ns <= now_ns;
}

/* The other jobs whose keys wait only for a place among the moves. */
static unsigned count_listed(const struct transfers *all, const struct job *job, uint64_t now_ns)
{
    unsigned count = 0;
    for (unsigned i = 0; i < all->job_count && count < LISTED_JOB_COUNT_ENOUGH; i++) {
        const struct job *other = all->jobs[i];
        count += other != job && other->has_key && may_work(other, now_ns) && !other->is_still;
    }
    return count;
}

static void list_after(struct transfers *all, struct job *job, struct client *client, uint64_t now_ns,
                       struct slice after)
{
    const uint64_t bytes_per_s = job->progress.bytes_per_s;
    const struct client_op op = {.kind = CLIENT_LIST,
                                 .list = {.after = after,
                                          .key_count_max = TRANSFER_PAGE_KEY_COUNT,
                                          .parts = job->parts_at_work,
                                          .wants_values = bytes_per_s == 0 || bytes_per_s >= LISTED_BYTES_PER_S_MIN}};
    if (job->is_listing || job->ahead.is_there)
        return;
    const uint64_t free_ns = listing_limit_free_ns(&all->listings, count_listed(all, job, now_ns));
    if (free_ns > now_ns) {
        task_wake_at(&all->task, free_ns);
    } else if (submit(all, job, client, now_ns, op)) {
        job->is_listing = true;
        job->listing_ns = now_ns;
        listing_limit_note_begin(&all->listings, now_ns);
    }
}

static void step_job(struct transfers *all, struct job *job, struct client *client, uint64_t now_ns)
{
    const struct transferred unrecorded = {.parts = job->unrecorded_parts};
    if (unrecorded.parts != 0 && note_progress(&all->task, job, now_ns, unrecorded))
        job->unrecorded_parts = 0;
    if (job->has_new_order)
        cancel_running(all, job, client, now_ns);
    if (job->parts_at_work == 0) {
        slice_unref(&job->after);
        job->parts_at_work = job->progress.parts_given & ~job->progress.parts_moved;
    }
    if (!may_work(job, now_ns))
        return;
    note_between_pages(&all->task, job, now_ns);
    if (!job->has_page && job->ahead.is_there)
        open_page(job);
    if (!job->has_page) {
        list_after(all, job, client, now_ns, job->after);
        return;
    }
    move_some(all, job, client, now_ns);
    if (job->moving_count == 0 && !next_key(job))
        end_page(&all->task, job, now_ns);
    else if (job->key.has_content && job->has_more && job->progress.bytes_per_s == 0 && client_room(client) > 0)
        list_after(all, job, client, now_ns, job->page_end); /* while the members commit this batch */
}

static void step(struct task *task, struct client *client, uint64_t now_ns)
{
    struct transfers *all = (struct transfers *)task;
    drop_ended_jobs(all);
    all->turn++;
    all->batch_count = 0;
    for (unsigned i = 0; i < all->job_count; i++) {
        struct job *job = all->jobs[(all->turn + i) % all->job_count];
        step_job(all, job, client, now_ns);
        watch_still(all, job, client, now_ns);
        if (job->again_ns > now_ns)
            task_wake_at(task, job->again_ns);
    }
    if (all->batch_count >= BATCH_COUNT_MIN) {
        all->batch_ns = now_ns;
        all->rested_ns = now_ns + REST_NS_MAX;
    }
}

/* ---------------------------------------------------------------- outcomes */

static void take_page(struct transfers *all, struct job *job, uint64_t now_ns, const struct client_done *done)
{
    job->is_listing = false;
    listing_limit_note_end(&all->listings, job->listing_ns);
    if (done->error != AREG_OK) {
        job->again_ns = now_ns + TASK_RETRY_NS;
        return;
    }
    job->bytes += done->value_bytes;
    all->pace_ns += paced_ns(job, done->value_bytes);
    job->ahead = (struct listed_page){.is_there = true,
                                      .keys = slice_ref(done->page),
                                      .end = slice_ref(done->more_after),
                                      .has_more = done->has_more};
}

static uint64_t rest_ns_of(const struct job *job, uint64_t batch_ns)
{
    const unsigned own_count = (unsigned)__builtin_popcount(job->progress.parts_given);
    return batch_ns / own_count * (TRANSFER_PART_COUNT - own_count);
}

static void take_outcome(struct task *task, uint64_t now_ns, const struct client_done *done)
{
    struct transfers *all = (struct transfers *)task;
    struct running *running = find_running(all, done->id);
    struct job *job = running->job;
    running->id = 0;
    config_poll_hear(task, done);
    job->is_superseded |= done->error == AREG_ESTALE;
    if (done->kind == CLIENT_LIST) {
        take_page(all, job, now_ns, done);
        return;
    }
    job->moving_count--;
    if (job->is_still && (done->error != AREG_ECANCELED || job->moving_count == 0)) {
        job->is_still = false;
        all->still_count--;
    }
    job->heard_ns = now_ns;
    if (--all->moving_count == 0)
        all->rested_ns = u64_min(all->rested_ns, now_ns + rest_ns_of(job, now_ns - all->batch_ns));
    /* Failed moves have sent bytes, too. But to fail again is no progress. */
    job->bytes += done->error == AREG_OK || job->failure_count == 0 ? done->value_bytes : 0;
    all->pace_ns += paced_ns(job, done->value_bytes) - u64_min(running->charged_ns, all->pace_ns);
    if (done->error == AREG_OK) {
        job->register_count++;
        move_limit_note_move(&all->limit, done->begin_ns, now_ns);
        const uint64_t bytes = done->value_bytes + 1;
        all->usual_bytes = all->usual_bytes ? (7 * all->usual_bytes + bytes) / 8 : bytes;
    }
    if (done->error == AREG_OK || (done->error == AREG_ECORRUPT && lost_add(&job->lost, running->key, done)))
        job->is_moved[running->key_index / 64] |= UINT64_C(1) << running->key_index % 64;
    else if (done->error == AREG_ECANCELED)
        job->has_canceled = true;
    else
        stuck_add(&job->stuck, running->key, done);
}

/* ---------------------------------------------------------------- naming lost registers */

/* As much of a job's lost registers as fits a reply. The page is the result of the last try, and so is complete. */
static void list_lost(const struct job *job, struct reply *reply)
{
    struct bytes_reader reader = bytes_reader_on(job->page.at, job->page.bytes);
    struct listed_key listed;
    size_t bytes = 0;
    while (key_page_get(&reader, &listed) == AREG_OK && job->page.bytes - reader.left_bytes <= KEY_PAGE_BYTES_MAX)
        bytes = job->page.bytes - reader.left_bytes;
    reply->payload = (struct slice){job->page.at, bytes, job->page.owner};
    reply->keys.has_more = job->has_more || bytes < job->page.bytes;
}

static enum areg_error take_request(struct task *task, uint64_t now_ns, uint64_t token, const struct request *request)
{
    (void)now_ns;
    const struct transfers *all = (const struct transfers *)task;
    struct task_effect effect = {.kind = TASK_EFFECT_REPLY, .answer = {token, reply_for(request, REPLY_OK)}};
    for (unsigned i = 0; i < all->job_count; i++)
        if (config_id_equal(all->jobs[i]->target.id, request->config) && all->jobs[i]->is_page_of_lost)
            list_lost(all->jobs[i], &effect.answer.reply);
    return task_emit(task, &effect) ? AREG_OK : AREG_ENOMEM;
}

static void check(const struct task *task)
{
    const struct transfers *all = (const struct transfers *)task;
    unsigned moving_count = 0;
    unsigned still_count = 0;
    for (unsigned i = 0; i < all->job_count; i++) {
        const struct job *job = all->jobs[i];
        CHECK(job->moving_count == 0 || job->has_page); /* It lends the keys of the moves. */
        CHECK(job->moving_count > 0 || !job->is_still); /* Only the end of a move lets the job go on. */
        CHECK(!job->is_listing || !job->ahead.is_there);
        moving_count += job->moving_count;
        still_count += job->is_still;
    }
    CHECK(moving_count == all->moving_count && still_count == all->still_count);
    CHECK(all->limit.count >= 1 && all->limit.count <= TRANSFER_INFLIGHT_MAX);
}

const struct task_type transfer_task = {
    .name = "transfer",
    .state_bytes = sizeof(struct transfers),
    .request_kind = MESSAGE_LIST_LOST,
    .fini = fini,
    .load = load,
    .request = take_request,
    .step = step,
    .done = take_outcome,
    .check = check,
};
