/*
 * Host-wide values, configurations and what is kept of each, quota and figures, on both stores.
 */
#include "bench.h"
#include "model.h"
#include "samples.h"
#include "tests/unit/seed.h"

#include "server/store/backend.h"
#include "server/store/record.h"
#include "server/store/store_memory.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static struct slice text(const char *at)
{
    return slice_borrow(at, strlen(at));
}

static struct config_id id_of(uint8_t byte)
{
    struct config_id id;
    memset(id.bytes, byte, sizeof id.bytes);
    return id;
}

/* ---------------------------------------------------------------- cases */

static void values_are_found_by_name_after_a_restart_and_the_last_one_counts(void **state)
{
    struct bench *const bench = *state;
    static uint8_t large[CLUSTER_ENCODED_BYTES_MAX];
    struct slice found;
    memset(large, 7, sizeof large);
    struct store_txn *txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_meta_get(txn, "genesis", &found), AREG_ENOTFOUND);
    assert_int_equal(store_meta_put(txn, "genesis", text("first")), AREG_OK);
    assert_int_equal(store_meta_put(txn, "genesis", slice_borrow(large, sizeof large)), AREG_OK);
    assert_int_equal(store_meta_put(txn, "empty", (struct slice){0}), AREG_OK);
    bench_commit(txn);
    txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_meta_put(txn, "genesis", text("aborted")), AREG_OK);
    store_abort(txn);

    bench_reopen(bench);
    txn = bench_begin(bench, STORE_READ);
    assert_int_equal(store_meta_get(txn, "genesis", &found), AREG_OK);
    assert_true(slice_equal(found, slice_borrow(large, sizeof large)));
    assert_int_equal(store_meta_get(txn, "empty", &found), AREG_OK);
    assert_int_equal(found.bytes, 0);
    assert_int_equal(store_meta_get(txn, "genesi", &found), AREG_ENOTFOUND);
    store_abort(txn);
}

static void a_configuration_keeps_its_slot_and_slots_are_never_given_out_twice(void **state)
{
    struct bench *const bench = *state;
    uint32_t slots[3];
    uint32_t slot;
    struct store_txn *txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_config_find(txn, id_of(1), &slot), AREG_ENOTFOUND);
    for (uint8_t i = 0; i < 3; i++)
        assert_int_equal(store_config_put(txn, id_of(i), slice_borrow(&i, 1), &slots[i]), AREG_OK);
    assert_true(slots[0] > 0 && slots[1] != slots[0] && slots[2] != slots[1] && slots[2] != slots[0]);
    bench_commit(txn);

    bench_reopen(bench);
    txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_config_put(txn, id_of(1), text("not looked at"), &slot), AREG_OK);
    assert_int_equal(slot, slots[1]);
    assert_int_equal(store_config_find(txn, id_of(2), &slot), AREG_OK);
    assert_int_equal(slot, slots[2]);
    uint32_t seen = 0;
    struct slice descriptor;
    for (slot = 0; store_config_next(txn, &slot, &descriptor) == AREG_OK; slot++) {
        assert_int_equal(slot, slots[seen]);
        assert_int_equal(descriptor.bytes, 1);
        assert_int_equal(descriptor.at[0], seen);
        seen++;
    }
    assert_int_equal(seen, 3);
    store_abort(txn);
}

static void a_link_is_none_until_it_is_put(void **state)
{
    struct bench *const bench = *state;
    static uint8_t descriptor[CONFIG_ENCODED_BYTES_MAX];
    memset(descriptor, 3, sizeof descriptor);
    struct link link = {.status = LINK_FINALIZED};
    struct store_txn *txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_link_get(txn, 1, &link), AREG_OK);
    assert_int_equal(link.status, LINK_NONE);
    assert_int_equal(link.descriptor.bytes, 0);
    link = (struct link){.status = LINK_PENDING, .descriptor = slice_borrow(descriptor, sizeof descriptor)};
    assert_int_equal(store_link_put(txn, 1, &link), AREG_OK);

    /* The natural way to finalize: the descriptor that is put is the one that was lent. */
    assert_int_equal(store_link_get(txn, 1, &link), AREG_OK);
    assert_int_equal(link.status, LINK_PENDING);
    link.status = LINK_FINALIZED;
    assert_int_equal(store_link_put(txn, 1, &link), AREG_OK);
    bench_commit(txn);
    bench_reopen(bench);
    txn = bench_begin(bench, STORE_READ);
    assert_int_equal(store_link_get(txn, 1, &link), AREG_OK);
    assert_int_equal(link.status, LINK_FINALIZED);
    assert_true(slice_equal(link.descriptor, slice_borrow(descriptor, sizeof descriptor)));
    assert_int_equal(store_link_get(txn, 2, &link), AREG_OK);
    assert_int_equal(link.status, LINK_NONE);
    store_abort(txn);
}

static void an_acceptor_is_all_zero_until_it_is_put(void **state)
{
    struct bench *const bench = *state;
    struct acceptor acceptor = {.promised = {1, 1}};
    struct store_txn *txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_acceptor_get(txn, 9, &acceptor), AREG_OK);
    assert_true(acceptor.promised.round == 0 && acceptor.accepted.round == 0 && acceptor.descriptor.bytes == 0);
    acceptor = (struct acceptor){.promised = {7, 8}, .accepted = {5, 6}, .descriptor = text("d")};
    assert_int_equal(store_acceptor_put(txn, 9, &acceptor), AREG_OK);
    bench_commit(txn);
    bench_reopen(bench);
    txn = bench_begin(bench, STORE_READ);
    assert_int_equal(store_acceptor_get(txn, 9, &acceptor), AREG_OK);
    assert_true(acceptor.promised.round == 7 && acceptor.promised.proposer == 8);
    assert_true(acceptor.accepted.round == 5 && acceptor.accepted.proposer == 6);
    assert_true(slice_equal(acceptor.descriptor, text("d")));
    store_abort(txn);
}

static void a_transfer_is_all_zero_until_it_is_put_and_is_found_by_whoever_looks_for_work(void **state)
{
    struct bench *const bench = *state;
    static uint8_t source[CONFIG_ENCODED_BYTES_MAX];
    static uint8_t after[AREG_KEY_BYTES_MAX];
    memset(source, 5, sizeof source);
    memset(after, 6, sizeof after);
    struct stored_transfer found = {.parts_at_work = 1};
    struct store_txn *txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_transfer_get(txn, 3, &found), AREG_OK);
    assert_true(found.progress.parts_given == 0 && found.parts_at_work == 0 && found.source.bytes == 0);
    uint32_t slot = 0;
    assert_int_equal(store_transfer_next(txn, &slot, &found), AREG_ENOTFOUND);
    const struct stored_transfer put = {
        .progress = {.parts_given = 0xf000000f,
                     .parts_moved = 0x8,
                     .register_count = UINT64_C(1) << 40,
                     .bytes = UINT64_C(1) << 50,
                     .is_paused = true,
                     .bytes_per_s = UINT64_C(1) << 33},
        .parts_at_work = 0x7,
        .after = slice_borrow(after, sizeof after),
        .source = slice_borrow(source, sizeof source),
    };
    assert_int_equal(store_transfer_put(txn, 3, &put), AREG_OK);
    assert_int_equal(store_transfer_put(txn, 70000, &(struct stored_transfer){.parts_at_work = 9}), AREG_OK);
    /* The natural way to go on: what is put again is what was lent. */
    assert_int_equal(store_transfer_get(txn, 3, &found), AREG_OK);
    found.parts_at_work = 0x6;
    assert_int_equal(store_transfer_put(txn, 3, &found), AREG_OK);
    bench_commit(txn);

    bench_reopen(bench);
    txn = bench_begin(bench, STORE_READ);
    slot = 0;
    assert_int_equal(store_transfer_next(txn, &slot, &found), AREG_OK);
    assert_int_equal(slot, 3);
    assert_int_equal(found.progress.parts_given, put.progress.parts_given);
    assert_int_equal(found.progress.parts_moved, put.progress.parts_moved);
    assert_true(found.progress.register_count == put.progress.register_count);
    assert_true(found.progress.bytes == put.progress.bytes && found.progress.is_paused);
    assert_true(found.progress.bytes_per_s == put.progress.bytes_per_s);
    assert_int_equal(found.parts_at_work, 0x6);
    assert_true(slice_equal(found.after, put.after) && slice_equal(found.source, put.source));
    slot++;
    assert_int_equal(store_transfer_next(txn, &slot, &found), AREG_OK);
    assert_int_equal(slot, 70000);
    assert_int_equal(found.parts_at_work, 9);
    assert_int_equal(found.after.bytes + found.source.bytes, 0);
    slot++;
    assert_int_equal(store_transfer_next(txn, &slot, &found), AREG_ENOTFOUND);
    store_abort(txn);
}

static void incarnations_are_zero_until_they_are_put(void **state)
{
    struct bench *const bench = *state;
    uint64_t incarnations[MEMBER_COUNT_MAX];
    memset(incarnations, 1, sizeof incarnations);
    struct store_txn *txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_incarnations_get(txn, 2, incarnations), AREG_OK);
    for (unsigned i = 0; i < MEMBER_COUNT_MAX; i++) {
        assert_true(incarnations[i] == 0);
        incarnations[i] = UINT64_MAX - i;
    }
    assert_int_equal(store_incarnations_put(txn, 2, incarnations), AREG_OK);
    bench_commit(txn);
    bench_reopen(bench);
    txn = bench_begin(bench, STORE_READ);
    assert_int_equal(store_incarnations_get(txn, 2, incarnations), AREG_OK);
    for (unsigned i = 0; i < MEMBER_COUNT_MAX; i++)
        assert_true(incarnations[i] == UINT64_MAX - i);
    assert_int_equal(store_incarnations_get(txn, 1, incarnations), AREG_OK);
    assert_true(incarnations[0] == 0);
    store_abort(txn);
}

/* All kinds of records that a configuration may have. */
static void furnish(struct store_txn *txn, uint32_t slot)
{
    const struct link link = {.status = LINK_PENDING, .descriptor = text("next")};
    const struct acceptor acceptor = {.promised = {slot, 2}};
    const struct stored_transfer transfer = {.parts_at_work = slot};
    const uint64_t incarnations[MEMBER_COUNT_MAX] = {slot};
    assert_int_equal(store_link_put(txn, slot, &link), AREG_OK);
    assert_int_equal(store_acceptor_put(txn, slot, &acceptor), AREG_OK);
    assert_int_equal(store_transfer_put(txn, slot, &transfer), AREG_OK);
    assert_int_equal(store_incarnations_put(txn, slot, incarnations), AREG_OK);
}

static void expect_furnished(struct store_txn *txn, uint32_t slot, bool is_there)
{
    struct link link;
    struct acceptor acceptor;
    struct stored_transfer transfer;
    uint64_t incarnations[MEMBER_COUNT_MAX];
    assert_int_equal(store_link_get(txn, slot, &link), AREG_OK);
    assert_int_equal(link.status, is_there ? LINK_PENDING : LINK_NONE);
    assert_int_equal(store_acceptor_get(txn, slot, &acceptor), AREG_OK);
    assert_int_equal(acceptor.promised.round, is_there ? slot : 0);
    assert_int_equal(store_transfer_get(txn, slot, &transfer), AREG_OK);
    assert_int_equal(transfer.parts_at_work, is_there ? slot : 0);
    assert_int_equal(store_incarnations_get(txn, slot, incarnations), AREG_OK);
    assert_int_equal(incarnations[0], is_there ? slot : 0);
}

static void a_deleted_configuration_leaves_nothing_and_its_slot_to_nobody(void **state)
{
    struct bench *const bench = *state;
    uint32_t slots[3];
    uint32_t slot;
    struct slice descriptor;
    struct store_txn *txn = bench_begin(bench, STORE_WRITE);
    for (uint8_t i = 0; i < 3; i++) {
        assert_int_equal(store_config_put(txn, id_of(i), slice_borrow(&i, 1), &slots[i]), AREG_OK);
        furnish(txn, slots[i]);
    }
    bench_commit(txn);
    txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_config_delete(txn, id_of(1), slots[1]), AREG_OK);
    store_abort(txn);
    txn = bench_begin(bench, STORE_WRITE);
    expect_furnished(txn, slots[1], true);
    assert_int_equal(store_config_delete(txn, id_of(1), slots[1]), AREG_OK);
    assert_int_equal(store_config_delete(txn, id_of(1), slots[1]), AREG_OK);
    bench_commit(txn);

    bench_reopen(bench);
    txn = bench_begin(bench, STORE_WRITE);
    for (unsigned i = 0; i < 3; i++)
        expect_furnished(txn, slots[i], i != 1);
    assert_int_equal(store_config_find(txn, id_of(1), &slot), AREG_ENOTFOUND);
    slot = slots[0] + 1;
    assert_int_equal(store_config_next(txn, &slot, &descriptor), AREG_OK);
    assert_int_equal(slot, slots[2]);
    assert_int_equal(store_config_put(txn, id_of(1), text("again"), &slot), AREG_OK);
    assert_int_equal(slot, slots[2] + 1);
    expect_furnished(txn, slot, false);
    store_abort(txn);
}

static void flip_every_record_of_the_host(struct store_txn *txn)
{
    struct slice key;
    struct slice value;
    uint8_t from[TABLE_KEY_BYTES_MAX + 1] = {2}; /* not the state record: transactions begin with that */
    size_t from_bytes = 1;
    while (txn->store->backend->seek(txn, TABLE_HOST, slice_borrow(from, from_bytes), 0, &key, &value) == AREG_OK) {
        uint8_t *room;
        if (key.at[0] >= ' ')
            return; /* LMDB's own records of the other tables */
        memcpy(from, key.at, key.bytes);
        from_bytes = key.bytes;
        struct slice copy = slice_copy(value);
        assert_int_equal(txn->store->backend->put(txn, TABLE_HOST, slice_borrow(from, from_bytes), copy.bytes, &room),
                         AREG_OK);
        memcpy(room, copy.at, copy.bytes);
        room[copy.bytes - 1] ^= 4;
        slice_unref(&copy);
        from[from_bytes++] = 0;
    }
}

static void rotten_records_are_noticed(void **state)
{
    struct bench *const bench = *state;
    const struct link put_link = {.status = LINK_PENDING, .descriptor = text("d")};
    const struct acceptor put_acceptor = {.promised = {1, 2}};
    const struct stored_transfer put_transfer = {.source = text("s")};
    struct stored_transfer transfer;
    uint64_t incarnations[MEMBER_COUNT_MAX] = {1};
    struct slice found;
    struct link link;
    struct acceptor acceptor;
    uint32_t slot;
    struct store_txn *const txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_meta_put(txn, "m", text("value")), AREG_OK);
    assert_int_equal(store_config_put(txn, id_of(1), text("c"), &slot), AREG_OK);
    assert_int_equal(store_link_put(txn, slot, &put_link), AREG_OK);
    assert_int_equal(store_acceptor_put(txn, slot, &put_acceptor), AREG_OK);
    assert_int_equal(store_transfer_put(txn, slot, &put_transfer), AREG_OK);
    assert_int_equal(store_incarnations_put(txn, slot, incarnations), AREG_OK);
    flip_every_record_of_the_host(txn);
    assert_int_equal(store_meta_get(txn, "m", &found), AREG_ECORRUPT);
    assert_int_equal(store_link_get(txn, slot, &link), AREG_ECORRUPT);
    assert_int_equal(store_acceptor_get(txn, slot, &acceptor), AREG_ECORRUPT);
    assert_int_equal(store_transfer_get(txn, slot, &transfer), AREG_ECORRUPT);
    assert_int_equal(store_incarnations_get(txn, slot, incarnations), AREG_ECORRUPT);
    assert_int_equal(store_config_find(txn, id_of(1), &slot), AREG_ECORRUPT);
    slot = 0;
    assert_int_equal(store_transfer_next(txn, &slot, &transfer), AREG_ECORRUPT);
    slot = 0;
    assert_int_equal(store_config_next(txn, &slot, &found), AREG_ECORRUPT);
    store_abort(txn);
}

static void fill(struct bench *bench, uint64_t number)
{
    struct stored_entry entry = entry_make((struct tag){1 + number, 1}, 100000);
    struct stored_register now = {.entry_count = 1, .entries = {entry}};
    struct store_txn *const txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_register_put(txn, 1, slice_borrow(&number, sizeof number), &now), AREG_OK);
    bench_commit(txn);
    slice_unref(&entry.payload);
}

static bool has_room(struct bench *bench, uint64_t more_bytes)
{
    struct store_txn *const txn = bench_begin(bench, STORE_READ);
    struct store_stats stats;
    const bool has = store_has_room(txn, more_bytes);
    assert_int_equal(store_stats_get(txn, &stats), AREG_OK);
    assert_int_equal(stats.is_full, !store_has_room(txn, 1));
    assert_int_equal(has, stats.free_bytes >= more_bytes);
    assert_false(store_has_room(txn, stats.free_bytes + 1));
    assert_int_equal(stats.limit == STORE_LIMIT_QUOTA, stats.quota_bytes > 0);
    store_abort(txn);
    return has;
}

static void a_quota_bounds_what_is_stored_and_can_be_changed_at_any_time(void **state)
{
    struct bench *const bench = *state;
    store_set_quota(bench->store, 1 << 20, 0);
    assert_true(has_room(bench, 900000));
    assert_false(has_room(bench, 2 << 20));
    uint64_t count = 0;
    for (; has_room(bench, 100000); count++)
        fill(bench, count);
    assert_in_range(count, 8, 10);
    assert_false(has_room(bench, 100000));

    store_set_quota(bench->store, 2 << 20, 0);
    assert_true(has_room(bench, 1000000));
    store_set_quota(bench->store, 0, 0);
    assert_true(has_room(bench, 3 << 20));
    store_set_quota(bench->store, 500000, 0);
    assert_false(has_room(bench, 1));

    /* Deletes are never refused. */
    for (uint64_t i = 0; i < count; i++) {
        struct store_txn *const txn = bench_begin(bench, STORE_WRITE);
        assert_int_equal(store_register_delete(txn, 1, slice_borrow(&i, sizeof i)), AREG_OK);
        bench_commit(txn);
    }
    assert_true(has_room(bench, 300000));
}

static void an_aborted_transaction_leaves_no_trace_in_the_figures(void **state)
{
    struct bench *const bench = *state;
    struct store_stats before;
    struct store_stats after;
    fill(bench, 1);
    struct store_txn *txn = bench_begin(bench, STORE_WRITE);
    assert_int_equal(store_stats_get(txn, &before), AREG_OK);
    assert_int_equal(store_register_delete(txn, 1, slice_borrow(&(uint64_t){1}, 8)), AREG_OK);
    struct stored_entry entry = entry_make((struct tag){2, 2}, 50000);
    const struct stored_register now = {.entry_count = 1, .entries = {entry}};
    assert_int_equal(store_register_put(txn, 1, text("other"), &now), AREG_OK);
    slice_unref(&entry.payload);
    store_abort(txn);
    txn = bench_begin(bench, STORE_READ);
    assert_int_equal(store_stats_get(txn, &after), AREG_OK);
    assert_int_equal(after.register_count, 1);
    assert_int_equal(after.entry_count, 1);
    assert_int_equal(after.fragment_bytes, 100000);
    assert_int_equal(after.used_bytes, before.used_bytes);
    store_abort(txn);
}

static void names_are_listed_in_order_and_only_with_their_prefix(void **state)
{
    static const char *const names[] = {"h", "h-", "h.", "h.1", "h.10", "h.2", "h/", "i"};
    char name[META_NAME_BYTES_MAX] = "";
    struct store_txn *const txn = bench_begin(*state, STORE_WRITE);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        assert_int_equal(store_meta_put(txn, names[i], text("v")), AREG_OK);
    for (size_t i = 2; i < 6; i++) {
        assert_int_equal(store_meta_next(txn, "h.", name), AREG_OK);
        assert_string_equal(name, names[i]);
    }
    assert_int_equal(store_meta_next(txn, "h.", name), AREG_ENOTFOUND);
    store_abort(txn);
}

static void expect_marks(struct store_txn *txn, uint32_t slot, bool are_there)
{
    struct slice found;
    struct link link;
    assert_int_equal(store_kept_get(txn, slot, &found), are_there ? AREG_OK : AREG_ENOTFOUND);
    assert_true(!are_there || slice_equal(found, text("successor")));
    assert_int_equal(store_rescue_order_get(txn, slot, &found), AREG_OK);
    assert_true(slice_equal(found, text(are_there ? "order" : "")));
    assert_int_equal(store_link_get(txn, slot, &link), AREG_OK);
    assert_int_equal(link.status, are_there ? LINK_PENDING : LINK_NONE);
}

static void marks_and_orders_go_one_by_one_or_with_their_configuration(void **state)
{
    uint64_t count;
    struct store_txn *txn = bench_begin(*state, STORE_WRITE);
    for (uint32_t slot = 1; slot <= 3; slot++) {
        assert_int_equal(store_kept_put(txn, slot, text("successor")), AREG_OK);
        assert_int_equal(store_rescue_order_put(txn, slot, text("order")), AREG_OK);
        assert_int_equal(store_link_put(txn, slot, &(struct link){.status = LINK_PENDING}), AREG_OK);
        assert_int_equal(tombstones_add(txn, slot, slot), AREG_OK);
    }
    assert_int_equal(store_config_delete(txn, id_of(1), 1), AREG_OK);
    assert_int_equal(store_kept_delete(txn, 2), AREG_OK);
    assert_int_equal(store_rescue_order_put(txn, 2, text("")), AREG_OK);
    assert_int_equal(store_link_delete(txn, 2), AREG_OK);
    bench_commit(txn);
    bench_reopen(*state);
    txn = bench_begin(*state, STORE_WRITE);
    for (uint32_t slot = 1; slot <= 3; slot++) {
        expect_marks(txn, slot, slot == 3);
        assert_int_equal(store_tombstones_get(txn, slot, &count), AREG_OK);
        assert_int_equal(count, slot == 1 ? 0 : slot);
    }
    assert_int_equal(txn->state.tombstone_count, 2 + 3);
    store_abort(txn);
}

static void the_mark_of_a_transactional_store_stays(void **state)
{
    for (unsigned i = 0; i < 3; i++) {
        struct store_txn *const txn = bench_begin(*state, STORE_WRITE);
        assert_int_equal(txn->state.format, i ? STORE_FORMAT_TRANSACTIONAL : STORE_FORMAT);
        if (i == 0)
            store_raise_format_for(txn, &(struct config){.code = code_plain(3, 1), .kind = POOL_TRANSACTIONAL});
        bench_commit(txn);
        bench_reopen(*state);
    }
}

static void the_stored_time_never_goes_back(void **state)
{
    static const uint64_t times_ms[] = {5000, 7000, 0, 6000};
    struct lineage lineage;
    struct stored_register now = {.entry_count = 1, .entries = {entry_make((struct tag){1, 1}, 0)}};
    slice_unref(&now.entries[0].payload);
    lineage_init_root(&lineage, (struct tag){1, 1});
    lineage_add_attributes(&lineage, &(struct attributes){.ttl_ms = 900});
    now.entries[0].entry.lineage = lineage_slice(&lineage);
    for (size_t i = 0; i < sizeof times_ms / sizeof *times_ms; i++) {
        struct store_txn *txn = bench_begin(*state, STORE_WRITE);
        store_time_set(txn, times_ms[i]);
        if (i == 0)
            assert_int_equal(store_register_put(txn, 1, text("k"), &now), AREG_OK);
        if (i == 2) /* The time outlasts the last timer. */
            assert_int_equal(store_register_delete(txn, 1, text("k")), AREG_OK);
        store_time_keep(txn);
        bench_commit(txn);
        txn = bench_begin(*state, STORE_WRITE);
        assert_int_equal(store_time_ms(txn), times_ms[i]);
        assert_int_equal(store_time_stored_ms(txn), i ? 7000 : 5000);
        store_abort(txn);
    }
}

static void a_fragment_that_is_inline_or_damaged_is_not_shared(void **)
{
    assert_int_equal(store_share_of(&(struct stored_entry){.place = 7}), 7);
    assert_int_equal(store_share_of(&(struct stored_entry){.place = PLACE_INLINE}), 0);
    assert_int_equal(store_share_of(&(struct stored_entry){.place = 7, .entry.flags = ENTRY_DAMAGED}), 0);
}

static void a_promise_is_stored_with_its_register(void **state)
{
    struct stored_register found;
    struct store_txn *const txn = bench_begin(*state, STORE_WRITE);
    assert_int_equal(store_register_put(txn, 1, text("k"), &(struct stored_register){.promised = {4, 2}}), AREG_OK);
    assert_int_equal(store_register_get(txn, 1, text("k"), &found), AREG_OK);
    assert_true(tag_equal(found.promised, (struct tag){4, 2}));
    assert_int_equal(store_register_get(txn, 1, text("other"), &found), AREG_ENOTFOUND);
    assert_true(tag_is_zero(found.promised));
    store_abort(txn);
}

static enum areg_error host_record_get(struct store_txn *txn, enum host_key_kind kind)
{
    uint64_t numbers[MEMBER_COUNT_MAX];
    switch (kind) {
    case HOST_KEY_SLOT:
        return store_config_find(txn, id_of(1), &(uint32_t){0});
    case HOST_KEY_ACCEPTOR:
        return store_acceptor_get(txn, 1, &(struct acceptor){0});
    case HOST_KEY_TRANSFER:
        return store_transfer_get(txn, 1, &(struct stored_transfer){0});
    case HOST_KEY_INCARNATIONS:
        return store_incarnations_get(txn, 1, numbers);
    case HOST_KEY_TOMBSTONES:
        return store_tombstones_get(txn, 1, numbers);
    default:
        return store_ceiling_get(txn, 1, numbers);
    }
}

static void records_of_impossible_sizes_are_refused_although_their_seal_is_right(void **state)
{
    static const uint8_t zeroes[MEMBER_COUNT_MAX * 8 + 1];
    static const struct {
        enum host_key_kind kind;
        unsigned bytes;
        bool ends_in_descriptor;
    } rows[] = {{HOST_KEY_SLOT, 4, false},       {HOST_KEY_ACCEPTOR, 32, true},
                {HOST_KEY_TRANSFER, 43, true},   {HOST_KEY_INCARNATIONS, MEMBER_COUNT_MAX * 8, false},
                {HOST_KEY_TOMBSTONES, 8, false}, {HOST_KEY_CEILING, 8, false}};
    const struct config_id id = id_of(1);
    struct store_txn *const txn = bench_begin(*state, STORE_WRITE);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const enum host_key_kind kind = rows[i].kind;
        const struct raw_key key =
            kind == HOST_KEY_SLOT ? raw_host_key(kind, slice_borrow(id.bytes, sizeof id.bytes)) : raw_slot_key(kind, 1);
        for (size_t bytes = 0; bytes <= rows[i].bytes + 1; bytes++) {
            const bool is_possible = bytes == rows[i].bytes || (bytes > rows[i].bytes && rows[i].ends_in_descriptor);
            raw_put_sealed(txn, key, slice_borrow(zeroes, bytes));
            assert_int_equal(host_record_get(txn, kind), is_possible ? AREG_OK : AREG_ECORRUPT);
        }
        raw_put(txn, key, slice_borrow(zeroes, RECORD_SEAL_BYTES - 1));
        assert_int_equal(host_record_get(txn, kind), AREG_ECORRUPT);
    }
    for (uint8_t status = 0; status <= LINK_FINALIZED + 1; status++) {
        raw_put_sealed(txn, raw_slot_key(HOST_KEY_LINK, 1), slice_borrow(&status, 1));
        assert_int_equal(store_link_get(txn, 1, &(struct link){0}),
                         status == LINK_PENDING || status == LINK_FINALIZED ? AREG_OK : AREG_ECORRUPT);
    }
    struct slice order;
    assert_int_equal(store_rescue_order_put(txn, 1, text("order")), AREG_OK);
    raw_damage(txn, raw_slot_key(HOST_KEY_RESCUE_ORDER, 1));
    assert_int_equal(store_rescue_order_get(txn, 1, &order), AREG_ECORRUPT);
    assert_int_equal(order.bytes, 0);
    store_abort(txn);
}

static void a_walk_refuses_keys_that_the_store_cannot_have_written(void **state)
{
    char longest[META_NAME_BYTES_MAX + 1] = "";
    char name[META_NAME_BYTES_MAX] = "";
    struct slice descriptor;
    struct store_txn *const txn = bench_begin(*state, STORE_WRITE);
    memset(longest, 'l', META_NAME_BYTES_MAX - 1);
    assert_int_equal(store_meta_put(txn, longest, text("v")), AREG_OK);
    assert_int_equal(store_meta_next(txn, "l", name), AREG_OK);
    assert_string_equal(name, longest);
    longest[META_NAME_BYTES_MAX - 1] = 'l';
    raw_put_sealed(txn, raw_host_key(HOST_KEY_META, text(longest)), text("v"));
    assert_int_equal(store_meta_next(txn, "l", name), AREG_ECORRUPT);
    name[0] = 0;
    raw_put_sealed(txn, raw_host_key(HOST_KEY_META, slice_borrow("n\0n", 3)), text("v"));
    assert_int_equal(store_meta_next(txn, "n", name), AREG_ECORRUPT);
    raw_put_sealed(txn, raw_host_key(HOST_KEY_DESCRIPTOR, text("12345")), text("v"));
    assert_int_equal(store_config_next(txn, &(uint32_t){0}, &descriptor), AREG_ECORRUPT);
    store_abort(txn);
}

static void slots_ceilings_and_ballots_keep_all_their_bits(void **state)
{
    const uint64_t large = UINT64_C(0x8102030405060708);
    const struct acceptor put = {.promised = {large, large + 1}, .accepted = {large + 2, large + 3}};
    struct acceptor acceptor;
    struct stored_transfer transfer = {.progress.stuck_count = 0x81020304};
    struct slice descriptor;
    uint64_t ceiling_z;
    uint32_t slot;
    struct store_txn *txn = bench_begin(*state, STORE_WRITE);
    txn->state.slot_next = 0x81020304;
    assert_int_equal(store_config_put(txn, id_of(1), (struct slice){0}, &slot), AREG_OK);
    assert_int_equal(store_ceiling_get(txn, slot, &ceiling_z), AREG_ENOTFOUND);
    assert_int_equal(store_ceiling_put(txn, slot, large), AREG_OK);
    assert_int_equal(store_acceptor_put(txn, slot, &put), AREG_OK);
    assert_int_equal(store_transfer_put(txn, slot, &transfer), AREG_OK);
    bench_commit(txn);
    assert_int_equal(store_index_verify(((struct bench *)*state)->store), AREG_OK);
    bench_reopen(*state);

    txn = bench_begin(*state, STORE_WRITE);
    slot = 0x80ffffff;
    assert_int_equal(store_config_next(txn, &slot, &descriptor), AREG_OK);
    assert_int_equal(slot, 0x81020304);
    assert_int_equal(store_config_find(txn, id_of(1), &slot), AREG_OK);
    assert_int_equal(store_ceiling_get(txn, slot, &ceiling_z), AREG_OK);
    assert_int_equal(ceiling_z, large);
    assert_int_equal(store_acceptor_get(txn, slot, &acceptor), AREG_OK);
    assert_memory_equal(&acceptor.promised, &put.promised, sizeof put.promised);
    assert_memory_equal(&acceptor.accepted, &put.accepted, sizeof put.accepted);
    assert_int_equal(store_transfer_get(txn, slot, &transfer), AREG_OK);
    assert_true(transfer.progress.stuck_count == 0x81020304 && !transfer.progress.is_paused);
    assert_int_equal(store_config_delete(txn, id_of(1), slot), AREG_OK);
    assert_int_equal(store_ceiling_get(txn, slot, &ceiling_z), AREG_ENOTFOUND);
    store_abort(txn);
}

/* ---------------------------------------------------------------- main */

int main(void)
{
    const struct CMUnitTest tests[] = {
        BENCH_CASES(values_are_found_by_name_after_a_restart_and_the_last_one_counts),
        BENCH_CASES(a_configuration_keeps_its_slot_and_slots_are_never_given_out_twice),
        BENCH_CASES(a_link_is_none_until_it_is_put),
        BENCH_CASES(an_acceptor_is_all_zero_until_it_is_put),
        BENCH_CASES(a_transfer_is_all_zero_until_it_is_put_and_is_found_by_whoever_looks_for_work),
        BENCH_CASES(incarnations_are_zero_until_they_are_put),
        BENCH_CASES(a_deleted_configuration_leaves_nothing_and_its_slot_to_nobody),
        BENCH_CASES(names_are_listed_in_order_and_only_with_their_prefix),
        BENCH_CASES(marks_and_orders_go_one_by_one_or_with_their_configuration),
        BENCH_CASES(the_mark_of_a_transactional_store_stays),
        BENCH_CASES(the_stored_time_never_goes_back),
        BENCH_CASES(a_promise_is_stored_with_its_register),
        cmocka_unit_test(a_fragment_that_is_inline_or_damaged_is_not_shared),
        BENCH_CASES(rotten_records_are_noticed),
        BENCH_CASES(a_quota_bounds_what_is_stored_and_can_be_changed_at_any_time),
        BENCH_CASES(an_aborted_transaction_leaves_no_trace_in_the_figures),
        MEMORY_CASE(records_of_impossible_sizes_are_refused_although_their_seal_is_right),
        MEMORY_CASE(a_walk_refuses_keys_that_the_store_cannot_have_written),
        BENCH_CASES(slots_ceilings_and_ballots_keep_all_their_bits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
