/*
 * Long queues: the machines of several clients, on registers in memory. Their operations interleave at random; writes
 * have unknown outcomes and take effect late, and clients die at any step.
 */
#include "client/call/machine.h"

#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { JOB_COUNT = 400, CLIENT_COUNT = 4, LEASE_MS = 200 };

/* ---------------------------------------------------------------- registers */

static struct cell {
    struct slice key;
    struct slice value; /* empty: none */
    struct tag tag;
    bool is_lost;
} cells[2048]; /* the first one is the queue's */

static struct world {
    unsigned cell_count;
    struct random_source random;
    struct machine_time time;
    bool has_faults;
    bool is_full;
    struct cell *late_cell; /* of a write that is still on its way */
    struct client_op late;
    uint64_t ids[JOB_COUNT]; /* 0: the push has not succeeded */
    unsigned finish_counts[JOB_COUNT];
    bool may_be_finished[JOB_COUNT];
} world;

static struct cell *cell_of(struct slice key)
{
    for (unsigned i = 0; i < world.cell_count; i++)
        if (slice_equal(cells[i].key, key))
            return &cells[i];
    assert_true(world.cell_count < sizeof cells / sizeof *cells);
    cells[world.cell_count] = (struct cell){.key = slice_copy(key)};
    return &cells[world.cell_count++];
}

static unsigned value_count(void)
{
    unsigned count = 0;
    for (unsigned i = 0; i < world.cell_count; i++)
        count += cells[i].value.bytes > 0;
    return count;
}

static enum areg_error write_cell(struct cell *cell, const struct client_op *op)
{
    if (op->access.is_conditional && !tag_equal(op->access.expected_tag, cell->tag))
        return AREG_ESTALE;
    if (world.is_full && op->access.value.bytes > cell->value.bytes)
        return AREG_EFULL;
    slice_unref(&cell->value);
    *cell = (struct cell){.key = cell->key, .value = slice_copy(op->access.value), .tag = {cell->tag.z + 1, 1}};
    return AREG_OK;
}

static bool strikes(unsigned one_in)
{
    return world.has_faults && random_below(&world.random, one_in) == 0;
}

static void carry_out(const struct client_op *op, struct client_done *done)
{
    struct cell *cell = cell_of(op->key);
    if (world.late_cell && strikes(4)) {
        write_cell(world.late_cell, &world.late);
        world.late_cell = NULL;
    }
    if (strikes(60)) {
        done->error = AREG_EUNAVAIL;
    } else if (op->kind == CLIENT_GET) {
        done->error = cell->is_lost ? AREG_ECORRUPT : cell->value.bytes > 0 ? AREG_OK : AREG_ENOTFOUND;
        done->piece_count = !done->error;
        done->pieces[0] = cell->value;
        done->value_bytes = (uint32_t)cell->value.bytes;
    } else if (strikes(20)) {
        slice_unref(&world.late.access.value);
        world.late = *op;
        world.late.access.value = slice_copy(op->access.value);
        world.late_cell = cell;
        done->error = AREG_EMAYBE;
    } else {
        done->error = write_cell(cell, op);
        done->error = strikes(20) ? AREG_EMAYBE : done->error;
    }
    done->tag = cell->tag;
}

static int reset(void **)
{
    for (unsigned i = 0; i < world.cell_count; i++) {
        slice_unref(&cells[i].key);
        slice_unref(&cells[i].value);
    }
    slice_unref(&world.late.access.value);
    world = (struct world){.random = world.random, .time = {1, 1000000}};
    return 0;
}

/* ---------------------------------------------------------------- calls */

static void begin(struct machine *machine, struct areg_call_request request)
{
    const struct machine_options options = {.timeout_ms = 5000,
                                            .random_seed = random_next(&world.random),
                                            .log = {.part_bytes = 2000, .inline_bytes_max = 500}};
    request.key = "q";
    request.key_bytes = 1;
    request.lease_ms = LEASE_MS;
    machine_fini(machine);
    assert_int_equal(machine_init(machine, &request, &options, world.time), AREG_OK);
}

static void pass_ms(uint64_t time_ms)
{
    world.time = (struct machine_time){world.time.now_ns + time_ms * 1000000, world.time.wall_ms + time_ms};
}

static void step(struct machine *machine)
{
    pass_ms(1);
    if (machine->step.kind == MACHINE_SLEEP) {
        machine_resume(machine, world.time, AREG_OK, "");
        return;
    }
    struct client_done done = {.kind = machine->step.op.kind};
    carry_out(&machine->step.op, &done);
    machine_submitted(machine);
    machine_take_done(machine, world.time, 0, &done);
}

static struct machine alone;

/* Run a call until it pauses or ends. */
static const struct areg_call *settle(void)
{
    while (alone.result.state == AREG_CALL_RUNNING)
        step(&alone);
    return &alone.result;
}

#define RUN(...) (begin(&alone, (struct areg_call_request){.kind = __VA_ARGS__}), settle())

/* A job begins with its number. Every seventh one needs a register of its own. */
static void begin_push(struct machine *machine, unsigned number)
{
    static unsigned jobs[JOB_COUNT][1500];
    jobs[number][0] = number;
    begin(machine, (struct areg_call_request){.kind = AREG_CALL_QUEUE_PUSH_LONG,
                                              .data = jobs[number],
                                              .data_bytes = number % 7 == 6 ? sizeof jobs[0] : 4 + number});
}

static unsigned number_of(const void *data)
{
    unsigned number;
    memcpy(&number, data, sizeof number);
    return number;
}

static void push_all(void)
{
    for (unsigned number = 0; number < JOB_COUNT; number++) {
        begin_push(&alone, number);
        assert_int_equal(settle()->error, AREG_OK);
        world.ids[number] = alone.result.id;
    }
}

/* Take and finish jobs, until a take fails with this error. Returns their number. */
static unsigned drain(enum areg_error error)
{
    unsigned count = 0;
    for (; RUN(AREG_CALL_QUEUE_TAKE)->error == AREG_OK; count++) {
        const unsigned number = number_of(alone.result.data);
        assert_true(world.ids[number] == 0 || world.ids[number] == alone.result.id);
        assert_int_equal(RUN(AREG_CALL_QUEUE_FINISH, .token = alone.result.token)->error, AREG_OK);
        world.finish_counts[number]++;
    }
    assert_int_equal(alone.result.error, error);
    return count;
}

/* ---------------------------------------------------------------- tests */

struct actor {
    struct machine machine;
    unsigned number; /* of the job that it pushes or finishes */
};

/* Note the outcome of the actor's call, which may have been cut short, and begin another. */
static void go_on(struct actor *actor, unsigned *push_count, unsigned push_percent)
{
    struct machine *machine = &actor->machine;
    const enum areg_call_kind kind = machine->request.kind;
    const enum areg_error error = machine->result.state == AREG_CALL_ENDED ? machine->result.error : AREG_EMAYBE;
    assert_true(!error || error == AREG_EMAYBE || error == AREG_EUNAVAIL || error == AREG_ENOTFOUND ||
                (error == AREG_ESTALE && kind == AREG_CALL_QUEUE_FINISH));
    if (kind == AREG_CALL_QUEUE_PUSH && !error)
        world.ids[actor->number] = machine->result.id;
    if (kind == AREG_CALL_QUEUE_FINISH) {
        world.finish_counts[actor->number] += !error;
        world.may_be_finished[actor->number] |= error == AREG_EMAYBE;
    }
    if (kind == AREG_CALL_QUEUE_TAKE && !error) {
        actor->number = number_of(machine->result.data);
        assert_true(world.ids[actor->number] == 0 || world.ids[actor->number] == machine->result.id);
        begin(machine, (struct areg_call_request){.kind = AREG_CALL_QUEUE_FINISH, .token = machine->result.token});
    } else if (*push_count < JOB_COUNT && random_below(&world.random, 100) < push_percent) {
        actor->number = (*push_count)++;
        begin_push(machine, actor->number);
    } else {
        begin(machine, (struct areg_call_request){.kind = AREG_CALL_QUEUE_TAKE});
    }
}

static void each_job_is_finished_once_despite_unknown_outcomes(void **state)
{
    for (unsigned push_percent = 30; push_percent < 90; push_percent += 2) {
        struct actor actors[CLIENT_COUNT] = {0};
        reset(state);
        world.has_faults = true;
        for (unsigned push_count = 0; push_count < JOB_COUNT;) {
            struct actor *actor = &actors[random_below(&world.random, CLIENT_COUNT)];
            if (!actor->machine.then || strikes(50))
                go_on(actor, &push_count, push_percent);
            else
                step(&actor->machine);
        }
        for (unsigned i = 0; i < CLIENT_COUNT; i++) {
            world.may_be_finished[actors[i].number] |= actors[i].machine.request.kind == AREG_CALL_QUEUE_FINISH;
            machine_fini(&actors[i].machine);
        }
        world.has_faults = false;
        pass_ms(10000);
        const uint64_t waiting_count = RUN(AREG_CALL_QUEUE_COUNT)->waiting_count;
        assert_int_equal(drain(AREG_ENOTFOUND), waiting_count);
        for (unsigned i = 0; i < JOB_COUNT; i++)
            assert_in_range(world.finish_counts[i], world.ids[i] && !world.may_be_finished[i], 1);
    }
}

static void a_dead_or_released_job_keeps_neither_space_nor_other_jobs(void **)
{
    push_all();
    assert_int_equal(RUN(AREG_CALL_QUEUE_TAKE)->error, AREG_OK);
    unsigned finish_count = 0;
    pass_ms(LEASE_MS);
    while (RUN(AREG_CALL_QUEUE_TAKE, .attempt_max = 1000)->error == AREG_OK) {
        const bool fails = number_of(alone.result.data) == 0;
        assert_true(alone.result.attempt < 900 || finish_count == JOB_COUNT - 1);
        finish_count += !fails;
        RUN(fails ? AREG_CALL_QUEUE_RELEASE : AREG_CALL_QUEUE_FINISH, .token = alone.result.token);
    }
    assert_int_equal(value_count(), 1);
    assert_int_equal(RUN(AREG_CALL_QUEUE_LIST)->count, 1);
    assert_int_equal(alone.result.jobs[0].state, AREG_JOB_DEAD);
    assert_int_equal(RUN(AREG_CALL_QUEUE_RETRY, .id = world.ids[0])->error, AREG_OK);
    assert_int_equal(drain(AREG_ENOTFOUND), 1);
}

static void a_backlog_is_drained_without_any_write_that_grows(void **)
{
    push_all();
    world.is_full = true;
    const uint64_t wall_ms = world.time.wall_ms;
    uint64_t tokens[JOB_COUNT];
    unsigned count = 0;
    while (RUN(AREG_CALL_QUEUE_TAKE)->error == AREG_OK) {
        tokens[count++] = alone.result.token;
        world.time.wall_ms = wall_ms; /* No lease ends. */
    }
    assert_int_equal(alone.result.error, AREG_EBUSY);
    for (unsigned i = 0; i < count; i++)
        assert_int_equal(RUN(AREG_CALL_QUEUE_FINISH, .token = tokens[i])->error, AREG_OK);
    assert_int_equal(count + drain(AREG_ENOTFOUND), JOB_COUNT);
    assert_int_equal(value_count(), 1);
}

static void lost_jobs_stop_the_queue_until_they_are_dropped(void **)
{
    push_all();
    assert_int_equal(RUN(AREG_CALL_QUEUE_DROP, .id = 0)->error, AREG_ENOTFOUND);
    unsigned lost_count = 0;
    for (unsigned i = 1; i < world.cell_count; i++)
        if (cells[i].key.at[2] == (lost_count == 0 ? 'p' : 'r') && i > 20 * (lost_count + 1) && lost_count < 2)
            cells[i].is_lost = ++lost_count;
    unsigned count = 0;
    for (unsigned i = 0; i < 2; i++) {
        count += drain(AREG_ECORRUPT);
        assert_non_null(strstr(alone.result.detail, "areg queue drop"));
        assert_int_equal(RUN(AREG_CALL_QUEUE_DROP, .id = 0)->error, AREG_OK);
    }
    assert_in_range(count + drain(AREG_ENOTFOUND), JOB_COUNT - 30, JOB_COUNT - 2);
    assert_int_equal(RUN(AREG_CALL_QUEUE_COUNT)->waiting_count, 0);
}

static void a_listing_goes_on_behind_workers_that_overtake_it(void **)
{
    push_all();
    struct machine lister = {0};
    begin(&lister, (struct areg_call_request){.kind = AREG_CALL_QUEUE_LIST});
    uint64_t last_id = 0;
    for (unsigned pause_count = 0; lister.result.state != AREG_CALL_ENDED;) {
        if (lister.result.state == AREG_CALL_RUNNING) {
            step(&lister);
            continue;
        }
        for (size_t i = 0; i < lister.result.count; last_id = lister.result.jobs[i++].id)
            assert_true(lister.result.jobs[i].id > last_id);
        pause_count++;
        for (unsigned i = 0; pause_count == 2 && i < JOB_COUNT / 2; i++) {
            const uint64_t token = RUN(AREG_CALL_QUEUE_TAKE)->token;
            RUN(AREG_CALL_QUEUE_FINISH, .token = token);
        }
        machine_continue(&lister, world.time, AREG_LEAVE, (struct slice){0});
    }
    assert_int_equal(lister.result.error, AREG_OK);
    assert_int_equal(last_id, world.ids[JOB_COUNT - 1]);
    machine_fini(&lister);
}

static void a_delete_that_is_repeated_after_failures_leaves_nothing(void **)
{
    push_all();
    world.has_faults = world.is_full = true;
    while (RUN(AREG_CALL_QUEUE_DELETE)->error != AREG_OK)
        assert_true(alone.result.error == AREG_EMAYBE || alone.result.error == AREG_EUNAVAIL);
    assert_int_equal(value_count(), 0);
}

int main(void)
{
    world.random = test_random();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(each_job_is_finished_once_despite_unknown_outcomes, reset),
        cmocka_unit_test_setup(a_dead_or_released_job_keeps_neither_space_nor_other_jobs, reset),
        cmocka_unit_test_setup(a_backlog_is_drained_without_any_write_that_grows, reset),
        cmocka_unit_test_setup(lost_jobs_stop_the_queue_until_they_are_dropped, reset),
        cmocka_unit_test_setup(a_listing_goes_on_behind_workers_that_overtake_it, reset),
        cmocka_unit_test_setup(a_delete_that_is_repeated_after_failures_leaves_nothing, reset),
    };
    const int failed_count = cmocka_run_group_tests(tests, NULL, reset);
    machine_fini(&alone);
    return failed_count;
}
