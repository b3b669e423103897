#include "core/cluster/map.h"

#include "core/base/check.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Only a map with a transactional pool has the second format, so that a release without such pools can say so. */
enum { MAP_FORMAT = 1, MAP_FORMAT_TRANSACTIONAL = 2 };

enum {
    HEAD_BYTES_MAX = 1 + 16 + 8 + 8 + 2 + HOST_ID_BYTES_MAX + 2 + REASON_BYTES_MAX + 4 + 8 + 1 + 2 + 2,
    HOST_BYTES_MAX = 2 + HOST_ID_BYTES_MAX + 2 + ADDRESS_BYTES_MAX + 2 + HOST_ID_BYTES_MAX + 4 + 8 + 1,
    POOL_BYTES_MAX = 2 + POOL_NAME_BYTES_MAX + 2 + POOL_PREFIX_BYTES_MAX + 4 + 2 + 4 + 2 + 1 + 1 + HOST_COUNT_MAX / 8,
    SHARD_BYTES_MAX = 4 + MEMBER_COUNT_MAX,
};
static_assert(HEAD_BYTES_MAX + HOST_COUNT_MAX * HOST_BYTES_MAX + (POOL_COUNT_MAX + 1) * POOL_BYTES_MAX +
                      (MAP_SHARD_COUNT_MAX + 1) * SHARD_BYTES_MAX <=
                  MAP_ENCODED_BYTES_MAX,
              "every possible map must fit");
static_assert((int)SHARD_COUNT_MAX <= MAP_SHARD && (int)MAP_SHARD_COUNT_MAX <= POOL_SHARD_SPAN, "numbers must differ");

enum pool_flag {
    FLAG_DECIDED = 1 << 0,
    FLAG_ON_ALL = 1 << 1,
    FLAG_HAS_SHARDS = 1 << 2,
    FLAG_TRANSACTIONAL = 1 << 3,
    FLAG_OBJECTS = 1 << 4,
};

/*
 * Release 0.2.0 rejects a whole map with a code that it does not know. So ec:K+M is encoded as repl:K+M, with K in the
 * top bits of the first shard's `index_min`. Its clients then keep their other pools.
 */
enum { EC_K_SHIFT = 27, INDEX_MIN_MASK = (1 << EC_K_SHIFT) - 1 };
static_assert(MEMBER_COUNT_MAX - 1 <= UINT32_MAX >> EC_K_SHIFT, "every K must fit");

/* ---------------------------------------------------------------- life */

static struct map *map_create(void)
{
    struct map *map = calloc(1, sizeof *map);
    if (map)
        atomic_init(&map->reference_count, 1);
    return map;
}

struct map *map_ref(struct map *map)
{
    if (map)
        atomic_fetch_add(&map->reference_count, 1);
    return map;
}

void map_unref(struct map *map)
{
    if (!map || atomic_fetch_sub(&map->reference_count, 1) > 1)
        return;
    for (unsigned i = 0; i < map->pool_count; i++)
        free(map->pools[i].shards);
    slice_unref(&map->encoded);
    free(map);
}

struct map *map_copy(const struct map *map)
{
    struct map *copy = map_create();
    if (!copy)
        return NULL;
    memcpy(copy, map, offsetof(struct map, hosts));
    memcpy(copy->hosts, map->hosts, map->host_count * sizeof map->hosts[0]);
    for (unsigned i = 0; i < map->pool_count; i++) {
        const struct map_pool *pool = &map->pools[i];
        const size_t bytes = pool->pool.shard_count * sizeof *pool->shards;
        struct map_shard *shards = pool->shards ? malloc(bytes) : NULL;
        if (pool->shards && !shards) {
            map_unref(copy);
            return NULL;
        }
        copy->pools[i] = *pool;
        copy->pools[i].stale_ec_k = 0;
        copy->pools[i].shards = shards ? memcpy(shards, pool->shards, bytes) : NULL;
    }
    return copy;
}

struct map *map_of_genesis(const struct cluster *cluster)
{
    char why[CLUSTER_WHY_BYTES];
    struct map *map = map_create();
    if (!map)
        return NULL;
    map->cluster = cluster->digest;
    map->next_pool_number = 1;
    map->host_count = cluster->host_count;
    map->pool_count = cluster->pool_count;
    for (unsigned i = 0; i < cluster->host_count; i++) {
        map->hosts[i] = (struct map_host){.id = cluster->hosts[i].id, .weight = 1};
        memcpy(map->hosts[i].address, cluster->hosts[i].address, sizeof map->hosts[i].address);
        memcpy(map->hosts[i].rack, cluster->hosts[i].rack, sizeof map->hosts[i].rack);
    }
    for (unsigned i = 0; i < cluster->pool_count; i++) {
        const struct pool *first = &cluster->pools[i];
        struct map_pool *pool = &map->pools[i];
        *pool = (struct map_pool){.pool = *first, .state = POOL_READY, .is_on_all = first->code.n == map->host_count};
        memset(pool->pool.member_hosts, 0, sizeof pool->pool.member_hosts);
        for (unsigned j = 0; j < first->code.n && !pool->is_on_all; j++)
            host_set_add(&pool->on, first->member_hosts[j]);
    }
    const enum areg_error error = map_seal(map, why);
    CHECK(error != AREG_EINVAL);
    if (error == AREG_OK)
        return map;
    map_unref(map);
    return NULL;
}

/* ---------------------------------------------------------------- validation */

__attribute__((format(printf, 2, 3))) static bool refuse(char why[CLUSTER_WHY_BYTES], const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(why, CLUSTER_WHY_BYTES, format, arguments);
    va_end(arguments);
    return false;
}

static bool host_is_valid(const struct map *map, unsigned position, char why[CLUSTER_WHY_BYTES])
{
    const struct map_host *host = &map->hosts[position];
    if (!name_is_valid(host->id.text, HOST_ID_BYTES_MAX) || !address_is_valid(host->address) ||
        (host->rack[0] && !name_is_valid(host->rack, HOST_ID_BYTES_MAX)))
        return refuse(why, "host %u has an invalid id, address or rack", position + 1);
    if (host->weight > HOST_WEIGHT_MAX || (host->is_leaving && host->weight > 0))
        return refuse(why, "host %s: a weight must be 0..%d, and 0 while it leaves", host->id.text, HOST_WEIGHT_MAX);
    for (const struct map_host *other = map->hosts; other < host; other++)
        if (host_id_equal(&other->id, &host->id))
            return refuse(why, "host %s is listed twice", host->id.text);
    return true;
}

static bool members_are_valid(const struct map *map, const struct map_pool *pool)
{
    for (unsigned i = map->host_count; i < HOST_COUNT_MAX; i++)
        if (host_set_has(&pool->on, i))
            return false;
    for (unsigned i = 0; pool->shards && i < pool->pool.shard_count; i++) {
        struct host_set seen = {0};
        if (pool->shards[i].index_min > INDEX_MIN_MASK)
            return false;
        for (unsigned j = 0; j < pool->pool.code.n; j++) {
            const unsigned member = pool->shards[i].members[j];
            if (member >= map->host_count || host_set_has(&seen, member))
                return false;
            host_set_add(&seen, member);
        }
    }
    return true;
}

static bool shards_are_valid(const struct map *map, unsigned position)
{
    const struct map_pool *entry = &map->pools[position];
    const struct pool *pool = &entry->pool;
    const struct pool *before = position > 0 ? &entry[-1].pool : NULL;
    const uint32_t number = shard_pool_number(pool->shard_first);
    if (pool->shard_count == 0 || (before && pool->shard_first < before->shard_first + before->shard_count))
        return false;
    if (number > 0)
        return number < map->next_pool_number && pool->shard_first % POOL_SHARD_SPAN == 0 &&
               pool->shard_count <= POOL_SHARD_SPAN && !pool->prefix[0];
    if (entry->state != POOL_READY)
        return false;
    if (pool->shard_first == MAP_SHARD)
        return pool->shard_count == 1 && pool->kind >= POOL_DECIDED;
    return pool->shard_first + pool->shard_count <= SHARD_COUNT_MAX;
}

static bool pool_is_valid(const struct map *map, unsigned position, char why[CLUSTER_WHY_BYTES])
{
    const struct pool *pool = &map->pools[position].pool;
    const bool is_own = pool->shard_first == MAP_SHARD;
    if (is_own ? strcmp(pool->name, MAP_POOL_NAME) != 0 : !name_is_valid(pool->name, POOL_NAME_BYTES_MAX))
        return refuse(why, "pool %u has an invalid name", position + 1);
    if (map_pool_named(map, pool->name) != &map->pools[position])
        return refuse(why, "pool %s is listed twice", pool->name);
    if (!code_is_possible(pool->code) || pool->delta > DELTA_MAX ||
        (pool->kind >= POOL_DECIDED && !code_can_decide(pool->code)))
        return refuse(why, "pool %s has an invalid code or delta", pool->name);
    if (map->pools[position].state > POOL_DELETING || !shards_are_valid(map, position))
        return refuse(why, "pool %s has invalid shards", pool->name);
    return members_are_valid(map, &map->pools[position]) || refuse(why, "pool %s has invalid members", pool->name);
}

static bool map_is_valid(const struct map *map, char why[CLUSTER_WHY_BYTES])
{
    unsigned pool_count = 0;
    unsigned shard_count = 0;
    if (map->host_count == 0)
        return refuse(why, "a cluster needs a host");
    if (map->next_pool_number == 0 || map->next_pool_number > POOL_NUMBER_MAX + 1)
        return refuse(why, "a cluster can create at most %d pools in its life", POOL_NUMBER_MAX);
    for (unsigned i = 0; i < map->host_count; i++)
        if (!host_is_valid(map, i, why))
            return false;
    for (unsigned i = 0; i < map->pool_count; i++) {
        if (!pool_is_valid(map, i, why))
            return false;
        const bool counts = map->pools[i].pool.shard_first != MAP_SHARD;
        pool_count += counts;
        shard_count += counts ? map->pools[i].pool.shard_count : 0;
    }
    if (pool_count > POOL_COUNT_MAX)
        return refuse(why, "a cluster can have at most %d pools", POOL_COUNT_MAX);
    return shard_count <= MAP_SHARD_COUNT_MAX ||
           refuse(why, "all pools together can have at most %d shards, not %u", MAP_SHARD_COUNT_MAX, shard_count);
}

/* ---------------------------------------------------------------- encoding */

static void put_string(struct bytes_writer *writer, const char *text)
{
    bytes_put_text(writer, text, strlen(text));
}

static void put_pool(struct bytes_writer *writer, const struct map_pool *entry)
{
    const struct pool *pool = &entry->pool;
    const bool is_disguised = entry->shards && code_hands_off(pool->code);
    const uint32_t ec_k = is_disguised ? pool->code.k : entry->stale_ec_k;
    put_string(writer, pool->name);
    put_string(writer, pool->prefix);
    code_put(writer, is_disguised ? code_plain(pool->code.n, 1) : pool->code);
    bytes_put_u16(writer, pool->delta);
    bytes_put_u32(writer, pool->shard_first);
    bytes_put_u16(writer, pool->shard_count);
    bytes_put_u8(writer, (uint8_t)entry->state);
    bytes_put_u8(writer, (pool->kind >= POOL_DECIDED ? FLAG_DECIDED : 0) | (entry->is_on_all ? FLAG_ON_ALL : 0) |
                             (entry->shards ? FLAG_HAS_SHARDS : 0) |
                             (pool->kind >= POOL_TRANSACTIONAL ? FLAG_TRANSACTIONAL : 0) |
                             (pool->kind == POOL_OBJECTS ? FLAG_OBJECTS : 0));
    for (unsigned i = 0; i < HOST_COUNT_MAX / 64 && !entry->is_on_all; i++)
        bytes_put_u64(writer, entry->on.words[i]);
    for (unsigned i = 0; entry->shards && i < pool->shard_count; i++) {
        bytes_put_u32(writer, entry->shards[i].index_min | (i == 0 ? ec_k << EC_K_SHIFT : 0));
        bytes_put_raw(writer, entry->shards[i].members, pool->code.n);
    }
}

static uint8_t format_of(const struct map *map)
{
    for (unsigned i = 0; i < map->pool_count; i++)
        if (map->pools[i].pool.kind >= POOL_TRANSACTIONAL)
            return MAP_FORMAT_TRANSACTIONAL;
    return MAP_FORMAT;
}

static void put_map(struct bytes_writer *writer, const struct map *map)
{
    bytes_put_u8(writer, format_of(map));
    bytes_put_raw(writer, map->cluster.bytes, sizeof map->cluster.bytes);
    bytes_put_u64(writer, map->serial);
    bytes_put_u64(writer, map->time_ns);
    put_string(writer, map->author);
    put_string(writer, map->reason);
    bytes_put_u32(writer, map->next_pool_number);
    bytes_put_u64(writer, map->bytes_per_s);
    bytes_put_u8(writer, map->is_paused);
    bytes_put_u16(writer, map->host_count);
    for (const struct map_host *host = map->hosts; host < map->hosts + map->host_count; host++) {
        put_string(writer, host->id.text);
        put_string(writer, host->address);
        put_string(writer, host->rack);
        bytes_put_u32(writer, host->weight);
        bytes_put_u64(writer, host->incarnation);
        bytes_put_u8(writer, host->is_leaving);
    }
    bytes_put_u16(writer, map->pool_count);
    for (unsigned i = 0; i < map->pool_count; i++)
        put_pool(writer, &map->pools[i]);
}

enum areg_error map_seal(struct map *map, char why[CLUSTER_WHY_BYTES])
{
    CHECK(map->encoded.bytes == 0);
    why[0] = 0;
    if (!map_is_valid(map, why))
        return AREG_EINVAL;
    size_t room_bytes = HEAD_BYTES_MAX + (size_t)map->host_count * HOST_BYTES_MAX;
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        room_bytes += POOL_BYTES_MAX + pool->pool.shard_count * (sizeof(uint32_t) + pool->pool.code.n);
    struct buffer *buffer = buffer_create(room_bytes);
    if (!buffer)
        return AREG_ENOMEM;
    struct bytes_writer writer = bytes_writer_on(buffer_at(buffer), room_bytes);
    put_map(&writer, map);
    CHECK(!writer.failed);
    map->encoded = slice_of(buffer, 0, writer.used_bytes);
    return AREG_OK;
}

static enum areg_error get_pool(struct bytes_reader *reader, struct map_pool *entry)
{
    struct pool *pool = &entry->pool;
    bytes_get_string(reader, pool->name, POOL_NAME_BYTES_MAX);
    bytes_get_string(reader, pool->prefix, POOL_PREFIX_BYTES_MAX);
    pool->code = code_get(reader);
    pool->delta = bytes_get_u16(reader);
    pool->shard_first = bytes_get_u32(reader);
    pool->shard_count = bytes_get_u16(reader);
    entry->state = bytes_get_u8(reader);
    const uint8_t flags = bytes_get_u8(reader);
    if (flags & FLAG_TRANSACTIONAL)
        pool->kind = flags & FLAG_OBJECTS ? POOL_OBJECTS : POOL_TRANSACTIONAL;
    else
        pool->kind = flags & FLAG_DECIDED ? POOL_DECIDED : POOL_PLAIN;
    entry->is_on_all = flags & FLAG_ON_ALL;
    for (unsigned i = 0; i < HOST_COUNT_MAX / 64 && !entry->is_on_all; i++)
        entry->on.words[i] = bytes_get_u64(reader);
    if (reader->failed || !code_is_possible(pool->code) || pool->shard_count == 0)
        return AREG_EINVAL;
    if (!(flags & FLAG_HAS_SHARDS))
        return AREG_OK;
    if (reader->left_bytes / (sizeof(uint32_t) + pool->code.n) < pool->shard_count)
        return AREG_EINVAL;
    entry->shards = calloc(pool->shard_count, sizeof *entry->shards);
    if (!entry->shards)
        return AREG_ENOMEM;
    for (unsigned i = 0; i < pool->shard_count; i++) {
        entry->shards[i].index_min = bytes_get_u32(reader);
        bytes_get_raw(reader, entry->shards[i].members, pool->code.n);
    }
    const unsigned ec_k = entry->shards[0].index_min >> EC_K_SHIFT;
    entry->shards[0].index_min &= INDEX_MIN_MASK;
    const unsigned n = pool->code.n;
    if (ec_k < n && code_is_possible(code_handing_off(n, ec_k)) && code_equal(pool->code, code_plain(n, 1)))
        pool->code = code_handing_off(n, ec_k);
    else
        entry->stale_ec_k = (uint8_t)ec_k;
    return AREG_OK;
}

static enum areg_error get_map(struct bytes_reader *reader, struct map *map)
{
    const uint8_t format = bytes_get_u8(reader);
    if (format != MAP_FORMAT && format != MAP_FORMAT_TRANSACTIONAL)
        return format > MAP_FORMAT_TRANSACTIONAL ? AREG_EVERSION : AREG_EINVAL;
    bytes_get_raw(reader, map->cluster.bytes, sizeof map->cluster.bytes);
    map->serial = bytes_get_u64(reader);
    map->time_ns = bytes_get_u64(reader);
    bytes_get_string(reader, map->author, HOST_ID_BYTES_MAX);
    bytes_get_string(reader, map->reason, REASON_BYTES_MAX);
    map->next_pool_number = bytes_get_u32(reader);
    map->bytes_per_s = bytes_get_u64(reader);
    map->is_paused = bytes_get_u8(reader);
    const uint16_t host_count = bytes_get_u16(reader);
    if (host_count > HOST_COUNT_MAX)
        return AREG_EINVAL;
    while (map->host_count < host_count) {
        struct map_host *host = &map->hosts[map->host_count++];
        bytes_get_string(reader, host->id.text, HOST_ID_BYTES_MAX);
        bytes_get_string(reader, host->address, ADDRESS_BYTES_MAX);
        bytes_get_string(reader, host->rack, HOST_ID_BYTES_MAX);
        host->weight = bytes_get_u32(reader);
        host->incarnation = bytes_get_u64(reader);
        host->is_leaving = bytes_get_u8(reader);
    }
    const uint16_t pool_count = bytes_get_u16(reader);
    enum areg_error error = pool_count > POOL_COUNT_MAX + 1 ? AREG_EINVAL : AREG_OK;
    while (map->pool_count < pool_count && error == AREG_OK)
        error = get_pool(reader, &map->pools[map->pool_count++]);
    return error || bytes_reader_is_done(reader) ? error : AREG_EINVAL;
}

enum areg_error map_decode(struct slice encoded, struct map **map)
{
    char why[CLUSTER_WHY_BYTES];
    struct bytes_reader reader = bytes_reader_on(encoded.at, encoded.bytes);
    struct map *made = map_create();
    enum areg_error error = made ? get_map(&reader, made) : AREG_ENOMEM;
    if (error == AREG_OK)
        error = map_seal(made, why);
    if (error == AREG_OK && !slice_equal(made->encoded, encoded))
        error = AREG_EINVAL;
    if (error == AREG_OK)
        *map = made;
    else
        map_unref(made);
    return error;
}

/* ---------------------------------------------------------------- looking up */

int map_host_index(const struct map *map, const struct host_id *id)
{
    for (unsigned i = 0; i < map->host_count; i++)
        if (host_id_equal(&map->hosts[i].id, id))
            return (int)i;
    return -1;
}

const struct map_pool *map_pool_named(const struct map *map, const char *name)
{
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (strcmp(pool->pool.name, name) == 0)
            return pool;
    return NULL;
}

const struct map_pool *map_pool_of_shard(const struct map *map, uint32_t shard)
{
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (shard >= pool->pool.shard_first && shard - pool->pool.shard_first < pool->pool.shard_count)
            return pool;
    return NULL;
}

bool map_has_dropped(const struct map *map, uint32_t shard)
{
    const uint32_t number = shard_pool_number(shard);
    if (number == 0 || number >= map->next_pool_number)
        return false;
    const struct map_pool *pool = map_pool_of_shard(map, shard);
    return !pool || pool->state == POOL_DELETING;
}

const struct map_shard *map_shard(const struct map *map, uint32_t shard)
{
    const struct map_pool *pool = map_pool_of_shard(map, shard);
    return pool && pool->shards ? &pool->shards[shard - pool->pool.shard_first] : NULL;
}

bool map_wanted_config(const struct map *map, uint32_t shard, struct config *config)
{
    const struct map_shard *wanted = map_shard(map, shard);
    if (!wanted)
        return false;
    const struct pool *pool = &map_pool_of_shard(map, shard)->pool;
    *config = (struct config){.cluster = map->cluster,
                              .shard = shard,
                              .code = pool->code,
                              .delta = pool->delta,
                              .kind = pool->kind,
                              .member_count = pool->code.n,
                              .time_ns = map->time_ns};
    for (unsigned i = 0; i < pool->code.n; i++) {
        const struct map_host *host = &map->hosts[wanted->members[i]];
        config->members[i].id = host->id;
        config->members[i].incarnation = host->incarnation;
        memcpy(config->members[i].address, host->address, sizeof host->address);
    }
    memcpy(config->author, map->author, sizeof map->author);
    memcpy(config->reason, map->reason, sizeof map->reason);
    return true;
}

/* An incarnation of 0, in the map or in a configuration of the cluster file, matches any. */
static bool is_member(const struct member *member, const struct map_host *host)
{
    return host_id_equal(&member->id, &host->id) && strcmp(member->address, host->address) == 0 &&
           (member->incarnation == host->incarnation || member->incarnation == 0 || host->incarnation == 0);
}

bool map_is_content_with(const struct map *map, const struct config *config)
{
    const struct map_shard *wanted = map_shard(map, config->shard);
    if (!wanted)
        return true;
    const struct pool *pool = &map_pool_of_shard(map, config->shard)->pool;
    bool is_same = config->index >= wanted->index_min && code_equal(config->code, pool->code) &&
                   config->delta == pool->delta && config->kind == pool->kind;
    for (unsigned i = 0; i < config->member_count && is_same; i++)
        is_same = is_member(&config->members[i], &map->hosts[wanted->members[i]]);
    return is_same;
}

/* ---------------------------------------------------------------- editing */

struct map_pool *map_add_pool(struct map *map, const struct map_pool *pool)
{
    CHECK(map->encoded.bytes == 0);
    if (map->pool_count == POOL_COUNT_MAX + 1)
        return NULL;
    struct map_pool *place = &map->pools[map->pool_count++];
    for (; place > map->pools && place[-1].pool.shard_first > pool->pool.shard_first; place--)
        *place = place[-1];
    *place = *pool;
    return place;
}

void map_remove_pool(struct map *map, unsigned position)
{
    CHECK(map->encoded.bytes == 0 && position < map->pool_count);
    free(map->pools[position].shards);
    map->pool_count--;
    memmove(&map->pools[position], &map->pools[position + 1], (map->pool_count - position) * sizeof map->pools[0]);
}

static void close_gap(struct map_pool *pool, unsigned position)
{
    struct host_set on = {0};
    for (unsigned i = 0; i < HOST_COUNT_MAX; i++)
        if (i != position && host_set_has(&pool->on, i))
            host_set_add(&on, i - (i > position));
    pool->on = on;
    for (unsigned i = 0; pool->shards && i < pool->pool.shard_count; i++)
        for (uint8_t *member = pool->shards[i].members; member < pool->shards[i].members + pool->pool.code.n;
             member++) {
            CHECK(*member != position);
            *member -= *member > position;
        }
}

void map_remove_host(struct map *map, unsigned position)
{
    CHECK(map->encoded.bytes == 0 && position < map->host_count);
    for (unsigned i = 0; i < map->pool_count; i++)
        close_gap(&map->pools[i], position);
    map->host_count--;
    memmove(&map->hosts[position], &map->hosts[position + 1], (map->host_count - position) * sizeof map->hosts[0]);
}
