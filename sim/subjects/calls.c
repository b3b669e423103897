#include "sim/subjects/calls.h"

#include "sim/inside.h"

#include <stdlib.h>
#include <string.h>

enum {
    PAGE_KEY_COUNT_MAX = 8, /* so that listings have several pages */
    TIMEOUT_MS = 10000,     /* Many writers of one register on a slow network can need minutes. */
    LAST_TRY_MS = 80,       /* a call begins no new try this close to its deadline */
};

/* No lease may begin near time 0, which marks a job that was moved to the back. */
#define WALL_BEGIN_MS UINT64_C(1700000000000)

static const struct call_subject *const subjects[] = {&subject_log,     &subject_lock,  &subject_queue,
                                                      &subject_counter, &subject_names, &subject_election};
enum { SUBJECT_COUNT = sizeof subjects / sizeof subjects[0] };

struct sim_calls {
    unsigned used_count; /* the subjects of this run */
    const struct call_subject *used[SUBJECT_COUNT + 1];
    void *states[SUBJECT_COUNT + 1];
    unsigned read_count;                    /* of these, by calls_read_next() */
    struct sim_call of[2 * SIM_CLIENT_MAX]; /* by client; then their inner calls */
};

void *calls_allocate(size_t bytes)
{
    void *memory = calloc(1, bytes);
    CHECK(memory != NULL);
    return memory;
}

/* The same bounds as for the workload's values (draw_links() in nemesis.c). */
void calls_expect_value(struct sim *sim, size_t value_bytes)
{
    sim->room_bytes += value_bytes;
    sim->piece_bytes = u64_max(sim->piece_bytes, 64 + value_bytes / 16);
}

struct sim_calls *calls_create(struct sim *sim)
{
    struct sim_calls *calls = calls_allocate(sizeof *calls);
    if (sim->options.objects) {
        calls->used[0] = &subject_objects;
        calls->states[0] = subject_objects.create(sim);
        calls->used_count = calls->read_count = 1; /* objects_await() reads them. */
        return calls;
    }
    const unsigned count = SUBJECT_COUNT - !sim->options.has_ttls; /* The last one needs them. */
    const uint64_t chosen = draw_between(sim, 1, (1u << count) - 1);
    if (sim->options.transactions == SIM_CALLS_ON) {
        calls->used[calls->used_count] = &subject_transactions;
        calls->states[calls->used_count++] = subject_transactions.create(sim);
        if (sim->options.calls != SIM_CALLS_ON)
            return calls;
    }
    if (sim->options.transactions == SIM_CALLS_ON && sim->options.seed % 2 == 1) {
        void *orders = subject_orders.create(sim);
        for (unsigned i = 0; i < ORDERS_FINAL_CALL_COUNT; i++) {
            calls->used[calls->used_count] = &subject_orders;
            calls->states[calls->used_count++] = orders;
        }
        return calls;
    }
    if (sim->options.seed % 5 == 0) { /* A backlog needs all calls of a run to grow and to drain. */
        calls->used[calls->used_count] = &subject_long_queue;
        calls->states[calls->used_count++] = subject_long_queue.create(sim);
        return calls;
    }
    for (unsigned i = 0; i < SUBJECT_COUNT; i++) {
        if (!(chosen >> i & 1))
            continue;
        calls->used[calls->used_count] = subjects[i];
        calls->states[calls->used_count++] = subjects[i]->create(sim);
    }
    return calls;
}

void calls_free(struct sim_calls *calls)
{
    for (unsigned i = 0; calls && i < 2 * SIM_CLIENT_MAX; i++)
        if (calls->of[i].subject)
            machine_fini(&calls->of[i].machine);
    for (unsigned i = 0; calls && i < calls->used_count; i++)
        if (i + 1 == calls->used_count || calls->states[i] != calls->states[i + 1])
            free(calls->states[i]);
    free(calls);
}

/* NULL: the process runs no call. */
static struct sim_call *call_of(const struct sim *sim, uint32_t client_index)
{
    if (!sim->calls || process_role(sim, client_index) != ROLE_CLIENT || !sim->calls->of[client_index].subject)
        return NULL;
    struct sim_call *inner = &sim->calls->of[SIM_CLIENT_MAX + client_index];
    return inner->subject ? inner : &sim->calls->of[client_index];
}

/* ---------------------------------------------------------------- time */

struct machine_time calls_now(const struct sim *sim, uint32_t client_index)
{
    const uint64_t now_ns = process_now(sim, client_index);
    const uint64_t wrong_ms = sim->objects ? client_index * UINT64_C(60000) : 0; /* No date may matter to them. */
    return (struct machine_time){now_ns, WALL_BEGIN_MS + wrong_ms + now_ns / MS};
}

uint32_t calls_draw_ms(struct sim *sim)
{
    return (uint32_t)(u64_min(2 * workload_draw_timeout(sim), 8 * SECOND) / MS + 1);
}

static bool has_lasted(const struct sim *sim, const struct sim_call *call, uint32_t time_ms)
{
    return time_ms != AREG_FOREVER && process_now(sim, call->client_index) >= call->begin.now_ns + time_ms * MS;
}

bool calls_is_late(const struct sim *sim, const struct sim_call *call)
{
    const uint32_t timeout_ms = call->machine.request.timeout_ms;
    return timeout_ms != AREG_FOREVER && (timeout_ms < LAST_TRY_MS || has_lasted(sim, call, timeout_ms - LAST_TRY_MS));
}

/* ---------------------------------------------------------------- the end of a call */

static void check_outcome(struct sim *sim, const struct sim_call *call)
{
    const struct areg_call_request *request = &call->machine.request;
    const enum areg_error error = call->machine.result.error;
    const bool has_given_up = error == AREG_EUNAVAIL || error == AREG_EBUSY || error == AREG_ENOTFOUND;
    if (has_given_up && !call->is_canceled && !has_lasted(sim, call, request->wait_ms))
        broken(sim, "waiting", "a call (%s) ended with %s before its wait was over: %s", call->machine.kind->name,
               error_name(error), call->machine.result.detail);
    /* A lease may end before the timeout does. */
    const bool is_early = error == AREG_EUNAVAIL && !calls_is_late(sim, call) && request->lease_ms == 0;
    const bool is_usual = !error || error == AREG_ESTALE || error == AREG_EMAYBE || (has_given_up && !is_early);
    if (!is_usual && !(error == AREG_ECANCELED && call->is_canceled) &&
        !(error == AREG_ECORRUPT && call->has_met_loss) &&
        !(error == AREG_EFULL && losses_was_full(sim, call->begin_ns)))
        broken(sim, "outcome", "a call (%s) ended with the unexpected error %s: %s", call->machine.kind->name,
               error_name(error), call->machine.result.detail);
}

static void cancel_operations(struct sim *sim, struct sim_call *call)
{
    runner_cancel(&call->machine.runner, sim->clients[call->client_index].engine, process_now(sim, call->client_index));
}

static void end_call(struct sim *sim, struct sim_call *call)
{
    const struct areg_call *result = &call->machine.result;
    trace(sim, TRACE_CALL_DONE, call->client_index, call->machine.request.kind, result->token + result->position,
          result->error);
    call->subject->check(sim, call);
    if (!call->is_lost && !sim->objects)
        check_outcome(sim, call);
    if (!sim->objects)
        workload_count(&sim->report->decided.calls, result->error);
    cancel_operations(sim, call); /* A listing may fail while it has others. */
    machine_close_watch(&call->machine, sim->clients[call->client_index].engine);
    machine_fini(&call->machine);
    call->subject = NULL;
    sim->clients[call->client_index].outstanding_count--;
    sim->open_op_count--;
}

void calls_client_died(struct sim *sim, uint32_t client_index)
{
    for (struct sim_call *call; (call = call_of(sim, client_index));) {
        call->is_lost = true;
        call->machine.result.state = AREG_CALL_ENDED;
        call->machine.result.error = AREG_EMAYBE;
        end_call(sim, call);
    }
}

/* ---------------------------------------------------------------- steps */

static void cancel(struct sim *sim, struct sim_call *call)
{
    const struct machine_time time = calls_now(sim, call->client_index);
    call->is_canceled = true;
    call->cancel_ns = UINT64_MAX;
    trace_note(sim, "c%u cancels its call", call->client_index + 1);
    if (machine_cancel(&call->machine, time))
        cancel_operations(sim, call);
}

/* Returns the operation's id. */
static uint64_t submit(struct sim *sim, struct sim_call *call, struct client_op op, unsigned slot)
{
    uint64_t id;
    op.access.value =
        op.access.value.owner || op.access.value.bytes == 0 ? slice_ref(op.access.value) : slice_copy(op.access.value);
    if (op.kind == CLIENT_LIST)
        op.list.key_count_max = (uint32_t)draw_scale(sim, 1, PAGE_KEY_COUNT_MAX);
    CHECK(client_submit(sim->clients[call->client_index].engine, process_now(sim, call->client_index), &op, &id) ==
          AREG_OK);
    call->key_indexes[slot] = op.kind == CLIENT_LIST ? UINT32_MAX : host_key_index(sim, op.key);
    transactions_submitted(sim, call, &op, id);
    slice_unref(&op.access.value);
    return id;
}

void calls_strike(struct sim *sim, struct sim_call *call, unsigned permyriad)
{
    const uint64_t round_ns = 2 * sim->weather.delay_max_ns + MS;
    if (fault_is_on(sim, FAULT_CLIENT) && draw_chance(sim, permyriad))
        sim_push(sim, sim->now_ns + draw_scale(sim, US, 2 * round_ns),
                 (struct event){
                     .kind = EVENT_CLIENT_CRASH, .a = call->client_index, .b = sim->clients[call->client_index].life});
    if (!call->is_canceled && draw_chance(sim, permyriad))
        call->cancel_ns = process_now(sim, call->client_index) + draw_scale(sim, US, 2 * round_ns);
}

static bool submit_with_faults(struct runner *runner, struct client *engine, struct submission *submission)
{
    (void)engine;
    struct sim *sim = runner->driver.arg;
    struct sim_call *call = runner->machine;
    const struct client_op *op = &submission->op;
    const uint64_t delay_ns = sim->objects ? objects_strike(sim, call) : transactions_strike(sim, call);
    if (delay_ns == 0) {
        submission->id = submit(sim, call, *op, submission->slot);
        return true;
    }
    call->late.op = *op;
    if (sim->objects) {
        CHECK(op->key.bytes <= sizeof call->late.key);
        call->late.op.key = slice_borrow(memcpy(call->late.key, op->key.at, op->key.bytes), op->key.bytes);
    }
    call->late.slot = submission->slot;
    call->late.until_ns = submission->now_ns + delay_ns;
    return true;
}

static void take_pause(struct sim *sim, struct sim_call *call)
{
    call->subject->check(sim, call);
    if (call_of(sim, call->client_index) != call)
        return;
    const unsigned pause_count = call_is_stream(call->machine.request.kind) ? 60 : 6;
    if (sim->is_broken || call->closes || (!call->is_final && random_below(&sim->random, pause_count) == 0))
        cancel(sim, call);
    else
        machine_continue(&call->machine, calls_now(sim, call->client_index), call->leaves ? AREG_LEAVE : AREG_WRITE,
                         call->answer);
    slice_unref(&call->answer);
}

/* False: the call must wait, or has ended. */
static bool take_step(struct sim *sim, struct sim_call *call)
{
    struct machine *machine = &call->machine;
    const enum machine_step_kind kind = machine->step.kind;
    const struct machine_time time = calls_now(sim, call->client_index);
    struct client *engine = sim->clients[call->client_index].engine;
    if (machine_has_idle_holds(machine)) {
        client_release_holds(engine, machine->starving.unreleased_id);
        machine_note_released(machine);
    }
    if (time.now_ns >= call->cancel_ns ||
        (machine_has_lease(machine) && !call->is_final && random_below(&sim->random, 10) == 0)) {
        cancel(sim, call);
    } else if (kind == MACHINE_DONE) {
        end_call(sim, call);
        if (call->is_inner)
            return true;
        workload_think(sim, call->client_index);
        return false;
    } else if (kind == MACHINE_SUBMIT) {
        return runner_submit(&machine->runner, engine, time);
    } else if (call->late.until_ns && time.now_ns >= call->late.until_ns) {
        call->late.until_ns = 0;
        machine->runner.ids[call->late.slot] = submit(sim, call, call->late.op, call->late.slot);
    } else if (kind == MACHINE_PAUSE && time.now_ns >= call->idle_until_ns) {
        take_pause(sim, call);
    } else {
        return runner_wake(&machine->runner, engine, time);
    }
    return true;
}

void calls_step(struct sim *sim, uint32_t client_index)
{
    for (struct sim_call *call; (call = call_of(sim, client_index)) && take_step(sim, call);)
        continue;
}

uint64_t calls_wake_ns(const struct sim *sim, uint32_t client_index)
{
    const struct sim_call *call = call_of(sim, client_index);
    if (!call)
        return UINT64_MAX;
    const uint64_t wake_ns = u64_min(call->cancel_ns, call->late.until_ns ? call->late.until_ns : UINT64_MAX);
    const bool is_idle = call->machine.step.kind == MACHINE_PAUSE && call->idle_until_ns;
    return u64_min(wake_ns, is_idle ? call->idle_until_ns : runner_wake_ns(&call->machine.runner));
}

void calls_done(struct sim *sim, uint32_t client_index, struct client_done *done)
{
    struct sim_call *call = call_of(sim, client_index);
    struct slice value = {0};
    if (sim->txns && op_is_write(done->kind))
        decisions_step_done(sim, client_index, done);
    const int slot = call ? runner_slot_of(&call->machine.runner, done->id) : -1;
    if (slot < 0 || call->machine.step.kind == MACHINE_DONE)
        return;
    if (done->error == AREG_ECORRUPT && call->key_indexes[slot] != UINT32_MAX)
        call->has_met_loss |= losses_may_be_lost(sim, call->key_indexes[slot]) ||
                              losses_have_rot_beside_fence(sim, call->key_indexes[slot], call->begin_ns);
    if (done->kind == CLIENT_GET && !done->error)
        CHECK(client_join(done->pieces, done->piece_count, done->value_bytes, &value) == AREG_OK);
    if (sim->objects)
        objects_blur(sim, call, done);
    /* Timeouts alone seldom hide the success of a commit's write. */
    if (call->subject == &subject_orders && call_is_txn(call->machine.request.kind) && done->kind == CLIENT_PUT &&
        !done->error && !sim->nemesis.is_over && random_below(&sim->random, 24) == 0)
        done->error = AREG_EMAYBE;
    /* A transaction or a stream has several puts at once, so its last step need not be this one. */
    if (done->kind == CLIENT_PUT && (!done->error || done->error == AREG_EMAYBE) &&
        !call_is_txn(call->machine.request.kind) && !sim->objects)
        value = slice_copy(call->machine.step.op.access.value);
    if (value.bytes > 0 && call->subject->watch)
        call->subject->watch(sim, call, done->kind, value);
    slice_unref(&value);
    runner_take_slot(&call->machine.runner, calls_now(sim, client_index), (unsigned)slot, done);
}

/* ---------------------------------------------------------------- the workload */

static void draw_limits(struct sim *sim, struct sim_call *call, struct areg_call_request *request)
{
    const enum areg_call_kind kind = request->kind;
    if (call_has(kind, CALL_WAITS) && random_below(&sim->random, 2))
        request->wait_ms = random_below(&sim->random, 4) ? calls_draw_ms(sim) : AREG_FOREVER;
    if (random_below(&sim->random, 3) == 0)
        request->timeout_ms = calls_draw_ms(sim);
    if (request->wait_ms == AREG_FOREVER || call_has(kind, CALL_KEEPS) || random_below(&sim->random, 6) == 0)
        call->cancel_ns = call->begin.now_ns + u64_min(workload_draw_timeout(sim), 8 * SECOND);
}

static void start(struct sim *sim, struct sim_call *call, struct areg_call_request *request,
                  const struct machine_options *options)
{
    request->key_bytes = strlen(request->key);
    if (!call->is_final)
        draw_limits(sim, call, request);
    CHECK(machine_init(&call->machine, request, options, call->begin) == AREG_OK);
    call->machine.runner.driver =
        (struct runner_driver){.context = sim->calls, .arg = sim, .submit = submit_with_faults};
    sim->clients[call->client_index].outstanding_count++;
    sim->open_op_count++;
    trace(sim, TRACE_CALL_BEGIN, call->client_index, call->machine.request.kind, request->token + request->position, 0);
}

void calls_begin_inner(struct sim *sim, const struct sim_call *outer, struct areg_call_request *request)
{
    struct sim_call *call = &sim->calls->of[SIM_CLIENT_MAX + outer->client_index];
    *call = (struct sim_call){.subject = outer->subject,
                              .state = outer->state,
                              .client_index = outer->client_index,
                              .begin_ns = sim->now_ns,
                              .begin = calls_now(sim, outer->client_index),
                              .cancel_ns = UINT64_MAX,
                              .is_final = outer->is_final,
                              .is_inner = true};
    const struct machine_options options = {.timeout_ms = outer->machine.request.timeout_ms,
                                            .random_seed = random_next(&sim->random)};
    start(sim, call, request, &options);
    if (call->machine.deadline_ns != outer->machine.deadline_ns)
        return;
    call->begin = outer->begin; /* It has inherited the deadline. */
    call->machine.request.timeout_ms = options.timeout_ms;
}

void calls_begin_given(struct sim *sim, uint32_t client_index, const struct call_subject *subject, void *state,
                       struct areg_call_request *request)
{
    struct sim_call *call = &sim->calls->of[client_index];
    CHECK(!call->subject);
    *call = (struct sim_call){.subject = subject,
                              .state = state,
                              .client_index = client_index,
                              .begin_ns = sim->now_ns,
                              .begin = calls_now(sim, client_index),
                              .cancel_ns = UINT64_MAX,
                              .is_final = true};
    start(sim, call, request, &(struct machine_options){.may_watch = true, .random_seed = random_next(&sim->random)});
    process_drain(sim, client_index);
}

static bool begin_call(struct sim *sim, uint32_t client_index, unsigned used_index, bool is_final)
{
    struct sim_calls *calls = sim->calls;
    struct sim_call *call = &calls->of[client_index];
    *call = (struct sim_call){.state = calls->states[used_index],
                              .client_index = client_index,
                              .begin_ns = sim->now_ns,
                              .begin = calls_now(sim, client_index),
                              .cancel_ns = UINT64_MAX,
                              .is_final = is_final};
    struct areg_call_request request = {.count_max = (uint32_t)draw_scale(sim, 1, 16)};
    struct machine_options options = {.timeout_ms = is_final ? AREG_FOREVER : TIMEOUT_MS,
                                      .may_watch = true,
                                      .random_seed = random_next(&sim->random)};
    options.holds_at_once = sim->options.has_early_holds && random_below(&sim->random, 2);
    const bool reads_only = is_final || sim->clients[client_index].access.grant.role == ROLE_READ;
    if (!calls->used[used_index]->draw(sim, call, reads_only, &request, &options))
        return false;
    call->subject = calls->used[used_index];
    start(sim, call, &request, &options);
    sim->report->op_count++;
    process_drain(sim, client_index);
    return true;
}

static bool are_decided(struct sim *sim)
{
    bool is_decided = sim->calls != NULL;
    for (uint32_t shard = 0; shard < sim->cluster.shard_count && is_decided; shard++)
        is_decided = decisions_apply(sim, sequence_base(sequence_find_shard(sim, shard)));
    return is_decided;
}

/* Transactions are the first subject. They need only their own pool, and only their own prefix. */
bool calls_try_next(struct sim *sim, uint32_t client_index)
{
    if (sim->objects)
        return begin_call(sim, client_index, 0, false);
    const bool may_use_all = are_decided(sim) && !access_is_limited(sim, client_index);
    if ((!may_use_all && !sim->txns) || call_of(sim, client_index) || random_below(&sim->random, 4) == 0)
        return false;
    return begin_call(sim, client_index, may_use_all ? (unsigned)random_below(&sim->random, sim->calls->used_count) : 0,
                      false);
}

void calls_begin_final(struct sim *sim, uint32_t client_index, const struct call_subject *subject)
{
    CHECK(!call_of(sim, client_index));
    for (unsigned i = 0; i < sim->calls->used_count; i++)
        if (sim->calls->used[i] == subject)
            begin_call(sim, client_index, i, true);
}

bool calls_read_next(struct sim *sim)
{
    if (!are_decided(sim) || sim->calls->read_count == sim->calls->used_count)
        return false;
    begin_call(sim, 0, sim->calls->read_count++, true);
    return true;
}
