/*
 * Replies as fields:
 *
 *     [kind, op, phase, status, next's status, next's descriptor or nil, payload bytes or nil, body ...]
 *
 * The body's fields are those of the kind if the status is OK, and else those of the status; reply.c has their tables.
 * A kind whose payload is no fragment also has the payload's checksum (net/wire/seal.h), even without a payload.
 *
 * One function says what a valid reply is, for both directions, as for requests.
 */
#ifndef NET_WIRE_REPLY_H
#define NET_WIRE_REPLY_H

#include "core/message.h"
#include "net/wire/field.h"

/** The payload's checksum, as given in the header. */
struct payload_seal {
    bool is_there; /* false: the payload is a fragment, or this kind of reply has none */
    uint64_t sum;  /* the expected result of seal_of() */
};

/** The reply must be one that reply_get() accepts. Its payload is read, unless it is a fragment. */
void reply_put(struct bytes_writer *writer, const struct reply *reply);
/**
 * Read one reply; errors are kept in the reader. Slices are borrowed from the reader's bytes. Only the payload's size
 * is set: the caller finds its frame, and checks it against `*payload_seal`.
 */
void reply_get(struct field_reader *reader, struct reply *reply, struct payload_seal *payload_seal);

#endif
