/* Which hosts a client connects to, and what it forgets. */
#include "client/engine/engine.h"
#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

/* A new client, whose only seed has replied with the number of its copy of the map. */
static void greet_seed(uint64_t copy_serial)
{
    static uint8_t encoded[CLUSTER_ENCODED_BYTES_MAX];
    world_open_hosts((struct pool){0}, "repl:3", "012");
    const char *const seeds[] = {world.cluster.hosts[WORLD_HOST_COUNT - 1].address};
    const struct client_options options = {.random_seed = 1, .inflight_max = 1, .seeds = seeds, .seed_count = 1};
    const struct reply hello = {.kind = MESSAGE_HELLO,
                                .hello.copy_serial = copy_serial,
                                .payload =
                                    slice_borrow(encoded, cluster_encode(&world.cluster, encoded, sizeof encoded))};
    world.client = client_create(&options, world.now_ns);
    client_receive(world.client, world.now_ns, 0, &hello);
}

static void with_a_map_only_the_seed_and_the_members_become_peers(void **)
{
    greet_seed(1);
    assert_int_equal(client_peer_count(world.client), 1);
    world_submit((struct client_op){.kind = CLIENT_STAT}, "k");
    assert_int_equal(client_peer_count(world.client), 4);
    world_close();
}

static void a_map_that_a_host_has_announced_is_never_reported_as_absent(void **)
{
    const struct client_op stat = {.kind = CLIENT_STAT, .is_in_shard = true, .shard = MAP_SHARD};
    for (uint64_t copy_serial = 0; copy_serial <= 1; copy_serial++) {
        greet_seed(copy_serial);
        assert_int_equal(world_run(world_submit(stat, MAP_KEY), world.now_ns + 3000 * MS), copy_serial == 0);
        world_close();
    }
}

static void sweep(void)
{
    world.now_ns += 6000 * MS;
    for (unsigned peer_index; client_forget_peer(world.client, world.now_ns, &peer_index);)
        assert_true(peer_index >= client_seed_count(world.client));
}

/* A configuration on three hosts that no other one has. */
static void adopt_new_hosts(uint32_t shard, uint32_t number)
{
    uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
    struct config config = world.configs[0];
    config.shard = shard;
    config.index = number;
    config.parent = config.id;
    for (unsigned i = 0; i < config.member_count; i++) {
        config.members[i].incarnation = 1;
        snprintf(config.members[i].address, sizeof config.members[i].address, "tcp://h%u-%u:1", number, i);
    }
    const uint64_t births = client_peer_births(world.client);
    client_adopt_config(world.client, world.now_ns,
                        slice_borrow(encoded, config_encode(&config, encoded, sizeof encoded)));
    assert_int_equal(client_peer_births(world.client), births + config.member_count);
    sweep();
}

static void a_client_outlasts_thousands_of_hosts(void **)
{
    world_open("repl:3", "012");
    for (uint32_t number = 1; number <= 1000; number++)
        adopt_new_hosts(0, number);
    assert_in_range(client_peer_count(world.client), 4, 20);
    world_close();
}

static void shards_that_were_used_once_do_not_keep_their_hosts_for_ever(void **)
{
    world_open("repl:3", "012");
    for (uint32_t number = 1; number <= 1000; number++)
        adopt_new_hosts(POOL_SHARD_SPAN + number, number);
    assert_in_range(client_peer_count(world.client), 4, HOST_COUNT_MAX);
    world_close();
}

static unsigned allocated_slot_count(void)
{
    unsigned count = 0;
    for (uint32_t slot = 0; slot < world.client->slot_count; slot++)
        count += world.client->operations[slot]->id != 0;
    return count;
}

static void a_sweep_frees_the_slots_of_a_burst(void **)
{
    enum { BURST_COUNT = 100 };
    world_open("repl:3", "012");
    const struct client_op get = {.kind = CLIENT_GET, .deadline_ns = world.now_ns + 60000 * MS};
    for (unsigned i = 0; i < BURST_COUNT; i++)
        world_submit(get, "k");
    world_settle();
    while (client_next_done(world.client, &world.done))
        world_drop();
    const uint64_t id = world_submit(get, "k");
    assert_int_equal(allocated_slot_count(), BURST_COUNT);
    sweep();
    assert_int_equal(allocated_slot_count(), 1);
    assert_true(world_run(id, world.now_ns + 1000 * MS));
    sweep();
    assert_int_equal(allocated_slot_count(), 0);
    assert_int_equal(world_do(get, "k"), AREG_ENOTFOUND);
    world_close();
}

static void a_sweep_keeps_the_slot_of_an_operation_that_was_cancelled_before_its_requests(void **)
{
    world_open("repl:3", "012");
    const struct client_op get = {.kind = CLIENT_GET};
    assert_int_equal(client_cancel(world.client, world.now_ns, world_submit(get, "k")), AREG_OK);
    assert_true(client_next_done(world.client, &world.done));
    sweep();
    assert_int_equal(allocated_slot_count(), 1);
    assert_int_equal(world_do(get, "k"), AREG_ENOTFOUND);
    world_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(with_a_map_only_the_seed_and_the_members_become_peers),
        cmocka_unit_test(a_map_that_a_host_has_announced_is_never_reported_as_absent),
        cmocka_unit_test(a_client_outlasts_thousands_of_hosts),
        cmocka_unit_test(shards_that_were_used_once_do_not_keep_their_hosts_for_ever),
        cmocka_unit_test(a_sweep_frees_the_slots_of_a_burst),
        cmocka_unit_test(a_sweep_keeps_the_slot_of_an_operation_that_was_cancelled_before_its_requests),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
