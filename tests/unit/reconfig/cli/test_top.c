/* The rates of areg-reconfig top, and its screen for clusters that are too large to start in a test. */
#include "reconfig/cli/print/top_print.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* The reading of a host that sends this status at a time. */
static struct host_reading reading_at(uint64_t time_s, const char *status)
{
    char text[512];
    snprintf(text, sizeof text, "%s", status);
    struct host_asked host = {.is_up = true, .heard_ns = time_s * UINT64_C(1000000000)};
    host_set_status(&host, text);
    return host_reading_of(&host);
}

static struct host_rates rates_after(const char *status)
{
    const struct host_reading before =
        reading_at(100, "{\"uptime_s\":50,\"service\":{\"gets\":1000,\"read_us\":[0,0,0,0,0,0,0,0,0,0,9999]}}");
    const struct host_reading after = reading_at(110, status);
    return host_rates_between(&before, &after);
}

static void rates_and_latencies_are_those_between_two_readings(void **)
{
    const struct host_rates rates =
        rates_after("{\"uptime_s\":60,\"service\":{\"gets\":1100,\"read_us\":[0,0,0,0,50,0,0,50,0,0,9999]}}");
    assert_float_equal(rates.per_s[COUNTER_GETS], 10, 0.01);
    assert_float_equal(rates.p50_us[TIMING_GET], 100, 0.01);
    assert_float_equal(rates.p99_us[TIMING_GET], 990, 0.01);
    assert_true(isnan(rates.per_s[COUNTER_PUTS]) && isnan(rates.p99_us[TIMING_PUT])); /* as of a former release */
}

static void another_run_of_the_host_gives_no_rates(void **)
{
    static const char *const statuses[] = {
        "{\"uptime_s\":60,\"service\":{\"gets\":5,\"read_us\":[0,0,0,0,0,0,0,0,0,0,9999]}}",
        "{\"uptime_s\":60,\"service\":{\"gets\":2000,\"read_us\":[7]}}",
        "{\"uptime_s\":4,\"service\":{\"gets\":2000,\"read_us\":[0,0,0,0,0,0,0,0,0,0,10000]}}",
        "{\"uptime_s\":9000,\"service\":{\"gets\":99999999,\"read_us\":[0,0,0,0,0,0,0,0,0,0,10000]}}",
        "{\"uptime_s\":60,\"service\":{\"gets\":\"x\",\"read_us\":[[-1],",
    };
    for (size_t i = 0; i < sizeof statuses / sizeof statuses[0]; i++) {
        const struct host_rates rates = rates_after(statuses[i]);
        assert_true(isnan(rates.per_s[COUNTER_GETS]) && isnan(rates.p99_us[TIMING_GET]));
    }
}

/* Every name and figure is as long as it can be. The last pool has a change, and the last host has problems. */
static struct top_frame *largest_frame(void)
{
    static struct cluster cluster;
    static struct top_frame frame = {.cluster = &cluster,
                                     .time_ns = 1,
                                     .summary.pool_count = POOL_COUNT_MAX,
                                     .summary.member_count = HOST_COUNT_MAX};
    memset(cluster.name, 'c', CLUSTER_NAME_BYTES_MAX);
    frame.summary.health = HEALTH_STOPPED;
    for (unsigned i = 0; i < POOL_COUNT_MAX; i++) {
        snprintf(frame.summary.pools[i].pool.name, sizeof frame.summary.pools[i].pool.name, "%032u", i);
        frame.pools[i] = (struct top_pool){.is_selected = true, .code = code_plain(32, 16)};
    }
    struct top_change *change = &frame.pools[POOL_COUNT_MAX - 1].change;
    *change = (struct top_change){.state = CHANGE_MOVING, .pending_count = 1, .has_progress = true, .share = 0.5};
    change->to.code = code_plain(5, 3);
    snprintf(change->to.reason, sizeof change->to.reason,
             "\033[2J\n\xc2\x9b"
             "2J%0200u",
             0);
    for (unsigned i = 0; i < HOST_COUNT_MAX; i++) {
        snprintf(frame.summary.members[i].id.text, sizeof frame.summary.members[i].id.text, "%032u", i);
        frame.summary.members[i].is_up = true;
        frame.hosts[i] = (struct top_host){
            .reading = {.used_bytes = 1023.9, .free_bytes = (double)UINT64_MAX},
            .rates = {.per_s = {999.6, 9.96e6, 1e15, 0}, .p99_us = {1e7, 999.4, 0}},
        };
    }
    bool *has_problem = frame.summary.members[HOST_COUNT_MAX - 1].has_problem;
    has_problem[PROBLEM_LACKS_FRAGMENTS] = has_problem[PROBLEM_CORRUPT_RECORDS] = true;
    return &frame;
}

/* For free(). */
static char *screen_of(struct top_window *window)
{
    char *text;
    size_t bytes;
    FILE *to = open_memstream(&text, &bytes);
    top_print(to, largest_frame(), window);
    assert_int_equal(fclose(to), 0);
    return text;
}

static void the_screen_fits_a_terminal_of_any_size(void **)
{
    for (unsigned columns = 1; columns < 200; columns += 13)
        for (unsigned rows = 1; rows < 500; rows += 1 + rows / 8) {
            char *text = screen_of(&(struct top_window){.size = {columns, rows}});
            unsigned row_count = 0;
            for (const char *line = text; *line; line = strchr(line, '\n') + 1, row_count++)
                assert_in_range(strcspn(line, "\n"), 0, columns);
            assert_int_equal(row_count, rows);
            assert_null(strpbrk(text, "\033\x9b"));
            free(text);
        }
}

static void eighty_columns_show_every_figure_and_what_needs_attention(void **)
{
    struct top_window window = {.size = {80, 24}};
    char *text = screen_of(&window);
    assert_non_null(strstr(text, "unavailable, 256 of 256 members up, at 00:00:00Z\npool 0000000~00000063 (rs:32,16)"));
    assert_non_null(strstr(text, "[##########..........] 50%, 0 registers"));
    assert_non_null(
        strstr(text, "put-p99\n0000~0255 lacks fragments+  1.0K   16E   1.0k    10M  909T    0B     10s   999us\n"));
    assert_non_null(strstr(text, "hosts 1-7 of 256"));
    free(text);
    window.first_host = 9999;
    text = screen_of(&window);
    assert_non_null(strstr(text, "hosts 250-256 of 256"));
    assert_non_null(strstr(text, "0000~0254 up"));
    free(text);
}

static void the_footer_has_the_whole_command_or_none(void **)
{
    static const char command[] = "areg-reconfig status --seeds tcp://127.0.0.1:7600";
    for (unsigned columns = 80; columns <= 120; columns += 40) {
        char *text = screen_of(&(struct top_window){.size = {columns, 24}, .status_command = command});
        assert_non_null(strstr(text, columns == 80 ? "what to do: see status\n" : command));
        free(text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rates_and_latencies_are_those_between_two_readings),
        cmocka_unit_test(another_run_of_the_host_gives_no_rates),
        cmocka_unit_test(the_screen_fits_a_terminal_of_any_size),
        cmocka_unit_test(eighty_columns_show_every_figure_and_what_needs_attention),
        cmocka_unit_test(the_footer_has_the_whole_command_or_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
