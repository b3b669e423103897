/*
 * More calls than a handle has tickets, and calls that take turns.
 */
#include "calling.h"

#include "core/os/clock.h"

#include <stdio.h>

enum { KEY_BYTES = 16 };

static const char *key_of(char key[KEY_BYTES], const char *prefix, unsigned number)
{
    snprintf(key, KEY_BYTES, "%s%u", prefix, number);
    return key;
}

static void thousands_of_calls_share_few_tickets_and_keep_their_order(void **)
{
    enum { CALL_COUNT = 2000, KEY_COUNT = 20 };
    static struct areg_call *calls[CALL_COUNT];
    char key[KEY_BYTES];
    reopen(16); /* The first calls begin without the cluster file. */
    for (unsigned i = 0; i < CALL_COUNT; i++) {
        key_of(key, i % 2 ? "b/" : "", i % KEY_COUNT);
        calls[i] = i % 7 ? BEGIN(PUT, key, .data = &i, .data_bytes = sizeof i) : BEGIN(DEL, key);
        if (i % 100 == 99)
            areg_run(client, AREG_NO_WAIT);
    }
    for (unsigned i = 0; i < CALL_COUNT; i++) {
        assert_ok(await(calls[i]));
        assert_true(i < KEY_COUNT || calls[i]->tag.z > calls[i - KEY_COUNT]->tag.z);
    }
    for (unsigned i = 0; i < CALL_COUNT; i++)
        areg_call_free(calls[i]);
    const unsigned last = CALL_COUNT - 1;
    assert_memory_equal(RUN(GET, key)->data, &last, sizeof last);
}

static void calls_that_change_one_key_take_turns(void **)
{
    enum { CALL_COUNT = 200 };
    struct areg_call *calls[CALL_COUNT];
    for (unsigned i = 0; i < CALL_COUNT; i++)
        calls[i] = BEGIN(FENCED_PUT, "k", .token = i + 1); /* A later one would refuse it. */
    for (unsigned i = 0; i < CALL_COUNT; i++)
        assert_ok(finish(calls[i]));
    assert_int_equal(areg_counter(client, AREG_COUNT_WRITES), CALL_COUNT);
}

static void a_call_that_waits_for_its_turn_lasts_while_others_succeed(void **)
{
    enum { TIMEOUT_MS = 1000 };
    struct areg_call *update = BEGIN(UPDATE, "n");
    assert_ok(await(update));
    struct areg_call *increment = BEGIN(INCREMENT, "n", .delta = 1, .timeout_ms = TIMEOUT_MS);
    for (const uint64_t until_ns = clock_now_ns() + TIMEOUT_MS * UINT64_C(1050000); clock_now_ns() < until_ns;) {
        assert_runs_for(increment, 20);
        EXPECT(AREG_ENOTFOUND, GET, "n");
    }
    assert_ok(areg_call_resume(client, update, AREG_WRITE, "1", 1));
    assert_ok(finish(update));
    assert_ok(finish(increment));
    assert_text(client, "n", "2");
}

static void calls_that_wait_behind_an_outage_end_at_their_timeout(void **)
{
    reopen(1);
    RUN(PUT, "k");
    set_faults(LOCAL_SILENT);
    struct areg_call *first = BEGIN(INCREMENT, "n", .delta = 1);
    assert_non_null(strstr(EXPECT(AREG_EUNAVAIL, PUT, "k", .timeout_ms = 20)->detail, "earlier calls"));
    EXPECT(AREG_EUNAVAIL, INCREMENT, "n", .delta = 1, .timeout_ms = 20);
    areg_call_free(first);
}

static void a_dead_shard_leaves_tickets_to_the_others(void **)
{
    char key[KEY_BYTES];
    reopen(8);
    RUN(PUT, "k");
    set_faults(LOCAL_NO_SHARD_0);
    for (unsigned i = 0; i < 400; i++)
        if (local_hosts_shard_of(hosts, key_of(key, "", i)) == 0)
            areg_call_free(BEGIN(GET, key));
    for (unsigned i = 0; i < 20; i++)
        if (local_hosts_shard_of(hosts, key_of(key, "", i)) != 0)
            RUN(INCREMENT, key, .delta = 1);
}

static void a_dead_pool_leaves_tickets_to_the_others(void **)
{
    char key[KEY_BYTES];
    reopen(SHARD_COUNT);
    RUN(PUT, "k");
    set_faults(LOCAL_NO_POOL_B);
    for (unsigned i = 0; i < 100; i++)
        areg_call_free(BEGIN(LOCK_ACQUIRE, key_of(key, "b/", i), .wait_ms = AREG_FOREVER));
    for (unsigned i = 0; i < 20; i++)
        RUN(LOCK_ACQUIRE, key_of(key, "", i));
    assert_text(client, "k", "");
}

static void a_renewal_goes_before_the_calls_that_wait(void **)
{
    enum { CALL_COUNT = 100 };
    reopen(1);
    RUN(QUEUE_PUSH, "q");
    const uint64_t token = RUN(QUEUE_TAKE, "q")->token;
    for (unsigned i = 0; i < CALL_COUNT; i++)
        areg_call_free(BEGIN(STAT, "q"));
    struct areg_call *last = BEGIN(STAT, "q");
    struct areg_call *has_turn = BEGIN(QUEUE_PUSH, "q");
    RUN(QUEUE_RENEW, "q", .token = token);
    assert_int_equal(last->state, AREG_CALL_RUNNING);
    assert_ok(finish(has_turn));
    assert_ok(finish(last));
}

static void a_limited_call_is_refused_at_inflight_max(void **)
{
    struct areg_call *refused;
    reopen(1);
    RUN(UPDATE, "paused");
    struct areg_call *call = BEGIN(PUT, "k", .flags = AREG_CALL_LIMIT);
    assert_int_equal(areg_call_begin(client, &REQUEST(GET, "k", .flags = AREG_CALL_LIMIT), &refused), AREG_EBUSY);
    assert_ok(finish(call));
    RUN(GET, "k", .flags = AREG_CALL_LIMIT);
}

static void a_call_gets_the_ticket_of_an_outcome_that_was_kept(void **)
{
    const struct areg_request put = {.op = AREG_PUT, .key = "k", .key_bytes = 1, .done = AREG_KEEP};
    struct areg_result result;
    uint64_t id;
    reopen(1);
    assert_ok(areg_submit(client, &put, 1, &id));
    assert_ok(areg_wait(client, id));
    assert_int_equal(areg_increment(client, "n", 1, 1, NULL, NULL), AREG_EBUSY);
    struct areg_call *call = BEGIN(GET, "k");
    assert_runs_for(call, 20);
    assert_true(areg_next(client, AREG_NO_WAIT, &result));
    assert_true(is_readable(0));
    assert_ok(finish(call));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOTH_WAYS(thousands_of_calls_share_few_tickets_and_keep_their_order),
        BOTH_WAYS(calls_that_change_one_key_take_turns),
        POLLING(a_call_that_waits_for_its_turn_lasts_while_others_succeed),
        POLLING(calls_that_wait_behind_an_outage_end_at_their_timeout),
        BOTH_WAYS(a_dead_shard_leaves_tickets_to_the_others),
        BOTH_WAYS(a_dead_pool_leaves_tickets_to_the_others),
        POLLING(a_renewal_goes_before_the_calls_that_wait),
        WAITING(a_limited_call_is_refused_at_inflight_max),
        POLLING(a_call_gets_the_ticket_of_an_outcome_that_was_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
