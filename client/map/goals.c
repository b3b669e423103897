/* The goals of a job, as chains of stages. The founding has its own file. */
#include "client/map/inside.h"

#include "core/minmax.h"
#include "core/plant.h"

#include <inttypes.h>
#include <string.h>

/* How long a new map waits for a host. The others fetch it later. */
#define ANNOUNCE_NS UINT64_C(1000000000)

static void end(struct map_job *job, struct client *client)
{
    (void)client;
    job_end(job, job->result.error);
}

static void end_announcing(struct map_job *job, struct client *client)
{
    (void)client;
    job_end(job, AREG_OK);
}

void goal_announce(struct map_job *job)
{
    map_set(&job->subject, job->result.map);
    job_begin(job, STAGE_VISIT, end_announcing);
    job->patience_ns = u64_min(job->patience_ns, ANNOUNCE_NS);
}

/* ---------------------------------------------------------------- creating a pool */

static then_fn publish, write_draft;

static const struct map_pool *reservation_of(const struct map *map)
{
    return &map->pools[map->pool_count - 1];
}

/* A member of some c0 that leaves, or has left. Its removal does not sweep a pool that is not ready (P3). */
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

static void after_publishing(struct map_job *job, struct client *client)
{
    if (job->result.error == AREG_OK)
        goal_announce(job);
    else if (job_may_retry(job))
        register_read(job, client, publish);
}

static void fail_unreserved(struct map_job *job)
{
    job_fail(job, AREG_ESTALE, "another admin has created or deleted pool %s at the same time",
             reservation_of(job->draft)->pool.name);
}

static void publish(struct map_job *job, struct client *client)
{
    (void)client;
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

static void explain_refusal(struct map_job *job, struct client *client)
{
    (void)client;
    if (job->got && map_has_dropped(job->got, job->shards[0]))
        fail_unreserved(job);
    else
        job_end(job, AREG_EINVAL);
}

/* Hosts also refuse a pool whose reservation was replaced. */
static bool has_creation_failed(struct map_job *job)
{
    if (job->result.error != AREG_EINVAL)
        return job_has_failed(job);
    register_get(job, explain_refusal);
    return true;
}

static void after_finalizing(struct map_job *job, struct client *client)
{
    if (!has_creation_failed(job))
        register_read(job, client, job->result.is_written ? publish : write_draft);
}

static void after_joining(struct map_job *job, struct client *client)
{
    (void)client;
    if (!has_creation_failed(job))
        job_begin(job, STAGE_FINALIZE, after_finalizing);
}

static void create_shards(struct map_job *job)
{
    const struct pool *pool = &reservation_of(job->draft)->pool;
    if (!job_reserve_shards(job, pool->shard_count))
        return;
    job_add_shards(job, pool);
    map_set(&job->subject, job->draft);
    job_begin(job, STAGE_JOIN, after_joining);
}

/* ---------------------------------------------------------------- editing */

static void after_writing(struct map_job *job, struct client *client)
{
    if (job_has_failed(job))
        return;
    job->result.is_written = true;
    map_set(&job->draft, job->next);
    if (job->options.goal == MAP_WRITE)
        goal_announce(job);
    else if (PLANTED(PLANT_POOL_NUMBER_LATE))
        register_read(job, client, publish);
    else
        create_shards(job);
}

static void write_draft(struct map_job *job, struct client *client)
{
    (void)client;
    if (!job->held || !map_is_founded(job->held))
        job_fail(job, AREG_EINVAL, "the map is not founded yet");
    else if (!slice_equal(job->held->encoded, job->options.base->encoded))
        job_fail(job, AREG_ESTALE, "another admin has changed the map");
    else
        register_write(job, map_copy(job->draft), after_writing);
}

static void begin_creating(struct map_job *job, struct client *client)
{
    const struct map_pool *pool = reservation_of(job->draft);
    if (pool->state != POOL_CREATING || !pool->shards ||
        shard_pool_number(pool->pool.shard_first) != job->options.base->next_pool_number)
        job_fail(job, AREG_EINVAL, "the edit reserves no pool");
    else if (PLANTED(PLANT_POOL_NUMBER_LATE))
        create_shards(job);
    else
        register_read(job, client, write_draft);
}

/* ---------------------------------------------------------------- beginning */

static void after_reading_earlier(struct map_job *job, struct client *client)
{
    if (job_has_failed(job))
        return;
    const uint64_t serial = job->options.serial;
    struct map *const present = client_map(client);
    if (job->got && job->got->serial == serial)
        map_set(&job->result.map, job->got);
    else if (present->serial == serial)
        map_set(&job->result.map, present);
    if (job->result.map)
        job_end(job, AREG_OK);
    else
        job_fail(job, AREG_ENOTFOUND, "map %" PRIu64 " is not kept", serial);
}

void goal_begin(struct map_job *job, struct client *client)
{
    map_set(&job->subject, job->options.base);
    switch (job->options.goal) {
    case MAP_READ:
        /* A refusal with the number 1 may stand for a founding that has not written a map yet. */
        job->serial_seen = job->options.serial > 1 ? job->options.serial : 0;
        register_read(job, client, end);
        break;
    case MAP_READ_EARLIER:
        register_read_earlier(job, job->options.serial, after_reading_earlier);
        break;
    case MAP_FOUND:
        founding_begin(job, client);
        break;
    case MAP_WRITE:
        register_read(job, client, write_draft);
        break;
    case MAP_CREATE_POOL:
        begin_creating(job, client);
        break;
    case MAP_SPREAD:
        job_begin(job, STAGE_VISIT, end);
        break;
    }
}
