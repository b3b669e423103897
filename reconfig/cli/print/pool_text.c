#include "reconfig/cli/print/pool_text.h"

#include "core/cluster/domains.h"
#include "core/cluster/map_pools.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "reconfig/cli/print/health_text.h"
#include "reconfig/cli/print/map_print.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/cli/print/tombstone_text.h"
#include "reconfig/health/balance.h"
#include "reconfig/health/summary.h"
#include "reconfig/placement/map_edit.h"

#include <inttypes.h>
#include <string.h>

/* A run is a range of shards that would be printed alike. A pool shows this many. */
enum { SHOWN_RUN_COUNT_MAX = 3 };
enum { OBSTACLE_BYTES_MAX = 1024 };

static const char *plural(unsigned count)
{
    return count == 1 ? "" : "s";
}

static struct shard_health health_of(const struct cluster_view *view, const struct shard *shard)
{
    return shard_health(shard, view->hosts, view->host_count, NULL, 0);
}

/* ---------------------------------------------------------------- shards */

static bool are_members_alike(struct config_health a, struct config_health b)
{
    return a.up.bits == b.up.bits && a.lacking.bits == b.lacking.bits && a.silent.bits == b.silent.bits &&
           a.flawed.bits == b.flawed.bits && a.losing.bits == b.losing.bits && a.moved.bits == b.moved.bits;
}

/* Whether two shards of a pool would be printed alike, apart from their numbers. */
static bool reads_the_same(const struct cluster_view *view, const struct shard *a, const struct shard *b)
{
    if (a->has_current != b->has_current || a->has_pending || b->has_pending || a->error != b->error ||
        strcmp(a->detail, b->detail) != 0)
        return false;
    return configs_are_alike(&a->current, &b->current) &&
           are_members_alike(health_of(view, a).current, health_of(view, b).current) &&
           health_of(view, a).unaware.bits == health_of(view, b).unaware.bits;
}

/* The end of the run that begins with `first`. */
static const struct shard *run_end(const struct cluster_view *view, const struct shard *first, const struct shard *end)
{
    const struct shard *next = first + 1;
    while (next < end && reads_the_same(view, first, next))
        next++;
    return next;
}

static void print_pending(FILE *to, const struct next_step *next, const struct shard *shard, enum change_state change)
{
    const bool is_resume_next = next->first.remedy.step == REMEDY_RESUME;
    fputs("  pending: ", to);
    print_config(to, &shard->pending);
    if (!is_resume_next && (change == CHANGE_IDLE || change == CHANGE_PAUSED))
        fputs(change == CHANGE_IDLE ? "; no host is moving registers\n" : "; paused\n", to);
    else
        fprintf(to, "; %s\n", findings_change_sentence(change));
}

/* With an `indent`, the run stands below the line of its pool. Without one, it names the pool itself. */
static void print_run(FILE *to, const struct next_step *next, const struct shard *shard, const struct shard *end,
                      const char *indent)
{
    const struct shard_health health = health_of(next->view, shard);
    if (!indent[0])
        print_shard_range(to, shard->pool->name, shard->shard, end[-1].shard);
    else if (end - shard > 1)
        fprintf(to, "%sshards %" PRIu32 "..%" PRIu32, indent, shard->shard, end[-1].shard);
    else
        fprintf(to, "%sshard %" PRIu32, indent, shard->shard);
    if (!shard->has_current) {
        fprintf(to, ": unavailable: %s\n", shard->detail[0] ? shard->detail : areg_strerror(shard->error));
        return;
    }
    fputs(": ", to);
    print_config(to, &shard->current);
    fprintf(to, ", delta %u\n%s  ", shard->current.delta, indent);
    findings_print_shard(to, shard, &health);
    fputc('\n', to);
    if (!shard->has_pending)
        return;
    fputs(indent, to);
    print_pending(to, next, shard, health.change);
}

static void print_runs(FILE *to, const struct next_step *next, const struct shard *first, const char *indent)
{
    const struct shard *const end = first + first->pool->shard_count;
    for (const struct shard *shard = first, *after; shard < end; shard = after) {
        after = run_end(next->view, shard, end);
        print_run(to, next, shard, after, indent);
    }
}

static bool has_few_runs(const struct cluster_view *view, const struct shard *first)
{
    const struct shard *const end = first + first->pool->shard_count;
    for (unsigned i = 0; i < SHOWN_RUN_COUNT_MAX && first < end; i++)
        first = run_end(view, first, end);
    return first == end;
}

static void print_worst_runs(FILE *to, const struct next_step *next, const struct shard *first,
                             const struct pool_summary *summary)
{
    const struct shard *const end = first + first->pool->shard_count;
    unsigned left_count = first->pool->shard_count - summary->health_counts[HEALTH_GOOD];
    unsigned run_count = 0;
    for (enum health health = summary->health; health > HEALTH_GOOD; health--)
        for (const struct shard *shard = first, *after; shard < end && run_count < SHOWN_RUN_COUNT_MAX; shard = after) {
            after = run_end(next->view, shard, end);
            if (health_of(next->view, shard).health != health)
                continue;
            print_run(to, next, shard, after, "  ");
            run_count++;
            left_count -= (unsigned)(after - shard) < left_count ? (unsigned)(after - shard) : left_count;
        }
    if (left_count > 0)
        fprintf(to, "  %u more shard%s not healthy; to see all, add --verbose\n", left_count,
                left_count == 1 ? " is" : "s are");
}

/* ---------------------------------------------------------------- pools */

static unsigned count_hosts(const struct cluster_view *view, const struct shard *first)
{
    unsigned count = 0;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        const struct shard *shard = shards_next_of(&view->shards, first > view->shards.at ? first - 1 : NULL, host);
        count += shard && shard->pool == first->pool;
    }
    return count;
}

/* What the map wants. Until the founding, it has only the code of the cluster file. */
static struct pool present_pool(const struct cluster_view *view, const struct shard *first)
{
    struct pool pool = *first->pool;
    if (!shards_founded_map(&view->shards) && first->has_current) {
        pool.code = first->current.code;
        pool.kind = first->current.kind;
    }
    return pool;
}

static void print_pool(FILE *to, const struct cluster_view *view, const struct shard *first,
                       const struct pool_summary *summary)
{
    const struct pool pool = present_pool(view, first);
    const unsigned host_count = count_hosts(view, first);
    const int spare_count =
        summary->read_spare_count < summary->write_spare_count ? summary->read_spare_count : summary->write_spare_count;
    const char *word = health_word(summary->health, summary->is_only_full);
    char code[CODE_TEXT_BYTES];
    code_print(pool.code, code);
    if (first->shard == MAP_SHARD)
        fprintf(to, "map %" PRIu64 ": %s, %s", view->shards.map->serial, word, code);
    else
        fprintf(to, "pool %s: %s, %s%s%s, %u shard%s", pool.name, word, code, pool.kind == POOL_PLAIN ? "" : ", ",
                pool.kind == POOL_PLAIN ? "" : pool_kind_name(pool.kind), pool.shard_count, plural(pool.shard_count));
    if (host_count > 0) /* Otherwise no configuration could be read. */
        fprintf(to, " on %u host%s", host_count, plural(host_count));
    if (spare_count >= 0)
        fprintf(to, ", tolerates the loss of %d more", spare_count);
    const char *rack = shards_fatal_rack(&view->shards, first->pool);
    const int machine_count = summary->machines.spare_count;
    if (summary->machines.is_shared && machine_count > 0)
        fprintf(to, ", or of %d machine%s", machine_count, plural((unsigned)machine_count));
    if (spare_count > 0 && rack)
        fprintf(to, ", but not of rack %s", rack);
    else if (spare_count > 0 && machine_count == 0)
        fputs(", but not of a whole machine", to);
    if (summary->health == HEALTH_STOPPED && pool.shard_count > 1)
        fprintf(to, "; %s shards: %u", word, summary->health_counts[HEALTH_STOPPED]);
    fputc('\n', to);
}

static const char *print_estimate(double bytes, char text[UNITS_TEXT_BYTES])
{
    return units_print_bytes(bytes < (double)INT64_MAX ? (uint64_t)(bytes + 0.5) : INT64_MAX, text);
}

static void print_usage(FILE *to, const struct pool_summary *summary)
{
    const struct usage *usage = &summary->usage;
    char values[UNITS_TEXT_BYTES];
    char fragments[UNITS_TEXT_BYTES];
    if (usage->key_count >= 0.5 || usage->value_bytes >= 0.5)
        fprintf(to, "  holds: %.0f %s%s, %s; %s on all hosts\n", usage->key_count,
                summary->pool.kind == POOL_OBJECTS ? "object" : "key",
                usage->key_count >= 0.5 && usage->key_count < 1.5 ? "" : "s",
                print_estimate(usage->value_bytes, values), print_estimate(usage->fragment_bytes, fragments));
}

static void print_garbage(FILE *to, const struct pool_summary *summary)
{
    const struct garbage *garbage = &summary->garbage;
    char bytes[UNITS_TEXT_BYTES];
    if (garbage->is_known)
        fprintf(to, "  garbage: %s; open uploads: %.0f\n", print_estimate(garbage->bytes, bytes),
                garbage->upload_count);
    if (garbage->is_held)
        fprintf(to,
                "  warning: collection is on hold since a rescue or a restore; when the recovery is complete, run: "
                "areg collect --pool %s\n",
                summary->pool.name);
}

static void print_creation(FILE *to, const struct map *map, const struct map_pool *pool)
{
    char code[CODE_TEXT_BYTES];
    fprintf(to,
            "pool %s: being created; if that was interrupted, repeat: areg-reconfig pool create %s --code %s --shards "
            "%u --%s",
            pool->pool.name, pool->pool.name, code_print(pool->pool.code, code), pool->pool.shard_count,
            pool_kind_name(pool->pool.kind));
    for (unsigned i = 0, count = 0; !pool->is_on_all && i < map->host_count; i++)
        if (map_pool_may_use(map, pool, i))
            fprintf(to, "%s%s", count++ ? "," : " --on ", map->hosts[i].id.text);
    fputs(code_tolerance(pool->pool.code) == 0 ? " --force\n" : "\n", to);
}

static void print_unready_pools(FILE *to, const struct map *map)
{
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (pool->state == POOL_CREATING)
            print_creation(to, map, pool);
        else if (pool->state == POOL_DELETING)
            fprintf(to, "pool %s: being deleted; its name is free when all hosts of the map have stored that\n",
                    pool->pool.name);
}

/* Whether `pool set --on` for `edited` would end a fatal machine of `pool`. Before the founding, racks are ignored. */
static bool would_spread(const struct map *map, const struct map_pool *pool, const struct map_pool *edited,
                         const struct host_id *ids, unsigned id_count)
{
    struct map_edit edit;
    char machine[ADDRESS_BYTES_MAX + 1];
    if (!pool->shards) {
        const struct map_pool on_all = {.is_on_all = true};
        return id_count == 0 &&
               domains_can_be_tolerated(map, DOMAIN_MACHINE, &on_all, pool->pool.code, &(struct host_set){0});
    }
    const bool is_spread =
        map_edit_begin(&edit, map) && map_edit_set_hosts(&edit, edited->pool.name, ids, id_count) &&
        map_edit_finish(&edit) &&
        !domains_fatal_machine(edit.map, map_pool_of_shard(edit.map, pool->pool.shard_first), machine);
    map_edit_fini(&edit);
    return is_spread;
}

/* Any edit also spreads the map's own pool. */
static void print_spreading(FILE *to, const struct map *map, const struct map_pool *pool)
{
    const struct map_pool *edited = pool->pool.shard_first == MAP_SHARD ? map->pools : pool;
    struct host_id ids[HOST_COUNT_MAX];
    unsigned count = 0;
    for (unsigned i = 0; i < map->host_count; i++)
        if (host_set_has(&edited->on, i) && !map->hosts[i].is_leaving)
            ids[count++] = map->hosts[i].id;
    if (count > 0 && !would_spread(map, pool, edited, ids, count))
        count = 0;
    if (count == 0 && !would_spread(map, pool, edited, NULL, 0)) {
        fputs("that takes more machines, racks of more equal size, or a code that tolerates more failures\n", to);
        return;
    }
    fprintf(to, "to spread it, run: areg-reconfig pool set %s --on", edited->pool.name);
    for (unsigned i = 0; i < count; i++)
        fprintf(to, "%s%s", i > 0 ? "," : " ", ids[i].text);
    fputs(count > 0 ? "\n" : " all\n", to);
}

static void print_fatal_machine(FILE *to, const struct map *map, const struct pool_summary *summary)
{
    const struct map_pool *pool = map_pool_of_shard(map, summary->pool.shard_first);
    const bool is_own = summary->pool.shard_first == MAP_SHARD;
    char wanted[ADDRESS_BYTES_MAX + 1];
    if (!summary->machines.fatal[0])
        return;
    fprintf(to, "  warning: the loss of machine %s would stop %s%s; ", summary->machines.fatal,
            is_own ? "the map" : "pool ", is_own ? "" : pool->pool.name);
    if (pool->shards && !domains_fatal_machine(map, pool, wanted))
        fputs("that ends with the rebalancing\n", to);
    else
        print_spreading(to, map, pool);
}

static void print_pool_and_shards(FILE *to, const struct next_step *next, const struct shard *first, bool is_verbose)
{
    const bool is_founded = shards_founded_map(&next->view->shards) != NULL;
    const struct pool_summary summary = pool_summarize(next->view, first);
    if (!is_founded && (is_verbose || has_few_runs(next->view, first))) {
        print_runs(to, next, first, "");
        print_fatal_machine(to, next->view->shards.map, &summary);
        print_usage(to, &summary);
        return;
    }
    const unsigned pending_count = first->pool->shard_count - summary.change_counts[CHANGE_NONE];
    print_pool(to, next->view, first, &summary);
    print_fatal_machine(to, next->view->shards.map, &summary);
    print_usage(to, &summary);
    print_garbage(to, &summary);
    if (is_verbose)
        print_runs(to, next, first, "  ");
    else
        print_worst_runs(to, next, first, &summary);
    if (!is_founded && pending_count > 0)
        fprintf(to, "  pending: a change of %u shard%s\n", pending_count, plural(pending_count));
}

/* Any host may be the one that has to do it. */
static void print_growth(FILE *to, const struct cluster_view *view)
{
    bool can_grow = true;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        can_grow &= !host_is_there(host) || level_has(host->hello.level, FEATURE_GROWS_MAP);
    if (view->shards.map->is_paused)
        fputs("after: areg-reconfig resume\n", to);
    else if (can_grow)
        fputs("when its members and enough other hosts serve\n", to);
    else
        fprintf(to, "when its members and enough other hosts serve, with release %s or later\n",
                level_release_with(FEATURE_GROWS_MAP));
}

void pool_print(FILE *to, const struct next_step *next, const struct shard *first, bool is_verbose)
{
    const struct shards *shards = &next->view->shards;
    if (first->shard != MAP_SHARD) {
        print_pool_and_shards(to, next, first, is_verbose);
        return;
    }
    print_unready_pools(to, shards->map);
    print_pool_and_shards(to, next, first, is_verbose);
    const struct pool *stronger = shards_find_stronger_than_map(shards);
    if (stronger && code_tolerance(stronger->code) <= shard_code_tolerance(first)) {
        fprintf(to, "  warning: the map already tolerates as few failures as pool %s will after its change\n",
                stronger->name);
    } else if (stronger) {
        fprintf(to, "  warning: the map tolerates fewer failures than pool %s; it grows by itself ", stronger->name);
        print_growth(to, next->view);
    }
}

void pools_print(FILE *to, const struct next_step *next, bool is_verbose)
{
    const struct shards *shards = &next->view->shards;
    const struct shard *own = shards_find(shards, MAP_SHARD);
    for (const struct shard *first = shards->at; first < shards->at + shards->count; first += first->pool->shard_count)
        if (first->is_selected && first != own)
            pool_print(to, next, first, is_verbose);
    if (own && own->is_selected)
        pool_print(to, next, own, is_verbose);
}

/* ---------------------------------------------------------------- rebalancing and capacity */

/* The host that rebalances sees obstacles that configurations do not show. */
static void print_obstacles(FILE *to, const struct cluster_view *view)
{
    char why[OBSTACLE_BYTES_MAX];
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (status_copy_text(&host->status.held_up, why, sizeof why)) {
            char *advice = strstr(why, "; for the next step, run: areg-reconfig status");
            if (advice)
                *advice = 0;
            fprintf(to, "warning: the rebalancer on %s is held up: ", host->id.text);
            escape_print_message(to, why);
            fputc('\n', to);
        }
}

void rebalancing_print(FILE *to, const struct cluster_view *view)
{
    const struct map *map = shards_founded_map(&view->shards);
    struct rebalancing work;
    char why[OBSTACLE_TEXT_BYTES];
    char rate[UNITS_TEXT_BYTES];
    if (!map)
        return;
    rebalancing_take(view, &work);
    if (work.moving_count + work.waiting_count > 0)
        fprintf(to, "rebalancing: %u shard%s moving, %u waiting; %s\n", work.moving_count, plural(work.moving_count),
                work.waiting_count, findings_change_sentence(map->is_paused ? CHANGE_PAUSED : CHANGE_MOVING));
    else if (map->is_paused)
        fputs("rebalancing: paused, also for later changes, until: areg-reconfig resume\n", to);
    if (map->bytes_per_s > 0)
        fprintf(to, "rebalancing: at most %s/s for each host, until: areg-reconfig throttle none\n",
                units_print_bytes(map->bytes_per_s, rate));
    for (unsigned i = 0; i < map->host_count; i++)
        if (work.held_counts[i] > 0 && host_is_obstacle(map, i, view, why))
            fprintf(to, "  %u wait%s, because %s\n", work.held_counts[i], work.held_counts[i] == 1 ? "s" : "", why);
    if (work.held_count == 0 && !map->is_paused)
        print_obstacles(to, view);
}

void capacity_print_warning(FILE *to, const struct cluster_view *view)
{
    const struct capacity capacity = capacity_of(view);
    char used[UNITS_TEXT_BYTES];
    char shortfall[UNITS_TEXT_BYTES];
    if (capacity.shortfall_bytes > 0)
        fprintf(to,
                "warning: the loss of %s could not be repaired: it stores %s, and the hosts that would take "
                "its slots lack about %s; add a host, or delete values\n",
                capacity.largest->id.text, units_print_bytes(capacity.largest->status.used_bytes.value, used),
                units_print_bytes(capacity.shortfall_bytes, shortfall));
}

/* ---------------------------------------------------------------- JSON */

static void print_pool_json(struct json_writer *json, const struct cluster_view *view, const struct shard *first)
{
    const struct pool pool = present_pool(view, first);
    const struct pool_summary summary = pool_summarize(view, first);
    char code[CODE_TEXT_BYTES];
    json_begin_object(json, NULL);
    json_string(json, "name", pool.name);
    json_string(json, "code", code_print(pool.code, code));
    json_bool(json, "decided", pool.kind >= POOL_DECIDED);
    json_uint(json, "shards", pool.shard_count);
    json_uint(json, "hosts", count_hosts(view, first));
    json_string(json, "health", health_json_name(summary.health));
    json_int(json, "read_tolerance", summary.read_spare_count);
    json_int(json, "write_tolerance", summary.write_spare_count);
    json_int(json, "machine_tolerance", summary.machines.spare_count);
    json_bool(json, "transactional", pool.kind >= POOL_TRANSACTIONAL);
    tombstones_print_json(json, "tombstones", view, first);
    json_bool(json, "objects", pool.kind == POOL_OBJECTS);
    if (summary.garbage.is_known) {
        json_begin_object(json, "garbage");
        json_fixed(json, "bytes", summary.garbage.bytes, 0);
        json_fixed(json, "uploads", summary.garbage.upload_count, 0);
        json_bool(json, "held", summary.garbage.is_held);
        json_end_object(json);
    } else {
        json_null(json, "garbage");
    }
    if (summary.usage.is_known) {
        json_begin_object(json, "usage");
        json_fixed(json, "keys", summary.usage.key_count, 0);
        json_fixed(json, "value_bytes", summary.usage.value_bytes, 0);
        json_fixed(json, "fragment_bytes", summary.usage.fragment_bytes, 0);
        json_end_object(json);
    } else {
        json_null(json, "usage");
    }
    json_end_object(json);
}

static void print_rebalancing_json(struct json_writer *json, const struct cluster_view *view)
{
    const struct map *map = view->shards.map;
    struct rebalancing work;
    rebalancing_take(view, &work);
    json_begin_object(json, "rebalancing");
    json_uint(json, "moving", work.moving_count);
    json_uint(json, "waiting", work.waiting_count);
    json_uint(json, "held", work.held_count);
    json_bool(json, "paused", map->is_paused);
    json_begin_array(json, "held_by");
    for (unsigned i = 0; i < map->host_count; i++)
        if (work.held_counts[i] > 0)
            json_string(json, NULL, map->hosts[i].id.text);
    json_end_array(json);
    json_end_object(json);
}

static void print_capacity_json(struct json_writer *json, const struct cluster_view *view)
{
    const struct capacity capacity = capacity_of(view);
    json_begin_object(json, "capacity");
    json_uint(json, "used_bytes", capacity.used_bytes);
    json_uint(json, "free_bytes", capacity.free_bytes);
    json_fixed(json, "fullness", capacity.fullness, 3);
    if (capacity.largest) {
        json_string(json, "largest", capacity.largest->id.text);
        json_uint(json, "shortfall_bytes", capacity.shortfall_bytes);
    } else {
        json_null(json, "largest");
        json_null(json, "shortfall_bytes");
    }
    json_end_object(json);
}

void pools_print_json(struct json_writer *json, const struct cluster_view *view)
{
    const struct shard *const end = view->shards.at + view->shards.count;
    json_begin_array(json, "pools");
    for (const struct shard *first = view->shards.at; first < end; first += first->pool->shard_count)
        if (first->is_selected && first->shard != MAP_SHARD)
            print_pool_json(json, view, first);
    json_end_array(json);
    print_rebalancing_json(json, view);
    print_capacity_json(json, view);
}
