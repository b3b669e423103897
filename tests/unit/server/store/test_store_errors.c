/*
 * Each operation of the store, with each of its calls of the backend failing in turn, and then each of its allocations:
 * the error is reported, no half of a change is committed, nothing leaks, and a second attempt works.
 */
#include "bench.h"
#include "samples.h"
#include "tests/fault/memory.h"

#include "codec/checksum.h"
#include "server/store/store_memory.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- a backend whose n-th call fails */

static struct {
    const struct backend *real;
    struct backend failing;
    unsigned calls_left; /* until the failure; 0: there will be none */
    bool has_failed;
} backend;

static bool fails(void)
{
    const bool is_due = backend.calls_left > 0 && --backend.calls_left == 0;
    backend.has_failed |= is_due;
    return is_due;
}

#define FAILING(name, parameters, arguments)                                                                           \
    static enum areg_error failing_##name parameters                                                                   \
    {                                                                                                                  \
        return fails() ? AREG_EIO : backend.real->name arguments;                                                      \
    }

FAILING(begin, (struct store * store, enum store_mode mode, struct store_txn **txn), (store, mode, txn))
FAILING(get, (struct store_txn * txn, enum table table, struct slice key, struct slice *value),
        (txn, table, key, value))
FAILING(put, (struct store_txn * txn, enum table table, struct slice key, size_t bytes, uint8_t **room),
        (txn, table, key, bytes, room))
FAILING(del, (struct store_txn * txn, enum table table, struct slice key), (txn, table, key))
FAILING(seek,
        (struct store_txn * txn, enum table table, struct slice from, size_t prefix_bytes, struct slice *key,
         struct slice *value),
        (txn, table, from, prefix_bytes, key, value))
FAILING(fragment_put, (struct store_txn * txn, uint64_t number, struct slice fragment), (txn, number, fragment))
FAILING(fragment_get, (struct store_txn * txn, uint64_t number, uint8_t *to, size_t bytes), (txn, number, to, bytes))
FAILING(fragment_checksum, (struct store_txn * txn, uint64_t number, size_t bytes, uint32_t *checksum),
        (txn, number, bytes, checksum))
FAILING(usage, (struct store_txn * txn, struct usage *usage), (txn, usage))

static enum areg_error failing_fragment_del(struct store_txn *txn, uint64_t number)
{
    assert_int_not_equal(number, PLACE_INLINE);
    return fails() ? AREG_EIO : backend.real->fragment_del(txn, number);
}

static void backend_fail(struct store *store, unsigned nth)
{
    backend.real = store->backend;
    backend.failing = *store->backend;
    backend.failing.begin = failing_begin;
    backend.failing.get = failing_get;
    backend.failing.put = failing_put;
    backend.failing.del = failing_del;
    backend.failing.seek = failing_seek;
    backend.failing.fragment_put = failing_fragment_put;
    backend.failing.fragment_get = failing_fragment_get;
    backend.failing.fragment_checksum = failing_fragment_checksum;
    backend.failing.fragment_del = failing_fragment_del;
    backend.failing.usage = failing_usage;
    backend.calls_left = nth;
    backend.has_failed = false;
    store->backend = &backend.failing;
}

/** Returns whether a call has failed. */
static bool backend_calm(struct store *store)
{
    store->backend = backend.real;
    return backend.has_failed;
}

/* ---------------------------------------------------------------- the store that all operations begin with */

enum { SLOT = 1, OTHER_SLOT = 2, HIDING_SLOT = 3 };
static const struct config_id ID = {{1}};

/* Stored as "rich" in both slots, which share the first fragments. Places stay the same in a copy of the store. */
static struct stored_register rich;
static struct lineage lineages[ENTRY_COUNT_MAX];
static struct store_timer first_timer;

static void furnish_registers(struct store_txn *txn)
{
    struct stored_register now = {0};
    sample_add_handoff(&now, sample_add(&now, 1, SAMPLE_OUTSIDE_BYTES), 4);
    sample_put(txn, OTHER_SLOT, "rich", &now);
    sample_get(txn, OTHER_SLOT, "rich", &rich);
    sample_share(&now, &rich);
    sample_set_ttl(sample_add(&now, 2, SAMPLE_OUTSIDE_BYTES), &lineages[2], 200);
    sample_set_ttl(sample_add(&now, 3, SAMPLE_INLINE_BYTES), &lineages[3], 300);
    sample_add(&now, 4, 0);
    sample_put(txn, SLOT, "rich", &now);
    sample_put_one(txn, SLOT, "small", SAMPLE_INLINE_BYTES);
    sample_put_one(txn, OTHER_SLOT, "deleted", 0);
    first_timer = store_timer_before(0);
    assert_int_equal(store_timer_next(txn, &first_timer), AREG_OK);
}

static int set_up(void **state)
{
    uint32_t slot;
    bench_set_up_memory(state);
    struct store_txn *const txn = bench_begin(*state, STORE_WRITE);
    assert_int_equal(store_meta_put(txn, "name", text_slice("value")), AREG_OK);
    assert_int_equal(store_config_put(txn, ID, text_slice("descriptor"), &slot), AREG_OK);
    assert_int_equal(store_link_put(txn, SLOT, &(struct link){.status = LINK_PENDING}), AREG_OK);
    assert_int_equal(store_ceiling_put(txn, SLOT, 7), AREG_OK);
    assert_int_equal(store_transfer_put(txn, SLOT, &(struct stored_transfer){0}), AREG_OK);
    furnish_registers(txn);
    bench_commit(txn);
    return 0;
}

/* ---------------------------------------------------------------- operations that write */

static enum areg_error put_meta(struct store_txn *txn)
{
    static const uint8_t several_blocks[20000];
    return store_meta_put(txn, "name", slice_borrow(several_blocks, sizeof several_blocks));
}

static enum areg_error delete_meta(struct store_txn *txn)
{
    return store_meta_delete(txn, "name");
}

static enum areg_error put_config(struct store_txn *txn)
{
    uint32_t slot;
    return store_config_put(txn, (struct config_id){{2}}, text_slice("next"), &slot);
}

static enum areg_error delete_config(struct store_txn *txn)
{
    return store_config_delete(txn, ID, SLOT);
}

/* It drops shared and unshared fragments, timers and a tombstone, and adds new ones of all but the last. */
static enum areg_error replace_register(struct store_txn *txn)
{
    struct stored_register now;
    sample_share(&now, &rich);
    sample_set_ttl(sample_add(&now, 5, SAMPLE_OUTSIDE_BYTES), &lineages[5], 500);
    sample_set_ttl(sample_add(&now, 6, SAMPLE_OUTSIDE_BYTES), &lineages[6], 600);
    return store_register_put(txn, SLOT, text_slice("rich"), &now);
}

static enum areg_error put_register_above_a_page(struct store_txn *txn)
{
    struct stored_register now = {0};
    for (uint64_t z = 1; z < ENTRY_COUNT_MAX; z++)
        sample_set_ttl(sample_add(&now, z, 0), &lineages[z], 100);
    return store_register_put(txn, SLOT, text_slice("long"), &now);
}

static enum areg_error delete_register(struct store_txn *txn)
{
    return store_register_delete(txn, SLOT, text_slice("rich"));
}

static enum areg_error delete_hidden(struct store_txn *txn)
{
    return store_register_delete_hidden(txn, HIDING_SLOT);
}

static enum areg_error delete_timer(struct store_txn *txn)
{
    return store_timer_delete(txn, store_timer_id(&first_timer));
}

/* ---------------------------------------------------------------- operations that read */

static bool go_on(struct slice key, const struct stored_register *found, void *arg)
{
    (void)key;
    (void)found;
    (void)arg;
    return true;
}

static enum areg_error read_host_records(struct store_txn *txn)
{
    char name[META_NAME_BYTES_MAX] = "";
    struct slice value;
    uint32_t slot = 0;
    uint64_t numbers[MEMBER_COUNT_MAX];
    enum areg_error error = store_meta_get(txn, "name", &value);
    error = error ? error : store_meta_next(txn, "n", name);
    error = error ? error : store_config_next(txn, &slot, &value);
    error = error ? error : store_config_find(txn, ID, &slot);
    error = error ? error : store_link_get(txn, SLOT, &(struct link){0});
    error = error ? error : store_ceiling_get(txn, SLOT, numbers);
    error = error ? error : store_acceptor_get(txn, SLOT, &(struct acceptor){0});
    error = error ? error : store_transfer_get(txn, SLOT, &(struct stored_transfer){0});
    error = error ? error : store_transfer_next(txn, &slot, &(struct stored_transfer){0});
    error = error ? error : store_rescue_order_get(txn, SLOT, &value);
    error = error ? error : store_incarnations_get(txn, SLOT, numbers);
    error = error ? error : store_tombstones_get(txn, SLOT, numbers);
    return error ? error : store_stats_get(txn, &(struct store_stats){0});
}

static enum areg_error read_registers(struct store_txn *txn)
{
    struct stored_register found;
    struct store_timer timer = store_timer_before(0);
    struct slice slice = {0};
    enum areg_error error = store_register_scan(txn, SLOT, slice, slice, go_on, NULL);
    error = error ? error : store_timer_next(txn, &timer);
    error = error ? error : store_timer_register(txn, &timer, &slice, &found);
    error = error ? error : store_register_get(txn, SLOT, text_slice("rich"), &found);
    error = error ? error : store_fragment_verify(txn, &found.entries[0]);
    if (error)
        return error;
    error = store_fragment_get(txn, &found.entries[0], &slice);
    assert_int_equal(slice.bytes, error ? 0 : SAMPLE_OUTSIDE_BYTES);
    slice_unref(&slice);
    return error;
}

/* ---------------------------------------------------------------- trials */

typedef enum areg_error operation_fn(struct store_txn *txn);

struct trial {
    enum store_mode mode;
    operation_fn *operation; /* NULL: store_state_settle() */
};

static operation_fn *const WRITES[] = {put_meta,        delete_meta,      put_config,
                                       delete_config,   replace_register, put_register_above_a_page,
                                       delete_register, delete_hidden,    delete_timer};

/** A careless caller, who commits even after an error. Only hidden records may go one by one before an error. */
static enum areg_error attempt(struct store *store, struct trial trial)
{
    static const struct tombstone_counts found = {.slot_count = 2, .slots = {SLOT, OTHER_SLOT}, .counts = {5, 6}};
    struct store_txn *txn = NULL;
    if (!trial.operation)
        return store_state_settle(store, &found);
    enum areg_error error = store_begin(store, trial.mode, &txn);
    if (error) {
        assert_null(txn);
        return error;
    }
    error = trial.operation(txn);
    if (trial.mode == STORE_READ || (error && trial.operation == delete_hidden && !txn->failed)) {
        store_abort(txn);
        return error;
    }
    const enum areg_error failed = txn->failed;
    for (size_t i = 0; i < sizeof WRITES / sizeof *WRITES && failed; i++)
        if (WRITES[i] != put_config) /* It may find its configuration, and so have nothing to write. */
            assert_int_equal(WRITES[i](txn), failed);
    assert_true(!failed || error == failed);
    const enum areg_error commit_error = store_commit(txn);
    assert_true(!failed || commit_error == failed);
    return error ? error : commit_error;
}

static uint64_t tables_digest(struct store *store)
{
    struct store_txn *txn;
    uint64_t digest = 0;
    assert_int_equal(store_begin(store, STORE_READ, &txn), AREG_OK);
    for (enum table table = 0; table < TABLE_COUNT; table++) {
        uint8_t from[TABLE_KEY_BYTES_MAX + 1] = {0};
        struct slice key = {0};
        struct slice value;
        while (store->backend->seek(txn, table, slice_borrow(from, key.bytes + 1), 0, &key, &value) == AREG_OK) {
            digest = (digest * 31 + checksum_value(key)) * 31 + checksum_value(value);
            memcpy(from, key.at, key.bytes);
            from[key.bytes] = 0;
        }
    }
    store_abort(txn);
    return digest;
}

/** An empty commit first writes all that waits. */
static void expect_durable(struct store *store, uint64_t digest)
{
    struct store_txn *txn;
    assert_int_equal(store_begin(store, STORE_WRITE, &txn), AREG_OK);
    bench_commit(txn);
    assert_int_equal(tables_digest(store), digest);
    store_memory_crash(store);
    assert_int_equal(tables_digest(store), digest);
}

static struct store *copy_of(struct store *store)
{
    struct store *copy;
    assert_int_equal(store_memory_copy(&copy, store), AREG_OK);
    return copy;
}

/** `injected` says what fails: AREG_EIO a call of the backend, AREG_ENOMEM an allocation. */
static void fail_each_step(struct store *original, struct trial trial, enum areg_error injected)
{
    struct store *store = copy_of(original);
    const uint64_t before = tables_digest(store);
    assert_int_equal(attempt(store, trial), AREG_OK);
    const uint64_t after = tables_digest(store);
    assert_int_equal(after != before, trial.mode == STORE_WRITE);
    store_close(store);

    const int64_t block_count = memory_blocks();
    for (unsigned nth = 1, has_failed = true; has_failed; nth++) {
        store = copy_of(original);
        backend_fail(store, injected == AREG_EIO ? nth : 0);
        if (injected == AREG_ENOMEM)
            memory_fail(nth, false);
        const enum areg_error error = attempt(store, trial);
        has_failed = backend_calm(store);
        has_failed |= injected == AREG_ENOMEM && memory_calm();
        assert_int_equal(error, has_failed ? injected : AREG_OK);
        if (error) {
            expect_durable(store, before);
            assert_int_equal(attempt(store, trial), AREG_OK);
        }
        expect_durable(store, after);
        store_close(store);
        assert_int_equal(memory_blocks(), block_count);
    }
}

static void try_out(struct bench *bench, enum store_mode mode, operation_fn *operation)
{
    fail_each_step(bench->store, (struct trial){mode, operation}, AREG_EIO);
    fail_each_step(bench->store, (struct trial){mode, operation}, AREG_ENOMEM);
}

/* ---------------------------------------------------------------- cases */

static void a_read_reports_each_error(void **state)
{
    try_out(*state, STORE_READ, read_host_records);
    try_out(*state, STORE_READ, read_registers);
}

static void a_write_happens_whole_or_not_at_all(void **state)
{
    for (size_t i = 0; i < sizeof WRITES / sizeof *WRITES; i++)
        if (WRITES[i] != delete_hidden)
            try_out(*state, STORE_WRITE, WRITES[i]);
}

static void a_recount_happens_whole_or_not_at_all(void **state)
{
    struct store_txn *const txn = bench_begin(*state, STORE_WRITE);
    raw_damage(txn, raw_register_key(SLOT, text_slice("rich")));
    bench_commit(txn);
    try_out(*state, STORE_WRITE, delete_register);
}

static void the_deletion_of_hidden_records_reports_each_error(void **state)
{
    static const char *const keys[] = {"a", "b"};
    struct store_txn *const txn = bench_begin(*state, STORE_WRITE);
    for (size_t i = 0; i < 2; i++) {
        sample_put_one(txn, HIDING_SLOT, keys[i], SAMPLE_OUTSIDE_BYTES);
        raw_damage(txn, raw_register_key(HIDING_SLOT, text_slice(keys[i])));
    }
    bench_commit(txn);
    try_out(*state, STORE_WRITE, delete_hidden);
}

static void a_format_is_raised_whole_or_not_at_all(void **state)
{
    static const uint8_t format_1[40] = {1};
    struct store_txn *const txn = bench_begin(*state, STORE_WRITE);
    raw_put_sealed(txn, raw_host_key(HOST_KEY_STATE, (struct slice){0}), slice_borrow(format_1, sizeof format_1));
    bench_commit(txn);
    try_out(*state, STORE_WRITE, NULL);
}

static void a_store_is_opened_or_copied_whole_or_not_at_all(void **state)
{
    struct bench *const bench = *state;
    const int64_t block_count = memory_blocks();
    for (unsigned nth = 1, has_failed = true; has_failed; nth++) {
        struct store *store = bench->store;
        memory_fail(nth, false);
        const enum areg_error error = store_memory_open(&store, &(struct store_options){0});
        has_failed = memory_calm();
        assert_int_equal(error, has_failed ? AREG_ENOMEM : AREG_OK);
        assert_int_equal(store == NULL, has_failed);
        if (store)
            store_close(store);
    }
    for (unsigned nth = 1, has_failed = true; has_failed; nth++) {
        struct store *copy;
        memory_fail(nth, false);
        const enum areg_error error = store_memory_copy(&copy, bench->store);
        has_failed = memory_calm();
        assert_int_equal(error, has_failed ? AREG_ENOMEM : AREG_OK);
        if (!has_failed) {
            expect_durable(copy, tables_digest(bench->store));
            store_close(copy);
        }
    }
    assert_int_equal(memory_blocks(), block_count);
}

static void rot_without_memory_is_reported_and_spares_the_other_records(void **state)
{
    struct bench *const bench = *state;
    const uint64_t before = tables_digest(bench->store);
    for (unsigned nth = 1, has_failed = true; has_failed; nth++) {
        struct store *const store = copy_of(bench->store);
        memory_fail(nth, false);
        const enum areg_error error = store_memory_rot(store, SLOT, text_slice("rich"), (struct tag){1, 1}, 0);
        has_failed = memory_calm();
        assert_int_equal(error, has_failed ? AREG_ENOMEM : AREG_OK);
        store_memory_crash(store);
        assert_int_equal(tables_digest(store) == before, has_failed);
        store_close(store);
    }
}

static void commit_lazily(struct store *store, uint32_t slot)
{
    struct store_txn *txn;
    memory_rest();
    assert_int_equal(store_begin(store, STORE_WRITE, &txn), AREG_OK);
    sample_put_one(txn, slot, "lazy", FRAGMENT_INLINE_BYTES_MAX);
    memory_resume();
    const enum areg_error error = store_commit_lazily(txn);
    assert_true(error == AREG_OK || error == AREG_ENOMEM);
}

static void a_checkpoint_without_memory_loses_no_commit_that_waits(void **state)
{
    struct bench *const bench = *state;
    for (unsigned nth = 1, has_failed = true; has_failed; nth++) {
        struct store *const store = copy_of(bench->store);
        memory_fail(nth, false);
        for (uint32_t slot = 1; slot <= 26; slot++)
            commit_lazily(store, slot);
        has_failed = memory_calm();
        memory_fail(1, false);
        const enum areg_error error = store_checkpoint(store);
        assert_int_equal(error, memory_calm() ? AREG_ENOMEM : AREG_OK);
        expect_durable(store, tables_digest(store));
        store_close(store);
    }
}

static void a_power_cut_without_memory_leaves_nothing_of_its_commit(void **state)
{
    struct bench *const bench = *state;
    const uint64_t before = tables_digest(bench->store);
    for (unsigned nth = 1, has_failed = true; has_failed; nth++) {
        struct store_txn *txn;
        struct store *const store = copy_of(bench->store);
        assert_int_equal(store_begin(store, STORE_WRITE, &txn), AREG_OK);
        assert_int_equal(put_meta(txn), AREG_OK);
        memory_fail(nth, false);
        store_memory_tear(txn);
        has_failed = memory_calm();
        store_memory_crash(store);
        assert_int_equal(tables_digest(store), before);
        store_close(store);
    }
}

#define CASE(claim) cmocka_unit_test_setup_teardown(claim, set_up, bench_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_read_reports_each_error),
        CASE(a_write_happens_whole_or_not_at_all),
        CASE(a_recount_happens_whole_or_not_at_all),
        CASE(the_deletion_of_hidden_records_reports_each_error),
        CASE(a_format_is_raised_whole_or_not_at_all),
        CASE(a_store_is_opened_or_copied_whole_or_not_at_all),
        CASE(rot_without_memory_is_reported_and_spares_the_other_records),
        CASE(a_checkpoint_without_memory_loses_no_commit_that_waits),
        CASE(a_power_cut_without_memory_leaves_nothing_of_its_commit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
