#include "client/lib/envelope.h"

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "core/limits.h"

#include <sodium/crypto_generichash.h>
#include <sodium/utils.h>
#include <string.h>

static_assert((int)ENVELOPE_KEY_ID_BYTES == VALUE_KEY_ID_BYTES && (int)ENVELOPE_TAG_BYTES == CIPHER_TAG_BYTES,
              "the header has room for both");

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
    memcpy(header.marker, ENVELOPE_MARKER, sizeof header.marker);
    memcpy(header.key_id, context->key->id, sizeof header.key_id);
    memcpy(header.salt, salt, sizeof header.salt);
    derive_key(context, &header);
    const struct cipher_piece piece = {plain.at, to + sizeof header, plain.bytes};
    const struct cipher_message message = {.extra = context->register_key, .pieces = &piece, .piece_count = 1};
    cipher_seal(context->cipher, &message, header.tag);
    memcpy(to, &header, sizeof header);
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
