#include "client/port/direct.h"

#include "core/base/minmax.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RETRY_NS UINT64_C(500000000)
#define RETRY_SOON_NS UINT64_C(20000000)
/* The polling interval for a host without a connection: no event reports that nothing listens at its address. */
#define LOOK_NS UINT64_C(100000000)

/* The times of enum direct_wait. */
#define OPTIONAL_NS UINT64_C(200000000)
#define SILENCE_NS UINT64_C(1000000000)
#define OVERLOAD_NS UINT64_C(4000000000)
/* The payloads of so many requests, or of their replies, fit a packet. */
enum { BULK_COUNT_MAX = 32 };

/* ---------------------------------------------------------------- hosts and requests */

void direct_add_host(struct direct *direct, const char *address, enum direct_wait wait)
{
    const bool is_full = direct->host_count == DEALER_COUNT_MAX;
    struct direct_host *hosts = is_full ? NULL : realloc(direct->hosts, (direct->host_count + 1) * sizeof *hosts);
    if (!hosts) {
        direct->error = is_full ? AREG_EBUSY : AREG_ENOMEM;
        return;
    }
    direct->hosts = hosts;
    struct direct_host *host = &hosts[direct->host_count++];
    *host = (struct direct_host){.wait = wait, .line = LINE_NONE};
    snprintf(host->address, sizeof host->address, "%s", address);
}

unsigned direct_host_at(struct direct *direct, const char *address, enum direct_wait wait)
{
    unsigned host = 0;
    while (host < direct->host_count && strcmp(direct->hosts[host].address, address) != 0)
        host++;
    if (host == direct->host_count)
        direct_add_host(direct, address, wait);
    return host;
}

void direct_add(struct direct *direct, unsigned host, const struct request *request, void *context)
{
    if (direct->request_count == direct->request_room) {
        const unsigned room = direct->request_room ? 2 * direct->request_room : 16;
        struct direct_request *requests = realloc(direct->requests, room * sizeof *requests);
        if (!requests) {
            direct->error = AREG_ENOMEM;
            return;
        }
        direct->requests = requests;
        direct->request_room = room;
    }
    if (direct->error) /* the host may be missing */
        return;
    struct direct_request *asked = &direct->requests[direct->request_count++];
    *asked = (struct direct_request){.host = host, .request = *request, .context = context, .error = AREG_EUNAVAIL};
    asked->request.payload = slice_ref(request->payload);
    direct->hosts[host].pending_count++;
    direct->hosts[host].soon_ns = 0;
}

static bool is_pending_at(const struct direct_request *asked, unsigned host)
{
    return asked->host == host && asked->error == AREG_EUNAVAIL;
}

static void end_request(struct direct *direct, struct direct_request *asked, enum areg_error error)
{
    struct direct_host *host = &direct->hosts[asked->host];
    asked->error = error;
    host->pending_count--;
    host->sent_count -= asked->connection != 0;
    if (host->sent_count == 0)
        host->soon_ns = 0; /* the next batch is due */
}

void direct_cancel(struct direct *direct, unsigned host)
{
    for (unsigned i = 0; i < direct->request_count; i++)
        if (is_pending_at(&direct->requests[i], host))
            end_request(direct, &direct->requests[i], AREG_ECANCELED);
}

void direct_clear(struct direct *direct)
{
    for (unsigned i = 0; i < direct->request_count; i++) {
        slice_unref(&direct->requests[i].request.payload);
        slice_unref(&direct->requests[i].reply.payload);
    }
    direct->request_count = 0;
    for (unsigned i = 0; i < direct->host_count; i++)
        direct->hosts[i].pending_count = direct->hosts[i].sent_count = 0;
}

/* ---------------------------------------------------------------- replies */

static bool is_unsupported(const struct reply *reply)
{
    return reply->status == REPLY_VERSION || reply->status == REPLY_UNSUPPORTED;
}

static void take_reply(struct direct *direct, unsigned line, unsigned index, const struct reply *reply)
{
    struct direct_request *asked = &direct->requests[index];
    struct direct_host *host = &direct->hosts[asked->host];
    const uint64_t now_ns = port_now_ns(direct->port);
    if (host->line != line || asked->connection == 0 || asked->error != AREG_EUNAVAIL ||
        (reply->kind != asked->request.kind && !is_unsupported(reply)))
        return;
    slice_unref(&asked->reply.payload);
    asked->has_reply = true;
    asked->reply = *reply;
    asked->reply.payload = slice_ref(reply->payload);
    asked->round_trip_us = (uint32_t)u64_min((now_ns - asked->sent_ns) / 1000, UINT32_MAX);
    enum direct_verdict verdict = reply->status == REPLY_BUSY ? DIRECT_RETRY : DIRECT_ACCEPT;
    if (direct->on_reply && !is_unsupported(reply))
        verdict = direct->on_reply(direct, asked);
    if (verdict == DIRECT_RETRY_SOON)
        host->soon_ns = now_ns + RETRY_SOON_NS;
    if (verdict != DIRECT_ACCEPT)
        return;
    host->progress_ns = now_ns;
    /* `on_reply` may have moved the requests. */
    end_request(direct, &direct->requests[index], is_unsupported(reply) ? AREG_EVERSION : AREG_OK);
}

void direct_hear(struct direct *direct, unsigned line, const struct reply *reply)
{
    const uint32_t index = reply->phase - direct->first_phase;
    if (reply->status != REPLY_VERSION && index < direct->request_count)
        take_reply(direct, line, index, reply);
    /* A host of another protocol version cannot read our packet, so its one reply stands for all. */
    for (unsigned i = 0; reply->status == REPLY_VERSION && i < direct->request_count; i++)
        take_reply(direct, line, i, reply);
}

/* ---------------------------------------------------------------- a run; the port's lock is held */

static bool is_finished(const struct direct_host *host)
{
    return host->pending_count == 0 || host->denial || host->is_dismissed;
}

static struct line_state line_of(const struct direct *direct, const struct direct_host *host)
{
    return host->line == LINE_NONE ? (struct line_state){0}
                                   : direct->port->driver->line_state(direct->port, host->line);
}

static void follow_connection(struct direct *direct, unsigned index)
{
    struct direct_host *host = &direct->hosts[index];
    if (host->line == LINE_NONE)
        host->line = direct->port->driver->open_line(direct->port, host->address);
    const struct line_state line = line_of(direct, host);
    host->denial = line.denial;
    host->is_absent = line.is_absent;
    if (line.connection == 0 || line.connection == host->connection)
        return;
    host->connection = line.connection;
    host->proof = line.proof;
    host->soon_ns = 0; /* What was sent on an earlier connection is lost. */
    if (direct->on_connect)
        direct->on_connect(direct, index);
}

static uint64_t give_up_ns(const struct direct *direct, const struct direct_host *host)
{
    if (host->wait == DIRECT_BULK)
        return host->progress_ns + OVERLOAD_NS;
    if (host->wait == DIRECT_NEVER)
        return 0;
    if (direct->first_ns == 0)
        return UINT64_MAX;
    if (host->wait == DIRECT_OPTIONAL)
        return direct->first_ns + OPTIONAL_NS;
    if (host->wait == DIRECT_QUICK || host->is_absent)
        return direct->first_ns + SILENCE_NS;
    if (host->wait == DIRECT_AWAITED)
        return UINT64_MAX;
    return direct->first_ns + (host->connection ? OVERLOAD_NS : SILENCE_NS);
}

/* Without memory a request is dropped, and goes with the next retry. */
static void send_pending(struct direct *direct, unsigned index)
{
    struct direct_host *host = &direct->hosts[index];
    const unsigned count_max = host->wait == DIRECT_BULK ? BULK_COUNT_MAX : UINT_MAX;
    host->sent_count = 0;
    host->sent_ns = port_now_ns(direct->port);
    host->soon_ns = UINT64_MAX;
    for (unsigned i = 0; i < direct->request_count && host->sent_count < count_max; i++) {
        struct direct_request *asked = &direct->requests[i];
        if (!is_pending_at(asked, index))
            continue;
        asked->request.phase = direct->first_phase + i;
        if (asked->connection != host->connection)
            asked->sent_ns = host->sent_ns;
        asked->connection = host->connection;
        host->sent_count++;
        direct->port->driver->send(direct->port, host->line, &asked->request);
    }
}

/* Send what is due. Returns when to look at the host again: 0 if there is something to send now. */
static uint64_t tend(struct direct *direct, unsigned index, uint64_t now_ns)
{
    const struct direct_host *host = &direct->hosts[index];
    const uint64_t due_ns = u64_min(host->soon_ns, u64_max(host->sent_ns, host->progress_ns) + RETRY_NS);
    if (line_of(direct, host).connection == 0)
        return now_ns + LOOK_NS;
    if (now_ns < due_ns)
        return due_ns;
    send_pending(direct, index);
    return 0;
}

/* One turn of a run. False: the run is over. */
static bool take_turn(struct direct *direct, uint64_t until_ns)
{
    struct port *port = direct->port;
    port->driver->listen(port, 0);
    const uint64_t now_ns = port_now_ns(direct->port);
    for (unsigned i = 0; i < direct->host_count; i++) {
        follow_connection(direct, i);
        if (direct->first_ns == 0 && is_finished(&direct->hosts[i]))
            direct->first_ns = now_ns;
    }
    uint64_t end_ns = 0;
    uint64_t wake_ns = UINT64_MAX;
    for (unsigned i = 0; i < direct->host_count; i++) {
        struct direct_host *host = &direct->hosts[i];
        if (is_finished(host))
            continue;
        end_ns = u64_max(end_ns, u64_min(give_up_ns(direct, host), until_ns));
        host->is_dismissed = host->wait == DIRECT_BULK && now_ns >= give_up_ns(direct, host);
        wake_ns = u64_min(wake_ns, tend(direct, i, now_ns));
    }
    if (now_ns >= end_ns || direct->error || port_is_interrupted(port))
        return false;
    if (wake_ns > 0)
        port->driver->listen(port, u64_min(wake_ns, end_ns));
    return true;
}

/* Later runs use other phases, so that a late reply is never taken for that of another request. */
static void end_run(struct direct *direct)
{
    direct->port->asking = NULL;
    direct->port->driver->listen(direct->port, 0);
    direct->port->asking_phase = direct->first_phase + direct->request_count;
}

enum areg_error direct_run(struct direct *direct, uint64_t until_ns)
{
    struct port *port = direct->port;
    direct->first_phase = port->asking_phase;
    direct->first_ns = 0;
    for (unsigned i = 0; i < direct->host_count; i++)
        direct->hosts[i].progress_ns = port_now_ns(direct->port);
    port_lock(port);
    port->asking = direct;
    while (!direct->error && take_turn(direct, until_ns))
        continue;
    end_run(direct);
    port_unlock(port);
    return direct->error;
}

void direct_fini(struct direct *direct)
{
    struct port *port = direct->port;
    port_lock(port);
    if (port->asking == direct)
        end_run(direct);
    for (unsigned i = 0; i < direct->host_count; i++)
        if (direct->hosts[i].line != LINE_NONE)
            port->driver->close_line(port, direct->hosts[i].line);
    port_unlock(port);
    direct_clear(direct);
    free(direct->hosts);
    free(direct->requests);
}
