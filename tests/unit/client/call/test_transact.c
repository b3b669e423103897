/*
 * What a transaction with a request key does after a commit with an unknown outcome. The test answers each operation.
 */
#include "client/call/coordination/transaction_state.h"
#include "client/call/machine.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct machine_time now = {.now_ns = 1};

/* All keys are absent, and the write number `maybe_at` has an unknown outcome. Runs until a pause or the end. */
static void drive(struct machine *machine, unsigned maybe_at)
{
    struct client_done outcomes[MACHINE_SLOT_COUNT];
    unsigned slots[MACHINE_SLOT_COUNT];
    unsigned running_count = 0;
    bool has_sent_lock = false; /* before that, a commit must not pass other calls */
    for (unsigned write_count = 0; machine->result.state == AREG_CALL_RUNNING;) {
        const struct machine_step *step = &machine->step;
        if (step->kind == MACHINE_SLEEP) {
            machine_resume(machine, now, AREG_OK, "");
        } else if (step->kind == MACHINE_SUBMIT) {
            const enum areg_error error = step->op.kind != CLIENT_PUT ? AREG_ENOTFOUND
                                          : ++write_count == maybe_at ? AREG_EMAYBE
                                                                      : AREG_OK;
            assert_int_equal(step->is_urgent, has_sent_lock && step->has_locks);
            has_sent_lock |= step->op.access.intent.timer_ms > 0;
            outcomes[running_count] = (struct client_done){.kind = step->op.kind, .error = error};
            slots[running_count++] = step->slot;
            machine_submitted(machine);
        } else if (running_count > 0) {
            running_count--;
            machine_take_done(machine, now, slots[running_count], &outcomes[running_count]);
        } else {
            fail();
        }
    }
}

/* The first try has an unknown outcome, and the function gives up in the second one. */
static enum areg_error give_up_after_maybe(bool has_locks)
{
    const struct areg_call_request request = {.kind = AREG_CALL_TRANSACT, .key = "r", .key_bytes = 1};
    const struct machine_options options = {.timeout_ms = 1000, .uses_pool = true};
    struct machine machine;
    assert_int_equal(machine_init(&machine, &request, &options, now), AREG_OK);
    drive(&machine, 0);
    if (has_locks)
        assert_int_equal(transaction_put(machine.result.txn, "k", 1, "v", 1, 0), AREG_OK);
    machine_continue(&machine, now, AREG_WRITE, (struct slice){0});
    drive(&machine, has_locks ? 3 : 1);
    assert_int_equal(machine.result.state, AREG_CALL_PAUSED);
    assert_int_equal(machine.result.attempt, 2);
    machine_continue(&machine, now, AREG_LEAVE, (struct slice){0});
    const enum areg_error error = machine.result.error;
    machine_fini(&machine);
    return error;
}

static void a_free_request_key_shows_that_a_commit_with_locks_has_failed(void **)
{
    assert_int_equal(give_up_after_maybe(true), AREG_OK);
}

static void a_reply_that_was_written_alone_may_still_arrive(void **)
{
    assert_int_equal(give_up_after_maybe(false), AREG_EMAYBE);
}

static void a_request_key_that_may_have_expired_shows_nothing(void **)
{
    const struct areg_call_request request = {.kind = AREG_CALL_TRANSACT, .key = "r", .key_bytes = 1, .ttl_ms = 10};
    const struct machine_options options = {.timeout_ms = 1000, .uses_pool = true};
    struct machine machine;
    assert_int_equal(machine_init(&machine, &request, &options, now), AREG_OK);
    drive(&machine, 0);
    assert_int_equal(transaction_put(machine.result.txn, "k", 1, "v", 1, 0), AREG_OK);
    machine_continue(&machine, now, AREG_WRITE, (struct slice){0});
    now.now_ns += request.ttl_ms * 1000000;
    drive(&machine, 3);
    assert_int_equal(machine.result.state, AREG_CALL_ENDED);
    assert_int_equal(machine.result.error, AREG_EMAYBE);
    machine_fini(&machine);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_free_request_key_shows_that_a_commit_with_locks_has_failed),
        cmocka_unit_test(a_reply_that_was_written_alone_may_still_arrive),
        cmocka_unit_test(a_request_key_that_may_have_expired_shows_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
