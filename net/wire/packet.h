/*
 * Messages to bytes and back.
 *
 * A packet is what travels between two processes at once: one header frame, and one raw frame for every message in it
 * that has a payload. The header is a sequence of msgpack objects: first the greeting ["areg", version], then one
 * array for each message, whose fields stand at fixed positions. Unknown trailing fields are ignored, so that fields
 * can be added; anything else that is not as expected (type, range, length, depth, count, truncation, leftover
 * payload frames) is an error: the packet ends there, and the messages before it are valid.
 *
 * Every byte has a checksum. The last 8 bytes of the header, in every version of the protocol, are a checksum of
 * all bytes before them (net/wire/seal.h), compared before anything is read. A payload's checksum stands in its
 * message: that of a fragment in its entry, where the fragment's user checks it; all others are checked here.
 *
 * A packet holds requests or replies, never both.
 *
 * That is version 1 of the protocol. In version 2 the line (net/wire/line.h) follows the greeting, there may be no
 * message at all, and a large payload may come in pieces: net/link/ puts them together, and what it hands on reads like
 * version 1.
 */
#ifndef NET_WIRE_PACKET_H
#define NET_WIRE_PACKET_H

#include "core/base/error.h"
#include "core/message.h"
#include "net/wire/field.h"
#include "net/wire/line.h"

/* ---------------------------------------------------------------- writing */

/** A packet under construction. The header grows in memory of its own; payloads are referenced, not copied. */
struct packet_writer;

struct packet_writer *packet_writer_create(void); /* NULL if out of memory */
void packet_writer_destroy(struct packet_writer *writer);

/**
 * Add one message. Its payload is referenced, and must have an owner unless it is empty; all other slices are copied
 * into the header.
 *
 * AREG_EBUSY: the packet is full (PACKET_* in core/limits.h; the payload limit is lower for replies than for requests).
 * Take the packet and add the message again; a single message always fits. AREG_ENOMEM: nothing was added.
 */
enum areg_error packet_add_request(struct packet_writer *writer, const struct request *request) MUST_USE;
enum areg_error packet_add_reply(struct packet_writer *writer, const struct reply *reply) MUST_USE;

unsigned packet_message_count(const struct packet_writer *writer);
/** Of all payloads together. */
size_t packet_payload_bytes(const struct packet_writer *writer);
/** Copy each payload that is less than half of its buffer, so that the buffer can be freed. Stops if out of memory. */
void packet_detach(struct packet_writer *writer);

/** A finished packet. The caller releases it with packet_fini(). */
struct packet {
    struct slice header;
    unsigned payload_count;
    unsigned validated_bytes; /* header bytes that packet_validate() has validated; 0: not validated */
    struct slice payloads[PACKET_MESSAGE_COUNT_MAX];
};
/** Finish the packet and empty the writer, which must hold at least one message. The header is not copied. */
void packet_take(struct packet_writer *writer, struct packet *packet);
/** The same in version 2. */
void packet_take_with_line(struct packet_writer *writer, const struct packet_line *line, struct packet *packet);
/**
 * Make a version 2 packet without messages. It references `piece`, a piece of a payload, which may be empty.
 * AREG_ENOMEM: nothing has changed.
 */
enum areg_error packet_make_piece(const struct packet_line *line, struct slice piece, struct packet *packet) MUST_USE;
/** Of its header and payloads together. */
uint64_t packet_bytes(const struct packet *packet);
/** Drop the references of all its slices. */
void packet_fini(struct packet *packet);

/* ---------------------------------------------------------------- reading */

/**
 * Validate the seal, greeting and line of a packet of either version; in version 1 the line is all zero. The result is
 * recorded in the packet, so packet_open() does not repeat the work. Errors as for packet_open(); `*why` is a static
 * description.
 */
enum areg_error packet_validate(struct packet *packet, uint32_t *version, struct packet_line *line,
                                const char **why) MUST_USE;

/** In the caller's memory; set up by packet_open(), with nothing to release. Its fields are private. */
struct packet_reader {
    struct field_reader fields;
    const struct packet *packet;
    unsigned message_count;
    unsigned payload_count;
};

/**
 * Begin to read a packet, which is borrowed until its last message has been handled. A version 2 packet must have
 * passed packet_validate() first.
 * AREG_EVERSION: the greeting names another protocol version (`*version` is set). AREG_EINVAL: the greeting is missing,
 * the header does not match its checksum, or frames exceed the limits. After an error no message can be read.
 */
enum areg_error packet_open(struct packet_reader *reader, const struct packet *packet, uint32_t *version) MUST_USE;
/**
 * The next message. Its slices are borrowed from the packet's header; its payload is a borrowed view of the packet's
 * own slice with its owner set: slice_ref() keeps it. The body (the union) of a reply is there if its status is OK,
 * and `hello` if it is VERSION; otherwise it is zeroes.
 * Returns AREG_ENOTFOUND at the end, AREG_EINVAL for malformed bytes or a payload that does not match its checksum
 * (the rest of the packet is unreadable); packet_why() gives the reason.
 */
enum areg_error packet_next_request(struct packet_reader *reader, struct request *request) MUST_USE;
enum areg_error packet_next_reply(struct packet_reader *reader, struct reply *reply) MUST_USE;
/** What was wrong, for a log line; never NULL; static. */
const char *packet_why(const struct packet_reader *reader);

#endif
