/* Transfers that others have finished first, registration of incarnations, and missed finalizations. */
#include "working_host.h"

#include "server/dap/config.h"
#include "server/replica/registration.h"
#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- others were faster */

static void what_is_finished_by_others_is_given_up(void **)
{
    for (unsigned are_gone = 0; are_gone <= 1; are_gone++) {
        open_worker("repl:3", "repl:3");
        hold(300, 10);
        give(UINT32_MAX, false, 2000);
        run_for(500 * MS);
        assert_true(moved_count(300) < 300);
        world_finalize(target, "01234567");
        for (unsigned i = 0; i < 3; i++)
            world.hosts[i].is_silent = are_gone;
        run_for(20000 * MS);
        assert_int_equal(client_room(world.client), 256); /* nothing is under way */
        world_clear_log();
        run_for(20000 * MS);
        assert_int_equal(world.log_count, 0);
        assert_int_equal(finalized_count, 1); /* which this host would have missed */
        close_worker();
    }
}

/* The store's record says that all is moved, by whomever. */
static void mark_done(uint32_t of_slot)
{
    struct stored_transfer stored;
    struct store_txn *txn = begin(STORE_WRITE);
    assert_int_equal(store_transfer_get(txn, of_slot, &stored), AREG_OK);
    stored.progress.parts_moved = UINT32_MAX;
    stored.parts_at_work = 0;
    stored.after = (struct slice){0};
    assert_int_equal(store_transfer_put(txn, of_slot, &stored), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
}

/* Returns the slot of its configuration. */
static uint32_t add_paused_job(struct store_txn *txn, unsigned number)
{
    struct config config = world.configs[target];
    uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
    uint32_t its_slot;
    config.time_ns = 1 + number;
    const size_t bytes = config_encode(&config, encoded, sizeof encoded);
    assert_int_equal(store_config_put(txn, config.id, slice_borrow(encoded, bytes), &its_slot), AREG_OK);
    const struct stored_transfer stored = {.source = world.descriptors[0],
                                           .progress = {.parts_given = 1, .is_paused = true}};
    assert_int_equal(store_transfer_put(txn, its_slot, &stored), AREG_OK);
    return its_slot;
}

static void a_low_rate_limit_ends_with_its_last_job(void **)
{
    char text[16];
    open_worker("repl:3", "repl:3");
    struct store_txn *txn = begin(STORE_WRITE);
    add_paused_job(txn, 0); /* The worker is never without a job. */
    assert_int_equal(store_commit(txn), AREG_OK);
    hold(2, 100000);
    const char *first = key_of(0, text);
    give(UINT32_C(1) << key_part(slice_borrow(first, strlen(first))), false, 1000);
    run_for(2000 * MS);
    assert_int_equal(moved_count(2), 1); /* This register has used up the allowance of minutes. */
    give(UINT32_MAX, false, 100000000);
    run_for(1000 * MS);
    assert_moved(UINT32_MAX, 2, 100000);
    close_worker();
}

static void jobs_that_are_done_make_room_for_others(void **)
{
    enum { MORE = 70 };
    open_worker("repl:3", "repl:3");
    hold(20, 10);
    /* Many transfers that are paused; only the last one is not. */
    uint32_t slots[MORE];
    struct store_txn *txn = begin(STORE_WRITE);
    for (unsigned i = 0; i < MORE; i++)
        slots[i] = add_paused_job(txn, i);
    assert_int_equal(store_commit(txn), AREG_OK);
    /* The one that is at work comes after all of them, so to say: it is not known to the worker yet. */
    stop_worker();
    start_worker();
    for (unsigned i = 0; i < MORE; i++)
        mark_done(slots[i]);
    give(UINT32_MAX, false, 0);
    run(FOREVER);
    assert_moved(UINT32_MAX, 20, 10);
    close_worker();
}

static void a_job_that_is_gone_is_forgotten(void **)
{
    open_worker("repl:3", "repl:3");
    hold(300, 10);
    give(UINT32_MAX, false, 2000);
    run_for(300 * MS);
    struct store_txn *txn = begin(STORE_WRITE);
    assert_int_equal(store_config_delete(txn, world.configs[target].id, slot), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
    load();
    records = false;
    run_for(2000 * MS);
    assert_int_equal(client_room(world.client), 256);
    const unsigned moved = moved_count(300);
    run_for(5000 * MS);
    assert_int_equal(moved_count(300), moved);
    close_worker();
}

/* ---------------------------------------------------------------- registration */

static void open_genesis_host(unsigned host_index)
{
    const struct store_options options = {.path = "", .sync = true};
    world_open("repl:5", "01234");
    assert_int_equal(store_memory_open(&store, &options), AREG_OK);
    struct store_txn *txn = begin(STORE_WRITE);
    assert_int_equal(store_config_put(txn, world.configs[0].id, world.descriptors[0], &slot), AREG_OK);
    assert_int_equal(config_final_put(txn, 0, world.descriptors[0]), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
    finalized_count = 0;
    const struct registration self = {.host = world.cluster.hosts[host_index].id, .incarnation = 4711};
    create_tasks(self);
    records = false;
    load();
}

static void a_host_registers_with_a_majority_of_the_others(void **)
{
    open_genesis_host(1);
    struct request note;
    struct config_id refused;
    world.hosts[0].is_silent = world.hosts[2].is_silent = true;
    run_for(1000 * MS);
    assert_int_equal(world_sent(0, MESSAGE_REGISTER, 0).bits, 0x1d); /* all but itself */
    /* Two of the four others know it: that is no majority of them. */
    assert_false(next_note(&note));
    world.hosts[0].is_silent = false;
    run_for(10000 * MS);
    assert_true(next_note(&note));
    assert_int_equal(note.kind, MESSAGE_REGISTERED);
    assert_true(config_id_equal(note.config, world.configs[0].id));
    assert_false(next_note(&note));
    assert_false(next_refusal(&refused));
    assert_int_equal(world_state(0, 3).incarnations[1], 4711);
    /* Once is enough. */
    const unsigned from = world.log_count;
    load();
    run_for(10000 * MS);
    assert_int_equal(world_count(from, MESSAGE_REGISTER, -1), 0);
    close_worker();
}

/* The writer would ignore the note, and wake the tasks, for ever. */
static void the_note_is_repeated_until_the_configuration_is_retired(void **)
{
    open_genesis_host(1);
    struct request note;
    for (unsigned i = 0; i < 2; i++) {
        load();
        run_for(1000 * MS);
        assert_true(next_note(&note));
    }
    target = world_describe(0, "repl:3", "567");
    struct store_txn *txn = begin(STORE_WRITE);
    assert_int_equal(store_link_put(txn, slot, &(struct link){LINK_FINALIZED, world.descriptors[target]}), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
    load();
    run_for(1000 * MS);
    assert_false(next_note(&note));
    close_worker();
}

static void one_that_others_know_under_another_incarnation_is_refused(void **)
{
    open_genesis_host(1);
    struct request note;
    struct config_id refused;
    const struct request earlier = {.kind = MESSAGE_REGISTER, .registration = {world.cluster.hosts[1].id, 1}};
    assert_int_equal(world_request(0, 0, earlier), REPLY_OK);
    assert_int_equal(world_request(0, 3, earlier), REPLY_OK);
    run_for(10000 * MS);
    assert_true(next_note(&note) && registration_is_refusal(&note));
    assert_false(next_note(&note));
    assert_true(next_refusal(&refused));
    assert_true(config_id_equal(refused, world.configs[0].id));
    assert_false(next_refusal(&refused));
    close_worker();
}

static void one_whose_key_is_refused_registers_when_the_key_is_listed(void **)
{
    open_genesis_host(1);
    struct request note;
    struct config_id refused;
    for (unsigned i = 0; i < client_peer_count(world.client); i++)
        client_peer_down(world.client, world.now_ns, i);
    for (unsigned attempt = 0; attempt < 5; attempt++) {
        run_for(1000 * MS);
        for (unsigned i = 0; i < client_peer_count(world.client); i++)
            client_peer_refused(world.client, world.now_ns, i, DENIAL_UNLISTED);
    }
    world.told_count = 0; /* All peers come up. */
    run_for(1000 * MS);
    assert_false(next_refusal(&refused));
    assert_true(next_note(&note));
    assert_int_equal(note.kind, MESSAGE_REGISTERED);
    close_worker();
}

/* The host has lost its disk, and its configuration is retired. Clients that have missed this may still ask it. */
static void one_that_comes_after_the_end_tells_its_host_and_stays_silent(void **)
{
    open_genesis_host(1);
    struct request note;
    world.hosts[3].is_silent = world.hosts[4].is_silent = true;
    target = world_describe(0, "repl:3", "567");
    world_install(target, "012");
    world_finalize(target, "02567");
    run_for(1000 * MS);
    assert_int_not_equal(world_sent(0, MESSAGE_REGISTER, 0).bits, 0);
    /* The host must not learn it from others alone, who may lose their disks as well. */
    assert_true(next_note(&note));
    assert_int_equal(note.kind, MESSAGE_FINALIZE);
    assert_true(config_id_equal(note.config, world.configs[target].id));
    assert_false(next_note(&note));
    load(); /* there is news of something else */
    run_for(500 * MS);
    assert_false(next_note(&note));
    close_worker();
}

/* ---------------------------------------------------------------- the poll */

static void what_a_host_has_missed_it_learns_within_a_minute_or_after_a_start(void **)
{
    open_genesis_host(1);
    records = true;
    run_for(3000 * MS);
    assert_int_equal(finalized_count, 0); /* c0 it knows */
    target = world_describe(0, "repl:3", "567");
    world_install(target, "01234");
    world_finalize(target, "01234567");
    run_for(70000 * MS);
    assert_int_equal(finalized_count, 1);
    run_for(200000 * MS);
    assert_int_equal(finalized_count, 1);
    close_worker();
}

static void a_shard_that_was_moving_is_polled_at_once_when_a_host_leaves_the_map(void **)
{
    open_genesis_host(1);
    records = true;
    struct map *first = map_of_genesis(&world.cluster);
    own_map = map_copy(first);
    map_unref(first);
    own_map->pools[0].shards = malloc(sizeof(struct map_shard));
    own_map->pools[0].shards[0] = (struct map_shard){.members = {2, 3, 4, 5, 6}};
    load();
    run_for(5000 * MS);
    target = world_describe(0, "repl:5", "23456");
    world_install(target, "01234");
    world_finalize(target, "0123456");
    run_for(5000 * MS);
    assert_int_equal(finalized_count, 0);
    map_remove_host(own_map, own_map->host_count - 1U);
    load();
    run_for(100 * MS);
    assert_int_equal(finalized_count, 1);
    close_worker();
    map_unref(own_map);
    own_map = NULL;
}

static void one_that_has_lost_its_disk_after_the_first_change_is_told_so_once(void **)
{
    for (unsigned i = 0; i < 2; i++) {
        const bool is_same = i == 1;
        struct config_id refused;
        open_genesis_host(1);
        records = true;
        world.hosts[1].incarnation = is_same ? 4711 : 1; /* which the configuration names */
        target = world_describe(0, "repl:3", "156");
        world_install(target, "01234");
        world_finalize(target, "0123456");
        run_for(10000 * MS);
        assert_int_equal(next_refusal(&refused), !is_same);
        assert_true(is_same || config_id_equal(refused, world.configs[target].id));
        run_for(200000 * MS);
        assert_false(next_refusal(&refused));
        close_worker();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_that_has_lost_its_disk_after_the_first_change_is_told_so_once),
        cmocka_unit_test(what_a_host_has_missed_it_learns_within_a_minute_or_after_a_start),
        cmocka_unit_test(a_shard_that_was_moving_is_polled_at_once_when_a_host_leaves_the_map),
        cmocka_unit_test(what_is_finished_by_others_is_given_up),
        cmocka_unit_test(a_low_rate_limit_ends_with_its_last_job),
        cmocka_unit_test(jobs_that_are_done_make_room_for_others),
        cmocka_unit_test(a_job_that_is_gone_is_forgotten),
        cmocka_unit_test(a_host_registers_with_a_majority_of_the_others),
        cmocka_unit_test(the_note_is_repeated_until_the_configuration_is_retired),
        cmocka_unit_test(one_that_others_know_under_another_incarnation_is_refused),
        cmocka_unit_test(one_whose_key_is_refused_registers_when_the_key_is_listed),
        cmocka_unit_test(one_that_comes_after_the_end_tells_its_host_and_stays_silent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
