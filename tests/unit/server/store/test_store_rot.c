/*
 * What the store on disk does after single records have rotted.
 */
#include "bench.h"
#include "model.h"
#include "server/store/backend.h"
#include "server/store/record.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

enum { LARGE_BYTES = 256 << 10 };

static struct slice text(const char *string)
{
    return slice_borrow(string, strlen(string));
}

static int file_open(const struct bench *bench, const char *name)
{
    char path[128];
    snprintf(path, sizeof path, "%s/%s", bench->path, name);
    const int file = open(path, O_RDWR);
    assert_true(file >= 0);
    return file;
}

/** Flip a bit wherever the index has this key: `distance` 0 is in its record's seal, and -1 in the key. */
static void rot(const struct bench *bench, const char *key, int distance)
{
    static uint8_t image[1 << 20];
    assert_int_equal(store_checkpoint(bench->store), AREG_OK);
    const int file = file_open(bench, "data.mdb");
    const uint8_t *const end = image + read(file, image, sizeof image);
    for (uint8_t *at = image; (at = memmem(at, (size_t)(end - at), key, strlen(key))); at++) {
        const uint8_t *const hit = at + strlen(key) + distance;
        assert_int_equal(pwrite(file, &(uint8_t){*hit ^ 1}, 1, hit - image), 1);
    }
    close(file);
}

static void put(struct bench *bench, const char *key, uint32_t fragment_bytes)
{
    struct stored_entry entry = entry_make((struct tag){strlen(key), 1}, fragment_bytes);
    const struct stored_register now = {.entry_count = 1, .entries = {entry}};
    struct store_txn *const txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_register_put(txn, 1, text(key), &now), AREG_OK);
    bench_commit(txn);
    slice_unref(&entry.payload);
}

static void delete_register(struct bench *bench, const char *key)
{
    struct store_txn *const txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_register_delete(txn, 1, text(key)), AREG_OK);
    bench_commit(txn);
}

static void expect_intact(struct bench *bench, const char *key)
{
    struct stored_register found;
    struct store_txn *const txn = bench_begin(bench, STORE_READ);
    assert_int_equal(store_register_get(txn, 1, text(key), &found), AREG_OK);
    assert_int_equal(store_fragment_verify(txn, &found.entries[0]), AREG_OK);
    store_abort(txn);
}

static struct store_stats stats_of(struct bench *bench)
{
    struct store_stats stats;
    struct store_txn *const txn = bench_begin(bench, STORE_READ);
    assert_int_equal(store_stats_get(txn, &stats), AREG_OK);
    store_abort(txn);
    return stats;
}

static void deleting_corrupt_registers_frees_their_space_and_keeps_the_index_valid(void **state)
{
    struct bench *const bench = *state;
    put(bench, "a neighbour", LARGE_BYTES);
    put(bench, "the last neighbour", LARGE_BYTES);
    const struct store_stats before = stats_of(bench);
    put(bench, "first rotten", LARGE_BYTES);
    put(bench, "second rotten", LARGE_BYTES);
    rot(bench, "first rotten", 0);
    rot(bench, "second rotten", 0);

    delete_register(bench, "first rotten");
    bench_reopen(bench);
    delete_register(bench, "second rotten");
    const struct store_stats after = stats_of(bench);
    assert_int_equal(after.register_count, before.register_count);
    assert_int_equal(after.entry_count, before.entry_count);
    assert_int_equal(after.fragment_bytes, before.fragment_bytes);
    assert_true(after.used_bytes < before.used_bytes + LARGE_BYTES / 2);
    expect_intact(bench, "a neighbour");
    expect_intact(bench, "the last neighbour");
    assert_int_equal(store_index_verify(bench->store), AREG_OK);
}

static void share(struct bench *bench, const char *from, const char *to)
{
    struct stored_register now;
    struct store_txn *const txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_register_get(txn, 1, text(from), &now), AREG_OK);
    now.entries[0].shared_place = store_share_of(&now.entries[0]);
    now.entries[0].place = 0;
    assert_int_equal(store_register_put(txn, 1, text(to), &now), AREG_OK);
    bench_commit(txn);
}

static void a_shared_fragment_outlives_a_corrupt_record_and_goes_with_its_last_name(void **state)
{
    struct bench *const bench = *state;
    const uint64_t empty_bytes = stats_of(bench).used_bytes;
    put(bench, "original", LARGE_BYTES);
    share(bench, "original", "rotten");
    share(bench, "original", "third name");
    rot(bench, "rotten", 0);
    delete_register(bench, "rotten");
    assert_int_equal(stats_of(bench).fragment_bytes, LARGE_BYTES);
    assert_int_equal(stats_of(bench).shared_bytes, LARGE_BYTES);
    assert_true(stats_of(bench).used_bytes < empty_bytes + LARGE_BYTES * 3 / 2);
    delete_register(bench, "original");
    bench_reopen(bench);
    expect_intact(bench, "third name");
    delete_register(bench, "third name");
    assert_true(stats_of(bench).used_bytes < empty_bytes + LARGE_BYTES / 2);
}

static void expect_tombstones(struct bench *bench, uint64_t first_count, uint64_t second_count)
{
    struct store_txn *const txn = bench_begin(bench, STORE_READ);
    for (uint32_t slot = 1; slot <= 2; slot++) {
        uint64_t count;
        assert_int_equal(store_tombstones_get(txn, slot, &count), AREG_OK);
        assert_int_equal(count, slot == 1 ? first_count : second_count);
    }
    store_abort(txn);
    assert_int_equal(stats_of(bench).tombstone_count, first_count + second_count);
}

static void put_tombstones(struct bench *bench)
{
    put(bench, "a deleted one", 0);
    put(bench, "rotten", 0);
    put(bench, "with a value", 10);
    put(bench, "zero bytes", 0);
    struct stored_register found;
    struct store_txn *const txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_register_get(txn, 1, text("rotten"), &found), AREG_OK);
    found.entries[0].place = 0;
    assert_int_equal(store_register_put(txn, 2, text("elsewhere"), &found), AREG_OK);
    bench_commit(txn);
    expect_tombstones(bench, 3, 1);
}

static void tombstones_are_counted_again_when_a_corrupt_record_is_deleted(void **state)
{
    struct bench *const bench = *state;
    put_tombstones(bench);
    rot(bench, "rotten", 0);
    delete_register(bench, "rotten");
    expect_tombstones(bench, 2, 1);
}

static void a_directory_of_format_1_is_raised_and_its_tombstones_are_counted(void **state)
{
    struct bench *const bench = *state;
    enum { BODY_BYTES = 4 + 8 + 4 + 3 * 8 };
    const struct slice state_key = slice_borrow(&(uint8_t){HOST_KEY_STATE}, 1);
    uint8_t former[RECORD_SEAL_BYTES + BODY_BYTES];
    struct slice record;
    uint8_t *room;
    put_tombstones(bench);
    struct store_txn *txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(tombstones_set(txn, &(struct tombstone_counts){0}), AREG_OK);
    assert_int_equal(bench->store->backend->get(txn, TABLE_HOST, state_key, &record), AREG_OK);
    memcpy(former, record.at, sizeof former);
    former[RECORD_SEAL_BYTES] = 1;
    record_seal(former, BODY_BYTES);
    assert_int_equal(bench->store->backend->put(txn, TABLE_HOST, state_key, sizeof former, &room), AREG_OK);
    memcpy(room, former, sizeof former);
    txn->state_changed = false;
    bench_commit(txn);

    bench_reopen(bench);
    expect_tombstones(bench, 3, 1);
    txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(txn->state.format, STORE_FORMAT);
    store_abort(txn);
    assert_int_equal(store_index_verify(bench->store), AREG_OK);
}

static void after_such_a_deletion_a_check_puts_the_sums_into_use_again(void **state)
{
    struct bench *const bench = *state;
    put(bench, "rotten", 10);
    rot(bench, "rotten", 0);
    delete_register(bench, "rotten");
    assert_int_equal(store_index_verify(bench->store), AREG_OK);
    put(bench, "renamed", 10);
    assert_int_equal(store_index_verify(bench->store), AREG_OK);
    rot(bench, "renamed", -1);
    assert_int_equal(store_index_verify(bench->store), AREG_ECORRUPT);
}

static void a_rotten_record_of_the_host_is_damage_of_the_index(void **state)
{
    struct bench *const bench = *state;
    struct slice value;
    struct store_txn *txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_meta_put(txn, "rotten", text("value")), AREG_OK);
    bench_commit(txn);
    rot(bench, "rotten", 0);
    txn = bench_begin(bench, STORE_READ);
    assert_int_equal(store_meta_get(txn, "rotten", &value), AREG_ECORRUPT);
    store_abort(txn);
    close(file_open(bench, "damaged"));
}

static bool matches_after_zeroing(struct bench *bench, off_t offset)
{
    uint8_t intact[16];
    const int file = file_open(bench, "fragments");
    assert_int_equal(pread(file, intact, sizeof intact, offset), sizeof intact);
    assert_int_equal(pwrite(file, (uint8_t[sizeof intact]){0}, sizeof intact, offset), sizeof intact);
    bench_reopen(bench);
    assert_int_equal(pwrite(file, intact, sizeof intact, offset), sizeof intact);
    close(file);
    return store_fragments_match(bench->store);
}

static void the_start_verifies_the_oldest_the_newest_and_the_last_fragment(void **state)
{
    struct bench *const bench = *state;
    static const char *const keys[] = {"deleted", "oldest", "other", "last"};
    for (unsigned i = 0; i < 4; i++)
        put(bench, keys[i], LARGE_BYTES);
    delete_register(bench, "deleted");
    put(bench, "newest", LARGE_BYTES); /* in the first blocks */
    for (off_t i = 0; i < 4; i++)
        assert_int_equal(matches_after_zeroing(bench, i * LARGE_BYTES), i == 2);
}

#define ON_DISK(claim) cmocka_unit_test_setup_teardown(claim, bench_set_up_lmdb, bench_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_DISK(deleting_corrupt_registers_frees_their_space_and_keeps_the_index_valid),
        ON_DISK(a_shared_fragment_outlives_a_corrupt_record_and_goes_with_its_last_name),
        ON_DISK(tombstones_are_counted_again_when_a_corrupt_record_is_deleted),
        ON_DISK(a_directory_of_format_1_is_raised_and_its_tombstones_are_counted),
        ON_DISK(after_such_a_deletion_a_check_puts_the_sums_into_use_again),
        ON_DISK(a_rotten_record_of_the_host_is_damage_of_the_index),
        ON_DISK(the_start_verifies_the_oldest_the_newest_and_the_last_fragment),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
