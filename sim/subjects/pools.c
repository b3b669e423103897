/*
 * Pools that are created during a run, and the clients that use them by name. A client keeps its pool, and whatever map
 * its engine has, also when the pool is deleted and its name is given to another one.
 */
#include "sim/inside.h"

#include <string.h>

/* ---------------------------------------------------------------- the pools of the maps */

/* NULL: the shard is not in a pool that has become ready during the run. */
static struct sim_pool_record *record_of(const struct sim *sim, uint32_t shard)
{
    for (uint32_t i = 0; i < sim->maps.pool_count; i++)
        if (shard_pool_number(sim->maps.pools[i].pool.shard_first) == shard_pool_number(shard))
            return &sim->maps.pools[i];
    return NULL;
}

/* Each key begins with a key of genesis, so that the prefixes of grants match it. */
static void add_keys(struct sim *sim, struct sim_pool_record *record)
{
    const struct pool *pool = &record->pool;
    record->key_first = sim->key_count;
    for (uint32_t i = 0; i < u64_max(POOL_KEY_COUNT, pool->shard_count / 4) && sim->key_count < SIM_KEY_MAX; i++) {
        struct sim_key *key = &sim->keys[sim->key_count];
        key->text_bytes = (uint32_t)snprintf(key->text, sizeof key->text, "k%u.%u", i % 8, sim->key_count);
        key->written_ns = UINT64_MAX;
        const uint64_t place = key_hash(slice_borrow(key->text, key->text_bytes)) % pool->shard_count;
        struct sequence *sequence = sequence_of_shard(sim, pool->shard_first + (uint32_t)place);
        if (sequence->key_count == sequence->key_room)
            break;
        sequence_add_key(sim, sequence, sim->key_count++);
        record->key_count++;
    }
}

void pools_follow(struct sim *sim, const struct map *map)
{
    struct sim_maps *maps = &sim->maps;
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        const uint32_t first = pool->pool.shard_first;
        if (pool->state != POOL_READY || shard_pool_number(first) == 0)
            continue;
        if (sequence_of_shard(sim, first)->is_dropped)
            broken(sim, "P1", "pool %s is ready in map %llu, but an earlier map has dropped its number",
                   pool->pool.name, (unsigned long long)map->serial);
        if (record_of(sim, first))
            continue;
        CHECK(array_grow((void **)&maps->pools, maps->pool_count, &maps->pool_room, sizeof *maps->pools));
        maps->pools[maps->pool_count] = (struct sim_pool_record){.pool = pool->pool, .freed_ns = UINT64_MAX};
        if (pool->pool.kind != POOL_OBJECTS)
            add_keys(sim, &maps->pools[maps->pool_count]);
        maps->pool_count++;
        sim->report->maps.pools_created++;
    }
    for (struct sim_pool_record *record = maps->pools; record < maps->pools + maps->pool_count; record++) {
        if (record->freed_ns == UINT64_MAX && !map_pool_of_shard(map, record->pool.shard_first)) {
            record->freed_ns = sim->now_ns;
            sim->report->maps.pools_deleted++;
        }
    }
    for (uint32_t i = 0; i < sim->sequences.count; i++)
        sequence_at(sim, i)->is_dropped |= pools_is_dropped(sim, sequence_at(sim, i)->shard);
}

const char *pools_name(const struct sim *sim, uint32_t shard)
{
    const struct pool *pool = shard_is_genesis(shard) ? sim->cluster.pools : &record_of(sim, shard)->pool;
    while (shard - pool->shard_first >= pool->shard_count)
        pool++;
    return pool->name;
}

const char *pools_draw_name(struct sim *sim)
{
    return random_below(&sim->random, 4) ? "a" : "b";
}

bool pools_is_dropped(const struct sim *sim, uint32_t shard)
{
    const struct map *map = sim->maps.latest;
    if (!map || shard_pool_number(shard) == 0 || shard_pool_number(shard) >= map->next_pool_number)
        return false;
    const struct map_pool *pool = map_pool_of_shard(map, shard);
    return !pool || pool->state == POOL_DELETING;
}

/* ---------------------------------------------------------------- a stray client */

#define STRAY_NS (3000 * MS)
enum { STRAY_COUNT_MAX = 8 }; /* in one run */

static bool is_stray(const struct sim *sim, uint32_t client_index)
{
    return sim->maps.stray.client_index == client_index && sim->maps.stray.life == sim->clients[client_index].life;
}

/* The end of the faults has healed all links. */
static void cut_stray(struct sim *sim, int change)
{
    for (uint32_t i = 0; i < sim->host_count && !sim->nemesis.is_over; i++) {
        struct sim_link *link = link_of(sim, sim->maps.stray.client_index, i);
        link->cut[1] = (uint16_t)(link->cut[1] + (host_set_has(&sim->maps.stray.cut, i) ? change : 0));
    }
}

static void end_stray(struct sim *sim)
{
    cut_stray(sim, -1);
    sim->maps.stray = (struct sim_stray){0};
}

static bool lacks_map(const struct sim *sim, uint32_t host_index)
{
    struct reply reply;
    if (!host_is_up(sim, host_index) || !sim->hosts[host_index].replica)
        return false;
    const struct heartbeat *heartbeat = sim->hosts[host_index].heartbeat.engine;
    if (heartbeat && heartbeat->fence && fence_state(heartbeat->fence) == FENCE_WENT_BACK)
        return true;
    CHECK(replica_read(sim->hosts[host_index].replica, NULL, &(struct request){.kind = MESSAGE_HELLO}, &reply) ==
          AREG_OK);
    return reply.hello.copy_serial == 0;
}

/* Random faults hardly ever leave a new client with only such hosts. Returns whether the client was restarted. */
static bool try_stray(struct sim *sim, uint32_t client_index)
{
    struct sim_stray stray = {.client_index = client_index, .life = sim->clients[client_index].life + 2};
    const char *seeds[SIM_HOST_MAX];
    bool reaches_any = false;
    if (sim->maps.stray.life != 0 || sim->maps.stray_count == STRAY_COUNT_MAX || sim->nemesis.is_over ||
        !fault_is_on(sim, FAULT_PARTITION) || !fault_is_on(sim, FAULT_CLIENT))
        return false;
    for (uint32_t i = 0; i < sim->host_count; i++) {
        seeds[i] = sim->hosts[i].address;
        if (lacks_map(sim, i))
            reaches_any = true;
        else
            host_set_add(&stray.cut, i);
    }
    if (!reaches_any || random_below(&sim->random, 2) != 0)
        return false;
    sim->maps.stray = stray;
    cut_stray(sim, 1);
    sim->maps.stray_count++;
    trace_note(sim, "c%u reaches only hosts without a map", client_index + 1);
    process_crash(sim, client_index);
    /* The new process may have begun some work, and its seeds may lack those hosts. */
    expiry_client_died(sim, client_index);
    watching_stop(sim, client_index);
    client_destroy(sim->clients[client_index].engine);
    process_open(sim, client_index, seeds, sim->host_count);
    for (unsigned i = 0; i < sim->options.depth; i++)
        workload_think(sim, client_index);
    return true;
}

/* ---------------------------------------------------------------- clients */

/* NULL: the client uses the pools of the cluster file. */
static const struct sim_pool_record *bound_record(const struct sim *sim, uint32_t client_index)
{
    const uint32_t record = sim->clients[client_index].binding.record;
    return record ? &sim->maps.pools[record - 1] : NULL;
}

void pools_use(struct sim *sim, uint32_t client_index, const char *name)
{
    struct sim_client *client = &sim->clients[client_index];
    CHECK(client_use_pool(client->engine, name) == AREG_OK);
    client->binding = (struct sim_binding){.is_finding = name != NULL};
    if (!name)
        return;
    const uint64_t deadline_ns = is_stray(sim, client_index) ? process_now(sim, client_index) + STRAY_NS : UINT64_MAX;
    const struct client_op op = {.kind = CLIENT_FIND_POOL, .takes_any_pool = true, .deadline_ns = deadline_ns};
    uint64_t id;
    snprintf(client->binding.name, sizeof client->binding.name, "%s", name);
    client->binding.serial = sim->maps.latest->serial;
    client->outstanding_count++;
    sim->open_op_count++;
    trace_note(sim, "c%u looks for pool %s", client_index + 1, name);
    CHECK(client_submit(client->engine, process_now(sim, client_index), &op, &id) == AREG_OK);
    process_drain(sim, client_index);
}

/* The first client stays with the pools of the cluster file. In a run with objects, all use their pool. */
bool pools_try_next(struct sim *sim, uint32_t client_index)
{
    struct sim_client *client = &sim->clients[client_index];
    const struct sim_maps *maps = &sim->maps;
    if (maps->pool_count == 0 || (client_index == 0 && !sim->objects))
        return false;
    if (maps->stray.life != 0 && !is_stray(sim, maps->stray.client_index))
        end_stray(sim); /* It has crashed. */
    if (sim->objects) {
        if (!client->binding.record)
            pools_use(sim, client_index, OBJECT_POOL_NAME);
    } else if (is_stray(sim, client_index) && !client->binding.is_finding) {
        if (expiry_is_running(sim, client_index))
            end_stray(sim); /* A client cannot change its pool during an operation. */
        else
            pools_use(sim, client_index, maps->pools[maps->pool_count - 1].pool.name);
    } else if (client->outstanding_count == 0 && try_stray(sim, client_index)) {
        return true;
    } else if (client->outstanding_count == 0 && !expiry_is_running(sim, client_index) &&
               random_below(&sim->random, client->binding.record ? 40 : 5) == 0) {
        const uint64_t which = random_below(&sim->random, maps->pool_count + 1);
        pools_use(sim, client_index, which < maps->pool_count ? maps->pools[which].pool.name : NULL);
    }
    client->binding.waiting_count += client->binding.is_finding;
    return client->binding.is_finding;
}

/* Whether every map since the client began to look has a ready pool of this name. */
static bool was_ready(const struct sim_maps *maps, const struct sim_binding *binding)
{
    for (const struct sent_map *sent = maps->sent; sent < maps->sent + maps->sent_count; sent++) {
        const struct map_pool *pool = map_pool_named(sent->map, binding->name);
        if (sent->is_chosen && sent->map->serial >= binding->serial && (!pool || pool->state != POOL_READY))
            return false;
    }
    return true;
}

void pools_found(struct sim *sim, uint32_t client_index, const struct client_done *done)
{
    struct sim_client *client = &sim->clients[client_index];
    struct sim_binding *binding = &client->binding;
    const struct sim_pool_record *record = done->error == AREG_OK ? record_of(sim, done->shard_first) : NULL;
    const bool may_fail = done->error == AREG_EACCES || (done->error == AREG_EUNAVAIL && is_stray(sim, client_index));
    if (is_stray(sim, client_index))
        end_stray(sim);
    binding->is_finding = false;
    client->outstanding_count--;
    sim->open_op_count--;
    if (record && strcmp(record->pool.name, binding->name) == 0)
        binding->record = (uint32_t)(record - sim->maps.pools) + 1;
    else if (done->error == AREG_OK)
        broken(sim, "P1", "c%u has found a pool %s that was never ready", client_index + 1, binding->name);
    else if (done->error == AREG_EINVAL ? was_ready(&sim->maps, binding) : !may_fail)
        broken(sim, "outcome", "c%u cannot find the pool %s: %s", client_index + 1, binding->name, done->detail);
    if (!binding->record)
        CHECK(client_use_pool(client->engine, NULL) == AREG_OK);
    for (; binding->waiting_count > 0; binding->waiting_count--)
        workload_think(sim, client_index);
}

void pools_shape(struct sim *sim, uint32_t client_index, struct op_request *request)
{
    const struct sim_pool_record *record = bound_record(sim, client_index);
    if (record)
        request->key_index = record->key_first + (uint32_t)random_below(&sim->random, record->key_count);
}

void pools_watch_outcome(struct sim *sim, const struct sim_op *op)
{
    const struct sim_pool_record *record = record_of(sim, sim->keys[op->key_index].sequence->shard);
    if (!record)
        return;
    sim->report->maps.pool_op_count++;
    sim->report->maps.refused_op_count += op->error == AREG_EINVAL;
    const bool has_result = op->error == AREG_OK || op->error == AREG_ENOTFOUND || op->error == AREG_ESTALE;
    if (has_result && op->start_ns > record->freed_ns && !sim->maps.has_removed_host_run)
        broken(sim, "P5", "%s: an operation ended with %s in pool %s, whose name was free when it began",
               sim->keys[op->key_index].text, error_name(op->error), record->pool.name);
}

/* ---------------------------------------------------------------- after the faults */

/* A client with an old map may first find a deleted pool of this name. A read there makes it fetch a later map. */
void pools_turn_to(struct sim *sim, uint32_t client_index, uint32_t key_index)
{
    const uint32_t shard = sim->keys[key_index].sequence->shard;
    for (unsigned i = 0; i < 2 && !sim->is_broken && bound_record(sim, client_index) != record_of(sim, shard); i++) {
        if (i > 0 && bound_record(sim, client_index))
            sim_do(sim, client_index, CLIENT_GET, bound_record(sim, client_index)->key_first);
        pools_use(sim, client_index, shard_is_genesis(shard) ? NULL : pools_name(sim, shard));
        sim_await_ends(sim, "finding a pool");
    }
    if (bound_record(sim, client_index) != record_of(sim, shard))
        broken(sim, "liveness", "c%u does not find the pool of %s", client_index + 1, sim->keys[key_index].text);
}

static void use_register(struct sim *sim, uint32_t client_index, uint32_t key_index)
{
    pools_turn_to(sim, client_index, key_index);
    enum areg_error error = sim_do(sim, client_index, CLIENT_GET, key_index)->error;
    if (error == AREG_ENOTFOUND)
        error = AREG_OK;
    if (error == AREG_OK && access_allows(sim, client_index, CLIENT_PUT, key_index))
        error = sim_do(sim, client_index, CLIENT_PUT, key_index)->error;
    if (error != AREG_OK)
        broken(sim, "liveness", "%s cannot be read and written after the faults ended: %s", sim->keys[key_index].text,
               error_name(error));
}

void pools_use_all(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->options.client_count && !sim->is_broken; i++) {
        if (bound_record(sim, i))
            sim_do(sim, i, CLIENT_PUT, bound_record(sim, i)->key_first);
        for (uint32_t j = sim->options.key_count; j < sim->key_count && !sim->is_broken; j++)
            if (!sim->keys[j].has_intents && !sim->keys[j].sequence->is_dropped && access_allows(sim, i, CLIENT_GET, j))
                use_register(sim, i, j);
        pools_turn_to(sim, i, 0);
    }
}
