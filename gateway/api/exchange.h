/*
 * One request of the API, and its reply.
 *
 *     NEW -> ADMITTING -> RECEIVING -> WORKING -> ANSWERED
 *                                         |          ^
 *                                         v          |
 *                                     STREAMING -----+          An error leads from any state to ANSWERED.
 *
 * A route begins calls of the library, and gets each one back when it has paused or ended. An exchange that lacks
 * memory, or a verdict on its user, is *blocked*: its loop repeats a step until the deadline.
 */
#ifndef GATEWAY_API_EXCHANGE_H
#define GATEWAY_API_EXCHANGE_H

#include "gateway/api/console.h"
#include "gateway/api/lines.h"
#include "gateway/api/loop.h"
#include "gateway/api/outcome.h"
#include "gateway/api/rights.h"

enum { JSON_COPY_COUNT = 3 }; /* of a value in a reply of JSON: itself, and twice its size in text */

enum exchange_state {
    EXCHANGE_NEW,
    EXCHANGE_ADMITTING,
    EXCHANGE_RECEIVING,
    EXCHANGE_WORKING,
    EXCHANGE_STREAMING,
    EXCHANGE_ANSWERED,
};

enum reply_kind { REPLY_JSON, REPLY_VALUE, REPLY_EVENTS, REPLY_FILE };

struct exchange {
    struct loop *loop;
    TAILQ_ENTRY(exchange) in_all;
    enum exchange_state state;
    uint64_t begin_ns;
    uint64_t deadline_ns; /* for being blocked */

    /* The connection. */
    struct MHD_Connection *http;
    struct connection *connection;
    struct poll_source hang_up; /* added while it is a waiter */
    bool is_past_head;
    bool skips_refused_body;
    bool has_unread_body;
    bool is_suspended;
    bool is_queued; /* the library has the reply */
    bool is_cut;

    /* The request. */
    struct target target;
    const char *host; /* the header; NULL: it is absent */
    struct token_digest token;
    char user_name[USER_NAME_BYTES_MAX + 1];
    uint8_t *body;
    size_t body_bytes;
    size_t body_room_bytes;
    json_t *document; /* of a body in JSON */
    struct plan *plan;
    struct user_edit *edit;

    /* The work. */
    TAILQ_ENTRY(exchange) in_blocked;
    exchange_step_fn *retry; /* NULL: it is not blocked */
    uint64_t wanted_bytes;   /* for a reply that has lacked them */
    bool is_waiter;          /* a stream, or a request with a wait */
    struct line_place place;
    uint64_t wait_end_ns; /* of a request with a place */
    struct pool_handle *pool;
    struct areg_call *call;
    struct areg_call *inner_call; /* a read within the transaction of `call` */
    exchange_step_fn *take;       /* gets the call */
    bool may_have_effect;         /* of an earlier try */
    bool has_forgotten_effect;    /* and that try's call was dropped, so the present one knows nothing of it */
    size_t done_count;            /* entries of a page */
    uint64_t read_bytes_max;      /* of a transaction */
    struct slice failed_key;      /* of its plan */
    uint64_t kept_bytes;          /* of a watch, for its keys */
    bool is_current;              /* it has sent that event */

    /* The reply. Before ANSWERED, an outcome is what the reply will be unless the call fails by itself. */
    enum outcome outcome;
    char message[WHY_TEXT_BYTES];
    enum reply_kind reply_kind;
    const struct console_file *file;
    struct draft text;
    struct json_writer json;
    size_t sent_bytes;       /* of a stream's text */
    uint64_t sent_ns;        /* when a stream last had text */
    exchange_step_fn *go_on; /* runs once a stream's text is sent */

    char uri[];
};

/* ---------------------------------------------------------------- for HTTP and the loop */

struct request_head {
    struct fields fields;
    struct target_text text; /* without the URI */
    const char *authorization;
    const char *host;
    uint64_t body_bytes; /* 0: none, or unknown */
};

/** NULL: out of memory. */
struct exchange *exchange_create(struct loop *loop, const char *uri);
void exchange_destroy(struct exchange *exchange);
void exchange_take_head(struct exchange *exchange, struct request_head *head);
/** False: the client has sent a refused body for too long. */
bool exchange_take_body(struct exchange *exchange, struct slice input);
void exchange_end_body(struct exchange *exchange);
/** One of its calls has paused or ended. */
void exchange_take_call(struct exchange *exchange);
void exchange_retry(struct exchange *exchange);
/** End it if its user's key was revoked, or if it waits while the gateway stops; end its time in a line. */
void exchange_tick(struct exchange *exchange, uint64_t now_ns);
struct slice exchange_reply_body(const struct exchange *exchange);

/* ---------------------------------------------------------------- for routes */

/* If one of these returns false, the exchange is blocked or answered, and the caller has nothing more to do. */

/** Whether the user may do all that is known of the request. If that is not clear yet, `retry` runs later. */
bool exchange_is_allowed(struct exchange *exchange, exchange_step_fn *retry);
/** Count it among the waiters, and end it when its client hangs up. */
bool exchange_begin_waiting(struct exchange *exchange);
/** For a request that competes for its key: wait in its line, and then begin the route with the rest of the `wait`. */
bool exchange_take_turn(struct exchange *exchange);
/** Hold so much memory for the reply. If a request must wait for that, its route begins again. */
bool exchange_reserve(struct exchange *exchange, uint64_t bytes);
/** The same for a batch of events with so many bytes. After a wait, `take` gets the batch again. */
bool exchange_reserve_batch(struct exchange *exchange, uint64_t bytes);
/** Hold `kept_bytes` and so many more in SHARE_WATCH. */
bool exchange_keep(struct exchange *exchange, uint64_t bytes);
/** Answer with the mistake, if there is one. */
bool exchange_check(struct exchange *exchange, const struct fields *fields);
/** Begin an object in `json`, in place of any earlier one. */
bool exchange_begin_json(struct exchange *exchange);

/** Give back the memory of the reply. */
void exchange_release(struct exchange *exchange);
void exchange_block(struct exchange *exchange, exchange_step_fn *retry, const char *why);
/** Begin `call` in place of any earlier one, or `inner_call` if the request has a transaction. */
void exchange_call(struct exchange *exchange, struct areg_call_request request, exchange_step_fn *take);
/** Let `call` go on. */
void exchange_resume(struct exchange *exchange, enum areg_change change, struct slice data);
/** Cancel the calls unless they have ended, and free them. */
void exchange_drop_calls(struct exchange *exchange);

/** Set the outcome, without answering yet. */
void exchange_note(struct exchange *exchange, enum outcome outcome, const char *message);
/** End the object in `json`, and answer with it. */
void exchange_answer_json(struct exchange *exchange);
/** Answer with the data of `call`. */
void exchange_answer_value(struct exchange *exchange);
void exchange_answer_file(struct exchange *exchange, const struct console_file *file);
/** Answer with the noted error. If `call` has ended with an error, that one counts. */
void exchange_answer_error(struct exchange *exchange);
void exchange_fail(struct exchange *exchange, enum outcome outcome, const char *message);

/* ---------------------------------------------------------------- pages.c and streams.c */

/** Where a reader goes on after this batch of records. */
uint64_t next_position_of(const struct areg_call *call, enum areg_call_kind kind);
/** Copy the next unsent bytes of the stream to `to`, and return their count. 0: nothing is ready to send. */
size_t events_read(struct exchange *exchange, char *to, size_t room_bytes);
/** Send a comment if the stream has been idle. */
void events_tick(struct exchange *exchange, uint64_t now_ns);
/** Send the noted error as the last event. */
void events_end(struct exchange *exchange);

#endif
