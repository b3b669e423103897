/*
 * Fragments that another thread fetches, while their registers change.
 */
#include "bench.h"
#include "samples.h"

#include "codec/checksum.h"

enum { SLOT = 1 };

static void write_value(struct bench *bench, const char *key, uint64_t z, uint32_t fragment_bytes)
{
    struct stored_register now = {0};
    struct store_txn *txn = bench_begin(bench, STORE_WRITE);
    sample_add(&now, z, fragment_bytes);
    sample_put(txn, SLOT, key, &now);
    bench_commit(txn);
}

/* The outcome of a read of "k" that may not wait. A fragment that it gives must be that of the entry. */
static enum areg_error try_read(struct bench *bench, struct fragment_fetch *fetch)
{
    struct stored_register found;
    struct slice fragment;
    struct store_txn *txn = bench_begin(bench, STORE_READ);
    sample_get(txn, SLOT, "k", &found);
    store_defer_reads(txn, fetch);
    const enum areg_error error = store_fragment_get(txn, &found.entries[0], &fragment);
    assert_int_equal(fragment.bytes, error ? 0 : found.entries[0].fragment_bytes);
    assert_true(error || checksum_fragment(fragment) == found.entries[0].entry.fragment_checksum);
    slice_unref(&fragment);
    store_abort(txn);
    return error;
}

static void a_fragment_in_its_record_needs_no_fetch(void **state)
{
    struct fragment_fetch fetch = {0};
    write_value(*state, "k", 1, SAMPLE_INLINE_BYTES);
    assert_int_equal(try_read(*state, &fetch), AREG_OK);
    assert_int_equal(fetch.place, 0);
}

static void a_large_fragment_is_read_after_its_fetch(void **state)
{
    struct bench *bench = *state;
    struct fragment_fetch fetch = {.cached_bytes_max = SAMPLE_BYTES_MAX - 1};
    write_value(bench, "k", 1, SAMPLE_BYTES_MAX);
    assert_int_equal(try_read(bench, &fetch), AREG_EBUSY);
    store_fragment_fetch(bench->store, &fetch);
    assert_int_equal(try_read(bench, &fetch), AREG_OK);
    slice_unref(&fetch.fragment);
}

static void a_fragment_that_was_replaced_before_or_after_its_fetch_is_read_anew(void **state)
{
    struct bench *bench = *state;
    for (unsigned is_before = 0; is_before < 2; is_before++) {
        struct fragment_fetch fetch = {0};
        write_value(bench, "k", 1, SAMPLE_OUTSIDE_BYTES);
        assert_int_equal(try_read(bench, &fetch), AREG_EBUSY);
        if (!is_before)
            store_fragment_fetch(bench->store, &fetch);
        write_value(bench, "k", 2, SAMPLE_OUTSIDE_BYTES);
        write_value(bench, "other", 3, SAMPLE_OUTSIDE_BYTES); /* takes the blocks */
        if (is_before)
            store_fragment_fetch(bench->store, &fetch);
        assert_int_equal(fetch.error, is_before ? AREG_ECORRUPT : AREG_OK);
        if (try_read(bench, &fetch) == AREG_EBUSY) /* or else the cache has had the new one */
            store_fragment_fetch(bench->store, &fetch);
        assert_int_equal(try_read(bench, &fetch), AREG_OK);
        slice_unref(&fetch.fragment);
    }
}

static void a_busy_writer_does_not_starve_a_read(void **state)
{
    struct bench *bench = *state;
    struct fragment_fetch fetch = {0};
    write_value(bench, "k", 1, SAMPLE_OUTSIDE_BYTES);
    for (uint64_t z = 2; try_read(bench, &fetch) == AREG_EBUSY; z++) {
        assert_true(fetch.done_count < FETCH_COUNT_MAX);
        store_fragment_fetch(bench->store, &fetch);
        write_value(bench, "k", z, SAMPLE_OUTSIDE_BYTES);
    }
    assert_true(fetch.done_count > 0);
    slice_unref(&fetch.fragment);
}

static void a_fetch_finds_damage(void **state)
{
    struct bench *bench = *state;
    struct fragment_fetch fetch = {0};
    write_value(bench, "k", 1, SAMPLE_OUTSIDE_BYTES);
    assert_int_equal(try_read(bench, &fetch), AREG_EBUSY);
    struct store_txn *txn = bench_begin(bench, STORE_WRITE);
    raw_damage(txn, raw_fragment_key(fetch.place));
    bench_commit(txn);
    store_fragment_fetch(bench->store, &fetch);
    assert_int_equal(try_read(bench, &fetch), AREG_ECORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BENCH_CASES(a_fragment_in_its_record_needs_no_fetch),
        BENCH_CASES(a_large_fragment_is_read_after_its_fetch),
        BENCH_CASES(a_fragment_that_was_replaced_before_or_after_its_fetch_is_read_anew),
        BENCH_CASES(a_busy_writer_does_not_starve_a_read),
        MEMORY_CASE(a_fetch_finds_damage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
