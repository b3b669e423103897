#include "reconfig/cli/map_apply.h"

#include "reconfig/cli/map_access.h"
#include "reconfig/plan/map_change.h"

#include <string.h>

enum exit_code change_check_scope(const struct admin *admin, const struct change *change,
                                  const struct edit_flags *flags)
{
    const bool has_map = admin_has_map(admin);
    const struct map *map = admin->inquiry->map;
    unsigned pool_count = 0;
    for (unsigned i = 0; i < map->pool_count; i++)
        pool_count += map_pool_is_chosen(&map->pools[i], NULL);
    if (change->is_decided && !admin->inquiry->pool && pool_count > 1)
        return call_fail_usage(
            admin->call,
            "the switch to a decided pool cannot be undone, and the cluster has %u pools: name one with --pool",
            pool_count);
    if (admin->inquiry->pool && admin->inquiry->pool->shard_first == MAP_SHARD)
        return call_fail_usage(admin->call, "the map's own pool follows the hosts; leave out --pool");
    if (flags->is_detached && !has_map)
        return call_fail_usage(admin->call,
                               "without a map, only this command completes the change: leave out --no-wait");
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- apply */

/* New addresses may be what a pending change is waiting for. */
static enum exit_code make_change(struct edit *edit)
{
    const struct change *change = edit->arg;
    const enum exit_code code =
        change->move_count > 0 ? EXIT_CODE_OK : shards_check_settled(edit->admin, &edit->view.shards);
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
    edit->is_apply = true;
    edit->is_repeatable = change->move_count > 0 && !edit->is_plan;
    edit->pool_name = edit->admin->pool_name;
    edit->make = make_change;
    edit->arg = change;
    return edit_run(edit);
}

/* ---------------------------------------------------------------- undo */

struct undo {
    struct map *present;
    struct map *earlier; /* the latest one that wants something else */
};

/* The edit may be made from a later map, if the rebalancer has taken out a host. */
static enum exit_code make_undo(struct edit *edit)
{
    const struct undo *undo = edit->arg;
    if (!maps_want_alike(edit->base, undo->present, edit->pool_name))
        return admin_fail_write(edit->admin, &(struct map_outcome){.error = AREG_ESTALE});
    bool is_made = true;
    for (unsigned i = 0; i < edit->newcomer_count && is_made; i++)
        is_made = map_edit_add_host(&edit->made, &edit->newcomers[i]);
    return edit_verdict(edit, is_made && map_change_undo(&edit->made, undo->earlier, edit->pool_name));
}

static enum exit_code find_earlier(const struct edit *edit, struct undo *undo)
{
    for (uint64_t serial = undo->present->serial; serial-- > 1;) {
        const struct map_outcome read =
            map_access(edit->admin, (struct map_job_options){.goal = MAP_READ_EARLIER, .serial = serial});
        map_unref(undo->earlier);
        undo->earlier = read.map;
        if (read.error == AREG_ENOTFOUND || (!read.error && !map_is_founded(read.map)))
            break;
        if (read.error)
            return call_fail_error(edit->admin->call, read.error, "cannot read the earlier maps: %s", read.detail);
        if (!maps_want_alike(undo->present, read.map, edit->pool_name))
            return EXIT_CODE_OK;
    }
    return call_fail(edit->admin->call, EXIT_CODE_NOT_FOUND,
                     "nothing to undo: the maps in areg-reconfig history show no change; describe the change instead");
}

enum exit_code map_undo(struct edit *edit)
{
    struct undo undo = {0};
    edit->is_apply = true;
    edit->pool_name = edit->admin->pool_name;
    edit->make = make_undo;
    edit->arg = &undo;
    enum exit_code code = admin_read_map(edit->admin, &undo.present);
    if (!code)
        code = find_earlier(edit, &undo);
    for (unsigned i = 0; !code && !edit->pool_name && i < undo.earlier->host_count; i++) {
        const struct map_host *host = &undo.earlier->hosts[i];
        const int position = map_host_index(undo.present, &host->id);
        if (!host->is_leaving && (position < 0 || undo.present->hosts[position].is_leaving))
            edit->named[edit->newcomer_count++] = *host;
    }
    if (!code)
        code = edit_run(edit);
    map_unref(undo.present);
    map_unref(undo.earlier);
    return code;
}
