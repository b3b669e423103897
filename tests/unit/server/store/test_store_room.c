/* The rules for room (docs/internals/store.md, "Free space"), to the byte, on a backend whose usage the test sets. */
#include "server/store/backend.h"
#include "server/store/record.h"
#include "tests/unit/helpers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MIB (UINT64_C(1) << 20)
#define PLENTY (UINT64_C(1) << 40)

struct room {
    struct store store;
    struct usage usage;
    enum areg_error error;
    struct store_txn txn;
};

static enum areg_error usage_of(struct store_txn *txn, struct usage *usage)
{
    const struct room *const room = (struct room *)txn->store;
    *usage = room->usage;
    return room->error;
}

static struct store_txn *begin(struct room *room, uint64_t quota_bytes, uint64_t reserve_bytes, struct usage usage)
{
    static const struct backend backend = {.usage = usage_of};
    *room = (struct room){.store.backend = &backend, .usage = usage, .txn = {&room->store, STORE_WRITE}};
    room->usage.growth_bytes = usage.growth_bytes ? usage.growth_bytes : PLENTY;
    store_set_quota(&room->store, quota_bytes, reserve_bytes);
    return &room->txn;
}

static void expect_most(bool (*has_room)(struct store_txn *, uint64_t), struct store_txn *txn, uint64_t bytes)
{
    assert_true(bytes == 0 || has_room(txn, bytes));
    assert_false(has_room(txn, bytes + 1));
}

static void expect_free(struct store_txn *txn, uint64_t bytes, enum store_limit limit)
{
    struct store_stats stats;
    assert_int_equal(store_stats_get(txn, &stats), AREG_OK);
    assert_int_equal(stats.free_bytes, bytes);
    assert_int_equal(stats.limit, limit);
    assert_int_equal(stats.is_full, bytes == 0);
    expect_most(store_has_room, txn, bytes);
}

static void the_free_space_is_the_least_that_disk_quota_and_file_size_leave(void **)
{
    struct room room;
    struct usage usage = {.used_bytes = 50 * MIB, .disk_free_bytes = 100 * MIB};
    expect_free(begin(&room, 0, 30 * MIB, usage), 70 * MIB, STORE_LIMIT_DISK);
    expect_free(begin(&room, 0, 0, usage), 96 * MIB, STORE_LIMIT_DISK);
    expect_free(begin(&room, 0, 101 * MIB, usage), 0, STORE_LIMIT_DISK);
    expect_free(begin(&room, 60 * MIB, 0, usage), 10 * MIB, STORE_LIMIT_QUOTA);
    expect_free(begin(&room, 40 * MIB, 0, usage), 0, STORE_LIMIT_QUOTA);
    expect_free(begin(&room, 200 * MIB, 0, usage), 96 * MIB, STORE_LIMIT_DISK);
    usage.block_headroom_bytes = 3 * MIB;
    usage.reusable_bytes = usage.free_block_bytes = 7 * MIB;
    expect_free(begin(&room, 0, 30 * MIB, usage), 80 * MIB, STORE_LIMIT_DISK);
    expect_free(begin(&room, 0, 200 * MIB, usage), 7 * MIB, STORE_LIMIT_DISK);
    usage.growth_bytes = 20 * MIB;
    expect_free(begin(&room, 0, 30 * MIB, usage), 27 * MIB, STORE_LIMIT_FILE_SIZE);
}

static void on_a_full_disk_each_file_keeps_half_of_its_headroom(void **)
{
    struct room room;
    struct usage usage = {.reusable_bytes = 50 * MIB,
                          .spare_page_bytes = 2 * MIB,
                          .free_block_bytes = 9 * MIB,
                          .scattered_bytes = MIB,
                          .block_headroom_bytes = 4 * MIB};
    expect_free(begin(&room, 0, 0, usage), 10 * MIB, STORE_LIMIT_DISK);
    usage.free_block_bytes = usage.block_headroom_bytes = 0;
    expect_free(begin(&room, 0, 0, usage), FRAGMENT_INLINE_BYTES_MAX, STORE_LIMIT_DISK);
    usage.spare_page_bytes--;
    expect_free(begin(&room, 0, 0, usage), 0, STORE_LIMIT_DISK);
    assert_false(store_has_room(&room.txn, 0));
}

static void an_empty_value_needs_some_quota_but_may_use_the_reserve(void **)
{
    struct room room;
    const struct usage usage = {.used_bytes = 50 * MIB, .disk_free_bytes = 100 * MIB};
    assert_false(store_has_room(begin(&room, 50 * MIB, 0, usage), 0));
    assert_true(store_has_room(begin(&room, 50 * MIB + 1, 0, usage), 0));
    assert_true(store_has_room(begin(&room, 0, 200 * MIB, usage), 0));
}

static void a_write_that_may_exceed_the_quota_leaves_a_quarter_of_the_headroom(void **)
{
    struct room room;
    struct usage usage = {.used_bytes = 50 * MIB, .disk_free_bytes = 10 * MIB, .block_headroom_bytes = 4 * MIB};
    expect_most(store_has_disk_room, begin(&room, MIB, 100 * MIB, usage), 13 * MIB);
    usage.growth_bytes = 2 * MIB;
    usage.reusable_bytes = MIB;
    expect_most(store_has_disk_room, begin(&room, MIB, 100 * MIB, usage), 3 * MIB);
    assert_true(store_has_disk_room(begin(&room, 0, 0, (struct usage){.spare_page_bytes = MIB}), 0));
    assert_false(store_has_disk_room(begin(&room, 0, 0, (struct usage){.spare_page_bytes = MIB - 1}), 0));
}

static void a_compaction_ignores_the_space_in_use_and_half_of_the_reserve(void **)
{
    struct room room;
    const struct usage usage = {.used_bytes = 500 * MIB, .disk_free_bytes = 30 * MIB};
    expect_most(store_has_room_to_compact, begin(&room, 100 * MIB, 40 * MIB, usage), 10 * MIB);
    expect_most(store_has_room_to_compact, begin(&room, 0, 0, usage), 28 * MIB);
    assert_false(store_has_room_to_compact(begin(&room, 0, 60 * MIB, usage), 0));
}

static void expect_room(struct store_txn *txn, uint64_t fragment_bytes, enum store_room expected)
{
    const struct stored_register held = {
        .entry_count = 3, .entries = {{.fragment_bytes = 10}, {.fragment_bytes = 3 * MIB}, {.fragment_bytes = 20}}};
    assert_int_equal(store_room_for(txn, &held, fragment_bytes), expected);
    assert_int_equal(store_room_for(txn, &(struct stored_register){0}, fragment_bytes),
                     expected == STORE_ROOM_FREE ? expected : STORE_ROOM_NONE);
}

static void a_full_host_replaces_its_largest_fragment_and_lets_a_write_finish_within_the_margin(void **)
{
    struct room room;
    for (unsigned i = 0; i < 4; i++) {
        const uint64_t used_bytes = i % 2 ? 80 * MIB : 8 * MIB;
        const uint64_t margin_bytes = i % 2 ? 2 * MIB : MIB;
        const struct usage usage = {.used_bytes = used_bytes, .disk_free_bytes = 100 * MIB};
        struct store_txn *const txn =
            i / 2 ? begin(&room, used_bytes + 5, 0, usage) : begin(&room, 0, 100 * MIB - 5, usage);
        expect_room(txn, 5, STORE_ROOM_FREE);
        expect_room(txn, 6, STORE_ROOM_TO_REPLACE);
        expect_room(txn, 3 * MIB, STORE_ROOM_TO_REPLACE);
        expect_room(txn, 3 * MIB + 1, STORE_ROOM_TO_FINISH);
        expect_room(txn, 3 * MIB + margin_bytes + 5, STORE_ROOM_TO_FINISH);
        expect_room(txn, 3 * MIB + margin_bytes + 6, STORE_ROOM_NONE);
    }
}

static void a_replacement_needs_room_on_the_disk_unless_it_fits_its_record(void **)
{
    struct room room;
    begin(&room, 0, 0, (struct usage){.disk_free_bytes = 1, .free_block_bytes = 20, .block_headroom_bytes = MIB});
    expect_room(&room.txn, MIB + 21, STORE_ROOM_TO_REPLACE);
    expect_room(&room.txn, MIB + 22, STORE_ROOM_NONE);
    begin(&room, 0, 0, (struct usage){0});
    expect_room(&room.txn, FRAGMENT_INLINE_BYTES_MAX, STORE_ROOM_TO_REPLACE);
    expect_room(&room.txn, FRAGMENT_INLINE_BYTES_MAX + 1, STORE_ROOM_NONE);
}

static void free_pages_of_the_index_are_room_only_for_fragments_that_fit_their_record(void **)
{
    struct room room;
    struct usage usage = {.disk_free_bytes = 100 * MIB, .reusable_bytes = 9 * MIB, .free_page_bytes = 9 * MIB};
    expect_most(store_has_room, begin(&room, 0, 100 * MIB, usage), FRAGMENT_INLINE_BYTES_MAX);
    expect_room(&room.txn, FRAGMENT_INLINE_BYTES_MAX, STORE_ROOM_FREE);
    expect_room(&room.txn, FRAGMENT_INLINE_BYTES_MAX + 1, STORE_ROOM_TO_REPLACE);
    usage.reusable_bytes += MIB;
    expect_most(store_has_room, begin(&room, 0, 98 * MIB, usage), 3 * MIB);
}

static void a_disk_whose_space_is_unknown_has_no_room(void **)
{
    struct room room;
    struct store_txn *const txn = begin(&room, 0, 0, (struct usage){.disk_free_bytes = PLENTY});
    room.error = AREG_EIO;
    assert_false(store_has_room(txn, 1) || store_has_disk_room(txn, 1) || store_has_room_to_compact(txn, 1));
    expect_room(txn, 1, STORE_ROOM_NONE);
}

static void space_beyond_4_gib_counts_in_full(void **)
{
    struct room room;
    struct usage usage = {.used_bytes = 50 * GIB, .disk_free_bytes = 101 * GIB};
    expect_free(begin(&room, 0, 30 * GIB, usage), 71 * GIB, STORE_LIMIT_DISK);
    expect_free(begin(&room, 60 * GIB, 0, usage), 10 * GIB, STORE_LIMIT_QUOTA);
    expect_free(begin(&room, 48 * GIB, 0, usage), 0, STORE_LIMIT_QUOTA);
    expect_most(store_has_disk_room, &room.txn, 101 * GIB - MIB);
    expect_most(store_has_room_to_compact, begin(&room, 0, 30 * GIB, usage), 86 * GIB);
    expect_room(begin(&room, 50 * GIB, 0, usage), 5 * MIB, STORE_ROOM_TO_FINISH);
    expect_room(&room.txn, 4 * GIB, STORE_ROOM_NONE);
    usage.growth_bytes = 9 * GIB;
    expect_free(begin(&room, 0, 0, usage), 9 * GIB, STORE_LIMIT_FILE_SIZE);
    usage = (struct usage){.reusable_bytes = 20 * GIB,
                           .spare_page_bytes = 4 * GIB,
                           .free_block_bytes = 20 * GIB,
                           .scattered_bytes = 6 * GIB};
    expect_free(begin(&room, 0, 0, usage), 14 * GIB - 2 * MIB, STORE_LIMIT_DISK);
}

static void of_equal_limits_the_quota_is_named_first_and_the_file_size_last(void **)
{
    struct room room;
    const struct usage usage = {.used_bytes = 50 * MIB, .disk_free_bytes = 100 * MIB, .growth_bytes = 70 * MIB};
    expect_free(begin(&room, 120 * MIB, 30 * MIB, usage), 70 * MIB, STORE_LIMIT_QUOTA);
    expect_free(begin(&room, 120 * MIB + 1, 30 * MIB, usage), 70 * MIB, STORE_LIMIT_DISK);
}

static void the_figures_are_those_of_the_backend(void **)
{
    struct room room;
    struct store_stats stats;
    struct usage usage = {.used_bytes = 7 * GIB, .index_bytes = 5 * GIB, .file_bytes = 9 * GIB};
    for (unsigned i = 0; i < 2; i++) {
        usage.disk_free_bytes = (i ? 30 : 20) * GIB;
        usage.growth_bytes = (i ? 20 : 30) * GIB;
        begin(&room, 11 * GIB, 0, usage);
        room.store.checkpoint_count = 3;
        room.store.is_stalled = i;
        assert_int_equal(store_stats_get(&room.txn, &stats), AREG_OK);
        assert_true(stats.used_bytes == 7 * GIB && stats.index_bytes == 5 * GIB && stats.file_bytes == 9 * GIB);
        assert_true(stats.quota_bytes == 11 * GIB && stats.disk_free_bytes == 20 * GIB);
        assert_true(stats.checkpoint_count == 3 && stats.is_checkpoint_stalled == i);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_free_space_is_the_least_that_disk_quota_and_file_size_leave),
        cmocka_unit_test(on_a_full_disk_each_file_keeps_half_of_its_headroom),
        cmocka_unit_test(an_empty_value_needs_some_quota_but_may_use_the_reserve),
        cmocka_unit_test(a_write_that_may_exceed_the_quota_leaves_a_quarter_of_the_headroom),
        cmocka_unit_test(a_compaction_ignores_the_space_in_use_and_half_of_the_reserve),
        cmocka_unit_test(a_full_host_replaces_its_largest_fragment_and_lets_a_write_finish_within_the_margin),
        cmocka_unit_test(a_replacement_needs_room_on_the_disk_unless_it_fits_its_record),
        cmocka_unit_test(free_pages_of_the_index_are_room_only_for_fragments_that_fit_their_record),
        cmocka_unit_test(a_disk_whose_space_is_unknown_has_no_room),
        cmocka_unit_test(space_beyond_4_gib_counts_in_full),
        cmocka_unit_test(of_equal_limits_the_quota_is_named_first_and_the_file_size_last),
        cmocka_unit_test(the_figures_are_those_of_the_backend),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
