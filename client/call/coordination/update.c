/*
 * The compare-and-set loop, and its simplest users: updates, counters and creates. Only AREG_ESTALE leads to another
 * try, because only then is the last write known to have no effect.
 *
 * For example, two clients read a counter of 5, and both write 6 on the tag that they have read. One write succeeds.
 * The other client gets AREG_ESTALE, backs off, reads 6, and writes 7.
 *
 *     read --> edit --> write on the tag that was read --> end
 *      ^        |         |
 *      |        |         +--> conflict: back off ------------+
 *      |        +--> held or empty: wait, if the call may ----+
 *      +------------------------------------------------------+
 */
#include "client/call/inside.h"

#include "core/base/minmax.h"

#include <stdckdint.h>

/* A larger lease needs room, unless its candidate has waited for the key. */
enum { SPARE_LEASE_BYTES_MAX = 64 << 10 };

/* ---------------------------------------------------------------- for edits */

enum areg_error edit_write(struct edit *edit, size_t value_bytes, struct bytes_writer *writer)
{
    struct buffer *buffer = buffer_create(value_bytes);
    if (!buffer)
        return AREG_ENOMEM;
    edit->next = slice_of(buffer, 0, value_bytes);
    *writer = bytes_writer_on(buffer_at(buffer), value_bytes);
    return AREG_OK;
}

enum areg_error edit_refuse(struct edit *edit, enum areg_error error, const char *detail)
{
    edit->detail = detail;
    return error;
}

uint64_t edit_next_token(const struct edit *edit, uint64_t last)
{
    return u64_max(edit->tag.z, last) + 1;
}

enum areg_error edit_counter(struct edit *edit)
{
    const int64_t delta = edit->machine->request.delta;
    int64_t *sum = &edit->machine->result.sum;
    struct slice digits = edit->value;
    while (digits.bytes > 0 && (digits.at[digits.bytes - 1] == '\n' || digits.at[digits.bytes - 1] == '\r'))
        digits.bytes--; /* as from `echo 5 | areg put` */
    *sum = 0;
    if (edit->has_value && !stored_counter_decode(digits, sum))
        return edit_refuse(edit, AREG_EINVAL,
                           "the register holds something other than a counter (or it is encrypted), and is unchanged; "
                           "use another key");
    if (ckd_add(sum, *sum, delta))
        return edit_refuse(edit, AREG_EINVAL, "the sum does not fit into 64 bits; the counter is unchanged");
    if (delta == 0)
        return AREG_OK;
    char text[COUNTER_TEXT_BYTES];
    edit->next = slice_copy(slice_borrow(text, stored_counter_print(*sum, text)));
    return edit->next.owner ? AREG_OK : AREG_ENOMEM;
}

/* ---------------------------------------------------------------- the loop */

static void after_sleep(struct machine *machine, const struct machine_outcome *outcome)
{
    if (outcome->error)
        lease_after_update(machine, outcome->error, outcome->detail);
    else
        update_begin(machine);
}

/*
 * Whether full hosts accept the write of a lease. A new holder needs the room that the last one has left, which other
 * writes may have taken meanwhile. The key expires, so it takes that room only for a while.
 */
static bool may_exceed_quota(const struct machine *machine)
{
    const enum lease_action action = lease_action_of(machine);
    const bool has_waited = machine->poll_count > 0;
    return expiry_has_lease(machine) &&
           (action == LEASE_RENEW ||
            (action == LEASE_OBTAIN && (has_waited || machine->data.bytes <= SPARE_LEASE_BYTES_MAX)));
}

static bool is_worth_waiting(const struct machine *machine, enum areg_error error)
{
    if (partitions_are_visited(machine))
        return false;
    /* Even the reserve of the disks is used up. A candidate that gave up would leave no leader when there is room. */
    if (error == AREG_EFULL)
        return lease_action_of(machine) == LEASE_OBTAIN && may_exceed_quota(machine);
    /* Its own lease may now keep the call waiting, so that lease must have an end. */
    if (error == AREG_EMAYBE)
        return machine->request.lease_ms != AREG_FOREVER;
    return machine_outlasts(machine, error) || error == AREG_EBUSY || error == AREG_ENOTFOUND;
}

static void end_try(struct machine *machine, enum areg_error error, const char *detail)
{
    if (!is_worth_waiting(machine, error) || !machine_may_wait(machine)) {
        lease_after_update(machine, error, detail);
        return;
    }
    machine->may_have_effect |= error == AREG_EMAYBE;
    machine_poll(machine, machine_detail(machine, error, detail), after_sleep);
}

static void after_write(struct machine *machine, const struct machine_outcome *outcome)
{
    slice_unref(&machine->sent);
    machine->result.tag = (struct areg_tag){outcome->tag.z, outcome->tag.w};
    if (!outcome->error) {
        end_try(machine, machine->update.verdict, machine->update.verdict_detail);
    } else if (outcome->error == AREG_EFULL && backlog_tightens(machine)) {
        update_begin(machine);
    } else if (outcome->error != AREG_ESTALE) {
        end_try(machine, outcome->error, outcome->detail);
    } else if (!outcome->done) { /* It was not sent, and has its turn now. */
        machine->conflict_count++;
        update_begin(machine);
    } else if (!machine_back_off(machine, after_sleep)) {
        end_try(machine, AREG_EUNAVAIL, NULL);
    }
}

/* The write of a call that waits lasts through an outage, since the engine can find out its outcome afterwards. */
static void write_next(struct machine *machine, enum client_op_kind kind)
{
    const uint64_t ttl_ms = expiry_has_lease(machine) ? machine->update.next_ttl_ms : machine->request.ttl_ms;
    const struct client_op op = {.kind = kind,
                                 .key = machine->key,
                                 .access.value = machine->sent,
                                 .access.ttl_ms = kind == CLIENT_PUT ? ttl_ms : 0,
                                 .access.is_renewal =
                                     machine->update.next_ttl_ms > 0 && lease_action_of(machine) == LEASE_RENEW,
                                 .access.is_unlocking = kind == CLIENT_PUT && may_exceed_quota(machine),
                                 .access.is_conditional = true,
                                 .access.expected_tag = machine->update.read_tag,
                                 .access.is_retried = true,
                                 .access.is_zero_exact = true, /* or a token could be given out twice */
                                 .deadline_ns = machine->is_canceled ? 0 : machine->wait_end_ns};
    machine->step.needs_turn = true;
    machine_submit(machine, op, after_write);
}

static void after_change(struct machine *machine, const struct machine_outcome *outcome)
{
    machine->update.verdict_detail = "";
    if (outcome->error || outcome->change == AREG_LEAVE) {
        machine_end(machine, outcome->error, outcome->detail);
        return;
    }
    machine->sent = slice_ref(outcome->value);
    write_next(machine, outcome->change == AREG_WRITE ? CLIENT_PUT : CLIENT_DEL);
}

/*
 * If the lease has changed hands since the last look, the call has lost. Its hold then outlasts the sleep: the release
 * passes it, and until then the other candidates could not write anyway.
 */
static void note_busy(struct machine *machine, uint64_t token)
{
    struct update_state *update = &machine->update;
    const uint64_t now_ns = machine->time.now_ns;
    if (token && update->busy_token && token != update->busy_token && starving_note_loss(machine, update->busy_ns)) {
        starving_keep_holds(machine, ns_after(now_ns, machine->starving.hold.time_ms));
        machine->poll_count = 0; /* Look again soon, since the others may be waiting. */
    }
    if (token != update->busy_token)
        update->busy_ns = now_ns;
    update->busy_token = token;
}

static void wait_for_change(const struct edit *edit)
{
    struct machine *machine = edit->machine;
    note_busy(machine, edit->busy_token);
    machine_detail(machine, machine->update.verdict, machine->update.verdict_detail);
    machine_wait_change(machine, machine->key, edit->tag, edit->left_ms, after_sleep);
}

static void after_read(struct machine *machine, const struct machine_outcome *outcome)
{
    if (outcome->error && outcome->error != AREG_ENOTFOUND) {
        end_try(machine, outcome->error, outcome->detail);
        return;
    }
    machine->update.read_tag = outcome->tag;
    machine->result.tag = (struct areg_tag){outcome->tag.z, outcome->tag.w};
    if (machine->request.kind == AREG_CALL_UPDATE) {
        machine_show(machine, outcome->value);
        machine->result.data = outcome->error ? NULL : machine->result.data;
        machine_pause(machine, after_change);
    } else if (!backlog_takes_over(machine, outcome)) {
        update_edit(machine, outcome);
    }
}

void update_edit(struct machine *machine, const struct machine_outcome *outcome)
{
    struct edit edit = {.machine = machine,
                        .has_value = !outcome->error,
                        .value = outcome->value,
                        .tag = outcome->tag,
                        .has_ttl = !outcome->error && outcome->done && outcome->done->ttl_left_ms > 0,
                        .left_ms = AREG_FOREVER};
    machine->update.verdict = machine->kind->family->edit(&edit);
    machine->update.verdict_detail = edit.detail               ? edit.detail
                                     : machine->update.verdict ? error_sentence(machine->update.verdict)
                                                               : "";
    machine->sent = edit.next;
    if (edit.next.owner || edit.deletes)
        write_next(machine, edit.deletes ? CLIENT_DEL : CLIENT_PUT);
    else if (is_worth_waiting(machine, machine->update.verdict) && machine_may_wait(machine))
        wait_for_change(&edit);
    else
        end_try(machine, machine->update.verdict, machine->update.verdict_detail);
}

static bool is_likely_to_write(const struct machine *machine)
{
    const struct areg_call_request *request = &machine->request;
    if (machine->conflict_count > 0)
        return true;
    if (request->kind == AREG_CALL_INCREMENT)
        return request->delta != 0;
    if (lease_action_of(machine) == LEASE_OBTAIN)
        return machine->poll_count == 0;
    return !(machine->kind->traits & CALL_LOOKS);
}

void update_begin(struct machine *machine)
{
    machine->step.needs_turn = is_likely_to_write(machine);
    machine->step.is_urgent = lease_action_of(machine) > LEASE_OBTAIN;
    /* Only a renewal needs the value of a key that expires. A candidate may lack the keys to decrypt it. */
    const bool needs_value = !expiry_has_lease(machine) || lease_action_of(machine) == LEASE_RENEW;
    machine_submit(machine, (struct client_op){.kind = needs_value ? CLIENT_GET : CLIENT_STAT, .key = machine->key},
                   after_read);
}

/* ---------------------------------------------------------------- as a follower */

void combine_edit(struct edit *edit)
{
    if (edit->machine->kind->family->edit(edit) != AREG_OK)
        slice_unref(&edit->next);
}

void update_take_combined(struct machine *machine, const struct machine_outcome *outcome)
{
    end_try(machine, outcome->error, outcome->error ? outcome->detail : "");
}

/* ---------------------------------------------------------------- creates */

static void after_create_pause(struct machine *machine, const struct machine_outcome *outcome)
{
    if (outcome->error)
        machine_end(machine, outcome->error, outcome->detail);
    else
        create_begin(machine);
}

static void after_create(struct machine *machine, const struct machine_outcome *outcome)
{
    machine->result.tag = (struct areg_tag){outcome->tag.z, outcome->tag.w};
    if (outcome->error != AREG_ESTALE)
        machine_end(machine, outcome->error, outcome->detail);
    else if (!machine_back_off(machine, after_create_pause))
        machine_end(machine, AREG_EUNAVAIL, NULL);
}

static void after_stat(struct machine *machine, const struct machine_outcome *outcome)
{
    const struct client_op put = {.kind = CLIENT_PUT,
                                  .key = machine->key,
                                  .access = {.value = machine->data,
                                             .ttl_ms = machine->request.ttl_ms,
                                             .is_conditional = true,
                                             .expected_tag = outcome->tag}};
    machine->result.tag = (struct areg_tag){outcome->tag.z, outcome->tag.w};
    if (outcome->error == AREG_ENOTFOUND)
        machine_submit(machine, put, after_create);
    else if (outcome->error)
        machine_end(machine, outcome->error, outcome->detail);
    else
        machine_end(machine, AREG_ESTALE, "the register has a value already, and is unchanged");
}

void create_begin(struct machine *machine)
{
    machine->step.needs_turn = true;
    machine_submit(machine, (struct client_op){.kind = CLIENT_STAT, .key = machine->key}, after_stat);
}

/* ---------------------------------------------------------------- invariants */

void update_check_state(const struct machine *machine)
{
    const struct client_op *op = &machine->step.op;
    const bool is_write = machine->step.kind == MACHINE_SUBMIT && (op->kind == CLIENT_PUT || op->kind == CLIENT_DEL);
    /* A write without a condition could undo that of another client. */
    CHECK(!is_write || !slice_equal(op->key, machine->key) || op->access.is_conditional);
    /* The outcome of a write is known before the next try begins. */
    CHECK(runner_running_count(&machine->runner) == (machine->step.kind == MACHINE_AWAIT));
    lease_check_state(machine);
    backlog_check_state(machine);
}
