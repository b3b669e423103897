#include "core/text/utf8.h"

#include <stdint.h>

/* The length of the well-formed sequence at `at`; 0 if there is none. */
static size_t sequence_bytes(const uint8_t *at, size_t left_bytes)
{
    const uint8_t first = at[0];
    if (first < 0x80)
        return 1;
    const size_t bytes = first >= 0xC2 && first < 0xE0 ? 2 : (first & 0xF0) == 0xE0 ? 3 : 0;
    const size_t sequence = first >= 0xF0 && first < 0xF5 ? 4 : bytes;
    if (sequence == 0 || sequence > left_bytes)
        return 0;
    for (size_t i = 1; i < sequence; i++)
        if ((at[i] & 0xC0) != 0x80)
            return 0;
    const bool is_overlong = (first == 0xE0 && at[1] < 0xA0) || (first == 0xF0 && at[1] < 0x90);
    const bool is_surrogate = first == 0xED && at[1] >= 0xA0;
    const bool is_beyond = first == 0xF4 && at[1] >= 0x90;
    return is_overlong || is_surrogate || is_beyond ? 0 : sequence;
}

bool utf8_is_valid(const void *data, size_t bytes)
{
    const uint8_t *at = data;
    while (bytes > 0) {
        const size_t sequence = sequence_bytes(at, bytes);
        if (sequence == 0)
            return false;
        at += sequence;
        bytes -= sequence;
    }
    return true;
}
