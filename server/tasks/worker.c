#include "server/tasks/worker.h"

#include "core/check.h"
#include "core/key.h"
#include "server/tasks/lookout.h"
#include "server/tasks/settler.h"

#include <stdlib.h>
#include <string.h>

/* Keys per page. Progress is recorded after each page. */
enum { PAGE_KEY_COUNT = 256 };
/* Transfers that one host works on at a time, one for each shard. Further ones begin when others have ended. */
enum { JOB_COUNT_MAX = 64 };
/* Operations of all jobs together. */
enum { TASK_COUNT_MAX = 2 * TRANSFER_INFLIGHT_MAX };
/* A failed step is repeated after this; a page that fails again waits twice as long each time. */
#define AGAIN_NS UINT64_C(200000000)
enum { AGAIN_DOUBLINGS_MAX = 6 };
/*
 * Too many concurrent moves only queue up, and delay clients. So their number is reduced when a move takes this much
 * longer than twice the fastest one.
 */
#define QUEUED_NS UINT64_C(50000000)
enum { MOVING_COUNT_FIRST = 4 };
/* A job that has fallen below its rate limit may catch up by this much time. */
#define PACE_SLACK_NS UINT64_C(100000000)

/** A configuration whose other members are to record this host's incarnation, or have done so. */
struct register_job {
    uint32_t slot;
    bool is_asking;
    bool is_registered;
    bool is_given_up; /* permanently: others recorded another incarnation, or the configuration is retired */
    bool has_note;
    bool has_refusal; /* still to be reported */
    uint64_t again_ns;
    struct config config;
    struct slice descriptor; /* counted */
};

/** One transfer. It lists the source's keys page by page, and moves those that belong to `parts_at_work`. */
struct transfer_job {
    uint32_t slot;
    bool is_known; /* the store still has the job; if not, it is dropped when its last operation has ended */
    bool is_superseded;
    struct slice source; /* counted */
    struct slice target;
    uint32_t shard;
    struct transfer_progress progress;
    uint32_t parts_at_work;
    struct slice after; /* counted; the current page begins after this key */
    bool has_page;
    bool is_listing;
    bool has_failed;           /* a move on this page failed: repeat the page */
    unsigned failure_count;    /* of this page, in a row */
    bool has_stuck;            /* `stuck` is still to be reported */
    struct worker_stuck stuck; /* the first register that could not be moved at this attempt, and how many */
    bool has_more;
    struct slice page; /* counted */
    struct slice page_end;
    struct bytes_reader reader;
    bool has_key; /* read, and not submitted yet */
    struct listed_key key;
    unsigned keys_read;
    unsigned key_index;                            /* of `key`, on the page */
    uint64_t is_moved[(PAGE_KEY_COUNT + 63) / 64]; /* a bit for each key of the page */
    unsigned moving_count;
    uint64_t again_ns;       /* do not retry before this time */
    uint64_t register_count; /* since the last note */
    uint64_t bytes;
    uint64_t pace_ns; /* the rate limit allows the next move at this time */
    bool has_note;
    struct slice note_after; /* counted */
    uint32_t note_parts;
    uint32_t note_stuck_count;
};

struct task {
    uint64_t id;      /* 0: free */
    struct slice key; /* MOVE: lent by the job's page */
    unsigned key_index;
    struct transfer_job *job; /* NULL: a registration */
    struct register_job *register_job;
    uint64_t begun_ns;
    uint64_t charged_ns; /* estimate added to the job's `pace_ns`; corrected when the register's size is known */
};

struct worker {
    struct registration self;
    unsigned job_count;
    struct transfer_job *jobs[JOB_COUNT_MAX];
    unsigned register_job_count;
    unsigned register_job_room;
    struct register_job **register_jobs;
    struct task tasks[TASK_COUNT_MAX];
    unsigned task_count;
    unsigned moving_count;     /* of all jobs */
    unsigned turn;             /* the job that is served first; jobs take turns */
    uint64_t usual_bytes;      /* moving average of the bytes per move */
    uint64_t least_ns;         /* duration of the fastest move */
    unsigned moving_count_max; /* the adaptive limit of concurrent moves */
    uint64_t wake_ns;
    struct slice lent; /* of the last note */
    struct lookout lookout;
    struct settler settler;
};

struct worker *worker_create(const struct registration *self)
{
    struct worker *worker = calloc(1, sizeof *worker);
    if (!worker)
        return NULL;
    worker->self = *self;
    worker->wake_ns = UINT64_MAX;
    worker->least_ns = UINT64_MAX;
    worker->moving_count_max = MOVING_COUNT_FIRST;
    return worker;
}

static void drop_page(struct transfer_job *job)
{
    slice_unref(&job->page);
    slice_unref(&job->page_end);
    job->has_page = job->has_key = job->has_failed = false;
}

static void job_destroy(struct transfer_job *job)
{
    drop_page(job);
    slice_unref(&job->source);
    slice_unref(&job->target);
    slice_unref(&job->after);
    slice_unref(&job->note_after);
    free(job);
}

void worker_destroy(struct worker *worker)
{
    if (!worker)
        return;
    for (unsigned i = 0; i < worker->job_count; i++)
        job_destroy(worker->jobs[i]);
    for (unsigned i = 0; i < worker->register_job_count; i++) {
        slice_unref(&worker->register_jobs[i]->descriptor);
        free(worker->register_jobs[i]);
    }
    free(worker->register_jobs);
    lookout_fini(&worker->lookout);
    settler_fini(&worker->settler);
    slice_unref(&worker->lent);
    free(worker);
}

void *worker_context(struct worker *worker)
{
    return worker;
}

/* ---------------------------------------------------------------- loading jobs */

static struct transfer_job *find_job(const struct worker *worker, uint32_t slot)
{
    for (unsigned i = 0; i < worker->job_count; i++)
        if (worker->jobs[i]->slot == slot)
            return worker->jobs[i];
    return NULL;
}

static enum areg_error add_job(struct worker *worker, struct store_txn *txn, uint32_t slot,
                               const struct stored_transfer *stored, struct transfer_job **added)
{
    struct slice source = slice_copy(stored->source);
    struct slice after = slice_copy(stored->after);
    struct slice descriptor;
    struct config config;
    uint32_t found = slot;
    enum areg_error error = store_config_next(txn, &found, &descriptor);
    if (error == AREG_OK && (found != slot || config_decode(descriptor, &config) != AREG_OK))
        error = AREG_ECORRUPT;
    struct slice target = error == AREG_OK ? slice_copy(descriptor) : (struct slice){0};
    struct transfer_job *job = calloc(1, sizeof *job);
    if (error == AREG_OK && (!job || !source.owner || !target.owner || (stored->after.bytes > 0 && !after.owner)))
        error = AREG_ENOMEM;
    if (error != AREG_OK) {
        slice_unref(&source);
        slice_unref(&after);
        slice_unref(&target);
        free(job);
        return error;
    }
    job->slot = slot;
    job->source = source;
    job->target = target;
    job->after = after;
    job->shard = config.shard;
    job->parts_at_work = stored->parts_at_work;
    job->progress = stored->progress;
    worker->jobs[worker->job_count++] = job;
    worker->least_ns = UINT64_MAX; /* the new job's registers may have another size */
    *added = job;
    return AREG_OK;
}

static struct register_job *find_register_job(const struct worker *worker, uint32_t slot)
{
    for (unsigned i = 0; i < worker->register_job_count; i++)
        if (worker->register_jobs[i]->slot == slot)
            return worker->register_jobs[i];
    return NULL;
}

static enum areg_error add_register_job(struct worker *worker, uint32_t slot, const struct config *config,
                                        struct slice descriptor)
{
    if (worker->register_job_count == worker->register_job_room) {
        const unsigned room = worker->register_job_room ? 2 * worker->register_job_room : 8;
        struct register_job **grown = realloc(worker->register_jobs, room * sizeof(struct register_job *));
        if (!grown)
            return AREG_ENOMEM;
        worker->register_jobs = grown;
        worker->register_job_room = room;
    }
    struct register_job *job = calloc(1, sizeof *job);
    if (!job)
        return AREG_ENOMEM;
    *job = (struct register_job){.slot = slot, .config = *config, .descriptor = slice_copy(descriptor)};
    if (!job->descriptor.owner) {
        free(job);
        return AREG_ENOMEM;
    }
    worker->register_jobs[worker->register_job_count++] = job;
    return AREG_OK;
}

/* Configurations that name this host without its incarnation, and with whose members it has not registered yet. */
static enum areg_error load_registrations(struct worker *worker, struct store_txn *txn)
{
    enum areg_error error;
    struct slice descriptor;
    for (uint32_t slot = 1; (error = store_config_next(txn, &slot, &descriptor)) == AREG_OK; slot++) {
        struct config config;
        uint64_t incarnations[MEMBER_COUNT_MAX];
        struct register_job *known = find_register_job(worker, slot);
        if (config_decode(descriptor, &config) != AREG_OK)
            continue;
        const int own_index = config_member_index(&config, &worker->self.host);
        if (own_index < 0 || config.member_count == 1 || config.members[own_index].incarnation != 0)
            continue;
        error = store_incarnations_get(txn, slot, incarnations);
        if (known)
            known->has_note |= known->is_registered && incarnations[own_index] == 0; /* the note was lost: repeat it */
        else if (error == AREG_OK && incarnations[own_index] == 0)
            error = add_register_job(worker, slot, &config, descriptor);
        if (error != AREG_OK && error != AREG_ENOTFOUND)
            return error;
    }
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

static bool is_done(const struct stored_transfer *stored)
{
    return (stored->progress.parts_given & ~stored->progress.parts_moved) == 0;
}

/* Reload the assigned parts and the rate limit. Keep the progress, which may be ahead of the stored one. */
static void refresh_job(struct transfer_job *job, const struct stored_transfer *stored)
{
    job->is_known = !is_done(stored);
    job->progress.parts_given |= stored->progress.parts_given;
    job->progress.is_paused = stored->progress.is_paused;
    /* A note is lost if its commit fails for lack of room: send it again. */
    const uint32_t untold = job->progress.parts_moved & ~stored->progress.parts_moved;
    if (untold && !job->has_note) {
        job->has_note = true;
        job->note_parts = untold;
    }
    if (job->progress.bytes_per_s != stored->progress.bytes_per_s)
        job->pace_ns = 0;
    job->progress.bytes_per_s = stored->progress.bytes_per_s;
}

static bool is_over(const struct transfer_job *job)
{
    return !job->is_known && job->moving_count == 0 && !job->is_listing;
}

static enum areg_error load_jobs(struct worker *worker, struct store_txn *txn)
{
    enum areg_error error;
    struct stored_transfer stored;
    for (uint32_t slot = 1; (error = store_transfer_next(txn, &slot, &stored)) == AREG_OK; slot++) {
        struct transfer_job *job = find_job(worker, slot);
        if (!job && (is_done(&stored) || worker->job_count == JOB_COUNT_MAX))
            continue;
        if (!job)
            error = add_job(worker, txn, slot, &stored, &job);
        if (error != AREG_OK)
            return error;
        refresh_job(job, &stored);
    }
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

/* Drop jobs that are done, to make room for others. */
static enum areg_error drop_jobs(struct worker *worker, struct store_txn *txn)
{
    for (unsigned i = 0; i < worker->job_count;) {
        struct transfer_job *job = worker->jobs[i];
        struct stored_transfer stored;
        const enum areg_error error = store_transfer_get(txn, job->slot, &stored);
        if (error != AREG_OK)
            return error;
        refresh_job(job, &stored);
        if (!is_over(job)) {
            i++;
            continue;
        }
        job_destroy(job);
        worker->jobs[i] = worker->jobs[--worker->job_count];
    }
    return AREG_OK;
}

enum areg_error worker_load(struct worker *worker, struct store_txn *txn)
{
    enum areg_error error = load_registrations(worker, txn);
    if (error == AREG_OK)
        error = drop_jobs(worker, txn);
    if (error == AREG_OK)
        error = load_jobs(worker, txn);
    if (error == AREG_OK)
        error = lookout_load(&worker->lookout, txn);
    worker->wake_ns = 0;
    return error;
}

/* ---------------------------------------------------------------- submitting */

static struct task *free_task(struct worker *worker)
{
    struct task *task = worker->tasks;
    if (worker->task_count == TASK_COUNT_MAX)
        return NULL;
    while (task->id != 0)
        task++;
    return task;
}

/* The time that these bytes take at the job's rate limit. */
static uint64_t paced_ns(const struct transfer_job *job, uint64_t bytes)
{
    return job->progress.bytes_per_s ? bytes * UINT64_C(1000000000) / job->progress.bytes_per_s : 0;
}

static bool submit(struct worker *worker, struct client *client, uint64_t now_ns, struct transfer_job *job,
                   struct client_op *op)
{
    struct task *task = free_task(worker);
    if (!task)
        return false;
    op->source = job->source;
    op->target = job->target;
    op->shard = job->shard;
    op->deadline_ns = UINT64_MAX;
    op->context = worker;
    uint64_t id;
    if (client_submit(client, now_ns, op, &id) != AREG_OK) {
        job->again_ns = now_ns + AGAIN_NS; /* The cluster is not known yet, or there is no memory. */
        return false;
    }
    *task = (struct task){.id = id, .job = job, .begun_ns = now_ns};
    task->key = op->key;
    task->key_index = job->key_index;
    if (op->kind == CLIENT_MOVE)
        task->charged_ns = paced_ns(job, worker->usual_bytes);
    job->pace_ns += task->charged_ns;
    worker->task_count++;
    return true;
}

static void list(struct worker *worker, struct client *client, uint64_t now_ns, struct transfer_job *job)
{
    struct client_op op = {.kind = CLIENT_LIST, .after = job->after, .key_count_max = PAGE_KEY_COUNT};
    job->is_listing = submit(worker, client, now_ns, job, &op);
}

static bool is_moved(const struct transfer_job *job, unsigned key_index)
{
    return job->is_moved[key_index / 64] >> key_index % 64 & 1;
}

/* Find the next register on the page that belongs to the parts at work and was not moved at an earlier attempt. */
static bool next_key(struct transfer_job *job)
{
    while (!job->has_key && key_page_get(&job->reader, &job->key) == AREG_OK) {
        CHECK(job->keys_read < PAGE_KEY_COUNT); /* the limit in the request */
        job->key_index = job->keys_read++;
        job->has_key = (job->parts_at_work >> key_part(job->key.key) & 1) && !is_moved(job, job->key_index);
    }
    return job->has_key;
}

/* Read the page again from its first key. */
static void begin_page(struct transfer_job *job)
{
    job->reader = bytes_reader_on(job->page.at, job->page.bytes);
    job->keys_read = 0;
    job->has_key = job->has_failed = false;
}

static unsigned moving_max(const struct worker *worker)
{
    const uint64_t fitting = TRANSFER_INFLIGHT_BYTES_MAX / (worker->usual_bytes + 1);
    return fitting < 1 ? 1 : fitting < worker->moving_count_max ? (unsigned)fitting : worker->moving_count_max;
}

/* Adapt the number of registers moved at a time to how long one has taken. */
static void adapt_moving_max(struct worker *worker, uint64_t took_ns)
{
    worker->least_ns = took_ns < worker->least_ns ? took_ns : worker->least_ns;
    const bool is_queued = took_ns > 2 * worker->least_ns + QUEUED_NS;
    if (is_queued && worker->moving_count_max > 1)
        worker->moving_count_max--;
    else if (!is_queued && worker->moving_count_max < TRANSFER_INFLIGHT_MAX)
        worker->moving_count_max++;
}

/* Whether the rate limit allows another move now. If not, wake the worker when it does. */
static bool may_go_on(struct worker *worker, struct transfer_job *job, uint64_t now_ns)
{
    if (job->progress.bytes_per_s == 0)
        return true;
    if (job->pace_ns + PACE_SLACK_NS < now_ns)
        job->pace_ns = now_ns - PACE_SLACK_NS; /* unused allowance does not accumulate */
    if (job->pace_ns > now_ns && job->pace_ns < worker->wake_ns)
        worker->wake_ns = job->pace_ns;
    return job->pace_ns <= now_ns;
}

static void move_some(struct worker *worker, struct client *client, uint64_t now_ns, struct transfer_job *job)
{
    while (worker->moving_count < moving_max(worker) && next_key(job) && may_go_on(worker, job, now_ns)) {
        struct client_op op = {.kind = CLIENT_MOVE, .key = job->key.key, .registration = worker->self};
        if (!submit(worker, client, now_ns, job, &op))
            return;
        job->has_key = false;
        job->moving_count++;
        worker->moving_count++;
    }
}

/* ---------------------------------------------------------------- pages */

/* All registers of the page have been moved: note the progress, and go to the next page. */
static void turn_page(struct transfer_job *job)
{
    slice_unref(&job->note_after);
    slice_unref(&job->after);
    job->failure_count = 0;
    job->progress.stuck_count = 0;
    job->has_note = true;
    job->note_parts = job->parts_at_work;
    job->note_stuck_count = 0;
    if (job->has_more) {
        job->after = slice_ref(job->page_end);
        job->note_after = slice_ref(job->page_end);
    } else {
        job->progress.parts_moved |= job->parts_at_work;
        job->parts_at_work = 0;
    }
    drop_page(job);
}

/* Some registers of the page could not be moved: try these again after a while. */
static void repeat_page(struct worker *worker, struct transfer_job *job, uint64_t now_ns)
{
    const unsigned doublings = job->failure_count < AGAIN_DOUBLINGS_MAX ? job->failure_count++ : AGAIN_DOUBLINGS_MAX;
    begin_page(job);
    job->again_ns = now_ns + (AGAIN_NS << doublings);
    worker->wake_ns = job->again_ns < worker->wake_ns ? job->again_ns : worker->wake_ns;
    if (job->has_note || job->stuck.count == job->progress.stuck_count)
        return;
    job->progress.stuck_count = job->note_stuck_count = job->stuck.count;
    job->has_stuck = job->has_note = true;
    job->note_parts = 0;
}

static void begin_pass(struct transfer_job *job)
{
    if (job->parts_at_work == 0) {
        slice_unref(&job->after);
        job->parts_at_work = job->progress.parts_given & ~job->progress.parts_moved;
    }
}

static void step(struct worker *worker, struct client *client, uint64_t now_ns, struct transfer_job *job)
{
    begin_pass(job);
    if (!job->is_known || job->is_superseded || job->progress.is_paused || job->parts_at_work == 0)
        return;
    if (job->again_ns > now_ns) {
        worker->wake_ns = job->again_ns < worker->wake_ns ? job->again_ns : worker->wake_ns;
        return;
    }
    if (!job->has_page && !job->is_listing && !job->has_note)
        list(worker, client, now_ns, job);
    if (job->has_page)
        move_some(worker, client, now_ns, job);
    if (!job->has_page || job->moving_count > 0 || next_key(job))
        return;
    if (job->has_failed) {
        repeat_page(worker, job, now_ns);
        return;
    }
    turn_page(job);
    worker->wake_ns = 0; /* Continue as soon as the driver has taken the note. */
}

static void step_registration(struct worker *worker, struct client *client, uint64_t now_ns, struct register_job *job)
{
    struct task *task = free_task(worker);
    if (job->is_asking || job->is_registered || job->is_given_up || !task)
        return;
    if (job->again_ns <= now_ns) {
        const struct client_op op = {.kind = CLIENT_REGISTER,
                                     .source = job->descriptor,
                                     .shard = job->config.shard,
                                     .registration = worker->self,
                                     .deadline_ns = UINT64_MAX,
                                     .context = worker};
        uint64_t id;
        job->again_ns = now_ns + AGAIN_NS;
        if (client_submit(client, now_ns, &op, &id) == AREG_OK) {
            *task = (struct task){.id = id, .register_job = job};
            worker->task_count++;
            job->is_asking = true;
            return;
        }
    }
    worker->wake_ns = job->again_ns < worker->wake_ns ? job->again_ns : worker->wake_ns;
}

void worker_step(struct worker *worker, struct client *client, uint64_t now_ns)
{
    worker->wake_ns = lookout_step(&worker->lookout, client, now_ns, worker);
    const uint64_t settler_ns = settler_step(&worker->settler, client, now_ns, worker);
    worker->wake_ns = settler_ns < worker->wake_ns ? settler_ns : worker->wake_ns;
    for (unsigned i = 0; i < worker->register_job_count; i++)
        step_registration(worker, client, now_ns, worker->register_jobs[i]);
    worker->turn++;
    for (unsigned i = 0; i < worker->job_count; i++)
        step(worker, client, now_ns, worker->jobs[(worker->turn + i) % worker->job_count]);
    for (unsigned i = 0; i < worker->job_count;) {
        struct transfer_job *job = worker->jobs[i];
        if (is_over(job)) {
            job_destroy(job);
            worker->jobs[i] = worker->jobs[--worker->job_count];
            continue;
        }
        if (job->again_ns > now_ns && job->again_ns < worker->wake_ns)
            worker->wake_ns = job->again_ns;
        i++;
    }
}

/* ---------------------------------------------------------------- outcomes */

static void note_page(struct transfer_job *job, struct client_done *done)
{
    job->page = done->page;
    job->page_end = done->more_after;
    job->has_more = done->has_more;
    done->page = done->more_after = (struct slice){0};
    job->has_page = true;
    memset(job->is_moved, 0, sizeof job->is_moved);
    begin_page(job);
}

static void note_stuck(struct transfer_job *job, struct slice key, const struct client_done *done)
{
    if (!job->has_failed)
        job->stuck.count = 0; /* of this attempt */
    job->has_failed = true;
    if (job->stuck.count++ > 0)
        return;
    job->stuck.shard = job->shard;
    job->stuck.error = done->error;
    key_print(key, job->stuck.key);
    memcpy(job->stuck.detail, done->detail, sizeof job->stuck.detail);
}

static void note_registration(struct register_job *job, const struct client_done *done, uint64_t now_ns)
{
    job->is_asking = false;
    job->is_registered = job->has_note = done->error == AREG_OK;
    /* If the others have refused this host's key instead of its incarnation, the key may be listed later. */
    job->has_refusal = done->error == AREG_EACCES && done->denial == DENIAL_NONE;
    job->is_given_up = job->has_refusal || done->error == AREG_ESTALE;
    job->again_ns = now_ns + AGAIN_NS;
}

void worker_done(struct worker *worker, struct client *client, uint64_t now_ns, struct client_done *done)
{
    struct task *task = worker->tasks;
    if (lookout_done(&worker->lookout, &worker->self, done) || settler_done(&worker->settler, done)) {
        worker->wake_ns = 0;
        return;
    }
    while (task < worker->tasks + TASK_COUNT_MAX && task->id != done->id)
        task++;
    CHECK(task < worker->tasks + TASK_COUNT_MAX);
    struct transfer_job *job = task->job;
    struct register_job *register_job = task->register_job;
    const struct slice key = task->key;
    const unsigned key_index = task->key_index;
    const uint64_t charged_ns = task->charged_ns;
    const uint64_t took_ns = now_ns - task->begun_ns;
    *task = (struct task){0};
    worker->task_count--;
    worker->wake_ns = 0;
    if (done->error == AREG_ESTALE && done->current.bytes > 0)
        lookout_hear(&worker->lookout, &worker->self, done->current);
    if (!job) {
        note_registration(register_job, done, now_ns);
        return;
    }
    if (done->kind == CLIENT_LIST) {
        job->is_listing = false;
    } else {
        job->moving_count--;
        worker->moving_count--;
    }
    job->is_superseded |= done->error == AREG_ESTALE;
    job->pace_ns -= charged_ns < job->pace_ns ? charged_ns : job->pace_ns;
    if (done->kind == CLIENT_LIST && done->error != AREG_OK) {
        job->again_ns = now_ns + AGAIN_NS;
        return;
    }
    if (done->kind == CLIENT_LIST) {
        note_page(job, done);
        return;
    }
    /* Failed moves have sent bytes, too. */
    job->bytes += done->value_bytes;
    job->pace_ns += paced_ns(job, done->value_bytes);
    if (done->error != AREG_OK) {
        note_stuck(job, key, done);
    } else {
        job->is_moved[key_index / 64] |= UINT64_C(1) << key_index % 64;
        adapt_moving_max(worker, took_ns);
        job->register_count++;
        worker->usual_bytes = worker->usual_bytes ? (7 * worker->usual_bytes + done->value_bytes + 1) / 8
                                                  : done->value_bytes + UINT64_C(1);
    }
    (void)client;
}

bool worker_next_refusal(struct worker *worker, struct config *config)
{
    for (unsigned i = 0; i < worker->register_job_count; i++) {
        struct register_job *job = worker->register_jobs[i];
        if (!job->has_refusal)
            continue;
        job->has_refusal = false;
        *config = job->config;
        return true;
    }
    return lookout_next_refusal(&worker->lookout, config);
}

bool worker_next_stuck(struct worker *worker, struct worker_stuck *stuck)
{
    for (unsigned i = 0; i < worker->job_count; i++) {
        struct transfer_job *job = worker->jobs[i];
        if (!job->has_stuck)
            continue;
        job->has_stuck = false;
        *stuck = job->stuck;
        return true;
    }
    return false;
}

bool worker_next_note(struct worker *worker, struct request *note)
{
    for (unsigned i = 0; i < worker->register_job_count; i++) {
        struct register_job *job = worker->register_jobs[i];
        if (!job->has_note)
            continue;
        job->has_note = false;
        *note = (struct request){.kind = MESSAGE_REGISTERED, .shard = job->config.shard, .config = job->config.id};
        return true;
    }
    if (lookout_next_note(&worker->lookout, note)) {
        slice_unref(&worker->lent);
        worker->lent = note->descriptor;
        return true;
    }
    for (unsigned i = 0; i < worker->job_count; i++) {
        struct transfer_job *job = worker->jobs[i];
        struct config target;
        if (!job->has_note || config_decode(job->target, &target) != AREG_OK)
            continue;
        job->has_note = false;
        slice_unref(&worker->lent);
        worker->lent = job->note_after;
        job->note_after = (struct slice){0};
        *note = (struct request){
            .kind = MESSAGE_TRANSFERRED,
            .shard = job->shard,
            .config = target.id,
            .transferred = {.after = worker->lent,
                            .parts = job->note_parts,
                            .stuck_count = job->note_stuck_count,
                            .register_count = job->register_count,
                            .bytes = job->bytes},
        };
        job->register_count = job->bytes = 0;
        return true;
    }
    return false;
}

enum areg_error worker_settle(struct worker *worker, uint64_t now_ns, uint64_t token, const struct request *request)
{
    worker->wake_ns = 0;
    return settler_add(&worker->settler, now_ns, token, request);
}

bool worker_next_settled(struct worker *worker, uint64_t *token, struct reply *reply)
{
    return settler_next_reply(&worker->settler, token, reply);
}

uint64_t worker_wake_ns(const struct worker *worker)
{
    return worker->wake_ns;
}
