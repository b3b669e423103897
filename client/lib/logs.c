/*
 * The areg_log_ calls: they carry out the steps of the state machine in client/log/.
 */
#include "client/lib/call.h"

#include "client/log/log.h"

#include <stdio.h>
#include <string.h>

struct log_call {
    struct log_request request;
    uint32_t wait_ms;
    areg_record_fn *each;
    void *arg;
    bool has_delivered;
    struct log_step done;
    /* Of the first failure since the last success: later ones, such as the deadline, only follow from it. */
    char detail[sizeof((struct areg_client *)NULL)->detail];
    char cause[sizeof((struct areg_client *)NULL)->detail]; /* why the last lost register could not be read */
};

static void drop_op(struct log_op **op)
{
    log_op_destroy(*op);
}

static enum areg_error access_register(struct call *call, const struct log_step *step, struct log_outcome *outcome)
{
    static const enum client_op_kind kinds[] = {
        [LOG_STEP_GET] = CLIENT_GET, [LOG_STEP_PUT] = CLIENT_PUT, [LOG_STEP_DEL] = CLIENT_DEL};
    const struct client_op op = {
        .kind = kinds[step->kind],
        .key = step->key,
        .value = step->value,
        .is_conditional = step->kind == LOG_STEP_PUT,
        .expected_tag = step->base,
    };
    return call_run(call, op, &outcome->tag, &outcome->value);
}

/* Reads and trims take as long as the log is, so progress starts their timeout again. */
static bool is_progress(const struct log_request *request, const struct log_step *step)
{
    if (request->kind == LOG_TRIM)
        return step->kind != LOG_STEP_PAUSE && !slice_equal(step->key, request->name);
    return request->kind != LOG_APPEND;
}

static void carry_out(struct call *call, struct log_call *log, const struct log_step *step, struct log_outcome *outcome)
{
    if (step->kind == LOG_STEP_PAUSE) {
        outcome->error = call_back_off(call, step->conflict_count);
    } else if (step->kind == LOG_STEP_RECORD) {
        log->has_delivered = true;
        outcome->is_enough = !log->each(&step->record, log->arg);
    } else {
        outcome->error = access_register(call, step, outcome);
    }
    if (outcome->error == AREG_ECORRUPT)
        memcpy(log->cause, call->client->detail, sizeof log->cause);
    if (outcome->error && outcome->error != AREG_ENOTFOUND && outcome->error != AREG_ESTALE) {
        if (!log->detail[0])
            memcpy(log->detail, call->client->detail, sizeof log->detail);
        return;
    }
    if (step->kind == LOG_STEP_GET)
        log->detail[0] = '\0';
    if (is_progress(&log->request, step))
        call_extend(call);
}

static enum areg_error run_op(struct call *call, struct log_call *log)
{
    log->request.random_seed = random_next(&call->random);
    __attribute__((cleanup(drop_op))) struct log_op *op = log_op_create(&log->request);
    if (!op)
        return handle_detail(call->client, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
    while (log_op_step(op)->kind != LOG_STEP_DONE) {
        struct log_outcome outcome = {0};
        carry_out(call, log, log_op_step(op), &outcome);
        log_op_resume(op, &outcome);
        slice_unref(&outcome.value);
    }
    log->done = *log_op_step(op);
    const enum areg_error error = log->done.error;
    if (error == AREG_EUNAVAIL && call->is_interrupted)
        return handle_interrupted(call->client);
    if (error == AREG_ECORRUPT && log->done.detail && log->cause[0]) {
        char detail[2 * sizeof log->cause];
        snprintf(detail, sizeof detail, "%.*s (%s)", LOG_DETAIL_BYTES - 4, log->done.detail, log->cause);
        return handle_detail(call->client, error, detail);
    }
    return handle_detail(call->client, error, !error ? "" : log->done.detail ? log->done.detail : log->detail);
}

/* Wait for a first record. Only the head's tag is transferred until the head changes. */
static enum areg_error follow(struct call *call, struct log_call *log)
{
    while (!log->has_delivered && call_may_wait(call, log->wait_ms)) {
        struct tag tag;
        enum areg_error error = call_wait(call, log->wait_ms);
        if (error)
            return error;
        error = call_run(call, (struct client_op){.kind = CLIENT_STAT, .key = log->request.name}, &tag, NULL);
        if (error && error != AREG_ENOTFOUND)
            return error;
        log->request.position = log->done.position;
        error = tag_equal(tag, log->done.head_tag) ? AREG_OK : run_op(call, log);
        if (error)
            return error;
    }
    return handle_detail(call->client, AREG_OK, "");
}

static enum areg_error run(struct areg_client *client, const struct areg_op_options *options, struct log_call *log)
{
    __attribute__((cleanup(call_fini))) struct call call = {0};
    enum areg_error error = call_init(&call, client, options);
    if (!error)
        error = run_op(&call, log);
    return error || log->request.kind != LOG_NEXT ? error : follow(&call, log);
}

static enum areg_error run_read(struct areg_client *client, const struct areg_read_options *options,
                                struct log_call *log)
{
    const struct areg_read_options chosen = options ? *options : (struct areg_read_options){0};
    if (!log->each)
        return handle_detail(client, AREG_EINVAL, "the callback is missing");
    log->request.tag = chosen.tag;
    log->wait_ms = chosen.wait_ms;
    return run(client, &(struct areg_op_options){.timeout_ms = chosen.timeout_ms}, log);
}

enum areg_error areg_log_append(struct areg_client *client, const void *log, size_t log_bytes,
                                const struct areg_record *records, size_t count,
                                const struct areg_append_options *options, uint64_t *position)
{
    const struct areg_append_options chosen = options ? *options : (struct areg_append_options){0};
    const struct log_request request = {
        .kind = LOG_APPEND,
        .name = slice_borrow(log, log_bytes),
        .position = chosen.after ? *chosen.after : 0,
        .tag = chosen.tag,
        .is_conditional = chosen.after != NULL,
        .records = records,
        .record_count = count,
    };
    struct log_call call = {.request = request};
    enum areg_error error;
    if (chosen.tag != 0 && !chosen.after)
        error = handle_detail(client, AREG_EINVAL, "the option `tag` needs `after`; to tag a record, set its `tags`");
    else
        error = run(client, &(struct areg_op_options){.timeout_ms = chosen.timeout_ms}, &call);
    if (position)
        *position = call.done.position;
    return error;
}

enum areg_error areg_log_next(struct areg_client *client, const void *log, size_t log_bytes, uint64_t from,
                              const struct areg_read_options *options, areg_record_fn *each, void *arg,
                              uint64_t *resume)
{
    struct log_call call = {
        .request = {.kind = LOG_NEXT, .name = slice_borrow(log, log_bytes), .position = from},
        .each = each,
        .arg = arg,
        .done.position = from,
    };
    const enum areg_error error = run_read(client, options, &call);
    if (resume)
        *resume = call.done.position;
    return error;
}

enum areg_error areg_log_prev(struct areg_client *client, const void *log, size_t log_bytes, uint64_t from,
                              const struct areg_read_options *options, areg_record_fn *each, void *arg)
{
    struct log_call call = {
        .request = {.kind = LOG_PREV, .name = slice_borrow(log, log_bytes), .position = from},
        .each = each,
        .arg = arg,
    };
    return run_read(client, options, &call);
}

enum areg_error areg_log_tail(struct areg_client *client, const void *log, size_t log_bytes,
                              const struct areg_op_options *options, uint64_t *last, uint64_t *trimmed)
{
    struct log_call call = {.request = {.kind = LOG_TAIL, .name = slice_borrow(log, log_bytes)}};
    const enum areg_error error = run(client, options, &call);
    if (last)
        *last = call.done.position;
    if (trimmed)
        *trimmed = call.done.trimmed;
    return error;
}

enum areg_error areg_log_trim(struct areg_client *client, const void *log, size_t log_bytes, uint64_t before,
                              const struct areg_op_options *options)
{
    struct log_call call = {.request = {.kind = LOG_TRIM, .name = slice_borrow(log, log_bytes), .position = before}};
    return run(client, options, &call);
}
