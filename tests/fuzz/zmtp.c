/*
 * What somebody says who is taken for a host. The first byte tells how the rest is cut: that changes nothing.
 */
#include "net/socket/zmtp.h"

#include "core/base/check.h"
#include "core/limits.h"
#include "tests/fuzz/fuzz.h"

/** Everything that was understood, as one number. */
static uint64_t hear(const uint8_t *at, size_t bytes, size_t cut_bytes)
{
    static struct packet packet;
    struct zmtp_reader reader;
    struct slice text;
    uint64_t heard = 0;
    zmtp_reader_init(&reader);
    for (size_t done_bytes = 0; done_bytes < bytes; done_bytes += cut_bytes) {
        const size_t left_bytes = bytes - done_bytes;
        const uint8_t *from = at + done_bytes;
        const uint8_t *end = from + (cut_bytes < left_bytes ? cut_bytes : left_bytes);
        enum zmtp_news news;
        while ((news = zmtp_read(&reader, &from, end, &packet, &text)) != ZMTP_NOTHING && news != ZMTP_BROKEN) {
            heard = heard * 31 + news;
            if (news == ZMTP_PING) {
                heard = heard * 31 + text.bytes;
                slice_unref(&text);
            } else if (news == ZMTP_PACKET) {
                CHECK(packet.payload_count <= PACKET_MESSAGE_COUNT_MAX);
                CHECK(packet_bytes(&packet) <= PACKET_HEADER_BYTES_MAX + PACKET_PAYLOAD_BYTES_MAX);
                heard = heard * 31 + packet_bytes(&packet);
                packet_fini(&packet);
            }
        }
        if (news == ZMTP_BROKEN) {
            heard = heard * 31 + news;
            break;
        }
    }
    zmtp_reader_fini(&reader);
    return heard;
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    if (bytes < 2)
        return 0;
    CHECK(hear(at + 1, bytes - 1, bytes - 1) == hear(at + 1, bytes - 1, 1 + at[0]));
    return 0;
}
