/* The check of the records in the index, and mending those of the host from their mirrors. */
#include "bench.h"
#include "model.h"

#include "codec/checksum.h"
#include "server/store/store_lmdb.h"
#include "server/store/store_lmdb_index.h"
#include "server/store/store_lmdb_mirror.h"

#include <fcntl.h>
#include <lmdb.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

enum { PLACE_COUNT_MAX = 600 };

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

#define BYTES(literal) slice_borrow(literal, sizeof(literal) - 1)

/** A commit like those of release 0.0.1, which writes neither mirrors nor sums. */
struct edit {
    MDB_env *env;
    MDB_txn *txn;
    MDB_dbi table;
};

/* NULL is the main table. */
static struct edit edit_begin(const struct site *site, const char *table)
{
    struct edit edit;
    assert_int_equal(mdb_env_create(&edit.env), 0);
    assert_int_equal(mdb_env_set_maxdbs(edit.env, 1), 0);
    assert_int_equal(mdb_env_set_mapsize(edit.env, 64 << 20), 0); /* The stored size is too large for a sanitizer. */
    assert_int_equal(mdb_env_open(edit.env, site->path, MDB_NOSYNC, 0600), 0);
    assert_int_equal(mdb_txn_begin(edit.env, NULL, 0, &edit.txn), 0);
    assert_int_equal(mdb_dbi_open(edit.txn, table, table ? MDB_CREATE : 0, &edit.table), 0);
    return edit;
}

static void edit_end(struct edit edit)
{
    assert_int_equal(mdb_txn_commit(edit.txn), 0);
    mdb_env_close(edit.env);
}

/* An empty record is deleted. */
static void record_set(const struct site *site, const char *table, struct slice name, struct slice record)
{
    const struct edit edit = edit_begin(site, table);
    MDB_val key = value_of(name);
    MDB_val value = value_of(record);
    assert_int_equal(
        record.bytes ? mdb_put(edit.txn, edit.table, &key, &value, 0) : mdb_del(edit.txn, edit.table, &key, NULL), 0);
    edit_end(edit);
}

/** The record is lent until the next call. */
static struct slice sealed(struct slice body)
{
    static uint8_t record[128];
    memmove(record + RECORD_SEAL_BYTES, body.at, body.bytes);
    record_seal(record, body.bytes);
    return slice_borrow(record, RECORD_SEAL_BYTES + body.bytes);
}

static void commit_as_former_release(const struct site *site, struct slice name, struct slice body)
{
    record_set(site, NULL, name, sealed(body));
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

static void with_void_sums_only_the_old_seal_proves_that_a_mirror_is_up_to_date(void **state)
{
    commit_as_former_release(*state, BYTES("\3"), BYTES("other"));
    rot(*state, HOST_KEY_META, RECORD_SEAL_BYTES);
    assert_int_equal(mend(*state), 1);
    rot(*state, HOST_KEY_META, 0);
    assert_int_equal(mend(*state), 0);
}

static void nothing_is_mended_if_one_corrupt_record_has_no_fitting_mirror(void **state)
{
    static const uint8_t long_key[MIRROR_KEY_BYTES_MAX + 1] = {HOST_KEY_META};
    const struct slice records[][2] = {
        {BYTES("\3"), BYTES("no mirror")},
        {BYTES("\11x"), BYTES("not the sums")},
        {BYTES("x"), BYTES("of no known kind")},
        {slice_borrow(long_key, sizeof long_key), BYTES("too long a key")},
        {BYTES("\2a"), BYTES("no")},
        {BYTES("\2a"), BYTES("another size")},
        {BYTES("\11"), BYTES("too short for the sums")},
    };
    rot(*state, HOST_KEY_POSITION, RECORD_SEAL_BYTES);
    for (size_t i = 0; i < sizeof records / sizeof *records; i++) {
        record_set(*state, NULL, records[i][0], records[i][1]);
        assert_int_equal(mend(*state), 0);
        record_set(*state, NULL, records[i][0], BYTES(""));
    }
    assert_int_equal(mend(*state), 1);
}

static void up_to_256_records_are_mended_at_once_but_none_of_a_store_in_use(void **state)
{
    const struct site *const site = *state;
    char why[STORE_WHY_BYTES];
    struct store *store;
    struct store_txn *txn;
    unsigned count = 1;
    assert_int_equal(open_store(site, &store), AREG_OK);
    assert_int_equal(store_begin(store, STORE_WRITE, &txn), AREG_OK);
    for (unsigned i = 0; i < 255; i++) {
        assert_true(snprintf(why, sizeof why, "name %u", i) > 0);
        assert_int_equal(store_meta_put(txn, why, BYTES("value")), AREG_OK);
    }
    assert_int_equal(store_commit(txn), AREG_OK);
    assert_int_equal(store_checkpoint(store), AREG_OK);
    find_places(*state);
    assert_int_equal(pwrite(site->file, "????", 4, site->places[1].offset), 4);
    assert_true(mirror_mend(site->path, &count, why) == AREG_EBUSY && count == 0);
    store_close(store);
    rot(*state, HOST_KEY_META, 0);
    assert_int_equal(mend(site), 256);
    rot(*state, HOST_KEY_META, 0);
    rot(*state, HOST_KEY_STATE, 0);
    assert_int_equal(mend(site), 0);
}

static void an_index_beyond_4_gib_is_checked_watched_and_mended(void **state)
{
    struct site *const site = *state;
    const off_t far_bytes = (off_t)9 << 29;
    struct pages pages;
    struct store *store;
    struct store_txn *reader;
    assert_int_equal(pages_init(&pages, site->file), AREG_OK);
    pages_fini(&pages);
    /* All pages up to there are lost to LMDB, and an old reader keeps the free ones from reuse. */
    pages.newer.last_page = (size_t)far_bytes / pages.page_bytes;
    const off_t meta_offset = (off_t)(pages.newer.commit % 2 * pages.page_bytes + sizeof(size_t) + 8);
    assert_int_equal(pwrite(site->file, &pages.newer, sizeof pages.newer, meta_offset), sizeof pages.newer);
    assert_int_equal(ftruncate(site->file, far_bytes + (off_t)pages.page_bytes), 0);
    assert_int_equal(open_store(site, &store), AREG_OK);
    assert_int_equal(store_begin(store, STORE_READ, &reader), AREG_OK);
    for (uint32_t i = 0; i < 10; i++) {
        struct store_txn *txn;
        assert_int_equal(store_begin(store, STORE_WRITE, &txn), AREG_OK);
        assert_int_equal(store_meta_put(txn, "b", slice_borrow(&i, sizeof i)), AREG_OK);
        assert_int_equal(store_commit(txn), AREG_OK);
        assert_int_equal(store_index_verify(store), AREG_OK);
    }
    store_abort(reader);
    store_close(store);
    rot(site, HOST_KEY_STATE, 0);
    assert_true(site->places[0].offset > far_bytes);
    assert_int_equal(mend(site), 1);
    assert_int_equal(open_store(site, &store), AREG_OK);
    const struct lmdb_store *const lmdb = (struct lmdb_store *)store;
    assert_true(lmdb->pages_end_bytes > (uint64_t)far_bytes);
    /* NOLINTNEXTLINE(performance-no-int-to-ptr) */
    assert_memory_equal((const char *)lmdb->guard.map_at + sizeof(size_t) + 8, &pages.newer.magic, 4);
    store_close(store);
}

static void records_of_small_kinds_with_short_keys_have_mirrors(void **)
{
    uint8_t key[MIRROR_KEY_BYTES_MAX + 1] = {' ' - 1};
    for (size_t bytes = 0; bytes <= sizeof key; bytes++)
        assert_int_equal(mirror_is_wanted(slice_borrow(key, bytes)), bytes > 0 && bytes < sizeof key);
    assert_false(mirror_is_wanted(BYTES(" ")));
}

/* ---------------------------------------------------------------- the check */

#define FRAGMENT_KEY(last_byte) "\0\0\0\0\0\0\0" last_byte

/** The registers "key 1" to "key 3", with the fragments 1 to 3 in one block each. */
static void populate(const struct site *site)
{
    struct store *store;
    struct store_txn *txn;
    assert_int_equal(open_store(site, &store), AREG_OK);
    assert_int_equal(store_begin(store, STORE_WRITE, &txn), AREG_OK);
    for (char key[] = "key 1"; key[4] <= '3'; key[4]++) {
        struct stored_register now = {.entry_count = 1, .entries = {entry_make((struct tag){1, 1}, BLOCK_BYTES)}};
        assert_int_equal(store_register_put(txn, 1, BYTES(key), &now), AREG_OK);
        slice_unref(&now.entries[0].payload);
    }
    assert_int_equal(store_commit(txn), AREG_OK);
    store_close(store);
}

/** NULL: the store opens. */
static void expect_problem(const struct site *site, const char *problem)
{
    char why[STORE_WHY_BYTES];
    struct store *store;
    assert_int_equal(store_lmdb_open(&store, &(struct store_options){.path = site->path}, why),
                     problem ? AREG_ECORRUPT : AREG_OK);
    if (problem)
        assert_string_equal(strstr(why, "damaged: ") + strlen("damaged: "), problem);
    else
        store_close(store);
}

/** Flip the lowest bit of a byte of a record's body, and seal it again. */
static void body_flip(const struct site *site, uint8_t kind, size_t offset)
{
    uint8_t body[128];
    MDB_val value;
    const struct edit edit = edit_begin(site, NULL);
    assert_int_equal(mdb_get(edit.txn, edit.table, &(MDB_val){1, &kind}, &value), 0);
    memcpy(body, (uint8_t *)value.mv_data + RECORD_SEAL_BYTES, value.mv_size - RECORD_SEAL_BYTES);
    edit_end(edit);
    body[offset] ^= 1;
    commit_as_former_release(site, slice_borrow(&kind, 1), slice_borrow(body, value.mv_size - RECORD_SEAL_BYTES));
}

static void each_count_of_the_state_must_match_the_registers_in_all_its_bits(void **state)
{
    enum { REGISTER_COUNT = 16, ENTRY_COUNT = 24, END = 40 };
    populate(*state);
    for (size_t offset = REGISTER_COUNT; offset < END; offset += 4) {
        body_flip(*state, HOST_KEY_STATE, offset);
        expect_problem(*state, offset < ENTRY_COUNT
                                   ? "the number of registers does not match the state of the store"
                                   : "the entries of the registers do not match the state of the store");
        body_flip(*state, HOST_KEY_STATE, offset);
    }
    expect_problem(*state, NULL);
}

static void the_index_needs_its_position_its_state_and_exactly_its_tables(void **state)
{
    static const uint8_t kinds[] = {HOST_KEY_STATE, HOST_KEY_SUMS, HOST_KEY_POSITION};
    for (size_t i = 0; i < sizeof kinds; i++) /* Longer keys are those of other records. */
        commit_as_former_release(*state, slice_borrow((uint8_t[]){kinds[i], 'x'}, 2), BYTES("\0"));
    expect_problem(*state, NULL);
    record_set(*state, NULL, BYTES("\15"), BYTES(""));
    expect_problem(*state, "the position in the log is missing");
    struct edit edit = edit_begin(*state, INDEX_REGISTERS_NAME);
    assert_int_equal(mdb_drop(edit.txn, edit.table, 1), 0);
    edit_end(edit);
    expect_problem(*state, "a table or the state of the store is missing");
    edit_end(edit_begin(*state, INDEX_REGISTERS_NAME));
    record_set(*state, NULL, BYTES("\1"), BYTES(""));
    expect_problem(*state, "a table or the state of the store is missing");
    edit_end(edit_begin(*state, "other"));
    expect_problem(*state, "it has an unknown table");
    record_set(*state, NULL, BYTES("\2a"), BYTES("no seal"));
    expect_problem(*state, INDEX_HOST_RECORD_PROBLEM);
}

static void each_record_of_a_fragment_needs_a_used_number_and_blocks_of_its_own(void **state)
{
    uint8_t record[EXTENTS_RECORD_BYTES_MAX];
    const struct slice extents = slice_borrow(record, extents_encode(&(struct extent){7, 1}, 1, record));
    const struct slice bad[][2] = {
        {BYTES(FRAGMENT_KEY("\4")), extents},
        {BYTES(FRAGMENT_KEY("")), extents},
        {BYTES(FRAGMENT_KEY("\1x")), BYTES("no seal")},
        {BYTES(FRAGMENT_KEY("\0")), sealed(BYTES("no extents"))},
    };
    populate(*state);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        record_set(*state, INDEX_FRAGMENTS_NAME, bad[i][0], bad[i][1]);
        expect_problem(*state, "a record in the table of fragments is corrupt");
        record_set(*state, INDEX_FRAGMENTS_NAME, bad[i][0], BYTES(""));
    }
    const struct extent overlapping[] = {{0, 1}, {7, 1}};
    record_set(*state, INDEX_FRAGMENTS_NAME, BYTES(FRAGMENT_KEY("\2")),
               slice_borrow(record, extents_encode(overlapping, 2, record)));
    expect_problem(*state, "the blocks of two fragments overlap");
}

static void expect_fragment(struct store_txn *txn, struct slice key, enum areg_error error)
{
    struct stored_register found;
    struct slice fragment = {0};
    assert_int_equal(store_register_get(txn, 1, key, &found), AREG_OK);
    assert_int_equal(store_fragment_get(txn, &found.entries[0], &fragment), error);
    assert_int_equal(store_fragment_verify(txn, &found.entries[0]), error);
    slice_unref(&fragment);
}

static void a_fragment_without_its_record_is_corrupt_and_can_be_deleted(void **state)
{
    struct store *store;
    struct store_txn *txn;
    populate(*state);
    record_set(*state, INDEX_FRAGMENTS_NAME, BYTES(FRAGMENT_KEY("\2")), BYTES(""));
    assert_int_equal(open_store(*state, &store), AREG_OK);
    assert_int_equal(store_begin(store, STORE_WRITE, &txn), AREG_OK);
    expect_fragment(txn, BYTES("key 1"), AREG_OK);
    expect_fragment(txn, BYTES("key 2"), AREG_ECORRUPT);
    assert_int_equal(store_register_delete(txn, 1, BYTES("key 2")), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
    store_close(store);
    expect_problem(*state, NULL);
}

/** Overwrite the last byte of these bytes, wherever the index has them. */
static void overwrite_each(const struct site *site, struct slice pattern, char last)
{
    static uint8_t image[1 << 20];
    const uint8_t *const end = image + pread(site->file, image, sizeof image, 0);
    for (const uint8_t *at = image; (at = memmem(at, (size_t)(end - at), pattern.at, pattern.bytes)) != NULL; at++)
        assert_int_equal(pwrite(site->file, &last, 1, at - image + (off_t)pattern.bytes - 1), 1);
}

static bool go_on(struct slice key, const struct stored_register *found, void *arg)
{
    (void)key, (void)found, (void)arg;
    return true;
}

static void an_open_store_notices_a_corrupt_record_of_a_fragment_and_a_repeated_key(void **state)
{
    uint8_t record[EXTENTS_RECORD_BYTES_MAX];
    struct store *store;
    struct store_txn *txn;
    populate(*state);
    assert_int_equal(open_store(*state, &store), AREG_OK);
    const int directory = ((struct lmdb_store *)store)->directory.descriptor;
    assert_int_equal(store_begin(store, STORE_WRITE, &txn), AREG_OK);
    overwrite_each(*state, slice_borrow(record, extents_encode(&(struct extent){1, 1}, 1, record)), '?');
    expect_fragment(txn, BYTES("key 2"), AREG_ECORRUPT);
    assert_int_equal(unlinkat(directory, "damaged", 0), 0);
    overwrite_each(*state, BYTES("key 3"), '2');
    assert_int_equal(store_register_scan(txn, 1, BYTES(""), BYTES(""), go_on, NULL), AREG_ECORRUPT);
    assert_int_equal(unlinkat(directory, "damaged", 0), 0);
    assert_int_equal(store_register_delete(txn, 1, BYTES("key 1")), AREG_OK);
    assert_int_equal(LMDB_BACKEND.fragment_del(txn, 2), AREG_ECORRUPT);
    store_abort(txn);
    store_close(store);
}

static void probes_vouch_for_intact_fragments_in_the_file_and_for_no_others(void **state)
{
    const struct site *const site = *state;
    char why[STORE_WHY_BYTES];
    struct store *store;
    struct store_txn *txn;
    const uint64_t places[] = {1, 2, PLACE_INLINE, 3};
    struct fragment_probe probes[4];
    struct stored_entry entry = entry_make((struct tag){1, 1}, BLOCK_BYTES);
    slice_unref(&entry.payload);
    populate(site);
    record_set(site, INDEX_FRAGMENTS_NAME, BYTES(FRAGMENT_KEY("\2")), BYTES(""));
    for (unsigned i = 0; i < 4; i++)
        probes[i] = (struct fragment_probe){places[i], BLOCK_BYTES, entry.entry.fragment_checksum, false};
    assert_int_equal(store_lmdb_open(&store, &(struct store_options){.path = site->path, .sync = true}, why), AREG_OK);
    assert_int_equal(store_begin(store, STORE_READ, &txn), AREG_OK);
    store_fragments_probe(txn, probes, 3); /* A single read would gain nothing. */
    assert_false(probes[0].is_intact || probes[3].is_intact);
    store_fragments_probe(txn, probes, 4);
    const struct fragment_file *const file = &((struct lmdb_store *)store)->fragments;
    unsigned long context = 0;
    const bool may_batch = file->direct_descriptor >= 0 && syscall(SYS_io_setup, 1, &context) == 0;
    store_abort(txn);
    store_close(store);
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(probes[i].is_intact, may_batch && (i == 0 || i == 3));
}

static void an_open_store_notices_that_the_disk_has_lost_its_last_meta_page(void **state)
{
    const struct site *const site = *state;
    static uint8_t metas[2 * (32 << 10)];
    struct store *store;
    struct store_txn *txn;
    assert_int_equal(open_store(site, &store), AREG_OK);
    const size_t bytes = 2 * (size_t)((struct lmdb_store *)store)->page_bytes;
    assert_int_equal(pread(site->file, metas, bytes, 0), bytes);
    assert_int_equal(store_begin(store, STORE_WRITE, &txn), AREG_OK);
    assert_int_equal(store_meta_put(txn, "a", BYTES("new")), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
    assert_int_equal(store_checkpoint(store), AREG_OK);
    assert_int_equal(pwrite(site->file, metas, bytes, 0), bytes);
    assert_int_equal(store_index_verify(store), AREG_ECORRUPT);
    store_close(store);
    assert_int_equal(open_store(site, &store), AREG_ECORRUPT);
}

static void a_corrupt_register_that_shares_a_sum_with_a_record_keeps_it_from_proving_the_mirror(void **state)
{
    const uint64_t sum = index_key_hash(TABLE_HOST, BYTES("\2a")) % INDEX_SEAL_SUM_COUNT;
    uint8_t key[] = "\0\0\0\1rotten ??";
    struct store *store;
    struct store_txn *txn;
    for (uint16_t i = 0; i == 0 || index_key_hash(TABLE_REGISTERS, BYTES(key)) % INDEX_SEAL_SUM_COUNT != sum; i++)
        memcpy(key + sizeof key - 3, &i, sizeof i);
    assert_int_equal(open_store(*state, &store), AREG_OK);
    assert_int_equal(store_begin(store, STORE_WRITE, &txn), AREG_OK);
    uint8_t *room;
    assert_int_equal(LMDB_BACKEND.put(txn, TABLE_REGISTERS, BYTES(key), 8, &room), AREG_OK);
    memset(room, '?', 8);
    txn->state.register_count++;
    txn->state_changed = true;
    assert_int_equal(store_commit(txn), AREG_OK);
    store_close(store);
    rot(*state, HOST_KEY_META, RECORD_SEAL_BYTES);
    assert_int_equal(mend(*state), 1);
    rot(*state, HOST_KEY_META, 0);
    assert_int_equal(mend(*state), 0);
}

static void the_samples_are_the_oldest_the_newest_and_the_last_of_the_intact_large_fragments(void **)
{
    const uint64_t base = UINT64_C(1) << 32;
    const struct stored_register found = {.entry_count = 4,
                                          .handoff_count = 3,
                                          .entries = {{.place = base + 5},
                                                      {.place = PLACE_INLINE},
                                                      {.place = 1, .entry.flags = ENTRY_DAMAGED},
                                                      {.place = base + 9}},
                                          .handoffs = {{.place = 7}, {.place = base + 6}, {.place = 8}}};
    struct index_samples samples = {.last_place = base + 6};
    index_samples_take(&samples, &found);
    assert_int_equal(samples.at[INDEX_SAMPLE_OLDEST].place, 7);
    assert_int_equal(samples.at[INDEX_SAMPLE_NEWEST].place, base + 9);
    assert_int_equal(samples.at[INDEX_SAMPLE_LAST].place, base + 6);
}

static void the_sums_and_the_position_keep_their_stored_form(void **)
{
    uint8_t record[INDEX_POSITION_RECORD_BYTES];
    index_position_encode(&(struct index_position){UINT64_C(1) << 56, UINT64_C(2) << 56, true}, record);
    assert_memory_equal(record, sealed(BYTES("\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\2\1")).at, sizeof record);
    struct index_sums sums = {0};
    index_sums_add(&sums, index_key_hash(TABLE_REGISTERS, BYTES("key")), BYTES("seal"));
    index_sums_add(&sums, index_key_hash(TABLE_FRAGMENTS, BYTES("key")), BYTES("no"));
    uint8_t stored[INDEX_SUMS_RECORD_BYTES];
    index_sums_encode(&sums, UINT64_C(3) << 32, stored);
    assert_int_equal(checksum_value(slice_borrow(stored, sizeof stored)), UINT64_C(0x52ac6ace34bbe213));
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
        CASE(with_void_sums_only_the_old_seal_proves_that_a_mirror_is_up_to_date),
        CASE(nothing_is_mended_if_one_corrupt_record_has_no_fitting_mirror),
        CASE(up_to_256_records_are_mended_at_once_but_none_of_a_store_in_use),
        CASE(an_index_beyond_4_gib_is_checked_watched_and_mended),
        CASE(records_of_small_kinds_with_short_keys_have_mirrors),
        CASE(each_count_of_the_state_must_match_the_registers_in_all_its_bits),
        CASE(the_index_needs_its_position_its_state_and_exactly_its_tables),
        CASE(each_record_of_a_fragment_needs_a_used_number_and_blocks_of_its_own),
        CASE(a_fragment_without_its_record_is_corrupt_and_can_be_deleted),
        CASE(an_open_store_notices_a_corrupt_record_of_a_fragment_and_a_repeated_key),
        CASE(probes_vouch_for_intact_fragments_in_the_file_and_for_no_others),
        CASE(an_open_store_notices_that_the_disk_has_lost_its_last_meta_page),
        CASE(a_corrupt_register_that_shares_a_sum_with_a_record_keeps_it_from_proving_the_mirror),
        CASE(the_samples_are_the_oldest_the_newest_and_the_last_of_the_intact_large_fragments),
        CASE(the_sums_and_the_position_keep_their_stored_form),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
