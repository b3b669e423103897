/*
 * The connections that handles share: opening and closing them, sending requests, and giving each reply to the engine
 * that asked. Nothing here waits.
 */
#include "client/lib/hub_inside.h"

#include "client/port/direct.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/os/clock.h"

#include <stdio.h>
#include <string.h>

/* A turn reads no further packet after so many packets, or after so many bytes were read and sent. Finished operations
 * are delivered only at its end, and other threads wait for the lock until then. */
enum { TURN_PACKET_COUNT_MAX = 256, TURN_BYTES_MAX = 64 << 10 };

/* Note that its engine may have requests to send, or outcomes for the application. */
static void touch(struct hub *hub, struct areg_client *client)
{
    if (client->seat.is_touched)
        return;
    client->seat.is_touched = true;
    client->seat.touched_next = hub->touched;
    hub->touched = client;
}

/* ---------------------------------------------------------------- lines */

struct keyring *hub_find_keyring(const struct areg_client *client, struct keyring *keyring)
{
    const struct hub *hub = client->seat.hub;
    for (unsigned i = 0; i < hub->number_end; i++)
        if (hub->clients[i] && hub->clients[i]->keyring && keyring_is_like(hub->clients[i]->keyring, keyring))
            return hub->clients[i]->keyring;
    return keyring;
}

uint16_t hub_take_line(struct areg_client *client, const char *address)
{
    struct hub *hub = client->seat.hub;
    uint16_t free_line = LINE_NONE;
    for (uint16_t i = DEALER_COUNT_MAX; i-- > 0;) {
        if (hub->lines[i].user_count == 0)
            free_line = i;
        else if (hub->lines[i].keyring == client->keyring && strcmp(hub->lines[i].address, address) == 0) {
            hub->lines[i].user_count++;
            return i;
        }
    }
    struct peer_link *link = free_line == LINE_NONE ? NULL : link_create_client();
    if (!link || dealers_add(hub->dealers, address, client->keyring) != AREG_OK) {
        link_destroy(link);
        return LINE_NONE;
    }
    link_set_throttle(link, &hub->throttle);
    struct line *line = &hub->lines[free_line]; /* dealers_add() also takes the lowest free number */
    *line = (struct line){.user_count = 1, .keyring = client->keyring, .link = link};
    snprintf(line->address, sizeof line->address, "%s", address);
    return free_line;
}

void hub_give_line(struct areg_client *client, uint16_t line_index)
{
    struct hub *hub = client->seat.hub;
    struct line *line = &hub->lines[line_index];
    CHECK(line->user_count > 0);
    if (line->is_due)
        hub_flush(hub);
    if (--line->user_count > 0)
        return;
    link_destroy(line->link);
    line->link = NULL;
    dealers_remove(hub->dealers, line_index);
}

bool hub_line_is_up(const struct areg_client *client, uint16_t line)
{
    return dealers_is_up(client->seat.hub->dealers, line);
}

void hub_retry_line(struct areg_client *client, uint16_t line)
{
    client->seat.hub->lines[line].denial = DENIAL_NONE;
    dealers_retry_now(client->seat.hub->dealers, line);
}

struct line_state hub_line_state(const struct areg_client *client, uint16_t line)
{
    const struct hub *hub = client->seat.hub;
    if (dealers_is_up(hub->dealers, line))
        return (struct line_state){.connection = hub->lines[line].connection_count,
                                   .proof = dealers_proof(hub->dealers, line)};
    return (struct line_state){.denial = hub->lines[line].denial, .is_absent = dealers_is_absent(hub->dealers, line)};
}

static void tell_greeter(struct areg_client *client, unsigned line_index)
{
    if (!client->is_of_host)
        client_peer_greets(client->engine, client->seat.peers[line_index],
                           link_greeter(client->seat.hub->lines[line_index].link));
}

static void tell_up(struct areg_client *client, unsigned line_index)
{
    const struct proof proof = dealers_proof(client->seat.hub->dealers, line_index);
    client_peer_proved(client->engine, client->seat.peers[line_index], &proof.host, proof.role);
    client_peer_up(client->engine, clock_now_ns(), client->seat.peers[line_index]);
    tell_greeter(client, line_index);
}

static void disconnect_unused(struct areg_client *client, uint64_t now_ns)
{
    struct hub_seat *seat = &client->seat;
    for (unsigned peer_index; client_forget_peer(client->engine, now_ns, &peer_index);) {
        if (peer_index >= seat->line_count || seat->lines[peer_index] == LINE_NONE)
            continue;
        seat->peers[seat->lines[peer_index]] = LINE_NONE;
        hub_give_line(client, seat->lines[peer_index]);
        seat->lines[peer_index] = LINE_NONE;
    }
}

/* If there is no descriptor or memory for a connection, this host and all after it are tried again later. */
static void connect_peers(struct areg_client *client)
{
    struct hub_seat *seat = &client->seat;
    if (seat->peer_births == client_peer_births(client->engine))
        return;
    while (seat->line_count < client_peer_count(client->engine))
        seat->lines[seat->line_count++] = LINE_NONE;
    for (unsigned peer_index = 0; peer_index < seat->line_count; peer_index++) {
        const char *address = client_peer_address(client->engine, peer_index);
        if (!address[0] || seat->lines[peer_index] != LINE_NONE)
            continue;
        const uint16_t line = hub_take_line(client, address);
        if (line == LINE_NONE)
            return;
        seat->lines[peer_index] = line;
        seat->peers[line] = (uint16_t)peer_index;
        if (hub_line_is_up(client, line))
            tell_up(client, line);
        else /* Another handle's failed attempts must not delay this handle's connection, or its refusal. */
            dealers_retry_soon(seat->hub->dealers, line);
    }
    seat->peer_births = client_peer_births(client->engine);
}

/* ---------------------------------------------------------------- requests out */

/* Send all parcels that the link allows now. */
static void send_parcels(struct hub *hub, uint16_t line_index)
{
    struct line *line = &hub->lines[line_index];
    struct packet parcel;
    while (link_next_parcel(line->link, clock_now_ns(), &parcel)) {
        const size_t header_bytes = parcel.header.bytes;
        if (dealers_queue(hub->dealers, line_index, &parcel) && line->opener) {
            line->opener->seat.packets_sent++;
            line->opener->seat.overhead_sent += header_bytes;
        }
    }
    dealers_flush(hub->dealers, line_index);
    line->opener = NULL;
    hub->wake_ns = u64_min(hub->wake_ns, link_wake_ns(line->link));
}

/* Without a connection or memory, the request is dropped. It is repeated later, like one that was lost. */
static void post(struct areg_client *client, uint16_t line_index, uint64_t now_ns, const struct request *request)
{
    struct hub *hub = client->seat.hub;
    struct line *line = &hub->lines[line_index];
    link_set_sharer_count(line->link, (unsigned)u64_max(hub_table_count(), 1));
    if (!dealers_is_up(hub->dealers, line_index) || link_post_request(line->link, now_ns, request) != AREG_OK)
        return;
    if (!line->opener)
        line->opener = client;
    if (!line->is_due) {
        line->is_due = true;
        hub->due[hub->due_count++] = line_index;
    }
}

void hub_ask(struct areg_client *client, uint16_t line, const struct request *request)
{
    post(client, line, clock_now_ns(), request);
}

/* Free unused buffers, so that a process does not keep its peak memory. */
static void sweep_buffers(uint64_t now_ns)
{
    enum { SWEEP_PERIOD_S = 3 };
    static atomic_uint_fast64_t next_ns; /* All hubs share the buffers. */
    uint_fast64_t due_ns = atomic_load_explicit(&next_ns, memory_order_relaxed);
    if (now_ns >= due_ns &&
        atomic_compare_exchange_strong(&next_ns, &due_ns, now_ns + SWEEP_PERIOD_S * UINT64_C(1000000000)))
        buffer_sweep_freed();
}

void hub_post(struct areg_client *client)
{
    struct hub_seat *seat = &client->seat;
    if (seat->hub->is_inherited)
        return;
    disconnect_unused(client, clock_now_ns());
    connect_peers(client);
    const uint64_t now_ns = clock_now_ns();
    sweep_buffers(now_ns);
    struct client_send send;
    while (client_next_send(client->engine, now_ns, &send))
        if (send.peer_index < seat->line_count && seat->lines[send.peer_index] != LINE_NONE)
            post(client, seat->lines[send.peer_index], now_ns, &send.request);
    seat->wake_ns = client_wake_ns(client->engine);
    seat->hub->wake_ns = u64_min(seat->hub->wake_ns, seat->wake_ns);
}

void hub_send(struct areg_client *client)
{
    hub_post(client);
    hub_flush(client->seat.hub);
}

void hub_set_alarm(struct areg_client *client, uint64_t alarm_ns)
{
    client->seat.alarm_ns = alarm_ns;
    client->seat.hub->wake_ns = u64_min(client->seat.hub->wake_ns, alarm_ns);
}

void hub_flush(struct hub *hub)
{
    for (unsigned i = 0; i < hub->due_count; i++) {
        hub->lines[hub->due[i]].is_due = false;
        send_parcels(hub, hub->due[i]);
    }
    hub->due_count = 0;
}

/* ---------------------------------------------------------------- replies in */

/* NULL: there is no such handle, or it has just joined and has no engine yet. */
static struct areg_client *find_client(const struct hub *hub, unsigned number)
{
    struct areg_client *client = hub->clients[number];
    return client && client->engine ? client : NULL;
}

enum line_event { LINE_UP, LINE_GREETED, LINE_DOWN, LINE_REFUSED, LINE_OTHER_VERSION, LINE_TOO_OLD };

/* Tell all engines that use this host. */
static void tell_all(struct hub *hub, unsigned line_index, enum line_event event, enum denial denial)
{
    for (unsigned i = 0; i < hub->number_end; i++) {
        struct areg_client *client = find_client(hub, i);
        const unsigned peer_index = client ? client->seat.peers[line_index] : LINE_NONE;
        if (client && client->port.asking)
            touch(hub, client);
        if (peer_index == LINE_NONE)
            continue;
        if (event == LINE_UP)
            tell_up(client, line_index);
        else if (event == LINE_GREETED)
            tell_greeter(client, line_index);
        else if (event == LINE_DOWN)
            client_peer_down(client->engine, clock_now_ns(), peer_index);
        else if (event == LINE_REFUSED)
            client_peer_refused(client->engine, clock_now_ns(), peer_index, denial);
        else if (event == LINE_TOO_OLD)
            client_peer_is_too_old(client->engine, clock_now_ns(), peer_index);
        else
            client_peer_speaks_other_version(client->engine, clock_now_ns(), peer_index);
        touch(hub, client);
    }
}

static void deliver(struct hub *hub, unsigned line_index, struct areg_client *client, const struct reply *reply)
{
    if (!client)
        return; /* the handle has been closed */
    const bool is_direct = reply->op == client_ping_op(client->seat.number) || reply->status == REPLY_VERSION;
    if (is_direct && client->port.asking)
        direct_hear(client->port.asking, line_index, reply);
    else if (!is_direct && client->seat.peers[line_index] != LINE_NONE)
        client_receive(client->engine, clock_now_ns(), client->seat.peers[line_index], reply);
    touch(hub, client);
}

static void read_reply(struct hub *hub, unsigned line_index, const struct reply *reply)
{
    if (host_release_is_answer(reply))
        return;
    if (reply->status == REPLY_VERSION)
        tell_all(hub, line_index, reply->hello.is_too_old ? LINE_TOO_OLD : LINE_OTHER_VERSION, DENIAL_NONE);
    if (reply->op != 0) {
        deliver(hub, line_index, find_client(hub, client_number_of(reply->op)), reply);
        return;
    }
    /* Replies about the cluster, its configurations and the host's protocol versions concern all handles. */
    for (unsigned i = 0; i < hub->number_end; i++)
        deliver(hub, line_index, find_client(hub, i), reply);
}

static void read_packet(struct hub *hub, unsigned line_index, const struct packet *packet)
{
    struct packet_reader reader;
    struct reply reply;
    uint32_t version;
    enum areg_error error = packet_open(&reader, packet, &version);
    bool is_first = true;
    while (!error && (error = packet_next_reply(&reader, &reply)) == AREG_OK) {
        struct areg_client *client = find_client(hub, client_number_of(reply.op));
        if (is_first && client)
            client->seat.overhead_received += packet->header.bytes;
        is_first = false;
        read_reply(hub, line_index, &reply);
    }
}

static void tell_delivery(struct hub *hub, unsigned line_index, uint64_t now_ns)
{
    enum { INTERVAL_NS = 10000000 };
    if (now_ns < hub->lines[line_index].delivered_ns + INTERVAL_NS)
        return;
    hub->lines[line_index].delivered_ns = now_ns;
    for (unsigned i = 0; i < hub->number_end; i++) {
        struct areg_client *client = find_client(hub, i);
        if (client && client->seat.peers[line_index] != LINE_NONE)
            client_peer_delivers(client->engine, now_ns, client->seat.peers[line_index]);
    }
}

static void take_packet(struct hub *hub, uint16_t line_index, struct packet *packet)
{
    struct peer_link *link = hub->lines[line_index].link;
    const uint64_t now_ns = clock_now_ns();
    if (packet->payload_count > 0)
        tell_delivery(hub, line_index, now_ns);
    const uint64_t incarnation = link_greeter(link)->incarnation;
    const enum areg_error error = link_receive(link, now_ns, packet);
    if (link_greeter(link)->incarnation != incarnation)
        tell_all(hub, line_index, LINE_GREETED, DENIAL_NONE);
    dealers_offer(hub->dealers, line_index, link_next_place(link));
    if (error == AREG_OK) {
        read_packet(hub, line_index, packet);
        packet_fini(packet);
    } else if (error == AREG_EVERSION) {
        const struct reply refusal = {.status = REPLY_VERSION, .hello.is_too_old = link_host_is_too_old(link)};
        read_reply(hub, line_index, &refusal);
    }
    send_parcels(hub, line_index); /* the packet may have granted room for queued payloads */
}

static void take_change(struct hub *hub, unsigned line_index, bool is_up)
{
    struct line *line = &hub->lines[line_index];
    if (is_up) {
        line->connection_count++;
        line->denial = DENIAL_NONE;
        line->progress = dealers_progress(hub->dealers, line_index);
        line->grace_ns = 0;
        link_connect(line->link, clock_now_ns());
    }
    tell_all(hub, line_index, is_up ? LINE_UP : LINE_DOWN, DENIAL_NONE);
    if (is_up)
        send_parcels(hub, (uint16_t)line_index);
}

static uint64_t moved_bytes(const struct hub *hub)
{
    const struct dealers_counters *counters = dealers_counters(hub->dealers);
    return counters->bytes_sent + counters->bytes_received;
}

/* Turns are short only for the sake of small operations. A program that calls the library rarely needs a turn that is
 * long enough for everything that has arrived since the last one. */
static uint64_t turn_bytes(const struct hub *hub, uint64_t now_ns)
{
    enum { PAUSE_NS_PER_BYTE = 2 };
    if (throttle_allows_bulk(&hub->throttle, now_ns))
        return UINT64_MAX;
    return TURN_BYTES_MAX + (now_ns - hub->turn_end_ns) / PAUSE_NS_PER_BYTE;
}

void hub_take_events(struct hub *hub)
{
    unsigned line_index;
    bool is_up;
    while (dealers_next_change(hub->dealers, &line_index, &is_up))
        take_change(hub, line_index, is_up);
    enum denial denial;
    while (dealers_next_refusal(hub->dealers, &line_index, &denial)) {
        hub->lines[line_index].denial = denial;
        tell_all(hub, line_index, LINE_REFUSED, denial);
    }
    const uint64_t begin_bytes = moved_bytes(hub);
    const uint64_t bytes_max = turn_bytes(hub, clock_now_ns());
    bool has_more = true;
    for (unsigned i = 0; has_more && i < TURN_PACKET_COUNT_MAX && moved_bytes(hub) - begin_bytes < bytes_max; i++) {
        struct packet packet;
        has_more = dealers_receive(hub->dealers, &line_index, &packet);
        if (has_more)
            take_packet(hub, (uint16_t)line_index, &packet);
        /* Another poll would mostly find nothing. But a timer must not fire while its reply is there. */
        has_more = has_more && (dealers_have_input(hub->dealers) || clock_now_ns() >= hub->wake_ns);
    }
    hub->turn_end_ns = clock_now_ns();
}

/* ---------------------------------------------------------------- time */

/* The earliest time that any engine gives for this host; `since` is client_awaited_since() or client_needed_since(). */
static uint64_t earliest_since(const struct hub *hub, unsigned line_index,
                               uint64_t (*since)(const struct client *engine, unsigned peer_index))
{
    uint64_t since_ns = 0;
    for (unsigned i = 0; i < hub->number_end; i++) {
        const struct areg_client *client = find_client(hub, i);
        if (!client || client->seat.peers[line_index] == LINE_NONE)
            continue;
        const uint64_t one_ns = since(client->engine, client->seat.peers[line_index]);
        if (one_ns != 0 && (since_ns == 0 || one_ns < since_ns))
            since_ns = one_ns;
    }
    return since_ns;
}

static void drop_unneeded(struct hub *hub, unsigned line_index, uint64_t now_ns)
{
    const uint64_t needed_ns = earliest_since(hub, line_index, client_needed_since);
    link_drop_before(hub->lines[line_index].link, needed_ns ? needed_ns : now_ns);
}

static void tell_lost(struct hub *hub, unsigned line_index, uint64_t before_ns)
{
    for (unsigned i = 0; i < hub->number_end; i++) {
        struct areg_client *client = find_client(hub, i);
        if (!client || client->seat.peers[line_index] == LINE_NONE)
            continue;
        client_peer_lost(client->engine, clock_now_ns(), client->seat.peers[line_index], before_ns);
        touch(hub, client);
    }
}

/*
 * While one packet outlasts pings, a connection earns as much time of silence: on so slow a link, TCP pauses for
 * seconds after a loss, and a new connection would have to fetch all replies again. Returns whether it has some left.
 */
static bool settle_grace(struct line *line, bool is_slow, uint64_t now_ns)
{
    const uint64_t step_ns_max = 500000000; /* A stall that ends in a burst earns no more. */
    const uint64_t grace_ns_max = 7500000000;
    const uint64_t passed_ns = now_ns - line->tick_ns;
    line->tick_ns = now_ns;
    if (is_slow)
        line->grace_ns = u64_min(line->grace_ns + u64_min(passed_ns, step_ns_max), grace_ns_max);
    else
        line->grace_ns -= u64_min(line->grace_ns, passed_ns);
    return line->grace_ns > 0;
}

/* Small amounts prove nothing: a frame with a damaged size swallows replies, and a frozen host's kernel takes pings. */
static void note_progress(struct hub *hub, uint16_t line_index, uint64_t now_ns)
{
    enum { GATHERED_BYTES_MIN = 1 << 10, UNCONFIRMED_BYTES_MIN = 4 << 10 };
    struct line *line = &hub->lines[line_index];
    const struct dealer_progress before = line->progress;
    line->progress = dealers_progress(hub->dealers, line_index);
    const bool is_gathering = line->progress.gathered_bytes >= before.gathered_bytes + GATHERED_BYTES_MIN;
    if (is_gathering)
        tell_delivery(hub, line_index, now_ns);
    else
        line->progress.gathered_bytes = before.gathered_bytes;
    const bool is_sending =
        line->progress.left_bytes != before.left_bytes || (before.unconfirmed_bytes >= UNCONFIRMED_BYTES_MIN &&
                                                           line->progress.unconfirmed_bytes < before.unconfirmed_bytes);
    if (settle_grace(line, is_gathering && link_is_pinged(line->link), now_ns) || is_gathering || is_sending)
        link_note_left(line->link, now_ns);
}

static void tick_line(struct hub *hub, uint16_t line_index, uint64_t now_ns)
{
    struct line *line = &hub->lines[line_index];
    note_progress(hub, line_index, now_ns);
    if (link_is_crowded(line->link))
        drop_unneeded(hub, line_index, now_ns);
    uint64_t lost_before_ns = 0;
    const uint64_t awaited_ns = earliest_since(hub, line_index, client_awaited_since);
    switch (link_tick(line->link, now_ns, awaited_ns, &lost_before_ns)) {
    case LINK_FINE:
        break;
    case LINK_LOST:
        tell_lost(hub, line_index, lost_before_ns);
        break;
    case LINK_SILENT:
        dealers_renew(hub->dealers, line_index);
        break;
    }
    send_parcels(hub, line_index);
}

static bool has_live_link(const struct hub *hub, uint16_t line_index)
{
    return hub->lines[line_index].user_count > 0 && dealers_is_up(hub->dealers, line_index);
}

static void ping_lines(struct hub *hub, uint64_t now_ns)
{
    for (uint16_t i = 0; i < dealers_count(hub->dealers); i++) {
        if (!has_live_link(hub, i))
            continue;
        link_ping(hub->lines[i].link, now_ns);
        send_parcels(hub, i);
    }
}

static void tick_lines(struct hub *hub, uint64_t now_ns)
{
    bool is_one_pinged = false;
    for (uint16_t i = 0; i < dealers_count(hub->dealers); i++) {
        if (!has_live_link(hub, i))
            continue;
        struct peer_link *link = hub->lines[i].link;
        if (link_wake_ns(link) <= now_ns) {
            tick_line(hub, i, now_ns);
            is_one_pinged |= link_is_pinged(link);
        } else if (link_wake_ns(link) < hub->wake_ns) {
            hub->wake_ns = link_wake_ns(link);
        }
    }
    if (is_one_pinged)
        ping_lines(hub, now_ns);
}

void hub_note_deadline(struct areg_client *client, uint64_t now_ns, uint64_t deadline_ns)
{
    throttle_end_by(&client->seat.hub->throttle, throttle_hurry_ns(now_ns, deadline_ns));
}

void hub_note_latency(struct areg_client *client, const struct client_done *done)
{
    struct hub *hub = client->seat.hub;
    const uint64_t now_ns = clock_now_ns();
    /* Each large object has small operations on its name, which would keep its own pieces from travelling in bulk. */
    if (done->is_of_object && !client->may_throttle)
        return;
    if (hub->is_inherited || !client_note_latency(&hub->throttle, done, now_ns) || !client->may_throttle)
        return;
    uint64_t hurry_ns = UINT64_MAX;
    for (unsigned i = 0; i < hub->number_end; i++) {
        const struct areg_client *other = find_client(hub, i);
        hurry_ns = u64_min(hurry_ns, other ? client_hurry_ns(other->engine) : UINT64_MAX);
    }
    throttle_renew(&hub->throttle, now_ns, hurry_ns);
}

void hub_tick(struct hub *hub)
{
    const uint64_t now_ns = clock_now_ns();
    if (now_ns < hub->wake_ns)
        return;
    hub->wake_ns = UINT64_MAX;
    for (unsigned i = 0; i < hub->number_end; i++) {
        struct areg_client *client = find_client(hub, i);
        if (!client)
            continue;
        if (client->seat.alarm_ns <= now_ns) {
            client->seat.alarm_ns = UINT64_MAX;
            client->seat.is_alarmed = true;
            touch(hub, client);
        }
        hub->wake_ns = u64_min(hub->wake_ns, client->seat.alarm_ns);
        if (client->seat.wake_ns <= now_ns) {
            client_tick(client->engine, now_ns);
            touch(hub, client);
        } else if (client->seat.wake_ns < hub->wake_ns) {
            hub->wake_ns = client->seat.wake_ns;
        }
    }
    tick_lines(hub, now_ns);
}
