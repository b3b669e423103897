/* The judgement of a cluster, by pool and by member. */
#include "reconfig/health/summary.h"

#include "core/text/append.h"
#include "tests/unit/reconfig/health/reported.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

struct fixture {
    struct pool other_pool;
    struct reported reported;
    struct health_summary summary;
    char problems[256];
};

static int set_up(void **state)
{
    struct fixture *fixture = calloc(1, sizeof *fixture);
    reported_init(&fixture->reported, "repl:5");
    *state = fixture;
    return 0;
}

static int tear_down(void **state)
{
    free(*state);
    return 0;
}

/** Returns the problems: "s0 down;s1 full;". */
static const char *summarize(struct fixture *fixture)
{
    const struct health_summary *summary = &fixture->summary;
    health_summarize(&fixture->reported.view, &fixture->summary);
    fixture->problems[0] = 0;
    for (unsigned i = 0; i < summary->member_count; i++)
        for (enum member_problem problem = 0; problem < PROBLEM_COUNT; problem++)
            if (summary->members[i].has_problem[problem])
                text_append(fixture->problems, sizeof fixture->problems, "%s %s;", summary->members[i].id.text,
                            member_problem_name(problem));
    return fixture->problems;
}

static void a_pool_has_the_figures_of_its_worst_shard(void **state)
{
    struct fixture *fixture = *state;
    const struct pool_summary *pools = fixture->summary.pools;
    assert_string_equal(summarize(fixture), "");
    assert_int_equal(pools[0].health, HEALTH_GOOD);
    assert_int_equal(pools[0].write_spare_count, 2);

    reported_set(&fixture->reported, 0, "\"0\":{\"bad_records\":1}", "", "");
    assert_string_equal(summarize(fixture), "s0 corrupt_records;");
    assert_int_equal(pools[0].health, HEALTH_DEGRADED);
    assert_int_equal(pools[0].read_spare_count, 1);

    fixture->reported.shards[1].pool = &fixture->other_pool;
    fixture->reported.shards[1].error = AREG_EUNAVAIL;
    summarize(fixture);
    assert_int_equal(pools[0].read_spare_count, 1);
    assert_int_equal(pools[1].read_spare_count, -1);
    assert_int_equal(fixture->summary.health, HEALTH_STOPPED);
}

static void a_member_that_does_not_serve_has_one_cause(void **state)
{
    struct fixture *fixture = *state;
    struct reported *reported = &fixture->reported;
    reported->hosts[0].is_up = false;
    reported_set(reported, 1, "", "", "\"fence\":{\"state\":\"damaged\"},\"has_lost_data\":true");
    reported_set(reported, 2, "", "", "\"fence\":{\"state\":\"waiting\"}");
    reported->shards[0].current.members[3].incarnation = 7;
    reported_set(reported, 3, "\"0\":{\"missing\":4,\"missing_s\":600}", "", "\"has_lost_data\":true");
    reported->shards[0].current.members[4].incarnation = 7;
    assert_string_equal(summarize(fixture), "s0 down;s1 fenced;s2 starting;s3 data_gone;s4 starting;");
    for (unsigned i = 0; i < 5; i++)
        assert_false(fixture->summary.members[i].is_up);
}

static void members_whose_commits_hang_count_as_down(void **state)
{
    struct fixture *fixture = *state;
    for (unsigned i = 0; i < 3; i++)
        reported_set(&fixture->reported, i, "", "", "\"writer\":{\"batch_age_us\":10000001}");
    reported_set(&fixture->reported, 3, "", "", "\"writer\":{\"batch_age_us\":9000000}");
    assert_string_equal(summarize(fixture), "s0 stalled;s1 stalled;s2 stalled;");
    assert_int_equal(fixture->summary.health, HEALTH_STOPPED);
}

static void a_member_that_catches_up_is_not_also_said_to_lack_fragments(void **state)
{
    struct fixture *fixture = *state;
    reported_set(&fixture->reported, 0, "\"0\":{\"is_catching_up\":true,\"missing\":4}", "", "");
    reported_set(&fixture->reported, 1, "\"1\":{\"damaged\":2,\"lost\":3}", "", "\"store\":{\"free_bytes\":9}");
    assert_string_equal(summarize(fixture), "s0 catching_up;s1 full;s1 lacks_fragments;");
    assert_int_equal(fixture->summary.lacking_count, 6);
    assert_int_equal(fixture->summary.lost_count, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_pool_has_the_figures_of_its_worst_shard, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_member_that_does_not_serve_has_one_cause, set_up, tear_down),
        cmocka_unit_test_setup_teardown(members_whose_commits_hang_count_as_down, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_member_that_catches_up_is_not_also_said_to_lack_fragments, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
