/*
 * What the kinds of call share. Each function that sets a step names the function that takes its outcome.
 */
#ifndef CLIENT_CALL_INSIDE_H
#define CLIENT_CALL_INSIDE_H

#include "client/call/machine.h"
#include "core/base/check.h"
#include "core/base/time_units.h"

static inline uint64_t ns_after(uint64_t begin_ns, uint32_t time_ms)
{
    return time_ms == AREG_FOREVER ? UINT64_MAX : begin_ns + (uint64_t)time_ms * MS;
}

struct machine_outcome {
    enum areg_error error;
    const char *detail; /* never NULL */
    struct tag tag;
    struct slice value; /* counted; of a GET in one piece, or of machine_continue() */
    enum areg_change change;
    unsigned slot;
    struct client_done *done; /* NULL: no operation has run */
    const struct cluster *cluster;
    struct client *engine; /* of machine_consult() */
};

/* ---------------------------------------------------------------- machine.c */

/** Run an operation until the deadline, unless it has a later one. */
void machine_submit(struct machine *machine, struct client_op op, machine_then_fn *then);
void machine_sleep(struct machine *machine, uint64_t until_ns, machine_then_fn *then);
void machine_pause(struct machine *machine, machine_then_fn *then);
/** Pass the outcome of the present step to the machine inside the call, which has handed out its operation. */
void machine_pass_outcome(struct machine *machine, struct runner *inner, const struct machine_outcome *outcome);
/** Sleep after a conflict. False, with a detail: too little time is left for another try. */
bool machine_back_off(struct machine *machine, machine_then_fn *then);
bool machine_may_wait(const struct machine *machine);
/** Sleep before the next look at something that the call waits for. `error` is the outcome of the last look. */
void machine_poll(struct machine *machine, enum areg_error error, machine_then_fn *then);
void machine_restart_timeout(struct machine *machine);
/** Set the detail, unless it is NULL; returns `error`. */
enum areg_error machine_detail(struct machine *machine, enum areg_error error, const char *detail);
/** A NULL `detail` keeps the last one. */
void machine_end(struct machine *machine, enum areg_error error, const char *detail);
/** Make `value` (counted) the result's data. */
void machine_show(struct machine *machine, struct slice value);
/** A get, put, delete or stat. */
void single_op_begin(struct machine *machine);

/* ---------------------------------------------------------------- starving.c */

void starving_note_done(struct machine *machine, const struct client_done *done);
/** A try that began at `begin_ns` has lost to another writer. Returns whether the next one asks for holds. */
bool starving_note_loss(struct machine *machine, uint64_t begin_ns);
/** A lock of the call has given way to a hold. */
void starving_note_yield(struct machine *machine);
/** Keep the holds during the sleeps that begin before this time. */
void starving_keep_holds(struct machine *machine, uint64_t until_ns);
/** Forget the losses, because the call has had its turn. */
void starving_reset(struct machine *machine);
/** The call's holds, for reads that follow. */
struct hold_use starving_use_holds(struct machine *machine);
/** Tell an operation of the call how to deal with holds. */
void starving_mark(struct machine *machine, struct client_op *op);

/* ---------------------------------------------------------------- combine.c */

/** The call was canceled. If it leads others, it leaves the put to them. */
void combine_cancel(struct machine *machine);
/** The leader has reached its own deadline. `engine` is as for runner_cancel(). */
void combine_wake(struct machine *leader, struct client *engine);
void combine_check_state(const struct machine *machine);

/* ---------------------------------------------------------------- watch.c */

/**
 * In place of machine_poll(), after a look that has found `tag`: sleep until the key may have another tag, at most
 * until `until_ns` or the end of the call's wait. It polls while the hosts give no hints. A call waits for one key
 * only.
 */
void machine_await_change(struct machine *machine, struct slice key, struct tag tag, uint64_t until_ns,
                          machine_then_fn *then);
void watcher_begin(struct machine *machine);
void watcher_fini(struct machine *machine);
void watcher_check_state(const struct machine *machine);

/* ---------------------------------------------------------------- waiting.c */

/** Sleep until the key may no longer have `tag`, or until a lease or a delay ends after `left_ms`. */
void machine_wait_change(struct machine *machine, struct slice key, struct tag tag, uint32_t left_ms,
                         machine_then_fn *then);
/** Whether the error is an outage, and the call shall retry because it may still wait. */
bool machine_outlasts(const struct machine *machine, enum areg_error error);
void wait_change_begin(struct machine *machine);

/* ---------------------------------------------------------------- update.c */

/** One try of an update. */
struct edit {
    struct machine *machine;
    bool has_value;
    struct slice value; /* counted */
    struct tag tag;
    bool has_ttl;
    /* Set by the function that edits. After an error it may still have chosen to write. */
    struct slice next; /* counted; no owner: there is nothing to write */
    bool deletes;
    const char *detail;
    uint64_t busy_token; /* of the lease that keeps the call from obtaining a lock or a key; 0: none */
    uint32_t left_ms;    /* until a lease or a delay ends that the call may wait for; AREG_FOREVER: there is none */
};

/** Read, edit and write the register, and repeat that after a conflict. */
void update_begin(struct machine *machine);
/** Go on with an update whose read has this outcome. */
void update_edit(struct machine *machine, const struct machine_outcome *outcome);
/** The `combine` of a family whose `edit` does all. */
void combine_edit(struct edit *edit);
void update_take_combined(struct machine *machine, const struct machine_outcome *outcome);
void create_begin(struct machine *machine);
void update_check_state(const struct machine *machine);
enum areg_error edit_counter(struct edit *edit) MUST_USE;
/** Choose to write `value_bytes` bytes, which the caller then puts into `writer`. */
enum areg_error edit_write(struct edit *edit, size_t value_bytes, struct bytes_writer *writer) MUST_USE;
/** Set the detail, which must be static; returns `error`. */
enum areg_error edit_refuse(struct edit *edit, enum areg_error error, const char *detail);
/** Above `last`. Since tags rise (D3), it is also above the tokens from before a delete of the register. */
uint64_t edit_next_token(const struct edit *edit, uint64_t last);

/* ---------------------------------------------------------------- lease.c */

/** What the next edit does with the lease of a lock or a job. */
enum lease_action lease_action_of(const struct machine *machine);
/** A lease that begins now, for the edit to store. */
struct lease lease_new(struct machine *machine);
void lease_keep_begin(struct machine *machine);
/** The update has its outcome: end the call, or go on for the sake of its lease. */
void lease_after_update(struct machine *machine, enum areg_error error, const char *detail);
/** Whether the call goes on after areg_call_cancel(), so that no lease is left behind. */
bool lease_outlasts_cancel(const struct machine *machine);
/** Release the lock or the job that the call has obtained. */
void lease_give_back(struct machine *machine);
void lease_check_state(const struct machine *machine);

/* ---------------------------------------------------------------- expiry.c */

/** Whether the call is one of AREG_CALL_LEASE_*. Locks and jobs store their leases in the value instead. */
bool expiry_has_lease(const struct machine *machine);
enum areg_error edit_expiring(struct edit *edit) MUST_USE;

/* ---------------------------------------------------------------- lock.c, queue.c, logs.c, listing.c */

enum areg_error edit_lock(struct edit *edit) MUST_USE;
enum areg_error edit_fenced(struct edit *edit) MUST_USE;
enum areg_error edit_queue(struct edit *edit) MUST_USE;
/** Put the jobs into the call's result. They must be part of `edit->value`. */
enum areg_error queue_show_jobs(struct edit *edit, const struct stored_queue *queue) MUST_USE;
enum areg_error queue_init(struct machine *machine, const struct areg_call_request *request) MUST_USE;
void queue_fini(struct machine *machine);
void combine_push(struct edit *edit);
void logs_begin(struct machine *machine);
void combine_append(struct edit *edit);
void logs_take_combined(struct machine *machine, const struct machine_outcome *outcome);
void logs_fini(struct machine *machine);
void logs_check_state(const struct machine *machine);
void key_merge_begin(struct machine *machine);
void key_merge_fini(struct machine *machine);
void key_merge_check_state(const struct machine *machine);

/** A listing in an object pool, over the shards of `list_options`. All is copied. */
struct object_listing {
    struct slice prefix;
    struct slice after;
    struct slice delimiter;
    bool is_for_garbage; /* ask all members, and show the keys that are in doubt (`is_intent`) without a read */
    void (*deliver)(struct machine *machine); /* whenever keys are at hand, or none is left */
};
/** It replaces the call's last listing. An error ends the call. */
void key_merge_open(struct machine *machine, const struct object_listing *listing);
/** The next key, lent until key_merge_resume(). NULL: none is at hand. */
const struct listed_key *key_merge_head(const struct machine *machine);
void key_merge_pop(struct machine *machine);
/** Drop all keys up to the end of a directory (core/register/summary.h). */
void key_merge_skip(struct machine *machine, struct slice last);
bool key_merge_has_ended(const struct machine *machine);
void key_merge_resume(struct machine *machine);

/* ---------------------------------------------------------------- backlog.c */

/** An update has read its register. True: the call needs a partition or a backlog, and has its next step. */
bool backlog_takes_over(struct machine *machine, const struct machine_outcome *outcome);
/** The outcome of a take that has found no job: AREG_ENOTFOUND, or what keeps it from the backlog. */
enum areg_error backlog_explain(struct edit *edit) MUST_USE;
/** Full hosts have refused a write. Returns whether another try may need less room. */
bool backlog_tightens(struct machine *machine);
void backlog_fini(struct machine *machine);
void backlog_check_state(const struct machine *machine);

/* ---------------------------------------------------------------- partitions.c */

/** Perhaps give the operation that is submitted now an earlier deadline. Allowed for any call. */
void partitions_limit_read(const struct machine *machine, struct submission *submission);
/** Whether the update runs on a partition. Its outcome then goes to partitions_go_on(), without a wait. */
bool partitions_are_visited(const struct machine *machine);
/** An update has its outcome. True: the call goes on with other partitions, and has its next step. */
bool partitions_go_on(struct machine *machine, enum areg_error error, const char *detail);
/** The call's token, as the application gets it. Allowed for any call. */
uint64_t partitions_show_token(const struct machine *machine);
void partitions_check_state(const struct machine *machine);

/* ---------------------------------------------------------------- scan.c */

void scan_begin(struct machine *machine);
/** The largest possible key below `start`, by their bytes; empty: there is none. It points into `start` or `room`. */
struct slice scan_key_before(struct slice start, uint8_t room[AREG_KEY_BYTES_MAX]);
/** Offer the next key, which is borrowed until the listing goes on. False: the batch is full without it. */
bool scan_add(struct machine *machine, const struct listed_key *listed);
/** Read and show the batch. `then` goes on with the listing; NULL: the listing has ended. */
void scan_deliver(struct machine *machine, machine_then_fn *then);
/** Of a listing, or of a scan. */
void listing_fini(struct machine *machine);
void listing_check_state(const struct machine *machine);

/* ---------------------------------------------------------------- transaction_calls.c */

void transact_begin(struct machine *machine);
/** Whether the outcomes go to client/txn/, which joins the pieces of values itself. Allowed for any call. */
bool transact_has_op(const struct machine *machine);
/** A commit that has locks goes on, to free its keys. */
void transact_cancel(struct machine *machine);
void transact_fini(struct machine *machine);
void transact_check_state(const struct machine *machine);

#endif
