/* A host's gate and door, against our own dealers and ZeroMQ's. */
#include "net/server/listener.h"
#include "net/socket/stream.h"
#include "tests/unit/net/crypto/pairs.h"
#include "tests/unit/net/socket/pair.h"

#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

/* The keys, by the byte of their secret. */
enum { KEY_NONE, KEY_HOST, KEY_NEXT_HOST, KEY_ADMIN, KEY_WRITER, KEY_STRANGER };

static struct {
    struct tcp_server *server;
    struct dealers *dealers;
    struct allow_list *list;
    atomic_uint refusal_counts[REFUSAL_COUNT];
    enum denial denials[8]; /* the last one of each peer */
} world;

static void count_refusal(enum refusal refusal, const struct caller *caller, void *arg)
{
    (void)arg;
    CHECK(strcmp(caller->address, "127.0.0.1") == 0);
    world.refusal_counts[refusal]++;
}

static struct allow_record record_of(uint8_t key, enum role role)
{
    return (struct allow_record){.key = pair_of(key).public, .name = "s1", .grant.role = role};
}

/* Merge a record and a closing into the list, with the next version. */
static void change(struct allow_record record, bool is_closed)
{
    struct allow_list *changes, *before = world.list;
    record.version = allow_next_version(before);
    assert_int_equal(allow_create(&changes, &record, 1, (struct allow_closing){is_closed, record.version}), AREG_OK);
    assert_int_equal(allow_merge(&world.list, before, changes), AREG_OK);
    gate_set_list(gate_of(world.server), world.list, true);
    allow_unref(before);
    allow_unref(changes);
}

static void remove_key(uint8_t key, enum role role)
{
    struct allow_record record = record_of(key, role);
    record.is_removed = true;
    change(record, false);
}

static int set_up_unconfirmed(void **)
{
    memset(&world, 0, sizeof world);
    const struct key_pair own = pair_of(KEY_HOST);
    const struct allow_record records[] = {record_of(KEY_HOST, ROLE_HOST), record_of(KEY_ADMIN, ROLE_ADMIN),
                                           record_of(KEY_WRITER, ROLE_WRITE)};
    char why[NET_WHY_BYTES];
    assert_int_equal(allow_create(&world.list, records, 3, (struct allow_closing){0}), AREG_OK);
    const struct gate_options options = {.host = {"s1"}, .own = &own, .list = world.list, .refused = count_refusal};
    assert_int_equal(tcp_server_open(&world.server, "tcp://127.0.0.1:*", &options, why), AREG_OK);
    return dealers_create(&world.dealers);
}

static int set_up(void **state)
{
    const int error = set_up_unconfirmed(state);
    gate_set_list(gate_of(world.server), world.list, true);
    return error;
}

static int tear_down(void **)
{
    dealers_destroy(world.dealers, 0);
    tcp_server_close(world.server, 0);
    allow_unref(world.list);
    return 0;
}

/* Returns the peer's index, and lends its keyring. */
static unsigned dial(const struct tcp_server *server, uint8_t key, uint8_t trusted_key, struct keyring **lent)
{
    const struct key_pair own = pair_of(key), host = pair_of(trusted_key);
    struct keyring *keyring = key == KEY_NONE ? NULL : keyring_create(&own, &host.public, 1);
    assert_int_equal(dealers_add(world.dealers, tcp_server_address(server), keyring), AREG_OK);
    keyring_unref(keyring);
    if (lent)
        *lent = keyring;
    return dealers_count(world.dealers) - 1;
}

/* Let both ends work. No packet may be in flight. */
static void turn(uint64_t end_ms)
{
    struct packet packet;
    struct peer_id from;
    unsigned index;
    enum denial denial;
    bool is_up;
    assert_true(now_ms() < end_ms);
    tcp_server_wait(world.server, 0);
    assert_false(tcp_server_receive(world.server, &from, &packet));
    dealers_wait(world.dealers, 1);
    assert_false(dealers_receive(world.dealers, &index, &packet));
    while (dealers_next_change(world.dealers, &index, &is_up))
        continue;
    while (dealers_next_refusal(world.dealers, &index, &denial))
        world.denials[index] = denial;
}

#define AWAIT(condition)                                                                                               \
    for (const uint64_t end_ms = now_ms() + PATIENCE_MS; !(condition);)                                                \
    turn(end_ms)

static struct gate_figures figures(void)
{
    struct gate_figures now;
    gate_figures(gate_of(world.server), &now);
    return now;
}

/* Send a packet there and back; returns the role that the host sees. */
static enum role echo(unsigned peer_index, size_t payload_bytes)
{
    struct packet packet;
    struct peer_id from;
    const struct grant *grant;
    unsigned index;
    AWAIT(dealers_is_up(world.dealers, peer_index));
    make_packet(&packet, 100, 3, payload_bytes);
    assert_true(dealers_send(world.dealers, peer_index, &packet));
    await_at_server(world.server, world.dealers, &from, &packet);
    tcp_server_caller(world.server, &grant);
    const enum role role = grant->role;
    assert_true(answer(world.server, &from, &packet));
    for (const uint64_t end_ms = now_ms() + PATIENCE_MS; !dealers_receive(world.dealers, &index, &packet);) {
        assert_true(now_ms() < end_ms);
        tcp_server_wait(world.server, 0);
    }
    assert_int_equal(index, peer_index);
    assert_filled(packet.header, 100, 1);
    assert_filled(packet.payloads[2], payload_bytes, 4);
    packet_fini(&packet);
    assert_int_equal(tcp_server_sealed_bytes(world.server), 0);
    return role;
}

/* ---------------------------------------------------------------- tests */

static void sealed_and_open_connections_share_one_port(void **)
{
    const unsigned sealed = dial(world.server, KEY_WRITER, KEY_HOST, NULL);
    const unsigned open = dial(world.server, KEY_NONE, KEY_NONE, NULL);
    for (size_t bytes = 1; bytes <= 4 << 20; bytes *= 2048) {
        assert_int_equal(echo(sealed, bytes), ROLE_WRITE);
        assert_int_equal(echo(open, bytes), ROLE_OPEN);
    }
    assert_string_equal(dealers_proof(world.dealers, sealed).host.text, "s1");
    assert_int_equal(dealers_proof(world.dealers, sealed).role, ROLE_WRITE);
    assert_string_equal(dealers_proof(world.dealers, open).host.text, "");
    assert_int_equal(figures().sealed_count, 1);
    assert_int_equal(figures().open_callers[0].connection_count, 1);
    dealers_remove(world.dealers, open);
    AWAIT(figures().open_count == 0);
    assert_int_equal(figures().open_caller_count, 1);
    assert_string_equal(figures().open_callers[0].address, "127.0.0.1");
}

static void a_dealer_of_zeromq_is_served_while_the_cluster_is_open(void **)
{
    void *context = zmq_ctx_new();
    void *socket = plain_socket(context, ZMQ_DEALER);
    const int patience_ms = PATIENCE_MS;
    struct packet packet;
    struct peer_id from;
    char text[8];
    assert_int_equal(zmq_setsockopt(socket, ZMQ_RCVTIMEO, &patience_ms, sizeof patience_ms), 0);
    assert_int_equal(zmq_connect(socket, tcp_server_address(world.server)), 0);
    assert_int_equal(zmq_send(socket, "hello", 5, 0), 5);
    await_at_server(world.server, NULL, &from, &packet);
    assert_true(answer(world.server, &from, &packet));
    assert_int_equal(zmq_recv(socket, text, sizeof text, 0), 5);
    assert_memory_equal(text, "hello", 5);
    zmq_close(socket);
    zmq_ctx_term(context);
}

static void pings_whose_answers_nobody_reads_fill_no_queue(void **)
{
    static const char ping[] = "\4\27\4PING\0\0sixteen letters.";
    enum { PING_COUNT = 1 << 16, PING_BYTES = sizeof ping - 1 };
    int fds[2];
    struct packet packet;
    struct inbox inbox = {0};
    struct handshake open = {0};
    uint8_t hello[ZMTP_HELLO_BYTES];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    struct stream *stream = stream_accept(fds[0], &open);
    zmtp_print_hello(hello);
    assert_int_equal(write(fds[1], hello, sizeof hello), sizeof hello);
    assert_int_equal(stream_receive(stream, &inbox, &packet), STREAM_UP);
    for (unsigned i = 0; i < PING_COUNT; i++) {
        assert_int_equal(write(fds[1], ping, PING_BYTES), PING_BYTES);
        assert_int_equal(stream_receive(stream, &inbox, &packet), STREAM_QUIET);
    }
    assert_in_range(stream_queued_bytes(stream), 1, PING_BYTES);
    stream_close(stream);
    close(fds[1]);
}

static void an_unlisted_key_is_refused_until_it_is_added(void **)
{
    const unsigned peer = dial(world.server, KEY_STRANGER, KEY_HOST, NULL);
    AWAIT(world.denials[peer] == DENIAL_UNLISTED);
    assert_true(world.refusal_counts[REFUSAL_UNLISTED] > 0);
    assert_int_equal(figures().sealed_count, 0);
    change(record_of(KEY_STRANGER, ROLE_READ), false);
    assert_int_equal(echo(peer, 1), ROLE_READ);
}

static void a_removed_key_gets_no_further_packet_through(void **)
{
    struct packet packet;
    const unsigned peer = dial(world.server, KEY_WRITER, KEY_HOST, NULL);
    echo(peer, 1);
    make_packet(&packet, 10, 0, 0);
    assert_true(dealers_send(world.dealers, peer, &packet));
    remove_key(KEY_WRITER, ROLE_WRITE);
    AWAIT(world.denials[peer] == DENIAL_REMOVED);
    assert_true(world.refusal_counts[REFUSAL_REMOVED] > 0);
}

static void a_new_role_applies_to_a_connected_client(void **)
{
    const unsigned peer = dial(world.server, KEY_WRITER, KEY_HOST, NULL);
    echo(peer, 1);
    change(record_of(KEY_WRITER, ROLE_READ), false);
    AWAIT(dealers_proof(world.dealers, peer).role == ROLE_READ);
    assert_int_equal(echo(peer, 1), ROLE_READ);
}

static void closing_ends_open_connections_and_tells_them_why(void **)
{
    const unsigned sealed = dial(world.server, KEY_WRITER, KEY_HOST, NULL);
    const unsigned open = dial(world.server, KEY_NONE, KEY_NONE, NULL);
    echo(open, 1);
    change(record_of(KEY_ADMIN, ROLE_ADMIN), true);
    AWAIT(world.denials[open] == DENIAL_NO_KEY);
    assert_int_equal(figures().open_count, 0);
    assert_int_equal(echo(sealed, 1), ROLE_WRITE);
}

static void a_client_does_not_show_its_key_to_an_unknown_host(void **)
{
    const unsigned peer = dial(world.server, KEY_STRANGER, KEY_NEXT_HOST, NULL);
    AWAIT(world.denials[peer] == DENIAL_HOST_UNTRUSTED);
    assert_int_equal(world.refusal_counts[REFUSAL_UNLISTED], 0);
}

static void an_unknown_host_is_not_reported_while_another_seed_may_still_send_its_key(void **)
{
    struct keyring *keyring;
    char address[ADDRESS_BYTES_MAX + 1];
    char why[NET_WHY_BYTES];
    int mute_fd;
    assert_int_equal(listener_open(&mute_fd, "tcp://127.0.0.1:*", address, why), AREG_OK);
    const unsigned unknown = dial(world.server, KEY_WRITER, KEY_NEXT_HOST, &keyring);
    assert_int_equal(dealers_add(world.dealers, address, keyring), AREG_OK);
    AWAIT(figures().handshake_count == 1);
    AWAIT(figures().handshake_count == 0);
    assert_int_equal(world.denials[unknown], DENIAL_NONE);
    close(mute_fd);
    AWAIT(world.denials[unknown] == DENIAL_HOST_UNTRUSTED);
}

static void a_client_follows_the_rotation_of_a_hosts_key(void **)
{
    struct keyring *keyring;
    const struct key_pair old = pair_of(KEY_HOST), next = pair_of(KEY_NEXT_HOST);
    const unsigned peer = dial(world.server, KEY_WRITER, KEY_HOST, &keyring);
    echo(peer, 1);
    change(record_of(KEY_NEXT_HOST, ROLE_HOST), false);
    AWAIT(keyring_trusts(keyring, &next.public, &(struct host_id){"s1"}));
    assert_false(keyring_trusts(keyring, &next.public, &(struct host_id){"s2"}));
    remove_key(KEY_HOST, ROLE_HOST);
    AWAIT(world.denials[peer] == DENIAL_HOST_UNTRUSTED);
    assert_false(keyring_trusts(keyring, &old.public, &(struct host_id){"s1"}));
    gate_set_key(gate_of(world.server), &next);
    echo(peer, 1);
}

static void only_a_keyring_that_allows_it_reaches_a_host_without_a_key(void **)
{
    struct tcp_server *plain = server_on_free_port();
    struct keyring *keyring;
    const unsigned peer = dial(plain, KEY_WRITER, KEY_HOST, &keyring);
    AWAIT(world.denials[peer] == DENIAL_HOST_OPEN);
    keyring_allow_open(keyring, true);
    AWAIT(dealers_is_up(world.dealers, peer));
    assert_int_equal(dealers_proof(world.dealers, peer).role, ROLE_OPEN);
    keyring_allow_open(keyring, false);
    AWAIT(!dealers_is_up(world.dealers, peer));
    tcp_server_close(plain, 0);
}

static void an_unconfirmed_list_admits_only_admins_and_refuses_nobody(void **)
{
    const unsigned writer = dial(world.server, KEY_WRITER, KEY_HOST, NULL);
    const unsigned stranger = dial(world.server, KEY_STRANGER, KEY_HOST, NULL);
    const unsigned open = dial(world.server, KEY_NONE, KEY_NONE, NULL);
    const unsigned admin = dial(world.server, KEY_ADMIN, KEY_HOST, NULL);
    assert_int_equal(echo(admin, 1), ROLE_ADMIN);
    AWAIT(figures().handshake_count == 0);
    assert_int_equal(figures().sealed_count + figures().open_count, 1);
    assert_int_equal(world.denials[stranger], DENIAL_NONE);
    gate_set_list(gate_of(world.server), world.list, true);
    echo(writer, 1);
    echo(open, 1);
    AWAIT(world.denials[stranger] == DENIAL_UNLISTED);
}

static void an_address_in_use_is_named(void **)
{
    const struct key_pair own = pair_of(KEY_HOST);
    const struct gate_options options = {.host = {"s2"}, .own = &own, .list = world.list, .refused = count_refusal};
    struct tcp_server *second;
    char why[NET_WHY_BYTES];
    assert_int_equal(tcp_server_open(&second, tcp_server_address(world.server), &options, why), AREG_EBUSY);
    assert_non_null(strstr(why, tcp_server_address(world.server)));
}

#define GATE_TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        GATE_TEST(sealed_and_open_connections_share_one_port),
        GATE_TEST(a_dealer_of_zeromq_is_served_while_the_cluster_is_open),
        cmocka_unit_test(pings_whose_answers_nobody_reads_fill_no_queue),
        GATE_TEST(an_unlisted_key_is_refused_until_it_is_added),
        GATE_TEST(a_removed_key_gets_no_further_packet_through),
        GATE_TEST(a_new_role_applies_to_a_connected_client),
        GATE_TEST(closing_ends_open_connections_and_tells_them_why),
        GATE_TEST(a_client_does_not_show_its_key_to_an_unknown_host),
        GATE_TEST(an_unknown_host_is_not_reported_while_another_seed_may_still_send_its_key),
        GATE_TEST(a_client_follows_the_rotation_of_a_hosts_key),
        GATE_TEST(only_a_keyring_that_allows_it_reaches_a_host_without_a_key),
        cmocka_unit_test_setup_teardown(an_unconfirmed_list_admits_only_admins_and_refuses_nobody, set_up_unconfirmed,
                                        tear_down),
        GATE_TEST(an_address_in_use_is_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
