/*
 * Scrub and repair, with one fault at a time (docs/internals/repair.md).
 */
#include "calm.h"

#include "server/store/store_memory.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static const char *const codes[] = {"rs:5,3", "repl:3", "ldr:3,3", "grid:2x2"};
enum { CODE_COUNT = sizeof codes / sizeof codes[0], VALUE_BYTES = 900 };
static const struct scrub_pace ON_REQUEST = {.bytes_per_s = 20 << 20};

static void set_pace(struct calm *calm, struct scrub_pace pace)
{
    calm->sim->scrub_pace = pace;
    for (uint32_t i = 0; i < calm->sim->host_count; i++)
        agent_load(calm->sim, i);
}

static void begin(struct calm *calm, const char *code, enum sim_pool pool, unsigned key_count)
{
    calm_init(calm, &(struct calm_options){.code = code, .pool = pool, .key_count = key_count, .has_repairs = true});
    set_pace(calm, ON_REQUEST);
}

static void put_all(struct calm *calm)
{
    for (uint32_t i = 0; i < calm->sim->options.key_count; i++)
        assert_int_equal(calm_do(calm, 0, CLIENT_PUT, i, VALUE_BYTES)->error, AREG_OK);
    calm_idle(calm, SECOND);
}

static struct slice key_of(const struct calm *calm, uint32_t key_index)
{
    return slice_borrow(calm->sim->keys[key_index].text, calm->sim->keys[key_index].text_bytes);
}

/* Flip a bit of the newest fragment, or flip it back. */
static void rot(struct calm *calm, uint32_t host_index, uint32_t key_index)
{
    static struct stored_register found;
    assert_true(host_register(calm->sim, host_index, 0, key_index, &found));
    const struct tag tag = found.entries[found.entry_count - 1].entry.tag;
    assert_int_equal(store_memory_rot(calm->sim->hosts[host_index].store, 1, key_of(calm, key_index), tag, 9), AREG_OK);
}

/* Registers that have only their last value on this host, with an intact fragment and no mark. */
static unsigned count_intact(struct calm *calm, uint32_t host_index)
{
    static struct stored_register found;
    struct store_txn *txn;
    unsigned count = 0;
    assert_int_equal(store_begin(calm->sim->hosts[host_index].store, STORE_READ, &txn), AREG_OK);
    for (uint32_t i = 0; i < calm->sim->options.key_count; i++) {
        const struct entry *entry = &found.entries[0].entry;
        count += store_register_get(txn, 1, key_of(calm, i), &found) == AREG_OK && found.entry_count == 1 &&
                 tag_equal(lineage_version(entry->lineage, entry->tag), calm->sim->keys[i].completed) &&
                 !(entry->flags & ENTRY_DAMAGED) && store_fragment_verify(txn, &found.entries[0]) == AREG_OK;
    }
    store_abort(txn);
    return count;
}

static struct task_status status_of(const struct calm *calm, uint32_t host_index)
{
    struct task_status status = {0};
    for (enum task_lane lane = 0; lane < TASK_LANE_COUNT; lane++)
        tasks_status(calm->sim->hosts[host_index].tasks, lane, &status);
    return status;
}

static struct reported_lacks lacks_of(const struct calm *calm, uint32_t host_index)
{
    return status_of(calm, host_index).shards[0];
}

static uint64_t rebuilt_by(const struct calm *calm, uint32_t host_index)
{
    return status_of(calm, host_index).counters.fragment_count;
}

static struct scrub_figures scrub_of(const struct calm *calm, uint32_t host_index)
{
    return status_of(calm, host_index).scrub.figures;
}

static void ask_scrub(struct calm *calm, uint32_t host_index)
{
    tasks_ask(calm->sim->hosts[host_index].tasks, TASK_SCRUB);
    process_drain(calm->sim, agent_of_host(calm->sim, host_index));
}

static void a_returning_host_catches_up_with_writes_and_deletes_at_once(void **)
{
    for (unsigned i = 0; i < CODE_COUNT + 2; i++) {
        struct calm calm;
        begin(&calm, codes[i % CODE_COUNT], i < CODE_COUNT ? SIM_POOL_PLAIN : SIM_POOL_DECIDED, 5);
        for (uint32_t host = 0; host < calm.sim->host_count; host++) {
            calm_crash_host(&calm, host);
            put_all(&calm);
            assert_int_equal(calm_do(&calm, 0, CLIENT_DEL, 0, 0)->error, AREG_OK);
            calm_idle(&calm, SECOND);
            calm_start_host(&calm, host);
            assert_true(lacks_of(&calm, host).is_catching_up);
            calm_idle(&calm, SECOND);
            assert_false(lacks_of(&calm, host).is_catching_up);
            assert_int_equal(count_intact(&calm, host), 5);
        }
        calm_fini(&calm);
    }
}

static void a_survey_counts_all_that_is_missing_before_it_repairs_more_than_one_page(void **)
{
    struct calm calm;
    begin(&calm, "repl:3", SIM_POOL_PLAIN, SIM_KEY_MAX);
    calm_crash_host(&calm, 2);
    put_all(&calm);
    calm_start_host(&calm, 2);
    while (rebuilt_by(&calm, 2) == 0)
        assert_true(sim_step(calm.sim, UINT64_MAX));
    assert_int_equal(lacks_of(&calm, 2).counts[LACK_MISSING] + rebuilt_by(&calm, 2), SIM_KEY_MAX);
    assert_true(lacks_of(&calm, 2).missing_since_ns != 0);
    calm_idle(&calm, SECOND);
    assert_int_equal(count_intact(&calm, 2), SIM_KEY_MAX);
    calm_fini(&calm);
}

static void a_scrub_rebuilds_what_has_rotted_and_nothing_else(void **)
{
    for (unsigned i = 0; i < CODE_COUNT + 2; i++) {
        struct calm calm;
        begin(&calm, codes[i % CODE_COUNT], i < CODE_COUNT ? SIM_POOL_PLAIN : SIM_POOL_DECIDED, 5);
        put_all(&calm);
        for (uint32_t host = 0; host < calm.sim->host_count; host++) {
            rot(&calm, host, 1);
            rot(&calm, host, 4);
            ask_scrub(&calm, host);
            calm_idle(&calm, SECOND);
            assert_int_equal(scrub_of(&calm, host).damaged_count, 2);
            assert_int_equal(rebuilt_by(&calm, host), 2);
            assert_int_equal(count_intact(&calm, host), 5);
        }
        calm_fini(&calm);
    }
}

static void a_read_that_meets_damage_has_that_register_repaired(void **)
{
    struct calm calm;
    begin(&calm, "rs:3,2", SIM_POOL_PLAIN, 2);
    put_all(&calm);
    rot(&calm, 0, 0);
    rot(&calm, 0, 1); /* never read */
    assert_int_equal(calm_do(&calm, 0, CLIENT_GET, 0, 0)->error, AREG_OK);
    calm_idle(&calm, 20 * MS);
    assert_int_equal(count_intact(&calm, 0), 1);
    calm_fini(&calm);
}

static void a_lost_value_is_reported_across_restarts_until_it_is_written_anew(void **)
{
    for (enum sim_pool pool = SIM_POOL_PLAIN; pool <= SIM_POOL_DECIDED; pool++) {
        struct calm calm;
        struct slice key;
        size_t cursor = 0;
        begin(&calm, "rs:5,3", pool, 3);
        put_all(&calm);
        for (uint32_t host = 0; host < 3; host++)
            rot(&calm, host, 1);
        ask_scrub(&calm, 0);
        calm_idle(&calm, SECOND);
        calm_crash_host(&calm, 0);
        calm_start_host(&calm, 0);
        calm_idle(&calm, SECOND);
        const uint64_t packet_count = calm.report.packet_count;
        for (uint64_t until_ns = calm.sim->now_ns + 10 * SECOND; sim_step(calm.sim, until_ns);)
            assert_int_equal(lacks_of(&calm, 0).counts[LACK_LOST], 1);
        assert_in_range(calm.report.packet_count - packet_count, 1, 2000); /* The hosts do not chase each other. */
        const struct task_status status = status_of(&calm, 0);
        assert_true(examples_next(&status.examples, &cursor, &key) && slice_equal(key, key_of(&calm, 1)));
        assert_int_equal(calm_do(&calm, 0, CLIENT_PUT, 1, VALUE_BYTES)->error, AREG_OK);
        calm_idle(&calm, 4 * SECOND);
        assert_int_equal(lacks_of(&calm, 0).counts[LACK_LOST], 0);
        assert_int_equal(count_intact(&calm, 0), 3);
        calm_fini(&calm);
    }
}

static void a_value_in_a_pending_configuration_is_not_lost_while_one_of_its_two_holders_is_down(void **)
{
    struct calm calm;
    calm_init(&calm,
              &(struct calm_options){
                  .code = "repl:3", .host_count = 4, .key_count = 2, .reconfigurer_count = 1, .has_repairs = true});
    put_all(&calm);
    for (uint32_t i = 0; i < 6; i++)
        rot(&calm, i / 2, i % 2);
    calm_begin_change(&calm, 1, calm.sim->options.code, (const uint32_t[]){1, 2, 3});
    calm_idle(&calm, 5 * SECOND);
    assert_int_equal(lacks_of(&calm, 0).counts[LACK_LOST], 2);
    calm_hold(&calm, MESSAGE_PUT_DATA, 1 << 3);
    calm_hold(&calm, MESSAGE_CONFIRM, UINT32_MAX);
    assert_int_equal(calm_do(&calm, 0, CLIENT_PUT, 0, VALUE_BYTES)->error, AREG_OK);
    calm_crash_host(&calm, 1);
    tasks_ask(calm.sim->hosts[0].tasks, TASK_REPAIR);
    process_drain(calm.sim, agent_of_host(calm.sim, 0));
    calm_idle(&calm, 2 * SECOND);
    assert_int_equal(lacks_of(&calm, 0).counts[LACK_LOST], 1);
    calm_fini(&calm);
}

static void a_write_to_a_lost_register_starts_a_survey_within_a_second(void **)
{
    struct calm calm;
    begin(&calm, "repl:3", SIM_POOL_PLAIN, 1);
    put_all(&calm);
    for (uint32_t host = 0; host < 3; host++)
        rot(&calm, host, 0);
    ask_scrub(&calm, 0);
    calm_idle(&calm, SECOND);
    for (uint64_t count = status_of(&calm, 0).counters.compared_count;
         status_of(&calm, 0).counters.compared_count == count;)
        assert_true(sim_step(calm.sim, UINT64_MAX));
    calm_idle(&calm, 500 * MS); /* The next regular survey is 2.5 s away. */
    assert_int_equal(calm_do(&calm, 0, CLIENT_PUT, 0, VALUE_BYTES)->error, AREG_OK);
    calm_idle(&calm, 1100 * MS);
    assert_int_equal(lacks_of(&calm, 0).counts[LACK_LOST], 0);
    calm_fini(&calm);
}

static void a_corrupt_record_is_counted_after_one_read_and_as_lost_if_too_few_are_intact(void **)
{
    for (enum sim_pool pool = SIM_POOL_PLAIN; pool <= SIM_POOL_DECIDED; pool++) {
        struct calm calm;
        begin(&calm, "rs:5,3", pool, 2);
        put_all(&calm);
        calm.sim->losses.has_struck = true;
        assert_true(disaster_corrupt_record(calm.sim, 0, 0, 1) && disaster_corrupt_record(calm.sim, 1, 0, 1));
        assert_int_equal(calm_do(&calm, 0, CLIENT_GET, 1, 0)->error, AREG_OK);
        calm_idle(&calm, 20 * MS);
        const uint64_t packet_count = calm.report.packet_count;
        for (uint64_t until_ns = calm.sim->now_ns + 10 * SECOND; sim_step(calm.sim, until_ns);)
            assert_int_equal(lacks_of(&calm, 0).counts[LACK_BAD_RECORD], 1);
        assert_in_range(calm.report.packet_count - packet_count, 1, 2000); /* The host does not chase itself. */

        assert_true(disaster_corrupt_record(calm.sim, 2, 0, 1));
        calm_idle(&calm, 5 * SECOND);
        for (uint32_t host = 0; host < 3; host++)
            assert_int_equal(lacks_of(&calm, host).counts[LACK_LOST], 1);
        assert_int_equal(calm_do(&calm, 0, CLIENT_PUT, 1, VALUE_BYTES)->error, AREG_OK);
        calm_idle(&calm, 4 * SECOND);
        for (uint32_t host = 0; host < 5; host++)
            assert_int_equal(status_of(&calm, host).shard_count, 0);
        calm_fini(&calm);
    }
}

static void a_value_that_needs_a_member_that_is_down_counts_as_lost_until_it_returns(void **)
{
    static const struct {
        const char *code;
        uint32_t first_rotten;
    } cases[] = {{"rs:5,3", 2}, {"repl:3", 0}, {"ldr:3,3", 3}};
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct calm calm;
        const uint32_t host = cases[i].first_rotten;
        begin(&calm, cases[i].code, SIM_POOL_PLAIN, 1);
        put_all(&calm);
        calm_crash_host(&calm, host + 2);
        rot(&calm, host, 0);
        rot(&calm, host + 1, 0);
        ask_scrub(&calm, host);
        calm_idle(&calm, 3 * SECOND);
        assert_int_equal(lacks_of(&calm, host).counts[LACK_LOST], 1);
        calm_start_host(&calm, host + 2);
        calm_idle(&calm, 4 * SECOND);
        assert_int_equal(count_intact(&calm, host) + count_intact(&calm, host + 1), 2);
        calm_fini(&calm);
    }
}

static void marks_do_not_lose_a_value_that_the_disks_can_read_again(void **)
{
    struct calm calm;
    begin(&calm, "repl:3", SIM_POOL_PLAIN, 1);
    put_all(&calm);
    for (uint32_t host = 0; host < 3; host++)
        rot(&calm, host, 0);
    ask_scrub(&calm, 0);
    calm_idle(&calm, SECOND);
    assert_int_equal(lacks_of(&calm, 2).counts[LACK_LOST], 1);
    for (uint32_t host = 0; host < 3; host++)
        rot(&calm, host, 0);
    assert_int_equal(calm_do(&calm, 0, CLIENT_GET, 0, 0)->error, AREG_OK);
    calm_idle(&calm, 4 * SECOND);
    assert_int_equal(count_intact(&calm, 0) + count_intact(&calm, 1) + count_intact(&calm, 2), 3);
    calm_fini(&calm);
}

static void a_full_host_fetches_nothing_until_it_has_room_but_mends_damage(void **)
{
    struct calm calm;
    begin(&calm, "rs:5,3", SIM_POOL_PLAIN, 3);
    assert_int_equal(calm_do(&calm, 0, CLIENT_PUT, 0, VALUE_BYTES)->error, AREG_OK);
    calm_idle(&calm, SECOND);
    store_set_quota(calm.sim->hosts[4].store, 1, 0);
    for (uint32_t i = 1; i < 3; i++)
        assert_int_equal(calm_do(&calm, 0, CLIENT_PUT, i, VALUE_BYTES)->error, AREG_OK);
    calm_idle(&calm, 6 * SECOND);
    const uint64_t since_ns = lacks_of(&calm, 4).missing_since_ns;
    const uint64_t answered_bytes = calm.report.payload_bytes_answered;
    calm_idle(&calm, 60 * SECOND);
    assert_int_equal(lacks_of(&calm, 4).counts[LACK_MISSING], 2);
    assert_true(since_ns != 0 && lacks_of(&calm, 4).missing_since_ns == since_ns);
    assert_int_equal(calm.report.payload_bytes_answered, answered_bytes);
    rot(&calm, 4, 0);
    ask_scrub(&calm, 4);
    calm_idle(&calm, SECOND);
    assert_int_equal(count_intact(&calm, 4), 1);
    store_set_quota(calm.sim->hosts[4].store, 0, 0);
    calm_idle(&calm, 4 * SECOND);
    assert_int_equal(count_intact(&calm, 4), 3);
    assert_int_equal(lacks_of(&calm, 4).missing_since_ns, 0);
    calm_fini(&calm);
}

static void a_write_of_which_a_host_hears_nothing_is_found_by_the_routine_survey(void **)
{
    struct calm calm;
    begin(&calm, "rs:5,3", SIM_POOL_PLAIN, 1);
    calm_hold(&calm, MESSAGE_PUT_DATA, 1 << 4);
    calm_hold(&calm, MESSAGE_CONFIRM, 1 << 4);
    put_all(&calm);
    calm_idle(&calm, 10 * SECOND);
    assert_int_equal(count_intact(&calm, 4), 0);
    calm_idle(&calm, 21 * SECOND);
    assert_int_equal(count_intact(&calm, 4), 1);
    calm_fini(&calm);
}

static void an_abandoned_write_neither_hides_a_missing_value_nor_is_completed(void **)
{
    static struct stored_register found;
    for (unsigned holder_count = 1; holder_count <= 3; holder_count++) {
        struct calm calm;
        begin(&calm, "rs:5,3", SIM_POOL_PLAIN, 1);
        calm_hold(&calm, MESSAGE_PUT_DATA, 1 << 0);
        put_all(&calm);
        calm_pass(&calm);
        const struct tag abandoned = calm_abandon_put(&calm, 0, 0, VALUE_BYTES, holder_count);
        calm_idle(&calm, 35 * SECOND);
        /* A survey of many keys takes longer than the minute after which status counts missing fragments. */
        for (uint64_t until_ns = calm.sim->now_ns + 35 * SECOND; sim_step(calm.sim, until_ns);)
            assert_int_equal(lacks_of(&calm, 4).missing_since_ns, 0);
        assert_true(host_register(calm.sim, 0, 0, 0, &found));
        assert_int_equal(found.entry_count, 2);
        assert_int_equal(voters_count(watch_holders(calm.sim, 0, 0, abandoned)), holder_count);
        calm_fini(&calm);
    }
}

static void a_scrub_keeps_to_both_of_its_rates(void **)
{
    static const struct {
        uint64_t bytes_per_s;
        uint64_t took_ms;
    } cases[] = {{20 << 20, 1000 * 400 / SCRUB_REGISTERS_PER_S}, {40 * VALUE_BYTES, 10000}};
    struct calm calm;
    begin(&calm, "repl:1", SIM_POOL_PLAIN, 400);
    put_all(&calm);
    for (unsigned i = 0; i < 2; i++) {
        set_pace(&calm, (struct scrub_pace){.bytes_per_s = cases[i].bytes_per_s});
        ask_scrub(&calm, 0);
        calm_idle(&calm, (cases[i].took_ms - 10) * MS);
        assert_true(scrub_of(&calm, 0).is_running);
        calm_idle(&calm, 30 * MS);
        assert_false(scrub_of(&calm, 0).is_running);
        assert_int_equal(scrub_of(&calm, 0).bytes, 400 * VALUE_BYTES);
    }
    calm_fini(&calm);
}

static void a_scrub_makes_fewer_small_reads_while_clients_write(void **)
{
    struct calm calm;
    begin(&calm, "repl:1", SIM_POOL_PLAIN, 400);
    for (uint32_t i = 0; i < 400; i++)
        assert_int_equal(calm_do(&calm, 0, CLIENT_PUT, i, 3000)->error, AREG_OK);
    calm_idle(&calm, 61 * SECOND);
    ask_scrub(&calm, 0);
    for (unsigned i = 0; i < 50; i++) {
        assert_int_equal(calm_do(&calm, 0, CLIENT_PUT, 0, 1)->error, AREG_OK);
        calm_idle(&calm, 10 * MS);
    }
    assert_in_range(scrub_of(&calm, 0).register_count, 160, 100 + 160 + 16); /* The first step sees no load. */
    calm_idle(&calm, 200 * MS);
    assert_false(scrub_of(&calm, 0).is_running);
    calm_fini(&calm);
}

static void a_restart_neither_begins_a_scrub_again_nor_delays_the_next(void **)
{
    const struct scrub_pace pace = {.every_s = 1000, .bytes_per_s = VALUE_BYTES};
    struct calm calm;
    begin(&calm, "repl:1", SIM_POOL_PLAIN, 50);
    put_all(&calm);
    set_pace(&calm, pace);
    ask_scrub(&calm, 0);
    const uint64_t began_ns = calm.sim->now_ns;
    for (unsigned i = 0; i < 2; i++) {
        calm_idle(&calm, 35 * SECOND);
        assert_int_equal(scrub_of(&calm, 0).is_running, i == 0);
        calm_crash_host(&calm, 0);
        host_start(calm.sim, 0);
    }
    calm_run_until(&calm, began_ns + 998 * SECOND);
    assert_false(scrub_of(&calm, 0).is_running);
    assert_int_equal(scrub_of(&calm, 0).register_count, 50);
    calm_idle(&calm, 4 * SECOND);
    assert_true(scrub_of(&calm, 0).is_running);
    calm_fini(&calm);
}

static void random_runs_with_repairs_restore_every_fragment(void **)
{
    uint64_t rebuilt_count = 0;
    for (uint64_t seed = 1; seed <= 12; seed++) {
        const struct sim_options options = {
            .seed = seed, .pool = SIM_POOL_ANY, .repairs = SIM_REPAIRS_ON, .op_count = 100, .client_count = 3};
        struct sim_report report;
        sim_run(&options, &report);
        assert_string_equal(report.why, "");
        rebuilt_count += report.rebuilt_count;
    }
    assert_true(rebuilt_count > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_returning_host_catches_up_with_writes_and_deletes_at_once),
        cmocka_unit_test(a_survey_counts_all_that_is_missing_before_it_repairs_more_than_one_page),
        cmocka_unit_test(a_scrub_rebuilds_what_has_rotted_and_nothing_else),
        cmocka_unit_test(a_read_that_meets_damage_has_that_register_repaired),
        cmocka_unit_test(a_lost_value_is_reported_across_restarts_until_it_is_written_anew),
        cmocka_unit_test(a_value_in_a_pending_configuration_is_not_lost_while_one_of_its_two_holders_is_down),
        cmocka_unit_test(a_write_to_a_lost_register_starts_a_survey_within_a_second),
        cmocka_unit_test(a_corrupt_record_is_counted_after_one_read_and_as_lost_if_too_few_are_intact),
        cmocka_unit_test(a_value_that_needs_a_member_that_is_down_counts_as_lost_until_it_returns),
        cmocka_unit_test(marks_do_not_lose_a_value_that_the_disks_can_read_again),
        cmocka_unit_test(a_full_host_fetches_nothing_until_it_has_room_but_mends_damage),
        cmocka_unit_test(a_write_of_which_a_host_hears_nothing_is_found_by_the_routine_survey),
        cmocka_unit_test(an_abandoned_write_neither_hides_a_missing_value_nor_is_completed),
        cmocka_unit_test(a_scrub_keeps_to_both_of_its_rates),
        cmocka_unit_test(a_scrub_makes_fewer_small_reads_while_clients_write),
        cmocka_unit_test(a_restart_neither_begins_a_scrub_again_nor_delays_the_next),
        cmocka_unit_test(random_runs_with_repairs_restore_every_fragment),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
