/* Runs with readers and writers: the planted bugs are found, and steady writers do not starve a reader. */
#include "plant_find.h"
#include "sim/inside.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* The average number of seeds needed to find each bug, measured on seeds 1 to 60. */
static const unsigned seeds_needed[PLANT_COUNT] = {
    [PLANT_READER_WRITES_BACK] = 2,
    [PLANT_READER_UNSETTLED] = 4,
    [PLANT_WRITER_INSTALLS] = 2,
    [PLANT_PROOF_IGNORED] = 12,
};

static void every_planted_bug_is_found(void **)
{
    for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++)
        assert_int_equal(seeds_needed[plant] > 0, plant_info(plant)->needs_roles &&
                                                      !plant_info(plant)->needs_restores &&
                                                      !plant_info(plant)->needs_map && !plant_info(plant)->scenario);
    const struct sim_options options = {.seed = search_seed(), .roles = SIM_ROLES_ON, .op_count = 400};
    assert_int_equal(plant_find_all(&options, seeds_needed), 0);
}

static void nothing_is_found_where_nothing_is_planted(void **)
{
    const struct sim_options options = {
        .seed = search_seed(), .pool = SIM_POOL_ANY, .roles = SIM_ROLES_ON, .calls = SIM_CALLS_ANY, .op_count = 400};
    plant_assert_none_found(&options, 40);
}

/* Client 0 reads one register without pause, and three others write it. Returns how many reads were settled. */
static uint64_t read_among_writers(const char *code, enum sim_pool pool)
{
    enum { CLIENT_COUNT = 4, READ_COUNT = 200 };
    struct sim_options options = {.seed = 1,
                                  .pool = pool,
                                  .roles = SIM_ROLES_ON,
                                  .client_count = CLIENT_COUNT,
                                  .key_count = 1,
                                  .has_faults = true,
                                  .faults = 1 << FAULT_DELAY};
    struct sim_report report;
    assert_int_equal(code_parse(code, &options.code), AREG_OK);
    struct sim *sim = sim_create(&options, &report);
    sim->weather = (struct weather){.delay = DELAY_UNIFORM, .delay_min_ns = 100 * US, .delay_max_ns = 2 * MS};
    for (uint32_t i = 0; i < CLIENT_COUNT; i++)
        sim->clients[i].access.grant = (struct grant){.role = i == 0 ? ROLE_READ : ROLE_WRITE};
    const uint64_t until_ns = sim->now_ns + READ_COUNT * 50 * MS;
    while (report.reads.ok < READ_COUNT && !sim->is_broken && sim_step(sim, until_ns)) {
        for (uint32_t i = 0; i < CLIENT_COUNT; i++) {
            const struct op_request request = {
                .kind = i == 0 ? CLIENT_GET : CLIENT_PUT, .value_bytes = 100, .timeout_ns = UINT64_MAX};
            if (sim->clients[i].outstanding_count == 0)
                workload_submit(sim, i, &request);
        }
    }
    sim_check_history(sim);
    sim_destroy(sim);
    assert_string_equal(report.why, "");
    assert_int_equal(report.reads.ok, READ_COUNT);
    assert_int_equal(report.roles.denied, 0);
    return report.write_back_count;
}

static void steady_writers_do_not_starve_a_reader(void **)
{
    uint64_t settled_count = read_among_writers("repl:3", SIM_POOL_PLAIN);
    settled_count += read_among_writers("rs:5,3", SIM_POOL_PLAIN);
    settled_count += read_among_writers("ldr:3,3", SIM_POOL_PLAIN);
    settled_count += read_among_writers("grid:3x3", SIM_POOL_PLAIN);
    settled_count += read_among_writers("repl:3", SIM_POOL_DECIDED);
    settled_count += read_among_writers("rs:5,3", SIM_POOL_DECIDED);
    assert_true(settled_count > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_planted_bug_is_found),
        cmocka_unit_test(nothing_is_found_where_nothing_is_planted),
        cmocka_unit_test(steady_writers_do_not_starve_a_reader),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
