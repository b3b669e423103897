/*
 * The store's counts: how they follow handoffs and shared fragments, how a recount corrects them, and how the state
 * record keeps them in each format. Numbers and sums go beyond 32 bits.
 */
#include "bench.h"
#include "samples.h"
#include "tests/unit/seed.h"

#include "core/base/bytes.h"
#include "server/store/inventory.h"
#include "server/store/share.h"
#include "server/store/store_memory.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static struct store_txn *restart(struct bench *bench, struct store_txn *txn)
{
    bench_commit(txn);
    bench_reopen(bench);
    return bench_begin(bench, STORE_WRITE);
}

static void allow_handoffs(struct store_txn *txn)
{
    struct config config = {.kind = POOL_TRANSACTIONAL};
    assert_int_equal(code_parse("ec:4+2", &config.code), AREG_OK);
    store_raise_format_for(txn, &config);
}

static uint64_t tombstones_of(struct store_txn *txn, uint32_t slot)
{
    uint64_t count = 1;
    assert_int_equal(store_tombstones_get(txn, slot, &count), AREG_OK);
    return count;
}

static void damage(struct store_txn *txn, uint32_t slot, const char *key)
{
    raw_damage(txn, raw_register_key(slot, text_slice(key)));
}

static void share(struct store_txn *txn, uint32_t from_slot, uint32_t to_slot, const char *key)
{
    struct stored_register stored;
    struct stored_register now;
    sample_get(txn, from_slot, key, &stored);
    sample_share(&now, &stored);
    sample_put(txn, to_slot, key, &now);
}

/* ---------------------------------------------------------------- random histories */

enum { SLOT_COUNT = 3, KEY_COUNT = 3, REGISTER_COUNT = SLOT_COUNT * KEY_COUNT, STEP_COUNT = 600 };

static const unsigned POSITIONS[] = {0, 5, MEMBER_COUNT_MAX - 1};

struct written {
    uint32_t slot;
    const char *key;
    bool is_there;
    struct stored_register state; /* as it was put, with rows that no entry names */
};

struct history {
    struct random_source random;
    uint64_t z;
    struct written registers[REGISTER_COUNT];
};

static bool chance(struct history *history, unsigned one_in)
{
    return random_below(&history->random, one_in) == 0;
}

static void handoffs_change(struct history *history, struct stored_register *now, struct stored_entry *entry)
{
    const unsigned position = POSITIONS[random_below(&history->random, 3)];
    const struct stored_entry *const row = store_handoff_find(now, entry->entry.tag, voters_only(position));
    if (chance(history, 4)) {
        voters_remove(&entry->handoffs, position);
        return;
    }
    if (row)
        now->handoffs[row - now->handoffs] = now->handoffs[--now->handoff_count];
    if (chance(history, 4))
        voters_add(&entry->handoffs, position);
    else
        sample_add_handoff(now, entry, position);
}

static void history_change(struct history *history, struct store_txn *txn, struct written *written)
{
    static const uint32_t sizes[] = {0, SAMPLE_INLINE_BYTES, 1500, SAMPLE_OUTSIDE_BYTES, SAMPLE_OUTSIDE_BYTES + 100};
    struct stored_register *const now = &written->state;
    struct lineage lineage;
    assert_int_equal(store_register_get(txn, written->slot, text_slice(written->key), now),
                     written->is_there ? AREG_OK : AREG_ENOTFOUND);
    while (now->entry_count > 3 || (now->entry_count > 0 && chance(history, 4)))
        memmove(now->entries, now->entries + 1, --now->entry_count * sizeof *now->entries);
    if (!chance(history, 3)) {
        struct stored_entry *const entry = sample_add(now, ++history->z, sizes[random_below(&history->random, 5)]);
        if (chance(history, 3))
            sample_set_ttl(entry, &lineage, history->z);
    }
    while (now->entry_count > 0 && !chance(history, 3))
        handoffs_change(history, now, &now->entries[random_below(&history->random, now->entry_count)]);
    sample_put(txn, written->slot, written->key, now);
    written->is_there = true;
}

static void stale_timers_delete(struct store_txn *txn)
{
    struct stored_register found;
    struct slice key;
    for (struct store_timer timer = store_timer_before(0); store_timer_next(txn, &timer) == AREG_OK;)
        if (store_timer_register(txn, &timer, &key, &found) == AREG_ENOTFOUND)
            assert_int_equal(store_timer_delete(txn, store_timer_id(&timer)), AREG_OK);
}

/** Damage one or two registers, and then delete them. */
static void history_damage(struct store_txn *txn, struct written *first, struct written *second)
{
    damage(txn, first->slot, first->key);
    if (second->is_there && second != first)
        damage(txn, second->slot, second->key);
    sample_delete(txn, first->slot, first->key);
    sample_delete(txn, second->slot, second->key);
    first->is_there = second->is_there = false;
    stale_timers_delete(txn);
}

static void history_step(struct history *history, struct store_txn *txn)
{
    struct written *const chosen = &history->registers[random_below(&history->random, REGISTER_COUNT)];
    struct written *const other = &history->registers[random_below(&history->random, REGISTER_COUNT)];
    if (other->is_there && chance(history, 3)) {
        struct stored_register stored;
        sample_get(txn, other->slot, other->key, &stored);
        sample_share(&chosen->state, &stored);
        sample_put(txn, chosen->slot, chosen->key, &chosen->state);
        chosen->is_there = true;
    } else if (chosen->is_there && chance(history, 10)) {
        history_damage(txn, chosen, other);
    } else if (chance(history, 10)) {
        sample_delete(txn, chosen->slot, chosen->key);
        chosen->is_there = false;
    } else {
        history_change(history, txn, chosen);
    }
}

/** Returns the bytes of its fragments. */
static uint64_t expect_written(struct store_txn *txn, const struct written *written)
{
    const struct stored_register *const expected = &written->state;
    struct stored_register found;
    uint64_t bytes = 0;
    uint32_t row_count = 0;
    sample_get(txn, written->slot, written->key, &found);
    assert_int_equal(found.entry_count, expected->entry_count);
    for (uint32_t i = 0; i < found.entry_count; i++) {
        const struct stored_entry *const entry = &expected->entries[i];
        assert_true(tag_equal(found.entries[i].entry.tag, entry->entry.tag));
        assert_int_equal(found.entries[i].handoffs.bits, entry->handoffs.bits);
        bytes += entry->fragment_bytes;
        for (const struct stored_entry *row = expected->handoffs; row < expected->handoffs + expected->handoff_count;
             row++) {
            if (!tag_equal(row->entry.tag, entry->entry.tag) || !voters_common(row->handoffs, entry->handoffs).bits)
                continue;
            assert_non_null(store_handoff_find(&found, entry->entry.tag, row->handoffs));
            bytes += entry->fragment_bytes;
            row_count++;
        }
    }
    assert_int_equal(found.handoff_count, row_count);
    sample_expect_fragments(txn, &found);
    return bytes;
}

static void expect_history(struct store_txn *txn, const struct history *history)
{
    struct store_stats expected = {0};
    for (const struct written *at = history->registers; at < history->registers + REGISTER_COUNT; at++) {
        if (!at->is_there)
            continue;
        expected.register_count++;
        expected.entry_count += at->state.entry_count;
        expected.tombstone_count += register_is_deleted(&at->state);
        expected.fragment_bytes += expect_written(txn, at);
    }
    const struct store_stats stats = stats_of(txn);
    assert_int_equal(stats.register_count, expected.register_count);
    assert_int_equal(stats.entry_count, expected.entry_count);
    assert_int_equal(stats.tombstone_count, expected.tombstone_count);
    assert_int_equal(stats.fragment_bytes + stats.shared_bytes, expected.fragment_bytes);
    store_check_invariants(txn);
}

static void counts_and_fragments_stay_right_through_handoffs_shares_and_corrupt_records(void **state)
{
    static const uint32_t slots[SLOT_COUNT] = {1, 0x101, 0x81020301};
    static const char *const keys[KEY_COUNT] = {"az", "b", "ba"};
    static struct history history;
    history.random = test_random();
    for (unsigned i = 0; i < REGISTER_COUNT; i++)
        history.registers[i] = (struct written){.slot = slots[i / KEY_COUNT], .key = keys[i % KEY_COUNT]};
    struct store_txn *txn = bench_begin(*state, STORE_WRITE);
    allow_handoffs(txn);
    store_time_set(txn, 4 * GIB - STEP_COUNT / 4);
    txn->state.fragment_next = 4 * GIB - STEP_COUNT / 8;
    for (unsigned i = 0; i < STEP_COUNT; i++) {
        history_step(&history, txn);
        if (chance(&history, 2))
            txn = restart(*state, txn);
        expect_history(txn, &history);
    }
    assert_true(txn->state.fragment_next > 4 * GIB);
    store_abort(txn);
}

/* ---------------------------------------------------------------- sums beyond 4 GiB */

static const struct backend *real_backend;

static enum areg_error put_first_byte(struct store_txn *txn, uint64_t number, struct slice fragment)
{
    return real_backend->fragment_put(txn, number, slice_borrow(fragment.at, 1));
}

static void expect_bytes(struct store_txn *txn, uint64_t fragment_bytes, uint64_t handoff_bytes, uint64_t shared_bytes)
{
    const struct store_stats stats = stats_of(txn);
    assert_int_equal(stats.fragment_bytes, fragment_bytes);
    assert_int_equal(stats.handoff_bytes, handoff_bytes);
    assert_int_equal(stats.shared_bytes, shared_bytes);
}

/** Put the largest register that there can be. Only the first byte of each fragment is stored. */
static void put_largest(struct store_txn *txn, const char *key)
{
    struct stored_register now = {0};
    for (uint64_t z = 1; z <= ENTRY_COUNT_MAX; z++) {
        struct stored_entry *const entry = sample_add(&now, z, 1);
        struct stored_entry *const row = sample_add_handoff(&now, entry, 1);
        entry->payload.bytes = entry->fragment_bytes = AREG_VALUE_BYTES_MAX;
        row->payload.bytes = row->fragment_bytes = AREG_VALUE_BYTES_MAX;
    }
    struct backend sparing = *txn->store->backend;
    sparing.fragment_put = put_first_byte;
    real_backend = txn->store->backend;
    txn->store->backend = &sparing;
    sample_put(txn, 1, key, &now);
    txn->store->backend = real_backend;
}

static void sums_beyond_4_gib_are_kept_stored_and_counted_again(void **state)
{
    enum { COUNT = 5 };
    static const char *const keys[COUNT] = {"a", "b", "c", "d", "e"};
    const uint64_t half_bytes = (uint64_t)COUNT * ENTRY_COUNT_MAX * AREG_VALUE_BYTES_MAX;
    assert_true(half_bytes > 4 * GIB);
    struct store_txn *txn = bench_begin(*state, STORE_WRITE);
    allow_handoffs(txn);
    for (unsigned i = 0; i < COUNT; i++) {
        put_largest(txn, keys[i]);
        share(txn, 1, 2, keys[i]);
        share(txn, 1, 3, keys[i]);
    }
    txn = restart(*state, txn);
    expect_bytes(txn, 2 * half_bytes, half_bytes, 4 * half_bytes);
    store_check_invariants(txn);

    for (unsigned i = 0; i < COUNT; i++)
        damage(txn, 2, keys[i]);
    for (unsigned i = 0; i < COUNT; i++)
        sample_delete(txn, 2, keys[i]);
    txn = restart(*state, txn);
    expect_bytes(txn, 2 * half_bytes, half_bytes, 2 * half_bytes);
    for (unsigned i = 0; i < COUNT; i++)
        sample_delete(txn, 1, keys[i]);
    expect_bytes(txn, 2 * half_bytes, half_bytes, 0);
    for (unsigned i = 0; i < COUNT; i++)
        sample_put(txn, 3, keys[i], &(struct stored_register){0});
    expect_bytes(txn, 0, 0, 0);
    store_check_invariants(txn);
    store_abort(txn);
}

static void counts_of_tombstones_have_64_bits_and_never_go_below_zero(void **state)
{
    static const struct tombstone_counts found = {.slot_count = 3, .slots = {2, 3, 2}, .counts = {6 * GIB, 1, 2}};
    struct store_txn *txn = bench_begin(*state, STORE_WRITE);
    assert_int_equal(tombstones_add(txn, 1, 5 * (int64_t)GIB), AREG_OK);
    assert_int_equal(tombstones_add(txn, 1, -1), AREG_OK);
    assert_int_equal(tombstones_add(txn, 3, 7), AREG_OK);
    assert_int_equal(tombstones_add(txn, 4, -1), AREG_OK);
    txn = restart(*state, txn);
    assert_int_equal(tombstones_of(txn, 1), 5 * GIB - 1);
    assert_int_equal(tombstones_of(txn, 4), 0);
    assert_int_equal(stats_of(txn).tombstone_count, 5 * GIB + 6);

    assert_int_equal(tombstones_set(txn, &found), AREG_OK);
    txn = restart(*state, txn);
    assert_int_equal(raw_get(txn, raw_slot_key(HOST_KEY_TOMBSTONES, 1)).bytes, 0);
    assert_int_equal(tombstones_of(txn, 2), 6 * GIB + 2);
    assert_int_equal(tombstones_of(txn, 3), 1);
    assert_int_equal(stats_of(txn).tombstone_count, 6 * GIB + 3);
    store_abort(txn);
}

static void a_walk_counts_the_tombstones_of_as_many_slots_as_a_host_can_have(void **)
{
    static struct tombstone_counts counts;
    struct stored_register deleted = {0};
    sample_add(&deleted, 1, 0);
    memset(&counts, 0xff, sizeof counts);
    counts.slot_count = 0;
    tombstones_note(&counts, slice_borrow("\0\0\1", 3), &deleted);
    assert_int_equal(counts.slot_count, 0);
    for (uint32_t slot = 1; slot <= MEMBERSHIP_COUNT_MAX + 2; slot++) {
        const struct raw_key key = raw_register_key(slot, (struct slice){0});
        tombstones_note(&counts, raw_key_slice(&key), &deleted);
        tombstones_note(&counts, raw_key_slice(&key), &deleted);
    }
    assert_int_equal(counts.slot_count, MEMBERSHIP_COUNT_MAX + 1);
    for (uint32_t i = 0; i < counts.slot_count; i++)
        assert_true(counts.slots[i] == i + 1 && counts.counts[i] == 2);
}

/* ---------------------------------------------------------------- recounts */

enum { OWN_PLACE = 1, HANDOFF_PLACE = 2, LONE_PLACE = 3, UNNAMED_PLACE = 4, BYTES = SAMPLE_OUTSIDE_BYTES };

/** Slots 1 and 2 share a fragment and a handoff. There are also a fragment with a timer, and three tombstones. */
static struct store_txn *begin_furnished(struct bench *bench)
{
    struct stored_register now = {0};
    struct lineage lineage;
    struct store_txn *const txn = bench_begin(bench, STORE_WRITE);
    allow_handoffs(txn);
    sample_add_handoff(&now, sample_add(&now, 1, BYTES), 2);
    sample_put(txn, 1, "shared", &now);
    share(txn, 1, 2, "shared");
    now = (struct stored_register){0};
    sample_set_ttl(sample_add(&now, 1, BYTES), &lineage, 100);
    sample_put(txn, 1, "lone", &now);
    sample_put_one(txn, 1, "a", 0);
    sample_put_one(txn, 1, "z", 0);
    sample_put_one(txn, 2, "a", 0);
    return txn;
}

static void recount_from(struct store_txn *txn, uint32_t slot, const char *key)
{
    const struct raw_key first = raw_register_key(slot, text_slice(key));
    assert_int_equal(inventory_recount(txn, raw_key_slice(&first)), AREG_OK);
}

static void a_recount_from_any_key_corrects_all_counts_and_deletes_unnamed_fragments(void **state)
{
    static const char *const keys[] = {"", "a", "b", "lone", "shared", "z", "zz"};
    for (unsigned i = 0; i < 4 * 7; i++) {
        struct store_txn *const txn = begin_furnished(*state);
        txn->state.entry_count = txn->state.fragment_bytes = txn->state.handoff_bytes = txn->state.shared_bytes = 77;
        assert_int_equal(tombstones_add(txn, i % 3 + 1, 5), AREG_OK);
        raw_delete(txn, raw_share_key(OWN_PLACE));
        raw_damage(txn, raw_share_key(HANDOFF_PLACE));
        raw_put_sealed(txn, raw_share_key(LONE_PLACE), slice_borrow("\1\0\0\0", 4));
        raw_put(txn, raw_fragment_key(UNNAMED_PLACE), text_slice("unnamed"));
        raw_put_sealed(txn, raw_share_key(UNNAMED_PLACE), slice_borrow("\1\0\0\0", 4));
        raw_put_sealed(txn, raw_share_key(UNNAMED_PLACE + 1), slice_borrow("\1\0\0\0", 4));
        recount_from(txn, i / 7, keys[i % 7]);
        expect_bytes(txn, UINT64_C(3) * BYTES, BYTES, UINT64_C(2) * BYTES);
        assert_true(tombstones_of(txn, 1) == 2 && tombstones_of(txn, 2) == 1 && tombstones_of(txn, 3) == 0);
        store_check_invariants(txn);
        store_abort(txn);
    }
}

static void the_names_of_a_missing_fragment_do_not_count_for_the_next_one(void **state)
{
    uint32_t count;
    struct store_txn *const txn = begin_furnished(*state);
    raw_delete(txn, raw_fragment_key(HANDOFF_PLACE));
    raw_delete(txn, raw_share_key(HANDOFF_PLACE));
    recount_from(txn, 1, "a");
    assert_int_equal(share_count_get(txn, LONE_PLACE, &count), AREG_OK);
    assert_int_equal(count, 0);
    assert_int_equal(stats_of(txn).shared_bytes, BYTES);
    sample_delete(txn, 1, "shared");
    sample_delete(txn, 2, "shared");
    store_abort(txn);
}

static void no_fragment_is_deleted_while_a_corrupt_record_may_name_it(void **state)
{
    static const uint8_t zeroes[STORE_TIMER_ID_BYTES_MAX + 1];
    for (unsigned i = 0; i < 4; i++) {
        struct store_txn *txn = begin_furnished(*state);
        const struct raw_key too_long = raw_register_key(i % 2 ? 3 : 1, slice_borrow(zeroes, sizeof zeroes));
        if (i < 2)
            damage(txn, i % 2 ? 2 : 1, "a");
        else
            raw_put(txn, too_long, raw_get(txn, raw_register_key(1, text_slice("a"))));
        damage(txn, 1, "lone");
        sample_delete(txn, 1, "lone");
        assert_int_equal(raw_get(txn, raw_fragment_key(LONE_PLACE)).bytes, BYTES);
        expect_bytes(txn, UINT64_C(3) * BYTES, BYTES, UINT64_C(2) * BYTES);
        assert_int_equal(stats_of(txn).register_count, 5);
        store_abort(txn);
    }
}

static void the_deletion_of_a_corrupt_record_is_counted_durably(void **state)
{
    struct store_txn *txn = bench_begin(*state, STORE_WRITE);
    sample_put_one(txn, 1, "k", BYTES);
    damage(txn, 1, "k");
    txn = restart(*state, txn);
    sample_delete(txn, 1, "k");
    txn = restart(*state, txn);
    assert_int_equal(stats_of(txn).register_count, 0);
    store_check_invariants(txn);
    store_abort(txn);
}

static void a_fragment_with_a_corrupt_count_of_shares_stays_until_a_recount(void **state)
{
    struct stored_register found;
    struct store_txn *const txn = begin_furnished(*state);
    raw_put_sealed(txn, raw_share_key(OWN_PLACE), slice_borrow("\1\0\0\0\0", 5));
    raw_damage(txn, raw_share_key(HANDOFF_PLACE));
    share(txn, 1, 3, "shared");
    for (uint32_t slot = 1; slot <= 3; slot++) {
        sample_get(txn, slot, "shared", &found);
        sample_expect_fragments(txn, &found);
        sample_delete(txn, slot, "shared");
        assert_int_equal(stats_of(txn).handoff_bytes, BYTES);
        assert_int_equal(stats_of(txn).shared_bytes, 4 * BYTES);
    }
    assert_int_equal(raw_get(txn, raw_fragment_key(OWN_PLACE)).bytes, BYTES);
    recount_from(txn, 1, "a");
    expect_bytes(txn, BYTES, 0, 0);
    store_check_invariants(txn);
    store_abort(txn);
}

/* ---------------------------------------------------------------- the check of invariants */

enum flaw {
    FLAW_NONE,
    FLAW_REGISTERS,
    FLAW_ENTRIES,
    FLAW_BYTES,
    FLAW_TOMBSTONES,
    FLAW_SHARES,
    FLAW_MISSING,
    FLAW_UNNAMED,
    FLAW_RECORD,
    FLAW_TIMER,
    FLAW_COUNT
};

static void flaw_plant(struct store_txn *txn, enum flaw flaw)
{
    txn->state.register_count += flaw == FLAW_REGISTERS;
    txn->state.entry_count += flaw == FLAW_ENTRIES;
    txn->state.fragment_bytes += flaw == FLAW_BYTES ? 4 * GIB : 0;
    txn->state.tombstone_count += flaw == FLAW_TOMBSTONES ? 4 * GIB : 0;
    if (flaw == FLAW_SHARES)
        raw_delete(txn, raw_share_key(OWN_PLACE));
    if (flaw == FLAW_MISSING)
        raw_delete(txn, raw_fragment_key(LONE_PLACE));
    if (flaw == FLAW_UNNAMED)
        raw_put(txn, raw_fragment_key(UNNAMED_PLACE), text_slice("unnamed"));
    if (flaw == FLAW_RECORD)
        raw_put(txn, raw_register_key(9, text_slice("last")), text_slice("no record"));
    if (flaw == FLAW_TIMER) {
        damage(txn, 1, "lone");
        sample_delete(txn, 1, "lone");
    }
}

static void the_check_of_invariants_stops_the_process_at_each_kind_of_flaw(void **state)
{
    for (enum flaw flaw = 0; flaw < FLAW_COUNT; flaw++) {
        int status;
        struct store_txn *const txn = begin_furnished(*state);
        flaw_plant(txn, flaw);
        const pid_t child = fork();
        if (child == 0) {
            setrlimit(RLIMIT_CORE, &(struct rlimit){0});
            close(STDERR_FILENO);
            store_check_invariants(txn);
            _exit(0);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(WIFSIGNALED(status) ? WTERMSIG(status) : status, flaw == FLAW_NONE ? 0 : SIGABRT);
        store_abort(txn);
    }
}

/* ---------------------------------------------------------------- the state record and its formats */

enum { FORMAT_1_BYTES = 40, PLAIN_BYTES = 56, TIMED_BYTES = 72, HANDOFFS_BYTES = 80, SLOT_NEXT = 0x1020304 };

/** The first bytes of a state record whose n-th number of 64 bits is n times 5 GiB. */
static struct slice state_body(uint32_t format, size_t bytes)
{
    static uint8_t body[HANDOFFS_BYTES + 8];
    struct bytes_writer writer = bytes_writer_on(body, sizeof body);
    bytes_put_u32(&writer, format);
    bytes_put_u64(&writer, 5 * GIB);
    bytes_put_u32(&writer, SLOT_NEXT);
    for (uint64_t n = 2; n <= 10; n++)
        bytes_put_u64(&writer, n * 5 * GIB);
    return slice_borrow(body, bytes);
}

static void expect_state(const struct state *found, size_t bytes)
{
    const uint64_t numbers[] = {found->fragment_next,  found->register_count, found->entry_count,
                                found->fragment_bytes, found->shared_bytes,   found->tombstone_count,
                                found->timer_count,    found->time_ms,        found->handoff_bytes};
    assert_int_equal(found->slot_next, SLOT_NEXT);
    for (uint64_t n = 1; n <= sizeof numbers / sizeof *numbers; n++)
        assert_int_equal(numbers[n - 1], 8 + 8 * n <= bytes ? n * 5 * GIB : 0);
}

static bool is_state_size(uint32_t format, size_t bytes)
{
    if (format == 1)
        return bytes == FORMAT_1_BYTES;
    return bytes == PLAIN_BYTES || bytes == TIMED_BYTES || (bytes == HANDOFFS_BYTES && format >= 4);
}

static void a_state_record_decodes_only_in_the_sizes_that_its_format_has(void **state)
{
    (void)state;
    for (uint32_t format = 0; format <= STORE_FORMAT_MAX + 1; format++) {
        for (size_t bytes = 0; bytes <= HANDOFFS_BYTES + 8; bytes++) {
            struct state found;
            memset(&found, 0xff, sizeof found);
            const enum areg_error error = state_decode(state_body(format, bytes), &found);
            if (bytes >= 4 && (format == 0 || format > STORE_FORMAT_MAX))
                assert_int_equal(error, AREG_EVERSION);
            else
                assert_int_equal(error, is_state_size(format, bytes) ? AREG_OK : AREG_ECORRUPT);
            if (error == AREG_OK)
                expect_state(&found, bytes);
        }
    }
}

static struct raw_key state_key(void)
{
    return raw_host_key(HOST_KEY_STATE, (struct slice){0});
}

/** Replace the state record, also in a store that refuses to begin a write. An empty body deletes it. */
static void state_plant(struct bench *bench, struct slice body)
{
    struct store_txn *txn;
    assert_int_equal(bench->store->backend->begin(bench->store, STORE_WRITE, &txn), AREG_OK);
    if (body.bytes > 0)
        raw_put_sealed(txn, state_key(), body);
    else
        raw_delete(txn, state_key());
    bench_commit(txn);
}

static void a_state_is_written_back_as_it_was_read(void **state)
{
    for (size_t bytes = PLAIN_BYTES; bytes <= HANDOFFS_BYTES; bytes += bytes == PLAIN_BYTES ? 16 : 8) {
        struct slice body;
        state_plant(*state, state_body(STORE_FORMAT_HANDOFFS, bytes));
        struct store_txn *txn = bench_begin(*state, STORE_WRITE);
        store_time_set(txn, 1000);
        store_time_keep(txn);
        txn = restart(*state, txn);
        assert_int_equal(record_unseal(raw_get(txn, state_key()), &body), AREG_OK);
        assert_true(slice_equal(body, state_body(STORE_FORMAT_HANDOFFS, bytes)));
        store_abort(txn);
    }
}

static void handoffs_alone_store_no_time(void **state)
{
    struct stored_register now = {0};
    sample_add_handoff(&now, sample_add(&now, 1, 1), 0);
    struct store_txn *txn = bench_begin(*state, STORE_WRITE);
    allow_handoffs(txn);
    store_time_set(txn, 1000);
    sample_put(txn, 1, "k", &now);
    txn = restart(*state, txn);
    assert_int_equal(store_time_stored_ms(txn), 0);
    expect_bytes(txn, 2, 1, 0);
    sample_delete(txn, 1, "k");
    txn = restart(*state, txn);
    assert_int_equal(raw_get(txn, state_key()).bytes, RECORD_SEAL_BYTES + PLAIN_BYTES);
    store_abort(txn);
}

static void an_open_raises_format_1_with_its_counts_and_leaves_later_formats_alone(void **state)
{
    static const struct tombstone_counts found = {.slot_count = 1, .slots = {7}, .counts = {3}};
    static const struct tombstone_counts none;
    struct bench *const bench = *state;
    for (uint32_t format = STORE_FORMAT_MAX; format >= 1; format--) {
        state_plant(bench, state_body(format, format == 1 ? FORMAT_1_BYTES : PLAIN_BYTES));
        assert_int_equal(store_state_settle(bench->store, format == 1 ? &none : &found), AREG_OK);
        bench_reopen(bench);
        struct store_txn *const txn = bench_begin(bench, STORE_WRITE);
        assert_int_equal(txn->state.format, format == 1 ? STORE_FORMAT : format);
        expect_state(&txn->state, format == 1 ? FORMAT_1_BYTES : PLAIN_BYTES);
        store_abort(txn);
    }
    state_plant(bench, state_body(1, FORMAT_1_BYTES));
    assert_int_equal(store_state_settle(bench->store, &found), AREG_OK);
    struct store_txn *const txn = bench_begin(bench, STORE_READ);
    assert_true(tombstones_of(txn, 7) == 3 && stats_of(txn).tombstone_count == 3);
    store_abort(txn);
}

static void a_store_with_a_bad_state_is_neither_raised_nor_written(void **state)
{
    static const struct {
        uint32_t format;
        uint32_t bytes;
        enum areg_error error;
    } rows[] = {{1, FORMAT_1_BYTES - 1, AREG_ECORRUPT},
                {0, PLAIN_BYTES, AREG_EVERSION},
                {STORE_FORMAT_MAX + 1, PLAIN_BYTES, AREG_EVERSION},
                {STORE_FORMAT, 0, AREG_ECORRUPT}};
    struct bench *const bench = *state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct store_txn *txn;
        state_plant(bench, state_body(rows[i].format, rows[i].bytes));
        if (rows[i].bytes > 0) /* Without a state, it is a new store. */
            assert_int_equal(store_state_settle(bench->store, NULL), rows[i].error);
        assert_int_equal(store_begin(bench->store, STORE_WRITE, &txn), rows[i].error);
        assert_null(txn);
    }
}

enum stored_feature {
    PLAIN_POOL,
    DECIDED_POOL,
    TRANSACTIONAL_POOL,
    OBJECT_POOL,
    HANDOFFS,
    CEILING,
    TTL,
    LOCK,
    LOCKED_TTL
};

/** Put a value, perhaps with a TTL, and then perhaps an intent on it. */
static void put_locked(struct store_txn *txn, uint64_t ttl_ms, bool is_locked)
{
    struct stored_register now = {0};
    struct lineage value;
    struct lineage intent;
    sample_set_ttl(sample_add(&now, 1, 1), &value, ttl_ms);
    sample_put(txn, 1, "k", &now);
    if (!is_locked)
        return;
    sample_get(txn, 1, "k", &now);
    lineage_init_child(&intent, lineage_slice(&value), (struct tag){2, 1});
    lineage_add_attributes(
        &intent, &(struct attributes){.has_visible_tag = true, .visible_tag = {1, 1}, .intent.timer_ms = 100});
    sample_add(&now, 2, 1)->entry.lineage = lineage_slice(&intent);
    sample_put(txn, 1, "k", &now);
}

static void feature_use(struct store_txn *txn, enum stored_feature feature)
{
    static const enum pool_kind kinds[] = {POOL_PLAIN, POOL_DECIDED, POOL_TRANSACTIONAL, POOL_OBJECTS};
    if (feature <= OBJECT_POOL)
        store_raise_format_for(txn, &(struct config){.code = code_plain(3, 1), .kind = kinds[feature]});
    else if (feature == HANDOFFS)
        allow_handoffs(txn);
    else if (feature == CEILING)
        assert_int_equal(store_ceiling_put(txn, 1, 1), AREG_OK);
    else
        put_locked(txn, feature == LOCK ? 0 : 1000, feature != TTL);
}

static void a_format_rises_with_the_first_use_of_what_earlier_releases_cannot_read_and_never_falls(void **)
{
    static const uint32_t formats[] = {[PLAIN_POOL] = 2,  [DECIDED_POOL] = 2, [TRANSACTIONAL_POOL] = 3,
                                       [OBJECT_POOL] = 3, [HANDOFFS] = 4,     [CEILING] = 4,
                                       [TTL] = 2,         [LOCK] = 2,         [LOCKED_TTL] = 4};
    for (uint32_t before = STORE_FORMAT; before <= STORE_FORMAT_MAX; before++) {
        for (enum stored_feature feature = 0; feature <= LOCKED_TTL; feature++) {
            struct bench bench;
            bench_init(&bench, BENCH_MEMORY);
            state_plant(&bench, state_body(before, PLAIN_BYTES));
            struct store_txn *txn = bench_begin(&bench, STORE_WRITE);
            feature_use(txn, feature);
            txn = restart(&bench, txn);
            assert_int_equal(txn->state.format, before > formats[feature] ? before : formats[feature]);
            store_abort(txn);
            bench_fini(&bench);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        MEMORY_CASE(counts_and_fragments_stay_right_through_handoffs_shares_and_corrupt_records),
        MEMORY_CASE(sums_beyond_4_gib_are_kept_stored_and_counted_again),
        MEMORY_CASE(counts_of_tombstones_have_64_bits_and_never_go_below_zero),
        cmocka_unit_test(a_walk_counts_the_tombstones_of_as_many_slots_as_a_host_can_have),
        MEMORY_CASE(a_recount_from_any_key_corrects_all_counts_and_deletes_unnamed_fragments),
        MEMORY_CASE(the_names_of_a_missing_fragment_do_not_count_for_the_next_one),
        MEMORY_CASE(no_fragment_is_deleted_while_a_corrupt_record_may_name_it),
        MEMORY_CASE(the_deletion_of_a_corrupt_record_is_counted_durably),
        MEMORY_CASE(a_fragment_with_a_corrupt_count_of_shares_stays_until_a_recount),
        MEMORY_CASE(the_check_of_invariants_stops_the_process_at_each_kind_of_flaw),
        cmocka_unit_test(a_state_record_decodes_only_in_the_sizes_that_its_format_has),
        MEMORY_CASE(a_state_is_written_back_as_it_was_read),
        MEMORY_CASE(handoffs_alone_store_no_time),
        MEMORY_CASE(an_open_raises_format_1_with_its_counts_and_leaves_later_formats_alone),
        MEMORY_CASE(a_store_with_a_bad_state_is_neither_raised_nor_written),
        cmocka_unit_test(a_format_rises_with_the_first_use_of_what_earlier_releases_cannot_read_and_never_falls),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
