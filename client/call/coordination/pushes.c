/*
 * Jobs inside a transaction (docs/internals/transactions.md, "Jobs"). A push ends with one conditional write of the
 * queue's register. So this file only computes the new value of that register, and the transaction writes it.
 *
 * For a backlog, it runs an append of client/log/, and answers the operations on the log's head itself. The append
 * stores large jobs and seals a full head as usual. Its put of the head goes into the new value, and gets the answer
 * "conflict". So the append is ready for a repeated commit, and stores no job twice.
 *
 *     wait for the head --> store large jobs, seal --> put the head --> "conflict" --> wait for the head
 *             |
 *             +--> abandoned: delete the large jobs
 */
#include "client/call/coordination/pushes.h"

#include "client/call/coordination/queue.h"
#include "client/call/coordination/transaction_state.h"
#include "client/log/part.h"

#include <stdlib.h>

_Static_assert(AREG_TXN_JOBS_MAX <= AREG_LOG_BATCH_MAX, "one append takes all jobs of a queue");

/* The deletes have at least so long, also after a cancellation or the call's deadline. */
enum { FREEING_MS = 1000 };

struct pushed_queue {
    const struct txn_key *key;
    struct areg_record *records; /* its jobs without a delay */
    size_t record_count;
    bool makes_long;

    /* The register, as it was read last. */
    struct slice value; /* counted, in the clear */
    struct stored_queue stored;
    struct tag tag;
    uint64_t log_id;

    struct log_op *append; /* NULL: all jobs go to the front. Between two preparations, it waits for the head */
    bool is_abandoned;     /* the append only deletes its large records */
    bool is_written;       /* the transaction has the value for this read */
};

struct pushes {
    pushes_done_fn *done;
    enum areg_error failure; /* of the commit; AREG_OK: it is being prepared */
    uint64_t freeing_end_ns; /* 0: no delete has begun */
    struct areg_record records[AREG_TXN_JOBS_MAX];
    uint64_t ids[AREG_TXN_JOBS_MAX]; /* by job. The id is the only tag of a record */
    struct pushed_queue *queue;      /* the one that is being worked on */
    unsigned queue_count;
    struct pushed_queue queues[];
};

static void go_on(struct machine *machine, struct pushes *pushes);

static const struct txn_job *jobs_end(const struct machine *machine)
{
    return machine->result.txn->jobs + machine->result.txn->job_count;
}

static bool is_for(const struct txn_job *job, const struct pushed_queue *queue)
{
    return slice_equal(job->queue, queue->key->name);
}

static enum areg_error lack_memory(struct machine *machine)
{
    return machine_detail(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
}

/* ---------------------------------------------------------------- the register */

static enum areg_error read_queue(struct machine *machine, struct pushed_queue *queue)
{
    const struct txn_key *key = queue->key;
    /* If a rival has changed the queue, rivals do not block each other. So lock it without a round of delay. */
    if (queue->is_written && !tag_equal(queue->tag, key->tag))
        machine->result.txn->state->locks_smallest_first = false;
    slice_unref(&queue->value);
    queue->stored = (struct stored_queue){0};
    queue->tag = key->tag;
    queue->is_written = false;
    const enum areg_error error =
        key->old.exists ? transact_reveal(machine, key->name, key->old.bytes, &queue->value) : AREG_OK;
    if (error)
        return error;
    if (key->old.exists && !stored_queue_decode(queue->value, &queue->stored))
        return machine_detail(machine, AREG_EINVAL, QUEUE_FOREIGN_TEXT);
    queue->stored.is_long |= queue->makes_long;
    return AREG_OK;
}

/* Ids rise in the order of the pushes. */
static void choose_ids(const struct machine *machine, struct pushes *pushes)
{
    struct pushed_queue *queue = pushes->queue;
    uint64_t *last = &queue->stored.last_token;
    const struct txn_job *jobs = machine->result.txn->jobs;
    for (const struct txn_job *job = jobs; job < jobs_end(machine); job++)
        if (is_for(job, queue))
            pushes->ids[job - jobs] = *last = edit_next_token(&(struct edit){.tag = queue->tag}, *last);
}

/* The jobs without a delay stay together, so that the append is the same for each read. */
static bool needs_backlog(const struct pushed_queue *queue)
{
    size_t before_last_bytes = 0;
    for (size_t i = 1; i < queue->record_count; i++)
        before_last_bytes += JOB_HEADER_BYTES + queue->records[i - 1].data_bytes;
    return queue->stored.is_long && queue->record_count > 0 && backlog_gets_job(&queue->stored, before_last_bytes);
}

static bool goes_to_front(const struct txn_job *job, const struct pushed_queue *queue)
{
    return is_for(job, queue) && (job->delay_ms > 0 || !queue->append);
}

/* No owner: no memory. */
static struct slice encode(const struct machine *machine, const struct pushes *pushes,
                           const struct stored_queue *stored, size_t more_bytes)
{
    struct edit edit = {0};
    struct bytes_writer writer;
    if (edit_write(&edit, stored_queue_header_bytes(stored) + stored->jobs.bytes + more_bytes, &writer) != AREG_OK)
        return (struct slice){0};
    stored_queue_put(&writer, stored);
    const struct txn_job *jobs = machine->result.txn->jobs;
    for (const struct txn_job *job = jobs; job < jobs_end(machine); job++)
        if (goes_to_front(job, pushes->queue))
            stored_job_put(&writer, &(struct stored_job){.id = pushes->ids[job - jobs],
                                                         .lease = queue_delay(machine, job->delay_ms),
                                                         .value = job->data});
    return edit.next;
}

/* `head`: the new one of the backlog, if there is an append. */
static enum areg_error write_queue(struct machine *machine, struct pushes *pushes, struct slice head)
{
    struct pushed_queue *queue = pushes->queue;
    struct stored_queue stored = queue->stored;
    /* A token is at most the tag of the write that gave it out, or it could repeat after a delete of the queue. */
    struct tag tag_floor = {.z = queue->tag.z};
    size_t more_bytes = 0;
    for (const struct txn_job *job = machine->result.txn->jobs; job < jobs_end(machine); job++) {
        tag_floor.z += is_for(job, queue);
        if (goes_to_front(job, queue))
            more_bytes += JOB_HEADER_BYTES + job->data.bytes;
        else if (is_for(job, queue))
            backlog_count_job(&stored.backlog, job->data.bytes);
    }
    if (more_bytes > 0 && queue_why_full(&stored, more_bytes))
        return machine_detail(machine, AREG_EFULL, queue_why_full(&stored, more_bytes));
    stored.backlog.head = queue->append ? head : stored.backlog.head;

    struct slice plain = encode(machine, pushes, &stored, more_bytes);
    struct txn_value value = {.exists = true};
    enum areg_error error =
        plain.owner ? transact_seal(machine, queue->key->name, plain, &value.bytes) : lack_memory(machine);
    const char *detail = NULL;
    if (!error)
        error = txn_write_above(machine->result.txn->state, queue->key->name, value, tag_floor, &detail);
    slice_unref(&plain);
    slice_unref(&value.bytes);
    queue->is_written = !error;
    return machine_detail(machine, error, detail);
}

/* ---------------------------------------------------------------- the append */

static void answer(struct machine *machine, const struct pushed_queue *queue, enum areg_error error, struct slice value)
{
    const struct machine_outcome outcome = {.error = error, .detail = "", .tag = queue->tag, .value = value};
    machine_pass_outcome(machine, log_op_runner(queue->append), &outcome);
}

static void after_access(struct machine *machine, const struct machine_outcome *outcome)
{
    struct pushes *pushes = transact_pushes(machine);
    const struct client_op *op = &machine->step.op;
    struct machine_outcome passed = *outcome;
    passed.value = (struct slice){0};
    slice_unref(&machine->sent);
    machine->cleans_up = false;
    if (op->kind != CLIENT_DEL)
        machine_detail(machine, outcome->error, outcome->detail);
    if (op->kind == CLIENT_GET && !outcome->error)
        passed.error = transact_reveal(machine, op->key, outcome->value, &passed.value);
    machine_pass_outcome(machine, log_op_runner(pushes->queue->append), &passed);
    slice_unref(&passed.value);
    go_on(machine, pushes);
}

/* A large record or a sealed part. Like all operations of the call, it carries stored bytes. */
static enum areg_error access_register(struct machine *machine, struct pushes *pushes, struct client_op op)
{
    if (op.kind == CLIENT_PUT) {
        const enum areg_error error = transact_seal(machine, op.key, op.access.value, &machine->sent);
        if (error)
            return error;
        op.access.value = machine->sent;
    }
    if (op.kind == CLIENT_DEL) {
        if (!pushes->freeing_end_ns)
            pushes->freeing_end_ns = ns_after(machine->time.now_ns, FREEING_MS);
        op.deadline_ns = pushes->freeing_end_ns;
        machine->cleans_up = true;
    }
    machine_submit(machine, op, after_access);
    return AREG_OK;
}

/* Until the append waits for the head, or has ended. False: the call has its next step. */
static bool run_append(struct machine *machine, struct pushes *pushes)
{
    struct pushed_queue *queue = pushes->queue;
    struct runner *runner = log_op_runner(queue->append);
    for (struct submission next; !log_op_result(queue->append);) {
        if (log_op_is_pausing(queue->append))
            runner_wake(runner, NULL, machine->time);
        CHECK(runner_hand_out(runner, machine->time, &next));
        const bool is_head = slice_equal(next.op.key, queue->key->name);
        if (is_head && next.op.kind == CLIENT_GET)
            return true;
        const enum areg_error error =
            is_head ? write_queue(machine, pushes, next.op.access.value) : access_register(machine, pushes, next.op);
        if (!error && !is_head)
            return false;
        answer(machine, queue, error ? error : AREG_ESTALE, (struct slice){0});
    }
    return true;
}

static enum areg_error create_append(struct machine *machine, struct pushes *pushes)
{
    struct pushed_queue *queue = pushes->queue;
    struct log_request request = backlog_request(machine, LOG_APPEND, queue->key->name);
    request.records = queue->records;
    request.record_count = queue->record_count;
    queue->append = log_op_create(&request);
    if (!queue->append)
        return lack_memory(machine);
    CHECK(run_append(machine, pushes));
    return AREG_OK;
}

static void abandon_append(struct machine *machine, struct pushed_queue *queue)
{
    queue->is_abandoned = true;
    answer(machine, queue, AREG_ECANCELED, (struct slice){0});
}

/* Returns its error. It never succeeds, because its put of the head never does. */
static enum areg_error end_append(struct machine *machine, struct pushed_queue *queue)
{
    const struct log_result *result = log_op_result(queue->append);
    const enum areg_error error =
        queue->is_abandoned ? AREG_OK : machine_detail(machine, result->error, result->detail);
    log_op_destroy(queue->append);
    queue->append = NULL;
    queue->is_abandoned = false;
    return error;
}

/* 0: there is no valid head. */
static uint64_t log_id_of(struct slice head)
{
    struct log_part part = {0};
    const uint64_t log_id = head.bytes > 0 && log_part_init(&part, head) == AREG_OK ? part.header.log_id : 0;
    log_part_fini(&part);
    return log_id;
}

/* ---------------------------------------------------------------- one queue after the other */

/* Afterwards the queue is written, or its append has something to do. */
static enum areg_error begin_queue(struct machine *machine, struct pushes *pushes)
{
    struct pushed_queue *queue = pushes->queue;
    enum areg_error error = read_queue(machine, queue);
    if (error)
        return error;
    choose_ids(machine, pushes);
    const struct slice head = queue->stored.backlog.head;
    const uint64_t last_log_id = queue->log_id;
    queue->log_id = log_id_of(head);
    if (queue->append && (!needs_backlog(queue) || (last_log_id != 0 && last_log_id != queue->log_id))) {
        abandon_append(machine, queue); /* The backlog was emptied or deleted. */
        return AREG_OK;
    }
    if (!needs_backlog(queue))
        return write_queue(machine, pushes, (struct slice){0});
    if (!queue->append)
        error = create_append(machine, pushes);
    if (!error && !log_op_result(queue->append))
        answer(machine, queue, head.bytes > 0 ? AREG_OK : AREG_ENOTFOUND, head);
    return error;
}

/* False: the call has its next step. */
static bool finish_queue(struct machine *machine, struct pushes *pushes, enum areg_error *error)
{
    struct pushed_queue *queue = pushes->queue;
    while (!*error && queue->append) {
        if (!run_append(machine, pushes))
            return false;
        if (!log_op_result(queue->append)) {
            *error = queue->is_written ? AREG_OK : AREG_ESTALE;
            break;
        }
        *error = end_append(machine, queue);
        if (!*error && !pushes->failure)
            *error = begin_queue(machine, pushes);
    }
    return true;
}

static enum areg_error enter_queue(struct machine *machine, struct pushes *pushes)
{
    if (!pushes->failure)
        return begin_queue(machine, pushes);
    if (pushes->queue->append)
        abandon_append(machine, pushes->queue);
    return AREG_OK;
}

static void go_on_after(struct machine *machine, struct pushes *pushes, enum areg_error error)
{
    while (finish_queue(machine, pushes, &error)) {
        if (error || pushes->queue == &pushes->queues[pushes->queue_count - 1]) {
            pushes->done(machine, error ? error : pushes->failure, pushes->queue->key->name);
            return;
        }
        pushes->queue++;
        error = enter_queue(machine, pushes);
    }
}

static void go_on(struct machine *machine, struct pushes *pushes)
{
    go_on_after(machine, pushes, AREG_OK);
}

void pushes_prepare(struct machine *machine, struct pushes *pushes, pushes_done_fn *done)
{
    pushes->done = done;
    pushes->freeing_end_ns = 0;
    pushes->queue = pushes->queues;
    go_on_after(machine, pushes, enter_queue(machine, pushes));
}

void pushes_abandon(struct machine *machine, struct pushes *pushes, enum areg_error error, pushes_done_fn *done)
{
    CHECK(error);
    pushes->failure = error;
    pushes_prepare(machine, pushes, done);
}

/* ---------------------------------------------------------------- beginning and end */

static enum areg_error add_queue(struct machine *machine, struct pushes *pushes, struct slice name)
{
    const struct areg_txn *txn = machine->result.txn;
    const char *detail = "";
    const struct txn_key *key = txn_find(txn->state, name);
    for (unsigned i = 0; i < pushes->queue_count; i++)
        if (pushes->queues[i].key == key)
            return AREG_OK;
    if (key)
        return machine_detail(machine, AREG_EINVAL,
                              "a transaction that pushes to a queue cannot use its key in any other way; nothing was "
                              "written");
    const enum areg_error error = txn_write(txn->state, name, (struct txn_value){0}, &detail);
    if (error)
        return machine_detail(machine, error, detail);
    struct pushed_queue *queue = &pushes->queues[pushes->queue_count++];
    queue->key = txn_find(txn->state, name);
    queue->records = queue == pushes->queues ? pushes->records : queue[-1].records + queue[-1].record_count;
    for (const struct txn_job *job = txn->jobs; job < jobs_end(machine); job++) {
        queue->makes_long |= is_for(job, queue) && job->makes_long;
        if (is_for(job, queue) && job->delay_ms == 0)
            queue->records[queue->record_count++] =
                (struct areg_record){0, &pushes->ids[job - txn->jobs], 1, job->data.at, job->data.bytes};
    }
    return AREG_OK;
}

enum areg_error pushes_create(struct machine *machine, struct pushes **made)
{
    const struct areg_txn *txn = machine->result.txn;
    struct pushes *pushes = calloc(1, sizeof *pushes + txn->job_count * sizeof pushes->queues[0]);
    enum areg_error error = pushes ? AREG_OK : lack_memory(machine);
    for (unsigned i = 0; pushes && !error && i < txn->job_count; i++)
        error = add_queue(machine, pushes, txn->jobs[i].queue);
    if (error)
        pushes_destroy(pushes);
    *made = error ? NULL : pushes;
    return error;
}

void pushes_destroy(struct pushes *pushes)
{
    for (unsigned i = 0; pushes && i < pushes->queue_count; i++) {
        log_op_destroy(pushes->queues[i].append);
        slice_unref(&pushes->queues[i].value);
    }
    free(pushes);
}
