/* How pieces and window fit themselves to a connection, on a model of one: a rate, a delay, and a queue. */
#include "net/link/window.h"

#include "core/base/time_units.h"
#include "core/limits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { ON_THE_WAY_MAX = 1000 };

/* The result of sending an endless stream of pieces. */
struct outcome {
    double share;            /* of the rate that is used */
    uint64_t wait_ns;        /* the longest that a small message would have waited, once it has settled */
    size_t piece_bytes_last; /* the size of the last piece */
};

static struct outcome run(uint64_t bytes_per_s, uint64_t delay_ns, bool is_shared)
{
    struct window window;
    struct outcome outcome = {0};
    struct {
        uint64_t position;
        uint64_t told_ns;
    } pieces[ON_THE_WAY_MAX];
    unsigned begin = 0;
    unsigned end = 0;
    uint64_t now_ns = SECOND;
    uint64_t free_ns = now_ns;
    window_init(&window, PIECE_BYTES_MAX);
    window.is_shared = is_shared;
    while (now_ns < 11 * SECOND) {
        while (window_is_open(&window)) {
            const size_t bytes = window.piece_bytes;
            window_give(&window, bytes, now_ns);
            free_ns = (free_ns > now_ns ? free_ns : now_ns) + bytes * SECOND / bytes_per_s;
            assert_true(end - begin < ON_THE_WAY_MAX);
            pieces[end % ON_THE_WAY_MAX].position = window.given;
            pieces[end++ % ON_THE_WAY_MAX].told_ns = free_ns + 2 * delay_ns;
            outcome.piece_bytes_last = bytes;
        }
        if (now_ns > 2 * SECOND && free_ns > now_ns + outcome.wait_ns)
            outcome.wait_ns = free_ns - now_ns;
        assert_true(begin < end); /* or it would stand still for ever */
        now_ns = pieces[begin % ON_THE_WAY_MAX].told_ns;
        window_take(&window, pieces[begin++ % ON_THE_WAY_MAX].position, now_ns);
    }
    outcome.share = (double)window.taken / (double)(bytes_per_s * 10);
    return outcome;
}

static void a_small_message_waits_less_than_large_pieces_take_and_no_rate_is_lost(void **)
{
    static const struct {
        uint64_t bytes_per_s;
        uint64_t delay_ns;
        uint64_t wait_ns_max;
        uint64_t shared_wait_ns_max; /* where many small messages pass */
    } ways[] = {
        {1000000, MS / 10, 140 * MS, 140 * MS}, {1000000, 50 * MS, 140 * MS, 140 * MS},
        {12500000, MS / 10, 18 * MS, 18 * MS},  {12500000, 10 * MS, 25 * MS, 25 * MS},
        {125000000, MS / 10, 9 * MS, 4 * MS},   {125000000, 5 * MS, 10 * MS, 8 * MS},
        {1250000000, MS / 20, 6 * MS, 6 * MS},  {1250000000, 2 * MS, 4 * MS, 4 * MS},
    };
    for (unsigned i = 0; i < 2 * sizeof ways / sizeof ways[0]; i++) {
        const bool is_shared = i % 2;
        const struct outcome outcome = run(ways[i / 2].bytes_per_s, ways[i / 2].delay_ns, is_shared);
        printf("%7.1f MB/s, %4.1f ms: %.2f of the rate, pieces of %zu KiB, %s small messages wait up to %.1f ms\n",
               (double)ways[i / 2].bytes_per_s / 1e6, (double)ways[i / 2].delay_ns / 1e6, outcome.share,
               outcome.piece_bytes_last >> 10, is_shared ? "many" : "few", (double)outcome.wait_ns / 1e6);
        assert_true(outcome.share > 0.9);
        assert_true(outcome.wait_ns <= (is_shared ? ways[i / 2].shared_wait_ns_max : ways[i / 2].wait_ns_max));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_small_message_waits_less_than_large_pieces_take_and_no_rate_is_lost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
