/*
 * LDR, conversations [ARES, LDR]: who is asked for what and when, and what it costs.
 */
#include "ldr_crew.h"

#include "client/dap/location.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- put-data */

static void directories_hear_of_a_value_when_a_majority_of_the_replicas_has_it(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    crew_begin_put(&crew, WRITER, tag_of(1));
    crew_send(&crew, WRITER);
    assert_int_equal(crew.flight_count, 3);
    assert_int_equal(sent_to(code_holders(crew.config.code), MESSAGE_PUT_DATA), 3);
    crew_talk(&crew, WRITER, these(Y, Y, Y));
    assert_int_equal(sent_to(code_deciders(crew.config.code), MESSAGE_PUT_DATA), 0);
    crew_talk(&crew, WRITER, these(Z, Z, Z));
    assert_int_equal(sent_to(code_deciders(crew.config.code), MESSAGE_PUT_DATA), 3);
    crew_talk(&crew, WRITER, these(B, B, B));
    assert_true(crew_is_waiting(&crew, WRITER));
    crew_talk(&crew, WRITER, these(C, C, C));
    assert_false(crew_is_waiting(&crew, WRITER));
    assert_int_equal(listed_by(tag_of(1)).bits, 1 << B | 1 << C | 1 << Y | 1 << Z);
    /* The directories were sent the value's location. */
    struct voters located;
    assert_true(location_decode(crew_ask(&crew, WRITER)->location, crew.config.code, &located));
    assert_int_equal(located.bits, 1 << Y | 1 << Z);
    crew_close(&crew);
}

static void a_write_takes_three_rounds_and_its_value_to_each_replica(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:5,3", 8);
    const struct voters all = voters_all(8);
    crew_begin_get_tag(&crew, WRITER);
    crew_settle(&crew, WRITER, all, 0);
    assert_int_equal(crew_ask(&crew, WRITER)->round_count, 1);
    struct crew_spent spent = spend();
    assert_int_equal(spent.message_count, 8);
    assert_int_equal(spent.bytes_sent + spent.bytes_answered, 0);
    crew_begin_put(&crew, WRITER, tag_of(1));
    crew_settle(&crew, WRITER, all, 0);
    assert_int_equal(crew_ask(&crew, WRITER)->state, ASK_DONE);
    assert_int_equal(crew_ask(&crew, WRITER)->round_count, 2);
    spent = spend();
    assert_int_equal(spent.message_count, 8);
    assert_int_equal(spent.bytes_sent, 3 * VALUE_BYTES + 5 * LOCATION_BYTES);
    assert_int_equal(spent.bytes_answered, 0);
    crew_close(&crew);
}

static void a_write_does_without_as_many_of_each_kind_as_may_be_down(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    unsigned number = 1;
    for (unsigned directory = A; directory <= C; directory++)
        for (unsigned replica = X; replica <= Z; replica++) {
            struct voters up = voters_common(but(directory), but(replica));
            crew_begin_get_tag(&crew, WRITER);
            crew_settle(&crew, WRITER, up, 0);
            assert_int_equal(crew_ask(&crew, WRITER)->state, ASK_DONE);
            put(tag_of(number++), up);
        }
    /* Neither role can replace the other. get-tag detects that before the write has any effect. */
    static const unsigned down[][2] = {{A, B}, {Y, Z}};
    for (unsigned i = 0; i < 2; i++) {
        crew_begin_get_tag(&crew, WRITER);
        crew_settle(&crew, WRITER, voters_common(but(down[i][0]), but(down[i][1])), 5000 * MS);
        assert_true(crew_is_waiting(&crew, WRITER));
        crew_abandon(&crew, WRITER);
        crew_begin_put(&crew, WRITER, tag_of(number++));
        crew_settle(&crew, WRITER, voters_common(but(down[i][0]), but(down[i][1])), 5000 * MS);
        assert_true(crew_is_waiting(&crew, WRITER));
        crew_abandon(&crew, WRITER);
    }
    crew_close(&crew);
}

static void what_replicas_have_alone_is_no_tag(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    put(tag_of(1), ALL);
    leave(tag_of(3), these(X, Y, Z), (struct voters){0});
    assert_int_equal(listed_by(tag_of(3)).bits, 1 << X | 1 << Y | 1 << Z);
    crew_begin_get_tag(&crew, READER);
    crew_settle(&crew, READER, ALL, 0);
    assert_true(tag_equal(crew_ask(&crew, READER)->tag, tag_of(1)));
    crew_begin_get(&crew, READER, true, false);
    crew_settle(&crew, READER, ALL, 0);
    assert_read(tag_of(1));
    crew_close(&crew);
}

static void give(unsigned member, enum reply_status status, bool is_full)
{
    struct ask *ask = crew_ask(&crew, WRITER);
    const struct reply reply = {
        .kind = ask_message_kind(ask->kind), .phase = ask->phase, .status = status, .tag.is_full = is_full};
    if (ask->state == ASK_WAITING)
        assert_int_equal(ask_receive(ask, crew.now_ns, member, &reply), AREG_OK);
}

static void a_write_is_refused_at_once_by_too_many_of_one_kind(void **state)
{
    (void)state;
    static const struct {
        struct voters refusing;
        bool is_fatal;
    } cases[] = {{{1 << A}, false},         {{1 << Y}, false},         {{1 << A | 1 << Y}, false},
                 {{1 << A | 1 << C}, true}, {{1 << X | 1 << Z}, true}, {{1 << B | 1 << X | 1 << Y}, true},
                 {{1 << A | 1 << B}, true}};
    crew_open(&crew, "ldr:3,3", 8);
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        /* Access is denied: the ask fails. */
        crew_begin_get_tag(&crew, WRITER);
        crew_send(&crew, WRITER);
        for (unsigned member = 0; member < 6; member++)
            if (voters_has(cases[i].refusing, member))
                give(member, REPLY_DENIED, false);
        const struct ask *ask = crew_ask(&crew, WRITER);
        assert_int_equal(ask->state, cases[i].is_fatal ? ASK_FAILED : ASK_WAITING);
        assert_true(!cases[i].is_fatal || ask->error == AREG_EACCES);
        crew_abandon(&crew, WRITER);
        /* The members are full: the ask reports that. */
        crew_begin_get_tag(&crew, WRITER);
        crew_send(&crew, WRITER);
        for (unsigned member = 0; member < 6; member++)
            give(member, REPLY_OK, voters_has(cases[i].refusing, member));
        assert_int_equal(ask->state, ASK_DONE);
        const struct voters not_full = voters_minus(ALL, ask->full);
        assert_true(cases[i].is_fatal || code_is_quorum(crew.config.code, QUORUM_WRITE, not_full));
        crew_abandon(&crew, WRITER);
    }
    /* No replica has room: nobody will ever have the value. */
    crew_begin_put(&crew, WRITER, tag_of(1));
    crew_ask(&crew, WRITER)->is_new_value = true;
    crew_send(&crew, WRITER);
    for (unsigned member = X; member <= Z; member++)
        give(member, REPLY_FULL, false);
    assert_int_equal(crew_ask(&crew, WRITER)->state, ASK_FAILED);
    assert_int_equal(crew_ask(&crew, WRITER)->error, AREG_EFULL);
    crew_close(&crew);
}

static void directories_are_asked_for_room_for_a_location_only(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    crew_begin_get_tag(&crew, WRITER);
    crew_send(&crew, WRITER);
    for (unsigned i = 0; i < crew.flight_count; i++) {
        const struct flight *flight = crew.flights[i];
        assert_int_equal(flight->request.get_tag.fragment_bytes, flight->member < X ? LOCATION_BYTES : 100);
    }
    crew_close(&crew);
}

/* ---------------------------------------------------------------- get-data, when all is well */

static void an_uncontended_read_takes_one_round_and_one_value(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    crew_begin_get(&crew, READER, true, false);
    crew_settle(&crew, READER, ALL, 0);
    assert_int_equal(crew_ask(&crew, READER)->state, ASK_DONE);
    assert_int_equal(crew_ask(&crew, READER)->chosen, -1);
    put(tag_of(1), ALL);
    struct voters asked = {0};
    for (unsigned i = 0; i < 50; i++) {
        spend();
        crew_begin_get(&crew, READER, true, false);
        crew_send(&crew, READER);
        for (unsigned j = 0; j < crew.flight_count; j++)
            voters_add(&asked, crew.flights[j]->member);
        crew_settle(&crew, READER, ALL, 0);
        assert_read(tag_of(1));
        const struct crew_spent spent = spend();
        assert_int_equal(spent.message_count, 4);
        assert_int_equal(spent.bytes_sent, 0);
        assert_int_equal(spent.bytes_answered, VALUE_BYTES + 3 * LOCATION_BYTES);
        assert_int_equal(crew_ask(&crew, READER)->round_count, 1);
    }
    /* All replicas have their share. */
    assert_int_equal(asked.bits, ALL.bits);
    crew_close(&crew);
}

static void a_stat_takes_one_round_and_no_value(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    put(tag_of(1), ALL);
    spend();
    crew_begin_get(&crew, READER, false, false);
    crew_settle(&crew, READER, ALL, 0);
    assert_read(tag_of(1));
    const struct crew_spent spent = spend();
    assert_int_equal(spent.message_count, 3);
    assert_int_equal(spent.bytes_answered, 3 * LOCATION_BYTES);
    crew_close(&crew);
}

static void a_read_does_without_a_directory_and_a_replica(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    put(tag_of(1), ALL);
    for (unsigned directory = A; directory <= C; directory++)
        for (unsigned replica = X; replica <= Z; replica++)
            for (unsigned run = 0; run < 10; run++) {
                crew_begin_get(&crew, READER, true, false);
                /* If the replica that is down is asked first, another is, as soon as it is late. */
                crew_settle(&crew, READER, voters_common(but(directory), but(replica)), 2 * crew.hedge_ns);
                assert_read(tag_of(1));
            }
    crew_close(&crew);
}

static void slow_replicas_are_asked_last(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    put(tag_of(1), ALL);
    crew.slow = these(X, Z, Z);
    for (unsigned run = 0; run < 20; run++) {
        crew_begin_get(&crew, READER, true, false);
        crew_send(&crew, READER);
        assert_int_equal(sent_to(these(X, Y, Z), MESSAGE_GET_DATA), 1);
        assert_int_equal(sent_to(these(Y, Y, Y), MESSAGE_GET_DATA), 1);
        crew_settle(&crew, READER, ALL, 0);
        assert_read(tag_of(1));
    }
    crew_close(&crew);
}

static void directories_tell_which_replicas_to_ask(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,5", 8);
    put(tag_of(1), voters_all(8));
    /* The first two replicas lack it. */
    put(tag_of(2), voters_minus(voters_all(8), these(3, 4, 4)));
    for (unsigned run = 0; run < 30; run++) {
        crew_begin_get(&crew, READER, true, false);
        crew_settle(&crew, READER, voters_all(8), 0);
        assert_read(tag_of(2));
        assert_in_range(crew_ask(&crew, READER)->round_count, 1, 2);
    }
    crew_close(&crew);
}

/* ---------------------------------------------------------------- get-data: writing back */

static void what_few_directories_list_is_told_to_the_others_and_costs_no_value(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    put(tag_of(1), ALL);
    leave(tag_of(2), these(X, Y, Y), these(B, B, B));
    crew.slow = these(Z, Z, Z);
    spend();
    crew_begin_get(&crew, READER, true, false);
    crew_talk(&crew, READER, ALL);
    assert_read(tag_of(2));
    assert_int_equal(crew_ask(&crew, READER)->round_count, 2);
    assert_int_equal(listed_by(tag_of(2)).bits, 1 << A | 1 << B | 1 << C | 1 << X | 1 << Y);
    const struct crew_spent spent = spend();
    assert_int_equal(spent.message_count, 4 + 2);
    assert_int_equal(spent.bytes_sent, 2 * LOCATION_BYTES);
    assert_int_equal(spent.bytes_answered, VALUE_BYTES + 3 * LOCATION_BYTES);
    /* All members are to hear that it is complete, also those that were not asked. */
    assert_int_equal(ask_unconfirmed(crew_ask(&crew, READER)).bits, ALL.bits);
    /* A stat writes it back, too. */
    leave(tag_of(3), these(Y, Z, Z), these(A, A, A));
    crew_begin_get(&crew, READER, false, false);
    crew_talk(&crew, READER, ALL);
    assert_read(tag_of(3));
    assert_int_equal(voters_common(listed_by(tag_of(3)), these(A, B, C)).bits, 1 << A | 1 << B | 1 << C);
    crew_close(&crew);
}

static void nothing_is_returned_before_a_majority_of_the_directories_has_it(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    put(tag_of(1), ALL);
    leave(tag_of(2), these(X, Y, Z), these(B, B, B));
    for (unsigned wants_value = 0; wants_value < 2; wants_value++) {
        crew_begin_get(&crew, READER, wants_value, false);
        crew_talk(&crew, READER, these(A, B, X));
        crew_talk(&crew, READER, these(Y, Z, Z));
        assert_true(crew_is_waiting(&crew, READER));
        /* C is late. A is told, and C as well. */
        crew_pass(&crew, crew.hedge_ns);
        crew_send(&crew, READER);
        assert_int_equal(sent_to(these(A, C, C), MESSAGE_PUT_DATA), 2);
        assert_true(crew_is_waiting(&crew, READER));
        /* Somebody else must not see less: nobody has seen anything yet. */
        crew_abandon(&crew, READER);
        while (crew.flight_count > 0)
            crew_lose(&crew, 0);
    }
    crew_begin_get(&crew, READER, true, false);
    crew_settle(&crew, READER, but(C), 2 * crew.hedge_ns);
    assert_read(tag_of(2));
    /* C3': whichever majority is asked next. */
    for (unsigned silent = A; silent <= C; silent++) {
        crew_begin_get(&crew, READER, true, false);
        crew_settle(&crew, READER, but(silent), 2 * crew.hedge_ns);
        assert_read(tag_of(2));
    }
    crew_close(&crew);
}

static void a_write_back_that_is_lost_is_sent_again_whatever_else_arrives(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    put(tag_of(1), ALL);
    leave(tag_of(2), these(X, Y, Z), these(B, B, B));
    crew_begin_get(&crew, READER, true, false);
    crew_send(&crew, READER);
    /* What A answers to the question arrives twice, the second time while the write-back is on its way. */
    for (unsigned i = 0; i < crew.flight_count; i++)
        if (crew.flights[i]->member == A) {
            crew_arrive(&crew, i, true);
            break;
        }
    crew_talk(&crew, READER, these(B, X, Y));
    crew_talk(&crew, READER, these(Z, Z, Z));
    unsigned late = crew.flight_count;
    for (unsigned i = 0; i < crew.flight_count; i++)
        if (crew.flights[i]->member == A && crew.flights[i]->is_reply)
            late = i;
    assert_true(late < crew.flight_count);
    crew_arrive(&crew, late, true);
    crew_pass(&crew, crew.hedge_ns);
    crew_send(&crew, READER);
    assert_int_equal(sent_to(these(A, A, A), MESSAGE_PUT_DATA), 1);
    for (unsigned i = 0; i < crew.flight_count; i++)
        if (crew.flights[i]->member == A && !crew.flights[i]->is_reply &&
            crew.flights[i]->request.kind == MESSAGE_PUT_DATA)
            crew_lose(&crew, i--);
    for (unsigned i = 0; i < crew.flight_count; i++)
        if (crew.flights[i]->member == A && crew.flights[i]->is_reply)
            late = i;
    crew_arrive(&crew, late, false);
    crew_settle(&crew, READER, but(C), 20 * MS);
    assert_read(tag_of(2));
    crew_close(&crew);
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
