/*
 * Queues of jobs with leases, each in one register (docs/use/coordination.md, "Queues"). Only a push makes a queue
 * larger, so a full one can always be emptied. Of a long queue, this file sees only the front; backlog.c has the rest.
 */
#include "client/call/coordination/queue.h"

#include "client/call/coordination/partitions.h"
#include "core/base/minmax.h"

#include <stdlib.h>

static struct bytes_reader jobs_of(const struct stored_queue *queue)
{
    return bytes_reader_on(queue->jobs.at, queue->jobs.bytes);
}

struct lease queue_delay(const struct machine *machine, uint32_t delay_ms)
{
    return delay_ms ? lease_begin(JOB_TOKEN_NOBODY, machine->time.wall_ms, delay_ms) : (struct lease){0};
}

/* Choose to write a queue with `jobs_bytes` of jobs, and put it up to the end of `queue.jobs`. */
static enum areg_error begin_write(struct edit *edit, struct stored_queue queue, size_t jobs_bytes,
                                   struct bytes_writer *writer)
{
    struct stored_backlog *backlog = &queue.backlog;
    const size_t unpadded_bytes = stored_queue_header_bytes(&queue) - backlog->padding_bytes + jobs_bytes;
    const size_t freed_bytes = edit->value.bytes - u64_min(unpadded_bytes, edit->value.bytes);
    if (edit->machine->request.kind != AREG_CALL_QUEUE_PUSH)
        backlog->padding_bytes = (uint32_t)u64_min(freed_bytes, backlog->room_bytes);
    const enum areg_error error = edit_write(edit, unpadded_bytes + backlog->padding_bytes, writer);
    if (!error)
        stored_queue_put(writer, &queue);
    return error;
}

/* Write the jobs of `front` and of `rest`, with `job` between or after them, unless it is NULL. */
static enum areg_error write_queue(struct edit *edit, const struct stored_queue *front, const struct stored_job *job,
                                   struct slice rest, bool is_last)
{
    const size_t jobs_bytes = front->jobs.bytes + (job ? JOB_HEADER_BYTES + job->value.bytes : 0) + rest.bytes;
    struct bytes_writer writer;
    const enum areg_error error = begin_write(edit, *front, jobs_bytes, &writer);
    if (error)
        return error;
    if (job && !is_last)
        stored_job_put(&writer, job);
    bytes_put_raw(&writer, rest.at, rest.bytes);
    if (job && is_last)
        stored_job_put(&writer, job);
    return AREG_OK;
}

const char *queue_why_full(const struct stored_queue *queue, size_t more_bytes)
{
    if (queue->jobs.bytes + more_bytes <= AREG_QUEUE_BYTES_MAX)
        return NULL;
    return queue->is_long ? "the queue is full of delayed, dead and taken jobs (1 MiB); the job was not added: "
                            "push it without a delay, or drop dead jobs"
                          : "the queue is full (1 MiB); the job was not added: finish other jobs, drop dead ones, or "
                            "make the queue long (areg queue push --long, long=True, areg_queue_push_long())";
}

bool queue_becomes_long(const struct machine *machine, const struct stored_queue *queue)
{
    return queue->is_long || machine->queue.makes_long || machine->queue.partition.count > 0;
}

static enum areg_error push_job(struct edit *edit, struct stored_queue *queue)
{
    struct machine *machine = edit->machine;
    const struct call_fault fault =
        partitions_check_push((struct stored_root){machine->queue.partition.count, false}, machine->queue.route);
    if (fault.error)
        return edit_refuse(edit, fault.error, fault.detail);
    queue->is_long = queue_becomes_long(machine, queue);
    const char *why_full = queue_why_full(queue, JOB_HEADER_BYTES + machine->data.bytes);
    if (why_full)
        return edit_refuse(edit, AREG_EFULL, why_full);
    queue->last_token = edit_next_token(edit, queue->last_token);
    machine->result.id = partitions_show_id(machine, queue->last_token);
    const struct stored_job job = {
        .id = queue->last_token, .lease = queue_delay(machine, machine->request.delay_ms), .value = machine->data};
    return write_queue(edit, queue, &job, (struct slice){0}, true);
}

/* ---------------------------------------------------------------- looking */

void queue_count_jobs(struct machine *machine, const struct stored_queue *queue)
{
    struct areg_call *result = &machine->result;
    struct stored_job job;
    result->waiting_count += queue->backlog.count;
    for (struct bytes_reader reader = jobs_of(queue); stored_job_get(&reader, &job);) {
        const enum areg_job_state state = stored_job_state(&job, machine->time.wall_ms);
        result->waiting_count += state == AREG_JOB_WAITING;
        result->taken_count += state == AREG_JOB_TAKEN || state == AREG_JOB_DELAYED;
    }
}

void queue_drop_jobs(struct machine *machine)
{
    machine->result.count = 0;
    free(machine->queue.jobs);
    machine->result.jobs = machine->queue.jobs = NULL;
    slice_unref(&machine->value);
}

enum areg_error queue_show_jobs(struct edit *edit, const struct stored_queue *queue)
{
    struct machine *machine = edit->machine;
    struct areg_call *result = &machine->result;
    const uint64_t now_ms = machine->time.wall_ms;
    struct stored_job job;
    size_t count = 0;
    queue_count_jobs(machine, queue);
    for (struct bytes_reader reader = jobs_of(queue); stored_job_get(&reader, &job);)
        count++;
    if (machine->request.kind == AREG_CALL_QUEUE_COUNT || count == 0)
        return AREG_OK;
    result->jobs = machine->queue.jobs = calloc(count, sizeof *machine->queue.jobs);
    if (!machine->queue.jobs)
        return AREG_ENOMEM;
    machine->value = slice_ref(edit->value);
    for (struct bytes_reader reader = jobs_of(queue); stored_job_get(&reader, &job);)
        machine->queue.jobs[result->count++] = (struct areg_job_status){.id = partitions_show_id(machine, job.id),
                                                                        .state = stored_job_state(&job, now_ms),
                                                                        .attempt = job.attempt,
                                                                        .left_ms = lease_running_ms(&job.lease, now_ms),
                                                                        .data = job.value.at,
                                                                        .data_bytes = job.value.bytes};
    return AREG_OK;
}

/* ---------------------------------------------------------------- taking */

/* Whether its worker's lease has ended, and it has not been moved to the back since. */
static bool has_lapsed(const struct stored_job *job, uint64_t now_ms)
{
    return stored_job_state(job, now_ms) == AREG_JOB_WAITING && job->lease.lease_ms > 0 && job->lease.begin_ms > 0 &&
           job->lease.token != JOB_TOKEN_NOBODY;
}

/* The data is copied before the write, so that AREG_ENOMEM has no effect. A copy keeps no whole queue in memory. */
static enum areg_error hand_out(struct machine *machine, struct stored_job *job)
{
    struct slice copy = slice_copy(job->value);
    if (copy.bytes != job->value.bytes)
        return AREG_ENOMEM;
    machine_show(machine, copy);
    slice_unref(&copy);
    job->lease = lease_new(machine);
    job->attempt += job->attempt < UINT32_MAX;
    machine->result.id = partitions_show_id(machine, job->id);
    machine->result.attempt = job->attempt;
    return AREG_OK;
}

/* Write either the lapsed jobs or the others. `*error` is AREG_ENOTFOUND until one is handed out. */
static void put_jobs(struct machine *machine, const struct stored_queue *queue, bool puts_lapsed,
                     struct bytes_writer *writer, enum areg_error *error)
{
    const uint64_t now_ms = machine->time.wall_ms;
    const uint32_t attempt_max = machine->request.attempt_max;
    struct stored_job job;
    for (struct bytes_reader reader = jobs_of(queue); stored_job_get(&reader, &job);) {
        if (has_lapsed(&job, now_ms) != puts_lapsed)
            continue;
        const bool is_waiting = stored_job_state(&job, now_ms) == AREG_JOB_WAITING;
        if (is_waiting && attempt_max > 0 && job.attempt >= attempt_max)
            job.lease = lease_begin(JOB_TOKEN_NOBODY, now_ms, AREG_FOREVER);
        else if (is_waiting && *error == AREG_ENOTFOUND)
            *error = hand_out(machine, &job);
        else if (puts_lapsed)
            job.lease.begin_ms = 0;
        stored_job_put(writer, &job);
    }
}

/* A job whose lease has ended goes to the back, or one that kills its worker would block all others. */
static enum areg_error take_job(struct edit *edit, struct stored_queue *queue)
{
    struct machine *machine = edit->machine;
    enum areg_error error = edit_refuse(edit, AREG_ENOTFOUND, QUEUE_EMPTY_TEXT);
    struct bytes_reader reader = jobs_of(queue);
    struct stored_job job;
    do {
        if (!stored_job_get(&reader, &job))
            return error;
        edit->left_ms = (uint32_t)u64_min(edit->left_ms, lease_running_ms(&job.lease, machine->time.wall_ms));
    } while (stored_job_state(&job, machine->time.wall_ms) != AREG_JOB_WAITING);
    struct bytes_writer writer;
    struct stored_queue header = *queue;
    header.last_token = machine->token = edit_next_token(edit, queue->last_token);
    header.jobs.bytes = 0;
    if (begin_write(edit, header, queue->jobs.bytes, &writer) != AREG_OK)
        return edit_refuse(edit, AREG_ENOMEM, NULL);
    put_jobs(machine, queue, false, &writer, &error);
    put_jobs(machine, queue, true, &writer, &error);
    if (error == AREG_ENOMEM)
        slice_unref(&edit->next);
    return error == AREG_ENOTFOUND ? error : edit_refuse(edit, error, NULL);
}

/* ---------------------------------------------------------------- changing one job */

/* Find the job that the call is about. `queue` keeps the jobs before it, and `rest` gets those after it. */
static bool split_at_job(const struct machine *machine, struct stored_queue *queue, struct stored_job *job,
                         struct slice *rest)
{
    const bool has_token = lease_action_of(machine) != LEASE_NONE;
    for (struct bytes_reader reader = jobs_of(queue); stored_job_get(&reader, job);) {
        if (has_token ? lease_is_held_by(&job->lease, machine->token) && machine->token != JOB_TOKEN_NOBODY
                      : partitions_show_id(machine, job->id) == machine->request.id) {
            *rest = slice_borrow(reader.at, reader.left_bytes);
            queue->jobs.bytes -= JOB_HEADER_BYTES + job->value.bytes + rest->bytes;
            return true;
        }
    }
    return false;
}

static enum areg_error change_job(struct edit *edit, struct stored_queue *queue)
{
    struct machine *machine = edit->machine;
    const enum areg_call_kind kind = machine->request.kind;
    const enum lease_action action = lease_action_of(machine);
    struct stored_job job;
    struct slice rest;
    const bool is_found = split_at_job(machine, queue, &job, &rest);
    if (!is_found && action == LEASE_NONE)
        return edit_refuse(
            edit, AREG_ENOTFOUND,
            queue->backlog.count > 0
                ? "the queue has no job with this id, except perhaps in its backlog; a job there can be changed "
                  "only after the workers have reached it"
                : QUEUE_NO_JOB_TEXT);
    if (!is_found)
        return edit_refuse(edit, AREG_ESTALE,
                           "this token holds no job: it was finished, released, set aside, or taken again");
    if (action == LEASE_NONE && stored_job_state(&job, machine->time.wall_ms) == AREG_JOB_TAKEN &&
        job.lease.lease_ms != AREG_FOREVER)
        return edit_refuse(edit, AREG_EBUSY,
                           "a worker has the job, which is unchanged; try again when its lease has ended");
    if (kind == AREG_CALL_QUEUE_FINISH || kind == AREG_CALL_QUEUE_DROP)
        return write_queue(edit, queue, NULL, rest, false);
    job.lease = action == LEASE_RENEW ? lease_new(machine)
                : action == LEASE_END ? queue_delay(machine, machine->request.delay_ms)
                                      : (struct lease){0};
    job.attempt = action == LEASE_NONE ? 0 : job.attempt - (action == LEASE_UNDO);
    /* A released job goes to the back, or one that always fails would block all others. */
    return write_queue(edit, queue, &job, rest, action == LEASE_END || action == LEASE_NONE);
}

/* partitions.c has left the call at the root. A token that leads there is one of an earlier queue. */
static enum areg_error refuse_at_root(struct edit *edit, struct stored_root root)
{
    if (lease_action_of(edit->machine) > LEASE_OBTAIN)
        return change_job(edit, &(struct stored_queue){0});
    const struct call_fault fault = partitions_check_push(root, edit->machine->queue.route);
    return fault.error ? edit_refuse(edit, fault.error, fault.detail)
                       : edit_refuse(edit, AREG_EINVAL, QUEUE_FOREIGN_TEXT);
}

enum areg_error edit_queue(struct edit *edit)
{
    const enum areg_call_kind kind = edit->machine->request.kind;
    struct stored_queue queue = {0};
    struct stored_root root;
    if (stored_root_decode(edit->value, &root))
        return refuse_at_root(edit, root);
    if (edit->has_value && !stored_queue_decode(edit->value, &queue))
        return edit_refuse(edit, AREG_EINVAL, QUEUE_FOREIGN_TEXT);
    if (kind == AREG_CALL_QUEUE_COUNT || kind == AREG_CALL_QUEUE_LIST)
        return queue_show_jobs(edit, &queue);
    if (kind == AREG_CALL_QUEUE_PUSH)
        return push_job(edit, &queue);
    if (kind == AREG_CALL_QUEUE_DELETE) {
        edit->deletes = edit->has_value || edit->machine->queue.partition.count > 0;
        return AREG_OK;
    }
    if (lease_action_of(edit->machine) != LEASE_OBTAIN)
        return change_job(edit, &queue);
    const enum areg_error error = take_job(edit, &queue);
    return error == AREG_ENOTFOUND ? backlog_explain(edit) : error;
}

enum areg_error queue_init(struct machine *machine, const struct areg_call_request *request)
{
    machine->queue.makes_long = request->kind == AREG_CALL_QUEUE_PUSH_LONG;
    if (machine->queue.makes_long)
        machine->request.kind = AREG_CALL_QUEUE_PUSH;
    if (machine->request.kind == AREG_CALL_QUEUE_PUSH)
        machine->queue.route = partitions_route_of(request);
    return machine->kind->lease > LEASE_OBTAIN ? partitions_follow_token(machine) : AREG_OK;
}

void queue_fini(struct machine *machine)
{
    backlog_fini(machine);
    partitions_fini(machine);
    free(machine->queue.jobs);
}
