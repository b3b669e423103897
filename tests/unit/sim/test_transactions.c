/* Transactions keep X1 to X5 on the real protocol, in fixed schedules and under random faults. */
#include "calm.h"
#include "plant_find.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { OWNER, OTHER, RECONFIGURER, X = 1 << 0, Y = 1 << 1, SEED_COUNT = 6 };

/* The writes of a commit of X and Y, in their order. */
enum { LOCK_X = 1, LOCK_Y, COMMIT, APPLY_Y, APPLY_X };

struct stage {
    struct calm calm;
    struct sim *sim;
    uint32_t held_from; /* the owner's puts are held from this write of the run on, */
    uint32_t spared;    /* except those to this host */
    bool holds_transfers;
    bool cuts_loopback; /* of the spared host */
};

static bool is_held(const struct transit *transit, void *arg)
{
    const struct stage *stage = arg;
    const bool is_spared = transit->host_index == stage->spared;
    if (transit->client_index == OWNER)
        return transit->kind == MESSAGE_PUT_DATA && transit->to_host && stage->sim->op_count >= stage->held_from &&
               !is_spared;
    if (transit->kind == MESSAGE_TRANSFER)
        return stage->holds_transfers;
    return stage->cuts_loopback && is_spared && transit->client_index == agent_of_host(stage->sim, stage->spared);
}

static void pass_ms(struct stage *stage, uint64_t ms)
{
    sim_pass(stage->sim, ms * MS);
}

/* Begin a transaction, and run it until this write of it is held. */
static void begin_until(struct stage *stage, struct txn_plan plan, uint32_t write)
{
    plan.kind = AREG_CALL_TRANSACT;
    stage->held_from = stage->sim->op_count + write;
    transactions_begin(stage->sim, OWNER, &plan);
    pass_ms(stage, 50);
    assert_true(stage->sim->held_count > 0);
}

static void release(struct stage *stage)
{
    stage->held_from = UINT32_MAX;
    calm_release(&stage->calm);
    stage->sim->holds = is_held;
    stage->sim->holds_arg = stage;
}

/* The call has ended afterwards, unless it waits for an intent. */
static void begin_single(struct stage *stage, enum areg_call_kind kind, unsigned key)
{
    transactions_begin(stage->sim, OTHER, &(struct txn_plan){.kind = kind, .key = key});
    pass_ms(stage, 50);
}

/* ---------------------------------------------------------------- schedules */

static void commit_arrives_after_an_abort(struct stage *stage)
{
    begin_until(stage, (struct txn_plan){.puts = X | Y}, COMMIT);
    pass_ms(stage, 3000);
}

static void commit_meets_an_abort_and_a_change(struct stage *stage)
{
    commit_arrives_after_an_abort(stage);
    stage->holds_transfers = true;
    calm_begin_change(&stage->calm, RECONFIGURER, stage->sim->options.code, (const uint32_t[]){5, 4, 3, 2, 1});
    pass_ms(stage, 200);
    release(stage);
    pass_ms(stage, 200);
}

static void listing_follows_half_a_commit(struct stage *stage)
{
    begin_single(stage, AREG_CALL_PUT, 0);
    begin_until(stage, (struct txn_plan){.deletes = X, .puts = Y}, APPLY_X);
    process_crash(stage->sim, OWNER);
    begin_single(stage, AREG_CALL_GET, 1);
    begin_single(stage, AREG_CALL_LIST, 0);
    pass_ms(stage, 3000);
}

static void put_meets_a_committed_primary(struct stage *stage)
{
    begin_until(stage, (struct txn_plan){.puts = X | Y}, APPLY_Y);
    begin_single(stage, AREG_CALL_PUT, 0);
    pass_ms(stage, 3000);
}

/* With one written key, the second write is the commit. */
static void read_meets_a_lock_after_its_check(struct stage *stage)
{
    begin_until(stage, (struct txn_plan){.reads = {Y}, .puts = X}, 2);
    begin_single(stage, AREG_CALL_PUT, 1);
    begin_single(stage, AREG_CALL_GET, 0);
}

/* One host has the lock, and its worker hears only the others. Later reads cannot avoid that host. */
static void lock_is_abandoned(struct stage *stage)
{
    struct sim *sim = stage->sim;
    const struct sim_config *config = sim->configs[sequence_base(sim->sequence)];
    stage->spared = config->hosts[0];
    stage->cuts_loopback = true;
    begin_until(stage, (struct txn_plan){.reads = {Y}, .puts = X}, LOCK_X);
    process_crash(sim, OWNER);
    pass_ms(stage, 4000);
    calm_crash_host(&stage->calm, config->hosts[1]);
    stage->cuts_loopback = false;
    stage->held_from = UINT32_MAX;
    transactions_await(sim);
}

static const struct schedule {
    void (*play)(struct stage *stage);
    const char *name;
    enum plant finds;
} schedules[] = {
    {commit_arrives_after_an_abort, "commit after abort", PLANT_FOLLOW_WITH_GAP},
    {commit_meets_an_abort_and_a_change, "commit after change", PLANT_FOLLOW_IN_SUCCESSOR},
    {listing_follows_half_a_commit, "listing", PLANT_TXN_LIST_TRUSTS_PAGE},
    {put_meets_a_committed_primary, "put", PLANT_TXN_PUT_OVER_INTENT},
    {read_meets_a_lock_after_its_check, "read", PLANT_TXN_GET_OLD_WHILE_PENDING},
    {lock_is_abandoned, "abandoned lock", PLANT_TIMER_LEAVES_ABANDONED},
};
enum { SCHEDULE_COUNT = sizeof schedules / sizeof schedules[0] };

/* Returns whether a check has failed. */
static bool fails(const struct schedule *schedule, const char *code, uint64_t seed, enum plant plant)
{
    struct stage stage = {.held_from = UINT32_MAX, .spared = UINT32_MAX};
    calm_init(&stage.calm, &(struct calm_options){.code = code,
                                                  .pool = SIM_POOL_DECIDED,
                                                  .is_transactional = true,
                                                  .has_transactions = true,
                                                  .seed = seed,
                                                  .host_count = 6,
                                                  .client_count = 2,
                                                  .reconfigurer_count = 1});
    stage.sim = stage.calm.sim;
    release(&stage);
    plant_set(plant);
    schedule->play(&stage);
    stage.holds_transfers = false;
    release(&stage);
    sim_await_ends(stage.sim, schedule->name);
    transactions_await(stage.sim);
    transactions_check_history(stage.sim);
    plant_set(PLANT_NONE);
    const struct sim_report *report = &stage.calm.report;
    if (report->broken[0])
        printf("  %s, %s, %s: %s: %s\n", schedule->name, code, plant_info(plant)->name, report->broken, report->why);
    sim_destroy(stage.sim);
    return report->broken[0] != 0;
}

static void transactions_are_serializable_in_all_schedules(void **state)
{
    (void)state;
    unsigned failed_count = 0;
    for (unsigned i = 0; i < SCHEDULE_COUNT * SEED_COUNT; i++)
        failed_count +=
            fails(&schedules[i % SCHEDULE_COUNT], i / SCHEDULE_COUNT % 2 ? "rs:5,3" : "repl:3", i, PLANT_NONE);
    assert_int_equal(failed_count, 0);
}

/* Ballots are random, so a schedule may need a few seeds. */
static void every_bug_outside_the_state_machine_fails_its_schedule(void **state)
{
    (void)state;
    unsigned missed_count = 0;
    for (const struct schedule *schedule = schedules; schedule < schedules + SCHEDULE_COUNT; schedule++) {
        bool is_found = false;
        for (uint64_t seed = 0; seed < (uint64_t)PLANT_SAFETY * SEED_COUNT && !is_found; seed++)
            is_found = fails(schedule, "repl:3", seed, schedule->finds);
        if (!is_found)
            printf("  %s is not found\n", plant_info(schedule->finds)->name);
        missed_count += !is_found;
    }
    assert_int_equal(missed_count, 0);
}

static struct sim_options random_options(void)
{
    return (struct sim_options){.seed = search_seed(),
                                .pool = SIM_POOL_DECIDED,
                                .is_transactional = true,
                                .has_ttls = true,
                                .transactions = SIM_CALLS_ON};
}

static void transactions_are_serializable_under_random_faults(void **state)
{
    (void)state;
    struct sim_options options = random_options();
    options.repairs = SIM_REPAIRS_ANY;
    options.roles = SIM_ROLES_ANY;
    options.map = SIM_MAP_ANY;
    options.watchers = SIM_CALLS_ANY;
    plant_assert_none_found(&options, 6);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(transactions_are_serializable_in_all_schedules),
        cmocka_unit_test(every_bug_outside_the_state_machine_fails_its_schedule),
        cmocka_unit_test(transactions_are_serializable_under_random_faults),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
