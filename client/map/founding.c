/*
 * The founding (docs/internals/map.md, "Founding"). Each turn reads the register, and takes the first step that is
 * missing, so any admin continues the founding of any other:
 *
 *   no shard:  JOIN --> VOTE --> FINALIZE       an empty register:  FINALIZE --> map 1       map 1:  SWEEP --> map 2
 */
#include "client/map/inside.h"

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

struct taking {
    const struct map_job *job;
    struct map *map;
    uint32_t weight;                  /* of hosts that the draft lacks */
    uint64_t time_ns[HOST_COUNT_MAX]; /* of the configuration that a host's address comes from */
};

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

/* An interrupted command may have changed only some shards of a pool. The latest change is to be completed. */
static enum areg_error find_latest(const struct map_job *job, const struct pool *pool, struct config *latest)
{
    for (uint32_t i = 0; i < pool->shard_count; i++) {
        struct config config;
        const enum areg_error error = config_decode(job_config(job, pool->shard_first + i), &config);
        if (error != AREG_OK)
            return error;
        if (i == 0 || (config.is_decided != latest->is_decided ? config.is_decided : config.time_ns > latest->time_ns))
            *latest = config;
    }
    return AREG_OK;
}

static enum areg_error take_pool(struct taking *taking, struct map_pool *entry)
{
    struct pool *pool = &entry->pool;
    struct config latest = {0};
    entry->shards = calloc(pool->shard_count, sizeof *entry->shards);
    enum areg_error error = entry->shards ? find_latest(taking->job, pool, &latest) : AREG_ENOMEM;
    pool->code = latest.code;
    pool->delta = latest.delta;
    pool->is_decided = latest.is_decided;
    for (uint32_t i = 0; i < pool->shard_count && error == AREG_OK; i++) {
        struct config config;
        error = config_decode(job_config(taking->job, pool->shard_first + i), &config);
        const struct config *wanted = config.member_count == latest.member_count ? &config : &latest;
        for (unsigned j = 0; error == AREG_OK && j < wanted->member_count; j++) {
            const int position = take_member(taking, wanted, &wanted->members[j]);
            if (position < 0)
                return AREG_EINVAL;
            entry->shards[i].members[j] = (uint8_t)position;
            if (!entry->is_on_all)
                host_set_add(&entry->on, (unsigned)position);
        }
    }
    return error;
}

/* The map that wants the configurations that the sweep has found. */
static enum areg_error take_configs(const struct map_job *job, struct map *map)
{
    const struct map_pool own = {
        .pool = {.name = MAP_POOL_NAME, .shard_first = MAP_SHARD, .shard_count = 1},
        .state = POOL_READY,
        .is_on_all = true,
    };
    struct taking taking = {.job = job, .map = map};
    uint64_t weight_sum = 0;
    for (unsigned i = 0; i < map->host_count; i++)
        weight_sum += map->hosts[i].weight;
    taking.weight = weight_sum > map->host_count ? (uint32_t)(weight_sum / map->host_count) : 1;
    enum areg_error error = map_add_pool(map, &own) ? AREG_OK : AREG_EINVAL;
    for (unsigned i = 0; i < map->pool_count && error == AREG_OK; i++)
        error = take_pool(&taking, &map->pools[i]);
    return error;
}

/* ---------------------------------------------------------------- steps */

/* Another admin is ahead. */
static bool is_overtaken(struct map_job *job, struct client *client)
{
    if (job->result.error != AREG_ESTALE)
        return false;
    if (job->later_serial > 1 && job->later_serial > job->serial_seen && job->held)
        job->serial_seen = job->later_serial;
    if (job_may_retry(job))
        founding_begin(job, client);
    return true;
}

static void after_second_map(struct map_job *job, struct client *client)
{
    if (is_overtaken(job, client))
        return;
    job->result.is_written = true;
    goal_announce(job);
}

static void write_second_map(struct map_job *job, struct client *client)
{
    if (is_overtaken(job, client) || job_has_failed(job))
        return;
    struct map *map = first_map(job->draft ? job->draft : job->held);
    const enum areg_error error = map ? take_configs(job, map) : AREG_ENOMEM;
    if (error == AREG_OK) {
        map->next_pool_number = job->held->next_pool_number;
        register_write(job, map, after_second_map);
        return;
    }
    map_unref(map);
    job_fail(job, error, error == AREG_EINVAL ? "the configurations name more than %d hosts" : "", HOST_COUNT_MAX);
}

static void sweep(struct map_job *job)
{
    if (!job_reserve_shards(job, MAP_SHARD_COUNT_MAX + 1))
        return;
    job->shards[job->shard_count++] = MAP_SHARD;
    for (unsigned i = 0; i < job->held->pool_count; i++)
        job_add_shards(job, &job->held->pools[i].pool);
    map_set(&job->subject, job->held);
    job_begin(job, STAGE_SWEEP, write_second_map);
}

static void after_first_map(struct map_job *job, struct client *client)
{
    if (!is_overtaken(job, client))
        founding_begin(job, client);
}

static void write_first_map(struct map_job *job, struct client *client)
{
    if (!job_has_failed(job))
        register_write(job, first_map(job->draft ? job->draft : client_map(client)), after_first_map);
}

static void finalize(struct map_job *job, struct client *client)
{
    if (is_overtaken(job, client) || job_has_failed(job))
        return;
    if (job_config(job, MAP_SHARD).bytes > 0)
        job_begin(job, STAGE_FINALIZE, write_first_map);
    else
        job_fail(job, AREG_ENOTFOUND, "no founding has begun");
}

static void vote(struct map_job *job, struct client *client)
{
    if (PLANTED(PLANT_FOUND_UNDECIDED))
        finalize(job, client);
    else if (!is_overtaken(job, client) && !job_has_failed(job))
        job_begin(job, STAGE_VOTE, finalize);
}

static void take_next_step(struct map_job *job, struct client *client)
{
    (void)client;
    if (job->held && map_is_founded(job->held)) {
        job_end(job, AREG_OK);
        return;
    }
    if (job->held) {
        sweep(job);
        return;
    }
    if (!job_reserve_shards(job, 1))
        return;
    job->shards[job->shard_count++] = MAP_SHARD;
    struct slice *own = shard_table_find(&job->configs, MAP_SHARD);
    if (own)
        slice_unref(own); /* It may have lost the vote. */
    map_set(&job->subject, job->draft);
    /* Before there is a map, a majority must be able to name its shard. */
    if (job->has_shard)
        job_begin(job, STAGE_FINALIZE, write_first_map);
    else if (job->draft)
        job_begin(job, STAGE_JOIN, vote);
    else
        job_begin(job, STAGE_VOTE, finalize);
}

void founding_begin(struct map_job *job, struct client *client)
{
    if (job->draft)
        job->draft->serial = 0;
    register_read(job, client, take_next_step);
}
