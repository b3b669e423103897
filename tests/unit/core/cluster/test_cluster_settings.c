/* The fields of the cluster's settings, and their encoding. */
#include "core/cluster/cluster_settings.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static const struct settings_field fields[] = {
    {SCOPE_HOST, {"s1", 0}, "machine", "m1"},
    {SCOPE_STATE, {"", 0}, "restore.open", "7"},
    {200, {"rack 1", 0}, "later", "x"},
    {SCOPE_POOL, {"videos", 3}, "quota", "1 TB"},
};
enum { FIELD_COUNT = sizeof fields / sizeof fields[0] };

static struct cluster_settings filled(unsigned first)
{
    struct cluster_settings settings = {.serial = 1, .author = "ann"};
    for (unsigned i = 0; i < FIELD_COUNT; i++)
        assert_int_equal(cluster_settings_put(&settings, &fields[(first + i) % FIELD_COUNT]), AREG_OK);
    return settings;
}

static void an_edit_changes_one_field_and_carries_along_the_unknown_ones(void **)
{
    struct cluster_settings before = filled(0);
    struct cluster_settings after = filled(2);
    char text[SETTINGS_CHANGE_TEXT_BYTES];
    assert_true(slice_equal(before.fields, after.fields));
    struct settings_field field = cluster_settings_get(&after, FIELD_RESTORE_OPEN, NULL);
    assert_string_equal(field.value, "7");
    field.value[0] = 0;
    assert_int_equal(cluster_settings_put(&after, &field), AREG_OK);
    field = (struct settings_field){SCOPE_POOL, {"videos", 3}, "quota", "2 TB"};
    assert_int_equal(cluster_settings_put(&after, &field), AREG_OK);

    struct settings_changes changes = {.from = &before, .to = &after};
    assert_true(settings_changes_next(&changes, &field));
    assert_string_equal(settings_change_print(&field, text), "clears restore.open");
    assert_true(settings_changes_next(&changes, &field));
    assert_string_equal(settings_change_print(&field, text), "sets quota of pool videos to 2 TB");
    assert_false(settings_changes_next(&changes, &field));
    cluster_settings_fini(&before);
    cluster_settings_fini(&after);
}

static void only_the_whole_encoding_is_accepted(void **)
{
    struct cluster_settings settings = filled(0);
    struct cluster_settings decoded;
    struct slice encoded = cluster_settings_encode(&settings);
    for (size_t bytes = 0; bytes < encoded.bytes; bytes++)
        assert_int_equal(cluster_settings_decode(slice_borrow(encoded.at, bytes), &decoded), AREG_EINVAL);
    assert_int_equal(cluster_settings_decode(slice_borrow("\2", 1), &decoded), AREG_EVERSION);
    assert_int_equal(cluster_settings_decode(encoded, &decoded), AREG_OK);
    assert_true(slice_equal(decoded.fields, settings.fields));
    assert_string_equal(decoded.author, "ann");
    slice_unref(&encoded);
    cluster_settings_fini(&decoded);
    cluster_settings_fini(&settings);
}

static void the_largest_settings_fit_a_hosts_store(void **)
{
    struct cluster_settings settings = {0};
    struct settings_field field = {.scope = SCOPE_CLUSTER};
    enum areg_error error = AREG_OK;
    memset(settings.author, 'a', HOST_ID_BYTES_MAX);
    memset(settings.reason, 'r', REASON_BYTES_MAX);
    memset(field.value, 'v', SETTINGS_VALUE_BYTES_MAX);
    for (unsigned i = 0; !error; i++) {
        snprintf(field.name, sizeof field.name, "%u", i);
        error = cluster_settings_put(&settings, &field);
    }
    assert_int_equal(error, AREG_ETOOBIG);
    struct slice encoded = cluster_settings_encode(&settings);
    assert_in_range(encoded.bytes, 1, CLUSTER_ENCODED_BYTES_MAX);
    slice_unref(&encoded);
    cluster_settings_fini(&settings);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_edit_changes_one_field_and_carries_along_the_unknown_ones),
        cmocka_unit_test(only_the_whole_encoding_is_accepted),
        cmocka_unit_test(the_largest_settings_fit_a_hosts_store),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
