/*
 * Each system call, call of LMDB and allocation of the store fails in turn. The error is reported, unless the call is
 * known to be dispensable; nothing stays open, nothing is lost, and a retry works.
 */
#include "bench.h"
#include "calls.h"

#include "codec/checksum.h"
#include "server/store/store_lmdb.h"
#include "server/store/store_lmdb_mirror.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { KEY_COUNT = 3, LARGE_BYTES = 5000 };

/* Global, like the calls. */
static struct site {
    char path[64];
    struct store *store; /* NULL while it is closed */
    char why[STORE_WHY_BYTES];
    uint64_t z; /* of the last commit */
} site;

/* ---------------------------------------------------------------- the store */

static enum areg_error try_open(void)
{
    return store_lmdb_open(&site.store, &(struct store_options){.path = site.path, .sync = true}, site.why);
}

static void site_open(void)
{
    if (try_open() != AREG_OK)
        fail_msg("%s", site.why);
}

static void site_close(void)
{
    if (site.store)
        store_close(site.store);
    site.store = NULL;
    assert_int_equal(calls_open_count(), 0);
}

/** Close the store without its last checkpoint. */
static void site_kill(void)
{
    calls_fail_all("pwrite*|mdb_txn_begin", EIO);
    site_close();
    calls_calm();
}

/** With each commit, another register is deleted, and of the other two one is small and one is large. */
static uint32_t fragment_bytes_of(uint8_t key, uint64_t z)
{
    return (uint32_t[KEY_COUNT]){0, 100, LARGE_BYTES}[(key + z) % KEY_COUNT];
}

static enum areg_error write_next(void)
{
    static uint8_t bytes[LARGE_BYTES];
    const uint64_t z = site.z + 1;
    struct store_txn *txn = NULL;
    enum areg_error error = store_begin(site.store, STORE_WRITE, &txn);
    for (uint8_t key = 0; key < KEY_COUNT && error == AREG_OK; key++) {
        const struct slice payload = slice_borrow(memset(bytes, (int)z, sizeof bytes), fragment_bytes_of(key, z));
        const struct entry entry = {
            .tag = {z, 1}, .value_bytes = (uint32_t)payload.bytes, .fragment_checksum = checksum_fragment(payload)};
        const struct stored_register now = {
            .entry_count = 1,
            .entries = {{.entry = entry, .fragment_bytes = (uint32_t)payload.bytes, .payload = payload}}};
        error = payload.bytes ? store_register_put(txn, 1, slice_borrow(&key, 1), &now)
                              : store_register_delete(txn, 1, slice_borrow(&key, 1));
    }
    if (error == AREG_OK)
        error = store_meta_put(txn, "z", slice_borrow(&z, sizeof z));
    if (error) {
        store_abort(txn);
        return error;
    }
    error = store_commit(txn);
    site.z += error == AREG_OK;
    return error;
}

struct reading {
    struct store_txn *txn;
    unsigned count;
    enum areg_error error;
};

static bool read_one(struct slice key, const struct stored_register *found, void *arg)
{
    struct reading *const reading = arg;
    struct slice fragment = {0};
    assert_int_equal(found->entries[0].entry.tag.z, site.z);
    assert_int_equal(found->entries[0].fragment_bytes, fragment_bytes_of(key.at[0], site.z));
    reading->count++;
    reading->error = store_fragment_get(reading->txn, &found->entries[0], &fragment);
    slice_unref(&fragment);
    if (reading->error == AREG_OK)
        reading->error = store_fragment_verify(reading->txn, &found->entries[0]);
    return reading->error == AREG_OK;
}

/** Either an error, or exactly the last commit. */
static enum areg_error read_all(void)
{
    struct reading reading = {0};
    struct slice value;
    enum areg_error error = store_begin(site.store, STORE_READ, &reading.txn);
    if (error == AREG_OK)
        error = store_meta_get(reading.txn, "z", &value);
    if (error == AREG_OK) {
        assert_true(slice_equal(value, slice_borrow(&site.z, sizeof site.z)));
        error = store_register_scan(reading.txn, 1, (struct slice){0}, (struct slice){0}, read_one, &reading);
    }
    store_abort(reading.txn);
    error = error ? error : reading.error;
    assert_true(error || reading.count == KEY_COUNT - 1);
    return error;
}

static void expect_working(void)
{
    assert_int_equal(read_all(), AREG_OK);
    assert_int_equal(write_next(), AREG_OK);
    assert_int_equal(store_index_verify(site.store), AREG_OK);
    assert_int_equal(read_all(), AREG_OK);
    struct store_txn *txn;
    assert_int_equal(store_begin(site.store, STORE_READ, &txn), AREG_OK);
    store_check_invariants(txn);
    store_abort(txn);
}

static void populate(void)
{
    site_open();
    assert_int_equal(write_next(), AREG_OK);
    assert_int_equal(store_checkpoint(site.store), AREG_OK);
}

/* ---------------------------------------------------------------- outcomes */

#define ALLOCATIONS "malloc|calloc|realloc|aligned_alloc"

/** The first row that matches a failed call gives the possible results. */
struct outcome {
    const char *calls;
    enum areg_error error;
    bool may_succeed;
};

static void expect_outcome(const struct outcome *outcomes, const char *call, enum areg_error error)
{
    while (!call_matches(call, outcomes->calls))
        outcomes++;
    if (error != outcomes->error && (error != AREG_OK || !outcomes->may_succeed))
        fail_msg("after a failure of %s: %s (%s)", call, error_name(error), site.why);
}

/* Probes, headroom and O_DIRECT are dispensable. */
static const struct outcome OPENING[] = {
    {"open * direct|fstatfs *|fstatvfs *|fallocate *|lseek *|fstat lock|unlinkat ballast|faccessat *", AREG_OK, true},
    {"mdb_env_get_fd|ftruncate data.mdb", AREG_OK, true},
    {"pread fragments*", AREG_OK, true}, /* The scrub will check all fragments. */
    {"ftruncate lock", AREG_EIO, true},
    {"fstat data.mdb", AREG_ECORRUPT, true},
    {"open data.mdb|pread data.mdb", AREG_ECORRUPT, false},
    {"aligned_alloc", AREG_ENOMEM, true},
    {ALLOCATIONS, AREG_ENOMEM, false},
    {"*", AREG_EIO, false},
};

/** Open the store with its n-th call failing. False if it makes fewer calls. */
static bool open_with_failure(const char *pattern, unsigned n, int code, const struct outcome *outcomes)
{
    calls_fail(pattern, n, code);
    const enum areg_error error = try_open();
    const char *const call = calls_calm();
    if (!call) {
        assert_int_equal(error, AREG_OK);
        assert_true(n > 3);
        return false;
    }
    expect_outcome(outcomes, call, error);
    if (error) {
        assert_null(site.store);
        assert_int_equal(calls_open_count(), 0);
        if (strncmp(site.why, site.path, strlen(site.path)) != 0 || strlen(site.why) < strlen(site.path) + 10)
            fail_msg("after a failure of %s: \"%s\"", call, site.why);
    }
    return true;
}

/* ---------------------------------------------------------------- starts */

static void any_call_of_the_first_start_may_fail(void **)
{
    for (unsigned n = 0; open_with_failure("*", n, EIO, OPENING); n++) {
        if (!site.store)
            site_open();
        assert_false(store_was_upgraded(site.store));
        assert_int_equal(write_next(), AREG_OK);
        assert_int_equal(read_all(), AREG_OK);
        site_kill();
        directory_remove(site.path);
        directory_make(site.path);
    }
}

/** The index, and each of two generations of the log, have one commit. */
static void leave_two_generations(void)
{
    populate();
    assert_int_equal(write_next(), AREG_OK);
    calls_fail_all("mdb_txn_commit", ENOMEM);
    assert_int_equal(store_checkpoint(site.store), AREG_ENOMEM);
    assert_int_equal(write_next(), AREG_OK);
    site_kill();
}

/* Unlike EIO, a lack of memory says nothing about the files, so it must never pass for a torn commit. */
static void any_call_of_a_replay_may_lack_memory(void **)
{
    static const struct outcome outcomes[] = {
        {"open * direct|fstatfs *|fstatvfs *|fallocate *|lseek *|fstat lock|unlinkat ballast|faccessat *", AREG_OK,
         true},
        {"mdb_env_get_fd|ftruncate data.mdb|pread fragments*|aligned_alloc", AREG_OK, true},
        {"mdb_env_create|mdb_env_set_mapsize|mdb_env_open", AREG_OK, true}, /* with a smaller map */
        {"open directory|open lock|flock lock", AREG_EIO, false},
        {"ftruncate lock|mdb_get|fstat data.mdb", AREG_ENOMEM, true},
        {"*", AREG_ENOMEM, false},
    };
    leave_two_generations();
    for (unsigned n = 0; open_with_failure("*", n, ENOMEM, outcomes); n++) {
        if (site.store)
            assert_int_equal(read_all(), AREG_OK);
        site_kill();
    }
    assert_true(store_fragments_match(site.store));
    expect_working();
}

static void any_file_may_get_descriptor_0(void **)
{
    static const struct outcome outcomes[] = {{"*", AREG_OK, true}};
    leave_two_generations();
    for (unsigned n = 0; open_with_failure("open *", n, CALL_GETS_DESCRIPTOR_0, outcomes); n++) {
        calls_record("pwrite wal.?|pread fragments*");
        assert_int_equal(write_next(), AREG_OK);
        assert_int_equal(read_all(), AREG_OK);
        assert_string_equal(calls_recorded(), "pread fragments, pread fragments direct");
        site_close();
    }
}

/** Make the state that of format 1, which is a prefix of the present one. */
static void downgrade(void)
{
    uint8_t key = HOST_KEY_STATE;
    uint8_t record[RECORD_SEAL_BYTES + 4 + 8 + 4 + 3 * 8];
    MDB_env *env;
    MDB_txn *txn;
    MDB_dbi table;
    MDB_val value;
    assert_int_equal(mdb_env_create(&env), 0);
    assert_int_equal(mdb_env_set_mapsize(env, 64 << 20), 0);
    assert_int_equal(mdb_env_open(env, site.path, 0, 0600), 0);
    assert_int_equal(mdb_txn_begin(env, NULL, 0, &txn), 0);
    assert_int_equal(mdb_dbi_open(txn, NULL, 0, &table), 0);
    assert_int_equal(mdb_get(txn, table, &(MDB_val){1, &key}, &value), 0);
    memcpy(record, value.mv_data, sizeof record);
    record[RECORD_SEAL_BYTES] = 1;
    record_seal(record, sizeof record - RECORD_SEAL_BYTES);
    assert_int_equal(mdb_put(txn, table, &(MDB_val){1, &key}, &(MDB_val){sizeof record, record}, 0), 0);
    assert_int_equal(mdb_txn_commit(txn), 0);
    mdb_env_close(env);
}

static void any_call_of_an_upgrade_may_fail(void **)
{
    static const struct outcome outcomes[] = {
        {"open * direct", AREG_OK, true}, {"mdb_get", AREG_EIO, true}, {"*", AREG_EIO, false}};
    populate();
    site_close();
    downgrade();
    for (unsigned n = 0;
         open_with_failure("* wal.*|fsync *|getrandom|mdb_cursor*|mdb_get|mdb_put|mdb_txn_commit", n, EIO, outcomes);
         n++) {
        if (!site.store)
            site_open();
        assert_true(store_was_upgraded(site.store));
        assert_int_equal(read_all(), AREG_OK);
        site_close();
        downgrade();
    }
    expect_working();
    site_close();
    site_open();
    assert_false(store_was_upgraded(site.store));
}

static void a_full_disk_at_the_first_log_tells_whether_the_former_release_still_works(void **)
{
    for (unsigned is_upgrade = 0; is_upgrade < 2; is_upgrade++) {
        calls_fail_all("pwrite wal.*", ENOSPC);
        assert_int_equal(try_open(), AREG_EFULL);
        calls_calm();
        assert_non_null(strstr(site.why, "no room for the log"));
        assert_int_equal(strstr(site.why, "the former release still opens") != NULL, is_upgrade);
        populate();
        site_close();
        downgrade();
    }
}

static void a_start_flushes_what_a_killed_process_has_left_unless_flushes_are_off(void **)
{
    leave_two_generations();
    calls_record("fsync *|mdb_env_sync");
    site_open();
    assert_string_equal(calls_recorded(), "mdb_env_sync, fsync wal.0, fsync wal.1, fsync directory");
    site_close();
    calls_record("fsync *|* direct");
    assert_int_equal(store_lmdb_open(&site.store, &(struct store_options){.path = site.path}, site.why), AREG_OK);
    assert_string_equal(site.why, "");
    expect_working();
    assert_string_equal(calls_recorded(), "");
}

/* ---------------------------------------------------------------- work */

static enum areg_error checkpoint(void)
{
    return store_checkpoint(site.store);
}

static enum areg_error verify(void)
{
    return store_index_verify(site.store);
}

static void marker_remove(void)
{
    const int directory = open(site.path, O_RDONLY | O_DIRECTORY);
    assert_true(guard_remove_marker(directory));
    close(directory);
}

/** Open the store anew, with the same registers as each time, so that a step makes the same calls. */
static void site_renew(void)
{
    while (site.z % KEY_COUNT != 0)
        assert_int_equal(write_next(), AREG_OK);
    site_close();
    site_open();
}

/** In a store that has just been opened, let each call of one step fail. The step follows `prepare`. */
static void run(enum areg_error (*prepare)(void), enum areg_error (*step)(void), const char *pattern, int code,
                const struct outcome *outcomes)
{
    for (unsigned n = 0;; n++) {
        site_renew();
        assert_int_equal(prepare(), AREG_OK);
        calls_fail(pattern, n, code);
        const enum areg_error error = step();
        const char *const call = calls_calm();
        if (!call) {
            assert_true(error == AREG_OK && n > 0);
            return;
        }
        expect_outcome(outcomes, call, error);
        if (error == AREG_EIO || error == AREG_ECORRUPT) {
            site_kill();
            marker_remove();
            site_open();
        }
        expect_working();
    }
}

static void any_call_of_a_transaction_may_fail(void **)
{
    static const struct outcome outcomes[] = {
        {"fallocate *|fstat *|ftruncate *|mdb_env_get_fd", AREG_OK, true},
        {"fstatvfs *", AREG_EIO, false},
        {"*", AREG_ENOMEM, false},
    };
    populate();
    run(verify, write_next, "*", ENOMEM, outcomes);
    run(verify, read_all, "*", ENOMEM, outcomes);
    run(read_all, read_all, "mdb_txn_renew", ENOMEM, outcomes);
}

static void any_call_of_a_checkpoint_may_fail(void **)
{
    static const struct outcome outcomes[] = {
        {"fallocate *|fstat *|ftruncate *|mdb_env_get_fd", AREG_OK, true},
        {"mdb_env_info|mdb_stat", AREG_EIO, false}, /* The commit is made, but its pages are not counted. */
        {"*", AREG_ENOMEM, false},
    };
    static const struct outcome of_beginnings[] = {{"*", AREG_EIO, false}};
    populate();
    run(write_next, checkpoint, "[!m]*|malloc|mdb_[!t]*|mdb_txn_commit", ENOMEM, outcomes);
    run(write_next, checkpoint, "mdb_txn_begin", EIO, of_beginnings);
}

static void a_check_of_the_index_that_lacks_memory_finds_no_damage(void **)
{
    static const struct outcome outcomes[] = {{"mdb_env_get_fd", AREG_EIO, true}, {"*", AREG_ENOMEM, false}};
    static const uint8_t value[40000]; /* with pages of its own */
    struct store_txn *txn;
    populate();
    assert_int_equal(store_begin(site.store, STORE_WRITE, &txn), AREG_OK);
    assert_int_equal(store_meta_put(txn, "large", slice_borrow(value, sizeof value)), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
    run(read_all, verify, ALLOCATIONS "|pread *|mdb_*", ENOMEM, outcomes);
}

static void an_index_that_is_full_for_a_moment_gets_smaller_commits(void **)
{
    static const struct outcome outcomes[] = {{"*", AREG_OK, true}};
    populate();
    run(write_next, checkpoint, "mdb_del|mdb_txn_commit", MDB_MAP_FULL, outcomes);
}

/* LMDB reports a write that was cut short as EIO. */
static void a_failed_commit_of_the_index_stops_the_store_unless_the_disk_is_full(void **)
{
    static const struct {
        int commit_code;
        int space_code;
        int next_code; /* of the next transaction */
        enum areg_error error;
    } cases[] = {{EIO, ENOSPC, 0, AREG_EFULL},   {EIO, EIO, 0, AREG_EIO},          {EIO, 0, 0, AREG_EIO},
                 {EROFS, ENOSPC, 0, AREG_EIO},   {ENOMEM, ENOSPC, 0, AREG_ENOMEM}, {ENOSPC, 0, MDB_PANIC, AREG_EIO},
                 {ENOSPC, 0, ENOMEM, AREG_EFULL}};
    populate();
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(write_next(), AREG_OK);
        calls_fail_all("mdb_txn_commit", cases[i].commit_code);
        calls_fail_all("fallocate data.mdb", cases[i].space_code);
        calls_fail("mdb_txn_begin", 1, cases[i].next_code);
        calls_record("* data.mdb");
        assert_int_equal(checkpoint(), cases[i].error);
        const bool is_withdrawn = strstr(calls_recorded(), "pwrite data.mdb, fsync data.mdb") != NULL;
        assert_int_equal(is_withdrawn, cases[i].next_code == MDB_PANIC);
        calls_calm();
        calls_record("pwrite*|fallocate *|ftruncate *|mdb_put");
        if (cases[i].error == AREG_EIO) {
            assert_int_equal(write_next(), AREG_EIO);
            assert_int_equal(checkpoint(), AREG_EIO);
            site_close();
            assert_string_equal(calls_recorded(), "");
            site_open();
        }
        calls_recorded();
        expect_working();
    }
}

static size_t index_commit(void)
{
    MDB_envinfo info;
    assert_int_equal(mdb_env_info(((struct lmdb_store *)site.store)->env, &info), 0);
    return info.me_last_txnid;
}

/** Empty registers in slot 2, which differ with each call. */
static void write_many(uint32_t count)
{
    static struct stored_register now;
    struct store_txn *txn;
    now.trimmed.z++;
    assert_int_equal(store_begin(site.store, STORE_WRITE, &txn), AREG_OK);
    for (uint32_t key = 0; key < count; key++)
        assert_int_equal(store_register_put(txn, 2, slice_borrow(&key, sizeof key), &now), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
}

static size_t commits_of_checkpoint(void)
{
    const size_t before = index_commit();
    assert_int_equal(checkpoint(), AREG_OK);
    calls_calm();
    return index_commit() - before;
}

static void commits_of_the_index_are_bounded_and_on_a_full_disk_halve_and_then_grow_again(void **)
{
    site_open();
    const uint32_t count_max = (4 << 20) / ((struct lmdb_store *)site.store)->page_bytes;
    for (uint32_t more = 0; more <= 1; more++) {
        write_many(count_max + more);
        assert_int_equal(commits_of_checkpoint(), 1 + more);
    }
    write_many(100);
    calls_fail("mdb_txn_commit", 0, ENOSPC);
    assert_int_equal(commits_of_checkpoint(), 2);
    write_many(10);
    calls_fail_all("mdb_txn_commit", ENOSPC);
    calls_record("mdb_txn_commit");
    assert_int_equal(checkpoint(), AREG_EFULL);
    calls_calm();
    /* 10, 5, 2 and 1 records, and that one again while no write transaction is open */
    assert_int_equal(strlen(calls_recorded()), 5 * strlen("mdb_txn_commit, ") - 2);
    assert_int_equal(commits_of_checkpoint(), 4); /* 1, 2, 3 and 4 records */
}

static void the_replay_repeats_deletions_that_an_interrupted_checkpoint_has_made(void **)
{
    populate();
    for (unsigned i = 0; i < KEY_COUNT; i++) {
        assert_int_equal(write_next(), AREG_OK);
        calls_fail("mdb_txn_commit", 0, ENOSPC);
        calls_fail("mdb_txn_commit", 1, EIO);
        assert_int_equal(checkpoint(), AREG_EIO);
        site_kill();
        site_open();
        assert_int_equal(read_all(), AREG_OK);
        assert_int_equal(verify(), AREG_OK);
    }
}

static void an_error_of_the_disk_while_the_log_grows_stops_all_writes(void **)
{
    populate();
    ((struct lmdb_store *)site.store)->wal.end_bytes = WAL_FILE_BYTES_MIN - WAL_BLOCK_BYTES;
    calls_fail("pwrite wal.*", 0, EIO);
    assert_int_equal(write_next(), AREG_EIO);
    calls_record("pwrite*|fallocate *|ftruncate *|mdb_txn_commit");
    assert_int_equal(write_next(), AREG_EIO);
    assert_int_equal(read_all(), AREG_OK);
    site_close();
    assert_string_equal(calls_recorded(), "");
}

/* ---------------------------------------------------------------- damage that LMDB meets */

#define FOLLOWS_PAGES "mdb_get|mdb_put|mdb_del|mdb_cursor_*|mdb_stat|mdb_txn_commit"

static enum areg_error work(void)
{
    enum areg_error error = read_all();
    if (error == AREG_OK)
        error = write_next();
    return error ? error : verify();
}

static void expect_marker(const char *words)
{
    assert_int_equal(try_open(), AREG_ECORRUPT);
    assert_non_null(strstr(site.why, words));
    assert_non_null(strstr(site.why, "noted in the file \"damaged\""));
    marker_remove();
}

static void a_bad_page_in_any_call_of_lmdb_leaves_a_marker(void **)
{
    populate();
    for (unsigned n = 0;; n++) {
        site_renew();
        calls_fail("mdb_get|mdb_del|mdb_cursor_*|mdb_txn_commit", n, n % 2 ? MDB_CORRUPTED : MDB_BAD_TXN);
        const enum areg_error error = work();
        const char *const call = calls_calm();
        if (!call)
            break;
        /* A deletion goes on as for a corrupt record. A host would have stopped by then. */
        assert_true(error == AREG_ECORRUPT || (error == AREG_OK && call_matches(call, "mdb_get")));
        site_kill();
        expect_marker("MDB_CORRUPTED");
        site_open();
    }
}

enum { EXIT_STOPPED = 40, EXIT_CRASHED };

static void stop(const char *why)
{
    _exit(strstr(why, "(SIGSEGV)") ? EXIT_STOPPED : EXIT_FAILURE);
}

static void crash(int number)
{
    _exit(number == SIGSEGV ? EXIT_CRASHED : EXIT_FAILURE);
}

static int exit_code_with_crash_in(const char *call, bool is_in_map)
{
    int status;
    const pid_t child = fork();
    if (child == 0) {
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread */
        setenv("CMOCKA_TEST_ABORT", "1", 1); /* or the child would run the remaining tests */
        signal(SIGSEGV, crash);
        store_on_damage(stop);
        store_on_damage(stop); /* A second call keeps the earlier handler. */
        const struct guard other = {.directory = -1, .map_bytes = SIZE_MAX};
        guard_watch(&other);
        if (!is_in_map)
            guard_unwatch(&other);
        site_open();
        calls_fail(call, 0, CALL_CRASHES);
        _exit(write_next() || checkpoint() || read_all());
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void a_crash_counts_as_damage_exactly_in_the_calls_that_follow_pages(void **)
{
    static const char *const calls[] = {"mdb_get",   "mdb_put",        "mdb_txn_commit", "mdb_stat",
                                        "pwritev *", "mdb_cursor_get", "fsync *"};
    populate();
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        const bool is_damage = call_matches(calls[i], FOLLOWS_PAGES);
        site_close();
        assert_int_equal(exit_code_with_crash_in(calls[i], false), is_damage ? EXIT_STOPPED : EXIT_CRASHED);
        if (is_damage)
            expect_marker("(SIGSEGV)");
        site_open();
        assert_int_equal(write_next(), AREG_OK);
    }
}

static void a_crash_in_a_map_counts_as_damage_also_after_many_stores_were_closed(void **)
{
    for (unsigned i = 0; i < 20; i++) {
        site_open();
        site_close();
    }
    assert_int_equal(exit_code_with_crash_in("fsync *", true), EXIT_STOPPED);
}

/* ---------------------------------------------------------------- mending */

/** Flip a bit of the state's record, and leave a marker. */
static void state_rot(void)
{
    struct pages pages;
    struct index_summary summary;
    char path[96];
    uint8_t byte;
    snprintf(path, sizeof path, "%s/data.mdb", site.path);
    const int file = open(path, O_RDWR);
    assert_int_equal(pages_init(&pages, file), AREG_OK);
    assert_int_equal(index_check(&pages, &summary), AREG_OK);
    pages_fini(&pages);
    const off_t offset = (off_t)summary.state_offset + RECORD_SEAL_BYTES + 20;
    assert_int_equal(pread(file, &byte, 1, offset), 1);
    assert_int_equal(pwrite(file, &(uint8_t){byte ^ 1}, 1, offset), 1);
    close(file);
    snprintf(path, sizeof path, "%s/damaged", site.path);
    close(open(path, O_WRONLY | O_CREAT, 0600));
}

static void any_call_of_the_mending_may_fail(void **)
{
    static const struct outcome outcomes[] = {
        {"open directory|open lock|flock *|faccessat *|unlinkat *|fsync *|pwrite *", AREG_EIO, false},
        {"*", AREG_OK, true}};
    unsigned count;
    populate();
    site_close();
    const char *call = "";
    for (unsigned n = 0; call; n++) {
        state_rot();
        calls_fail("*", n, EIO);
        site.why[0] = 0;
        const enum areg_error error = mirror_mend(site.path, &count, site.why);
        call = calls_calm();
        assert_int_equal(calls_open_count(), 0);
        expect_outcome(outcomes, call ? call : "", error);
        assert_int_equal(strstr(site.why, "Input/output error") != NULL, error != AREG_OK);
        if (error == AREG_OK) /* Whoever cannot read all of the index does not change it. */
            assert_int_equal(count, !call || call_matches(call, "fstatfs *"));
        assert_int_equal(mirror_mend(site.path, &count, site.why), AREG_OK);
    }
    state_rot();
    calls_fail_all("open data.mdb", CALL_GETS_DESCRIPTOR_0);
    assert_true(mirror_can_mend(site.path));
    calls_calm();
    calls_fail("pwrite *", 0, CALL_IS_CUT_SHORT);
    calls_record("unlinkat *|fsync *|pwrite *");
    assert_int_equal(mirror_mend(site.path, &count, site.why), AREG_EIO);
    calls_fail_all("open data.mdb", CALL_GETS_DESCRIPTOR_0);
    assert_int_equal(mirror_mend(site.path, &count, site.why), AREG_OK);
    calls_calm();
    assert_string_equal(calls_recorded(),
                        "unlinkat damaged, fsync directory, pwrite data.mdb, pwrite data.mdb, fsync data.mdb");
    site_open();
    expect_working();
}

/* ---------------------------------------------------------------- main */

static int set_up(void **)
{
    site = (struct site){0};
    calls_reset();
    directory_make(site.path);
    return 0;
}

static int tear_down(void **)
{
    calls_calm();
    site_close();
    directory_remove(site.path);
    return 0;
}

#define CASE(claim) cmocka_unit_test_setup_teardown(claim, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(any_call_of_the_first_start_may_fail),
        CASE(any_call_of_a_replay_may_lack_memory),
        CASE(any_file_may_get_descriptor_0),
        CASE(any_call_of_an_upgrade_may_fail),
        CASE(a_full_disk_at_the_first_log_tells_whether_the_former_release_still_works),
        CASE(a_start_flushes_what_a_killed_process_has_left_unless_flushes_are_off),
        CASE(any_call_of_a_transaction_may_fail),
        CASE(any_call_of_a_checkpoint_may_fail),
        CASE(a_check_of_the_index_that_lacks_memory_finds_no_damage),
        CASE(an_index_that_is_full_for_a_moment_gets_smaller_commits),
        CASE(a_failed_commit_of_the_index_stops_the_store_unless_the_disk_is_full),
        CASE(commits_of_the_index_are_bounded_and_on_a_full_disk_halve_and_then_grow_again),
        CASE(the_replay_repeats_deletions_that_an_interrupted_checkpoint_has_made),
        CASE(an_error_of_the_disk_while_the_log_grows_stops_all_writes),
        CASE(a_bad_page_in_any_call_of_lmdb_leaves_a_marker),
        CASE(a_crash_counts_as_damage_exactly_in_the_calls_that_follow_pages),
        CASE(a_crash_in_a_map_counts_as_damage_also_after_many_stores_were_closed),
        CASE(any_call_of_the_mending_may_fail),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
