#include "server/daemon/agent.h"

#include "client/lib/handle.h"
#include "core/check.h"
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

struct lane {
    struct agent *agent;
    enum task_lane id;
    pthread_t thread;
    bool is_started;
    int wake_fd;
    _Atomic uint64_t load_ns; /* of the next load */
    struct log_limit trouble;
};

struct agent {
    struct host *host;
    struct work_queue *jobs;
    struct errands *errands;
    struct areg_client *client; /* the main lane's */
    struct tasks *tasks;
    struct lane lanes[TASK_LANE_COUNT];
    atomic_bool is_stopping;
    atomic_bool checks_index;
    pthread_mutex_t lock;      /* for the rest */
    bool is_asked[TASK_COUNT]; /* and its lane has not passed that on yet */
    struct task_status status;
};

/* ---------------------------------------------------------------- any thread */

static void nudge(struct lane *lane)
{
    eventfd_write(lane->wake_fd, 1); /* If the counter is full, the thread wakes anyway. */
}

void agent_nudge(struct agent *agent)
{
    nudge(&agent->lanes[TASK_LANE_MAIN]);
}

void agent_wake(struct agent *agent)
{
    for (unsigned i = 0; i < TASK_LANE_COUNT; i++) {
        atomic_store(&agent->lanes[i].load_ns, 0);
        nudge(&agent->lanes[i]);
    }
}

void agent_ask(struct agent *agent, enum task_id id)
{
    pthread_mutex_lock(&agent->lock);
    agent->is_asked[id] = true;
    pthread_mutex_unlock(&agent->lock);
    nudge(&agent->lanes[tasks_lane_of(id)]);
}

void agent_status(struct agent *agent, struct task_status *status)
{
    pthread_mutex_lock(&agent->lock);
    *status = agent->status;
    status->is_asked |= agent->is_asked[TASK_REPAIR];
    if (agent->is_asked[TASK_SCRUB])
        status->scrub.figures = (struct scrub_figures){.is_running = true, .ended_s = status->scrub.figures.ended_s};
    pthread_mutex_unlock(&agent->lock);
    status->scrub.checks_index = atomic_load(&agent->checks_index);
    status->scrub.pace = host_settings(agent->host).scrub;
}

/* ---------------------------------------------------------------- effects */

/* Only an admin can repair that. */
static void tell_lost_data(struct host *host, uint32_t shard)
{
    atomic_store(&host->has_lost_data, true);
    log_write(host->log, LOG_ERROR,
              "this host has lost its data: shard %" PRIu32
              " has another incarnation of %s as its member, so this one does not serve it. To rebuild the data, "
              "run: areg-reconfig apply replace %s %s",
              shard, host->id.text, host->id.text, host->id.text);
}

/* Damage in the index stops the host (store_on_damage). */
static void end_scrub(struct agent *agent, const struct scrub_figures *figures)
{
    char bytes[UNITS_TEXT_BYTES];
    atomic_store(&agent->checks_index, true);
    const enum areg_error error = store_index_verify(agent->host->store);
    atomic_store(&agent->checks_index, false);
    if (error != AREG_OK)
        log_write(agent->host->log, LOG_WARN, "the scrub could not check the store's index: %s", error_sentence(error));
    const enum log_level level = figures->register_count ? LOG_INFO : LOG_DEBUG;
    log_write(agent->host->log, figures->damaged_count ? LOG_WARN : level,
              "scrub finished: %" PRIu64 " register%s read (%s), %" PRIu64 " damaged", figures->register_count,
              figures->register_count == 1 ? "" : "s", units_print_bytes(figures->bytes, bytes),
              figures->damaged_count);
}

static bool take_effect(const struct task_effect *effect, void *arg)
{
    struct agent *agent = arg;
    struct host *host = agent->host;
    switch (effect->kind) {
    case TASK_EFFECT_NOTE:
        if (!work_queue_offer_note(agent->jobs, &effect->note))
            return false;
        if (effect->note.kind == MESSAGE_MARK && effect->note.mark.is_damaged)
            troubles_note_damage(&host->troubles, clock_now_ns(), &effect->note);
        break;
    case TASK_EFFECT_REPLY:
        errands_end(agent->errands, &(struct worker){.reply = effect});
        break;
    case TASK_EFFECT_LOG:
        log_write(host->log, LOG_ERROR, "%s", effect->text);
        break;
    case TASK_EFFECT_ASK:
        agent_ask(agent, effect->asked);
        break;
    case TASK_EFFECT_DATA_LOST:
        tell_lost_data(host, effect->lost.shard);
        break;
    case TASK_EFFECT_REPAIRED:
        troubles_note_repairs(&host->troubles, clock_now_ns(), &host->id, &effect->repaired);
        break;
    case TASK_EFFECT_SCRUBBED:
        end_scrub(agent, &effect->scrubbed);
        break;
    }
    return true;
}

/* ---------------------------------------------------------------- a lane's thread */

static void load(struct lane *lane)
{
    struct host *host = lane->agent->host;
    struct store_txn *txn = NULL;
    const char *failed = "store";
    atomic_store(&lane->load_ns, clock_now_ns() + LOAD_NS); /* first, so that no later agent_wake() is missed */
    const struct task_input input = {.configs = host_configs(host),
                                     .scrub_pace = host_settings(host).scrub,
                                     .return_count = atomic_load(&host->return_count)};
    enum areg_error error = store_begin(host->store, STORE_READ, &txn);
    if (error == AREG_OK)
        error = tasks_load(lane->agent->tasks, lane->id, &input, txn, &failed);
    store_abort(txn);
    config_snapshot_unref(input.configs);
    if (error == AREG_OK)
        return;
    atomic_store(&lane->load_ns, clock_now_ns() + AGAIN_NS);
    log_limited(host->log, &lane->trouble, LOG_ERROR, "cannot read the background work of the %s: %s", failed,
                error_name(error));
}

/* Pass on the asks, and publish the status. One lock covers both, so that every status shows an open ask. */
static void publish(struct lane *lane)
{
    struct agent *agent = lane->agent;
    pthread_mutex_lock(&agent->lock);
    for (enum task_id id = 0; id < TASK_COUNT; id++) {
        if (!agent->is_asked[id] || tasks_lane_of(id) != lane->id)
            continue;
        agent->is_asked[id] = false;
        tasks_ask(agent->tasks, id);
    }
    tasks_status(agent->tasks, lane->id, &agent->status);
    pthread_mutex_unlock(&agent->lock);
}

static void take_outcome(struct areg_client *client, struct client_done *done, void *arg)
{
    (void)client;
    (void)arg;
    tasks_done(clock_now_ns(), done);
}

/* The main lane's part of a turn. */
static void run_client(struct agent *agent, struct task_turn *turn)
{
    errands_begin(agent->errands, &(struct worker){.tasks = agent->tasks}, clock_now_ns());
    hub_lock(agent->client);
    turn->now_ns = clock_now_ns();
    tasks_step(agent->tasks, turn, agent->client->engine);
    hub_unlock(agent->client);
    areg_run(agent->client, AREG_NO_WAIT);
}

/* `wake_ns` is at most LOAD_NS away. */
static void sleep_until(struct lane *lane, uint64_t wake_ns)
{
    struct pollfd fds[2] = {{.fd = lane->wake_fd, .events = POLLIN},
                            {.fd = lane->id == TASK_LANE_MAIN ? areg_fd(lane->agent->client) : -1, .events = POLLIN}};
    const uint64_t now_ns = clock_now_ns();
    eventfd_t count;
    if (poll(fds, 2, wake_ns <= now_ns ? 0 : (int)((wake_ns - now_ns) / 1000000 + 1)) > 0 && fds[0].revents)
        eventfd_read(lane->wake_fd, &count);
}

static void *run(void *arg)
{
    struct lane *lane = arg;
    struct agent *agent = lane->agent;
    while (!atomic_load(&agent->is_stopping)) {
        if (clock_now_ns() >= atomic_load(&lane->load_ns))
            load(lane);
        struct task_turn turn = {.lane = lane->id,
                                 .is_fenced = host_is_fenced(agent->host),
                                 .may_serve = host_may_serve(agent->host),
                                 .now_ns = clock_now_ns(),
                                 .wall_s = clock_wall_ns() / 1000000000};
        tasks_read(agent->tasks, &turn);
        if (lane->id == TASK_LANE_MAIN)
            run_client(agent, &turn);
        uint64_t wake_ns = UINT64_MAX;
        if (!tasks_deliver(agent->tasks, lane->id, take_effect, agent))
            wake_ns = u64_min(wake_ns, clock_now_ns() + AGAIN_NS);
        publish(lane);
        wake_ns = u64_min(wake_ns, atomic_load(&lane->load_ns));
        sleep_until(lane, u64_min(wake_ns, tasks_wake_ns(agent->tasks, &turn)));
    }
    return NULL;
}

/* ---------------------------------------------------------------- start, stop */

static enum areg_error start(struct agent *agent, const char *address)
{
    static const char *const NAMES[] = {"aregd agent", "aregd scrub"}; /* for top -H and profilers */
    struct host *host = agent->host;
    for (enum task_lane id = 0; id < TASK_LANE_COUNT; id++)
        agent->lanes[id] = (struct lane){.agent = agent, .id = id, .wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)};
    for (enum task_lane id = 0; id < TASK_LANE_COUNT; id++)
        if (agent->lanes[id].wake_fd < 0)
            return AREG_EIO;
    agent->tasks = tasks_create(&(struct task_host){{host->id, host->incarnation}, host->store, host->replica});
    /* The host is its own seed for the cluster map. */
    const enum areg_error error =
        agent->tasks ? handle_open_sealed(&agent->client, &address, 1, host->keyring) : AREG_ENOMEM;
    if (error != AREG_OK)
        return error;
    agent->client->direct = take_outcome;
    for (struct lane *lane = agent->lanes; lane < agent->lanes + TASK_LANE_COUNT; lane++) {
        load(lane); /* already the first status shows the stored figures */
        publish(lane);
        lane->is_started = pthread_create(&lane->thread, NULL, run, lane) == 0;
        if (!lane->is_started)
            return AREG_ENOMEM;
        pthread_setname_np(lane->thread, NAMES[lane->id]);
    }
    return AREG_OK;
}

enum areg_error agent_start(struct agent **agent, struct host *host, struct work_queue *jobs, struct errands *errands,
                            const char *address)
{
    struct agent *made = malloc(sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    *made = (struct agent){.host = host, .jobs = jobs, .errands = errands};
    pthread_mutex_init(&made->lock, NULL);
    const enum areg_error error = start(made, address);
    if (error == AREG_OK)
        *agent = made;
    else
        agent_stop(made);
    return error;
}

void agent_stop(struct agent *agent)
{
    if (!agent)
        return;
    atomic_store(&agent->is_stopping, true);
    agent_wake(agent);
    for (unsigned i = 0; i < TASK_LANE_COUNT; i++)
        CHECK(!agent->lanes[i].is_started || pthread_join(agent->lanes[i].thread, NULL) == 0);
    for (unsigned i = 0; i < TASK_LANE_COUNT; i++)
        if (agent->lanes[i].wake_fd >= 0)
            close(agent->lanes[i].wake_fd);
    areg_close(agent->client);
    tasks_destroy(agent->tasks);
    pthread_mutex_destroy(&agent->lock);
    free(agent);
}
