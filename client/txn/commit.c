/* What a client does: rules 1 to 6 of docs/internals/transactions.md. The functions are in reverse order of time. */
#include "client/txn/op.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/plant.h"
#include "core/register/key.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    SPARE_REPLY_BYTES_MAX = 4096,
    BATCH_ROUND_COUNT = 5,   /* a lock takes up to three, and a check and an apply one each */
    PRIMARY_ROUND_COUNT = 2, /* the commit, and the last apply */
};

static void end(struct txn_op *op)
{
    (void)op;
}

static void note_conflict(struct txn_op *op)
{
    txn_op_fail(op, AREG_ESTALE, "");
    if (op->result.error != AREG_ESTALE || (op->txn->has_conflict && op->result.detail[0]))
        return;
    op->result = (struct txn_result){
        .error = AREG_ESTALE,
        .detail = "another client has changed or locked a key of this transaction, or a change of "
                  "the cluster has given an absent key a new tag; it had no effect, so run it again"};
    op->txn->has_conflict = op->txn->locks_smallest_first = true;
}

/* A host has taken this try for crashed, so the next one asks for more time. */
static void note_abort(struct txn_op *op)
{
    if (!op->txn->has_conflict && op->txn->timer_ms < TXN_TIMER_MS_MAX)
        op->txn->timer_ms *= 2;
    note_conflict(op);
    if (op->result.error == AREG_ESTALE)
        snprintf(
            op->result.detail, sizeof op->result.detail,
            "the commit took so long that the hosts undid it; run it again. If that repeats, write smaller values");
}

static bool is_unchanged(const struct txn_item *item)
{
    if (PLANTED(PLANT_TXN_ABSENT_IS_ABSENT) && !item->seen.exists && !item->known.exists)
        return true;
    return tag_equal(item->seen.tag, item->known.tag);
}

/* ---------------------------------------------------------------- rule 1 */

/* Compare the reads of the last round with what was known. The version and the TTL may change under one tag. */
static bool learn(struct txn_op *op)
{
    for (struct txn_item *item = op->items; item < txn_items_end(op) && !op->result.error; item++) {
        if (item->action == TXN_NOTHING)
            continue;
        if (item->is_known && !is_unchanged(item))
            note_conflict(op);
        if (PLANTED(PLANT_TXN_LOCK_ON_TAG) && item->is_known && item->known.ttl_left_ms)
            item->seen.ttl_left_ms = item->known.ttl_left_ms;
        item->known = item->seen;
        item->is_known = true;
        item->is_fetched |= item->action == TXN_GET;
    }
    return !op->result.error;
}

/* Show that all known keys had their tags at one instant: at the last round's only read, or else at its end. */
static void recheck(struct txn_op *op, txn_then_fn *then)
{
    unsigned read_count = 0;
    for (const struct txn_item *item = op->items; item < txn_items_end(op); item++)
        read_count += item->action != TXN_NOTHING;
    for (struct txn_item *item = op->items; item < txn_items_end(op); item++)
        if (item->is_known && read_count > (item->action != TXN_NOTHING) && !PLANTED(PLANT_TXN_NO_RECHECK))
            item->planned = TXN_STAT;
    op->then = then;
}

static void keep_reads(struct txn_op *op)
{
    if (!learn(op))
        return;
    for (struct txn_item *item = op->items; item < txn_items_end(op); item++) {
        struct txn_key *key = item->key;
        key->is_read = item->is_known;
        key->tag = item->known.tag;
        key->version = item->known.version;
        key->old.exists = item->known.exists;
        key->old.ttl_ms = item->known.ttl_left_ms;
        if (item->is_fetched) {
            key->has_old = true;
            key->old.bytes = slice_ref(item->found);
        }
    }
}

static void after_gets(struct txn_op *op)
{
    if (learn(op))
        recheck(op, keep_reads);
}

static void plan_gets(struct txn_op *op)
{
    op->then = after_gets;
}

static struct txn_op *create(struct txn *txn)
{
    struct txn_op *op = txn_op_create(txn, txn->key_count);
    if (!op)
        return NULL;
    for (unsigned i = 0; i < txn->key_count; i++) {
        struct txn_key *key = &txn->keys[i];
        op->items[i] = (struct txn_item){
            .name = key->name,
            .key = key,
            .is_known = key->is_read,
            .known = {
                .exists = key->old.exists, .tag = key->tag, .version = key->version, .ttl_left_ms = key->old.ttl_ms}};
    }
    if (txn->is_spent)
        txn_op_fail(op, AREG_EINVAL, "this transaction has ended; begin a new one");
    if (txn->has_conflict)
        note_conflict(op);
    return op;
}

struct txn_op *txn_op_read(struct txn *txn, const struct slice *keys, size_t key_count)
{
    const unsigned old_count = txn->key_count;
    bool is_wanted[TXN_KEY_COUNT_MAX] = {0};
    const char *detail = NULL;
    enum areg_error error = AREG_OK;
    for (size_t i = 0; i < key_count && !error; i++) {
        struct txn_key *key = NULL;
        error = txn_use(txn, keys[i], &key, &detail);
        if (!error)
            is_wanted[key - txn->keys] = !key->is_written && !key->has_old;
    }
    while (error && txn->key_count > old_count)
        slice_unref(&txn->keys[--txn->key_count].name);
    struct txn_op *op = create(txn);
    if (!op)
        return NULL;
    if (error)
        txn_op_fail(op, error, detail);
    for (unsigned i = 0; i < op->item_count; i++)
        op->items[i].planned = is_wanted[i] ? TXN_GET : TXN_NOTHING;
    return txn_op_begin(op, plan_gets);
}

/* The commit checks all keys, so these reads need not be of one instant. */
static void plan_fetch(struct txn_op *op)
{
    for (struct txn_item *item = op->items; item < txn_items_end(op); item++)
        if (item->key->is_written && !item->key->has_old)
            item->planned = TXN_GET;
        else if (item->is_known)
            item->planned = TXN_STAT;
    op->then = keep_reads;
}

struct txn_op *txn_op_fetch(struct txn *txn)
{
    txn->is_spent = txn->has_conflict = txn->has_met_hold = false;
    for (struct txn_key *key = txn->keys; key < txn->keys + txn->key_count; key++) {
        key->is_blind |= !key->is_read;
        if (key->is_blind) {
            key->is_read = key->has_old = false;
            slice_unref(&key->old.bytes);
        }
    }
    struct txn_op *op = create(txn);
    return op ? txn_op_begin(op, plan_fetch) : NULL;
}

/* ---------------------------------------------------------------- rule 6 */

static void restore_inspected(struct txn_op *op)
{
    for (struct txn_item *item = op->items; item < txn_items_end(op); item++)
        if (item->action == TXN_INSPECT && item->lock == TXN_LOCKED)
            item->planned = TXN_RESTORE;
    op->then = end;
}

static void roll_back(struct txn_op *op)
{
    if (op->result.error == AREG_ESTALE)
        note_conflict(op);
    op->is_settled = true;
    for (struct txn_item *item = op->items; item < txn_items_end(op); item++)
        if (item->lock != TXN_UNLOCKED)
            item->planned = item->lock == TXN_LOCKED ? TXN_RESTORE : TXN_INSPECT;
    op->then = restore_inspected;
}

/* ---------------------------------------------------------------- rules 3 and 4 */

static void after_decision(struct txn_op *op)
{
    op->is_deciding = false;
    if (op->primary->error == AREG_ESTALE) {
        op->primary->lock = TXN_UNLOCKED;
        if (op->primary->action != TXN_WRITE)
            note_abort(op);
    }
    if (op->result.error == AREG_OK) {
        op->is_settled = true;
        op->after_apply = end;
        txn_op_apply(op);
    } else if (op->result.error != AREG_EMAYBE || PLANTED(PLANT_TXN_MAYBE_ROLLS_BACK)) {
        roll_back(op);
    }
}

static void decide(struct txn_op *op, enum txn_action action)
{
    op->is_deciding = true;
    op->primary->planned = action;
    op->then = after_decision;
}

static void after_checks(struct txn_op *op)
{
    for (struct txn_item *item = op->items; item < txn_items_end(op); item++) {
        if (item->lock == TXN_LOCKED)
            item->key->next_tag = item->version;
        if (item->action != TXN_CHECK || item->error)
            continue;
        if (item->key->is_written && !tag_equal(item->seen.version, item->version)) {
            item->lock = TXN_MAYBE_LOCKED;
            note_abort(op);
        }
        const bool is_locked = item->seen.is_intent && !PLANTED(PLANT_TXN_VALIDATE_THROUGH_INTENT);
        if (!item->key->is_written && (is_locked || !is_unchanged(item)))
            note_conflict(op);
    }
    if (op->result.error)
        roll_back(op);
    else
        decide(op, op->others.bytes > 0 ? TXN_MARK : TXN_APPLY);
}

static void check(struct txn_op *op)
{
    for (struct txn_item *item = op->items; item < txn_items_end(op); item++) {
        const bool is_skipped = (item->key->is_written && PLANTED(PLANT_TXN_LOCKS_UNCHECKED)) ||
                                (!item->key->is_written && PLANTED(PLANT_TXN_VALIDATE_FIRST));
        if (item->is_known && item != op->primary && !is_skipped)
            item->planned = TXN_CHECK;
    }
    op->then = after_checks;
}

/* ---------------------------------------------------------------- rule 2 */

/* After a failure, op.c drops the planned checks, and after_checks() rolls back. */
static void lock_rest(struct txn_op *op)
{
    for (struct txn_item *item = op->items; item < txn_items_end(op); item++)
        if (item->key->is_written && item->lock == TXN_UNLOCKED && !op->result.error)
            item->planned = TXN_LOCK;
    op->then = check;
}

static enum areg_error list_others(struct txn_op *op)
{
    size_t bytes = 0;
    for (const struct txn_item *item = op->items; item < txn_items_end(op); item++)
        bytes += item->key->is_written && item != op->primary ? 2 + item->name.bytes : 0;
    if (bytes == 0)
        return AREG_OK;
    struct buffer *buffer = buffer_create(bytes);
    if (!buffer)
        return AREG_ENOMEM;
    op->others = slice_of(buffer, 0, bytes);
    struct bytes_writer writer = bytes_writer_on(buffer_at(buffer), bytes);
    for (const struct txn_item *item = op->items; item < txn_items_end(op); item++)
        if (item->key->is_written && item != op->primary)
            bytes_put_text(&writer, item->name.at, item->name.bytes);
    return AREG_OK;
}

/* Twice the time from the first lock to the last apply, if each batch of keys needs all its rounds. */
static uint64_t expected_ms(const struct txn_op *op)
{
    const uint64_t batch_count = (op->item_count + TXN_SLOT_COUNT - 1) / TXN_SLOT_COUNT;
    return 2 * (batch_count * BATCH_ROUND_COUNT + PRIMARY_ROUND_COUNT) * op->txn->round_ns / MS;
}

/* Large values take longer to send, both for the commit and for a clean-up. */
static uint32_t choose_timer_ms(struct txn_op *op)
{
    uint64_t bytes = 0;
    for (const struct txn_item *item = op->items; item < txn_items_end(op); item++)
        bytes += item->intent.old.bytes.bytes + item->intent.next.bytes.bytes;
    const uint64_t more_ms = bytes * (TXN_TIMER_MS_MAX - TXN_TIMER_MS_MIN) / TXN_VALUE_BYTES_MAX;
    const uint64_t timer_ms = u64_max(expected_ms(op), TXN_TIMER_MS_MIN) * op->txn->timer_ms / TXN_TIMER_MS_MIN;
    return (uint32_t)u64_min(timer_ms + more_ms, TXN_TIMER_MS_MAX);
}

/* The reply in a request key expires, so a small one does not stand in the way of deletes. */
static bool needs_no_room(struct txn_op *op)
{
    bool has_delete = false;
    bool has_reply = false;
    for (const struct txn_item *item = op->items; item < txn_items_end(op); item++) {
        const struct txn_value *old = &item->intent.old;
        const struct txn_value *next = &item->intent.next;
        if (item->key == op->txn->request && next->bytes.bytes <= SPARE_REPLY_BYTES_MAX)
            has_reply = true;
        else if (next->exists && (!old->exists || next->bytes.bytes > old->bytes.bytes))
            return false;
        has_delete |= old->exists && !next->exists;
    }
    return has_delete || !has_reply;
}

static void lock(struct txn_op *op)
{
    int64_t fetched_bytes = 0;
    for (const struct txn_item *item = op->items; item < txn_items_end(op); item++)
        fetched_bytes += (int64_t)item->found.bytes;
    const char *detail = "out of memory";
    enum areg_error error = txn_check_size(op->txn, fetched_bytes, &detail);
    if (error || (error = list_others(op))) {
        txn_op_fail(op, error, detail);
        return;
    }
    op->primary_name = slice_ref(op->primary->name);
    bool wants_first = op->txn->locks_smallest_first;
    for (struct txn_item *item = op->items; item < txn_items_end(op); item++) {
        if (!item->key->is_written)
            continue;
        item->intent = (struct stored_intent){
            .id = op->id,
            .primary = op->primary_name,
            .others = item == op->primary ? op->others : (struct slice){0},
            .old = {item->known.exists, item->is_fetched ? item->found : item->key->old.bytes, item->known.ttl_left_ms},
            .next = item->key->next};
        item->version = item->known.version;
        item->old_tag = item->known.tag;
        item->planned = wants_first ? TXN_LOCK : TXN_NOTHING;
        wants_first = false;
    }
    op->needs_no_room = needs_no_room(op);
    const uint32_t timer_ms = choose_timer_ms(op);
    for (struct txn_item *item = op->items; item < txn_items_end(op); item++)
        item->timer_ms = timer_ms;
    op->then = lock_rest;
}

/* ---------------------------------------------------------------- before the locks */

static const struct txn_item *find_unmet(struct txn_op *op)
{
    for (const struct txn_item *item = op->items; item < txn_items_end(op); item++)
        if (item->key->is_expected && !txn_meets(item->key->expected_tag, item->known.exists, item->known.tag))
            return item;
    return NULL;
}

/* An expectation fails only beside reads that still hold. A copy of the same request may have committed meanwhile. */
static void end_without_writes(struct txn_op *op)
{
    const struct txn_item *unmet = learn(op) ? find_unmet(op) : NULL;
    if (!unmet)
        return;
    char name[KEY_TEXT_BYTES];
    op->result.error = AREG_ESTALE;
    snprintf(op->result.detail, sizeof op->result.detail, "the key \"%s\" %s, so the transaction had no effect",
             key_print(unmet->name, name),
             tag_is_zero(unmet->key->expected_tag) ? "exists" : "does not have the expected tag");
}

static bool is_alone(struct txn_op *op)
{
    for (const struct txn_item *item = op->items; item < txn_items_end(op); item++)
        if (item != op->primary && (item->key->is_read || item->key->is_expected || item->key->is_written))
            return false;
    return true;
}

static void after_fetching(struct txn_op *op)
{
    if (!learn(op))
        return;
    if (!op->primary || find_unmet(op))
        recheck(op, end_without_writes);
    else if (is_alone(op))
        decide(op, TXN_WRITE);
    else
        lock(op);
}

static void fetch(struct txn_op *op)
{
    const bool needs_locks = !is_alone(op);
    for (struct txn_item *item = op->items; item < txn_items_end(op); item++) {
        const struct txn_key *key = item->key;
        /* A rollback restores the time that was left, so that must not be from long ago. */
        const bool needs_ttl = needs_locks && key->is_written && key->old.ttl_ms;
        if (needs_locks && key->is_written && !key->has_old)
            item->planned = TXN_GET;
        else if (needs_ttl || (key->is_expected && !key->is_read) ||
                 (PLANTED(PLANT_TXN_VALIDATE_FIRST) && key->is_read))
            item->planned = TXN_STAT;
    }
    op->then = after_fetching;
}

static int compare_items(const void *a, const void *b)
{
    return slice_compare(((const struct txn_item *)a)->name, ((const struct txn_item *)b)->name);
}

struct txn_op *txn_op_commit(struct txn *txn, uint64_t random_seed)
{
    struct txn_op *op = create(txn);
    if (!op)
        return NULL;
    txn->is_spent = true;
    qsort(op->items, op->item_count, sizeof op->items[0], compare_items);
    for (struct txn_item *item = op->items; item < txn_items_end(op); item++)
        if (txn->request ? item->key == txn->request : item->key->is_written && !op->primary)
            op->primary = item;
    op->has_id = true;
    op->id = PLANTED(PLANT_TXN_OWN_ID) && txn->request ? key_hash(txn->request->name) : random_seed;
    return txn_op_begin(op, fetch);
}
