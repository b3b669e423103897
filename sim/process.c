/*
 * The driver for a client engine and its connections: the simulator's counterpart of libareg.
 */
#include "client/engine/moved.h"
#include "client/engine/watch.h"
#include "sim/inside.h"
#include "sim/subjects/listings.h"

#include <string.h>

/* ---------------------------------------------------------------- roles and names */

enum process_role process_role(const struct sim *sim, uint32_t client_index)
{
    if (client_index < sim->options.client_count)
        return ROLE_CLIENT;
    return client_index - sim->options.client_count < sim->options.reconfigurer_count ? ROLE_RECONFIGURER : ROLE_AGENT;
}

bool process_counts_costs(const struct sim *sim, uint32_t client_index)
{
    return !sim_has_map(sim) || process_role(sim, client_index) == ROLE_CLIENT;
}

const char *process_name(const struct sim *sim, uint32_t client_index, char name[PROCESS_NAME_BYTES])
{
    const enum process_role role = process_role(sim, client_index);
    if (role == ROLE_AGENT)
        snprintf(name, PROCESS_NAME_BYTES, "%s%s", host_name(sim, agent_host(sim, client_index)),
                 monitor_is(sim, client_index) ? "m" : "");
    else if (role == ROLE_RECONFIGURER)
        snprintf(name, PROCESS_NAME_BYTES, "r%u", client_index - sim->options.client_count + 1);
    else
        snprintf(name, PROCESS_NAME_BYTES, "c%u", client_index + 1);
    return name;
}

static const struct sim_clock *clock_of(const struct sim *sim, uint32_t client_index)
{
    if (process_role(sim, client_index) == ROLE_AGENT)
        return &sim->hosts[agent_host(sim, client_index)].clock;
    return &sim->clients[client_index].clock;
}

uint64_t process_now(const struct sim *sim, uint32_t client_index)
{
    return clock_local(clock_of(sim, client_index), sim->now_ns);
}

uint64_t process_paused_until(const struct sim *sim, uint32_t client_index)
{
    if (process_role(sim, client_index) == ROLE_AGENT)
        return sim->hosts[agent_host(sim, client_index)].paused_until_ns;
    return sim->clients[client_index].paused_until_ns;
}

static unsigned peer_of_host(const struct sim_client *client, uint32_t host_index)
{
    for (unsigned i = 0; i < client->peers_told; i++)
        if (client->peer_hosts[i] == host_index)
            return i;
    return UINT32_MAX;
}

/* ---------------------------------------------------------------- effects */

static void meet_peers(struct sim *sim, uint32_t client_index)
{
    struct sim_client *client = &sim->clients[client_index];
    if (client->peer_births == client_peer_births(client->engine))
        return;
    client->peer_births = client_peer_births(client->engine);
    CHECK(client_peer_count(client->engine) <= 2 * SIM_HOST_MAX);
    while (client->peers_told < client_peer_count(client->engine))
        client->peer_hosts[client->peers_told++] = PROCESS_NONE;
    for (unsigned i = 0; i < client->peers_told; i++) {
        const char *address = client_peer_address(client->engine, i);
        if (client->peer_hosts[i] != PROCESS_NONE)
            continue;
        client->peer_hosts[i] = addresses_find_host(sim, address);
        if (client->peer_hosts[i] == PROCESS_NONE)
            continue;
        sim_push(sim, sim->now_ns + draw_between(sim, 10 * US, 1 * MS),
                 (struct event){.kind = EVENT_CONNECTION, .a = client_index, .b = client->peer_hosts[i], .c = 1});
    }
}

void process_drop_peer(struct sim *sim, uint32_t client_index, uint32_t host_index)
{
    struct sim_client *client = &sim->clients[client_index];
    struct sim_link *link = link_of(sim, client_index, host_index);
    const unsigned peer_index = peer_of_host(client, host_index);
    link->is_connected = false;
    link->connection++;
    client->access.is_misled[host_index] = false;
    if (peer_index != UINT32_MAX)
        client->peer_hosts[peer_index] = PROCESS_NONE;
}

/* As libareg does. Runs without a map keep their connections, because scenarios and latency bounds rely on them. */
static void forget_peers(struct sim *sim, uint32_t client_index)
{
    const struct sim_client *client = &sim->clients[client_index];
    unsigned peer_index;
    while (sim_has_map(sim) && client_forget_peer(client->engine, process_now(sim, client_index), &peer_index))
        if (client->peer_hosts[peer_index] != PROCESS_NONE)
            process_drop_peer(sim, client_index, client->peer_hosts[peer_index]);
}

static void send_requests(struct sim *sim, uint32_t client_index)
{
    struct sim_client *client = &sim->clients[client_index];
    struct client_send send;
    meet_peers(sim, client_index);
    while (client_next_send(client->engine, process_now(sim, client_index), &send)) {
        meet_peers(sim, client_index);
        if (client->peer_hosts[send.peer_index] == PROCESS_NONE ||
            !reconfigurer_sends(sim, client_index, &send.request))
            continue;
        if (objects_loses(sim, client->peer_hosts[send.peer_index], &send.request))
            continue;
        if (process_role(sim, client_index) == ROLE_AGENT)
            nemesis_meet_task(sim, agent_host(sim, client_index), &send.request);
        maps_sent(sim, &send.request);
        fates_sent(sim, client_index, &send.request);
        decisions_sent(sim, client_index, &send.request);
        ledger_sent(sim, client_index, &send.request);
        if (!listings_loses(sim, client_index, client->peer_hosts[send.peer_index], &send.request))
            access_ask(sim, client_index, client->peer_hosts[send.peer_index], &send.request);
        if (process_counts_costs(sim, client_index))
            sim->report->payload_bytes_sent += send.request.payload.bytes;
        if (sim->listener)
            sim->listener->on_request(client_index, &send.request, sim->listener->arg);
    }
    connection_send_requests(sim, client_index);
}

/* The process's end of the connection to a peer; NULL: there is none now. */
static struct peer_link *link_to(struct sim *sim, uint32_t client_index, unsigned peer_index)
{
    const uint32_t host_index = sim->clients[client_index].peer_hosts[peer_index];
    const struct sim_link *link = host_index == PROCESS_NONE ? NULL : link_of(sim, client_index, host_index);
    return link && link->is_connected ? link->asks : NULL;
}

static void schedule_wake(struct sim *sim, uint32_t client_index)
{
    struct sim_client *client = &sim->clients[client_index];
    uint64_t local_ns = u64_min(client_wake_ns(client->engine), calls_wake_ns(sim, client_index));
    local_ns = u64_min(local_ns, editor_wake_ns(sim, client_index));
    local_ns = u64_min(local_ns, expiry_wake_ns(sim, client_index));
    local_ns = u64_min(local_ns, watching_wake_ns(sim, client_index));
    if (monitor_is(sim, client_index))
        local_ns = u64_min(local_ns, client->port ? client->port->wake_ns : UINT64_MAX);
    else if (process_role(sim, client_index) == ROLE_AGENT)
        local_ns = u64_min(local_ns, agent_wake_ns(sim, client_index));
    for (unsigned i = 0; i < client->peers_told; i++) {
        const struct peer_link *link = link_to(sim, client_index, i);
        if (link && link_wake_ns(link) < local_ns)
            local_ns = link_wake_ns(link);
    }
    if (local_ns == UINT64_MAX)
        return;
    const uint64_t wake_ns = clock_global(clock_of(sim, client_index), local_ns);
    if (wake_ns >= client->wake_ns)
        return;
    client->wake_ns = wake_ns;
    sim_push(
        sim, wake_ns,
        (struct event){.kind = EVENT_CLIENT_WAKE, .a = client_index, .b = client->life, .c = ++client->timer_count});
}

void process_drop_outcome(struct client_done *done)
{
    for (unsigned i = 0; i < done->piece_count; i++)
        slice_unref(&done->pieces[i]);
    slice_unref(&done->page);
    slice_unref(&done->more_after);
    slice_unref(&done->current);
    slice_unref(&done->pending);
}

/* Returns whether any operation has ended, or a watch has woken its call. */
static bool take_outcomes(struct sim *sim, uint32_t client_index)
{
    const enum process_role role = process_role(sim, client_index);
    struct client_done done;
    bool has_ended = false;
    struct sim_client *client = &sim->clients[client_index];
    const uint64_t now_ns = process_now(sim, client_index);
    for (struct machine *machine; (machine = client_next_watch(client->engine));)
        has_ended |= machine_take_news(machine, calls_now(sim, client_index));
    while (client_next_done(client->engine, &done)) {
        has_ended = true;
        if (client_note_latency(&client->throttle, &done, now_ns))
            throttle_renew(&client->throttle, now_ns, client_hurry_ns(client->engine));
        if (sim->calls && done.context == sim->calls)
            calls_done(sim, client_index, &done);
        else if (sim->expiry && done.context == sim->expiry)
            expiry_done(sim, client_index, &done);
        else if (sim->lister && done.context == sim->lister)
            listings_done(sim, &done);
        else if (done.context == &client->watcher)
            watching_done(sim, client_index, &done);
        else if (editor_is(sim, client_index) &&
                 done.context == &sim->editors[client_index - sim->options.client_count])
            editor_done(sim, client_index, &done);
        else if (done.kind == CLIENT_FIND_POOL)
            pools_found(sim, client_index, &done);
        else if (role == ROLE_CLIENT)
            workload_done(sim, client_index, &done);
        else if (role == ROLE_RECONFIGURER)
            reconfigurer_end(sim, (uint32_t)(uintptr_t)done.context, &done);
        else
            agent_done(sim, client_index, &done);
        process_drop_outcome(&done);
    }
    return has_ended;
}

void process_drain(struct sim *sim, uint32_t client_index)
{
    struct sim_client *client = &sim->clients[client_index];
    send_requests(sim, client_index);
    if (client->port) {
        client->port->has_news = true; /* The outcomes stay in the engine until the procedure waits for them. */
    } else if (process_role(sim, client_index) == ROLE_AGENT && !monitor_is(sim, client_index)) {
        agent_step(sim, client_index);
        while (take_outcomes(sim, client_index))
            agent_step(sim, client_index);
    } else if (!monitor_is(sim, client_index)) {
        do {
            calls_step(sim, client_index);
            watching_step(sim, client_index);
            editor_step(sim, client_index);
            expiry_step(sim, client_index);
        } while (take_outcomes(sim, client_index));
    }
    /* An operation that ended may have allowed the next one to start. */
    send_requests(sim, client_index);
    forget_peers(sim, client_index);
    client_check(client->engine);
    watch_cluster(sim, client_index);
    schedule_wake(sim, client_index);
}

/* ---------------------------------------------------------------- events */

void process_receive(struct sim *sim, uint32_t client_index, uint32_t host_index, uint64_t incarnation,
                     struct packet *packet)
{
    struct sim_client *client = &sim->clients[client_index];
    CHECK(peer_of_host(client, host_index) < client->peers_told);
    /* A simulated connection may outlive its host's directory, so each packet stands for a greeting. */
    const struct registration greeter = {sim->hosts[host_index].id, incarnation};
    struct packet_reader reader;
    struct reply reply;
    uint32_t version;
    if (packet->payload_count > 0)
        client_peer_delivers(client->engine, process_now(sim, client_index), peer_of_host(client, host_index));
    const bool has_messages = connection_hear_reply(sim, client_index, host_index, packet) &&
                              packet_open(&reader, packet, &version) == AREG_OK;
    while (has_messages && packet_next_reply(&reader, &reply) == AREG_OK) {
        if (sim->listener)
            sim->listener->on_reply(client_index, &reply, sim->listener->arg);
        const uint32_t sender = access_sender(sim, client_index, host_index, &reply);
        if (sender == UINT32_MAX)
            continue;
        if (process_role(sim, client_index) != ROLE_AGENT)
            client_peer_greets(client->engine, peer_of_host(client, sender), &greeter);
        client_receive(client->engine, process_now(sim, client_index), peer_of_host(client, sender), &reply);
    }
    if (client_meets_new_cluster(client->engine))
        broken(sim, "amnesia", "a client takes host %s for one of a new cluster", greeter.host.text);
    process_drain(sim, client_index);
}

/* Without links, a request counts as lost after this time. */
#define LOST_NS SECOND

static void tick_connection(struct sim *sim, uint32_t client_index, unsigned peer_index)
{
    struct client *engine = sim->clients[client_index].engine;
    const uint64_t now_ns = process_now(sim, client_index);
    const uint64_t since_ns = client_awaited_since(engine, peer_index);
    struct peer_link *link = link_to(sim, client_index, peer_index);
    uint64_t before_ns = now_ns - LOST_NS + 1;
    enum link_verdict verdict = LINK_FINE;
    if (link && link_is_crowded(link)) {
        const uint64_t needed_ns = client_needed_since(engine, peer_index);
        link_drop_before(link, needed_ns ? needed_ns : now_ns);
    }
    if (link && link_wake_ns(link) <= now_ns)
        verdict = link_tick(link, now_ns, since_ns, &before_ns);
    else if (!link && since_ns != 0 && since_ns < before_ns)
        verdict = LINK_LOST;
    if (verdict == LINK_LOST)
        client_peer_lost(engine, now_ns, peer_index, before_ns);
    else if (verdict == LINK_SILENT)
        process_connection(sim, client_index, sim->clients[client_index].peer_hosts[peer_index], false);
}

void process_wake(struct sim *sim, uint32_t client_index)
{
    struct sim_client *client = &sim->clients[client_index];
    client->wake_ns = UINT64_MAX;
    if (client_wake_ns(client->engine) <= process_now(sim, client_index))
        client_tick(client->engine, process_now(sim, client_index));
    for (unsigned i = 0; i < client->peers_told; i++)
        tick_connection(sim, client_index, i);
    process_drain(sim, client_index);
}

/* The transport reports a connection as up or down. A "down" may arrive after the host has already restarted. */
void process_connection(struct sim *sim, uint32_t client_index, uint32_t host_index, bool is_up)
{
    struct sim_client *client = &sim->clients[client_index];
    struct sim_link *link = link_of(sim, client_index, host_index);
    const unsigned peer_index = client->engine ? peer_of_host(client, host_index) : UINT32_MAX;
    if (peer_index == UINT32_MAX || link->is_connected == is_up)
        return;
    if (is_up && !host_is_up(sim, host_index))
        return;
    if (is_up && (link->cut[0] > 0 || link->cut[1] > 0)) {
        /* The link is cut, so retry later. */
        sim_push(sim, sim->now_ns + draw_between(sim, 100 * MS, SECOND),
                 (struct event){.kind = EVENT_CONNECTION, .a = client_index, .b = host_index, .c = 1});
        return;
    }
    if (is_up && !access_connect(sim, client_index, host_index, peer_index))
        return;
    link->is_connected = is_up;
    const uint64_t now_ns = process_now(sim, client_index);
    if (is_up) {
        connection_up(sim, client_index, host_index);
        client_peer_up(client->engine, now_ns, peer_index);
    } else {
        client->access.is_misled[host_index] = false;
        client_peer_down(client->engine, now_ns, peer_index);
    }
    if (!is_up && host_is_up(sim, host_index))
        sim_push(sim, sim->now_ns + draw_between(sim, 10 * US, 5 * MS),
                 (struct event){.kind = EVENT_CONNECTION, .a = client_index, .b = host_index, .c = 1});
    process_drain(sim, client_index);
}

/* ---------------------------------------------------------------- start and crash */

void process_open(struct sim *sim, uint32_t client_index, const char *const *seeds, unsigned seed_count)
{
    struct sim_client *client = &sim->clients[client_index];
    const struct client_options options = {
        .random_seed = random_next(&sim->random),
        .inflight_max = process_role(sim, client_index) == ROLE_AGENT ? INFLIGHT_DEFAULT
                                                                      : SIM_DEPTH_MAX + 1 + 2 * MACHINE_SLOT_COUNT,
        .seeds = seeds,
        .seed_count = seed_count,
    };
    client->life++;
    client->has_links = connection_draw_links(sim);
    client->peers_told = 0;
    client->peer_births = 0;
    client->binding = (struct sim_binding){0};
    client->map_serial = 0;
    client->is_old = sim_has_map(sim) && process_role(sim, client_index) == ROLE_RECONFIGURER &&
                     !editor_is(sim, client_index) && random_below(&sim->random, 2);
    client->wake_ns = UINT64_MAX;
    client->outstanding_count = client->idle_count = 0;
    memset(client->written, 0, sizeof client->written);
    memset(client->access.is_misled, 0, sizeof client->access.is_misled);
    connection_drop(sim, client_index);
    client->engine = client_create(&options, process_now(sim, client_index));
    CHECK(client->engine != NULL && client_add_moved(client->engine, &sim->moved, process_now(sim, client_index)));
    trace(sim, TRACE_CLIENT_UP, client_index, client->life, 0, 0);
    process_drain(sim, client_index);
}

/* The configurations of genesis have the numbers of their shards. */
static bool is_founder(const struct sim *sim, uint32_t host_index)
{
    for (uint32_t shard = 0; shard < sim->cluster.shard_count; shard++)
        if (sequence_member(sim->configs[shard], host_index) >= 0)
            return true;
    return false;
}

/* Choose enough hosts of genesis that at least one of them is up. One without a shard may go down for good. */
static unsigned seeds_of_genesis(struct sim *sim, const char *seeds[SIM_HOST_MAX])
{
    const uint32_t host_count = sim->options.host_count;
    const uint32_t first = (uint32_t)random_below(&sim->random, host_count);
    unsigned wanted_count =
        sim->cluster.pool_count > 1 ? host_count : sim->options.code.n - code_quorum(sim->options.code) + 1u;
    unsigned seed_count = 0;
    for (; wanted_count > 0 && seed_count < host_count; seed_count++) {
        const uint32_t host_index = (first + seed_count) % host_count;
        seeds[seed_count] = sim->hosts[host_index].address;
        wanted_count -= is_founder(sim, host_index);
    }
    return seed_count;
}

/* Use all members of the last finalized configurations, since a majority of each has recorded it as finalized. */
static unsigned seeds_of_today(const struct sim *sim, const char *seeds[SIM_HOST_MAX])
{
    struct host_set seen = {0};
    unsigned seed_count = 0;
    const bool is_founded = maps_is_founded(sim); /* Then the map's shard leads to all others. */
    for (uint32_t shard = is_founded ? MAP_SHARD : 0; shard < (is_founded ? MAP_SHARD + 1 : sim->cluster.shard_count);
         shard++) {
        const struct sim_config *config = sim->configs[sequence_base(sequence_find_shard(sim, shard))];
        for (unsigned i = 0; i < config->config.member_count; i++) {
            if (!host_set_has(&seen, config->hosts[i]))
                seeds[seed_count++] = sim->hosts[config->hosts[i]].address;
            host_set_add(&seen, config->hosts[i]);
        }
    }
    return seed_count;
}

/* A disaster may leave any host as the only one. */
static unsigned draw_seeds(struct sim *sim, const char *seeds[SIM_HOST_MAX])
{
    if (sim->options.has_disaster || sim->losses.has_struck) {
        for (uint32_t i = 0; i < sim->host_count; i++)
            seeds[i] = sim->hosts[i].address;
        return sim->host_count;
    }
    const bool is_of_today =
        sim->report->reconfigurations.finalized > 0 && (!sim->nemesis.keeps_retired || random_below(&sim->random, 2));
    return is_of_today ? seeds_of_today(sim, seeds) : seeds_of_genesis(sim, seeds);
}

void process_start(struct sim *sim, uint32_t client_index)
{
    const char *seeds[SIM_HOST_MAX];
    const unsigned seed_count = draw_seeds(sim, seeds);
    process_open(sim, client_index, seeds, seed_count);
    const unsigned depth = process_role(sim, client_index) == ROLE_CLIENT ? sim->options.depth : 0;
    for (unsigned i = 0; i < depth; i++)
        sim_push(sim, sim->now_ns + draw_between(sim, 0, 1 * MS),
                 (struct event){.kind = EVENT_SUBMIT, .a = client_index, .b = sim->clients[client_index].life});
}

void process_crash(struct sim *sim, uint32_t client_index)
{
    struct sim_client *client = &sim->clients[client_index];
    if (process_role(sim, client_index) == ROLE_CLIENT)
        workload_client_died(sim, client_index);
    else
        reconfigurer_died(sim, client_index);
    sim->open_op_count -= client->binding.is_finding;
    editor_stop(sim, client_index);
    watching_stop(sim, client_index);
    if (client->port)
        sim_port_die(client->port);
    else
        client_destroy(client->engine);
    client->paused_until_ns = 0;
    process_start(sim, client_index);
}

void process_crash_all(struct sim *sim, uint32_t first_index)
{
    for (uint32_t i = first_index; i < sim->options.client_count + sim->options.reconfigurer_count; i++)
        process_crash(sim, i);
}
