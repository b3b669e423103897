/*
 * Fixed keys, for tests.
 */
#ifndef TESTS_UNIT_NET_CRYPTO_PAIRS_H
#define TESTS_UNIT_NET_CRYPTO_PAIRS_H

#include "core/base/check.h"
#include "net/crypto/key_file.h"
#include "net/crypto/lane.h"

#include <sodium/crypto_scalarmult_curve25519.h>
#include <string.h>

/** The pair whose secret consists of this byte. Also loads the cipher. */
static inline struct key_pair pair_of(uint8_t byte)
{
    char why[CIPHER_WHY_BYTES];
    struct key_pair pair = {.name = "test"};
    memset(pair.secret, byte, sizeof pair.secret);
    CHECK(cipher_load(why) == AREG_OK);
    CHECK(crypto_scalarmult_curve25519_base(pair.public.bytes, pair.secret) == 0);
    return pair;
}

/** A lane whose key consists of this byte. */
static inline struct lane lane_of(uint8_t byte)
{
    char why[CIPHER_WHY_BYTES];
    uint8_t key[CIPHER_KEY_BYTES];
    struct lane lane = {0};
    memset(key, byte, sizeof key);
    CHECK(cipher_load(why) == AREG_OK && lane_set_key(&lane, key));
    return lane;
}

#endif
