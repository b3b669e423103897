#include "client/lib/value_keys.h"
#include "tests/unit/net/crypto/files.h"

#include <sys/wait.h>

#define ONE "1111111111111111111111111111111111111111111111111111111111111111"
#define TWO "2222222222222222222222222222222222222222222222222222222222222222"

static struct value_keys keys, before;
static char why[VALUE_KEYS_WHY_BYTES];

static void add_and_read(const char *path)
{
    before = keys;
    assert_int_equal(value_keys_add(path, why), AREG_OK);
    assert_int_equal(value_keys_read(path, &keys, why), AREG_OK);
}

static void a_rotation_encrypts_with_a_key_that_the_previous_file_has(void **)
{
    umask(0);
    add_and_read("ring");
    assert_int_equal(keys.plain, PLAIN_REFUSE);
    for (unsigned i = 1; i < 4; i++) {
        assert_int_equal(mode_of("ring"), 0600);
        add_and_read("ring");
        assert_int_equal(keys.sealing_index, i);
        assert_non_null(value_keys_find(&before, keys.keys[i].id));
        assert_null(value_keys_find(&before, keys.keys[i + 1].id));
        assert_memory_equal(keys.keys, before.keys, before.count * sizeof keys.keys[0]);
    }
}

static void a_rotation_keeps_links_settings_and_a_key_without_successor(void **)
{
    write_file("target", "key = \"" ONE "\"; plain = \"write\";");
    assert_int_equal(symlink("target", "link"), 0);
    add_and_read("link");
    assert_int_equal(value_keys_read("target", &keys, why), AREG_OK);
    assert_int_equal(keys.count, 2);
    assert_int_equal(keys.keys[keys.sealing_index].secret[0], 0x11);
    assert_int_equal(keys.plain, PLAIN_WRITE);
}

static void concurrent_rotations_lose_no_key(void **)
{
    for (unsigned i = 0; i < 8; i++)
        if (fork() == 0)
            _exit(value_keys_add("shared", why));
    for (int status; wait(&status) > 0;)
        assert_int_equal(status, 0);
    assert_int_equal(value_keys_read("shared", &keys, why), AREG_OK);
    assert_int_equal(keys.count, 9);
}

static void write_ring(const char *path, unsigned key_count)
{
    write_file(path, "\n");
    FILE *file = fopen(path, "a");
    for (unsigned i = 0; i < key_count; i++)
        fprintf(file, "key = \"%064x\";\n", i);
    assert_int_equal(fclose(file), 0);
}

static void a_full_ring_takes_no_further_key(void **)
{
    write_ring("full", VALUE_KEY_COUNT_MAX - 1);
    add_and_read("full");
    assert_int_equal(keys.count, VALUE_KEY_COUNT_MAX);
    assert_int_equal(value_keys_add("full", why), AREG_EINVAL);
    write_ring("full", VALUE_KEY_COUNT_MAX + 1);
    assert_int_equal(value_keys_read("full", &keys, why), AREG_EINVAL);
}

static void a_bad_file_is_explained_and_not_replaced(void **)
{
    const char *const cases[][2] = {
        {"", "has no key"},
        {"next = \"" ONE "\";", "has no key"},
        {"next = \"" ONE "\";\nkey = \"" TWO "\";", "line 2: next must be the last"},
        {"key = \"" ONE "\"; key = \"" ONE "\";", "twice"},
        {"key = \"11\";", "64 hexadecimal"},
        {"key = \"" ONE "\"; plain = \"yes\";", "plain must be"},
        {"name = \"web\"; secret = \"" ONE "\";", "keygen --values"},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        write_file("bad", "%s", cases[i][0]);
        assert_int_equal(value_keys_add("bad", why), AREG_EINVAL);
        assert_int_equal(value_keys_read("bad", &keys, why), AREG_EINVAL);
        assert_contains(why, cases[i][1]);
        assert_null(strstr(why, "1111"));
    }
    assert_int_equal(chmod("bad", 0644), 0);
    assert_int_equal(value_keys_add("bad", why), AREG_EACCES);
    assert_int_equal(value_keys_add("missing/ring", why), AREG_EIO);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_rotation_encrypts_with_a_key_that_the_previous_file_has),
        cmocka_unit_test(a_rotation_keeps_links_settings_and_a_key_without_successor),
        cmocka_unit_test(concurrent_rotations_lose_no_key),
        cmocka_unit_test(a_full_ring_takes_no_further_key),
        cmocka_unit_test(a_bad_file_is_explained_and_not_replaced),
    };
    return cmocka_run_group_tests(tests, enter_directory, remove_directory);
}
