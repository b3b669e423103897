#include "gateway/s3/protocol/encoding.h"

#include <ctype.h>
#include <sodium/utils.h>
#include <time.h>

bool text_copy(char *to, size_t room_bytes, struct slice text)
{
    if (text.bytes >= room_bytes)
        return false;
    memcpy(to, text.at, text.bytes);
    to[text.bytes] = 0;
    return true;
}

bool list_next(const char **list, char separator, struct slice *item)
{
    const char *begin = *list + strspn(*list, (char[]){' ', '\t', separator, 0});
    const char *end = *list = strchrnul(begin, separator);
    while (end > begin && isblank((unsigned char)end[-1]))
        end--;
    *item = slice_borrow(begin, (size_t)(end - begin));
    return end > begin;
}

bool list_has(const char *list, char separator, const char *word)
{
    for (struct slice item; list_next(&list, separator, &item);)
        if (item.bytes == strlen(word) && text_begins((const char *)item.at, word))
            return true;
    return false;
}

bool text_matches(struct slice text, struct slice pattern)
{
    size_t at = 0;
    size_t next = 0;
    size_t after_star = 0; /* in the pattern; 0: there was none */
    size_t star_end = 0;   /* in the text: that star stands for the bytes up to here */
    while (at < text.bytes) {
        if (next < pattern.bytes && pattern.at[next] == '*') {
            after_star = ++next;
            star_end = at;
        } else if (next < pattern.bytes && (pattern.at[next] == '?' || pattern.at[next] == text.at[at])) {
            next++;
            at++;
        } else if (after_star > 0) {
            next = after_star;
            at = ++star_end;
        } else {
            return false;
        }
    }
    while (next < pattern.bytes && pattern.at[next] == '*')
        next++;
    return next == pattern.bytes;
}

bool hex_decode(struct slice text, void *to, size_t bytes)
{
    return text.bytes == 2 * bytes &&
           sodium_hex2bin(to, bytes, (const char *)text.at, text.bytes, NULL, NULL, NULL) == 0;
}

const char *base64_print(const void *data, size_t bytes, char *text)
{
    return sodium_bin2base64(text, BASE64_TEXT_BYTES(bytes), data, bytes, sodium_base64_VARIANT_ORIGINAL);
}

bool base64_parse(struct slice text, void *to, size_t bytes)
{
    size_t found_bytes;
    const int result = sodium_base642bin(to, bytes, (const char *)text.at, text.bytes, NULL, &found_bytes, NULL,
                                         sodium_base64_VARIANT_ORIGINAL);
    return result == 0 && found_bytes == bytes;
}

void uri_print(FILE *to, struct slice text, const char *kept)
{
    for (size_t i = 0; i < text.bytes; i++) {
        const uint8_t byte = text.at[i];
        if (isalnum(byte) || (byte && (strchr("-._~", byte) || strchr(kept, byte))))
            fputc(byte, to);
        else
            fprintf(to, "%%%02X", byte);
    }
}

bool uri_decode(char *text)
{
    char *to = text;
    for (; *text; to++) {
        char byte = *text++;
        if (byte == '%') {
            if (!hex_decode(slice_borrow(text, strnlen(text, 2)), &byte, 1) || byte == 0)
                return false;
            text += 2;
        }
        *to = byte;
    }
    *to = 0;
    return true;
}

const char *time_print(uint64_t time_s, const char *format, char text[TIME_TEXT_BYTES])
{
    struct tm parts;
    if (!gmtime_r(&(time_t){(time_t)time_s}, &parts) || strftime(text, TIME_TEXT_BYTES, format, &parts) == 0)
        text[0] = 0;
    return text;
}

bool time_parse(const char *text, int64_t *time_s)
{
    static const char *const formats[] = {TIME_SIGNED, TIME_HTTP, "%a, %d %b %Y %H:%M:%S %z",
                                          "%a, %d-%b-%y %H:%M:%S GMT", "%a %b %d %H:%M:%S %Y"};
    for (size_t i = 0; text && i < sizeof formats / sizeof *formats; i++) {
        struct tm parts = {0};
        const char *end = strptime(text, formats[i], &parts);
        if (end && !*end) {
            const long zone_s = parts.tm_gmtoff;
            *time_s = timegm(&parts) - zone_s;
            return true;
        }
    }
    return false;
}

bool time_parse_iso(const char *text, int64_t *time_s)
{
    struct tm parts = {0};
    const char *rest = text ? strptime(text, "%Y-%m-%dT%H:%M:%S", &parts) : NULL;
    if (rest && *rest == '.')
        rest += 1 + strspn(rest + 1, "0123456789");
    *time_s = timegm(&parts);
    return text_is(rest, "Z") || text_is(rest, "+00:00");
}
