#include "net/crypto/sealed.h"
#include "tests/unit/net/crypto/pairs.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* ---------------------------------------------------------------- planted bugs, put in by the linker */

static enum { PLANT_NONE, PLANT_COUNTER_REUSED, PLANT_PARSED_BEFORE_TAG } planted;

typeof(lane_seal) __real_lane_seal, __wrap_lane_seal;
typeof(lane_open) __real_lane_open, __wrap_lane_open;

void __wrap_lane_seal(struct lane *lane, struct slice extra, const struct cipher_piece *pieces, unsigned piece_count,
                      uint8_t tag[CIPHER_TAG_BYTES])
{
    if (planted == PLANT_COUNTER_REUSED)
        lane->number = 0;
    __real_lane_seal(lane, extra, pieces, piece_count, tag);
}

bool __wrap_lane_open(struct lane *lane, struct slice extra, const struct cipher_piece *pieces, unsigned piece_count,
                      const uint8_t tag[CIPHER_TAG_BYTES])
{
    if (planted == PLANT_COUNTER_REUSED)
        lane->number = 0;
    const bool is_lead = lane->number == 0;
    const bool is_genuine = __real_lane_open(lane, extra, pieces, piece_count, tag);
    lane->number += planted == PLANT_PARSED_BEFORE_TAG && !is_genuine;
    return is_genuine || (planted == PLANT_PARSED_BEFORE_TAG && is_lead);
}

/* ---------------------------------------------------------------- helpers */

static uint8_t zeroes[FRAME_BYTES_MAX + 1];
static const uint8_t TEXT[] = "the header, and after it the payloads";
static struct packet packet;

/* A header of 10 bytes, and payloads of 5, 0 and 20. */
static struct slice seal_sample(struct lane *lane, unsigned payload_count)
{
    packet = (struct packet){.header = slice_borrow(TEXT, 10),
                             .payload_count = payload_count,
                             .payloads = {slice_borrow(TEXT + 10, 5), {0}, slice_borrow(TEXT + 15, 20)}};
    return sealed_write(lane, &packet);
}

struct heard {
    unsigned packet_count;
    enum sealed_news last;
    size_t used_bytes;
};

/* Read samples in cuts of this size, until the bytes end or are refused. */
static struct heard hear(const uint8_t *at, size_t bytes, size_t cut_bytes)
{
    static struct sealed_reader reader;
    struct lane lane = lane_of(1);
    struct heard heard = {0};
    sealed_reader_init(&reader);
    while (heard.used_bytes < bytes && heard.last < SEALED_FORGED) {
        const uint8_t *from = at + heard.used_bytes;
        const size_t left_bytes = bytes - heard.used_bytes;
        heard.last =
            sealed_read(&reader, &lane, &from, from + (cut_bytes < left_bytes ? cut_bytes : left_bytes), &packet);
        heard.used_bytes = (size_t)(from - at);
        if (heard.last != SEALED_PACKET)
            continue;
        assert_true(slice_equal(packet.header, slice_borrow(TEXT, 10)));
        assert_true(packet.payload_count < 3 || slice_equal(packet.payloads[2], slice_borrow(TEXT + 15, 20)));
        heard.packet_count++;
        packet_fini(&packet);
    }
    sealed_reader_fini(&reader);
    lane_fini(&lane);
    return heard;
}

/* Seal samples with 3, 0, 1 and 2 payloads, and join those at the positions in `order`. Returns their size. */
static size_t join(const char *order, uint8_t *to)
{
    struct lane lane = lane_of(1);
    struct slice sealed[4];
    size_t bytes = 0;
    for (unsigned i = 0; i < 4; i++)
        sealed[i] = seal_sample(&lane, (i + 3) % 4);
    for (; *order; order++) {
        memcpy(to + bytes, sealed[*order - '0'].at, sealed[*order - '0'].bytes);
        bytes += sealed[*order - '0'].bytes;
    }
    for (unsigned i = 0; i < 4; i++)
        slice_unref(&sealed[i]);
    lane_fini(&lane);
    return bytes;
}

/* ---------------------------------------------------------------- tests */

static void packets_arrive_however_they_are_cut(void **)
{
    uint8_t wire[1024];
    const size_t bytes = join("0123", wire);
    assert_null(memmem(wire, bytes, "head", 4));
    assert_null(memmem(wire, bytes, "payl", 4));
    for (size_t cut_bytes = 1; cut_bytes <= bytes; cut_bytes++)
        assert_int_equal(hear(wire, bytes, cut_bytes).packet_count, 4);
}

/* A forged lead must be refused before the next byte is read. */
static bool is_every_flip_refused(void)
{
    uint8_t wire[1024];
    const size_t bytes = join("0", wire);
    for (size_t bit = 0; bit < 8 * bytes; bit++) {
        wire[bit / 8] ^= (uint8_t)(1 << bit % 8);
        const struct heard heard = hear(wire, bytes, bytes);
        wire[bit / 8] ^= (uint8_t)(1 << bit % 8);
        if (heard.last != SEALED_FORGED || heard.packet_count > 0 ||
            (bit / 8 < SEALED_LEAD_BYTES && heard.used_bytes > SEALED_LEAD_BYTES))
            return false;
    }
    return true;
}

static bool is_every_other_order_refused(void)
{
    static const char *const orders[] = {"00", "02", "011", "010", "0132"};
    static const unsigned genuine_counts[] = {1, 1, 2, 2, 2};
    for (unsigned i = 0; i < sizeof orders / sizeof orders[0]; i++) {
        uint8_t wire[1024];
        const struct heard heard = hear(wire, join(orders[i], wire), sizeof wire);
        if (heard.last != SEALED_FORGED || heard.packet_count != genuine_counts[i])
            return false;
    }
    return true;
}

static void every_flipped_bit_is_refused(void **)
{
    assert_true(is_every_flip_refused());
}

static void a_replayed_dropped_or_swapped_packet_is_refused(void **)
{
    assert_true(is_every_other_order_refused());
}

static void the_planted_bugs_are_found(void **)
{
    planted = PLANT_COUNTER_REUSED;
    const bool is_counter_missed = is_every_other_order_refused();
    planted = PLANT_PARSED_BEFORE_TAG;
    const bool is_parsing_missed = is_every_flip_refused();
    planted = PLANT_NONE;
    assert_false(is_counter_missed);
    assert_false(is_parsing_missed);
}

static enum sealed_news pass(size_t header_bytes, unsigned payload_count, size_t payload_bytes, struct slice place)
{
    static struct sealed_reader reader;
    struct lanes lanes = {lane_of(1), lane_of(1)};
    packet = (struct packet){.header = slice_borrow(zeroes, header_bytes), .payload_count = payload_count};
    for (unsigned i = 0; i < payload_count; i++)
        packet.payloads[i] = slice_borrow(zeroes, payload_bytes);
    struct slice sealed = sealed_write(&lanes.out, &packet);
    const uint8_t *at = sealed.at;
    sealed_reader_init(&reader);
    sealed_reader_offer(&reader, slice_ref(place));
    const enum sealed_news news = sealed_read(&reader, &lanes.in, &at, at + sealed.bytes, &packet);
    sealed_reader_fini(&reader);
    slice_unref(&sealed);
    lanes_fini(&lanes);
    return news;
}

static void the_limits_of_a_packet_hold_for_a_listed_peer_too(void **)
{
    const struct slice nowhere = {0};
    assert_int_equal(pass(PACKET_HEADER_BYTES_MAX + 1, 0, 0, nowhere), SEALED_BROKEN);
    assert_int_equal(pass(1, 1, FRAME_BYTES_MAX + 1, nowhere), SEALED_BROKEN);
    assert_int_equal(pass(1, 5, PACKET_PAYLOAD_BYTES_MAX / 5 + 1, nowhere), SEALED_BROKEN);
    assert_int_equal(pass(PACKET_HEADER_BYTES_MAX, PACKET_MESSAGE_COUNT_MAX, 3, nowhere), SEALED_PACKET);
    packet_fini(&packet);
}

static void the_first_payload_is_opened_in_the_offered_place_if_it_fits(void **)
{
    struct slice place = slice_of(buffer_create(200), 100, 100);
    for (size_t bytes = 100; bytes <= 101; bytes++) {
        assert_int_equal(pass(1, 2, bytes, place), SEALED_PACKET);
        assert_int_equal(packet.payloads[0].at == place.at, bytes == 100);
        assert_ptr_not_equal(packet.payloads[1].owner, place.owner);
        assert_true(slice_equal(packet.payloads[0], slice_borrow(zeroes, bytes)));
        packet_fini(&packet);
    }
    slice_unref(&place);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(packets_arrive_however_they_are_cut),
        cmocka_unit_test(every_flipped_bit_is_refused),
        cmocka_unit_test(a_replayed_dropped_or_swapped_packet_is_refused),
        cmocka_unit_test(the_planted_bugs_are_found),
        cmocka_unit_test(the_limits_of_a_packet_hold_for_a_listed_peer_too),
        cmocka_unit_test(the_first_payload_is_opened_in_the_offered_place_if_it_fits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
