#include "reconfig/health/rebuild.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/cluster/domains.h"
#include "core/cluster/map_pools.h"
#include "core/plant.h"
#include "core/text/append.h"
#include "core/text/units.h"
#include "reconfig/health/balance.h"
#include "reconfig/health/findings.h"
#include "reconfig/health/summary.h"
#include "reconfig/placement/map_edit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    HEARD_MS_MAX = 5000, /* a host that another one has heard since then is up, and only out of our reach */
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

uint32_t rebuild_machine_after_s(uint32_t after_s, const struct cluster_settings *settings)
{
    const uint64_t set_s = strtoull(cluster_settings_get(settings, FIELD_REBUILD_MACHINE_S, NULL).value, NULL, 10);
    const uint64_t wanted_s = set_s > 0 ? set_s : (uint64_t)after_s * REBUILD_MACHINE_FACTOR;
    return after_s > 0 ? (uint32_t)u64_max(after_s, u64_min(wanted_s, REBUILD_AFTER_S_MAX)) : 0;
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
        const bool has_failed = state == MEMBER_UP ||
                                (state == MEMBER_STALLED && !PLANTED(PLANT_REBUILD_SPARES_HUNG)) ||
                                state == MEMBER_FENCED;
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
    outlook.machine_after_s = rebuild_machine_after_s(outlook.after_s, &view->settings);
    outlook.dark = rebuild_find_dark(map, &outlook.down);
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
    return is_elsewhere(view, position) ? "it runs at another address than the map has"
                                        : "other hosts have heard it in the last 5 s; that changes if it stays silent";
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
    if (rebuild_are_too_many(map, &missing))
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
    return index < 0 || position >= edit->before->host_count ||
           (!host_set_has(&edit->down, position) && state_at(view, position) == MEMBER_SILENT);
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

static bool fits(double bytes, uint64_t used_bytes, uint64_t capacity_bytes)
{
    return 100 * (bytes + (double)used_bytes) <= FULL_PERCENT_MAX * (double)capacity_bytes;
}

static bool refuse_room(struct map_edit *edit, unsigned position, bool is_new)
{
    return map_edit_refuse(edit, "%s the room: %s would be more than %d %% full",
                           is_new ? "the new disk lacks" : "the other hosts lack", edit->map->hosts[position].id.text,
                           FULL_PERCENT_MAX);
}

static bool has_room(const struct cluster_view *view, const struct awaited_hosts *awaited, struct map_edit *edit)
{
    const struct map *edited = edit->map;
    double bytes[HOST_COUNT_MAX] = {0};
    for (const struct map_pool *pool = edited->pools; pool < edited->pools + edited->pool_count; pool++)
        if (map_pool_is_chosen(pool, NULL))
            add_arrivals(view, edit, pool, bytes);
    for (unsigned i = 0; i < edit->before->host_count; i++) {
        const struct host_asked *host = asked_at(view, i);
        if (bytes[i] > 0 && host_set_has(&edit->down, i))
            return map_edit_refuse(edit, "%s would get slots, but %s", edited->hosts[i].id.text,
                                   has_lost_files(view, i) ? "has lost its files" : "does not serve");
        if (bytes[i] > 0 && !fits(bytes[i], host->status.used_bytes.value, host_capacity_bytes(host)))
            return refuse_room(edit, i, state_at(view, i) == MEMBER_SILENT);
    }
    for (unsigned i = 0; awaited && i < awaited->count; i++) {
        const struct awaited_host *host = &awaited->at[i];
        const int position = map_host_index(edited, &host->record.host.id);
        if (position >= edit->before->host_count && !fits(bytes[position], host->used_bytes, host->capacity_bytes))
            return refuse_room(edit, (unsigned)position, true);
    }
    return true;
}

/* The map counts, too: hosts that are down get no copy of it, so its copies may crowd while the slots do not. */
static bool keeps_tolerance(struct map_edit *edit)
{
    const struct map *edited = edit->map;
    char why[DOMAINS_WHY_BYTES];
    for (const struct map_pool *pool = edited->pools; pool < edited->pools + edited->pool_count; pool++)
        if (pool->state == POOL_READY && domains_become_fatal(edit->before, edited, pool, why) &&
            !PLANTED(PLANT_REBUILD_IGNORES_DOMAINS))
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

static bool add_returned(const struct cluster_view *view, const struct awaited_host *awaited, struct map_edit *edit)
{
    struct map_host host = awaited->record.host;
    host.incarnation = awaited->incarnation;
    host_name_machine(&host, &view->settings);
    host_take_machine_of_mates(&host, host.address, view->shards.map);
    host_take_rack_of_machine(&host, view->shards.map);
    if (!map_edit_add_host(edit, &host))
        return false;
    map_edit_note_machine(edit, &host, &view->settings);
    map_edit_rejoin_pools(edit, &awaited->record);
    return true;
}

/* What one edit does. */
struct remedy {
    struct host_set removed;
    struct host_set renewed; /* in place */
    const struct awaited_hosts *awaited;
    struct host_set returned; /* by their positions in `awaited` */
};

/* False: `edit->why` has the obstacle. */
static bool make_edit(const struct cluster_view *view, const struct remedy *remedy, struct map_edit *edit)
{
    const struct map *map = view->shards.map;
    if (map->is_paused)
        return map_edit_refuse(edit, "changes are paused; run: areg-reconfig resume");
    for (unsigned i = 0; i < map->host_count; i++) {
        char why[OBSTACLE_TEXT_BYTES];
        if (host_set_has(&remedy->renewed, i)) {
            if (!renew_host(view, i, edit))
                return false;
            continue;
        }
        if (host_is_obstacle(map, i, view, why) || has_lost_files(view, i))
            host_set_add(&edit->down, i);
        if (host_set_has(&remedy->removed, i) && !map_edit_remove_host(edit, &map->hosts[i].id))
            return false;
    }
    for (unsigned i = 0; remedy->awaited && i < remedy->awaited->count; i++)
        if (host_set_has(&remedy->returned, i) && !add_returned(view, &remedy->awaited->at[i], edit))
            return false;
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shard->has_current && !shard->has_pending)
            map_edit_leave_in_place(edit, &shard->current);
    return map_edit_finish(edit) && keeps_tolerance(edit) && has_room(view, remedy->awaited, edit);
}

/* ---------------------------------------------------------------- the outlook */

/* False: `why` has the obstacle. */
static bool can_edit(const struct cluster_view *view, struct remedy remedy, char why[REBUILD_WHY_BYTES])
{
    struct map_edit edit;
    const bool is_made = map_edit_begin(&edit, view->shards.map) && make_edit(view, &remedy, &edit);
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
    if (!can_edit(view, (struct remedy){.removed = lost}, why))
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
        can_edit(view, (struct remedy){.removed = removable}, outlook.obstacle);
    if (outlook.empty_count > 0 && !must_stay_empty(view, &outlook))
        can_edit(view, (struct remedy){.renewed = outlook.empty}, outlook.empty_obstacle);
    return outlook;
}

void rebuild_check_return(const struct cluster_view *view, const struct awaited_hosts *awaited,
                          char obstacle[REBUILD_WHY_BYTES])
{
    struct remedy remedy = {.awaited = awaited};
    obstacle[0] = 0;
    for (unsigned i = 0; i < awaited->count; i++)
        if (awaited->at[i].state == AWAITED_NEW)
            host_set_add(&remedy.returned, i);
    if (!is_none(remedy.returned) && !is_outage(view, obstacle))
        can_edit(view, remedy, obstacle);
}

uint64_t rebuild_last_ns(const struct map *map)
{
    return map && strcmp(map->author, REBUILD_AUTHOR) == 0 ? map->time_ns : 0;
}

uint64_t rebuild_unrecorded_ns(const struct cluster_view *view)
{
    const struct map *map = view->shards.map;
    struct removed_host record;
    char word[HOST_ID_BYTES_MAX + sizeof " @"];
    for (size_t offset = 0; rebuild_last_ns(map) > 0 && removed_host_next(&view->settings, map, &offset, &record);) {
        snprintf(word, sizeof word, " %s@", record.host.id.text);
        if (strstr(map->reason, word))
            return 0;
    }
    return rebuild_last_ns(map);
}

uint64_t rebuild_alert_ns(const struct cluster_view *view)
{
    struct removed_host record;
    uint64_t latest_ns = rebuild_unrecorded_ns(view);
    for (size_t offset = 0; awaited_hosts_next(view, &offset, &record);)
        latest_ns = u64_max(latest_ns, record.time_ns);
    return latest_ns;
}

/* ---------------------------------------------------------------- the hosts' rounds */

bool rebuild_is_duty_of(const struct map *map, const struct host_id *id)
{
    const int position = map_host_index(map, id);
    return map_rebuild_after_s(map) > 0 && position >= 0 &&
           map_pool_slot_count(map_pool_of_shard(map, MAP_SHARD), (unsigned)position) > 0;
}

struct step {
    struct inquiry *inquiry;
    struct rebuild_round round;
    struct rebuild_due due;
    char *news;
};

/* False: there is no room for it, and for the count of the others. */
static bool name_host(char reason[REASON_BYTES_MAX + 1], const struct map_host *host)
{
    if (strlen(reason) + strlen(host->id.text) + strlen(host->address) + sizeof " @ and 256 more" >
        REASON_BYTES_MAX + 1)
        return false;
    text_append(reason, REASON_BYTES_MAX + 1, " %s@%s", host->id.text, host->address);
    return true;
}

static void sign(const struct step *step, const struct remedy *remedy, struct map *edited)
{
    const struct rebuild_round *round = &step->round;
    const char *author = REBUILD_AUTHOR;
    const char *cause = is_none(common(remedy->removed, round->failed)) ? "down" : "failed";
    const char *action = "removed";
    uint32_t after_s = round->after_s;
    if (!is_none(remedy->renewed)) {
        author = REBUILD_IN_PLACE_AUTHOR;
        cause = "without its data";
        action = "rebuilt in place";
    } else if (!is_none(remedy->returned)) {
        author = REBUILD_RETURN_AUTHOR;
        cause = "on a new disk";
        action = "added again";
    } else {
        cause = is_none(step->due.flapping) ? cause : "restarting";
        after_s =
            memcmp(&step->due.dark, &remedy->removed, sizeof remedy->removed) == 0 ? round->machine_after_s : after_s;
    }
    char time[UNITS_TEXT_BYTES];
    edited->time_ns = port_wall_ns(step->inquiry->port);
    snprintf(edited->author, sizeof edited->author, "%s", author);
    snprintf(edited->reason, sizeof edited->reason, "%s for %s, and %s:", cause, units_print_age(after_s, time),
             action);
    const struct host_set named = either(remedy->removed, remedy->renewed);
    unsigned left_count = 0;
    for (unsigned i = 0; i < edited->host_count; i++)
        left_count += host_set_has(&named, i) && !name_host(edited->reason, &edited->hosts[i]);
    for (unsigned i = 0; i < round->awaited->count; i++)
        left_count +=
            host_set_has(&remedy->returned, i) && !name_host(edited->reason, &round->awaited->at[i].record.host);
    if (left_count > 0)
        text_append(edited->reason, sizeof edited->reason, " and %u more", left_count);
}

static enum areg_error put_changes(struct cluster_settings *settings, const void *arg)
{
    const struct map_edit *edit = arg;
    const struct host_removal removal = {edit->before, edit->removed, edit->map->time_ns, .is_automatic = true};
    const enum areg_error error = map_edit_put_machines(edit, settings);
    return error ? error : removed_hosts_put(settings, &removal);
}

/* Without a map's edit, it only drops the records of the hosts that are back in `map`. */
static enum areg_error edit_settings(const struct step *step, const struct map *map, const struct map_edit *edit)
{
    const struct settings_register to = inquiry_settings_register(step->inquiry, map);
    return settings_register_edit(
        &to, &(struct settings_edit){.change = edit ? put_changes : NULL, .arg = edit, .author = REBUILD_AUTHOR});
}

/* Several hosts may try this at once. The write of the map is conditional, so only one of them succeeds. */
static void write_edit(const struct step *step, const struct map_edit *edit)
{
    const enum areg_error error =
        is_none(either(edit->removed, edit->renamed)) ? AREG_OK : edit_settings(step, edit->before, edit);
    if (error && !removed_hosts_cannot_be_stored(error)) {
        snprintf(step->news, REBUILD_WHY_BYTES, "no automatic rebuild yet: cannot write the cluster's settings: %s",
                 error_sentence(error));
        return;
    }
    const struct map_job_options options = {MAP_WRITE, .base = step->round.view->shards.map, .edited = edit->map};
    struct map_job *job = NULL;
    const bool is_written = port_run_map_job(step->inquiry->port, &options, &job) == AREG_OK;
    if (is_written)
        snprintf(step->news, REBUILD_WHY_BYTES, "automatic rebuild: %s", edit->map->reason);
    if (is_written && job && edit->map->host_count > edit->before->host_count)
        edit_settings(step, map_job_result(job)->map, NULL); /* After a failure, any later edit does it. */
    map_job_destroy(job, NULL, 0);
}

/* Returns whether there was an edit to write. */
static bool carry_out(const struct step *step, struct remedy remedy)
{
    struct map_edit edit;
    if (is_none(either(either(remedy.removed, remedy.renewed), remedy.returned)))
        return false;
    const bool has_begun = map_edit_begin(&edit, step->round.view->shards.map);
    if (has_begun)
        sign(step, &remedy, edit.map);
    const bool is_made = has_begun && make_edit(step->round.view, &remedy, &edit);
    if (is_made) {
        step->news[0] = 0;
        write_edit(step, &edit);
    } else {
        snprintf(step->news, REBUILD_WHY_BYTES, "no automatic rebuild: %.480s", edit.why);
    }
    map_edit_fini(&edit);
    return is_made;
}

void rebuild_step(struct rebuild_watch *watch, struct inquiry *inquiry, const struct cluster_view *view,
                  char news[REBUILD_WHY_BYTES])
{
    struct rebuild_outlook outlook = sort_hosts(view);
    struct awaited_hosts awaited;
    news[0] = 0;
    /* After an outage or a failed round, each host gets its whole time again. This host may have been cut off. */
    if (outlook.after_s == 0 || (is_outage(view, outlook.obstacle) && !PLANTED(PLANT_REBUILD_IN_OUTAGE)) ||
        view->lacks_settings || awaited_hosts_ask(inquiry, view, &awaited) != AREG_OK) {
        watch->count = 0;
        return;
    }
    struct step step = {inquiry,
                        {view, &awaited, port_now_ns(inquiry->port), outlook.after_s, outlook.machine_after_s,
                         .down = outlook.down, .failed = outlook.failed},
                        .news = news};
    /* So does an empty host after its wait: an admin may be mounting one disk after the other. */
    if (outlook.empty_count > 0 && (!must_stay_empty(view, &outlook) || PLANTED(PLANT_REBUILD_ALL_EMPTY)))
        step.round.empty = outlook.empty;
    step.due = rebuild_watch_note(watch, &step.round);
    /* New disks go first, because a removal may need their room. */
    if (!carry_out(&step, (struct remedy){.renewed = step.due.empty}) &&
        !carry_out(&step, (struct remedy){.awaited = &awaited, .returned = step.due.returned}))
        carry_out(&step, (struct remedy){.removed = step.due.lost});
}
