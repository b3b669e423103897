/* Pools and prefixes of a key, stored as prefixes: they come back as they were, and never as wider rights. */
#include "core/cluster/grant_limits.h"

#include "core/cluster/config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void expect_limits(const struct grant *grant, const struct grant_limits *expected)
{
    const struct grant_limits found = grant_limits(grant);
    assert_int_equal(found.pool_count, expected->pool_count);
    assert_int_equal(found.prefix_count, expected->prefix_count);
    assert_int_equal(found.has_no_holds, expected->has_no_holds);
    for (unsigned i = 0; i < found.pool_count; i++)
        assert_string_equal(found.pools[i], expected->pools[i]);
    for (unsigned i = 0; i < found.prefix_count; i++)
        assert_string_equal(found.prefixes[i], expected->prefixes[i]);
}

static bool is_accepted(const struct grant_limits *limits)
{
    struct grant grant = {ROLE_READ, 1, {"former"}};
    if (grant_set(&grant, limits))
        return false;
    assert_int_equal(grant.role, ROLE_READ);
    expect_limits(&grant, limits);
    return true;
}

static void up_to_eight_limits_come_back_as_they_were(void **)
{
    struct grant_limits limits = {
        .pools = {"a", "ab", "c", "d.1", "e-", "f_", "G", "h"},
        .prefixes = {"a/", "\377key:b", "\377pool:", "\377pool:a b", "pool:a", "\377pool", "key:", "\377"}};
    for (limits.pool_count = 0; limits.pool_count <= GRANT_PREFIX_COUNT_MAX; limits.pool_count++)
        for (limits.prefix_count = 0; limits.prefix_count <= GRANT_PREFIX_COUNT_MAX; limits.prefix_count++)
            assert_int_equal(is_accepted(&limits), limits.pool_count + limits.prefix_count <= GRANT_PREFIX_COUNT_MAX);
}

static void a_text_that_does_not_fit_is_refused_and_never_cut(void **)
{
    char text[GRANT_PREFIX_BYTES_MAX + 3] = "";
    for (size_t bytes = 1; bytes < sizeof text; bytes++) {
        text[bytes - 1] = 'x';
        assert_int_equal(is_accepted(&(struct grant_limits){0, 1, .prefixes = {text}}), bytes <= 128);
        assert_int_equal(is_accepted(&(struct grant_limits){1, 1, {"a"}, .prefixes = {text}}), bytes <= 123);
        assert_int_equal(is_accepted(&(struct grant_limits){2, .pools = {"a", text}}), bytes <= POOL_NAME_BYTES_MAX);
    }
    assert_false(is_accepted(&(struct grant_limits){1, .pools = {""}}));
    assert_false(is_accepted(&(struct grant_limits){1, .pools = {"a/"}}));
}

static void a_prefix_never_becomes_a_pool(void **)
{
    assert_false(is_accepted(&(struct grant_limits){0, 2, .prefixes = {"a/", "\377pool:b"}}));
    assert_true(is_accepted(&(struct grant_limits){1, 1, {"a"}, .prefixes = {"\377pool:b"}}));
}

static void the_stored_form_is_that_of_former_releases(void **)
{
    const struct grant stored = {ROLE_WRITE, 3, {"\377pool:a", "\377pool:b", "\377key:c/"}};
    const struct grant_limits limits = {2, 1, {"a", "b"}, .prefixes = {"c/"}};
    struct grant made = {.role = ROLE_WRITE};
    expect_limits(&stored, &limits);
    assert_null(grant_set(&made, &limits));
    assert_true(grant_equal(&made, &stored));
    assert_null(grant_set(&made, &(struct grant_limits){0, 1, .prefixes = {"c/"}}));
    assert_true(grant_equal(&made, &(struct grant){ROLE_WRITE, 1, {"c/"}}));
}

/* Release 0.3.0 sees one more prefix, and stores it like this when it changes the pools of the key. */
static void the_denial_of_holds_is_stored_as_a_prefix_but_is_none(void **)
{
    const struct grant stored[] = {{ROLE_READ, 1, {"\377no-holds"}},
                                   {ROLE_READ, 2, {"c/", "\377no-holds"}},
                                   {ROLE_READ, 2, {"\377pool:a", "\377key:\377no-holds"}}};
    for (unsigned i = 0; i < 3; i++) {
        const struct grant_limits limits = {i == 2, i == 1, {"a"}, {"c/"}, .has_no_holds = true};
        struct grant made = {.role = ROLE_READ};
        expect_limits(&stored[i], &limits);
        assert_null(grant_set(&made, &limits));
        assert_true(grant_equal(&made, &stored[i]));
    }
    struct grant_limits most = {0, 7, .prefixes = {"a", "b", "c", "d", "e", "f", "g", "h"}, .has_no_holds = true};
    assert_true(is_accepted(&most));
    most.prefix_count++;
    assert_false(is_accepted(&most));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(up_to_eight_limits_come_back_as_they_were),
        cmocka_unit_test(a_text_that_does_not_fit_is_refused_and_never_cut),
        cmocka_unit_test(a_prefix_never_becomes_a_pool),
        cmocka_unit_test(the_stored_form_is_that_of_former_releases),
        cmocka_unit_test(the_denial_of_holds_is_stored_as_a_prefix_but_is_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
