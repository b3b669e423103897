/*
 * Runs the calls of client/call/ as libareg does, with random limits and cancellations. A client has one at a time,
 * except for appends, pushes and increments: several of these wait for their turn on one key, and combine.
 * A *subject* chooses the calls on some registers and checks their results: see leases.c, elections.c,
 * updates.c, logs.c, transactions.c, orders.c and objects.c.
 */
#ifndef SIM_SUBJECTS_CALLS_H
#define SIM_SUBJECTS_CALLS_H

#include "client/call/machine.h"

struct sim;

/* The calls of one client: the first one, one inside it, and the *extra* calls that wait for the turn on its key. */
enum { SIM_EXTRA_CALL_MAX = 3, SIM_CLIENT_CALL_MAX = 2 + SIM_EXTRA_CALL_MAX };

struct sim_call {
    struct machine machine;             /* first, so that its runner leads here */
    const struct call_subject *subject; /* NULL: no call is running */
    void *state;                        /* of the subject */
    uint32_t client_index;
    uint32_t index;                           /* among the running calls of all clients */
    uint64_t begin_ns;                        /* by the true clock */
    struct machine_time begin;                /* by its client's clock, like `cancel_ns` */
    uint64_t cancel_ns;                       /* UINT64_MAX: never, or already */
    uint32_t key_indexes[MACHINE_SLOT_COUNT]; /* of its operations; UINT32_MAX: the key is not tracked */
    struct {
        struct client_op op;
        uint8_t key[64]; /* of a piece, which is lent only until the next step */
        unsigned slot;
        uint64_t until_ns;  /* 0: there is none */
    } late;                 /* an operation that the engine gets only later */
    uint64_t idle_until_ns; /* a pause lasts until then */
    bool closes;            /* the pause ends with a cancellation */
    bool is_canceled;
    bool is_final;       /* it has no random limits or cancellations, like the reads at the end of the run */
    bool is_inner;       /* it runs while another call of its client is paused */
    bool is_extra;       /* it must be an append, a push or an increment that writes */
    bool leaves;         /* a paused transaction does not commit */
    bool is_lost;        /* its client died; the result is AREG_EMAYBE */
    bool has_met_loss;   /* one of its operations has found a value lost, for a good reason */
    struct slice answer; /* counted; what a paused update writes */
};

struct call_subject {
    /** Returns the state, which free() releases. */
    void *(*create)(struct sim *sim);
    /** Choose the next call; it must only read if `reads_only`. False: there is none. */
    bool (*draw)(struct sim *sim, const struct sim_call *call, bool reads_only, struct areg_call_request *request,
                 struct machine_options *options);
    /** The call has paused or ended. */
    void (*check)(struct sim *sim, struct sim_call *call);
    /** An operation of the call has read `value`, or may have written it. May be NULL. */
    void (*watch)(struct sim *sim, const struct sim_call *call, enum client_op_kind kind, struct slice value);
};

extern const struct call_subject subject_log, subject_lock, subject_queue, subject_long_queue, subject_counter,
    subject_names, subject_election, subject_orders;

/* A subject has one call at the end of a run, so this one is used several times, with one state. */
enum { ORDERS_FINAL_CALL_COUNT = 3 };

struct sim_calls *calls_create(struct sim *sim);
/** NULL is allowed. */
void calls_free(struct sim_calls *calls);
/** Perhaps start a random call. Returns whether one has started. */
bool calls_try_next(struct sim *sim, uint32_t client_index);
/** Let the first client read all of one more subject. False: none is left. No other call may be running. */
bool calls_read_next(struct sim *sim);
/** Begin the subject's next call, with `is_final`. The client must have no other one. */
void calls_begin_final(struct sim *sim, uint32_t client_index, const struct call_subject *subject);
/** The same for a test's own subject, of which only `check` is used. The request needs a timeout. */
void calls_begin_given(struct sim *sim, uint32_t client_index, const struct call_subject *subject, void *state,
                       struct areg_call_request *request);
/** Take the outcome of an operation whose context is `sim->calls`. */
void calls_done(struct sim *sim, uint32_t client_index, struct client_done *done);
/** Run the client's call, if it has one, until it has to wait. */
void calls_step(struct sim *sim, uint32_t client_index);
uint64_t calls_wake_ns(const struct sim *sim, uint32_t client_index);
void calls_client_died(struct sim *sim, uint32_t client_index);

/* ---------------------------------------------------------------- for subjects */

/** Begin a call inside a paused one, which is checked again when this one has ended. */
void calls_begin_inner(struct sim *sim, const struct sim_call *outer, struct areg_call_request *request);
/** With this chance each, let the client die, or cancel the call, during the operation that it submits now. */
void calls_strike(struct sim *sim, struct sim_call *call, unsigned permyriad);
/** How many partitions the queues of this run have; 0: none. */
uint32_t calls_partition_count(struct sim *sim);
/** Zeroed memory. */
void *calls_allocate(size_t bytes);
/** Let hosts and links cope with values of this size. */
void calls_expect_value(struct sim *sim, size_t value_bytes);
struct machine_time calls_now(const struct sim *sim, uint32_t client_index);
/** A time between the latency of an operation and several seconds. */
uint32_t calls_draw_ms(struct sim *sim);
/** Whether the call's timeout has ended, or is too near for another try. */
bool calls_is_late(const struct sim *sim, const struct sim_call *call);

#endif
