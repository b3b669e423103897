#include "reconfig/run/map/map_apply.h"

#include "core/cluster/domains.h"
#include "reconfig/health/findings.h"
#include "reconfig/plan/map_change.h"
#include "reconfig/run/map/map_history.h"
#include "reconfig/run/settings_access.h"

#include <string.h>

/* ---------------------------------------------------------------- apply */

static bool only_replaces_lost(const struct edit *edit, const struct change *change)
{
    for (const struct host_change *host = change->hosts; host < change->hosts + change->host_count; host++) {
        const int position = host->kind == HOST_REPLACE ? map_host_index(edit->base, &host->out) : -1;
        if (position < 0 || !host_set_has(&edit->estimate.down, (unsigned)position))
            return false;
    }
    return change->host_count > 0 && !change->has_code && !shards_have_unfinished_rescue(&edit->view.shards);
}

/* A pending change may be waiting for the new addresses, or for a lost host, so it prevents neither remedy. */
static enum exit_code make_change(struct edit *edit)
{
    const struct change *change = edit->change;
    const enum exit_code code = change->move_count > 0 || only_replaces_lost(edit, change)
                                    ? EXIT_CODE_OK
                                    : shards_check_settled(edit->admin, &edit->view.shards);
    for (unsigned i = 0; i < edit->view.shards.count && change->compacts && !code; i++)
        if (edit->view.shards.at[i].is_selected && edit->view.shards.at[i].shard != MAP_SHARD)
            map_edit_renew(&edit->made, &edit->view.shards.at[i].current);
    return code ? code : edit_verdict(edit, map_change_apply(&edit->made, change, edit->pool_name, edit->newcomers));
}

enum exit_code map_apply(struct edit *edit, const struct change *change)
{
    for (const struct host_change *host = change->hosts; host < change->hosts + change->host_count; host++) {
        if (host->kind == HOST_REMOVE)
            continue;
        struct map_host *newcomer = &edit->named[edit->newcomer_count++];
        newcomer->id = host->in;
        memcpy(newcomer->address, host->in_address, sizeof newcomer->address);
    }
    edit->needs_effect = change->move_count == 0 || edit->is_plan;
    edit->make = make_change;
    edit->change = change;
    return edit_run(edit);
}

/* ---------------------------------------------------------------- undo */

struct undo {
    const struct map *present;
    const struct map *earlier; /* the latest one that wants something else */
    const struct settings_undo *settings;
};

/* One command may have renamed machines, and moved slots for that. */
static bool restore_machines(struct map_edit *made, const struct undo *undo)
{
    bool is_made = true;
    for (unsigned i = 0; i < made->map->host_count && is_made; i++) {
        struct map_host before = made->map->hosts[i];
        struct map_host after = before;
        host_name_machine(&before, &undo->settings->before);
        host_name_machine(&after, &undo->settings->after);
        if (strcmp(before.machine, after.machine) != 0 && map_host_index(undo->earlier, &before.id) >= 0)
            is_made = map_edit_set_machine(made, &before.id, before.machine);
    }
    return is_made;
}

/* The base may be later than `present`, because the rebalancer takes hosts that have left out of the map. */
static enum exit_code make_undo(struct edit *edit)
{
    const struct undo *undo = edit->arg;
    if (!maps_want_alike(edit->base, undo->present, edit->pool_name))
        return admin_fail_write(edit->admin, &(struct map_outcome){.error = AREG_ESTALE});
    bool is_made = true;
    for (unsigned i = 0; i < edit->newcomer_count && is_made; i++)
        is_made = map_edit_add_host(&edit->made, &edit->newcomers[i]);
    is_made = is_made && (edit->pool_name || restore_machines(&edit->made, undo));
    return edit_verdict(edit, is_made && map_change_undo(&edit->made, undo->earlier, edit->pool_name));
}

/* The hosts that have left since the earlier map come back as newcomers. */
static enum exit_code run_undo(struct edit *edit, const struct undo *undo)
{
    for (unsigned i = 0; !edit->pool_name && i < undo->earlier->host_count; i++) {
        const struct map_host *host = &undo->earlier->hosts[i];
        const int position = map_host_index(undo->present, &host->id);
        if (!host->is_leaving && (position < 0 || undo->present->hosts[position].is_leaving))
            edit->named[edit->newcomer_count++] = *host;
    }
    edit->needs_effect = true;
    edit->make = make_undo;
    edit->arg = undo;
    return edit_run(edit);
}

enum exit_code map_undo(struct edit *edit)
{
    struct map_history history;
    map_history_read(edit->admin, &history);
    unsigned age = 1;
    while (age < history.count && maps_want_alike(history.at[0], history.at[age], edit->pool_name))
        age++;
    struct settings_undo settings = {.map_serial = age < history.count ? history.at[age - 1]->serial : 0,
                                     .map_time_ns = age < history.count ? history.at[age - 1]->time_ns : 0,
                                     .pool_name = edit->pool_name,
                                     .reason = edit->flags->reason,
                                     .is_plan = edit->is_plan};
    enum exit_code code = history.last.error ? EXIT_CODE_OK : settings_undo_run(edit->admin, &settings);
    if (code || settings.is_found) {
        map_history_fini(&history);
        return code;
    }
    if (age < history.count)
        code = run_undo(edit, &(struct undo){history.at[0], history.at[age], &settings});
    else if (history.last.error)
        code = admin_fail_with(edit->admin, exit_code_of(history.last.error), "cannot read the maps: %s",
                               history.last.detail);
    else
        code = admin_fail_with(
            edit->admin, EXIT_CODE_NOT_FOUND,
            "nothing to undo: the maps in areg-reconfig history show no change; describe the change instead");
    cluster_settings_fini(&settings.before);
    cluster_settings_fini(&settings.after);
    map_history_fini(&history);
    return code;
}
