#include "client/lib/members.h"

#include "client/engine/moved.h"
#include "client/port/direct.h"
#include "core/os/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A run ends with the shard that reaches this number of requests, each of which takes some KiB. */
enum { RUN_REQUEST_COUNT = 2048 };
/* Of the handle's seeds, and as many of its other hosts. */
enum { SEED_COUNT_MAX = MEMBER_COUNT_MAX };

struct shard_state {
    uint32_t index;       /* of the current configuration */
    struct slice current; /* its descriptor, counted; empty: c0 */
    struct slice pending; /* counted; empty: none is known */
    bool was_asked;       /* since the last change of these */
};

struct search {
    struct areg_client *client;
    const struct cluster *cluster;
    uint64_t until_ns;
    struct found_hosts *hosts;
    struct shard_state *shards;
    unsigned seed_count;
    char seeds[2 * SEED_COUNT_MAX][ADDRESS_BYTES_MAX + 1];
    uint64_t copy_serial; /* of the newest copy of the map that was asked for */
    struct direct direct;
    enum areg_error error;
};

/* ---------------------------------------------------------------- hosts */

void found_hosts_fini(struct found_hosts *hosts)
{
    free(hosts->at);
    *hosts = (struct found_hosts){0};
}

/* Find or add a host. NULL: the search has failed. */
static struct found_host *meet(struct search *search, const struct host_id *id, const char *address)
{
    struct found_hosts *hosts = search->hosts;
    hub_lock(search->client);
    address = client_address_of(search->client->engine, id, address);
    hub_unlock(search->client);
    for (unsigned i = 0; i < hosts->count; i++)
        if (host_id_equal(&hosts->at[i].id, id) && strcmp(hosts->at[i].address, address) == 0)
            return &hosts->at[i];
    if (hosts->count == DEALER_COUNT_MAX) {
        search->error = AREG_EBUSY;
        return NULL;
    }
    struct found_host *host = &hosts->at[hosts->count++];
    *host = (struct found_host){.id = *id};
    snprintf(host->address, sizeof host->address, "%s", address);
    return host;
}

static void meet_cluster_map(struct search *search)
{
    const struct cluster *cluster = search->cluster;
    for (unsigned i = 0; i < cluster->host_count; i++) {
        struct found_host *host = meet(search, &cluster->hosts[i].id, cluster->hosts[i].address);
        if (!host)
            return;
        host->is_spare = true;
    }
    for (unsigned i = 0; i < cluster->pool_count; i++)
        for (unsigned j = 0; j < cluster->pools[i].code.n; j++)
            search->hosts->at[cluster->pools[i].member_hosts[j]].is_spare = false;
}

static bool is_first_member(const struct cluster *cluster, const char *address)
{
    for (const struct pool *pool = cluster->pools; pool < cluster->pools + cluster->pool_count; pool++)
        for (unsigned i = 0; i < pool->code.n; i++)
            if (strcmp(cluster->hosts[pool->member_hosts[i]].address, address) == 0)
                return true;
    return false;
}

static void add_seeds(struct search *search, unsigned first_peer, unsigned end_peer)
{
    const struct client *engine = search->client->engine;
    for (unsigned i = first_peer, count = 0; i < end_peer && count < SEED_COUNT_MAX; i++) {
        const char *address = client_peer_address(engine, i);
        if (!address[0] || (is_first_member(search->cluster, address) && !client_peer_name(engine, i).has_cluster))
            continue;
        snprintf(search->seeds[search->seed_count++], sizeof search->seeds[0], "%s", address);
        count++;
    }
}

/*
 * Seeds lead to a shard whose first members have all left: those that have answered, and those that were no such
 * members. The seeds may have left, too, so the hosts that the handle has found since then count as seeds.
 */
static void choose_seeds(struct search *search)
{
    const struct client *engine = search->client->engine;
    hub_lock(search->client);
    hub_look(search->client); /* Hosts tell an idle handle of their successors. */
    add_seeds(search, 0, client_seed_count(engine));
    add_seeds(search, client_seed_count(engine), client_peer_count(engine));
    hub_unlock(search->client);
}

/* ---------------------------------------------------------------- configurations */

/* Gives the current configuration, then the pending one. Returns their number. */
static unsigned configs_of(const struct search *search, uint32_t shard, struct config configs[2])
{
    const struct shard_state *state = &search->shards[shard];
    if (state->current.bytes == 0 || config_decode(state->current, &configs[0]) != AREG_OK)
        cluster_genesis_config(search->cluster, shard, &configs[0]);
    return state->pending.bytes > 0 && config_decode(state->pending, &configs[1]) == AREG_OK ? 2 : 1;
}

static void learn(struct search *search, uint32_t shard, struct link next)
{
    struct shard_state *state = &search->shards[shard];
    struct config config;
    if (next.status == LINK_NONE || config_decode(next.descriptor, &config) != AREG_OK || config.shard != shard ||
        !config_id_equal(config.cluster, search->cluster->digest) || config.index <= state->index ||
        (next.status == LINK_PENDING && state->pending.bytes > 0))
        return;
    const struct slice copy = slice_copy(next.descriptor);
    if (!copy.owner) {
        search->error = AREG_ENOMEM;
        return;
    }
    state->was_asked = false;
    if (next.status == LINK_PENDING) {
        state->pending = copy;
        return;
    }
    slice_unref(&state->current);
    slice_unref(&state->pending);
    state->current = copy;
    state->index = config.index;
}

static enum direct_verdict hear(struct direct *direct, struct direct_request *asked)
{
    learn(direct->arg, asked->request.shard, asked->reply.next);
    /* This is for the next call, when these hosts may be gone. */
    if (asked->reply.next.status == LINK_FINALIZED && !client_meets_new_cluster(direct->port->engine))
        client_adopt_config(direct->port->engine, clock_now_ns(), asked->reply.next.descriptor);
    if (asked->reply.fence == FENCE_NONE || asked->request.kind == MESSAGE_HINT)
        return DIRECT_ACCEPT;
    asked->request.kind = MESSAGE_HINT; /* which a host also answers while it starts, or is fenced */
    return DIRECT_RETRY_SOON;
}

/* ---------------------------------------------------------------- asking */

static void run(struct search *search)
{
    struct direct *direct = &search->direct;
    const enum areg_error error = direct->request_count > 0 ? direct_run(direct, search->until_ns) : direct->error;
    search->error = search->error ? search->error : error;
    direct_fini(direct);
    *direct = (struct direct){.port = &search->client->port, .on_reply = hear, .arg = search};
}

static bool may_go_on(const struct search *search)
{
    return !search->error && !hub_is_interrupted(search->client) && clock_now_ns() < search->until_ns;
}

static void add_request(struct search *search, const char *address, const struct request *request)
{
    struct direct *direct = &search->direct;
    direct_add(direct, direct_host_at(direct, address, DIRECT_OPTIONAL), request, NULL);
}

/* A host that is no member of the current configuration replies with the latest finalized one that it has. */
static void ask_shard(struct search *search, uint32_t shard)
{
    struct config configs[2];
    const unsigned config_count = configs_of(search, shard, configs);
    const struct request request = {.kind = MESSAGE_READ_CONFIG, .shard = shard, .config = configs[0].id};
    search->shards[shard].was_asked = true;
    for (unsigned i = 0; i < search->seed_count; i++)
        add_request(search, search->seeds[i], &request);
    for (unsigned i = 0; i < config_count; i++) {
        for (unsigned j = 0; j < configs[i].member_count; j++) {
            const struct found_host *host = meet(search, &configs[i].members[j].id, configs[i].members[j].address);
            if (host)
                add_request(search, host->address, &request);
        }
    }
}

/* Returns whether any shard was asked. */
static bool ask_members(struct search *search)
{
    bool has_asked = false;
    for (uint32_t shard = 0; shard < search->cluster->shard_count && may_go_on(search); shard++) {
        if (search->shards[shard].was_asked)
            continue;
        has_asked = true;
        ask_shard(search, shard);
        if (search->direct.request_count >= RUN_REQUEST_COUNT)
            run(search);
    }
    run(search);
    return has_asked;
}

/* ---------------------------------------------------------------- the map */

/* A greeting that shows a later copy turns into the request for it. */
static enum direct_verdict hear_copy(struct direct *direct, struct direct_request *asked)
{
    struct search *search = direct->arg;
    struct map *map = NULL;
    if (asked->reply.status != REPLY_OK || client_meets_new_cluster(direct->port->engine))
        return DIRECT_ACCEPT;
    if (asked->request.kind == MESSAGE_HELLO && asked->reply.hello.copy_serial > search->copy_serial) {
        search->copy_serial = asked->reply.hello.copy_serial;
        asked->request.kind = MESSAGE_READ_MAP;
        direct->hosts[asked->host].wait = DIRECT_USUAL;
        return DIRECT_RETRY_SOON;
    }
    if (asked->request.kind == MESSAGE_READ_MAP && map_decode(asked->reply.payload, &map) == AREG_OK)
        client_adopt_map(direct->port->engine, clock_now_ns(), map);
    map_unref(map);
    return DIRECT_ACCEPT;
}

/* Hosts that have left get no later maps. So the hosts of each copy are asked, too. Returns the last one, counted. */
static struct map *find_map(struct search *search)
{
    const struct request hello = {.kind = MESSAGE_HELLO};
    struct map *map = port_map(&search->client->port);
    for (bool is_new = true; is_new && may_go_on(search);) {
        search->copy_serial = map->serial;
        search->direct.on_reply = hear_copy;
        for (unsigned i = 0; i < search->seed_count; i++)
            add_request(search, search->seeds[i], &hello);
        for (unsigned i = 0; map->serial > 0 && i < map->host_count; i++)
            meet(search, &map->hosts[i].id, map->hosts[i].address);
        for (unsigned i = 0; i < search->hosts->count; i++)
            if (map->serial > 0 || search->hosts->at[i].is_member)
                add_request(search, search->hosts->at[i].address, &hello);
        run(search);
        struct map *latest = port_map(&search->client->port);
        is_new = latest != map;
        map_unref(map);
        map = latest;
    }
    return map;
}

/* If there is a map, its hosts take the place of all that were met so far. */
static void meet_map(struct search *search)
{
    struct map *map = find_map(search);
    search->hosts->count = map->serial > 0 ? 0 : search->hosts->count;
    for (unsigned i = 0; map->serial > 0 && i < map->host_count; i++) {
        struct found_host *host = meet(search, &map->hosts[i].id, map->hosts[i].address);
        if (host)
            host->is_member = true;
    }
    map_unref(map);
}

/* ---------------------------------------------------------------- the search */

static void mark_members(struct search *search, uint32_t shard)
{
    struct config configs[2];
    const unsigned config_count = configs_of(search, shard, configs);
    for (unsigned i = 0; i < config_count; i++) {
        for (unsigned j = 0; j < configs[i].member_count; j++) {
            struct found_host *host = meet(search, &configs[i].members[j].id, configs[i].members[j].address);
            if (host)
                host->is_member = true;
        }
    }
}

static void meet_members(struct search *search)
{
    meet_cluster_map(search);
    while (ask_members(search))
        continue;
    for (uint32_t shard = 0; shard < search->cluster->shard_count; shard++)
        mark_members(search, shard);
}

static void search_fini(struct search *search)
{
    direct_fini(&search->direct);
    for (uint32_t shard = 0; search->shards && shard < search->cluster->shard_count; shard++) {
        slice_unref(&search->shards[shard].current);
        slice_unref(&search->shards[shard].pending);
    }
    free(search->shards);
}

enum areg_error members_find(struct areg_client *client, const struct cluster *cluster, uint64_t until_ns,
                             struct found_hosts *hosts)
{
    __attribute__((cleanup(search_fini))) struct search search = {
        .client = client,
        .cluster = cluster,
        .until_ns = until_ns,
        .hosts = hosts,
        .direct = {.port = &client->port, .on_reply = hear, .arg = &search},
    };
    hosts->at = calloc(DEALER_COUNT_MAX, sizeof *hosts->at);
    search.shards = hosts->at ? calloc(cluster->shard_count, sizeof *search.shards) : NULL;
    if (!search.shards)
        return AREG_ENOMEM;
    struct map *copy = port_await_map(&client->port, until_ns);
    const bool has_copy = copy->serial > 0;
    map_unref(copy);
    choose_seeds(&search);
    if (!has_copy)
        meet_members(&search);
    meet_map(&search);
    return search.error;
}
