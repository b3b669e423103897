/*
 * The writer against a scripted replica and store, both defined in this file. No reply may precede its commit, and a
 * failure may affect only the requests that it has to.
 */
#include "server/daemon/writer.h"

#include "core/os/clock.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- the script, and those who follow it */

enum { ATTEMPT_COUNT_MAX = 16, OP_COUNT_MAX = 64 };

struct store_txn {
    int unused;
};

struct replica {
    uint64_t wake_ns;
};

struct peer {
    int unused;
};
static struct peer somebody;

/** What happens in each transaction, in order; the last one repeats. */
static struct {
    struct done_queue *done;
    struct store_txn txn;
    enum areg_error commits[ATTEMPT_COUNT_MAX]; /* AREG_OK where nothing is said */
    enum areg_error writes[OP_COUNT_MAX];       /* of each op, whenever it is tried */
    enum areg_error ticks[ATTEMPT_COUNT_MAX];
    enum reply_status statuses[OP_COUNT_MAX];
    unsigned begin_count;
    unsigned tick_count;
    unsigned commit_count;
    unsigned abort_count;
    unsigned settled_count;
    unsigned settled_true_count;
    unsigned written_count[OP_COUNT_MAX]; /* by committed transactions */
    unsigned pending_count[OP_COUNT_MAX];
    uint8_t replied[OP_COUNT_MAX];
    unsigned ended_count; /* requests that somebody waited for */
    bool was_early;       /* a reply was out before its commit */
    unsigned lazy_count;  /* of the commits */
    atomic_uint failed_count;
    enum areg_error failed_error;
} script;

enum areg_error store_begin(struct store *store, enum store_mode mode, struct store_txn **txn)
{
    (void)store;
    assert_int_equal(mode, STORE_WRITE);
    memset(script.pending_count, 0, sizeof script.pending_count);
    script.begin_count++;
    *txn = &script.txn;
    return AREG_OK;
}

/** Take what the writer has done, and note the statuses of its replies by op; 255 where there is none. */
static void note_replies(void)
{
    struct job *jobs;
    struct delivery *deliveries;
    done_queue_take(script.done, &jobs, &deliveries);
    for (const struct delivery *delivery = deliveries; delivery; delivery = delivery->next) {
        struct packet packet;
        struct packet_reader reader;
        struct reply reply;
        uint32_t version;
        assert_ptr_equal(delivery->to, &somebody);
        packet_take(delivery->replies, &packet);
        assert_int_equal(packet_open(&reader, &packet, &version), AREG_OK);
        while (packet_next_reply(&reader, &reply) == AREG_OK) {
            assert_int_equal(script.replied[reply.op], 255);
            script.replied[reply.op] = (uint8_t)reply.status;
        }
        packet_fini(&packet);
    }
    for (const struct job *job = jobs; job; job = job->next)
        script.ended_count += job->awaited_count;
    deliveries_destroy(deliveries);
    jobs_destroy(jobs);
}

enum areg_error store_commit(struct store_txn *txn)
{
    assert_ptr_equal(txn, &script.txn);
    note_replies();
    for (unsigned i = 0; i < OP_COUNT_MAX; i++)
        script.was_early |= script.pending_count[i] > 0 && script.replied[i] != 255;
    const enum areg_error error = script.commits[script.commit_count++];
    for (unsigned i = 0; error == AREG_OK && i < OP_COUNT_MAX; i++)
        script.written_count[i] += script.pending_count[i];
    return error;
}

enum areg_error store_commit_lazily(struct store_txn *txn)
{
    script.lazy_count++;
    return store_commit(txn);
}

void store_abort(struct store_txn *txn)
{
    assert_ptr_equal(txn, &script.txn);
    script.abort_count++;
}

enum areg_error replica_write(struct replica *replica, struct store_txn *txn, uint64_t now_ns,
                              const struct request *request, struct reply *reply, bool *has_reply)
{
    (void)replica;
    (void)now_ns;
    assert_ptr_equal(txn, &script.txn);
    *reply = (struct reply){.kind = request->kind, .op = request->op, .status = script.statuses[request->op]};
    *has_reply = request->kind != MESSAGE_CONFIRM;
    script.pending_count[request->op]++;
    return script.writes[request->op];
}

enum areg_error replica_tick(struct replica *replica, struct store_txn *txn, uint64_t now_ns)
{
    (void)txn;
    (void)now_ns;
    const enum areg_error error = script.ticks[script.tick_count++];
    if (error == AREG_OK)
        replica->wake_ns = UINT64_MAX;
    return error;
}

uint64_t replica_wake_ns(const struct replica *replica)
{
    return replica->wake_ns;
}

void replica_settle(struct replica *replica, bool is_committed)
{
    (void)replica;
    script.settled_count++;
    script.settled_true_count += is_committed;
}

bool replica_has_news_for_worker(const struct replica *replica)
{
    (void)replica;
    return false;
}

bool replica_has_hints(const struct replica *replica)
{
    (void)replica;
    return false;
}

bool replica_has_beaten(const struct replica *replica)
{
    (void)replica;
    return false;
}

bool replica_has_changed_configs(const struct replica *replica)
{
    (void)replica;
    return false;
}

enum areg_error host_publish_configs(struct host *host, struct store_txn *txn)
{
    (void)host, (void)txn;
    return AREG_OK;
}

void task_runner_wake(struct task_runner *runner)
{
    (void)runner;
}

struct suspects *replica_suspects(struct replica *replica)
{
    static struct suspects none;
    (void)replica;
    return &none;
}

void task_runner_nudge(struct task_runner *runner)
{
    (void)runner;
}

uint64_t replica_uncommitted_damage(const struct replica *replica)
{
    (void)replica;
    return 0;
}

bool replica_damage_note(const struct request *request, const struct reply *reply, struct request *note)
{
    (void)request, (void)reply, (void)note;
    return false;
}

void troubles_note_mark(struct troubles *troubles, uint64_t now_ns, const struct request *note)
{
    (void)troubles, (void)now_ns, (void)note;
}

void troubles_note_no_room(struct troubles *troubles, uint64_t now_ns, struct store *store, uint64_t fragment_bytes)
{
    (void)troubles, (void)now_ns, (void)store, (void)fragment_bytes;
}

void troubles_watch_room(struct troubles *troubles, struct store *store)
{
    (void)troubles, (void)store;
}

void troubles_note_damage(struct troubles *troubles, uint64_t now_ns, const struct request *request)
{
    (void)troubles, (void)now_ns, (void)request;
}

void troubles_note_other_incarnation(struct troubles *troubles, uint64_t now_ns, const struct registration *peer)
{
    (void)troubles, (void)now_ns, (void)peer;
}

struct heartbeat *heartbeat_lock(struct heartbeat_driver *driver)
{
    static struct heartbeat none;
    (void)driver;
    return &none;
}

void heartbeat_unlock(struct heartbeat_driver *driver)
{
    (void)driver;
}

void heartbeat_set_configs(struct heartbeat *heartbeat, struct config_snapshot *configs)
{
    (void)heartbeat, (void)configs;
}

bool heartbeat_driver_admits(struct heartbeat_driver *driver, const struct request *request)
{
    (void)driver, (void)request;
    return true;
}

struct reply fence_refusal(enum fence_state state, const struct request *request)
{
    return (struct reply){.kind = request->kind, .status = REPLY_BUSY, .fence = state};
}

void fence_note_write(struct fence *fence, const struct request *request, struct reply *reply)
{
    (void)fence, (void)request, (void)reply;
}

enum areg_error heartbeat_record(struct heartbeat *heartbeat, uint64_t now_ns, struct store_txn *txn, bool has_room)
{
    (void)heartbeat, (void)now_ns, (void)txn, (void)has_room;
    return AREG_OK;
}

void heartbeat_end_txn(struct heartbeat *heartbeat, uint64_t now_ns, bool is_committed)
{
    (void)heartbeat, (void)now_ns, (void)is_committed;
}

/** The process would end here; the thread does. */
void host_fail(const struct host *host, const char *doing, enum areg_error error)
{
    (void)host;
    (void)doing;
    script.failed_error = error;
    atomic_fetch_add(&script.failed_count, 1);
    pthread_exit(NULL);
}

/* ---------------------------------------------------------------- the stage */

struct stage {
    struct log log;
    struct replica replica;
    struct host host;
    struct work_queue *jobs;
    struct writer *writer;
    struct job *last_job;
    unsigned awaited_count;
};

static void stage_open(struct stage *stage)
{
    memset(&script, 0, sizeof script);
    memset(script.replied, 255, sizeof script.replied);
    *stage = (struct stage){.log = {.level = LOG_ERROR}, .replica = {.wake_ns = UINT64_MAX}};
    stage->host = (struct host){.log = &stage->log, .replica = &stage->replica};
    stage->jobs = work_queue_create(QUEUE_MESSAGE_COUNT_MAX, MEMORY_BYTES_MIN);
    script.done = done_queue_create();
}

/** All jobs are offered before the writer starts, so they make one batch. */
static void stage_offer(struct stage *stage, const struct request *requests, unsigned count)
{
    struct packet packet = {.header = slice_copy(slice_borrow("h", 1))};
    struct job *job = job_create(&somebody, &packet, requests, count, clock_now_ns());
    assert_true(work_queue_offer(stage->jobs, job));
    stage->last_job = job;
    stage->awaited_count += job->awaited_count;
    packet_fini(&packet);
}

static void ignore(void *arg)
{
    (void)arg;
}

static void stage_start(struct stage *stage)
{
    const struct writer_options options = {
        .host = &stage->host, .jobs = stage->jobs, .done = script.done, .notify = ignore};
    assert_int_equal(writer_start(&stage->writer, &options), AREG_OK);
}

static void stage_run(struct stage *stage)
{
    stage_start(stage);
    work_queue_close(stage->jobs);
}

/** More jobs may follow, in batches of their own. */
static void stage_run_one_batch(struct stage *stage)
{
    struct writer_figures figures = {0};
    stage_start(stage);
    while (figures.batch_count == 0)
        writer_figures(stage->writer, &figures);
}

/** End the writer, and read what it answered. */
static void stage_finish(struct stage *stage, uint8_t statuses[OP_COUNT_MAX])
{
    writer_join(stage->writer);
    note_replies();
    memcpy(statuses, script.replied, sizeof script.replied);
    work_queue_destroy(stage->jobs);
    done_queue_destroy(script.done);
    assert_false(script.was_early);
    if (atomic_load(&script.failed_count) == 0)
        assert_int_equal(script.ended_count, stage->awaited_count);
    assert_int_equal(script.settled_count, script.begin_count);
    assert_int_equal(script.commit_count + script.abort_count, script.begin_count);
}

static struct request put(uint64_t op)
{
    return (struct request){.kind = MESSAGE_PUT_DATA, .op = op};
}

static struct request tombstone(uint64_t op)
{
    return (struct request){.kind = MESSAGE_PUT_DATA, .op = op, .put_data.entry.flags = ENTRY_TOMBSTONE};
}

static struct request confirm(uint64_t op)
{
    return (struct request){.kind = MESSAGE_CONFIRM, .op = op};
}

/** Ops 1 and 2 are puts of values, 3 a delete, 4 a confirmation. */
static void stage_offer_four(struct stage *stage)
{
    const struct request requests[] = {put(1), put(2), tombstone(3), confirm(4)};
    stage_offer(stage, requests, 4);
}

/* ---------------------------------------------------------------- cases */

static void a_batch_is_one_transaction_and_then_its_replies(void **)
{
    struct stage stage;
    uint8_t statuses[OP_COUNT_MAX];
    stage_open(&stage);
    for (unsigned i = 0; i < 10; i++) {
        const struct request requests[] = {put(2 * i), confirm(2 * i + 1)};
        stage_offer(&stage, requests, 2);
    }
    script.statuses[6] = REPLY_INVALID;
    stage_run(&stage);
    stage_finish(&stage, statuses);
    assert_int_equal(script.begin_count, 1);
    assert_int_equal(script.settled_true_count, 1);
    for (unsigned i = 0; i < 20; i++) {
        assert_int_equal(script.written_count[i], 1);
        assert_int_equal(statuses[i], i % 2 ? 255 : i == 6 ? REPLY_INVALID : REPLY_OK);
    }
}

static void only_a_batch_that_nobody_waits_for_is_committed_lazily(void **)
{
    for (unsigned count = 1; count <= 2; count++) {
        struct stage stage;
        uint8_t statuses[OP_COUNT_MAX];
        stage_open(&stage);
        stage_offer(&stage, (const struct request[]){confirm(1), put(2)}, count);
        stage_run(&stage);
        stage_finish(&stage, statuses);
        assert_int_equal(script.commit_count, 1);
        assert_int_equal(script.lazy_count, count == 1);
    }
}

static void when_the_disk_is_full_deletes_and_confirmations_still_get_through(void **)
{
    struct stage stage;
    uint8_t statuses[OP_COUNT_MAX];
    stage_open(&stage);
    stage_offer_four(&stage);
    script.commits[0] = AREG_EFULL;
    stage_run(&stage);
    stage_finish(&stage, statuses);
    assert_int_equal(script.begin_count, 2);
    assert_int_equal(statuses[1], REPLY_FULL);
    assert_int_equal(statuses[2], REPLY_FULL);
    assert_int_equal(statuses[3], REPLY_OK);
    assert_int_equal(script.written_count[1] + script.written_count[2], 0);
    assert_int_equal(script.written_count[3], 1);
    assert_int_equal(script.written_count[4], 1);
}

static void when_the_disk_is_full_only_claims_that_need_room_are_refused(void **)
{
    struct stage stage;
    uint8_t statuses[OP_COUNT_MAX];
    stage_open(&stage);
    const struct request claims[] = {{.kind = MESSAGE_CLAIM, .op = 1, .claim.needed_bytes = 1},
                                     {.kind = MESSAGE_CLAIM, .op = 2}};
    stage_offer(&stage, claims, 2);
    script.commits[0] = AREG_EFULL;
    stage_run(&stage);
    stage_finish(&stage, statuses);
    assert_int_equal(statuses[1], REPLY_FULL);
    assert_int_equal(script.written_count[1], 0);
    assert_int_equal(statuses[2], REPLY_OK);
}

static void when_nothing_gets_through_all_puts_are_told(void **)
{
    struct stage stage;
    uint8_t statuses[OP_COUNT_MAX];
    stage_open(&stage);
    stage_offer_four(&stage);
    script.writes[2] = AREG_EFULL; /* a transaction that outgrows the store half-way, */
    script.commits[0] = AREG_EFULL;
    stage_run(&stage);
    stage_finish(&stage, statuses);
    assert_int_equal(script.begin_count, 2);
    assert_int_equal(script.abort_count, 1);
    for (unsigned op = 1; op <= 3; op++)
        assert_int_equal(statuses[op], REPLY_FULL);
    assert_int_equal(statuses[4], 255);
    for (unsigned op = 1; op <= 4; op++)
        assert_int_equal(script.written_count[op], 0);
}

static void damaged_records_cost_only_their_own_requests(void **)
{
    struct stage stage;
    uint8_t statuses[OP_COUNT_MAX];
    stage_open(&stage);
    stage_offer_four(&stage);
    const struct request more[] = {put(5), put(6)};
    stage_offer(&stage, more, 2);
    script.writes[1] = AREG_ECORRUPT;
    script.writes[4] = AREG_ECORRUPT;
    script.writes[6] = AREG_ECORRUPT;
    stage_run(&stage);
    stage_finish(&stage, statuses);
    assert_int_equal(script.begin_count, 4);
    for (unsigned op = 1; op <= 6; op++) {
        const bool is_lost = op == 1 || op == 4 || op == 6;
        assert_int_equal(statuses[op], is_lost ? 255 : REPLY_OK);
        assert_int_equal(script.written_count[op], !is_lost);
    }
}

static void a_disk_that_fails_ends_the_host_without_a_reply(void **)
{
    static const struct {
        enum areg_error of_write;
        enum areg_error of_commit;
        enum areg_error expected;
    } CASES[] = {
        {AREG_OK, AREG_EIO, AREG_EIO},
        {AREG_EIO, AREG_OK, AREG_EIO},
        {AREG_OK, AREG_ECORRUPT, AREG_ECORRUPT},
    };
    for (unsigned i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        struct stage stage;
        uint8_t statuses[OP_COUNT_MAX];
        stage_open(&stage);
        stage_offer_four(&stage);
        script.writes[3] = CASES[i].of_write;
        script.commits[0] = CASES[i].of_commit;
        stage_run(&stage);
        stage_finish(&stage, statuses);
        job_destroy(stage.last_job); /* the thread ended in the middle of it */
        assert_int_equal(atomic_load(&script.failed_count), 1);
        assert_int_equal(script.failed_error, CASES[i].expected);
        for (unsigned op = 0; op < OP_COUNT_MAX; op++)
            assert_int_equal(statuses[op], 255);
    }
}

static void without_memory_a_batch_is_dropped_and_the_host_goes_on(void **)
{
    struct stage stage;
    uint8_t statuses[OP_COUNT_MAX];
    stage_open(&stage);
    stage_offer_four(&stage);
    script.writes[2] = AREG_ENOMEM;
    stage_run(&stage);
    stage_finish(&stage, statuses);
    assert_int_equal(atomic_load(&script.failed_count), 0);
    assert_int_equal(script.settled_true_count, 0);
    for (unsigned op = 0; op < OP_COUNT_MAX; op++)
        assert_int_equal(statuses[op], 255);
}

static void sweeping_rides_with_puts_and_comes_by_itself(void **)
{
    struct stage stage;
    uint8_t statuses[OP_COUNT_MAX];
    stage_open(&stage);
    stage.replica.wake_ns = 1;
    stage_offer_four(&stage);
    stage_run(&stage);
    stage_finish(&stage, statuses);
    assert_int_equal(script.tick_count, 1);
    assert_int_equal(script.begin_count, 1);

    /* Alone: there is nothing else that the writer could be waiting for. */
    stage_open(&stage);
    stage.replica.wake_ns = clock_now_ns() + 1000000;
    stage_start(&stage);
    struct writer_figures figures = {0};
    for (const uint64_t end_ns = clock_now_ns() + UINT64_C(10000000000); figures.sweep_count == 0;) {
        assert_true(clock_now_ns() < end_ns);
        writer_figures(stage.writer, &figures);
        sched_yield();
    }
    work_queue_close(stage.jobs);
    stage_finish(&stage, statuses);
    assert_int_equal(script.tick_count, 1);
}

static void a_sweep_without_room_is_not_tried_again_and_again(void **)
{
    struct stage stage;
    uint8_t statuses[OP_COUNT_MAX];
    stage_open(&stage);
    stage.replica.wake_ns = 1;
    script.ticks[0] = script.ticks[1] = AREG_EFULL;
    const struct request first = put(1);
    stage_offer(&stage, &first, 1);
    stage_run_one_batch(&stage);
    const struct request second = put(2);
    stage_offer(&stage, &second, 1);
    work_queue_close(stage.jobs);
    stage_finish(&stage, statuses);
    assert_int_equal(script.tick_count, 2);
    assert_int_equal(statuses[1], REPLY_FULL);
    assert_int_equal(statuses[2], REPLY_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_batch_is_one_transaction_and_then_its_replies),
        cmocka_unit_test(only_a_batch_that_nobody_waits_for_is_committed_lazily),
        cmocka_unit_test(when_the_disk_is_full_deletes_and_confirmations_still_get_through),
        cmocka_unit_test(when_the_disk_is_full_only_claims_that_need_room_are_refused),
        cmocka_unit_test(when_nothing_gets_through_all_puts_are_told),
        cmocka_unit_test(damaged_records_cost_only_their_own_requests),
        cmocka_unit_test(a_disk_that_fails_ends_the_host_without_a_reply),
        cmocka_unit_test(without_memory_a_batch_is_dropped_and_the_host_goes_on),
        cmocka_unit_test(sweeping_rides_with_puts_and_comes_by_itself),
        cmocka_unit_test(a_sweep_without_room_is_not_tried_again_and_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
