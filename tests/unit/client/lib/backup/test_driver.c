/*
 * What an export or an import gets from a real handle: its port, its calls and its encryption.
 */
#include "client/backup/journal.h"
#include "client/backup/restore_state.h"
#include "client/lib/backup/export.h"
#include "client/lib/backup/files.h"
#include "client/lib/calls.h"
#include "core/base/time_units.h"
#include "tests/unit/client/lib/local_hosts.h"
#include "tests/unit/helpers.h"
#include "tests/unit/net/crypto/files.h"

#include <poll.h>
#include <sys/wait.h>

static struct local_hosts *hosts;
static struct areg_client *client;
static struct handle_backup own;
static struct backup *const backup = &own.backup;
static const struct areg_call_request count_up = {.kind = AREG_CALL_INCREMENT, .key = "n", .key_bytes = 1, .delta = 1};

static void begin(unsigned faults, const char *values_path)
{
    hosts = local_hosts_start_decided("repl:1", 1);
    local_hosts_set_faults(hosts, 0, faults);
    assert_int_equal(areg_open_with_keys(&client, local_hosts_seeds(hosts), &(struct areg_options){.timeout_ms = 60000},
                                         &(struct areg_keys){.values = values_path}),
                     AREG_OK);
    own = (struct handle_backup){.client = client};
    assert_true(handle_backup_begin(&own, 0, NULL, NULL, NULL));
}

static int end(void **)
{
    handle_backup_fini(&own);
    const bool is_outside = client->call_depth == 0;
    areg_close(client);
    local_hosts_stop(hosts);
    return is_outside ? 0 : -1;
}

static struct machine *begin_call(const struct areg_call_request *request)
{
    struct machine *call = NULL;
    const char *detail;
    assert_int_equal(own.driver.begin_call(backup, request, &(struct list_options){0}, &call, &detail), AREG_OK);
    assert_non_null(call);
    return call;
}

static void the_journal_of_a_pool_shows_its_open_import(void **)
{
    static const struct pool absent = {.name = "absent", .shard_first = POOL_SHARD_SPAN, .shard_count = 1};
    static struct journal journal;
    struct restore_state found = {0};
    begin(0, "");
    assert_string_equal(backup->own_pool, "");
    assert_true(!own.driver.seal && !own.driver.reveal);
    assert_true(journal_read(backup, &journal, 7, (struct slice){0}));
    assert_true(journal_add(backup, &journal, (struct journal_entry){7, 0, JOURNAL_RESTORES}));
    assert_int_equal(import_find_open(client, &(struct pool){0}, 0, &found), AREG_OK);
    assert_true(found.is_open && found.open_id == 7);
    found = (struct restore_state){0};
    assert_int_not_equal(import_find_open(client, &absent, 10, &found), AREG_OK);
    assert_false(found.is_open);
}

static void silent_hosts_are_a_failure(void **)
{
    begin(LOCAL_SILENT, "");
    backup->timeout_ms = 1;
    assert_null(backup_cluster(backup));
    assert_int_equal(backup->error, AREG_EUNAVAIL);
    assert_string_not_equal(backup->report.detail, "");
}

static void values_are_encrypted_and_decrypted_with_the_keys_of_the_handle(void **)
{
    static const uint8_t too_much[1];
    write_file("ring", "key = \"%064d\";", 1);
    begin(0, "ring");
    struct slice value = slice_copy(text_slice("plain"));
    assert_true(own.driver.seal(backup, "pool", text_slice("k"), &value));
    assert_int_equal(value.bytes, strlen("plain") + AREG_ENCRYPTION_BYTES);
    struct client_done done = {
        .kind = CLIENT_GET, .value_bytes = (uint32_t)value.bytes, .piece_count = 1, .pieces = {value}};
    own.driver.reveal(backup, "pool", text_slice("k"), &done);
    assert_true(!done.error && slice_equal(done.pieces[0], text_slice("plain")));
    slice_unref(&done.pieces[0]);

    value = slice_borrow(too_much, AREG_VALUE_BYTES_MAX); /* Its size is refused before it is read. */
    assert_false(own.driver.seal(backup, "pool", text_slice("k"), &value));
    assert_int_equal(backup->error, AREG_ETOOBIG);
    assert_int_equal(value.bytes, 0);
}

static void a_refused_call_has_a_detail(void **)
{
    struct machine *call;
    const char *detail = "";
    begin(0, "");
    assert_int_equal(own.driver.begin_call(backup, &(struct areg_call_request){0}, NULL, &call, &detail), AREG_EINVAL);
    assert_null(call);
    assert_string_not_equal(detail, "");
}

/* A canceled writer closes its upload. A dropped call never uses its request again. */
static void a_freed_call_is_canceled_if_it_changes_an_object_and_otherwise_dropped(void **)
{
    static const enum areg_call_kind kinds[] = {AREG_CALL_INCREMENT, AREG_CALL_OBJECT_DELETE, AREG_CALL_OBJECT_WRITE};
    begin(LOCAL_SILENT, "");
    for (size_t i = 0; i < COUNT_OF(kinds); i++) {
        struct machine *call = begin_call(&(struct areg_call_request){.kind = kinds[i], .key = "n", .key_bytes = 1});
        handle_call_of(&call->result)->reference_count++; /* to see its outcome */
        own.driver.free_call(backup, call);
        handle_backup_drive(&own, 0);
        assert_false(calls_are_running(client));
        assert_int_equal(call->result.error == AREG_ECANCELED, i > 0);
        areg_call_free(&call->result);
    }
}

static void calls_go_on_while_a_file_is_read_until_the_backup_fails(void **)
{
    struct file_source file = {0};
    uint8_t byte;
    begin(0, "");
    write_file("in", "a");
    struct source *source = file_source_open(&file, &own, "in", -1);
    struct machine *call = begin_call(&count_up);
    assert_true(handle_backup_drive(&own, 0));
    while (call->result.state == AREG_CALL_RUNNING)
        source->take(source, &byte, 1);
    assert_int_equal(call->result.error, AREG_OK);
    own.driver.free_call(backup, call);
    file_source_close(&file);

    call = begin_call(&count_up);
    backup_fail(backup, AREG_EIO, "the disk has failed");
    assert_false(handle_backup_drive(&own, 0));
    assert_int_equal(own.driver.draw_id(backup), 0); /* It does not retry forever if getrandom() fails. */
    own.driver.free_call(backup, call);
}

static void the_descriptor_shows_a_call_that_has_ended_during_the_backup(void **)
{
    struct areg_call *call;
    struct areg_call_request reported = count_up;
    reported.flags = AREG_CALL_REPORT;
    begin(0, "");
    struct pollfd wanted = {.fd = areg_fd(client), .events = POLLIN};
    assert_int_equal(areg_call_begin(client, &reported, &call), AREG_OK);
    while (call->state == AREG_CALL_RUNNING)
        handle_backup_drive(&own, MS);
    assert_int_equal(handle_backup_end(&own, NULL), AREG_OK);
    assert_int_equal(poll(&wanted, 1, 0), 1);
    areg_call_free(call);
}

static void a_backup_ends_in_the_child_of_a_fork(void **)
{
    int status;
    begin(0, "");
    const pid_t child = fork();
    if (child == 0)
        _exit(backup_tick(backup) || backup->error != AREG_EINVAL);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_true(backup_tick(backup));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(the_journal_of_a_pool_shows_its_open_import, end),
        cmocka_unit_test_teardown(silent_hosts_are_a_failure, end),
        cmocka_unit_test_teardown(values_are_encrypted_and_decrypted_with_the_keys_of_the_handle, end),
        cmocka_unit_test_teardown(a_refused_call_has_a_detail, end),
        cmocka_unit_test_teardown(a_freed_call_is_canceled_if_it_changes_an_object_and_otherwise_dropped, end),
        cmocka_unit_test_teardown(calls_go_on_while_a_file_is_read_until_the_backup_fails, end),
        cmocka_unit_test_teardown(the_descriptor_shows_a_call_that_has_ended_during_the_backup, end),
        cmocka_unit_test_teardown(a_backup_ends_in_the_child_of_a_fork, end),
    };
    return cmocka_run_group_tests(tests, enter_directory, remove_directory);
}
