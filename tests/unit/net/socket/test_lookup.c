/* Resolving host names with the system's resolver. */
#include "core/os/fork_guard.h"
#include "net/socket/lookup.h"

#include <poll.h>
#include <resolv.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static void a_number_is_taken_as_it_is(void **)
{
    static const char *const addresses[] = {"tcp://127.0.0.1:7600", "tcp://[::1]:7600", "tcp://10.0.0.1:1"};
    for (unsigned i = 0; i < sizeof addresses / sizeof addresses[0]; i++) {
        struct numbers numbers;
        assert_true(numbers_of_number(addresses[i], &numbers));
        assert_int_equal(numbers.count, 1);
        assert_string_equal(numbers.at[0], addresses[i]);
    }
}

static void a_name_is_no_number(void **)
{
    static const char *const addresses[] = {"tcp://localhost:7600", "tcp://10.example:7600", "tcp://1.2.3:7600"};
    for (unsigned i = 0; i < sizeof addresses / sizeof addresses[0]; i++) {
        struct numbers numbers;
        assert_false(numbers_of_number(addresses[i], &numbers));
    }
}

static void a_name_is_looked_up_on_another_thread(void **)
{
    struct lookup *lookup = lookup_start("tcp://localhost:7600");
    assert_non_null(lookup);
    struct pollfd polled = {.fd = lookup_fd(lookup), .events = POLLIN};
    assert_int_equal(poll(&polled, 1, 10000), 1);
    struct numbers numbers;
    assert_true(lookup_take(lookup, &numbers));
    assert_true(numbers.count > 0);
    struct numbers same;
    for (unsigned i = 0; i < numbers.count; i++)
        assert_true(numbers_of_number(numbers.at[i], &same));
    lookup_drop(lookup);
}

static void an_answer_that_nobody_waits_for_is_dropped(void **)
{
    for (unsigned i = 0; i < 20; i++) {
        struct lookup *lookup = lookup_start("tcp://localhost:7600");
        assert_non_null(lookup);
        lookup_drop(lookup);
    }
}

static atomic_bool has_left_resolver_state;

void __real_fork_guard_leave(struct fork_guard guard);
void __wrap_fork_guard_leave(struct fork_guard guard);

void __wrap_fork_guard_leave(struct fork_guard guard)
{
    if (_res.nscount > 0)
        has_left_resolver_state = true;
    __real_fork_guard_leave(guard);
}

/* glibc would free it under the resolver's lock, which a fork at that instant would copy. */
static void a_thread_has_no_resolver_state_when_forks_may_go_on(void **state)
{
    a_name_is_looked_up_on_another_thread(state);
    assert_false(has_left_resolver_state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_number_is_taken_as_it_is),
        cmocka_unit_test(a_name_is_no_number),
        cmocka_unit_test(a_name_is_looked_up_on_another_thread),
        cmocka_unit_test(an_answer_that_nobody_waits_for_is_dropped),
        cmocka_unit_test(a_thread_has_no_resolver_state_when_forks_may_go_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
