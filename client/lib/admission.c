/*
 * Which call of a handle submits its operation next.
 *
 * Calls that write the same key take turns, since they would only conflict. Correctness does not depend on that.
 * The followers of a combined write stay among the calls that wait for the turn, so a conflict keeps their order.
 *
 * A handle has `inflight_max` tickets for any number of calls. A shard gets another ticket only while it has fewer than
 * are free, so a shard that is down holds at most half of them. Since many shards may be down together, a share of
 * their pool's tickets counts against each of them, too: a pool always leaves a fifth to the other pools.
 *
 * Operations that wait for an intent keep their tickets. So commits with locks have their own lanes, and while there is
 * such a commit, the other lanes leave the last ticket free.
 */
#include "client/lib/calls.h"

#include "core/register/key.h"

#include <stdlib.h>

enum { POOL_SHARE = 4 };

/* Whether a lease depends on the call, or on one that waits for its turn. */
static bool is_urgent(const struct handle_call *call)
{
    const struct handle_call *next = ring_first(&call->turn_waiters);
    return call->machine.step.is_urgent || (next && next->machine.step.is_urgent);
}

static void enqueue(struct ring *head, struct handle_call *call)
{
    ring_remove(&call->queued);
    ring_insert(is_urgent(call) ? head->next : head, &call->queued);
}

/* ---------------------------------------------------------------- turns */

/* The place of the call that has the turn for this call's key; it holds NULL if there is none. */
static struct handle_call **turn_of(const struct handle_call *call)
{
    struct handle_call **place = &call->client->calls->turns[call->key_hash % TURN_BUCKET_COUNT];
    while (*place && !slice_equal((*place)->machine.key, call->machine.key))
        place = &(*place)->next_with_turn;
    return place;
}

bool admission_delays_lease(const struct handle_call *call)
{
    const struct handle_call *next = ring_first(&call->turn_waiters);
    return next && next->machine.step.op.access.hold.passes;
}

static void ignore_holds(const struct handle_call *call)
{
    const struct runner *runner = &call->machine.runner;
    for (unsigned slot = 0; runner->running_slots >> slot; slot++)
        if (runner_is_running(runner, slot))
            ticket_ignore_holds(call->client, runner->ids[slot]);
}

bool admission_take_turn(struct handle_call *call)
{
    if (!call->machine.step.needs_turn || call->has_turn || call->skips_turns)
        return true;
    call->key_hash = key_hash(call->machine.key);
    struct handle_call **place = turn_of(call);
    if (*place) {
        call->has_waited_for_turn = true;
        enqueue(&(*place)->turn_waiters, call);
        if (is_urgent(call) && (*place)->lane)
            enqueue(&(*place)->lane->waiting, *place);
        if (call->machine.step.op.access.hold.passes)
            ignore_holds(*place);
        return false;
    }
    *place = call;
    call->next_with_turn = NULL;
    call->has_turn = true;
    return true;
}

void admission_leave_turn(struct handle_call *call)
{
    if (!call->has_turn)
        return;
    call->has_turn = false;
    struct handle_call *next = ring_first(&call->turn_waiters);
    *turn_of(call) = next ? next : call->next_with_turn;
    if (!next)
        return;
    next->has_turn = true;
    next->next_with_turn = call->next_with_turn;
    ring_remove(&next->queued);
    ring_insert(&call->client->calls->ready, &next->queued);
    /* The other waiters change their head. */
    ring_insert(&call->turn_waiters, &next->turn_waiters);
    ring_remove(&call->turn_waiters);
}

/* ---------------------------------------------------------------- combined writes */

void admission_combine(struct handle_call *call, struct client_op *op)
{
    if (op->kind != CLIENT_PUT || ring_is_empty(&call->turn_waiters))
        return;
    const struct machine_time time = calls_time();
    for (struct ring *at = call->turn_waiters.next; at != &call->turn_waiters; at = at->next) {
        struct handle_call *waiter = at->owner;
        admission_extend(waiter);
        if (!combine_add(&call->machine, &waiter->machine, time, op))
            return;
        if (waiter->due_ns && (!op->access.due_ns || waiter->due_ns < op->access.due_ns))
            op->access.due_ns = waiter->due_ns;
    }
}

static void make_ready(struct machine *follower)
{
    struct handle_call *call = handle_call_of(&follower->result);
    admission_leave(call);
    ring_insert(&call->client->calls->ready, &call->queued);
}

static void pass_ticket(struct machine *leader, struct machine *heir)
{
    struct handle_call *from = handle_call_of(&leader->result);
    struct handle_call *to = handle_call_of(&heir->result);
    struct call_slot *slot = &to->slots[heir->step.slot];
    *slot = (struct call_slot){.call = to, .lane = from->slots[leader->step.slot].lane};
    ticket_find(to->client, heir->runner.ids[heir->step.slot])->arg = slot;
    ring_remove(&to->queued);
    ring_insert(from->turn_waiters.next, &to->queued); /* even before a renewal */
}

const struct combine_driver admission_combine_driver = {.ended = make_ready, .handed_over = pass_ticket};

/* ---------------------------------------------------------------- lanes */

static void lane_init(struct lane *lane)
{
    ring_init(&lane->waiting, NULL);
    ring_init(&lane->blocked, lane);
}

void admission_init(struct calls *calls)
{
    lane_init(&calls->first_lane);
    lane_init(&calls->lock_lane);
    calls->lock_lane.is_for_locks = true;
    ring_init(&calls->blocked, NULL);
}

static uint32_t lane_count_of(const struct calls *calls)
{
    return calls->pool.shard_count > 0 ? calls->pool.shard_count : calls->cluster->shard_count;
}

static struct lane *lane_of(struct calls *calls, const struct machine_step *step)
{
    const struct client_op *op = &step->op;
    struct lane *shared = step->has_locks ? &calls->lock_lane : &calls->first_lane;
    if (!calls->lanes)
        return shared;
    struct lane *lanes = calls->lanes + (step->has_locks ? lane_count_of(calls) : 0);
    const struct pool *pool = calls->pool.shard_count > 0 ? &calls->pool : NULL;
    if (lane_count_of(calls) == 1 || op->kind == CLIENT_FIND_POOL)
        return lanes;
    const int64_t shard = op->kind == CLIENT_LIST ? op->shard : client_shard_of_key(calls->cluster, pool, op->key);
    const int64_t index = shard - calls->pool.shard_first; /* An export lists other pools than the handle's. */
    return index >= 0 && index < lane_count_of(calls) ? &lanes[index] : shared;
}

static bool has_room(const struct areg_client *client, const struct lane *lane)
{
    const uint32_t pool_count = lane->pool_ticket_count ? *lane->pool_ticket_count : 0;
    const uint32_t kept_count = client->calls->locking_count > 0 && !lane->is_for_locks;
    return lane->ticket_count + kept_count + (pool_count + POOL_SHARE - 1) / POOL_SHARE <
           client->ticket_max - client->ticket_count;
}

static void wait_in(struct lane *lane, struct handle_call *call)
{
    enqueue(&lane->waiting, call);
    call->lane = lane;
    if (ring_is_empty(&lane->blocked))
        ring_insert(&call->client->calls->blocked, &lane->blocked);
}

struct lane *admission_enter(struct handle_call *call)
{
    struct lane *lane = lane_of(call->client->calls, &call->machine.step);
    const bool is_first = call->is_admitted || is_urgent(call) || ring_is_empty(&lane->waiting);
    call->is_admitted = false;
    if (is_first && has_room(call->client, lane))
        return lane;
    wait_in(lane, call);
    return NULL;
}

void admission_count(struct lane *lane, int change)
{
    lane->ticket_count += (uint32_t)change;
    if (lane->pool_ticket_count)
        *lane->pool_ticket_count += (uint32_t)change;
}

void admission_extend(struct handle_call *call)
{
    if (call->machine.step.kind == MACHINE_SUBMIT)
        machine_extend(&call->machine, lane_of(call->client->calls, &call->machine.step)->progress_ns);
}

void admission_leave(struct handle_call *call)
{
    ring_remove(&call->queued);
    if (call->lane && ring_is_empty(&call->lane->waiting))
        ring_remove(&call->lane->blocked);
    call->lane = NULL;
}

/* Without memory, all shards go on sharing one lane. */
void admission_take_cluster(struct calls *calls)
{
    const struct cluster *cluster = calls->cluster;
    const unsigned lane_count = lane_count_of(calls);
    calls->lanes = calloc(2 * (size_t)lane_count, sizeof *calls->lanes);
    if (!calls->lanes)
        return;
    for (unsigned i = 0; i < 2 * lane_count; i++) {
        struct lane *lane = &calls->lanes[i];
        lane_init(lane);
        lane->is_for_locks = i >= lane_count;
        if (calls->pool.shard_count > 0 || cluster->pool_count == 1)
            continue;
        const struct pool *pool = cluster_pool_of_shard(cluster, lane->is_for_locks ? i - lane_count : i);
        lane->pool_ticket_count = &calls->pool_ticket_counts[lane->is_for_locks][pool - cluster->pools];
    }
    struct ring waiting;
    ring_init(&waiting, NULL);
    ring_insert(&calls->first_lane.waiting, &waiting);
    ring_remove(&calls->first_lane.waiting);
    ring_remove(&calls->first_lane.blocked);
    /* NOLINTNEXTLINE(clang-analyzer-core.StackAddressEscape): the loop empties `waiting` */
    for (struct handle_call *call; (call = ring_first(&waiting));)
        wait_in(lane_of(calls, &call->machine.step), call);
}

void admission_forget_cluster(struct calls *calls)
{
    free(calls->lanes);
    calls->lanes = NULL;
    calls->cluster = NULL;
}

/* The lanes are served in a circle, one call each, until none of them can go on. */
size_t admission_run(struct areg_client *client)
{
    struct ring *blocked = &client->calls->blocked;
    size_t count = 0;
    const struct lane *first_stuck = NULL;
    for (struct lane *lane; (lane = ring_first(blocked)) && lane != first_stuck;) {
        struct handle_call *call = ring_first(&lane->waiting);
        ring_remove(&lane->blocked);
        ring_insert(blocked, &lane->blocked);
        if (!has_room(client, lane)) {
            first_stuck = first_stuck ? first_stuck : lane;
            continue;
        }
        admission_leave(call);
        admission_extend(call);
        call->is_admitted = true;
        calls_advance(call);
        first_stuck = NULL;
        count++;
    }
    return count;
}
