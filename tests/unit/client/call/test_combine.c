/*
 * Combined writes: the calls of one handle on registers in memory. Each test chooses the outcomes of the puts.
 */
#include "client/call/combine.h"

#include "client/log/log.h"
#include "client/log/part.h"
#include "core/base/time_units.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { CALL_COUNT_MAX = 600, CELL_COUNT_MAX = 64, TIMEOUT_MS = 5000, PART_BYTES = 2000, INLINE_BYTES = 500 };

struct cell {
    struct slice key;
    struct slice value; /* empty: none */
    struct tag tag;
};

static struct world {
    struct machine_time time;
    struct cell cells[CELL_COUNT_MAX]; /* the first one has the calls' key */
    unsigned cell_count;
    struct machine calls[CALL_COUNT_MAX]; /* the first one that has not ended has the turn */
    unsigned call_count;
    struct client_op op; /* the last one that was submitted; its value is counted */
    unsigned put_count;  /* on the calls' key */
    unsigned ended_count;
    unsigned cancel_count;
} world;

static const char filler[AREG_JOB_BYTES_MAX];

/* ---------------------------------------------------------------- registers */

static struct cell *cell_of(struct slice key)
{
    for (unsigned i = 0; i < world.cell_count; i++)
        if (slice_equal(world.cells[i].key, key))
            return &world.cells[i];
    assert_true(world.cell_count < CELL_COUNT_MAX);
    world.cells[world.cell_count] = (struct cell){.key = slice_copy(key)};
    return &world.cells[world.cell_count++];
}

static void store(struct cell *cell, struct slice value, struct tag floor)
{
    slice_unref(&cell->value);
    cell->value = slice_copy(value);
    cell->tag = (struct tag){tag_max(cell->tag, floor).z + 1, 1};
}

static void store_text(const char *text)
{
    store(world.cells, slice_borrow(text, strlen(text)), TAG_ZERO);
}

static void assert_text(const char *text)
{
    assert_int_equal(world.cells->value.bytes, strlen(text));
    assert_memory_equal(world.cells->value.at, text, strlen(text));
}

static enum areg_error write_cell(struct cell *cell, const struct client_op *op)
{
    if (op->access.is_conditional && !tag_equal(op->access.expected_tag, cell->tag))
        return AREG_ESTALE;
    store(cell, op->access.value, op->access.tag_floor);
    return AREG_OK;
}

/* ---------------------------------------------------------------- the driver */

static struct machine *running_from(unsigned index)
{
    while (index < world.call_count && world.calls[index].step.kind == MACHINE_DONE)
        index++;
    return index < world.call_count ? &world.calls[index] : NULL;
}

static struct machine *running_after(const struct machine *machine)
{
    return running_from((unsigned)(machine - world.calls) + 1);
}

static bool submit(struct runner *runner, struct client *engine, struct submission *submission)
{
    (void)engine;
    struct machine *leader = runner->machine;
    struct machine *waiter = running_after(leader);
    while (waiter && combine_add(leader, waiter, world.time, &submission->op))
        waiter = running_after(waiter);
    slice_unref(&world.op.access.value);
    world.op = submission->op;
    world.op.key = cell_of(submission->op.key)->key;
    world.op.access.value = slice_ref(submission->op.access.value);
    world.put_count += world.op.kind == CLIENT_PUT && cell_of(world.op.key) == world.cells;
    submission->id = 1;
    return true;
}

static void count_cancel(struct runner *runner, uint64_t id)
{
    (void)runner;
    (void)id;
    world.cancel_count++;
}

static void count_ended(struct machine *follower)
{
    assert_int_equal(follower->result.state, AREG_CALL_ENDED);
    world.ended_count++;
}

static void check_heir(struct machine *leader, struct machine *heir)
{
    assert_ptr_equal(heir, running_after(leader));
    assert_int_equal(runner_slot_of(&heir->runner, 1), 0);
}

static struct machine *begin(struct areg_call_request request)
{
    static const struct combine_driver driver = {.ended = count_ended, .handed_over = check_heir};
    struct machine *machine = &world.calls[world.call_count++];
    const struct machine_options options = {.timeout_ms = TIMEOUT_MS,
                                            .random_seed = world.call_count,
                                            .log = {PART_BYTES, INLINE_BYTES},
                                            .combine = &driver};
    request.key = "k";
    request.key_bytes = 1;
    assert_int_equal(machine_init(machine, &request, &options, world.time), AREG_OK);
    machine->runner.driver = (struct runner_driver){.submit = submit, .cancel = count_cancel};
    return machine;
}

#define BEGIN(...) begin((struct areg_call_request){.kind = __VA_ARGS__})
#define ADD(...) BEGIN(AREG_CALL_INCREMENT, .delta = __VA_ARGS__)
#define PUSH(...) BEGIN(AREG_CALL_QUEUE_PUSH, .data = filler, .data_bytes = __VA_ARGS__)
#define PUSH_LONG(...) BEGIN(AREG_CALL_QUEUE_PUSH_LONG, .data = filler, .data_bytes = __VA_ARGS__)
#define APPEND(...) BEGIN(AREG_CALL_LOG_APPEND, .record_count = 1, .records = __VA_ARGS__)

static void pass_ms(uint64_t time_ms)
{
    world.time = (struct machine_time){world.time.now_ns + time_ms * MS, world.time.wall_ms + time_ms};
}

/* End the running operation so, whatever has become of the register. */
static void answer(enum areg_error error)
{
    const struct cell *cell = cell_of(world.op.key);
    struct client_done done = {.kind = world.op.kind, .error = error, .tag = cell->tag};
    if (world.op.kind == CLIENT_GET && !error) {
        done.piece_count = 1;
        done.pieces[0] = cell->value;
        done.value_bytes = (uint32_t)cell->value.bytes;
    }
    runner_take_slot(&running_from(0)->runner, world.time, 0, &done);
}

static void step(void)
{
    struct machine *machine = running_from(0);
    if (machine->step.kind == MACHINE_SLEEP) {
        world.time.now_ns = machine->step.until_ns;
        assert_true(runner_wake(&machine->runner, NULL, world.time));
    } else if (machine->step.kind == MACHINE_SUBMIT) {
        assert_true(runner_submit(&machine->runner, NULL, world.time));
    } else if (world.op.kind == CLIENT_GET) {
        answer(cell_of(world.op.key)->value.bytes > 0 ? AREG_OK : AREG_ENOTFOUND);
    } else {
        answer(write_cell(cell_of(world.op.key), &world.op));
    }
}

static void run_until_put(void)
{
    for (const unsigned put_count = world.put_count; world.put_count == put_count;)
        step();
}

/* Returns the number of puts on the calls' key since its last use. */
static unsigned run_all(void)
{
    while (running_from(0))
        step();
    const unsigned put_count = world.put_count;
    world.put_count = 0;
    return put_count;
}

static void cancel(struct machine *machine)
{
    if (machine_cancel(machine, world.time))
        runner_cancel(&machine->runner, NULL, world.time.now_ns);
}

static void assert_ended(const struct machine *machine, enum areg_error error)
{
    assert_int_equal(machine->result.state, AREG_CALL_ENDED);
    assert_int_equal(machine->result.error, error);
}

static void assert_sum(const struct machine *machine, int64_t sum)
{
    assert_ended(machine, AREG_OK);
    assert_int_equal(machine->result.sum, sum);
}

static void assert_position(const struct machine *machine, uint64_t position)
{
    assert_ended(machine, AREG_OK);
    assert_int_equal(machine->result.position, position);
}

static int reset(void **)
{
    for (unsigned i = 0; i < world.call_count; i++)
        machine_fini(&world.calls[i]);
    for (unsigned i = 0; i < world.cell_count; i++) {
        slice_unref(&world.cells[i].key);
        slice_unref(&world.cells[i].value);
    }
    slice_unref(&world.op.access.value);
    memset(&world, 0, sizeof world);
    world.time = (struct machine_time){1, 1000000};
    return 0;
}

static int prepare(void **state)
{
    reset(state);
    cell_of(slice_borrow("k", 1));
    return 0;
}

/* ---------------------------------------------------------------- counters */

static void increments_are_one_write_and_each_has_its_own_sum(void **)
{
    store_text("5");
    struct machine *calls[] = {ADD(1), ADD(10), ADD(-3)};
    assert_int_equal(run_all(), 1);
    assert_sum(calls[0], 6);
    assert_sum(calls[1], 16);
    assert_sum(calls[2], 13);
    assert_text("13");
    assert_int_equal(world.ended_count, 2);
}

static void a_write_has_a_limited_number_of_followers(void **)
{
    for (unsigned i = 0; i <= COMBINE_FOLLOWER_COUNT_MAX; i++)
        ADD(1);
    assert_int_equal(run_all(), 1);
    for (unsigned i = 0; i <= COMBINE_FOLLOWER_COUNT_MAX + 1; i++)
        ADD(1);
    assert_int_equal(run_all(), 2);
}

static void a_refusal_is_of_one_call_and_rests_on_its_own_read(void **)
{
    struct machine *calls[] = {ADD(1), ADD(INT64_MAX), ADD(1), ADD(1)};
    assert_int_equal(run_all(), 2);
    assert_ended(calls[1], AREG_EINVAL);
    assert_sum(calls[3], 3);

    store_text("0");
    ADD(1);
    const struct machine *large = ADD(INT64_MAX);
    run_until_put();
    store_text("-5");
    run_all();
    assert_sum(large, INT64_MAX - 4);
}

static void a_conflict_keeps_the_order_and_counts_nothing_twice(void **)
{
    struct machine *calls[] = {ADD(1), ADD(1), ADD(1)};
    run_until_put();
    store_text("100");
    assert_int_equal(run_all(), 2);
    for (unsigned i = 0; i < 3; i++)
        assert_sum(calls[i], 101 + i);
}

static void an_unknown_outcome_ends_all_increments(void **)
{
    struct machine *calls[] = {ADD(1), ADD(1)};
    run_until_put();
    answer(AREG_EMAYBE);
    assert_ended(calls[0], AREG_EMAYBE);
    assert_ended(calls[1], AREG_EMAYBE);
    assert_int_equal(calls[1]->result.sum, 0);
}

static void only_calls_of_one_kind_and_one_ttl_combine(void **)
{
    ADD(1, .ttl_ms = 7);
    ADD(1, .ttl_ms = 7);
    ADD(1);
    const struct machine *push = PUSH(1);
    run_until_put();
    assert_int_equal(world.op.access.ttl_ms, 7);
    run_until_put();
    assert_int_equal(world.op.access.ttl_ms, 0);
    assert_int_equal(run_all(), 2);
    assert_ended(push, AREG_EINVAL);
    assert_text("3");
}

static void after_full_hosts_each_call_tries_alone(void **)
{
    store_text("7");
    struct machine *calls[] = {ADD(1), ADD(1), ADD(1)};
    run_until_put();
    answer(AREG_EFULL);
    run_until_put();
    step();
    assert_sum(calls[0], 8);
    run_until_put();
    step();
    assert_sum(calls[1], 9);
    run_until_put();
    answer(AREG_EFULL);
    assert_ended(calls[2], AREG_EFULL);
    assert_text("9");
}

/* ---------------------------------------------------------------- calls that leave */

static void a_canceled_call_leaves_the_write_to_the_others(void **)
{
    struct machine *calls[] = {ADD(1), ADD(1), ADD(1), ADD(1), ADD(1), ADD(1)};
    cancel(calls[5]);
    assert_ended(calls[5], AREG_ECANCELED);
    run_until_put();
    for (unsigned i = 0; i < 3; i++) {
        struct machine *call = calls[(unsigned[]){3, 0, 1}[i]];
        cancel(call);
        assert_ended(call, AREG_EMAYBE);
    }
    assert_int_equal(run_all(), 1);
    assert_int_equal(world.cancel_count, 0);
    assert_sum(calls[2], 3);
    assert_sum(calls[4], 5);
}

static void an_heir_tries_again_without_the_calls_that_have_left(void **)
{
    struct machine *calls[] = {ADD(1000), ADD(1), ADD(1)};
    run_until_put();
    machine_abort(calls[0], world.time);
    assert_ended(calls[0], AREG_EMAYBE);
    store_text("10");
    assert_int_equal(run_all(), 2);
    assert_sum(calls[1], 11);
    assert_sum(calls[2], 12);
}

static void the_last_call_to_leave_cancels_the_write(void **)
{
    for (unsigned last = 0; last < 2; last++) {
        struct machine *calls[] = {ADD(1), ADD(1)};
        run_until_put();
        cancel(calls[!last]);
        cancel(calls[last]);
        assert_int_equal(world.cancel_count, last + 1);
        answer(AREG_ECANCELED);
        assert_ended(calls[last], AREG_ECANCELED);
    }
}

static void each_call_keeps_its_own_deadline(void **)
{
    struct machine *calls[] = {ADD(1, .timeout_ms = 20), ADD(1, .timeout_ms = 30), ADD(1, .timeout_ms = 90),
                               ADD(1, .timeout_ms = 10)};
    run_until_put();
    assert_int_equal(world.op.deadline_ns, world.time.now_ns + 90 * MS);
    for (unsigned i = 0; i < 3; i++) {
        struct machine *call = calls[(i + 3) % 4];
        assert_false(runner_wake(&call->runner, NULL, world.time));
        pass_ms(10);
        assert_int_equal(runner_wake_ns(&call->runner), world.time.now_ns);
        assert_true(runner_wake(&call->runner, NULL, world.time));
        assert_ended(call, AREG_EMAYBE);
        assert_non_null(strstr(call->result.detail, "timeout"));
    }
    assert_int_equal(runner_wake_ns(&calls[2]->runner), UINT64_MAX);
    assert_int_equal(run_all(), 1);
    assert_sum(calls[2], 3);
}

static void a_leader_without_followers_ends_the_write_at_its_deadline(void **)
{
    struct machine *calls[] = {ADD(1, .timeout_ms = 10), ADD(1, .timeout_ms = AREG_FOREVER)};
    run_until_put();
    cancel(calls[1]);
    pass_ms(10);
    assert_true(runner_wake(&calls[0]->runner, NULL, world.time));
    assert_false(runner_wake(&calls[0]->runner, NULL, world.time));
    assert_int_equal(world.cancel_count, 1);
    answer(AREG_ECANCELED);
    assert_ended(calls[0], AREG_EUNAVAIL);
}

static void a_call_that_is_late_already_is_not_written(void **)
{
    ADD(1);
    const struct machine *late = ADD(1, .timeout_ms = 10);
    pass_ms(10);
    run_until_put();
    step();
    assert_text("1");
    assert_int_equal(late->result.state, AREG_CALL_RUNNING);
}

/* ---------------------------------------------------------------- queues */

static uint64_t take_and_finish(void)
{
    const struct machine *take = BEGIN(AREG_CALL_QUEUE_TAKE, .lease_ms = TIMEOUT_MS);
    run_all();
    assert_ended(take, AREG_OK);
    BEGIN(AREG_CALL_QUEUE_FINISH, .token = take->result.token);
    run_all();
    return take->result.id;
}

static void ids_of_combined_pushes_do_not_repeat_after_a_delete(void **)
{
    struct machine *calls[] = {PUSH(1), PUSH(2), PUSH(3), PUSH(4), PUSH(5)};
    assert_int_equal(run_all(), 1);
    for (unsigned i = 1; i < 5; i++)
        assert_true(calls[i]->result.id > calls[i - 1]->result.id);
    assert_true(world.cells->tag.z >= calls[4]->result.id);
    BEGIN(AREG_CALL_QUEUE_DELETE);
    const struct machine *next = PUSH(1);
    run_all();
    assert_true(next->result.id > calls[4]->result.id);
}

static void a_full_queue_refuses_only_the_push_that_does_not_fit(void **)
{
    for (unsigned i = 0; i < AREG_QUEUE_BYTES_MAX / sizeof filler - 1; i++)
        PUSH(sizeof filler);
    const struct machine *large = PUSH(sizeof filler);
    const struct machine *small = PUSH(1);
    assert_int_equal(run_all(), 2);
    assert_ended(large, AREG_EFULL);
    assert_ended(small, AREG_OK);
}

static void a_take_neither_leads_nor_follows(void **)
{
    PUSH(1);
    const struct machine *take = BEGIN(AREG_CALL_QUEUE_TAKE, .lease_ms = TIMEOUT_MS);
    PUSH(1);
    assert_int_equal(run_all(), 3);
    assert_ended(take, AREG_OK);
}

static void a_delay_counts_from_the_write(void **)
{
    PUSH(1);
    PUSH(1, .delay_ms = 100);
    pass_ms(150);
    const struct machine *count = BEGIN(AREG_CALL_QUEUE_COUNT);
    assert_int_equal(run_all(), 1);
    assert_int_equal(count->result.taken_count, 1);
}

static void a_long_push_behind_a_short_one_begins_the_backlog(void **)
{
    struct stored_queue queue;
    PUSH(5000);
    PUSH_LONG(1);
    run_all();
    assert_true(stored_queue_decode(world.cells->value, &queue));
    assert_int_equal(queue.backlog.count, 1);
}

static void pushes_to_a_backlog_combine_and_keep_their_order(void **)
{
    enum { JOB_COUNT = 150, LARGE = 100 };
    for (unsigned i = 0; i < JOB_COUNT; i++)
        i % 2 ? PUSH(100) : PUSH_LONG(i == LARGE ? INLINE_BYTES + 1 : 100);
    assert_in_range(run_all(), 2, JOB_COUNT / 10);
    const struct machine *count = BEGIN(AREG_CALL_QUEUE_COUNT);
    run_all();
    assert_int_equal(count->result.waiting_count, JOB_COUNT);
    struct stored_queue queue;
    assert_true(stored_queue_decode(world.cells->value, &queue));
    assert_in_range(queue.backlog.count, JOB_COUNT - 40, JOB_COUNT - 20);
    for (unsigned i = 0; i < JOB_COUNT; i++) {
        assert_true(i == 0 || world.calls[i].result.id > world.calls[i - 1].result.id);
        assert_int_equal(take_and_finish(), world.calls[i].result.id);
    }
}

/* Another client may have sealed it. */
static void a_push_behind_a_delayed_one_leaves_a_full_head_as_it_is(void **)
{
    PUSH_LONG(5000);
    for (unsigned i = 0; i <= PART_BYTES / INLINE_BYTES - 1; i++)
        PUSH_LONG(INLINE_BYTES);
    run_all();
    PUSH(1, .delay_ms = 1000);
    PUSH(1, .delay_ms = 1000);
    PUSH(1);
    assert_int_equal(run_all(), 2);
    assert_int_equal(world.cell_count, 2);
    const struct machine *count = BEGIN(AREG_CALL_QUEUE_COUNT);
    run_all();
    assert_int_equal(count->result.taken_count, 2);
}

/* ---------------------------------------------------------------- logs */

static const uint64_t tags[] = {1, 2};
static const struct areg_record ones[] = {{.tags = &tags[0], .tag_count = 1}, {.tags = &tags[0], .tag_count = 1}};
static const struct areg_record two = {.tags = &tags[1], .tag_count = 1};
static const struct areg_record medium = {.data = filler, .data_bytes = INLINE_BYTES - 14}; /* a quarter of a part */
static const struct areg_record large = {.data = filler, .data_bytes = INLINE_BYTES + 1};

#define AFTER(position) .after = (&(const uint64_t){position})

static void assert_record_count(size_t count)
{
    const struct machine *read = BEGIN(AREG_CALL_LOG_NEXT);
    run_all();
    assert_ended(read, AREG_OK);
    assert_int_equal(read->result.count, count);
}

static void appends_are_one_write_and_each_has_its_own_position(void **)
{
    struct machine *calls[] = {APPEND(&two), BEGIN(AREG_CALL_LOG_APPEND, .records = ones, .record_count = 2),
                               APPEND(&two)};
    assert_int_equal(run_all(), 1);
    assert_position(calls[0], 1);
    assert_position(calls[1], 3);
    assert_position(calls[2], 4);
    assert_record_count(4);
}

static void a_condition_counts_the_records_of_the_same_write(void **)
{
    struct machine *calls[] = {APPEND(ones, AFTER(0)),
                               APPEND(&two, AFTER(0), .tag = 2),
                               APPEND(ones, AFTER(2)),
                               APPEND(&two, AFTER(2), .tag = 2),
                               APPEND(&two, AFTER(3), .tag = 2),
                               APPEND(ones),
                               APPEND(ones, AFTER(4)),
                               APPEND(ones),
                               APPEND(ones, AFTER(7))};
    assert_int_equal(run_all(), 3);
    for (unsigned i = 0; i < 4; i++)
        assert_position(calls[i], i + 1);
    for (unsigned i = 4; i <= 8; i += 2)
        assert_ended(calls[i], AREG_ESTALE);
    assert_record_count(6);
}

static void a_condition_is_not_decided_by_a_head_that_lacks_its_records(void **)
{
    APPEND(ones);
    APPEND(&two);
    run_all();
    BEGIN(AREG_CALL_LOG_TRIM, .position = 3);
    APPEND(&medium);
    const struct machine *trimmed = APPEND(ones, AFTER(1), .tag = 1);
    APPEND(ones);
    for (unsigned i = 0; i < 3; i++)
        APPEND(&medium);
    run_all();
    assert_ended(trimmed, AREG_ESTALE);
    APPEND(&two);
    const struct machine *sealed = APPEND(ones, AFTER(3), .tag = 1);
    APPEND(&two);
    const struct machine *foreign = APPEND(ones, .id = 2);
    run_all();
    assert_ended(sealed, AREG_ESTALE);
    assert_ended(foreign, AREG_ESTALE);
}

static void appends_fill_a_head_to_twice_the_size_of_a_part(void **)
{
    for (unsigned i = 0; i < 9; i++)
        APPEND(&medium);
    assert_int_equal(run_all(), 2);
    assert_position(&world.calls[7], 8);
    assert_position(&world.calls[8], log_position(1, 1));
    assert_record_count(9);
}

static void appends_do_not_follow_into_a_sealed_part(void **)
{
    for (unsigned i = 0; i < 5; i++)
        APPEND(&medium);
    run_all();
    APPEND(&two);
    const struct machine *follower = APPEND(&two);
    assert_int_equal(run_all(), 1);
    assert_position(follower, log_position(1, 2));
}

static void an_append_with_a_large_record_leads_but_does_not_follow(void **)
{
    APPEND(&two);
    APPEND(&large);
    APPEND(&two);
    assert_int_equal(run_all(), 2);
    assert_record_count(3);
}

static void after_an_unknown_outcome_each_append_looks_for_its_records(void **)
{
    for (unsigned round = 0; round < 2; round++) {
        struct machine *calls[] = {APPEND(&two), APPEND(&two), APPEND(&two)};
        run_until_put();
        if (round == 0)
            assert_int_equal(write_cell(world.cells, &world.op), AREG_OK);
        answer(AREG_EMAYBE);
        assert_int_equal(run_all(), 1 + 3 * round); /* An append in doubt follows no other. */
        for (unsigned i = 0; i < 3; i++)
            assert_position(calls[i], 3 * round + i + 1);
    }
    assert_record_count(6);
}

static void an_append_finds_its_records_if_the_combined_put_overtakes_its_own(void **)
{
    APPEND(&two);
    run_all();
    struct machine *calls[] = {APPEND(&two), BEGIN(AREG_CALL_LOG_APPEND, .records = ones, .record_count = 2)};
    run_until_put();
    struct client_op combined = world.op;
    combined.access.value = slice_ref(combined.access.value);
    cancel(calls[0]);
    answer(AREG_EMAYBE);
    run_until_put();
    assert_int_equal(write_cell(world.cells, &combined), AREG_OK);
    slice_unref(&combined.access.value);
    run_all();
    assert_position(calls[1], 4);
    assert_record_count(4);
}

static void an_append_forgets_a_combined_put_that_has_lost(void **)
{
    for (unsigned i = 0; i < 4; i++)
        APPEND(&medium);
    run_all();
    APPEND(&two);
    const struct machine *follower = APPEND(&two);
    run_until_put();
    answer(AREG_EMAYBE);
    run_until_put(); /* of the leader alone, which fills the head */
    run_until_put();
    answer(AREG_EMAYBE);
    assert_int_equal(write_cell(world.cells, &world.op), AREG_OK);
    /* A rival has written the same position. */
    buffer_at(world.cells->value.owner)[LOG_HEADER_BYTES] ^= 1;
    run_all();
    assert_position(follower, log_position(1, 2));
}

static void a_canceled_append_reports_that_it_may_be_in_the_log(void **)
{
    struct machine *calls[] = {APPEND(&two), APPEND(&two), APPEND(&two), APPEND(&two)};
    run_until_put();
    cancel(calls[1]);
    cancel(calls[0]);
    answer(AREG_EMAYBE);
    cancel(calls[3]);
    run_all();
    assert_ended(calls[0], AREG_EMAYBE);
    assert_ended(calls[1], AREG_EMAYBE);
    assert_position(calls[2], 1);
    assert_ended(calls[3], AREG_EMAYBE);
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, prepare, reset)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(increments_are_one_write_and_each_has_its_own_sum),
        TEST(a_write_has_a_limited_number_of_followers),
        TEST(a_refusal_is_of_one_call_and_rests_on_its_own_read),
        TEST(a_conflict_keeps_the_order_and_counts_nothing_twice),
        TEST(an_unknown_outcome_ends_all_increments),
        TEST(only_calls_of_one_kind_and_one_ttl_combine),
        TEST(after_full_hosts_each_call_tries_alone),
        TEST(a_canceled_call_leaves_the_write_to_the_others),
        TEST(an_heir_tries_again_without_the_calls_that_have_left),
        TEST(the_last_call_to_leave_cancels_the_write),
        TEST(each_call_keeps_its_own_deadline),
        TEST(a_leader_without_followers_ends_the_write_at_its_deadline),
        TEST(a_call_that_is_late_already_is_not_written),
        TEST(ids_of_combined_pushes_do_not_repeat_after_a_delete),
        TEST(a_full_queue_refuses_only_the_push_that_does_not_fit),
        TEST(a_take_neither_leads_nor_follows),
        TEST(a_delay_counts_from_the_write),
        TEST(a_long_push_behind_a_short_one_begins_the_backlog),
        TEST(pushes_to_a_backlog_combine_and_keep_their_order),
        TEST(a_push_behind_a_delayed_one_leaves_a_full_head_as_it_is),
        TEST(appends_are_one_write_and_each_has_its_own_position),
        TEST(a_condition_counts_the_records_of_the_same_write),
        TEST(a_condition_is_not_decided_by_a_head_that_lacks_its_records),
        TEST(appends_fill_a_head_to_twice_the_size_of_a_part),
        TEST(appends_do_not_follow_into_a_sealed_part),
        TEST(an_append_with_a_large_record_leads_but_does_not_follow),
        TEST(after_an_unknown_outcome_each_append_looks_for_its_records),
        TEST(an_append_finds_its_records_if_the_combined_put_overtakes_its_own),
        TEST(an_append_forgets_a_combined_put_that_has_lost),
        TEST(a_canceled_append_reports_that_it_may_be_in_the_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
