/*
 * The log of the store on disk: what a restart makes of its damage, and what transactions see while checkpoints run.
 */
#include "bench.h"
#include "model.h"
#include "tests/unit/seed.h"

#include "server/store/store_lmdb.h"
#include "server/store/wal.h"

#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static struct slice key_of(const uint32_t *index)
{
    return slice_borrow(index, sizeof *index);
}

static enum areg_error put(struct store_txn *txn, uint32_t index, uint64_t z, uint32_t fragment_bytes)
{
    struct stored_entry entry = entry_make((struct tag){z, 1}, fragment_bytes);
    const struct stored_register now = {.entry_count = 1, .entries = {entry}};
    const enum areg_error error = store_register_put(txn, 1, key_of(&index), &now);
    slice_unref(&entry.payload);
    return error;
}

/* ---------------------------------------------------------------- damage */

/* Commit i, from 1 on, is in block i + 1 of the file. It writes the register and the value i. */
enum { COMMIT_COUNT = 3 };
#define ACTIVE_LOG "wal.1"

static const char *const FILE_NAMES[] = {"data.mdb", "fragments", "wal.0", "wal.1"};

/** The directory of a host that was killed. */
struct site {
    struct bench original;
    char path[64];
    char why[STORE_WHY_BYTES];
};

static int file_open(const char *path, const char *name, int flags)
{
    char full[128];
    snprintf(full, sizeof full, "%s/%s", path, name);
    const int file = open(full, flags | O_CLOEXEC, 0600);
    assert_true(file >= 0);
    return file;
}

/** Only the first blocks of the files are in use. */
static void file_copy(const struct site *site, const char *name)
{
    static uint8_t blocks[64 << 10];
    struct stat status;
    const int from = file_open(site->original.path, name, O_RDONLY);
    const int to = file_open(site->path, name, O_WRONLY | O_CREAT | O_TRUNC);
    const ssize_t bytes = read(from, blocks, sizeof blocks);
    assert_int_equal(write(to, blocks, (size_t)bytes), bytes);
    assert_int_equal(fstat(from, &status), 0);
    assert_int_equal(ftruncate(to, status.st_size), 0);
    close(from);
    close(to);
}

static void site_copy(const struct site *site)
{
    for (size_t i = 0; i < sizeof FILE_NAMES / sizeof *FILE_NAMES; i++)
        file_copy(site, FILE_NAMES[i]);
}

static void commit_one(struct site *site, uint32_t index)
{
    struct store_txn *const txn = bench_begin(&site->original, STORE_WRITE);
    assert_int_equal(put(txn, index, index, 20), AREG_OK);
    assert_int_equal(store_meta_put(txn, (char[]){(char)('0' + index), 0}, key_of(&index)), AREG_OK);
    bench_commit(txn);
}

static int site_set_up(void **state)
{
    struct site *const site = *state = calloc(1, sizeof *site);
    bench_init(&site->original, BENCH_LMDB);
    directory_make(site->path);
    for (uint32_t i = 1; i <= COMMIT_COUNT; i++)
        commit_one(site, i);
    site_copy(site);
    return 0;
}

static int site_tear_down(void **state)
{
    struct site *const site = *state;
    bench_fini(&site->original);
    directory_remove(site->path);
    free(site);
    return 0;
}

/** What a restart finds. */
struct outcome {
    bool is_refused;
    unsigned commit_count;
    unsigned corrupt_count; /* of their registers and fragments */
};

static struct outcome site_restart(struct site *site)
{
    struct store *store;
    struct store_txn *txn;
    struct outcome outcome = {0};
    const enum areg_error error = store_lmdb_open(&store, &(struct store_options){.path = site->path}, site->why);
    if (error) {
        assert_int_equal(error, AREG_ECORRUPT);
        assert_non_null(strstr(site->why, ": the log is damaged: "));
        return (struct outcome){.is_refused = true};
    }
    assert_int_equal(store_begin(store, STORE_READ, &txn), AREG_OK);
    for (uint32_t i = 1; i <= COMMIT_COUNT; i++) {
        struct stored_register found;
        struct slice value;
        enum areg_error got = store_register_get(txn, 1, key_of(&i), &found);
        assert_int_equal(store_meta_get(txn, (char[]){(char)('0' + i), 0}, &value),
                         got == AREG_ENOTFOUND ? got : AREG_OK);
        if (got == AREG_ENOTFOUND)
            continue;
        assert_int_equal(++outcome.commit_count, i);
        assert_true(slice_equal(value, key_of(&i)));
        if (got == AREG_OK) {
            assert_int_equal(found.entries[0].entry.tag.z, i);
            got = store_fragment_verify(txn, &found.entries[0]);
        }
        outcome.corrupt_count += got != AREG_OK;
    }
    store_abort(txn);
    assert_int_equal(store_index_verify(store), AREG_OK);
    store_close(store);
    return outcome;
}

static size_t commit_bytes(const struct site *site, unsigned number)
{
    uint8_t block[WAL_HEAD_BYTES];
    struct wal_head head;
    const int file = file_open(site->original.path, ACTIVE_LOG, O_RDONLY);
    assert_int_equal(pread(file, block, sizeof block, (off_t)(number + 1) * WAL_BLOCK_BYTES), sizeof block);
    assert_true(wal_head_decode(block, &head));
    close(file);
    return WAL_HEAD_BYTES + head.body_bytes;
}

static struct outcome restart_with_flip(struct site *site, unsigned number, size_t offset)
{
    uint8_t byte;
    const off_t at = (off_t)(number + 1) * WAL_BLOCK_BYTES + (off_t)offset;
    site_copy(site);
    const int file = file_open(site->path, ACTIVE_LOG, O_RDWR);
    assert_int_equal(pread(file, &byte, 1, at), 1);
    byte ^= (uint8_t)(1 << offset % 8);
    assert_int_equal(pwrite(file, &byte, 1, at), 1);
    close(file);
    return site_restart(site);
}

static void a_flipped_bit_before_the_last_commit_is_damage_or_costs_at_most_its_register(void **state)
{
    struct site *const site = *state;
    unsigned counts[3] = {0};
    for (size_t offset = 0; offset < commit_bytes(site, COMMIT_COUNT - 1); offset++) {
        const struct outcome outcome = restart_with_flip(site, COMMIT_COUNT - 1, offset);
        assert_true(outcome.is_refused || (outcome.commit_count == COMMIT_COUNT && outcome.corrupt_count <= 1));
        counts[outcome.is_refused ? 2 : outcome.corrupt_count]++;
    }
    assert_true(counts[0] > 100 && counts[1] > 40 &&
                counts[2] > WAL_HEAD_BYTES); /* the host's records are twice there */
}

static void a_torn_last_commit_is_no_damage(void **state)
{
    struct site *const site = *state;
    assert_int_equal(site_restart(site).commit_count, COMMIT_COUNT);
    for (size_t offset = 0; offset < commit_bytes(site, COMMIT_COUNT); offset += 7) {
        const struct outcome outcome = restart_with_flip(site, COMMIT_COUNT, offset);
        assert_true(!outcome.is_refused && outcome.commit_count == COMMIT_COUNT - 1 && outcome.corrupt_count == 0);
    }
}

static void expect_refusal(struct site *site, const char *words)
{
    assert_true(site_restart(site).is_refused);
    if (!strstr(site->why, words))
        fail_msg("%s", site->why);
    site_copy(site);
}

static void blocks_erase(const struct site *site, off_t first, off_t end)
{
    static const uint8_t zeroes[WAL_BLOCK_BYTES];
    const int file = file_open(site->path, ACTIVE_LOG, O_WRONLY);
    for (off_t block = first; block < end; block++)
        assert_int_equal(pwrite(file, zeroes, sizeof zeroes, block * WAL_BLOCK_BYTES), sizeof zeroes);
    close(file);
}

static void a_lost_block_before_the_last_commit_is_damage_unless_it_has_a_copy(void **state)
{
    struct site *const site = *state;
    for (off_t block = 0; block < 2; block++) {
        blocks_erase(site, block, block + 1);
        assert_int_equal(site_restart(site).commit_count, COMMIT_COUNT);
        site_copy(site);
    }
    blocks_erase(site, 0, 2);
    expect_refusal(site, "wal.1 does not begin");
    for (off_t block = 2; block <= COMMIT_COUNT; block++) {
        blocks_erase(site, block, block + 1);
        expect_refusal(site, "wal.1 has a damaged commit");
    }
}

static void without_its_log_a_store_can_go_back_to_its_last_checkpoint(void **state)
{
    struct site *const site = *state;
    struct store *store;
    blocks_erase(site, 0, 2);
    assert_true(site_restart(site).is_refused);
    const struct store_options options = {.path = site->path, .drops_log = true};
    assert_int_equal(store_lmdb_open(&store, &options, site->why), AREG_OK);
    store_close(store);
    const struct outcome outcome = site_restart(site);
    assert_true(!outcome.is_refused && outcome.commit_count == 0);
}

static void a_log_that_is_missing_empty_or_cut_off_is_damage(void **state)
{
    struct site *const site = *state;
    const int directory = file_open(site->path, ".", O_RDONLY);
    for (size_t i = 2; i < 4; i++) {
        assert_int_equal(unlinkat(directory, FILE_NAMES[i], 0), 0);
        expect_refusal(site, "is missing");
        close(file_open(site->path, FILE_NAMES[i], O_WRONLY | O_TRUNC));
        expect_refusal(site, FILE_NAMES[i]);
    }
    const int file = file_open(site->path, ACTIVE_LOG, O_WRONLY);
    assert_int_equal(ftruncate(file, (off_t)COMMIT_COUNT * WAL_BLOCK_BYTES), 0);
    expect_refusal(site, "is cut off");
    close(file);
    close(directory);
}

static void a_record_of_the_host_that_has_rotted_in_both_copies_is_damage(void **state)
{
    struct site *const site = *state;
    static uint8_t blocks[8 * WAL_BLOCK_BYTES];
    struct store_txn *const txn = bench_begin(&site->original, STORE_WRITE);
    assert_int_equal(store_meta_put(txn, "name", slice_borrow("rotten", 6)), AREG_OK);
    bench_commit(txn);
    commit_one(site, 1);
    site_copy(site);
    const int file = file_open(site->path, ACTIVE_LOG, O_RDWR);
    assert_int_equal(pread(file, blocks, sizeof blocks, 0), sizeof blocks);
    for (uint8_t *at; (at = memmem(blocks, sizeof blocks, "rotten", 6)) != NULL;)
        *at ^= 1;
    assert_int_equal(pwrite(file, blocks, sizeof blocks, 0), sizeof blocks);
    close(file);
    expect_refusal(site, "a record of the host or of a fragment is corrupt");
}

static void the_start_verifies_fragments_that_only_the_log_names(void **state)
{
    struct site *const site = *state;
    struct store_txn *const txn = bench_begin(&site->original, STORE_WRITE);
    assert_int_equal(put(txn, 9, 1, 5000), AREG_OK);
    bench_commit(txn);
    for (unsigned is_lost = 0; is_lost < 2; is_lost++) {
        struct store *store;
        site_copy(site);
        close(file_open(site->path, "fragments", is_lost ? O_WRONLY | O_TRUNC : O_RDONLY));
        assert_int_equal(store_lmdb_open(&store, &(struct store_options){.path = site->path}, site->why), AREG_OK);
        assert_int_equal(store_fragments_match(store), !is_lost);
        assert_false(store_was_upgraded(store));
        store_close(store);
    }
}

static void a_log_of_another_time_or_store_is_damage(void **state)
{
    struct site *const site = *state;
    for (uint32_t i = 0; i < 2; i++) {
        commit_one(site, 1);
        assert_int_equal(store_checkpoint(site->original.store), AREG_OK);
    }
    file_copy(site, ACTIVE_LOG);
    assert_true(site_restart(site).is_refused);
    site_copy(site);

    commit_one(site, 1);
    assert_int_equal(store_checkpoint(site->original.store), AREG_OK);
    file_copy(site, "data.mdb");
    expect_refusal(site, "wal.0 does not begin");

    bench_fini(&site->original);
    bench_init(&site->original, BENCH_LMDB);
    site_copy(site);
    bench_fini(&site->original);
    bench_init(&site->original, BENCH_LMDB);
    file_copy(site, ACTIVE_LOG);
    expect_refusal(site, "wal.1 does not begin");
}

/* ---------------------------------------------------------------- the layers */

enum { MODEL_KEY_COUNT = 40, READER_COUNT = 3 };

static void change_at_random(struct random_source *random, struct model *model, struct store_txn *txn, uint64_t z)
{
    const uint32_t index = (uint32_t)random_below(random, MODEL_KEY_COUNT);
    const uint32_t slot = 1 + index % MODEL_SLOT_MAX;
    if (random_below(random, 3) == 0) {
        assert_int_equal(store_register_delete(txn, slot, key_of(&index)), AREG_OK);
        model_delete(model, slot, key_of(&index));
        return;
    }
    struct stored_entry entry = entry_make((struct tag){z, 1}, z % 16 ? 30 : 5000);
    const struct stored_register now = {.entry_count = 1, .entries = {entry}};
    assert_int_equal(store_register_put(txn, slot, key_of(&index), &now), AREG_OK);
    model_put(model, slot, key_of(&index), &now);
    slice_unref(&entry.payload);
}

static void each_transaction_keeps_its_view_through_commits_aborts_and_checkpoints(void **state)
{
    struct bench *const bench = *state;
    struct random_source random = test_random();
    struct model *const models = calloc(READER_COUNT + 2, sizeof *models);
    struct model *const committed = &models[READER_COUNT];
    struct model *const open = &models[READER_COUNT + 1];
    struct store_txn *readers[READER_COUNT] = {0};
    for (uint64_t z = 1; z < 300; z++) {
        struct store_txn *const txn = bench_begin(bench, STORE_WRITE);
        *open = *committed;
        for (uint64_t i = random_below(&random, 8); i > 0; i--)
            change_at_random(&random, open, txn, z);
        model_expect(open, txn);
        if (random_below(&random, 4) == 0) {
            store_abort(txn);
        } else {
            assert_int_equal(z % 2 ? store_commit(txn) : store_commit_lazily(txn), AREG_OK);
            *committed = *open;
        }
        if (random_below(&random, 5) == 0)
            assert_int_equal(store_checkpoint(bench->store), AREG_OK);
        const uint64_t index = random_below(&random, READER_COUNT);
        if (readers[index])
            model_expect(&models[index], readers[index]);
        store_abort(readers[index]);
        readers[index] = bench_begin(bench, STORE_READ);
        models[index] = *committed;
    }
    for (unsigned i = 0; i < READER_COUNT; i++)
        store_abort(readers[i]);
    assert_int_equal(store_index_verify(bench->store), AREG_OK);
    free(models);
}

/* ---------------------------------------------------------------- the thread */

/* A commit moves a window of registers on, and gives all of them its number. */
enum { WINDOW_COUNT = 1500, WINDOW_STEP = 100, ROUND_COUNT = 60 };

struct watch {
    struct store *store;
    atomic_bool is_over;
    uint64_t z;
    unsigned count;
    unsigned failure_count;
};

static bool watch_one(struct slice key, const struct stored_register *found, void *arg)
{
    (void)key;
    struct watch *const watch = arg;
    watch->failure_count += !found || (watch->count++ > 0 && found->entries[0].entry.tag.z != watch->z);
    watch->z = found ? found->entries[0].entry.tag.z : 0;
    return true;
}

static void *watch_all_the_time(void *arg)
{
    struct watch *const watch = arg;
    while (!watch->is_over) {
        struct store_txn *txn = NULL;
        watch->count = 0;
        if (store_begin(watch->store, STORE_READ, &txn) != AREG_OK ||
            store_register_scan(txn, 1, (struct slice){0}, (struct slice){0}, watch_one, watch) != AREG_OK ||
            (watch->count != 0 && watch->count != WINDOW_COUNT))
            watch->failure_count++;
        store_abort(txn);
    }
    return NULL;
}

static void scans_see_whole_commits_while_the_thread_keeps_the_log_short(void **state)
{
    struct bench *const bench = *state;
    struct watch watch = {.store = bench->store};
    pthread_t thread;
    assert_int_equal(store_lmdb_start(bench->store), AREG_OK);
    assert_int_equal(pthread_create(&thread, NULL, watch_all_the_time, &watch), 0);
    for (uint32_t z = 1; z <= ROUND_COUNT; z++) {
        struct store_txn *const txn = bench_begin(bench, STORE_WRITE);
        for (uint32_t i = (z - 1) * WINDOW_STEP; i < z * WINDOW_STEP + WINDOW_COUNT; i++)
            assert_int_equal(i < z * WINDOW_STEP ? store_register_delete(txn, 1, key_of(&i)) : put(txn, i, z, 300),
                             AREG_OK);
        bench_commit(txn);
    }
    watch.is_over = true;
    pthread_join(thread, NULL);
    assert_int_equal(watch.failure_count, 0);
    struct stat status;
    const int file = file_open(bench->path, ACTIVE_LOG, O_RDONLY);
    assert_int_equal(fstat(file, &status), 0);
    assert_in_range(status.st_size, WAL_FILE_BYTES_MIN, 8 << 20);
    bench_reopen(bench);
    assert_int_equal(fstat(file, &status), 0);
    assert_int_equal(status.st_size, WAL_FILE_BYTES_MIN);
    close(file);
}

/* ---------------------------------------------------------------- a full disk */

enum { SORTED_COUNT = 100000 };

/** Big-endian, so that the keys sort like their numbers. */
static enum areg_error put_sorted(struct store_txn *txn, uint32_t number, uint32_t fragment_bytes)
{
    return put(txn, __builtin_bswap32(number), 1, fragment_bytes);
}

/** A store on a disk of its own, whose index has 16 MiB of full pages with the even keys. */
static struct bench small_disk_open(const struct bench *bench, const char *size)
{
    char why[STORE_WHY_BYTES];
    if (mount("areg", bench->path, "tmpfs", 0, size) != 0)
        skip();
    struct bench small = *bench;
    assert_int_equal(store_lmdb_open(&small.store, &(struct store_options){.path = bench->path}, why), AREG_OK);
    for (uint32_t i = 0; i < SORTED_COUNT;) {
        struct store_txn *const txn = bench_begin(&small, STORE_WRITE);
        for (const uint32_t end = i + 1000; i < end; i++)
            assert_int_equal(put_sorted(txn, 2 * i, 100), AREG_OK);
        bench_commit(txn);
    }
    assert_int_equal(store_checkpoint(small.store), AREG_OK);
    return small;
}

/** More deletes than the log has room for. */
static void small_disk_delete_and_close(struct bench *small)
{
    for (uint32_t i = 0; i < 1000; i++) {
        struct store_txn *const txn = bench_begin(small, STORE_WRITE);
        assert_int_equal(put_sorted(txn, 2 * (i * 7919 % SORTED_COUNT), 0), AREG_OK);
        bench_commit(txn);
    }
    assert_int_equal(store_checkpoint(small->store), AREG_OK);
    assert_int_equal(store_index_verify(small->store), AREG_OK);
    store_close(small->store);
    assert_int_equal(umount(small->path), 0);
}

static void deletes_go_on_after_another_program_has_filled_the_disk(void **state)
{
    static const char zeroes[4096];
    struct bench small = small_disk_open(*state, "size=128m");
    struct store_txn *const txn = bench_begin(&small, STORE_WRITE);
    for (uint32_t i = 0; i < SORTED_COUNT; i += 50) /* Each of these splits a page, and is only in the log. */
        assert_int_equal(put_sorted(txn, 2 * i + 1, 100), AREG_OK);
    bench_commit(txn);
    store_abort(bench_begin(&small, STORE_WRITE));
    const int filler = file_open(small.path, "filler", O_WRONLY | O_CREAT);
    while (write(filler, zeroes, sizeof zeroes) > 0)
        continue;
    close(filler);
    assert_int_equal(store_lmdb_start(small.store), AREG_OK);
    small_disk_delete_and_close(&small);
}

/* Global, because the wrapper takes no context. */
static _Atomic(pthread_mutex_t *) watched_lock;
static atomic_uint waiter_count;

/* NOLINTBEGIN(*-reserved-identifier,cert-dcl*,*-naming) */
int __real_pthread_mutex_lock(pthread_mutex_t *lock);
int __wrap_pthread_mutex_lock(pthread_mutex_t *lock);

int __wrap_pthread_mutex_lock(pthread_mutex_t *lock)
{
    if (lock != watched_lock)
        return __real_pthread_mutex_lock(lock);
    waiter_count++;
    const int result = __real_pthread_mutex_lock(lock);
    waiter_count--;
    return result;
}
/* NOLINTEND(*-reserved-identifier,cert-dcl*,*-naming) */

/** In a write transaction: wait until a running checkpoint can do no more without the writer's lock. */
static void outlast_checkpoint(const struct lmdb_store *store)
{
    while (store->layers[LAYER_FROZEN] && !store->base.is_stalled && waiter_count == 0)
        sched_yield();
}

static void fill_small_disk(const struct bench *bench, bool is_writer_slow)
{
    struct bench small = small_disk_open(bench, "size=32m");
    struct lmdb_store *const store = (struct lmdb_store *)small.store;
    watched_lock = &store->writer_lock;
    assert_int_equal(store_lmdb_start(small.store), AREG_OK);
    bool has_room = true;
    for (uint32_t i = 0; has_room;) {
        struct store_txn *const txn = bench_begin(&small, STORE_WRITE);
        for (const uint32_t end = i + 32; i < end && (has_room = store_has_room(txn, 100)); i++)
            assert_int_equal(put_sorted(txn, 2 * (i * 7919 % SORTED_COUNT) + 1, 100), AREG_OK);
        if (is_writer_slow)
            outlast_checkpoint(store);
        bench_commit(txn);
    }
    small_disk_delete_and_close(&small);
}

static void insertions_into_full_pages_leave_the_checkpoint_its_room(void **state)
{
    fill_small_disk(*state, false);
}

static void a_slow_write_transaction_does_not_make_the_disk_seem_full(void **state)
{
    fill_small_disk(*state, true);
}

#define ON_A_SITE(claim) cmocka_unit_test_setup_teardown(claim, site_set_up, site_tear_down)
#define ON_DISK(claim) cmocka_unit_test_setup_teardown(claim, bench_set_up_lmdb, bench_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_A_SITE(a_flipped_bit_before_the_last_commit_is_damage_or_costs_at_most_its_register),
        ON_A_SITE(a_torn_last_commit_is_no_damage),
        ON_A_SITE(a_lost_block_before_the_last_commit_is_damage_unless_it_has_a_copy),
        ON_A_SITE(without_its_log_a_store_can_go_back_to_its_last_checkpoint),
        ON_A_SITE(a_log_that_is_missing_empty_or_cut_off_is_damage),
        ON_A_SITE(a_record_of_the_host_that_has_rotted_in_both_copies_is_damage),
        ON_A_SITE(the_start_verifies_fragments_that_only_the_log_names),
        ON_A_SITE(a_log_of_another_time_or_store_is_damage),
        BENCH_CASES(each_transaction_keeps_its_view_through_commits_aborts_and_checkpoints),
        ON_DISK(scans_see_whole_commits_while_the_thread_keeps_the_log_short),
        ON_DISK(deletes_go_on_after_another_program_has_filled_the_disk),
        ON_DISK(insertions_into_full_pages_leave_the_checkpoint_its_room),
        ON_DISK(a_slow_write_transaction_does_not_make_the_disk_seem_full),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
