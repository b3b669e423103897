/* The usual duration of recent events follows a lasting change soon, and ignores a short one. */
#include "server/daemon/recent.h"

#include "core/base/time_units.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

struct clocked {
    struct recent recent;
    uint64_t now_ns;
};

/* Record events of `each_ns`, one after the other, for `time_ns`. */
static int64_t run(struct clocked *clocked, uint64_t each_ns, uint64_t time_ns)
{
    for (const uint64_t end_ns = clocked->now_ns + time_ns; clocked->now_ns < end_ns; clocked->now_ns += each_ns)
        recent_add(&clocked->recent, clocked->now_ns, clocked->now_ns + each_ns);
    return recent_usual_us(&clocked->recent, clocked->now_ns);
}

static void a_lasting_change_shows_after_about_ten_seconds_in_both_directions(void **)
{
    struct clocked clocked = {0};
    assert_int_equal(run(&clocked, MS, 100 * SECOND), 1000);
    assert_int_equal(run(&clocked, 100 * MS, 9 * SECOND), 1000);
    assert_int_equal(run(&clocked, 100 * MS, 3 * SECOND), 100000);
    assert_int_equal(run(&clocked, 100 * MS, 100 * SECOND), 100000);
    assert_int_equal(run(&clocked, MS, 11 * SECOND), 1000);
}

static void one_stall_changes_nothing_however_long_it_is(void **)
{
    struct clocked clocked = {0};
    assert_int_equal(run(&clocked, 9 * SECOND, 1), -1);
    assert_int_equal(run(&clocked, MS, 20 * SECOND), 1000);
    assert_int_equal(run(&clocked, 30 * SECOND, 1), 1000);
}

static void events_of_many_seconds_each_show_within_a_minute(void **)
{
    struct clocked clocked = {0};
    run(&clocked, MS, 100 * SECOND);
    assert_int_equal(run(&clocked, 5 * SECOND, 55 * SECOND), 5000000);
    assert_int_equal(run(&clocked, 10 * SECOND, 100 * SECOND), 10000000);
}

static void a_short_burst_and_old_events_give_no_result(void **)
{
    struct clocked clocked = {0};
    assert_int_equal(run(&clocked, 100 * MS, 4 * SECOND), -1);
    assert_int_equal(run(&clocked, 100 * MS, 20 * SECOND), 100000);
    assert_int_equal(recent_usual_us(&clocked.recent, clocked.now_ns + 60 * SECOND), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lasting_change_shows_after_about_ten_seconds_in_both_directions),
        cmocka_unit_test(one_stall_changes_nothing_however_long_it_is),
        cmocka_unit_test(events_of_many_seconds_each_show_within_a_minute),
        cmocka_unit_test(a_short_burst_and_old_events_give_no_result),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
