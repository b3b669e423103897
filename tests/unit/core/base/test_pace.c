/* Rounds of writes stay within their timeout on any link, and grow where the link allows it. */
#include "core/base/pace.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { TIMEOUT_MS = 5000 };

struct route {
    uint64_t latency_ms;
    uint64_t bytes_per_ms;
    size_t value_bytes;
};

/* Returns the writes of the last round. */
static uint64_t run_rounds(struct pace *pace, struct route route, unsigned round_count)
{
    const uint64_t bytes = pace_bytes_of(10, route.value_bytes);
    uint64_t count = 0;
    for (unsigned i = 0; i < round_count; i++) {
        for (count = 0; pace_has_room(pace, bytes); count++)
            pace_add(pace, bytes);
        const uint64_t took_ms = route.latency_ms + count * bytes / route.bytes_per_ms;
        assert_in_range(took_ms, 0, TIMEOUT_MS - 1);
        pace_end_round(pace, took_ms * 1000000, TIMEOUT_MS);
    }
    return count;
}

static void every_round_ends_in_time_if_one_write_does(void **)
{
    for (size_t value_bytes = 1; value_bytes < 600000; value_bytes += value_bytes / 4 + 1)
        run_rounds(&(struct pace){0}, (struct route){100, 125, value_bytes}, 50);
}

static void rounds_grow_on_a_fast_link_also_if_it_is_far(void **)
{
    assert_true(run_rounds(&(struct pace){0}, (struct route){1, 100000, 100}, 3) >= 256);
    assert_true(run_rounds(&(struct pace){0}, (struct route){600, 100000, 1000000}, 5) >= 16);
}

static void rounds_shrink_when_the_link_slows_down(void **)
{
    struct pace pace = {0};
    const uint64_t count = run_rounds(&pace, (struct route){10, 1000, 10000}, 10);
    assert_true(run_rounds(&pace, (struct route){10, 300, 10000}, 2) < count / 3);
}

static void rounds_grow_again_when_only_the_latency_has_risen(void **)
{
    struct pace pace = {0};
    run_rounds(&pace, (struct route){1, 1000, 10000}, 10);
    assert_true(run_rounds(&pace, (struct route){1600, 1000, 10000}, 40) >= 50);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_round_ends_in_time_if_one_write_does),
        cmocka_unit_test(rounds_grow_on_a_fast_link_also_if_it_is_far),
        cmocka_unit_test(rounds_shrink_when_the_link_slows_down),
        cmocka_unit_test(rounds_grow_again_when_only_the_latency_has_risen),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
