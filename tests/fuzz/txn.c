/*
 * Intents and saved transactions. Whatever is accepted encodes to the same bytes again, and neither a clean-up nor a
 * commit crashes or runs on, whatever the registers hold.
 */
#include "client/txn/intent.h"
#include "core/base/check.h"
#include "tests/fuzz/fuzz.h"

enum { STEP_COUNT_MAX = 8 * TXN_KEY_COUNT_MAX };

static const struct slice key = {.at = (const uint8_t *)"k", .bytes = 1};

/* Every write succeeds. An intent is found wherever the operation looks for one. */
static void run(struct txn_op *op, struct slice own, struct slice others)
{
    CHECK(op != NULL);
    const struct machine_time time = {0};
    struct submission next;
    for (unsigned count = 0; runner_hand_out(txn_op_runner(op), time, &next); count++) {
        CHECK(count < STEP_COUNT_MAX);
        const struct slice value = slice_equal(next.op.key, key) ? own : others;
        runner_take_slot(txn_op_runner(op), time, next.slot,
                         &(struct client_done){.tag = {1, 1},
                                               .version = {9, 1},
                                               .intent = {.timer_ms = next.op.access.sees_intents},
                                               .value_bytes = (uint32_t)value.bytes,
                                               .piece_count = 1,
                                               .pieces = {value}});
    }
    CHECK(txn_op_result(op) != NULL);
    txn_op_destroy(op);
}

static void check_same(struct slice again, struct slice value)
{
    CHECK(slice_equal(again, value));
    slice_unref(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    struct slice value = slice_copy(slice_borrow(at, bytes));
    if (!value.owner)
        return 0;
    struct stored_intent intent;
    if (stored_intent_decode(key, value, &intent))
        check_same(stored_intent_encode(&intent), value);
    run(txn_op_clean(key, TAG_ZERO), value, value);
    run(txn_op_clean(key, TAG_ZERO), slice_of(value.owner, 0, bytes / 2),
        slice_of(value.owner, bytes / 2, bytes - bytes / 2));
    struct txn *txn = txn_create();
    CHECK(txn != NULL);
    if (txn_load(txn, slice_borrow(at, bytes)) == AREG_OK) {
        check_same(txn_save(txn), value);
        run(txn_op_commit(txn, 1), value, value);
    }
    txn_destroy(txn);
    slice_unref(&value);
    return 0;
}
