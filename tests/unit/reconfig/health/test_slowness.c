/* Which hosts are named as slow, by the times that they report. */
#include "reconfig/health/findings.h"

#include "reported.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { N = 5, SILENT = -1, FAST_US = 300, SLOW_US = 100000 };

static struct reported reported;

static void set_commit(unsigned index, int commit_us, const char *more)
{
    char text[256];
    snprintf(text, sizeof text, "\"writer\":{\"recent_commit_us\":%d}%s", commit_us, more);
    reported_set(&reported, index, "", "", commit_us == SILENT ? "" : text);
}

static struct slowness slowness_of(unsigned index)
{
    return host_slowness(reported.hosts, N, &reported.hosts[index]);
}

/* A bit for each slow host. */
static unsigned named(void)
{
    unsigned bits = 0;
    for (unsigned i = 0; i < N; i++)
        bits |= (unsigned)(slowness_of(i).cause != SLOW_NONE) << i;
    return bits;
}

static unsigned named_with(const int commits_us[N])
{
    reported_init(&reported, "ec:3+2");
    for (unsigned i = 0; i < N; i++)
        set_commit(i, commits_us[i], "");
    return named();
}

static void a_slow_host_is_named_with_its_times_and_stays_healthy(void **)
{
    assert_int_equal(named_with((int[]){SLOW_US, 200, 400, 300, 90000}), 0x11);
    assert_int_equal(slowness_of(0).cause, SLOW_DISK);
    assert_int_equal(slowness_of(0).own_us, SLOW_US);
    assert_int_equal(slowness_of(0).peers_us, 400);
    assert_int_equal(findings_worst_health(&reported.view), HEALTH_GOOD);
}

static void it_takes_four_times_as_long_and_20_ms_more(void **)
{
    assert_int_equal(named_with((int[]){20300, 20299, 300, 300, 300}), 1);
    assert_int_equal(named_with((int[]){400000, 399999, 100000, 100000, 100000}), 1);
}

static void no_host_is_named_if_half_of_its_peers_are_as_slow(void **)
{
    assert_int_equal(named_with((int[]){SLOW_US, SLOW_US, SLOW_US, FAST_US, FAST_US}), 0);
    assert_int_equal(named_with((int[]){900000, 500000, 700000, 1200000, 400000}), 0);
}

static void hosts_without_the_figure_are_neither_named_nor_compared(void **)
{
    assert_int_equal(named_with((int[]){SLOW_US, SILENT, SILENT, SILENT, SILENT}), 0);
    assert_int_equal(named_with((int[]){SLOW_US, SILENT, SILENT, SILENT, FAST_US}), 1);
}

static void hosts_that_do_not_serve_are_neither_named_nor_compared(void **state)
{
    (void)state;
    named_with((int[]){SLOW_US, FAST_US, FAST_US, FAST_US, SLOW_US});
    set_commit(4, SLOW_US, ",\"fence\":{\"state\":\"went_back\"}");
    set_commit(3, FAST_US, ",\"has_lost_data\":true");
    set_commit(2, FAST_US, ",\"fence\":{\"state\":\"waiting\"}");
    assert_int_equal(named(), 1);
    reported.hosts[1].facts.is_stalled = true;
    assert_int_equal(named(), 0);
}

static void hosts_of_other_shards_are_no_peers(void **)
{
    assert_int_equal(named_with((int[]){SLOW_US, SLOW_US, FAST_US, FAST_US, FAST_US}), 3);
    for (unsigned i = 0; i < N; i++) {
        memset(reported.hosts[i].apart, 0xFF, sizeof reported.hosts[i].apart);
        reported.hosts[i].apart[0] ^= i < 2 ? 1 : 2;
    }
    assert_int_equal(named(), 0);
}

static void a_slow_link_is_named_as_the_cause(void **)
{
    named_with((int[]){FAST_US, FAST_US, FAST_US, FAST_US, FAST_US});
    for (unsigned i = 0; i < N; i++)
        set_commit(i, FAST_US,
                   i == 2 ? ",\"net\":{\"recent_round_trip_us\":50000}" : ",\"net\":{\"recent_round_trip_us\":90}");
    assert_int_equal(named(), 4);
    assert_int_equal(slowness_of(2).cause, SLOW_NETWORK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_host_is_named_with_its_times_and_stays_healthy),
        cmocka_unit_test(it_takes_four_times_as_long_and_20_ms_more),
        cmocka_unit_test(no_host_is_named_if_half_of_its_peers_are_as_slow),
        cmocka_unit_test(hosts_without_the_figure_are_neither_named_nor_compared),
        cmocka_unit_test(hosts_that_do_not_serve_are_neither_named_nor_compared),
        cmocka_unit_test(hosts_of_other_shards_are_no_peers),
        cmocka_unit_test(a_slow_link_is_named_as_the_cause),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
