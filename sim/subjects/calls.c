#include "sim/subjects/calls.h"

#include "client/call/combine.h"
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

/** The calls of a client that write one key, in the order of their beginning. The first one has the turn. */
struct turns {
    unsigned count; /* 0: the client has no extra calls */
    struct sim_call *calls[1 + SIM_EXTRA_CALL_MAX];
    unsigned used_index;
    uint64_t last_result; /* the position, id or sum of the last one that has succeeded */
};

struct sim_calls {
    unsigned used_count; /* the subjects of this run */
    const struct call_subject *used[SUBJECT_COUNT + 1];
    void *states[SUBJECT_COUNT + 1];
    unsigned read_count; /* of these, by calls_read_next() */
    struct turns turns[SIM_CLIENT_MAX];
    struct sim_call of[SIM_CLIENT_CALL_MAX * SIM_CLIENT_MAX]; /* by client; then their inner and their extra calls */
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

/* Few partitions get backlogs. Many need more reads at once than a call has slots. */
uint32_t calls_partition_count(struct sim *sim)
{
    enum { PADDING_BYTES = 8 << 10 };
    static const uint32_t counts[] = {2, 2, 4, AREG_PARTITION_COUNT_MAX};
    const uint32_t count = sim->options.seed % 3 == 0 ? counts[random_below(&sim->random, 4)] : 0;
    sim->room_bytes += (size_t)count * PADDING_BYTES;
    return count;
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
    for (unsigned i = 0; calls && i < SIM_CLIENT_MAX; i++)
        for (unsigned j = 0; j < calls->turns[i].count; j++)
            if (calls->turns[i].calls[j]->is_extra)
                machine_fini(&calls->turns[i].calls[j]->machine);
    for (unsigned i = 0; calls && i < calls->used_count; i++)
        if (i + 1 == calls->used_count || calls->states[i] != calls->states[i + 1])
            free(calls->states[i]);
    free(calls);
}

/* The call that may submit operations. NULL: the process runs no call. */
static struct sim_call *call_of(const struct sim *sim, uint32_t client_index)
{
    if (!sim->calls || process_role(sim, client_index) != ROLE_CLIENT)
        return NULL;
    if (sim->calls->turns[client_index].count > 0)
        return sim->calls->turns[client_index].calls[0];
    if (!sim->calls->of[client_index].subject)
        return NULL;
    struct sim_call *inner = &sim->calls->of[SIM_CLIENT_MAX + client_index];
    return inner->subject ? inner : &sim->calls->of[client_index];
}

/* ---------------------------------------------------------------- turns */

static void note_ended(struct machine *follower)
{
    (void)follower; /* calls_step() looks at all calls. */
}

static void pass_operation(struct machine *leader, struct machine *heir)
{
    ((struct sim_call *)heir)->key_indexes[heir->step.slot] =
        ((struct sim_call *)leader)->key_indexes[leader->step.slot];
}

static const struct combine_driver combine_driver = {.ended = note_ended, .handed_over = pass_operation};

/* Random limits alone would seldom end a call during a combined write. */
static void cancel_some(struct sim *sim, const struct turns *turns, unsigned count)
{
    const uint64_t round_ns = 2 * sim->weather.delay_max_ns + MS;
    for (unsigned i = 0; i < count; i++)
        if (random_below(&sim->random, 8) == 0)
            turns->calls[i]->cancel_ns =
                process_now(sim, turns->calls[i]->client_index) + draw_scale(sim, US, 2 * round_ns);
}

static void combine(struct sim *sim, struct sim_call *leader, struct client_op *op)
{
    const struct turns *turns = &sim->calls->turns[leader->client_index];
    const struct machine_time time = calls_now(sim, leader->client_index);
    unsigned count = 1;
    while (count < turns->count && combine_add(&leader->machine, &turns->calls[count]->machine, time, op))
        count++;
    sim->report->decided.followers += count - 1;
    if (count > 1)
        cancel_some(sim, turns, count);
}

static void check_order(struct sim *sim, struct turns *turns, const struct sim_call *call)
{
    const struct areg_call *result = &call->machine.result;
    const enum areg_call_kind kind = call->machine.request.kind;
    const uint64_t own = kind == AREG_CALL_LOG_APPEND   ? result->position
                         : kind == AREG_CALL_QUEUE_PUSH ? result->id
                                                        : (uint64_t)result->sum;
    if (own <= turns->last_result)
        broken(sim, "order", "a call (%s) took effect before an earlier one of its client", call->machine.kind->name);
    turns->last_result = own;
}

static void leave_turns(struct sim *sim, struct sim_call *call)
{
    struct turns *turns = &sim->calls->turns[call->client_index];
    unsigned kept_count = 0;
    if (turns->count > 0 && !call->machine.result.error && !call->machine.queue.partitions) /* These have no order. */
        check_order(sim, turns, call);
    for (unsigned i = 0; i < turns->count; i++)
        if (turns->calls[i] != call)
            turns->calls[kept_count++] = turns->calls[i];
    turns->count = kept_count;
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
    leave_turns(sim, call);
    combine_leave(&call->machine);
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
    struct client_op *op = &submission->op;
    if (partitions_have_hint(&call->machine)) {
        submission->error = AREG_ESTALE;
        return true;
    }
    combine(sim, call, op);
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
        if (call->is_inner || call_of(sim, call->client_index))
            return true;
        workload_think(sim, call->client_index);
        return false;
    } else if (kind == MACHINE_SUBMIT && call != call_of(sim, call->client_index)) {
        if (time.now_ns < machine->step.until_ns)
            return false;
        machine_resume(machine, time, AREG_EUNAVAIL, "earlier calls of this client lasted until the timeout");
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

/* Calls that have ended leave first, so that the others find their places in the order of the turns. */
static bool take_any_step(struct sim *sim, uint32_t client_index)
{
    struct sim_call *first = call_of(sim, client_index);
    if (!first)
        return false;
    const struct turns *turns = &sim->calls->turns[client_index];
    for (unsigned i = 0; i < turns->count; i++)
        if (turns->calls[i]->machine.step.kind == MACHINE_DONE)
            return take_step(sim, turns->calls[i]);
    if (take_step(sim, first))
        return true;
    for (unsigned i = 1; i < turns->count; i++)
        if (take_step(sim, turns->calls[i]))
            return true;
    return false;
}

void calls_step(struct sim *sim, uint32_t client_index)
{
    while (take_any_step(sim, client_index))
        continue;
}

uint64_t calls_wake_ns(const struct sim *sim, uint32_t client_index)
{
    const struct sim_call *call = call_of(sim, client_index);
    if (!call)
        return UINT64_MAX;
    const struct turns *turns = &sim->calls->turns[client_index];
    uint64_t wake_ns = u64_min(call->cancel_ns, call->late.until_ns ? call->late.until_ns : UINT64_MAX);
    for (unsigned i = 1; i < turns->count; i++)
        wake_ns = u64_min(wake_ns, u64_min(turns->calls[i]->cancel_ns, turns->calls[i]->machine.step.until_ns));
    const bool is_idle = call->machine.step.kind == MACHINE_PAUSE && call->idle_until_ns;
    return u64_min(wake_ns, is_idle ? call->idle_until_ns : runner_wake_ns(&call->machine.runner));
}

static void begin_extra_call(struct sim *sim, uint32_t client_index);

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
    if (combine_is_leader(&call->machine) && (!done->error || done->error == AREG_ESTALE) && !sim->nemesis.is_over &&
        random_below(&sim->random, 12) == 0)
        done->error = AREG_EMAYBE;
    /* A call may join a write whose read is older than the call. */
    if (sim->calls->turns[client_index].count > 0 && sim->is_submitting && random_below(&sim->random, 6) == 0)
        begin_extra_call(sim, client_index);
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

/* `call` has its client, its index and its flags. */
static bool start_drawn(struct sim *sim, struct sim_call *call, unsigned used_index)
{
    struct sim_calls *calls = sim->calls;
    call->state = calls->states[used_index];
    call->begin_ns = sim->now_ns;
    call->begin = calls_now(sim, call->client_index);
    call->cancel_ns = UINT64_MAX;
    struct areg_call_request request = {.count_max = (uint32_t)draw_scale(sim, 1, 16)};
    struct machine_options options = {.timeout_ms = call->is_final ? AREG_FOREVER : TIMEOUT_MS,
                                      .may_watch = true,
                                      .random_seed = random_next(&sim->random),
                                      .combine = &combine_driver};
    options.holds_at_once = sim->options.has_early_holds && random_below(&sim->random, 2);
    const bool reads_only = call->is_final || sim->clients[call->client_index].access.grant.role == ROLE_READ;
    if (!calls->used[used_index]->draw(sim, call, reads_only, &request, &options))
        return false;
    call->subject = calls->used[used_index];
    start(sim, call, &request, &options);
    sim->report->op_count++;
    return true;
}

static void begin_extra_call(struct sim *sim, uint32_t client_index)
{
    struct turns *turns = &sim->calls->turns[client_index];
    uint32_t index = 2 * SIM_CLIENT_MAX + client_index;
    while (index < SIM_CLIENT_CALL_MAX * SIM_CLIENT_MAX && sim->calls->of[index].subject)
        index += SIM_CLIENT_MAX;
    if (index >= SIM_CLIENT_CALL_MAX * SIM_CLIENT_MAX || sim->report->op_count >= sim->op_count_max)
        return;
    struct sim_call *call = &sim->calls->of[index];
    *call = (struct sim_call){.client_index = client_index, .index = index, .is_extra = true};
    if (start_drawn(sim, call, turns->used_index))
        turns->calls[turns->count++] = call;
}

/* In half of the runs, and then for half of the calls that combine. */
static bool gets_extra_calls(struct sim *sim, const struct sim_call *call)
{
    const struct machine *machine = &call->machine;
    return sim->options.seed / 2 % 2 == 1 && !call->is_final && call->subject != &subject_orders &&
           (machine->kind->traits & CALL_COMBINES) && machine->step.needs_turn && random_below(&sim->random, 2);
}

static bool begin_call(struct sim *sim, uint32_t client_index, unsigned used_index, bool is_final)
{
    struct sim_call *call = &sim->calls->of[client_index];
    *call = (struct sim_call){.client_index = client_index, .index = client_index, .is_final = is_final};
    if (!start_drawn(sim, call, used_index))
        return false;
    if (gets_extra_calls(sim, call)) {
        sim->calls->turns[client_index] = (struct turns){.count = 1, .calls = {call}, .used_index = used_index};
        for (uint64_t count = draw_between(sim, 1, SIM_EXTRA_CALL_MAX); count > 0; count--)
            begin_extra_call(sim, client_index);
    }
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
