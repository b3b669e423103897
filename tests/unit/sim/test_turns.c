/* A slow client gets its turn beside nonstop near rivals (docs/internals/protocol.md, "Holds"). */
#include "calm.h"
#include "client/call/coordination/transaction_state.h"
#include "client/call/inside.h"
#include "client/engine/key_holds.h"
#include "core/cluster/grant_limits.h"
#include "plant_find.h"
#include "tests/unit/sim/history/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { CLIENT_COUNT_MAX = 33, WIDE_COUNT = AREG_TXN_KEYS_MAX, TIMEOUT_MS = 5000, SLOW = 0 };

enum job { INCREMENT, LOCK, QUEUE, APPEND, TRANSFER, GET, PUT, WIDE_READ, COMMIT, JOB_NONE };
static const char *const job_names[] = {"increment", "lock", "queue", "append", "transfer", "get"};

/** A client that repeats one job, which has up to three calls. */
struct actor {
    struct stage *stage;
    enum job job;
    unsigned call_index;
    bool is_busy;
    uint64_t token;
    struct areg_key keys[WIDE_COUNT];
    unsigned read_count; /* calls in this try of a transfer */
    unsigned attempt;
    struct areg_txn *txn; /* of a commit without a function */
    unsigned done_count;
    unsigned failed_count;
};

struct load {
    enum job slow_job;
    enum job rival_job;
    unsigned rival_count;
    unsigned account_count;
    uint64_t slow_ns; /* round trips */
    uint64_t near_ns;
    uint64_t skew_ns; /* the slow client's round trip grows by this from host to host */
    uint64_t run_ns;
    uint64_t processing_ns;
    uint32_t timeout_ms; /* default: TIMEOUT_MS */
    unsigned held_count; /* of the hosts on which a stranger holds the first account at the start */
    bool has_outage;     /* of the last host */
    bool has_no_holds;   /* the slow client's key */
};

struct stage {
    struct calm calm;
    struct load load;
    struct actor actors[CLIENT_COUNT_MAX];
    char accounts[WIDE_COUNT][16];
};

struct counts {
    unsigned slow;
    unsigned rivals;
    unsigned failed; /* of all clients */
    uint64_t message_count;
};

/* ---------------------------------------------------------------- the clients */

static struct areg_key account(const struct stage *stage, uint64_t index)
{
    return (struct areg_key){.key = stage->accounts[index], .key_bytes = strlen(stage->accounts[index])};
}

static void put_account(struct areg_txn *txn, struct areg_key key)
{
    assert_int_equal(transaction_put(txn, key.key, key.key_bytes, "1", 1, 0), AREG_OK);
}

/* A transfer reads its two accounts one after the other. */
static void run_function(struct sim *sim, struct sim_call *call, struct actor *actor)
{
    struct areg_txn *txn = call->machine.result.txn;
    const bool is_wide = actor->job == WIDE_READ;
    if (actor->attempt != call->machine.result.attempt)
        actor->read_count = 0;
    actor->attempt = call->machine.result.attempt;
    if (transaction_check(txn) != AREG_OK)
        return;
    if (actor->read_count < (is_wide ? 1 : 2)) {
        struct areg_call_request get = {.kind = AREG_CALL_TXN_GET,
                                        .key = "",
                                        .txn = txn,
                                        .keys = actor->keys + actor->read_count++,
                                        .key_count = is_wide ? WIDE_COUNT : 1};
        calls_begin_inner(sim, call, &get);
    } else if (!is_wide) {
        put_account(txn, actor->keys[0]);
        put_account(txn, actor->keys[1]);
    }
}

static void take_result(struct sim *sim, struct sim_call *call)
{
    struct actor *actor = call->state;
    const struct areg_call *result = &call->machine.result;
    if (result->state == AREG_CALL_PAUSED)
        run_function(sim, call, actor);
    if (result->state == AREG_CALL_PAUSED || call->is_inner)
        return;
    const unsigned call_count = actor->job == QUEUE ? 3 : actor->job == LOCK ? 2 : 1;
    actor->is_busy = false;
    actor->token = result->token;
    const bool has_failed = result->error && !(actor->job == GET && result->error == AREG_ENOTFOUND);
    actor->failed_count += has_failed;
    actor->call_index = has_failed ? 0 : (actor->call_index + 1) % call_count;
    actor->done_count += !has_failed && actor->call_index == 0;
    transaction_unref(actor->txn);
    actor->txn = NULL;
}

static struct areg_call_request request_of(struct sim *sim, struct actor *actor)
{
    static const enum areg_call_kind kinds[][3] = {
        [INCREMENT] = {AREG_CALL_INCREMENT},
        [LOCK] = {AREG_CALL_LOCK_ACQUIRE, AREG_CALL_LOCK_RELEASE},
        [QUEUE] = {AREG_CALL_QUEUE_PUSH, AREG_CALL_QUEUE_TAKE, AREG_CALL_QUEUE_FINISH},
        [APPEND] = {AREG_CALL_LOG_APPEND},
        [TRANSFER] = {AREG_CALL_TRANSACT},
        [GET] = {AREG_CALL_GET},
        [PUT] = {AREG_CALL_PUT},
        [WIDE_READ] = {AREG_CALL_TRANSACT},
        [COMMIT] = {AREG_CALL_TXN_COMMIT},
    };
    static const struct areg_record record = {.data = "r", .data_bytes = 1};
    const struct stage *stage = actor->stage;
    const enum areg_call_kind kind = kinds[actor->job][actor->call_index];
    const unsigned count = stage->load.account_count;
    CHECK(count >= 2);
    const uint64_t first = random_below(&sim->random, count);
    for (unsigned i = 0; i < count; i++)
        actor->keys[i] = account(stage, (first + i) % count);
    actor->keys[1] = actor->job == TRANSFER ? actor->keys[1 + random_below(&sim->random, count - 1)] : actor->keys[1];
    actor->attempt = 0;
    if (actor->job == COMMIT)
        assert_int_equal(transaction_create(NULL, (struct slice){0}, &actor->txn), AREG_OK);
    for (unsigned i = 0; actor->txn && i < (actor == &stage->actors[SLOW] ? count : 2); i++)
        put_account(actor->txn, actor->keys[i]);
    return (struct areg_call_request){.kind = kind,
                                      .key = call_is_txn(kind)   ? ""
                                             : actor->job == PUT ? actor->keys[0].key
                                                                 : "busy",
                                      .timeout_ms = stage->load.timeout_ms ? stage->load.timeout_ms : TIMEOUT_MS,
                                      .wait_ms = call_has(kind, CALL_WAITS) ? TIMEOUT_MS : 0,
                                      .lease_ms = 60000,
                                      .token = actor->token,
                                      .delta = 1,
                                      .records = &record,
                                      .record_count = 1,
                                      .txn = actor->txn};
}

static void begin_calls(struct stage *stage)
{
    static const struct call_subject subject = {.check = take_result};
    for (uint32_t i = 0; i <= stage->load.rival_count; i++) {
        struct actor *actor = &stage->actors[i];
        if (actor->is_busy || actor->job == JOB_NONE)
            continue;
        struct areg_call_request request = request_of(stage->calm.sim, actor);
        actor->is_busy = true;
        calls_begin_given(stage->calm.sim, i, &subject, actor, &request);
    }
}

/* ---------------------------------------------------------------- a run */

/* Another client's hold of the longest time, on the first hosts. */
static void hold(struct sim *sim, struct slice key, unsigned host_count)
{
    const struct request read = {.kind = MESSAGE_GET_DATA, .key = key, .hold = {1, UINT32_MAX, HOLD_MS_MAX}};
    for (uint32_t i = 0; i < host_count; i++)
        assert_false(replica_is_held(sim->hosts[i].replica, host_now(sim, i), &(struct grant){0}, &read));
}

static void set_up(struct stage *stage)
{
    const struct load *load = &stage->load;
    calm_init(&stage->calm, &(struct calm_options){.code = "rs:5,3",
                                                   .pool = SIM_POOL_DECIDED,
                                                   .is_transactional = true,
                                                   .has_transactions = true,
                                                   .client_count = 1 + load->rival_count,
                                                   .delay_min_ns = load->near_ns * 45 / 100,
                                                   .delay_max_ns = load->near_ns * 55 / 100});
    struct sim *sim = stage->calm.sim;
    sim->weather.reorders = false;
    sim->capacity.processing_ns = load->processing_ns;
    for (uint32_t i = 0; i < sim->host_count; i++) {
        link_of(sim, SLOW, i)->slowness = (uint32_t)(16 * (load->slow_ns + i * load->skew_ns) / load->near_ns);
        sim->hosts[i].disk_min_ns = sim->hosts[i].disk_max_ns = load->near_ns / 2;
    }
    for (unsigned i = 0; i < WIDE_COUNT; i++)
        snprintf(stage->accounts[i], sizeof stage->accounts[i], "account/%u", i);
    for (unsigned i = 0; i <= load->rival_count; i++)
        stage->actors[i] = (struct actor){.stage = stage, .job = i == SLOW ? load->slow_job : load->rival_job};
    hold(sim, slice_borrow(stage->accounts[0], strlen(stage->accounts[0])), load->held_count);
    sim->clients[SLOW].access.grant.role = load->has_no_holds ? ROLE_WRITE : ROLE_OPEN;
    assert_null(
        grant_set(&sim->clients[SLOW].access.grant, &(struct grant_limits){.has_no_holds = load->has_no_holds}));
    if (load->has_outage)
        calm_crash_host(&stage->calm, sim->host_count - 1);
}

static struct counts run(struct load load)
{
    struct stage *stage = calls_allocate(sizeof *stage);
    stage->load = load;
    set_up(stage);
    struct sim *sim = stage->calm.sim;
    const uint64_t end_ns = sim->now_ns + load.run_ns;
    do
        begin_calls(stage);
    while (!sim->is_broken && sim_step(sim, end_ns));
    assert_string_equal(stage->calm.report.why, "");
    struct counts counts = {.slow = stage->actors[SLOW].done_count};
    for (unsigned i = 0; i <= load.rival_count; i++) {
        counts.rivals += i == SLOW ? 0 : stage->actors[i].done_count;
        counts.failed += stage->actors[i].failed_count;
        counts.message_count += client_counters(sim->clients[i].engine)->messages_sent;
        transaction_unref(stage->actors[i].txn);
    }
    sim_destroy(sim);
    free(stage);
    return counts;
}

/* ---------------------------------------------------------------- tests */

/*
 * Returns whether the slow client gets a tenth of what it gets alone, and the rivals a third. If its links differ, a
 * twelfth is enough: then each of its calls also loses time in an overrun read.
 */
static bool is_fair(struct load load)
{
    struct load slow_alone = load;
    struct load rivals_alone = load;
    slow_alone.rival_count = 0;
    rivals_alone.slow_job = JOB_NONE;
    rivals_alone.run_ns /= 4;
    const unsigned slow_count = run(slow_alone).slow;
    const unsigned rival_count = 4 * run(rivals_alone).rivals;
    const struct counts both = run(load);
    printf("  %-9s %3u ms, %u rivals: slow %2u of %2u, rivals %4u of %4u, %u failed\n", job_names[load.slow_job],
           (unsigned)(load.slow_ns / MS), load.rival_count, both.slow, slow_count, both.rivals, rival_count,
           both.failed);
    return (load.skew_ns ? 12 : 10) * both.slow >= slow_count && 3 * both.rivals >= rival_count;
}

static void a_slow_client_gets_a_tenth_and_its_rivals_keep_a_third(void **)
{
    unsigned unfair_count = 0;
    for (unsigned i = 0; i < 4 * (TRANSFER + 1); i++) {
        const enum job job = (enum job)(i / 4);
        const uint64_t slow_ns = (i & 2 ? 100 : 20) * MS;
        unfair_count += !is_fair((struct load){.slow_job = job,
                                               .rival_job = job,
                                               .rival_count = i & 1 ? 8 : 1,
                                               .account_count = 2,
                                               .slow_ns = slow_ns,
                                               .near_ns = i % 4 == 3 ? slow_ns / 20 : slow_ns / 10,
                                               .run_ns = (job == QUEUE               ? 300
                                                          : i & 1 || job == TRANSFER ? 100
                                                                                     : 50) *
                                                         slow_ns});
    }
    assert_int_equal(unfair_count, 0);
}

/* These rivals write more often in one round trip than the hosts keep entries. */
static void a_slow_client_gets_its_share_beside_rivals_that_overrun_its_reads(void **)
{
    unsigned unfair_count = 0;
    for (unsigned i = 0; i < 2 * (GET + 1); i++) {
        const enum job job = (enum job)(i / 2);
        unfair_count += !is_fair((struct load){.slow_job = job,
                                               .rival_job = job == GET ? INCREMENT : job,
                                               .rival_count = 1,
                                               .account_count = 2,
                                               .slow_ns = 20 * MS,
                                               .near_ns = 400 * US,
                                               .skew_ns = i & 1 ? 4 * MS : 0,
                                               .run_ns = (job == QUEUE || job == LOCK ? 6 : 2) * SECOND});
    }
    assert_int_equal(unfair_count, 0);
}

static void a_key_without_holds_takes_no_time_from_a_writer_and_its_reads_still_end(void **)
{
    struct load load = {.slow_job = JOB_NONE,
                        .rival_job = INCREMENT,
                        .rival_count = 1,
                        .account_count = 2,
                        .slow_ns = 40 * MS,
                        .near_ns = MS,
                        .skew_ns = 20 * MS,
                        .run_ns = 3 * SECOND};
    const unsigned alone_count = run(load).rivals;
    for (unsigned i = 0; i < 4; i++) {
        load.slow_job = i / 2 ? INCREMENT : GET;
        load.has_no_holds = i % 2;
        const struct counts counts = run(load);
        printf("  %-9s %s holds: slow %u, rival %4u of %4u\n", job_names[load.slow_job], i % 2 ? "without" : "with",
               counts.slow, counts.rivals, alone_count);
        assert_int_equal(100 * counts.rivals >= 97 * alone_count, load.has_no_holds);
        assert_true(counts.slow > 0 || (load.slow_job == INCREMENT && load.has_no_holds));
    }
}

static void a_slow_read_in_a_plain_pool_does_not_chase_a_fast_writer(void **)
{
    const char *const codes[] = {"rs:5,3", "repl:3", "ec:3+2"};
    for (unsigned i = 0; i < 6; i++) {
        const unsigned skew = i % 2 * 25; /* in round trips of the writer, from host to host */
        struct calm calm;
        calm_init(&calm, &(struct calm_options){.code = codes[i / 2],
                                                .pool = SIM_POOL_PLAIN,
                                                .client_count = 2,
                                                .has_repairs = skew > 0, /* so that the hosts have workers */
                                                .delay_min_ns = 97 * US,
                                                .delay_max_ns = 103 * US});
        calm.sim->weather.reorders = false;
        for (uint32_t host = 0; host < calm.sim->host_count; host++)
            link_of(calm.sim, SLOW, host)->slowness = 16 * (100 + host * skew);
        for (unsigned count = 0; count < 10; count++) {
            calm_do(&calm, 1, CLIENT_PUT, 0, 8);
            const uint32_t get = calm_begin(&calm, SLOW, CLIENT_GET, 0, 0);
            for (const uint64_t end_ns = calm.sim->now_ns + 2 * SECOND; !calm.sim->ops[get].has_ended;) {
                assert_true(calm.sim->now_ns < end_ns);
                calm_do(&calm, 1, CLIENT_PUT, 0, 8);
            }
            assert_int_equal(calm.sim->ops[get].error, AREG_OK);
        }
        calm_fini(&calm);
    }
}

static void a_read_of_128_busy_keys_ends_within_its_timeout(void **)
{
    for (unsigned i = 0; i < 4; i++) {
        const uint64_t slow_ns = (i & 2 ? 100 : 20) * MS;
        const struct counts counts = run((struct load){.slow_job = WIDE_READ,
                                                       .rival_job = i & 1 ? TRANSFER : PUT,
                                                       .rival_count = 8,
                                                       .account_count = WIDE_COUNT,
                                                       .slow_ns = slow_ns,
                                                       .near_ns = slow_ns / 10,
                                                       .run_ns = u64_min(100 * slow_ns, TIMEOUT_MS * MS)});
        assert_true(counts.slow >= 1);
        assert_int_equal(counts.failed, 0);
    }
}

/* The only writer cannot have a conflict. */
static void a_commit_that_meets_a_hold_locks_again(void **)
{
    const struct counts counts = run((struct load){.slow_job = WIDE_READ,
                                                   .rival_job = COMMIT,
                                                   .rival_count = 1,
                                                   .account_count = WIDE_COUNT,
                                                   .slow_ns = 20 * MS,
                                                   .near_ns = 2 * MS,
                                                   .run_ns = 2 * SECOND});
    assert_true(counts.slow >= 1);
    assert_int_equal(counts.failed, 0);
}

static void a_commit_ignores_a_hold_after_half_of_its_timeout_also_in_an_outage(void **)
{
    for (unsigned i = 0; i < 2; i++) {
        const struct counts counts = run((struct load){.slow_job = COMMIT,
                                                       .account_count = 2,
                                                       .slow_ns = 2 * MS,
                                                       .near_ns = 2 * MS,
                                                       .run_ns = 1100 * MS,
                                                       .timeout_ms = 1000,
                                                       .held_count = i ? 1 : 5,
                                                       .has_outage = i});
        assert_true(counts.slow >= 1);
        assert_int_equal(counts.failed, 0);
    }
}

static void a_write_waits_for_a_hold_unless_a_renewal_or_a_holder_is_behind_it(void **)
{
    const struct hold_use uses[] = {{0}, {.passes = true}, {.id = 1}};
    for (unsigned i = 0; i < 3; i++) {
        struct calm calm;
        calm_init(&calm, &(struct calm_options){.code = "repl:3", .pool = SIM_POOL_DECIDED});
        const struct client *engine = calm.sim->clients[0].engine;
        const uint64_t begin_ns = calm.sim->now_ns;
        calm_begin(&calm, 0, CLIENT_PUT, 0, 8);
        const uint32_t second = calm_begin(&calm, 0, CLIENT_PUT, 0, 8);
        for (uint32_t slot = 0; slot < engine->slot_count; slot++) {
            struct operation *operation = engine->operations[slot];
            if (operation->state == OP_WAITING && operation->is_queued) {
                operation->hold = uses[i];
                hold(calm.sim, operation->key, 3);
            }
        }
        assert_int_equal(calm_await(&calm, second)->error, AREG_OK);
        assert_int_equal(calm.sim->now_ns - begin_ns > 100 * MS, i == 0);
        calm_fini(&calm);
    }
}

static void the_read_of_a_renewal_waits_for_a_hold_only_as_long_as_one_try(void **)
{
    static struct operation operation;
    const struct client_op get = {.deadline_ns = 10 * SECOND, .access.hold = {.id = 1, .time_ms = 40, .passes = true}};
    key_holds_submit(&operation, &get, SECOND);
    assert_int_equal(operation.hold.wait_end_ns, SECOND + 10 * MS);
}

/* Returns whether the next try asks for holds. */
static bool loses_after(struct machine *machine, uint64_t try_ns)
{
    machine->time.now_ns += try_ns;
    return starving_note_loss(machine, machine->time.now_ns - try_ns);
}

static void a_transaction_that_loses_early_and_late_gets_holds_that_outlast_its_work(void **)
{
    static struct machine machine;
    char transact; /* only its presence counts */
    const struct machine fresh = {.transact = (void *)&transact, .request.timeout_ms = TIMEOUT_MS};
    machine = fresh;
    assert_false(loses_after(&machine, MS / 2) || loses_after(&machine, 400 * MS));
    assert_true(loses_after(&machine, 400 * MS));
    machine = fresh;
    assert_true(!loses_after(&machine, 40 * MS) && loses_after(&machine, 40 * MS) && loses_after(&machine, 400 * MS));
    assert_in_range(machine.starving.hold.time_ms, 600, 1000);
}

static void one_commit_of_128_keys_succeeds_at_150_ms(void **)
{
    const struct counts counts = run((struct load){.slow_job = COMMIT,
                                                   .account_count = WIDE_COUNT,
                                                   .slow_ns = 150 * MS,
                                                   .near_ns = MS,
                                                   .run_ns = TIMEOUT_MS * MS});
    assert_true(counts.slow >= 1);
    assert_int_equal(counts.failed, 0);
}

static uint64_t count_messages_of_a_transfer(unsigned writer_count)
{
    const struct counts counts = run((struct load){.slow_job = JOB_NONE,
                                                   .rival_job = TRANSFER,
                                                   .rival_count = writer_count,
                                                   .account_count = 20,
                                                   .slow_ns = MS,
                                                   .near_ns = 200 * US,
                                                   .run_ns = SECOND / 2,
                                                   .processing_ns = 60 * US});
    printf("  %2u writers: %u transfers, %u messages\n", writer_count, counts.rivals, (unsigned)counts.message_count);
    assert_true(counts.rivals > 0 && counts.failed == 0);
    return counts.message_count / counts.rivals;
}

static void contention_at_most_doubles_the_messages_of_a_transfer(void **)
{
    assert_true(count_messages_of_a_transfer(32) <= 2 * count_messages_of_a_transfer(1));
}

static void calls_and_transactions_with_holds_are_right_under_random_faults(void **)
{
    const struct sim_options options = {.seed = search_seed(),
                                        .pool = SIM_POOL_DECIDED,
                                        .is_transactional = true,
                                        .has_ttls = true,
                                        .roles = SIM_ROLES_ANY,
                                        .calls = SIM_CALLS_ON,
                                        .transactions = SIM_CALLS_ON,
                                        .has_early_holds = true,
                                        .client_count = 5,
                                        .op_count = 100};
    plant_assert_none_found(&options, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_client_gets_a_tenth_and_its_rivals_keep_a_third),
        cmocka_unit_test(a_slow_client_gets_its_share_beside_rivals_that_overrun_its_reads),
        cmocka_unit_test(a_key_without_holds_takes_no_time_from_a_writer_and_its_reads_still_end),
        cmocka_unit_test(a_slow_read_in_a_plain_pool_does_not_chase_a_fast_writer),
        cmocka_unit_test(a_read_of_128_busy_keys_ends_within_its_timeout),
        cmocka_unit_test(a_commit_that_meets_a_hold_locks_again),
        cmocka_unit_test(a_commit_ignores_a_hold_after_half_of_its_timeout_also_in_an_outage),
        cmocka_unit_test(a_write_waits_for_a_hold_unless_a_renewal_or_a_holder_is_behind_it),
        cmocka_unit_test(the_read_of_a_renewal_waits_for_a_hold_only_as_long_as_one_try),
        cmocka_unit_test(a_transaction_that_loses_early_and_late_gets_holds_that_outlast_its_work),
        cmocka_unit_test(one_commit_of_128_keys_succeeds_at_150_ms),
        cmocka_unit_test(contention_at_most_doubles_the_messages_of_a_transfer),
        cmocka_unit_test(calls_and_transactions_with_holds_are_right_under_random_faults),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
