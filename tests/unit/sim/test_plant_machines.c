/* Random runs with machines find the bugs that are planted in the automatic rebuild and in the reported tolerance. */
#include "plant_find.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static const struct finder {
    enum plant plant;
    uint32_t hardware_faults; /* under which a small cluster shows the bug soon */
    const char *check;
} finders[] = {
    {PLANT_REBUILD_TOO_EARLY, 1U << HARDWARE_HOST, "cause"},
    {PLANT_REBUILD_IN_OUTAGE, 1U << HARDWARE_HOST | 1U << HARDWARE_RACK, "cause"},
    {PLANT_REBUILD_ALL_EMPTY, 1U << HARDWARE_EMPTIED, "cause"},
    {PLANT_REBUILD_IGNORES_DOMAINS, 1U << HARDWARE_DEAD, "fatal"},
    {PLANT_REBUILD_SPARES_HUNG, 1U << HARDWARE_HUNG, "heal"},
    {PLANT_REBUILD_DROPS_HOST, 1U << HARDWARE_DELETED, "P3"},
    {PLANT_STATUS_TRUSTS_HUNG, 1U << HARDWARE_HUNG, "tolerance"},
    {PLANT_STATUS_TRUSTS_EMPTY, 1U << HARDWARE_EMPTIED, "tolerance"},
    {PLANT_STATUS_TRUSTS_DELETED, 1U << HARDWARE_DELETED, "tolerance"},
    {PLANT_STATUS_MACHINE_AS_HOST, 1U << HARDWARE_SLOW, "tolerance"},
    {PLANT_STATUS_RACK_BY_MAP, 1U << HARDWARE_SLOW, "tolerance"},
};

/* With AREG_TEST_SLOW, the seed chooses the cluster and all faults, as in a campaign. Two bugs are too rare for that.
 */
static void every_planted_bug_is_found(void **)
{
    const bool is_slow = secure_getenv("AREG_TEST_SLOW");
    for (const struct finder *finder = finders; finder < finders + sizeof finders / sizeof finders[0]; finder++) {
        struct sim_options options = plant_machine_options(finder->hardware_faults);
        struct plant_finding finding = {0};
        if (finder->plant == PLANT_REBUILD_ALL_EMPTY || finder->plant == PLANT_STATUS_MACHINE_AS_HOST)
            options.code = code_plain(5, 1);
        if (is_slow && finder->plant != PLANT_REBUILD_ALL_EMPTY && finder->plant != PLANT_STATUS_RACK_BY_MAP)
            options = (struct sim_options){.seed = options.seed, .has_machines = true};
        plant_set(finder->plant);
        plant_run_seeds(&finding, &options, 1000);
        plant_set(PLANT_NONE);
        printf("  %-24s %4llu  %s: %s\n", plant_info(finder->plant)->name,
               (unsigned long long)(finding.seed - options.seed + 1), finding.report.broken, finding.report.why);
        assert_string_not_equal(finding.report.broken, "");
        options.seed = finding.seed;
        if (is_slow) /* Another check may be the first to fail. */
            plant_assert_none_found(&options, 1);
        else
            assert_string_equal(finding.report.broken, finder->check);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_planted_bug_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
