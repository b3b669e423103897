/*
 * The client's copy of the map, and the pool that it uses by name.
 *
 * A name is bound to the pool's shard numbers once. They are never used again, so a client of a deleted pool cannot
 * reach a later pool of the same name. A host's copy of the map is enough to bind a name: the name is free only after
 * all hosts have stored the deletion. Only the map's register can show that a pool does not exist.
 */
#include "client/engine/engine.h"

#include "codec/checksum.h"
#include "core/base/minmax.h"
#include "core/register/key.h"

#include <stdio.h>
#include <string.h>

/* ---------------------------------------------------------------- copies of the map */

struct map *client_map(const struct client *client)
{
    return client->map;
}

bool pool_take_map(struct client *client, struct map *map)
{
    if (!client->cluster || map->serial <= client->map->serial ||
        !config_id_equal(map->cluster, client->cluster->digest))
        return false;
    map_unref(client->map);
    client->map = map_ref(map);
    return true;
}

void client_refresh_map(struct client *client, uint64_t now_ns)
{
    struct map_news *news = &client->news;
    if (news->greeted_ns && now_ns < news->greeted_ns + HELLO_RETRY_NS)
        return;
    news->greeted_ns = now_ns;
    news->greeting_count = MAP_GREETING_COUNT;
}

uint64_t client_map_expected_ns(const struct client *client)
{
    return client->map && client->news.serial > client->map->serial ? client->news.asked_ns + ASK_PATIENCE_NS : 0;
}

void pool_note_copy(struct client *client, unsigned peer_index, uint64_t serial, uint64_t now_ns)
{
    struct map_news *news = &client->news;
    if (!client->map || serial <= client->map->serial ||
        (serial <= news->serial && now_ns < client_map_expected_ns(client)))
        return;
    news->serial = serial;
    news->holder = peer_index;
    news->asked_ns = now_ns;
    news->is_due = true;
}

bool pool_next_send(struct client *client, struct client_send *send)
{
    struct map_news *news = &client->news;
    if (news->is_due && client->peers[news->holder].is_up) {
        news->is_due = false;
        *send = (struct client_send){news->holder, {.kind = MESSAGE_READ_MAP, .map_serial = client->map->serial}};
        return true;
    }
    unsigned left_count = news->greeting_count ? client->peer_count : 0;
    for (; left_count > 0; left_count--) {
        news->greeted_peer = (news->greeted_peer + 1) % client->peer_count;
        if (!client->peers[news->greeted_peer].is_up)
            continue;
        news->greeting_count--;
        *send = (struct client_send){news->greeted_peer, {.kind = MESSAGE_HELLO}};
        return true;
    }
    news->greeting_count = 0;
    return false;
}

/* ---------------------------------------------------------------- the pool */

enum areg_error client_use_pool(struct client *client, const char *name)
{
    if (name && !name_is_valid(name, POOL_NAME_BYTES_MAX))
        return AREG_EINVAL;
    if (client->inflight_count > 0 || client->watches.count > 0)
        return AREG_EBUSY;
    if (client_is_trailing(client)) /* Its key is about to name another register. */
        operation_give_up(client, client->trailing, AREG_ECANCELED);
    client->pool = (struct pool){0};
    snprintf(client->pool.name, sizeof client->pool.name, "%s", name ? name : "");
    client->search.old_serial = client->map ? u64_max(client->map->serial, client->news.serial) : 0;
    client->search.is_void = client->search.lookup != NULL;
    client->search.error = AREG_OK;
    memset(&client->seen_tags, 0, sizeof client->seen_tags);
    return AREG_OK;
}

const struct pool *client_pool(const struct client *client)
{
    return client->pool.shard_count > 0 ? &client->pool : NULL;
}

bool client_is_ready(const struct client *client)
{
    return client->cluster && (!client->pool.name[0] || client->pool.shard_count > 0);
}

int64_t client_shard_of_key(const struct cluster *cluster, const struct pool *pool, struct slice key)
{
    if (pool && !shard_is_genesis(pool->shard_first))
        return (int64_t)(pool->shard_first + key_hash(key) % pool->shard_count);
    return cluster_shard_of_key(cluster, key);
}

static enum areg_error refuse(struct operation *operation, enum areg_error error, const char *detail)
{
    snprintf(operation->outcome.detail, sizeof operation->outcome.detail, "%s", detail);
    return error;
}

/* The copy must be newer than the choice of the name, and from a host that stays: others get no later maps. */
static bool has_fresh_copy(const struct client *client)
{
    const int holder = map_host_index(client->map, &client->peers[client->news.holder].name.host);
    return client->map->serial > client->search.old_serial && holder >= 0 && !client->map->hosts[holder].is_leaving;
}

enum areg_error pool_find(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct pool_search *search = &client->search;
    const struct map_pool *pool = map_pool_named(client->map, client->pool.name);
    if (pool && pool->state == POOL_READY && (shard_is_genesis(pool->pool.shard_first) || has_fresh_copy(client))) {
        client->pool = pool->pool;
        return AREG_OK;
    }
    if (search->error && search->begin_ns >= operation->outcome.begin_ns)
        return refuse(operation, search->error, search->detail);
    operation->hint_ns = now_ns + HINT_NS_AGAIN;
    if (!search->lookup && now_ns >= client_map_expected_ns(client))
        search->due_ns = now_ns;
    return AREG_OK;
}

/* Bind the name by the map of the register, which is NULL if the cluster has no map. */
static enum areg_error bind_name(struct client *client, const struct map *map)
{
    const char *name = client->pool.name;
    const struct map_pool *pool = map ? map_pool_named(map, name) : NULL;
    char *detail = client->search.detail;
    const size_t room_bytes = sizeof client->search.detail;
    if (!pool)
        snprintf(detail, room_bytes, "there is no pool %s; to see the pools, run: areg-reconfig pool list", name);
    else if (pool->state == POOL_DELETING)
        snprintf(detail, room_bytes, "the pool %s was deleted", name);
    else if (pool->state == POOL_CREATING)
        snprintf(detail, room_bytes, "the pool %s is not ready; wait for \"areg-reconfig pool create\", or repeat it",
                 name);
    else
        client->pool = pool->pool;
    return client->pool.shard_count > 0 ? AREG_OK : AREG_EINVAL;
}

struct map *pool_take_lookup(struct client *client, const struct client_done *done)
{
    struct pool_search *search = &client->search;
    struct slice value = {0};
    struct map *map = NULL;
    enum areg_error error = done->error;
    if (error == AREG_OK)
        error = client_join(done->pieces, done->piece_count, done->value_bytes, &value);
    if (error == AREG_OK)
        error = map_decode(value, &map);
    slice_unref(&value);
    if (search->is_void || client_is_ready(client))
        return map;
    snprintf(search->detail, sizeof search->detail, "cannot read the map of pools: %.200s",
             done->error ? done->detail : error_sentence(error));
    if (error == AREG_OK || error == AREG_ENOTFOUND)
        error = bind_name(client, map);
    search->begin_ns = done->begin_ns;
    search->error = error == AREG_EUNAVAIL || error == AREG_ECANCELED ? AREG_OK : error;
    return map;
}

/* Write `genesis_value` in place of the value, if the key's pool is in the cluster file. */
static void choose_value(struct operation *operation)
{
    if (shard_is_genesis(operation->shard)) {
        slice_unref(&operation->write.value);
        operation->write.value = slice_ref(operation->write.genesis_value);
        client_cut_fini(&operation->write.cut);
        operation->write.cut.value_digest = checksum_value(operation->write.value);
    }
    slice_unref(&operation->write.genesis_value);
}

enum areg_error pool_route(const struct client *client, struct operation *operation)
{
    const struct pool *pool = client_pool(client);
    const int64_t shard = client_shard_of_key(client->cluster, pool, operation->key);
    if (shard < 0)
        return refuse(operation, AREG_EINVAL, "no pool matches this key");
    operation->shard = (uint32_t)shard;
    if (operation->kind == CLIENT_PUT && operation->write.genesis_value.bytes > 0)
        choose_value(operation);
    if (!pool || operation->shard - pool->shard_first < pool->shard_count)
        return AREG_OK;
    snprintf(operation->outcome.detail, sizeof operation->outcome.detail,
             "by its prefix, this key belongs to the pool %s, not to %s",
             cluster_pool_of_shard(client->cluster, operation->shard)->name, pool->name);
    return AREG_EINVAL;
}
