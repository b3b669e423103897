#include "client/map/inside.h"

#include "core/minmax.h"
#include "core/plant.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The delay before a retry, and while the engine has no room. */
#define RETRY_NS UINT64_C(20000000)
/* Each retry follows another admin's success, so only a crowd of admins or a fault can use these up. */
enum { RETRY_COUNT_MAX = 64 };

void map_set(struct map **place, struct map *map)
{
    map_ref(map);
    map_unref(*place);
    *place = map;
}

/* ---------------------------------------------------------------- life */

struct map_job *map_job_create(const struct map_job_options *options)
{
    struct map_job *job = calloc(1, sizeof *job);
    if (!job)
        return NULL;
    job->options = *options;
    job->options.edited = NULL;
    map_ref(options->base);
    job->configs.slot_bytes = sizeof(struct slice);
    job->then = goal_begin;
    job->draft = options->edited ? map_copy(options->edited) : NULL;
    if (options->edited && !job->draft) {
        map_job_destroy(job, NULL, 0);
        return NULL;
    }
    return job;
}

void map_job_destroy(struct map_job *job, struct client *client, uint64_t now_ns)
{
    if (!job)
        return;
    for (unsigned i = 0; client && i < job->running_count; i++) {
        const enum areg_error error = client_cancel(client, now_ns, job->running[i].id);
        (void)error; /* It may just have ended. */
    }
    for (uint32_t i = 0; i < job->configs.count; i++)
        slice_unref(job->configs.entries[i].slot);
    shard_table_fini(&job->configs);
    struct map *const maps[] = {job->options.base, job->draft,   job->result.map, job->got,
                                job->value,        job->subject, job->held,       job->next};
    for (size_t i = 0; i < sizeof maps / sizeof(struct map *); i++)
        map_unref(maps[i]);
    free(job->shards);
    free(job);
}

uint64_t map_job_wake_ns(const struct map_job *job)
{
    return job->is_over ? UINT64_MAX : job->wake_ns;
}

const struct map_result *map_job_result(const struct map_job *job)
{
    return job->is_over ? &job->result : NULL;
}

/* ---------------------------------------------------------------- for the goals */

void job_begin(struct map_job *job, enum stage stage, then_fn *then)
{
    job->stage = stage;
    job->then = then;
    job->patience_ns = job->options.patience_ns;
    job->begun_count = 0;
    job->item_count = stage == STAGE_VISIT                                              ? job->subject->host_count
                      : stage == STAGE_GET || stage == STAGE_PUT || stage == STAGE_VOTE ? 1
                                                                                        : job->shard_count;
    if (stage == STAGE_GET || stage == STAGE_VISIT)
        map_set(&job->got, NULL);
    job->result.error = AREG_OK;
    job->later_serial = 0;
}

void job_end(struct map_job *job, enum areg_error error)
{
    job->is_over = true;
    job->result.error = job->is_uncertain ? AREG_EMAYBE : error;
    if (job->result.error == AREG_OK) {
        job->result.detail[0] = 0;
        job->result.denial = DENIAL_NONE;
    }
}

void job_fail(struct map_job *job, enum areg_error error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    /* NOLINTNEXTLINE(clang-analyzer-valist.Uninitialized): false in the second build of a file */
    vsnprintf(job->result.detail, sizeof job->result.detail, format, arguments);
    va_end(arguments);
    job_end(job, error);
}

bool job_has_failed(struct map_job *job)
{
    if (job->result.error != AREG_OK)
        job_end(job, job->result.error);
    return job->is_over;
}

bool job_may_retry(struct map_job *job)
{
    job->delay_ns = RETRY_NS;
    if (++job->retry_count <= RETRY_COUNT_MAX)
        return true;
    snprintf(job->result.detail, sizeof job->result.detail,
             "other admins keep changing the map, or its members do not answer; try again");
    job_end(job, AREG_EUNAVAIL);
    return false;
}

bool job_reserve_shards(struct map_job *job, uint32_t count)
{
    free(job->shards);
    job->shard_count = 0;
    job->shards = calloc((size_t)count + 1, sizeof *job->shards);
    if (!job->shards)
        job_end(job, AREG_ENOMEM);
    return job->shards != NULL;
}

void job_add_shards(struct map_job *job, const struct pool *pool)
{
    for (uint32_t i = 0; i < pool->shard_count; i++)
        job->shards[job->shard_count++] = pool->shard_first + i;
}

struct slice job_config(const struct map_job *job, uint32_t shard)
{
    const struct slice *config = shard_table_find(&job->configs, shard);
    return config ? *config : (struct slice){0};
}

/* ---------------------------------------------------------------- operations */

static enum areg_error submit(struct map_job *job, struct client *client, uint64_t now_ns, uint64_t *id)
{
    const uint32_t item = job->begun_count;
    struct config config = {0};
    struct client_op op = {.context = job->options.context,
                           .shard = MAP_SHARD,
                           .deadline_ns = now_ns + u64_min(job->patience_ns, UINT64_MAX - now_ns)};
    switch (job->stage) {
    case STAGE_PUT:
        op.value = job->value->encoded;
        op.is_conditional = !job->is_blind;
        op.expected_tag = job->got_tag;
        __attribute__((fallthrough));
    case STAGE_GET:
        op.kind = job->stage == STAGE_GET ? CLIENT_GET : CLIENT_PUT;
        op.key = slice_borrow(job->key, strlen(job->key));
        op.is_in_shard = true;
        break;
    case STAGE_JOIN:
        if (!map_wanted_config(job->subject, job->shards[item], &config))
            return AREG_EINVAL;
        op.kind = CLIENT_JOIN;
        op.wanted = &config;
        op.map_serial = job->subject->serial;
        break;
    case STAGE_VOTE:
        op.kind = CLIENT_RECONFIGURE;
        op.goal = RECONFIGURE_FOUND;
        op.shard = 0;
        op.target = job_config(job, MAP_SHARD);
        break;
    case STAGE_FINALIZE:
        op.kind = CLIENT_FINALIZE;
        op.shard = job->shards[item];
        op.target = job_config(job, op.shard);
        break;
    case STAGE_SWEEP:
        op.kind = CLIENT_RECONFIGURE;
        op.goal = PLANTED(PLANT_FOUND_UNSWEPT) ? RECONFIGURE_LOOK : RECONFIGURE_FINISH;
        op.shard = job->shards[item];
        op.map_serial = job->subject->serial;
        break;
    case STAGE_VISIT:
        config.members[0].id = job->subject->hosts[item].id;
        memcpy(config.members[0].address, job->subject->hosts[item].address, sizeof config.members[0].address);
        op.kind = CLIENT_VISIT;
        op.host = &config.members[0];
        op.map = job->subject;
        break;
    }
    return client_submit(client, now_ns, &op, id);
}

/* A register that holds no map was overwritten or damaged. */
static enum areg_error take_register(struct map_job *job, const struct client_done *done)
{
    struct slice value;
    job->got_tag = done->tag;
    job->has_shard = done->is_decided;
    if (done->error != AREG_OK)
        return done->error == AREG_ENOTFOUND ? AREG_OK : done->error;
    enum areg_error error = client_join(done->pieces, done->piece_count, done->value_bytes, &value);
    if (error != AREG_OK)
        return error;
    error = map_decode(value, &job->got);
    slice_unref(&value);
    if (error != AREG_OK)
        snprintf(job->result.detail, sizeof job->result.detail,
                 error == AREG_EVERSION ? "a later release has written the map; upgrade this program"
                                        : "the map's register holds no map");
    return error == AREG_EINVAL ? AREG_ECORRUPT : error;
}

static void take_visit(struct map_job *job, unsigned position, const struct client_done *done)
{
    struct map *copy = NULL;
    if (done->fence > FENCE_WAITING)
        return;
    if (done->hello.copy_serial >= job->subject->serial)
        host_set_add(&job->result.hosts, position);
    job->serial_seen = u64_max(job->serial_seen, done->hello.map_serial);
    if (done->page.bytes > 0 && map_decode(done->page, &copy) == AREG_OK &&
        (!job->got || copy->serial > job->got->serial))
        map_set(&job->got, copy);
    map_unref(copy);
}

static enum areg_error take_config(struct map_job *job, uint32_t shard, struct slice config)
{
    struct slice *slot = shard_table_take(&job->configs, shard);
    if (!slot)
        return AREG_ENOMEM;
    slice_unref(slot);
    *slot = slice_ref(config);
    return AREG_OK;
}

static enum areg_error take(struct map_job *job, uint32_t item, const struct client_done *done)
{
    if (job->stage == STAGE_GET)
        return take_register(job, done);
    if (job->stage == STAGE_VISIT) {
        take_visit(job, item, done); /* A greeting counts, also if the exchange has failed. */
        return AREG_OK;
    }
    if (done->error != AREG_OK || job->stage == STAGE_PUT)
        return done->error;
    return job->stage == STAGE_VOTE ? take_config(job, MAP_SHARD, done->pending)
                                    : take_config(job, job->shards[item], done->current);
}

bool map_job_take(struct map_job *job, const struct client_done *done)
{
    struct running *running = job->running;
    while (running < job->running + job->running_count && running->id != done->id)
        running++;
    if (running == job->running + job->running_count)
        return false;
    const enum areg_error error = take(job, running->item, done);
    *running = job->running[--job->running_count];
    job->wake_ns = 0;
    job->later_serial = u64_max(job->later_serial, done->later_serial);
    if (error == AREG_OK || job->result.error != AREG_OK)
        return true;
    job->result.error = error;
    job->result.denial = done->denial;
    if (done->error != AREG_OK)
        snprintf(job->result.detail, sizeof job->result.detail, "%s", done->detail);
    return true;
}

/* After an error, a stage begins no further operation. */
static void submit_due(struct map_job *job, struct client *client, uint64_t now_ns)
{
    while (job->begun_count < job->item_count && job->running_count < JOB_OPERATION_COUNT_MAX &&
           job->result.error == AREG_OK) {
        struct running *running = &job->running[job->running_count];
        const enum areg_error error = submit(job, client, now_ns, &running->id);
        if (error == AREG_EBUSY) {
            job->wake_ns = now_ns + RETRY_NS;
            return;
        }
        if (error != AREG_OK) {
            job->result.error = error;
            snprintf(job->result.detail, sizeof job->result.detail, "%s",
                     error == AREG_EUNAVAIL ? "no seed has answered" : "");
            return;
        }
        running->item = job->begun_count++;
        job->running_count++;
    }
}

void map_job_step(struct map_job *job, struct client *client, uint64_t now_ns)
{
    while (!job->is_over && now_ns >= job->wake_ns) {
        job->wake_ns = UINT64_MAX;
        submit_due(job, client, now_ns);
        if (job->running_count > 0 || (job->begun_count < job->item_count && job->result.error == AREG_OK))
            return;
        if (job->stage == STAGE_VISIT && job->got)
            client_adopt_map(client, now_ns, job->got);
        job->then(job, client);
        if (job->held)
            client_adopt_map(client, now_ns, job->held);
        job->wake_ns = now_ns + job->delay_ns;
        job->delay_ns = 0;
    }
}
