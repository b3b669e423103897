#include "server/daemon/writer.h"

#include "core/base/check.h"
#include "core/os/clock.h"
#include "net/wire/disguise.h"

#include <stdatomic.h>
#include <stdlib.h>

/*
 * How long confirmations wait to share a commit with puts. They have no reply, and a commit of their own would delay
 * puts and cost as much. This is well below the grace time, which delays their effect anyway.
 */
#define PATIENCE_NS UINT64_C(100000000)

/* After a transaction that found no room, sweeping is not tried again before this. */
#define FULL_PAUSE_NS UINT64_C(1000000000)

/** How much of a batch to attempt. After AREG_EFULL it is retried with less, so that deletes still succeed. */
enum effort {
    EFFORT_ALL,
    EFFORT_WITHOUT_VALUES, /* puts of values, and their claims, are answered FULL; the rest is handled */
    EFFORT_NONE,           /* all requests are answered FULL, or dropped if they have no reply */
};

struct writer {
    struct writer_options with;
    pthread_t thread;
    atomic_bool is_done;
    struct outbox *outbox;
    uint64_t sweep_not_before_ns;
    bool has_dropped_note; /* for lack of room; tasks repeat their notes when they load */
    bool has_old_snapshot; /* of the configurations */
    struct log_limit trouble;
    pthread_mutex_t lock;
    struct writer_figures figures; /* under the lock */
};

/** One run through the jobs of a batch. */
struct attempt {
    struct job *jobs;
    enum effort effort;
    uint64_t now_ns;
    unsigned full_count;
    unsigned corrupt_count;
    uint64_t refused_bytes; /* the largest fragment that found no room */
    unsigned stored_count;  /* values */
    bool needs_flush;
    struct job_item *damaged; /* the request whose corrupt record made the attempt fail */
};

/* ---------------------------------------------------------------- one transaction */

static bool is_value(const struct request *request)
{
    if (request->kind == MESSAGE_ADOPT)
        return !(request->adopt.entry.flags & ENTRY_TOMBSTONE);
    if (request->kind == MESSAGE_MEND)
        return !(request->mend.entry.flags & ENTRY_TOMBSTONE);
    return message_is_put(request->kind) && !(request->put_data.entry.flags & ENTRY_TOMBSTONE);
}

/** Refusing a put's claim lets the write fail without effect, and leaves the remaining room to deletes. */
static bool needs_room(const struct request *request)
{
    return is_value(request) || request->kind == MESSAGE_WRITE_HISTORY ||
           (request->kind == MESSAGE_CLAIM && request->claim.needed_bytes > 0);
}

static void count_full(struct attempt *attempt, const struct request *request)
{
    const uint64_t bytes = request->kind == MESSAGE_CLAIM ? request->claim.needed_bytes : request->payload.bytes;
    attempt->full_count++;
    attempt->refused_bytes = bytes > attempt->refused_bytes ? bytes : attempt->refused_bytes;
}

/** Log an error that may recur, with a rate limit. */
static void complain(struct writer *writer, const char *what, unsigned request_count)
{
    log_limited(writer->with.host->log, &writer->trouble, LOG_ERROR, "%s (requests: %u)", what, request_count);
}

/** If there is no memory for the reply, it counts as lost, and the client retries. */
static void answer(struct writer *writer, const struct job *job, const struct reply *reply)
{
    if (job->from && outbox_add(writer->outbox, job->from, reply) != AREG_OK)
        complain(writer, "a reply was dropped: out of memory", 1);
}

static void refuse(struct writer *writer, struct attempt *attempt, const struct job *job, const struct request *request)
{
    writer->has_dropped_note |= !job->from;
    if (!message_has_reply(request->kind))
        return;
    const struct reply reply = reply_for(request, REPLY_FULL);
    count_full(attempt, request);
    answer(writer, job, &reply);
}

static enum areg_error handle_item(struct writer *writer, struct attempt *attempt, struct store_txn *txn,
                                   const struct job *job, struct job_item *item)
{
    const struct request *request = &item->request;
    if (item->is_lost)
        return AREG_OK;
    if (attempt->effort == EFFORT_WITHOUT_VALUES && needs_room(request)) {
        refuse(writer, attempt, job, request);
        return AREG_OK;
    }
    struct reply reply;
    bool has_reply = false;
    struct host *host = writer->with.host;
    if (!heartbeat_driver_admits(writer->with.heartbeat, request)) {
        reply = fence_refusal(host_fence_state(host), request);
        if (message_has_reply(request->kind))
            answer(writer, job, &reply);
        return AREG_OK;
    }
    const uint64_t damaged_count = replica_uncommitted_damage(host->replica);
    const enum areg_error error = replica_write(host->replica, txn, attempt->now_ns, request, &reply, &has_reply);
    if (replica_uncommitted_damage(host->replica) > damaged_count)
        troubles_note_damage(&host->troubles, attempt->now_ns, request);
    if (error == AREG_ECORRUPT)
        attempt->damaged = item;
    if (error == AREG_OK) {
        attempt->needs_flush |= replica_needs_durability(request, &reply);
        fence_note_write(heartbeat_lock(writer->with.heartbeat)->fence, request, &reply);
        heartbeat_unlock(writer->with.heartbeat);
    }
    if (error != AREG_OK || !has_reply)
        return error;
    if (reply.status == REPLY_FULL)
        count_full(attempt, request);
    struct request note;
    if (replica_damage_note(request, &reply, &note)) {
        attempt->corrupt_count++;
        troubles_note_mark(&host->troubles, attempt->now_ns, &note);
        work_queue_offer_note(writer->with.jobs, &note); /* or else the next request or scrub does */
    }
    if (request->kind == MESSAGE_REGISTER && reply.status == REPLY_DENIED)
        troubles_note_other_incarnation(&host->troubles, attempt->now_ns, &request->registration);
    disguise_old_map(request, &host->id, host->incarnation, &reply);
    attempt->stored_count += reply.status == REPLY_OK && is_value(request);
    answer(writer, job, &reply);
    return AREG_OK;
}

static enum areg_error handle_jobs(struct writer *writer, struct attempt *attempt, struct store_txn *txn)
{
    for (struct job *job = attempt->jobs; job; job = job->next) {
        for (unsigned i = 0; i < job->item_count; i++) {
            const enum areg_error error = handle_item(writer, attempt, txn, job, &job->items[i]);
            if (error != AREG_OK)
                return error;
        }
    }
    const struct replica *replica = writer->with.host->replica;
    if (!host_may_serve(writer->with.host) || replica_wake_ns(replica) > attempt->now_ns ||
        writer->sweep_not_before_ns > attempt->now_ns)
        return AREG_OK;
    return replica_tick(writer->with.host->replica, txn, attempt->now_ns);
}

static enum areg_error commit(struct writer *writer, const struct attempt *attempt, struct store_txn *txn)
{
    const uint64_t begin_ns = clock_now_ns();
    const bool is_lazy = !attempt->needs_flush;
    const enum areg_error error = is_lazy ? store_commit_lazily(txn) : store_commit(txn);
    const uint64_t end_ns = clock_now_ns();
    if (error == AREG_OK && !is_lazy) {
        pthread_mutex_lock(&writer->lock);
        histogram_add(&writer->figures.commits_us, (end_ns - begin_ns) / 1000);
        latency_add(&writer->figures.commits, 1, begin_ns, end_ns);
        recent_add(&writer->figures.recent_commits, begin_ns, end_ns);
        pthread_mutex_unlock(&writer->lock);
        work_queue_note_commit(writer->with.jobs, attempt->jobs, end_ns - attempt->now_ns);
    }
    return error;
}

/** Handle and commit the batch at the attempt's effort. On an error nothing is stored, and the outbox is empty. */
static enum areg_error try_batch(struct writer *writer, struct attempt *attempt)
{
    struct heartbeat_driver *heartbeat = writer->with.heartbeat;
    struct store_txn *txn = NULL;
    enum areg_error error = store_begin(writer->with.host->store, STORE_WRITE, &txn);
    if (error != AREG_OK)
        return error;
    error = handle_jobs(writer, attempt, txn);
    if (error == AREG_OK) {
        error = heartbeat_record(heartbeat_lock(heartbeat), clock_now_ns(), txn, attempt->effort == EFFORT_ALL);
        heartbeat_unlock(heartbeat);
    }
    if (error == AREG_OK)
        error = commit(writer, attempt, txn);
    else
        store_abort(txn);
    replica_settle(writer->with.host->replica, error == AREG_OK);
    writer->has_old_snapshot |= replica_has_changed_configs(writer->with.host->replica);
    heartbeat_end_txn(heartbeat_lock(heartbeat), clock_now_ns(), error == AREG_OK);
    heartbeat_unlock(heartbeat);
    if (error != AREG_OK)
        outbox_clear(writer->outbox);
    return error;
}

/* ---------------------------------------------------------------- one batch */

static void refuse_batch(struct writer *writer, struct attempt *attempt)
{
    for (const struct job *job = attempt->jobs; job; job = job->next)
        for (unsigned i = 0; i < job->item_count; i++)
            refuse(writer, attempt, job, &job->items[i].request);
}

static void note_fullness(struct writer *writer, const struct attempt *attempt)
{
    struct host *host = writer->with.host;
    if (attempt->full_count > 0)
        troubles_note_no_room(&host->troubles, attempt->now_ns, host->store, attempt->refused_bytes);
    else if (attempt->stored_count > 0)
        troubles_watch_room(&host->troubles, host->store);
}

/**
 * Retry the batch until it succeeds, leaving out more each time: values if there is no room, or a request whose record
 * is corrupt. Returns AREG_OK, or AREG_ENOMEM, and then there are no replies.
 */
static enum areg_error handle_batch(struct writer *writer, struct attempt *attempt)
{
    for (;;) {
        attempt->full_count = attempt->corrupt_count = attempt->stored_count = 0;
        attempt->refused_bytes = 0;
        attempt->needs_flush = false;
        attempt->damaged = NULL;
        if (attempt->effort == EFFORT_NONE) {
            refuse_batch(writer, attempt);
            return AREG_OK;
        }
        const enum areg_error error = try_batch(writer, attempt);
        if (error == AREG_OK || error == AREG_ENOMEM)
            return error;
        if (error == AREG_EFULL) {
            attempt->effort++;
            if (attempt->effort == EFFORT_NONE)
                writer->sweep_not_before_ns = attempt->now_ns + FULL_PAUSE_NS;
        } else if (error == AREG_ECORRUPT && attempt->damaged) {
            attempt->damaged->is_lost = true;
        } else {
            host_fail(writer->with.host, "writing to the store", error);
        }
    }
}

static void count_batch(struct writer *writer, const struct attempt *attempt, enum areg_error error)
{
    unsigned message_count = 0;
    unsigned lost_count = 0;
    for (const struct job *job = attempt->jobs; job; job = job->next) {
        message_count += job->item_count;
        for (unsigned i = 0; i < job->item_count; i++)
            lost_count += job->items[i].is_lost;
    }
    if (lost_count)
        complain(writer, "records are corrupt: their requests get no reply", lost_count);
    if (error == AREG_ENOMEM)
        complain(writer, "a batch was dropped: out of memory", message_count);
    pthread_mutex_lock(&writer->lock);
    writer->figures.batch_count += attempt->jobs != NULL;
    writer->figures.sweep_count += attempt->jobs == NULL;
    writer->figures.message_count += message_count;
    writer->figures.full_count += attempt->full_count;
    writer->figures.lost_count += lost_count + attempt->corrupt_count;
    writer->figures.failed_count += error == AREG_ENOMEM;
    pthread_mutex_unlock(&writer->lock);
}

/** Return the jobs with replies to the network thread, and free the others. */
static void hand_back(struct writer *writer, struct job *jobs)
{
    struct job *done = NULL;
    struct job **last = &done;
    while (jobs) {
        struct job *job = jobs;
        jobs = job->next;
        job->next = NULL;
        if (job->from && job->awaited_count > 0) {
            job_empty(job);
            *last = job;
            last = &job->next;
        } else {
            job_destroy(job);
        }
    }
    struct delivery *deliveries = outbox_take(writer->outbox);
    const struct replica *replica = writer->with.host->replica;
    if (done)
        done_queue_put(writer->with.done, done, deliveries);
    if (done || (replica && replica_has_hints(replica)))
        writer->with.notify(writer->with.arg);
}

/** Returns whether there is a new snapshot. Without memory for it, the writer tries again soon. */
static bool publish_configs(struct writer *writer)
{
    struct host *host = writer->with.host;
    struct store_txn *txn = NULL;
    enum areg_error error = store_begin(host->store, STORE_READ, &txn);
    if (error == AREG_OK)
        error = host_publish_configs(host, txn);
    store_abort(txn);
    if (error != AREG_OK && error != AREG_ENOMEM)
        host_fail(host, "reading the configurations", error);
    writer->has_old_snapshot = error != AREG_OK;
    if (error != AREG_OK)
        return false;
    heartbeat_set_configs(heartbeat_lock(writer->with.heartbeat), host->configs);
    heartbeat_unlock(writer->with.heartbeat);
    return true;
}

static void run_batch(struct writer *writer, struct job *jobs)
{
    struct attempt attempt = {.jobs = jobs, .now_ns = clock_now_ns()};
    const enum areg_error error = handle_batch(writer, &attempt);
    if (error != AREG_OK)
        writer->sweep_not_before_ns = attempt.now_ns + FULL_PAUSE_NS;
    count_batch(writer, &attempt, error);
    const bool has_published = writer->has_old_snapshot && publish_configs(writer);
    const bool has_room_again = writer->has_dropped_note && error == AREG_OK && attempt.effort == EFFORT_ALL;
    writer->has_dropped_note &= !has_room_again;
    hand_back(writer, jobs);
    if (writer->with.runner &&
        (has_published || has_room_again || replica_has_news_for_worker(writer->with.host->replica)))
        task_runner_wake(writer->with.runner);
    else if (writer->with.runner && (replica_has_beaten(writer->with.host->replica) ||
                                     suspects_are_waiting(replica_suspects(writer->with.host->replica))))
        task_runner_nudge(writer->with.runner);
    note_fullness(writer, &attempt);
}

/* ---------------------------------------------------------------- the thread */

/** When to sweep if no job comes first. The delay lets one commit cover items that are due soon after. */
static uint64_t sweep_ns(const struct writer *writer)
{
    const struct host *host = writer->with.host;
    if (writer->has_old_snapshot)
        return clock_now_ns() + PATIENCE_NS;
    const uint64_t due_ns = host_may_serve(host) ? replica_wake_ns(host->replica) : UINT64_MAX;
    if (due_ns >= UINT64_MAX - PATIENCE_NS)
        return UINT64_MAX;
    const uint64_t patient_ns = due_ns + PATIENCE_NS;
    return patient_ns > writer->sweep_not_before_ns ? patient_ns : writer->sweep_not_before_ns;
}

static void *run(void *arg)
{
    struct writer *writer = arg;
    struct job *jobs;
    while (work_queue_take(writer->with.jobs, sweep_ns(writer), PATIENCE_NS, &jobs)) {
        atomic_store(&writer->with.host->batch_begun_ns, clock_now_ns());
        run_batch(writer, jobs);
        atomic_store(&writer->with.host->batch_begun_ns, 0);
    }
    atomic_store(&writer->is_done, true);
    writer->with.notify(writer->with.arg);
    return NULL;
}

enum areg_error writer_start(struct writer **writer, const struct writer_options *options)
{
    struct writer *made = calloc(1, sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    made->with = *options;
    made->outbox = outbox_create();
    pthread_mutex_init(&made->lock, NULL);
    if (!made->outbox || pthread_create(&made->thread, NULL, run, made) != 0) {
        outbox_destroy(made->outbox);
        pthread_mutex_destroy(&made->lock);
        free(made);
        return AREG_ENOMEM;
    }
    pthread_setname_np(made->thread, "aregd writer"); /* for top -H and profilers */
    *writer = made;
    return AREG_OK;
}

bool writer_is_done(const struct writer *writer)
{
    return atomic_load(&writer->is_done);
}

void writer_join(struct writer *writer)
{
    CHECK(pthread_join(writer->thread, NULL) == 0);
    outbox_destroy(writer->outbox);
    pthread_mutex_destroy(&writer->lock);
    free(writer);
}

void writer_figures(struct writer *writer, struct writer_figures *figures)
{
    pthread_mutex_lock(&writer->lock);
    *figures = writer->figures;
    pthread_mutex_unlock(&writer->lock);
}
