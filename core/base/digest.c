#include "core/base/digest.h"

#include "core/base/check.h"

#include <sodium/crypto_generichash.h>
#include <stdio.h>
#include <string.h>

void digest_of(struct slice bytes, uint8_t digest[DIGEST_BYTES])
{
    static const uint8_t nothing[1];
    const int failed = crypto_generichash(digest, DIGEST_BYTES, bytes.bytes ? bytes.at : nothing, bytes.bytes, NULL, 0);
    CHECK(failed == 0);
}

const char *hex_print(const uint8_t *from, size_t bytes, char *text)
{
    for (size_t i = 0; i < 2 * bytes; i++)
        text[i] = "0123456789abcdef"[i % 2 ? from[i / 2] & 15 : from[i / 2] >> 4];
    text[2 * bytes] = 0;
    return text;
}

bool hex_parse(const char *text, uint8_t *to, size_t bytes)
{
    if (strspn(text, "0123456789abcdefABCDEF") != 2 * bytes || text[2 * bytes])
        return false;
    for (size_t i = 0; i < 2 * bytes; i++) {
        const int digit = text[i] <= '9' ? text[i] - '0' : (text[i] | 0x20) - 'a' + 10;
        to[i / 2] = (uint8_t)(i % 2 ? to[i / 2] | digit : digit << 4);
    }
    return true;
}
