/*
 * Calls on one lock and on one queue, and the checks of their tokens, leases and jobs. The lock counts as job 0 of a
 * queue of its own.
 */
#include "sim/inside.h"

#include "client/call/coordination/partitions.h"

#include <inttypes.h>
#include <string.h>

enum { JOB_MAX = 150, TOKEN_MAX = 4096, JOB_BYTES_MAX = 1400 };
/* Tokens rise within each partition, which their first byte names. */
enum { SERIES_SHIFT = 56, SERIES_COUNT = 256 };

/** A job's data begins with its index. Times are true ones, and 0 means "not yet". */
struct sim_job {
    uint64_t id; /* as its push has returned it */
    uint64_t push_begin_ns;
    uint64_t pushed_ns;
    const char *order_key; /* NULL: it has no place in any order */
    bool is_delayed;
    uint64_t first_token; /* of the first lease that any client has seen it with */
    uint64_t missed_ns;   /* when a take that began after its push has found no job */
    uint64_t finished_ns;
    uint64_t due_wall_ms;
    bool has_failed;       /* its push has no effect */
    unsigned finish_count; /* calls that are running, or may have had effect */
    unsigned take_count;
    uint8_t data[JOB_BYTES_MAX];
};

/** What a client believes. */
struct holder {
    uint32_t life;
    uint64_t token; /* 0: it holds nothing */
    uint32_t job;
    uint32_t lease_ms;
    struct lease_end end;
    const struct lease_end *kept_end; /* instead of `end`, while a keep runs */
    uint64_t overtaken_ns;            /* when another client got the lease; 0: never */
    struct partition_hints hints;
    /* Of its running call. */
    uint8_t listed[JOB_MAX]; /* how often it has shown each job */
    bool has_pages;
    uint64_t token_floors[SERIES_COUNT];
    uint64_t found_token;   /* its own, in a value that it has read */
    uint64_t written_token; /* of the last lease that it may have written */
    bool is_stored;         /* that lease is in the last value that it has read or written */
};

struct leases {
    bool is_queue;
    uint32_t part_bytes; /* of a long queue's backlog; 0: the queue stays short */
    uint32_t attempt_max;
    uint32_t partition_count;
    uint64_t token_maxes[SERIES_COUNT];
    uint32_t token_count;
    uint64_t tokens[TOKEN_MAX]; /* the latest ones */
    uint32_t job_count;
    struct sim_job jobs[JOB_MAX];
    struct holder holders[SIM_CLIENT_MAX];
};

static bool has_true_clocks(const struct sim *sim)
{
    return sim->report->fault_counts[FAULT_CLOCK] == 0;
}

static uint32_t left_ms_of(const struct sim *sim, const struct leases *leases, uint32_t client_index)
{
    const struct holder *holder = &leases->holders[client_index];
    if (!holder->token || holder->life != sim->clients[client_index].life)
        return 0;
    return lease_left_ms(holder->kept_end ? holder->kept_end : &holder->end, calls_now(sim, client_index));
}

/* ---------------------------------------------------------------- leases */

static void check_token(struct sim *sim, struct leases *leases, const struct holder *holder)
{
    const size_t series = holder->token >> SERIES_SHIFT;
    bool is_new = holder->token > holder->token_floors[series];
    for (uint32_t i = 0; i < u64_min(leases->token_count, TOKEN_MAX); i++)
        is_new &= leases->tokens[i] != holder->token;
    if (!is_new)
        broken(sim, "token", "token %" PRIu64 " was given out twice, or after a larger one", holder->token);
    leases->tokens[leases->token_count++ % TOKEN_MAX] = holder->token;
    leases->token_maxes[series] = u64_max(leases->token_maxes[series], holder->token);
}

/* The call has obtained or renewed a lease. */
static void check_lease(struct sim *sim, const struct sim_call *call)
{
    struct leases *leases = call->state;
    const struct holder *holder = &leases->holders[call->client_index];
    sim->report->decided.leases++;
    if (left_ms_of(sim, leases, call->client_index) == 0)
        broken(sim, "lease", "the lease of token %" PRIu64 " has ended before its call", holder->token);
    for (uint32_t i = 0; i < sim->options.client_count && has_true_clocks(sim); i++) {
        struct holder *other = &leases->holders[i];
        if (other == holder || other->job != holder->job)
            continue;
        if (left_ms_of(sim, leases, i) > 0)
            broken(sim, "lease", "both tokens %" PRIu64 " and %" PRIu64 " have lease left", other->token,
                   holder->token);
        if (other->kept_end && !other->overtaken_ns)
            other->overtaken_ns = sim->now_ns;
    }
}

/* Wall clocks count whole milliseconds, and a paused process cannot report anything. */
static void check_keep(struct sim *sim, const struct sim_call *call, const struct holder *holder)
{
    if (holder->overtaken_ns && sim->now_ns > holder->overtaken_ns + MS && has_true_clocks(sim) &&
        sim->report->fault_counts[FAULT_PAUSE] == 0)
        broken(sim, "lease", "token %" PRIu64 " was still kept after another client got the lease", holder->token);
    if (call->machine.result.error == AREG_EUNAVAIL &&
        call->machine.lease.end_wall_ms > calls_now(sim, call->client_index).wall_ms + 1)
        broken(sim, "lease", "the keep of token %" PRIu64 " gave up with lease left", holder->token);
}

/* `series`: what a token has beside the number that this register stores. */
static bool stores_lease(struct slice value, uint64_t series, uint64_t token)
{
    struct stored_job job;
    struct stored_queue queue;
    if (stored_lock_decode(value, &job.lease))
        return lease_is_held_by(&job.lease, token);
    CHECK(stored_queue_decode(value, &queue));
    for (struct bytes_reader reader = bytes_reader_on(queue.jobs.at, queue.jobs.bytes); stored_job_get(&reader, &job);)
        if (lease_is_held_by(&job.lease, token ^ series))
            return true;
    return false;
}

static void note_leases(struct leases *leases, struct slice value, uint64_t series)
{
    struct stored_job job;
    struct stored_queue queue;
    CHECK(stored_queue_decode(value, &queue));
    for (struct bytes_reader reader = bytes_reader_on(queue.jobs.at, queue.jobs.bytes);
         stored_job_get(&reader, &job);) {
        uint32_t index;
        memcpy(&index, job.value.at, sizeof index);
        if (index < JOB_MAX && job.lease.lease_ms > 0 && !leases->jobs[index].first_token)
            leases->jobs[index].first_token = job.lease.token | series;
    }
}

static void watch(struct sim *sim, const struct sim_call *call, enum client_op_kind kind, struct slice value)
{
    (void)sim;
    struct leases *leases = call->state;
    struct holder *holder = &leases->holders[call->client_index];
    const struct machine *machine = &call->machine;
    struct stored_root root;
    if (!slice_equal(machine->step.op.key, machine->key) || stored_root_decode(value, &root) ||
        (machine->queue.partitions && looks_are_running(machine->queue.partitions->looks)))
        return; /* a register of the backlog, a root, or any partition */
    /* After a lost race, the winner has the call's token, and a sweep of the backlog writes that lease again. */
    const uint64_t token = partitions_show_token(machine);
    const uint64_t series = token ^ machine->token;
    if (kind == CLIENT_GET && stores_lease(value, series, token))
        holder->found_token = token;
    if (kind == CLIENT_PUT && token != holder->found_token)
        holder->written_token = token;
    holder->is_stored = stores_lease(value, series, holder->written_token);
    if (leases->is_queue)
        note_leases(leases, value, series);
}

/* ---------------------------------------------------------------- jobs */

/* A few jobs fill the front of a long queue. Some are too large to be stored inside a part. */
static size_t job_bytes(const struct leases *leases, uint32_t index)
{
    return leases->part_bytes ? JOB_BYTES_MAX - index % 4 * 300 : sizeof index;
}

/* The index of the job with this data. It was pushed, and was not finished when the call began. */
static uint32_t check_job(struct sim *sim, const struct sim_call *call, uint64_t id, struct slice data)
{
    const struct leases *leases = call->state;
    uint32_t index = UINT32_MAX;
    if (data.bytes >= sizeof index)
        memcpy(&index, data.at, sizeof index);
    if (index >= leases->job_count || leases->jobs[index].has_failed || data.bytes != job_bytes(leases, index)) {
        broken(sim, "job", "the queue has a job that was never pushed");
        return 0;
    }
    if (leases->jobs[index].pushed_ns && leases->jobs[index].id != id)
        broken(sim, "job", "job %u has another id than its push has returned", index);
    if (leases->jobs[index].finished_ns && leases->jobs[index].finished_ns < call->begin_ns)
        broken(sim, "job", "job %u is in the queue after it was finished", index);
    return index;
}

/* The job has its first lease, so it has been waiting ever since its push. */
static void check_first_take(struct sim *sim, const struct sim_call *call, uint32_t index)
{
    const struct leases *leases = call->state;
    const struct sim_job *job = &leases->jobs[index];
    if (job->missed_ns && job->missed_ns < call->begin_ns)
        broken(sim, "job", "a take has found no job while job %u was waiting", index);
    for (const struct sim_job *other = leases->jobs; job->order_key && other < job; other++)
        if (other->order_key == job->order_key && !other->is_delayed && other->pushed_ns &&
            other->pushed_ns < job->push_begin_ns && !other->first_token)
            broken(sim, "job", "job %u was taken before an earlier job of its order", index);
}

static void note_miss(const struct sim *sim, const struct sim_call *call)
{
    struct leases *leases = call->state;
    for (struct sim_job *job = leases->jobs; job < leases->jobs + leases->job_count; job++)
        if (job->pushed_ns && job->pushed_ns < call->begin_ns && !job->missed_ns)
            job->missed_ns = sim->now_ns;
}

static uint32_t check_take(struct sim *sim, const struct sim_call *call)
{
    struct leases *leases = call->state;
    const struct areg_call *result = &call->machine.result;
    const uint32_t index = check_job(sim, call, result->id, slice_borrow(result->data, result->data_bytes));
    struct sim_job *job = &leases->jobs[index];
    if (has_true_clocks(sim) && calls_now(sim, call->client_index).wall_ms < job->due_wall_ms)
        broken(sim, "job", "job %u was taken before its delay was over", index);
    if (result->attempt == 1 && job->first_token == result->token && !job->is_delayed)
        check_first_take(sim, call, index);
    if (leases->attempt_max > 0 && u64_max(++job->take_count, result->attempt) > leases->attempt_max)
        broken(sim, "job", "job %u was taken more than %u times", index, leases->attempt_max);
    return index;
}

/* A listing with several pages misses the jobs that workers move to the front meanwhile. */
static void check_jobs(struct sim *sim, const struct sim_call *call, struct holder *holder)
{
    const struct leases *leases = call->state;
    const struct areg_call *result = &call->machine.result;
    uint8_t *counts = holder->listed;
    for (size_t i = 0; i < result->count; i++)
        counts[check_job(sim, call, result->jobs[i].id,
                         slice_borrow(result->jobs[i].data, result->jobs[i].data_bytes))]++;
    sim->report->decided.long_queue_runs |= leases->part_bytes > 0;
    holder->has_pages |= result->state != AREG_CALL_ENDED;
    const bool is_whole = result->state == AREG_CALL_ENDED && (call->is_final || !holder->has_pages);
    for (uint32_t i = 0; i < leases->job_count; i++) {
        const struct sim_job *job = &leases->jobs[i];
        const bool is_certain = job->pushed_ns && job->pushed_ns < call->begin_ns && job->finish_count == 0;
        if (counts[i] > 1 || (is_whole && is_certain && counts[i] == 0))
            broken(sim, "job", "job %u is in the queue %u times", i, counts[i]);
    }
}

static void check_finish(struct sim *sim, struct sim_job *job, enum areg_error error)
{
    if (!error && job->finished_ns)
        broken(sim, "job", "a job was finished twice");
    if (!error)
        job->finished_ns = sim->now_ns;
    job->finish_count -= error && error != AREG_EMAYBE;
}

/* ---------------------------------------------------------------- results */

static void check_obtaining(struct sim *sim, const struct sim_call *call, struct holder *holder)
{
    struct leases *leases = call->state;
    const struct areg_call *result = &call->machine.result;
    if (result->error == AREG_ECANCELED && holder->is_stored)
        broken(sim, "cancel", "a canceled call has left the lease of token %" PRIu64, holder->written_token);
    if (result->error == AREG_ENOTFOUND)
        note_miss(sim, call);
    if (result->error)
        return;
    holder->token = result->token;
    holder->job = leases->is_queue ? check_take(sim, call) : 0;
    holder->end = call->machine.lease;
    check_token(sim, leases, holder);
    check_lease(sim, call);
}

static void check(struct sim *sim, struct sim_call *call)
{
    struct leases *leases = call->state;
    struct holder *holder = &leases->holders[call->client_index];
    const enum areg_call_kind kind = call->machine.request.kind;
    const enum areg_error error = call->machine.result.error;
    if (kind == AREG_CALL_LOCK_ACQUIRE || kind == AREG_CALL_QUEUE_TAKE) {
        check_obtaining(sim, call, holder);
    } else if (kind == AREG_CALL_LOCK_RENEW || kind == AREG_CALL_QUEUE_RENEW) {
        holder->end = call->machine.lease;
        if (!error)
            check_lease(sim, call);
    } else if (kind == AREG_CALL_LOCK_KEEP || kind == AREG_CALL_QUEUE_KEEP) {
        check_keep(sim, call, holder);
        holder->end = call->machine.lease;
        holder->kept_end = NULL;
    } else if (kind == AREG_CALL_QUEUE_PUSH) {
        uint32_t index;
        memcpy(&index, call->machine.request.data, sizeof index);
        leases->jobs[index].id = call->machine.result.id;
        leases->jobs[index].pushed_ns = error ? 0 : sim->now_ns;
        leases->jobs[index].has_failed = error && error != AREG_EMAYBE;
    } else if (kind == AREG_CALL_QUEUE_FINISH) {
        check_finish(sim, &leases->jobs[holder->job], error);
    } else if (kind == AREG_CALL_QUEUE_RELEASE && !error) {
        leases->jobs[holder->job].due_wall_ms = call->begin.wall_ms + call->machine.request.delay_ms;
    } else if (kind == AREG_CALL_QUEUE_LIST && !error) {
        check_jobs(sim, call, holder);
    }
}

/* ---------------------------------------------------------------- the workload */

static uint32_t draw_delay_ms(struct sim *sim)
{
    return random_below(&sim->random, 3) ? 0 : calls_draw_ms(sim);
}

/* Without partitions, all jobs have one order. */
static void draw_route(struct sim *sim, const struct sim_call *call, struct areg_call_request *request)
{
    static const char *const order_keys[] = {"anna", "ben", "cleo", NULL, NULL, NULL};
    struct leases *leases = call->state;
    struct sim_job *job = &leases->jobs[leases->job_count - 1];
    job->push_begin_ns = sim->now_ns;
    job->is_delayed = request->delay_ms > 0;
    job->order_key = order_keys[leases->partition_count ? random_below(&sim->random, 6) : 0];
    request->order_key = job->order_key;
    request->order_key_bytes = job->order_key ? strlen(job->order_key) : 0;
    request->partition_count = leases->partition_count;
}

static void draw_push(struct sim *sim, const struct sim_call *call, struct areg_call_request *request)
{
    struct leases *leases = call->state;
    const uint32_t index = leases->job_count++;
    const bool makes_long = leases->part_bytes && random_below(&sim->random, 3);
    request->kind = makes_long ? AREG_CALL_QUEUE_PUSH_LONG : AREG_CALL_QUEUE_PUSH;
    request->data = memcpy(leases->jobs[index].data, &index, sizeof index);
    request->data_bytes = job_bytes(leases, index);
    request->delay_ms = makes_long ? 0 : draw_delay_ms(sim);
    leases->jobs[index].due_wall_ms = call->begin.wall_ms + request->delay_ms;
    draw_route(sim, call, request);
}

/* A holder goes on after its lease has ended, as a slow one does. */
static void draw_for_holder(struct sim *sim, const struct sim_call *call, struct areg_call_request *request)
{
    struct leases *leases = call->state;
    struct holder *holder = &leases->holders[call->client_index];
    const uint64_t dice = random_below(&sim->random, leases->part_bytes ? 16 : 6);
    request->token = holder->token;
    request->left_ms = left_ms_of(sim, leases, call->client_index);
    if (dice == 0) {
        request->kind = leases->is_queue ? AREG_CALL_QUEUE_RENEW : AREG_CALL_LOCK_RENEW;
        holder->end.end_ns = 0; /* The new lease may be shorter than a lengthened one. */
    } else if (dice <= 2) {
        request->kind = leases->is_queue ? AREG_CALL_QUEUE_KEEP : AREG_CALL_LOCK_KEEP;
        holder->kept_end = &call->machine.lease;
    } else if (leases->is_queue && dice > 3) {
        request->kind = AREG_CALL_QUEUE_FINISH;
        leases->jobs[holder->job].finish_count++;
    } else {
        request->kind = leases->is_queue ? AREG_CALL_QUEUE_RELEASE : AREG_CALL_LOCK_RELEASE;
        request->delay_ms = draw_delay_ms(sim);
    }
    holder->token = dice <= 2 ? holder->token : 0;
}

static bool draw(struct sim *sim, const struct sim_call *call, bool reads_only, struct areg_call_request *request,
                 struct machine_options *options)
{
    struct leases *leases = call->state;
    struct holder *holder = &leases->holders[call->client_index];
    const uint32_t life = sim->clients[call->client_index].life;
    const uint64_t dice = random_below(&sim->random, 8);
    if (holder->life != life)
        *holder = (struct holder){.life = life};
    memcpy(holder->token_floors, leases->token_maxes, sizeof holder->token_floors);
    options->partition_hints = &holder->hints;
    holder->found_token = holder->written_token = holder->overtaken_ns = 0;
    holder->is_stored = holder->has_pages = false;
    memset(holder->listed, 0, sizeof holder->listed);
    options->log = (struct log_sizes){leases->part_bytes, JOB_BYTES_MAX - 400};
    request->key = leases->is_queue ? "queue" : "lock";
    if (call->is_extra) {
        if (leases->job_count == JOB_MAX)
            return false;
        draw_push(sim, call, request);
        return true;
    }
    if (reads_only || (leases->is_queue && dice == 0)) {
        request->kind = AREG_CALL_QUEUE_LIST;
        return leases->is_queue;
    }
    /* A backlog grows and drains by turns. */
    const unsigned push_dice = !leases->part_bytes ? 4 : leases->job_count % 16 < 12 ? 6 : 2;
    if (holder->token) {
        draw_for_holder(sim, call, request);
    } else if (leases->is_queue && dice < push_dice && leases->job_count < JOB_MAX) {
        draw_push(sim, call, request);
    } else {
        request->kind = leases->is_queue ? AREG_CALL_QUEUE_TAKE : AREG_CALL_LOCK_ACQUIRE;
        request->attempt_max = leases->attempt_max;
        holder->lease_ms = calls_draw_ms(sim) / 4 + (leases->part_bytes ? 100 : 1);
    }
    request->lease_ms = holder->lease_ms;
    return true;
}

static void *create_lock(struct sim *sim)
{
    calls_expect_value(sim, LOCK_BYTES);
    return calls_allocate(sizeof(struct leases));
}

static void *create_queue(struct sim *sim)
{
    struct leases *leases = calls_allocate(sizeof *leases);
    leases->is_queue = true;
    leases->attempt_max = (uint32_t)random_below(&sim->random, 4);
    leases->partition_count = calls_partition_count(sim);
    calls_expect_value(sim, QUEUE_HEADER_BYTES + JOB_MAX * (JOB_HEADER_BYTES + sizeof(uint32_t)));
    return leases;
}

static void *create_long_queue(struct sim *sim)
{
    struct leases *leases = create_queue(sim);
    leases->part_bytes = (uint32_t)draw_between(sim, 1024, 4096);
    calls_expect_value(sim, QUEUE_HEADER_BYTES + JOB_MAX * (JOB_HEADER_BYTES + JOB_BYTES_MAX) + 4 * leases->part_bytes);
    return leases;
}

const struct call_subject subject_lock = {create_lock, draw, check, watch};
const struct call_subject subject_queue = {create_queue, draw, check, watch};
const struct call_subject subject_long_queue = {create_long_queue, draw, check, watch};
