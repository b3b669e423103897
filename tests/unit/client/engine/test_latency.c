/* What the engine reports to the throttle. */
#include "net/link/throttle.h"
#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static uint64_t submit_get(uint64_t deadline_ns)
{
    const struct client_op get = {.kind = CLIENT_GET, .key = slice_borrow("k", 1), .deadline_ns = deadline_ns};
    uint64_t id;
    assert_int_equal(client_submit(world.client, world.now_ns, &get, &id), AREG_OK);
    return id;
}

static void a_running_operation_hurries_after_a_quarter_of_its_time(void **)
{
    world_open("repl:3", "012");
    assert_int_equal(client_hurry_ns(world.client), UINT64_MAX);
    submit_get(UINT64_MAX);
    submit_get(world.now_ns + 4000 * MS);
    const uint64_t urgent = submit_get(world.now_ns + 400 * MS);
    assert_int_equal(client_hurry_ns(world.client), world.now_ns + 100 * MS);
    assert_int_equal(client_cancel(world.client, world.now_ns, urgent), AREG_OK);
    assert_int_equal(client_hurry_ns(world.client), world.now_ns + 1000 * MS);
    world_close();
}

static bool is_reported(enum client_op_kind kind, uint32_t value_bytes, enum areg_error error)
{
    struct throttle throttle = {0};
    const struct client_done done = {.kind = kind, .value_bytes = value_bytes, .error = error, .begin_ns = MS};
    client_note_latency(&throttle, &done, 2 * MS);
    return !throttle_allows_bulk(&throttle, 2 * MS);
}

static void only_small_operations_that_succeeded_are_reported(void **)
{
    assert_true(is_reported(CLIENT_PUT, THROTTLE_SMALL_BYTES, AREG_OK));
    assert_true(is_reported(CLIENT_GET, 0, AREG_ENOTFOUND));
    assert_true(is_reported(CLIENT_STAT, AREG_VALUE_BYTES_MAX, AREG_OK));
    assert_false(is_reported(CLIENT_GET, THROTTLE_SMALL_BYTES + 1, AREG_OK));
    assert_false(is_reported(CLIENT_GET, 0, AREG_EUNAVAIL));
    assert_false(is_reported(CLIENT_LIST, 0, AREG_OK));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_running_operation_hurries_after_a_quarter_of_its_time),
        cmocka_unit_test(only_small_operations_that_succeeded_are_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
