#include "core/level.h"

#include <areg.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static void each_level_has_a_later_release_and_all_earlier_features(void **)
{
    char own[32];
    snprintf(own, sizeof own, "%d.%d.%d", AREG_VERSION_MAJOR, AREG_VERSION_MINOR, AREG_VERSION_PATCH);
    assert_string_equal(level_row(0).release, LEVEL_FIRST_RELEASE);
    assert_true(strverscmp(level_row(LEVEL_OWN).release, own) <= 0);
    for (uint32_t level = 1; level <= LEVEL_OWN; level++) {
        assert_true(strverscmp(level_row(level - 1).release, level_row(level).release) < 0);
        assert_int_equal(level_row(level - 1).features & ~level_row(level).features, 0);
    }
}

static void a_feature_is_there_from_its_level_on_also_in_unknown_ones(void **)
{
    assert_false(level_has(0, FEATURE_GROWS_MAP));
    assert_true(level_has(1, FEATURE_GROWS_MAP));
    assert_true(level_has(UINT32_MAX, FEATURE_GROWS_MAP));
    assert_string_equal(level_release_with(FEATURE_GROWS_MAP), "0.4.0");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_level_has_a_later_release_and_all_earlier_features),
        cmocka_unit_test(a_feature_is_there_from_its_level_on_also_in_unknown_ones),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
