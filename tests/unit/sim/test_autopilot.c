/* The autopilot detects whether the load that it measures may be that of another pool. */
#include "calm.h"
#include "reconfig/run/tuning/autopilot.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

/* The processes. */
enum { CLIENT, EDITOR, PILOT };
enum { HOST_COUNT = 3 };

/* The client uses the default pool. The autopilot gets the pool "photos", on the same hosts. */
static void open_cluster(struct calm *calm, unsigned key_count)
{
    const struct sim_edit founding = {.kind = EDIT_NOTHING};
    const struct sim_edit creation = {.kind = EDIT_CREATE_POOL,
                                      .pool = {.name = "photos", .code = code_plain(HOST_COUNT, 1), .shard_count = 1}};
    calm_init(calm, &(struct calm_options){
                        .code = "repl:3", .key_count = key_count, .reconfigurer_count = 2, .editor_count = 1});
    assert_int_equal(editors_run(calm->sim, &founding), AREG_OK);
    assert_int_equal(editors_run(calm->sim, &creation), AREG_OK);
    calm_idle(calm, 5 * SECOND);
}

static bool stop_at_first_decision(const struct autopilot_run *run, const struct autopilot_event *event)
{
    (void)run;
    return strcmp(event->action, "start") == 0;
}

static bool never(void)
{
    return false;
}

static enum autopilot_state measure_once(struct calm *calm)
{
    struct sim_port port;
    struct inquiry inquiry = {.port = &port.port, .timeout_ns = 5 * SECOND};
    struct admin admin = {.inquiry = &inquiry, .console = &silent_console, .pool_name = "photos"};
    struct autopilot_run run = {.admin = &admin,
                                .advice.p99_ns = SECOND,
                                .every_ns = 100 * MS,
                                .tolerance = NOT_GIVEN,
                                .host_count = NOT_GIVEN,
                                .show = stop_at_first_decision,
                                .was_interrupted = never};
    sim_port_open(&port, calm->sim, PILOT);
    assert_int_equal(autopilot_run(&run), EXIT_CODE_OK);
    inquiry_fini(&inquiry);
    sim_port_close(&port);
    return run.facts.state;
}

static void a_value_counts_whichever_member_has_missed_it(void **)
{
    for (unsigned host = 0; host < HOST_COUNT; host++) {
        struct calm calm;
        open_cluster(&calm, 1);
        assert_int_equal(measure_once(&calm), AUTOPILOT_SETTLED);
        calm_hold(&calm, MESSAGE_PUT_DATA, 1U << host);
        assert_int_equal(calm_do(&calm, CLIENT, CLIENT_PUT, 0, 8)->error, AREG_OK);
        assert_int_equal(measure_once(&calm), AUTOPILOT_SHARED);
        calm_release(&calm);
        calm_fini(&calm);
    }
}

static void deleted_keys_neither_count_nor_hide_a_value(void **)
{
    enum { KEY_COUNT = 4 };
    struct calm calm;
    open_cluster(&calm, KEY_COUNT);
    for (unsigned i = 0; i < 2 * KEY_COUNT; i++) {
        assert_int_equal(calm_do(&calm, CLIENT, CLIENT_PUT, i % KEY_COUNT, 8)->error, AREG_OK);
        assert_int_equal(measure_once(&calm), AUTOPILOT_SHARED);
        assert_int_equal(calm_do(&calm, CLIENT, CLIENT_DEL, i % KEY_COUNT, 0)->error, AREG_OK);
        assert_int_equal(measure_once(&calm), AUTOPILOT_SETTLED);
    }
    calm_fini(&calm);
}

static bool is_listing(const struct transit *transit, void *arg)
{
    (void)arg;
    return transit->kind == MESSAGE_LIST_KEYS;
}

static void a_pool_that_cannot_be_listed_is_not_taken_for_empty(void **)
{
    struct calm calm;
    open_cluster(&calm, 1);
    calm.sim->holds = is_listing;
    assert_int_equal(measure_once(&calm), AUTOPILOT_UNLISTED);
    calm_release(&calm);
    calm_fini(&calm);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_value_counts_whichever_member_has_missed_it),
        cmocka_unit_test(deleted_keys_neither_count_nor_hide_a_value),
        cmocka_unit_test(a_pool_that_cannot_be_listed_is_not_taken_for_empty),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
