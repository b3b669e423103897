#include "client/lib/envelope.h"

#include "core/bytes.h"
#include "core/check.h"
#include "core/limits.h"

#include <sodium/crypto_generichash.h>
#include <sodium/utils.h>
#include <string.h>

_Static_assert(sizeof(struct envelope_header) == ENVELOPE_HEADER_BYTES, "the header is stored as it is");

static const char marker[] = "aregenc\1";
static const uint8_t no_log_mark[] = {'d', 'a', 't', 'a'};

/* The key is used for one message, so the nonce stays zero. */
static void derive_key(const struct envelope_context *context, const struct envelope_header *header)
{
    uint8_t key[CIPHER_KEY_BYTES];
    uint8_t input[offsetof(struct envelope_header, tag) + POOL_NAME_BYTES_MAX];
    struct bytes_writer writer = bytes_writer_on(input, sizeof input);
    bytes_put_raw(&writer, header, offsetof(struct envelope_header, tag));
    bytes_put_raw(&writer, context->pool.at, context->pool.bytes);
    CHECK(!writer.failed && crypto_generichash(key, sizeof key, input, writer.used_bytes, context->key->secret,
                                               sizeof context->key->secret) == 0);
    cipher_set_key(context->cipher, key);
    sodium_memzero(key, sizeof key);
}

void envelope_seal(const struct envelope_context *context, const uint8_t salt[ENVELOPE_SALT_BYTES], struct slice plain,
                   uint8_t *to)
{
    struct envelope_header header;
    memcpy(header.marker, marker, sizeof header.marker);
    memcpy(header.key_id, context->key->id, sizeof header.key_id);
    memcpy(header.salt, salt, sizeof header.salt);
    derive_key(context, &header);
    const struct cipher_piece piece = {plain.at, to + sizeof header, plain.bytes};
    const struct cipher_message message = {.extra = context->register_key, .pieces = &piece, .piece_count = 1};
    cipher_seal(context->cipher, &message, header.tag);
    memcpy(to, &header, sizeof header);
}

void envelope_mark_no_log(uint8_t salt[ENVELOPE_SALT_BYTES])
{
    memcpy(salt, no_log_mark, sizeof no_log_mark);
}

bool envelope_may_be_log(const struct envelope *envelope)
{
    return memcmp(envelope->header.salt, no_log_mark, sizeof no_log_mark) != 0;
}

bool envelope_parse(const struct slice *pieces, unsigned piece_count, struct envelope *envelope)
{
    CHECK(piece_count <= AREG_PIECES_MAX);
    size_t header_bytes = 0;
    envelope->piece_count = 0;
    for (unsigned i = 0; i < piece_count; i++) {
        const size_t missing_bytes = ENVELOPE_HEADER_BYTES - header_bytes;
        const size_t taken_bytes = pieces[i].bytes < missing_bytes ? pieces[i].bytes : missing_bytes;
        if (taken_bytes > 0)
            memcpy((uint8_t *)&envelope->header + header_bytes, pieces[i].at, taken_bytes);
        header_bytes += taken_bytes;
        if (pieces[i].bytes > taken_bytes)
            envelope->pieces[envelope->piece_count++] =
                slice_borrow(pieces[i].at + taken_bytes, pieces[i].bytes - taken_bytes);
    }
    return header_bytes == ENVELOPE_HEADER_BYTES &&
           memcmp(envelope->header.marker, marker, sizeof envelope->header.marker) == 0;
}

bool envelope_open(const struct envelope_context *context, const struct envelope *envelope, uint8_t *to)
{
    struct cipher_piece pieces[AREG_PIECES_MAX];
    for (unsigned i = 0; i < envelope->piece_count; i++) {
        pieces[i] = (struct cipher_piece){envelope->pieces[i].at, to, envelope->pieces[i].bytes};
        to += pieces[i].bytes;
    }
    derive_key(context, &envelope->header);
    const struct cipher_message message = {
        .extra = context->register_key, .pieces = pieces, .piece_count = envelope->piece_count};
    return cipher_open(context->cipher, &message, envelope->header.tag);
}
