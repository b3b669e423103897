#include "net/wire/packet.h"

#include "core/base/check.h"
#include "net/wire/reply.h"
#include "net/wire/request.h"
#include "net/wire/seal.h"

#include <stdlib.h>
#include <string.h>

static const char greeting[] = "areg";
static const char another_version[] = "another version of the protocol";

/* ---------------------------------------------------------------- writing */

/* The header's initial size holds a few messages. It doubles as needed, up to PACKET_HEADER_BYTES_MAX. */
enum { HEADER_BYTES_FIRST = 1 << 10 };

/* Space is reserved before the messages for the greeting and the line, which are written last. */
enum { GREETING_BYTES = 7, PREFIX_BYTES = GREETING_BYTES + LINE_ENCODED_BYTES_MAX };

static_assert((int)HEADER_BYTES_FIRST > PREFIX_BYTES + SEAL_BYTES, "the smallest header must hold prefix and seal");

enum direction {
    DIRECTION_NONE = 0, /* no message yet */
    DIRECTION_REQUESTS,
    DIRECTION_REPLIES,
};

struct packet_writer {
    struct buffer *header; /* NULL: none yet */
    size_t header_bytes;   /* bytes used, including the reserved prefix but not the seal */
    enum direction direction;
    unsigned message_count;
    unsigned payload_count;
    size_t payload_bytes;
    struct slice payloads[PACKET_MESSAGE_COUNT_MAX]; /* each with a reference */
};

struct packet_writer *packet_writer_create(void)
{
    return calloc(1, sizeof(struct packet_writer));
}

void packet_writer_destroy(struct packet_writer *writer)
{
    if (!writer)
        return;
    for (unsigned i = 0; i < writer->payload_count; i++)
        slice_unref(&writer->payloads[i]);
    buffer_unref(writer->header);
    free(writer);
}

unsigned packet_message_count(const struct packet_writer *writer)
{
    return writer->message_count;
}

size_t packet_payload_bytes(const struct packet_writer *writer)
{
    return writer->payload_bytes;
}

void packet_detach(struct packet_writer *writer)
{
    for (unsigned i = 0; i < writer->payload_count; i++) {
        struct slice *payload = &writer->payloads[i];
        if (buffer_bytes(payload->owner) <= 2 * payload->bytes)
            continue;
        const struct slice own = slice_copy(*payload);
        if (!own.owner)
            return;
        slice_unref(payload);
        *payload = own;
    }
}

static size_t room_bytes(const struct packet_writer *writer)
{
    return writer->header ? buffer_bytes(writer->header) : 0;
}

/* Double the header's buffer, keeping its content. AREG_EBUSY: it is at its limit. */
static enum areg_error grow(struct packet_writer *writer)
{
    if (room_bytes(writer) == PACKET_HEADER_BYTES_MAX) {
        CHECK(writer->message_count > 0); /* a message alone always fits */
        return AREG_EBUSY;
    }
    size_t bytes = writer->header ? 2 * room_bytes(writer) : HEADER_BYTES_FIRST;
    if (bytes > PACKET_HEADER_BYTES_MAX)
        bytes = PACKET_HEADER_BYTES_MAX;
    struct buffer *larger = buffer_create(bytes);
    if (!larger)
        return AREG_ENOMEM;
    if (writer->header_bytes)
        memcpy(buffer_at(larger), buffer_at(writer->header), writer->header_bytes);
    else
        writer->header_bytes = PREFIX_BYTES;
    buffer_unref(writer->header);
    writer->header = larger;
    return AREG_OK;
}

/* A writer on the unused part of the header. */
static struct bytes_writer rest_of_header(const struct packet_writer *writer)
{
    if (!writer->header)
        return (struct bytes_writer){.failed = true};
    return bytes_writer_on(buffer_at(writer->header) + writer->header_bytes,
                           room_bytes(writer) - SEAL_BYTES - writer->header_bytes);
}

/* `limit_bytes` bounds all payloads together; a single one always fits. */
static bool is_full(const struct packet_writer *writer, size_t payload_bytes, size_t limit_bytes)
{
    return writer->message_count == PACKET_MESSAGE_COUNT_MAX ||
           (writer->payload_bytes > 0 && writer->payload_bytes + payload_bytes > limit_bytes);
}

/* Add the message that was just written with rest_of_header() to the packet. */
static void keep(struct packet_writer *writer, enum direction direction, size_t message_bytes, struct slice payload)
{
    CHECK(writer->direction == DIRECTION_NONE || writer->direction == direction);
    writer->direction = direction;
    writer->header_bytes += message_bytes;
    writer->message_count++;
    if (payload.bytes == 0)
        return;
    writer->payloads[writer->payload_count++] = slice_ref(payload);
    writer->payload_bytes += payload.bytes;
    CHECK(writer->payload_bytes <= PACKET_PAYLOAD_BYTES_MAX);
}

enum areg_error packet_add_request(struct packet_writer *writer, const struct request *request)
{
    if (is_full(writer, request->payload.bytes, PACKET_PAYLOAD_BYTES_MAX))
        return AREG_EBUSY;
    for (;;) {
        struct bytes_writer bytes = rest_of_header(writer);
        if (!bytes.failed)
            request_put(&bytes, request);
        if (!bytes.failed) {
            keep(writer, DIRECTION_REQUESTS, bytes.used_bytes, request->payload);
            return AREG_OK;
        }
        const enum areg_error error = grow(writer);
        if (error != AREG_OK)
            return error;
    }
}

enum areg_error packet_add_reply(struct packet_writer *writer, const struct reply *reply)
{
    if (is_full(writer, reply->payload.bytes, PACKET_REPLY_PAYLOAD_BYTES))
        return AREG_EBUSY;
    for (;;) {
        struct bytes_writer bytes = rest_of_header(writer);
        if (!bytes.failed)
            reply_put(&bytes, reply);
        if (!bytes.failed) {
            keep(writer, DIRECTION_REPLIES, bytes.used_bytes, reply->payload);
            return AREG_OK;
        }
        const enum areg_error error = grow(writer);
        if (error != AREG_OK)
            return error;
    }
}

static void put_greeting(struct bytes_writer *bytes, uint32_t version)
{
    field_put_array(bytes, 2);
    field_put_text(bytes, greeting);
    field_put_number(bytes, version);
}

/* Finish the packet: put `prefix` before the messages, seal the header, and empty the writer. */
static void take(struct packet_writer *writer, const uint8_t *prefix, size_t prefix_bytes, struct packet *packet)
{
    CHECK(writer->message_count > 0 && prefix_bytes <= PREFIX_BYTES);
    const size_t begin = PREFIX_BYTES - prefix_bytes;
    uint8_t *header = buffer_at(writer->header) + begin;
    memcpy(header, prefix, prefix_bytes);
    seal_put(header, writer->header_bytes - begin);
    packet->header = slice_of(writer->header, begin, writer->header_bytes - begin + SEAL_BYTES);
    packet->validated_bytes = 0;
    packet->payload_count = writer->payload_count;
    for (unsigned i = 0; i < writer->payload_count; i++)
        packet->payloads[i] = writer->payloads[i];
    writer->header = NULL;
    writer->header_bytes = 0;
    writer->direction = DIRECTION_NONE;
    writer->message_count = 0;
    writer->payload_count = 0;
    writer->payload_bytes = 0;
}

void packet_take(struct packet_writer *writer, struct packet *packet)
{
    uint8_t prefix[GREETING_BYTES];
    struct bytes_writer bytes = bytes_writer_on(prefix, sizeof prefix);
    put_greeting(&bytes, PROTOCOL_VERSION);
    CHECK(!bytes.failed);
    take(writer, prefix, bytes.used_bytes, packet);
}

void packet_take_with_line(struct packet_writer *writer, const struct packet_line *line, struct packet *packet)
{
    uint8_t prefix[PREFIX_BYTES];
    struct bytes_writer bytes = bytes_writer_on(prefix, sizeof prefix);
    put_greeting(&bytes, PROTOCOL_VERSION_LINES);
    line_put(&bytes, line);
    CHECK(!bytes.failed);
    take(writer, prefix, bytes.used_bytes, packet);
}

enum areg_error packet_make_piece(const struct packet_line *line, struct slice piece, struct packet *packet)
{
    struct buffer *header = buffer_create(PREFIX_BYTES + SEAL_BYTES);
    if (!header)
        return AREG_ENOMEM;
    struct bytes_writer bytes = bytes_writer_on(buffer_at(header), PREFIX_BYTES);
    put_greeting(&bytes, PROTOCOL_VERSION_LINES);
    line_put(&bytes, line);
    CHECK(!bytes.failed);
    seal_put(buffer_at(header), bytes.used_bytes);
    packet->header = slice_of(header, 0, bytes.used_bytes + SEAL_BYTES);
    packet->validated_bytes = 0;
    packet->payload_count = piece.bytes > 0;
    if (piece.bytes > 0)
        packet->payloads[0] = slice_ref(piece);
    return AREG_OK;
}

uint64_t packet_bytes(const struct packet *packet)
{
    uint64_t bytes = packet->header.bytes;
    for (unsigned i = 0; i < packet->payload_count; i++)
        bytes += packet->payloads[i].bytes;
    return bytes;
}

void packet_fini(struct packet *packet)
{
    slice_unref(&packet->header);
    for (unsigned i = 0; i < packet->payload_count; i++)
        slice_unref(&packet->payloads[i]);
    packet->payload_count = 0;
}

/* ---------------------------------------------------------------- reading */

const char *packet_why(const struct packet_reader *reader)
{
    return reader->fields.why ? reader->fields.why : "nothing is wrong";
}

static const char *frames_problem(const struct packet *packet)
{
    if (packet->payload_count > PACKET_MESSAGE_COUNT_MAX)
        return "too many payload frames";
    if (packet->header.bytes > PACKET_HEADER_BYTES_MAX)
        return "the header is too large";
    size_t payload_bytes = 0;
    for (unsigned i = 0; i < packet->payload_count; i++) {
        if (packet->payloads[i].bytes > PACKET_PAYLOAD_BYTES_MAX - payload_bytes)
            return "the payloads are too large";
        payload_bytes += packet->payloads[i].bytes;
    }
    return NULL;
}

/* Check the seal and read the greeting, leaving its array open. False if either is invalid. */
static bool take_greeting(struct packet_reader *reader, uint32_t *version)
{
    struct slice header = reader->packet->header;
    const char *problem = frames_problem(reader->packet);
    if (!problem)
        problem = seal_take(&header);
    reader->fields = field_reader_on(header);
    *version = 0;
    struct field_reader *fields = &reader->fields;
    if (problem)
        field_fail(fields, problem);
    field_open_array(fields, "no greeting");
    const struct slice name = field_get_text(fields, sizeof greeting - 1, "no greeting");
    if (!slice_equal(name, slice_borrow(greeting, sizeof greeting - 1)))
        field_fail(fields, "no greeting");
    *version = (uint32_t)field_get_number(fields, UINT32_MAX, "the greeting has no version");
    return !fields->why;
}

enum areg_error packet_validate(struct packet *packet, uint32_t *version, struct packet_line *line, const char **why)
{
    struct packet_reader reader = {.packet = packet};
    struct field_reader *fields = &reader.fields;
    packet->validated_bytes = 0;
    *line = (struct packet_line){0};
    if (!take_greeting(&reader, version)) {
        *why = packet_why(&reader);
        return AREG_EINVAL;
    }
    if (*version != PROTOCOL_VERSION && *version != PROTOCOL_VERSION_LINES) {
        *why = another_version;
        return AREG_EVERSION;
    }
    field_close_array(fields);
    if (*version == PROTOCOL_VERSION_LINES)
        line_get(fields, line);
    *why = packet_why(&reader);
    if (fields->why)
        return AREG_EINVAL;
    packet->validated_bytes = (unsigned)(fields->at - packet->header.at);
    return AREG_OK;
}

enum areg_error packet_open(struct packet_reader *reader, const struct packet *packet, uint32_t *version)
{
    *reader = (struct packet_reader){.packet = packet};
    struct field_reader *fields = &reader->fields;
    if (packet->validated_bytes > 0) {
        const size_t bytes = packet->header.bytes - SEAL_BYTES - packet->validated_bytes;
        *fields = field_reader_on(slice_borrow(packet->header.at + packet->validated_bytes, bytes));
        *version = PROTOCOL_VERSION; /* the messages are the same in all supported versions */
        return AREG_OK;
    }
    if (!take_greeting(reader, version))
        return AREG_EINVAL;
    if (*version != PROTOCOL_VERSION) {
        field_fail(fields, another_version);
        return AREG_EVERSION;
    }
    field_close_array(fields);
    return fields->why ? AREG_EINVAL : AREG_OK;
}

/* AREG_OK: there is a message to be read. */
static enum areg_error begin_message(struct packet_reader *reader)
{
    struct field_reader *fields = &reader->fields;
    if (fields->why)
        return AREG_EINVAL;
    if (fields->at == fields->end) {
        if (reader->payload_count == reader->packet->payload_count)
            return AREG_ENOTFOUND;
        field_fail(fields, "a payload frame that belongs to no message");
        return AREG_EINVAL;
    }
    if (reader->message_count == PACKET_MESSAGE_COUNT_MAX) {
        field_fail(fields, "too many messages");
        return AREG_EINVAL;
    }
    reader->message_count++;
    return AREG_OK;
}

/* Use the next frame as the payload; it must have the announced size. */
static enum areg_error take_frame(struct packet_reader *reader, struct slice *payload)
{
    struct field_reader *fields = &reader->fields;
    const struct packet *packet = reader->packet;
    if (reader->payload_count == packet->payload_count) {
        field_fail(fields, "a payload frame is missing");
        return AREG_EINVAL;
    }
    const struct slice frame = packet->payloads[reader->payload_count++];
    if (frame.bytes != payload->bytes) {
        field_fail(fields, "a payload frame is not of the announced size");
        return AREG_EINVAL;
    }
    *payload = frame;
    return AREG_OK;
}

/* Attach and check the payload of the message that was just read. */
static enum areg_error end_message(struct packet_reader *reader, struct slice *payload, struct payload_seal seal)
{
    struct field_reader *fields = &reader->fields;
    if (fields->why)
        return AREG_EINVAL;
    const enum areg_error error = payload->bytes > 0 ? take_frame(reader, payload) : AREG_OK;
    if (error != AREG_OK)
        return error;
    if (seal.is_there && seal_of(*payload) != seal.sum) {
        field_fail(fields, "a payload does not match its checksum");
        return AREG_EINVAL;
    }
    return AREG_OK;
}

enum areg_error packet_next_request(struct packet_reader *reader, struct request *request)
{
    const enum areg_error error = begin_message(reader);
    if (error != AREG_OK)
        return error;
    request_get(&reader->fields, request);
    return end_message(reader, &request->payload, (struct payload_seal){0}); /* requests have fragments only */
}

enum areg_error packet_next_reply(struct packet_reader *reader, struct reply *reply)
{
    const enum areg_error error = begin_message(reader);
    if (error != AREG_OK)
        return error;
    struct payload_seal seal;
    reply_get(&reader->fields, reply, &seal);
    return end_message(reader, &reply->payload, seal);
}
