#include "reconfig/health/rebuild.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/cluster/domains.h"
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

static struct host_set either(struct host_set a, struct host_set b)
{
    for (size_t i = 0; i < sizeof a.words / sizeof a.words[0]; i++)
        a.words[i] |= b.words[i];
    return a;
}

static struct host_set common(struct host_set a, struct host_set b)
{
    for (size_t i = 0; i < sizeof a.words / sizeof a.words[0]; i++)
        a.words[i] &= b.words[i];
    return a;
}

static bool is_none(struct host_set hosts)
{
    return memcmp(&hosts, &(struct host_set){0}, sizeof hosts) == 0;
}

/* ---------------------------------------------------------------- who is down */

static enum member_state state_at(const struct cluster_view *view, unsigned position)
{
    return map_host_state(view->shards.map, position, asked_at(view, position));
}

static struct host_set find_heard(const struct cluster_view *view)
{
    const struct map *map = view->shards.map;
    struct host_set all = {0};
    for (unsigned i = 0; i < map->host_count; i++) {
        const struct host_asked *host = asked_at(view, i);
        if (!host || !host_is_there(host))
            continue;
        struct json_reader reader = status_heard_reader(&host->status);
        for (struct heard_peer heard; host->status.heard.text && status_next_heard(&reader, &heard);)
            if (heard.age_ms <= HEARD_MS_MAX && map_host_index(map, &heard.id) >= 0)
                host_set_add(&all, (unsigned)map_host_index(map, &heard.id));
    }
    return all;
}

static bool has_lost_files(const struct cluster_view *view, unsigned position)
{
    const struct host_asked *host = asked_at(view, position);
    return host && host_has_lost_files(host);
}

/* While a host moves without its data, its predecessor may still answer with the same id. */
static bool is_elsewhere(const struct cluster_view *view, unsigned position)
{
    const struct host_asked *host = asked_at(view, position);
    return host && host_is_there(host) && strcmp(host->address, view->shards.map->hosts[position].address) != 0;
}

static struct rebuild_outlook sort_hosts(const struct cluster_view *view)
{
    const struct map *map = shards_founded_map(&view->shards);
    struct rebuild_outlook outlook = {.after_s = map ? map_rebuild_after_s(map) : 0};
    if (outlook.after_s == 0)
        return outlook;
    const struct host_set heard = find_heard(view);
    for (unsigned i = 0; i < map->host_count; i++) {
        const enum member_state state = state_at(view, i);
        if (map->hosts[i].weight == 0 || (state == MEMBER_UP && !has_lost_files(view, i)))
            continue;
        const bool has_failed = state == MEMBER_UP || state == MEMBER_STALLED || state == MEMBER_FENCED;
        if ((state == MEMBER_DOWN || state == MEMBER_STRANGER) && !host_set_has(&heard, i)) {
            host_set_add(&outlook.down, i);
            outlook.down_count++;
        } else if (has_failed && !is_elsewhere(view, i)) {
            host_set_add(&outlook.failed, i);
            outlook.failed_count++;
        } else if (state == MEMBER_SILENT && !is_elsewhere(view, i)) {
            host_set_add(&outlook.empty, i);
            outlook.empty_count++;
        } else {
            host_set_add(&outlook.spared, i);
        }
    }
    return outlook;
}

const char *rebuild_why_spared(const struct cluster_view *view, unsigned position)
{
    static const char *const REASONS[MEMBER_TOO_OLD + 1] = {
        [MEMBER_DENIED] = "it runs, but the connection is denied",
        [MEMBER_WAITING] = "it waits for other members",
        [MEMBER_FOREIGN] = "it was started from another cluster file",
        [MEMBER_TOO_OLD] = "it only needs an upgrade",
    };
    const char *reason = REASONS[state_at(view, position)];
    if (reason)
        return reason;
    return is_elsewhere(view, position) ? "it runs at another address than the map has" : "other hosts still reach it";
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

/* The number of hosts on the largest machine whose hosts are all missing; at least 1. */
static unsigned count_dark_machine(const struct map *map, const struct host_set *missing)
{
    const struct domains machines = domains_of(map, DOMAIN_MACHINE);
    unsigned counts[HOST_COUNT_MAX] = {0};
    struct host_set running = {0};
    unsigned largest = 1;
    for (unsigned i = 0; i < map->host_count; i++)
        if (host_set_has(missing, i))
            counts[machines.first[i]]++;
        else if (map->hosts[i].weight > 0)
            host_set_add(&running, machines.first[i]);
    for (unsigned i = 0; i < map->host_count; i++)
        largest = !host_set_has(&running, i) && counts[i] > largest ? counts[i] : largest;
    return largest;
}

/* After a restore, the hosts that were not restored are fenced or empty, and only the rescue may write a map. */
static bool awaits_rescue(const struct cluster_view *view)
{
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        for (unsigned i = 0; shard->has_current && i < shard->current.member_count; i++) {
            const struct host_asked *host = hosts_find(view->hosts, view->host_count, &shard->current.members[i].id);
            if (host && host_is_restored(host, &shard->current))
                return true;
        }
    return shards_await_leap(&view->shards) || shards_have_unfinished_rescue(&view->shards);
}

/* A host without its files still serves, so it is no sign of an outage. */
static bool is_outage(const struct cluster_view *view, char why[REBUILD_WHY_BYTES])
{
    const struct map *map = view->shards.map;
    struct host_set missing = {0};
    unsigned count = 0;
    unsigned missing_count = 0;
    bool lacks_quorum = false;
    for (unsigned i = 0; i < map->host_count; i++) {
        char cause[OBSTACLE_TEXT_BYTES];
        const bool counts = map->hosts[i].weight > 0 || map->hosts[i].is_leaving;
        count += counts;
        if (counts && host_is_obstacle(map, i, view, cause)) {
            host_set_add(&missing, i);
            missing_count++;
        }
    }
    const char *rack = find_dark_rack(map, &missing);
    for (unsigned i = 0; i < view->shards.count; i++)
        lacks_quorum |= view->shards.at[i].error != AREG_OK;
    /* The hosts of one machine count as one failure. */
    if (missing_count + 1 > count_dark_machine(map, &missing) + u64_max(1, count / OUTAGE_SHARE))
        snprintf(why, REBUILD_WHY_BYTES, "%u of %u hosts do not serve, which looks like an outage", missing_count,
                 count);
    else if (rack)
        snprintf(why, REBUILD_WHY_BYTES, "the whole rack %s is down, which looks like an outage", rack);
    else if (lacks_quorum || awaits_rescue(view))
        snprintf(why, REBUILD_WHY_BYTES, "a shard has no quorum, or a rescue is not complete");
    else
        return false;
    return true;
}

/*
 * A member other than `id` that does not serve the configuration; NULL: there is none. One whose new disk the map has
 * taken already does not count, since the change that fills it may be waiting for `id`.
 */
static const struct member *find_absent(const struct cluster_view *view, const struct config *config,
                                        const struct host_id *id)
{
    for (unsigned i = 0; i < config->member_count; i++) {
        const struct member *member = &config->members[i];
        const enum member_state state = member_state(config, i, hosts_find(view->hosts, view->host_count, &member->id));
        const int position = map_host_index(view->shards.map, &member->id);
        const bool is_renewed =
            state == MEMBER_SILENT && position >= 0 && state_at(view, (unsigned)position) == MEMBER_UP;
        if (!host_id_equal(&member->id, id) && state != MEMBER_UP && !is_renewed)
            return member;
    }
    return NULL;
}

/* An empty directory may be a volume that is not mounted, and then still has data that the other members lack. */
static bool must_stay_empty(const struct cluster_view *view, struct rebuild_outlook *outlook)
{
    unsigned position = 0;
    if (outlook->empty_count > 1) {
        snprintf(outlook->empty_obstacle, REBUILD_WHY_BYTES,
                 "%u hosts are empty, which looks like disks that are not mounted", outlook->empty_count);
        return true;
    }
    while (!host_set_has(&outlook->empty, position))
        position++;
    const struct host_id *id = &view->shards.map->hosts[position].id;
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++) {
        if (shard_count_memberships(shard, id) == 0)
            continue;
        const struct member *absent = find_absent(view, &shard->current, id);
        if (!absent && shard->has_pending)
            absent = find_absent(view, &shard->pending, id);
        if (absent) {
            snprintf(outlook->empty_obstacle, REBUILD_WHY_BYTES, "%s shares a shard with it, and does not serve",
                     absent->id.text);
            return true;
        }
    }
    return is_outage(view, outlook->empty_obstacle);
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

/* Whether the edit lets a host receive its part of a shard: as a new member, or into an empty directory. */
static bool receives(const struct cluster_view *view, const struct map_edit *edit, const struct shard *shard,
                     unsigned position)
{
    const int index = shard ? config_member_index(&shard->current, &edit->map->hosts[position].id) : -1;
    return index < 0 || (!host_set_has(&edit->down, position) && state_at(view, position) == MEMBER_SILENT);
}

/* Slots that are still on their way from an earlier edit count, too. */
static void add_arrivals(const struct cluster_view *view, const struct map_edit *edit, const struct map_pool *pool,
                         double bytes[HOST_COUNT_MAX])
{
    const struct pool *known = &map_pool_of_shard(view->shards.map, pool->pool.shard_first)->pool;
    const double own_bytes = usage_of(view, known).fragment_bytes / (known->shard_count * known->code.n);
    const double mean_bytes = mean_slot_bytes(view);
    for (unsigned i = 0; i < pool->pool.shard_count; i++) {
        const struct shard *shard = shards_find(&view->shards, pool->pool.shard_first + i);
        for (const uint8_t *member = pool->shards[i].members; member < pool->shards[i].members + pool->pool.code.n;
             member++)
            if (receives(view, edit, shard, *member))
                bytes[*member] += own_bytes > mean_bytes ? own_bytes : mean_bytes;
    }
}

static bool has_room(const struct cluster_view *view, struct map_edit *edit)
{
    const struct map *edited = edit->map;
    double bytes[HOST_COUNT_MAX] = {0};
    for (const struct map_pool *pool = edited->pools; pool < edited->pools + edited->pool_count; pool++)
        if (map_pool_is_chosen(pool, NULL))
            add_arrivals(view, edit, pool, bytes);
    for (unsigned i = 0; i < edited->host_count; i++) {
        const struct host_asked *host = asked_at(view, i);
        if (bytes[i] > 0 && host_set_has(&edit->down, i))
            return map_edit_refuse(edit, "%s would get slots, but %s", edited->hosts[i].id.text,
                                   has_lost_files(view, i) ? "has lost its files" : "does not serve");
        if (bytes[i] > 0 && 100 * (bytes[i] + (double)host->status.used_bytes.value) >
                                FULL_PERCENT_MAX * (double)host_capacity_bytes(host))
            return map_edit_refuse(edit, "%s the room: %s would be more than %d %% full",
                                   state_at(view, i) == MEMBER_SILENT ? "the new disk lacks" : "the other hosts lack",
                                   edited->hosts[i].id.text, FULL_PERCENT_MAX);
    }
    return true;
}

static bool keeps_tolerance(struct map_edit *edit)
{
    const struct map *edited = edit->map;
    char why[DOMAINS_WHY_BYTES];
    for (const struct map_pool *pool = edited->pools; pool < edited->pools + edited->pool_count; pool++)
        if (map_pool_is_chosen(pool, NULL) && domains_become_fatal(edit->before, edited, pool, why))
            return map_edit_refuse(edit, "%s", why);
    return true;
}

/* The host keeps its slots, and the map takes the incarnation of its new directory. */
static bool renew_host(const struct cluster_view *view, unsigned position, struct map_edit *edit)
{
    struct map_host host = view->shards.map->hosts[position];
    host.incarnation = asked_at(view, position)->hello.incarnation;
    return map_edit_add_host(edit, &host);
}

/* Of the `lost` hosts, an empty one is rebuilt in place, and others are removed. False: `edit->why` has the obstacle.
 */
static bool make_edit(const struct cluster_view *view, const struct host_set *lost, struct map_edit *edit)
{
    const struct map *map = view->shards.map;
    if (map->is_paused)
        return map_edit_refuse(edit, "changes are paused; run: areg-reconfig resume");
    for (unsigned i = 0; i < map->host_count; i++) {
        char why[OBSTACLE_TEXT_BYTES];
        if (host_set_has(lost, i) && state_at(view, i) == MEMBER_SILENT) {
            if (!renew_host(view, i, edit))
                return false;
            continue;
        }
        if (host_is_obstacle(map, i, view, why) || has_lost_files(view, i))
            host_set_add(&edit->down, i);
        if (host_set_has(lost, i) && !map_edit_remove_host(edit, &map->hosts[i].id))
            return false;
    }
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shard->has_current && !shard->has_pending)
            map_edit_leave_in_place(edit, &shard->current);
    return map_edit_finish(edit) && keeps_tolerance(edit) && has_room(view, edit);
}

/* ---------------------------------------------------------------- the outlook */

/* False: `why` has the obstacle. */
static bool can_edit(const struct cluster_view *view, const struct host_set *lost, char why[REBUILD_WHY_BYTES])
{
    struct map_edit edit;
    const bool is_made = map_edit_begin(&edit, view->shards.map) && make_edit(view, lost, &edit);
    if (!is_made)
        snprintf(why, REBUILD_WHY_BYTES, "%s", edit.why);
    map_edit_fini(&edit);
    return is_made;
}

/* The host with the most data; -1: there is none. */
static int find_largest(const struct cluster_view *view)
{
    int largest = -1;
    uint64_t largest_bytes = 0;
    for (unsigned i = 0; i < view->shards.map->host_count; i++) {
        const struct host_asked *host = asked_at(view, i);
        if (host && view->shards.map->hosts[i].weight > 0 && host->status.used_bytes.value >= largest_bytes) {
            largest = (int)i;
            largest_bytes = host->status.used_bytes.value;
        }
    }
    return largest;
}

/* A trial for each host would take too long in a large cluster, so the largest host stands for all. */
static void find_limit(const struct cluster_view *view, char limit[REBUILD_WHY_BYTES])
{
    const struct map *map = view->shards.map;
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count && !limit[0]; pool++) {
        if (!map_pool_is_chosen(pool, NULL))
            continue;
        if (code_tolerance(pool->pool.code) == 0)
            snprintf(limit, REBUILD_WHY_BYTES,
                     "it cannot rebuild a host of pool %.32s, whose code tolerates no failure", pool->pool.name);
        else if (map_pool_host_count(map, pool) <= pool->pool.code.n)
            snprintf(limit, REBUILD_WHY_BYTES, "it cannot remove a host of pool %.32s, which needs all its %u hosts",
                     pool->pool.name, map_pool_host_count(map, pool));
    }
    const int largest = find_largest(view);
    struct host_set lost = {0};
    char why[REBUILD_WHY_BYTES];
    if (limit[0] || largest < 0)
        return;
    host_set_add(&lost, (unsigned)largest);
    if (!can_edit(view, &lost, why))
        snprintf(limit, REBUILD_WHY_BYTES, "it could not remove %s: %.440s", map->hosts[largest].id.text, why);
}

struct rebuild_outlook rebuild_outlook_of(const struct cluster_view *view)
{
    struct rebuild_outlook outlook = sort_hosts(view);
    const struct host_set removable = either(outlook.down, outlook.failed);
    if (outlook.after_s == 0)
        return outlook;
    if (outlook.down_count + outlook.failed_count + outlook.empty_count == 0)
        find_limit(view, outlook.limit);
    if (outlook.down_count + outlook.failed_count > 0 && !is_outage(view, outlook.obstacle))
        can_edit(view, &removable, outlook.obstacle);
    if (outlook.empty_count > 0 && !must_stay_empty(view, &outlook))
        can_edit(view, &outlook.empty, outlook.empty_obstacle);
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

/*
 * Watch these hosts, and forget all others. Returns those whose time is over. A host's time begins anew if it comes
 * back empty, since its volume may be mounted late. It also does when another host of its machine returns, as after a
 * boot.
 */
static struct host_set note_down(struct rebuild_watch *watch, const struct map *map, const struct host_set *down,
                                 const struct host_set *empty, uint64_t now_ns)
{
    const struct rebuild_watch before = *watch;
    const struct domains machines = domains_of(map, DOMAIN_MACHINE);
    unsigned mate_counts[HOST_COUNT_MAX] = {0};
    struct host_set due = {0};
    watch->count = 0;
    for (unsigned i = 0; i < map->host_count; i++)
        mate_counts[machines.first[i]] += host_set_has(down, i);
    for (unsigned i = 0; i < map->host_count; i++) {
        if (!host_set_has(down, i))
            continue;
        struct down_host *host = &watch->hosts[watch->count++];
        *host = (struct down_host){map->hosts[i].id, now_ns, host_set_has(empty, i), mate_counts[machines.first[i]]};
        for (const struct down_host *known = before.hosts; known < before.hosts + before.count; known++)
            if (host_id_equal(&known->id, &host->id) && known->is_empty == host->is_empty &&
                known->mate_count <= host->mate_count)
                host->since_ns = known->since_ns;
        if (now_ns - host->since_ns >= map_rebuild_after_s(map) * SECOND)
            host_set_add(&due, i);
    }
    return due;
}

/* The reason has the words that `host add` needs, because a removed host leaves the map. */
static void sign(struct map *edited, const struct rebuild_outlook *outlook, const struct host_set *lost,
                 uint64_t wall_ns)
{
    char time[UNITS_TEXT_BYTES];
    const bool is_in_place = !is_none(common(*lost, outlook->empty));
    const char *cause = is_none(common(*lost, outlook->failed)) ? "down" : "failed";
    edited->time_ns = wall_ns;
    snprintf(edited->author, sizeof edited->author, "%s", is_in_place ? REBUILD_IN_PLACE_AUTHOR : REBUILD_AUTHOR);
    snprintf(edited->reason, sizeof edited->reason, "%s for %s, and %s:", is_in_place ? "without its data" : cause,
             units_print_age(map_rebuild_after_s(edited), time), is_in_place ? "rebuilt in place" : "removed");
    unsigned left_count = 0;
    for (unsigned i = 0; i < edited->host_count; i++) {
        const struct map_host *host = &edited->hosts[i];
        const size_t bytes = strlen(edited->reason) + strlen(host->id.text) + strlen(host->address);
        if (host_set_has(lost, i) && bytes + sizeof " @ and 256 more" > sizeof edited->reason)
            left_count++;
        else if (host_set_has(lost, i))
            text_append(edited->reason, sizeof edited->reason, " %s@%s", host->id.text, host->address);
    }
    if (left_count > 0)
        text_append(edited->reason, sizeof edited->reason, " and %u more", left_count);
}

/*
 * Several hosts may try this at once. The write is conditional, so only one of them succeeds. Returns whether there was
 * an edit to write.
 */
static bool rebuild_lost(struct inquiry *inquiry, const struct cluster_view *view,
                         const struct rebuild_outlook *outlook, struct host_set lost, char news[REBUILD_WHY_BYTES])
{
    struct map_edit edit;
    struct map_job *job = NULL;
    if (is_none(lost))
        return false;
    const bool has_begun = map_edit_begin(&edit, view->shards.map);
    if (has_begun)
        sign(edit.map, outlook, &lost, port_wall_ns(inquiry->port));
    const bool is_made = has_begun && make_edit(view, &lost, &edit);
    if (!is_made)
        snprintf(news, REBUILD_WHY_BYTES, "no automatic rebuild: %.480s", edit.why);
    else if (port_run_map_job(inquiry->port,
                              &(struct map_job_options){MAP_WRITE, .base = view->shards.map, .edited = edit.map},
                              &job) == AREG_OK)
        snprintf(news, REBUILD_WHY_BYTES, "automatic rebuild: %s", edit.map->reason);
    map_job_destroy(job, NULL, 0);
    map_edit_fini(&edit);
    return is_made;
}

void rebuild_step(struct rebuild_watch *watch, struct inquiry *inquiry, const struct cluster_view *view,
                  char news[REBUILD_WHY_BYTES])
{
    struct rebuild_outlook outlook = sort_hosts(view);
    const struct host_set removable = either(outlook.down, outlook.failed);
    news[0] = 0;
    /* After an outage, each host gets its whole time again. This host may be the one that was cut off. */
    if (is_none(either(removable, outlook.empty)) || is_outage(view, outlook.obstacle)) {
        watch->count = 0;
        return;
    }
    /* So does an empty host after its wait: an admin may be mounting one disk after the other. */
    const bool may_renew = outlook.empty_count > 0 && !must_stay_empty(view, &outlook);
    const struct host_set watched = may_renew ? either(removable, outlook.empty) : removable;
    const struct host_set due =
        note_down(watch, view->shards.map, &watched, &outlook.empty, port_now_ns(inquiry->port));
    if (!rebuild_lost(inquiry, view, &outlook, common(due, outlook.empty), news))
        rebuild_lost(inquiry, view, &outlook, common(due, removable), news);
}
