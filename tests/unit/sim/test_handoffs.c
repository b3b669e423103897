/*
 * The code ec, with one fault at a time (docs/internals/protocol.md, "Handoffs"). The schedules that need single
 * messages are the scenarios handoff-*.
 */
#include "calm.h"
#include "history/search.h"
#include "plant_find.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { VALUE_BYTES = 2400, KEY_COUNT = 4 };

static void begin(struct calm *calm, const char *code, enum sim_pool pool)
{
    calm_init(calm, &(struct calm_options){
                        .code = code, .pool = pool, .client_count = 2, .key_count = KEY_COUNT, .has_repairs = true});
}

static enum areg_error put(struct calm *calm, uint32_t key_index)
{
    return calm_do(calm, 0, CLIENT_PUT, key_index, VALUE_BYTES)->error;
}

static enum areg_error get(struct calm *calm, uint32_t key_index)
{
    return calm_await(calm, calm_begin_within(calm, 0, CLIENT_GET, key_index, 0, 5 * SECOND))->error;
}

static void survey(struct calm *calm, uint32_t host_index)
{
    tasks_ask(calm->sim->hosts[host_index].tasks, TASK_REPAIR);
    process_drain(calm->sim, agent_of_host(calm->sim, host_index));
    calm_idle(calm, 3 * SECOND);
}

static void for_hosts(struct calm *calm, struct voters hosts, void (*act)(struct calm *, uint32_t))
{
    while (hosts.bits)
        act(calm, voters_take_first(&hosts));
}

/* A client takes a host for absent a second after it has first missed it. */
static void miss_hosts(struct calm *calm)
{
    assert_int_equal(get(calm, 0), AREG_OK);
    calm_idle(calm, 2 * SECOND);
}

/* Bytes of fragments on all disks, in fragments of each key. */
static uint64_t fragment_count_of(const struct calm *calm)
{
    return calm_stored(calm).fragment_bytes * calm->sim->options.code.k / VALUE_BYTES / KEY_COUNT;
}

/* ---------------------------------------------------------------- outages */

static void lose_twice(const char *text, enum sim_pool pool, struct voters first, struct voters second)
{
    struct calm calm;
    begin(&calm, text, pool);
    for_hosts(&calm, first, calm_crash_host);
    for (uint32_t i = 0; i < KEY_COUNT; i++)
        assert_int_equal(put(&calm, i), AREG_OK);
    for_hosts(&calm, first, calm_start_host);
    for_hosts(&calm, second, calm_crash_host);
    for (uint32_t i = 0; i < KEY_COUNT; i++)
        assert_int_equal(get(&calm, i), AREG_OK);
    assert_int_equal(put(&calm, 0), AREG_OK);
    calm_fini(&calm);
}

static void a_write_during_any_outage_survives_any_other_that_follows_at_once(void **)
{
    static const char *const codes[] = {"ec:2+1", "ec:3+2"};
    for (unsigned i = 0; i < 2 * 2; i++) {
        const unsigned tolerance = 1 + i / 2;
        const uint32_t end = 1U << (2 * tolerance + 1);
        for (struct voters first = {0}; first.bits < end; first.bits++)
            for (struct voters second = {0}; second.bits < end; second.bits++)
                if (voters_count(first) == tolerance && voters_count(second) == tolerance)
                    lose_twice(codes[i / 2], i % 2 ? SIM_POOL_DECIDED : SIM_POOL_PLAIN, first, second);
    }
}

static void each_member_that_is_down_costs_m_fragments_until_it_has_caught_up(void **)
{
    for (enum sim_pool pool = SIM_POOL_PLAIN; pool <= SIM_POOL_DECIDED; pool++)
        for (unsigned down_count = 0; down_count <= 2; down_count++) {
            struct calm calm;
            begin(&calm, "ec:3+2", pool);
            for_hosts(&calm, (struct voters){(1U << down_count) - 1}, calm_crash_host);
            for (uint32_t i = 0; i < KEY_COUNT; i++)
                assert_int_equal(put(&calm, i), AREG_OK);
            calm_idle(&calm, SECOND);
            assert_int_equal(fragment_count_of(&calm), 5 + 2 * down_count);
            for_hosts(&calm, (struct voters){(1U << down_count) - 1}, calm_start_host);
            calm_idle(&calm, 60 * SECOND);
            assert_int_equal(fragment_count_of(&calm), 5);
            calm_fini(&calm);
        }
}

static void the_handoffs_for_a_late_member_are_freed_within_seconds(void **)
{
    struct calm calm;
    begin(&calm, "ec:3+2", SIM_POOL_DECIDED);
    calm_hold(&calm, MESSAGE_PUT_DATA, 1 << 4);
    for (uint32_t i = 0; i < KEY_COUNT; i++)
        assert_int_equal(put(&calm, i), AREG_OK);
    assert_int_equal(fragment_count_of(&calm), 4 + 3);
    calm_release(&calm);
    calm_idle(&calm, 12 * SECOND);
    assert_int_equal(fragment_count_of(&calm), 5);
    calm_fini(&calm);
}

static void the_handoffs_of_abandoned_writes_do_not_push_out_the_confirmed_value(void **)
{
    struct calm calm;
    calm_init(&calm, &(struct calm_options){.code = "ec:5+4"});
    assert_int_equal(put(&calm, 0), AREG_OK);
    for_hosts(&calm, (struct voters){0xf << 5}, calm_crash_host);
    for (unsigned i = 0; i < HANDOFF_COUNT_MAX / 4 + 4; i++) {
        miss_hosts(&calm);
        calm_abandon_put(&calm, 0, 0, VALUE_BYTES, 1);
    }
    assert_int_equal(get(&calm, 0), AREG_OK);
    assert_int_equal(put(&calm, 0), AREG_OK);
    calm_fini(&calm);
}

static void operations_take_no_further_round_while_members_are_known_to_be_down(void **)
{
    for (uint64_t seed = 0; seed < 8; seed++) {
        struct calm calm;
        calm_init(&calm,
                  &(struct calm_options){.code = "ec:3+2", .seed = seed, .client_count = 2, .has_repairs = true});
        for (uint32_t down_count = 0; down_count <= 2; down_count++) {
            if (down_count > 0) {
                calm_crash_host(&calm, down_count);
                calm_do(&calm, 1, CLIENT_GET, 0, 0); /* The reader must miss it, too. */
                miss_hosts(&calm);
            }
            assert_int_equal(calm_do(&calm, 0, CLIENT_PUT, 0, VALUE_BYTES)->rounds, 2);
            calm_idle(&calm, SECOND);
            assert_int_equal(calm_do(&calm, 1, CLIENT_GET, 0, 0)->rounds, 1);
        }
        calm_fini(&calm);
    }
}

static void a_reader_that_keeps_meeting_new_values_takes_one_round(void **)
{
    for (enum sim_pool pool = SIM_POOL_PLAIN; pool <= SIM_POOL_DECIDED; pool++) {
        struct calm calm;
        begin(&calm, "ec:3+2", pool);
        for (unsigned i = 0; i < 10; i++) {
            assert_int_equal(put(&calm, 0), AREG_OK);
            assert_in_range(calm_do(&calm, 1, CLIENT_GET, 0, 0)->rounds, 1, i == 0 ? 2 : 1);
        }
        calm_fini(&calm);
    }
}

static void a_change_between_rs_and_ec_sends_no_fragment(void **)
{
    struct calm calm;
    calm_init(&calm, &(struct calm_options){.code = "rs:5,3", .key_count = KEY_COUNT, .reconfigurer_count = 1});
    for (uint32_t i = 0; i < KEY_COUNT; i++)
        assert_int_equal(calm_do(&calm, 0, CLIENT_PUT, i, (size_t)100 * VALUE_BYTES)->error, AREG_OK);
    calm_idle(&calm, SECOND);
    const struct code codes[] = {code_handing_off(5, 3), code_plain(5, 3)};
    const uint64_t sent_bytes = calm.report.payload_bytes_sent;
    for (uint32_t i = 0; i < 2; i++) {
        calm_begin_change(&calm, 1, codes[i], (const uint32_t[]){0, 1, 2, 3, 4});
        calm_idle(&calm, 5 * SECOND);
        assert_true(code_equal(calm.sim->configs[sequence_last(calm.sim->keys[0].sequence)]->config.code, codes[i]));
    }
    assert_in_range(calm.report.payload_bytes_sent - sent_bytes, 0, VALUE_BYTES);
    assert_int_equal(get(&calm, 0), AREG_OK);
    calm_fini(&calm);
}

static void the_moves_of_a_change_to_ec_do_not_wait_for_a_member_that_has_died(void **)
{
    enum { MOVED_COUNT = 64 };
    struct calm calm;
    calm_init(&calm,
              &(struct calm_options){
                  .code = "rs:5,3", .pool = SIM_POOL_DECIDED, .key_count = MOVED_COUNT, .reconfigurer_count = 1});
    for (uint32_t i = 0; i < MOVED_COUNT; i++)
        assert_int_equal(put(&calm, i), AREG_OK);
    const struct sequence *sequence = calm.sim->keys[0].sequence;
    const uint32_t first = sequence_last(sequence);
    calm_begin_change(&calm, 1, code_handing_off(5, 3), (const uint32_t[]){0, 1, 2, 3, 4});
    const uint64_t begin_ns = calm.sim->now_ns;
    while (sequence_last(sequence) == first)
        assert_true(sim_step(calm.sim, begin_ns + SECOND));
    calm_crash_host(&calm, 2);
    while (!calm.sim->configs[sequence_last(sequence)]->is_finalized && sim_step(calm.sim, begin_ns + 600 * SECOND))
        continue;
    assert_in_range((calm.sim->now_ns - begin_ns) / MS, 0, 4000); /* The first moves wait 2 s for it. */
    calm_fini(&calm);
}

/* ---------------------------------------------------------------- surveys */

static void count_get_data(uint32_t client_index, const struct request *request, void *count)
{
    (void)client_index;
    *(unsigned *)count += request->kind == MESSAGE_GET_DATA;
}

static void ignore_reply(uint32_t client_index, const struct reply *reply, void *arg)
{
    (void)client_index;
    (void)reply;
    (void)arg;
}

static void ignore_commit(uint32_t host_index, void *arg)
{
    (void)host_index;
    (void)arg;
}

static unsigned count_reads_of_survey(struct calm *calm)
{
    unsigned count = 0;
    const struct listener listener = {
        .on_request = count_get_data, .on_reply = ignore_reply, .on_commit = ignore_commit, .arg = &count};
    calm->sim->listener = &listener;
    survey(calm, 0);
    calm->sim->listener = NULL;
    return count;
}

static void a_survey_asks_only_about_new_values_whose_confirmation_has_not_arrived(void **)
{
    for (enum sim_pool pool = SIM_POOL_PLAIN; pool <= SIM_POOL_DECIDED; pool++) {
        struct calm calm;
        begin(&calm, "ec:3+2", pool);
        for (uint32_t i = 0; i < KEY_COUNT; i++)
            assert_int_equal(put(&calm, i), AREG_OK);
        calm_idle(&calm, 20 * MS);
        assert_int_equal(count_reads_of_survey(&calm), 0);

        calm_hold(&calm, MESSAGE_CONFIRM, UINT32_MAX);
        assert_int_equal(put(&calm, 0), AREG_OK);
        assert_int_equal(calm_do(&calm, 1, CLIENT_PUT, 1, VALUE_BYTES)->error, AREG_OK);
        calm_idle(&calm, 20 * MS);
        assert_int_equal(count_reads_of_survey(&calm), 5);
        assert_int_equal(count_reads_of_survey(&calm), 0);
        calm_fini(&calm);
    }
}

/* ---------------------------------------------------------------- planted bugs */

/* Each schedule returns whether its operations have ended as they should. Hosts 0, 1 and 2 are A, B and C. */

/* A has trimmed a complete tag by force, and C has never had it. */
static bool read_after_a_forced_trim(struct calm *calm)
{
    calm_init(calm, &(struct calm_options){.code = "ec:2+1", .client_count = 2});
    calm_crash_host(calm, 2);
    calm_hold(calm, MESSAGE_CONFIRM, UINT32_MAX);
    assert_int_equal(put(calm, 0), AREG_OK);
    calm_start_host(calm, 2);
    for (unsigned i = 0; i < ENTRY_COUNT_MAX; i++)
        calm_abandon_put(calm, 1, 0, VALUE_BYTES, 1);
    calm_crash_host(calm, 1);
    return get(calm, 0) == AREG_EUNAVAIL;
}

/* A reader hears C. Then C repairs itself, and A drops its handoff before it replies. */
static bool read_during_a_hand_back(struct calm *calm)
{
    begin(calm, "ec:2+1", SIM_POOL_PLAIN);
    calm_hold(calm, MESSAGE_PUT_DATA, 1 << 2);
    calm_hold(calm, MESSAGE_CONFIRM, 1 << 2);
    assert_int_equal(put(calm, 0), AREG_OK);
    calm_hold(calm, MESSAGE_GET_DATA, 1 << 0 | 1 << 1);
    const uint32_t read = calm_begin(calm, 0, CLIENT_GET, 0, 0);
    calm_idle(calm, 100 * MS);
    survey(calm, 2);
    survey(calm, 0);
    calm_crash_host(calm, 1);
    calm_release(calm);
    return calm_await(calm, read)->error == AREG_OK;
}

/* Of two members that have missed a write, only one returns. */
static bool hand_back_to_one_of_two(struct calm *calm)
{
    begin(calm, "ec:3+2", SIM_POOL_PLAIN);
    for_hosts(calm, (struct voters){3}, calm_crash_host);
    assert_int_equal(put(calm, 0), AREG_OK);
    calm_start_host(calm, 0);
    calm_idle(calm, 60 * SECOND);
    return true;
}

/* A claim passes over a tag that A and B have, with a handoff only on A. Then C repairs itself from A. */
static bool repair_behind_a_claim(struct calm *calm)
{
    begin(calm, "ec:2+1", SIM_POOL_DECIDED);
    assert_int_equal(put(calm, 0), AREG_OK);
    calm_idle(calm, SECOND);
    const struct tag base = calm->sim->keys[0].completed;
    calm_hold(calm, MESSAGE_PUT_DATA, 1 << 2);
    calm_begin_over(calm, 0, 0, VALUE_BYTES, base);
    calm_idle(calm, 10 * MS);
    calm_hold(calm, MESSAGE_PUT_DATA, 1 << 1 | 1 << 2);
    calm_idle(calm, 100 * MS);
    process_crash(calm->sim, 0);
    calm_idle(calm, SECOND);
    calm_hold(calm, MESSAGE_GET_DATA, 1 << 0);
    calm_hold(calm, MESSAGE_CLAIM, 1 << 0);
    calm_hold(calm, MESSAGE_PUT_DATA, UINT32_MAX);
    const uint32_t second = calm_begin_over(calm, 0, 0, VALUE_BYTES, base);
    calm_idle(calm, 100 * MS);
    calm_crash_host(calm, 1);
    survey(calm, 2);
    calm_start_host(calm, 1);
    assert_int_equal(calm_do(calm, 1, CLIENT_GET, 0, 0)->error, AREG_OK);
    calm_release(calm);
    calm_await(calm, second);
    return true;
}

/* While C is down, a write reaches only A, which is full. */
static bool abandon_a_write_on_a_full_host(struct calm *calm)
{
    calm_init(calm, &(struct calm_options){.code = "ec:2+1", .key_count = SIM_KEY_MAX, .quota_bytes = 32 << 10});
    for (uint32_t i = 0; put(calm, i) == AREG_OK;)
        assert_in_range(++i, 1, SIM_KEY_MAX - 1);
    calm_crash_host(calm, 2);
    miss_hosts(calm);
    calm_abandon_put(calm, 0, 0, VALUE_BYTES, 1);
    calm_start_host(calm, 2);
    calm_crash_host(calm, 1);
    return get(calm, 0) == AREG_OK;
}

static bool holds(bool (*schedule)(struct calm *calm), enum plant plant)
{
    struct calm calm;
    plant_set(plant);
    const bool has_ended_well = schedule(&calm);
    sim_check_history(calm.sim);
    sim_destroy(calm.sim);
    plant_set(PLANT_NONE);
    const bool has_held = has_ended_well && !calm.report.why[0];
    printf("  %s: %s %s\n", plant == PLANT_NONE ? "no bug" : plant_info(plant)->name, has_held ? "holds" : "fails",
           calm.report.why);
    return has_held;
}

static void each_schedule_fails_only_with_its_planted_bug(void **)
{
    static const struct {
        bool (*run)(struct calm *calm);
        enum plant plant;
    } schedules[] = {
        {read_after_a_forced_trim, PLANT_TRIMMED_HAS_NO_HANDOFFS}, {read_during_a_hand_back, PLANT_CONFIRMED_NOT_SEEN},
        {hand_back_to_one_of_two, PLANT_HANDOFF_DROPPED_EARLY},    {repair_behind_a_claim, PLANT_HAND_BACK_INCOMPLETE},
        {abandon_a_write_on_a_full_host, PLANT_HOLLOW_TOO_EARLY},
    };
    unsigned wrong_count = 0;
    for (size_t i = 0; i < sizeof schedules / sizeof schedules[0]; i++)
        wrong_count += !holds(schedules[i].run, PLANT_NONE) + holds(schedules[i].run, schedules[i].plant);
    assert_int_equal(wrong_count, 0);
}

static void a_listing_that_trusts_a_quorum_is_found(void **)
{
    static const unsigned seeds_needed[PLANT_COUNT] = {[PLANT_LIST_TRUSTS_QUORUM] = 55};
    const struct sim_options options = {.seed = search_seed(), .code = code_handing_off(3, 2), .op_count = 60};
    assert_int_equal(plant_find_all(&options, seeds_needed), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_during_any_outage_survives_any_other_that_follows_at_once),
        cmocka_unit_test(each_member_that_is_down_costs_m_fragments_until_it_has_caught_up),
        cmocka_unit_test(the_handoffs_for_a_late_member_are_freed_within_seconds),
        cmocka_unit_test(the_handoffs_of_abandoned_writes_do_not_push_out_the_confirmed_value),
        cmocka_unit_test(operations_take_no_further_round_while_members_are_known_to_be_down),
        cmocka_unit_test(a_reader_that_keeps_meeting_new_values_takes_one_round),
        cmocka_unit_test(a_change_between_rs_and_ec_sends_no_fragment),
        cmocka_unit_test(the_moves_of_a_change_to_ec_do_not_wait_for_a_member_that_has_died),
        cmocka_unit_test(a_survey_asks_only_about_new_values_whose_confirmation_has_not_arrived),
        cmocka_unit_test(each_schedule_fails_only_with_its_planted_bug),
        cmocka_unit_test(a_listing_that_trusts_a_quorum_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
