#include "reconfig/cli/print/pending_print.h"

#include "core/level.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "reconfig/cli/print/map_print.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/cli/print/proposal_print.h"

#include <inttypes.h>

static unsigned count_bits(uint32_t bits)
{
    return voters_count((struct voters){bits});
}

/* ---------------------------------------------------------------- progress as text */

static void print_worker_pace(const struct transfer_progress *progress)
{
    char rate[UNITS_TEXT_BYTES];
    if (progress->is_paused)
        fputs(", paused", stdout);
    if (progress->bytes_per_s > 0)
        printf(", at most %s/s", units_print_bytes(progress->bytes_per_s, rate));
}

void pending_print_transfer(const struct shard *shard, const struct workers *workers)
{
    char bytes[UNITS_TEXT_BYTES];
    printf("%s: ", shard_name(shard).text);
    print_config(stdout, &shard->current);
    fputs(" -> ", stdout);
    print_config(stdout, &shard->pending);
    printf("\n  %u of %d slices, %" PRIu64 " registers, %s over the network\n", count_bits(workers->sum.parts_moved),
           TRANSFER_PART_COUNT, workers->sum.register_count, units_print_bytes(workers->sum.bytes, bytes));
    for (unsigned i = 0; i < workers->count; i++) {
        const struct host_asked *host = &workers->hosts[i];
        const struct transfer_progress *progress = &host->transfer;
        printf("  %s: ", host->id.text);
        if (host->denial) {
            printf("denied: %s\n", denial_sentence(host->denial));
            continue;
        }
        if (!worker_has_told(host)) {
            puts(host->is_too_old ? LEVEL_TOO_OLD_TEXT : host->is_up ? "up, but reports no progress" : "down");
            continue;
        }
        printf("%u of its %u slices, %" PRIu64 " registers, %s", count_bits(progress->parts_moved),
               count_bits(progress->parts_given), progress->register_count, units_print_bytes(progress->bytes, bytes));
        print_worker_pace(progress);
        if (progress->stuck_count > 0)
            printf(", %" PRIu32 " register%s cannot be moved: see its log", progress->stuck_count,
                   progress->stuck_count == 1 ? "" : "s");
        putchar('\n');
    }
}

static void print_pools(const struct follow *follow, const struct call *call)
{
    const struct map *map = follow->map;
    char bytes[UNITS_TEXT_BYTES];
    bool is_idle = follow_is_done(follow);
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++) {
        const struct pool_progress sum = follow_sum_up(follow, pool);
        is_idle &= pool->state == POOL_READY;
        if (pool->state != POOL_READY)
            printf("pool %s: being %s\n", pool->pool.name, pool->state == POOL_DELETING ? "deleted" : "created");
        if (sum.count == 0)
            continue;
        map_print_pool(stdout, map, pool);
        printf("; %u of %u shards left, %u moving, which have sent %s\n", sum.count, pool->pool.shard_count,
               sum.moving_count, units_print_bytes(sum.bytes, bytes));
    }
    for (const struct map_host *host = map->hosts; host < map->hosts + map->host_count; host++)
        if (host->is_leaving)
            printf("%s is leaving, and is still needed\n", host->id.text);
    if (is_idle)
        puts("nothing is pending");
    if (map->bytes_per_s > 0)
        printf("each host transfers at most %s/s\n", units_print_bytes(map->bytes_per_s, bytes));
    for (unsigned i = 0; i < follow->obstacles.count; i++)
        call_print(call, stdout, "held up: %s\n", follow->obstacles.texts[i]);
}

void pending_print(const struct pending_progress *progress, const struct call *call)
{
    if (progress->has_map)
        print_pools(&progress->follow, call);
    else if (progress->transfer_count == 0 && progress->code == EXIT_CODE_OK)
        puts("nothing is pending");
}

/* ---------------------------------------------------------------- progress as JSON */

static void print_worker_json(struct json_writer *json, const struct host_asked *host)
{
    json_begin_object(json, NULL);
    json_string(json, "id", host->id.text);
    json_bool(json, "up", host->is_up);
    if (worker_has_told(host)) {
        json_uint(json, "slices_given", count_bits(host->transfer.parts_given));
        json_uint(json, "slices_moved", count_bits(host->transfer.parts_moved));
        json_uint(json, "registers", host->transfer.register_count);
        json_uint(json, "bytes", host->transfer.bytes);
        json_bool(json, "paused", host->transfer.is_paused);
        json_uint(json, "bytes_per_s", host->transfer.bytes_per_s);
        json_uint(json, "stuck", host->transfer.stuck_count);
    }
    json_end_object(json);
}

static void print_shard_json(struct json_writer *json, const struct shard *shard, const struct workers *workers)
{
    json_begin_object(json, NULL);
    json_uint(json, "shard", shard->shard);
    json_string(json, "pool", shard->pool->name);
    print_config_json(json, "config", &shard->current);
    print_config_json(json, "pending", &shard->pending);
    json_uint(json, "slices", TRANSFER_PART_COUNT);
    json_uint(json, "slices_moved", count_bits(workers->sum.parts_moved));
    json_uint(json, "registers", workers->sum.register_count);
    json_uint(json, "bytes", workers->sum.bytes);
    json_bool(json, "paused", workers->sum.is_paused);
    json_begin_array(json, "workers");
    for (unsigned i = 0; i < workers->count; i++)
        print_worker_json(json, &workers->hosts[i]);
    json_end_array(json);
    json_end_object(json);
}

static void print_pools_json(struct json_writer *json, const struct follow *follow, const struct call *call)
{
    const struct map *map = follow->map;
    json_bool(json, "done", follow_is_done(follow));
    json_bool(json, "paused", map->is_paused);
    json_uint(json, "bytes_per_s", map->bytes_per_s);
    json_begin_array(json, "pools");
    for (unsigned i = 0; i < map->pool_count; i++) {
        const struct pool_progress sum = follow_sum_up(follow, &map->pools[i]);
        if (sum.count == 0)
            continue;
        json_begin_object(json, NULL);
        json_string(json, "name", map->pools[i].pool.name);
        json_uint(json, "shards_left", sum.count);
        json_uint(json, "shards_moving", sum.moving_count);
        json_end_object(json);
    }
    json_end_array(json);
    json_begin_array(json, "leaving");
    for (unsigned i = 0; i < map->host_count; i++)
        if (map->hosts[i].is_leaving)
            json_string(json, NULL, map->hosts[i].id.text);
    json_end_array(json);
    problems_print_json(json, "problems", call, &follow->obstacles);
}

void pending_print_json(const struct pending_progress *progress, const struct call *call)
{
    struct json_writer json = json_begin_document(stdout);
    json_begin_array(&json, "pending");
    for (unsigned i = 0; i < progress->transfer_count; i++)
        print_shard_json(&json, progress->transfers[i].shard, &progress->transfers[i].workers);
    json_end_array(&json);
    if (progress->has_map)
        print_pools_json(&json, &progress->follow, call);
    json_end_document(&json);
}

/* ---------------------------------------------------------------- pause and throttle */

void pace_print(const struct pace_result *result, const struct pace *pace)
{
    if (result->shard_count == 0 && !result->has_map)
        puts("nothing is pending");
    else
        printf("%s: %u shard%s%s\n", pace->is_paused ? "paused" : "throttled", result->shard_count,
               result->shard_count == 1 ? "" : "s", result->is_in_map ? ", and later changes" : "");
}

void pace_print_json(const struct pace_result *result)
{
    struct json_writer json = json_begin_document(stdout);
    json_uint(&json, "shards", result->shard_count);
    json_bool(&json, "ok", result->is_complete);
    json_end_document(&json);
}
