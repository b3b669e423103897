/*
 * The calls on logs: they run the machine of client/log/, collect the records, and wait for new ones.
 */
#include "client/call/inside.h"

#include "client/log/log.h"
#include "core/base/array.h"
#include "core/base/minmax.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { BATCH_BYTES = 1 << 20 };

/** The memory to which a record of the batch points. */
struct held_record {
    struct slice data;
    uint64_t tags[AREG_LOG_TAGS_MAX];
};

struct log_reader {
    struct log_request request;
    struct log_op *op;
    struct tag head_tag; /* there is no new record while the head has this tag */
    bool has_head_tag;
    bool has_delivered;
    bool has_failed;              /* since the last success: later failures, such as the deadline, follow from it */
    char cause[LOG_DETAIL_BYTES]; /* why the last lost register could not be read */
    struct log_joint joint;       /* of an append's last combined write */
    struct areg_record *records;
    struct held_record *held;
    size_t record_room;
    size_t held_room;
    size_t batch_bytes;
};

static void advance(struct machine *machine);
static void run_op(struct machine *machine);

/* ---------------------------------------------------------------- batches */

static bool add_record(struct machine *machine, const struct log_found *found)
{
    struct log_reader *log = machine->log;
    const size_t count = machine->result.count;
    if (!array_grow((void **)&log->records, count, &log->record_room, sizeof *log->records) ||
        !array_grow((void **)&log->held, count, &log->held_room, sizeof *log->held))
        return false;
    log->records[count] = found->record;
    log->held[count].data = found->value.bytes > 0 ? slice_ref(found->value) : (struct slice){0};
    memcpy(log->held[count].tags, found->record.tags, found->record.tag_count * sizeof *found->record.tags);
    log->batch_bytes += found->record.data_bytes;
    log->has_delivered = true;
    machine->result.count++;
    machine->result.id = found->log_id;
    machine->result.position = found->record.position + (log->request.kind == LOG_NEXT ? 1 : -UINT64_C(1));
    return true;
}

static void show_batch(struct machine *machine)
{
    struct log_reader *log = machine->log;
    for (size_t i = 0; i < machine->result.count; i++)
        log->records[i].tags = log->held[i].tags;
    machine->result.records = log->records;
}

static void drop_batch(struct machine *machine)
{
    while (machine->result.count > 0)
        slice_unref(&machine->log->held[--machine->result.count].data);
    machine->log->batch_bytes = 0;
}

static bool is_batch_full(const struct machine *machine)
{
    const uint32_t count_max = machine->request.count_max ? machine->request.count_max : AREG_CALL_BATCH_MAX;
    return machine->result.count >= u64_min(count_max, AREG_CALL_BATCH_MAX) || machine->log->batch_bytes >= BATCH_BYTES;
}

/* ---------------------------------------------------------------- waiting for a record */

static void end_call(struct machine *machine, enum areg_error error, const char *detail)
{
    show_batch(machine);
    machine_end(machine, error, detail);
}

static void look(struct machine *machine, const struct machine_outcome *outcome);

/* After a read that has found nothing, or has met an outage. */
static void wait_or_end(struct machine *machine, enum areg_error error, const char *detail)
{
    const struct log_reader *log = machine->log;
    machine_detail(machine, error, detail);
    if (machine_outlasts(machine, error))
        machine_poll(machine, error, look);
    else if (!error && !log->has_delivered && machine_may_wait(machine))
        machine_wait_change(machine, machine->key, log->head_tag, AREG_FOREVER, look);
    else
        end_call(machine, error, detail);
}

static void after_look(struct machine *machine, const struct machine_outcome *outcome)
{
    if (outcome->error && outcome->error != AREG_ENOTFOUND)
        wait_or_end(machine, outcome->error, outcome->detail);
    else if (tag_equal(outcome->tag, machine->log->head_tag))
        wait_or_end(machine, AREG_OK, "");
    else
        run_op(machine);
}

/* Only the head's tag is transferred until the head changes. */
static void look(struct machine *machine, const struct machine_outcome *outcome)
{
    if (outcome->error)
        end_call(machine, outcome->error, outcome->detail);
    else if (machine->log->has_head_tag)
        machine_submit(machine, (struct client_op){.kind = CLIENT_STAT, .key = machine->key}, after_look);
    else
        run_op(machine);
}

/* ---------------------------------------------------------------- one operation on the log */

static void end_op(struct machine *machine, const struct log_result *done)
{
    struct log_reader *log = machine->log;
    char detail[2 * LOG_DETAIL_BYTES];
    machine->result.position = log->request.position = done->position;
    machine->result.trimmed = done->trimmed;
    if (!done->error || done->error == AREG_EUNAVAIL)
        machine->result.id = log->request.log_id = done->log_id ? done->log_id : log->request.log_id;
    log->head_tag = done->head_tag;
    log->has_head_tag = !done->error;
    if (done->error == AREG_ECORRUPT && done->detail && log->cause[0]) {
        snprintf(detail, sizeof detail, "%.*s (%s)", LOG_DETAIL_BYTES - 4, done->detail, log->cause);
        end_call(machine, done->error, detail);
    } else {
        wait_or_end(machine, done->error == AREG_EUNAVAIL && machine->is_canceled ? AREG_ECANCELED : done->error,
                    done->error ? done->detail : "");
    }
}

static void note_failure(struct machine *machine, enum areg_error error, const char *detail)
{
    machine_detail(machine, error, machine->log->has_failed ? NULL : detail);
    machine->log->has_failed = true;
}

static void stop_op(struct machine *machine, enum areg_error error, const char *detail)
{
    note_failure(machine, error, detail);
    log_op_stop(machine->log->op, error);
}

/* Reads and trims take as long as the log is, so progress starts their timeout again. */
static bool is_progress(const struct log_request *request, struct slice key)
{
    return request->kind == LOG_TRIM ? !slice_equal(key, request->name) : request->kind != LOG_APPEND;
}

static void after_access(struct machine *machine, const struct machine_outcome *outcome)
{
    struct log_reader *log = machine->log;
    const struct client_op *access = &machine->step.op;
    if (outcome->error == AREG_ECORRUPT)
        snprintf(log->cause, sizeof log->cause, "%s", outcome->detail);
    if (outcome->error && outcome->error != AREG_ENOTFOUND && outcome->error != AREG_ESTALE) {
        note_failure(machine, outcome->error, outcome->detail);
    } else {
        log->has_failed &= access->kind != CLIENT_GET;
        if (is_progress(&log->request, access->key))
            machine_restart_timeout(machine);
    }
    machine_pass_outcome(machine, log_op_runner(log->op), outcome);
    advance(machine);
}

static void after_pause(struct machine *machine, const struct machine_outcome *outcome)
{
    if (outcome->error)
        stop_op(machine, outcome->error, outcome->detail);
    else
        runner_wake(log_op_runner(machine->log->op), NULL, machine->time);
    advance(machine);
}

static void read_on(struct machine *machine)
{
    machine_restart_timeout(machine);
    log_op_continue(machine->log->op);
}

static void after_batch(struct machine *machine, const struct machine_outcome *outcome)
{
    drop_batch(machine);
    if (outcome->error) {
        end_call(machine, outcome->error, outcome->detail);
        return;
    }
    read_on(machine);
    advance(machine);
}

static void advance(struct machine *machine)
{
    struct log_op *op = machine->log->op;
    for (const struct log_found *found; (found = log_op_found(op));) {
        if (!add_record(machine, found)) {
            stop_op(machine, AREG_ENOMEM, "");
        } else if (!is_batch_full(machine)) {
            read_on(machine);
        } else {
            show_batch(machine);
            machine_pause(machine, after_batch);
            return;
        }
    }
    if (log_op_is_pausing(op)) {
        if (machine_back_off(machine, after_pause))
            return;
        stop_op(machine, AREG_EUNAVAIL, NULL);
    }
    struct submission next;
    if (runner_hand_out(log_op_runner(op), machine->time, &next))
        machine_submit(machine, next.op, after_access);
    else
        end_op(machine, log_op_result(op));
}

static void run_op(struct machine *machine)
{
    struct log_reader *log = machine->log;
    log_op_destroy(log->op);
    log->request.random_seed = random_next(&machine->random);
    log->op = log_op_create(&log->request);
    log->has_failed = false;
    if (log->op)
        advance(machine);
    else
        end_call(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
}

void logs_begin(struct machine *machine)
{
    static const enum log_op_kind kinds[] = {[AREG_CALL_LOG_APPEND] = LOG_APPEND,
                                             [AREG_CALL_LOG_NEXT] = LOG_NEXT,
                                             [AREG_CALL_LOG_PREV] = LOG_PREV,
                                             [AREG_CALL_LOG_TAIL] = LOG_TAIL,
                                             [AREG_CALL_LOG_TRIM] = LOG_TRIM};
    const struct areg_call_request *request = &machine->request;
    const bool is_append = request->kind == AREG_CALL_LOG_APPEND;
    const uint64_t after = request->after ? *request->after : 0;
    machine->result.position = request->kind == AREG_CALL_LOG_NEXT ? request->position : 0;
    machine->result.id = request->id;
    machine->log = calloc(1, sizeof *machine->log);
    if (!machine->log) {
        machine_end(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
        return;
    }
    machine->log->request = (struct log_request){
        .kind = kinds[request->kind],
        .name = machine->key,
        .log_id = request->id,
        .position = is_append ? after : request->position,
        .tag = request->tag,
        .is_conditional = is_append && request->after,
        .records = request->records,
        .record_count = request->record_count,
        .part_bytes = machine->options.log.part_bytes,
        .inline_bytes_max = machine->options.log.inline_bytes_max,
    };
    machine->step.needs_turn = is_append;
    run_op(machine);
}

/* The leader has added records, so a full head is new, and nobody has sealed it. */
void combine_append(struct edit *edit)
{
    struct log_reader *log = edit->machine->log;
    log->joint = (struct log_joint){.head = edit->value, .base = edit->tag, .may_overfill = true};
    edit->next = log_op_join(log->op, &log->joint);
}

void logs_take_combined(struct machine *machine, const struct machine_outcome *outcome)
{
    const struct log_joint *joint = &machine->log->joint;
    if (outcome->error) {
        note_failure(machine, outcome->error, outcome->detail);
        log_op_doubt(machine->log->op, joint);
    } else {
        end_op(machine, &(struct log_result){.log_id = joint->log_id, .position = joint->position});
    }
}

void logs_fini(struct machine *machine)
{
    if (!machine->log)
        return;
    drop_batch(machine);
    log_op_destroy(machine->log->op);
    free(machine->log->records);
    free(machine->log->held);
    free(machine->log);
}

void logs_check_state(const struct machine *machine)
{
    CHECK(runner_running_count(&machine->runner) == (machine->step.kind == MACHINE_AWAIT));
    if (machine->log && machine->log->op)
        runner_check(log_op_runner(machine->log->op));
}
