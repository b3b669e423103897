/*
 * The backlog of a long queue (docs/use/coordination.md, "Long queues"): a log whose head is stored inside the queue's
 * register, beside the jobs of queue.c. So one conditional write moves jobs from the backlog to the front, and an
 * export has the whole queue as of one moment.
 *
 * A push appends a record, whose only tag is the job's id. A take that finds no new job at the front *fetches* records:
 * it copies them there, and raises the head's `trimmed`. From then on they are jobs like those of a short queue, so a
 * dead or delayed job never keeps the log from being freed. A later take *sweeps*: it deletes the trimmed registers.
 *
 * Full hosts accept only writes that make no value larger. So a push leaves padding in the register, enough for the
 * largest job of the backlog. A fetch uses it up, and a finish restores it.
 */
#include "client/call/coordination/queue.h"

#include "client/log/part.h"
#include "core/base/minmax.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    /* A push adds its job to a front below this size, unless there is a backlog. It is also the least padding. */
    FRONT_BYTES = 4 << 10,
    /* Above the limit for delayed pushes, so that these never stop a take. */
    FRONT_BYTES_MAX = AREG_QUEUE_BYTES_MAX * 3 / 2,
    PART_BYTES = 16 << 10, /* Every change of the queue sends the open part. */
    FETCH_BYTES = 2 << 10,
    LIST_BYTES = 32 << 10,
    SWEEP_BYTES = 64 << 10,
    OBSTACLE_PAUSE_MS = 250, /* Full hosts and outages end without a change of the register. */
    DELETE_ROUND_COUNT_MAX = 8,
};

typedef void log_done_fn(struct machine *machine, enum areg_error error, const char *detail);

struct backlog {
    /* The register, as it was read last. */
    struct slice value;
    struct tag tag;
    struct stored_queue queue;
    bool is_fresh; /* the operation on the log may take it for its first read of the head */
    bool is_gone;  /* a later read has found no such queue */

    struct log_request request;
    struct log_op *op;
    log_done_fn *done;
    bool has_failed;   /* the first failure has the useful detail */
    bool is_last_part; /* the last inner register that was read is a part */
    struct areg_record record;
    uint64_t id; /* the record's tag */

    /* The records that were read, in the stored form of jobs. */
    struct slice batch;
    struct bytes_writer writer;
    uint64_t batch_count;
    uint64_t batch_position; /* of the last one */

    bool has_swept;
    bool is_tight; /* the hosts are full: fetch only what fits into the padding */
    unsigned round_count;
    enum areg_error obstacle; /* why the last take could not fetch */
    char obstacle_detail[LOG_DETAIL_BYTES];
};

static void advance(struct machine *machine);

/* ---------------------------------------------------------------- the head inside the register */

static bool keep_register(struct backlog *backlog, const struct machine_outcome *outcome)
{
    struct stored_queue queue;
    if (outcome->error || !stored_queue_decode(outcome->value, &queue))
        return false;
    slice_unref(&backlog->value);
    backlog->value = slice_ref(outcome->value);
    backlog->tag = outcome->tag;
    backlog->queue = queue;
    backlog->id = edit_next_token(&(struct edit){.tag = backlog->tag}, backlog->queue.last_token);
    return true;
}

static struct machine_outcome head_of(const struct backlog *backlog)
{
    const struct slice head = backlog->queue.backlog.head;
    return (struct machine_outcome){
        .error = head.bytes ? AREG_OK : AREG_ENOTFOUND, .detail = "", .tag = backlog->tag, .value = head};
}

/* The queue with `more` behind its jobs. No owner: no memory. */
static struct slice encode(const struct stored_queue *queue, struct slice more)
{
    const size_t value_bytes = stored_queue_header_bytes(queue) + queue->jobs.bytes + more.bytes;
    struct buffer *buffer = buffer_create(value_bytes);
    if (!buffer)
        return (struct slice){0};
    struct bytes_writer writer = bytes_writer_on(buffer_at(buffer), value_bytes);
    stored_queue_put(&writer, queue);
    bytes_put_raw(&writer, more.at, more.bytes);
    return slice_of(buffer, 0, value_bytes);
}

static void note_trimmed(struct stored_backlog *stored, const struct log_part *head)
{
    if (head->header.trimmed == log_part_last(head))
        stored->count = stored->room_bytes = stored->padding_bytes = 0;
}

void backlog_count_job(struct stored_backlog *stored, size_t data_bytes)
{
    stored->count++;
    stored->padding_bytes = stored->room_bytes =
        (uint32_t)u64_max(u64_max(stored->room_bytes, FRONT_BYTES), JOB_HEADER_BYTES + data_bytes);
}

/* The register with the head that an append or a trim wants to put. */
static struct slice wrap_head(struct machine *machine, struct slice head)
{
    struct backlog *backlog = machine->queue.backlog;
    struct stored_queue queue = backlog->queue;
    struct stored_backlog *stored = &queue.backlog;
    struct log_part part;
    queue.is_long = true;
    stored->head = head;
    if (backlog->request.kind == LOG_APPEND) {
        queue.last_token = backlog->id;
        machine->result.id = partitions_show_id(machine, backlog->id);
        backlog_count_job(stored, machine->data.bytes);
    } else if (log_part_init(&part, head) == AREG_OK) {
        stored->unswept_bytes = part.header.swept < part.header.trimmed;
        note_trimmed(stored, &part);
        log_part_fini(&part);
    } else {
        return (struct slice){0};
    }
    return encode(&queue, (struct slice){0});
}

/* ---------------------------------------------------------------- one operation on the log */

static bool is_listing(const struct machine *machine)
{
    return machine->request.kind == AREG_CALL_QUEUE_LIST;
}

static bool is_take(const struct machine *machine)
{
    return machine->request.kind == AREG_CALL_QUEUE_TAKE;
}

/* AREG_ESTALE makes the call begin again. */
static struct machine_outcome reread_head(struct machine *machine, const struct machine_outcome *outcome)
{
    struct backlog *backlog = machine->queue.backlog;
    const bool had_head = backlog->queue.backlog.head.bytes > 0;
    const bool is_fetch = is_take(machine) && backlog->request.kind == LOG_NEXT;
    const bool has_changed = !tag_equal(outcome->tag, backlog->tag);
    backlog->is_gone = !keep_register(backlog, outcome) || (had_head && backlog->queue.backlog.head.bytes == 0);
    if (!backlog->is_gone && !(is_fetch && has_changed))
        return head_of(backlog);
    machine_detail(machine, AREG_ESTALE, "the queue was deleted or changed during this call");
    return (struct machine_outcome){.error = AREG_ESTALE, .detail = ""};
}

static void note_failure(struct machine *machine, const struct machine_outcome *outcome)
{
    if (!machine->queue.backlog->has_failed)
        machine_detail(machine, outcome->error, outcome->detail);
    machine->queue.backlog->has_failed = true;
}

static void after_access(struct machine *machine, const struct machine_outcome *outcome)
{
    struct backlog *backlog = machine->queue.backlog;
    const struct client_op *access = &machine->step.op;
    const bool is_head = slice_equal(access->key, machine->key);
    const bool has_failed = outcome->error && outcome->error != AREG_ENOTFOUND && outcome->error != AREG_ESTALE;
    struct machine_outcome passed = *outcome;
    slice_unref(&machine->sent);
    if (has_failed)
        note_failure(machine, outcome);
    if (access->kind == CLIENT_GET && is_head && !has_failed)
        passed = reread_head(machine, outcome);
    if (access->kind == CLIENT_GET && !is_head)
        backlog->is_last_part = access->key.at[machine->key.bytes + 1] == 'p';
    /* A listing and a delete take as long as the backlog is. */
    if (!has_failed && !is_head && (is_listing(machine) || machine->request.kind == AREG_CALL_QUEUE_DELETE))
        machine_restart_timeout(machine);
    machine_pass_outcome(machine, log_op_runner(backlog->op), &passed);
    advance(machine);
}

static void after_pause(struct machine *machine, const struct machine_outcome *outcome)
{
    struct log_op *op = machine->queue.backlog->op;
    if (outcome->error) {
        note_failure(machine, outcome);
        log_op_stop(op, outcome->error);
    } else {
        runner_wake(log_op_runner(op), NULL, machine->time);
    }
    advance(machine);
}

/* False: the operation has got its outcome at once, and was not submitted. */
static bool access_register(struct machine *machine, struct client_op op)
{
    struct backlog *backlog = machine->queue.backlog;
    struct runner *runner = log_op_runner(backlog->op);
    if (backlog->is_fresh) {
        const struct machine_outcome head = head_of(backlog);
        backlog->is_fresh = false;
        machine_pass_outcome(machine, runner, &head);
        return false;
    }
    if (op.kind == CLIENT_PUT && slice_equal(op.key, machine->key)) {
        op.access.value = machine->sent = wrap_head(machine, op.access.value);
        if (!op.access.value.owner) {
            machine_pass_outcome(machine, runner, &(struct machine_outcome){.error = AREG_ENOMEM, .detail = ""});
            return false;
        }
    }
    machine_submit(machine, op, after_access);
    return true;
}

/* Add the record to the batch, if it fits. Returns whether the batch is complete. */
static bool add_record(struct machine *machine, const struct areg_record *record)
{
    struct backlog *backlog = machine->queue.backlog;
    const size_t batch_bytes = backlog->writer.used_bytes + JOB_HEADER_BYTES + record->data_bytes;
    const bool may_grow = is_listing(machine) || (backlog->batch_count == 0 && !backlog->is_tight);
    if (!may_grow && batch_bytes > backlog->queue.backlog.padding_bytes)
        return true;
    const struct stored_job job = {.id = record->tags[0], .value = slice_borrow(record->data, record->data_bytes)};
    stored_job_put(&backlog->writer, &job);
    backlog->batch_count++;
    backlog->batch_position = record->position;
    return batch_bytes >= (is_listing(machine) ? LIST_BYTES : FETCH_BYTES);
}

static void end_op(struct machine *machine, const struct log_result *done)
{
    const bool is_lost = done->error == AREG_ECORRUPT && machine->queue.backlog->request.kind == LOG_NEXT;
    const char *detail = done->detail ? done->detail : done->error ? machine->detail : "";
    if (is_lost)
        detail = "the next jobs of the backlog are lost. If all hosts are up, give up these jobs with: "
                 "areg queue drop QUEUE 0";
    machine->queue.backlog->done(machine, done->error, detail);
}

/* Returns whether the call has its next step. */
static bool take_record(struct machine *machine, const struct areg_record *record)
{
    struct backlog *backlog = machine->queue.backlog;
    if (record->tag_count != 1 || record->data_bytes > AREG_JOB_BYTES_MAX) {
        log_op_stop(backlog->op, AREG_ECORRUPT);
        return false;
    }
    if (!add_record(machine, record)) {
        log_op_continue(backlog->op);
        return false;
    }
    backlog->done(machine, AREG_OK, "");
    return true;
}

static void advance(struct machine *machine)
{
    struct log_op *op = machine->queue.backlog->op;
    for (;;) {
        const struct log_found *found = log_op_found(op);
        struct submission next;
        if (found) {
            if (take_record(machine, &found->record))
                return;
        } else if (runner_hand_out(log_op_runner(op), machine->time, &next)) {
            if (access_register(machine, next.op))
                return;
        } else if (log_op_is_pausing(op)) {
            if (machine_back_off(machine, after_pause))
                return;
            log_op_stop(op, AREG_EUNAVAIL);
        } else {
            end_op(machine, log_op_result(op));
            return;
        }
    }
}

struct log_request backlog_request(struct machine *machine, enum log_op_kind kind, struct slice key)
{
    return (struct log_request){
        .kind = kind,
        .name = key,
        .random_seed = random_next(&machine->random),
        .part_bytes = machine->options.log.part_bytes ? machine->options.log.part_bytes : PART_BYTES,
        .inline_bytes_max = machine->options.log.inline_bytes_max,
    };
}

/* `done` may run another operation; its `detail` is lent until then. */
static void run_op(struct machine *machine, enum log_op_kind kind, uint64_t position, log_done_fn *done)
{
    struct backlog *backlog = machine->queue.backlog;
    backlog->record = (struct areg_record){0, &backlog->id, 1, machine->data.at, machine->data.bytes};
    backlog->request = backlog_request(machine, kind, machine->key);
    backlog->request.position = position;
    backlog->request.records = &backlog->record;
    backlog->request.record_count = 1;
    backlog->done = done;
    backlog->is_fresh = true;
    backlog->has_failed = backlog->is_gone = false;
    log_op_destroy(backlog->op);
    backlog->op = log_op_create(&backlog->request);
    if (backlog->op)
        advance(machine);
    else
        done(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
}

/* Read a batch of records from `position` on; 0: from the first one. */
static void read_batch(struct machine *machine, uint64_t position, log_done_fn *done)
{
    struct backlog *backlog = machine->queue.backlog;
    const size_t room_bytes = (is_listing(machine) ? LIST_BYTES : FETCH_BYTES) + JOB_HEADER_BYTES + AREG_JOB_BYTES_MAX;
    struct buffer *buffer = backlog->batch.owner ? backlog->batch.owner : buffer_create(room_bytes);
    if (!buffer) {
        done(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
        return;
    }
    backlog->batch = slice_of(buffer, 0, room_bytes);
    backlog->writer = bytes_writer_on(buffer_at(buffer), room_bytes);
    backlog->batch_count = 0;
    run_op(machine, LOG_NEXT, position, done);
}

static struct slice batch_of(const struct backlog *backlog)
{
    return (struct slice){backlog->batch.at, backlog->writer.used_bytes, backlog->batch.owner};
}

static void end_or_repeat(struct machine *machine, enum areg_error error, const char *detail)
{
    if (error == AREG_ESTALE)
        update_begin(machine);
    else
        lease_after_update(machine, error, detail);
}

/* ---------------------------------------------------------------- taking */

static void take_from(struct machine *machine, struct slice value)
{
    machine->queue.backlog->has_swept = false;
    update_edit(machine, &(struct machine_outcome){.detail = "", .tag = machine->queue.backlog->tag, .value = value});
}

static void take_despite(struct machine *machine, enum areg_error obstacle, const char *detail)
{
    struct backlog *backlog = machine->queue.backlog;
    backlog->obstacle = obstacle;
    backlog->batch_count = 0;
    snprintf(backlog->obstacle_detail, sizeof backlog->obstacle_detail, "%s", detail);
    take_from(machine, backlog->value);
}

static bool front_has(const struct machine *machine, enum areg_job_state state, uint32_t attempt_max)
{
    const struct slice jobs = machine->queue.backlog->queue.jobs;
    struct stored_job job;
    for (struct bytes_reader reader = bytes_reader_on(jobs.at, jobs.bytes); stored_job_get(&reader, &job);)
        if (stored_job_state(&job, machine->time.wall_ms) == state && job.attempt <= attempt_max)
            return true;
    return false;
}

static void take_without_room(struct machine *machine)
{
    char detail[LOG_DETAIL_BYTES];
    const bool is_busy = front_has(machine, AREG_JOB_TAKEN, UINT32_MAX);
    snprintf(detail, sizeof detail, "%s, so no job was taken from the backlog; %s",
             machine->queue.backlog->is_tight ? "the hosts are full" : "the taken, delayed and dead jobs have 1.5 MiB",
             is_busy ? "try again when a job is finished" : "retry or drop the dead and delayed jobs");
    machine->queue.backlog->is_tight = false;
    take_despite(machine, is_busy ? AREG_EBUSY : AREG_EFULL, detail);
}

/* The register with the batch at its front. No owner: no memory. */
static struct slice with_batch(const struct backlog *backlog)
{
    struct stored_queue queue = backlog->queue;
    struct stored_backlog *stored = &queue.backlog;
    const struct slice batch = batch_of(backlog);
    struct log_part head;
    if (log_part_init(&head, stored->head) != AREG_OK)
        return (struct slice){0};
    head.header.trimmed = backlog->batch_position;
    stored->count = u64_max(stored->count, backlog->batch_count + 1) - backlog->batch_count;
    stored->unswept_bytes = (uint32_t)u64_min((uint64_t)stored->unswept_bytes + batch.bytes, SWEEP_BYTES);
    stored->padding_bytes -= (uint32_t)u64_min(stored->padding_bytes, batch.bytes);
    note_trimmed(stored, &head);
    const struct slice value = encode(&queue, batch);
    if (value.owner) {
        const size_t head_at = stored_queue_header_bytes(&queue) - stored->head.bytes;
        struct bytes_writer writer = bytes_writer_on(buffer_at(value.owner) + head_at, LOG_HEADER_BYTES);
        log_header_put(&writer, &head.header);
    }
    log_part_fini(&head);
    return value;
}

static void after_fetch(struct machine *machine, enum areg_error error, const char *detail)
{
    struct backlog *backlog = machine->queue.backlog;
    struct slice value = error != AREG_ESTALE && backlog->batch_count > 0 ? with_batch(backlog) : (struct slice){0};
    if (value.owner)
        take_from(machine, value);
    else if (error == AREG_ESTALE)
        update_begin(machine);
    else if (error)
        take_despite(machine, error, detail);
    else if (backlog->batch_count > 0)
        take_despite(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
    else if (backlog->is_tight)
        take_without_room(machine);
    else
        take_from(machine, backlog->value);
    slice_unref(&value);
}

/* A failed sweep only leaves its work to a later take. */
static void after_sweep(struct machine *machine, enum areg_error error, const char *detail)
{
    (void)error;
    (void)detail;
    machine->queue.backlog->has_swept = true;
    update_begin(machine);
}

/* Jobs that were released or have lapsed do not stop a fetch. So they take turns with those of the backlog. */
static void take_job(struct machine *machine)
{
    struct backlog *backlog = machine->queue.backlog;
    const struct stored_backlog *stored = &backlog->queue.backlog;
    if (!backlog->has_swept && stored->unswept_bytes >= (stored->count > 0 ? SWEEP_BYTES : 1))
        run_op(machine, LOG_TRIM, 0, after_sweep);
    else if (stored->count == 0 || front_has(machine, AREG_JOB_WAITING, 0))
        take_from(machine, backlog->value);
    else if (backlog->queue.jobs.bytes >= FRONT_BYTES_MAX)
        take_without_room(machine);
    else
        read_batch(machine, 0, after_fetch);
}

enum areg_error backlog_explain(struct edit *edit)
{
    const struct backlog *backlog = edit->machine->queue.backlog;
    if (!backlog || !backlog->obstacle)
        return AREG_ENOTFOUND;
    edit->left_ms = (uint32_t)u64_min(edit->left_ms, OBSTACLE_PAUSE_MS);
    return edit_refuse(edit, backlog->obstacle, backlog->obstacle_detail);
}

bool backlog_tightens(struct machine *machine)
{
    struct backlog *backlog = machine->queue.backlog;
    if (!backlog || backlog->batch_count == 0 || backlog->is_tight)
        return false;
    backlog->is_tight = true;
    return true;
}

/* ---------------------------------------------------------------- listing */

static void after_listed(struct machine *machine, enum areg_error error, const char *detail);

static void list_more(struct machine *machine, const struct machine_outcome *outcome)
{
    const uint64_t position = machine->queue.backlog->batch_position;
    queue_drop_jobs(machine);
    machine_restart_timeout(machine);
    if (outcome->error)
        machine_end(machine, outcome->error, outcome->detail);
    else
        read_batch(machine, position > 0 ? position + 1 : 0, after_listed);
}

static void show_jobs(struct machine *machine, struct slice jobs)
{
    struct edit edit = {.machine = machine, .value = jobs};
    if (queue_show_jobs(&edit, &(struct stored_queue){.jobs = jobs}) == AREG_OK)
        machine_pause(machine, list_more);
    else
        machine_end(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
}

/* The register may have been read again, and no longer have the next records: workers have fetched them. */
static void after_listed(struct machine *machine, enum areg_error error, const char *detail)
{
    struct backlog *backlog = machine->queue.backlog;
    if (backlog->batch_count > 0 && !backlog->is_gone && error != AREG_ENOMEM)
        show_jobs(machine, batch_of(backlog));
    else if (error == AREG_ESTALE && !backlog->is_gone && backlog->request.position > 0)
        read_batch(machine, 0, after_listed);
    else
        lease_after_update(machine, error == AREG_ESTALE ? AREG_OK : error, error == AREG_ESTALE ? "" : detail);
}

/* ---------------------------------------------------------------- dropping lost jobs, and deleting */

static void after_probe(struct machine *machine, enum areg_error error, const char *detail)
{
    const struct backlog *backlog = machine->queue.backlog;
    const uint64_t lost = error == AREG_ECORRUPT ? log_op_result(backlog->op)->position : 0;
    if (error == AREG_ECORRUPT && backlog->batch_count == 0)
        run_op(machine, LOG_TRIM, backlog->is_last_part ? log_position(log_part_of(lost) + 1, 1) : lost + 1,
               end_or_repeat);
    else if (!error || error == AREG_ECORRUPT)
        lease_after_update(machine, AREG_ENOTFOUND, "the next job of the backlog is not lost; nothing was dropped");
    else
        end_or_repeat(machine, error, detail);
}

static void after_emptying(struct machine *machine, enum areg_error error, const char *detail)
{
    machine->may_have_effect |= !error;
    if (!error && ++machine->queue.backlog->round_count == DELETE_ROUND_COUNT_MAX)
        machine_end(machine, AREG_EMAYBE, "jobs keep arriving; stop the producers, and delete the queue again");
    else
        end_or_repeat(machine, error ? error : AREG_ESTALE, detail);
}

/* ---------------------------------------------------------------- beginning and end */

bool backlog_gets_job(const struct stored_queue *queue, size_t more_bytes)
{
    return queue->backlog.count > 0 || queue->jobs.bytes + more_bytes >= FRONT_BYTES;
}

/* False if the push asks for partitions and the queue has none. The edit then refuses the push. */
bool backlog_gets_push(const struct machine *machine, const struct stored_queue *queue)
{
    return queue_becomes_long(machine, queue) && machine->request.delay_ms == 0 && backlog_gets_job(queue, 0) &&
           machine->queue.route.partition_count <= machine->queue.partition.count;
}

static bool needs_backlog(const struct machine *machine, const struct stored_queue *queue)
{
    const struct areg_call_request *request = &machine->request;
    const bool has_jobs = queue->backlog.count > 0;
    if (request->kind == AREG_CALL_QUEUE_PUSH)
        return backlog_gets_push(machine, queue);
    if (request->kind == AREG_CALL_QUEUE_DELETE || (is_take(machine) && lease_action_of(machine) == LEASE_OBTAIN))
        return has_jobs || queue->backlog.unswept_bytes > 0;
    return has_jobs && (is_listing(machine) || (request->kind == AREG_CALL_QUEUE_DROP && request->id == 0));
}

bool backlog_takes_over(struct machine *machine, const struct machine_outcome *outcome)
{
    const enum areg_call_kind kind = machine->request.kind;
    struct stored_queue queue;
    if (machine->queue.backlog) {
        machine->queue.backlog->obstacle = AREG_OK;
        machine->queue.backlog->batch_count = 0;
    }
    if (machine->kind->family->edit != edit_queue)
        return false;
    if (partitions_take_over(machine, outcome))
        return true;
    if (outcome->error || !stored_queue_decode(outcome->value, &queue) || !needs_backlog(machine, &queue))
        return false;
    machine->queue.backlog =
        machine->queue.backlog ? machine->queue.backlog : calloc(1, sizeof *machine->queue.backlog);
    if (!machine->queue.backlog || !keep_register(machine->queue.backlog, outcome))
        lease_after_update(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
    else if (kind == AREG_CALL_QUEUE_PUSH)
        run_op(machine, LOG_APPEND, 0, end_or_repeat);
    else if (kind == AREG_CALL_QUEUE_TAKE)
        take_job(machine);
    else if (kind == AREG_CALL_QUEUE_LIST)
        show_jobs(machine, (struct slice){queue.jobs.at, queue.jobs.bytes, outcome->value.owner});
    else if (kind == AREG_CALL_QUEUE_DROP)
        read_batch(machine, 0, after_probe);
    else
        run_op(machine, LOG_TRIM, AREG_LOG_END, after_emptying);
    return true;
}

void backlog_fini(struct machine *machine)
{
    struct backlog *backlog = machine->queue.backlog;
    if (!backlog)
        return;
    log_op_destroy(backlog->op);
    slice_unref(&backlog->value);
    slice_unref(&backlog->batch);
    free(backlog);
    machine->queue.backlog = NULL;
}

void backlog_check_state(const struct machine *machine)
{
    const struct backlog *backlog = machine->queue.backlog;
    if (backlog && backlog->op)
        runner_check(log_op_runner(backlog->op));
}
