#include "client/lib/hub_inside.h"

#include "client/lib/value.h"
#include "core/base/check.h"
#include "core/base/counted.h"
#include "core/base/minmax.h"
#include "core/os/clock.h"
#include "core/os/descriptor.h"
#include "core/os/thread.h"

#include <errno.h>
#include <sched.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* How often a closing handle checks whether its values are sent, which another thread may do. */
#define DRAIN_LOOK_NS UINT64_C(5000000)

/* Threads that are woken together have this long to make their next requests, which then leave in one packet. */
#define TOGETHER_NS UINT64_C(2000000)

/* ---------------------------------------------------------------- the lock */

/* Most threads hold the lock for less time than it takes to sleep and be woken. */
static void spin_or_sleep(struct hub *hub)
{
    enum { TRY_COUNT = 40, PAUSE_COUNT = 4 };
    for (unsigned i = 0; i < TRY_COUNT; i++) {
        if (pthread_mutex_trylock(&hub->lock) == 0)
            return;
        for (unsigned j = 0; j < PAUSE_COUNT; j++)
            thread_pause();
    }
    pthread_mutex_lock(&hub->lock);
}

/* The driver may sleep in gather(). */
static void note_awake(struct hub *hub)
{
    if (atomic_fetch_sub(&hub->waking_count, 1) == 1 && hub->driver && !hub->is_inherited)
        pthread_cond_signal(&hub->gathered);
}

/* A mutex is not fair. The count tells a driver that never runs out of work to let this thread in. */
static void take_lock(struct hub *hub)
{
    if (pthread_mutex_trylock(&hub->lock) == 0)
        return;
    atomic_fetch_add(&hub->waking_count, 1);
    hub->has_gathered = false;
    spin_or_sleep(hub);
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

/* Whether there is work that no descriptor signals, so that no thread may sleep on the sockets. */
static bool has_work(struct hub *hub)
{
    return dealers_have_work(hub->dealers) || hub->due_count > 0 || atomic_load(&hub->has_interrupts);
}

/* Threads are woken after the lock is released, because it is the first thing that they need. Until its semaphore is
 * posted, a thread does not leave its wait, so its handle is alive. */
void hub_release(struct hub *hub)
{
    /* This thread may have left work for the driver, or an earlier timer. */
    if (hub->is_asleep && !hub->is_inherited && (has_work(hub) || hub->wake_ns < hub->sleep_until_ns))
        dealers_poke(hub->dealers);
    struct areg_client *woken = hub->woken;
    hub->woken = NULL;
    for (const struct areg_client *client = woken; client; client = client->seat.woken_next) {
        atomic_fetch_add(&hub->waking_count, 1);
        hub->has_gathered = false;
    }
    pthread_mutex_unlock(&hub->lock);
    while (woken) {
        sem_t *semaphore = &woken->seat.woken;
        woken = woken->seat.woken_next;
        counted_release(semaphore);
        sem_post(semaphore);
    }
}

static void arm(struct hub *hub);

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
    hub_release(hub);
    value_release();
    pthread_setcancelstate(cancel_state, NULL);
}

bool hub_is_inherited(const struct areg_client *client)
{
    return client->seat.hub->is_inherited;
}

/* ---------------------------------------------------------------- waking */

static bool has_outcomes(const struct areg_client *client)
{
    return client_has_done(client->engine) || client->seat.returned != NULL;
}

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

/* End the wait of a handle's thread, which wakes up at the next hub_release(). */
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

void hub_return(struct areg_client *client, struct hub_item *item)
{
    struct hub *hub = client->seat.hub;
    take_lock(hub);
    item->next = client->seat.returned;
    client->seat.returned = item;
    wake(hub, client);
    hub_release(hub);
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
        if (has_outcomes(client) || client->seat.is_curious || client->seat.is_alarmed)
            wake(hub, client);
    }
}

/* Whether requests may wait until this handle's callbacks have run and added more: the hub has no other handle. */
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

/* Take the lock after a wait. If another thread has just ended the wait, its post is still to come. */
static void wake_from_waiting(struct hub *hub, struct areg_client *client, bool has_post)
{
    if (has_post)
        counted_acquire(&client->seat.woken);
    spin_or_sleep(hub);
    if (client->seat.is_waiting) {
        rouse(hub, client);
        hub->woken = client->seat.woken_next; /* this thread is awake, and needs no post */
        return;
    }
    if (!has_post && !hub->is_inherited) {
        pthread_mutex_unlock(&hub->lock);
        while (sem_wait(&client->seat.woken) != 0)
            continue;
        counted_acquire(&client->seat.woken);
        pthread_mutex_lock(&hub->lock);
    }
    note_awake(hub);
}

static void leave_waiting(struct sleep *sleep)
{
    struct hub *hub = sleep->client->seat.hub;
    if (sleep->is_over)
        return;
    wake_from_waiting(hub, sleep->client, false);
    if (!hub->driver)
        resign(hub);
    hub_release(hub);
    value_release();
}

static struct timespec timespec_at(uint64_t time_ns)
{
    return (struct timespec){.tv_sec = (time_t)(time_ns / 1000000000), .tv_nsec = (long)(time_ns % 1000000000)};
}

/* Sleep until the driver has news for this handle, or makes this thread the next driver. A signal may end it early. */
static void follow(struct areg_client *client, uint64_t until_ns)
{
    struct hub_seat *seat = &client->seat;
    struct hub *hub = seat->hub;
    seat->is_waiting = true;
    seat->waiting_next = hub->waiting;
    hub->waiting = client;
    const int cancel_state = seat->cancel_state;
    const struct timespec until = timespec_at(until_ns);
    hub_release(hub);
    __attribute__((cleanup(leave_waiting))) struct sleep sleep = {.client = client};
    pthread_setcancelstate(cancel_state, NULL);
    const int rc =
        until_ns == UINT64_MAX ? sem_wait(&seat->woken) : sem_clockwait(&seat->woken, CLOCK_MONOTONIC, &until);
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, NULL);
    sleep.is_over = true;
    wake_from_waiting(hub, client, rc == 0);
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
    hub_release(hub);
    do
        sched_yield();
    while (atomic_load(&hub->waking_count) > 0 && ++yield_count < YIELD_COUNT_MAX);
    if (yield_count == YIELD_COUNT_MAX) {
        pthread_mutex_lock(&hub->lock);
        for (int rc = 0; rc == 0 && atomic_load(&hub->waking_count) > 0;)
            rc = pthread_cond_timedwait(&hub->gathered, &hub->lock, &until);
        hub_release(hub);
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
    hub_release(hub);
    value_release();
}

/* The lock is released during the sleep. */
static void sleep_on_sockets(struct areg_client *client, struct dealers_news *news)
{
    struct hub *hub = client->seat.hub;
    __attribute__((cleanup(leave_driving))) struct sleep sleep = {.client = client};
    const int cancel_state = client->seat.cancel_state;
    pthread_mutex_unlock(&hub->lock);
    pthread_setcancelstate(cancel_state, NULL);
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
    hub_release(hub);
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

void hub_drain(struct areg_client *client, uint64_t until_ns)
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
    client->seat.has_news = (has_outcomes(client) || client->seat.is_alarmed) && !client->seat.is_curious;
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
        set_event(seat, has_more_to_do || seat->is_alarmed || has_outcomes(client));
}
