/*
 * The plan and the steps of a restore. The cluster is a map, settings and an allow-list in memory, and notes each step.
 */
#include "client/backup/restore_state.h"
#include "core/base/minmax.h"
#include "core/text/append.h"
#include "reconfig/health/summary.h"
#include "reconfig/run/checks.h"
#include "reconfig/run/map/auto_rebuild.h"
#include "reconfig/run/map/edit.h"
#include "reconfig/run/map/founding.h"
#include "reconfig/run/recovery/restore.h"
#include "reconfig/run/security/secure.h"
#include "reconfig/run/settings_access.h"
#include "tests/fault/memory.h"
#include "tests/unit/helpers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define EXPORT_ID UINT64_C(0xabcdef0100000000)

enum { HOST_COUNT = 7, VIEW_SHARD_COUNT = 16, TEXT_BYTES = 2048, OWN_KEY = 100 };

static struct {
    struct map *map;
    struct shard shards[VIEW_SHARD_COUNT];
    struct host_asked hosts[HOST_COUNT];
    struct cluster_settings settings;
    struct allow_list *list;
    const char *pool_with_data;
    const char *silent_pool;
    const char *unlisted_pool;
    bool prevents_founding;
    const struct cluster_view *open_view; /* of the last survey, until it is dropped */

    char steps[TEXT_BYTES];
    char told[TEXT_BYTES];
    unsigned step_count;
    unsigned failing_step; /* from 1; 0: none */

    struct port port;
    struct inquiry inquiry;
    struct console console;
    struct admin admin;
    struct cluster_setup setup;
    struct restore restore;
} world;

/* ---------------------------------------------------------------- the cluster */

static enum exit_code step(const char *name)
{
    text_append(world.steps, sizeof world.steps, "%s%s", world.steps[0] ? " " : "", name);
    return ++world.step_count == world.failing_step ? EXIT_CODE_UNAVAILABLE : EXIT_CODE_OK;
}

static bool is_named(const struct pool *pool, const char *name)
{
    return name && strcmp(pool->name, name) == 0;
}

/* Each pool has one shard, which is as the map wants it. */
static struct cluster_view view_of_world(void)
{
    struct cluster_view view = {
        .shards.at = world.shards, .hosts = world.hosts, .host_count = HOST_COUNT, .list = world.list};
    for (const struct map_pool *entry = world.map->pools; entry < world.map->pools + world.map->pool_count; entry++) {
        const struct pool *pool = &entry->pool;
        if (!is_named(pool, world.unlisted_pool))
            world.shards[view.shards.count++] =
                (struct shard){.shard = pool->shard_first,
                               .has_current = !is_named(pool, world.silent_pool),
                               .current = {.shard = pool->shard_first, .code = pool->code, .kind = pool->kind}};
    }
    return view;
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
typeof(admin_survey) __wrap_admin_survey;
typeof(view_drop) __wrap_view_drop;
typeof(hosts_check_admin) __wrap_hosts_check_admin;
typeof(usage_of) __wrap_usage_of;
typeof(admin_read_settings) __wrap_admin_read_settings;
typeof(admin_edit_settings) __wrap_admin_edit_settings;
typeof(founding_check) __wrap_founding_check;
typeof(founding_run) __wrap_founding_run;
typeof(edit_run) __wrap_edit_run;
typeof(auto_rebuild_set) __wrap_auto_rebuild_set;
typeof(inquiry_update_map) __wrap_inquiry_update_map;
typeof(allow_place_read) __wrap_allow_place_read;
typeof(allow_place_store) __wrap_allow_place_store;
typeof(secure_prepare) __wrap_secure_prepare;
typeof(secure_store) __wrap_secure_store;

enum exit_code __wrap_admin_survey(struct admin *admin, struct map **map, struct cluster_view *view)
{
    (void)admin;
    assert_null(world.open_view);
    world.open_view = view;
    const enum exit_code code = step("survey");
    *map = code ? NULL : map_ref(world.map);
    *view = code ? (struct cluster_view){0} : view_of_world();
    return code;
}

void __wrap_view_drop(struct cluster_view *view)
{
    if (view == world.open_view)
        world.open_view = NULL;
}

enum exit_code __wrap_hosts_check_admin(const struct admin *admin, const struct host_asked *hosts, unsigned host_count)
{
    (void)admin, (void)hosts, (void)host_count;
    return step("admin?");
}

struct usage __wrap_usage_of(const struct cluster_view *view, const struct pool *pool)
{
    (void)view;
    return (struct usage){.key_count = is_named(pool, world.pool_with_data)};
}

enum exit_code __wrap_admin_read_settings(const struct admin *admin, struct cluster_settings *settings)
{
    (void)admin;
    *settings = cluster_settings_ref(&world.settings);
    return step("settings?");
}

enum exit_code __wrap_admin_edit_settings(const struct admin *admin, struct settings_edit edit)
{
    __attribute__((cleanup(cluster_settings_fini))) struct cluster_settings next =
        cluster_settings_ref(&world.settings);
    enum exit_code code = step("settings");
    assert_true(world.map->serial > 0);
    code = code ? code : admin_fail(admin, edit.change(&next, edit.arg));
    if (!code) {
        cluster_settings_fini(&world.settings);
        world.settings = cluster_settings_ref(&next);
    }
    return code;
}

void __wrap_founding_check(const struct cluster_view *view, struct problems *problems)
{
    (void)view;
    if (world.prevents_founding)
        problems_add(problems, EXIT_CODE_REFUSED, "a host is down");
}

enum exit_code __wrap_founding_run(const struct admin *admin, const struct map *forecast)
{
    (void)admin, (void)forecast;
    const enum exit_code code = step("found");
    world.map->serial = !code;
    return code;
}

enum exit_code __wrap_edit_run(struct edit *edit)
{
    enum exit_code code = step(edit->pool_name ? edit->pool_name : "compact");
    assert_true(edit->admin == &world.admin && edit->flags->is_forced);
    edit->view = view_of_world();
    assert_true(map_edit_begin(&edit->made, world.map));
    code = code ? code : edit->make(edit);
    if (!code) {
        map_unref(world.map);
        world.map = map_ref(edit->made.map);
        for (unsigned i = 0; i < world.map->pool_count; i++)
            world.map->pools[i].state = POOL_READY;
    }
    map_edit_fini(&edit->made);
    return code;
}

enum exit_code __wrap_auto_rebuild_set(struct admin *admin, uint32_t after_s)
{
    (void)admin;
    assert_int_equal(after_s, world.setup.rebuild_after_s);
    return step("rebuild");
}

bool __wrap_inquiry_update_map(struct inquiry *inquiry)
{
    inquiry->map = world.map;
    return true;
}

enum exit_code __wrap_allow_place_read(struct allow_place *place)
{
    const enum exit_code code = step("keys?");
    place->view = code ? (struct cluster_view){0} : view_of_world();
    return code;
}

enum exit_code __wrap_allow_place_store(struct allow_place *place)
{
    const enum exit_code code = step("keys");
    struct allow_list *merged;
    assert_int_equal(allow_merge(&merged, world.list, place->changes), AREG_OK);
    allow_unref(code ? merged : world.list);
    world.list = code ? world.list : merged;
    return code;
}

enum exit_code __wrap_secure_prepare(struct secure_change *change)
{
    assert_true(change->closes);
    return step("close?");
}

enum exit_code __wrap_secure_store(const struct secure_change *change)
{
    (void)change;
    return step("close");
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void tell(const struct admin *admin, enum tone tone, enum exit_code code, const char *text)
{
    (void)admin, (void)tone, (void)code;
    text_append(world.told, sizeof world.told, "%s\n", text);
}

static int close_world(void **)
{
    restore_fini(&world.restore);
    setup_fini(&world.setup);
    cluster_settings_fini(&world.settings);
    allow_unref(world.list);
    map_unref(world.map);
    memset(&world, 0, sizeof world);
    return 0;
}

/* Seven hosts, of which the first ones have a weight. Host sN runs with the key N. */
static void open_world(unsigned weighted_count)
{
    static struct map empty;
    close_world(NULL);
    world.map = map_copy(&empty);
    world.map->serial = world.map->next_pool_number = 1;
    world.map->host_count = HOST_COUNT;
    for (unsigned i = 0; i < HOST_COUNT; i++) {
        snprintf(world.hosts[i].id.text, sizeof world.hosts[i].id.text, "s%u", i + 1);
        world.hosts[i].status.security.has_key = i < HOST_COUNT - 1;
        world.hosts[i].status.security.key.bytes[0] = (uint8_t)(i + 1);
        world.map->hosts[i] = (struct map_host){.id = world.hosts[i].id, .weight = i < weighted_count};
    }
    world.console = silent_console;
    world.console.tell = tell;
    world.inquiry.port = &world.port;
    world.admin = (struct admin){.inquiry = &world.inquiry, .console = &world.console, .own_key = {{OWN_KEY}}};
}

static struct code code_of(const char *text)
{
    struct code code = {0};
    assert_true(!text || code_parse(text, &code) == AREG_OK);
    return code;
}

/* The number 0 is for the pools of the cluster file. */
static struct pool pool_of(const char *name, const char *code, enum pool_kind kind, uint32_t number)
{
    struct pool pool = {.code = code_of(code), .kind = kind, .shard_count = 1, .shard_first = number * POOL_SHARD_SPAN};
    snprintf(pool.name, sizeof pool.name, "%s", name);
    return pool;
}

static struct map_pool *add_present(struct pool pool)
{
    const struct map_pool added = {.pool = pool, .state = POOL_READY, .shards = calloc(1, sizeof(struct map_shard))};
    world.map->next_pool_number =
        (uint32_t)u64_max(world.map->next_pool_number, shard_pool_number(pool.shard_first) + 1);
    return map_add_pool(world.map, &added);
}

static void add_former(struct pool pool)
{
    pool.shard_count = 2;
    world.setup.pools[world.setup.pool_count++] = pool;
}

static enum exit_code plan(const char *small_code)
{
    restore_fini(&world.restore);
    world.restore = (struct restore){&world.admin, &world.setup, code_of(small_code), .export_id = EXPORT_ID};
    return restore_plan(&world.restore);
}

static void assert_steps(const char *steps)
{
    assert_string_equal(world.steps, steps);
    world.steps[0] = 0;
}

static void put_field(struct cluster_settings *settings, struct settings_field field)
{
    assert_int_equal(cluster_settings_put(settings, &field), AREG_OK);
}

static void assert_state(uint64_t open_id, uint64_t restored_id)
{
    assert_int_equal(restore_state_of(&world.settings).open_id, open_id);
    assert_int_equal(restore_state_of(&world.settings).restored_id, restored_id);
}

/* ---------------------------------------------------------------- pools */

static void a_code_that_needs_more_hosts_keeps_its_family_and_what_it_can_of_its_tolerance(void **)
{
    static const struct {
        const char *former;
        unsigned host_count;
        const char *small_code, *wanted;
    } rows[] = {{"rs:5,3", 5, "repl:3", "rs:5,3"}, {"rs:5,3", 4, "repl:4", "repl:4"}, {"rs:9,5", 7, NULL, "rs:7,3"},
                {"rs:9,7", 5, NULL, "rs:5,3"},     {"rs:5,3", 2, NULL, "repl:2"},     {"repl:7", 6, NULL, "repl:6"},
                {"ec:6+2", 6, NULL, "ec:4+2"},     {"ec:6+2", 4, NULL, "ec:3+1"},     {"ec:6+2", 2, NULL, "repl:2"}};
    char text[CODE_TEXT_BYTES];
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        open_world(rows[i].host_count);
        add_former(pool_of("p", rows[i].former, POOL_PLAIN, 1));
        assert_int_equal(plan(rows[i].small_code), EXIT_CODE_OK);
        assert_int_equal(world.restore.pools[0].step, POOL_STEP_CREATE);
        assert_string_equal(code_print(world.restore.pools[0].wanted.code, text), rows[i].wanted);
    }
    assert_int_equal(plan("repl:3"), EXIT_CODE_USAGE);
    assert_non_null(strstr(world.told, "more than the 2 hosts"));
    world.failing_step = world.step_count + 1;
    assert_int_equal(plan("repl:3"), EXIT_CODE_UNAVAILABLE); /* The hosts could not be counted. */
}

static void a_pool_that_exists_is_changed_only_as_far_as_needed(void **)
{
    enum { CONFLICT = -1 };
    static const struct {
        const char *former_code;
        enum pool_kind former_kind, present_kind;
        uint32_t former_number, present_number;
        const char *small_code;
        int step;
        const char *wanted;
    } rows[] = {
        {"repl:3", POOL_PLAIN, POOL_PLAIN, 0, 0, NULL, POOL_STEP_NONE, "repl:3"},
        {"repl:3", POOL_PLAIN, POOL_DECIDED, 1, 2, NULL, POOL_STEP_NONE, "repl:3"},
        {"repl:3", POOL_OBJECTS, POOL_OBJECTS, 1, 1, NULL, POOL_STEP_NONE, "repl:3"},
        {"repl:3", POOL_DECIDED, POOL_PLAIN, 0, 0, NULL, POOL_STEP_CHANGE, "repl:3"},
        {"rs:5,3", POOL_PLAIN, POOL_PLAIN, 1, 1, NULL, POOL_STEP_CHANGE, "rs:5,3"},
        {"rs:9,7", POOL_PLAIN, POOL_PLAIN, 1, 1, NULL, POOL_STEP_NONE, "repl:3"},
        {"rs:9,7", POOL_PLAIN, POOL_PLAIN, 1, 1, "repl:5", POOL_STEP_CHANGE, "repl:5"},
        {"repl:3", POOL_PLAIN, POOL_PLAIN, 0, 1, NULL, POOL_STEP_MERGE, NULL},
        {"repl:3", POOL_PLAIN, POOL_PLAIN, 1, 0, NULL, CONFLICT, NULL},
        {"repl:3", POOL_OBJECTS, POOL_TRANSACTIONAL, 1, 1, NULL, CONFLICT, NULL},
        {"repl:3", POOL_PLAIN, POOL_OBJECTS, 1, 1, NULL, CONFLICT, NULL},
    };
    const struct restored_pool *planned = &world.restore.pools[0];
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        open_world(5);
        add_former(pool_of("p", rows[i].former_code, rows[i].former_kind, rows[i].former_number));
        add_former(pool_of("other", "repl:3", POOL_PLAIN, 0));
        add_present(pool_of("p", "repl:3", rows[i].present_kind, rows[i].present_number));
        assert_int_equal(plan(rows[i].small_code), rows[i].step == CONFLICT ? EXIT_CODE_CONFLICT : EXIT_CODE_OK);
        if (rows[i].step == CONFLICT)
            continue;
        assert_int_equal(planned->step, rows[i].step);
        assert_int_equal(world.restore.pools[1].step, POOL_STEP_MERGE);
        assert_steps("survey admin? settings?");
        assert_int_equal(restore_begin(&world.restore), EXIT_CODE_OK);
        assert_steps(rows[i].step == POOL_STEP_CHANGE ? "survey settings p" : "survey settings");
        assert_string_equal(world.told, rows[i].step == POOL_STEP_CHANGE ? "changing pool p\n" : "");
        const struct pool *pool = &world.map->pools[0].pool;
        assert_true(!rows[i].wanted || (code_equal(pool->code, code_of(rows[i].wanted)) &&
                                        pool->kind == pool_kind_max(rows[i].former_kind, rows[i].present_kind) &&
                                        planned->wanted.kind == pool->kind && planned->wanted.shard_count == 1));
    }
}

static void a_pool_must_serve_unless_it_is_still_being_created(void **)
{
    open_world(5);
    add_former(pool_of("p", "repl:3", POOL_PLAIN, 1));
    struct map_pool *present = add_present(pool_of("p", "repl:3", POOL_PLAIN, 1));
    world.silent_pool = "p";
    assert_int_equal(plan(NULL), EXIT_CODE_CONFLICT);
    world.unlisted_pool = "p";
    assert_int_equal(plan(NULL), EXIT_CODE_CONFLICT);
    present->state = POOL_CREATING;
    assert_int_equal(plan(NULL), EXIT_CODE_OK);
    assert_int_equal(world.restore.pools[0].step, POOL_STEP_CREATE);
    assert_false(world.restore.has_data || world.restore.founds_map || world.restore.is_secure);
    world.pool_with_data = "p";
    assert_int_equal(plan(NULL), EXIT_CODE_OK);
    assert_true(world.restore.has_data);
}

static void pools_keep_their_numbers_if_these_are_free_and_settings_follow_their_pools(void **)
{
    static const struct settings_field fields[] = {
        {SCOPE_STATE, .name = "fact", .value = "lost"}, {SCOPE_CLUSTER, .name = "all", .value = "kept"},
        {SCOPE_POOL, {"p", 1}, "own", "kept"},          {SCOPE_POOL, {"q", 1}, "of-a-deleted-pool", "lost"},
        {SCOPE_POOL, {"q", 9}, "own", "kept"},          {SCOPE_POOL, {"merged", 0}, "own", "lost"},
        {SCOPE_POOL, {"here", 1}, "unknown", "lost"},   {SCOPE_HOST, {"s1", 0}, "own", "kept"},
        {SCOPE_HOST, {"gone", 0}, "own", "lost"},       {SCOPE_HOST, {"s1", 0}, "machine", "lost"},
        {SCOPE_STATE, {"s1", 0}, "removed", "lost"},
    };
    open_world(5);
    add_present(pool_of("here", "repl:3", POOL_PLAIN, 1));
    add_former(pool_of("merged", "repl:3", POOL_PLAIN, 0));
    add_former(pool_of("p", "repl:3", POOL_PLAIN, 1));
    add_former(pool_of("q", "repl:3", POOL_OBJECTS, 9));
    for (size_t i = 0; i < COUNT_OF(fields); i++)
        put_field(&world.setup.settings, fields[i]);
    assert_int_equal(plan(NULL), EXIT_CODE_OK);
    assert_int_equal(restore_begin(&world.restore), EXIT_CODE_OK);
    assert_int_equal(restore_finish(&world.restore), EXIT_CODE_OK);
    assert_steps("survey admin? settings? survey settings p q settings");
    assert_string_equal(world.told, "creating pool p\ncreating pool q\n");
    assert_int_equal(map_pool_named(world.map, "q")->pool.shard_first, 9 * POOL_SHARD_SPAN);

    char found[TEXT_BYTES] = "";
    struct settings_field field;
    for (size_t offset = 0; cluster_settings_next(&world.settings, &offset, &field);)
        text_append(found, sizeof found, "%s/%u/%s=%s ", field.owner.name, field.owner.pool_number, field.name,
                    field.value);
    assert_string_equal(found, "/0/restore.done=abcdef0100000000 /0/all=kept p/2/own=kept q/9/own=kept s1/0/own=kept ");
}

static void only_transactional_pools_are_compacted(void **)
{
    static const char *const names[] = {"decided", "objects", "silent", "txn"};
    static const enum pool_kind kinds[] = {POOL_DECIDED, POOL_OBJECTS, POOL_TRANSACTIONAL, POOL_TRANSACTIONAL};
    open_world(5);
    struct pool own = pool_of(MAP_POOL_NAME, "repl:3", POOL_TRANSACTIONAL, 0);
    own.shard_first = MAP_SHARD;
    add_present(own);
    for (uint32_t i = 0; i < COUNT_OF(names); i++)
        add_present(pool_of(names[i], "repl:3", kinds[i], i + 1));
    add_former(pool_of("txn", "repl:3", POOL_TRANSACTIONAL, 1));
    add_former(pool_of("decided", "repl:3", POOL_DECIDED, 2));
    world.silent_pool = "silent";
    assert_int_equal(plan(NULL), EXIT_CODE_OK);
    assert_int_equal(restore_finish(&world.restore), EXIT_CODE_OK);
    assert_non_null(strstr(world.told, "compacting"));
    for (unsigned i = 0; i < world.map->pool_count; i++)
        assert_int_equal(world.map->pools[i].shards[0].index_min, is_named(&world.map->pools[i].pool, "txn"));
}

/* ---------------------------------------------------------------- keys */

enum { ABSENT = 0, REMOVED = -1 }; /* beside the roles */

/* NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding): the order is that of the rows */
struct key_row {
    uint8_t key;
    const char *name;
    int former, present;
    enum key_step step;
};

static struct allow_list *list_of(const struct key_row *rows, size_t count, bool is_former, bool is_closed)
{
    struct allow_record records[16];
    struct allow_list *list;
    unsigned record_count = 0;
    for (const struct key_row *row = rows; row < rows + count; row++) {
        const int role = is_former ? row->former : row->present;
        records[record_count] = (struct allow_record){.key = {{row->key}},
                                                      .grant.role = role == REMOVED ? ROLE_HOST : (enum role)role,
                                                      .is_removed = role == REMOVED,
                                                      .version = is_former ? 1 : 5};
        snprintf(records[record_count].name, sizeof records[0].name, "%s", row->name);
        record_count += role != ABSENT;
    }
    assert_int_equal(allow_create(&list, records, record_count, (struct allow_closing){is_closed, 1}), AREG_OK);
    return list;
}

static void set_keys(const struct key_row *rows, size_t count, bool was_closed, bool is_closed)
{
    world.port.is_secure = true;
    world.setup.list = list_of(rows, count, true, was_closed);
    world.list = list_of(rows, count, false, is_closed);
}

static int present_role(uint8_t key)
{
    const struct allow_record *record = allow_find(world.list, &(struct public_key){{key}});
    return !record ? ABSENT : record->is_removed ? REMOVED : (int)record->grant.role;
}

/* By ascending keys. */
static const struct key_row keys[] = {
    {1, "s1", ROLE_HOST, ROLE_HOST, KEY_STEP_NONE},
    {2, "s2", ROLE_HOST, ABSENT, KEY_STEP_ADMIT},
    {7, "s7", REMOVED, ROLE_HOST, KEY_STEP_OVERRIDE}, /* The host reports no key. */
    {20, "s3", ROLE_HOST, ABSENT, KEY_STEP_REPLACED},
    {21, "s3", ROLE_WRITE, ABSENT, KEY_STEP_ADMIT},
    {22, "s7", ROLE_HOST, ABSENT, KEY_STEP_ADMIT},
    {23, "s9", ROLE_HOST, ABSENT, KEY_STEP_ADMIT},
    {24, "s3", REMOVED, ABSENT, KEY_STEP_OVERRIDE},
    {25, "both", REMOVED, REMOVED, KEY_STEP_NONE},
    {26, "removed-here", ROLE_WRITE, REMOVED, KEY_STEP_REMOVED},
    {27, "lowered", ROLE_READ, ROLE_ADMIN, KEY_STEP_OVERRIDE},
    {OWN_KEY, "own", REMOVED, ROLE_ADMIN, KEY_STEP_OWN},
};

static void removals_come_before_the_data_and_admissions_after_it(void **)
{
    open_world(5);
    set_keys(keys, COUNT_OF(keys), true, true);
    assert_int_equal(plan(NULL), EXIT_CODE_OK);
    assert_true(world.restore.changes_own_key && world.restore.is_secure && !world.restore.closes);
    assert_int_equal(restore_begin(&world.restore), EXIT_CODE_OK);
    for (size_t i = 0; i < COUNT_OF(keys); i++) {
        assert_int_equal(world.restore.key_steps[i], keys[i].step);
        assert_int_equal(present_role(keys[i].key),
                         keys[i].step == KEY_STEP_OVERRIDE ? keys[i].former : keys[i].present);
    }
    assert_int_equal(restore_finish(&world.restore), EXIT_CODE_OK);
    for (size_t i = 0; i < COUNT_OF(keys); i++)
        assert_int_equal(present_role(keys[i].key),
                         keys[i].step >= KEY_STEP_REMOVED ? keys[i].present : keys[i].former);

    world.steps[0] = 0;
    assert_int_equal(plan(NULL), EXIT_CODE_OK);
    assert_false(world.restore.changes_own_key);
    assert_int_equal(restore_finish(&world.restore), EXIT_CODE_OK);
    assert_steps("survey admin? settings? keys? settings");
}

static void a_key_that_an_admin_changes_during_the_import_stays_so(void **)
{
    static const struct key_row planned[] = {{30, "new", ROLE_WRITE, ABSENT, KEY_STEP_ADMIT},
                                             {31, "s1", ROLE_HOST, ABSENT, KEY_STEP_REPLACED}};
    static const struct key_row later[] = {{30, "new", .present = REMOVED}};
    open_world(5);
    set_keys(planned, COUNT_OF(planned), false, false);
    assert_int_equal(plan(NULL), EXIT_CODE_OK);
    assert_false(world.restore.closes);
    allow_unref(world.list);
    world.list = list_of(later, 1, false, false);
    world.hosts[0].status.security.has_key = false;
    assert_int_equal(restore_finish(&world.restore), EXIT_CODE_OK);
    assert_steps("survey admin? settings? keys? keys? settings");
}

static void a_host_with_a_removed_key_prevents_the_restore(void **)
{
    static const struct key_row rows[] = {{1, "s1", ROLE_HOST, ROLE_HOST, KEY_STEP_NONE},
                                          {2, "s2", REMOVED, ROLE_HOST, KEY_STEP_IN_USE}};
    open_world(5);
    set_keys(rows, COUNT_OF(rows), false, false);
    assert_int_equal(plan(NULL), EXIT_CODE_REFUSED);
    assert_non_null(strstr(world.told, "s2 runs with a key that the exported cluster had removed"));
    assert_null(strstr(world.told, "s1 runs"));

    /* Keys count only if both clusters have them. */
    world.port.is_secure = false;
    assert_int_equal(plan(NULL), EXIT_CODE_OK);
    assert_int_equal(restore_finish(&world.restore), EXIT_CODE_OK);
    world.port.is_secure = true;
    setup_fini(&world.setup);
    assert_int_equal(plan(NULL), EXIT_CODE_OK);
    assert_int_equal(restore_finish(&world.restore), EXIT_CODE_OK);
}

/* ---------------------------------------------------------------- the steps */

static enum exit_code restore_all(void)
{
    enum exit_code code = plan(NULL);
    code = code ? code : restore_begin(&world.restore);
    return code ? code : restore_finish(&world.restore);
}

static void a_restore_stops_at_any_failure_is_open_until_its_keys_are_admitted_and_can_be_repeated(void **)
{
    static const char steps[] =
        "survey admin? settings? keys? survey found settings keys? keys close? close p q compact "
        "rebuild keys? keys settings keys? keys";
    enum { OPENING_STEP = 7, COMPLETING_STEP = 18, STEP_COUNT = 20 };
    for (unsigned failing = 1; failing <= STEP_COUNT + 1; failing++) {
        open_world(5);
        world.map->serial = 0;
        add_former(pool_of("p", "repl:3", POOL_TRANSACTIONAL, 1));
        add_former(pool_of("q", "repl:3", POOL_PLAIN, 2));
        world.setup.rebuild_after_s = 1;
        set_keys(keys, COUNT_OF(keys), true, false);
        world.failing_step = failing;
        assert_int_equal(restore_all(), failing > STEP_COUNT ? EXIT_CODE_OK : EXIT_CODE_UNAVAILABLE);
        assert_int_equal(world.step_count, u64_min(failing, STEP_COUNT));
        assert_memory_equal(world.steps, steps, strlen(world.steps));
        assert_int_equal(world.restore.founds_map, failing > 2);
        const bool is_open = failing > OPENING_STEP && failing <= COMPLETING_STEP;
        assert_state(is_open ? EXPORT_ID : 0, failing > COMPLETING_STEP ? EXPORT_ID : 0);

        world.failing_step = 0;
        assert_int_equal(restore_all(), EXIT_CODE_OK);
        assert_int_equal(world.restore.open_id, is_open ? EXPORT_ID : 0);
        assert_state(0, EXPORT_ID);
        assert_true(present_role(OWN_KEY) == REMOVED && world.map->pool_count == 2);
    }
}

static void without_memory_a_restore_fails_and_leaves_out_no_key_or_setting(void **)
{
    open_world(5);
    set_keys(keys, COUNT_OF(keys), true, true);
    memory_fail(1, false);
    assert_int_equal(plan(NULL), EXIT_CODE_ERROR);
    assert_int_equal(plan(NULL), EXIT_CODE_OK);
    memory_fail(1, false);
    assert_int_equal(restore_store_keys(&world.restore, KEY_STEP_OVERRIDE), EXIT_CODE_ERROR);

    open_world(5);
    put_field(&world.setup.settings, (struct settings_field){SCOPE_CLUSTER, .name = "a", .value = "1"});
    put_field(&world.setup.settings, (struct settings_field){SCOPE_CLUSTER, .name = "b", .value = "2"});
    assert_int_equal(plan(NULL), EXIT_CODE_OK);
    bool has_failed = true;
    for (unsigned nth = 1; has_failed; nth++) {
        memory_fail(nth, false);
        const enum exit_code code = restore_finish(&world.restore);
        has_failed = memory_calm();
        assert_int_equal(code, has_failed ? EXIT_CODE_ERROR : EXIT_CODE_OK);
    }
}

static void each_half_has_the_whole_timeout_and_the_map_is_founded_only_if_it_can_be(void **)
{
    open_world(5);
    assert_int_equal(plan(NULL), EXIT_CODE_OK);
    world.inquiry.wasted_ns = 1;
    assert_int_equal(restore_finish(&world.restore), EXIT_CODE_OK);
    assert_int_equal(world.inquiry.wasted_ns, 0);
    world.inquiry.wasted_ns = 1;
    world.map->serial = 0;
    world.prevents_founding = true;
    assert_int_equal(restore_begin(&world.restore), EXIT_CODE_REFUSED);
    assert_int_equal(world.inquiry.wasted_ns, 0);
    assert_steps("survey admin? settings? settings survey");
}

static void a_restore_of_other_files_stays_open_until_it_is_abandoned(void **)
{
    uint64_t open_id = 1;
    open_world(5);
    world.map->serial = 0;
    assert_int_equal(restore_abandon(&world.admin, &open_id), EXIT_CODE_OK);
    assert_int_equal(open_id, 0);
    assert_steps("survey admin? settings?");

    assert_int_equal(restore_all(), EXIT_CODE_OK);
    assert_int_equal(restore_begin(&world.restore), EXIT_CODE_OK);
    assert_state(EXPORT_ID, 0);
    world.restore.export_id = 1;
    assert_int_equal(restore_finish(&world.restore), EXIT_CODE_CONFLICT);
    for (unsigned failing = 1; failing <= 5; failing++) {
        assert_state(EXPORT_ID, 0);
        world.step_count = 0;
        world.failing_step = failing;
        assert_int_equal(restore_abandon(&world.admin, &open_id), failing < 5 ? EXIT_CODE_UNAVAILABLE : EXIT_CODE_OK);
    }
    assert_int_equal(open_id, EXPORT_ID);
    assert_int_equal(world.settings.fields.bytes, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_code_that_needs_more_hosts_keeps_its_family_and_what_it_can_of_its_tolerance),
        cmocka_unit_test(a_pool_that_exists_is_changed_only_as_far_as_needed),
        cmocka_unit_test(a_pool_must_serve_unless_it_is_still_being_created),
        cmocka_unit_test(pools_keep_their_numbers_if_these_are_free_and_settings_follow_their_pools),
        cmocka_unit_test(only_transactional_pools_are_compacted),
        cmocka_unit_test(removals_come_before_the_data_and_admissions_after_it),
        cmocka_unit_test(a_key_that_an_admin_changes_during_the_import_stays_so),
        cmocka_unit_test(a_host_with_a_removed_key_prevents_the_restore),
        cmocka_unit_test(a_restore_stops_at_any_failure_is_open_until_its_keys_are_admitted_and_can_be_repeated),
        cmocka_unit_test(without_memory_a_restore_fails_and_leaves_out_no_key_or_setting),
        cmocka_unit_test(each_half_has_the_whole_timeout_and_the_map_is_founded_only_if_it_can_be),
        cmocka_unit_test(a_restore_of_other_files_stays_open_until_it_is_abandoned),
    };
    return cmocka_run_group_tests(tests, NULL, close_world);
}
