#include "reconfig/run/restore.h"

#include "client/health/summary.h"
#include "core/minmax.h"
#include "reconfig/run/allow_place.h"
#include "reconfig/run/auto_rebuild.h"
#include "reconfig/run/checks.h"
#include "reconfig/run/edit.h"
#include "reconfig/run/founding.h"

#include <stdlib.h>

/* ---------------------------------------------------------------- planning the pools */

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

/* ---------------------------------------------------------------- planning the keys */

static bool is_in_use(const struct admin *admin, const struct cluster_view *view, const struct public_key *key)
{
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        struct public_key own;
        if (host_key(host, &own) && public_key_equal(&own, key))
            return true;
    }
    return public_key_equal(&admin->own_key, key);
}

static bool is_replaced(const struct cluster_view *view, const struct allow_record *former)
{
    struct host_id id;
    struct public_key key;
    const struct host_asked *host =
        host_id_parse(former->name, &id) ? hosts_find(view->hosts, view->host_count, &id) : NULL;
    return former->grant.role == ROLE_HOST && !former->is_removed && host && host_key(host, &key) &&
           !public_key_equal(&key, &former->key);
}

static enum key_step step_of_key(const struct admin *admin, const struct cluster_view *view,
                                 const struct allow_record *former)
{
    const struct allow_record *present = allow_find(view->list, &former->key);
    if (!present)
        return is_replaced(view, former) ? KEY_STEP_REPLACED : KEY_STEP_STORE;
    if (present->is_removed)
        return former->is_removed ? KEY_STEP_NONE : KEY_STEP_REMOVED;
    if (!former->is_removed && grant_equal(&former->grant, &present->grant))
        return KEY_STEP_NONE;
    return is_in_use(admin, view, &former->key) ? KEY_STEP_IN_USE : KEY_STEP_STORE;
}

static enum exit_code plan_keys(struct restore *restore)
{
    const struct allow_list *former = restore->setup->list;
    struct allow_place place = {.admin = restore->admin};
    restore->is_secure = restore->admin->inquiry->port->is_secure;
    if (!former || !restore->is_secure)
        return EXIT_CODE_OK;
    restore->key_steps = calloc(former->record_count + 1, sizeof *restore->key_steps);
    if (!restore->key_steps)
        return admin_fail(restore->admin, AREG_ENOMEM);
    const enum exit_code code = allow_place_read(&place);
    hosts_take_facts(place.view.hosts, place.view.host_count);
    for (unsigned i = 0; !code && i < former->record_count; i++)
        restore->key_steps[i] = step_of_key(restore->admin, &place.view, &former->records[i]);
    allow_place_fini(&place);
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
    view_drop(&view);
    map_unref(map);
    return code ? code : plan_keys(restore);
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

enum exit_code restore_pools(struct restore *restore)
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

/* ---------------------------------------------------------------- the allow-list */

/* The records get a version of this cluster, so that they override those of its files. */
static enum areg_error make_changes(const struct restore *restore, struct allow_place *place)
{
    const struct allow_list *former = restore->setup->list;
    struct allow_record *records = calloc(former->record_count + 1, sizeof *records);
    unsigned count = 0;
    if (!records)
        return AREG_ENOMEM;
    for (unsigned i = 0; i < former->record_count; i++) {
        /* The plan may be hours old, and an admin may have removed the key since. */
        if (restore->key_steps[i] != KEY_STEP_STORE ||
            step_of_key(restore->admin, &place->view, &former->records[i]) != KEY_STEP_STORE)
            continue;
        records[count] = former->records[i];
        records[count++].version = allow_next_version(place->view.list);
    }
    const enum areg_error error =
        count > 0 ? allow_create(&place->changes, records, count, (struct allow_closing){0}) : AREG_OK;
    free(records);
    return error;
}

static enum exit_code store_keys(const struct restore *restore)
{
    struct allow_place place = {.admin = restore->admin};
    enum exit_code code = allow_place_read(&place);
    hosts_take_facts(place.view.hosts, place.view.host_count);
    if (!code)
        code = admin_fail(restore->admin, make_changes(restore, &place));
    if (!code && place.changes)
        code = allow_place_store(&place);
    allow_place_fini(&place);
    return code;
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
    if (!code && restore->key_steps)
        code = store_keys(restore);
    return code || setup->rebuild_after_s == 0 ? code : auto_rebuild_set(restore->admin, setup->rebuild_after_s);
}
