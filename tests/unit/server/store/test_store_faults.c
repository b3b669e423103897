/*
 * Every write and every flush of a commit and of a checkpoint fails once, in every place: because the disk is full,
 * because it is broken, because the power is cut and takes with it what was not flushed. The functions of the C library
 * through which LMDB and the store write are replaced by ones that obey.
 */
#include "bench.h"
#include "model.h"
#include "tests/unit/seed.h"

#include "server/store/store_lmdb.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- the disk */

/** FULL lasts until it is disarmed, BROKEN and FULL_ONCE are one error; a CUT takes all that was not flushed, and
 * nothing works. */
enum fault { FAULT_NONE, FAULT_FULL, FAULT_FULL_ONCE, FAULT_BROKEN, FAULT_CUT };

/** What a write that was not flushed yet has replaced. */
struct undo {
    ino_t file;
    int descriptor;
    off_t offset;
    size_t bytes;
    uint8_t *before; /* zeroes where there was no file yet */
};

enum { UNDO_COUNT_MAX = 256, SECTOR_BYTES = 512 };

/* Global, because the replaced functions take no context. */
static struct {
    enum fault fault;
    int full_code;         /* the errno of a full disk */
    bool has_no_fallocate; /* as on NFS before 4.2 */
    unsigned calls_before;
    bool has_failed;
    struct random_source random;
    struct undo undos[UNDO_COUNT_MAX];
    unsigned undo_count;
    unsigned write_count; /* of pwrite() */
    unsigned flush_count;
} disk;

static ino_t file_of(int descriptor)
{
    struct stat stat;
    assert_int_equal(fstat(descriptor, &stat), 0);
    return stat.st_ino;
}

/** Forget the writes to undo: all, or those to one file. */
static void undo_forget(const ino_t *file)
{
    unsigned kept = 0;
    for (unsigned i = 0; i < disk.undo_count; i++) {
        if (file && disk.undos[i].file != *file) {
            disk.undos[kept++] = disk.undos[i];
        } else {
            close(disk.undos[i].descriptor);
            free(disk.undos[i].before);
        }
    }
    disk.undo_count = kept;
}

/** Each write since the last flush is lost, torn or kept: a disk is free to choose. The newest are undone first. */
static void power_cut(void)
{
    for (unsigned i = disk.undo_count; i > 0; i--) {
        const struct undo *const undo = &disk.undos[i - 1];
        const uint64_t lost_thirds = random_below(&disk.random, 4);
        for (size_t at = 0; at < undo->bytes; at += SECTOR_BYTES) {
            const size_t bytes = undo->bytes - at < SECTOR_BYTES ? undo->bytes - at : SECTOR_BYTES;
            if (random_below(&disk.random, 3) < lost_thirds)
                assert_int_equal(
                    syscall(SYS_pwrite64, undo->descriptor, undo->before + at, bytes, undo->offset + (off_t)at), bytes);
        }
    }
    undo_forget(NULL);
}

static bool must_fail(void)
{
    if (disk.fault == FAULT_NONE || (disk.has_failed && (disk.fault == FAULT_BROKEN || disk.fault == FAULT_FULL_ONCE)))
        return false;
    if (!disk.has_failed && disk.calls_before-- > 0)
        return false;
    if (!disk.has_failed && disk.fault == FAULT_CUT)
        power_cut();
    disk.has_failed = true;
    errno = disk.fault == FAULT_FULL || disk.fault == FAULT_FULL_ONCE ? disk.full_code : EIO;
    return true;
}

/** The first write to meet a full disk is cut short, as on a real one. */
static bool must_cut(size_t bytes)
{
    const bool is_first = disk.fault == FAULT_FULL && !disk.has_failed && disk.calls_before == 0 && bytes > 512;
    disk.has_failed = disk.has_failed || is_first;
    return is_first;
}

static void undo_remember(int descriptor, size_t bytes, off_t offset)
{
    if (disk.fault != FAULT_CUT || (fcntl(descriptor, F_GETFL) & O_DSYNC))
        return;
    assert_true(disk.undo_count < UNDO_COUNT_MAX);
    struct undo *const undo = &disk.undos[disk.undo_count++];
    char name[32];
    snprintf(name, sizeof name, "/proc/self/fd/%d", descriptor);
    *undo = (struct undo){.file = file_of(descriptor), .offset = offset, .bytes = bytes};
    undo->descriptor = open(name, O_RDWR); /* without O_DIRECT */
    undo->before = calloc(1, bytes);
    assert_true(pread(undo->descriptor, undo->before, bytes, offset) >= 0);
}

static size_t bytes_of(const struct iovec *parts, int part_count)
{
    size_t bytes = 0;
    for (int i = 0; i < part_count; i++)
        bytes += parts[i].iov_len;
    return bytes;
}

#define REPLACEMENT __attribute__((visibility("default")))

REPLACEMENT ssize_t pwrite(int descriptor, const void *from, size_t bytes, off_t offset)
{
    if (must_cut(bytes))
        return syscall(SYS_pwrite64, descriptor, from, (size_t)512, offset);
    if (must_fail())
        return -1;
    disk.write_count++;
    undo_remember(descriptor, bytes, offset);
    return syscall(SYS_pwrite64, descriptor, from, bytes, offset);
}

REPLACEMENT ssize_t writev(int descriptor, const struct iovec *parts, int part_count)
{
    if (must_cut(parts[0].iov_len))
        return syscall(SYS_write, descriptor, parts[0].iov_base, (size_t)512);
    if (must_fail())
        return -1;
    undo_remember(descriptor, bytes_of(parts, part_count), lseek(descriptor, 0, SEEK_CUR));
    return syscall(SYS_writev, descriptor, parts, part_count);
}

REPLACEMENT ssize_t pwritev(int descriptor, const struct iovec *parts, int part_count, off_t offset)
{
    if (must_cut(parts[0].iov_len))
        return syscall(SYS_pwrite64, descriptor, parts[0].iov_base, (size_t)512, offset);
    if (must_fail())
        return -1;
    undo_remember(descriptor, bytes_of(parts, part_count), offset);
    return syscall(SYS_pwritev, descriptor, parts, part_count, offset, (off_t)0);
}

REPLACEMENT int fdatasync(int descriptor)
{
    if (must_fail())
        return -1;
    const ino_t file = file_of(descriptor);
    disk.flush_count++;
    undo_forget(&file);
    return 0; /* only the simulated power fails here */
}

REPLACEMENT int fallocate(int descriptor, int mode, off_t offset, off_t bytes)
{
    if (disk.has_no_fallocate) {
        errno = EOPNOTSUPP;
        return -1;
    }
    return must_fail() ? -1 : (int)syscall(SYS_fallocate, descriptor, mode, offset, bytes);
}

/* ---------------------------------------------------------------- the transaction */

enum { KEY_COUNT = 4 };

static struct store *open_store(const char *path)
{
    struct store *store;
    char why[STORE_WHY_BYTES];
    const struct store_options options = {.path = path, .sync = true};
    const enum areg_error error = store_lmdb_open(&store, &options, why);
    if (error)
        fail_msg("%s: %s", error_name(error), why);
    return store;
}

/** End the process, as far as the store can tell: nothing more reaches the disk. */
static struct store *restart(struct store *store, const char *path)
{
    disk.fault = FAULT_CUT;
    disk.has_failed = true;
    store_close(store);
    disk.fault = FAULT_NONE;
    undo_forget(NULL);
    return open_store(path);
}

/** All registers go to generation `z`, with fragments of all kinds, and so does a record of the host. */
static enum areg_error write_generation(struct store *store, uint64_t z)
{
    struct store_txn *txn;
    enum areg_error error = store_begin(store, STORE_WRITE, &txn);
    if (error)
        return error;
    for (uint8_t i = 0; i < KEY_COUNT && error == AREG_OK; i++) {
        struct stored_entry entry = entry_make((struct tag){z, i}, (uint32_t)(z + i) % KEY_COUNT * 40000 + 100);
        const struct stored_register now = {.entry_count = 1, .entries = {entry}};
        error = store_register_put(txn, 1, slice_borrow(&i, 1), &now);
        slice_unref(&entry.payload);
    }
    const struct stored_transfer transfer = {.progress = {.register_count = z}};
    if (error == AREG_OK)
        error = store_transfer_put(txn, 1, &transfer);
    if (error == AREG_OK)
        return store_commit(txn);
    store_abort(txn);
    return error;
}

/** All registers must be of one generation, and intact; which one? */
static uint64_t expect_whole(struct store *store)
{
    struct model *const model = calloc(1, sizeof *model);
    struct store_txn *txn;
    uint64_t z = 0;
    assert_int_equal(store_begin(store, STORE_READ, &txn), AREG_OK);
    for (uint8_t i = 0; i < KEY_COUNT; i++) {
        struct stored_register found;
        assert_int_equal(store_register_get(txn, 1, slice_borrow(&i, 1), &found), AREG_OK);
        assert_int_equal(found.entry_count, 1);
        assert_true(i == 0 || found.entries[0].entry.tag.z == z);
        z = found.entries[0].entry.tag.z;
        model_put(model, 1, slice_borrow(&i, 1), &found);
    }
    model_expect(model, txn);
    struct stored_transfer transfer;
    assert_int_equal(store_transfer_get(txn, 1, &transfer), AREG_OK);
    assert_int_equal(transfer.progress.register_count, z);
    store_abort(txn);
    free(model);
    return z;
}

/* ---------------------------------------------------------------- cases */

static void arm(enum fault fault, unsigned calls_before)
{
    disk.fault = fault;
    disk.calls_before = calls_before;
    disk.has_failed = false;
    undo_forget(NULL);
}

/** Let the n-th call fail for n = 0, 1, ... until a commit, its checkpoint and another commit make fewer calls. */
static void run(const char *path, enum fault fault, void (*expect)(struct store **, const char *, uint64_t))
{
    struct store *store = open_store(path);
    uint64_t z = 1;
    assert_int_equal(write_generation(store, z), AREG_OK);
    /* Fill the free blocks and pages with stale data. */
    assert_int_equal(write_generation(store, ++z), AREG_OK);
    for (unsigned n = 0; n < 1000; n++) {
        assert_int_equal(store_checkpoint(store), AREG_OK);
        arm(fault, n);
        enum areg_error error = write_generation(store, z + 1);
        z += error == AREG_OK;
        if (error == AREG_OK)
            error = store_checkpoint(store);
        if (error == AREG_OK) {
            error = write_generation(store, z + 1);
            z += error == AREG_OK;
        }
        const bool has_failed = disk.has_failed;
        disk.fault = FAULT_NONE;
        if (!has_failed) {
            assert_int_equal(error, AREG_OK);
            assert_true(n > 12);
            power_cut();
            store = restart(store, path);
            assert_int_equal(expect_whole(store), z);
            store_close(store);
            return;
        }
        if (error == AREG_OK)
            assert_int_equal(expect_whole(store), z); /* only headroom was refused */
        else if (error != AREG_EIO ||
                 fault != FAULT_FULL) /* as when a meta page or a failed commit cannot be overwritten */
            assert_int_equal(error, fault == FAULT_FULL ? AREG_EFULL : AREG_EIO);
        expect(&store, path, z);
        z = expect_whole(store);
    }
    fail();
}

/** Nothing has changed, and the same transaction works as soon as there is room: at the latest after a restart. */
static void expect_full(struct store **store, const char *path, uint64_t expected)
{
    struct store_txn *txn;
    const enum areg_error error = store_begin(*store, STORE_WRITE, &txn);
    if (error == AREG_OK) {
        store_abort(txn);
    } else {
        assert_int_equal(error, AREG_EIO);
        *store = restart(*store, path);
        expected += expect_whole(*store) == expected + 1;
    }
    assert_int_equal(expect_whole(*store), expected);
    assert_int_equal(write_generation(*store, expected + 1), AREG_OK);
    *store = restart(*store, path);
    assert_int_equal(expect_whole(*store), expected + 1);
}

/** The process stops, as it must; after the restart the transaction has happened, or not, as a whole. */
static void expect_broken(struct store **store, const char *path, uint64_t expected)
{
    *store = restart(*store, path);
    assert_in_range(expect_whole(*store), expected, expected + 1);
}

static void a_full_disk_in_any_place_changes_nothing_and_passes(void **state)
{
    run(*state, FAULT_FULL, expect_full);
}

static void a_quota_that_is_used_up_is_a_full_disk(void **state)
{
    disk.full_code = EDQUOT;
    run(*state, FAULT_FULL, expect_full);
}

static void a_file_that_may_not_grow_is_a_full_disk(void **state)
{
    disk.full_code = EFBIG;
    run(*state, FAULT_FULL, expect_full);
}

static void a_full_disk_is_known_on_file_systems_without_fallocate(void **state)
{
    disk.has_no_fallocate = true;
    run(*state, FAULT_FULL, expect_full);
}

static void a_broken_disk_in_any_place_leaves_all_of_a_transaction_or_nothing(void **state)
{
    run(*state, FAULT_BROKEN, expect_broken);
}

static void a_power_cut_in_any_place_leaves_all_of_a_transaction_or_nothing(void **state)
{
    disk.random = test_random();
    for (int i = 0; i < 4; i++)
        run(*state, FAULT_CUT, expect_broken);
}

/** Let the n-th call of the very first open fail, for each n. */
static void run_creation(char *path, enum fault fault)
{
    const struct store_options options = {.path = path, .sync = true};
    disk.has_failed = true;
    for (unsigned n = 0; disk.has_failed; n++) {
        struct store *store;
        char why[STORE_WHY_BYTES];
        directory_remove(path);
        directory_make(path);
        arm(fault, n);
        if (store_lmdb_open(&store, &options, why) == AREG_OK)
            store_close(store);
        disk.fault = FAULT_NONE;
        undo_forget(NULL);
        store = open_store(path);
        assert_int_equal(write_generation(store, 1), AREG_OK);
        store_close(store);
    }
}

static void a_store_whose_creation_failed_in_any_place_starts_normally(void **state)
{
    disk.random = test_random();
    run_creation(*state, FAULT_FULL);
    run_creation(*state, FAULT_BROKEN);
    for (int i = 0; i < 3; i++)
        run_creation(*state, FAULT_CUT);
}

/* ---------------------------------------------------------------- many small registers */

enum { SMALL_COUNT = 2500 }; /* their checkpoint takes three commits of the index */

/** Registers from `first` to `end` go to generation `z`, and then have `z % 3` bytes more. */
static enum areg_error write_small(struct store *store, uint16_t first, uint16_t end, uint64_t z,
                                   enum areg_error (*commit)(struct store_txn *))
{
    struct store_txn *txn;
    assert_int_equal(store_begin(store, STORE_WRITE, &txn), AREG_OK);
    for (uint16_t i = first; i < end; i++) {
        struct stored_entry entry = entry_make((struct tag){z, 1}, 10 + (uint32_t)z % 3);
        const struct stored_register now = {.entry_count = 1, .entries = {entry}};
        assert_int_equal(store_register_put(txn, 1, slice_borrow(&i, sizeof i), &now), AREG_OK);
        slice_unref(&entry.payload);
    }
    return commit(txn);
}

static void expect_small(struct store *store, uint16_t first, uint16_t end, uint64_t z)
{
    struct store_txn *txn;
    assert_int_equal(store_begin(store, STORE_READ, &txn), AREG_OK);
    for (uint16_t i = first; i < end; i++) {
        struct stored_register found;
        assert_int_equal(store_register_get(txn, 1, slice_borrow(&i, sizeof i), &found), AREG_OK);
        assert_int_equal(found.entries[0].entry.tag.z, z);
    }
    store_abort(txn);
}

static void a_checkpoint_of_several_commits_may_be_cut_or_find_the_disk_full_anywhere(void **state)
{
    struct store *store = open_store(*state);
    disk.random = test_random();
    bool has_failed = true;
    for (uint64_t z = 2; has_failed; z++) {
        const enum fault fault = z % 2 ? FAULT_FULL : FAULT_CUT;
        assert_int_equal(write_small(store, 0, SMALL_COUNT, z, store_commit), AREG_OK);
        arm(fault, (unsigned)z / 2 - 1);
        const enum areg_error error = store_checkpoint(store);
        has_failed = disk.has_failed;
        disk.fault = FAULT_NONE;
        if (error != AREG_EIO) /* it goes on in the next generation, beside a checkpoint that has stalled */
            assert_int_equal(write_small(store, SMALL_COUNT, SMALL_COUNT + 1, z, store_commit), AREG_OK);
        store = restart(store, *state);
        expect_small(store, 0, error == AREG_EIO ? SMALL_COUNT : SMALL_COUNT + 1, z);
        assert_int_equal(store_index_verify(store), AREG_OK);
    }
    store_close(store);
}

static void a_commit_of_small_registers_is_one_write_and_one_flush(void **state)
{
    struct store *const store = open_store(*state);
    assert_int_equal(write_small(store, 0, SMALL_COUNT, 1, store_commit), AREG_OK);
    assert_int_equal(store_checkpoint(store), AREG_OK);
    disk.write_count = disk.flush_count = 0;
    assert_int_equal(write_small(store, 0, 1, 2, store_commit), AREG_OK);
    assert_int_equal(write_small(store, 0, SMALL_COUNT, 3, store_commit), AREG_OK);
    assert_int_equal(disk.write_count, 2);
    assert_int_equal(disk.flush_count, 2);
    store_close(store);
}

static void a_lazy_commit_is_seen_at_once_and_shares_the_write_of_the_next(void **state)
{
    struct store *store = open_store(*state);
    assert_int_equal(write_small(store, 0, 3, 1, store_commit), AREG_OK);
    disk.write_count = 0;
    assert_int_equal(write_small(store, 0, 1, 2, store_commit_lazily), AREG_OK);
    expect_small(store, 0, 1, 2);
    disk.fault = FAULT_FULL;
    disk.has_failed = true;
    assert_int_equal(write_small(store, 1, 2, 2, store_commit), AREG_EFULL);
    disk.fault = FAULT_NONE;
    assert_int_equal(disk.write_count, 0);
    assert_int_equal(write_small(store, 0, 0, 0, store_commit), AREG_OK); /* an acknowledgement that changes nothing */
    disk.write_count = 0;
    assert_int_equal(write_small(store, 2, 3, 2, store_commit_lazily), AREG_OK);
    assert_int_equal(disk.write_count, 0);
    store = restart(store, *state);
    expect_small(store, 0, 1, 2);
    expect_small(store, 1, 3, 1);
    assert_int_equal(store_index_verify(store), AREG_OK);
    store_close(store);
}

static void a_commit_that_was_refused_at_its_flush_does_not_come_back(void **state)
{
    struct store *store = open_store(*state);
    assert_int_equal(write_small(store, 0, 3, 1, store_commit), AREG_OK);
    arm(FAULT_FULL_ONCE, 1);
    disk.flush_count = 0;
    assert_int_equal(write_small(store, 0, 3, 2, store_commit), AREG_EFULL);
    assert_int_equal(disk.flush_count, 1); /* of the zeroes that replace it */
    expect_small(store, 0, 3, 1);
    store = restart(store, *state);
    expect_small(store, 0, 3, 1);
    store_close(store);
}

/* The kernel may have dropped the pages that it could not write, and a second flush would report success. */
static void after_one_error_of_the_disk_nothing_is_written_any_more(void **state)
{
    struct store *store = open_store(*state);
    assert_int_equal(write_generation(store, 1), AREG_OK);
    for (unsigned n = 0;; n++) {
        struct store_txn *txn;
        assert_int_equal(store_checkpoint(store), AREG_OK);
        assert_int_equal(store_begin(store, STORE_WRITE, &txn), AREG_OK);
        struct stored_register now = {.entry_count = 1, .entries = {entry_make((struct tag){n + 1, 1}, 9000)}};
        assert_int_equal(store_register_put(txn, 2, slice_borrow("k", 1), &now), AREG_OK);
        slice_unref(&now.entries[0].payload);
        arm(FAULT_BROKEN, n);
        enum areg_error error = store_commit(txn);
        if (error == AREG_OK)
            error = store_checkpoint(store);
        disk.fault = FAULT_NONE;
        if (!disk.has_failed)
            break;
        if (error == AREG_OK) /* only headroom was refused */
            continue;
        assert_int_equal(store_begin(store, STORE_WRITE, &txn), AREG_EIO);
        assert_int_equal(store_checkpoint(store), AREG_EIO);
        store = restart(store, *state);
    }
    store_close(store);
}

static void an_interrupted_checkpoint_needs_both_generations_of_the_log(void **state)
{
    char why[STORE_WHY_BYTES];
    struct store *store = open_store(*state);
    assert_int_equal(write_small(store, 0, SMALL_COUNT, 1, store_commit), AREG_OK);
    for (unsigned n = 0; ((struct lmdb_store *)store)->applied_count == 0; n++) {
        store = restart(store, *state);
        arm(FAULT_CUT, n);
        assert_int_equal(store_checkpoint(store), AREG_EIO);
    }
    const struct lmdb_store *const lmdb = (struct lmdb_store *)store;
    const int log = dup(lmdb->wal.files[lmdb->wal.generation % 2].descriptor);
    store_close(store);
    disk.fault = FAULT_NONE;
    static const uint8_t zeroes[WAL_OPENING_BYTES];
    assert_int_equal(pwrite(log, zeroes, sizeof zeroes, 0), sizeof zeroes);
    close(log);
    for (unsigned drops_log = 0; drops_log < 2; drops_log++) {
        const struct store_options options = {.path = *state, .drops_log = drops_log};
        assert_int_equal(store_lmdb_open(&store, &options, why), AREG_ECORRUPT);
        assert_non_null(strstr(why, "a checkpoint cannot be completed"));
    }
}

/* ---------------------------------------------------------------- main */

static int setup(void **state)
{
    char *const path = malloc(64);
    disk.full_code = ENOSPC;
    disk.has_no_fallocate = false;
    directory_make(path);
    *state = path;
    return 0;
}

static int teardown(void **state)
{
    disk.fault = FAULT_NONE;
    directory_remove(*state);
    free(*state);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_commit_of_small_registers_is_one_write_and_one_flush, setup, teardown),
        cmocka_unit_test_setup_teardown(a_lazy_commit_is_seen_at_once_and_shares_the_write_of_the_next, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_checkpoint_of_several_commits_may_be_cut_or_find_the_disk_full_anywhere,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(a_commit_that_was_refused_at_its_flush_does_not_come_back, setup, teardown),
        cmocka_unit_test_setup_teardown(after_one_error_of_the_disk_nothing_is_written_any_more, setup, teardown),
        cmocka_unit_test_setup_teardown(an_interrupted_checkpoint_needs_both_generations_of_the_log, setup, teardown),
        cmocka_unit_test_setup_teardown(a_store_whose_creation_failed_in_any_place_starts_normally, setup, teardown),
        cmocka_unit_test_setup_teardown(a_full_disk_in_any_place_changes_nothing_and_passes, setup, teardown),
        cmocka_unit_test_setup_teardown(a_quota_that_is_used_up_is_a_full_disk, setup, teardown),
        cmocka_unit_test_setup_teardown(a_file_that_may_not_grow_is_a_full_disk, setup, teardown),
        cmocka_unit_test_setup_teardown(a_full_disk_is_known_on_file_systems_without_fallocate, setup, teardown),
        cmocka_unit_test_setup_teardown(a_power_cut_in_any_place_leaves_all_of_a_transaction_or_nothing, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_broken_disk_in_any_place_leaves_all_of_a_transaction_or_nothing, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
