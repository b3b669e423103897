/* Which peers a host forgets to make room for others. The peers here have no real connections. */
#include "server/daemon/peers.h"

#include "core/base/time_units.h"
#include "core/limits.h"
#include "tests/unit/server/daemon/scratch.h"

enum { VALUE_BYTES = 1 << 20 };

struct fixture {
    struct tcp_server *server;
    struct peers *peers;
    uint64_t now_ns;
};

static int set_up(void **state)
{
    static struct fixture fixture;
    char why[NET_WHY_BYTES];
    fixture.now_ns = SECOND;
    assert_int_equal(tcp_server_open(&fixture.server, "tcp://127.0.0.1:*", NULL, why), AREG_OK);
    fixture.peers = peers_create(fixture.server, 2 * MEMORY_BYTES_MIN, 1);
    assert_non_null(fixture.peers);
    *state = &fixture;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *fixture = *state;
    tcp_server_close(fixture->server, 0);
    peers_destroy(fixture->peers);
    return 0;
}

static struct peer *hear(struct fixture *fixture, const char *name)
{
    struct peer_id id = {.bytes = (uint8_t)strlen(name)};
    memcpy(id.at, name, id.bytes);
    return peers_hear(fixture->peers, &id, fixture->now_ns);
}

/** Queue replies that the peer never reads. */
static void fill_room(struct fixture *fixture, struct peer *peer)
{
    while (peers_have_room(fixture->peers, peer)) {
        struct reply reply = {.kind = MESSAGE_GET_DATA,
                              .payload = slice_of(buffer_create(VALUE_BYTES), 0, VALUE_BYTES)};
        reply.data = (struct data_reply){.entry_count = 1, .has_fragment = true, .fragment_tag = {1, 1}};
        reply.data.entries[0] = (struct entry){.tag = {1, 1}, .value_bytes = VALUE_BYTES};
        peers_count_reply(fixture->peers, &reply.payload);
        assert_int_equal(link_post_reply(peer_link_of(peer), fixture->now_ns, &reply), AREG_OK);
        slice_unref(&reply.payload);
    }
}

/* Add peers that each use up their share of the room. */
static void hear_readers_that_are_gone(struct fixture *fixture)
{
    for (unsigned i = 0; i < 10; i++) {
        char name[16];
        snprintf(name, sizeof name, "gone %u", i);
        fill_room(fixture, hear(fixture, name));
    }
}

static void ten_readers_that_take_no_replies_leave_room_for_others(void **state)
{
    struct fixture *fixture = *state;
    hear_readers_that_are_gone(fixture);
    assert_true(peers_have_room(fixture->peers, hear(fixture, "reading")));
}

static void readers_that_are_gone_are_given_up_after_five_seconds(void **state)
{
    struct fixture *fixture = *state;
    hear_readers_that_are_gone(fixture);
    fixture->now_ns += SECOND;
    struct peer *greedy = hear(fixture, "greedy");
    fill_room(fixture, greedy);
    const struct request request = {.kind = MESSAGE_GET_DATA};
    peers_park(fixture->peers, PARK_MEMORY, parked_read_create(greedy, (struct slice){0}, &request, fixture->now_ns));

    fixture->now_ns += 4 * SECOND;
    peers_send(fixture->peers, fixture->now_ns);
    assert_null(peers_next_parked(fixture->peers, PARK_MEMORY));
    fixture->now_ns++;
    peers_send(fixture->peers, fixture->now_ns);
    struct parked_read *read = peers_next_parked(fixture->peers, PARK_MEMORY);
    assert_non_null(read);
    assert_ptr_equal(read->from, greedy);
    parked_read_destroy(read);
}

static void park(struct fixture *fixture, struct peer *peer, enum park_queue queue, uint32_t fragment_bytes)
{
    const struct request request = {.kind = MESSAGE_GET_DATA};
    struct parked_read *read = parked_read_create(peer, (struct slice){0}, &request, fixture->now_ns);
    read->fetch.fragment_bytes = fragment_bytes;
    peers_park(fixture->peers, queue, read);
}

static void a_large_fetch_counts_for_its_peer_before_it_is_a_reply(void **state)
{
    struct fixture *fixture = *state;
    struct peer *greedy = hear(fixture, "greedy");
    park(fixture, greedy, PARK_LARGE_READER, LINK_CLOG_BYTES);
    park(fixture, greedy, PARK_LARGE_READER, LINK_CLOG_BYTES);
    struct parked_read *first = peers_next_parked(fixture->peers, PARK_LARGE_READER);
    peers_begin_fetch(fixture->peers, first);
    assert_null(peers_next_parked(fixture->peers, PARK_LARGE_READER));
    assert_true(peers_have_room(fixture->peers, greedy)); /* for small gets */

    peers_end_fetch(fixture->peers, first);
    parked_read_destroy(first);
    struct parked_read *second = peers_next_parked(fixture->peers, PARK_LARGE_READER);
    assert_non_null(second);
    parked_read_destroy(second);
}

static void a_look_up_in_the_index_needs_no_room(void **state)
{
    struct fixture *fixture = *state;
    struct peer *greedy = hear(fixture, "greedy");
    fill_room(fixture, greedy);
    park(fixture, greedy, PARK_INDEX_READER, 0);
    struct parked_read *read = peers_next_parked(fixture->peers, PARK_INDEX_READER);
    assert_non_null(read);
    parked_read_destroy(read);
}

/** The delay of a write that arrives `round_ns` after its GET_TAG, and after `other_count` writes of another peer. */
static uint64_t delay_after(struct fixture *fixture, uint64_t round_ns, unsigned other_count)
{
    struct peer *peer = hear(fixture, "slow");
    peers_note_get_tag(fixture->peers, peer, SECOND);
    for (unsigned i = 0; i < other_count; i++)
        assert_int_equal(peers_note_write(fixture->peers, hear(fixture, "busy"), 0, SECOND), 0);
    return peers_note_write(fixture->peers, peer, 0, SECOND + round_ns);
}

static void only_a_write_among_many_waits_and_for_a_part_of_its_round(void **state)
{
    struct fixture *fixture = *state;
    assert_int_equal(delay_after(fixture, 4000, 0), 0);
    assert_int_equal(delay_after(fixture, 4000, 7), 0);
    assert_int_equal(delay_after(fixture, 4000, 8), 1000);
    assert_int_equal(delay_after(fixture, SECOND + 1, 8), 0);
    assert_int_equal(delay_after(fixture, SECOND, 8), SECOND / 100);
    /* The others have stopped. */
    assert_int_equal(peers_note_write(fixture->peers, hear(fixture, "slow"), 0, 3 * SECOND), 0);
}

static void the_network_pauses_only_while_a_crowd_waits_in_queues(void **state)
{
    struct fixture *fixture = *state;
    const uint64_t far_ns = SECOND / 10;
    const uint64_t queued_ns = SECOND / 250;
    for (unsigned i = 0; i < 50; i++)
        delay_after(fixture, far_ns, 8);
    assert_int_equal(peers_pause_ns(fixture->peers, SECOND + far_ns), 0);
    for (unsigned i = 0; i < 50; i++)
        delay_after(fixture, far_ns + queued_ns, 8);
    assert_in_range(peers_pause_ns(fixture->peers, SECOND + far_ns + queued_ns), queued_ns / 5, queued_ns / 4);
    assert_int_equal(peers_pause_ns(fixture->peers, 2 * SECOND), 0);
    for (unsigned i = 0; i < 50; i++)
        delay_after(fixture, far_ns + queued_ns, 7);
    assert_int_equal(peers_pause_ns(fixture->peers, SECOND + far_ns + queued_ns), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_network_pauses_only_while_a_crowd_waits_in_queues, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_a_write_among_many_waits_and_for_a_part_of_its_round, set_up, tear_down),
        cmocka_unit_test_setup_teardown(ten_readers_that_take_no_replies_leave_room_for_others, set_up, tear_down),
        cmocka_unit_test_setup_teardown(readers_that_are_gone_are_given_up_after_five_seconds, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_large_fetch_counts_for_its_peer_before_it_is_a_reply, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_look_up_in_the_index_needs_no_room, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
