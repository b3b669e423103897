/* The rules of the runner, shown with the transfer and with SETTLE. */
#include "working_host.h"

#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void a_task_that_waits_for_the_writer_sleeps_and_holds_up_no_other(void **)
{
    uint64_t token;
    struct reply reply;
    open_worker("repl:3", "repl:3");
    hold(300, 10);
    give(UINT32_MAX, false, 0);
    records = false;
    run_for(1000 * MS);
    assert_true(wake_ns_of_tasks() > world.now_ns);
    const struct request request = {.kind = MESSAGE_SETTLE, .key = slice_borrow("k", 1), .settle.goal = SETTLE_TAG};
    assert_int_equal(tasks_request(tasks, world.now_ns, 7, &request), AREG_OK);
    run_for(100 * MS);
    assert_true(next_reply(&token, &reply));
    assert_int_equal(token, 7);
    assert_true(moved_count(300) < 300);
    close_worker();
}

static void no_task_of_a_fenced_host_runs(void **)
{
    open_worker("repl:3", "repl:3");
    give(UINT32_MAX, false, 0);
    const struct task_turn fenced = {.is_fenced = true, .now_ns = world.now_ns};
    const unsigned room = client_room(world.client);
    tasks_step(tasks, &fenced, world.client);
    assert_int_equal(client_room(world.client), room);
    assert_int_equal(tasks_wake_ns(tasks, &fenced), UINT64_MAX);
    step_tasks();
    assert_true(client_room(world.client) < room);
    close_worker();
}

static void a_last_note_that_the_writer_has_dropped_is_repeated_after_a_load(void **)
{
    struct request note;
    open_worker("repl:3", "repl:3");
    hold(10, 10);
    give(0xff, false, 0);
    records = false;
    run_for(1000 * MS);
    assert_true(next_note(&note));
    records = true;
    run_for(1000 * MS);
    assert_int_equal(note_count, 0);
    load();
    run_for(1000 * MS);
    assert_int_equal(note_count, 1);
    assert_int_equal(notes[0].parts, 0xff);
    close_worker();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_task_that_waits_for_the_writer_sleeps_and_holds_up_no_other),
        cmocka_unit_test(no_task_of_a_fenced_host_runs),
        cmocka_unit_test(a_last_note_that_the_writer_has_dropped_is_repeated_after_a_load),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
