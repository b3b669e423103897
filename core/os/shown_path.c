#include "core/os/shown_path.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#define DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+="

/* The shortest secret that areg makes has 40 characters. Container engines give their folders names of 64 digits. */
enum { SECRET_BYTES_MIN = 32, FOLDER_BYTES_MAX = 64 };

/* Base64 has slashes, too. But two in five of its digits are capitals, far more than in a path. */
static bool ends_in_base64(const char *text)
{
    enum { TAIL_BYTES = 40, CAPITAL_COUNT_MIN = 8 };
    const size_t bytes = strlen(text);
    if (bytes < TAIL_BYTES)
        return false;
    const char *tail = text + bytes - TAIL_BYTES;
    unsigned capital_count = 0;
    for (const char *at = tail; *at; at++)
        capital_count += *at >= 'A' && *at <= 'Z';
    return capital_count >= CAPITAL_COUNT_MIN && strspn(tail, DIGITS "/\r\n") == TAIL_BYTES;
}

static bool looks_secret(const char *text)
{
    if (strstr(text, "PRIVATE KEY") || (strchr(text, '=') && strpbrk(text, "\";\n")) || ends_in_base64(text))
        return true;
    for (const char *at = text; *at; at++) {
        const size_t bytes = strspn(at, DIGITS);
        if (bytes > FOLDER_BYTES_MAX || (bytes >= SECRET_BYTES_MIN && !strchr(at, '/')))
            return true;
    }
    return false;
}

const char *shown_path(const char *path)
{
    const int cause = errno;
    const bool is_hidden = looks_secret(path) && access(path, F_OK) != 0;
    errno = cause;
    return is_hidden ? "(hidden: this looks like a key or a file's content, not like a file's name)" : path;
}
