/*
 * The ring of keys with which clients encrypt values, and the file that holds it:
 *
 *     key = "64 hexadecimal digits";    # any number of these, the oldest first; the last one encrypts
 *     next = "64 hexadecimal digits";   # optional: the key that will encrypt after the next rotation
 *     plain = "read";                   # optional, while a cluster's values are migrated: "read" or "write"
 *
 * All keys decrypt. Because `next` is handed out one rotation early, a client that still has the previous file can read
 * what a client with the new file writes.
 */
#ifndef CLIENT_LIB_VALUE_KEYS_H
#define CLIENT_LIB_VALUE_KEYS_H

#include "net/crypto/secret_file.h"

enum { VALUE_KEY_COUNT_MAX = 256, VALUE_KEY_ID_BYTES = 4, VALUE_KEYS_WHY_BYTES = SECRET_FILE_WHY_BYTES };

struct value_key {
    uint8_t id[VALUE_KEY_ID_BYTES]; /* derived from the secret; unique in a ring */
    uint8_t secret[SECRET_BYTES];
};

/** What a client does about values that are not encrypted. */
enum plain_values {
    PLAIN_REFUSE,
    PLAIN_READ,  /* it returns them */
    PLAIN_WRITE, /* it returns them, and does not encrypt yet */
};

struct value_keys {
    enum plain_values plain;
    unsigned sealing_index;
    unsigned count; /* includes `next`, which is last */
    struct value_key keys[VALUE_KEY_COUNT_MAX];
};

/** Errors as for secret_file_read(). Wipe the keys after use. */
enum areg_error value_keys_read(const char *path, struct value_keys *keys, char why[VALUE_KEYS_WHY_BYTES]) MUST_USE;
void value_keys_wipe(struct value_keys *keys);
/** NULL: the ring has no such key. */
const struct value_key *value_keys_find(const struct value_keys *keys, const uint8_t id[VALUE_KEY_ID_BYTES]);

/**
 * Create the file, or rotate its keys atomically: `next` begins to encrypt, and a new `next` is added. No key is
 * removed. Errors as for secret_file_read(); AREG_EINVAL also if the ring is full.
 */
enum areg_error value_keys_add(const char *path, char why[VALUE_KEYS_WHY_BYTES]) MUST_USE;

#endif
