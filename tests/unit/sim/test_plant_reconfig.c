/* The simulator finds planted bugs that show only while configurations change. */
#include "plant_find.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* The average number of seeds needed to find each bug, measured on seeds 1 to 300. */
static const unsigned seeds_needed[PLANT_COUNT] = {
    [PLANT_SKIP_PUT_CONFIG] = 38, [PLANT_FINALIZE_EARLY] = 2,       [PLANT_SECOND_NEWEST] = 12,
    [PLANT_TWO_DECIDERS] = 7,     [PLANT_LIST_SHORT] = 60,          [PLANT_PROPOSE_ON_PENDING] = 2,
    [PLANT_OLD_ANSWER] = 2,       [PLANT_FINAL_TO_PENDING] = 6,     [PLANT_RETIRED_EARLY] = 2,
    [PLANT_ADOPT_OTHER_TAG] = 6,  [PLANT_EMPTY_AFTER_RETIRING] = 2, [PLANT_ACCEPT_BELOW_PROMISE] = 6,
    [PLANT_FORGETS_PROMISE] = 2,  [PLANT_INSTALLS_OWN] = 10,        [PLANT_SPEAKS_UNREGISTERED] = 22,
    [PLANT_RESUME_NO_VOTE] = 25,  [PLANT_LISTED_OLDER] = 25,        [PLANT_FRAGMENT_FREED_EARLY] = 8,
};

static void every_planted_bug_is_found(void **)
{
    for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++)
        assert_int_equal(seeds_needed[plant] > 0,
                         plant_info(plant)->needs_reconfiguration && !plant_info(plant)->scenario);
    const struct sim_options options = {.seed = search_seed(), .reconfigurer_count = 3, .op_count = 400};
    assert_int_equal(plant_find_all(&options, seeds_needed), 0);
}

/* Runs with a disaster are short without other faults. */
static void expect_found(enum plant plant, const char *code, unsigned seed_count)
{
    struct sim_options options = {.seed = search_seed(),
                                  .has_disaster = true,
                                  .has_faults = true,
                                  .spare_count = 3, /* so that a rescue seldom needs force for its code */
                                  .client_count = 1,
                                  .key_count = 8,
                                  .op_count = 100};
    unsigned needed[PLANT_COUNT] = {0};
    needed[plant] = seed_count;
    assert_int_equal(code_parse(code, &options.code), AREG_OK);
    assert_int_equal(plant_find_all(&options, needed), 0);
}

static void a_rescue_that_moves_an_older_value_is_found(void **)
{
    expect_found(PLANT_RESCUE_OLDER_VALUE, "rs:5,3", 50);
}

/* It needs more survivors than a majority. */
static void a_rescue_that_reads_an_open_survivor_is_found(void **)
{
    expect_found(PLANT_RESCUE_OPEN_SURVIVOR, "rs:9,5", 15);
}

static void bugs_in_the_checks_of_a_rescue_are_found(void **)
{
    expect_found(PLANT_RESCUE_WITHOUT_CONSENT, "rs:5,3", 15);
    expect_found(PLANT_RESCUE_WITHOUT_RENEWAL, "rs:5,3", 8);
}

static void bugs_in_the_advice_of_status_are_found(void **)
{
    expect_found(PLANT_ADVICE_WITHOUT_FORCE, "rs:5,3", 4);
    expect_found(PLANT_ADVICE_IGNORES_RESTORE, "rs:5,3", 8);
}

static void bugs_in_the_checks_and_the_advice_are_also_found_with_a_map(void **)
{
    static const unsigned needed[PLANT_COUNT] = {[PLANT_RESCUE_WITHOUT_CONSENT] = 12,
                                                 [PLANT_RESCUE_WITHOUT_RENEWAL] = 3,
                                                 [PLANT_ADVICE_WITHOUT_FORCE] = 3,
                                                 [PLANT_ADVICE_IGNORES_RESTORE] = 3};
    const struct sim_options options = {.seed = search_seed(),
                                        .map = SIM_MAP_ON,
                                        .has_map_disaster = true,
                                        .has_faults = true,
                                        .code = code_plain(3, 1),
                                        .shard_count = 1,
                                        .client_count = 1,
                                        .op_count = 5};
    assert_int_equal(plant_find_all(&options, needed), 0);
}

static void nothing_is_found_where_nothing_is_planted(void **)
{
    enum { SEED_COUNT = 20 };
    const struct sim_options options = {.seed = search_seed(), .reconfigurer_count = 3, .op_count = 400};
    plant_assert_none_found(&options, SEED_COUNT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_planted_bug_is_found),
        cmocka_unit_test(a_rescue_that_moves_an_older_value_is_found),
        cmocka_unit_test(a_rescue_that_reads_an_open_survivor_is_found),
        cmocka_unit_test(bugs_in_the_checks_of_a_rescue_are_found),
        cmocka_unit_test(bugs_in_the_advice_of_status_are_found),
        cmocka_unit_test(bugs_in_the_checks_and_the_advice_are_also_found_with_a_map),
        cmocka_unit_test(nothing_is_found_where_nothing_is_planted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
