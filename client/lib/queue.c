/*
 * Queues of jobs with leases, each in one register (docs/use/coordination.md, "Queues"). Taking a job does not change
 * its stored size, so a full queue can always be emptied.
 */
#include "client/lib/call.h"

#include "client/lib/stored.h"
#include "client/lib/value.h"

struct queue_call {
    enum { QUEUE_PUSH, QUEUE_TAKE, QUEUE_RENEW, QUEUE_FINISH, QUEUE_RELEASE, QUEUE_COUNT } kind;
    struct slice pushed;
    uint32_t lease_ms;
    struct areg_job job; /* PUSH, TAKE: the result; RENEW, FINISH, RELEASE: the token */
    uint64_t waiting_count;
    uint64_t taken_count;
};

/* Write the jobs of `front` and of `rest`, with `job` between or after them, unless it is NULL. */
static enum areg_error write_queue(struct edit *edit, const struct stored_queue *front, const struct stored_job *job,
                                   struct slice rest, bool is_last)
{
    const size_t jobs_bytes = front->jobs.bytes + (job ? JOB_HEADER_BYTES + job->value.bytes : 0) + rest.bytes;
    struct bytes_writer writer;
    const enum areg_error error = edit_write(edit, QUEUE_HEADER_BYTES + jobs_bytes, &writer);
    if (error)
        return error;
    stored_queue_put(&writer, front);
    if (job && !is_last)
        stored_job_put(&writer, job);
    bytes_put_raw(&writer, rest.at, rest.bytes);
    if (job && is_last)
        stored_job_put(&writer, job);
    return AREG_OK;
}

static enum areg_error push_job(struct edit *edit, struct queue_call *call, struct stored_queue *queue)
{
    if (queue->jobs.bytes + JOB_HEADER_BYTES + call->pushed.bytes > AREG_QUEUE_BYTES_MAX)
        return edit_refuse(edit, AREG_EFULL, "the queue is full (1 MiB); the job was not added, finish others first");
    call->job.id = queue->last_token = edit_next_token(edit, queue->last_token);
    const struct stored_job job = {.id = call->job.id, .value = call->pushed};
    return write_queue(edit, queue, &job, (struct slice){0}, true);
}

static void count_jobs(struct queue_call *call, const struct stored_queue *queue, uint64_t now_ms)
{
    struct bytes_reader reader = bytes_reader_on(queue->jobs.at, queue->jobs.bytes);
    for (struct stored_job job; stored_job_get(&reader, &job);) {
        if (lease_is_running(&job.lease, now_ms))
            call->taken_count++;
        else
            call->waiting_count++;
    }
}

/* Find the job that the call is about. `queue` keeps the jobs before it, and `rest` gets those after it. */
static bool split_at_job(const struct queue_call *call, uint64_t now_ms, struct stored_queue *queue,
                         struct stored_job *job, struct slice *rest)
{
    struct bytes_reader reader = bytes_reader_on(queue->jobs.at, queue->jobs.bytes);
    while (stored_job_get(&reader, job)) {
        if (call->kind == QUEUE_TAKE ? !lease_is_running(&job->lease, now_ms)
                                     : lease_is_held_by(&job->lease, call->job.token)) {
            *rest = slice_borrow(reader.at, reader.left_bytes);
            queue->jobs.bytes -= JOB_HEADER_BYTES + job->value.bytes + rest->bytes;
            return true;
        }
    }
    return false;
}

/* The value is made before the write, so that AREG_ENOMEM has no effect. A copy keeps no whole queue in memory. */
static enum areg_error hand_out(struct queue_call *call, const struct stored_job *job, uint64_t token)
{
    value_drop(&call->job.value);
    struct slice copy = slice_copy(job->value);
    if (copy.owner || job->value.bytes == 0)
        call->job = (struct areg_job){job->id, token, job->attempt, value_of_pieces(&copy, 1)};
    return call->job.value ? AREG_OK : AREG_ENOMEM;
}

static enum areg_error change_job(struct edit *edit, struct queue_call *call, struct stored_queue *queue)
{
    const uint64_t now_ms = wall_clock_ms();
    struct stored_job job;
    struct slice rest;
    if (!split_at_job(call, now_ms, queue, &job, &rest)) {
        if (call->kind != QUEUE_TAKE)
            return edit_refuse(edit, AREG_ESTALE, "this token holds no job: it was finished, released, or taken again");
        edit->is_worth_waiting = true;
        return edit_refuse(edit, AREG_ENOTFOUND, "no job is waiting in the queue");
    }
    if (call->kind == QUEUE_TAKE) {
        queue->last_token = edit_next_token(edit, queue->last_token);
        job.attempt += job.attempt < UINT32_MAX;
        const enum areg_error error = hand_out(call, &job, queue->last_token);
        if (error)
            return error;
    }
    job.lease = call->kind == QUEUE_RELEASE ? (struct lease){0} : lease_begin(call->job.token, now_ms, call->lease_ms);
    /* A released job goes to the back, or one that always fails would block all others. */
    return write_queue(edit, queue, call->kind == QUEUE_FINISH ? NULL : &job, rest, call->kind == QUEUE_RELEASE);
}

static enum areg_error edit_queue(struct edit *edit, void *arg)
{
    struct queue_call *call = arg;
    struct stored_queue queue = {0};
    if (edit->has_value && !stored_queue_decode(edit->value, &queue))
        return edit_refuse(edit, AREG_EINVAL,
                           "the register holds something other than a queue, and is unchanged; use another key");
    if (call->kind == QUEUE_COUNT) {
        count_jobs(call, &queue, wall_clock_ms());
        return AREG_OK;
    }
    return call->kind == QUEUE_PUSH ? push_job(edit, call, &queue) : change_job(edit, call, &queue);
}

/* ---------------------------------------------------------------- the calls */

static enum areg_error run(struct areg_client *client, struct slice key, const struct areg_op_options *options,
                           struct queue_call *call)
{
    return update_run(client, &(struct update){.key = key, .options = options, .edit = edit_queue, .arg = call});
}

static enum areg_error lease_job(struct areg_client *client, struct slice key, const struct areg_lease_options *options,
                                 struct queue_call *call)
{
    const struct areg_lease_options chosen = options ? *options : (struct areg_lease_options){0};
    const struct areg_op_options timeout = {.timeout_ms = chosen.timeout_ms};
    const struct update update = {
        .key = key, .options = &timeout, .wait_ms = chosen.wait_ms, .edit = edit_queue, .arg = call};
    call->lease_ms = chosen.lease_ms;
    return update_run(client, &update);
}

enum areg_error areg_queue_push(struct areg_client *client, const void *key, size_t key_bytes, const void *data,
                                size_t data_bytes, const struct areg_op_options *options, uint64_t *id)
{
    if (id)
        *id = 0;
    if (data_bytes > AREG_JOB_BYTES_MAX)
        return handle_detail(client, AREG_ETOOBIG, "a job can have at most 64 KiB; store the data, and push its key");
    if (!data && data_bytes > 0)
        return handle_detail(client, AREG_EINVAL, "the job's data is missing");
    struct queue_call call = {.kind = QUEUE_PUSH, .pushed = slice_borrow(data, data_bytes)};
    const enum areg_error error = run(client, slice_borrow(key, key_bytes), options, &call);
    if (id && !error)
        *id = call.job.id;
    return error;
}

static void drop_job(struct queue_call *call)
{
    value_drop(&call->job.value);
}

enum areg_error areg_queue_take(struct areg_client *client, const void *key, size_t key_bytes,
                                const struct areg_lease_options *options, struct areg_job *job)
{
    __attribute__((cleanup(drop_job))) struct queue_call call = {.kind = QUEUE_TAKE};
    *job = (struct areg_job){0};
    const enum areg_error error = lease_job(client, slice_borrow(key, key_bytes), options, &call);
    if (error)
        return error;
    *job = call.job;
    call.job.value = NULL;
    return AREG_OK;
}

enum areg_error areg_queue_renew(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                 const struct areg_lease_options *options)
{
    struct queue_call call = {.kind = QUEUE_RENEW, .job.token = token};
    return lease_job(client, slice_borrow(key, key_bytes), options, &call);
}

enum areg_error areg_queue_finish(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                  const struct areg_op_options *options)
{
    struct queue_call call = {.kind = QUEUE_FINISH, .job.token = token};
    return run(client, slice_borrow(key, key_bytes), options, &call);
}

enum areg_error areg_queue_release(struct areg_client *client, const void *key, size_t key_bytes, uint64_t token,
                                   const struct areg_op_options *options)
{
    struct queue_call call = {.kind = QUEUE_RELEASE, .job.token = token};
    return run(client, slice_borrow(key, key_bytes), options, &call);
}

enum areg_error areg_queue_count(struct areg_client *client, const void *key, size_t key_bytes,
                                 const struct areg_op_options *options, uint64_t *waiting_count, uint64_t *taken_count)
{
    struct queue_call call = {.kind = QUEUE_COUNT};
    const enum areg_error error = run(client, slice_borrow(key, key_bytes), options, &call);
    if (waiting_count)
        *waiting_count = call.waiting_count;
    if (taken_count)
        *taken_count = call.taken_count;
    return error;
}
