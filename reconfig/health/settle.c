#include "reconfig/health/settle.h"

#include "core/base/backoff.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "reconfig/health/findings.h"

#include <stdlib.h>
#include <string.h>

/* A host reconnects within a second, and has compared a small store with its peers by then. */
#define SETTLE_NS UINT64_C(3000000000)
#define LOOK_NS_FIRST (5 * MS)
#define LOOK_NS_MAX (50 * MS)

static bool is_finalizing(const struct cluster_view *view)
{
    bool has_pending = false;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        has_pending |= host->status.pending.text_bytes > strlen("[]");
    for (unsigned i = 0; has_pending && i < view->shards.count; i++)
        if (shard_health(&view->shards.at[i], view->hosts, view->host_count, NULL, 0).unaware.bits)
            return true;
    return false;
}

/* A status query makes a host greet its peers, so a cut counts only if it outlasts several queries. */
static bool may_pass(const struct cluster_view *view)
{
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        if (findings_lack(view, host).is_catching_up)
            return true;
        for (unsigned i = 0; i < view->host_count; i++)
            if (findings_is_cut(view, host, &view->hosts[i]))
                return true;
    }
    return is_finalizing(view);
}

/* Replace the status of each host that answers again. */
static void ask_again(struct inquiry *inquiry, struct cluster_view *view, uint64_t until_ns)
{
    unsigned host_count;
    struct host_asked *hosts = view_ask_again(inquiry, view, until_ns, &host_count);
    for (unsigned i = 0; i < view->host_count; i++) {
        const struct host_asked *again = hosts_find(hosts, host_count, &view->hosts[i].id);
        if (!again || !again->text || !host_is_there(again))
            continue;
        free(view->hosts[i].text);
        host_set_status(&view->hosts[i], again->text);
        host_set_status(&hosts[again - hosts], NULL);
    }
    hosts_free(hosts, host_count);
}

void settle_view(struct inquiry *inquiry, struct cluster_view *view)
{
    const uint64_t until_ns = inquiry_polling_end_ns(inquiry, SETTLE_NS);
    hosts_take_facts(view->hosts, view->host_count);
    const struct backoff backoff = {.first_ns = u64_max(LOOK_NS_FIRST, inquiry->pause_ns_min),
                                    .max_ns = u64_max(LOOK_NS_MAX, inquiry->pause_ns_min)};
    unsigned pause_count = 0;
    while (may_pass(view) && port_now_ns(inquiry->port) < until_ns && !inquiry_is_interrupted(inquiry)) {
        const uint64_t pause_ns = backoff_ns(backoff, pause_count++);
        inquiry_pause(inquiry, pause_ns);
        inquiry->wasted_ns += pause_ns;
        ask_again(inquiry, view, inquiry_deadline_ns(inquiry));
        hosts_take_facts(view->hosts, view->host_count);
    }
}
