#include "reconfig/run/status/tombstones.h"

#include "core/cluster/compaction.h"
#include "reconfig/health/findings.h"

static bool presses(const struct host_asked *host, uint64_t count)
{
    return host->status.free_bytes.is_known &&
           tombstones_press(count, host->status.used_bytes.value, host->status.free_bytes.value);
}

bool host_has_tombstone_pile(const struct host_asked *host)
{
    return host->status.tombstone_count.is_known && presses(host, host->status.tombstone_count.value);
}

bool view_has_tombstone_pile(const struct cluster_view *view)
{
    for (unsigned i = 0; i < view->host_count; i++)
        if (host_has_tombstone_pile(&view->hosts[i]))
            return true;
    return false;
}

/* A change needs all members. NULL: they serve. */
static const struct host_asked *missing_member(const struct cluster_view *view, const struct shard *first)
{
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        if (findings_of_host(view, host).state == MEMBER_UP)
            continue;
        for (const struct shard *shard = first; shard < first + first->pool->shard_count; shard++)
            if (shard->has_current && config_member_index(&shard->current, &host->id) >= 0)
                return host;
    }
    return NULL;
}

/* Hosts report one sum for their slots in a pool. The slots of those that answer stand for all. */
struct tombstone_pile tombstone_pile_of(const struct cluster_view *view, const struct shard *first)
{
    struct tombstone_pile pile = {0};
    double sum = 0;
    unsigned slot_count = 0;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        if (!host->status.pool_tombstones.text || !host->status.register_count.is_known)
            continue;
        const uint64_t register_count = host->status.register_count.value;
        const uint64_t count = status_tombstones_in(&host->status, first->pool->shard_first);
        for (const struct shard *shard = first; shard < first + first->pool->shard_count; shard++)
            slot_count += shard->has_current && config_member_index(&shard->current, &host->id) >= 0;
        sum += (double)count;
        pile.is_pressing |= presses(host, count) || (count >= TOMBSTONE_COUNT_MANY && count > register_count / 2);
    }
    pile.is_known = slot_count > 0;
    const double count = pile.is_known ? sum * first->pool->shard_count / slot_count + 0.5 : 0;
    pile.count = count < (double)INT64_MAX ? (uint64_t)count : INT64_MAX;
    return pile;
}

struct tombstone_outlook tombstone_outlook_of(const struct cluster_view *view, const struct map *map,
                                              const struct shard *first)
{
    if (first->current.kind < POOL_TRANSACTIONAL)
        return (struct tombstone_outlook){.fate = shard_is_switching(first) ? TOMBSTONES_AWAIT_SWITCH
                                                                            : TOMBSTONES_NEED_SWITCH};
    const struct host_asked *missing = missing_member(view, first);
    if (missing)
        return (struct tombstone_outlook){.fate = TOMBSTONES_AWAIT_HOST, .missing = missing};
    return (struct tombstone_outlook){.fate = map->is_paused ? TOMBSTONES_PAUSED : TOMBSTONES_DROPPED};
}

/* The pools' counts leave out retired configurations, which the host is deleting. */
bool host_is_freeing_tombstones(const struct host_asked *host)
{
    return host_has_tombstone_pile(host) && host->status.pool_tombstones.text &&
           2 * status_tombstones_in_pools(&host->status) < (double)host->status.tombstone_count.value;
}
