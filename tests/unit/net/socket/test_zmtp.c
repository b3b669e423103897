/* ZMTP frames, byte for byte as a host sends them. test_dealers.c tests against a real ROUTER. */
#include "net/socket/zmtp.h"

#include "core/limits.h"
#include "tests/unit/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static const char greeting[] = "\377\0\0\0\0\0\0\0\1\177\3\1NULL";
static const char ready[] = "\4\51\5READY\13Socket-Type\0\0\0\6ROUTER\10Identity\0\0\0\0";

/** Bytes that a host sends. */
struct speech {
    uint8_t *at;
    size_t bytes;
};

static void say(struct speech *speech, const void *at, size_t bytes)
{
    speech->at = realloc(speech->at, speech->bytes + bytes);
    assert_non_null(speech->at);
    if (bytes)
        memcpy(speech->at + speech->bytes, at, bytes);
    speech->bytes += bytes;
}

static void say_hello(struct speech *speech)
{
    uint8_t all[ZMTP_GREETING_BYTES] = {0};
    memcpy(all, greeting, sizeof greeting);
    say(speech, all, sizeof all);
    say(speech, ready, sizeof ready - 1);
}

static uint8_t byte_at(size_t part_bytes, size_t i)
{
    return (uint8_t)(part_bytes * 7 + i * 31 + (i >> 8));
}

static void say_part(struct speech *speech, size_t part_bytes, bool has_more)
{
    uint8_t head[ZMTP_HEAD_BYTES_MAX];
    say(speech, head, zmtp_print_head(head, part_bytes, has_more));
    for (size_t i = 0; i < part_bytes; i++) {
        const uint8_t byte = byte_at(part_bytes, i);
        say(speech, &byte, 1);
    }
}

static void assert_part(struct slice part, size_t part_bytes)
{
    assert_int_equal(part.bytes, part_bytes);
    for (size_t i = 0; i < part_bytes; i++)
        assert_int_equal(part.at[i], byte_at(part_bytes, i));
}

/* Sizes of parts; each packet ends with a zero after its header. */
static const size_t packets[][4] = {{1}, {255, 256}, {10, 1, 1}, {256, 3000, 7, 255}};
enum { PACKET_COUNT = sizeof packets / sizeof packets[0], PART_COUNT_MAX = 4 };

static unsigned part_count_of(const size_t *parts)
{
    unsigned count = 1;
    while (count < PART_COUNT_MAX && parts[count] > 0)
        count++;
    return count;
}

static struct speech whole_speech(void)
{
    static const char ping[] = "\4\11\4PING\0\12hi";
    struct speech speech = {0};
    say_hello(&speech);
    for (unsigned i = 0; i < PACKET_COUNT; i++) {
        for (unsigned j = 0; j < part_count_of(packets[i]); j++)
            say_part(&speech, packets[i][j], j + 1 < part_count_of(packets[i]));
        say(&speech, ping, sizeof ping - 1);
    }
    return speech;
}

struct heard {
    bool is_ready;
    unsigned packet_count;
    unsigned ping_count;
};

/** Read some bytes, and compare what they say. */
static void hear(struct zmtp_reader *reader, const uint8_t *at, size_t bytes, struct heard *heard)
{
    static struct packet packet;
    const uint8_t *end = at + bytes;
    struct slice text;
    for (;;) {
        switch (zmtp_read(reader, &at, end, &packet, &text)) {
        case ZMTP_NOTHING:
            assert_ptr_equal(at, end);
            return;
        case ZMTP_READY:
            assert_false(heard->is_ready);
            heard->is_ready = true;
            break;
        case ZMTP_PACKET: {
            const size_t *parts = packets[heard->packet_count++];
            assert_int_equal(packet.payload_count, part_count_of(parts) - 1);
            assert_part(packet.header, parts[0]);
            for (unsigned i = 0; i < packet.payload_count; i++)
                assert_part(packet.payloads[i], parts[1 + i]);
            packet_fini(&packet);
            break;
        }
        case ZMTP_PING:
            assert_int_equal(text.bytes, 2);
            assert_memory_equal(text.at, "hi", 2);
            slice_unref(&text);
            heard->ping_count++;
            break;
        case ZMTP_REFUSED:
        case ZMTP_BROKEN:
            fail_msg("a host was taken for none");
        }
    }
}

static void assert_all_heard(const struct heard *heard)
{
    assert_true(heard->is_ready);
    assert_int_equal(heard->packet_count, PACKET_COUNT);
    assert_int_equal(heard->ping_count, PACKET_COUNT);
}

static void what_a_host_says_means_the_same_however_it_is_cut(void **)
{
    const struct speech speech = whole_speech();
    for (size_t cut_bytes = 1; cut_bytes <= speech.bytes; cut_bytes += 1 + cut_bytes / 100) {
        struct zmtp_reader reader;
        struct heard heard = {0};
        zmtp_reader_init(&reader);
        for (size_t at = 0; at < speech.bytes; at += cut_bytes) {
            const size_t left_bytes = speech.bytes - at;
            hear(&reader, speech.at + at, cut_bytes < left_bytes ? cut_bytes : left_bytes, &heard);
        }
        assert_all_heard(&heard);
        zmtp_reader_fini(&reader);
    }
    free(speech.at);
}

static void a_frame_may_be_read_straight_to_its_place(void **)
{
    struct random_source random = test_random();
    const struct speech speech = whole_speech();
    for (unsigned round = 0; round < 200; round++) {
        struct zmtp_reader reader;
        struct heard heard = {0};
        zmtp_reader_init(&reader);
        for (size_t at = 0; at < speech.bytes;) {
            size_t room_bytes;
            uint8_t *room = zmtp_reader_room(&reader, &room_bytes);
            const size_t left_bytes = speech.bytes - at;
            size_t bytes = 1 + random_below(&random, 400);
            if (bytes > left_bytes)
                bytes = left_bytes;
            const size_t direct_bytes = bytes < room_bytes ? bytes : room_bytes;
            if (direct_bytes) {
                memcpy(room, speech.at + at, direct_bytes);
                zmtp_reader_fill(&reader, direct_bytes);
            }
            hear(&reader, speech.at + at + direct_bytes, bytes - direct_bytes, &heard);
            at += bytes;
        }
        assert_all_heard(&heard);
        zmtp_reader_fini(&reader);
    }
    free(speech.at);
}

static void a_payload_comes_to_the_place_that_was_offered_if_it_fits(void **)
{
    enum { PLACE_BYTES = 100, PLACE_AT = 10 };
    static const size_t sizes[] = {1, PLACE_BYTES - 1, PLACE_BYTES, PLACE_BYTES + 1};
    for (unsigned i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        struct speech speech = {0};
        static struct packet packet;
        struct zmtp_reader reader;
        struct slice text;
        struct buffer *place = buffer_create(PLACE_AT + PLACE_BYTES);
        say_hello(&speech);
        say_part(&speech, 5, true);
        say_part(&speech, sizes[i], true);
        say_part(&speech, 1, false); /* a second payload never goes there, even if the first does not fit */
        say_part(&speech, 5, true);
        say_part(&speech, 1, false);
        const uint8_t *at = speech.at;
        const uint8_t *end = speech.at + speech.bytes;
        zmtp_reader_init(&reader);
        assert_int_equal(zmtp_read(&reader, &at, end, &packet, &text), ZMTP_READY);
        zmtp_reader_offer(&reader, slice_of(buffer_ref(place), PLACE_AT, PLACE_BYTES));
        assert_int_equal(zmtp_read(&reader, &at, end, &packet, &text), ZMTP_PACKET);
        assert_int_equal(packet.payloads[0].bytes, sizes[i]);
        assert_int_equal(packet.payloads[0].at == buffer_at(place) + PLACE_AT, sizes[i] <= PLACE_BYTES);
        assert_ptr_not_equal(packet.payloads[1].owner, place);
        packet_fini(&packet);
        /* An offer is for one packet. */
        assert_int_equal(zmtp_read(&reader, &at, end, &packet, &text), ZMTP_PACKET);
        assert_ptr_not_equal(packet.payloads[0].owner, place);
        packet_fini(&packet);
        zmtp_reader_fini(&reader);
        buffer_unref(place);
        free(speech.at);
    }
}

static enum zmtp_news last_news_of(const struct speech *speech)
{
    static struct packet packet;
    struct zmtp_reader reader;
    const uint8_t *at = speech->at;
    struct slice text;
    enum zmtp_news news;
    zmtp_reader_init(&reader);
    while ((news = zmtp_read(&reader, &at, speech->at + speech->bytes, &packet, &text)) != ZMTP_NOTHING &&
           news != ZMTP_BROKEN)
        if (news == ZMTP_PACKET)
            packet_fini(&packet);
        else if (news == ZMTP_PING)
            slice_unref(&text);
    zmtp_reader_fini(&reader);
    return news;
}

static void what_no_host_says_is_broken(void **)
{
    static const struct {
        const char *at;
        size_t bytes;
    } wrong[] = {
        {"\10\1x", 3},                             /* flags that do not exist */
        {"\5\1x", 3},                              /* a command with more to come */
        {"\6\0\0\0\0\0\1\0\0", 9},                 /* a command of 64 KiB */
        {"\2\0\0\0\0\1\0\0\1", 9},                 /* a frame above FRAME_BYTES_MAX */
        {"\2\377\377\377\377\377\377\377\377", 9}, /* or any other size */
        {"\4\6\4PING\0", 8},                       /* a ping without its time */
    };
    for (unsigned i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        struct speech speech = {0};
        say_hello(&speech);
        assert_int_equal(last_news_of(&speech), ZMTP_NOTHING);
        say(&speech, wrong[i].at, wrong[i].bytes);
        assert_int_equal(last_news_of(&speech), ZMTP_BROKEN);
        free(speech.at);
    }
}

static void nobody_but_a_host_is_talked_to(void **)
{
    enum { SIGNATURE_AT = 0, VERSION_AT = 10, SECURITY_AT = 12, COMMAND_AT = 64 + 3 };
    static const size_t changed[] = {SIGNATURE_AT, VERSION_AT, SECURITY_AT, COMMAND_AT};
    for (unsigned i = 0; i < sizeof changed / sizeof changed[0]; i++) {
        struct speech speech = {0};
        say_hello(&speech);
        speech.at[changed[i]] = 1;
        assert_int_equal(last_news_of(&speech), ZMTP_BROKEN);
        free(speech.at);
    }
}

static void a_packet_has_only_so_many_parts(void **)
{
    struct speech speech = {0};
    say_hello(&speech);
    for (unsigned i = 0; i < 1 + PACKET_MESSAGE_COUNT_MAX; i++)
        say_part(&speech, 1, true);
    assert_int_equal(last_news_of(&speech), ZMTP_NOTHING);
    say_part(&speech, 1, false);
    assert_int_equal(last_news_of(&speech), ZMTP_BROKEN);
    free(speech.at);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_a_host_says_means_the_same_however_it_is_cut),
        cmocka_unit_test(a_frame_may_be_read_straight_to_its_place),
        cmocka_unit_test(a_payload_comes_to_the_place_that_was_offered_if_it_fits),
        cmocka_unit_test(what_no_host_says_is_broken),
        cmocka_unit_test(nobody_but_a_host_is_talked_to),
        cmocka_unit_test(a_packet_has_only_so_many_parts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
