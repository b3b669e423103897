/* The worker's answers to SETTLE, and their limits. */
#include "working_host.h"

#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static struct reply reply;

static enum areg_error ask(uint64_t token, const char *key, struct settle settle)
{
    const struct request request = {
        .kind = MESSAGE_SETTLE, .op = token + 1, .phase = 7, .key = slice_borrow(key, strlen(key)), .settle = settle};
    return tasks_request(tasks, world.now_ns, token, &request);
}

static enum settle_result result_of(const char *key, struct settle settle)
{
    uint64_t token;
    slice_unref(&reply.payload);
    assert_int_equal(ask(41, key, settle), AREG_OK);
    run_for(1500 * MS);
    assert_true(next_reply(&token, &reply));
    assert_true(token == 41 && reply.op == 42 && reply.phase == 7 && reply.status == REPLY_OK);
    return reply.settle.result;
}

static void the_value_is_sent_only_if_the_senders_tag_is_not_covered(void **)
{
    open_worker("repl:3", "rs:3,2");
    struct slice value = value_of(1, 1001);
    const struct tag tag = {5, 1};
    const struct tag newer = {6, 1};
    world_hold(target, "345", "k", tag, value);
    assert_int_equal(result_of("k", (struct settle){.goal = SETTLE_VALUE, .tag = tag}), SETTLED_SAME);
    assert_int_equal(result_of("k", (struct settle){.goal = SETTLE_VALUE, .tag = {4, 1}}), SETTLED_SAME);
    assert_int_equal(result_of("k", (struct settle){.goal = SETTLE_TAG, .tag = newer}), SETTLED_OTHER);
    assert_true(tag_equal(reply.settle.tag, tag) && reply.settle.value_bytes == 1001 && reply.payload.bytes == 0);
    assert_int_equal(result_of("k", (struct settle){.goal = SETTLE_VALUE, .tag = newer}), SETTLED_OTHER);
    assert_true(slice_equal(reply.payload, value));
    assert_int_equal(result_of("other", (struct settle){.goal = SETTLE_VALUE, .tag = newer}), SETTLED_ABSENT);
    slice_unref(&value);
    close_worker();
}

static void a_successor_that_one_member_stores_is_written_to_all(void **)
{
    open_worker("repl:3", "repl:3");
    const struct settle settle = {.goal = SETTLE_SUCCESSOR, .config_index = 1};
    assert_int_equal(result_of("", settle), SETTLED_NOTHING);
    world_install(world_describe(target, "repl:3", "567"), "5");
    assert_int_equal(result_of("", settle), SETTLED_SAME);
    for (unsigned i = 3; i <= 5; i++)
        assert_int_equal(world_state(target, i).link.status, LINK_PENDING);
    assert_int_equal(world_count(0, MESSAGE_TRANSFER, -1), 0);
    close_worker();
}

static void requests_share_a_stat_that_begins_after_they_have_arrived(void **)
{
    open_worker("repl:3", "repl:3");
    const struct settle settle = {.goal = SETTLE_TAG, .tag = {1, 1}};
    for (unsigned i = 0; i < 10; i++) {
        assert_int_equal(ask(i, "k", settle), AREG_OK);
        step_tasks();
    }
    run_for(100 * MS);
    uint64_t token;
    unsigned count = 0;
    while (next_reply(&token, &reply))
        count++;
    assert_int_equal(count, 10);
    assert_int_equal(client_counters(world.client)->reads, 2);
    close_worker();
}

static void requests_are_limited_in_number_bytes_and_time(void **)
{
    open_worker("repl:3", "repl:3");
    const struct settle settle = {.goal = SETTLE_VALUE, .tag = {1, 1}, .value_bytes = SETTLE_BYTES_MAX / 4};
    char key[16];
    for (unsigned i = 0; i < WORLD_HOST_COUNT; i++)
        world.hosts[i].is_silent = true;
    for (unsigned i = 0; i <= SETTLE_COUNT_MAX; i++)
        assert_int_equal(ask(i, key_of(i, key), settle), i < SETTLE_COUNT_MAX ? AREG_OK : AREG_EBUSY);
    const unsigned room = client_room(world.client);
    step_tasks();
    assert_int_equal(room - client_room(world.client), 4);
    run_for(TASK_REQUEST_NS);
    bool is_answered[SETTLE_COUNT_MAX] = {0};
    uint64_t token;
    for (unsigned i = 0; i < SETTLE_COUNT_MAX; i++) {
        assert_true(next_reply(&token, &reply));
        assert_int_equal(reply.settle.result, SETTLED_NOTHING);
        assert_false(is_answered[token]);
        is_answered[token] = true;
    }
    assert_false(next_reply(&token, &reply));
    assert_int_equal(ask(0, "k", settle), AREG_OK);
    close_worker();
}

static void a_pool_that_does_not_answer_leaves_places_and_bytes_to_another(void **)
{
    open_worker("repl:3", "repl:3");
    struct request stuck = {.kind = MESSAGE_SETTLE, .settle = {.goal = SETTLE_VALUE, .value_bytes = SETTLE_BYTES_MAX}};
    char key[16];
    for (unsigned i = 0; i < 8 * SETTLE_COUNT_MAX; i++) {
        stuck.shard = POOL_SHARD_SPAN + i % 16;
        stuck.key = slice_borrow(key_of(i, key), strlen("k00000"));
        (void)!tasks_request(tasks, world.now_ns, 100 + i, &stuck);
    }
    step_tasks();
    assert_int_equal(result_of("k", (struct settle){.goal = SETTLE_VALUE, .tag = {1, 1}}), SETTLED_ABSENT);
    close_worker();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_value_is_sent_only_if_the_senders_tag_is_not_covered),
        cmocka_unit_test(a_successor_that_one_member_stores_is_written_to_all),
        cmocka_unit_test(requests_share_a_stat_that_begins_after_they_have_arrived),
        cmocka_unit_test(requests_are_limited_in_number_bytes_and_time),
        cmocka_unit_test(a_pool_that_does_not_answer_leaves_places_and_bytes_to_another),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
