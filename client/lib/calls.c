#include "client/lib/calls.h"

#include "client/call/coordination/transaction_state.h"
#include "client/engine/watch.h"
#include "client/lib/encryption.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/os/clock.h"
#include "core/text/append.h"

#include <stdlib.h>
#include <string.h>

/* areg_call_free() cannot reach the handle. So a call that pauses with a turn looks this often whether it was freed. */
enum { FREED_LOOK_NS = 100 * MS };
/* The same for a watch, which would never end. */
#define FREED_WATCH_LOOK_NS UINT64_C(5000000000)
#define KNOWN_FLAGS                                                                                                    \
    (AREG_CALL_REPORT | AREG_CALL_BORROW | AREG_CALL_LIMIT | AREG_CALL_PREFIX | AREG_CALL_FAIL_FAST |                  \
     AREG_CALL_FORCE | AREG_CALL_SIZES)

struct machine_time calls_time(void)
{
    return (struct machine_time){clock_now_ns(), clock_wall_ns() / MS};
}

/* ---------------------------------------------------------------- references */

static void unref(struct handle_call *call)
{
    if (atomic_fetch_sub(&call->reference_count, 1) > 1)
        return;
    machine_fini(&call->machine);
    if (call->slots != &call->slot)
        free(call->slots);
    free(call->records);
    free(call);
}

void areg_call_free(struct areg_call *call)
{
    if (call)
        unref(handle_call_of(call));
}

/* Whether only the handle still refers to the call. */
static bool is_freed(const struct handle_call *call)
{
    return call->reference_count == (call->client ? 1U : 0U) + (ring_is_empty(&call->reported) ? 0U : 1U);
}

static enum areg_error check_owner(struct areg_client *client, const struct handle_call *call)
{
    return call->client == client ? AREG_OK : handle_detail(client, AREG_EINVAL, "the call belongs to another handle");
}

static void set_running(struct handle_call *call, bool is_running)
{
    call->client->calls->running_count += (uint32_t)is_running - (uint32_t)call->is_running;
    call->is_running = is_running;
}

static void set_locking(struct handle_call *call, bool has_locks)
{
    call->client->calls->locking_count += (uint32_t)has_locks - (uint32_t)call->has_locks;
    call->has_locks = has_locks;
}

static enum areg_error attach(struct areg_client *client, struct handle_call *call)
{
    struct calls *calls = client->calls;
    if (call->client)
        return check_owner(client, call);
    if (timer_heap_reserve(&calls->timers, calls->attached_count + 1) != AREG_OK)
        return handle_detail(client, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
    calls->attached_count++;
    call->client = client;
    call->machine.options.partition_hints = &calls->partition_hints;
    call->reference_count++;
    ring_insert(&calls->attached, &call->attached);
    return AREG_OK;
}

static void detach(struct handle_call *call)
{
    struct areg_client *client = call->client;
    struct runner *runner = &call->machine.runner;
    combine_leave(&call->machine);
    for (unsigned slot = 0; runner->running_slots >> slot && !hub_is_inherited(client); slot++) {
        if (runner_is_running(runner, slot)) {
            ticket_abandon(client, runner->ids[slot]);
            admission_count(call->slots[slot].lane, -1);
        }
    }
    runner_forget(runner);
    if (call->machine.watch && !hub_is_inherited(client)) {
        hub_lock(client);
        machine_close_watch(&call->machine, client->engine);
        hub_unlock(client);
    }
    admission_leave(call);
    admission_leave_turn(call);
    timer_heap_remove(&client->calls->timers, &call->timer_place);
    set_running(call, false);
    set_locking(call, false);
    ring_remove(&call->attached);
    client->calls->attached_count--;
    call->client = NULL;
    unref(call);
}

static void report(struct handle_call *call)
{
    if (!(call->machine.request.flags & AREG_CALL_REPORT) || !ring_is_empty(&call->reported))
        return;
    call->reference_count++;
    ring_insert(&call->client->calls->reported, &call->reported);
}

/* ---------------------------------------------------------------- steps */

static void advance(struct handle_call *call, struct machine_time time);

static void take_outcome(struct areg_client *client, struct client_done *done, void *arg)
{
    (void)client;
    struct call_slot *slot = arg;
    struct handle_call *call = slot->call;
    const struct machine_time time = calls_time();
    admission_count(slot->lane, -1);
    if (!done->error || done->error == AREG_ENOTFOUND || done->error == AREG_ESTALE)
        slot->lane->progress_ns = time.now_ns;
    admission_leave(call);
    const bool has_paused = call->machine.step.kind == MACHINE_PAUSE; /* a watch that reads ahead */
    runner_take_slot(&call->machine.runner, time, (unsigned)(slot - call->slots), done);
    if (!has_paused)
        advance(call, time);
}

/* The call keeps its `unreleased_id`, since its next operation may ask again. */
static void release_holds(const struct handle_call *call)
{
    struct areg_client *client = call->client;
    if (!call->machine.starving.unreleased_id || hub_is_inherited(client))
        return;
    hub_lock(client);
    client_release_holds(client->engine, call->machine.starving.unreleased_id);
    if (!client->is_in_turn) /* The application may not come back for a long time. */
        hub_send(client);
    hub_unlock(client);
}

/* False: the call is queued. */
static bool submit(struct runner *runner, struct client *engine, struct submission *submission)
{
    (void)engine;
    struct handle_call *call = runner->driver.arg;
    const struct machine *machine = &call->machine;
    if (!admission_take_turn(call)) {
        release_holds(call); /* The call with the turn may be waiting for them. */
        return false;
    }
    submission->op.access.hold.passes |= admission_delays_lease(call);
    const bool is_outdated = call->has_waited_for_turn && submission->op.access.is_conditional;
    call->has_waited_for_turn = false;
    if (is_outdated || partitions_have_hint(machine)) {
        submission->error = AREG_ESTALE;
        return true;
    }
    struct lane *lane = admission_enter(call);
    if (!lane)
        return false;
    struct call_slot *slot = &call->slots[submission->slot];
    *slot = (struct call_slot){.call = call, .lane = lane};
    const bool is_listed_size = machine->scan && submission->op.kind == CLIENT_STAT; /* like those on a page */
    const struct ticket how = {.outcome = take_outcome,
                               .arg = slot,
                               .is_stat = machine->request.kind == AREG_CALL_STAT,
                               .is_as_stored = machine->transact || machine->object || is_listed_size};
    submission->op.access.due_ns = machine->watcher ? 0 : call->due_ns; /* a watch outlasts any deadline */
    admission_combine(call, &submission->op);
    submission->error = ticket_try_register(call->client, submission->op, how, &submission->id, &submission->detail);
    if (!submission->error)
        admission_count(lane, 1);
    return true;
}

static void cancel_ticket(struct runner *runner, uint64_t id)
{
    const struct handle_call *call = runner->driver.arg;
    ticket_cancel(call->client, id);
}

/* False: the call must wait, or has paused or ended. Only its timer ends a sleep, so that other calls get a turn. */
static bool take_step(struct handle_call *call, struct machine_time *time)
{
    struct calls *calls = call->client->calls;
    struct runner *runner = &call->machine.runner;
    const struct machine_step *step = &call->machine.step;
    set_locking(call, step->has_locks);
    if (!step->needs_turn)
        admission_leave_turn(call);
    if (machine_has_idle_holds(&call->machine)) {
        release_holds(call);
        machine_note_released(&call->machine);
    }
    if (step->kind == MACHINE_GET_CLUSTER && !calls->cluster) {
        ring_insert(&calls->mapless, &call->queued);
        return false;
    }
    if (step->kind == MACHINE_GET_CLUSTER) { /* Without the lock, since a commit encrypts its values next. */
        *time = calls_time();
        machine_take_cluster(&call->machine, *time, calls->cluster);
        return true;
    }
    if (step->kind != MACHINE_CONSULT)
        return runner_submit(runner, NULL, *time);
    hub_lock(call->client);
    *time = calls_time();
    const bool has_gone_on = runner_wake(runner, call->client->engine, *time);
    hub_unlock(call->client);
    return has_gone_on;
}

/* Its operations go on while it is paused, so it stays attached until it is freed. */
static bool is_lasting(const struct handle_call *call)
{
    return call->machine.watcher || call_is_stream(call->machine.request.kind);
}

static void set_timer(struct handle_call *call)
{
    struct timer_heap *timers = &call->client->calls->timers;
    struct timer timer = {.due_ns = call->machine.step.until_ns, .place = &call->timer_place, .subject = call};
    if (is_lasting(call))
        timer.due_ns = u64_min(timer.due_ns, clock_now_ns() + FREED_WATCH_LOOK_NS);
    else if (call->machine.step.kind == MACHINE_PAUSE)
        timer.due_ns = u64_min(timer.due_ns, clock_now_ns() + FREED_LOOK_NS);
    if ((call->machine.step.kind == MACHINE_AWAIT && !combine_is_leader(&call->machine)) || timer.due_ns == UINT64_MAX)
        timer_heap_remove(timers, &call->timer_place);
    else
        timer_heap_set(timers, &timer);
}

/* A detail may end with a command, like "run: areg log del LOG", which must not delete in another pool. */
static void add_pool_to_command(struct handle_call *call)
{
    char *detail = call->machine.detail;
    const char *command = strstr(detail, ": areg ");
    if (command && call->client->pool[0] && !strstr(command, " --pool "))
        text_append(detail, sizeof call->machine.detail, " --pool %s", call->client->pool);
}

static void advance(struct handle_call *call, struct machine_time time)
{
    while (take_step(call, &time))
        continue;
    set_running(call, call->machine.result.state == AREG_CALL_RUNNING);
    if (call->machine.result.error)
        add_pool_to_command(call);
    if (call->machine.step.kind == MACHINE_PAUSE && call->machine.result.txn)
        call->machine.result.txn->client = call->client;
    if (!call->is_running)
        report(call);
    if (call->is_running || call->has_turn || (is_lasting(call) && call->machine.step.kind == MACHINE_PAUSE))
        set_timer(call);
    else
        detach(call);
}

void calls_advance(struct handle_call *call)
{
    advance(call, calls_time());
}

/* ---------------------------------------------------------------- a turn of the handle */

static void end_wait_for_cluster(struct handle_call *call)
{
    struct areg_client *client = call->client;
    char detail[sizeof client->detail];
    admission_leave(call);
    if (!client->calls->cluster) {
        const enum areg_error error = handle_why_no_cluster(client, detail);
        machine_resume(&call->machine, calls_time(), error, detail);
    }
    calls_advance(call);
}

static bool cancel(struct handle_call *call);

static void take_timer(struct handle_call *call, struct machine_time time)
{
    struct machine *machine = &call->machine;
    admission_extend(call);
    const bool is_due = machine->step.until_ns <= time.now_ns;
    if (machine->step.kind == MACHINE_PAUSE && machine->object && is_freed(call)) {
        cancel(call); /* Its upload would stay open for a day. */
    } else if ((machine->step.kind == MACHINE_PAUSE && (is_due || is_freed(call))) ||
               (machine->watcher && is_freed(call))) {
        detach(call);
    } else if (!is_due) {
        set_timer(call);
    } else if (machine->step.kind == MACHINE_GET_CLUSTER) {
        end_wait_for_cluster(call);
    } else {
        admission_leave(call);
        if (machine->step.kind == MACHINE_SUBMIT)
            machine_resume(machine, time, AREG_EUNAVAIL, "earlier calls of this client lasted until the timeout");
        else if (machine->step.kind == MACHINE_SLEEP || combine_is_leader(machine))
            runner_wake(&machine->runner, NULL, time);
        calls_advance(call);
    }
}

static size_t run_due(struct areg_client *client, bool has_map_news)
{
    struct calls *calls = client->calls;
    const struct machine_time time = calls_time();
    size_t count = 0;
    for (struct handle_call *call; has_map_news && (call = ring_first(&calls->mapless)); count++)
        end_wait_for_cluster(call);
    for (struct timer due; timer_heap_due_ns(&calls->timers) < time.now_ns && timer_heap_pop(&calls->timers, &due);
         count++)
        take_timer(due.subject, time);
    for (struct handle_call *call; (call = ring_first(&calls->ready)); count++) {
        admission_leave(call);
        admission_extend(call);
        calls_advance(call);
    }
    return count + admission_run(client);
}

/* With the hub's lock. A call that news has woken is ready. */
static void take_news(struct areg_client *client)
{
    for (struct handle_call *call; (call = client_next_watch(client->engine));)
        if (machine_take_news(&call->machine, calls_time()))
            ring_insert(&client->calls->ready, &call->queued);
}

size_t calls_turn(struct areg_client *client)
{
    struct calls *calls = client->calls;
    if (!calls)
        return 0;
    client->seat.is_alarmed = false;
    if (!calls->cluster && client_is_ready(client->engine)) {
        const struct pool *pool = client_pool(client->engine);
        calls->cluster = client_cluster(client->engine);
        calls->pool = pool && !shard_is_genesis(pool->shard_first) ? *pool : (struct pool){0};
        admission_take_cluster(calls);
    }
    take_news(client);
    const bool has_map_news =
        !ring_is_empty(&calls->mapless) && (calls->cluster || client_seeds_refuse(client->engine));
    if (!has_map_news && ring_is_empty(&calls->ready) && ring_is_empty(&calls->blocked) &&
        (calls->timers.count == 0 || timer_heap_due_ns(&calls->timers) >= clock_now_ns()))
        return 0;
    hub_unlock(client);
    const size_t count = run_due(client, has_map_news);
    hub_lock(client);
    return count;
}

void calls_plan(struct areg_client *client)
{
    const struct calls *calls = client->calls;
    if (!calls)
        return;
    client->seat.wants_cluster = !calls->cluster && calls->attached_count > 0;
    /* Another thread may have received the map while this one ran calls. */
    const bool is_due =
        !ring_is_empty(&calls->ready) || (client->seat.wants_cluster && client_is_ready(client->engine));
    hub_set_alarm(client, is_due ? 0 : timer_heap_due_ns(&calls->timers));
}

bool calls_have_news(const struct areg_client *client)
{
    return client->calls && !ring_is_empty(&client->calls->reported);
}

bool calls_are_running(const struct areg_client *client)
{
    return client->calls && client->calls->running_count > 0;
}

/* ---------------------------------------------------------------- beginning */

static enum areg_error create_calls(struct areg_client *client)
{
    struct calls *calls = calloc(1, sizeof *calls);
    if (!calls)
        return handle_detail(client, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
    ring_init(&calls->attached, NULL);
    ring_init(&calls->reported, NULL);
    ring_init(&calls->ready, NULL);
    ring_init(&calls->mapless, NULL);
    admission_init(calls);
    calls->random = client->random;
    client->calls = calls;
    return AREG_OK;
}

static bool is_sound(const struct areg_record *record)
{
    return record->tag_count <= AREG_LOG_TAGS_MAX && (record->tags || record->tag_count == 0) &&
           record->data_bytes <= AREG_VALUE_BYTES_MAX && (record->data || record->data_bytes == 0);
}

/* Unsound records stay as they are, since the log refuses them before the call has begun. */
static bool copy_records(struct handle_call *call, struct areg_call_request *request)
{
    const size_t count = request->records && request->record_count <= AREG_LOG_BATCH_MAX ? request->record_count : 0;
    const size_t head_bytes = count * (sizeof *call->records + AREG_LOG_TAGS_MAX * sizeof(uint64_t));
    size_t data_bytes = 0;
    for (size_t i = 0; i < count; i++) {
        if (!is_sound(&request->records[i]))
            return true;
        data_bytes += request->records[i].data_bytes;
    }
    if (count == 0)
        return true;
    call->records = malloc(head_bytes + data_bytes);
    if (!call->records)
        return false;
    uint64_t *tags = (uint64_t *)(call->records + count);
    char *data = (char *)call->records + head_bytes;
    for (size_t i = 0; i < count; i++) {
        const struct areg_record *record = &request->records[i];
        call->records[i] = (struct areg_record){0, tags, record->tag_count, data, record->data_bytes};
        for (size_t j = 0; j < record->tag_count; j++)
            *tags++ = record->tags[j];
        if (record->data_bytes > 0)
            data = mempcpy(data, record->data, record->data_bytes);
    }
    request->records = call->records;
    return true;
}

static bool copy_data(struct machine *machine)
{
    const struct slice copy = slice_copy(machine->data);
    if (copy.bytes != machine->data.bytes)
        return false;
    machine->data = copy;
    if (machine->request.kind == AREG_CALL_PUT)
        machine->step.op.access.value = copy;
    return true;
}

/* Replace the request's structs of options by copies that have this release's size. */
static bool copy_options(struct areg_call_request *request, struct areg_object_options *options,
                         struct areg_object_query *query)
{
    const bool is_known =
        object_options_copy(options, request->object) && options_copy(query, sizeof *query, request->query);
    request->object = options;
    request->query = query;
    return is_known;
}

static enum areg_error init_call(struct areg_client *client, struct handle_call *call, struct areg_call_request request,
                                 const struct list_options *listing)
{
    const bool copies = !(request.flags & AREG_CALL_BORROW);
    const struct machine_options options = {.timeout_ms = client->timeout_ms,
                                            .random_seed = random_next(&client->calls->random),
                                            .uses_pool = client->pool[0] != 0,
                                            .may_watch = true,
                                            .cipher = encryption_cipher(client),
                                            .combine = &admission_combine_driver,
                                            .partition_hints = &client->calls->partition_hints,
                                            .listing = listing ? *listing : (struct list_options){0}};
    call->reference_count = 1;
    call->due_ns = client->due_ns;
    ring_init(&call->attached, call);
    ring_init(&call->reported, call);
    ring_init(&call->queued, call);
    ring_init(&call->turn_waiters, NULL);
    const bool has_slots = call_kind_of(request.kind)->family->has_slots || (request.flags & AREG_CALL_PREFIX);
    call->slots = has_slots ? calloc(MACHINE_SLOT_COUNT, sizeof *call->slots) : &call->slot;
    if (!call->slots || (copies && !copy_records(call, &request)))
        return handle_detail(client, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
    if (call_is_object(request.kind) && !client->pool[0] && !listing)
        return handle_detail(client, AREG_EINVAL, NO_OBJECT_POOL_TEXT);
    struct areg_object_options object = {0};
    struct areg_object_query query = {0};
    if (call_is_object(request.kind) && !copy_options(&request, &object, &query))
        return handle_detail(client, AREG_EINVAL, "an option needs a later release of the library");
    const enum areg_error error = machine_init(&call->machine, &request, &options, calls_time());
    if (error)
        return handle_detail(client, error, call->machine.detail);
    call->machine.runner.driver = (struct runner_driver){.arg = call, .submit = submit, .cancel = cancel_ticket};
    if (copies && request.kind != AREG_CALL_PUT && !copy_data(&call->machine))
        return handle_detail(client, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
    return attach(client, call);
}

/* Make areg_fd() readable until the handle has taken a turn. */
static void ask_for_turn(struct areg_client *client)
{
    client->is_behind = true;
    if (client->seat.watched_fd >= 0)
        handle_rest(client);
}

static enum areg_error may_change_calls(struct areg_client *client)
{
    if (!client)
        return AREG_EINVAL;
    if (hub_is_inherited(client))
        return handle_may_block(client);
    if (client->is_closing)
        return handle_detail(client, AREG_EINVAL, "the handle is being closed");
    return client->calls ? AREG_OK : create_calls(client);
}

enum areg_error calls_begin(struct areg_client *client, const struct areg_call_request *request,
                            const struct list_options *listing, struct areg_call **call)
{
    *call = NULL;
    enum areg_error error = may_change_calls(client);
    if (error)
        return error;
    if ((request->flags & AREG_CALL_LIMIT) && client->calls->running_count >= client->ticket_max)
        return handle_detail(client, AREG_EBUSY, "the handle has reached inflight_max; wait for an operation to end");
    struct handle_call *made = calloc(1, sizeof *made);
    if (!made)
        return handle_detail(client, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
    error = init_call(client, made, *request, listing);
    if (error) {
        unref(made);
        return error;
    }
    advance(made, made->machine.time);
    /* A PUT that is submitted at once has been copied or encrypted by then. */
    if (request->kind == AREG_CALL_PUT && !(request->flags & AREG_CALL_BORROW) &&
        made->machine.step.kind == MACHINE_SUBMIT && !copy_data(&made->machine)) {
        calls_drop(&made->machine.result);
        return handle_detail(client, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
    }
    *call = &made->machine.result;
    ask_for_turn(client);
    return AREG_OK;
}

enum areg_error areg_call_begin(struct areg_client *client, const struct areg_call_request *request,
                                struct areg_call **call)
{
    struct areg_call_request known = {0};
    *call = NULL;
    if (!client)
        return AREG_EINVAL;
    const size_t known_bytes =
        request && request->struct_bytes > 0 ? sizeof known : offsetof(struct areg_call_request, order_key);
    if (!options_copy(&known, known_bytes, request) || (known.flags & ~KNOWN_FLAGS) || known.reserved)
        return handle_detail(client, AREG_EINVAL, "an option needs a later release of the library");
    return calls_begin(client, &known, NULL, call);
}

/* ---------------------------------------------------------------- resuming and canceling */

enum areg_error calls_resume(struct areg_client *client, struct areg_call *call, enum areg_change change,
                             struct slice value)
{
    struct handle_call *own = handle_call_of(call);
    enum areg_error error = may_change_calls(client);
    if (!error && call->state != AREG_CALL_PAUSED)
        error = handle_detail(client, AREG_EINVAL, "the call has not paused");
    if (!error)
        error = attach(client, own);
    if (error)
        return error;
    machine_continue(&own->machine, calls_time(), change, value);
    advance(own, own->machine.time);
    ask_for_turn(client);
    return AREG_OK;
}

enum areg_error areg_call_resume(struct areg_client *client, struct areg_call *call, enum areg_change change,
                                 const void *data, size_t data_bytes)
{
    if (!client)
        return AREG_EINVAL;
    if (change != AREG_WRITE)
        data_bytes = 0;
    if (change > AREG_DELETE || (!data && data_bytes > 0))
        return handle_detail(client, AREG_EINVAL, "expected AREG_LEAVE, AREG_DELETE, or AREG_WRITE with a value");
    if (data_bytes > AREG_VALUE_BYTES_MAX)
        return handle_detail(client, AREG_ETOOBIG, "a value can have at most 16 MiB");
    struct slice copy = slice_copy(slice_borrow(data, data_bytes));
    const enum areg_error error = copy.bytes == data_bytes
                                      ? calls_resume(client, call, change, copy)
                                      : handle_detail(client, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
    slice_unref(&copy);
    return error;
}

/* Returns whether the call goes on by itself. */
static bool cancel(struct handle_call *call)
{
    admission_leave(call);
    const bool is_cut = machine_cancel(&call->machine, calls_time());
    const bool goes_on = !is_cut && call->machine.step.kind != MACHINE_DONE;
    if (is_cut)
        runner_cancel(&call->machine.runner, NULL, 0);
    calls_advance(call);
    return goes_on;
}

enum areg_error areg_call_cancel(struct areg_client *client, struct areg_call *call)
{
    if (!call || (call->state == AREG_CALL_ENDED && !machine_has_lease(&handle_call_of(call)->machine)))
        return AREG_OK;
    enum areg_error error = may_change_calls(client);
    if (!error)
        error = attach(client, handle_call_of(call));
    if (error)
        return error;
    cancel(handle_call_of(call));
    ask_for_turn(client);
    return AREG_OK;
}

void calls_abort(struct areg_call *call)
{
    struct handle_call *own = handle_call_of(call);
    if (!own->client)
        return;
    admission_leave(own);
    machine_abort(&own->machine, calls_time());
    runner_cancel(&own->machine.runner, NULL, 0);
    calls_advance(own);
}

void calls_drop(struct areg_call *call)
{
    struct areg_client *client = call ? handle_call_of(call)->client : NULL;
    if (client) {
        detach(handle_call_of(call));
        ask_for_turn(client);
    }
    areg_call_free(call); /* NOLINT(clang-analyzer-unix.Malloc): the caller has a reference */
}

/* ---------------------------------------------------------------- waiting */

static uint64_t wait_end_ns(uint32_t wait_ms)
{
    return wait_ms == AREG_FOREVER ? UINT64_MAX : clock_now_ns() + (uint64_t)wait_ms * MS;
}

/* The thread can do nothing else now, and the call that has the turn may be waiting for this thread. */
static void skip_turns(struct handle_call *call)
{
    call->skips_turns = true;
    if (!call->has_waited_for_turn || call->has_turn || call->machine.step.kind != MACHINE_SUBMIT)
        return;
    call->client->is_behind = true;
    admission_leave(call);
    calls_advance(call);
}

enum areg_error areg_call_wait(struct areg_client *client, struct areg_call *call, uint32_t wait_ms)
{
    if (call->state != AREG_CALL_RUNNING)
        return AREG_OK;
    enum areg_error error = client ? handle_may_block(client) : AREG_EINVAL;
    if (!error)
        error = check_owner(client, handle_call_of(call));
    if (error)
        return error;
    const uint64_t until_ns = wait_end_ns(wait_ms);
    if (wait_ms != AREG_NO_WAIT)
        skip_turns(handle_call_of(call));
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the caller has a reference */
    for (bool has_time = true; !error && call->state == AREG_CALL_RUNNING; has_time = clock_now_ns() < until_ns) {
        if (wait_ms != AREG_NO_WAIT && hub_take_interrupt(client))
            error = handle_interrupted(client);
        else if (!has_time)
            error = AREG_EBUSY;
        else if (handle_run(client, until_ns), hub_is_inherited(client)) /* a callback has forked, and returned */
            return handle_may_block(client);
    }
    handle_rest(client);
    return error;
}

/* The application may have freed or resumed a call since its report. */
static struct areg_call *take_reported(struct calls *calls)
{
    for (struct handle_call *call; calls && (call = ring_first(&calls->reported));) {
        const bool is_wanted = !is_freed(call) && call->machine.result.state != AREG_CALL_RUNNING;
        ring_remove(&call->reported);
        unref(call);
        if (is_wanted)
            return &call->machine.result; /* NOLINT(clang-analyzer-unix.Malloc): the application has a reference */
    }
    return NULL;
}

bool areg_call_next(struct areg_client *client, uint32_t wait_ms, struct areg_call **call)
{
    *call = NULL;
    if (!client || handle_may_block(client) != AREG_OK)
        return false;
    const uint64_t until_ns = wait_end_ns(wait_ms);
    for (bool has_time = true; !(*call = take_reported(client->calls)) && has_time;)
        has_time = handle_run(client, until_ns) > 0 && clock_now_ns() < until_ns && !hub_is_interrupted(client);
    if (!*call && wait_ms != AREG_NO_WAIT)
        hub_take_interrupt(client);
    if (!hub_is_inherited(client))
        handle_rest(client);
    return *call != NULL;
}

uint32_t areg_call_lease_left_ms(const struct areg_call *call)
{
    return call ? lease_left_ms(&((const struct machine *)call)->lease, calls_time()) : 0;
}

/* ---------------------------------------------------------------- the end of the handle */

/* Canceling a call never detaches another one. */
static bool cancel_all(struct calls *calls, bool aborts)
{
    bool goes_on = false;
    for (struct ring *at = calls->attached.next, *next; at != &calls->attached; at = next) {
        struct handle_call *call = at->owner;
        next = at->next;
        if (aborts)
            calls_abort(&call->machine.result);
        else
            goes_on |= cancel(call);
    }
    return goes_on;
}

void calls_close(struct areg_client *client)
{
    if (!client->calls)
        return;
    const uint64_t until_ns = wait_end_ns(cancel_all(client->calls, false) ? LINGER_MS : 0);
    while (calls_are_running(client) && clock_now_ns() < until_ns) {
        hub_take_interrupt(client);
        handle_run(client, until_ns);
    }
    cancel_all(client->calls, true);
}

void calls_destroy(struct areg_client *client)
{
    struct calls *calls = client->calls;
    if (!calls)
        return;
    /* In a forked child, the parent's operations never end. */
    for (struct handle_call *call; (call = ring_first(&calls->attached));) {
        call->machine.result.state = AREG_CALL_ENDED;
        call->machine.result.error = AREG_EMAYBE;
        detach(call);
    }
    while (take_reported(calls))
        continue;
    timer_heap_fini(&calls->timers);
    free(calls->lanes);
    free(calls);
}
