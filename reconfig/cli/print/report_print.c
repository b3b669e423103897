#include "reconfig/cli/print/report_print.h"

#include "client/call/object/stored.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "reconfig/cli/print/estimate_print.h"
#include "reconfig/cli/print/map_history_print.h"
#include "reconfig/cli/print/map_print.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/cli/print/proposal_print.h"
#include "reconfig/run/change/verdict.h"

#include <inttypes.h>

void event_print(const struct shard *shard, const char *event, const struct config *config)
{
    printf("%s: pool %s, shard %" PRIu32 ": ", event, shard->pool->name, shard->shard);
    print_config(stdout, config);
    putchar('\n');
}

void pool_result_print(const struct pool_result *result)
{
    fputs(result->finalized_count == result->shard_count ? "finalized: " : "pending: ", stdout);
    if (result->pool->pool.shard_first == MAP_SHARD) {
        puts("the map");
        return;
    }
    map_print_pool(stdout, result->map, result->pool);
    printf("; %u of %u shard%s %s\n", result->finalized_count, result->shard_count, result->shard_count == 1 ? "" : "s",
           result->is_rescue ? "rescued" : "changed");
}

void lost_keys_print(FILE *to, const struct lost_keys *lost, const char *word, const struct map *map)
{
    for (size_t i = 0; i < lost->count; i++) {
        const struct slice name = lost_object(lost->at[i].pool, lost->at[i].key);
        const struct slice shown = name.bytes > 0 ? name : lost->at[i].key;
        const char *part = lost->at[i].key.at[0] == OBJECT_KEY_NAME ? "object " : "a piece of object ";
        fprintf(to, "%s: %s\"", word, name.bytes > 0 ? part : "");
        escape_print_bytes(to, shown.at, shown.bytes);
        fprintf(to, map_is_founded(map) ? "\" in pool %s\n" : "\"\n", lost->at[i].pool->name);
    }
}

void report_print(const struct report *report, const struct map *map)
{
    if (report->settings)
        settings_changes_print(*report->settings);
    lost_keys_print(stdout, &report->lost, "lost", map);
    if (report->discarded_count == 0)
        return;
    fputs("can be decommissioned:", stdout);
    for (unsigned i = 0; i < report->discarded_count; i++)
        printf(" %s", report->discarded[i].text);
    putchar('\n');
}

/* ---------------------------------------------------------------- JSON */

static void print_run_json(struct json_writer *json, const struct run *run)
{
    json_begin_object(json, NULL);
    json_uint(json, "shard", run->shard->shard);
    json_string(json, "pool", run->shard->pool->name);
    json_string(json, "outcome", verdict_of(run).outcome);
    json_string(json, "error", run->error ? areg_error_name(run->error) : NULL);
    json_text(json, "detail", run->detail);
    if (run->rescue)
        json_bool(json, "forced", run->is_forced);
    json_uint(json, "registers", run->progress.register_count);
    json_uint(json, "bytes", run->progress.bytes);
    print_config_json(json, "config", run->shard->has_current ? &run->shard->current : NULL);
    json_end_object(json);
}

static void print_results_json(struct json_writer *json, const struct runs *runs, const struct lost_keys *lost)
{
    json_begin_array(json, "results");
    for (unsigned i = 0; i < runs->count; i++)
        print_run_json(json, &runs->at[i]);
    json_end_array(json);
    if (runs->recreated_count > 0) {
        json_begin_array(json, "recreated");
        for (unsigned i = 0; i < runs->recreated_count; i++)
            json_uint(json, NULL, runs->recreated[i]);
        json_end_array(json);
    }
    if (runs->deleted) {
        lost_keys_print_json(json, "deleted", runs->deleted);
        json_bool(json, "more_deleted", runs->deleted->has_more);
    }
    lost_keys_print_json(json, "lost", lost);
    json_bool(json, "more_lost", lost->has_more);
}

void report_print_json(const struct report *report, const struct call *call)
{
    struct json_writer json = json_begin_document(stdout);
    if (report->proposal)
        proposal_print_json(&json, report->proposal);
    if (report->estimate)
        change_estimate_print_json(&json, report->estimate, call);
    if (report->outcome)
        json_string(&json, "outcome", report->outcome);
    if (report->settings)
        settings_changes_print_json(&json, "settings", *report->settings);
    if (report->runs) {
        print_results_json(&json, report->runs, &report->lost);
    } else {
        json_begin_array(&json, "results");
        json_end_array(&json);
    }
    json_begin_array(&json, "discard");
    for (unsigned i = 0; i < report->discarded_count; i++)
        json_string(&json, NULL, report->discarded[i].text);
    json_end_array(&json);
    json_end_document(&json);
}
