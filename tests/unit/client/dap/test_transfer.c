/* Questions about transfers and incarnations. */
#include "tests/unit/fixture/script.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- transfers */

static void report(unsigned member_index, struct transfer_progress progress)
{
    script_reply(member_index)->transfer = progress;
    script_give(member_index);
}

static void begin_transfer(unsigned preferred)
{
    script.question = (struct config_question){.descriptor = asks.successor, .preferred = {preferred}};
    memset(script.last, 0, sizeof script.last);
    script_begin_question(ASK_TRANSFER);
    assert_int_equal(script_take().bits, voters_all(asks.config.member_count).bits);
    /* The first question gives nothing out. */
    for (unsigned i = 0; i < asks.config.member_count; i++) {
        assert_int_equal(script.last[i].transfer.parts, 0);
        assert_int_equal(script.last[i].descriptor.bytes, 0);
    }
}

/* Each part is given to exactly one of the members. */
static void assert_all_given(unsigned members)
{
    uint32_t given = 0;
    for (unsigned i = 0; i < asks.config.member_count; i++) {
        if (!(members >> i & 1)) {
            assert_int_equal(script.question.parts_given[i], 0);
            continue;
        }
        assert_int_equal(given & script.question.parts_given[i], 0);
        given |= script.question.parts_given[i];
    }
    assert_int_equal(given, UINT32_MAX);
}

static void slices_are_given_to_those_that_must_receive_once_all_were_asked(void **)
{
    script_open("repl:5");
    begin_transfer(1 << 3);
    for (unsigned i = 0; i < 5; i++) {
        assert_int_equal(script.question.parts_given[3], 0);
        report(i, (struct transfer_progress){0});
    }
    assert_all_given(1 << 3);
    assert_int_equal(script_take().bits, 1 << 3);
    assert_int_equal(script.last[3].transfer.parts, UINT32_MAX);
    assert_true(slice_equal(script.last[3].descriptor, asks.successor));
    script_close();
}

static void slices_are_shared_evenly(void **)
{
    script_open("repl:5");
    for (unsigned preferred = 0; preferred < 32; preferred++) {
        begin_transfer(preferred);
        for (unsigned i = 0; i < 5; i++)
            report(i, (struct transfer_progress){0});
        const unsigned workers = preferred ? preferred : 0x1f; /* nobody needs to receive: any will do */
        const unsigned worker_count = (unsigned)__builtin_popcount(workers);
        assert_all_given(workers);
        assert_int_equal(script_take().bits, workers);
        for (unsigned i = 0; i < 5; i++)
            if (workers >> i & 1)
                assert_in_range(__builtin_popcount(script.question.parts_given[i]), 32 / worker_count,
                                (32 + worker_count - 1) / worker_count);
    }
    script_close();
}

static void a_silent_receiver_is_awaited_for_a_second_and_then_gets_nothing(void **)
{
    script_open("repl:3");
    begin_transfer(1 << 0);
    report(1, (struct transfer_progress){0});
    assert_int_equal(ask->due.bits, 0);
    script_pass(HEDGE_NS + ASK_PATIENCE_NS - 1);
    assert_int_equal(script.question.parts_given[1], 0);
    script_pass(1);
    /* The preferred worker is silent, so another gets the parts. */
    assert_all_given(1 << 1);
    script_close();
}

static void what_an_earlier_reconfigurer_gave_out_stays_there(void **)
{
    script_open("repl:3");
    begin_transfer(7);
    report(0, (struct transfer_progress){.parts_given = 0x0000ffff, .parts_moved = 0x000000ff});
    report(1, (struct transfer_progress){0});
    report(2, (struct transfer_progress){.parts_given = 0xff000000});
    /* The eight unassigned parts. */
    uint32_t given = 0;
    for (unsigned i = 0; i < 3; i++)
        given |= script.question.parts_given[i];
    assert_int_equal(given, 0x00ff0000);
    assert_int_equal(script.question.parts_moved, 0xff);
    script_close();
}

static void a_silent_workers_parts_go_to_others(void **)
{
    script_open("repl:3");
    begin_transfer(3);
    for (unsigned i = 0; i < 3; i++)
        report(i, (struct transfer_progress){0});
    assert_all_given(3);
    script_take();
    const uint32_t first = script.question.parts_given[0];
    /* Worker 0 has done some; then it is heard no more, while the others answer. */
    const uint32_t done = first & -first;
    report(0, (struct transfer_progress){.parts_given = first, .parts_moved = done});
    const uint64_t heard_ns = world.now_ns;
    while (world.now_ns < heard_ns + TRANSFER_SILENCE_NS - TRANSFER_POLL_NS) {
        script_pass(TRANSFER_POLL_NS);
        script_take();
        report(1, (struct transfer_progress){.parts_given = script.question.parts_given[1]});
        report(2, (struct transfer_progress){0});
        assert_int_equal(script.question.parts_given[1] & first, 0);
    }
    const uint32_t second = script.question.parts_given[1];
    script_pass(TRANSFER_POLL_NS);
    script_take();
    assert_int_equal(script.question.parts_given[2], 0); /* the other preferred one is there */
    assert_int_equal(script.question.parts_given[1], second | (first & ~done));
    assert_int_equal(script.last[1].transfer.parts, second | (first & ~done));
    script_close();
}

static void it_is_done_when_every_slice_is_moved_by_somebody(void **)
{
    script_open("repl:3");
    begin_transfer(7);
    for (unsigned i = 0; i < 3; i++)
        report(i, (struct transfer_progress){0});
    script_take();
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(ask->state, ASK_WAITING);
        const uint32_t given = script.question.parts_given[i];
        report(i, (struct transfer_progress){.parts_given = given, .parts_moved = given & (given - 1)});
        assert_int_equal(ask->state, ASK_WAITING);
        /* Only what is left is asked for, and it is polled. */
        script_pass(TRANSFER_POLL_NS);
        assert_true(voters_has(script_take(), i));
        assert_int_equal(script.last[i].transfer.parts, given & -given);
        report(i, (struct transfer_progress){.parts_given = given, .parts_moved = given});
    }
    assert_int_equal(ask->state, ASK_DONE);
    assert_int_equal(script.question.parts_moved, UINT32_MAX);
    script_close();
}

static void one_that_was_found_done_needs_no_worker(void **)
{
    script_open("repl:3");
    begin_transfer(7);
    report(0, (struct transfer_progress){.parts_given = 0xffff, .parts_moved = 0xffff});
    report(1, (struct transfer_progress){.parts_given = 0xffff0000, .parts_moved = 0xffff0000});
    report(2, (struct transfer_progress){0});
    assert_int_equal(ask->state, ASK_DONE);
    script_close();
}

static void earlier_progress_counts_when_a_quorum_has_answered_and_the_others_had_a_second(void **)
{
    script_open("rs:5,3");
    begin_transfer(0);
    report(0, (struct transfer_progress){.parts_given = UINT32_MAX, .parts_moved = UINT32_MAX});
    report(1, (struct transfer_progress){0});
    report(2, (struct transfer_progress){0});
    script_pass(2 * ASK_PATIENCE_NS);
    assert_int_equal(ask->state, ASK_WAITING);
    script_take();
    report(3, (struct transfer_progress){0});
    assert_int_equal(ask->state, ASK_WAITING);
    script_pass(ASK_PATIENCE_NS);
    assert_int_equal(ask->state, ASK_DONE);
    script_close();
}

static void beside_a_restored_worker_the_progress_of_others_does_not_count(void **)
{
    for (unsigned restored = 0; restored < 3; restored++) {
        script_open("repl:3");
        begin_transfer(0);
        for (unsigned i = 0; i < 3; i++)
            report(i, i == restored ? (struct transfer_progress){.is_restored = true}
                                    : (struct transfer_progress){.parts_given = UINT32_MAX, .parts_moved = UINT32_MAX});
        assert_int_equal(ask->state, ASK_WAITING);
        assert_all_given(1u << restored);
        script_close();
    }
}

/* The rate limit is sent only once, because another admin may change it or pause the transfer later. */
static void workers_are_polled_and_told_the_pace_once(void **)
{
    script_open("repl:3");
    script.question = (struct config_question){
        .descriptor = asks.successor, .preferred = {7}, .sets_pace = true, .is_paused = true, .bytes_per_s = 12345};
    script_begin_question(ASK_TRANSFER);
    script_take();
    for (unsigned i = 0; i < 3; i++) {
        assert_true(script.last[i].transfer.sets_pace && script.last[i].transfer.is_paused);
        assert_int_equal(script.last[i].transfer.bytes_per_s, 12345);
        report(i, (struct transfer_progress){0});
    }
    script_take();
    for (unsigned poll = 0; poll < 20; poll++) {
        for (unsigned i = 0; i < 3; i++)
            report(i, (struct transfer_progress){.parts_given = script.question.parts_given[i]});
        assert_true(ask->wake_ns <= world.now_ns + TRANSFER_POLL_NS);
        script_pass(TRANSFER_POLL_NS);
        assert_int_equal(script_take().bits, 7); /* polled again, without backoff */
        assert_false(script.last[2].transfer.sets_pace);
    }
    script_close();
}

static void progress_is_that_of_all_workers(void **)
{
    script_open("repl:3");
    begin_transfer(7);
    report(0, (struct transfer_progress){.parts_given = 3, .parts_moved = 1, .register_count = 10, .bytes = 100});
    report(1, (struct transfer_progress){.parts_given = 12, .parts_moved = 4, .register_count = 5, .bytes = 7});
    report(2, (struct transfer_progress){.is_paused = true, .bytes_per_s = 99});
    const struct transfer_progress all = config_ask_progress(&script.question, 3);
    assert_int_equal(all.parts_given, 15);
    assert_int_equal(all.parts_moved, 5);
    assert_int_equal(all.register_count, 15);
    assert_int_equal(all.bytes, 107);
    assert_true(all.is_paused);
    assert_int_equal(all.bytes_per_s, 99);
    script_close();
}

/* ---------------------------------------------------------------- incarnations */

/*
 * Register the last member; those in `knowing` have recorded another incarnation. Returns the number of replies needed,
 * or 0 if it is refused.
 */
static unsigned register_last(struct voters knowing)
{
    const unsigned own = asks.config.member_count - 1u;
    unsigned count = 0;
    script.question =
        (struct config_question){.registration = {.host = asks.config.members[own].id, .incarnation = 4711}};
    script_begin_question(ASK_REGISTER);
    assert_int_equal(script_take().bits, voters_all(own).bits);
    for (unsigned i = 0; i < own && ask->state == ASK_WAITING && ask->quorum_ns == 0; i++) {
        if (voters_has(knowing, i)) {
            script_refuse(i, REPLY_DENIED);
            continue;
        }
        script_answer(i);
        count++;
    }
    script_pass(ASK_PATIENCE_NS);
    assert_int_not_equal(ask->state, ASK_WAITING);
    return ask->state == ASK_DONE ? count : 0;
}

/*
 * A member that lost its disk is detected even if others lost theirs, up to the code's tolerance. Those others accept
 * any incarnation, as do members that were down at the first registration.
 */
static void an_incarnation_is_remembered_by_enough(void **)
{
    char text[CODE_TEXT_BYTES];
    for (unsigned n = 2; n <= MEMBER_COUNT_MAX; n++) {
        for (unsigned k = 1; k <= n; k++) {
            script_open(code_print((struct code){.dap = DAP_TREAS, .n = (uint8_t)n, .k = (uint8_t)k}, text));
            const unsigned told_count = register_last((struct voters){0});
            assert_in_range(told_count, 1, n - 1);
            const unsigned tolerated = code_tolerance(asks.config.code);
            struct voters knowing = voters_all(told_count);
            for (unsigned lost = 1; lost < tolerated; lost++)
                voters_remove(&knowing, lost - 1);
            assert_int_equal(register_last(knowing), 0);
            assert_int_equal(ask->error, AREG_EACCES);
            script_close();
        }
    }
}

static void emptied_members_do_not_outvote_one_that_has_its_data(void **)
{
    script_open("rs:5,3");
    script.question =
        (struct config_question){.registration = {.host = asks.config.members[4].id, .incarnation = 4711}};
    script_begin_question(ASK_REGISTER);
    script_take();
    for (unsigned i = 0; i < 3; i++)
        script_answer(i);
    assert_int_equal(ask->state, ASK_WAITING);
    script_refuse(3, REPLY_DENIED);
    assert_int_equal(ask->error, AREG_EACCES);
    script_close();
}

static void the_limit_of_a_transfer_is_the_one_that_was_reported_last(void **)
{
    const struct config_question question = {.progress = {{.bytes_per_s = 1000}, {.bytes_per_s = 0}},
                                             .heard_ns = {1, 2}};
    assert_int_equal(config_ask_progress(&question, 1).bytes_per_s, 1000);
    assert_int_equal(config_ask_progress(&question, 3).bytes_per_s, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_limit_of_a_transfer_is_the_one_that_was_reported_last),
        cmocka_unit_test(slices_are_given_to_those_that_must_receive_once_all_were_asked),
        cmocka_unit_test(slices_are_shared_evenly),
        cmocka_unit_test(a_silent_receiver_is_awaited_for_a_second_and_then_gets_nothing),
        cmocka_unit_test(what_an_earlier_reconfigurer_gave_out_stays_there),
        cmocka_unit_test(a_silent_workers_parts_go_to_others),
        cmocka_unit_test(it_is_done_when_every_slice_is_moved_by_somebody),
        cmocka_unit_test(one_that_was_found_done_needs_no_worker),
        cmocka_unit_test(earlier_progress_counts_when_a_quorum_has_answered_and_the_others_had_a_second),
        cmocka_unit_test(beside_a_restored_worker_the_progress_of_others_does_not_count),
        cmocka_unit_test(workers_are_polled_and_told_the_pace_once),
        cmocka_unit_test(progress_is_that_of_all_workers),
        cmocka_unit_test(an_incarnation_is_remembered_by_enough),
        cmocka_unit_test(emptied_members_do_not_outvote_one_that_has_its_data),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
