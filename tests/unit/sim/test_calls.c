/* Locks, queues, counters, creates, listings and logs keep their promises under faults, and their checks can fail. */
#include "plant_find.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* The average number of seeds needed to find each bug, rounded up generously. */
static const unsigned seeds_needed[PLANT_COUNT] = {
    [PLANT_LEASE_FROM_REPLY] = 12,           [PLANT_CANCEL_KEEPS_LEASE] = 3, [PLANT_FOLLOWER_LEAVES_UNWRITTEN] = 12,
    [PLANT_FOLLOWER_IGNORES_CONDITION] = 12, [PLANT_LIST_BY_DIGEST] = 25,    [PLANT_EMPTY_PAGE_ENDS] = 3,
};

static struct sim_options options_with_calls(void)
{
    return (struct sim_options){.seed = search_seed(),
                                .pool = SIM_POOL_DECIDED,
                                .calls = SIM_CALLS_ON,
                                .code = code_plain(3, 1),
                                .has_faults = true,
                                .faults = 1 << FAULT_DELAY | 1 << FAULT_PAUSE | 1 << FAULT_CLOG,
                                .client_count = 6,
                                .depth = 1,
                                .key_count = 1,
                                .value_bytes_max = 16,
                                .op_count = 400};
}

static void every_planted_bug_is_found(void **)
{
    for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++)
        assert_int_equal(seeds_needed[plant] > 0, plant_info(plant)->needs_calls && !plant_info(plant)->has_own_test);
    const struct sim_options options = options_with_calls();
    assert_int_equal(plant_find_all(&options, seeds_needed), 0);
}

static void nothing_is_found_where_nothing_is_planted(void **)
{
    enum { SEED_COUNT = 12 };
    struct sim_options options = options_with_calls();
    options.faults |= 1 << FAULT_CRASH | 1 << FAULT_PARTITION | 1 << FAULT_CLIENT;
    plant_assert_none_found(&options, SEED_COUNT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_planted_bug_is_found),
        cmocka_unit_test(nothing_is_found_where_nothing_is_planted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
