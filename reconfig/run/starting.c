#include "reconfig/run/starting.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"

#include <stdlib.h>

static bool is_late(const struct host_asked *host)
{
    return host->may_be_starting && !host->denial && !host->is_too_old && !(host->is_up && host->has_answered);
}

/* Without the other hosts, the query lasts until one of the late ones has answered. */
static enum areg_error ask_late(struct inquiry *inquiry, struct host_asked *hosts, unsigned host_count,
                                uint64_t until_ns)
{
    struct host_asked *late = calloc(host_count, sizeof *late);
    if (!late)
        return AREG_ENOMEM;
    unsigned late_count = 0;
    for (unsigned i = 0; i < host_count; i++)
        if (is_late(&hosts[i]))
            late[late_count++] = hosts[i];
    const enum areg_error error = hosts_ask(inquiry, late, late_count, until_ns);
    for (unsigned i = 0, next = 0; i < host_count; i++)
        if (is_late(&hosts[i]))
            hosts[i] = late[next++];
    free(late);
    return error;
}

static uint64_t deadline_within(const struct inquiry *inquiry, uint64_t most_ns)
{
    return port_now_ns(inquiry->port) + u64_min(inquiry_replies_ns(inquiry), most_ns);
}

enum areg_error starting_await(const struct admin *admin, struct host_asked *hosts, unsigned host_count)
{
    struct inquiry *inquiry = admin->inquiry;
    unsigned late_count = 0;
    for (unsigned i = 0; i < host_count && !inquiry_is_used_up(inquiry); i++)
        if (is_late(&hosts[i])) {
            admin_say(admin, "waiting for %s to start at %s", hosts[i].id.text, hosts[i].address);
            late_count++;
        }
    const uint64_t until_ns = deadline_within(inquiry, STARTING_S_MAX * SECOND);
    enum areg_error error = AREG_OK;
    for (unsigned i = 0; i < late_count && !error; i++)
        error = ask_late(inquiry, hosts, host_count, until_ns);
    return error;
}

enum areg_error starting_ask(const struct admin *admin, struct host_asked *hosts, unsigned host_count)
{
    for (unsigned i = 0; i < host_count; i++)
        hosts[i].may_be_starting = true;
    const enum areg_error error = hosts_ask(admin->inquiry, hosts, host_count, deadline_within(admin->inquiry, SECOND));
    return error ? error : starting_await(admin, hosts, host_count);
}
