/*
 * Every byte that is read before a peer is authenticated: the handshake at either end, and sealed packets before their
 * tags are checked. The first byte chooses the reader, and whether the rest is heard as it is or laid over a genuine
 * conversation by exclusive or. The second tells how the bytes are cut.
 *
 * The linker replaces X25519, which would take nearly all the time. handshakes.c tries the real one on a running host.
 */
#include "net/crypto/sealed.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/net/socket/talk.h"

#include <sodium/utils.h>

typeof(crypto_scalarmult_curve25519) __wrap_crypto_scalarmult_curve25519;
typeof(crypto_scalarmult_curve25519_base) __wrap_crypto_scalarmult_curve25519_base;

int __wrap_crypto_scalarmult_curve25519(unsigned char *shared, const unsigned char *secret, const unsigned char *public)
{
    for (unsigned i = 0; i < NOISE_KEY_BYTES; i++)
        shared[i] = secret[i] ^ public[i];
    return sodium_is_zero(public, NOISE_KEY_BYTES) ? -1 : 0;
}

int __wrap_crypto_scalarmult_curve25519_base(unsigned char *public, const unsigned char *secret)
{
    memcpy(public, secret, NOISE_KEY_BYTES);
    return 0;
}

enum { READER_SEALED = 2, READER_COUNT };

static struct talk talk;
static struct said sealed;
static struct lane lane;
static struct packet packet;

static void record(void)
{
    talk_record(&talk);
    lane = lane_of(1);
    packet = (struct packet){.header = slice_borrow("header", 6),
                             .payload_count = 2,
                             .payloads = {slice_borrow("a", 1), slice_borrow("bc", 2)}};
    struct slice bytes = sealed_write(&lane, &packet);
    memcpy(sealed.at, bytes.at, bytes.bytes);
    sealed.bytes = bytes.bytes;
    slice_unref(&bytes);
}

static bool is_packet(struct slice heard, size_t cut_bytes)
{
    static struct sealed_reader reader;
    enum sealed_news news = SEALED_NOTHING;
    lane.number = lane.used_bytes = 0;
    sealed_reader_init(&reader);
    for (const uint8_t *at = heard.at, *end = at + heard.bytes; news == SEALED_NOTHING && at < end;)
        news = sealed_read(&reader, &lane, &at, (size_t)(end - at) < cut_bytes ? end : at + cut_bytes, &packet);
    if (news == SEALED_PACKET)
        packet_fini(&packet);
    sealed_reader_fini(&reader);
    CHECK(news != SEALED_BROKEN); /* no forged size is ever judged */
    return news == SEALED_PACKET;
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    if (!sealed.bytes)
        record();
    if (bytes < 2)
        return 0;
    const unsigned reader = at[0] / 2 % READER_COUNT;
    const struct said *genuine = reader == READER_SEALED ? &sealed : &talk.said[!reader];
    struct said masked = *genuine;
    struct slice heard = slice_borrow(at + 2, bytes - 2);
    if (at[0] % 2) {
        for (size_t i = 0; i < heard.bytes && i < masked.bytes; i++)
            masked.at[i] ^= heard.at[i];
        heard = slice_borrow(masked.at, masked.bytes);
    }
    const size_t cut_bytes = 256u - at[1];
    const bool is_genuine = heard.bytes >= genuine->bytes && memcmp(heard.at, genuine->at, genuine->bytes) == 0;
    if (reader == READER_SEALED) {
        CHECK(is_packet(heard, cut_bytes) == is_genuine);
        return 0;
    }
    const enum handshake_news news = talk_repeat(&talk, reader, heard, cut_bytes, NULL);
    CHECK((news == HANDSHAKE_PROVED || news == HANDSHAKE_DONE) == is_genuine);
    return 0;
}
