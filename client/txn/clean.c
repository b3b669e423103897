/*
 * What a host's worker does with a due intent: rule 7 of docs/internals/transactions.md. The first item is the due key,
 * the second its primary, and the rest are the keys that a committed primary lists.
 */
#include "client/txn/op.h"

#include "core/plant.h"

/* The timers of one transaction are due together, so their workers meet. The loser looks again at once. */
enum { RESTART_COUNT_MAX = 3 };

static void inspect_key(struct txn_op *op);
static void judge(struct txn_op *op);

static void end(struct txn_op *op)
{
    const struct txn_item *due = op->items;
    if (op->result.error == AREG_ESTALE && op->restart_count++ < RESTART_COUNT_MAX && !op->is_stopped) {
        op->result = (struct txn_result){0};
        op->due_version = TAG_ZERO;
        op->then = inspect_key;
    } else if (!due->error) {
        op->result.has_applied = due->action == TXN_APPLY;
        op->result.has_rolled_back = due->action == TXN_RESTORE;
    }
}

static void end_with(struct txn_op *op, enum txn_action action)
{
    op->items[0].planned = action;
    op->then = end;
}

static void after_abort(struct txn_op *op)
{
    const enum areg_error error = op->primary->error;
    const bool is_aborted = !error || (error == AREG_EMAYBE && PLANTED(PLANT_TXN_MAYBE_IS_ABORTED));
    end_with(op, is_aborted ? TXN_RESTORE : TXN_NOTHING);
}

static void restore_any(struct txn_op *op)
{
    end_with(op, op->items[0].lock == TXN_LOCKED ? TXN_RESTORE : TXN_NOTHING);
}

static void inspect_primary(struct txn_op *op)
{
    if (op->result.error) {
        op->then = end;
        return;
    }
    if (!PLANTED(PLANT_TXN_DOUBT_READS_ONCE) || op->items[0].action != TXN_MARK)
        op->primary->planned = TXN_INSPECT;
    op->then = judge;
}

static bool is_listed(const struct txn_item *primary, struct slice key)
{
    struct bytes_reader reader = bytes_reader_on(primary->intent.others.at, primary->intent.others.bytes);
    while (reader.left_bytes > 0)
        if (slice_equal(bytes_get_text(&reader), key))
            return true;
    return false;
}

/* The due key is not the primary, which was just read. */
static void judge(struct txn_op *op)
{
    struct txn_item *due = op->items;
    if (op->result.error && !PLANTED(PLANT_TXN_ERROR_MEANS_GONE))
        return;
    op->result = (struct txn_result){0};
    if (op->primary->lock == TXN_LOCKED && is_listed(op->primary, due->name)) {
        if (op->primary->intent.state == INTENT_COMMITTED) {
            end_with(op, TXN_APPLY);
        } else if (PLANTED(PLANT_TXN_ABORT_HERE_ONLY)) {
            end_with(op, TXN_RESTORE);
        } else {
            op->primary->planned = TXN_RESTORE;
            op->then = after_abort;
        }
    } else if (due->intent.state != INTENT_DOUBTED && !PLANTED(PLANT_TXN_NO_DOUBT)) {
        due->planned = TXN_MARK; /* The primary's lock may be under way. */
        op->then = inspect_primary;
    } else if (PLANTED(PLANT_TXN_ROLLBACK_REREADS)) {
        op->has_id = false;
        due->planned = TXN_INSPECT;
        op->then = restore_any;
    } else {
        end_with(op, TXN_RESTORE);
    }
}

static void inspect_others(struct txn_op *op)
{
    const struct slice others = op->primary->intent.others;
    struct bytes_reader reader = bytes_reader_on(others.at, others.bytes);
    for (struct txn_item *item = op->items + 2; reader.left_bytes > 0; item++) {
        item->name = bytes_get_text(&reader);
        item->planned = TXN_INSPECT;
    }
    op->after_apply = end;
    op->then = txn_op_apply;
}

static void after_key(struct txn_op *op)
{
    struct txn_item *due = op->items;
    if (op->result.error || !due->seen.is_intent ||
        (!tag_is_zero(op->due_version) && !tag_equal(due->seen.version, op->due_version)))
        return;
    if (due->lock != TXN_LOCKED) {
        if (!op->has_id)
            txn_op_fail(op, AREG_ECORRUPT, "the key is locked by a malformed intent; run: areg del KEY --force");
        return;
    }
    op->has_id = true;
    op->id = due->intent.id;
    slice_unref(&op->primary_name);
    op->primary_name = slice_ref((struct slice){due->intent.primary.at, due->intent.primary.bytes, due->found.owner});
    op->items[1].name = op->primary_name;
    op->primary = slice_equal(due->name, op->primary_name) ? due : &op->items[1];
    if (op->primary != due)
        inspect_primary(op);
    else if (due->intent.state == INTENT_COMMITTED)
        inspect_others(op);
    else
        end_with(op, TXN_RESTORE);
}

static void inspect_key(struct txn_op *op)
{
    for (struct txn_item *item = op->items; item < txn_items_end(op); item++) {
        slice_unref(&item->found);
        *item = (struct txn_item){0};
    }
    op->inspected_bytes = 0;
    op->items[0].name = op->due_key;
    op->items[0].planned = TXN_INSPECT;
    op->then = after_key;
}

struct txn_op *txn_op_clean(struct slice key, struct tag version)
{
    struct txn_op *op = txn_op_create(NULL, TXN_KEY_COUNT_MAX + 1);
    if (op)
        op->due_key = slice_copy(key);
    if (!op || !op->due_key.owner) {
        txn_op_destroy(op);
        return NULL;
    }
    op->due_version = version;
    return txn_op_begin(op, inspect_key);
}
