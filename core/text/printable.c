#include "core/text/printable.h"

#include "core/text/escape.h"
#include "core/text/utf8.h"

#include <stdint.h>
#include <string.h>

size_t unprintable_bytes(const char *text, bool is_utf8)
{
    const uint8_t *at = (const uint8_t *)text;
    if (is_utf8 && *at >= 0x80)
        return escape_begins_wide_control(at) ? 2 : 0;
    return *at < 0x20 || *at >= 0x7F;
}

const char *make_printable(char *text)
{
    const bool is_utf8 = utf8_is_valid(text, strlen(text));
    for (char *at = text; *at; at++)
        memset(at, '?', unprintable_bytes(at, is_utf8));
    return text;
}
