/* The automatic rebuild: the real rounds of a member of the map's shard, on a simulated cluster. */
#include "calm.h"
#include "reconfig/health/rebuild.h"
#include "reconfig/run/map/auto_rebuild.h"
#include "reconfig/run/map/host_command.h"
#include "sim/port.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { HOST_COUNT = 8, KEY_COUNT = 4, AFTER_S = 60, ROUND_S = 5, VICTIM = HOST_COUNT - 1 };

static struct calm calm;
static struct rebuild_watch watch;
static char news[REBUILD_WHY_BYTES];
static struct awaited_hosts awaited; /* before the last round */
static uint64_t alert_ns;
static bool has_lost_files; /* VICTIM; a simulated disk has no files, so the test adds this to its status */

struct process {
    struct sim_port port;
    struct inquiry inquiry;
};

static void open_process(struct process *process)
{
    sim_port_open(&process->port, calm.sim, calm.sim->options.client_count);
    process->inquiry = (struct inquiry){.port = &process->port.port, .timeout_ns = SECOND, .answer_ns_max = SECOND};
}

static void close_process(struct process *process)
{
    inquiry_fini(&process->inquiry);
    sim_port_close(&process->port);
}

static void set_time(uint32_t after_s)
{
    static struct process process;
    struct admin admin = {.inquiry = &process.inquiry, .console = &silent_console};
    open_process(&process);
    assert_int_equal(auto_rebuild_set(&admin, after_s), EXIT_CODE_OK);
    close_process(&process);
}

/* Returns whether the map was edited. */
static bool edits_within(unsigned seconds)
{
    static struct process process;
    const uint64_t end_ns = calm.sim->now_ns + seconds * SECOND;
    const uint64_t serial = calm.sim->maps.latest->serial;
    while (calm.sim->now_ns < end_ns && calm.sim->maps.latest->serial == serial) {
        struct cluster_view view;
        open_process(&process);
        assert_true(inquiry_open(&process.inquiry));
        inquiry_update_map(&process.inquiry);
        assert_int_equal(view_take(&process.inquiry, VIEW_MEMBERS, &view), AREG_OK);
        hosts_take_facts(view.hosts, view.host_count);
        for (struct host_asked *host = view.hosts; host < view.hosts + view.host_count; host++)
            host->status.has_lost_files = has_lost_files && host_of_id(calm.sim, &host->id) == VICTIM;
        assert_int_equal(awaited_hosts_ask(&process.inquiry, &view, &awaited), AREG_OK);
        alert_ns = rebuild_alert_ns(&view);
        rebuild_step(&watch, &process.inquiry, &view, news);
        view_drop(&view);
        close_process(&process);
        calm_idle(&calm, ROUND_S * SECOND);
    }
    assert_string_equal(calm.report.why, "");
    return calm.sim->maps.latest->serial != serial;
}

static void use_keys(enum client_op_kind kind)
{
    const struct sim_pool_record *record = &calm.sim->maps.pools[0];
    for (uint32_t i = 0; i < KEY_COUNT; i++)
        assert_int_equal(calm_do(&calm, 0, kind, record->key_first + i, 3000)->error, AREG_OK);
}

static int start(void **)
{
    const struct pool pool = {.name = "wide", .code = code_plain(7, 1), .delta = 1, .shard_count = KEY_COUNT};
    calm_init(&calm, &(struct calm_options){.code = "repl:7",
                                            .host_count = HOST_COUNT,
                                            .reconfigurer_count = 1,
                                            .has_fences = true,
                                            .editor_count = 1,
                                            .quota_bytes = UINT64_C(1) << 30});
    assert_int_equal(editors_run(calm.sim, &(struct sim_edit){.kind = EDIT_CREATE_POOL, .pool = pool}), AREG_OK);
    pools_use(calm.sim, 0, pool.name);
    while (calm.sim->clients[0].binding.is_finding)
        calm_idle(&calm, MS);
    use_keys(CLIENT_PUT);
    set_time(AFTER_S);
    watch = (struct rebuild_watch){0};
    has_lost_files = false;
    return 0;
}

static int stop(void **)
{
    use_keys(CLIENT_GET);
    calm_fini(&calm);
    return 0;
}

static void assert_removal_after_the_whole_time(void)
{
    assert_false(edits_within(AFTER_S - ROUND_S));
    assert_true(edits_within(4 * ROUND_S));
    assert_non_null(strstr(news, "automatic rebuild: down for"));
    calm.sim->hosts[VICTIM].is_lost = true;
    editors_await_hosts(calm.sim);
    assert_int_equal(calm.sim->maps.latest->host_count, HOST_COUNT - 1);
}

static void a_host_is_removed_only_after_it_was_down_for_the_whole_time(void **)
{
    calm_crash_host(&calm, VICTIM);
    assert_false(edits_within(AFTER_S - ROUND_S));
    calm_start_host(&calm, VICTIM);
    assert_false(edits_within(2 * ROUND_S));
    calm_crash_host(&calm, VICTIM);
    assert_removal_after_the_whole_time();
}

/* The victim runs until it has left the map. */
static void assert_removal_of_a_running_host(void)
{
    assert_false(edits_within(AFTER_S - ROUND_S));
    assert_true(edits_within(6 * ROUND_S));
    assert_non_null(strstr(news, "automatic rebuild: failed for"));
    for (unsigned i = 0; i < AFTER_S && calm.sim->maps.latest->host_count == HOST_COUNT; i++)
        calm_idle(&calm, SECOND);
    assert_int_equal(calm.sim->maps.latest->host_count, HOST_COUNT - 1);
    editors_await_hosts(calm.sim);
}

static void a_host_that_hangs_in_a_commit_is_removed(void **)
{
    calm.sim->hosts[VICTIM].disk_min_ns = calm.sim->hosts[VICTIM].disk_max_ns = 3600 * SECOND;
    use_keys(CLIENT_PUT);
    assert_removal_of_a_running_host();
}

static void a_fenced_host_is_removed(void **)
{
    calm_crash_host(&calm, VICTIM);
    heartbeats_copy_disk(calm.sim, VICTIM);
    calm_start_host(&calm, VICTIM);
    calm_idle(&calm, ROUND_S * SECOND);
    use_keys(CLIENT_PUT);
    calm_idle(&calm, ROUND_S * SECOND);
    disaster_restore(calm.sim, UINT64_C(1) << VICTIM, 0);
    assert_removal_of_a_running_host();
}

static void a_host_without_its_files_is_removed(void **)
{
    has_lost_files = true;
    assert_removal_of_a_running_host();
}

static void swap_disk(uint32_t host_index)
{
    if (host_is_up(calm.sim, host_index))
        calm_crash_host(&calm, host_index);
    calm.sim->hosts[host_index].is_lost = true;
    host_renew(calm.sim, host_index);
}

static void an_empty_host_is_rebuilt_in_place_once_all_other_members_serve(void **)
{
    swap_disk(VICTIM);
    calm_crash_host(&calm, 0);
    assert_false(edits_within(AFTER_S - ROUND_S));
    calm_start_host(&calm, 0);
    assert_false(edits_within(AFTER_S - ROUND_S));
    assert_true(edits_within(4 * ROUND_S));
    assert_non_null(strstr(news, "rebuilt in place"));
    editors_await_hosts(calm.sim);
    assert_int_equal(calm.sim->maps.latest->host_count, HOST_COUNT);
    assert_int_equal(calm.sim->maps.latest->hosts[VICTIM].incarnation, calm.sim->hosts[VICTIM].incarnation);
    assert_false(edits_within(2 * AFTER_S));
}

static void remove_by_command(void)
{
    static struct process process;
    static struct host_command command;
    struct admin admin = {.inquiry = &process.inquiry, .console = &silent_console};
    const struct edit_flags flags = {.weight = NOT_GIVEN, .shard_count = NOT_GIVEN};
    command = (struct host_command){.admin = &admin, .flags = &flags, .verb = EDIT_HOST_REMOVE, .host_count = 1};
    command.hosts[0].id = calm.sim->hosts[VICTIM].id;
    open_process(&process);
    process.inquiry.timeout_ns = 30 * SECOND;
    assert_int_equal(host_command_run(&command), EXIT_CODE_OK);
    close_process(&process);
}

static void assert_awaited(enum awaited_state state)
{
    assert_false(edits_within(ROUND_S));
    assert_int_equal(awaited.count, 1);
    assert_int_equal(awaited.at[0].state, state);
    assert_int_not_equal(alert_ns, 0);
}

static void a_removed_host_is_added_again_on_a_new_disk_but_not_with_its_old_one(void **)
{
    const struct map_host before = calm.sim->maps.latest->hosts[VICTIM];
    calm_crash_host(&calm, VICTIM);
    assert_removal_after_the_whole_time();
    assert_awaited(AWAITED_AWAY);
    calm.sim->hosts[VICTIM].is_lost = false;
    calm_start_host(&calm, VICTIM);
    assert_false(edits_within(2 * AFTER_S));
    assert_awaited(AWAITED_OLD);
    swap_disk(VICTIM);
    assert_false(edits_within(AFTER_S - 3 * ROUND_S));
    assert_awaited(AWAITED_NEW);
    assert_true(edits_within(6 * ROUND_S));
    assert_non_null(strstr(news, "added again"));
    editors_await_hosts(calm.sim);
    assert_int_equal(calm.sim->maps.latest->hosts[VICTIM].weight, before.weight);
    assert_int_equal(calm.sim->maps.latest->hosts[VICTIM].incarnation, calm.sim->hosts[VICTIM].incarnation);
    assert_false(edits_within(2 * AFTER_S));
    assert_int_equal(alert_ns, 0);
}

static void assert_no_return(void)
{
    swap_disk(VICTIM);
    assert_false(edits_within(2 * AFTER_S));
}

static void a_host_that_an_admin_has_removed_stays_out(void **)
{
    remove_by_command();
    assert_no_return();
    assert_int_equal(awaited.count, 0);
}

static void an_admin_gives_up_a_host_that_was_removed_automatically(void **)
{
    calm_crash_host(&calm, VICTIM);
    assert_removal_after_the_whole_time();
    remove_by_command();
    assert_no_return();
    assert_int_equal(alert_ns, 0);
}

/* Like release 0.3.0, the simulator's editors leave the settings alone. */
static void a_host_stays_out_that_was_added_and_removed_again_without_its_record(void **)
{
    calm_crash_host(&calm, VICTIM);
    assert_removal_after_the_whole_time();
    swap_disk(VICTIM);
    calm_idle(&calm, ROUND_S * SECOND);
    assert_int_equal(
        editors_run(calm.sim, &(struct sim_edit){.kind = EDIT_ADD_HOST, .host_index = VICTIM, .number = 100}), AREG_OK);
    editors_await_hosts(calm.sim);
    assert_int_equal(editors_run(calm.sim, &(struct sim_edit){.kind = EDIT_REMOVE_HOST, .host_index = VICTIM}),
                     AREG_OK);
    editors_await_hosts(calm.sim);
    assert_no_return();
    assert_awaited(AWAITED_HELD);
}

/* It is up in every round. */
static void a_host_that_keeps_restarting_is_removed(void **)
{
    const uint64_t begun_ns = calm.sim->now_ns;
    for (bool is_removed = false; !is_removed; is_removed = edits_within(2 * ROUND_S)) {
        assert_true(calm.sim->now_ns < begun_ns + 2 * SECOND * AFTER_S);
        calm_crash_host(&calm, VICTIM);
        calm_start_host(&calm, VICTIM);
        calm_idle(&calm, SECOND);
    }
    assert_true(calm.sim->now_ns >= begun_ns + AFTER_S * SECOND);
    assert_non_null(strstr(news, "automatic rebuild: restarting for"));
    editors_await_hosts(calm.sim);
}

static void several_empty_hosts_wait_for_the_admin(void **)
{
    swap_disk(VICTIM - 1);
    swap_disk(VICTIM);
    assert_false(edits_within(2 * AFTER_S));
}

static void nothing_moves_in_an_outage_and_then_the_time_begins_anew(void **)
{
    for (uint32_t i = VICTIM - 2; i <= VICTIM; i++)
        calm_crash_host(&calm, i);
    assert_false(edits_within(2 * AFTER_S));
    calm_start_host(&calm, VICTIM - 2);
    calm_start_host(&calm, VICTIM - 1);
    assert_removal_after_the_whole_time();
}

static void nothing_moves_if_it_is_off_or_a_pool_would_have_too_few_hosts(void **)
{
    calm_crash_host(&calm, VICTIM - 1);
    calm_crash_host(&calm, VICTIM);
    assert_false(edits_within(AFTER_S + 4 * ROUND_S));
    assert_non_null(strstr(news, "repl:7 needs 7 hosts"));
    calm_start_host(&calm, VICTIM - 1);
    set_time(0);
    assert_false(edits_within(2 * AFTER_S));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
    const struct CMUnitTest tests[] = {
        TEST(a_host_is_removed_only_after_it_was_down_for_the_whole_time),
        TEST(a_host_that_hangs_in_a_commit_is_removed),
        TEST(a_fenced_host_is_removed),
        TEST(a_host_without_its_files_is_removed),
        TEST(an_empty_host_is_rebuilt_in_place_once_all_other_members_serve),
        TEST(a_removed_host_is_added_again_on_a_new_disk_but_not_with_its_old_one),
        TEST(a_host_that_an_admin_has_removed_stays_out),
        TEST(an_admin_gives_up_a_host_that_was_removed_automatically),
        TEST(a_host_stays_out_that_was_added_and_removed_again_without_its_record),
        TEST(a_host_that_keeps_restarting_is_removed),
        TEST(several_empty_hosts_wait_for_the_admin),
        TEST(nothing_moves_in_an_outage_and_then_the_time_begins_anew),
        TEST(nothing_moves_if_it_is_off_or_a_pool_would_have_too_few_hosts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
