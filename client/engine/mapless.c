/*
 * Finds out that the cluster has no map (docs/internals/map.md, "No map"). Hosts that lack the map's shard prove
 * nothing: they may be fenced, empty, retired or new. But the founding leaves a serial number on a deciding quorum of
 * every shard. So a quorum of one shard's last configuration is polled. A member votes by two replies, in this order:
 *
 *   HELLO shows no serial number --> READ_CONFIG shows that it serves the configuration, and has no successor
 */
#include "client/engine/engine.h"

#include "core/base/backoff.h"

/* Each turn through all pools doubles the time that one pool gets. */
static const struct backoff pool_backoff = {.first_ns = HINT_NS_AGAIN, .max_ns = 64 * HINT_NS_AGAIN};

static uint32_t polled_shard(const struct client *client)
{
    return client->cluster->pools[client->poll.pool_index].shard_first;
}

/* Lent. NULL: out of memory. */
static struct view *last_view(struct client *client)
{
    struct view *view = sequence_current(client, polled_shard(client));
    while (view && view->successor)
        view = view->successor;
    return view;
}

static void begin(struct client *client, const struct view *view, uint64_t now_ns)
{
    struct map_poll *poll = &client->poll;
    poll->id = operation_new_id(client, SLOT_OF_POLL);
    poll->begun_ns = poll->asked_ns = now_ns;
    poll->config = view->config.id;
    poll->due = code_deciders(view->config.code);
    poll->blank = poll->voted = (struct voters){0};
}

/* One pool without a quorum must not keep the answer from the users of the others. */
static void change_pool_if_stalled(struct client *client, uint64_t now_ns)
{
    struct map_poll *poll = &client->poll;
    const unsigned pool_count = client->cluster->pool_count;
    const uint64_t patience_ns = backoff_ns(pool_backoff, poll->stalled_count / pool_count);
    if (poll->id == 0 || pool_count == 1 || now_ns < poll->begun_ns + patience_ns)
        return;
    poll->stalled_count++;
    poll->pool_index = (poll->pool_index + 1) % pool_count;
    poll->id = 0;
}

uint32_t mapless_ask(struct client *client, uint64_t now_ns)
{
    struct map_poll *poll = &client->poll;
    change_pool_if_stalled(client, now_ns);
    const struct view *view = last_view(client);
    if (view && (poll->id == 0 || !config_id_equal(poll->config, view->config.id))) {
        begin(client, view, now_ns);
    } else if (view && now_ns >= poll->asked_ns + HINT_NS_AGAIN) {
        poll->asked_ns = now_ns;
        poll->due = voters_minus(code_deciders(view->config.code), poll->voted);
    }
    return polled_shard(client);
}

bool mapless_is_proved(const struct client *client, uint64_t since_ns)
{
    return client->poll.has_proof && client->poll.proved_ns >= since_ns;
}

/* A request to a member that is down waits for its connection. */
bool mapless_next_send(struct client *client, uint64_t now_ns, struct client_send *send)
{
    struct map_poll *poll = &client->poll;
    if (poll->due.bits == 0)
        return false;
    const struct view *view = last_view(client);
    if (!view || client->map->serial > 0)
        poll->due = (struct voters){0};
    else if (!config_id_equal(poll->config, view->config.id))
        begin(client, view, now_ns);
    for (unsigned i = 0; poll->due.bits && i < view->config.member_count; i++) {
        if (!voters_has(poll->due, i) || !peer_is_reachable(client, view, i))
            continue;
        voters_remove(&poll->due, i);
        const bool wants_cluster = !client->peers[view->peers[i]].name.has_cluster;
        send->peer_index = view->peers[i];
        send->request =
            voters_has(poll->blank, i)
                ? (struct request){.kind = MESSAGE_READ_CONFIG, .shard = view->config.shard, .config = view->config.id}
                : (struct request){.kind = MESSAGE_HELLO, .hello.wants_cluster = wants_cluster};
        send->request.op = poll->id;
        return true;
    }
    return false;
}

/* A fenced host shows no number, whatever it has stored, and one that starts may turn out to be an old copy. */
static bool is_blank(const struct member *member, const struct reply *hello)
{
    return hello->fence == FENCE_NONE && hello->hello.map_serial == 0 &&
           host_id_equal(&hello->hello.host, &member->id) &&
           (member->incarnation == 0 || member->incarnation == hello->hello.incarnation);
}

static void note_member(struct client *client, struct view *view, unsigned member_index, const struct reply *reply)
{
    struct map_poll *poll = &client->poll;
    if (reply->status != REPLY_OK) {
        voters_remove(&poll->blank, member_index); /* Its next reply may come from another data directory. */
    } else if (reply->kind == MESSAGE_HELLO) {
        if (!is_blank(&view->config.members[member_index], reply) || voters_has(poll->blank, member_index))
            return;
        voters_add(&poll->blank, member_index);
        voters_add(&poll->due, member_index);
    } else if (reply->next.status == LINK_PENDING) {
        view_unref(sequence_successor(client, view, reply->next.descriptor));
    } else if (reply->kind == MESSAGE_READ_CONFIG && voters_has(poll->blank, member_index)) {
        voters_add(&poll->voted, member_index);
    }
}

bool mapless_note_reply(struct client *client, unsigned peer_index, const struct reply *reply, uint64_t now_ns)
{
    struct map_poll *poll = &client->poll;
    struct view *view = reply->op == poll->id ? last_view(client) : NULL;
    if (!view)
        return false;
    for (unsigned i = 0; i < view->config.member_count && config_id_equal(poll->config, view->config.id); i++)
        if (view->peers[i] == peer_index && !peer_is_other(client, view, i))
            note_member(client, view, i, reply);
    view = last_view(client);
    if (!config_id_equal(poll->config, view->config.id))
        begin(client, view, now_ns);
    if (!code_is_quorum(view->config.code, QUORUM_DECIDE, poll->voted))
        return false;
    *poll = (struct map_poll){.pool_index = poll->pool_index, .has_proof = true, .proved_ns = poll->begun_ns};
    return true;
}
