/* Jobs that are pushed inside transactions keep X6 under random faults (sim/subjects/orders.c). */
#include "calm.h"
#include "client/call/coordination/transaction_state.h"
#include "plant_find.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* Odd seeds have orders. */
static struct sim_options options_with_orders(void)
{
    return (struct sim_options){.seed = search_seed(),
                                .pool = SIM_POOL_DECIDED,
                                .is_transactional = true,
                                .has_ttls = true,
                                .transactions = SIM_CALLS_ON,
                                .calls = SIM_CALLS_ON};
}

static void each_committed_order_has_its_jobs_once_and_a_failed_one_has_none(void **)
{
    struct sim_options options = options_with_orders();
    options.seed |= 1;
    for (unsigned i = 0; i < 3; i++, options.seed += 2)
        plant_assert_none_found(&options, 1);
}

static void the_planted_bugs_are_found(void **)
{
    static const unsigned seeds_needed[PLANT_COUNT] = {[PLANT_PUSH_REPEATS_AFTER_MAYBE] = 10,
                                                       [PLANT_PUSH_FREES_AFTER_MAYBE] = 10};
    struct sim_options options = options_with_orders();
    options.code = code_plain(3, 1);
    options.has_faults = true;
    options.faults = 1 << FAULT_DELAY | 1 << FAULT_CLOG;
    options.client_count = 3;
    options.depth = options.key_count = 1;
    options.value_bytes_max = 16;
    options.op_count = 200;
    assert_int_equal(plant_find_all(&options, seeds_needed), 0);
}

static void count_success(struct sim *sim, struct sim_call *call)
{
    (void)sim;
    *(unsigned *)call->state += call->machine.result.error == AREG_OK;
}

/* Two clients commit one request, whose jobs fit their queue only once. */
static unsigned count_successes_of_copies(uint64_t lead_ns)
{
    static const struct call_subject subject = {.check = count_success};
    static const char job[AREG_JOB_BYTES_MAX];
    struct calm calm;
    struct areg_txn *txns[2];
    unsigned success_count = 0;
    calm_init(&calm, &(struct calm_options){.code = "repl:1",
                                            .pool = SIM_POOL_DECIDED,
                                            .is_transactional = true,
                                            .has_transactions = true,
                                            .client_count = 2});
    for (uint32_t i = 0; i < 2; i++) {
        assert_int_equal(transaction_create(NULL, (struct slice){0}, &txns[i]), AREG_OK);
        for (size_t bytes = 0; bytes < AREG_QUEUE_BYTES_MAX / 2; bytes += sizeof job)
            assert_int_equal(transaction_push(txns[i], slice_borrow("mail", 4), slice_borrow(job, sizeof job),
                                              &(struct areg_push_options){0}),
                             AREG_OK);
        txns[i]->state->locks_smallest_first = true; /* The queue is locked before the request key. */
        struct areg_call_request commit = {
            .kind = AREG_CALL_TXN_COMMIT, .key = "request", .timeout_ms = 5000, .txn = txns[i]};
        calls_begin_given(calm.sim, i, &subject, &success_count, &commit);
        calm_idle(&calm, i == 0 ? lead_ns : SECOND);
    }
    transaction_unref(txns[0]);
    transaction_unref(txns[1]);
    sim_destroy(calm.sim);
    return success_count;
}

static void a_copy_of_a_request_gets_its_reply_although_its_jobs_have_filled_the_queue(void **)
{
    for (uint64_t lead_ns = 0; lead_ns < 2 * MS; lead_ns += 100 * US)
        assert_int_equal(count_successes_of_copies(lead_ns), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_committed_order_has_its_jobs_once_and_a_failed_one_has_none),
        cmocka_unit_test(the_planted_bugs_are_found),
        cmocka_unit_test(a_copy_of_a_request_gets_its_reply_although_its_jobs_have_filled_the_queue),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
