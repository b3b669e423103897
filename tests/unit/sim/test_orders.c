/* Jobs that are pushed inside transactions keep X6 under random faults (sim/subjects/orders.c). */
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

static void each_committed_order_has_its_jobs_once_and_a_failed_one_has_none(void **state)
{
    (void)state;
    struct sim_options options = options_with_orders();
    options.seed |= 1;
    for (unsigned i = 0; i < 3; i++, options.seed += 2)
        plant_assert_none_found(&options, 1);
}

static void the_planted_bugs_are_found(void **state)
{
    (void)state;
    static const unsigned seeds_needed[PLANT_COUNT] = {
        [PLANT_PUSH_REPEATS_AFTER_MAYBE] = 10, [PLANT_PUSH_FREES_AFTER_MAYBE] = 10};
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_committed_order_has_its_jobs_once_and_a_failed_one_has_none),
        cmocka_unit_test(the_planted_bugs_are_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
