/* The throttle on a model of small operations, and a client's link that obeys it. */
#include "core/base/time_units.h"
#include "tests/unit/net/link/fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- the gap */

struct model {
    struct throttle throttle;
    uint64_t now_ns;
    uint64_t usual_ns;
    uint64_t needed_gap_ns; /* with a smaller gap, pieces make small operations ten times as slow */
    bool has_pieces;
    bool is_sequential; /* no other operation runs: the pieces are for a slow host */
};

/* Returns how many of the operations were slow. */
static unsigned run_small(struct model *model, enum throttle_kind kind, unsigned count)
{
    struct throttle *throttle = &model->throttle;
    unsigned slow_count = 0;
    for (unsigned i = 0; i < count; i++) {
        const uint64_t begin_ns = model->now_ns;
        const uint64_t gap_ns = throttle_is_on(throttle, begin_ns) ? throttle->gap_ns : 0;
        const bool is_slow = model->has_pieces && gap_ns < model->needed_gap_ns;
        slow_count += is_slow;
        model->now_ns += (is_slow ? 10 : 1) * model->usual_ns;
        if (model->has_pieces)
            throttle_note_piece(throttle, model->now_ns);
        if (throttle_note_small(throttle, kind, begin_ns, model->now_ns))
            throttle_renew(throttle, model->now_ns, model->is_sequential ? UINT64_MAX : model->now_ns + 1000 * MS);
    }
    return slow_count;
}

/* Small reads have run alone, and now pieces begin. */
static struct model warm_model(uint64_t needed_gap_ns)
{
    struct model model = {.now_ns = 1000 * MS, .usual_ns = 300 * US, .needed_gap_ns = needed_gap_ns};
    run_small(&model, THROTTLE_READ, 1000);
    model.has_pieces = true;
    return model;
}

static void the_gap_grows_until_99_of_100_small_operations_are_fast_and_no_further(void **)
{
    for (uint64_t needed_ns = 50 * US; needed_ns <= 1000 * US; needed_ns += 50 * US) {
        struct model model = warm_model(needed_ns);
        assert_in_range(run_small(&model, THROTTLE_READ, 10000), 1, 99);
        assert_true(model.throttle.gap_ns < needed_ns + 200 * US);
    }
}

static void pieces_that_delay_nothing_are_not_throttled(void **)
{
    struct model model = warm_model(0);
    run_small(&model, THROTTLE_READ, 10000);
    assert_int_equal(model.throttle.until_ns, 0);
}

static void a_program_with_one_operation_at_a_time_is_never_throttled(void **)
{
    struct model model = warm_model(500 * US);
    model.is_sequential = true;
    run_small(&model, THROTTLE_READ, 1000);
    assert_int_equal(model.throttle.until_ns, 0);
}

static void a_latency_that_pieces_do_not_cause_becomes_the_usual_one(void **)
{
    for (enum throttle_kind kind = 0; kind < THROTTLE_KIND_COUNT; kind++) { /* of writes, nothing is known yet */
        struct model model = warm_model(0);
        model.usual_ns *= 20;
        run_small(&model, kind, 2000);
        assert_false(throttle_is_on(&model.throttle, model.now_ns));
    }
}

static void the_throttle_ends_with_the_small_operations_and_before_a_deadline(void **)
{
    struct model model = warm_model(500 * US);
    run_small(&model, THROTTLE_READ, 100);
    assert_true(throttle_is_on(&model.throttle, model.now_ns + 10 * MS));
    assert_false(throttle_is_on(&model.throttle, model.now_ns + 25 * MS));
    assert_false(throttle_allows_bulk(&model.throttle, model.now_ns + 999 * MS));
    assert_true(throttle_allows_bulk(&model.throttle, model.now_ns + 1000 * MS));
    throttle_renew(&model.throttle, model.now_ns, model.now_ns + MS);
    assert_false(throttle_is_on(&model.throttle, model.now_ns + MS));
    for (unsigned i = 0; i < 10; i++)
        assert_true(throttle_reserve(&model.throttle, model.now_ns) <= model.now_ns + MS);
}

/* ---------------------------------------------------------------- links */

enum { PAYLOAD_BYTES = 16 << 20, SLOT_COUNT = PAYLOAD_BYTES / (PIECE_BYTES_MAX / 4) };

/* Time passes only to the link's own timer. Returns the milliseconds until the inbox has `count` messages. */
static uint64_t pump_until(struct fixture *fixture, const struct inbox *inbox, unsigned count)
{
    const uint64_t begin_ns = fixture->now_ns;
    for (pump(fixture); inbox->count < count; pump(fixture)) {
        uint64_t lost_before_ns;
        assert_int_equal(link_tick(fixture->client, fixture->now_ns, 0, &lost_before_ns), LINK_FINE);
        assert_in_range(link_wake_ns(fixture->client), fixture->now_ns, fixture->now_ns + MS);
        fixture->now_ns = link_wake_ns(fixture->client);
        link_check(fixture->client);
    }
    assert_true(inbox->is_intact);
    return (fixture->now_ns - begin_ns) / MS;
}

static void turn_on(struct fixture *fixture, struct throttle *throttle, uint64_t for_ns)
{
    get_acquainted(fixture);
    *throttle = (struct throttle){.gap_ns = MS, .small_ns = fixture->now_ns, .until_ns = fixture->now_ns + for_ns};
    link_set_throttle(fixture->client, throttle);
}

static void a_throttled_put_sends_a_piece_in_each_slot_and_small_requests_at_once(void **state)
{
    struct fixture *fixture = *state;
    struct throttle throttle;
    turn_on(fixture, &throttle, 1000 * MS);
    put(fixture, 1, PAYLOAD_BYTES);
    put(fixture, 2, 100);
    assert_int_equal(pump_until(fixture, &fixture->at_host, 1), 0);
    assert_in_range(pump_until(fixture, &fixture->at_host, 2), SLOT_COUNT - 1, SLOT_COUNT);
}

static void a_throttled_get_slows_the_host_by_late_acknowledgements(void **state)
{
    struct fixture *fixture = *state;
    struct throttle throttle;
    turn_on(fixture, &throttle, 1000 * MS);
    answer(fixture, 1, PAYLOAD_BYTES);
    assert_in_range(pump_until(fixture, &fixture->at_client, 1), SLOT_COUNT - 16, SLOT_COUNT);
}

static void when_the_throttle_ends_all_that_waited_moves_at_once(void **state)
{
    struct fixture *fixture = *state;
    struct throttle throttle;
    turn_on(fixture, &throttle, 10 * MS);
    put(fixture, 1, PAYLOAD_BYTES);
    answer(fixture, 2, PAYLOAD_BYTES);
    assert_int_equal(pump_until(fixture, &fixture->at_host, 1), 10);
    assert_int_equal(fixture->at_client.count, 1);
}

static void a_program_that_calls_rarely_is_not_held_to_one_piece_for_each_call(void **state)
{
    struct fixture *fixture = *state;
    struct throttle throttle;
    turn_on(fixture, &throttle, 1000 * MS);
    put(fixture, 1, PAYLOAD_BYTES);
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 0);
    fixture->now_ns += 16 * MS;
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 1);
}

/* Returns the number of parcels that the host sends during a large put. */
static unsigned count_acknowledgements(struct fixture *fixture)
{
    unsigned count = 0;
    struct packet parcel;
    fixture->at_host.count = 0;
    put(fixture, 1, PAYLOAD_BYTES);
    while (pipe_fill(&fixture->to_host, fixture->client, fixture->now_ns) > 0) {
        while (pipe_take(&fixture->to_host, &parcel)) {
            receive(fixture, fixture->host, &parcel);
            count += pipe_fill(&fixture->to_client, fixture->host, fixture->now_ns);
        }
        while (pipe_take(&fixture->to_client, &parcel))
            receive(fixture, fixture->client, &parcel);
    }
    assert_true(fixture->at_host.count == 1 && fixture->at_host.is_intact);
    return count;
}

static void without_small_operations_few_pieces_are_acknowledged(void **state)
{
    struct fixture *fixture = *state;
    struct throttle throttle = {0};
    get_acquainted(fixture);
    link_set_throttle(fixture->client, &throttle);
    count_acknowledgements(fixture); /* the window grows */
    assert_in_range(count_acknowledgements(fixture), 1, PAYLOAD_BYTES / PIECE_BYTES_MAX / 3);
    throttle.small_ns = fixture->now_ns;
    assert_true(count_acknowledgements(fixture) >= PAYLOAD_BYTES / PIECE_BYTES_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_gap_grows_until_99_of_100_small_operations_are_fast_and_no_further),
        cmocka_unit_test(pieces_that_delay_nothing_are_not_throttled),
        cmocka_unit_test(a_program_with_one_operation_at_a_time_is_never_throttled),
        cmocka_unit_test(a_latency_that_pieces_do_not_cause_becomes_the_usual_one),
        cmocka_unit_test(the_throttle_ends_with_the_small_operations_and_before_a_deadline),
        WITH_FIXTURE(a_throttled_put_sends_a_piece_in_each_slot_and_small_requests_at_once),
        WITH_FIXTURE(a_throttled_get_slows_the_host_by_late_acknowledgements),
        WITH_FIXTURE(when_the_throttle_ends_all_that_waited_moves_at_once),
        WITH_FIXTURE(a_program_that_calls_rarely_is_not_held_to_one_piece_for_each_call),
        WITH_FIXTURE(without_small_operations_few_pieces_are_acknowledged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
