/* In runs with machines, the hosts rebuild after each kind of fault, and the checks can fail. */
#include "calm.h"
#include "plant_find.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void assert_rebuilds(enum hardware_fault fault)
{
    struct sim_options options = plant_machine_options(1U << fault);
    struct sim_report report = {0};
    const uint64_t *count = fault == HARDWARE_EMPTIED ? &report.machines.in_place : &report.machines.removed;
    for (unsigned i = 0; i < 100 && (*count == 0 || !report.machines.healed); i++, options.seed++) {
        sim_run(&options, &report);
        if (report.broken[0])
            fail_msg("seed %llu: %s: %s", (unsigned long long)options.seed, report.broken, report.why);
    }
    assert_true(*count > 0 && report.machines.healed && report.audits.machine_losses > 0);
}

static void the_cluster_heals_by_itself_after_each_fault_of_a_disk(void **)
{
    assert_rebuilds(HARDWARE_HUNG);
    assert_rebuilds(HARDWARE_DEAD);
    assert_rebuilds(HARDWARE_EMPTIED);
    assert_rebuilds(HARDWARE_DELETED);
}

static void a_seed_gives_the_same_run_although_monitors_wait_at_once(void **)
{
    const struct sim_options options = plant_machine_options(0);
    struct sim_report reports[2];
    sim_run(&options, &reports[0]);
    sim_run(&options, &reports[1]);
    assert_string_equal(reports[0].why, "");
    assert_true(reports[0].machines.judgements > 0);
    assert_int_equal(reports[0].trace_digest, reports[1].trace_digest);
}

static void start_with_map(struct calm *calm)
{
    calm_init(calm,
              &(struct calm_options){.code = "repl:3", .host_count = 4, .reconfigurer_count = 1, .editor_count = 1});
    assert_int_equal(editors_run(calm->sim, &(struct sim_edit){.kind = EDIT_SPREAD, .pool.name = "default"}), AREG_OK);
    editors_await_hosts(calm->sim);
    assert_int_equal(calm_do(calm, 0, CLIENT_PUT, 0, 100)->error, AREG_OK);
    calm_idle(calm, SECOND);
}

static const uint8_t *members_of(const struct sim *sim)
{
    return sim->configs[sequence_base(sim->sequence)]->hosts;
}

static void the_loss_of_the_last_copy_is_noticed(void **)
{
    static struct calm calm;
    start_with_map(&calm);
    for (unsigned i = 0; i < 3; i++) {
        assert_string_equal(calm.report.broken, "");
        calm.sim->hosts[members_of(calm.sim)[i]].has_left = true;
        rebuilds_check_copies(calm.sim);
    }
    assert_string_equal(calm.report.broken, "copy");
    sim_destroy(calm.sim);
}

static void a_host_is_removed_although_the_quorum_needs_a_very_slow_disk(void **)
{
    static struct calm calm;
    start_with_map(&calm);
    const uint32_t dead = members_of(calm.sim)[0];
    calm.sim->hosts[members_of(calm.sim)[1]].hardware.slow_ns = 2 * SECOND;
    calm_crash_host(&calm, dead);
    calm.sim->hosts[dead].is_lost = true;
    editors_require(calm.sim, (struct sim_edit){.kind = EDIT_REMOVE_HOST, .host_index = dead});
    editors_await_hosts(calm.sim);
    calm_fini(&calm);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_cluster_heals_by_itself_after_each_fault_of_a_disk),
        cmocka_unit_test(a_seed_gives_the_same_run_although_monitors_wait_at_once),
        cmocka_unit_test(the_loss_of_the_last_copy_is_noticed),
        cmocka_unit_test(a_host_is_removed_although_the_quorum_needs_a_very_slow_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
