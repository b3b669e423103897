/*
 * Counts and takes of a queue with partitions (partitions.h). A *look* reads many partitions at once.
 *
 * A take first visits a random partition, which is enough in a busy queue. Otherwise it looks at all of them, and
 * visits those that may have a job. If it has to wait, it watches their common prefix, and looks only at those that
 * change.
 *
 *     visit --> look --> visit the candidates --> wait --+
 *                ^                                       |
 *                +---------------------------------------+
 */
#include "client/call/coordination/partitions.h"

#include "client/call/coordination/queue.h"
#include "client/engine/watch.h"
#include "core/base/minmax.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    ROOT_INDEX = AREG_PARTITION_COUNT_MAX,
    /* Without hints, and for obstacles that end without a change of a register. */
    POLL_MS = 250,
    /* No hint reports a change of the root or of the wall clock. */
    SLEEP_MS_MAX = 5000,
    /* A hint wakes all waiting takes at once. */
    SPREAD_NS = 48 * MS,
};

struct looks {
    /* The look that runs. */
    bool is_running;
    uint64_t unread; /* one bit for each partition */
    bool is_root_unread;
    uint8_t indexes[MACHINE_SLOT_COUNT];
    char key[AREG_LOG_NAME_BYTES_MAX];
    enum areg_error failure; /* it ends the call */
    bool is_outdated;        /* the root has changed */

    /* What a take has found since its last look at all partitions. */
    bool has_looked;
    enum areg_error obstacle; /* why a partition that may have a job has given none */
    char obstacle_detail[256];
    uint64_t due_ns; /* when a job may become available without a hint */

    bool has_watch; /* `machine->watch` is that of the partitions */
    uint64_t poll_ns;
    uint64_t wake_ns;
    uint64_t hinted; /* these have a read of the watch */
    struct watch_read reads[AREG_PARTITION_COUNT_MAX];
};

static void go_on_taking(struct machine *machine);

static struct looks *looks_of(const struct machine *machine)
{
    return machine->queue.partitions->looks;
}

static bool is_take(const struct machine *machine)
{
    return machine->request.kind == AREG_CALL_QUEUE_TAKE;
}

bool looks_are_running(const struct looks *looks)
{
    return looks && looks->is_running;
}

static void consult(struct machine *machine, machine_then_fn *then)
{
    machine_sleep(machine, machine->time.now_ns, then);
    machine->step.kind = MACHINE_CONSULT;
}

/* ---------------------------------------------------------------- one partition */

static void note_due(struct machine *machine, uint32_t left_ms)
{
    struct looks *looks = looks_of(machine);
    if (left_ms != AREG_FOREVER)
        looks->due_ns =
            u64_min(looks->due_ns, ns_after(machine->time.now_ns, (uint32_t)u64_min(left_ms, SLEEP_MS_MAX)));
}

/* False: another partition would not help. An outage counts most, since only it may end within the timeout. */
static bool note_obstacle(struct machine *machine, uint32_t index, enum areg_error error, const char *detail)
{
    struct looks *looks = looks_of(machine);
    if (error != AREG_EUNAVAIL && error != AREG_EBUSY && error != AREG_EFULL && error != AREG_ECORRUPT)
        return false;
    if (looks->obstacle != AREG_EUNAVAIL && (error != AREG_EBUSY || !looks->obstacle)) {
        looks->obstacle = error;
        char place[sizeof "partition 4294967295: "] = "";
        if (index != ROOT_INDEX)
            snprintf(place, sizeof place, "partition %" PRIu32 ": ", index);
        snprintf(looks->obstacle_detail, sizeof looks->obstacle_detail, "%s%.230s", place,
                 detail ? detail : machine->detail);
    }
    note_due(machine, POLL_MS);
    return true;
}

/* A visit also frees the space of the jobs that have left the backlog. */
static bool is_worth_a_visit(struct machine *machine, const struct stored_queue *queue)
{
    bool has_job = queue->backlog.count > 0 || queue->backlog.unswept_bytes > 0;
    struct stored_job job;
    for (struct bytes_reader reader = bytes_reader_on(queue->jobs.at, queue->jobs.bytes);
         stored_job_get(&reader, &job);) {
        const uint32_t left_ms = lease_running_ms(&job.lease, machine->time.wall_ms);
        has_job |= left_ms == 0;
        note_due(machine, left_ms == 0 ? AREG_FOREVER : left_ms);
    }
    return has_job;
}

static void fail(struct machine *machine, enum areg_error error, const char *detail)
{
    struct looks *looks = looks_of(machine);
    if (!looks->failure)
        looks->failure = machine_detail(machine, error, detail);
    looks->unread = 0;
    looks->is_root_unread = false;
}

static void take_register(struct machine *machine, uint32_t index, const struct machine_outcome *outcome)
{
    struct partitions *partitions = machine->queue.partitions;
    struct stored_queue queue = {0};
    if (index != ROOT_INDEX) {
        partitions->looks->reads[index].error = outcome->error;
        partitions->looks->reads[index].tag = outcome->tag;
    }
    if (outcome->error && outcome->error != AREG_ENOTFOUND) {
        if (!is_take(machine) || !note_obstacle(machine, index, outcome->error, outcome->detail))
            fail(machine, outcome->error, outcome->detail);
    } else if (index == ROOT_INDEX) {
        partitions->looks->is_outdated = !partitions_are_live(outcome->value, partitions->known.count);
    } else if (!outcome->error && !stored_queue_decode(outcome->value, &queue)) {
        fail(machine, AREG_EINVAL, "a partition of the queue holds something other than a queue; use another key");
    } else if (!is_take(machine)) {
        queue_count_jobs(machine, &queue);
    } else if (is_worth_a_visit(machine, &queue)) {
        partitions->unvisited |= UINT64_C(1) << index;
    }
}

/* ---------------------------------------------------------------- a look */

static void read_next(struct machine *machine);

static void after_read(struct machine *machine, const struct machine_outcome *outcome)
{
    struct looks *looks = looks_of(machine);
    const uint32_t index = looks->indexes[outcome->slot];
    if (index == ROOT_INDEX)
        looks->is_root_unread = false;
    else
        looks->unread &= ~(UINT64_C(1) << index);
    take_register(machine, index, outcome);
    read_next(machine);
}

static void after_submit(struct machine *machine)
{
    struct looks *looks = looks_of(machine);
    if (looks->indexes[machine->step.slot] == ROOT_INDEX)
        looks->is_root_unread = false;
    else
        looks->unread &= looks->unread - 1;
    read_next(machine);
}

static void close_watch(struct machine *machine, const struct machine_outcome *outcome)
{
    if (outcome->engine)
        machine_close_watch(machine, outcome->engine);
    partitions_return(machine);
}

static void end_look(struct machine *machine)
{
    struct looks *looks = looks_of(machine);
    looks->is_running = false;
    machine->step.slot = 0;
    if (looks->failure || !is_take(machine))
        partitions_end(machine, looks->failure, looks->failure ? NULL : "");
    else if (looks->is_outdated && machine->watch)
        consult(machine, close_watch);
    else if (looks->is_outdated)
        partitions_return(machine);
    else
        go_on_taking(machine);
}

static void read_next(struct machine *machine)
{
    const struct partitions *partitions = machine->queue.partitions;
    struct looks *looks = partitions->looks;
    const unsigned slot = (unsigned)__builtin_ctzll(~machine->runner.running_slots);
    const bool has_more = looks->unread || looks->is_root_unread;
    if (!has_more && runner_running_count(&machine->runner) == 0) {
        end_look(machine);
        return;
    }
    if (!has_more || slot >= MACHINE_SLOT_COUNT) {
        machine_sleep(machine, UINT64_MAX, after_read);
        machine->step.kind = MACHINE_AWAIT;
        return;
    }
    const uint32_t index = looks->unread ? (uint32_t)__builtin_ctzll(looks->unread) : ROOT_INDEX;
    const struct partition partition = {index, partitions->known.count};
    const struct slice key = looks->unread ? partition_key(partitions->name, partition, looks->key) : partitions->name;
    looks->indexes[slot] = (uint8_t)index;
    machine->step.slot = slot;
    machine_submit(machine, (struct client_op){.kind = CLIENT_GET, .key = key}, after_read);
    machine->submitted = after_submit;
}

static void look_at(struct machine *machine, uint64_t wanted)
{
    struct partitions *partitions = machine->queue.partitions;
    struct looks *looks = partitions->looks;
    if (wanted == partitions_all(partitions->known.count)) {
        looks->has_looked = true;
        looks->obstacle = AREG_OK;
        looks->due_ns = UINT64_MAX;
    }
    looks->is_running = true;
    looks->unread = wanted;
    looks->is_root_unread = !partitions->has_read_root;
    partitions->has_read_root = false;
    read_next(machine);
}

static void look_at_all(struct machine *machine, const struct machine_outcome *outcome)
{
    if (outcome->error)
        partitions_end(machine, outcome->error, outcome->detail);
    else
        look_at(machine, partitions_all(machine->queue.partitions->known.count));
}

/* False: the call has ended. */
static bool reset(struct machine *machine)
{
    struct partitions *partitions = machine->queue.partitions;
    free(partitions->looks);
    partitions->looks = calloc(1, sizeof *partitions->looks);
    if (!partitions->looks)
        partitions_end(machine, AREG_ENOMEM, error_sentence(AREG_ENOMEM));
    return partitions->looks != NULL;
}

void looks_count(struct machine *machine)
{
    machine->result.partition_count = machine->queue.partitions->known.count;
    machine->step.needs_turn = false;
    if (reset(machine))
        look_at(machine, partitions_all(machine->queue.partitions->known.count));
}

/* ---------------------------------------------------------------- waiting */

static void after_waiting(struct machine *machine, const struct machine_outcome *outcome)
{
    const struct looks *looks = looks_of(machine);
    machine_restart_timeout(machine);
    if (outcome->error || machine->time.now_ns >= u64_min(looks->due_ns, looks->poll_ns))
        look_at_all(machine, outcome);
    else
        look_at(machine, looks->hinted);
}

/* The watch of a waiting take may still be that of the root, from before the queue was created. */
static void open_watch(struct machine *machine, struct client *engine)
{
    struct looks *looks = looks_of(machine);
    const struct slice name = machine->queue.partitions->name;
    const struct slice key = partition_key(name, (struct partition){0}, looks->key);
    const struct watch_options options = {
        .key = slice_borrow(key.at, name.bytes + PARTITION_MARK_BYTES), .is_prefix = true, .context = machine};
    machine_close_watch(machine, engine);
    machine->watch = client_watch_open(engine, machine->time.now_ns, &options);
    looks->has_watch = machine->watch != NULL;
}

/* Report the reads of the last look, and take the next ones. */
static void exchange_reads(struct machine *machine, struct client *engine)
{
    const struct partitions *partitions = machine->queue.partitions;
    struct looks *looks = partitions->looks;
    const uint64_t now_ns = machine->time.now_ns;
    for (; looks->hinted; looks->hinted &= looks->hinted - 1)
        client_watch_end_read(engine, machine->watch, now_ns, &looks->reads[__builtin_ctzll(looks->hinted)], "");
    for (struct watch_read read; client_watch_begin_read(machine->watch, now_ns, &read);) {
        const struct partition partition = partition_of_key(read.key);
        read.needs_value = true;
        if (partition.count == partitions->known.count &&
            read.key.bytes == partitions->name.bytes + PARTITION_SUFFIX_BYTES) {
            looks->hinted |= UINT64_C(1) << partition.index;
            looks->reads[partition.index] = read;
        } else { /* A register of a backlog. This outcome makes the watch forget it. */
            read.error = AREG_ENOTFOUND;
            read.tag = TAG_ABOVE_ALL;
            client_watch_end_read(engine, machine->watch, now_ns, &read, "");
        }
    }
}

static void while_waiting(struct machine *machine, const struct machine_outcome *outcome)
{
    struct looks *looks = looks_of(machine);
    const uint64_t now_ns = machine->time.now_ns;
    if (outcome->error) {
        after_waiting(machine, outcome);
        return;
    }
    if (!outcome->engine) {
        consult(machine, while_waiting);
        return;
    }
    if (!looks->has_watch && client_is_ready(outcome->engine))
        open_watch(machine, outcome->engine);
    if (looks->has_watch)
        exchange_reads(machine, outcome->engine);
    if (looks->has_watch && client_watch_status(machine->watch)->is_reliable)
        looks->poll_ns = UINT64_MAX;
    else
        looks->poll_ns = u64_min(looks->poll_ns, ns_after(now_ns, POLL_MS));
    const uint64_t until_ns = u64_min(looks->wake_ns, looks->poll_ns);
    if (looks->hinted || now_ns >= until_ns) {
        machine_sleep(machine, u64_min(until_ns, now_ns + random_below(&machine->random, SPREAD_NS)), after_waiting);
        return;
    }
    machine_sleep(machine, u64_min(until_ns, looks->has_watch ? client_watch_due_ns(machine->watch) : UINT64_MAX),
                  while_waiting);
    machine->step.takes_news = true;
}

static void wait_for_job(struct machine *machine)
{
    struct looks *looks = looks_of(machine);
    const uint64_t now_ns = machine->time.now_ns;
    machine->poll_count++;
    looks->poll_ns = ns_after(now_ns, POLL_MS);
    looks->wake_ns = u64_min(u64_min(looks->due_ns, machine->wait_end_ns), ns_after(now_ns, SLEEP_MS_MAX));
    if (machine->options.may_watch)
        consult(machine, while_waiting);
    else
        machine_sleep(machine, u64_min(looks->wake_ns, looks->poll_ns), after_waiting);
}

/* ---------------------------------------------------------------- taking */

/* The queue counts as empty only if all its partitions have answered. */
static void go_on_taking(struct machine *machine)
{
    struct partitions *partitions = machine->queue.partitions;
    const struct looks *looks = partitions->looks;
    const enum areg_error error = looks->obstacle ? looks->obstacle : AREG_ENOTFOUND;
    machine->step.needs_turn = false;
    starving_reset(machine);
    machine_detail(machine, error, looks->obstacle ? looks->obstacle_detail : QUEUE_EMPTY_TEXT);
    if (partitions->unvisited) {
        partitions_visit_any(machine);
    } else if (!looks->has_looked ||
               (error == AREG_EUNAVAIL && partitions_fail_over(machine, &partitions->failover, error))) {
        machine_sleep(machine, machine->time.now_ns, look_at_all);
    } else if (machine_outlasts(machine, error)) {
        partitions->failover = (struct failover){0};
        machine_poll(machine, error, look_at_all);
    } else if ((error == AREG_ENOTFOUND || error == AREG_EBUSY) && machine_may_wait(machine)) {
        wait_for_job(machine);
    } else {
        partitions_end(machine, error, NULL);
    }
}

void looks_take(struct machine *machine)
{
    if (!reset(machine))
        return;
    partitions_visit_any(machine);
    machine->queue.partitions->unvisited = 0;
}

bool looks_go_on(struct machine *machine, enum areg_error error, const char *detail)
{
    /* Its own lease may now keep the call waiting, so that lease must have an end. */
    const bool outlasts_doubt =
        error == AREG_EMAYBE && machine->request.lease_ms != AREG_FOREVER && machine_may_wait(machine);
    machine->may_have_effect |= outlasts_doubt;
    if (error != AREG_ENOTFOUND &&
        !note_obstacle(machine, machine->queue.partition.index, outlasts_doubt ? AREG_EUNAVAIL : error, detail))
        return false;
    go_on_taking(machine);
    return true;
}
