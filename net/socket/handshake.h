/*
 * The first bytes of a connection to a host with a key, for both ends. It uses no socket.
 *
 *     host    10 bytes   ZeroMQ's signature, with "aregdoor" in its padding
 *     client   8 + 32    "aregseal", and the first message of net/crypto/noise.h
 *     host    128        the second, with the host's id as its payload
 *     client  64         the third
 *     host    18         the verdict, as the first message of its lane: a denial or 0, and the client's role
 *
 * The first 18 bytes are Noise's prologue. A client without a key answers the signature with ZeroMQ's greeting, and a
 * host without a key sends a signature without the word. All sizes are fixed, so a stranger chooses none.
 */
#ifndef NET_SOCKET_HANDSHAKE_H
#define NET_SOCKET_HANDSHAKE_H

#include "core/cluster/config.h"
#include "net/crypto/noise.h"
#include "net/socket/zmtp.h"

struct handshake {
    int stage;
    uint8_t in[NOISE_SECOND_BYTES];
    size_t come_bytes;
    size_t needed_bytes;
    uint8_t out[NOISE_SECOND_BYTES]; /* after each call, send `out_bytes` of these */
    size_t out_bytes;
    struct noise noise; /* `noise.remote`: the other end's key */
    struct lanes lanes; /* for the caller to take when it is done */
    struct host_id host;
    enum denial denial;
    enum role role;
};

enum handshake_news {
    HANDSHAKE_MORE,   /* more bytes are needed */
    HANDSHAKE_PROVED, /* the other end has proved its key: go on with one of the last two functions, or close */
    HANDSHAKE_DONE,   /* at a client: `denial` and `role` hold the verdict */
    HANDSHAKE_OPEN,   /* the other end has no key; `in` holds the `come_bytes` of its greeting that were read */
    HANDSHAKE_BROKEN, /* malformed or forged, or out of memory */
};

/** `random` is secret, and used only once. `host` is NULL at a client. */
void handshake_init(struct handshake *handshake, const struct key_pair *own, const uint8_t random[NOISE_KEY_BYTES],
                    const struct host_id *host);
void handshake_fini(struct handshake *handshake);

/** The destination of the next bytes. Read no more than `*bytes`: the rest belongs to the connection. */
uint8_t *handshake_room(struct handshake *handshake, size_t *bytes);
/** Report that `bytes` were read into that destination. */
enum handshake_news handshake_fill(struct handshake *handshake, size_t bytes);

/** The client trusts the host's key, and proves its own. False: a weak key, or out of memory. */
bool handshake_trust(struct handshake *handshake) MUST_USE;
/** The host gives its verdict, which ends the handshake. */
void handshake_answer(struct handshake *handshake, enum denial denial, enum role role);

#endif
