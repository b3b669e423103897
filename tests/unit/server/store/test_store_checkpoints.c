/* When checkpoints happen, what they free, and how the store goes on while the disk has no room for them. */
#include "bench.h"
#include "model.h"

#include "server/store/store_lmdb.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cmocka.h>

enum { MIB = 1 << 20, VALUE_BYTES = 1000, BATCH_COUNT = 50 };

/* Global, because the replaced functions take no context. */
static struct site {
    char path[64];
    struct store *store;
    struct lmdb_store *lmdb;
    int index_file;
    bool is_index_full; /* it takes no write */
    bool is_log_full;   /* it cannot grow */
} site;

static bool is_refused(int file, off_t end)
{
    if (!(file == site.index_file ? site.is_index_full : site.is_log_full && end > WAL_FILE_BYTES_MIN))
        return false;
    errno = ENOSPC;
    return true;
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) ssize_t pwrite(int file, const void *from, size_t bytes, off_t offset)
{
    return is_refused(file, offset + (off_t)bytes) ? -1 : syscall(SYS_pwrite64, file, from, bytes, offset);
}

__attribute__((visibility("default"))) ssize_t writev(int file, const struct iovec *parts, int count)
{
    return is_refused(file, 0) ? -1 : syscall(SYS_writev, file, parts, count);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

static void open_store(uint64_t memory_bytes)
{
    char why[STORE_WHY_BYTES];
    const struct store_options options = {.path = site.path, .memory_bytes = memory_bytes};
    assert_int_equal(store_lmdb_open(&site.store, &options, why), AREG_OK);
    site.lmdb = (struct lmdb_store *)site.store;
    assert_int_equal(mdb_env_get_fd(site.lmdb->env, &site.index_file), MDB_SUCCESS);
}

static struct store_txn *begin(enum store_mode mode)
{
    struct store_txn *txn;
    assert_int_equal(store_begin(site.store, mode, &txn), AREG_OK);
    return txn;
}

static enum areg_error write_batch(uint32_t batch, uint32_t bytes, enum areg_error (*commit)(struct store_txn *))
{
    struct store_txn *txn;
    const enum areg_error error = store_begin(site.store, STORE_WRITE, &txn);
    if (error)
        return error;
    struct stored_register now = {.entry_count = 1, .entries = {entry_make((struct tag){bytes + 1, 1}, bytes)}};
    for (uint32_t key = batch * BATCH_COUNT; key < (batch + 1) * BATCH_COUNT; key++)
        assert_int_equal(store_register_put(txn, 1, slice_borrow(&key, sizeof key), &now), AREG_OK);
    slice_unref(&now.entries[0].payload);
    return commit(txn);
}

static void write_batches(uint32_t count, uint32_t bytes)
{
    for (uint32_t i = 0; i < count; i++)
        assert_int_equal(write_batch(i, bytes, store_commit), AREG_OK);
}

static struct store_stats stats_now(void)
{
    struct store_stats stats;
    struct store_txn *const txn = begin(STORE_READ);
    assert_int_equal(store_stats_get(txn, &stats), AREG_OK);
    store_abort(txn);
    return stats;
}

static struct usage usage_now(void)
{
    struct usage usage;
    struct store_txn *const txn = begin(STORE_READ);
    assert_int_equal(lmdb_usage(txn, &usage), AREG_OK);
    store_abort(txn);
    return usage;
}

static uint64_t active_bytes(void)
{
    return memtable_bytes(site.lmdb->layers[LAYER_ACTIVE]->memtable);
}

/** The size of the memtable when the next checkpoint begins. */
static uint64_t bytes_until_checkpoint(void)
{
    assert_int_equal(store_checkpoint(site.store), AREG_OK);
    const uint64_t count = site.store->checkpoint_count;
    uint64_t bytes = 0;
    for (uint32_t i = 0; site.store->checkpoint_count == count; i++) {
        bytes = active_bytes();
        assert_true(i < 1000);
        assert_int_equal(write_batch(i, VALUE_BYTES, store_commit), AREG_OK);
    }
    return bytes;
}

/* ---------------------------------------------------------------- when, and what they free */

static void a_generation_grows_with_the_index_but_stays_within_its_share_of_the_memory(void **state)
{
    (void)state;
    open_store(0);
    assert_in_range(bytes_until_checkpoint(), 2 * MIB, 2 * MIB + MIB / 8);
    write_batches(120, VALUE_BYTES);
    assert_int_equal(store_checkpoint(site.store), AREG_OK);
    const uint64_t half_bytes = stats_now().index_bytes / 2;
    assert_true(half_bytes > 3 * (uint64_t)MIB);
    assert_in_range(bytes_until_checkpoint(), half_bytes, half_bytes + MIB / 8);
    store_close(site.store);
    open_store(8 * (uint64_t)MIB);
    assert_in_range(bytes_until_checkpoint(), MIB, MIB + MIB / 8);
}

static void near_the_quota_checkpoints_come_early(void **state)
{
    (void)state;
    open_store(0);
    store_set_quota(site.store, 8 * (uint64_t)MIB, 0);
    assert_in_range(bytes_until_checkpoint(), MIB / 4, MIB * 3 / 4);
}

static void small_commits_cannot_make_the_log_grow_without_limit(void **state)
{
    (void)state;
    open_store(4 * (uint64_t)MIB);
    for (uint32_t i = 0; i < 1000; i++) {
        struct store_txn *const txn = begin(STORE_WRITE);
        assert_int_equal(store_meta_put(txn, "name", slice_borrow(&i, sizeof i)), AREG_OK);
        bench_commit(txn);
        assert_true(site.lmdb->wal.end_bytes <= MIB + WAL_BLOCK_BYTES);
    }
}

static void the_space_in_use_is_known_before_the_checkpoint_and_falls_when_values_shrink(void **state)
{
    (void)state;
    open_store(0);
    const uint64_t empty_bytes = stats_now().used_bytes;
    write_batches(30, VALUE_BYTES);
    const uint64_t full_bytes = stats_now().used_bytes - empty_bytes;
    assert_in_range(full_bytes, 30 * BATCH_COUNT * VALUE_BYTES, 2 * 30 * BATCH_COUNT * VALUE_BYTES);
    assert_int_equal(store_checkpoint(site.store), AREG_OK);
    assert_int_equal(site.lmdb->pending_bytes, 0);
    assert_in_range(stats_now().used_bytes - empty_bytes, full_bytes * 2 / 3, full_bytes * 3 / 2);
    write_batches(30, 0);
    assert_int_equal(store_checkpoint(site.store), AREG_OK);
    assert_int_equal(site.lmdb->pending_bytes, 0);
    assert_true(stats_now().used_bytes - empty_bytes < full_bytes / 4);
    const struct usage usage = usage_now();
    assert_int_equal(usage.reusable_bytes, site.lmdb->pages_end_bytes - usage.index_bytes);
}

static void the_index_has_its_headroom_and_room_for_the_log_on_the_disk(void **state)
{
    (void)state;
    struct stat status;
    open_store(0);
    if (site.lmdb->traits.cannot_reserve)
        skip();
    assert_int_equal(fstat(site.index_file, &status), 0);
    assert_true(status.st_blocks * S_BLKSIZE >= HEADROOM_BYTES);
    write_batches(35, VALUE_BYTES);
    store_abort(begin(STORE_WRITE));
    assert_int_equal(fstat(site.index_file, &status), 0);
    assert_true(status.st_blocks * S_BLKSIZE >= 2 * 35 * BATCH_COUNT * VALUE_BYTES + HEADROOM_BYTES / 2);
}

static void the_limit_on_file_sizes_leaves_the_headroom_free(void **state)
{
    (void)state;
    struct rlimit before;
    open_store(0);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){20 * (rlim_t)MIB, before.rlim_max}), 0);
    store_abort(begin(STORE_WRITE)); /* After a failed transaction, the limits are read again. */
    const struct store_stats stats = stats_now();
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(stats.limit, STORE_LIMIT_FILE_SIZE);
    assert_in_range(stats.free_bytes, 15 * MIB, 16 * MIB);
}

static void the_last_eighth_of_the_blocks_does_not_count_as_free_space(void **state)
{
    (void)state;
    enum { BYTES = 4 * BLOCK_BYTES, ALL_BYTES = 4 * BATCH_COUNT * BYTES };
    open_store(0);
    write_batches(4, BYTES);
    write_batches(1, 0);
    const struct usage usage = usage_now();
    const uint64_t page_bytes =
        site.lmdb->pages_end_bytes > usage.index_bytes ? site.lmdb->pages_end_bytes - usage.index_bytes : 0;
    if (site.lmdb->traits.unit_count > 1)
        skip();
    assert_int_equal(usage.used_bytes - usage.index_bytes, ALL_BYTES / 4 * 3);
    assert_int_equal(usage.free_block_bytes, ALL_BYTES / 4);
    assert_int_equal(usage.scattered_bytes, ALL_BYTES / 8);
    assert_int_equal(usage.reusable_bytes - page_bytes, ALL_BYTES / 8);
}

/* ---------------------------------------------------------------- stalls */

static void stall(void)
{
    write_batches(1, VALUE_BYTES);
    site.is_index_full = true;
    assert_int_equal(store_checkpoint(site.store), AREG_EFULL);
}

static void a_stalled_checkpoint_is_reported_and_bounds_the_memory_until_it_can_go_on(void **state)
{
    (void)state;
    open_store(8 * (uint64_t)MIB);
    stall();
    assert_true(stats_now().is_checkpoint_stalled);
    assert_int_equal(usage_now().spare_page_bytes, 0);
    uint32_t count = 1;
    for (enum areg_error error; (error = write_batch(count, VALUE_BYTES, store_commit)) != AREG_EFULL; count++)
        assert_true(error == AREG_OK && count < 100);
    assert_in_range(active_bytes(), MIB, MIB + MIB / 8);
    site.is_index_full = false;
    assert_int_equal(write_batch(count, VALUE_BYTES, store_commit), AREG_OK);
    assert_false(stats_now().is_checkpoint_stalled);
    assert_int_equal(stats_now().register_count, (count + 1) * BATCH_COUNT);
    assert_int_equal(store_index_verify(site.store), AREG_OK);
}

static void a_lazy_commit_that_the_log_cannot_take_is_refused(void **state)
{
    (void)state;
    open_store(0);
    stall();
    site.is_log_full = true;
    uint32_t count = 1;
    for (; write_batch(count, 1500, store_commit_lazily) == AREG_OK; count++)
        assert_true(wal_has_room(&site.lmdb->wal, 0) && count < 100);
    site.is_index_full = false;
    assert_int_equal(store_checkpoint(site.store), AREG_OK);
    assert_int_equal(stats_now().register_count, count * BATCH_COUNT);
}

static unsigned kept_generation_count(void)
{
    unsigned count = 0;
    assert_int_equal(store_checkpoint(site.store), AREG_OK);
    for (const struct generation *kept = site.lmdb->applied; kept; kept = kept->next)
        count++;
    return count;
}

static void a_reader_that_began_during_a_checkpoint_keeps_both_memtables(void **state)
{
    (void)state;
    struct stored_register found;
    open_store(0);
    stall();
    assert_int_equal(write_batch(1, 20, store_commit), AREG_OK);
    struct store_txn *const reader = begin(STORE_READ);
    site.is_index_full = false;
    write_batches(2, 30);
    assert_int_equal(kept_generation_count(), 2);
    for (uint32_t key = 0; key < 2 * BATCH_COUNT; key++) {
        assert_int_equal(store_register_get(reader, 1, slice_borrow(&key, sizeof key), &found), AREG_OK);
        assert_int_equal(found.entries[0].fragment_bytes, key < BATCH_COUNT ? VALUE_BYTES : 20);
    }
    store_abort(reader);
    assert_int_equal(kept_generation_count(), 0);
}

static bool count_small(struct slice key, const struct stored_register *found, void *arg)
{
    (void)key;
    *(uint32_t *)arg += found->entries[0].fragment_bytes == 20 ? 1 : 1000;
    return true;
}

static void the_active_memtable_hides_the_frozen_one_and_the_index_also_after_a_restart(void **state)
{
    (void)state;
    open_store(0);
    write_batches(2, 10);
    assert_int_equal(store_checkpoint(site.store), AREG_OK);
    stall();
    write_batches(2, 20);
    struct store_txn *txn = begin(STORE_WRITE);
    assert_int_equal(store_register_delete(txn, 1, slice_borrow(&(uint32_t){7}, 4)), AREG_OK);
    bench_commit(txn);
    for (unsigned i = 0; i < 2; i++) {
        struct stored_register found;
        uint32_t count = 0;
        txn = begin(STORE_READ);
        assert_non_null(lmdb_txn_of(txn)->layers[LAYER_FROZEN]);
        assert_int_equal(store_register_scan(txn, 1, (struct slice){0}, (struct slice){0}, count_small, &count),
                         AREG_OK);
        assert_int_equal(count, 2 * BATCH_COUNT - 1);
        assert_int_equal(store_register_get(txn, 1, slice_borrow(&(uint32_t){7}, 4), &found), AREG_ENOTFOUND);
        store_abort(txn);
        store_close(site.store);
        site.is_index_full = false;
        open_store(0);
    }
}

/* ---------------------------------------------------------------- main */

static int set_up(void **state)
{
    (void)state;
    site = (struct site){.index_file = -1};
    directory_make(site.path);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    store_close(site.store);
    directory_remove(site.path);
    return 0;
}

#define CASE(claim) cmocka_unit_test_setup_teardown(claim, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_generation_grows_with_the_index_but_stays_within_its_share_of_the_memory),
        CASE(near_the_quota_checkpoints_come_early),
        CASE(small_commits_cannot_make_the_log_grow_without_limit),
        CASE(the_space_in_use_is_known_before_the_checkpoint_and_falls_when_values_shrink),
        CASE(the_index_has_its_headroom_and_room_for_the_log_on_the_disk),
        CASE(the_limit_on_file_sizes_leaves_the_headroom_free),
        CASE(the_last_eighth_of_the_blocks_does_not_count_as_free_space),
        CASE(a_stalled_checkpoint_is_reported_and_bounds_the_memory_until_it_can_go_on),
        CASE(a_lazy_commit_that_the_log_cannot_take_is_refused),
        CASE(a_reader_that_began_during_a_checkpoint_keeps_both_memtables),
        CASE(the_active_memtable_hides_the_frozen_one_and_the_index_also_after_a_restart),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
