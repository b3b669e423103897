/*
 * Forgets the peers that no configuration names, so that a long-lived client outlasts any number of hosts. An unused
 * shard would keep its last members for ever, so its configuration is forgotten when one of them has left the cluster.
 * The same sweep frees the memory of unused slots.
 */
#include "client/engine/engine.h"
#include "client/engine/slots.h"

/* A peer is forgotten by the second sweep that finds it unused. */
#define SWEEP_NS UINT64_C(5000000000)

/* No map may show who has left. So if very many peers are down (`is_crowded`), all of these count as gone. */
static bool has_left(const struct client *client, const struct member *member, bool is_crowded)
{
    return is_crowded || (client->map->serial > 0 && map_host_index(client->map, &member->id) < 0);
}

static void sweep_shard(struct client *client, struct known_shard *known, bool is_crowded, uint64_t now_ns)
{
    bool is_outdated = false;
    for (const struct view *view = known->current; view; view = view->successor) {
        for (unsigned i = 0; i < view->config.member_count; i++) {
            if (client->peers[view->peers[i]].is_up)
                continue;
            client_refresh_map(client, now_ns);
            is_outdated = is_outdated || has_left(client, &view->config.members[i], is_crowded);
        }
    }
    if (is_outdated && !known->is_in_use) {
        view_set(&known->current, NULL);
        known->compared_serial = 0;
    }
    known->is_in_use = false;
}

static void begin_sweep(struct client *client, uint64_t now_ns)
{
    slots_vacate_unused(client);
    unsigned down_count = 0;
    for (unsigned i = client->seed_count; i < client->peer_count; i++)
        down_count += client->peers[i].address[0] && !client->peers[i].is_up;
    for (uint32_t i = 0; i < client->slot_count; i++) {
        const struct operation *operation = client->operations[i];
        struct known_shard *known = shard_table_find(&client->shards, operation->shard);
        if (known && operation_is_asking(operation))
            known->is_in_use = true;
    }
    for (uint32_t i = 0; i < client->shards.count; i++)
        sweep_shard(client, client->shards.entries[i].slot, down_count > HOST_COUNT_MAX / 2, now_ns);
    client->sweep_ns = now_ns + SWEEP_NS;
    client->sweep_peer = client->peer_count;
}

bool client_forget_peer(struct client *client, uint64_t now_ns, unsigned *peer_index)
{
    if (now_ns >= client->sweep_ns && client->cluster)
        begin_sweep(client, now_ns);
    while (client->sweep_peer > client->seed_count) {
        struct client_peer *peer = &client->peers[--client->sweep_peer];
        const bool was_idle = peer->is_idle;
        peer->is_idle = peer->address[0] && peer->view_count == 0 && !peer->moved.text[0];
        if (!was_idle || !peer->is_idle)
            continue;
        *peer = (struct client_peer){.hello_ns = UINT64_MAX};
        peer_update_role(client);
        *peer_index = client->sweep_peer;
        return true;
    }
    return false;
}
