#include "reconfig/health/summary.h"

#include "core/cluster/domains.h"
#include "reconfig/health/balance.h"
#include "reconfig/health/census.h"
#include "reconfig/health/findings.h"
#include "reconfig/health/gaps.h"
#include "reconfig/health/rebuild.h"

static struct member_summary summarize_member(const struct cluster_view *view, const struct host_asked *host)
{
    const struct host_findings findings = findings_of_host(view, host);
    const enum member_state state = findings.state;
    const enum member_problem problem = member_state_row(state)->problem;
    const struct lack lack = findings_lack(view, host);
    bool is_cut = false;
    for (unsigned i = 0; i < view->host_count; i++)
        is_cut |= findings_is_cut(view, host, &view->hosts[i]);
    struct member_summary member = {
        .id = host->id,
        .is_up = state == MEMBER_UP,
        .slow_cause = host_slowness(view->hosts, view->host_count, host).cause,
        .hollow_count = lack.hollow_count,
        .has_problem = {
            [PROBLEM_NEW_ADDRESS] = host->new_address != NULL,
            [PROBLEM_CANNOT_REACH] = is_cut,
            [PROBLEM_FULL] = state == MEMBER_UP && findings.is_full,
            [PROBLEM_CATCHING_UP] = lack.is_catching_up,
            [PROBLEM_LACKS_FRAGMENTS] = !lack.is_catching_up && lack_repairable_count(lack) > 0,
            [PROBLEM_CORRUPT_RECORDS] = lack.bad_record_count > 0,
            [PROBLEM_FILES_LOST] = host_has_lost_files(host),
        }};
    if (state == MEMBER_SILENT && host->status.has_lost_data)
        member.has_problem[PROBLEM_DATA_GONE] = true;
    else if (problem != PROBLEM_COUNT)
        member.has_problem[problem] = true;
    return member;
}

static void add_shard(struct pool_summary *pool, struct shard_health shard)
{
    if (shard.health == HEALTH_STOPPED)
        pool->is_only_full = shard.is_only_full && (pool->is_only_full || pool->health != HEALTH_STOPPED);
    if (shard.health > pool->health)
        pool->health = shard.health;
    if (shard.read_spare_count < pool->read_spare_count)
        pool->read_spare_count = shard.read_spare_count;
    if (shard.write_spare_count < pool->write_spare_count)
        pool->write_spare_count = shard.write_spare_count;
    pool->change_counts[shard.change]++;
    pool->health_counts[shard.health]++;
}

/* Hosts report one sum for their slots in a pool. The slots of those that serve stand for all. */
static struct garbage garbage_of(const struct cluster_view *view, const struct shard *first)
{
    struct garbage garbage = {0};
    unsigned slot_count = 0;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        const struct reported_garbage reported = status_garbage_in(&host->status, first->pool->shard_first);
        if (!reported.is_known || findings_of_host(view, host).state != MEMBER_UP)
            continue;
        garbage.is_held |= reported.is_held;
        garbage.bytes += (double)reported.bytes;
        garbage.upload_count += (double)reported.upload_count;
        for (const struct shard *shard = first; shard < first + first->pool->shard_count; shard++)
            slot_count += shard->has_current && config_member_index(&shard->current, &host->id) >= 0;
    }
    garbage.is_known = slot_count > 0;
    garbage.bytes *= garbage.is_known ? (double)first->pool->shard_count / slot_count : 0;
    garbage.upload_count *= garbage.is_known ? (double)first->pool->shard_count / slot_count : 0;
    return garbage;
}

/* The same: the slots of the hosts that answer stand for all. */
static struct usage usage_on(const struct cluster_view *view, const struct pool *pool, enum gaps gaps_max)
{
    struct usage usage = {0};
    double slot_count = 0;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        const struct reported_usage reported = status_usage_in(&host->status, pool->shard_first);
        if (reported.slot_count == 0 || gaps_of_host(host) > gaps_max ||
            findings_of_host(view, host).state != MEMBER_UP)
            continue;
        slot_count += (double)reported.slot_count;
        usage.key_count += (double)reported.key_count;
        usage.value_bytes += (double)reported.value_bytes;
        usage.fragment_bytes += (double)reported.fragment_bytes;
    }
    const struct shard *first = shards_find(&view->shards, pool->shard_first);
    const unsigned n = first && first->has_current ? first->current.code.n : pool->code.n;
    const double scale = slot_count > 0 ? pool->shard_count / slot_count : 0;
    return (struct usage){slot_count > 0, usage.key_count * scale, usage.value_bytes * scale,
                          usage.fragment_bytes * scale * n};
}

/* The fragments are those that all hosts really store. The other figures leave out hosts that would lower them. */
struct usage usage_of(const struct cluster_view *view, const struct pool *pool)
{
    struct usage usage = usage_on(view, pool, GAPS_KNOWN);
    struct usage whole = usage_on(view, pool, GAPS_NONE);
    if (!whole.is_known)
        whole = usage_on(view, pool, GAPS_POSSIBLE);
    usage.key_count = whole.key_count > usage.key_count ? whole.key_count : usage.key_count;
    usage.value_bytes = whole.value_bytes > usage.value_bytes ? whole.value_bytes : usage.value_bytes;
    return usage;
}

/* Any host of the map counts, since one command lets a pool use it. */
static bool has_enough_machines(const struct map *map, const struct shard *first)
{
    const struct map_pool on_all = {.is_on_all = true};
    const struct code code = first->has_current ? first->current.code : first->pool->code;
    return map && domains_can_be_tolerated(map, DOMAIN_MACHINE, &on_all, code, &(struct host_set){0});
}

struct pool_summary pool_summarize(const struct cluster_view *view, const struct shard *first)
{
    const struct shard *const end = view->shards.at + view->shards.count;
    struct pool_summary pool = {.pool = *first->pool,
                                .read_spare_count = MEMBER_COUNT_MAX,
                                .write_spare_count = MEMBER_COUNT_MAX,
                                .machines.spare_count = MEMBER_COUNT_MAX};
    for (const struct shard *shard = first; shard < end && shard->pool == first->pool; shard++) {
        const struct shard_health health = shard_health(shard, view->hosts, view->host_count, NULL, 0);
        add_shard(&pool, health);
        machine_health_add(&pool.machines, view->shards.map, shard, &health);
    }
    if (first->shard == MAP_SHARD && pool.health == HEALTH_GOOD && shards_find_stronger_than_map(&view->shards))
        pool.health = HEALTH_DEGRADED;
    pool.has_enough_machines = has_enough_machines(view->shards.map, first);
    if (pool.pool.kind == POOL_OBJECTS)
        pool.garbage = garbage_of(view, first);
    pool.usage = usage_of(view, first->pool);
    return pool;
}

void health_summarize(const struct cluster_view *view, struct health_summary *summary)
{
    struct census census;
    struct rebalancing rebalancing;
    const struct capacity capacity = capacity_of(view);
    census_take(view, &census);
    rebalancing_take(view, &rebalancing);
    *summary = (struct health_summary){.health = findings_worst_health(view),
                                       .is_only_full = findings_is_only_full(view),
                                       .lost_count = census.lost.count,
                                       .lacking_count = census.lacking.count,
                                       .waiting_count = rebalancing.waiting_count,
                                       .held_count = rebalancing.held_count,
                                       .fullness = capacity.fullness,
                                       .shortfall_bytes = capacity.shortfall_bytes,
                                       .rebuilt_ns = rebuild_alert_ns(view)};
    summary->has_scrub_age = census_scrub_age(view, &summary->scrub_age_s);
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shard == view->shards.at || shard->pool != shard[-1].pool)
            summary->pools[summary->pool_count++] = pool_summarize(view, shard);
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (findings_of_host(view, host).is_member)
            summary->members[summary->member_count++] = summarize_member(view, host);
}
