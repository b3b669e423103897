/*
 * Lines of version 2. Whatever is accepted can be sent on, and says the same when it is read again; and the packet
 * reads on behind it without a look at what was judged.
 */
#include "core/base/check.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/packet.h"

#include <string.h>

static void check_goes_on(const struct packet *packet)
{
    struct packet_reader reader;
    struct request request;
    uint32_t version;
    enum areg_error error = packet_open(&reader, packet, &version);
    CHECK(error == AREG_OK);
    while ((error = packet_next_request(&reader, &request)) == AREG_OK)
        continue;
    CHECK(error == AREG_ENOTFOUND || error == AREG_EINVAL);
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    struct packet packet;
    struct packet again;
    struct packet_line line;
    struct packet_line line_again;
    uint32_t version;
    const char *why;
    fuzz_packet(at, bytes, &packet);
    const enum areg_error error = packet_validate(&packet, &version, &line, &why);
    if (error == AREG_OK) {
        check_goes_on(&packet);
        CHECK(packet_make_piece(&line, (struct slice){0}, &again) == AREG_OK);
        CHECK(packet_validate(&again, &version, &line_again, &why) == AREG_OK);
        CHECK(memcmp(&line, &line_again, sizeof line) == 0);
        packet_fini(&again);
    }
    CHECK(error == AREG_OK || error == AREG_EINVAL || error == AREG_EVERSION);
    packet_fini(&packet);
    return 0;
}
