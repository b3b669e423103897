/* Bulk mode: without small operations, fragments travel whole, and are acknowledged by the window. */
#include "fixture.h"

#include "net/link/inside.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { FRAGMENT_BYTES = 350 << 10 };

static struct throttle throttle;

struct traffic {
    unsigned to_host;
    unsigned to_client;
};

/* As pump(), on a link whose parcels take `delay_ns` each. `is_old`: the host is of a release without bulk mode. */
static struct traffic exchange(struct fixture *fixture, uint64_t delay_ns, bool is_old)
{
    struct traffic traffic = {0};
    struct packet parcel;
    for (bool has_moved = true; has_moved;) {
        has_moved = pipe_fill(&fixture->to_host, fixture->client, fixture->now_ns) > 0;
        for (; pipe_take(&fixture->to_host, &parcel); traffic.to_host++) {
            fixture->now_ns += delay_ns;
            receive(fixture, fixture->host, &parcel);
            fixture->host->peer_is_bulk &= !is_old;
        }
        has_moved |= pipe_fill(&fixture->to_client, fixture->host, fixture->now_ns) > 0;
        for (; pipe_take(&fixture->to_client, &parcel); traffic.to_client++) {
            fixture->now_ns += delay_ns;
            receive(fixture, fixture->client, &parcel);
        }
        link_check(fixture->client);
        link_check(fixture->host);
    }
    return traffic;
}

/* Move `count` fragments one way, one after the other. */
static struct traffic move(struct fixture *fixture, struct inbox *to, unsigned count, uint64_t delay_ns, bool is_old)
{
    struct traffic sum = {0};
    for (unsigned i = 1; i <= count; i++) {
        to->count = 0;
        (to == &fixture->at_host ? put : answer)(fixture, i, FRAGMENT_BYTES);
        const struct traffic traffic = exchange(fixture, delay_ns, is_old);
        assert_true(to->count == 1 && to->ops[0] == i && to->is_intact);
        sum.to_host += traffic.to_host;
        sum.to_client += traffic.to_client;
    }
    return sum;
}

static struct traffic move_fast(struct fixture *fixture, struct inbox *to, unsigned count)
{
    return move(fixture, to, count, 10 * US, false);
}

static struct fixture *begin(void **state)
{
    struct fixture *fixture = *state;
    throttle = (struct throttle){0};
    link_set_throttle(fixture->client, &throttle);
    get_acquainted(fixture);
    return fixture;
}

static void on_a_fast_link_a_fragment_is_one_parcel_and_few_are_acknowledged(void **state)
{
    struct fixture *fixture = begin(state);
    move_fast(fixture, &fixture->at_host, 40);
    const struct traffic puts = move_fast(fixture, &fixture->at_host, 60);
    assert_int_equal(puts.to_host, 60);
    assert_in_range(puts.to_client, 1, 15);
    move_fast(fixture, &fixture->at_client, 40);
    const struct traffic gets = move_fast(fixture, &fixture->at_client, 60);
    assert_int_equal(gets.to_client, 60);
    assert_in_range(gets.to_host, 1, 15);
}

static void a_whole_fragment_is_not_copied_and_counts_in_the_room(void **state)
{
    struct fixture *fixture = begin(state);
    struct packet parcel;
    move_fast(fixture, &fixture->at_host, 40);
    put(fixture, 1, FRAGMENT_BYTES);
    assert_true(link_next_parcel(fixture->client, fixture->now_ns, &parcel));
    const uint8_t *sent = parcel.payloads[0].at;
    receive(fixture, fixture->host, &parcel);
    assert_ptr_equal(fixture->at_host.payload, sent);
    assert_int_equal(room_used_bytes(fixture->room), FRAGMENT_BYTES);
    slice_unref(&fixture->kept);
    assert_int_equal(room_used_bytes(fixture->room), 0);
}

static void a_whole_fragment_without_room_is_answered_busy(void **state)
{
    struct fixture *fixture = begin(state);
    struct room_seat other = {0};
    move_fast(fixture, &fixture->at_host, 40);
    assert_true(room_take(fixture->room, &other, ROOM_BYTES - FRAGMENT_BYTES, fixture->now_ns));
    struct buffer *rest = room_buffer(fixture->room, ROOM_BYTES - FRAGMENT_BYTES);
    room_forget(fixture->room, &other);
    fixture->at_host.count = 0;
    put(fixture, 7, FRAGMENT_BYTES);
    exchange(fixture, US, false);
    assert_int_equal(fixture->at_host.count, 0);
    assert_true(fixture->at_client.count == 1 && fixture->at_client.statuses[0] == REPLY_BUSY);
    buffer_unref(rest);
}

static void a_small_operation_or_a_pause_brings_pieces_back(void **state)
{
    struct fixture *fixture = begin(state);
    move_fast(fixture, &fixture->at_client, 40);
    move_fast(fixture, &fixture->at_host, 40);
    fixture->now_ns += 2 * SECOND;
    assert_true(move_fast(fixture, &fixture->at_host, 1).to_host > 1);
    move_fast(fixture, &fixture->at_client, 40);
    move_fast(fixture, &fixture->at_host, 40);
    throttle.small_ns = fixture->now_ns;
    assert_true(move_fast(fixture, &fixture->at_host, 10).to_host >= 20);
    assert_true(move_fast(fixture, &fixture->at_client, 10).to_client >= 20);
}

static void a_slow_link_and_an_older_host_get_only_pieces(void **state)
{
    struct fixture *fixture = begin(state);
    assert_true(move(fixture, &fixture->at_host, 50, 20 * MS, false).to_host >= 100);
    assert_true(move(fixture, &fixture->at_host, 50, 10 * US, true).to_host >= 100);
}

static void a_window_that_shrinks_below_unacknowledged_bytes_opens_again(void **state)
{
    struct fixture *fixture = begin(state);
    struct window *window = &fixture->client->window;
    move_fast(fixture, &fixture->at_host, 40);
    while (window->given - window->taken < (uint64_t)3 * FRAGMENT_BYTES)
        move_fast(fixture, &fixture->at_host, 1);
    throttle.small_ns = fixture->now_ns;
    move_fast(fixture, &fixture->at_host, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_FIXTURE(on_a_fast_link_a_fragment_is_one_parcel_and_few_are_acknowledged),
        WITH_FIXTURE(a_whole_fragment_is_not_copied_and_counts_in_the_room),
        WITH_FIXTURE(a_whole_fragment_without_room_is_answered_busy),
        WITH_FIXTURE(a_small_operation_or_a_pause_brings_pieces_back),
        WITH_FIXTURE(a_slow_link_and_an_older_host_get_only_pieces),
        WITH_FIXTURE(a_window_that_shrinks_below_unacknowledged_bytes_opens_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
