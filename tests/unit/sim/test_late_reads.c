/*
 * Hosts whose readers fetch fragments late, while registers are overwritten, deleted, compacted and moved.
 */
#include "plant_find.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SEED_COUNT = 4 };

static struct sim_options late_options(void)
{
    return (struct sim_options){.seed = search_seed(),
                                .late_reads = SIM_CALLS_ON,
                                .client_count = 4,
                                .key_count = 2,
                                .op_count = 150,
                                .has_faults = true,
                                .faults = 1u << FAULT_DISK | 1u << FAULT_DELAY | 1u << FAULT_ROT};
}

static void assert_hold(struct sim_options options)
{
    uint64_t late_count = 0;
    for (unsigned i = 0; i < SEED_COUNT; i++, options.seed++) {
        struct plant_finding finding = {0};
        plant_run_seeds(&finding, &options, 1);
        assert_string_equal(finding.report.why, "");
        late_count += finding.report.late_read_count;
    }
    assert_true(late_count > 0);
}

static void late_reads_are_atomic_beside_writes_and_deletes(void **)
{
    assert_hold(late_options());
}

static void late_reads_are_atomic_beside_changes_and_crashes(void **)
{
    struct sim_options options = late_options();
    options.faults |= 1u << FAULT_RECONFIG | 1u << FAULT_RESTART;
    assert_hold(options);
}

static void late_reads_are_atomic_beside_compactions(void **)
{
    struct sim_options options = late_options();
    options.pool = SIM_POOL_DECIDED;
    options.is_transactional = options.has_ttls = true;
    options.faults |= 1u << FAULT_RECONFIG;
    assert_hold(options);
}

static void a_fetched_fragment_that_stands_in_for_its_successor_is_found(void **)
{
    const unsigned seeds_needed[PLANT_COUNT] = {[PLANT_FETCHED_OTHER_FRAGMENT] = 3};
    struct sim_options options = late_options();
    options.code = code_plain(3, 1);
    options.key_count = 1;
    assert_int_equal(plant_find_all(&options, seeds_needed), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(late_reads_are_atomic_beside_writes_and_deletes),
        cmocka_unit_test(late_reads_are_atomic_beside_changes_and_crashes),
        cmocka_unit_test(late_reads_are_atomic_beside_compactions),
        cmocka_unit_test(a_fetched_fragment_that_stands_in_for_its_successor_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
