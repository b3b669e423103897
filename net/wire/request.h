/*
 * Requests as fields:
 *
 *     [kind, op, phase, shard, config id, key, descriptor or nil, payload bytes or nil, body ...]
 *
 * The body's fields are those of the kind, in the table of request.c. A kind of a later release must have the same
 * head; its body is skipped, so that the host can answer UNSUPPORTED and read on.
 *
 * One function says what a valid request is, for both directions: an invalid one that we send is a bug (CHECK), one
 * that we receive is refused. Of descriptors it checks only the size, and whether the kind has one; their content is
 * validated by config_decode(), when they are used.
 */
#ifndef NET_WIRE_REQUEST_H
#define NET_WIRE_REQUEST_H

#include "core/message.h"
#include "net/wire/field.h"

/** The request must be one that request_get() accepts. */
void request_put(struct bytes_writer *writer, const struct request *request);
/**
 * Read one request; errors are kept in the reader. Slices are borrowed from the reader's bytes. Only the payload's size
 * is set: the caller finds its frame.
 */
void request_get(struct field_reader *reader, struct request *request);

#endif
