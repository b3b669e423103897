#include "sim/subjects/watching.h"

#include "codec/checksum.h"
#include "core/cluster/floor.h"
#include "core/cluster/grant_limits.h"
#include "sim/inside.h"

#include <stdlib.h>
#include <string.h>

enum { TIMEOUT_MS = 10000, ROUND_COUNT_MAX = 18 };

/* The 7 s of W3, or the longest pause of a slow watcher, with a clock at half speed. */
#define OUTAGE_NS (18 * SECOND)

/* ---------------------------------------------------------------- beginning and end */

void watching_begin(struct sim *sim, uint32_t client_index, const struct watching_plan *plan)
{
    CHECK(!sim->clients[client_index].watcher);
    sim->clients[client_index].watcher = calls_allocate(sizeof(struct sim_watcher));
    sim->clients[client_index].watcher->plan = *plan;
    sim->report->watches.runs = 1;
}

/* It uses its own random numbers, so the other runs are the same as without watchers. */
void watching_init(struct sim *sim)
{
    struct random_source random = {.state = sim->options.seed ^ UINT64_C(0x7761746368)};
    if (sim->options.watchers == SIM_CALLS_OFF ||
        (sim->options.watchers == SIM_CALLS_ANY && random_below(&random, 3) > 0))
        return;
    nemesis_widen_pieces(sim);
    /* With a map, the other clients change their pools. */
    for (uint32_t i = 0; i < (sim_has_map(sim) ? 1 : u64_min(sim->options.client_count, 3)); i++) {
        const uint32_t key_index = (uint32_t)random_below(&random, sim->options.key_count);
        const bool is_limited = grant_limits(&sim->clients[i].access.grant).prefix_count > 0;
        const struct watching_plan plan = {.key_index =
                                               is_limited || !random_below(&random, 3) ? key_index : UINT32_MAX,
                                           .count_max = (uint32_t)random_below(&random, 3),
                                           .is_slow = random_below(&random, 2)};
        if (access_allows(sim, i, CLIENT_GET, key_index))
            watching_begin(sim, i, &plan);
    }
}

/* In a lapse, the keys that are given up may go back. All watchers are restarted before that ends. */
static bool keeps_order(const struct sim *sim, uint32_t key_index)
{
    return fate_of(sim, key_index) != FATE_GIVEN_UP;
}

static bool submit(struct runner *runner, struct client *engine, struct submission *submission)
{
    struct sim *sim = runner->driver.arg;
    struct watcher_read *read = &((struct sim_watcher *)runner->machine)->reads[submission->slot];
    read->key_index = submission->op.kind == CLIENT_FIND_POOL ? UINT32_MAX : host_key_index(sim, submission->op.key);
    read->floor = read->key_index == UINT32_MAX ? TAG_ZERO : sim->keys[read->key_index].completed;
    submission_send(submission, engine);
    CHECK(submission->error == AREG_OK);
    return true;
}

/* A watch of one key goes on after the last value that its client has seen, also in an earlier life. */
static void start(struct sim *sim, uint32_t client_index, struct sim_watcher *watcher)
{
    const struct watching_plan plan = watcher->plan;
    const bool resumes = plan.key_index != UINT32_MAX && watcher->keys[plan.key_index].is_present;
    const struct tag told = resumes ? watcher->keys[plan.key_index].told : plan.after;
    const struct areg_tag after = {told.z, told.w};
    struct areg_call_request request = {
        .kind = AREG_CALL_WATCH, .flags = AREG_CALL_PREFIX, .count_max = plan.count_max};
    memset(watcher, 0, sizeof *watcher);
    watcher->plan = plan;
    watcher->is_running = true;
    if (resumes)
        watcher->keys[plan.key_index] = (struct watcher_key){
            .told = told, .told_max = keeps_order(sim, plan.key_index) ? told : TAG_ZERO, .is_present = true};
    for (uint32_t i = 0; i < sim->options.key_count; i++)
        watcher->keys[i].floor = keeps_order(sim, i) ? sim->keys[i].completed : TAG_ZERO;
    if (plan.key_index != UINT32_MAX) {
        request.flags = 0;
        request.key = sim->keys[plan.key_index].text;
        request.key_bytes = sim->keys[plan.key_index].text_bytes;
        request.base = &after;
    }
    const struct machine_options options = {.timeout_ms = TIMEOUT_MS};
    CHECK(machine_init(&watcher->machine, &request, &options, calls_now(sim, client_index)) == AREG_OK);
    watcher->machine.runner.driver =
        (struct runner_driver){.context = &sim->clients[client_index].watcher, .arg = sim, .submit = submit};
}

void watching_stop(struct sim *sim, uint32_t client_index)
{
    struct sim_client *client = &sim->clients[client_index];
    struct sim_watcher *watcher = client->watcher;
    if (!watcher || !watcher->is_running)
        return;
    runner_cancel(&watcher->machine.runner, client->engine, process_now(sim, client_index));
    machine_close_watch(&watcher->machine, client->engine);
    machine_fini(&watcher->machine);
    watcher->is_running = false;
}

void watching_end(struct sim *sim)
{
    watching_fini(sim);
    for (uint32_t i = 0; i < sim->options.client_count && sim->report->watches.runs > 0; i++)
        process_drain(sim, i);
}

void watching_fini(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->options.client_count; i++) {
        watching_stop(sim, i);
        free(sim->clients[i].watcher);
        sim->clients[i].watcher = NULL;
    }
}

/* ---------------------------------------------------------------- events */

static bool covers(const struct sim_watcher *watcher, uint32_t key_index)
{
    return watcher->plan.key_index == UINT32_MAX || watcher->plan.key_index == key_index;
}

static void check_change(struct sim *sim, struct watcher_key *key, uint32_t key_index, const struct areg_event *event)
{
    const char *name = sim->keys[key_index].text;
    const struct tag tag = {event->tag.z, event->tag.writer};
    const bool is_put = event->kind == AREG_EVENT_PUT;
    if (!tag_equal(tag, key->read) ||
        (is_put && checksum_value(slice_borrow(event->data, event->data_bytes)) != key->digest))
        broken(sim, "W1", "%s: an event with tag " TAG_FORMAT " is not the result of a read", name, TAG_ARGUMENTS(tag));
    const bool is_repeated = is_put ? key->is_present && tag_equal(tag, key->told) : !key->is_present;
    const bool is_older = !tag_is_floor(tag) && tag_compare(tag, key->told_max) < (key->has_failed ? 0 : 1);
    if ((is_repeated && !key->has_failed) || (is_older && keeps_order(sim, key_index)))
        broken(sim, "W1", "%s: an event with tag " TAG_FORMAT " follows one with tag " TAG_FORMAT, name,
               TAG_ARGUMENTS(tag), TAG_ARGUMENTS(key->told));
    key->told = tag;
    key->told_max = tag_is_floor(tag) ? key->told_max : tag;
    key->is_present = is_put;
    key->has_failed = false;
    sim->report->watches.changes++;
}

static void check_current(struct sim *sim, const struct sim_watcher *watcher)
{
    for (uint32_t i = 0; i < sim->options.key_count; i++) {
        const struct watcher_key *key = &watcher->keys[i];
        const bool may_be_absent = key->has_failed || (!key->is_present && sim->keys[i].was_deleted);
        if (covers(watcher, i) && keeps_order(sim, i) && !may_be_absent &&
            tag_compare(tag_max(key->told, key->read), key->floor) < 0)
            broken(sim, "W3", "%s: a watch is current without tag " TAG_FORMAT ", which had completed before it began",
                   sim->keys[i].text, TAG_ARGUMENTS(key->floor));
    }
}

static void check_event(struct sim *sim, uint32_t client_index, const struct areg_event *event)
{
    struct sim_watcher *watcher = sim->clients[client_index].watcher;
    const uint32_t key_index = event->key ? host_key_index(sim, slice_borrow(event->key, event->key_bytes)) : 0;
    trace_note(sim, "c%u sees event %d of \"%.*s\" " TAG_FORMAT, client_index + 1, (int)event->kind,
               (int)event->key_bytes, event->key ? (const char *)event->key : "", (unsigned long long)event->tag.z,
               (unsigned long long)event->tag.writer);
    sim->report->watches.outages += event->kind == AREG_EVENT_UNAVAILABLE;
    if (!event->key) {
        if (event->kind == watcher->state)
            broken(sim, "W3", "a watch repeats its state");
        if (event->kind == AREG_EVENT_CURRENT)
            check_current(sim, watcher);
        watcher->state = event->kind;
        watcher->outage_count += event->kind == AREG_EVENT_UNAVAILABLE;
    } else if (event->error == AREG_ECORRUPT && key_index != UINT32_MAX && watcher->keys[key_index].is_lost) {
        watcher->keys[key_index].has_failed = true;
    } else if (event->kind == AREG_EVENT_UNAVAILABLE) {
        if (!sim->clients[client_index].access.was_refused)
            broken(sim, "W3", "a watch cannot read a key: %s", event->detail);
        watching_stop(sim, client_index);
    } else if (key_index != UINT32_MAX) {
        if (sim->keys[key_index].has_intents && event->kind == AREG_EVENT_PUT)
            transactions_watch_value(sim, key_index, slice_borrow(event->data, event->data_bytes), event->tag);
        check_change(sim, &watcher->keys[key_index], key_index, event);
    }
}

/* ---------------------------------------------------------------- steps */

void watching_done(struct sim *sim, uint32_t client_index, struct client_done *done)
{
    struct sim_watcher *watcher = sim->clients[client_index].watcher;
    const int slot = watcher && watcher->is_running ? runner_slot_of(&watcher->machine.runner, done->id) : -1;
    if (slot < 0)
        return;
    struct watcher_read *read = &watcher->reads[slot];
    if (read->key_index != UINT32_MAX)
        watcher->keys[read->key_index].is_lost =
            done->error == AREG_ECORRUPT &&
            (losses_may_be_lost(sim, read->key_index) || !keeps_order(sim, read->key_index));
    if (read->key_index != UINT32_MAX && (!done->error || done->error == AREG_ENOTFOUND)) {
        const struct sim_op op = {.kind = done->kind,
                                  .key_index = read->key_index,
                                  .error = done->error,
                                  .tag = done->tag,
                                  .floor = read->floor,
                                  .value_digest = checksum_value_pieces(done->pieces, done->piece_count),
                                  .value_bytes = done->value_bytes};
        decisions_ended(sim, &op);
        losses_watch_read(sim, &op);
        if (!sim->keys[op.key_index].has_intents)
            watch_end(sim, &op);
        watcher->keys[op.key_index].read = op.tag;
        watcher->keys[op.key_index].digest = op.value_digest;
    }
    runner_take_slot(&watcher->machine.runner, calls_now(sim, client_index), (unsigned)slot, done);
}

static void take_batch(struct sim *sim, uint32_t client_index, struct sim_watcher *watcher)
{
    for (size_t i = 0; watcher->is_running && i < watcher->machine.result.count; i++)
        check_event(sim, client_index, &watcher->machine.result.events[i]);
    if (!watcher->is_running)
        return;
    machine_continue(&watcher->machine, calls_now(sim, client_index), AREG_LEAVE, (struct slice){0});
    if (watcher->plan.is_slow && !sim->nemesis.is_over && random_below(&sim->random, 4) == 0)
        watcher->paused_until_ns = process_now(sim, client_index) + calls_draw_ms(sim) * MS;
}

/* Only the search for the cluster has a timeout. */
static void take_end(struct sim *sim, uint32_t client_index, const struct machine *machine)
{
    const enum areg_error error = machine->result.error;
    if (!(error == AREG_EUNAVAIL && !machine->watcher) &&
        !(error == AREG_EACCES && sim->clients[client_index].access.was_refused))
        broken(sim, "W2", "a watch ended with %s: %s", error_name(error), machine->result.detail);
    watching_stop(sim, client_index);
}

void watching_step(struct sim *sim, uint32_t client_index)
{
    struct sim_watcher *watcher = sim->clients[client_index].watcher;
    if (watcher && !watcher->is_running)
        start(sim, client_index, watcher);
    while (watcher && watcher->is_running) {
        struct machine *machine = &watcher->machine;
        const struct machine_time time = calls_now(sim, client_index);
        runner_run(&machine->runner, sim->clients[client_index].engine, time);
        if (machine->step.kind == MACHINE_DONE)
            take_end(sim, client_index, machine);
        else if (machine->step.kind == MACHINE_PAUSE && time.now_ns >= watcher->paused_until_ns)
            take_batch(sim, client_index, watcher);
        else
            return;
    }
}

uint64_t watching_wake_ns(const struct sim *sim, uint32_t client_index)
{
    const struct sim_watcher *watcher = sim->clients[client_index].watcher;
    if (!watcher || !watcher->is_running)
        return watcher ? process_now(sim, client_index) + SECOND : UINT64_MAX;
    return watcher->machine.step.kind == MACHINE_PAUSE ? watcher->paused_until_ns
                                                       : runner_wake_ns(&watcher->machine.runner);
}

/* ---------------------------------------------------------------- after the faults */

/* Whether any configuration in use has a read quorum of hosts that run, and are not fenced. */
static bool has_quorum(const struct sim *sim)
{
    for (uint32_t number = 0; number < sim->config_count; number++) {
        const struct sim_config *config = sim->configs[number];
        struct voters serving = {0};
        for (unsigned i = 0; i < config->config.member_count; i++)
            if (host_is_up(sim, config->hosts[i]) && !heartbeats_is_fenced(sim, config->hosts[i]))
                voters_add(&serving, i);
        if (sequence_is_live(sim, number) && code_is_quorum(config->config.code, QUORUM_READ, serving))
            return true;
    }
    return false;
}

void watching_begin_again(struct sim *sim)
{
    if (sim->options.watchers != SIM_CALLS_ON)
        return;
    process_crash(sim, 0);
    watching_init(sim);
    process_drain(sim, 0);
    watching_await(sim, 0);
}

void watching_outage(struct sim *sim)
{
    if (!sim->clients[0].watcher || sim->is_broken || random_below(&sim->random, 2))
        return;
    disaster_calm(sim);
    sim_pass(sim, 3 * SECOND);
    if (has_quorum(sim))
        return;
    sim_pass(sim, OUTAGE_NS);
    for (uint32_t i = 0; i < sim->options.client_count && !has_quorum(sim); i++)
        if (sim->clients[i].watcher && sim->clients[i].watcher->state == AREG_EVENT_CURRENT)
            broken(sim, "W3", "the watch of c%u is current without a quorum", i + 1);
}

static bool agrees(const struct sim_watcher *watcher, const struct sim_op *read)
{
    const struct watcher_key *key = &watcher->keys[read->key_index];
    return !key->has_failed && (key->is_present ? tag_equal(key->told, read->tag) : read->error == AREG_ENOTFOUND);
}

/* The first client whose watch disagrees with this read, or is not current; PROCESS_NONE: there is none. */
static uint32_t find_behind(const struct sim *sim, const struct sim_op *read)
{
    for (uint32_t i = 0; i < sim->options.client_count; i++) {
        const struct sim_watcher *watcher = sim->clients[i].watcher;
        if (watcher && covers(watcher, read->key_index) &&
            (watcher->state != AREG_EVENT_CURRENT || !agrees(watcher, read)))
            return i;
    }
    return PROCESS_NONE;
}

/* Each round reads again, because an abandoned write may still take effect. */
static void await_key(struct sim *sim, uint32_t reader_index, uint32_t key_index)
{
    for (unsigned round = 0; !sim->is_broken; round++) {
        const struct sim_op read = sim->keys[key_index].has_intents ? transactions_read(sim, reader_index, key_index)
                                                                    : *sim_do(sim, reader_index, CLIENT_GET, key_index);
        const uint32_t behind = find_behind(sim, &read);
        sim->report->watches.compared += behind == PROCESS_NONE;
        if (behind == PROCESS_NONE)
            return;
        const struct sim_watcher *watcher = sim->clients[behind].watcher;
        if (round == ROUND_COUNT_MAX && agrees(watcher, &read))
            broken(sim, "W3", "the watch of c%u does not become current", behind + 1);
        else if (round == ROUND_COUNT_MAX)
            broken(sim, "W2", "%s has tag " TAG_FORMAT ", but the last event of c%u has tag " TAG_FORMAT,
                   sim->keys[key_index].text, TAG_ARGUMENTS(read.tag), behind + 1,
                   TAG_ARGUMENTS(watcher->keys[key_index].told));
        sim_pass(sim, u64_min(MS << round, 20 * SECOND));
    }
}

void watching_await(struct sim *sim, uint32_t reader_index)
{
    const uint32_t key_count =
        sim->options.key_count + (transactions_are_possible(sim, reader_index) ? SIM_TXN_KEY_COUNT : 0);
    for (uint32_t i = 0; i < key_count && sim->clients[0].watcher; i++)
        await_key(sim, reader_index, i);
}
