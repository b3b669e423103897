/*
 * Caches and sessions in random runs: K1 and K2 hold, and their planted bugs are found.
 */
#include "plant_find.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct sim_options busy_options(void)
{
    return (struct sim_options){
        .seed = search_seed(), .has_sessions = true, .client_count = 3, .depth = 3, .key_count = 4, .op_count = 600};
}

static void every_planted_bug_is_found(void **)
{
    /* The average number of seeds needed, rounded up, measured on seeds 1 to 40. */
    static const unsigned seeds_needed[PLANT_COUNT] = {
        [PLANT_SESSION_NO_BARRIER] = 2,    [PLANT_SESSION_VALID_AT_END] = 2, [PLANT_SESSION_SEEN_AT_START] = 3,
        [PLANT_SESSION_TOKEN_FORGETS] = 2, [PLANT_SESSION_IGNORES_MORE] = 2,
    };
    for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++)
        assert_int_equal(seeds_needed[plant] > 0, plant_info(plant)->needs_sessions);
    const struct sim_options options = busy_options();
    assert_int_equal(plant_find_all(&options, seeds_needed), 0);
}

static void nothing_is_found_where_nothing_is_planted(void **)
{
    struct sim_options options = busy_options();
    options.pool = SIM_POOL_ANY;
    plant_assert_none_found(&options, 10);
    options.reconfigurer_count = 1;
    plant_assert_none_found(&options, 5);
}

static void sessions_have_hits_and_leave_the_trace_alone(void **)
{
    struct sim_options options = busy_options();
    struct sim_report with;
    struct sim_report without;
    options.seed = 1;
    sim_run(&options, &with);
    options.has_sessions = false;
    sim_run(&options, &without);
    assert_int_equal(with.trace_digest, without.trace_digest);
    assert_true(with.sessions.checked > 0 && with.sessions.hits > 0 && with.sessions.tokens > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_planted_bug_is_found),
        cmocka_unit_test(nothing_is_found_where_nothing_is_planted),
        cmocka_unit_test(sessions_have_hits_and_leave_the_trace_alone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
