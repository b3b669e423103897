#include "reconfig/run/map/auto_rebuild.h"

#include "core/cluster/map_pools.h"
#include "core/text/units.h"
#include "reconfig/health/findings.h"
#include "reconfig/run/checks.h"
#include "reconfig/run/map/founding.h"
#include "reconfig/run/map_access.h"
#include "reconfig/run/recovery/rescue_advice.h"
#include "reconfig/run/settings_access.h"

#include <inttypes.h>
#include <stdio.h>

struct setting {
    const struct admin *admin;
    uint32_t after_s;
};

static enum areg_error edit_map(const struct map *base, struct map **edited, void *arg)
{
    const struct setting *setting = arg;
    char time[UNITS_TEXT_BYTES];
    char reason[REASON_BYTES_MAX + 1];
    if (map_rebuild_after_s(base) == setting->after_s)
        return AREG_OK;
    *edited = map_copy(base);
    if (!*edited)
        return AREG_ENOMEM;
    map_set_rebuild_after(*edited, setting->after_s);
    snprintf(reason, sizeof reason, "automatic rebuild %s%s", setting->after_s ? "after " : "off",
             setting->after_s ? units_print_age(setting->after_s, time) : "");
    map_sign(setting->admin, *edited, reason);
    return AREG_OK;
}

/* `*has_map`: there is a map to edit. */
static enum exit_code prepare(struct admin *admin, uint32_t after_s, bool *has_map)
{
    struct map *map = NULL;
    struct cluster_view view;
    struct problems problems = {0};
    enum exit_code code = admin_survey(admin, &map, &view);
    if (!code)
        code = hosts_check_admin(admin, view.hosts, view.host_count);
    const bool must_found = !code && map->serial == 0 && after_s > 0;
    if (must_found)
        founding_check(&view, &problems);
    else if (!code && after_s > 0)
        problems_check_releases(&problems, view.hosts, view.host_count);
    if (!code && shards_await_leap(&view.shards)) /* The edit's later time would hide that. */
        problems_add(&problems, EXIT_CODE_CONFLICT, "%s", UNFINISHED_RESCUE_ADVICE);
    if (!code)
        code = problems_fail(admin, &problems, "nothing was changed");
    if (!code && must_found)
        code = founding_run(admin, map);
    *has_map = !code && (must_found || map->serial > 0);
    view_drop(&view);
    map_unref(map);
    return code;
}

enum exit_code auto_rebuild_set(struct admin *admin, uint32_t after_s)
{
    bool has_map;
    enum exit_code code = prepare(admin, after_s, &has_map);
    if (!has_map)
        return code;
    const struct map_outcome outcome = map_access_edit(admin, edit_map, &(struct setting){admin, after_s});
    code = outcome.error ? admin_fail_write(admin, &outcome) : EXIT_CODE_OK;
    map_unref(outcome.map);
    return code;
}

static enum areg_error put_machine_time(struct cluster_settings *settings, const void *arg)
{
    const uint32_t *after_s = arg;
    struct settings_field field = settings_field_of(FIELD_REBUILD_MACHINE_S);
    if (*after_s > 0)
        snprintf(field.value, sizeof field.value, "%" PRIu32, *after_s);
    return cluster_settings_put(settings, &field);
}

enum exit_code auto_rebuild_set_machine(const struct admin *admin, uint32_t after_s)
{
    return admin_edit_settings(admin, (struct settings_edit){.change = put_machine_time, .arg = &after_s});
}
