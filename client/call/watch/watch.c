/*
 * Calls that use a watch of the engine (client/engine/watch.h): AREG_CALL_WATCH, and the wait for a key's next tag.
 *
 * Outcomes of reads wait in their slots until the next MACHINE_CONSULT. A slot is free again when its event has been
 * delivered, so a paused watch holds at most READ_COUNT_MAX values.
 *
 * Hints have no sizes, so a watch finds out by trying how many reads its link carries at once: its window.
 */
#include "client/call/inside.h"

#include "client/engine/watch.h"
#include "core/base/minmax.h"

#include <stdlib.h>
#include <string.h>

enum { READ_COUNT_MAX = 16, EVENT_BYTES_MAX = 1 << 20 };

/* All slots together may read values of this size on any link. */
enum { SMALL_VALUE_BYTES = 4 << 10 };
/* A read that takes this much longer than the fastest one has waited behind others. */
#define QUEUED_NS UINT64_C(500000000)
/* If nothing arrives for this long, the reads are waiting for something else than the link. */
#define QUIET_NS UINT64_C(1000000000)

struct read_slot {
    enum { SLOT_FREE, SLOT_CHOSEN, SLOT_READING, SLOT_READ, SLOT_SHOWN } state;
    struct watch_read read;
    uint64_t begin_ns;
    uint64_t deadline_ns;
    struct slice key; /* counted, like the next two */
    struct slice value;
    struct slice detail; /* with its NUL */
};

struct watcher {
    enum watch_state told;
    unsigned slot_count;
    unsigned window;           /* so many slots may be reading */
    uint64_t fastest_ns;       /* of the reads of values that are not small */
    uint64_t active_ns;        /* when a read last began */
    unsigned turn;             /* the slot whose outcome goes first, so that small batches starve none */
    struct areg_event *events; /* one for each slot, and one more */
    struct read_slot slots[];
};

static void consult(struct machine *machine, machine_then_fn *then)
{
    machine_sleep(machine, machine->time.now_ns, then);
    machine->step.kind = MACHINE_CONSULT;
}

static void open_watch(struct machine *machine, struct client *engine, struct slice key, struct tag after)
{
    const struct watch_options options = {.key = key,
                                          .is_prefix = machine->watcher && (machine->request.flags & AREG_CALL_PREFIX),
                                          .after = after,
                                          .context = machine};
    machine->watch = client_watch_open(engine, machine->time.now_ns, &options);
}

void machine_close_watch(struct machine *machine, struct client *engine)
{
    client_watch_close(engine, machine->watch);
    machine->watch = NULL;
}

/* ---------------------------------------------------------------- AREG_CALL_WATCH */

static void after_step(struct machine *machine, const struct machine_outcome *outcome);
static void after_submit(struct machine *machine);

static void free_slot(struct read_slot *slot)
{
    slice_unref(&slot->key);
    slice_unref(&slot->value);
    slice_unref(&slot->detail);
    slot->state = SLOT_FREE;
}

static void keep_outcome(struct read_slot *slot, uint64_t now_ns, const struct machine_outcome *outcome)
{
    slot->state = SLOT_READ;
    slot->read.is_late = now_ns - u64_min(now_ns, slot->deadline_ns) > WATCH_LATE_NS;
    slot->read.error = outcome->error;
    slot->read.tag = outcome->tag;
    slot->value = slice_ref(outcome->value);
    if (outcome->error && outcome->error != AREG_ENOTFOUND && outcome->detail[0])
        slot->detail = slice_copy(slice_borrow(outcome->detail, strlen(outcome->detail) + 1));
}

static void fit_window(struct watcher *watcher, const struct read_slot *slot, uint64_t now_ns)
{
    const uint64_t took_ns = now_ns - u64_min(now_ns, slot->begin_ns);
    const bool is_small = slot->value.bytes <= SMALL_VALUE_BYTES;
    if (!is_small)
        watcher->fastest_ns = u64_min(watcher->fastest_ns, took_ns);
    /* A value that is slow by itself gains nothing from company. */
    const uint64_t usual_ns = u64_min(watcher->fastest_ns, 2 * QUEUED_NS);
    if (is_small || took_ns < usual_ns + QUEUED_NS)
        watcher->window += watcher->window < watcher->slot_count;
    else
        watcher->window -= watcher->window > 1;
}

/* Submit the next read that was chosen; false: there is none. */
static bool submit_read(struct machine *machine)
{
    for (unsigned i = 0; i < machine->watcher->slot_count; i++) {
        struct read_slot *slot = &machine->watcher->slots[i];
        if (slot->state != SLOT_CHOSEN)
            continue;
        machine->step.slot = i;
        machine_restart_timeout(machine);
        slot->begin_ns = machine->watcher->active_ns = machine->time.now_ns;
        slot->deadline_ns = machine->deadline_ns;
        machine_submit(machine,
                       (struct client_op){.kind = slot->read.needs_value ? CLIENT_GET : CLIENT_STAT, .key = slot->key},
                       after_step);
        machine->submitted = after_submit;
        return true;
    }
    return false;
}

static void after_submit(struct machine *machine)
{
    machine->watcher->slots[machine->step.slot].state = SLOT_READING;
    if (!submit_read(machine))
        consult(machine, after_step);
}

/* Returns the bytes of the event's value. */
static size_t show_read(struct machine *machine, struct client *engine, struct read_slot *slot)
{
    const char *detail = slot->detail.bytes ? (const char *)slot->detail.at : error_sentence(slot->read.error);
    const enum areg_event_kind kind =
        client_watch_end_read(engine, machine->watch, machine->time.now_ns, &slot->read, detail);
    if (!kind) {
        free_slot(slot);
        return 0;
    }
    slot->state = SLOT_SHOWN;
    struct areg_event *event = &machine->watcher->events[machine->result.count++];
    *event = (struct areg_event){.kind = kind, .key = slot->key.at, .key_bytes = slot->key.bytes, .detail = ""};
    if (kind == AREG_EVENT_UNAVAILABLE) {
        event->error = slot->read.error;
        event->detail = detail;
        return 0;
    }
    event->tag = (struct areg_tag){slot->read.tag.z, slot->read.tag.w};
    if (kind == AREG_EVENT_PUT)
        event->data = slot->value.bytes > 0 ? (const void *)slot->value.at : "";
    event->data_bytes = slot->value.bytes;
    return event->data_bytes;
}

static void make_batch(struct machine *machine, struct client *engine)
{
    struct watcher *watcher = machine->watcher;
    const size_t count_max = machine->request.count_max ? machine->request.count_max : AREG_CALL_BATCH_MAX;
    size_t batch_bytes = 0;
    for (unsigned i = 0; i < watcher->slot_count && machine->result.count < count_max && batch_bytes < EVENT_BYTES_MAX;
         i++) {
        watcher->turn = (watcher->turn + 1) % watcher->slot_count;
        if (watcher->slots[watcher->turn].state == SLOT_READ)
            batch_bytes += show_read(machine, engine, &watcher->slots[watcher->turn]);
    }
    const struct watch_status *status = client_watch_status(machine->watch);
    if (status->state == watcher->told || status->error || machine->result.count == count_max)
        return;
    watcher->told = status->state;
    struct areg_event *event = &watcher->events[machine->result.count++];
    *event = (struct areg_event){.kind = AREG_EVENT_CURRENT, .detail = ""};
    if (status->state == WATCH_UNAVAILABLE) {
        machine_detail(machine, AREG_EUNAVAIL, status->detail);
        *event = (struct areg_event){.kind = AREG_EVENT_UNAVAILABLE, .error = AREG_EUNAVAIL, .detail = machine->detail};
    }
}

/* Returns when to choose again. */
static uint64_t choose_reads(struct machine *machine, const struct client *engine)
{
    struct watcher *watcher = machine->watcher;
    unsigned reading_count = 0;
    for (unsigned i = 0; i < watcher->slot_count; i++)
        reading_count += watcher->slots[i].state == SLOT_CHOSEN || watcher->slots[i].state == SLOT_READING;
    /* A key whose read is stuck must not hold up the others. */
    const uint64_t quiet_ns = u64_max(watcher->active_ns, client_watch_delivered_ns(engine, machine->watch)) + QUIET_NS;
    const bool is_stuck = machine->time.now_ns >= quiet_ns;
    const uint64_t count_max = u64_max(watcher->window, is_stuck ? 4 * reading_count : 0);
    for (struct read_slot *slot = watcher->slots; slot < watcher->slots + watcher->slot_count; slot++) {
        if (slot->state != SLOT_FREE)
            continue;
        if (reading_count++ >= count_max)
            return u64_max(client_watch_due_ns(machine->watch), quiet_ns);
        if (!client_watch_begin_read(machine->watch, machine->time.now_ns, &slot->read))
            return client_watch_due_ns(machine->watch);
        slot->state = SLOT_CHOSEN;
        slot->key = slice_copy(slot->read.key);
        if (!slot->key.owner)
            machine_end(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
    }
    return UINT64_MAX;
}

static void take_consultation(struct machine *machine, struct client *engine)
{
    if (!machine->watch)
        open_watch(machine, engine, machine->key, (struct tag){machine->base.z, machine->base.writer});
    if (!machine->watch) {
        machine_end(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
        return;
    }
    const struct watch_status *status = client_watch_status(machine->watch);
    if (!status->error)
        make_batch(machine, engine);
    if (machine->result.count > 0) {
        machine->deadline_ns = UINT64_MAX;
        machine_pause(machine, after_step);
    } else if (status->error) {
        machine_end(machine, status->error, status->detail);
    } else {
        const uint64_t due_ns = choose_reads(machine, engine);
        if (machine->step.kind != MACHINE_DONE && !submit_read(machine)) {
            machine_sleep(machine, due_ns, after_step);
            machine->step.takes_news = true;
        }
    }
}

static void after_step(struct machine *machine, const struct machine_outcome *outcome)
{
    struct watcher *watcher = machine->watcher;
    const enum machine_step_kind kind = machine->step.kind;
    if (outcome->engine) {
        take_consultation(machine, outcome->engine);
        return;
    }
    if (outcome->done || (kind == MACHINE_SUBMIT && !machine->is_canceled)) {
        keep_outcome(&watcher->slots[outcome->slot], machine->time.now_ns, outcome);
        fit_window(watcher, &watcher->slots[outcome->slot], machine->time.now_ns);
    }
    if (outcome->done && (kind == MACHINE_PAUSE || kind == MACHINE_SUBMIT))
        return;
    for (unsigned i = 0; i < watcher->slot_count; i++)
        if (watcher->slots[i].state == SLOT_SHOWN)
            free_slot(&watcher->slots[i]);
    machine->result.count = 0;
    if (machine->is_canceled)
        machine_end(machine, AREG_ECANCELED, "");
    else
        consult(machine, after_step);
}

static void after_pool(struct machine *machine, const struct machine_outcome *outcome)
{
    if (outcome->error) {
        machine_end(machine, outcome->error, outcome->detail);
        return;
    }
    const unsigned slot_count = machine->request.flags & AREG_CALL_PREFIX ? READ_COUNT_MAX : 1;
    struct watcher *watcher = calloc(1, sizeof *watcher + slot_count * sizeof *watcher->slots);
    struct areg_event *events = watcher ? calloc(slot_count + 1, sizeof *events) : NULL;
    if (!events) {
        free(watcher);
        machine_end(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
        return;
    }
    watcher->slot_count = slot_count;
    watcher->window = 1;
    watcher->fastest_ns = UINT64_MAX;
    machine->result.events = watcher->events = events;
    machine->watcher = watcher;
    consult(machine, after_step);
}

void watcher_begin(struct machine *machine)
{
    machine_submit(machine, (struct client_op){.kind = CLIENT_FIND_POOL}, after_pool);
}

void watcher_fini(struct machine *machine)
{
    if (!machine->watcher)
        return;
    for (unsigned i = 0; i < machine->watcher->slot_count; i++)
        free_slot(&machine->watcher->slots[i]);
    free(machine->watcher->events);
    free(machine->watcher);
}

void watcher_check_state(const struct machine *machine)
{
    const struct watcher *watcher = machine->watcher;
    if (!watcher || machine->step.kind == MACHINE_DONE)
        return;
    CHECK(watcher->window >= 1 && watcher->window <= watcher->slot_count);
    for (unsigned i = 0; i < watcher->slot_count; i++) {
        CHECK((watcher->slots[i].state == SLOT_READING) == runner_is_running(&machine->runner, i));
        /* A value stays in memory only while the application looks at it. */
        CHECK(watcher->slots[i].state != SLOT_SHOWN || machine->step.kind == MACHINE_PAUSE);
    }
}

/* ---------------------------------------------------------------- the wait for a key's next tag */

/* The timeout of the next look begins when the wait ends. */
static void end_wait(struct machine *machine, const struct machine_outcome *outcome)
{
    machine_restart_timeout(machine);
    machine->change.then(machine, outcome);
}

static void while_waiting(struct machine *machine, const struct machine_outcome *outcome)
{
    struct awaited_change *change = &machine->change;
    const uint64_t now_ns = machine->time.now_ns;
    if (outcome->error) {
        end_wait(machine, outcome);
        return;
    }
    if (!outcome->engine) {
        consult(machine, while_waiting);
        return;
    }
    if (change->is_new && machine->watch)
        client_watch_note_tag(machine->watch, now_ns, change->tag);
    else if (change->is_new && client_is_ready(outcome->engine))
        open_watch(machine, outcome->engine, change->key, change->tag);
    change->is_new = false;
    const bool is_reliable = machine->watch && client_watch_status(machine->watch)->is_reliable;
    const uint64_t until_ns = is_reliable ? change->until_ns : u64_min(change->until_ns, change->poll_ns);
    struct watch_read read;
    if ((machine->watch && client_watch_begin_read(machine->watch, now_ns, &read)) || now_ns >= until_ns) {
        end_wait(machine, &(struct machine_outcome){.detail = ""});
        return;
    }
    machine_sleep(machine, u64_min(until_ns, machine->watch ? client_watch_due_ns(machine->watch) : UINT64_MAX),
                  while_waiting);
    machine->step.takes_news = true;
}

void machine_await_change(struct machine *machine, struct slice key, struct tag tag, uint64_t until_ns,
                          machine_then_fn *then)
{
    machine_poll(machine, AREG_OK, then);
    if (!machine->options.may_watch)
        return;
    machine->change = (struct awaited_change){.key = key,
                                              .tag = tag,
                                              .poll_ns = machine->step.until_ns,
                                              .until_ns = u64_min(until_ns, machine->wait_end_ns),
                                              .then = then,
                                              .is_new = true};
    consult(machine, while_waiting);
}

bool machine_take_news(struct machine *machine, struct machine_time time)
{
    if (machine->step.kind != MACHINE_SLEEP || !machine->step.takes_news)
        return false;
    machine_resume(machine, time, AREG_OK, "");
    runner_check(&machine->runner);
    return true;
}
