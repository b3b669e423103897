#include "reconfig/cli/print/rebuild_text.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/cluster/domains.h"
#include "core/os/clock.h"
#include "core/text/escape.h"
#include "core/text/units.h"
#include "reconfig/health/rebuild.h"

#include <inttypes.h>

static const char *print_age(uint64_t time_ns, char age[UNITS_TEXT_BYTES])
{
    const uint64_t now_ns = clock_wall_ns();
    return units_print_age((now_ns - u64_min(now_ns, time_ns)) / SECOND, age);
}

static void print_last(FILE *to, const struct map *map)
{
    char age[UNITS_TEXT_BYTES];
    fprintf(to, "note: automatic rebuild %s ago: ", print_age(map->time_ns, age));
    escape_print_message(to, map->reason);
    fputs("\n  when such a host is repaired, add it with these words: areg-reconfig host add HOST@ADDRESS\n", to);
}

/* "": the host will be added, or does not run on a new disk. */
static const char *obstacle_of(const struct awaited_host *host, const char *obstacle)
{
    return host->state == AWAITED_HELD ? host->why : host->state == AWAITED_NEW ? obstacle : "";
}

static void print_awaited(FILE *to, const struct awaited_host *awaited, const char *obstacle)
{
    const struct map_host *host = &awaited->record.host;
    char age[UNITS_TEXT_BYTES];
    fprintf(to, "note: the automatic rebuild removed %s %s ago", host->id.text,
            print_age(awaited->record.time_ns, age));
    if (obstacle[0])
        fprintf(to, ", and will not add it again now: %s", obstacle);
    else if (awaited->state == AWAITED_NEW)
        fputs("; it runs on a new disk, and will be added again", to);
    else if (awaited->state == AWAITED_OLD)
        fputs("; it runs with its old directory, and waits for you", to);
    else if (awaited->state == AWAITED_AWAY)
        fputs(", and will add it again if it returns on a new disk", to);
    fputc('\n', to);
    if (obstacle[0] || awaited->state != AWAITED_NEW)
        fprintf(to,
                "  when it is repaired: areg-reconfig host add %s@%s; to give it up: areg-reconfig host remove %s\n",
                host->id.text, host->address, host->id.text);
}

static bool has_shared_machine(const struct map *map)
{
    const struct domains machines = domains_of(map, DOMAIN_MACHINE);
    for (unsigned i = 0; i < map->host_count; i++)
        if (machines.first[i] != i)
            return true;
    return false;
}

static void print_empty(FILE *to, const struct map *map, const struct rebuild_outlook *outlook)
{
    const char *obstacle = outlook->empty_obstacle;
    fputs(obstacle[0] ? "  it will not rebuild" : "  it will rebuild", to);
    for (unsigned i = 0; i < map->host_count; i++)
        if (host_set_has(&outlook->empty, i))
            fprintf(to, " %s", map->hosts[i].id.text);
    fprintf(to, " in place%s%s\n", obstacle[0] ? ": " : "", obstacle);
}

static void print_outlook(FILE *to, const struct cluster_view *view, const struct rebuild_outlook *outlook)
{
    const struct map *map = view->shards.map;
    char time[UNITS_TEXT_BYTES];
    fprintf(to, "automatic rebuild: on, after %s", units_print_age(outlook->after_s, time));
    if (has_shared_machine(map))
        fprintf(to, " (a whole machine: %s)", units_print_age(outlook->machine_after_s, time));
    if (outlook->down_count + outlook->failed_count > 0)
        fputs(outlook->obstacle[0] ? "; but not for" : "; it will remove", to);
    for (unsigned i = 0; i < map->host_count; i++)
        if (host_set_has(&outlook->down, i) || host_set_has(&outlook->failed, i))
            fprintf(to, " %s", map->hosts[i].id.text);
    fprintf(to, "%s%s", outlook->obstacle[0] ? ": " : "", outlook->obstacle);
    fprintf(to, "%s%s\n", outlook->limit[0] ? "; but " : "", outlook->limit);
    if (outlook->empty_count > 0)
        print_empty(to, map, outlook);
    for (unsigned i = 0; i < map->host_count; i++)
        if (host_set_has(&outlook->spared, i))
            fprintf(to, "  it will not remove %s: %s\n", map->hosts[i].id.text, rebuild_why_spared(view, i));
}

void rebuild_print(FILE *to, const struct cluster_view *view, const struct awaited_hosts *awaited)
{
    const struct rebuild_outlook outlook = rebuild_outlook_of(view);
    if (outlook.after_s > 0)
        print_outlook(to, view, &outlook);
    char obstacle[REBUILD_WHY_BYTES];
    rebuild_check_return(view, awaited, obstacle);
    for (const struct awaited_host *host = awaited->at; host < awaited->at + awaited->count; host++)
        print_awaited(to, host, obstacle_of(host, obstacle));
    if (rebuild_unrecorded_ns(view) > 0)
        print_last(to, view->shards.map);
}

static void print_hosts_json(struct json_writer *json, const char *name, const struct map *map,
                             const struct host_set *hosts)
{
    json_begin_array(json, name);
    for (unsigned i = 0; i < map->host_count; i++)
        if (host_set_has(hosts, i))
            json_string(json, NULL, map->hosts[i].id.text);
    json_end_array(json);
}

static void print_awaited_json(struct json_writer *json, const struct cluster_view *view,
                               const struct awaited_hosts *awaited)
{
    static const char *const STATES[] = {[AWAITED_UNASKED] = "unasked",
                                         [AWAITED_AWAY] = "away",
                                         [AWAITED_OLD] = "old_directory",
                                         [AWAITED_HELD] = "held",
                                         [AWAITED_NEW] = "new_disk"};
    char obstacle[REBUILD_WHY_BYTES];
    rebuild_check_return(view, awaited, obstacle);
    json_begin_array(json, "removed");
    for (const struct awaited_host *host = awaited->at; host < awaited->at + awaited->count; host++) {
        json_begin_object(json, NULL);
        json_string(json, "id", host->record.host.id.text);
        json_string(json, "address", host->record.host.address);
        json_string(json, "state", STATES[host->state]);
        json_text(json, "obstacle", obstacle_of(host, obstacle));
        json_end_object(json);
    }
    json_end_array(json);
}

void rebuild_print_json(struct json_writer *json, const char *name, const struct cluster_view *view,
                        const struct awaited_hosts *awaited)
{
    const struct map *map = view->shards.map;
    const struct rebuild_outlook outlook = rebuild_outlook_of(view);
    json_begin_object(json, name);
    json_uint(json, "after_s", outlook.after_s);
    print_hosts_json(json, "down", map, &outlook.down);
    json_uint(json, "machine_after_s", outlook.machine_after_s);
    print_hosts_json(json, "down_with_machine", map, &outlook.dark);
    print_hosts_json(json, "failed", map, &outlook.failed);
    json_text(json, "obstacle", outlook.obstacle);
    print_hosts_json(json, "empty", map, &outlook.empty);
    json_text(json, "empty_obstacle", outlook.empty_obstacle);
    print_hosts_json(json, "spared", map, &outlook.spared);
    json_text(json, "limit", outlook.limit);
    json_text(json, "last", rebuild_last_ns(map) > 0 ? map->reason : "");
    print_awaited_json(json, view, awaited);
    json_end_object(json);
}

void first_map_print(FILE *to, const struct map *map, const struct first_map_delay *delay)
{
    unsigned count = 0;
    for (unsigned i = 0; i < map->host_count; i++)
        if (host_set_has(&delay->missing, i))
            fprintf(to, "%s %s (%s)", count++ == 0 ? "warning: the first map waits for the start of" : ",",
                    map->hosts[i].id.text, map->hosts[i].address);
    if (count == 0)
        return;
    fprintf(to, "; until then, %s\n",
            delay->rebuild_after_s > 0 ? "there is no automatic rebuild" : "the pools are not spread over all hosts");
    if (!delay->can_be_skipped)
        return;
    fputs(count == 1 ? "  start that host, or go on without it:\n" : "  start these hosts, or go on without them:\n",
          to);
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (first_map_spreads(map, pool))
            fprintf(to, "    areg-reconfig pool set %s --on all\n", pool->pool.name);
    if (delay->rebuild_after_s > 0)
        fprintf(to, "    areg-reconfig auto-rebuild %" PRIu64 "s\n", delay->rebuild_after_s);
}

void first_map_print_json(struct json_writer *json, const char *name, const struct map *map,
                          const struct first_map_delay *delay)
{
    print_hosts_json(json, name, map, &delay->missing);
}
