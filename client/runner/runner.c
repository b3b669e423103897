#include "client/runner/runner.h"

#include "core/base/check.h"
#include "core/register/key.h"

void runner_init(struct runner *runner, const struct machine_shape *shape, void *machine)
{
    runner->driver = (struct runner_driver){0};
    runner->pool = (struct shard_range){0};
    runner->shape = shape;
    runner->machine = machine;
    runner->postponed_ns = runner->running_slots = 0;
}

void runner_check(const struct runner *runner)
{
#ifdef AREG_CHECK_SLOW
    runner->shape->check(runner->machine);
#else
    (void)runner;
#endif
}

static void end_step(struct runner *runner)
{
    runner->postponed_ns = 0;
    runner_check(runner);
}

/* ---------------------------------------------------------------- submitting */

static void route(struct shard_range pool, struct client_op *op)
{
    const bool has_key =
        op->kind == CLIENT_GET || op->kind == CLIENT_STAT || op->kind == CLIENT_PUT || op->kind == CLIENT_DEL;
    if (pool.count == 0 || !has_key || op->is_in_shard)
        return;
    op->is_in_shard = true;
    op->shard = pool.first + (uint32_t)(key_hash(op->key) % pool.count);
}

void submission_send(struct submission *submission, struct client *engine)
{
    submission->error = client_submit(engine, submission->now_ns, &submission->op, &submission->id);
}

/* Returns 0 if the operation was submitted or refused, and otherwise when to try again. */
static uint64_t try_submit(struct runner *runner, struct client *engine, struct submission *submission)
{
    const struct runner_driver *driver = &runner->driver;
    if (driver->running_count_max > 0 && runner_running_count(runner) >= driver->running_count_max)
        return UINT64_MAX;
    if (driver->retry_ns > 0 && client_room(engine) == 0)
        return submission->now_ns + driver->retry_ns;
    submission->op.context = driver->context;
    route(runner->pool, &submission->op);
    if (driver->submit)
        return driver->submit(runner, engine, submission) ? 0 : UINT64_MAX;
    submission_send(submission, engine);
    return 0;
}

static bool ask_next(struct runner *runner, struct machine_time time, struct submission *submission)
{
    /* The machine fills in the large rest. */
    submission->now_ns = time.now_ns;
    submission->id = 0;
    submission->error = AREG_OK;
    submission->detail = "";
    runner->postponed_ns = 0;
    if (!runner->shape->next(runner->machine, submission))
        return false;
    CHECK(submission->slot < RUNNER_SLOT_COUNT && !runner_is_running(runner, submission->slot));
    return true;
}

static void begin_running(struct runner *runner, const struct submission *submission)
{
    runner->running_slots |= UINT64_C(1) << submission->slot;
    runner->ids[submission->slot] = submission->id;
    if (runner->shape->submitted)
        runner->shape->submitted(runner->machine, submission->slot);
}

bool runner_submit(struct runner *runner, struct client *engine, struct machine_time time)
{
    struct submission submission;
    if (!ask_next(runner, time, &submission))
        return false;
    runner->postponed_ns = try_submit(runner, engine, &submission);
    if (runner->postponed_ns)
        return false;
    if (submission.error)
        runner->shape->refused(runner->machine, time, &submission);
    else
        begin_running(runner, &submission);
    end_step(runner);
    return true;
}

bool runner_hand_out(struct runner *runner, struct machine_time time, struct submission *submission)
{
    if (!ask_next(runner, time, submission))
        return false;
    begin_running(runner, submission);
    end_step(runner);
    return true;
}

/* ---------------------------------------------------------------- sleeping */

bool runner_wake(struct runner *runner, struct client *engine, struct machine_time time)
{
    if (!runner->shape->wake || !runner->shape->wake(runner->machine, time, engine))
        return false;
    end_step(runner);
    return true;
}

void runner_run(struct runner *runner, struct client *engine, struct machine_time time)
{
    while (runner_submit(runner, engine, time) || runner_wake(runner, engine, time))
        continue;
}

uint64_t runner_wake_ns(const struct runner *runner)
{
    return runner->postponed_ns ? runner->postponed_ns : runner->shape->wake_ns(runner->machine);
}

/* ---------------------------------------------------------------- outcomes */

int runner_slot_of(const struct runner *runner, uint64_t id)
{
    for (uint64_t slots = runner->running_slots; slots; slots &= slots - 1)
        if (runner->ids[__builtin_ctzll(slots)] == id)
            return __builtin_ctzll(slots);
    return -1;
}

void runner_take_slot(struct runner *runner, struct machine_time time, unsigned slot, struct client_done *done)
{
    CHECK(runner_is_running(runner, slot));
    runner->running_slots &= ~(UINT64_C(1) << slot);
    if (!runner->shape->has_ended(runner->machine))
        runner->shape->take(runner->machine, time, slot, done);
    end_step(runner);
}

bool runner_take(struct runner *runner, struct machine_time time, const struct client_done *done)
{
    const int slot = runner_slot_of(runner, done->id);
    if (slot < 0)
        return false;
    struct client_done own = *done;
    own.page = slice_ref(done->page);
    own.more_after = slice_ref(done->more_after);
    for (unsigned i = 0; i < done->piece_count; i++)
        own.pieces[i] = slice_ref(done->pieces[i]);
    runner_take_slot(runner, time, (unsigned)slot, &own);
    slice_unref(&own.page);
    slice_unref(&own.more_after);
    for (unsigned i = 0; i < own.piece_count; i++)
        slice_unref(&own.pieces[i]);
    return true;
}

/* ---------------------------------------------------------------- canceling */

void runner_cancel(struct runner *runner, struct client *engine, uint64_t now_ns)
{
    for (uint64_t slots = runner->running_slots; slots; slots &= slots - 1) {
        const uint64_t id = runner->ids[__builtin_ctzll(slots)];
        if (id && runner->driver.cancel)
            runner->driver.cancel(runner, id);
        else if (id)
            (void)!client_cancel(engine, now_ns, id); /* It may just have ended. */
    }
}

void runner_hand_over(struct runner *from, unsigned from_slot, struct runner *to, unsigned to_slot)
{
    CHECK(runner_is_running(from, from_slot) && !runner_is_running(to, to_slot));
    from->running_slots &= ~(UINT64_C(1) << from_slot);
    to->running_slots |= UINT64_C(1) << to_slot;
    to->ids[to_slot] = from->ids[from_slot];
}

void runner_forget(struct runner *runner)
{
    runner->running_slots = 0;
}
