/*
 * The line: the flow control and liveness fields of a connection. Every packet of protocol version 2 has them between
 * the greeting and the messages:
 *
 *     [id, given, taken, ping, done, want, grant, room, whole, paced, more, bulk]
 *
 * Most fields are usually zero, and then take one byte. net/link/link.h explains how they are used.
 */
#ifndef NET_WIRE_LINE_H
#define NET_WIRE_LINE_H

#include "net/wire/field.h"

/** Positions count the bytes of all pieces, and of all paced payloads, that one end has sent on this connection. */
struct packet_line {
    uint64_t id;    /* the connection's id, chosen by the host and echoed by the client; 0: unknown */
    uint64_t given; /* position up to which the sender has sent, including this packet */
    uint64_t taken; /* position up to which the other end's pieces have arrived, or were lost */
    uint64_t ping;  /* client: a number for the host to echo; 0: none */
    uint64_t done;  /* host: everything sent before this ping has been handled */
    uint64_t want;  /* client: asks for room up to this position; 0: no request */
    uint64_t grant; /* host: large messages may be sent up to this position */
    uint64_t room;  /* host: payloads up to this size may be sent without asking */
    uint64_t whole; /* total size of the payload whose first piece is in this packet; 0: none */
    uint64_t paced; /* 1 + the bytes of unsplit payloads in this packet that `given` counts; 0: an older release */
    /* The last two are left out at the end if they are false. */
    bool more; /* this piece needs no acknowledgement */
    bool bulk; /* client: it has no small operations, and takes larger pieces. A host since 0.4.0 echoes that */
};

/** The largest size of an encoded line. */
enum { LINE_ENCODED_BYTES_MAX = 1 + 10 * 9 + 2 };

void line_put(struct bytes_writer *writer, const struct packet_line *line);
void line_get(struct field_reader *reader, struct packet_line *line);

#endif
