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
    fputs("\n  when such a host runs again, add it with these words: areg-reconfig host add HOST@ADDRESS\n", to);
}

void rebuild_print(FILE *to, const struct cluster_view *view)
{
    const struct map *map = view->shards.map;
    const struct rebuild_outlook outlook = rebuild_outlook_of(view);
    char time[UNITS_TEXT_BYTES];
    if (outlook.after_s > 0) {
        fprintf(to, "automatic rebuild: on, after %s", units_print_age(outlook.after_s, time));
        fputs(outlook.down_count == 0 ? "" : outlook.obstacle[0] ? "; but not for" : "; it will remove", to);
        for (unsigned i = 0; i < map->host_count; i++)
            if (host_set_has(&outlook.down, i))
                fprintf(to, " %s", map->hosts[i].id.text);
        fprintf(to, "%s%s\n", outlook.obstacle[0] ? ": " : "", outlook.obstacle);
    }
    if (rebuild_last_ns(map) > 0)
        print_last(to, map);
}

void rebuild_print_json(struct json_writer *json, const char *name, const struct cluster_view *view)
{
    const struct map *map = view->shards.map;
    const struct rebuild_outlook outlook = rebuild_outlook_of(view);
    json_begin_object(json, name);
    json_uint(json, "after_s", outlook.after_s);
    json_begin_array(json, "down");
    for (unsigned i = 0; i < map->host_count; i++)
        if (host_set_has(&outlook.down, i))
            json_string(json, NULL, map->hosts[i].id.text);
    json_end_array(json);
    json_text(json, "obstacle", outlook.obstacle);
    json_text(json, "last", rebuild_last_ns(map) > 0 ? map->reason : "");
    json_end_object(json);
}
