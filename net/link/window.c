#include "net/link/window.h"

#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/limits.h"

/* Pieces may queue up for a quarter of the time that one takes alone, within these bounds: on a slow link one leaves
 * while one waits, and no more. */
#define QUEUE_NS_MIN UINT64_C(1000000)
#define QUEUE_NS_MIN_BULK UINT64_C(15000000)
#define QUEUE_NS_MAX UINT64_C(20000000)

/* The window shrinks only after so many late answers in a row. A single one may be late because the peer was busy. */
enum { LONG_COUNT = 8 };

/* A piece is as large as what the connection carries in this time, from a quarter of the maximum to the maximum. Small
 * pieces cost more CPU, and are for small messages that would wait behind large ones. */
#define PIECE_NS UINT64_C(5000000)
#define PIECE_NS_SHARED UINT64_C(1000000)

/* After this time without an acknowledgement, the peer may have got many other clients. Large pieces from all of them
 * at once would take too much of its memory. */
#define STALE_NS UINT64_C(1000000000)

size_t window_piece_bytes_min(size_t piece_bytes_max)
{
    return piece_bytes_max < 4 ? 1 : piece_bytes_max / 4;
}

void window_init(struct window *window, size_t piece_bytes_max)
{
    const size_t piece_bytes = window_piece_bytes_min(piece_bytes_max);
    *window = (struct window){.bytes = 2 * piece_bytes, .piece_bytes_max = piece_bytes_max, .piece_bytes = piece_bytes};
}

bool window_has_room(struct window *window, size_t bytes)
{
    const bool has_room = window->given + bytes <= window->taken + window->bytes;
    window->was_full = window->was_full || !has_room;
    return has_room;
}

bool window_is_open(struct window *window)
{
    return window_has_room(window, window->piece_bytes);
}

void window_give(struct window *window, size_t bytes, uint64_t now_ns)
{
    CHECK(bytes <= WHOLE_PIECE_FACTOR * window->piece_bytes_max);
    window->given_ns = now_ns;
    window->asked = window->given += bytes;
    if (window->sample_ns != 0)
        return;
    window->sample_ns = now_ns;
    window->sample_end = window->given;
    window->sample_taken = window->taken;
    window->was_full = false;
}

bool window_give_more(struct window *window, size_t bytes)
{
    const uint64_t end = window->given + bytes;
    if (!window->is_bulk || end - window->asked >= window->bytes / 2 ||
        end + window->piece_bytes > window->taken + window->bytes)
        return false;
    window->given = end;
    return true;
}

static uint64_t wanted_queue_ns(const struct window *window)
{
    const uint64_t least_ns = window->is_bulk ? QUEUE_NS_MIN_BULK : QUEUE_NS_MIN;
    return u64_min(u64_max(window->delay_min_ns / 4, least_ns), QUEUE_NS_MAX);
}

void window_set_bulk(struct window *window, bool is_bulk, bool is_agreed, uint64_t now_ns)
{
    window->is_agreed = is_bulk && is_agreed;
    if (!window->is_agreed || now_ns > window->given_ns + STALE_NS)
        window->piece_bytes = u64_min(window->piece_bytes, window->piece_bytes_max);
    const uint64_t before_ns = window->delay_min_ns + wanted_queue_ns(window);
    window->is_bulk = is_bulk;
    const uint64_t after_ns = window->delay_min_ns + wanted_queue_ns(window);
    if (after_ns >= before_ns)
        return;
    /* Small operations have begun, and adapt() would need many round trips to shorten the queue. */
    window->bytes = u64_max(window->bytes * after_ns / before_ns, 2 * window->piece_bytes);
}

/* Resize the window in proportion to the distance from the wanted delay. A step shows its effect only after a round
 * trip, so the window grows by a quarter at most. */
static void adapt(struct window *window, uint64_t queue_ns, uint64_t taken_bytes)
{
    const uint64_t wanted_ns = wanted_queue_ns(window);
    if (queue_ns <= wanted_ns) {
        window->bytes += taken_bytes * (wanted_ns - queue_ns) / wanted_ns / 4;
        window->long_count = 0;
        return;
    }
    if (window->long_count == 0 || queue_ns < window->long_least_ns)
        window->long_least_ns = queue_ns;
    if (++window->long_count < LONG_COUNT)
        return;
    window->long_count = 0;
    const uint64_t excess_ns = window->long_least_ns - wanted_ns;
    const uint64_t less_bytes = taken_bytes * u64_min(excess_ns, wanted_ns) / wanted_ns;
    window->bytes -= u64_min(less_bytes, window->bytes / 2);
}

static void fit_pieces(struct window *window, uint64_t delay_ns, uint64_t taken_bytes)
{
    const size_t least_bytes = window_piece_bytes_min(window->piece_bytes_max);
    const uint64_t bytes = taken_bytes * (window->is_shared ? PIECE_NS_SHARED : PIECE_NS) / delay_ns;
    /* The end of a payload, which may be small, does not tell that a connection is slow. */
    if (bytes < window->piece_bytes && taken_bytes < window->piece_bytes)
        return;
    /* One burst does not prove that the connection is fast, so large pieces at most double. */
    const uint64_t whole_bytes = u64_min(2 * window->piece_bytes, WHOLE_PIECE_FACTOR * window->piece_bytes_max);
    const uint64_t most_bytes = u64_max(window->piece_bytes_max, window->is_agreed ? whole_bytes : 0);
    window->piece_bytes = u64_max(u64_min(bytes, most_bytes), least_bytes);
}

void window_take(struct window *window, uint64_t position, uint64_t now_ns)
{
    if (position > window->given || position <= window->taken)
        return;
    window->taken = position;
    if (window->sample_ns == 0 || position < window->sample_end)
        return;
    const uint64_t delay_ns = now_ns > window->sample_ns ? now_ns - window->sample_ns : 1;
    window->sample_ns = 0;
    /* The minimum creeps up, so a route that has become slower is accepted after some thousand samples. */
    window->delay_min_ns += window->delay_min_ns / 1024;
    if (window->delay_min_ns == 0 || delay_ns < window->delay_min_ns)
        window->delay_min_ns = delay_ns;
    const uint64_t taken_bytes = window->taken - window->sample_taken;
    fit_pieces(window, delay_ns, taken_bytes);
    if (window->was_full)
        adapt(window, delay_ns - window->delay_min_ns, taken_bytes);
    window->bytes = u64_min(u64_max(window->bytes, 2 * window->piece_bytes), LINK_WINDOW_BYTES_MAX);
}
