#include "server/daemon/task_runner.h"

#include "client/lib/handle.h"
#include "client/lib/moved.h"
#include "core/base/check.h"
#include "core/os/clock.h"
#include "core/text/units.h"

#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* The retry delay after running out of memory, or finding the writer's queue full. */
#define AGAIN_NS UINT64_C(20000000)

/* Tasks load at least this often, because the writer drops their notes without notice if the disk is full. */
#define LOAD_NS UINT64_C(60000000000)

/* A load walks through all configurations. The next load waits this long for each, which bounds their CPU time. */
#define LOAD_PAUSE_NS UINT64_C(10000)

struct lane {
    struct task_runner *runner;
    enum task_lane id;
    pthread_t thread;
    bool is_started;
    int wake_fd;
    _Atomic uint64_t load_ns; /* of the next load */
    uint64_t rested_ns;       /* no load begins before */
    struct log_limit trouble;
};

struct task_runner {
    struct task_runner_options with;
    struct job *held;           /* the main lane's: requests that tasks work on */
    struct areg_client *client; /* the main lane's */
    struct tasks *tasks;
    struct lane lanes[TASK_LANE_COUNT];
    atomic_bool is_stopping;
    atomic_bool checks_index;
    pthread_mutex_t lock;      /* for the rest */
    bool is_asked[TASK_COUNT]; /* and its lane has not passed that on yet */
    bool is_in_doubt;          /* from the beginning of an urgent scrub to the end of the repairs after it */
    struct task_status status;
};

/* ---------------------------------------------------------------- any thread */

static void nudge(struct lane *lane)
{
    eventfd_write(lane->wake_fd, 1); /* If the counter is full, the thread wakes anyway. */
}

void task_runner_nudge(struct task_runner *runner)
{
    nudge(&runner->lanes[TASK_LANE_MAIN]);
}

void task_runner_wake(struct task_runner *runner)
{
    for (unsigned i = 0; i < TASK_LANE_COUNT; i++) {
        if (atomic_exchange(&runner->lanes[i].load_ns, 0) != 0) /* Otherwise the lane is about to load anyway. */
            nudge(&runner->lanes[i]);
    }
}

void task_runner_ask(struct task_runner *runner, enum task_id id)
{
    pthread_mutex_lock(&runner->lock);
    runner->is_asked[id] = true;
    pthread_mutex_unlock(&runner->lock);
    nudge(&runner->lanes[tasks_lane_of(id)]);
}

/* The entry after the named shards stands for all others. */
static void show_catching_up(struct task_status *status)
{
    status->shard_count = status->named_count + 1;
    for (unsigned i = 0; i < status->shard_count; i++) {
        status->shards[i].is_catching_up = status->shards[i].is_unchecked = true;
        status->shards[i].unchecked_index = 0;
    }
}

void task_runner_status(struct task_runner *runner, struct task_status *status)
{
    pthread_mutex_lock(&runner->lock);
    *status = runner->status;
    status->is_asked |= runner->is_asked[TASK_REPAIR];
    if (runner->is_in_doubt)
        show_catching_up(status);
    if (runner->is_asked[TASK_SCRUB])
        status->scrub.figures = (struct scrub_figures){.is_running = true, .ended_s = status->scrub.figures.ended_s};
    pthread_mutex_unlock(&runner->lock);
    status->scrub.checks_index = atomic_load(&runner->checks_index);
    status->scrub.pace = host_settings(runner->with.host).scrub;
}

/* ---------------------------------------------------------------- requests */

/* A request's token is the address of its job. Without a reply, or without memory for it, the host answers BUSY. */
static void end_request(struct task_runner *runner, uint64_t token, const struct reply *reply)
{
    struct job **link = &runner->held;
    while ((uintptr_t)*link != token)
        link = &(*link)->next;
    struct job *job = *link;
    *link = job->next;
    job->next = NULL;
    job->reply = reply ? malloc(sizeof *reply) : NULL;
    if (job->reply) {
        *job->reply = *reply;
        slice_ref(reply->payload);
    }
    done_queue_put(runner->with.done, job, NULL);
    tcp_server_wake(runner->with.server);
}

static void begin_requests(struct task_runner *runner)
{
    struct job *jobs;
    while (work_queue_take(runner->with.requests, 0, 0, &jobs) && jobs) {
        while (jobs) {
            struct job *job = jobs;
            jobs = job->next;
            job->next = runner->held;
            runner->held = job;
            if (tasks_request(runner->tasks, clock_now_ns(), (uintptr_t)job, &job->items[0].request) != AREG_OK)
                end_request(runner, (uintptr_t)job, NULL);
        }
    }
}

/* ---------------------------------------------------------------- effects */

/* Only an admin can repair that. */
static void tell_lost_data(struct host *host, uint32_t shard)
{
    atomic_store(&host->has_lost_data, true);
    log_write(
        host->log, LOG_ERROR,
        "this host has lost its data: shard %" PRIu32
        " has another incarnation of %s as its member, so this one does not serve it. If the other members have no "
        "quorum, see areg-reconfig status. To rebuild the data, run: areg-reconfig apply replace %s %s",
        shard, host->id.text, host->id.text, host->id.text);
}

/* Damage in the index stops the host (store_on_damage). */
static void end_scrub(struct task_runner *runner, const struct scrub_figures *figures)
{
    char bytes[UNITS_TEXT_BYTES];
    atomic_store(&runner->checks_index, true);
    const enum areg_error error = store_index_verify(runner->with.host->store);
    atomic_store(&runner->checks_index, false);
    if (error != AREG_OK)
        log_write(runner->with.host->log, LOG_WARN, "the scrub could not check the store's index: %s",
                  error_sentence(error));
    const enum log_level level = figures->register_count ? LOG_INFO : LOG_DEBUG;
    log_write(runner->with.host->log, figures->damaged_count ? LOG_WARN : level,
              "scrub finished: %" PRIu64 " register%s read (%s), %" PRIu64 " damaged", figures->register_count,
              figures->register_count == 1 ? "" : "s", units_print_bytes(figures->bytes, bytes),
              figures->damaged_count);
}

static bool take_effect(const struct task_effect *effect, void *arg)
{
    struct task_runner *runner = arg;
    struct host *host = runner->with.host;
    switch (effect->kind) {
    case TASK_EFFECT_NOTE:
        if (!work_queue_offer_note(runner->with.jobs, &effect->note))
            return false;
        if (effect->note.kind == MESSAGE_MARK && effect->note.mark.is_damaged)
            troubles_note_mark(&host->troubles, clock_now_ns(), &effect->note);
        break;
    case TASK_EFFECT_REPLY:
        end_request(runner, effect->answer.token, &effect->answer.reply);
        break;
    case TASK_EFFECT_LOG:
        log_write(host->log, LOG_ERROR, "%s", effect->text);
        break;
    case TASK_EFFECT_WARNING:
    case TASK_EFFECT_INFO:
        log_write(host->log, effect->kind == TASK_EFFECT_INFO ? LOG_INFO : LOG_WARN, "%s", effect->text);
        break;
    case TASK_EFFECT_ASK:
        task_runner_ask(runner, effect->asked);
        break;
    case TASK_EFFECT_DATA_LOST:
        tell_lost_data(host, effect->lost.shard);
        break;
    case TASK_EFFECT_REPAIRED:
        troubles_note_repairs(&host->troubles, clock_now_ns(), &host->id, &effect->repaired);
        break;
    case TASK_EFFECT_SCRUBBED:
        end_scrub(runner, &effect->scrubbed);
        break;
    }
    return true;
}

/* ---------------------------------------------------------------- a lane's thread */

static void load(struct lane *lane)
{
    struct host *host = lane->runner->with.host;
    struct store_txn *txn = NULL;
    const char *failed = "store";
    atomic_store(&lane->load_ns, clock_now_ns() + LOAD_NS); /* first, so that no later task_runner_wake() is missed */
    const struct task_input input = {
        .configs = host_configs(host), .scrub_pace = host_settings(host).scrub, .returns = host_returns(host)};
    enum areg_error error = store_begin(host->store, STORE_READ, &txn);
    if (error == AREG_OK)
        error = tasks_load(lane->runner->tasks, lane->id, &input, txn, &failed);
    store_abort(txn);
    lane->rested_ns = clock_now_ns() + input.configs->joined_count * LOAD_PAUSE_NS;
    config_snapshot_unref(input.configs);
    if (error == AREG_OK)
        return;
    atomic_store(&lane->load_ns, clock_now_ns() + AGAIN_NS);
    log_limited(host->log, &lane->trouble, LOG_ERROR, "cannot read the background work of the %s: %s", failed,
                error_name(error));
}

/* Pass on each task_runner_ask(), and publish the status. One lock covers both, so that no status misses one. */
static void publish(struct lane *lane)
{
    struct task_runner *runner = lane->runner;
    pthread_mutex_lock(&runner->lock);
    for (enum task_id id = 0; id < TASK_COUNT; id++) {
        if (!runner->is_asked[id] || tasks_lane_of(id) != lane->id)
            continue;
        runner->is_asked[id] = false;
        tasks_ask(runner->tasks, id);
    }
    tasks_status(runner->tasks, lane->id, &runner->status);
    runner->is_in_doubt &= runner->is_asked[TASK_REPAIR] || runner->status.is_asked;
    runner->is_in_doubt |= runner->status.scrub.figures.is_urgent;
    pthread_mutex_unlock(&runner->lock);
}

static void take_outcome(struct areg_client *client, struct client_done *done, void *arg)
{
    (void)client;
    (void)arg;
    tasks_done(clock_now_ns(), done);
}

/* The main lane's part of a turn. */
static void run_client(struct task_runner *runner, struct task_turn *turn)
{
    begin_requests(runner);
    hub_lock(runner->client);
    turn->now_ns = clock_now_ns();
    tasks_step(runner->tasks, turn, runner->client->engine);
    hub_unlock(runner->client);
    areg_run(runner->client, AREG_NO_WAIT);
}

/* `wake_ns` is at most LOAD_NS away. */
static void sleep_until(struct lane *lane, uint64_t wake_ns)
{
    struct pollfd fds[2] = {{.fd = lane->wake_fd, .events = POLLIN},
                            {.fd = lane->id == TASK_LANE_MAIN ? areg_fd(lane->runner->client) : -1, .events = POLLIN}};
    const uint64_t now_ns = clock_now_ns();
    eventfd_t count;
    if (poll(fds, 2, wake_ns <= now_ns ? 0 : (int)((wake_ns - now_ns) / 1000000 + 1)) > 0 && fds[0].revents)
        eventfd_read(lane->wake_fd, &count);
}

static uint64_t next_load_ns(struct lane *lane)
{
    return u64_max(atomic_load(&lane->load_ns), lane->rested_ns);
}

static void *run(void *arg)
{
    struct lane *lane = arg;
    struct task_runner *runner = lane->runner;
    while (!atomic_load(&runner->is_stopping)) {
        if (clock_now_ns() >= next_load_ns(lane))
            load(lane);
        struct task_turn turn = {.lane = lane->id,
                                 .is_fenced = host_is_fenced(runner->with.host),
                                 .may_serve = host_may_serve(runner->with.host),
                                 .now_ns = clock_now_ns(),
                                 .wall_s = clock_wall_ns() / 1000000000};
        tasks_read(runner->tasks, &turn);
        if (lane->id == TASK_LANE_MAIN)
            run_client(runner, &turn);
        const bool is_delivered = tasks_deliver(runner->tasks, lane->id, take_effect, runner);
        publish(lane);
        const uint64_t wake_ns = is_delivered ? next_load_ns(lane) : clock_now_ns() + AGAIN_NS;
        sleep_until(lane, u64_min(wake_ns, tasks_wake_ns(runner->tasks, &turn)));
    }
    return NULL;
}

/* ---------------------------------------------------------------- start, stop */

static enum areg_error start(struct task_runner *runner, const char *address)
{
    static const char *const NAMES[] = {"aregd tasks", "aregd scrub"}; /* for top -H and profilers */
    struct host *host = runner->with.host;
    for (enum task_lane id = 0; id < TASK_LANE_COUNT; id++)
        runner->lanes[id] =
            (struct lane){.runner = runner, .id = id, .wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)};
    for (enum task_lane id = 0; id < TASK_LANE_COUNT; id++)
        if (runner->lanes[id].wake_fd < 0)
            return AREG_EIO;
    runner->tasks = tasks_create(&(struct task_host){{host->id, host->incarnation}, host->store, host->replica});
    /* The host is its own seed for the cluster map. */
    enum areg_error error =
        runner->tasks ? handle_open_sealed(&runner->client, &address, 1, host->keyring) : AREG_ENOMEM;
    if (error == AREG_OK)
        error = handle_add_moved(runner->client, host_settings(host).moved);
    if (error != AREG_OK)
        return error;
    runner->client->direct = take_outcome;
    if (!store_fragments_match(host->store))
        log_write(host->log, LOG_ERROR,
                  "%s/fragments is missing, cut off, replaced or damaged. This host now checks all its fragments, and "
                  "rebuilds the bad ones from the other members. Stop no other host until \"areg-reconfig status\" "
                  "shows a healthy cluster",
                  host->data);
    for (struct lane *lane = runner->lanes; lane < runner->lanes + TASK_LANE_COUNT; lane++) {
        load(lane); /* already the first status shows the stored figures */
        publish(lane);
        lane->is_started = pthread_create(&lane->thread, NULL, run, lane) == 0;
        if (!lane->is_started)
            return AREG_ENOMEM;
        pthread_setname_np(lane->thread, NAMES[lane->id]);
    }
    return AREG_OK;
}

enum areg_error task_runner_start(struct task_runner **runner, const struct task_runner_options *options)
{
    struct task_runner *made = malloc(sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    *made = (struct task_runner){.with = *options};
    pthread_mutex_init(&made->lock, NULL);
    const enum areg_error error = start(made, tcp_server_address(options->server));
    if (error == AREG_OK)
        *runner = made;
    else
        task_runner_stop(made);
    return error;
}

void task_runner_stop(struct task_runner *runner)
{
    if (!runner)
        return;
    atomic_store(&runner->is_stopping, true);
    task_runner_wake(runner);
    for (unsigned i = 0; i < TASK_LANE_COUNT; i++)
        CHECK(!runner->lanes[i].is_started || pthread_join(runner->lanes[i].thread, NULL) == 0);
    for (unsigned i = 0; i < TASK_LANE_COUNT; i++)
        if (runner->lanes[i].wake_fd >= 0)
            close(runner->lanes[i].wake_fd);
    if (runner->tasks)
        begin_requests(runner);
    done_queue_put(runner->with.done, runner->held, NULL);
    areg_close(runner->client);
    tasks_destroy(runner->tasks);
    pthread_mutex_destroy(&runner->lock);
    free(runner);
}
