/*
 * The routes that are a single call of the library, and the probe of health.
 */
#include "gateway/api/exchange.h"

#include <inttypes.h>
#include <stdlib.h>

static void print_count(struct json_writer *json, int64_t count)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRId64, count);
    json_string(json, "count", text);
}

static void print_result(struct json_writer *json, enum areg_call_kind kind, const struct areg_call *call)
{
    if (kind == AREG_CALL_PUT || kind == AREG_CALL_DEL || kind == AREG_CALL_STAT || kind == AREG_CALL_LEASE_ACQUIRE)
        json_tag(json, "tag", call->tag);
    if (kind == AREG_CALL_QUEUE_PUSH || kind == AREG_CALL_QUEUE_TAKE || kind == AREG_CALL_LOG_TAIL)
        json_number64(json, "id", call->id);
    if (kind == AREG_CALL_LOCK_ACQUIRE || kind == AREG_CALL_LEASE_ACQUIRE || kind == AREG_CALL_QUEUE_TAKE)
        json_number64(json, "token", call->token);
    if (kind == AREG_CALL_STAT) {
        json_uint(json, "bytes", call->data_bytes);
        if (call->ttl_ms > 0)
            json_uint(json, "ttl_ms", call->ttl_ms);
    } else if (kind == AREG_CALL_INCREMENT) {
        print_count(json, call->sum);
    } else if (kind == AREG_CALL_QUEUE_TAKE) {
        json_uint(json, "attempt", call->attempt);
        json_any_bytes(json, "value", slice_borrow(call->data, call->data_bytes));
    } else if (kind == AREG_CALL_QUEUE_COUNT) {
        json_uint(json, "waiting", call->waiting_count);
        json_uint(json, "taken", call->taken_count);
        json_uint(json, "partitions", call->partition_count);
    } else if (kind == AREG_CALL_LOG_APPEND) {
        json_number64(json, "position", call->position);
    } else if (kind == AREG_CALL_LOG_TAIL) {
        json_number64(json, "last", call->position);
        json_number64(json, "trimmed", call->trimmed);
    }
}

static void take_result(struct exchange *exchange)
{
    const struct areg_call *call = exchange->call;
    const enum areg_call_kind kind = exchange->target.route->kind;
    if (call->error) {
        exchange_answer_error(exchange);
    } else if (kind == AREG_CALL_GET || kind == AREG_CALL_FENCED_GET) {
        exchange->may_have_effect = exchange->target.token > 0; /* It has stored the token. */
        if (exchange_reserve(exchange, call->data_bytes))
            exchange_answer_value(exchange);
    } else if (exchange_begin_json(exchange)) {
        print_result(&exchange->json, kind, call);
        exchange_answer_json(exchange);
    }
}

void begin_call(struct exchange *exchange)
{
    struct areg_call_request request = target_request(&exchange->target);
    request.data = exchange->body;
    request.data_bytes = exchange->body_bytes;
    exchange_call(exchange, request, take_result);
}

void begin_contest(struct exchange *exchange)
{
    if (exchange_take_turn(exchange))
        begin_call(exchange);
}

static void append(struct exchange *exchange, const struct areg_record *records, size_t count)
{
    struct areg_call_request request = target_request(&exchange->target);
    request.records = records;
    request.record_count = count;
    exchange_call(exchange, request, take_result);
}

void begin_append(struct exchange *exchange)
{
    const struct areg_record record = {.tags = exchange->target.tags,
                                       .tag_count = exchange->target.tag_count,
                                       .data = exchange->body,
                                       .data_bytes = exchange->body_bytes};
    append(exchange, &record, 1);
}

void begin_batch(struct exchange *exchange)
{
    struct fields fields = {0};
    struct batch batch;
    batch_read(&fields, exchange->document, &batch);
    if (exchange_check(exchange, &fields))
        append(exchange, batch.records, batch.count);
}

void begin_health(struct exchange *exchange)
{
    const struct http_answer health = metrics_health(exchange->loop->gateway);
    char message[WHY_TEXT_BYTES];
    snprintf(message, sizeof message, "%.*s", (int)strcspn(health.body, "\n"), health.body);
    if (health.status != HTTP_OK)
        exchange_fail(exchange, OUTCOME_UNAVAILABLE, message);
    else if (exchange_begin_json(exchange))
        exchange_answer_json(exchange);
}
