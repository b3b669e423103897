/*
 * The host's copy of the map, and the pools that it has dropped (docs/internals/map.md).
 *
 * The commit that stores a copy also retires the configurations of dropped pools, so upkeep.c deletes their data. Their
 * links name no successor. So they stay retired even if a later map has the pool again, as after a restore.
 */
#include "core/plant.h"
#include "server/dap/config.h"
#include "server/dap/history.h"
#include "server/dap/serial.h"
#include "server/dap/transfer.h"
#include "server/replica/engine.h"
#include "server/replica/keep.h"

#include <stdlib.h>
#include <string.h>

/* Shards whose host-wide values one tick deletes, and those that it looks at. */
enum { FORGET_PER_TICK = 32, LOOK_PER_TICK = 1024 };

enum areg_error map_copy_load(struct replica *replica, struct store_txn *txn)
{
    struct map_copy *copy = &replica->map;
    struct slice stored;
    struct map *map = NULL;
    enum areg_error error = store_meta_get(txn, REPLICA_MAP_NAME, &stored);
    if (error == AREG_OK)
        error = map_decode(stored, &map);
    else if (error == AREG_ENOTFOUND)
        error = (map = map_of_genesis(replica->cluster)) ? AREG_OK : AREG_ENOMEM;
    atomic_init(&copy->stored, map);
    if (error != AREG_OK)
        return error == AREG_EINVAL ? AREG_ECORRUPT : error;
    copy->has_to_forget = map->next_pool_number > 1;
    error = config_id_equal(map->cluster, replica->cluster->digest) ? map_copy_follow_serial(copy, txn) : AREG_ECORRUPT;
    atomic_init(&copy->serial, copy->written_serial);
    return error;
}

enum areg_error map_copy_follow_serial(struct map_copy *copy, struct store_txn *txn)
{
    return serial_get(txn, &copy->written_serial);
}

void map_copy_fini(struct map_copy *copy)
{
    map_unref(atomic_load(&copy->stored));
    map_unref(copy->written);
    map_unref(copy->former);
}

struct map *map_copy_latest(const struct map_copy *copy)
{
    return copy->written ? copy->written : atomic_load(&copy->stored);
}

enum areg_error map_copy_answer_read(const struct map_copy *copy, const struct request *request, struct reply *reply)
{
    const struct map *map = atomic_load(&copy->stored);
    if (map->serial > request->map_serial)
        reply->payload = slice_ref(map->encoded);
    return AREG_OK;
}

/* ---------------------------------------------------------------- storing */

static bool drops(const struct map *map, uint32_t shard)
{
    if (PLANTED(PLANT_CLEANUP_FUTURE_NUMBER) && shard_pool_number(shard) >= map->next_pool_number)
        return true;
    return map_has_dropped(map, shard);
}

/* A pool leaves the map only after all hosts have stored it as deleted, or if it has never had data. */
static bool is_deleted(const struct map *map, const struct map *before, uint32_t shard)
{
    const struct map_pool *pool = map_pool_of_shard(map, shard);
    const struct map_pool *known = map_pool_of_shard(before, shard);
    return pool && (!known || strcmp(known->pool.name, pool->pool.name) == 0);
}

static enum areg_error drop(struct replica *replica, struct membership *membership, struct store_txn *txn)
{
    const struct seat seat = seat_of(membership, txn);
    bool is_news;
    const bool is_pool_deleted = is_deleted(replica->map.written, atomic_load(&replica->map.stored), membership->shard);
    if (membership->next_stage >= MEMBERSHIP_RETIRED)
        return is_pool_deleted ? configurations_release(replica, txn, membership->shard) : AREG_OK;
    memberships_retire(&replica->memberships, membership);
    enum areg_error error = configurations_touch(replica, membership->shard);
    if (error == AREG_OK)
        error = keep_on_drop(txn, seat.slot, is_pool_deleted);
    if (error == AREG_OK)
        error = transfer_end(&seat, &is_news);
    return error ? error : config_retire(&seat, (struct slice){0});
}

/* Takes the map. */
static enum areg_error store(struct replica *replica, struct store_txn *txn, struct map *map)
{
    const struct memberships *memberships = &replica->memberships;
    map_unref(replica->map.written);
    replica->map.written = map;
    replica->changes_configs = true;
    enum areg_error error = store_meta_put(txn, REPLICA_MAP_NAME, map->encoded);
    if (error == AREG_OK)
        error = serial_raise(txn, map->serial);
    for (uint32_t i = 0; i < memberships->count + memberships->joining_count && error == AREG_OK; i++)
        if (drops(map, memberships->all[i]->shard))
            error = drop(replica, memberships->all[i], txn);
    return error ? error : map_copy_follow_serial(&replica->map, txn);
}

static void release_former(struct replica *replica)
{
    if (replica->map.former && memberships_have_no_reader(&replica->memberships)) {
        map_unref(replica->map.former);
        replica->map.former = NULL;
    }
}

enum areg_error map_copy_answer_write(struct replica *replica, struct store_txn *txn, const struct request *request,
                                      struct reply *reply)
{
    uint8_t digest[DIGEST_BYTES];
    struct map *map = NULL;
    digest_of(request->payload, digest);
    const enum areg_error error = memcmp(digest, request->write_map.digest, sizeof digest) == 0
                                      ? map_decode(request->payload, &map)
                                      : AREG_EINVAL;
    if (error == AREG_ENOMEM)
        return error;
    release_former(replica);
    if (error == AREG_EVERSION) {
        reply->status = REPLY_UNSUPPORTED;
    } else if (error != AREG_OK || !config_id_equal(map->cluster, replica->cluster->digest)) {
        reply->status = REPLY_INVALID;
        replica->counters->uncommitted.invalid++;
    } else if (map->serial > map_copy_latest(&replica->map)->serial) {
        if (!replica->map.former)
            return store(replica, txn, map);
        reply->status = REPLY_BUSY;
    }
    map_unref(map);
    return AREG_OK;
}

void map_copy_settle(struct replica *replica, bool is_committed)
{
    struct map_copy *copy = &replica->map;
    if (copy->written && is_committed)
        copy->former = atomic_exchange(&copy->stored, copy->written);
    else
        map_unref(copy->written);
    if (is_committed ? copy->written != NULL : copy->has_forgotten) {
        copy->has_to_forget = atomic_load(&copy->stored)->next_pool_number > 1;
        copy->forgotten[0] = 0;
    }
    if (is_committed)
        atomic_store(&copy->serial, copy->written_serial);
    copy->written_serial = atomic_load(&copy->serial);
    copy->written = NULL;
    copy->has_forgotten = false;
    release_former(replica);
}

/* ---------------------------------------------------------------- forgetting */

static enum areg_error forget_shard(struct replica *replica, struct store_txn *txn, uint32_t shard)
{
    bool is_kept = false;
    enum areg_error error = AREG_OK;
    const struct membership *known = memberships_of_shard(&replica->memberships, shard);
    for (; known && !is_kept && error == AREG_OK; known = memberships_older(known))
        error = keep_has(txn, known->slot, &is_kept);
    if (error != AREG_OK || is_kept)
        return error;
    replica->changes_configs = true;
    error = configurations_touch(replica, shard);
    if (error == AREG_OK)
        error = history_delete(txn, shard);
    if (error == AREG_OK)
        error = keep_forget(txn, shard);
    return error ? error : config_final_put(txn, shard, (struct slice){0});
}

enum areg_error map_copy_forget_some(struct replica *replica, struct store_txn *txn)
{
    struct map_copy *copy = &replica->map;
    enum areg_error error = AREG_OK;
    copy->has_forgotten = true;
    for (unsigned looked = 0, found = 0; looked < LOOK_PER_TICK && found < FORGET_PER_TICK && !error; looked++) {
        error = store_meta_next(txn, CONFIG_FINAL_PREFIX, copy->forgotten);
        const uint32_t shard = error ? 0 : (uint32_t)strtoul(copy->forgotten + strlen(CONFIG_FINAL_PREFIX), NULL, 10);
        if (error != AREG_OK || !map_has_dropped(atomic_load(&copy->stored), shard))
            continue;
        found++;
        error = forget_shard(replica, txn, shard);
    }
    copy->has_to_forget = error != AREG_ENOTFOUND;
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}
