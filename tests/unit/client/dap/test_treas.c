/*
 * get-data of TREAS, asking half: whom it asks for fragments, and when it ends. The rule that picks the tag has tests
 * of its own, test_treas_rule.c, and so have wrong fragments, test_treas_fragments.c.
 */
#include "tests/unit/fixture/script.h"

#include "codec/checksum.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- whom it asks */

static void a_fast_quorum_or_else_all_are_asked_for_tags_and_k_fast_ones_for_a_fragment(void **)
{
    script_open("rs:5,3");
    for (unsigned slow = 0; slow < 32; slow++) {
        script_reset();
        script_hold_all(3);
        asks.options.slow.bits = slow;
        script_begin_get(true);
        const unsigned fast_count = 5 - voters_count(asks.options.slow);
        assert_int_equal(voters_count(script_take()), fast_count < 4 ? 5 : fast_count);
        const struct voters asked = script_asked_for_fragments(0);
        assert_int_equal(voters_count(asked), 3);
        assert_int_equal(voters_count(voters_minus(asked, asks.options.slow)), fast_count < 3 ? fast_count : 3);
        const unsigned answer_count = fast_count == 4 ? 5 : 4; /* one of the five was not asked */
        script_answer_up_to(answer_count);
        if (asked.bits < 1u << answer_count) {
            assert_true(script_has_read(3));
            assert_true(ask->is_complete);
            assert_int_equal(ask->round_count, 1);
        }
    }
    script_close();
}

static void a_register_that_was_never_written_is_known_at_the_quorum(void **)
{
    script_open("rs:5,3");
    script_begin_get(true);
    script_take();
    script_answer_up_to(4);
    assert_int_equal(ask->state, ASK_DONE);
    assert_int_equal(ask->chosen, -1);
    script_close();
}

static void a_silent_member_is_replaced_after_the_hedge_by_exactly_one(void **)
{
    script_open("rs:9,5"); /* quorum 7, tolerates 2 */
    script_hold_all(3);
    script_begin_get(true);
    script_take();
    for (unsigned i = 1; i < 9; i++)
        script_answer(i);
    assert_int_equal(ask->state, ASK_WAITING);
    assert_int_equal(ask->wake_ns, world.now_ns + asks.options.hedge_ns);
    unsigned from = world.log_count;
    script_pass(asks.options.hedge_ns);
    script_take();
    assert_int_equal(script_asked_for_fragments(from).bits, 1 << 5);
    assert_int_equal(ask->hedge_count, 1);
    /* That one is silent too: as long again, not until a retransmission. */
    assert_true(ask->wake_ns <= world.now_ns + asks.options.hedge_ns);
    from = world.log_count;
    script_pass(asks.options.hedge_ns);
    script_take();
    assert_int_equal(script_asked_for_fragments(from).bits, 1 << 6);
    script_answer(6);
    assert_true(script_has_read(3));
    script_close();
}

static void a_large_fragment_has_the_time_that_its_bytes_take(void **state)
{
    enum { KIB_NS = 1 << 20, LATE_NS = 10000000 };
    static const uint64_t maxima_ns[] = {UINT64_MAX, LATE_NS + 1000, LATE_NS - 1000};
    (void)state;
    for (unsigned i = 0; i < sizeof maxima_ns / sizeof maxima_ns[0]; i++) {
        script_open("rs:5,3");
        script_hold_all(3);
        asks.options.hedge_ns = LATE_NS;
        asks.options.hedge_kib_ns = KIB_NS;
        asks.options.hedge_ns_max = maxima_ns[i];
        const uint64_t bytes_ns = script.fragments[3][0].bytes * (KIB_NS / 1024);
        const uint64_t patience_ns[] = {LATE_NS + bytes_ns, LATE_NS + 1000, LATE_NS};
        script_begin_get(true);
        script_take();
        for (unsigned j = 1; j < 5; j++)
            script_answer(j);
        assert_int_equal(ask->wake_ns, world.now_ns + patience_ns[i]);
        script_pass(patience_ns[i] - 1);
        assert_int_equal(ask->hedge_count, 0);
        script_pass(1);
        assert_int_equal(ask->hedge_count, 1);
        script_close();
    }
}

static void the_late_one_may_still_be_the_first_to_answer(void **)
{
    script_open("rs:5,3");
    script_hold_all(3);
    script_begin_get(true);
    script_take();
    for (unsigned i = 1; i < 5; i++)
        script_answer(i);
    script_pass(asks.options.hedge_ns);
    script_take();
    script_answer(0);
    assert_true(script_has_read(3));
    script_close();
}

static void on_a_slow_link_late_fragments_get_time_before_they_are_asked_for_again(void **)
{
    script_open("repl:3");
    script_hold_all(3);
    asks.options.hedge_ns = 1000;
    asks.options.hedge_ns_max = UINT64_MAX;
    script_begin_get(true);
    script_take();
    script_answer(1);
    script_answer(2);
    const uint64_t until_ns = world.now_ns + script.fragments[3][0].bytes * ASK_SLOW_BYTE_NS;
    for (unsigned i = 0; i < 3; i++) {
        script_pass(asks.options.hedge_ns);
        script_take();
    }
    assert_int_equal(ask->hedge_count, 2);
    assert_int_equal(ask->wake_ns, until_ns);
    script_pass(until_ns - world.now_ns);
    script_pass(2 * ASK_AGAIN_NS_MAX);
    assert_int_equal(voters_count(script_take()), 3);
    script_close();
}

static void fragments_that_stay_late_are_asked_for_ever_less_often(void **)
{
    script_open("repl:3");
    script_hold_all(3);
    script_begin_get(true);
    unsigned fragment_count = 0;
    for (unsigned i = 0; i < 6000; i++) { /* for 60 s */
        const unsigned from = world.log_count;
        const struct voters asked = script_take();
        const struct voters late = script_asked_for_fragments(from);
        for (unsigned j = 0; j < 3; j++)
            if (voters_has(voters_minus(asked, late), j))
                script_answer(j);
        fragment_count += voters_count(late);
        script_pass(10000000);
    }
    assert_in_range(fragment_count, 3 * 2, 3 * 16);
    script_close();
}

static void one_that_can_not_be_reached_is_replaced_at_once(void **)
{
    script_open("rs:5,3");
    /* Members 0 and 1 do not list the tag; of 2, 3 and 4, two are asked for it later. */
    for (unsigned i = 1; i < 5; i++)
        script_hold(i, 3);
    script_begin_get(true);
    script_take();
    for (unsigned i = 0; i < 5; i++)
        script_answer(i);
    unsigned from = world.log_count;
    assert_true(ask->due.bits != 0);
    script_lose();
    assert_int_equal(script_asked_for_fragments(from).bits, 1 << 3);
    from = world.log_count;
    assert_true(ask->wake_ns <= world.now_ns);
    script_pass(0);
    script_take();
    assert_int_equal(script_asked_for_fragments(from).bits, 1 << 4);
    script_answer(4);
    script_settle((struct voters){0}, 100 * MS);
    assert_true(script_has_read(3));
    script_close();
}

static void nobody_who_can_be_reached_is_no_reason_to_spin(void **)
{
    script_open("rs:5,3");
    script_hold_all(3);
    script_begin_get(true);
    unsigned turns = 0;
    const uint64_t until_ns = world.now_ns + 1000 * MS;
    while (world.now_ns < until_ns) {
        script_lose();
        const uint64_t ns = ask->wake_ns > world.now_ns ? ask->wake_ns - world.now_ns : 0;
        script_pass(ns < 100 * MS ? ns : 100 * MS);
        assert_true(++turns < 50);
    }
    /* The same once tags are known. */
    ask_resend(ask, 0, UINT64_MAX);
    for (unsigned i = 0; i < 5; i++)
        ask_resend(ask, i, UINT64_MAX);
    script_take();
    for (unsigned i = 0; i < 5; i++) {
        struct reply *reply = script_reply(i);
        reply->data.has_fragment = false;
        script_give(i);
    }
    for (turns = 0; world.now_ns < until_ns + 1000 * MS; turns++) {
        script_lose();
        const uint64_t ns = ask->wake_ns > world.now_ns ? ask->wake_ns - world.now_ns : 0;
        script_pass(ns < 100 * MS ? ns : 100 * MS);
        assert_true(turns < 200);
    }
    script_close();
}

static void a_busy_member_is_replaced_at_once(void **)
{
    script_open("rs:5,3");
    script_hold_all(3);
    script_begin_get(true);
    script_take();
    script_refuse(0, REPLY_BUSY);
    const unsigned from = world.log_count;
    for (unsigned i = 1; i < 5; i++)
        script_answer(i);
    script_take();
    assert_int_equal(script_asked_for_fragments(from).bits, 1 << 3);
    script_answer(3);
    assert_true(script_has_read(3));
    script_close();
}

/* ---------------------------------------------------------------- complete or to be written back */

static void fewer_than_q_holders_must_be_written_back(void **)
{
    script_open("rs:5,3");
    for (unsigned i = 0; i < 3; i++)
        script_hold(i, 3);
    script_begin_get(true);
    script_take();
    for (unsigned i = 0; i < 4; i++)
        script_answer(i);
    /* Wait briefly for the fifth member, which may have it. */
    assert_int_equal(ask->state, ASK_WAITING);
    script_pass(asks.options.hedge_ns);
    assert_true(script_has_read(3));
    assert_false(ask->is_complete);
    assert_int_equal(ask_chosen_holders(ask).bits, 7);
    script_close();
}

static void one_who_knows_that_it_is_confirmed_is_enough(void **)
{
    script_open("rs:5,3");
    for (unsigned i = 0; i < 3; i++)
        script_hold(i, 3);
    script.made[3].confirmed = tag_of(3);
    script_begin_get(true);
    script_take();
    script_answer_up_to(4);
    assert_true(script_has_read(3));
    assert_true(ask->is_complete);
    script_close();
}

static void a_successor_shown_by_one_of_the_holders_forbids_the_short_way(void **)
{
    script_open("rs:5,3");
    script_hold_all(3);
    script_begin_get(true);
    script_take();
    /* A fifth answer could not change that. */
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(ask->state, ASK_WAITING);
        struct reply *reply = script_reply(i);
        if (i == 1)
            reply->next = script_link();
        script_give(i);
    }
    assert_true(script_has_read(3));
    assert_false(ask->is_complete);
    script_close();
}

static void confirmations_go_to_members_that_have_something_to_drop(void **)
{
    script_open("rs:5,3");
    /* Completed by another operation, which sends the confirmations. */
    script_hold_all(3);
    script_begin_get(true);
    script_take();
    script_answer_up_to(4);
    assert_true(script_has_read(3));
    assert_int_equal(ask_unconfirmed(ask).bits, 0);
    /* Something older is still there: remind those who have it, unless they know already. */
    script_reset();
    script_hold(0, 2);
    script_hold(1, 2);
    script_hold_all(3);
    script.made[1].confirmed = tag_of(3);
    script_hold(2, 5); /* newer ones are no reason */
    script_begin_get(true);
    script_take();
    script_settle((struct voters){0}, 100 * MS);
    for (unsigned i = 0; i < 5 && ask->state == ASK_WAITING; i++)
        script_answer(i);
    script_settle((struct voters){0}, 100 * MS);
    assert_true(script_has_read(3));
    assert_int_equal(ask_unconfirmed(ask).bits, 1 << 0);
    /* Completed by this read, which must send the confirmations. */
    script_reset();
    for (unsigned i = 0; i < 3; i++)
        script_hold(i, 3);
    script_begin_get(true);
    script_take();
    for (unsigned i = 0; i < 5 && ask->state == ASK_WAITING; i++)
        script_answer(i);
    assert_true(script_has_read(3));
    assert_int_equal(ask_unconfirmed(ask).bits, 31);
    script_close();
}

/* ---------------------------------------------------------------- stat */

static void a_stat_moves_no_fragment_if_the_tag_is_complete(void **)
{
    script_open("rs:5,3");
    script_hold_all(3);
    script_begin_get(false);
    script_take();
    script_answer_up_to(4);
    assert_int_equal(ask->state, ASK_DONE);
    assert_true(tag_equal(ask->tag, tag_of(3)));
    assert_int_equal(ask->piece_count, 0);
    assert_int_equal(script_asked_for_fragments(0).bits, 0);
    script_close();
}

static void a_stat_that_must_write_back_fetches_k_fragments(void **)
{
    script_open("rs:5,3");
    for (unsigned i = 1; i < 4; i++)
        script_hold(i, 3);
    script_begin_get(false);
    script_take();
    for (unsigned i = 0; i < 5; i++)
        script_answer(i);
    assert_int_equal(voters_count(script_take()), 3);
    assert_int_equal(script_asked_for_fragments(0).bits, 0xe);
    for (unsigned i = 1; i < 4; i++)
        script_answer(i);
    assert_true(script_has_read(3));
    assert_false(ask->is_complete);
    script_close();
}

static void a_stat_of_nothing_that_must_be_written_back_ends(void **)
{
    script_open("rs:5,3");
    for (unsigned deleted = 0; deleted <= 1; deleted++) {
        script_reset();
        for (unsigned i = 0; i < 3; i++)
            *script_hold(i, 0) = (struct held){.tag = tag_of(3), .flags = deleted ? ENTRY_TOMBSTONE : 0};
        script_begin_get(false);
        script_take();
        for (unsigned i = 0; i < 5 && ask->state == ASK_WAITING; i++)
            script_answer(i);
        script_settle((struct voters){0}, 100 * MS);
        assert_int_equal(ask->state, ASK_DONE);
        assert_true(tag_equal(ask->tag, tag_of(3)));
        assert_false(ask->is_complete);
    }
    script_close();
}

/* ---------------------------------------------------------------- when nothing can be had */

static void undecided_it_asks_again_after_short_delays(void **)
{
    script_open("rs:5,3");
    /* Completed, and dropped everywhere for something that is nowhere yet. */
    for (unsigned i = 0; i < 5; i++)
        script.made[i].trimmed = tag_of(3);
    script_begin_get(true);
    const uint64_t start_ns = world.now_ns;
    unsigned rounds = 0;
    uint64_t last_ns = start_ns;
    while (world.now_ns < start_ns + 700 * MS) {
        if (voters_count(script_take()) > 0) {
            rounds++;
            assert_true(world.now_ns - last_ns <= 3 * ASK_AGAIN_NS_MAX / 2);
            last_ns = world.now_ns;
            for (unsigned i = 0; i < 5; i++)
                script_answer(i);
        }
        assert_int_equal(ask->state, ASK_WAITING);
        assert_true(ask->wake_ns > world.now_ns && ask->wake_ns < UINT64_MAX);
        script_pass(ask->wake_ns - world.now_ns);
    }
    assert_in_range(rounds, 6, 16);
    script_hold_all(4);
    script_settle((struct voters){0}, 500 * MS);
    assert_true(script_has_read(4));
    script_close();
}

static void what_was_dropped_between_list_and_fetch_begins_the_question_again(void **)
{
    script_open("rs:5,3");
    for (unsigned i = 0; i < 5; i++) {
        script_hold(i, 3);
        if (i < 2)
            script_hold(i, 4); /* under way */
    }
    script_begin_get(true);
    script_take();
    for (unsigned i = 0; i < 5; i++)
        script_answer(i);
    assert_true(ask->due.bits != 0);
    script_take();
    for (unsigned i = 0; i < 5; i++) {
        script.made[i] = (struct made_member){.trimmed = tag_of(3), .confirmed = tag_of(4)};
        script_hold(i, 4);
    }
    script_settle((struct voters){0}, 20 * MS);
    assert_true(script_has_read(4));
    script_close();
}

static void an_answer_to_an_older_question_says_nothing_about_a_newer_one(void **)
{
    script_open("rs:4,2"); /* quorum 3 */
    /* 3 has completed; 4 arrives at two members while 3 is fetched, so 4 is wanted from member 3 instead. */
    for (unsigned i = 0; i < 4; i++)
        script_hold(i, 3);
    for (unsigned i = 0; i < 2; i++)
        script_hold(i, 5); /* abandoned at one of them: its fragments come first */
    script.made[1].held_count = 1;
    script_hold(3, 4);
    script_begin_get(true);
    script_take();
    script_answer(0);
    script_answer(1);
    script_answer(2);
    script_answer(3);
    /* Whatever is wanted now, a member that lists a tag without being asked for it has not dropped it. */
    for (unsigned i = 0; i < ask->candidate_count; i++)
        assert_int_equal(ask->candidates[i].gone.bits, 0);
    script_take();
    const unsigned from = world.log_count;
    for (unsigned i = 0; i < 4 && ask->state == ASK_WAITING; i++) {
        struct reply *reply = script_reply(i);
        slice_unref(&reply->payload);
        reply->data.has_fragment = false;
        script_give(i);
    }
    for (unsigned i = 0; i < ask->candidate_count; i++)
        assert_int_equal(ask->candidates[i].gone.bits, 0);
    (void)from;
    script_close();
}

static void what_a_member_has_dropped_is_not_waited_for(void **)
{
    script_open("rs:4,2"); /* quorum 3 */
    for (unsigned i = 0; i < 4; i++)
        script_hold(i, 3);
    script_hold(0, 5);
    script_hold(3, 5);
    script_begin_get(true);
    script_take();
    for (unsigned i = 0; i < 3; i++)
        script_answer(i);
    unsigned from = world.log_count;
    script_take();
    assert_int_equal(script_asked_for_fragments(from).bits, 1 << 0); /* for 3 */
    script_answer(3);
    from = world.log_count;
    script_take();
    assert_int_equal(script_asked_for_fragments(from).bits, 1 << 3); /* for 5 */
    script.made[3] = (struct made_member){.trimmed = tag_of(5)};
    script_answer(3);
    /* Back to 3, which is on its way: no reason to ask all again. */
    assert_int_equal(ask->again_ns, UINT64_MAX);
    script_answer(0);
    assert_true(script_has_read(3));
    script_close();
}

static void what_was_dropped_for_something_newer_is_not_called_lost(void **)
{
    script_open("rs:6,2");
    script_hold_all(3);
    for (unsigned i = 0; i < 5; i++)
        script.made[i].held[0].is_rotten = true;
    script_begin_get(true);
    script_take();
    for (unsigned i = 0; i < 6; i++)
        script_answer(i);
    for (unsigned i = 2; i < 4; i++) {
        script_take();
        script_answer(i);
    }
    script_take();
    /* All but the last one turn out to be rotten, and that one has just heard of a newer value. */
    script.made[5] = (struct made_member){.trimmed = tag_of(3)};
    script_hold(5, 5);
    script_answer(5);
    script_answer(4);
    assert_true(ask->round_count >= 3);
    assert_int_equal(ask->state, ASK_WAITING);
    script_hold_all(5);
    script.made[5].held_count = 1;
    script_settle((struct voters){0}, 200 * MS);
    assert_true(script_has_read(5));
    script_close();
}

static void what_the_silent_once_said_does_not_block_for_ever(void **)
{
    script_open("rs:4,2"); /* quorum 3 */
    /* 5 was abandoned at 0 and 1, which have dropped it since; 3 has completed at 1, 2 and 3. */
    script.made[0].trimmed = script.made[1].trimmed = tag_of(5);
    script_hold(2, 3);
    script_hold(3, 3);
    script_begin_get(true);
    script_take();
    script_answer(0);
    script_answer(1);
    script_answer(2);
    assert_int_equal(ask->floor.z, 5);
    script_answer(3);
    script_settle((struct voters){1 << 0}, 1000 * MS);
    assert_true(script_has_read(3));
    script_close();
}

static void a_fetch_under_way_is_not_cut_off_by_an_older_plan(void **)
{
    script_open("rs:5,3");
    asks.options.hedge_ns = 2 * MS;
    /* Nothing decodes for the moment: to be asked again in a while... */
    for (unsigned i = 0; i < 2; i++)
        script_hold(i, 3);
    script.made[2].trimmed = script.made[3].trimmed = tag_of(3);
    script_begin_get(true);
    script_take();
    for (unsigned i = 0; i < 4; i++)
        script_answer(i);
    script_pass(2 * MS);
    assert_true(ask->again_ns < UINT64_MAX);
    /* ...when a slow one turns out to have it. */
    script_hold(4, 3);
    script_answer(4);
    const unsigned from = world.log_count;
    script_take();
    assert_int_equal(script_asked_for_fragments(from).bits, 1 << 4);
    script_pass(asks.options.hedge_ns - 1);
    assert_int_equal(voters_count(script_take()), 0);
    script_answer(4);
    script_settle((struct voters){0}, 50 * MS);
    assert_true(script_has_read(3));
    script_close();
}

/* ---------------------------------------------------------------- judging */

static void absurd_lists_are_no_vote(void **)
{
    script_open("repl:3");
    for (unsigned kind = 0; kind < 5; kind++) {
        script_reset();
        script_hold_all(3);
        script_begin_get(true);
        script_take();
        struct reply *reply = script_reply(0);
        if (kind == 0)
            reply->data.entries[0].tag.z = TAG_Z_MAX;
        else if (kind == 1)
            reply->data.trimmed.z = TAG_Z_MAX;
        else if (kind == 2)
            reply->data.confirmed.z = UINT64_MAX;
        else if (kind == 3)
            reply->data.entries[0].tag = TAG_ZERO;
        else
            reply->data.entries[0].value_bytes = AREG_VALUE_BYTES_MAX + 1;
        script_give(0);
        script_answer(1);
        assert_int_equal(ask->state, ASK_WAITING);
        script_answer(2);
        script_settle((struct voters){1}, 100 * MS);
        assert_true(script_has_read(3));
        /* The confirmed tag in the invalid reply does not count either. */
        assert_int_equal(voters_count(ask->replied), 2);
    }
    script_close();
}

static void too_many_tags_to_remember_never_make_it_forget_a_completed_one(void **)
{
    script_open("rs:32,20");
    script_begin_get(true);
    script_take();
    /* A completed write, and on every member as many abandoned ones of its own as it can list. */
    const struct held completed = {.tag = tag_of(1), .value_index = 1};
    for (unsigned i = 0; i < 32 && ask->state == ASK_WAITING; i++) {
        struct reply *reply = script_reply(i);
        reply->data.entry_count = ENTRY_COUNT_MAX;
        reply->data.entries[0] = script_entry(i, &completed);
        for (unsigned j = 1; j < ENTRY_COUNT_MAX; j++) {
            reply->data.entries[j] = reply->data.entries[0];
            reply->data.entries[j].tag = (struct tag){10 + j, 1 + i};
        }
        script_give(i);
    }
    script_settle((struct voters){0}, 0);
    assert_true(ask->state == ASK_WAITING ||
                (ask->state == ASK_DONE && ask->chosen >= 0 && tag_equal(ask->tag, tag_of(1))));
    script_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_fast_quorum_or_else_all_are_asked_for_tags_and_k_fast_ones_for_a_fragment),
        cmocka_unit_test(a_register_that_was_never_written_is_known_at_the_quorum),
        cmocka_unit_test(a_silent_member_is_replaced_after_the_hedge_by_exactly_one),
        cmocka_unit_test(a_large_fragment_has_the_time_that_its_bytes_take),
        cmocka_unit_test(the_late_one_may_still_be_the_first_to_answer),
        cmocka_unit_test(on_a_slow_link_late_fragments_get_time_before_they_are_asked_for_again),
        cmocka_unit_test(fragments_that_stay_late_are_asked_for_ever_less_often),
        cmocka_unit_test(one_that_can_not_be_reached_is_replaced_at_once),
        cmocka_unit_test(nobody_who_can_be_reached_is_no_reason_to_spin),
        cmocka_unit_test(a_busy_member_is_replaced_at_once),
        cmocka_unit_test(fewer_than_q_holders_must_be_written_back),
        cmocka_unit_test(one_who_knows_that_it_is_confirmed_is_enough),
        cmocka_unit_test(a_successor_shown_by_one_of_the_holders_forbids_the_short_way),
        cmocka_unit_test(confirmations_go_to_members_that_have_something_to_drop),
        cmocka_unit_test(a_stat_moves_no_fragment_if_the_tag_is_complete),
        cmocka_unit_test(a_stat_that_must_write_back_fetches_k_fragments),
        cmocka_unit_test(a_stat_of_nothing_that_must_be_written_back_ends),
        cmocka_unit_test(undecided_it_asks_again_after_short_delays),
        cmocka_unit_test(what_was_dropped_between_list_and_fetch_begins_the_question_again),
        cmocka_unit_test(an_answer_to_an_older_question_says_nothing_about_a_newer_one),
        cmocka_unit_test(what_a_member_has_dropped_is_not_waited_for),
        cmocka_unit_test(what_was_dropped_for_something_newer_is_not_called_lost),
        cmocka_unit_test(what_the_silent_once_said_does_not_block_for_ever),
        cmocka_unit_test(a_fetch_under_way_is_not_cut_off_by_an_older_plan),
        cmocka_unit_test(absurd_lists_are_no_vote),
        cmocka_unit_test(too_many_tags_to_remember_never_make_it_forget_a_completed_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
