/*
 * The client's peers: their ids and latency, and the HELLO that fetches the cluster map from a seed.
 */
#include "client/engine/engine.h"

#include "client/dap/ask.h"
#include "core/base/check.h"
#include "core/base/digest.h"
#include "core/base/minmax.h"
#include "core/plant.h"

#include <stdlib.h>
#include <string.h>

int peer_add(struct client *client, const char *address)
{
    unsigned place = client->peer_count;
    for (unsigned i = client->peer_count; i-- > 0;) {
        struct client_peer *peer = &client->peers[i];
        if (strcmp(peer->address, address) == 0) {
            peer->is_idle = false;
            return (int)i;
        }
        place = peer->address[0] ? place : i;
    }
    if (place == CLIENT_PEER_COUNT_MAX) {
        client->sweep_ns = 0;
        return -1;
    }
    CHECK(address[0] && strlen(address) <= ADDRESS_BYTES_MAX);
    client->peers[place] = (struct client_peer){.hello_ns = UINT64_MAX};
    memcpy(client->peers[place].address, address, strlen(address) + 1);
    client->peer_count += place == client->peer_count;
    client->peer_births++;
    return (int)place;
}

unsigned client_peer_count(const struct client *client)
{
    return client->peer_count;
}

unsigned client_seed_count(const struct client *client)
{
    return client->seed_count;
}

uint64_t client_peer_births(const struct client *client)
{
    return client->peer_births;
}

const char *client_peer_address(const struct client *client, unsigned peer_index)
{
    CHECK(peer_index < client->peer_count);
    return client->peers[peer_index].address;
}

struct client_peer_name client_peer_name(const struct client *client, unsigned peer_index)
{
    CHECK(peer_index < client->peer_count);
    return client->peers[peer_index].name;
}

bool peer_is_other(const struct client *client, const struct view *view, unsigned member_index)
{
    const struct client_peer *peer = &client->peers[view->peers[member_index]];
    const struct host_id *id = &view->config.members[member_index].id;
    if (directory_is_foreign(&peer->directory) && view_is_of_file(view))
        return true;
    if (peer->proved.text[0])
        return !host_id_equal(&peer->proved, id) && !PLANTED(PLANT_PROOF_IGNORED);
    /* Another member has moved to this member's address. */
    return peer->moved.text[0] && !host_id_equal(&peer->moved, id) &&
           config_member_index(&view->config, &peer->moved) >= 0;
}

bool peer_is_reachable(const struct client *client, const struct view *view, unsigned member_index)
{
    return client->peers[view->peers[member_index]].is_up && !peer_is_other(client, view, member_index);
}

struct voters peer_reachable_members(const struct client *client, const struct view *view)
{
    struct voters members = {0};
    for (unsigned i = 0; i < view->config.member_count; i++)
        if (peer_is_reachable(client, view, i))
            voters_add(&members, i);
    return members;
}

/* Hosts differ for a moment when a key's role changes. What the more limited role sends, all of them allow. */
void peer_update_role(struct client *client)
{
    bool is_first = true;
    for (unsigned i = 0; i < client->peer_count; i++) {
        const struct client_peer *peer = &client->peers[i];
        if (peer->is_up && (is_first || (client->role != ROLE_READ && role_is_limited(peer->role))))
            client->role = peer->role;
        is_first = is_first && !peer->is_up;
    }
}

void peer_forget_refusals(struct client *client, uint64_t now_ns)
{
    if (now_ns < client->forget_ns)
        return;
    client->forget_ns = UINT64_MAX;
    for (unsigned i = 0; i < client->peer_count; i++) {
        struct client_peer *peer = &client->peers[i];
        if (now_ns >= peer->refused_ns + REFUSAL_NS)
            peer->denial = DENIAL_NONE;
        if (peer->denial != DENIAL_NONE && peer->refused_ns + REFUSAL_NS < client->forget_ns)
            client->forget_ns = peer->refused_ns + REFUSAL_NS;
    }
}

uint64_t peer_hedge_ns(const struct client *client)
{
    return hedge_late_ns(client->round_trip_ns);
}

bool peer_is_slow(const struct client *client, unsigned peer_index, uint64_t now_ns)
{
    const struct client_peer *peer = &client->peers[peer_index];
    if (!peer->is_up)
        return true;
    return peer->silent_since_ns && now_ns > peer->silent_since_ns + peer_hedge_ns(client);
}

uint64_t peer_down_ns(struct client *client, unsigned peer_index, uint64_t now_ns)
{
    struct client_peer *peer = &client->peers[peer_index];
    if (peer->absent_since_ns == 0)
        peer->absent_since_ns = now_ns;
    return peer->absent_since_ns;
}

bool peer_is_absent(struct client *client, unsigned peer_index, uint64_t now_ns)
{
    const struct client_peer *peer = &client->peers[peer_index];
    const uint64_t since_ns = peer->is_up ? peer->silent_since_ns : peer_down_ns(client, peer_index, now_ns);
    return since_ns != 0 && now_ns >= since_ns + ASK_PATIENCE_NS;
}

void peer_note_sent(struct client *client, unsigned peer_index, uint64_t now_ns)
{
    struct client_peer *peer = &client->peers[peer_index];
    if (peer->silent_since_ns == 0)
        peer->silent_since_ns = now_ns;
    if (peer->awaited_since_ns == 0)
        peer->awaited_since_ns = now_ns;
}

void peer_note_heard(struct client *client, unsigned peer_index)
{
    client->peers[peer_index].silent_since_ns = client->peers[peer_index].awaited_since_ns = 0;
}

void client_peer_delivers(struct client *client, uint64_t now_ns, unsigned peer_index)
{
    CHECK(peer_index < client->peer_count);
    client->peers[peer_index].payload_ns = now_ns;
}

void peer_note_reply(struct client *client, unsigned peer_index, const struct ask *ask, unsigned member_index,
                     size_t payload_bytes, uint64_t now_ns)
{
    peer_note_heard(client, peer_index);
    const struct ask_member *member = &ask->members[member_index];
    /* These replies do not tell how long a round trip takes: those of puts, which wait for a disk, those of workers,
     * those that hosts keep, and those to repeated requests, which may answer either one. */
    if (ask->kind == ASK_PUT_DATA || ask->kind == ASK_SETTLE || ask->awaits_intent || member->sent_count != 1 ||
        member->sent_ns == 0 || now_ns < member->sent_ns)
        return;
    const uint64_t sample_ns = now_ns - member->sent_ns;
    if (payload_bytes >= KIB_SAMPLE_BYTES_MIN) {
        client->kib_ns += sample_ns / (payload_bytes / 1024) / 8;
        client->kib_ns -= client->kib_ns / 8;
        return;
    }
    client->round_trip_ns += sample_ns / 8;
    client->round_trip_ns -= client->round_trip_ns / 8;
}

/* ---------------------------------------------------------------- the cluster */

static bool is_servable(const struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster->pool_count; i++)
        if (!dap_ask_of(cluster->pools[i].code))
            return false;
    return true;
}

/* Takes `cluster`, and the reference of `map`, which is NULL if there was no memory for it. */
static bool set_cluster(struct client *client, struct cluster *cluster, struct map *map)
{
    if (!map) {
        free(cluster);
        return false;
    }
    client->map = map;
    client->cluster = cluster;
    return true;
}

bool peer_learn_cluster(struct client *client, struct slice encoded)
{
    struct cluster *cluster = malloc(sizeof *cluster);
    if (cluster && cluster_decode(encoded, cluster) == AREG_OK && is_servable(cluster))
        return set_cluster(client, cluster, map_of_genesis(cluster));
    free(cluster);
    return false;
}

enum areg_error client_inherit(struct client *client, const struct client *model)
{
    for (unsigned i = 0; i < model->peer_count; i++) {
        /* Also a peer without a view: a sweep may have dropped the only configuration that names the present hosts. */
        if (!model->peers[i].address[0])
            continue;
        struct client_peer *peer = &client->peers[peer_add(client, model->peers[i].address)];
        peer->moved = model->peers[i].moved;
        peer->hello_ns_min = model->peers[i].hello_ns_min;
    }
    client->seed_count = model->seed_count;
    memcpy(client->directories, model->directories, sizeof client->directories);
    client->pool = model->pool;
    client->search.old_serial = model->map ? model->map->serial : 0;
    if (!model->cluster)
        return AREG_OK;
    struct cluster *cluster = malloc(sizeof *cluster);
    if (!cluster || !set_cluster(client, memcpy(cluster, model->cluster, sizeof *cluster), map_ref(model->map)))
        return AREG_ENOMEM;
    for (uint32_t i = 0; i < model->shards.count; i++) {
        const struct view *view = ((const struct known_shard *)model->shards.entries[i].slot)->current;
        if (!view || view_is_of_file(view))
            continue;
        view_unref(sequence_adopt(client, view->descriptor));
        if (!sequence_known(client, view->config.shard))
            return AREG_ENOMEM;
    }
    return AREG_OK;
}

const char *client_outvoted_seed(const struct client *client)
{
    for (const struct client_peer *seed = client->peers; seed < client->peers + client->seed_count; seed++) {
        const bool has_better = client->cluster && !config_id_equal(seed->name.cluster, client->cluster->digest);
        if (seed->outvoted_count > 0 && !has_better)
            return seed->address;
    }
    return NULL;
}

const char *client_too_old_seed(const struct client *client)
{
    for (const struct client_peer *seed = client->peers; seed < client->peers + client->seed_count; seed++)
        if (seed->is_too_old)
            return seed->address;
    return NULL;
}

bool client_seeds_refuse(const struct client *client)
{
    bool are_too_old = client->seed_count > 0;
    for (unsigned i = 0; i < client->seed_count; i++)
        are_too_old &= client->peers[i].is_too_old;
    return are_too_old || client_seeds_denial(client);
}

static uint64_t hello_ns(const struct client_peer *peer)
{
    return u64_max(peer->hello_ns, peer->hello_ns_min);
}

bool peer_next_hello(struct client *client, uint64_t now_ns, struct client_send *send)
{
    for (unsigned i = 0; !client->cluster && i < client->seed_count; i++) {
        struct client_peer *peer = &client->peers[i];
        if (!peer->is_up || hello_ns(peer) > now_ns)
            continue;
        peer->hello_ns = now_ns + HELLO_RETRY_NS;
        if (peer->outvoted_count > 0)
            peer->outvoted_count++;
        if (peer->awaited_since_ns == 0)
            peer->awaited_since_ns = now_ns;
        send->peer_index = i;
        send->request = (struct request){.kind = MESSAGE_HELLO, .hello.wants_cluster = true};
        return true;
    }
    return false;
}

/* ---------------------------------------------------------------- host ids */

bool peer_next_greeting(struct client *client, struct client_send *send)
{
    for (unsigned i = 0; client->has_doubts && i < client->peer_count; i++) {
        struct client_peer *peer = &client->peers[i];
        if (!peer->is_up || !peer->is_doubted || peer->name.has_cluster || peer->is_greeted)
            continue;
        peer->is_greeted = true;
        send->peer_index = i;
        send->request = (struct request){.kind = MESSAGE_HELLO, .hello.wants_cluster = true};
        return true;
    }
    client->has_doubts = false;
    return false;
}

void peer_note_hello(struct client_peer *peer, const struct reply *reply)
{
    peer->name.host = reply->hello.host;
    peer->may_watch = true;
    if (reply->payload.bytes == 0)
        return;
    peer->name.has_cluster = true;
    digest_of(reply->payload, peer->name.cluster.bytes);
}

bool peer_is_of_other_cluster(const struct client *client, const struct client_peer *peer)
{
    return client->cluster && peer->name.has_cluster && !config_id_equal(peer->name.cluster, client->cluster->digest);
}

uint64_t peer_wake_ns(const struct client *client)
{
    uint64_t wake_ns = client->forget_ns;
    for (unsigned i = 0; !client->cluster && i < client->seed_count; i++)
        if (client->peers[i].is_up)
            wake_ns = u64_min(wake_ns, hello_ns(&client->peers[i]));
    return wake_ns;
}
