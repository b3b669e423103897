#include "net/server/gate.h"

#include "core/base/check.h"
#include "core/os/clock.h"
#include "net/server/door.h"
#include "net/server/tcp_server_ops.h"

#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

enum { EVENTS_MAX = 64 };

struct connection {
    uint64_t id; /* its slot, and a serial number above the lowest 32 bits */
    struct stream *stream;
    struct caller caller;
    struct grant grant;
    struct sighting *sighting; /* of an open connection; NULL: none */
    uint64_t sealed_bytes;     /* its share of the gate's */
};

/** An address that has made open connections. */
struct sighting {
    char address[CALLER_ADDRESS_BYTES]; /* "": the place is free */
    unsigned connection_count;
    uint64_t left_ms;
};

/* The id of the wake descriptor's events. */
enum { WAKE_ID = 0 };

struct gate {
    struct tcp_server base;
    struct door *door;
    int epoll_fd;
    refusal_fn *refused;
    void *arg;
    struct allow_list *list;
    struct allow_list *hosts; /* the hosts' keys, as the connections were sent them; NULL: there was no memory */

    struct connection **slots;
    uint32_t slot_count;
    uint32_t free_slot; /* no earlier one is free */
    uint32_t serial;
    unsigned sealed_count;
    unsigned open_count;
    struct sighting sightings[OPEN_CALLER_COUNT_MAX];

    struct epoll_event events[EVENTS_MAX];
    unsigned event_count;
    unsigned event_index; /* the next one; the inbox holds bytes of its connection only */
    bool has_more;        /* there may be input beyond these events */
    struct inbox inbox;
};

struct gate *gate_of(struct tcp_server *server)
{
    CHECK(server->ops == &GATE_OPS);
    return (struct gate *)server;
}

/* ---------------------------------------------------------------- connections */

static struct connection *find(const struct gate *gate, uint64_t id)
{
    struct connection *connection = (uint32_t)id < gate->slot_count ? gate->slots[(uint32_t)id] : NULL;
    return connection && connection->id == id ? connection : NULL;
}

static struct connection *find_peer(const struct gate *gate, const struct peer_id *peer)
{
    uint64_t id;
    memcpy(&id, peer->at, sizeof id);
    return find(gate, id);
}

/* The place of this address, or else the one that has been idle longest. NULL: all have connections. */
static struct sighting *sight(struct gate *gate, const char address[CALLER_ADDRESS_BYTES])
{
    struct sighting *idlest = NULL;
    for (struct sighting *one = gate->sightings; one < gate->sightings + OPEN_CALLER_COUNT_MAX; one++) {
        if (strcmp(one->address, address) == 0)
            return one;
        if (one->connection_count == 0 && (!idlest || one->left_ms < idlest->left_ms))
            idlest = one;
    }
    if (idlest)
        memcpy(idlest->address, address, CALLER_ADDRESS_BYTES);
    return idlest;
}

static void drop(struct gate *gate, struct connection *connection)
{
    const uint32_t slot = (uint32_t)connection->id;
    if (gate->event_index < gate->event_count && gate->events[gate->event_index].data.u64 == connection->id)
        gate->inbox.begin = gate->inbox.end;
    if (connection->sighting) {
        connection->sighting->connection_count--;
        connection->sighting->left_ms = clock_now_ms();
    }
    --*(connection->caller.has_key ? &gate->sealed_count : &gate->open_count);
    gate->base.sealed_bytes -= connection->sealed_bytes;
    gate->slots[slot] = NULL;
    gate->free_slot = slot < gate->free_slot ? slot : gate->free_slot;
    stream_close(connection->stream);
    free(connection);
}

static bool find_free_slot(struct gate *gate)
{
    while (gate->free_slot < gate->slot_count && gate->slots[gate->free_slot])
        gate->free_slot++;
    if (gate->free_slot < gate->slot_count)
        return true;
    const uint32_t count = 2 * gate->slot_count + 16;
    struct connection **slots = realloc(gate->slots, count * sizeof(struct connection *));
    if (!slots)
        return false;
    gate->slots = slots;
    while (gate->slot_count < count)
        slots[gate->slot_count++] = NULL;
    return true;
}

/* Takes the arrival's stream. NULL: there is no memory, and the stream is closed. */
static struct connection *add(struct gate *gate, const struct arrival *arrival)
{
    struct connection *connection = find_free_slot(gate) ? malloc(sizeof *connection) : NULL;
    gate->serial = gate->serial % UINT32_MAX + 1;
    const uint64_t id = (uint64_t)gate->serial << 32 | gate->free_slot;
    if (!connection || !stream_watch(arrival->stream, gate->epoll_fd, id)) {
        stream_close(arrival->stream);
        free(connection);
        return NULL;
    }
    *connection =
        (struct connection){.id = id, .stream = arrival->stream, .caller = arrival->caller, .grant = arrival->grant};
    gate->slots[gate->free_slot] = connection;
    ++*(connection->caller.has_key ? &gate->sealed_count : &gate->open_count);
    if (!connection->caller.has_key && (connection->sighting = sight(gate, connection->caller.address)))
        connection->sighting->connection_count++;
    return connection;
}

/* ---------------------------------------------------------------- sending */

static void count_sealed(struct gate *gate, struct connection *connection)
{
    const uint64_t sealed_bytes = connection->caller.has_key ? stream_queued_bytes(connection->stream) : 0;
    gate->base.sealed_bytes += sealed_bytes - connection->sealed_bytes;
    connection->sealed_bytes = sealed_bytes;
}

/* Takes the packet. */
static bool send_to(struct gate *gate, struct connection *connection, struct packet *packet)
{
    if (!connection) {
        packet_fini(packet);
        return false;
    }
    const bool is_queued = stream_queue(connection->stream, packet);
    stream_flush(connection->stream);
    count_sealed(gate, connection);
    return is_queued;
}

static bool gate_send(struct tcp_server *server, const struct peer_id *to, struct packet *packet, struct ledger *ledger)
{
    (void)ledger;
    return send_to(gate_of(server), find_peer(gate_of(server), to), packet);
}

static uint64_t gate_queued_bytes(const struct tcp_server *server, const struct peer_id *peer,
                                  const struct ledger *ledger)
{
    (void)ledger;
    const struct connection *connection = find_peer((const struct gate *)server, peer);
    return connection ? stream_queued_bytes(connection->stream) : 0;
}

/* ---------------------------------------------------------------- the list */

/* Close the connection if its grant has changed, or if it lacks the hosts' keys and they cannot be sent. */
static void review(struct gate *gate, struct connection *connection, bool lacks_keys)
{
    enum refusal refusal;
    const struct grant *grant = door_judge(gate->list, &connection->caller, &refusal);
    bool may_stay = grant && grant_equal(grant, &connection->grant);
    if (!grant)
        gate->refused(refusal, &connection->caller, gate->arg);
    if (may_stay && lacks_keys && connection->caller.has_key) {
        struct packet keys = {.payload_count = 1};
        keys.payloads[0] = gate->hosts ? slice_ref(gate->hosts->encoded) : (struct slice){0};
        may_stay = gate->hosts && send_to(gate, connection, &keys);
    }
    if (!may_stay)
        drop(gate, connection);
}

static void apply_list(struct gate *gate)
{
    struct allow_list *hosts = NULL;
    const bool are_same = allow_select_hosts(&hosts, gate->list) == AREG_OK && gate->hosts &&
                          slice_equal(hosts->encoded, gate->hosts->encoded);
    allow_unref(gate->hosts);
    gate->hosts = hosts;
    for (uint32_t i = 0; i < gate->slot_count; i++)
        if (gate->slots[i])
            review(gate, gate->slots[i], !are_same);
}

static void take_news(struct gate *gate)
{
    struct allow_list *before = gate->list;
    struct arrival *arrivals;
    if (!door_take_news(gate->door, &gate->list, &arrivals))
        return;
    if (gate->list != before || !gate->hosts)
        apply_list(gate);
    allow_unref(before);
    while (arrivals) {
        struct arrival *arrival = arrivals;
        struct connection *connection = add(gate, arrival);
        if (connection)
            review(gate, connection, true);
        arrivals = arrival->next;
        free(arrival);
    }
}

void gate_set_list(struct gate *gate, struct allow_list *list, bool is_confirmed)
{
    door_set_list(gate->door, list, is_confirmed);
}

bool gate_add_listener(struct gate *gate, int listen_fd)
{
    return door_add_listener(gate->door, listen_fd);
}

void gate_set_key(struct gate *gate, const struct key_pair *own)
{
    door_set_key(gate->door, own);
}

/* ---------------------------------------------------------------- receiving */

/*
 * Take the result of epoll_wait() in place of the former events, which are all handled, and send where there is room.
 * True: the wake descriptor is readable.
 */
static bool take_events(struct gate *gate, int count)
{
    bool is_woken = false;
    gate->event_index = gate->event_count = 0;
    gate->has_more = count == EVENTS_MAX;
    for (int i = 0; i < count; i++) {
        const struct epoll_event event = gate->events[i];
        struct connection *connection = find(gate, event.data.u64);
        is_woken |= event.data.u64 == WAKE_ID;
        if (connection && (event.events & EPOLLOUT)) {
            stream_write(connection->stream);
            count_sealed(gate, connection);
        }
        if (connection && (event.events & ~(uint32_t)EPOLLOUT))
            gate->events[gate->event_count++] = event;
    }
    return is_woken;
}

static void collect(struct gate *gate)
{
    take_events(gate, epoll_wait(gate->epoll_fd, gate->events, EVENTS_MAX, 0));
}

static bool gate_has_input(struct tcp_server *server)
{
    const struct gate *gate = gate_of(server);
    return gate->event_index < gate->event_count;
}

static bool gate_wait(struct tcp_server *server, int wait_ms)
{
    struct gate *gate = gate_of(server);
    tcp_server_set_asleep(server, true);
    const int count = epoll_wait(gate->epoll_fd, gate->events, EVENTS_MAX, wait_ms);
    tcp_server_set_asleep(server, false);
    const bool is_woken = take_events(gate, count);
    gate->has_more |= gate->event_count == 0; /* Packets may come before the caller receives. */
    return is_woken;
}

/* Read from the connection of the next event. It gets one read, so that all take turns. NULL: no packet. */
static struct connection *receive_next(struct gate *gate, struct packet *packet)
{
    struct connection *connection = find(gate, gate->events[gate->event_index].data.u64);
    const enum stream_news news = connection ? stream_receive(connection->stream, &gate->inbox, packet) : STREAM_QUIET;
    if (news == STREAM_FORGED)
        gate->refused(REFUSAL_FORGED, &connection->caller, gate->arg);
    if (news == STREAM_FORGED || news == STREAM_LOST)
        drop(gate, connection);
    else if (connection)
        gate->has_more |= !stream_is_drained(connection->stream);
    if (gate->inbox.begin == gate->inbox.end)
        gate->event_index++;
    return news == STREAM_PACKET ? connection : NULL;
}

/* Only this function closes connections, so the sender lives until the next call. */
static bool gate_receive(struct tcp_server *server, struct peer_id *from, struct packet *packet)
{
    struct gate *gate = gate_of(server);
    if (gate->event_index == gate->event_count && gate->has_more)
        collect(gate);
    take_news(gate);
    while (gate->event_index < gate->event_count) {
        const struct connection *sender = receive_next(gate, packet);
        if (!sender)
            continue;
        from->bytes = sizeof sender->id;
        memcpy(from->at, &sender->id, from->bytes);
        server->caller = &sender->caller;
        server->grant = &sender->grant;
        return true;
    }
    gate->has_more = true;
    return false;
}

/* ---------------------------------------------------------------- figures */

static int compare_idle(const void *a, const void *b)
{
    const struct open_caller *callers[] = {a, b};
    if (callers[0]->idle_ms != callers[1]->idle_ms)
        return callers[0]->idle_ms < callers[1]->idle_ms ? -1 : 1;
    return (int)callers[1]->connection_count - (int)callers[0]->connection_count;
}

void gate_figures(const struct gate *gate, struct gate_figures *figures)
{
    const uint64_t time_ms = clock_now_ms();
    *figures = (struct gate_figures){.sealed_count = gate->sealed_count,
                                     .open_count = gate->open_count,
                                     .handshake_count = door_handshake_count(gate->door)};
    for (const struct sighting *one = gate->sightings; one < gate->sightings + OPEN_CALLER_COUNT_MAX; one++) {
        if (!one->address[0])
            continue;
        struct open_caller *caller = &figures->open_callers[figures->open_caller_count++];
        memcpy(caller->address, one->address, sizeof caller->address);
        caller->connection_count = one->connection_count;
        caller->idle_ms = one->connection_count ? 0 : time_ms - one->left_ms;
    }
    qsort(figures->open_callers, figures->open_caller_count, sizeof figures->open_callers[0], compare_idle);
}

/* ---------------------------------------------------------------- open, close */

static bool gate_open(struct tcp_server *server, int listen_fd, const struct gate_options *options)
{
    struct gate *gate = gate_of(server);
    struct epoll_event event = {.events = EPOLLIN, .data.u64 = WAKE_ID};
    gate->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    gate->refused = options->refused;
    gate->arg = options->arg;
    gate->door = door_open(listen_fd, server->wake_fd, options);
    return gate->door && epoll_ctl(gate->epoll_fd, EPOLL_CTL_ADD, server->wake_fd, &event) == 0;
}

/* Close the connections that have sent everything; all if `is_late`. Returns whether any are left. */
static bool end_connections(struct gate *gate, bool is_late)
{
    for (uint32_t i = 0; i < gate->slot_count; i++)
        if (gate->slots[i] && (is_late || stream_queued_bytes(gate->slots[i]->stream) == 0))
            drop(gate, gate->slots[i]);
    return gate->sealed_count + gate->open_count > 0;
}

static void gate_close(struct tcp_server *server, uint32_t linger_ms)
{
    struct gate *gate = gate_of(server);
    door_close(gate->door);
    const uint64_t until_ms = clock_now_ms() + linger_ms;
    while (end_connections(gate, clock_now_ms() >= until_ms)) {
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
        collect(gate);
    }
    if (gate->epoll_fd >= 0)
        close(gate->epoll_fd);
    allow_unref(gate->list);
    allow_unref(gate->hosts);
    free(gate->slots);
}

const struct tcp_server_ops GATE_OPS = {
    .struct_bytes = sizeof(struct gate),
    .open = gate_open,
    .close = gate_close,
    .receive = gate_receive,
    .send = gate_send,
    .queued_bytes = gate_queued_bytes,
    .has_input = gate_has_input,
    .wait = gate_wait,
};
