#include "reconfig/health/first_map.h"

#include "client/map/job.h"
#include "core/base/minmax.h"
#include "core/cluster/map_pools.h"
#include "core/text/append.h"
#include "core/text/units.h"
#include "reconfig/health/balance.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define AUTHOR "init"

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

bool host_is_spare(const struct cluster *cluster, const struct host_asked *host)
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
        if (host_is_spare(cluster, asked) && !map_edit_add_host(edit, &host))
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

enum areg_error first_map_forecast(const struct cluster *cluster, const struct cluster_view *view, struct map **map,
                                   char why[MAP_EDIT_WHY_BYTES])
{
    struct map *genesis = map_of_genesis(cluster);
    if (!genesis)
        return AREG_ENOMEM;
    struct map_edit edit;
    const bool is_begun = map_edit_begin(&edit, genesis);
    edit.is_forced = true;
    const bool is_made =
        is_begun && take_configs(&edit, view) && take_hosts(&edit, cluster, view) && map_edit_finish(&edit);
    *map = is_made ? map_ref(edit.map) : NULL;
    memcpy(why, edit.why, sizeof edit.why);
    map_edit_fini(&edit);
    map_unref(genesis);
    return is_made ? AREG_OK : AREG_EINVAL;
}

struct map *first_map_draft(const struct map *forecast)
{
    struct map *draft = map_copy(forecast);
    for (unsigned i = 0; draft && shard_is_genesis(draft->pools[i].pool.shard_first); i++) {
        free(draft->pools[i].shards);
        draft->pools[i].shards = NULL;
    }
    return draft;
}

/* ---------------------------------------------------------------- a founding by the hosts */

/*
 * Any edit that moves a slot wants a successor of c0. So the map itself shows that the spreading is done, also if a
 * command has founded the map, or if the host has died between its two steps.
 */
static bool wants_change(const struct map *map)
{
    for (uint32_t shard = 0; shard_is_genesis(shard) && map_shard(map, shard); shard++)
        if (map_shard(map, shard)->index_min > 0)
            return true;
    return false;
}

bool first_map_is_duty_of(const struct map *map, const struct host_id *id)
{
    return host_id_equal(&map->hosts[0].id, id) && !wants_change(map);
}

/* A map that is founded without a host would lack its capacity, and would give it no copy. */
static bool is_waiting(const struct cluster_view *view, char news[FIRST_MAP_NEWS_BYTES])
{
    const struct map *map = view->shards.map;
    for (unsigned i = 0; i < map->host_count; i++) {
        const struct host_asked *host = hosts_find(view->hosts, view->host_count, &map->hosts[i].id);
        if (map->hosts[i].weight > 0 && (map_host_state(map, i, host) != MEMBER_UP || !host_capacity_bytes(host))) {
            snprintf(news, FIRST_MAP_NEWS_BYTES, "the first map waits for %s to start", map->hosts[i].id.text);
            return true;
        }
    }
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shard->error || !shard->has_current || shard->has_pending)
            return true;
    return map->is_paused;
}

static bool has_changed_shard(const struct shards *shards)
{
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (shard_is_genesis(shard->shard) && shard->has_current && shard->current.index > 0)
            return true;
    return false;
}

/* `options` has the goal and the base. */
static bool write_map(struct inquiry *inquiry, struct map_job_options options, char news[FIRST_MAP_NEWS_BYTES])
{
    struct map_job *job = NULL;
    options.patience_ns = inquiry->timeout_ns;
    const enum areg_error error = port_run_map_job(inquiry->port, &options, &job);
    if (error && error != AREG_ESTALE)
        snprintf(news, FIRST_MAP_NEWS_BYTES, "the first map is not written yet: %s",
                 job && map_job_result(job)->detail[0] ? map_job_result(job)->detail : error_sentence(error));
    map_job_destroy(job, NULL, 0);
    return !error;
}

static void sign(const struct inquiry *inquiry, struct map *map, const char *reason)
{
    map->time_ns = port_wall_ns(inquiry->port);
    snprintf(map->author, sizeof map->author, AUTHOR);
    snprintf(map->reason, sizeof map->reason, "%s", reason);
}

static void found(struct inquiry *inquiry, const struct cluster_view *view, char news[FIRST_MAP_NEWS_BYTES])
{
    struct map *forecast = NULL;
    char why[MAP_EDIT_WHY_BYTES];
    if (first_map_forecast(inquiry->cluster, view, &forecast, why) == AREG_EINVAL)
        snprintf(news, FIRST_MAP_NEWS_BYTES, "the map cannot be founded: %s", why);
    struct map *draft = forecast ? first_map_draft(forecast) : NULL;
    if (draft) {
        sign(inquiry, draft, "");
        write_map(inquiry, (struct map_job_options){MAP_FOUND, .edited = draft}, news);
    }
    map_unref(draft);
    map_unref(forecast);
}

static bool make_spreading(const struct cluster_view *view, uint32_t rebuild_after_s, struct map_edit *edit)
{
    const struct map *base = edit->before;
    char time[UNITS_TEXT_BYTES];
    if (!base->author[0]) /* The rebalancer has completed the founding, without weights. */
        weigh_hosts(edit->map, view);
    if (rebuild_after_s > 0 && map_rebuild_after_s(base) == 0) {
        map_set_rebuild_after(edit->map, rebuild_after_s);
        text_append(edit->map->reason, sizeof edit->map->reason, ", and automatic rebuild after %s",
                    units_print_age(rebuild_after_s, time));
    }
    for (const struct map_pool *pool = base->pools; shard_is_genesis(pool->pool.shard_first); pool++)
        if (!map_edit_set_hosts(edit, pool->pool.name, NULL, 0))
            return false;
    if (base->pools[0].is_on_all) /* No slot may have to move. */
        map_edit_renew(edit, &shards_find(&view->shards, 0)->current);
    return map_edit_finish(edit);
}

static void spread(struct inquiry *inquiry, const struct cluster_view *view, uint32_t rebuild_after_s,
                   char news[FIRST_MAP_NEWS_BYTES])
{
    struct map_edit edit;
    const bool is_begun = map_edit_begin(&edit, view->shards.map);
    if (is_begun)
        sign(inquiry, edit.map, "pools on all hosts");
    if (!is_begun || !make_spreading(view, rebuild_after_s, &edit))
        snprintf(news, FIRST_MAP_NEWS_BYTES, "the pools cannot be spread: %s", edit.why);
    else if (write_map(inquiry, (struct map_job_options){MAP_WRITE, .base = view->shards.map, .edited = edit.map},
                       news))
        snprintf(news, FIRST_MAP_NEWS_BYTES, "the cluster has its first map: %s", edit.map->reason);
    map_edit_fini(&edit);
}

bool first_map_step(struct inquiry *inquiry, uint32_t rebuild_after_s, char news[FIRST_MAP_NEWS_BYTES])
{
    struct cluster_view view;
    news[0] = 0;
    const bool has_view = view_take(inquiry, VIEW_ALL_LIST, &view) == AREG_OK;
    const bool is_over = has_view && (wants_change(view.shards.map) || has_changed_shard(&view.shards));
    if (has_view && !is_over) {
        hosts_take_facts(view.hosts, view.host_count);
        const bool is_ready = !is_waiting(&view, news);
        if (is_ready && map_is_founded(view.shards.map))
            spread(inquiry, &view, rebuild_after_s, news);
        else if (is_ready)
            found(inquiry, &view, news);
    }
    view_drop(&view);
    return !is_over;
}

bool first_map_spreads(const struct map *map, const struct map_pool *pool)
{
    return shard_is_genesis(pool->pool.shard_first) && !pool->is_on_all && pool->pool.code.n < map->host_count;
}

/* Any host may tell of its settings, since the one with the duty may be missing. */
static bool is_due(const struct cluster_view *view, uint64_t *rebuild_after_s)
{
    const struct map *map = view->shards.map;
    const struct host_asked *host = view->hosts;
    while (host < view->hosts + view->host_count && !(host_is_there(host) && host->status.founds_map))
        host++;
    if (host == view->hosts + view->host_count || wants_change(map) || has_changed_shard(&view->shards))
        return false;
    *rebuild_after_s = map_rebuild_after_s(map) == 0 ? host->status.first_rebuild_after_s.value : 0;
    bool has_work = *rebuild_after_s > 0;
    for (unsigned i = 0; i < map->pool_count; i++)
        has_work |= first_map_spreads(map, &map->pools[i]);
    return has_work;
}

enum areg_error first_map_find_delay(struct inquiry *inquiry, const struct cluster_view *view,
                                     struct first_map_delay *delay)
{
    const struct map *map = view->shards.map;
    *delay = (struct first_map_delay){.can_be_skipped = view->shards.unknown_count == 0};
    delay->is_due = is_due(view, &delay->rebuild_after_s);
    if (!delay->is_due)
        return AREG_OK;
    struct host_asked *spares = calloc(map->host_count, sizeof *spares);
    if (!spares)
        return AREG_ENOMEM;
    unsigned count = 0;
    for (const struct map_host *host = map->hosts; host < map->hosts + map->host_count; host++)
        if (!hosts_find(view->hosts, view->host_count, &host->id))
            spares[count++] = host_query(&host->id, host->address, DIRECT_AWAITED);
    const enum areg_error error = count > 0 ? hosts_ask(inquiry, spares, count, inquiry_answer_ns(inquiry)) : AREG_OK;
    for (unsigned i = 0; i < map->host_count && !error; i++) {
        const struct host_asked *member = hosts_find(view->hosts, view->host_count, &map->hosts[i].id);
        if (map->hosts[i].weight > 0 && !host_is_there(member ? member : hosts_find(spares, count, &map->hosts[i].id)))
            host_set_add(&delay->missing, i);
    }
    hosts_free(spares, count);
    return error;
}
