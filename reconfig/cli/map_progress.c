#include "reconfig/cli/map_progress.h"

#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "reconfig/cli/print/map_print.h"
#include "reconfig/cli/print/proposal_print.h"
#include "reconfig/run/map_access.h"
#include "reconfig/run/pending.h"

static void print_text(const struct follow *follow)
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
        call_print(follow->admin->call, stdout, "held up: %s\n", follow->obstacles.texts[i]);
}

static void print_json(struct json_writer *json, const struct follow *follow)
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
    problems_print_json(json, "problems", follow->admin->call, &follow->obstacles);
}

/* A host's copy will do if the register cannot be read. */
enum exit_code map_progress_print(struct admin *admin, struct shards *shards, struct json_writer *json)
{
    map_unref(map_access(admin, (struct map_job_options){.goal = MAP_READ}).map);
    inquiry_update_map(admin->inquiry);
    struct follow follow = pending_follow(admin, shards);
    const enum exit_code code = follow_init(&follow);
    if (!code) {
        follow_find_obstacles(&follow);
        if (json)
            print_json(json, &follow);
        else
            print_text(&follow);
    }
    follow_fini(&follow);
    return code;
}
