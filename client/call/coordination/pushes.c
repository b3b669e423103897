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
 *
 * A queue with partitions (partitions.h) shows its root in the first fetch, unless the handle has a hint. The commit
 * then *routes* its jobs anew: their partitions take the root's place among the written keys.
 */
#include "client/call/coordination/pushes.h"

#include "client/call/coordination/partitions.h"
#include "client/call/coordination/queue.h"
#include "client/call/coordination/transaction_state.h"
#include "client/log/part.h"
#include "core/base/minmax.h"

#include <stdlib.h>

static_assert(AREG_TXN_JOBS_MAX <= AREG_LOG_BATCH_MAX, "one append takes all jobs of a queue");

/* The deletes have at least so long, also after a cancellation or the call's deadline. */
enum { FREEING_MS = 1000 };

/** A queue without partitions, a root, or a partition. */
struct pushed_queue {
    const struct txn_key *key;
    const struct txn_job *first_job;
    struct partition partition;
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

/** Where a job goes. */
struct job_place {
    struct partition_hint known; /* of its queue */
    uint32_t random_index;       /* the partition for all jobs of that queue without an order key */
    const struct pushed_queue *queue;
};

struct pushes {
    pushes_done_fn *done;
    bool is_misrouted; /* a root is other than the routes have assumed */
    struct failover failover;
    uint64_t deadline_ns; /* of the call, while a fetch has an earlier one; else 0 */
    struct job_place places[AREG_TXN_JOBS_MAX];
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

/* Whether the job goes to the queue that is being worked on. */
static bool is_due(const struct machine *machine, const struct pushes *pushes, const struct txn_job *job)
{
    return pushes->places[job - machine->result.txn->jobs].queue == pushes->queue;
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
    queue->tag = key->tag;
    queue->is_written = false;
    return key->old.exists ? transact_reveal(machine, key->name, key->old.bytes, &queue->value) : AREG_OK;
}

/* Ids rise in the order of the pushes. */
static void choose_ids(const struct machine *machine, struct pushes *pushes)
{
    struct pushed_queue *queue = pushes->queue;
    uint64_t *last = &queue->stored.last_token;
    const struct txn_job *jobs = machine->result.txn->jobs;
    for (const struct txn_job *job = jobs; job < jobs_end(machine); job++)
        if (is_due(machine, pushes, job))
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

static bool goes_to_front(const struct machine *machine, const struct pushes *pushes, const struct txn_job *job)
{
    return is_due(machine, pushes, job) && (job->delay_ms > 0 || !pushes->queue->append);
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
        if (goes_to_front(machine, pushes, job))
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
        tag_floor.z += is_due(machine, pushes, job);
        if (goes_to_front(machine, pushes, job))
            more_bytes += JOB_HEADER_BYTES + job->data.bytes;
        else if (is_due(machine, pushes, job))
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

/* ---------------------------------------------------------------- roots */

/* Note the number of partitions, or 0, for all jobs of the present queue. */
static void reroute(struct machine *machine, struct pushes *pushes, uint32_t count)
{
    const struct slice name = pushes->queue->first_job->queue;
    const struct partition_hint known = partitions_remember(machine, name, count);
    for (unsigned i = 0; i < machine->result.txn->job_count; i++)
        if (slice_equal(machine->result.txn->jobs[i].queue, name))
            pushes->places[i].known = known;
    pushes->is_misrouted = true;
}

/* Whatever has become of the root, the next fetch shows it. */
static void after_creating(struct machine *machine, const struct machine_outcome *outcome)
{
    struct pushes *pushes = transact_pushes(machine);
    slice_unref(&machine->sent);
    pushes->is_misrouted = !outcome->error || outcome->error == AREG_ESTALE || outcome->error == AREG_EMAYBE;
    pushes->done(machine, pushes->is_misrouted ? AREG_ESTALE : machine_detail(machine, outcome->error, outcome->detail),
                 pushes->queue->key->name);
}

/* The root is no part of the commit, so that it has no lock that all writers would wait for. */
static enum areg_error create_root(struct machine *machine, const struct txn_key *key, uint32_t count)
{
    struct slice plain = stored_root_encode((struct stored_root){.partition_count = count});
    const enum areg_error error =
        plain.owner ? transact_seal(machine, key->name, plain, &machine->sent) : lack_memory(machine);
    slice_unref(&plain);
    if (!error)
        machine_submit(machine,
                       (struct client_op){.kind = CLIENT_PUT,
                                          .key = key->name,
                                          .access = {.value = machine->sent,
                                                     .is_conditional = true,
                                                     .is_zero_exact = true,
                                                     .expected_tag = key->tag}},
                       after_creating);
    return error;
}

static void check_roots(struct machine *machine, struct pushes *pushes);

static void after_confirming(struct machine *machine, const struct machine_outcome *outcome)
{
    struct pushes *pushes = transact_pushes(machine);
    const struct slice name = pushes->queue->first_job->queue;
    struct slice root = {0};
    enum areg_error error =
        outcome->error == AREG_ENOTFOUND ? AREG_OK : machine_detail(machine, outcome->error, outcome->detail);
    if (!outcome->error)
        error = transact_reveal(machine, name, outcome->value, &root);
    if (!error && !partitions_are_live(root, pushes->queue->partition.count))
        reroute(machine, pushes, 0);
    slice_unref(&root);
    if (error) {
        pushes->done(machine, error, name);
        return;
    }
    pushes->queue++;
    check_roots(machine, pushes);
}

/* The first refusal among the jobs of the present queue. `*wanted_count` gets their number of partitions. */
static struct call_fault check_jobs(const struct machine *machine, const struct pushes *pushes, struct stored_root root,
                                    uint32_t *wanted_count)
{
    struct call_fault fault = {0};
    for (const struct txn_job *job = machine->result.txn->jobs; job < jobs_end(machine); job++) {
        if (!is_due(machine, pushes, job))
            continue;
        *wanted_count = *wanted_count ? *wanted_count : job->route.partition_count;
        fault = fault.error ? fault : partitions_check_push(root, job->route);
    }
    return fault;
}

/* `*is_submitted`: the call has its next step. */
static enum areg_error check_root(struct machine *machine, struct pushes *pushes, bool *is_submitted)
{
    struct pushed_queue *queue = pushes->queue;
    const struct slice name = queue->first_job->queue;
    const bool is_partition = queue->partition.count > 0;
    const enum areg_error error = read_queue(machine, queue);
    if (error)
        return error;
    struct stored_root root = {.partition_count = queue->partition.count};
    const bool is_root = !is_partition && partitioned_name_is_valid(name) && stored_root_decode(queue->value, &root);
    if (!is_root)
        root = (struct stored_root){.partition_count = queue->partition.count};
    struct stored_queue stored;
    if (!is_root && queue->key->old.exists && !stored_queue_decode(queue->value, &stored))
        return machine_detail(machine, AREG_EINVAL, QUEUE_FOREIGN_TEXT);
    uint32_t wanted_count = 0;
    const struct call_fault fault = check_jobs(machine, pushes, root, &wanted_count);
    *is_submitted = !queue->key->old.exists && (is_partition ? !fault.error : wanted_count > 0);
    if (*is_submitted && is_partition)
        machine_submit(machine, (struct client_op){.kind = CLIENT_GET, .key = name}, after_confirming);
    else if (*is_submitted)
        return create_root(machine, queue->key, wanted_count);
    else if (fault.error && !is_partition)
        return machine_detail(machine, fault.error, fault.detail);
    else if (fault.error || is_root) /* Only the root may refuse a job, since a hint may be wrong. */
        reroute(machine, pushes, is_root ? root.partition_count : 0);
    return AREG_OK;
}

static void begin_queues(struct machine *machine, struct pushes *pushes);

/* Read all registers, and make sure that each job goes to the right one. */
static void check_roots(struct machine *machine, struct pushes *pushes)
{
    for (; pushes->queue < pushes->queues + pushes->queue_count; pushes->queue++) {
        bool is_submitted = false;
        const enum areg_error error = check_root(machine, pushes, &is_submitted);
        if (error) {
            pushes->is_misrouted = false;
            pushes->done(machine, error, pushes->queue->first_job->queue);
        }
        if (error || is_submitted)
            return;
    }
    if (pushes->is_misrouted)
        pushes->done(machine, AREG_ESTALE, (struct slice){0});
    else
        begin_queues(machine, pushes);
}

/* ---------------------------------------------------------------- one queue after the other */

/* Afterwards the queue is written, or its append has something to do. */
static enum areg_error begin_queue(struct machine *machine, struct pushes *pushes)
{
    struct pushed_queue *queue = pushes->queue;
    enum areg_error error = AREG_OK;
    queue->stored = (struct stored_queue){0};
    CHECK(!queue->key->old.exists || stored_queue_decode(queue->value, &queue->stored));
    queue->stored.is_long |= queue->makes_long;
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

static void begin_queues(struct machine *machine, struct pushes *pushes)
{
    pushes->freeing_end_ns = 0;
    pushes->queue = pushes->queues;
    go_on_after(machine, pushes, enter_queue(machine, pushes));
}

void pushes_prepare(struct machine *machine, struct pushes *pushes, pushes_done_fn *done)
{
    pushes->done = done;
    pushes->queue = pushes->queues;
    check_roots(machine, pushes);
}

void pushes_abandon(struct machine *machine, struct pushes *pushes, enum areg_error error, pushes_done_fn *done)
{
    CHECK(error);
    pushes->failure = error;
    pushes->done = done;
    begin_queues(machine, pushes);
}

/* ---------------------------------------------------------------- beginning and end */

static enum areg_error check_unused(struct machine *machine, struct slice name)
{
    if (!txn_find(machine->result.txn->state, name))
        return AREG_OK;
    return machine_detail(machine, AREG_EINVAL,
                          "a transaction that pushes to a queue cannot use its key in any other way; nothing was "
                          "written");
}

static enum areg_error place_job(struct machine *machine, struct pushes *pushes, const struct txn_job *job)
{
    struct txn *state = machine->result.txn->state;
    struct job_place *place = &pushes->places[job - machine->result.txn->jobs];
    const uint32_t count = place->known.count;
    const uint32_t choice = job->route.has_key ? job->route.key_hash : place->random_index;
    const struct partition partition = {count > 0 ? choice % count : 0, count};
    char room[AREG_LOG_NAME_BYTES_MAX];
    const struct slice name = count > 0 ? partition_key(job->queue, partition, room) : job->queue;
    const char *detail = "";
    for (place->queue = pushes->queues; place->queue < pushes->queues + pushes->queue_count; place->queue++)
        if (slice_equal(place->queue->key->name, name))
            return AREG_OK;
    if (check_unused(machine, name) || check_unused(machine, job->queue))
        return AREG_EINVAL;
    const enum areg_error error = txn_write(state, name, (struct txn_value){0}, &detail);
    if (error)
        return machine_detail(machine, error, detail);
    pushes->queues[pushes->queue_count++] =
        (struct pushed_queue){.key = txn_find(state, name), .first_job = job, .partition = partition};
    return AREG_OK;
}

static void gather_records(const struct machine *machine, struct pushes *pushes)
{
    const struct txn_job *jobs = machine->result.txn->jobs;
    struct pushed_queue *queue = pushes->queue;
    queue->records = queue == pushes->queues ? pushes->records : queue[-1].records + queue[-1].record_count;
    for (const struct txn_job *job = jobs; job < jobs_end(machine); job++) {
        queue->makes_long |= is_due(machine, pushes, job) && (job->makes_long || queue->partition.count > 0);
        if (is_due(machine, pushes, job) && job->delay_ms == 0)
            queue->records[queue->record_count++] =
                (struct areg_record){0, &pushes->ids[job - jobs], 1, job->data.at, job->data.bytes};
    }
}

/* The index counts modulo the number of partitions. It is 0 at first; a later one differs from the last one. */
static void choose_random_index(struct machine *machine, struct pushes *pushes, const struct txn_job *job)
{
    const struct txn_job *jobs = machine->result.txn->jobs;
    struct job_place *place = &pushes->places[job - jobs];
    const struct txn_job *first = jobs;
    while (!slice_equal(first->queue, job->queue))
        first++;
    if (first != job)
        place->random_index = pushes->places[first - jobs].random_index;
    else if (place->known.count > 0)
        place->random_index +=
            1 + (uint32_t)random_below(&machine->random, place->known.count - (place->random_index > 0));
}

enum areg_error pushes_route(struct machine *machine, struct pushes *pushes)
{
    enum areg_error error = AREG_OK;
    while (pushes->queue_count > 0) { /* From the last key on, so that the others stay in their places. */
        struct pushed_queue *queue = &pushes->queues[--pushes->queue_count];
        CHECK(!queue->append);
        slice_unref(&queue->value);
        txn_forget(machine->result.txn->state, queue->key->name);
    }
    pushes->failure = AREG_OK;
    pushes->is_misrouted = false;
    for (const struct txn_job *job = machine->result.txn->jobs; !error && job < jobs_end(machine); job++) {
        choose_random_index(machine, pushes, job);
        error = place_job(machine, pushes, job);
    }
    for (pushes->queue = pushes->queues; !error && pushes->queue < pushes->queues + pushes->queue_count;
         pushes->queue++)
        gather_records(machine, pushes);
    return error;
}

struct slice pushes_first_key(const struct pushes *pushes)
{
    return pushes->queues[0].key->name;
}

/* NULL: no job could go to another partition. */
static const struct job_place *find_random_place(const struct machine *machine, const struct pushes *pushes)
{
    for (unsigned i = 0; i < machine->result.txn->job_count; i++)
        if (pushes->places[i].known.count > 0 && !machine->result.txn->jobs[i].route.has_key)
            return &pushes->places[i];
    return NULL;
}

void pushes_begin_fetch(struct machine *machine, struct pushes *pushes)
{
    const struct job_place *place = find_random_place(machine, pushes);
    if (!place)
        return;
    pushes->deadline_ns = machine->deadline_ns;
    machine->deadline_ns =
        u64_min(machine->deadline_ns, machine->time.now_ns + partitions_patience_ns(&place->known, &pushes->failover));
}

void pushes_end_fetch(struct machine *machine, struct pushes *pushes)
{
    machine->deadline_ns = u64_max(machine->deadline_ns, pushes->deadline_ns);
    pushes->deadline_ns = 0;
}

bool pushes_need_routes(struct machine *machine, struct pushes *pushes, enum areg_error error)
{
    return !machine->is_canceled && (pushes->is_misrouted || (find_random_place(machine, pushes) &&
                                                              partitions_fail_over(machine, &pushes->failover, error)));
}

enum areg_error pushes_create(struct machine *machine, struct pushes **made)
{
    const struct areg_txn *txn = machine->result.txn;
    struct pushes *pushes = calloc(1, sizeof *pushes + txn->job_count * sizeof pushes->queues[0]);
    for (unsigned i = 0; pushes && i < txn->job_count; i++)
        pushes->places[i].known = partitions_recall(machine, txn->jobs[i].queue);
    const enum areg_error error = pushes ? pushes_route(machine, pushes) : lack_memory(machine);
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
