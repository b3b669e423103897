/*
 * Reading an export: the fields of its records, damage, and what a check reports of its contents.
 * import_text.h explains the notation.
 */
#include "client/backup/contents.h"
#include "client/backup/logs.h"
#include "codec/checksum.h"
#include "core/text/append.h"
#include "import_text.h"
#include "net/wire/field.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define LARGE UINT64_C(0x0123456789abcdef)
#define DAY_MS (UINT64_C(24) * 3600 * 1000)

static const struct export_header full;
static const struct areg_backup_report *const report = &target.backup.report;
static char entries[TARGET_TEXT_BYTES];

static int set_up(void **)
{
    target_open(POOL_PLAIN);
    return 0;
}
#define TEST(test) cmocka_unit_test_setup(test, set_up)

static void note_entry(const struct areg_export_entry *entry, void *arg)
{
    (void)arg;
    text_append(entries, sizeof entries, "%s:%.*s %s %" PRIu64 ", ", entry->pool, (int)entry->key_bytes,
                (const char *)entry->key, entry->state, entry->value_bytes);
}

static enum areg_error check_bytes(struct slice bytes)
{
    entries[0] = 0;
    return target_check(bytes, (struct import_request){.each = note_entry});
}

/*
 * Msgpack from words: [N begins an array of N fields, 'TEXT is text, bBYTES are bytes, _ is nil, and the rest are
 * numbers. Lent until the next call.
 */
static struct slice packed(const char *words)
{
    static uint8_t bytes[4096];
    char copy[4096];
    struct bytes_writer writer = bytes_writer_on(bytes, sizeof bytes);
    snprintf(copy, sizeof copy, "%s", words);
    char *rest = copy;
    for (const char *word; (word = strsep(&rest, " "));) {
        if (word[0] == '[')
            field_put_array(&writer, (uint32_t)strtoul(word + 1, NULL, 10));
        else if (word[0] == '\'')
            field_put_text(&writer, word + 1);
        else if (word[0] == 'b')
            field_put_bin(&writer, text_slice(word + 1));
        else if (word[0] == '_')
            field_put_nil(&writer);
        else
            field_put_number(&writer, strtoull(word, NULL, 0));
    }
    return slice_borrow(bytes, writer.used_bytes);
}

/* ---------------------------------------------------------------- the format */

static void a_head_has_its_limits_and_notices_every_changed_bit(void **)
{
    const struct export_head largest = {LARGE << 32, INT64_MAX, EXPORT_RECORD_BYTES_MAX, 0xfedcba98};
    const struct export_head wrong[] = {
        {0, 0, 0, 0}, {1, (uint64_t)INT64_MAX + 1, 0, 0}, {1, 0, largest.record_bytes + 1, 0}};
    uint8_t bytes[EXPORT_HEAD_BYTES];
    struct export_head head;
    for (size_t i = 0; i < COUNT_OF(wrong); i++) {
        export_head_put(bytes, &wrong[i]);
        assert_false(export_head_get(bytes, &head));
    }
    export_head_put(bytes, &largest);
    assert_true(export_head_get(bytes, &head));
    assert_memory_equal(&head, &largest, sizeof head);
    for (unsigned bit = 0; bit < 8 * sizeof bytes; bit++) {
        export_head_put(bytes, &largest);
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        assert_false(export_head_get(bytes, &head));
    }
    /* A right checksum does not excuse a wrong type. */
    static const unsigned types[] = {0, 1, 10, 19, 24};
    for (size_t i = 0; i < COUNT_OF(types); i++) {
        export_head_put(bytes, &largest);
        bytes[types[i]] ^= 1;
        const uint32_t checksum = checksum_crc32(0, slice_borrow(bytes, 29));
        for (unsigned j = 0; j < 4; j++)
            bytes[33 - j] = (uint8_t)(checksum >> 8 * j);
        assert_false(export_head_get(bytes, &head));
    }
}

/* Whether two sequences of msgpack have the same fields, whatever the widths of their encodings. */
static void assert_same_fields(struct slice found, struct slice expected)
{
    while (expected.bytes > 0) {
        enum { BIN8 = 0xc4, BIN32 = 0xc6 };
        const size_t wide_bytes = found.bytes >= 5 && found.at[0] == BIN32 && expected.at[0] == BIN8 ? 4 : 0;
        assert_true(found.bytes > 0);
        if (wide_bytes == 0)
            assert_int_equal(found.at[0], expected.at[0]);
        found = slice_borrow(found.at + u64_max(wide_bytes, 1), found.bytes - u64_max(wide_bytes, 1));
        expected = slice_borrow(expected.at + 1, expected.bytes - 1);
    }
    assert_int_equal(found.bytes, 0);
}

/* Each row has a record, and what this release writes for it if that differs. */
static void every_field_of_a_record_is_read_and_written_again(void **)
{
    static const char *const rows[][2] = {
        {"[12 'areg-export 1 bpre 0x100000001 0x100000002 'p 0xfffffffffffffff 0x100000004 0x100000005 0x100000001 "
         "bset [4 'name 0x100000006 [8 1 2 3 4 5 6 7 0x100000008 0x100000009"},
        {"[13 'areg-export 1 b 0 0 _ 0 0 5 0 b [5 ' 0 [9 1 2 3 4 5 6 7 8 9 7 'later 'later",
         "[12 'areg-export 1 b 0 0 _ 0 0 0 0 b [4 ' 0 [8 1 2 3 4 5 6 7 8 7"},
        {"[5 'areg-export 1 b 1 2", "[12 'areg-export 1 b 1 2 _ 0 0 0 0 b [4 ' 0 [0 0"},
        {"[12 'areg-export 1 b 0 0 _ 0 0 0 0 b [4 ' 0 [2 1 2 3"},
        {"[5 'pool 'p 'rs:5,3 65535 0"},
        {"[5 'pool 'p 'repl:3 1 5"},
        {"[5 'pool 'p 'repl:3 1 25"},
        {"[5 'pool 'p 'repl:3 1 49"},
        {"[6 'put bk [2 0xfffffffffffffff 0x100000001 0xffffffff _ bvalue"},
        {"[7 'put bk [2 1 2 3 0xffffffff b 'p"},
        {"[8 'put bk [2 1 2 3 4 bvalue _ 0x100000001"},
        {"[8 'put bk [2 1 2 3 4 bvalue 'p 1"},
        {"[9 'put bk [2 1 2 3 4 bvalue _ _ 'later", "[6 'put bk [2 1 2 3 4 bvalue"},
        {"[7 'piece bk [2 1 2 32 1 bvalue 'p"},
        {"[8 'del bk [2 1 2 3 _ _ 'p 9", "[7 'del bk [2 1 2 3 _ _ 'p"},
        {"[7 'lost bk [2 0 0 0 _ _ 'p"},
        {"[6 'same bk [2 1 2 3 4 _"},
        {"[8 'same bk [2 1 2 3 4 _ _ 0"},
        {"[8 'same bk [2 1 2 3 4 _ 'p 0x100000001"},
        {"[8 'same bk [2 1 2 3 4 _ _ _", "[6 'same bk [2 1 2 3 4 _"},
        {"[5 'end 0x100000001 0x100000002 0x100000003 'p"},
        {"[1 'end", "[5 'end 0 0 0 '"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        struct export_record record;
        assert_true(export_record_get(packed(rows[i][0]), &record));
        file_begin(FULL_ID, full, NULL);
        file_add(record);
        assert_same_fields(slice_borrow(file.bytes.at + EXPORT_HEAD_BYTES, file.bytes.bytes - EXPORT_HEAD_BYTES),
                           packed(rows[i][rows[i][1] != NULL]));
    }
}

static void a_malformed_record_is_refused(void **)
{
    static const char *const rows[] = {
        "[1 'other",
        "[6 'other bk [2 1 2 0 _ _",
        "[1 'end 0",
        "[2 'end 'text",
        "[4 'areg-export 1 b 0",
        "[6 'areg-export 1 b 0 0 'no/name",
        "[7 'areg-export 1 b 0 0 _ 0x1000000000000000",
        "[5 'pool ' 'repl:3 1 0",
        "[5 'pool 'p 'nonsense 1 0",
        "[5 'pool 'p 'repl:3 65536 0",
        "[6 'put b [2 1 2 0 _ b",
        "[6 'put bk [2 0x1000000000000000 2 0 _ b",
        "[6 'put bk [2 1 2 0 _ _",
        "[6 'del bk [2 1 2 0 _ bvalue",
        "[7 'del bk [2 1 2 0 _ _ '",
        "[8 'put bk [2 1 2 0 _ b _ 0xffffffffffffffff",
    };
    struct export_record record;
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        if (export_record_get(packed(rows[i]), &record))
            fail_msg("accepted: %s", rows[i]);
}

/* ---------------------------------------------------------------- damage */

/* A header, the keys a, b and c, and the end; `offsets` get their places, and that of the file's end. */
static void write_small_file(size_t offsets[6])
{
    static const char *const records[] = {"a=1", "b=22", "c=333"};
    file_begin(FULL_ID, full, "");
    offsets[0] = 0;
    for (size_t i = 0; i < 3; i++) {
        offsets[i + 1] = file.bytes.bytes;
        file_add_text(records[i]);
    }
    offsets[4] = file.bytes.bytes;
    file_end();
    offsets[5] = file.bytes.bytes;
}

static void assert_problem(const char *format, ...) __attribute__((format(printf, 1, 2)));
static void assert_problem(const char *format, ...)
{
    char expected[256];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(expected, sizeof expected, format, arguments);
    va_end(arguments);
    assert_int_equal(target.backup.error, AREG_ECORRUPT);
    assert_string_equal(target.problems, expected);
}

static const char *const after_keys[] = {"", "", ", after the key a", ", after the key b", ", after the key c"};

static void any_changed_byte_costs_one_record_and_is_reported_with_its_place(void **)
{
    size_t offsets[6];
    uint8_t bytes[512];
    write_small_file(offsets);
    for (size_t at = 0, frame = 0; at < offsets[5]; at++) {
        frame += at == offsets[frame + 1];
        memcpy(bytes, file.bytes.at, offsets[5]);
        bytes[at] ^= 0x10;
        check_bytes(slice_borrow(bytes, offsets[5]));
        assert_int_equal(report->value_count, frame >= 1 && frame <= 3 ? 2 : 3);
        assert_int_equal(report->damage_count, 1);
        if (frame < 4 || at >= offsets[4] + EXPORT_HEAD_BYTES)
            assert_problem("damaged: damaged from byte %zu to byte %zu%s\n", offsets[frame], offsets[frame + 1] - 1,
                           after_keys[frame]);
        assert_said("FILE is cut or damaged; its intact records can be imported");
    }
}

static void any_cut_is_reported_with_the_intact_part(void **)
{
    size_t offsets[6];
    write_small_file(offsets);
    for (size_t at = 0, frame = 0; at < offsets[5]; at++) {
        frame += at == offsets[frame + 1];
        check_bytes(slice_borrow(file.bytes.at, at));
        assert_int_equal(report->value_count, frame > 0 ? frame - 1 : 0);
        if (at < EXPORT_HEAD_BYTES) {
            assert_problem("damaged: no export of areg, or cut or damaged at byte 0\n");
            assert_said("FILE has no intact record");
        } else {
            assert_problem("damaged: cut at byte %zu: the end mark is missing; intact up to byte %zu%s\n", at,
                           offsets[frame], after_keys[frame]);
        }
    }
    const size_t cut = offsets[4] - 1;
    file_damage(offsets[2]);
    check_bytes(slice_borrow(file.bytes.at, cut));
    assert_problem("damaged: cut at byte %zu: the end mark is missing; intact up to byte %zu, after the key a\n", cut,
                   offsets[2]);
    check_bytes(text_slice("This text is longer than the head of a frame."));
    assert_problem("damaged: no export of areg, or cut or damaged at byte 0\n");

    write_small_file(offsets);
    file_add_bytes(text_slice("x"));
    check_bytes(file.bytes);
    assert_problem("damaged: bytes follow the end mark at byte %zu, and are ignored, after the key c\n", offsets[5]);
}

static void frames_that_are_missing_repeated_or_foreign_are_damage(void **)
{
    file_begin(FULL_ID, full, "");
    const size_t first = file.bytes.bytes;
    file.offset += UINT64_C(1) << 32;
    file_add_text("a=1 b=2");
    file_end();
    check_bytes(file.bytes);
    assert_problem("damaged: records are missing at byte %zu\n", first);

    for (unsigned kind = 0; kind < 4; kind++) {
        file_begin(FULL_ID, full, "");
        file_add_text("a=1");
        const size_t begin = file.bytes.bytes;
        file.id = kind == 0 ? FULL_ID ^ UINT64_C(1) << 40 : FULL_ID;
        file.offset = kind == 1 ? begin - 1 : begin;
        if (kind < 2)
            file_add_text("x=foreign");
        else
            file_add_frame(packed(kind == 2 ? "[5 'areg-export 1 b 0 0" : "[1 'other"));
        const size_t end = file.bytes.bytes;
        file.id = FULL_ID;
        file.offset = kind < 2 ? begin : end;
        file_add_text("b=2");
        file_end();
        check_bytes(file.bytes);
        assert_problem("damaged: damaged from byte %zu to byte %zu, after the key a\n", begin, end - 1);
        assert_string_equal(entries, ":a value 1, :b value 1, ");
    }

    /* Without an intact header, the frames of an export in a value are at wrong places. */
    file_begin(NEXT_ID, full, NULL);
    file_add_bytes(text_slice("junk"));
    file_add_text("x=inner");
    file.id = FULL_ID;
    file.offset = file.bytes.bytes;
    file_add_text("a=1");
    file_end();
    assert_int_equal(check_bytes(file.bytes), AREG_ECORRUPT);
    assert_string_equal(entries, ":a value 1, ");

    file_begin(FULL_ID, full, NULL);
    file_add_text("x=first a=1");
    file_end();
    assert_int_equal(check_bytes(file.bytes), AREG_ECORRUPT);
    assert_string_equal(entries, ":a value 1, ");
}

/* A source of zeroes, and then the file. */
static uint64_t zero_count;
static size_t take_zeroes(struct source *source, uint8_t *to, size_t room_bytes)
{
    const size_t bytes = u64_min(room_bytes, zero_count);
    zero_count -= bytes;
    memset(to, 0, bytes);
    return bytes > 0 ? bytes : test_source_of(file.bytes).source.take(source, to, room_bytes);
}

static void the_first_frame_must_be_within_64_mib(void **)
{
    static struct reader reader;
    for (uint64_t row = 0; row < 3; row++) {
        file_begin(FULL_ID, full, NULL);
        file.offset = zero_count = (64 << 20) - 1 + row % 2;
        file_add_text("a=1 b=2");
        file_end();
        struct test_source source = test_source_of(file.bytes);
        source.source.take = take_zeroes;
        reader = (struct reader){0};
        assert_true(reader_open(&reader, target_begin(), READER_IMPORT, &source.source));
        assert_int_equal(reader.has_record, row != 1);
        assert_true(row == 1 || (reader_advance(&reader) && reader.has_record));
        reader_close(&reader);
        assert_false(reader.has_more);
    }
}

static void positions_beyond_4_gib_are_reported_in_full(void **)
{
    static struct reader reader;
    const uint64_t far = UINT64_C(5) << 32;
    size_t offsets[6];
    write_small_file(offsets);
    struct test_source source = test_source_of(file.bytes);
    source.step_bytes = 1;
    reader = (struct reader){0};
    assert_true(reader_open(&reader, target_begin(), READER_IMPORT, &source.source));
    assert_int_equal(reader.record_offset, offsets[1]);

    /* As if a lot had been read. */
    file_begin(FULL_ID, full, NULL);
    file.offset = reader.position = reader.next_offset = far;
    file_add_text("d=1");
    const uint64_t damaged = file.offset;
    file_add_text("e=1");
    const uint64_t last = file.offset;
    file_add_text("f=1");
    file_damage(damaged - far);
    source.unread = file.bytes;
    assert_true(reader_advance(&reader));
    assert_string_equal(target.problems, "");
    assert_true(reader_advance(&reader));
    assert_int_equal(reader.record_offset, last);
    assert_int_equal(report->file_bytes, file.offset);
    char expected[128];
    snprintf(expected, sizeof expected, "damaged: damaged from byte %" PRIu64 " to byte %" PRIu64 ", after the key d\n",
             damaged, last - 1);
    assert_string_equal(target.problems, expected);
    reader_close(&reader);
}

static void damage_fails_an_earlier_export_and_is_ignored_in_a_salvage(void **)
{
    static struct reader reader;
    for (unsigned row = 0; row < 6; row++) {
        const enum reader_use use = row % 2 ? READER_SALVAGE : READER_EARLIER;
        size_t offsets[6];
        write_small_file(offsets);
        file_damage(offsets[row / 2]);
        if (row >= 4) {
            file_begin(FULL_ID, full, NULL);
            file_add_frame(packed("[3 'areg-export 0x100000001 'anything"));
            file_add_text("a=1");
        }
        struct test_source source = test_source_of(file.bytes);
        reader = (struct reader){0};
        assert_int_equal(reader_open(&reader, target_begin(), use, &source.source), use == READER_SALVAGE);
        assert_int_equal(reader.has_record, use == READER_SALVAGE && row < 4);
        assert_int_equal(reader_enter(&reader, ""), use == READER_SALVAGE);
        assert_int_equal(target.backup.error, use == READER_SALVAGE ? AREG_OK : row < 4 ? AREG_EINVAL : AREG_EVERSION);
        if (use == READER_EARLIER)
            assert_said(row < 4 ? "use an intact export" : "FILE has format 4294967297");
        assert_string_equal(target.problems, "");
        assert_int_equal(report->file_bytes, 0);
        reader_close(&reader);
    }
}

static void values_stay_valid_while_the_reader_goes_on(void **)
{
    static const size_t sizes[] = {100 << 10, 100 << 10, 100 << 10, 0, 600 << 10, 1};
    static struct reader reader;
    static uint8_t value[600 << 10];
    struct slice kept[COUNT_OF(sizes)];
    for (size_t i = 0; i < sizeof value; i++)
        value[i] = (uint8_t)(i % 251);
    file_begin(FULL_ID, full, "");
    for (size_t i = 0; i < COUNT_OF(sizes); i++)
        file_add((struct export_record){EXPORT_PUT, text_slice("k"), .value = slice_borrow(value, sizes[i])});
    file_end();
    struct test_source source = test_source_of(file.bytes);
    source.step_bytes = 70001;
    reader = (struct reader){0};
    assert_true(reader_open(&reader, target_begin(), READER_EARLIER, &source.source));
    for (size_t i = 0; i < COUNT_OF(sizes); i++) {
        assert_true(reader.has_record);
        kept[i] = slice_ref(reader.record.value);
        assert_true(reader_advance(&reader));
    }
    assert_false(reader.has_more);
    reader_close(&reader);
    for (size_t i = 0; i < COUNT_OF(sizes); i++) {
        assert_true(slice_equal(kept[i], slice_borrow(value, sizes[i])));
        slice_unref(&kept[i]);
    }
}

static void a_reader_enters_pools_in_their_order(void **)
{
    static const char *const rows[][2] = {{"", "a"}, {"b", NULL}, {"c", "c"}, {"e", "e"}, {"f", NULL}};
    static struct reader reader;
    file_begin(FULL_ID, full, "");
    file_add_text("a=1 b=2 c:c=3 d:d=4 e:e=5");
    file_end();
    struct test_source source = test_source_of(file.bytes);
    reader = (struct reader){0};
    assert_true(reader_enter(&reader, ""));
    assert_true(reader_open(&reader, target_begin(), READER_EARLIER, &source.source));
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        assert_true(reader_enter(&reader, rows[i][0]));
        assert_int_equal(reader.has_record, rows[i][1] != NULL);
        assert_true(!rows[i][1] || slice_equal(reader.record.key, text_slice(rows[i][1])));
    }
    reader_close(&reader);
}

/* ---------------------------------------------------------------- contents */

static void the_report_describes_the_header_and_the_end(void **)
{
    const struct export_header header = {.since_id = LARGE,
                                         .begin_ms = LARGE + 1,
                                         .flags = EXPORT_CONSISTENT,
                                         .pool = "p",
                                         .origin = {"name", LARGE + 2, {[0] = 5, 6}, LARGE + 3}};
    file_begin(FULL_ID, header, "pre");
    file_add_pool("p", POOL_PLAIN, 0);
    file_add_pool("q", POOL_PLAIN, EXPORT_POOL_DELETED);
    file_end();
    assert_int_equal(check_bytes(file.bytes), AREG_OK);
    assert_string_equal(target.problems, "");
    assert_true(report->id == FULL_ID && report->since_id == LARGE && report->begin_ms == LARGE + 1);
    assert_true(report->cluster_id == LARGE + 2 && report->restored_id == LARGE + 3);
    assert_true(report->total_bytes == file.bytes.bytes && report->file_bytes == file.bytes.bytes);
    assert_int_equal(report->flags, AREG_EXPORT_CONSISTENT);
    assert_true(slice_equal(slice_borrow(report->prefix, report->prefix_bytes), text_slice("pre")));
    assert_string_equal(report->pool, "p");
    assert_string_equal(report->named_pools, "p q");
    assert_string_equal(report->cluster, "name");
    assert_memory_equal(report->incarnations, header.origin.incarnations, sizeof report->incarnations);
    assert_int_equal(report->pool_count, 1);
    assert_string_equal(report->pools[0].name, "p");

    static const struct {
        struct export_end end;
        uint64_t flags;
        const char *problems;
    } rows[] = {
        {{1, 0, 0, ""}, AREG_EXPORT_CONSISTENT, "shard: this export is partial: it lacks the keys of 1 shard\n"},
        {{2, 0, 0, "a b"},
         AREG_EXPORT_CONSISTENT,
         "shard: this export is partial: it lacks the keys of 2 shards, in these pools: a b\n"},
        {{0, 1, 0, ""},
         0,
         "instant: this export has found no instant for 1 pool, so it may hold half of a transaction\n"},
        {{0, 2, 0, ""},
         0,
         "instant: this export has found no instant for 2 pools, so it may hold half of a transaction\n"},
        {{0, 0, EXPORT_HALF_RESTORED, ""},
         AREG_EXPORT_CONSISTENT | AREG_EXPORT_HALF_RESTORED,
         "doubt: this export was made during an unfinished restore or import, so it may lack data\n"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        file_begin(FULL_ID, header, "");
        file_add((struct export_record){.kind = EXPORT_END, .end = rows[i].end});
        assert_int_equal(check_bytes(file.bytes), AREG_OK);
        assert_string_equal(target.problems, rows[i].problems);
        assert_int_equal(report->flags, rows[i].flags);
        assert_int_equal(report->missing_shard_count, rows[i].end.missing_shard_count);
        assert_int_equal(report->missing_instant_count, rows[i].end.missing_instant_count);
    }
}

static void assert_pool(size_t index, const char *name, uint64_t key_count, uint64_t value_bytes, uint64_t lost_count)
{
    assert_true(index < report->pool_count);
    assert_string_equal(report->pools[index].name, name);
    assert_int_equal(report->pools[index].key_count, key_count);
    assert_int_equal(report->pools[index].value_bytes, value_bytes);
    assert_int_equal(report->pools[index].lost_count, lost_count);
}

static void add_same(const char *pool, const char *key, uint32_t flags, uint64_t size_bytes)
{
    struct export_record record = {EXPORT_SAME, text_slice(key), .flags = flags, .base.is_known = true,
                                   .size = {true, size_bytes}};
    snprintf(record.pool.name, sizeof record.pool.name, "%s", pool);
    file_add(record);
}

static void a_check_lists_the_keys_and_sums_up_each_pool(void **)
{
    enum { PART_BYTES = LOG_HEADER_BYTES + 14 };
    file_begin(FULL_ID, full, "");
    file_add_pool("e", POOL_PLAIN, 0);
    file_add_pool("o", POOL_OBJECTS, 0);
    file_add_text("a=123 b=- c=~ L#a0=a0(X)! L#X=12345 L#Y=- L=a1(Z) M#=b0(Z) Q#a0=a0(X)! Q=q:a1(Z)");
    file_add_text("l:k=? l:z=1 o:k={abcdefghij} s:k=~old t:L#X=~old t:L=a0(X) u:L#=~old");
    add_same("v", "k", 0, LARGE);
    add_same("v", "l", 0, 1);
    add_same("w", "k", 0, UINT64_MAX - 1);
    add_same("w", "l", 0, 2);
    file_end();
    assert_int_equal(check_bytes(file.bytes), AREG_OK);
    assert_string_equal(entries,
                        ":a value 3, :b deleted 0, :c deleted 0, :L value 57, :M value 57, :Q value 97, "
                        "l:k lost 0, l:z value 1, o:k value 10, s:k unchanged 0, t:L value 57, "
                        "u:L unchanged 0, v:k unchanged 0, v:l unchanged 0, w:k unchanged 0, w:l unchanged 0, ");
    assert_string_equal(target.problem_pool, "l");
    assert_pool(0, "", 4, 3 + 3 * PART_BYTES + 5, 0);
    assert_pool(1, "e", 0, 0, 0);
    assert_pool(2, "o", 1, 10, 0);
    assert_pool(3, "l", 1, UINT64_MAX, 1);
    assert_pool(4, "s", 1, UINT64_MAX, 0);
    assert_pool(5, "t", 1, PART_BYTES, 0);
    assert_pool(6, "u", 1, 0, 0);
    assert_pool(7, "v", 2, LARGE + 1, 0);
    assert_pool(8, "w", 2, UINT64_MAX, 0);
    assert_int_equal(target_check(file.bytes, (struct import_request){.selection.prefix = text_slice("a")}), AREG_OK);
    assert_counts("values=1");

    /* A log beyond 4 GiB, and the part of a log whose head is missing. */
    struct key_copy key;
    const struct slice part = inner_key(text_slice("L"), (struct inner){1, 0}, &key);
    file_begin(FULL_ID, full, "");
    file_add((struct export_record){EXPORT_SAME, part, .flags = EXPORT_IN_LOG, .size = {true, LARGE}});
    add_same("", "L", EXPORT_IN_LOG, 1);
    file_add((struct export_record){EXPORT_PUT, part, .value = text_slice("stray")});
    file_end();
    assert_int_equal(check_bytes(file.bytes), AREG_OK);
    assert_pool(0, "", 1, LARGE + 1, 0);
}

static void keys_with_a_ttl_are_counted_by_their_days(void **)
{
    static const uint64_t ttls_ms[] = {1, 2 * DAY_MS - 1, 2 * DAY_MS, 64 * DAY_MS - 1, 64 * DAY_MS, TTL_MS_MAX};
    file_begin(FULL_ID, full, "");
    for (size_t i = 0; i < COUNT_OF(ttls_ms); i++)
        file_add((struct export_record){EXPORT_PUT, text_slice("k"), .value = text_slice("1"), .ttl_ms = ttls_ms[i]});
    file_end();
    assert_int_equal(check_bytes(file.bytes), AREG_OK);
    assert_pool(0, "", 0, 0, 0);
    assert_int_equal(report->pools[0].ttl_counts[0], COUNT_OF(ttls_ms));
    for (unsigned days = 1; days < AREG_TTL_CLASS_COUNT; days++)
        assert_int_equal(report->pools[0].ttl_counts[days],
                         (days == 1) + (days <= 5) + (days <= 6) + (DAY_MS << days <= TTL_MS_MAX));
    assert_string_equal(report->pools[1].name, "");
}

static void begin_with_setup(const char *words)
{
    file_begin(FULL_ID, full, NULL);
    file_add((struct export_record){.header.version = EXPORT_VERSION, .value = packed(words)});
}

static void the_set_up_tells_the_pools_of_the_cluster_file_apart(void **)
{
    begin_with_setup(
        "[3 [5 [7 'p 'repl:3 1 'plain 8 1 bk [7 'long 'repl:3 1 'plain 8 0 bb/c [7 'all 'repl:3 1 'plain 8 0 b "
        "[7 'short 'repl:3 1 'plain 8 0 bb/ [7 'empty 'repl:3 1 'plain 8 0 be/ _ 0");
    file_add_text("b/a=1 b/c=22 k=333 p:b/c=4444");
    file_end();
    assert_int_equal(check_bytes(file.bytes), AREG_OK);
    assert_int_equal(report->flags, AREG_EXPORT_HAS_SETUP);
    assert_int_equal(report->pool_count, 5);
    assert_pool(0, "long", 1, 2, 0);
    assert_pool(1, "all", 1, 3, 0);
    assert_pool(2, "short", 1, 1, 0);
    assert_pool(3, "empty", 0, 0, 0);
    assert_pool(4, "p", 1, 4, 0);

    struct slice setup = {0};
    assert_int_equal(target_check(file.bytes, (struct import_request){.setup = &setup}), AREG_OK);
    assert_true(setup.bytes > 0 && report->value_count == 0);
    slice_unref(&setup);

    begin_with_setup("[2 [1 [7 'all 'repl:3 1 'plain 8 0 b 'malformed");
    file_add_pool("x", POOL_PLAIN, 0);
    file_add_text("k=1");
    file_end();
    assert_int_equal(check_bytes(file.bytes), AREG_OK);
    assert_pool(0, "", 1, 1, 0);
    assert_int_equal(import_file(0), AREG_EINVAL);
    assert_said("areg-reconfig restore");
}

static void a_file_may_name_more_pools_than_a_report_has(void **)
{
    char name[16];
    file_begin(FULL_ID, full, "");
    for (unsigned i = 0; i <= EXPORT_POOL_COUNT_MAX; i++) {
        snprintf(name, sizeof name, "p%u", i);
        file_add_pool(name, POOL_PLAIN, 0);
    }
    file_add_text("k=1 z:k=1");
    file_add((struct export_record){EXPORT_PUT, text_slice("l"), .pool.name = "z", .ttl_ms = 1});
    file_end();
    assert_int_equal(check_bytes(file.bytes), AREG_OK);
    assert_int_equal(report->pool_count, POOL_COUNT_MAX);
    assert_string_equal(strrchr(report->named_pools, ' '), " p127");
    assert_counts("values=3");
}

static void further_incarnations_of_a_later_release_change_no_other_field(void **)
{
    enum { COUNT = 1000 };
    static struct export_record records[1 + COUNT * sizeof(uint64_t) / sizeof(struct export_record) + 1];
    static const struct export_record untouched;
    char words[4096];
    snprintf(words, sizeof words, "[12 'areg-export 1 b 0 0 _ 0 0 0 0 b [4 ' 0 [%d", COUNT);
    for (unsigned i = 0; i < COUNT + 1; i++)
        text_append(words, sizeof words, " %d", i < COUNT ? 1 : 7);
    assert_true(export_record_get(packed(words), &records[0]));
    assert_int_equal(records[0].header.origin.restored_id, 7);
    assert_memory_equal(&records[1], &untouched, sizeof untouched);
}

static void a_register_that_looks_like_an_object_counts_with_its_own_size(void **)
{
    __attribute__((cleanup(slice_unref))) struct slice name =
        name_encode(&(struct object_name){.has_manifest = true, .manifest.body = text_slice("body")});
    file_begin(FULL_ID, full, "");
    file_add((struct export_record){EXPORT_PUT, text_slice("k"), .value = name});
    file_end();
    assert_int_equal(check_bytes(file.bytes), AREG_OK);
    assert_pool(0, "", 1, name.bytes, 0);
}

static void a_check_fails_if_it_is_interrupted_or_lacks_memory(void **)
{
    const struct import_request part = {.selection.prefix = text_slice("z")};
    file_of(FULL_ID, 0, "a=1");
    assert_int_equal(target_check(file.bytes, part), AREG_ENOTFOUND);
    for (target.interrupting_tick = target.tick_count; target.interrupting_tick > 0; target.interrupting_tick--)
        assert_int_equal(target_check(file.bytes, part), AREG_ECANCELED);

    begin_with_setup("[4 [1 [7 'all 'repl:3 1 'plain 8 0 b _ 0 bsettings");
    file_end();
    assert_int_equal(check_bytes(file.bytes), AREG_OK);
    for (target.failing_allocation = target.allocation_count; target.failing_allocation > 0;
         target.failing_allocation--)
        assert_int_equal(check_bytes(file.bytes), AREG_ENOMEM);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_head_has_its_limits_and_notices_every_changed_bit),
        TEST(every_field_of_a_record_is_read_and_written_again),
        TEST(a_malformed_record_is_refused),
        TEST(any_changed_byte_costs_one_record_and_is_reported_with_its_place),
        TEST(any_cut_is_reported_with_the_intact_part),
        TEST(frames_that_are_missing_repeated_or_foreign_are_damage),
        TEST(the_first_frame_must_be_within_64_mib),
        TEST(positions_beyond_4_gib_are_reported_in_full),
        TEST(damage_fails_an_earlier_export_and_is_ignored_in_a_salvage),
        TEST(values_stay_valid_while_the_reader_goes_on),
        TEST(a_reader_enters_pools_in_their_order),
        TEST(the_report_describes_the_header_and_the_end),
        TEST(a_check_lists_the_keys_and_sums_up_each_pool),
        TEST(keys_with_a_ttl_are_counted_by_their_days),
        TEST(the_set_up_tells_the_pools_of_the_cluster_file_apart),
        TEST(a_file_may_name_more_pools_than_a_report_has),
        TEST(further_incarnations_of_a_later_release_change_no_other_field),
        TEST(a_register_that_looks_like_an_object_counts_with_its_own_size),
        TEST(a_check_fails_if_it_is_interrupted_or_lacks_memory),
    };
    return cmocka_run_group_tests(tests, NULL, free_all);
}
