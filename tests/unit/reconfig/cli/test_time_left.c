/* The time left that commands show while hosts move registers. */
#include "reconfig/cli/time_left.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct work_done done_at(uint64_t seconds, unsigned shard_count, uint64_t register_count)
{
    return (struct work_done){seconds * UINT64_C(1000000000), shard_count, register_count, 0};
}

static void empty_shards_that_have_ended_at_once_do_not_count_as_speed(void **)
{
    const struct work_total total = {.shard_count = 53, .register_count = 35};
    assert_int_equal(time_left_s(done_at(1, 29, 2), done_at(7, 36, 7), total), 15);
    assert_int_equal(time_left_s(done_at(1, 29, 2), done_at(2, 29, 2), total), 0);
}

static void work_from_before_the_command_does_not_count_as_speed(void **)
{
    const struct work_total total = {.shard_count = 6, .register_count = 750};
    assert_int_equal(time_left_s(done_at(1, 0, 300), done_at(3, 0, 400), total), 8);
    assert_int_equal(time_left_s(done_at(1, 0, 300), done_at(8, 1, 640), total), 3);
}

static void without_a_valid_estimate_of_the_registers_only_shards_count(void **)
{
    assert_int_equal(time_left_s(done_at(1, 0, 0), done_at(4, 2, 900), (struct work_total){5, 0}), 5);
    assert_int_equal(time_left_s(done_at(1, 0, 0), done_at(4, 2, 900), (struct work_total){5, 800}), 5);
    assert_int_equal(time_left_s(done_at(1, 0, 0), done_at(4, 0, 900), (struct work_total){5, 800}), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(empty_shards_that_have_ended_at_once_do_not_count_as_speed),
        cmocka_unit_test(work_from_before_the_command_does_not_count_as_speed),
        cmocka_unit_test(without_a_valid_estimate_of_the_registers_only_shards_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
