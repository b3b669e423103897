/*
 * The routes that answer with a page of keys, jobs or records.
 */
#include "gateway/api/exchange.h"

enum {
    PAGE_BYTES = 1 << 20,
    ENTRY_BYTES = 160, /* of JSON, beside the key and the value */
};

static bool begin_page(struct exchange *exchange, const char *name)
{
    exchange->done_count = 0;
    if (!exchange_begin_json(exchange))
        return false;
    json_begin_array(&exchange->json, name);
    return true;
}

static bool is_full(const struct exchange *exchange)
{
    return exchange->done_count == exchange->target.limit || exchange->text.bytes >= PAGE_BYTES;
}

/* False: see exchange_reserve(). */
static bool begin_entry(struct exchange *exchange, size_t bytes)
{
    if (!exchange_reserve(exchange, exchange->text.bytes + JSON_COPY_COUNT * bytes + ENTRY_BYTES))
        return false;
    exchange->done_count++;
    json_begin_object(&exchange->json, NULL);
    return true;
}

static void answer_page(struct exchange *exchange, bool has_more)
{
    json_bool(&exchange->json, "more", has_more);
    exchange_answer_json(exchange);
    exchange_drop_calls(exchange);
}

/* After `count` entries of a batch have become part of the page. */
static void end_batch(struct exchange *exchange, size_t count)
{
    const struct areg_call *call = exchange->call;
    if (count == call->count && call->error) {
        exchange_answer_error(exchange);
    } else if (count == call->count && call->state == AREG_CALL_PAUSED) {
        exchange_resume(exchange, AREG_LEAVE, (struct slice){0});
    } else {
        json_end_array(&exchange->json);
        answer_page(exchange, count < call->count);
    }
}

/* ---------------------------------------------------------------- keys */

static void print_entry(struct exchange *exchange, const struct areg_entry *entry)
{
    struct json_writer *json = &exchange->json;
    const bool wants_values = exchange->target.wants_values;
    /* Without its value, an entry has the stored size. */
    const size_t seal_bytes = !wants_values && exchange->loop->gateway->is_encrypted ? AREG_ENCRYPTION_BYTES : 0;
    json_any_bytes(json, "key", slice_borrow(entry->key, entry->key_bytes));
    json_tag(json, "tag", entry->tag);
    json_uint(json, "bytes", entry->data_bytes > seal_bytes ? entry->data_bytes - seal_bytes : 0);
    if (entry->error)
        json_outcome(json, outcome_of(entry->error), entry->detail);
    else if (wants_values)
        json_any_bytes(json, "value", slice_borrow(entry->data, entry->data_bytes));
    json_end_object(json);
}

static void take_keys(struct exchange *exchange)
{
    size_t count = 0;
    for (; count < exchange->call->count && !is_full(exchange); count++) {
        const struct areg_entry *entry = &exchange->call->entries[count];
        if (!begin_entry(exchange, entry->key_bytes + (exchange->target.wants_values ? entry->data_bytes : 0)))
            return;
        print_entry(exchange, entry);
    }
    end_batch(exchange, count);
}

void begin_keys(struct exchange *exchange)
{
    const struct target *target = &exchange->target;
    struct areg_call_request request = target_request(target);
    request.kind = target->wants_values ? AREG_CALL_SCAN : AREG_CALL_SCAN_KEYS;
    request.flags = target->wants_values ? 0 : AREG_CALL_SIZES;
    request.data = target->after_key.at;
    request.data_bytes = target->after_key.at ? target->after_key.bytes + 1 : 0; /* With its NUL, it is the next key. */
    request.count_max = (uint32_t)target->limit + 1;                             /* to know whether there are more */
    if (begin_page(exchange, "entries"))
        exchange_call(exchange, request, take_keys);
}

/* ---------------------------------------------------------------- jobs */

static void take_jobs(struct exchange *exchange)
{
    static const char *const states[] = {[AREG_JOB_WAITING] = "waiting",
                                         [AREG_JOB_TAKEN] = "taken",
                                         [AREG_JOB_DELAYED] = "delayed",
                                         [AREG_JOB_DEAD] = "dead"};
    struct json_writer *json = &exchange->json;
    size_t count = 0;
    for (; count < exchange->call->count && !is_full(exchange); count++) {
        const struct areg_job_status *job = &exchange->call->jobs[count];
        if (!begin_entry(exchange, job->data_bytes))
            return;
        json_number64(json, "id", job->id);
        json_string(json, "state", states[job->state]);
        json_uint(json, "attempt", job->attempt);
        if (job->state != AREG_JOB_DEAD)
            json_uint(json, "left_ms", job->left_ms);
        json_any_bytes(json, "value", slice_borrow(job->data, job->data_bytes));
        json_end_object(json);
    }
    end_batch(exchange, count);
}

void begin_jobs(struct exchange *exchange)
{
    if (begin_page(exchange, "jobs"))
        exchange_call(exchange, target_request(&exchange->target), take_jobs);
}

/* ---------------------------------------------------------------- records */

uint64_t next_position_of(const struct areg_call *call, enum areg_call_kind kind)
{
    const uint64_t last = call->count > 0 ? call->records[call->count - 1].position : 0;
    if (kind == AREG_CALL_LOG_PREV)
        return last - (last > 0);
    return call->state == AREG_CALL_ENDED && !call->error ? call->position : last + 1;
}

/* A page is one batch. If an error has ended that, the next request meets it again. */
static void take_records(struct exchange *exchange)
{
    const struct areg_call *call = exchange->call;
    struct json_writer *json = &exchange->json;
    if (call->error && call->count == 0) {
        exchange_answer_error(exchange);
        return;
    }
    if (!begin_page(exchange, "records"))
        return;
    for (size_t i = 0; i < call->count; i++) {
        if (!begin_entry(exchange, call->records[i].data_bytes))
            return;
        json_record(json, &call->records[i]);
        json_end_object(json);
    }
    json_end_array(json);
    json_number64(json, "id", call->id);
    json_number64(json, "next", next_position_of(call, exchange->target.route->kind));
    answer_page(exchange, call->state == AREG_CALL_PAUSED || call->error);
}

void begin_records(struct exchange *exchange)
{
    struct areg_call_request request = target_request(&exchange->target);
    request.count_max = (uint32_t)exchange->target.limit;
    exchange_call(exchange, request, take_records);
}
