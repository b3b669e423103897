/* Which hosts a client connects to, and which it forgets. */
#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static void only_the_seed_and_the_members_become_peers(void **state)
{
    (void)state;
    world_open("repl:3", "012");
    assert_int_equal(client_peer_count(world.client), 1);
    assert_int_equal(world_do((struct client_op){.kind = CLIENT_STAT}, "k"), AREG_ENOTFOUND);
    assert_int_equal(client_peer_count(world.client), 4);
    world_close();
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
    world.now_ns += 6000 * MS;
    for (unsigned peer_index; client_forget_peer(world.client, world.now_ns, &peer_index);)
        assert_true(peer_index >= client_seed_count(world.client));
}

static void a_client_outlasts_thousands_of_hosts(void **state)
{
    (void)state;
    world_open("repl:3", "012");
    for (uint32_t number = 1; number <= 1000; number++)
        adopt_new_hosts(0, number);
    assert_in_range(client_peer_count(world.client), 4, 10);
    world_close();
}

static void shards_that_were_used_once_do_not_keep_their_hosts_for_ever(void **state)
{
    (void)state;
    world_open("repl:3", "012");
    for (uint32_t number = 1; number <= 1000; number++)
        adopt_new_hosts(POOL_SHARD_SPAN + number, number);
    assert_in_range(client_peer_count(world.client), 4, HOST_COUNT_MAX);
    world_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_seed_and_the_members_become_peers),
        cmocka_unit_test(a_client_outlasts_thousands_of_hosts),
        cmocka_unit_test(shards_that_were_used_once_do_not_keep_their_hosts_for_ever),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
