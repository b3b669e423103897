/* When a scrub that an admin waits for has finished, has stalled, or must be asked for again. */
#include "core/base/time_units.h"
#include "reconfig/run/recovery/scrub_run.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { TIMEOUT_S = 30 };

struct figures {
    unsigned uptime_s;
    bool is_scrubbing;
    bool is_repairing;
    unsigned register_count;
    unsigned age_s;
    unsigned repaired_count;
    unsigned damaged_count;
    unsigned missing_count;
    unsigned lost_count;
    unsigned compared_count;
    const char *fence; /* NULL: none */
};

static struct host_asked host_with(struct figures figures)
{
    static char text[512];
    snprintf(text, sizeof text,
             "{\"uptime_s\":%u,\"scrub\":{\"is_running\":%s,\"registers\":%u,\"age_s\":%u},"
             "\"store\":{\"register_count\":50},\"repair\":{\"is_running\":%s,\"fragments\":%u,\"compared\":%u,"
             "\"shards\":{\"0\":{\"damaged\":%u,\"missing\":%u,\"lost\":%u}}},\"fence\":{\"state\":\"%s\"}}",
             figures.uptime_s, figures.is_scrubbing ? "true" : "false", figures.register_count, figures.age_s,
             figures.is_repairing ? "true" : "false", figures.repaired_count, figures.compared_count,
             figures.damaged_count, figures.missing_count, figures.lost_count, figures.fence ? figures.fence : "none");
    struct host_asked host = {.id = {"s1"}, .hello.host = {"s1"}, .is_up = true, .has_answered = true};
    host_set_status(&host, text);
    hosts_take_facts(&host, 1);
    return host;
}

static enum scrub_run_state hear(struct scrub_run *run, unsigned now_s, struct host_asked reply)
{
    scrub_run_hear(run, &reply, now_s * SECOND, TIMEOUT_S * SECOND);
    return run->state;
}

/* A run that the host has accepted at time 0, after it had rebuilt 10 fragments. */
static struct scrub_run accepted(struct scrub request)
{
    static struct host_asked host;
    host = host_with((struct figures){.uptime_s = 100, .repaired_count = 10});
    struct scrub_run run = scrub_run_begin(&host, MEMBER_UP, request, 0);
    assert_int_equal(scrub_run_query(&run).request.kind, MESSAGE_SCRUB);
    assert_int_equal(hear(&run, 0, host), SCRUB_RUNNING);
    assert_int_equal(scrub_run_query(&run).request.kind, MESSAGE_STATUS);
    return run;
}

static void the_timeout_counts_lack_of_progress(void **)
{
    struct scrub_run run = accepted((struct scrub){.reads_fragments = true});
    struct figures figures = {.uptime_s = 100, .is_scrubbing = true, .repaired_count = 10};
    for (figures.register_count = 1; figures.register_count <= 5; figures.register_count++)
        assert_int_equal(hear(&run, 29 * figures.register_count, host_with(figures)), SCRUB_RUNNING);
    figures.register_count = 5;
    assert_int_equal(hear(&run, 145 + TIMEOUT_S, host_with(figures)), SCRUB_RUNNING);
    assert_int_equal(hear(&run, 146 + TIMEOUT_S, host_with(figures)), SCRUB_STALLED);
}

static void surveys_that_only_repeat_are_no_progress(void **)
{
    struct scrub_run run = accepted((struct scrub){.reads_fragments = true});
    struct figures figures = {.uptime_s = 100, .is_repairing = true, .repaired_count = 10};
    for (unsigned round = 1; round <= 5; round++) {
        figures.compared_count = 25 * round;
        assert_int_equal(hear(&run, TIMEOUT_S * round, host_with(figures)), SCRUB_RUNNING);
    }
    figures.compared_count += 25;
    assert_int_equal(hear(&run, TIMEOUT_S * 6 + 1, host_with(figures)), SCRUB_STALLED);
}

static void a_repair_does_not_wait_for_a_periodic_scrub(void **)
{
    struct scrub_run run = accepted((struct scrub){0});
    struct figures figures = {.uptime_s = 100, .is_scrubbing = true, .is_repairing = true, .repaired_count = 13};
    assert_int_equal(hear(&run, 1, host_with(figures)), SCRUB_RUNNING);
    figures.is_repairing = false;
    assert_int_equal(hear(&run, 2, host_with(figures)), SCRUB_FINISHED);
    assert_int_equal(run.rebuilt_count, 3);
}

static void failed_repairs_are_repeated_and_awaited_as_long_as_fewer_remain(void **)
{
    const struct figures ends[] = {{.uptime_s = 100, .repaired_count = 10, .lost_count = 1},
                                   {.uptime_s = 100, .repaired_count = 10, .missing_count = 2}};
    for (unsigned i = 0; i < sizeof ends / sizeof ends[0]; i++) {
        struct scrub_run run = accepted((struct scrub){.reads_fragments = true});
        struct figures figures = {.uptime_s = 100, .repaired_count = 10, .damaged_count = 5};
        for (unsigned round = 0; round < 2; round++) {
            assert_int_equal(hear(&run, 1, host_with(figures)), SCRUB_ASKING);
            assert_false(scrub_run_query(&run).request.scrub.reads_fragments);
            assert_int_equal(hear(&run, 1, host_with(figures)), SCRUB_RUNNING);
            figures.damaged_count = 0;
            figures.missing_count = 2;
        }
        assert_int_equal(hear(&run, 2, host_with(ends[i])), SCRUB_FINISHED);
    }
}

static void after_a_restart_a_host_is_asked_for_what_it_has_not_done(void **)
{
    for (unsigned age_s = 0; age_s <= 1000; age_s += 1000) {
        struct scrub_run run = accepted((struct scrub){.reads_fragments = true});
        hear(&run, 1, host_with((struct figures){.uptime_s = 101, .is_scrubbing = true, .repaired_count = 12}));
        assert_int_equal(hear(&run, 2, (struct host_asked){0}), SCRUB_RUNNING);
        assert_int_equal(hear(&run, 3, host_with((struct figures){.fence = "waiting"})), SCRUB_RUNNING);
        assert_int_equal(hear(&run, 4, host_with((struct figures){.is_scrubbing = true})), SCRUB_RUNNING);
        const struct figures idle = {.uptime_s = 1, .age_s = age_s, .repaired_count = 5};
        assert_int_equal(hear(&run, 5, host_with(idle)), SCRUB_ASKING);
        assert_int_equal(scrub_run_query(&run).request.scrub.reads_fragments, age_s > 0);
        assert_int_equal(hear(&run, 5, host_with(idle)), SCRUB_RUNNING);
        assert_int_equal(hear(&run, 6, host_with(idle)), SCRUB_FINISHED);
        assert_int_equal(run.rebuilt_count, 7);
    }
}

static void a_host_that_comes_back_fenced_or_downgraded_is_asked_no_more(void **)
{
    struct scrub_run run = accepted((struct scrub){0});
    assert_int_equal(hear(&run, 1, host_with((struct figures){.fence = "damaged"})), SCRUB_NOT_SERVING);
    const struct host_asked old = {.is_too_old = true};
    assert_int_equal(scrub_run_begin(&old, MEMBER_TOO_OLD, (struct scrub){0}, 0).state, SCRUB_TOO_OLD);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_timeout_counts_lack_of_progress),
        cmocka_unit_test(surveys_that_only_repeat_are_no_progress),
        cmocka_unit_test(a_repair_does_not_wait_for_a_periodic_scrub),
        cmocka_unit_test(failed_repairs_are_repeated_and_awaited_as_long_as_fewer_remain),
        cmocka_unit_test(after_a_restart_a_host_is_asked_for_what_it_has_not_done),
        cmocka_unit_test(a_host_that_comes_back_fenced_or_downgraded_is_asked_no_more),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
