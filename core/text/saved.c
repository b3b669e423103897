#include "core/text/saved.h"

#include <string.h>

size_t saved_mark_bytes(const char *text, size_t bytes)
{
    return bytes >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}

bool saved_has_utf16_mark(const char *text, size_t bytes)
{
    return bytes >= 2 && (memcmp(text, "\xff\xfe", 2) == 0 || memcmp(text, "\xfe\xff", 2) == 0);
}

bool saved_is_utf16(const char *text, size_t bytes)
{
    if (bytes < 4 || !saved_has_utf16_mark(text, bytes))
        return false;
    const size_t low = text[0] == '\xfe';
    for (size_t i = 2; i + 1 < bytes && i < 6; i += 2) {
        const unsigned char letter = (unsigned char)text[i + low];
        if (text[i + 1 - low] != 0 || letter < '\t' || letter > '~')
            return false;
    }
    return true;
}

void saved_normalize(char *text, size_t *bytes)
{
    size_t kept_bytes = 0;
    for (size_t i = saved_mark_bytes(text, *bytes); i < *bytes; i++)
        if (text[i] != '\r')
            text[kept_bytes++] = text[i];
        else if (text[i + 1] != '\n')
            text[kept_bytes++] = '\n';
    text[kept_bytes] = 0;
    *bytes = kept_bytes;
}
