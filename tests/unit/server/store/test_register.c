/*
 * Registers and fragments: random histories of transactions on both stores, compared with a model after every one.
 */
#include "bench.h"
#include "model.h"
#include "samples.h"
#include "tests/unit/seed.h"

#include "codec/checksum.h"
#include "server/store/record.h"
#include "server/store/share.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

enum { SLOT_COUNT = MODEL_SLOT_MAX, KEY_COUNT = 32, TRANSACTION_COUNT = 150 };

struct history {
    struct random_source random;
    struct bench bench;
    uint8_t keys[KEY_COUNT][AREG_KEY_BYTES_MAX];
    size_t key_bytes[KEY_COUNT];
    struct model committed;
    struct model now;
    struct model seen; /* by `reader` */
    struct store_txn *reader;
    uint64_t z;
};

/* ---------------------------------------------------------------- choices */

/** Lengths around the limits of core/register/key.h, and many common prefixes. */
static void keys_make(struct history *history)
{
    static const size_t lengths[] = {1, 2, 3, 20, 447, 448, 449, 463, 464, 465, 600, AREG_KEY_BYTES_MAX};
    for (int i = 0; i < KEY_COUNT; i++) {
        history->key_bytes[i] = lengths[random_below(&history->random, sizeof lengths / sizeof *lengths)];
        const uint8_t fill = random_below(&history->random, 2) ? 0xff : 0;
        memset(history->keys[i], fill, AREG_KEY_BYTES_MAX);
        /* A few bytes differ, at the front or at the very end. */
        history->keys[i][0] = (uint8_t)random_below(&history->random, 3);
        history->keys[i][history->key_bytes[i] - 1] = (uint8_t)random_next(&history->random);
    }
}

static struct slice key_choose(struct history *history)
{
    const uint64_t i = random_below(&history->random, KEY_COUNT);
    return slice_borrow(history->keys[i], history->key_bytes[i]);
}

static uint32_t slot_choose(struct history *history)
{
    return 1 + (uint32_t)random_below(&history->random, SLOT_COUNT);
}

static uint32_t fragment_bytes_choose(struct history *history)
{
    static const uint32_t limits[] = {0, 1, FRAGMENT_INLINE_BYTES_MAX, BLOCK_BYTES, 2 * BLOCK_BYTES};
    switch (random_below(&history->random, 4)) {
    case 0: {
        const uint32_t limit = limits[random_below(&history->random, sizeof limits / sizeof *limits)];
        return limit + (uint32_t)random_below(&history->random, 2);
    }
    case 1:
        return (uint32_t)random_below(&history->random, 30000);
    default:
        return (uint32_t)random_below(&history->random, 200);
    }
}

/* ---------------------------------------------------------------- operations */

static void register_change(struct history *history, struct store_txn *txn)
{
    const uint32_t slot = slot_choose(history);
    const struct slice key = key_choose(history);
    struct stored_register state;
    const enum areg_error error = store_register_get(txn, slot, key, &state);
    assert_true(error == AREG_OK || error == AREG_ENOTFOUND);
    struct slice payloads[4] = {{0}};

    while (state.entry_count > 0 && random_below(&history->random, 3) == 0)
        entry_remove(&state, (uint32_t)random_below(&history->random, state.entry_count));
    if (state.entry_count > 0 && random_below(&history->random, 4) == 0)
        state.entries[random_below(&history->random, state.entry_count)].entry.flags ^= ENTRY_DAMAGED;
    for (uint64_t i = random_below(&history->random, 5); i > 0 && state.entry_count < ENTRY_COUNT_MAX; i--) {
        const struct tag tag = {1000 + random_below(&history->random, 1000), ++history->z};
        const struct stored_entry entry = entry_make(tag, fragment_bytes_choose(history));
        payloads[i - 1] = entry.payload;
        entry_insert(&state, &entry);
    }
    state.trimmed.z += random_below(&history->random, 2);
    state.confirmed.w ^= random_below(&history->random, 2);

    assert_int_equal(store_register_put(txn, slot, key, &state), AREG_OK);
    model_put(&history->now, slot, key, &state);
    for (int i = 0; i < 4; i++)
        slice_unref(&payloads[i]);
}

/** Put an entry of one slot into another one, as a change does. It replaces an entry with its tag. */
static void register_share(struct history *history, struct store_txn *txn)
{
    if (history->now.count == 0)
        return;
    const struct model_register *const chosen =
        &history->now.registers[random_below(&history->random, history->now.count)];
    const struct slice key = model_key(chosen);
    const uint32_t slot = slot_choose(history);
    struct stored_register from;
    struct stored_register to;
    assert_int_equal(store_register_get(txn, chosen->slot, key, &from), AREG_OK);
    (void)!store_register_get(txn, slot, key, &to);
    if (from.entry_count == 0 || to.entry_count == ENTRY_COUNT_MAX)
        return;
    const struct stored_entry *const original = &from.entries[random_below(&history->random, from.entry_count)];
    struct stored_entry entry = entry_make(original->entry.tag, original->fragment_bytes);
    entry.shared_place = store_share_of(original);
    for (uint32_t i = to.entry_count; i-- > 0;)
        if (tag_equal(to.entries[i].entry.tag, entry.entry.tag))
            entry_remove(&to, i);
    entry_insert(&to, &entry);
    assert_int_equal(store_register_put(txn, slot, key, &to), AREG_OK);
    model_put(&history->now, slot, key, &to);
    slice_unref(&entry.payload);
}

/** Each stored fragment has a name, and the figures count it once. */
static void expect_no_orphan(const struct model *model, struct store_txn *txn)
{
    static uint8_t name_counts[1 << 14];
    uint64_t shared_bytes = 0;
    memset(name_counts, 0, sizeof name_counts);
    for (const struct model_register *at = model->registers; at < model->registers + model->count; at++) {
        struct stored_register found;
        assert_int_equal(store_register_get(txn, at->slot, model_key(at), &found), AREG_OK);
        for (uint32_t i = 0; i < found.entry_count; i++) {
            const uint64_t place = found.entries[i].place == PLACE_INLINE ? 0 : found.entries[i].place;
            assert_true(place < sizeof name_counts);
            shared_bytes += place != 0 && name_counts[place]++ > 0 ? found.entries[i].fragment_bytes : 0;
        }
    }
    uint8_t from[FRAGMENT_KEY_BYTES];
    struct slice key;
    struct slice value;
    for (uint64_t number = 1;
         txn->store->backend->seek(txn, TABLE_FRAGMENTS, fragment_key(number, from), 0, &key, &value) == AREG_OK;
         number++) {
        number = fragment_number(key);
        assert_true(!share_key_is(key) && number < sizeof name_counts && name_counts[number] > 0);
    }
    struct store_stats stats;
    assert_int_equal(store_stats_get(txn, &stats), AREG_OK);
    assert_int_equal(stats.shared_bytes, shared_bytes);
}

static void register_delete(struct history *history, struct store_txn *txn)
{
    const uint32_t slot = slot_choose(history);
    const struct slice key = key_choose(history);
    assert_int_equal(store_register_delete(txn, slot, key), AREG_OK);
    model_delete(&history->now, slot, key);
}

static void look(struct history *history, struct store_txn *txn)
{
    model_expect_register(&history->now, txn, slot_choose(history), key_choose(history));
    struct slice prefix = key_choose(history);
    prefix.bytes = random_below(&history->random, prefix.bytes + 1);
    const struct slice afters[] = {key_choose(history), key_choose(history), prefix, {0}};
    const struct slice after = afters[random_below(&history->random, 4)];
    model_expect_scan(&history->now, txn, slot_choose(history), prefix, after);
}

static void transaction(struct history *history)
{
    struct store_txn *txn = bench_begin(&history->bench, STORE_WRITE);
    history->now = history->committed;
    for (uint64_t i = random_below(&history->random, 8); i > 0; i--) {
        const uint64_t choice = random_below(&history->random, 13);
        if (choice < 6)
            register_change(history, txn);
        else if (choice < 7)
            register_delete(history, txn);
        else if (choice < 10)
            register_share(history, txn);
        else
            look(history, txn);
    }
    if (random_below(&history->random, 4) == 0) {
        store_abort(txn);
        history->now = history->committed;
        return;
    }
    bench_commit(txn);
    history->committed = history->now;
}

static void reader_begin(struct history *history)
{
    history->reader = bench_begin(&history->bench, STORE_READ);
    history->seen = history->committed;
}

static void reader_end(struct history *history)
{
    if (history->reader) {
        model_expect(&history->seen, history->reader);
        expect_no_orphan(&history->seen, history->reader);
    }
    store_abort(history->reader);
    history->reader = NULL;
}

static void run_history(enum bench_kind kind, uint64_t seed)
{
    struct history *const history = calloc(1, sizeof *history);
    assert_non_null(history);
    history->random.state = seed;
    keys_make(history);
    bench_init(&history->bench, kind);
    for (int i = 0; i < TRANSACTION_COUNT; i++) {
        if (random_below(&history->random, 5) == 0) {
            reader_end(history);
            reader_begin(history);
        }
        transaction(history);
        if (random_below(&history->random, 20) == 0) {
            reader_end(history);
            bench_reopen(&history->bench);
        }
    }
    reader_end(history);
    reader_begin(history);
    reader_end(history);
    bench_fini(&history->bench);
    free(history);
}

/* ---------------------------------------------------------------- cases */

static void both_stores_agree_with_a_model_through_random_transactions(void **)
{
    struct random_source random = test_random();
    const uint64_t seed = random_next(&random);
    run_history(BENCH_MEMORY, seed);
    run_history(BENCH_LMDB, seed);
}

static void put_one(struct store_txn *txn, struct slice key, struct tag tag, uint32_t fragment_bytes)
{
    struct stored_register state;
    (void)!store_register_get(txn, 1, key, &state);
    struct stored_entry entry = entry_make(tag, fragment_bytes);
    entry_insert(&state, &entry);
    assert_int_equal(store_register_put(txn, 1, key, &state), AREG_OK);
    slice_unref(&entry.payload);
}

static void readers_see_only_what_was_committed_when_they_began(void **state)
{
    struct bench *const bench = *state;
    const struct slice key = slice_borrow("k", 1);
    struct stored_register found;
    struct store_txn *const writer = bench_begin(bench, STORE_WRITE);
    put_one(writer, key, (struct tag){1, 1}, 5000);

    struct store_txn *const before = bench_begin(bench, STORE_READ);
    assert_int_equal(store_register_get(before, 1, key, &found), AREG_ENOTFOUND);
    bench_commit(writer);
    assert_int_equal(store_register_get(before, 1, key, &found), AREG_ENOTFOUND);
    struct store_txn *const after = bench_begin(bench, STORE_READ);
    assert_int_equal(store_register_get(after, 1, key, &found), AREG_OK);
    store_abort(before);
    store_abort(after);
}

static void keys_that_differ_only_in_their_digest_are_listed_with_their_own_bytes(void **state)
{
    struct bench *const bench = *state;
    struct model *const model = calloc(1, sizeof *model);
    uint8_t bytes[AREG_KEY_BYTES_MAX];
    memset(bytes, 'a', sizeof bytes);
    struct store_txn *txn = bench_begin(bench, STORE_WRITE);
    for (uint8_t i = 0; i < 20; i++) {
        bytes[AREG_KEY_BYTES_MAX - 1] = i;
        const struct slice key = slice_borrow(bytes, sizeof bytes);
        const struct stored_register empty = {.trimmed = {i, 1}};
        assert_int_equal(store_register_put(txn, 1, key, &empty), AREG_OK);
        model_put(model, 1, key, &empty);
    }
    for (uint8_t i = 0; i < 20; i++) {
        const struct slice key = model_key(&model->registers[i]);
        model_expect_scan(model, txn, 1, slice_borrow(key.at, 460), key);
        model_expect_scan(model, txn, 1, key, (struct slice){0});
    }
    model_expect(model, txn);
    store_abort(txn);
    free(model);
}

static void a_full_list_of_a_long_key_fits(void **state)
{
    struct bench *const bench = *state;
    struct model *const model = calloc(1, sizeof *model);
    uint8_t bytes[AREG_KEY_BYTES_MAX];
    memset(bytes, 'x', sizeof bytes);
    const struct slice key = slice_borrow(bytes, sizeof bytes);
    struct store_txn *const txn = bench_begin(bench, STORE_WRITE);
    for (uint64_t i = 1; i <= ENTRY_COUNT_MAX; i++)
        put_one(txn, key, (struct tag){i, 7}, (uint32_t)i * 20);
    struct stored_register found;
    assert_int_equal(store_register_get(txn, 1, key, &found), AREG_OK);
    model_put(model, 1, key, &found);
    bench_commit(txn);
    bench_reopen(bench);
    struct store_txn *const reader = bench_begin(bench, STORE_READ);
    model_expect(model, reader);
    store_abort(reader);
    free(model);
}

static void a_large_fragment_survives_and_leaves_no_piece_behind(void **state)
{
    struct bench *const bench = *state;
    const struct slice key = slice_borrow("large", 5);
    struct store_txn *txn = bench_begin(bench, STORE_WRITE);
    struct store_stats empty;
    assert_int_equal(store_stats_get(txn, &empty), AREG_OK);
    put_one(txn, key, (struct tag){1, 1}, AREG_VALUE_BYTES_MAX);
    bench_commit(txn);

    txn = bench_begin(bench, STORE_READ);
    struct stored_register found;
    struct slice fragment;
    assert_int_equal(store_register_get(txn, 1, key, &found), AREG_OK);
    assert_int_equal(store_fragment_get(txn, &found.entries[0], &fragment), AREG_OK);
    assert_int_equal(fragment.bytes, AREG_VALUE_BYTES_MAX);
    slice_unref(&fragment);
    store_abort(txn);

    txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_register_delete(txn, 1, key), AREG_OK);
    struct store_stats stats;
    assert_int_equal(store_stats_get(txn, &stats), AREG_OK);
    assert_int_equal(stats.fragment_bytes, 0);
    assert_true(stats.used_bytes < empty.used_bytes + 64 * 4096);
    bench_commit(txn);
}

static void a_fragment_that_was_dropped_is_gone_although_its_entry_is_kept(void **state)
{
    struct bench *const bench = *state;
    const struct slice key = slice_borrow("k", 1);
    struct store_txn *const txn = bench_begin(bench, STORE_WRITE);
    for (uint32_t bytes = 10; bytes <= 100000; bytes *= 100) {
        struct stored_register now;
        put_one(txn, key, (struct tag){bytes, 1}, bytes);
        assert_int_equal(store_register_get(txn, 1, key, &now), AREG_OK);
        now.entries[0].place = 0;
        now.entries[0].fragment_bytes = 0;
        now.entries[0].payload = (struct slice){0};
        now.entries[0].entry.flags |= ENTRY_DAMAGED;
        assert_int_equal(store_register_put(txn, 1, key, &now), AREG_OK);
        struct store_stats stats;
        assert_int_equal(store_stats_get(txn, &stats), AREG_OK);
        assert_int_equal(stats.fragment_bytes, 0);
        assert_int_equal(stats.entry_count, 1);
        assert_true(stats.used_bytes < 60000);
        assert_int_equal(store_register_delete(txn, 1, key), AREG_OK);
    }
    store_abort(txn);
}

static void attributes_stay_with_their_entries(void **state)
{
    struct bench *const bench = *state;
    const struct slice key = slice_borrow("k", 1);
    struct lineage lineage;
    struct stored_register now;
    struct store_txn *txn = bench_begin(bench, STORE_WRITE);
    for (uint32_t i = 0; i < ENTRY_COUNT_MAX; i++) {
        (void)!store_register_get(txn, 1, key, &now);
        struct stored_entry entry = entry_make((struct tag){i + 1, 1}, 100);
        lineage_init_root(&lineage, entry.entry.tag);
        lineage_add_attributes(&lineage, &(struct attributes){.ttl_ms = i});
        entry.entry.lineage = lineage_slice(&lineage);
        entry_insert(&now, &entry);
        assert_int_equal(store_register_put(txn, 1, key, &now), AREG_OK);
        slice_unref(&entry.payload);
    }
    bench_commit(txn);
    bench_reopen(bench);
    txn = bench_begin(bench, STORE_READ);
    assert_int_equal(store_register_get(txn, 1, key, &now), AREG_OK);
    for (uint32_t i = 0; i < ENTRY_COUNT_MAX; i++) {
        assert_int_equal(lineage_attributes(now.entries[i].entry.lineage).ttl_ms, i);
        assert_int_equal(now.entries[i].due_ms, i ? i + 1 : 0);
        assert_int_equal(store_fragment_verify(txn, &now.entries[i]), AREG_OK);
    }
    store_abort(txn);
}

static void timers_follow_their_entries_through_a_restart(void **state)
{
    static const uint8_t text[AREG_KEY_BYTES_MAX];
    struct bench *const bench = *state;
    const struct slice key = slice_borrow(text, sizeof text);
    struct stored_register now = {0};
    struct lineage lineage;
    lineage_init_root(&lineage, (struct tag){1, 1});
    lineage_add_attributes(&lineage, &(struct attributes){.ttl_ms = 900});
    for (uint64_t z = 1; z <= 2; z++) {
        struct stored_entry entry = entry_make((struct tag){z, 1}, 0);
        slice_unref(&entry.payload);
        entry.entry.lineage = lineage_slice(&lineage);
        entry.entry.ttl_left_ms = 100 * z;
        entry_insert(&now, &entry);
    }
    struct store_txn *txn = bench_begin(bench, STORE_WRITE);
    store_time_set(txn, 5000);
    assert_int_equal(store_register_put(txn, 7, key, &now), AREG_OK);
    bench_commit(txn);
    bench_reopen(bench);

    txn = bench_begin(bench, STORE_WRITE);
    struct store_stats stats;
    assert_int_equal(store_stats_get(txn, &stats), AREG_OK);
    assert_true(stats.register_count == 1 && stats.timer_count == 2 && store_time_stored_ms(txn) == 5000);
    struct store_timer timer = store_timer_before(0);
    struct slice found_key;
    assert_int_equal(store_timer_next(txn, &timer), AREG_OK);
    assert_int_equal(store_timer_register(txn, &timer, &found_key, &now), AREG_OK);
    assert_true(timer.due_ms == 5101 && timer.slot == 7 && slice_equal(found_key, key));
    store_check_invariants(txn);
    now.confirmed = (struct tag){2, 1};
    assert_int_equal(store_register_put(txn, 7, key, &now), AREG_OK);
    store_check_invariants(txn);
    timer = store_timer_before(0);
    assert_int_equal(store_timer_next(txn, &timer), AREG_OK);
    assert_int_equal(timer.due_ms, 5201);
    assert_int_equal(store_timer_next(txn, &timer), AREG_ENOTFOUND);
    assert_int_equal(store_register_delete(txn, 7, key), AREG_OK);
    assert_false(store_has_timers(txn));
    bench_commit(txn);
    bench_reopen(bench);
}

static bool stop_at_once(struct slice key, const struct stored_register *found, void *arg)
{
    (void)key;
    (void)found;
    return ++*(unsigned *)arg < 3;
}

static void a_scan_stops_when_it_is_told_to(void **state)
{
    struct bench *const bench = *state;
    struct store_txn *const txn = bench_begin(bench, STORE_WRITE);
    for (uint8_t i = 0; i < 10; i++)
        put_one(txn, slice_borrow(&i, 1), (struct tag){1, 1}, 10);
    unsigned count = 0;
    const struct slice none = {0};
    assert_int_equal(store_register_scan(txn, 1, none, none, stop_at_once, &count), AREG_OK);
    assert_int_equal(count, 3);
    store_abort(txn);
}

static void a_fragment_is_inline_as_long_as_it_is_small_and_its_record_fits_a_page(void **state)
{
    struct store_txn *const txn = bench_begin(*state, STORE_WRITE);
    for (uint32_t excess = 0; excess < 2; excess++) {
        struct stored_register now = {0};
        sample_add(&now, 1, FRAGMENT_INLINE_BYTES_MAX + 1);
        sample_add(&now, 2, FRAGMENT_INLINE_BYTES_MAX);
        sample_add(&now, 3, 0);
        const size_t used_bytes = register_head_bytes_max(text_slice("k"), &now) + FRAGMENT_INLINE_BYTES_MAX;
        now.entry_count--;
        sample_add(&now, 3, (uint32_t)(RECORD_PAGE_BYTES - used_bytes) + excess);
        sample_put(txn, 1, "k", &now);
        sample_get(txn, 1, "k", &now);
        assert_true(now.entries[0].place != PLACE_INLINE && now.entries[1].place == PLACE_INLINE);
        assert_int_equal(now.entries[2].place == PLACE_INLINE, excess == 0);
    }

    /* Once the head alone fills the page, only empty fragments stay inline. */
    struct stored_register now;
    static struct lineage lineages[ENTRY_COUNT_MAX];
    sample_get(txn, 1, "k", &now);
    for (uint32_t i = now.entry_count; i < ENTRY_COUNT_MAX; i++)
        sample_set_ttl(sample_add(&now, 1 + i, 0), &lineages[i], 1);
    sample_put(txn, 1, "k", &now);
    sample_get(txn, 1, "k", &now);
    for (uint32_t i = 0; i < now.entry_count; i++)
        assert_int_equal(now.entries[i].place == PLACE_INLINE, now.entries[i].fragment_bytes == 0);
    sample_expect_fragments(txn, &now);
    store_check_invariants(txn);
    store_abort(txn);
}

static void a_fragment_with_another_checksum_size_or_place_is_corrupt(void **state)
{
    static const uint32_t sizes[] = {0, SAMPLE_INLINE_BYTES, SAMPLE_OUTSIDE_BYTES, SAMPLE_BYTES_MAX};
    struct store_txn *const txn = bench_begin(*state, STORE_WRITE);
    for (size_t i = 0; i < 4; i++) {
        struct stored_register found;
        struct slice fragment;
        sample_put_one(txn, 1, "k", sizes[i]);
        sample_get(txn, 1, "k", &found);
        assert_int_equal(store_fragment_get(txn, &found.entries[0], &fragment), AREG_OK);
        assert_int_equal(fragment.owner == NULL, sizes[i] == 0);
        assert_true(sizes[i] <= PIECE_BYTES_MAX || (uintptr_t)fragment.at % DIRECT_ALIGNMENT_BYTES == 0);
        slice_unref(&fragment);
        for (unsigned flaw = 0; flaw < (sizes[i] > FRAGMENT_INLINE_BYTES_MAX ? 3 : 1); flaw++) {
            struct stored_entry wrong = found.entries[0];
            wrong.entry.fragment_checksum ^= flaw == 0 ? UINT32_C(1) << 31 : 0;
            wrong.fragment_bytes += flaw == 1 ? BLOCK_BYTES : 0;
            wrong.place += flaw == 2 ? 4 * GIB : 0;
            fragment = text_slice("stale");
            assert_int_equal(store_fragment_verify(txn, &wrong), AREG_ECORRUPT);
            assert_int_equal(store_fragment_get(txn, &wrong, &fragment), AREG_ECORRUPT);
            assert_int_equal(fragment.bytes, 0);
        }
    }
    assert_int_equal(store_fragment_verify(txn, &(struct stored_entry){.place = 99}), AREG_OK);
    struct fragment_probe probes[2] = {{.place = 99, .fragment_bytes = 1, .is_intact = true}, {.is_intact = true}};
    store_fragments_probe(txn, probes, 1);
    assert_true(!probes[0].is_intact && probes[1].is_intact);
    store_abort(txn);
}

static void a_register_that_is_not_there_is_empty(void **state)
{
    struct stored_register found;
    memset(&found, 0xff, sizeof found);
    struct store_txn *const txn = bench_begin(*state, STORE_READ);
    assert_int_equal(store_register_get(txn, 1, text_slice("k"), &found), AREG_ENOTFOUND);
    assert_true(tag_is_zero(found.trimmed) && tag_is_zero(found.confirmed) && tag_is_zero(found.promised));
    assert_true(found.entry_count == 0 && found.handoff_count == 0);
    store_abort(txn);
}

struct listing {
    unsigned intact_count;
    unsigned corrupt_count;
    bool has_gap;
};

static bool listing_add(struct slice key, const struct stored_register *found, void *arg)
{
    struct listing *const listing = arg;
    assert_true(key_is_valid(key));
    listing->intact_count += found != NULL;
    listing->corrupt_count += found == NULL;
    return true;
}

static void expect_listing(struct store_txn *txn, unsigned intact_count, unsigned corrupt_count, bool has_gap)
{
    const struct slice none = {0};
    struct listing listing = {.has_gap = !has_gap};
    assert_int_equal(store_register_list(txn, 1, none, none, listing_add, &listing, &listing.has_gap), AREG_OK);
    assert_int_equal(listing.intact_count, intact_count);
    assert_int_equal(listing.corrupt_count, corrupt_count);
    assert_int_equal(listing.has_gap, has_gap);
}

static void a_record_under_the_wrong_kind_of_key_is_corrupt_and_is_skipped_if_its_key_is_unknown(void **state)
{
    char long_key[KEY_SORT_BYTES_MAX + 1] = "";
    struct key_sort_form form;
    struct stored_register found;
    memset(long_key, 'l', KEY_SORT_BYTES_MAX);
    key_sort_form(text_slice(long_key), &form);
    const struct slice long_form = slice_borrow(form.at, form.bytes);
    struct store_txn *const txn = bench_begin(*state, STORE_WRITE);
    sample_put_one(txn, 2, long_key, 1);
    sample_put_one(txn, 2, "short", 1);
    sample_put_one(txn, 1, "intact", 1);
    const struct slice long_record = raw_get(txn, raw_register_key(2, long_form));
    const struct slice short_record = raw_get(txn, raw_register_key(2, text_slice("short")));
    expect_listing(txn, 1, 0, false);

    raw_put(txn, raw_register_key(1, text_slice("short")), long_record);
    assert_int_equal(store_register_get(txn, 1, text_slice("short"), &found), AREG_ECORRUPT);
    assert_int_equal(found.entry_count, 0);
    assert_int_equal(store_register_put(txn, 1, text_slice("short"), &found), AREG_ECORRUPT);
    raw_put(txn, raw_register_key(1, long_form), long_record);
    raw_damage(txn, raw_register_key(1, long_form));
    expect_listing(txn, 1, 2, false);

    raw_put(txn, raw_register_key(1, long_form), short_record);
    expect_listing(txn, 1, 1, true);
    raw_delete(txn, raw_register_key(1, long_form));
    raw_put(txn, raw_register_key(1, (struct slice){0}), short_record);
    expect_listing(txn, 1, 1, true);
    raw_delete(txn, raw_register_key(1, (struct slice){0}));
    form.at[form.bytes - 1] ^= 1;
    raw_put(txn, raw_register_key(1, long_form), long_record);
    raw_damage(txn, raw_register_key(1, long_form));
    expect_listing(txn, 1, 1, true);
    store_abort(txn);
}

static void records_that_scans_skip_are_deleted_with_their_fragments_and_only_in_their_slot(void **state)
{
    char long_key[AREG_KEY_BYTES_MAX + 1] = "";
    struct key_sort_form form;
    struct store_txn *const txn = bench_begin(*state, STORE_WRITE);
    sample_put_one(txn, 2, "k", SAMPLE_OUTSIDE_BYTES);
    for (int i = 0; i < 3; i++) {
        memset(long_key, 'a' + i, AREG_KEY_BYTES_MAX);
        key_sort_form(text_slice(long_key), &form);
        sample_put_one(txn, 1, long_key, SAMPLE_OUTSIDE_BYTES);
        raw_put(txn, raw_register_key(1, slice_borrow(form.at, form.bytes)), text_slice("no record"));
    }
    expect_listing(txn, 0, 0, true);
    assert_int_equal(store_register_delete_hidden(txn, 1), AREG_OK);
    expect_listing(txn, 0, 0, false);
    assert_int_equal(stats_of(txn).register_count, 1);
    store_check_invariants(txn);
    store_abort(txn);
}

static void a_key_that_is_longer_than_any_that_the_store_writes_ends_a_walk(void **state)
{
    static const uint8_t zeroes[STORE_TIMER_ID_BYTES_MAX + 2];
    const struct slice none = {0};
    for (size_t excess = 0; excess <= 2; excess++) {
        struct store_txn *const txn = bench_begin(*state, STORE_WRITE);
        raw_put(txn, raw_register_key(1, slice_borrow(zeroes, STORE_TIMER_ID_BYTES_MAX + excess)),
                text_slice("no record"));
        assert_int_equal(store_register_scan(txn, 1, none, none, listing_add, &(struct listing){0}),
                         excess == 0 ? AREG_OK : AREG_ECORRUPT);
        assert_int_equal(store_register_delete_hidden(txn, 1), excess < 2 ? AREG_OK : AREG_ECORRUPT);
        store_abort(txn);
    }
}

/* ---------------------------------------------------------------- main */

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_stores_agree_with_a_model_through_random_transactions),
        BENCH_CASES(readers_see_only_what_was_committed_when_they_began),
        BENCH_CASES(keys_that_differ_only_in_their_digest_are_listed_with_their_own_bytes),
        BENCH_CASES(a_full_list_of_a_long_key_fits),
        BENCH_CASES(a_large_fragment_survives_and_leaves_no_piece_behind),
        BENCH_CASES(a_fragment_that_was_dropped_is_gone_although_its_entry_is_kept),
        BENCH_CASES(attributes_stay_with_their_entries),
        BENCH_CASES(timers_follow_their_entries_through_a_restart),
        BENCH_CASES(a_scan_stops_when_it_is_told_to),
        MEMORY_CASE(a_fragment_is_inline_as_long_as_it_is_small_and_its_record_fits_a_page),
        BENCH_CASES(a_fragment_with_another_checksum_size_or_place_is_corrupt),
        MEMORY_CASE(a_register_that_is_not_there_is_empty),
        MEMORY_CASE(a_record_under_the_wrong_kind_of_key_is_corrupt_and_is_skipped_if_its_key_is_unknown),
        MEMORY_CASE(records_that_scans_skip_are_deleted_with_their_fragments_and_only_in_their_slot),
        MEMORY_CASE(a_key_that_is_longer_than_any_that_the_store_writes_ends_a_walk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
