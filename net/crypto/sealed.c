#include "net/crypto/sealed.h"

#include "core/base/bytes.h"
#include "core/base/check.h"

#include <string.h>

enum { SIZE_BYTES = 4, TAG_BYTES = CIPHER_TAG_BYTES };

static const struct slice NO_EXTRA;

/* ---------------------------------------------------------------- writing */

/* Seal the bytes from `begin` to the writer's position in place, and append the tag. */
static void seal_written(struct lane *lane, struct bytes_writer *writer, size_t begin)
{
    const struct cipher_piece piece = {writer->at + begin, writer->at + begin, writer->used_bytes - begin};
    lane_seal(lane, NO_EXTRA, &piece, 1, writer->at + writer->used_bytes);
    writer->used_bytes += TAG_BYTES;
}

static void seal_payloads(struct lane *lane, const struct packet *packet, uint8_t *to)
{
    struct cipher_piece pieces[PACKET_MESSAGE_COUNT_MAX];
    for (unsigned i = 0; i < packet->payload_count; i++) {
        pieces[i] = (struct cipher_piece){packet->payloads[i].at, to, packet->payloads[i].bytes};
        to += packet->payloads[i].bytes;
    }
    lane_seal(lane, NO_EXTRA, pieces, packet->payload_count, to);
}

struct slice sealed_write(struct lane *lane, const struct packet *packet)
{
    const unsigned count = packet->payload_count;
    const size_t bytes = SEALED_LEAD_BYTES + SIZE_BYTES * count + packet_bytes(packet) + (count ? 2 : 1) * TAG_BYTES;
    struct buffer *buffer = buffer_create(bytes);
    if (!buffer)
        return (struct slice){0};
    struct bytes_writer writer = bytes_writer_on(buffer_at(buffer), bytes);
    bytes_put_u32(&writer, (uint32_t)packet->header.bytes);
    bytes_put_u16(&writer, (uint16_t)count);
    seal_written(lane, &writer, 0);
    for (unsigned i = 0; i < count; i++)
        bytes_put_u32(&writer, (uint32_t)packet->payloads[i].bytes);
    bytes_put_raw(&writer, packet->header.at, packet->header.bytes);
    seal_written(lane, &writer, SEALED_LEAD_BYTES);
    if (count > 0)
        seal_payloads(lane, packet, writer.at + writer.used_bytes);
    return slice_of(buffer, 0, bytes);
}

/* ---------------------------------------------------------------- reading */

enum stage { STAGE_LEAD, STAGE_HEAD, STAGE_PAYLOAD, STAGE_TAG };

static enum sealed_news expect(struct sealed_reader *reader, enum stage stage, uint8_t *to, size_t bytes)
{
    reader->stage = stage;
    reader->to = to;
    reader->left_bytes = bytes;
    return SEALED_NOTHING;
}

void sealed_reader_init(struct sealed_reader *reader)
{
    reader->head = NULL;
    reader->place = reader->packet.header = (struct slice){0};
    reader->packet.payload_count = 0;
    expect(reader, STAGE_LEAD, reader->lead, sizeof reader->lead);
}

void sealed_reader_fini(struct sealed_reader *reader)
{
    buffer_unref(reader->head);
    slice_unref(&reader->place);
    packet_fini(&reader->packet);
    sealed_reader_init(reader);
}

void sealed_reader_offer(struct sealed_reader *reader, struct slice place)
{
    slice_unref(&reader->place);
    reader->place = place;
}

uint8_t *sealed_reader_room(const struct sealed_reader *reader, size_t *bytes)
{
    *bytes = reader->left_bytes;
    return reader->to;
}

void sealed_reader_fill(struct sealed_reader *reader, size_t bytes)
{
    CHECK(bytes <= reader->left_bytes);
    reader->to += bytes;
    reader->left_bytes -= bytes;
}

/* Open a message in place; `bytes` includes its tag. */
static bool open_part(struct lane *lane, uint8_t *at, size_t bytes)
{
    const struct cipher_piece piece = {at, at, bytes - TAG_BYTES};
    return lane_open(lane, NO_EXTRA, &piece, 1, at + piece.bytes);
}

static uint8_t *writable(struct slice slice)
{
    return slice.owner ? buffer_at(slice.owner) + (slice.at - buffer_at(slice.owner)) : NULL;
}

static size_t payload_bytes_of(const struct sealed_reader *reader, unsigned index)
{
    struct bytes_reader size = bytes_reader_on(buffer_at(reader->head) + SIZE_BYTES * index, SIZE_BYTES);
    return bytes_get_u32(&size);
}

static enum sealed_news end_lead(struct sealed_reader *reader, struct lane *lane)
{
    if (!open_part(lane, reader->lead, sizeof reader->lead))
        return SEALED_FORGED;
    struct bytes_reader lead = bytes_reader_on(reader->lead, sizeof reader->lead);
    const size_t header_bytes = bytes_get_u32(&lead);
    reader->payload_count = bytes_get_u16(&lead);
    if (header_bytes > PACKET_HEADER_BYTES_MAX || reader->payload_count > PACKET_MESSAGE_COUNT_MAX)
        return SEALED_BROKEN;
    reader->head = buffer_create(SIZE_BYTES * reader->payload_count + header_bytes + TAG_BYTES);
    if (!reader->head)
        return SEALED_BROKEN;
    return expect(reader, STAGE_HEAD, buffer_at(reader->head), buffer_bytes(reader->head));
}

static enum sealed_news hand_over(struct sealed_reader *reader, struct packet *packet)
{
    const size_t sizes_bytes = SIZE_BYTES * reader->payload_count;
    packet->header = slice_of(reader->head, sizes_bytes, buffer_bytes(reader->head) - sizes_bytes - TAG_BYTES);
    packet->validated_bytes = 0;
    packet->payload_count = reader->payload_count;
    memcpy(packet->payloads, reader->packet.payloads, reader->payload_count * sizeof packet->payloads[0]);
    slice_unref(&reader->place);
    sealed_reader_init(reader);
    return SEALED_PACKET;
}

static enum sealed_news begin_payload(struct sealed_reader *reader)
{
    struct packet *packet = &reader->packet;
    if (packet->payload_count == reader->payload_count)
        return expect(reader, STAGE_TAG, reader->tag, sizeof reader->tag);
    struct slice payload = {.bytes = payload_bytes_of(reader, packet->payload_count)};
    if (payload.bytes > 0 && packet->payload_count == 0 && payload.bytes <= reader->place.bytes) {
        payload = (struct slice){reader->place.at, payload.bytes, reader->place.owner};
        reader->place = (struct slice){0};
    } else if (payload.bytes > 0) {
        struct buffer *buffer = buffer_create(payload.bytes);
        if (!buffer)
            return SEALED_BROKEN;
        payload = slice_of(buffer, 0, payload.bytes);
    }
    packet->payloads[packet->payload_count++] = payload;
    return expect(reader, STAGE_PAYLOAD, writable(payload), payload.bytes);
}

static enum sealed_news end_head(struct sealed_reader *reader, struct lane *lane, struct packet *packet)
{
    if (!open_part(lane, buffer_at(reader->head), buffer_bytes(reader->head)))
        return SEALED_FORGED;
    size_t all_bytes = 0;
    for (unsigned i = 0; i < reader->payload_count; i++) {
        const size_t bytes = payload_bytes_of(reader, i);
        all_bytes += bytes;
        if (bytes > FRAME_BYTES_MAX || all_bytes > PACKET_PAYLOAD_BYTES_MAX)
            return SEALED_BROKEN;
    }
    return reader->payload_count ? begin_payload(reader) : hand_over(reader, packet);
}

static enum sealed_news end_payloads(struct sealed_reader *reader, struct lane *lane, struct packet *packet)
{
    struct cipher_piece pieces[PACKET_MESSAGE_COUNT_MAX];
    for (unsigned i = 0; i < reader->payload_count; i++) {
        const struct slice payload = reader->packet.payloads[i];
        pieces[i] = (struct cipher_piece){payload.at, writable(payload), payload.bytes};
    }
    return lane_open(lane, NO_EXTRA, pieces, reader->payload_count, reader->tag) ? hand_over(reader, packet)
                                                                                 : SEALED_FORGED;
}

static enum sealed_news end_part(struct sealed_reader *reader, struct lane *lane, struct packet *packet)
{
    switch (reader->stage) {
    case STAGE_LEAD:
        return end_lead(reader, lane);
    case STAGE_HEAD:
        return end_head(reader, lane, packet);
    case STAGE_PAYLOAD:
        return begin_payload(reader);
    default:
        return end_payloads(reader, lane, packet);
    }
}

enum sealed_news sealed_read(struct sealed_reader *reader, struct lane *lane, const uint8_t **at, const uint8_t *end,
                             struct packet *packet)
{
    for (;;) {
        const size_t bytes = reader->left_bytes < (size_t)(end - *at) ? reader->left_bytes : (size_t)(end - *at);
        if (bytes > 0) {
            memcpy(reader->to, *at, bytes);
            sealed_reader_fill(reader, bytes);
            *at += bytes;
        }
        if (reader->left_bytes > 0)
            return SEALED_NOTHING;
        const enum sealed_news news = end_part(reader, lane, packet);
        if (news != SEALED_NOTHING)
            return news;
    }
}
