#include "reconfig/health/rebuild_watch.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/cluster/domains.h"
#include "core/plant.h"

enum { OUTAGE_SHARE = 4 }; /* more than a quarter of the hosts */

static_assert((int)REMOVED_COUNT_MAX <= (int)HOST_COUNT_MAX, "a host_set has room for the awaited hosts");

/* ---------------------------------------------------------------- common causes */

/* For each host, the number of hosts on its machine if all of them are missing; otherwise 0. */
static void count_dark(const struct map *map, const struct host_set *missing, unsigned dark_counts[HOST_COUNT_MAX])
{
    const struct domains machines = domains_of(map, DOMAIN_MACHINE);
    unsigned counts[HOST_COUNT_MAX] = {0};
    struct host_set running = {0};
    for (unsigned i = 0; i < map->host_count; i++)
        if (host_set_has(missing, i))
            counts[machines.first[i]]++;
        else if (map->hosts[i].weight > 0)
            host_set_add(&running, machines.first[i]);
    for (unsigned i = 0; i < map->host_count; i++)
        dark_counts[i] = host_set_has(&running, machines.first[i]) ? 0 : counts[machines.first[i]];
}

struct host_set rebuild_find_dark(const struct map *map, const struct host_set *missing)
{
    unsigned dark_counts[HOST_COUNT_MAX];
    struct host_set dark = {0};
    count_dark(map, missing, dark_counts);
    for (unsigned i = 0; i < map->host_count; i++)
        if (host_set_has(missing, i) && dark_counts[i] > 1)
            host_set_add(&dark, i);
    return dark;
}

/* The hosts of one machine count as one failure. */
bool rebuild_are_too_many(const struct map *map, const struct host_set *missing)
{
    unsigned dark_counts[HOST_COUNT_MAX];
    unsigned count = 0;
    unsigned missing_count = 0;
    uint64_t largest = 1;
    count_dark(map, missing, dark_counts);
    for (unsigned i = 0; i < map->host_count; i++) {
        count += map->hosts[i].weight > 0 || map->hosts[i].is_leaving;
        missing_count += host_set_has(missing, i);
        largest = u64_max(largest, dark_counts[i]);
    }
    return missing_count + 1 > largest + u64_max(1, count / OUTAGE_SHARE);
}

/* ---------------------------------------------------------------- one round */

static const struct watched_host *find_watched(const struct rebuild_watch *watch, const struct host_id *id)
{
    for (const struct watched_host *host = watch->hosts; host < watch->hosts + watch->count; host++)
        if (host_id_equal(&host->id, id))
            return host;
    return NULL;
}

static bool flaps(const struct watched_host *host)
{
    return host->start_count >= FLAPPING_START_COUNT;
}

/*
 * False: the host is steady. A start may fall between two rounds, and then shows only in the uptime. A host's time
 * begins anew if it comes back empty, since its volume may be mounted late.
 */
static bool note_host(const struct rebuild_watch *before, const struct rebuild_round *round, unsigned position,
                      struct watched_host *host)
{
    const struct map_host *mapped = &round->view->shards.map->hosts[position];
    const struct host_asked *asked = hosts_find(round->view->hosts, round->view->host_count, &mapped->id);
    const struct watched_host *known = find_watched(before, &mapped->id);
    *host = (struct watched_host){mapped->id, .since_ns = PLANTED(PLANT_REBUILD_TOO_EARLY) ? 0 : round->now_ns,
                                  .first_ns = round->now_ns};
    if (host_set_has(&round->down, position) || host_set_has(&round->failed, position))
        host->state = WATCHED_LOST;
    else if (host_set_has(&round->empty, position))
        host->state = WATCHED_EMPTY;
    host->is_running = asked && host_is_there(asked) && asked->text;
    host->uptime_s = host->is_running && asked->status.uptime_s.is_known ? asked->status.uptime_s.value : UINT64_MAX;
    const bool is_young = host->uptime_s < u64_min(round->after_s, STEADY_S_MAX);
    const bool is_steady = host->is_running && !is_young;
    if (known && known->state == host->state)
        host->since_ns = known->since_ns;
    if (known && !is_steady && known->state != WATCHED_NEW) {
        host->has_started = is_young && (!known->is_running || host->uptime_s <= known->uptime_s);
        host->start_count = known->start_count + host->has_started;
        host->first_ns = known->first_ns;
    }
    return mapped->weight > 0 && (host->state != WATCHED_YOUNG || is_young || (known && !is_steady));
}

/* A host's time also begins anew when another host of its machine returns, as after a boot. */
static void note_mates(const struct rebuild_watch *before, const struct rebuild_round *round,
                       const struct domains *machines, struct watched_host *const *hosts)
{
    const unsigned host_count = round->view->shards.map->host_count;
    unsigned mate_counts[HOST_COUNT_MAX] = {0};
    for (unsigned i = 0; i < host_count; i++)
        mate_counts[machines->first[i]] += hosts[i] && hosts[i]->state != WATCHED_YOUNG && !flaps(hosts[i]);
    for (unsigned i = 0; i < host_count; i++) {
        if (!hosts[i])
            continue;
        const struct watched_host *known = find_watched(before, &hosts[i]->id);
        hosts[i]->mate_count = mate_counts[machines->first[i]];
        if (known && known->mate_count > hosts[i]->mate_count)
            hosts[i]->since_ns = round->now_ns;
    }
}

/* If many hosts restart again and again, an admin is at work, or they share a fault. */
static struct host_set find_flapping(const struct map *map, struct watched_host *const *hosts)
{
    struct host_set flapping = {0};
    struct host_set suspects = {0};
    for (unsigned i = 0; i < map->host_count; i++) {
        if (hosts[i] && (hosts[i]->state == WATCHED_LOST || hosts[i]->start_count >= FLAPPING_START_COUNT / 2))
            host_set_add(&suspects, i);
        if (hosts[i] && flaps(hosts[i]))
            host_set_add(&flapping, i);
    }
    return rebuild_are_too_many(map, &suspects) ? (struct host_set){0} : flapping;
}

/* The hosts of a dark machine go together, when the last of them has had the machine's time. */
static struct rebuild_due find_due(const struct rebuild_round *round, const struct domains *machines,
                                   struct watched_host *const *hosts)
{
    const struct map *map = round->view->shards.map;
    const struct host_set flapping = find_flapping(map, hosts);
    struct host_set missing = round->down;
    uint64_t begun_ns[HOST_COUNT_MAX] = {0};
    uint64_t machine_ns[HOST_COUNT_MAX] = {0};
    struct rebuild_due due = {0};
    for (unsigned i = 0; i < map->host_count; i++) {
        if (host_set_has(&flapping, i))
            host_set_add(&missing, i);
        if (hosts[i])
            begun_ns[i] = host_set_has(&flapping, i) ? hosts[i]->first_ns : hosts[i]->since_ns;
        machine_ns[machines->first[i]] = u64_max(machine_ns[machines->first[i]], begun_ns[i]);
    }
    const struct host_set dark = rebuild_find_dark(map, &missing);
    for (unsigned i = 0; i < map->host_count; i++) {
        if (hosts[i] && hosts[i]->state == WATCHED_EMPTY &&
            round->now_ns - hosts[i]->since_ns >= round->after_s * SECOND)
            host_set_add(&due.empty, i);
        const bool is_flapping = hosts[i] && host_set_has(&flapping, i);
        const bool is_lost = hosts[i] && (hosts[i]->state == WATCHED_LOST || (is_flapping && hosts[i]->has_started));
        const bool is_dark = host_set_has(&dark, i);
        if (!is_lost || (is_dark ? round->now_ns - machine_ns[machines->first[i]] < round->machine_after_s * SECOND
                                 : round->now_ns - begun_ns[i] < round->after_s * SECOND))
            continue;
        host_set_add(&due.lost, i);
        if (is_flapping)
            host_set_add(&due.flapping, i);
        if (is_dark)
            host_set_add(&due.dark, i);
    }
    return due;
}

struct rebuild_due rebuild_watch_note(struct rebuild_watch *watch, const struct rebuild_round *round)
{
    const struct map *map = round->view->shards.map;
    const struct domains machines = domains_of(map, DOMAIN_MACHINE);
    const struct rebuild_watch before = *watch;
    struct watched_host *hosts[HOST_COUNT_MAX] = {0}; /* by position; NULL: it is steady */
    watch->count = 0;
    for (unsigned i = 0; i < map->host_count; i++)
        if (note_host(&before, round, i, &watch->hosts[watch->count]))
            hosts[i] = &watch->hosts[watch->count++];
    note_mates(&before, round, &machines, hosts);
    struct rebuild_due due = find_due(round, &machines, hosts);
    for (unsigned i = 0; i < round->awaited->count; i++) {
        const struct host_id *id = &round->awaited->at[i].record.host.id;
        const struct watched_host *known = find_watched(&before, id);
        if (round->awaited->at[i].state != AWAITED_NEW)
            continue;
        const uint64_t since_ns = known && known->state == WATCHED_NEW ? known->since_ns : round->now_ns;
        watch->hosts[watch->count++] = (struct watched_host){*id, WATCHED_NEW, .since_ns = since_ns};
        if (round->now_ns - since_ns >= round->after_s * SECOND)
            host_set_add(&due.returned, i);
    }
    return due;
}
