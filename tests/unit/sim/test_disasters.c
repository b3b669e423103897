/* Runs with a disaster: an admin who follows status recovers. */
#include "sim/sim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void every_kind_of_disaster_occurs_and_ends_in_a_healthy_cluster(void **)
{
    struct sim_disasters sum = {0};
    for (uint64_t seed = 1; seed <= 20; seed++) {
        const struct sim_options options = {
            .seed = seed, .pool = SIM_POOL_ANY, .has_disaster = true, .client_count = 3, .op_count = 200};
        struct sim_report report;
        sim_run(&options, &report);
        if (report.broken[0])
            fail_msg("seed %llu: %s: %s", (unsigned long long)seed, report.broken, report.why);
        sum.with_lost_hosts += report.disasters.with_lost_hosts;
        sum.with_restore += report.disasters.with_restore;
        sum.with_damage += report.disasters.with_damage;
        sum.without_lapse += report.disasters.without_lapse;
        sum.values_kept += report.disasters.values_kept;
        sum.hosts_fenced += report.disasters.hosts_fenced;
    }
    assert_true(sum.with_lost_hosts > 0 && sum.with_restore > 0 && sum.with_damage > 0);
    assert_true(sum.without_lapse > 0 && sum.values_kept > 0 && sum.hosts_fenced > 0);
}

static void a_cluster_with_a_map_is_rescued_and_restored(void **)
{
    struct sim_disasters sum = {0};
    for (uint64_t seed = 1; seed <= 4 || sum.with_lost_hosts == 0 || sum.with_restore == 0; seed++) {
        const struct sim_options options = {.seed = seed,
                                            .pool = SIM_POOL_ANY,
                                            .map = SIM_MAP_ON,
                                            .has_map_disaster = true,
                                            .has_faults = true,
                                            .code = code_plain(5, 3),
                                            .client_count = 1,
                                            .op_count = 5};
        struct sim_report report;
        sim_run(&options, &report);
        if (report.broken[0])
            fail_msg("seed %llu: %s: %s", (unsigned long long)seed, report.broken, report.why);
        sum.with_lost_hosts += report.disasters.with_lost_hosts;
        sum.with_restore += report.disasters.with_restore;
        sum.values_kept += report.disasters.values_kept;
    }
    assert_true(sum.values_kept > 0);
}

static void objects_and_a_watcher_outlast_the_disaster_of_a_cluster_with_a_map(void **)
{
    for (uint64_t seed = 1; seed <= 4; seed++) {
        const bool has_objects = seed % 2;
        const struct sim_options options = {.seed = seed,
                                            .map = SIM_MAP_ON,
                                            .objects = has_objects ? SIM_OBJECTS_STREAMS : SIM_OBJECTS_OFF,
                                            .watchers = has_objects ? SIM_CALLS_OFF : SIM_CALLS_ON,
                                            .has_map_disaster = true,
                                            .has_faults = true,
                                            .code = code_plain(3, 1),
                                            .client_count = 2,
                                            .op_count = 10};
        struct sim_report report;
        sim_run(&options, &report);
        if (report.broken[0])
            fail_msg("seed %llu: %s: %s", (unsigned long long)seed, report.broken, report.why);
        assert_int_equal(report.disasters.runs, 1);
        assert_true(has_objects ? report.objects.commits > 0 : report.watches.compared > 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_kind_of_disaster_occurs_and_ends_in_a_healthy_cluster),
        cmocka_unit_test(a_cluster_with_a_map_is_rescued_and_restored),
        cmocka_unit_test(objects_and_a_watcher_outlast_the_disaster_of_a_cluster_with_a_map),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
