#include "net/server/door.h"

#include "core/base/check.h"
#include "core/os/clock.h"
#include "net/server/listener.h"

#include <errno.h>
#include <malloc.h>
#include <netdb.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

enum {
    HANDSHAKE_MS_MAX = 5000,
    /* The pause when there is no descriptor or memory for a connection. */
    STARVED_MS = 50,
    /* New connections take turns with running handshakes. */
    ACCEPTS_PER_TURN = 64,
    EVENTS_PER_TURN = 256,
    /* After so many handshakes at once, their memory goes back to the system. */
    CROWD_COUNT = 512,
};

/** A connection in its handshake. */
struct visitor {
    struct visitor *older;
    struct visitor *newer;
    int fd;
    uint64_t until_ms;
    struct caller caller;
    struct handshake handshake;
};

struct door {
    int listen_fds[GATE_LISTENER_COUNT_MAX];
    atomic_uint listen_count;
    int epoll_fd;
    int stop_fd;
    int wake_fd;
    struct host_id host;
    refusal_fn *refused;
    void *arg;
    pthread_t thread;
    atomic_bool has_news;
    atomic_uint visitor_count;

    /* Only for the thread. */
    struct visitor *oldest;
    struct visitor *newest;
    unsigned visitor_count_max;
    bool was_crowded;

    pthread_mutex_t lock; /* for the rest */
    struct key_pair own;
    struct allow_list *list;
    bool is_confirmed;
    struct arrival *arrivals;
};

static void signal_fd(int fd)
{
    const uint64_t one = 1;
    (void)!write(fd, &one, sizeof one); /* it fails only if it is readable anyway */
}

static void announce(struct door *door)
{
    atomic_store(&door->has_news, true);
    signal_fd(door->wake_fd);
}

/* ---------------------------------------------------------------- judging */

const struct grant *door_judge(const struct allow_list *list, struct caller *caller, enum refusal *refusal)
{
    static const struct grant everything;
    if (!caller->has_key) {
        *refusal = REFUSAL_OPEN;
        return list->closing.is_closed ? NULL : &everything;
    }
    const struct allow_record *record = allow_find(list, &caller->key);
    *refusal = record ? REFUSAL_REMOVED : REFUSAL_UNLISTED;
    if (record)
        memcpy(caller->name, record->name, sizeof caller->name);
    return record && !record->is_removed ? &record->grant : NULL;
}

/* A new socket has room for all of a handshake. */
static bool say(const struct visitor *visitor, const uint8_t *at, size_t bytes)
{
    return bytes == 0 || send(visitor->fd, at, bytes, MSG_NOSIGNAL) == (ssize_t)bytes;
}

static bool say_verdict(struct visitor *visitor, const struct grant *grant, enum refusal refusal)
{
    struct handshake *handshake = &visitor->handshake;
    if (visitor->caller.has_key) {
        const enum denial denial = refusal == REFUSAL_REMOVED ? DENIAL_REMOVED : DENIAL_UNLISTED;
        handshake_answer(handshake, grant ? DENIAL_NONE : denial, grant ? grant->role : ROLE_OPEN);
        return say(visitor, handshake->out, handshake->out_bytes);
    }
    uint8_t text[ZMTP_HELLO_BYTES];
    if (grant)
        return say(visitor, text, zmtp_print_welcome(text));
    /* Closing a socket with unread input resets the connection, and the client might miss the refusal. */
    (void)!recv(visitor->fd, text, sizeof text, 0);
    return say(visitor, text, zmtp_print_refusal(text));
}

static void admit(struct door *door, struct visitor *visitor, const struct grant *grant)
{
    struct arrival *arrival = malloc(sizeof *arrival);
    struct stream *stream = arrival ? stream_accept(visitor->fd, &visitor->handshake) : NULL;
    if (!stream) {
        free(arrival);
        return;
    }
    epoll_ctl(door->epoll_fd, EPOLL_CTL_DEL, visitor->fd, NULL);
    visitor->fd = -1;
    pthread_mutex_lock(&door->lock);
    *arrival = (struct arrival){.next = door->arrivals, .stream = stream, .caller = visitor->caller, .grant = *grant};
    door->arrivals = arrival;
    pthread_mutex_unlock(&door->lock);
    announce(door);
}

/* The visitor has proved a key, or has none. */
static void decide(struct door *door, struct visitor *visitor)
{
    pthread_mutex_lock(&door->lock);
    struct allow_list *list = allow_ref(door->list);
    const bool is_confirmed = door->is_confirmed;
    pthread_mutex_unlock(&door->lock);
    enum refusal refusal;
    const struct grant *grant = door_judge(list, &visitor->caller, &refusal);
    if (is_confirmed || (grant && grant->role >= ROLE_ADMIN)) {
        if (!grant)
            door->refused(refusal, &visitor->caller, door->arg);
        if (say_verdict(visitor, grant, refusal) && grant)
            admit(door, visitor, grant);
    }
    allow_unref(list);
}

/* ---------------------------------------------------------------- visitors */

static void dismiss(struct door *door, struct visitor *visitor)
{
    *(visitor->older ? &visitor->older->newer : &door->oldest) = visitor->newer;
    *(visitor->newer ? &visitor->newer->older : &door->newest) = visitor->older;
    if (visitor->fd >= 0)
        close(visitor->fd);
    handshake_fini(&visitor->handshake);
    free(visitor);
    atomic_fetch_sub(&door->visitor_count, 1);
}

static void hear(struct door *door, struct visitor *visitor)
{
    struct handshake *handshake = &visitor->handshake;
    enum handshake_news news = HANDSHAKE_MORE;
    while (news == HANDSHAKE_MORE && say(visitor, handshake->out, handshake->out_bytes)) {
        size_t room_bytes;
        uint8_t *room = handshake_room(handshake, &room_bytes);
        handshake->out_bytes = 0;
        const ssize_t come = recv(visitor->fd, room, room_bytes, 0);
        if (come < 0 && (errno == EAGAIN || errno == EINTR))
            return;
        if (come <= 0)
            break;
        news = handshake_fill(handshake, (size_t)come);
    }
    visitor->caller.has_key = news == HANDSHAKE_PROVED;
    if (news == HANDSHAKE_PROVED)
        visitor->caller.key = handshake->noise.remote;
    if (news == HANDSHAKE_BROKEN)
        door->refused(REFUSAL_HANDSHAKE, &visitor->caller, door->arg);
    else if (news != HANDSHAKE_MORE)
        decide(door, visitor);
    dismiss(door, visitor);
}

/* Takes `fd`. */
static void greet(struct door *door, int fd, const struct sockaddr *from, socklen_t from_bytes)
{
    uint8_t random[NOISE_KEY_BYTES];
    struct visitor *visitor = calloc(1, sizeof *visitor);
    if (!visitor || getrandom(random, sizeof random, 0) != sizeof random) {
        free(visitor);
        close(fd);
        return;
    }
    visitor->fd = fd;
    visitor->until_ms = clock_now_ms() + HANDSHAKE_MS_MAX;
    if (getnameinfo(from, from_bytes, visitor->caller.address, CALLER_ADDRESS_BYTES, NULL, 0, NI_NUMERICHOST) != 0)
        strcpy(visitor->caller.address, "?");
    pthread_mutex_lock(&door->lock);
    handshake_init(&visitor->handshake, &door->own, random, &door->host);
    pthread_mutex_unlock(&door->lock);
    explicit_bzero(random, sizeof random);
    visitor->older = door->newest;
    *(door->newest ? &door->newest->newer : &door->oldest) = visitor;
    door->newest = visitor;
    door->was_crowded |= atomic_fetch_add(&door->visitor_count, 1) >= CROWD_COUNT;
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = visitor};
    if (epoll_ctl(door->epoll_fd, EPOLL_CTL_ADD, fd, &event) == 0)
        hear(door, visitor);
    else
        dismiss(door, visitor);
}

static void accept_visitors(struct door *door, int listen_fd)
{
    for (unsigned i = 0; i < ACCEPTS_PER_TURN; i++) {
        struct sockaddr_storage from;
        socklen_t from_bytes = sizeof from;
        const int fd = accept4(listen_fd, (struct sockaddr *)&from, &from_bytes, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd < 0) {
            if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
                listener_note_shortage(errno);
                nanosleep(&(struct timespec){.tv_nsec = STARVED_MS * 1000000}, NULL);
            }
            return;
        }
        if (atomic_load(&door->visitor_count) >= door->visitor_count_max) {
            if (door->visitor_count_max < HANDSHAKE_COUNT_MAX)
                listener_note_shortage(EMFILE);
            dismiss(door, door->oldest);
        }
        greet(door, fd, (struct sockaddr *)&from, from_bytes);
    }
}

/*
 * End slow handshakes, and return the time until the next one is due. They are no refusals: a client works only during
 * calls of its library, and may pause anywhere.
 */
static int expire(struct door *door)
{
    const uint64_t time_ms = clock_now_ms();
    while (door->oldest && door->oldest->until_ms <= time_ms)
        dismiss(door, door->oldest);
    if (door->was_crowded && atomic_load(&door->visitor_count) < CROWD_COUNT / 8) {
        door->was_crowded = false;
        malloc_trim(0);
    }
    return door->oldest ? (int)(door->oldest->until_ms - time_ms) : -1;
}

static void *run(void *arg)
{
    struct door *door = arg;
    for (;;) {
        struct epoll_event events[EVENTS_PER_TURN];
        const int event_count = epoll_wait(door->epoll_fd, events, EVENTS_PER_TURN, expire(door));
        bool has_more = false;
        for (int i = 0; i < event_count; i++) {
            if (events[i].data.ptr == &door->stop_fd)
                return NULL;
            if (events[i].data.ptr == door->listen_fds)
                has_more = true;
            else
                hear(door, events[i].data.ptr);
        }
        for (unsigned i = 0; has_more && i < atomic_load(&door->listen_count); i++)
            accept_visitors(door, door->listen_fds[i]); /* last, since it may dismiss a visitor that has an event */
    }
}

/* ---------------------------------------------------------------- open, close */

static void door_free(struct door *door)
{
    while (door->oldest)
        dismiss(door, door->oldest);
    while (door->arrivals) {
        struct arrival *arrival = door->arrivals;
        door->arrivals = arrival->next;
        stream_close(arrival->stream);
        free(arrival);
    }
    for (unsigned i = 0; i < atomic_load(&door->listen_count); i++)
        close(door->listen_fds[i]);
    const int fds[] = {door->epoll_fd, door->stop_fd};
    for (unsigned i = 0; i < sizeof fds / sizeof fds[0]; i++)
        if (fds[i] >= 0)
            close(fds[i]);
    allow_unref(door->list);
    key_pair_wipe(&door->own);
    pthread_mutex_destroy(&door->lock);
    free(door);
}

/* Strangers get half of the descriptors at most. */
static unsigned visitor_count_max(void)
{
    struct rlimit limit;
    const bool is_low = getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur / 2 < HANDSHAKE_COUNT_MAX;
    return is_low ? (unsigned)limit.rlim_cur / 2 : HANDSHAKE_COUNT_MAX;
}

static bool watch(struct door *door, int fd, void *mark)
{
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = mark};
    return epoll_ctl(door->epoll_fd, EPOLL_CTL_ADD, fd, &event) == 0;
}

bool door_add_listener(struct door *door, int listen_fd)
{
    const unsigned count = atomic_load(&door->listen_count);
    CHECK(count < GATE_LISTENER_COUNT_MAX);
    door->listen_fds[count] = listen_fd;
    atomic_store(&door->listen_count, count + 1);
    return watch(door, listen_fd, door->listen_fds);
}

struct door *door_open(int listen_fd, int wake_fd, const struct gate_options *options)
{
    struct door *made = malloc(sizeof *made);
    if (!made) {
        close(listen_fd);
        return NULL;
    }
    *made = (struct door){
        .epoll_fd = epoll_create1(EPOLL_CLOEXEC),
        .stop_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC),
        .wake_fd = wake_fd,
        .host = options->host,
        .refused = options->refused,
        .arg = options->arg,
        .visitor_count_max = visitor_count_max(),
        .own = *options->own,
        .list = allow_ref(options->list),
    };
    pthread_mutex_init(&made->lock, NULL);
    if (!door_add_listener(made, listen_fd) || !watch(made, made->stop_fd, &made->stop_fd) ||
        pthread_create(&made->thread, NULL, run, made) != 0) {
        door_free(made);
        return NULL;
    }
    pthread_setname_np(made->thread, "aregd door"); /* for top -H and profilers */
    return made;
}

void door_close(struct door *door)
{
    if (!door)
        return;
    signal_fd(door->stop_fd);
    CHECK(pthread_join(door->thread, NULL) == 0);
    door_free(door);
}

/* ---------------------------------------------------------------- other threads */

void door_set_list(struct door *door, struct allow_list *list, bool is_confirmed)
{
    pthread_mutex_lock(&door->lock);
    struct allow_list *before = door->list;
    door->list = allow_ref(list);
    door->is_confirmed = is_confirmed;
    pthread_mutex_unlock(&door->lock);
    allow_unref(before);
    announce(door);
}

void door_set_key(struct door *door, const struct key_pair *own)
{
    pthread_mutex_lock(&door->lock);
    door->own = *own;
    pthread_mutex_unlock(&door->lock);
}

unsigned door_handshake_count(const struct door *door)
{
    return atomic_load(&door->visitor_count);
}

bool door_take_news(struct door *door, struct allow_list **list, struct arrival **arrivals)
{
    if (!atomic_load(&door->has_news) || !atomic_exchange(&door->has_news, false))
        return false;
    pthread_mutex_lock(&door->lock);
    *list = allow_ref(door->list);
    *arrivals = door->arrivals;
    door->arrivals = NULL;
    pthread_mutex_unlock(&door->lock);
    return true;
}
