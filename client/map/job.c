#include "client/map/inside.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/plant.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The delay before a retry, and while the engine has no room. */
#define RETRY_NS UINT64_C(20000000)
/* The wait for one host's copy. Hosts that miss a new map fetch it later. */
#define VISIT_NS UINT64_C(1000000000)
/* Each retry follows another admin's success, so only a crowd of admins or a fault can use these up. */
enum { RETRY_COUNT_MAX = 64 };

static const struct machine_shape shape;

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
    runner_init(&job->runner, &shape, job);
    job->runner.driver = (struct runner_driver){.context = options->context, .retry_ns = RETRY_NS};
    job->options = *options;
    job->options.edited = NULL;
    map_ref(options->base);
    job->shards.slot_bytes = sizeof(struct slice);
    job->then = goal_begin;
    job->draft = options->edited ? map_copy(options->edited) : NULL;
    for (uint32_t i = 0; i < options->shard_count; i++)
        job_add_shards(job, options->shards[i], 1);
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
    if (client)
        runner_cancel(&job->runner, client, now_ns);
    for (uint32_t i = 0; i < job->shards.count; i++)
        slice_unref(job->shards.entries[i].slot);
    shard_table_fini(&job->shards);
    struct map *const maps[] = {job->options.base, job->draft, job->result.map, job->got,
                                job->subject,      job->held,  job->next};
    for (size_t i = 0; i < sizeof maps / sizeof(struct map *); i++)
        map_unref(maps[i]);
    free(job);
}

struct runner *map_job_runner(struct map_job *job)
{
    return &job->runner;
}

const struct map_result *map_job_result(const struct map_job *job)
{
    return job->is_over ? &job->result : NULL;
}

/* ---------------------------------------------------------------- for the goals */

void job_begin(struct map_job *job, enum stage stage, struct map *subject, then_fn *then)
{
    if (job->is_over)
        return;
    job->stage = stage;
    job->then = then;
    map_set(&job->subject, subject);
    job->begun_count = 0;
    job->item_count = stage < STAGE_VISIT ? 1 : stage == STAGE_VISIT ? subject->host_count : job->shards.count;
    if (stage == STAGE_GET || stage == STAGE_VISIT)
        map_set(&job->got, NULL);
    job->result.error = AREG_OK;
    job->later_serial = 0;
}

void job_end(struct map_job *job)
{
    job->is_over = true;
    if (job->is_uncertain)
        job->result.error = AREG_EMAYBE;
    if (job->result.error == AREG_OK)
        job->result.detail[0] = 0;
}

void job_fail(struct map_job *job, enum areg_error error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(job->result.detail, sizeof job->result.detail, format, arguments);
    va_end(arguments);
    job->result.error = error;
    job_end(job);
}

bool job_has_failed(struct map_job *job)
{
    if (job->result.error != AREG_OK)
        job_end(job);
    return job->is_over;
}

void job_retry(struct map_job *job)
{
    job->delay_ns = RETRY_NS;
    if (++job->retry_count > RETRY_COUNT_MAX)
        job_fail(job, AREG_EUNAVAIL, "other admins keep changing the map, or its members do not answer; try again");
}

void job_add_shards(struct map_job *job, uint32_t first, uint32_t count)
{
    for (uint32_t i = 0; i < count && !job->is_over; i++) {
        struct slice *config = shard_table_take(&job->shards, first + i);
        if (config)
            slice_unref(config);
        else
            job_fail(job, AREG_ENOMEM, "out of memory");
    }
}

/* ---------------------------------------------------------------- operations */

/* After an error, a stage begins no further operation. */
static bool has_items_left(const struct map_job *job)
{
    return job->begun_count < job->item_count && job->result.error == AREG_OK;
}

static void fail_stage(struct map_job *job, enum areg_error error)
{
    job->result.error = error;
    snprintf(job->result.detail, sizeof job->result.detail, "%s", error == AREG_EUNAVAIL ? "no seed has answered" : "");
}

static bool offer_for_shard(struct map_job *job, struct client_op *op)
{
    const struct shard_entry *entry = &job->shards.entries[job->begun_count];
    op->shard = entry->shard;
    op->change.target = *(const struct slice *)entry->slot;
    op->change.map_serial = job->subject ? job->subject->serial : 0;
    if (job->stage == STAGE_JOIN) {
        if (!map_wanted_config(job->subject, op->shard, &job->wanted)) {
            fail_stage(job, AREG_EINVAL);
            return false;
        }
        /* No earlier configuration can have reached this index, so every host and client prefers the new one. */
        job->wanted.index = job->options.goal == MAP_RECREATE ? (uint32_t)op->change.map_serial : 0;
        op->kind = CLIENT_JOIN;
        op->change.wanted = &job->wanted;
    } else if (job->stage == STAGE_FINALIZE) {
        op->kind = CLIENT_FINALIZE;
    } else if (job->stage == STAGE_VOTE) {
        op->kind = CLIENT_RECONFIGURE;
        op->change.goal = RECONFIGURE_FOUND;
        op->shard = 0;
    } else {
        op->kind = CLIENT_RECONFIGURE;
        op->change.goal = PLANTED(PLANT_FOUND_UNSWEPT) ? RECONFIGURE_LOOK : RECONFIGURE_FINISH;
    }
    return true;
}

static bool offer(struct map_job *job, uint64_t now_ns, struct client_op *op)
{
    const uint64_t patience_max_ns = job->stage == STAGE_VISIT ? VISIT_NS : UINT64_MAX - now_ns;
    *op = (struct client_op){.deadline_ns = now_ns + u64_min(job->options.patience_ns, patience_max_ns)};
    if (job->stage > STAGE_VISIT)
        return offer_for_shard(job, op);
    if (job->stage == STAGE_VISIT) {
        job->host.id = job->subject->hosts[job->begun_count].id;
        memcpy(job->host.address, job->subject->hosts[job->begun_count].address, sizeof job->host.address);
        op->kind = CLIENT_VISIT;
        op->visit.host = &job->host;
        op->visit.map = job->subject;
    } else {
        op->kind = job->stage == STAGE_GET ? CLIENT_GET : CLIENT_PUT;
        op->key = slice_borrow(job->key, strlen(job->key));
        op->is_in_shard = true;
        op->shard = MAP_SHARD;
    }
    if (job->stage == STAGE_PUT) {
        op->access.value = job->subject->encoded;
        op->access.is_conditional = !job->is_blind;
        op->access.expected_tag = job->got_tag;
    }
    return true;
}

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

/* A host that does not answer is no error. Its greeting counts, also if the exchange has failed. */
static enum areg_error take_visit(struct map_job *job, const struct client_done *done)
{
    struct map *copy = NULL;
    if (done->fence > FENCE_WAITING)
        return AREG_OK;
    job->serial_seen = u64_max(job->serial_seen, done->hello.map_serial);
    if (done->page.bytes > 0 && map_decode(done->page, &copy) == AREG_OK &&
        (!job->got || copy->serial > job->got->serial))
        map_set(&job->got, copy);
    map_unref(copy);
    return AREG_OK;
}

static enum areg_error take(struct map_job *job, uint32_t item, const struct client_done *done)
{
    if (job->stage == STAGE_GET)
        return take_register(job, done);
    if (job->stage == STAGE_VISIT)
        return take_visit(job, done);
    if (done->error == AREG_OK && job->stage != STAGE_PUT) {
        struct slice *config = job->shards.entries[item].slot;
        slice_unref(config);
        *config = slice_ref(job->stage == STAGE_VOTE ? done->pending : done->current);
    }
    return done->error;
}

/* ---------------------------------------------------------------- the shape */

/* A stage uses all slots: enough to share commits, and few enough to leave room for a host's other tasks. */
static bool has_next(const struct map_job *job)
{
    return !job->is_over && has_items_left(job) && runner_running_count(&job->runner) < RUNNER_SLOT_COUNT;
}

static bool has_stage_ended(const struct map_job *job)
{
    return !job->is_over && !has_items_left(job) && runner_running_count(&job->runner) == 0;
}

static bool shape_next(void *own, struct submission *submission)
{
    struct map_job *job = own;
    if (!has_next(job) || submission->now_ns < job->begin_ns)
        return false;
    for (submission->slot = 0; runner_is_running(&job->runner, submission->slot);)
        submission->slot++;
    return offer(job, submission->now_ns, &submission->op);
}

static void shape_submitted(void *own, unsigned slot)
{
    struct map_job *job = own;
    job->items[slot] = job->begun_count++;
}

static void shape_refused(void *job, struct machine_time time, const struct submission *submission)
{
    (void)time;
    fail_stage(job, submission->error);
}

static void shape_take(void *own, struct machine_time time, unsigned slot, struct client_done *done)
{
    (void)time;
    struct map_job *job = own;
    const enum areg_error error = take(job, job->items[slot], done);
    job->later_serial = u64_max(job->later_serial, done->later_serial);
    if (error == AREG_OK || job->result.error != AREG_OK)
        return;
    job->result.error = error;
    if (done->error != AREG_OK)
        snprintf(job->result.detail, sizeof job->result.detail, "%s", done->detail);
}

static uint64_t shape_wake_ns(const void *own)
{
    const struct map_job *job = own;
    return has_next(job) || has_stage_ended(job) ? job->begin_ns : UINT64_MAX;
}

static bool shape_wake(void *own, struct machine_time time, struct client *engine)
{
    struct map_job *job = own;
    if (!has_stage_ended(job) || time.now_ns < job->begin_ns)
        return false;
    job->client = engine;
    if (job->stage == STAGE_VISIT && job->got)
        client_adopt_map(engine, time.now_ns, job->got);
    job->then(job);
    if (job->held)
        client_adopt_map(engine, time.now_ns, job->held);
    job->begin_ns = job->delay_ns ? time.now_ns + job->delay_ns : 0;
    job->delay_ns = 0;
    return true;
}

static bool shape_has_ended(const void *job)
{
    return map_job_result(job) != NULL;
}

static void shape_check(const void *own)
{
    const struct map_job *job = own;
    const unsigned running_count = runner_running_count(&job->runner);
    CHECK(running_count <= job->begun_count && job->begun_count <= job->item_count);
    if (job->is_over) {
        CHECK(running_count == 0 && (!job->is_uncertain || job->result.error == AREG_EMAYBE));
    } else if (job->stage == STAGE_PUT && strcmp(job->key, MAP_KEY) == 0) {
        /* A map replaces exactly the one that was read, and has a larger number (P1). */
        CHECK(!job->is_blind && tag_equal(job->got_tag, job->held_tag));
        CHECK(job->subject == job->next && (!job->held || job->next->serial > job->held->serial));
    } else if (job->stage == STAGE_PUT) {
        /* Only a map that has taken effect is kept among the earlier ones. */
        CHECK(job->subject == job->held);
    }
}

static const struct machine_shape shape = {.next = shape_next,
                                           .submitted = shape_submitted,
                                           .refused = shape_refused,
                                           .take = shape_take,
                                           .wake_ns = shape_wake_ns,
                                           .wake = shape_wake,
                                           .has_ended = shape_has_ended,
                                           .check = shape_check};
