/* The small files of a data directory, the probe of its file system, and the disk space of the index, also of a huge
 * one. */
#include "bench.h"
#include "calls.h"

#include "core/base/time_units.h"
#include "core/os/clock.h"
#include "server/store/store_lmdb.h"
#include "server/store/store_lmdb_env.h"
#include "tests/unit/helpers.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define MIB (UINT64_C(1) << 20)
enum { ZFS_MAGIC = 0x2fc12fc1 };
#define BCACHEFS_MAGIC 0xca451a4eL

/* Global, like the calls. */
static struct site {
    char path[64];
    int directory;
    char why[STORE_WHY_BYTES];
    struct store *store;
    struct lmdb_store *lmdb;
} site;

/** -1: there is no such file. */
static off_t size_of(const char *name)
{
    struct stat status;
    return fstatat(site.directory, name, &status, 0) == 0 ? status.st_size : -1;
}

static void file_write(const char *name, const char *text)
{
    const int file = openat(site.directory, name, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    assert_int_equal(write(file, text, strlen(text)), strlen(text));
    close(file);
}

static enum areg_error try_open(void)
{
    const enum areg_error error = store_lmdb_open(&site.store, &(struct store_options){.path = site.path}, site.why);
    site.lmdb = (struct lmdb_store *)site.store;
    return error;
}

static void site_close(void)
{
    if (site.store)
        store_close(site.store);
    site.store = NULL;
}

static void expect_why(const char *end)
{
    assert_memory_equal(site.why, site.path, strlen(site.path));
    assert_string_equal(site.why + strlen(site.path), end);
}

/* ---------------------------------------------------------------- the directory */

static struct disk_traits probe(void)
{
    struct directory directory;
    assert_int_equal(directory_open(&directory, site.path, site.why), AREG_OK);
    const struct disk_traits traits = directory_probe(&directory);
    directory_close(&directory);
    calls_calm();
    return traits;
}

static void file_systems_that_copy_on_write_are_known_and_only_btrfs_can_be_told_to_stop(void **)
{
    static const long magics[] = {EXT4_SUPER_MAGIC, BTRFS_SUPER_MAGIC, ZFS_MAGIC, BCACHEFS_MAGIC, NILFS_SUPER_MAGIC};
    const int flags = FS_COMPR_FL | FS_NOATIME_FL;
    const bool cannot_reserve = probe().cannot_reserve;
    for (size_t i = 0; i < sizeof magics / sizeof *magics; i++) {
        calls_system = (struct calls_system){.magic = magics[i], .directory_flags = flags};
        assert_int_equal(directory_copies_on_write(site.directory), i >= 1);
        assert_int_equal(probe().cannot_reserve, i >= 2 || cannot_reserve);
        assert_int_equal(calls_system.directory_flags, i == 1 ? FS_NOCOW_FL | FS_NOATIME_FL : flags);
    }
    calls_system = (struct calls_system){.magic = BTRFS_SUPER_MAGIC, .directory_flags = flags};
    calls_fail("ioctl *", 0, ENOTTY);
    probe();
    assert_int_equal(calls_system.directory_flags, flags);
    probe();
    calls_record("ioctl *");
    probe();
    assert_string_equal(calls_recorded(), "ioctl directory");
}

static void on_a_full_disk_the_probe_keeps_the_result_of_the_last_start(void **)
{
    for (unsigned has_ballast = 0; has_ballast < 2; has_ballast++) {
        calls_fail_all("fallocate *", ENOSPC);
        assert_int_equal(probe().cannot_reserve, has_ballast);
        calls_fail_all("fallocate *", EOPNOTSUPP);
        assert_false(probe().cannot_reserve);
        calls_fail_all("fallocate *", CALL_DOES_NOTHING);
        assert_true(probe().cannot_reserve);
        file_write(BALLAST_NAME, "");
    }
}

static void the_probe_leaves_no_space_behind_and_bounds_the_unit(void **)
{
    struct stat before;
    struct stat after;
    file_write("lock", "123\n");
    assert_int_equal(fstatat(site.directory, "lock", &before, 0), 0);
    const uint32_t unit_count = probe().unit_count;
    assert_int_equal(fstatat(site.directory, "lock", &after, 0), 0);
    assert_true(after.st_size == before.st_size && after.st_blocks <= before.st_blocks);
    calls_fail("ftruncate lock", 1, EIO); /* as if the process were killed there */
    probe();
    assert_int_equal(probe().unit_count, unit_count);
    calls_system.unit_bytes = 4 * GIB;
    assert_int_equal(probe().unit_count, IDLE_RUN_BLOCKS_MAX);
}

static void the_lock_file_has_the_pid_alone_or_on_a_full_disk_none(void **)
{
    char pid[32];
    struct directory directory;
    struct directory second;
    assert_int_equal(directory_open(&directory, site.path, site.why), AREG_OK);
    file_write("lock", "123456789012\n");
    assert_int_equal(directory_sign(&directory, site.path, site.why), AREG_OK);
    assert_int_equal(size_of("lock"), snprintf(pid, sizeof pid, "%ld\n", (long)getpid()));
    calls_fail("pwrite *", 0, ENOSPC);
    assert_int_equal(directory_sign(&directory, site.path, site.why), AREG_OK);
    assert_int_equal(size_of("lock"), 0);
    calls_fail_all("pwrite *|ftruncate *", ENOSPC);
    assert_int_equal(directory_sign(&directory, site.path, site.why), AREG_EFULL);
    expect_why(": cannot write the lock file: No space left on device");
    assert_int_equal(directory_open(&second, site.path, site.why), AREG_EBUSY);
    expect_why(": in use by another process (pid 0)");
    directory_close(&second);
    directory_close(&directory);
}

static void an_index_that_cannot_be_opened_is_damaged_only_if_the_disk_says_so(void **)
{
    assert_int_equal(try_open(), AREG_OK);
    site_close();
    calls_fail("open data.mdb", 0, EIO);
    assert_int_equal(try_open(), AREG_ECORRUPT);
    expect_why(": the database data.mdb is damaged: the file cannot be read");
    calls_fail("open data.mdb", 0, EACCES);
    assert_int_equal(try_open(), AREG_EIO);
    expect_why(": cannot open the database: Permission denied");
    calls_fail("pread data.mdb", 0, EIO);
    assert_int_equal(try_open(), AREG_ECORRUPT);
    expect_why(": the database data.mdb is damaged: page 0 cannot be read: Input/output error");
    calls_fail("fstat data.mdb", 0, EIO);
    assert_int_equal(try_open(), AREG_ECORRUPT);
    expect_why(": the database data.mdb is damaged: the file cannot be read: Input/output error");
}

static void an_unfinished_index_is_made_anew_only_if_the_store_has_never_run(void **state)
{
    (void)state;
    file_write("data.mdb", "");
    calls_fail("ftruncate data.mdb", 0, EIO);
    assert_int_equal(try_open(), AREG_EIO);
    calls_fail("pread data.mdb", 0, EIO);
    assert_int_equal(try_open(), AREG_ECORRUPT);
    calls_fail("mdb_txn_commit", 1, EIO); /* The first one makes the tables. */
    assert_int_equal(try_open(), AREG_EIO);
    file_write("lock", "1");
    assert_int_equal(try_open(), AREG_ECORRUPT);
    expect_why(": the database data.mdb is damaged: the state of the store is missing");
    file_write("lock", "");
    assert_int_equal(try_open(), AREG_OK);
}

/* ---------------------------------------------------------------- the marker */

static void expect_marked(const struct guard *guard, const char *problem)
{
    char end[STORE_WHY_BYTES];
    snprintf(end, sizeof end,
             ": the database data.mdb is damaged: %s (found earlier, and noted in the file \"damaged\")", problem);
    assert_int_equal(guard_check_marker(guard, site.why), AREG_ECORRUPT);
    calls_calm();
    expect_why(end);
}

static void the_marker_is_durable_and_keeps_the_first_cause_as_far_as_it_is_printable(void **)
{
    struct guard guard;
    guard_init(&guard, site.directory, site.path);
    calls_fail("open damaged", 0, CALL_GETS_DESCRIPTOR_0);
    calls_record("write *|fsync *");
    guard_report(&guard, "the first ~cause");
    guard_report(&guard, "the second cause");
    assert_string_equal(calls_recorded(), "write damaged, write damaged, fsync damaged, fsync directory");
    calls_fail("open damaged", 0, CALL_GETS_DESCRIPTOR_0);
    expect_marked(&guard, "the first ~cause");
    calls_fail("open damaged", 0, EACCES);
    expect_marked(&guard, "the cause was not recorded");
    calls_fail("read damaged", 0, EIO);
    expect_marked(&guard, "the cause was not recorded");
    file_write("damaged", "cut\177here");
    expect_marked(&guard, "cut");
    assert_true(guard_remove_marker(site.directory) && guard_remove_marker(site.directory));
    assert_int_equal(guard_check_marker(&guard, site.why), AREG_OK);
    calls_fail("write damaged", 0, ENOSPC);
    guard_report(&guard, "a cause");
    expect_marked(&guard, "the cause was not recorded");
}

static void a_long_cause_is_cut_to_fit_the_sentence(void **)
{
    struct guard guard;
    char cause[2 * STORE_WHY_BYTES] = {0};
    guard_init(&guard, site.directory, site.path);
    guard_report(&guard, memset(cause, 'x', sizeof cause - 1));
    assert_int_equal(guard_check_marker(&guard, site.why), AREG_ECORRUPT);
    assert_int_equal(strlen(site.why), STORE_WHY_BYTES - 1);
}

/* ---------------------------------------------------------------- the ballast */

static off_t ballast_with(uint64_t free_bytes)
{
    calls_system.free_bytes = free_bytes;
    ballast_adjust(site.directory);
    calls_calm();
    return size_of(BALLAST_NAME);
}

static void the_ballast_is_filled_from_16_mib_of_free_space_on_and_emptied_below_2_mib(void **)
{
    assert_int_equal(ballast_with(1), -1);
    assert_int_equal(ballast_with(16 * MIB - 1), -1);
    calls_fail("fstatvfs *", 0, EIO);
    assert_int_equal(ballast_with(16 * MIB), -1);
    calls_fail("open *", 0, EIO);
    assert_int_equal(ballast_with(16 * MIB), -1);
    static const char *const calls[] = {"fstat *", "getrandom", "write *"};
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        calls_fail(calls[i], 0, EIO);
        assert_int_equal(ballast_with(16 * MIB), 0);
    }
    calls_fail("open *", 0, CALL_GETS_DESCRIPTOR_0);
    assert_int_equal(ballast_with(16 * MIB), BALLAST_BYTES);
    assert_int_equal(ballast_with(2 * MIB), BALLAST_BYTES);
    calls_fail_all("fstatvfs *", EIO);
    assert_int_equal(ballast_with(1), BALLAST_BYTES);
    calls_system.free_bytes = 4 * GIB;
    ballast_release(site.directory);
    assert_int_equal(size_of(BALLAST_NAME), BALLAST_BYTES);
    calls_fail("open *", 0, CALL_GETS_DESCRIPTOR_0);
    assert_int_equal(ballast_with(2 * MIB - 1), 0);
    calls_record("ftruncate *"); /* On a full disk, each write transaction comes here. */
    ballast_release(site.directory);
    assert_string_equal(calls_recorded(), "");
}

/* ---------------------------------------------------------------- LMDB's environment */

static void the_map_is_halved_while_the_system_refuses_it_down_to_1_gib(void **)
{
    static const int codes[] = {ENOMEM, EINVAL, EOVERFLOW};
    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++) {
        calls_fail("mdb_env_open", 0, codes[i]);
        assert_int_equal(try_open(), AREG_OK);
        assert_in_range(site.lmdb->map_bytes, GIB, 4096 * GIB);
        site_close();
        calls_calm();
    }
    calls_fail_all("mdb_env_open", ENOMEM);
    calls_record("mdb_env_open");
    assert_int_equal(try_open(), AREG_ENOMEM);
    assert_int_equal(strlen(calls_recorded()), 14 * strlen("mdb_env_open, ") - 2);
}

static void the_codes_of_lmdb_keep_their_meaning(void **)
{
    static const int damages[] = {MDB_CORRUPTED,   MDB_PAGE_NOTFOUND, MDB_INVALID,
                                  MDB_CURSOR_FULL, MDB_PAGE_FULL,     MDB_INCOMPATIBLE};
    for (size_t i = 0; i < sizeof damages / sizeof *damages; i++)
        assert_int_equal(env_error_of(damages[i]), AREG_ECORRUPT);
    assert_int_equal(env_error_of(MDB_TXN_FULL), AREG_EFULL);
    assert_int_equal(env_error_of(MDB_VERSION_MISMATCH), AREG_EVERSION);
    assert_int_equal(env_error_of(MDB_READERS_FULL), AREG_EBUSY);
    assert_int_equal(env_error_of(MDB_PANIC), AREG_EIO);
}

static void the_stand_in_for_the_lock_file_is_removed_and_is_dispensable(void **)
{
    static const char *const calls[] = {"", "open lock.mdb", "fallocate lock.mdb", "symlinkat *"};
    if (access("/dev/shm", W_OK) != 0)
        skip();
    calls_system.magic = BTRFS_SUPER_MAGIC;
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        calls_fail(calls[i], 0, ENOSPC);
        calls_record("unlinkat *.mdb|rmdir");
        assert_int_equal(try_open(), AREG_OK);
        assert_string_equal(calls_recorded(), "unlinkat lock.mdb, unlinkat data.mdb, rmdir");
        site_close();
        calls_calm();
        assert_int_equal(unlinkat(site.directory, "lock.mdb", 0) == 0, i > 0);
    }
    for (unsigned n = 1; n <= 2; n++) {
        calls_fail("open directory|open lock.mdb", n, CALL_GETS_DESCRIPTOR_0);
        assert_int_equal(try_open(), AREG_OK);
        assert_int_equal(size_of("lock.mdb"), -1);
        site_close();
        calls_calm();
    }
    calls_fail("open directory", 1, EMFILE);
    assert_int_equal(try_open(), AREG_OK);
    assert_true(size_of("lock.mdb") > 0);
}

static void space_is_taken_by_flushed_zeroes_if_there_is_no_fallocate_also_beyond_4_gib(void **)
{
    enum { BYTES = (64 << 10) + 1 };
    assert_int_equal(try_open(), AREG_OK);
    MDB_env *const env = site.lmdb->env;
    assert_true(env_allocate(env, 5 * GIB, BYTES) && size_of("data.mdb") == 5 * GIB + BYTES);
    assert_true(env_truncate(env, 6 * GIB) && size_of("data.mdb") == 5 * GIB + BYTES);
    for (unsigned i = 0; i < 2; i++) {
        assert_true(env_truncate(env, 4 * GIB) && size_of("data.mdb") == 4 * GIB);
        calls_fail_all("fallocate *", i ? ENOSYS : EOPNOTSUPP);
        calls_fail("pwrite *", 0, i ? EINTR : CALL_IS_CUT_SHORT);
        calls_record("pwrite *|fsync *");
        assert_true(env_allocate(env, 4 * GIB, BYTES) && size_of("data.mdb") == 4 * GIB + BYTES);
        assert_string_equal(calls_recorded(), i ? "pwrite data.mdb, pwrite data.mdb, pwrite data.mdb, fsync data.mdb"
                                                : "pwrite data.mdb, pwrite data.mdb, fsync data.mdb");
        assert_true(!env_disk_is_full(env, 1) && size_of("data.mdb") == 4 * GIB + BYTES + 1);
        calls_fail(i ? "pwrite *" : "fsync *", 0, ENOSPC);
        assert_true(env_disk_is_full(env, 1));
        calls_calm();
    }
    static const char *const calls[] = {"mdb_env_get_fd", "fstat *", "ftruncate *"};
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        calls_fail_all(calls[i], EIO);
        assert_false(env_truncate(env, 4 * GIB));
        assert_int_equal(env_allocate(env, 4 * GIB, 1), i > 0);
        calls_fail_all("fallocate *", ENOSPC);
        assert_int_equal(env_disk_is_full(env, 1), i == 2);
        calls_calm();
    }
}

/* By the wall clock, each of their deadlines would have passed, and the waiting thread would spin. */
static void the_waits_of_a_store_follow_the_monotonic_clock(void **)
{
    assert_int_equal(try_open(), AREG_OK);
    pthread_cond_t *const events[] = {&site.lmdb->wake, &site.lmdb->progress};
    pthread_mutex_lock(&site.lmdb->writer_lock);
    for (size_t i = 0; i < 2; i++) {
        const uint64_t until_ns = clock_now_ns() + SECOND / 1000;
        const struct timespec until = {(time_t)(until_ns / SECOND), (long)(until_ns % SECOND)};
        while (pthread_cond_timedwait(events[i], &site.lmdb->writer_lock, &until) == 0)
            continue;
        assert_true(clock_now_ns() >= until_ns);
    }
    pthread_mutex_unlock(&site.lmdb->writer_lock);
}

static void register_change(const struct stored_register *now)
{
    struct store_txn *txn;
    const struct slice key = slice_borrow("rotten", 6);
    assert_int_equal(store_begin(site.store, STORE_WRITE, &txn), AREG_OK);
    assert_int_equal(now ? store_register_put(txn, 1, key, now) : store_register_delete(txn, 1, key), AREG_OK);
    bench_commit(txn);
    assert_int_equal(store_checkpoint(site.store), AREG_OK);
}

static void rot_and_delete(void)
{
    static uint8_t image[1 << 18];
    const int file = openat(site.directory, "data.mdb", O_RDWR);
    const uint8_t *const end = image + pread(file, image, sizeof image, 0);
    for (uint8_t *at = image; (at = memmem(at, (size_t)(end - at), "rotten", 6)) != NULL; at++)
        assert_int_equal(pwrite(file, &(uint8_t){at[6] ^ 1}, 1, at + 6 - image), 1);
    close(file);
    register_change(NULL);
}

static void a_check_that_began_before_a_corrupt_record_was_deleted_leaves_the_sums_void(void **)
{
    static const struct stored_register empty = {.trimmed = {1, 1}};
    assert_int_equal(try_open(), AREG_OK);
    register_change(&empty);
    calls_interrupt("mdb_txn_abort", rot_and_delete);
    assert_int_equal(store_index_verify(site.store), AREG_OK);
    assert_true(site.lmdb->void_commit != 0);
    for (unsigned i = 0; i < 2; i++) {
        register_change(i ? NULL : &empty);
        assert_int_equal(store_index_verify(site.store), AREG_OK);
    }
}

/* ---------------------------------------------------------------- the file of fragments */

enum { RUN_BLOCKS = HEADROOM_BYTES / BLOCK_BYTES };

static struct fragment_file *fragments_open(bool cannot_reserve)
{
    static struct fragment_file file;
    const struct disk_traits traits = {.unit_count = 1, .cannot_reserve = cannot_reserve};
    assert_int_equal(fragment_file_open(&file, site.directory, traits), AREG_OK);
    return &file;
}

/** Claim blocks of the sparse file, and free them. */
static void blocks_leave(struct fragment_file *file, struct extent extent)
{
    assert_int_equal(fragment_file_claim(file, extent), AREG_OK);
    assert_int_equal(fragment_file_drop(file, &extent, 1, 1), AREG_OK);
    fragment_file_end(file, true);
    fragment_file_begin(file, 1);
}

static void blocks_return(struct fragment_file *file)
{
    static uint64_t now_ns;
    for (unsigned i = 0; i < 2; i++) {
        if (fragment_file_reclaim_begin(file, now_ns += BLOCK_IDLE_NS)) {
            fragment_file_reclaim(file);
            fragment_file_reclaim_end(file);
        }
    }
    calls_calm();
}

static void the_end_is_cut_off_only_if_the_new_headroom_is_there_or_cannot_exist(void **)
{
    static const struct {
        const char *call;
        unsigned skipped_count; /* the punch */
        int code;
        bool cannot_reserve;
        off_t bytes;
    } cases[] = {{"", 0, 0, false, HEADROOM_BYTES},
                 {"", 0, 0, true, -1},
                 {"fallocate *", 1, EOPNOTSUPP, false, 0},
                 {"fallocate *", 1, ENOSPC, false, -1},
                 {"ftruncate *", 0, EIO, false, -1}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct fragment_file *const file = fragments_open(cases[i].cannot_reserve);
        assert_int_equal(ftruncate(file->descriptor, 3 * (off_t)HEADROOM_BYTES), 0);
        blocks_leave(file, (struct extent){0, RUN_BLOCKS - (cases[i].cannot_reserve ? 1 : 0)});
        fragment_file_keep_headroom(file);
        calls_fail(cases[i].call, cases[i].skipped_count, cases[i].code);
        blocks_return(file);
        assert_int_equal(size_of("fragments"), cases[i].bytes < 0 ? 3 * (off_t)HEADROOM_BYTES : cases[i].bytes);
        assert_int_equal(file->blocks.end == 0, cases[i].bytes >= 0);
        assert_int_equal(fragment_file_usage(file).headroom_bytes, i == 1 || i == 2 ? 0 : HEADROOM_BYTES);
        fragment_file_close(file);
        assert_int_equal(unlinkat(site.directory, "fragments", 0), 0);
    }
}

static void without_reservations_spare_blocks_stand_in_for_the_headroom(void **)
{
    struct fragment_file *const file = fragments_open(true);
    blocks_leave(file, (struct extent){0, 2 * RUN_BLOCKS});
    blocks_return(file);
    assert_int_equal(size_of("fragments"), HEADROOM_BYTES);
    assert_int_equal(fragment_file_usage(file).file_bytes, HEADROOM_BYTES);
    assert_int_equal(fragment_file_usage(file).headroom_bytes, 0);
    fragment_file_close(file);
}

static void the_headroom_is_renewed_when_a_quarter_is_used_and_a_part_of_it_counts(void **)
{
    struct fragment_file *const file = fragments_open(false);
    assert_int_equal(fallocate(file->descriptor, FALLOC_FL_KEEP_SIZE, 0, MIB), 0);
    calls_fail_all("fallocate *|fstat *", ENOSPC);
    fragment_file_keep_headroom(file);
    calls_calm();
    assert_int_equal(fragment_file_usage(file).headroom_bytes, 0);
    calls_fail("fallocate *", 0, ENOSPC);
    fragment_file_keep_headroom(file);
    assert_in_range(fragment_file_usage(file).headroom_bytes, probe().cannot_reserve ? 0 : MIB, 2 * MIB);
    fragment_file_keep_headroom(file);
    assert_int_equal(fragment_file_claim(file, (struct extent){0, RUN_BLOCKS / 4}), AREG_OK);
    fragment_file_keep_headroom(file);
    assert_int_equal(fragment_file_usage(file).headroom_bytes, 3 * MIB);
    assert_int_equal(fragment_file_claim(file, (struct extent){RUN_BLOCKS / 4, 1}), AREG_OK);
    fragment_file_keep_headroom(file);
    assert_int_equal(fragment_file_usage(file).headroom_bytes, HEADROOM_BYTES);
    fragment_file_close(file);
}

static void a_file_system_that_cannot_show_holes_is_taken_to_have_none(void **)
{
    file_write("fragments", "x");
    const int descriptor = openat(site.directory, "fragments", O_WRONLY);
    assert_int_equal(ftruncate(descriptor, 5 * GIB + 1), 0);
    close(descriptor);
    for (unsigned n = 0; n < 2; n++) {
        errno = ENXIO; /* It means nothing after a call that has worked. */
        calls_fail("lseek *", n, EINVAL);
        struct fragment_file *const file = fragments_open(false);
        calls_calm();
        assert_int_equal(fragment_file_usage(file).file_bytes, 5 * GIB + BLOCK_BYTES);
        fragment_file_close(file);
    }
}

static void a_write_of_scattered_blocks_that_fails_anywhere_frees_them_all(void **)
{
    static const uint8_t bytes[2 * BLOCK_BYTES];
    static const struct {
        const char *call;
        unsigned skipped_count;
        int code;
        enum areg_error error;
    } cases[] = {{"realloc", 0, ENOMEM, AREG_ENOMEM},
                 {"realloc", 1, ENOMEM, AREG_ENOMEM},
                 {"pwritev *", 0, EIO, AREG_EIO},
                 {"pwritev *", 1, ENOSPC, AREG_EFULL},
                 {"pwritev *", 0, CALL_DOES_NOTHING, AREG_EIO}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct extent extents[EXTENT_COUNT_MAX];
        uint32_t count;
        struct fragment_file *const file = fragments_open(false);
        const bool is_scattered = cases[i].code != ENOMEM;
        if (is_scattered) {
            blocks_leave(file, (struct extent){0, 4});
            for (uint64_t block = 1; block < 4; block += 2)
                assert_int_equal(fragment_file_claim(file, (struct extent){block, 1}), AREG_OK);
        }
        calls_fail(cases[i].call, cases[i].skipped_count, cases[i].code);
        errno = EINTR;
        assert_int_equal(fragment_file_write(file, slice_borrow(bytes, sizeof bytes), extents, &count), cases[i].error);
        calls_calm();
        assert_int_equal(fragment_file_usage(file).used_bytes, is_scattered ? sizeof bytes : 0);
        calls_record("fsync *");
        assert_int_equal(fragment_file_flush(file), AREG_OK);
        assert_string_equal(calls_recorded(), "");
        fragment_file_close(file);
    }
}

/* ---------------------------------------------------------------- space */

static struct usage usage_now(enum store_mode mode)
{
    struct usage usage;
    struct store_txn *txn;
    assert_int_equal(store_begin(site.store, mode, &txn), AREG_OK);
    assert_int_equal(lmdb_usage(txn, &usage), AREG_OK);
    store_abort(txn);
    return usage;
}

static void a_writer_renews_the_headroom_of_the_fragments(void **)
{
    assert_int_equal(try_open(), AREG_OK);
    assert_int_equal(usage_now(STORE_WRITE).block_headroom_bytes,
                     site.lmdb->traits.cannot_reserve ? 0 : HEADROOM_BYTES);
}

static void the_figures_of_a_huge_store_add_up(void **)
{
    assert_int_equal(try_open(), AREG_OK);
    struct lmdb_store *const store = site.lmdb;
    store->pages_bytes = 10 * GIB;
    store->pages_end_bytes = 20 * GIB;
    store->allocated_bytes = 25 * GIB;
    store->pending_bytes = 5 * (int64_t)GIB;
    store->map_bytes = 1000 * GIB;
    store->fragments.used_count = 40 * GIB / BLOCK_BYTES;
    store->fragments.file_count = 80 * GIB / BLOCK_BYTES;
    store->fragments.allocated_bytes = 86 * GIB;
    store->roomy_until_ns = 0;
    calls_system.free_bytes = 100 * GIB;
    struct usage expected = {.used_bytes = 55 * GIB,
                             .index_bytes = 15 * GIB,
                             .file_bytes = 100 * GIB,
                             .reusable_bytes = 35 * GIB,
                             .free_page_bytes = 5 * GIB,
                             .disk_free_bytes = 100 * GIB,
                             .growth_bytes = 980 * GIB - HEADROOM_BYTES,
                             .spare_page_bytes = 10 * GIB,
                             .free_block_bytes = 40 * GIB,
                             .scattered_bytes = 10 * GIB,
                             .block_headroom_bytes = 6 * GIB};
    struct usage usage = usage_now(STORE_READ);
    assert_memory_equal(&usage, &expected, sizeof usage);

    store->pending_bytes = 21 * (int64_t)GIB; /* The log's records will need more than the index has allocated. */
    usage = usage_now(STORE_READ);
    assert_true(usage.file_bytes == 111 * GIB && usage.disk_free_bytes == 94 * GIB && usage.spare_page_bytes == 0);
    store->pending_bytes = -11 * (int64_t)GIB; /* It is only an estimate. */
    assert_int_equal(usage_now(STORE_READ).index_bytes, 0);
}

static void a_disk_is_asked_in_each_transaction_unless_it_is_far_from_full(void **)
{
    struct store_txn *txn;
    struct usage usage;
    assert_int_equal(try_open(), AREG_OK);
    store_set_quota(site.store, 0, 4 * GIB);
    for (uint64_t free_bytes = 5 * GIB - 1; free_bytes <= 5 * GIB; free_bytes++) {
        calls_system.free_bytes = free_bytes;
        assert_int_equal(usage_now(STORE_WRITE).disk_free_bytes, free_bytes);
        assert_int_equal(site.lmdb->roomy_until_ns, 0); /* after an abort */
        const struct usage asked = usage_now(STORE_READ);
        assert_true(site.lmdb->roomy_until_ns > 0);
        site.lmdb->roomy_until_ns = UINT64_MAX;
        calls_system.free_bytes = MIB;
        usage = usage_now(STORE_READ);
        assert_int_equal(usage.disk_free_bytes, free_bytes == 5 * GIB ? free_bytes : MIB);
        assert_int_equal(usage.growth_bytes, asked.growth_bytes);
    }
    site.lmdb->roomy_until_ns = 1;
    assert_int_equal(store_begin(site.store, STORE_READ, &txn), AREG_OK);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(lmdb_usage(txn, &usage), AREG_OK);
        assert_int_equal(usage.disk_free_bytes, MIB);
        calls_system.has_no_size = true;
    }
    store_abort(txn);
    assert_true(usage_now(STORE_READ).disk_free_bytes > MIB * GIB);
}

static void the_estimate_of_a_record_follows_the_layout_of_a_page(void **)
{
    static const struct lmdb_store store = {.page_bytes = 4096};
    static const int64_t cases[][2] = {{0, 20}, {2026, 2914}, {2027, 31 + 4096}, {4080, 31 + 4096}, {4081, 31 + 8192}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct slice record = {.bytes = (size_t)cases[i][0]};
        assert_int_equal(lmdb_record_bytes(&store, slice_borrow("four", 4), record), cases[i][1]);
    }
}

static void the_writer_counts_the_growth_of_what_it_commits_and_not_of_what_it_aborts(void **)
{
    static const struct {
        size_t value_bytes;
        bool is_committed;
        uint64_t grown_count;
        uint64_t grown_bytes;
        int64_t pending_bytes;
    } steps[] = {{59, true, 1, 100, 100},
                 {199, false, 1, 100, 100},
                 {59, true, 1, 100, 100},
                 {129, true, 2, 200, 200},
                 {59, true, 2, 200, 100}};
    assert_int_equal(try_open(), AREG_OK);
    const struct generation *const active = site.lmdb->layers[LAYER_ACTIVE];
    site.lmdb->pending_bytes = 0;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        uint8_t *room;
        struct store_txn *txn;
        assert_int_equal(store_begin(site.store, STORE_WRITE, &txn), AREG_OK);
        assert_int_equal(LMDB_BACKEND.put(txn, TABLE_REGISTERS, slice_borrow("a", 1), steps[i].value_bytes, &room),
                         AREG_OK);
        memset(room, 0, steps[i].value_bytes);
        if (steps[i].is_committed)
            bench_commit(txn);
        else
            store_abort(txn);
        assert_true(active->grown_count == steps[i].grown_count && active->grown_bytes == steps[i].grown_bytes);
        assert_int_equal(usage_now(STORE_WRITE).index_bytes, site.lmdb->pages_bytes + (uint64_t)steps[i].pending_bytes);
    }
}

/** What is allocated behind 5 GiB of full pages, if the memtable may add so much. */
static uint64_t excess_for(uint64_t growth_bytes)
{
    site.lmdb->layers[LAYER_ACTIVE]->grown_count = growth_bytes / site.lmdb->page_bytes;
    lmdb_keep_headroom(site.lmdb);
    calls_calm();
    assert_int_equal(size_of("data.mdb"), site.lmdb->allocated_bytes);
    return site.lmdb->allocated_bytes - 5 * GIB;
}

static void the_headroom_of_a_huge_index_follows_the_memtable_in_large_steps(void **)
{
    assert_int_equal(try_open(), AREG_OK);
    site.lmdb->traits.cannot_reserve = false;
    site.lmdb->pages_bytes = site.lmdb->pages_end_bytes = 5 * GIB;
    assert_int_equal(excess_for(0), 4 * MIB);
    assert_int_equal(excess_for(2 * MIB), 4 * MIB);
    assert_true(env_allocate(site.lmdb->env, 6 * GIB, 1)); /* by an earlier process */
    calls_fail("fallocate *", 0, ENOSPC);
    assert_int_equal(excess_for(5 * MIB), 4 * MIB);
    calls_fail("fallocate *", 0, ENOSPC);
    assert_int_equal(excess_for(4 * GIB), 4 * MIB);
    assert_int_equal(excess_for(5 * MIB), 9 * MIB);
    assert_int_equal(excess_for(MIB), 9 * MIB);
    calls_fail("ftruncate *", 0, EIO);
    assert_int_equal(excess_for(0), 9 * MIB);
    assert_int_equal(excess_for(0), 4 * MIB);
    site.lmdb->traits.cannot_reserve = true;
    assert_int_equal(excess_for(5 * MIB), 4 * MIB);
}

/* ---------------------------------------------------------------- main */

static int set_up(void **)
{
    site = (struct site){0};
    calls_reset();
    directory_make(site.path);
    site.directory = open(site.path, O_RDONLY | O_DIRECTORY);
    return 0;
}

static int tear_down(void **)
{
    calls_calm();
    calls_fail_all("fallocate *", ENOSPC); /* for the figures that cases have made up */
    site_close();
    calls_calm();
    close(site.directory);
    directory_remove(site.path);
    return calls_open_count();
}

#define CASE(claim) cmocka_unit_test_setup_teardown(claim, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(file_systems_that_copy_on_write_are_known_and_only_btrfs_can_be_told_to_stop),
        CASE(on_a_full_disk_the_probe_keeps_the_result_of_the_last_start),
        CASE(the_probe_leaves_no_space_behind_and_bounds_the_unit),
        CASE(the_lock_file_has_the_pid_alone_or_on_a_full_disk_none),
        CASE(an_index_that_cannot_be_opened_is_damaged_only_if_the_disk_says_so),
        CASE(an_unfinished_index_is_made_anew_only_if_the_store_has_never_run),
        CASE(the_marker_is_durable_and_keeps_the_first_cause_as_far_as_it_is_printable),
        CASE(a_long_cause_is_cut_to_fit_the_sentence),
        CASE(the_ballast_is_filled_from_16_mib_of_free_space_on_and_emptied_below_2_mib),
        CASE(the_map_is_halved_while_the_system_refuses_it_down_to_1_gib),
        CASE(the_codes_of_lmdb_keep_their_meaning),
        CASE(the_stand_in_for_the_lock_file_is_removed_and_is_dispensable),
        CASE(space_is_taken_by_flushed_zeroes_if_there_is_no_fallocate_also_beyond_4_gib),
        CASE(the_waits_of_a_store_follow_the_monotonic_clock),
        CASE(a_check_that_began_before_a_corrupt_record_was_deleted_leaves_the_sums_void),
        CASE(the_end_is_cut_off_only_if_the_new_headroom_is_there_or_cannot_exist),
        CASE(without_reservations_spare_blocks_stand_in_for_the_headroom),
        CASE(the_headroom_is_renewed_when_a_quarter_is_used_and_a_part_of_it_counts),
        CASE(a_file_system_that_cannot_show_holes_is_taken_to_have_none),
        CASE(a_write_of_scattered_blocks_that_fails_anywhere_frees_them_all),
        CASE(a_writer_renews_the_headroom_of_the_fragments),
        CASE(the_figures_of_a_huge_store_add_up),
        CASE(a_disk_is_asked_in_each_transaction_unless_it_is_far_from_full),
        CASE(the_estimate_of_a_record_follows_the_layout_of_a_page),
        CASE(the_writer_counts_the_growth_of_what_it_commits_and_not_of_what_it_aborts),
        CASE(the_headroom_of_a_huge_index_follows_the_memtable_in_large_steps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
