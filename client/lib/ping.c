/*
 * areg_ping(): asks every member of the cluster for its status.
 */
#include "client/port/direct.h"

#include "client/lib/members.h"
#include "core/level.h"
#include "core/os/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void free_text(char **text)
{
    free(*text);
}

/* A host of a later version of the protocol is up, too, without a status. One that is too old is in no quorum. */
static bool is_up(const struct direct_request *asked)
{
    return asked->has_reply && !direct_is_too_old(asked);
}

static void tell_host(const struct found_host *known, const struct direct_request *asked, areg_host_fn *each, void *arg)
{
    const struct slice payload = asked->reply.payload;
    const bool has_status = asked->reply.status == REPLY_OK && payload.bytes > 0 && payload.bytes <= STATUS_BYTES_MAX;
    __attribute__((cleanup(free_text))) char *status =
        has_status ? strndup((const char *)payload.at, payload.bytes) : NULL;
    const struct areg_host_status host = {
        .id = known->id.text,
        .address = known->address,
        .is_up = is_up(asked),
        .round_trip_us = asked->round_trip_us,
        .status = status ? status : "",
    };
    each(&host, arg);
}

static enum areg_error ping_hosts(struct areg_client *client, const struct cluster *cluster, uint64_t until_ns,
                                  areg_host_fn *each, void *arg)
{
    __attribute__((cleanup(found_hosts_fini))) struct found_hosts hosts = {0};
    const uint64_t now_ns = clock_now_ns();
    const uint64_t halfway_ns = until_ns > now_ns ? now_ns + (until_ns - now_ns) / 2 : now_ns;
    enum areg_error error = members_find(client, cluster, halfway_ns, &hosts);
    __attribute__((cleanup(direct_fini))) struct direct direct = {.port = &client->port};
    for (unsigned i = 0; i < hosts.count && !error; i++) {
        struct found_host *host = &hosts.at[i];
        if (!host->is_member && !host->is_spare)
            continue;
        direct_add_host(&direct, host->address, DIRECT_QUICK);
        direct_add(&direct, direct.host_count - 1, &(struct request){.kind = MESSAGE_STATUS}, host);
    }
    if (!error)
        error = direct_run(&direct, until_ns);
    handle_rest(client);
    if (error)
        return handle_detail(client, error, areg_strerror(error));
    if (hub_take_interrupt(client))
        return handle_interrupted(client);
    bool is_any_up = false;
    char detail[HANDLE_DETAIL_BYTES] = "";
    for (unsigned i = 0; i < direct.request_count; i++) {
        const struct direct_request *asked = &direct.requests[i];
        const struct found_host *host = asked->context;
        is_any_up |= is_up(asked);
        if (direct_is_too_old(asked) && !detail[0])
            snprintf(detail, sizeof detail, "%s " LEVEL_TOO_OLD_TEXT, host->id.text);
        if (host->is_member || asked->has_reply)
            tell_host(host, asked, each, arg);
    }
    if (!is_any_up && !detail[0])
        return handle_no_cluster(client);
    return handle_detail(client, is_any_up ? AREG_OK : AREG_EVERSION, detail);
}

/* No host has sent the list of hosts: report the seeds. */
static void tell_seeds(struct areg_client *client, areg_host_fn *each, void *arg)
{
    for (unsigned i = 0; i < client_seed_count(client->engine); i++) {
        const struct areg_host_status host = {
            .id = "?",
            .address = client_peer_address(client->engine, i),
            .status = "",
        };
        each(&host, arg);
    }
}

/* Runs also when `each` throws an exception or ends its thread. */
static void leave_call(struct areg_client **client)
{
    (*client)->call_depth--;
}

enum areg_error areg_ping(struct areg_client *client, const struct areg_op_options *options, areg_host_fn *each,
                          void *arg)
{
    const enum areg_error error = handle_may_block(client);
    if (error)
        return error;
    handle_detail(client, AREG_OK, "");
    const uint64_t until_ns = handle_deadline_ns(client, options ? options->timeout_ms : 0);
    const struct cluster *cluster = port_await_cluster(&client->port, until_ns);
    handle_rest(client);
    if (!cluster && hub_take_interrupt(client))
        return handle_interrupted(client);
    __attribute__((cleanup(leave_call))) struct areg_client *calling = client;
    calling->call_depth++;
    if (cluster)
        return ping_hosts(client, cluster, until_ns, each, arg);
    tell_seeds(client, each, arg);
    return handle_no_cluster(client);
}
