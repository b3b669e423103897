#include "gateway/api/exchange.h"

#include "core/base/minmax.h"
#include "core/text/printable.h"
#include "gateway/api/http.h"

#include <stdlib.h>

#define DISCARD_NS (10 * SECOND)
#define MAKE_ROOM_NS (20 * MS) /* since that looks at all connections */
#define NO_MEMORY_TEXT "the gateway has no memory for this request now; try again"

enum {
    BUFFER_SHARE_BYTES_MAX = 1 << 20, /* larger requests take from SHARE_STREAM, so they cannot hold up small ones */
    BODY_COPY_COUNT = 4,              /* at worst: the body, its JSON, the library's copy, and its fragments */
};

static const struct body_limit {
    uint64_t bytes;
    enum outcome outcome;
    const char *message;
} BODY_LIMITS[] = {
    [BODY_NONE] = {0, OUTCOME_INVALID, "this request takes no body; its parameters go into the URL"},
    [BODY_JOB] = {AREG_JOB_BYTES_MAX, OUTCOME_TOO_BIG, "a job, or the value of a lease, can have at most 64 KiB"},
    [BODY_VALUE] = {AREG_VALUE_BYTES_MAX, OUTCOME_TOO_BIG, "a value can have at most 16 MiB; use S3 for larger ones"},
    [BODY_JSON] = {8 << 20, OUTCOME_TOO_BIG, "a body of JSON can have at most 8 MiB"},
};

static void begin_route(struct exchange *exchange);

/* ---------------------------------------------------------------- waiting */

static void unblock(struct exchange *exchange)
{
    if (exchange->retry)
        TAILQ_REMOVE(&exchange->loop->blocked, exchange, in_blocked);
    exchange->retry = NULL;
}

static void block(struct exchange *exchange, exchange_step_fn *retry)
{
    unblock(exchange);
    exchange->retry = retry;
    TAILQ_INSERT_TAIL(&exchange->loop->blocked, exchange, in_blocked);
}

void exchange_block(struct exchange *exchange, exchange_step_fn *retry, const char *why)
{
    if (clock_now_ns() < exchange->deadline_ns)
        block(exchange, retry);
    else
        exchange_fail(exchange, OUTCOME_UNAVAILABLE, why);
}

void exchange_retry(struct exchange *exchange)
{
    exchange_step_fn *retry = exchange->retry;
    unblock(exchange);
    retry(exchange);
}

static void restart_deadline(struct exchange *exchange)
{
    const uint64_t timeout_ms = exchange->target.timeout_ms;
    exchange->deadline_ns = clock_now_ns() + (timeout_ms ? timeout_ms : exchange->loop->gateway->timeout_ms) * MS;
}

static void leave_line(struct exchange *exchange)
{
    struct exchange *next = line_leave(exchange);
    if (next) {
        restart_deadline(next);
        block(next, begin_route);
        exchange->loop->retry_ns = 0;
    }
}

static void end_waiting(struct exchange *exchange)
{
    leave_line(exchange);
    poller_remove(&exchange->loop->poller, &exchange->hang_up);
    if (exchange->is_waiter)
        exchange->loop->gateway->waiter_count--;
    exchange->is_waiter = false;
}

static void note_hang_up(void *arg)
{
    struct exchange *exchange = arg;
    end_waiting(exchange);
    unblock(exchange);
    exchange_drop_calls(exchange);
    http_cut(exchange);
}

/* Waiters are never evicted, so they must leave room for the requests that would end their waits. */
bool exchange_begin_waiting(struct exchange *exchange)
{
    struct gateway *gateway = exchange->loop->gateway;
    if (exchange->is_waiter)
        return true;
    exchange->is_waiter = true;
    exchange->hang_up.handle = note_hang_up;
    exchange->hang_up.arg = exchange;
    if (gateway->waiter_count++ < admission_count_max(&gateway->admission, CONNECTION_API) / 8 * 7 &&
        poller_add(&exchange->loop->poller, &exchange->hang_up, POLL_HANG_UP))
        return true;
    exchange_fail(exchange, OUTCOME_UNAVAILABLE,
                  "the gateway has too many streams and waits; use another one, or raise its --memory and ulimit -n");
    return false;
}

bool exchange_take_turn(struct exchange *exchange)
{
    const uint64_t now_ns = clock_now_ns();
    if (!exchange->wait_end_ns)
        exchange->wait_end_ns = now_ns + exchange->target.wait_ms * MS;
    exchange->target.wait_ms = (exchange->wait_end_ns - u64_min(exchange->wait_end_ns, now_ns) + MS - 1) / MS;
    return exchange->target.wait_ms == 0 || (exchange_begin_waiting(exchange) && line_join(exchange));
}

/* ---------------------------------------------------------------- answers */

void exchange_note(struct exchange *exchange, enum outcome outcome, const char *message)
{
    exchange->outcome = outcome;
    snprintf(exchange->message, sizeof exchange->message, "%s", message);
}

static void answer(struct exchange *exchange)
{
    exchange->state = EXCHANGE_ANSWERED;
    unblock(exchange);
    end_waiting(exchange);
    http_resume(exchange);
}

/* Without memory for a reply, the outcome is unknown to the client. */
static void give_up(struct exchange *exchange)
{
    answer(exchange);
    http_cut(exchange);
}

bool exchange_begin_json(struct exchange *exchange)
{
    if (!draft_open(&exchange->text)) {
        give_up(exchange);
        return false;
    }
    exchange->json = json_writer_on(exchange->text.file);
    json_begin_object(&exchange->json, NULL);
    return true;
}

void exchange_answer_json(struct exchange *exchange)
{
    json_end_document(&exchange->json);
    if (draft_flush(&exchange->text))
        answer(exchange);
    else
        give_up(exchange);
}

void exchange_answer_value(struct exchange *exchange)
{
    exchange->reply_kind = REPLY_VALUE;
    answer(exchange);
}

void exchange_answer_file(struct exchange *exchange, const struct console_file *file)
{
    exchange->reply_kind = REPLY_FILE;
    exchange->file = file;
    answer(exchange);
}

struct slice exchange_reply_body(const struct exchange *exchange)
{
    if (exchange->file)
        return slice_borrow(exchange->file->at, exchange->file->bytes);
    return exchange->reply_kind == REPLY_VALUE ? slice_borrow(exchange->call->data, exchange->call->data_bytes)
                                               : slice_borrow(exchange->text.at, exchange->text.bytes);
}

static void answer_noted(struct exchange *exchange, const struct areg_tag *tag)
{
    make_printable(exchange->message);
    if (exchange->state == EXCHANGE_STREAMING) {
        events_end(exchange);
        answer(exchange);
    } else if (exchange_begin_json(exchange)) {
        json_outcome(&exchange->json, exchange->outcome, exchange->message);
        if (tag)
            json_tag(&exchange->json, "tag", *tag);
        if (exchange->failed_key.at)
            json_any_bytes(&exchange->json, "key", exchange->failed_key);
        exchange_answer_json(exchange);
    }
    exchange_drop_calls(exchange);
}

void exchange_answer_error(struct exchange *exchange)
{
    const struct areg_call *call = exchange->call;
    const enum areg_error error = call && call->state == AREG_CALL_ENDED ? call->error : AREG_OK;
    if (error && !(error == AREG_ECANCELED && exchange->outcome)) {
        exchange_note(exchange, outcome_of(error), call->detail[0] ? call->detail : areg_strerror(error));
        exchange->failed_key = (struct slice){0};
    }
    if (exchange->has_forgotten_effect)
        exchange->outcome = OUTCOME_UNKNOWN;
    if (error == AREG_EINVAL)
        pools_doubt(&exchange->loop->pools, exchange->pool);
    const enum areg_call_kind kind = exchange->target.route->kind;
    const bool has_tag =
        (kind == AREG_CALL_GET || kind == AREG_CALL_STAT || kind == AREG_CALL_PUT || kind == AREG_CALL_DEL) &&
        (error == AREG_ESTALE || error == AREG_ENOTFOUND);
    answer_noted(exchange, has_tag ? &call->tag : NULL);
}

/* A write that may take effect must never get an error that says otherwise. */
void exchange_fail(struct exchange *exchange, enum outcome outcome, const char *message)
{
    const struct areg_call *call = exchange->call;
    const bool is_writing = call && exchange->target.route->methods != GET && call->state != AREG_CALL_PAUSED &&
                            (call->state == AREG_CALL_RUNNING || !call->error || call->error == AREG_EMAYBE);
    exchange_note(exchange, is_writing || exchange->may_have_effect ? OUTCOME_UNKNOWN : outcome, message);
    answer_noted(exchange, NULL);
}

bool exchange_check(struct exchange *exchange, const struct fields *fields)
{
    if (fields->error)
        exchange_fail(exchange, exchange->target.other_methods ? OUTCOME_WRONG_METHOD : outcome_of(fields->error),
                      fields->why);
    return !fields->error;
}

/* ---------------------------------------------------------------- calls */

/* Canceling a call that has ended gives back its lease. That is right only if the client cannot have heard of it. */
static void drop_call(struct exchange *exchange, struct areg_call **call)
{
    if (*call && ((*call)->state != AREG_CALL_ENDED || !exchange->is_queued)) {
        areg_call_cancel(exchange->pool->client, *call);
        exchange->pool->is_due = true;
    }
    areg_call_free(*call);
    *call = NULL;
}

void exchange_drop_calls(struct exchange *exchange)
{
    drop_call(exchange, &exchange->inner_call);
    drop_call(exchange, &exchange->call);
}

void exchange_call(struct exchange *exchange, struct areg_call_request request, exchange_step_fn *take)
{
    struct loop *loop = exchange->loop;
    struct areg_call **call = request.txn ? &exchange->inner_call : &exchange->call;
    drop_call(exchange, call);
    if (request.wait_ms > 0 && !exchange_begin_waiting(exchange))
        return;
    if (!exchange->pool)
        exchange->pool = exchange->edit ? pools_take(&loop->pools, &loop->gateway->user_store.handles, NULL)
                                        : pools_take(&loop->pools, &loop->gateway->handles, exchange->target.pool);
    if (!exchange->pool) {
        exchange_fail(exchange, OUTCOME_UNAVAILABLE, "the gateway has too many pools in use, or lacks memory");
        return;
    }
    request.struct_bytes = sizeof request;
    request.flags |= AREG_CALL_REPORT | AREG_CALL_FAIL_FAST; /* In an outage, another gateway may do better. */
    request.timeout_ms = (uint32_t)exchange->target.timeout_ms;
    request.arg = exchange;
    exchange->take = take;
    exchange->pool->is_due = true;
    const enum areg_error error = areg_call_begin(exchange->pool->client, &request, call);
    if (error)
        exchange_fail(exchange, outcome_of(error), areg_detail(exchange->pool->client));
}

void exchange_resume(struct exchange *exchange, enum areg_change change, struct slice data)
{
    struct areg_client *client = exchange->pool->client;
    exchange->pool->is_due = true;
    const enum areg_error error = areg_call_resume(client, exchange->call, change, data.at, data.bytes);
    if (error)
        exchange_fail(exchange, outcome_of(error), areg_detail(client));
}

/* The call says whether it had an effect, so the answer waits for its end. */
static void interrupt(struct exchange *exchange, enum outcome outcome, const char *message)
{
    if (!exchange->call || exchange->target.route->methods == GET || exchange->call->error) {
        exchange_fail(exchange, outcome, message);
        return;
    }
    unblock(exchange);
    end_waiting(exchange);
    exchange_note(exchange, outcome, message);
    exchange->take = exchange_answer_error;
    exchange->pool->is_due = true;
    if (areg_call_cancel(exchange->pool->client, exchange->call) != AREG_OK)
        exchange_fail(exchange, outcome, message);
    else if (exchange->call->state == AREG_CALL_ENDED)
        exchange_answer_error(exchange);
}

static void take_if_allowed(struct exchange *exchange)
{
    if (!exchange->is_waiter || exchange_is_allowed(exchange, take_if_allowed))
        exchange->take(exchange);
}

void exchange_take_call(struct exchange *exchange)
{
    if (exchange->is_waiter)
        restart_deadline(exchange);
    take_if_allowed(exchange);
}

/* ---------------------------------------------------------------- users */

struct judgement {
    enum user_verdict verdict;
    enum outcome outcome; /* unless the verdict is yes */
    const struct account *account;
    char why[WHY_TEXT_BYTES];
};

static void judge(const struct exchange *exchange, struct judgement *judgement)
{
    const struct loop *loop = exchange->loop;
    const struct wish wish = {&exchange->target, exchange->plan, loop->gateway->user_store.place.pool};
    const struct user_key *key = user_table_find_token(loop->view.table, &exchange->token);
    judgement->account = key && !gateway_has_file_user(loop->gateway, key->account->name) ? key->account : NULL;
    const bool is_allowed = judgement->account && rights_allow(judgement->account, &wish, judgement->why);
    const bool is_known = is_allowed && exchange->target.route->need == NEED_KNOWN_ADMIN;
    judgement->verdict = is_known ? VERDICT_YES : user_view_judge(&loop->view, is_allowed, exchange->begin_ns);
    judgement->outcome = OUTCOME_DENIED;
    if (judgement->verdict == VERDICT_WAIT || judgement->verdict == VERDICT_UNKNOWN) {
        judgement->outcome = OUTCOME_UNAVAILABLE;
        why_fail(judgement->why, AREG_EUNAVAIL, USERS_UNKNOWN_TEXT);
    } else if (key && !judgement->account) {
        judgement->outcome = OUTCOME_UNAUTHORIZED;
        why_fail(judgement->why, AREG_EACCES,
                 "the gateway's file of users also has a user %s, which hides this one; use another name",
                 key->account->name);
    } else if (!judgement->account) {
        judgement->outcome = OUTCOME_UNAUTHORIZED;
        why_fail(judgement->why, AREG_EACCES, "the token is unknown or revoked; an admin can make a new one");
    }
}

bool exchange_is_allowed(struct exchange *exchange, exchange_step_fn *retry)
{
    struct judgement judgement;
    if (exchange->target.route->need == NEED_NOTHING)
        return true;
    judge(exchange, &judgement);
    if (judgement.account && !exchange->user_name[0]) {
        text_copy(exchange->user_name, sizeof exchange->user_name, slice_of_text(judgement.account->name));
        connection_trust(exchange->connection);
    }
    if (judgement.verdict == VERDICT_WAIT) {
        user_store_hurry(&exchange->loop->gateway->user_store);
        exchange_block(exchange, retry, judgement.why);
    } else if (judgement.verdict != VERDICT_YES) {
        interrupt(exchange, judgement.outcome, judgement.why);
    }
    return judgement.verdict == VERDICT_YES;
}

/* Unlike interrupt(), this does not wait for a write, whose outcome is then unknown. */
static void end_revoked(struct exchange *exchange, const struct judgement *judgement)
{
    if (exchange->state == EXCHANGE_WORKING)
        exchange_fail(exchange, judgement->outcome, judgement->why);
    else
        http_cut(exchange);
}

/* A request with a turn has a call, which ends the wait by itself. */
static void tick_waiter(struct exchange *exchange, const struct judgement *judgement, uint64_t now_ns)
{
    if (judgement->verdict == VERDICT_NO || judgement->verdict == VERDICT_UNKNOWN) {
        interrupt(exchange, judgement->outcome, judgement->why);
    } else if (exchange->loop->gateway->is_stopping) {
        interrupt(exchange, OUTCOME_UNAVAILABLE, "the gateway is stopping; use another one");
    } else if (exchange->state == EXCHANGE_STREAMING) {
        events_tick(exchange, now_ns);
    } else if (exchange->place.line && !exchange->place.has_turn && now_ns >= exchange->wait_end_ns) {
        leave_line(exchange);
        restart_deadline(exchange);
        begin_route(exchange); /* one try */
    }
}

void exchange_tick(struct exchange *exchange, uint64_t now_ns)
{
    struct judgement judgement;
    const bool is_transfer = exchange->is_queued && !exchange->file &&
                             exchange_reply_body(exchange).bytes - exchange->sent_bytes > CONNECTION_BODY_BYTES;
    /* An admin who revokes its own key should get the reply. */
    const bool is_working = (exchange->state == EXCHANGE_RECEIVING || exchange->state == EXCHANGE_WORKING) &&
                            exchange->user_name[0] && !exchange->edit && !exchange->outcome;
    if (exchange->is_cut || (!exchange->is_waiter && !is_transfer && !is_working))
        return;
    judge(exchange, &judgement);
    if (judgement.verdict == VERDICT_NO && (is_transfer || !exchange->is_waiter))
        end_revoked(exchange, &judgement);
    else if (exchange->is_waiter)
        tick_waiter(exchange, &judgement, now_ns);
}

/* ---------------------------------------------------------------- memory */

static bool hold(struct exchange *exchange, uint64_t reply_bytes)
{
    if (exchange->body_room_bytes <= CONNECTION_BODY_BYTES && reply_bytes <= CONNECTION_BODY_BYTES)
        return true;
    const uint64_t bytes = BODY_COPY_COUNT * (uint64_t)exchange->body_room_bytes + reply_bytes;
    const struct reservation wanted = {bytes > BUFFER_SHARE_BYTES_MAX ? SHARE_STREAM : SHARE_BUFFER, bytes};
    if (connection_reserve(exchange->connection, wanted, 0)) {
        exchange->loop->has_large_reply |= reply_bytes > CONNECTION_BODY_BYTES;
        return true;
    }
    uint64_t *room_made_ns = &exchange->loop->room_made_ns[wanted.share];
    if (clock_now_ns() > *room_made_ns + MAKE_ROOM_NS) {
        admission_make_room(&exchange->loop->gateway->admission, wanted);
        *room_made_ns = clock_now_ns();
    }
    return false;
}

void exchange_release(struct exchange *exchange)
{
    connection_release(exchange->connection, SHARE_BUFFER);
    connection_release(exchange->connection, SHARE_STREAM);
}

static void begin_route(struct exchange *exchange)
{
    if (!exchange_is_allowed(exchange, begin_route))
        return;
    if (hold(exchange, exchange->wanted_bytes))
        exchange->target.route->begin(exchange);
    else
        exchange_block(exchange, begin_route, NO_MEMORY_TEXT);
}

/* Waiting with the values would keep them in memory. */
bool exchange_reserve(struct exchange *exchange, uint64_t bytes)
{
    if (hold(exchange, bytes))
        return true;
    exchange->has_forgotten_effect = exchange->may_have_effect;
    exchange_drop_calls(exchange);
    draft_close(&exchange->text);
    if (exchange->body_room_bytes <= CONNECTION_BODY_BYTES)
        exchange_release(exchange);
    exchange->wanted_bytes = bytes;
    exchange_block(exchange, begin_route, NO_MEMORY_TEXT);
    return false;
}

bool exchange_keep(struct exchange *exchange, uint64_t bytes)
{
    const struct reservation wanted = {SHARE_WATCH, exchange->kept_bytes + bytes};
    if (connection_reserve(exchange->connection, wanted, 0)) {
        connection_shrink(exchange->connection, wanted);
        return true;
    }
    exchange_fail(exchange, OUTCOME_UNAVAILABLE,
                  "the watches of this gateway use up their memory; use another one, or raise its --memory");
    return false;
}

/* A stream cannot begin again, so its batch stays in memory while it waits. */
bool exchange_reserve_batch(struct exchange *exchange, uint64_t bytes)
{
    if (exchange->state != EXCHANGE_STREAMING)
        return exchange_reserve(exchange, JSON_COPY_COUNT * bytes);
    if (hold(exchange, JSON_COPY_COUNT * bytes))
        return true;
    if (exchange_keep(exchange, bytes))
        exchange_block(exchange, take_if_allowed, NO_MEMORY_TEXT);
    return false;
}

/* ---------------------------------------------------------------- receiving */

static bool fits_body(struct exchange *exchange, uint64_t bytes)
{
    const struct body_limit *limit = &BODY_LIMITS[exchange->target.route->body];
    if (bytes > limit->bytes)
        exchange_fail(exchange, limit->outcome, limit->message);
    return bytes <= limit->bytes;
}

static void admit(struct exchange *exchange)
{
    if (!exchange_is_allowed(exchange, admit))
        return;
    if (!hold(exchange, 0)) {
        exchange_block(exchange, admit, NO_MEMORY_TEXT);
        return;
    }
    exchange->state = EXCHANGE_RECEIVING;
    http_resume(exchange);
}

static bool read_token(struct exchange *exchange, const char *authorization)
{
    static const char scheme[] = "Bearer ";
    if (!authorization || !text_begins(authorization, scheme)) {
        exchange_fail(exchange, OUTCOME_UNAUTHORIZED, "send a user's token, in the header Authorization: Bearer TOKEN");
        return false;
    }
    const char *token = authorization + strlen(scheme);
    token += strspn(token, " ");
    size_t bytes = strlen(token);
    while (bytes > 0 && (token[bytes - 1] == ' ' || token[bytes - 1] == '\t'))
        bytes--;
    exchange->token = token_digest_of(slice_borrow(token, bytes));
    return true;
}

void exchange_take_head(struct exchange *exchange, struct request_head *head)
{
    exchange->state = EXCHANGE_ADMITTING;
    exchange->begin_ns = clock_now_ns();
    exchange->loop->gateway->request_count++;
    exchange->host = head->host;
    head->text.uri = exchange->uri;
    target_parse(&head->fields, &head->text, &exchange->target);
    restart_deadline(exchange);
    if (!exchange_check(exchange, &head->fields) ||
        (exchange->target.route->need != NEED_NOTHING && !read_token(exchange, head->authorization)) ||
        !fits_body(exchange, head->body_bytes))
        return;
    exchange->body_room_bytes = head->body_bytes;
    admit(exchange);
}

/* A body without a length grows, and cannot wait for its memory. */
static bool make_body_room(struct exchange *exchange, size_t bytes)
{
    if (exchange->body && bytes <= exchange->body_room_bytes)
        return true;
    if (!fits_body(exchange, bytes))
        return false;
    if (bytes > exchange->body_room_bytes)
        exchange->body_room_bytes = bytes + bytes / 4;
    uint8_t *moved = hold(exchange, 0) ? realloc(exchange->body, exchange->body_room_bytes) : NULL;
    if (moved)
        exchange->body = moved;
    else
        exchange_fail(exchange, OUTCOME_UNAVAILABLE, NO_MEMORY_TEXT);
    return moved != NULL;
}

bool exchange_take_body(struct exchange *exchange, struct slice input)
{
    exchange->loop->gateway->metrics.received_bytes += input.bytes;
    if (exchange->state == EXCHANGE_ANSWERED)
        return !exchange->body_bytes || clock_now_ns() < exchange->deadline_ns;
    if (make_body_room(exchange, exchange->body_bytes + input.bytes)) {
        memcpy(exchange->body + exchange->body_bytes, input.at, input.bytes);
    } else {
        free(exchange->body);
        exchange->body = NULL;
        exchange_release(exchange);
        exchange->deadline_ns = clock_now_ns() + DISCARD_NS;
    }
    exchange->body_bytes += input.bytes;
    return true;
}

void exchange_end_body(struct exchange *exchange)
{
    struct fields fields = {0};
    exchange->state = EXCHANGE_WORKING;
    restart_deadline(exchange);
    if (exchange->target.route->body == BODY_JSON) {
        if (!exchange->body && exchange->target.route->begin != begin_user_add)
            fields_fail(&fields, AREG_EINVAL, "this request needs a body of JSON");
        const struct slice text =
            exchange->body ? slice_borrow(exchange->body, exchange->body_bytes) : slice_of_text("{}");
        exchange->document = fields_parse(&fields, text, JSON_ITEM_COUNT_MAX);
    }
    if (exchange_check(exchange, &fields))
        begin_route(exchange);
}

/* ---------------------------------------------------------------- beginning and end */

struct exchange *exchange_create(struct loop *loop, const char *uri)
{
    const size_t uri_bytes = strlen(uri) + 1;
    struct exchange *exchange = calloc(1, sizeof *exchange + uri_bytes);
    if (!exchange)
        return NULL;
    exchange->loop = loop;
    memcpy(exchange->uri, uri, uri_bytes);
    TAILQ_INSERT_TAIL(&loop->exchanges, exchange, in_all);
    return exchange;
}

void exchange_destroy(struct exchange *exchange)
{
    unblock(exchange);
    end_waiting(exchange);
    exchange_drop_calls(exchange);
    pools_give(exchange->pool);
    draft_close(&exchange->text);
    json_decref(exchange->document);
    free(exchange->body);
    free(exchange->plan);
    free(exchange->edit);
    exchange_release(exchange);
    connection_release(exchange->connection, SHARE_WATCH);
    if (exchange->state != EXCHANGE_NEW)
        exchange->loop->gateway->request_count--;
    TAILQ_REMOVE(&exchange->loop->exchanges, exchange, in_all);
    free(exchange);
}
