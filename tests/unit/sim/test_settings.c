/* The register of the cluster's settings, with the real procedures of `restore` and `undo`. */
#include "calm.h"
#include "client/backup/restore_state.h"
#include "core/text/append.h"
#include "reconfig/run/map/map_apply.h"
#include "reconfig/run/map_access.h"
#include "reconfig/run/recovery/restore.h"
#include "reconfig/run/settings_access.h"
#include "reconfig/run/status/cluster_status.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { CLIENT, ALICE, BOB };
enum { EXPORT_ID = 77 };

static struct calm calm;

struct command {
    struct admin admin;
    struct inquiry inquiry;
    struct sim_port port;
    unsigned steps_left; /* until `mishap`; 0: it has none */
    void (*mishap)(void);
};

static void count_step(void *arg)
{
    struct command *command = arg;
    if (command->steps_left > 0 && --command->steps_left == 0)
        command->mishap();
}

static struct command *command_open(uint32_t process)
{
    struct command *command = calloc(1, sizeof *command);
    struct map *map;
    sim_port_open(&command->port, calm.sim, process);
    command->port.on_step = count_step;
    command->port.arg = command;
    command->inquiry = (struct inquiry){.port = &command->port.port, .timeout_ns = 20 * SECOND};
    command->admin = (struct admin){.inquiry = &command->inquiry, .console = &silent_console};
    assert_int_equal(admin_read_map(&command->admin, &map), EXIT_CODE_OK);
    map_unref(map);
    return command;
}

static void command_close(struct command *command)
{
    inquiry_fini(&command->inquiry);
    sim_port_close(&command->port);
    free(command);
}

static int start(void **)
{
    calm_init(&calm, &(struct calm_options){.code = "repl:3", .reconfigurer_count = 3, .editor_count = 2});
    return editors_run(calm.sim, &(struct sim_edit){.kind = EDIT_NOTHING});
}

static int stop(void **)
{
    calm_fini(&calm);
    return 0;
}

static enum areg_error put_field(struct cluster_settings *settings, const void *field)
{
    return cluster_settings_put(settings, field);
}

/* Closes the command. Returns whether its mishap has happened. */
static bool set(struct command *command, struct settings_field field)
{
    const struct settings_edit edit = {.change = put_field, .arg = &field, .reason = ""};
    assert_true(admin_edit_settings(&command->admin, edit) == EXIT_CODE_OK || command->port.is_dead);
    const bool has_happened = command->steps_left == 0;
    command_close(command);
    return has_happened;
}

/* The values of all fields, in their order. */
static const char *values_of(const struct cluster_settings *settings)
{
    static char text[256];
    struct settings_field field;
    text[0] = 0;
    for (size_t offset = 0; cluster_settings_next(settings, &offset, &field);)
        text_append(text, sizeof text, "%s;", field.value);
    return text;
}

static const char *values(void)
{
    struct command *command = command_open(BOB);
    struct cluster_settings settings;
    assert_int_equal(admin_read_settings(&command->admin, &settings), EXIT_CODE_OK);
    const char *text = values_of(&settings);
    cluster_settings_fini(&settings);
    command_close(command);
    return text;
}

#define FIELD(field_name, text) ((struct settings_field){.scope = SCOPE_CLUSTER, .name = {field_name}, .value = {text}})

static void bob_edits(void)
{
    set(command_open(BOB), FIELD("b", "bob"));
}

static void alice_dies(void)
{
    process_crash(calm.sim, ALICE);
}

static bool alice_edits(void (*mishap)(void), unsigned step)
{
    set(command_open(BOB), FIELD("a", ""));
    set(command_open(BOB), FIELD("b", ""));
    struct command *alice = command_open(ALICE);
    alice->mishap = mishap;
    alice->steps_left = step;
    return set(alice, FIELD("a", "alice"));
}

static void two_edits_at_once_both_count(void **)
{
    unsigned step = 1;
    for (; alice_edits(bob_edits, step); step += 3)
        assert_string_equal(values(), "alice;bob;");
    assert_true(step > 20);
}

static void an_edit_that_dies_is_completed_by_its_repetition(void **)
{
    unsigned step = 1;
    for (; alice_edits(alice_dies, step); step += 3) {
        set(command_open(ALICE), FIELD("a", "alice"));
        for (unsigned i = 0; i < 3; i++)
            assert_string_equal(values_of(&calm.sim->hosts[i].snapshot->settings), "alice;");
    }
    assert_true(step > 20);
}

static void a_host_that_was_down_fetches_its_copy(void **)
{
    host_crash(calm.sim, 2);
    bob_edits();
    host_start(calm.sim, 2);
    calm_idle(&calm, 5 * SECOND);
    assert_string_equal(values_of(&calm.sim->hosts[2].snapshot->settings), "bob;");
}

static void undo(void)
{
    static struct edit edit;
    static const struct edit_flags flags = {.reason = "undo", .weight = NOT_GIVEN, .shard_count = NOT_GIVEN};
    struct command *command = command_open(ALICE);
    edit = (struct edit){.admin = &command->admin, .flags = &flags};
    assert_int_equal(map_undo(&edit), EXIT_CODE_OK);
    command_close(command);
}

static void a_restore_brings_unknown_fields_and_an_undo_takes_back_only_those(void **state)
{
    (void)state;
    static struct cluster_setup setup = {.pool_count = 1};
    static struct restore restore;
    static const struct settings_field fields[] = {
        {SCOPE_STATE, {"", 0}, "later", "state"},      {SCOPE_CLUSTER, {"", 0}, "later", "cluster"},
        {SCOPE_POOL, {"default", 0}, "later", "pool"}, {SCOPE_POOL, {"default", 9}, "later", "deleted pool"},
        {SCOPE_HOST, {"s1", 0}, "later", "host"},      {SCOPE_HOST, {"s99", 0}, "later", "missing host"},
    };
    setup.pools[0] = calm.sim->cluster.pools[0];
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
        assert_int_equal(cluster_settings_put(&setup.settings, &fields[i]), AREG_OK);
    struct command *command = command_open(ALICE);
    restore = (struct restore){.admin = &command->admin, .setup = &setup, .export_id = EXPORT_ID};
    assert_int_equal(restore_plan(&restore), EXIT_CODE_OK);
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
        assert_int_equal(restore_takes_setting(&restore, &fields[i]), i == 1 || i == 2 || i == 4);
    assert_int_equal(restore_begin(&restore), EXIT_CODE_OK);
    assert_int_equal(restore_state_of(&calm.sim->hosts[0].snapshot->settings).open_id, EXPORT_ID);
    assert_int_equal(restore_finish(&restore), EXIT_CODE_OK);
    restore_fini(&restore);
    setup_fini(&setup);
    command_close(command);
    assert_string_equal(values(), "000000000000004d;cluster;pool;host;");
    undo();
    assert_string_equal(values(), "000000000000004d;");
    assert_false(restore_state_of(&calm.sim->hosts[0].snapshot->settings).is_open);
}

static void an_undo_leaves_the_settings_if_the_map_was_changed_later(void **)
{
    const struct sim_edit new_delta = {.kind = EDIT_SET_DELTA, .pool = {.name = "default", .delta = 2}};
    bob_edits();
    assert_int_equal(editors_run(calm.sim, &new_delta), AREG_OK);
    calm_idle(&calm, 5 * SECOND);
    undo();
    assert_string_equal(values(), "bob;");
}

static void the_next_edit_drops_the_fields_of_a_pool_that_is_gone(void **)
{
    set(command_open(ALICE), (struct settings_field){SCOPE_POOL, {"gone", 1}, "quota", "1"});
    bob_edits();
    assert_string_equal(values(), "bob;");
}

static char reported[256];

static void note_report(const struct admin *admin, const struct report *report)
{
    (void)admin;
    char text[SETTINGS_CHANGE_TEXT_BYTES];
    struct settings_changes changes = *report->settings;
    for (struct settings_field field; settings_changes_next(&changes, &field);)
        text_append(reported, sizeof reported, "%s;", settings_change_print(&field, text));
}

static enum exit_code run_set(enum settings_scope scope, struct settings_set set)
{
    struct command *command = command_open(ALICE);
    struct console console = silent_console;
    console.show_report = note_report;
    command->admin.console = &console;
    reported[0] = 0;
    set.field = (struct settings_field){.scope = scope, .name = "note"};
    const enum exit_code code = settings_set_run(&command->admin, &set);
    command_close(command);
    return code;
}

static void a_command_sets_one_field_and_founds_the_map_unless_it_is_a_plan_or_is_refused(void **state)
{
    char too_long[SETTINGS_VALUE_BYTES_MAX + 2] = "";
    memset(too_long, 'x', sizeof too_long - 1);
    calm_init(&calm, &(struct calm_options){.code = "repl:3", .reconfigurer_count = 3, .editor_count = 2});
    assert_int_equal(run_set(SCOPE_POOL, (struct settings_set){.owner = "default", .value = "a", .is_plan = true}), 0);
    assert_string_equal(reported, "sets note of pool default to a;");
    assert_int_equal(run_set(SCOPE_POOL, (struct settings_set){.owner = "gone", .value = "a"}), EXIT_CODE_NOT_FOUND);
    assert_int_equal(run_set(SCOPE_HOST, (struct settings_set){.owner = "s99", .value = "a"}), EXIT_CODE_NOT_FOUND);
    assert_int_equal(run_set(SCOPE_CLUSTER, (struct settings_set){.value = too_long}), EXIT_CODE_USAGE);
    assert_string_equal(reported, "");
    assert_int_equal(calm.sim->hosts[0].snapshot->map->serial, 0);

    assert_int_equal(run_set(SCOPE_POOL, (struct settings_set){.owner = "default", .value = "pool"}), 0);
    assert_int_equal(run_set(SCOPE_HOST, (struct settings_set){.owner = "s1", .value = "host"}), 0);
    assert_int_equal(run_set(SCOPE_CLUSTER, (struct settings_set){.value = too_long + 1}), 0);
    assert_int_equal(run_set(SCOPE_CLUSTER, (struct settings_set){.value = ""}), 0);
    assert_string_equal(reported, "clears note;");
    assert_int_equal(run_set(SCOPE_HOST, (struct settings_set){.owner = "s1", .value = "b", .is_plan = true}), 0);
    assert_string_equal(values(), "pool;host;");
    assert_string_equal(calm.sim->hosts[0].snapshot->settings.reason, "");
    stop(state);
}

static void alice_dies_after_map_1(void *arg)
{
    const struct command *command = arg;
    if (!command->port.is_dead && client_map(command->port.port.engine)->serial == 1)
        alice_dies();
}

static void a_restore_that_dies_in_the_founding_has_a_status_and_can_be_repeated(void **state)
{
    static struct cluster_setup setup;
    static struct restore restore = {.setup = &setup, .export_id = EXPORT_ID};
    static struct cluster_status status;
    calm_init(&calm, &(struct calm_options){.code = "repl:1", .reconfigurer_count = 3, .editor_count = 2});
    struct command *command = command_open(ALICE);
    command->port.on_step = alice_dies_after_map_1;
    restore.admin = &command->admin;
    assert_int_not_equal(restore_begin(&restore), EXIT_CODE_OK);
    command_close(command);
    command = command_open(ALICE);
    assert_int_equal(cluster_status_take(&command->admin, &status), EXIT_CODE_OK);
    assert_int_equal(status.view.shards.map->serial, 1);
    view_drop(&status.view);
    restore.admin = &command->admin;
    assert_int_equal(restore_begin(&restore), EXIT_CODE_OK);
    command_close(command);
    assert_int_equal(restore_state_of(&calm.sim->hosts[0].snapshot->settings).open_id, EXPORT_ID);
    stop(state);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(two_edits_at_once_both_count),
        CASE(an_edit_that_dies_is_completed_by_its_repetition),
        CASE(a_host_that_was_down_fetches_its_copy),
        CASE(a_restore_brings_unknown_fields_and_an_undo_takes_back_only_those),
        CASE(an_undo_leaves_the_settings_if_the_map_was_changed_later),
        CASE(the_next_edit_drops_the_fields_of_a_pool_that_is_gone),
        cmocka_unit_test(a_command_sets_one_field_and_founds_the_map_unless_it_is_a_plan_or_is_refused),
        cmocka_unit_test(a_restore_that_dies_in_the_founding_has_a_status_and_can_be_repeated),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
