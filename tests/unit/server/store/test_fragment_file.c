/*
 * Which fragments bypass the page cache, that they read back like all others, and how free blocks return. Most cases
 * run twice: at the start of the file, and beyond 4 GiB of a sparse one.
 */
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
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cmocka.h>

enum { LARGE_BYTES = 2 * PIECE_BYTES_MAX, FAR_BLOCK = 33 * BLOCK_GROUP_COUNT };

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
    long failing_call; /* of the system calls that have no function; it fails once */
    int call_errno;
    int context_count;    /* for batches of reads */
    bool is_cold;         /* the page cache seems to have nothing */
    bool cannot_ask;      /* whether it has a page */
    uint64_t first_block; /* the earlier ones count as used, but are holes */
} disk;
static alignas(DIRECT_ALIGNMENT_BYTES) uint8_t fragment[LARGE_BYTES];
static alignas(DIRECT_ALIGNMENT_BYTES) uint8_t copy[LARGE_BYTES];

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

static bool has_page(int descriptor, off_t offset)
{
    void *const page = mmap(NULL, 1, PROT_READ, MAP_SHARED, descriptor, offset - offset % sysconf(_SC_PAGESIZE));
    unsigned char flags = 0;
    assert_true(page != MAP_FAILED && mincore(page, 1, &flags) == 0 && munmap(page, 1) == 0);
    return flags & 1;
}

/* The kernel begins to read a missing page, and a fast disk may deliver it within the call. This disk never does. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
__attribute__((visibility("default"))) ssize_t preadv2(int descriptor, const struct iovec *parts, int count,
                                                       off_t offset, int flags)
{
    assert_int_equal(flags, RWF_NOWAIT);
    errno = disk.cannot_ask ? EOPNOTSUPP : EAGAIN;
    if (disk.cannot_ask || disk.is_cold)
        return -1;
    const bool had_page = has_page(descriptor, offset);
    const ssize_t bytes = syscall(SYS_preadv2, descriptor, parts, count, offset, (off_t)0, (long)flags);
    if (bytes <= 0 || had_page)
        return bytes;
    errno = EAGAIN;
    return -1;
}

/* NOLINTBEGIN(*-reserved-identifier,cert-dcl*,*-naming) */
long __real_syscall(long number, ...);
long __wrap_syscall(long number, long a, long b, long c, long d, long e, long f);
int __wrap_clock_gettime(clockid_t clock, struct timespec *now);

/* Each punch takes 50 ms. */
int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    (void)clock;
    *now = (struct timespec){.tv_sec = 1000 + disk.punch_count / 20, .tv_nsec = disk.punch_count % 20 * 50000000L};
    return 0;
}

long __wrap_syscall(long number, long a, long b, long c, long d, long e, long f)
{
    if (number == disk.failing_call) {
        disk.failing_call = -1;
        errno = disk.call_errno;
        return -1;
    }
    const long result = __real_syscall(number, a, b, c, d, e, f);
    disk.context_count += (number == SYS_io_setup && result == 0) - (number == SYS_io_destroy);
    return result;
}
/* NOLINTEND(*-reserved-identifier,cert-dcl*,*-naming) */

static off_t first_offset(void)
{
    return (off_t)disk.first_block * BLOCK_BYTES;
}

static void file_open(void)
{
    const int directory = open(disk.path, O_RDONLY | O_DIRECTORY);
    assert_int_equal(fragment_file_open(&disk.file, directory, (struct disk_traits){.unit_count = 1}), AREG_OK);
    for (uint64_t block = 0; block < disk.first_block; block += BLOCK_GROUP_COUNT)
        assert_int_equal(fragment_file_claim(&disk.file, (struct extent){block, BLOCK_GROUP_COUNT}), AREG_OK);
    fragment_file_allow_direct(&disk.file, directory);
    if (disk.file.direct_descriptor < 0) /* on a file system without O_DIRECT, the choice is still tested */
        disk.file.direct_descriptor = dup(disk.file.descriptor);
    close(directory);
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
    memset(copy, 0xff, bytes);
    assert_int_equal(fragment_file_read(&disk.file, disk.extents, disk.extent_count, copy, bytes), AREG_OK);
    assert_memory_equal(copy, fragment, bytes);
}

static void a_stream_of_large_fragments_bypasses_the_cache_until_one_is_read(void **)
{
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

static void a_fragment_that_was_read_before_ends_no_stream(void **)
{
    assert_int_equal(overwrite(LARGE_BYTES), AREG_OK);
    assert_reads_back(LARGE_BYTES);
    atomic_store(&disk.file.unread_bytes, STREAM_BYTES_MIN);
    assert_reads_back(LARGE_BYTES);
    assert_int_equal(overwrite(LARGE_BYTES), AREG_OK);
    assert_int_equal(disk.direct_count, 1);
}

/** qemu has no preadv2(), so there every fragment counts as cached, and no read is answered without waiting. */
static void skip_without_preadv2(void)
{
    if (preadv2(disk.file.descriptor, &(struct iovec){copy, 1}, 1, 0, RWF_NOWAIT) < 0 && errno == ENOSYS)
        skip();
}

/* Returns its size. */
static size_t write_old_fragment(void)
{
    skip_without_preadv2();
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

static void an_old_fragment_enters_the_cache_only_if_it_is_read_often(void **)
{
    const size_t bytes = write_old_fragment();
    for (unsigned i = 0; i < 4 * MISSES_PER_ENTRY; i++)
        assert_reads_back(bytes);
    assert_in_range(disk.direct_read_count, 1, 2 * MISSES_PER_ENTRY);
}

static void a_direct_read_that_fails_falls_back_to_the_cache(void **)
{
    const size_t bytes = write_old_fragment();
    disk.direct_errno = EINVAL;
    assert_reads_back(bytes);
    assert_int_equal(disk.direct_read_count, 1);
}

/** Write a fragment that counts as old, and that the cache seems to lack. */
static void write_cold_fragment(size_t bytes)
{
    assert_int_equal(overwrite(bytes), AREG_OK);
    assert_reads_back(bytes);
    disk.is_cold = true;
}

static void three_of_four_cold_reads_bypass_the_cache(void **)
{
    for (size_t bytes = LARGE_BYTES - 1; bytes <= LARGE_BYTES; bytes++) {
        write_cold_fragment(bytes);
        disk.direct_read_count = 0;
        for (unsigned i = 0; i < 16; i++)
            assert_reads_back(bytes);
        assert_in_range(disk.direct_read_count, 11, 13);
    }
    disk.cannot_ask = true;
    disk.direct_read_count = 0;
    for (unsigned i = 0; i < 2; i++)
        assert_reads_back(LARGE_BYTES);
    assert_int_equal(disk.direct_read_count, 0);
}

static void a_cold_fragment_that_is_cut_off_or_larger_than_its_blocks_is_corrupt(void **)
{
    write_cold_fragment(LARGE_BYTES);
    const struct extent too_small = {disk.first_block, disk.extents[0].count - 1};
    assert_int_equal(fragment_file_read(&disk.file, &too_small, 1, copy, LARGE_BYTES), AREG_ECORRUPT);
    assert_int_equal(disk.direct_read_count, 0);
    assert_int_equal(ftruncate(disk.file.descriptor, first_offset() + LARGE_BYTES - 1), 0);
    assert_int_equal(fragment_file_read(&disk.file, disk.extents, 1, copy, LARGE_BYTES), AREG_ECORRUPT);
    assert_int_equal(disk.direct_read_count, 1);
}

static void a_read_that_may_not_wait_takes_only_what_the_cache_has(void **)
{
    skip_without_preadv2();
    write_cold_fragment(LARGE_BYTES - 1);
    memset(copy, 0, sizeof copy);
    assert_false(fragment_file_read_cached(&disk.file, disk.extents, 1, copy, LARGE_BYTES - 1));
    disk.is_cold = false;
    const struct extent halves[] = {{disk.extents[0].block, 1}, {disk.extents[0].block + 1, disk.extents[0].count - 1}};
    assert_false(fragment_file_read_cached(&disk.file, halves, 1, copy, LARGE_BYTES - 1));
    assert_true(fragment_file_read_cached(&disk.file, halves, 2, copy, LARGE_BYTES - 1));
    assert_memory_equal(copy, fragment, LARGE_BYTES - 1);
    assert_int_equal(ftruncate(disk.file.descriptor, first_offset() + LARGE_BYTES - 2), 0);
    assert_false(fragment_file_read_cached(&disk.file, halves, 2, copy, LARGE_BYTES - 1));
}

static void small_fragments_and_unaligned_memory_always_use_the_cache(void **)
{
    write_cold_fragment(PIECE_BYTES_MAX);
    assert_reads_back(PIECE_BYTES_MAX);
    assert_int_equal(disk.file.unread_bytes, 0);
    atomic_store(&disk.file.unread_bytes, STREAM_BYTES_MIN);
    const struct slice unaligned = slice_borrow(fragment + 1, LARGE_BYTES - 1);
    disk.direct_errno = EIO;
    assert_int_equal(fragment_file_write(&disk.file, unaligned, disk.extents, &disk.extent_count), AREG_OK);
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(fragment_file_read(&disk.file, disk.extents, 1, copy + 1, unaligned.bytes), AREG_OK);
    assert_memory_equal(copy + 1, unaligned.at, unaligned.bytes);
    assert_int_equal(disk.direct_read_count, 0);
}

static void a_read_never_returns_cached_blocks_that_a_direct_write_has_replaced(void **)
{
    for (unsigned i = 0; i < 100; i++) {
        const size_t bytes = LARGE_BYTES - random_below(&disk.random, 2 * BLOCK_BYTES);
        atomic_store(&disk.file.unread_bytes, random_below(&disk.random, 2) * STREAM_BYTES_MIN);
        assert_int_equal(overwrite(bytes), AREG_OK);
        assert_reads_back(bytes);
    }
    assert_true(disk.direct_count > 0);
}

static void errors_of_direct_writes_are_reported_but_a_refusal_falls_back_to_the_cache(void **)
{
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

static void a_write_goes_on_where_the_kernel_has_stopped_and_fills_its_last_block(void **)
{
    enum { BYTES = 2 * BLOCK_BYTES + 5, REST_BYTES = BLOCK_BYTES - 5 };
    static const uint8_t zeroes[REST_BYTES];
    disk.write_bytes_max = 1001;
    assert_int_equal(overwrite(BYTES), AREG_OK);
    assert_reads_back(BYTES);
    assert_int_equal(pread(disk.file.descriptor, copy, BLOCK_BYTES, first_offset() + BYTES), REST_BYTES);
    assert_memory_equal(copy, zeroes, REST_BYTES);
    assert_int_equal(fragment_file_read(&disk.file, disk.extents, 1, copy, 3 * BLOCK_BYTES + 1), AREG_ECORRUPT);
}

static void the_scrub_reads_the_disk_and_ends_no_stream(void **)
{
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

static void the_scrub_needs_every_byte_of_a_fragment_but_not_the_zeroes_behind_it(void **)
{
    enum { BYTES = BLOCK_BYTES + 5 };
    uint32_t checksum;
    assert_int_equal(overwrite(BYTES), AREG_OK);
    assert_int_equal(ftruncate(disk.file.descriptor, first_offset() + BYTES), 0);
    assert_int_equal(fragment_file_checksum(&disk.file, disk.extents, 1, BYTES, &checksum), AREG_OK);
    assert_int_equal(checksum, checksum_fragment(slice_borrow(fragment, BYTES)));
    assert_int_equal(fragment_file_checksum(&disk.file, disk.extents, 1, BYTES + 1, &checksum), AREG_ECORRUPT);
}

static bool system_may_batch(void)
{
    static int may_batch = -1; /* The end of a context takes long. */
    unsigned long context = 0;
    if (may_batch < 0)
        may_batch = syscall(SYS_io_setup, 1, &context) == 0 && syscall(SYS_io_destroy, context) == 0;
    return may_batch;
}

static void a_batch_of_reads_survives_a_signal_and_reports_nothing_as_read_after_an_error(void **)
{
    static const struct {
        long call;
        int code;
        int context_count;
    } cases[] = {{SYS_io_setup, EAGAIN, 0},
                 {SYS_io_getevents, EINTR, 1},
                 {SYS_io_submit, EAGAIN, 1},
                 {SYS_io_getevents, EINVAL, 0},
                 {-1, 0, 1}};
    if (!system_may_batch())
        skip();
    assert_int_equal(overwrite(BLOCK_BYTES), AREG_OK);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct disk_part part = {.to = copy, .bytes = BLOCK_BYTES, .is_read = true};
        disk.failing_call = cases[i].call;
        disk.call_errno = cases[i].code;
        disk_batch_read(&disk.file.batch, disk.file.direct_descriptor, &part, 1);
        assert_int_equal(part.is_read, cases[i].code == 0 || cases[i].code == EINTR);
        assert_int_equal(disk.context_count, cases[i].context_count);
    }
}

static void probes_do_not_vouch_for_a_fragment_whose_blocks_do_not_fit_its_size(void **)
{
    static const uint32_t sizes[] = {BLOCK_BYTES, BLOCK_BYTES + 1, 2 * BLOCK_BYTES, 2 * BLOCK_BYTES + 1};
    struct extent extents[4];
    struct fragment_probe probes[4];
    assert_int_equal(overwrite(3 * BLOCK_BYTES), AREG_OK);
    for (unsigned i = 0; i < 4; i++) {
        extents[i] = (struct extent){disk.first_block, 2};
        probes[i] = (struct fragment_probe){.fragment_bytes = sizes[i],
                                            .checksum = checksum_fragment(slice_borrow(fragment, sizes[i]))};
    }
    fragment_file_probe(&disk.file, extents, probes, 4);
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(probes[i].is_intact, system_may_batch() && (i == 1 || i == 2));
    if (!system_may_batch())
        skip();
}

static void probes_vouch_only_for_fragments_that_the_disk_has_intact(void **)
{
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
    const bool may_batch = system_may_batch();
    for (unsigned i = 0; i < COUNT; i++)
        assert_int_equal(probes[i].is_intact, may_batch && i != ROTTEN && i != UNPLACED && i != CUT_OFF);
    if (!may_batch)
        skip();
}

/* ---------------------------------------------------------------- returning blocks */

enum { STORED_COUNT = 32, LARGE_BLOCKS = LARGE_BYTES / BLOCK_BYTES, METADATA_BYTES_MAX = 64 << 10 };

static struct extent extent_of(unsigned index)
{
    return (struct extent){.block = disk.first_block + (uint64_t)index * LARGE_BLOCKS, .count = LARGE_BLOCKS};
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
    assert_int_equal(usage.file_bytes, (uint64_t)first_offset() + fragment_count * LARGE_BYTES);
    assert_in_range(usage.headroom_bytes, HEADROOM_BYTES * 3 / 4, HEADROOM_BYTES);
    assert_in_range((uint64_t)status.st_blocks * S_BLKSIZE, bytes, bytes + METADATA_BYTES_MAX);
}

static void blocks_return_to_the_file_system_when_their_last_reader_has_ended(void **)
{
    store_all();
    drop(1, 9);
    drop(10, STORED_COUNT);
    pass_a_minute(0);
    assert_space(STORED_COUNT);
    assert_stored(5);
    pass_a_minute(1);
    assert_space(2);
    assert_int_equal(lseek(disk.file.descriptor, 0, SEEK_END), first_offset() + 10 * LARGE_BYTES + HEADROOM_BYTES);
    assert_stored(0);
    assert_stored(9);
    assert_int_equal(store_one(1).block, extent_of(1).block);
    assert_space(3);
}

static void a_write_during_the_punching_gets_other_blocks(void **)
{
    store_all();
    drop(0, STORED_COUNT);
    fragment_file_begin(&disk.file, 1);
    assert_false(fragment_file_reclaim_begin(&disk.file, 0));
    assert_true(fragment_file_reclaim_begin(&disk.file, BLOCK_IDLE_NS));
    assert_int_equal(store_one(STORED_COUNT).block, extent_of(STORED_COUNT).block);
    assert_int_equal(fragment_file_usage(&disk.file).used_bytes, first_offset() + LARGE_BYTES);
    fragment_file_reclaim(&disk.file);
    fragment_file_reclaim_end(&disk.file);
    assert_stored(STORED_COUNT);
    assert_int_equal(fragment_file_usage(&disk.file).used_bytes, first_offset() + LARGE_BYTES);
}

static void punching_stops_after_a_tenth_of_a_second_and_goes_on_with_the_next_call(void **)
{
    store_all();
    for (unsigned i = 0; i < 10; i += 2)
        drop(i, i + 1);
    fragment_file_begin(&disk.file, 1);
    assert_false(fragment_file_reclaim_begin(&disk.file, 0));
    for (unsigned call = 1; call <= 3; call++) {
        assert_true(fragment_file_reclaim_begin(&disk.file, BLOCK_IDLE_NS));
        fragment_file_reclaim(&disk.file);
        fragment_file_reclaim_end(&disk.file);
        assert_space(STORED_COUNT - (call < 3 ? 2 * call : 5));
        assert_int_equal(disk.file.punch_errno, 0);
    }
}

static void a_start_returns_the_free_blocks_that_it_finds_and_skips_holes(void **)
{
    store_all();
    for (unsigned start = 0; start < 2; start++) {
        fragment_file_close(&disk.file);
        file_open();
        assert_int_equal(fragment_file_claim(&disk.file, extent_of(7)), AREG_OK);
        assert_int_equal(fragment_file_usage(&disk.file).used_bytes, first_offset() + LARGE_BYTES);
        if (start == 0)
            assert_space(STORED_COUNT);
        disk.punch_count = 0;
        pass_a_minute(0);
        assert_int_equal(disk.punch_count > 0, start == 0);
        assert_space(1);
        assert_stored(7);
    }
}

static void a_file_system_without_holes_gets_the_end_of_the_file_back(void **)
{
    disk.punch_errno = disk.first_block ? ENOSYS : EOPNOTSUPP;
    store_all();
    drop(0, 9);
    drop(10, STORED_COUNT);
    pass_a_minute(1);
    assert_space(10);
    assert_stored(9);
}

static void blocks_that_could_not_be_punched_are_tried_again(void **)
{
    disk.punch_errno = ENOSPC;
    store_all();
    drop(0, STORED_COUNT);
    pass_a_minute(1);
    assert_space(STORED_COUNT);
    disk.punch_errno = 0;
    pass_a_minute(1);
    assert_space(0);
}

static void replacements_work_when_another_program_takes_all_that_is_returned(void **)
{
    store_all();
    disk.is_full = true;
    disk.headroom_begin = first_offset() + (off_t)STORED_COUNT * LARGE_BYTES;
    drop(1, STORED_COUNT);
    pass_a_minute(1);
    for (unsigned i = 0, held = 0; i < 20; i++) {
        const struct extent extent = store_one(i);
        assert_true(extent.block <= extent_of(STORED_COUNT).block);
        drop(held, held + 1);
        held = (unsigned)((extent.block - disk.first_block) / LARGE_BLOCKS);
        pass_a_minute(1);
    }
}

static void a_refused_write_leaves_the_figures_as_they_were(void **)
{
    store_one(0);
    const struct fragment_usage before = fragment_file_usage(&disk.file);
    disk.is_full = true;
    disk.headroom_begin = INT64_MAX;
    assert_int_equal(overwrite(LARGE_BYTES), AREG_EFULL);
    const struct fragment_usage after = fragment_file_usage(&disk.file);
    assert_memory_equal(&after, &before, sizeof before);
}

/* ---------------------------------------------------------------- scattered fragments */

static void a_fragment_in_many_extents_is_read_whole_in_every_way(void **)
{
    enum { RUN_BLOCKS = LARGE_BLOCKS / 4, BYTES = LARGE_BYTES - 7 };
    uint32_t checksum;
    store_one(0);
    store_one(1);
    for (uint64_t i = 0; i < 4; i++) {
        const struct extent run = {disk.first_block + 2 * i * RUN_BLOCKS, RUN_BLOCKS};
        assert_int_equal(fragment_file_drop(&disk.file, &run, 1, 1), AREG_OK);
    }
    fragment_file_end(&disk.file, true);
    fragment_file_begin(&disk.file, 1);
    /* A large file would rather grow, so it gets a hole that the full disk refuses to fill. */
    assert_int_equal(fragment_file_claim(&disk.file, extent_of(3)), AREG_OK);
    disk.is_full = true;
    disk.headroom_begin = INT64_MAX;
    assert_int_equal(ftruncate(disk.file.descriptor, first_offset() + 2 * (off_t)LARGE_BYTES), 0);
    write_cold_fragment(BYTES);
    assert_int_equal(disk.extent_count, 4);
    assert_reads_back(BYTES);
    assert_int_equal(disk.direct_read_count, 0);
    assert_int_equal(fragment_file_checksum(&disk.file, disk.extents, 4, BYTES, &checksum), AREG_OK);
    assert_int_equal(checksum, checksum_fragment(slice_borrow(fragment, BYTES)));
    for (uint64_t i = 0; i < 4; i++) {
        const struct extent kept = {disk.first_block + (2 * i + 1) * RUN_BLOCKS, RUN_BLOCKS};
        assert_int_equal(fragment_file_read(&disk.file, &kept, 1, copy, LARGE_BYTES / 4), AREG_OK);
        assert_true(copy[1] == 1 + i / 2 && copy[LARGE_BYTES / 4 - 2] == 1 + i / 2);
    }
}

static void blocks_are_free_only_after_their_commit_and_its_readers_also_beyond_2_to_the_32_commits(void **)
{
    enum { COUNT = 200 };
    const uint64_t commit = UINT64_C(5) << 32;
    struct extent extents[COUNT];
    for (unsigned i = 0; i < COUNT; i++) {
        assert_int_equal(fragment_file_write(&disk.file, slice_borrow("x", 1), disk.extents, &disk.extent_count), 0);
        extents[i] = disk.extents[0];
    }
    fragment_file_end(&disk.file, true);
    for (unsigned i = 0; i < COUNT; i++) {
        assert_int_equal(fragment_file_drop(&disk.file, &extents[i], 1, commit + i), AREG_OK);
        assert_int_equal(fragment_file_usage(&disk.file).used_bytes, (COUNT - 1 - i / 2) * BLOCK_BYTES);
        fragment_file_end(&disk.file, i % 2);
        assert_int_equal(fragment_file_usage(&disk.file).used_bytes, (COUNT - (i + 1) / 2) * BLOCK_BYTES);
    }
    for (unsigned i = 0; i < COUNT; i++) {
        fragment_file_begin(&disk.file, commit + i);
        assert_int_equal(disk.file.blocks.spare, (i + 1) / 2);
    }
}

static int set_up(void **state)
{
    disk.first_block = *state ? FAR_BLOCK : 0;
    directory_make(disk.path);
    file_open();
    disk.direct_count = disk.direct_read_count = 0;
    disk.direct_errno = 0;
    disk.punch_errno = 0;
    disk.is_full = disk.is_cold = disk.cannot_ask = false;
    disk.write_bytes_max = 0;
    return 0;
}

static int tear_down(void **)
{
    fragment_file_close(&disk.file);
    directory_remove(disk.path);
    return disk.context_count;
}

#define WITH_FILE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
#define FAR_IN_FILE(test) ((struct CMUnitTest){#test " (beyond 4 GiB)", test, set_up, tear_down, &disk})
#define NEAR_AND_FAR(test) WITH_FILE(test), FAR_IN_FILE(test)

int main(void)
{
    disk.random = test_random();
    disk.failing_call = -1;
    const struct CMUnitTest tests[] = {
        WITH_FILE(a_stream_of_large_fragments_bypasses_the_cache_until_one_is_read),
        NEAR_AND_FAR(a_fragment_that_was_read_before_ends_no_stream),
        NEAR_AND_FAR(an_old_fragment_enters_the_cache_only_if_it_is_read_often),
        NEAR_AND_FAR(a_direct_read_that_fails_falls_back_to_the_cache),
        NEAR_AND_FAR(three_of_four_cold_reads_bypass_the_cache),
        NEAR_AND_FAR(a_cold_fragment_that_is_cut_off_or_larger_than_its_blocks_is_corrupt),
        WITH_FILE(small_fragments_and_unaligned_memory_always_use_the_cache),
        WITH_FILE(a_read_that_may_not_wait_takes_only_what_the_cache_has),
        FAR_IN_FILE(a_read_never_returns_cached_blocks_that_a_direct_write_has_replaced),
        NEAR_AND_FAR(errors_of_direct_writes_are_reported_but_a_refusal_falls_back_to_the_cache),
        NEAR_AND_FAR(a_write_goes_on_where_the_kernel_has_stopped_and_fills_its_last_block),
        NEAR_AND_FAR(the_scrub_reads_the_disk_and_ends_no_stream),
        NEAR_AND_FAR(the_scrub_needs_every_byte_of_a_fragment_but_not_the_zeroes_behind_it),
        WITH_FILE(a_batch_of_reads_survives_a_signal_and_reports_nothing_as_read_after_an_error),
        WITH_FILE(probes_do_not_vouch_for_a_fragment_whose_blocks_do_not_fit_its_size),
        NEAR_AND_FAR(probes_vouch_only_for_fragments_that_the_disk_has_intact),
        NEAR_AND_FAR(blocks_return_to_the_file_system_when_their_last_reader_has_ended),
        WITH_FILE(a_write_during_the_punching_gets_other_blocks),
        WITH_FILE(punching_stops_after_a_tenth_of_a_second_and_goes_on_with_the_next_call),
        NEAR_AND_FAR(a_start_returns_the_free_blocks_that_it_finds_and_skips_holes),
        NEAR_AND_FAR(a_file_system_without_holes_gets_the_end_of_the_file_back),
        WITH_FILE(blocks_that_could_not_be_punched_are_tried_again),
        NEAR_AND_FAR(replacements_work_when_another_program_takes_all_that_is_returned),
        NEAR_AND_FAR(a_refused_write_leaves_the_figures_as_they_were),
        NEAR_AND_FAR(a_fragment_in_many_extents_is_read_whole_in_every_way),
        WITH_FILE(blocks_are_free_only_after_their_commit_and_its_readers_also_beyond_2_to_the_32_commits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
