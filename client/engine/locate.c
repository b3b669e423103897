/*
 * Asks hosts for the latest finalized configuration of a shard (HINT): for an operation that stalls, and for a shard
 * that has no c0 in the cluster file. The members that the map wants are asked first, and all hosts only if that fails.
 */
#include "client/engine/engine.h"

#include "client/engine/moved.h"

#include <stdio.h>

static bool peer_set_is_empty(const struct peer_set *set)
{
    uint64_t any = 0;
    for (unsigned i = 0; i < CLIENT_PEER_COUNT_MAX / 64; i++)
        any |= set->words[i];
    return any == 0;
}

/* ---------------------------------------------------------------- asking */

static void ask_peer(struct known_shard *known, int peer_index)
{
    if (peer_index < 0)
        return;
    peer_set_add(&known->due, (unsigned)peer_index);
    peer_set_add(&known->awaited, (unsigned)peer_index);
}

static void ask_host(struct client *client, struct known_shard *known, const struct map_host *host)
{
    ask_peer(known, peer_add(client, client_address_of(client, &host->id, host->address)));
}

/* NULL: the same hosts were asked a moment ago, or there is no memory. */
static struct known_shard *begin_round(struct client *client, uint32_t shard, bool asks_all, uint64_t now_ns)
{
    struct known_shard *known = shard_table_take(&client->shards, shard);
    if (!known || (known->hinted_ns && now_ns < known->hinted_ns + HINT_NS_AGAIN && known->asks_all >= asks_all))
        return NULL;
    known->shard = shard;
    known->hinted_ns = now_ns;
    known->asks_all = asks_all;
    known->is_disowned = false;
    known->due = known->awaited = (struct peer_set){0};
    if (!known->is_listed) {
        known->is_listed = true;
        known->next = client->hinted;
        client->hinted = known;
    }
    client->next_hinted = &client->hinted;
    return known;
}

void sequence_want_hint(struct client *client, uint32_t shard, uint64_t now_ns)
{
    struct known_shard *known = begin_round(client, shard, true, now_ns);
    for (unsigned i = 0; known && i < client->map->host_count; i++)
        ask_host(client, known, &client->map->hosts[i]);
    for (unsigned i = 0; known && i < client->peer_count; i++)
        if (client->peers[i].address[0])
            ask_peer(known, (int)i);
}

void locate_nearby(struct client *client, uint32_t shard, uint64_t now_ns)
{
    const struct map_shard *wanted = map_shard(client->map, shard);
    if (!wanted) {
        sequence_want_hint(client, shard, now_ns);
        return;
    }
    struct known_shard *known = begin_round(client, shard, false, now_ns);
    if (!known)
        return;
    const unsigned n = map_pool_of_shard(client->map, shard)->pool.code.n;
    for (unsigned i = 0; i < n; i++)
        ask_host(client, known, &client->map->hosts[wanted->members[i]]);
    for (const struct view *view = known->current; view; view = view->successor)
        for (unsigned i = 0; i < view->config.member_count; i++)
            ask_peer(known, view->peers[i]);
}

static void locate_everywhere(struct client *client, uint32_t shard, uint64_t now_ns)
{
    sequence_want_hint(client, shard, now_ns);
    client_refresh_map(client, now_ns);
}

void locate_stalled(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const bool has_refusals = client->forget_ns != UINT64_MAX; /* They soon end the operation. */
    if (now_ns < operation->entered_ns + ASK_PATIENCE_NS && !has_refusals)
        locate_nearby(client, operation->shard, now_ns);
    else if (operation->kind == CLIENT_RECONFIGURE) /* Its caller brings the map. */
        sequence_want_hint(client, operation->shard, now_ns);
    else
        locate_everywhere(client, operation->shard, now_ns);
    operation->hint_ns = now_ns + HINT_NS_AGAIN;
}

void locate_if_moved(struct client *client, uint32_t shard, uint64_t now_ns)
{
    struct known_shard *known = client->map->serial > 0 ? shard_table_find(&client->shards, shard) : NULL;
    if (!known || !known->current || known->compared_serial == client->map->serial)
        return;
    known->compared_serial = client->map->serial;
    if (!map_is_content_with(client->map, &known->current->config))
        locate_nearby(client, shard, now_ns);
}

enum areg_error locate_first(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct known_shard *known = shard_table_take(&client->shards, operation->shard);
    if (!known)
        return AREG_ENOMEM;
    const bool may_lack_map = operation->shard == MAP_SHARD && client->map->serial == 0;
    if (may_lack_map && client->news.serial == 0 && mapless_is_proved(client, operation->outcome.begin_ns)) {
        snprintf(operation->outcome.detail, sizeof operation->outcome.detail, "the cluster has no map");
        return AREG_ENOTFOUND;
    }
    if (now_ns >= operation->entered_ns + HINT_NS_AGAIN || (known->is_disowned && peer_set_is_empty(&known->awaited)))
        locate_everywhere(client, operation->shard, now_ns);
    else
        locate_nearby(client, operation->shard, now_ns);
    operation->hint_ns = known->hinted_ns + HINT_NS_AGAIN;
    if (may_lack_map && !mapless_is_proved(client, operation->outcome.begin_ns))
        sequence_want_hint(client, mapless_ask(client, now_ns), now_ns); /* Its known members may have left. */
    return AREG_OK;
}

/* ---------------------------------------------------------------- requests and replies */

/* A request to a peer that is down waits for its connection until the round ends. */
bool locate_next_send(struct client *client, uint64_t now_ns, struct client_send *send)
{
    while (*client->next_hinted) {
        struct known_shard *known = *client->next_hinted;
        if (now_ns >= known->hinted_ns + HINT_NS_AGAIN || peer_set_is_empty(&known->due)) {
            known->is_listed = false;
            *client->next_hinted = known->next;
            continue;
        }
        for (unsigned i = 0; i < client->peer_count; i++) {
            if (!client->peers[i].is_up || !peer_set_has(&known->due, i))
                continue;
            peer_set_remove(&known->due, i);
            send->peer_index = i;
            send->request = (struct request){.kind = MESSAGE_HINT, .shard = known->shard, .phase = known->shard};
            return true;
        }
        client->next_hinted = &known->next;
    }
    return false;
}

bool locate_note_reply(struct client *client, unsigned peer_index, const struct reply *reply)
{
    struct known_shard *known = shard_table_find(&client->shards, reply->phase);
    if (!known || !peer_set_has(&known->awaited, peer_index))
        return false;
    peer_set_remove(&known->awaited, peer_index);
    known->is_disowned |= reply->status == REPLY_UNKNOWN_CONFIG;
    return !known->current && peer_set_is_empty(&known->awaited);
}

void locate_forget(struct client *client, struct known_shard *known)
{
    struct known_shard **link = &client->hinted;
    while (known->is_listed && *link != known)
        link = &(*link)->next;
    if (known->is_listed)
        *link = known->next;
    client->next_hinted = &client->hinted;
}
