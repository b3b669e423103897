/* Processes and their CPU time. */
#include "lab/cluster/process.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

static const uint64_t BURNT_NS = 50000000;

static void burn(void)
{
    struct timespec used;
    do
        clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
    while ((uint64_t)used.tv_sec * 1000000000 + (uint64_t)used.tv_nsec < BURNT_NS);
}

/* Use CPU time, report that on `told[1]`, then wait until all copies of `life[1]` are closed. */
static void burn_and_stay(const int told[2], const int life[2])
{
    char byte = 0;
    close(life[1]);
    burn();
    _exit(write(told[1], &byte, 1) == 1 && read(life[0], &byte, 1) == 0 ? 0 : 1);
}

static void the_cpu_of_a_process_is_that_of_its_children_too_also_when_they_have_ended(void **)
{
    int told[2];
    int life[2];
    char byte;
    assert_int_equal(pipe(told), 0);
    assert_int_equal(pipe(life), 0);
    const pid_t parent = fork();
    assert_true(parent >= 0);
    if (parent == 0) {
        const pid_t ended = fork();
        if (ended == 0) {
            burn();
            _exit(0);
        }
        int status;
        if (ended < 0 || waitpid(ended, &status, 0) != ended)
            _exit(1);
        const pid_t child = fork();
        if (child == 0)
            burn_and_stay(told, life);
        close(life[1]);
        _exit(child > 0 && waitpid(child, &status, 0) == child ? status : 1);
    }
    assert_int_equal(read(told[0], &byte, 1), 1);
    const uint64_t tick_ns = UINT64_C(1000000000) / (uint64_t)sysconf(_SC_CLK_TCK);
    assert_true(process_family_cpu_ns(parent) >= 2 * BURNT_NS - 2 * tick_ns); /* exited children are counted in ticks */
    close(life[1]);
    int status;
    assert_int_equal(waitpid(parent, &status, 0), parent);
    assert_int_equal(status, 0);
    close(life[0]);
    close(told[0]);
    close(told[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_cpu_of_a_process_is_that_of_its_children_too_also_when_they_have_ended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
