/* The stat with which a repair completes a value. */
#include "server/tasks/repair.h"

#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct slice value;

static int open_world(void **state)
{
    (void)state;
    value = value_of(1, 100);
    world_open_pool((struct pool){.kind = POOL_TRANSACTIONAL, .delta = 8}, "repl:3", "012");
    return 0;
}

static int close_world(void **state)
{
    (void)state;
    world_close();
    slice_unref(&value);
    return 0;
}

static enum areg_error complete(uint32_t shard)
{
    const struct post post = {.shard = shard};
    struct repair repair;
    repair_init(&repair, &post, slice_copy(slice_borrow("k", 1)), LACK_MISSING);
    repair.step = REPAIR_COMPLETE;
    assert_true(repair_submit(&repair, world.client, world.now_ns));
    assert_true(world_run(repair.id, world.now_ns + 20000 * MS));
    repair_fini(&repair);
    return world.done.error;
}

static void the_stat_is_for_the_shard_of_the_repair_whatever_the_cluster_file_gives_the_key(void **state)
{
    (void)state;
    enum { SHARD_OF_A_LATER_POOL = 4096 };
    assert_int_equal(world_do((struct client_op){.kind = CLIENT_PUT, .access.value = value}, "k"), AREG_OK);
    assert_int_equal(complete(0), AREG_OK);
    assert_int_not_equal(complete(SHARD_OF_A_LATER_POOL), AREG_OK);
}

static void the_stat_does_not_wait_for_a_transaction(void **state)
{
    (void)state;
    const struct client_op lock = {.kind = CLIENT_PUT,
                                   .access = {.value = value,
                                              .is_conditional = true,
                                              .is_on_version = true,
                                              .has_visible_tag = true,
                                              .intent = {.timer_ms = 1000, .was_absent = true}}};
    assert_int_equal(world_do(lock, "k"), AREG_OK);
    assert_int_equal(complete(0), AREG_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_stat_is_for_the_shard_of_the_repair_whatever_the_cluster_file_gives_the_key,
                                        open_world, close_world),
        cmocka_unit_test_setup_teardown(the_stat_does_not_wait_for_a_transaction, open_world, close_world),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
