/*
 * The key exchange Noise_XX_25519_AESGCM_SHA256 (Perrin: "The Noise Protocol Framework", revision 34), on libsodium's
 * primitives. Each end proves its key, and both get fresh keys for the connection:
 *
 *     first   client to host   e
 *     second  host to client   e, ee, s, es, and a payload
 *     third   client to host   s, se
 *
 * The client sees the host's key before it shows its own. Call the functions in this order, and none after a failure.
 * They return false if a message is forged, a key is weak, or memory is short.
 */
#ifndef NET_CRYPTO_NOISE_H
#define NET_CRYPTO_NOISE_H

#include "net/crypto/key_file.h"
#include "net/crypto/lane.h"

enum {
    NOISE_KEY_BYTES = 32,
    NOISE_PAYLOAD_BYTES = 32,
    NOISE_FIRST_BYTES = NOISE_KEY_BYTES,
    NOISE_SECOND_BYTES = 2 * NOISE_KEY_BYTES + NOISE_PAYLOAD_BYTES + 2 * CIPHER_TAG_BYTES,
    NOISE_THIRD_BYTES = NOISE_KEY_BYTES + 2 * CIPHER_TAG_BYTES,
};

/** Only `remote` is public. */
struct noise {
    struct public_key remote; /* proved, once the other end's last message has been read */
    struct key_pair own;
    uint8_t ephemeral[NOISE_KEY_BYTES];
    uint8_t remote_ephemeral[NOISE_KEY_BYTES];
    uint8_t chain[32];
    uint8_t hash[32];
    struct lane lane;
};

/** `random` is secret, and used only once. Both ends must give the same `prologue`. */
void noise_init(struct noise *noise, const struct key_pair *own, const uint8_t random[NOISE_KEY_BYTES],
                struct slice prologue);
/** Wipes all secrets. */
void noise_fini(struct noise *noise);

void noise_write_first(struct noise *noise, uint8_t message[NOISE_FIRST_BYTES]);
void noise_read_first(struct noise *noise, const uint8_t message[NOISE_FIRST_BYTES]);
bool noise_write_second(struct noise *noise, const uint8_t payload[NOISE_PAYLOAD_BYTES],
                        uint8_t message[NOISE_SECOND_BYTES]) MUST_USE;
bool noise_read_second(struct noise *noise, const uint8_t message[NOISE_SECOND_BYTES],
                       uint8_t payload[NOISE_PAYLOAD_BYTES]) MUST_USE;
bool noise_write_third(struct noise *noise, uint8_t message[NOISE_THIRD_BYTES]) MUST_USE;
bool noise_read_third(struct noise *noise, const uint8_t message[NOISE_THIRD_BYTES]) MUST_USE;
/** Give both directions their keys. */
bool noise_split(const struct noise *noise, struct lane *to_host, struct lane *to_client) MUST_USE;

#endif
