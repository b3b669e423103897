/* Hosts that return with other data directories: as a new cluster, or because they are rebuilt. */
#include "client/engine/engine.h"
#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static struct world_host volumes[WORLD_HOST_COUNT]; /* the directories that are not mounted */

static void reconnect(unsigned host_index)
{
    client_peer_down(world.client, world.now_ns, world_peer(host_index));
    client_peer_up(world.client, world.now_ns, world_peer(host_index));
}

enum start { AS_NEW_CLUSTER, UNREGISTERED };

static void start_empty(const char *hosts, enum start start)
{
    for (; *hosts; hosts++) {
        const unsigned i = (unsigned)(*hosts - '0');
        struct replica_options options = world_host(i)->options;
        if (volumes[i].host.store)
            test_host_close(&volumes[i].host);
        volumes[i] = world.hosts[i];
        options.incarnation = world.hosts[i].incarnation += 100;
        options.must_register = start == UNREGISTERED;
        test_host_open(&world.hosts[i].host, options);
        reconnect(i);
    }
}

static void mount(const char *hosts)
{
    for (; *hosts; hosts++) {
        const unsigned i = (unsigned)(*hosts - '0');
        test_host_close(&world.hosts[i].host);
        world.hosts[i] = volumes[i];
        volumes[i] = (struct world_host){0};
        reconnect(i);
    }
}

static int close_all(void **)
{
    for (unsigned i = 0; i < WORLD_HOST_COUNT; i++)
        if (volumes[i].host.store)
            test_host_close(&volumes[i].host);
    memset(volumes, 0, sizeof volumes);
    world_close();
    return 0;
}

static enum areg_error run(enum client_op_kind kind)
{
    const struct client_op op = {.kind = kind, .deadline_ns = world.now_ns + 5000 * MS, .list.key_count_max = 1};
    return world_do(op, "k");
}

static void assert_refused(enum client_op_kind kind)
{
    assert_int_equal(run(kind), AREG_EUNAVAIL);
    assert_non_null(strstr(world.done.detail, "came back as a new cluster"));
    assert_non_null(strstr(world.done.detail, "open the client again"));
}

static void assert_served(void)
{
    assert_int_equal(run(CLIENT_GET), AREG_OK);
    assert_false(client_meets_new_cluster(world.client));
}

static void open_with_value(enum pool_kind kind, const char *code, const char *hosts)
{
    world_open_pool((struct pool){.kind = kind}, code, hosts);
    assert_int_equal(run(CLIENT_PUT), AREG_OK);
}

/* A finished change to the present directories of hosts 0 to 2. The key has an empty value there. */
static unsigned change(unsigned parent)
{
    const unsigned next = world_describe(parent, "repl:3", "012");
    world_hold(next, "012", "k", tag_of(100 + next), (struct slice){0});
    world_finalize(next, "012");
    return next;
}

/* ---------------------------------------------------------------- a new cluster */

static void an_emptied_cluster_is_refused_until_its_volumes_are_back(void **state)
{
    static const char *const codes[] = {"repl:3", "rs:3,1", "ec:2+1"};
    static const enum client_op_kind kinds[] = {CLIENT_GET, CLIENT_STAT, CLIENT_PUT, CLIENT_DEL, CLIENT_LIST};
    for (unsigned i = 0; i < 2 * sizeof codes / sizeof codes[0]; i++) {
        if (i > 0)
            close_all(state);
        open_with_value(i % 2 ? POOL_TRANSACTIONAL : POOL_PLAIN, codes[i / 2], "012");
        start_empty("012", AS_NEW_CLUSTER);
        for (unsigned j = 0; j < sizeof kinds / sizeof kinds[0]; j++)
            assert_refused(kinds[j]);
        for (unsigned j = 0; j < 3; j++)
            assert_null(world_newest(0, j, "k"));
        mount("012");
        assert_served();
    }
}

static void a_waiting_operation_goes_on_when_a_quorum_has_its_volumes(void **)
{
    open_with_value(POOL_PLAIN, "repl:5", "01234");
    world.hosts[3].is_silent = world.hosts[4].is_silent = true;
    start_empty("012", AS_NEW_CLUSTER);
    const uint64_t id = world_submit((struct client_op){.kind = CLIENT_GET}, "k");
    assert_false(world_run(id, world.now_ns + 3000 * MS));
    mount("0");
    world.hosts[3].is_silent = world.hosts[4].is_silent = false;
    assert_true(world_run(id, world.now_ns + 3000 * MS));
    assert_int_equal(world.done.error, AREG_OK);
}

static void a_member_that_replied_after_the_quorum_is_remembered_too(void **)
{
    world_open("repl:3", "012");
    const uint64_t id = world_submit((struct client_op){.kind = CLIENT_PUT}, "k");
    world_exchange((struct voters){0});
    world_exchange(voters_all(2));
    assert_true(world_run(id, world.now_ns));
    start_empty("2", AS_NEW_CLUSTER);
    world.hosts[0].is_silent = true;
    assert_refused(CLIENT_GET);
}

static void a_member_that_is_first_met_in_the_new_cluster_is_not_remembered(void **)
{
    world_open("repl:3", "012");
    world.hosts[2].is_silent = true;
    assert_int_equal(run(CLIENT_PUT), AREG_OK);
    start_empty("012", AS_NEW_CLUSTER);
    world.hosts[2].is_silent = false;
    world.hosts[0].is_silent = world.hosts[1].is_silent = true;
    assert_int_equal(run(CLIENT_GET), AREG_EUNAVAIL);
    world.hosts[0].is_silent = world.hosts[1].is_silent = false;
    assert_refused(CLIENT_GET);
    mount("012");
    world.hosts[2].is_silent = false;
    world.hosts[0].is_silent = true;
    assert_served();
}

static void a_change_of_the_new_cluster_does_not_end_the_refusal(void **)
{
    world_open("repl:3", "012");
    world.hosts[2].is_silent = true;
    assert_int_equal(run(CLIENT_PUT), AREG_OK);
    start_empty("012", AS_NEW_CLUSTER);
    world.hosts[2].is_silent = false;
    assert_refused(CLIENT_GET);
    change(0);
    assert_refused(CLIENT_GET);
    mount("012");
    assert_served();
}

static void a_client_that_has_only_used_a_later_configuration_notices_it_by_probes(void **)
{
    world_open("repl:3", "012");
    change(0);
    assert_served();
    start_empty("012", AS_NEW_CLUSTER);
    assert_refused(CLIENT_GET);
    mount("012");
    assert_served();
}

static void a_clone_refuses_what_its_model_would(void **)
{
    open_with_value(POOL_PLAIN, "repl:3", "012");
    start_empty("012", AS_NEW_CLUSTER);
    struct client *model = world.client;
    const char *const seeds[] = {client_peer_address(model, 0)};
    const struct client_options options = {.random_seed = 2, .inflight_max = 1, .seeds = seeds, .seed_count = 1};
    world.client = client_create(&options, world.now_ns);
    world.told_count = 0;
    assert_int_equal(client_inherit(world.client, model), AREG_OK);
    client_destroy(model);
    assert_refused(CLIENT_GET);
}

/* Host 2 has missed the value. The successor names the new directory of host 0, but that must not vote in c0. */
static void an_early_read_counts_no_foreign_directory_that_the_successor_names(void **)
{
    open_with_value(POOL_DECIDED, "rs:3,1", "012");
    world_hold(0, "01", "missed", tag_of(100), (struct slice){0});
    start_empty("0", AS_NEW_CLUSTER);
    world_install(world_describe(0, "rs:3,1", "034"), "012");
    assert_int_equal(run(CLIENT_PUT), AREG_OK);
    world.hosts[1].is_silent = true;
    const uint64_t id = world_submit((struct client_op){.kind = CLIENT_GET}, "missed");
    world_exchange(voters_all(3)); /* The predecessor replies first. */
    assert_false(world_run(id, world.now_ns + 3000 * MS));
    world.hosts[1].is_silent = false;
    assert_true(world_run(id, world.now_ns + 5000 * MS));
    assert_int_equal(world.done.error, AREG_OK);
}

/* ---------------------------------------------------------------- no false alarm */

static void a_client_that_has_missed_the_rebuild_of_every_host_follows_at_once(void **)
{
    open_with_value(POOL_PLAIN, "repl:3", "012");
    start_empty("0", UNREGISTERED);
    const unsigned first = change(0);
    start_empty("1", UNREGISTERED);
    const unsigned second = change(first);
    start_empty("2", UNREGISTERED);
    const unsigned third = change(second);
    const uint64_t begin_ns = world.now_ns;
    assert_served();
    assert_int_equal(world.done.configuration, third);
    assert_true(world.now_ns < begin_ns + HINT_NS_FIRST);
    world_clear_log();
    world.now_ns += 1000 * MS;
    assert_served();
    assert_int_equal(world_count(0, MESSAGE_READ_CONFIG, 0), 0);
}

static void an_outage_beside_a_host_that_has_lost_its_disk_is_only_an_outage(void **)
{
    open_with_value(POOL_PLAIN, "repl:3", "012");
    start_empty("0", UNREGISTERED);
    assert_served();
    world.hosts[1].is_silent = true;
    assert_int_equal(run(CLIENT_GET), AREG_EUNAVAIL);
    assert_null(strstr(world.done.detail, "new cluster"));
}

static void a_directory_that_never_voted_may_be_followed_by_one_that_does(void **)
{
    world_open("repl:3", "012");
    start_empty("2", UNREGISTERED);
    assert_int_equal(run(CLIENT_PUT), AREG_OK);
    start_empty("2", AS_NEW_CLUSTER);
    world.hosts[0].is_silent = true;
    assert_served();
}

static void a_foreign_directory_counts_once_the_cluster_has_made_it_a_member(void **)
{
    open_with_value(POOL_PLAIN, "repl:3", "012");
    start_empty("012", AS_NEW_CLUSTER);
    assert_refused(CLIENT_GET);
    mount("01");
    change(0);
    world.hosts[0].is_silent = true;
    assert_served();
}

#define CASE(name) cmocka_unit_test_teardown(name, close_all)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(an_emptied_cluster_is_refused_until_its_volumes_are_back),
        CASE(a_waiting_operation_goes_on_when_a_quorum_has_its_volumes),
        CASE(a_member_that_replied_after_the_quorum_is_remembered_too),
        CASE(a_member_that_is_first_met_in_the_new_cluster_is_not_remembered),
        CASE(a_change_of_the_new_cluster_does_not_end_the_refusal),
        CASE(a_client_that_has_only_used_a_later_configuration_notices_it_by_probes),
        CASE(a_clone_refuses_what_its_model_would),
        CASE(an_early_read_counts_no_foreign_directory_that_the_successor_names),
        CASE(a_client_that_has_missed_the_rebuild_of_every_host_follows_at_once),
        CASE(an_outage_beside_a_host_that_has_lost_its_disk_is_only_an_outage),
        CASE(a_directory_that_never_voted_may_be_followed_by_one_that_does),
        CASE(a_foreign_directory_counts_once_the_cluster_has_made_it_a_member),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
