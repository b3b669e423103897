/* The stat with which a repair completes a value, and the pace of surveys. */
#include "server/tasks/repair.h"

#include "server/tasks/survey.h"
#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct slice value;

static int open_world(void **)
{
    value = value_of(1, 100);
    world_open_pool((struct pool){.kind = POOL_TRANSACTIONAL, .delta = 8}, "repl:3", "012");
    return 0;
}

static int close_world(void **)
{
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

static void the_stat_is_for_the_shard_of_the_repair_whatever_the_cluster_file_gives_the_key(void **)
{
    enum { SHARD_OF_A_LATER_POOL = 4096 };
    assert_int_equal(world_do((struct client_op){.kind = CLIENT_PUT, .access.value = value}, "k"), AREG_OK);
    assert_int_equal(complete(0), AREG_OK);
    assert_int_not_equal(complete(SHARD_OF_A_LATER_POOL), AREG_OK);
}

static void the_stat_does_not_wait_for_a_transaction(void **)
{
    const struct client_op lock = {.kind = CLIENT_PUT,
                                   .access = {.value = value,
                                              .is_conditional = true,
                                              .is_on_version = true,
                                              .has_visible_tag = true,
                                              .intent = {.timer_ms = 1000, .was_absent = true}}};
    assert_int_equal(world_do(lock, "k"), AREG_OK);
    assert_int_equal(complete(0), AREG_OK);
}

static void the_surveys_of_a_host_take_turns_after_a_long_page(void **)
{
    const struct post post = {.code = code_plain(3, 1), .descriptor = world.descriptors[0]};
    const uint64_t begin_ns = world.now_ns;
    struct survey_pace pace = {0};
    struct survey surveys[3];
    for (unsigned i = 0; i < 3; i++)
        survey_begin(&surveys[i], &pace);
    survey_done(&surveys[0], &post, begin_ns + MS, &(struct client_done){.begin_ns = begin_ns});
    assert_true(survey_due_ns(&surveys[1]) <= begin_ns);
    survey_done(&surveys[0], &post, begin_ns + MS, &(struct client_done){.begin_ns = begin_ns, .has_more = true});
    assert_int_equal(survey_due_ns(&surveys[1]), begin_ns + 4 * MS);
    assert_true(survey_submit(&surveys[1], &post, world.client, begin_ns + 4 * MS, SECOND));
    assert_int_equal(survey_due_ns(&surveys[2]), begin_ns + 7 * MS);
    for (unsigned i = 0; i < 3; i++)
        survey_fini(&surveys[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_stat_is_for_the_shard_of_the_repair_whatever_the_cluster_file_gives_the_key,
                                        open_world, close_world),
        cmocka_unit_test_setup_teardown(the_stat_does_not_wait_for_a_transaction, open_world, close_world),
        cmocka_unit_test_setup_teardown(the_surveys_of_a_host_take_turns_after_a_long_page, open_world, close_world),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
