/* Submissions, callbacks, and the handle in an event loop of the application. */
#include "setting.h"

#include "client/lib/hub_inside.h"
#include "local_hosts.h"
#include "tests/unit/seed.h"

#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

/* Until all five hosts are connected to: a quorum of them can answer before. */
static void await_all(struct areg_client *client)
{
    for (unsigned up_count = 0; up_count < 5;) {
        up_count = 0;
        areg_run(client, 10);
        hub_lock(client);
        for (unsigned i = 0; i < client->seat.line_count; i++)
            up_count += hub_line_is_up(client, client->seat.lines[i]);
        hub_unlock(client);
    }
}

/* ---------------------------------------------------------------- submissions and callbacks */

static void many_operations_under_way_complete_once_each(void **state)
{
    struct setting *setting = *state;
    enum { COUNT = 200 };
    struct seen seen[COUNT] = {0};
    struct areg_request requests[COUNT];
    char keys[COUNT][8];
    uint64_t ids[COUNT];
    for (unsigned i = 0; i < COUNT; i++) {
        snprintf(keys[i], sizeof keys[i], "k%u", i);
        requests[i] = put_request(keys[i], keys[i], &seen[i]);
    }
    assert_int_equal(areg_submit(setting->client, requests, COUNT, ids), AREG_OK);
    size_t ran = 0;
    while (ran < COUNT)
        ran += areg_run(setting->client, AREG_FOREVER);
    assert_int_equal(areg_run(setting->client, AREG_FOREVER), 0); /* returns: nothing is under way */
    for (unsigned i = 0; i < COUNT; i++) {
        assert_int_equal(seen[i].count, 1);
        assert_int_equal(seen[i].error_count[AREG_OK], 1);
        assert_int_equal(seen[i].last.id, ids[i]);
        assert_text(setting->client, keys[i], keys[i]);
    }
}

static void requests_that_leave_together_travel_together(void **state)
{
    struct areg_client *client = ((struct setting *)*state)->client;
    put_text(client, "warm", "up");
    await_all(client);
    const uint64_t packets_before = areg_counter(client, AREG_COUNT_PACKETS_SENT);
    enum { COUNT = 2 * PACKET_MESSAGE_COUNT_MAX + 1, PACKETS_EACH = 3 };
    const struct areg_request request = {.op = AREG_GET, .key = "warm", .key_bytes = 4};
    for (unsigned i = 0; i < COUNT; i++)
        assert_int_equal(areg_submit(client, &request, 1, NULL), AREG_OK);
    /* Once only: a whole turn also asks the fifth host, in packets of their own, for whatever becomes late in it. */
    hub_lock(client);
    hub_post(client);
    hub_flush(client->seat.hub);
    hub_unlock(client);
    assert_in_range(areg_counter(client, AREG_COUNT_PACKETS_SENT) - packets_before, 4 * PACKETS_EACH, 5 * PACKETS_EACH);
}

struct chain {
    struct areg_client *client;
    unsigned left;
    unsigned refused;
};

/* Each completion submits the next one, and tries what is forbidden here. */
static void go_on(const struct areg_result *result, void *arg)
{
    struct chain *chain = arg;
    struct areg_value *value;
    areg_value_free(result->value);
    chain->refused += areg_run(chain->client, AREG_NO_WAIT) == 0;
    chain->refused += areg_get(chain->client, "k", 1, NULL, &value, NULL) == AREG_EINVAL;
    chain->refused += areg_wait(chain->client, 1) == AREG_EINVAL;
    areg_close(chain->client);
    if (--chain->left == 0)
        return;
    const struct areg_request request = {.op = AREG_GET, .key = "k", .key_bytes = 1, .done = go_on, .arg = chain};
    assert_int_equal(areg_submit(chain->client, &request, 1, NULL), AREG_OK);
}

static void a_callback_may_submit_but_not_wait(void **state)
{
    struct setting *setting = *state;
    enum { COUNT = 50 };
    struct chain chain = {.client = setting->client, .left = COUNT};
    const struct areg_request request = {.op = AREG_PUT, .key = "k", .key_bytes = 1, .done = go_on, .arg = &chain};
    assert_int_equal(areg_submit(setting->client, &request, 1, NULL), AREG_OK);
    while (chain.left > 0)
        areg_run(setting->client, AREG_FOREVER);
    assert_int_equal(chain.refused, 3 * COUNT);
}

static void what_a_callback_submits_leaves_before_the_run_returns(void **state)
{
    struct setting *setting = *state;
    put_text(setting->client, "k", "v");
    await_all(setting->client);
    struct chain chain = {.client = setting->client, .left = 2};
    const struct areg_request request = {.op = AREG_GET, .key = "k", .key_bytes = 1, .done = go_on, .arg = &chain};
    assert_int_equal(areg_submit(setting->client, &request, 1, NULL), AREG_OK);
    const uint64_t before = areg_counter(setting->client, AREG_COUNT_PACKETS_SENT);
    areg_run(setting->client, AREG_FOREVER);
    assert_int_equal(chain.left, 1);
    assert_true(areg_counter(setting->client, AREG_COUNT_PACKETS_SENT) - before >= 2 * 4);
    areg_run(setting->client, AREG_FOREVER);
    assert_int_equal(chain.left, 0);
}

static void too_many_are_refused_all_or_none(void **state)
{
    struct setting *setting = *state;
    struct areg_client *client;
    const struct areg_options options = {.inflight_max = 4};
    assert_int_equal(areg_open(&client, local_hosts_seeds(setting->hosts), &options), AREG_OK);
    struct seen seen = {0};
    struct areg_request requests[5];
    for (unsigned i = 0; i < 5; i++)
        requests[i] = put_request("k", "v", &seen);
    assert_int_equal(areg_submit(client, requests, 5, NULL), AREG_EINVAL); /* nor will they ever be admitted */
    assert_int_equal(areg_submit(client, requests, 2, NULL), AREG_OK);
    requests[3].key_bytes = 0;
    assert_int_equal(areg_submit(client, &requests[2], 2, NULL), AREG_EINVAL);
    assert_int_equal(areg_submit(client, requests, 2, NULL), AREG_OK);
    assert_int_equal(areg_submit(client, requests, 1, NULL), AREG_EBUSY);
    while (seen.count < 4)
        areg_run(client, AREG_FOREVER);
    assert_int_equal(seen.error_count[AREG_OK], 4);
    assert_int_equal(areg_submit(client, requests, 1, NULL), AREG_OK);
    areg_close(client);
    assert_int_equal(seen.count, 5);
    const struct areg_options too_many = {.inflight_max = 4097};
    assert_int_equal(areg_open(&client, "tcp://h:1", &too_many), AREG_EINVAL);
    assert_null(client);
}

static void writes_of_one_key_take_effect_in_the_order_of_submission(void **state)
{
    struct setting *setting = *state;
    struct seen seen[10] = {0};
    char texts[10][4];
    for (unsigned i = 0; i < 10; i++) {
        snprintf(texts[i], sizeof texts[i], "%u", i);
        const struct areg_request request = put_request("k", texts[i], &seen[i]);
        assert_int_equal(areg_submit(setting->client, &request, 1, NULL), AREG_OK);
    }
    while (seen[9].count == 0)
        areg_run(setting->client, AREG_FOREVER);
    for (unsigned i = 1; i < 10; i++)
        assert_true(seen[i - 1].last.tag.z < seen[i].last.tag.z);
    assert_text(setting->client, "k", "9");
}

static void waiting_for_one_operation_runs_the_others_too(void **state)
{
    struct setting *setting = *state;
    struct seen seen = {0};
    uint64_t ids[2];
    const struct areg_request requests[2] = {put_request("a", "1", &seen), put_request("a", "2", &seen)};
    assert_int_equal(areg_submit(setting->client, requests, 2, ids), AREG_OK);
    assert_int_equal(areg_wait(setting->client, ids[1]), AREG_OK); /* ordered behind the first */
    assert_int_equal(seen.count, 2);
    assert_int_equal(areg_wait(setting->client, ids[0]), AREG_EINVAL);
}

/* ---------------------------------------------------------------- another event loop */

static void the_descriptor_tells_all_there_is_to_do(void **state)
{
    struct setting *setting = *state;
    const int fd = areg_fd(setting->client);
    assert_true(fd >= 0);
    for (unsigned i = 0; i < 50; i++) {
        struct seen seen = {0};
        const struct areg_request requests[2] = {put_request("k", "v", &seen), get_request("l", &seen)};
        assert_int_equal(areg_submit(setting->client, requests, 2, NULL), AREG_OK);
        while (seen.count < 2) {
            struct pollfd pollfd = {.fd = fd, .events = POLLIN};
            assert_int_equal(poll(&pollfd, 1, 10000), 1); /* never sleeps through something */
            areg_run(setting->client, AREG_NO_WAIT);
        }
    }
}

static void the_descriptor_tells_deadlines_too(void **state)
{
    struct setting *setting = *state;
    put_text(setting->client, "k", "v");
    set_all_faults(setting, LOCAL_SILENT);
    struct seen seen = {0};
    struct areg_request request = get_request("k", &seen);
    request.timeout_ms = 100;
    assert_int_equal(areg_submit(setting->client, &request, 1, NULL), AREG_OK);
    unsigned wake_count = 0;
    for (; seen.count == 0; wake_count++) {
        struct pollfd pollfd = {.fd = areg_fd(setting->client), .events = POLLIN};
        assert_int_equal(poll(&pollfd, 1, 10000), 1);
        areg_run(setting->client, AREG_NO_WAIT);
    }
    assert_int_equal(seen.error_count[AREG_EUNAVAIL], 1);
    assert_true(wake_count < 1000); /* and it does not spin */
}

static void a_handle_at_rest_does_not_wake_its_loop(void **state)
{
    struct setting *setting = *state;
    const int fd = areg_fd(setting->client);
    put_text(setting->client, "k", "v");
    unsigned wake_count = 0;
    struct pollfd pollfd = {.fd = fd, .events = POLLIN};
    for (; poll(&pollfd, 1, 100) > 0 && wake_count < 1000; wake_count++)
        areg_run(setting->client, AREG_NO_WAIT);
    assert_true(wake_count < 100); /* the late replies and the confirmation, not a busy loop */
    struct seen seen = {0};
    const struct areg_request request = put_request("k", "w", &seen);
    uint64_t id;
    assert_int_equal(areg_submit(setting->client, &request, 1, &id), AREG_OK);
    assert_int_equal(poll(&pollfd, 1, 0), 1); /* there is something to send */
    areg_run(setting->client, AREG_NO_WAIT);
    while (poll(&pollfd, 1, 100) > 0)
        areg_run(setting->client, AREG_NO_WAIT);
    set_all_faults(setting, LOCAL_SILENT);
    assert_int_equal(areg_submit(setting->client, &request, 1, &id), AREG_OK);
    areg_run(setting->client, AREG_NO_WAIT);
    assert_int_equal(areg_cancel(setting->client, id), AREG_OK);
    assert_int_equal(poll(&pollfd, 1, 0), 1); /* there is an outcome to deliver */
    assert_int_equal(areg_run(setting->client, AREG_NO_WAIT), 1);
}

/* ---------------------------------------------------------------- the throttle */

/* Whether a small write engages the throttle, after large values have delayed earlier ones. NULL: no variable. */
static bool throttles_with(struct setting *setting, const char *value)
{
    struct areg_client *client;
    assert_int_equal(value ? setenv("AREG_THROTTLE", value, 1) : unsetenv("AREG_THROTTLE"), 0);
    assert_int_equal(areg_open(&client, local_hosts_seeds(setting->hosts), NULL), AREG_OK);
    assert_int_equal(unsetenv("AREG_THROTTLE"), 0);
    struct throttle *throttle = &client->seat.hub->throttle;
    *throttle = (struct throttle){.gap_ns = THROTTLE_GAP_NS_MAX};
    put_text(client, "k", "v");
    const bool is_engaged = throttle->renewed_ns > 0;
    areg_close(client);
    return is_engaged;
}

static void the_throttle_is_off_unless_the_environment_turns_it_on(void **state)
{
    assert_false(throttles_with(*state, NULL));
    assert_false(throttles_with(*state, ""));
    assert_false(throttles_with(*state, "off"));
    assert_true(throttles_with(*state, "on"));
    assert_true(throttles_with(*state, "ON"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_SETTING(many_operations_under_way_complete_once_each),
        IN_SETTING(requests_that_leave_together_travel_together),
        IN_SETTING(a_callback_may_submit_but_not_wait),
        IN_SETTING(what_a_callback_submits_leaves_before_the_run_returns),
        IN_SETTING(too_many_are_refused_all_or_none),
        IN_SETTING(writes_of_one_key_take_effect_in_the_order_of_submission),
        IN_SETTING(waiting_for_one_operation_runs_the_others_too),
        IN_SETTING(the_descriptor_tells_all_there_is_to_do),
        IN_SETTING(the_descriptor_tells_deadlines_too),
        IN_SETTING(a_handle_at_rest_does_not_wake_its_loop),
        IN_SETTING(the_throttle_is_off_unless_the_environment_turns_it_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
