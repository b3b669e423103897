/* When checkpoints happen, what they free, and how the store goes on while the disk has no room for them. */
#include "bench.h"
#include "model.h"
#include "tests/unit/seed.h"

#include "core/base/time_units.h"
#include "server/store/record.h"
#include "server/store/store_lmdb.h"
#include "tests/unit/helpers.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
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
    int refusal_code;

    /* The store's thread runs only when a case lets it, on the case's own thread and clock. */
    uint64_t now_ns;
    uint64_t end_ns;
    void *(*thread_run)(void *);
    int thread_code; /* of its creation */
    sigset_t thread_mask;
    void (*meanwhile)(void); /* happens during the next wait of the thread */
    unsigned wait_count;
    unsigned signal_count;
} site;

static bool is_refused(int file, off_t end)
{
    if (!(file == site.index_file ? site.is_index_full : site.is_log_full && end > WAL_FILE_BYTES_MIN))
        return false;
    errno = site.refusal_code;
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

/* NOLINTBEGIN(*-reserved-identifier,cert-dcl*,*-naming) */
int __wrap_clock_gettime(clockid_t clock, struct timespec *now);
int __wrap_pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *), void *arg);
int __wrap_pthread_cond_signal(pthread_cond_t *event);
int __wrap_pthread_cond_timedwait(pthread_cond_t *event, pthread_mutex_t *lock, const struct timespec *until);
int __wrap_pthread_mutex_unlock(pthread_mutex_t *lock);
int __real_pthread_mutex_unlock(pthread_mutex_t *lock);

int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    (void)clock;
    *now = (struct timespec){.tv_sec = (time_t)(site.now_ns / SECOND), .tv_nsec = (long)(site.now_ns % SECOND)};
    return 0;
}

int __wrap_pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *), void *arg)
{
    assert_true(!attributes && arg == site.lmdb);
    *thread = pthread_self();
    site.thread_run = run;
    pthread_sigmask(SIG_BLOCK, NULL, &site.thread_mask);
    return site.thread_code;
}

int __wrap_pthread_cond_signal(pthread_cond_t *event)
{
    site.signal_count += event == &site.lmdb->wake;
    return 0;
}

/* A writer waits for a checkpoint, which takes two waits. The thread waits for the clock, or for `meanwhile`. */
int __wrap_pthread_cond_timedwait(pthread_cond_t *event, pthread_mutex_t *lock, const struct timespec *until)
{
    const uint64_t until_ns = (uint64_t)until->tv_sec * SECOND + (uint64_t)until->tv_nsec;
    void (*const meanwhile)(void) = site.meanwhile;
    assert_true(++site.wait_count < 100 && until_ns > site.now_ns);
    site.meanwhile = NULL;
    pthread_mutex_unlock(lock);
    if (event == &site.lmdb->progress) {
        assert_true(site.lmdb->is_checkpoint_due || site.lmdb->layers[LAYER_FROZEN]);
        if (site.wait_count % 2 == 0)
            (void)!store_checkpoint(site.store);
    } else if (meanwhile) {
        meanwhile();
    } else if (until_ns <= site.end_ns) {
        site.now_ns = until_ns;
    } else {
        site.lmdb->is_closing = true;
    }
    return pthread_mutex_lock(lock);
}

/* With one thread, a missing lock would have no other effect. */
int __wrap_pthread_mutex_unlock(pthread_mutex_t *lock)
{
    assert_int_equal(pthread_mutex_trylock(lock), EBUSY);
    return __real_pthread_mutex_unlock(lock);
}
/* NOLINTEND(*-reserved-identifier,cert-dcl*,*-naming) */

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

/** The size of the memtable when the next checkpoint begins. The log's salt chooses the jitter. */
static uint64_t bytes_until_checkpoint(uint8_t salt)
{
    site.lmdb->wal.salt = salt;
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

static void a_generation_grows_with_the_index_but_stays_within_its_share_of_the_memory(void **)
{
    open_store(0);
    assert_in_range(bytes_until_checkpoint(0), 2 * MIB, 2 * MIB + MIB / 8);
    write_batches(120, VALUE_BYTES);
    assert_int_equal(store_checkpoint(site.store), AREG_OK);
    const uint64_t half_bytes = stats_now().index_bytes / 2;
    assert_true(half_bytes > 3 * (uint64_t)MIB);
    assert_in_range(bytes_until_checkpoint(0), half_bytes, half_bytes + MIB / 8);
    store_close(site.store);
    open_store(8 * (uint64_t)MIB);
    assert_in_range(bytes_until_checkpoint(0), MIB, MIB + MIB / 8);
}

static void a_store_begins_its_checkpoints_up_to_a_third_earlier_than_others(void **)
{
    open_store(0);
    assert_in_range(bytes_until_checkpoint(UINT8_MAX), 4 * MIB / 3, 4 * MIB / 3 + MIB / 8);
}

static void near_the_quota_checkpoints_come_early(void **)
{
    open_store(0);
    store_set_quota(site.store, 8 * (uint64_t)MIB, 0);
    assert_in_range(bytes_until_checkpoint(0), MIB / 4, MIB * 3 / 4);
}

static void small_commits_cannot_make_the_log_grow_without_limit(void **)
{
    open_store(4 * (uint64_t)MIB);
    for (uint32_t i = 0; i < 1000; i++) {
        struct store_txn *const txn = begin(STORE_WRITE);
        assert_int_equal(store_meta_put(txn, "name", slice_borrow(&i, sizeof i)), AREG_OK);
        bench_commit(txn);
        assert_true(site.lmdb->wal.end_bytes <= MIB + WAL_BLOCK_BYTES);
    }
}

static void the_space_in_use_is_known_before_the_checkpoint_and_falls_when_values_shrink(void **)
{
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

static void the_index_has_its_headroom_and_room_for_the_log_on_the_disk(void **)
{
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

static void the_limit_on_file_sizes_leaves_the_headroom_free(void **)
{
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

static void the_last_eighth_of_the_blocks_does_not_count_as_free_space(void **)
{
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

static void a_stalled_checkpoint_is_reported_and_bounds_the_memory_until_it_can_go_on(void **)
{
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

static void a_lazy_commit_that_the_log_cannot_take_is_refused(void **)
{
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

static void a_reader_that_began_during_a_checkpoint_keeps_both_memtables(void **)
{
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

static void the_active_memtable_hides_the_frozen_one_and_the_index_also_after_a_restart(void **)
{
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

/* ---------------------------------------------------------------- the layers */

enum { VIEW_KEY_COUNT = 7, VIEW_TABLE_COUNT = 2 };

/** A transaction, and the value of one byte that it must show for each key; 0: none. */
struct view {
    struct store_txn *txn;
    uint8_t values[VIEW_TABLE_COUNT][VIEW_KEY_COUNT];
};

/* In their order. A key with one more zero is where a scan goes on. */
static struct slice view_key(unsigned index)
{
    static const char keys[VIEW_KEY_COUNT][4] = {"a", "a\0", "a\0\0", "a\0\1", "a\1", "b", "b\0"};
    return slice_borrow(keys[index], (size_t[VIEW_KEY_COUNT]){1, 2, 3, 3, 2, 1, 2}[index]);
}

static void view_expect(const struct view *view, struct random_source *random)
{
    const uint64_t table = random_below(random, VIEW_TABLE_COUNT);
    const size_t prefix_bytes = random_below(random, 2);
    const uint8_t *const values = view->values[table];
    unsigned index = (unsigned)random_below(random, VIEW_KEY_COUNT);
    const struct slice from = view_key(index);
    struct slice key;
    struct slice value;
    assert_int_equal(lmdb_get(view->txn, TABLE_REGISTERS + table, from, &value),
                     values[index] ? AREG_OK : AREG_ENOTFOUND);
    assert_true(!values[index] || value.at[0] == values[index]);
    while (index < VIEW_KEY_COUNT && !values[index])
        index++;
    const bool is_found = index < VIEW_KEY_COUNT && (prefix_bytes == 0 || view_key(index).at[0] == from.at[0]);
    assert_int_equal(lmdb_seek(view->txn, TABLE_REGISTERS + table, from, prefix_bytes, &key, &value),
                     is_found ? AREG_OK : AREG_ENOTFOUND);
    assert_true(!is_found || (slice_equal(key, view_key(index)) && value.at[0] == values[index]));
}

static void view_change(struct view *view, struct random_source *random)
{
    const uint64_t table = random_below(random, VIEW_TABLE_COUNT);
    const unsigned index = (unsigned)random_below(random, VIEW_KEY_COUNT);
    uint8_t *const value = &view->values[table][index];
    uint8_t *room;
    if (random_below(random, 2)) {
        assert_int_equal(LMDB_BACKEND.put(view->txn, TABLE_REGISTERS + table, view_key(index), 1, &room), AREG_OK);
        *room = *value = (uint8_t)(1 + random_below(random, UINT8_MAX));
        return;
    }
    assert_int_equal(LMDB_BACKEND.del(view->txn, TABLE_REGISTERS + table, view_key(index)),
                     *value ? AREG_OK : AREG_ENOTFOUND);
    *value = 0;
}

static void gets_and_seeks_in_any_order_see_the_newest_of_three_layers_also_beyond_2_to_the_32_commits(void **)
{
    struct random_source random = test_random();
    open_store(0);
    site.lmdb->commit = UINT32_MAX - 100;
    struct view committed = {0};
    struct view reader = {.txn = begin(STORE_READ)};
    for (unsigned round = 0; round < 2000; round++) {
        struct view writer = committed;
        writer.txn = begin(STORE_WRITE);
        for (unsigned i = 0; i < 20; i++) {
            if (random_below(&random, 6) == 0)
                view_change(&writer, &random);
            view_expect(&writer, &random);
            view_expect(&reader, &random);
        }
        if (random_below(&random, 4) == 0) {
            store_abort(writer.txn);
        } else {
            bench_commit(writer.txn);
            committed = writer;
        }
        assert_int_equal(lmdb_commit_seen(site.lmdb), store_commit_number(reader.txn));
        if (random_below(&random, 4) == 0) {
            store_abort(reader.txn);
            reader = committed;
            reader.txn = begin(STORE_READ);
        }
        if (round % 10 == 0) {
            site.is_index_full = round % 20 == 0;
            const enum areg_error error = store_checkpoint(site.store);
            assert_true(error == AREG_OK || (error == AREG_EFULL && site.is_index_full));
        }
    }
    store_abort(reader.txn);
    assert_true(lmdb_commit_seen(site.lmdb) == UINT64_MAX);
}

/* ---------------------------------------------------------------- the log's files */

static void the_log_keeps_its_space_between_checkpoints_unless_one_is_asked_for(void **)
{
    open_store(0);
    bytes_until_checkpoint(0);
    assert_in_range(wal_extra_bytes(&site.lmdb->wal), MIB, 2 * MIB);
    site.lmdb->is_checkpoint_due = true;
    store_abort(begin(STORE_WRITE));
    assert_true(active_bytes() == 0 && wal_extra_bytes(&site.lmdb->wal) > 0);
    const uint64_t count = site.store->checkpoint_count;
    for (unsigned i = 0; i < 2; i++) { /* The second one has nothing to do. */
        assert_int_equal(store_checkpoint(site.store), AREG_OK);
        assert_int_equal(wal_extra_bytes(&site.lmdb->wal), 0);
        assert_int_equal(site.store->checkpoint_count, count + 1);
    }
}

static void lazy_commits_wait_up_to_256_kib_or_until_a_checkpoint(void **)
{
    open_store(0);
    write_batches(1, 2 * FRAGMENT_INLINE_BYTES_MAX);
    assert_int_equal(store_checkpoint(site.store), AREG_OK);
    for (uint32_t i = 1; i <= 5; i++) {
        assert_int_equal(write_batch(i, VALUE_BYTES, store_commit_lazily), AREG_OK);
        assert_int_equal(site.lmdb->wal.end_bytes > WAL_OPENING_BYTES, i == 5);
    }
    assert_int_equal(store_checkpoint(site.store), AREG_OK);
    assert_int_equal(write_batch(6, VALUE_BYTES, store_commit_lazily), AREG_OK);
    assert_int_equal(store_checkpoint(site.store), AREG_OK);
    assert_true(active_bytes() == 0 && site.lmdb->wal.body_bytes == 0);
}

/* ---------------------------------------------------------------- the writer beside the thread */

enum { LOGGED_BYTES = 10 * WAL_BLOCK_BYTES };

/** Small commits, until the log counts like a memtable of LOGGED_BYTES. */
static void log_fill(void)
{
    site.lmdb->has_thread = true;
    for (uint32_t i = 0; site.lmdb->wal.end_bytes < 2 * (uint64_t)LOGGED_BYTES; i++) {
        struct store_txn *const txn = begin(STORE_WRITE);
        assert_int_equal(store_meta_put(txn, "name", slice_borrow(&i, sizeof i)), AREG_OK);
        bench_commit(txn);
    }
}

enum pace { GOES_ON, ASKS, WAITS };

/** What the next writer does about checkpoints. */
static enum pace pace_with(uint64_t limit_bytes)
{
    site.lmdb->limit_bytes = limit_bytes;
    site.lmdb->is_checkpoint_due = false;
    site.wait_count = site.signal_count = 0;
    store_abort(begin(STORE_WRITE));
    assert_true(site.signal_count <= 1 && (site.wait_count == 0 || site.wait_count == 2));
    return site.wait_count ? WAITS : site.signal_count ? ASKS : GOES_ON;
}

static void a_writer_asks_for_a_checkpoint_at_the_limit_and_waits_a_quarter_beyond_it(void **)
{
    open_store(0);
    log_fill();
    assert_int_equal(pace_with(LOGGED_BYTES + 1), GOES_ON);
    assert_int_equal(pace_with(LOGGED_BYTES), ASKS);
    assert_int_equal(pace_with(LOGGED_BYTES - LOGGED_BYTES / 5 + 1), ASKS);
    assert_int_equal(pace_with(LOGGED_BYTES - LOGGED_BYTES / 5), WAITS);
}

static void a_writer_keeps_pace_with_a_running_checkpoint_but_waits_for_no_stalled_one(void **)
{
    open_store(0);
    stall();
    log_fill();
    assert_int_equal(pace_with(LOGGED_BYTES / 2), ASKS);
    site.store->is_stalled = site.is_index_full = false;
    assert_int_equal(pace_with(4 * LOGGED_BYTES + 4), GOES_ON);
    site.lmdb->applied_count = (memtable_key_count(site.lmdb->layers[LAYER_FROZEN]->memtable) + 1) / 2;
    assert_int_equal(pace_with(LOGGED_BYTES * 14 / 10), GOES_ON);
    assert_int_equal(pace_with(LOGGED_BYTES * 13 / 10), WAITS);
    assert_true(site.lmdb->applied_count == 0 && site.signal_count == 0);
}

static void a_writer_asks_if_estimates_reach_half_of_the_free_space_and_waits_if_they_exceed_it(void **)
{
    open_store(0);
    struct lmdb_store *const store = site.lmdb;
    store->traits.cannot_reserve = true; /* or it would allocate all this */
    log_fill();
    store->layers[LAYER_ACTIVE]->grown_count = store->layers[LAYER_ACTIVE]->grown_bytes = 0;
    store->free_bytes = 2 * (7 * GIB - store->page_bytes);
    for (int64_t more = 0; more <= 1; more++) {
        store->pending_bytes = -7 * (int64_t)GIB - more;
        assert_int_equal(pace_with(MIB), more ? ASKS : GOES_ON);
    }
    store->pending_bytes = 0;
    store->layers[LAYER_ACTIVE]->grown_bytes = 5 * GIB; /* These may take 7 GiB of pages. */
    assert_int_equal(pace_with(MIB), GOES_ON);
    store->free_bytes = 7 * GIB - MIB;
    assert_int_equal(pace_with(MIB), ASKS);
    store->free_bytes--;
    assert_int_equal(pace_with(MIB), WAITS);
}

static void a_waiting_writer_learns_that_the_checkpoint_has_failed_for_good(void **)
{
    struct store_txn *txn;
    open_store(0);
    log_fill();
    site.lmdb->limit_bytes = LOGGED_BYTES / 2;
    site.is_index_full = true;
    site.refusal_code = EROFS;
    assert_int_equal(store_begin(site.store, STORE_WRITE, &txn), AREG_EIO);
    assert_int_equal(site.wait_count, 2);
}

static void a_commit_asks_for_a_checkpoint_if_it_leaves_little_of_the_quota(void **)
{
    open_store(0);
    site.lmdb->has_thread = true;
    store_set_quota(site.store, stats_now().used_bytes + (uint64_t)2 * BATCH_COUNT * VALUE_BYTES, 0);
    write_batches(1, VALUE_BYTES);
    assert_int_equal(site.signal_count, 1);
    assert_in_range(site.lmdb->free_bytes, 1, BATCH_COUNT * VALUE_BYTES);
}

static void a_log_that_cannot_grow_begins_a_new_generation_in_time(void **)
{
    open_store(0);
    site.is_log_full = true;
    for (unsigned has_thread = 0; has_thread < 2; has_thread++) {
        const uint64_t generation = site.lmdb->wal.generation;
        site.lmdb->has_thread = has_thread;
        write_batches(20, VALUE_BYTES);
        assert_int_equal(site.lmdb->wal.generation, generation + 1);
        assert_int_equal(site.wait_count, 2 * has_thread);
    }
}

/* ---------------------------------------------------------------- the thread */

/** It begins with a tick. Returns the number of its checkpoints. */
static uint64_t thread_run_for(uint64_t duration_ns)
{
    const uint64_t count = site.store->checkpoint_count;
    if (!site.thread_run)
        assert_int_equal(store_lmdb_start(site.store), AREG_OK);
    site.end_ns = site.now_ns + duration_ns;
    site.wait_count = 0;
    site.thread_run(site.lmdb);
    site.lmdb->is_closing = false;
    return site.store->checkpoint_count - count;
}

static void the_thread_takes_only_the_signals_of_damage_and_may_fail_to_start(void **)
{
    sigset_t mask;
    open_store(0);
    site.thread_code = EAGAIN;
    assert_int_equal(store_lmdb_start(site.store), AREG_ENOMEM);
    site.thread_code = 0;
    assert_int_equal(store_lmdb_start(site.store), AREG_OK);
    for (int number = 1; number <= SIGTERM; number++)
        assert_int_equal(sigismember(&site.thread_mask, number),
                         number != SIGSEGV && number != SIGBUS && number != SIGKILL);
    pthread_sigmask(SIG_BLOCK, NULL, &mask);
    assert_false(sigismember(&mask, SIGTERM));
}

static void the_thread_wakes_once_a_second_and_empties_the_log_after_ten_idle_ones(void **)
{
    open_store(0);
    write_batches(25, VALUE_BYTES);
    site.now_ns += 20 * SECOND; /* The time before its start does not count. */
    assert_int_equal(thread_run_for(9 * SECOND), 0);
    assert_int_equal(site.wait_count, 10);
    write_batches(1, 10);
    assert_int_equal(thread_run_for(9 * SECOND), 0);
    bench_commit(begin(STORE_WRITE)); /* Nor does a commit without changes. */
    assert_int_equal(thread_run_for(SECOND), 1);
    assert_int_equal(wal_extra_bytes(&site.lmdb->wal), 0);
    assert_int_equal(faccessat(site.lmdb->directory.descriptor, BALLAST_NAME, F_OK, 0) == 0,
                     site.lmdb->traits.cannot_reserve);
}

static void write_until_due(void)
{
    for (uint32_t i = 0; !site.lmdb->is_checkpoint_due; i++)
        assert_int_equal(write_batch(i, VALUE_BYTES, store_commit), AREG_OK);
}

static void the_thread_makes_a_due_checkpoint_at_once_and_retries_a_stalled_one_at_its_ticks(void **)
{
    open_store(MIB);
    site.meanwhile = write_until_due;
    assert_int_equal(thread_run_for(0), 1);
    stall();
    site.meanwhile = write_until_due;
    assert_int_equal(thread_run_for(2 * SECOND), 0);
    assert_int_equal(site.wait_count, 4);
    site.is_index_full = site.lmdb->is_checkpoint_due = false;
    assert_int_equal(thread_run_for(0), 2);
    assert_false(site.store->is_stalled);
    site.lmdb->failed = AREG_EIO;
    assert_true(thread_run_for(SECOND) == 0 && site.wait_count == 0);
}

static void the_thread_completes_a_checkpoint_that_the_last_process_has_begun(void **)
{
    open_store(0);
    stall();
    store_close(site.store);
    site.is_index_full = false;
    open_store(0);
    assert_int_equal(thread_run_for(0), 1);
}

static void without_the_thread_the_next_writer_retries_a_stalled_checkpoint(void **)
{
    open_store(0);
    stall();
    site.is_index_full = false;
    store_abort(begin(STORE_WRITE));
    assert_false(stats_now().is_checkpoint_stalled);
}

/* ---------------------------------------------------------------- main */

static int set_up(void **)
{
    site = (struct site){.index_file = -1, .refusal_code = ENOSPC, .now_ns = 1000 * SECOND};
    directory_make(site.path);
    return 0;
}

static int tear_down(void **)
{
    site.lmdb->has_thread = false;
    store_close(site.store);
    directory_remove(site.path);
    return 0;
}

#define CASE(claim) cmocka_unit_test_setup_teardown(claim, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_generation_grows_with_the_index_but_stays_within_its_share_of_the_memory),
        CASE(a_store_begins_its_checkpoints_up_to_a_third_earlier_than_others),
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
        CASE(gets_and_seeks_in_any_order_see_the_newest_of_three_layers_also_beyond_2_to_the_32_commits),
        CASE(the_log_keeps_its_space_between_checkpoints_unless_one_is_asked_for),
        CASE(lazy_commits_wait_up_to_256_kib_or_until_a_checkpoint),
        CASE(a_writer_asks_for_a_checkpoint_at_the_limit_and_waits_a_quarter_beyond_it),
        CASE(a_writer_keeps_pace_with_a_running_checkpoint_but_waits_for_no_stalled_one),
        CASE(a_writer_asks_if_estimates_reach_half_of_the_free_space_and_waits_if_they_exceed_it),
        CASE(a_waiting_writer_learns_that_the_checkpoint_has_failed_for_good),
        CASE(a_commit_asks_for_a_checkpoint_if_it_leaves_little_of_the_quota),
        CASE(a_log_that_cannot_grow_begins_a_new_generation_in_time),
        CASE(the_thread_takes_only_the_signals_of_damage_and_may_fail_to_start),
        CASE(the_thread_wakes_once_a_second_and_empties_the_log_after_ten_idle_ones),
        CASE(the_thread_makes_a_due_checkpoint_at_once_and_retries_a_stalled_one_at_its_ticks),
        CASE(the_thread_completes_a_checkpoint_that_the_last_process_has_begun),
        CASE(without_the_thread_the_next_writer_retries_a_stalled_checkpoint),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
