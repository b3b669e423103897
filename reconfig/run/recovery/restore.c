#include "reconfig/run/recovery/restore.h"

#include "client/backup/restore_state.h"
#include "core/base/minmax.h"
#include "reconfig/health/summary.h"
#include "reconfig/run/checks.h"
#include "reconfig/run/map/auto_rebuild.h"
#include "reconfig/run/map/edit.h"
#include "reconfig/run/map/founding.h"
#include "reconfig/run/settings_access.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- planning */

/* The same family on all hosts, with as much of the tolerance as they allow. */
static struct code shrink(struct code code, unsigned host_count)
{
    const unsigned n = (unsigned)u64_min(host_count, MEMBER_COUNT_MAX);
    const unsigned tolerance = (unsigned)u64_min(code_tolerance(code), (n - 1) / 2);
    if (code_hands_off(code) && tolerance > 0)
        return code_handing_off(n, n - tolerance);
    return code_plain(n, code.k > 1 && tolerance > 0 ? n - 2 * tolerance : 1);
}

static enum exit_code plan_pool(struct restore *restore, const struct cluster_view *view, const struct map *map,
                                struct restored_pool *planned)
{
    const struct pool *former = planned->former;
    const struct map_pool *present = map_pool_named(map, former->name);
    const bool was_in_file = shard_is_genesis(former->shard_first);
    const bool fits = former->code.n <= restore->host_count;
    planned->wanted = *former;
    if (!fits)
        planned->wanted.code = restore->small_code.n ? restore->small_code : shrink(former->code, restore->host_count);
    if (was_in_file && (!present || !shard_is_genesis(present->pool.shard_first))) {
        planned->step = POOL_STEP_MERGE;
        return EXIT_CODE_OK;
    }
    if (!present || present->state == POOL_CREATING) {
        planned->step = POOL_STEP_CREATE;
        return EXIT_CODE_OK;
    }
    const struct shard *first = shards_find(&view->shards, present->pool.shard_first);
    if (!first || !first->has_current || was_in_file != shard_is_genesis(present->pool.shard_first) ||
        (former->kind == POOL_OBJECTS) != (present->pool.kind == POOL_OBJECTS))
        return admin_fail_with(restore->admin, EXIT_CODE_CONFLICT,
                               "this cluster has a pool %s of another sort, or one that does not serve; nothing was "
                               "changed. Delete that pool, or use a new cluster",
                               former->name);
    if (!fits && restore->small_code.n == 0)
        planned->wanted.code = first->current.code;
    planned->wanted.kind = pool_kind_max(former->kind, first->current.kind);
    planned->wanted.shard_count = present->pool.shard_count;
    const bool is_same =
        code_equal(planned->wanted.code, first->current.code) && planned->wanted.kind == first->current.kind;
    planned->step = is_same ? POOL_STEP_NONE : POOL_STEP_CHANGE;
    return EXIT_CODE_OK;
}

static enum exit_code find_open(const struct admin *admin, uint64_t *open_id)
{
    struct cluster_settings settings;
    const enum exit_code code = admin_read_settings(admin, &settings);
    *open_id = restore_state_of(&settings).open_id;
    cluster_settings_fini(&settings);
    return code;
}

enum exit_code restore_plan(struct restore *restore)
{
    struct admin *admin = restore->admin;
    struct map *map = NULL;
    struct cluster_view view;
    enum exit_code code = admin_survey(admin, &map, &view);
    if (!code)
        code = hosts_check_admin(admin, view.hosts, view.host_count);
    for (unsigned i = 0; !code && i < map->host_count; i++)
        restore->host_count += map->hosts[i].weight > 0;
    if (!code && restore->small_code.n > restore->host_count)
        code = admin_fail_usage(admin, "--code needs more than the %u hosts of this cluster", restore->host_count);
    for (unsigned i = 0; !code && i < restore->setup->pool_count; i++) {
        restore->pools[i].former = &restore->setup->pools[i];
        code = plan_pool(restore, &view, map, &restore->pools[i]);
    }
    for (unsigned i = 0; !code && i < map->pool_count; i++)
        restore->has_data |= usage_of(&view, &map->pools[i].pool).key_count > 0;
    restore->founds_map = !code && map->serial == 0;
    view_drop(&view);
    map_unref(map);
    if (!code)
        code = find_open(admin, &restore->open_id);
    return code ? code : restore_plan_keys(restore);
}

void restore_fini(struct restore *restore)
{
    free(restore->key_steps);
}

/* ---------------------------------------------------------------- edits of the map */

static enum exit_code run_edit(struct restore *restore, struct edit edit)
{
    /* The plan has shown the codes, also those that tolerate no failure. */
    static const struct edit_flags flags = {
        .reason = "restore", .weight = NOT_GIVEN, .shard_count = NOT_GIVEN, .is_forced = true};
    edit.admin = restore->admin;
    edit.flags = &flags;
    return edit_run(&edit);
}

/* A client that still runs has bound the pool's name to its number. It must never find another pool there. */
static enum exit_code create_pool(struct edit *edit)
{
    const struct pool *pool = &((const struct restored_pool *)edit->arg)->wanted;
    struct map *map = edit->made.map;
    map->next_pool_number = (uint32_t)u64_max(map->next_pool_number, shard_pool_number(pool->shard_first));
    return edit_verdict(edit, map_edit_create_pool(&edit->made, pool));
}

static enum exit_code change_pool(struct edit *edit)
{
    const struct pool *pool = &((const struct restored_pool *)edit->arg)->wanted;
    return edit_verdict(edit, map_edit_set_code(&edit->made, pool->name, pool->code) &&
                                  map_edit_set_kind(&edit->made, pool->name, pool->kind));
}

static enum exit_code make_pools(struct restore *restore)
{
    enum exit_code code = EXIT_CODE_OK;
    for (const struct restored_pool *pool = restore->pools; !code && pool < restore->pools + restore->setup->pool_count;
         pool++) {
        const bool creates = pool->step == POOL_STEP_CREATE;
        if (!creates && pool->step != POOL_STEP_CHANGE)
            continue;
        admin_say(restore->admin, "%s pool %s", creates ? "creating" : "changing", pool->wanted.name);
        code = run_edit(
            restore,
            (struct edit){.pool_name = pool->wanted.name, .make = creates ? create_pool : change_pool, .arg = pool});
    }
    return code;
}

static enum exit_code compact_pools(struct edit *edit)
{
    const struct shards *shards = &edit->view.shards;
    for (const struct shard *shard = shards->at; shard < shards->at + shards->count; shard++)
        if (shard->has_current && shard->current.kind == POOL_TRANSACTIONAL && shard->shard != MAP_SHARD)
            map_edit_renew(&edit->made, &shard->current);
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- edits of the settings */

static enum areg_error put_id(struct cluster_settings *settings, struct settings_field field, uint64_t export_id)
{
    field.value[0] = 0;
    if (export_id != 0)
        snprintf(field.value, sizeof field.value, "%016" PRIx64, export_id);
    return cluster_settings_put(settings, &field);
}

static enum areg_error put_state(struct cluster_settings *settings, const void *arg)
{
    const struct restore_state *state = arg;
    const enum areg_error error =
        put_id(settings, cluster_settings_get(settings, FIELD_RESTORE_OPEN, NULL), state->open_id);
    return error ? error
                 : put_id(settings, cluster_settings_get(settings, FIELD_RESTORE_DONE, NULL), state->restored_id);
}

bool restore_takes_setting(const struct restore *restore, const struct settings_field *field)
{
    const struct cluster_setup *setup = restore->setup;
    if (settings_field_is(field, FIELD_MACHINE)) /* Like a rack, it tells where a host of the former cluster was. */
        return false;
    if (field->scope != SCOPE_POOL)
        return field->scope != SCOPE_STATE && !settings_field_is_orphan(field, restore->admin->inquiry->map);
    for (const struct pool *former = setup->pools; former < setup->pools + setup->pool_count; former++)
        if (strcmp(former->name, field->owner.name) == 0 &&
            shard_pool_number(former->shard_first) == field->owner.pool_number)
            return true;
    return false;
}

/* A field of a pool goes to the pool of that name, which may have another number here. */
static bool find_owner(const struct restore *restore, struct settings_field *field)
{
    if (!restore_takes_setting(restore, field))
        return false;
    if (field->scope != SCOPE_POOL)
        return true;
    const struct map_pool *present = map_pool_named(restore->admin->inquiry->map, field->owner.name);
    if (present)
        field->owner = settings_owner_of_pool(&present->pool);
    return present != NULL;
}

/* A restore of other files that has begun meanwhile stays open. */
static enum areg_error complete(struct cluster_settings *settings, const void *arg)
{
    const struct restore *restore = arg;
    const struct restore_state state = restore_state_of(settings);
    if (state.is_open && state.open_id != restore->export_id)
        return AREG_ESTALE;
    struct settings_field field;
    enum areg_error error = put_state(settings, &(struct restore_state){.restored_id = restore->export_id});
    for (size_t offset = 0; !error && cluster_settings_next(&restore->setup->settings, &offset, &field);)
        if (find_owner(restore, &field))
            error = cluster_settings_put(settings, &field);
    return error;
}

static enum areg_error abandon(struct cluster_settings *settings, const void *arg)
{
    (void)arg;
    return put_id(settings, cluster_settings_get(settings, FIELD_RESTORE_OPEN, NULL), 0);
}

enum exit_code restore_abandon(struct admin *admin, uint64_t *open_id)
{
    struct map *map = NULL;
    struct cluster_view view;
    enum exit_code code = admin_survey(admin, &map, &view);
    if (!code)
        code = hosts_check_admin(admin, view.hosts, view.host_count);
    if (!code)
        code = find_open(admin, open_id);
    if (!code && map->serial > 0)
        code = admin_edit_settings(admin, (struct settings_edit){.change = abandon, .reason = "restore --abandon"});
    view_drop(&view);
    map_unref(map);
    return code;
}

/* ---------------------------------------------------------------- the steps */

static enum exit_code found_map(struct admin *admin)
{
    struct map *map = NULL;
    struct cluster_view view;
    struct problems problems = {0};
    enum exit_code code = admin_survey(admin, &map, &view);
    if (!code && map->serial == 0) {
        founding_check(&view, &problems);
        code = problems_fail(admin, &problems, "nothing was changed");
        code = code ? code : founding_run(admin, map);
    }
    view_drop(&view);
    map_unref(map);
    return code;
}

enum exit_code restore_begin(struct restore *restore)
{
    const struct restore_state state = {.open_id = restore->export_id};
    inquiry_renew(restore->admin->inquiry);
    enum exit_code code = found_map(restore->admin);
    if (!code)
        code = admin_edit_settings(restore->admin,
                                   (struct settings_edit){.change = put_state, .arg = &state, .reason = "restore"});
    if (!code)
        code = restore_store_keys(restore, KEY_STEP_OVERRIDE);
    if (!code && restore->closes)
        code = restore_close_cluster(restore);
    return code ? code : make_pools(restore);
}

enum exit_code restore_finish(struct restore *restore)
{
    const struct cluster_setup *setup = restore->setup;
    enum exit_code code = EXIT_CODE_OK;
    bool has_tokens = false;
    for (unsigned i = 0; i < setup->pool_count; i++)
        has_tokens |= setup->pools[i].kind == POOL_TRANSACTIONAL;
    inquiry_renew(restore->admin->inquiry);
    if (has_tokens) {
        admin_say(restore->admin, "compacting the transactional pools, so that tokens keep rising");
        code = run_edit(restore, (struct edit){.make = compact_pools});
    }
    if (!code && setup->rebuild_after_s > 0)
        code = auto_rebuild_set(restore->admin, setup->rebuild_after_s);
    if (!code)
        code = restore_store_keys(restore, KEY_STEP_ADMIT);
    inquiry_update_map(restore->admin->inquiry);
    if (!code)
        code = admin_edit_settings(restore->admin,
                                   (struct settings_edit){.change = complete, .arg = restore, .reason = "restore"});
    return code ? code : restore_store_keys(restore, KEY_STEP_OWN);
}
