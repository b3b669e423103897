/* The memtable against an array of all versions; its memory, and the cost of a search. */
#include "server/store/memtable.h"

#include "comparisons.h"
#include "tests/fault/memory.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <sys/mman.h>

#include <cmocka.h>

enum { MIB = 1 << 20, HUGE_PAGE_BYTES = 2 * MIB, LARGE_BYTES = 16 * MIB };

/* ---------------------------------------------------------------- mappings */

static struct {
    bool fails;
    size_t mapped_bytes;
    size_t huge_bytes; /* for which huge pages were asked */
} mappings;

void *__real_mmap(void *at, size_t bytes, int protection, int flags, int fd, off_t offset);
void *__wrap_mmap(void *at, size_t bytes, int protection, int flags, int fd, off_t offset);
int __real_munmap(void *at, size_t bytes);
int __wrap_munmap(void *at, size_t bytes);
int __wrap_madvise(void *at, size_t bytes, int advice);

/* A system may align large mappings by itself. These are never aligned, so that there is a gap to give back. */
void *__wrap_mmap(void *at, size_t bytes, int protection, int flags, int fd, off_t offset)
{
    if (!(flags & MAP_ANONYMOUS))
        return __real_mmap(at, bytes, protection, flags, fd, offset);
    if (mappings.fails)
        return MAP_FAILED;
    const size_t more_bytes = 64 << 10;
    uint8_t *const mapped = __real_mmap(at, bytes + more_bytes, protection, flags, fd, offset);
    assert_ptr_not_equal(mapped, MAP_FAILED);
    const bool is_aligned = (uintptr_t)mapped % HUGE_PAGE_BYTES == 0;
    __real_munmap(is_aligned ? mapped : mapped + bytes, more_bytes);
    mappings.mapped_bytes += bytes;
    return is_aligned ? mapped + more_bytes : mapped;
}

int __wrap_munmap(void *at, size_t bytes)
{
    mappings.mapped_bytes -= bytes;
    return __real_munmap(at, bytes);
}

int __wrap_madvise(void *at, size_t bytes, int advice)
{
    mappings.huge_bytes += advice == MADV_HUGEPAGE && (uintptr_t)at % HUGE_PAGE_BYTES == 0 ? bytes : 0;
    return 0;
}

/* ---------------------------------------------------------------- the model */

enum { KEYS_PER_TABLE = 100, KEY_COUNT = TABLE_COUNT * KEYS_PER_TABLE, COMMIT_COUNT = 60, DELETED = -1 };

#define FIRST_COMMIT ((UINT64_C(1) << 32) - COMMIT_COUNT / 2)

struct model {
    struct memtable *memtable;
    /* By commit and key. 0: no version; DELETED; else a value of one byte less, filled with this number. */
    int16_t seen[COMMIT_COUNT + 1][KEY_COUNT];
    bool is_unsettled[KEY_COUNT];
};

/** Keys ascend with their index. All tables have the same ones, and every other one is a prefix of the next. */
static struct change change_of(unsigned index)
{
    static uint8_t keys[KEYS_PER_TABLE][TABLE_KEY_BYTES_MAX];
    const unsigned at = index % KEYS_PER_TABLE;
    keys[at][0] = (uint8_t)(at / 2 * 5);
    return (struct change){.table = index / KEYS_PER_TABLE,
                           .key = slice_borrow(keys[at], at % 2 ? TABLE_KEY_BYTES_MAX + 1 - at : 1)};
}

static const struct memtable_node *find(const struct memtable *memtable, struct change of)
{
    return memtable_find(memtable, memtable_hash(of.table, of.key), of.table, of.key);
}

static void expect_version(const struct memtable_node *node, uint64_t commit, struct change of, int expected)
{
    struct change found;
    memset(&found, 0xff, sizeof found);
    assert_int_equal(memtable_read(node, commit, &found), expected != 0);
    assert_true(found.table == of.table && slice_equal(found.key, of.key));
    if (expected == 0)
        return;
    assert_int_equal(found.is_deletion, expected == DELETED);
    assert_int_equal(found.value.bytes, expected == DELETED ? 0 : expected - 1);
    for (size_t i = 0; i < found.value.bytes; i++)
        assert_true(found.value.at[i] == (uint8_t)expected);
}

static void expect_model(const struct model *model, unsigned commit)
{
    const struct memtable_node *next = memtable_seek(model->memtable, 0, (struct slice){0});
    uint64_t key_count = 0;
    for (unsigned i = 0; i < KEY_COUNT; i++) {
        const struct change of = change_of(i);
        const struct memtable_node *const node = find(model->memtable, of);
        assert_ptr_equal(memtable_seek(model->memtable, of.table, of.key), next);
        assert_true(node || model->seen[commit][i] == 0);
        if (!node)
            continue;
        assert_ptr_equal(node, next);
        expect_version(node, FIRST_COMMIT + commit, of, model->seen[commit][i]);
        next = memtable_next(node);
        key_count++;
    }
    assert_null(next);
    assert_int_equal(memtable_key_count(model->memtable), key_count);
}

static void expect_unsettled(struct model *model)
{
    for (const struct memtable_node *node = NULL; (node = memtable_next_unsettled(model->memtable, node));) {
        unsigned i = 0;
        while (i < KEY_COUNT && !(model->is_unsettled[i] && find(model->memtable, change_of(i)) == node))
            i++;
        assert_true(i < KEY_COUNT);
        model->is_unsettled[i] = false;
    }
    assert_null(memchr(model->is_unsettled, true, KEY_COUNT));
}

/** The n-th attempt finds no memory at its n-th allocation. */
static void model_add(struct model *model, unsigned commit, unsigned index, int16_t version)
{
    struct change change = change_of(index);
    change.is_deletion = version == DELETED;
    change.value.bytes = change.is_deletion ? 0 : (size_t)version - 1;
    uint8_t *room = NULL;
    for (unsigned nth = 1; !room; nth++) {
        memory_fail(nth, false);
        room = memtable_add(model->memtable, &change, FIRST_COMMIT + commit);
        assert_int_equal(memory_calm(), !room);
        if (!room)
            expect_model(model, commit);
    }
    assert_int_equal((uintptr_t)room % sizeof(uint32_t), 0);
    memset(room, (uint8_t)version, change.value.bytes);
    model->seen[commit][index] = version;
    model->is_unsettled[index] = true;
}

/* ---------------------------------------------------------------- cases */

static void each_reader_sees_the_versions_of_its_commit(void **)
{
    static struct model model;
    struct random_source random = test_random();
    const int64_t block_count = memory_blocks();
    model.memtable = memtable_create(0, random_next(&random));
    for (unsigned commit = 1; commit <= COMMIT_COUNT;) {
        memcpy(model.seen[commit], model.seen[commit - 1], sizeof model.seen[0]);
        unsigned index = 0;
        for (uint64_t i = random_below(&random, 30); i > 0; i--) {
            index = random_below(&random, 3) == 0 ? index : (unsigned)random_below(&random, KEY_COUNT);
            const int version = 1 + (int)random_below(&random, UINT64_C(1) << random_below(&random, 11));
            model_add(&model, commit, index, (int16_t)(random_below(&random, 4) == 0 ? DELETED : version));
        }
        expect_unsettled(&model);
        const bool is_kept = random_below(&random, 3) > 0;
        memtable_settle(model.memtable, FIRST_COMMIT + commit, is_kept);
        if (!is_kept)
            memcpy(model.seen[commit], model.seen[commit - 1], sizeof model.seen[0]);
        expect_model(&model, random_below(&random, 2) ? commit : (unsigned)random_below(&random, commit));
        commit += is_kept;
    }
    expect_model(&model, COMMIT_COUNT);
    memtable_destroy(model.memtable);
    assert_int_equal(memory_blocks(), block_count);
}

static void a_key_with_the_hash_of_another_one_is_not_taken_for_it(void **)
{
    struct memtable *const memtable = memtable_create(0, 1);
    const struct change change = change_of(0);
    const uint64_t hash = memtable_hash(change.table, change.key);
    assert_non_null(memtable_add(memtable, &change, 1));
    assert_non_null(memtable_find(memtable, hash, change.table, change.key));
    assert_null(memtable_find(memtable, hash, change.table + 1, change.key));
    assert_null(memtable_find(memtable, hash, change.table, change_of(2).key));
    memtable_destroy(memtable);
}

static void a_search_compares_few_keys(void **)
{
    enum { COUNT = 4096 };
    struct memtable *const memtable = memtable_create(MIB, 1);
    comparison_count = 0;
    for (unsigned i = 0; i < COUNT; i++) {
        const uint8_t key[] = {(uint8_t)(i >> 8), (uint8_t)i};
        assert_non_null(memtable_add(memtable, &(struct change){.key = slice_borrow(key, sizeof key)}, 1));
    }
    assert_in_range(comparison_count, COUNT, 30 * COUNT);
    memtable_destroy(memtable);
}

static void its_size_includes_the_rests_of_chunks_that_it_cannot_use(void **)
{
    enum { CHUNK_BYTES = 64 << 10, COUNT = 10 };
    struct memtable *const memtable = memtable_create(0, 1);
    struct change change = change_of(0);
    assert_int_equal(memtable_bytes(memtable), 0);
    change.value.bytes = CHUNK_BYTES / 2 + 1;
    for (uint64_t commit = 1; commit <= COUNT; commit++)
        assert_non_null(memtable_add(memtable, &change, commit));
    assert_in_range(memtable_bytes(memtable), (COUNT - 1) * CHUNK_BYTES, COUNT * CHUNK_BYTES);
    change.value.bytes = MIB;
    memset(memtable_add(memtable, &change, COUNT + 1), 1, MIB);
    assert_in_range(memtable_bytes(memtable), MIB + (COUNT - 1) * CHUNK_BYTES, MIB + (COUNT + 1) * CHUNK_BYTES);
    memtable_destroy(memtable);
}

static void only_a_large_one_takes_huge_pages_and_it_gives_all_of_them_back(void **)
{
    static const uint64_t sizes[] = {LARGE_BYTES - 1, LARGE_BYTES, 2 * (uint64_t)LARGE_BYTES};
    const struct change change = change_of(0);
    for (size_t i = 0; i < 3; i++) {
        const int64_t block_count = memory_blocks();
        mappings.mapped_bytes = mappings.huge_bytes = 0;
        struct memtable *const memtable = memtable_create(sizes[i], 1);
        mappings.fails = true;
        assert_int_equal(memtable_add(memtable, &change, 1) == NULL, i > 0);
        mappings.fails = false;
        assert_non_null(memtable_add(memtable, &change, 1));
        /* One for the node, one for its version, and from 32 MiB on one for the buckets. */
        assert_int_equal(mappings.mapped_bytes, i > 0 ? (1 + i) * HUGE_PAGE_BYTES : 0);
        assert_int_equal(mappings.huge_bytes, mappings.mapped_bytes);
        memtable_destroy(memtable);
        assert_int_equal(mappings.mapped_bytes, 0);
        assert_int_equal(memory_blocks(), block_count);
    }
}

static void without_memory_there_is_none(void **)
{
    const int64_t block_count = memory_blocks();
    for (unsigned nth = 1, has_failed = true; has_failed; nth++) {
        memory_fail(nth, false);
        struct memtable *const memtable = memtable_create(0, 1);
        has_failed = memory_calm();
        assert_int_equal(memtable == NULL, has_failed);
        memtable_destroy(memtable);
        assert_int_equal(memory_blocks(), block_count);
    }
    mappings.fails = true;
    assert_null(memtable_create(UINT64_C(5) << 30, 1));
    mappings.fails = false;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_reader_sees_the_versions_of_its_commit),
        cmocka_unit_test(a_key_with_the_hash_of_another_one_is_not_taken_for_it),
        cmocka_unit_test(a_search_compares_few_keys),
        cmocka_unit_test(its_size_includes_the_rests_of_chunks_that_it_cannot_use),
        cmocka_unit_test(only_a_large_one_takes_huge_pages_and_it_gives_all_of_them_back),
        cmocka_unit_test(without_memory_there_is_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
