/*
 * The persistent map against a sorted array, with snapshots that must never change.
 */
#include "server/store/treap.h"

#include "comparisons.h"
#include "tests/fault/memory.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

enum { KEY_COUNT = 200, SNAPSHOT_COUNT = 4 };

/* Keys are two bytes, so an array by key is a sorted map; 0: not there, else the value, of as many bytes. */
struct model {
    uint8_t values[KEY_COUNT];
};

static struct slice key_of(unsigned index, uint8_t at[2])
{
    at[0] = (uint8_t)(index / 16);
    at[1] = (uint8_t)(index % 16 * 16);
    return slice_borrow(at, 2);
}

static void expect_same(struct treap map, const struct model *model)
{
    uint8_t from[3] = {0};
    size_t from_bytes = 0;
    struct slice key;
    struct slice value;
    uint8_t expected[2];
    for (unsigned i = 0; i < KEY_COUNT; i++) {
        assert_int_equal(treap_get(map, key_of(i, expected), &value), model->values[i] != 0);
        if (model->values[i] == 0)
            continue;
        assert_true(treap_seek(map, slice_borrow(from, from_bytes), &key, &value));
        assert_true(slice_equal(key, key_of(i, expected)));
        assert_int_equal(value.bytes, model->values[i]);
        for (size_t j = 0; j < value.bytes; j++)
            assert_int_equal(value.at[j], model->values[i]);
        memcpy(from, key.at, 2);
        from_bytes = 3;
    }
    assert_false(treap_seek(map, slice_borrow(from, from_bytes), &key, &value) && from_bytes > 0);
}

static void change(struct random_source *random, struct treap *map, struct model *model)
{
    uint8_t at[2];
    const unsigned index = (unsigned)random_below(random, KEY_COUNT);
    const struct slice key = key_of(index, at);
    if (model->values[index] != 0 && random_below(random, 2) == 0) {
        assert_true(treap_remove(map, key));
        model->values[index] = 0;
        return;
    }
    model->values[index] = (uint8_t)(1 + random_below(random, 255));
    uint8_t *const room = treap_put(map, key, model->values[index]);
    assert_non_null(room);
    memset(room, model->values[index], model->values[index]);
}

static void snapshots_stay_as_they_are_whatever_is_done_to_the_map(void **)
{
    struct random_source random = test_random();
    struct treap map = {0};
    struct model model = {{0}};
    struct treap snapshots[SNAPSHOT_COUNT] = {{0}};
    struct model snapshot_models[SNAPSHOT_COUNT] = {{{0}}};
    for (int i = 0; i < 20000; i++) {
        change(&random, &map, &model);
        const uint64_t at = random_below(&random, UINT64_C(40) * SNAPSHOT_COUNT);
        if (at >= SNAPSHOT_COUNT)
            continue;
        expect_same(map, &model);
        expect_same(snapshots[at], &snapshot_models[at]);
        treap_fini(&snapshots[at]);
        snapshots[at] = treap_ref(map);
        snapshot_models[at] = model;
    }
    for (int i = 0; i < SNAPSHOT_COUNT; i++) {
        expect_same(snapshots[i], &snapshot_models[i]);
        treap_fini(&snapshots[i]);
    }
    treap_fini(&map);
}

/** The number of nodes on the way to a key. */
static uint64_t depth_of(struct treap map, struct slice key)
{
    struct slice value;
    comparison_count = 0;
    assert_true(treap_get(map, key, &value));
    return comparison_count;
}

static void its_form_is_flat_and_depends_on_its_keys_alone(void **)
{
    enum { COUNT = 1000, STEP = 3 };
    uint8_t at[2];
    struct slice value;
    struct treap ascending = {0};
    struct treap thinned = {0};
    for (unsigned i = 0; i < COUNT; i++) {
        assert_true(i % STEP != 0 || treap_put(&ascending, key_of(i, at), 0));
        assert_non_null(treap_put(&thinned, key_of(COUNT - 1 - i, at), 0));
    }
    for (unsigned i = 0; i < COUNT; i++)
        assert_true(i % STEP == 0 || treap_remove(&thinned, key_of(i, at)));
    for (unsigned i = 0; i < COUNT; i += STEP) {
        const uint64_t depth = depth_of(ascending, key_of(i, at));
        assert_in_range(depth, 1, 30);
        assert_int_equal(depth_of(thinned, key_of(i, at)), depth);
    }
    treap_fini(&ascending);
    treap_fini(&thinned);
    assert_false(treap_get(thinned, key_of(0, at), &value));
}

static void a_change_without_memory_leaves_the_map_and_its_snapshot_as_they_were(void **)
{
    struct random_source random = test_random();
    const int64_t block_count = memory_blocks();
    struct treap map = {0};
    struct model model = {{0}};
    for (int i = 0; i < KEY_COUNT / 4; i++)
        change(&random, &map, &model);
    for (unsigned index = 0; index < KEY_COUNT; index += model.values[index] ? 1 : 5) {
        for (unsigned nth = 1, has_failed = true; has_failed; nth++) {
            uint8_t at[2];
            struct treap changed = treap_ref(map);
            memory_fail(nth, false);
            const bool is_done = model.values[index] ? treap_remove(&changed, key_of(index, at))
                                                     : treap_put(&changed, key_of(index, at), 1) != NULL;
            has_failed = memory_calm();
            assert_int_equal(is_done, !has_failed);
            expect_same(has_failed ? changed : map, &model);
            treap_fini(&changed);
        }
    }
    treap_fini(&map);
    assert_int_equal(memory_blocks(), block_count);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(snapshots_stay_as_they_are_whatever_is_done_to_the_map),
        cmocka_unit_test(its_form_is_flat_and_depends_on_its_keys_alone),
        cmocka_unit_test(a_change_without_memory_leaves_the_map_and_its_snapshot_as_they_were),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
