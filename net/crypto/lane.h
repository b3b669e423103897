/*
 * One direction of an encrypted connection: a key, and the number of the next message, which is its nonce. The number
 * is never sent, so a message that is replayed, dropped or reordered does not open. This is the CipherState of Noise.
 */
#ifndef NET_CRYPTO_LANE_H
#define NET_CRYPTO_LANE_H

#include "net/crypto/cipher.h"

/* Both ends derive the next key after this much, far below the limits of AES-GCM. A message counts as 256 B more. */
#define LANE_KEY_BYTES_MAX (UINT64_C(16) << 30)

struct lane {
    struct cipher *cipher; /* NULL: no key yet */
    uint64_t number;
    uint64_t used_bytes; /* under the present key */
};

/** Begin again at number 0 with this key; a new lane is zeroed. False: no memory. */
bool lane_set_key(struct lane *lane, const uint8_t key[CIPHER_KEY_BYTES]) MUST_USE;
void lane_fini(struct lane *lane);

/** The next message. `extra` is authenticated with it. */
void lane_seal(struct lane *lane, struct slice extra, const struct cipher_piece *pieces, unsigned piece_count,
               uint8_t tag[CIPHER_TAG_BYTES]);
/** False: the message is forged, and the connection must end. */
bool lane_open(struct lane *lane, struct slice extra, const struct cipher_piece *pieces, unsigned piece_count,
               const uint8_t tag[CIPHER_TAG_BYTES]) MUST_USE;

/** Both directions of a connection. */
struct lanes {
    struct lane out;
    struct lane in;
};
void lanes_fini(struct lanes *lanes);

#endif
