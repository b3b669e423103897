/*
 * Objects in random runs: O1 to O5 hold, and their planted bugs are found.
 */
#include "plant_find.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct sim_options busy_options(enum sim_objects mix)
{
    struct sim_options options = plant_object_options(mix);
    options.seed = search_seed();
    return options;
}

static void every_planted_bug_is_found(void **)
{
    for (enum sim_objects mix = SIM_OBJECTS_STREAMS; mix < SIM_OBJECTS_ANY; mix++) {
        const struct sim_options options = busy_options(mix);
        unsigned seeds_needed[PLANT_COUNT];
        /* None needs more on average. */
        for (enum plant plant = PLANT_NONE; plant < PLANT_COUNT; plant++)
            seeds_needed[plant] = plant_info(plant)->objects == mix ? 5 : 0;
        assert_int_equal(plant_find_all(&options, seeds_needed), 0);
    }
}

static void nothing_is_found_where_nothing_is_planted(void **)
{
    for (enum sim_objects mix = SIM_OBJECTS_STREAMS; mix < SIM_OBJECTS_ANY; mix++) {
        const struct sim_options options = busy_options(mix);
        plant_assert_none_found(&options, 1);
    }
}

static void holds_on_names_break_nothing(void **)
{
    struct sim_options options = busy_options(SIM_OBJECTS_ANY);
    options.has_early_holds = true;
    plant_assert_none_found(&options, 2);
}

static void a_run_commits_reads_lists_and_collects_and_can_be_repeated(void **)
{
    struct sim_options options = busy_options(SIM_OBJECTS_ALL);
    struct sim_report first;
    struct sim_report second;
    options.seed = 8;
    sim_run(&options, &first);
    sim_run(&options, &second);
    assert_int_equal(first.trace_digest, second.trace_digest);
    assert_true(first.objects.commits > 10 && first.objects.read_bytes > 100);
    assert_true(first.objects.listed > 10 && first.objects.deleted_keys > 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_planted_bug_is_found),
        cmocka_unit_test(nothing_is_found_where_nothing_is_planted),
        cmocka_unit_test(holds_on_names_break_nothing),
        cmocka_unit_test(a_run_commits_reads_lists_and_collects_and_can_be_repeated),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
