#include "client/lib/hub_inside.h"

#include "client/lib/value.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/os/clock.h"
#include "core/os/descriptor.h"

#include <errno.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* Freed value buffers kept for reuse while handles exist: about what a program has in flight. */
#define KEPT_BYTES_MAX (UINT32_C(64) << 20)

/* How often a closing handle checks whether its values are sent, which another thread may do. */
#define DRAIN_LOOK_NS UINT64_C(5000000)

/* Threads that are woken together have this long to make their next requests, which then leave in one packet. */
#define TOGETHER_NS UINT64_C(2000000)

/* A payload dropped for lack of memory is retried about once a second. It is blamed for failures for this long. */
#define LACKED_NS UINT64_C(5000000000)

/* ---------------------------------------------------------------- one for each process */

/*
 * An error-checking mutex: if a signal handler forks while its thread holds the lock, locking again fails instead of
 * deadlocking.
 */
static pthread_mutex_t process_lock = PTHREAD_ERRORCHECK_MUTEX_INITIALIZER_NP;
static struct hub *process_hub;
static _Atomic uint64_t failed_allocation_ns; /* the last one since the hub was created; or 0 */

static void init_lock(struct hub *hub)
{
    pthread_mutexattr_t checked;
    pthread_mutexattr_init(&checked);
    pthread_mutexattr_settype(&checked, PTHREAD_MUTEX_ERRORCHECK);
    pthread_mutex_init(&hub->lock, &checked);
    pthread_mutexattr_destroy(&checked);
}

/* Which locks before_fork() has taken: the process's, and the hub's. */
static _Thread_local bool is_taken_for_fork[2];

static void before_fork(void)
{
    /* If a signal handler forks in the middle of a call, this thread already holds the hub's lock. Then it takes no
     * lock here: another thread may hold the process's lock and wait for the hub's, so both would wait for ever. */
    const bool is_at_work = value_is_held();
    is_taken_for_fork[0] = !is_at_work && pthread_mutex_lock(&process_lock) == 0;
    is_taken_for_fork[1] = !is_at_work && process_hub && pthread_mutex_lock(&process_hub->lock) == 0;
}

static void after_fork(void)
{
    if (is_taken_for_fork[1])
        pthread_mutex_unlock(&process_hub->lock);
    if (is_taken_for_fork[0])
        pthread_mutex_unlock(&process_lock);
}

/* The connections and the threads belong to the parent process. The child gets a new hub with its next handle. */
static void begin_child(void)
{
    static const pthread_mutex_t unlocked = PTHREAD_ERRORCHECK_MUTEX_INITIALIZER_NP;
    process_lock = unlocked;
    if (process_hub) {
        init_lock(process_hub);
        process_hub->is_inherited = true;
        process_hub->is_torn = !is_taken_for_fork[0] || !is_taken_for_fork[1];
        dealers_forget(process_hub->dealers);
    }
    process_hub = NULL;
}

/* Not at the first handle: a fork that another thread has begun by then would skip the handlers. */
__attribute__((constructor)) static void watch_forks(void)
{
    pthread_atfork(before_fork, after_fork, begin_child);
}

static enum areg_error hub_create(struct hub **hub)
{
    struct hub *made = calloc(1, sizeof *made);
    const enum areg_error error = made ? dealers_create(&made->dealers) : AREG_ENOMEM;
    if (error) {
        free(made);
        return error;
    }
    buffer_keep_freed(KEPT_BYTES_MAX);
    atomic_store(&failed_allocation_ns, 0);
    made->wake_ns = made->timer_ns = UINT64_MAX;
    init_lock(made);
    *hub = made;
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
    pthread_condattr_t monotonic;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&seat->woken, &monotonic);
    pthread_condattr_destroy(&monotonic);
}

enum areg_error hub_join(struct areg_client *client)
{
    pthread_mutex_lock(&process_lock);
    enum areg_error error = process_hub ? AREG_OK : hub_create(&process_hub);
    struct hub *hub = process_hub;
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

static void drain(struct areg_client *client, uint64_t until_ns);
static void unlock(struct hub *hub);
static void arm(struct hub *hub);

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
    if (is_last) {
        process_hub = NULL;
        buffer_keep_freed(0);
    }
    unlock(hub);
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
        drain(client, clock_now_ns() + UINT64_C(1000000) * linger_ms);
        pthread_cond_destroy(&seat->woken); /* in a child, this would wait for ever for a thread of the parent */
    }
    if (hub->is_inherited ? --hub->client_count == 0 : leave(client))
        hub_destroy(hub, linger_ms);
    if (seat->watched_fd >= 0)
        close(seat->watched_fd);
    if (seat->event_fd >= 0)
        close(seat->event_fd);
}

/* The driver may sleep in gather(). */
static void note_awake(struct hub *hub)
{
    if (atomic_fetch_sub(&hub->waking_count, 1) == 1 && hub->driver && !hub->is_inherited)
        pthread_cond_signal(&hub->driver->seat.woken);
}

/* A mutex is not fair. The count tells a driver that never runs out of work to let this thread in. */
static void take_lock(struct hub *hub)
{
    if (pthread_mutex_trylock(&hub->lock) == 0)
        return;
    atomic_fetch_add(&hub->waking_count, 1);
    hub->has_gathered = false;
    pthread_mutex_lock(&hub->lock);
    note_awake(hub);
}

void hub_lock(struct areg_client *client)
{
    int cancel_state;
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancel_state);
    value_hold();
    take_lock(client->seat.hub);
    client->seat.cancel_state = cancel_state;
}

static void signal_woken(struct hub *hub)
{
    while (hub->woken) {
        struct areg_client *client = hub->woken;
        hub->woken = client->seat.woken_next;
        atomic_fetch_add(&hub->waking_count, 1);
        hub->has_gathered = false;
        pthread_cond_signal(&client->seat.woken);
    }
}

/* Whether there is work that no descriptor signals, so that no thread may sleep on the sockets. */
static bool has_work(struct hub *hub)
{
    return dealers_have_work(hub->dealers) || hub->due_count > 0 || atomic_load(&hub->has_interrupts);
}

/* Before the lock is released: wake the threads that have news. They are woken only now, because the first thing that
 * they need is this lock. Wake the driver, too, if this thread has left work for it, or an earlier timer. */
static void wake_others(struct hub *hub)
{
    if (hub->is_asleep && !hub->is_inherited && (has_work(hub) || hub->wake_ns < hub->sleep_until_ns))
        dealers_poke(hub->dealers);
    signal_woken(hub);
}

static void unlock(struct hub *hub)
{
    wake_others(hub);
    pthread_mutex_unlock(&hub->lock);
}

/* If not, the event loops must watch the sockets. */
static bool is_driven(const struct hub *hub)
{
    return hub->driver || hub->has_successor;
}

void hub_unlock(struct areg_client *client)
{
    struct hub *hub = client->seat.hub;
    const int cancel_state = client->seat.cancel_state;
    /* An event loop may sleep in place of a driver. The calls of its own handle end with hub_rest(). */
    if (hub->watcher_count > 0 && client->seat.watched_fd < 0 && !is_driven(hub) && !hub->is_inherited)
        arm(hub);
    unlock(hub);
    value_release();
    pthread_setcancelstate(cancel_state, NULL);
}

bool hub_is_inherited(const struct areg_client *client)
{
    return client->seat.hub->is_inherited;
}

/* ---------------------------------------------------------------- waking */

static void set_event(struct hub_seat *seat, bool is_set)
{
    if (seat->event_fd < 0 || is_set == seat->is_event_set)
        return;
    uint64_t count = 1;
    const ssize_t moved =
        is_set ? write(seat->event_fd, &count, sizeof count) : read(seat->event_fd, &count, sizeof count);
    CHECK(moved == sizeof count);
    seat->is_event_set = is_set;
}

/* End the wait of a handle's thread, which wakes up at the next unlock(). */
static void rouse(struct hub *hub, struct areg_client *client)
{
    struct areg_client **link = &hub->waiting;
    while (*link != client)
        link = &(*link)->seat.waiting_next;
    *link = client->seat.waiting_next;
    client->seat.is_waiting = false;
    client->seat.woken_next = hub->woken;
    hub->woken = client;
}

/* There is news for a handle. */
static void wake(struct hub *hub, struct areg_client *client)
{
    client->seat.has_news = true;
    if (client->seat.is_waiting)
        rouse(hub, client);
    else if (client == hub->driver && hub->is_asleep)
        dealers_poke(hub->dealers);
    else
        set_event(&client->seat, true);
}

bool hub_is_torn(const struct areg_client *client)
{
    return client->seat.hub->is_torn;
}

void hub_interrupt(struct areg_client *client)
{
    struct hub *hub = client->seat.hub;
    const int cause = errno;
    atomic_store(&client->seat.is_interrupted, true);
    atomic_store(&hub->has_interrupts, true);
    dealers_interrupt(hub->dealers);
    errno = cause;
}

bool hub_is_interrupted(const struct areg_client *client)
{
    return atomic_load(&client->seat.is_interrupted);
}

bool hub_take_interrupt(struct areg_client *client)
{
    return atomic_exchange(&client->seat.is_interrupted, false);
}

/* hub_interrupt() can wake only the driver. The driver then wakes the threads of the interrupted handles. */
static void wake_interrupted(struct hub *hub)
{
    if (!atomic_exchange(&hub->has_interrupts, false))
        return;
    for (unsigned i = 0; i < hub->number_end; i++) {
        struct areg_client *client = hub->clients[i];
        if (!client || !hub_is_interrupted(client))
            continue;
        if (client->seat.is_waiting)
            rouse(hub, client);
        else if (client == hub->driver && hub->is_asleep)
            dealers_poke(hub->dealers);
    }
}

/* ---------------------------------------------------------------- turns */

static void settle_touched(struct hub *hub)
{
    while (hub->touched) {
        struct areg_client *client = hub->touched;
        hub->touched = client->seat.touched_next;
        client->seat.is_touched = false;
        if (!client->seat.is_held_back)
            hub_post(client);
        client->seat.is_alarmed |=
            client->seat.wants_cluster && (client_is_ready(client->engine) || client_seeds_refuse(client->engine));
        if (client_has_done(client->engine) || client->seat.is_curious || client->seat.is_alarmed)
            wake(hub, client);
    }
}

/* Whether requests may wait until this handle's callbacks have run and added more: the process has no other handle. */
static bool is_alone(const struct areg_client *client)
{
    return client->seat.hub->client_count == 1 && client->seat.has_news;
}

/* Send requests, handle replies, and run due timers. */
static void work(struct areg_client *client)
{
    struct hub *hub = client->seat.hub;
    do {
        hub_flush(hub);
        hub_take_events(hub);
        wake_interrupted(hub);
        hub_tick(hub);
        settle_touched(hub);
    } while (hub->due_count > 0 && !is_alone(client));
}

void hub_work(struct areg_client *client)
{
    struct hub *hub = client->seat.hub;
    if (hub->is_inherited) /* a callback has forked, and returned */
        return;
    /* Otherwise the work is left to the driver, which is awake, or to the thread that is being woken to become it. */
    if (hub->driver ? hub->is_asleep : clock_now_ns() >= hub->relief_ns)
        work(client);
}

void hub_look(struct areg_client *client)
{
    struct hub *hub = client->seat.hub;
    struct dealers_news news;
    dealers_sleep(hub->dealers, &news, 0);
    dealers_note(hub->dealers, &news);
    hub_work(client);
}

/* Make the sockets' descriptor readable at `wake_ns`. A timer that is already set to an earlier time stays: waking up
 * too early does no harm, and costs less than setting the timer each time. */
static void set_timer(struct hub *hub, uint64_t wake_ns)
{
    if (hub->timer_ns <= wake_ns && hub->timer_ns > clock_now_ns())
        return;
    hub->timer_ns = wake_ns;
    dealers_set_timer(hub->dealers, wake_ns);
}

/* Only the driver clears the events that wake it. An event loop that saw them would spin until the driver runs. */
static void set_muted(struct hub_seat *seat, bool is_muted)
{
    if (seat->watched_fd < 0 || is_muted == seat->is_muted)
        return;
    struct epoll_event event = {.events = is_muted ? 0 : EPOLLIN};
    epoll_ctl(seat->watched_fd, EPOLL_CTL_MOD, dealers_fd(seat->hub->dealers), &event); /* fails only after a fork */
    seat->is_muted = is_muted;
    seat->hub->has_muted |= is_muted;
}

/* No thread sleeps on the sockets: make the event loops' descriptors readable when there is something to do. */
static void arm(struct hub *hub)
{
    set_timer(hub, hub->wake_ns);
    dealers_arm(hub->dealers, has_work(hub) || hub->wake_ns <= clock_now_ns());
    for (unsigned i = 0; i < hub->number_end && hub->has_muted; i++)
        if (hub->clients[i])
            set_muted(&hub->clients[i]->seat, false);
    hub->has_muted = false;
}

static void resign(struct hub *hub);

/*
 * A sleep during which the thread may be cancelled. The struct's cleanup function then finds `is_over` false, and hands
 * the thread's duties to another. The lock is held when the sleep begins.
 */
struct sleep {
    struct areg_client *client;
    bool is_over;
};

static void wake_from_waiting(struct hub *hub, struct areg_client *client)
{
    if (client->seat.is_waiting) {
        rouse(hub, client);
        hub->woken = client->seat.woken_next; /* this thread is awake, and needs no signal */
    } else {
        note_awake(hub);
    }
}

static void leave_waiting(struct sleep *sleep)
{
    struct hub *hub = sleep->client->seat.hub;
    if (sleep->is_over)
        return;
    wake_from_waiting(hub, sleep->client);
    if (!hub->driver)
        resign(hub);
    unlock(hub);
    value_release();
}

static struct timespec timespec_at(uint64_t time_ns)
{
    return (struct timespec){.tv_sec = (time_t)(time_ns / 1000000000), .tv_nsec = (long)(time_ns % 1000000000)};
}

/* Sleep until the driver has news for this handle, or makes this thread the next driver. */
static void follow(struct areg_client *client, uint64_t until_ns)
{
    struct hub_seat *seat = &client->seat;
    struct hub *hub = seat->hub;
    seat->is_waiting = true;
    seat->waiting_next = hub->waiting;
    hub->waiting = client;
    wake_others(hub);
    const struct timespec until = timespec_at(until_ns);
    __attribute__((cleanup(leave_waiting))) struct sleep sleep = {.client = client};
    pthread_setcancelstate(seat->cancel_state, NULL);
    int rc = 0;
    while (seat->is_waiting && rc == 0)
        rc = until_ns == UINT64_MAX ? pthread_cond_wait(&seat->woken, &hub->lock)
                                    : pthread_cond_timedwait(&seat->woken, &hub->lock, &until);
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, NULL);
    sleep.is_over = true;
    wake_from_waiting(hub, client);
}

/*
 * Let the threads that are being woken make their next requests, which then leave in one packet. A few yields are
 * enough for those on this core. Others may wait for their cores, and more yields would only burn this one.
 */
static void gather(struct hub *hub)
{
    enum { YIELD_COUNT_MAX = 8 };
    const struct timespec until = timespec_at(clock_now_ns() + TOGETHER_NS);
    unsigned yield_count = 0;
    unlock(hub);
    do
        sched_yield();
    while (atomic_load(&hub->waking_count) > 0 && ++yield_count < YIELD_COUNT_MAX);
    if (yield_count == YIELD_COUNT_MAX) {
        pthread_mutex_lock(&hub->lock);
        for (int rc = 0; rc == 0 && atomic_load(&hub->waking_count) > 0;)
            rc = pthread_cond_timedwait(&hub->driver->seat.woken, &hub->lock, &until);
        unlock(hub);
    }
    sched_yield();
    pthread_mutex_lock(&hub->lock);
    hub->has_gathered = true;
}

static void leave_driving(struct sleep *sleep)
{
    struct hub *hub = sleep->client->seat.hub;
    if (sleep->is_over)
        return;
    pthread_mutex_lock(&hub->lock);
    hub->is_asleep = false;
    resign(hub);
    unlock(hub);
    value_release();
}

/* The lock is released during the sleep. */
static void sleep_on_sockets(struct areg_client *client, struct dealers_news *news)
{
    struct hub *hub = client->seat.hub;
    __attribute__((cleanup(leave_driving))) struct sleep sleep = {.client = client};
    pthread_mutex_unlock(&hub->lock);
    pthread_setcancelstate(client->seat.cancel_state, NULL);
    dealers_sleep(hub->dealers, news, -1);
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, NULL);
    sleep.is_over = true;
    pthread_mutex_lock(&hub->lock);
}

/* Sleep once on the sockets, then handle the events. */
static void drive(struct areg_client *client, uint64_t until_ns)
{
    struct hub *hub = client->seat.hub;
    if (hub->woken || (!hub->has_gathered && atomic_load(&hub->waking_count) > 0)) {
        gather(hub);
    } else if (!has_work(hub) && dealers_is_quiet(hub->dealers)) {
        hub->sleep_until_ns = u64_min(until_ns, hub->wake_ns);
        set_timer(hub, hub->sleep_until_ns);
        hub->is_asleep = true;
        struct dealers_news news;
        sleep_on_sockets(client, &news);
        hub->is_asleep = false;
        dealers_note(hub->dealers, &news);
    }
    work(client);
}

/* Stop being the driver, and wake the next one. If no thread waits, prepare the descriptor that areg_fd() gives out. */
static void resign(struct hub *hub)
{
    hub->driver = NULL;
    /* Several threads are being woken. Their next requests are left to the next driver, which sends them together. */
    hub->relief_ns = hub->woken && hub->waiting ? clock_now_ns() + TOGETHER_NS : 0;
    if (hub->client_count > 1 && hub->relief_ns == 0)
        hub_flush(hub);
    /* The thread that is woken becomes the next driver, unless another one begins to wait before it is awake. */
    hub->has_successor = hub->waiting != NULL;
    if (hub->waiting)
        rouse(hub, hub->waiting);
    else if (hub->watcher_count > 0)
        arm(hub);
}

/* Give memory back to the application. Its code may wait for other threads, so this thread first stops being the driver
 * and releases the lock. */
static void give_back(struct areg_client *client)
{
    struct hub *hub = client->seat.hub;
    if (hub->driver == client)
        resign(hub);
    unlock(hub);
    value_give_back();
    pthread_mutex_lock(&hub->lock);
}

/* Of several handles that are closed at once, the last one to drain must wait for the line. */
static bool is_last_user(const struct hub *hub, uint16_t line_index)
{
    unsigned user_count = hub->lines[line_index].user_count;
    for (unsigned i = 0; i < hub->number_end && user_count > 1; i++) {
        const struct areg_client *other = hub->clients[i];
        user_count -= other && other->seat.is_drained && other->seat.peers[line_index] != LINE_NONE;
    }
    return user_count == 1;
}

/* Whether values are still queued for hosts that no other handle uses. */
static bool has_unsent(const struct areg_client *client)
{
    const struct hub *hub = client->seat.hub;
    for (unsigned i = 0; i < client->seat.line_count; i++) {
        const uint16_t line_index = client->seat.lines[i];
        if (line_index != LINE_NONE && dealers_is_up(hub->dealers, line_index) &&
            link_queued_bytes(hub->lines[line_index].link) + dealers_progress(hub->dealers, line_index).queued_bytes >
                0 &&
            is_last_user(hub, line_index))
            return true;
    }
    return false;
}

/* A put ends when a quorum has its fragments. Before the handle is closed, send the other hosts theirs, too. */
static void drain(struct areg_client *client, uint64_t until_ns)
{
    struct hub *hub = client->seat.hub;
    hub_lock(client);
    hub_flush(hub);
    while (has_unsent(client) && clock_now_ns() < until_ns) {
        const uint64_t look_ns = u64_min(until_ns, clock_now_ns() + DRAIN_LOOK_NS);
        if (value_has_held()) {
            give_back(client);
        } else if (hub->driver) {
            follow(client, look_ns);
        } else {
            hub->driver = client;
            drive(client, look_ns);
            resign(hub);
        }
    }
    client->seat.is_drained = true;
    if (!hub->driver)
        resign(hub);
    hub_unlock(client);
}

void hub_sleep(struct areg_client *client, uint64_t until_ns)
{
    struct hub *hub = client->seat.hub;
    if (hub->is_inherited)
        return;
    /* A curious thread waits for something else, and takes no outcomes. */
    client->seat.has_news = (client_has_done(client->engine) || client->seat.is_alarmed) && !client->seat.is_curious;
    while (!client->seat.has_news && !hub_is_interrupted(client) && clock_now_ns() < until_ns) {
        if (value_has_held()) {
            give_back(client); /* news may have come in the meantime */
        } else if (hub->driver && hub->driver != client) {
            follow(client, until_ns);
        } else {
            hub->driver = client;
            drive(client, until_ns);
        }
    }
    /* Without a driver, this thread was woken to become it, and has to wake another one instead. */
    if (!hub->driver || hub->driver == client)
        resign(hub);
}

bool hub_is_starved(const struct areg_client *client)
{
    return dealers_are_starved(client->seat.hub->dealers);
}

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

/* ---------------------------------------------------------------- areg_fd() */

int hub_watch(struct areg_client *client)
{
    struct hub_seat *seat = &client->seat;
    if (seat->watched_fd >= 0)
        return seat->watched_fd;
    const int epoll_fd = descriptor_above_stderr(epoll_create1(EPOLL_CLOEXEC));
    seat->event_fd = descriptor_above_stderr(eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
    struct epoll_event event = {.events = EPOLLIN};
    if (epoll_fd >= 0 && seat->event_fd >= 0 && epoll_ctl(epoll_fd, EPOLL_CTL_ADD, seat->event_fd, &event) == 0 &&
        epoll_ctl(epoll_fd, EPOLL_CTL_ADD, dealers_fd(seat->hub->dealers), &event) == 0) {
        seat->watched_fd = epoll_fd;
        seat->hub->watcher_count++;
        return epoll_fd;
    }
    if (epoll_fd >= 0)
        close(epoll_fd);
    if (seat->event_fd >= 0)
        close(seat->event_fd);
    seat->event_fd = -1;
    return -1;
}

void hub_rest(struct areg_client *client, bool has_more_to_do)
{
    struct hub_seat *seat = &client->seat;
    struct hub *hub = seat->hub;
    if (hub->is_inherited)
        return;
    if (is_driven(hub)) {
        set_muted(seat, true);
        set_event(seat, false); /* so that work that is left wakes an edge-triggered loop, too */
    } else if (hub->watcher_count > 0) {
        arm(hub);
    }
    if (seat->watched_fd >= 0)
        set_event(seat, has_more_to_do || seat->is_alarmed || client_has_done(client->engine));
}
