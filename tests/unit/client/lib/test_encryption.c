/*
 * Encrypted values through the public interface. A second handle without keys sees and changes what the hosts store.
 */
#include "local_hosts.h"
#include "setting.h"

#include "client/lib/value_keys.h"
#include "tests/unit/net/crypto/files.h"

#include <time.h>

#define assert_ok(call) assert_int_equal(call, AREG_OK)
#define ONE "key = \"1111111111111111111111111111111111111111111111111111111111111111\";"
#define TWO "key = \"2222222222222222222222222222222222222222222222222222222222222222\";"

enum { PLAIN_BYTES_MAX = AREG_VALUE_BYTES_MAX - AREG_ENCRYPTION_BYTES };

static struct local_hosts *hosts;
static struct areg_client *client;
static struct areg_client *keyless;

static struct areg_client *open_with(const char *values_path)
{
    struct areg_client *opened;
    assert_ok(areg_open_with_keys(&opened, local_hosts_seeds(hosts), &(struct areg_options){.timeout_ms = 60000},
                                  &(struct areg_keys){.values = values_path}));
    return opened;
}

static void reopen(const char *ring)
{
    areg_close(client);
    write_file("ring", "%s", ring);
    client = open_with("ring");
}

static int start(void **)
{
    hosts = local_hosts_start_decided("rs:5,3", 2);
    keyless = open_with("");
    reopen(ONE);
    return 0;
}

static int stop(void **)
{
    areg_close(client);
    client = NULL;
    areg_close(keyless);
    local_hosts_stop(hosts);
    return 0;
}

static uint64_t size_of(struct areg_client *reader, const char *key)
{
    uint64_t bytes;
    assert_ok(areg_stat(reader, key, strlen(key), NULL, NULL, &bytes));
    return bytes;
}

static struct areg_value *stored(const char *key)
{
    struct areg_value *value;
    assert_ok(areg_get(keyless, key, strlen(key), NULL, &value, NULL));
    return value;
}

static void assert_refused(const char *key, enum areg_error error, const char *words)
{
    struct areg_value *value;
    assert_int_equal(areg_get(client, key, strlen(key), NULL, &value, NULL), error);
    assert_null(value);
    assert_contains(areg_detail(client), words);
}

static void values_of_every_size_up_to_the_limit_come_back(void **)
{
    char *data = malloc(PLAIN_BYTES_MAX + 1);
    for (size_t i = 0; i <= PLAIN_BYTES_MAX; i++)
        data[i] = (char)(i % 251);
    const size_t sizes[] = {0, 1, 47, 48, 100, 65535, 65536, PLAIN_BYTES_MAX};
    for (unsigned i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        struct areg_value *value = areg_value_wrap(data, sizes[i], NULL, NULL);
        assert_ok(i % 2 ? areg_put_value(client, "k", 1, value, NULL, NULL)
                        : areg_put(client, "k", 1, data, sizes[i], NULL, NULL));
        areg_value_free(value);
        assert_ok(areg_get(client, "k", 1, NULL, &value, NULL));
        assert_int_equal(areg_value_bytes(value), sizes[i]);
        assert_int_equal(memcmp(areg_value_data(value), data, sizes[i]), 0);
        areg_value_free(value);
        assert_int_equal(size_of(client, "k"), sizes[i]);
        assert_int_equal(size_of(keyless, "k"), sizes[i] + AREG_ENCRYPTION_BYTES);
    }
    assert_int_equal(areg_put(client, "k", 1, data, PLAIN_BYTES_MAX + 1, NULL, NULL), AREG_ETOOBIG);
    assert_contains(areg_detail(client), "16 MiB minus 48 bytes");
    const struct areg_record record = {.data = data, .data_bytes = PLAIN_BYTES_MAX + 1};
    assert_int_equal(areg_log_append(client, "log", 3, &record, 1, NULL, NULL), AREG_ETOOBIG);
    assert_contains(areg_detail(client), "16 MiB minus 48 bytes");
    free(data);
}

static void equal_values_are_stored_differently(void **)
{
    put_text(client, "k", "the same sixteen");
    struct areg_value *first = stored("k");
    put_text(client, "k", "the same sixteen");
    struct areg_value *second = stored("k");
    assert_memory_not_equal((const char *)areg_value_data(first) + AREG_ENCRYPTION_BYTES,
                            (const char *)areg_value_data(second) + AREG_ENCRYPTION_BYTES, 16);
    areg_value_free(first);
    areg_value_free(second);
}

static void a_value_that_does_not_open_is_never_returned(void **)
{
    put_text(keyless, "plain", "forged");
    assert_refused("plain", AREG_EACCES, "not encrypted");
    put_text(keyless, "plain", "");
    assert_refused("plain", AREG_EACCES, "not encrypted");
    assert_int_equal(size_of(client, "plain"), 0);
    assert_int_equal(areg_increment(client, "plain", 5, 1, NULL, NULL), AREG_EACCES);
    put_text(client, "k", "secret");
    struct areg_value *value = stored("k");
    assert_ok(areg_put_value(keyless, "moved", 5, value, NULL, NULL));
    assert_refused("moved", AREG_ECORRUPT, "copied from another register");
    assert_ok(areg_put(keyless, "k", 1, areg_value_data(value), areg_value_bytes(value) - 1, NULL, NULL));
    assert_refused("k", AREG_ECORRUPT, "was changed");
    assert_ok(areg_put_value(keyless, "k", 1, value, NULL, NULL));
    areg_value_free(value);
    reopen(TWO "plain = \"read\";");
    assert_refused("k", AREG_EACCES, "unknown key 3956a1d9");
    assert_refused("absent", AREG_ENOTFOUND, "");
}

static void submitted_operations_are_covered_however_they_end(void **)
{
    struct seen seen = {0};
    char key[] = "k";
    put_text(client, key, "secret");
    struct areg_request requests[] = {get_request(key, &seen), get_request(key, &seen), get_request(key, &seen)};
    requests[1].done = NULL;
    requests[2].done = AREG_KEEP;
    assert_ok(areg_submit(client, requests, 3, NULL));
    key[0] = 'x'; /* the key was copied */
    struct areg_result result;
    assert_true(areg_next(client, AREG_FOREVER, &result));
    assert_int_equal(result.value_bytes, 6);
    assert_memory_equal(areg_value_data(result.value), "secret", 6);
    areg_value_free(result.value);
    while (seen.count == 0)
        areg_run(client, AREG_FOREVER);
    assert_int_equal(seen.last.value_bytes, 6);
    assert_ok(areg_submit(client, requests, 3, NULL));
    reopen(ONE);
    assert_int_equal(seen.error_count[AREG_ECANCELED], 1);
}

static void plain_values_are_migrated_in_steps(void **)
{
    put_text(client, "new", "encrypted");
    struct areg_value *lookalike = stored("new");
    reopen(ONE "plain = \"write\";");
    put_text(client, "old", "plain");
    assert_text(keyless, "old", "plain");
    assert_text(client, "new", "encrypted");
    assert_ok(areg_put_value(client, "copy", 4, lookalike, NULL, NULL));
    assert_int_equal(size_of(client, "copy"), areg_value_bytes(lookalike));
    areg_value_free(lookalike);
    reopen(ONE "plain = \"read\";");
    assert_text(client, "old", "plain");
    assert_int_equal(size_of(client, "old"), 5);
    put_text(client, "old", "plain");
    assert_int_equal(size_of(client, "old"), 5);
    reopen(ONE);
    assert_text(client, "old", "plain");
}

static bool is_sealed_with_two(void)
{
    struct areg_client *reader = open_with("two");
    struct areg_value *value;
    put_text(client, "k", "v");
    const enum areg_error error = areg_get(reader, "k", 1, NULL, &value, NULL);
    areg_value_free(value);
    areg_close(reader);
    return error == AREG_OK;
}

static void a_running_handle_follows_its_file(void **)
{
    write_file("two", TWO);
    assert_false(is_sealed_with_two());
    write_file("ring", ONE TWO);
    for (const time_t begin = time(NULL); !is_sealed_with_two();)
        assert_true(time(NULL) - begin < 30);
    char why[VALUE_KEYS_WHY_BYTES];
    assert_ok(value_keys_add("ring", why));
    assert_ok(value_keys_add("ring", why));
    struct areg_client *writer = open_with("ring");
    put_text(writer, "k", "newest");
    areg_close(writer);
    assert_int_equal(chdir("/"), 0);
    assert_text(client, "k", "newest");
    assert_int_equal(chdir(directory), 0);
    assert_int_equal(unlink("ring"), 0);
    put_text(keyless, "plain", "v");
    assert_refused("plain", AREG_EACCES, "ring: cannot read");
    assert_text(client, "k", "newest");
}

static void a_handle_does_not_open_without_its_keys(void **)
{
    char detail[256];
    const struct areg_options options = {.detail = detail, .detail_bytes = sizeof detail};
    struct areg_client *refused;
    const struct areg_keys keys = {.values = "ring"};
    assert_int_equal(chmod("ring", 0644), 0);
    assert_int_equal(areg_open_with_keys(&refused, local_hosts_seeds(hosts), &options, &keys), AREG_EACCES);
    assert_null(refused);
    assert_contains(detail, "chmod 600");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(values_of_every_size_up_to_the_limit_come_back, start, stop),
        cmocka_unit_test_setup_teardown(equal_values_are_stored_differently, start, stop),
        cmocka_unit_test_setup_teardown(a_value_that_does_not_open_is_never_returned, start, stop),
        cmocka_unit_test_setup_teardown(submitted_operations_are_covered_however_they_end, start, stop),
        cmocka_unit_test_setup_teardown(plain_values_are_migrated_in_steps, start, stop),
        cmocka_unit_test_setup_teardown(a_running_handle_follows_its_file, start, stop),
        cmocka_unit_test_setup_teardown(a_handle_does_not_open_without_its_keys, start, stop),
    };
    return cmocka_run_group_tests(tests, enter_directory, remove_directory);
}
