/*
 * Combined writes in a handle: its turns, tickets and timers. tests/unit/client/call/test_combine.c has the rules.
 */
#include "client/lib/calls.h"

#include "core/base/time_units.h"
#include "core/os/clock.h"

#include "calling.h"

enum { CALL_COUNT = 4 };

static struct areg_call *calls[CALL_COUNT];
static uint64_t begun_ns; /* when all of them had begun */

/* Begin increments, and return when their one write has reached hosts that drop it. */
static void begin_increments(const uint32_t timeouts_ms[CALL_COUNT])
{
    struct areg_call *gate = BEGIN(UPDATE, "n");
    assert_ok(await(gate));
    set_faults(LOCAL_DROPS_PUTS);
    for (unsigned i = 0; i < CALL_COUNT; i++)
        calls[i] = BEGIN(INCREMENT, "n", .delta = 1, .timeout_ms = timeouts_ms ? timeouts_ms[i] : 0);
    begun_ns = clock_now_ns();
    assert_ok(areg_call_resume(client, gate, AREG_LEAVE, NULL, 0));
    areg_call_free(gate);
    while (local_hosts_puts(hosts, 0) == 0)
        areg_run(client, 1);
}

static void assert_sum(struct areg_call *call, int64_t sum)
{
    assert_ok(await(call));
    assert_int_equal(call->sum, sum);
    areg_call_free(call);
}

static void calls_that_wait_for_one_key_are_one_write(void **)
{
    enum { MANY = 200 };
    static const struct areg_record record = {.data = "r", .data_bytes = 1};
    struct areg_call *many[MANY][3];
    for (unsigned i = 0; i < MANY; i++) {
        many[i][0] = BEGIN(INCREMENT, "n", .delta = 1);
        many[i][1] = BEGIN(LOG_APPEND, "log", .records = &record, .record_count = 1);
        many[i][2] = BEGIN(QUEUE_PUSH, "q", DATA("job"));
    }
    uint64_t id = 0;
    for (unsigned i = 0; i < MANY; i++) {
        assert_sum(many[i][0], i + 1);
        assert_ok(await(many[i][1]));
        assert_int_equal(many[i][1]->position, i + 1);
        assert_ok(await(many[i][2]));
        assert_true(many[i][2]->id > id);
        id = many[i][2]->id;
        areg_call_free(many[i][1]);
        areg_call_free(many[i][2]);
    }
    assert_int_equal(areg_counter(client, AREG_COUNT_WRITES), 3);
    assert_ok(areg_use_pool(client, NULL)); /* No call is left on the handle. */
    RUN(QUEUE_DELETE, "q");
    assert_true(RUN(QUEUE_PUSH, "q")->id > id);
}

static void no_call_passes_one_that_needs_its_own_turn(void **)
{
    struct areg_call *first = BEGIN(INCREMENT, "n", .delta = 1);
    struct areg_call *too_large = BEGIN(INCREMENT, "n", .delta = INT64_MAX);
    struct areg_call *last = BEGIN(INCREMENT, "n", .delta = -5);
    assert_sum(first, 1);
    assert_int_equal(finish(too_large), AREG_EINVAL);
    assert_sum(last, -4);
}

static void a_call_that_has_waited_has_its_whole_timeout_for_the_write(void **)
{
    begin_increments((uint32_t[]){0, PATIENCE_MS, 0, 0});
    assert_true(handle_call_of(calls[1])->machine.step.until_ns >= begun_ns + PATIENCE_MS * (uint64_t)MS);
    for (unsigned i = 0; i < CALL_COUNT; i++)
        areg_call_free(calls[i]);
}

static void the_write_outlasts_calls_that_are_canceled_or_dropped(void **)
{
    begin_increments(NULL);
    for (unsigned i = 0; i <= 2; i += 2) {
        assert_ok(areg_call_cancel(client, calls[i]));
        assert_int_equal(calls[i]->state, AREG_CALL_ENDED);
        assert_int_equal(finish(calls[i]), AREG_EMAYBE);
    }
    calls_drop(calls[1]);
    struct areg_call *later = BEGIN(INCREMENT, "n", .delta = 1);
    set_faults(0);
    assert_sum(calls[3], 4);
    assert_sum(later, 5);
}

static void the_write_outlasts_calls_whose_timeouts_end(void **)
{
    begin_increments((uint32_t[]){1000, 1100, 0, 1050});
    for (unsigned i = 0; i < CALL_COUNT; i++)
        if (i != 2)
            assert_int_equal(finish(calls[i]), AREG_EMAYBE);
    set_faults(0);
    assert_sum(calls[2], 3);
}

static void a_renewal_waits_only_for_the_write_that_is_under_way(void **)
{
    RUN(QUEUE_PUSH, "q");
    const uint64_t token = RUN(QUEUE_TAKE, "q")->token;
    struct areg_call *gate = BEGIN(UPDATE, "q");
    assert_ok(await(gate));
    for (unsigned i = 0; i < CALL_COUNT; i++)
        calls[i] = BEGIN(QUEUE_PUSH, "q");
    set_faults(LOCAL_DROPS_PUTS);
    assert_ok(areg_call_resume(client, gate, AREG_LEAVE, NULL, 0));
    areg_call_free(gate);
    while (!combine_is_leader(&handle_call_of(calls[0])->machine))
        areg_run(client, 1);
    struct areg_call *last = BEGIN(QUEUE_PUSH, "q");
    struct areg_call *renewal = BEGIN(QUEUE_RENEW, "q", .token = token);
    assert_ok(areg_call_cancel(client, calls[0]));
    assert_true(handle_call_of(calls[1])->has_turn);
    set_faults(0);
    for (unsigned i = 0; i < CALL_COUNT; i++)
        assert_int_equal(finish(calls[i]), i == 0 ? AREG_EMAYBE : AREG_OK);
    assert_ok(await(renewal));
    assert_ok(await(last));
    assert_true(renewal->tag.z < last->tag.z);
    areg_call_free(renewal);
    areg_call_free(last);
}

static void closing_the_handle_ends_all_calls_of_a_write(void **)
{
    begin_increments(NULL);
    reopen(0);
    for (unsigned i = 0; i < CALL_COUNT; i++) {
        assert_int_equal(calls[i]->state, AREG_CALL_ENDED);
        assert_int_equal(finish(calls[i]), AREG_EMAYBE);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOTH_WAYS(calls_that_wait_for_one_key_are_one_write),
        WAITING(no_call_passes_one_that_needs_its_own_turn),
        WAITING(a_call_that_has_waited_has_its_whole_timeout_for_the_write),
        WAITING(the_write_outlasts_calls_that_are_canceled_or_dropped),
        POLLING(the_write_outlasts_calls_whose_timeouts_end),
        POLLING(a_renewal_waits_only_for_the_write_that_is_under_way),
        WAITING(closing_the_handle_ends_all_calls_of_a_write),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
