/* A wait doubles up to its limit, and never overflows. */
#include "core/base/backoff.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void a_wait_doubles_up_to_its_limit(void **)
{
    const uint64_t waits_ns[] = {20, 40, 80, 100, 100};
    for (unsigned i = 0; i < sizeof waits_ns / sizeof waits_ns[0]; i++)
        assert_int_equal(backoff_ns((struct backoff){.first_ns = 20, .max_ns = 100}, i), waits_ns[i]);
    assert_int_equal(backoff_ns((struct backoff){.first_ns = 20, .max_ns = 7}, 0), 7);
}

static void no_count_overflows(void **)
{
    const uint64_t counts[] = {62, 63, 64, 65, UINT64_C(1) << 32, UINT64_MAX};
    for (unsigned i = 0; i < sizeof counts / sizeof counts[0]; i++) {
        assert_int_equal(backoff_ns((struct backoff){.first_ns = 4, .max_ns = UINT64_MAX}, counts[i]), UINT64_MAX);
        assert_int_equal(backoff_ns((struct backoff){.first_ns = 0, .max_ns = 100}, counts[i]), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_wait_doubles_up_to_its_limit),
        cmocka_unit_test(no_count_overflows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
