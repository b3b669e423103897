#include "tests/fuzz/packet.h"

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "net/wire/seal.h"

#include <string.h>

enum { FRAME_COUNT_LIMIT = 8 };

/* The header in an allocation of its own: reading past it, and its seal, is seen. */
static struct slice sealed(const uint8_t *at, size_t bytes)
{
    struct buffer *header = buffer_create(bytes + SEAL_BYTES);
    CHECK(header != NULL);
    if (bytes)
        memcpy(buffer_at(header), at, bytes);
    seal_put(buffer_at(header), bytes);
    return slice_of(header, 0, bytes + SEAL_BYTES);
}

/* The frames are windows on one buffer. */
void fuzz_packet(const uint8_t *at, size_t bytes, struct packet *packet)
{
    struct bytes_reader reader = bytes_reader_on(at, bytes);
    struct buffer *frames = buffer_create(UINT16_MAX);
    CHECK(frames != NULL);
    memset(buffer_at(frames), 0, UINT16_MAX);
    packet->payload_count = bytes_get_u8(&reader) % FRAME_COUNT_LIMIT;
    for (unsigned i = 0; i < packet->payload_count; i++)
        packet->payloads[i] = slice_ref(slice_of(frames, 0, bytes_get_u16(&reader)));
    packet->header = sealed(reader.at, reader.left_bytes);
    packet->validated_bytes = 0;
    buffer_unref(frames);
}

static void check_same(const struct packet *a, const struct packet *b)
{
    CHECK(slice_equal(a->header, b->header));
    CHECK(a->payload_count == b->payload_count);
    for (unsigned i = 0; i < a->payload_count; i++)
        CHECK(a->payloads[i].at == b->payloads[i].at && a->payloads[i].bytes == b->payloads[i].bytes);
}

/* False: nothing can be read. */
static bool rewrite(const struct packet *packet,
                    enum areg_error (*copy)(struct packet_reader *, struct packet_writer *), struct packet *rewritten)
{
    struct packet_writer *writer = packet_writer_create();
    CHECK(writer != NULL);
    struct packet_reader reader;
    uint32_t version;
    enum areg_error error = packet_open(&reader, packet, &version);
    while (error == AREG_OK)
        error = copy(&reader, writer);
    CHECK(error == AREG_ENOTFOUND || error == AREG_EINVAL || error == AREG_EVERSION);
    const bool has_any = packet_message_count(writer) > 0;
    if (has_any)
        packet_take(writer, rewritten);
    packet_writer_destroy(writer);
    return has_any;
}

void fuzz_rewrite(const uint8_t *at, size_t bytes,
                  enum areg_error (*copy)(struct packet_reader *from, struct packet_writer *to))
{
    struct packet packet;
    struct packet once;
    struct packet twice;
    fuzz_packet(at, bytes, &packet);
    if (rewrite(&packet, copy, &once)) {
        CHECK(rewrite(&once, copy, &twice));
        check_same(&once, &twice);
        packet_fini(&once);
        packet_fini(&twice);
    }
    packet_fini(&packet);
}
