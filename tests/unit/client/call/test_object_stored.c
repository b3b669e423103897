/* The keys and values of an object pool. */
#include "client/call/object/stored.h"

#include "core/register/key.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct areg_id id_of(unsigned number)
{
    return (struct areg_id){{(uint8_t)number, (uint8_t)(number >> 8)}};
}

/* Directories of this release hold these bytes, and so do exports. */
static void test_a_name_and_a_piece_keep_their_stored_bytes(void **)
{
    static const char key[] = "pa\0\7\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0d\0\1\0\0\0\0\0\0\0\2\0\0\0\3";
    static const char value[] = "\1\5\0\0\0\0\0\0\0\1\0"
                                "\6\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\1\0\5\0\0\0\4\0\0\0\0\0\0\0"
                                "\7\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\1\0\0\0L\0\0\0\0B";
    struct object_key room;
    const struct object_place place = {OBJECT_PIECE, slice_borrow("a", 1), id_of(7), 1, 2, 3};
    assert_true(slice_equal(object_key(place, &room), slice_borrow(key, sizeof key - 1)));
    struct name_item item = {.id = id_of(6), .state = ITEM_REPLACED, .left_ms = 5, .bytes = 4};
    struct object_name name = {.has_manifest = true, .item_count = 1, .items = &item};
    name.manifest = (struct manifest){id_of(7), 2, 3, slice_borrow("L", 1), {0}, slice_borrow("B", 1)};
    struct slice encoded = name_encode(&name);
    assert_true(slice_equal(encoded, slice_borrow(value, sizeof value - 1)));
    slice_unref(&encoded);
}

static void test_the_longest_name_has_valid_keys_at_every_level(void **)
{
    static uint8_t text[AREG_NAME_BYTES_MAX];
    memset(text, 0xff, sizeof text);
    const enum object_level levels[] = {OBJECT_NAME, OBJECT_UPLOAD, OBJECT_PART, OBJECT_PIECE};
    for (size_t i = 0; i < sizeof levels / sizeof levels[0]; i++) {
        struct object_key room;
        struct object_place parsed = {0};
        const struct object_place place = {levels[i], slice_borrow(text, sizeof text), id_of(0), AREG_PARTS_MAX, 1, 2};
        const struct slice key = object_key(place, &room);
        assert_true(key_is_valid(key) && object_key_parse(key, &parsed));
        assert_true(parsed.level == levels[i] && slice_equal(parsed.name, place.name));
    }
}

static void test_a_walk_shows_each_piece_once_for_all_small_tables(void **)
{
    enum { PIECE_BYTES = 3, SIZE_COUNT = 8, PART_COUNT = 3 };
    for (unsigned sizes = 0; sizes < SIZE_COUNT * SIZE_COUNT * SIZE_COUNT; sizes++) {
        struct areg_part parts[PART_COUNT];
        for (unsigned i = 0, rest = sizes; i < PART_COUNT; i++, rest /= SIZE_COUNT)
            parts[i] = (struct areg_part){.number = 2 * i + 1, .attempt = i + 5, .bytes = rest % SIZE_COUNT};
        struct slice table = table_encode(PIECE_BYTES, parts, PART_COUNT);
        struct piece_walk walk = {0};
        unsigned count = 0;
        for (const struct areg_part *part = parts; part < parts + PART_COUNT; part++) {
            for (uint64_t offset = 0; offset < part->bytes; offset += PIECE_BYTES) {
                assert_true(table_walk(table, &walk) && walk.count == ++count && walk.index == offset / PIECE_BYTES);
                assert_true(walk.part.number == part->number && walk.part.attempt == part->attempt);
                assert_int_equal(walk.bytes, part->bytes - offset < PIECE_BYTES ? part->bytes - offset : PIECE_BYTES);
            }
        }
        assert_false(table_walk(table, &walk));
        slice_unref(&table);
    }
}

static void test_an_object_of_5_tib_has_its_pieces_and_a_larger_one_is_refused(void **)
{
    for (uint64_t bytes = AREG_OBJECT_BYTES_MAX; bytes <= AREG_OBJECT_BYTES_MAX + 1; bytes++) {
        struct slice table = table_encode(4 << 20, &(struct areg_part){.bytes = bytes}, 1);
        struct slice encoded = object_body_encode(&(struct object_body){.bytes = bytes, .table = table});
        struct object_body body;
        assert_int_equal(object_body_decode(encoded, &body), bytes == AREG_OBJECT_BYTES_MAX);
        struct piece_walk walk = {0};
        uint64_t walked_bytes = 0;
        while (table_walk(table, &walk))
            walked_bytes += walk.bytes;
        assert_int_equal(walked_bytes, bytes);
        slice_unref(&encoded);
        slice_unref(&table);
    }
}

static void test_a_full_name_drops_its_oldest_garbage_and_calls_the_collector(void **)
{
    struct slice encoded = {0};
    struct object_name name;
    for (unsigned number = 0; number <= NAME_ENDED_COUNT_MAX + 1; number++) {
        assert_int_equal(name_decode(encoded, &name), AREG_OK);
        name_put(&name, (struct name_item){
                            .id = id_of(number), .state = number == 0 ? ITEM_OPEN : ITEM_REPLACED, .left_ms = 1000});
        const struct slice next = name_encode(&name);
        name_fini(&name);
        slice_unref(&encoded);
        encoded = next;
    }
    assert_int_equal(name_decode(encoded, &name), AREG_OK);
    assert_true(name_find(&name, id_of(0)) && !name_find(&name, id_of(1)) && name_find(&name, id_of(2)));
    assert_int_equal(name.timer_ms, 1);
    name_fini(&name);
    slice_unref(&encoded);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_name_and_a_piece_keep_their_stored_bytes),
        cmocka_unit_test(test_the_longest_name_has_valid_keys_at_every_level),
        cmocka_unit_test(test_a_walk_shows_each_piece_once_for_all_small_tables),
        cmocka_unit_test(test_an_object_of_5_tib_has_its_pieces_and_a_larger_one_is_refused),
        cmocka_unit_test(test_a_full_name_drops_its_oldest_garbage_and_calls_the_collector),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
