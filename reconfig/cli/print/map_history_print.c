#include "reconfig/cli/print/map_history_print.h"

#include "core/cluster/removed_hosts.h"
#include "core/text/json_writer.h"
#include "reconfig/cli/print/map_print.h"
#include "reconfig/cli/print/print.h"

#include <inttypes.h>
#include <stdlib.h>

/* `before` is NULL for the oldest map. */
static void print_changes(FILE *to, const struct map *before, const struct map *map)
{
    if (!before)
        fprintf(to, "%u hosts, %u pool%s", map->host_count, map->pool_count - 1, map->pool_count == 2 ? "" : "s");
    if (!before || map_print_changes(to, before, map, "; ") > 0)
        return;
    const unsigned copy_count = map_pool_of_shard(map, MAP_SHARD)->pool.code.n;
    if (copy_count != map_pool_of_shard(before, MAP_SHARD)->pool.code.n)
        fprintf(to, "puts the map on %u hosts", copy_count);
    else
        fputs(before->time_ns == map->time_ns ? "restores the map" : "places shards anew", to);
}

/* A map that only continues an edit, or sets its pace, has that edit's time, author and reason. */
static void print_text_row(const struct map *before, const struct map *map)
{
    char time[TIME_TEXT_BYTES];
    const bool is_signed = !before || before->time_ns != map->time_ns;
    printf("map %-4" PRIu64 " %-20s  ", map->serial, is_signed ? print_time(map->time_ns, time) : "");
    print_changes(stdout, before, map);
    if (is_signed) {
        fputs("; by ", stdout);
        print_text(stdout, map->author);
        fputs(map->reason[0] ? ": " : "", stdout);
        print_text(stdout, map->reason);
    }
    putchar('\n');
}

static void print_json_row(struct json_writer *json, const struct map *before, const struct map *map)
{
    char time[TIME_TEXT_BYTES];
    char *changes = NULL;
    size_t changes_bytes;
    FILE *to = open_memstream(&changes, &changes_bytes);
    if (to)
        print_changes(to, before, map);
    const bool has_changes = to && fclose(to) == 0 && changes;
    json_begin_object(json, NULL);
    json_uint(json, "serial", map->serial);
    json_string(json, "time", print_time(map->time_ns, time));
    json_text(json, "author", map->author);
    json_text(json, "reason", map->reason);
    json_string(json, "changes", has_changes ? changes : areg_strerror(AREG_ENOMEM));
    json_end_object(json);
    free(changes);
}

void map_history_print(const struct map_history *history, struct json_writer *json)
{
    if (json)
        json_begin_array(json, "maps");
    for (unsigned i = history->count; i-- > 0;) {
        const struct map *before = i + 1 < history->count ? history->at[i + 1] : NULL;
        if (json)
            print_json_row(json, before, history->at[i]);
        else
            print_text_row(before, history->at[i]);
    }
    if (json)
        json_end_array(json);
}

/* ---------------------------------------------------------------- settings */

/* The records of removed hosts only repeat what the history of the map shows. */
static bool next_shown(struct settings_changes *changes, struct settings_field *field)
{
    while (settings_changes_next(changes, field))
        if (!settings_field_is_removed_host(field))
            return true;
    return false;
}

static bool changes_only_records(struct settings_changes changes)
{
    struct settings_changes all = changes;
    struct settings_field field;
    return settings_changes_next(&all, &field) && !next_shown(&changes, &field);
}

void settings_changes_print(struct settings_changes changes)
{
    char text[SETTINGS_CHANGE_TEXT_BYTES];
    for (struct settings_field field; settings_changes_next(&changes, &field); putchar('\n'))
        print_text(stdout, settings_change_print(&field, text));
}

static void print_settings_text(struct settings_changes changes)
{
    char time[TIME_TEXT_BYTES];
    char text[SETTINGS_CHANGE_TEXT_BYTES];
    printf("settings %-4" PRIu64 " %-20s  ", changes.to->serial, print_time(changes.to->time_ns, time));
    for (struct settings_field field; next_shown(&changes, &field); fputs("; ", stdout))
        print_text(stdout, settings_change_print(&field, text));
    fputs("by ", stdout);
    print_text(stdout, changes.to->author);
    fputs(changes.to->reason[0] ? ": " : "", stdout);
    print_text(stdout, changes.to->reason);
    putchar('\n');
}

void settings_changes_print_json(struct json_writer *json, const char *name, struct settings_changes changes)
{
    json_begin_array(json, name);
    for (struct settings_field field; next_shown(&changes, &field);) {
        json_begin_object(json, NULL);
        json_text(json, "name", field.name);
        if (field.scope == SCOPE_POOL || field.scope == SCOPE_HOST)
            json_text(json, field.scope == SCOPE_POOL ? "pool" : "host", field.owner.name);
        json_text(json, "value", field.value);
        json_end_object(json);
    }
    json_end_array(json);
}

static void print_settings_json(struct json_writer *json, struct settings_changes changes)
{
    char time[TIME_TEXT_BYTES];
    json_begin_object(json, NULL);
    json_uint(json, "serial", changes.to->serial);
    json_string(json, "time", print_time(changes.to->time_ns, time));
    json_text(json, "author", changes.to->author);
    json_text(json, "reason", changes.to->reason);
    settings_changes_print_json(json, "changes", changes);
    json_end_object(json);
}

void settings_history_print(const struct settings_history *history, struct json_writer *json)
{
    static const struct cluster_settings none;
    if (json)
        json_begin_array(json, "settings");
    for (unsigned i = history->count; i-- > 0;) {
        const struct settings_changes changes = {.from = i + 1 < history->count ? &history->at[i + 1] : &none,
                                                 .to = &history->at[i]};
        if (changes.to->serial == 0 || changes_only_records(changes))
            continue;
        if (json)
            print_settings_json(json, changes);
        else
            print_settings_text(changes);
    }
    if (json)
        json_end_array(json);
}
