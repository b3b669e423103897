/* Which overrun reads are left to a worker, and what becomes of its reply. */
#include "rounds.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct writer {
    uint64_t end_ns;
    uint64_t request_ns; /* the time that each request of the reader takes */
    bool has_seen_hold;
    unsigned settle_count;
    uint64_t settle_ns; /* of the first */
    struct settle_reply reply;
} writer;

/* Each request finds a list that no other request sees. The writer stops at the first SETTLE. */
static bool outruns(unsigned host_index, const struct request *request)
{
    writer.has_seen_hold |= request->hold.time_ms > 0;
    if (request->kind == MESSAGE_SETTLE) {
        writer.settle_ns = writer.settle_count++ ? writer.settle_ns : world.now_ns;
        writer.end_ns = 0;
        world_forge(WORLD_CLIENT, host_index, request)->settle = writer.reply;
        return false;
    }
    if (request->kind == MESSAGE_GET_DATA && world.now_ns < writer.end_ns) {
        const struct tag tag = rival_tag(1000 * (uint64_t)world.log_count);
        world_hold(0, "012", "k", tag, rival_value);
        world_confirm(0, "012", "k", tag);
        world.now_ns += writer.request_ns;
    }
    return true;
}

static void open_pool(enum pool_kind kind, struct settle_reply reply)
{
    rounds_open(kind, "rs:3,2", "012");
    world_hold(0, "012", "k", rival_tag(100), old_value);
    writer = (struct writer){.end_ns = world.now_ns + SECOND, .request_ns = 10 * MS, .reply = reply};
    rounds.arrives = outruns;
}

static const struct settle_reply absent = {.result = SETTLED_ABSENT, .tag = {UINT32_MAX, RIVAL_W}};

static void a_read_returns_the_result_of_the_worker_but_asks_for_it_only_after_50_ms(void **)
{
    for (unsigned i = 0; i < 4; i++) {
        open_pool(i / 2 ? POOL_TRANSACTIONAL : POOL_PLAIN, absent);
        const uint64_t begin_ns = world.now_ns;
        writer.request_ns = 0;
        assert_int_equal(rounds_run(i % 2 ? stat : get), AREG_ENOTFOUND);
        assert_true(tag_equal(world.done.tag, absent.tag) && writer.settle_ns >= begin_ns + 50 * MS);
        assert_int_equal(last_round()->first.settle.goal, i % 2 ? SETTLE_TAG : SETTLE_VALUE);
    }
}

/* It fetches nothing, so only the lists show that it is overrun. */
static void a_stat_in_a_decided_pool_first_asks_for_a_hold(void **)
{
    open_pool(POOL_DECIDED, absent);
    assert_int_equal(rounds_run(stat), AREG_ENOTFOUND);
    assert_true(writer.has_seen_hold);
}

static void a_read_goes_on_by_itself_after_a_reply_without_a_result(void **)
{
    for (unsigned i = 0; i < 4; i++) {
        open_pool(i / 2 ? POOL_DECIDED : POOL_PLAIN, (struct settle_reply){.result = i % 2 ? SETTLED_SAME : 0});
        struct client_op op = get;
        op.deadline_ns = world.now_ns + 5 * SECOND;
        assert_int_equal(rounds_run(op), AREG_OK);
        assert_true(writer.settle_count > 0 && world_has_read(rival_value));
    }
}

static void workers_transactions_and_calls_in_the_wrong_pool_leave_no_read_to_a_worker(void **)
{
    const struct client_op ops[] = {{.kind = CLIENT_GET, .is_for_settle = true},
                                    {.kind = CLIENT_GET, .access.sees_intents = true},
                                    {.kind = CLIENT_GET, .access.least_pool = POOL_DECIDED}};
    for (unsigned i = 0; i < 3; i++) {
        open_pool(i == 1 ? POOL_TRANSACTIONAL : POOL_PLAIN, absent);
        assert_int_equal(rounds_run(ops[i]), i == 2 ? AREG_EINVAL : AREG_OK);
        assert_int_equal(writer.settle_count, 0);
    }
}

static void a_conditional_write_is_stale_at_once_unless_the_worker_may_have_found_its_base(void **)
{
    const struct tag base = {50, RIVAL_W};
    const struct tag tags[] = {absent.tag, base, {UINT32_MAX, 0}};
    for (unsigned i = 0; i < 3; i++) {
        open_pool(POOL_PLAIN, (struct settle_reply){.result = SETTLED_ABSENT, .tag = tags[i]});
        assert_int_equal(rounds_run(put_on(base)), AREG_ESTALE);
        assert_int_equal(last_round()->first.kind, i == 0 ? MESSAGE_SETTLE : MESSAGE_GET_DATA);
        assert_int_equal(tag_equal(world.done.tag, tags[i]), i == 0);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, rounds_close)
    const struct CMUnitTest tests[] = {
        TEST(a_read_returns_the_result_of_the_worker_but_asks_for_it_only_after_50_ms),
        TEST(a_stat_in_a_decided_pool_first_asks_for_a_hold),
        TEST(a_read_goes_on_by_itself_after_a_reply_without_a_result),
        TEST(workers_transactions_and_calls_in_the_wrong_pool_leave_no_read_to_a_worker),
        TEST(a_conditional_write_is_stale_at_once_unless_the_worker_may_have_found_its_base),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
