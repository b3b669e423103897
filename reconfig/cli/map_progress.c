#include "reconfig/cli/map_progress.h"

#include "client/lib/map_jobs.h"
#include "core/minmax.h"
#include "core/text/json_writer.h"
#include "core/text/units.h"
#include "reconfig/cli/follow.h"
#include "reconfig/cli/founding.h"
#include "reconfig/cli/map_access.h"
#include "reconfig/cli/print/map_print.h"

static struct follow follow_all(struct admin *admin, struct shards *shards)
{
    return (struct follow){.admin = admin,
                           .shards = shards,
                           .map = admin->inquiry->map,
                           .pool_name = admin->pool_name,
                           .awaits_hosts = !admin->pool_name,
                           .awaits_deletions = !admin->pool_name};
}

/* ---------------------------------------------------------------- progress */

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
    struct follow follow = follow_all(admin, shards);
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

/* ---------------------------------------------------------------- pause, throttle, resume */

/* Time, author and reason stay, because the configurations of the unfinished change take them from the map. */
static enum areg_error edit_pace(const struct map *base, struct map **edited, void *arg)
{
    const struct pace *pace = arg;
    const bool is_paused = pace->sets_paused ? pace->is_paused : base->is_paused;
    const uint64_t bytes_per_s = pace->sets_rate ? pace->bytes_per_s : base->bytes_per_s;
    if (is_paused == base->is_paused && bytes_per_s == base->bytes_per_s)
        return AREG_OK;
    *edited = map_copy(base);
    if (!*edited)
        return AREG_ENOMEM;
    (*edited)->is_paused = is_paused;
    (*edited)->bytes_per_s = bytes_per_s;
    return AREG_OK;
}

enum exit_code map_set_pace(struct admin *admin, struct pace pace)
{
    struct map_job *job;
    const enum exit_code code = map_is_founded(admin->inquiry->map) ? EXIT_CODE_OK : founding_complete(admin);
    if (code)
        return code;
    const enum areg_error error = map_update(admin->client, MAP_WRITE, edit_pace, &pace, &job);
    const struct map_outcome outcome = map_outcome_of(error, job);
    map_unref(outcome.map);
    inquiry_update_map(admin->inquiry);
    return error ? admin_fail_write(admin, &outcome) : EXIT_CODE_OK;
}

/* The mean of the host's current shards; 0: unknown. Its figure also counts the registers that have moved. */
static double registers_per_shard(const struct follow *follow, const struct host_asked *host)
{
    uint64_t register_count = host->status.register_count.value;
    unsigned shard_count = 0;
    for (const struct shard *shard = NULL; (shard = shards_next_of(follow->shards, shard, host));)
        shard_count += shard->shard != MAP_SHARD && config_member_index(&shard->current, &host->id) >= 0;
    for (const struct run *run = follow->runs.at; run < follow->runs.at + follow->runs.count; run++)
        if (run->state == RUN_UNDER_WAY && config_member_index(&run->progress.target, &host->id) >= 0)
            register_count -= u64_min(register_count, run->progress.register_count);
    return shard_count > 0 ? (double)register_count / shard_count : 0;
}

/* The registers of the shards that have to change; 0: unknown. */
static double estimate_registers(const struct follow *follow)
{
    struct inquiry *inquiry = follow->admin->inquiry;
    struct host_asked *hosts;
    unsigned host_count;
    unsigned known_count = 0;
    double sum = 0;
    if (follow->runs.count == 0 ||
        shards_ask_hosts(inquiry, follow->shards, inquiry_answer_ns(inquiry), &hosts, &host_count) != AREG_OK)
        return 0;
    for (unsigned i = 0; i < host_count; i++) {
        const double mean = registers_per_shard(follow, &hosts[i]);
        sum += mean;
        known_count += mean > 0;
    }
    hosts_free(hosts, host_count);
    return known_count > 0 ? sum / known_count * follow->runs.count : 0;
}

static void warn_of_unready_pools(const struct admin *admin, const struct map *map)
{
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count; pool++)
        if (pool->state == POOL_CREATING && !admin->pool_name)
            call_warn(admin->call,
                      "pool %s is not ready, and only its pool create completes it; see: areg-reconfig status",
                      pool->pool.name);
}

enum exit_code map_resume(struct admin *admin, struct shards *shards, struct pace pace)
{
    enum exit_code code = map_set_pace(admin, pace);
    if (code)
        return code;
    struct follow follow = follow_all(admin, shards);
    code = follow_init(&follow);
    if (!code) {
        const bool is_idle = follow_is_done(&follow);
        follow.runs.completes_all = true;
        follow.register_count = estimate_registers(&follow);
        follow_wait(&follow);
        if (admin->call->flags.json) {
            struct json_writer json = json_begin_document(stdout);
            code = follow_report(&follow, &json);
            json_end_document(&json);
        } else {
            fputs(is_idle ? "nothing is pending\n" : "", stdout);
            code = follow_report(&follow, NULL);
        }
        warn_of_unready_pools(admin, follow.latest);
    }
    follow_fini(&follow);
    return code;
}
