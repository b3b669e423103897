/* Due times, and the index of timers (docs/internals/expiry.md). All times are beyond 32 bits. */
#include "bench.h"
#include "samples.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define START_MS (5 * GIB)
#define SLOT UINT32_C(0x81020304)

enum { TTL_MS = 10000, INTENT_MS = 300 };

static struct store_txn *begin_at_start(struct bench *bench)
{
    struct store_txn *const txn = bench_begin(bench, STORE_WRITE);
    store_time_set(txn, START_MS);
    return txn;
}

/** At so long after the start, add an entry with this lineage to the register "k". Returns it as it is stored. */
static struct stored_entry add_at(struct store_txn *txn, uint64_t after_ms, const struct lineage *lineage,
                                  uint64_t ttl_left_ms)
{
    struct stored_register now;
    store_time_set(txn, START_MS + after_ms);
    (void)!store_register_get(txn, SLOT, text_slice("k"), &now);
    const uint64_t z = now.entry_count > 0 ? now.entries[now.entry_count - 1].entry.tag.z + 1 : 100;
    struct stored_entry *const entry = sample_add(&now, z, 1);
    entry->entry.lineage = lineage_slice(lineage);
    entry->entry.ttl_left_ms = ttl_left_ms;
    entry->due_ms = entry->locked_due_ms = 1; /* The store ignores these. */
    sample_put(txn, SLOT, "k", &now);
    sample_get(txn, SLOT, "k", &now);
    return now.entries[now.entry_count - 1];
}

/** `parent` may be NULL. */
static struct lineage child_of(const struct lineage *parent, struct tag version, struct attributes attributes)
{
    struct lineage child;
    lineage_init_child(&child, parent ? lineage_slice(parent) : (struct slice){0}, version);
    lineage_add_attributes(&child, &attributes);
    return child;
}

#define WRITER (UINT64_C(1) << TAG_WRITE_COUNT_BITS)
#define LOCKER (2 * WRITER)

static const struct tag VALUE_TAG = {1, WRITER};

static struct lineage value_with(uint64_t ttl_ms)
{
    return child_of(NULL, VALUE_TAG, (struct attributes){.ttl_ms = ttl_ms});
}

static struct lineage lock_on(const struct lineage *parent, uint64_t z)
{
    return child_of(
        parent, (struct tag){z, LOCKER},
        (struct attributes){.has_visible_tag = true, .visible_tag = VALUE_TAG, .intent.timer_ms = INTENT_MS});
}

static struct lineage rollback_of(const struct lineage *parent, uint64_t z)
{
    return child_of(parent, (struct tag){z, LOCKER},
                    (struct attributes){.has_visible_tag = true, .visible_tag = VALUE_TAG, .ttl_ms = TTL_MS});
}

/** The due time of a TTL that begins so long after the start. */
static uint64_t due_ms(uint64_t after_ms, uint64_t ttl_ms)
{
    return START_MS + after_ms + ttl_ms + 1;
}

/* ---------------------------------------------------------------- due times */

static void an_entry_is_due_after_its_ttl_or_after_the_rest_that_its_sender_names(void **state)
{
    static const struct {
        uint64_t ttl_ms;
        uint64_t named_ms;
        uint64_t expected_ms;
    } rows[] = {{100, 0, 100}, {100, 1, 1}, {100, 99, 99}, {100, 101, 100}, {TTL_MS_MAX, 0, TTL_MS_MAX}, {0, 5, 0}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct store_txn *const txn = begin_at_start(*state);
        const struct lineage value = value_with(rows[i].ttl_ms);
        const struct stored_entry stored = add_at(txn, 0, &value, rows[i].named_ms);
        assert_int_equal(stored.due_ms, rows[i].ttl_ms ? due_ms(0, rows[i].expected_ms) : 0);
        assert_int_equal(stored.locked_due_ms, 0);
        assert_int_equal(stored.entry.ttl_left_ms == 0, rows[i].ttl_ms == 0);
        assert_true(stored.entry.ttl_left_ms <= TTL_MS_MAX);
        assert_int_equal(store_has_timers(txn), rows[i].ttl_ms > 0);
        store_abort(txn);
    }
}

static void a_reader_sees_how_much_of_a_ttl_is_left_and_1_when_it_is_over(void **state)
{
    static const uint64_t times_ms[] = {0, TTL_MS, TTL_MS + 1, TTL_MS + 2, 4 * GIB};
    static const uint64_t left_ms[] = {TTL_MS + 2, 2, 1, 1, 1};
    const struct lineage value = value_with(TTL_MS);
    struct stored_register found;
    struct store_txn *txn = begin_at_start(*state);
    add_at(txn, 0, &value, 0);
    bench_commit(txn);
    for (size_t i = 0; i < sizeof times_ms / sizeof *times_ms; i++) {
        txn = bench_begin(*state, STORE_WRITE);
        assert_int_equal(store_time_stored_ms(txn), START_MS);
        store_time_set(txn, START_MS + times_ms[i]);
        bench_commit(txn);
        txn = bench_begin(*state, STORE_READ);
        assert_int_equal(store_time_ms(txn), START_MS + times_ms[i]);
        sample_get(txn, SLOT, "k", &found);
        assert_int_equal(found.entries[0].entry.ttl_left_ms, left_ms[i]);
        store_abort(txn);
    }
}

static void the_same_version_under_a_new_tag_gets_the_earliest_due_time_that_has_not_passed(void **state)
{
    const struct lineage value = value_with(TTL_MS);
    struct store_txn *const txn = begin_at_start(*state);
    add_at(txn, 0, &value, 0);
    assert_int_equal(add_at(txn, 50, &value, 0).due_ms, due_ms(0, TTL_MS));
    assert_int_equal(stats_of(txn).timer_count, 1);
    assert_int_equal(add_at(txn, 60, &value, 7).due_ms, due_ms(60, 7));
    assert_int_equal(add_at(txn, 90, &value, 0).due_ms, due_ms(90, 0));
    assert_int_equal(stats_of(txn).timer_count, 3);
    store_check_invariants(txn);
    store_abort(txn);
}

static void a_ttl_runs_on_through_locks_and_rollbacks(void **state)
{
    struct lineage last = value_with(TTL_MS);
    struct store_txn *txn = begin_at_start(*state);
    add_at(txn, 0, &last, 0);
    for (uint64_t z = 2; z <= 4; z += 2) {
        struct stored_register now;
        const struct lineage lock = lock_on(&last, z);
        const struct stored_entry intent = add_at(txn, z * 100, &lock, 0);
        assert_int_equal(intent.due_ms, due_ms(z * 100, INTENT_MS));
        assert_int_equal(intent.locked_due_ms, due_ms(0, TTL_MS));

        /* Only the intent stays. Its times are the store's own, whatever the caller makes of them. */
        sample_get(txn, SLOT, "k", &now);
        now.entries[0] = now.entries[now.entry_count - 1];
        now.entries[0].due_ms = now.entries[0].locked_due_ms = 0;
        now.entries[0].entry.lineage = now.entries[0].payload = (struct slice){0};
        now.entry_count = 1;
        sample_put(txn, SLOT, "k", &now);
        bench_commit(txn);
        bench_reopen(*state);

        txn = bench_begin(*state, STORE_WRITE);
        last = rollback_of(&lock, z + 1);
        const struct stored_entry rollback = add_at(txn, z * 100 + 50, &last, 0);
        assert_int_equal(rollback.due_ms, due_ms(0, TTL_MS));
        assert_int_equal(rollback.locked_due_ms, 0);
        store_check_invariants(txn);
    }
    store_abort(txn);
}

static void a_host_that_has_missed_the_locked_value_takes_the_time_that_the_rollback_names(void **state)
{
    const struct lineage value = value_with(TTL_MS);
    const struct lineage lock = lock_on(&value, 2);
    const struct lineage rollback = rollback_of(&lock, 3);
    struct store_txn *const txn = begin_at_start(*state);
    assert_int_equal(add_at(txn, 0, &lock, 0).locked_due_ms, 0);
    assert_int_equal(add_at(txn, 10, &rollback, 700).due_ms, due_ms(10, 700));
    store_abort(txn);
}

static void any_other_write_begins_a_new_ttl(void **state)
{
    const struct lineage value = value_with(TTL_MS);
    const struct lineage lock = lock_on(&value, 2);
    const struct lineage foreign = child_of(&lock, (struct tag){3, WRITER}, (struct attributes){0});
    const struct lineage commit = child_of(&lock, (struct tag){4, LOCKER}, (struct attributes){.ttl_ms = TTL_MS});
    const struct lineage renewal = rollback_of(&value, 4);
    const struct lineage after_foreign = rollback_of(&foreign, 4);
    const struct lineage *const others[] = {&commit, &after_foreign, &renewal};
    for (size_t i = 0; i < 3; i++) {
        struct store_txn *const txn = begin_at_start(*state);
        add_at(txn, 0, &value, 0);
        if (others[i] != &renewal)
            add_at(txn, 10, &lock, 0);
        assert_int_equal(add_at(txn, 20, others[i], 0).due_ms, due_ms(20, TTL_MS));
        store_abort(txn);
    }
}

/* ---------------------------------------------------------------- the index */

/** The list ends with 0. */
static void expect_timers(struct store_txn *txn, const uint64_t *ttls_ms)
{
    struct store_timer timer = store_timer_before(0);
    uint64_t count = 0;
    for (; ttls_ms[count] > 0; count++) {
        assert_int_equal(store_timer_next(txn, &timer), AREG_OK);
        assert_int_equal(timer.due_ms, due_ms(0, ttls_ms[count]));
        assert_int_equal(timer.slot, SLOT);
    }
    assert_int_equal(store_timer_next(txn, &timer), AREG_ENOTFOUND);
    assert_int_equal(stats_of(txn).timer_count, count);
    assert_int_equal(stats_of(txn).register_count, 1);
}

static void entries_below_the_confirmed_one_have_no_timers(void **state)
{
    static const uint64_t ttls_ms[] = {5, 10, 0, 30, 20};
    static struct lineage lineages[5];
    struct stored_register now = {.confirmed = {2, 1}};
    for (uint64_t i = 0; i < 5; i++)
        sample_set_ttl(sample_add(&now, i + 1, 1), &lineages[i], ttls_ms[i]);
    struct store_txn *const txn = begin_at_start(*state);
    sample_put(txn, SLOT, "k", &now);
    expect_timers(txn, (uint64_t[]){10, 20, 30, 0});
    sample_get(txn, SLOT, "k", &now);
    assert_ptr_equal(store_timer_entry(&now, due_ms(0, 10)), &now.entries[1]);
    assert_null(store_timer_entry(&now, due_ms(0, 5)));
    now.confirmed.z = 5;
    sample_put(txn, SLOT, "k", &now);
    expect_timers(txn, (uint64_t[]){20, 0});
    store_abort(txn);
}

static void a_deleted_timer_does_not_come_back_with_a_change_of_its_register(void **state)
{
    const struct lineage value = value_with(10);
    const struct lineage next = child_of(&value, (struct tag){2, WRITER}, (struct attributes){.ttl_ms = 20});
    struct store_timer timer = store_timer_before(due_ms(0, 10));
    struct store_txn *txn = begin_at_start(*state);
    add_at(txn, 0, &value, 0);
    bench_commit(txn);
    txn = bench_begin(*state, STORE_WRITE);
    assert_int_equal(store_timer_next(txn, &timer), AREG_OK);
    for (int i = 0; i < 2; i++)
        assert_int_equal(store_timer_delete(txn, store_timer_id(&timer)), AREG_OK);
    assert_int_equal(store_timer_delete(txn, (struct slice){0}), AREG_OK);
    bench_commit(txn);
    bench_reopen(*state);
    txn = begin_at_start(*state);
    expect_timers(txn, (uint64_t[]){0});
    add_at(txn, 0, &next, 0);
    expect_timers(txn, (uint64_t[]){20, 0});
    sample_delete(txn, SLOT, "k");
    store_check_invariants(txn);
    store_abort(txn);
}

static void a_timer_that_a_corrupt_record_has_left_behind_counts_once(void **state)
{
    const struct lineage value = value_with(10);
    struct store_txn *const txn = begin_at_start(*state);
    add_at(txn, 0, &value, 0);
    raw_damage(txn, raw_register_key(SLOT, text_slice("k")));
    sample_delete(txn, SLOT, "k");
    add_at(txn, 0, &value, 0);
    expect_timers(txn, (uint64_t[]){10, 0});
    store_check_invariants(txn);
    store_abort(txn);
}

static void a_timer_must_name_a_key_of_a_possible_length(void **state)
{
    static const size_t lengths[] = {8 + 4, 8 + 4 + 1, STORE_TIMER_ID_BYTES_MAX, STORE_TIMER_ID_BYTES_MAX + 1};
    uint8_t id[STORE_TIMER_ID_BYTES_MAX + 1];
    memset(id, 1, sizeof id);
    for (size_t i = 0; i < 4; i++) {
        struct store_timer timer = store_timer_before(0);
        struct store_txn *const txn = begin_at_start(*state);
        raw_put(txn, raw_register_key(0, slice_borrow(id, lengths[i])), text_slice("not looked at"));
        const bool is_possible = i == 1 || i == 2;
        assert_int_equal(store_timer_next(txn, &timer), is_possible ? AREG_OK : AREG_ECORRUPT);
        assert_true(!is_possible || slice_equal(store_timer_id(&timer), slice_borrow(id, lengths[i])));
        store_abort(txn);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        MEMORY_CASE(an_entry_is_due_after_its_ttl_or_after_the_rest_that_its_sender_names),
        MEMORY_CASE(a_reader_sees_how_much_of_a_ttl_is_left_and_1_when_it_is_over),
        MEMORY_CASE(the_same_version_under_a_new_tag_gets_the_earliest_due_time_that_has_not_passed),
        MEMORY_CASE(a_ttl_runs_on_through_locks_and_rollbacks),
        MEMORY_CASE(any_other_write_begins_a_new_ttl),
        MEMORY_CASE(entries_below_the_confirmed_one_have_no_timers),
        MEMORY_CASE(a_deleted_timer_does_not_come_back_with_a_change_of_its_register),
        MEMORY_CASE(a_timer_that_a_corrupt_record_has_left_behind_counts_once),
        MEMORY_CASE(a_timer_must_name_a_key_of_a_possible_length),
        MEMORY_CASE(a_host_that_has_missed_the_locked_value_takes_the_time_that_the_rollback_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
