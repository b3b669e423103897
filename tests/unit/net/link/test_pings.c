/* Pings and limits at both ends of a connection: lost requests, silent hosts, and refused parcels. */
#include "fixture.h"

#include "net/link/window.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- pings */

static void what_was_lost_is_told_after_a_ping_and_what_is_in_work_is_not(void **state)
{
    struct fixture *fixture = *state;
    uint64_t lost_before_ns;
    pump(fixture);
    const uint64_t posted_ns = fixture->now_ns;
    put(fixture, 1, 100);
    pipe_fill(&fixture->to_host, fixture->client, fixture->now_ns);
    pipe_clear(&fixture->to_host); /* lost */
    fixture->now_ns += MS;
    put(fixture, 2, 100);
    pump(fixture);
    const unsigned turn = link_work_begin(fixture->host, 1);
    assert_true(link_wake_ns(fixture->client) <= posted_ns + 500 * MS);

    fixture->now_ns = posted_ns + 500 * MS;
    assert_int_equal(link_tick(fixture->client, fixture->now_ns, posted_ns, &lost_before_ns), LINK_FINE);
    pump(fixture);
    assert_int_equal(link_tick(fixture->client, fixture->now_ns, posted_ns, &lost_before_ns), LINK_FINE);

    fixture->now_ns += 100 * MS;
    answer(fixture, 2, 100);
    link_work_end(fixture->host, turn, 1);
    pump(fixture);
    assert_int_equal(fixture->at_client.count, 1);
    assert_true(link_wake_ns(fixture->client) <= fixture->now_ns);
    assert_int_equal(link_tick(fixture->client, fixture->now_ns, posted_ns, &lost_before_ns), LINK_LOST);
    assert_true(lost_before_ns == posted_ns + 500 * MS);
}

static void under_steady_work_what_was_lost_is_told_all_the_same(void **state)
{
    struct fixture *fixture = *state;
    uint64_t lost_before_ns;
    pump(fixture);
    const uint64_t posted_ns = fixture->now_ns;
    fixture->now_ns += MS;
    unsigned turn = link_work_begin(fixture->host, 1);
    enum link_verdict verdict = LINK_FINE;
    for (unsigned i = 0; i < 12 && verdict == LINK_FINE; i++) {
        fixture->now_ns += 100 * MS;
        verdict = link_tick(fixture->client, fixture->now_ns, posted_ns, &lost_before_ns);
        pump(fixture);
        const unsigned next_turn = link_work_begin(fixture->host, 1);
        link_work_end(fixture->host, turn, 1);
        turn = next_turn;
        pump(fixture);
    }
    assert_int_equal(verdict, LINK_LOST);
    link_work_end(fixture->host, turn, 1);
}

static void a_large_payload_that_still_leaves_is_not_lost(void **state)
{
    struct fixture *fixture = *state;
    uint64_t lost_before_ns;
    pump(fixture);
    const uint64_t posted_ns = fixture->now_ns;
    put(fixture, 1, 16 * PIECE_BYTES_MAX);
    step(fixture);
    for (unsigned i = 0; i < 10; i++) {
        fixture->now_ns += 500 * MS;
        assert_int_equal(link_tick(fixture->client, fixture->now_ns, posted_ns, &lost_before_ns), LINK_FINE);
        step(fixture);
    }
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 1);
}

static void a_host_that_answers_nothing_is_silent_after_three_seconds(void **state)
{
    struct fixture *fixture = *state;
    uint64_t lost_before_ns;
    pump(fixture);
    const uint64_t posted_ns = fixture->now_ns;
    put(fixture, 1, 100);
    enum link_verdict verdict = LINK_FINE;
    while (verdict == LINK_FINE) {
        pipe_fill(&fixture->to_host, fixture->client, fixture->now_ns);
        assert_true(link_wake_ns(fixture->client) > fixture->now_ns);
        fixture->now_ns = link_wake_ns(fixture->client);
        verdict = link_tick(fixture->client, fixture->now_ns, posted_ns, &lost_before_ns);
    }
    assert_int_equal(verdict, LINK_SILENT);
    assert_true(fixture->now_ns == posted_ns + 3000 * MS);

    /* Progress in sending shows that the host is alive. */
    link_note_left(fixture->client, fixture->now_ns);
    assert_int_equal(link_tick(fixture->client, fixture->now_ns, posted_ns, &lost_before_ns), LINK_FINE);
    fixture->now_ns += 2500 * MS;
    assert_int_equal(link_tick(fixture->client, fixture->now_ns, posted_ns, &lost_before_ns), LINK_SILENT);
}

/* The socket makes progress so long after a ping that has no reply. */
static void outlast_a_ping(struct fixture *fixture, uint64_t duration_ns)
{
    fixture->now_ns += 1000 * MS;
    link_ping(fixture->client, fixture->now_ns);
    assert_int_equal(pipe_fill(&fixture->to_host, fixture->client, fixture->now_ns), 1);
    pipe_clear(&fixture->to_host);
    fixture->now_ns += duration_ns;
    link_note_left(fixture->client, fixture->now_ns);
}

static void while_a_packet_outlasts_a_ping_only_pings_are_sent(void **state)
{
    struct fixture *fixture = *state;
    uint64_t lost_before_ns;
    get_acquainted(fixture);
    outlast_a_ping(fixture, 500 * MS);
    const uint64_t posted_ns = fixture->now_ns;
    put(fixture, 1, 100);
    put(fixture, 2, LARGE_BYTES);
    assert_false(step(fixture));

    fixture->now_ns += 500 * MS;
    assert_int_equal(link_tick(fixture->client, fixture->now_ns, posted_ns, &lost_before_ns), LINK_FINE);
    assert_true(step(fixture));
    assert_int_equal(fixture->at_host.count, 0);
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 2);
    assert_int_equal(link_tick(fixture->client, fixture->now_ns, posted_ns, &lost_before_ns), LINK_FINE);
}

static void progress_soon_after_a_ping_holds_nothing_back(void **state)
{
    struct fixture *fixture = *state;
    get_acquainted(fixture);
    outlast_a_ping(fixture, 499 * MS);
    put(fixture, 1, 100);
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 1);
}

static void a_hold_without_progress_ends_with_a_new_connection(void **state)
{
    struct fixture *fixture = *state;
    uint64_t lost_before_ns;
    get_acquainted(fixture);
    outlast_a_ping(fixture, 500 * MS);
    fixture->now_ns += 2500 * MS;
    assert_int_equal(link_tick(fixture->client, fixture->now_ns, 0, &lost_before_ns), LINK_SILENT);
    link_connect(fixture->client, fixture->now_ns);
    put(fixture, 1, 100);
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 1);
}

static void each_hold_keeps_1024_requests_and_further_ones_are_told_as_lost(void **state)
{
    struct fixture *fixture = *state;
    const struct request request = host_release_query(); /* The fixture's host neither counts nor answers these. */
    uint64_t lost_before_ns;
    get_acquainted(fixture);
    for (unsigned hold = 0; hold < 2; hold++) {
        outlast_a_ping(fixture, 500 * MS);
        const uint64_t posted_ns = fixture->now_ns;
        for (unsigned i = 0; i < 1024; i++)
            assert_int_equal(link_post_request(fixture->client, posted_ns, &request), AREG_OK);
        assert_int_equal(link_post_request(fixture->client, posted_ns, &request), AREG_EBUSY);
        for (unsigned i = 0; i < 2; i++) { /* One ping ends the hold, and the next finds the loss. */
            fixture->now_ns += 500 * MS;
            assert_int_equal(link_tick(fixture->client, fixture->now_ns, posted_ns, &lost_before_ns), LINK_FINE);
            pump(fixture);
        }
        assert_int_equal(link_tick(fixture->client, fixture->now_ns, posted_ns, &lost_before_ns), LINK_LOST);
    }
}

static void nobody_pings_who_waits_for_nothing(void **state)
{
    struct fixture *fixture = *state;
    uint64_t lost_before_ns;
    pump(fixture);
    put(fixture, 1, 100);
    pump(fixture);
    fixture->now_ns += 500 * MS;
    assert_int_equal(link_tick(fixture->client, fixture->now_ns, 0, &lost_before_ns), LINK_FINE);
    assert_int_equal(pipe_fill(&fixture->to_host, fixture->client, fixture->now_ns), 0);
    assert_true(link_wake_ns(fixture->client) == UINT64_MAX);
}

static void a_host_that_was_pinged_for_another_ones_sake_is_silent_as_soon(void **state)
{
    struct fixture *fixture = *state;
    uint64_t lost_before_ns;
    pump(fixture);
    fixture->now_ns += 1000 * MS;
    const uint64_t pinged_ns = fixture->now_ns;
    link_ping(fixture->client, fixture->now_ns);
    assert_true(link_is_pinged(fixture->client));
    enum link_verdict verdict = LINK_FINE;
    while (verdict == LINK_FINE) {
        assert_int_equal(pipe_fill(&fixture->to_host, fixture->client, fixture->now_ns), 1);
        pipe_clear(&fixture->to_host);
        fixture->now_ns = link_wake_ns(fixture->client);
        verdict = link_tick(fixture->client, fixture->now_ns, 0, &lost_before_ns);
    }
    assert_int_equal(verdict, LINK_SILENT);
    assert_true(fixture->now_ns == pinged_ns + 2500 * MS);
}

static void once_it_has_answered_such_a_host_is_left_alone(void **state)
{
    struct fixture *fixture = *state;
    uint64_t lost_before_ns;
    pump(fixture);
    fixture->now_ns += 1000 * MS;
    link_ping(fixture->client, fixture->now_ns);
    pump(fixture);
    assert_false(link_is_pinged(fixture->client));
    fixture->now_ns = link_wake_ns(fixture->client);
    assert_int_equal(link_tick(fixture->client, fixture->now_ns, 0, &lost_before_ns), LINK_FINE);
    assert_int_equal(pipe_fill(&fixture->to_host, fixture->client, fixture->now_ns), 0);
    assert_true(link_wake_ns(fixture->client) == UINT64_MAX);
}

static void a_connection_that_was_made_anew_in_silence_is_noticed(void **state)
{
    struct fixture *fixture = *state;
    uint64_t lost_before_ns;
    put(fixture, 1, 100);
    pump(fixture);
    put(fixture, 2, 100);
    answer(fixture, 1, 100);
    pump(fixture);
    link_destroy(fixture->host);
    fixture->host = link_create_host(fixture->room, NULL, 3);
    fixture->now_ns += MS;
    put(fixture, 3, 100);
    pump(fixture);
    answer(fixture, 3, 100);
    pump(fixture);
    assert_int_equal(link_tick(fixture->client, fixture->now_ns, fixture->now_ns - MS, &lost_before_ns), LINK_LOST);
    assert_true(lost_before_ns == fixture->now_ns);
    put(fixture, 2, LARGE_BYTES);
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 4);
    assert_true(fixture->at_host.is_intact);
}

/* ---------------------------------------------------------------- limits */

static void a_queue_that_is_full_takes_nothing_more(void **state)
{
    struct fixture *fixture = *state;
    struct reply reply = make_data(1, FRAME_BYTES_MAX);
    pump(fixture);
    unsigned count = 0;
    enum areg_error error;
    assert_int_equal(link_queued_bytes(fixture->host), 0);
    while ((error = link_post_reply(fixture->host, fixture->now_ns, &reply)) == AREG_OK)
        count++;
    assert_int_equal(error, AREG_EBUSY);
    assert_int_equal(count, PEER_QUEUE_BYTES_MAX / FRAME_BYTES_MAX);
    assert_int_equal(link_queued_bytes(fixture->host), (uint64_t)count * FRAME_BYTES_MAX);
    slice_unref(&reply.payload);
    pump(fixture);
    assert_int_equal(fixture->at_client.count, count);
    assert_int_equal(link_queued_bytes(fixture->host), 0);
}

static void requests_pile_up_at_a_slow_host_only_if_somebody_needs_them(void **state)
{
    enum { PUT_COUNT = 200, UNNEEDED_BYTES_MAX = 16 * PIECE_BYTES_MAX };
    struct fixture *fixture = *state;
    get_acquainted(fixture);
    const uint64_t begin_ns = fixture->now_ns;
    for (unsigned i = 0; i < 2 * PUT_COUNT; i++) {
        put(fixture, i, LARGE_BYTES);
        fixture->now_ns += MS;
        if (link_is_crowded(fixture->client))
            link_drop_before(fixture->client, i < PUT_COUNT ? begin_ns : fixture->now_ns);
        if (i == PUT_COUNT - 1)
            assert_int_equal(link_queued_bytes(fixture->client), (uint64_t)PUT_COUNT * LARGE_BYTES);
    }
    assert_in_range(link_queued_bytes(fixture->client), UNNEEDED_BYTES_MAX / 2, 4 * UNNEEDED_BYTES_MAX);
    const uint64_t left_count = link_queued_bytes(fixture->client) / LARGE_BYTES;
    for (unsigned i = 0; i < left_count; i++) {
        pump(fixture);
        slice_unref(&fixture->kept);
        room_next_link(fixture->room, fixture->now_ns);
    }
    assert_int_equal(fixture->at_host.count, left_count);
    assert_true(fixture->at_host.is_intact);
    assert_int_equal(link_queued_bytes(fixture->client), 0);
}

static void note_freed(void *memory, void *arg)
{
    unsigned *live_count = arg;
    free(memory);
    --*live_count;
}

static void a_fragment_that_nobody_needs_keeps_only_itself_in_memory(void **state)
{
    enum { PUT_COUNT = 20, VALUE_BYTES = 5 * LARGE_BYTES };
    struct fixture *fixture = *state;
    unsigned live_count = 0;
    get_acquainted(fixture);
    for (unsigned i = 0; i < PUT_COUNT; i++) {
        struct request request = make_put(i, 0);
        struct buffer *value = buffer_wrap(calloc(1, VALUE_BYTES), VALUE_BYTES, note_freed, &live_count);
        live_count++;
        request.put_data.entry.value_bytes = LARGE_BYTES;
        request.payload = slice_of(value, LARGE_BYTES, LARGE_BYTES);
        assert_int_equal(link_post_request(fixture->client, fixture->now_ns, &request), AREG_OK);
        slice_unref(&request.payload);
        fixture->now_ns += MS;
    }
    assert_int_equal(live_count, PUT_COUNT);
    assert_true(link_is_crowded(fixture->client));
    link_drop_before(fixture->client, fixture->now_ns);
    assert_int_equal(live_count, 0);
    assert_true(link_queued_bytes(fixture->client) > 0);
}

static void parcels_that_make_no_sense_are_refused(void **state)
{
    struct fixture *fixture = *state;
    static const struct {
        struct packet_line line;
        size_t piece_bytes;
        const char *why;
    } cases[] = {
        {{.given = 9}, 10, "a piece with an invalid size or frame count"},
        {{.given = 4 << 20}, WHOLE_PIECE_FACTOR * PIECE_BYTES_MAX + 1, "a piece with an invalid size or frame count"},
        {{.given = 10, .whole = 20}, 0, "a piece with an invalid size or frame count"},
        {{.given = 10, .whole = 20}, 10, "a payload that is too small for pieces, or too large"},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct slice payload = make_payload(cases[i].piece_bytes, 1);
        struct packet parcel;
        assert_int_equal(packet_make_piece(&cases[i].line, payload, &parcel), AREG_OK);
        slice_unref(&payload);
        assert_int_equal(link_receive(fixture->host, fixture->now_ns, &parcel), AREG_EINVAL);
        assert_string_equal(link_why(fixture->host), cases[i].why);
        link_check(fixture->host);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_FIXTURE(what_was_lost_is_told_after_a_ping_and_what_is_in_work_is_not),
        WITH_FIXTURE(under_steady_work_what_was_lost_is_told_all_the_same),
        WITH_FIXTURE(a_large_payload_that_still_leaves_is_not_lost),
        WITH_FIXTURE(a_host_that_answers_nothing_is_silent_after_three_seconds),
        WITH_FIXTURE(while_a_packet_outlasts_a_ping_only_pings_are_sent),
        WITH_FIXTURE(progress_soon_after_a_ping_holds_nothing_back),
        WITH_FIXTURE(a_hold_without_progress_ends_with_a_new_connection),
        WITH_FIXTURE(each_hold_keeps_1024_requests_and_further_ones_are_told_as_lost),
        WITH_FIXTURE(nobody_pings_who_waits_for_nothing),
        WITH_FIXTURE(a_host_that_was_pinged_for_another_ones_sake_is_silent_as_soon),
        WITH_FIXTURE(once_it_has_answered_such_a_host_is_left_alone),
        WITH_FIXTURE(a_connection_that_was_made_anew_in_silence_is_noticed),
        WITH_FIXTURE(a_queue_that_is_full_takes_nothing_more),
        WITH_FIXTURE(requests_pile_up_at_a_slow_host_only_if_somebody_needs_them),
        WITH_FIXTURE(a_fragment_that_nobody_needs_keeps_only_itself_in_memory),
        WITH_FIXTURE(parcels_that_make_no_sense_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
