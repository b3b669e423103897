#include "net/socket/dealers.h"

#include "core/base/backoff.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/os/clock.h"
#include "core/os/descriptor.h"
#include "net/socket/route.h"
#include "net/socket/stream.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

/* A lost host is tried again at once, and then after a time that doubles. */
static const struct backoff retry_backoff = {.first_ns = 20 * MS, .max_ns = SECOND};
/* TCP itself repeats a lost SYN after 1 s and 3 s. */
#define CONNECT_NS_MAX (3500 * MS)
/* How often the name of an unreachable host is resolved again: it may point to another machine by now. */
#define LOOK_UP_NS (1000 * MS)

struct dealer {
    bool is_in_use;
    struct stream *stream; /* NULL until the next attempt */
    struct lookup *lookup; /* under way; else NULL */
    uint64_t look_up_ns;   /* earliest time of the next lookup */
    struct route route;
    unsigned attempt_count; /* since the last stable connection */
    unsigned absent_count;  /* attempts in a row that found nothing listening */
    uint64_t due_ns; /* when the present attempt is given up, or the next one begins; UINT64_MAX: it is connected */
    uint64_t up_ns;
    bool is_starved;         /* the last attempt failed for lack of a descriptor, a thread or memory */
    bool is_up;              /* the stream's actual state */
    bool was_lost;           /* went down since the last reported change */
    bool is_told_up;         /* the state last reported by dealers_next_change() */
    bool may_have_input;     /* the peer is in `ready` */
    uint64_t left_bytes;     /* of former streams */
    struct keyring *keyring; /* one reference; NULL: the connection is open */
    uint64_t generation;     /* of the keyring, at the last review */
    struct proof proof;      /* of the connection that was last reported as up */
    enum denial denial;      /* of the last attempt */
    bool has_refusal;        /* `denial` is still to be reported */
    char address[ADDRESS_BYTES_MAX + 1];
};

struct dealers {
    int epoll_fd;
    int timer_fd;
    int event_fd;      /* readable: there is more to do, though no socket says so */
    int interrupt_fd;  /* readable: dealers_interrupt() was called */
    uint64_t wake_ns;  /* set by dealers_set_timer() */
    uint64_t due_ns;   /* no peer has an earlier `due_ns` */
    uint64_t timer_ns; /* what the timer is set to */
    bool is_event_set;
    bool has_changes;  /* dealers_next_change() may have something to report */
    bool has_refusals; /* the same for dealers_next_refusal() */
    bool is_ending;    /* shutting down: do not reconnect */
    struct dealers_counters counters;
    struct inbox inbox; /* holds bytes of ready[0] */
    unsigned count;
    unsigned ready_count;
    unsigned ready[DEALER_COUNT_MAX]; /* peers that may have input, the next one first */
    struct dealer peers[DEALER_COUNT_MAX];
};

/** The ids of epoll events: WATCHED_KINDS for each peer, then those of the shared descriptors. */
enum watched { WATCHED_SOCKET, WATCHED_LOOKUP, WATCHED_KINDS };
enum { WATCHED_OTHER = DEALER_COUNT_MAX * WATCHED_KINDS, WATCHED_INTERRUPT };

static bool watch(struct dealers *dealers, int fd, uint32_t what)
{
    struct epoll_event event = {.events = EPOLLIN, .data.u64 = what};
    return epoll_ctl(dealers->epoll_fd, EPOLL_CTL_ADD, fd, &event) == 0;
}

static void set_timer(struct dealers *dealers)
{
    const uint64_t wake_ns = u64_max(u64_min(dealers->wake_ns, dealers->due_ns), 1); /* 0 would turn the timer off */
    if (wake_ns == dealers->timer_ns)
        return;
    dealers->timer_ns = wake_ns;
    struct itimerspec when = {0};
    if (wake_ns != UINT64_MAX) {
        when.it_value.tv_sec = (time_t)(wake_ns / 1000000000);
        when.it_value.tv_nsec = (long)(wake_ns % 1000000000);
    }
    CHECK(timerfd_settime(dealers->timer_fd, TFD_TIMER_ABSTIME, &when, NULL) == 0);
}

/* ---------------------------------------------------------------- create, destroy */

static bool open_parts(struct dealers *dealers)
{
    dealers->epoll_fd = descriptor_above_stderr(epoll_create1(EPOLL_CLOEXEC));
    dealers->timer_fd = descriptor_above_stderr(timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC));
    dealers->event_fd = descriptor_above_stderr(eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
    dealers->interrupt_fd = descriptor_above_stderr(eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
    return dealers->epoll_fd >= 0 && dealers->timer_fd >= 0 && dealers->event_fd >= 0 && dealers->interrupt_fd >= 0 &&
           watch(dealers, dealers->timer_fd, WATCHED_OTHER) && watch(dealers, dealers->event_fd, WATCHED_OTHER) &&
           watch(dealers, dealers->interrupt_fd, WATCHED_INTERRUPT);
}

enum areg_error dealers_create(struct dealers **dealers)
{
    struct dealers *made = calloc(1, sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    made->wake_ns = made->due_ns = made->timer_ns = UINT64_MAX;
    if (!open_parts(made)) {
        dealers_forget(made);
        dealers_free(made);
        return AREG_EIO;
    }
    *dealers = made;
    return AREG_OK;
}

void dealers_forget(struct dealers *dealers)
{
    for (unsigned i = 0; i < dealers->count; i++) {
        if (dealers->peers[i].stream)
            stream_forget(dealers->peers[i].stream);
        lookup_forget(dealers->peers[i].lookup);
    }
    int *const fds[] = {&dealers->epoll_fd, &dealers->timer_fd, &dealers->event_fd, &dealers->interrupt_fd};
    for (unsigned i = 0; i < sizeof fds / sizeof fds[0]; i++) {
        if (*fds[i] >= 0)
            close(*fds[i]);
        *fds[i] = -1; /* a signal handler may still call dealers_interrupt() */
    }
}

void dealers_free(struct dealers *dealers)
{
    for (unsigned i = 0; i < dealers->count; i++) {
        stream_close(dealers->peers[i].stream);
        lookup_drop(dealers->peers[i].lookup);
        keyring_unref(dealers->peers[i].keyring);
    }
    free(dealers);
}

/* ---------------------------------------------------------------- connecting */

/** Add the peer to `ready`. Its socket is level-triggered, so it stays readable while there is input. */
static void expect_input(struct dealers *dealers, unsigned peer_index)
{
    struct dealer *peer = &dealers->peers[peer_index];
    if (peer->may_have_input)
        return;
    peer->may_have_input = true;
    dealers->ready[dealers->ready_count++] = peer_index;
}

/** Move the first ready peer to the end of the list, or remove it. */
static void rotate_ready(struct dealers *dealers, bool has_more)
{
    const unsigned first = dealers->ready[0];
    dealers->ready_count--;
    memmove(dealers->ready, dealers->ready + 1, dealers->ready_count * sizeof dealers->ready[0]);
    dealers->peers[first].may_have_input = false;
    if (has_more)
        expect_input(dealers, first);
}

static void close_stream(struct dealers *dealers, unsigned peer_index)
{
    struct dealer *peer = &dealers->peers[peer_index];
    if (!peer->stream)
        return;
    if (dealers->ready_count > 0 && dealers->ready[0] == peer_index)
        dealers->inbox.begin = dealers->inbox.end;
    peer->left_bytes += stream_released_bytes(peer->stream);
    epoll_ctl(dealers->epoll_fd, EPOLL_CTL_DEL, stream_fd(peer->stream), NULL); /* a child's copy would keep it in */
    stream_close(peer->stream);
    peer->stream = NULL;
}

static void close_lookup(struct dealers *dealers, struct dealer *peer)
{
    if (peer->lookup)
        epoll_ctl(dealers->epoll_fd, EPOLL_CTL_DEL, lookup_fd(peer->lookup), NULL);
    lookup_drop(peer->lookup);
    peer->lookup = NULL;
}

static void set_due(struct dealers *dealers, struct dealer *peer, uint64_t due_ns)
{
    peer->due_ns = due_ns;
    dealers->due_ns = u64_min(dealers->due_ns, due_ns);
}

/** Plan the next attempt, after a time that doubles. It is partly random, so that not all clients of a host that comes
 * back connect at once. */
static void plan_attempt(struct dealers *dealers, struct dealer *peer)
{
    const uint64_t wait_ns = backoff_ns(retry_backoff, peer->attempt_count);
    const uint64_t time_ns = clock_now_ns();
    peer->attempt_count++;
    set_due(dealers, peer, time_ns + wait_ns / 2 + time_ns % (wait_ns / 2));
}

/** Look up the host's name, if it has one. Without a thread or descriptor for that, the next attempt tries again. */
static void look_up_if_due(struct dealers *dealers, unsigned peer_index)
{
    struct dealer *peer = &dealers->peers[peer_index];
    struct numbers numbers;
    if (peer->lookup || clock_now_ns() < peer->look_up_ns || numbers_of_number(peer->address, &numbers))
        return;
    peer->look_up_ns = clock_now_ns() + LOOK_UP_NS;
    peer->lookup = lookup_start(peer->address);
    peer->is_starved = !peer->lookup;
    if (peer->lookup && !watch(dealers, lookup_fd(peer->lookup), peer_index * WATCHED_KINDS + WATCHED_LOOKUP))
        close_lookup(dealers, peer);
}

/** `cause` is the errno of an attempt to connect, or 0. */
static void note_attempt(struct dealer *peer, int cause)
{
    const bool is_absent = cause == ECONNREFUSED || cause == EHOSTUNREACH || cause == ENETUNREACH;
    peer->absent_count = is_absent ? peer->absent_count + 1 : 0;
}

/** Begin an attempt now. If that fails at once (no route, no descriptor), the next one is planned. */
static void connect_now(struct dealers *dealers, unsigned peer_index)
{
    struct dealer *peer = &dealers->peers[peer_index];
    peer->stream = stream_open(route_try(&peer->route), peer->keyring);
    peer->is_starved = !peer->stream && (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM);
    if (!peer->stream) {
        note_attempt(peer, errno);
    } else if (stream_watch(peer->stream, dealers->epoll_fd, peer_index * WATCHED_KINDS + WATCHED_SOCKET)) {
        set_due(dealers, peer, clock_now_ns() + CONNECT_NS_MAX);
        return;
    }
    close_stream(dealers, peer_index);
    route_note_failure(&peer->route, peer->attempt_count);
    plan_attempt(dealers, peer);
}

/** Begin the next connection attempt. */
static void try_again(struct dealers *dealers, unsigned peer_index)
{
    struct dealer *peer = &dealers->peers[peer_index];
    look_up_if_due(dealers, peer_index);
    if (peer->route.numbers.count > 0)
        connect_now(dealers, peer_index);
    else
        plan_attempt(dealers, peer);
}

/** Whether a seed may be about to send the first keys. Until then, an unknown key is no reason to end an operation. */
static bool expects_keys(const struct dealers *dealers, const struct keyring *keyring)
{
    enum { DOWN_ATTEMPT_COUNT = 5 }; /* after so many, a seed counts as down */
    for (unsigned i = 0; i < dealers->count && keyring_generation(keyring) == 0; i++) {
        const struct dealer *seed = &dealers->peers[i];
        if (seed->keyring == keyring && seed->denial == DENIAL_NONE && seed->attempt_count < DOWN_ATTEMPT_COUNT)
            return true;
    }
    return false;
}

/** The connection is over, or never came up. */
static void lose(struct dealers *dealers, unsigned peer_index)
{
    struct dealer *peer = &dealers->peers[peer_index];
    const bool was_useful = peer->is_up && clock_now_ns() >= peer->up_ns + retry_backoff.max_ns;
    peer->denial = peer->stream ? stream_facts(peer->stream)->denial : DENIAL_NONE;
    peer->has_refusal =
        peer->denial == DENIAL_HOST_UNTRUSTED ? !expects_keys(dealers, peer->keyring) : peer->denial != DENIAL_NONE;
    dealers->has_refusals |= peer->has_refusal;
    close_stream(dealers, peer_index);
    dealers->has_changes |= peer->is_up;
    peer->was_lost |= peer->is_up;
    peer->is_up = false;
    if (was_useful)
        peer->attempt_count = 0;
    route_note_failure(&peer->route, peer->attempt_count);
    if (dealers->is_ending)
        set_due(dealers, peer, UINT64_MAX);
    else if (was_useful)
        try_again(dealers, peer_index);
    else
        plan_attempt(dealers, peer);
}

static void come_up(struct dealers *dealers, unsigned peer_index)
{
    struct dealer *peer = &dealers->peers[peer_index];
    peer->is_up = true;
    peer->up_ns = clock_now_ns();
    peer->due_ns = UINT64_MAX;
    route_note_success(&peer->route);
    dealers->has_changes = true;
}

static bool is_still_trusted(const struct dealer *peer)
{
    const struct stream_facts *facts = stream_facts(peer->stream);
    return facts->is_sealed ? keyring_trusts(peer->keyring, &facts->proof.key, &facts->proof.host)
                            : keyring_allows_open(peer->keyring);
}

/** After a keyring has changed: leave the hosts that are no longer trusted, and try the refused ones again at once. */
static void review(struct dealers *dealers)
{
    for (unsigned i = 0; i < dealers->count && !dealers->is_ending; i++) {
        struct dealer *peer = &dealers->peers[i];
        if (!peer->keyring || peer->generation == keyring_generation(peer->keyring))
            continue;
        peer->generation = keyring_generation(peer->keyring);
        if (peer->is_up && !is_still_trusted(peer)) {
            lose(dealers, i);
        } else if (!peer->stream && (peer->denial == DENIAL_HOST_UNTRUSTED || peer->denial == DENIAL_HOST_OPEN)) {
            peer->has_refusal = false;
            try_again(dealers, i);
        }
    }
}

/** Time out slow connection attempts, and begin those that are due. */
static void tend(struct dealers *dealers)
{
    const uint64_t time_ns = clock_now_ns();
    if (dealers->due_ns > time_ns || dealers->is_ending)
        return;
    dealers->due_ns = UINT64_MAX;
    for (unsigned i = 0; i < dealers->count; i++) {
        struct dealer *peer = &dealers->peers[i];
        if (!peer->is_in_use)
            continue;
        if (peer->due_ns <= time_ns && peer->stream)
            lose(dealers, i);
        else if (peer->due_ns <= time_ns)
            try_again(dealers, i);
        else if (peer->due_ns < dealers->due_ns)
            dealers->due_ns = peer->due_ns;
        if (!peer->stream || peer->is_up)
            continue;
        /* The former address of a container often gives no answer at all, while its name leads to the new one. */
        look_up_if_due(dealers, i);
        if (peer->look_up_ns > time_ns)
            dealers->due_ns = u64_min(dealers->due_ns, peer->look_up_ns);
    }
}

/** The answer to a look-up has come. */
static void take_numbers(struct dealers *dealers, unsigned peer_index)
{
    struct dealer *peer = &dealers->peers[peer_index];
    struct numbers numbers;
    if (!peer->lookup || !lookup_take(peer->lookup, &numbers))
        return;
    close_lookup(dealers, peer);
    const bool is_first = peer->route.numbers.count == 0;
    peer->is_starved |= numbers.is_starved;
    if (is_first)
        peer->absent_count = numbers.count == 0 && !numbers.is_starved;
    if (numbers.count > 0)
        peer->route.numbers = numbers;
    if (peer->is_up)
        return;
    dealers->due_ns = u64_min(dealers->due_ns, peer->look_up_ns);
    if (numbers.count > 0 && (is_first || route_has_moved(&peer->route))) {
        close_stream(dealers, peer_index);
        connect_now(dealers, peer_index);
    } else if (is_first) {
        plan_attempt(dealers, peer); /* the next attempt looks it up again */
    }
}

/* ---------------------------------------------------------------- peers */

enum areg_error dealers_add(struct dealers *dealers, const char *address, struct keyring *keyring)
{
    unsigned peer_index = 0;
    while (peer_index < dealers->count && dealers->peers[peer_index].is_in_use)
        peer_index++;
    if (peer_index == DEALER_COUNT_MAX)
        return AREG_EBUSY;
    if (!address_is_valid(address))
        return AREG_EINVAL;
    struct dealer *peer = &dealers->peers[peer_index];
    /* The slot may still be in `ready` from its previous peer. */
    *peer = (struct dealer){.may_have_input = peer->may_have_input, .due_ns = UINT64_MAX};
    snprintf(peer->address, sizeof peer->address, "%s", address);
    peer->is_in_use = true;
    peer->keyring = keyring_ref(keyring);
    if (peer_index == dealers->count)
        dealers->count++;
    (void)numbers_of_number(address, &peer->route.numbers); /* a name is resolved by try_again() */
    try_again(dealers, peer_index);
    return AREG_OK;
}

void dealers_remove(struct dealers *dealers, unsigned peer_index)
{
    CHECK(peer_index < dealers->count);
    struct dealer *peer = &dealers->peers[peer_index];
    close_stream(dealers, peer_index);
    close_lookup(dealers, peer);
    keyring_unref(peer->keyring);
    peer->keyring = NULL;
    peer->is_in_use = peer->is_up = peer->was_lost = peer->is_told_up = peer->has_refusal = false;
    while (dealers->count > 0 && !dealers->peers[dealers->count - 1].is_in_use)
        dealers->count--;
}

void dealers_renew(struct dealers *dealers, unsigned peer_index)
{
    CHECK(peer_index < dealers->count);
    lose(dealers, peer_index);
}

void dealers_retry_now(struct dealers *dealers, unsigned peer_index)
{
    CHECK(peer_index < dealers->count);
    struct dealer *peer = &dealers->peers[peer_index];
    if (peer->stream)
        return;
    peer->attempt_count = 0;
    try_again(dealers, peer_index);
}

void dealers_retry_soon(struct dealers *dealers, unsigned peer_index)
{
    CHECK(peer_index < dealers->count);
    struct dealer *peer = &dealers->peers[peer_index];
    if (!peer->stream)
        set_due(dealers, peer, u64_min(peer->due_ns, clock_now_ns() + retry_backoff.first_ns));
}

bool dealers_is_absent(const struct dealers *dealers, unsigned peer_index)
{
    CHECK(peer_index < dealers->count);
    const struct dealer *peer = &dealers->peers[peer_index];
    return peer->absent_count > 0 && peer->absent_count >= peer->route.numbers.count;
}

unsigned dealers_count(const struct dealers *dealers)
{
    return dealers->count;
}

bool dealers_are_starved(const struct dealers *dealers)
{
    for (unsigned i = 0; i < dealers->count; i++)
        if (dealers->peers[i].is_in_use && dealers->peers[i].is_starved && !dealers->peers[i].is_up)
            return true;
    return false;
}

struct dealer_progress dealers_progress(const struct dealers *dealers, unsigned peer_index)
{
    CHECK(peer_index < dealers->count);
    const struct dealer *peer = &dealers->peers[peer_index];
    if (!peer->stream)
        return (struct dealer_progress){.left_bytes = peer->left_bytes};
    return (struct dealer_progress){.queued_bytes = stream_queued_bytes(peer->stream),
                                    .unconfirmed_bytes = stream_unconfirmed_bytes(peer->stream),
                                    .left_bytes = peer->left_bytes + stream_released_bytes(peer->stream),
                                    .gathered_bytes = stream_gathered_bytes(peer->stream)};
}

/* ---------------------------------------------------------------- changes */

bool dealers_next_change(struct dealers *dealers, unsigned *peer_index, bool *is_up)
{
    for (unsigned i = 0; dealers->has_changes && i < dealers->count; i++) {
        struct dealer *peer = &dealers->peers[i];
        const bool is_loss = peer->is_told_up && (peer->was_lost || !peer->is_up);
        if (!is_loss && peer->is_told_up == peer->is_up)
            continue;
        if (!is_loss)
            peer->proof = stream_facts(peer->stream)->proof;
        peer->is_told_up = !is_loss;
        peer->was_lost = false;
        *peer_index = i;
        *is_up = peer->is_told_up;
        return true;
    }
    dealers->has_changes = false;
    return false;
}

bool dealers_is_up(const struct dealers *dealers, unsigned peer_index)
{
    CHECK(peer_index < dealers->count);
    return dealers->peers[peer_index].is_told_up;
}

struct proof dealers_proof(const struct dealers *dealers, unsigned peer_index)
{
    CHECK(peer_index < dealers->count);
    return dealers->peers[peer_index].proof;
}

bool dealers_next_refusal(struct dealers *dealers, unsigned *peer_index, enum denial *denial)
{
    for (unsigned i = 0; dealers->has_refusals && i < dealers->count; i++) {
        if (!dealers->peers[i].has_refusal)
            continue;
        dealers->peers[i].has_refusal = false;
        *peer_index = i;
        *denial = dealers->peers[i].denial;
        return true;
    }
    dealers->has_refusals = false;
    return false;
}

/* ---------------------------------------------------------------- packets */

bool dealers_queue(struct dealers *dealers, unsigned peer_index, struct packet *packet)
{
    CHECK(peer_index < dealers->count);
    struct dealer *peer = &dealers->peers[peer_index];
    const uint64_t bytes = packet_bytes(packet);
    /* If the caller has not been told of a reconnect yet, the packet was made for the old connection. */
    const bool can_take = peer->is_up && peer->is_told_up && !peer->was_lost;
    if (!can_take)
        packet_fini(packet);
    const bool sent = can_take && stream_queue(peer->stream, packet);
    dealers->counters.packets_sent += sent;
    dealers->counters.bytes_sent += sent ? bytes : 0;
    dealers->counters.packets_unsent += !sent;
    return sent;
}

void dealers_flush(struct dealers *dealers, unsigned peer_index)
{
    CHECK(peer_index < dealers->count);
    if (dealers->peers[peer_index].is_up)
        stream_flush(dealers->peers[peer_index].stream);
}

bool dealers_send(struct dealers *dealers, unsigned peer_index, struct packet *packet)
{
    const bool is_queued = dealers_queue(dealers, peer_index, packet);
    dealers_flush(dealers, peer_index);
    return is_queued;
}

/** Read the handshake. A host sends nothing after an open one before it is asked, so more bytes are an error. */
static void take_greeting(struct dealers *dealers, unsigned peer_index)
{
    struct packet packet;
    const struct dealer *peer = &dealers->peers[peer_index];
    switch (stream_receive(peer->stream, &dealers->inbox, &packet)) {
    case STREAM_QUIET:
        return;
    case STREAM_UP:
        if (dealers->inbox.begin == dealers->inbox.end && (!peer->keyring || is_still_trusted(peer))) {
            come_up(dealers, peer_index);
            return;
        }
        break;
    case STREAM_PACKET:
        packet_fini(&packet);
        break;
    case STREAM_LOST:
    case STREAM_FORGED:
        break;
    }
    dealers->inbox.begin = dealers->inbox.end;
    lose(dealers, peer_index);
}

/** Handle an epoll event of a peer's socket. */
static void take_event(struct dealers *dealers, unsigned peer_index, uint32_t events)
{
    struct dealer *peer = &dealers->peers[peer_index];
    if (!peer->stream)
        return;
    if (!peer->is_up) {
        int cause = 0;
        if (events & EPOLLERR)
            (void)getsockopt(stream_fd(peer->stream), SOL_SOCKET, SO_ERROR, &cause, &(socklen_t){sizeof cause});
        note_attempt(peer, cause);
        set_due(dealers, peer, clock_now_ns() + CONNECT_NS_MAX); /* the attempt makes progress: give it more time */
    }
    if (events & EPOLLOUT)
        stream_write(peer->stream);
    if (!(events & ~(uint32_t)EPOLLOUT))
        return;
    if (peer->is_up)
        expect_input(dealers, peer_index);
    else if (dealers->inbox.begin == dealers->inbox.end) /* otherwise later: the socket stays readable */
        take_greeting(dealers, peer_index);
}

/** Poll for events for up to `wait_ms`, and handle them. */
static void collect(struct dealers *dealers, int wait_ms)
{
    struct dealers_news news;
    dealers_sleep(dealers, &news, wait_ms);
    dealers_note(dealers, &news);
}

/** A sealed packet without a header holds the hosts' keys. False: reconnect, so that the host repeats them. */
static bool learn_keys(struct keyring *keyring, struct packet *packet)
{
    struct allow_list *list = NULL;
    const bool is_learned = packet->payload_count == 1 && allow_decode(&list, packet->payloads[0]) == AREG_OK &&
                            keyring_learn(keyring, list) == AREG_OK;
    allow_unref(list);
    packet_fini(packet);
    return is_learned;
}

bool dealers_receive(struct dealers *dealers, unsigned *peer_index, struct packet *packet)
{
    if (dealers->ready_count == 0)
        collect(dealers, 0);
    while (dealers->ready_count > 0) {
        const unsigned first = dealers->ready[0];
        const struct dealer *peer = &dealers->peers[first];
        /* The caller must know who is at the other end before it gets a packet. */
        const bool is_known = peer->is_up && (!peer->keyring || (peer->is_told_up && !peer->was_lost));
        const enum stream_news news = is_known ? stream_receive(peer->stream, &dealers->inbox, packet) : STREAM_QUIET;
        const bool has_keys =
            news == STREAM_PACKET && packet->header.bytes == 0 && stream_facts(peer->stream)->is_sealed;
        if (news != STREAM_PACKET || (has_keys && !learn_keys(peer->keyring, packet))) {
            if (news != STREAM_QUIET) /* also a second handshake */
                lose(dealers, first);
            rotate_ready(dealers, false);
            continue;
        }
        if (dealers->inbox.begin == dealers->inbox.end)
            rotate_ready(dealers, !stream_is_drained(peer->stream));
        if (has_keys) {
            review(dealers);
            continue;
        }
        *peer_index = first;
        dealers->counters.packets_received++;
        dealers->counters.bytes_received += packet_bytes(packet);
        return true;
    }
    return false;
}

bool dealers_have_input(const struct dealers *dealers)
{
    return dealers->ready_count > 0;
}

void dealers_offer(struct dealers *dealers, unsigned peer_index, struct slice place)
{
    CHECK(peer_index < dealers->count);
    struct stream *stream = dealers->peers[peer_index].stream;
    if (stream)
        stream_offer(stream, place);
    else
        slice_unref(&place);
}

/* ---------------------------------------------------------------- waiting */

void dealers_sleep(const struct dealers *dealers, struct dealers_news *news, int wait_ms)
{
    struct epoll_event events[DEALERS_NEWS_MAX];
    const int event_count = epoll_wait(dealers->epoll_fd, events, DEALERS_NEWS_MAX, wait_ms);
    news->count = event_count > 0 ? (unsigned)event_count : 0;
    for (unsigned i = 0; i < news->count; i++) {
        news->at[i].what = (uint32_t)events[i].data.u64;
        news->at[i].events = events[i].events;
    }
}

void dealers_note(struct dealers *dealers, const struct dealers_news *news)
{
    for (unsigned i = 0; i < news->count; i++) {
        const uint32_t what = news->at[i].what;
        const unsigned peer_index = what / WATCHED_KINDS;
        uint64_t count;
        if (what == WATCHED_OTHER)
            continue; /* time has passed, or there is something to do */
        if (what == WATCHED_INTERRUPT)
            (void)!read(dealers->interrupt_fd, &count, sizeof count); /* fails if another thread was first */
        else if (!dealers->peers[peer_index].is_in_use)
            continue;
        else if (what % WATCHED_KINDS == WATCHED_LOOKUP)
            take_numbers(dealers, peer_index);
        else
            take_event(dealers, peer_index, news->at[i].events);
    }
    review(dealers);
    tend(dealers); /* here, too, since a caller may never sleep on the timer */
}

void dealers_set_timer(struct dealers *dealers, uint64_t wake_ns)
{
    dealers->wake_ns = wake_ns;
    set_timer(dealers);
}

bool dealers_have_work(struct dealers *dealers)
{
    set_timer(dealers);
    return dealers->ready_count > 0 || dealers->has_changes || dealers->has_refusals;
}

static void set_event(struct dealers *dealers, bool is_set)
{
    if (is_set == dealers->is_event_set)
        return;
    uint64_t count = 1;
    const ssize_t moved =
        is_set ? write(dealers->event_fd, &count, sizeof count) : read(dealers->event_fd, &count, sizeof count);
    CHECK(moved == sizeof count);
    dealers->is_event_set = is_set;
}

bool dealers_is_quiet(struct dealers *dealers)
{
    if (dealers_have_work(dealers))
        return false;
    set_event(dealers, false);
    return true;
}

void dealers_poke(struct dealers *dealers)
{
    set_event(dealers, true);
}

void dealers_interrupt(const struct dealers *dealers)
{
    const uint64_t one = 1;
    (void)!write(dealers->interrupt_fd, &one, sizeof one); /* it fails only if it is readable anyway */
}

void dealers_wait(struct dealers *dealers, int wait_ms)
{
    collect(dealers, dealers_is_quiet(dealers) ? wait_ms : 0);
}

int dealers_fd(const struct dealers *dealers)
{
    return dealers->epoll_fd;
}

void dealers_arm(struct dealers *dealers, bool more_to_do)
{
    set_event(dealers, dealers_have_work(dealers) || more_to_do);
}

const struct dealers_counters *dealers_counters(const struct dealers *dealers)
{
    return &dealers->counters;
}

/* ---------------------------------------------------------------- shutdown */

/** Drop the look-ups, and close the streams that have sent everything. Returns whether any are left. */
static bool end_streams(struct dealers *dealers)
{
    bool has_more = false;
    for (unsigned i = 0; i < dealers->count; i++) {
        struct dealer *peer = &dealers->peers[i];
        close_lookup(dealers, peer);
        if (peer->stream && (!peer->is_up || stream_end(peer->stream)))
            close_stream(dealers, i);
        peer->is_up &= peer->stream != NULL; /* It may still be on the list of those with input. */
        has_more |= peer->stream != NULL;
    }
    return has_more;
}

void dealers_destroy(struct dealers *dealers, uint32_t linger_ms)
{
    if (!dealers)
        return;
    const uint64_t until_ns = clock_now_ns() + linger_ms * MS;
    dealers->is_ending = true;
    dealers->wake_ns = UINT64_MAX;
    for (uint64_t time_ns; end_streams(dealers) && (time_ns = clock_now_ns()) < until_ns;) {
        struct packet packet;
        unsigned peer_index;
        dealers->due_ns = UINT64_MAX; /* tend() does nothing now, so a time that has passed would end each wait. */
        dealers_wait(dealers, (int)((until_ns - time_ns) / MS) + 1);
        while (dealers_receive(dealers, &peer_index, &packet))
            packet_fini(&packet);
    }
    dealers_forget(dealers);
    dealers_free(dealers);
}
