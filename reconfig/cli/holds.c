#include "reconfig/cli/holds.h"

#include "client/call/object/hold.h"
#include "core/os/clock.h"

/* Short, because the map's shard may still be waiting for its own rescue. */
#define TIMEOUT_NS UINT64_C(3000000000)

struct puts {
    unsigned running_count;
    bool has_failed;
};

/* If the map's shard needs force, it may lose the holds of pools that are not selected. */
bool holds_are_needed(const struct triage *triage, const struct pool *pool)
{
    const struct shards *shards = &triage->view->shards;
    const struct shard *own = shards_find(shards, MAP_SHARD);
    if (!own || (!triage->may_force && triage->on_lost == ON_LOST_KEEP))
        return false;
    const bool takes_all = triage->treatments[own - shards->at].uses_force || triage->recreated_count > 0;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard += shard->pool->shard_count)
        if (shard->pool->kind == POOL_OBJECTS && (shard->is_selected || takes_all) &&
            (!pool || pool->shard_first == shard->shard))
            return true;
    return false;
}

static void take_outcome(struct areg_client *client, struct client_done *done, void *arg)
{
    (void)client;
    struct puts *puts = arg;
    puts->running_count--;
    puts->has_failed |= done->error != AREG_OK;
}

bool holds_put(const struct triage *triage)
{
    struct areg_client *client = triage->admin->client;
    const struct map *map = triage->view->shards.map;
    struct puts puts = {0};
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        if (!holds_are_needed(triage, &pool->pool))
            continue;
        char key[HOLD_KEY_BYTES];
        uint64_t id;
        struct client_op op = hold_op(CLIENT_PUT, pool->pool.shard_first, key);
        op.deadline_ns = clock_now_ns() + TIMEOUT_NS;
        if (ticket_begin(client, &op, &(struct ticket){.outcome = take_outcome, .arg = &puts}, &id) == AREG_OK)
            puts.running_count++;
        else
            puts.has_failed = true;
    }
    while (puts.running_count > 0)
        handle_run(client, UINT64_MAX);
    return !puts.has_failed;
}
