/* Carries out the rounds of an operation: turns actions into operations of the engine, and notes their outcomes. */
#include "client/txn/op.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/plant.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* The time that hosts show as left when a TTL is over. */
enum { TTL_MS_OVER = 1 };

static const struct machine_shape shape;

struct txn_op *txn_op_create(struct txn *txn, unsigned item_count)
{
    struct txn_op *op = calloc(1, sizeof *op + item_count * sizeof op->items[0]);
    if (op) {
        runner_init(&op->runner, &shape, op);
        op->txn = txn;
        op->next_index = op->item_count = item_count;
    }
    return op;
}

void txn_op_destroy(struct txn_op *op)
{
    if (!op)
        return;
    for (struct txn_item *item = op->items; item < txn_items_end(op); item++) {
        slice_unref(&item->found);
        slice_unref(&item->sent);
    }
    slice_unref(&op->primary_name);
    slice_unref(&op->others);
    slice_unref(&op->due_key);
    free(op);
}

void txn_op_fail(struct txn_op *op, enum areg_error error, const char *detail)
{
    if (op->result.error || op->is_settled)
        return;
    op->result.error = error;
    snprintf(op->result.detail, sizeof op->result.detail, "%s", detail);
}

/* ---------------------------------------------------------------- rounds */

/* The tag of the new value is the version of the lock. */
static struct tag lock_version(const struct txn_item *item)
{
    return item->intent.state == INTENT_PENDING ? item->version : item->intent.lock_version;
}

static void begin_action(struct txn_op *op, struct txn_item *item)
{
    item->action = item->planned;
    item->planned = TXN_NOTHING;
    if (item->action == TXN_MARK) {
        item->intent.lock_version = lock_version(item);
        item->intent.state = item == op->primary ? INTENT_COMMITTED : INTENT_DOUBTED;
    }
    if (item->action != TXN_MARK && item->action != TXN_LOCK)
        return;
    item->sent = stored_intent_encode(&item->intent);
    if (!item->sent.owner) {
        item->action = TXN_NOTHING;
        item->error = AREG_ENOMEM;
        txn_op_fail(op, AREG_ENOMEM, "out of memory");
    }
}

/* A clean-up goes on after a failure, so that a shard that is down does not keep the other keys locked. */
static bool is_given_up(const struct txn_op *op)
{
    return !op->is_settled && (op->is_stopped || (op->txn && op->result.error));
}

/* Go to the next action to hand out, or to a round that has one. */
static void advance(struct txn_op *op)
{
    while (op->then) {
        for (; op->next_index < op->item_count; op->next_index++) {
            struct txn_item *item = &op->items[op->next_index];
            if (item->action != TXN_NOTHING && !is_given_up(op))
                return;
            if (item->action != TXN_NOTHING)
                item->error = AREG_ECANCELED;
            slice_unref(&item->sent);
        }
        if (op->running_count > 0)
            return;
        txn_then_fn *then = op->then;
        op->then = NULL;
        then(op);
        op->next_index = 0;
        for (struct txn_item *item = op->items; item < txn_items_end(op); item++)
            begin_action(op, item);
    }
}

struct txn_op *txn_op_begin(struct txn_op *op, txn_then_fn *first)
{
    op->then = first;
    advance(op);
    return op;
}

/* ---------------------------------------------------------------- handing out */

static struct client_op write_of(const struct txn_value *value)
{
    return (struct client_op){.kind = value->exists ? CLIENT_PUT : CLIENT_DEL,
                              .access = {.value = value->bytes, .ttl_ms = value->ttl_ms}};
}

static bool has_other_locks(const struct txn_op *op, const struct txn_item *item)
{
    for (const struct txn_item *other = op->items; other < op->items + op->item_count; other++)
        if (other != item && (other->action == TXN_LOCK || other->lock != TXN_UNLOCKED))
            return true;
    return false;
}

static struct client_op write_on_version(const struct txn_op *op, const struct txn_item *item)
{
    const struct stored_intent *intent = &item->intent;
    /* Locks that follow each other would keep the hosts from deleting the key, so the rollback does that. */
    if (item->action == TXN_RESTORE && intent->old.ttl_ms == TTL_MS_OVER)
        return (struct client_op){
            .kind = CLIENT_DEL,
            .access = {
                .is_conditional = true, .is_on_version = true, .expected_tag = item->version, .hold.passes = true}};
    struct client_op write = {
        .kind = CLIENT_PUT,
        .access = {.value = item->sent, .intent = {.timer_ms = item->timer_ms, .was_absent = !intent->old.exists}}};
    if (item->action == TXN_APPLY || item->action == TXN_RESTORE)
        write = write_of(item->action == TXN_APPLY ? &intent->next : &intent->old);
    write.access.is_conditional = write.access.is_on_version = write.access.is_zero_exact =
        write.access.has_visible_tag = true;
    write.access.expected_tag = item->version;
    write.access.visible_tag = item->action == TXN_APPLY ? lock_version(item) : item->old_tag;
    write.access.is_unlocking = write.kind == CLIENT_PUT && (item->action != TXN_LOCK || op->needs_no_room);
    /* A call with a hold may be waiting for the other locks. */
    write.access.hold.yields = item->action == TXN_LOCK && has_other_locks(op, item);
    write.access.hold.passes = item->action != TXN_LOCK;
    return write;
}

static struct client_op operation_of(const struct txn_op *op, const struct txn_item *item)
{
    if (item->action == TXN_GET || item->action == TXN_INSPECT)
        return (struct client_op){.kind = CLIENT_GET, .access.sees_intents = item->action == TXN_INSPECT};
    if (item->action == TXN_STAT || item->action == TXN_CHECK)
        return (struct client_op){.kind = CLIENT_STAT, .access.sees_intents = item->action == TXN_CHECK};
    if (item->action != TXN_WRITE)
        return write_on_version(op, item);
    struct client_op write = write_of(&item->key->next);
    write.access.is_conditional = write.access.is_zero_exact = item->is_known;
    write.access.expected_tag = item->known.tag;
    return write;
}

static bool has_next(const struct txn_op *op)
{
    return op->then && op->next_index < op->item_count && op->running_count < TXN_SLOT_COUNT;
}

static bool offer(const struct txn_op *op, struct client_op *next, unsigned *slot)
{
    if (!has_next(op))
        return false;
    const struct txn_item *item = &op->items[op->next_index];
    for (*slot = 0; op->slots[*slot];)
        ++*slot;
    *next = operation_of(op, item);
    next->key = item->name;
    next->access.least_pool = POOL_TRANSACTIONAL;
    next->access.is_stored = true;
    if (item->action == TXN_LOCK || item->action == TXN_WRITE)
        next->access.tag_floor = item->key->tag_floor;
    next->access.may_trail = op->txn && op->is_settled && item == op->primary && item->action == TXN_APPLY;
    return true;
}

static void hand_out(struct txn_op *op, unsigned slot)
{
    op->slots[slot] = &op->items[op->next_index++];
    op->running_count++;
    advance(op);
}

/* ---------------------------------------------------------------- outcomes */

static void shorten_ttl(struct txn_value *value, uint64_t age_ms)
{
    if (value->ttl_ms > 0)
        value->ttl_ms -= u64_min(age_ms, value->ttl_ms - TTL_MS_OVER);
}

/* Keep the intent only if it is of this try. Any writer may have forged it, so the memory is limited. */
static enum areg_error note_intent(struct txn_op *op, struct txn_item *item, const struct client_done *done)
{
    struct stored_intent *intent = &item->intent;
    const bool takes_any = !op->has_id || (PLANTED(PLANT_TXN_APPLIES_ANY_INTENT) && item > op->items + 1 && !op->txn);
    if (!stored_intent_decode(item->name, item->found, intent) ||
        tag_compare(tag_max(intent->lock_version, done->tag), done->version) > 0 ||
        !(takes_any || (intent->id == op->id && slice_equal(intent->primary, op->primary_name)))) {
        slice_unref(&item->found);
        return AREG_OK;
    }
    op->inspected_bytes += intent->old.bytes.bytes + intent->next.bytes.bytes;
    if (op->inspected_bytes > TXN_VALUE_BYTES_MAX) {
        slice_unref(&item->found);
        return AREG_ECORRUPT;
    }
    item->lock = TXN_LOCKED;
    item->version = done->version;
    item->old_tag = done->tag;
    item->timer_ms = done->intent.timer_ms;
    const uint64_t age_ms = done->ttl_left_ms ? item->timer_ms - u64_min(done->ttl_left_ms, item->timer_ms) : 0;
    shorten_ttl(&intent->old, age_ms);
    shorten_ttl(&intent->next, age_ms);
    return AREG_OK;
}

void txn_op_limit(struct txn_op *op, uint64_t bytes_max)
{
    op->got_bytes_max = bytes_max;
}

static enum areg_error count_bytes(struct txn_op *op, uint64_t bytes)
{
    op->got_bytes += bytes;
    if (op->got_bytes_max == 0 || op->got_bytes <= op->got_bytes_max)
        return AREG_OK;
    char detail[sizeof op->result.detail];
    snprintf(detail, sizeof detail, "the values have more than %" PRIu64 " bytes together", op->got_bytes_max);
    txn_op_fail(op, AREG_ETOOBIG, detail);
    op->result.least_bytes = op->got_bytes;
    return AREG_ETOOBIG;
}

static enum areg_error note_read(struct txn_op *op, struct txn_item *item, const struct client_done *done)
{
    if (item->action == TXN_INSPECT)
        item->lock = TXN_UNLOCKED;
    if (done->error && done->error != AREG_ENOTFOUND)
        return done->error;
    const bool is_intent = done->intent.timer_ms > 0;
    item->seen = (struct txn_sighting){.exists = is_intent ? !done->intent.was_absent : !done->error,
                                       .is_intent = is_intent,
                                       .tag = done->tag,
                                       .version = done->version,
                                       .ttl_left_ms = done->error ? 0 : done->ttl_left_ms};
    if (done->error || !(item->action == TXN_GET || (item->action == TXN_INSPECT && is_intent)))
        return AREG_OK;
    slice_unref(&item->found);
    enum areg_error error = count_bytes(op, done->value_bytes);
    error = error ? error : client_join(done->pieces, done->piece_count, done->value_bytes, &item->found);
    return error || item->action == TXN_GET ? error : note_intent(op, item, done);
}

static enum areg_error note_write(struct txn_op *op, struct txn_item *item, const struct client_done *done)
{
    slice_unref(&item->sent);
    if (item->action == TXN_WRITE && (!done->error || done->error == AREG_EMAYBE))
        item->key->next_tag = done->tag;
    if (item->action == TXN_LOCK && done->error == AREG_EMAYBE)
        item->lock = TXN_MAYBE_LOCKED;
    if (!done->error) {
        item->lock = item->action == TXN_LOCK || item->action == TXN_MARK ? TXN_LOCKED : TXN_UNLOCKED;
        item->version = done->version;
    }
    if (!done->has_yielded)
        return done->error;
    op->txn->has_met_hold = true;
    return AREG_ESTALE;
}

static void take(struct txn_op *op, unsigned slot, const struct client_done *done)
{
    CHECK(slot < TXN_SLOT_COUNT && op->slots[slot]);
    struct txn_item *item = op->slots[slot];
    op->slots[slot] = NULL;
    op->running_count--;
    const bool is_read =
        item->action == TXN_GET || item->action == TXN_STAT || item->action == TXN_CHECK || item->action == TXN_INSPECT;
    item->error = is_read ? note_read(op, item, done) : note_write(op, item, done);
    if (op->txn && done->round_ns_min && (!op->txn->round_ns || done->round_ns_min < op->txn->round_ns))
        op->txn->round_ns = done->round_ns_min;
    /* A stop has come too late, unless it is the reason why the write had no effect. */
    if (op->is_deciding && (!item->error || item->error == AREG_EMAYBE))
        op->result = (struct txn_result){0};
    /* Only the deciding write has an effect that applications can see. */
    if (item->error)
        txn_op_fail(op, item->error == AREG_EMAYBE && !op->is_deciding ? AREG_EUNAVAIL : item->error, done->detail);
    advance(op);
}

const struct txn_result *txn_op_result(const struct txn_op *op)
{
    return op->then ? NULL : &op->result;
}

void txn_op_stop(struct txn_op *op, enum areg_error error)
{
    if (!op->then)
        return;
    txn_op_fail(op, error, "");
    op->is_stopped = true;
    advance(op);
}

bool txn_op_is_freeing(const struct txn_op *op)
{
    return op->is_settled;
}

/* ---------------------------------------------------------------- rule 5 */

/* The primary's intent is the only record of the commit, so it stays while another key may need it. */
static void apply_primary(struct txn_op *op)
{
    op->then = op->after_apply;
    for (const struct txn_item *item = op->items; item < txn_items_end(op); item++) {
        const bool is_excused = (item->error == AREG_EMAYBE && PLANTED(PLANT_TXN_MAYBE_IS_APPLIED)) ||
                                (item->error == AREG_ESTALE && PLANTED(PLANT_TXN_STALE_IS_APPLIED));
        if (item->error && !is_excused)
            return;
    }
    if (op->primary->lock == TXN_LOCKED)
        op->primary->planned = TXN_APPLY;
}

void txn_op_apply(struct txn_op *op)
{
    for (struct txn_item *item = op->items; item < txn_items_end(op); item++)
        if (item->lock == TXN_LOCKED && (item != op->primary || PLANTED(PLANT_TXN_RECORD_DROPPED_EARLY)))
            item->planned = TXN_APPLY;
    op->then = apply_primary;
}

/* ---------------------------------------------------------------- invariants */

/* Rules 4 to 6. */
static void check_commit(const struct txn_op *op, const struct txn_item *item)
{
    const bool is_committed = op->is_settled && op->result.error == AREG_OK;
    if (op->is_deciding && item != op->primary)
        CHECK(item->action == TXN_NOTHING && (!item->key->is_written || item->lock == TXN_LOCKED));
    if (item->action == TXN_LOCK)
        CHECK(item->key->is_written && !op->is_settled);
    if (item->action == TXN_MARK || item->action == TXN_WRITE)
        CHECK(op->is_deciding);
    if (item->action == TXN_APPLY)
        CHECK(op->is_deciding || is_committed);
    if (item->action == TXN_RESTORE)
        CHECK(op->is_settled && !is_committed);
}

/* Rule 7: a host never decides a commit. */
static void check_clean_up(const struct txn_op *op, const struct txn_item *item)
{
    CHECK(item->action != TXN_LOCK && item->action != TXN_WRITE);
    if (item->action == TXN_MARK)
        CHECK(item != op->primary);
    if (item->action == TXN_APPLY)
        CHECK(op->primary->intent.state == INTENT_COMMITTED);
}

static void shape_check(const void *own)
{
    const struct txn_op *op = own;
    unsigned running_count = 0;
    for (unsigned slot = 0; slot < TXN_SLOT_COUNT; slot++)
        running_count += op->slots[slot] != NULL;
    CHECK(running_count == op->running_count);
    /* It has an operation to hand out or to wait for, exactly until it ends. */
    CHECK((running_count > 0 || has_next(op)) == (op->then != NULL));
    for (const struct txn_item *item = op->items; item < op->items + op->item_count; item++)
        (op->txn ? check_commit : check_clean_up)(op, item);
}

/* ---------------------------------------------------------------- the shape */

static bool shape_next(void *op, struct submission *submission)
{
    return offer(op, &submission->op, &submission->slot);
}

static void shape_submitted(void *op, unsigned slot)
{
    hand_out(op, slot);
}

static void shape_refused(void *op, struct machine_time time, const struct submission *submission)
{
    (void)time;
    hand_out(op, submission->slot);
    take(op, submission->slot, &(struct client_done){.error = submission->error});
}

static void shape_take(void *op, struct machine_time time, unsigned slot, struct client_done *done)
{
    (void)time;
    take(op, slot, done);
}

static uint64_t shape_wake_ns(const void *op)
{
    return has_next(op) ? 0 : UINT64_MAX;
}

static bool shape_has_ended(const void *op)
{
    return txn_op_result(op) != NULL;
}

static const struct machine_shape shape = {.next = shape_next,
                                           .submitted = shape_submitted,
                                           .refused = shape_refused,
                                           .take = shape_take,
                                           .wake_ns = shape_wake_ns,
                                           .has_ended = shape_has_ended,
                                           .check = shape_check};

struct runner *txn_op_runner(struct txn_op *op)
{
    return &op->runner;
}
