/* How member 0 of ec:3+2 checks, stores, adopts and mends handoffs, with and without room. */
#include "server/dap/handoff.h"

#include "codec/checksum.h"
#include "core/cluster/handoffs.h"
#include "server/dap/list.h"
#include "tests/unit/fixture/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { FRAGMENT_BYTES = 3000, VALUE_BYTES = 3 * FRAGMENT_BYTES, OTHERS = 0x1e };
#define KEY slice_borrow("k", 1)

static struct slice value;
static unsigned config_index;
static struct reply reply;
static struct answer_effect effect;
static bool is_disk_full;
static enum areg_error read_error;

bool __real_store_has_disk_room(struct store_txn *txn, uint64_t bytes);
bool __wrap_store_has_disk_room(struct store_txn *txn, uint64_t bytes);
bool __wrap_store_has_disk_room(struct store_txn *txn, uint64_t bytes)
{
    return !is_disk_full && __real_store_has_disk_room(txn, bytes);
}

enum areg_error __real_store_register_get(struct store_txn *txn, uint32_t slot, struct slice key,
                                          struct stored_register *found);
enum areg_error __wrap_store_register_get(struct store_txn *txn, uint32_t slot, struct slice key,
                                          struct stored_register *found);
enum areg_error __wrap_store_register_get(struct store_txn *txn, uint32_t slot, struct slice key,
                                          struct stored_register *found)
{
    const enum areg_error error = __real_store_register_get(txn, slot, key, found);
    return read_error ? read_error : error;
}

static void open_with(size_t value_bytes)
{
    world_open_hosts((struct pool){.delta = 30}, "ec:3+2", "01234");
    value = value_of(1, value_bytes);
    config_index = 0;
    is_disk_full = false;
    read_error = AREG_OK;
}

static int open_member(void **)
{
    open_with(VALUE_BYTES);
    return 0;
}

static int close_member(void **)
{
    world_close();
    slice_unref(&value);
    return 0;
}

static struct seat begin(void)
{
    reply = (struct reply){0};
    effect = (struct answer_effect){0};
    return test_host_seat(world_host(0), &world.configs[config_index], STORE_WRITE);
}

static void commit(const struct seat *seat)
{
    assert_int_equal(store_commit(seat->txn), AREG_OK);
}

static void hold_own(uint64_t z)
{
    world_hold(config_index, "0", "k", tag_of(z), value);
}

/* The host does not look into a handoff, so any bytes of the right size will do. Lent until the next call. */
static struct slice fragments_of(struct voters positions)
{
    static uint8_t room[5 * FRAGMENT_BYTES];
    size_t bytes = 0;
    for (; positions.bits; bytes += value.bytes / 3)
        memset(room + bytes, 'a' + (int)voters_take_first(&positions), value.bytes / 3);
    return slice_borrow(room, bytes);
}

static struct entry entry_of(uint64_t z)
{
    return (struct entry){
        .tag = tag_of(z), .value_digest = checksum_value(value), .value_bytes = (uint32_t)value.bytes};
}

/* With the position 0, the request has the member's own fragment. */
static struct request put_of(uint64_t z, uint32_t positions, enum handoff_cause cause)
{
    struct request put = {.kind = MESSAGE_PUT_DATA, .key = KEY, .put_data.entry = entry_of(z)};
    struct put_handoffs *handoffs = &put.put_data.handoffs;
    *handoffs = (struct put_handoffs){.positions = {positions & ~1U}, .cause = cause, .lacks_own = !(positions & 1)};
    for (struct voters left = handoffs->positions; left.bits;)
        handoffs->checksum = handoffs_checksum(handoffs->checksum,
                                               checksum_fragment(fragments_of(voters_only(voters_take_first(&left)))));
    put.payload = fragments_of((struct voters){positions});
    return put;
}

/* The member has its own fragment already, or will not get it. */
static enum areg_error try_put(struct request put)
{
    struct put_fragments fragments;
    const struct seat seat = begin();
    effect.is_stale = true;
    assert_true(handoff_cut(&seat, &put, &fragments));
    const enum areg_error error = handoff_put(&seat, &put, &fragments, &reply, &effect);
    commit(&seat);
    return error;
}

static enum reply_status put(uint64_t z, uint32_t positions, enum handoff_cause cause)
{
    assert_int_equal(try_put(put_of(z, positions, cause)), AREG_OK);
    return reply.status;
}

/* The entry covers these positions, and has the right bytes for all but the hollow ones. */
static void expect_stored(uint64_t z, uint32_t positions, uint32_t hollow)
{
    struct stored_register held;
    const struct seat seat = test_host_seat(world_host(0), &world.configs[config_index], STORE_READ);
    assert_int_equal(store_register_get(seat.txn, seat.slot, KEY, &held), AREG_OK);
    const struct stored_entry *stored = list_find(&held, tag_of(z));
    assert_int_equal(stored->handoffs.bits, positions);
    assert_int_equal(handoff_hollow_of(&held, stored).bits, hollow);
    unsigned row_count = 0;
    for (const struct stored_entry *row = held.handoffs; row < held.handoffs + held.handoff_count; row++) {
        struct slice fragment;
        if (row->entry.tag.z != z)
            continue;
        assert_int_equal(store_fragment_get(seat.txn, row, &fragment), AREG_OK);
        assert_true(slice_equal(fragment, fragments_of(row->handoffs)));
        slice_unref(&fragment);
        row_count++;
    }
    assert_int_equal(row_count, voters_count((struct voters){positions & ~hollow}));
    store_abort(seat.txn);
}

static void leave_room(uint64_t bytes)
{
    store_set_quota(world_host(0)->store, test_host_stats(world_host(0)).used_bytes + bytes, 0);
}

/* ---------------------------------------------------------------- put-data */

static void a_payload_is_cut_only_if_its_positions_and_size_and_checksum_fit(void **)
{
    struct put_fragments fragments;
    struct config config = world.configs[0];
    const struct seat seat = {.config = &config};
    const struct request good = put_of(1, 0x15, HANDOFF_OF_WRITE);
    assert_true(handoff_cut(&seat, &good, &fragments));
    assert_true(fragments.own.at == good.payload.at && fragments.own.bytes == FRAGMENT_BYTES);
    assert_true(fragments.handoffs[2].at[0] == 'c' && fragments.handoffs[4].at[0] == 'e');
    struct request bad[6] = {good, good, good, good, good, good};
    bad[0].put_data.handoffs.positions.bits = 0x11;
    bad[1].put_data.handoffs.positions.bits = 0x24;
    bad[2].put_data.handoffs.checksum++;
    bad[3].payload.bytes++;
    bad[4].payload.bytes--;
    bad[5].put_data.entry.value_bytes = bad[5].put_data.handoffs.checksum = 0;
    bad[5].payload.bytes = 0;
    for (unsigned i = 0; i < 6; i++)
        assert_false(handoff_cut(&seat, &bad[i], &fragments));
    config.code = code_plain(5, 3);
    assert_false(handoff_cut(&seat, &good, &fragments));
}

static void each_reply_shows_all_handoffs_of_its_tag_and_each_is_stored_once(void **)
{
    hold_own(1);
    hold_own(2);
    assert_int_equal(put(1, 0x02, HANDOFF_OF_WRITE), REPLY_OK);
    assert_true(put(2, 0x06, HANDOFF_OF_WRITE) == REPLY_OK && reply.handoffs.bits == 0x06);
    assert_true(put(2, 0x0d, HANDOFF_OF_WRITE) == REPLY_OK && reply.handoffs.bits == 0x0e);
    assert_true(put(2, 0x02, HANDOFF_OF_WRITE) == REPLY_OK && reply.handoffs.bits == 0x0e);
    assert_true(put(2, 0x01, HANDOFF_OF_WRITE) == REPLY_OK && reply.handoffs.bits == 0x0e);
    expect_stored(1, 0x02, 0);
    expect_stored(2, 0x0e, 0);
}

static void a_handoff_needs_the_entry_of_its_value_unless_that_is_trimmed(void **)
{
    assert_int_equal(put(2, 0x02, HANDOFF_OF_WRITE), REPLY_INVALID);
    hold_own(2);
    struct request other = put_of(2, 0x02, HANDOFF_OF_WRITE);
    other.put_data.entry.value_digest++;
    assert_true(try_put(other) == AREG_OK && reply.status == REPLY_INVALID);
    other.put_data.entry.value_digest--;
    other.put_data.entry.value_bytes--;
    assert_true(try_put(other) == AREG_OK && reply.status == REPLY_INVALID);
    expect_stored(2, 0, 0);
    hold_own(4);
    world_confirm(0, "0", "k", tag_of(4));
    for (uint64_t z = 1; z <= 2; z++)
        assert_true(put(z, 0x02, HANDOFF_OF_WRITE) == REPLY_OK && reply.handoffs.bits == HANDOFFS_ALL.bits);
    assert_int_equal(put(3, 0x02, HANDOFF_OF_WRITE), REPLY_INVALID);
    read_error = AREG_EIO;
    assert_int_equal(try_put(put_of(4, 0x02, HANDOFF_OF_WRITE)), AREG_EIO);
}

static void without_room_a_handoff_exceeds_the_quota_or_is_hollow_or_is_refused(void **)
{
    static const struct {
        enum handoff_cause cause;
        bool is_disk_full;
        bool has_own;
        enum reply_status status;
        uint32_t positions, hollow;
    } cases[] = {
        {HANDOFF_OF_WRITE, false, false, REPLY_OK, 6, 0}, {HANDOFF_OF_WRITE_BACK, false, false, REPLY_OK, 6, 0},
        {HANDOFF_OF_MOVE, false, false, REPLY_OK, 6, 4},  {HANDOFF_OF_WRITE, true, false, REPLY_FULL, 0, 0},
        {HANDOFF_OF_WRITE, true, true, REPLY_OK, 0, 0},   {HANDOFF_OF_WRITE_BACK, true, false, REPLY_OK, 6, 4}};
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const uint64_t z = 1 + i;
        leave_room(1 << 20);
        hold_own(z);
        leave_room(FRAGMENT_BYTES); /* for the first of two */
        is_disk_full = cases[i].is_disk_full;
        assert_int_equal(put(z, 6 | cases[i].has_own, cases[i].cause), cases[i].status);
        assert_int_equal(reply.handoffs.bits, cases[i].positions);
        assert_int_equal(effect.hollow.bits, cases[i].hollow);
        expect_stored(z, cases[i].positions, cases[i].hollow);
    }
}

static void a_hollow_handoff_is_reported_once_and_filled_by_a_later_put(void **)
{
    hold_own(1);
    leave_room(0);
    assert_true(put(1, 0x02, HANDOFF_OF_MOVE) == REPLY_OK && effect.hollow.bits == 0x02);
    assert_true(put(1, 0x06, HANDOFF_OF_MOVE) == REPLY_OK && effect.hollow.bits == 0x04);
    assert_true(put(1, 0x02, HANDOFF_OF_WRITE_BACK) == REPLY_OK && effect.hollow.bits == 0);
    expect_stored(1, 0x06, 0x04);
}

/* The entry is in the successor first, or it would take the handoffs along. */
static void begin_change(uint32_t former_positions)
{
    world_install(world_describe(0, "ec:3+2", "01234"), "0");
    world_hold(1, "0", "k", tag_of(1), value);
    hold_own(1);
    put(1, former_positions, HANDOFF_OF_WRITE);
    config_index = 1;
}

/* A small fragment is part of its record, so it is copied. That may use half of the reserve. */
static void a_handoff_that_the_predecessor_has_needs_no_room_within_the_quota(void **state)
{
    for (unsigned is_small = 0; is_small <= 1; is_small++) {
        close_member(state);
        open_with(is_small ? 300 : VALUE_BYTES);
        begin_change(0x0a);
        leave_room(value.bytes / 3 * !is_small);
        const uint64_t shared_bytes = test_host_stats(world_host(0)).shared_bytes;
        assert_int_equal(put(1, 0x06, HANDOFF_OF_MOVE), REPLY_OK);
        expect_stored(1, 0x06, is_small ? 0x04 : 0);
        assert_int_equal(test_host_stats(world_host(0)).shared_bytes - shared_bytes, is_small ? 0 : FRAGMENT_BYTES);
        store_set_quota(world_host(0)->store, 0, UINT64_C(1) << 60);
        assert_int_equal(put(1, 0x08, HANDOFF_OF_MOVE), REPLY_OK);
        expect_stored(1, 0x0e, is_small ? 0x0c : 0);
    }
}

/* The tags 1 to 16 take all rows, the largest tag first. The tag 17 has none yet. */
static void take_all_rows(uint64_t confirmed_z)
{
    struct stored_register held;
    for (uint64_t z = 17; z >= 1; z--) {
        hold_own(z);
        put(z, z < 17 ? OTHERS : 1, HANDOFF_OF_WRITE);
    }
    const struct seat seat = begin();
    assert_int_equal(store_register_get(seat.txn, seat.slot, KEY, &held), AREG_OK);
    assert_int_equal(held.handoff_count, HANDOFF_COUNT_MAX);
    held.confirmed = confirmed_z ? tag_of(confirmed_z) : TAG_ZERO;
    assert_int_equal(store_register_put(seat.txn, seat.slot, KEY, &held), AREG_OK);
    commit(&seat);
}

static void beyond_the_limit_the_smallest_tag_but_the_confirmed_one_gives_up_its_bytes(void **state)
{
    for (uint64_t confirmed_z = 0; confirmed_z <= 2; confirmed_z++) {
        const uint64_t loser_z = confirmed_z == 1 ? 2 : 1;
        close_member(state);
        open_with(300);
        take_all_rows(confirmed_z);
        assert_int_equal(put(17, OTHERS, HANDOFF_OF_WRITE), REPLY_OK);
        assert_int_equal(effect.hollow.bits, loser_z > confirmed_z ? OTHERS : 0); /* A superseded tag has no flaws. */
        for (uint64_t z = 1; z <= 17; z++)
            expect_stored(z, OTHERS, z == loser_z ? OTHERS : 0);
        assert_int_equal(put(loser_z, OTHERS, HANDOFF_OF_WRITE), REPLY_OK);
        expect_stored(loser_z, OTHERS, 0);
        expect_stored(confirmed_z ? 3 : 2, OTHERS, OTHERS);
    }
}

static void a_refused_write_takes_the_bytes_of_no_other_tag(void **)
{
    take_all_rows(0);
    leave_room(FRAGMENT_BYTES);
    is_disk_full = true;
    assert_true(put(17, 0x06, HANDOFF_OF_WRITE) == REPLY_FULL && effect.hollow.bits == 0);
    expect_stored(1, OTHERS, 0);
}

/* ---------------------------------------------------------------- adoption and repair */

static uint32_t adopt(uint64_t z, uint32_t position, size_t missing_bytes)
{
    struct slice fragment = fragments_of((struct voters){position});
    fragment.bytes -= missing_bytes;
    const struct stored_entry row = {.entry = {.tag = tag_of(z), .fragment_checksum = checksum_fragment(fragment)},
                                     .fragment_bytes = (uint32_t)fragment.bytes,
                                     .handoffs = {position},
                                     .payload = fragment};
    struct voters kept = {0};
    const struct seat seat = begin();
    assert_int_equal(handoff_adopt(&seat, KEY, &row, &kept, &effect), read_error);
    commit(&seat);
    return kept.bits;
}

static void an_adoption_shows_only_handoffs_that_the_entry_has(void **)
{
    assert_int_equal(adopt(1, 0x02, 0), 0);
    hold_own(1);
    assert_int_equal(adopt(2, 0x02, 0), 0);
    assert_int_equal(adopt(1, 0x02, 1), 0);
    leave_room(0);
    assert_int_equal(adopt(1, 0x02, 0), 0x02);
    assert_int_equal(adopt(1, 0x04, 0), 0x06);
    assert_int_equal(adopt(1, 0x04, 0), 0x06);
    store_set_quota(world_host(0)->store, 0, UINT64_C(1) << 60);
    assert_int_equal(adopt(1, 0x08, 0), 0x06);
    expect_stored(1, 0x06, 0);
    read_error = AREG_EIO;
    assert_int_equal(adopt(1, 0x08, 0), 0);
}

static struct request note_of(uint64_t z, uint32_t position)
{
    struct request note = {.kind = MESSAGE_MEND, .key = KEY, .payload = fragments_of((struct voters){position})};
    note.mend = (struct mend){.entry = entry_of(z), .handoff = {position}};
    note.mend.entry.fragment_checksum = checksum_fragment(note.payload);
    return note;
}

static void mend(struct request note)
{
    struct stored_register held;
    const struct seat seat = begin();
    assert_int_equal(store_register_get(seat.txn, seat.slot, KEY, &held), AREG_OK);
    assert_int_equal(handoff_mend(&seat, &note, &held, &effect), AREG_OK);
    commit(&seat);
}

static void a_repair_fills_only_a_hollow_handoff_of_its_value_and_only_with_room(void **)
{
    hold_own(1);
    leave_room(FRAGMENT_BYTES - 1);
    put(1, 0x02, HANDOFF_OF_MOVE);
    leave_room(FRAGMENT_BYTES - 1);
    mend(note_of(1, 0x02));
    leave_room(FRAGMENT_BYTES);
    mend(note_of(2, 0x02));
    mend(note_of(1, 0x04));
    struct request other = note_of(1, 0x02);
    other.mend.entry.value_digest++;
    mend(other);
    other.mend.entry.value_digest--;
    other.payload.bytes--;
    mend(other);
    expect_stored(1, 0x02, 0x02);
    mend(note_of(1, 0x02));
    expect_stored(1, 0x02, 0);
}

static void a_repair_replaces_a_damaged_handoff_also_without_room(void **)
{
    hold_own(1);
    put(1, 0x06, HANDOFF_OF_WRITE);
    const struct seat seat = begin();
    store_abort(seat.txn);
    assert_int_equal(store_memory_rot_handoff(world_host(0)->store, seat.slot, KEY, tag_of(1), voters_only(2), 5),
                     AREG_OK);
    leave_room(0);
    mend(note_of(1, 0x04));
    expect_stored(1, 0x06, 0);
}

static void at_the_limit_a_repair_fills_only_the_handoffs_of_the_confirmed_tag(void **state)
{
    for (uint64_t confirmed_z = 16; confirmed_z <= 17; confirmed_z++) {
        close_member(state);
        open_with(300);
        take_all_rows(confirmed_z);
        leave_room(0);
        put(17, 0x02, HANDOFF_OF_MOVE);
        leave_room(1 << 20);
        mend(note_of(17, 0x02));
        expect_stored(17, 0x02, confirmed_z == 17 ? 0 : 0x02);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_member, close_member)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_payload_is_cut_only_if_its_positions_and_size_and_checksum_fit),
        TEST(each_reply_shows_all_handoffs_of_its_tag_and_each_is_stored_once),
        TEST(a_handoff_needs_the_entry_of_its_value_unless_that_is_trimmed),
        TEST(without_room_a_handoff_exceeds_the_quota_or_is_hollow_or_is_refused),
        TEST(a_hollow_handoff_is_reported_once_and_filled_by_a_later_put),
        TEST(a_handoff_that_the_predecessor_has_needs_no_room_within_the_quota),
        TEST(beyond_the_limit_the_smallest_tag_but_the_confirmed_one_gives_up_its_bytes),
        TEST(a_refused_write_takes_the_bytes_of_no_other_tag),
        TEST(an_adoption_shows_only_handoffs_that_the_entry_has),
        TEST(a_repair_fills_only_a_hollow_handoff_of_its_value_and_only_with_room),
        TEST(a_repair_replaces_a_damaged_handoff_also_without_room),
        TEST(at_the_limit_a_repair_fills_only_the_handoffs_of_the_confirmed_tag),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
