/*
 * Routes each event of an operation to the file that handles its kind: phases.c, move.c or reconfigure.c. When a write
 * ends, the next write to its key begins at once.
 */
#include "client/dap/excuse.h"
#include "client/engine/engine.h"

#include "client/engine/early_read.h"
#include "client/engine/key_holds.h"
#include "core/ablation.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/plant.h"

#include <stdio.h>

/* ---------------------------------------------------------------- beginning */

static enum areg_error refuse(struct operation *operation, const char *detail)
{
    snprintf(operation->outcome.detail, sizeof operation->outcome.detail, "%s", detail);
    return AREG_EINVAL;
}

static enum areg_error refuse_dropped(const struct client *client, struct operation *operation)
{
    if (operation->shard - client->pool.shard_first >= client->pool.shard_count)
        return refuse(operation, "the pool was deleted");
    snprintf(operation->outcome.detail, sizeof operation->outcome.detail,
             "the pool was deleted; to use a later pool named %s, open a new client", client->pool.name);
    return AREG_EINVAL;
}

/* The configuration to begin with. Without an error and without a view, the operation has to wait. */
static enum areg_error find_view(struct client *client, struct operation *operation, uint64_t now_ns)
{
    if (map_has_dropped(client->map, operation->shard))
        return refuse_dropped(client, operation);
    const bool is_genesis = shard_is_genesis(operation->shard);
    if (is_genesis && operation->shard >= client->cluster->shard_count)
        return refuse(operation, "there is no such shard");
    if (!operation->view)
        operation->view = view_ref(operation->source ? operation->source : sequence_current(client, operation->shard));
    if (!operation->source)
        locate_if_moved(client, operation->shard, now_ns);
    if (operation->view)
        return AREG_OK;
    return is_genesis ? AREG_ENOMEM : locate_first(client, operation, now_ns);
}

static enum areg_error refuse_kind(const struct client *client, struct operation *operation)
{
    char *detail = operation->outcome.detail;
    if (client->pool.kind == POOL_OBJECTS)
        snprintf(detail, sizeof operation->outcome.detail,
                 "pool %s holds only objects; use areg_object_*(), client.open(), or areg put (also get, ls and del)",
                 client->pool.name);
    else
        snprintf(detail, sizeof operation->outcome.detail, NO_OBJECT_POOL_TEXT);
    return AREG_EINVAL;
}

static enum areg_error find_shard(struct client *client, struct operation *operation, uint64_t now_ns)
{
    enum areg_error error = client_is_ready(client) ? AREG_OK : pool_find(client, operation, now_ns);
    if (error != AREG_OK || !client_is_ready(client))
        return error;
    if (operation->outcome.is_of_object != (client->pool.kind == POOL_OBJECTS) && !operation->takes_any_pool)
        return refuse_kind(client, operation);
    if (operation->kind == CLIENT_FIND_POOL) {
        operation->shard = operation->outcome.shard_first = client->pool.shard_first;
        operation->outcome.shard_count = client->pool.shard_count;
        error = map_has_dropped(client->map, operation->shard) ? refuse_dropped(client, operation) : AREG_OK;
    } else {
        error = pool_route(client, operation);
    }
    operation->has_shard = true;
    operation->entered_ns = now_ns;
    return error;
}

static void begin(struct client *client, struct operation *operation, uint64_t now_ns)
{
    CHECK(operation->state == OP_WAITING);
    operation->hint_ns = UINT64_MAX;
    /* It would only find the intent, and pause for longer. */
    const bool is_early = client_is_trailing(client) && slice_equal(operation->key, client->trailing->key);
    client->awaits_trailing |= is_early;
    if (!client->cluster || operation->is_queued || is_early) {
        operation_settle(client, operation);
        return;
    }
    enum areg_error error = operation->has_shard ? AREG_OK : find_shard(client, operation, now_ns);
    const bool is_done = operation->has_shard && operation->kind == CLIENT_FIND_POOL;
    if (error == AREG_OK && operation->has_shard && !is_done)
        error = find_view(client, operation, now_ns);
    if (error != AREG_OK || is_done)
        operation_end(client, operation, error);
    else if (!operation->view)
        operation_settle(client, operation);
    else if (operation->kind == CLIENT_RECONFIGURE)
        reconfigure_begin(client, operation, now_ns);
    else if (op_is_errand(operation->kind))
        errand_begin(client, operation, now_ns);
    else if (operation->source)
        move_begin(client, operation, now_ns);
    else
        phase_begin(client, operation, now_ns);
}

/* After each event: if it has ended a write, the next one to the same key begins. */
static void begin_next_write(struct client *client, uint64_t now_ns)
{
    while (client->next_write) {
        struct operation *write = client->next_write;
        client->next_write = NULL;
        begin(client, write, now_ns);
    }
    if (client->awaits_trailing && !client_is_trailing(client)) {
        client->awaits_trailing = false;
        dispatch_begin_waiting(client, now_ns);
    }
}

void dispatch_begin_waiting(struct client *client, uint64_t now_ns)
{
    for (uint32_t i = 0; i < client->slot_count; i++)
        if (client->operations[i]->state == OP_WAITING)
            dispatch_begin(client, client->operations[i], now_ns);
}

void dispatch_begin(struct client *client, struct operation *operation, uint64_t now_ns)
{
    begin(client, operation, now_ns);
    begin_next_write(client, now_ns);
}

/* ---------------------------------------------------------------- continuing */

void dispatch_give_up(struct client *client, struct operation *operation, enum areg_error error, uint64_t now_ns)
{
    if (operation->kind == CLIENT_RECONFIGURE)
        reconfigure_give_up(client, operation, error);
    else
        operation_give_up(client, operation, error);
    begin_next_write(client, now_ns);
}

void dispatch_dropped(struct client *client, struct operation *operation, uint64_t now_ns)
{
    dispatch_give_up(client, operation, refuse_dropped(client, operation), now_ns);
}

void dispatch_denied(struct client *client, struct operation *operation, uint64_t now_ns)
{
    if (operation->state != OP_FREE && operation->state != OP_ENDED && denials_end(client, operation, now_ns))
        dispatch_give_up(client, operation, AREG_EACCES, now_ns);
}

/* Take the next step after the ask has handled a reply or a tick. */
static void proceed(struct client *client, struct operation *operation, enum areg_error error, uint64_t now_ns)
{
    if (error != AREG_OK) {
        dispatch_give_up(client, operation, error, now_ns);
        return;
    }
    lateness_note_put(client, operation, now_ns);
    if (operation->kind == CLIENT_RECONFIGURE)
        reconfigure_proceed(client, operation, now_ns);
    else if (op_is_errand(operation->kind))
        errand_proceed(client, operation, now_ns);
    else if (operation->source)
        move_proceed(client, operation, now_ns);
    else
        phase_proceed(client, operation, now_ns);
    begin_next_write(client, now_ns);
    if (client->forget_ns != UINT64_MAX)
        dispatch_denied(client, operation, now_ns);
}

static enum areg_error error_at_deadline(struct client *client, struct operation *operation)
{
    const struct ask *ask = &operation->ask;
    if (denials_explain(client, operation))
        return AREG_EACCES;
    if (operation->kind != CLIENT_PUT || !operation_is_asking(operation) || !ask->config)
        return AREG_EUNAVAIL;
    struct voters roomy = ask->replied;
    for (unsigned i = 0; i < ask->config->member_count; i++)
        if (ask->members[i].status != REPLY_FULL)
            voters_add(&roomy, i);
    return code_is_quorum(ask->config->code, QUORUM_WRITE, roomy) ? AREG_EUNAVAIL : AREG_EFULL;
}

/* A get-data then finds its value lost, and a put-data turns to the members that are full. */
static bool gives_up_on_absent(const struct ask *ask)
{
    return ask->kind == ASK_GET_DATA ? ask->is_impatient : ask->kind == ASK_PUT_DATA && !ask->is_move;
}

/* A value that only a member that is down can complete may have been written anew in the successor. */
static void skip_absent(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct ask *ask = &operation->ask;
    if (operation->state != OP_GETTING_DATA || !ask->config || ask->is_impatient || ask->next.bytes == 0 ||
        operation->kind == CLIENT_MOVE || operation_is_measuring(operation) ||
        now_ns < operation->entered_ns + ASK_PATIENCE_NS)
        return;
    if (voters_common(excuse_hopes(ask), operation_absent(client, operation, now_ns)).bits)
        ask->is_impatient = operation->has_skipped_absent = true;
}

/*
 * A read with `stall_ns` goes on while members that owe it a reply deliver payloads. Their link is busy, so a timeout
 * or another request would only queue more bytes. A read that waits for an intent has had its replies.
 */
static void follow_link(const struct client *client, struct operation *operation, uint64_t now_ns)
{
    enum { STALL_COUNT_MAX = 1024 }; /* limits the whole wait */
    struct ask *ask = &operation->ask;
    if (operation->stall_ns == 0 || !operation_is_asking(operation) || !ask->config)
        return;
    ask->delivering = (struct voters){0};
    if ((operation->state == OP_DECIDING && operation->decision.wait_count > 0) ||
        (now_ns - operation->outcome.begin_ns) / STALL_COUNT_MAX >= operation->stall_ns)
        return;
    for (unsigned i = 0; i < ask->config->member_count; i++) {
        const struct client_peer *peer = &client->peers[operation->view->peers[i]];
        const struct ask_member *member = &ask->members[i];
        const bool is_busy = member->status == REPLY_BUSY; /* It may have too many replies queued for this client. */
        const uint64_t since_ns = is_busy ? operation->entered_ns : member->sent_ns;
        if (!(member->is_awaited || is_busy) || !peer->is_up || peer->payload_ns <= since_ns)
            continue;
        /* Fast rounds without a result do not count. */
        if (now_ns >= since_ns + operation->stall_ns / 4)
            operation->deadline_ns = u64_max(operation->deadline_ns, peer->payload_ns + operation->stall_ns);
        if (now_ns < peer->payload_ns + operation->stall_ns / 2)
            voters_add(&ask->delivering, i);
    }
}

void dispatch_tick(struct client *client, struct operation *operation, uint64_t now_ns)
{
    follow_link(client, operation, now_ns);
    if (now_ns >= operation->deadline_ns) {
        dispatch_give_up(client, operation, error_at_deadline(client, operation), now_ns);
        return;
    }
    if (!operation_is_asking(operation)) {
        dispatch_begin(client, operation, now_ns);
        return;
    }
    if (op_is_errand(operation->kind))
        operation->hint_ns = UINT64_MAX;
    else if (now_ns >= operation->hint_ns && operation->ask.config && operation->ask.delivering.bits)
        operation->hint_ns = now_ns + HINT_NS_AGAIN; /* Its members are there, and their link is busy enough. */
    else if (now_ns >= operation->hint_ns)
        locate_stalled(client, operation, now_ns);
    skip_absent(client, operation, now_ns);
    if (operation->ask.config && gives_up_on_absent(&operation->ask)) {
        operation->ask.absent = operation_absent(client, operation, now_ns);
        operation->ask.connected = peer_reachable_members(client, operation->view);
    }
    proceed(client, operation, operation->ask.config ? ask_tick(&operation->ask, now_ns) : AREG_OK, now_ns);
}

void dispatch_finalized(struct client *client, struct operation *operation, struct view *view, uint64_t now_ns)
{
    if (operation->state == OP_WAITING && operation->has_shard && operation->shard == view->config.shard) {
        dispatch_begin(client, operation, now_ns);
        return;
    }
    /* Operations of workers check for this by themselves when their timers go off. */
    if (!operation_is_asking(operation) || operation->source || op_is_errand(operation->kind) ||
        operation->shard != view->config.shard || operation->view->config.index >= view->config.index)
        return;
    if (operation->kind == CLIENT_RECONFIGURE)
        reconfigure_jump(client, operation, view, now_ns);
    else
        phase_jump(client, operation, view, now_ns);
    begin_next_write(client, now_ns);
}

/* ---------------------------------------------------------------- replies and requests */

/* Count the bytes that a move has sent over the network. Those between the worker and its own host do not count. */
static void count_moved(struct operation *operation, unsigned member_index, struct slice payload)
{
    const struct host_id *peer = &operation->view->config.members[member_index].id;
    if (operation->kind == CLIENT_MOVE &&
        (!host_id_equal(peer, &operation->move.worker.host) || SWITCHED_OFF(ABLATION_DIRECT_TRANSFER)))
        operation->move.bytes += (uint32_t)payload.bytes;
}

void dispatch_reply(struct client *client, struct operation *operation, unsigned peer_index, const struct reply *reply,
                    uint64_t now_ns)
{
    if (early_read_take_reply(client, operation, peer_index, reply, now_ns))
        return;
    const int member_index = operation_member_of_peer(client, operation, peer_index);
    if (reply->status == REPLY_DELETED && member_index >= 0) {
        pool_note_copy(client, peer_index, client->map->serial + 1, now_ns);
        dispatch_dropped(client, operation, now_ns);
        return;
    }
    const bool is_of_this_phase = reply->phase == operation->ask.phase && ask_expects(&operation->ask, reply->kind);
    if (member_index < 0 || !(is_of_this_phase || PLANTED(PLANT_STALE_PHASE))) {
        client->counters.dropped++;
        return;
    }
    peer_note_reply(client, peer_index, &operation->ask, (unsigned)member_index, reply->payload.bytes, now_ns);
    if (reply->status == REPLY_OLD_MAP && (operation->kind == CLIENT_RECONFIGURE || operation->kind == CLIENT_JOIN)) {
        operation->outcome.later_serial = reply->map_serial;
        snprintf(operation->outcome.detail, sizeof operation->outcome.detail,
                 "this change was planned without the present map of the cluster");
        dispatch_give_up(client, operation, AREG_ESTALE, now_ns);
        return;
    }
    count_moved(operation, (unsigned)member_index, reply->payload);
    if (reply->status == REPLY_HELD) /* The wait is no part of the round, by which pauses are measured. */
        operation->decision.step_ns = operation->ask.members[member_index].posted_ns;
    proceed(client, operation, ask_receive(&operation->ask, now_ns, (unsigned)member_index, reply), now_ns);
    if (reply->status == REPLY_DENIED) {
        dispatch_denied(client, operation, now_ns);
    } else if (reply->status == REPLY_HELD && key_holds_stop(client, operation)) {
        operation->outcome.has_yielded = true;
        dispatch_give_up(client, operation, AREG_EBUSY, now_ns);
    }
}

void dispatch_resend(struct client *client, unsigned peer_index, uint64_t before_ns)
{
    for (uint32_t i = 0; i < client->slot_count; i++) {
        struct operation *operation = client->operations[i];
        early_read_resend(client, operation, peer_index, before_ns);
        const int member_index = operation_member_of_peer(client, operation, peer_index);
        if (member_index < 0)
            continue;
        ask_resend(&operation->ask, (unsigned)member_index, before_ns);
        operation_settle(client, operation);
    }
}

/* The time is relative, so the clocks of client and host need not agree. */
static uint32_t due_ms_of(const struct operation *operation, uint64_t now_ns)
{
    return operation->due_ns > now_ns ? (uint32_t)u64_min((operation->due_ns - now_ns - 1) / MS + 1, UINT32_MAX) : 0;
}

bool dispatch_next_send(struct client *client, struct operation *operation, uint64_t now_ns, struct client_send *send)
{
    while (operation_is_asking(operation) && operation->ask.config && operation->ask.due.bits) {
        /* The member that is asked first mostly answers first. A random order spreads the load over all members. */
        const struct ask *ask = &operation->ask;
        const unsigned member_index = ask->asks_all ? ask_draw(ask, ask->due) : (unsigned)__builtin_ctz(ask->due.bits);
        const unsigned peer_index = operation->view->peers[member_index];
        const enum areg_error error = ask_request(&operation->ask, member_index, now_ns, &send->request);
        if (error != AREG_OK) {
            dispatch_give_up(client, operation, error, now_ns);
            return false;
        }
        /* Nothing is sent to a host that is down: it is asked when it comes back, or later. */
        const bool is_up = peer_is_reachable(client, operation->view, member_index);
        if (!is_up)
            ask_lost(&operation->ask, member_index);
        if (client->peers[peer_index].denial != DENIAL_NONE)
            operation->hint_ns = now_ns; /* The tick finds out whether the refusals end the operation. */
        operation_settle(client, operation);
        if (!is_up)
            continue;
        send->peer_index = peer_index;
        send->request.op = operation->id;
        send->request.key = request_has_key(&send->request) ? operation->key : (struct slice){0};
        send->request.due_ms = due_ms_of(operation, now_ns);
        send->request.hold = key_holds_field(client, operation, send->request.kind, now_ns);
        if (ask->is_new_value)
            operation->write.may_have_effect = true;
        count_moved(operation, member_index, send->request.payload);
        peer_note_sent(client, peer_index, now_ns);
        client->counters.messages_sent++;
        client->counters.bytes_sent += send->request.payload.bytes;
        return true;
    }
    return early_read_next_send(client, operation, now_ns, send);
}
