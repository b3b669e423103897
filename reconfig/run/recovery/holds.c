#include "reconfig/run/recovery/holds.h"

#include "client/call/object/hold.h"
#include "core/plant.h"

/* Short, because the map's shard may still be waiting for its own rescue. */
#define TIMEOUT_NS UINT64_C(3000000000)

/* If the map's shard needs force, it may lose the holds of pools that are not selected. */
bool holds_are_needed(const struct rescue_checks *checks, const struct pool *pool)
{
    const struct shards *shards = &checks->view->shards;
    const struct shard *own = shards_find(shards, MAP_SHARD);
    if (!own || (!checks->may_force && checks->on_lost == ON_LOST_KEEP) || PLANTED(PLANT_RESCUE_WITHOUT_HOLDS))
        return false;
    const bool takes_all = checks->treatments[own - shards->at].uses_force || checks->recreated_count > 0;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard += shard->pool->shard_count)
        if (shard->pool->kind == POOL_OBJECTS && (shard->is_selected || takes_all) &&
            (!pool || pool->shard_first == shard->shard))
            return true;
    return false;
}

static void take_outcome(struct client_done *done, void *arg)
{
    bool *has_failed = arg;
    *has_failed |= done->error != AREG_OK;
}

bool holds_put(const struct rescue_checks *checks)
{
    struct port *port = checks->admin->inquiry->port;
    const struct map *map = checks->view->shards.map;
    struct port_op puts[POOL_COUNT_MAX + 1] = {0};
    bool has_failed = false;
    for (unsigned i = 0; i < map->pool_count; i++) {
        if (!holds_are_needed(checks, &map->pools[i].pool))
            continue;
        char key[HOLD_KEY_BYTES];
        struct client_op op = hold_op(CLIENT_PUT, map->pools[i].pool.shard_first, key);
        op.deadline_ns = port_now_ns(port) + TIMEOUT_NS;
        puts[i] = (struct port_op){.outcome = take_outcome, .arg = &has_failed};
        has_failed |= port_submit(port, &op, &puts[i]) != AREG_OK;
    }
    while (port->running_count > 0 && port_wait(port, UINT64_MAX))
        continue;
    for (unsigned i = 0; i < map->pool_count; i++) {
        has_failed |= puts[i].id != 0;
        port_abandon(port, &puts[i]);
    }
    return !has_failed;
}
