#include "client/engine/key_holds.h"

#include "core/base/array.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"

#include <stdlib.h>

/* The id of a denied claim whose call has none. It shows that the client knows holds. The ids of calls are odd. */
enum { WAITER_ID = 2 };
/* A read for a renewal or a release waits for this share of its own hold, which is about one try. */
enum { PASSING_WAIT_SHARE = 4 };

/** A key on which a call may have a hold. */
struct asked_hold {
    uint64_t id;
    struct slice key;      /* counted */
    struct view *view;     /* one reference */
    uint64_t operation_id; /* of the last read. That has ended before the release, whose replies are thus dropped */
    uint64_t end_ns;
    bool is_granted;   /* a read has ended with it */
    struct voters due; /* members to send the release to; none: the call keeps the hold */
};

/* ---------------------------------------------------------------- requests */

void key_holds_submit(struct operation *operation, const struct client_op *op, uint64_t now_ns)
{
    struct hold_use *use = &operation->hold;
    *use = op->access.hold;
    operation->is_overrun = operation->has_own_hold = false;
    /* So holds cause no timeout. */
    const uint64_t left_ns = op->deadline_ns - u64_min(op->deadline_ns, now_ns);
    const uint64_t wait_ns = use->passes ? use->time_ms * (uint64_t)MS / PASSING_WAIT_SHARE : HOLD_WAIT_NS_MAX;
    const uint64_t end_ns = now_ns + u64_min(left_ns / 2, wait_ns);
    use->wait_end_ns = use->wait_end_ns ? u64_min(use->wait_end_ns, end_ns) : end_ns;
    /* Expiries and releases change what an export reads. Renewals do not, and it waits for the end of each intent. */
    const bool is_release = use->passes && !op->access.is_on_version && !op->access.is_renewal;
    use->pause_end_ns = op->access.is_expiry || is_release ? now_ns + u64_min(left_ns / 2, PAUSE_MS_MAX * MS) : 0;
    use->passes |= op->access.is_expiry;
}

void key_holds_ignore(struct operation *operation)
{
    operation->hold.passes = true;
    operation->hold.wait_end_ns = operation->hold.pause_end_ns = 0;
}

static bool is_held(const struct ask *ask)
{
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (ask->members[i].is_held)
            return true;
    return false;
}

/* A commit that checks its keys has locks, and must not wait. */
static bool wants_hold(const struct operation *operation, uint64_t now_ns)
{
    if (operation->is_overrun)
        return !operation->ask.config || !is_held(&operation->ask);
    return operation->hold.id && (operation->kind == CLIENT_GET || operation->kind == CLIENT_STAT) &&
           !operation->sees_intents && now_ns < operation->hold.wait_end_ns;
}

/* Whether a write that must not wait is queued behind this one. It may even be the holder. */
static bool is_in_the_way(const struct operation *operation)
{
    for (const struct operation *next = operation->write.behind; next; next = next->write.behind)
        if (next->hold.passes || next->hold.id)
            return true;
    return false;
}

/* A lock that may be stored has to find out whether it is. Its transaction does that for a direct put that is held. */
static bool must_find_outcome(const struct operation *operation)
{
    return operation->write.may_have_effect && !operation->ask.direct.is_on;
}

/* A claim that only completes a value changes nothing. */
static bool passes(const struct operation *operation, uint64_t now_ns)
{
    if (!operation_is_write(operation) || !operation->decision.will_write || operation->hold.passes)
        return true;
    if (is_held(&operation->ask) && is_in_the_way(operation))
        return true;
    return operation->hold.yields ? must_find_outcome(operation) : now_ns >= operation->hold.wait_end_ns;
}

static bool has_granted(const struct asked_holds *holds, uint64_t id)
{
    for (size_t i = 0; i < holds->count; i++)
        if (holds->at[i].id == id && holds->at[i].is_granted && !holds->at[i].due.bits)
            return true;
    return false;
}

struct key_hold key_holds_field(const struct client *client, const struct operation *operation, enum message_kind kind,
                                uint64_t now_ns)
{
    const struct hold_use *use = &operation->hold;
    if (kind == MESSAGE_CLAIM || kind == MESSAGE_DIRECT_PUT)
        return (struct key_hold){.id = !use->id && is_held(&operation->ask) ? WAITER_ID : use->id,
                                 .passes = passes(operation, now_ns),
                                 .waits_for_pause = now_ns < use->pause_end_ns && operation->decision.will_write};
    if (kind != MESSAGE_GET_DATA || !wants_hold(operation, now_ns) || operation->state != OP_DECIDING ||
        operation->decision.step != DECISION_LOOK)
        return (struct key_hold){0};
    const uint64_t age_ms = (now_ns - u64_min(use->since_ns, now_ns)) / MS;
    return (struct key_hold){.id = use->id,
                             .age_ms = (uint32_t)u64_min(age_ms, UINT32_MAX),
                             .time_ms = use->time_ms,
                             .has_others = operation->ask.replied.bits || has_granted(&client->holds, use->id)};
}

bool key_holds_stop(const struct client *client, const struct operation *operation)
{
    const struct ask *ask = &operation->ask;
    if (!operation->hold.yields || operation->hold.passes || !operation_is_asking(operation) || !ask->config ||
        !(ask->is_claim || ask->direct.is_on) || must_find_outcome(operation))
        return false;
    struct voters others = ask->replied;
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (!ask->members[i].is_held && peer_is_reachable(client, operation->view, i))
            voters_add(&others, i);
    return ask->is_claim ? !ask->dap->is_quorum(ask, others) : voters_count(others) < ask->config->code.k;
}

/* ---------------------------------------------------------------- the keys to release */

static void drop(struct asked_holds *holds, struct asked_hold *hold)
{
    holds->due_count -= hold->due.bits != 0;
    slice_unref(&hold->key);
    view_unref(hold->view);
    *hold = holds->at[--holds->count];
}

static struct asked_hold *find(const struct asked_holds *holds, const struct operation *operation)
{
    for (size_t i = 0; i < holds->count; i++)
        if (holds->at[i].id == operation->hold.id && slice_equal(holds->at[i].key, operation->key))
            return &holds->at[i];
    return NULL;
}

bool key_holds_ask(struct client *client, const struct operation *operation, uint64_t now_ns)
{
    struct asked_holds *holds = &client->holds;
    if (!wants_hold(operation, now_ns))
        return false;
    struct asked_hold *last = find(holds, operation);
    const bool is_granted = last && last->is_granted && !last->due.bits;
    if (last)
        drop(holds, last);
    for (size_t i = holds->count; i-- > 0;)
        if (holds->at[i].end_ns < now_ns) /* Its call was abandoned, or takes its time. */
            drop(holds, &holds->at[i]);
    /* Without memory, the hold ends with its time. */
    if (array_grow((void **)&holds->at, holds->count, &holds->room, sizeof *holds->at))
        holds->at[holds->count++] = (struct asked_hold){.id = operation->hold.id,
                                                        .key = slice_ref(operation->key),
                                                        .view = view_ref(operation->view),
                                                        .operation_id = operation->id,
                                                        .end_ns = now_ns + 2 * HOLD_WAIT_NS_MAX,
                                                        .is_granted = is_granted};
    return true;
}

void key_holds_note_overrun(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const uint64_t begin_ns = operation->decision.step_ns;
    if (operation->is_overrun || wants_hold(operation, now_ns) || operation->kind == CLIENT_MOVE ||
        operation->hold.is_denied || now_ns < begin_ns + OVERRUN_NS_MIN)
        return;
    operation->is_overrun = true;
    operation->has_own_hold = !operation->hold.id;
    if (operation->has_own_hold) {
        operation->hold.id = random_next(&client->random) | 1;
        operation->hold.since_ns = begin_ns;
        operation->hold.time_ms = (uint32_t)u64_min((now_ns - begin_ns) / MS, HOLD_MS_MAX);
    }
    key_holds_ask(client, operation, now_ns);
}

void key_holds_note_end(struct client *client, const struct operation *operation, uint64_t now_ns)
{
    struct asked_hold *hold = operation->hold.id ? find(&client->holds, operation) : NULL;
    if (hold)
        hold->is_granted = wants_hold(operation, now_ns);
}

void client_release_holds(struct client *client, uint64_t id)
{
    struct asked_holds *holds = &client->holds;
    for (size_t i = 0; i < holds->count; i++) {
        struct asked_hold *hold = &holds->at[i];
        if (hold->id != id || hold->due.bits)
            continue;
        hold->due = voters_all(hold->view->config.member_count);
        holds->due_count++;
    }
}

bool key_holds_next_send(struct client *client, struct client_send *send)
{
    struct asked_holds *holds = &client->holds;
    slice_unref(&holds->sent_key);
    for (size_t i = holds->count; holds->due_count > 0 && i-- > 0;) {
        struct asked_hold *hold = &holds->at[i];
        for (bool has_more = hold->due.bits != 0; has_more;) {
            const unsigned member_index = (unsigned)__builtin_ctz(hold->due.bits);
            const bool is_reachable = peer_is_reachable(client, hold->view, member_index);
            if (is_reachable) {
                holds->sent_key = slice_ref(hold->key);
                send->peer_index = hold->view->peers[member_index];
                send->request = (struct request){.kind = MESSAGE_GET_DATA,
                                                 .op = hold->operation_id,
                                                 .shard = hold->view->config.shard,
                                                 .config = hold->view->config.id,
                                                 .key = holds->sent_key,
                                                 .hold.id = hold->id};
            }
            has_more = voters_count(hold->due) > 1;
            if (has_more)
                voters_remove(&hold->due, member_index);
            else
                drop(holds, hold);
            if (is_reachable)
                return true;
        }
    }
    return false;
}

void key_holds_drop_all(struct client *client)
{
    struct asked_holds *holds = &client->holds;
    while (holds->count > 0)
        drop(holds, holds->at);
    slice_unref(&holds->sent_key);
    free(holds->at);
}
