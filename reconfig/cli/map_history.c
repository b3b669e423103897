#include "reconfig/cli/map_history.h"

#include "core/text/json.h"
#include "reconfig/cli/map_access.h"
#include "reconfig/cli/map_print.h"
#include "reconfig/cli/print.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* `before` is NULL for the oldest map. */
static void print_changes(const struct map *before, const struct map *map)
{
    if (!before)
        printf("%u hosts, %u pool%s", map->host_count, map->pool_count - 1, map->pool_count == 2 ? "" : "s");
    else if (map_print_changes(stdout, before, map, "; ") == 0)
        fputs("places shards anew", stdout);
}

/* A map that only continues an edit, or sets its pace, has that edit's time, author and reason. */
static void print_text_row(const struct map *before, const struct map *map)
{
    char time[TIME_TEXT_BYTES];
    const bool is_signed = !before || before->time_ns != map->time_ns;
    printf("map %-4" PRIu64 " %-20s  ", map->serial, is_signed ? print_time(map->time_ns, time) : "");
    print_changes(before, map);
    if (is_signed) {
        fputs("; by ", stdout);
        print_text(stdout, map->author);
        fputs(map->reason[0] ? ": " : "", stdout);
        print_text(stdout, map->reason);
    }
    putchar('\n');
}

/* The changes consist of ids, addresses, names and numbers, which need no escapes. */
static void print_json_row(const struct map *before, const struct map *map)
{
    char time[TIME_TEXT_BYTES];
    printf("%s{\"serial\":%" PRIu64 ",\"time\":\"%s\",", before ? "," : "", map->serial,
           print_time(map->time_ns, time));
    json_print_member(stdout, "author", map->author, strlen(map->author));
    putchar(',');
    json_print_member(stdout, "reason", map->reason, strlen(map->reason));
    fputs(",\"changes\":\"", stdout);
    print_changes(before, map);
    fputs("\"}", stdout);
}

enum exit_code map_history_print(const struct admin *admin)
{
    const bool is_json = admin->call->flags.json;
    struct map_outcome read = map_access(admin, (struct map_job_options){.goal = MAP_READ});
    const uint64_t last = read.error ? 0 : read.map->serial;
    struct map *before = NULL;
    map_unref(read.map);
    fputs(is_json ? "\"maps\":[" : "", stdout);
    for (uint64_t serial = last > HISTORY_COUNT_MAX ? last - HISTORY_COUNT_MAX + 1 : 1;
         serial <= last && (!read.error || read.error == AREG_ENOTFOUND); serial++) {
        read = map_access(admin, (struct map_job_options){.goal = MAP_READ_EARLIER, .serial = serial});
        if (read.error || !map_is_founded(read.map)) {
            map_unref(read.map);
            continue;
        }
        (is_json ? print_json_row : print_text_row)(before, read.map);
        map_unref(before);
        before = read.map;
    }
    map_unref(before);
    fputs(is_json ? "]}\n" : "", stdout);
    if (!read.error || read.error == AREG_ENOTFOUND)
        return EXIT_CODE_OK;
    call_warn(admin->call, "cannot read the maps: %s; for the next step, run: areg-reconfig status", read.detail);
    return exit_code_of(read.error);
}
