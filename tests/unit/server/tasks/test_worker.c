/*
 * The worker, with a real engine and fake hosts: which registers it moves, its progress reports, its rate limit,
 * failures and restarts.
 */
#include "working_host.h"

#include "server/tasks/listing_limit.h"
#include "server/tasks/move_limit.h"
#include "tests/unit/fixture/world.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- the host */

static struct transfer_progress stored_progress(void)
{
    struct stored_transfer stored;
    struct store_txn *txn = begin(STORE_READ);
    assert_int_equal(store_transfer_get(txn, slot, &stored), AREG_OK);
    store_abort(txn);
    return stored.progress;
}

/* ---------------------------------------------------------------- registers */

static unsigned count_in(uint32_t parts, unsigned count)
{
    char text[16];
    unsigned in = 0;
    for (unsigned i = 0; i < count; i++)
        in += is_in(parts, key_of(i, text));
    return in;
}

/* ---------------------------------------------------------------- what it moves */

static void it_moves_the_registers_of_its_parts_and_no_others(void **)
{
    struct random_source random = test_random();
    enum { COUNT = 600 };
    for (unsigned i = 0; i < 4; i++) {
        const uint32_t parts = i == 0 ? UINT32_MAX : i == 1 ? 1 : (uint32_t)random_next(&random) | 2;
        open_worker("rs:3,2", "repl:3");
        hold(COUNT, 40);
        give(parts, false, 0);
        run(FOREVER);
        assert_moved(parts, COUNT, 40);
        const struct transfer_progress progress = stored_progress();
        assert_int_equal(progress.parts_moved, parts);
        assert_int_equal(progress.register_count, count_in(parts, COUNT));
        /* Fragments of half a value came on three pages; two copies went, and one stayed here. */
        assert_int_equal(world_count(0, MESSAGE_GET_DATA, -1), 0);
        assert_int_equal(progress.bytes, (3 * 20 + 2 * 40) * count_in(parts, COUNT));
        assert_true(wake_ns_of_tasks() > world.now_ns + CONFIG_POLL_NS / 2); /* the poll's */
        close_worker();
    }
}

static void it_says_how_far_it_is_page_by_page_in_order(void **)
{
    enum { COUNT = 1400 };
    open_worker("repl:3", "repl:3");
    hold(COUNT, 10);
    give(0x0f0f0f0f, false, 0);
    run(FOREVER);
    assert_true(note_count >= 3);
    uint64_t register_count = 0;
    for (unsigned i = 0; i < note_count; i++) {
        assert_int_equal(notes[i].parts, 0x0f0f0f0f);
        assert_int_equal(notes[i].after[0] == 0, i + 1 == note_count);
        assert_true(i == 0 || i + 1 == note_count || strcmp(notes[i - 1].after, notes[i].after) < 0);
        register_count += notes[i].register_count;
    }
    assert_int_equal(register_count, count_in(0x0f0f0f0f, COUNT));
    close_worker();
}

static void a_page_is_noted_before_the_next_one_is_moved(void **)
{
    open_worker("repl:3", "repl:3");
    hold(600, 10);
    give(UINT32_MAX, false, 0);
    records = false; /* the writer is slow */
    run_for(1000 * MS);
    assert_int_equal(world_count(0, MESSAGE_LIST_KEYS, 0), 2 * 3); /* each member lists one page ahead */
    assert_int_equal(moved_count(600), 256);
    const unsigned moved = moved_count(600);
    run_for(1000 * MS);
    assert_int_equal(moved_count(600), moved);
    records = true;
    run(FOREVER);
    assert_moved(UINT32_MAX, 600, 10);
    close_worker();
}

static void what_is_given_later_is_moved_in_a_pass_of_its_own(void **)
{
    open_worker("repl:3", "repl:3");
    hold(300, 10);
    give(0xff, false, 20000); /* slowly */
    run_for(10 * MS);
    give(0xff00, false, 0);
    run(FOREVER);
    assert_moved(0xffff, 300, 10);
    assert_int_equal(stored_progress().parts_moved, 0xffff);
    /* And after it had been done with all. */
    give(0xffff0000, false, 0);
    run(FOREVER);
    assert_moved(UINT32_MAX, 300, 10);
    close_worker();
}

static void no_registers_at_all_are_moved_at_once(void **)
{
    open_worker("repl:3", "repl:3");
    give(UINT32_MAX, false, 0);
    run(FOREVER);
    assert_int_equal(note_count, 1);
    assert_int_equal(stored_progress().parts_moved, UINT32_MAX);
    close_worker();
}

struct latency {
    uint64_t least_ns;
    uint64_t each_ns; /* that each concurrent move adds */
};

/* Move these parts as a job of their own. Returns the peak number of concurrent moves. */
static unsigned most_in_job(uint32_t parts, struct latency latency)
{
    give(parts, false, 0);
    unsigned most = 0;
    for (unsigned i = 0; i < 100000 && (stored_progress().parts_moved & parts) == 0; i++) {
        const unsigned busy = 256 - client_room(world.client);
        most = busy > most ? busy : most;
        world.now_ns += busy > 0 ? latency.least_ns + busy * latency.each_ns : 0;
        turn();
    }
    return most;
}

static unsigned most_at_once(size_t value_bytes, uint64_t each_ns)
{
    enum { COUNT = 600 };
    open_worker("repl:3", "repl:3");
    hold(COUNT, value_bytes);
    const unsigned most = most_in_job(UINT32_MAX, (struct latency){.each_ns = each_ns});
    assert_moved(UINT32_MAX, COUNT, value_bytes);
    close_worker();
    return most;
}

static void many_are_on_their_way_at_once_unless_that_makes_them_wait(void **)
{
    enum { LARGE = LISTED_VALUE_BYTES_MAX + 1 };
    assert_int_equal(most_at_once(LARGE, 0), TRANSFER_INFLIGHT_MAX);
    assert_in_range(most_at_once(LARGE, MS / 2), MOVE_COUNT_FIRST, TRANSFER_INFLIGHT_MAX / 2);
    assert_in_range(most_at_once(LARGE, 20 * MS), 2, 16);
    assert_in_range(most_at_once(LARGE, 1000 * MS), 2, 16);
    assert_int_equal(most_at_once(10, 0), TRANSFER_BATCH_MAX);
    assert_in_range(most_at_once(10, 1000 * MS), 2, TRANSFER_BATCH_MAX / 2);
}

/* Like the shards of a pool, each of which is a job. */
static void many_short_jobs_make_moves_wait_no_more_than_one_long_job(void **)
{
    enum { COUNT = 1500, LARGE = LISTED_VALUE_BYTES_MAX + 1 };
    open_worker("repl:3", "repl:3");
    hold(COUNT, LARGE);
    for (unsigned part = 0; part < TRANSFER_PART_COUNT; part++)
        assert_in_range(most_in_job(UINT32_C(1) << part, (struct latency){.each_ns = 20 * MS}), 2, 16);
    assert_moved(UINT32_MAX, COUNT, LARGE);
    close_worker();
}

static void a_change_with_distant_hosts_is_not_slowed_by_an_earlier_one_with_near_hosts(void **)
{
    enum { COUNT = 600, LARGE = LISTED_VALUE_BYTES_MAX + 1 };
    open_worker("repl:3", "repl:3");
    hold(COUNT, LARGE);
    most_in_job(1, (struct latency){.least_ns = MS});
    run_for(MOVE_PAUSE_NS + MS);
    const struct latency distant = {.least_ns = 45 * MS, .each_ns = MS};
    assert_int_equal(most_in_job(~UINT32_C(1), distant), TRANSFER_INFLIGHT_MAX);
    assert_moved(UINT32_MAX, COUNT, LARGE);
    close_worker();
}

static void a_pool_with_distant_hosts_is_not_slowed_by_one_with_near_hosts(void **)
{
    struct move_limit limit = move_limit_begin();
    move_limit_note_transfer(&limit, 0);
    move_limit_note_move(&limit, 0, MS);
    move_limit_note_transfer(&limit, POOL_SHARD_SPAN);
    for (uint64_t i = 1; i <= (uint64_t)MOVE_COUNT_PER_RISE * TRANSFER_INFLIGHT_MAX; i++)
        move_limit_note_move(&limit, i * MS, (i + 200) * MS);
    assert_int_equal(limit.count, TRANSFER_INFLIGHT_MAX);
}

static void note_moves(struct move_limit *limit, unsigned count, uint64_t took_ns)
{
    for (unsigned i = 0; i < count; i++)
        move_limit_note_move(limit, limit->end_ns, limit->end_ns + took_ns);
}

static void moves_have_queued_at_a_multiple_of_the_fastest_ones_however_near_the_hosts_are(void **)
{
    for (uint64_t fast_ns = MS / 10; fast_ns <= 10 * MS; fast_ns *= 10) {
        struct move_limit limit = move_limit_begin();
        note_moves(&limit, 1, fast_ns);
        note_moves(&limit, 300, 4 * fast_ns);
        assert_int_equal(limit.count, TRANSFER_INFLIGHT_MAX);
        note_moves(&limit, 300, 4 * fast_ns + 1);
        assert_int_equal(limit.count, MOVE_COUNT_FIRST);
    }
}

static void one_move_without_a_flush_does_not_slow_the_others(void **)
{
    struct move_limit limit = move_limit_begin();
    note_moves(&limit, 10, 10 * MS);
    note_moves(&limit, 1, MS / 10);
    note_moves(&limit, 300, 10 * MS);
    assert_int_equal(limit.count, TRANSFER_INFLIGHT_MAX);
}

static void only_overloaded_hosts_get_one_move_at_a_time(void **)
{
    struct move_limit limit = move_limit_begin();
    note_moves(&limit, 1, MS);
    note_moves(&limit, 300, 53 * MS);
    assert_int_equal(limit.count, 1);
    note_moves(&limit, 300, 52 * MS);
    assert_int_equal(limit.count, MOVE_COUNT_FIRST);
}

static void a_third_listing_waits_until_another_one_has_ended_or_is_late(void **)
{
    struct listing_limit limit = {0};
    listing_limit_note_begin(&limit, MS);
    assert_int_equal(listing_limit_free_ns(&limit, 0), 0);
    listing_limit_note_begin(&limit, MS);
    assert_int_equal(listing_limit_free_ns(&limit, 0), MS + LISTING_LATE_NS);
    listing_limit_note_end(&limit, MS);
    assert_int_equal(listing_limit_free_ns(&limit, 0), 0);
    listing_limit_note_begin(&limit, 2 * MS);
    listing_limit_note_begin(&limit, MS + LISTING_LATE_NS);
    listing_limit_note_end(&limit, MS); /* The late one has lost its place already. */
    assert_int_equal(listing_limit_free_ns(&limit, 0), 2 * MS + LISTING_LATE_NS);
}

static void listings_are_rare_while_two_other_jobs_have_keys_that_wait(void **)
{
    struct listing_limit limit = {0};
    listing_limit_note_begin(&limit, MS);
    listing_limit_note_end(&limit, MS);
    assert_int_equal(listing_limit_free_ns(&limit, 1), 0);
    assert_int_equal(listing_limit_free_ns(&limit, 2), MS + LISTING_RARE_NS);
}

/* How long a worker with these parts takes, if each batch takes 10 ms. */
static uint64_t batches_ns(uint32_t parts, unsigned count)
{
    open_worker("repl:3", "repl:3");
    hold(count, 10);
    give(parts, false, 0);
    for (unsigned i = 0; i < 100000 && stored_progress().parts_moved == 0; i++) {
        const bool has_worked = turn();
        world.now_ns += client_room(world.client) < 256 - 1 ? 10 * MS : has_worked ? 0 : MS;
    }
    assert_moved(parts, count, 10);
    const uint64_t took_ns = world.now_ns - START_NS;
    close_worker();
    return took_ns;
}

static void one_of_several_workers_rests_between_its_batches(void **)
{
    assert_in_range(batches_ns(UINT32_MAX, 500), 20 * MS, 65 * MS);
    assert_in_range(batches_ns(0xff, 2000), 70 * MS, 240 * MS);
}

/* ---------------------------------------------------------------- how fast */

static void paused_it_does_nothing_until_it_is_resumed(void **)
{
    open_worker("repl:3", "repl:3");
    hold(300, 10);
    give(UINT32_MAX, true, 0);
    run_for(5000 * MS);
    assert_int_equal(world_count(0, MESSAGE_LIST_KEYS, -1), 0);
    give(0, false, 1000);
    run_for(200 * MS);
    give(0, true, 0);
    run_for(100 * MS); /* what was under way comes to its end */
    const unsigned moved = moved_count(300);
    assert_in_range(moved, 1, 299);
    run_for(5000 * MS);
    assert_int_equal(moved_count(300), moved);
    give(0, false, 0);
    run(FOREVER);
    assert_moved(UINT32_MAX, 300, 10);
    close_worker();
}

static void it_keeps_the_pace(void **)
{
    /* A copy comes, and two go on: 30000 bytes for each register. */
    enum { COUNT = 100, EACH = 30000 };
    static const uint64_t rates[] = {10000, 400000, 4000000};
    for (unsigned i = 0; i < sizeof rates / sizeof rates[0]; i++) {
        open_worker("repl:3", "repl:3");
        hold(COUNT, EACH / 3);
        give(UINT32_MAX, false, rates[i]);
        run(FOREVER);
        assert_moved(UINT32_MAX, COUNT, EACH / 3);
        const uint64_t took_ns = notes[note_count - 1].at_ns - START_NS;
        const uint64_t ideal_ns = (uint64_t)COUNT * EACH * 1000 * MS / rates[i];
        /* A few may leave before it is known how large they are. */
        assert_in_range(took_ns, ideal_ns * 8 / 10, ideal_ns * 12 / 10);
        close_worker();
    }
}

static void a_very_slow_pace_is_slow_and_no_standstill(void **)
{
    open_worker("repl:3", "repl:3");
    hold(20, 10); /* 40 bytes each */
    give(UINT32_MAX, false, 100);
    run(START_NS + 60000 * MS);
    assert_moved(UINT32_MAX, 20, 10);
    assert_true(world.now_ns > START_NS + 4000 * MS);
    close_worker();
}

static void the_pace_is_the_same_however_often_it_is_called(void **)
{
    open_worker("repl:3", "repl:3");
    hold(400, 10); /* 40 bytes each */
    give(UINT32_MAX, false, 20000);
    const uint64_t begun_ns = world.now_ns;
    while (stored_progress().parts_moved == 0 && world.now_ns < begun_ns + 3000 * MS) {
        while (turn())
            continue;
        world.now_ns += 20000; /* other things happen all the time */
        world_tick();
    }
    assert_moved(UINT32_MAX, 400, 10);
    close_worker();
}

/* ---------------------------------------------------------------- failures */

static void a_lost_register_is_tried_again_after_all_others_are_moved(void **)
{
    open_worker("repl:3", "repl:3");
    hold(300, 10);
    world_damage(0, "012", "k00010");
    give(UINT32_MAX, false, 0);
    run_for(1000 * MS);
    const unsigned from = world.log_count;
    run_for(10000 * MS);
    /* The stored position stays before the lost register. */
    assert_int_equal(stored_progress().register_count, 299);
    assert_int_equal(stored_progress().stuck_count, 1);
    assert_int_equal(stored_progress().parts_moved, 0);
    const struct task_effect *stuck = next_effect(TASK_EFFECT_LOG);
    assert_non_null(stuck);
    assert_ptr_equal(strstr(stuck->text, "1 register of shard 0 cannot be moved"), stuck->text);
    assert_non_null(strstr(stuck->text, "the first is \"k00010\""));
    assert_non_null(strstr(stuck->text, error_name(AREG_ECORRUPT)));
    assert_null(next_effect(TASK_EFFECT_LOG));
    assert_null(world_newest(target, 3, "k00010"));
    assert_int_equal(moved_count(300), 299);
    /* Only that register is retried, with backoff. */
    assert_int_equal(world_count(0, MESSAGE_LIST_KEYS, 0), 2 * 3);
    assert_in_range(world_count(from, MESSAGE_GET_DATA, 0) / 3, 3, 80);
    assert_int_equal(world_count(from, MESSAGE_PUT_DATA, (int)target), 0);
    world_damage(0, "012", "k00010");
    run(FOREVER);
    assert_moved(UINT32_MAX, 300, 10);
    assert_int_equal(stored_progress().parts_moved, UINT32_MAX);
    assert_int_equal(stored_progress().stuck_count, 0);
    close_worker();
}

static void after_a_restart_it_goes_on_from_the_last_note_with_all_that_it_was_given(void **)
{
    enum { COUNT = 1400 };
    for (unsigned is_late = 0; is_late <= 1; is_late++) {
        open_worker("repl:3", "repl:3");
        hold(COUNT, 10);
        give(0xffff, false, 0);
        while (note_count < 2)
            turn();
        char after[16];
        snprintf(after, sizeof after, "%s", notes[1].after);
        assert_true(after[0] != 0);
        /* In the middle of the first pass it is given more: before it stops, or in the meantime. */
        if (!is_late)
            give(0xff0000, false, 0);
        stop_worker();
        world_clear_log();
        start_worker();
        if (is_late)
            give(0xff0000, false, 0);
        run(FOREVER);
        assert_moved(0xffffff, COUNT, 10);
        assert_int_equal(stored_progress().parts_moved, 0xffffff);
        /* The first pass went on from there: nothing of the first parts was moved again. */
        for (unsigned i = 0; i < world.log_count; i++) {
            const struct logged *logged = &world.log[i];
            char key[16] = {0};
            if (logged->kind != MESSAGE_PUT_DATA)
                continue;
            memcpy(key, logged->key.at, logged->key.bytes);
            assert_true(strcmp(key, after) > 0 || is_in(0xff0000, key));
        }
        assert_int_equal(world.log[0].kind, MESSAGE_LIST_KEYS);
        assert_memory_equal(world.log[0].key.at, after, strlen(after));
        close_worker();
    }
}

static void without_the_cluster_it_waits(void **)
{
    open_worker("repl:3", "repl:3");
    hold(10, 10);
    /* An engine that has not heard of the cluster yet. */
    struct client *known = world.client;
    static const char *const seeds[] = {"tcp://10.0.0.1:1"};
    const struct client_options options = {.random_seed = 2, .inflight_max = 256, .seeds = seeds, .seed_count = 1};
    world.client = client_create(&options, world.now_ns);
    world.told_count = 0;
    for (unsigned i = 0; i < WORLD_HOST_COUNT; i++)
        world.hosts[i].is_silent = true;
    give(UINT32_MAX, false, 0);
    run_for(2000 * MS);
    for (unsigned i = 0; i < WORLD_HOST_COUNT; i++)
        world.hosts[i].is_silent = false;
    run(FOREVER);
    assert_moved(UINT32_MAX, 10, 10);
    client_destroy(known);
    close_worker();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_moves_the_registers_of_its_parts_and_no_others),
        cmocka_unit_test(it_says_how_far_it_is_page_by_page_in_order),
        cmocka_unit_test(a_page_is_noted_before_the_next_one_is_moved),
        cmocka_unit_test(what_is_given_later_is_moved_in_a_pass_of_its_own),
        cmocka_unit_test(no_registers_at_all_are_moved_at_once),
        cmocka_unit_test(many_are_on_their_way_at_once_unless_that_makes_them_wait),
        cmocka_unit_test(many_short_jobs_make_moves_wait_no_more_than_one_long_job),
        cmocka_unit_test(a_change_with_distant_hosts_is_not_slowed_by_an_earlier_one_with_near_hosts),
        cmocka_unit_test(a_pool_with_distant_hosts_is_not_slowed_by_one_with_near_hosts),
        cmocka_unit_test(moves_have_queued_at_a_multiple_of_the_fastest_ones_however_near_the_hosts_are),
        cmocka_unit_test(one_move_without_a_flush_does_not_slow_the_others),
        cmocka_unit_test(only_overloaded_hosts_get_one_move_at_a_time),
        cmocka_unit_test(a_third_listing_waits_until_another_one_has_ended_or_is_late),
        cmocka_unit_test(listings_are_rare_while_two_other_jobs_have_keys_that_wait),
        cmocka_unit_test(one_of_several_workers_rests_between_its_batches),
        cmocka_unit_test(paused_it_does_nothing_until_it_is_resumed),
        cmocka_unit_test(it_keeps_the_pace),
        cmocka_unit_test(a_very_slow_pace_is_slow_and_no_standstill),
        cmocka_unit_test(the_pace_is_the_same_however_often_it_is_called),
        cmocka_unit_test(a_lost_register_is_tried_again_after_all_others_are_moved),
        cmocka_unit_test(after_a_restart_it_goes_on_from_the_last_note_with_all_that_it_was_given),
        cmocka_unit_test(without_the_cluster_it_waits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
