/*
 * The founding (docs/internals/map.md, "Founding"). Each turn reads the register, and takes the first step that is
 * missing, so any admin continues the founding of any other:
 *
 *   no shard:  JOIN --> VOTE --> FINALIZE       an empty register:  FINALIZE --> map 1       map 1:  SWEEP --> map 2
 */
#include "client/map/inside.h"

#include "core/base/check.h"
#include "core/plant.h"

#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- maps 1 and 2 */

/* A copy that wants no members. */
static struct map *first_map(const struct map *draft)
{
    struct map *map = map_copy(draft);
    for (unsigned i = map ? map->pool_count : 0; i-- > 0;) {
        free(map->pools[i].shards);
        map->pools[i].shards = NULL;
        if (map->pools[i].pool.shard_first == MAP_SHARD)
            map_remove_pool(map, i);
    }
    return map;
}

/* Map 2, while it is made from the configurations that the sweep has found. */
struct taking {
    struct map *map;
    uint32_t weight;                  /* of hosts that the draft lacks */
    uint64_t time_ns[HOST_COUNT_MAX]; /* of the configuration that a host's address comes from */
};

static struct config swept_config(const struct map_job *job, uint32_t shard)
{
    struct config config;
    /* The engine returns only descriptors that can be decoded. */
    CHECK(config_decode(*(const struct slice *)shard_table_find(&job->shards, shard), &config) == AREG_OK);
    return config;
}

/* Returns the member's position; -1: there are too many hosts. The latest configuration has the right address. */
static int take_member(struct taking *taking, const struct config *config, const struct member *member)
{
    struct map *map = taking->map;
    int position = map_host_index(map, &member->id);
    if (position < 0 && map->host_count < HOST_COUNT_MAX) {
        position = map->host_count++;
        map->hosts[position] = (struct map_host){.id = member->id, .weight = taking->weight};
    }
    if (position < 0 || config->time_ns < taking->time_ns[position])
        return position;
    struct map_host *host = &map->hosts[position];
    taking->time_ns[position] = config->time_ns;
    memcpy(host->address, member->address, sizeof host->address);
    if (member->incarnation != 0)
        host->incarnation = member->incarnation;
    return position;
}

/* An interrupted command may have changed only some shards of a pool. The map wants the latest change for all. */
static enum areg_error take_pool(const struct map_job *job, struct taking *taking, struct map_pool *entry)
{
    struct pool *pool = &entry->pool;
    struct config latest = swept_config(job, pool->shard_first);
    for (uint32_t i = 1; i < pool->shard_count; i++) {
        const struct config config = swept_config(job, pool->shard_first + i);
        if (config.kind != latest.kind ? config.kind > latest.kind : config.time_ns > latest.time_ns)
            latest = config;
    }
    pool->code = latest.code;
    pool->delta = latest.delta;
    pool->kind = latest.kind;
    entry->shards = calloc(pool->shard_count, sizeof *entry->shards);
    for (uint32_t i = 0; entry->shards && i < pool->shard_count; i++) {
        const struct config config = swept_config(job, pool->shard_first + i);
        const struct config *wanted = config.member_count == latest.member_count ? &config : &latest;
        for (unsigned j = 0; j < wanted->member_count; j++) {
            const int position = take_member(taking, wanted, &wanted->members[j]);
            if (position < 0)
                return AREG_EINVAL;
            entry->shards[i].members[j] = (uint8_t)position;
            if (!entry->is_on_all)
                host_set_add(&entry->on, (unsigned)position);
        }
    }
    return entry->shards ? AREG_OK : AREG_ENOMEM;
}

static enum areg_error take_configs(const struct map_job *job, struct map *map)
{
    const struct map_pool own = {.pool = {.name = MAP_POOL_NAME, .shard_first = MAP_SHARD, .shard_count = 1},
                                 .state = POOL_READY,
                                 .is_on_all = true};
    struct taking taking = {.map = map};
    uint64_t weight_sum = 0;
    for (unsigned i = 0; i < map->host_count; i++)
        weight_sum += map->hosts[i].weight;
    taking.weight = weight_sum > map->host_count ? (uint32_t)(weight_sum / map->host_count) : 1;
    map->next_pool_number = job->held->next_pool_number;
    enum areg_error error = map_add_pool(map, &own) ? AREG_OK : AREG_EINVAL;
    for (unsigned i = 0; i < map->pool_count && error == AREG_OK; i++)
        error = take_pool(job, &taking, &map->pools[i]);
    return error;
}

/* ---------------------------------------------------------------- steps */

/* Whether the stage has succeeded. If another admin was faster, the founding begins a new turn. */
static bool goes_on(struct map_job *job)
{
    if (job->result.error != AREG_ESTALE)
        return !job_has_failed(job);
    if (job->later_serial > 1 && job->later_serial > job->serial_seen && job->held)
        job->serial_seen = job->later_serial;
    job_retry(job);
    founding_begin(job);
    return false;
}

static void after_second_map(struct map_job *job)
{
    job->result.is_written = goes_on(job);
    if (job->result.is_written)
        job_begin(job, STAGE_VISIT, job->held, job_end);
}

static void write_second_map(struct map_job *job)
{
    if (!goes_on(job))
        return;
    struct map *map = first_map(job->draft ? job->draft : job->held);
    const enum areg_error error = map ? take_configs(job, map) : AREG_ENOMEM;
    if (error == AREG_OK) {
        register_write(job, map, after_second_map);
        return;
    }
    map_unref(map);
    if (error == AREG_EINVAL)
        job_fail(job, error, "the configurations name more than %d hosts", HOST_COUNT_MAX);
    else
        job_fail(job, error, "%s", "");
}

static void write_first_map(struct map_job *job)
{
    if (!job_has_failed(job))
        register_write(job, first_map(job->draft ? job->draft : client_map(job->client)), founding_begin);
}

static void finalize(struct map_job *job)
{
    if (!goes_on(job))
        return;
    if (((const struct slice *)shard_table_find(&job->shards, MAP_SHARD))->bytes > 0)
        job_begin(job, STAGE_FINALIZE, NULL, write_first_map);
    else
        job_fail(job, AREG_ENOTFOUND, "no founding has begun");
}

static void vote(struct map_job *job)
{
    if (PLANTED(PLANT_FOUND_UNDECIDED))
        finalize(job);
    else if (goes_on(job))
        job_begin(job, STAGE_VOTE, NULL, finalize);
}

static void take_next_step(struct map_job *job)
{
    job_add_shards(job, MAP_SHARD, 1); /* This forgets a c0 that has lost the vote. */
    if (job->held && map_is_founded(job->held)) {
        job_end(job);
    } else if (job->held) {
        for (const struct map_pool *pool = job->held->pools; pool < job->held->pools + job->held->pool_count; pool++)
            job_add_shards(job, pool->pool.shard_first, pool->pool.shard_count);
        job_begin(job, STAGE_SWEEP, job->held, write_second_map);
    } else if (job->has_shard) { /* Before there is a map, a majority must be able to name its shard. */
        job_begin(job, STAGE_FINALIZE, NULL, write_first_map);
    } else if (job->draft) {
        job->draft->serial = 0;
        job_begin(job, STAGE_JOIN, job->draft, vote);
    } else {
        job_begin(job, STAGE_VOTE, NULL, finalize);
    }
}

void founding_begin(struct map_job *job)
{
    register_read(job, take_next_step);
}
