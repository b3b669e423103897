/*
 * Watches and followed logs, as server-sent events. The next batch is read once the socket has taken the last one, so a
 * slow client holds no more than that. An error before the first batch gets its own status.
 */
#include "core/base/minmax.h"
#include "gateway/api/exchange.h"
#include "gateway/api/http.h"

#include <inttypes.h>

#define COMMENT_NS (5 * SECOND)

enum {
    EVENT_BYTES = 96,     /* beside the key and the value; a third of their text */
    KEPT_KEY_BYTES = 128, /* what the library keeps for each key of a watch, beside the key */
};

/* ---------------------------------------------------------------- the text */

/* Without memory, the stream is cut, and its client goes on as after any lost connection. */
static bool open_text(struct exchange *exchange)
{
    if (!exchange->text.file && !draft_open(&exchange->text))
        http_cut(exchange);
    return exchange->text.file != NULL;
}

static void send_text(struct exchange *exchange)
{
    exchange->sent_ns = clock_now_ns();
    if (draft_flush(&exchange->text))
        http_resume(exchange);
    else
        http_cut(exchange);
}

static struct json_writer begin_event(struct exchange *exchange, const char *name)
{
    fprintf(exchange->text.file, "event: %s\ndata: ", name);
    struct json_writer json = json_writer_on(exchange->text.file);
    json_begin_object(&json, NULL);
    return json;
}

static void end_event(struct json_writer *json)
{
    json_end_document(json);
    fputc('\n', json->file);
}

size_t events_read(struct exchange *exchange, char *to, size_t room_bytes)
{
    if (exchange->sent_bytes == exchange->text.bytes) {
        exchange_step_fn *go_on = exchange->go_on;
        draft_close(&exchange->text);
        exchange_release(exchange);
        exchange->sent_bytes = 0;
        exchange->go_on = NULL;
        if (go_on && exchange->state == EXCHANGE_STREAMING && !exchange->is_cut)
            go_on(exchange);
    }
    const size_t bytes = u64_min(room_bytes, exchange->text.bytes - exchange->sent_bytes);
    if (bytes > 0)
        memcpy(to, exchange->text.at + exchange->sent_bytes, bytes);
    exchange->sent_bytes += bytes;
    return bytes;
}

void events_tick(struct exchange *exchange, uint64_t now_ns)
{
    if (exchange->text.file || now_ns < exchange->sent_ns + COMMENT_NS || !open_text(exchange))
        return;
    fputs(":\n\n", exchange->text.file);
    send_text(exchange);
}

void events_end(struct exchange *exchange)
{
    if (!open_text(exchange))
        return;
    struct json_writer json = begin_event(exchange, "error");
    json_outcome(&json, exchange->outcome, exchange->message);
    end_event(&json);
    send_text(exchange);
}

/* False: the exchange has nothing more to do with this batch. */
static bool begin_batch_of(struct exchange *exchange, uint64_t bytes)
{
    const struct areg_call *call = exchange->call;
    if (call->error && call->count == 0) {
        exchange_answer_error(exchange);
        return false;
    }
    if (!exchange_reserve_batch(exchange, bytes + call->count * EVENT_BYTES))
        return false;
    exchange->state = EXCHANGE_STREAMING;
    exchange->reply_kind = REPLY_EVENTS;
    return open_text(exchange);
}

/* ---------------------------------------------------------------- watches */

static void print_event(struct exchange *exchange, const struct areg_event *event)
{
    static const char *const names[] = {[AREG_EVENT_PUT] = "put",
                                        [AREG_EVENT_DELETE] = "delete",
                                        [AREG_EVENT_CURRENT] = "current",
                                        [AREG_EVENT_UNAVAILABLE] = "unavailable"};
    struct json_writer json = begin_event(exchange, names[event->kind]);
    if (event->key)
        json_any_bytes(&json, "key", slice_borrow(event->key, event->key_bytes));
    if (event->kind == AREG_EVENT_PUT || event->kind == AREG_EVENT_DELETE)
        json_tag(&json, "tag", event->tag);
    if (event->kind == AREG_EVENT_PUT)
        json_any_bytes(&json, "value", slice_borrow(event->data, event->data_bytes));
    if (event->kind == AREG_EVENT_UNAVAILABLE)
        json_outcome(&json, outcome_of(event->error), event->detail);
    end_event(&json);
}

static void resume_watch(struct exchange *exchange)
{
    if (exchange->call->error)
        exchange_answer_error(exchange);
    else
        exchange_resume(exchange, AREG_LEAVE, (struct slice){0});
}

static void take_events(struct exchange *exchange)
{
    const struct areg_call *call = exchange->call;
    uint64_t bytes = 0;
    for (size_t i = 0; i < call->count; i++)
        bytes += call->events[i].key_bytes + call->events[i].data_bytes;
    if (!begin_batch_of(exchange, bytes))
        return;
    /* Later events do not say whether their key is new. */
    for (size_t i = 0; i < call->count && exchange->target.is_prefix && !exchange->is_current; i++) {
        exchange->kept_bytes += call->events[i].key_bytes + KEPT_KEY_BYTES;
        exchange->is_current = call->events[i].kind == AREG_EVENT_CURRENT;
    }
    if (!exchange_keep(exchange, 0))
        return;
    for (size_t i = 0; i < call->count; i++)
        print_event(exchange, &call->events[i]);
    exchange->go_on = resume_watch;
    send_text(exchange);
}

void begin_watch(struct exchange *exchange)
{
    struct areg_call_request request = target_request(&exchange->target);
    request.flags = exchange->target.is_prefix ? AREG_CALL_PREFIX : 0;
    if (exchange_begin_waiting(exchange))
        exchange_call(exchange, request, take_events);
}

/* ---------------------------------------------------------------- logs */

static void take_records(struct exchange *exchange)
{
    const struct areg_call *call = exchange->call;
    uint64_t bytes = 0;
    for (size_t i = 0; i < call->count; i++)
        bytes += call->records[i].data_bytes;
    if (!begin_batch_of(exchange, bytes) || !exchange_keep(exchange, 0))
        return;
    for (size_t i = 0; i < call->count; i++) {
        fprintf(exchange->text.file, "id: %" PRIu64 ":%" PRIu64 "\n", call->id, call->records[i].position);
        struct json_writer json = begin_event(exchange, "record");
        json_number64(&json, "id", call->id);
        json_record(&json, &call->records[i]);
        end_event(&json);
    }
    exchange->target.id = call->id;
    exchange->target.position = next_position_of(call, AREG_CALL_LOG_NEXT);
    exchange->target.wait_ms = AREG_FOREVER;
    exchange_drop_calls(exchange);
    exchange->go_on = begin_follow;
    send_text(exchange);
}

/* The first call does not wait, so the client soon knows that its stream is open. */
void begin_follow(struct exchange *exchange)
{
    if (exchange_begin_waiting(exchange))
        exchange_call(exchange, target_request(&exchange->target), take_records);
}
