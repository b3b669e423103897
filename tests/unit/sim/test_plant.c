/*
 * The simulator finds every planted bug (core/plant.h) within a few seeds, and nothing in the healthy engines: a check
 * that never failed on purpose is not trusted.
 */
#include "plant_find.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* The average number of seeds needed to find each bug, measured on seeds 1 to 200. */
static const unsigned seeds_needed[PLANT_COUNT] = {
    [PLANT_QUORUM_SHORT] = 2,  [PLANT_VOTES_PER_MESSAGE] = 4, [PLANT_NO_WRITE_BACK] = 3,
    [PLANT_HOLDER_SHORT] = 3,  [PLANT_NO_TRIMMED] = 7,        [PLANT_FIFO_TRIM] = 2,
    [PLANT_TAG_REUSE] = 6,     [PLANT_STALE_PHASE] = 2,       [PLANT_REPLY_BEFORE_COMMIT] = 1,
    [PLANT_LAZY_PUT] = 3,      [PLANT_EARLY_CONFIRM] = 2,     [PLANT_REPLY_AFTER_LOST_COMMIT] = 8,
    [PLANT_INITIAL_VALUE] = 5, [PLANT_MIXED_DECODE] = 3,      [PLANT_TRIMMED_SERVED] = 7,
    [PLANT_NO_FLOOR] = 2,      [PLANT_DELTA_IS_HARD] = 3,     [PLANT_LOW_TAG] = 2,
    [PLANT_BASE_IGNORED] = 2,  [PLANT_UNSECURED] = 4,
};
static void every_planted_bug_is_found(void **)
{
    for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++)
        assert_int_equal(seeds_needed[plant] > 0,
                         !plant_info(plant)->needs_reconfiguration && !plant_info(plant)->needs_decided &&
                             !plant_info(plant)->needs_roles && !plant_info(plant)->needs_restores &&
                             !plant_info(plant)->needs_disaster && !plant_info(plant)->needs_map &&
                             !plant_info(plant)->needs_watchers && !plant_info(plant)->has_own_test);
    const struct sim_options options = {.seed = search_seed()};
    assert_int_equal(plant_find_all(&options, seeds_needed), 0);
}

static void nothing_is_found_where_nothing_is_planted(void **)
{
    unsigned most_needed = 0;
    for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++)
        most_needed = seeds_needed[plant] > most_needed ? seeds_needed[plant] : most_needed;
    const struct sim_options options = {.seed = search_seed()};
    const uint64_t safety = secure_getenv("AREG_TEST_SLOW") ? PLANT_SAFETY : 2;
    plant_assert_none_found(&options, safety * most_needed);
}

static void planted_bugs_have_names(void **)
{
    for (enum plant plant = PLANT_NONE; plant < PLANT_COUNT; plant++) {
        assert_non_null(plant_info(plant)->name);
        assert_non_null(plant_info(plant)->sentence);
        for (enum plant other = PLANT_NONE; other < plant; other++)
            assert_string_not_equal(plant_info(plant)->name, plant_info(other)->name);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_planted_bug_is_found),
        cmocka_unit_test(nothing_is_found_where_nothing_is_planted),
        cmocka_unit_test(planted_bugs_have_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
