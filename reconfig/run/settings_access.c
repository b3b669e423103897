#include "reconfig/run/settings_access.h"

#include "reconfig/run/map/founding.h"

#include <stdio.h>
#include <string.h>

/* Its map is counted. */
static struct settings_register open_register(const struct admin *admin, struct map **map)
{
    const struct inquiry *inquiry = admin->inquiry;
    *map = port_map(inquiry->port);
    return inquiry_settings_register(inquiry, *map);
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

enum areg_error admin_try_settings(const struct admin *admin, struct settings_edit edit)
{
    struct map *map;
    const struct settings_register to = open_register(admin, &map);
    admin->console->name_author(edit.author);
    const enum areg_error error = settings_register_edit(&to, &edit);
    map_unref(map);
    return error;
}

enum exit_code admin_edit_settings(const struct admin *admin, struct settings_edit edit)
{
    return admin_fail_settings(admin, admin_try_settings(admin, edit));
}

enum exit_code admin_fail_settings(const struct admin *admin, enum areg_error error)
{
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

/* Report how the edit changes the `present` settings. Write it, too, unless the command is a plan. */
static enum exit_code edit_and_report(const struct admin *admin, const struct cluster_settings *present,
                                      struct settings_edit edit, bool is_plan)
{
    struct cluster_settings next = cluster_settings_ref(present);
    const enum areg_error error = edit.change(&next, edit.arg);
    enum exit_code code = EXIT_CODE_OK;
    if (error)
        code = admin_fail_with(admin, exit_code_of(error), "cannot change the cluster's settings: %s",
                               error == AREG_ETOOBIG ? "they are full; clear another one" : error_sentence(error));
    else if (!is_plan)
        code = admin_edit_settings(admin, edit);
    const struct settings_changes changes = {.from = present, .to = &next};
    if (!code)
        admin->console->show_report(admin, &(struct report){.settings = &changes});
    cluster_settings_fini(&next);
    return code;
}

/* ---------------------------------------------------------------- one field */

static enum exit_code fill_field(const struct admin *admin, const struct map *map, const struct settings_set *set,
                                 struct settings_field *field)
{
    *field = set->field;
    if (strlen(set->value) > SETTINGS_VALUE_BYTES_MAX)
        return admin_fail_with(admin, EXIT_CODE_USAGE, "%s may have at most %d bytes", field->name,
                               SETTINGS_VALUE_BYTES_MAX);
    snprintf(field->value, sizeof field->value, "%s", set->value);
    const struct map_pool *pool = field->scope == SCOPE_POOL ? map_pool_named(map, set->owner) : NULL;
    if (pool)
        field->owner = settings_owner_of_pool(&pool->pool);
    else if (field->scope == SCOPE_HOST)
        snprintf(field->owner.name, sizeof field->owner.name, "%s", set->owner);
    if (settings_field_is_orphan(field, map))
        return admin_fail_with(admin, EXIT_CODE_NOT_FOUND, "there is no %s %s",
                               field->scope == SCOPE_POOL ? "pool" : "host", set->owner);
    return EXIT_CODE_OK;
}

static enum areg_error put_field(struct cluster_settings *settings, const void *field)
{
    return cluster_settings_put(settings, field);
}

enum exit_code settings_set_run(struct admin *admin, const struct settings_set *set)
{
    struct map *map = NULL;
    struct cluster_view view;
    struct settings_field field;
    struct cluster_settings present = {0};
    enum exit_code code = admin_survey(admin, &map, &view);
    if (!code)
        code = fill_field(admin, map, set, &field);
    if (!code && map->serial == 0) {
        struct problems problems = {0};
        founding_check(&view, &problems);
        code = problems_fail(admin, &problems, "nothing was changed");
        code = code || set->is_plan ? code : founding_run(admin, map);
    } else if (!code) {
        code = admin_read_settings(admin, &present);
    }
    const struct settings_edit edit = {.change = put_field, .arg = &field, .reason = set->reason};
    if (!code)
        code = edit_and_report(admin, &present, edit, set->is_plan);
    cluster_settings_fini(&present);
    view_drop(&view);
    map_unref(map);
    return code;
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
        if (history.at[age].map_serial + 1 == undo->map_serial && history.at[age].time_ns == undo->map_time_ns) {
            undo->before = cluster_settings_ref(&history.at[age + 1]);
            undo->after = cluster_settings_ref(&history.at[age]);
        }
        if (history.at[age].map_serial < undo->map_serial)
            break;
        const struct reversal reversal = {{.from = &history.at[age], .to = &history.at[age + 1]}, map, undo->pool_name};
        const struct settings_edit edit = {.change = reverse, .arg = &reversal, .reason = undo->reason};
        struct reversal walk = reversal;
        struct settings_field field;
        undo->is_found = reversal_next(&walk, &field);
        if (undo->is_found)
            code = edit_and_report(admin, &history.at[0], edit, undo->is_plan);
    }
    map_unref(map);
    settings_history_fini(&history);
    return code;
}
