/* Runs with old copies of disks: the planted bugs are found, and copies are fenced. */
#include "plant_find.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* The average number of seeds needed to find each bug, measured on seeds 1 to 60. */
static const unsigned seeds_needed[PLANT_COUNT] = {
    [PLANT_NUMBERS_AT_START] = 2,     [PLANT_SERVES_UNJUDGED] = 2,        [PLANT_VOTES_UNTOLD] = 3,
    [PLANT_NUMBER_BEFORE_COMMIT] = 3, [PLANT_ADDRESS_SELF_ANNOUNCED] = 2,
};

static void every_planted_bug_is_found(void **)
{
    for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++)
        assert_int_equal(seeds_needed[plant] > 0, plant_info(plant)->needs_restores &&
                                                      !plant_info(plant)->needs_roles && !plant_info(plant)->scenario);
    const struct sim_options options = {.seed = search_seed(), .restores = SIM_RESTORES_ON, .op_count = 400};
    assert_int_equal(plant_find_all(&options, seeds_needed), 0);
}

static void every_planted_bug_in_the_exchange_of_allow_lists_is_found(void **)
{
    static const unsigned needed[PLANT_COUNT] = {
        [PLANT_ALLOW_MINORITY] = 20,
        [PLANT_ALLOW_UNCHECKED] = 4,
        [PLANT_ALLOW_UNSTORED] = 3,
    };
    for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++)
        assert_int_equal(needed[plant] > 0, plant_info(plant)->needs_restores && plant_info(plant)->needs_roles);
    const struct sim_options options = {
        .seed = search_seed(), .restores = SIM_RESTORES_ON, .roles = SIM_ROLES_ON, .op_count = 400};
    assert_int_equal(plant_find_all(&options, needed), 0);
}

static void copies_are_fenced_and_nothing_breaks(void **)
{
    uint64_t fenced_count = 0;
    for (uint64_t seed = 1; seed <= 12; seed++) {
        const struct sim_options options = {
            .seed = seed, .restores = SIM_RESTORES_ON, .client_count = 1, .op_count = 300};
        struct sim_report report;
        sim_run(&options, &report);
        assert_string_equal(report.why, "");
        fenced_count += report.copies.fenced;
    }
    assert_true(fenced_count > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_planted_bug_is_found),
        cmocka_unit_test(every_planted_bug_in_the_exchange_of_allow_lists_is_found),
        cmocka_unit_test(copies_are_fenced_and_nothing_breaks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
