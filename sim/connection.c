/*
 * The links at both ends of each connection. Processes and hosts send and receive as libareg and aregd do.
 *
 * Clients that act as the first release have no links, and send the engines' messages directly in packets of version
 * 1. So do all processes and hosts when a scenario or a test controls each message.
 */
#include "sim/inside.h"

#include <string.h>

bool connection_draw_links(struct sim *sim)
{
    return !sim->options.has_no_links && !draw_chance(sim, sim->old_permyriad);
}

/* Send everything that the link has ready. */
static void flush(struct sim *sim, struct peer_link *link, uint64_t now_ns, const struct transit *like)
{
    static struct packet parcel;
    while (link_next_parcel(link, now_ns, &parcel))
        network_send(sim, &parcel, like);
    link_check(link);
}

/* Queue a message without a link. Messages share a packet, unless a scenario or a test controls delivery. */
static void add(struct sim *sim, struct packet_writer *writer, const struct request *request, const struct reply *reply,
                const struct transit *like)
{
    enum areg_error error = AREG_EBUSY;
    for (unsigned try = 0; try < 2 && error != AREG_OK; try++) {
        error = request ? packet_add_request(writer, request) : packet_add_reply(writer, reply);
        if (error != AREG_OK || sim->holds)
            network_flush(sim, writer, like);
    }
    CHECK(error == AREG_OK);
}

/* ---------------------------------------------------------------- a process's end */

static struct transit to_host(struct sim *sim, uint32_t client_index, uint32_t host_index)
{
    return (struct transit){.client_index = client_index,
                            .client_life = sim->clients[client_index].life,
                            .host_index = host_index,
                            .connection = link_of(sim, client_index, host_index)->connection,
                            .to_host = true};
}

void connection_up(struct sim *sim, uint32_t client_index, uint32_t host_index)
{
    struct sim_link *link = link_of(sim, client_index, host_index);
    if (!sim->clients[client_index].has_links)
        return;
    if (!link->asks) {
        link->asks = link_create_client();
        CHECK(link->asks != NULL);
        link_set_piece_bytes(link->asks, sim->piece_bytes);
        link_set_throttle(link->asks, &sim->clients[client_index].throttle);
    }
    link->connection++;
    link_connect(link->asks, process_now(sim, client_index));
    link_trust_release(link->asks);
}

void connection_drop(struct sim *sim, uint32_t client_index)
{
    sim->clients[client_index].throttle = (struct throttle){0};
    for (uint32_t i = 0; i < sim->host_count; i++) {
        struct sim_link *link = link_of(sim, client_index, i);
        link_destroy(link->asks);
        link->asks = NULL;
        link->is_connected = false;
    }
}

void connection_ask(struct sim *sim, uint32_t client_index, uint32_t host_index, const struct request *request)
{
    const struct sim_link *link = link_of(sim, client_index, host_index);
    const struct transit like = to_host(sim, client_index, host_index);
    if (!sim->clients[client_index].has_links) {
        add(sim, sim->writers[host_index], request, NULL, &like);
        return;
    }
    CHECK(link->is_connected);
    const enum areg_error error = link_post_request(link->asks, process_now(sim, client_index), request);
    CHECK(error == AREG_OK || error == AREG_EBUSY);
}

void connection_send_requests(struct sim *sim, uint32_t client_index)
{
    for (uint32_t i = 0; i < sim->host_count; i++) {
        const struct sim_link *link = link_of(sim, client_index, i);
        const struct transit like = to_host(sim, client_index, i);
        if (!sim->clients[client_index].has_links)
            network_flush(sim, sim->writers[i], &like);
        else if (link->is_connected)
            flush(sim, link->asks, process_now(sim, client_index), &like);
    }
}

static struct transit directly_to_host(struct sim *sim, uint32_t client_index, uint32_t host_index)
{
    struct transit like = to_host(sim, client_index, host_index);
    like.connection = CONNECTION_DIRECT;
    return like;
}

void connection_ask_directly(struct sim *sim, uint32_t client_index, uint32_t host_index, const struct request *request)
{
    const struct transit like = directly_to_host(sim, client_index, host_index);
    add(sim, sim->writers[host_index], request, NULL, &like);
}

void connection_send_directly(struct sim *sim, uint32_t client_index)
{
    for (uint32_t i = 0; i < sim->host_count; i++) {
        const struct transit like = directly_to_host(sim, client_index, i);
        network_flush(sim, sim->writers[i], &like);
    }
}

bool connection_hear_reply(struct sim *sim, uint32_t client_index, uint32_t host_index, struct packet *packet)
{
    struct peer_link *asks = link_of(sim, client_index, host_index)->asks;
    if (!sim->clients[client_index].has_links)
        return true;
    link_place(asks, packet); /* as a client's socket does */
    const enum areg_error error = link_receive(asks, process_now(sim, client_index), packet);
    link_check(asks);
    return error == AREG_OK;
}

/* ---------------------------------------------------------------- a host's end */

static struct transit to_client(const struct sim_caller *caller)
{
    return (struct transit){.client_index = caller->client_index,
                            .client_life = caller->client_life,
                            .host_index = caller->host_index,
                            .connection = caller->connection};
}

static bool has_link(const struct sim *sim, const struct sim_caller *caller)
{
    return !sim->options.has_no_links && caller->connection != CONNECTION_DIRECT;
}

static struct peer_link *find_end(struct sim *sim, const struct sim_caller *caller)
{
    struct sim_end *ends = link_of(sim, caller->client_index, caller->host_index)->answers;
    for (unsigned i = 0; i < SIM_END_MAX; i++)
        if (ends[i].link && ends[i].caller.connection == caller->connection)
            return ends[i].link;
    return NULL;
}

/* Create the host's end for a connection's first packet, replacing the oldest end. Returns NULL if the connection is
 * older than all ends that the host keeps. */
static struct peer_link *make_end(struct sim *sim, const struct sim_caller *caller)
{
    struct sim_end *ends = link_of(sim, caller->client_index, caller->host_index)->answers;
    struct sim_end *end = &ends[0];
    for (unsigned i = 1; i < SIM_END_MAX; i++)
        if (!ends[i].link || (end->link && ends[i].caller.connection < end->caller.connection))
            end = &ends[i];
    if (end->link && caller->connection < end->caller.connection)
        return NULL;
    link_destroy(end->link);
    end->caller = *caller;
    end->link = link_create_host(sim->hosts[caller->host_index].room, end, random_next(&sim->random));
    CHECK(end->link != NULL);
    link_set_piece_bytes(end->link, sim->piece_bytes);
    return end->link;
}

bool connection_hear_request(struct sim *sim, const struct sim_caller *from, struct packet *packet)
{
    if (!has_link(sim, from))
        return true;
    struct peer_link *end = find_end(sim, from);
    if (!end)
        end = make_end(sim, from);
    if (!end) {
        packet_fini(packet);
        return false;
    }
    const enum areg_error error = link_receive(end, host_now(sim, from->host_index), packet);
    link_check(end);
    return error == AREG_OK;
}

void connection_answer(struct sim *sim, const struct sim_caller *to, const struct reply *reply)
{
    const struct transit like = to_client(to);
    struct peer_link *end = find_end(sim, to);
    if (!has_link(sim, to)) {
        add(sim, sim->reply_writer, NULL, reply, &like);
    } else if (end) {
        const enum areg_error error = link_post_reply(end, host_now(sim, to->host_index), reply);
        CHECK(error == AREG_OK || error == AREG_EBUSY);
    }
}

void connection_send_replies(struct sim *sim, const struct sim_caller *to)
{
    const struct transit like = to_client(to);
    struct peer_link *end = find_end(sim, to);
    if (!has_link(sim, to))
        network_flush(sim, sim->reply_writer, &like);
    else if (end)
        flush(sim, end, host_now(sim, to->host_index), &like);
}

bool connection_is_clogged(struct sim *sim, const struct sim_caller *caller)
{
    const struct peer_link *end = find_end(sim, caller);
    return end && link_queued_bytes(end) >= LINK_CLOG_BYTES;
}

unsigned connection_begin_work(struct sim *sim, const struct sim_caller *caller, unsigned count)
{
    struct peer_link *end = find_end(sim, caller);
    return end ? link_work_begin(end, count) : 0;
}

void connection_end_work(struct sim *sim, const struct sim_caller *caller, unsigned turn, unsigned count)
{
    struct peer_link *end = find_end(sim, caller);
    if (end)
        link_work_end(end, turn, count);
}

void connection_grant(struct sim *sim, uint32_t host_index)
{
    const uint64_t now_ns = host_now(sim, host_index);
    struct peer_link *link;
    while ((link = room_next_link(sim->hosts[host_index].room, now_ns))) {
        const struct sim_end *end = link_context(link);
        const struct transit like = to_client(&end->caller);
        flush(sim, link, now_ns, &like);
    }
}

void connection_drop_host(struct sim *sim, uint32_t host_index)
{
    for (uint32_t i = 0; i < sim->process_count; i++) {
        struct sim_end *ends = link_of(sim, i, host_index)->answers;
        for (unsigned j = 0; j < SIM_END_MAX; j++) {
            link_destroy(ends[j].link);
            ends[j].link = NULL;
        }
    }
}
