#include "net/crypto/noise.h"

#include "core/base/check.h"

#include <sodium/crypto_auth_hmacsha256.h>
#include <sodium/crypto_hash_sha256.h>
#include <sodium/crypto_scalarmult_curve25519.h>
#include <sodium/utils.h>
#include <string.h>

enum { HASH_BYTES = crypto_hash_sha256_BYTES };

/* ---------------------------------------------------------------- the symmetric state */

static void mix_hash(struct noise *noise, const uint8_t *at, size_t bytes)
{
    crypto_hash_sha256_state state;
    crypto_hash_sha256_init(&state);
    crypto_hash_sha256_update(&state, noise->hash, HASH_BYTES);
    crypto_hash_sha256_update(&state, at, bytes);
    crypto_hash_sha256_final(&state, noise->hash);
}

/* HKDF (RFC 5869) with two outputs. */
static void derive(const uint8_t chain[HASH_BYTES], const uint8_t *input, size_t input_bytes,
                   uint8_t outputs[2][HASH_BYTES])
{
    uint8_t key[HASH_BYTES];
    uint8_t text[HASH_BYTES + 1] = {1};
    crypto_auth_hmacsha256(key, input, input_bytes, chain);
    crypto_auth_hmacsha256(outputs[0], text, 1, key);
    memcpy(text, outputs[0], HASH_BYTES);
    text[HASH_BYTES] = 2;
    crypto_auth_hmacsha256(outputs[1], text, sizeof text, key);
    sodium_memzero(key, sizeof key);
    sodium_memzero(text, sizeof text);
}

static bool mix_exchange(struct noise *noise, const uint8_t secret[NOISE_KEY_BYTES],
                         const uint8_t public[NOISE_KEY_BYTES])
{
    uint8_t shared[NOISE_KEY_BYTES];
    uint8_t outputs[2][HASH_BYTES];
    if (crypto_scalarmult_curve25519(shared, secret, public) != 0)
        return false;
    derive(noise->chain, shared, sizeof shared, outputs);
    memcpy(noise->chain, outputs[0], HASH_BYTES);
    const bool has_key = lane_set_key(&noise->lane, outputs[1]);
    sodium_memzero(shared, sizeof shared);
    sodium_memzero(outputs, sizeof outputs);
    return has_key;
}

/* ---------------------------------------------------------------- the fields of a message; each advances `*at` */

static void write_ephemeral(struct noise *noise, uint8_t **at)
{
    CHECK(crypto_scalarmult_curve25519_base(*at, noise->ephemeral) == 0);
    mix_hash(noise, *at, NOISE_KEY_BYTES);
    *at += NOISE_KEY_BYTES;
}

static void read_ephemeral(struct noise *noise, const uint8_t **at)
{
    memcpy(noise->remote_ephemeral, *at, NOISE_KEY_BYTES);
    mix_hash(noise, *at, NOISE_KEY_BYTES);
    *at += NOISE_KEY_BYTES;
}

static void write_sealed(struct noise *noise, uint8_t **at, const uint8_t *from, size_t bytes)
{
    const struct cipher_piece piece = {from, *at, bytes};
    lane_seal(&noise->lane, slice_borrow(noise->hash, HASH_BYTES), &piece, bytes > 0, *at + bytes);
    mix_hash(noise, *at, bytes + CIPHER_TAG_BYTES);
    *at += bytes + CIPHER_TAG_BYTES;
}

static bool read_sealed(struct noise *noise, const uint8_t **at, uint8_t *to, size_t bytes)
{
    const struct cipher_piece piece = {*at, to, bytes};
    if (!lane_open(&noise->lane, slice_borrow(noise->hash, HASH_BYTES), &piece, bytes > 0, *at + bytes))
        return false;
    mix_hash(noise, *at, bytes + CIPHER_TAG_BYTES);
    *at += bytes + CIPHER_TAG_BYTES;
    return true;
}

/* ---------------------------------------------------------------- the pattern XX */

void noise_init(struct noise *noise, const struct key_pair *own, const uint8_t random[NOISE_KEY_BYTES],
                struct slice prologue)
{
    *noise = (struct noise){.own = *own, .hash = "Noise_XX_25519_AESGCM_SHA256"};
    memcpy(noise->chain, noise->hash, HASH_BYTES);
    memcpy(noise->ephemeral, random, NOISE_KEY_BYTES);
    mix_hash(noise, prologue.at, prologue.bytes);
}

void noise_fini(struct noise *noise)
{
    lane_fini(&noise->lane);
    sodium_memzero(noise, sizeof *noise);
}

void noise_write_first(struct noise *noise, uint8_t message[NOISE_FIRST_BYTES])
{
    write_ephemeral(noise, &message);
    mix_hash(noise, message, 0); /* the empty payload */
}

void noise_read_first(struct noise *noise, const uint8_t message[NOISE_FIRST_BYTES])
{
    read_ephemeral(noise, &message);
    mix_hash(noise, message, 0);
}

bool noise_write_second(struct noise *noise, const uint8_t payload[NOISE_PAYLOAD_BYTES],
                        uint8_t message[NOISE_SECOND_BYTES])
{
    write_ephemeral(noise, &message);
    if (!mix_exchange(noise, noise->ephemeral, noise->remote_ephemeral))
        return false;
    write_sealed(noise, &message, noise->own.public.bytes, NOISE_KEY_BYTES);
    if (!mix_exchange(noise, noise->own.secret, noise->remote_ephemeral))
        return false;
    write_sealed(noise, &message, payload, NOISE_PAYLOAD_BYTES);
    return true;
}

bool noise_read_second(struct noise *noise, const uint8_t message[NOISE_SECOND_BYTES],
                       uint8_t payload[NOISE_PAYLOAD_BYTES])
{
    read_ephemeral(noise, &message);
    return mix_exchange(noise, noise->ephemeral, noise->remote_ephemeral) &&
           read_sealed(noise, &message, noise->remote.bytes, NOISE_KEY_BYTES) &&
           mix_exchange(noise, noise->ephemeral, noise->remote.bytes) &&
           read_sealed(noise, &message, payload, NOISE_PAYLOAD_BYTES);
}

bool noise_write_third(struct noise *noise, uint8_t message[NOISE_THIRD_BYTES])
{
    write_sealed(noise, &message, noise->own.public.bytes, NOISE_KEY_BYTES);
    if (!mix_exchange(noise, noise->own.secret, noise->remote_ephemeral))
        return false;
    write_sealed(noise, &message, NULL, 0);
    return true;
}

bool noise_read_third(struct noise *noise, const uint8_t message[NOISE_THIRD_BYTES])
{
    return read_sealed(noise, &message, noise->remote.bytes, NOISE_KEY_BYTES) &&
           mix_exchange(noise, noise->ephemeral, noise->remote.bytes) && read_sealed(noise, &message, NULL, 0);
}

bool noise_split(const struct noise *noise, struct lane *to_host, struct lane *to_client)
{
    uint8_t keys[2][HASH_BYTES];
    derive(noise->chain, noise->chain, 0, keys);
    const bool has_keys = lane_set_key(to_host, keys[0]) && lane_set_key(to_client, keys[1]);
    sodium_memzero(keys, sizeof keys);
    return has_keys;
}
