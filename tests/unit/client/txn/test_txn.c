/* One transaction at a time, on registers in memory: limits, stored forms, and the outcome of each failure. */
#include "client/txn/intent.h"
#include "core/ablation.h"
#include "core/plant.h"
#include "tests/unit/client/txn/registers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum plant plant_active;
unsigned ablations_active;

static struct registers registers;
static struct txn *txn;
static const char *detail;

static int begin(void **)
{
    txn = txn_create();
    registers_put(&registers, "x", text("old x"));
    registers_put(&registers, "y", text("old y"));
    return 0;
}

static int clear(void **)
{
    txn_destroy(txn);
    registers_clear(&registers, 0, 255);
    plant_active = PLANT_NONE;
    return 0;
}

static void begin_anew(void)
{
    clear(NULL);
    begin(NULL);
}

static enum areg_error put_bytes(const char *key, struct slice value)
{
    return txn_write(txn, text(key), (struct txn_value){.exists = true, .bytes = value}, &detail);
}

static void put(const char *key, const char *value)
{
    assert_int_equal(put_bytes(key, text(value)), AREG_OK);
}

static enum areg_error read_key(const char *key)
{
    const struct slice name = text(key);
    return registers_run(&registers, txn_op_read(txn, &name, 1)).error;
}

static enum areg_error commit(void)
{
    return registers_run(&registers, txn_op_commit(txn, 7)).error;
}

static struct txn_result clean(const char *key)
{
    return registers_run(&registers, txn_op_clean(text(key), registers.cells[(uint8_t)key[0]].version));
}

static bool holds(char key, const char *value)
{
    const struct cell *cell = &registers.cells[(uint8_t)key];
    return cell->exists && !cell->intent.timer_ms && slice_equal(cell->value, text(value));
}

/* After these steps, the first two have read x and y, and the next two have locked them. */
static struct txn_op *commit_both_for(unsigned step_count)
{
    put("x", "new x");
    put("y", "new y");
    struct txn_op *op = txn_op_commit(txn, 7);
    assert_int_equal(registers_step(&registers, op, step_count), step_count);
    return op;
}
enum { LOCKED_STEP_COUNT = 4, CHECKED_STEP_COUNT, COMMITTED_STEP_COUNT, ALL_STEP_COUNT = 8 };

static void a_transaction_reads_its_own_writes(void **)
{
    struct tag tag;
    assert_null(txn_get(txn, text("x"), &tag));
    assert_int_equal(read_key("x"), AREG_OK);
    assert_true(slice_equal(txn_get(txn, text("x"), &tag)->bytes, text("old x")));
    assert_true(tag_equal(tag, registers.cells['x'].tag));
    put("x", "");
    assert_int_equal(txn_write(txn, text("y"), (struct txn_value){0}, &detail), AREG_OK);
    assert_true(txn_get(txn, text("x"), &tag)->exists && !txn_get(txn, text("y"), &tag)->exists);
    assert_true(holds('x', "old x"));
    assert_int_equal(commit(), AREG_OK);
    assert_true(holds('x', "") && !registers.cells['y'].exists);
    assert_int_equal(commit(), AREG_EINVAL);
}

static void one_key_alone_takes_one_write(void **)
{
    assert_int_equal(read_key("x"), AREG_OK);
    put("x", "new x");
    struct txn_op *op = txn_op_commit(txn, 7);
    assert_int_equal(registers_step(&registers, op, 9), 1);
    assert_int_equal(registers_run(&registers, op).error, AREG_OK);
    assert_true(holds('x', "new x"));
}

static void a_conflict_in_a_read_also_fails_the_commit(void **)
{
    assert_int_equal(read_key("x"), AREG_OK);
    registers_put(&registers, "x", text("other"));
    assert_int_equal(read_key("y"), AREG_ESTALE);
    put("z", "new z");
    assert_int_equal(commit(), AREG_ESTALE);
    assert_true(txn->has_conflict && !registers.cells['z'].exists);
}

static void a_failed_expectation_is_a_conflict_only_beside_a_stale_read(void **)
{
    for (unsigned is_stale = 0; is_stale < 2; is_stale++, txn_reset(txn)) {
        assert_int_equal(read_key("r"), AREG_OK);
        assert_int_equal(txn_expect(txn, text("x"), TAG_ZERO, &detail), AREG_OK);
        put("y", "new y");
        if (is_stale)
            registers_put(&registers, "r", text("reply"));
        assert_int_equal(commit(), AREG_ESTALE);
        assert_int_equal(txn->has_conflict, is_stale);
    }
    assert_int_equal(read_key("y"), AREG_OK);
    assert_int_equal(txn_expect(txn, text("y"), TAG_ZERO, &detail), AREG_ESTALE);
    assert_int_equal(txn_expect(txn, text("x"), registers.cells['x'].tag, &detail), AREG_OK);
    assert_int_equal(txn_expect(txn, text("z"), TAG_ZERO, &detail), AREG_OK);
    put("z", "new z");
    assert_int_equal(commit(), AREG_OK);
    assert_true(holds('y', "old y") && holds('z', "new z"));
}

static void the_largest_transaction_runs_in_32_slots_and_hosts_complete_it(void **)
{
    for (unsigned i = 1; i <= TXN_KEY_COUNT_MAX; i++)
        put((char[]){(char)i, 0}, "new");
    assert_int_equal(put_bytes("\xff", text("new")), AREG_ETOOBIG);
    assert_int_equal(read_key("\xff"), AREG_ETOOBIG);
    struct txn_op *op = txn_op_commit(txn, 7);
    while (!txn_op_is_freeing(op)) {
        struct client_op steps[TXN_SLOT_COUNT + 1];
        unsigned count = 0;
        for (unsigned slot = 0; hand_out(op, &steps[count], &slot); count++)
            assert_true(slot == count && slot < TXN_SLOT_COUNT);
        assert_true(count == 1 || count >= TXN_SLOT_COUNT - 1);
        for (unsigned slot = 0; slot < count; slot++) {
            struct client_done done = registers_perform(&registers, &steps[slot]);
            pass_outcome(op, slot, &done);
        }
    }
    txn_op_destroy(op);
    assert_true(clean("\1").has_applied);
    for (unsigned i = 1; i <= TXN_KEY_COUNT_MAX; i++)
        assert_true(holds((char)i, "new"));
}

static void old_and_new_values_count_for_the_limit_before_any_effect(void **)
{
    struct slice large = slice_of(buffer_create(TXN_VALUE_BYTES_MAX), 0, TXN_VALUE_BYTES_MAX);
    memset(buffer_at(large.owner), 0, large.bytes);
    assert_int_equal(put_bytes("x", large), AREG_OK);
    assert_int_equal(put_bytes("z", text("1")), AREG_ETOOBIG);
    put("z", "");
    assert_int_equal(commit(), AREG_ETOOBIG);
    assert_true(registers.cells['x'].version.z == 1 && registers.cells['z'].version.z == 0);
    txn_reset(txn);
    large.bytes -= strlen("old x");
    assert_int_equal(put_bytes("x", large), AREG_OK);
    put("z", "");
    struct txn_op *op = txn_op_commit(txn, 7);
    registers_step(&registers, op, COMMITTED_STEP_COUNT);
    txn_op_destroy(op);
    assert_true(clean("x").has_applied);
    assert_true(slice_equal(registers.cells['x'].value, large) && holds('z', ""));
    slice_unref(&large);
}

static void each_failure_of_each_step_has_a_true_outcome(void **)
{
    const enum areg_error errors[] = {AREG_EUNAVAIL, AREG_EFULL, AREG_EACCES, AREG_ENOMEM};
    for (unsigned i = 0; i < ALL_STEP_COUNT * 4; i++, begin_anew()) {
        struct txn_op *op = commit_both_for(i / 4);
        struct client_op step;
        unsigned slot = 0;
        assert_true(hand_out(op, &step, &slot));
        assert_int_equal(step.access.is_unlocking, step.kind == CLIENT_PUT); /* No value grows. */
        pass_outcome(op, slot, &(struct client_done){.error = errors[i % 4], .detail = "why"});
        const struct txn_result result = registers_run(&registers, op);
        if (i / 4 < COMMITTED_STEP_COUNT) {
            assert_int_equal(result.error, errors[i % 4]);
            assert_string_equal(result.detail, "why");
            assert_true(holds('x', "old x") && holds('y', "old y") && !txn->has_conflict);
        } else {
            assert_int_equal(result.error, AREG_OK);
            assert_true(clean("x").has_applied && holds('x', "new x") && holds('y', "new y"));
        }
    }
}

static void a_cancellation_frees_even_a_lock_of_unknown_outcome(void **)
{
    for (unsigned count = 0; count < COMMITTED_STEP_COUNT; count++, begin_anew()) {
        struct txn_op *op = commit_both_for(count);
        struct client_op step;
        unsigned slot = 0;
        assert_true(hand_out(op, &step, &slot));
        txn_op_stop(op, AREG_ECANCELED);
        const enum areg_error outcome = count == CHECKED_STEP_COUNT ? AREG_EMAYBE : AREG_ECANCELED;
        registers_perform(&registers, &step);
        pass_outcome(op, slot, &(struct client_done){.error = is_write(&step) ? AREG_EMAYBE : AREG_ECANCELED});
        assert_int_equal(registers_run(&registers, op).error, outcome);
        if (outcome == AREG_EMAYBE)
            assert_true(clean("y").has_applied && clean("x").has_applied);
        else
            assert_true(holds('x', "old x") && holds('y', "old y"));
    }
}

static void each_abort_by_a_host_doubles_the_timer_up_to_its_limit(void **)
{
    for (unsigned i = 0; i < 5; i++, txn_reset(txn)) {
        struct txn_op *op = commit_both_for(LOCKED_STEP_COUNT + i % 2);
        assert_int_equal(registers.cells['y'].intent.timer_ms, i < 3 ? 1000U << i : 8000);
        assert_true(clean("y").has_rolled_back);
        const struct txn_result result = registers_run(&registers, op);
        assert_int_equal(result.error, AREG_ESTALE);
        assert_non_null(strstr(result.detail, "the hosts undid it"));
        assert_true(txn->has_conflict && holds('x', "old x") && holds('y', "old y"));
    }
}

static void the_timer_of_each_key_grows_with_all_values(void **)
{
    static const uint8_t large[TXN_VALUE_BYTES_MAX / 2];
    assert_int_equal(put_bytes("z", slice_borrow(large, sizeof large)), AREG_OK);
    txn_op_destroy(commit_both_for(6));
    assert_int_equal(registers.cells['y'].intent.timer_ms, (TXN_TIMER_MS_MIN + TXN_TIMER_MS_MAX) / 2);
}

static void after_a_conflict_the_smallest_key_is_locked_alone(void **)
{
    struct txn_op *op = commit_both_for(2);
    registers_put(&registers, "y", text("other"));
    assert_int_equal(registers_run(&registers, op).error, AREG_ESTALE);
    txn_reset(txn);
    assert_int_equal(txn_write_request(txn, text("z"), (struct txn_value){.exists = true}, &detail), AREG_OK);
    op = commit_both_for(3);
    struct client_op step;
    unsigned slot = 0;
    assert_true(hand_out(op, &step, &slot));
    assert_true(slice_equal(step.key, text("x")) && step.access.intent.timer_ms == TXN_TIMER_MS_MIN);
    assert_false(hand_out(op, &step, &slot));
    txn_op_destroy(op);
}

static void a_rollback_keeps_a_renewal_since_the_read(void **)
{
    struct cell *lease = &registers.cells['x'];
    for (unsigned is_planted = 0; is_planted < 2; is_planted++, begin_anew()) {
        plant_active = is_planted ? PLANT_TXN_LOCK_ON_TAG : PLANT_NONE;
        const struct tag tag = lease->tag;
        lease->ttl_ms = 100;
        assert_int_equal(read_key("x"), AREG_OK);
        lease->ttl_ms = 9000;
        lease->version.z++;
        txn_op_destroy(commit_both_for(LOCKED_STEP_COUNT));
        assert_true(clean("x").has_rolled_back && tag_equal(lease->tag, tag));
        assert_int_equal(lease->ttl_ms, is_planted ? 100 : 9000);
    }
}

static void a_clean_up_takes_the_age_of_the_intent_from_the_ttl(void **)
{
    struct cell *session = &registers.cells['x'];
    session->ttl_ms = 9000;
    txn_op_destroy(commit_both_for(LOCKED_STEP_COUNT));
    session->ttl_ms = 1; /* of the intent's timer */
    assert_true(clean("x").has_rolled_back);
    assert_int_equal(session->ttl_ms, 9000 - (TXN_TIMER_MS_MIN - 1));
}

static void a_rollback_deletes_a_key_whose_ttl_is_over(void **)
{
    struct cell *session = &registers.cells['x'];
    for (uint64_t left_ms = 2; left_ms > 0; left_ms--, begin_anew()) {
        const struct tag tag = session->tag;
        session->ttl_ms = left_ms;
        txn_op_destroy(commit_both_for(LOCKED_STEP_COUNT));
        assert_true(clean("x").has_rolled_back);
        assert_true(session->exists == (left_ms == 2) && tag_equal(session->tag, tag) == session->exists);
    }
}

static void a_worker_frees_the_keys_that_it_can_reach(void **)
{
    put("z", "new z");
    txn_op_destroy(commit_both_for(9));
    struct txn_op *op = txn_op_clean(text("x"), TAG_ZERO);
    registers_step(&registers, op, 1);
    struct client_op step;
    unsigned slot = 0;
    assert_true(hand_out(op, &step, &slot));
    pass_outcome(op, slot, &(struct client_done){.error = AREG_EUNAVAIL});
    assert_int_equal(registers_run(&registers, op).error, AREG_EUNAVAIL);
    assert_true(holds('z', "new z") && registers.cells['x'].intent.timer_ms);
    assert_true(clean("x").has_applied && holds('y', "new y"));
}

static void an_old_timer_leaves_a_new_intent_alone(void **)
{
    const struct tag old_version = registers.cells['x'].version;
    struct txn_op *op = commit_both_for(LOCKED_STEP_COUNT);
    assert_int_equal(registers_run(&registers, txn_op_clean(text("x"), old_version)).error, AREG_OK);
    assert_int_equal(registers_run(&registers, op).error, AREG_OK);
}

static void forge(const char *key, struct stored_intent intent)
{
    struct slice value = stored_intent_encode(&intent);
    registers_put(&registers, key, value);
    registers.cells[(uint8_t)key[0]].intent.timer_ms = 1;
    slice_unref(&value);
}

static void a_forged_intent_affects_only_its_own_key(void **)
{
    struct txn_op *op = commit_both_for(LOCKED_STEP_COUNT);
    forge("a", (struct stored_intent){.id = 7, .primary = text("x")});
    assert_true(clean("a").has_rolled_back);
    struct stored_intent primary = {INTENT_COMMITTED, 7, {1, 1}, text("b"), slice_borrow("\1\0x\1\0y", 6), {0}, {0}};
    forge("b", primary);
    assert_true(clean("b").has_applied);
    forge("c", primary);
    assert_int_equal(clean("c").error, AREG_ECORRUPT);
    primary.lock_version.z = 99;
    forge("b", primary);
    assert_int_equal(clean("b").error, AREG_ECORRUPT);
    assert_true(registers.cells['x'].version.z == 2 && registers.cells['y'].version.z == 2);
    assert_int_equal(registers_run(&registers, op).error, AREG_OK);
}

static void the_stored_form_of_version_1_is_written(void **)
{
    static const char stored[] = "aregint\1"
                                 "\1"
                                 "\7\0\0\0\0\0\0\0"
                                 "\2\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0"
                                 "\1\0x"
                                 "\3\0\0\0\1\0y"
                                 "\1\0\0\0\0\0\0\0\0\5\0\0\0old x"
                                 "\1\0\0\0\0\0\0\0\0\5\0\0\0new x";
    txn_op_destroy(commit_both_for(COMMITTED_STEP_COUNT));
    assert_true(slice_equal(registers.cells['x'].value, slice_borrow(stored, sizeof stored - 1)));
    struct stored_intent intent;
    for (size_t bytes = 0; bytes <= sizeof stored; bytes++)
        assert_int_equal(stored_intent_decode(text("x"), slice_borrow(stored, bytes), &intent),
                         bytes == sizeof stored - 1);
}

static void a_loaded_transaction_commits_only_if_its_reads_still_hold(void **)
{
    for (unsigned i = 0; i < 3; i++, begin_anew()) {
        assert_int_equal(read_key("x"), AREG_OK);
        assert_int_equal(read_key("y"), AREG_OK);
        put("x", "new x");
        struct slice saved = txn_save(txn);
        txn_reset(txn);
        for (size_t bytes = 0; bytes < saved.bytes; bytes++)
            assert_int_equal(txn_load(txn, slice_borrow(saved.at, bytes)), AREG_EINVAL);
        assert_int_equal(txn_load(txn, slice_borrow(saved.at, saved.bytes)), AREG_OK);
        slice_unref(&saved);
        const struct txn_value reply = {.exists = true, .bytes = text("reply"), .ttl_ms = 5};
        assert_int_equal(txn_write_request(txn, text("z"), reply, &detail), AREG_OK);
        if (i > 0)
            registers_put(&registers, i == 1 ? "x" : "y", text("other"));
        assert_int_equal(commit(), i > 0 ? AREG_ESTALE : AREG_OK);
        assert_int_equal(holds('x', "new x") && holds('z', "reply") && registers.cells['z'].ttl_ms == 5, i == 0);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, clear)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_transaction_reads_its_own_writes),
        TEST(one_key_alone_takes_one_write),
        TEST(a_conflict_in_a_read_also_fails_the_commit),
        TEST(a_failed_expectation_is_a_conflict_only_beside_a_stale_read),
        TEST(the_largest_transaction_runs_in_32_slots_and_hosts_complete_it),
        TEST(old_and_new_values_count_for_the_limit_before_any_effect),
        TEST(each_failure_of_each_step_has_a_true_outcome),
        TEST(a_cancellation_frees_even_a_lock_of_unknown_outcome),
        TEST(each_abort_by_a_host_doubles_the_timer_up_to_its_limit),
        TEST(the_timer_of_each_key_grows_with_all_values),
        TEST(after_a_conflict_the_smallest_key_is_locked_alone),
        TEST(a_rollback_keeps_a_renewal_since_the_read),
        TEST(a_clean_up_takes_the_age_of_the_intent_from_the_ttl),
        TEST(a_rollback_deletes_a_key_whose_ttl_is_over),
        TEST(a_worker_frees_the_keys_that_it_can_reach),
        TEST(an_old_timer_leaves_a_new_intent_alone),
        TEST(a_forged_intent_affects_only_its_own_key),
        TEST(the_stored_form_of_version_1_is_written),
        TEST(a_loaded_transaction_commits_only_if_its_reads_still_hold),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
