#include "reconfig/health/gaps.h"

#include "reconfig/health/health.h"
#include "reconfig/health/lack.h"

enum gaps gaps_of_host(const struct host_asked *host)
{
    const struct lack lack = lack_in_all(host);
    if (lack.is_catching_up || lack.is_behind || lack.missing_count > 0)
        return GAPS_KNOWN;
    return health_is_full(code_plain(1, 1), 0, host) ? GAPS_POSSIBLE : GAPS_NONE;
}

enum gaps gaps_of_shard(const struct shard *shard, const struct host_asked *hosts, unsigned host_count)
{
    const struct config *config = &shard->current;
    enum gaps least = GAPS_KNOWN;
    for (unsigned i = 0; shard->has_current && i < config->member_count && least > GAPS_NONE; i++) {
        const struct host_asked *host = hosts_find(hosts, host_count, &config->members[i].id);
        if (!voters_has(code_holders(config->code), i) || member_state(config, i, host) != MEMBER_UP || !host->text)
            continue;
        const enum gaps gaps = gaps_of_host(host);
        least = gaps < least ? gaps : least;
    }
    return least;
}
