#include "client/lib/members.h"

#include "client/engine/moved.h"
#include "client/lib/direct.h"
#include "core/os/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A run ends with the shard that reaches this number of requests, each of which takes some KiB. */
enum { RUN_REQUEST_COUNT = 2048 };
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
    const char *seeds[SEED_COUNT_MAX]; /* lent by the engine */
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

/* Seeds lead to a shard whose first members have all left: those that have answered, and those outside the map. */
static void choose_seeds(struct search *search)
{
    const struct client *engine = search->client->engine;
    hub_lock(search->client);
    for (unsigned i = 0; i < client_seed_count(engine) && search->seed_count < SEED_COUNT_MAX; i++) {
        const char *address = client_peer_address(engine, i);
        bool is_in_map = false;
        for (unsigned j = 0; j < search->cluster->host_count; j++)
            is_in_map |= strcmp(search->cluster->hosts[j].address, address) == 0;
        if (!is_in_map || client_peer_name(engine, i).has_cluster)
            search->seeds[search->seed_count++] = address;
    }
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
    *direct = (struct direct){.client = search->client, .on_reply = hear, .arg = search};
}

static bool may_go_on(const struct search *search)
{
    return !search->error && !hub_is_interrupted(search->client) && clock_now_ns() < search->until_ns;
}

static void add_request(struct search *search, const char *address, const struct request *request)
{
    struct direct *direct = &search->direct;
    unsigned host = 0;
    while (host < direct->host_count && strcmp(direct->hosts[host].address, address) != 0)
        host++;
    if (host == direct->host_count)
        direct_add_host(direct, address, DIRECT_OPTIONAL);
    direct_add(direct, host, request, NULL);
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

static enum direct_verdict hear_map(struct direct *direct, struct direct_request *asked)
{
    struct map *map = NULL;
    if (asked->reply.payload.bytes > 0 && map_decode(asked->reply.payload, &map) == AREG_OK)
        client_adopt_map(direct->client->engine, clock_now_ns(), map);
    map_unref(map);
    return DIRECT_ACCEPT;
}

/* Returns whether a map lists the hosts. The handle's copy may be old, so the seeds are asked for theirs. */
static bool meet_map(struct search *search)
{
    struct map *map = handle_await_map(search->client, search->until_ns);
    const struct request request = {.kind = MESSAGE_READ_MAP, .map_serial = map->serial};
    map_unref(map);
    if (request.map_serial == 0)
        return false;
    search->direct.on_reply = hear_map;
    for (unsigned i = 0; i < search->seed_count; i++)
        add_request(search, search->seeds[i], &request);
    run(search);
    map = handle_map(search->client);
    for (unsigned i = 0; i < map->host_count; i++) {
        struct found_host *host = meet(search, &map->hosts[i].id, map->hosts[i].address);
        if (host)
            host->is_member = true;
    }
    map_unref(map);
    return true;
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
        .direct = {.client = client, .on_reply = hear, .arg = &search},
    };
    hosts->at = calloc(DEALER_COUNT_MAX, sizeof *hosts->at);
    search.shards = hosts->at ? calloc(cluster->shard_count, sizeof *search.shards) : NULL;
    if (!search.shards)
        return AREG_ENOMEM;
    choose_seeds(&search);
    if (meet_map(&search))
        return search.error;
    meet_cluster_map(&search);
    while (ask_members(&search))
        continue;
    for (uint32_t shard = 0; shard < cluster->shard_count; shard++)
        mark_members(&search, shard);
    return search.error;
}
