/*
 * areg_ping(): asks every host for its status, over the connections of the process. The engine is not involved.
 */
#include "client/lib/handle.h"

#include "core/check.h"
#include "core/os/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* After each answer, wait this long for the next one. If a host is down, the call need not take its whole timeout. */
#define PING_SILENCE_NS UINT64_C(1000000000)

struct pinged {
    uint16_t line;
    uint64_t asked_ns;
    bool has_answered;
    uint32_t round_trip_us;
    char *status; /* NULL: none came */
};

struct ping {
    const struct cluster *cluster;
    unsigned answer_count;
    uint64_t until_ns;
    struct pinged hosts[HOST_COUNT_MAX];
};

/* Ask the hosts that have connected since the last call. False: none has. The lock is held here and below. */
static bool ask_hosts(struct areg_client *client, struct ping *ping)
{
    const struct request request = {.kind = MESSAGE_STATUS, .op = client_ping_op(client->seat.number)};
    bool has_asked = false;
    for (unsigned i = 0; i < ping->cluster->host_count; i++) {
        struct pinged *host = &ping->hosts[i];
        if (host->asked_ns != 0 || host->line == LINE_NONE || !hub_line_is_up(client, host->line) ||
            !hub_ask(client, host->line, &request))
            continue;
        host->asked_ns = clock_now_ns();
        has_asked = true;
    }
    return has_asked;
}

/* A host that speaks another version of the protocol is up, too. Only its status is not known. */
void ping_hear(struct areg_client *client, unsigned line, const struct reply *reply)
{
    struct ping *ping = client->ping;
    for (unsigned i = 0; ping && i < ping->cluster->host_count; i++) {
        struct pinged *host = &ping->hosts[i];
        if (host->line != line || host->has_answered || host->asked_ns == 0)
            continue;
        const uint64_t now_ns = clock_now_ns();
        const uint64_t round_trip_us = (now_ns - host->asked_ns) / 1000;
        host->has_answered = true;
        host->round_trip_us = round_trip_us < UINT32_MAX ? (uint32_t)round_trip_us : UINT32_MAX;
        ping->answer_count++;
        if (now_ns + PING_SILENCE_NS < ping->until_ns)
            ping->until_ns = now_ns + PING_SILENCE_NS;
        if (reply->status == REPLY_OK && reply->payload.bytes <= STATUS_BYTES_MAX)
            host->status = strndup((const char *)reply->payload.at, reply->payload.bytes);
    }
}

void ping_lose(struct areg_client *client, unsigned line)
{
    struct ping *ping = client->ping;
    for (unsigned i = 0; ping && i < ping->cluster->host_count; i++)
        if (ping->hosts[i].line == line)
            ping->hosts[i].asked_ns = 0;
}

static void forget_hosts(struct areg_client *client, struct ping *ping)
{
    for (unsigned i = 0; i < ping->cluster->host_count; i++)
        if (ping->hosts[i].line != LINE_NONE)
            hub_give_line(client, ping->hosts[i].line);
    client->seat.is_curious = false;
    client->ping = NULL;
}

/* Cleanup if the thread is cancelled in its sleep, where the lock is released. */
static void leave_hosts(struct areg_client **client)
{
    struct ping *ping = (*client)->ping;
    if (!ping)
        return;
    hub_lock(*client);
    forget_hosts(*client, ping);
    hub_unlock(*client);
}

static void ask_all(struct areg_client *client, struct ping *ping)
{
    __attribute__((cleanup(leave_hosts))) struct areg_client *asking = client;
    hub_lock(asking);
    client->ping = ping;
    client->seat.is_curious = true;
    for (unsigned i = 0; i < ping->cluster->host_count; i++)
        ping->hosts[i].line = hub_take_line(client, ping->cluster->hosts[i].address);
    while (ping->answer_count < ping->cluster->host_count && !hub_is_interrupted(client) &&
           clock_now_ns() < ping->until_ns) {
        hub_work(client);
        if (ping->answer_count < ping->cluster->host_count && !ask_hosts(client, ping))
            hub_sleep(client, ping->until_ns);
    }
    forget_hosts(client, ping);
    hub_unlock(client);
}

static void tell_hosts(struct ping *ping, areg_host_fn *each, void *arg)
{
    for (unsigned i = 0; i < ping->cluster->host_count; i++) {
        const struct pinged *pinged = &ping->hosts[i];
        const struct areg_host_status host = {
            .id = ping->cluster->hosts[i].id.text,
            .address = ping->cluster->hosts[i].address,
            .is_up = pinged->has_answered,
            .round_trip_us = pinged->round_trip_us,
            .status = pinged->status ? pinged->status : "",
        };
        each(&host, arg);
    }
}

/* No host has sent the list of hosts: report the seeds. */
static void tell_seeds(struct areg_client *client, areg_host_fn *each, void *arg)
{
    for (unsigned i = 0; i < client_peer_count(client->engine); i++) {
        const struct areg_host_status host = {
            .id = "?",
            .address = client_peer_address(client->engine, i),
            .status = "",
        };
        each(&host, arg);
    }
}

struct ping_call {
    struct areg_client *client;
    struct ping *ping;
};

/* Runs also when `each` throws an exception or ends its thread. */
static void ping_end(struct ping_call *call)
{
    call->client->call_depth--;
    for (unsigned i = 0; call->ping && i < call->ping->cluster->host_count; i++)
        free(call->ping->hosts[i].status);
    free(call->ping);
}

enum areg_error areg_ping(struct areg_client *client, const struct areg_op_options *options, areg_host_fn *each,
                          void *arg)
{
    const enum areg_error error = handle_may_block(client);
    if (error)
        return error;
    handle_detail(client, AREG_OK, "");
    const uint64_t until_ns = handle_deadline_ns(client, options ? options->timeout_ms : 0);
    const struct cluster *cluster = handle_await_cluster(client, until_ns);
    handle_rest(client);
    if (!cluster && hub_take_interrupt(client))
        return handle_interrupted(client);
    client->call_depth++;
    __attribute__((cleanup(ping_end))) struct ping_call call = {.client = client};
    if (!cluster) {
        tell_seeds(client, each, arg);
        return handle_no_cluster(client);
    }
    call.ping = calloc(1, sizeof *call.ping);
    if (!call.ping)
        return handle_detail(client, AREG_ENOMEM, areg_strerror(AREG_ENOMEM));
    call.ping->cluster = cluster;
    call.ping->until_ns = until_ns;
    ask_all(client, call.ping);
    handle_rest(client);
    if (hub_take_interrupt(client))
        return handle_interrupted(client);
    tell_hosts(call.ping, each, arg);
    return call.ping->answer_count == 0 ? handle_no_cluster(client) : AREG_OK;
}
