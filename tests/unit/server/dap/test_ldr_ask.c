/*
 * LDR, conversations [ARES, LDR]: who is asked for what and when, and what it costs.
 */
#include "ldr_asks.h"

#include "client/dap/location.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- put-data */

static void directories_hear_of_a_value_when_a_majority_of_the_replicas_has_it(void **)
{
    asks_open("ldr:3,3", 8);
    asks_begin_put(WRITER, nth_tag(1));
    asks_send(WRITER);
    assert_int_equal(world.flight_count, 3);
    assert_int_equal(sent_to(code_holders(asks.config.code), MESSAGE_PUT_DATA), 3);
    asks_talk(WRITER, these(Y, Y, Y));
    assert_int_equal(sent_to(code_deciders(asks.config.code), MESSAGE_PUT_DATA), 0);
    asks_talk(WRITER, these(Z, Z, Z));
    assert_int_equal(sent_to(code_deciders(asks.config.code), MESSAGE_PUT_DATA), 3);
    asks_talk(WRITER, these(B, B, B));
    assert_true(asks_is_waiting(WRITER));
    asks_talk(WRITER, these(C, C, C));
    assert_false(asks_is_waiting(WRITER));
    assert_int_equal(listed_by(nth_tag(1)).bits, 1 << B | 1 << C | 1 << Y | 1 << Z);
    /* The directories were sent the value's location. */
    struct voters located;
    assert_true(location_decode(asks.of[WRITER].location, asks.config.code, &located));
    assert_int_equal(located.bits, 1 << Y | 1 << Z);
    asks_close();
}

static void a_write_takes_three_rounds_and_its_value_to_each_replica(void **)
{
    asks_open("ldr:5,3", 8);
    const struct voters all = voters_all(8);
    asks_begin_get_tag(WRITER);
    asks_settle(WRITER, all, 0);
    assert_int_equal(asks.of[WRITER].round_count, 1);
    struct traffic spent = spend();
    assert_int_equal(spent.message_count, 8);
    assert_int_equal(spent.bytes_sent + spent.bytes_answered, 0);
    asks_begin_put(WRITER, nth_tag(1));
    asks_settle(WRITER, all, 0);
    assert_int_equal(asks.of[WRITER].state, ASK_DONE);
    assert_int_equal(asks.of[WRITER].round_count, 2);
    spent = spend();
    assert_int_equal(spent.message_count, 8);
    assert_int_equal(spent.bytes_sent, 3 * VALUE_BYTES + 5 * LOCATION_BYTES);
    assert_int_equal(spent.bytes_answered, 0);
    asks_close();
}

static void a_write_does_without_as_many_of_each_kind_as_may_be_down(void **)
{
    asks_open("ldr:3,3", 8);
    unsigned number = 1;
    for (unsigned directory = A; directory <= C; directory++)
        for (unsigned replica = X; replica <= Z; replica++) {
            struct voters up = voters_common(but(directory), but(replica));
            asks_begin_get_tag(WRITER);
            asks_settle(WRITER, up, 0);
            assert_int_equal(asks.of[WRITER].state, ASK_DONE);
            put(nth_tag(number++), up);
        }
    /* Neither role can replace the other. get-tag detects that before the write has any effect. */
    static const unsigned down[][2] = {{A, B}, {Y, Z}};
    for (unsigned i = 0; i < 2; i++) {
        asks_begin_get_tag(WRITER);
        asks_settle(WRITER, voters_common(but(down[i][0]), but(down[i][1])), 5000 * MS);
        assert_true(asks_is_waiting(WRITER));
        asks_abandon(WRITER);
        asks_begin_put(WRITER, nth_tag(number++));
        asks_settle(WRITER, voters_common(but(down[i][0]), but(down[i][1])), 5000 * MS);
        assert_true(asks_is_waiting(WRITER));
        asks_abandon(WRITER);
    }
    asks_close();
}

static void what_replicas_have_alone_is_no_tag(void **)
{
    asks_open("ldr:3,3", 8);
    put(nth_tag(1), ALL);
    leave(nth_tag(3), these(X, Y, Z), (struct voters){0});
    assert_int_equal(listed_by(nth_tag(3)).bits, 1 << X | 1 << Y | 1 << Z);
    asks_begin_get_tag(READER);
    asks_settle(READER, ALL, 0);
    assert_true(tag_equal(asks.of[READER].tag, nth_tag(1)));
    asks_begin_get(READER, true, false);
    asks_settle(READER, ALL, 0);
    assert_read(nth_tag(1));
    asks_close();
}

static void give(unsigned member, enum reply_status status, bool is_full)
{
    struct ask *ask = &asks.of[WRITER];
    const struct reply reply = {
        .kind = ask_message_kind(ask->kind), .phase = ask->phase, .status = status, .tag.is_full = is_full};
    if (ask->state == ASK_WAITING)
        assert_int_equal(ask_receive(ask, world.now_ns, member, &reply), AREG_OK);
}

static void a_write_is_refused_at_once_by_too_many_of_one_kind(void **)
{
    static const struct {
        struct voters refusing;
        bool is_fatal;
    } cases[] = {{{1 << A}, false},         {{1 << Y}, false},         {{1 << A | 1 << Y}, false},
                 {{1 << A | 1 << C}, true}, {{1 << X | 1 << Z}, true}, {{1 << B | 1 << X | 1 << Y}, true},
                 {{1 << A | 1 << B}, true}};
    asks_open("ldr:3,3", 8);
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        /* Access is denied: the ask fails. */
        asks_begin_get_tag(WRITER);
        asks_send(WRITER);
        for (unsigned member = 0; member < 6; member++)
            if (voters_has(cases[i].refusing, member))
                give(member, REPLY_DENIED, false);
        const struct ask *ask = &asks.of[WRITER];
        assert_int_equal(ask->state, cases[i].is_fatal ? ASK_FAILED : ASK_WAITING);
        assert_true(!cases[i].is_fatal || ask->error == AREG_EACCES);
        asks_abandon(WRITER);
        /* The members are full: the ask reports that. */
        asks_begin_get_tag(WRITER);
        asks_send(WRITER);
        for (unsigned member = 0; member < 6; member++)
            give(member, REPLY_OK, voters_has(cases[i].refusing, member));
        assert_int_equal(ask->state, ASK_DONE);
        const struct voters not_full = voters_minus(ALL, ask->full);
        assert_true(cases[i].is_fatal || code_is_quorum(asks.config.code, QUORUM_WRITE, not_full));
        asks_abandon(WRITER);
    }
    /* No replica has room: nobody will ever have the value. */
    asks_begin_put(WRITER, nth_tag(1));
    asks.of[WRITER].is_new_value = true;
    asks_send(WRITER);
    for (unsigned member = X; member <= Z; member++)
        give(member, REPLY_FULL, false);
    assert_int_equal(asks.of[WRITER].state, ASK_FAILED);
    assert_int_equal(asks.of[WRITER].error, AREG_EFULL);
    asks_close();
}

static void directories_are_asked_for_room_for_a_location_only(void **)
{
    asks_open("ldr:3,3", 8);
    asks_begin_get_tag(WRITER);
    asks_send(WRITER);
    for (unsigned i = 0; i < world.flight_count; i++) {
        const struct flight *flight = world.flights[i];
        assert_int_equal(flight->request.get_tag.fragment_bytes, flight->host_index < X ? LOCATION_BYTES : 100);
    }
    asks_close();
}

/* ---------------------------------------------------------------- get-data, when all is well */

static void an_uncontended_read_takes_one_round_and_one_value(void **)
{
    asks_open("ldr:3,3", 8);
    asks_begin_get(READER, true, false);
    asks_settle(READER, ALL, 0);
    assert_int_equal(asks.of[READER].state, ASK_DONE);
    assert_int_equal(asks.of[READER].chosen, -1);
    put(nth_tag(1), ALL);
    struct voters asked = {0};
    for (unsigned i = 0; i < 50; i++) {
        spend();
        asks_begin_get(READER, true, false);
        asks_send(READER);
        for (unsigned j = 0; j < world.flight_count; j++)
            voters_add(&asked, world.flights[j]->host_index);
        asks_settle(READER, ALL, 0);
        assert_read(nth_tag(1));
        const struct traffic spent = spend();
        assert_int_equal(spent.message_count, 4);
        assert_int_equal(spent.bytes_sent, 0);
        assert_int_equal(spent.bytes_answered, VALUE_BYTES + 3 * LOCATION_BYTES);
        assert_int_equal(asks.of[READER].round_count, 1);
    }
    /* All replicas have their share. */
    assert_int_equal(asked.bits, ALL.bits);
    asks_close();
}

static void a_stat_takes_one_round_and_no_value(void **)
{
    asks_open("ldr:3,3", 8);
    put(nth_tag(1), ALL);
    spend();
    asks_begin_get(READER, false, false);
    asks_settle(READER, ALL, 0);
    assert_read(nth_tag(1));
    const struct traffic spent = spend();
    assert_int_equal(spent.message_count, 3);
    assert_int_equal(spent.bytes_answered, 3 * LOCATION_BYTES);
    asks_close();
}

static void a_read_does_without_a_directory_and_a_replica(void **)
{
    asks_open("ldr:3,3", 8);
    put(nth_tag(1), ALL);
    for (unsigned directory = A; directory <= C; directory++)
        for (unsigned replica = X; replica <= Z; replica++)
            for (unsigned run = 0; run < 10; run++) {
                asks_begin_get(READER, true, false);
                /* If the replica that is down is asked first, another is, as soon as it is late. */
                asks_settle(READER, voters_common(but(directory), but(replica)), 2 * HEDGE_NS);
                assert_read(nth_tag(1));
            }
    asks_close();
}

static void slow_replicas_are_asked_last(void **)
{
    asks_open("ldr:3,3", 8);
    put(nth_tag(1), ALL);
    asks.options.slow = these(X, Z, Z);
    for (unsigned run = 0; run < 20; run++) {
        asks_begin_get(READER, true, false);
        asks_send(READER);
        assert_int_equal(sent_to(these(X, Y, Z), MESSAGE_GET_DATA), 1);
        assert_int_equal(sent_to(these(Y, Y, Y), MESSAGE_GET_DATA), 1);
        asks_settle(READER, ALL, 0);
        assert_read(nth_tag(1));
    }
    asks_close();
}

static void directories_tell_which_replicas_to_ask(void **)
{
    asks_open("ldr:3,5", 8);
    put(nth_tag(1), voters_all(8));
    /* The first two replicas lack it. */
    put(nth_tag(2), voters_minus(voters_all(8), these(3, 4, 4)));
    for (unsigned run = 0; run < 30; run++) {
        asks_begin_get(READER, true, false);
        asks_settle(READER, voters_all(8), 0);
        assert_read(nth_tag(2));
        assert_in_range(asks.of[READER].round_count, 1, 2);
    }
    asks_close();
}

/* ---------------------------------------------------------------- get-data: writing back */

static void what_few_directories_list_is_told_to_the_others_and_costs_no_value(void **)
{
    asks_open("ldr:3,3", 8);
    put(nth_tag(1), ALL);
    leave(nth_tag(2), these(X, Y, Y), these(B, B, B));
    asks.options.slow = these(Z, Z, Z);
    spend();
    asks_begin_get(READER, true, false);
    asks_talk(READER, ALL);
    assert_read(nth_tag(2));
    assert_int_equal(asks.of[READER].round_count, 2);
    assert_int_equal(listed_by(nth_tag(2)).bits, 1 << A | 1 << B | 1 << C | 1 << X | 1 << Y);
    const struct traffic spent = spend();
    assert_int_equal(spent.message_count, 4 + 2);
    assert_int_equal(spent.bytes_sent, 2 * LOCATION_BYTES);
    assert_int_equal(spent.bytes_answered, VALUE_BYTES + 3 * LOCATION_BYTES);
    /* All members are to hear that it is complete, also those that were not asked. */
    assert_int_equal(ask_unconfirmed(&asks.of[READER]).bits, ALL.bits);
    /* A stat writes it back, too. */
    leave(nth_tag(3), these(Y, Z, Z), these(A, A, A));
    asks_begin_get(READER, false, false);
    asks_talk(READER, ALL);
    assert_read(nth_tag(3));
    assert_int_equal(voters_common(listed_by(nth_tag(3)), these(A, B, C)).bits, 1 << A | 1 << B | 1 << C);
    asks_close();
}

static void nothing_is_returned_before_a_majority_of_the_directories_has_it(void **)
{
    asks_open("ldr:3,3", 8);
    put(nth_tag(1), ALL);
    leave(nth_tag(2), these(X, Y, Z), these(B, B, B));
    for (unsigned wants_value = 0; wants_value < 2; wants_value++) {
        asks_begin_get(READER, wants_value, false);
        asks_talk(READER, these(A, B, X));
        asks_talk(READER, these(Y, Z, Z));
        assert_true(asks_is_waiting(READER));
        /* C is late. A is told, and C as well. */
        asks_pass(HEDGE_NS);
        asks_send(READER);
        assert_int_equal(sent_to(these(A, C, C), MESSAGE_PUT_DATA), 2);
        assert_true(asks_is_waiting(READER));
        /* Somebody else must not see less: nobody has seen anything yet. */
        asks_abandon(READER);
        world_lose_all();
    }
    asks_begin_get(READER, true, false);
    asks_settle(READER, but(C), 2 * HEDGE_NS);
    assert_read(nth_tag(2));
    /* C3': whichever majority is asked next. */
    for (unsigned silent = A; silent <= C; silent++) {
        asks_begin_get(READER, true, false);
        asks_settle(READER, but(silent), 2 * HEDGE_NS);
        assert_read(nth_tag(2));
    }
    asks_close();
}

static void a_write_back_that_is_lost_is_sent_again_whatever_else_arrives(void **)
{
    asks_open("ldr:3,3", 8);
    put(nth_tag(1), ALL);
    leave(nth_tag(2), these(X, Y, Z), these(B, B, B));
    asks_begin_get(READER, true, false);
    asks_send(READER);
    /* What A answers to the question arrives twice, the second time while the write-back is on its way. */
    for (unsigned i = 0; i < world.flight_count; i++)
        if (world.flights[i]->host_index == A) {
            world_arrive(i, true);
            break;
        }
    asks_talk(READER, these(B, X, Y));
    asks_talk(READER, these(Z, Z, Z));
    unsigned late = world.flight_count;
    for (unsigned i = 0; i < world.flight_count; i++)
        if (world.flights[i]->host_index == A && world.flights[i]->is_reply)
            late = i;
    assert_true(late < world.flight_count);
    world_arrive(late, true);
    asks_pass(HEDGE_NS);
    asks_send(READER);
    assert_int_equal(sent_to(these(A, A, A), MESSAGE_PUT_DATA), 1);
    for (unsigned i = 0; i < world.flight_count; i++)
        if (world.flights[i]->host_index == A && !world.flights[i]->is_reply &&
            world.flights[i]->request.kind == MESSAGE_PUT_DATA)
            world_lose(i--);
    for (unsigned i = 0; i < world.flight_count; i++)
        if (world.flights[i]->host_index == A && world.flights[i]->is_reply)
            late = i;
    world_arrive(late, false);
    asks_settle(READER, but(C), 20 * MS);
    assert_read(nth_tag(2));
    asks_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(directories_hear_of_a_value_when_a_majority_of_the_replicas_has_it),
        cmocka_unit_test(a_write_takes_three_rounds_and_its_value_to_each_replica),
        cmocka_unit_test(a_write_does_without_as_many_of_each_kind_as_may_be_down),
        cmocka_unit_test(what_replicas_have_alone_is_no_tag),
        cmocka_unit_test(a_write_is_refused_at_once_by_too_many_of_one_kind),
        cmocka_unit_test(directories_are_asked_for_room_for_a_location_only),
        cmocka_unit_test(an_uncontended_read_takes_one_round_and_one_value),
        cmocka_unit_test(a_stat_takes_one_round_and_no_value),
        cmocka_unit_test(a_read_does_without_a_directory_and_a_replica),
        cmocka_unit_test(slow_replicas_are_asked_last),
        cmocka_unit_test(directories_tell_which_replicas_to_ask),
        cmocka_unit_test(what_few_directories_list_is_told_to_the_others_and_costs_no_value),
        cmocka_unit_test(nothing_is_returned_before_a_majority_of_the_directories_has_it),
        cmocka_unit_test(a_write_back_that_is_lost_is_sent_again_whatever_else_arrives),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
