#include "reconfig/health/facts.h"

#include "core/base/check.h"
#include "reconfig/health/hosts.h"

#include <string.h>

/* A host that does not report whom it hears is assumed to hear all others. */
static void take_unheard(const struct host_asked *hosts, unsigned host_count, struct host_asked *host)
{
    if (!host->status.heard.text)
        return;
    memset(host->facts.unheard, 0xFF, sizeof host->facts.unheard);
    struct json_reader reader = status_heard_reader(&host->status);
    for (struct heard_peer heard; status_next_heard(&reader, &heard);) {
        const struct host_asked *peer = hosts_find(hosts, host_count, &heard.id);
        if (peer && heard.age_ms <= UNHEARD_MS)
            host->facts.unheard[(peer - hosts) / 64] &= ~(UINT64_C(1) << (peer - hosts) % 64);
    }
}

void hosts_take_facts(struct host_asked *hosts, unsigned host_count)
{
    CHECK(host_count <= DEALER_COUNT_MAX); /* hosts_ask() refuses more */
    for (unsigned i = 0; i < host_count; i++) {
        struct host_asked *host = &hosts[i];
        host->facts = (struct host_facts){
            .is_stalled = host->status.batch_age_us.value > STALLED_S * UINT64_C(1000000),
            .is_settled = host->status.uptime_s.value >= UNHEARD_MS / 1000,
        };
        take_unheard(hosts, host_count, host);
    }
}

bool host_misses(const struct host_asked *hosts, const struct host_asked *from, const struct host_asked *to)
{
    return from != to && from->facts.is_settled && to->facts.is_settled &&
           (from->facts.unheard[(to - hosts) / 64] >> (to - hosts) % 64 & 1);
}
