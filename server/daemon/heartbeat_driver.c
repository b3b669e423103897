#include "server/daemon/heartbeat_driver.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/os/clock.h"
#include "net/link/host_release.h"
#include "net/socket/dealers.h"
#include "server/daemon/recent.h"

#include <inttypes.h>
#include <stdlib.h>

/* A member that has not answered for this long is named in the log. */
enum { UNHEARD_S = 5 };

/* How long heartbeat_driver_flush() waits. */
#define FLUSH_NS UINT64_C(200000000)

/** Its index is its number in the dealers. Its contact has that number plus one, until it leaves the table. */
struct connection {
    struct contact *contact; /* NULL: unused */
    bool is_missed;          /* the log has named it */
    const char *obstacle;    /* as last logged */
    enum host_release release;
    bool is_logged_as_old;
};

struct heartbeat_driver {
    struct host *host;
    struct work_queue *jobs;
    struct task_runner *runner;
    struct dealers *dealers;
    struct packet_writer *writer;
    pthread_t thread;
    bool is_running;
    atomic_bool is_stopping;
    atomic_bool admits_all;

    pthread_mutex_t lock; /* for host->heartbeat, and the following fields */
    pthread_cond_t is_flushed;
    uint64_t wake_ns;      /* of the thread */
    uint64_t flush_end_ns; /* while heartbeat_driver_flush() waits; else 0 */
    enum fence_state logged_state;
    bool has_logged_wait;
    struct allow_driver allow;
    struct recent round_trips;
    struct connection connections[DEALER_COUNT_MAX];
};

/* ---------------------------------------------------------------- the shared heartbeat */

struct heartbeat *heartbeat_lock(struct heartbeat_driver *driver)
{
    pthread_mutex_lock(&driver->lock);
    return driver->host->heartbeat;
}

/** Returns whether the state has changed. */
static bool publish_fence(struct heartbeat_driver *driver)
{
    const struct fence *fence = driver->host->heartbeat->fence;
    if (!fence)
        return false;
    atomic_store(&driver->admits_all, fence_admits_all(fence));
    return atomic_exchange(&driver->host->fence_state, fence_state(fence)) != fence_state(fence);
}

void heartbeat_unlock(struct heartbeat_driver *driver)
{
    const bool is_waking = publish_fence(driver) || driver->flush_end_ns != 0 ||
                           heartbeat_wake_ns(driver->host->heartbeat) < driver->wake_ns;
    if (is_waking)
        driver->wake_ns = 0;
    pthread_mutex_unlock(&driver->lock);
    if (is_waking)
        dealers_interrupt(driver->dealers);
}

bool heartbeat_driver_admits(struct heartbeat_driver *driver, const struct request *request)
{
    if (atomic_load(&driver->admits_all))
        return true;
    const bool admits = fence_admits(heartbeat_lock(driver)->fence, request);
    pthread_mutex_unlock(&driver->lock);
    return admits;
}

void heartbeat_driver_flush(struct heartbeat_driver *driver)
{
    heartbeat_hurry(heartbeat_lock(driver));
    driver->flush_end_ns = clock_now_ns() + FLUSH_NS;
    dealers_interrupt(driver->dealers);
    while (driver->flush_end_ns != 0)
        pthread_cond_wait(&driver->is_flushed, &driver->lock);
    pthread_mutex_unlock(&driver->lock);
}

void heartbeat_driver_reload(struct heartbeat_driver *driver, const struct credentials *credentials)
{
    heartbeat_lock(driver);
    allow_driver_reload(&driver->allow, credentials);
    heartbeat_unlock(driver);
}

void heartbeat_driver_allow_status(struct heartbeat_driver *driver, struct allow_status *status)
{
    heartbeat_lock(driver);
    allow_driver_status(&driver->allow, status);
    heartbeat_unlock(driver);
}

int64_t heartbeat_driver_round_trip_us(struct heartbeat_driver *driver)
{
    heartbeat_lock(driver);
    const int64_t usual_us = recent_usual_us(&driver->round_trips, clock_now_ns());
    pthread_mutex_unlock(&driver->lock);
    return usual_us;
}

/* ---------------------------------------------------------------- connections; the lock is held */

/** A contact keeps the address that its configuration names, because status reports it under that one. */
static const char *address_of(struct heartbeat_driver *driver, const struct contact *contact)
{
    return moved_address(host_settings(driver->host).moved, &contact->id, contact->address);
}

/** After a failure, the next turn tries again. */
static void follow_contacts(struct heartbeat_driver *driver)
{
    for (unsigned i = 0; i < dealers_count(driver->dealers); i++) {
        struct connection *connection = &driver->connections[i];
        if (connection->contact && connection->contact->connection != i + 1) {
            dealers_remove(driver->dealers, i);
            *connection = (struct connection){0};
        }
    }
    FOR_EACH_CONTACT (contact, &driver->host->heartbeat->contacts) {
        if (!contact->address[0] || contact->connection != 0 ||
            dealers_add(driver->dealers, address_of(driver, contact), driver->host->keyring) != AREG_OK)
            continue;
        unsigned index = 0;
        while (driver->connections[index].contact)
            index++;
        driver->connections[index].contact = contact;
        contact->connection = index + 1;
    }
}

/* A host that is too old counts as silent. */
static void take_packet(struct heartbeat_driver *driver, struct connection *connection, struct packet *packet)
{
    struct contact *contact = connection->contact;
    struct packet_reader reader;
    struct reply reply;
    struct request note;
    uint32_t version;
    const bool is_readable = contact && contact->is_up &&
                             host_release_screen(&connection->release, packet) == AREG_OK &&
                             packet_open(&reader, packet, &version) == AREG_OK;
    if (is_readable && contact->asked_ns != 0)
        recent_add(&driver->round_trips, contact->asked_ns, clock_now_ns());
    while (is_readable && packet_next_reply(&reader, &reply) == AREG_OK)
        if (heartbeat_receive(driver->host->heartbeat, clock_now_ns(), contact, &reply, &note))
            work_queue_offer_note(driver->jobs, &note);
    packet_fini(packet);
}

static void receive(struct heartbeat_driver *driver)
{
    struct packet packet;
    unsigned index;
    enum denial denial;
    bool is_up;
    /* Bounded, so that a host that floods this one cannot keep the thread from its other work. */
    for (unsigned i = 0; i < DEALER_COUNT_MAX && dealers_receive(driver->dealers, &index, &packet); i++)
        take_packet(driver, &driver->connections[index], &packet);
    while (dealers_next_change(driver->dealers, &index, &is_up)) {
        const struct proof proof = is_up ? dealers_proof(driver->dealers, index) : (struct proof){0};
        driver->connections[index].release = HOST_RELEASE_UNKNOWN;
        heartbeat_note_connection(driver->connections[index].contact, is_up ? &proof : NULL);
    }
    while (dealers_next_refusal(driver->dealers, &index, &denial))
        allow_sync_note_refusal(driver->connections[index].contact, denial);
}

static void send_beats(struct heartbeat_driver *driver, uint64_t now_ns)
{
    struct beat beat;
    struct packet packet;
    while (heartbeat_next_beat(driver->host->heartbeat, now_ns, &beat)) {
        const enum host_release release = driver->connections[beat.contact->connection - 1].release;
        const struct request query = host_release_query();
        unsigned added_count = 0;
        if (beat.request_count == 0)
            dealers_renew(driver->dealers, beat.contact->connection - 1);
        while (release != HOST_RELEASE_TOO_OLD && added_count < beat.request_count &&
               packet_add_request(driver->writer, &beat.requests[added_count]) == AREG_OK)
            added_count++;
        if (added_count == 0)
            continue;
        if (release == HOST_RELEASE_UNKNOWN)
            (void)!packet_add_request(driver->writer, &query); /* or else the next beat asks */
        packet_take(driver->writer, &packet);
        dealers_send(driver->dealers, beat.contact->connection - 1, &packet);
    }
}

/* ---------------------------------------------------------------- the log */

/** Once, also if the connection is renewed in between. */
static void log_release(struct heartbeat_driver *driver, struct connection *connection)
{
    const struct contact *contact = connection->contact;
    if (connection->release == HOST_RELEASE_TOO_OLD && !connection->is_logged_as_old)
        log_write(driver->host->log, LOG_WARN, "%s at %s " LEVEL_TOO_OLD_TEXT "; until then it counts as down",
                  contact->id.text[0] ? contact->id.text : "the host", address_of(driver, contact));
    if (connection->release != HOST_RELEASE_UNKNOWN)
        connection->is_logged_as_old = connection->release == HOST_RELEASE_TOO_OLD;
}

static void log_contact(struct heartbeat_driver *driver, struct connection *connection, uint64_t now_ns)
{
    struct host *host = driver->host;
    const struct contact *contact = connection->contact;
    const bool is_missed = contact->fence.is_member && contact->unheard_ns != 0 &&
                           now_ns - contact->unheard_ns >= UNHEARD_S * UINT64_C(1000000000);
    log_release(driver, connection);
    if (is_missed && !connection->is_missed && !connection->is_logged_as_old)
        log_write(host->log, LOG_WARN,
                  "%s at %s has not answered for %d s: it is down, or cannot be reached from here. For what that "
                  "means, run: areg-reconfig status",
                  contact->id.text, address_of(driver, contact), UNHEARD_S);
    if (connection->is_missed && !is_missed && contact->fence.is_member)
        log_write(host->log, LOG_INFO, "%s answers again", contact->id.text);
    connection->is_missed = is_missed;
    if (host->heartbeat->allow && contact->allow.obstacle && contact->allow.obstacle != connection->obstacle)
        allow_driver_log_obstacle(&driver->allow, contact);
    connection->obstacle = contact->allow.obstacle;
    if (heartbeat_has_other_cluster(host->heartbeat, contact))
        troubles_note_other_cluster(
            &host->troubles, now_ns,
            &(struct other_cluster){contact->heard_id, contact->address, contact->cluster, host->cluster->digest});
}

/** Returns whether there was anything to log. */
static bool log_fence(struct heartbeat_driver *driver, const struct fence *fence, uint64_t now_ns)
{
    struct host *host = driver->host;
    const enum fence_state state = fence_state(fence);
    const bool is_late = state == FENCE_WAITING && now_ns >= host->started_ns + FENCE_PATIENCE_NS + HEARTBEAT_NS;
    char why[FENCE_WHY_BYTES];
    if (state == driver->logged_state && (!is_late || driver->has_logged_wait))
        return false;
    fence_print_why(fence, why);
    if (is_late)
        log_write(host->log, LOG_WARN, "this host does not serve yet: %s. Start enough of them for a quorum", why);
    else if (state == FENCE_WENT_BACK)
        host_tell_fenced(host, why);
    else if (driver->has_logged_wait)
        log_write(host->log, LOG_INFO, "this host serves now");
    driver->has_logged_wait = is_late;
    driver->logged_state = state;
    return true;
}

/* ---------------------------------------------------------------- the thread */

static void end_flush(struct heartbeat_driver *driver, uint64_t now_ns)
{
    FOR_EACH_CONTACT (contact, &driver->host->heartbeat->contacts)
        if (now_ns < driver->flush_end_ns && contact->is_up && fence_awaits(contact))
            return;
    driver->flush_end_ns = 0;
    pthread_cond_signal(&driver->is_flushed);
}

/** Returns when the next turn is due. */
static uint64_t take_turn(struct heartbeat_driver *driver)
{
    struct host *host = driver->host;
    struct heartbeat *heartbeat = heartbeat_lock(driver);
    follow_contacts(driver);
    receive(driver);
    const uint64_t now_ns = clock_now_ns();
    heartbeat_tick(heartbeat, now_ns);
    if (heartbeat->allow)
        allow_driver_follow(&driver->allow, now_ns);
    follow_contacts(driver);
    send_beats(driver, now_ns);
    publish_fence(driver);
    atomic_store(&host->is_outvoted, heartbeat_is_outvoted(heartbeat));
    const bool has_returns = host_publish_returns(host, &heartbeat->returns);
    const bool has_verdict = heartbeat->fence && log_fence(driver, heartbeat->fence, now_ns);
    if (heartbeat_take_commit(heartbeat, now_ns) || has_verdict)
        work_queue_wake(driver->jobs);
    if (driver->runner && (has_verdict || has_returns))
        task_runner_wake(driver->runner); /* After a verdict, it repeats the notes that were dropped meanwhile. */
    for (unsigned i = 0; i < dealers_count(driver->dealers); i++)
        if (driver->connections[i].contact)
            log_contact(driver, &driver->connections[i], now_ns);
    host_watch_descriptors(host);
    if (host->store)
        troubles_watch_files(&host->troubles, host->store, host->data);
    end_flush(driver, now_ns);
    const uint64_t wake_ns =
        u64_min(heartbeat_wake_ns(heartbeat), driver->flush_end_ns ? driver->flush_end_ns : UINT64_MAX);
    driver->wake_ns = wake_ns;
    pthread_mutex_unlock(&driver->lock);
    return wake_ns;
}

static void *run(void *arg)
{
    struct heartbeat_driver *driver = arg;
    while (!atomic_load(&driver->is_stopping)) {
        dealers_set_timer(driver->dealers, take_turn(driver));
        dealers_wait(driver->dealers, -1);
    }
    return NULL;
}

enum areg_error heartbeat_driver_create(struct heartbeat_driver **driver, struct host *host, struct gate *gate,
                                        struct work_queue *jobs)
{
    struct heartbeat_driver *made = calloc(1, sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    made->host = host;
    made->jobs = jobs;
    made->logged_state = FENCE_WAITING;
    pthread_mutex_init(&made->lock, NULL);
    pthread_cond_init(&made->is_flushed, NULL);
    made->writer = packet_writer_create();
    const enum areg_error error = made->writer ? dealers_create(&made->dealers) : AREG_ENOMEM;
    if (error != AREG_OK) {
        heartbeat_driver_destroy(made);
        return error;
    }
    /* The gate admits the task runner from now on, and a sole host is confirmed before it is ready. */
    heartbeat_tick(host->heartbeat, clock_now_ns());
    if (gate)
        allow_driver_init(&made->allow, host, gate);
    publish_fence(made);
    *driver = made;
    return AREG_OK;
}

enum areg_error heartbeat_driver_start(struct heartbeat_driver *driver, struct task_runner *runner)
{
    driver->runner = runner;
    driver->is_running = pthread_create(&driver->thread, NULL, run, driver) == 0;
    if (!driver->is_running)
        return AREG_ENOMEM;
    pthread_setname_np(driver->thread, "aregd heartbeat"); /* for top -H and profilers */
    return AREG_OK;
}

void heartbeat_driver_destroy(struct heartbeat_driver *driver)
{
    if (!driver)
        return;
    if (driver->is_running) {
        atomic_store(&driver->is_stopping, true);
        dealers_interrupt(driver->dealers);
        CHECK(pthread_join(driver->thread, NULL) == 0);
    }
    allow_driver_fini(&driver->allow);
    dealers_destroy(driver->dealers, 0);
    packet_writer_destroy(driver->writer);
    pthread_cond_destroy(&driver->is_flushed);
    pthread_mutex_destroy(&driver->lock);
    free(driver);
}
