#include "reconfig/run/map/edit_settings.h"

#include "core/cluster/domains.h"
#include "reconfig/run/settings_access.h"

#include <string.h>

/* The view has the hosts' copy. The register matters if no host keeps one, or a command has died before handing it on.
 */
enum exit_code edit_settings_read(struct edit *edit)
{
    const struct settings_register from = inquiry_settings_register(edit->admin->inquiry, edit->base);
    struct cluster_settings settings;
    enum areg_error error = settings_register_read(&from, &settings);
    if (error != AREG_ECANCELED && error != AREG_ENOMEM)
        error = view_take_settings(&edit->view, &settings);
    cluster_settings_fini(&settings);
    struct map *named = error ? NULL : map_with_machines(edit->base, &edit->view.settings);
    if (!named)
        return admin_fail(edit->admin, error ? error : AREG_ENOMEM);
    map_unref(edit->base);
    edit->base = named;
    return EXIT_CODE_OK;
}

bool edit_renames_machines(const struct edit *edit)
{
    for (unsigned i = 0; i < edit->made.map->host_count; i++) {
        struct map_host stored = edit->made.map->hosts[i];
        if (!host_set_has(&edit->made.renamed, i))
            continue;
        host_name_machine(&stored, &edit->view.settings);
        if (strcmp(stored.machine, edit->made.map->hosts[i].machine) != 0)
            return true;
    }
    return false;
}

static enum areg_error put_names(struct cluster_settings *settings, const void *arg)
{
    return map_edit_put_machines(&((const struct edit *)arg)->made, settings);
}

static enum areg_error put_all(struct cluster_settings *settings, const void *arg)
{
    const struct edit *edit = arg;
    const struct host_removal removal = {edit->base, edit->made.removed, edit->made.map->time_ns,
                                         .is_automatic = false};
    enum areg_error error = put_names(settings, edit);
    for (unsigned i = 0; i < edit->given_up_count && !error; i++)
        error = removed_host_give_up(settings, &edit->given_up[i]);
    return error ? error : removed_hosts_put(settings, &removal);
}

static bool is_none(const struct host_set *hosts)
{
    return memcmp(hosts, &(struct host_set){0}, sizeof *hosts) == 0;
}

/* The time of the map's edit tells `undo` that both belong together. */
static struct settings_edit settings_edit_of(const struct edit *edit)
{
    return (struct settings_edit){
        .change = put_all, .arg = edit, .reason = edit->flags->reason, .time_ns = edit->made.map->time_ns};
}

enum exit_code edit_settings_write(const struct edit *edit)
{
    const bool is_needed = !is_none(&edit->made.renamed) || edit->given_up_count > 0;
    if (edit->base->serial == 0 || (!is_needed && is_none(&edit->made.removed)))
        return EXIT_CODE_OK;
    const enum areg_error error = admin_try_settings(edit->admin, settings_edit_of(edit));
    if (is_needed || !removed_hosts_cannot_be_stored(error))
        return admin_fail_settings(edit->admin, error);
    admin_warn(edit->admin, "the settings cannot keep the rack, weight and pools of a removed host: %s",
               error_sentence(error));
    return EXIT_CODE_OK;
}

/* Until the map has a newcomer, any other edit of the settings drops its name. So that is written again, too. */
void edit_settings_complete(const struct edit *edit)
{
    struct removed_host removed;
    bool is_needed = edit->newcomer_count > 0 && !is_none(&edit->made.renamed);
    for (unsigned i = 0; i < edit->newcomer_count; i++)
        is_needed |= removed_host_find(&edit->view.settings, edit->base, &edit->newcomers[i].id, &removed);
    struct settings_edit again = settings_edit_of(edit);
    again.change = put_names;
    if (is_needed)
        admin_try_settings(edit->admin, again); /* After a failure, any later edit drops the records. */
}
