/*
 * Packets on a sealed connection. A packet is two or three messages of its lane, each followed by its tag:
 *
 *     lead      the size of the header (4 bytes) and the number of payloads (2 bytes)
 *     head      the size of each payload (4 bytes), then the header
 *     payloads  all of them; left out if there is none
 *
 * Numbers are little-endian. Each size is authenticated before it is used, so forged bytes reserve no memory, and
 * cannot make the reader wait for bytes that never come.
 */
#ifndef NET_CRYPTO_SEALED_H
#define NET_CRYPTO_SEALED_H

#include "net/crypto/lane.h"
#include "net/wire/packet.h"

enum { SEALED_LEAD_BYTES = 6 + CIPHER_TAG_BYTES };

/** The bytes to send for a packet, counted. Empty if there is no memory; then the lane is unchanged. */
struct slice sealed_write(struct lane *lane, const struct packet *packet);

/** Its fields are private. */
struct sealed_reader {
    int stage;
    uint8_t *to; /* the rest of the present part */
    size_t left_bytes;
    uint8_t lead[SEALED_LEAD_BYTES];
    uint8_t tag[CIPHER_TAG_BYTES];
    struct buffer *head;
    unsigned payload_count;
    struct slice place; /* counted: where the next packet's first payload may go */
    struct packet packet;
};

/** The reader must not be moved afterwards. */
void sealed_reader_init(struct sealed_reader *reader);
void sealed_reader_fini(struct sealed_reader *reader);

enum sealed_news {
    SEALED_NOTHING, /* all bytes are used, and more are needed */
    SEALED_PACKET,  /* `*packet` is the caller's, for packet_fini() */
    SEALED_FORGED,  /* a wrong tag: close the connection */
    SEALED_BROKEN,  /* above the limits of a packet, or out of memory: close the connection */
};

/** Read from `*at` to `end`, advancing `*at`, until there is something to report. */
enum sealed_news sealed_read(struct sealed_reader *reader, struct lane *lane, const uint8_t **at, const uint8_t *end,
                             struct packet *packet);
/** Receive the next packet's first payload into `place`, if it fits; takes the reference. */
void sealed_reader_offer(struct sealed_reader *reader, struct slice place);
/** The destination of the next bytes, for reading into it directly. */
uint8_t *sealed_reader_room(const struct sealed_reader *reader, size_t *bytes);
/** Report that `bytes` were read into that destination. Then call sealed_read() for the result. */
void sealed_reader_fill(struct sealed_reader *reader, size_t bytes);

#endif
