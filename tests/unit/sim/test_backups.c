/*
 * The real export and import in random runs: B1 to B4 hold, and their planted bugs are found.
 */
#include "plant_find.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct sim_options short_options(enum sim_map_use map)
{
    return (struct sim_options){.seed = search_seed(),
                                .has_backups = true,
                                .map = map,
                                .op_count = 60,
                                .code = code_plain(3, 1),
                                .has_faults = true,
                                .faults = 1u << FAULT_DELAY | 1u << FAULT_LOSS | 1u << FAULT_PARTITION};
}

static void every_planted_bug_is_found(void **)
{
    static const unsigned seeds_needed[PLANT_COUNT] = {
        [PLANT_EXPORT_TRUSTS_LISTING] = 4,   [PLANT_EXPORT_ALWAYS_SAME] = 3,     [PLANT_EXPORT_FORGETS_DELETION] = 8,
        [PLANT_EXPORT_IGNORES_APPENDS] = 16, [PLANT_IMPORT_WITHOUT_GAP] = 9,     [PLANT_IMPORT_SETS_LOG_BACK] = 12,
        [PLANT_IMPORT_TIMEOUT_IS_DONE] = 50, [PLANT_IMPORT_TRUSTS_JOURNAL] = 30, [PLANT_IMPORT_DROPS_TTL] = 3,
    };
    for (enum plant plant = PLANT_NONE; plant < PLANT_COUNT; plant++)
        assert_int_equal(seeds_needed[plant] > 0,
                         plant_info(plant)->needs_backups && !plant_info(plant)->needs_disaster);
    const struct sim_options options = short_options(SIM_MAP_OFF);
    assert_int_equal(plant_find_all(&options, seeds_needed), 0);
}

static void nothing_is_found_where_nothing_is_planted(void **)
{
    const struct sim_options without_map = short_options(SIM_MAP_OFF);
    const struct sim_options with_map = short_options(SIM_MAP_ON);
    plant_assert_none_found(&without_map, 5);
    plant_assert_none_found(&with_map, 1);
}

static struct sim_options disaster_options(enum sim_map_use map)
{
    struct sim_options options = short_options(map);
    options.has_disaster = map == SIM_MAP_OFF;
    options.has_map_disaster = map == SIM_MAP_ON;
    options.faults = 0;
    return options;
}

static void the_planted_bugs_of_a_recovery_are_found(void **)
{
    static const unsigned seeds_without_map[PLANT_COUNT] = {[PLANT_IMPORT_LEAVES_HOLES] = 20};
    static const unsigned seeds_with_map[PLANT_COUNT] = {[PLANT_RESCUE_WITHOUT_HOLDS] = 25};
    const struct sim_options without_map = disaster_options(SIM_MAP_OFF);
    const struct sim_options with_map = disaster_options(SIM_MAP_ON);
    assert_int_equal(plant_find_all(&without_map, seeds_without_map), 0);
    assert_int_equal(plant_find_all(&with_map, seeds_with_map), 0);
}

static void after_a_disaster_the_cluster_has_what_has_survived_or_was_exported(void **)
{
    const struct sim_options without_map = disaster_options(SIM_MAP_OFF);
    const struct sim_options with_map = disaster_options(SIM_MAP_ON);
    plant_assert_none_found(&without_map, 6);
    plant_assert_none_found(&with_map, 3);
}

static void a_run_exports_and_imports_and_can_be_repeated(void **)
{
    struct sim_options options = short_options(SIM_MAP_OFF);
    struct sim_report first;
    struct sim_report second;
    options.seed = 1;
    sim_run(&options, &first);
    sim_run(&options, &second);
    assert_int_equal(first.trace_digest, second.trace_digest);
    assert_true(first.backups.exports.ok > 0 && first.backups.imports.ok + first.backups.imports.stale > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_planted_bug_is_found),
        cmocka_unit_test(nothing_is_found_where_nothing_is_planted),
        cmocka_unit_test(the_planted_bugs_of_a_recovery_are_found),
        cmocka_unit_test(after_a_disaster_the_cluster_has_what_has_survived_or_was_exported),
        cmocka_unit_test(a_run_exports_and_imports_and_can_be_repeated),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
