/*
 * The checks of the automatic rebuild. They take machines, racks and faults from the simulated world, and do not use
 * the judgement of reconfig/health/ or the domains of core/cluster/.
 */
#include "core/cluster/map_pools.h"
#include "reconfig/health/rebuild.h"
#include "reconfig/run/status/cluster_status.h"
#include "sim/disaster/audit.h"
#include "sim/disaster/commands.h"
#include "sim/inside.h"

#include <string.h>

/* Longer than any round of a monitor with its pause and its edit, if no fault is deceptive. */
#define ROUND_NS_MAX (30 * SECOND)
/* Several rebuilds in a row, with clocks at half speed. */
#define HEAL_NS (600 * SECOND)
#define LOOK_NS (10 * SECOND)

static uint32_t host_at(const struct sim *sim, const struct map *map, unsigned position)
{
    return host_of_id(sim, &map->hosts[position].id);
}

static bool is_empty(const struct sim *sim, const struct map *map, unsigned position)
{
    const uint32_t host_index = host_at(sim, map, position);
    return host_is_up(sim, host_index) && sim->hosts[host_index].incarnation != map->hosts[position].incarnation;
}

static bool is_missing(const struct sim *sim, const struct map *map, unsigned position)
{
    const uint32_t host_index = host_at(sim, map, position);
    return !host_is_up(sim, host_index) || sim->hosts[host_index].hardware.holds_commit || is_empty(sim, map, position);
}

static bool is_troubled(const struct sim *sim, const struct map *map, unsigned position)
{
    return is_missing(sim, map, position) || sim->hosts[host_at(sim, map, position)].hardware.has_lost_files;
}

/** The hosts of the map that need a rebuild. */
struct damage {
    struct host_set hosts;
    unsigned count;
    unsigned empty_count;
    unsigned hung_count;
    uint32_t example;
    struct host_set missing; /* those that do not serve, and such hosts that are leaving */
    unsigned missing_count;
    struct host_set used; /* all hosts that have a weight */
    unsigned used_count;
};

static struct damage find_damage(const struct sim *sim)
{
    const struct map *map = sim->maps.latest;
    struct damage damage = {0};
    for (unsigned i = 0; i < map->host_count; i++) {
        const uint32_t host_index = host_at(sim, map, i);
        if (is_missing(sim, map, i)) {
            host_set_add(&damage.missing, host_index);
            damage.missing_count++;
        }
        if (map->hosts[i].weight == 0)
            continue;
        host_set_add(&damage.used, host_index);
        damage.used_count++;
        if (!is_troubled(sim, map, i))
            continue;
        host_set_add(&damage.hosts, damage.example = host_index);
        damage.count++;
        damage.empty_count += is_empty(sim, map, i);
        damage.hung_count += sim->hosts[host_index].hardware.holds_commit;
    }
    return damage;
}

/* The number of the domain's hosts, if all are missing; otherwise 0. */
static unsigned count_dark(const struct sim *sim, const struct damage *damage, enum domain_kind kind,
                           uint32_t host_index)
{
    const struct host_set domain = machines_domain(sim, kind, host_index);
    unsigned count = 0;
    for (uint32_t i = 0; i < sim->host_count; i++) {
        if (!host_set_has(&domain, i) || !host_set_has(&damage->used, i))
            continue;
        if (!host_set_has(&damage->missing, i))
            return 0;
        count++;
    }
    return count;
}

static bool looks_like_outage(const struct sim *sim, const struct damage *damage)
{
    unsigned machine_size = 1;
    for (uint32_t i = 0; i < sim->host_count; i++) {
        if (sim->machines.rack_count > 0 && count_dark(sim, damage, DOMAIN_RACK, i) > 1)
            return true;
        machine_size = (unsigned)u64_max(machine_size, count_dark(sim, damage, DOMAIN_MACHINE, i));
    }
    const unsigned failure_count = damage->missing_count + 1 - machine_size;
    return failure_count > 1 && 4 * failure_count > damage->used_count;
}

/* Monitors need not notice a short time of service between two faults. */
void rebuilds_watch_hosts(struct sim *sim)
{
    const struct map *map = sim->maps.latest;
    const struct damage damage = find_damage(sim);
    if (damage.hung_count > 0 || damage.used_count < map->host_count || !looks_like_outage(sim, &damage))
        sim->machines.no_outage_ns = sim->now_ns;
    for (uint32_t i = 0; i < sim->host_count; i++) {
        struct sim_hardware *hardware = &sim->hosts[i].hardware;
        const int position = map_host_index(map, &sim->hosts[i].id);
        if (position < 0 || map->hosts[position].weight == 0 || !is_empty(sim, map, (unsigned)position))
            hardware->filled_ns = sim->now_ns;
        if (position >= 0 && !is_troubled(sim, map, (unsigned)position))
            continue;
        if (hardware->trouble_end_ns == 0 || sim->now_ns - hardware->trouble_end_ns > ROUND_NS_MAX)
            hardware->trouble_begin_ns = sim->now_ns;
        hardware->trouble_end_ns = sim->now_ns;
    }
}

/* ---------------------------------------------------------------- an edit */

/* Whether the map wants more members of a shard on these hosts than the code tolerates. */
static bool is_fatal(const struct sim *sim, const struct map *map, const struct map_pool *pool,
                     const struct host_set *hosts)
{
    for (unsigned i = 0; i < pool->pool.shard_count; i++) {
        unsigned count = 0;
        for (unsigned j = 0; j < pool->pool.code.n; j++)
            count += host_set_has(hosts, host_at(sim, map, pool->shards[i].members[j]));
        if (count > code_tolerance(pool->pool.code))
            return true;
    }
    return false;
}

static bool stops_a_pool(const struct sim *sim, const struct map *map, const struct host_set *hosts)
{
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (pool->state == POOL_READY && is_fatal(sim, map, pool, hosts))
            return true;
    return false;
}

/* The number of machines or racks whose loss stops the pool; without a pool, any pool or the map. */
static unsigned count_fatal(const struct sim *sim, const struct map *map, const struct map_pool *pool,
                            enum domain_kind kind)
{
    uint32_t domains = 0;
    for (uint32_t i = 0; i < sim->host_count; i++) {
        const struct sim_hardware *hardware = &sim->hosts[i].hardware;
        const struct host_set hosts = machines_domain(sim, kind, i);
        if (pool ? is_fatal(sim, map, pool, &hosts) : stops_a_pool(sim, map, &hosts))
            domains |= UINT32_C(1) << (kind == DOMAIN_RACK && hardware->rack ? hardware->rack : hardware->machine);
    }
    return (unsigned)__builtin_popcount(domains);
}

/* With two racks, one has too many members of a shard in any case, and an edit may change which. */
static void check_domains(struct sim *sim, const struct map *base, const struct map *edited, enum domain_kind kind)
{
    for (const struct map_pool *pool = edited->pools; pool < edited->pools + edited->pool_count; pool++) {
        const uint32_t shard = pool->pool.shard_first;
        if (pool->state == POOL_READY && code_tolerance(pool->pool.code) > 0 &&
            count_fatal(sim, edited, pool, kind) >
                count_fatal(sim, base, shard == MAP_SHARD ? NULL : map_pool_of_shard(base, shard), kind))
            broken(sim, "fatal", "an edit (%.200s) makes the loss of one more %s fatal for pool %s", edited->reason,
                   kind == DOMAIN_RACK ? "rack" : "machine", pool->pool.name);
    }
}

static bool is_removed(const struct map_host *host, const struct map *edited)
{
    const int position = map_host_index(edited, &host->id);
    return !host->is_leaving && (position < 0 || edited->hosts[position].is_leaving);
}

static bool is_renewed(const struct map_host *host, const struct map *edited)
{
    return !host->is_leaving && !is_removed(host, edited) &&
           edited->hosts[map_host_index(edited, &host->id)].incarnation != host->incarnation;
}

static void check_cause(struct sim *sim, const struct map_host *host, const struct map *edited)
{
    const uint32_t host_index = host_of_id(sim, &host->id);
    const struct sim_hardware *hardware = &sim->hosts[host_index].hardware;
    const uint64_t after_ns = map_rebuild_after_s(edited) * SECOND;
    const char *cause = NULL;
    if (hardware->trouble_end_ns == 0 || sim->now_ns - hardware->trouble_end_ns > ROUND_NS_MAX)
        cause = "it serves";
    else if (sim->now_ns + SECOND - hardware->trouble_begin_ns < after_ns)
        cause = "its time is not over";
    else if (sim->now_ns - sim->machines.no_outage_ns > after_ns)
        cause = "there is an outage";
    for (uint32_t i = 0; i < sim->host_count && is_renewed(host, edited); i++)
        if (i != host_index && sim->now_ns - sim->hosts[i].hardware.filled_ns > after_ns)
            cause = "another host is empty, too";
    if (cause)
        broken(sim, "cause", "an edit (%.200s) rebuilds %s, although %s", edited->reason, host->id.text, cause);
}

/* Whether hosts have removed the host, and it has had a new disk since. */
static bool is_awaited(const struct sim *sim, uint32_t host_index)
{
    const struct sim_host *host = &sim->hosts[host_index];
    return host->hardware.removed_incarnation != 0 && host->hardware.removed_incarnation != host->incarnation;
}

void rebuilds_watch_edit(struct sim *sim, const struct map *base, const struct map *edited)
{
    if (base->is_paused)
        broken(sim, "cause", "an edit (%.200s) is made while changes are paused", edited->reason);
    for (const struct map_host *host = base->hosts; host < base->hosts + base->host_count; host++)
        if (!(sim->nemesis.enabled & FAULTS_DECEPTIVE) && (is_removed(host, edited) || is_renewed(host, edited)))
            check_cause(sim, host, edited);
    for (const struct map_host *host = edited->hosts; host < edited->hosts + edited->host_count; host++)
        if (base->serial == sim->maps.latest->serial && map_host_index(base, &host->id) < 0 &&
            !is_awaited(sim, host_of_id(sim, &host->id)))
            broken(sim, "cause", "an edit (%.200s) adds %s, which an admin has removed, or which has its old disk",
                   edited->reason, host->id.text);
    check_domains(sim, base, edited, DOMAIN_MACHINE);
    check_domains(sim, base, edited, DOMAIN_RACK);
}

void rebuilds_watch_map(struct sim *sim, const struct map *before, const struct map *map)
{
    if (!sim->machines.has_monitors)
        return;
    if (map->host_count < before->host_count)
        rebuilds_check_copies(sim);
    const bool is_automatic = strncmp(map->author, REBUILD_AUTHOR, strlen(REBUILD_AUTHOR)) == 0;
    for (const struct map_host *host = map->hosts; host < map->hosts + map->host_count; host++) {
        sim->report->machines.returned += is_automatic && map_host_index(before, &host->id) < 0;
        if (!host->is_leaving)
            sim->hosts[host_of_id(sim, &host->id)].hardware.removed_incarnation = 0;
    }
    if (!is_automatic)
        return;
    for (const struct map_host *host = before->hosts; host < before->hosts + before->host_count; host++) {
        sim->report->machines.removed += is_removed(host, map);
        sim->report->machines.in_place += is_renewed(host, map);
        if (is_removed(host, map))
            sim->hosts[host_of_id(sim, &host->id)].hardware.removed_incarnation = host->incarnation;
    }
    hardware_aim(sim);
}

void rebuilds_check_copies(struct sim *sim)
{
    struct host_set gone = {0};
    for (uint32_t i = 0; i < sim->host_count; i++)
        if (sim->hosts[i].has_left)
            host_set_add(&gone, i);
    const struct slice key = sim->is_broken ? (struct slice){0} : audit_find_lost_value(sim, &gone);
    if (key.at)
        broken(sim, "copy", "the hosts of map %llu have too few fragments of the last acknowledged value of %.*s",
               (unsigned long long)sim->maps.latest->serial, (int)key.bytes, (const char *)key.at);
}

/* ---------------------------------------------------------------- healing */

/* Whether the pool's sound hosts allow a shard that tolerates the loss of any machine and rack. */
static bool has_hosts_left(const struct sim *sim, const struct damage *damage, const struct map_pool *pool)
{
    const struct map *map = sim->maps.latest;
    unsigned counts[MACHINE_COUNT_MAX + 1] = {0};
    unsigned count = 0;
    for (unsigned i = 0; i < map->host_count; i++) {
        const uint32_t host_index = host_at(sim, map, i);
        const struct sim_hardware *hardware = &sim->hosts[host_index].hardware;
        if (map_pool_may_use(map, pool, i) && !host_set_has(&damage->hosts, host_index))
            count += counts[hardware->rack ? hardware->rack : hardware->machine]++ < code_tolerance(pool->pool.code);
    }
    return count >= pool->pool.code.n;
}

/* Whether none of the manual's exceptions can apply. */
static bool is_promised(const struct sim *sim, const struct damage *damage)
{
    const struct map *map = sim->maps.latest;
    if (damage->empty_count > 0)
        return damage->count == 1 && damage->missing_count == 1;
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (pool->pool.shard_first != MAP_SHARD && pool->state != POOL_DELETING && !has_hosts_left(sim, damage, pool))
            return false;
    return !looks_like_outage(sim, damage);
}

/* Whether `status` says why the hosts are not rebuilt, or not added again. `why` gets one reason. */
static bool is_explained(struct sim *sim, const struct damage *damage, char why[REBUILD_WHY_BYTES])
{
    static struct cluster_status status;
    struct rebuild_outlook outlook = {0};
    why[0] = 0;
    if (commands_status(sim, &status)) {
        outlook = rebuild_outlook_of(&status.view);
        rebuild_check_return(&status.view, &status.awaited, why);
    }
    view_drop(&status.view);
    if (damage->count == 0)
        return why[0];
    snprintf(why, REBUILD_WHY_BYTES, "%s", outlook.obstacle[0] ? outlook.obstacle : outlook.empty_obstacle);
    return (damage->empty_count == 0 || outlook.empty_obstacle[0]) &&
           (damage->empty_count == damage->count || outlook.obstacle[0]);
}

/* A removed host that runs on a sound new disk; PROCESS_NONE: there is none. */
static uint32_t find_returned(const struct sim *sim)
{
    for (uint32_t i = 0; i < sim->host_count; i++) {
        const struct sim_hardware *hardware = &sim->hosts[i].hardware;
        if (is_awaited(sim, i) && host_is_up(sim, i) && !hardware->is_hung && !hardware->has_lost_files)
            return i;
    }
    return PROCESS_NONE;
}

/* Returns whether the cluster needs its admin. Otherwise it must have healed when it `is_late`. */
static bool is_held_up(struct sim *sim, const struct damage *damage, uint32_t waiting, bool is_late)
{
    char why[REBUILD_WHY_BYTES];
    const bool is_excused = !is_promised(sim, damage);
    if (!is_excused && !is_late)
        return false;
    if (is_explained(sim, damage, why) && is_excused) {
        trace_note(sim, "the cluster needs its admin: %s", why);
        return true;
    }
    if (is_late)
        broken(sim, "heal", "%s is not %s after %llu s without faults; status names %.200s", host_name(sim, waiting),
               damage->count > 0 ? "rebuilt" : "added again", (unsigned long long)(HEAL_NS / SECOND),
               why[0] ? why : "no obstacle");
    return false;
}

void rebuilds_await(struct sim *sim)
{
    char work[SIM_WHY_BYTES];
    if (sim->report->fault_counts[FAULT_RECONFIG] > 0)
        editors_end_pause(sim);
    const uint64_t until_ns = sim->now_ns + HEAL_NS;
    for (uint64_t look_ns = sim->now_ns + LOOK_NS; !sim->is_broken; sim_pass(sim, SECOND)) {
        const struct damage damage = find_damage(sim);
        const uint32_t waiting = damage.count > 0 ? damage.example : find_returned(sim);
        const bool is_late = sim->now_ns >= until_ns;
        if (waiting == PROCESS_NONE && !maps_find_work(sim, work)) {
            sim->report->machines.healed++;
            break;
        }
        if (waiting == PROCESS_NONE && is_late)
            broken(sim, "heal", "map %llu, after %llu s without faults: %.300s",
                   (unsigned long long)sim->maps.latest->serial, (unsigned long long)(HEAL_NS / SECOND), work);
        if (sim->now_ns < look_ns && !is_late)
            continue;
        look_ns = sim->now_ns + LOOK_NS;
        workload_allow(sim, 2);
        if (waiting != PROCESS_NONE && is_held_up(sim, &damage, waiting, is_late)) {
            sim->report->machines.held_up++;
            break;
        }
    }
    rebuilds_check_copies(sim);
}
