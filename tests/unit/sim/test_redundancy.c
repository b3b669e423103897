/* Redundancy that a change, a full host or rot takes away is kept, or else counted and restored. */
#include "calm.h"

#include "server/replica/suspects.h"
#include "server/store/store_memory.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { KEY_COUNT = 4, INLINE_BYTES = 600, SHARED_BYTES = 24000, POOL_KIND_COUNT = 3 };
enum { FULL_BYTES = 1, UNLIMITED = 0 };

static struct calm calm;

/* `kind`: plain, decided, transactional. One host is spare, and scrubs run only on request. */
static void begin(const char *code, unsigned member_count, unsigned kind, unsigned key_count)
{
    calm_init(&calm, &(struct calm_options){.code = code,
                                            .pool = kind ? SIM_POOL_DECIDED : SIM_POOL_PLAIN,
                                            .is_transactional = kind == 2,
                                            .key_count = key_count,
                                            .host_count = member_count + 1,
                                            .reconfigurer_count = 1,
                                            .has_repairs = true});
    calm.sim->scrub_pace = (struct scrub_pace){.bytes_per_s = 1 << 30};
    for (uint32_t i = 0; i < calm.sim->host_count; i++)
        agent_load(calm.sim, i);
}

static void put_all(size_t value_bytes)
{
    for (uint32_t i = 0; i < calm.sim->key_count; i++)
        assert_int_equal(calm_do(&calm, 0, CLIENT_PUT, i, value_bytes)->error, AREG_OK);
    calm_idle(&calm, SECOND);
}

static unsigned count_readable(void)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < calm.sim->key_count; i++)
        count += calm_await(&calm, calm_begin_within(&calm, 0, CLIENT_GET, i, 0, 5 * SECOND))->error == AREG_OK;
    return count;
}

static struct store_stats stats_of(uint32_t host_index)
{
    struct store_stats stats;
    struct store_txn *txn = host_begin(&calm.sim->hosts[host_index], STORE_READ);
    assert_int_equal(store_stats_get(txn, &stats), AREG_OK);
    store_abort(txn);
    return stats;
}

static void set_quota(uint32_t host_index, uint64_t bytes)
{
    store_set_quota(calm.sim->hosts[host_index].store, bytes, 0);
}

static struct task_status status_of(uint32_t host_index)
{
    struct task_status status = {0};
    tasks_status(calm.sim->hosts[host_index].tasks, TASK_LANE_MAIN, &status);
    return status;
}

static struct reported_lacks lacks_of(uint32_t host_index)
{
    return status_of(host_index).shards[0];
}

static void scrub(uint32_t host_index)
{
    tasks_ask(calm.sim->hosts[host_index].tasks, TASK_SCRUB);
    process_drain(calm.sim, agent_of_host(calm.sim, host_index));
    calm_idle(&calm, SECOND);
}

static bool is_changed(void)
{
    return sequence_base(calm.sim->keys[0].sequence) != 0;
}

static void change(struct code code, const uint32_t *hosts)
{
    calm_begin_change(&calm, 1, code, hosts);
    calm_idle(&calm, 20 * SECOND);
    assert_true(is_changed());
}

/* Flip a bit of each value in the first configuration, or flip it back. Without a position: in the own fragment. */
static void rot_all(uint32_t host_index, struct voters position)
{
    static struct stored_register found;
    for (uint32_t i = 0; i < calm.sim->key_count; i++) {
        const struct slice key = slice_borrow(calm.sim->keys[i].text, calm.sim->keys[i].text_bytes);
        assert_true(host_register(calm.sim, host_index, 0, i, &found));
        const struct tag tag = found.entries[found.entry_count - 1].entry.tag;
        assert_int_equal(store_memory_rot_handoff(calm.sim->hosts[host_index].store, 1, key, tag, position, 9),
                         AREG_OK);
    }
}

/* ---------------------------------------------------------------- changes */

static void a_member_that_stays_keeps_its_handoffs_without_room_for_a_copy(void **)
{
    for (unsigned kind = 0; kind < POOL_KIND_COUNT; kind++) {
        const size_t value_bytes = kind == 2 ? INLINE_BYTES : SHARED_BYTES;
        begin("ec:2+1", 3, kind, KEY_COUNT);
        set_quota(0, FULL_BYTES);
        put_all(value_bytes);
        set_quota(1, stats_of(1).used_bytes + value_bytes / 4);
        calm_begin_change(&calm, 1, code_handing_off(3, 2), (const uint32_t[]){0, 1, 3});
        for (const uint64_t until_ns = calm.sim->now_ns + 20 * SECOND; sim_step(calm.sim, until_ns);) {
            assert_int_equal(lacks_of(1).counts[LACK_HOLLOW], 0);
            assert_int_equal(stats_of(1).handoff_bytes, stats_of(1).fragment_bytes / 2);
        }
        assert_true(is_changed());
        assert_int_equal(stats_of(1).handoff_bytes, KEY_COUNT * value_bytes / 2);
        calm_crash_host(&calm, 3);
        assert_int_equal(count_readable(), KEY_COUNT);
        calm_fini(&calm);
    }
}

/* Of the four other members, three have each handoff. The worker would choose others. */
static void a_member_keeps_its_handoffs_also_if_the_worker_sends_none(void **)
{
    begin("ec:3+2", 5, 0, 3 * KEY_COUNT);
    set_quota(0, FULL_BYTES);
    calm_crash_host(&calm, 4);
    put_all(SHARED_BYTES);
    change(code_handing_off(5, 3), (const uint32_t[]){0, 1, 2, 3, 5});
    for (uint32_t i = 1; i <= 3; i++)
        assert_int_equal(stats_of(i).handoff_bytes, KEY_COUNT * SHARED_BYTES);
    calm_fini(&calm);
}

/* Three of four members have each handoff. The new member takes those of the one that it replaces. */
static void a_change_gives_the_members_that_stay_no_other_handoffs_than_they_had(void **)
{
    for (unsigned i = 0; i < 2 * POOL_KIND_COUNT; i++) {
        uint64_t before[5];
        begin("ec:3+2", 5, i % POOL_KIND_COUNT, 3 * KEY_COUNT);
        set_quota(0, FULL_BYTES);
        put_all(i < POOL_KIND_COUNT ? SHARED_BYTES : INLINE_BYTES);
        for (uint32_t host = 1; host < 5; host++)
            before[host] = stats_of(host).handoff_bytes;
        change(code_handing_off(5, 3), (const uint32_t[]){0, 1, 5, 3, 4});
        for (uint32_t host = 1; host < 5; host++)
            assert_int_equal(stats_of(host == 2 ? 5 : host).handoff_bytes, before[host]);
        calm_fini(&calm);
    }
}

static void a_change_brings_a_full_member_none_of_the_values_that_it_has_missed(void **)
{
    static const char *const codes[] = {"ec:3+2", "rs:5,3", "repl:5"};
    for (unsigned i = 0; i < 3 * POOL_KIND_COUNT; i++) {
        begin(codes[i / POOL_KIND_COUNT], 5, i % POOL_KIND_COUNT, KEY_COUNT);
        assert_int_equal(calm_do(&calm, 0, CLIENT_PUT, 1, INLINE_BYTES)->error, AREG_OK);
        const uint64_t fragment_bytes = SHARED_BYTES / calm.sim->options.code.k;
        set_quota(0, fragment_bytes * 3 / 2);
        put_all(SHARED_BYTES);
        change(calm.sim->options.code, (const uint32_t[]){0, 1, 2, 3, 5});
        assert_int_equal(stats_of(0).fragment_bytes, fragment_bytes);
        assert_int_equal(lacks_of(0).counts[LACK_MISSING], KEY_COUNT - 1);
        calm_fini(&calm);
    }
}

static void a_change_leaves_a_full_member_no_promises_for_the_values_that_it_has_missed(void **)
{
    static const char *const codes[] = {"ec:3+2", "rs:5,3", "repl:5"};
    for (unsigned i = 0; i < 6; i++) {
        begin(codes[i / 2], 5, 1 + i % 2, 3 * KEY_COUNT);
        set_quota(0, FULL_BYTES);
        put_all(INLINE_BYTES);
        change(calm.sim->options.code, (const uint32_t[]){0, 1, 2, 3, 5});
        assert_int_equal(stats_of(0).register_count, 0);
        calm_fini(&calm);
    }
}

/* A tombstone needs no room, and no quorum is left without the full member. */
static void a_full_member_still_promises_if_the_move_needs_it(void **)
{
    begin("repl:3", 3, 1, 1);
    put_all(INLINE_BYTES);
    assert_int_equal(calm_do(&calm, 0, CLIENT_DEL, 0, 0)->error, AREG_OK);
    set_quota(3, FULL_BYTES);
    change(code_plain(2, 1), (const uint32_t[]){0, 3});
    assert_int_equal(stats_of(3).tombstone_count, 1);
    calm_fini(&calm);
}

static bool holds_moves(const struct transit *transit, void *holds_listings)
{
    return transit->kind == MESSAGE_ADOPT || (*(bool *)holds_listings && transit->kind == MESSAGE_LIST_KEYS);
}

static void a_member_that_starts_during_a_change_is_checked_however_late_the_others_answer(void **)
{
    bool holds_listings = true;
    begin("repl:3", 3, 0, 1);
    put_all(SHARED_BYTES);
    calm.sim->holds = holds_moves;
    calm.sim->holds_arg = &holds_listings;
    calm_begin_change(&calm, 1, code_plain(3, 1), (const uint32_t[]){0, 1, 3});
    calm_idle(&calm, SECOND);
    calm_crash_host(&calm, 0);
    calm_start_host(&calm, 0);
    calm_idle(&calm, 60 * SECOND);
    assert_true(lacks_of(0).is_unchecked);
    holds_listings = false;
    calm_idle(&calm, 60 * SECOND);
    assert_false(is_changed());
    assert_false(lacks_of(0).is_unchecked);
    calm_release(&calm);
    calm_idle(&calm, 20 * SECOND);
    calm_fini(&calm);
}

/* ---------------------------------------------------------------- hollow handoffs */

/* Host 3 replaces host 0, and is full. Host 1 has room only for records. */
static void make_hollow(unsigned kind)
{
    begin("ec:2+1", 3, kind, KEY_COUNT);
    put_all(SHARED_BYTES);
    set_quota(3, FULL_BYTES);
    set_quota(1, stats_of(1).used_bytes + SHARED_BYTES / 4);
    calm_begin_change(&calm, 1, code_handing_off(3, 2), (const uint32_t[]){3, 1, 2});
    while (!is_changed())
        assert_true(sim_step(calm.sim, 60 * SECOND));
}

static void assert_hollow_for(uint64_t ns)
{
    for (const uint64_t until_ns = calm.sim->now_ns + ns; sim_step(calm.sim, until_ns);)
        assert_true(lacks_of(1).hollow.bits == 1 || lacks_of(1).is_unchecked);
}

static void hollow_handoffs_are_reported_without_a_gap_and_filled_when_there_is_room(void **)
{
    for (unsigned kind = 0; kind < POOL_KIND_COUNT; kind++) {
        make_hollow(kind);
        assert_hollow_for(40 * SECOND);
        calm_crash_host(&calm, 1);
        calm_start_host(&calm, 1);
        assert_hollow_for(10 * SECOND);
        assert_false(lacks_of(1).is_unchecked);
        assert_int_equal(lacks_of(1).counts[LACK_HOLLOW], KEY_COUNT);
        set_quota(1, stats_of(1).used_bytes + SHARED_BYTES * 3 / 4);
        assert_hollow_for(10 * SECOND);
        assert_int_equal(lacks_of(1).counts[LACK_HOLLOW], KEY_COUNT - 1);
        set_quota(1, UNLIMITED);
        calm_idle(&calm, 5 * SECOND);
        assert_int_equal(status_of(1).shard_count, 0);
        assert_int_equal(status_of(1).counters.fragment_count, KEY_COUNT);
        calm_crash_host(&calm, 2);
        assert_int_equal(count_readable(), KEY_COUNT);
        calm_fini(&calm);
    }
}

static void hollow_handoffs_count_without_a_quorum_and_end_when_their_member_has_caught_up(void **)
{
    make_hollow(0);
    assert_hollow_for(5 * SECOND);
    for (uint32_t i = 2; i <= 3; i++)
        calm_crash_host(&calm, i);
    assert_hollow_for(60 * SECOND);
    for (uint32_t i = 2; i <= 3; i++)
        calm_start_host(&calm, i);
    set_quota(3, UNLIMITED);
    calm_idle(&calm, 20 * SECOND);
    assert_int_equal(status_of(1).shard_count, 0);
    assert_int_equal(calm_stored(&calm).fragment_bytes, 3 * KEY_COUNT * SHARED_BYTES / 2);
    calm_fini(&calm);
}

static void hollow_handoffs_take_no_space_in_the_usage_of_their_pool(void **)
{
    make_hollow(0);
    assert_hollow_for(5 * SECOND);
    assert_int_equal(status_of(1).usage.pools[0].fragment_bytes, KEY_COUNT * SHARED_BYTES / 2);
    assert_int_equal(status_of(2).usage.pools[0].fragment_bytes, KEY_COUNT * SHARED_BYTES);
    calm_fini(&calm);
}

/* ---------------------------------------------------------------- rot */

static void a_host_whose_queue_has_dropped_a_mark_is_unchecked_until_a_survey(void **)
{
    begin("rs:5,3", 5, 0, 1);
    struct suspects *suspects = replica_suspects(calm.sim->hosts[0].replica);
    for (unsigned i = 0; i <= SUSPECT_COUNT_MAX; i++)
        suspects_add(suspects, (struct suspect){.slot = 1, .key = slice_borrow("k", i == SUSPECT_COUNT_MAX)});
    suspects_publish(suspects);
    process_drain(calm.sim, agent_of_host(calm.sim, 0));
    assert_true(lacks_of(0).is_unchecked);
    calm_idle(&calm, SECOND);
    assert_int_equal(status_of(0).shard_count, 0);
    calm_fini(&calm);
}

static void rot_that_an_adoption_finds_is_counted(void **)
{
    bool is_counted = false;
    begin("rs:5,3", 5, 0, 1);
    put_all(INLINE_BYTES);
    rot_all(3, (struct voters){0});
    calm_begin_change(&calm, 1, code_plain(5, 3), (const uint32_t[]){0, 1, 2, 3, 5});
    while (!is_changed() && sim_step(calm.sim, 60 * SECOND))
        is_counted |= lacks_of(3).counts[LACK_DAMAGED] > 0;
    assert_true(is_counted);
    calm_fini(&calm);
}

static void a_scrub_rebuilds_rotten_handoffs_also_on_a_full_host(void **)
{
    for (unsigned i = 0; i < 2 * POOL_KIND_COUNT; i++) {
        begin("ec:2+1", 3, i / 2, KEY_COUNT);
        set_quota(0, FULL_BYTES);
        put_all(i % 2 ? INLINE_BYTES : SHARED_BYTES);
        set_quota(1, FULL_BYTES);
        rot_all(1, voters_only(0));
        rot_all(2, voters_only(0));
        scrub(1);
        calm_idle(&calm, 5 * SECOND);
        assert_int_equal(status_of(1).shard_count, 0);
        calm_crash_host(&calm, 2);
        assert_int_equal(count_readable(), KEY_COUNT);
        calm_fini(&calm);
    }
}

static void a_read_reports_a_rotten_handoff_and_its_bytes_stay_in_case_the_disk_recovers(void **)
{
    begin("ec:2+1", 3, 0, 1);
    set_quota(0, FULL_BYTES);
    put_all(SHARED_BYTES);
    calm_crash_host(&calm, 2);
    rot_all(1, voters_only(0));
    assert_int_equal(count_readable(), 0);
    assert_int_equal(lacks_of(1).counts[LACK_LOST], 1);
    scrub(1);
    rot_all(1, voters_only(0));
    assert_int_equal(count_readable(), 1);
    calm_idle(&calm, 10 * SECOND);
    assert_int_equal(status_of(1).shard_count, 0);
    calm_fini(&calm);
}

static void rot_that_a_read_finds_in_a_shared_fragment_is_repaired_in_the_successor_too(void **)
{
    static struct stored_register found;
    begin("rs:5,3", 5, 0, 1);
    put_all(SHARED_BYTES);
    calm_begin_change(&calm, 1, code_plain(5, 3), (const uint32_t[]){0, 1, 2, 3, 5});
    while (stats_of(0).shared_bytes == 0)
        assert_true(sim_step(calm.sim, 60 * SECOND));
    rot_all(0, (struct voters){0});
    const struct slice key = slice_borrow(calm.sim->keys[0].text, calm.sim->keys[0].text_bytes);
    host_queue_note(calm.sim, 0,
                    &(struct request){.kind = MESSAGE_MARK,
                                      .config = calm.sim->configs[0]->config.id,
                                      .key = key,
                                      .mark = {.tag = calm.sim->keys[0].completed, .is_damaged = true}});
    calm_idle(&calm, 20 * SECOND);
    assert_true(is_changed());
    struct store_txn *txn = host_begin(&calm.sim->hosts[0], STORE_READ);
    assert_int_equal(store_register_get(txn, 2, key, &found), AREG_OK);
    assert_int_equal(store_fragment_verify(txn, &found.entries[0]), AREG_OK);
    store_abort(txn);
    calm_fini(&calm);
}

static void rot_in_a_write_that_a_read_may_still_complete_is_repaired(void **)
{
    begin("ec:3+2", 5, 0, 1);
    put_all(SHARED_BYTES);
    calm_abandon_put(&calm, 0, 0, SHARED_BYTES, 4);
    rot_all(0, (struct voters){0});
    scrub(0);
    assert_int_equal(status_of(0).counters.fragment_count, 1);
    calm_fini(&calm);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_that_stays_keeps_its_handoffs_without_room_for_a_copy),
        cmocka_unit_test(a_member_keeps_its_handoffs_also_if_the_worker_sends_none),
        cmocka_unit_test(a_change_gives_the_members_that_stay_no_other_handoffs_than_they_had),
        cmocka_unit_test(a_change_brings_a_full_member_none_of_the_values_that_it_has_missed),
        cmocka_unit_test(hollow_handoffs_are_reported_without_a_gap_and_filled_when_there_is_room),
        cmocka_unit_test(hollow_handoffs_count_without_a_quorum_and_end_when_their_member_has_caught_up),
        cmocka_unit_test(a_host_whose_queue_has_dropped_a_mark_is_unchecked_until_a_survey),
        cmocka_unit_test(rot_that_an_adoption_finds_is_counted),
        cmocka_unit_test(a_scrub_rebuilds_rotten_handoffs_also_on_a_full_host),
        cmocka_unit_test(a_read_reports_a_rotten_handoff_and_its_bytes_stay_in_case_the_disk_recovers),
        cmocka_unit_test(rot_that_a_read_finds_in_a_shared_fragment_is_repaired_in_the_successor_too),
        cmocka_unit_test(rot_in_a_write_that_a_read_may_still_complete_is_repaired),
        cmocka_unit_test(a_change_leaves_a_full_member_no_promises_for_the_values_that_it_has_missed),
        cmocka_unit_test(a_full_member_still_promises_if_the_move_needs_it),
        cmocka_unit_test(a_member_that_starts_during_a_change_is_checked_however_late_the_others_answer),
        cmocka_unit_test(hollow_handoffs_take_no_space_in_the_usage_of_their_pool),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
