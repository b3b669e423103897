#include "server/store/blocks.h"

#include "core/base/check.h"
#include "core/base/minmax.h"

#include <stdlib.h>

enum {
    WORD_BITS = 64,
    WORD_COUNT = BLOCK_GROUP_COUNT / WORD_BITS,
    /* The groups whose bitmaps one blocks_take_idle() reads: 64 GiB of the file, in about a millisecond. */
    IDLE_GROUP_COUNT_MAX = 512,
};

/* Far beyond any disk, and small enough that block numbers never overflow. */
#define GROUP_COUNT_LIMIT (UINT64_C(1) << 32)

/* Sets of states. */
enum block_set {
    SET_HOLE = 1 << BLOCK_HOLE,
    SET_IDLE = 1 << BLOCK_IDLE,
    SET_FREED = 1 << BLOCK_FREED,
    SET_USED = 1 << BLOCK_USED,
    SET_SPARE = SET_IDLE | SET_FREED,
    SET_ALL = SET_HOLE | SET_SPARE | SET_USED,
};

/* The two bits of the enum block_state of 64 blocks. */
struct block_word {
    uint64_t high;
    uint64_t low;
};

struct block_group {
    /* No run of spare blocks, or of holes, is longer; may be too large, never too small. */
    uint32_t spare_run_max;
    uint32_t hole_run_max;
    uint32_t spare_count;
    uint64_t due_ns; /* from then on, its idle blocks have been spare for long enough */
    struct block_word words[WORD_COUNT];
};

void blocks_init(struct blocks *blocks, uint32_t unit_count)
{
    CHECK(unit_count > 0 && IDLE_RUN_BLOCKS_MAX % unit_count == 0);
    *blocks = (struct blocks){.unit_count = unit_count};
}

void blocks_fini(struct blocks *blocks)
{
    free(blocks->groups);
    *blocks = (struct blocks){0};
}

/** Grow to at least `group_count` groups. */
static enum areg_error grow(struct blocks *blocks, uint64_t group_count)
{
    if (group_count > blocks->group_room) {
        uint64_t room = blocks->group_room * 2;
        room = room > group_count ? room : group_count;
        struct block_group *const groups = realloc(blocks->groups, room * sizeof *groups);
        if (!groups)
            return AREG_ENOMEM;
        blocks->groups = groups;
        blocks->group_room = room;
    }
    for (; blocks->group_count < group_count; blocks->group_count++)
        blocks->groups[blocks->group_count] = (struct block_group){.hole_run_max = BLOCK_GROUP_COUNT};
    return AREG_OK;
}

/* ---------------------------------------------------------------- one group */

static enum block_set all_but(enum block_set set)
{
    return SET_ALL & ~set;
}

/** A bit for each block that is in `set`. */
static inline uint64_t word_bits(struct block_word word, enum block_set set)
{
    return (set & SET_HOLE ? ~word.high & ~word.low : 0) | (set & SET_IDLE ? ~word.high & word.low : 0) |
           (set & SET_FREED ? word.high & ~word.low : 0) | (set & SET_USED ? word.high & word.low : 0);
}

/** The first block from `from` on that is in `set`; BLOCK_GROUP_COUNT if there is none. */
static inline uint32_t block_find(const struct block_group *group, uint32_t from, enum block_set set)
{
    for (uint32_t i = from / WORD_BITS; i < WORD_COUNT; i++) {
        uint64_t bits = word_bits(group->words[i], set);
        if (i == from / WORD_BITS)
            bits &= UINT64_MAX << from % WORD_BITS;
        if (bits != 0)
            return i * WORD_BITS + (uint32_t)__builtin_ctzll(bits);
    }
    return BLOCK_GROUP_COUNT;
}

/** The block after the last one below `end` that is in `set`; 0 if there is none. */
static uint32_t block_find_back(const struct block_group *group, uint32_t end, enum block_set set)
{
    for (uint32_t i = (end + WORD_BITS - 1) / WORD_BITS; i > 0; i--) {
        uint64_t bits = word_bits(group->words[i - 1], set);
        if (i * WORD_BITS > end)
            bits &= UINT64_MAX >> (i * WORD_BITS - end);
        if (bits != 0)
            return i * WORD_BITS - (uint32_t)__builtin_clzll(bits);
    }
    return 0;
}

static uint32_t *run_max_of(struct block_group *group, enum block_set set)
{
    return set == SET_SPARE ? &group->spare_run_max : &group->hole_run_max;
}

/** The first run of `count` spare blocks, or holes; BLOCK_GROUP_COUNT if there is none. */
static inline uint32_t run_find(struct block_group *group, uint32_t count, enum block_set set)
{
    uint32_t run_max = 0;
    if (*run_max_of(group, set) < count)
        return BLOCK_GROUP_COUNT;
    for (uint32_t begin = block_find(group, 0, set); begin < BLOCK_GROUP_COUNT;) {
        const uint32_t end = block_find(group, begin, all_but(set));
        if (end - begin >= count)
            return begin;
        run_max = end - begin > run_max ? end - begin : run_max;
        begin = block_find(group, end, set);
    }
    *run_max_of(group, set) = run_max;
    return BLOCK_GROUP_COUNT;
}

/* ---------------------------------------------------------------- states */

/** All blocks of the extent must be in `before`. */
static void state_change(struct blocks *blocks, struct extent extent, enum block_set before, enum block_state state)
{
    CHECK(extent.block / BLOCK_GROUP_COUNT < blocks->group_count);
    struct block_group *const group = &blocks->groups[extent.block / BLOCK_GROUP_COUNT];
    blocks->spare -= group->spare_count;
    for (uint32_t from = extent.block % BLOCK_GROUP_COUNT, left = extent.count; left > 0;) {
        const uint32_t offset = from % WORD_BITS;
        const uint32_t here = left < WORD_BITS - offset ? left : WORD_BITS - offset;
        const uint64_t mask = (here == WORD_BITS ? UINT64_MAX : (UINT64_C(1) << here) - 1) << offset;
        struct block_word *const word = &group->words[from / WORD_BITS];
        CHECK((word_bits(*word, before) & mask) == mask);
        group->spare_count -= (uint32_t)__builtin_popcountll(word_bits(*word, SET_SPARE) & mask);
        word->high = state & 2 ? word->high | mask : word->high & ~mask;
        word->low = state & 1 ? word->low | mask : word->low & ~mask;
        from += here;
        left -= here;
    }
    if (state == BLOCK_HOLE) {
        group->hole_run_max = BLOCK_GROUP_COUNT;
    } else if (state != BLOCK_USED) {
        group->spare_run_max = BLOCK_GROUP_COUNT;
        group->spare_count += extent.count;
    }
    blocks->spare += group->spare_count;
    if (state != BLOCK_HOLE)
        blocks->end = u64_max(blocks->end, extent.block + extent.count);
}

static void use(struct blocks *blocks, struct extent extent)
{
    state_change(blocks, extent, all_but(SET_USED), BLOCK_USED);
    blocks->used += extent.count;
}

void blocks_free(struct blocks *blocks, struct extent extent, enum block_state state)
{
    CHECK(state != BLOCK_USED);
    state_change(blocks, extent, SET_USED, state);
    blocks->used -= extent.count;
}

static void unit_fill(struct blocks *blocks, uint64_t block)
{
    const struct block_group *const group = &blocks->groups[block / BLOCK_GROUP_COUNT];
    const uint64_t group_begin = block - block % BLOCK_GROUP_COUNT;
    const uint32_t begin = (uint32_t)(block - block % blocks->unit_count - group_begin);
    const uint32_t end = begin + blocks->unit_count;
    if (block_find(group, begin, all_but(SET_HOLE)) >= end)
        return;
    for (uint32_t at = block_find(group, begin, SET_HOLE); at < end; at = block_find(group, at, SET_HOLE)) {
        const uint32_t count = (uint32_t)u64_min(block_find(group, at, all_but(SET_HOLE)), end) - at;
        state_change(blocks, (struct extent){.block = group_begin + at, .count = count}, SET_HOLE, BLOCK_FREED);
    }
}

void blocks_fill_units(struct blocks *blocks, struct extent extent)
{
    if (blocks->unit_count == 1)
        return;
    unit_fill(blocks, extent.block);
    unit_fill(blocks, extent.block + extent.count - 1);
}

enum areg_error blocks_add_spare(struct blocks *blocks, uint64_t begin, uint64_t end)
{
    const enum areg_error error = grow(blocks, (end + BLOCK_GROUP_COUNT - 1) / BLOCK_GROUP_COUNT);
    while (error == AREG_OK && begin < end) {
        const uint32_t count = (uint32_t)u64_min(end - begin, BLOCK_GROUP_COUNT - begin % BLOCK_GROUP_COUNT);
        const struct extent extent = {.block = begin, .count = count};
        state_change(blocks, extent, all_but(SET_USED), BLOCK_FREED);
        blocks_fill_units(blocks, extent);
        begin += count;
    }
    return error;
}

enum areg_error blocks_claim(struct blocks *blocks, struct extent extent)
{
    const uint64_t group_index = extent.block / BLOCK_GROUP_COUNT;
    const uint64_t offset = extent.block % BLOCK_GROUP_COUNT;
    if (group_index >= GROUP_COUNT_LIMIT || extent.count == 0 || offset + extent.count > BLOCK_GROUP_COUNT)
        return AREG_ECORRUPT;
    const enum areg_error error = grow(blocks, group_index + 1);
    if (error)
        return error;
    if (block_find(&blocks->groups[group_index], (uint32_t)offset, SET_USED) < offset + extent.count)
        return AREG_ECORRUPT;
    use(blocks, extent);
    blocks_fill_units(blocks, extent);
    return AREG_OK;
}

/* ---------------------------------------------------------------- allocation */

/** Use the first run of `count` spare blocks, or holes, below the end. */
static bool run_use(struct blocks *blocks, uint32_t count, enum block_set set, struct extent *extent)
{
    for (uint64_t i = 0; i * BLOCK_GROUP_COUNT < blocks->end; i++) {
        /* With a constant set, the search takes a third less time. */
        struct block_group *const group = &blocks->groups[i];
        const uint32_t at = set == SET_SPARE ? run_find(group, count, SET_SPARE) : run_find(group, count, SET_HOLE);
        *extent = (struct extent){.block = i * BLOCK_GROUP_COUNT + at, .count = count};
        if (at < BLOCK_GROUP_COUNT && extent->block + count <= blocks->end) {
            use(blocks, *extent);
            return true;
        }
    }
    return false;
}

/**
 * Meet a request by one run, or else by up to `extent_count_max` runs of half the size, a quarter, ... Returns their
 * number; 0, and nothing is used, if that takes too many.
 */
static uint32_t runs_use(struct blocks *blocks, uint32_t count, enum block_set set, struct extent *extents,
                         uint32_t extent_count_max)
{
    uint32_t want = count;
    uint32_t left = count;
    uint32_t extent_count = 0;
    while (left > 0 && (uint64_t)want * (extent_count_max - extent_count) >= left) {
        want = want < left ? want : left;
        if (run_use(blocks, want, set, &extents[extent_count]))
            left -= extents[extent_count++].count;
        else
            want /= 2;
    }
    while (left > 0 && extent_count > 0)
        blocks_free(blocks, extents[--extent_count], set == SET_SPARE ? BLOCK_FREED : BLOCK_HOLE);
    return extent_count;
}

/** Use the spare blocks at the end, and those beyond it. */
static enum areg_error end_use(struct blocks *blocks, uint32_t count, struct extent *extent)
{
    const uint64_t group_index = blocks->end / BLOCK_GROUP_COUNT;
    enum areg_error error = grow(blocks, group_index + 1);
    if (error)
        return error;
    uint32_t at = block_find_back(&blocks->groups[group_index], blocks->end % BLOCK_GROUP_COUNT, all_but(SET_SPARE));
    if (at + count > BLOCK_GROUP_COUNT) {
        /* The rest of this group is skipped, and has been preallocated as headroom. */
        at = BLOCK_GROUP_COUNT;
        error = grow(blocks, group_index + 2);
        if (error == AREG_OK)
            error = blocks_add_spare(blocks, blocks->end, (group_index + 1) * BLOCK_GROUP_COUNT);
        if (error)
            return error;
    }
    *extent = (struct extent){.block = group_index * BLOCK_GROUP_COUNT + at, .count = count};
    use(blocks, *extent);
    return AREG_OK;
}

enum areg_error blocks_allocate(struct blocks *blocks, uint32_t count, enum block_choice choice,
                                struct extent extents[EXTENT_COUNT_MAX], uint32_t *extent_count)
{
    CHECK(count >= 1 && count <= BLOCK_GROUP_COUNT);
    const uint64_t hole_count = blocks->end - blocks->used - blocks->spare;
    const bool may_split_spare =
        choice == BLOCKS_NO_HOLES || blocks->spare >= (blocks->used + blocks->spare) / BLOCK_SLACK_SHARE;
    const bool may_split_holes = hole_count >= blocks->end / BLOCK_SLACK_SHARE;
    *extent_count = 0;
    if (blocks->spare >= count)
        *extent_count = runs_use(blocks, count, SET_SPARE, extents, may_split_spare ? EXTENT_COUNT_MAX : 1);
    if (*extent_count == 0 && choice == BLOCKS_ANY && hole_count >= count)
        *extent_count = runs_use(blocks, count, SET_HOLE, extents, may_split_holes ? EXTENT_COUNT_MAX : 1);
    if (*extent_count > 0)
        return AREG_OK;
    *extent_count = 1;
    return end_use(blocks, count, extents);
}

/* ---------------------------------------------------------------- idle blocks */

/** Its freed blocks become idle. */
static void group_age(struct block_group *group, uint64_t now_ns)
{
    for (uint32_t i = 0; i < WORD_COUNT; i++) {
        const uint64_t freed = word_bits(group->words[i], SET_FREED);
        group->words[i].high &= ~freed;
        group->words[i].low |= freed;
    }
    group->due_ns = now_ns + BLOCK_IDLE_NS;
}

/** The last run of idle units below `end`, by its place in the group. It is empty if there is none. */
static struct extent idle_find_back(const struct block_group *group, uint32_t end, uint32_t unit_count)
{
    while ((end = block_find_back(group, end, SET_IDLE)) > 0) {
        const uint32_t begin = block_find_back(group, end, all_but(SET_IDLE));
        const uint32_t units_begin = (begin + unit_count - 1) / unit_count * unit_count;
        const uint32_t units_end = end - end % unit_count;
        if (units_begin < units_end)
            return (struct extent){.block = units_begin, .count = units_end - units_begin};
        end = begin;
    }
    return (struct extent){0};
}

/** Returns false if a limit was reached. */
static bool group_take_idle(struct blocks *blocks, uint64_t group_index, uint64_t spare_min, struct idle_runs *runs)
{
    const struct block_group *const group = &blocks->groups[group_index];
    const uint32_t unit_count = blocks->unit_count;
    for (struct extent idle = idle_find_back(group, BLOCK_GROUP_COUNT, unit_count); idle.count > 0;) {
        if (runs->count == IDLE_RUN_COUNT_MAX || blocks->spare < spare_min + unit_count)
            return false;
        const uint32_t end = (uint32_t)idle.block + idle.count;
        const uint64_t allowed_count = (blocks->spare - spare_min) / unit_count * unit_count;
        const uint32_t count = (uint32_t)u64_min(u64_min(idle.count, IDLE_RUN_BLOCKS_MAX), allowed_count);
        const struct extent run = {.block = group_index * BLOCK_GROUP_COUNT + end - count, .count = count};
        use(blocks, run);
        runs->at[runs->count++] = run;
        runs->block_count += count;
        idle = idle_find_back(group, end - count, unit_count);
    }
    return true;
}

void blocks_take_idle(struct blocks *blocks, uint64_t now_ns, struct idle_limits limits, struct idle_runs *runs)
{
    runs->count = 0;
    runs->block_count = 0;
    if (blocks->idle_group == 0)
        blocks->idle_group = blocks->group_count;
    for (uint32_t read_count = 0; blocks->idle_group > 0 && read_count < IDLE_GROUP_COUNT_MAX; blocks->idle_group--) {
        const uint64_t index = blocks->idle_group - 1;
        struct block_group *const group = &blocks->groups[index];
        if (group->spare_count == 0 || now_ns < group->due_ns)
            continue;
        read_count++;
        if (idle_find_back(group, BLOCK_GROUP_COUNT, blocks->unit_count).count == 0)
            group_age(group, now_ns);
        else if (index >= limits.group_min && !group_take_idle(blocks, index, limits.spare_min, runs))
            return;
    }
}

uint64_t blocks_end_min(const struct blocks *blocks)
{
    for (uint64_t i = (blocks->end + BLOCK_GROUP_COUNT - 1) / BLOCK_GROUP_COUNT; i > 0; i--) {
        const uint32_t end = block_find_back(&blocks->groups[i - 1], BLOCK_GROUP_COUNT, all_but(SET_HOLE));
        if (end > 0)
            return (i - 1) * BLOCK_GROUP_COUNT + end;
    }
    return 0;
}
