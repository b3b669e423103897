/* The store's thread, on a clock that the test moves: what it returns and writes, and what it leaves to open readers.
 */
#include "bench.h"
#include "model.h"

#include "core/os/clock.h"
#include "server/store/store_lmdb.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum { KEY_COUNT = 8, FRAGMENT_BYTES = 1 << 20, PATIENCE_S = 60 };

/* Global, because the clock takes no context. */
static _Atomic time_t skipped_s;

/* NOLINTBEGIN(*-reserved-identifier,cert-dcl*,*-naming) */
int __real_clock_gettime(clockid_t clock, struct timespec *now);
int __wrap_clock_gettime(clockid_t clock, struct timespec *now);

int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    const int result = __real_clock_gettime(clock, now);
    now->tv_sec += clock == CLOCK_MONOTONIC ? skipped_s : 0;
    return result;
}
/* NOLINTEND(*-reserved-identifier,cert-dcl*,*-naming) */

static struct lmdb_store *lmdb_of(const struct bench *bench)
{
    return (struct lmdb_store *)bench->store;
}

/** Let the seconds pass quickly until the claim holds. */
static void await(const struct bench *bench, bool (*holds)(const struct bench *, uint64_t), uint64_t figure)
{
    const uint64_t end_ns = clock_read_ns(CLOCK_BOOTTIME) + PATIENCE_S * UINT64_C(1000000000);
    while (!holds(bench, figure)) {
        assert_true(clock_read_ns(CLOCK_BOOTTIME) < end_ns);
        skipped_s++;
        pthread_cond_signal(&lmdb_of(bench)->wake);
        usleep(1000);
    }
}

static bool has_blocks_of_at_most(const struct bench *bench, uint64_t fragment_count)
{
    /* Spare blocks stand in for headroom that was used. */
    const uint64_t bytes_max = fragment_count * FRAGMENT_BYTES + HEADROOM_BYTES;
    return fragment_file_usage(&lmdb_of(bench)->fragments).file_bytes <= bytes_max;
}

static bool has_checkpoints(const struct bench *bench, uint64_t count)
{
    return bench->store->checkpoint_count >= count;
}

static bool has_ballast_of(const struct bench *bench, uint64_t bytes)
{
    struct stat status;
    return fstatat(lmdb_of(bench)->directory.descriptor, BALLAST_NAME, &status, 0) == 0 &&
           (uint64_t)status.st_size == bytes;
}

/** Give all registers of a slot the tag `z`; 0: delete them. */
static void write_slot(struct bench *bench, struct model *model, uint32_t slot, uint64_t z)
{
    struct store_txn *const txn = bench_begin(bench, STORE_WRITE);
    for (uint32_t i = 0; i < KEY_COUNT; i++) {
        const struct slice key = slice_borrow(&i, sizeof i);
        if (z == 0) {
            assert_int_equal(store_register_delete(txn, slot, key), AREG_OK);
            model_delete(model, slot, key);
            continue;
        }
        struct stored_register now = {.entry_count = 1, .entries = {entry_make((struct tag){z, i}, FRAGMENT_BYTES)}};
        assert_int_equal(store_register_put(txn, slot, key, &now), AREG_OK);
        model_put(model, slot, key, &now);
        slice_unref(&now.entries[0].payload);
    }
    bench_commit(txn);
}

/* The blocks of slot 2 are free at once. When they have returned, those of slot 1 would have, too. */
static void blocks_are_neither_returned_nor_reused_before_their_oldest_reader_has_ended(void **state)
{
    struct bench *const bench = *state;
    struct model *const models = calloc(3, sizeof *models);
    struct store_txn *readers[3];
    assert_int_equal(store_lmdb_start(bench->store), AREG_OK);
    write_slot(bench, &models[0], 2, 1);
    write_slot(bench, &models[0], 1, 2);
    struct store_txn *const first = bench_begin(bench, STORE_READ);
    write_slot(bench, &models[0], 2, 0);
    readers[0] = bench_begin(bench, STORE_READ); /* The very next commit deletes what it sees. */
    models[1] = models[0];
    write_slot(bench, &models[1], 1, 0);
    readers[1] = bench_begin(bench, STORE_READ);
    store_abort(first);
    await(bench, has_blocks_of_at_most, KEY_COUNT);
    model_expect(&models[0], readers[0]);

    models[2] = models[1];
    for (uint64_t z = 3; z < 5; z++)
        write_slot(bench, &models[2], 1, z);
    readers[2] = bench_begin(bench, STORE_READ);
    await(bench, has_checkpoints, bench->store->checkpoint_count + 1);
    for (unsigned i = 0; i < 2; i++) {
        model_expect(&models[i], readers[i]);
        store_abort(readers[i]);
    }
    await(bench, has_blocks_of_at_most, KEY_COUNT);
    model_expect(&models[2], readers[2]);
    store_abort(readers[2]);
    free(models);
}

static void an_idle_store_puts_its_last_commit_into_the_index(void **state)
{
    struct bench *const bench = *state;
    struct slice value;
    assert_int_equal(store_lmdb_start(bench->store), AREG_OK);
    const uint64_t count = bench->store->checkpoint_count;
    struct store_txn *const txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_meta_put(txn, "name", slice_borrow("value", 5)), AREG_OK);
    const uint64_t commit_ns = clock_now_ns();
    bench_commit(txn);
    await(bench, has_checkpoints, count + 1);
    assert_true(clock_now_ns() >= commit_ns + UINT64_C(10000000000));
    struct store_txn *const reader = bench_begin(bench, STORE_READ);
    lmdb_txn_of(reader)->layers[LAYER_ACTIVE] = NULL; /* It sees only the index. */
    assert_int_equal(store_meta_get(reader, "name", &value), AREG_OK);
    store_abort(reader);
}

static void a_ballast_that_was_given_up_comes_back(void **state)
{
    struct bench *const bench = *state;
    lmdb_of(bench)->traits.cannot_reserve = true;
    assert_int_equal(store_lmdb_start(bench->store), AREG_OK);
    await(bench, has_ballast_of, BALLAST_BYTES);
}

#define ON_DISK(claim) cmocka_unit_test_setup_teardown(claim, bench_set_up_lmdb, bench_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_DISK(blocks_are_neither_returned_nor_reused_before_their_oldest_reader_has_ended),
        ON_DISK(an_idle_store_puts_its_last_commit_into_the_index),
        ON_DISK(a_ballast_that_was_given_up_comes_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
