#include "reconfig/run/settings_access.h"

#include <string.h>

/* Its map is counted. */
static struct settings_register open_register(const struct admin *admin, struct map **map)
{
    const struct inquiry *inquiry = admin->inquiry;
    *map = port_map(inquiry->port);
    return (struct settings_register){inquiry->port, *map, inquiry->timeout_ns};
}

static enum exit_code fail_reading(const struct admin *admin, enum areg_error error)
{
    return admin_fail_with(admin, exit_code_of(error),
                           "cannot read the cluster's settings: %s; for the next step, run: areg-reconfig status",
                           error_sentence(error));
}

enum exit_code admin_read_settings(const struct admin *admin, struct cluster_settings *settings)
{
    struct map *map;
    const struct settings_register from = open_register(admin, &map);
    const enum areg_error error = settings_register_read(&from, settings);
    map_unref(map);
    return error ? fail_reading(admin, error) : EXIT_CODE_OK;
}

enum exit_code admin_edit_settings(const struct admin *admin, struct settings_edit edit)
{
    struct map *map;
    const struct settings_register to = open_register(admin, &map);
    admin->console->name_author(edit.author);
    const enum areg_error error = settings_register_edit(&to, &edit);
    map_unref(map);
    if (!error)
        return EXIT_CODE_OK;
    return admin_fail_with(admin, exit_code_of(error),
                           "cannot write the cluster's settings: %s; see areg-reconfig status, and repeat the command",
                           error_sentence(error));
}

bool view_shows_settings(const struct cluster_view *view)
{
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++)
        if (host_is_there(host) && host->hello.settings_serial > 0)
            return true;
    return false;
}

/* ---------------------------------------------------------------- history */

enum areg_error settings_history_read(const struct admin *admin, struct settings_history *history)
{
    struct map *map;
    const struct settings_register from = open_register(admin, &map);
    struct cluster_settings next;
    enum areg_error error = settings_register_read(&from, &next);
    history->count = 0;
    while (!error && history->count < SETTINGS_EARLIER_COUNT) {
        history->at[history->count++] = next;
        if (next.serial == 0)
            break;
        error = settings_register_read_earlier(&from, next.base_serial, &next);
    }
    cluster_settings_fini(&next);
    map_unref(map);
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

void settings_history_fini(struct settings_history *history)
{
    while (history->count > 0)
        cluster_settings_fini(&history->at[--history->count]);
}

/* ---------------------------------------------------------------- undo */

struct reversal {
    struct settings_changes changes;
    const struct map *map;
    const char *pool_name;
};

static bool reversal_next(struct reversal *reversal, struct settings_field *field)
{
    const char *pool = reversal->pool_name;
    while (settings_changes_next(&reversal->changes, field))
        if (field->scope != SCOPE_STATE && !settings_field_is_orphan(field, reversal->map) &&
            (!pool || (field->scope == SCOPE_POOL && strcmp(field->owner.name, pool) == 0)))
            return true;
    return false;
}

static enum areg_error reverse(struct cluster_settings *settings, const void *arg)
{
    struct reversal reversal = *(const struct reversal *)arg;
    struct settings_field field;
    enum areg_error error = AREG_OK;
    while (!error && reversal_next(&reversal, &field))
        error = cluster_settings_put(settings, &field);
    return error;
}

enum exit_code settings_undo_run(const struct admin *admin, struct settings_undo *undo)
{
    struct settings_history history;
    const enum areg_error error = settings_history_read(admin, &history);
    enum exit_code code = error ? fail_reading(admin, error) : EXIT_CODE_OK;
    struct map *map = port_map(admin->inquiry->port);
    for (unsigned age = 0; !code && !undo->is_found && age + 1 < history.count; age++) {
        if (history.at[age].map_serial < undo->map_serial)
            break;
        const struct reversal reversal = {{.from = &history.at[age], .to = &history.at[age + 1]}, map, undo->pool_name};
        struct settings_field field;
        char text[SETTINGS_CHANGE_TEXT_BYTES];
        for (struct reversal walk = reversal; reversal_next(&walk, &field); undo->is_found = true)
            admin_show(admin, "%s", settings_change_print(&field, text));
        if (undo->is_found && !undo->is_plan)
            code = admin_edit_settings(
                admin, (struct settings_edit){.change = reverse, .arg = &reversal, .reason = undo->reason});
    }
    map_unref(map);
    settings_history_fini(&history);
    return code;
}
