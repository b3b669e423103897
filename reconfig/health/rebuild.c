#include "reconfig/health/rebuild.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/cluster/map_pools.h"
#include "core/text/append.h"
#include "core/text/units.h"
#include "reconfig/health/balance.h"
#include "reconfig/health/findings.h"
#include "reconfig/health/summary.h"
#include "reconfig/placement/map_edit.h"

#include <stdio.h>
#include <string.h>

enum {
    HEARD_MS_MAX = 5000, /* a host that another one has heard since then is up, and only out of our reach */
    OUTAGE_SHARE = 4,    /* with more than a quarter of the hosts missing, a common cause is likelier than lost disks */
    FULL_PERCENT_MAX = 90,
};

static const struct host_asked *asked_at(const struct cluster_view *view, unsigned position)
{
    return hosts_find(view->hosts, view->host_count, &view->shards.map->hosts[position].id);
}

/* ---------------------------------------------------------------- who is down */

static struct host_set find_reached(const struct cluster_view *view)
{
    const struct map *map = view->shards.map;
    struct host_set reached = {0};
    for (unsigned i = 0; i < map->host_count; i++) {
        const struct host_asked *host = asked_at(view, i);
        if (!host || (!host_is_there(host) && !host->is_too_old)) /* An upgrade brings such a host back. */
            continue;
        host_set_add(&reached, i);
        struct json_reader reader = status_heard_reader(&host->status);
        for (struct heard_peer heard; host->status.heard.text && status_next_heard(&reader, &heard);)
            if (heard.age_ms <= HEARD_MS_MAX && map_host_index(map, &heard.id) >= 0)
                host_set_add(&reached, (unsigned)map_host_index(map, &heard.id));
    }
    return reached;
}

static struct rebuild_outlook find_down(const struct cluster_view *view)
{
    const struct map *map = shards_founded_map(&view->shards);
    struct rebuild_outlook outlook = {.after_s = map ? map_rebuild_after_s(map) : 0};
    if (outlook.after_s == 0)
        return outlook;
    const struct host_set reached = find_reached(view);
    for (unsigned i = 0; i < map->host_count; i++) {
        if (host_set_has(&reached, i) || map->hosts[i].weight == 0)
            continue;
        host_set_add(&outlook.down, i);
        outlook.down_count++;
    }
    return outlook;
}

/* ---------------------------------------------------------------- outages */

/* NULL: there is none. A host without a rack, or alone in one, is no sign of an outage. */
static const char *find_dark_rack(const struct map *map, const struct host_set *down)
{
    for (unsigned i = 0; i < map->host_count; i++) {
        unsigned count = 0;
        unsigned down_count = 0;
        for (unsigned j = 0; host_set_has(down, i) && map->hosts[i].rack[0] && j < map->host_count; j++) {
            const bool is_in_rack = map->hosts[j].weight > 0 && strcmp(map->hosts[j].rack, map->hosts[i].rack) == 0;
            count += is_in_rack;
            down_count += is_in_rack && host_set_has(down, j);
        }
        if (count > 1 && down_count == count)
            return map->hosts[i].rack;
    }
    return NULL;
}

static bool is_outage(const struct cluster_view *view, struct rebuild_outlook *outlook)
{
    const struct map *map = view->shards.map;
    const char *rack = find_dark_rack(map, &outlook->down);
    unsigned count = 0;
    unsigned missing_count = 0;
    bool lacks_quorum = false;
    for (unsigned i = 0; i < map->host_count; i++) {
        char why[OBSTACLE_TEXT_BYTES];
        const bool counts = map->hosts[i].weight > 0 || map->hosts[i].is_leaving;
        count += counts;
        missing_count += counts && host_is_obstacle(map, i, view, why);
    }
    for (unsigned i = 0; i < view->shards.count; i++)
        lacks_quorum |= view->shards.at[i].error != AREG_OK;
    if (missing_count > u64_max(1, count / OUTAGE_SHARE))
        snprintf(outlook->obstacle, sizeof outlook->obstacle, "%u of %u hosts do not serve, which looks like an outage",
                 missing_count, count);
    else if (rack)
        snprintf(outlook->obstacle, sizeof outlook->obstacle, "the whole rack %s is down, which looks like an outage",
                 rack);
    else if (lacks_quorum || shards_await_leap(&view->shards))
        snprintf(outlook->obstacle, sizeof outlook->obstacle, "a shard has no quorum, or a rescue is not complete");
    return outlook->obstacle[0] != 0;
}

/* ---------------------------------------------------------------- the edit */

/* Records and logs take space, too. So a slot counts at least as much as the mean of all. */
static double mean_slot_bytes(const struct cluster_view *view)
{
    double used_bytes = 0;
    double slot_count = 0;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        if (host_capacity_bytes(host) == 0)
            continue;
        used_bytes += (double)host->status.used_bytes.value;
        slot_count += host_slots_of(view, host).count;
    }
    return slot_count > 0 ? used_bytes / slot_count : 0;
}

/* Slots that are still on their way from an earlier edit count, too. */
static void add_arrivals(const struct cluster_view *view, const struct map *edited, const struct map_pool *pool,
                         double bytes[HOST_COUNT_MAX])
{
    const struct pool *known = &map_pool_of_shard(view->shards.map, pool->pool.shard_first)->pool;
    const double own_bytes = usage_of(view, known).fragment_bytes / (known->shard_count * known->code.n);
    const double mean_bytes = mean_slot_bytes(view);
    for (unsigned i = 0; i < pool->pool.shard_count; i++) {
        const struct shard *shard = shards_find(&view->shards, pool->pool.shard_first + i);
        for (const uint8_t *member = pool->shards[i].members; member < pool->shards[i].members + pool->pool.code.n;
             member++)
            if (!shard || config_member_index(&shard->current, &edited->hosts[*member].id) < 0)
                bytes[*member] += own_bytes > mean_bytes ? own_bytes : mean_bytes;
    }
}

static bool has_room(const struct cluster_view *view, struct map_edit *edit)
{
    const struct map *edited = edit->map;
    double bytes[HOST_COUNT_MAX] = {0};
    for (const struct map_pool *pool = edited->pools; pool < edited->pools + edited->pool_count; pool++)
        if (map_pool_is_chosen(pool, NULL))
            add_arrivals(view, edited, pool, bytes);
    for (unsigned i = 0; i < edited->host_count; i++) {
        const struct host_asked *host = asked_at(view, i);
        if (bytes[i] > 0 && host_set_has(&edit->down, i))
            return map_edit_refuse(edit, "%s would get slots, but does not serve", edited->hosts[i].id.text);
        if (bytes[i] > 0 && 100 * (bytes[i] + (double)host->status.used_bytes.value) >
                                FULL_PERCENT_MAX * (double)host_capacity_bytes(host))
            return map_edit_refuse(edit, "the other hosts lack the room: %s would be more than %d %% full",
                                   edited->hosts[i].id.text, FULL_PERCENT_MAX);
    }
    return true;
}

/* False: `edit->why` has the obstacle. */
static bool make_edit(const struct cluster_view *view, const struct host_set *lost, struct map_edit *edit)
{
    const struct map *map = view->shards.map;
    if (map->is_paused)
        return map_edit_refuse(edit, "changes are paused; run: areg-reconfig resume");
    for (unsigned i = 0; i < map->host_count; i++) {
        char why[OBSTACLE_TEXT_BYTES];
        if (host_is_obstacle(map, i, view, why))
            host_set_add(&edit->down, i);
        if (host_set_has(lost, i) && !map_edit_remove_host(edit, &map->hosts[i].id))
            return false;
    }
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shard->has_current && !shard->has_pending)
            map_edit_leave_in_place(edit, &shard->current);
    return map_edit_finish(edit) && has_room(view, edit);
}

struct rebuild_outlook rebuild_outlook_of(const struct cluster_view *view)
{
    struct rebuild_outlook outlook = find_down(view);
    struct map_edit edit;
    if (outlook.down_count == 0 || is_outage(view, &outlook))
        return outlook;
    if (!map_edit_begin(&edit, view->shards.map) || !make_edit(view, &outlook.down, &edit))
        snprintf(outlook.obstacle, sizeof outlook.obstacle, "%s", edit.why);
    map_edit_fini(&edit);
    return outlook;
}

uint64_t rebuild_last_ns(const struct map *map)
{
    return map && strcmp(map->author, REBUILD_AUTHOR) == 0 ? map->time_ns : 0;
}

/* ---------------------------------------------------------------- the hosts' rounds */

bool rebuild_is_duty_of(const struct map *map, const struct host_id *id)
{
    const int position = map_host_index(map, id);
    return map_rebuild_after_s(map) > 0 && position >= 0 &&
           map_pool_slot_count(map_pool_of_shard(map, MAP_SHARD), (unsigned)position) > 0;
}

/* Returns the number of hosts whose time is over, and adds them to `lost`. */
static unsigned note_down(struct rebuild_watch *watch, const struct map *map, const struct rebuild_outlook *outlook,
                          uint64_t now_ns, struct host_set *lost)
{
    const struct rebuild_watch before = *watch;
    unsigned lost_count = 0;
    watch->count = 0;
    for (unsigned i = 0; i < map->host_count; i++) {
        if (!host_set_has(&outlook->down, i))
            continue;
        struct down_host *host = &watch->hosts[watch->count++];
        *host = (struct down_host){map->hosts[i].id, now_ns};
        for (const struct down_host *known = before.hosts; known < before.hosts + before.count; known++)
            if (host_id_equal(&known->id, &host->id))
                host->since_ns = known->since_ns;
        if (now_ns - host->since_ns >= outlook->after_s * SECOND) {
            host_set_add(lost, i);
            lost_count++;
        }
    }
    return lost_count;
}

/* The reason has the words that `host add` needs, because the host leaves the map. */
static void sign(struct map *edited, const struct host_set *lost, uint64_t wall_ns)
{
    char time[UNITS_TEXT_BYTES];
    edited->time_ns = wall_ns;
    snprintf(edited->author, sizeof edited->author, REBUILD_AUTHOR);
    snprintf(edited->reason, sizeof edited->reason,
             "down for %s, and removed:", units_print_age(map_rebuild_after_s(edited), time));
    for (unsigned i = 0; i < edited->host_count; i++)
        if (host_set_has(lost, i))
            text_append(edited->reason, sizeof edited->reason, " %s@%s", edited->hosts[i].id.text,
                        edited->hosts[i].address);
}

/* Several hosts may try this at once. The write is conditional, so only one of them succeeds. */
static void remove_lost(struct inquiry *inquiry, const struct cluster_view *view, const struct host_set *lost,
                        char news[REBUILD_WHY_BYTES])
{
    struct map_edit edit;
    struct map_job *job = NULL;
    const bool has_begun = map_edit_begin(&edit, view->shards.map);
    if (has_begun)
        sign(edit.map, lost, port_wall_ns(inquiry->port));
    if (!has_begun || !make_edit(view, lost, &edit))
        snprintf(news, REBUILD_WHY_BYTES, "no automatic rebuild: %.480s", edit.why);
    else if (port_run_map_job(inquiry->port,
                              &(struct map_job_options){MAP_WRITE, .base = view->shards.map, .edited = edit.map},
                              &job) == AREG_OK)
        snprintf(news, REBUILD_WHY_BYTES, "automatic rebuild: %s", edit.map->reason);
    map_job_destroy(job, NULL, 0);
    map_edit_fini(&edit);
}

void rebuild_step(struct rebuild_watch *watch, struct inquiry *inquiry, const struct cluster_view *view,
                  char news[REBUILD_WHY_BYTES])
{
    struct rebuild_outlook outlook = find_down(view);
    struct host_set lost = {0};
    news[0] = 0;
    /* After an outage, each host gets its whole time again. This host may be the one that was cut off. */
    if (outlook.down_count == 0 || is_outage(view, &outlook))
        watch->count = 0;
    else if (note_down(watch, view->shards.map, &outlook, port_now_ns(inquiry->port), &lost) > 0)
        remove_lost(inquiry, view, &lost, news);
}
