/* The host's socket against peers of every kind: ours, plain ZeroMQ ones that send garbage, and ones that vanish. */
#include "core/base/random.h"
#include "tests/unit/net/socket/pair.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <malloc.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

static struct random_source seeded(void)
{
    const char *text = getenv("AREG_SEED");
    struct random_source random = {.state = text ? strtoull(text, NULL, 0) : (uint64_t)time(NULL)};
    printf("AREG_SEED=%" PRIu64 "\n", random.state);
    return random;
}

/** A plain DEALER that is connected to the server. */
static void *plain_dealer(void *context, const struct tcp_server *server)
{
    void *socket = plain_socket(context, ZMQ_DEALER);
    assert_int_equal(zmq_connect(socket, tcp_server_address(server)), 0);
    return socket;
}

static void send_parts(void *socket, unsigned part_count, size_t part_bytes)
{
    void *memory = calloc(1, part_bytes + 1);
    for (unsigned i = 0; i < part_count; i++)
        assert_int_equal(zmq_send(socket, memory, part_bytes, i + 1 < part_count ? ZMQ_SNDMORE : 0), (int)part_bytes);
    free(memory);
}

static void packets_beyond_the_limits_are_dropped_and_counted(void **)
{
    struct tcp_server *server = server_on_free_port();
    void *context = zmq_ctx_new();
    void *socket = plain_dealer(context, server);
    send_parts(socket, 1 + PACKET_MESSAGE_COUNT_MAX + 1, 1); /* too many parts */
    send_parts(socket, 1, PACKET_HEADER_BYTES_MAX + 1);      /* header too large */
    send_parts(socket, 6, PACKET_PAYLOAD_BYTES_MAX / 5 + 1); /* header and payloads too large */
    send_parts(socket, 1 + PACKET_MESSAGE_COUNT_MAX, 10);    /* the largest count */
    struct peer_id from;
    struct packet packet;
    await_at_server(server, NULL, &from, &packet);
    assert_int_equal(packet.payload_count, PACKET_MESSAGE_COUNT_MAX);
    assert_int_equal(tcp_server_counters(server)->packets_malformed, 3);
    assert_int_equal(tcp_server_counters(server)->packets_received, 1);
    packet_fini(&packet);
    zmq_close(socket);
    zmq_ctx_term(context);
    tcp_server_close(server, 0);
}

static void a_frame_beyond_the_limit_ends_its_connection_only(void **)
{
    struct tcp_server *server = server_on_free_port();
    void *context = zmq_ctx_new();
    void *hostile = plain_dealer(context, server);
    void *honest = plain_dealer(context, server);
    send_parts(hostile, 1, FRAME_BYTES_MAX + 1);
    send_parts(honest, 2, 10);
    struct peer_id from;
    struct packet packet;
    await_at_server(server, NULL, &from, &packet);
    assert_int_equal(packet.header.bytes, 10);
    assert_int_equal(packet.payload_count, 1);
    packet_fini(&packet);
    zmq_close(hostile);
    zmq_close(honest);
    zmq_ctx_term(context);
    tcp_server_close(server, 0);
}

static void garbage_arrives_unchanged_or_not_at_all(void **)
{
    struct random_source random = seeded();
    struct tcp_server *server = server_on_free_port();
    void *context = zmq_ctx_new();
    void *socket = plain_dealer(context, server);
    for (unsigned round = 0; round < 300; round++) {
        uint8_t memory[3000];
        const unsigned part_count = 1 + (unsigned)random_below(&random, 6);
        size_t part_bytes[6];
        uint64_t sum = 0;
        for (unsigned i = 0; i < part_count; i++) {
            part_bytes[i] = random_below(&random, 3) ? random_below(&random, sizeof memory) : random_below(&random, 3);
            for (size_t j = 0; j < part_bytes[i]; j++)
                sum += memory[j] = (uint8_t)random_next(&random);
            assert_int_equal(zmq_send(socket, memory, part_bytes[i], i + 1 < part_count ? ZMQ_SNDMORE : 0),
                             part_bytes[i]);
        }
        struct peer_id from;
        struct packet packet;
        await_at_server(server, NULL, &from, &packet);
        assert_int_equal(packet.payload_count, part_count - 1);
        for (unsigned i = 0; i < part_count; i++) {
            const struct slice part = i == 0 ? packet.header : packet.payloads[i - 1];
            assert_int_equal(part.bytes, part_bytes[i]);
            for (size_t j = 0; j < part.bytes; j++)
                sum -= part.at[j];
        }
        assert_int_equal(sum, 0);
        packet_fini(&packet);
    }
    zmq_close(socket);
    zmq_ctx_term(context);
    tcp_server_close(server, 0);
}

static void a_small_packet_does_not_hold_a_whole_receive_buffer(void **)
{
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
    skip(); /* Their allocators have no statistics. */
#endif
    enum { PACKET_COUNT = 500, HELD_BYTES_MAX = 4 * FRAME_COPY_BYTES_MAX };
    static struct packet packets[PACKET_COUNT];
    struct tcp_server *server = server_on_free_port();
    void *context = zmq_ctx_new();
    void *socket = plain_dealer(context, server);
    const size_t before_bytes = mallinfo2().uordblks;
    for (unsigned i = 0; i < PACKET_COUNT; i++) {
        struct peer_id from;
        send_parts(socket, 1, FRAME_COPY_BYTES_MAX);
        await_at_server(server, NULL, &from, &packets[i]);
    }
    assert_in_range(mallinfo2().uordblks, 0, before_bytes + (size_t)PACKET_COUNT * HELD_BYTES_MAX);
    for (unsigned i = 0; i < PACKET_COUNT; i++)
        packet_fini(&packets[i]);
    zmq_close(socket);
    zmq_ctx_term(context);
    tcp_server_close(server, 0);
}

static void a_reply_to_a_peer_that_is_gone_is_dropped_and_counted(void **)
{
    struct tcp_server *server = server_on_free_port();
    struct dealers *dealers = NULL;
    assert_int_equal(dealers_create(&dealers), AREG_OK);
    assert_int_equal(dealers_add(dealers, tcp_server_address(server), NULL), AREG_OK);
    await_change(dealers, 0, true);
    struct packet packet;
    struct peer_id from;
    make_packet(&packet, 10, 0, 0);
    assert_true(dealers_send(dealers, 0, &packet));
    await_at_server(server, dealers, &from, &packet);
    packet_fini(&packet);
    dealers_destroy(dealers, 0);
    const uint64_t end_ms = now_ms() + PATIENCE_MS;
    bool sent = true;
    while (sent && now_ms() < end_ms) {
        tcp_server_wait(server, 10);
        make_packet(&packet, 10, 1, 100000);
        sent = answer(server, &from, &packet);
    }
    assert_false(sent);
    assert_int_equal(tcp_server_counters(server)->packets_unsent, 1);
    const struct peer_id stranger = {.bytes = 3, .at = "abc"};
    make_packet(&packet, 10, 0, 0);
    assert_false(answer(server, &stranger, &packet));
    tcp_server_close(server, 0);
}

static void one_stalled_peer_does_not_keep_others_from_their_replies(void **)
{
    struct tcp_server *server = server_on_free_port();
    void *context = zmq_ctx_new();
    void *stalled = plain_dealer(context, server);
    void *other = plain_dealer(context, server);
    struct peer_id stalled_id;
    struct peer_id other_id;
    struct packet packet;
    send_parts(stalled, 1, 10);
    await_at_server(server, NULL, &stalled_id, &packet);
    packet_fini(&packet);
    send_parts(other, 1, 10);
    await_at_server(server, NULL, &other_id, &packet);
    packet_fini(&packet);

    struct slice payload = filled_slice(STALL_PAYLOAD_BYTES, 3);
    struct ledger *ledger = ledger_create();
    unsigned sent_count = 0;
    for (unsigned i = 0; i < STALL_OFFERED_COUNT; i++) {
        make_stall_packet(&packet, payload);
        sent_count += tcp_server_send(server, &stalled_id, &packet, ledger);
    }
    assert_in_range(sent_count, STALL_COUNT_MIN, STALL_COUNT_MAX);
    assert_int_equal(tcp_server_counters(server)->packets_unsent, STALL_OFFERED_COUNT - sent_count);
    make_packet(&packet, 77, 0, 0);
    assert_true(answer(server, &other_id, &packet));
    uint8_t reply[100];
    assert_int_equal(zmq_recv(other, reply, sizeof reply, 0), 77);
    ledger_unref(ledger);
    slice_unref(&payload);
    zmq_close(stalled);
    zmq_close(other);
    zmq_ctx_term(context);
    tcp_server_close(server, 0);
}

static void *end_dealers(void *arg)
{
    dealers_destroy(arg, 0);
    return NULL;
}

static void both_ends_may_end_amid_large_replies(void **)
{
    enum { ROUND_COUNT = 50, REPLY_COUNT = 40 };
    for (unsigned round = 0; round < ROUND_COUNT; round++) {
        struct tcp_server *server = server_on_free_port();
        struct dealers *dealers = NULL;
        struct packet packet;
        struct peer_id from;
        pthread_t thread;
        assert_int_equal(dealers_create(&dealers), AREG_OK);
        assert_int_equal(dealers_add(dealers, tcp_server_address(server), NULL), AREG_OK);
        await_change(dealers, 0, true);
        make_packet(&packet, 10, 0, 0);
        assert_true(dealers_send(dealers, 0, &packet));
        await_at_server(server, dealers, &from, &packet);
        packet_fini(&packet);
        for (unsigned i = 0; i < REPLY_COUNT; i++) {
            make_packet(&packet, 10, 7, 20000);
            assert_true(answer(server, &from, &packet));
        }
        assert_int_equal(pthread_create(&thread, NULL, end_dealers, dealers), 0);
        tcp_server_close(server, 0);
        pthread_join(thread, NULL);
    }
}

static void *wake_it(void *arg)
{
    tcp_server_wake(arg);
    return NULL;
}

static void another_thread_ends_the_wait(void **)
{
    struct tcp_server *server = server_on_free_port();
    pthread_t thread;
    for (unsigned i = 0; i < 100; i++) {
        assert_int_equal(pthread_create(&thread, NULL, wake_it, server), 0);
        tcp_server_wait(server, -1);
        pthread_join(thread, NULL);
    }
    /* Calls before the wait are not lost, and many count as one. */
    tcp_server_wake(server);
    tcp_server_wake(server);
    tcp_server_wait(server, -1);
    const uint64_t begin_ms = now_ms();
    tcp_server_wait(server, 30);
    assert_true(now_ms() - begin_ms >= 25);
    tcp_server_close(server, 0);
}

enum { BORROW_COUNT = 200 };

/** Waits without a limit, so a lost signal stops it for ever. */
static void *receive_all(void *server)
{
    for (unsigned count = 0; count < BORROW_COUNT;) {
        struct peer_id from;
        struct packet packet;
        if (tcp_server_receive(server, &from, &packet)) {
            packet_fini(&packet);
            count++;
        } else {
            tcp_server_wait(server, -1);
        }
    }
    return NULL;
}

static void another_thread_sends_during_the_wait_and_no_packet_is_missed(void **)
{
    struct tcp_server *server = server_on_free_port();
    void *context = zmq_ctx_new();
    void *socket = plain_dealer(context, server);
    struct peer_id from;
    struct packet packet;
    send_parts(socket, 1, 10);
    await_at_server(server, NULL, &from, &packet);
    packet_fini(&packet);
    assert_false(tcp_server_borrow(server));
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, receive_all, server), 0);
    for (unsigned i = 0; i < BORROW_COUNT; i++) {
        for (bool is_next = false; !is_next; sched_yield()) {
            if (!tcp_server_borrow(server))
                continue;
            is_next = tcp_server_counters(server)->packets_received == 1 + i;
            if (is_next) {
                send_parts(socket, 1, 10);
                make_packet(&packet, 10, 0, 0);
                assert_true(answer(server, &from, &packet));
            }
            tcp_server_give_back(server);
        }
        assert_int_equal(zmq_recv(socket, NULL, 0, 0), 10);
    }
    pthread_join(thread, NULL);
    zmq_close(socket);
    zmq_ctx_term(context);
    tcp_server_close(server, 0);
}

static void addresses_that_can_not_be_bound_are_explained(void **)
{
    struct tcp_server *server = server_on_free_port();
    struct tcp_server *second = NULL;
    char why[NET_WHY_BYTES];
    assert_int_equal(tcp_server_open(&second, tcp_server_address(server), NULL, why), AREG_EBUSY);
    assert_non_null(strstr(why, "in use"));
    assert_non_null(strstr(why, tcp_server_address(server)));
    assert_int_equal(tcp_server_open(&second, "tcp://192.0.2.1:7600", NULL, why), AREG_EINVAL);
    assert_non_null(strstr(why, "192.0.2.1"));
    static const char *const bad[] = {
        "", "tcp://", "nonsense", "ipc:///tmp/x", "tcp://127.0.0.1", "tcp://127.0.0.1:99999999"};
    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_int_equal(tcp_server_open(&second, bad[i], NULL, why), AREG_EINVAL);
    tcp_server_close(server, 0);

    assert_int_equal(tcp_server_open(&second, "tcp://localhost:*", NULL, why), AREG_OK);
    assert_non_null(strstr(tcp_server_address(second), "127.0.0.1:"));
    tcp_server_close(second, 0);
}

/* ZeroMQ's thread spins for as long as a connection waits. */
static void without_descriptors_no_connection_keeps_waiting_and_an_old_one_is_served(void **)
{
    enum { CALLER_COUNT = 20 };
    struct tcp_server *server = server_on_free_port();
    struct dealers *dealers = NULL;
    struct packet packet;
    struct peer_id from;
    assert_int_equal(dealers_create(&dealers), AREG_OK);
    assert_int_equal(dealers_add(dealers, tcp_server_address(server), NULL), AREG_OK);
    await_change(dealers, 0, true);
    struct pollfd callers[CALLER_COUNT];
    for (unsigned i = 0; i < CALLER_COUNT; i++)
        callers[i] = (struct pollfd){.fd = socket(AF_INET, SOCK_STREAM, 0), .events = POLLRDHUP};

    struct rlimit before;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    const struct rlimit one_more = {(rlim_t)callers[CALLER_COUNT - 1].fd + 2, before.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &one_more), 0);
    const unsigned long port = strtoul(strrchr(tcp_server_address(server), ':') + 1, NULL, 10);
    const struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons((uint16_t)port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    for (unsigned i = 0; i < CALLER_COUNT; i++)
        assert_int_equal(connect(callers[i].fd, (const struct sockaddr *)&to, sizeof to), 0);
    for (const uint64_t end_ms = now_ms() + PATIENCE_MS; poll(callers, CALLER_COUNT, 0) < CALLER_COUNT - 1;) {
        assert_true(now_ms() < end_ms);
        assert_false(tcp_server_receive(server, &from, &packet));
        tcp_server_wait(server, 1);
    }
    make_packet(&packet, 10, 0, 0);
    assert_true(dealers_send(dealers, 0, &packet));
    await_at_server(server, dealers, &from, &packet);
    packet_fini(&packet);

    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    for (unsigned i = 0; i < CALLER_COUNT; i++)
        close(callers[i].fd);
    dealers_destroy(dealers, 0);
    tcp_server_close(server, 0);
}

static void without_descriptors_and_connections_a_caller_is_still_accepted_and_the_shortage_is_noted(void **)
{
    struct tcp_server *server = server_on_free_port();
    struct pollfd caller = {.fd = socket(AF_INET, SOCK_STREAM, 0), .events = POLLIN};
    struct rlimit before;
    listener_take_shortage();
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){(rlim_t)caller.fd + 1, before.rlim_max}), 0);
    const unsigned long port = strtoul(strrchr(tcp_server_address(server), ':') + 1, NULL, 10);
    const struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons((uint16_t)port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    assert_int_equal(connect(caller.fd, (const struct sockaddr *)&to, sizeof to), 0);
    for (const uint64_t end_ms = now_ms() + PATIENCE_MS; poll(&caller, 1, 0) == 0 && now_ms() < end_ms;)
        tcp_server_wait(server, 1);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    assert_true(caller.revents);
    assert_int_equal(listener_take_shortage(), EMFILE);
    close(caller.fd);
    tcp_server_close(server, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(packets_beyond_the_limits_are_dropped_and_counted),
        cmocka_unit_test(a_frame_beyond_the_limit_ends_its_connection_only),
        cmocka_unit_test(garbage_arrives_unchanged_or_not_at_all),
        cmocka_unit_test(a_small_packet_does_not_hold_a_whole_receive_buffer),
        cmocka_unit_test(a_reply_to_a_peer_that_is_gone_is_dropped_and_counted),
        cmocka_unit_test(one_stalled_peer_does_not_keep_others_from_their_replies),
        cmocka_unit_test(both_ends_may_end_amid_large_replies),
        cmocka_unit_test(another_thread_ends_the_wait),
        cmocka_unit_test(another_thread_sends_during_the_wait_and_no_packet_is_missed),
        cmocka_unit_test(addresses_that_can_not_be_bound_are_explained),
        cmocka_unit_test(without_descriptors_no_connection_keeps_waiting_and_an_old_one_is_served),
        cmocka_unit_test(without_descriptors_and_connections_a_caller_is_still_accepted_and_the_shortage_is_noted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
