/*
 * Encrypts a value into its stored form (core/register/envelope.h), and decrypts it.
 */
#ifndef CLIENT_LIB_ENVELOPE_H
#define CLIENT_LIB_ENVELOPE_H

#include "client/lib/value_keys.h"
#include "core/register/envelope.h"
#include "net/crypto/cipher.h"

/** What belongs to one value, besides its bytes. */
struct envelope_context {
    struct cipher *cipher; /* its key is replaced */
    const struct value_key *key;
    struct slice register_key;
    struct slice pool; /* its name; empty for the pools of the cluster file */
};

/** Write ENVELOPE_HEADER_BYTES + `plain.bytes` bytes to `to`. `salt` is random. */
void envelope_seal(const struct envelope_context *context, const uint8_t salt[ENVELOPE_SALT_BYTES], struct slice plain,
                   uint8_t *to);
/** Write the plaintext to `to`. False: the value is forged or belongs to another register; do not use `to`. */
bool envelope_open(const struct envelope_context *context, const struct envelope *envelope, uint8_t *to) MUST_USE;

#endif
