/*
 * The allocator of blocks against a byte for each block.
 */
#include "server/store/blocks.h"

#include "tests/fault/memory.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

enum { MODEL_BLOCK_COUNT = 3 * BLOCK_GROUP_COUNT, REQUEST_COUNT_MAX = 4000 };

struct request {
    struct extent extents[EXTENT_COUNT_MAX];
    uint32_t extent_count;
};

struct fixture {
    struct blocks blocks;
    uint8_t is_used[MODEL_BLOCK_COUNT];
    uint64_t used_count;
    struct request requests[REQUEST_COUNT_MAX];
    unsigned request_count;
};

static int setup(void **state)
{
    struct fixture *const fixture = calloc(1, sizeof *fixture);
    blocks_init(&fixture->blocks, 1);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *const fixture = *state;
    blocks_fini(&fixture->blocks);
    free(fixture);
    return 0;
}

static void allocate(struct fixture *fixture, uint32_t count)
{
    struct request *const request = &fixture->requests[fixture->request_count++];
    assert_int_equal(blocks_allocate(&fixture->blocks, count, BLOCKS_ANY, request->extents, &request->extent_count),
                     AREG_OK);
    assert_in_range(request->extent_count, 1, EXTENT_COUNT_MAX);
    uint64_t sum = 0;
    for (uint32_t i = 0; i < request->extent_count; i++) {
        const struct extent extent = request->extents[i];
        assert_true(extent.count > 0 && extent.block + extent.count <= MODEL_BLOCK_COUNT);
        for (uint64_t block = extent.block; block < extent.block + extent.count; block++) {
            assert_false(fixture->is_used[block]);
            fixture->is_used[block] = 1;
        }
        sum += extent.count;
    }
    assert_int_equal(sum, count);
    fixture->used_count += count;
    assert_int_equal(fixture->blocks.used, fixture->used_count);
}

static void release(struct fixture *fixture, unsigned index)
{
    struct request *const request = &fixture->requests[index];
    for (uint32_t i = 0; i < request->extent_count; i++) {
        const struct extent extent = request->extents[i];
        memset(fixture->is_used + extent.block, 0, extent.count);
        fixture->used_count -= extent.count;
        blocks_free(&fixture->blocks, extent, BLOCK_FREED);
    }
    *request = fixture->requests[--fixture->request_count];
}

/** Turn the runs that are idle at this time into holes. Returns the number of their blocks. */
static uint64_t reclaim(struct fixture *fixture, uint64_t now_ns, struct idle_limits limits)
{
    struct idle_runs runs;
    blocks_take_idle(&fixture->blocks, now_ns, limits, &runs);
    for (uint32_t i = 0; i < runs.count; i++) {
        assert_in_range(runs.at[i].count, 1, IDLE_RUN_BLOCKS_MAX);
        assert_null(memchr(fixture->is_used + runs.at[i].block, 1, runs.at[i].count));
        blocks_free(&fixture->blocks, runs.at[i], BLOCK_HOLE);
    }
    return runs.block_count;
}

static const struct idle_limits NO_LIMITS = {0};

/* ---------------------------------------------------------------- cases */

static void no_block_is_given_out_twice(void **state)
{
    struct fixture *const fixture = *state;
    struct random_source random = test_random();
    for (int i = 0; i < 20000; i++) {
        const bool is_full = fixture->used_count > BLOCK_GROUP_COUNT || fixture->request_count == REQUEST_COUNT_MAX;
        const uint64_t limit = UINT64_C(1) << random_below(&random, 12);
        if (fixture->request_count > 0 && (is_full || random_below(&random, 2) == 0))
            release(fixture, (unsigned)random_below(&random, fixture->request_count));
        else
            allocate(fixture, 1 + (uint32_t)random_below(&random, limit));
        if (i % 50 == 0)
            reclaim(fixture, (uint64_t)i * BLOCK_IDLE_NS / 100, NO_LIMITS);
    }
    while (fixture->request_count > 0)
        release(fixture, 0);
    assert_int_equal(fixture->blocks.used, 0);
    for (uint64_t i = 1000; i < 1010; i++)
        reclaim(fixture, i * BLOCK_IDLE_NS, NO_LIMITS);
    assert_int_equal(fixture->blocks.spare, 0);
    assert_int_equal(blocks_end_min(&fixture->blocks), 0);
}

static void only_blocks_that_stay_free_become_holes(void **state)
{
    struct fixture *const fixture = *state;
    allocate(fixture, 100);
    release(fixture, 0);
    assert_int_equal(reclaim(fixture, 0, NO_LIMITS), 0);
    allocate(fixture, 30);
    release(fixture, 0);
    assert_int_equal(reclaim(fixture, BLOCK_IDLE_NS - 1, NO_LIMITS), 0);
    assert_int_equal(reclaim(fixture, BLOCK_IDLE_NS, (struct idle_limits){.group_min = 1}), 0);
    assert_int_equal(reclaim(fixture, BLOCK_IDLE_NS, (struct idle_limits){.spare_min = 90}), 10);
    assert_int_equal(blocks_end_min(&fixture->blocks), 90);
    assert_int_equal(reclaim(fixture, BLOCK_IDLE_NS, NO_LIMITS), 60);
    for (uint64_t i = 2; i < 10; i++) {
        assert_int_equal(reclaim(fixture, i * BLOCK_IDLE_NS, NO_LIMITS), 0);
        allocate(fixture, 30);
        release(fixture, 0);
    }
}

static void only_whole_units_become_holes_and_the_rest_does_not_hold_later_ones_back(void **state)
{
    struct fixture *const fixture = *state;
    struct blocks *const blocks = &fixture->blocks;
    blocks_init(blocks, 16);
    assert_int_equal(blocks_claim(blocks, (struct extent){.block = 3, .count = 90}), AREG_OK);
    blocks_fill_units(blocks, (struct extent){.block = 96, .count = 1});
    blocks_fill_units(blocks, (struct extent){.block = BLOCK_GROUP_COUNT - 1, .count = 1});
    assert_int_equal(blocks->spare, 3 + 3);
    blocks_free(blocks, (struct extent){.block = 15, .count = 50}, BLOCK_FREED);
    assert_int_equal(reclaim(fixture, 0, NO_LIMITS), 0);
    assert_int_equal(reclaim(fixture, BLOCK_IDLE_NS, (struct idle_limits){.spare_min = 41}), 0);
    assert_int_equal(reclaim(fixture, BLOCK_IDLE_NS, (struct idle_limits){.spare_min = 25}), 16);
    assert_int_equal(reclaim(fixture, BLOCK_IDLE_NS, NO_LIMITS), 32);
    blocks_free(blocks, (struct extent){.block = 65, .count = 28}, BLOCK_FREED);
    assert_int_equal(reclaim(fixture, 2 * BLOCK_IDLE_NS, NO_LIMITS), 0);
    assert_int_equal(reclaim(fixture, 3 * BLOCK_IDLE_NS, NO_LIMITS), 32);
    assert_int_equal(blocks_end_min(blocks), 16);
}

static void spare_blocks_are_used_before_holes_and_holes_before_the_file_grows(void **state)
{
    struct fixture *const fixture = *state;
    struct extent extents[EXTENT_COUNT_MAX];
    uint32_t extent_count;
    assert_int_equal(blocks_add_spare(&fixture->blocks, 200, 300), AREG_OK);
    allocate(fixture, 100);
    assert_int_equal(fixture->requests[0].extents[0].block, 200);
    allocate(fixture, 100);
    assert_int_equal(fixture->requests[1].extents[0].block, 0);
    assert_int_equal(blocks_allocate(&fixture->blocks, 100, BLOCKS_NO_HOLES, extents, &extent_count), AREG_OK);
    assert_int_equal(extents[0].block, 300);
}

static void the_first_free_run_that_is_long_enough_is_taken(void **state)
{
    struct fixture *const fixture = *state;
    for (int i = 0; i < 10; i++)
        allocate(fixture, 100);
    blocks_free(&fixture->blocks, (struct extent){.block = 110, .count = 5}, BLOCK_FREED);
    blocks_free(&fixture->blocks, (struct extent){.block = 250, .count = 60}, BLOCK_FREED);
    struct extent extents[EXTENT_COUNT_MAX];
    uint32_t extent_count;
    assert_int_equal(blocks_allocate(&fixture->blocks, 6, BLOCKS_ANY, extents, &extent_count), AREG_OK);
    assert_int_equal(extent_count, 1);
    assert_int_equal(extents[0].block, 250);
    assert_int_equal(blocks_allocate(&fixture->blocks, 5, BLOCKS_ANY, extents, &extent_count), AREG_OK);
    assert_int_equal(extents[0].block, 110);
    assert_int_equal(blocks_allocate(&fixture->blocks, 55, BLOCKS_ANY, extents, &extent_count), AREG_OK);
    assert_int_equal(extents[0].block, 1000);
}

static void a_file_full_of_holes_is_used_up_before_it_grows(void **state)
{
    struct fixture *const fixture = *state;
    for (int i = 0; i < 2000; i++)
        allocate(fixture, 4);
    for (unsigned i = 2000; i > 0; i -= 2)
        release(fixture, i - 2); /* every other one: the last takes its place in the list */
    const uint64_t end = fixture->blocks.end;
    for (int i = 0; i < 60; i++)
        allocate(fixture, 50);
    assert_int_equal(fixture->blocks.end, end);
    assert_true(fixture->requests[fixture->request_count - 1].extent_count > 1);
}

static void a_file_with_few_holes_grows_rather_than_cut_a_request_up(void **state)
{
    struct fixture *const fixture = *state;
    for (int i = 0; i < 1000; i++)
        allocate(fixture, 4);
    for (unsigned i = 40; i > 0; i -= 2)
        release(fixture, i - 2);
    allocate(fixture, 50);
    assert_int_equal(fixture->requests[fixture->request_count - 1].extent_count, 1);
    assert_int_equal(fixture->blocks.end, 4050);
}

static void what_takes_too_many_runs_is_put_behind_them_and_they_stay_free(void **state)
{
    struct fixture *const fixture = *state;
    for (int i = 0; i < 1000; i++)
        allocate(fixture, 1);
    for (uint64_t block = 0; block < 1000; block += 2) {
        blocks_free(&fixture->blocks, (struct extent){.block = block, .count = 1}, BLOCK_FREED);
        fixture->is_used[block] = 0;
        fixture->used_count--;
    }
    allocate(fixture, 100);
    assert_int_equal(fixture->requests[fixture->request_count - 1].extents[0].block, 1000);
    allocate(fixture, EXTENT_COUNT_MAX);
    assert_int_equal(fixture->requests[fixture->request_count - 1].extent_count, EXTENT_COUNT_MAX);
}

static void a_run_never_crosses_groups(void **state)
{
    struct fixture *const fixture = *state;
    allocate(fixture, BLOCK_GROUP_COUNT - 10);
    allocate(fixture, 11);
    assert_int_equal(fixture->requests[1].extents[0].block, BLOCK_GROUP_COUNT);
    allocate(fixture, 10);
    assert_int_equal(fixture->requests[2].extents[0].block, BLOCK_GROUP_COUNT - 10);
    allocate(fixture, BLOCK_GROUP_COUNT);
    assert_int_equal(fixture->requests[3].extents[0].block, 2 * BLOCK_GROUP_COUNT);
}

static void claims_that_overlap_or_lie_nowhere_are_refused(void **state)
{
    struct fixture *const fixture = *state;
    struct blocks *const blocks = &fixture->blocks;
    assert_int_equal(blocks_claim(blocks, (struct extent){.block = 70, .count = 130}), AREG_OK);
    assert_int_equal(blocks_claim(blocks, (struct extent){.block = 199, .count = 1}), AREG_ECORRUPT);
    assert_int_equal(blocks_claim(blocks, (struct extent){.block = 60, .count = 11}), AREG_ECORRUPT);
    assert_int_equal(blocks_claim(blocks, (struct extent){.block = 60, .count = 10}), AREG_OK);
    assert_int_equal(blocks_claim(blocks, (struct extent){.block = 5, .count = 0}), AREG_ECORRUPT);
    assert_int_equal(blocks_claim(blocks, (struct extent){.block = 5, .count = UINT32_MAX}), AREG_ECORRUPT);
    assert_int_equal(blocks_claim(blocks, (struct extent){.block = UINT64_MAX, .count = 2}), AREG_ECORRUPT);
    assert_int_equal(blocks_claim(blocks, (struct extent){.block = UINT64_MAX / 2, .count = 2}), AREG_ECORRUPT);
    assert_int_equal(blocks->used, 140);
    assert_int_equal(blocks->end, 200);
}

/** A file of `end` used blocks, of which every other one from the start is freed, `count` times. */
static void scatter(struct blocks *blocks, uint32_t end, uint64_t count, enum block_state state)
{
    blocks_fini(blocks);
    blocks_init(blocks, 1);
    assert_int_equal(blocks_claim(blocks, (struct extent){.count = end}), AREG_OK);
    for (uint64_t i = 0; i < count; i++)
        blocks_free(blocks, (struct extent){.block = 2 * i, .count = 1}, state);
}

/** Returns the number of runs. */
static uint32_t runs_taken(struct blocks *blocks, uint32_t count, enum block_choice choice)
{
    struct request request;
    assert_int_equal(blocks_allocate(blocks, count, choice, request.extents, &request.extent_count), AREG_OK);
    return request.extent_count;
}

static void a_request_is_split_from_an_eighth_of_free_blocks_on_or_if_the_disk_is_full(void **state)
{
    struct blocks *const blocks = &((struct fixture *)*state)->blocks;
    for (unsigned i = 0; i < 8; i++) {
        const bool has_an_eighth = i & 1;
        const enum block_state free_state = i & 2 ? BLOCK_HOLE : BLOCK_FREED;
        const enum block_choice choice = i & 4 ? BLOCKS_NO_HOLES : BLOCKS_ANY;
        const uint32_t count = 9 + has_an_eighth;
        const bool is_split = choice == BLOCKS_ANY ? has_an_eighth : free_state == BLOCK_FREED;
        scatter(blocks, 10 * BLOCK_SLACK_SHARE, count, free_state);
        assert_int_equal(runs_taken(blocks, count, choice), is_split ? count : 1);
        assert_int_equal(blocks->end, 10 * BLOCK_SLACK_SHARE + (is_split ? 0 : count));
    }
}

static void a_split_that_fails_leaves_holes_as_holes_and_spare_blocks_spare(void **state)
{
    struct blocks *const blocks = &((struct fixture *)*state)->blocks;
    for (enum block_state free_state = BLOCK_HOLE; free_state <= BLOCK_FREED; free_state += 2) {
        scatter(blocks, 200, 50, free_state);
        blocks_free(blocks, (struct extent){.block = 150, .count = 20}, free_state);
        assert_int_equal(runs_taken(blocks, 20 + EXTENT_COUNT_MAX, BLOCKS_ANY), 1);
        assert_int_equal(blocks->spare, free_state == BLOCK_FREED ? 70 : 0);
        assert_int_equal(blocks->used, 130 + 20 + EXTENT_COUNT_MAX);
        assert_int_equal(runs_taken(blocks, 20, BLOCKS_ANY), 1);
        assert_int_equal(blocks->end, 200 + 20 + EXTENT_COUNT_MAX);
    }
}

static void a_step_without_memory_changes_nothing_and_known_groups_need_none(void **state)
{
    struct blocks *const blocks = &((struct fixture *)*state)->blocks;
    struct request request;
    memory_fail(1, true);
    assert_int_equal(blocks_allocate(blocks, 1, BLOCKS_ANY, request.extents, &request.extent_count), AREG_ENOMEM);
    memory_calm();
    assert_int_equal(runs_taken(blocks, 10, BLOCKS_ANY), 1);
    memory_fail(1, true);
    const uint32_t group = BLOCK_GROUP_COUNT;
    assert_int_equal(blocks_allocate(blocks, group, BLOCKS_ANY, request.extents, &request.extent_count), AREG_ENOMEM);
    assert_int_equal(blocks_claim(blocks, (struct extent){.block = group, .count = 1}), AREG_ENOMEM);
    assert_int_equal(blocks_claim(blocks, (struct extent){.block = ((uint64_t)group << 32) + 20, .count = 1}),
                     AREG_ECORRUPT);
    assert_int_equal(blocks_add_spare(blocks, 10, group + 1), AREG_ENOMEM);
    assert_true(blocks->used == 10 && blocks->spare == 0 && blocks->end == 10);
    assert_int_equal(blocks_claim(blocks, (struct extent){.block = group - 1, .count = 2}), AREG_ECORRUPT);
    assert_int_equal(blocks_claim(blocks, (struct extent){.block = group - 1, .count = 1}), AREG_OK);
    memory_calm();
}

static void one_call_takes_a_bounded_number_of_runs_and_the_next_one_the_rest(void **state)
{
    struct fixture *const fixture = *state;
    scatter(&fixture->blocks, BLOCK_GROUP_COUNT, IDLE_RUN_COUNT_MAX + 5, BLOCK_IDLE);
    assert_int_equal(reclaim(fixture, 0, NO_LIMITS), IDLE_RUN_COUNT_MAX);
    assert_int_equal(reclaim(fixture, 0, NO_LIMITS), 5);
}

static void in_a_file_of_many_gib_one_call_reads_64_gib_and_the_next_one_continues(void **state)
{
    enum { READ_COUNT = 512, GROUP_COUNT = READ_COUNT + 10 };
    static struct idle_runs runs;
    struct blocks *const blocks = &((struct fixture *)*state)->blocks;
    for (uint64_t i = 0; i < GROUP_COUNT; i++) {
        const struct extent extent = {.block = i * BLOCK_GROUP_COUNT, .count = 2};
        assert_int_equal(blocks_claim(blocks, extent), AREG_OK);
        if (i != GROUP_COUNT - 2) /* A group without spare blocks is not read. */
            blocks_free(blocks, extent, BLOCK_IDLE);
    }
    blocks_take_idle(blocks, 0, (struct idle_limits){.group_min = 10}, &runs);
    assert_int_equal(runs.count, READ_COUNT - 1);
    assert_int_equal(runs.at[0].block, (uint64_t)(GROUP_COUNT - 1) * BLOCK_GROUP_COUNT);
    blocks_free(blocks, runs.at[0], BLOCK_IDLE);
    blocks_take_idle(blocks, 0, NO_LIMITS, &runs);
    assert_int_equal(runs.count, 9);
    assert_int_equal(runs.at[0].block, 8 * BLOCK_GROUP_COUNT);
    blocks_take_idle(blocks, 0, NO_LIMITS, &runs);
    assert_int_equal(runs.count, 2);
}

/* ---------------------------------------------------------------- the state of each block */

/* All blocks of the first group are used, but for its last ones. So requests meet the border of two groups. */
enum { WINDOW_BEGIN = BLOCK_GROUP_COUNT - 256, WINDOW_COUNT = 1024, WINDOW_BORDER = 256, SPARE = BLOCK_FREED };

/** Blocks count from WINDOW_BEGIN. */
struct window {
    struct blocks blocks;
    uint8_t states[WINDOW_COUNT]; /* BLOCK_HOLE, SPARE or BLOCK_USED */
    uint64_t freed_ns[WINDOW_COUNT];
    uint64_t now_ns;
};

static unsigned window_count(const struct window *window, uint64_t begin, uint64_t count, uint8_t state)
{
    unsigned found = 0;
    for (uint64_t i = begin; i < begin + count; i++)
        found += window->states[i] == state;
    return found;
}

static void window_set(struct window *window, uint64_t begin, uint64_t count, uint8_t state)
{
    assert_true(begin + count <= WINDOW_COUNT);
    for (uint64_t i = begin; i < begin + count; i++) {
        window->states[i] = state;
        window->freed_ns[i] = window->now_ns;
    }
}

/** A unit has space on the disk as a whole, or not at all. */
static void window_fill_units(struct window *window)
{
    const uint32_t unit_count = window->blocks.unit_count;
    for (uint32_t i = 0; i < WINDOW_COUNT; i++)
        if (window->states[i] == BLOCK_HOLE &&
            window_count(window, i - i % unit_count, unit_count, BLOCK_HOLE) < unit_count)
            window_set(window, i, 1, SPARE);
}

/** The first run below the end and within one group; WINDOW_COUNT if there is none. */
static uint64_t window_find(const struct window *window, uint32_t count, uint8_t state)
{
    for (uint64_t i = 0, length = 0; WINDOW_BEGIN + i < window->blocks.end; i++) {
        length = window->states[i] != state ? 0 : i == WINDOW_BORDER ? 1 : length + 1;
        if (length == count)
            return i + 1 - count;
    }
    return WINDOW_COUNT;
}

/** Where a request goes that lets the file grow. */
static uint64_t window_end_for(const struct window *window, uint32_t count)
{
    uint64_t at = window->blocks.end - WINDOW_BEGIN;
    while (at > 0 && at != WINDOW_BORDER && window->states[at - 1] == SPARE)
        at--;
    return at < WINDOW_BORDER && at + count > WINDOW_BORDER ? WINDOW_BORDER : at;
}

static void window_allocate(struct window *window, uint32_t count, enum block_choice choice)
{
    struct request request;
    const uint64_t end = window->blocks.end - WINDOW_BEGIN;
    const uint64_t spare_at = window_find(window, count, SPARE);
    const uint64_t hole_at = choice == BLOCKS_ANY ? window_find(window, count, BLOCK_HOLE) : WINDOW_COUNT;
    const uint64_t whole_at = spare_at < WINDOW_COUNT  ? spare_at
                              : hole_at < WINDOW_COUNT ? hole_at
                                                       : window_end_for(window, count);
    assert_int_equal(blocks_allocate(&window->blocks, count, choice, request.extents, &request.extent_count), AREG_OK);
    if (request.extent_count == 1) {
        assert_int_equal(request.extents[0].block - WINDOW_BEGIN, whole_at);
        if (whole_at > end)
            window_set(window, end, whole_at - end, SPARE);
    }
    for (const struct extent *at = request.extents; at < request.extents + request.extent_count; at++) {
        const uint64_t begin = at->block - WINDOW_BEGIN;
        assert_int_equal(window_count(window, begin, at->count, BLOCK_USED), 0);
        if (request.extent_count > 1) {
            assert_true(spare_at == WINDOW_COUNT && begin + at->count <= end);
            assert_true(window->states[begin] == SPARE || (choice == BLOCKS_ANY && hole_at == WINDOW_COUNT));
        }
        window_set(window, begin, at->count, BLOCK_USED);
        blocks_fill_units(&window->blocks, *at);
        count -= at->count;
    }
    assert_int_equal(count, 0);
}

static void window_reclaim(struct window *window, uint64_t spare_min)
{
    static struct idle_runs runs;
    const uint32_t unit_count = window->blocks.unit_count;
    blocks_take_idle(&window->blocks, window->now_ns, (struct idle_limits){.spare_min = spare_min}, &runs);
    assert_true(runs.count == 0 || window->blocks.spare >= spare_min);
    for (const struct extent *run = runs.at; run < runs.at + runs.count; run++) {
        const uint64_t begin = run->block - WINDOW_BEGIN;
        assert_true(run->count > 0 && run->count % unit_count == 0 && begin % unit_count == 0);
        for (uint64_t i = begin; i < begin + run->count; i++)
            assert_true(window->states[i] == SPARE && window->freed_ns[i] + BLOCK_IDLE_NS <= window->now_ns);
        blocks_free(&window->blocks, *run, BLOCK_HOLE);
        window_set(window, begin, run->count, BLOCK_HOLE);
    }
}

/** Free used blocks, or claim others, or report them as spare. */
static void window_change(struct window *window, struct random_source *random)
{
    const uint64_t begin = random_below(random, WINDOW_COUNT / 2);
    const bool is_used = window->states[begin] == BLOCK_USED;
    const bool is_claim = !is_used && random_below(random, 2) == 0;
    struct extent extent = {.block = WINDOW_BEGIN + begin, .count = 1};
    for (uint64_t more = random_below(random, is_used ? 100 : 10); more > 0; more--)
        extent.count += (window->states[begin + extent.count] == BLOCK_USED) == is_used &&
                        (begin + extent.count != WINDOW_BORDER || (!is_used && !is_claim));
    if (is_used)
        blocks_free(&window->blocks, extent, BLOCK_FREED);
    else if (is_claim)
        assert_int_equal(blocks_claim(&window->blocks, extent), AREG_OK);
    else
        assert_int_equal(blocks_add_spare(&window->blocks, extent.block, extent.block + extent.count), AREG_OK);
    window_set(window, begin, extent.count, is_claim ? BLOCK_USED : SPARE);
}

static void window_step(struct window *window, struct random_source *random)
{
    const uint64_t choice = random_below(random, 10);
    const uint32_t count = 1 + (uint32_t)random_below(random, UINT64_C(2) << random_below(random, 7));
    window->now_ns += BLOCK_IDLE_NS / 10;
    if (choice < 3 && window->blocks.end + count <= WINDOW_BEGIN + WINDOW_COUNT / 2)
        window_allocate(window, count, choice == 0 ? BLOCKS_NO_HOLES : BLOCKS_ANY);
    else if (choice < 6)
        window_reclaim(window, choice == 5 ? count : 0);
    else
        window_change(window, random);
    window_fill_units(window);

    uint64_t end = WINDOW_COUNT;
    while (end > 0 && window->states[end - 1] == BLOCK_HOLE)
        end--;
    assert_int_equal(blocks_end_min(&window->blocks), WINDOW_BEGIN + end);
    assert_true(window->blocks.end >= WINDOW_BEGIN + end);
    assert_int_equal(window->blocks.used, WINDOW_BEGIN + window_count(window, 0, WINDOW_COUNT, BLOCK_USED));
    assert_int_equal(window->blocks.spare, window_count(window, 0, WINDOW_COUNT, SPARE));
    if (random_below(random, 4) == 0)
        window->blocks.end = WINDOW_BEGIN + end;
}

static void each_block_is_used_spare_or_a_hole_as_a_model_says_and_the_first_fit_is_taken(void **)
{
    static struct window window;
    struct random_source random = test_random();
    for (unsigned round = 0; round < 30; round++) {
        window = (struct window){.now_ns = BLOCK_IDLE_NS};
        blocks_init(&window.blocks, round % 2 ? 4 : 1);
        assert_int_equal(blocks_claim(&window.blocks, (struct extent){.count = WINDOW_BEGIN}), AREG_OK);
        for (unsigned i = 0; i < 100; i++)
            window_step(&window, &random);
        blocks_fini(&window.blocks);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(no_block_is_given_out_twice, setup, teardown),
        cmocka_unit_test_setup_teardown(only_whole_units_become_holes_and_the_rest_does_not_hold_later_ones_back, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(only_blocks_that_stay_free_become_holes, setup, teardown),
        cmocka_unit_test_setup_teardown(spare_blocks_are_used_before_holes_and_holes_before_the_file_grows, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(the_first_free_run_that_is_long_enough_is_taken, setup, teardown),
        cmocka_unit_test_setup_teardown(a_file_full_of_holes_is_used_up_before_it_grows, setup, teardown),
        cmocka_unit_test_setup_teardown(a_file_with_few_holes_grows_rather_than_cut_a_request_up, setup, teardown),
        cmocka_unit_test_setup_teardown(what_takes_too_many_runs_is_put_behind_them_and_they_stay_free, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_run_never_crosses_groups, setup, teardown),
        cmocka_unit_test_setup_teardown(claims_that_overlap_or_lie_nowhere_are_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(a_request_is_split_from_an_eighth_of_free_blocks_on_or_if_the_disk_is_full,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(a_split_that_fails_leaves_holes_as_holes_and_spare_blocks_spare, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_step_without_memory_changes_nothing_and_known_groups_need_none, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(one_call_takes_a_bounded_number_of_runs_and_the_next_one_the_rest, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(in_a_file_of_many_gib_one_call_reads_64_gib_and_the_next_one_continues, setup,
                                        teardown),
        cmocka_unit_test(each_block_is_used_spare_or_a_hole_as_a_model_says_and_the_first_fit_is_taken),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
