/* Queues with partitions: races with a delete, the cost of waiting, and commits beside a partition that is down. */
#include "calm.h"
#include "client/call/coordination/transaction_state.h"
#include "plant_find.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { ROUND_NS = 200 * US };

/** The outcome of a call. */
struct seen {
    bool has_ended;
    enum areg_error error;
    size_t partition_key_count; /* of a listing */
    uint64_t end_ns;
};

static void note(struct sim *sim, struct sim_call *call)
{
    struct seen *seen = call->state;
    const struct areg_call *result = &call->machine.result;
    for (size_t i = 0; call->machine.request.kind == AREG_CALL_LIST && i < result->count; i++)
        seen->partition_key_count +=
            partition_of_key(slice_borrow(result->keys[i].key, result->keys[i].key_bytes)).count > 0;
    seen->has_ended = result->state == AREG_CALL_ENDED;
    seen->error = result->error;
    seen->end_ns = sim->now_ns;
}

static void begin(struct calm *calm, uint32_t client_index, struct areg_call_request request, struct seen *seen)
{
    static const struct call_subject subject = {.check = note};
    *seen = (struct seen){0};
    request.key = request.key ? request.key : "mail";
    request.timeout_ms = 5000;
    calls_begin_given(calm->sim, client_index, &subject, seen, &request);
}

static void await(struct calm *calm, const struct seen *seen)
{
    for (unsigned i = 0; i < 20000 && !seen->has_ended; i++)
        calm_idle(calm, MS);
    assert_true(seen->has_ended);
}

static struct seen run(struct calm *calm, struct areg_call_request request)
{
    struct seen seen;
    begin(calm, 1, request, &seen);
    await(calm, &seen);
    return seen;
}

static void init(struct calm *calm, uint32_t partition_count)
{
    calm_init(calm, &(struct calm_options){.code = "repl:1",
                                           .pool = SIM_POOL_DECIDED,
                                           .is_transactional = true,
                                           .has_transactions = true,
                                           .client_count = 2});
    const struct areg_call_request push = {
        .kind = AREG_CALL_QUEUE_PUSH, .partition_count = partition_count, .delay_ms = 3600 * 1000};
    assert_int_equal(run(calm, push).error, AREG_OK);
}

static void hold_client(struct calm *calm)
{
    for (enum message_kind kind = MESSAGE_GET_TAG; kind <= MESSAGE_PUT_DATA; kind++)
        calm_hold(calm, kind, 1);
    calm_hold(calm, MESSAGE_CLAIM, 1);
}

static struct areg_txn *order_with_job(void)
{
    struct areg_txn *txn;
    assert_int_equal(transaction_create(NULL, (struct slice){0}, &txn), AREG_OK);
    assert_int_equal(transaction_put(txn, "order", 5, "", 0, 0), AREG_OK);
    assert_int_equal(transaction_push(txn, slice_borrow("mail", 4), (struct slice){0}, &(struct areg_push_options){0}),
                     AREG_OK);
    return txn;
}

/* ---------------------------------------------------------------- deletes */

/* The push stands still after each of its rounds, for the whole delete. */
static void a_push_beside_a_delete_leaves_no_partition_without_a_root(void **)
{
    for (unsigned i = 0; i < 2 * 12; i++) {
        struct calm calm;
        struct seen pushed;
        struct areg_txn *txn = i % 2 ? order_with_job() : NULL;
        init(&calm, 16);
        begin(&calm, 0,
              txn ? (struct areg_call_request){.kind = AREG_CALL_TXN_COMMIT, .key = "", .txn = txn}
                  : (struct areg_call_request){.kind = AREG_CALL_QUEUE_PUSH},
              &pushed);
        calm_idle(&calm, (uint64_t)(i / 2) * ROUND_NS + ROUND_NS / 2);
        hold_client(&calm);
        assert_int_equal(run(&calm, (struct areg_call_request){.kind = AREG_CALL_QUEUE_DELETE}).error, AREG_OK);
        calm_release(&calm);
        await(&calm, &pushed);
        assert_int_equal(pushed.error, AREG_OK);
        assert_int_equal(run(&calm, (struct areg_call_request){.kind = AREG_CALL_LIST}).partition_key_count, 0);
        transaction_unref(txn);
        sim_destroy(calm.sim);
    }
}

/* A queue that is left must have its job. */
static void a_slow_delete_removes_all_of_the_next_queue_or_nothing(void **)
{
    const struct areg_call_request delete = {.kind = AREG_CALL_QUEUE_DELETE};
    for (unsigned round_count = 0; round_count < 14; round_count++) {
        struct calm calm;
        struct seen deleted;
        init(&calm, 2);
        begin(&calm, 0, delete, &deleted);
        calm_idle(&calm, (uint64_t)round_count * ROUND_NS + ROUND_NS / 2);
        hold_client(&calm);
        assert_int_equal(run(&calm, delete).error, AREG_OK);
        const struct areg_call_request push = {.kind = AREG_CALL_QUEUE_PUSH, .partition_count = 2};
        assert_int_equal(run(&calm, push).error, AREG_OK);
        calm_release(&calm);
        await(&calm, &deleted);
        assert_int_equal(deleted.error, AREG_OK);
        assert_int_equal(run(&calm, (struct areg_call_request){.kind = AREG_CALL_GET}).error,
                         run(&calm, (struct areg_call_request){.kind = AREG_CALL_QUEUE_TAKE}).error);
        sim_destroy(calm.sim);
    }
}

/* The next queue has the mark of a delete that was interrupted. */
static void a_slow_delete_removes_a_later_root_only_after_its_partitions(void **)
{
    const struct areg_call_request delete = {.kind = AREG_CALL_QUEUE_DELETE};
    struct slice root = stored_root_encode((struct stored_root){.partition_count = 2, .is_deleting = true});
    const struct areg_call_request refill[] = {delete,
                                               {.kind = AREG_CALL_QUEUE_PUSH, .partition_count = 2},
                                               {.kind = AREG_CALL_PUT, .data = root.at, .data_bytes = root.bytes}};
    for (unsigned round_count = 0; round_count < 14; round_count++) {
        struct calm calm;
        struct seen deleted;
        init(&calm, 2);
        begin(&calm, 0, delete, &deleted);
        calm_idle(&calm, (uint64_t)round_count * ROUND_NS + ROUND_NS / 2);
        hold_client(&calm);
        for (size_t i = 0; i < sizeof refill / sizeof refill[0]; i++)
            assert_int_equal(run(&calm, refill[i]).error, AREG_OK);
        calm_release(&calm);
        await(&calm, &deleted);
        assert_int_equal(run(&calm, (struct areg_call_request){.kind = AREG_CALL_LIST}).partition_key_count,
                         run(&calm, (struct areg_call_request){.kind = AREG_CALL_GET}).error == AREG_OK);
        sim_destroy(calm.sim);
    }
    slice_unref(&root);
}

/* ---------------------------------------------------------------- waiting */

static void a_waiting_take_gets_a_new_job_within_64_ms(void **)
{
    struct calm calm;
    struct seen taken;
    init(&calm, AREG_PARTITION_COUNT_MAX);
    for (uint64_t idle_ms = 100; idle_ms < 8000; idle_ms *= 3) {
        begin(&calm, 0,
              (struct areg_call_request){.kind = AREG_CALL_QUEUE_TAKE, .wait_ms = 60000, .lease_ms = AREG_FOREVER},
              &taken);
        calm_idle(&calm, idle_ms * MS);
        const struct seen pushed = run(&calm, (struct areg_call_request){.kind = AREG_CALL_QUEUE_PUSH});
        await(&calm, &taken);
        assert_int_equal(taken.error, AREG_OK);
        assert_true(taken.end_ns < pushed.end_ns + 64 * MS);
    }
    sim_destroy(calm.sim);
}

/* ---------------------------------------------------------------- outages */

/* A client that stands still with a lock blocks its partition, like an outage, until the hosts undo its commit. */
static void a_commit_passes_a_partition_that_does_not_answer(void **)
{
    struct calm calm;
    struct seen stuck;
    struct areg_txn *blocker;
    init(&calm, 2);
    assert_int_equal(transaction_create(NULL, (struct slice){0}, &blocker), AREG_OK);
    assert_int_equal(transaction_put(blocker, "order", 5, "", 0, 0), AREG_OK);
    assert_int_equal(transaction_put(blocker, "mail#partition.00of02", 21, "", 0, 0), AREG_OK);
    blocker->state->timer_ms = TXN_TIMER_MS_MAX;
    begin(&calm, 0, (struct areg_call_request){.kind = AREG_CALL_TXN_COMMIT, .key = "", .txn = blocker}, &stuck);
    calm_idle(&calm, 2 * ROUND_NS + ROUND_NS / 2);
    hold_client(&calm);
    unsigned slow_count = 0;
    for (unsigned i = 0; i < 8; i++) {
        struct areg_txn *txn;
        assert_int_equal(transaction_create(NULL, (struct slice){0}, &txn), AREG_OK);
        assert_int_equal(
            transaction_push(txn, slice_borrow("mail", 4), (struct slice){0}, &(struct areg_push_options){0}), AREG_OK);
        const uint64_t begin_ns = calm.sim->now_ns;
        const struct seen seen =
            run(&calm, (struct areg_call_request){.kind = AREG_CALL_TXN_COMMIT, .key = "", .txn = txn});
        assert_int_equal(seen.error, AREG_OK);
        assert_true(seen.end_ns < begin_ns + 600 * MS);
        slow_count += seen.end_ns > begin_ns + 400 * MS;
        transaction_unref(txn);
    }
    assert_true(slow_count > 0);
    sim_destroy(calm.sim);
    transaction_unref(blocker);
}

/* ---------------------------------------------------------------- random faults */

/* Every third seed has partitions. Of these, every fifth has a long queue, and odd ones have orders. */
static void partitions_keep_the_promises_of_queues_and_orders_under_faults(void **)
{
    struct sim_options options = {.pool = SIM_POOL_DECIDED, .calls = SIM_CALLS_ON};
    const uint64_t first_seed = search_seed() % (UINT64_MAX / 64) * 30;
    for (options.seed = first_seed; options.seed < first_seed + 30; options.seed += 15)
        plant_assert_none_found(&options, 1);
    options.is_transactional = options.has_ttls = true;
    options.transactions = SIM_CALLS_ON;
    for (options.seed = first_seed + 3; options.seed < first_seed + 15; options.seed += 6)
        plant_assert_none_found(&options, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_push_beside_a_delete_leaves_no_partition_without_a_root),
        cmocka_unit_test(a_slow_delete_removes_all_of_the_next_queue_or_nothing),
        cmocka_unit_test(a_slow_delete_removes_a_later_root_only_after_its_partitions),
        cmocka_unit_test(a_waiting_take_gets_a_new_job_within_64_ms),
        cmocka_unit_test(a_commit_passes_a_partition_that_does_not_answer),
        cmocka_unit_test(partitions_keep_the_promises_of_queues_and_orders_under_faults),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
