/*
 * What the store in memory does beyond a store: crashes, commits that fail, fragments that rot.
 */
#include "server/store/store_memory.h"

#include "model.h"
#include "samples.h"
#include "server/store/store_memory_log.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static const struct slice KEY = {.at = (const uint8_t *)"key", .bytes = 3};

static struct store *open_store(bool sync)
{
    struct store *store;
    const struct store_options options = {.sync = sync};
    assert_int_equal(store_memory_open(&store, &options), AREG_OK);
    return store;
}

static struct store_txn *begin(struct store *store, enum store_mode mode)
{
    struct store_txn *txn;
    assert_int_equal(store_begin(store, mode, &txn), AREG_OK);
    return txn;
}

/** Add an entry z to the register, and try to commit. */
static enum areg_error write(struct store *store, uint64_t z, uint32_t fragment_bytes)
{
    struct stored_register state;
    struct store_txn *const txn = begin(store, STORE_WRITE);
    (void)!store_register_get(txn, 1, KEY, &state);
    struct stored_entry entry = entry_make((struct tag){z, 1}, fragment_bytes);
    entry_insert(&state, &entry);
    assert_int_equal(store_register_put(txn, 1, KEY, &state), AREG_OK);
    slice_unref(&entry.payload);
    return store_commit(txn);
}

static uint32_t entry_count(struct store *store)
{
    struct stored_register state;
    struct store_txn *const txn = begin(store, STORE_READ);
    (void)!store_register_get(txn, 1, KEY, &state);
    store_abort(txn);
    return state.entry_count;
}

/* ---------------------------------------------------------------- cases */

static void a_crash_takes_what_was_not_committed(void **)
{
    struct store *const store = open_store(true);
    assert_int_equal(write(store, 1, 10), AREG_OK);
    struct store_txn *const txn = begin(store, STORE_WRITE);
    assert_int_equal(store_register_delete(txn, 1, KEY), AREG_OK);
    store_abort(txn);
    store_memory_crash(store);
    assert_int_equal(entry_count(store), 1);
    store_close(store);
}

static void without_sync_a_crash_takes_what_was_committed_since(void **)
{
    struct store *const store = open_store(false);
    assert_int_equal(write(store, 1, 10), AREG_OK);
    assert_int_equal(store_checkpoint(store), AREG_OK);
    assert_int_equal(write(store, 2, 10000), AREG_OK);
    assert_int_equal(entry_count(store), 2);
    store_memory_crash(store);
    assert_int_equal(entry_count(store), 1);
    assert_int_equal(write(store, 3, 10), AREG_OK);
    store_close(store);
}

static void a_full_disk_fails_one_commit_and_the_store_goes_on(void **)
{
    struct store *const store = open_store(true);
    store_memory_fail_commit(store, (struct store_fault){.commits_before = 2, .error = AREG_EFULL});
    assert_int_equal(write(store, 1, 10), AREG_OK);
    assert_int_equal(write(store, 2, 10), AREG_OK);
    assert_int_equal(write(store, 3, 10), AREG_EFULL);
    assert_int_equal(entry_count(store), 2);
    assert_int_equal(write(store, 4, 10), AREG_OK);
    assert_int_equal(entry_count(store), 3);
    store_close(store);
}

static void after_a_failed_disk_nothing_works_until_the_restart(void **)
{
    for (int is_committed = 0; is_committed < 2; is_committed++) {
        struct store *const store = open_store(true);
        struct store_txn *txn;
        assert_int_equal(write(store, 1, 10), AREG_OK);
        store_memory_fail_commit(store, (struct store_fault){.error = AREG_EIO, .is_committed_anyway = is_committed});
        assert_int_equal(write(store, 2, 10), AREG_EIO);
        assert_int_equal(store_begin(store, STORE_READ, &txn), AREG_EIO);
        assert_int_equal(store_begin(store, STORE_WRITE, &txn), AREG_EIO);
        store_memory_crash(store);
        assert_int_equal(entry_count(store), 1 + is_committed);
        store_close(store);
    }
}

static void any_rotten_bit_of_a_fragment_is_noticed_and_only_there(void **)
{
    static const uint32_t sizes[] = {1, 100, 2048, 2049, 20000};
    struct random_source random = test_random();
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        struct store *const store = open_store(true);
        assert_int_equal(write(store, 1, 50), AREG_OK);
        assert_int_equal(write(store, 2, sizes[i]), AREG_OK);
        assert_int_equal(write(store, 3, 50), AREG_OK);
        const uint64_t bit_index = random_next(&random);
        assert_int_equal(store_memory_rot(store, 1, KEY, (struct tag){2, 1}, bit_index), AREG_OK);
        assert_int_equal(store_memory_rot(store, 1, KEY, (struct tag){9, 1}, bit_index), AREG_ENOTFOUND);
        store_memory_crash(store);

        struct stored_register found;
        struct slice fragment;
        struct store_txn *const txn = begin(store, STORE_READ);
        assert_int_equal(store_register_get(txn, 1, KEY, &found), AREG_OK);
        for (uint32_t j = 0; j < 3; j++) {
            assert_int_equal(store_fragment_get(txn, &found.entries[j], &fragment), j == 1 ? AREG_ECORRUPT : AREG_OK);
            slice_unref(&fragment);
        }
        store_abort(txn);
        store_close(store);
    }
}

static unsigned flipped_bit_count(struct slice before, struct slice after, uint64_t *last_bit)
{
    unsigned count = 0;
    assert_int_equal(before.bytes, after.bytes);
    for (uint64_t bit = 0; bit < before.bytes * 8; bit++) {
        if ((before.at[bit / 8] ^ after.at[bit / 8]) >> bit % 8 & 1) {
            *last_bit = bit;
            count++;
        }
    }
    return count;
}

static struct slice stored_bytes(struct store_txn *txn, const struct stored_entry *fragment)
{
    return fragment->place == PLACE_INLINE ? fragment->payload : raw_get(txn, raw_fragment_key(fragment->place));
}

static void rot_flips_the_chosen_bit_of_the_chosen_fragment_or_handoff(void **)
{
    const uint64_t bit_index = 5 * GIB + 3;
    struct stored_register before = {0};
    struct stored_register after;
    struct store *const store = open_store(true);
    struct store_txn *const writer = begin(store, STORE_WRITE);
    sample_add_handoff(&before, sample_add(&before, 1, SAMPLE_INLINE_BYTES), 3);
    sample_add_handoff(&before, sample_add(&before, 2, SAMPLE_OUTSIDE_BYTES), 3);
    sample_add(&before, 3, 0);
    writer->state.format = STORE_FORMAT_HANDOFFS;
    sample_put(writer, 1, "key", &before);
    assert_int_equal(store_commit(writer), AREG_OK);
    for (uint32_t chosen = 0; chosen < store_fragment_count(&before); chosen++) {
        struct store_txn *const earlier = begin(store, STORE_READ);
        sample_get(earlier, 1, "key", &before);
        const struct stored_entry *const target = store_fragment_at(&before, chosen);
        const struct voters position = chosen < before.entry_count ? (struct voters){0} : target->handoffs;
        assert_int_equal(store_memory_rot_handoff(store, 1, KEY, target->entry.tag, position, bit_index),
                         target->fragment_bytes > 0 ? AREG_OK : AREG_ENOTFOUND);
        struct store_txn *const later = begin(store, STORE_READ);
        sample_get(later, 1, "key", &after);
        for (uint32_t i = 0; i < store_fragment_count(&after); i++) {
            uint64_t bit = 0;
            const unsigned count = flipped_bit_count(stored_bytes(earlier, store_fragment_at(&before, i)),
                                                     stored_bytes(later, store_fragment_at(&after, i)), &bit);
            assert_int_equal(count, i == chosen && target->fragment_bytes > 0);
            assert_true(count == 0 || bit == bit_index % (target->fragment_bytes * UINT64_C(8)));
            assert_true(store_memory_has_fragment(later, store_fragment_at(&after, i)));
        }
        assert_false(store_memory_has_fragment(later, &(struct stored_entry){.place = 99}));
        store_abort(earlier);
        store_abort(later);
    }
    store_close(store);
}

static void rot_of_a_record_always_hits_its_head(void **)
{
    for (uint64_t bit_index = 0; bit_index < 2000; bit_index += 97) {
        struct stored_register found;
        struct store *const store = open_store(true);
        assert_int_equal(store_memory_rot_record(store, 1, KEY, bit_index), AREG_ENOTFOUND);
        assert_int_equal(write(store, 1, 200), AREG_OK);
        assert_int_equal(store_memory_rot_record(store, 1, KEY, bit_index), AREG_OK);
        assert_int_equal(store_memory_rot_record(store, 1, KEY, bit_index), AREG_ECORRUPT);
        store_memory_crash(store);
        struct store_txn *const txn = begin(store, STORE_READ);
        assert_int_equal(store_register_get(txn, 1, KEY, &found), AREG_ECORRUPT);
        store_abort(txn);
        store_close(store);
    }
}

static void the_space_in_use_is_that_of_keys_and_values_and_counts_against_the_quota(void **)
{
    struct store *store;
    assert_int_equal(store_memory_open(&store, &(struct store_options){.quota_bytes = 1000, .sync = true}), AREG_OK);
    struct store_txn *txn = begin(store, STORE_WRITE);
    const uint64_t empty_bytes = stats_of(txn).used_bytes;
    assert_int_equal(store_meta_put(txn, "name", text_slice("a longer value")), AREG_OK);
    assert_int_equal(store_meta_put(txn, "name", text_slice("value")), AREG_OK);
    assert_int_equal(store_meta_put(txn, "gone", text_slice("value")), AREG_OK);
    assert_int_equal(store_meta_delete(txn, "gone"), AREG_OK);
    assert_int_equal(store_commit(txn), AREG_OK);
    store_memory_crash(store);
    txn = begin(store, STORE_READ);
    const uint64_t used_bytes = empty_bytes + 1 + strlen("name") + RECORD_SEAL_BYTES + strlen("value");
    assert_int_equal(stats_of(txn).used_bytes, used_bytes);
    assert_int_equal(stats_of(txn).free_bytes, 1000 - used_bytes);
    store_set_quota(store, 0, 0);
    assert_true(store_has_room(txn, 1000 * GIB));
    store_abort(txn);
    store_close(store);
}

/* ---------------------------------------------------------------- what a crash leaves */

enum change_kind { SMALL_REGISTER, TOMBSTONE, LARGE_REGISTER, VALUE_PUT, VALUE_DELETED, TIME_KEPT, CHANGE_KIND_COUNT };

static void a_lazy_commit_waits_only_if_it_changes_nothing_but_records_of_registers(void **)
{
    static const uint32_t sizes[] = {[SMALL_REGISTER] = 1, [TOMBSTONE] = 0, [LARGE_REGISTER] = SAMPLE_OUTSIDE_BYTES};
    for (enum change_kind kind = 0; kind < CHANGE_KIND_COUNT; kind++) {
        struct store *const store = open_store(true);
        struct store_txn *txn = begin(store, STORE_WRITE);
        assert_int_equal(store_meta_put(txn, "name", KEY), AREG_OK);
        assert_int_equal(store_commit(txn), AREG_OK);
        txn = begin(store, STORE_WRITE);
        if (kind == VALUE_PUT)
            assert_int_equal(store_meta_put(txn, "other", KEY), AREG_OK);
        if (kind == VALUE_DELETED)
            assert_int_equal(store_meta_delete(txn, "name"), AREG_OK);
        if (kind == TIME_KEPT)
            store_time_keep(txn);
        sample_put_one(txn, 1, "key", kind <= LARGE_REGISTER ? sizes[kind] : 1);
        assert_int_equal(store_commit_lazily(txn), AREG_OK);
        assert_int_equal(entry_count(store), 1);
        store_memory_crash(store);
        assert_int_equal(entry_count(store), kind >= LARGE_REGISTER);
        store_close(store);
    }
}

enum { KEY_COUNT = 5 };

/** The `z` of each register's entry; 0: there is no register. */
struct contents {
    uint64_t z[KEY_COUNT];
};

static struct contents contents_of(struct store *store)
{
    struct contents contents = {{0}};
    struct store_txn *const txn = begin(store, STORE_READ);
    for (unsigned i = 0; i < KEY_COUNT; i++) {
        struct stored_register found;
        const enum areg_error error = store_register_get(txn, 1 + i, KEY, &found);
        assert_true(error == AREG_OK || error == AREG_ENOTFOUND);
        contents.z[i] = error ? 0 : found.entries[0].entry.tag.z;
        sample_expect_fragments(txn, &found);
    }
    store_check_invariants(txn);
    store_abort(txn);
    return contents;
}

static bool contents_equal(struct contents a, struct contents b)
{
    return memcmp(&a, &b, sizeof a) == 0;
}

/** All that a crash may leave: the last durable commit, and the lazy ones since. */
struct outcomes {
    struct contents at[200];
    unsigned count;
};

static void crash_into(struct store *store, struct outcomes *outcomes)
{
    store_memory_crash(store);
    const struct contents found = contents_of(store);
    unsigned i = 0;
    while (i < outcomes->count && !contents_equal(found, outcomes->at[i]))
        i++;
    assert_true(i < outcomes->count);
    *outcomes = (struct outcomes){{found}, 1};
}

/** Change one register, and end the transaction in one of many ways. */
static void random_commit(struct random_source *random, struct store *store, struct outcomes *outcomes)
{
    enum { REFUSED, FAILED, FAILED_BUT_COMMITTED, TORN, LAZY, DURABLE = LAZY + 8, END_COUNT = DURABLE + 12 };
    const uint64_t end = random_below(random, END_COUNT);
    const uint32_t index = (uint32_t)random_below(random, KEY_COUNT);
    struct contents next = outcomes->at[outcomes->count - 1];
    struct stored_register now = {0};
    next.z[index] = random_below(random, 4) == 0 ? 0 : 1 + random_below(random, 1000);
    sample_add(&now, next.z[index], random_below(random, 4) == 0 ? SAMPLE_OUTSIDE_BYTES : 1500);
    struct store_txn *const txn = begin(store, STORE_WRITE);
    assert_int_equal(next.z[index] ? store_register_put(txn, 1 + index, KEY, &now)
                                   : store_register_delete(txn, 1 + index, KEY),
                     AREG_OK);
    const enum areg_error error = end == REFUSED ? AREG_EFULL : end < LAZY ? AREG_EIO : AREG_OK;
    if (end < TORN)
        store_memory_fail_commit(store, (struct store_fault){0, error, end == REFUSED || end == FAILED_BUT_COMMITTED});
    if (end == TORN)
        store_memory_tear(txn);
    else
        assert_int_equal(end >= LAZY && end < DURABLE ? store_commit_lazily(txn) : store_commit(txn), error);
    if (end == FAILED_BUT_COMMITTED || end >= DURABLE)
        outcomes->count = 0;
    if (end == FAILED_BUT_COMMITTED || end >= LAZY)
        outcomes->at[outcomes->count++] = next;
    if (error == AREG_EIO) {
        assert_int_equal(store_begin(store, STORE_READ, &(struct store_txn *){NULL}), AREG_EIO);
        assert_int_equal(store_memory_rot_record(store, 1, KEY, 0), AREG_EIO);
        crash_into(store, outcomes);
    }
}

static void a_crash_at_any_time_keeps_all_durable_commits_and_none_that_failed(void **)
{
    static struct outcomes outcomes = {.count = 1};
    struct random_source random = test_random();
    struct store *const store = open_store(true);
    for (int i = 0; i < 2000; i++) {
        random_commit(&random, store, &outcomes);
        assert_true(contents_equal(contents_of(store), outcomes.at[outcomes.count - 1]));
        if (random_below(&random, 40) == 0) {
            assert_int_equal(store_checkpoint(store), AREG_OK);
            outcomes = (struct outcomes){{outcomes.at[outcomes.count - 1]}, 1};
        }
        if (random_below(&random, 20) == 0) {
            store_memory_fail_commit(store, (struct store_fault){.error = AREG_EFULL}); /* The crash cancels it. */
            crash_into(store, &outcomes);
        }
    }
    store_close(store);
}

static void only_commits_that_succeed_get_a_number(void **)
{
    struct store *const store = open_store(true);
    struct store_txn *const before = begin(store, STORE_READ);
    assert_int_equal(write(store, 1, 10), AREG_OK);
    store_memory_fail_commit(store, (struct store_fault){.error = AREG_EFULL});
    assert_int_equal(write(store, 2, 10), AREG_EFULL);
    struct store_txn *const reader = begin(store, STORE_READ);
    struct store_txn *const writer = begin(store, STORE_WRITE);
    assert_int_equal(store_commit_number(reader), store_commit_number(before) + 1);
    assert_int_equal(store_commit_number(writer), store_commit_number(before) + 2);
    store_abort(before);
    store_abort(reader);
    store_abort(writer);
    store_close(store);
}

/* ---------------------------------------------------------------- what the replay finds */

static struct {
    uint64_t generation_count; /* 2 while a checkpoint runs */
    uint64_t last_generation;
    bool is_index_partial;
    bool has_torn_commit;
} replayed;

enum areg_error __real_wal_replay_run(struct wal_replay *replay);
enum areg_error __wrap_wal_replay_run(struct wal_replay *replay);
enum areg_error __wrap_wal_replay_run(struct wal_replay *replay)
{
    static const uint8_t zeroes[WAL_BLOCK_BYTES];
    uint8_t next[WAL_BLOCK_BYTES] = {0};
    const enum areg_error error = __real_wal_replay_run(replay);
    const unsigned file = replay->end.generation % 2;
    if (replay->end.offset < replay->file_bytes[file])
        assert_int_equal(replay->read(replay->files, file, replay->end.offset, next, sizeof next), AREG_OK);
    replayed.generation_count = replay->end.generation - replay->generation + 1;
    replayed.last_generation = replay->end.generation;
    replayed.is_index_partial = replay->has_next;
    replayed.has_torn_commit = memcmp(next, zeroes, sizeof next) != 0;
    return error;
}

/* The simulator relies on this to crash hosts in each phase. */
static void every_twelve_commits_a_checkpoint_begins_writes_a_part_and_ends(void **)
{
    for (uint64_t count = 0; count <= 36; count++) {
        struct store *const store = open_store(true);
        for (uint64_t z = 1; z <= count; z++) {
            assert_int_equal(write(store, z, 1), AREG_OK);
            store_memory_fail_commit(store, (struct store_fault){.error = AREG_EFULL});
            assert_int_equal(write(store, 100, 1), AREG_EFULL);
        }
        store_memory_crash(store);
        const bool is_running = count >= 12 && count % 12 < 8;
        assert_int_equal(replayed.last_generation, 1 + count / 12);
        assert_int_equal(replayed.generation_count, 1 + is_running);
        assert_int_equal(replayed.is_index_partial, is_running && count % 12 >= 4);
        assert_int_equal(entry_count(store), count);
        store_close(store);
    }
}

static void a_power_cut_leaves_a_part_of_its_commit_in_the_log(void **)
{
    for (unsigned i = 0; i < 8; i++) {
        const bool sync = i & 1;
        const bool has_change = i & 2;
        struct store *const store = open_store(sync);
        struct store_txn *const txn = begin(store, STORE_WRITE);
        if (has_change)
            sample_put_one(txn, 1, "key", FRAGMENT_INLINE_BYTES_MAX);
        store_memory_fail_commit(store, (struct store_fault){.error = AREG_EIO});
        if (i & 4)
            store_memory_tear(txn);
        else
            assert_int_equal(store_commit(txn), AREG_EIO);
        store_memory_crash(store);
        assert_int_equal(replayed.has_torn_commit, sync && has_change);
        assert_int_equal(entry_count(store), 0);
        store_close(store);
    }
}

static void a_torn_commit_lacks_the_chosen_sectors_and_has_one_wrong_byte(void **)
{
    enum { SECTOR_BYTES = 512, USED_BYTES = 4 * SECTOR_BYTES, RANDOM = 0x1 | 0x2 << 4 | 0x3 << 6 | 0x3 << 8 };
    static uint8_t value[USED_BYTES];
    struct memory_log log = {0};
    struct change change = {.table = TABLE_REGISTERS, .key = KEY, .value = slice_borrow(value, SECTOR_BYTES)};
    memset(value, 7, sizeof value);
    change.value.bytes += USED_BYTES - WAL_HEAD_BYTES - wal_change_bytes(&change);
    assert_int_equal(memory_log_rotate(&log), AREG_OK);
    assert_int_equal(memory_log_add(&log, &change), AREG_OK);
    memory_log_tear(&log, RANDOM);
    for (size_t i = 0; i < USED_BYTES; i++) {
        const uint8_t expected = i == RANDOM % USED_BYTES ? (uint8_t)~log.commit[i]
                                 : i / SECTOR_BYTES == 1  ? 0
                                                          : log.commit[i];
        assert_int_equal(log.files[1][log.end_bytes + i], expected);
    }
    memory_log_fini(&log);
}

static void without_sync_only_a_checkpoint_makes_anything_durable(void **)
{
    struct store *const store = open_store(false);
    struct store_txn *const txn = begin(store, STORE_WRITE);
    sample_put_one(txn, 1, "key", SAMPLE_OUTSIDE_BYTES);
    assert_int_equal(store_commit(txn), AREG_OK);
    assert_int_equal(store_checkpoint(store), AREG_OK);
    for (uint64_t z = 2; z < 40; z++)
        assert_int_equal(write(store, z, 1), AREG_OK);
    store_memory_crash(store);
    assert_int_equal(entry_count(store), 1);
    assert_int_equal(contents_of(store).z[0], 1);
    store_close(store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_crash_takes_what_was_not_committed),
        cmocka_unit_test(without_sync_a_crash_takes_what_was_committed_since),
        cmocka_unit_test(a_full_disk_fails_one_commit_and_the_store_goes_on),
        cmocka_unit_test(after_a_failed_disk_nothing_works_until_the_restart),
        cmocka_unit_test(any_rotten_bit_of_a_fragment_is_noticed_and_only_there),
        cmocka_unit_test(rot_flips_the_chosen_bit_of_the_chosen_fragment_or_handoff),
        cmocka_unit_test(rot_of_a_record_always_hits_its_head),
        cmocka_unit_test(the_space_in_use_is_that_of_keys_and_values_and_counts_against_the_quota),
        cmocka_unit_test(a_lazy_commit_waits_only_if_it_changes_nothing_but_records_of_registers),
        cmocka_unit_test(a_crash_at_any_time_keeps_all_durable_commits_and_none_that_failed),
        cmocka_unit_test(only_commits_that_succeed_get_a_number),
        cmocka_unit_test(every_twelve_commits_a_checkpoint_begins_writes_a_part_and_ends),
        cmocka_unit_test(a_power_cut_leaves_a_part_of_its_commit_in_the_log),
        cmocka_unit_test(a_torn_commit_lacks_the_chosen_sectors_and_has_one_wrong_byte),
        cmocka_unit_test(without_sync_only_a_checkpoint_makes_anything_durable),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
