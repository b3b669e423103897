#include "client/runner/runner.h"

#include "core/register/key.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { OP_COUNT = 4, RETRY_NS = 100 };

static const struct machine_time now = {.now_ns = 1};

/* A machine that hands out the same operation in each of its slots. */
static struct toy {
    struct runner runner;
    struct client_op op;
    unsigned offered_count;
    unsigned taken_count;
    enum areg_error error; /* of the last outcome or refusal */
    bool has_ended;
} toy;

static struct client *engine;

static bool toy_next(void *machine, struct submission *submission)
{
    (void)machine;
    submission->op = toy.op;
    submission->slot = toy.offered_count;
    return toy.offered_count < OP_COUNT;
}

static void toy_submitted(void *machine, unsigned slot)
{
    (void)machine;
    assert_int_equal(slot, toy.offered_count++);
}

static void toy_refused(void *machine, struct machine_time time, const struct submission *submission)
{
    (void)machine, (void)time;
    toy.offered_count++;
    toy.error = submission->error;
}

static void toy_take(void *machine, struct machine_time time, unsigned slot, struct client_done *done)
{
    (void)machine, (void)time, (void)slot;
    toy.taken_count++;
    toy.error = done->error;
}

static uint64_t toy_wake_ns(const void *machine)
{
    (void)machine;
    return toy.offered_count < OP_COUNT ? 0 : UINT64_MAX;
}

static bool toy_has_ended(const void *machine)
{
    (void)machine;
    return toy.has_ended;
}

static void toy_check(const void *machine)
{
    (void)machine;
    assert_true(runner_running_count(&toy.runner) + toy.taken_count <= toy.offered_count);
}

/* The engine has room for all operations but one. No host answers it. */
static int begin(void **)
{
    static const struct machine_shape shape = {.next = toy_next,
                                               .submitted = toy_submitted,
                                               .refused = toy_refused,
                                               .take = toy_take,
                                               .wake_ns = toy_wake_ns,
                                               .has_ended = toy_has_ended,
                                               .check = toy_check};
    const char *const seeds[] = {"127.0.0.1:1"};
    engine = client_create(
        &(struct client_options){.random_seed = 1, .inflight_max = OP_COUNT - 1, .seeds = seeds, .seed_count = 1}, 1);
    toy = (struct toy){.op = {.kind = CLIENT_GET, .key = slice_borrow("k", 1), .deadline_ns = UINT64_MAX}};
    runner_init(&toy.runner, &shape, &toy);
    return engine ? 0 : -1;
}

static int end(void **)
{
    client_destroy(engine);
    return 0;
}

static void cancel_and_take(void)
{
    runner_cancel(&toy.runner, engine, now.now_ns);
    for (struct client_done done; client_next_done(engine, &done);) {
        assert_true(runner_take(&toy.runner, now, &done));
        assert_false(runner_take(&toy.runner, now, &done));
    }
    assert_int_equal(runner_running_count(&toy.runner), 0);
}

static void an_operation_waits_for_room_in_the_engine(void **)
{
    toy.runner.driver.retry_ns = RETRY_NS;
    runner_run(&toy.runner, engine, now);
    assert_int_equal(toy.offered_count, OP_COUNT - 1);
    assert_int_equal(runner_wake_ns(&toy.runner), now.now_ns + RETRY_NS);
    cancel_and_take();
    assert_int_equal(toy.error, AREG_ECANCELED);
    assert_int_equal(runner_wake_ns(&toy.runner), 0);
    runner_run(&toy.runner, engine, now);
    assert_true(runner_is_running(&toy.runner, OP_COUNT - 1));
}

static void without_a_retry_a_full_engine_refuses_the_operation(void **)
{
    runner_run(&toy.runner, engine, now);
    assert_int_equal(toy.error, AREG_EBUSY);
    assert_int_equal(runner_running_count(&toy.runner), OP_COUNT - 1);
}

static void at_the_limit_of_its_driver_a_machine_waits_for_an_outcome(void **)
{
    toy.runner.driver.running_count_max = 1;
    runner_run(&toy.runner, engine, now);
    assert_int_equal(toy.offered_count, 1);
    assert_true(runner_wake_ns(&toy.runner) == UINT64_MAX);
}

static void a_machine_that_has_ended_gets_no_outcomes(void **)
{
    runner_run(&toy.runner, engine, now);
    toy.has_ended = true;
    cancel_and_take();
    assert_int_equal(toy.taken_count, 0);
}

static bool note_op(struct runner *runner, struct client *unused, struct submission *submission)
{
    (void)unused;
    *(struct client_op *)runner->driver.arg = submission->op;
    return false;
}

static void only_keys_without_a_shard_are_routed_to_the_pool(void **)
{
    struct client_op seen;
    toy.runner.driver = (struct runner_driver){.arg = &seen, .submit = note_op};
    toy.runner.pool = (struct shard_range){.first = 100, .count = 7};
    runner_run(&toy.runner, NULL, now);
    assert_true(seen.is_in_shard);
    assert_int_equal(seen.shard, 100 + key_hash(toy.op.key) % 7);
    toy.op.is_in_shard = true;
    toy.op.shard = MAP_SHARD;
    runner_run(&toy.runner, NULL, now);
    assert_int_equal(seen.shard, MAP_SHARD);
    toy.op = (struct client_op){.kind = CLIENT_LIST, .shard = 3};
    runner_run(&toy.runner, NULL, now);
    assert_int_equal(seen.shard, 3);
}

static void an_operation_that_is_handed_out_runs_until_its_outcome(void **)
{
    struct submission submission;
    for (unsigned slot = 0; slot < OP_COUNT; slot++) {
        assert_true(runner_hand_out(&toy.runner, now, &submission));
        assert_true(submission.slot == slot && runner_is_running(&toy.runner, slot));
    }
    assert_false(runner_hand_out(&toy.runner, now, &submission));
    runner_take_slot(&toy.runner, now, 1, &(struct client_done){.error = AREG_EFULL});
    assert_int_equal(toy.error, AREG_EFULL);
    assert_false(runner_is_running(&toy.runner, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_operation_waits_for_room_in_the_engine, begin, end),
        cmocka_unit_test_setup_teardown(without_a_retry_a_full_engine_refuses_the_operation, begin, end),
        cmocka_unit_test_setup_teardown(at_the_limit_of_its_driver_a_machine_waits_for_an_outcome, begin, end),
        cmocka_unit_test_setup_teardown(a_machine_that_has_ended_gets_no_outcomes, begin, end),
        cmocka_unit_test_setup_teardown(only_keys_without_a_shard_are_routed_to_the_pool, begin, end),
        cmocka_unit_test_setup_teardown(an_operation_that_is_handed_out_runs_until_its_outcome, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
