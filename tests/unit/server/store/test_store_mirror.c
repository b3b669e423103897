/* Mending the records of the host from their mirrors. */
#include "bench.h"

#include "server/store/store_lmdb_index.h"
#include "server/store/store_lmdb_mirror.h"

#include <fcntl.h>
#include <lmdb.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

enum { PLACE_COUNT_MAX = 16 };

struct site {
    char path[64];
    int file;
    unsigned count;
    struct {
        uint8_t kind;
        off_t offset;
        size_t bytes;
    } places[PLACE_COUNT_MAX]; /* of the records of TABLE_HOST */
};

static enum areg_error open_store(const struct site *site, struct store **store)
{
    char why[STORE_WHY_BYTES];
    return store_lmdb_open(store, &(struct store_options){.path = site->path}, why);
}

/* NULL deletes the value. */
static void commit(const struct site *site, const char *name, const char *value)
{
    struct store *store;
    struct store_txn *txn;
    assert_int_equal(open_store(site, &store), AREG_OK);
    assert_int_equal(store_begin(store, STORE_WRITE, &txn), AREG_OK);
    assert_int_equal(
        value ? store_meta_put(txn, name, slice_borrow(value, strlen(value))) : store_meta_delete(txn, name), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
    store_close(store);
}

/* Like release 0.0.1, which writes neither mirrors nor sums. */
static void commit_as_former_release(const struct site *site, struct slice name, struct slice body)
{
    uint8_t key[2];
    uint8_t record[64];
    MDB_env *env;
    MDB_txn *txn;
    MDB_dbi table;
    memcpy(key, name.at, name.bytes);
    memcpy(record + RECORD_SEAL_BYTES, body.at, body.bytes);
    record_seal(record, body.bytes);
    assert_int_equal(mdb_env_create(&env), 0);
    assert_int_equal(mdb_env_set_mapsize(env, 64 << 20), 0); /* The stored size is too large for a sanitizer. */
    assert_int_equal(mdb_env_open(env, site->path, MDB_NOSYNC, 0600), 0);
    assert_int_equal(mdb_txn_begin(env, NULL, 0, &txn), 0);
    assert_int_equal(mdb_dbi_open(txn, NULL, 0, &table), 0);
    assert_int_equal(
        mdb_put(txn, table, &(MDB_val){name.bytes, key}, &(MDB_val){RECORD_SEAL_BYTES + body.bytes, record}, 0), 0);
    assert_int_equal(mdb_txn_commit(txn), 0);
    mdb_env_close(env);
}

static void expect_stored(const struct site *site, const char *value)
{
    struct store *store;
    struct store_txn *txn;
    struct slice found;
    assert_int_equal(open_store(site, &store), AREG_OK);
    assert_int_equal(store_begin(store, STORE_READ, &txn), AREG_OK);
    assert_int_equal(store_meta_get(txn, "a", &found), AREG_OK);
    assert_true(slice_equal(found, slice_borrow(value, strlen(value))));
    store_abort(txn);
    store_close(store);
}

static enum areg_error note_place(struct pages *pages, const struct pages_record *record, void *arg)
{
    (void)pages;
    struct site *site = arg;
    if (record->is_tree)
        return AREG_OK;
    assert_true(site->count < PLACE_COUNT_MAX);
    site->places[site->count].kind = record->key.at[0];
    site->places[site->count].offset = (off_t)record->value_offset;
    site->places[site->count++].bytes = record->value.bytes;
    return AREG_OK;
}

static void find_places(struct site *site)
{
    struct pages pages;
    site->count = 0;
    assert_int_equal(pages_init(&pages, site->file), AREG_OK);
    assert_int_equal(pages_check_commit(&pages), AREG_OK);
    assert_int_equal(pages_walk(&pages, &pages.newer.main, note_place, site), AREG_OK);
    pages_fini(&pages);
}

/* Damage the record of this kind, from its byte `first` to its end. */
static void rot(struct site *site, uint8_t kind, size_t first)
{
    find_places(site);
    for (unsigned i = 0; i < site->count; i++)
        for (size_t j = first; site->places[i].kind == kind && j < site->places[i].bytes; j++)
            assert_int_equal(pwrite(site->file, "?", 1, site->places[i].offset + (off_t)j), 1);
    struct store *store;
    assert_int_equal(open_store(site, &store), AREG_ECORRUPT);
}

static unsigned mend(const struct site *site)
{
    char why[STORE_WHY_BYTES];
    unsigned count;
    const bool can_mend = mirror_can_mend(site->path);
    assert_int_equal(mirror_mend(site->path, &count, why), AREG_OK);
    assert_int_equal(can_mend, count > 0);
    return count;
}

static void each_record_is_mended_whether_or_not_its_seal_is_intact(void **state)
{
    struct site *site = *state;
    commit(site, "b", "gone");
    commit(site, "b", NULL);
    find_places(site);
    assert_int_equal(site->count, 7); /* the state, the position and the value, their mirrors, and the sums */
    assert_int_equal(mend(site), 0);
    for (unsigned i = 0; i < 2 * site->count; i++) {
        rot(site, site->places[i / 2].kind, i % 2 ? RECORD_SEAL_BYTES : 0);
        assert_int_equal(mend(site), 1);
        expect_stored(site, "old");
        commit(site, "a", "old");
    }
}

static void a_record_whose_mirror_is_corrupt_too_is_not_mended(void **state)
{
    rot(*state, HOST_KEY_META, RECORD_SEAL_BYTES);
    rot(*state, (uint8_t)~HOST_KEY_META, RECORD_SEAL_BYTES);
    assert_int_equal(mend(*state), 0);
}

static void an_outdated_mirror_is_not_used(void **state)
{
    commit_as_former_release(*state, slice_borrow("\2a", 2), slice_borrow("new", 3));
    rot(*state, HOST_KEY_META, RECORD_SEAL_BYTES);
    assert_int_equal(mend(*state), 0);
}

static void the_upgrade_gives_every_record_its_mirror(void **state)
{
    const uint8_t format_1[4 + 8 + 4 + 3 * 8] = {[0] = 1, [4] = 1, [12] = 1};
    commit_as_former_release(*state, slice_borrow("\1", 1), slice_borrow(format_1, sizeof format_1));
    commit_as_former_release(*state, slice_borrow("\2a", 2), slice_borrow("new", 3));
    expect_stored(*state, "new");
    rot(*state, HOST_KEY_META, 0);
    assert_int_equal(mend(*state), 1);
    expect_stored(*state, "new");
}

static int set_up(void **state)
{
    struct site *site = *state = calloc(1, sizeof *site);
    char name[96];
    directory_make(site->path);
    commit(site, "a", "old");
    snprintf(name, sizeof name, "%s/data.mdb", site->path);
    site->file = open(name, O_RDWR | O_CLOEXEC);
    return site->file < 0;
}

static int tear_down(void **state)
{
    struct site *site = *state;
    close(site->file);
    directory_remove(site->path);
    free(site);
    return 0;
}

#define CASE(claim) cmocka_unit_test_setup_teardown(claim, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(each_record_is_mended_whether_or_not_its_seal_is_intact),
        CASE(a_record_whose_mirror_is_corrupt_too_is_not_mended),
        CASE(an_outdated_mirror_is_not_used),
        CASE(the_upgrade_gives_every_record_its_mirror),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
