/*
 * Requests: round trips, comparison with msgpack-c, and invalid ones.
 */
#include "net/wire/request.h"

#include "net/wire/entry.h"
#include "tests/unit/net/wire/messages.h"
#include "tests/unit/net/wire/notation.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <msgpack.h>

static void every_kind_arrives_as_it_was_sent(void **state)
{
    struct message_fixture *fixture = *state;
    for (unsigned round = 0; round < 30000; round++) {
        struct request sent;
        struct request received;
        random_request(&fixture->source, (enum message_kind)(1 + round % MESSAGE_KIND_COUNT), 1000, &sent);
        struct bytes_writer writer = bytes_writer_on(fixture->room, MESSAGE_ROOM_BYTES);
        request_put(&writer, &sent);
        assert_false(writer.failed);
        struct field_reader reader = field_reader_on(slice_borrow(writer.at, writer.used_bytes));
        request_get(&reader, &received);
        assert_null(reader.why);
        assert_true(reader.at == reader.end);
        assert_int_equal(received.payload.bytes, sent.payload.bytes);
        received.payload = sent.payload;
        assert_request_equal(&received, &sent);
    }
}

/* The layout is a contract with other versions and other implementations. */
static void the_layout_is_as_documented(void **state)
{
    struct message_fixture *fixture = *state;
    msgpack_unpacked result;
    msgpack_unpacked_init(&result);
    for (unsigned round = 0; round < 5000; round++) {
        struct request sent;
        random_request(&fixture->source, MESSAGE_PUT_DATA, 1000, &sent);
        struct bytes_writer writer = bytes_writer_on(fixture->room, MESSAGE_ROOM_BYTES);
        request_put(&writer, &sent);
        size_t offset = 0;
        assert_int_equal(msgpack_unpack_next(&result, (char *)writer.at, writer.used_bytes, &offset),
                         MSGPACK_UNPACK_SUCCESS);
        assert_int_equal(offset, writer.used_bytes);
        const unsigned flag_count = sent.may_exceed_quota ? 2 : sent.put_data.replaces_corrupt;
        assert_int_equal(result.data.via.array.size,
                         9 + (sent.put_data.entry.lineage.bytes > 0) + (sent.due_ms ? 3 : flag_count));
        const msgpack_object *fields = result.data.via.array.ptr;
        assert_int_equal(fields[0].via.u64, 4);
        assert_true(fields[1].via.u64 == sent.op);
        assert_int_equal(fields[2].via.u64, sent.phase);
        assert_int_equal(fields[3].via.u64, sent.shard);
        assert_int_equal(fields[4].via.bin.size, 16);
        assert_memory_equal(fields[4].via.bin.ptr, sent.config.bytes, 16);
        assert_int_equal(fields[5].via.bin.size, sent.key.bytes);
        assert_memory_equal(fields[5].via.bin.ptr, sent.key.at, sent.key.bytes);
        assert_int_equal(fields[6].type, sent.descriptor.bytes ? MSGPACK_OBJECT_BIN : MSGPACK_OBJECT_NIL);
        assert_int_equal(fields[7].type, sent.payload.bytes ? MSGPACK_OBJECT_POSITIVE_INTEGER : MSGPACK_OBJECT_NIL);
        assert_int_equal(fields[8].via.array.size, sent.put_data.entry.lineage.bytes ? 6 : 5);
        const msgpack_object *entry = fields[8].via.array.ptr;
        assert_true(entry[0].via.array.ptr[0].via.u64 == sent.put_data.entry.tag.z);
        assert_true(entry[0].via.array.ptr[1].via.u64 == sent.put_data.entry.tag.w);
        assert_true(entry[1].via.u64 == sent.put_data.entry.value_digest);
        assert_int_equal(entry[2].via.u64, sent.put_data.entry.value_bytes);
        assert_int_equal(entry[3].via.u64, sent.put_data.entry.fragment_checksum);
        assert_int_equal(entry[4].via.u64, sent.put_data.entry.flags);
    }
    msgpack_unpacked_destroy(&result);
}

/* A round trip alone would not detect two swapped fields of the same type. */
static void numbers_of_one_body_are_told_apart_by_their_places(void **state)
{
    struct message_fixture *fixture = *state;
    struct bytes_writer writer = bytes_writer_on(fixture->room, MESSAGE_ROOM_BYTES);
    notation_put(&writer, "[10 1 2 3 #16 #0 - - [4 5]] [16 1 2 3 #16 #0 #1 - 4 f t 5] [16 1 2 3 #16 #0 #1 - 4 t f 5]");
    struct field_reader reader = field_reader_on(slice_borrow(writer.at, writer.used_bytes));
    struct request request;
    request_get(&reader, &request);
    assert_null(reader.why);
    assert_int_equal(request.kind, MESSAGE_PREPARE);
    assert_true(request.prepare.ballot.round == 4 && request.prepare.ballot.proposer == 5);
    for (unsigned i = 0; i < 2; i++) {
        request_get(&reader, &request);
        assert_null(reader.why);
        assert_int_equal(request.kind, MESSAGE_TRANSFER);
        assert_true(request.transfer.parts == 4 && request.transfer.bytes_per_s == 5);
        assert_int_equal(request.transfer.sets_pace, i);
        assert_int_equal(request.transfer.is_paused, !i);
    }
}

/* Another release may use this place of an entry for something else. */
static void an_entry_without_attributes_has_no_time_left(void **state)
{
    struct message_fixture *fixture = *state;
    struct bytes_writer writer = bytes_writer_on(fixture->room, MESSAGE_ROOM_BYTES);
    notation_put(&writer, "[[1 0] 0 0 0 0 - 5]");
    struct field_reader reader = field_reader_on(slice_borrow(writer.at, writer.used_bytes));
    struct entry entry = {.ttl_left_ms = 5};
    entry_get(&reader, &entry);
    assert_null(reader.why);
    assert_int_equal(entry.ttl_left_ms, 0);
    assert_null(entry_problem(&entry));
    entry.ttl_left_ms = 5;
    assert_non_null(entry_problem(&entry));
}

static void only_a_value_can_be_an_intent(void **)
{
    struct lineage lineage;
    struct entry entry = {.tag = {1, 1}};
    lineage_init_first(&lineage, TAG_ZERO, entry.tag);
    lineage_add_attributes(&lineage, &(struct attributes){.has_visible_tag = true, .intent = {.timer_ms = 1000}});
    entry.lineage = lineage_slice(&lineage);
    assert_null(entry_problem(&entry));
    entry.flags = ENTRY_TOMBSTONE;
    assert_string_equal(entry_problem(&entry), "an entry is deleted and is an intent");
}

static void read_request(struct field_reader *reader)
{
    struct request request;
    request_get(reader, &request);
}

static void what_is_right_is_accepted_also_with_unknown_trailing_fields(void **)
{
    static const char *const good[] = {
        "[1 0 0 0 #16 #0 - - t]",
        "[1 0 0 0 #16 #0 - - t - 5 #0 -7 ~ ! \"new\" [[]] {}]",
        "[1 0xffffffffffffffff 0xffffffff 0xffffffff #16 #0 - - f]",
        "[1 0 0 0 #16 #0 - - f #40]", /* with commit numbers */
        "[2 1 2 3 #16 #1 - - 0]",
        "[2 1 2 3 #16 #1024 - - 0]",
        "[2 1 2 3 #16 #1 - - 7]",
        "[3 1 2 3 #16 #1 - - 0 -]",
        "[3 1 2 3 #16 #1 - - 1 -]",
        "[3 1 2 3 #16 #1 - - 2 [0 1]]",
        "[3 1 2 3 #16 #1 - - 2 [0 1 2 3] 4 5 6 t 8 t t 7]",
        "[4 1 2 3 #16 #1 - - [[1 0] 0 0 0 0]]",
        "[4 1 2 3 #16 #1 - 16777216 [[1 0] 0xffffffffffffffff 16777216 0xffffffff 2]]",
        "[4 1 2 3 #16 #1 - - [[1 0 5] 0 0 0 3 - [6]] f f 0xffffffff 6 0xffffffff 2 t [7]]",
        "[5 1 2 3 #16 #1 - - [1 0]]",
        "[6 1 2 3 #16 #0 - - #0 #0 1]",
        "[6 1 2 3 #16 #0 - - #1024 #1024 1000]",
        "[7 1 2 3 #16 #0 - -]",
        "[8 1 2 3 #16 #0 - -]",
        "[9 1 2 3 #16 #0 #1 - 7]",
        "[9 1 2 3 #16 #0 #8192 -]",
        "[10 1 2 3 #16 #0 - - [0 1]]",
        "[10 1 2 3 #16 #0 - - [1 0 5] 7]",
        "[11 1 2 3 #16 #0 #1 - [0xffffffffffffffff 0xffffffffffffffff]]",
        "[12 1 2 3 #16 #0 #1 -]",
        "[13 1 2 3 #16 #0 #1 -]",
        "[14 1 2 3 #16 #0 - - \"new\"]",
        "[15 1 2 3 #16 #1024 - - [[1 0] 0 0 0 1]]",
        "[16 1 2 3 #16 #0 - - 0 f f 0]",
        "[16 1 2 3 #16 #0 #1 - 0 t t 0xffffffffffffffff]",
        "[16 1 2 3 #16 #0 #1 - 0xffffffff f f 1 7]",
        "[17 1 2 3 #16 #0 - - \"s1\" 1]",
        "[99 1 2 3 #16 #0 - -]",
        "[200 1 2 3 #16 #5 #7 9 \"new\" [1 [2]] {}]",
        "[17 1 2 3 #16 #0 - - \"0123456789012345678901234567890-\" 0xffffffffffffffff 7]",
    };
    notation_assert_accepted(read_request, good, sizeof good / sizeof good[0]);
}

static void a_head_that_is_not_right_is_refused(void **)
{
    static const struct refused_notation refused[] = {
        {"7", "a request is not an array"},
        {"{}", "a request is not an array"},
        {"[]", "a field is missing"},
        {"[\"1\" 1 2 3 #16 #1 - -]", "the kind of a request is not a number"},
        {"[0 1 2 3 #16 #1 - -]", "an unknown kind of request"},
        {"[256 1 2 3 #16 #0 - -]", "an unknown kind of request"},
        {"[99 1 2 3 #15 #0 - -]", "the configuration's id is malformed"},
        {"[19 1 2 3 #16 #1 - - 3 0 [0 0] 0]", "the goal of a settle is invalid"},
        {"[19 1 2 3 #16 #1 - - 0 0 [0 0] 0]", "an unexpected key"},
        {"[19 1 2 3 #16 #0 - - 2 0 [1 1] 0]", "the key is empty or too long"},
        {"[19 1 2 3 #16 #0 #1 - 0 0 [0 0] 0]", "an unexpected descriptor"},
        {"[19 1 2 3 #16 #1 - 1 2 0 [1 1] 1]", "the payload is too large, or does not belong there"},
        {"[19 1 2 3 #16 #1 - - 2 0 [1 1] 16777217]", "the size in a settle exceeds the largest value"},
        {"[20 1 2 3 #16 #0 - - #15]", "the allow-list's digest is malformed"},
        {"[20 1 2 3 #16 #0 - 262145 #16]", "the payload is too large, or does not belong there"},
        {"[255 1 2 3 #16 #0 - - #0 0 0 0]", "an unknown kind of request"},
        {"[0x100000002 1 2 3 #16 #1 - -]", "an unknown kind of request"},
        {"[2 -1 2 3 #16 #1 - -]", "the operation is not a number"},
        {"[2 1 0x100000000 3 #16 #1 - -]", "the phase is not a 32-bit number"},
        {"[2 1 - 3 #16 #1 - -]", "the phase is not a 32-bit number"},
        {"[2 1 2 0x100000000 #16 #1 - -]", "the shard is not a 32-bit number"},
        {"[2 1 2 3 #15 #1 - -]", "the configuration's id is malformed"},
        {"[2 1 2 3 #17 #1 - -]", "the configuration's id is malformed"},
        {"[2 1 2 3 - #1 - -]", "the configuration's id is malformed"},
        {"[2 1 2 3 \"0123456789abcdef\" #1 - -]", "the configuration's id is malformed"},
        {"[2 1 2 3 #16 - - -]", "the key is malformed or too long"},
        {"[2 1 2 3 #16 \"key\" - -]", "the key is malformed or too long"},
        {"[2 1 2 3 #16 #1025 - - 0]", "the key is malformed or too long"},
        {"[2 1 2 3 #16 #0 - - 0]", "the key is empty or too long"},
        {"[7 1 2 3 #16 #1 - -]", "an unexpected key"},
        {"[14 1 2 3 #16 #1 - -]", "an unexpected key"},
        {"[15 1 2 3 #16 #0 - - [[1 0] 0 0 0 0]]", "the key is empty or too long"},
        {"[2 1 2 3 #16 #1 #8193 -]", "the descriptor is malformed or too long"},
        {"[2 1 2 3 #16 #1 #0 -]", "the descriptor is malformed or too long"},
        {"[2 1 2 3 #16 #1 f -]", "the descriptor is malformed or too long"},
        {"[9 1 2 3 #16 #0 #8193 -]", "the descriptor is malformed or too long"},
        {"[1 1 2 3 #16 #0 #1 - t]", "an unexpected descriptor"},
        {"[2 1 2 3 #16 #1 #1 - 0]", "an unexpected descriptor"},
        {"[3 1 2 3 #16 #1 #1 - 0 -]", "an unexpected descriptor"},
        {"[4 1 2 3 #16 #1 #1 - [[1 0] 0 0 0 0]]", "an unexpected descriptor"},
        {"[5 1 2 3 #16 #1 #1 - [1 0]]", "an unexpected descriptor"},
        {"[6 1 2 3 #16 #0 #1 - #0 #0 1]", "an unexpected descriptor"},
        {"[7 1 2 3 #16 #0 #1 -]", "an unexpected descriptor"},
        {"[8 1 2 3 #16 #0 #1 -]", "an unexpected descriptor"},
        {"[9 1 2 3 #16 #0 - -]", "the descriptor is missing"},
        {"[10 1 2 3 #16 #0 #1 - [1 1]]", "an unexpected descriptor"},
        {"[11 1 2 3 #16 #0 - - [1 1]]", "the descriptor is missing"},
        {"[12 1 2 3 #16 #0 - -]", "the descriptor is missing"},
        {"[13 1 2 3 #16 #0 - -]", "the descriptor is missing"},
        {"[14 1 2 3 #16 #0 #1 -]", "an unexpected descriptor"},
        {"[15 1 2 3 #16 #1 #1 - [[1 0] 0 0 0 0]]", "an unexpected descriptor"},
        {"[16 1 2 3 #16 #0 - - 1 f f 0]", "slices to move without a source configuration"},
        {"[17 1 2 3 #16 #0 #1 - \"s1\" 1]", "an unexpected descriptor"},
        {"[4 1 2 3 #16 #1 - 0 [[1 0] 0 0 0 0]]", "the payload's size is invalid"},
        {"[4 1 2 3 #16 #1 - 0x100000000 [[1 0] 0 0 0 0]]", "the payload's size is invalid"},
        {"[4 1 2 3 #16 #1 - #4 [[1 0] 0 0 0 0]]", "the payload's size is invalid"},
        {"[4 1 2 3 #16 #1 - 16777217 [[1 0] 0 0 0 0]]", "the payload is too large, or does not belong there"},
        {"[15 1 2 3 #16 #1 - 1 [[1 0] 0 0 0 0]]", "the payload is too large, or does not belong there"},
        {"[2 1 2 3 #16 #1 - 1 0]", "the payload is too large, or does not belong there"},
        {"[2 1 2 3 #16 #1 -]", "a field is missing"},
    };
    notation_assert_refused(read_request, refused, sizeof refused / sizeof refused[0]);
}

static void a_body_that_is_not_right_is_refused(void **)
{
    static const struct refused_notation refused[] = {
        {"[1 1 2 3 #16 #0 - -]", "a field is missing"},
        {"[1 1 2 3 #16 #0 - - 1]", "`wants cluster` is not a boolean"},
        {"[3 1 2 3 #16 #1 - - 3 -]", "the choice of fragment is invalid"},
        {"[3 1 2 3 #16 #1 - - 0 [0 1]]", "an unexpected tag"},
        {"[3 1 2 3 #16 #1 - - 2 -]", "the wanted tag is malformed"},
        {"[3 1 2 3 #16 #1 - - 2 [1 -1]]", "the wanted tag is malformed"},
        {"[3 1 2 3 #16 #1 - - 2 [1]]", "a field is missing"},
        {"[3 1 2 3 #16 #1 - - 2 [0 0]]", "the wanted tag is zero"},
        {"[4 1 2 3 #16 #1 - - 1]", "an entry is not an array"},
        {"[4 1 2 3 #16 #1 - - [1 0 0 0 0]]", "an entry's tag is malformed"},
        {"[4 1 2 3 #16 #1 - - [[1 0] -1 0 0 0]]", "an entry's value digest is not a number"},
        {"[4 1 2 3 #16 #1 - - [[1 0] 0 0x100000000 0 0]]", "an entry's value bytes are not a 32-bit number"},
        {"[4 1 2 3 #16 #1 - - [[1 0] 0 0 0x100000000 0]]", "an entry's fragment checksum is not a 32-bit number"},
        {"[4 1 2 3 #16 #1 - - [[1 0] 0 0 0 0x100000000]]", "an entry's flags are not a 32-bit number"},
        {"[4 1 2 3 #16 #1 - - [[1 0] 0 0 0]]", "a field is missing"},
        {"[4 1 2 3 #16 #1 - - [[0 0] 0 0 0 0]]", "an entry's tag is zero"},
        {"[4 1 2 3 #16 #1 - - [[1 0] 0 16777217 0 0]]", "an entry's value is too large"},
        {"[4 1 2 3 #16 #1 - - [[1 0] 0 0 0 4]]", "an entry has an unknown flag"},
        {"[4 1 2 3 #16 #1 - - [[1 0] 0 1 0 1]]", "an entry is deleted and has a value"},
        {"[5 1 2 3 #16 #1 - - -]", "the confirmed tag is malformed"},
        {"[5 1 2 3 #16 #1 - - [0 0]]", "the confirmed tag is zero"},
        {"[6 1 2 3 #16 #0 - - #1025 #0 1]", "the prefix is malformed or too long"},
        {"[6 1 2 3 #16 #0 - - #0 #1025 1]", "the start key is malformed or too long"},
        {"[6 1 2 3 #16 #0 - - #0 - 1]", "the start key is malformed or too long"},
        {"[6 1 2 3 #16 #0 - - #0 #0 -]", "the count of keys is not a 32-bit number"},
        {"[6 1 2 3 #16 #0 - - #0 #0 0]", "the count of keys is out of range"},
        {"[6 1 2 3 #16 #0 - - #0 #0 1001]", "the count of keys is out of range"},
        {"[7 1 2 3 #16 #0 - - [[[[[[[[]]]]]]]]]", "nested too deeply"},
        {"[10 1 2 3 #16 #0 - -]", "a field is missing"},
        {"[10 1 2 3 #16 #0 - - 7]", "the ballot of a prepare is malformed"},
        {"[10 1 2 3 #16 #0 - - [1 -1]]", "the ballot of a prepare is malformed"},
        {"[10 1 2 3 #16 #0 - - [1]]", "a field is missing"},
        {"[10 1 2 3 #16 #0 - - [0 0]]", "the ballot of a prepare is zero"},
        {"[11 1 2 3 #16 #0 #1 - -]", "the ballot of an accept is malformed"},
        {"[11 1 2 3 #16 #0 #1 - [0 0]]", "the ballot of an accept is zero"},
        {"[15 1 2 3 #16 #1 - - -]", "an entry is not an array"},
        {"[15 1 2 3 #16 #1 - - [[0 0] 0 0 0 0]]", "an entry's tag is zero"},
        {"[15 1 2 3 #16 #1 - - [[1 0] 0 0 0 4]]", "an entry has an unknown flag"},
        {"[16 1 2 3 #16 #0 #1 - 0x100000000 f f 0]", "the slices to be moved are not a 32-bit number"},
        {"[16 1 2 3 #16 #0 - - 0 0 f 0]", "`sets pace` is not a boolean"},
        {"[16 1 2 3 #16 #0 - - 0 f - 0]", "`is paused` is not a boolean"},
        {"[16 1 2 3 #16 #0 - - 0 f f -1]", "the rate limit is not a number"},
        {"[16 1 2 3 #16 #0 - - 0 f f]", "a field is missing"},
        {"[17 1 2 3 #16 #0 - - #2 1]", "the host's id is malformed or too long"},
        {"[17 1 2 3 #16 #0 - - \"01234567890123456789012345678901x\" 1]", "the host's id is malformed or too long"},
        {"[17 1 2 3 #16 #0 - - \"\" 1]", "the host's id is invalid"},
        {"[17 1 2 3 #16 #0 - - \"s/1\" 1]", "the host's id is invalid"},
        {"[17 1 2 3 #16 #0 - - \"s1\" -1]", "the incarnation is not a number"},
        {"[17 1 2 3 #16 #0 - - \"s1\" 0]", "the incarnation is zero"},
        {"[17 1 2 3 #16 #0 - - \"s1\"]", "a field is missing"},
    };
    notation_assert_refused(read_request, refused, sizeof refused / sizeof refused[0]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_kind_arrives_as_it_was_sent),
        cmocka_unit_test(the_layout_is_as_documented),
        cmocka_unit_test(numbers_of_one_body_are_told_apart_by_their_places),
        cmocka_unit_test(an_entry_without_attributes_has_no_time_left),
        cmocka_unit_test(only_a_value_can_be_an_intent),
        cmocka_unit_test(what_is_right_is_accepted_also_with_unknown_trailing_fields),
        cmocka_unit_test(a_head_that_is_not_right_is_refused),
        cmocka_unit_test(a_body_that_is_not_right_is_refused),
    };
    return cmocka_run_group_tests(tests, message_fixture_set_up, message_fixture_tear_down);
}
