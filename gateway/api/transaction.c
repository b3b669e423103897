/*
 * The two routes of transactions. Each request is a whole transaction of the library, which reads all keys that the
 * client has read so far, and goes on only if they have the same tags. So the library's commit covers them all.
 */
#include "core/base/minmax.h"
#include "gateway/api/exchange.h"

/* The sizes of the values are not known before. So a read that exceeds its limit is repeated with more memory. */
enum {
    READ_BYTES_FIRST = 64 << 10, /* needs no reservation, since few calls run at once */
    READ_BYTES_FACTOR = 16,
    READ_BYTES_MAX = 16 << 20,
};

#define TOO_BIG_TEXT "the values that a transaction reads can have at most 16 MiB"

static void take_try(struct exchange *exchange);

static bool is_commit(const struct exchange *exchange)
{
    return exchange->target.route->kind == AREG_CALL_TXN_COMMIT;
}

/* ---------------------------------------------------------------- writes */

static enum areg_error add_write(struct areg_txn *txn, const struct step *step)
{
    const struct slice key = step->key;
    if (step->kind == STEP_PUT)
        return areg_txn_put(txn, key.at, key.bytes, step->value.at, step->value.bytes, step->ttl_ms);
    if (step->kind == STEP_DELETE)
        return areg_txn_del(txn, key.at, key.bytes);
    return areg_txn_push_with(txn, key.at, key.bytes, step->value.at, step->value.bytes, &step->push);
}

static void add_writes(struct exchange *exchange)
{
    const struct plan *plan = exchange->plan;
    struct areg_txn *txn = exchange->call->txn;
    enum areg_error error = plan->reply.at ? areg_txn_reply(txn, plan->reply.at, plan->reply.bytes) : AREG_OK;
    for (size_t i = plan->read_count; !error && i < plan->count; i++)
        error = add_write(txn, &plan->steps[i]);
    if (error)
        exchange_note(exchange, outcome_of(error), areg_txn_detail(txn));
}

/* After a conflict within the library, this leads to another try. */
static void end_try(struct exchange *exchange)
{
    if (!exchange->outcome)
        add_writes(exchange);
    exchange->take = take_try;
    exchange_resume(exchange, is_commit(exchange) && !exchange->outcome ? AREG_WRITE : AREG_LEAVE, (struct slice){0});
}

/* ---------------------------------------------------------------- reads */

static void check_tag(struct exchange *exchange, const struct step *step, const struct areg_entry *entry)
{
    if (step->has_tag ? entry->tag.z == step->tag.z && entry->tag.writer == step->tag.writer : !entry->data)
        return;
    exchange->failed_key = step->key;
    if (step->kind == STEP_RECHECK)
        exchange_note(exchange, OUTCOME_CONFLICT, "a key has changed since it was read; begin the transaction again");
    else
        exchange_note(exchange, OUTCOME_STALE,
                      step->has_tag ? "the key has another tag than the condition"
                                    : "the key has a value, but the condition is that it has none");
}

static void print_entry(struct json_writer *json, const struct areg_entry *entry)
{
    json_begin_object(json, NULL);
    json_any_bytes(json, "key", slice_borrow(entry->key, entry->key_bytes));
    if (entry->data) {
        json_tag(json, "tag", entry->tag);
        json_any_bytes(json, "value", slice_borrow(entry->data, entry->data_bytes));
    } else {
        json_null(json, "tag");
    }
    json_end_object(json);
}

/* The index of the key, or `count`. */
static size_t find_key(const struct areg_key *keys, size_t count, struct slice key)
{
    size_t i = 0;
    while (i < count && !slice_equal(slice_borrow(keys[i].key, keys[i].key_bytes), key))
        i++;
    return i;
}

static void take_reads(struct exchange *exchange);

static void read_keys(struct exchange *exchange)
{
    struct areg_key keys[STEP_READ_COUNT_MAX];
    size_t count = 0;
    for (struct step *step = exchange->plan->steps; step < exchange->plan->steps + exchange->plan->read_count; step++) {
        step->entry_index = find_key(keys, count, step->key);
        if (step->entry_index == count)
            keys[count++] = (struct areg_key){.key = step->key.at, .key_bytes = step->key.bytes};
    }
    const struct areg_call_request request = {.kind = AREG_CALL_TXN_GET,
                                              .txn = exchange->call->txn,
                                              .keys = keys,
                                              .key_count = count,
                                              .bytes_max = exchange->read_bytes_max};
    exchange_call(exchange, request, take_reads);
}

/* False: see exchange_reserve(). */
static bool use_entries(struct exchange *exchange, const struct areg_entry *entries)
{
    const struct step *end = exchange->plan->steps + exchange->plan->read_count;
    uint64_t bytes = 0;
    for (const struct step *step = exchange->plan->steps; step < end; step++)
        bytes += step->kind == STEP_READ ? entries[step->entry_index].data_bytes : 0;
    if (bytes > READ_BYTES_MAX)
        exchange_note(exchange, OUTCOME_TOO_BIG, TOO_BIG_TEXT);
    else if (!exchange_reserve(exchange, JSON_COPY_COUNT * bytes))
        return false;
    for (const struct step *step = exchange->plan->steps; !exchange->outcome && step < end; step++)
        if (step->kind == STEP_READ)
            print_entry(&exchange->json, &entries[step->entry_index]);
        else
            check_tag(exchange, step, &entries[step->entry_index]);
    return true;
}

static void take_reads(struct exchange *exchange)
{
    const struct areg_call *call = exchange->inner_call;
    const uint64_t least_bytes = call->error == AREG_ETOOBIG ? call->data_bytes : 0;
    if (least_bytes > exchange->read_bytes_max && least_bytes <= READ_BYTES_MAX) {
        while (exchange->read_bytes_max < least_bytes)
            exchange->read_bytes_max *= READ_BYTES_FACTOR;
        if (exchange_reserve(exchange, JSON_COPY_COUNT * exchange->read_bytes_max))
            read_keys(exchange);
        return;
    }
    if (least_bytes > READ_BYTES_MAX)
        exchange_note(exchange, OUTCOME_TOO_BIG, TOO_BIG_TEXT);
    else if (call->error)
        exchange_note(exchange, call->error == AREG_ESTALE ? OUTCOME_CONFLICT : outcome_of(call->error), call->detail);
    if (call->error || use_entries(exchange, call->entries))
        end_try(exchange);
}

/* ---------------------------------------------------------------- tries */

static void print_tags(struct json_writer *json, const struct plan *plan, const struct areg_call *call)
{
    for (size_t i = plan->read_count; i < plan->count && plan->steps[i].kind != STEP_PUSH; i++) {
        const size_t index = find_key(call->keys, call->count, plan->steps[i].key);
        json_tag(json, NULL, index < call->count ? call->keys[index].tag : (struct areg_tag){0});
    }
}

static void answer_repeat(struct exchange *exchange)
{
    const struct slice reply = slice_borrow(exchange->call->data, exchange->call->data_bytes);
    exchange->outcome = OUTCOME_OK;
    if (!exchange_reserve(exchange, JSON_COPY_COUNT * reply.bytes) || !exchange_begin_json(exchange))
        return;
    json_bool(&exchange->json, "repeated", true);
    json_any_bytes(&exchange->json, "reply", reply);
    exchange_answer_json(exchange);
}

static void begin_try(struct exchange *exchange)
{
    exchange->outcome = OUTCOME_OK;
    exchange->failed_key = (struct slice){0};
    exchange->read_bytes_max = u64_max(exchange->read_bytes_max, READ_BYTES_FIRST);
    if (!exchange_begin_json(exchange))
        return;
    json_bool(&exchange->json, "repeated", false);
    json_begin_array(&exchange->json, is_commit(exchange) ? "tags" : "entries");
    if (exchange->plan->read_count > 0)
        read_keys(exchange);
    else
        end_try(exchange);
}

static void take_try(struct exchange *exchange)
{
    const struct areg_call *call = exchange->call;
    /* With a request key, the library tries again after a commit with an unknown outcome. */
    exchange->may_have_effect |=
        is_commit(exchange) && exchange->plan->request.at && (call->attempt > 1 || call->is_repeat);
    if (call->state == AREG_CALL_PAUSED) {
        begin_try(exchange);
    } else if (!call->error && call->is_repeat) {
        answer_repeat(exchange);
    } else if (call->error || exchange->outcome) {
        exchange_answer_error(exchange);
    } else {
        print_tags(&exchange->json, exchange->plan, call);
        json_end_array(&exchange->json);
        exchange_answer_json(exchange);
    }
}

void begin_transaction(struct exchange *exchange)
{
    struct fields fields = {0};
    if (!exchange->plan)
        exchange->plan = plan_read(&fields, exchange->document, exchange->target.route->kind);
    if (!exchange_check(exchange, &fields) || !exchange_is_allowed(exchange, begin_transaction))
        return;
    const struct areg_call_request request = {.kind = AREG_CALL_TRANSACT,
                                              .key = exchange->plan->request.at,
                                              .key_bytes = exchange->plan->request.bytes,
                                              .ttl_ms = exchange->plan->keep_ms};
    exchange_call(exchange, request, take_try);
}
