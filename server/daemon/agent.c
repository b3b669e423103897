#include "server/daemon/agent.h"

#include "client/lib/handle.h"
#include "core/check.h"
#include "core/figures.h"
#include "core/os/clock.h"
#include "server/tasks/worker.h"

#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* The retry delay after running out of memory, or finding the writer's queue full. */
#define AGAIN_NS UINT64_C(20000000)

/* The interval at which the worker reloads its jobs from the store. */
#define LOAD_NS UINT64_C(60000000000)

#define GREET_NS (GREETING_INTERVAL_MS * UINT64_C(1000000))

struct agent {
    struct host *host;
    struct work_queue *jobs;
    struct errands *errands;
    struct areg_client *client;
    struct worker *worker;
    struct repairs *repairs;
    pthread_t thread;
    int wake_fd;
    atomic_bool is_stopping;
    atomic_bool has_news;
    atomic_bool is_curious; /* send a HELLO to all peers, to see which are reachable */
    struct job *unsent;     /* a note that the writer's queue had no room for */
    uint64_t load_ns;       /* time of the next periodic reload */
    uint64_t rested_ns;     /* no reload before this */
    uint64_t greet_ns;      /* time of the next periodic greeting */
    struct log_limit trouble;
};

void agent_nudge(struct agent *agent)
{
    const uint64_t one = 1;
    if (write(agent->wake_fd, &one, sizeof one) < 0)
        return; /* The counter is full, so the thread wakes anyway. */
}

void agent_wake(struct agent *agent)
{
    atomic_store(&agent->has_news, true);
    agent_nudge(agent);
}

bool agent_print_heard(struct agent *agent, char *to, size_t room_bytes)
{
    size_t used_bytes = 0;
    to[0] = 0;
    hub_lock(agent->client);
    const uint64_t now_ns = clock_now_ns();
    const struct client *engine = agent->client->engine;
    for (unsigned i = 0; i < client_peer_count(engine) && used_bytes < room_bytes; i++) {
        const struct client_peer_name name = client_peer_name(engine, i);
        if (name.told_ns != 0)
            used_bytes += (size_t)snprintf(to + used_bytes, room_bytes - used_bytes, "%s\"%s@%s\":%" PRIu64,
                                           used_bytes > 0 ? "," : "", name.host.text, client_peer_address(engine, i),
                                           (now_ns - name.told_ns) / 1000000);
    }
    hub_unlock(agent->client);
    atomic_store(&agent->is_curious, true);
    agent_wake(agent);
    return used_bytes < room_bytes;
}

static void worker_ended(struct areg_client *client, struct client_done *done, void *arg)
{
    struct agent *agent = arg;
    hub_lock(client);
    if (!mender_done(repairs_mender(agent->repairs), done))
        worker_done(agent->worker, client->engine, clock_now_ns(), done);
    hub_unlock(client);
}

/* Reload the worker's jobs from the store. */
static void load(struct agent *agent)
{
    struct store_txn *txn = NULL;
    uint64_t hidden_count;
    const uint64_t began_ns = clock_thread_ns();
    agent->load_ns = clock_now_ns() + LOAD_NS;
    enum areg_error error = store_begin(agent->host->store, STORE_READ, &txn);
    if (error == AREG_OK)
        error = worker_load(agent->worker, txn);
    if (error == AREG_OK)
        error = mender_load(repairs_mender(agent->repairs), txn);
    store_abort(txn);
    agent->rested_ns = clock_rested_ns(began_ns);
    if (error == AREG_OK)
        return;
    atomic_store(&agent->has_news, true);
    if (log_limit_take(&agent->trouble, clock_now_ns(), &hidden_count))
        log_write(agent->host->log, LOG_ERROR,
                  "cannot read which registers to transfer: %s (similar messages suppressed: %" PRIu64 ")",
                  error_name(error), hidden_count);
}

static void tell_other_clusters(struct agent *agent)
{
    const struct client *engine = agent->client->engine;
    int lead_count = 0; /* of other clusters over this one, which has the host itself */
    hub_lock(agent->client);
    for (unsigned i = 0; i < client_peer_count(engine); i++) {
        const struct client_peer_name name = client_peer_name(engine, i);
        if (!name.has_cluster)
            continue;
        const bool is_other = !config_id_equal(name.cluster, agent->host->cluster->digest);
        lead_count += is_other ? 1 : -1;
        if (!is_other)
            continue;
        const struct other_cluster peer = {.host = name.host,
                                           .address = client_peer_address(engine, i),
                                           .digest = name.cluster,
                                           .own_digest = agent->host->cluster->digest};
        troubles_note_other_cluster(&agent->host->troubles, clock_now_ns(), &peer);
    }
    hub_unlock(agent->client);
    atomic_store(&agent->host->is_outvoted, lead_count > 0);
}

/* Send a HELLO to all hosts that this one must reach, including members of configurations that are not decided yet. */
static void greet(struct agent *agent)
{
    struct store_txn *txn = NULL;
    struct slice descriptor;
    struct link link;
    enum areg_error error = store_begin(agent->host->store, STORE_READ, &txn);
    hub_lock(agent->client);
    agent->greet_ns = clock_now_ns() + (client_cluster(agent->client->engine) ? GREET_NS : AGAIN_NS);
    for (uint32_t slot = 1; !error && (error = store_config_next(txn, &slot, &descriptor)) == AREG_OK; slot++)
        if (store_link_get(txn, slot, &link) == AREG_OK && link.status != LINK_FINALIZED)
            client_greet(agent->client->engine, descriptor, clock_now_ns());
    hub_unlock(agent->client);
    store_abort(txn);
}

/* Pass the worker's notes to the writer. Returns whether all were accepted. */
static bool send_notes(struct agent *agent)
{
    struct request note;
    for (;;) {
        if (!agent->unsent) {
            if (!worker_next_note(agent->worker, &note))
                return true;
            agent->unsent = job_of_note(&note); /* work that is not recorded is repeated after a restart */
        }
        if (!agent->unsent || !work_queue_offer(agent->jobs, agent->unsent))
            return false;
        agent->unsent = NULL;
    }
}

/* Log that this host has lost its data. Only an admin can repair that. */
static void tell_refusals(struct agent *agent)
{
    struct config config;
    while (worker_next_refusal(agent->worker, &config)) {
        atomic_store(&agent->host->has_lost_data, true);
        log_write(agent->host->log, LOG_ERROR,
                  "this host has lost its data: shard %" PRIu32
                  " has another incarnation of %s as its member, so this one does not serve it. To rebuild the data, "
                  "run: areg-reconfig apply replace %s %s",
                  config.shard, agent->host->id.text, agent->host->id.text, agent->host->id.text);
    }
}

static void tell_stuck(struct agent *agent)
{
    struct worker_stuck stuck;
    while (worker_next_stuck(agent->worker, &stuck))
        log_write(agent->host->log, LOG_ERROR,
                  "%" PRIu32 " register%s of shard %" PRIu32
                  " cannot be moved; the first is \"%s\": %s%s%s. The transfer keeps trying; to let it end, write "
                  "such registers anew or delete them",
                  stuck.count, stuck.count == 1 ? "" : "s", stuck.shard, stuck.key, error_name(stuck.error),
                  stuck.detail[0] ? ", " : "", stuck.detail);
}

static void sleep_until(struct agent *agent, uint64_t wake_ns)
{
    struct pollfd fds[2] = {{.fd = agent->wake_fd, .events = POLLIN}, {.fd = areg_fd(agent->client), .events = POLLIN}};
    const uint64_t now_ns = clock_now_ns();
    int wait_ms = -1;
    if (wake_ns != UINT64_MAX)
        wait_ms = wake_ns <= now_ns
                      ? 0
                      : (int)((wake_ns - now_ns) / 1000000 < 1000 ? (wake_ns - now_ns) / 1000000 + 1 : 1000);
    if (poll(fds, 2, wait_ms) > 0 && fds[0].revents) {
        uint64_t count;
        if (read(agent->wake_fd, &count, sizeof count) < 0)
            return;
    }
}

static void *run(void *arg)
{
    struct agent *agent = arg;
    while (!atomic_load(&agent->is_stopping)) {
        const bool is_rested = clock_now_ns() >= agent->rested_ns;
        if ((is_rested && atomic_exchange(&agent->has_news, false)) || clock_now_ns() >= agent->load_ns)
            load(agent);
        if (atomic_exchange(&agent->is_curious, false) || clock_now_ns() >= agent->greet_ns)
            greet(agent);
        errands_begin(agent->errands, agent->worker, clock_now_ns());
        const bool may_repair = host_may_serve(agent->host);
        const bool may_work = !host_is_fenced(agent->host); /* it may find out that the host waits in vain */
        if (may_repair)
            repairs_turn(agent->repairs);
        hub_lock(agent->client);
        if (may_work)
            worker_step(agent->worker, agent->client->engine, clock_now_ns());
        hub_unlock(agent->client);
        areg_run(agent->client, AREG_NO_WAIT);
        tell_other_clusters(agent);
        errands_end(agent->errands, agent->worker);
        tell_refusals(agent);
        tell_stuck(agent);
        host_watch_descriptors(agent->host);
        uint64_t wake_ns = may_work ? worker_wake_ns(agent->worker) : UINT64_MAX;
        const uint64_t mend_ns = may_repair ? mender_wake_ns(repairs_mender(agent->repairs)) : UINT64_MAX;
        wake_ns = mend_ns < wake_ns ? mend_ns : wake_ns;
        wake_ns = agent->load_ns < wake_ns ? agent->load_ns : wake_ns;
        wake_ns = agent->greet_ns < wake_ns ? agent->greet_ns : wake_ns;
        if (!is_rested && atomic_load(&agent->has_news) && agent->rested_ns < wake_ns)
            wake_ns = agent->rested_ns;
        if (!send_notes(agent) || atomic_load(&agent->has_news)) {
            const uint64_t again_ns = clock_now_ns() + AGAIN_NS;
            wake_ns = again_ns < wake_ns ? again_ns : wake_ns;
        }
        sleep_until(agent, wake_ns);
    }
    return NULL;
}

/* ---------------------------------------------------------------- start, stop */

static void agent_free(struct agent *agent)
{
    areg_close(agent->client);
    repairs_destroy(agent->repairs);
    worker_destroy(agent->worker);
    if (agent->unsent)
        job_destroy(agent->unsent);
    if (agent->wake_fd >= 0)
        close(agent->wake_fd);
    free(agent);
}

static void nudge(void *arg)
{
    agent_nudge(arg);
}

/* The host is its own seed for the cluster map. */
static enum areg_error open_client(struct agent *agent, const char *address)
{
    const char *seeds[] = {address};
    const enum areg_error error = handle_open_sealed(&agent->client, seeds, 1, agent->host->keyring);
    if (error != AREG_OK)
        return error;
    agent->client->direct = worker_ended;
    agent->client->direct_arg = agent;
    const struct repairs_options options = {
        .host = agent->host, .jobs = agent->jobs, .client = agent->client, .wake = nudge, .arg = agent};
    return repairs_create(&agent->repairs, &options);
}

enum areg_error agent_start(struct agent **agent, struct host *host, struct work_queue *jobs, struct errands *errands,
                            const char *address)
{
    struct agent *made = calloc(1, sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    made->host = host;
    made->jobs = jobs;
    made->errands = errands;
    atomic_init(&made->has_news, true);
    const struct registration self = {.host = host->id, .incarnation = host->incarnation};
    made->worker = worker_create(&self);
    made->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    enum areg_error error = made->worker ? made->wake_fd >= 0 ? AREG_OK : AREG_EIO : AREG_ENOMEM;
    if (error == AREG_OK)
        error = open_client(made, address);
    if (error == AREG_OK && pthread_create(&made->thread, NULL, run, made) != 0)
        error = AREG_ENOMEM;
    if (error != AREG_OK) {
        agent_free(made);
        return error;
    }
    pthread_setname_np(made->thread, "aregd agent"); /* for top -H and profilers */
    *agent = made;
    return AREG_OK;
}

struct repairs *agent_repairs(struct agent *agent)
{
    return agent->repairs;
}

void agent_stop(struct agent *agent)
{
    if (!agent)
        return;
    atomic_store(&agent->is_stopping, true);
    agent_wake(agent);
    CHECK(pthread_join(agent->thread, NULL) == 0);
    agent_free(agent);
}
