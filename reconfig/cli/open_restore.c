#include "reconfig/cli/open_restore.h"

#include "client/lib/backup/export.h"
#include "core/minmax.h"
#include "core/time_units.h"
#include "reconfig/run/settings_access.h"

#include <inttypes.h>

static bool can_read(const struct cluster_view *view, const struct shard *shard)
{
    return shard && shard_health(shard, view->hosts, view->host_count, NULL, 0).read_spare_count >= 0;
}

/* Hosts would count and log the requests that a limited key is denied. */
static bool can_read_journal(const struct cluster_view *view)
{
    for (const struct shard *shard = view->shards.at; shard < view->shards.at + view->shards.count; shard++)
        if (shard_is_genesis(shard->shard) && !(shard->is_selected && can_read(view, shard)))
            return false;
    return !role_is_limited(hosts_role(view->hosts, view->host_count));
}

bool open_restore_find(const struct admin *admin, const struct cluster_view *view, struct restore_state *state)
{
    const uint64_t timeout_ns = u64_min(inquiry_replies_ns(admin->inquiry), 2 * SECOND);
    const struct settings_register from = {admin->inquiry->port, view->shards.map, timeout_ns};
    struct cluster_settings settings = {0};
    enum areg_error error = from.map->serial > 0 ? AREG_EUNAVAIL : AREG_OK;
    if (can_read(view, shards_find(&view->shards, MAP_SHARD)))
        error = settings_register_read(&from, &settings);
    if (error == AREG_EUNAVAIL && view_shows_settings(view))
        error = settings_register_read_copies(&from, &settings);
    *state = restore_state_of(&settings);
    cluster_settings_fini(&settings);
    if (state->is_open || admin->pool_name || !can_read_journal(view))
        return state->is_open;
    return !import_find_open(admin->client, (uint32_t)(timeout_ns / MS), state) && (!error || state->is_open);
}

void open_restore_print(FILE *to, const struct restore_state *state)
{
    fprintf(to,
            "warning: the %s of export %016" PRIx64 " is unfinished, so the cluster is half restored, and backups "
            "are refused\n  unless it still runs, repeat its command; or keep the data as it is: areg-reconfig "
            "restore --abandon\n",
            state->is_import ? "import" : "restore", state->open_id);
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
    json_end_object(json);
}
