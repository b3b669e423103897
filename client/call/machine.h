/*
 * One call of areg.h (struct areg_call_request) as a machine (client/runner/shape.h).
 *
 * A call is always at one *step*, and names the function that takes the outcome of this step and sets the next one. For
 * example, an increment submits a get, awaits it, submits a conditional put, and awaits that. After a conflict it
 * sleeps, and begins again. A call keeps its own deadlines.
 *
 *                +--> SUBMIT --> AWAIT -------+      the runner submits, and passes the outcomes
 *     begin -----+--> SLEEP ------------------+      the runner wakes it
 *        ^       +--> GET_CLUSTER, CONSULT ---+      the runner shows it the engine
 *        |       +--> PAUSE ------------------+      the application calls machine_continue()
 *        |       +--> DONE                    |
 *        +------------------------------------+
 *
 * A machine may have a watch of the engine. client_next_watch() then returns the machine, for machine_take_news().
 */
#ifndef CLIENT_CALL_MACHINE_H
#define CLIENT_CALL_MACHINE_H

#include "client/call/coordination/queue_state.h"
#include "client/call/coordination/stored.h"
#include "client/call/kinds.h"
#include "client/runner/runner.h"
#include "core/base/random.h"

#include <areg.h>
#include <stdatomic.h>

/* Operations of one listing at once: each brings one more packet of up to KEY_PAGE_BYTES_MAX from each host. */
enum { MACHINE_SLOT_COUNT = 32 };

enum machine_step_kind {
    MACHINE_SUBMIT,      /* submit `op` and call machine_submitted(); or machine_resume() with an error */
    MACHINE_AWAIT,       /* pass the outcomes of the submitted operations to machine_take_done() */
    MACHINE_SLEEP,       /* machine_resume() at `until_ns` */
    MACHINE_GET_CLUSTER, /* machine_take_cluster(); or machine_resume() with an error */
    MACHINE_CONSULT,     /* machine_consult() at once */
    MACHINE_PAUSE,       /* the application looks at `result`; then machine_continue() */
    MACHINE_DONE,        /* `result` is final; the outcomes of operations that still run are of no use */
};

struct machine_step {
    enum machine_step_kind kind;
    struct client_op op; /* SUBMIT; its slices are lent until the next step */
    unsigned slot;       /* SUBMIT: to be passed with the outcome. It is 0 except in listings, watches, transactions */
    uint64_t until_ns;   /* SUBMIT, SLEEP, GET_CLUSTER; for a PAUSE, the end of its turn */
    /* Calls of one handle that write the same key would only conflict, so the driver lets one of them have the turn. */
    bool needs_turn;
    bool takes_news; /* SLEEP: it ends with news of the watch */
    bool is_urgent;  /* a lease depends on the step, so it goes before those of other calls */
    bool has_locks;  /* of a transaction: other operations may be waiting for this call, so it must not wait for them */
};

struct shard_table;

/** Options of a listing that areg.h does not offer. Any other call takes the shards as those of its pool. */
struct list_options {
    uint32_t shard_first;               /* of the shards to list */
    uint32_t shard_count;               /* 0: list the pools that the engine uses */
    bool lists_deleted;                 /* as in struct client_op */
    uint32_t key_count_max;             /* on the pages of all shards together; 0: the default */
    const struct shard_table *left_out; /* borrowed; the listing skips these shards. May be NULL */
};

/** As in struct log_request. The simulator makes them small. */
struct log_sizes {
    uint32_t part_bytes;
    uint32_t inline_bytes_max;
};

/** Options of the calls on objects that areg.h does not offer. 0: the usual value. The simulator makes them small. */
struct object_settings {
    uint32_t piece_bytes;
    uint32_t inline_bytes_max;
    uint32_t open_ms; /* of a stream; an upload in parts has seven times as long */
    uint32_t replaced_ms;
    uint32_t claim_ms;
    /* For a host's AREG_CALL_OBJECT_COLLECT. `listing` has the shards. In a sweep, the driver sets `runner.pool`. */
    bool only_sweeps;       /* without a name: edit no name, and only delete the garbage that these shards have */
    struct tag due_tag;     /* with a name: of the host's entry whose timer is due, */
    struct tag due_version; /* and its version */
};

/**
 * The encryption of a handle. Operations of transactions carry stored bytes, so their calls use it themselves. Both
 * functions turn a counted value of the register `key` into another one, or explain their error in `detail`.
 */
struct value_cipher {
    enum areg_error (*seal)(void *arg, struct slice key, struct slice plain, struct slice *stored, char detail[256]);
    enum areg_error (*reveal)(void *arg, struct slice key, struct slice stored, struct slice *plain, char detail[256]);
    /** Like `reveal`, for the pieces of a GET, which need not be joined. Sets `done->error`. */
    void (*open)(void *arg, struct slice key, struct client_done *done);
    void *arg; /* NULL: values are stored as they are */
    /** Whether `seal` would now use a later key for this stored value, or another form. NULL: keys never change. */
    bool (*has_old_key)(void *arg, const struct slice *pieces, unsigned piece_count);
};

struct combine_driver;

struct machine_options {
    uint32_t timeout_ms; /* if the request has none */
    uint64_t random_seed;
    bool uses_pool;     /* client_use_pool() has named one */
    bool may_watch;     /* the driver knows MACHINE_CONSULT; otherwise waiting calls poll */
    bool holds_at_once; /* for the simulator, whose calls rarely starve: the first try asks for holds */
    struct list_options listing;
    struct log_sizes log;
    struct object_settings object;
    struct value_cipher cipher;
    const struct combine_driver *combine;    /* borrowed; needed by a driver that calls combine_add() */
    struct partition_hints *partition_hints; /* of the handle that runs the call; may be NULL */
};

/** The end of a lease by both clocks, since the monotonic one stands still while the machine is suspended. */
struct lease_end {
    _Atomic uint64_t end_ns; /* 0: there is no lease; UINT64_MAX: it has no end */
    _Atomic uint64_t end_wall_ms;
};

struct machine;
struct machine_outcome;
/** Takes the outcome of a step, and sets the next step. */
typedef void machine_then_fn(struct machine *machine, const struct machine_outcome *outcome);

/** The compare-and-set loop (coordination/update.c). */
struct update_state {
    struct tag read_tag;
    uint32_t next_ttl_ms;    /* of the value that is being written; 0: none */
    enum areg_error verdict; /* the outcome if that write succeeds */
    const char *verdict_detail;
    uint64_t busy_token; /* of the holder that a call that waits for a lease has found last; 0: none */
    uint64_t busy_ns;    /* when it has found that holder */
};

/** The holder of a lease (coordination/lease.c). */
struct holder_state {
    enum { LEASE_AS_REQUESTED, LEASE_RENEWING, LEASE_GIVING_BACK } phase;
    struct machine_time begin; /* of the lease that is being written */
    unsigned late_count;
    uint32_t extra_ms; /* added to a lease that is too short to outlast its own write */
};

/** The losses of a call to other writers, and its holds (starving.c). */
struct starving {
    struct hold_use hold; /* without an id: it asks for none */
    unsigned loss_count;
    unsigned held_loss_count; /* of these, since it asks for holds */
    bool expects_losses;      /* writers have cost one of its reads several rounds, or the handle its last write */
    uint64_t try_ns_min;      /* of the lost tries before that */
    uint64_t try_ns_max;
    uint64_t keep_ns;       /* a sleep that begins before this time keeps the holds */
    uint64_t yield_end_ns;  /* from then on, its locks ignore holds; 0: none has yielded */
    uint64_t unreleased_id; /* 0: there is nothing to release */
};

/** The part of a call in a combined write (combine.h). */
struct combining {
    struct machine *leader; /* NULL: the call is in none */
    struct machine *next;   /* follower */
    machine_then_fn *then;  /* of the call's own step, whose operation stays in `step.op` */
    bool is_alone;          /* full hosts have refused a combined write, so it takes part in no other */
    /* Of the leader. All but the deadline are used only until the put is submitted. */
    uint64_t deadline_ns;
    struct slice value; /* counted */
    struct machine *last_added;
    unsigned added_count;
};

/** The wait for a key's next tag (watch/). */
struct awaited_change {
    struct slice key; /* borrowed */
    struct tag tag;
    uint64_t until_ns;
    uint64_t poll_ns; /* the end of the wait, unless the watch is reliable */
    machine_then_fn *then;
    bool is_new; /* the watch does not have `tag` yet */
};

struct machine {
    struct areg_call result;
    struct machine_step step;
    struct runner runner;
    struct lease_end lease; /* may be read on any thread */
    struct slice value;     /* counted; it holds `result.data` */
    /*
     * With the timeout filled in. The key is copied; `data` and `records` are borrowed until MACHINE_DONE. A PUT needs
     * its data only until it is submitted.
     */
    struct areg_call_request request;
    struct slice data;   /* of the request; the driver may put a counted copy here */
    struct watch *watch; /* NULL: none; else the driver calls machine_close_watch() when it drops the call */

    /* The rest is private. */
    const struct call_kind *kind;
    struct machine_options options;
    struct slice key;
    struct areg_tag base;
    uint64_t token;    /* of the request, or of the lease that the call has obtained */
    struct slice sent; /* counted; the value of the present write, if the call has made it */
    machine_then_fn *then;
    void (*submitted)(struct machine *machine); /* of the present SUBMIT; may be NULL */
    struct machine_time time;
    struct random_source random;
    uint64_t deadline_ns;
    uint64_t wait_end_ns;
    uint64_t try_ns; /* when the current try began */
    unsigned conflict_count;
    unsigned poll_count;
    struct starving starving;
    struct combining combining;
    bool is_canceled;
    bool is_aborted;
    bool cleans_up;       /* the steps go on after a cancellation */
    bool may_have_effect; /* a write had an unknown outcome, and the call has gone on */
    char detail[256];

    /* Each family has its own state. Some build on others: a scan on `merge`, a queue on `update` and `holder`. */
    struct update_state update;
    struct holder_state holder;
    struct queue_state queue;
    struct awaited_change change;
    machine_then_fn *after_wait; /* of machine_wait_change() */
    struct watcher *watcher;
    struct log_reader *log;
    struct key_merge *merge;
    struct scan *scan;
    struct transact *transact;
    struct object_call *object;
};

/** AREG_EINVAL, AREG_ETOOBIG or AREG_ENOMEM, with `detail`; call machine_fini() in any case. `machine` must not move.
 */
enum areg_error machine_init(struct machine *machine, const struct areg_call_request *request,
                             const struct machine_options *options, struct machine_time time) MUST_USE;
/** Allowed at any step. */
void machine_fini(struct machine *machine);

/* The next five are the steps of the runner. */
void machine_submitted(struct machine *machine);
/** `done` is borrowed; the machine takes what it needs from it. Allowed at any step before MACHINE_DONE. */
void machine_take_done(struct machine *machine, struct machine_time time, unsigned slot, struct client_done *done);
/** `cluster` is borrowed. */
void machine_take_cluster(struct machine *machine, struct machine_time time, const struct cluster *cluster);
/** An event of the engine, like client_submit(). */
void machine_consult(struct machine *machine, struct machine_time time, struct client *engine);
/** End a sleep, or a step that was not carried out. AREG_ESTALE: a conditional write had to wait for its turn. */
void machine_resume(struct machine *machine, struct machine_time time, enum areg_error error, const char *detail);

/** Allowed at any step. Returns whether the step has changed. */
bool machine_take_news(struct machine *machine, struct machine_time time);
/** Allowed without a watch. Only machine_fini() and machine_cancel() may follow. */
void machine_close_watch(struct machine *machine, struct client *engine);
/** Whether the call sleeps or has ended, and still has holds. Unless the driver releases them, they end with their
 * time. */
bool machine_has_idle_holds(const struct machine *machine);
/** The driver has given `starving.unreleased_id` to client_release_holds(). */
void machine_note_released(struct machine *machine);
/** `change` and `value` (counted) answer an AREG_CALL_UPDATE, and `change` an AREG_CALL_TRANSACT. */
void machine_continue(struct machine *machine, struct machine_time time, enum areg_change change, struct slice value);
/** As areg_call_write() and its like, for a paused call; errors have a detail. machine_continue() must follow. */
enum areg_error machine_write(struct machine *machine, struct slice data) MUST_USE;
enum areg_error machine_commit(struct machine *machine, const struct areg_object_options *options) MUST_USE;
/**
 * For an import: instead of data, give a new writer the stored value of a name, and then each of its stored pieces. It
 * commits after the last one. Both are counted.
 */
enum areg_error machine_copy(struct machine *machine, struct slice stored) MUST_USE;
enum areg_error machine_read(struct machine *machine, uint64_t offset, uint64_t wanted_bytes) MUST_USE;
enum areg_error machine_release(struct machine *machine) MUST_USE;
/** The operation to submit waits behind others, one of which has succeeded at `progress_ns`: restart the timeout. */
void machine_extend(struct machine *machine, uint64_t progress_ns);

/**
 * Whether the read to submit is that of a queue whose partitions the handle has just seen. The driver then refuses it
 * with AREG_ESTALE. It asks only when the call has its turn, so that pushes keep their order.
 */
bool partitions_have_hint(const struct machine *machine);

/** Whether the call has ended with a lock or a job, which machine_cancel() would give back. */
bool machine_has_lease(const struct machine *machine);
/** As areg_call_cancel(); it may begin steps after MACHINE_DONE. Returns whether runner_cancel() is due. */
bool machine_cancel(struct machine *machine, struct machine_time time) MUST_USE;
/** End the call without any further operation. runner_cancel() must follow. */
void machine_abort(struct machine *machine, struct machine_time time);

/** AREG_FOREVER for a lease without end. */
uint32_t lease_left_ms(const struct lease_end *lease, struct machine_time time);
/** The keys of a listing's batch, with all that the hosts tell of them; lent like `result.keys`. */
const struct listed_key *machine_listed_keys(const struct machine *machine);

/** areg_txn_load() without a handle's detail; with `saved.at` NULL, areg_txn_begin(). `client` is only stored. */
enum areg_error transaction_create(struct areg_client *client, struct slice saved, struct areg_txn **txn) MUST_USE;
/** areg_txn_save(); `saved` is counted. */
enum areg_error transaction_save(struct areg_txn *txn, struct slice *saved) MUST_USE;

#endif
