#include "reconfig/cli/print/rebuild_text.h"

#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/os/clock.h"
#include "core/text/escape.h"
#include "core/text/units.h"
#include "reconfig/health/rebuild.h"

static void print_last(FILE *to, const struct map *map)
{
    char age[UNITS_TEXT_BYTES];
    const uint64_t now_ns = clock_wall_ns();
    fprintf(to, "note: automatic rebuild %s ago: ",
            units_print_age((now_ns - u64_min(now_ns, map->time_ns)) / SECOND, age));
    escape_print_message(to, map->reason);
    fputs("\n  when such a host is repaired, add it with these words: areg-reconfig host add HOST@ADDRESS\n", to);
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

void rebuild_print(FILE *to, const struct cluster_view *view)
{
    const struct rebuild_outlook outlook = rebuild_outlook_of(view);
    if (outlook.after_s > 0)
        print_outlook(to, view, &outlook);
    if (rebuild_last_ns(view->shards.map) > 0)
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

void rebuild_print_json(struct json_writer *json, const char *name, const struct cluster_view *view)
{
    const struct map *map = view->shards.map;
    const struct rebuild_outlook outlook = rebuild_outlook_of(view);
    json_begin_object(json, name);
    json_uint(json, "after_s", outlook.after_s);
    print_hosts_json(json, "down", map, &outlook.down);
    print_hosts_json(json, "failed", map, &outlook.failed);
    json_text(json, "obstacle", outlook.obstacle);
    print_hosts_json(json, "empty", map, &outlook.empty);
    json_text(json, "empty_obstacle", outlook.empty_obstacle);
    print_hosts_json(json, "spared", map, &outlook.spared);
    json_text(json, "limit", outlook.limit);
    json_text(json, "last", rebuild_last_ns(map) > 0 ? map->reason : "");
    json_end_object(json);
}
