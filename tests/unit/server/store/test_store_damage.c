/*
 * Damage of a store's files, before it is opened and while it is open. AREG_TEST_ROUNDS sets the number of random
 * damages.
 */
#include "bench.h"
#include "model.h"
#include "tests/unit/seed.h"

#include "server/store/store_lmdb_pages.h"
#include "server/store/store_memory.h"

#include <fcntl.h>
#include <lmdb.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { KEY_COUNT = 200, VALUE_COUNT = 4, EARLIER_COUNT = 4, PAGE_HEAD_BYTES = sizeof(size_t) + 8 };

/* ---------------------------------------------------------------- files */

struct image {
    uint8_t *at;
    size_t bytes;
};

/** What was committed: a generation for each register and each host-wide value; 0: there is none. */
struct content {
    uint64_t registers[KEY_COUNT];
    uint64_t values[VALUE_COUNT];
    uint64_t generation;
};

struct site {
    char path[64];
    int directory;
    size_t page_bytes;
    struct store *store; /* NULL while it is closed */
    char why[STORE_WHY_BYTES];
    struct random_source random;
    struct content content;
};

/** Without the headroom of data.mdb, which is all zeroes. */
static struct image image_read(const struct site *site, const char *name)
{
    struct stat status;
    const int file = openat(site->directory, name, O_RDONLY);
    assert_int_equal(fstat(file, &status), 0);
    struct image image = {.bytes = (size_t)status.st_size};
    struct pages pages;
    if (pages_init(&pages, file) == AREG_OK && pages.newer.last_page < pages.file_page_count)
        image.bytes = (pages.newer.last_page + 1) * pages.page_bytes;
    pages_fini(&pages);
    image.at = malloc(image.bytes + 1);
    assert_int_equal(pread(file, image.at, image.bytes, 0), image.bytes);
    close(file);
    return image;
}

static void image_write(const struct site *site, const char *name, struct image image)
{
    const int file = openat(site->directory, name, O_WRONLY | O_CREAT, 0600);
    assert_int_equal(write(file, image.at, image.bytes), image.bytes);
    assert_int_equal(ftruncate(file, (off_t)image.bytes), 0);
    close(file);
}

static void expect_file(const struct site *site, const char *name, struct image image)
{
    uint8_t *const found = malloc(image.bytes + 1);
    const int file = openat(site->directory, name, O_RDONLY);
    assert_int_equal(read(file, found, image.bytes + 1), image.bytes);
    assert_true(memcmp(found, image.at, image.bytes) == 0);
    close(file);
    free(found);
}

/** Flip a bit wherever a file has these bytes, `distance` bytes after their start. */
static void flip_at_each(const struct site *site, const char *name, struct slice pattern, size_t distance)
{
    const struct image image = image_read(site, name);
    const int file = openat(site->directory, name, O_WRONLY);
    const uint8_t *const end = image.at + image.bytes;
    for (uint8_t *at = image.at; (at = memmem(at, (size_t)(end - at), pattern.at, pattern.bytes)); at++) {
        const uint8_t byte = at[distance] ^ 1;
        assert_int_equal(pwrite(file, &byte, 1, at + distance - image.at), 1);
    }
    close(file);
    free(image.at);
}

static enum areg_error site_try_open(struct site *site, bool sync)
{
    const struct store_options options = {.path = site->path, .sync = sync};
    return store_lmdb_open(&site->store, &options, site->why);
}

static void site_open(struct site *site)
{
    if (site_try_open(site, false))
        fail_msg("%s", site->why);
}

static void site_close(struct site *site)
{
    store_close(site->store);
    site->store = NULL;
}

static void expect_refusal(struct site *site, const char *words)
{
    assert_int_equal(site_try_open(site, false), AREG_ECORRUPT);
    if (!strstr(site->why, site->path) || !strstr(site->why, words))
        fail_msg("%s", site->why);
}

/* ---------------------------------------------------------------- content */

static struct store_txn *begin(struct store *store, enum store_mode mode)
{
    struct store_txn *txn;
    assert_int_equal(store_begin(store, mode, &txn), AREG_OK);
    return txn;
}

/** Half of the keys are long, so that the tree has three levels. */
static struct slice key_of(unsigned index, char at[AREG_KEY_BYTES_MAX])
{
    memset(at, '.', AREG_KEY_BYTES_MAX);
    snprintf(at, AREG_KEY_BYTES_MAX, "key %03u", index);
    return slice_borrow(at, index % 2 ? 400 + index % 100 : 7);
}

/** Inline, in an overflow page, or in `fragments`. A register keeps its size, so its old pages look like new ones. */
static uint32_t fragment_bytes_of(unsigned index)
{
    static const uint32_t sizes[] = {0, 9, 30, 64, 101, 200, 2040, 5000, 40};
    return sizes[index % (sizeof sizes / sizeof *sizes)];
}

static enum areg_error put(struct store_txn *txn, struct slice key, uint64_t generation, uint32_t fragment_bytes)
{
    struct stored_entry entry = entry_make((struct tag){generation, 1}, fragment_bytes);
    const struct stored_register now = {.entry_count = 1, .entries = {entry}};
    const enum areg_error error = store_register_put(txn, 1, key, &now);
    slice_unref(&entry.payload);
    return error;
}

/** One commit, and its checkpoint. Corrupt registers refuse puts, and stay as they are. */
static void change(struct site *site, unsigned change_count, unsigned delete_percent)
{
    struct content *const content = &site->content;
    struct store_txn *const txn = begin(site->store, STORE_WRITE);
    for (unsigned i = 0; i < change_count; i++) {
        char at[AREG_KEY_BYTES_MAX];
        const unsigned index = (unsigned)random_below(&site->random, KEY_COUNT);
        const uint64_t generation = random_below(&site->random, 100) < delete_percent ? 0 : ++content->generation;
        const enum areg_error error = generation ? put(txn, key_of(index, at), generation, fragment_bytes_of(index))
                                                 : store_register_delete(txn, 1, key_of(index, at));
        assert_true(error == AREG_OK || error == AREG_ECORRUPT);
        if (error == AREG_OK)
            content->registers[index] = generation;
    }
    const unsigned index = (unsigned)(++content->generation % VALUE_COUNT);
    struct slice value = fragment_make((struct tag){content->generation, 1}, 10 + index * 2000);
    assert_int_equal(store_meta_put(txn, (char[]){(char)('a' + index), 0}, value), AREG_OK);
    content->values[index] = content->generation;
    slice_unref(&value);
    bench_commit(txn);
    assert_int_equal(store_checkpoint(site->store), AREG_OK);
}

static void populate(struct site *site)
{
    site_open(site);
    change(site, 2 * KEY_COUNT, 0);
    for (int i = 0; i < 10; i++)
        change(site, 5, 20);
}

static void expect_fragment(struct slice found, uint64_t generation, uint32_t bytes)
{
    struct slice expected = fragment_make((struct tag){generation, 1}, bytes);
    assert_true(slice_equal(found, expected));
    slice_unref(&expected);
}

/** Everything is as it was committed, or is a register that gives AREG_ECORRUPT. Returns the number of those. */
static unsigned expect_content(struct site *site)
{
    unsigned corrupt_count = 0;
    struct store_txn *const txn = begin(site->store, STORE_READ);
    for (unsigned i = 0; i < KEY_COUNT; i++) {
        char at[AREG_KEY_BYTES_MAX];
        struct stored_register found;
        struct slice fragment;
        const uint64_t generation = site->content.registers[i];
        enum areg_error error = store_register_get(txn, 1, key_of(i, at), &found);
        if (error == AREG_OK) {
            assert_int_equal(found.entries[0].entry.tag.z, generation);
            error = store_fragment_get(txn, &found.entries[0], &fragment);
        }
        if (error == AREG_OK) {
            expect_fragment(fragment, generation, fragment_bytes_of(i));
            slice_unref(&fragment);
        } else {
            assert_int_equal(error, generation ? AREG_ECORRUPT : AREG_ENOTFOUND);
        }
        corrupt_count += error == AREG_ECORRUPT;
    }
    for (unsigned i = 0; i < VALUE_COUNT; i++) {
        struct slice value;
        const uint64_t generation = site->content.values[i];
        assert_int_equal(store_meta_get(txn, (char[]){(char)('a' + i), 0}, &value),
                         generation ? AREG_OK : AREG_ENOTFOUND);
        if (generation)
            expect_fragment(value, generation, 10 + i * 2000);
    }
    store_abort(txn);
    return corrupt_count;
}

/* ---------------------------------------------------------------- random damage */

enum damage {
    DAMAGE_BITS,
    DAMAGE_META_BIT,
    DAMAGE_HEAD_BIT,
    DAMAGE_NODE_BIT,
    DAMAGE_ZEROED_PAGE,
    DAMAGE_RANDOM_PAGE,
    DAMAGE_RANDOM_RANGE,
    DAMAGE_MISPLACED_PAGE,
    DAMAGE_LOST_WRITE,
    DAMAGE_CUT,
    DAMAGE_COUNT,
};

struct original {
    struct image index;
    struct image fragments;
    struct image logs[2];
    struct image earlier[EARLIER_COUNT]; /* of the index */
    struct content content;
};

static void flip_within(struct site *site, uint8_t *at, size_t bytes)
{
    at[random_below(&site->random, bytes)] ^= (uint8_t)(1 << random_below(&site->random, 8));
}

static void damage_do(struct site *site, enum damage damage, const struct original *original, struct image *image)
{
    struct random_source *const random = &site->random;
    const size_t page_bytes = site->page_bytes;
    const size_t number = random_below(random, image->bytes / page_bytes);
    uint8_t *const page = image->at + number * page_bytes;
    const size_t offset = random_below(random, page_bytes);
    const struct image *const earlier = &original->earlier[random_below(random, EARLIER_COUNT)];
    uint16_t node;
    switch (damage) {
    case DAMAGE_BITS:
        for (uint64_t i = 1 + random_below(random, 8); i > 0; i--)
            flip_within(site, image->at, image->bytes);
        break;
    case DAMAGE_META_BIT:
        flip_within(site, image->at + number % 2 * page_bytes, PAGE_HEAD_BYTES + sizeof(struct pages_meta));
        break;
    case DAMAGE_HEAD_BIT:
        flip_within(site, page, PAGE_HEAD_BYTES + 16);
        break;
    case DAMAGE_NODE_BIT:
        memcpy(&node, page + PAGE_HEAD_BYTES + offset % 4 * sizeof node, sizeof node);
        flip_within(site, page + (node < page_bytes - 32 ? node : page_bytes - 32), 32);
        break;
    case DAMAGE_ZEROED_PAGE:
        memset(page, 0, page_bytes);
        break;
    case DAMAGE_RANDOM_PAGE:
        random_fill(random, page, page_bytes);
        break;
    case DAMAGE_RANDOM_RANGE:
        random_fill(random, page + offset, 1 + random_below(random, page_bytes - offset) % 512);
        break;
    case DAMAGE_MISPLACED_PAGE: /* with the number of its new place, so it may close a loop */
        memmove(page, image->at + random_below(random, image->bytes / page_bytes) * page_bytes, page_bytes);
        memcpy(page, &number, sizeof number);
        break;
    case DAMAGE_LOST_WRITE: /* not of a meta page: that is the state of a crash before the commit */
        if (number >= 2 && number < earlier->bytes / page_bytes)
            memcpy(page, earlier->at + number * page_bytes, page_bytes);
        break;
    case DAMAGE_CUT:
    case DAMAGE_COUNT:
        image->bytes = number * page_bytes + (offset % 2 ? offset : 0);
        break;
    }
}

static void original_make(struct site *site, struct original *original)
{
    populate(site);
    for (unsigned i = 0; i < EARLIER_COUNT; i++) {
        original->earlier[i] = image_read(site, "data.mdb");
        change(site, 1 + (unsigned)random_below(&site->random, 60), i == 0 ? 20 : 0);
    }
    site_close(site);
    original->index = image_read(site, "data.mdb");
    original->fragments = image_read(site, "fragments");
    original->logs[0] = image_read(site, "wal.0");
    original->logs[1] = image_read(site, "wal.1");
    original->content = site->content;
}

static void original_restore(struct site *site, const struct original *original)
{
    image_write(site, "data.mdb", original->index);
    image_write(site, "fragments", original->fragments);
    image_write(site, "wal.0", original->logs[0]);
    image_write(site, "wal.1", original->logs[1]);
    site->content = original->content;
}

static void original_free(struct original *original)
{
    for (unsigned i = 0; i < EARLIER_COUNT; i++)
        free(original->earlier[i].at);
    free(original->index.at);
    free(original->fragments.at);
    free(original->logs[0].at);
    free(original->logs[1].at);
}

enum outcome { OUTCOME_REFUSED, OUTCOME_CORRUPT_REGISTERS, OUTCOME_HARMLESS, OUTCOME_COUNT };

static enum outcome damage_round(struct site *site, const struct original *original, enum damage damage)
{
    struct image image = {.at = malloc(original->index.bytes), .bytes = original->index.bytes};
    memcpy(image.at, original->index.at, image.bytes);
    damage_do(site, damage, original, &image);
    image_write(site, "data.mdb", image);
    const enum areg_error error = site_try_open(site, false);
    if (error) {
        assert_int_equal(error, AREG_ECORRUPT);
        assert_non_null(strstr(site->why, "data.mdb is damaged: "));
        expect_file(site, "data.mdb", image);
        free(image.at);
        return OUTCOME_REFUSED;
    }
    free(image.at);
    const unsigned corrupt_count = expect_content(site);
    for (int i = 0; i < 3; i++)
        change(site, 8, 30);
    assert_true(expect_content(site) <= corrupt_count);
    assert_int_equal(store_index_verify(site->store), AREG_OK);
    site_close(site);
    original_restore(site, original);
    return corrupt_count ? OUTCOME_CORRUPT_REGISTERS : OUTCOME_HARMLESS;
}

static void a_damaged_index_is_refused_or_loses_nothing_silently(void **state)
{
    enum { ROUNDS_PER_STORE = 500 };
    struct site *const site = *state;
    const char *const text = getenv("AREG_TEST_ROUNDS");
    const unsigned long round_count = text ? strtoul(text, NULL, 10) : 150;
    unsigned counts[OUTCOME_COUNT] = {0};
    site->random = test_random();
    for (unsigned long round = 0; round < round_count;) {
        struct original original;
        original_make(site, &original);
        do
            counts[damage_round(site, &original, (enum damage)(round % DAMAGE_COUNT))]++;
        while (++round < round_count && round % ROUNDS_PER_STORE);
        original_restore(site, &original);
        original_free(&original);
    }
    print_message("%u refused, %u with corrupt registers, %u harmless\n", counts[OUTCOME_REFUSED],
                  counts[OUTCOME_CORRUPT_REGISTERS], counts[OUTCOME_HARMLESS]);
}

/* ---------------------------------------------------------------- chosen damage */

static void no_commit_number_in_a_meta_page_takes_a_commit_back(void **state)
{
    struct site *const site = *state;
    populate(site);
    site_close(site);
    const struct image image = image_read(site, "data.mdb");
    for (size_t meta = 0; meta < 2; meta++) {
        uint8_t *const at = image.at + meta * site->page_bytes + PAGE_HEAD_BYTES + offsetof(struct pages_meta, commit);
        size_t commit;
        memcpy(&commit, at, sizeof commit);
        for (size_t wrong = commit - 3; wrong <= commit + 3; wrong += 1 + (wrong + 1 == commit)) {
            memcpy(at, &wrong, sizeof wrong);
            image_write(site, "data.mdb", image);
            expect_refusal(site, "meta page");
        }
        memcpy(at, &commit, sizeof commit);
    }
    free(image.at);
}

static void a_store_without_its_index_does_not_start_afresh(void **state)
{
    struct site *const site = *state;
    populate(site);
    site_close(site);
    const struct image lock = image_read(site, "lock");
    image_write(site, "data.mdb", (struct image){.at = lock.at});
    expect_refusal(site, "empty");
    assert_int_equal(unlinkat(site->directory, "data.mdb", 0), 0);
    assert_int_equal(unlinkat(site->directory, "lock", 0), 0);
    expect_refusal(site, "missing");
    image_write(site, "lock", lock);
    assert_int_equal(unlinkat(site->directory, "fragments", 0), 0);
    expect_refusal(site, "missing");
    assert_int_not_equal(faccessat(site->directory, "data.mdb", F_OK, 0), 0);
    expect_file(site, "lock", lock);
    free(lock.at);
}

static const struct slice KEY = {.at = (const uint8_t *)"the last key", .bytes = 12};

static void put_one(struct store *store, struct slice key, uint64_t generation, uint32_t fragment_bytes)
{
    struct store_txn *const txn = begin(store, STORE_WRITE);
    assert_int_equal(put(txn, key, generation, fragment_bytes), AREG_OK);
    bench_commit(txn);
    assert_int_equal(store_checkpoint(store), AREG_OK);
}

/** Like a release that knows no sums, rename a register. */
static void rename_without_sums(const struct site *site, char from, char to)
{
    MDB_env *env;
    MDB_txn *txn;
    MDB_dbi table;
    MDB_val value;
    uint8_t record[512];
    char name[] = {0, 0, 0, 1, from};
    MDB_val key = {.mv_size = sizeof name, .mv_data = name};
    assert_int_equal(mdb_env_create(&env), 0);
    assert_int_equal(mdb_env_set_maxdbs(env, 3), 0);
    assert_int_equal(mdb_env_set_mapsize(env, 1 << 30), 0);
    assert_int_equal(mdb_env_open(env, site->path, MDB_NOSYNC, 0600), 0);
    assert_int_equal(mdb_txn_begin(env, NULL, 0, &txn), 0);
    assert_int_equal(mdb_dbi_open(txn, "registers", 0, &table), 0);
    assert_int_equal(mdb_get(txn, table, &key, &value), 0);
    value.mv_data = memcpy(record, value.mv_data, value.mv_size);
    assert_int_equal(mdb_del(txn, table, &key, NULL), 0);
    name[4] = to;
    assert_int_equal(mdb_put(txn, table, &key, &value, 0), 0);
    assert_int_equal(mdb_txn_commit(txn), 0);
    mdb_env_close(env);
}

static void a_changed_key_is_noticed_also_after_commits_of_an_older_release(void **state)
{
    struct site *const site = *state;
    populate(site);
    put_one(site->store, slice_borrow("a", 1), 1, 10);
    site_close(site);
    rename_without_sums(site, 'a', 'b');
    site_open(site);
    put_one(site->store, KEY, 1, 10);
    assert_int_equal(store_index_verify(site->store), AREG_OK);
    site_close(site);
    flip_at_each(site, "data.mdb", KEY, KEY.bytes - 1);
    expect_refusal(site, "a key has changed");
}

static void a_corrupt_register_costs_only_itself_and_hides_no_outdated_one(void **state)
{
    enum { RECORD_BYTES = 96 };
    struct site *const site = *state;
    const struct slice other = slice_borrow("another key", 11);
    site_open(site);
    put_one(site->store, other, 1, 10);
    put_one(site->store, KEY, 1, 10);
    const struct image before = image_read(site, "data.mdb");
    const uint8_t *const outdated = memmem(before.at, before.bytes, KEY.at, KEY.bytes);
    put_one(site->store, KEY, 2, 10);
    site_close(site);
    flip_at_each(site, "data.mdb", other, other.bytes); /* in its seal */
    site_open(site);
    site_close(site);

    const struct image image = image_read(site, "data.mdb");
    for (uint8_t *at = image.at; (at = memmem(at, image.bytes - (size_t)(at - image.at), KEY.at, KEY.bytes)); at++)
        memcpy(at, outdated, KEY.bytes + RECORD_BYTES);
    image_write(site, "data.mdb", image);
    expect_refusal(site, "not the one that was last written");
    free(image.at);
    free(before.at);
}

/* ---------------------------------------------------------------- while the store is open */

struct verifier {
    struct store *store;
    atomic_bool is_over;
    enum areg_error error;
};

static void *verify_all_the_time(void *arg)
{
    struct verifier *const verifier = arg;
    while (!atomic_load(&verifier->is_over) && verifier->error == AREG_OK)
        verifier->error = store_index_verify(verifier->store);
    return NULL;
}

static void an_intact_index_passes_after_every_commit_and_beside_a_writer(void **state)
{
    struct site *const site = *state;
    site->random = test_random();
    site_open(site);
    struct verifier verifier = {.store = site->store};
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, verify_all_the_time, &verifier), 0);
    for (unsigned i = 0; i < 60; i++) {
        change(site, i % 10 ? 3 : 3 * KEY_COUNT, i / 10 % 3 * 50);
        assert_int_equal(store_index_verify(site->store), AREG_OK);
    }
    atomic_store(&verifier.is_over, true);
    pthread_join(thread, NULL);
    assert_int_equal(verifier.error, AREG_OK);
}

enum { EXIT_STOPPED = 40, EXIT_CRASHED, EXIT_SURVIVED, EXIT_BLOCKED };

static void stop(const char *why)
{
    sigset_t blocked;
    pthread_sigmask(SIG_BLOCK, NULL, &blocked);
    if (sigismember(&blocked, SIGBUS) || sigismember(&blocked, SIGSEGV))
        _exit(EXIT_BLOCKED);
    _exit(strstr(why, "data.mdb is damaged: ") ? EXIT_STOPPED : EXIT_FAILURE);
}

static void crash(int number)
{
    (void)number;
    _exit(EXIT_CRASHED);
}

/** In another process: open the store, and do something. Afterwards, the index is as it was before. */
static void expect_end(struct site *site, void (*act)(struct site *), int expected)
{
    const struct image image = image_read(site, "data.mdb");
    int status;
    const pid_t child = fork();
    if (child == 0) {
        setenv("CMOCKA_TEST_ABORT", "1", 1); /* or the child would run the remaining tests */
        signal(SIGSEGV, crash);
        signal(SIGBUS, crash);
        store_on_damage(stop);
        site_open(site);
        act(site);
        _exit(EXIT_SURVIVED);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), expected);
    image_write(site, "data.mdb", image);
    free(image.at);
}

static void cut_index(struct site *site)
{
    assert_int_equal(ftruncate(openat(site->directory, "data.mdb", O_WRONLY), 2 * (off_t)site->page_bytes), 0);
}

static void read_cut_pages(struct site *site)
{
    cut_index(site);
    expect_content(site);
}

static void read_a_lent_value_that_is_cut(struct site *site)
{
    struct slice value;
    assert_int_equal(store_meta_get(begin(site->store, STORE_READ), "a", &value), AREG_OK);
    cut_index(site);
    (void)*(const volatile uint8_t *)value.at;
}

static void read_zeroed_pages(struct site *site)
{
    cut_index(site);
    assert_int_equal(ftruncate(openat(site->directory, "data.mdb", O_WRONLY), 64 << 20), 0);
    expect_content(site);
}

/** LMDB asserts that a branch has two children. */
static void read_empty_branches(struct site *site)
{
    const struct image image = image_read(site, "data.mdb");
    const uint16_t kind_and_end[] = {1, PAGE_HEAD_BYTES};
    for (size_t at = 2 * site->page_bytes; at < image.bytes; at += site->page_bytes)
        memcpy(image.at + at + sizeof(size_t) + 2, kind_and_end, sizeof kind_and_end);
    image_write(site, "data.mdb", image);
    expect_content(site);
}

static void verify_a_changed_key(struct site *site)
{
    flip_at_each(site, "data.mdb", KEY, KEY.bytes - 1);
    assert_int_equal(store_index_verify(site->store), AREG_ECORRUPT);
}

static void damage_of_an_open_store_stops_it_until_the_marker_is_removed(void **state)
{
    struct site *const site = *state;
    void (*const acts[])(struct site *) = {read_cut_pages, read_a_lent_value_that_is_cut, read_zeroed_pages,
                                           read_empty_branches, verify_a_changed_key};
    populate(site);
    while (site->content.values[0] == 0)
        change(site, 0, 0);
    put_one(site->store, KEY, 1, 10);
    site_close(site);
    for (size_t i = 0; i < sizeof acts / sizeof *acts; i++) {
        expect_end(site, acts[i], EXIT_STOPPED);
        expect_refusal(site, "the file \"damaged\"");
        assert_int_equal(unlinkat(site->directory, "damaged", 0), 0);
    }
    site_open(site);
    assert_int_equal(expect_content(site), 0);
}

static void read_forbidden_memory(struct site *site)
{
    expect_content(site);
    (void)*(const volatile uint8_t *)mmap(NULL, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
}

static void get_a_signal(struct site *site)
{
    (void)site;
    raise(SIGBUS);
}

static void other_faults_go_to_the_earlier_handler_and_leave_no_marker(void **state)
{
    struct site *const site = *state;
    populate(site);
    site_close(site);
    expect_end(site, read_forbidden_memory, EXIT_CRASHED);
    expect_end(site, get_a_signal, EXIT_CRASHED);
    site_open(site);
}

/* ---------------------------------------------------------------- fragments */

static enum areg_error verify_one(struct store *store)
{
    struct stored_register found;
    struct store_txn *const txn = begin(store, STORE_READ);
    assert_int_equal(store_register_get(txn, 1, KEY, &found), AREG_OK);
    const enum areg_error error = store_fragment_verify(txn, &found.entries[0]);
    store_abort(txn);
    return error;
}

static void mark_damaged(struct store *store)
{
    struct stored_register found;
    struct store_txn *const txn = begin(store, STORE_WRITE);
    assert_int_equal(store_register_get(txn, 1, KEY, &found), AREG_OK);
    found.entries[0].entry.flags |= ENTRY_DAMAGED;
    assert_int_equal(store_register_put(txn, 1, KEY, &found), AREG_OK);
    assert_int_equal(store_register_get(txn, 1, KEY, &found), AREG_OK);
    assert_int_equal(found.entries[0].entry.flags, ENTRY_DAMAGED);
    bench_commit(txn);
}

static void rot(struct site *site, uint32_t fragment_bytes)
{
    struct slice start = fragment_make((struct tag){1, 1}, 16);
    flip_at_each(site, fragment_bytes > 2048 ? "fragments" : "data.mdb", start, 0);
    slice_unref(&start);
}

static void a_rotten_fragment_is_found_marked_and_replaced_under_its_tag(void **state)
{
    struct site *const site = *state;
    struct store *memory;
    assert_int_equal(site_try_open(site, true), AREG_OK);
    assert_int_equal(store_memory_open(&memory, &(struct store_options){0}), AREG_OK);
    for (uint32_t bytes = 100; bytes <= 1000000; bytes *= 100) {
        struct store *const stores[] = {site->store, memory};
        for (int i = 0; i < 2; i++)
            put_one(stores[i], KEY, 1, bytes);
        rot(site, bytes);
        assert_int_equal(store_memory_rot(memory, 1, KEY, (struct tag){1, 1}, 0), AREG_OK);
        for (int i = 0; i < 2; i++) {
            mark_damaged(stores[i]);
            assert_int_equal(verify_one(stores[i]), AREG_ECORRUPT);
            assert_int_equal(store_index_verify(stores[i]), AREG_OK);
            put_one(stores[i], KEY, 1, bytes);
            assert_int_equal(verify_one(stores[i]), AREG_OK);
        }
    }
    store_close(memory);
}

static void a_missing_fragment_file_costs_only_its_fragments(void **state)
{
    struct site *const site = *state;
    site_open(site);
    put_one(site->store, KEY, 1, 10000);
    site_close(site);
    assert_int_equal(unlinkat(site->directory, "fragments", 0), 0);
    assert_int_equal(site_try_open(site, true), AREG_OK);
    assert_int_equal(verify_one(site->store), AREG_ECORRUPT);
    put_one(site->store, KEY, 1, 10000);
    assert_int_equal(verify_one(site->store), AREG_OK);
}

static void on_a_full_disk_a_fragment_is_marked_and_replaced_in_its_own_blocks(void **state)
{
    struct site *const site = *state;
    static const char zeroes[4096];
    if (mount("areg", site->path, "tmpfs", 0, "size=10m") != 0) {
        print_message("not allowed to mount a tmpfs: skipped\n");
        skip();
    }
    close(site->directory);
    site->directory = open(site->path, O_RDONLY);
    site_open(site);
    put_one(site->store, KEY, 1, 100000);
    const int filler = openat(site->directory, "filler", O_WRONLY | O_CREAT, 0600);
    while (write(filler, zeroes, sizeof zeroes) > 0)
        ;
    close(filler);
    rot(site, 100000);
    mark_damaged(site->store);
    put_one(site->store, KEY, 1, 0); /* frees the blocks */
    put_one(site->store, KEY, 1, 100000);
    assert_int_equal(verify_one(site->store), AREG_OK);
}

/* ---------------------------------------------------------------- main */

static int setup(void **state)
{
    struct site *const site = calloc(1, sizeof *site);
    directory_make(site->path);
    site->directory = open(site->path, O_RDONLY);
    site->page_bytes = (size_t)sysconf(_SC_PAGESIZE) < 32768 ? (size_t)sysconf(_SC_PAGESIZE) : 32768;
    *state = site;
    return 0;
}

static int teardown(void **state)
{
    struct site *const site = *state;
    if (site->store)
        site_close(site);
    close(site->directory);
    umount2(site->path, MNT_DETACH);
    directory_remove(site->path);
    free(site);
    return 0;
}

#define ON_A_SITE(claim) cmocka_unit_test_setup_teardown(claim, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_A_SITE(no_commit_number_in_a_meta_page_takes_a_commit_back),
        ON_A_SITE(a_store_without_its_index_does_not_start_afresh),
        ON_A_SITE(a_changed_key_is_noticed_also_after_commits_of_an_older_release),
        ON_A_SITE(a_corrupt_register_costs_only_itself_and_hides_no_outdated_one),
        ON_A_SITE(damage_of_an_open_store_stops_it_until_the_marker_is_removed),
        ON_A_SITE(other_faults_go_to_the_earlier_handler_and_leave_no_marker),
        ON_A_SITE(an_intact_index_passes_after_every_commit_and_beside_a_writer),
        ON_A_SITE(a_rotten_fragment_is_found_marked_and_replaced_under_its_tag),
        ON_A_SITE(a_missing_fragment_file_costs_only_its_fragments),
        ON_A_SITE(on_a_full_disk_a_fragment_is_marked_and_replaced_in_its_own_blocks),
        ON_A_SITE(a_damaged_index_is_refused_or_loses_nothing_silently),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
