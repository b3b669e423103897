/*
 * The map's register, and the earlier maps beside it. A map is kept among the earlier ones before it is replaced, so
 * that a writer can always find out whether its map has taken effect.
 */
#include "client/map/inside.h"

#include "core/minmax.h"

#include <inttypes.h>
#include <stdio.h>

/* Hosts that are off during a forced rescue may have later maps. Their numbers must not be used again (P1). */
enum { FORCED_SERIAL_LEAP = 1 << 20, FORCED_POOL_LEAP = 1 << 10 };

static then_fn keep_held, put_next, after_put;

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
    job_begin(job, STAGE_GET, then);
}

static void hold(struct map_job *job, struct map *map)
{
    map_set(&job->held, map);
    map_set(&job->result.map, map);
    job->held_tag = job->got_tag;
}

void register_read_earlier(struct map_job *job, uint64_t serial, then_fn *then)
{
    snprintf(job->key, sizeof job->key, "earlier/%" PRIu64, serial % MAP_EARLIER_COUNT);
    job_begin(job, STAGE_GET, then);
}

/* ---------------------------------------------------------------- writing */

static void conclude(struct map_job *job, struct client *client, enum areg_error error)
{
    job->is_uncertain = false;
    job->result.error = error;
    snprintf(job->result.detail, sizeof job->result.detail, "another admin has changed the map");
    job->after_write(job, client);
}

static void after_reading_back(struct map_job *job, struct client *client)
{
    if (job_has_failed(job))
        return;
    if (serial_of(job->got) > job->next->serial)
        job_fail(job, AREG_EMAYBE, "too many maps have followed; see areg-reconfig history");
    else
        conclude(job, client, is_next(job, job->got) ? AREG_OK : AREG_ESTALE);
}

/* The put has failed, or its outcome is unknown. Once the register has changed, it can no longer take effect. */
static void settle(struct map_job *job, struct client *client)
{
    if (job_has_failed(job))
        return;
    const bool has_changed = !tag_equal(job->got_tag, job->held_tag);
    hold(job, job->got);
    if (!job->is_uncertain)
        conclude(job, client, AREG_ESTALE);
    else if (serial_of(job->held) > job->next->serial)
        register_read_earlier(job, job->next->serial, after_reading_back);
    else if (has_changed)
        conclude(job, client, is_next(job, job->held) ? AREG_OK : AREG_ESTALE);
    else if (job_may_retry(job))
        put_next(job, client);
}

static void after_put(struct map_job *job, struct client *client)
{
    const enum areg_error error = job->result.error;
    job->is_uncertain |= error == AREG_EMAYBE;
    if (error == AREG_EMAYBE || error == AREG_ESTALE) {
        register_get(job, settle);
    } else if (!job_has_failed(job)) {
        hold(job, job->next);
        conclude(job, client, AREG_OK);
    }
}

static void put_next(struct map_job *job, struct client *client)
{
    (void)client;
    snprintf(job->key, sizeof job->key, MAP_KEY);
    map_set(&job->value, job->next);
    job->got_tag = job->held_tag;
    job->is_blind = false;
    job_begin(job, STAGE_PUT, after_put);
}

static void after_keeping(struct map_job *job, struct client *client)
{
    if (job->result.error != AREG_ESTALE && job->result.error != AREG_EMAYBE) {
        if (!job_has_failed(job))
            put_next(job, client);
    } else if (job_may_retry(job)) {
        register_read_earlier(job, job->held->serial, keep_held);
    }
}

/* A slow writer must not replace a later map here. A lost one must not keep the map from being edited. */
static void keep_held(struct map_job *job, struct client *client)
{
    job->is_blind = job->result.error == AREG_ECORRUPT;
    if (!job->is_blind && job_has_failed(job))
        return;
    map_set(&job->value, job->held);
    if (serial_of(job->got) >= job->held->serial)
        put_next(job, client);
    else
        job_begin(job, STAGE_PUT, after_keeping);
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
        register_read_earlier(job, job->held->serial, keep_held);
    else
        put_next(job, NULL);
}

void register_write(struct map_job *job, struct map *edited, then_fn *then)
{
    write_as(job, edited, serial_of(job->held) + 1, then);
}

/* ---------------------------------------------------------------- reading */

static void after_raising(struct map_job *job, struct client *client)
{
    if (job->result.error == AREG_OK)
        job->options.is_forced = false;
    if (job_may_retry(job))
        register_read(job, client, job->after_read);
}

/* A map that lacks later edits may lack pools, so only force writes one. */
static void raise_serial(struct map_job *job, struct client *client)
{
    struct map *latest = client_map(client);
    if (latest->serial > job->subject->serial) {
        map_set(&job->subject, latest); /* It may have further hosts. */
        job_begin(job, STAGE_VISIT, raise_serial);
    } else if (job->options.is_forced) {
        struct map *raised = map_copy(latest);
        if (raised)
            raised->next_pool_number += FORCED_POOL_LEAP;
        write_as(job, raised, u64_max(job->serial_seen, latest->serial) + FORCED_SERIAL_LEAP, after_raising);
    } else if (latest->serial >= job->serial_seen) {
        write_as(job, map_copy(latest), latest->serial + 1, after_raising);
    } else if (job->retry_count == 0 && job_may_retry(job)) {
        register_read(job, client, job->after_read); /* Another admin may just have raised it. */
    } else {
        job_fail(job, AREG_EUNAVAIL,
                 "the map has gone back: a host has seen map %" PRIu64 ", but the latest copy is map %" PRIu64
                 ". Start the hosts that are down; to give up the later edits, run: areg-reconfig rescue --force",
                 job->serial_seen, latest->serial);
    }
}

static void after_get(struct map_job *job, struct client *client)
{
    if (job_has_failed(job))
        return;
    hold(job, job->got);
    const bool is_behind = serial_of(job->held) < job->serial_seen;
    const bool may_write = job->options.may_write || job->options.goal != MAP_READ;
    if (is_behind && !job->has_shard) {
        job_fail(job, AREG_EUNAVAIL, "the cluster has a map, but no host that answers has its configuration");
    } else if (job->has_shard && (job->options.is_forced || (is_behind && may_write))) {
        const bool is_copy_later = client_map(client)->serial > serial_of(job->held);
        map_set(&job->subject, is_copy_later || !job->held ? client_map(client) : job->held);
        job_begin(job, STAGE_VISIT, raise_serial);
    } else {
        if (!job->held || (is_behind && client_map(client)->serial > job->held->serial))
            map_set(&job->result.map, client_map(client));
        job->after_read(job, client);
    }
}

/* Every number that was seen before the read began comes from the register, so the read must find it, or a later one.
 */
void register_read(struct map_job *job, struct client *client, then_fn *then)
{
    job->serial_seen = u64_max(job->serial_seen, serial_of(client_map(client)));
    job->after_read = then;
    register_get(job, after_get);
}
