/*
 * The set-up of an export, and the marks of an open restore. Hosts and the register of the settings are stand-ins.
 */
#include "client/backup/restore_state.h"
#include "client/backup/setup.h"
#include "client/port/direct.h"
#include "client/port/settings_register.h"
#include "import_text.h"
#include "net/wire/field.h"

#include <stdio.h>
#include <stdlib.h>

static struct {
    /* For each host: 's' is silent, 'v' too old, 'b' busy, 'r' grants only reading, 'j' sends junk, 'f' a fresh list,
     * 't' grants only reading and is then silent. */
    const char *hosts;
    enum areg_error run_error;
    char asked[256]; /* the addresses, joined */
    bool has_config;
    struct config config;
    struct cluster_settings settings;
    enum areg_error register_error;
    enum areg_error copies_error;
    unsigned copies_count;
    uint64_t timeout_ns;
} world;

/* Each host has a list with a key of its own. */
static struct slice list_of(unsigned host)
{
    const struct allow_record record = {.key = {{(uint8_t)(host + 1)}}, .name = "key", .grant.role = ROLE_READ};
    struct allow_list *list;
    if (allow_create(&list, &record, 1, (struct allow_closing){0}) != AREG_OK)
        return (struct slice){0};
    const struct slice encoded = slice_ref(list->encoded);
    allow_unref(list);
    return encoded;
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
enum areg_error __wrap_direct_run(struct direct *direct, uint64_t until_ns);
const struct config *__wrap_sequence_known_config(const struct client *client, uint32_t shard);
struct map *__wrap_port_map(struct port *port);
struct map *__wrap_port_await_map(struct port *port, uint64_t until_ns);
enum areg_error __wrap_settings_register_read(const struct settings_register *from, struct cluster_settings *settings);
enum areg_error __wrap_settings_register_read_copies(const struct settings_register *from,
                                                     struct cluster_settings *settings);

enum areg_error __wrap_direct_run(struct direct *direct, uint64_t until_ns)
{
    assert_int_equal(until_ns - port_now_ns(direct->port), UINT64_C(10000000000));
    world.asked[0] = 0;
    for (struct direct_request *asked = direct->requests; asked < direct->requests + direct->request_count; asked++) {
        const char kind = world.hosts[asked->host];
        snprintf(world.asked + strlen(world.asked), 32, "%.30s ", direct->hosts[asked->host].address);
        asked->error = kind == 's' || kind == 't' ? AREG_EUNAVAIL : kind == 'v' ? AREG_EVERSION : AREG_OK;
        asked->reply = (struct reply){.status = kind == 'b' ? REPLY_BUSY : REPLY_OK, .allow.is_fresh = kind == 'f'};
        asked->reply.payload = kind == 'j' ? value_of_text("junk") : list_of(asked->host);
        direct->hosts[asked->host].proof.role = kind == 'r' || kind == 't' ? ROLE_READ : ROLE_ADMIN;
    }
    return world.run_error;
}

const struct config *__wrap_sequence_known_config(const struct client *client, uint32_t shard)
{
    (void)client;
    return world.has_config && (shard == 1 || shard == 2 || shard == POOL_SHARD_SPAN) ? &world.config : NULL;
}

struct map *__wrap_port_map(struct port *port)
{
    (void)port;
    return map_ref(target.map);
}

struct map *__wrap_port_await_map(struct port *port, uint64_t until_ns)
{
    (void)port, (void)until_ns;
    return map_ref(target.map);
}

enum areg_error __wrap_settings_register_read(const struct settings_register *from, struct cluster_settings *settings)
{
    world.timeout_ns = from->timeout_ns;
    *settings = world.register_error ? (struct cluster_settings){0} : cluster_settings_ref(&world.settings);
    return world.register_error;
}

enum areg_error __wrap_settings_register_read_copies(const struct settings_register *from,
                                                     struct cluster_settings *settings)
{
    (void)from;
    world.copies_count++;
    *settings = world.copies_error ? (struct cluster_settings){0} : cluster_settings_ref(&world.settings);
    return world.copies_error;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static struct cluster_setup setup;

static int set_up(void **)
{
    target_open(POOL_PLAIN);
    return 0;
}

static int tear_down(void **)
{
    setup_fini(&setup);
    cluster_settings_fini(&world.settings);
    memset(&world, 0, sizeof world);
    return 0;
}
#define TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

static void set_field(enum settings_field_id id, const char *value)
{
    struct settings_field field = cluster_settings_get(&world.settings, id, NULL);
    snprintf(field.value, sizeof field.value, "%s", value);
    assert_int_equal(cluster_settings_put(&world.settings, &field), AREG_OK);
    world.settings.serial++;
}

/* ---------------------------------------------------------------- the set-up */

/* Take the set-up, and decode it. Returns whether there is one. */
static bool take(bool is_secure)
{
    __attribute__((cleanup(slice_unref))) struct slice encoded = {0};
    struct backup *backup = target_begin();
    backup->port->is_secure = is_secure;
    const bool is_taken = setup_take(backup, &encoded);
    assert_int_equal(is_taken, !backup->error);
    setup_fini(&setup);
    if (encoded.bytes > 0)
        assert_int_equal(setup_decode(encoded, &setup), AREG_OK);
    return encoded.bytes > 0;
}

static void the_set_up_has_the_present_form_of_each_ready_pool(void **)
{
    target_add_file_pool("b", "b/", POOL_DECIDED);
    target_add_pool("o", POOL_OBJECTS);
    target_add_pool("gone", POOL_PLAIN);
    target_add_pool("t", POOL_TRANSACTIONAL);
    target.map->pools[2].shards = calloc(2, sizeof(struct map_shard));
    target.map->pools[2].pool.delta = 3;
    target.map->pools[3].state = POOL_DELETING;
    world.has_config = true;
    world.config = (struct config){.code = code_plain(5, 3), .delta = 7, .kind = POOL_TRANSACTIONAL};
    assert_true(take(false));
    assert_null(setup.list);
    assert_int_equal(setup.settings.serial, 0);
    assert_int_equal(setup.pool_count, 4);
    static const struct {
        const char *name, *prefix;
        unsigned n, delta;
        enum pool_kind kind;
        uint32_t number;
    } rows[] = {{"default", "", 3, 0, POOL_PLAIN, 0},
                {"b", "b/", 5, 7, POOL_TRANSACTIONAL, 0},
                {"o", "", 3, 3, POOL_OBJECTS, 1},
                {"t", "", 3, 0, POOL_TRANSACTIONAL, 3}};
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        const struct pool *pool = &setup.pools[i];
        assert_string_equal(pool->name, rows[i].name);
        assert_string_equal(pool->prefix, rows[i].prefix);
        assert_true(pool->code.n == rows[i].n && pool->delta == rows[i].delta && pool->kind == rows[i].kind);
        assert_true(pool->shard_count == 2 && pool->shard_first == rows[i].number * POOL_SHARD_SPAN);
    }

    set_field(FIELD_RESTORE_DONE, "1234");
    assert_true(take(false));
    assert_true(slice_equal(setup.settings.fields, world.settings.fields));
    world.register_error = AREG_EVERSION;
    assert_false(take(false));
    assert_int_equal(target.backup.error, AREG_EVERSION);
}

static void the_allow_list_is_the_merge_of_all_answers_and_needs_a_majority(void **)
{
    static const struct {
        const char *hosts;
        int key_count; /* -1: there is no set-up */
        enum areg_error error;
        const char *said;
    } rows[] = {
        {"aaaa", 4, AREG_OK, NULL},
        {"aasa", 3, AREG_OK, NULL},
        {"abva", 2, AREG_OK, "doubt: only 2 of 4 hosts have shown their allow-list"},
        {"fass", 2, AREG_OK, NULL},
        {"vsss", 0, AREG_OK, "only 0 of 4"},
        {"ssss", -1, AREG_EUNAVAIL, "no host has shown its allow-list"},
        {"rsss", -1, AREG_OK, NULL},
        {"tsss", -1, AREG_OK, NULL},
        {"ajaa", -1, AREG_EINVAL, "cannot read the allow-list"},
    };
    target.map->hosts[target.map->host_count++] = (struct map_host){.address = "tcp://10.0.0.4:1"};
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        world.hosts = rows[i].hosts;
        assert_int_equal(take(true), rows[i].key_count >= 0);
        assert_int_equal(setup.list ? setup.list->record_count : 0, rows[i].key_count < 0 ? 0 : rows[i].key_count);
        assert_int_equal(target.backup.error, rows[i].error);
        if (rows[i].said)
            assert_said(rows[i].said);
        else
            assert_string_equal(target.problems, "");
    }
    world.run_error = AREG_ENOMEM;
    assert_false(take(true));
    assert_int_equal(target.backup.error, AREG_ENOMEM);
}

static void without_a_map_the_members_are_asked_for_the_list(void **)
{
    world.hosts = "aaa";
    world.has_config = true;
    world.config = (struct config){.member_count = 2, .members = {{.address = "new1"}, {.address = "new2"}}};
    assert_true(take(true));
    assert_string_equal(world.asked, "new1 new2 ");
    const struct map_pool own = {.pool = {.name = MAP_POOL_NAME, .shard_first = MAP_SHARD, .shard_count = 1},
                                 .shards = calloc(1, sizeof(struct map_shard))};
    assert_non_null(map_add_pool(target.map, &own));
    assert_true(take(true));
    assert_string_equal(world.asked, "tcp://10.0.0.1:1 tcp://10.0.0.2:1 tcp://10.0.0.3:1 ");
}

struct crafted {
    const char *name, *code, *kind;
    unsigned shard_count, pool_count;
    const char *list, *settings;
};

static enum areg_error decode(struct crafted crafted)
{
    uint8_t bytes[8192];
    struct bytes_writer writer = bytes_writer_on(bytes, sizeof bytes);
    field_put_array(&writer, crafted.settings ? 5 : 3);
    field_put_array(&writer, crafted.pool_count);
    for (unsigned i = 0; i < crafted.pool_count; i++) {
        field_put_array(&writer, 8);
        field_put_text(&writer, crafted.name);
        field_put_text(&writer, crafted.code);
        field_put_number(&writer, crafted.shard_count);
        field_put_text(&writer, crafted.kind);
        field_put_number(&writer, 0);
        field_put_number(&writer, 0);
        field_put_bin(&writer, text_slice(""));
        field_put_text(&writer, "of a later release");
    }
    __attribute__((cleanup(slice_unref))) struct slice valid = list_of(0);
    const char *list = crafted.list ? crafted.list : "";
    field_put_bin_or_nil(&writer, strcmp(list, "valid") == 0 ? valid : text_slice(list));
    field_put_number(&writer, UINT32_MAX);
    if (crafted.settings)
        field_put_bin_or_nil(&writer, text_slice(crafted.settings));
    if (crafted.settings && crafted.pool_count > 0)
        field_put_text(&writer, "of a later release");
    setup_fini(&setup);
    return setup_decode(slice_borrow(bytes, writer.used_bytes), &setup);
}

static void a_malformed_set_up_is_refused(void **)
{
    static const struct crafted wrong[] = {
        {"no/name", "repl:3", "plain", 1, 1, NULL, NULL}, {"p", "nonsense", "plain", 1, 1, NULL, NULL},
        {"p", "repl:3", "other", 1, 1, NULL, NULL},       {"p", "repl:3", "plain", 0, 1, NULL, NULL},
        {"p", "repl:3", "plain", 1, 1, "junk", NULL},     {"p", "repl:3", "plain", 1, POOL_COUNT_MAX + 1, NULL, NULL},
        {"p", "repl:3", "plain", 1, 0, NULL, ""}, /* It lacks its last field. */
    };
    for (size_t i = 0; i < COUNT_OF(wrong); i++)
        assert_int_equal(decode(wrong[i]), AREG_EINVAL);
    assert_int_not_equal(decode((struct crafted){"p", "repl:3", "plain", 1, 1, NULL, "junk"}), AREG_OK);
    assert_int_not_equal(decode((struct crafted){"p", "repl:3", "plain", 1, 1, "valid", "junk"}), AREG_OK);
    assert_int_equal(decode((struct crafted){"p", "repl:3", "plain", 1, 1, NULL, ""}), AREG_OK);
    assert_int_equal(decode((struct crafted){"p", "repl:3", "objects", 1, POOL_COUNT_MAX, NULL, NULL}), AREG_OK);
    assert_int_equal(setup.pool_count, POOL_COUNT_MAX);
    assert_int_equal(setup.rebuild_after_s, UINT32_MAX);
}

/* ---------------------------------------------------------------- open restores */

static struct restore_state state_in(struct backup *backup, const char *pool)
{
    struct restore_state state;
    backup->pool = pool[0] ? map_pool_named(target.map, pool)->pool : (struct pool){0};
    const bool is_read = restore_state_read(backup, &state);
    assert_int_equal(is_read, !backup->error);
    return state;
}

static void assert_state(struct restore_state state, uint64_t open_id, bool is_import, uint64_t restored_id)
{
    assert_int_equal(state.is_open, open_id != 0);
    assert_int_equal(state.open_id, open_id);
    assert_int_equal(state.is_import, is_import);
    assert_int_equal(state.restored_id, restored_id);
}

static void miss_shard(struct backup *backup, uint32_t shard)
{
    backup->missing.slot_bytes = 1;
    assert_non_null(shard_table_take(&backup->missing, shard));
}

static void import_with_pools(uint64_t id, uint64_t flags)
{
    file_begin(id, (struct export_header){0}, "");
    file_add_pool("o", POOL_OBJECTS, 0);
    file_add_pool("p", POOL_PLAIN, 0);
    file_end();
    assert_int_equal(import_file(flags), AREG_OK);
}

static void the_settings_count_before_the_journal(void **)
{
    target_add_pool("o", POOL_OBJECTS);
    target_add_pool("p", POOL_PLAIN);
    assert_state(state_in(target_begin(), ""), 0, false, 0);
    import_with_pools(FULL_ID, 0);
    assert_state(state_in(target_begin(), "o"), 0, false, FULL_ID);
    set_field(FIELD_RESTORE_DONE, "0000000500000000");
    assert_state(state_in(target_begin(), ""), 0, false, 0x500000000);
    import_with_pools(NEXT_ID, MORE);
    import_with_pools(FULL_ID, KEEP);
    assert_state(state_in(target_begin(), "p"), NEXT_ID, true, 0);
    assert_string_equal(state_in(target_begin(), "p").pool, "p");

    /* A missing shard may have the completion. */
    for (uint32_t shard = 2 * POOL_SHARD_SPAN; shard < 2 * POOL_SHARD_SPAN + 3; shard++) {
        struct backup *backup = target_begin();
        miss_shard(backup, shard);
        assert_int_equal(state_in(backup, "p").is_open, shard == 2 * POOL_SHARD_SPAN + 2);
    }
    target.faults[0] = (struct fault){ON_LIST, "*", .error = AREG_EUNAVAIL};
    state_in(target_begin(), "");
    assert_int_equal(target.backup.error, AREG_EUNAVAIL);
    set_field(FIELD_RESTORE_OPEN, "0000000600000000");
    assert_state(state_in(target_begin(), ""), 0x600000000, false, 0x500000000);
    assert_int_equal(target.backup.error, AREG_OK);
}

static void the_copies_of_the_settings_stand_in_only_for_an_unavailable_register(void **)
{
    static const struct {
        bool has_map, misses_map;
        enum areg_error register_error, copies_error, error;
        unsigned copies_count;
    } rows[] = {{true, false, AREG_OK, AREG_OK, AREG_OK, 0},
                {false, false, AREG_OK, AREG_OK, AREG_OK, 1},
                {true, true, AREG_OK, AREG_OK, AREG_OK, 1},
                {true, false, AREG_EUNAVAIL, AREG_OK, AREG_OK, 1},
                {true, false, AREG_EUNAVAIL, AREG_EUNAVAIL, AREG_EUNAVAIL, 1},
                {true, false, AREG_EVERSION, AREG_OK, AREG_EVERSION, 0}};
    set_field(FIELD_RESTORE_OPEN, "5");
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        struct backup *backup = target_begin();
        if (!rows[i].has_map) {
            map_unref(backup->map);
            backup->map = NULL;
        }
        if (rows[i].misses_map)
            miss_shard(backup, MAP_SHARD);
        world.register_error = rows[i].register_error;
        world.copies_error = rows[i].copies_error;
        world.copies_count = 0;
        assert_int_equal(state_in(backup, "").is_open, !rows[i].error);
        assert_int_equal(backup->error, rows[i].error);
        assert_int_equal(world.copies_count, rows[i].copies_count);
        assert_int_equal(world.timeout_ns, UINT64_C(10000000000));
    }
}

static void open_imports_are_abandoned_in_all_pools_and_in_the_cluster_file_last(void **)
{
    target_add_pool("o", POOL_OBJECTS);
    target_add_pool("p", POOL_PLAIN);
    target_add_pool("q", POOL_PLAIN);
    import_with_pools(FULL_ID, MORE);
    target.faults[0] = (struct fault){ON_WRITE, "*", AREG_EFULL, .passed_count = 1};
    assert_false(restore_state_abandon_imports(target_begin()));
    assert_false(state_in(target_begin(), "o").is_open);
    assert_true(state_in(target_begin(), "p").is_open && state_in(target_begin(), "").is_open);

    target.faults[0] = (struct fault){0};
    target.map->pools[2].state = POOL_DELETING;
    assert_true(restore_state_abandon_imports(target_begin()));
    assert_int_equal(target.backup.report.id, FULL_ID);
    assert_int_equal(target.op_counts[CLIENT_DEL], 1);
    assert_state(state_in(target_begin(), ""), 0, false, 0);
    assert_true(restore_state_abandon_imports(target_begin()));
    assert_int_equal(target.backup.report.id, 0);

    /* The chain can still go on. */
    file_of(NEXT_ID, FULL_ID, "k=1");
    assert_int_equal(import_file(0), AREG_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_set_up_has_the_present_form_of_each_ready_pool),
        TEST(the_allow_list_is_the_merge_of_all_answers_and_needs_a_majority),
        TEST(without_a_map_the_members_are_asked_for_the_list),
        TEST(a_malformed_set_up_is_refused),
        TEST(the_settings_count_before_the_journal),
        TEST(the_copies_of_the_settings_stand_in_only_for_an_unavailable_register),
        TEST(open_imports_are_abandoned_in_all_pools_and_in_the_cluster_file_last),
    };
    return cmocka_run_group_tests(tests, NULL, free_all);
}
