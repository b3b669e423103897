/* Watchers keep W1 to W3, under random faults and in the schedules that their planted bugs need. */
#include "calm.h"
#include "client/engine/engine.h"
#include "plant_find.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { WATCHER, WRITER, ADMIN };
enum { S1 = 1, S2 = 2, S3 = 4, S4 = 8, S5 = 16, ALL = 63 };

/* Bitmaps of the hosts whose messages are held. */
struct world {
    struct calm calm;
    uint32_t watches; /* to and from the watcher */
    uint32_t pages;   /* only its replies to WATCH */
    uint32_t reads;   /* of the watcher */
    uint32_t checks;  /* reads of the writer */
    uint32_t repairs; /* reads of hosts */
    uint32_t puts;    /* of the writer */
};

static bool holds(const struct transit *transit, void *arg)
{
    const struct world *world = arg;
    uint32_t hosts = 0;
    if (transit->client_index == WATCHER && transit->kind == MESSAGE_WATCH)
        hosts = world->watches | (transit->to_host ? 0 : world->pages);
    else if (transit->client_index == WATCHER && transit->kind == MESSAGE_GET_DATA)
        hosts = world->reads;
    else if (transit->client_index == WRITER && transit->kind == MESSAGE_PUT_DATA)
        hosts = world->puts;
    else if (transit->client_index == WRITER && transit->kind == MESSAGE_GET_DATA)
        hosts = world->checks;
    else if (transit->kind == MESSAGE_GET_DATA)
        hosts = world->repairs;
    return hosts >> transit->host_index & 1;
}

static struct sim *begin(struct world *world, struct calm_options options)
{
    options.code = options.code ? options.code : "repl:3";
    options.client_count = 2;
    calm_init(&world->calm, &options);
    world->calm.sim->holds = holds;
    world->calm.sim->holds_arg = world;
    return world->calm.sim;
}

static void watch(struct world *world, struct watching_plan plan)
{
    watching_begin(world->calm.sim, WATCHER, &plan);
    process_drain(world->calm.sim, WATCHER);
    calm_idle(&world->calm, SECOND);
}

/* A write that the other hosts never get. Its writer dies if these are too few. */
static void write_to(struct world *world, enum client_op_kind kind, uint32_t key_index, uint32_t hosts)
{
    world->puts = ALL & ~hosts;
    const uint32_t op_index = calm_begin(&world->calm, WRITER, kind, key_index, 8);
    calm_idle(&world->calm, 10 * MS);
    if (!world->calm.sim->ops[op_index].has_ended)
        process_crash(world->calm.sim, WRITER);
    world->puts = 0;
    calm_idle(&world->calm, 10 * MS);
}

/* Deliver the held messages of one client and host. */
static void release(struct sim *sim, uint32_t client_index, uint32_t host_index)
{
    for (size_t i = sim->held_count; i-- > 0;) {
        if (sim->held[i]->client_index != client_index || sim->held[i]->host_index != host_index)
            continue;
        sim_push(sim, sim->now_ns, (struct event){.kind = EVENT_PACKET, .packet = sim->held[i]});
        sim->held[i] = sim->held[--sim->held_count];
    }
}

static void replace_members(struct world *world)
{
    calm_idle(&world->calm, SECOND);
    calm_begin_change(&world->calm, ADMIN, code_plain(3, 1), (const uint32_t[]){3, 4, 5});
    calm_idle(&world->calm, 5 * SECOND);
    for (uint32_t i = 0; i < 3; i++)
        calm_crash_host(&world->calm, i);
}

static struct calm_options with_spares(uint64_t seed)
{
    return (struct calm_options){.seed = seed,
                                 .pool = SIM_POOL_DECIDED,
                                 .is_transactional = true,
                                 .host_count = 6,
                                 .key_count = 2,
                                 .reconfigurer_count = 1};
}

/* ---------------------------------------------------------------- schedules */

static void abandoned_write(struct world *world, uint64_t seed)
{
    begin(world, (struct calm_options){.seed = seed});
    write_to(world, CLIENT_PUT, 0, ALL);
    world->reads = S1;
    watch(world, (struct watching_plan){0});
    write_to(world, CLIENT_PUT, 0, S1);
}

static void write_completes_unseen(struct world *world, uint64_t seed)
{
    struct sim *sim = begin(world, (struct calm_options){.seed = seed});
    world->watches = S3;
    world->reads = S1;
    watch(world, (struct watching_plan){0});
    world->puts = S2 | S3;
    calm_begin(&world->calm, WRITER, CLIENT_PUT, 0, 8);
    calm_idle(&world->calm, 50 * MS);
    release(sim, WRITER, 2);
}

static void deletes_cover_the_value(struct world *world, uint64_t seed)
{
    begin(world, (struct calm_options){.seed = seed, .code = "rs:5,3"});
    write_to(world, CLIENT_PUT, 0, ALL & ~S5);
    for (uint32_t i = 0; i < 3; i++)
        write_to(world, CLIENT_DEL, 0, 1U << i);
    calm_crash_host(&world->calm, 3);
    watch(world, (struct watching_plan){.key_index = UINT32_MAX});
}

static void write_reaches_only_new_members(struct world *world, uint64_t seed)
{
    begin(world, with_spares(seed));
    watch(world, (struct watching_plan){0});
    replace_members(world);
    calm_do(&world->calm, WRITER, CLIENT_PUT, 0, 8);
}

static void tombstone_is_dropped_unseen(struct world *world, uint64_t seed)
{
    begin(world, with_spares(seed));
    write_to(world, CLIENT_PUT, 0, ALL);
    watch(world, (struct watching_plan){0});
    world->watches = S1 | S2 | S3;
    write_to(world, CLIENT_DEL, 0, ALL);
    replace_members(world);
}

static void tombstone_is_dropped_during_a_read(struct world *world, uint64_t seed)
{
    struct sim *sim = begin(world, with_spares(seed));
    watch(world, (struct watching_plan){.key_index = UINT32_MAX, .count_max = 1});
    sim->clients[WATCHER].watcher->paused_until_ns = sim->now_ns + 30 * SECOND;
    world->reads = ALL;
    write_to(world, CLIENT_PUT, 0, S1 | S2);
    write_to(world, CLIENT_PUT, 1, S1 | S2);
    world->watches = S1 | S2 | S3;
    calm_idle(&world->calm, 1500 * MS); /* until the second read has begun */
    world->reads = 0;
    for (uint32_t i = 0; i < 3; i++)
        release(sim, WATCHER, i);
    calm_idle(&world->calm, 10 * MS);
    write_to(world, CLIENT_DEL, 0, ALL);
    write_to(world, CLIENT_DEL, 1, ALL);
    replace_members(world);
    calm_idle(&world->calm, 40 * SECOND);
}

/* The watcher has its tag from before a restore of all hosts. */
static void tags_have_gone_back(struct world *world, uint64_t seed)
{
    begin(world, (struct calm_options){.seed = seed});
    write_to(world, CLIENT_PUT, 0, ALL);
    watch(world, (struct watching_plan){.after = {100, 1}});
}

static void write_lands_in_a_listing(struct world *world, uint64_t seed)
{
    struct sim *sim = begin(world, (struct calm_options){.seed = seed, .key_count = 10});
    for (uint32_t i = 1; i < 10; i++)
        write_to(world, CLIENT_PUT, i, ALL);
    world->watches = S3;
    world->pages = S1;
    watching_begin(sim, WATCHER, &(struct watching_plan){.key_index = UINT32_MAX});
    process_drain(sim, WATCHER);
    for (unsigned i = 0; i <= seed % 3; i++) {
        release(sim, WATCHER, 0);
        calm_idle(&world->calm, 10 * MS);
    }
    write_to(world, CLIENT_PUT, 0, S1 | S3);
    world->pages = 0;
    release(sim, WATCHER, 0);
}

static void restart_loses_a_hint(struct world *world, uint64_t seed)
{
    begin(world, (struct calm_options){.seed = seed});
    watch(world, (struct watching_plan){0});
    world->watches = S1 | S3;
    write_to(world, CLIENT_PUT, 0, S1 | S3);
    calm_crash_host(&world->calm, 0);
    world->watches = S3;
    calm_start_host(&world->calm, 0);
}

/* s2 lacks the first value, and its repair finds the second one. */
static void repair_completes_a_write(struct world *world, uint64_t seed)
{
    begin(world, (struct calm_options){.seed = seed, .has_repairs = true});
    world->watches = world->checks = S1;
    world->repairs = S3;
    watch(world, (struct watching_plan){0});
    world->reads = S2;
    write_to(world, CLIENT_PUT, 0, S1 | S3);
    world->reads = S1;
    write_to(world, CLIENT_PUT, 0, S1);
    calm_idle(&world->calm, 40 * SECOND);
}

static void quorum_needs_a_fenced_host(struct world *world, uint64_t seed)
{
    struct sim *sim = begin(world, (struct calm_options){.seed = seed, .has_fences = true});
    calm_idle(&world->calm, 5 * SECOND);
    world->watches = S3;
    watch(world, (struct watching_plan){0});
    heartbeats_copy_disk(sim, 0);
    write_to(world, CLIENT_PUT, 0, ALL);
    calm_idle(&world->calm, 5 * SECOND);
    calm_crash_host(&world->calm, 0);
    disaster_restore(sim, S1, 0);
    process_connection(sim, WATCHER, 0, true);
    calm_idle(&world->calm, 15 * SECOND);
    assert_true(heartbeats_is_fenced(sim, 0));
    if (sim->clients[WATCHER].watcher->state != AREG_EVENT_UNAVAILABLE)
        broken(sim, "W3", "a watch is current without a quorum");
    world->watches = 0;
}

static const struct schedule {
    enum plant plant;
    void (*run)(struct world *world, uint64_t seed);
} schedules[] = {
    {PLANT_WATCH_DELIVERS_HINT, abandoned_write},
    {PLANT_WATCH_READS_ONCE, write_completes_unseen},
    {PLANT_WATCH_ANY_TOMBSTONE, deletes_cover_the_value},
    {PLANT_WATCH_STAYS_BEHIND, write_reaches_only_new_members},
    {PLANT_WATCH_MISSES_DROPPED, tombstone_is_dropped_unseen},
    {PLANT_WATCH_IGNORES_READING, tombstone_is_dropped_during_a_read},
    {PLANT_WATCH_ONLY_LARGER, tags_have_gone_back},
    {PLANT_WATCH_LIST_FIRST, write_lands_in_a_listing},
    {PLANT_WATCH_OLD_CURSOR, restart_loses_a_hint},
    {PLANT_WATCH_SKIPS_REPAIRS, repair_completes_a_write},
    {PLANT_WATCH_TRUSTS_FENCED, quorum_needs_a_fenced_host},
};
enum { SCHEDULE_COUNT = sizeof schedules / sizeof schedules[0], SEED_COUNT = 8 };

/* The seed gives the hosts the sizes of their rings and pages. Returns whether a check has failed. */
static bool fails(const struct schedule *schedule, enum plant plant)
{
    struct world world = {0};
    plant_set(plant);
    for (uint64_t seed = 1; seed <= SEED_COUNT && !world.calm.report.broken[0]; seed++) {
        world = (struct world){0};
        schedule->run(&world, seed);
        calm_idle(&world.calm, 20 * SECOND);
        world.pages = ALL; /* A write-back of the check must give the watcher no hint. */
        world.puts = 0;
        watching_await(world.calm.sim, WRITER);
        sim_destroy(world.calm.sim);
    }
    plant_set(PLANT_NONE);
    const struct sim_report *report = &world.calm.report;
    if (plant != PLANT_NONE || report->broken[0])
        printf("%s with %s: %s %s\n", plant_info(schedule->plant)->name, plant_info(plant)->name, report->broken,
               report->why);
    return plant == PLANT_NONE ? report->broken[0] != 0 : report->broken[0] == 'W';
}

static void every_planted_bug_is_found_by_its_schedule(void **)
{
    unsigned missed_count = 0;
    for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++) {
        bool is_found = false;
        for (unsigned i = 0; i < SCHEDULE_COUNT; i++)
            is_found |= schedules[i].plant == plant && fails(&schedules[i], plant);
        missed_count += is_found != plant_info(plant)->needs_watchers;
    }
    assert_int_equal(missed_count, 0);
}

static void the_schedules_pass_without_their_bugs(void **)
{
    unsigned failed_count = 0;
    for (unsigned i = 0; i < SCHEDULE_COUNT; i++)
        failed_count += fails(&schedules[i], PLANT_NONE);
    assert_int_equal(failed_count, 0);
}

/* ---------------------------------------------------------------- without a planted bug */

static void an_outage_is_reported_within_7_s_and_so_is_its_end(void **)
{
    struct world world = {0};
    struct sim *sim = begin(&world, (struct calm_options){0});
    watch(&world, (struct watching_plan){0});
    const struct sim_watcher *watcher = sim->clients[WATCHER].watcher;
    calm_crash_host(&world.calm, 0);
    calm_idle(&world.calm, 60 * SECOND);
    assert_int_equal(watcher->state, AREG_EVENT_CURRENT);
    world.watches = S2;
    calm_idle(&world.calm, 7 * SECOND);
    assert_int_equal(watcher->state, AREG_EVENT_UNAVAILABLE);
    calm_start_host(&world.calm, 0);
    calm_idle(&world.calm, SECOND);
    assert_int_equal(watcher->state, AREG_EVENT_CURRENT);
    calm_fini(&world.calm);
}

static void reads_that_are_stuck_do_not_hold_up_other_keys(void **)
{
    struct world world = {0};
    begin(&world, (struct calm_options){.key_count = 10});
    for (uint32_t i = 0; i < 10; i++)
        write_to(&world, CLIENT_PUT, i, ALL);
    world.reads = ALL;
    watch(&world, (struct watching_plan){.key_index = UINT32_MAX});
    calm_idle(&world.calm, 1100 * MS);
    for (unsigned i = 0; i < 10; i++)
        assert_true(runner_is_running(&world.calm.sim->clients[WATCHER].watcher->machine.runner, i));
    world.reads = 0;
    watching_await(world.calm.sim, WRITER);
    calm_fini(&world.calm);
}

/* Its application is outside the library, while replies wait in the sockets. */
static void stay_away(struct world *world, uint64_t time_ns)
{
    world->calm.sim->clients[WATCHER].paused_until_ns = world->calm.sim->now_ns + time_ns;
    calm_idle(&world->calm, time_ns);
}

static void a_slow_consumer_is_told_only_of_real_outages(void **)
{
    struct world world = {0};
    struct sim *sim = begin(&world, (struct calm_options){0});
    watch(&world, (struct watching_plan){0});
    const struct sim_watcher *watcher = sim->clients[WATCHER].watcher;
    for (uint64_t away_ns = 5 * SECOND; away_ns < 30 * SECOND; away_ns += 700 * MS) {
        write_to(&world, CLIENT_PUT, 0, ALL);
        stay_away(&world, away_ns);
        calm_idle(&world.calm, 10 * MS);
    }
    assert_int_equal(watcher->outage_count, 0);

    world.reads = ALL; /* The deadline of a read passes meanwhile. */
    write_to(&world, CLIENT_PUT, 0, ALL);
    world.reads = 0;
    stay_away(&world, 15 * SECOND);
    watching_await(sim, WRITER);
    assert_int_equal(watcher->outage_count, 0);

    world.watches = ALL;
    for (unsigned i = 0; i < 8; i++) {
        stay_away(&world, 10 * SECOND);
        calm_idle(&world.calm, 10 * MS);
    }
    assert_int_equal(watcher->state, AREG_EVENT_UNAVAILABLE);
    calm_fini(&world.calm);
}

static void hosts_with_damaged_stores_do_not_end_a_watch(void **)
{
    struct world world = {0};
    struct sim *sim = begin(&world, (struct calm_options){0});
    watch(&world, (struct watching_plan){0});
    struct client *engine = sim->clients[WATCHER].engine;
    for (uint32_t i = 0; i < 3; i++)
        calm_crash_host(&world.calm, i);
    calm_idle(&world.calm, 10 * MS);
    for (unsigned i = 0; i < engine->peer_count; i++)
        engine->peers[i].fence = FENCE_DAMAGED;
    calm_idle(&world.calm, 20 * SECOND);
    assert_int_equal(sim->clients[WATCHER].watcher->state, AREG_EVENT_UNAVAILABLE);
    for (uint32_t i = 0; i < 3; i++)
        calm_start_host(&world.calm, i);
    write_to(&world, CLIENT_PUT, 0, ALL);
    watching_await(sim, WRITER);
    calm_fini(&world.calm);
}

static void an_event_costs_one_read_and_an_idle_watch_one_request_in_5_s(void **)
{
    struct world world = {0};
    struct sim *sim = begin(&world, (struct calm_options){0});
    watch(&world, (struct watching_plan){0});
    const struct client_counters *counters = client_counters(sim->clients[WATCHER].engine);
    write_to(&world, CLIENT_PUT, 0, ALL);
    calm_idle(&world.calm, SECOND);
    const uint64_t sent_count = counters->messages_sent;
    calm_idle(&world.calm, 50 * SECOND);
    assert_true(sim->clients[WATCHER].watcher->keys[0].is_present);
    assert_int_equal(counters->reads, 1);
    assert_in_range(counters->messages_sent - sent_count, 3 * 9, 3 * 11);
    calm_fini(&world.calm);
}

static void nothing_is_found_under_random_faults(void **)
{
    const struct sim_options options = {.seed = search_seed(),
                                        .pool = SIM_POOL_ANY,
                                        .watchers = SIM_CALLS_ON,
                                        .client_count = 3,
                                        .value_bytes_max = 64,
                                        .op_count = 150};
    struct plant_finding finding = {0};
    plant_run_seeds(&finding, &options, 20);
    if (finding.report.broken[0])
        printf("seed %llu: %s: %s\n", (unsigned long long)finding.seed, finding.report.broken, finding.report.why);
    assert_string_equal(finding.report.broken, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_planted_bug_is_found_by_its_schedule),
        cmocka_unit_test(the_schedules_pass_without_their_bugs),
        cmocka_unit_test(an_outage_is_reported_within_7_s_and_so_is_its_end),
        cmocka_unit_test(reads_that_are_stuck_do_not_hold_up_other_keys),
        cmocka_unit_test(a_slow_consumer_is_told_only_of_real_outages),
        cmocka_unit_test(hosts_with_damaged_stores_do_not_end_a_watch),
        cmocka_unit_test(an_event_costs_one_read_and_an_idle_watch_one_request_in_5_s),
        cmocka_unit_test(nothing_is_found_under_random_faults),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
