/* Clusters with more hosts than their code needs. AREG_TEST_SLOW=1 runs the largest that is allowed. */
#include "calm.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static void use_keys(struct calm *calm, enum client_op_kind kind)
{
    const struct sim_pool_record *record = &calm->sim->maps.pools[0];
    for (uint32_t i = 0; i < record->key_count; i += SIM_DEPTH_MAX) {
        const uint32_t first = calm->sim->op_count;
        for (uint32_t j = i; j < i + SIM_DEPTH_MAX && j < record->key_count; j++)
            calm_begin(calm, 0, kind, record->key_first + j, 3000);
        for (uint32_t j = first; j < calm->sim->op_count; j++)
            assert_int_equal(calm_await(calm, j)->error, AREG_OK);
    }
}

/* The shards that have the host as a member, and all others that have changed. */
static void count_shards(const struct sim *sim, uint32_t host_index, unsigned *member_count, unsigned *changed_count)
{
    *member_count = *changed_count = 0;
    for (uint32_t i = 0; i < sim->sequences.count; i++) {
        const struct sequence *sequence = sequence_at(sim, i);
        *member_count += sequence_member(sim->configs[sequence->numbers[0]], host_index) >= 0;
        *changed_count += sequence->count - 1;
    }
}

static void lose_a_host(unsigned host_count, uint16_t shard_count)
{
    struct calm calm;
    calm_init(&calm, &(struct calm_options){
                         .code = "rs:5,3", .host_count = host_count, .reconfigurer_count = 1, .editor_count = 1});
    struct sim *sim = calm.sim;
    const struct pool pool = {.name = "large", .code = code_plain(5, 3), .delta = 1, .shard_count = shard_count};
    const uint32_t victim = host_count - 1;
    editors_run(sim, &(struct sim_edit){.kind = EDIT_CREATE_POOL, .pool = pool});
    assert_string_equal(calm.report.why, "");
    assert_string_equal(sim->editors[0].detail, "");
    pools_use(sim, 0, pool.name);
    while (sim->clients[0].binding.is_finding)
        calm_idle(&calm, MS);
    use_keys(&calm, CLIENT_PUT);

    const uint64_t lost_ns = sim->now_ns;
    calm_crash_host(&calm, victim);
    sim->hosts[victim].is_lost = true;
    assert_int_equal(editors_run(sim, &(struct sim_edit){.kind = EDIT_REMOVE_HOST, .host_index = victim}), AREG_OK);
    use_keys(&calm, CLIENT_PUT);
    editors_await_hosts(sim);
    assert_string_equal(calm.report.why, "");
    assert_int_equal(sim->maps.latest->host_count, host_count - 1);
    unsigned member_count;
    unsigned changed_count;
    count_shards(sim, victim, &member_count, &changed_count);
    printf("%u hosts, %u shards: the lost host was a member of %u; %u changes; it has left the map after %.1f s\n",
           host_count, sim->sequences.count - 1, member_count, changed_count, (double)(sim->now_ns - lost_ns) / 1e9);
    assert_in_range(changed_count, member_count, member_count + member_count / 4 + 1);
    use_keys(&calm, CLIENT_GET);
    calm_fini(&calm);
}

static void a_lost_host_is_rebuilt_by_changing_only_its_shards(void **)
{
    if (secure_getenv("AREG_TEST_SLOW"))
        lose_a_host(HOST_COUNT_MAX, MAP_SHARD_COUNT_MAX - 1);
    else
        lose_a_host(20, 63);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lost_host_is_rebuilt_by_changing_only_its_shards),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
