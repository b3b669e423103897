/* Reads and writes of "ldr:3,3" that meet dropped or damaged values, or a successor. */
#include "ldr_asks.h"

#include "client/dap/location.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void confirm(struct tag tag, struct voters members)
{
    for (unsigned i = 0; i < 6; i++)
        if (voters_has(members, i))
            asks_confirm(i, tag);
}

/* ---------------------------------------------------------------- get-data: what is dropped meanwhile */

static void a_value_that_was_dropped_is_made_good_by_a_newer_one_that_is_complete(void **)
{
    asks_open("ldr:3,3", 0);
    put(nth_tag(1), ALL);
    asks_begin_get(READER, true, false);
    asks_talk(READER, these(A, B, C));
    /* The replica that was asked at once is late, and another is asked; before it hears that, all have dropped it. */
    world_lose_all();
    asks_pass(HEDGE_NS);
    asks_send(READER);
    assert_int_equal(sent_to(these(X, Y, Z), MESSAGE_GET_DATA), 1);
    put(nth_tag(2), but(C));
    confirm(nth_tag(2), these(X, Y, Z));
    assert_int_equal(voters_common(listed_by(nth_tag(1)), these(X, Y, Z)).bits, 0);
    spend();
    asks_talk(READER, these(X, Y, Z));
    assert_read(nth_tag(2));
    assert_int_equal(spend().message_count, 0);
    asks_close();
}

static void of_the_replicas_that_dropped_it_one_that_has_the_newer_one_is_found(void **)
{
    /* Y never got the newer one, X has dropped everything, Z has it and does not know that it is complete. */
    asks_open("ldr:3,5", 0);
    enum { P = 3, Q, R, S, T };
    const struct voters directories = voters_all(3);
    const struct voters all = voters_all(8);
    asks_begin_put(WRITER, nth_tag(1));
    asks_settle(WRITER, voters_union(directories, these(P, Q, R)), 0);
    asks_begin_get(READER, true, false);
    asks_talk(READER, directories);
    asks_begin_put(OTHER, nth_tag(2));
    asks_settle(OTHER, voters_union(directories, these(R, S, T)), 0);
    assert_false(asks_is_waiting(OTHER));
    asks_confirm(P, nth_tag(2));
    asks_confirm(Q, nth_tag(2));
    asks_confirm(R, nth_tag(2));
    asks_rot(R, nth_tag(2));
    asks_settle(READER, voters_minus(all, directories), 100 * MS);
    assert_read(nth_tag(2));
    asks_close();
}

static void a_newer_value_that_no_directory_knows_is_never_returned(void **)
{
    asks_open("ldr:3,3", 0);
    put(nth_tag(1), ALL);
    leave(nth_tag(2), these(X, Y, Z), (struct voters){0});
    for (unsigned run = 0; run < 20; run++) {
        asks_begin_get(READER, true, false);
        asks_settle(READER, ALL, HEDGE_NS);
        assert_read(nth_tag(1));
        assert_int_equal(asks.of[READER].round_count, 2); /* The newest value was not the right one. */
    }
    asks_close();
}

static void what_a_directory_has_trimmed_counts(void **)
{
    asks_open("ldr:3,3", 8);
    put(nth_tag(1), ALL);
    /* Tag 2 has completed when the question is asked; B does not have it. */
    put(nth_tag(2), but(B));
    asks_begin_get(READER, false, false);
    asks_talk(READER, these(B, B, B));
    /* Tag 3 completes without A, which hears of it and drops tag 2. */
    put(nth_tag(3), but(A));
    confirm(nth_tag(3), these(A, A, A));
    const struct data_reply list = asks_list(A);
    assert_int_equal(list.entry_count, 0);
    assert_true(tag_equal(list.trimmed, nth_tag(2)));
    asks_talk(READER, these(A, A, A));
    assert_true(asks_is_waiting(READER)); /* B has told of tag 1 only. */
    asks_settle(READER, but(C), 100 * MS);
    assert_read(nth_tag(3));
    asks_close();
}

/* ---------------------------------------------------------------- get-data: damage */

static void a_damaged_value_is_fetched_elsewhere(void **)
{
    asks_open("ldr:3,3", 8);
    put(nth_tag(1), ALL);
    asks_rot(X, nth_tag(1));
    asks_rot(Z, nth_tag(1));
    for (unsigned run = 0; run < 10; run++) {
        asks_begin_get(READER, true, false);
        asks_settle(READER, ALL, 0);
        assert_read(nth_tag(1));
    }
    asks_rot(Y, nth_tag(1));
    asks_begin_get(READER, true, false);
    asks_settle(READER, ALL, 5000 * MS);
    assert_int_equal(asks.of[READER].state, ASK_FAILED);
    assert_int_equal(asks.of[READER].error, AREG_ECORRUPT);
    /* Nobody needs it for a stat. */
    asks_begin_get(READER, false, false);
    asks_settle(READER, ALL, 0);
    assert_read(nth_tag(1));
    asks_close();
}

static void where_a_value_is_can_be_damaged_too(void **)
{
    asks_open("ldr:3,3", 8);
    put(nth_tag(1), ALL);
    leave(nth_tag(2), these(X, Z, Z), these(B, B, B));
    asks_rot(B, nth_tag(2));
    asks_begin_get(READER, true, false);
    asks_settle(READER, ALL, HEDGE_NS);
    assert_read(nth_tag(2));
    /* The location that is written back names all replicas. */
    struct voters located;
    assert_true(location_decode(asks.of[READER].location, asks.config.code, &located));
    assert_int_equal(located.bits, 1 << X | 1 << Y | 1 << Z);
    asks_close();
}

static void a_value_that_is_damaged_on_its_way_is_asked_for_again(void **)
{
    asks_open("ldr:1,1", 8);
    asks_begin_put(WRITER, nth_tag(1));
    asks_settle(WRITER, voters_all(2), 0);
    asks_begin_get(READER, true, false);
    for (unsigned bent_count = 0; bent_count < 6;) {
        asks_send(READER);
        if (world.flight_count == 0) {
            asks_pass(asks.of[READER].wake_ns - world.now_ns);
            continue;
        }
        struct flight *flight = world.flights[0];
        if (flight->is_reply && flight->answer.reply.payload.bytes == VALUE_BYTES) {
            buffer_at(flight->answer.reply.payload.owner)[3] ^= 8;
            bent_count++;
        }
        world_arrive(0, false);
        assert_true(asks_is_waiting(READER));
    }
    asks_settle(READER, voters_all(2), 1000 * MS);
    assert_read(nth_tag(1));
    asks_close();
}

/* Lose or damage the first `times` values that replicas send to the reader. */
static void spoil_values(bool is_bent, unsigned times)
{
    for (unsigned count = 0; count < times && asks_is_waiting(READER);) {
        asks_send(READER);
        if (world.flight_count == 0) {
            asks_pass(asks.of[READER].wake_ns - world.now_ns);
            continue;
        }
        struct flight *flight = world.flights[0];
        const bool is_value = flight->is_reply && flight->answer.reply.payload.bytes == VALUE_BYTES;
        count += is_value;
        if (is_value && !is_bent) {
            world_lose(0);
            continue;
        }
        if (is_value)
            buffer_at(flight->answer.reply.payload.owner)[3] ^= 8;
        world_arrive(0, false);
    }
}

static void only_a_value_that_is_damaged_on_its_way_time_after_time_is_lost(void **)
{
    asks_open("ldr:1,1", 8);
    asks_begin_put(WRITER, nth_tag(1));
    asks_settle(WRITER, voters_all(2), 0);
    asks_begin_get(READER, true, false);
    spoil_values(false, 30);
    spoil_values(true, 10);
    assert_true(asks_is_waiting(READER));
    spoil_values(true, 100);
    assert_int_equal(asks.of[READER].error, AREG_ECORRUPT);
    asks_close();
}

static void deletes_and_empty_values_are_read_without_a_replica(void **)
{
    asks_open("ldr:3,3", 8);
    const struct tag empty = {6, 1};
    put(empty, ALL);
    asks_begin_get(READER, true, false);
    asks_talk(READER, these(A, B, C));
    assert_read(empty);
    asks_close();
}

/* ---------------------------------------------------------------- successors */

static void only_directories_are_told_of_a_successor_and_show_it(void **)
{
    asks_open("ldr:3,3", 8);
    put(nth_tag(1), ALL);
    asks_begin_get(READER, true, true);
    unsigned told_count = 0;
    asks_send(READER);
    while (asks_is_waiting(READER) && world.flight_count > 0) {
        const struct flight *flight = world.flights[0];
        if (!flight->is_reply && flight->request.kind == MESSAGE_WRITE_CONFIG) {
            told_count++;
            assert_true(flight->host_index < X);
        }
        world_arrive(0, false);
        asks_send(READER);
    }
    assert_in_range(told_count, 2, 3);
    assert_int_equal(asks.of[READER].state, ASK_DONE);
    assert_true(asks_has_read(READER));
    asks_close();
}

static void the_last_phase_of_a_put_tells_of_a_successor(void **)
{
    asks_open("ldr:3,3", 8);
    asks_begin_get(READER, true, true);
    asks_settle(READER, ALL, 0);
    asks_begin_put(WRITER, nth_tag(1));
    asks_talk(WRITER, these(X, Y, Z));
    assert_false(ask_sees_next(&asks.of[WRITER]));
    asks_talk(WRITER, these(A, A, A));
    assert_true(ask_sees_next(&asks.of[WRITER]));
    asks_close();
}

static void a_read_that_sees_a_successor_leaves_the_rest_to_the_operation(void **)
{
    asks_open("ldr:3,3", 8);
    put(nth_tag(1), ALL);
    leave(nth_tag(2), these(X, Y, Z), these(B, B, B));
    asks_begin_get(OTHER, true, true);
    asks_settle(OTHER, ALL, 0);
    assert_true(asks_has_read(OTHER));
    assert_true(tag_equal(asks.of[OTHER].tag, nth_tag(2)));
    for (unsigned wants_value = 0; wants_value < 2; wants_value++) {
        asks_begin_get(READER, wants_value, false);
        asks_settle(READER, ALL, HEDGE_NS);
        const struct ask *ask = &asks.of[READER];
        assert_int_equal(ask->state, ASK_DONE);
        assert_false(ask->is_complete);
        assert_true(tag_equal(ask->tag, nth_tag(2)));
        /* The value must be put into the successor, so it is fetched even if it was not wanted. */
        assert_true(ask->candidates[ask->chosen].value.present.bits != 0);
    }
    assert_int_equal(voters_common(listed_by(nth_tag(2)), these(A, B, C)).bits, 1 << B);
    asks_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_value_that_was_dropped_is_made_good_by_a_newer_one_that_is_complete),
        cmocka_unit_test(of_the_replicas_that_dropped_it_one_that_has_the_newer_one_is_found),
        cmocka_unit_test(a_newer_value_that_no_directory_knows_is_never_returned),
        cmocka_unit_test(what_a_directory_has_trimmed_counts),
        cmocka_unit_test(a_damaged_value_is_fetched_elsewhere),
        cmocka_unit_test(where_a_value_is_can_be_damaged_too),
        cmocka_unit_test(a_value_that_is_damaged_on_its_way_is_asked_for_again),
        cmocka_unit_test(only_a_value_that_is_damaged_on_its_way_time_after_time_is_lost),
        cmocka_unit_test(deletes_and_empty_values_are_read_without_a_replica),
        cmocka_unit_test(only_directories_are_told_of_a_successor_and_show_it),
        cmocka_unit_test(the_last_phase_of_a_put_tells_of_a_successor),
        cmocka_unit_test(a_read_that_sees_a_successor_leaves_the_rest_to_the_operation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
