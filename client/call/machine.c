/*
 * Keeps the steps and the time of a call. Also the calls that are one operation.
 */
#include "client/call/inside.h"

#include "client/call/combine.h"
#include "client/call/coordination/transaction_state.h"
#include "core/base/backoff.h"
#include "core/base/check.h"
#include "core/base/minmax.h"

#include <stdio.h>

enum {
    /* A longer try has met an outage or a slow application. It does not lengthen the pauses. */
    TRY_NS_USUAL_MAX = 20 * MS,
    /* A pause after a conflict lasts at most as long as so many tries, at first and in the end. */
    PAUSE_TRY_COUNT_FIRST = 8,
    PAUSE_TRY_COUNT_MAX = 32,
    /* A slow call gains nothing from a long first pause, since it will need holds. */
    PAUSE_NS_FIRST_MAX = 40 * MS,
    /* A call with holds pauses only before one of so many tries. */
    HELD_TRY_COUNT = 3,
};

/* A waiting client looks again after 1 to 2 ms at first, and after 32 to 64 ms in the end. */
static const struct backoff poll_backoff = {.first_ns = MS, .max_ns = 32 * MS};

/* ---------------------------------------------------------------- steps */

static void set_step(struct machine *machine, enum machine_step_kind kind, uint64_t until_ns, machine_then_fn *then)
{
    machine->step.kind = kind;
    machine->step.until_ns = until_ns;
    machine->step.takes_news = false;
    machine->then = then;
    machine->result.state = kind == MACHINE_DONE    ? AREG_CALL_ENDED
                            : kind == MACHINE_PAUSE ? AREG_CALL_PAUSED
                                                    : AREG_CALL_RUNNING;
}

void machine_submit(struct machine *machine, struct client_op op, machine_then_fn *then)
{
    op.deadline_ns = u64_max(op.deadline_ns, machine->deadline_ns);
    const enum pool_kind pool = machine->request.ttl_ms > 0 ? POOL_TRANSACTIONAL : machine->kind->family->pool;
    if (pool > op.access.least_pool && pool != POOL_OBJECTS) /* `is_of_object` asks for an object pool. */
        op.access.least_pool = pool;
    op.stall_ns = machine->kind->traits & CALL_SHARES_LINK ? (uint64_t)machine->request.timeout_ms * MS : 0;
    starving_mark(machine, &op);
    machine->step.op = op;
    machine->submitted = NULL;
    set_step(machine, MACHINE_SUBMIT, op.deadline_ns, then);
}

void machine_sleep(struct machine *machine, uint64_t until_ns, machine_then_fn *then)
{
    set_step(machine, MACHINE_SLEEP, until_ns, then);
}

void machine_pause(struct machine *machine, machine_then_fn *then)
{
    set_step(machine, MACHINE_PAUSE, machine->deadline_ns, then);
}

enum areg_error machine_detail(struct machine *machine, enum areg_error error, const char *detail)
{
    if (detail && detail != machine->detail)
        snprintf(machine->detail, sizeof machine->detail, "%s", detail);
    return error;
}

void machine_end(struct machine *machine, enum areg_error error, const char *detail)
{
    machine->result.error = machine_detail(machine, error && machine->may_have_effect ? AREG_EMAYBE : error, detail);
    machine->step.needs_turn = false;
    slice_unref(&machine->sent);
    set_step(machine, MACHINE_DONE, UINT64_MAX, NULL);
}

void machine_show(struct machine *machine, struct slice value)
{
    const struct slice shown = value.bytes > 0 ? slice_ref(value) : (struct slice){0};
    slice_unref(&machine->value);
    machine->value = shown;
    machine->result.data = shown.bytes > 0 ? (const void *)shown.at : "";
    machine->result.data_bytes = shown.bytes;
}

/* ---------------------------------------------------------------- time */

void machine_restart_timeout(struct machine *machine)
{
    machine->deadline_ns = ns_after(machine->time.now_ns, machine->request.timeout_ms);
    machine->try_ns = machine->time.now_ns;
}

void machine_extend(struct machine *machine, uint64_t progress_ns)
{
    CHECK(machine->step.kind == MACHINE_SUBMIT);
    if (machine->step.is_urgent)
        return;
    machine->deadline_ns = u64_max(machine->deadline_ns, ns_after(progress_ns, machine->request.timeout_ms));
    machine->step.until_ns = machine->step.op.deadline_ns = u64_max(machine->step.until_ns, machine->deadline_ns);
}

bool machine_back_off(struct machine *machine, machine_then_fn *then)
{
    const uint64_t now_ns = machine->time.now_ns;
    const uint64_t try_ns = u64_min(now_ns - u64_min(machine->try_ns, now_ns), TRY_NS_USUAL_MAX);
    /* A write that begins just before the deadline would end with an unknown outcome. */
    if (now_ns + 4 * try_ns >= machine->deadline_ns) {
        machine_detail(machine, AREG_EUNAVAIL, "other writers kept changing the register until the timeout");
        return false;
    }
    /*
     * With holds, the members order the calls. The first try may lose to writes that were under way. After a second
     * loss the call backs off, because the holds have not helped: a member may refuse them.
     */
    if (starving_note_loss(machine, machine->try_ns) &&
        machine->starving.held_loss_count % HELD_TRY_COUNT + 1 < HELD_TRY_COUNT) {
        starving_keep_holds(machine, now_ns + 1);
        machine->conflict_count++;
        machine->try_ns = now_ns;
        machine_sleep(machine, now_ns, then);
        return true;
    }
    const struct backoff backoff = {.first_ns = u64_min(PAUSE_TRY_COUNT_FIRST * try_ns, PAUSE_NS_FIRST_MAX),
                                    .max_ns = PAUSE_TRY_COUNT_MAX * try_ns};
    const uint64_t spread_ns =
        u64_min(backoff_ns(backoff, machine->conflict_count++), (machine->deadline_ns - now_ns) / 16);
    machine->try_ns = now_ns + random_below(&machine->random, spread_ns + 1);
    machine_sleep(machine, machine->try_ns, then);
    return true;
}

/* A canceled call begins its sleep, too. So it ends with AREG_ECANCELED, not with the outcome of its last look. */
bool machine_may_wait(const struct machine *machine)
{
    return machine->time.now_ns < machine->wait_end_ns && machine->holder.phase != LEASE_GIVING_BACK;
}

void machine_poll(struct machine *machine, enum areg_error error, machine_then_fn *then)
{
    const uint64_t pause_ns = backoff_ns(poll_backoff, machine->poll_count++);
    const uint64_t until_ns = machine->time.now_ns + pause_ns + random_below(&machine->random, pause_ns);
    machine->try_ns = u64_min(until_ns, machine->wait_end_ns);
    machine->deadline_ns = ns_after(machine->try_ns, machine->request.timeout_ms);
    if (error == AREG_EUNAVAIL) /* A look into an outage takes all the time that it has. */
        machine->deadline_ns = u64_min(machine->deadline_ns, machine->wait_end_ns);
    machine->conflict_count = 0;
    machine->step.needs_turn = false;
    machine_sleep(machine, machine->try_ns, then);
}

/* ---------------------------------------------------------------- outcomes */

static bool outlasts_cancel(const struct machine *machine)
{
    return machine->step.has_locks || machine->cleans_up || lease_outlasts_cancel(machine);
}

/* The error with which the present step ends without being carried out. */
static struct machine_outcome refusal_of(const struct machine *machine)
{
    const struct machine_step *step = &machine->step;
    if (step->kind == MACHINE_AWAIT || step->kind == MACHINE_DONE)
        return (struct machine_outcome){0};
    if (machine->is_aborted || (machine->is_canceled && !outlasts_cancel(machine)))
        return (struct machine_outcome){.error = AREG_ECANCELED, .detail = ""};
    if (step->kind != MACHINE_SUBMIT || machine->time.now_ns < step->until_ns)
        return (struct machine_outcome){0};
    const char *detail = machine->poll_count > 0 && machine->detail[0]
                             ? machine->detail
                             : "the timeout ended before the call was complete";
    return (struct machine_outcome){.error = AREG_EUNAVAIL, .detail = detail, .slot = step->slot};
}

static void settle(struct machine *machine)
{
    for (struct machine_outcome refusal; (refusal = refusal_of(machine)).error;)
        machine->then(machine, &refusal);
}

static void take(struct machine *machine, struct machine_time time, const struct machine_outcome *outcome)
{
    CHECK(machine->step.kind != MACHINE_DONE);
    machine->time = time;
    machine->then(machine, outcome);
    settle(machine);
}

void machine_submitted(struct machine *machine)
{
    CHECK(machine->step.kind == MACHINE_SUBMIT);
    set_step(machine, MACHINE_AWAIT, UINT64_MAX, machine->then);
    if (machine->submitted)
        machine->submitted(machine);
}

void machine_take_done(struct machine *machine, struct machine_time time, unsigned slot, struct client_done *done)
{
    struct machine_outcome outcome = {
        .error = done->error, .detail = done->detail, .tag = done->tag, .slot = slot, .done = done};
    if (!done->error && done->kind == CLIENT_GET && !transact_has_op(machine) && !machine->object)
        outcome.error = client_join(done->pieces, done->piece_count, done->value_bytes, &outcome.value);
    starving_note_done(machine, done);
    take(machine, time, &outcome);
    slice_unref(&outcome.value);
}

void machine_pass_outcome(struct machine *machine, struct runner *inner, const struct machine_outcome *outcome)
{
    struct client_done done = {.error = outcome->error,
                               .tag = outcome->tag,
                               .value_bytes = (uint32_t)outcome->value.bytes,
                               .piece_count = outcome->value.bytes > 0,
                               .pieces = {outcome->value}};
    if (outcome->error)
        snprintf(done.detail, sizeof done.detail, "%s", outcome->detail);
    runner_take_slot(inner, machine->time, outcome->done ? outcome->slot : machine->step.slot, &done);
}

void machine_take_cluster(struct machine *machine, struct machine_time time, const struct cluster *cluster)
{
    CHECK(machine->step.kind == MACHINE_GET_CLUSTER);
    take(machine, time, &(struct machine_outcome){.detail = "", .cluster = cluster});
}

void machine_consult(struct machine *machine, struct machine_time time, struct client *engine)
{
    CHECK(machine->step.kind == MACHINE_CONSULT);
    take(machine, time, &(struct machine_outcome){.detail = "", .engine = engine});
}

void machine_resume(struct machine *machine, struct machine_time time, enum areg_error error, const char *detail)
{
    CHECK(machine->step.kind != MACHINE_AWAIT && machine->step.kind != MACHINE_PAUSE);
    take(machine, time, &(struct machine_outcome){.error = error, .detail = detail, .slot = machine->step.slot});
}

void machine_continue(struct machine *machine, struct machine_time time, enum areg_change change, struct slice value)
{
    CHECK(machine->step.kind == MACHINE_PAUSE);
    take(machine, time, &(struct machine_outcome){.detail = "", .change = change, .value = value});
    runner_check(&machine->runner);
}

bool machine_cancel(struct machine *machine, struct machine_time time)
{
    machine->time = time;
    machine->is_canceled = true;
    combine_cancel(machine);
    if (machine->kind->family->cancel)
        machine->kind->family->cancel(machine);
    if (machine_has_lease(machine))
        lease_give_back(machine);
    settle(machine);
    runner_check(&machine->runner);
    return machine->step.kind == MACHINE_AWAIT && !outlasts_cancel(machine);
}

void machine_abort(struct machine *machine, struct machine_time time)
{
    machine->time = time;
    machine->is_canceled = machine->is_aborted = true;
    combine_cancel(machine);
    if (machine->kind->family->cancel)
        machine->kind->family->cancel(machine);
    settle(machine);
}

/* ---------------------------------------------------------------- the shape */

static bool shape_next(void *own, struct submission *submission)
{
    const struct machine *machine = own;
    if (machine->step.kind != MACHINE_SUBMIT)
        return false;
    submission->op = machine->step.op;
    submission->slot = machine->step.slot;
    partitions_limit_read(machine, submission);
    return true;
}

static void shape_submitted(void *machine, unsigned slot)
{
    (void)slot;
    machine_submitted(machine);
}

static void shape_refused(void *machine, struct machine_time time, const struct submission *submission)
{
    machine_resume(machine, time, submission->error, submission->detail);
}

static void shape_take(void *machine, struct machine_time time, unsigned slot, struct client_done *done)
{
    machine_take_done(machine, time, slot, done);
}

static uint64_t shape_wake_ns(const void *own)
{
    const struct machine_step *step = &((const struct machine *)own)->step;
    if (step->kind == MACHINE_SUBMIT)
        return 0;
    if (combine_is_leader(own))
        return step->until_ns;
    return step->kind == MACHINE_AWAIT || step->kind == MACHINE_PAUSE ? UINT64_MAX : step->until_ns;
}

static void wake_leader(struct machine *machine, struct machine_time time, struct client *engine)
{
    machine->time = time;
    combine_wake(machine, engine);
    settle(machine);
}

static bool shape_wake(void *own, struct machine_time time, struct client *engine)
{
    struct machine *machine = own;
    const enum machine_step_kind kind = machine->step.kind;
    if (kind == MACHINE_CONSULT)
        machine_consult(machine, time, engine);
    else if (kind == MACHINE_GET_CLUSTER && client_cluster(engine))
        machine_take_cluster(machine, time, client_cluster(engine));
    else if ((kind == MACHINE_SLEEP || kind == MACHINE_GET_CLUSTER) && time.now_ns >= machine->step.until_ns)
        machine_resume(machine, time, kind == MACHINE_SLEEP ? AREG_OK : AREG_EUNAVAIL, "");
    else if (combine_is_leader(machine) && time.now_ns >= machine->step.until_ns)
        wake_leader(machine, time, engine);
    else
        return false;
    return true;
}

static bool shape_has_ended(const void *machine)
{
    return ((const struct machine *)machine)->step.kind == MACHINE_DONE;
}

static void shape_check(const void *own)
{
    const struct machine *machine = own;
    const struct machine_step *step = &machine->step;
    CHECK((step->kind == MACHINE_DONE) == (machine->then == NULL));
    CHECK((step->kind == MACHINE_DONE) == (machine->result.state == AREG_CALL_ENDED));
    CHECK(step->kind != MACHINE_PAUSE || machine->result.state == AREG_CALL_PAUSED);
    /* Otherwise the call would wait, or block the other writers of its key, for ever. */
    CHECK(step->kind != MACHINE_AWAIT || runner_running_count(&machine->runner) > 0);
    CHECK(step->kind != MACHINE_DONE || !step->needs_turn);
    /* After a cancellation, only the steps that give back a lease, a lock or an upload begin. */
    if (machine->is_canceled && step->kind != MACHINE_AWAIT && step->kind != MACHINE_DONE)
        CHECK(!machine->is_aborted && outlasts_cancel(machine));
    if (step->kind == MACHINE_SUBMIT)
        CHECK(step->slot < MACHINE_SLOT_COUNT && step->op.deadline_ns == step->until_ns);
    combine_check_state(machine);
    if (machine->kind->family->check_state)
        machine->kind->family->check_state(machine);
}

static const struct machine_shape shape = {.next = shape_next,
                                           .submitted = shape_submitted,
                                           .refused = shape_refused,
                                           .take = shape_take,
                                           .wake_ns = shape_wake_ns,
                                           .wake = shape_wake,
                                           .has_ended = shape_has_ended,
                                           .check = shape_check};

/* ---------------------------------------------------------------- calls that are one operation */

static void after_access(struct machine *machine, const struct machine_outcome *outcome)
{
    machine->result.tag = (struct areg_tag){outcome->tag.z, outcome->tag.w};
    machine->result.ttl_ms = outcome->error ? 0 : outcome->done->ttl_left_ms;
    if (!outcome->error && machine->request.kind == AREG_CALL_GET)
        machine_show(machine, outcome->value);
    if (!outcome->error && machine->request.kind == AREG_CALL_STAT)
        machine->result.data_bytes = outcome->done->value_bytes;
    machine_end(machine, outcome->error, outcome->detail);
}

void single_op_begin(struct machine *machine)
{
    static const enum client_op_kind kinds[] = {[AREG_CALL_GET] = CLIENT_GET,
                                                [AREG_CALL_PUT] = CLIENT_PUT,
                                                [AREG_CALL_DEL] = CLIENT_DEL,
                                                [AREG_CALL_STAT] = CLIENT_STAT};
    const struct client_op op = {
        .kind = kinds[machine->request.kind],
        .key = machine->key,
        .access = {.value = machine->data,
                   .ttl_ms = machine->request.ttl_ms,
                   .sees_intents = machine->request.kind == AREG_CALL_DEL && (machine->request.flags & AREG_CALL_FORCE),
                   .is_conditional = machine->request.base != NULL,
                   .expected_tag = {machine->base.z, machine->base.writer}}};
    machine_submit(machine, op, after_access);
}

/* ---------------------------------------------------------------- beginning and end */

static enum areg_error check_request(struct machine *machine, const struct areg_call_request *request)
{
    const struct call_fault fault = machine->kind->check ? machine->kind->check(request) : (struct call_fault){0};
    if (fault.error)
        return machine_detail(machine, fault.error, fault.detail);
    if (request->data_bytes > AREG_VALUE_BYTES_MAX)
        return machine_detail(machine, AREG_ETOOBIG, "a value can have at most 16 MiB");
    if (!request->data && request->data_bytes > 0)
        return machine_detail(machine, AREG_EINVAL, "the value is missing");
    return AREG_OK;
}

static uint32_t default_timeout_ms(const struct areg_call_request *request, const struct machine_options *options)
{
    const bool is_in_try = call_is_txn(request->kind) && request->txn && request->txn->timeout_ms > 0;
    return is_in_try ? request->txn->timeout_ms : options->timeout_ms;
}

enum areg_error machine_init(struct machine *machine, const struct areg_call_request *request,
                             const struct machine_options *options, struct machine_time time)
{
    *machine = (struct machine){.result = {.detail = machine->detail, .arg = request->arg},
                                .request = *request,
                                .data = slice_borrow(request->data, request->data_bytes),
                                .kind = call_kind_of(request->kind),
                                .options = *options,
                                .time = time,
                                .random = {options->random_seed},
                                .token = request->token};
    runner_init(&machine->runner, &shape, machine);
    if (!call_is_listing(request->kind) && !options->object.only_sweeps)
        machine->runner.pool = (struct shard_range){options->listing.shard_first, options->listing.shard_count};
    const struct call_kind *kind = machine->kind;
    const enum areg_error error = check_request(machine, request);
    if (error)
        return error;
    /* The name of a log that is cut here is still too long. */
    const struct slice key =
        slice_borrow(request->key, request->key ? u64_min(request->key_bytes, AREG_KEY_BYTES_MAX) : 0);
    machine->key = slice_copy(key);
    if (machine->key.bytes != key.bytes)
        return machine_detail(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
    machine->base = request->base ? *request->base : machine->base;
    machine->request.timeout_ms = request->timeout_ms ? request->timeout_ms : default_timeout_ms(request, options);
    machine->wait_end_ns = kind->traits & CALL_WAITS ? ns_after(time.now_ns, request->wait_ms) : 0;
    const enum areg_error init_error = kind->family->init ? kind->family->init(machine, request) : AREG_OK;
    if (init_error)
        return init_error;
    machine_restart_timeout(machine);
    if (options->holds_at_once)
        starving_note_loss(machine, time.now_ns - u64_min(time.now_ns, TRY_NS_USUAL_MAX));
    (kind->family->prepare ? kind->family->prepare : kind->begin)(machine);
    settle(machine);
    return AREG_OK;
}

void machine_fini(struct machine *machine)
{
    if (machine->kind && machine->kind->family->fini)
        machine->kind->family->fini(machine);
    slice_unref(&machine->sent);
    slice_unref(&machine->value);
    slice_unref(&machine->key);
    if (machine->data.owner)
        slice_unref(&machine->data);
}
