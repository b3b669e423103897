#include "reconfig/cli/open_restore.h"

#include "client/lib/backup/export.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/cluster/map_pools.h"
#include "reconfig/run/settings_access.h"

#include <inttypes.h>

static uint64_t timeout_ns_of(const struct admin *admin)
{
    return u64_min(inquiry_replies_ns(admin->inquiry), 2 * SECOND);
}

static bool can_read(const struct cluster_view *view, const struct shard *shard)
{
    return shard && shard_health(shard, view->hosts, view->host_count, NULL, 0).read_spare_count >= 0;
}

/* Hosts would count and log the requests that a limited key is denied. */
static bool can_read_journal(const struct cluster_view *view, const struct pool *pool)
{
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shard_pool_number(shard->shard) == shard_pool_number(pool->shard_first) &&
            !(shard->is_selected && can_read(view, shard)))
            return false;
    return !role_is_limited(hosts_role(view->hosts, view->host_count));
}

/* False: the journal of the pool is out of reach. A zeroed `pool` stands for those of the cluster file. */
static bool add_import(const struct admin *admin, const struct cluster_view *view, const struct pool *pool,
                       struct restore_state *state)
{
    const uint32_t timeout_ms = (uint32_t)(timeout_ns_of(admin) / MS);
    return can_read_journal(view, pool) && import_find_open(admin->client, pool, timeout_ms, state) == AREG_OK;
}

bool open_restore_find(const struct admin *admin, const struct cluster_view *view, struct restore_state *state)
{
    const struct map *map = view->shards.map;
    const struct settings_register from = {admin->inquiry->port, map, .timeout_ns = timeout_ns_of(admin)};
    struct cluster_settings settings = {0};
    enum areg_error error = map->serial > 0 ? AREG_EUNAVAIL : AREG_OK;
    if (can_read(view, shards_find(&view->shards, MAP_SHARD)))
        error = settings_register_read(&from, &settings);
    if (error == AREG_EUNAVAIL && view_shows_settings(view))
        error = settings_register_read_copies(&from, &settings);
    *state = restore_state_of(&settings);
    cluster_settings_fini(&settings);
    if (state->is_open || admin->pool_name || !add_import(admin, view, &(struct pool){0}, state))
        return state->is_open;
    bool is_known = !error;
    for (const struct map_pool *pool = map->pools; pool < map->pools + map->pool_count && !state->is_open; pool++)
        if (map_pool_is_chosen(pool, NULL) && !shard_is_genesis(pool->pool.shard_first))
            is_known &= add_import(admin, view, &pool->pool, state);
    return is_known || state->is_open;
}

enum health open_restore_health(const struct restore_state *state, enum health health)
{
    return state->is_open && health == HEALTH_GOOD ? HEALTH_DEGRADED : health;
}

void open_restore_print(FILE *to, const struct restore_state *state)
{
    fprintf(to,
            "warning: the %s of export %016" PRIx64 " is unfinished, so the %s%s is half restored, and backups %s\n"
            "  unless it still runs, repeat its command; or keep the data as it is: areg-reconfig restore --abandon\n",
            state->is_import ? "import" : "restore", state->open_id, state->pool[0] ? "pool " : "cluster", state->pool,
            state->pool[0] ? "leave it out" : "are refused");
}

void open_restore_print_json(struct json_writer *json, const struct restore_state *state)
{
    if (!state) {
        json_null(json, "restore");
        return;
    }
    json_begin_object(json, "restore");
    json_bool(json, "open", state->is_open);
    if (state->is_open) {
        json_string(json, "command", state->is_import ? "import" : "restore");
        json_hex(json, "export", state->open_id);
    }
    if (state->pool[0])
        json_string(json, "pool", state->pool);
    json_end_object(json);
}
