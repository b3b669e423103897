/* Reads and writes of "ldr:3,3" that meet dropped or damaged values, or a successor. */
#include "ldr_crew.h"

#include "client/dap/location.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void confirm(struct tag tag, struct voters members)
{
    for (unsigned i = 0; i < 6; i++)
        if (voters_has(members, i))
            crew_confirm(&crew, i, tag);
}

/* ---------------------------------------------------------------- get-data: what is dropped meanwhile */

static void a_value_that_was_dropped_is_made_good_by_a_newer_one_that_is_complete(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 0);
    put(tag_of(1), ALL);
    crew_begin_get(&crew, READER, true, false);
    crew_talk(&crew, READER, these(A, B, C));
    /* The replica that was asked at once is late, and another is asked; before it hears that, all have dropped it. */
    while (crew.flight_count > 0)
        crew_lose(&crew, 0);
    crew_pass(&crew, crew.hedge_ns);
    crew_send(&crew, READER);
    assert_int_equal(sent_to(these(X, Y, Z), MESSAGE_GET_DATA), 1);
    put(tag_of(2), but(C));
    confirm(tag_of(2), these(X, Y, Z));
    assert_int_equal(voters_common(listed_by(tag_of(1)), these(X, Y, Z)).bits, 0);
    spend();
    crew_talk(&crew, READER, these(X, Y, Z));
    assert_read(tag_of(2));
    assert_int_equal(spend().message_count, 0);
    crew_close(&crew);
}

static void of_the_replicas_that_dropped_it_one_that_has_the_newer_one_is_found(void **state)
{
    (void)state;
    /* Y never got the newer one, X has dropped everything, Z has it and does not know that it is complete. */
    crew_open(&crew, "ldr:3,5", 0);
    enum { P = 3, Q, R, S, T };
    const struct voters directories = voters_all(3);
    const struct voters all = voters_all(8);
    crew_begin_put(&crew, WRITER, tag_of(1));
    crew_settle(&crew, WRITER, voters_union(directories, these(P, Q, R)), 0);
    crew_begin_get(&crew, READER, true, false);
    crew_talk(&crew, READER, directories);
    crew_begin_put(&crew, OTHER, tag_of(2));
    crew_settle(&crew, OTHER, voters_union(directories, these(R, S, T)), 0);
    assert_false(crew_is_waiting(&crew, OTHER));
    crew_confirm(&crew, P, tag_of(2));
    crew_confirm(&crew, Q, tag_of(2));
    crew_confirm(&crew, R, tag_of(2));
    crew_rot(&crew, R, tag_of(2));
    crew_settle(&crew, READER, voters_minus(all, directories), 100 * MS);
    assert_read(tag_of(2));
    crew_close(&crew);
}

static void a_newer_value_that_no_directory_knows_is_never_returned(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 0);
    put(tag_of(1), ALL);
    leave(tag_of(2), these(X, Y, Z), (struct voters){0});
    for (unsigned run = 0; run < 20; run++) {
        crew_begin_get(&crew, READER, true, false);
        crew_settle(&crew, READER, ALL, crew.hedge_ns);
        assert_read(tag_of(1));
        assert_int_equal(crew_ask(&crew, READER)->round_count, 2); /* The newest value was not the right one. */
    }
    crew_close(&crew);
}

static void what_a_directory_has_trimmed_counts(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    put(tag_of(1), ALL);
    /* Tag 2 has completed when the question is asked; B does not have it. */
    put(tag_of(2), but(B));
    crew_begin_get(&crew, READER, false, false);
    crew_talk(&crew, READER, these(B, B, B));
    /* Tag 3 completes without A, which hears of it and drops tag 2. */
    put(tag_of(3), but(A));
    confirm(tag_of(3), these(A, A, A));
    const struct data_reply list = crew_list(&crew, A);
    assert_int_equal(list.entry_count, 0);
    assert_true(tag_equal(list.trimmed, tag_of(2)));
    crew_talk(&crew, READER, these(A, A, A));
    assert_true(crew_is_waiting(&crew, READER)); /* B has told of tag 1 only. */
    crew_settle(&crew, READER, but(C), 100 * MS);
    assert_read(tag_of(3));
    crew_close(&crew);
}

/* ---------------------------------------------------------------- get-data: damage */

static void a_damaged_value_is_fetched_elsewhere(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    put(tag_of(1), ALL);
    crew_rot(&crew, X, tag_of(1));
    crew_rot(&crew, Z, tag_of(1));
    for (unsigned run = 0; run < 10; run++) {
        crew_begin_get(&crew, READER, true, false);
        crew_settle(&crew, READER, ALL, 0);
        assert_read(tag_of(1));
    }
    crew_rot(&crew, Y, tag_of(1));
    crew_begin_get(&crew, READER, true, false);
    crew_settle(&crew, READER, ALL, 5000 * MS);
    assert_int_equal(crew_ask(&crew, READER)->state, ASK_FAILED);
    assert_int_equal(crew_ask(&crew, READER)->error, AREG_ECORRUPT);
    /* Nobody needs it for a stat. */
    crew_begin_get(&crew, READER, false, false);
    crew_settle(&crew, READER, ALL, 0);
    assert_read(tag_of(1));
    crew_close(&crew);
}

static void where_a_value_is_can_be_damaged_too(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    put(tag_of(1), ALL);
    leave(tag_of(2), these(X, Z, Z), these(B, B, B));
    crew_rot(&crew, B, tag_of(2));
    crew_begin_get(&crew, READER, true, false);
    crew_settle(&crew, READER, ALL, crew.hedge_ns);
    assert_read(tag_of(2));
    /* The location that is written back names all replicas. */
    struct voters located;
    assert_true(location_decode(crew_ask(&crew, READER)->location, crew.config.code, &located));
    assert_int_equal(located.bits, 1 << X | 1 << Y | 1 << Z);
    crew_close(&crew);
}

static void a_value_that_is_damaged_on_its_way_is_asked_for_again(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:1,1", 8);
    crew_begin_put(&crew, WRITER, tag_of(1));
    crew_settle(&crew, WRITER, voters_all(2), 0);
    crew_begin_get(&crew, READER, true, false);
    for (unsigned bent_count = 0; bent_count < 6;) {
        crew_send(&crew, READER);
        if (crew.flight_count == 0) {
            crew_pass(&crew, crew_ask(&crew, READER)->wake_ns - crew.now_ns);
            continue;
        }
        struct flight *flight = crew.flights[0];
        if (flight->is_reply && flight->payload.bytes == VALUE_BYTES) {
            buffer_at(flight->payload.owner)[3] ^= 8;
            bent_count++;
        }
        crew_arrive(&crew, 0, false);
        assert_true(crew_is_waiting(&crew, READER));
    }
    crew_settle(&crew, READER, voters_all(2), 1000 * MS);
    assert_read(tag_of(1));
    crew_close(&crew);
}

/* Lose or damage the first `times` values that replicas send to the reader. */
static void spoil_values(bool is_bent, unsigned times)
{
    for (unsigned count = 0; count < times && crew_is_waiting(&crew, READER);) {
        crew_send(&crew, READER);
        if (crew.flight_count == 0) {
            crew_pass(&crew, crew_ask(&crew, READER)->wake_ns - crew.now_ns);
            continue;
        }
        struct flight *flight = crew.flights[0];
        const bool is_value = flight->is_reply && flight->payload.bytes == VALUE_BYTES;
        count += is_value;
        if (is_value && !is_bent) {
            crew_lose(&crew, 0);
            continue;
        }
        if (is_value)
            buffer_at(flight->payload.owner)[3] ^= 8;
        crew_arrive(&crew, 0, false);
    }
}

static void only_a_value_that_is_damaged_on_its_way_time_after_time_is_lost(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:1,1", 8);
    crew_begin_put(&crew, WRITER, tag_of(1));
    crew_settle(&crew, WRITER, voters_all(2), 0);
    crew_begin_get(&crew, READER, true, false);
    spoil_values(false, 30);
    spoil_values(true, 10);
    assert_true(crew_is_waiting(&crew, READER));
    spoil_values(true, 100);
    assert_int_equal(crew_ask(&crew, READER)->error, AREG_ECORRUPT);
    crew_close(&crew);
}

static void deletes_and_empty_values_are_read_without_a_replica(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    const struct tag empty = {6, 1};
    put(empty, ALL);
    crew_begin_get(&crew, READER, true, false);
    crew_talk(&crew, READER, these(A, B, C));
    assert_read(empty);
    crew_close(&crew);
}

/* ---------------------------------------------------------------- successors */

static void only_directories_are_told_of_a_successor_and_show_it(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    put(tag_of(1), ALL);
    crew_begin_get(&crew, READER, true, true);
    unsigned told_count = 0;
    crew_send(&crew, READER);
    while (crew_is_waiting(&crew, READER) && crew.flight_count > 0) {
        const struct flight *flight = crew.flights[0];
        if (!flight->is_reply && flight->request.kind == MESSAGE_WRITE_CONFIG) {
            told_count++;
            assert_true(flight->member < X);
        }
        crew_arrive(&crew, 0, false);
        crew_send(&crew, READER);
    }
    assert_in_range(told_count, 2, 3);
    assert_int_equal(crew_ask(&crew, READER)->state, ASK_DONE);
    assert_true(crew_has_read(&crew, READER));
    crew_close(&crew);
}

static void the_last_phase_of_a_put_tells_of_a_successor(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    crew_begin_get(&crew, READER, true, true);
    crew_settle(&crew, READER, ALL, 0);
    crew_begin_put(&crew, WRITER, tag_of(1));
    crew_talk(&crew, WRITER, these(X, Y, Z));
    assert_false(ask_sees_next(crew_ask(&crew, WRITER)));
    crew_talk(&crew, WRITER, these(A, A, A));
    assert_true(ask_sees_next(crew_ask(&crew, WRITER)));
    crew_close(&crew);
}

static void a_read_that_sees_a_successor_leaves_the_rest_to_the_operation(void **state)
{
    (void)state;
    crew_open(&crew, "ldr:3,3", 8);
    put(tag_of(1), ALL);
    leave(tag_of(2), these(X, Y, Z), these(B, B, B));
    crew_begin_get(&crew, OTHER, true, true);
    crew_settle(&crew, OTHER, ALL, 0);
    assert_true(crew_has_read(&crew, OTHER));
    assert_true(tag_equal(crew_ask(&crew, OTHER)->tag, tag_of(2)));
    for (unsigned wants_value = 0; wants_value < 2; wants_value++) {
        crew_begin_get(&crew, READER, wants_value, false);
        crew_settle(&crew, READER, ALL, crew.hedge_ns);
        const struct ask *ask = crew_ask(&crew, READER);
        assert_int_equal(ask->state, ASK_DONE);
        assert_false(ask->is_complete);
        assert_true(tag_equal(ask->tag, tag_of(2)));
        /* The value must be put into the successor, so it is fetched even if it was not wanted. */
        assert_true(ask->candidates[ask->chosen].value.present.bits != 0);
    }
    assert_int_equal(voters_common(listed_by(tag_of(2)), these(A, B, C)).bits, 1 << B);
    crew_close(&crew);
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
