/*
 * The schedules that break the rules of the map (docs/internals/map.md). Each passes as it is, and fails with its
 * planted bug.
 */
#include "calm.h"
#include "core/cluster/domains.h"
#include "core/cluster/grant_limits.h"
#include "core/cluster/map_pools.h"
#include "reconfig/run/status/cluster_status.h"
#include "sim/disaster/commands.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

/* The processes. The hosts' tasks follow. */
enum { CLIENT, ALICE, BOB, MAPLESS, TASKS };
enum { RULE_COUNT = 2, ALL_HOSTS = UINT32_MAX };

/* Hold these messages of a process. */
struct rule {
    uint32_t process; /* TASKS: those of every host */
    enum message_kind kind;
    uint32_t hosts; /* bitmap; 0: the rule is off */
    enum { REQUESTS, REPLIES } way;
};

struct play {
    struct calm calm;
    struct sim *sim;
    struct rule rules[RULE_COUNT];
};

static bool is_held(const struct transit *transit, void *arg)
{
    const struct play *play = arg;
    const uint32_t process = transit->client_index < TASKS ? transit->client_index : TASKS;
    for (const struct rule *rule = play->rules; rule < play->rules + RULE_COUNT; rule++)
        if (rule->process == process && rule->kind == transit->kind && (rule->way == REQUESTS) == transit->to_host &&
            rule->hosts >> transit->host_index & 1)
            return true;
    return false;
}

static void hold(struct play *play, unsigned which, struct rule rule)
{
    play->rules[which] = rule;
    play->sim->holds = is_held;
    play->sim->holds_arg = play;
}

/* End a rule, and deliver or lose what it has held. */
static void release(struct play *play, unsigned which, bool is_lost)
{
    struct sim *sim = play->sim;
    size_t kept_count = 0;
    play->rules[which].hosts = 0;
    for (size_t i = 0; i < sim->held_count; i++) {
        if (is_held(sim->held[i], play))
            sim->held[kept_count++] = sim->held[i];
        else if (is_lost)
            transit_free(sim->held[i]);
        else
            sim_push(sim, sim->now_ns, (struct event){.kind = EVENT_PACKET, .packet = sim->held[i]});
    }
    assert_true(kept_count < sim->held_count || sim->is_broken);
    sim->held_count = kept_count;
}

/* Run until a further message is held, and a moment longer. */
static void await_hold(struct play *play)
{
    struct sim *sim = play->sim;
    const size_t held_count = sim->held_count;
    const uint64_t until_ns = sim->now_ns + 5 * SECOND;
    while (sim->held_count == held_count && !sim->is_broken && sim_step(sim, until_ns))
        ;
    sim_pass(sim, 5 * MS);
}

static void open_play(struct play *play, struct calm_options options)
{
    options.reconfigurer_count = 3;
    options.editor_count = 2;
    *play = (struct play){0};
    calm_init(&play->calm, &options);
    play->sim = play->calm.sim;
}

static void begin(struct play *play, uint32_t admin, struct sim_edit edit)
{
    editor_begin(play->sim, admin, &edit, 30 * SECOND);
    await_hold(play);
}

static void run(struct play *play, struct sim_edit edit)
{
    assert_true(editors_run(play->sim, &edit) == AREG_OK || play->sim->is_broken);
}

static struct sim_edit creation(const char *name, unsigned copy_count)
{
    struct sim_edit edit = {.kind = EDIT_CREATE_POOL, .pool = {.code = code_plain(copy_count, 1), .shard_count = 1}};
    snprintf(edit.pool.name, sizeof edit.pool.name, "%s", name);
    return edit;
}

static const struct sim_edit founding = {.kind = EDIT_NOTHING};
static const struct sim_edit new_delta = {.kind = EDIT_SET_DELTA, .pool = {.name = "default", .delta = 2}};
static const struct sim_edit fourth_host = {.kind = EDIT_ADD_HOST, .host_index = 3, .number = 1};

/* Replace s3 by s4, as a command without a map does. */
static const struct sim_change *begin_change(struct play *play, uint32_t shard)
{
    const struct wish wish = {.code = code_plain(3, 1), .count = 3, .hosts = {0, 1, 3}};
    const struct change_request request = {
        .goal = RECONFIGURE_CHANGE, .wish = &wish, .expected = shard, .timeout_ns = UINT64_MAX};
    const uint32_t change_index = reconfigurer_submit(play->sim, MAPLESS, &request);
    await_hold(play);
    return play->sim->changes.items[change_index];
}

static enum areg_error use_pool(struct play *play, enum client_op_kind kind)
{
    if (!play->sim->clients[CLIENT].binding.record) {
        pools_use(play->sim, CLIENT, "a");
        sim_pass(play->sim, SECOND);
    }
    return calm_do(&play->calm, CLIENT, kind, play->sim->maps.pools[0].key_first, 100)->error;
}

/* ---------------------------------------------------------------- founding */

static void two_admins_found_at_once(struct play *play)
{
    editor_begin(play->sim, ALICE, &founding, 30 * SECOND);
    editor_begin(play->sim, BOB, &founding, 30 * SECOND);
    sim_pass(play->sim, 5 * SECOND);
    assert_true(play->sim->is_broken || play->sim->maps.latest->serial == 2);
}

static void a_change_meets_a_decided_founding(struct play *play)
{
    hold(play, 0, (struct rule){ALICE, MESSAGE_FINALIZE, ALL_HOSTS, REQUESTS});
    begin(play, ALICE, founding);
    for (unsigned i = 0; i < 2 && !play->sim->is_broken; i++) {
        play->sim->clients[MAPLESS].is_old = i == 0;
        assert_true(begin_change(play, 0)->error == AREG_ESTALE || play->sim->is_broken);
    }
    release(play, 0, false);
}

static void a_founding_meets_a_decided_change(struct play *play)
{
    play->sim->clients[MAPLESS].is_old = true;
    hold(play, 0, (struct rule){MAPLESS, MESSAGE_WRITE_CONFIG, ALL_HOSTS, REQUESTS});
    begin_change(play, 1);
    run(play, founding);
    release(play, 0, false);
}

/* ---------------------------------------------------------------- hosts */

static void a_proposal_arrives_after_a_later_map(struct play *play)
{
    hold(play, 0, (struct rule){TASKS, MESSAGE_ACCEPT, ALL_HOSTS, REQUESTS});
    run(play, fourth_host);
    await_hold(play);
    run(play, (struct sim_edit){.kind = EDIT_REMOVE_HOST, .host_index = 3});
    release(play, 0, false);
}

static void a_host_is_removed_after_a_decision_that_nobody_knows(struct play *play)
{
    hold(play, 0, (struct rule){TASKS, MESSAGE_WRITE_CONFIG, ALL_HOSTS, REQUESTS});
    run(play, fourth_host);
    await_hold(play);
    run(play, (struct sim_edit){.kind = EDIT_REMOVE_HOST, .host_index = 3});
    for (uint32_t i = 0; i < 3; i++)
        calm_crash_host(&play->calm, i);
    release(play, 0, true);
    for (uint32_t i = 0; i < 3; i++)
        calm_start_host(&play->calm, i);
}

/* Each host shares shards with more hosts than it greets in turn within a second. */
static void many_hosts_commit(struct play *play)
{
    const struct pool pool = {.name = "a", .code = code_plain(24, 2), .shard_count = 8};
    run(play, (struct sim_edit){.kind = EDIT_CREATE_POOL, .pool = pool});
    sim_pass(play->sim, 2 * SECOND);
    use_pool(play, CLIENT_PUT);
    sim_pass(play->sim, 2 * SECOND);
}

/* ---------------------------------------------------------------- pools */

static void two_admins_create_pools_at_once(struct play *play)
{
    run(play, founding);
    hold(play, 0, (struct rule){ALICE, MESSAGE_FINALIZE, ALL_HOSTS, REQUESTS});
    begin(play, ALICE, creation("a", 3));
    begin(play, BOB, creation("b", 3));
    release(play, 0, false);
    sim_pass(play->sim, SECOND);
    assert_true(play->sim->is_broken || play->sim->maps.pool_count == 2);
}

static void a_reservation_is_replaced(struct play *play)
{
    run(play, founding);
    hold(play, 0, (struct rule){ALICE, MESSAGE_FINALIZE, ALL_HOSTS, REPLIES});
    hold(play, 1, (struct rule){BOB, MESSAGE_JOIN, ALL_HOSTS, REQUESTS});
    begin(play, ALICE, creation("a", 3));
    begin(play, BOB, creation("a", 3));
    release(play, 0, false);
    sim_pass(play->sim, 100 * MS);
    release(play, 1, false);
    sim_pass(play->sim, SECOND);
    assert_true(play->sim->is_broken || play->sim->maps.pool_count == 1);
}

static void an_old_map_reaches_a_member_of_a_new_pool(struct play *play)
{
    run(play, founding);
    for (uint32_t i = 0; i < 2; i++) { /* so that no host hands it a later one */
        disaster_cut_link(play->sim, TASKS + i, 2, 1);
        disaster_cut_link(play->sim, TASKS + 2, i, 1);
    }
    hold(play, 0, (struct rule){ALICE, MESSAGE_WRITE_MAP, 1 << 2, REQUESTS});
    hold(play, 1, (struct rule){BOB, MESSAGE_FINALIZE, ALL_HOSTS, REQUESTS});
    begin(play, ALICE, (struct sim_edit){.kind = EDIT_SET_WEIGHT, .number = 2});
    begin(play, BOB, creation("a", 3));
    release(play, 0, false);
    sim_pass(play->sim, 30 * MS);
    release(play, 1, false);
    network_heal(play->sim);
}

static void only_a_client_reaches_the_host_of_a_deleted_pool(struct play *play)
{
    struct sim *sim = play->sim;
    run(play, creation("a", 1));
    assert_int_equal(use_pool(play, CLIENT_PUT), AREG_OK);
    const uint32_t member = sim->configs[sequence_base(sequence_find_shard(sim, POOL_SHARD_SPAN))]->hosts[0];
    hold(play, 0, (struct rule){0}); /* In a run that holds messages, the fence's numbers may take any time. */
    for (uint32_t i = ALICE; i < sim->process_count; i++)
        for (uint32_t j = 0; j < sim->host_count; j++)
            if ((j == member) != (i == TASKS + member))
                disaster_cut_link(sim, i, j, 1);
    run(play, (struct sim_edit){.kind = EDIT_DELETE_POOL, .pool.name = "a"});
    sim_pass(sim, 30 * SECOND);
    use_pool(play, CLIENT_PUT);
    network_heal(sim);
    editors_await_hosts(sim);
    assert_true(sim->is_broken || use_pool(play, CLIENT_PUT) == AREG_EINVAL);
}

/* ---------------------------------------------------------------- roles */

static void a_writer_deletes_the_map(struct play *play)
{
    run(play, new_delta);
    calm_do(&play->calm, CLIENT, CLIENT_PUT, 0, 100);
    access_forge_map(play->sim, CLIENT, 0);
    sim_pass(play->sim, 30 * MS);
}

static void a_key_with_a_prefix_reads_in_a_new_pool(struct play *play)
{
    play->sim->clients[CLIENT].access.grant = (struct grant){.role = ROLE_WRITE, .prefix_count = 1, .prefixes = {"k"}};
    run(play, creation("a", 3));
    assert_true(use_pool(play, CLIENT_GET) == AREG_EACCES || play->sim->is_broken);
}

/* ---------------------------------------------------------------- the test */

static const struct schedule {
    void (*play)(struct play *play);
    const char *check; /* that fails with the bug */
    const char *why;   /* a part of its message */
    enum plant plant;
    unsigned host_count;
} schedules[] = {
    {two_admins_found_at_once, "P1", "is finalized, but was not decided", PLANT_FOUND_UNDECIDED, 3},
    {a_change_meets_a_decided_founding, "P1", "is decided over the founding", PLANT_FOUND_IGNORED, 3},
    {a_founding_meets_a_decided_change, "wanted", "which does not want c1", PLANT_FOUND_UNSWEPT, 3},
    {a_proposal_arrives_after_a_later_map, "serial", "votes for a plan of map", PLANT_CHANGE_OLD_MAP, 3},
    {a_host_is_removed_after_a_decision_that_nobody_knows, "P3", "s4 has left the map", PLANT_REMOVE_UNSWEPT, 3},
    {many_hosts_commit, "fence", "has not stored commit", PLANT_GREET_ONLY_IN_TURN, 56},
    {two_admins_create_pools_at_once, "P1", "has two c0", PLANT_POOL_NUMBER_LATE, 3},
    {a_reservation_is_replaced, "P1", "no host has finalized c0", PLANT_POOL_PUBLISH_BLIND, 3},
    {an_old_map_reaches_a_member_of_a_new_pool, "I10", "no map has dropped its pool", PLANT_CLEANUP_FUTURE_NUMBER, 3},
    {only_a_client_reaches_the_host_of_a_deleted_pool, "P5", "whose name was free", PLANT_POOL_NAME_EARLY, 3},
    {a_writer_deletes_the_map, "access", "write in the map's shard", PLANT_MAP_BY_WRITER, 3},
    {a_key_with_a_prefix_reads_in_a_new_pool, "access", "outside its client's grant ended with AREG_ENOTFOUND",
     PLANT_POOL_BY_PREFIX_GRANT, 3},
};
enum { SCHEDULE_COUNT = sizeof schedules / sizeof schedules[0] };

/* Returns whether the expected check, or none, has failed. */
static bool perform(const struct schedule *schedule, bool is_planted)
{
    struct play play;
    plant_set(is_planted ? schedule->plant : PLANT_NONE);
    open_play(&play, (struct calm_options){.code = "repl:3",
                                           .host_count = schedule->host_count,
                                           .spare_count = 1,
                                           .shard_count = 4,
                                           .has_roles = strcmp(schedule->check, "access") == 0});
    schedule->play(&play);
    sim_pass(play.sim, 100 * MS);
    if (!play.sim->is_broken && schedule->host_count == 3)
        editors_settle(play.sim);
    const struct sim_report *report = &play.calm.report;
    if (report->broken[0])
        printf("%-22s %-7s %s\n", plant_info(is_planted ? schedule->plant : PLANT_NONE)->name, report->broken,
               report->why);
    sim_destroy(play.sim);
    plant_set(PLANT_NONE);
    return is_planted ? strcmp(report->broken, schedule->check) == 0 && strstr(report->why, schedule->why)
                      : !report->broken[0];
}

static void each_schedule_fails_only_with_its_planted_bug(void **)
{
    unsigned wrong_count = 0;
    for (const struct schedule *schedule = schedules; schedule < schedules + SCHEDULE_COUNT; schedule++)
        wrong_count += !perform(schedule, false) + !perform(schedule, true);
    assert_int_equal(wrong_count, 0);
}

static void every_planted_bug_of_the_map_has_a_schedule(void **)
{
    for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++) {
        bool has_schedule = false;
        for (unsigned i = 0; i < SCHEDULE_COUNT; i++)
            has_schedule |= schedules[i].plant == plant;
        assert_int_equal(has_schedule, plant_info(plant)->needs_map && !plant_info(plant)->has_own_test);
    }
}

/* ---------------------------------------------------------------- without a planted bug */

static void p4_fails_if_the_hosts_leave_work_undone(void **)
{
    struct play play;
    open_play(&play, (struct calm_options){.code = "repl:3"});
    run(&play, (struct sim_edit){.kind = EDIT_PAUSE});
    run(&play, new_delta);
    editors_await_hosts(play.sim);
    assert_string_equal(play.calm.report.broken, "P4");
    sim_destroy(play.sim);
}

static void one_host_moves_without_the_setting_and_all_hosts_move_with_it(void **)
{
    struct play play;
    open_play(&play, (struct calm_options){.code = "rs:5,3", .shard_count = 2});
    run(&play, founding);
    calm_do(&play.calm, CLIENT, CLIENT_PUT, 0, 100);
    addresses_move(play.sim, 0);
    editors_settle(play.sim);
    assert_int_equal(play.sim->moved.count, 0);
    for (uint32_t i = 0; i < 5; i++)
        addresses_move(play.sim, i);
    editors_settle(play.sim);
    assert_int_equal(play.sim->moved.count, 5);
    assert_int_equal(calm_do(&play.calm, CLIENT, CLIENT_GET, 0, 0)->error, AREG_OK);
    calm_fini(&play.calm);
}

static void a_transfer_waits_some_time_for_a_member_to_restart(void **)
{
    for (unsigned does_restart = 0; does_restart <= 1; does_restart++) {
        struct play play;
        open_play(&play, (struct calm_options){.code = "rs:5,3", .spare_count = 1});
        calm_do(&play.calm, CLIENT, CLIENT_PUT, 0, 10000);
        hold(&play, 0, (struct rule){TASKS, MESSAGE_TRANSFER, ALL_HOSTS, REQUESTS});
        run(&play, (struct sim_edit){.kind = EDIT_REPLACE_HOST, .host_index = 4, .other_index = 5});
        sim_pass(play.sim, SECOND);
        assert_int_equal(play.sim->sequence->count, 2);
        calm_crash_host(&play.calm, 3);
        sim_pass(play.sim, 100 * MS);
        release(&play, 0, false);
        sim_pass(play.sim, 15 * SECOND);
        assert_int_equal(play.calm.report.reconfigurations.registers_moved, 0);
        if (does_restart)
            calm_start_host(&play.calm, 3);
        sim_pass(play.sim, does_restart ? 2 * SECOND : 10 * SECOND);
        assert_int_equal(play.sim->sequence->base, 1);
        calm_fini(&play.calm);
    }
}

static void a_transfer_without_a_quorum_holds_up_no_other(void **)
{
    enum { KEY_COUNT = 60 };
    struct play play;
    open_play(&play,
              (struct calm_options){.code = "repl:3", .shard_count = 2, .spare_count = 3, .key_count = KEY_COUNT});
    for (uint32_t key_index = 0; key_index < KEY_COUNT; key_index++)
        calm_do(&play.calm, CLIENT, CLIENT_PUT, key_index, 10000);
    hold(&play, 0, (struct rule){TASKS, MESSAGE_PUT_DATA, 1 << 4, REQUESTS});
    const struct sim_change *changes[2];
    for (uint32_t shard = 0; shard < 2; shard++) {
        const struct wish wish = {.code = code_plain(2, 1), .count = 2, .hosts = {3, 4 + shard}};
        const struct change_request request = {
            .goal = RECONFIGURE_CHANGE, .wish = &wish, .expected = shard, .timeout_ns = UINT64_MAX};
        const uint32_t change_index = reconfigurer_submit(play.sim, shard == 0 ? ALICE : MAPLESS, &request);
        changes[shard] = play.sim->changes.items[change_index];
        sim_pass(play.sim, SECOND);
    }
    sim_pass(play.sim, 10 * SECOND);
    assert_true(changes[1]->has_ended && changes[1]->error == AREG_OK && !changes[0]->has_ended);
    release(&play, 0, false);
    sim_pass(play.sim, 10 * SECOND);
    assert_true(changes[0]->has_ended && changes[0]->error == AREG_OK);
    calm_fini(&play.calm);
}

static void a_key_for_one_pool_reaches_only_that_pool(void **)
{
    struct play play;
    open_play(&play, (struct calm_options){.code = "repl:3", .has_roles = true});
    assert_null(
        grant_set(&play.sim->clients[CLIENT].access.grant, &(struct grant_limits){.pool_count = 1, .pools = {"a"}}));
    run(&play, creation("a", 3));
    assert_int_equal(calm_do(&play.calm, CLIENT, CLIENT_PUT, 0, 100)->error, AREG_EACCES);
    assert_int_equal(use_pool(&play, CLIENT_PUT), AREG_OK);
    calm_fini(&play.calm);
}

/* Restore all hosts. The admin's first `rescue --force` must also renew the map's shard, or the check "result" fails.
 */
static const struct typed_command forced_rescue = {.verb = VERB_RESCUE, .is_forced = true};

static void restore_and_rescue(struct sim *sim)
{
    const uint64_t all_hosts = (UINT64_C(1) << sim->host_count) - 1;
    for (uint32_t i = 0; i < sim->host_count; i++)
        heartbeats_copy_disk(sim, i);
    disaster_restore(sim, all_hosts, all_hosts);
    process_crash_all(sim, 0);
    assert_int_equal(commands_run(sim, &forced_rescue), EXIT_CODE_OK);
}

static void restore_and_recover(struct play *play)
{
    restore_and_rescue(play->sim);
    assert_int_equal(sequence_find_shard(play->sim, MAP_SHARD)->base, 1);
    calm_fini(&play->calm);
}

static void a_restore_does_not_go_back_to_a_founding_that_has_lost(void **)
{
    struct play play;
    open_play(&play, (struct calm_options){.code = "repl:3", .has_fences = true});
    hold(&play, 0, (struct rule){BOB, MESSAGE_PREPARE, ALL_HOSTS, REQUESTS});
    hold(&play, 1, (struct rule){ALICE, MESSAGE_FINALIZE, ALL_HOSTS, REQUESTS});
    begin(&play, BOB, founding);
    begin(&play, ALICE, founding);
    process_crash_all(play.sim, 0);
    release(&play, 0, true);
    release(&play, 1, true);
    for (uint32_t i = 0; i < play.sim->host_count; i++) {
        calm_crash_host(&play.calm, i);
        calm_start_host(&play.calm, i);
    }
    editor_begin(play.sim, ALICE, &founding, 30 * SECOND);
    sim_pass(play.sim, SECOND);
    assert_true(maps_is_founded(play.sim));
    for (uint32_t i = 0; i < play.sim->host_count; i++)
        for (uint32_t j = 0; j < play.sim->hosts[i].snapshot->joined_count; j++)
            assert_false(play.sim->hosts[i].snapshot->joined[j].awaits_release);
    restore_and_recover(&play);
}

static void a_rescue_finds_a_map_of_which_no_host_has_a_copy(void **)
{
    struct play play;
    open_play(&play, (struct calm_options){.code = "repl:3", .has_fences = true});
    run(&play, creation("a", 3));
    sim_pass(play.sim, SECOND);
    for (uint32_t i = 0; i < play.sim->host_count; i++) {
        calm_crash_host(&play.calm, i);
        struct store_txn *txn = host_begin(&play.sim->hosts[i], STORE_WRITE);
        assert_int_equal(store_meta_delete(txn, REPLICA_MAP_NAME), AREG_OK); /* as keep_accept() may */
        assert_int_equal(store_commit(txn), AREG_OK);
    }
    restore_and_recover(&play);
}

static bool status_advises_rescue(struct sim *sim)
{
    static struct cluster_status status;
    status = (struct cluster_status){0};
    assert_true(commands_status(sim, &status));
    const bool is_advised = status.next.first.command.verb == VERB_RESCUE;
    view_drop(&status.view);
    return is_advised;
}

static void a_rescue_is_complete_although_the_rebalancer_has_shards_to_move(void **)
{
    struct play play;
    open_play(&play, (struct calm_options){.code = "repl:3", .spare_count = 1, .has_fences = true});
    run(&play, (struct sim_edit){.kind = EDIT_PAUSE});
    run(&play, fourth_host);
    sim_pass(play.sim, SECOND);
    restore_and_rescue(play.sim);
    assert_false(status_advises_rescue(play.sim));
    editors_settle(play.sim);
    calm_fini(&play.calm);
}

static void status_leads_on_when_a_sweep_finds_the_proposal_of_a_dead_rescue(void **)
{
    struct play play;
    open_play(&play, (struct calm_options){.code = "repl:3", .has_fences = true});
    run(&play, founding);
    sim_pass(play.sim, 5 * SECOND);
    hold(&play, 0, (struct rule){ALICE, MESSAGE_WRITE_CONFIG, ALL_HOSTS, REQUESTS});
    assert_int_equal(commands_run(play.sim, &forced_rescue), EXIT_CODE_UNKNOWN_OUTCOME);
    release(&play, 0, true);
    run(&play, new_delta);
    sim_pass(play.sim, 5 * SECOND);
    assert_true(status_advises_rescue(play.sim));
    editors_await_hosts(play.sim);
    assert_false(status_advises_rescue(play.sim));
    calm_fini(&play.calm);
}

static void an_unfinished_pool_does_not_keep_a_lost_host_from_being_removed(void **)
{
    struct play play;
    open_play(&play, (struct calm_options){.code = "repl:3", .spare_count = 2, .has_fences = true});
    run(&play, fourth_host);
    run(&play, (struct sim_edit){.kind = EDIT_ADD_HOST, .host_index = 4, .number = 1});
    editors_await_hosts(play.sim);
    struct sim_edit unfinished = creation("a", 4);
    unfinished.pool.shard_count = 3;
    hold(&play, 0, (struct rule){BOB, MESSAGE_JOIN, ALL_HOSTS, REQUESTS});
    begin(&play, BOB, unfinished);
    process_crash(play.sim, BOB);
    release(&play, 0, true);
    calm_crash_host(&play.calm, 3);
    calm_crash_host(&play.calm, 4);
    const struct host_id lost = play.sim->hosts[4].id;
    const struct typed_command removal = {.verb = VERB_HOST_REMOVE,
                                          .change = {.host_count = 1, .hosts = {{.kind = HOST_REMOVE, .out = lost}}}};
    (void)commands_run(play.sim, &removal); /* The moves wait for the other host. */
    const int position = map_host_index(play.sim->maps.latest, &lost);
    assert_true(position < 0 || play.sim->maps.latest->hosts[position].is_leaving);
    calm_fini(&play.calm);
}

/* ---------------------------------------------------------------- the map's own tolerance */

static void assert_map(struct play *play, unsigned copy_count, enum health health)
{
    static struct cluster_status status;
    sim_pass(play->sim, 20 * SECOND);
    status = (struct cluster_status){0};
    assert_true(commands_status(play->sim, &status));
    assert_int_equal(shards_find(&status.view.shards, MAP_SHARD)->current.code.n, copy_count);
    assert_int_equal(status.health, health);
    view_drop(&status.view);
}

static void a_map_from_an_outage_is_degraded_until_it_has_grown(void **)
{
    struct play play;
    open_play(&play, (struct calm_options){.code = "repl:5", .quota_bytes = 1 << 30});
    calm_crash_host(&play.calm, 3);
    calm_crash_host(&play.calm, 4);
    run(&play, (struct sim_edit){.kind = EDIT_PAUSE});
    calm_start_host(&play.calm, 3);
    calm_start_host(&play.calm, 4);
    assert_map(&play, 3, HEALTH_DEGRADED);
    calm_crash_host(&play.calm, 4);
    run(&play, (struct sim_edit){.kind = EDIT_RESUME});
    assert_map(&play, 4, HEALTH_DEGRADED);
    calm_start_host(&play.calm, 4);
    assert_map(&play, 5, HEALTH_GOOD);
    const uint64_t serial = play.sim->maps.latest->serial;
    calm_crash_host(&play.calm, 0);
    calm_crash_host(&play.calm, 1);
    assert_map(&play, 5, HEALTH_AT_RISK);
    assert_int_equal(play.sim->maps.latest->serial, serial);
    calm_fini(&play.calm);
}

static void the_map_grows_after_a_stronger_code_or_a_removal_in_an_outage(void **)
{
    for (unsigned removes = 0; removes <= 1; removes++) {
        struct play play;
        open_play(&play, (struct calm_options){.code = removes ? "repl:6" : "rs:7,3", .quota_bytes = 1 << 30});
        calm_crash_host(&play.calm, 5);
        run(&play, (struct sim_edit){.kind = EDIT_SET_CODE,
                                     .pool = {.name = "default", .code = code_plain(removes ? 5 : 7, 1)}});
        if (removes)
            run(&play, (struct sim_edit){.kind = EDIT_REMOVE_HOST});
        sim_pass(play.sim, 20 * SECOND);
        assert_int_equal(map_pool_of_shard(play.sim->maps.latest, MAP_SHARD)->pool.code.n, removes ? 4 : 6);
        calm_start_host(&play.calm, 5);
        assert_map(&play, removes ? 5 : 7, HEALTH_GOOD);
        calm_fini(&play.calm);
    }
}

static void the_map_shrinks_after_its_pools(void **)
{
    struct play play;
    open_play(&play, (struct calm_options){.code = "repl:7", .quota_bytes = 1 << 30});
    assert_int_equal(calm_do(&play.calm, CLIENT, CLIENT_PUT, 0, 24000)->error, AREG_OK);
    run(&play, (struct sim_edit){.kind = EDIT_PAUSE});
    run(&play, (struct sim_edit){.kind = EDIT_SET_CODE, .pool = {.name = "default", .code = code_plain(7, 3)}});
    unsigned spare = 0;
    while (map_pool_slot_count(map_pool_of_shard(play.sim->maps.latest, MAP_SHARD), spare) > 0)
        spare++;
    calm_crash_host(&play.calm, spare); /* The pool waits for it. */
    run(&play, (struct sim_edit){.kind = EDIT_RESUME});
    assert_map(&play, 7, HEALTH_DEGRADED);
    calm_start_host(&play.calm, spare);
    assert_map(&play, 5, HEALTH_GOOD);
    calm_fini(&play.calm);
}

static void the_map_tolerates_the_loss_of_a_rack_if_a_pool_does(void **)
{
    struct play play;
    open_play(&play, (struct calm_options){.code = "repl:3", .host_count = 5, .quota_bytes = 1 << 30});
    for (uint32_t i = 2; i < 5; i++)
        run(&play, (struct sim_edit){.kind = EDIT_SET_RACK, .host_index = i, .number = 1});
    assert_map(&play, 3, HEALTH_GOOD);
    for (uint32_t i = 2; i < 5; i++)
        calm_crash_host(&play.calm, i);
    assert_map(&play, 3, HEALTH_AT_RISK);
    calm_fini(&play.calm);
}

static void the_map_avoids_a_rack_that_is_down_and_spreads_to_it_later(void **)
{
    for (unsigned count = 6; count <= 9; count += 3) {
        struct play play;
        open_play(&play, (struct calm_options){.code = "repl:3", .host_count = count, .quota_bytes = 1 << 30});
        for (uint32_t i = 2; i < count; i += 3)
            calm_crash_host(&play.calm, i);
        for (uint32_t i = 0; i < count; i++)
            run(&play, (struct sim_edit){.kind = EDIT_SET_RACK, .host_index = i, .number = 1 + i % 3});
        const struct map *map = play.sim->maps.latest;
        for (uint32_t i = 2; i < count; i += 3) {
            const unsigned position = (unsigned)map_host_index(map, &play.sim->hosts[i].id);
            assert_int_equal(map_pool_slot_count(map_pool_of_shard(map, MAP_SHARD), position), 0);
            calm_start_host(&play.calm, i);
        }
        assert_map(&play, 5, HEALTH_GOOD);
        map = play.sim->maps.latest;
        assert_null(domains_fatal_rack(map, map_pool_of_shard(map, MAP_SHARD)));
        calm_fini(&play.calm);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_schedule_fails_only_with_its_planted_bug),
        cmocka_unit_test(every_planted_bug_of_the_map_has_a_schedule),
        cmocka_unit_test(p4_fails_if_the_hosts_leave_work_undone),
        cmocka_unit_test(one_host_moves_without_the_setting_and_all_hosts_move_with_it),
        cmocka_unit_test(a_transfer_waits_some_time_for_a_member_to_restart),
        cmocka_unit_test(a_transfer_without_a_quorum_holds_up_no_other),
        cmocka_unit_test(a_key_for_one_pool_reaches_only_that_pool),
        cmocka_unit_test(a_restore_does_not_go_back_to_a_founding_that_has_lost),
        cmocka_unit_test(a_rescue_finds_a_map_of_which_no_host_has_a_copy),
        cmocka_unit_test(a_rescue_is_complete_although_the_rebalancer_has_shards_to_move),
        cmocka_unit_test(status_leads_on_when_a_sweep_finds_the_proposal_of_a_dead_rescue),
        cmocka_unit_test(an_unfinished_pool_does_not_keep_a_lost_host_from_being_removed),
        cmocka_unit_test(a_map_from_an_outage_is_degraded_until_it_has_grown),
        cmocka_unit_test(the_map_grows_after_a_stronger_code_or_a_removal_in_an_outage),
        cmocka_unit_test(the_map_tolerates_the_loss_of_a_rack_if_a_pool_does),
        cmocka_unit_test(the_map_avoids_a_rack_that_is_down_and_spreads_to_it_later),
        cmocka_unit_test(the_map_shrinks_after_its_pools),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
