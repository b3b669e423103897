/*
 * Successors in replies: their validation, how a worker makes sure that every replier knows the target, and a worker's
 * puts.
 */
#include "tests/unit/fixture/script.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct voters voters_of(unsigned bits)
{
    return (struct voters){bits};
}

/* Let a member answer, and show this. */
static void answer_showing(unsigned member_index, enum reply_status status, enum link_status link, struct slice next)
{
    struct reply *reply = script_reply(member_index);
    reply->status = status;
    reply->next = (struct link){.status = link, .descriptor = next};
    script_give(member_index);
}

/* ---------------------------------------------------------------- what is believed */

enum { STRANGE_COUNT = 10 };

/* Descriptors that cannot be of the pending successor. */
static void make_strange(struct slice strange[STRANGE_COUNT])
{
    struct config config = asks_later_config(1);
    config.shard++;
    strange[0] = asks_describe(&config);
    config = asks_later_config(1);
    config.cluster.bytes[7] ^= 1;
    strange[9] = asks_describe(&config);
    config = asks_later_config(2);
    strange[1] = asks_describe(&config);
    config = asks_later_config(0);
    strange[2] = asks_describe(&config);
    config = asks_later_config(1);
    config.parent.bytes[15] ^= 1;
    strange[3] = asks_describe(&config);
    config = asks.config; /* a configuration is not its own successor */
    strange[4] = asks_describe(&config);
    strange[5] = slice_copy(slice_borrow("nonsense", 8));
    strange[6] = slice_copy(slice_borrow(asks.successor.at, asks.successor.bytes - 1));
    strange[7] = slice_copy(asks.successor);
    buffer_at(strange[7].owner)[0] ^= 1; /* another format */
    strange[8] = (struct slice){0};
}

static void a_successor_that_can_not_be_one_is_no_vote(void **)
{
    script_open("rs:5,3");
    struct slice strange[STRANGE_COUNT];
    make_strange(strange);
    for (unsigned i = 0; i < STRANGE_COUNT; i++) {
        for (unsigned kind = 0; kind < 3; kind++) {
            script_reset();
            if (kind == 0)
                asks_begin_get_tag(0);
            else if (kind == 1)
                script_begin_get(true);
            else
                script_begin_put(3, (struct voters){0});
            script_take();
            answer_showing(0, REPLY_OK, LINK_PENDING, strange[i]);
            assert_false(ask_sees_next(ask));
            assert_int_equal(ask->replied.bits, 0);
            assert_int_equal(ask->members[0].status, REPLY_INVALID);
            for (unsigned j = 1; j < 5; j++)
                answer_showing(j, REPLY_OK, j == 4 ? LINK_NONE : LINK_PENDING,
                               j == 4 ? (struct slice){0} : asks.successor);
            assert_int_equal(ask->state, ASK_DONE);
            assert_int_equal(ask->replied.bits, 0x1e);
            assert_int_equal(ask->shown.bits, 0xe);
            assert_true(slice_equal(ask->next, asks.successor));
        }
    }
    for (unsigned i = 0; i < STRANGE_COUNT; i++)
        slice_unref(&strange[i]);
    script_close();
}

static void a_second_successor_is_not_believed(void **)
{
    script_open("repl:3");
    struct config other = asks_later_config(1);
    other.time_ns = 1;
    struct slice second = asks_describe(&other);
    asks_begin_get_tag(0);
    script_take();
    answer_showing(0, REPLY_OK, LINK_PENDING, asks.successor);
    answer_showing(1, REPLY_OK, LINK_PENDING, second);
    assert_int_equal(ask->replied.bits, 1);
    assert_int_equal(ask->shown.bits, 1);
    assert_int_equal(ask->state, ASK_WAITING);
    /* It is asked again, as after any invalid reply. */
    script_pass(ASK_REFUSED_NS);
    script_take();
    answer_showing(1, REPLY_OK, LINK_PENDING, asks.successor);
    assert_int_equal(ask->state, ASK_DONE);
    assert_int_equal(ask->shown.bits, 3);
    slice_unref(&second);
    script_close();
}

static void the_retired_name_a_later_configuration(void **)
{
    script_open("repl:3");
    for (unsigned steps = 0; steps <= 5; steps++) {
        struct config config = asks_later_config(steps);
        struct slice descriptor = asks_describe(&config);
        script_reset();
        script_begin_put(3, (struct voters){0});
        script_take();
        answer_showing(2, REPLY_RETIRED, LINK_FINALIZED, descriptor);
        assert_int_equal(ask->replied.bits, 0);
        assert_int_equal(ask->state, ASK_WAITING);
        /* Any later configuration counts, whatever its parent; this one or an earlier one is ignored. */
        assert_int_equal(ask_sees_next(ask), steps > 0);
        assert_true(slice_equal(ask->later, steps > 0 ? descriptor : (struct slice){0}));
        assert_int_equal(ask->shown.bits, 0);
        slice_unref(&descriptor);
    }
    /* Malformed descriptors, and those of another shard or cluster, are ignored. */
    struct config config = asks_later_config(2);
    config.shard++;
    struct slice elsewhere = asks_describe(&config);
    config.shard--;
    config.cluster.bytes[7] ^= 1;
    struct slice foreign = asks_describe(&config);
    script_reset();
    script_begin_put(3, (struct voters){0});
    script_take();
    answer_showing(0, REPLY_RETIRED, LINK_FINALIZED, elsewhere);
    answer_showing(1, REPLY_RETIRED, LINK_FINALIZED, slice_borrow("nonsense", 8));
    answer_showing(2, REPLY_RETIRED, LINK_FINALIZED, (struct slice){0});
    assert_false(ask_sees_next(ask));
    script_reset();
    script_begin_put(3, (struct voters){0});
    script_take();
    answer_showing(0, REPLY_RETIRED, LINK_FINALIZED, foreign);
    assert_false(ask_sees_next(ask));
    slice_unref(&elsewhere);
    slice_unref(&foreign);
    script_close();
}

static void whoever_does_not_know_the_configuration_may_know_a_later_one(void **)
{
    script_open("repl:3");
    struct config earlier = asks.config;
    earlier.index--;
    struct slice descriptor = asks_describe(&earlier);
    asks_begin_get_tag(0);
    script_take();
    /* The member is behind: its reply is valid, but names nothing new. */
    answer_showing(0, REPLY_UNKNOWN_CONFIG, LINK_FINALIZED, descriptor);
    answer_showing(1, REPLY_UNKNOWN_CONFIG, LINK_NONE, (struct slice){0});
    assert_false(ask_sees_next(ask));
    assert_int_equal(ask->members[0].status, REPLY_UNKNOWN_CONFIG);
    answer_showing(2, REPLY_UNKNOWN_CONFIG, LINK_FINALIZED, script.later);
    assert_true(slice_equal(ask->later, script.later));
    slice_unref(&descriptor);
    script_close();
}

/* ---------------------------------------------------------------- a worker's questions */

static void begin_moving_get(void)
{
    script_reset();
    script.is_moving = true;
    script_begin_get(true);
    script_take();
}

static void without_the_link_a_reply_is_no_vote_and_the_link_is_written_first(void **)
{
    script_open("rs:5,3");
    for (unsigned i = 0; i < 5; i++)
        script_hold(i, 3);
    script.is_moving = true;
    script_begin_get(true);
    script_take();
    /* All but one lack it. */
    script.made[4].knows_successor = true;
    for (unsigned i = 0; i < 5; i++)
        script_answer(i);
    assert_int_equal(ask->replied.bits, 1 << 4);
    assert_int_equal(ask->state, ASK_WAITING);
    unsigned from = world.log_count;
    assert_int_equal(voters_count(script_take()), 4);
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(script_sent(from, i, MESSAGE_WRITE_CONFIG), 1);
        script.made[i].knows_successor = true;
        /* Acknowledging the successor is not a vote: the question is repeated. */
        script_answer(i);
        assert_int_equal(ask->replied.bits, 1 << 4);
    }
    from = world.log_count;
    assert_int_equal(voters_count(script_take()), 4);
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(script_sent(from, i, MESSAGE_GET_DATA), 1);
    script_answer_up_to(4);
    assert_true(script_has_read(3));
    script_close();
}

static void members_that_know_the_link_are_asked_once(void **)
{
    script_open("rs:5,3");
    begin_moving_get();
    for (unsigned i = 0; i < 5; i++) {
        script_hold(i, 3);
        script.made[i].knows_successor = true;
    }
    script_answer_up_to(5);
    assert_true(script_has_read(3));
    assert_int_equal(world.log_count, 5);
    script_close();
}

static void another_successor_than_the_workers_is_no_vote(void **)
{
    script_open("repl:3");
    struct config other = asks_later_config(1);
    other.time_ns = 1;
    struct slice second = asks_describe(&other);
    begin_moving_get();
    for (unsigned i = 0; i < 3; i++)
        answer_showing(i, REPLY_OK, LINK_PENDING, second);
    assert_int_equal(ask->replied.bits, 0);
    assert_int_equal(ask->state, ASK_WAITING);
    slice_unref(&second);
    script_close();
}

static void a_member_that_never_shows_the_link_does_not_make_us_spin(void **)
{
    script_open("repl:3");
    script.is_moving = true;
    script_begin_get(true);
    script.made[0].knows_successor = true;
    /* Member 1 acknowledges the link again and again, and never shows it; member 2 is silent. */
    const uint64_t begun_ns = world.now_ns;
    script_settle(voters_of(1 << 2), 60 * ASK_REFUSED_NS);
    assert_int_equal(ask->state, ASK_WAITING);
    assert_true(script_asked(0, 1) < 200);
    assert_true(script_asked(0, 1) > 10); /* nor is it given up */
    assert_in_range(world.now_ns, begun_ns + 50 * ASK_REFUSED_NS, begun_ns + 60 * ASK_REFUSED_NS);
    /* And when it does, it counts. */
    script.made[1].knows_successor = true;
    script_settle(voters_of(1 << 2), 60 * ASK_REFUSED_NS);
    assert_int_equal(ask->state, ASK_DONE);
    script_close();
}

static void a_refusal_of_the_link_is_not_the_end(void **)
{
    script_open("repl:3");
    begin_moving_get();
    script.made[0].knows_successor = true;
    script_answer(0);
    script_answer(1);
    assert_int_equal(voters_count(script_take()), 1);
    script_refuse(1, REPLY_BUSY);
    assert_int_equal(ask->replied.bits, 1);
    const unsigned from = world.log_count;
    script_pass(2 * ASK_BUSY_NS);
    script_take();
    /* It still has to be told before it is asked. */
    assert_int_equal(script_sent(from, 1, MESSAGE_WRITE_CONFIG), 1);
    assert_int_equal(script_sent(from, 1, MESSAGE_GET_DATA), 0);
    script.made[1].knows_successor = true;
    script_answer(1);
    script_take();
    script_answer(1);
    assert_int_equal(ask->state, ASK_DONE);
    script_close();
}

static void a_worker_does_not_wait_to_know_whether_a_tag_is_complete(void **)
{
    script_open("rs:5,3");
    for (unsigned is_moving = 0; is_moving <= 1; is_moving++) {
        for (unsigned wants_value = 0; wants_value <= 1; wants_value++) {
            script_reset();
            script.is_moving = is_moving;
            /* Three of five hold it: it may or may not have completed. */
            for (unsigned i = 0; i < 5; i++) {
                script.made[i].knows_successor = is_moving;
                if (i < 3)
                    script_hold(i, 3);
            }
            script_begin_get(wants_value);
            script_take();
            script_answer_up_to(4);
            assert_int_equal(ask->state, is_moving ? ASK_DONE : ASK_WAITING);
            if (!is_moving)
                continue;
            assert_int_equal(ask->tag.z, 3);
            /* Nor does it fetch a value that nobody needs. */
            assert_int_equal(ask->piece_count > 0, wants_value);
            assert_int_equal(voters_count(ask->candidates[ask->chosen].value.present), wants_value ? 3 : 0);
        }
    }
    script_close();
}

/* ---------------------------------------------------------------- a worker's put */

static void adopters_are_asked_to_adopt_and_the_others_are_sent_fragments(void **)
{
    script_open("rs:5,3");
    script_begin_move(3, voters_of(0x0d), true);
    assert_int_equal(voters_count(script_take()), 5);
    for (unsigned i = 0; i < 5; i++) {
        script.made[i].adopts = true;
        assert_int_equal(script_sent(0, i, 0x0d >> i & 1 ? MESSAGE_ADOPT : MESSAGE_PUT_DATA), 1);
    }
    script_answer_up_to(4);
    assert_int_equal(ask->replied.bits, 0xf);
    script_answer(4);
    assert_int_equal(ask->state, ASK_DONE);
    assert_int_equal(world.log_count, 5);
    script_close();
}

static void a_move_fails_as_full_as_soon_as_no_quorum_can_have_it(void **)
{
    script_open("rs:5,3");
    script_begin_move(3, voters_of(0), true);
    script_take();
    script_refuse(0, REPLY_FULL);
    script_answer(1);
    script_pass(10 * ASK_BUSY_NS); /* asked again meanwhile */
    script_take();
    assert_int_equal(ask->state, ASK_WAITING);
    script_refuse(4, REPLY_FULL);
    assert_int_equal(ask->state, ASK_FAILED);
    assert_int_equal(ask->error, AREG_EFULL);
    script_close();
}

static void a_move_fails_as_full_also_after_a_reconnect(void **)
{
    script_open("rs:5,3");
    script_begin_move(3, voters_of(0), true);
    script_take();
    ask_resend(ask, 3, UINT64_MAX);
    ask_resend(ask, 4, UINT64_MAX);
    script_take();
    script_refuse(3, REPLY_FULL);
    script_refuse(4, REPLY_FULL);
    assert_int_equal(ask->state, ASK_FAILED);
    assert_int_equal(ask->error, AREG_EFULL);
    script_close();
}

static void one_that_can_not_adopt_is_sent_its_fragment(void **)
{
    script_open("rs:5,3");
    script_begin_move(3, voters_of(0x1f), true);
    script_take();
    script.made[2].adopts = true;
    script_answer(2);
    script_answer(3);
    assert_int_equal(ask->replied.bits, 1 << 2);
    const unsigned from = world.log_count;
    assert_int_equal(voters_count(script_take()), 1);
    assert_int_equal(script_sent(from, 3, MESSAGE_PUT_DATA), 1);
    script_answer(3);
    assert_int_equal(ask->replied.bits, 3 << 2);
    script_close();
}

static void with_nothing_to_send_a_refused_adoption_fails_the_move(void **)
{
    script_open("rs:5,3");
    script_begin_move(3, voters_of(0x1f), false);
    script_take();
    for (unsigned i = 0; i < 3; i++) {
        script.made[i].adopts = true;
        script_answer(i);
    }
    assert_int_equal(ask->state, ASK_WAITING);
    script_answer(3);
    assert_int_equal(ask->state, ASK_FAILED);
    assert_int_equal(ask->error, AREG_EBUSY);
    /* An empty value needs nothing to be sent. */
    script_reset();
    script_begin_move(0, voters_of(0x1f), false);
    script_take();
    script_answer(3);
    assert_int_equal(ask->state, ASK_WAITING);
    const unsigned from = world.log_count;
    assert_int_equal(voters_count(script_take()), 1);
    assert_int_equal(script_sent(from, 3, MESSAGE_PUT_DATA), 1);
    script_close();
}

static void adoption_is_asked_for_again_until_there_is_an_answer(void **)
{
    script_open("repl:3");
    script_begin_move(3, voters_of(7), false);
    script_take();
    script_refuse(0, REPLY_BUSY);
    script_refuse(1, REPLY_UNKNOWN_CONFIG); /* it has not joined yet */
    unsigned from = world.log_count;
    script_pass(2 * ASK_BUSY_NS);
    script_take();
    assert_int_equal(script_sent(from, 0, MESSAGE_ADOPT), 1);
    assert_int_equal(script_sent(from, 1, MESSAGE_ADOPT), 0);
    from = world.log_count;
    script_pass(ASK_REFUSED_NS);
    ask_resend(ask, 0, world.now_ns);
    ask_resend(ask, 2, world.now_ns);
    script_take();
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(script_sent(from, i, MESSAGE_ADOPT), 1);
        script.made[i].adopts = true;
    }
    script_answer_up_to(3);
    assert_int_equal(ask->state, ASK_DONE);
    script_close();
}

/* ---------------------------------------------------------------- patience */

static void a_move_waits_for_all_but_not_for_ever(void **)
{
    script_open("rs:5,3");
    for (unsigned answer_count = 3; answer_count <= 5; answer_count++) {
        script_reset();
        script_begin_move(3, voters_of(0), true);
        script_take();
        script_pass(100 * MS);
        script_answer_up_to(answer_count);
        assert_int_equal(ask->state, answer_count == 5 ? ASK_DONE : ASK_WAITING);
        if (answer_count == 5)
            break;
        script_pass(ASK_PATIENCE_NS - 1);
        assert_int_equal(ask->state, ASK_WAITING);
        assert_true(answer_count < 4 || ask->wake_ns == world.now_ns + 1);
        script_pass(1);
        /* Without a quorum the ask keeps waiting, even after ASK_PATIENCE_NS. */
        assert_int_equal(ask->state, answer_count == 4 ? ASK_DONE : ASK_WAITING);
        script_pass(10 * ASK_PATIENCE_NS);
        assert_int_equal(ask->state, answer_count == 4 ? ASK_DONE : ASK_WAITING);
    }
    script_close();
}

static void a_write_does_not_wait_for_the_others(void **)
{
    script_open("rs:5,3");
    script_begin_put(3, (struct voters){0});
    script_take();
    script_answer_up_to(4);
    assert_int_equal(ask->state, ASK_DONE);
    script_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_successor_that_can_not_be_one_is_no_vote),
        cmocka_unit_test(a_second_successor_is_not_believed),
        cmocka_unit_test(the_retired_name_a_later_configuration),
        cmocka_unit_test(whoever_does_not_know_the_configuration_may_know_a_later_one),
        cmocka_unit_test(without_the_link_a_reply_is_no_vote_and_the_link_is_written_first),
        cmocka_unit_test(members_that_know_the_link_are_asked_once),
        cmocka_unit_test(another_successor_than_the_workers_is_no_vote),
        cmocka_unit_test(a_member_that_never_shows_the_link_does_not_make_us_spin),
        cmocka_unit_test(a_refusal_of_the_link_is_not_the_end),
        cmocka_unit_test(a_worker_does_not_wait_to_know_whether_a_tag_is_complete),
        cmocka_unit_test(adopters_are_asked_to_adopt_and_the_others_are_sent_fragments),
        cmocka_unit_test(a_move_fails_as_full_as_soon_as_no_quorum_can_have_it),
        cmocka_unit_test(a_move_fails_as_full_also_after_a_reconnect),
        cmocka_unit_test(one_that_can_not_adopt_is_sent_its_fragment),
        cmocka_unit_test(with_nothing_to_send_a_refused_adoption_fails_the_move),
        cmocka_unit_test(adoption_is_asked_for_again_until_there_is_an_answer),
        cmocka_unit_test(a_move_waits_for_all_but_not_for_ever),
        cmocka_unit_test(a_write_does_not_wait_for_the_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
