/*
 * Two links over a lossless connection, and single links with foreign peers.
 */
#include "fixture.h"

#include "core/base/time_units.h"
#include "net/link/inside.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* The version of a parcel, and its line. */
static uint32_t version_of(const struct packet *parcel, struct packet_line *line)
{
    static struct packet copy;
    uint32_t version;
    const char *why;
    copy = *parcel;
    assert_int_equal(packet_validate(&copy, &version, line, &why), AREG_OK);
    return version;
}

/* ---------------------------------------------------------------- versions */

static void a_connection_begins_in_version_1_and_goes_on_in_version_2(void **state)
{
    struct fixture *fixture = *state;
    struct packet parcel;
    struct packet_line line;
    put(fixture, 1, 10);
    assert_int_equal(pipe_fill(&fixture->to_host, fixture->client, fixture->now_ns), 2);
    assert_int_equal(version_of(&fixture->to_host.parcels[0], &line), 1);
    assert_int_equal(version_of(&fixture->to_host.parcels[1], &line), 1);
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 1);
    assert_int_equal(fixture->at_client.count, 0); /* the reply to the greeting is the link's alone */
    put(fixture, 2, 10);
    assert_true(link_next_parcel(fixture->client, fixture->now_ns, &parcel));
    assert_int_equal(version_of(&parcel, &line), 2);
    pipe_put(&fixture->to_host, &parcel);
    pump(fixture);
    answer(fixture, 2, 10);
    assert_true(link_next_parcel(fixture->host, fixture->now_ns, &parcel));
    assert_int_equal(version_of(&parcel, &line), 2);
    assert_true(line.id != 0 && line.room > 0);
    pipe_put(&fixture->to_client, &parcel);
    pump(fixture);
    assert_int_equal(fixture->at_client.count, 1);
}

static void a_client_of_version_1_gets_large_payloads_whole(void **state)
{
    struct fixture *fixture = *state;
    struct packet_line line;
    answer(fixture, 1, LARGE_BYTES);
    assert_int_equal(pipe_fill(&fixture->to_client, fixture->host, fixture->now_ns), 1);
    assert_int_equal(version_of(&fixture->to_client.parcels[0], &line), 1);
    assert_int_equal(fixture->to_client.parcels[0].payloads[0].bytes, LARGE_BYTES);
}

/* ---------------------------------------------------------------- pieces */

static void a_large_payload_arrives_as_it_was_sent(void **state)
{
    struct fixture *fixture = *state;
    const size_t sizes[] = {PIECE_BYTES_MAX, PIECE_BYTES_MAX + 1, 2 * PIECE_BYTES_MAX, LARGE_BYTES, FRAME_BYTES_MAX};
    for (unsigned i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        put(fixture, i + 1, sizes[i]);
        pump(fixture);
        assert_int_equal(fixture->at_host.count, i + 1);
        assert_int_equal(fixture->at_host.ops[i], i + 1);
        assert_true(fixture->at_host.is_intact);
        answer(fixture, i + 1, sizes[i]);
        pump(fixture);
        assert_int_equal(fixture->at_client.count, i + 1);
        assert_true(fixture->at_client.is_intact);
    }
}

static void a_payload_of_one_piece_is_kept_without_a_copy(void **state)
{
    struct fixture *fixture = *state;
    pump(fixture);
    struct request request = make_put(1, PIECE_BYTES_MAX);
    assert_int_equal(link_post_request(fixture->client, fixture->now_ns, &request), AREG_OK);
    pump(fixture);
    assert_ptr_equal(fixture->at_host.payload, request.payload.at);
    slice_unref(&request.payload);
}

static void small_messages_pass_between_pieces(void **state)
{
    struct fixture *fixture = *state;
    pump(fixture);
    put(fixture, 1, 8 * PIECE_BYTES_MAX);
    step(fixture);
    step(fixture);
    put(fixture, 2, 100);
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 2);
    assert_int_equal(fixture->at_host.ops[0], 2);
    assert_int_equal(fixture->at_host.ops[1], 1);
}

static void medium_payloads_pass_between_pieces_which_arrive_all_the_same(void **state)
{
    struct fixture *fixture = *state;
    get_acquainted(fixture);
    put(fixture, 1, 8 * PIECE_BYTES_MAX);
    step(fixture);
    for (uint64_t op = 2; op < 8; op++)
        put(fixture, op, PIECE_BYTES_MAX / 4);
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 7);
    assert_int_equal(fixture->at_host.ops[0], 2);
    assert_int_equal(fixture->at_host.ops[6], 1);
    assert_true(fixture->at_host.is_intact);
}

/** The first payload of each parcel comes to where the next piece belongs. Returns how many replies were kept. */
static unsigned receive_in_place(struct fixture *fixture, struct reply *kept)
{
    unsigned count = 0;
    struct packet parcel;
    for (;;) {
        while (pipe_take(&fixture->to_host, &parcel))
            receive(fixture, fixture->host, &parcel);
        pipe_fill(&fixture->to_client, fixture->host, fixture->now_ns);
        if (!pipe_take(&fixture->to_client, &parcel))
            return count;
        link_place(fixture->client, &parcel);
        if (link_receive(fixture->client, fixture->now_ns, &parcel) == AREG_OK) {
            struct packet_reader reader;
            uint32_t version;
            assert_int_equal(packet_open(&reader, &parcel, &version), AREG_OK);
            while (packet_next_reply(&reader, &kept[count]) == AREG_OK) {
                slice_ref(kept[count].payload);
                count++;
            }
            packet_fini(&parcel);
        }
        pipe_fill(&fixture->to_host, fixture->client, fixture->now_ns);
    }
}

static void what_comes_in_the_place_of_a_piece_is_not_overwritten(void **state)
{
    struct fixture *fixture = *state;
    enum { COUNT = 7 };
    struct reply kept[COUNT + 1];
    get_acquainted(fixture);
    answer(fixture, 1, 8 * PIECE_BYTES_MAX);
    for (uint64_t op = 2; op <= COUNT; op++)
        answer(fixture, op, PIECE_BYTES_MAX / 4);
    assert_int_equal(receive_in_place(fixture, kept), COUNT);
    assert_int_equal(kept[COUNT - 1].op, 1); /* the others have passed between its pieces */
    for (unsigned i = 0; i < COUNT; i++) {
        assert_true(is_payload(kept[i].payload, kept[i].payload.bytes, kept[i].op));
        slice_unref(&kept[i].payload);
    }
}

/* A host goes back to version 1 when it gets another greeting. */
static void a_payload_of_version_1_is_not_overwritten_by_pieces(void **state)
{
    struct fixture *fixture = *state;
    struct packet parcel;
    get_acquainted(fixture);
    answer(fixture, 1, LARGE_BYTES);
    assert_true(link_next_parcel(fixture->host, fixture->now_ns, &parcel));
    receive(fixture, fixture->client, &parcel);

    struct packet_writer *writer = packet_writer_create();
    struct reply reply = make_data(2, 1000);
    assert_int_equal(packet_add_reply(writer, &reply), AREG_OK);
    packet_take(writer, &parcel);
    packet_writer_destroy(writer);
    slice_unref(&reply.payload);
    link_place(fixture->client, &parcel);
    assert_int_equal(link_receive(fixture->client, fixture->now_ns, &parcel), AREG_OK);
    struct slice kept = slice_ref(parcel.payloads[0]);
    packet_fini(&parcel);

    assert_true(link_next_parcel(fixture->host, fixture->now_ns, &parcel));
    link_place(fixture->client, &parcel);
    receive(fixture, fixture->client, &parcel);
    assert_true(is_payload(kept, 1000, 2));
    slice_unref(&kept);
}

static void small_messages_pass_many_medium_payloads(void **state)
{
    struct fixture *fixture = *state;
    get_acquainted(fixture);
    for (uint64_t op = 1; op <= 40; op++)
        put(fixture, op, PIECE_BYTES_MAX / 8);
    assert_int_equal(pipe_fill(&fixture->to_host, fixture->client, fixture->now_ns), 1); /* with four of them */
    put(fixture, 41, 100);
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 41);
    assert_int_equal(fixture->at_host.ops[4], 41);
    assert_true(fixture->at_host.is_intact);
}

static void a_peer_that_paces_no_payloads_gets_medium_ones_at_once(void **state)
{
    struct fixture *fixture = *state;
    struct packet parcel;
    struct packet_line line = {.id = 1, .room = ROOM_UNASKED_BYTES_MAX};
    pump(fixture);
    link_connect(fixture->client, fixture->now_ns);
    pump(fixture);
    assert_int_equal(packet_make_piece(&line, (struct slice){0}, &parcel), AREG_OK);
    receive(fixture, fixture->client, &parcel);
    for (uint64_t op = 1; op <= 20; op++)
        put(fixture, op, PIECE_BYTES_MAX / 2);
    assert_int_equal(pipe_fill(&fixture->to_host, fixture->client, fixture->now_ns), 10);
    version_of(&fixture->to_host.parcels[9], &line);
    assert_true(line.given == 0 && line.paced == 1);
}

static void no_more_pieces_leave_than_the_window_allows(void **state)
{
    struct fixture *fixture = *state;
    get_acquainted(fixture);
    put(fixture, 1, 6 * PIECE_BYTES_MAX);
    assert_int_equal(pipe_fill(&fixture->to_host, fixture->client, fixture->now_ns), 2);
    fixture->now_ns += 10 * MS;
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 1);
}

/* ---------------------------------------------------------------- room */

static void what_has_no_room_waits_until_there_is_some(void **state)
{
    struct fixture *fixture = *state;
    pump(fixture);
    put(fixture, 1, FRAME_BYTES_MAX);
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 1);
    const struct slice first = fixture->kept;
    fixture->kept = (struct slice){0};
    put(fixture, 2, FRAME_BYTES_MAX);
    pump(fixture);
    assert_int_equal(room_used_bytes(fixture->room), ROOM_BYTES);
    put(fixture, 3, FRAME_BYTES_MAX);
    put(fixture, 4, 100);
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 3);
    assert_int_equal(fixture->at_host.ops[2], 4);
    assert_null(room_next_link(fixture->room, fixture->now_ns));

    struct slice dropped = first;
    slice_unref(&dropped);
    assert_ptr_equal(room_next_link(fixture->room, fixture->now_ns), fixture->host);
    assert_null(room_next_link(fixture->room, fixture->now_ns));
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 4);
    assert_int_equal(fixture->at_host.ops[3], 3);
    assert_true(fixture->at_host.is_intact);
}

static void room_goes_to_clients_that_are_still_there(void **)
{
    struct room *room = room_create(FRAME_BYTES_MAX);
    struct peer_link *links[3];
    for (unsigned i = 0; i < 3; i++) {
        links[i] = link_create_host(room, NULL, i);
        links[i]->host.seat.heard_ns = SECOND;
        room_ask(room, &links[i]->host.seat, FRAME_BYTES_MAX, SECOND); /* the first one gets all of it */
    }
    assert_null(room_next_link(room, 2 * SECOND));
    links[2]->host.seat.heard_ns = 6 * SECOND; /* the second one is silent */
    room_return(room, &links[0]->host.seat);
    assert_ptr_equal(room_next_link(room, 7 * SECOND), links[2]);
    assert_null(room_next_link(room, 7 * SECOND));
    for (unsigned i = 0; i < 3; i++)
        link_destroy(links[i]);
    room_destroy(room);
}

static void a_payload_whose_end_is_lost_gives_its_room_back(void **state)
{
    struct fixture *fixture = *state;
    get_acquainted(fixture);
    put(fixture, 1, 2 * PIECE_BYTES_MAX);
    step(fixture);
    assert_int_equal(room_used_bytes(fixture->room), 2 * PIECE_BYTES_MAX);
    pipe_clear(&fixture->to_host);
    put(fixture, 2, 100);
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 1);
    assert_int_equal(room_used_bytes(fixture->room), 0);
}

/* Two clients take the little room that there is at the same moment. */
static void what_comes_without_room_is_answered_busy(void **state)
{
    struct fixture *fixture = *state;
    struct room_seat other = {0};
    get_acquainted(fixture);
    assert_true(room_take(fixture->room, &other, ROOM_BYTES, fixture->now_ns));
    put(fixture, 7, LARGE_BYTES);
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 0);
    assert_int_equal(fixture->at_client.count, 1);
    assert_int_equal(fixture->at_client.ops[0], 7);
    assert_int_equal(fixture->at_client.statuses[0], REPLY_BUSY);
    struct buffer *buffer = room_buffer(fixture->room, ROOM_BYTES);
    room_leave(fixture->room, &other);
    buffer_unref(buffer);
    put(fixture, 7, LARGE_BYTES);
    pump(fixture);
    assert_int_equal(fixture->at_host.count, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_FIXTURE(a_connection_begins_in_version_1_and_goes_on_in_version_2),
        WITH_FIXTURE(a_client_of_version_1_gets_large_payloads_whole),
        WITH_FIXTURE(a_large_payload_arrives_as_it_was_sent),
        WITH_FIXTURE(a_payload_of_one_piece_is_kept_without_a_copy),
        WITH_FIXTURE(small_messages_pass_between_pieces),
        WITH_FIXTURE(medium_payloads_pass_between_pieces_which_arrive_all_the_same),
        WITH_FIXTURE(what_comes_in_the_place_of_a_piece_is_not_overwritten),
        WITH_FIXTURE(a_payload_of_version_1_is_not_overwritten_by_pieces),
        WITH_FIXTURE(small_messages_pass_many_medium_payloads),
        WITH_FIXTURE(a_peer_that_paces_no_payloads_gets_medium_ones_at_once),
        WITH_FIXTURE(no_more_pieces_leave_than_the_window_allows),
        WITH_FIXTURE(what_has_no_room_waits_until_there_is_some),
        cmocka_unit_test(room_goes_to_clients_that_are_still_there),
        WITH_FIXTURE(a_payload_whose_end_is_lost_gives_its_room_back),
        WITH_FIXTURE(what_comes_without_room_is_answered_busy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
