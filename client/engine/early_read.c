#include "client/engine/early_read.h"

#include <stdlib.h>

void early_read_begin(struct operation *operation, const struct ask_options *options, uint64_t now_ns)
{
    operation->early_read = malloc(sizeof *operation->early_read);
    if (!operation->early_read)
        return;
    ask_init(operation->early_read);
    if (ask_begin_get_data(operation->early_read, options, operation->decision.wants_value, now_ns) != AREG_OK)
        early_read_drop(operation);
}

void early_read_drop(struct operation *operation)
{
    if (operation->early_read)
        ask_destroy(operation->early_read);
    free(operation->early_read);
    operation->early_read = NULL;
}

bool early_read_next_send(struct client *client, struct operation *operation, uint64_t now_ns, struct client_send *send)
{
    struct ask *ask = operation->early_read;
    for (struct voters due = ask && ask->state == ASK_WAITING ? ask->due : (struct voters){0}; due.bits;) {
        const unsigned member_index = voters_take_first(&due);
        if (ask->members[member_index].sent_count > 0 ||
            !peer_is_reachable(client, operation->decision.parent, member_index) ||
            ask_request(ask, member_index, now_ns, &send->request) != AREG_OK)
            continue;
        send->peer_index = operation->decision.parent->peers[member_index];
        send->request.op = operation->id;
        send->request.key = operation->key;
        peer_note_sent(client, send->peer_index, now_ns);
        client->counters.messages_sent++;
        return true;
    }
    return false;
}

/* -1: there is no early read, or the peer is no member. */
static int member_of_peer(const struct client *client, const struct operation *operation, unsigned peer_index)
{
    return operation->early_read ? view_member_of_peer(client, operation->decision.parent, peer_index) : -1;
}

bool early_read_has_asked_for(const struct operation *operation, const struct reply *reply)
{
    return operation->early_read && reply->phase == operation->early_read->phase && reply->kind == MESSAGE_GET_DATA;
}

bool early_read_take_reply(struct client *client, struct operation *operation, unsigned peer_index,
                           const struct reply *reply, uint64_t now_ns)
{
    struct ask *ask = operation->early_read;
    const int member_index = member_of_peer(client, operation, peer_index);
    if (member_index < 0 || !early_read_has_asked_for(operation, reply))
        return false;
    peer_note_heard(client, peer_index);
    if (ask->state == ASK_WAITING && ask_receive(ask, now_ns, (unsigned)member_index, reply) != AREG_OK)
        early_read_drop(operation);
    else if (ask->later.bytes > 0) /* The change is over. If all keys are moved, nothing else shows that. */
        view_unref(sequence_adopt(client, ask->later));
    return true;
}

void early_read_resend(const struct client *client, struct operation *operation, unsigned peer_index,
                       uint64_t before_ns)
{
    const int member_index = member_of_peer(client, operation, peer_index);
    if (member_index >= 0)
        ask_resend(operation->early_read, (unsigned)member_index, before_ns);
}

bool early_read_adopt(const struct client *client, struct operation *operation)
{
    struct ask *ask = &operation->ask;
    const struct ask *early = operation->early_read;
    if (!early || early->later.bytes > 0 || early->wants_value != operation->decision.wants_value) {
        early_read_drop(operation);
        return false;
    }
    ask_destroy(ask);
    *ask = *early;
    free(operation->early_read);
    operation->early_read = NULL;
    for (unsigned i = 0; i < ask->config->member_count && ask->state == ASK_WAITING; i++)
        if (ask->members[i].is_awaited && !peer_is_reachable(client, operation->decision.parent, i))
            ask_lost(ask, i);
    if (ask->state != ASK_WAITING)
        ask->due = (struct voters){0};
    ask->round_count--;
    return true;
}
