#include "reconfig/run/map/founding.h"

#include "core/base/minmax.h"
#include "core/cluster/map_pools.h"
#include "reconfig/health/balance.h"
#include "reconfig/health/health.h"
#include "reconfig/placement/map_edit.h"
#include "reconfig/run/checks.h"
#include "reconfig/run/map_access.h"
#include "reconfig/run/starting.h"

#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- weights */

static uint32_t round_weight(double weight)
{
    return weight < 1 ? 1 : weight < HOST_WEIGHT_MAX ? (uint32_t)(weight + 0.5) : HOST_WEIGHT_MAX;
}

uint32_t default_weight(const struct map *map, const struct cluster_view *view, uint64_t capacity_bytes)
{
    double weight_sum = 0;
    double bytes_sum = 0;
    unsigned count = 0;
    for (const struct map_host *host = map->hosts; host < map->hosts + map->host_count; host++) {
        const uint64_t bytes = host_capacity_bytes(hosts_find(view->hosts, view->host_count, &host->id));
        if (bytes == 0 || host->weight == 0)
            continue;
        weight_sum += host->weight;
        bytes_sum += (double)bytes;
        count++;
    }
    if (count == 0)
        return 1;
    return round_weight(capacity_bytes > 0 ? (double)capacity_bytes * weight_sum / bytes_sum : weight_sum / count);
}

void weigh_hosts(struct map *map, const struct cluster_view *view)
{
    const double gib_bytes = 1 << 30;
    uint64_t bytes_max = 0;
    for (const struct map_host *host = map->hosts; host < map->hosts + map->host_count; host++)
        bytes_max = u64_max(bytes_max, host_capacity_bytes(hosts_find(view->hosts, view->host_count, &host->id)));
    /* Whole GiB are too coarse for small hosts. */
    const double unit_bytes = (double)bytes_max < 10 * gib_bytes ? (double)bytes_max / 100 : gib_bytes;
    for (struct map_host *host = map->hosts; host < map->hosts + map->host_count; host++) {
        const uint64_t bytes = host_capacity_bytes(hosts_find(view->hosts, view->host_count, &host->id));
        host->weight = bytes > 0 ? round_weight((double)bytes / unit_bytes) : 0;
    }
    const uint32_t mean = default_weight(map, view, 0);
    for (struct map_host *host = map->hosts; host < map->hosts + map->host_count; host++)
        host->weight = host->weight ? host->weight : mean;
}

/* ---------------------------------------------------------------- the map that the founding would give */

/* A host of the cluster file that has never been a member. Other hosts without a shard were removed. */
static bool is_spare(const struct cluster *cluster, const struct host_asked *host)
{
    const int position = cluster_host_index(cluster, &host->id);
    bool is_unused = position >= 0 && host->membership_count == 0;
    for (const struct pool *pool = cluster->pools; is_unused && pool < cluster->pools + cluster->pool_count; pool++)
        is_unused = !memchr(pool->member_hosts, position, pool->code.n);
    return is_unused;
}

/* Replace the hosts of the cluster file by the present members. */
static bool take_configs(struct map_edit *edit, const struct cluster_view *view)
{
    edit->map->host_count = 0;
    for (struct map_pool *pool = edit->map->pools; pool < edit->map->pools + edit->map->pool_count; pool++) {
        *pool =
            (struct map_pool){pool->pool, POOL_READY, .shards = calloc(pool->pool.shard_count, sizeof *pool->shards)};
        if (!pool->shards)
            return map_edit_refuse(edit, "out of memory");
    }
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++) {
        /* After an interrupted change, the shards of a pool differ in their size. Then its first shard counts. */
        const struct config *first = &shards_find(&view->shards, shard->pool->shard_first)->current;
        struct config config = shard->current.member_count == first->member_count ? shard->current : *first;
        for (unsigned i = 0; i < config.member_count; i++) {
            const struct host_asked *host = hosts_find(view->hosts, view->host_count, &config.members[i].id);
            memcpy(config.members[i].address, host->address, sizeof host->address);
            /* A c0 names no incarnations. A host that does not serve may have a new, empty disk. */
            if (member_state(&config, i, host) == MEMBER_UP)
                config.members[i].incarnation = host->hello.incarnation;
        }
        config.shard = shard->shard;
        if (!map_edit_want(edit, &config))
            return false;
    }
    return true;
}

/* Add the spare hosts, racks, weights, and the map's own pool. A pool that has every host is on all hosts. */
static bool take_hosts(struct map_edit *edit, const struct cluster *cluster, const struct cluster_view *view)
{
    struct map *map = edit->map;
    struct host_set up = {0};
    for (const struct host_asked *asked = view->hosts; asked < view->hosts + view->host_count; asked++) {
        struct map_host host = {asked->id, .weight = 1,
                                .incarnation = host_is_there(asked) ? asked->hello.incarnation : 0};
        memcpy(host.address, asked->address, sizeof host.address);
        if (is_spare(cluster, asked) && !map_edit_add_host(edit, &host))
            return false;
    }
    weigh_hosts(map, view);
    for (unsigned i = 0; i < map->host_count; i++) {
        const int first = cluster_host_index(cluster, &map->hosts[i].id);
        char why[OBSTACLE_TEXT_BYTES];
        if (first >= 0)
            memcpy(map->hosts[i].rack, cluster->hosts[first].rack, sizeof map->hosts[i].rack);
        if (map->hosts[i].incarnation != 0 && !host_is_obstacle(map, i, view, why))
            host_set_add(&up, i);
    }
    for (struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (map_pool_host_count(map, pool) == map->host_count)
            *pool = (struct map_pool){pool->pool, POOL_READY, .is_on_all = true, .shards = pool->shards};
    return map_edit_add_own_pool(edit, &up);
}

static enum exit_code forecast_map(const struct admin *admin, const struct cluster_view *view, struct map **map)
{
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shard->error || !shard->has_current)
            return shard_check_settled(admin, shard);
    struct map *genesis = map_of_genesis(admin->inquiry->cluster);
    if (!genesis)
        return admin_fail(admin, AREG_ENOMEM);
    struct map_edit edit;
    const bool is_begun = map_edit_begin(&edit, genesis);
    edit.is_forced = true;
    if (is_begun && take_configs(&edit, view) && take_hosts(&edit, admin->inquiry->cluster, view) &&
        map_edit_finish(&edit))
        *map = map_ref(edit.map);
    map_edit_fini(&edit);
    map_unref(genesis);
    return *map ? EXIT_CODE_OK : admin_fail_with(admin, EXIT_CODE_REFUSED, "the map cannot be founded: %s", edit.why);
}

/* Without a map, the view ends with the spare hosts, and hardly waits for them. But only hosts that answer get slots.
 */
static enum areg_error await_spares(struct inquiry *inquiry, struct cluster_view *view)
{
    unsigned first = view->host_count;
    bool has_slow = false;
    while (first > 0 && view->hosts[first - 1].wait == DIRECT_OPTIONAL) {
        struct host_asked *host = &view->hosts[--first];
        const bool is_slow = !host->has_answered && !host->denial && is_spare(inquiry->cluster, host);
        host->wait = is_slow ? DIRECT_AWAITED : DIRECT_NEVER;
        has_slow |= is_slow;
    }
    return has_slow ? hosts_ask(inquiry, view->hosts + first, view->host_count - first, inquiry_answer_ns(inquiry))
                    : AREG_OK;
}

static bool has_heard(const struct host_asked *host, const struct host_id *id)
{
    struct json_reader reader = status_heard_reader(&host->status);
    for (struct heard_peer peer; status_next_heard(&reader, &peer);)
        if (host_id_equal(&peer.id, id))
            return true;
    return false;
}

/* Whether all other hosts have just started, and none has had a reply from this one. */
static bool is_last_to_start(const struct cluster_view *view, const struct host_asked *host)
{
    for (const struct host_asked *other = view->hosts; other < view->hosts + view->host_count; other++)
        if (other->status.uptime_s.value >= STARTING_S_MAX || has_heard(other, &host->id))
            return false;
    return true;
}

/* A new cluster serves before its last hosts have started, but its first map should use them all. */
static enum areg_error await_first_start(const struct admin *admin, struct cluster_view *view)
{
    for (struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        host->may_be_starting = !host->is_up && host->wait == DIRECT_AWAITED && is_last_to_start(view, host);
    return starting_await(admin, view->hosts, view->host_count);
}

/* `*map` is the register's map, or NULL. The hosts' copies may be later: another admin may just have founded it. */
static enum exit_code survey(struct admin *admin, struct map **map, struct cluster_view *view)
{
    enum exit_code code = admin_take_view(admin, VIEW_ALL_LIST, view);
    if (!code)
        code = admin_fail(admin, await_spares(admin->inquiry, view));
    if (!code && *map && !map_is_founded(*map))
        code = admin_fail(admin, await_first_start(admin, view));
    if (code)
        return code;
    hosts_take_facts(view->hosts, view->host_count);
    if (*map && map_is_founded(*map))
        return shards_check_access(admin, &view->shards);
    map_unref(*map);
    *map = map_is_founded(view->shards.map) ? map_ref(view->shards.map) : NULL;
    return *map ? EXIT_CODE_OK : forecast_map(admin, view, map);
}

enum exit_code admin_survey(struct admin *admin, struct map **map, struct cluster_view *view)
{
    *view = (struct cluster_view){0};
    const enum exit_code code = admin_read_map(admin, map);
    return code ? code : survey(admin, map, view);
}

enum exit_code admin_survey_copies(struct admin *admin, struct map **map, struct cluster_view *view)
{
    *map = NULL;
    return survey(admin, map, view);
}

/* ---------------------------------------------------------------- carrying it out */

void founding_check(const struct cluster_view *view, struct problems *problems)
{
    problems_check_releases(problems, view->hosts, view->host_count);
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
    map_sign(admin, draft, "");
    const struct map_outcome found = map_access(admin, (struct map_job_options){.goal = MAP_FOUND, .edited = draft});
    map_unref(draft);
    map_unref(found.map);
    if (found.error)
        return admin_fail_with(admin, exit_code_of(found.error),
                               "the map was not founded, or only in part: %s; no data was moved; repeat the command",
                               found.detail);
    if (found.is_written)
        admin_say(admin, "the cluster has a map now; an areg-reconfig from before release 0.2.0 "
                         "can change nothing, and sees only the pools of the cluster file");
    return EXIT_CODE_OK;
}

enum exit_code founding_complete(struct admin *admin)
{
    struct map *map;
    struct cluster_view view;
    enum exit_code code = admin_survey(admin, &map, &view);
    if (!code && map && map->serial == 0)
        code = founding_run(admin, map);
    view_drop(&view);
    map_unref(map);
    return code;
}
