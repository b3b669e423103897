#include "server/daemon/work.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/os/clock.h"
#include "server/replica/note.h"

#include <pthread.h>
#include <stdlib.h>

/* ---------------------------------------------------------------- jobs */

struct job *job_create(struct peer *from, const struct packet *packet, const struct request *requests,
                       unsigned request_count, uint64_t now_ns)
{
    CHECK(request_count > 0 && request_count <= PACKET_MESSAGE_COUNT_MAX);
    struct job *job = malloc(sizeof *job + request_count * sizeof job->items[0]);
    if (!job)
        return NULL;
    *job = (struct job){
        .queued = {.arrived_ns = now_ns, .bytes = packet->header.bytes}, .from = from, .item_count = request_count};
    job->header = slice_ref(packet->header);
    for (unsigned i = 0; i < request_count; i++) {
        job->items[i] = (struct job_item){.request = requests[i]};
        slice_ref(requests[i].payload);
        queued_write_count(&job->queued, &requests[i]);
        job->awaited_count += message_has_reply(requests[i].kind) || message_is_note(requests[i].kind);
    }
    return job;
}

void job_empty(struct job *job)
{
    for (unsigned i = 0; i < job->item_count; i++)
        slice_unref(&job->items[i].request.payload);
    slice_unref(&job->header);
    job->item_count = 0;
}

void job_destroy(struct job *job)
{
    job_empty(job);
    if (job->reply)
        slice_unref(&job->reply->payload);
    free(job->reply);
    free(job);
}

void jobs_destroy(struct job *jobs)
{
    while (jobs) {
        struct job *next = jobs->next;
        job_destroy(jobs);
        jobs = next;
    }
}

/* A batch of this size is not delayed: its own work outweighs the fixed cost of a commit. */
enum { LARGE_BATCH_MESSAGE_COUNT = 64, LARGE_BATCH_BYTES = 256 << 10 };

struct work_queue {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct write_queue waiting;
    uint64_t due_ns; /* the earliest time for a job that is not patient; UINT64_MAX: there is none */
    unsigned message_count_max;
    uint64_t bytes_max;      /* limit for jobs without `is_admitted` */
    uint64_t admitted_bytes; /* bytes of jobs with `is_admitted` */
    bool is_asleep;          /* the writer sleeps: the first job must wake it, even a patient one */
    bool is_woken;           /* by work_queue_wake() */
    bool is_closed;
};

struct work_queue *work_queue_create(unsigned message_count_max, uint64_t bytes_max)
{
    struct work_queue *queue = calloc(1, sizeof *queue);
    if (!queue)
        return NULL;
    queue->due_ns = UINT64_MAX;
    queue->message_count_max = message_count_max;
    queue->bytes_max = bytes_max;
    pthread_condattr_t monotonic;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&queue->changed, &monotonic);
    pthread_condattr_destroy(&monotonic);
    pthread_mutex_init(&queue->lock, NULL);
    return queue;
}

/** The lock is held. */
static struct job *cut_batch(struct work_queue *queue)
{
    struct write_batch batch = {.message_count_max = BATCH_MESSAGE_COUNT_MAX, .bytes_max = BATCH_BYTES_MAX};
    const uint64_t now_ns = clock_now_ns();
    struct job *jobs;
    for (struct job **link = &jobs; (*link = (struct job *)write_queue_take(&queue->waiting, &batch, now_ns));
         link = &(*link)->next)
        queue->admitted_bytes -= (*link)->is_admitted ? (*link)->queued.bytes : 0;
    queue->due_ns = write_queue_oldest(&queue->waiting) ? 0 : UINT64_MAX; /* a backlog goes on at once */
    return jobs;
}

void work_queue_destroy(struct work_queue *queue)
{
    if (!queue)
        return;
    while (write_queue_oldest(&queue->waiting))
        jobs_destroy(cut_batch(queue));
    pthread_cond_destroy(&queue->changed);
    pthread_mutex_destroy(&queue->lock);
    free(queue);
}

void work_queue_set_limit(struct work_queue *queue, unsigned message_count_max)
{
    pthread_mutex_lock(&queue->lock);
    queue->message_count_max = message_count_max;
    pthread_mutex_unlock(&queue->lock);
}

/** The lock is held. */
static void append(struct work_queue *queue, struct job *job)
{
    const struct queued_write *queued = &job->queued;
    write_queue_add(&queue->waiting, &job->queued);
    queue->admitted_bytes += job->is_admitted ? queued->bytes : 0;
    if (job_is_patient(job))
        return;
    const bool is_large =
        queue->waiting.message_count >= LARGE_BATCH_MESSAGE_COUNT || queue->waiting.bytes >= LARGE_BATCH_BYTES;
    /* A job with a deadline spends little of its time on waiting for others. */
    const uint64_t delay_ns =
        queued->deadline_ns ? u64_min(job->delay_ns, (queued->deadline_ns - queued->arrived_ns) / 8) : job->delay_ns;
    queue->due_ns = u64_min(queue->due_ns, is_large || delay_ns == 0 ? 0 : queued->arrived_ns + delay_ns);
}

bool work_queue_offer(struct work_queue *queue, struct job *job)
{
    pthread_mutex_lock(&queue->lock);
    /* An empty queue accepts any job, in case the configured limit is smaller than one packet. */
    const bool has_room = job->is_admitted || queue->waiting.message_count == 0 ||
                          (queue->waiting.message_count + job->item_count <= queue->message_count_max &&
                           queue->waiting.bytes + job->queued.bytes <= queue->bytes_max + queue->admitted_bytes);
    const bool is_taken = has_room && !queue->is_closed;
    const uint64_t due_before_ns = queue->due_ns;
    if (is_taken)
        append(queue, job);
    /* The writer never sleeps past the `due_ns` that it has seen, so only an earlier one needs a signal. */
    const bool is_waking =
        queue->due_ns < due_before_ns || (queue->is_asleep && write_queue_oldest(&queue->waiting) == &job->queued);
    pthread_mutex_unlock(&queue->lock);
    if (is_waking)
        pthread_cond_signal(&queue->changed); /* after unlocking, so that the writer need not wait for the lock */
    return is_taken;
}

/** Sleep until there is news, or it is `until_ns`; the lock is held. */
static void sleep_until(struct work_queue *queue, uint64_t until_ns)
{
    const struct timespec until = {.tv_sec = (time_t)(until_ns / 1000000000), .tv_nsec = (long)(until_ns % 1000000000)};
    if (until_ns == UINT64_MAX)
        pthread_cond_wait(&queue->changed, &queue->lock);
    else
        pthread_cond_timedwait(&queue->changed, &queue->lock, &until);
}

/**
 * Wait until a batch is due; the lock is held.
 *
 * Confirmations soon follow a batch of puts. Waking up for each, only to wait for more jobs, would cost as much as
 * handling it. So the thread first "dozes": patient jobs do not wake it, but it wakes by itself after `patience_ns`,
 * which is early enough for them. Only if none has arrived does it set `is_asleep`.
 */
static void wait_for_reason(struct work_queue *queue, uint64_t wake_ns, uint64_t patience_ns)
{
    const uint64_t doze_end_ns = clock_now_ns() + patience_ns;
    while (!queue->is_closed && !queue->is_woken) {
        uint64_t until_ns = u64_min(wake_ns, queue->due_ns);
        const struct queued_write *oldest = write_queue_oldest(&queue->waiting);
        if (oldest)
            until_ns = u64_min(until_ns, oldest->arrived_ns + patience_ns);
        const uint64_t now_ns = clock_now_ns();
        if (until_ns <= now_ns)
            return;
        queue->is_asleep = now_ns >= doze_end_ns;
        sleep_until(queue, queue->is_asleep ? until_ns : u64_min(until_ns, doze_end_ns));
        queue->is_asleep = false;
    }
}

bool work_queue_offer_note(struct work_queue *queue, const struct request *note)
{
    struct request kept;
    struct packet packet;
    if (note_copy(&kept, &packet.header, note) != AREG_OK)
        return false;
    struct job *job = job_create(NULL, &packet, &kept, 1, clock_now_ns());
    slice_unref(&packet.header);
    if (!job || work_queue_offer(queue, job))
        return job != NULL;
    job_destroy(job);
    return false;
}

bool work_queue_take(struct work_queue *queue, uint64_t wake_ns, uint64_t patience_ns, struct job **jobs)
{
    pthread_mutex_lock(&queue->lock);
    wait_for_reason(queue, wake_ns, patience_ns);
    *jobs = cut_batch(queue);
    const bool goes_on = *jobs || queue->is_woken || !queue->is_closed;
    queue->is_woken = false;
    pthread_mutex_unlock(&queue->lock);
    return goes_on;
}

void work_queue_note_commit(struct work_queue *queue, const struct job *jobs, uint64_t commit_ns)
{
    uint64_t bytes = 0;
    for (const struct job *job = jobs; job; job = job->next)
        bytes += job->queued.bytes;
    pthread_mutex_lock(&queue->lock);
    write_queue_note_commit(&queue->waiting, bytes, commit_ns);
    pthread_mutex_unlock(&queue->lock);
}

void work_queue_wake(struct work_queue *queue)
{
    pthread_mutex_lock(&queue->lock);
    queue->is_woken = true;
    pthread_mutex_unlock(&queue->lock);
    pthread_cond_signal(&queue->changed);
}

void work_queue_close(struct work_queue *queue)
{
    pthread_mutex_lock(&queue->lock);
    queue->is_closed = true;
    pthread_cond_broadcast(&queue->changed);
    pthread_mutex_unlock(&queue->lock);
}

void work_queue_figures(struct work_queue *queue, struct work_figures *figures)
{
    pthread_mutex_lock(&queue->lock);
    *figures = (struct work_figures){.message_count = queue->waiting.message_count, .bytes = queue->waiting.bytes};
    pthread_mutex_unlock(&queue->lock);
}

/* ---------------------------------------------------------------- replies under construction */

struct outbox {
    struct delivery *full; /* deliveries whose packets are full */
    unsigned count;
    struct delivery *open[BATCH_MESSAGE_COUNT_MAX]; /* one for each peer */
};

struct outbox *outbox_create(void)
{
    return calloc(1, sizeof(struct outbox));
}

void outbox_destroy(struct outbox *outbox)
{
    if (!outbox)
        return;
    outbox_clear(outbox);
    free(outbox);
}

static struct delivery *delivery_create(struct peer *to)
{
    struct delivery *delivery = malloc(sizeof *delivery);
    if (!delivery)
        return NULL;
    *delivery = (struct delivery){.to = to, .replies = packet_writer_create()};
    if (delivery->replies)
        return delivery;
    free(delivery);
    return NULL;
}

void deliveries_destroy(struct delivery *chain)
{
    while (chain) {
        struct delivery *next = chain->next;
        packet_writer_destroy(chain->replies);
        free(chain);
        chain = next;
    }
}

/** The slot of the peer's open delivery, or the next free slot. */
static struct delivery **place_for(struct outbox *outbox, const struct peer *to)
{
    /* Backwards: the replies of one job follow one another. */
    for (unsigned i = outbox->count; i > 0; i--)
        if (outbox->open[i - 1]->to == to)
            return &outbox->open[i - 1];
    CHECK(outbox->count < BATCH_MESSAGE_COUNT_MAX);
    return &outbox->open[outbox->count];
}

enum areg_error outbox_add(struct outbox *outbox, struct peer *to, const struct reply *reply)
{
    struct delivery **place = place_for(outbox, to);
    const bool is_new = place == &outbox->open[outbox->count];
    enum areg_error error = is_new ? AREG_EBUSY : packet_add_reply((*place)->replies, reply);
    if (error != AREG_EBUSY)
        return error;
    struct delivery *delivery = delivery_create(to);
    error = delivery ? packet_add_reply(delivery->replies, reply) : AREG_ENOMEM;
    if (error != AREG_OK) {
        deliveries_destroy(delivery);
        return error;
    }
    if (!is_new) {
        (*place)->next = outbox->full;
        outbox->full = *place;
    }
    *place = delivery;
    outbox->count += is_new;
    return AREG_OK;
}

struct delivery *outbox_take(struct outbox *outbox)
{
    struct delivery *chain = outbox->full;
    for (unsigned i = 0; i < outbox->count; i++) {
        outbox->open[i]->next = chain;
        chain = outbox->open[i];
    }
    outbox->full = NULL;
    outbox->count = 0;
    return chain;
}

void outbox_clear(struct outbox *outbox)
{
    deliveries_destroy(outbox_take(outbox));
}

/* ---------------------------------------------------------------- finished jobs */

struct done_queue {
    pthread_mutex_t lock;
    struct job *jobs;
    struct job **last_job; /* where the next one goes */
    struct delivery *deliveries;
    struct delivery **last_delivery;
};

struct done_queue *done_queue_create(void)
{
    struct done_queue *queue = calloc(1, sizeof *queue);
    if (!queue)
        return NULL;
    queue->last_job = &queue->jobs;
    queue->last_delivery = &queue->deliveries;
    pthread_mutex_init(&queue->lock, NULL);
    return queue;
}

void done_queue_destroy(struct done_queue *queue)
{
    if (!queue)
        return;
    jobs_destroy(queue->jobs);
    deliveries_destroy(queue->deliveries);
    pthread_mutex_destroy(&queue->lock);
    free(queue);
}

void done_queue_put(struct done_queue *queue, struct job *jobs, struct delivery *deliveries)
{
    pthread_mutex_lock(&queue->lock);
    *queue->last_job = jobs;
    while (*queue->last_job)
        queue->last_job = &(*queue->last_job)->next;
    *queue->last_delivery = deliveries;
    while (*queue->last_delivery)
        queue->last_delivery = &(*queue->last_delivery)->next;
    pthread_mutex_unlock(&queue->lock);
}

void done_queue_take(struct done_queue *queue, struct job **jobs, struct delivery **deliveries)
{
    pthread_mutex_lock(&queue->lock);
    *jobs = queue->jobs;
    *deliveries = queue->deliveries;
    queue->jobs = NULL;
    queue->last_job = &queue->jobs;
    queue->deliveries = NULL;
    queue->last_delivery = &queue->deliveries;
    pthread_mutex_unlock(&queue->lock);
}
