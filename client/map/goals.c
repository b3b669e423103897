/* The goals of a job, as chains of stages. The founding has its own file. */
#include "client/map/inside.h"

#include "core/base/minmax.h"
#include "core/plant.h"

#include <inttypes.h>
#include <string.h>

/* ---------------------------------------------------------------- creating a pool */

static then_fn publish, write_draft;

static const struct map_pool *reservation_of(const struct map *map)
{
    return &map->pools[map->pool_count - 1];
}

/* A member of the new pool that is leaving, or has left. Its removal sweeps only pools that are ready (P3). */
static const struct host_id *leaving_member(const struct map *reserved, const struct map *present)
{
    const struct map_pool *pool = reservation_of(reserved);
    struct host_set members = {0};
    for (unsigned i = 0; i < pool->pool.shard_count; i++)
        for (unsigned j = 0; j < pool->pool.code.n; j++)
            host_set_add(&members, pool->shards[i].members[j]);
    for (unsigned i = 0; i < reserved->host_count; i++) {
        const int position = map_host_index(present, &reserved->hosts[i].id);
        if (host_set_has(&members, i) && (position < 0 || present->hosts[position].is_leaving))
            return &reserved->hosts[i].id;
    }
    return NULL;
}

static void after_publishing(struct map_job *job)
{
    if (job->result.error == AREG_OK) {
        job_begin(job, STAGE_VISIT, job->held, job_end);
        return;
    }
    job_retry(job);
    register_read(job, publish);
}

static void fail_unreserved(struct map_job *job)
{
    job_fail(job, AREG_ESTALE, "another admin has created or deleted pool %s at the same time",
             reservation_of(job->draft)->pool.name);
}

static void publish(struct map_job *job)
{
    const struct pool *reserved = &reservation_of(job->draft)->pool;
    const struct map *present = job->result.map;
    const struct map_pool *pool = PLANTED(PLANT_POOL_PUBLISH_BLIND) ? map_pool_named(present, reserved->name)
                                                                    : map_pool_of_shard(present, reserved->shard_first);
    const struct host_id *leaving = leaving_member(job->draft, present);
    if (!pool || pool->state != POOL_CREATING) {
        fail_unreserved(job);
    } else if (leaving) {
        job_fail(job, AREG_ESTALE, "host %s was removed while pool %s was created; create the pool again",
                 leaving->text, reserved->name);
    } else {
        struct map *ready = map_copy(present);
        if (ready) {
            ready->pools[pool - present->pools].state = POOL_READY;
            ready->time_ns = job->draft->time_ns;
            memcpy(ready->author, job->draft->author, sizeof ready->author);
            memcpy(ready->reason, job->draft->reason, sizeof ready->reason);
        }
        register_write(job, ready, after_publishing);
    }
}

static void explain_refusal(struct map_job *job)
{
    job->result.error = AREG_EINVAL;
    if (job->got && map_has_dropped(job->got, job->shards.entries[0].shard))
        fail_unreserved(job);
    else
        job_end(job);
}

/* After JOIN, and again after FINALIZE. Hosts also refuse a pool whose reservation was replaced. */
static void go_on_creating(struct map_job *job)
{
    if (job->result.error == AREG_EINVAL)
        register_get(job, explain_refusal);
    else if (!job_has_failed(job) && job->stage == STAGE_JOIN)
        job_begin(job, STAGE_FINALIZE, NULL, go_on_creating);
    else
        register_read(job, job->result.is_written ? publish : write_draft);
}

static void create_shards(struct map_job *job)
{
    const struct pool *pool = &reservation_of(job->draft)->pool;
    job_add_shards(job, pool->shard_first, pool->shard_count);
    job_begin(job, STAGE_JOIN, job->draft, go_on_creating);
}

/* ---------------------------------------------------------------- editing */

static void after_writing(struct map_job *job)
{
    job->result.is_written = job->result.error == AREG_OK;
    map_set(&job->draft, job->next);
    if (!job->result.is_written)
        job_fail(job, AREG_ESTALE, "another admin has changed the map");
    else if (job->options.goal == MAP_WRITE)
        job_begin(job, STAGE_VISIT, job->held, job_end);
    else if (PLANTED(PLANT_POOL_NUMBER_LATE))
        register_read(job, publish);
    else
        create_shards(job);
}

static void write_draft(struct map_job *job)
{
    if (!job->held || !map_is_founded(job->held))
        job_fail(job, AREG_EINVAL, "the map is not founded yet");
    else if (!slice_equal(job->held->encoded, job->options.base->encoded))
        job_fail(job, AREG_ESTALE, "another admin has changed the map");
    else
        register_write(job, map_copy(job->draft), after_writing);
}

static void begin_creating(struct map_job *job)
{
    const struct map_pool *pool = reservation_of(job->draft);
    if (pool->state != POOL_CREATING || !pool->shards ||
        shard_pool_number(pool->pool.shard_first) < job->options.base->next_pool_number)
        job_fail(job, AREG_EINVAL, "the edit reserves no pool");
    else if (PLANTED(PLANT_POOL_NUMBER_LATE))
        create_shards(job);
    else
        register_read(job, write_draft);
}

/* ---------------------------------------------------------------- creating lost shards anew */

/* After JOIN, and again after FINALIZE. */
static void go_on_recreating(struct map_job *job)
{
    if (!job_has_failed(job) && job->stage == STAGE_JOIN)
        job_begin(job, STAGE_FINALIZE, NULL, go_on_recreating);
    else
        register_read(job, job_end);
}

/* The members store the raised number when they join, so a repeated rescue takes a larger index. */
static void begin_recreating(struct map_job *job)
{
    job->options.is_forced = true;
    job->draft->serial = u64_max(job->options.serial, job->draft->serial) + FORCED_SERIAL_LEAP;
    job->serial_seen = job->draft->serial;
    job_begin(job, STAGE_JOIN, job->draft, go_on_recreating);
}

/* ---------------------------------------------------------------- beginning */

static void after_reading_earlier(struct map_job *job)
{
    struct map *const present = client_map(job->client);
    struct map *found = job->options.serial < present->serial ? job->got : present;
    if (job_has_failed(job))
        return;
    if (!found || found->serial > job->options.serial || job->options.serial > present->serial) {
        job_fail(job, AREG_ENOTFOUND, "map %" PRIu64 " is not kept", job->options.serial);
        return;
    }
    map_set(&job->result.map, found);
    job_end(job);
}

static void after_reading(struct map_job *job)
{
    if (job->options.spreads && job->held && map_is_founded(job->held))
        job_begin(job, STAGE_VISIT, job->held, job_end);
    else
        job_end(job);
}

void goal_begin(struct map_job *job)
{
    switch (job->options.goal) {
    case MAP_READ:
        /* A refusal with the number 1 may stand for a founding that has not written a map yet. */
        job->serial_seen = job->options.serial > 1 ? job->options.serial : 0;
        register_read(job, after_reading);
        break;
    case MAP_READ_EARLIER:
        register_get_earlier(job, job->options.serial, after_reading_earlier);
        break;
    case MAP_FOUND:
        founding_begin(job);
        break;
    case MAP_WRITE:
        register_read(job, write_draft);
        break;
    case MAP_CREATE_POOL:
        begin_creating(job);
        break;
    case MAP_RECREATE:
        begin_recreating(job);
        break;
    }
}
