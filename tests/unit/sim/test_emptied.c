/* All members of a pool of the cluster file start with empty disks. Other hosts remember their former disks. */
#include "calm.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { CLIENT };

static void empty_members(struct calm *calm, const struct pool *pool)
{
    for (unsigned i = 0; i < pool->code.n; i++)
        calm_crash_host(calm, pool->member_hosts[i]);
    for (unsigned i = 0; i < pool->code.n; i++) {
        calm->sim->hosts[pool->member_hosts[i]].is_lost = true;
        host_renew(calm->sim, pool->member_hosts[i]);
    }
    calm_idle(calm, 10 * SECOND);
}

static enum areg_error outcome(struct calm *calm, enum client_op_kind kind, uint32_t key_index)
{
    const size_t value_bytes = kind == CLIENT_PUT ? 100 : 0;
    return calm_await(calm, calm_begin_within(calm, CLIENT, kind, key_index, value_bytes, 10 * SECOND))->error;
}

static void assert_refuses_also_after_a_restart(struct calm *calm, const struct pool *pool, uint32_t key_index)
{
    assert_int_equal(outcome(calm, CLIENT_GET, key_index), AREG_EUNAVAIL);
    for (uint32_t i = 0; i < calm->sim->host_count; i++)
        if (host_is_up(calm->sim, i))
            calm_crash_host(calm, i);
    for (unsigned i = 0; i < pool->code.n; i++)
        calm_start_host(calm, pool->member_hosts[i]);
    assert_int_equal(outcome(calm, CLIENT_GET, key_index), AREG_EUNAVAIL);
    assert_int_equal(outcome(calm, CLIENT_PUT, key_index), AREG_EUNAVAIL);
}

/* The seed chooses the second pool, which has key 1. */
static void a_pool_does_not_serve_as_a_new_one_beside_a_wider_pool(void **)
{
    enum { WIDTH_MAX = 3 };
    unsigned widths = 0; /* bitmap of those that were tried */
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct calm calm;
        calm_init(&calm, &(struct calm_options){
                             .code = "repl:5", .seed = seed, .pool_count = 2, .key_count = 2, .has_repairs = true});
        const struct pool *pool = &calm.sim->cluster.pools[1];
        if (pool->code.n <= WIDTH_MAX && !(widths >> pool->code.n & 1)) {
            widths |= 1U << pool->code.n;
            assert_int_equal(outcome(&calm, CLIENT_PUT, 1), AREG_OK);
            empty_members(&calm, pool);
            assert_refuses_also_after_a_restart(&calm, pool, 1);
        }
        sim_destroy(calm.sim);
    }
    assert_true(widths >> WIDTH_MAX & 1);
}

static void a_pool_does_not_serve_as_a_new_one_beside_hosts_with_the_map(void **)
{
    struct calm calm;
    calm_init(&calm, &(struct calm_options){
                         .code = "repl:3", .seed = 1, .host_count = 6, .reconfigurer_count = 1, .editor_count = 1});
    assert_int_equal(outcome(&calm, CLIENT_PUT, 0), AREG_OK);
    assert_int_equal(editors_run(calm.sim, &(struct sim_edit){.kind = EDIT_PAUSE}), AREG_OK);
    calm_idle(&calm, 5 * SECOND);
    const struct pool *pool = &calm.sim->cluster.pools[0];
    empty_members(&calm, pool);
    assert_refuses_also_after_a_restart(&calm, pool, 0);
    sim_destroy(calm.sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pool_does_not_serve_as_a_new_one_beside_a_wider_pool),
        cmocka_unit_test(a_pool_does_not_serve_as_a_new_one_beside_hosts_with_the_map),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
