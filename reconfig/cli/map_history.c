#include "reconfig/cli/map_history.h"

#include "core/text/json.h"
#include "reconfig/cli/print/map_print.h"
#include "reconfig/cli/print/print.h"

#include <inttypes.h>
#include <string.h>

/* Each read gives the map that is kept in the place of a serial number. After a gap, that may be a much older one. */
void map_history_read(const struct admin *admin, struct map_history *history)
{
    struct map_outcome *read = &history->last;
    history->count = 0;
    *read = map_access(admin, (struct map_job_options){.goal = MAP_READ});
    const uint64_t present = read->error ? 0 : read->map->serial;
    for (uint64_t age = 1;; age++) {
        if (!read->error && map_is_founded(read->map)) {
            unsigned place = history->count++;
            for (; place > 0 && history->at[place - 1]->serial < read->map->serial; place--)
                history->at[place] = history->at[place - 1];
            history->at[place] = map_ref(read->map);
        }
        map_unref(read->map);
        read->error = read->error == AREG_ENOTFOUND ? AREG_OK : read->error;
        if (read->error || age >= present || age == MAP_EARLIER_COUNT)
            return;
        *read = map_access(admin, (struct map_job_options){.goal = MAP_READ_EARLIER, .serial = present - age});
    }
}

void map_history_fini(struct map_history *history)
{
    while (history->count > 0)
        map_unref(history->at[--history->count]);
}

/* `before` is NULL for the oldest map. */
static void print_changes(const struct map *before, const struct map *map)
{
    if (!before)
        printf("%u hosts, %u pool%s", map->host_count, map->pool_count - 1, map->pool_count == 2 ? "" : "s");
    else if (map_print_changes(stdout, before, map, "; ") == 0)
        fputs(before->time_ns == map->time_ns ? "restores the map" : "places shards anew", stdout);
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
    struct map_history history;
    map_history_read(admin, &history);
    fputs(is_json ? "\"maps\":[" : "", stdout);
    for (unsigned i = history.count; i-- > 0;)
        (is_json ? print_json_row : print_text_row)(i + 1 < history.count ? history.at[i + 1] : NULL, history.at[i]);
    fputs(is_json ? "]}\n" : "", stdout);
    map_history_fini(&history);
    if (history.last.error)
        call_warn(admin->call, "cannot read the maps: %s; for the next step, run: areg-reconfig status",
                  history.last.detail);
    return exit_code_of(history.last.error);
}
