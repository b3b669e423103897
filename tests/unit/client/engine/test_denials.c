/* Refused connections, denied requests, and hosts that prove another id. */
#include "server/replica/guard.h"
#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static const struct client_op get = {.kind = CLIENT_GET};
static const struct client_op del = {.kind = CLIENT_DEL};

/* The search for a map makes all hosts peers. */
static void open_connected(const char *code, const char *hosts)
{
    world_open(code, hosts);
    const struct client_op op = {.kind = CLIENT_GET, .is_in_shard = true, .shard = MAP_SHARD};
    assert_int_equal(world_do(op, MAP_KEY), AREG_ENOTFOUND);
    world_settle();
    world_clear_log();
}

static void disconnect(const char *hosts)
{
    for (; *hosts; hosts++)
        client_peer_down(world.client, world.now_ns, world_peer((unsigned)(*hosts - '0')));
}

static void refuse(const char *hosts, enum denial denial)
{
    world.now_ns += MS;
    for (; *hosts; hosts++)
        client_peer_refused(world.client, world.now_ns, world_peer((unsigned)(*hosts - '0')), denial);
}

/* The address of one host leads to the host `proved_index`. */
static void reconnect(unsigned host_index, unsigned proved_index, enum role role)
{
    client_peer_down(world.client, world.now_ns, world_peer(host_index));
    client_peer_proved(world.client, world_peer(host_index), &world.cluster.hosts[proved_index].id, role);
    client_peer_up(world.client, world.now_ns, world_peer(host_index));
}

static void assert_denied(enum areg_error error, const char *what, enum denial denial)
{
    char detail[512];
    snprintf(detail, sizeof detail, "%s: %s", what, denial_sentence(denial));
    assert_int_equal(world.done.error, error);
    assert_int_equal(world.done.denial, denial);
    assert_string_equal(world.done.detail, detail);
}

/* ---------------------------------------------------------------- refused connections */

static void refusals_that_leave_no_quorum_end_an_operation_at_once(void **)
{
    open_connected("repl:3", "012");
    disconnect("01234567");
    const uint64_t id = world_submit(del, "k");
    refuse("034567", DENIAL_REMOVED);
    assert_false(world_run(id, world.now_ns + 1000 * MS));
    refuse("1", DENIAL_REMOVED);
    assert_true(world_run(id, world.now_ns));
    assert_denied(AREG_EACCES, "delete denied at s0, s1", DENIAL_REMOVED);
    world_close();
}

static void a_write_that_has_sent_its_value_ends_as_unknown_with_the_reason(void **)
{
    open_connected("repl:3", "012");
    const uint64_t id = world_submit(del, "k");
    struct client_send sends[3];
    for (unsigned i = 0; i < 3; i++)
        assert_true(client_next_send(world.client, world.now_ns, &sends[i]));
    for (unsigned i = 0; i < 3; i++) {
        const struct reply reply = {.kind = MESSAGE_GET_TAG, .op = id, .phase = sends[i].request.phase};
        client_receive(world.client, world.now_ns, sends[i].peer_index, &reply);
        world.hosts[i].is_silent = true;
    }
    world_settle();
    disconnect("01234567");
    refuse("34567201", DENIAL_REMOVED);
    assert_true(world_run(id, world.now_ns));
    assert_denied(AREG_EMAYBE, "delete denied at s0, s1, s2", DENIAL_REMOVED);
    world_close();
}

static void an_old_refusal_counts_only_at_the_deadline_and_only_for_a_while(void **)
{
    open_connected("repl:3", "012");
    disconnect("01234567");
    refuse("01234567", DENIAL_UNLISTED);
    const uint64_t deadline_ns = world.now_ns + 900 * MS;
    world_do((struct client_op){.kind = CLIENT_STAT, .deadline_ns = deadline_ns}, "k");
    assert_int_equal(world.now_ns, deadline_ns);
    assert_denied(AREG_EACCES, "stat denied at s0, s1, s2", DENIAL_UNLISTED);
    assert_int_equal(world_do((struct client_op){.kind = CLIENT_STAT, .deadline_ns = deadline_ns + 5000 * MS}, "k"),
                     AREG_EUNAVAIL);
    refuse("01234567", DENIAL_UNLISTED);
    const uint64_t id = world_submit(get, "k");
    reconnect(0, 0, ROLE_READ);
    reconnect(1, 1, ROLE_READ);
    assert_true(world_run(id, world.now_ns));
    assert_int_equal(world.done.error, AREG_ENOTFOUND);
    world_close();
}

static void members_that_have_left_the_cluster_do_not_end_an_operation(void **)
{
    for (unsigned has_moved = 0; has_moved <= 1; has_moved++) {
        open_connected("repl:3", "012");
        const unsigned next = world_describe(0, "repl:3", "345");
        world_install(next, "");
        world_finalize(next, has_moved ? "345" : "");
        disconnect("012");
        const uint64_t id = world_submit(get, "k");
        refuse("012", DENIAL_HOST_UNTRUSTED);
        assert_true(world_run(id, world.now_ns + 1000 * MS));
        assert_int_equal(world.done.error, has_moved ? AREG_ENOTFOUND : AREG_EACCES);
        world_close();
    }
}

static void the_reason_is_complete_however_long_the_seeds_are(void **)
{
    for (int name_bytes = 1; name_bytes <= ADDRESS_BYTES_MAX - 8; name_bytes++) {
        char addresses[9][ADDRESS_BYTES_MAX + 1];
        const char *seeds[9];
        for (unsigned i = 0; i < 9; i++) {
            const int bytes = snprintf(addresses[i], sizeof addresses[i], "tcp://%0*u:1", name_bytes, i);
            assert_in_range(bytes, 1, ADDRESS_BYTES_MAX);
            seeds[i] = addresses[i];
        }
        const struct client_options options = {.inflight_max = 1, .seeds = seeds, .seed_count = 9};
        const struct client_op op = {.kind = CLIENT_LIST, .list.key_count_max = 1, .deadline_ns = UINT64_MAX};
        const enum denial denial = (enum denial)(DENIAL_UNLISTED + name_bytes % 5);
        struct client *client = client_create(&options, START_NS);
        struct client_done done;
        uint64_t id;
        assert_int_equal(client_submit(client, START_NS, &op, &id), AREG_OK);
        for (unsigned i = 0; i < 9; i++) {
            assert_int_equal(client_seeds_denial(client), DENIAL_NONE);
            assert_false(client_has_done(client));
            client_peer_refused(client, START_NS + MS, i, i == 0 ? DENIAL_NO_KEY : denial);
        }
        assert_int_equal(client_seeds_denial(client), denial);
        assert_true(client_next_done(client, &done));
        assert_int_equal(done.error, AREG_EACCES);
        assert_string_equal(strstr(done.detail, ": ") + 2, denial_sentence(denial));
        client_tick(client, client_wake_ns(client));
        assert_int_equal(client_seeds_denial(client), DENIAL_NONE);
        client_destroy(client);
    }
}

static void one_seeds_verdict_explains_a_deadline_that_passes_without_the_map(void **)
{
    const char *seeds[] = {"tcp://down:1", "tcp://up:1", "tcp://other:1", "tcp://another:1"};
    const struct client_options options = {.inflight_max = 1, .seeds = seeds, .seed_count = 4};
    const struct client_op op = {.kind = CLIENT_LIST, .list.key_count_max = 1, .deadline_ns = START_NS + 100 * MS};
    for (enum denial denial = DENIAL_UNLISTED; denial <= DENIAL_HOST_UNTRUSTED; denial++) {
        struct client *client = client_create(&options, START_NS);
        struct client_done done;
        uint64_t id;
        assert_int_equal(client_submit(client, START_NS, &op, &id), AREG_OK);
        for (unsigned i = 1; i < 4; i++)
            client_peer_refused(client, START_NS + MS, i,
                                i == 1 || denial == DENIAL_NO_KEY ? denial : DENIAL_HOST_UNTRUSTED);
        assert_false(client_has_done(client));
        client_tick(client, op.deadline_ns);
        assert_true(client_next_done(client, &done));
        assert_int_equal(done.error, denial == DENIAL_HOST_UNTRUSTED ? AREG_EUNAVAIL : AREG_EACCES);
        assert_true(done.error == AREG_EUNAVAIL || strstr(done.detail, denial_sentence(denial)));
        client_destroy(client);
    }
}

/* ---------------------------------------------------------------- denied requests */

static struct grant grant;

/* A denied request must not reach the replica, so the reply is forged here. */
static bool judge(unsigned host_index, const struct request *request)
{
    const enum denial verdict = guard_judge(&grant, NULL, request);
    if (verdict != DENIAL_NONE) {
        struct reply *reply = world_forge(WORLD_CLIENT, host_index, request);
        reply->status = REPLY_DENIED;
        reply->denial = verdict;
    }
    return verdict == DENIAL_NONE;
}

static void open_with(const char *code, const char *hosts, struct grant given)
{
    open_connected(code, hosts);
    grant = given;
    world.on_request = judge;
    for (unsigned i = 0; i < WORLD_HOST_COUNT; i++)
        reconnect(i, i, grant.role);
}

static void a_readers_write_is_denied_at_once_with_every_code(void **)
{
    static const char *const codes[][2] = {
        {"repl:3", "012"}, {"rs:5,3", "01234"}, {"ldr:3,3", "012345"}, {"grid:2x3", "012345"}};
    for (unsigned i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        open_with(codes[i][0], codes[i][1], (struct grant){.role = ROLE_READ});
        const uint64_t begin_ns = world.now_ns;
        assert_int_equal(world_do(del, "k"), AREG_EACCES);
        assert_int_equal(world.now_ns, begin_ns);
        assert_non_null(strstr(world.done.detail, "delete with role read denied at s"));
        assert_non_null(strstr(world.done.detail, denial_sentence(DENIAL_ROLE)));
        assert_int_equal(world_count(0, MESSAGE_PUT_DATA, -1), 0);
        world_close();
    }
}

static void a_key_outside_the_prefixes_is_denied(void **)
{
    open_with("repl:1", "0", (struct grant){.role = ROLE_WRITE, .prefix_count = 1, .prefixes = {"app/"}});
    assert_int_equal(world_do(del, "app/k"), AREG_OK);
    world_do(get, "k");
    assert_denied(AREG_EACCES, "get with role write denied at s0", DENIAL_PREFIX);
    world_close();
}

static void limited_roles_may_look_but_not_reconfigure(void **)
{
    for (unsigned i = 0; i < 4; i++) {
        const bool is_pending = i / 2;
        open_with("repl:3", "012", (struct grant){.role = i % 2 ? ROLE_READ : ROLE_WRITE});
        const unsigned next = world_describe(0, "repl:3", "345");
        if (is_pending)
            world_install(next, "01");
        struct client_op op = {.kind = CLIENT_RECONFIGURE,
                               .change = {.wanted = &world.configs[next], .expected = world.configs[0].id}};
        for (op.change.goal = RECONFIGURE_LOOK; op.change.goal <= RECONFIGURE_CHANGE; op.change.goal++) {
            assert_int_equal(world_do(op, ""), op.change.goal == RECONFIGURE_LOOK ? AREG_OK : AREG_EACCES);
        }
        assert_int_equal(world.done.denial, DENIAL_ROLE);
        world_close();
    }
}

/* ---------------------------------------------------------------- proved ids */

static void a_host_with_another_id_is_neither_asked_nor_counted(void **)
{
    open_connected("repl:3", "012");
    const uint64_t id =
        world_submit((struct client_op){.kind = CLIENT_GET, .deadline_ns = world.now_ns + 900 * MS}, "k");
    struct client_send send;
    while (client_next_send(world.client, world.now_ns, &send))
        ;
    const struct reply reply = {.kind = MESSAGE_GET_DATA, .op = id, .phase = send.request.phase};
    for (unsigned i = 0; i < 3; i++) {
        reconnect(i, 0, ROLE_ADMIN);
        client_receive(world.client, world.now_ns, world_peer(i), &reply);
    }
    assert_true(world_run(id, UINT64_MAX - 1));
    assert_int_equal(world.done.error, AREG_EUNAVAIL);
    assert_non_null(strstr(world.done.detail, "s1 tcp://10.0.0.2:1: the address leads to host s0"));

    reconnect(1, 1, ROLE_ADMIN);
    assert_int_equal(world_do(del, "k"), AREG_OK);
    client_flush(world.client, world.now_ns);
    world_settle();
    assert_int_equal(world_sent(0, MESSAGE_PUT_DATA, -1).bits, 3);
    assert_int_equal(world_sent(0, MESSAGE_CONFIRM, -1).bits, 3);
    world_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(refusals_that_leave_no_quorum_end_an_operation_at_once),
        cmocka_unit_test(a_write_that_has_sent_its_value_ends_as_unknown_with_the_reason),
        cmocka_unit_test(an_old_refusal_counts_only_at_the_deadline_and_only_for_a_while),
        cmocka_unit_test(members_that_have_left_the_cluster_do_not_end_an_operation),
        cmocka_unit_test(the_reason_is_complete_however_long_the_seeds_are),
        cmocka_unit_test(one_seeds_verdict_explains_a_deadline_that_passes_without_the_map),
        cmocka_unit_test(a_readers_write_is_denied_at_once_with_every_code),
        cmocka_unit_test(a_key_outside_the_prefixes_is_denied),
        cmocka_unit_test(limited_roles_may_look_but_not_reconfigure),
        cmocka_unit_test(a_host_with_another_id_is_neither_asked_nor_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
