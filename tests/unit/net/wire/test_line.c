/*
 * Packets of version 2: round trips of the line, packets without messages, and malformed lines.
 */
#include "net/wire/packet.h"

#include "net/wire/seal.h"
#include "tests/unit/net/wire/messages.h"
#include "tests/unit/net/wire/notation.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { ROOM_BYTES = 1 << 10 };

struct fixture {
    struct message_source source;
    struct packet_writer *writer;
    struct packet packet;
};

static struct packet_line random_line(struct message_source *source)
{
    return (struct packet_line){
        .id = random_number(source, UINT64_MAX),
        .given = random_number(source, UINT64_MAX),
        .taken = random_number(source, UINT64_MAX),
        .ping = random_number(source, UINT64_MAX),
        .done = random_number(source, UINT64_MAX),
        .want = random_number(source, UINT64_MAX),
        .grant = random_number(source, UINT64_MAX),
        .room = random_number(source, UINT64_MAX),
        .whole = random_number(source, UINT64_MAX),
        .paced = random_number(source, UINT64_MAX),
        .more = random_below(&source->random, 2),
        .bulk = random_below(&source->random, 2),
    };
}

static void assert_line_equal(const struct packet_line *actual, const struct packet_line *expected)
{
    assert_true(actual->id == expected->id && actual->given == expected->given && actual->taken == expected->taken);
    assert_true(actual->ping == expected->ping && actual->done == expected->done);
    assert_true(actual->want == expected->want && actual->grant == expected->grant && actual->room == expected->room);
    assert_true(actual->whole == expected->whole && actual->paced == expected->paced && actual->more == expected->more);
    assert_true(actual->bulk == expected->bulk);
}

static void assert_valid(struct packet *packet, uint32_t expected_version, const struct packet_line *expected)
{
    uint32_t version;
    struct packet_line line;
    const char *why;
    assert_int_equal(packet_validate(packet, &version, &line, &why), AREG_OK);
    assert_int_equal(version, expected_version);
    assert_line_equal(&line, expected);
}

static void a_line_without_its_last_field_is_one_of_an_older_release(void **)
{
    static const uint8_t bytes[] = {0x99, 1, 2, 3, 4, 5, 6, 7, 8, 9};
    const struct packet_line expected = {1, 2, 3, 4, 5, 6, 7, 8, 9, 0, false, false};
    struct field_reader reader = field_reader_on(slice_borrow(bytes, sizeof bytes));
    struct packet_line line;
    line_get(&reader, &line);
    assert_null(reader.why);
    assert_true(reader.at == reader.end);
    assert_line_equal(&line, &expected);
}

static void messages_with_a_line_read_like_those_without(void **state)
{
    struct fixture *fixture = *state;
    struct packet_reader reader;
    struct request requests[3];
    struct request received;
    uint32_t version;
    for (unsigned round = 0; round < 1000; round++) {
        const struct packet_line none = {0};
        const struct packet_line line = random_line(&fixture->source);
        const bool has_line = round % 2;
        for (unsigned i = 0; i < 3; i++) {
            const unsigned kind = 1 + (unsigned)random_below(&fixture->source.random, MESSAGE_KIND_COUNT);
            random_request(&fixture->source, (enum message_kind)kind, 100, &requests[i]);
            assert_int_equal(packet_add_request(fixture->writer, &requests[i]), AREG_OK);
        }
        if (has_line)
            packet_take_with_line(fixture->writer, &line, &fixture->packet);
        else
            packet_take(fixture->writer, &fixture->packet);
        assert_valid(&fixture->packet, has_line ? 2 : 1, has_line ? &line : &none);
        assert_int_equal(packet_open(&reader, &fixture->packet, &version), AREG_OK);
        for (unsigned i = 0; i < 3; i++) {
            assert_int_equal(packet_next_request(&reader, &received), AREG_OK);
            assert_request_equal(&received, &requests[i]);
        }
        assert_int_equal(packet_next_request(&reader, &received), AREG_ENOTFOUND);
        packet_fini(&fixture->packet);
    }
}

static void a_piece_is_a_payload_that_belongs_to_no_message(void **state)
{
    struct fixture *fixture = *state;
    struct packet_reader reader;
    struct request request;
    uint32_t version;
    for (unsigned round = 0; round < 100; round++) {
        const struct packet_line line = random_line(&fixture->source);
        const struct slice piece = round % 2 ? random_slice(&fixture->source, 1, 1000) : (struct slice){0};
        assert_int_equal(packet_make_piece(&line, piece, &fixture->packet), AREG_OK);
        assert_int_equal(fixture->packet.payload_count, round % 2);
        assert_ptr_equal(round % 2 ? fixture->packet.payloads[0].at : NULL, piece.at);
        assert_valid(&fixture->packet, 2, &line);
        assert_int_equal(packet_open(&reader, &fixture->packet, &version), AREG_OK);
        assert_int_equal(packet_next_request(&reader, &request), round % 2 ? AREG_EINVAL : AREG_ENOTFOUND);
        packet_fini(&fixture->packet);
    }
}

static void a_line_without_news_takes_few_bytes(void **state)
{
    struct fixture *fixture = *state;
    const struct packet_line line = {.id = UINT32_MAX};
    assert_int_equal(packet_make_piece(&line, (struct slice){0}, &fixture->packet), AREG_OK);
    assert_in_range(fixture->packet.header.bytes, 1, 30);
    packet_fini(&fixture->packet);
}

static void what_was_not_judged_is_read_in_version_1_only(void **state)
{
    struct fixture *fixture = *state;
    const struct packet_line line = {.id = 1};
    struct packet_reader reader;
    uint32_t version;
    assert_int_equal(packet_make_piece(&line, (struct slice){0}, &fixture->packet), AREG_OK);
    assert_int_equal(packet_open(&reader, &fixture->packet, &version), AREG_EVERSION);
    assert_int_equal(version, 2);
    packet_fini(&fixture->packet);
}

/* Its header is an allocation of exactly its bytes. */
static enum areg_error validate_notation(const char *notation, uint32_t *version, const char **why)
{
    uint8_t room[ROOM_BYTES];
    struct packet_line line;
    struct bytes_writer writer = bytes_writer_on(room, sizeof room - SEAL_BYTES);
    notation_put(&writer, notation);
    seal_put(room, writer.used_bytes);
    uint8_t *header = malloc(writer.used_bytes + SEAL_BYTES);
    assert_non_null(header);
    memcpy(header, room, writer.used_bytes + SEAL_BYTES);
    struct packet packet = {.header = slice_borrow(header, writer.used_bytes + SEAL_BYTES), .validated_bytes = 1};
    const enum areg_error error = packet_validate(&packet, version, &line, why);
    assert_true((error == AREG_OK) == (packet.validated_bytes > 0));
    free(header);
    return error;
}

static void a_line_that_is_none_is_refused(void **)
{
    static const char *const notations[] = {
        "",
        "[\"areg\" 2]",
        "[\"areg\" 2] 7",
        "[\"areg\" 2] []",
        "[\"areg\" 2] [1 2 3 4 5 6 7 8]",
        "[\"areg\" 2] [1 2 3 4 5 6 7 8 -]",
        "[\"areg\" 2] [1 2 3 -4 5 6 7 8 9]",
        "[\"areg\" 2] [[1] 2 3 4 5 6 7 8 9]",
    };
    for (size_t i = 0; i < sizeof notations / sizeof notations[0]; i++) {
        uint32_t version;
        const char *why = NULL;
        assert_int_equal(validate_notation(notations[i], &version, &why), AREG_EINVAL);
        assert_non_null(why);
        assert_string_not_equal(why, "nothing is wrong");
    }
}

static void a_later_line_may_have_more_fields_and_a_later_version_is_told(void **)
{
    uint32_t version;
    const char *why;
    assert_int_equal(validate_notation("[\"areg\" 2 \"new\"] [1 2 3 4 5 6 7 8 9 10 1 0 {}]", &version, &why), AREG_OK);
    assert_int_equal(validate_notation("[\"areg\" 3] 7", &version, &why), AREG_EVERSION);
    assert_int_equal(version, 3);
    assert_string_equal(why, "another version of the protocol");
}

static void a_damaged_line_is_not_believed(void **state)
{
    struct fixture *fixture = *state;
    for (unsigned round = 0; round < 50; round++) {
        const struct packet_line line = random_line(&fixture->source);
        assert_int_equal(packet_make_piece(&line, (struct slice){0}, &fixture->packet), AREG_OK);
        uint8_t *header = buffer_at(fixture->packet.header.owner);
        for (size_t bit = 0; bit < 8 * fixture->packet.header.bytes; bit++) {
            uint32_t version;
            struct packet_line received;
            const char *why;
            header[bit / 8] ^= (uint8_t)(1 << bit % 8);
            assert_int_equal(packet_validate(&fixture->packet, &version, &received, &why), AREG_EINVAL);
            assert_string_equal(why, "the header does not match its checksum");
            header[bit / 8] ^= (uint8_t)(1 << bit % 8);
        }
        packet_fini(&fixture->packet);
    }
}

static int set_up(void **state)
{
    struct fixture *fixture = calloc(1, sizeof *fixture);
    assert_non_null(fixture);
    message_source_init(&fixture->source);
    fixture->source.descriptor_bytes_max = 300;
    fixture->writer = packet_writer_create();
    assert_non_null(fixture->writer);
    *state = fixture;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *fixture = *state;
    packet_writer_destroy(fixture->writer);
    message_source_fini(&fixture->source);
    free(fixture);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_line_without_its_last_field_is_one_of_an_older_release),
        cmocka_unit_test(messages_with_a_line_read_like_those_without),
        cmocka_unit_test(a_piece_is_a_payload_that_belongs_to_no_message),
        cmocka_unit_test(a_line_without_news_takes_few_bytes),
        cmocka_unit_test(what_was_not_judged_is_read_in_version_1_only),
        cmocka_unit_test(a_line_that_is_none_is_refused),
        cmocka_unit_test(a_later_line_may_have_more_fields_and_a_later_version_is_told),
        cmocka_unit_test(a_damaged_line_is_not_believed),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
