#include "reconfig/cli/founding.h"

#include "client/health/health.h"
#include "reconfig/cli/follow.h"
#include "reconfig/cli/map_access.h"
#include "reconfig/plan/map_change.h"

#include <stdlib.h>
#include <string.h>

uint64_t capacity_bytes(const struct host_asked *host)
{
    uint64_t used_bytes;
    uint64_t free_bytes;
    const bool is_known = host && host_is_there(host) && host_number(host, FIGURE_USED_BYTES, &used_bytes) &&
                          host_free_bytes(host, &free_bytes);
    return is_known ? used_bytes + free_bytes : 0;
}

static uint32_t round_weight(double weight)
{
    return weight < 1 ? 1 : weight < HOST_WEIGHT_MAX ? (uint32_t)(weight + 0.5) : HOST_WEIGHT_MAX;
}

uint32_t default_weight(const struct map *map, const struct cluster_view *view, const struct host_asked *host)
{
    double weight_sum = 0;
    double bytes_sum = 0;
    unsigned count = 0;
    for (const struct map_host *other = map->hosts; other < map->hosts + map->host_count; other++) {
        const uint64_t bytes = capacity_bytes(hosts_find(view->hosts, view->host_count, &other->id));
        if (bytes == 0 || other->weight == 0)
            continue;
        weight_sum += other->weight;
        bytes_sum += (double)bytes;
        count++;
    }
    const double bytes = (double)capacity_bytes(host);
    return count == 0 ? 1 : round_weight(bytes > 0 ? bytes * weight_sum / bytes_sum : weight_sum / count);
}

/* ---------------------------------------------------------------- the forecast */

/* NULL: the map is full. */
static struct map_host *take_host(struct map *map, const struct cluster *cluster, const struct host_asked *asked)
{
    const int known = map_host_index(map, &asked->id);
    const int first = cluster_host_index(cluster, &asked->id);
    if (known >= 0 || map->host_count == HOST_COUNT_MAX)
        return known >= 0 ? &map->hosts[known] : NULL;
    const double bytes = (double)capacity_bytes(asked);
    struct map_host *host = &map->hosts[map->host_count++];
    *host = (struct map_host){.id = asked->id, .weight = bytes > 0 ? round_weight(bytes / (1 << 30)) : 0};
    memcpy(host->address, asked->address, sizeof host->address);
    if (first >= 0)
        memcpy(host->rack, cluster->hosts[first].rack, sizeof host->rack);
    return host;
}

/* A host of the cluster file that is no member was either removed, or has never had a pool. */
bool host_is_spare(const struct cluster *cluster, const struct host_asked *host)
{
    const int position = cluster_host_index(cluster, &host->id);
    bool is_spare = position >= 0 && host->membership_count == 0;
    for (const struct pool *pool = cluster->pools; is_spare && pool < cluster->pools + cluster->pool_count; pool++)
        is_spare = !memchr(pool->member_hosts, position, pool->code.n);
    return is_spare;
}

static void take_spares(struct map *map, const struct cluster *cluster, const struct cluster_view *view)
{
    for (const struct host_asked *asked = view->hosts; asked < view->hosts + view->host_count; asked++) {
        struct map_host *host = host_is_spare(cluster, asked) ? take_host(map, cluster, asked) : NULL;
        if (host && host_is_there(asked))
            host->incarnation = asked->hello.incarnation;
    }
}

/* A c0 names no incarnations. That of the host counts only if it serves, for it may have lost its disk. */
static bool take_member(struct map *map, const struct cluster *cluster, const struct cluster_view *view,
                        const struct config *config, unsigned position)
{
    const struct member *member = &config->members[position];
    const struct host_asked *asked = hosts_find(view->hosts, view->host_count, &member->id);
    struct map_host *host = take_host(map, cluster, asked);
    if (!host)
        return false;
    if (member_state(config, position, asked) == MEMBER_UP)
        host->incarnation = asked->hello.incarnation;
    else if (host->incarnation == 0)
        host->incarnation = member->incarnation;
    return true;
}

/* After an interrupted change, the shards differ in their codes. The first one then stands for the others. */
static bool take_pool(struct map *map, const struct cluster *cluster, const struct cluster_view *view,
                      struct map_pool *pool)
{
    const struct shard *first = shards_find(&view->shards, pool->pool.shard_first);
    pool->pool.code = first->current.code;
    pool->pool.delta = first->current.delta;
    pool->on = (struct host_set){0};
    pool->shards = calloc(pool->pool.shard_count, sizeof *pool->shards);
    for (unsigned i = 0; pool->shards && i < pool->pool.shard_count; i++) {
        const struct config *config = &first[first[i].current.member_count == pool->pool.code.n ? i : 0].current;
        pool->pool.is_decided |= config->is_decided;
        for (unsigned j = 0; j < config->member_count; j++) {
            if (!take_member(map, cluster, view, config, j))
                return false;
            pool->shards[i].members[j] = (uint8_t)map_host_index(map, &config->members[j].id);
            host_set_add(&pool->on, pool->shards[i].members[j]);
        }
    }
    return pool->shards != NULL;
}

static bool take_configs(struct map *map, const struct cluster *cluster, const struct cluster_view *view)
{
    map->host_count = 0;
    for (unsigned i = 0; i < map->pool_count; i++)
        if (!take_pool(map, cluster, view, &map->pools[i]))
            return false;
    take_spares(map, cluster, view);
    for (unsigned i = 0; i < map->host_count; i++)
        if (map->hosts[i].weight == 0)
            map->hosts[i].weight = default_weight(map, view, NULL);
    for (struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        pool->is_on_all = host_set_count(&pool->on) == map->host_count;
        if (pool->is_on_all)
            pool->on = (struct host_set){0};
    }
    return true;
}

enum exit_code founding_forecast(const struct admin *admin, const struct cluster_view *view, struct map **map)
{
    enum exit_code code = EXIT_CODE_OK;
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shard->error || !shard->has_current)
            return shard_check_settled(admin, shard);
    struct map *genesis = map_of_genesis(admin->inquiry->cluster);
    struct map *present = genesis ? map_copy(genesis) : NULL;
    map_unref(genesis);
    if (!present || !take_configs(present, admin->inquiry->cluster, view)) {
        map_unref(present);
        return admin_fail(admin, AREG_ENOMEM);
    }
    struct host_set up = {0};
    for (unsigned i = 0; i < present->host_count; i++) {
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, &present->hosts[i].id);
        char why[PROPOSAL_PROBLEM_BYTES];
        if (present->hosts[i].incarnation != 0 && !host_is_obstacle(present, i, host, why))
            host_set_add(&up, i);
    }
    struct map_edit edit;
    if (map_edit_begin(&edit, present) && map_edit_add_own_pool(&edit, &up) && map_edit_finish(&edit))
        *map = map_ref(edit.map);
    else
        code = call_fail(admin->call, EXIT_CODE_REFUSED, "the map cannot be founded: %s", edit.why);
    map_edit_fini(&edit);
    map_unref(present);
    return code;
}

/* ---------------------------------------------------------------- carrying it out */

void founding_check(const struct cluster_view *view, struct problems *problems)
{
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (host->membership_count > 0 && host_is_there(host) && !host->hello.knows_maps)
            problems_add(problems, EXIT_CODE_REFUSED, PROPOSAL_NO_MAP_FORMAT, host->id.text);
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++) {
        if (shard->has_pending)
            problems_add(problems, EXIT_CODE_CONFLICT,
                         "pool %s, shard %u: the change to c%u is pending; complete it first: areg-reconfig resume",
                         shard->pool->name, shard->shard, shard->pending.index);
        else if (shard_health(shard, view->hosts, view->host_count, NULL, 0).spare_count < 0)
            problems_add(problems, EXIT_CODE_UNAVAILABLE,
                         "pool %s, shard %u has no quorum; for the next step, run: areg-reconfig status",
                         shard->pool->name, shard->shard);
        else
            continue;
        return;
    }
}

enum exit_code founding_run(const struct admin *admin, const struct map *forecast)
{
    struct map *draft = map_copy(forecast);
    if (!draft)
        return admin_fail(admin, AREG_ENOMEM);
    for (struct map_pool *pool = draft->pools; shard_is_genesis(pool->pool.shard_first); pool++) {
        free(pool->shards);
        pool->shards = NULL;
    }
    map_sign(draft, "");
    const struct map_outcome found = map_access(admin, (struct map_job_options){.goal = MAP_FOUND, .edited = draft});
    map_unref(draft);
    map_unref(found.map);
    if (found.error)
        return call_fail_error(admin->call, found.error,
                               "the map was not founded, or only in part: %s; no data was moved; repeat the command",
                               found.detail);
    if (found.is_written)
        call_say(admin->call, "the cluster has a map now; upgrade areg-reconfig everywhere, because older ones can "
                              "change nothing, and see only the pools of the cluster file");
    return EXIT_CODE_OK;
}
