/*
 * Routes each event of an operation to the file that handles its kind: phases.c, move.c or reconfigure.c. When a write
 * ends, the next write to its key begins at once.
 */
#include "client/engine/engine.h"

#include "core/ablation.h"
#include "core/check.h"
#include "core/plant.h"

#include <stdio.h>

/* ---------------------------------------------------------------- beginning */

/* The configuration to begin with. */
static enum areg_error find_view(struct client *client, struct operation *operation)
{
    const bool has_key = !operation->source && operation->kind != CLIENT_LIST && operation->kind != CLIENT_RECONFIGURE;
    const int64_t shard = has_key ? cluster_shard_of_key(client->cluster, operation->key) : operation->shard;
    if (shard < 0 || shard >= client->cluster->shard_count) {
        snprintf(operation->outcome.detail, sizeof operation->outcome.detail, "%s",
                 has_key ? "no pool matches this key" : "there is no such shard");
        return AREG_EINVAL;
    }
    operation->shard = (uint32_t)shard;
    operation->view = view_ref(operation->source ? operation->source : sequence_current(client, (uint32_t)shard));
    return operation->view ? AREG_OK : AREG_ENOMEM;
}

static void begin(struct client *client, struct operation *operation, uint64_t now_ns)
{
    CHECK(operation->state == OP_WAITING);
    if (!client->cluster || operation->is_queued) {
        operation_settle(client, operation);
        return;
    }
    const enum areg_error error = find_view(client, operation);
    if (error != AREG_OK)
        operation_end(client, operation, error);
    else if (operation->kind == CLIENT_RECONFIGURE)
        reconfigure_begin(client, operation, now_ns);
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
    if (operation->kind == CLIENT_RECONFIGURE)
        reconfigure_proceed(client, operation, now_ns);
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

void dispatch_tick(struct client *client, struct operation *operation, uint64_t now_ns)
{
    if (now_ns >= operation->deadline_ns) {
        dispatch_give_up(client, operation, error_at_deadline(client, operation), now_ns);
        return;
    }
    if (!operation_is_asking(operation)) {
        operation_settle(client, operation);
        return;
    }
    if (now_ns >= operation->hint_ns) {
        sequence_want_hint(client, operation->shard, now_ns);
        operation->hint_ns = now_ns + HINT_NS_AGAIN;
    }
    if (operation->ask.config && gives_up_on_absent(&operation->ask))
        operation->ask.absent = operation_absent(client, operation, now_ns);
    proceed(client, operation, operation->ask.config ? ask_tick(&operation->ask, now_ns) : AREG_OK, now_ns);
}

void dispatch_finalized(struct client *client, struct operation *operation, struct view *view, uint64_t now_ns)
{
    /* Operations of workers check for this by themselves when their timers go off. */
    if (!operation_is_asking(operation) || operation->source || operation->shard != view->config.shard ||
        operation->view->config.index >= view->config.index)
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
    const int member_index = operation_member_of_peer(client, operation, peer_index);
    const bool is_of_this_phase = reply->phase == operation->ask.phase && ask_expects(&operation->ask, reply->kind);
    if (member_index < 0 || !(is_of_this_phase || PLANTED(PLANT_STALE_PHASE))) {
        client->counters.dropped++;
        return;
    }
    peer_note_reply(client, peer_index, &operation->ask, (unsigned)member_index, reply->payload.bytes, now_ns);
    count_moved(operation, (unsigned)member_index, reply->payload);
    proceed(client, operation, ask_receive(&operation->ask, now_ns, (unsigned)member_index, reply), now_ns);
    if (reply->status == REPLY_DENIED)
        dispatch_denied(client, operation, now_ns);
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
        if (ask->is_new_value)
            operation->write.may_have_effect = true;
        count_moved(operation, member_index, send->request.payload);
        peer_note_sent(client, peer_index, now_ns);
        client->counters.messages_sent++;
        client->counters.bytes_sent += send->request.payload.bytes;
        return true;
    }
    return false;
}
