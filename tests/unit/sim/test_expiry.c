/* Keys with a TTL keep E1 to E3, in fixed schedules and under random faults. Each planted bug fails a schedule. */
#include "calm.h"
#include "core/register/key.h"
#include "plant_find.h"
#include "server/replica/running_time.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

enum { RECONFIGURER = 1, YEAR_S = 365 * 86400 };

static void begin(struct calm *calm, const char *code)
{
    calm_init(calm, &(struct calm_options){.code = code,
                                           .pool = SIM_POOL_DECIDED,
                                           .is_transactional = true,
                                           .seed = 1,
                                           .host_count = 6,
                                           .reconfigurer_count = 1,
                                           .has_repairs = true});
    calm_idle(calm, 2 * SECOND);
}

/* Unlike calm_idle(), this lets a check fail. */
static void pass_ms(struct calm *calm, uint64_t ms)
{
    sim_pass(calm->sim, ms * MS);
}

static const struct expiry_op *run(struct calm *calm, struct expiry_request request)
{
    static const struct expiry_op none = {.error = AREG_ECANCELED};
    const struct expiry_op *op = calm->sim->is_broken ? &none : expiry_begin(calm->sim, 0, request);
    while (op->end_ns == UINT64_MAX && !calm->sim->is_broken && sim_step(calm->sim, UINT64_MAX))
        continue;
    sim_pass(calm->sim, US); /* Otherwise the next operation would count as concurrent. */
    return op;
}

static void expect(struct calm *calm, bool holds, const char *name)
{
    if (!holds)
        broken(calm->sim, name, "the schedule expects something else");
}

static void put(struct calm *calm, unsigned key_index, uint64_t ttl_ms)
{
    expect(calm, run(calm, (struct expiry_request){CLIENT_PUT, key_index, ttl_ms, false})->error == AREG_OK, "outcome");
}

static enum areg_error renew(struct calm *calm, uint64_t ttl_ms)
{
    return run(calm, (struct expiry_request){CLIENT_PUT, 0, ttl_ms, true})->error;
}

static enum areg_error get(struct calm *calm, unsigned key_index)
{
    return run(calm, (struct expiry_request){CLIENT_GET, .key_index = key_index})->error;
}

static uint64_t timer_count(const struct calm *calm)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < calm->sim->host_count; i++)
        count += host_is_up(calm->sim, i) ? host_stats(&calm->sim->hosts[i]).timer_count : 0;
    return count;
}

static void expect_end(struct calm *calm, uint64_t after_ms)
{
    pass_ms(calm, after_ms);
    expect(calm, get(calm, 0) == AREG_ENOTFOUND, "E3");
    pass_ms(calm, 3000);
    expect(calm, timer_count(calm) == 0, "timers");
}

static void release(struct calm *calm)
{
    calm->sim->holds = NULL;
    calm_release(calm);
}

static uint32_t member(const struct calm *calm, unsigned position)
{
    return calm->sim->configs[sequence_base(calm->sim->sequence)]->hosts[position];
}

/* ---------------------------------------------------------------- schedules */

static void time_runs_out(struct calm *calm)
{
    put(calm, 0, 2000);
    pass_ms(calm, 1000);
    const uint64_t left_ms = run(calm, (struct expiry_request){.kind = CLIENT_GET})->ttl_left_ms;
    expect(calm, left_ms > 990 && left_ms < 1200, "left");
    pass_ms(calm, 990);
    get(calm, 0);
    expect_end(calm, 300);
    expect(calm, renew(calm, 1000) == AREG_ESTALE, "E1");
}

static void one_member_misses_renewals(struct calm *calm)
{
    put(calm, 0, 1000);
    calm_hold(calm, MESSAGE_PUT_DATA, 1u << member(calm, 0));
    calm_hold(calm, MESSAGE_CONFIRM, UINT32_MAX);
    expect(calm, renew(calm, 8000) == AREG_OK, "outcome");
    pass_ms(calm, 7000);
    get(calm, 0);
    expect_end(calm, 2500);
}

static bool holds_agents(const struct transit *transit, void *arg)
{
    return process_role(arg, transit->client_index) == ROLE_AGENT && transit->kind == MESSAGE_CLAIM;
}

static void renewal_comes_just_before_the_delete(struct calm *calm)
{
    put(calm, 0, 1000);
    calm->sim->holds = holds_agents;
    calm->sim->holds_arg = calm->sim;
    pass_ms(calm, 1200);
    get(calm, 0);
    expect(calm, renew(calm, 3000) == AREG_OK, "outcome");
    release(calm);
    expect_end(calm, 4500);
}

static void change(struct calm *calm, uint32_t first_host)
{
    const struct code code = calm->sim->options.code;
    uint32_t hosts[MEMBER_COUNT_MAX];
    for (unsigned i = 0; i < code.n; i++)
        hosts[i] = (first_host + i) % calm->sim->host_count;
    calm_begin_change(calm, RECONFIGURER, code, hosts);
    sim_await_ends(calm->sim, "a change");
}

static void changes_follow_each_other(struct calm *calm)
{
    put(calm, 0, 4000);
    const uint64_t due_ns = calm->sim->now_ns + 4 * SECOND;
    for (uint32_t i = 1; calm->sim->now_ns < due_ns + 1500 * MS && !calm->sim->is_broken; i++) {
        change(calm, 3 * (i / 2));
        get(calm, 0);
        pass_ms(calm, 100);
    }
    expect_end(calm, 0);
}

static void clocks_jump(struct calm *calm)
{
    put(calm, 0, 5000);
    pass_ms(calm, 500);
    calm->sim->nemesis.jumped_ns += SECOND;
    for (uint32_t i = 0; i < calm->sim->host_count; i++) {
        calm->sim->hosts[i].date_s = YEAR_S;
        calm->sim->hosts[i].clock.offset_ns += (int64_t)(3600 * SECOND);
    }
    pass_ms(calm, 1500);
    get(calm, 0);
    expect_end(calm, 3500);
}

/* Only the first member has the entry. Its put reaches the others after the timer has ended. */
static void create_is_abandoned(struct calm *calm)
{
    calm_hold(calm, MESSAGE_PUT_DATA, ~(1u << member(calm, 0)));
    expiry_begin(calm->sim, 0, (struct expiry_request){CLIENT_PUT, 0, 1000, false});
    pass_ms(calm, 100);
    expect(calm, timer_count(calm) == 1, "timers");
    process_crash(calm->sim, 0);
    pass_ms(calm, 3000);
    release(calm);
    expect_end(calm, 100);
}

static bool holds_transfers(const struct transit *transit, void *arg)
{
    (void)arg;
    return transit->kind == MESSAGE_TRANSFER;
}

/* Closed members never store the delete. */
static void transfer_stands_still(struct calm *calm)
{
    const struct code code = calm->sim->options.code;
    put(calm, 0, 2000);
    calm->sim->holds = holds_transfers;
    calm_begin_change(calm, RECONFIGURER, code, (const uint32_t[]){5, 4, 3, 2, 1});
    expect_end(calm, 3500);
    release(calm);
    sim_await_ends(calm->sim, "a change");
    get(calm, 0);
}

static void all_hosts_restart(struct calm *calm)
{
    put(calm, 0, 100000);
    pass_ms(calm, 70000);
    for (uint32_t i = 0; i < calm->sim->host_count; i++)
        calm_crash_host(calm, i);
    for (uint32_t i = 0; i < calm->sim->host_count; i++)
        calm_start_host(calm, i);
    pass_ms(calm, 29000);
    get(calm, 0);
    expect_end(calm, 12500);
}

static struct machine_moment moment_of(const struct calm *calm, uint32_t host_index, uint64_t boot_id)
{
    const uint64_t uptime_ms = calm->sim->now_ns / MS / UPTIME_STEP_MS * UPTIME_STEP_MS;
    return (struct machine_moment){host_now(calm->sim, host_index), boot_id, uptime_ms};
}

static void stop_cleanly(struct calm *calm, uint64_t boot_id)
{
    for (uint32_t i = 0; i < calm->sim->host_count; i++) {
        const struct sim_host *host = &calm->sim->hosts[i];
        while (host->txn && sim_step(calm->sim, UINT64_MAX))
            continue;
        struct store_txn *txn = host_begin(host, STORE_WRITE);
        assert_int_equal(running_time_stop(host->replica, txn, moment_of(calm, i, boot_id)), AREG_OK);
        assert_int_equal(store_commit(txn), AREG_OK);
        calm_crash_host(calm, i);
    }
}

static void start_all(struct calm *calm, uint64_t boot_id)
{
    for (uint32_t i = 0; i < calm->sim->host_count; i++) {
        const struct sim_host *host = &calm->sim->hosts[i];
        calm_start_host(calm, i);
        struct store_txn *txn = host->txn ? host->txn : host_begin(host, STORE_WRITE); /* for its first tick */
        running_time_resume(host->replica, txn, moment_of(calm, i, boot_id));
        if (!host->txn)
            store_abort(txn);
    }
}

static void expect_left(struct calm *calm, uint64_t min_ms, uint64_t max_ms)
{
    const uint64_t left_ms = run(calm, (struct expiry_request){.kind = CLIENT_GET})->ttl_left_ms;
    if (left_ms < min_ms || left_ms > max_ms)
        broken(calm->sim, "left", "%llu ms are left", (unsigned long long)left_ms);
}

static void hosts_restart_cleanly_again_and_again(struct calm *calm)
{
    put(calm, 0, 20000);
    for (unsigned i = 0; i < 6; i++) {
        pass_ms(calm, 900);
        stop_cleanly(calm, 1);
        pass_ms(calm, 2100);
        start_all(calm, 1);
    }
    pass_ms(calm, 1000);
    expect_left(calm, 900, 1300);
    expect_end(calm, 1500);
}

/* The uptimes of two boots say nothing about the time between them. */
static void machines_reboot(struct calm *calm)
{
    put(calm, 0, 3000);
    pass_ms(calm, 900);
    stop_cleanly(calm, 1);
    pass_ms(calm, 10000);
    start_all(calm, 2);
    pass_ms(calm, 1000);
    expect_left(calm, 1000, 1300);
    expect_end(calm, 1500);
}

/* Without timers, the running time stands still. So the first stop says nothing about the later key. */
static void hosts_crash_long_after_a_clean_stop(struct calm *calm)
{
    put(calm, 0, 500);
    stop_cleanly(calm, 1);
    start_all(calm, 1);
    pass_ms(calm, 20000);
    put(calm, 0, 5000);
    for (uint32_t i = 0; i < calm->sim->host_count; i++)
        calm_crash_host(calm, i);
    start_all(calm, 1);
    pass_ms(calm, 1000);
    expect_left(calm, 3900, 4300);
}

static void hosts_crash_again_and_again(struct calm *calm)
{
    put(calm, 0, 10000);
    for (unsigned i = 0; i < 4; i++) {
        pass_ms(calm, 3500);
        for (uint32_t j = 0; j < calm->sim->host_count; j++)
            calm_crash_host(calm, j);
        start_all(calm, 1);
    }
    expect_end(calm, 1000);
}

static void hosts_are_full(struct calm *calm)
{
    put(calm, 0, 1000);
    for (uint32_t i = 0; i < calm->sim->host_count; i++)
        store_set_quota(calm->sim->hosts[i].store, 1, 0);
    for (unsigned i = 0; i < 10; i++) {
        pass_ms(calm, 300);
        expect(calm, renew(calm, 1000) == AREG_OK, "outcome");
    }
    expect_end(calm, 1500);
}

static void first_register_is_lost(struct calm *calm)
{
    const struct slice key = slice_borrow("ttl/1", 5);
    put(calm, 1, 1000);
    put(calm, 0, 1500);
    pass_ms(calm, 900);
    /* Only one member can still read its record, and its delete fails again and again. */
    for (unsigned i = 1; i < calm->sim->options.code.n; i++) {
        struct sim_host *host = &calm->sim->hosts[member(calm, i)];
        assert_int_equal(store_memory_rot(host->store, 1, key, TAG_ZERO, 0), AREG_OK);
    }
    pass_ms(calm, 1000);
    expect(calm, get(calm, 0) == AREG_ENOTFOUND, "E3");
    pass_ms(calm, 5000);
    struct task_status status;
    tasks_status(calm->sim->hosts[member(calm, 0)].tasks, TASK_LANE_MAIN, &status);
    expect(calm, timer_count(calm) == 1 && status.expiry.late_s >= 3 && status.expiry.failed_count < 10, "timers");
}

/* The rescue gives the value a new version. */
static void rescue_uses_force(struct calm *calm)
{
    struct sim *sim = calm->sim;
    struct rescue rescue = {.host_count = 2, .may_force = true, .must_force = true};
    struct wish wish = reconfigurer_wish_of(sim, 0);
    put(calm, 0, 20000);
    pass_ms(calm, 5000);
    for (unsigned i = 0; i < rescue.host_count; i++) {
        rescue.hosts[i] = sim->hosts[wish.hosts[--wish.count]].id;
        calm_crash_host(calm, wish.hosts[wish.count]);
    }
    reconfigurer_fit_code(&wish);
    const uint64_t begin_ns = sim->now_ns;
    const uint32_t change_index = reconfigurer_submit(
        sim, RECONFIGURER,
        &(struct change_request){
            .goal = RECONFIGURE_CHANGE, .wish = &wish, .timeout_ns = 10 * SECOND, .rescue = &rescue});
    sim_await_ends(sim, "a rescue");
    expect(calm, sim->changes.items[change_index]->error == AREG_OK, "rescue");
    process_crash(sim, 0);
    const struct expiry_op *read = run(calm, (struct expiry_request){.kind = CLIENT_GET});
    const uint64_t left_ms = 15000 - (sim->now_ns - begin_ns) / MS;
    expect(calm, read->error == AREG_OK && read->ttl_left_ms + 10 > left_ms && read->ttl_left_ms < left_ms + 500,
           "left");
    expect_end(calm, left_ms + 1500);
}

static const struct schedule {
    void (*play)(struct calm *calm);
    const char *name;
    enum plant finds[2];
} schedules[] = {
#define SCHEDULE(play, ...)                                                                                            \
    {                                                                                                                  \
        play, #play,                                                                                                   \
        {                                                                                                              \
            __VA_ARGS__                                                                                                \
        }                                                                                                              \
    }
    SCHEDULE(time_runs_out, PLANT_NONE),
    SCHEDULE(one_member_misses_renewals, PLANT_EXPIRY_WITHOUT_BASE, PLANT_EXPIRY_ON_TAG),
    SCHEDULE(renewal_comes_just_before_the_delete, PLANT_EXPIRY_ON_READ),
    SCHEDULE(changes_follow_each_other, PLANT_EXPIRY_RESTARTS_AT_MOVE, PLANT_MOVE_DROPS_ATTRIBUTES),
    SCHEDULE(clocks_jump, PLANT_EXPIRY_WALL_CLOCK, PLANT_EXPIRY_FOLLOWS_JUMP),
    SCHEDULE(create_is_abandoned, PLANT_NONE),
    SCHEDULE(transfer_stands_still, PLANT_TIMER_WAITS_FOR_REPLACE),
    SCHEDULE(all_hosts_restart, PLANT_NONE),
    SCHEDULE(hosts_restart_cleanly_again_and_again, PLANT_NONE),
    SCHEDULE(machines_reboot, PLANT_NONE),
    SCHEDULE(hosts_crash_long_after_a_clean_stop, PLANT_NONE),
    SCHEDULE(hosts_crash_again_and_again, PLANT_NONE),
    SCHEDULE(hosts_are_full, PLANT_NONE),
    SCHEDULE(rescue_uses_force, PLANT_NONE),
    SCHEDULE(first_register_is_lost, PLANT_NONE),
};
enum { SCHEDULE_COUNT = sizeof schedules / sizeof schedules[0] };

/* Returns whether a check has failed. */
static bool fails(const struct schedule *schedule, const char *code, enum plant plant)
{
    struct calm calm;
    begin(&calm, code);
    plant_set(plant);
    schedule->play(&calm);
    plant_set(PLANT_NONE);
    if (calm.report.broken[0])
        printf("  %s, %s, %s: %s: %s\n", schedule->name, code, plant_info(plant)->name, calm.report.broken,
               calm.report.why);
    sim_destroy(calm.sim);
    return calm.report.broken[0] != 0;
}

static void keys_expire_on_time_in_all_schedules(void **)
{
    unsigned failed_count = 0;
    for (unsigned i = 0; i < SCHEDULE_COUNT; i++) {
        failed_count += fails(&schedules[i], "repl:3", PLANT_NONE);
        failed_count += fails(&schedules[i], "rs:5,3", PLANT_NONE);
    }
    assert_int_equal(failed_count, 0);
}

static void every_planted_bug_fails_its_schedule(void **)
{
    unsigned found_count = 0;
    for (unsigned i = 0; i < SCHEDULE_COUNT; i++)
        for (unsigned j = 0; j < 2 && schedules[i].finds[j] != PLANT_NONE; j++)
            found_count += fails(&schedules[i], "rs:5,3", schedules[i].finds[j]);
    assert_int_equal(found_count, PLANT_MOVE_DROPS_ATTRIBUTES - PLANT_EXPIRY_WITHOUT_BASE + 1);
}

/* ---------------------------------------------------------------- many keys */

static uint32_t shard_of(const struct calm *calm, unsigned key_index)
{
    char text[EXPIRY_KEY_BYTES];
    return (uint32_t)client_shard_of_key(&calm->sim->cluster, NULL, expiry_key(key_index, text));
}

static void begin_with_shards(struct calm *calm, unsigned shard_count)
{
    calm_init(calm, &(struct calm_options){.code = "repl:3",
                                           .pool = SIM_POOL_DECIDED,
                                           .is_transactional = true,
                                           .seed = 1,
                                           .shard_count = shard_count,
                                           .has_repairs = true});
    calm_idle(calm, 2 * SECOND);
}

static void put_until(struct calm *calm, unsigned key_index, uint64_t due_ns)
{
    put(calm, key_index, (due_ns - calm->sim->now_ns) / MS);
}

static void pass_until(struct calm *calm, uint64_t until_ns)
{
    sim_pass(calm->sim, until_ns - calm->sim->now_ns);
}

static void end(struct calm *calm)
{
    assert_string_equal(calm->report.why, "");
    sim_destroy(calm->sim);
}

static bool holds_many(const struct transit *transit, void *arg)
{
    (void)arg;
    return memmem(transit->header.at, transit->header.bytes, "many/", 5) != NULL;
}

static void keys_expire_on_time_while_other_shards_do_not_answer(void **)
{
    struct calm calm;
    begin_with_shards(&calm, 4);
    const uint64_t due_ns = calm.sim->now_ns + 2 * SECOND;
    for (unsigned i = EXPIRY_KEY_COUNT; i < 900; i++)
        if (shard_of(&calm, i) != shard_of(&calm, 0))
            put_until(&calm, i, due_ns);
    calm.sim->holds = holds_many;
    pass_until(&calm, due_ns);
    for (unsigned i = 0; i < 12; i++) {
        put(&calm, 0, 100);
        pass_ms(&calm, 500);
        assert_int_equal(get(&calm, 0), AREG_ENOTFOUND);
    }
    release(&calm);
    pass_ms(&calm, 4000);
    assert_int_equal(timer_count(&calm), 0);
    end(&calm);
}

/* One of the keys is due with the others, and one after them. The last is of the same kind as they are. */
static void a_backlog_delays_no_other_key_of_its_shard(void **)
{
    enum { LAST = 1900 };
    struct calm calm;
    begin_with_shards(&calm, 1);
    const uint64_t due_ns = calm.sim->now_ns + 4 * SECOND;
    for (unsigned i = EXPIRY_KEY_COUNT; i < LAST; i++)
        put_until(&calm, i, due_ns);
    put_until(&calm, 0, due_ns + 5 * MS);
    put_until(&calm, LAST, due_ns + 700 * MS);
    calm.sim->weather.delay_min_ns = calm.sim->weather.delay_max_ns = 100 * MS;
    pass_until(&calm, due_ns + 1200 * MS);
    assert_int_equal(get(&calm, 0), AREG_ENOTFOUND);
    pass_until(&calm, due_ns + 2000 * MS);
    assert_int_equal(get(&calm, LAST), AREG_ENOTFOUND);
    assert_true(timer_count(&calm) > LAST);
    /* The backlog takes 4 s. The members then compete for its last keys, which costs a try of 2 s and one of 4 s. */
    pass_until(&calm, due_ns + (4 + 2 + 4) * SECOND);
    assert_int_equal(timer_count(&calm), 0);
    end(&calm);
}

/* A round takes longer than the delay between two turns, so all members compete for each key. */
static void keys_expire_where_a_delete_outlasts_its_first_timeout(void **)
{
    struct calm calm;
    begin_with_shards(&calm, 1);
    const uint64_t due_ns = calm.sim->now_ns + SECOND;
    for (unsigned i = 0; i < 20; i++)
        put_until(&calm, EXPIRY_KEY_COUNT + i, due_ns);
    pass_until(&calm, due_ns - 200 * MS);
    calm.sim->weather.delay_min_ns = calm.sim->weather.delay_max_ns = 600 * MS;
    pass_until(&calm, due_ns + (2 + 4 + 8 + 16) * SECOND);
    assert_int_equal(timer_count(&calm), 0);
    end(&calm);
}

static void registers_that_do_not_answer_leave_probes_to_the_other_keys_of_their_shard(void **)
{
    struct calm calm;
    begin_with_shards(&calm, 1);
    put(&calm, EXPIRY_KEY_COUNT, 100);
    put(&calm, EXPIRY_KEY_COUNT + 1, 100);
    calm.sim->holds = holds_many;
    for (unsigned i = 0; i < 4; i++) {
        put(&calm, 0, 3000);
        pass_ms(&calm, 12000);
        assert_int_equal(get(&calm, 0), AREG_ENOTFOUND);
    }
    end(&calm);
}

/* ---------------------------------------------------------------- random runs */

static struct sim_options random_options(void)
{
    return (struct sim_options){.seed = search_seed(),
                                .pool = SIM_POOL_DECIDED,
                                .is_transactional = true,
                                .has_ttls = true,
                                .client_count = 3,
                                .op_count = 20};
}

static void keys_and_leases_expire_under_random_faults(void **)
{
    struct sim_options options = random_options();
    options.repairs = SIM_REPAIRS_ANY;
    options.roles = SIM_ROLES_ANY;
    options.map = SIM_MAP_ANY;
    options.calls = SIM_CALLS_ON;
    plant_assert_none_found(&options, 8);
}

static void keys_expire_after_disasters(void **)
{
    struct sim_options options = random_options();
    options.has_disaster = true;
    plant_assert_none_found(&options, 2);
}

static void random_runs_find_the_bugs_that_need_no_schedule(void **)
{
    static const unsigned seeds_needed[PLANT_COUNT] = {
        [PLANT_EXPIRY_WITHOUT_BASE] = 5,  [PLANT_EXPIRY_ON_TAG] = 20,    [PLANT_EXPIRY_ON_READ] = 30,
        [PLANT_EXPIRY_FOLLOWS_JUMP] = 15, [PLANT_EXPIRY_WALL_CLOCK] = 5, [PLANT_MOVE_DROPS_ATTRIBUTES] = 4};
    for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++)
        assert_int_equal(seeds_needed[plant] > 0, plant_info(plant)->needs_ttls && !plant_info(plant)->scenario);
    const struct sim_options options = random_options();
    assert_int_equal(plant_find_all(&options, seeds_needed), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_expire_on_time_in_all_schedules),
        cmocka_unit_test(every_planted_bug_fails_its_schedule),
        cmocka_unit_test(keys_expire_on_time_while_other_shards_do_not_answer),
        cmocka_unit_test(a_backlog_delays_no_other_key_of_its_shard),
        cmocka_unit_test(keys_expire_where_a_delete_outlasts_its_first_timeout),
        cmocka_unit_test(registers_that_do_not_answer_leave_probes_to_the_other_keys_of_their_shard),
        cmocka_unit_test(keys_and_leases_expire_under_random_faults),
        cmocka_unit_test(keys_expire_after_disasters),
        cmocka_unit_test(random_runs_find_the_bugs_that_need_no_schedule),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
