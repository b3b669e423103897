#include "core/register/envelope.h"

#include "core/base/check.h"

#include <string.h>

static_assert(sizeof(struct envelope_header) == ENVELOPE_HEADER_BYTES, "the header is stored as it is");

static const uint8_t no_log_mark[] = {'d', 'a', 't', 'a'};

void envelope_mark_no_log(uint8_t salt[ENVELOPE_SALT_BYTES])
{
    memcpy(salt, no_log_mark, sizeof no_log_mark);
}

bool envelope_may_be_log(const struct envelope *envelope)
{
    return memcmp(envelope->header.salt, no_log_mark, sizeof no_log_mark) != 0;
}

bool envelope_parse(const struct slice *pieces, unsigned piece_count, struct envelope *envelope)
{
    CHECK(piece_count <= AREG_PIECES_MAX);
    size_t header_bytes = 0;
    envelope->piece_count = 0;
    for (unsigned i = 0; i < piece_count; i++) {
        const size_t missing_bytes = ENVELOPE_HEADER_BYTES - header_bytes;
        const size_t taken_bytes = pieces[i].bytes < missing_bytes ? pieces[i].bytes : missing_bytes;
        if (taken_bytes > 0)
            memcpy((uint8_t *)&envelope->header + header_bytes, pieces[i].at, taken_bytes);
        header_bytes += taken_bytes;
        if (pieces[i].bytes > taken_bytes)
            envelope->pieces[envelope->piece_count++] =
                slice_borrow(pieces[i].at + taken_bytes, pieces[i].bytes - taken_bytes);
    }
    return header_bytes == ENVELOPE_HEADER_BYTES &&
           memcmp(envelope->header.marker, ENVELOPE_MARKER, sizeof envelope->header.marker) == 0;
}
