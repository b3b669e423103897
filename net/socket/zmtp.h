/*
 * ZeroMQ's wire protocol [ZMTP 3.0, rfc.zeromq.org/spec/23], which open connections speak: a greeting, then frames. It
 * turns bytes into packets, validates all input, and uses no socket.
 *
 * Clients use this instead of ZeroMQ. ZeroMQ would add two threads to the application and several descriptors per host,
 * abort when either runs out, and pass every message between threads.
 */
#ifndef NET_SOCKET_ZMTP_H
#define NET_SOCKET_ZMTP_H

#include "net/wire/packet.h"

enum { ZMTP_GREETING_BYTES = 64, ZMTP_HELLO_BYTES = 107, ZMTP_HEAD_BYTES_MAX = 9 };
/* The greeting begins with a signature, and one byte for the version. */
enum { ZMTP_SIGNATURE_BYTES = 10, ZMTP_VERSION = 3 };

bool zmtp_is_signature(const uint8_t at[ZMTP_SIGNATURE_BYTES]);
bool zmtp_is_greeting(const uint8_t at[ZMTP_GREETING_BYTES]);

/** Write a client's handshake, which precedes the first packet. */
void zmtp_print_hello(uint8_t at[ZMTP_HELLO_BYTES]);
/** Write the rest of a host's handshake, after its signature and version; returns the size. */
size_t zmtp_print_welcome(uint8_t at[ZMTP_HELLO_BYTES]);
/** The same for a host that refuses open connections. */
size_t zmtp_print_refusal(uint8_t at[ZMTP_HELLO_BYTES]);

/** Write the frame header for one part of a packet; returns its size. */
size_t zmtp_print_head(uint8_t at[ZMTP_HEAD_BYTES_MAX], size_t part_bytes, bool has_more);
/** Write the beginning of the answer to a ping. The text of the ping has to be sent after it. */
size_t zmtp_print_pong(uint8_t at[ZMTP_HEAD_BYTES_MAX], size_t text_bytes);

/** Its fields are private. */
struct zmtp_reader {
    int stage;
    uint8_t head[ZMTP_GREETING_BYTES]; /* the greeting, or the header of the next frame */
    size_t head_bytes;
    bool is_in_body;
    struct slice place;  /* counted: where the next packet's first payload may go */
    struct buffer *body; /* NULL: it is empty */
    size_t body_at;      /* in that buffer */
    size_t body_bytes;
    size_t come_bytes;
    bool has_begun; /* the packet has a header */
    size_t payload_bytes;
    struct packet packet;
};

void zmtp_reader_init(struct zmtp_reader *reader);
void zmtp_reader_fini(struct zmtp_reader *reader);

enum zmtp_news {
    ZMTP_NOTHING, /* all bytes are used, and more are needed */
    ZMTP_READY,   /* the other end takes packets from now on */
    ZMTP_REFUSED, /* the host takes no open connections: close this one */
    ZMTP_PACKET,  /* `*packet` is the caller's, for packet_fini() */
    ZMTP_PING,    /* `*text` is to be sent back (zmtp_print_pong); counted */
    ZMTP_BROKEN,  /* not a host, malformed data, or out of memory: close the connection */
};

/** Parse from `*at` to `end`, advancing `*at`, until there is something to report. */
enum zmtp_news zmtp_read(struct zmtp_reader *reader, const uint8_t **at, const uint8_t *end, struct packet *packet,
                         struct slice *text);

/**
 * Receive the next packet's first payload into `place`, if it fits; takes the reference. Other payloads are allocated.
 */
void zmtp_reader_offer(struct zmtp_reader *reader, struct slice place);

/** The destination of the rest of the current frame, for reading into it directly; none if `*bytes` is 0. */
uint8_t *zmtp_reader_room(const struct zmtp_reader *reader, size_t *bytes);
/** Report that `bytes` were read into that destination. Then call zmtp_read() for the result. */
void zmtp_reader_fill(struct zmtp_reader *reader, size_t bytes);

#endif
