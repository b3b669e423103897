/*
 * Records: what was encoded is decoded, and anything else is an error, never a crash. (Run under the sanitizers, these
 * cases also show that nothing is read past the end.)
 */
#include "codec/checksum.h"
#include "core/base/bytes.h"
#include "model.h"
#include "server/store/record.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

/* All cases run for plain and decided registers, in the present layout and in that of earlier releases. */
static bool is_decided;
static bool is_fixed;

static void tag_put(struct bytes_writer *writer, struct tag tag)
{
    bytes_put_u64(writer, tag.z);
    bytes_put_u64(writer, tag.w);
}

/** As releases 0.0.1 and 0.1.0 do it. */
static size_t fixed_head_encode(struct slice key, const struct stored_register *from, uint8_t *to, size_t room_bytes)
{
    struct bytes_writer writer = bytes_writer_on(to, room_bytes);
    bytes_put_u32(&writer, 0);
    bytes_put_u8(&writer, is_decided ? 2 : 1);
    bytes_put_text(&writer, key.at, key.bytes > KEY_SORT_RAW_BYTES_MAX ? key.bytes : 0);
    tag_put(&writer, from->trimmed);
    tag_put(&writer, from->confirmed);
    bytes_put_u16(&writer, (uint16_t)from->entry_count);
    for (const struct stored_entry *stored = from->entries; stored < from->entries + from->entry_count; stored++) {
        tag_put(&writer, stored->entry.tag);
        bytes_put_u64(&writer, stored->entry.value_digest);
        bytes_put_u32(&writer, stored->entry.value_bytes);
        bytes_put_u32(&writer, stored->entry.fragment_checksum);
        bytes_put_u8(&writer, (uint8_t)stored->entry.flags);
        bytes_put_u32(&writer, stored->fragment_bytes);
        bytes_put_u64(&writer, stored->place);
    }
    if (is_decided)
        tag_put(&writer, from->promised);
    for (uint32_t i = 0; i < from->entry_count && is_decided; i++)
        bytes_put_text(&writer, from->entries[i].entry.lineage.at, from->entries[i].entry.lineage.bytes);
    record_seal(to, writer.used_bytes - RECORD_SEAL_BYTES);
    return writer.used_bytes;
}

/** A record in memory of exactly its size, with random inline fragments. */
static struct slice record_of(struct random_source *random, struct slice key, const struct stored_register *state)
{
    static uint8_t record[REGISTER_RECORD_BYTES_MAX + RECORD_PAGE_BYTES];
    size_t bytes = is_fixed ? fixed_head_encode(key, state, record, sizeof record)
                            : register_head_encode(key, state, record, register_head_bytes_max(key, state));
    for (uint32_t i = 0; i < state->entry_count; i++) {
        const size_t inline_bytes = state->entries[i].place == PLACE_INLINE ? state->entries[i].fragment_bytes : 0;
        random_fill(random, record + bytes, inline_bytes);
        bytes += inline_bytes;
    }
    return slice_copy(slice_borrow(record, bytes));
}

/** Zero, the newest tag, or another one. */
static struct tag tag_choose(struct random_source *random, const struct stored_register *of)
{
    const uint64_t choice = random_below(random, 3);
    if (choice == 0 && of->entry_count > 0)
        return of->entries[of->entry_count - 1].entry.tag;
    return choice == 1 ? TAG_ZERO : (struct tag){random_next(random) >> random_below(random, 64), random_next(random)};
}

/** A record with `fragment_bytes` of inline fragments for every other entry. */
static struct slice record_make(struct random_source *random, struct slice key, struct stored_register *state,
                                uint32_t entry_count, uint32_t fragment_bytes)
{
    static struct lineage lineage;
    const uint64_t z = 10 + (random_next(random) >> (1 + random_below(random, 63)));
    lineage_init_root(&lineage, (struct tag){5, 6});
    *state = (struct stored_register){.entry_count = entry_count};
    for (uint32_t i = 0; i < entry_count; i++) {
        state->entries[i] = (struct stored_entry){
            .entry = {.tag = {z + i, random_next(random)},
                      .value_digest = random_next(random),
                      .value_bytes = (uint32_t)random_below(random, AREG_VALUE_BYTES_MAX + 1),
                      .fragment_checksum = (uint32_t)random_next(random),
                      .flags = (uint32_t)random_below(random, ENTRY_FLAGS_ALL + 1),
                      .lineage = is_decided ? lineage_slice(&lineage) : (struct slice){0}},
            .fragment_bytes = fragment_bytes,
            .place = i % 2 ? 1 + (random_next(random) >> (1 + random_below(random, 63))) : PLACE_INLINE,
            .due_ms = is_fixed || i % 3 ? 0 : random_next(random) >> random_below(random, 64),
        };
        if (state->entries[i].due_ms > 0 && i % 2)
            state->entries[i].locked_due_ms = random_next(random) >> random_below(random, 64);
    }
    state->trimmed = tag_choose(random, state);
    state->confirmed = tag_choose(random, state);
    state->promised = is_decided ? tag_choose(random, state) : TAG_ZERO;
    return record_of(random, key, state);
}

static void expect_same(const struct stored_register *a, const struct stored_register *b)
{
    assert_true(tag_equal(a->trimmed, b->trimmed) && tag_equal(a->confirmed, b->confirmed));
    assert_true(tag_equal(a->promised, b->promised));
    assert_int_equal(a->entry_count, b->entry_count);
    for (uint32_t i = 0; i < a->entry_count; i++) {
        assert_memory_equal(&a->entries[i].entry.tag, &b->entries[i].entry.tag, sizeof(struct tag));
        assert_int_equal(a->entries[i].entry.value_digest, b->entries[i].entry.value_digest);
        assert_int_equal(a->entries[i].entry.value_bytes, b->entries[i].entry.value_bytes);
        assert_int_equal(a->entries[i].entry.fragment_checksum, b->entries[i].entry.fragment_checksum);
        assert_int_equal(a->entries[i].entry.flags, b->entries[i].entry.flags);
        assert_int_equal(a->entries[i].fragment_bytes, b->entries[i].fragment_bytes);
        assert_int_equal(a->entries[i].place, b->entries[i].place);
        assert_true(slice_equal(a->entries[i].entry.lineage, b->entries[i].entry.lineage));
        assert_int_equal(a->entries[i].due_ms, b->entries[i].due_ms);
        assert_int_equal(a->entries[i].locked_due_ms, b->entries[i].locked_due_ms);
        assert_int_equal(a->entries[i].entry.ttl_left_ms, b->entries[i].entry.ttl_left_ms);
        assert_int_equal(a->entries[i].shared_place, b->entries[i].shared_place);
        assert_int_equal(a->entries[i].handoffs.bits, b->entries[i].handoffs.bits);
    }
    assert_int_equal(a->handoff_count, b->handoff_count);
    for (uint32_t i = 0; i < a->handoff_count; i++) {
        assert_true(tag_equal(a->handoffs[i].entry.tag, b->handoffs[i].entry.tag));
        assert_int_equal(a->handoffs[i].entry.fragment_checksum, b->handoffs[i].entry.fragment_checksum);
        assert_int_equal(a->handoffs[i].fragment_bytes, b->handoffs[i].fragment_bytes);
        assert_int_equal(a->handoffs[i].handoffs.bits, b->handoffs[i].handoffs.bits);
        assert_int_equal(a->handoffs[i].place, b->handoffs[i].place);
    }
}

static void registers_come_back_as_they_were(void **)
{
    struct random_source random = test_random();
    static const size_t key_lengths[] = {1, KEY_SORT_RAW_BYTES_MAX, KEY_SORT_RAW_BYTES_MAX + 1, AREG_KEY_BYTES_MAX};
    uint8_t key_bytes[AREG_KEY_BYTES_MAX];
    random_fill(&random, key_bytes, sizeof key_bytes);
    for (uint32_t entry_count = 0; entry_count <= ENTRY_COUNT_MAX; entry_count++) {
        const struct slice key = slice_borrow(key_bytes, key_lengths[entry_count % 4]);
        struct stored_register from;
        struct stored_register to;
        struct slice kept;
        struct slice record = record_make(&random, key, &from, entry_count, entry_count % 50);
        memset(&to, 0xff, sizeof to);
        assert_int_equal(register_decode(record, &kept, &to), AREG_OK);
        expect_same(&from, &to);
        for (const struct stored_entry *at = to.entries; at < to.entries + entry_count; at++)
            assert_int_equal(at->payload.bytes, at->place == PLACE_INLINE ? at->fragment_bytes : 0);
        assert_true(slice_equal(kept, key.bytes > KEY_SORT_RAW_BYTES_MAX ? key : (struct slice){0}));
        slice_unref(&record);
    }
}

static void every_truncation_and_every_flipped_bit_of_a_head_is_noticed(void **)
{
    struct random_source random = test_random();
    const struct slice key = slice_borrow("k", 1);
    struct stored_register to;
    struct slice kept;
    struct slice record = record_make(&random, key, &to, 5, 9);
    const size_t head_bytes = record.bytes - (size_t)3 * 9;
    for (size_t bytes = 0; bytes < record.bytes; bytes++) {
        struct slice cut = slice_copy(slice_borrow(record.at, bytes));
        assert_int_equal(register_decode(cut, &kept, &to), AREG_ECORRUPT);
        assert_int_equal(to.entry_count, 0);
        slice_unref(&cut);
    }
    uint8_t longer[RECORD_PAGE_BYTES] = {0};
    memcpy(longer, record.at, record.bytes);
    assert_int_equal(register_decode(slice_borrow(longer, record.bytes + 1), &kept, &to), AREG_ECORRUPT);
    for (size_t bit = 0; bit < head_bytes * 8; bit++) {
        struct slice copy = slice_copy(record);
        buffer_at(copy.owner)[bit / 8] ^= (uint8_t)(1 << bit % 8);
        assert_int_equal(register_decode(copy, &kept, &to), AREG_ECORRUPT);
        slice_unref(&copy);
    }
    slice_unref(&record);
}

static void a_flipped_bit_of_a_fragment_costs_that_fragment_only(void **)
{
    struct random_source random = test_random();
    struct stored_register from;
    struct stored_register to;
    struct slice kept;
    struct slice record = record_make(&random, slice_borrow("k", 1), &from, 5, 9);
    buffer_at(record.owner)[record.bytes - 1] ^= 1;
    assert_int_equal(register_decode(record, &kept, &to), AREG_OK);
    expect_same(&from, &to);
    slice_unref(&record);
}

/** Heads whose seal is right: as a later release, or a bug, might write them. */
static void impossible_heads_are_refused_although_their_seal_is_right(void **)
{
    enum { VERSION, ORDER, VALUE, FRAGMENT, FLAGS, LINEAGE, CHANGE_COUNT };
    struct random_source random = test_random();
    const struct slice key = slice_borrow("k", 1);
    for (unsigned change = 0; change < (is_decided ? CHANGE_COUNT : LINEAGE); change++) {
        struct stored_register made;
        struct slice kept;
        struct slice record = record_make(&random, key, &made, 2, 0);
        struct stored_entry *const last = &made.entries[1];
        slice_unref(&record);
        last->entry.tag = change == ORDER ? made.entries[0].entry.tag : last->entry.tag;
        last->entry.value_bytes = AREG_VALUE_BYTES_MAX + (change == VALUE);
        last->fragment_bytes = AREG_VALUE_BYTES_MAX + (change == FRAGMENT);
        last->entry.flags = ENTRY_FLAGS_ALL + (change == FLAGS);
        last->entry.lineage.bytes -= change == LINEAGE;
        record = record_of(&random, key, &made);
        assert_true(change != VERSION || register_decode(record, &kept, &made) == AREG_OK);
        if (change == VERSION)
            buffer_at(record.owner)[RECORD_SEAL_BYTES] = 3;
        record_seal(buffer_at(record.owner), record.bytes - RECORD_SEAL_BYTES);
        assert_int_equal(register_decode(record, &kept, &made), AREG_ECORRUPT);
        slice_unref(&record);
    }
}

static void expect_size(const struct stored_register *from, size_t record_bytes)
{
    struct random_source random = {1};
    struct stored_register to;
    struct slice kept;
    struct slice record = record_of(&random, slice_borrow("k", 1), from);
    assert_int_equal(record.bytes, record_bytes);
    assert_int_equal(register_decode(record, &kept, &to), AREG_OK);
    expect_same(from, &to);
    slice_unref(&record);
}

static void a_register_at_rest_has_a_small_record(void **)
{
    struct stored_register at_rest = {.confirmed = {100, UINT64_MAX}, .entry_count = 1};
    struct stored_entry *const only = &at_rest.entries[0];
    *only = (struct stored_entry){
        .entry = {.tag = at_rest.confirmed, .value_bytes = 100}, .fragment_bytes = 34, .place = PLACE_INLINE};
    expect_size(&at_rest, 63);
    at_rest.trimmed = (struct tag){99, UINT64_MAX};
    expect_size(&at_rest, 72);
    only->entry = (struct entry){
        .tag = at_rest.confirmed, .value_digest = checksum_value((struct slice){0}), .flags = ENTRY_TOMBSTONE};
    only->fragment_bytes = 0;
    expect_size(&at_rest, 24);
    only->due_ms = 100; /* Without a lock it has one time, which release 0.2.0 can read. */
    expect_size(&at_rest, 25);
}

static void random_bytes_are_refused(void **)
{
    struct random_source random = test_random();
    for (size_t bytes = 0; bytes < RECORD_SEAL_BYTES; bytes++)
        assert_int_equal(record_unseal(slice_borrow("\0\0\0", bytes), &(struct slice){0}), AREG_ECORRUPT);
    for (int i = 0; i < 20000; i++) {
        uint8_t bytes[200];
        struct stored_register to;
        struct slice body;
        struct extent extents[EXTENT_COUNT_MAX];
        uint32_t extent_count;
        random_fill(&random, bytes, sizeof bytes);
        struct slice record = slice_copy(slice_borrow(bytes, 1 + random_below(&random, sizeof bytes)));
        assert_int_equal(register_decode(record, &body, &to), AREG_ECORRUPT);
        assert_int_equal(record_unseal(record, &body), AREG_ECORRUPT);
        assert_int_equal(extents_decode(record, extents, &extent_count), AREG_ECORRUPT);
        slice_unref(&record);
    }
}

static void extents_come_back_as_they_were(void **)
{
    struct random_source random = test_random();
    struct extent from[EXTENT_COUNT_MAX];
    struct extent to[EXTENT_COUNT_MAX];
    uint8_t record[EXTENTS_RECORD_BYTES_MAX];
    for (uint32_t count = 1; count <= EXTENT_COUNT_MAX; count++) {
        uint32_t found_count;
        from[count - 1] = (struct extent){.block = random_next(&random), .count = (uint32_t)random_next(&random)};
        const size_t record_bytes = extents_encode(from, count, record);
        assert_int_equal(extents_decode(slice_borrow(record, record_bytes), to, &found_count), AREG_OK);
        assert_int_equal(found_count, count);
        for (uint32_t i = 0; i < count; i++)
            assert_true(from[i].block == to[i].block && from[i].count == to[i].count);
        for (size_t bytes = 0; bytes < record_bytes; bytes++)
            assert_int_equal(extents_decode(slice_borrow(record, bytes), to, &found_count), AREG_ECORRUPT);
    }
}

/* ---------------------------------------------------------------- the present layout, byte by byte */

#define W "\x01\x02\x03\x04\x05\x06\x07\x08"
#define W_NUMBER UINT64_C(0x0807060504030201)
#define LARGEST "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"
#define HEAD(bytes) slice_borrow(bytes, sizeof(bytes) - 1)

/** The result's slices are valid until the next call. */
static enum areg_error head_decode(struct slice head, struct stored_register *to)
{
    static uint8_t record[REGISTER_RECORD_BYTES_MAX];
    struct slice kept;
    memcpy(record + RECORD_SEAL_BYTES, head.at, head.bytes);
    record_seal(record, head.bytes);
    memset(to, 0xff, sizeof *to);
    const enum areg_error error = register_decode(slice_borrow(record, RECORD_SEAL_BYTES + head.bytes), &kept, to);
    assert_true(error == AREG_OK || (to->entry_count == 0 && to->handoff_count == 0));
    return error;
}

static void the_layout_stays_as_releases_have_stored_it(void **)
{
    // clang-format off
    const struct slice head = HEAD(
        "\xac"                                   /* the register's shape */
        "\xba\x81\x01" W                         /* the entry's shape and tag */
        W "\x0a\0\0\0\x0b\x0c"                   /* digest, checksum and sizes */
        "\x80\x80\x80\x80\x10"                   /* place */
        "\0\x0d\x0e"                             /* times */
        "\x07\x04\x0f\0\0\0\x81\x80\x80\x80\x10" /* handoffs */
        "\x01" W "\x02" W "\x03" W);             /* trimmed, confirmed, promised */
    // clang-format on
    const struct stored_register expected = {.trimmed = {1, W_NUMBER},
                                             .confirmed = {2, W_NUMBER},
                                             .promised = {3, W_NUMBER},
                                             .entry_count = 1,
                                             .handoff_count = 1,
                                             .entries = {{.entry = {.tag = {129, W_NUMBER},
                                                                    .value_digest = W_NUMBER,
                                                                    .value_bytes = 11,
                                                                    .fragment_checksum = 10,
                                                                    .flags = ENTRY_DAMAGED},
                                                          .fragment_bytes = 12,
                                                          .handoffs = {7},
                                                          .place = UINT64_C(1) << 32,
                                                          .locked_due_ms = 13,
                                                          .due_ms = 14}},
                                             .handoffs = {{.entry = {.tag = {129, W_NUMBER}, .fragment_checksum = 15},
                                                           .fragment_bytes = 12,
                                                           .handoffs = {4},
                                                           .place = (UINT64_C(1) << 32) + 1}}};
    struct stored_register found;
    uint8_t record[200];
    assert_int_equal(head_decode(head, &found), AREG_OK);
    expect_same(&found, &expected);
    const size_t bytes = register_head_encode(slice_borrow("k", 1), &expected, record, sizeof record);
    assert_true(slice_equal(slice_borrow(record + RECORD_SEAL_BYTES, bytes - RECORD_SEAL_BYTES), head));
}

static void fields_beyond_their_limits_are_refused(void **)
{
    /* Each pair has a head at the limit, and one beyond it. */
    const struct slice pairs[][2] = {
        /* a varint of 11 bytes, or without an end */
        {HEAD("\x80\0" LARGEST W), HEAD("\x80\0\x80" LARGEST W)},
        {HEAD("\x80\0" LARGEST W), HEAD("\x80\0\xff\xff\xff\xff\xff\xff\xff\xff\xff\x80" W)},
        /* the place */
        {HEAD("\x80\x20\1" W "\1"), HEAD("\x80\x20\1" W "\0")},
        {HEAD("\x80\x20\1" W "\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01"), HEAD("\x80\x20\1" W LARGEST)},
        /* a size whose low 32 bits are harmless */
        {HEAD("\x80\x10\1" W W "1234\1\0"), HEAD("\x80\x10\1" W W "1234\x81\x80\x80\x80\x10\0")},
        /* handoffs without positions, and a row for a position that the entry lacks */
        {HEAD("\x80\x08\1" W "\1\0"), HEAD("\x80\x08\1" W "\0\0")},
        {HEAD("\x80\x08\1" W "\3\2"
              "1234\0"),
         HEAD("\x80\x08\1" W "\1\2"
              "1234\0")},
        /* far too many entries */
        {HEAD("\x82\0"), HEAD("\x82\xff\xff\x7f")},
        /* a missing tag, and a missing inline fragment */
        {HEAD("\x86\0\1" W), HEAD("\x86\0")},
        {HEAD("\x80\x10\1" W W "1234\0\0"), HEAD("\x80\x10\1" W W "1234\0\1")},
    };
    struct stored_register found;
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        assert_int_equal(head_decode(pairs[i][0], &found), AREG_OK);
        assert_int_equal(head_decode(pairs[i][1], &found), AREG_ECORRUPT);
    }
}

/** Decode a head with a key and empty entries. Each entry has a handoff as long as there are any, the last the rest. */
static enum areg_error counted_head_decode(size_t key_bytes, unsigned entry_count, unsigned handoff_count)
{
    static const uint8_t zeroes[AREG_KEY_BYTES_MAX + 1];
    static uint8_t head[REGISTER_HEAD_BYTES_MAX];
    struct stored_register found;
    struct bytes_writer writer = bytes_writer_on(head, sizeof head);
    bytes_put_u8(&writer, 0x83);
    bytes_put_text(&writer, zeroes, key_bytes);
    bytes_put_u8(&writer, (uint8_t)entry_count);
    for (unsigned z = 1; z <= entry_count; z++) {
        const unsigned row_count = z > handoff_count ? 0 : z == entry_count ? handoff_count - z + 1 : 1;
        bytes_put_raw(&writer, (uint8_t[]){0x08, (uint8_t)z}, 2);
        bytes_put_u64(&writer, 1);
        bytes_put_raw(&writer, (uint8_t[]){3, (uint8_t)voters_all(row_count).bits}, 2);
        bytes_put_raw(&writer, zeroes, (4 + 1) * (size_t)row_count);
    }
    return head_decode(slice_borrow(head, writer.used_bytes), &found);
}

static void counts_and_keys_beyond_their_limits_are_refused(void **)
{
    for (unsigned excess = 0; excess < 2; excess++) {
        const enum areg_error expected = excess ? AREG_ECORRUPT : AREG_OK;
        assert_int_equal(counted_head_decode(0, ENTRY_COUNT_MAX + excess, 0), expected);
        assert_int_equal(counted_head_decode(0, ENTRY_COUNT_MAX, HANDOFF_COUNT_MAX + excess), expected);
        assert_int_equal(counted_head_decode(KEY_SORT_RAW_BYTES_MAX + 1 - excess, 0, 0), expected);
        assert_int_equal(counted_head_decode(AREG_KEY_BYTES_MAX + excess, 0, 0), expected);
    }
}

static void a_fixed_record_with_too_many_entries_is_refused(void **)
{
    static uint8_t head[REGISTER_HEAD_BYTES_MAX];
    struct stored_register found;
    for (unsigned count = ENTRY_COUNT_MAX; count <= ENTRY_COUNT_MAX + 1; count++) {
        struct bytes_writer writer = bytes_writer_on(head, sizeof head);
        bytes_put_raw(&writer, (uint8_t[1 + 2 + 2 * 16]){1}, 1 + 2 + 2 * 16);
        bytes_put_u16(&writer, (uint16_t)count);
        for (uint64_t z = 1; z <= count; z++) {
            tag_put(&writer, (struct tag){z, 1});
            bytes_put_raw(&writer, (uint8_t[8 + 4 + 4 + 1 + 4]){0}, 8 + 4 + 4 + 1 + 4);
            bytes_put_u64(&writer, z);
        }
        assert_int_equal(head_decode(slice_borrow(head, writer.used_bytes), &found),
                         count > ENTRY_COUNT_MAX ? AREG_ECORRUPT : AREG_OK);
    }
}

static void an_entry_that_is_nearly_empty_keeps_its_fields(void **)
{
    for (unsigned field = 0; field < 4; field++) {
        const struct stored_register from = {
            .entry_count = 1,
            .entries = {{.entry = {.tag = {1, 1},
                                   .value_digest = checksum_value((struct slice){0}) + (field == 0),
                                   .value_bytes = field == 1,
                                   .fragment_checksum = field == 2},
                         .fragment_bytes = field == 3,
                         .place = 1}}};
        expect_size(&from, 30);
    }
}

static void the_largest_head_fits_its_bound_and_comes_back_with_its_handoffs(void **)
{
    static const uint8_t key[AREG_KEY_BYTES_MAX];
    struct random_source random = test_random();
    const uint64_t large = UINT64_MAX - 100;
    struct stored_register from = {.trimmed = {large, 1}, .confirmed = {large, 2}, .promised = {large, 3}};
    struct stored_register to;
    for (uint32_t i = 0; i < ENTRY_COUNT_MAX; i++) {
        struct stored_entry *const entry = &from.entries[from.entry_count++];
        *entry = (struct stored_entry){.entry = {.tag = {large + 1 + i, 1}, .value_bytes = AREG_VALUE_BYTES_MAX},
                                       .fragment_bytes = AREG_VALUE_BYTES_MAX,
                                       .handoffs = {UINT32_MAX},
                                       .place = large,
                                       .due_ms = large,
                                       .locked_due_ms = large - 1};
        for (unsigned position = MEMBER_COUNT_MAX - 2; position < MEMBER_COUNT_MAX && i % 2; position++)
            from.handoffs[from.handoff_count++] =
                (struct stored_entry){.entry = {.tag = entry->entry.tag, .fragment_checksum = i + position},
                                      .fragment_bytes = entry->fragment_bytes,
                                      .handoffs = voters_only(position),
                                      .place = large + position};
    }
    struct slice kept;
    struct slice record = record_of(&random, slice_borrow(key, sizeof key), &from);
    assert_int_equal(register_decode(record, &kept, &to), AREG_OK);
    expect_same(&to, &from);
    assert_int_equal(register_key_kept(record).bytes, sizeof key);
    slice_unref(&record);
}

static void extents_that_are_none_too_many_or_cut_off_are_refused_although_their_seal_is_right(void **)
{
    uint8_t record[EXTENTS_RECORD_BYTES_MAX + 12] = {0};
    struct extent extents[EXTENT_COUNT_MAX + 1];
    for (size_t bytes = 0; bytes <= sizeof record - RECORD_SEAL_BYTES; bytes++) {
        uint32_t count = 1;
        const bool is_possible = bytes > 0 && bytes % 12 == 0 && bytes / 12 <= EXTENT_COUNT_MAX;
        record_seal(record, bytes);
        assert_int_equal(extents_decode(slice_borrow(record, RECORD_SEAL_BYTES + bytes), extents, &count),
                         is_possible ? AREG_OK : AREG_ECORRUPT);
        record[0] ^= 1;
        assert_int_equal(extents_decode(slice_borrow(record, RECORD_SEAL_BYTES + bytes), extents, &count),
                         AREG_ECORRUPT);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(registers_come_back_as_they_were),
        cmocka_unit_test(every_truncation_and_every_flipped_bit_of_a_head_is_noticed),
        cmocka_unit_test(a_flipped_bit_of_a_fragment_costs_that_fragment_only),
        cmocka_unit_test(impossible_heads_are_refused_although_their_seal_is_right),
        cmocka_unit_test(random_bytes_are_refused),
        cmocka_unit_test(extents_come_back_as_they_were),
    };
    static const char *const NAMES[] = {"plain", "decided", "plain, fixed", "decided, fixed"};
    const struct CMUnitTest layout[] = {
        cmocka_unit_test(a_register_at_rest_has_a_small_record),
        cmocka_unit_test(the_layout_stays_as_releases_have_stored_it),
        cmocka_unit_test(fields_beyond_their_limits_are_refused),
        cmocka_unit_test(counts_and_keys_beyond_their_limits_are_refused),
        cmocka_unit_test(a_fixed_record_with_too_many_entries_is_refused),
        cmocka_unit_test(an_entry_that_is_nearly_empty_keeps_its_fields),
        cmocka_unit_test(the_largest_head_fits_its_bound_and_comes_back_with_its_handoffs),
        cmocka_unit_test(extents_that_are_none_too_many_or_cut_off_are_refused_although_their_seal_is_right),
    };
    int failed_count = cmocka_run_group_tests(layout, NULL, NULL);
    for (unsigned i = 0; i < 4; i++) {
        is_decided = i % 2;
        is_fixed = i / 2;
        failed_count += cmocka_run_group_tests_name(NAMES[i], tests, NULL, NULL);
    }
    return failed_count;
}
