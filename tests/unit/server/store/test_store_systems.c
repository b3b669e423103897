/*
 * The store on systems that the tests cannot count on: file systems with large units, those that copy on write and
 * reserve nothing, and kernels with large pages. The functions of the C library that show these traits are replaced.
 */
#include "bench.h"
#include "model.h"

#include "server/store/store_lmdb.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <cmocka.h>

enum { MIB = 1 << 20, RESERVE_BYTES = 4 * MIB, ZFS_MAGIC = 0x2fc12fc1, VALUE_BYTES = 32000, BATCH_COUNT = 16 };

/* ---------------------------------------------------------------- the system */

/* Global, because the replaced functions take no context. Zeroes stand for the real system. */
static struct system {
    char path[64];
    long page_bytes;
    long magic;
    off_t cluster_bytes; /* a unit that only `st_blocks` shows */
    /* With a size, the disk is like ZFS: fallocate() reserves nothing, and each write needs a free unit. */
    off_t size_bytes;
    off_t unit_bytes;
    off_t shown_unit_bytes;
    off_t foreign_bytes; /* of another program */
} imitated;

static off_t file_space_bytes(int file)
{
    off_t bytes = 0;
    for (off_t data, end = 0; (data = lseek(file, end, SEEK_DATA)) >= 0;) {
        end = (lseek(file, data, SEEK_HOLE) + imitated.unit_bytes - 1) / imitated.unit_bytes * imitated.unit_bytes;
        bytes += end - data / imitated.unit_bytes * imitated.unit_bytes;
    }
    return bytes;
}

static off_t free_bytes(void)
{
    off_t bytes = imitated.size_bytes - imitated.foreign_bytes;
    DIR *const directory = opendir(imitated.path);
    if (!directory)
        abort();
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is this thread's */
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        /* Closing LMDB's lock file would drop its locks. */
        if (entry->d_name[0] == '.' || entry->d_name[0] == 'l')
            continue;
        const int file = openat(dirfd(directory), entry->d_name, O_RDONLY | O_CLOEXEC);
        bytes -= file_space_bytes(file);
        close(file);
    }
    closedir(directory);
    return bytes > 0 ? bytes : 0;
}

static bool is_full(off_t bytes)
{
    if (imitated.size_bytes == 0 || free_bytes() >= (bytes > imitated.unit_bytes ? bytes : imitated.unit_bytes))
        return false;
    errno = ENOSPC;
    return true;
}

#define REPLACEMENT __attribute__((visibility("default")))

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name,*-reserved-identifier,cert-dcl*,*-naming) */
int __real_fstat(int file, struct stat *status);
int __wrap_fstat(int file, struct stat *status);
int __real_fstatvfs(int file, struct statvfs *status);
int __wrap_fstatvfs(int file, struct statvfs *status);
int __real_fstatfs(int file, struct statfs *status);
int __wrap_fstatfs(int file, struct statfs *status);

int __wrap_fstat(int file, struct stat *status)
{
    const int result = __real_fstat(file, status);
    const blkcnt_t count = imitated.cluster_bytes / S_BLKSIZE;
    if (result == 0 && count > 0)
        status->st_blocks = (status->st_blocks + count - 1) / count * count;
    return result;
}

int __wrap_fstatvfs(int file, struct statvfs *status)
{
    if (imitated.size_bytes == 0)
        return __real_fstatvfs(file, status);
    *status = (struct statvfs){.f_frsize = (unsigned long)imitated.shown_unit_bytes,
                               .f_blocks = (fsblkcnt_t)(imitated.size_bytes / imitated.shown_unit_bytes),
                               .f_bavail = (fsblkcnt_t)(free_bytes() / imitated.shown_unit_bytes)};
    return 0;
}

int __wrap_fstatfs(int file, struct statfs *status)
{
    const int result = __real_fstatfs(file, status);
    status->f_type = imitated.magic;
    return result;
}

/* A sanitizer calls this before it has started. */
REPLACEMENT __attribute__((no_sanitize("address", "thread", "undefined"))) long sysconf(int name)
{
    return name == _SC_PAGESIZE && imitated.page_bytes ? imitated.page_bytes : __sysconf(name);
}

REPLACEMENT int fallocate(int file, int mode, off_t offset, off_t bytes)
{
    if (imitated.size_bytes == 0 || (mode & FALLOC_FL_PUNCH_HOLE))
        return (int)syscall(SYS_fallocate, file, mode, offset, bytes);
    if (is_full(bytes))
        return -1;
    return mode == 0 && lseek(file, 0, SEEK_END) < offset + bytes ? ftruncate(file, offset + bytes) : 0;
}

REPLACEMENT ssize_t pwrite(int file, const void *from, size_t bytes, off_t offset)
{
    return is_full((off_t)bytes) ? -1 : syscall(SYS_pwrite64, file, from, bytes, offset);
}

REPLACEMENT ssize_t pwritev(int file, const struct iovec *parts, int count, off_t offset)
{
    return is_full((off_t)parts[0].iov_len) ? -1 : syscall(SYS_pwritev, file, parts, count, offset, 0L);
}

REPLACEMENT ssize_t writev(int file, const struct iovec *parts, int count)
{
    return is_full((off_t)parts[0].iov_len) ? -1 : syscall(SYS_writev, file, parts, count);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name,*-reserved-identifier,cert-dcl*,*-naming) */

static void imitate_zfs(off_t size_mib)
{
    imitated.size_bytes = size_mib * MIB;
    imitated.unit_bytes = imitated.shown_unit_bytes = 128 << 10;
}

/** -1: there is no such file. */
static off_t size_of(const char *name)
{
    struct stat status;
    const int directory = open(imitated.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const off_t bytes = fstatat(directory, name, &status, 0) == 0 ? status.st_size : -1;
    close(directory);
    return bytes;
}

/* ---------------------------------------------------------------- the store */

static struct store *open_store(void)
{
    struct store *store;
    char why[STORE_WHY_BYTES];
    if (store_lmdb_open(&store, &(struct store_options){.path = imitated.path}, why) != AREG_OK)
        fail_msg("%s", why);
    return store;
}

static struct store_txn *begin(struct store *store, enum store_mode mode)
{
    struct store_txn *txn;
    assert_int_equal(store_begin(store, mode, &txn), AREG_OK);
    return txn;
}

static struct store_stats stats_of(struct store *store)
{
    struct store_stats stats;
    struct store_txn *const txn = begin(store, STORE_READ);
    assert_int_equal(store_stats_get(txn, &stats), AREG_OK);
    store_abort(txn);
    return stats;
}

/** Put registers with scattered keys into a slot, while the store has room. Returns their number. */
static uint32_t fill(struct store *store, uint32_t slot, uint32_t value_bytes, uint32_t count_max)
{
    struct stored_entry entry = entry_make((struct tag){1, 1}, value_bytes);
    const struct stored_register now = {.entry_count = 1, .entries = {entry}};
    uint32_t count = 0;
    for (bool has_room = true; has_room && count < count_max;) {
        struct store_txn *const txn = begin(store, STORE_WRITE);
        for (const uint32_t end = count + BATCH_COUNT; count < end; count++) {
            const uint32_t key = count * 2654435761U;
            has_room = store_has_room(txn, value_bytes);
            if (!has_room)
                break;
            assert_int_equal(store_register_put(txn, slot, slice_borrow(&key, sizeof key), &now), AREG_OK);
        }
        bench_commit(txn);
    }
    slice_unref(&entry.payload);
    return count;
}

static void delete_every(struct store *store, uint32_t step, uint32_t count)
{
    struct store_txn *const txn = begin(store, STORE_WRITE);
    for (uint32_t i = 0; i < count; i += step) {
        const uint32_t key = i * 2654435761U;
        assert_int_equal(store_register_delete(txn, 1, slice_borrow(&key, sizeof key)), AREG_OK);
    }
    bench_commit(txn);
    assert_int_equal(store_checkpoint(store), AREG_OK);
}

/** What the store's thread does in a few minutes. */
static void return_blocks(struct store *store)
{
    static uint64_t now_ns;
    struct fragment_file *const file = &((struct lmdb_store *)store)->fragments;
    for (unsigned i = 0; i < 30; i++) {
        now_ns += BLOCK_IDLE_NS;
        fragment_file_begin(file, UINT64_MAX);
        if (fragment_file_reclaim_begin(file, now_ns)) {
            fragment_file_reclaim(file);
            fragment_file_reclaim_end(file);
        }
    }
}

static struct disk_traits probe(void)
{
    struct directory directory;
    char why[STORE_WHY_BYTES];
    assert_int_equal(directory_open(&directory, imitated.path, why), AREG_OK);
    const struct disk_traits traits = directory_probe(&directory);
    directory_close(&directory);
    return traits;
}

/* ---------------------------------------------------------------- large units */

static void the_unit_is_found_in_a_new_and_in_a_used_directory(void **)
{
    const struct disk_traits real = probe();
    for (unsigned is_used = 0; is_used < 2; is_used++) {
        const off_t lock_bytes = size_of("lock");
        imitated.cluster_bytes = 256 << 10;
        assert_int_equal(probe().unit_count, 64);
        assert_int_equal(probe().cannot_reserve, real.cannot_reserve);
        imitated.cluster_bytes = 0;
        assert_int_equal(probe().unit_count, real.unit_count);
        assert_int_equal(size_of("lock"), lock_bytes);
        store_close(open_store());
    }
}

enum restart { RESTART_NONE, RESTART_AFTERWARDS, RESTART_AS_UPGRADE };

static void delete_every_second_value(enum restart restart)
{
    imitate_zfs(40);
    if (restart == RESTART_AS_UPGRADE) /* Release 0.2.0 punches each block. */
        imitated.shown_unit_bytes = BLOCK_BYTES;
    struct store *store = open_store();
    const uint32_t count = fill(store, 1, VALUE_BYTES, UINT32_MAX);
    assert_in_range(count, 500, 1000);
    delete_every(store, 2, count);
    return_blocks(store);
    if (restart != RESTART_NONE) {
        store_close(store);
        imitated.shown_unit_bytes = imitated.unit_bytes;
        store = open_store();
        return_blocks(store);
    }
    imitated.foreign_bytes = free_bytes() - RESERVE_BYTES + MIB / 4; /* Only room inside the file is left. */
    assert_in_range(fill(store, 2, VALUE_BYTES, UINT32_MAX), count / 3, count / 2);
    store_close(store);
}

static void values_that_are_smaller_than_a_unit_leave_room_when_they_are_deleted(void **)
{
    delete_every_second_value(RESTART_NONE);
}

static void that_room_is_there_after_a_restart(void **)
{
    delete_every_second_value(RESTART_AFTERWARDS);
}

static void holes_that_are_smaller_than_a_unit_count_as_room_after_an_upgrade(void **)
{
    delete_every_second_value(RESTART_AS_UPGRADE);
}

static void whole_units_return_to_the_file_system_and_are_counted_when_they_are_used_again(void **)
{
    imitate_zfs(64);
    struct store *const store = open_store();
    const struct fragment_file *const file = &((struct lmdb_store *)store)->fragments;
    const uint32_t count = fill(store, 1, 300000, 80);
    fill(store, 2, VALUE_BYTES, 1);
    for (uint32_t step = 2; step > 0; step--) {
        const off_t before_bytes = free_bytes();
        delete_every(store, step, count);
        return_blocks(store);
        assert_true(free_bytes() > before_bytes + 4 * (off_t)MIB);
        assert_int_equal(fragment_file_usage(file).file_bytes, file_space_bytes(file->descriptor));
    }
    fill(store, 3, 700001, 1);
    assert_int_equal(fragment_file_usage(file).file_bytes, file_space_bytes(file->descriptor));
    store_close(store);
}

/* ---------------------------------------------------------------- copy on write */

static void headroom_that_was_not_reserved_does_not_count_as_free_space(void **)
{
    imitate_zfs(32);
    struct store *const store = open_store();
    delete_every(store, 1, fill(store, 1, 400, 2000)); /* Nor do the free pages of the index, for large values. */
    fill(store, 1, VALUE_BYTES, UINT32_MAX);
    assert_int_equal(store_checkpoint(store), AREG_OK);
    assert_in_range(free_bytes(), RESERVE_BYTES - MIB / 2, RESERVE_BYTES + 2 * MIB);
    assert_int_equal(size_of(BALLAST_NAME), BALLAST_BYTES);
    store_close(store);
}

static void deletes_and_starts_work_after_another_program_has_filled_a_disk_that_copies_on_write(void **)
{
    imitate_zfs(32);
    struct store *store = open_store();
    const uint32_t count = fill(store, 1, 400, 2000);
    imitated.foreign_bytes += free_bytes();
    delete_every(store, 2, count);
    assert_int_equal(size_of(BALLAST_NAME), 0);
    store_close(store);

    imitated.foreign_bytes = 0;
    store_close(open_store());
    assert_int_equal(size_of(BALLAST_NAME), BALLAST_BYTES);
    imitated.foreign_bytes += free_bytes();
    store = open_store();
    assert_true(size_of("lock") > 0);
    delete_every(store, 1, count);
    assert_int_equal(stats_of(store).register_count, 0);
    store_close(store);
}

static void the_ballast_cannot_be_compressed_and_goes_when_the_directory_is_moved(void **)
{
    uint8_t block[BLOCK_BYTES];
    bool is_seen[256] = {0};
    unsigned seen_count = 0;
    const bool needs_ballast = probe().cannot_reserve;
    imitate_zfs(32);
    struct store *const store = open_store();
    const int file = openat(((struct lmdb_store *)store)->directory.descriptor, BALLAST_NAME, O_RDONLY | O_CLOEXEC);
    assert_int_equal(pread(file, block, sizeof block, BALLAST_BYTES - sizeof block), sizeof block);
    close(file);
    store_close(store);
    for (size_t i = 0; i < sizeof block; i++) {
        seen_count += !is_seen[block[i]];
        is_seen[block[i]] = true;
    }
    assert_true(seen_count > 200);
    imitated.size_bytes = 0;
    store_close(open_store());
    assert_int_equal(size_of(BALLAST_NAME) >= 0, needs_ballast);
}

static void on_zfs_no_file_of_the_disk_is_mapped_for_writing(void **)
{
    if (access("/dev/shm", W_OK) != 0)
        skip();
    imitated.magic = ZFS_MAGIC;
    store_close(open_store());
    assert_int_equal(size_of("lock.mdb"), -1);
    assert_int_equal(size_of(BALLAST_NAME), BALLAST_BYTES);
}

/* ---------------------------------------------------------------- large pages */

static void with_large_pages_a_checkpoint_copies_no_more_than_with_small_ones(void **)
{
    imitated.page_bytes = 64 << 10;
    struct store *const store = open_store();
    assert_int_equal(((struct lmdb_store *)store)->page_bytes, 32 << 10);
    fill(store, 1, 400, 40000);
    assert_int_equal(store_checkpoint(store), AREG_OK);
    const struct store_stats stats = stats_of(store);
    assert_in_range(stats.file_bytes - stats.used_bytes, 0, 14 * MIB); /* the pages of three commits, and the log */
    store_close(store);
}

static void with_large_pages_the_estimates_follow_the_directory_and_not_the_system(void **)
{
    imitated.page_bytes = 32 << 10;
    store_close(open_store());
    imitated.page_bytes = 0;
    struct store *const store = open_store();
    const struct lmdb_store *const lmdb = (struct lmdb_store *)store;
    fill(store, 1, 2040, 400); /* With pages of 4 KiB, each would take one. */
    const uint64_t estimated_bytes = stats_of(store).used_bytes;
    assert_int_equal(store_checkpoint(store), AREG_OK);
    assert_in_range(stats_of(store).used_bytes, estimated_bytes * 8 / 10, estimated_bytes * 12 / 10);
    fill(store, 2, 10, BATCH_COUNT);
    assert_true(lmdb_growth_bytes_max(lmdb, LAYER_ACTIVE) >= (uint64_t)BATCH_COUNT * lmdb->page_bytes);
    assert_int_equal(store_index_verify(store), AREG_OK);
    store_close(store);
}

/* ---------------------------------------------------------------- main */

static int set_up(void **)
{
    imitated = (struct system){0};
    directory_make(imitated.path);
    return 0;
}

static int tear_down(void **)
{
    directory_remove(imitated.path);
    imitated = (struct system){0};
    return 0;
}

#define CASE(claim) cmocka_unit_test_setup_teardown(claim, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(the_unit_is_found_in_a_new_and_in_a_used_directory),
        CASE(values_that_are_smaller_than_a_unit_leave_room_when_they_are_deleted),
        CASE(that_room_is_there_after_a_restart),
        CASE(holes_that_are_smaller_than_a_unit_count_as_room_after_an_upgrade),
        CASE(whole_units_return_to_the_file_system_and_are_counted_when_they_are_used_again),
        CASE(headroom_that_was_not_reserved_does_not_count_as_free_space),
        CASE(deletes_and_starts_work_after_another_program_has_filled_a_disk_that_copies_on_write),
        CASE(the_ballast_cannot_be_compressed_and_goes_when_the_directory_is_moved),
        CASE(on_zfs_no_file_of_the_disk_is_mapped_for_writing),
        CASE(with_large_pages_a_checkpoint_copies_no_more_than_with_small_ones),
        CASE(with_large_pages_the_estimates_follow_the_directory_and_not_the_system),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
