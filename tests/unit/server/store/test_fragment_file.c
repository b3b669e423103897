/* Which fragments bypass the page cache, and that they read back like all others. */
#include "server/store/fragment_file.h"

#include "bench.h"
#include "codec/checksum.h"
#include "core/limits.h"
#include "tests/unit/seed.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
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
    int direct_errno; /* with which direct writes fail; 0: they work */
    struct extent extents[EXTENT_COUNT_MAX];
    uint32_t extent_count;
    uint8_t read[LARGE_BYTES];
} disk;
static _Alignas(DIRECT_ALIGNMENT_BYTES) uint8_t fragment[LARGE_BYTES];

__attribute__((visibility("default"))) ssize_t pwritev(int descriptor, const struct iovec *parts, int count,
                                                       off_t offset)
{
    const bool is_direct = descriptor == disk.file.direct_descriptor;
    if (is_direct && disk.direct_errno) {
        errno = disk.direct_errno;
        return -1;
    }
    const ssize_t written = syscall(SYS_pwritev, descriptor, parts, count, offset, (off_t)0);
    disk.direct_count += is_direct && written > 0;
    return written;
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
    assert_int_equal(fragment_file_read(&disk.file, disk.extents, disk.extent_count, disk.read, bytes), AREG_OK);
    assert_memory_equal(disk.read, fragment, bytes);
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

static int set_up(void **state)
{
    (void)state;
    directory_make(disk.path);
    const int directory = open(disk.path, O_RDONLY | O_DIRECTORY);
    assert_int_equal(fragment_file_open(&disk.file, directory), AREG_OK);
    fragment_file_allow_direct(&disk.file, directory);
    if (disk.file.direct_descriptor < 0) /* on a file system without O_DIRECT, the choice is still tested */
        disk.file.direct_descriptor = dup(disk.file.descriptor);
    disk.direct_count = 0;
    disk.direct_errno = 0;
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
        WITH_FILE(a_read_never_returns_cached_blocks_that_a_direct_write_has_replaced),
        WITH_FILE(errors_of_direct_writes_are_reported_but_a_refusal_falls_back_to_the_cache),
        WITH_FILE(probes_vouch_only_for_fragments_that_the_disk_has_intact),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
