/*
 * The hubs of a process: each is created for its first handle, ends with its last one, and is useless after fork().
 */
#include "client/lib/hub_inside.h"

#include "client/lib/value.h"
#include "core/base/check.h"
#include "core/os/clock.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Freed value buffers kept for reuse while handles exist: about what a program has in flight. */
#define KEPT_BYTES_MAX (UINT32_C(64) << 20)

/* A payload dropped for lack of memory is retried about once a second. It is blamed for failures for this long. */
#define LACKED_NS UINT64_C(5000000000)

/*
 * An error-checking mutex: if a signal handler forks while its thread holds the lock, locking again fails instead of
 * deadlocking.
 */
static pthread_mutex_t process_lock = PTHREAD_ERRORCHECK_MUTEX_INITIALIZER_NP;
static struct hub *hubs[HUB_COUNT_MAX]; /* NULL: it has no handle */
static atomic_uint hub_count;
static _Atomic uint64_t failed_allocation_ns; /* the last one since the first hub was created; or 0 */

static void init_lock(struct hub *hub)
{
    pthread_mutexattr_t checked;
    pthread_mutexattr_init(&checked);
    pthread_mutexattr_settype(&checked, PTHREAD_MUTEX_ERRORCHECK);
    pthread_mutex_init(&hub->lock, &checked);
    pthread_mutexattr_destroy(&checked);
}

/* ---------------------------------------------------------------- fork() */

/* Which locks before_fork() has taken. No other code holds the locks of two hubs. */
static thread_local struct {
    bool has_process;
    bool has_hub[HUB_COUNT_MAX];
} forking;

static void before_fork(void)
{
    /* If a signal handler forks in the middle of a call, this thread already holds a hub's lock. Then it takes no lock
     * here: another thread may hold the process's lock and wait for that hub's, so both would wait for ever. */
    forking.has_process = !value_is_held() && pthread_mutex_lock(&process_lock) == 0;
    for (unsigned i = 0; i < HUB_COUNT_MAX; i++)
        forking.has_hub[i] = forking.has_process && hubs[i] && pthread_mutex_lock(&hubs[i]->lock) == 0;
}

static void after_fork(void)
{
    for (unsigned i = 0; i < HUB_COUNT_MAX; i++)
        if (forking.has_hub[i])
            pthread_mutex_unlock(&hubs[i]->lock);
    if (forking.has_process)
        pthread_mutex_unlock(&process_lock);
}

/* The connections and the threads belong to the parent process. The child gets new hubs with its next handles. */
static void begin_child(void)
{
    static const pthread_mutex_t unlocked = PTHREAD_ERRORCHECK_MUTEX_INITIALIZER_NP;
    process_lock = unlocked;
    for (unsigned i = 0; i < HUB_COUNT_MAX; i++) {
        if (!hubs[i])
            continue;
        init_lock(hubs[i]);
        hubs[i]->is_inherited = true;
        hubs[i]->is_torn = !forking.has_hub[i];
        dealers_forget(hubs[i]->dealers);
        hubs[i] = NULL;
    }
    hub_count = 0;
}

/* Not at the first handle: a fork that another thread has begun by then would skip the handlers. */
__attribute__((constructor)) static void watch_forks(void)
{
    pthread_atfork(before_fork, after_fork, begin_child);
}

/* ---------------------------------------------------------------- joining and leaving */

static enum areg_error hub_create(unsigned index)
{
    struct hub *made = calloc(1, sizeof *made);
    const enum areg_error error = made ? dealers_create(&made->dealers) : AREG_ENOMEM;
    if (error) {
        free(made);
        return error;
    }
    if (hub_count++ == 0) {
        buffer_keep_freed(KEPT_BYTES_MAX);
        atomic_store(&failed_allocation_ns, 0);
    }
    made->index = index;
    made->wake_ns = made->timer_ns = UINT64_MAX;
    init_lock(made);
    pthread_condattr_t monotonic;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&made->gathered, &monotonic);
    pthread_condattr_destroy(&monotonic);
    hubs[index] = made;
    return AREG_OK;
}

static void hub_destroy(struct hub *hub, uint32_t linger_ms)
{
    for (unsigned i = 0; i < DEALER_COUNT_MAX; i++)
        link_destroy(hub->lines[i].link);
    if (hub->is_inherited) {
        dealers_free(hub->dealers);
    } else {
        dealers_destroy(hub->dealers, linger_ms);
        pthread_cond_destroy(&hub->gathered);
        pthread_mutex_destroy(&hub->lock);
    }
    free(hub);
}

static void init_seat(struct areg_client *client, struct hub *hub, uint32_t number)
{
    struct hub_seat *seat = &client->seat;
    *seat = (struct hub_seat){
        .hub = hub, .number = number, .wake_ns = UINT64_MAX, .alarm_ns = UINT64_MAX, .event_fd = -1, .watched_fd = -1};
    memset(seat->peers, 0xFF, sizeof seat->peers);
    sem_init(&seat->woken, 0, 0);
}

enum areg_error hub_join(struct areg_client *client, unsigned hub_index)
{
    CHECK(hub_index < HUB_COUNT_MAX);
    pthread_mutex_lock(&process_lock);
    enum areg_error error = hubs[hub_index] ? AREG_OK : hub_create(hub_index);
    struct hub *hub = hubs[hub_index];
    uint32_t number = 0;
    if (!error) {
        pthread_mutex_lock(&hub->lock);
        while (number <= CLIENT_NUMBER_MAX && hub->clients[number])
            number++;
        if (number > CLIENT_NUMBER_MAX) {
            error = AREG_EBUSY;
        } else {
            hub->clients[number] = client;
            hub->client_count++;
            hub->number_end = number < hub->number_end ? hub->number_end : number + 1;
            init_seat(client, hub, number);
            client->port.asking_phase = hub->asking_phase;
        }
        pthread_mutex_unlock(&hub->lock);
    }
    pthread_mutex_unlock(&process_lock);
    return error;
}

uint64_t hub_generation(const struct areg_client *client)
{
    return client->seat.hub->generation;
}

unsigned hub_table_count(void)
{
    return atomic_load_explicit(&hub_count, memory_order_relaxed);
}

unsigned hub_index_of(const struct areg_client *client)
{
    return client->seat.hub->index;
}

/* Take the handle out of the hub. True: it was the last one. */
static bool leave(struct areg_client *client)
{
    struct hub_seat *seat = &client->seat;
    struct hub *hub = seat->hub;
    value_hold();
    pthread_mutex_lock(&process_lock);
    pthread_mutex_lock(&hub->lock);
    hub_flush(hub);                                /* so that no line refers to this handle any more */
    const bool is_last = --hub->client_count == 0; /* then hub_destroy() sends what is queued, and closes all lines */
    for (unsigned i = 0; i < seat->line_count && !is_last; i++)
        if (seat->lines[i] != LINE_NONE)
            hub_give_line(client, seat->lines[i]);
    if (client->engine && client_generation(client->engine) > hub->generation)
        hub->generation = client_generation(client->engine);
    if (client->port.asking_phase > hub->asking_phase)
        hub->asking_phase = client->port.asking_phase;
    hub->clients[seat->number] = NULL;
    hub->watcher_count -= seat->watched_fd >= 0;
    if (is_last)
        hubs[hub->index] = NULL;
    if (is_last && --hub_count == 0)
        buffer_keep_freed(0);
    hub_release(hub);
    pthread_mutex_unlock(&process_lock);
    value_release();
    return is_last;
}

void hub_leave(struct areg_client *client, uint32_t linger_ms)
{
    struct hub_seat *seat = &client->seat;
    struct hub *hub = seat->hub;
    if (!hub)
        return;
    if (!hub->is_inherited) {
        hub_drain(client, clock_now_ns() + UINT64_C(1000000) * linger_ms);
        sem_destroy(&seat->woken);
    }
    if (hub->is_inherited ? --hub->client_count == 0 : leave(client))
        hub_destroy(hub, linger_ms);
    if (seat->watched_fd >= 0)
        close(seat->watched_fd);
    if (seat->event_fd >= 0)
        close(seat->event_fd);
}

/* ---------------------------------------------------------------- lack of memory */

void hub_note_failed_allocation(void)
{
    atomic_store(&failed_allocation_ns, clock_now_ns());
}

bool hub_lacked_memory(const struct areg_client *client)
{
    const struct hub_seat *seat = &client->seat;
    const uint64_t now_ns = clock_now_ns();
    const uint64_t since_ns = now_ns > LACKED_NS ? now_ns - LACKED_NS : 0;
    if (atomic_load(&failed_allocation_ns) > since_ns)
        return true;
    /* Programs that link the library statically do without allocations.c. */
    for (unsigned i = 0; i < seat->line_count; i++)
        if (seat->lines[i] != LINE_NONE && hub_line_is_up(client, seat->lines[i]) &&
            link_lacked_memory(seat->hub->lines[seat->lines[i]].link, since_ns))
            return true;
    return false;
}
