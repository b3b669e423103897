/* Configurations that are retired: how clients find those in use; and hosts that are greeted. */
#include "pending.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- retired ones */

static enum message_kind retiring_at;
static unsigned retiring_to;

/* Everything older is retired just before the first message of a kind is handled. */
static bool finalize_at(unsigned host_index, const struct request *request)
{
    (void)host_index;
    if (request->kind == retiring_at && retiring_to) {
        world_install(retiring_to, "012");
        world_finalize(retiring_to, "01234567");
        retiring_to = 0;
    }
    return true;
}

static void retired_members_send_every_phase_on(void **)
{
    struct slice value = value_of(1, 777);
    static const struct {
        enum client_op_kind kind;
        enum message_kind at;
    } cases[] = {
        {CLIENT_GET, MESSAGE_GET_DATA},   {CLIENT_GET, MESSAGE_PUT_DATA},     {CLIENT_STAT, MESSAGE_GET_DATA},
        {CLIENT_PUT, MESSAGE_GET_TAG},    {CLIENT_PUT, MESSAGE_PUT_DATA},     {CLIENT_DEL, MESSAGE_PUT_DATA},
        {CLIENT_LIST, MESSAGE_LIST_KEYS}, {CLIENT_PUT, MESSAGE_WRITE_CONFIG}, {CLIENT_GET, MESSAGE_WRITE_CONFIG},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        world_open("rs:3,2", "012");
        const unsigned next = world_describe(0, "rs:3,2", "123");
        const unsigned last = world_describe(next, "repl:3", "456");
        world_hold(0, cases[i].at == MESSAGE_PUT_DATA ? "01" : "012", "k", new_tag, value);
        world_hold(last, "456", "k", new_tag, value);
        world_install(last, "");
        if (cases[i].at == MESSAGE_WRITE_CONFIG)
            world_install(next, "0");
        retiring_at = cases[i].at;
        retiring_to = last;
        world.on_request = finalize_at;
        const struct client_op op = {.kind = cases[i].kind,
                                     .access.value = cases[i].kind == CLIENT_PUT ? value : (struct slice){0},
                                     .list.key_count_max = 10};
        assert_int_equal(world_do(op, cases[i].kind == CLIENT_LIST ? "" : "k"), AREG_OK);
        assert_int_equal(retiring_to, 0);
        if (cases[i].kind == CLIENT_GET)
            assert_true(world_has_read(value));
        if (cases[i].kind == CLIENT_LIST)
            assert_string_equal(listed_keys(), "k");
        if (cases[i].kind == CLIENT_PUT)
            assert_true(world_holds(last, "456", "k", world.done.tag, value));
        /* From now on the last one is where operations begin. */
        const unsigned from = world.log_count;
        assert_int_equal(world_do(stat_op, "k"), cases[i].kind == CLIENT_DEL ? AREG_ENOTFOUND : AREG_OK);
        assert_int_equal(world_count(from, MESSAGE_GET_DATA, 0), 0);
        assert_int_equal(voters_count(world_sent(from, MESSAGE_GET_DATA, (int)last)), 2);
        world_close();
    }
    slice_unref(&value);
}

/* Only host 0 receives LIST_KEYS. */
static bool only_one_lists(unsigned host_index, const struct request *request)
{
    return request->kind != MESSAGE_LIST_KEYS || host_index == 0;
}

/* The listing alone still holds on to the configuration whose members it asks. */
static void a_client_may_be_destroyed_while_it_lists_what_is_retired(void **)
{
    struct slice value = value_of(1, 10);
    world_open("repl:3", "012");
    const unsigned after = world_describe(0, "repl:3", "345");
    world_hold(0, "012", "k", old_tag, value);
    world_hold(after, "345", "k", old_tag, value);
    world.on_request = only_one_lists;
    const struct client_op op = {.kind = CLIENT_LIST, .list.key_count_max = 10, .deadline_ns = UINT64_MAX};
    assert_false(world_run(world_submit(op, ""), world.now_ns + 1));
    world_install(after, "012");
    world_finalize(after, "012345");
    assert_int_equal(world_do(get, "k"), AREG_OK);
    assert_int_equal(world_count(0, MESSAGE_LIST_KEYS, (int)after), 0);
    client_destroy(world.client); /* ASan looks at it. */
    const char *const seeds[] = {world.cluster.hosts[0].address};
    const struct client_options options = {.inflight_max = 1, .seeds = seeds, .seed_count = 1};
    world.client = client_create(&options, world.now_ns);
    assert_non_null(world.client);
    world_close();
    slice_unref(&value);
}

static uint64_t late_op;
static uint32_t late_phase;

/* The answers of all to the first get-data are late. */
static bool delay_first(unsigned host_index, const struct request *request)
{
    (void)host_index;
    if (request->kind != MESSAGE_GET_DATA || (late_op != 0 && request->op != late_op) || late_phase < request->phase)
        return true;
    late_op = request->op;
    late_phase = request->phase;
    return false;
}

static void a_late_answer_does_not_lead_back(void **)
{
    struct slice value = value_of(1, 777);
    const unsigned after = open_pending("repl:3", "repl:3", "012");
    world_hold(after, "345", "k", new_tag, value);
    late_op = 0;
    late_phase = 1;
    world.on_request = delay_first;
    const uint64_t id = world_submit(get, "k");
    assert_false(world_run(id, world.now_ns));
    /* Meanwhile another one learns that the successor is finalized. */
    const uint64_t other_id = world_submit(get, "k");
    world_finalize(after, "01234567");
    assert_true(world_run(other_id, world.now_ns + 50 * MS));
    for (unsigned peer = 0; peer < client_peer_count(world.client); peer++) {
        struct reply reply = {.kind = MESSAGE_GET_DATA,
                              .op = late_op,
                              .phase = late_phase,
                              .next = {LINK_PENDING, world.descriptors[after]}};
        client_receive(world.client, world.now_ns, peer, &reply);
    }
    assert_true(world_run(id, world.now_ns + 5000 * MS));
    assert_true(world_has_read(value));
    const unsigned from = world.log_count;
    assert_int_equal(world_do(get, "k"), AREG_OK);
    assert_int_equal(world_count(from, MESSAGE_GET_DATA, 0), 0);
    world_close();
    slice_unref(&value);
}

static void after_two_hops_the_chain_is_followed_to_its_end(void **)
{
    struct slice value = value_of(1, 777);
    world_open("repl:3", "012");
    const unsigned second = world_describe(0, "rs:3,2", "345");
    const unsigned third = world_describe(second, "rs:3,3", "012");
    world_install(second, "012");
    world_install(third, "345");
    world_finalize(second, "0126");
    world_hold(second, "345", "k", new_tag, value);
    assert_int_equal(world_do(get, "k"), AREG_OK);
    assert_true(world_has_read(value));
    assert_true(world_holds(third, "012", "k", new_tag, value));
    const unsigned from = world.log_count;
    assert_int_equal(put("k", value), AREG_OK);
    assert_int_equal(world_count(from, MESSAGE_GET_TAG, 0), 0);
    assert_true(world_holds(third, "012", "k", world.done.tag, value));
    world_close();
    slice_unref(&value);
}

static void if_nobody_of_it_answers_any_host_tells_which_is_in_use(void **)
{
    struct slice value = value_of(1, 777);
    for (unsigned phase = 0; phase <= 1; phase++) {
        world_open("repl:3", "012");
        const unsigned after = world_describe(0, "repl:3", "345");
        world_install(after, "");
        world_hold(after, "345", "k", new_tag, value);
        for (unsigned i = 0; i < 3; i++)
            world.hosts[i].is_silent = true;
        /* Host 7, the seed, is in no configuration. */
        world_finalize(after, "34567");
        const uint64_t begun_ns = world.now_ns;
        assert_int_equal(phase ? put("k", value) : world_do(get, "k"), AREG_OK);
        assert_true(world.now_ns - begun_ns < 1000 * MS);
        assert_true(world_count(0, MESSAGE_HINT, -1) > 0);
        assert_true(world_holds(after, "345", "k", world.done.tag, value));
        world_close();
    }
    slice_unref(&value);
}

static void hints_are_not_asked_for_while_members_answer(void **)
{
    struct slice value = value_of(1, 777);
    world_open("repl:3", "012");
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(put("k", value), AREG_OK);
    assert_int_equal(world_count(0, MESSAGE_HINT, -1), 0);
    world_close();
    slice_unref(&value);
}

static void a_hint_of_nonsense_of_the_past_or_of_another_cluster_changes_nothing(void **)
{
    world_open("repl:3", "012");
    const unsigned after = world_describe(0, "repl:3", "345");
    struct config elsewhere = world.configs[after];
    elsewhere.shard = 1; /* there is only one */
    uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
    const size_t bytes = config_encode(&elsewhere, encoded, sizeof encoded);
    struct config foreign = world.configs[after];
    foreign.cluster.bytes[0] ^= 1;
    uint8_t foreign_encoded[CONFIG_ENCODED_BYTES_MAX];
    const size_t foreign_bytes = config_encode(&foreign, foreign_encoded, sizeof foreign_encoded);
    const struct link links[] = {
        {LINK_FINALIZED, slice_borrow("nonsense", 8)},
        {LINK_FINALIZED, (struct slice){0}},
        {LINK_FINALIZED, slice_borrow(encoded, bytes)},
        {LINK_FINALIZED, world.descriptors[0]},
        {LINK_FINALIZED, slice_borrow(foreign_encoded, foreign_bytes)},
        {LINK_PENDING, world.descriptors[after]},
        {LINK_NONE, (struct slice){0}},
    };
    for (unsigned i = 0; i < sizeof links / sizeof links[0]; i++) {
        struct reply reply = {.kind = MESSAGE_HINT, .next = links[i]};
        client_receive(world.client, world.now_ns, 0, &reply);
    }
    assert_int_equal(world_do(get, "k"), AREG_ENOTFOUND);
    assert_int_equal(voters_count(world_sent(0, MESSAGE_GET_DATA, 0)), 3);
    assert_int_equal(world_count(0, MESSAGE_GET_DATA, (int)after), 0);
    world_close();
}

/* ---------------------------------------------------------------- host ids */

static void the_cluster_of_a_host_is_forgotten_with_its_connection(void **)
{
    world_open("repl:3", "012");
    world_settle();
    assert_true(client_peer_name(world.client, 0).has_cluster);
    client_peer_down(world.client, world.now_ns, 0);
    assert_false(client_peer_name(world.client, 0).has_cluster);
    world_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(retired_members_send_every_phase_on),
        cmocka_unit_test(a_client_may_be_destroyed_while_it_lists_what_is_retired),
        cmocka_unit_test(a_late_answer_does_not_lead_back),
        cmocka_unit_test(after_two_hops_the_chain_is_followed_to_its_end),
        cmocka_unit_test(if_nobody_of_it_answers_any_host_tells_which_is_in_use),
        cmocka_unit_test(hints_are_not_asked_for_while_members_answer),
        cmocka_unit_test(the_cluster_of_a_host_is_forgotten_with_its_connection),
        cmocka_unit_test(a_hint_of_nonsense_of_the_past_or_of_another_cluster_changes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
