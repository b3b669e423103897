/*
 * The fields that each kind of message has on the wire, with each optional field. Other releases rely on them, so a
 * row here never changes once it is released. A new field gets a new row.
 *
 * The fields are in the notation of notation.h, and leave out those that all requests, or all replies, begin with.
 */
#include "net/wire/reply.h"
#include "net/wire/request.h"

#include "core/text/append.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>
#include <msgpack.h>

enum { ROOM_BYTES = 512, REQUEST_HEAD_COUNT = 8, REPLY_ADDRESS_COUNT = 3 };

static const uint8_t letters[] = "aaaa";

// clang-format off
#define BYTES(count) {letters, count, NULL}
#define KEY .key = BYTES(1)
#define DESCRIPTOR .descriptor = BYTES(4)
#define ENTRY {.tag = {7, 8}, .value_digest = 9, .value_bytes = 10, .fragment_checksum = 11}

#define HELLO(...) {.kind = MESSAGE_HELLO, __VA_ARGS__}
#define GET(...) {.kind = MESSAGE_GET_DATA, KEY, __VA_ARGS__}
#define PUT(...) {.kind = MESSAGE_PUT_DATA, KEY, .put_data.entry = ENTRY, __VA_ARGS__}
#define DIRECT(...) {.kind = MESSAGE_DIRECT_PUT, KEY, .put_data.entry = ENTRY, __VA_ARGS__}
#define CLAIM(...) {.kind = MESSAGE_CLAIM, KEY, .claim.ballot = {1, 2}, .claim.needed_bytes = 3, __VA_ARGS__}
#define LIST(...) {.kind = MESSAGE_LIST_KEYS, .list_keys.prefix = BYTES(2), .list_keys.key_count_max = 3, __VA_ARGS__}
#define WATCH(...) {.kind = MESSAGE_WATCH, .watch.shard_count = 1, .watch.prefix = BYTES(2), __VA_ARGS__}

static const struct {
    struct request request;
    const char *fields;
} requests[] = {
    {HELLO(.hello.wants_cluster = true), "t"},
    {HELLO(.hello.numbers = BYTES(2)), "f #2"},
    {HELLO(.hello.bounds = BYTES(3)), "f"},
    {HELLO(.knows_maps = true), "f - 0"},
    {HELLO(.knows_maps = true, .map_serial = 5, .hello.bounds = BYTES(3)), "f - 5 #3"},
    {{.kind = MESSAGE_GET_TAG, KEY, .get_tag.fragment_bytes = 5}, "5"},
    {{.kind = MESSAGE_GET_TAG, KEY, .may_exceed_quota = true}, "0 t"},
    {GET(.get_data = {WANT_NEWEST, {1, 2}}), "1 -"},
    {GET(.get_data = {WANT_TAG, {1, 2}}), "2 [1 2]"},
    {GET(.hold.id = 5), "0 - 5 0 0 f"},
    {GET(.hold = {5, 6, 7, true}), "0 - 5 6 7 t"},
    {GET(.get_data = {WANT_TAG, {1, 2}, {4}}), "2 [1 2] 0 0 0 f 4"},
    {GET(.get_data.is_brief = true), "0 - 0 0 0 f 0 t"},
    {GET(.get_data.awaits_intent = true), "0 - 0 0 0 f 0 f t"},
    {PUT(.put_data.handoffs.cause = HANDOFF_OF_MOVE), "[[7 8] 9 10 11 0]"},
    {PUT(.put_data.replaces_corrupt = true), "[[7 8] 9 10 11 0] t"},
    {PUT(.may_exceed_quota = true), "[[7 8] 9 10 11 0] f t"},
    {PUT(.due_ms = 5), "[[7 8] 9 10 11 0] f f 5"},
    {PUT(.put_data.handoffs.positions = {4}), "[[7 8] 9 10 11 0] f f 0 4 0 0 f"},
    {PUT(.put_data.handoffs = {{4}, 5, HANDOFF_OF_MOVE, true}), "[[7 8] 9 10 11 0] f f 0 4 5 2 t"},
    {DIRECT(.put_data.base = {1, 2}), "[[7 8] 9 10 11 0] [1 2]"},
    {DIRECT(.may_exceed_quota = true, .due_ms = 5), "[[7 8] 9 10 11 0] [0 0] t 5"},
    {DIRECT(.hold = {.id = 5, .passes = true}), "[[7 8] 9 10 11 0] [0 0] f 0 5 t f"},
    {{.kind = MESSAGE_CONFIRM, KEY, .confirm.tag = {1, 2}}, "[1 2]"},
    {LIST(.list_keys.after = BYTES(1)), "#2 #1 3"},
    {LIST(.list_keys.wants_sizes = true), "#2 #0 3 t"},
    {LIST(.list_keys.parts = 5), "#2 #0 3 f 5 f"},
    {LIST(.list_keys.parts = 5, .list_keys.wants_values = true), "#2 #0 3 f 5 t"},
    {LIST(.list_keys.wants_summaries = true), "#2 #0 3 f 0 f t #0"},
    {LIST(.list_keys.wants_summaries = true, .list_keys.delimiter = BYTES(1)), "#2 #0 3 f 0 f t #1"},
    {{.kind = MESSAGE_STATUS}, ""},
    {{.kind = MESSAGE_READ_CONFIG}, ""},
    {{.kind = MESSAGE_WRITE_CONFIG, DESCRIPTOR}, ""},
    {{.kind = MESSAGE_PREPARE, .prepare.ballot = {1, 2}, .map_serial = 5}, "[1 2]"},
    {{.kind = MESSAGE_PREPARE, .prepare.ballot = {1, 2}, .knows_maps = true}, "[1 2] 0"},
    {{.kind = MESSAGE_ACCEPT, DESCRIPTOR, .accept.ballot = {1, 2}}, "[1 2]"},
    {{.kind = MESSAGE_ACCEPT, DESCRIPTOR, .accept.ballot = {1, 2}, .knows_maps = true, .map_serial = 5}, "[1 2] 5"},
    {{.kind = MESSAGE_JOIN, DESCRIPTOR}, ""},
    {{.kind = MESSAGE_JOIN, DESCRIPTOR, .knows_maps = true, .map_serial = 5}, "5"},
    {{.kind = MESSAGE_FINALIZE, DESCRIPTOR}, ""},
    {{.kind = MESSAGE_FINALIZE, DESCRIPTOR, .finalize.names_run = true}, "0"},
    {{.kind = MESSAGE_HINT}, ""},
    {{.kind = MESSAGE_ADOPT, KEY, .adopt.entry = ENTRY}, "[[7 8] 9 10 11 0]"},
    {{.kind = MESSAGE_TRANSFER, DESCRIPTOR, .transfer = {5, true, false, 6}}, "5 t f 6"},
    {{.kind = MESSAGE_REGISTER, .registration = {{"s1"}, 5}}, "\"s1\" 5"},
    {CLAIM(.claim.newest_max = {5, 6}), "[1 2] [5 6] 3"},
    {CLAIM(.may_exceed_quota = true), "[1 2] [0 0] 3 t"},
    {CLAIM(.due_ms = 5), "[1 2] [0 0] 3 f 5"},
    {CLAIM(.claim.is_open = true), "[1 2] [0 0] 3 f 0 t"},
    {CLAIM(.hold.id = 5), "[1 2] [0 0] 3 f 0 f 5 f f"},
    {CLAIM(.hold.passes = true), "[1 2] [0 0] 3 f 0 f 0 t f"},
    {CLAIM(.hold.passes = true, .hold.waits_for_pause = true), "[1 2] [0 0] 3 f 0 f 0 t t"},
    {CLAIM(.hold.waits_for_pause = true), "[1 2] [0 0] 3"},
    {{.kind = MESSAGE_SETTLE, KEY, .settle = {SETTLE_VALUE, 5, {6, 7}, .value_bytes = 8}}, "2 5 [6 7] 8"},
    {{.kind = MESSAGE_ALLOW}, "#16"},
    {{.kind = MESSAGE_SCRUB, .scrub.reads_fragments = true}, "t"},
    {{.kind = MESSAGE_READ_HISTORY, .read_history.index_max = 5}, "5"},
    {{.kind = MESSAGE_WRITE_HISTORY}, ""},
    {{.kind = MESSAGE_RESCUE, .roll_call = {5, true, 4}}, "5 t 4"},
    {{.kind = MESSAGE_LIST_LOST}, ""},
    {{.kind = MESSAGE_READ_MAP, .map_serial = 5}, "5"},
    {{.kind = MESSAGE_WRITE_MAP}, "#16"},
    {WATCH(.watch.is_exact = true, .watch.cursor = BYTES(3), .hold.id = 5), "1 #2 t #3 f"},
    {WATCH(.watch.is_prompt = true, .watch.shows_versions = true), "1 #2 f #0 t t 0 0"},
    {WATCH(.watch.shows_versions = true, .hold.id = 5, .hold.time_ms = 6), "1 #2 f #0 f t 5 6"},
    {{.kind = MESSAGE_READ_SETTINGS}, ""},
    {{.kind = MESSAGE_WRITE_SETTINGS}, "#16"},
};

#undef HELLO
#define HOST .hello.host = {"s1"}, .hello.incarnation = 2, .hello.version_min = 3, .hello.version_max = 4
#define HELLO(...) {.kind = MESSAGE_HELLO, HOST, __VA_ARGS__}
#define MAPS .hello.knows_maps = true, .hello.map_serial = 5
#define DATA(...) {.kind = MESSAGE_GET_DATA, .data.trimmed = {1, 2}, .data.confirmed = {3, 4}, __VA_ARGS__}
#define ONE_ENTRY .data.entry_count = 1, .data.entries = {ENTRY}
#define VOTE(...) {.kind = MESSAGE_PREPARE, .consensus.promised = {1, 2}, __VA_ARGS__}
#define REFUSAL(why, ...) {.kind = MESSAGE_GET_DATA, .status = REPLY_##why, __VA_ARGS__}

/* The status, the successor's status and descriptor, and the payload's size. */
#define OK "0 0 - -"
#define SEAL " 3244421341483603138" /* of an empty payload */
#define GREETING OK " \"s1\" 2 3 4" SEAL

static const struct {
    struct reply reply;
    const char *fields;
} replies[] = {
    {HELLO(), GREETING},
    {HELLO(.fence = FENCE_WAITING), GREETING " 1"},
    {HELLO(.hello.is_outvoted = true), GREETING " 4"},
    {HELLO(.hello.numbers = BYTES(2)), GREETING " 0 #2"},
    {HELLO(.hello.knows_maps = true), GREETING " 0 - 0 0"},
    {HELLO(MAPS, .hello.copy_serial = 6, .hello.knows_watch = true), GREETING " 0 - 5 6 t"},
    {HELLO(MAPS, .hello.knows_watch = true, .hello.is_outvoted = true), GREETING " 4 - 5 0 t"},
    {HELLO(MAPS, .fence = FENCE_DAMAGED, .hello.is_outvoted = true), GREETING " 3 - 5 0 f t"},
    {HELLO(MAPS, .hello.settings_serial = 7), GREETING " 0 - 5 0 f f 7"},
    {HELLO(MAPS, .hello.is_outvoted = true, .hello.moving_percent = 8), GREETING " 4 - 5 0 f t 0 8"},
    {HELLO(MAPS, .hello.knows_watch = true, .hello.level = 9), GREETING " 0 - 5 0 t f 0 0 9"},
    {{.kind = MESSAGE_GET_TAG, .tag = {{1, 2}, true}}, OK " [1 2] t"},
    {DATA(), OK " [1 2] [3 4] [] -"},
    {DATA(ONE_ENTRY, .data.has_fragment = true, .data.fragment_tag = {7, 8}, .payload = BYTES(4)),
     "0 0 - 4 [1 2] [3 4] [[[7 8] 9 10 11 0]] [7 8]"},
    {DATA(.data.promised = {5, 6}), OK " [1 2] [3 4] [] - [5 6]"},
    {DATA(ONE_ENTRY, .data.has_handoffs = true, .data.handoffs = {{6}}),
     OK " [1 2] [3 4] [[[7 8] 9 10 11 0]] - [0 0] [6] 0 0"},
    {DATA(.data.handoff = {4}, .data.handoff_checksum = 5), OK " [1 2] [3 4] [] - [0 0] [] 4 5"},
    {DATA(.offers_direct = true), OK " [1 2] [3 4] [] - [0 0] [] 0 0 t"},
    {{.kind = MESSAGE_PUT_DATA, .next = {LINK_PENDING, BYTES(4)}}, "0 1 #4 -"},
    {{.kind = MESSAGE_PUT_DATA, .handoffs = {6}}, OK " 6"},
    {{.kind = MESSAGE_PUT_DATA, .is_crowded = true}, OK " 0 t"},
    {{.kind = MESSAGE_PUT_DATA, .offers_direct = true}, OK " 0 f t"},
    {{.kind = MESSAGE_DIRECT_PUT, .handoffs = {6}, .offers_direct = true}, OK " 6 f t"},
    {{.kind = MESSAGE_LIST_KEYS, .keys.has_more = true}, OK " t" SEAL},
    {{.kind = MESSAGE_LIST_KEYS, .keys.has_gap = true}, OK " f" SEAL " t"},
    {{.kind = MESSAGE_LIST_KEYS, .ceiling_z = 5}, OK " f" SEAL " f 5"},
    {{.kind = MESSAGE_STATUS}, OK SEAL},
    {{.kind = MESSAGE_READ_CONFIG}, OK},
    {{.kind = MESSAGE_READ_CONFIG, .config.is_restored = true}, OK " t"},
    {{.kind = MESSAGE_READ_CONFIG, .config = {.incarnation_count = 2, .incarnations = {7}}}, OK " f [7 0]"},
    {{.kind = MESSAGE_WRITE_CONFIG}, OK},
    {VOTE(.consensus.is_granted = true), OK " t [1 2] [0 0] -"},
    {VOTE(.consensus.can_vote_empty = true, .consensus.accepted = {3, 4}), OK " f [1 2] [0 0] - [3 4]"},
    {VOTE(.consensus.can_vote_empty = true, .consensus.accepted = {3, 4}, .consensus.descriptor = BYTES(4)),
     OK " f [1 2] [3 4] #4 [0 0]"},
    {{.kind = MESSAGE_ACCEPT, .consensus.promised = {1, 2}, .consensus.can_vote_empty = true}, OK " f [1 2] [0 0] -"},
    {{.kind = MESSAGE_JOIN}, OK},
    {{.kind = MESSAGE_JOIN, .run = 5}, OK " 5"},
    {{.kind = MESSAGE_FINALIZE}, OK},
    {{.kind = MESSAGE_FINALIZE, .run = 5}, OK " 5"},
    {{.kind = MESSAGE_HINT, .next = {LINK_FINALIZED, BYTES(4)}}, "0 2 #4 -"},
    {{.kind = MESSAGE_ADOPT, .adopt.is_adopted = true}, OK " t"},
    {{.kind = MESSAGE_ADOPT, .adopt.handoffs = {6}}, OK " f 6"},
    {{.kind = MESSAGE_TRANSFER, .transfer = {1, 2, 3, 4, true, 5, 6}}, OK " 1 2 3 4 t 5 6"},
    {{.kind = MESSAGE_TRANSFER, .transfer.is_restored = true}, OK " 0 0 0 0 f 0 0 t"},
    {{.kind = MESSAGE_REGISTER}, OK},
    {{.kind = MESSAGE_CLAIM, .data.promised = {5, 6}}, OK " [0 0] [0 0] [] - [5 6]"},
    {{.kind = MESSAGE_SETTLE, .settle = {SETTLED_OTHER, {1, 2}, 3}}, OK " 2 [1 2] 3" SEAL},
    {{.kind = MESSAGE_SETTLE, .settle = {SETTLED_OTHER, {1, 2}, 3, 4}}, OK " 2 [1 2] 3" SEAL " 4"},
    {{.kind = MESSAGE_ALLOW, .allow.is_fresh = true}, OK " t" SEAL},
    {{.kind = MESSAGE_SCRUB}, OK},
    {{.kind = MESSAGE_READ_HISTORY}, OK SEAL},
    {{.kind = MESSAGE_WRITE_HISTORY}, OK},
    {{.kind = MESSAGE_RESCUE}, OK},
    {{.kind = MESSAGE_RESCUE, .ceiling_z = 5}, OK " 5"},
    {{.kind = MESSAGE_LIST_LOST, .keys = {true, true}}, OK " t" SEAL},
    {{.kind = MESSAGE_READ_MAP}, OK SEAL},
    {{.kind = MESSAGE_WRITE_MAP}, OK},
    {{.kind = MESSAGE_WATCH, .watch = {BYTES(2), true, false, true}}, OK " #2 t f t" SEAL},
    {{.kind = MESSAGE_WATCH, .watch.shows_versions = true}, OK " #0 f f f" SEAL " t"},
    {{.kind = MESSAGE_READ_SETTINGS}, OK SEAL},
    {{.kind = MESSAGE_WRITE_SETTINGS}, OK},

    {REFUSAL(UNKNOWN_CONFIG, ), "1 0 - -"},
    {REFUSAL(UNKNOWN_CONFIG, .fence = FENCE_WENT_BACK), "1 0 - - 2"},
    {REFUSAL(RETIRED, .next = {LINK_FINALIZED, BYTES(4)}), "2 2 #4 -"},
    {REFUSAL(BUSY, ), "3 0 - -"},
    {REFUSAL(BUSY, .fence = FENCE_WAITING), "3 0 - - 1"},
    {REFUSAL(FULL, .fence = FENCE_WAITING), "4 0 - -"},
    {REFUSAL(DENIED, ), "5 0 - - 0"},
    {REFUSAL(DENIED, .denial = DENIAL_ROLE), "5 0 - - 1"},
    {REFUSAL(INVALID, ), "6 0 - -"},
    {REFUSAL(VERSION, HOST), "7 0 - - \"s1\" 2 3 4"},
    {REFUSAL(OVERTAKEN, ), "8 0 - -"},
    {REFUSAL(UNSUPPORTED, ), "9 0 - -"},
    {REFUSAL(CORRUPT, ), "6 0 - - 10"},
    {REFUSAL(OLD_MAP, ), "6 0 - - 11 0"},
    {REFUSAL(OLD_MAP, .map_serial = 5), "6 0 - - 11 5"},
    {REFUSAL(DELETED, .map_serial = 5), "6 0 - - 12"},
    {REFUSAL(HELD, .fence = FENCE_WAITING), "3 0 - - 0 t"},
};
// clang-format on

enum { REQUEST_COUNT = sizeof requests / sizeof requests[0], REPLY_COUNT = sizeof replies / sizeof replies[0] };

/* NOLINTNEXTLINE(misc-no-recursion): arrays are nested */
static void print_fields(char text[ROOM_BYTES], const msgpack_object_array *array, uint32_t first)
{
    for (const msgpack_object *field = array->ptr + first; field < array->ptr + array->size; field++) {
        text_append(text, ROOM_BYTES, "%s", field == array->ptr + first ? "" : " ");
        if (field->type == MSGPACK_OBJECT_ARRAY) {
            text_append(text, ROOM_BYTES, "[");
            print_fields(text, &field->via.array, 0);
            text_append(text, ROOM_BYTES, "]");
        } else if (field->type == MSGPACK_OBJECT_POSITIVE_INTEGER) {
            text_append(text, ROOM_BYTES, "%" PRIu64, field->via.u64);
        } else if (field->type == MSGPACK_OBJECT_BIN) {
            text_append(text, ROOM_BYTES, "#%u", field->via.bin.size);
        } else if (field->type == MSGPACK_OBJECT_STR) {
            text_append(text, ROOM_BYTES, "\"%.*s\"", (int)field->via.str.size, field->via.str.ptr);
        } else {
            assert_true(field->type == MSGPACK_OBJECT_BOOLEAN || field->type == MSGPACK_OBJECT_NIL);
            text_append(text, ROOM_BYTES, "%s",
                        field->type == MSGPACK_OBJECT_NIL ? "-"
                        : field->via.boolean              ? "t"
                                                          : "f");
        }
    }
}

static void assert_fields(const struct bytes_writer *writer, uint32_t first, const char *expected)
{
    char text[ROOM_BYTES] = "";
    msgpack_unpacked unpacked;
    msgpack_unpacked_init(&unpacked);
    assert_int_equal(msgpack_unpack_next(&unpacked, (const char *)writer->at, writer->used_bytes, NULL),
                     MSGPACK_UNPACK_SUCCESS);
    print_fields(text, &unpacked.data.via.array, first);
    msgpack_unpacked_destroy(&unpacked);
    assert_string_equal(text, expected);
}

static struct field_reader reader_of(const struct bytes_writer *writer)
{
    return field_reader_on(slice_borrow(writer->at, writer->used_bytes));
}

/* What was read must give the same fields again. */
static void assert_request(const struct request *request, const char *fields)
{
    uint8_t room[2][ROOM_BYTES];
    struct bytes_writer first = bytes_writer_on(room[0], ROOM_BYTES);
    struct bytes_writer second = bytes_writer_on(room[1], ROOM_BYTES);
    struct request received;
    request_put(&first, request);
    assert_fields(&first, REQUEST_HEAD_COUNT, fields);
    struct field_reader reader = reader_of(&first);
    request_get(&reader, &received);
    assert_null(reader.why);
    request_put(&second, &received);
    assert_fields(&second, REQUEST_HEAD_COUNT, fields);
}

static void requests_have_their_recorded_fields(void **)
{
    for (size_t i = 0; i < REQUEST_COUNT; i++)
        assert_request(&requests[i].request, requests[i].fields);
}

static void a_put_with_a_lineage_has_the_smallest_dead_tag_before_its_optional_fields(void **)
{
    struct lineage root;
    struct request put = PUT();
    lineage_init_root(&root, (struct tag){0, 1});
    put.put_data.entry.lineage = lineage_slice(&root);
    assert_request(&put, "[[7 8] 9 10 11 0 #48] [0 0]");
    put.put_data.dead_min = (struct tag){1, 2};
    put.due_ms = 5;
    assert_request(&put, "[[7 8] 9 10 11 0 #48] [1 2] f f 5");
}

static void replies_have_their_recorded_fields(void **)
{
    for (size_t i = 0; i < REPLY_COUNT; i++) {
        uint8_t room[2][ROOM_BYTES];
        struct bytes_writer first = bytes_writer_on(room[0], ROOM_BYTES);
        struct bytes_writer second = bytes_writer_on(room[1], ROOM_BYTES);
        struct reply received;
        struct payload_seal seal;
        reply_put(&first, &replies[i].reply);
        assert_fields(&first, REPLY_ADDRESS_COUNT, replies[i].fields);
        struct field_reader reader = reader_of(&first);
        reply_get(&reader, &received, &seal);
        assert_null(reader.why);
        assert_int_equal(received.status, replies[i].reply.status);
        reply_put(&second, &received);
        assert_fields(&second, REPLY_ADDRESS_COUNT, replies[i].fields);
    }
}

static void every_kind_and_every_status_is_recorded(void **)
{
    bool has_request[MESSAGE_KIND_MAX + 1] = {false};
    bool has_reply[MESSAGE_KIND_MAX + 1] = {false};
    bool has_status[REPLY_STATUS_MAX + 1] = {false};
    for (size_t i = 0; i < REQUEST_COUNT; i++)
        has_request[requests[i].request.kind] = true;
    for (size_t i = 0; i < REPLY_COUNT; i++)
        has_reply[replies[i].reply.kind] = has_status[replies[i].reply.status] = true;
    for (unsigned kind = 1; kind <= MESSAGE_KIND_MAX; kind++)
        if (message_row(kind).name && message_may_travel(kind))
            assert_true(has_request[kind] && has_reply[kind] == message_has_reply(kind));
    for (unsigned status = 0; status <= REPLY_STATUS_MAX; status++)
        assert_true(has_status[status]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_have_their_recorded_fields),
        cmocka_unit_test(a_put_with_a_lineage_has_the_smallest_dead_tag_before_its_optional_fields),
        cmocka_unit_test(replies_have_their_recorded_fields),
        cmocka_unit_test(every_kind_and_every_status_is_recorded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
