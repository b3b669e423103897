/*
 * What all operations on a log share: steps, keys, reading the head and the sealed parts, and the shape.
 */
#include "client/log/machine.h"

#include "client/log/keys.h"
#include "core/base/check.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- keys */

/* Neither a log's name nor a pool's prefix has a zero byte. So these keys are this log's alone, and in its pool. */
enum { SUFFIX_BYTES_MAX = AREG_KEY_BYTES_MAX - AREG_LOG_NAME_BYTES_MAX - 1 };

struct slice log_part_key(struct log_op *op, uint64_t number)
{
    char *suffix = op->key + op->request.name.bytes + 1;
    snprintf(suffix, SUFFIX_BYTES_MAX, LOG_KEY_PART "%016" PRIx64 ".%" PRIu64, op->head.header.log_id, number);
    return slice_borrow(op->key, op->request.name.bytes + 1 + strlen(suffix));
}

struct slice log_record_key(struct log_op *op, uint64_t id)
{
    char *suffix = op->key + op->request.name.bytes + 1;
    snprintf(suffix, SUFFIX_BYTES_MAX, LOG_KEY_RECORD "%016" PRIx64, id);
    return slice_borrow(op->key, op->request.name.bytes + 1 + strlen(suffix));
}

/* ---------------------------------------------------------------- steps */

void log_ask(struct log_op *op, struct log_step step, log_then_fn *then)
{
    slice_unref(&op->step.value);
    op->step = step;
    op->then = then;
}

void log_end(struct log_op *op, enum areg_error error, const char *detail)
{
    op->result = (struct log_result){
        .error = error,
        .detail = detail,
        .log_id = op->head.header.log_id,
        .position = !error || op->request.kind == LOG_NEXT ? op->cursor : 0,
        .trimmed = error ? 0 : op->head.header.trimmed,
        .head_tag = op->head_tag,
    };
    log_ask(op, (struct log_step){.kind = LOG_STEP_DONE}, NULL);
}

void log_fail(struct log_op *op, enum areg_error error, const char *detail)
{
    if (error == AREG_ENOMEM)
        detail = error_sentence(error);
    if (op->may_have_effect)
        log_end(op, AREG_EMAYBE, detail);
    else if (op->request.kind == LOG_APPEND)
        log_append_undo(op, error, detail);
    else
        log_end(op, error, detail);
}

struct slice log_encode(const struct log_header *header, struct slice entries, size_t more_bytes,
                        struct bytes_writer *writer)
{
    const size_t value_bytes = LOG_HEADER_BYTES + entries.bytes + more_bytes;
    struct buffer *buffer = buffer_create(value_bytes);
    if (!buffer)
        return (struct slice){0};
    *writer = bytes_writer_on(buffer_at(buffer), value_bytes);
    log_header_put(writer, header);
    bytes_put_raw(writer, entries.at, entries.bytes);
    CHECK(writer->used_bytes + more_bytes == value_bytes);
    return slice_of(buffer, 0, value_bytes);
}

void log_put(struct log_op *op, struct slice key, struct slice value, struct tag base, log_then_fn *then)
{
    if (value.owner)
        log_ask(op, (struct log_step){.kind = LOG_STEP_PUT, .key = key, .value = value, .base = base}, then);
    else
        log_fail(op, AREG_ENOMEM, NULL);
}

static void advance(struct log_op *op)
{
    switch (op->request.kind) {
    case LOG_APPEND:
        log_append_advance(op);
        break;
    case LOG_NEXT:
    case LOG_PREV:
        log_read_advance(op);
        break;
    case LOG_TAIL:
        op->cursor = log_part_last(&op->head);
        log_end(op, AREG_OK, NULL);
        break;
    case LOG_TRIM:
        log_trim_advance(op);
        break;
    }
}

/* ---------------------------------------------------------------- the head */

static void fail_for_loss(struct log_op *op)
{
    const bool is_part = (op->missing & LOG_PLACE_END) == LOG_PLACE_END;
    const uint64_t first = is_part ? log_position(log_part_of(op->missing), 1) : op->missing;
    const uint64_t next = is_part ? log_position(log_part_of(op->missing) + 1, 1) : op->missing + 1;
    snprintf(op->detail, sizeof op->detail,
             "a register of the log was deleted or lost, at position %" PRIu64 ". Reads from %" PRIu64
             " work; to remove all records before it, run: areg log trim LOG --before %" PRIu64,
             first, next, next);
    log_fail(op, AREG_ECORRUPT, op->detail);
}

static void after_head(struct log_op *op, const struct log_outcome *outcome)
{
    if (outcome->error == AREG_ECORRUPT) {
        log_fail(op, AREG_ECORRUPT,
                 "the log's head is lost. To keep the older records, see \"Lost records\" in docs/use/log.md; "
                 "to remove the log, run: areg log del LOG");
        return;
    }
    if (outcome->error && outcome->error != AREG_ENOTFOUND) {
        log_fail(op, outcome->error, NULL);
        return;
    }
    const uint64_t log_id = op->head.header.log_id;
    const uint64_t last = log_part_last(&op->head);
    log_part_fini(&op->head);
    op->head_tag = outcome->tag;
    const enum areg_error error = outcome->error ? AREG_OK : log_part_init(&op->head, outcome->value);
    if (error)
        log_fail(
            op, error,
            "the register holds something other than a log (or it is encrypted), and is unchanged; use another name");
    else if (op->request.log_id != 0 && op->request.log_id != op->head.header.log_id)
        log_fail(op, AREG_ESTALE,
                 op->head.header.log_id
                     ? "the log was deleted and made anew; to read the new log, begin at position 0, without an id"
                     : "the log was deleted; to wait for a new log, begin at position 0, without an id");
    else if ((log_id != 0 && log_id != op->head.header.log_id) || log_part_last(&op->head) < last)
        log_fail(op, AREG_ECORRUPT, "the log's register was deleted or overwritten during this call");
    else if (op->missing > op->head.header.trimmed && !log_trim_passes_missing(op))
        fail_for_loss(op);
    else
        advance(op);
}

void log_read_head(struct log_op *op)
{
    log_ask(op, (struct log_step){.kind = LOG_STEP_GET, .key = op->request.name}, after_head);
}

void log_retry(struct log_op *op)
{
    log_ask(op, (struct log_step){.kind = LOG_STEP_PAUSE}, NULL);
}

void log_note_missing(struct log_op *op, uint64_t position)
{
    op->missing = position;
    log_read_head(op);
}

/* ---------------------------------------------------------------- sealed parts */

static void after_part(struct log_op *op, const struct log_outcome *outcome)
{
    if (log_is_missing(outcome)) {
        log_note_missing(op, log_position(op->wanted_number, LOG_PLACE_END));
        return;
    }
    if (outcome->error) {
        log_fail(op, outcome->error, NULL);
        return;
    }
    log_part_fini(&op->sealed);
    const struct log_header *header = &op->sealed.header;
    if (log_part_init(&op->sealed, outcome->value) == AREG_ENOMEM) {
        log_fail(op, AREG_ENOMEM, NULL);
    } else if (header->log_id != op->head.header.log_id || header->number != op->wanted_number) {
        log_part_fini(&op->sealed);
        log_note_missing(op, log_position(op->wanted_number, LOG_PLACE_END));
    } else {
        advance(op);
    }
}

const struct log_part *log_need_part(struct log_op *op, uint64_t position)
{
    const uint64_t number = log_part_of(position);
    CHECK(number <= op->head.header.number);
    if (number == op->head.header.number)
        return &op->head;
    if (op->sealed.header.count > 0 && number == op->sealed.header.number)
        return &op->sealed;
    op->wanted_number = number;
    log_ask(op, (struct log_step){.kind = LOG_STEP_GET, .key = log_part_key(op, number)}, after_part);
    return NULL;
}

enum log_seek log_seek_forward(struct log_op *op, struct log_entry *entry)
{
    CHECK(op->cursor > op->head.header.trimmed);
    for (; op->cursor <= log_part_last(&op->head); op->cursor++) {
        if (op->cursor == log_position(log_part_of(op->cursor), 0))
            continue;
        const struct log_part *part = log_need_part(op, op->cursor);
        if (!part)
            return LOG_SEEK_READING;
        if (op->cursor > log_part_last(part)) {
            op->cursor = log_position(part->header.number + 1, 0);
            continue;
        }
        *entry = log_part_entry(part, op->cursor);
        if (log_entry_matches(entry, op->request.tag))
            return LOG_SEEK_FOUND;
    }
    return LOG_SEEK_END;
}

enum log_seek log_seek_backward(struct log_op *op, struct log_entry *entry)
{
    if (op->cursor > log_part_last(&op->head))
        op->cursor = log_part_last(&op->head);
    for (; op->cursor > op->head.header.trimmed; op->cursor--) {
        if (op->cursor == log_position(log_part_of(op->cursor), 0))
            continue;
        const struct log_part *part = log_need_part(op, op->cursor);
        if (!part)
            return LOG_SEEK_READING;
        if (op->cursor > log_part_last(part)) {
            op->cursor = log_part_last(part) + 1;
            continue;
        }
        *entry = log_part_entry(part, op->cursor);
        if (log_entry_matches(entry, op->request.tag))
            return LOG_SEEK_FOUND;
    }
    return LOG_SEEK_END;
}

/* ---------------------------------------------------------------- the shape */

static bool is_access(const struct log_step *step)
{
    return step->kind == LOG_STEP_GET || step->kind == LOG_STEP_PUT || step->kind == LOG_STEP_DEL;
}

static bool has_next(const struct log_op *op)
{
    return is_access(&op->step) && !runner_is_running(&op->runner, 0);
}

static bool shape_next(void *own, struct submission *submission)
{
    static const enum client_op_kind kinds[] = {
        [LOG_STEP_GET] = CLIENT_GET, [LOG_STEP_PUT] = CLIENT_PUT, [LOG_STEP_DEL] = CLIENT_DEL};
    const struct log_op *op = own;
    const struct log_step *step = &op->step;
    if (!has_next(op))
        return false;
    submission->slot = 0;
    submission->op = (struct client_op){.kind = kinds[step->kind],
                                        .key = step->key,
                                        .access = {.value = step->value,
                                                   .least_pool = POOL_DECIDED,
                                                   .is_conditional = step->kind == LOG_STEP_PUT,
                                                   .is_retried = !tag_is_zero(step->base), /* a head */
                                                   .expected_tag = step->base}};
    return true;
}

static void shape_refused(void *own, struct machine_time time, const struct submission *submission)
{
    (void)time;
    struct log_op *op = own;
    op->then(op, &(struct log_outcome){.error = submission->error});
}

static void shape_take(void *own, struct machine_time time, unsigned slot, struct client_done *done)
{
    (void)time;
    (void)slot;
    struct log_op *op = own;
    struct log_outcome outcome = {.error = done->error, .tag = done->tag};
    struct slice joined = {0};
    if (done->piece_count > 1)
        outcome.error = client_join(done->pieces, done->piece_count, done->value_bytes, &joined);
    outcome.value = done->piece_count == 1 ? done->pieces[0] : joined;
    op->then(op, &outcome);
    slice_unref(&joined);
}

static uint64_t shape_wake_ns(const void *op)
{
    return has_next(op) || log_op_is_pausing(op) ? 0 : UINT64_MAX;
}

static bool shape_wake(void *op, struct machine_time time, struct client *engine)
{
    (void)time;
    (void)engine;
    if (!log_op_is_pausing(op))
        return false;
    log_read_head(op);
    return true;
}

static bool shape_has_ended(const void *op)
{
    return log_op_result(op) != NULL;
}

static void shape_check(const void *own)
{
    const struct log_op *op = own;
    const struct log_step *step = &op->step;
    const enum log_op_kind kind = op->request.kind;
    CHECK(is_access(step) == (op->then != NULL));
    CHECK(runner_running_count(&op->runner) <= is_access(step));
    if (step->kind == LOG_STEP_DONE && op->may_have_effect)
        CHECK(op->result.error == AREG_OK || op->result.error == AREG_EMAYBE);
    if (step->kind != LOG_STEP_PUT && step->kind != LOG_STEP_DEL)
        return;
    const bool is_head = slice_equal(step->key, op->request.name);
    CHECK(kind == LOG_APPEND || kind == LOG_TRIM);
    /* The head changes on the tag that was read. Any other register is written once. */
    if (step->kind == LOG_STEP_PUT)
        CHECK(tag_equal(step->base, is_head ? op->head_tag : TAG_ZERO));
    /* A register is deleted only if the head has trimmed it, or can never refer to it. */
    if (step->kind == LOG_STEP_DEL)
        CHECK(!is_head && (kind == LOG_TRIM ? op->trim.sweep_goal > 0 : !op->may_have_effect));
}

static const struct machine_shape shape = {.next = shape_next,
                                           .refused = shape_refused,
                                           .take = shape_take,
                                           .wake_ns = shape_wake_ns,
                                           .wake = shape_wake,
                                           .has_ended = shape_has_ended,
                                           .check = shape_check};

/* ---------------------------------------------------------------- the driver's side */

struct log_op *log_op_create(const struct log_request *request)
{
    struct log_op *op = calloc(1, sizeof *op);
    if (!op)
        return NULL;
    runner_init(&op->runner, &shape, op);
    op->request = *request;
    op->cursor = request->position;
    const struct slice name = request->name;
    if (!name.at || name.bytes < 1 || name.bytes > AREG_LOG_NAME_BYTES_MAX || memchr(name.at, 0, name.bytes)) {
        log_end(op, AREG_EINVAL, "a log's name must have 1..960 bytes, none of them zero");
        return op;
    }
    memcpy(op->key, name.at, name.bytes);
    if (request->kind == LOG_TRIM) {
        op->request.tag = 0;
        op->cursor = request->position > 0 ? request->position - 1 : 0;
    }
    if (request->kind == LOG_APPEND)
        log_append_begin(op);
    else
        log_read_head(op);
    return op;
}

void log_op_destroy(struct log_op *op)
{
    if (!op)
        return;
    slice_unref(&op->step.value);
    log_part_fini(&op->head);
    log_part_fini(&op->sealed);
    free(op);
}

struct runner *log_op_runner(struct log_op *op)
{
    return &op->runner;
}

const struct log_result *log_op_result(const struct log_op *op)
{
    return op->step.kind == LOG_STEP_DONE ? &op->result : NULL;
}

bool log_op_is_pausing(const struct log_op *op)
{
    return op->step.kind == LOG_STEP_PAUSE;
}

void log_op_stop(struct log_op *op, enum areg_error error)
{
    CHECK(error && (op->step.kind == LOG_STEP_PAUSE || op->step.kind == LOG_STEP_RECORD));
    log_fail(op, error, NULL);
}
