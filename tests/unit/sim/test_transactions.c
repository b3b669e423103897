/* Transactions keep X1 to X5 on the real protocol, in fixed schedules and under random faults. */
#include "calm.h"
#include "plant_find.h"
#include "sim/subjects/transaction_log.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

enum { OWNER, OTHER, RECONFIGURER, WORKERS };
enum { X = 1 << 0, Y = 1 << 1, Z = 1 << 2, REQUEST = 1 << SIM_TXN_KEY_COUNT };
enum { ALL_KINDS = 0, HOLD_COUNT_MAX = 4, SEED_COUNT = 4 };

/* The writes of a commit of X and Y, in their order. X is the primary. */
enum { LOCK_X = 1, LOCK_Y, COMMIT, APPLY_Y, APPLY_X };

/** Requests that do not arrive for now. */
struct hold {
    unsigned sender;
    unsigned keys;  /* 0: the hold has ended */
    unsigned kind;  /* of the message */
    uint32_t from;  /* the first write of the run, by anyone, with which it applies */
    uint32_t hosts; /* 0: all */
};

struct stage {
    struct calm calm;
    struct sim *sim;
    struct hold holds[HOLD_COUNT_MAX];
    unsigned hold_count;
    bool holds_transfers;
};

static unsigned key_of(const struct transit *transit)
{
    const size_t prefix_bytes = strlen(TXN_PREFIX);
    const char *key = memmem(transit->header.at, transit->header.bytes - 1, TXN_PREFIX, prefix_bytes);
    return !key ? 0 : key[prefix_bytes] == TXN_REQUEST_PREFIX[prefix_bytes] ? REQUEST : 1u << (key[prefix_bytes] - '0');
}

static bool is_held(const struct transit *transit, void *arg)
{
    const struct stage *stage = arg;
    const unsigned sender = (unsigned)u64_min(transit->client_index, WORKERS);
    for (const struct hold *hold = stage->holds; hold < stage->holds + stage->hold_count; hold++)
        if (transit->to_host && sender == hold->sender && key_of(transit) & hold->keys &&
            (hold->kind == ALL_KINDS ||
             hold->kind == (message_is_put(transit->kind) ? MESSAGE_PUT_DATA : transit->kind)) &&
            stage->sim->op_count >= hold->from && (hold->hosts == 0 || hold->hosts >> transit->host_index & 1))
            return true;
    return stage->holds_transfers && transit->kind == MESSAGE_TRANSFER;
}

static struct hold *hold(struct stage *stage, unsigned sender, unsigned keys, unsigned kind, uint32_t from)
{
    assert_true(stage->hold_count < HOLD_COUNT_MAX);
    stage->holds[stage->hold_count] = (struct hold){sender, keys, kind, from, 0};
    return &stage->holds[stage->hold_count++];
}

static void pass_ms(struct stage *stage, uint64_t ms)
{
    sim_pass(stage->sim, ms * MS);
}

enum delivery { ARRIVE, VANISH };

/* End a hold, or all if `ended` is NULL. Then let everything run until it has to wait. */
static void release(struct stage *stage, struct hold *ended, enum delivery delivery)
{
    struct sim *sim = stage->sim;
    size_t kept_count = 0;
    if (ended)
        ended->keys = 0;
    else
        stage->hold_count = 0;
    for (size_t i = 0; i < sim->held_count; i++) {
        if (is_held(sim->held[i], stage))
            sim->held[kept_count++] = sim->held[i];
        else if (delivery == ARRIVE)
            sim_push(sim, sim->now_ns + i, (struct event){.kind = EVENT_PACKET, .packet = sim->held[i]});
        else
            transit_free(sim->held[i]);
    }
    sim->held_count = kept_count;
    pass_ms(stage, 50);
}

static void transact(struct stage *stage, uint32_t client_index, struct txn_plan plan)
{
    plan.kind = plan.kind ? plan.kind : AREG_CALL_TRANSACT;
    transactions_begin(stage->sim, client_index, &plan);
    pass_ms(stage, 50);
}

static void single(struct stage *stage, enum areg_call_kind kind, unsigned key)
{
    transact(stage, OTHER, (struct txn_plan){.kind = kind, .key = (unsigned)__builtin_ctz(key)});
}

/* The owner dies, and its held requests with it. */
static void crash(struct stage *stage, struct hold *held)
{
    process_crash(stage->sim, OWNER);
    release(stage, held, VANISH);
}

static const struct txn_plan both = {.puts = X | Y};

/* ---------------------------------------------------------------- reads and checks */

static void commit_comes_between_two_reads(struct stage *stage)
{
    hold(stage, OWNER, Y, ALL_KINDS, 0);
    transact(stage, OWNER, (struct txn_plan){.reads = {X, Y}});
    transact(stage, OTHER, both);
}

static void key_comes_and_goes_between_two_reads(struct stage *stage)
{
    struct hold *read = hold(stage, OWNER, Y, ALL_KINDS, 0);
    transact(stage, OWNER, (struct txn_plan){.reads = {X, Y}});
    transact(stage, OTHER, both);
    hold(stage, OWNER, X, ALL_KINDS, 0);
    release(stage, read, ARRIVE);
    transact(stage, OTHER, (struct txn_plan){.deletes = X | Y});
}

static void rival_commits_before_the_lock(struct stage *stage)
{
    hold(stage, OWNER, X, MESSAGE_CLAIM, 0);
    transact(stage, OWNER, (struct txn_plan){.reads = {Y}, .puts = X});
    transact(stage, OTHER, (struct txn_plan){.reads = {X}, .puts = Y});
}

static void rivals_lock_at_once(struct stage *stage)
{
    hold(stage, OTHER, Y, MESSAGE_CLAIM, 0);
    rival_commits_before_the_lock(stage);
}

static void copies_of_a_request_meet(struct stage *stage)
{
    hold(stage, OWNER, X | REQUEST, MESSAGE_PUT_DATA, 0);
    hold(stage, OTHER, Y | REQUEST, MESSAGE_PUT_DATA, 0);
    transact(stage, OWNER, (struct txn_plan){.puts = X, .request = 1});
    transact(stage, OTHER, (struct txn_plan){.puts = Y, .request = 1});
}

/* ---------------------------------------------------------------- slow clients */

static void primary_is_locked_after_a_rollback(struct stage *stage)
{
    hold(stage, OWNER, X, MESSAGE_CLAIM, 0);
    transact(stage, OWNER, both);
    pass_ms(stage, 3000);
}

static void doubt_comes_between_commit_and_apply(struct stage *stage)
{
    struct hold *lock = hold(stage, OWNER, X, MESSAGE_CLAIM, 0);
    struct hold *doubt = hold(stage, WORKERS, Y, MESSAGE_CLAIM, 0);
    transact(stage, OWNER, both);
    pass_ms(stage, 1100);
    struct hold *apply = hold(stage, OWNER, Y, MESSAGE_PUT_DATA, 0);
    hold(stage, WORKERS, X, ALL_KINDS, 0);
    release(stage, lock, ARRIVE);
    release(stage, doubt, ARRIVE);
    release(stage, apply, ARRIVE);
}

/* The first try has two locks and two rollbacks, and one doubt lies between them. */
static void next_try_commits_during_a_doubt(struct stage *stage)
{
    struct hold *lock = hold(stage, OWNER, X, MESSAGE_CLAIM, 0);
    struct hold *look = hold(stage, WORKERS, X, ALL_KINDS, LOCK_Y + 1);
    hold(stage, OWNER, Y, MESSAGE_PUT_DATA, 5 + APPLY_Y);
    transact(stage, OWNER, both);
    pass_ms(stage, 1100);
    release(stage, lock, ARRIVE);
    pass_ms(stage, 200);
    release(stage, look, ARRIVE);
}

static void commit_arrives_after_its_timeout(struct stage *stage)
{
    hold(stage, OWNER, X, ALL_KINDS, COMMIT);
    transact(stage, OWNER, (struct txn_plan){.puts = X | Y, .timeout_ms = 200});
    pass_ms(stage, 300);
}

static void commit_arrives_after_an_abort(struct stage *stage)
{
    hold(stage, OWNER, X, MESSAGE_PUT_DATA, COMMIT);
    transact(stage, OWNER, both);
    pass_ms(stage, 3000);
}

static void commit_arrives_after_a_lost_abort(struct stage *stage)
{
    struct hold *commit = hold(stage, OWNER, X, MESSAGE_PUT_DATA, COMMIT);
    struct hold *abort = hold(stage, WORKERS, X, MESSAGE_PUT_DATA, 0);
    transact(stage, OWNER, both);
    pass_ms(stage, 6000);
    release(stage, commit, ARRIVE);
    pass_ms(stage, 2000);
    release(stage, abort, VANISH);
}

static void commit_meets_an_abort_and_a_change(struct stage *stage)
{
    commit_arrives_after_an_abort(stage);
    stage->holds_transfers = true;
    calm_begin_change(&stage->calm, RECONFIGURER, stage->sim->options.code, (const uint32_t[]){5, 4, 3, 2, 1});
    pass_ms(stage, 200);
    release(stage, NULL, ARRIVE);
}

/* ---------------------------------------------------------------- crashed clients */

static void owner_dies_after_its_commit(struct stage *stage)
{
    struct hold *apply = hold(stage, OWNER, Y, MESSAGE_PUT_DATA, APPLY_Y);
    transact(stage, OWNER, both);
    crash(stage, apply);
}

static void applies_of_workers_are_lost(struct stage *stage)
{
    owner_dies_after_its_commit(stage);
    struct hold *apply = hold(stage, WORKERS, Y, MESSAGE_PUT_DATA, 0);
    pass_ms(stage, 8000);
    release(stage, apply, VANISH);
}

static void primary_is_unavailable(struct stage *stage)
{
    owner_dies_after_its_commit(stage);
    hold(stage, WORKERS, X, ALL_KINDS, 0);
    pass_ms(stage, 10000);
}

static void applied_key_is_locked_again(struct stage *stage)
{
    struct hold *apply = hold(stage, OWNER, X, MESSAGE_PUT_DATA, APPLY_X);
    transact(stage, OWNER, both);
    crash(stage, apply);
    pass_ms(stage, 500);
    struct hold *lock = hold(stage, OWNER, Z, MESSAGE_CLAIM, 0);
    transact(stage, OWNER, (struct txn_plan){.puts = Y | Z});
    crash(stage, lock);
}

/* The second copy has found no reply before the first one began. */
static void copy_locks_an_applied_key(struct stage *stage)
{
    struct hold *read = hold(stage, OTHER, X, ALL_KINDS, 0);
    struct hold *apply = hold(stage, OWNER, Y, MESSAGE_PUT_DATA, LOCK_Y + 1);
    transact(stage, OTHER, (struct txn_plan){.puts = X, .request = 1});
    transact(stage, OWNER, (struct txn_plan){.puts = X | Y, .request = 1});
    crash(stage, apply);
    hold(stage, OTHER, REQUEST, ALL_KINDS, 0);
    release(stage, read, ARRIVE);
    pass_ms(stage, 3000);
    transact(stage, OWNER, (struct txn_plan){.reads = {X | Y}});
}

/* One host has the lock, and its worker hears only the others. Later reads cannot avoid that host. */
static void lock_is_abandoned(struct stage *stage)
{
    const uint8_t *hosts = stage->sim->configs[sequence_base(stage->sim->sequence)]->hosts;
    struct hold *lock = hold(stage, OWNER, X, MESSAGE_PUT_DATA, 0);
    lock->hosts = ~(1u << hosts[0]);
    hold(stage, WORKERS, X, ALL_KINDS, 0)->hosts = 1u << hosts[0];
    transact(stage, OWNER, (struct txn_plan){.reads = {Y}, .puts = X});
    crash(stage, lock);
    pass_ms(stage, 4000);
    calm_crash_host(&stage->calm, hosts[1]);
}

/* ---------------------------------------------------------------- single operations */

/* A put comes first. */
static void listing_follows_half_a_commit(struct stage *stage)
{
    struct hold *apply = hold(stage, OWNER, X, MESSAGE_PUT_DATA, 1 + APPLY_X);
    single(stage, AREG_CALL_PUT, X);
    transact(stage, OWNER, (struct txn_plan){.deletes = X, .puts = Y});
    crash(stage, apply);
    single(stage, AREG_CALL_GET, Y);
    single(stage, AREG_CALL_LIST, X);
}

static void put_meets_a_committed_primary(struct stage *stage)
{
    hold(stage, OWNER, Y, MESSAGE_PUT_DATA, APPLY_Y);
    transact(stage, OWNER, both);
    single(stage, AREG_CALL_PUT, X);
    pass_ms(stage, 3000);
}

/* The put and the renewal come before the lock, whose commit is lost. */
static void lease_is_renewed_after_its_read(struct stage *stage)
{
    struct hold *read = hold(stage, OWNER, Y, ALL_KINDS, 0);
    struct hold *commit = hold(stage, OWNER, X, MESSAGE_PUT_DATA, 2 + LOCK_X + 1);
    transact(stage, OTHER, (struct txn_plan){.kind = AREG_CALL_PUT, .has_ttl = true});
    transact(stage, OWNER, (struct txn_plan){.reads = {X, Y}, .puts = X});
    single(stage, AREG_CALL_LEASE_RENEW, X);
    release(stage, read, ARRIVE);
    crash(stage, commit);
}

/* With one written key, the commit follows its lock. */
static void read_meets_a_lock_after_its_check(struct stage *stage)
{
    hold(stage, OWNER, X, MESSAGE_PUT_DATA, LOCK_X + 1);
    transact(stage, OWNER, (struct txn_plan){.reads = {Y}, .puts = X});
    single(stage, AREG_CALL_PUT, Y);
    single(stage, AREG_CALL_GET, X);
}

static const struct schedule {
    void (*play)(struct stage *stage);
    enum plant finds;
} schedules[] = {
    {commit_comes_between_two_reads, PLANT_TXN_NO_RECHECK},
    {key_comes_and_goes_between_two_reads, PLANT_TXN_ABSENT_IS_ABSENT},
    {rival_commits_before_the_lock, PLANT_TXN_VALIDATE_FIRST},
    {rivals_lock_at_once, PLANT_TXN_VALIDATE_THROUGH_INTENT},
    {copies_of_a_request_meet, PLANT_TXN_REQUEST_APART},
    {primary_is_locked_after_a_rollback, PLANT_TXN_LOCKS_UNCHECKED},
    {doubt_comes_between_commit_and_apply, PLANT_TXN_NO_DOUBT},
    {doubt_comes_between_commit_and_apply, PLANT_TXN_DOUBT_READS_ONCE},
    {doubt_comes_between_commit_and_apply, PLANT_TXN_STALE_IS_APPLIED},
    {next_try_commits_during_a_doubt, PLANT_TXN_ROLLBACK_REREADS},
    {commit_arrives_after_its_timeout, PLANT_TXN_MAYBE_ROLLS_BACK},
    {commit_arrives_after_an_abort, PLANT_FOLLOW_WITH_GAP},
    {commit_arrives_after_a_lost_abort, PLANT_TXN_MAYBE_IS_ABORTED},
    {commit_arrives_after_a_lost_abort, PLANT_TXN_ABORT_HERE_ONLY},
    {commit_meets_an_abort_and_a_change, PLANT_FOLLOW_IN_SUCCESSOR},
    {owner_dies_after_its_commit, PLANT_TXN_RECORD_DROPPED_EARLY},
    {applies_of_workers_are_lost, PLANT_TXN_MAYBE_IS_APPLIED},
    {primary_is_unavailable, PLANT_TXN_ERROR_MEANS_GONE},
    {applied_key_is_locked_again, PLANT_TXN_APPLIES_ANY_INTENT},
    {copy_locks_an_applied_key, PLANT_TXN_OWN_ID},
    {lock_is_abandoned, PLANT_TIMER_LEAVES_ABANDONED},
    {listing_follows_half_a_commit, PLANT_TXN_LIST_TRUSTS_PAGE},
    {lease_is_renewed_after_its_read, PLANT_TXN_LOCK_ON_TAG},
    {put_meets_a_committed_primary, PLANT_TXN_PUT_OVER_INTENT},
    {read_meets_a_lock_after_its_check, PLANT_TXN_GET_OLD_WHILE_PENDING},
};
enum { SCHEDULE_COUNT = sizeof schedules / sizeof schedules[0] };

/* Returns whether a check has failed. */
static bool fails(const struct schedule *schedule, const char *code, uint64_t seed, enum plant plant)
{
    struct stage stage = {0};
    calm_init(&stage.calm, &(struct calm_options){.code = code,
                                                  .pool = SIM_POOL_DECIDED,
                                                  .is_transactional = true,
                                                  .has_transactions = true,
                                                  .seed = seed,
                                                  .host_count = 6,
                                                  .client_count = 2,
                                                  .reconfigurer_count = 1});
    stage.sim = stage.calm.sim;
    stage.sim->holds = is_held;
    stage.sim->holds_arg = &stage;
    plant_set(plant);
    schedule->play(&stage);
    stage.holds_transfers = false;
    release(&stage, NULL, ARRIVE);
    sim_await_ends(stage.sim, "of the schedule");
    transactions_await(stage.sim);
    transactions_check_history(stage.sim);
    plant_set(PLANT_NONE);
    const struct sim_report *report = &stage.calm.report;
    if (report->broken[0])
        printf("  %s, %s, seed %u: %s: %s\n", plant_info(schedule->finds)->name, code, (unsigned)seed, report->broken,
               report->why);
    sim_destroy(stage.sim);
    return report->broken[0] != 0;
}

static void transactions_are_serializable_in_all_schedules(void **)
{
    unsigned failed_count = 0;
    for (unsigned i = 0; i < SCHEDULE_COUNT * SEED_COUNT; i++)
        failed_count +=
            fails(&schedules[i % SCHEDULE_COUNT], i / SCHEDULE_COUNT % 2 ? "rs:5,3" : "repl:3", i, PLANT_NONE);
    assert_int_equal(failed_count, 0);
}

/* Ballots are random, so a schedule may need a few seeds. */
static void every_planted_bug_fails_its_schedule(void **)
{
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
    unsigned plant_count = 0;
    for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++)
        plant_count += plant_info(plant)->needs_transactions && !plant_info(plant)->has_own_test;
    assert_int_equal(plant_count, SCHEDULE_COUNT);
}

static struct sim_options random_options(void)
{
    return (struct sim_options){.seed = search_seed(),
                                .pool = SIM_POOL_DECIDED,
                                .is_transactional = true,
                                .has_ttls = true,
                                .transactions = SIM_CALLS_ON};
}

static void transactions_are_serializable_under_random_faults(void **)
{
    struct sim_options options = random_options();
    options.repairs = SIM_REPAIRS_ANY;
    options.roles = SIM_ROLES_ANY;
    options.map = SIM_MAP_ANY;
    options.watchers = SIM_CALLS_ANY;
    plant_assert_none_found(&options, 6);
}

static void no_intent_is_shown_or_left_after_a_disaster(void **)
{
    struct sim_options options = random_options();
    options.has_disaster = true;
    options.watchers = SIM_CALLS_ANY;
    plant_assert_none_found(&options, 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(transactions_are_serializable_in_all_schedules),
        cmocka_unit_test(every_planted_bug_fails_its_schedule),
        cmocka_unit_test(transactions_are_serializable_under_random_faults),
        cmocka_unit_test(no_intent_is_shown_or_left_after_a_disaster),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
