/* Which fragments bypass the page cache, that they read back like all others, and how free blocks return. */
#include "server/store/fragment_file.h"

#include "bench.h"
#include "codec/checksum.h"
#include "core/limits.h"
#include "server/store/backend.h"
#include "tests/unit/seed.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cmocka.h>

enum { LARGE_BYTES = 2 * PIECE_BYTES_MAX };

/* Global, because pwritev() takes no context. */
static struct {
    char path[64];
    struct fragment_file file;
    struct random_source random;
    unsigned direct_count;
    int direct_errno; /* with which direct reads and writes fail; 0: they work */
    int punch_errno;  /* likewise */
    unsigned punch_count;
    size_t write_bytes_max; /* of one call, and every second call is interrupted; 0: no limit */
    bool was_interrupted;
    bool is_full; /* only blocks from `headroom_begin` on, and those with data, can be written */
    off_t headroom_begin;
    uint64_t now_ns;
    struct extent extents[EXTENT_COUNT_MAX];
    uint32_t extent_count;
    unsigned direct_read_count;
} disk;
static _Alignas(DIRECT_ALIGNMENT_BYTES) uint8_t fragment[LARGE_BYTES];
static _Alignas(DIRECT_ALIGNMENT_BYTES) uint8_t copy[LARGE_BYTES];

__attribute__((visibility("default"))) ssize_t preadv(int descriptor, const struct iovec *parts, int count,
                                                      off_t offset)
{
    disk.direct_read_count++;
    errno = disk.direct_errno;
    return disk.direct_errno ? -1 : syscall(SYS_preadv, descriptor, parts, count, offset, (off_t)0);
}

__attribute__((visibility("default"))) ssize_t pwritev(int descriptor, const struct iovec *parts, int count,
                                                       off_t offset)
{
    const bool is_direct = descriptor == disk.file.direct_descriptor;
    if (is_direct && disk.direct_errno) {
        errno = disk.direct_errno;
        return -1;
    }
    if (disk.is_full && offset < disk.headroom_begin && lseek(descriptor, offset, SEEK_DATA) != offset) {
        errno = ENOSPC;
        return -1;
    }
    if (disk.write_bytes_max > 0) {
        const struct iovec *const part = parts[0].iov_len > 0 ? &parts[0] : &parts[1];
        const size_t bytes = part->iov_len < disk.write_bytes_max ? part->iov_len : disk.write_bytes_max;
        disk.was_interrupted = !disk.was_interrupted;
        errno = EINTR;
        return disk.was_interrupted ? -1 : syscall(SYS_pwrite64, descriptor, part->iov_base, bytes, offset);
    }
    const ssize_t written = syscall(SYS_pwritev, descriptor, parts, count, offset, (off_t)0);
    disk.direct_count += is_direct && written > 0;
    return written;
}

__attribute__((visibility("default"))) int fallocate(int descriptor, int mode, off_t offset, off_t bytes)
{
    const bool is_punch = mode & FALLOC_FL_PUNCH_HOLE;
    disk.punch_count += is_punch;
    if (is_punch ? disk.punch_errno != 0 : disk.is_full) {
        errno = is_punch ? disk.punch_errno : ENOSPC;
        return -1;
    }
    return (int)syscall(SYS_fallocate, descriptor, mode, offset, bytes);
}

/* New content, always to the same blocks. */
static enum areg_error overwrite(size_t bytes)
{
    fragment_file_end(&disk.file, false);
    for (size_t i = 0; i < bytes; i += 61)
        fragment[bytes - 1 - i] = (uint8_t)random_next(&disk.random);
    return fragment_file_write(&disk.file, slice_borrow(fragment, bytes), disk.extents, &disk.extent_count);
}

static void assert_reads_back(size_t bytes)
{
    assert_int_equal(fragment_file_read(&disk.file, disk.extents, disk.extent_count, copy, bytes), AREG_OK);
    assert_memory_equal(copy, fragment, bytes);
}

static void a_stream_of_large_fragments_bypasses_the_cache_until_one_is_read(void **state)
{
    (void)state;
    for (unsigned i = 0; i < STREAM_BYTES_MIN / LARGE_BYTES; i++)
        assert_int_equal(overwrite(LARGE_BYTES), AREG_OK);
    assert_int_equal(overwrite(PIECE_BYTES_MAX), AREG_OK);
    assert_reads_back(PIECE_BYTES_MAX);
    assert_int_equal(disk.direct_count, 0);
    assert_int_equal(overwrite(LARGE_BYTES), AREG_OK);
    assert_int_equal(disk.direct_count, 1);
    assert_reads_back(LARGE_BYTES);
    assert_int_equal(overwrite(LARGE_BYTES), AREG_OK);
    assert_int_equal(disk.direct_count, 1);
}

static void a_fragment_that_was_read_before_ends_no_stream(void **state)
{
    (void)state;
    assert_int_equal(overwrite(LARGE_BYTES), AREG_OK);
    assert_reads_back(LARGE_BYTES);
    atomic_store(&disk.file.unread_bytes, STREAM_BYTES_MIN);
    assert_reads_back(LARGE_BYTES);
    assert_int_equal(overwrite(LARGE_BYTES), AREG_OK);
    assert_int_equal(disk.direct_count, 1);
}

/* Returns its size. */
static size_t write_old_fragment(void)
{
    struct statfs file_system;
    if (fstatfs(disk.file.descriptor, &file_system) == 0 && file_system.f_type == TMPFS_MAGIC)
        skip(); /* It has only the cache. */
    const size_t bytes = LARGE_BYTES - random_below(&disk.random, 2 * BLOCK_BYTES);
    assert_int_equal(overwrite(bytes), AREG_OK);
    assert_reads_back(bytes);
    assert_int_equal(fdatasync(disk.file.descriptor), 0);
    assert_int_equal(posix_fadvise(disk.file.descriptor, 0, 0, POSIX_FADV_DONTNEED), 0);
    memset(copy, 0, sizeof copy);
    return bytes;
}

static void an_old_fragment_enters_the_cache_only_if_it_is_read_often(void **state)
{
    (void)state;
    const size_t bytes = write_old_fragment();
    for (unsigned i = 0; i < 4 * MISSES_PER_ENTRY; i++)
        assert_reads_back(bytes);
    assert_in_range(disk.direct_read_count, 1, 2 * MISSES_PER_ENTRY);
}

static void a_direct_read_that_fails_falls_back_to_the_cache(void **state)
{
    (void)state;
    const size_t bytes = write_old_fragment();
    disk.direct_errno = EINVAL;
    assert_reads_back(bytes);
    assert_int_equal(disk.direct_read_count, 1);
}

static void a_read_never_returns_cached_blocks_that_a_direct_write_has_replaced(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 100; i++) {
        const size_t bytes = LARGE_BYTES - random_below(&disk.random, 2 * BLOCK_BYTES);
        atomic_store(&disk.file.unread_bytes, random_below(&disk.random, 2) * STREAM_BYTES_MIN);
        assert_int_equal(overwrite(bytes), AREG_OK);
        assert_reads_back(bytes);
    }
    assert_true(disk.direct_count > 0);
}

static void errors_of_direct_writes_are_reported_but_a_refusal_falls_back_to_the_cache(void **state)
{
    (void)state;
    atomic_store(&disk.file.unread_bytes, STREAM_BYTES_MIN);
    disk.direct_errno = ENOSPC;
    assert_int_equal(overwrite(LARGE_BYTES), AREG_EFULL);
    disk.direct_errno = EIO;
    assert_int_equal(overwrite(LARGE_BYTES), AREG_EIO);
    disk.direct_errno = EINVAL;
    assert_int_equal(overwrite(LARGE_BYTES), AREG_OK);
    assert_reads_back(LARGE_BYTES);
    close(disk.file.direct_descriptor); /* as on a file system without O_DIRECT */
    disk.file.direct_descriptor = -1;
    disk.direct_errno = 0;
    atomic_store(&disk.file.unread_bytes, STREAM_BYTES_MIN);
    assert_int_equal(overwrite(LARGE_BYTES), AREG_OK);
    assert_reads_back(LARGE_BYTES);
}

static void a_write_goes_on_where_the_kernel_has_stopped_and_fills_its_last_block(void **state)
{
    (void)state;
    enum { BYTES = 2 * BLOCK_BYTES + 5, REST_BYTES = BLOCK_BYTES - 5 };
    static const uint8_t zeroes[REST_BYTES];
    disk.write_bytes_max = 1001;
    assert_int_equal(overwrite(BYTES), AREG_OK);
    assert_reads_back(BYTES);
    assert_int_equal(pread(disk.file.descriptor, copy, BLOCK_BYTES, BYTES), REST_BYTES);
    assert_memory_equal(copy, zeroes, REST_BYTES);
    assert_int_equal(fragment_file_read(&disk.file, disk.extents, 1, copy, 3 * BLOCK_BYTES + 1), AREG_ECORRUPT);
}

static void the_scrub_reads_the_disk_and_ends_no_stream(void **state)
{
    (void)state;
    uint32_t checksum;
    const uint32_t count = 1;
    assert_int_equal(overwrite(LARGE_BYTES - 1), AREG_OK);
    const uint32_t written = checksum_fragment(slice_borrow(fragment, LARGE_BYTES - 1));
    assert_int_equal(fragment_file_checksum(&disk.file, disk.extents, count, LARGE_BYTES - 1, &checksum), AREG_OK);
    assert_int_equal(checksum, written);
    assert_int_equal(disk.file.unread_bytes, LARGE_BYTES - 1);
    close(disk.file.direct_descriptor);
    disk.file.direct_descriptor = open("/dev/zero", O_RDONLY); /* Only the cache has the fragment. */
    assert_int_equal(fragment_file_checksum(&disk.file, disk.extents, count, LARGE_BYTES - 1, &checksum), AREG_OK);
    assert_int_not_equal(checksum, written);
    close(disk.file.direct_descriptor);
    disk.file.direct_descriptor = open(disk.path, O_RDONLY); /* Each read fails. */
    assert_int_equal(fragment_file_checksum(&disk.file, disk.extents, count, LARGE_BYTES - 1, &checksum),
                     AREG_ECORRUPT);
}

static void probes_vouch_only_for_fragments_that_the_disk_has_intact(void **state)
{
    (void)state;
    enum { COUNT = FRAGMENT_PROBE_COUNT_MAX, ROTTEN = 7, UNPLACED = 8, CUT_OFF = COUNT - 1 };
    struct extent extents[COUNT];
    struct fragment_probe probes[COUNT] = {0};
    for (unsigned i = 0; i < COUNT; i++) {
        const struct slice one = slice_borrow(fragment, 1 + random_below(&disk.random, 5 * BLOCK_BYTES));
        fragment[0] = (uint8_t)i;
        assert_int_equal(fragment_file_write(&disk.file, one, disk.extents, &disk.extent_count), AREG_OK);
        extents[i] = disk.extents[0];
        probes[i] = (struct fragment_probe){.fragment_bytes = (uint32_t)one.bytes, .checksum = checksum_fragment(one)};
    }
    assert_int_equal(pwrite(disk.file.descriptor, "x", 1, (off_t)(extents[ROTTEN].block * BLOCK_BYTES)), 1);
    assert_int_equal(ftruncate(disk.file.descriptor, (off_t)(extents[CUT_OFF].block * BLOCK_BYTES)), 0);
    extents[UNPLACED] = (struct extent){0};
    fragment_file_probe(&disk.file, extents, probes, COUNT);
    const bool may_batch = disk.file.batch.context != 0;
    for (unsigned i = 0; i < COUNT; i++)
        assert_int_equal(probes[i].is_intact, may_batch && i != ROTTEN && i != UNPLACED && i != CUT_OFF);
    if (!may_batch)
        skip();
}

/* ---------------------------------------------------------------- returning blocks */

enum { STORED_COUNT = 32, LARGE_BLOCKS = LARGE_BYTES / BLOCK_BYTES, METADATA_BYTES_MAX = 64 << 10 };

static struct extent extent_of(unsigned index)
{
    return (struct extent){.block = (uint64_t)index * LARGE_BLOCKS, .count = LARGE_BLOCKS};
}

static struct extent store_one(unsigned content)
{
    memset(fragment, (int)content + 1, sizeof fragment);
    fragment_file_keep_headroom(&disk.file);
    assert_int_equal(overwrite(LARGE_BYTES), AREG_OK);
    fragment_file_end(&disk.file, true);
    return disk.extents[0];
}

static void store_all(void)
{
    for (unsigned i = 0; i < STORED_COUNT; i++)
        assert_int_equal(store_one(i).block, extent_of(i).block);
    disk.file.headroom_end = 0; /* so that the headroom is complete, and no spare blocks stand in for it */
    fragment_file_keep_headroom(&disk.file);
}

static void drop(unsigned begin, unsigned end)
{
    for (unsigned i = begin; i < end; i++) {
        const struct extent extent = extent_of(i);
        assert_int_equal(fragment_file_drop(&disk.file, &extent, 1, 1), AREG_OK);
    }
    fragment_file_end(&disk.file, true);
}

static void pass_a_minute(uint64_t commit_seen)
{
    for (unsigned i = 0; i < 60; i++) {
        disk.now_ns += BLOCK_IDLE_NS / 10;
        fragment_file_begin(&disk.file, commit_seen);
        if (fragment_file_reclaim_begin(&disk.file, disk.now_ns)) {
            fragment_file_reclaim(&disk.file);
            fragment_file_reclaim_end(&disk.file);
        }
    }
}

static void assert_stored(unsigned index)
{
    const struct extent extent = extent_of(index);
    assert_int_equal(fragment_file_read(&disk.file, &extent, 1, copy, LARGE_BYTES), AREG_OK);
    assert_true(copy[1] == index + 1 && copy[LARGE_BYTES - 2] == index + 1);
}

/** The file has the space of so many fragments and the headroom, by its own figures and by the file system's. */
static void assert_space(uint64_t fragment_count)
{
    struct stat status;
    const struct fragment_usage usage = fragment_file_usage(&disk.file);
    const uint64_t bytes = fragment_count * LARGE_BYTES + usage.headroom_bytes;
    assert_int_equal(fstat(disk.file.descriptor, &status), 0);
    assert_int_equal(usage.file_bytes, fragment_count * LARGE_BYTES);
    assert_in_range(usage.headroom_bytes, HEADROOM_BYTES * 3 / 4, HEADROOM_BYTES);
    assert_in_range((uint64_t)status.st_blocks * S_BLKSIZE, bytes, bytes + METADATA_BYTES_MAX);
}

static void blocks_return_to_the_file_system_when_their_last_reader_has_ended(void **state)
{
    (void)state;
    store_all();
    drop(1, 9);
    drop(10, STORED_COUNT);
    pass_a_minute(0);
    assert_space(STORED_COUNT);
    assert_stored(5);
    pass_a_minute(1);
    assert_space(2);
    assert_int_equal(lseek(disk.file.descriptor, 0, SEEK_END), 10 * LARGE_BYTES + HEADROOM_BYTES);
    assert_stored(0);
    assert_stored(9);
    assert_int_equal(store_one(1).block, extent_of(1).block);
    assert_space(3);
}

static void a_write_during_the_punching_gets_other_blocks(void **state)
{
    (void)state;
    store_all();
    drop(0, STORED_COUNT);
    fragment_file_begin(&disk.file, 1);
    assert_false(fragment_file_reclaim_begin(&disk.file, 0));
    assert_true(fragment_file_reclaim_begin(&disk.file, BLOCK_IDLE_NS));
    assert_int_equal(store_one(STORED_COUNT).block, extent_of(STORED_COUNT).block);
    assert_int_equal(fragment_file_usage(&disk.file).used_bytes, LARGE_BYTES);
    fragment_file_reclaim(&disk.file);
    fragment_file_reclaim_end(&disk.file);
    assert_stored(STORED_COUNT);
}

static void a_start_returns_the_free_blocks_that_it_finds_and_skips_holes(void **state)
{
    (void)state;
    store_all();
    for (unsigned start = 0; start < 2; start++) {
        fragment_file_close(&disk.file);
        const int directory = open(disk.path, O_RDONLY | O_DIRECTORY);
        assert_int_equal(fragment_file_open(&disk.file, directory, (struct disk_traits){.unit_count = 1}), AREG_OK);
        close(directory);
        assert_int_equal(fragment_file_claim(&disk.file, extent_of(7)), AREG_OK);
        disk.punch_count = 0;
        pass_a_minute(0);
        assert_int_equal(disk.punch_count > 0, start == 0);
        assert_space(1);
        assert_stored(7);
    }
}

static void a_file_system_without_holes_gets_the_end_of_the_file_back(void **state)
{
    (void)state;
    disk.punch_errno = EOPNOTSUPP;
    store_all();
    drop(0, 9);
    drop(10, STORED_COUNT);
    pass_a_minute(1);
    assert_space(10);
    assert_stored(9);
}

static void blocks_that_could_not_be_punched_are_tried_again(void **state)
{
    (void)state;
    disk.punch_errno = ENOSPC;
    store_all();
    drop(0, STORED_COUNT);
    pass_a_minute(1);
    assert_space(STORED_COUNT);
    disk.punch_errno = 0;
    pass_a_minute(1);
    assert_space(0);
}

static void replacements_work_when_another_program_takes_all_that_is_returned(void **state)
{
    (void)state;
    store_all();
    disk.is_full = true;
    disk.headroom_begin = (off_t)STORED_COUNT * LARGE_BYTES;
    drop(1, STORED_COUNT);
    pass_a_minute(1);
    for (unsigned i = 0, held = 0; i < 20; i++) {
        const struct extent extent = store_one(i);
        assert_true(extent.block <= extent_of(STORED_COUNT).block);
        drop(held, held + 1);
        held = (unsigned)(extent.block / LARGE_BLOCKS);
        pass_a_minute(1);
    }
}

static int set_up(void **state)
{
    (void)state;
    directory_make(disk.path);
    const int directory = open(disk.path, O_RDONLY | O_DIRECTORY);
    assert_int_equal(fragment_file_open(&disk.file, directory, (struct disk_traits){.unit_count = 1}), AREG_OK);
    fragment_file_allow_direct(&disk.file, directory);
    if (disk.file.direct_descriptor < 0) /* on a file system without O_DIRECT, the choice is still tested */
        disk.file.direct_descriptor = dup(disk.file.descriptor);
    disk.direct_count = disk.direct_read_count = 0;
    disk.direct_errno = 0;
    disk.punch_errno = 0;
    disk.is_full = false;
    disk.write_bytes_max = 0;
    return close(directory);
}

static int tear_down(void **state)
{
    (void)state;
    fragment_file_close(&disk.file);
    directory_remove(disk.path);
    return 0;
}

#define WITH_FILE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    disk.random = test_random();
    const struct CMUnitTest tests[] = {
        WITH_FILE(a_stream_of_large_fragments_bypasses_the_cache_until_one_is_read),
        WITH_FILE(a_fragment_that_was_read_before_ends_no_stream),
        WITH_FILE(an_old_fragment_enters_the_cache_only_if_it_is_read_often),
        WITH_FILE(a_direct_read_that_fails_falls_back_to_the_cache),
        WITH_FILE(a_read_never_returns_cached_blocks_that_a_direct_write_has_replaced),
        WITH_FILE(errors_of_direct_writes_are_reported_but_a_refusal_falls_back_to_the_cache),
        WITH_FILE(a_write_goes_on_where_the_kernel_has_stopped_and_fills_its_last_block),
        WITH_FILE(the_scrub_reads_the_disk_and_ends_no_stream),
        WITH_FILE(probes_vouch_only_for_fragments_that_the_disk_has_intact),
        WITH_FILE(blocks_return_to_the_file_system_when_their_last_reader_has_ended),
        WITH_FILE(a_write_during_the_punching_gets_other_blocks),
        WITH_FILE(a_start_returns_the_free_blocks_that_it_finds_and_skips_holes),
        WITH_FILE(a_file_system_without_holes_gets_the_end_of_the_file_back),
        WITH_FILE(blocks_that_could_not_be_punched_are_tried_again),
        WITH_FILE(replacements_work_when_another_program_takes_all_that_is_returned),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
