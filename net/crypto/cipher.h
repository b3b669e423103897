/*
 * AES-256-GCM, by libipsec-mb where it is installed, else by OpenSSL. Both produce the same bytes.
 *
 * The library is loaded at its first use, so programs without keys need neither. AREG_CIPHER=openssl or
 * AREG_CIPHER=ipsec-mb in the environment chooses one.
 */
#ifndef NET_CRYPTO_CIPHER_H
#define NET_CRYPTO_CIPHER_H

#include "core/base/buffer.h"
#include "core/base/error.h"

enum { CIPHER_KEY_BYTES = 32, CIPHER_NONCE_BYTES = 12, CIPHER_TAG_BYTES = 16, CIPHER_WHY_BYTES = 256 };

/** Load the library, unless that is done. Any thread. AREG_EIO, AREG_EINVAL (AREG_CIPHER), AREG_ENOMEM. */
enum areg_error cipher_load(char why[CIPHER_WHY_BYTES]) MUST_USE;
/** "ipsec-mb" or "openssl". This function and the following ones need a successful cipher_load(). */
const char *cipher_library(void);

/** A key, ready for use by one thread at a time. */
struct cipher;

/** NULL if out of memory. */
struct cipher *cipher_create(const uint8_t key[CIPHER_KEY_BYTES]);
void cipher_set_key(struct cipher *cipher, const uint8_t key[CIPHER_KEY_BYTES]);
/** Wipes the key. NULL is allowed. */
void cipher_destroy(struct cipher *cipher);

/** One part of a message; it may be empty. `to` is equal to `from`, or does not overlap it. */
struct cipher_piece {
    const uint8_t *from;
    uint8_t *to;
    size_t bytes;
};

struct cipher_message {
    uint8_t nonce[CIPHER_NONCE_BYTES]; /* never the same for two messages under one key */
    struct slice extra;                /* authenticated, but not encrypted */
    const struct cipher_piece *pieces;
    unsigned piece_count;
};

void cipher_seal(struct cipher *cipher, const struct cipher_message *message, uint8_t tag[CIPHER_TAG_BYTES]);
/** False: the tag is wrong, and the bytes at `to` must not be used. */
bool cipher_open(struct cipher *cipher, const struct cipher_message *message,
                 const uint8_t tag[CIPHER_TAG_BYTES]) MUST_USE;

#endif
