/*
 * The map's register, and the earlier maps beside it. A map is kept among the earlier ones before it is replaced, so
 * that a writer can always find out whether its map has taken effect.
 */
#include "client/map/inside.h"

#include "core/base/minmax.h"

#include <inttypes.h>
#include <stdio.h>

static then_fn keep_held, put_next;

static uint64_t serial_of(const struct map *map)
{
    return map ? map->serial : 0;
}

static bool is_next(const struct map_job *job, const struct map *map)
{
    return map && slice_equal(map->encoded, job->next->encoded);
}

void register_get(struct map_job *job, then_fn *then)
{
    snprintf(job->key, sizeof job->key, MAP_KEY);
    job_begin(job, STAGE_GET, NULL, then);
}

static void hold(struct map_job *job, struct map *map)
{
    map_set(&job->held, map);
    map_set(&job->result.map, map);
    job->held_tag = job->got_tag;
}

void register_get_earlier(struct map_job *job, uint64_t serial, then_fn *then)
{
    snprintf(job->key, sizeof job->key, "earlier/%" PRIu64, serial % MAP_EARLIER_COUNT);
    job_begin(job, STAGE_GET, NULL, then);
}

/* ---------------------------------------------------------------- writing */

static void conclude(struct map_job *job, bool is_written)
{
    job->is_uncertain = false;
    job->result.error = is_written ? AREG_OK : AREG_ESTALE;
    job->after_write(job);
}

static void after_reading_back(struct map_job *job)
{
    if (job_has_failed(job))
        return;
    if (serial_of(job->got) > job->next->serial)
        job_fail(job, AREG_EMAYBE, "too many maps have followed; see areg-reconfig history");
    else
        conclude(job, is_next(job, job->got));
}

/* The put has failed, or its outcome is unknown. Once the register has changed, the put can no longer take effect. */
static void settle(struct map_job *job)
{
    if (job_has_failed(job))
        return;
    const bool has_changed = !tag_equal(job->got_tag, job->held_tag);
    hold(job, job->got);
    if (job->is_uncertain && serial_of(job->held) > job->next->serial) {
        register_get_earlier(job, job->next->serial, after_reading_back);
    } else if (job->is_uncertain && !has_changed) {
        job_retry(job);
        put_next(job);
    } else {
        conclude(job, job->is_uncertain && is_next(job, job->held));
    }
}

static void after_put(struct map_job *job)
{
    job->is_uncertain |= job->result.error == AREG_EMAYBE;
    if (job->result.error == AREG_EMAYBE || job->result.error == AREG_ESTALE) {
        register_get(job, settle);
    } else if (!job_has_failed(job)) {
        hold(job, job->next);
        conclude(job, true);
    }
}

static void put_next(struct map_job *job)
{
    snprintf(job->key, sizeof job->key, MAP_KEY);
    job->got_tag = job->held_tag;
    job->is_blind = false;
    job_begin(job, STAGE_PUT, job->next, after_put);
}

static void after_keeping(struct map_job *job)
{
    if (job->result.error == AREG_ESTALE || job->result.error == AREG_EMAYBE) {
        job_retry(job);
        register_get_earlier(job, job->held->serial, keep_held);
    } else if (!job_has_failed(job)) {
        put_next(job);
    }
}

/* The place may have a later map, which a slow writer must leave there. If its value is lost, it is overwritten. */
static void keep_held(struct map_job *job)
{
    job->is_blind = job->result.error == AREG_ECORRUPT;
    if (!job->is_blind && job_has_failed(job))
        return;
    if (serial_of(job->got) >= job->held->serial)
        put_next(job);
    else
        job_begin(job, STAGE_PUT, job->held, after_keeping);
}

static void write_as(struct map_job *job, struct map *edited, uint64_t serial, then_fn *then)
{
    map_unref(job->next);
    job->next = edited;
    job->after_write = then;
    if (edited)
        edited->serial = serial;
    job->result.error = edited ? map_seal(edited, job->result.detail) : AREG_ENOMEM;
    if (job_has_failed(job))
        return;
    if (job->held)
        register_get_earlier(job, job->held->serial, keep_held);
    else
        put_next(job);
}

void register_write(struct map_job *job, struct map *edited, then_fn *then)
{
    write_as(job, edited, serial_of(job->held) + 1, then);
}

/* ---------------------------------------------------------------- reading */

static void after_raising(struct map_job *job)
{
    if (job->result.error == AREG_OK)
        job->options.is_forced = false;
    job_retry(job);
    register_read(job, job->after_read);
}

/* Write the newest copy under a larger number. If it lacks later edits, it may lack pools, and that needs force. */
static void raise_serial(struct map_job *job)
{
    struct map *latest = client_map(job->client);
    if (latest->serial > job->subject->serial) {
        job_begin(job, STAGE_VISIT, latest, raise_serial); /* It may have further hosts. */
    } else if (job->options.is_forced) {
        struct map *raised = map_copy(latest);
        if (raised)
            raised->next_pool_number += FORCED_POOL_LEAP;
        write_as(job, raised, u64_max(job->serial_seen, latest->serial) + FORCED_SERIAL_LEAP, after_raising);
    } else if (latest->serial >= job->serial_seen) {
        write_as(job, map_copy(latest), latest->serial + 1, after_raising);
    } else if (job->retry_count == 0) {
        job_retry(job);
        register_read(job, job->after_read); /* Another admin may just have raised it. */
    } else {
        job_fail(job, AREG_EUNAVAIL,
                 "the map has gone back: a host has seen map %" PRIu64 ", but the newest copy is map %" PRIu64
                 ". Start the hosts that are down; to give up the later edits, run: areg-reconfig rescue --force",
                 job->serial_seen, latest->serial);
    }
}

static void after_get(struct map_job *job)
{
    if (job_has_failed(job))
        return;
    hold(job, job->got);
    struct map *copy = client_map(job->client);
    struct map *newest = !job->held || copy->serial > job->held->serial ? copy : job->held;
    const bool is_behind = serial_of(job->held) < job->serial_seen;
    const bool may_write = job->options.may_write || job->options.goal != MAP_READ;
    if (is_behind && !job->has_shard) {
        job_fail(job, AREG_EUNAVAIL, "the cluster has a map, but no host that answers has its configuration");
    } else if (job->has_shard && (job->options.is_forced || (is_behind && may_write))) {
        job_begin(job, STAGE_VISIT, newest, raise_serial);
    } else {
        map_set(&job->result.map, is_behind || !job->held ? newest : job->held);
        job->after_read(job);
    }
}

/* Every copy comes from the register. So the read must find the copy that the client has now, or a later map. */
void register_read(struct map_job *job, then_fn *then)
{
    job->serial_seen = u64_max(job->serial_seen, serial_of(client_map(job->client)));
    job->after_read = then;
    register_get(job, after_get);
}
