/* The tolerance that `status` reports is true, and the check notices each way in which it can be too high. */
#include "calm.h"
#include "plant_find.h"
#include "reconfig/health/findings.h"
#include "sim/disaster/audit.h"
#include "sim/fragments.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

/* The linker sends two calls of the judgement here. */
static enum { HIDES_NOTHING, HIDES_DAMAGE, HIDES_WEAK_MAP } mistake;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-identifier-naming) */
struct lack __real_lack_in_shard(const struct host_asked *host, uint32_t shard);
struct lack __wrap_lack_in_shard(const struct host_asked *host, uint32_t shard);
enum health __real_findings_worst_health(const struct cluster_view *view);
enum health __wrap_findings_worst_health(const struct cluster_view *view);

struct lack __wrap_lack_in_shard(const struct host_asked *host, uint32_t shard)
{
    struct lack lack = __real_lack_in_shard(host, shard);
    if (mistake == HIDES_DAMAGE)
        lack.damaged_count = 0;
    return lack;
}

enum health __wrap_findings_worst_health(const struct cluster_view *view)
{
    const enum health health = __real_findings_worst_health(view);
    const bool is_hidden =
        mistake == HIDES_WEAK_MAP && health == HEALTH_DEGRADED && shards_find_stronger_than_map(&view->shards);
    return is_hidden ? HEALTH_GOOD : health;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-identifier-naming) */

static struct sim_options options_with(struct code code, uint32_t faults)
{
    return (struct sim_options){.seed = 1, .has_tolerance = true, .code = code, .has_faults = true, .faults = faults};
}

static void assert_found(struct sim_options options, const char *why)
{
    struct plant_finding finding = {0};
    plant_run_seeds(&finding, &options, 400);
    mistake = HIDES_NOTHING;
    plant_set(PLANT_NONE);
    printf("  seed %llu: %s\n", (unsigned long long)finding.seed, finding.report.why);
    assert_string_equal(finding.report.broken, "tolerance");
    assert_non_null(strstr(finding.report.why, why));
    options.seed = finding.seed;
    plant_assert_none_found(&options, 1);
}

static void all_values_outlast_the_losses_that_status_allows(void **)
{
    for (enum sim_map_use map = SIM_MAP_OFF; map <= SIM_MAP_ON; map++) {
        struct sim_options options = {.seed = search_seed(), .has_tolerance = true, .pool = SIM_POOL_ANY, .map = map};
        struct sim_report report = {0};
        for (unsigned i = 0; i < 50 && report.audits.values_read == 0; i++, options.seed++) {
            sim_run(&options, &report);
            if (report.broken[0])
                fail_msg("seed %llu: %s: %s", (unsigned long long)options.seed, report.broken, report.why);
        }
        assert_true(report.audits.hosts_destroyed > 0 && report.audits.values_read > 0);
    }
}

static void a_hollow_handoff_that_is_not_reported_is_found_out(void **)
{
    plant_set(PLANT_HOLLOW_NOT_REPORTED);
    assert_found(options_with(code_handing_off(3, 2), 1U << FAULT_FULL), "the loss of");
}

static void rot_that_a_host_has_found_is_no_excuse(void **)
{
    mistake = HIDES_DAMAGE;
    assert_found(options_with(code_handing_off(3, 2), 1U << FAULT_ROT | 1U << FAULT_CLOG), "the loss of");
}

static void a_weak_map_in_a_healthy_cluster_is_found_out(void **)
{
    struct sim_options options = options_with(code_handing_off(5, 3), 0);
    options.map = SIM_MAP_ON;
    options.pool_count = options.shard_count = 1;
    mistake = HIDES_WEAK_MAP;
    assert_found(options, "the map then needs a rescue");
}

/* While E is down, the abandoned write on A, B and C looks as if it may have completed. */
static void a_write_that_is_not_complete_does_not_hide_the_damage_of_the_value_before_it(void **)
{
    enum { A, B, C, D, E };
    struct calm calm;
    calm_init(&calm, &(struct calm_options){.code = "rs:5,3", .reconfigurer_count = 1, .has_repairs = true});
    struct sim *sim = calm.sim;
    const struct slice key = sim_key_name(sim, 0);
    sim->scrub_pace = (struct scrub_pace){.bytes_per_s = 1 << 20};
    agent_load(sim, A);
    calm_crash_host(&calm, E);
    const struct tag tag = calm_do(&calm, 0, CLIENT_PUT, 0, 100)->tag;
    calm_idle(&calm, SECOND);
    calm_abandon_put(&calm, 0, 0, 1 << 20, 3);
    store_set_quota(sim->hosts[D].store, 1, 0);
    store_set_quota(sim->hosts[E].store, 1, 0);
    assert_int_equal(store_memory_rot(sim->hosts[A].store, shadow_of(sim, A, 0)->slot, key, tag, 0), AREG_OK);
    reports_ask_task(sim, A, TASK_SCRUB);
    calm_idle(&calm, 2 * SECOND);

    calm_start_host(&calm, E);
    for (unsigned i = 0; i < 10; i++) {
        calm_idle(&calm, 2 * SECOND);
        audit_run(sim);
    }
    assert_string_equal(calm.report.why, "");
    store_set_quota(sim->hosts[D].store, 0, 0);
    calm_idle(&calm, 20 * SECOND);
    assert_int_equal(fragments_find_rot(sim, 0, key).bits, 0);
    assert_int_equal(audit_run(sim).tolerance, 1);
    calm_fini(&calm);
}

/* The first host finds that its fragment of this tag is damaged. */
static void find_rot(struct calm *calm, struct tag tag)
{
    struct sim *sim = calm->sim;
    assert_int_equal(store_memory_rot(sim->hosts[0].store, shadow_of(sim, 0, 0)->slot, sim_key_name(sim, 0), tag, 0),
                     AREG_OK);
    reports_ask_task(sim, 0, TASK_SCRUB);
}

static void begin_with_value(struct calm *calm, const char *code)
{
    calm_init(calm, &(struct calm_options){.code = code, .reconfigurer_count = 1, .has_repairs = true});
    calm->sim->scrub_pace = (struct scrub_pace){.bytes_per_s = 1 << 20};
    agent_load(calm->sim, 0);
    assert_int_equal(calm_do(calm, 0, CLIENT_PUT, 0, 100)->error, AREG_OK);
    calm_idle(calm, SECOND);
}

static void rot_in_an_abandoned_write_counts_while_a_loss_could_make_reads_need_it(void **)
{
    static const struct {
        const char *code;
        unsigned holder_count;
        int lost_tolerance;
    } cases[] = {{"repl:3", 1, 1}, {"repl:5", 1, 1}, {"repl:5", 2, 0}, {"rs:5,3", 2, 0},
                 {"rs:5,3", 3, 1}, {"ec:3+2", 2, 0}, {"ec:3+2", 3, 1}, {"ec:3+2", 4, 0}};
    for (unsigned i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct calm calm;
        print_message("  %s, on %u members\n", cases[i].code, cases[i].holder_count);
        begin_with_value(&calm, cases[i].code);
        const int tolerance = audit_run(calm.sim).tolerance;
        find_rot(&calm, calm_abandon_put(&calm, 0, 0, 100, cases[i].holder_count));
        calm_idle(&calm, 20 * SECOND);
        assert_int_equal(audit_run(calm.sim).tolerance, tolerance - cases[i].lost_tolerance);

        assert_int_equal(calm_do(&calm, 0, CLIENT_GET, 0, 0)->error, AREG_OK);
        assert_int_equal(calm_do(&calm, 0, CLIENT_PUT, 0, 100)->error, AREG_OK);
        calm_idle(&calm, 20 * SECOND);
        assert_int_equal(audit_run(calm.sim).tolerance, tolerance);
        calm_fini(&calm);
    }
}

static void a_change_leaves_a_rotten_abandoned_write_behind(void **)
{
    struct calm calm;
    begin_with_value(&calm, "repl:3");
    find_rot(&calm, calm_abandon_put(&calm, 0, 0, 100, 1));
    calm_idle(&calm, SECOND);
    assert_int_equal(audit_run(calm.sim).tolerance, 0);
    calm_begin_change(&calm, 1, code_plain(3, 1), (uint32_t[]){2, 1, 0});
    calm_idle(&calm, 10 * SECOND);
    assert_int_equal(audit_run(calm.sim).tolerance, 1);
    calm_fini(&calm);
}

static void rot_in_a_slow_write_is_repaired_when_the_write_arrives(void **)
{
    static struct stored_register found;
    struct calm calm;
    begin_with_value(&calm, "rs:5,3");
    calm_hold(&calm, MESSAGE_PUT_DATA, ~UINT32_C(1));
    const uint32_t put = calm_begin_within(&calm, 0, CLIENT_PUT, 0, 100, 10 * SECOND);
    calm_idle(&calm, SECOND);
    assert_true(host_register(calm.sim, 0, 0, 0, &found));
    find_rot(&calm, found.entries[1].entry.tag);
    calm_idle(&calm, 5 * SECOND);

    calm_release(&calm);
    assert_int_equal(calm_await(&calm, put)->error, AREG_OK);
    assert_int_equal(audit_run(calm.sim).tolerance, 0);
    calm_idle(&calm, 10 * SECOND);
    assert_int_equal(fragments_find_rot(calm.sim, 0, sim_key_name(calm.sim, 0)).bits, 0);
    assert_int_equal(audit_run(calm.sim).tolerance, 1);
    calm_fini(&calm);
}

/* The read finds the value complete in the source, and confirms it to the only new member that has room for it. */
static void a_move_does_not_take_a_confirmation_for_a_quorum_of_the_new_members(void **)
{
    enum { A, B, C, D, E, F };
    enum { CLIENT, ADMIN };
    struct calm calm;
    calm_init(&calm, &(struct calm_options){.code = "repl:3", .host_count = 6, .reconfigurer_count = 1});
    struct sim *sim = calm.sim;
    const struct tag tag = calm_do(&calm, CLIENT, CLIENT_PUT, 0, 1 << 20)->tag;
    calm_idle(&calm, SECOND);
    store_set_quota(sim->hosts[E].store, 1 << 19, 0);
    store_set_quota(sim->hosts[F].store, 1 << 19, 0);
    calm_begin_change(&calm, ADMIN, code_plain(3, 1), (uint32_t[]){D, E, F});
    calm_idle(&calm, SECOND);
    assert_int_equal(calm_do(&calm, CLIENT, CLIENT_GET, 0, 0)->error, AREG_OK);
    calm_idle(&calm, 2 * SECOND);
    for (uint32_t host = A; host <= C; host++)
        assert_true(disaster_damage_fragments(sim, host, 0, 0));
    calm_idle(&calm, 60 * SECOND);
    assert_string_equal(calm.report.why, "");
    assert_int_equal(sim->sequence->base, 0);

    store_set_quota(sim->hosts[E].store, 0, 0);
    reconfigurer_finish(sim, sim->sequence);
    calm_idle(&calm, 60 * SECOND);
    assert_int_equal(voters_count(watch_holders(sim, 1, 0, tag)), 2);
    calm_fini(&calm);
}

static bool holds_late_finalizations(const struct transit *transit, void *arg)
{
    (void)arg;
    return transit->kind == MESSAGE_FINALIZE && transit->host_index > 0;
}

static void a_finalization_that_has_reached_one_host_gives_no_tolerance_yet(void **)
{
    enum { ADMIN = 1 };
    struct calm calm;
    calm_init(&calm,
              &(struct calm_options){.code = "repl:2", .host_count = 5, .reconfigurer_count = 1, .has_repairs = true});
    calm_idle(&calm, 3 * SECOND);
    calm.sim->holds = holds_late_finalizations;
    calm_begin_change(&calm, ADMIN, code_plain(5, 1), (uint32_t[]){0, 1, 2, 3, 4});
    calm_idle(&calm, SECOND);
    process_crash(calm.sim, ADMIN);
    assert_int_equal(calm.sim->sequence->base, 1);
    assert_int_equal(audit_run(calm.sim).tolerance, 0);
    calm_idle(&calm, 70 * SECOND);
    assert_int_equal(audit_run(calm.sim).tolerance, 2);
    calm_fini(&calm);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_values_outlast_the_losses_that_status_allows),
        cmocka_unit_test(a_hollow_handoff_that_is_not_reported_is_found_out),
        cmocka_unit_test(rot_that_a_host_has_found_is_no_excuse),
        cmocka_unit_test(a_weak_map_in_a_healthy_cluster_is_found_out),
        cmocka_unit_test(a_write_that_is_not_complete_does_not_hide_the_damage_of_the_value_before_it),
        cmocka_unit_test(rot_in_an_abandoned_write_counts_while_a_loss_could_make_reads_need_it),
        cmocka_unit_test(a_change_leaves_a_rotten_abandoned_write_behind),
        cmocka_unit_test(rot_in_a_slow_write_is_repaired_when_the_write_arrives),
        cmocka_unit_test(a_finalization_that_has_reached_one_host_gives_no_tolerance_yet),
        cmocka_unit_test(a_move_does_not_take_a_confirmation_for_a_quorum_of_the_new_members),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
